//! Assents 签署: the text that a person signs to decide something, with the key of their certificate
//! (`docs/dev/design/identity.md`). The node that passes a decision on can neither make an assent nor change one.
//!
//! An assent is plain text, so that a program in any language can show it and sign it:
//!
//! ```text
//! strongroom assent v1
//! cluster 9a1b…
//! key 5f3c…
//! time 1780000000000
//! act disposal.approve
//! batch DSP-1
//! item 0101… 到期鉴定
//! ```
//!
//! The key is the call's idempotency key: it makes each assent good for one call. The time is the signer's own, in
//! milliseconds since 1970: an assent that is too old does not count. Line breaks in a value are written as spaces.

use std::{collections::BTreeMap, fmt::Display};

use sha2::{Digest, Sha256};

use crate::{
    BatchId, CaseId, ClusterId, CorrectionId, DiskId, HoldId, IdempotencyKey, ItemId, KeyHash, MediumFate, NodeId,
    OrphanSlot, PrincipalId, ProfileName, RecordSeq, RemovalId, RequestId, Role, Sha256Digest, TreeHash, UnitId,
    UnixMillis, spoken,
};

/// Stands for every unit, act or profile.
const EVERY: &str = "*";
/// First line of every assent.
const DOMAIN: &str = "strongroom assent v1";

/// The text that somebody assents to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecisionText {
    act: &'static str,
    lines: Vec<(&'static str, String)>,
}

impl DecisionText {
    /// The text of an act, so far without lines.
    #[must_use]
    pub const fn of(act: &'static str) -> Self {
        Self { act, lines: Vec::new() }
    }

    fn about(mut self, name: &'static str, value: impl Display) -> Self {
        self.lines.push((name, value.to_string().replace(['\n', '\r'], " ")));
        self
    }

    fn about_all<T: Display>(self, name: &'static str, values: impl IntoIterator<Item = T>) -> Self {
        values.into_iter().fold(self, |assent, value| assent.about(name, value))
    }

    /// Adds the lines of a declared field.
    #[must_use]
    pub fn lines_of(self, name: &'static str, field: &impl SignedField) -> Self {
        self.about_all(name, field.values())
    }

