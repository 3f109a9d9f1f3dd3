//! Shows people what they are about to sign, in their own words: the act, the items, the reason, and the consequences.
//! The signature itself is over the text of the assent, which stays as it is: `--output json` shows that text, and so
//! does `t` at the prompt.

use strongroom_types::{ItemId, Joint, Message, ToMessage as _, UnixMillis, message::ENGLISH, msg};

/// The lines of an assent.
struct Lines<'a>(Vec<(&'a str, &'a str)>);

impl<'a> Lines<'a> {
    fn all_values(&self, name: &str) -> Vec<&'a str> {
        self.0.iter().filter(|(known, _)| *known == name).map(|(_, value)| *value).collect()
    }

    fn first_value_or_empty(&self, name: &str) -> &'a str {
        self.all_values(name).first().copied().unwrap_or_default()
    }

    fn time_value(&self, name: &str) -> Message {
        self.first_value_or_empty(name)
            .parse()
            .map_or_else(|_| Message::text(self.first_value_or_empty(name)), |ms| Message::Time(UnixMillis(ms)))
    }

    /// The entry `signs-ACT` of the catalogues with this suffix, if there is one. Its arguments are the lines.
    fn catalogue_message_for_act(&self, act: &str, suffix: &str) -> Option<Message> {
        let id = format!("signs-{}{suffix}", act.replace('.', "-"));
        let arguments = ENGLISH.argument_names(&id)?.into_iter().map(|name| {
            let count = name.strip_suffix("-count").map(|name| self.all_values(name).len().to_message());
            (name.to_owned().into(), count.unwrap_or_else(|| Message::text(self.first_value_or_empty(name))))
        });
        let arguments = arguments.collect();
        Some(Message::phrase(id, arguments))
    }

    fn describe_item_count(&self) -> Message {
        match self.all_values("item").len() {
            1 => msg!("sign-one-item"),
            count => msg!("sign-item-count", count),
        }
    }
}

/// The items that the assent `text` is about.
pub fn signed_items(text: &str) -> Vec<ItemId> {
    text.lines().filter_map(|line| line.strip_prefix("item ")?.parse().ok()).collect()
}

