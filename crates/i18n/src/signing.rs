//! Shows people what they are about to sign, in their own words: the act, the items, the reason, and the consequences.
//! The signature itself is over the text of the assent, which stays as it is: `--output json` shows that text, and so
//! does `t` at the prompt.

use strongroom_types::{ItemId, UnixMillis};

/// The lines of an assent.
struct Lines<'a>(Vec<(&'a str, &'a str)>);

impl<'a> Lines<'a> {
    fn all(&self, name: &str) -> Vec<&'a str> {
        self.0.iter().filter(|(known, _)| *known == name).map(|(_, value)| *value).collect()
    }

    fn one(&self, name: &str) -> &'a str {
        self.all(name).first().copied().unwrap_or_default()
    }

    fn time(&self, name: &str) -> String {
        self.one(name).parse().map_or_else(|_| self.one(name).to_owned(), |ms| UnixMillis(ms).to_string())
    }

    fn items(&self) -> String {
        match self.all("item").len() {
            1 => "1 item".to_owned(),
            count => format!("{count} items"),
        }
    }
}

/// The items that the assent `text` is about.
pub fn items(text: &str) -> Vec<ItemId> {
    text.lines().filter_map(|line| line.strip_prefix("item ")?.parse().ok()).collect()
}

/// What signing the assent `text` does, and what follows, sentence by sentence.
pub fn told(text: &str) -> Vec<String> {
    let mut told = Vec::new();
    let mut tell = |sentence: String| told.push(sentence);
    let lines = Lines(text.lines().filter_map(|line| line.split_once(' ')).collect());
    let one = |name| lines.one(name);
    let reason = |tell: &mut dyn FnMut(String)| tell(format!("reason: {}", lines.one("reason")));
    let supervisors = |tell: &mut dyn FnMut(String)| {
        lines.all("supervisor").iter().for_each(|name| tell(format!("supervised by {name}")));
    };
    match one("act") {
        "request.approve" => {
            let (request, requester, act) = (one("request"), one("requester"), one("asks-for"));
            tell(format!("you approve request {request} of {requester}: to {act} {}", lines.items()));
            let fields = lines.all("field").into_iter().filter_map(|field| field.split_once(' '));
            // These values may be codes, which are shown by their words. All others are shown as they were written.
            let is_code = |name: &str| ["purpose", "recipient_kind"].contains(&name);
            for (name, value) in fields {
                tell(if is_code(name) {
                    format!("the form names as {name}: {value}")
                } else {
                    format!("the form says as {name}: {value}")
                });
            }
            tell(format!("you can take the approval back: `strongroom request revoke {request}`"));
        }
        "request.attest-paper" => {
            tell(format!("you attest to having seen the signed form {} of request {}", one("record"), one("request")));
            tell("with that it is the approval of whoever signed it".to_owned());
        }
        "request.enter-oral" => {
            let (approver, witness, at) = (one("approver"), one("witness"), lines.time("said-at"));
            tell(format!(
                "you enter that {approver} approved request {} by word of mouth at {at}, heard by {witness}",
                one("request")
            ));
            reason(&mut tell);
            tell("it counts at once, and has to be confirmed within a day".to_owned());
        }
        "request.confirm-oral" => tell(format!("you confirm the oral approval of request {}", one("request"))),
        "hold.release" => {
            tell(format!("you release hold {}", one("hold")));
            reason(&mut tell);
            tell(
                "once legal and head have both done so, what it covers may be disposed of when its time has come"
                    .to_owned(),
            );
        }
        "correction.propose" => {
            let (case, item, record, date) = (one("case"), one("item"), one("record"), lines.time("date"));
            tell(match (one("mistake"), one("months")) {
                ("binding", _) => format!("you propose to take item {item} out of case {case}"),
                ("archive", "permanent") => format!("you propose that case {case} is archived at {date}, for good"),
                ("archive", months) => {
                    format!("you propose that case {case} is archived at {date}, for {months} months")
                }
                ("outages", _) => "you propose other lengths for outages of the clock".to_owned(),
                _ => format!("you propose that record {record} no longer keeps item {item}"),
            });
            reason(&mut tell);
        }
        "profile.propose" => tell(format!("you propose the profile whose file has the SHA-256 {}", one("sha256"))),
        "correction.approve" => {
            tell(format!("you approve correction {}", one("correction")));
            tell("it is in force seven days later, and can be withdrawn until then".to_owned());
        }
        "disposal.approve" => {
            tell(format!("you approve the disposal {} of {}", one("batch"), lines.items()));
            tell("once it is executed, nothing brings them back".to_owned());
        }
        "disposal.execute" => {
            tell(format!("you execute the disposal {}", one("batch")));
            supervisors(&mut tell);
            tell("from here on nothing brings its items back".to_owned());
        }
        "disposal.sign" if one("removal").is_empty() => {
            tell(format!("you sign, as a supervisor, that nothing is left of the disposal {}", one("batch")));
        }
        "disposal.sign" => {
            tell(format!("you sign, as a supervisor, that nothing is left of the removal {}", one("removal")))
        }
        "disposal.close-lost" => {
            let (disk, replica) = (one("disk"), one("replica"));
            tell(format!("you call lost what has not erased: {disk}{replica}"));
            reason(&mut tell);
        }
        "profile.approve" => {
            tell(format!(
                "you approve the version of profile {} that record {} proposes",
                one("profile"),
                one("record")
            ));
            tell("it is in force a day later, and can be withdrawn until then".to_owned());
        }
        "principal.register" => {
            let (who, roles, unit) = (one("principal"), lines.all("role").join(", "), one("unit"));
            tell(format!("you register {who} as {roles}"));
            tell(if unit == EVERY { "for the whole agency".to_owned() } else { format!("for unit {unit}") });
        }
        "console.set" => {
            tell(format!("you say that passkeys are made for {}", one("rp-id")));
            lines.all("console").iter().for_each(|console| tell(format!("people may log in and sign at {console}")));
        }
        "passkey.invite" => tell(format!("you let {} offer a passkey within ten minutes", one("principal"))),
        "passkey.register" => {
            let check = one("public-key").get(..20).unwrap_or_default();
            tell(format!("you give {} the passkey with check code {check}", one("principal")));
            tell("it counts once a second person has confirmed it".to_owned());
        }
        "passkey.confirm" => {
            let check = one("public-key").get(..20).unwrap_or_default();
            tell(format!("you confirm that {} has told you the check code {check} in person", one("principal")));
            tell("whoever has this passkey logs in and signs in their name".to_owned());
        }
        "principal.rotate" => {
            tell(format!("you give {} another key", one("principal")));
            tell("the old one ends at once".to_owned());
            tell("their passkeys end too, and a console has to be listed again".to_owned());
        }
        "mandate.appoint" | "mandate.delegate" => {
            let (holder, role, until) = (one("holder"), one("role"), lines.time("until"));
            tell(format!("you let {holder} decide as {role} until {until}"));
            let acts = one("for");
            tell(if acts == EVERY {
                "for every act".to_owned()
            } else {
                format!("for these acts: {}", acts.replace(' ', ", "))
            });
            let scope = [one("unit"), one("profile")].into_iter().filter(|scope| *scope != EVERY).collect::<Vec<_>>();
            if !scope.is_empty() {
                tell(format!("only footage of {}", scope.join(" ")));
            }
            if !one("document").is_empty() {
                tell(format!("by document {}", one("document")));
            }
        }
        "mandate.confirm" => {
            tell(format!("you confirm that {} is appointed as record {} says", one("holder"), one("record")))
        }
        "unit.approve" => {
            tell(format!("you approve the change of units that record {} proposes", one("record")));
            tell("it can be withdrawn until its date".to_owned());
        }
        "voter.approve" => tell(match lines.all("voter").join(" ") {
            none if none.is_empty() => format!("you approve that {} votes in place of {}", one("new"), one("old")),
            voters => format!("you approve that these nodes vote, and no others: {voters}"),
        }),
        "keys.approve" => {
            tell(format!(
                "you approve that the keys of the cluster are replaced by those with the fingerprint {}",
                one("fingerprint")
            ));
            tell("from then on only the new recovery shares open the footage".to_owned());
        }
        "node.approve" => {
            tell(format!("you approve that a machine becomes {}, and gets metadata and shards", one("node")));
            tell(format!("its fingerprint, which its administrator reads out to you: {}", one("fingerprint")));
        }
        "cluster.restore" => {
            tell(format!(
                "you decide that the cluster begins anew with what {} holds: {} records",
                one("from"),
                one("records")
            ));
            if one("missing") != "0" {
                tell(format!("{} records are known to have been, and are given up", one("missing")));
            }
            tell(format!("these nodes vote from then on: {}", lines.all("voter").join(", ")));
            reason(&mut tell);
        }
        "witness.set" => {
            tell(match one("address") {
                "" => format!("you take witness {} out of the policy", one("witness")),
                address => format!("you let witness {} at {address} cosign the ledger", one("witness")),
            });
            reason(&mut tell);
        }
        "stamp.authority" => {
            tell(match one("address") {
                "" => "you end the daily time-stamps".to_owned(),
                address => format!("you name {address} as the time-stamp authority"),
            });
            reason(&mut tell);
        }
        "stray.adopt" => {
            tell(format!("you let volumes name the disks where {} slots were found", lines.all("slot").len()));
            reason(&mut tell);
        }
        "stray.dispose" => {
            tell(format!("you have the shards of {} unknown items erased", lines.all("stray").len()));
            reason(&mut tell);
            tell("if newer metadata is found afterwards, it cannot bring them back".to_owned());
        }
        "secret.approve" => tell(format!("you approve the removal {} to a classified carrier", one("removal"))),
        "secret.execute" => {
            tell(format!("you execute the removal {}", one("removal")));
            supervisors(&mut tell);
            tell("from here on nothing brings its items back".to_owned());
        }
        "case.archive" => {
            let (case, date) = (one("case"), lines.time("date"));
            match one("months") {
                "permanent" => tell(format!("you archive case {case} at {date}, for good")),
                // It is refused, and says so.
                "0" => tell(format!("you archive case {case} at {date}")),
                months => tell(format!("you archive case {case} at {date}, for {months} months")),
            }
            tell("its evidence is kept as long, and what was decided is corrected by two offices only".to_owned());
        }
        "quarantine.release" => {
            tell(format!("you release item {} from quarantine", one("item")));
            reason(&mut tell);
        }
        // What a newer client may sign is told line by line.
        _ => lines.0.iter().for_each(|(name, value)| tell(format!("it says as {name}: {value}"))),
    }
    told
}