    /// Name of the act, such as `disposal.approve`.
    #[must_use]
    pub const fn act(&self) -> &'static str {
        self.act
    }

    /// The lines after the act, each as name and value.
    #[must_use]
    pub fn lines(&self) -> &[(&'static str, String)] {
        &self.lines
    }

    /// Its subject, such as `DSP-7`: the value of the first line after the act.
    #[must_use]
    pub fn subject(&self) -> &str {
        self.lines.first().map_or("", |(_, value)| value)
    }

    /// The values of its `role` lines.
    #[must_use]
    pub fn roles(&self) -> Vec<String> {
        self.lines.iter().filter(|(name, _)| *name == "role").map(|(_, role)| role.clone()).collect()
    }

    /// The text that is signed at `time`: UTF-8, a line feed after each line.
    #[must_use]
    pub fn text(&self, cluster: ClusterId, key: &IdempotencyKey, time: UnixMillis) -> String {
        let mut text = format!("{DOMAIN}\ncluster {cluster}\nkey {key}\ntime {}\nact {}\n", time.0, self.act);
        for (name, value) in &self.lines {
            text += &format!("{name} {value}\n");
        }
        text
    }

    /// Approves a request: who asks, for what, which items, and what the form says.
    #[must_use]
    pub fn approve_request(
        request: RequestId,
        requester: &str,
        act: &str,
        items: impl IntoIterator<Item = ItemId>,
        fields: &BTreeMap<String, String>,
    ) -> Self {
        let fields = fields.iter().map(|(name, value)| format!("{name} {value}"));
        Self::of("request.approve")
            .about("request", request)
            .about("requester", requester)
            .about("asks-for", act)
            .about_all("item", items)
            .about_all("field", fields)
    }

    /// Proposes to correct a mistake.
    #[must_use]
    pub fn propose_correction(terms: &MistakeTerms, reason: &str) -> Self {
        let term = |months: Option<u32>| months.map_or_else(|| "permanent".to_owned(), |months| months.to_string());
        let outage = |(record, right_ms): &(Option<u64>, i64)| match record {
            Some(record) => format!("{record} {right_ms}"),
            None => format!("unrecorded {right_ms}"),
        };
        Self::of("correction.propose")
            .about("mistake", terms.name)
            .about_all("case", &terms.case)
            .about_all("item", terms.item)
            .about_all("record", terms.record)
            .about_all("date", terms.archive.map(|(date, _)| date.0))
            .about_all("months", terms.archive.map(|(_, months)| term(months)))
            .about_all("outage", terms.outages.iter().map(outage))
            .about("reason", reason)
    }

    /// Approves the disposal of these items, each with its basis, in the order of their ids.
    #[must_use]
    pub fn approve_disposal<'a>(batch: BatchId, items: impl IntoIterator<Item = (ItemId, &'a str)>) -> Self {
        let items = items.into_iter().map(|(item, basis)| format!("{item} {basis}"));
        Self::of("disposal.approve").about("batch", batch).about_all("item", items)
    }

    /// Approves the disposal of every item of a series. `list` is the last [`Self::series_digest`].
    #[must_use]
    pub fn approve_series(
        series: BatchId,
        (batches, items): (usize, u32),
        units: &[impl Display],
        basis: &str,
        list: Sha256Digest,
    ) -> Self {
        let counted =
            Self::of("disposal.approve").about("batch", series).about("batches", batches).about("items", items);
        counted.about_all("unit", units).about("basis", basis).about("sha256", list)
    }

    /// The lines that list a batch of a series, in the order of the items' ids.
    #[must_use]
    pub fn series_lines<'a>(batch: BatchId, items: impl IntoIterator<Item = (ItemId, &'a str)>) -> String {
        items
            .into_iter()
            .map(|(item, basis)| format!("{batch} {item} {}\n", basis.replace(['\r', '\n'], " ")))
            .collect()
    }

    /// The digest of a series after one more batch: SHA-256 of the digest before it, if there is one, and the batch's lines.
    #[must_use]
    pub fn series_digest(before: Option<Sha256Digest>, lines: &str) -> Sha256Digest {
        let before = before.as_ref().map_or(&[][..], |digest| digest.as_bytes());
        Sha256Digest::new(Sha256::new().chain_update(before).chain_update(lines).finalize().into())
    }

    /// Proposes the profile with this text, by what `sha256sum` prints for its file.
    #[must_use]
    pub fn propose_profile(toml: &str) -> Self {
        Self::of("profile.propose").about("sha256", hex::encode(Sha256::digest(toml)))
    }

    #[must_use]
    pub fn register_principal(principal: &PrincipalId, key: &KeyHash, roles: &[Role], unit: Option<&UnitId>) -> Self {
        Self::of("principal.register")
            .about("principal", principal)
            .about("public-key", key)
            .about_all("role", roles)
            .about("unit", unit.map_or(EVERY, UnitId::as_str))
    }

    /// Registers several people: the lines of each, and then the number of their card. It is the act of registering one, so
    /// that the rules on who may be registered at a console hold.
    #[must_use]
    pub fn register_people<'a>(people: impl IntoIterator<Item = (Self, &'a str)>) -> Self {
        people.into_iter().fold(Self::of("principal.register"), |mut all, (one, number)| {
            all.lines.extend(one.about("card", number).lines);
            all
        })
    }

    /// Gives a principal another key.
    #[must_use]
    pub fn rotate_principal(principal: &PrincipalId, key: &KeyHash) -> Self {
        Self::of("principal.rotate").about("principal", principal).about("public-key", key)
    }

    /// Says where consoles are, each by its origin and its principal, and which host name passkeys are made for.
    #[must_use]
    pub fn set_consoles<'a>(rp_id: &str, consoles: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let consoles = consoles.into_iter().map(|(origin, principal)| format!("{origin} {principal}"));
        Self::of("console.set").about("rp-id", rp_id).about_all("console", consoles)
    }

    /// Lets a person offer a passkey, with the code that has this digest.
    #[must_use]
    pub fn invite_passkey(person: &PrincipalId, code: &Sha256Digest) -> Self {
        Self::of("passkey.invite").about("principal", person).about("code", code)
    }

    /// Offers a passkey for a person; signed by that passkey.
    #[must_use]
    pub fn offer_passkey(person: &PrincipalId, public_key: &[u8], credential: &[u8]) -> Self {
        Self::of("passkey.offer")
            .about("public-key", hex::encode(Sha256::digest(public_key)))
            .about("principal", person)
            .about("credential", hex::encode(credential))
    }

    #[must_use]
    pub fn give_mandate(terms: &MandateTerms<'_>) -> Self {
        Self::of(if terms.is_appointment { "mandate.appoint" } else { "mandate.delegate" })
            .about("holder", terms.holder)
            .about("role", terms.role)
            .about("for", if terms.acts.is_empty() { EVERY.to_owned() } else { terms.acts.join(" ") })
            .about("unit", terms.unit.map_or(EVERY, UnitId::as_str))
            .about("profile", terms.profile.map_or(EVERY, ProfileName::as_str))
            .about("from", terms.from.map_or_else(|| "now".to_owned(), |from| from.0.to_string()))
            .about("until", terms.until.0)
            .about("document", terms.document)
    }

    /// Approves that one node votes in place of another.
    #[must_use]
    pub fn approve_voter(change: RecordSeq, old: NodeId, new: NodeId) -> Self {
        Self::of("voter.approve").about("record", change.0).about("old", old).about("new", new)
    }

    /// Approves that these nodes vote from now on, and nobody else.
    #[must_use]
    pub fn approve_voters(change: RecordSeq, wanted: &[NodeId]) -> Self {
        Self::of("voter.approve").about("record", change.0).about_all("voter", wanted)
    }

    /// Approves that the keys which voters share are replaced, by the fingerprint of the new ones.
    #[must_use]
    pub fn approve_keys(rotation: RecordSeq, fingerprint: &str) -> Self {
        Self::of("keys.approve").about("record", rotation.0).about("fingerprint", fingerprint)
    }

    /// Approves that a machine becomes a node, by the fingerprint of its request.
    #[must_use]
    pub fn approve_node(admission: RecordSeq, node: NodeId, request: &[u8]) -> Self {
        let fingerprint = spoken::fingerprint(spoken::NODE_REQUEST, request);
        Self::of("node.approve").about("record", admission.0).about("node", node).about("fingerprint", fingerprint)
    }

    /// Begins the cluster anew with what one node holds, after most of its voters were lost.
    #[must_use]
    pub fn restore_cluster(terms: &RestoreTerms<'_>) -> Self {
        Self::of("cluster.restore")
            .about("from", terms.node)
            .about("entry", format!("{}-{}", terms.entry.0, terms.entry.1))
            .about("records", terms.records)
            .about("root", terms.root)
            .about("missing", terms.missing)
            .about_all("voter", terms.voters)
            .about("policy-before", hex::encode(terms.before))
            .about("policy", hex::encode(terms.after))
            .about("reason", terms.reason)
    }

    /// Approves a proposed archive, or without settings its removal.
    #[must_use]
    pub fn approve_archive(proposal: RecordSeq, name: &str, settings: Option<&crate::ArchiveSettings>) -> Self {
        let text = Self::of("archive.approve").about("proposal", proposal.0).about("archive", name);
        let Some(settings) = settings else { return text };
        text.about("address", &settings.place)
            .about("region", &settings.region)
            .about("credentials", &settings.credentials)
            .about_all("node", &settings.nodes)
            .about("key-lock-ms", settings.key_lock_ms)
            .about("every-ms", settings.every_ms)
            .about("bytes-per-second", settings.bytes_per_second)
            .about_all("bucket-retention-ms", settings.bucket_retention_ms.as_slice())
    }

    /// Names the time-stamp authority, by its address and the digest of its certificate; none where the address is empty.
    #[must_use]
    pub fn set_time_authority(address: &str, certificate: &Sha256Digest, reason: &str) -> Self {
        Self::of("stamp.authority").about("address", address).about("certificate", certificate).about("reason", reason)
    }

    /// Lets volumes name the disks where these slots were found after a restore.
    #[must_use]
    pub fn adopt_strays(slots: &[OrphanSlot], reason: &str) -> Self {
        Self::of("stray.adopt").about_all("slot", slots).about("reason", reason)
    }

    /// Confirms that holds, cases and revocations are entered again after this restore. Unlike other texts, it writes its
    /// record as `#7`.
    #[must_use]
    pub fn resume_disposal(restore: RecordSeq, reason: &str) -> Self {
        Self::of("disposal.resume").about("restore", restore).about("reason", reason)
    }

    /// Has a holder send or erase copies. `act` is `holder.release` or `holder.erase`.
    #[must_use]
    pub fn order_copies(act: &'static str, holder: &str, copies: &[crate::ItemDigest], reason: &str) -> Self {
        Self::of(act).about("holder", holder).about_all("copy", copies).about("reason", reason)
    }

    /// Says that a station's or a console's folder will not report again.
    #[must_use]
    pub fn close_holder(holder: &str, reason: &str) -> Self {
        Self::of("holder.close").about("holder", holder).about("reason", reason)
    }

    /// Puts another person in the place of one whom a disposal or a removal waits for.
    #[must_use]
    pub fn replace_person(matter: &str, person: &PrincipalId, successor: &PrincipalId, reason: &str) -> Self {
        let about = Self::of("disposal.replace").about("matter", matter);
        about.about("person", person).about("successor", successor).about("reason", reason)
    }

    /// Approves a removal to a classified carrier: what its receiver signs, and the key that they sign with.
    #[must_use]
    pub fn approve_removal(removal: RemovalId, statement: &[u8], receiver_key: &[u8]) -> Self {
        Self::of("secret.approve").about("removal", removal).about_removal(statement, receiver_key)
    }

    /// Executes a removal under these supervisors.
    #[must_use]
    pub fn execute_removal(
        removal: RemovalId,
        statement: &[u8],
        receiver_key: &[u8],
        supervisors: &[PrincipalId],
    ) -> Self {
        Self::of("secret.execute")
            .about("removal", removal)
            .about_removal(statement, receiver_key)
            .about_all("supervisor", supervisors)
    }

    fn about_removal(self, statement: &[u8], receiver_key: &[u8]) -> Self {
        self.about("statement", hex::encode(Sha256::digest(statement))).about("receiver-key", hex::encode(receiver_key))
    }

    /// Signs that nothing is left of what was removed.
    #[must_use]
    pub fn close_removal(removal: RemovalId) -> Self {
        Self::of("disposal.sign").about("removal", removal)
    }

    /// Says what became of a `disk`, of a node's `replica`, or of all media of a removed `node`.
    #[must_use]
    pub fn close_lost((kind, id): (&'static str, impl Display), fate: MediumFate, reason: &str) -> Self {
        let fate = fate.is_known().then_some(fate.name());
        Self::of("disposal.close-lost").about(kind, id).about_all("fate", fate).about("reason", reason)
    }

    /// Archives a case: its evidence is kept for a term from then on; none of months is for good.
    #[must_use]
    pub fn archive_case(case: &CaseId, date: UnixMillis, months: Option<u32>) -> Self {
        let months = months.map_or_else(|| "permanent".to_owned(), |months| months.to_string());
        Self::of("case.archive").about("case", case).about("date", date.0).about("months", months)
    }
}