/// The effect of signing `text` and its consequences, sentence by sentence.
pub fn explain_effect(text: &str) -> Vec<Message> {
    let mut told = Vec::new();
    let mut tell = |sentence: Message| told.push(sentence);
    let lines = Lines(text.lines().filter_map(|line| line.split_once(' ')).collect());
    let one = |name| lines.first_value_or_empty(name);
    let reason =
        |tell: &mut dyn FnMut(Message)| tell(msg!("sign-reason", reason = lines.first_value_or_empty("reason")));
    let supervisors = |tell: &mut dyn FnMut(Message)| {
        lines.all_values("supervisor").iter().for_each(|name| tell(msg!("sign-supervisor", supervisor = name)));
    };
    match one("act") {
        "request.approve" => {
            let request = one("request");
            let requester = one("requester");
            let act = one("asks-for");
            tell(msg!(
                "sign-approve-request",
                request,
                requester,
                act = Message::term(act),
                items = lines.describe_item_count()
            ));
            let fields = lines.all_values("field").into_iter().filter_map(|field| field.split_once(' '));
            // These values may be codes, which are shown by their words. All others are shown as they were written.
            let is_code = |name: &str| ["purpose", "recipient_kind"].contains(&name);
            for (name, value) in fields {
                tell(if is_code(name) {
                    msg!("sign-form-coded-field", field = Message::term(name), code = Message::term(value))
                } else {
                    msg!("sign-form-text-field", field = Message::term(name), text = value)
                });
            }
            tell(msg!("sign-approval-revocable", request));
        }
        "request.enter-oral" => {
            let approver = one("approver");
            let witness = one("witness");
            let at = lines.time_value("said-at");
            tell(msg!("sign-enter-oral-approval", approver, request = one("request"), time = at, witness));
            reason(&mut tell);
            tell(msg!("sign-oral-approval-needs-confirmation"));
        }
        "correction.propose" => {
            let case = one("case");
            let item = one("item");
            let record = one("record");
            let date = lines.time_value("date");
            tell(match (one("mistake"), one("months")) {
                ("binding", _) => msg!("sign-propose-case-item-removal", item, case),
                ("archive", "permanent") => msg!("sign-propose-permanent-case-archive", case, date),
                ("archive", months) => {
                    msg!("sign-propose-timed-case-archive", case, date, months)
                }
                ("outages", _) => msg!("sign-propose-clock-outage-correction"),
                _ => msg!("sign-propose-dropping-retention-basis", record, item),
            });
            reason(&mut tell);
        }
        "disposal.approve" if !one("batches").is_empty() => {
            let batches = one("batches");
            let count = one("items");
            let units = lines.all_values("unit").join(" ");
            tell(msg!("sign-approve-series", series = one("batch"), batches, count, units));
            tell(msg!("sign-reason", reason = one("basis")));
            tell(msg!("sign-series-list", sha256 = one("sha256")));
            tell(msg!("sign-approved-disposal-irreversible"));
        }
        "disposal.approve" => {
            tell(msg!("sign-approve-disposal", batch = one("batch"), items = lines.describe_item_count()));
            tell(msg!("sign-approved-disposal-irreversible"));
        }
        "disposal.execute" => {
            tell(msg!("sign-execute-disposal", batch = one("batch")));
            supervisors(&mut tell);
            tell(msg!("sign-disposal-execution-irreversible"));
        }
        "disposal.sign" if one("removal").is_empty() => {
            tell(msg!("sign-attest-disposal-complete", batch = one("batch")));
        }
        "disposal.sign" => tell(msg!("sign-attest-removal-complete", removal = one("removal"))),
        "disposal.close-lost" if !one("fate").is_empty() || !one("node").is_empty() => {
            let medium = match (one("disk"), one("node")) {
                ("", "") => msg!("the-replica-of-node", node = one("replica")),
                ("", node) => msg!("the-media-of-node", node),
                (disk, _) => msg!("the-disk-to-erase", disk),
            };
            tell(match one("fate") {
                "wiped" => msg!("sign-medium-wiped", medium),
                "destroyed" => msg!("sign-medium-destroyed", medium),
                _ => msg!("sign-medium-lost", medium),
            });
            reason(&mut tell);
        }
        "disposal.close-lost" => {
            let disk = one("disk");
            let replica = one("replica");
            tell(msg!("sign-declare-unerased-lost", disk, replica));
            reason(&mut tell);
        }
        "principal.register" if lines.all_values("principal").len() > 1 || !one("card").is_empty() => {
            tell(msg!("sign-register-people", count = lines.all_values("principal").len()));
            for person in
                lines.0.chunk_by(|_, (name, _)| *name != "principal").skip(1).map(|lines| Lines(lines.to_vec()))
            {
                let principal = person.first_value_or_empty("principal");
                let roles = Joint::Comma.join_terms(person.all_values("role"));
                let scope = match person.first_value_or_empty("unit") {
                    EVERY => msg!("sign-scope-whole-agency"),
                    unit => msg!("sign-scope-unit", unit),
                };
                let card = Some(person.first_value_or_empty("card")).filter(|number| !number.is_empty());
                let card = card.map(|number| msg!("sign-officer-number", number));
                tell(
                    Joint::Semicolon
                        .join([msg!("sign-register-principal", principal, roles), scope].into_iter().chain(card)),
                );
            }
        }
        "principal.register" => {
            let who = one("principal");
            let roles = Joint::Comma.join_terms(lines.all_values("role"));
            let unit = one("unit");
            tell(msg!("sign-register-principal", principal = who, roles));
            tell(if unit == EVERY { msg!("sign-scope-whole-agency") } else { msg!("sign-scope-unit", unit) });
        }
        "console.set" => {
            tell(msg!("sign-set-passkey-domain", rp_id = one("rp-id")));
            lines.all_values("console").iter().for_each(|console| tell(msg!("sign-allow-console", console)));
        }
        "sso.admit" if !one("without-auth-time").is_empty() => {
            lines.catalogue_message_for_act("sso.admit", "").into_iter().for_each(&mut tell);
            tell(msg!("sign-without-auth-time"));
        }
        "sso.link" | "sso.confirm" => {
            tell(msg!("sign-link-accounts", issuer = one("issuer")));
            for (person, account) in lines.all_values("principal").into_iter().zip(lines.all_values("account")) {
                tell(msg!("sign-link-account", account = Message::quoted(account), person));
            }
        }
        "passkey.register" => {
            let check = one("public-key").get(..20).unwrap_or_default();
            tell(msg!("sign-register-passkey", principal = one("principal"), check_code = check));
            tell(msg!("sign-passkey-needs-confirmation"));
        }
        "passkey.confirm" => {
            let check = one("public-key").get(..20).unwrap_or_default();
            tell(msg!("sign-confirm-passkey", principal = one("principal"), check_code = check));
            tell(msg!("sign-passkey-acts-as-owner"));
        }
        "principal.rotate" => {
            tell(msg!("sign-replace-principal-key", principal = one("principal")));
            tell(msg!("sign-old-key-ends"));
            tell(msg!("sign-passkeys-end-with-key"));
        }
        "mandate.appoint" | "mandate.delegate" => {
            let holder = one("holder");
            let role = one("role");
            let until = lines.time_value("until");
            tell(msg!("sign-give-mandate", holder, role = Message::term(role), end = until));
            let acts = one("for");
            tell(if acts == EVERY {
                msg!("sign-mandate-all-acts")
            } else {
                msg!("sign-mandate-listed-acts", acts = Joint::Comma.join_terms(acts.split(' ')))
            });
            let scope = [one("unit"), one("profile")].into_iter().filter(|scope| *scope != EVERY).collect::<Vec<_>>();
            if !scope.is_empty() {
                tell(msg!("sign-mandate-footage-scope", scope = scope.join(" ")));
            }
            if !one("document").is_empty() {
                tell(msg!("sign-mandate-document", document = one("document")));
            }
        }
        "voter.approve" => tell(match lines.all_values("voter").join(" ") {
            none if none.is_empty() => {
                msg!("sign-approve-voter-replacement", new_voter = one("new"), old_voter = one("old"))
            }
            voters => msg!("sign-approve-voter-set", voters),
        }),
        "cluster.restore" => {
            tell(msg!("sign-restore-cluster", source = one("from"), count = one("records")));
            if one("missing") != "0" {
                tell(msg!("sign-restore-abandons-records", count = one("missing")));
            }
            tell(msg!("sign-restore-voters", voters = lines.all_values("voter").join(", ")));
            reason(&mut tell);
        }
        "witness.set" => {
            tell(match one("address") {
                "" => msg!("sign-witness-remove", witness = one("witness")),
                address => msg!("sign-witness-add", witness = one("witness"), address),
            });
            reason(&mut tell);
        }
        "archive.approve" => tell(match one("address") {
            "" if one("archive").contains('@') => msg!("sign-archive-destroyed", archive = one("archive")),
            "" => msg!("sign-archive-remove", archive = one("archive")),
            address => {
                let kept_ms = one("bucket-retention-ms").parse().or_else(|_| one("key-lock-ms").parse());
                let lock = crate::units::format_duration(kept_ms.unwrap_or_default());
                msg!("sign-archive-add", archive = one("archive"), address, lock)
            }
        }),
        "stamp.authority" => {
            tell(match one("address") {
                "" => msg!("sign-timestamps-stop"),
                address => msg!("sign-timestamp-authority-set", address),
            });
            reason(&mut tell);
        }
        "loss.write-off" => {
            tell(msg!("sign-loss-write-off", count = lines.all_values("lost").len()));
            if !one("archived-too").is_empty() {
                tell(msg!("sign-loss-archived-too"));
            }
            reason(&mut tell);
        }
        "secret.execute" => {
            tell(msg!("sign-classified-removal-execute", removal = one("removal")));
            supervisors(&mut tell);
            tell(msg!("sign-disposal-execution-irreversible"));
        }
        "case.archive" => {
            let case = one("case");
            let date = lines.time_value("date");
            match one("months") {
                "permanent" => tell(msg!("sign-case-archive-permanent", case, date)),
                // It is refused, and says so.
                "0" => tell(msg!("sign-case-archive", case, date)),
                months => tell(msg!("sign-case-archive-months", case, date, months)),
            }
            tell(msg!("sign-case-archive-consequences"));
        }
        act if let Some(sentence) = lines.catalogue_message_for_act(act, "") => {
            tell(sentence);
            if !lines.all_values("reason").is_empty() {
                reason(&mut tell);
            }
            lines.catalogue_message_for_act(act, "-follows").into_iter().for_each(&mut tell);
        }
        // The text of a newer client is shown line by line.
        _ => lines.0.iter().for_each(|(name, value)| {
            tell(msg!("sign-unrecognized-statement-field", field = Message::term(name), text = value))
        }),
    }
    told
}