/// Stands for every unit, act or profile.
const EVERY: &str = "*";

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use strongroom_types::{Assent, BatchId, ClusterId, RequestId};

    use super::*;
    use crate::Lang;

    fn zh(assent: &Assent) -> String {
        let text = assent.text(ClusterId::new([1; 16]), &"k".parse().expect("a key"), UnixMillis(7));
        told(&text).iter().map(|sentence| Lang::Zh.say(sentence)).collect::<Vec<_>>().join("；")
    }

    #[test]
    fn whoever_signs_reads_what_they_do() {
        let fields = BTreeMap::from([("reason".to_owned(), "办理行政诉讼案件".to_owned())]);
        let assent = Assent::approve_request(RequestId(1), "张某", "view", [ItemId::new([1; 16])], &fields);
        assert_eq!(
            zh(&assent),
            "您将批准 张某 的申请 REQ-1：查阅 1 份资料；事由：办理行政诉讼案件；批准后可以撤销：`strongroom request revoke REQ-1`"
        );
        let gone =
            Assent::execute_disposal(BatchId(7), &["李某".parse().expect("a name"), "王某".parse().expect("a name")]);
        assert_eq!(zh(&gone), "您将执行销毁 DSP-7；监督人：李某；监督人：王某；执行后资料不能恢复");
    }
}