/// A field that the table of declarations can have signed.
pub trait SignedField {
    /// The value of each of its lines.
    fn values(&self) -> Vec<String>;
}

macro_rules! signed_fields {
    ($($($type:ty),+ => |$field:ident| $values:expr;)*) => {$($(
        impl SignedField for $type {
            fn values(&self) -> Vec<String> {
                let $field = self;
                $values.into_iter().map(|value| value.to_string()).collect()
            }
        }
    )+)*};
}

signed_fields! {
    String, u32, u64, crate::ActivityId, BatchId, CaseId, CorrectionId, crate::DeviceId, DiskId, HoldId, ItemId, KeyHash,
        NodeId, PrincipalId, ProfileName, RemovalId, RequestId, Sha256Digest, UnitId => |field| [field];
    RecordSeq, UnixMillis => |field| [field.0];
    Vec<ItemId>, Vec<PrincipalId>, Vec<String> => |field| field;
    bool => |field| field.then_some("yes");
}

/// The nonce with which a console asks an OpenID provider for a login. `token` is the digest of that login's token.
#[must_use]
pub fn login_nonce(cluster: ClusterId, origin: &str, token: &Sha256Digest) -> String {
    Sha256Digest::new(Sha256::digest(format!("strongroom sign-on v1\n{cluster}\n{token}\n{origin}")).into()).to_string()
}