/// Stands for every unit, act or profile.
const EVERY: &str = "*";

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use strongroom_types::{BatchId, ClusterId, DecisionText, RequestId};

    use super::*;
    use crate::Lang;

    fn effect_in_chinese(assent: &DecisionText) -> String {
        let text = assent.render_for_signing(ClusterId::new([1; 16]), &"k".parse().expect("a key"), UnixMillis(7));
        explain_effect(&text).iter().map(|sentence| Lang::Zh.render(sentence)).collect::<Vec<_>>().join("；")
    }

    #[test]
    fn whoever_signs_reads_what_they_do() {
        let fields = BTreeMap::from([("reason".to_owned(), "办理行政诉讼案件".to_owned())]);
        let assent = DecisionText::approve_request(RequestId(1), "张某", "view", [ItemId::new([1; 16])], &fields);
        assert_eq!(
            effect_in_chinese(&assent),
            "您将批准 张某 的申请 REQ-1：查阅 1 件资料；事由：办理行政诉讼案件；批准后可以撤销：`strongroom request revoke REQ-1`"
        );
        let gone = ["李某", "王某"]
            .into_iter()
            .fold(DecisionText::new("disposal.execute").with_field_lines("batch", &BatchId(7)), |text, name| {
                text.with_field_lines("supervisor", &name.to_owned())
            });
        assert_eq!(effect_in_chinese(&gone), "您将执行销毁 DSP-7；监销人：李某；监销人：王某；执行后资料不能恢复");
    }

    #[test]
    fn every_signed_text_is_explained_by_its_own_lines() {
        let golden = include_str!("../../custody/tests/golden/signed.txt");
        for line in golden.lines() {
            let text = line.split_once(": ").expect("a name and a text").1.replace(" | ", "\n");
            let lines = Lines(text.lines().filter_map(|line| line.split_once(' ')).collect());
            let act = lines.first_value_or_empty("act");
            for entry in ["", "-follows"].into_iter().filter_map(|suffix| lines.catalogue_message_for_act(act, suffix))
            {
                let id = entry.id().expect("an entry");
                let is_line = |name: &&str| name.ends_with("-count") || !lines.all_values(name).is_empty();
                assert!(
                    ENGLISH.argument_names(id).expect("an entry").iter().all(is_line),
                    "{id} names no line of {line}"
                );
                assert_eq!(Lang::Zh.catalogue().argument_names(id), ENGLISH.argument_names(id), "{id}");
            }
            // A browser shows its own page for these two.
            let is_raw = explain_effect(&text).iter().any(|it| it.id() == Some("sign-unrecognized-statement-field"));
            assert_eq!(is_raw, ["login.open", "passkey.offer"].contains(&act), "add signs-… for {act}");
        }
    }
}
