//! The order by which a cluster begins anew, and who may sign it.
//!
//! No majority of the voters is left to cosign such an order. So it carries the signatures of two people, and the
//! records by which the earlier voters knew those people. A disk needs nothing else to judge it.

use std::collections::{BTreeMap, BTreeSet};

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::{
    ClusterId, DecisionText, DiskId, IdempotencyKey, KeyHash, Message, NodeId, PrincipalId, RestoreTerms, Role,
    TreeHash, UnixMillis, msg, rows::encode,
};

use crate::{
    Fact, PartlyKnownRecord, Record, sha256,
    signature::{self, Signature},
};

/// Voters that are cut off count about a term a second: this is twelve days of it.
pub const TERMS_LEFT_OUT: u64 = 1 << 20;

/// Only a restore leaves so many terms out. Voters that are cut off would need days to count through them.
#[must_use]
pub const fn is_term_gap_from_restore(earlier_term: u64, later_term: u64) -> bool {
    later_term.saturating_sub(earlier_term) >= TERMS_LEFT_OUT / 2
}

/// So many people sign at least.
const SIGNERS_LEAST: usize = 2;
/// Whom somebody registered, or gave another key, signs only after this long: else one security officer could draw up the second
/// person.
const KNOWN_MS: i64 = 30 * 24 * 3600 * 1000;

/// The state that the cluster is to begin anew with.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RestorePlan {
    /// Drawn for this plan; every signature names it.
    #[n(0)]
    pub key: IdempotencyKey,
    /// The node whose state it is.
    #[n(1)]
    pub node: NodeId,
    /// Term of the last entry of its log.
    #[n(2)]
    pub term: u64,
    /// Index of that entry.
    #[n(3)]
    pub index: u64,
    /// Records of its ledger.
    #[n(4)]
    pub size: u64,
    #[n(5)]
    pub root: TreeHash,
    /// Records that somebody is known to have verified or cosigned. Those beyond `size` are missing.
    #[n(6)]
    pub known: u64,
    /// Who votes from then on, sorted.
    #[n(7)]
    pub voters: Vec<NodeId>,
    /// Fingerprint of the policy until then.
    #[cbor(n(8), with = "minicbor::bytes")]
    pub before: [u8; 32],
    /// Text of the policy from then on.
    #[n(9)]
    pub policy: String,
    #[n(10)]
    pub reason: String,
    /// Later than every term that the nodes know.
    #[n(11)]
    pub next_term: u64,
    /// New machines that take the place of all others, each with its request. [`Self::derive_idempotency_key`] them is the plan's key.
    #[n(12)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub machines: Vec<(NodeId, ByteVec)>,
    /// Surveyed nodes that joined after this state, with their disks. Those may hold its items, or remember their erasure.
    #[n(13)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub later_nodes: Vec<(NodeId, Vec<DiskId>)>,
}

impl RestorePlan {
    /// The key of a plan with new machines. Every signature names the key, and so covers them.
    #[must_use]
    pub fn derive_idempotency_key(machines: &[(NodeId, ByteVec)], root: &TreeHash) -> IdempotencyKey {
        let digest = strongroom_types::Sha256Digest::new(sha256(&encode(&(machines, root))));
        digest.to_string()[..40].parse().expect("hex digits are a key")
    }

    /// The text that people sign.
    #[must_use]
    pub fn text_to_sign(&self) -> DecisionText {
        DecisionText::restore_cluster(&RestoreTerms {
            node: self.node,
            entry: (self.term, self.index),
            records: self.size,
            root: &self.root,
            missing: self.missing_record_count(),
            voters: &self.voters,
            before: &self.before,
            after: &sha256(self.policy.as_bytes()),
            reason: &self.reason,
        })
    }

    /// How many histories may have gone on from this state: the one that was lost, and one for each restore since. Numbers of
    /// volumes and epochs of uploads are left out for each of them.
    #[must_use]
    pub fn possible_lost_branch_count(&self) -> u8 {
        u8::try_from(self.next_term.saturating_sub(self.term) / TERMS_LEFT_OUT).unwrap_or(u8::MAX).max(1)
    }

    /// Whether this log entry came after the restored state in a history from before the restore.
    #[must_use]
    pub const fn gives_up_entry(&self, term: u64, index: u64) -> bool {
        index > self.index && is_term_gap_from_restore(term, self.next_term)
    }

    /// Records that are known to have been, and are not in this state.
    #[must_use]
    pub const fn missing_record_count(&self) -> u64 {
        self.known.saturating_sub(self.size)
    }
}

/// A record with what proves it under the voters before. Nothing in it is believed.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct UnverifiedRecord {
    #[n(0)]
    pub record: ByteVec,
    #[cbor(n(1), with = "minicbor::bytes")]
    pub salt: [u8; 32],
    #[n(2)]
    pub leaf: ByteVec,
    #[n(3)]
    pub proof: String,
}

/// A plan with the signatures of those who decided it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RestoreOrder {
    #[n(0)]
    pub plan: RestorePlan,
    #[n(1)]
    pub signatures: Vec<Signature>,
    /// The registrations of people who may decide it, oldest first.
    #[n(2)]
    pub people: Vec<UnverifiedRecord>,
}