/// The terms of a restore.
#[derive(Clone, Debug)]
pub struct RestoreTerms<'a> {
    /// The node whose state it is.
    pub node: NodeId,
    /// Term and index of its last entry.
    pub entry: (u64, u64),
    /// Records of its ledger.
    pub records: u64,
    /// Their root.
    pub root: &'a TreeHash,
    /// Records that are known to have been, and that it does not have.
    pub missing: u64,
    /// Who votes from then on.
    pub voters: &'a [NodeId],
    /// Fingerprint of the policy until then.
    pub before: &'a [u8; 32],
    /// Fingerprint of the policy from then on.
    pub after: &'a [u8; 32],
    pub reason: &'a str,
}

/// The subject of a correction. Each kind of mistake has some of these.
#[derive(Clone, Debug, Default)]
pub struct MistakeTerms {
    /// The kind, such as `extension`.
    pub name: &'static str,
    pub case: Option<CaseId>,
    pub item: Option<ItemId>,
    /// The record that was mistaken.
    pub record: Option<u64>,
    /// The right date of an archive, and its months; none for good.
    pub archive: Option<(UnixMillis, Option<u32>)>,
    /// Outages of the clock: the record of each, and its right length in milliseconds.
    pub outages: Vec<(Option<u64>, i64)>,
}

