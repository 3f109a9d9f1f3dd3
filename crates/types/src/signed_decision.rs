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
    pub const fn new(act: &'static str) -> Self {
        Self { act, lines: Vec::new() }
    }

    fn with_line(mut self, name: &'static str, value: impl Display) -> Self {
        self.lines.push((name, value.to_string().replace(['\n', '\r'], " ")));
        self
    }

    fn with_lines<T: Display>(self, name: &'static str, values: impl IntoIterator<Item = T>) -> Self {
        values.into_iter().fold(self, |assent, value| assent.with_line(name, value))
    }

    /// Adds the lines of a declared field.
    #[must_use]
    pub fn with_field_lines(self, name: &'static str, field: &impl SignedField) -> Self {
        self.with_lines(name, field.values())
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
    pub fn role_line_values(&self) -> Vec<String> {
        self.lines.iter().filter(|(name, _)| *name == "role").map(|(_, role)| role.clone()).collect()
    }

    /// The text that is signed at `time`: UTF-8, a line feed after each line.
    #[must_use]
    pub fn render_for_signing(&self, cluster: ClusterId, key: &IdempotencyKey, time: UnixMillis) -> String {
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
        Self::new("request.approve")
            .with_line("request", request)
            .with_line("requester", requester)
            .with_line("asks-for", act)
            .with_lines("item", items)
            .with_lines("field", fields)
    }

    /// Proposes to correct a mistake.
    #[must_use]
    pub fn propose_correction(terms: &MistakeTerms, reason: &str) -> Self {
        let term = |months: Option<u32>| months.map_or_else(|| "permanent".to_owned(), |months| months.to_string());
        let outage = |(record, right_ms): &(Option<u64>, i64)| match record {
            Some(record) => format!("{record} {right_ms}"),
            None => format!("unrecorded {right_ms}"),
        };
        Self::new("correction.propose")
            .with_line("mistake", terms.name)
            .with_lines("case", &terms.case)
            .with_lines("item", terms.item)
            .with_lines("record", terms.record)
            .with_lines("date", terms.archive.map(|(date, _)| date.0))
            .with_lines("months", terms.archive.map(|(_, months)| term(months)))
            .with_lines("outage", terms.outages.iter().map(outage))
            .with_line("reason", reason)
    }

    /// Approves the disposal of these items, each with its basis, in the order of their ids.
    #[must_use]
    pub fn approve_disposal<'a>(batch: BatchId, items: impl IntoIterator<Item = (ItemId, &'a str)>) -> Self {
        let items = items.into_iter().map(|(item, basis)| format!("{item} {basis}"));
        Self::new("disposal.approve").with_line("batch", batch).with_lines("item", items)
    }

    /// Approves the disposal of every item of a series. `list` is the last [`Self::extend_series_digest`].
    #[must_use]
    pub fn approve_series(
        series: BatchId,
        (batches, items): (usize, u32),
        units: &[impl Display],
        basis: &str,
        list: Sha256Digest,
    ) -> Self {
        let counted = Self::new("disposal.approve")
            .with_line("batch", series)
            .with_line("batches", batches)
            .with_line("items", items);
        counted.with_lines("unit", units).with_line("basis", basis).with_line("sha256", list)
    }

    /// The lines that list a batch of a series, in the order of the items' ids.
    #[must_use]
    pub fn render_series_batch_lines<'a>(batch: BatchId, items: impl IntoIterator<Item = (ItemId, &'a str)>) -> String {
        items
            .into_iter()
            .map(|(item, basis)| format!("{batch} {item} {}\n", basis.replace(['\r', '\n'], " ")))
            .collect()
    }

    /// The digest of a series after one more batch: SHA-256 of the digest before it, if there is one, and the batch's lines.
    #[must_use]
    pub fn extend_series_digest(before: Option<Sha256Digest>, lines: &str) -> Sha256Digest {
        let before = before.as_ref().map_or(&[][..], |digest| digest.as_bytes());
        Sha256Digest::new(Sha256::new().chain_update(before).chain_update(lines).finalize().into())
    }

    /// Proposes the profile with this text, by what `sha256sum` prints for its file.
    #[must_use]
    pub fn propose_profile(toml: &str) -> Self {
        Self::new("profile.propose").with_line("sha256", hex::encode(Sha256::digest(toml)))
    }

    #[must_use]
    pub fn register_principal(principal: &PrincipalId, key: &KeyHash, roles: &[Role], unit: Option<&UnitId>) -> Self {
        Self::new("principal.register")
            .with_line("principal", principal)
            .with_line("public-key", key)
            .with_lines("role", roles)
            .with_line("unit", unit.map_or(EVERY, UnitId::as_str))
    }

    /// Registers several people: the lines of each, and then the number of their card. It is the act of registering one, so
    /// that the rules on who may be registered at a console hold.
    #[must_use]
    pub fn register_people<'a>(people: impl IntoIterator<Item = (Self, &'a str)>) -> Self {
        people.into_iter().fold(Self::new("principal.register"), |mut all, (one, number)| {
            all.lines.extend(one.with_line("card", number).lines);
            all
        })
    }

    /// Gives a principal another key.
    #[must_use]
    pub fn rotate_principal(principal: &PrincipalId, key: &KeyHash) -> Self {
        Self::new("principal.rotate").with_line("principal", principal).with_line("public-key", key)
    }

    /// Says where consoles are, each by its origin and its principal, and which host name passkeys are made for.
    #[must_use]
    pub fn set_consoles<'a>(rp_id: &str, consoles: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let consoles = consoles.into_iter().map(|(origin, principal)| format!("{origin} {principal}"));
        Self::new("console.set").with_line("rp-id", rp_id).with_lines("console", consoles)
    }

    /// Lets a person offer a passkey, with the code that has this digest.
    #[must_use]
    pub fn invite_passkey(person: &PrincipalId, code: &Sha256Digest) -> Self {
        Self::new("passkey.invite").with_line("principal", person).with_line("code", code)
    }

    /// Offers a passkey for a person; signed by that passkey.
    #[must_use]
    pub fn offer_passkey(person: &PrincipalId, public_key: &[u8], credential: &[u8]) -> Self {
        Self::new("passkey.offer")
            .with_line("public-key", hex::encode(Sha256::digest(public_key)))
            .with_line("principal", person)
            .with_line("credential", hex::encode(credential))
    }

    #[must_use]
    pub fn give_mandate(terms: &MandateTerms<'_>) -> Self {
        Self::new(if terms.is_appointment { "mandate.appoint" } else { "mandate.delegate" })
            .with_line("holder", terms.holder)
            .with_line("role", terms.role)
            .with_line("for", if terms.acts.is_empty() { EVERY.to_owned() } else { terms.acts.join(" ") })
            .with_line("unit", terms.unit.map_or(EVERY, UnitId::as_str))
            .with_line("profile", terms.profile.map_or(EVERY, ProfileName::as_str))
            .with_line("from", terms.from.map_or_else(|| "now".to_owned(), |from| from.0.to_string()))
            .with_line("until", terms.until.0)
            .with_line("document", terms.document)
    }

    /// Approves that one node votes in place of another.
    #[must_use]
    pub fn approve_voter_replacement(change: RecordSeq, old: NodeId, new: NodeId) -> Self {
        Self::new("voter.approve").with_line("record", change.0).with_line("old", old).with_line("new", new)
    }

    /// Approves that these nodes vote from now on, and nobody else.
    #[must_use]
    pub fn approve_voter_set(change: RecordSeq, wanted: &[NodeId]) -> Self {
        Self::new("voter.approve").with_line("record", change.0).with_lines("voter", wanted)
    }

    /// Approves that the keys which voters share are replaced, by the fingerprint of the new ones.
    #[must_use]
    pub fn approve_key_rotation(rotation: RecordSeq, fingerprint: &str) -> Self {
        Self::new("keys.approve").with_line("record", rotation.0).with_line("fingerprint", fingerprint)
    }

    /// Approves that a machine becomes a node, by the fingerprint of its request.
    #[must_use]
    pub fn approve_node(admission: RecordSeq, node: NodeId, request: &[u8]) -> Self {
        let fingerprint = spoken::fingerprint(spoken::NODE_REQUEST, request);
        Self::new("node.approve")
            .with_line("record", admission.0)
            .with_line("node", node)
            .with_line("fingerprint", fingerprint)
    }

    /// Begins the cluster anew with what one node holds, after most of its voters were lost.
    #[must_use]
    pub fn restore_cluster(terms: &RestoreTerms<'_>) -> Self {
        Self::new("cluster.restore")
            .with_line("from", terms.node)
            .with_line("entry", format!("{}-{}", terms.entry.0, terms.entry.1))
            .with_line("records", terms.records)
            .with_line("root", terms.root)
            .with_line("missing", terms.missing)
            .with_lines("voter", terms.voters)
            .with_line("policy-before", hex::encode(terms.before))
            .with_line("policy", hex::encode(terms.after))
            .with_line("reason", terms.reason)
    }

    /// Approves a proposed archive, or without settings its removal.
    #[must_use]
    pub fn approve_archive(proposal: RecordSeq, name: &str, settings: Option<&crate::ArchiveSettings>) -> Self {
        let text = Self::new("archive.approve").with_line("proposal", proposal.0).with_line("archive", name);
        let Some(settings) = settings else { return text };
        text.with_line("address", &settings.place)
            .with_line("region", &settings.region)
            .with_line("credentials", &settings.credentials)
            .with_lines("node", &settings.nodes)
            .with_line("key-lock-ms", settings.key_lock_ms)
            .with_line("every-ms", settings.every_ms)
            .with_line("bytes-per-second", settings.bytes_per_second)
            .with_lines("bucket-retention-ms", settings.bucket_retention_ms.as_slice())
    }

    /// Names the time-stamp authority, by its address and the digest of its certificate; none where the address is empty.
    #[must_use]
    pub fn set_time_authority(address: &str, certificate: &Sha256Digest, reason: &str) -> Self {
        Self::new("stamp.authority")
            .with_line("address", address)
            .with_line("certificate", certificate)
            .with_line("reason", reason)
    }

    /// Lets volumes name the disks where these slots were found after a restore.
    #[must_use]
    pub fn adopt_strays(slots: &[OrphanSlot], reason: &str) -> Self {
        Self::new("stray.adopt").with_lines("slot", slots).with_line("reason", reason)
    }

    /// Confirms that holds, cases and revocations are entered again after this restore. Unlike other texts, it writes its
    /// record as `#7`.
    #[must_use]
    pub fn resume_disposal(restore: RecordSeq, reason: &str) -> Self {
        Self::new("disposal.resume").with_line("restore", restore).with_line("reason", reason)
    }

    /// Has a holder send or erase copies. `act` is `holder.release` or `holder.erase`.
    #[must_use]
    pub fn order_copy_release_or_erasure(
        act: &'static str,
        holder: &str,
        copies: &[crate::ItemDigest],
        reason: &str,
    ) -> Self {
        Self::new(act).with_line("holder", holder).with_lines("copy", copies).with_line("reason", reason)
    }

    /// Says that a station's or a console's folder will not report again.
    #[must_use]
    pub fn close_holder(holder: &str, reason: &str) -> Self {
        Self::new("holder.close").with_line("holder", holder).with_line("reason", reason)
    }

    /// Puts another person in the place of one whom a disposal or a removal waits for.
    #[must_use]
    pub fn replace_person(matter: &str, person: &PrincipalId, successor: &PrincipalId, reason: &str) -> Self {
        let about = Self::new("disposal.replace").with_line("matter", matter);
        about.with_line("person", person).with_line("successor", successor).with_line("reason", reason)
    }

    /// Approves a removal to a classified carrier: what its receiver signs, and the key that they sign with.
    #[must_use]
    pub fn approve_removal(removal: RemovalId, statement: &[u8], receiver_key: &[u8]) -> Self {
        Self::new("secret.approve").with_line("removal", removal).with_removal_lines(statement, receiver_key)
    }

    /// Executes a removal under these supervisors.
    #[must_use]
    pub fn execute_removal(
        removal: RemovalId,
        statement: &[u8],
        receiver_key: &[u8],
        supervisors: &[PrincipalId],
    ) -> Self {
        Self::new("secret.execute")
            .with_line("removal", removal)
            .with_removal_lines(statement, receiver_key)
            .with_lines("supervisor", supervisors)
    }

    fn with_removal_lines(self, statement: &[u8], receiver_key: &[u8]) -> Self {
        self.with_line("statement", hex::encode(Sha256::digest(statement)))
            .with_line("receiver-key", hex::encode(receiver_key))
    }

    /// Signs that nothing is left of what was removed.
    #[must_use]
    pub fn close_removal(removal: RemovalId) -> Self {
        Self::new("disposal.sign").with_line("removal", removal)
    }

    /// Says what became of a `disk`, of a node's `replica`, or of all media of a removed `node`.
    #[must_use]
    pub fn close_lost_medium((kind, id): (&'static str, impl Display), fate: MediumFate, reason: &str) -> Self {
        let fate = fate.is_known().then_some(fate.name());
        Self::new("disposal.close-lost").with_line(kind, id).with_lines("fate", fate).with_line("reason", reason)
    }

    /// Archives a case: its evidence is kept for a term from then on; none of months is for good.
    #[must_use]
    pub fn archive_case(case: &CaseId, date: UnixMillis, months: Option<u32>) -> Self {
        let months = months.map_or_else(|| "permanent".to_owned(), |months| months.to_string());
        Self::new("case.archive").with_line("case", case).with_line("date", date.0).with_line("months", months)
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
        let assent = DecisionText::new("hold.release").with_line("hold", "复议-7").with_line("reason", "案件\n已结\r");
        let key = "k-1".parse().expect("a key");
        assert_eq!(
            assent.render_for_signing(ClusterId::new([0xc1; 16]), &key, UnixMillis(7)),
            format!(
                "strongroom assent v1\ncluster {}\nkey k-1\ntime 7\nact hold.release\nhold 复议-7\nreason 案件 已结 \n",
                "c1".repeat(16)
            )
        );
        let other = DecisionText::approve_disposal(BatchId(7), [(ItemId::new([1; 16]), "到期")]);
        assert!(
            other
                .render_for_signing(ClusterId::new([0; 16]), &key, UnixMillis(7))
                .ends_with(&format!("batch DSP-7\nitem {} 到期\n", "01".repeat(16)))
        );
    }
}