/// The order that a record of a discontinuity holds; none where it is of something else.
pub fn read_restore_order(record: &[u8]) -> Result<Option<RestoreOrder>, Message> {
    let record = PartlyKnownRecord::from_bytes(record)
        .and_then(PartlyKnownRecord::into_known)
        .map_err(Message::english_prose)?;
    if record.act != Act::ClusterRestore || record.refused.is_some() {
        return Ok(None);
    }
    let order = record.fact_as_bytes(Fact::RestoreOrder).ok_or_else(|| msg!("restore-record-without-order"))?;
    minicbor::decode(order).map(Some).map_err(Message::english_prose)
}

/// Somebody who may sign, as records say.
struct Signer {
    key: KeyHash,
    roles: BTreeSet<String>,
    /// When somebody said so last; none where the genesis file does.
    since: Option<UnixMillis>,
}

impl Signer {
    fn is_recently_registered(&self, at: UnixMillis) -> bool {
        self.since.is_some_and(|since| at.0.saturating_sub(since.0) < KNOWN_MS)
    }

    fn has_role(&self, role: Role) -> bool {
        self.roles.contains(role.name())
    }
}

/// Who may sign, by records of who they are, which come oldest first.
struct People(BTreeMap<PrincipalId, Signer>);

impl People {
    fn from_records(records: &[Record]) -> Self {
        let mut people: BTreeMap<PrincipalId, Signer> = BTreeMap::new();
        for record in records.iter().filter(|record| record.refused.is_none()) {
            let key = || Some(KeyHash::new(record.fact_as_bytes(Fact::Key)?.try_into().ok()?));
            let who = record.fact_as_text(Fact::Principal).and_then(|name| name.parse::<PrincipalId>().ok());
            let (Some(who), Some(key)) = (who, key()) else { continue };
            let since = record.stamp.principal.as_ref().map(|_| record.wall);
            // A person of one unit decides nothing of the cluster.
            if record.act == Act::PrincipalRegister && !record.facts.contains_key(&Fact::Unit) {
                let roles = record.fact_as_text(Fact::Role).unwrap_or_default().split(' ').map(str::to_owned).collect();
                people.insert(who, Signer { key, roles, since });
            } else if record.act == Act::PrincipalRotate
                && let Some(known) = people.get_mut(&who)
            {
                (known.key, known.since) = (key, since);
            }
        }
        Self(people)
    }

    /// Who made a signature under this plan, where they may.
    fn verify_signer(
        &self,
        cluster: ClusterId,
        plan: &RestorePlan,
        signature: &Signature,
    ) -> Result<(&PrincipalId, &Signer), Message> {
        let key = KeyHash::new(sha256(&signature.public_key));
        let (who, known) =
            self.0.iter().find(|(_, known)| known.key == key).ok_or_else(|| msg!("restore-signer-unknown"))?;
        if !signature::is_signed_by_key(
            &key,
            &plan.text_to_sign().render_for_signing(cluster, &plan.key, signature.at),
            signature,
        ) {
            return Err(msg!("restore-signature-mismatch", signer = who));
        }
        if known.is_recently_registered(signature.at) {
            return Err(msg!("restore-signer-key-too-new", signer = who));
        }
        if !known.has_role(Role::Security) && !known.has_role(Role::Ops) {
            return Err(msg!("restore-signer-wrong-role", signer = who));
        }
        Ok((who, known))
    }
}

/// Who could sign an order at this time, by these records of who they are; nobody where they would not be enough.
#[must_use]
pub fn possible_signers(records: &[Record], at: UnixMillis) -> Vec<PrincipalId> {
    let People(mut people) = People::from_records(records);
    people.retain(|_, known| {
        !known.is_recently_registered(at) && (known.has_role(Role::Security) || known.has_role(Role::Ops))
    });
    let are_enough = people.len() >= SIGNERS_LEAST && people.values().any(|known| known.has_role(Role::Security));
    if are_enough { people.into_keys().collect() } else { Vec::new() }
}

impl RestoreOrder {
    /// Who signed it, where those are two people or more who may decide it, by these records of who they are. The records have
    /// been proved and come oldest first.
    pub fn verify_signers(&self, cluster: ClusterId, records: &[Record]) -> Result<Vec<PrincipalId>, Message> {
        let people = People::from_records(records);
        let signers = self.signatures.iter().map(|signature| people.verify_signer(cluster, &self.plan, signature));
        let signers: BTreeMap<_, _> = signers.collect::<Result<_, _>>()?;
        if signers.len() < SIGNERS_LEAST || !signers.values().any(|known| known.has_role(Role::Security)) {
            return Err(msg!("restore-needs-two-signers"));
        }
        Ok(signers.into_keys().cloned().collect())
    }

    /// Refuses the signature of somebody who may not decide it: with it, no others would count.
    pub fn check_signature(
        &self,
        cluster: ClusterId,
        records: &[Record],
        signature: &Signature,
    ) -> Result<(), Message> {
        People::from_records(records).verify_signer(cluster, &self.plan, signature).map(|_| ())
    }
}