/// The terms of a mandate.
#[derive(Clone, Debug)]
pub struct MandateTerms<'a> {
    /// An appointment, or else a delegation.
    pub is_appointment: bool,
    /// The person who gets it.
    pub holder: &'a PrincipalId,
    /// Whose right it is.
    pub role: Role,
    /// For which acts; none for every act.
    pub acts: Vec<&'a str>,
    /// For footage of this unit alone.
    pub unit: Option<&'a UnitId>,
    /// For footage under this profile alone.
    pub profile: Option<&'a ProfileName>,
    /// From when; none for at once.
    pub from: Option<UnixMillis>,
    pub until: UnixMillis,
    /// Number of the document.
    pub document: &'a str,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_assent_is_plain_text_of_one_line_for_each_value() {
        let assent = DecisionText::of("hold.release").about("hold", "复议-7").about("reason", "案件\n已结\r");
        let key = "k-1".parse().expect("a key");
        assert_eq!(
            assent.text(ClusterId::new([0xc1; 16]), &key, UnixMillis(7)),
            format!(
                "strongroom assent v1\ncluster {}\nkey k-1\ntime 7\nact hold.release\nhold 复议-7\nreason 案件 已结 \n",
                "c1".repeat(16)
            )
        );
        let other = DecisionText::approve_disposal(BatchId(7), [(ItemId::new([1; 16]), "到期")]);
        assert!(
            other
                .text(ClusterId::new([0; 16]), &key, UnixMillis(7))
                .ends_with(&format!("batch DSP-7\nitem {} 到期\n", "01".repeat(16)))
        );
    }
}
