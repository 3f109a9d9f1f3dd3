//! The cluster begins anew 恢复 with what one node holds, after most of its voters were lost (rule C3).
//!
//! ```text
//!  plan: whose state, which voters, what is missing ─▶ two people sign it ─▶ first entry of the new group: the discontinuity
//! ```
//! Nobody is left who could cosign who votes from then on. So the record holds the order as people signed it, with the records by
//! which the voters before knew these people. Disks, nodes and receipts that believe those voters follow by it, and by
//! nothing else.
//!
//! Data that was written after the state that the cluster begins with is unknown here, and may be all there is of
//! something that was acknowledged. So no disk is ordered to erase it: neither what uploads of before left, nor places
//! of volumes of before.

use std::collections::{BTreeMap, BTreeSet};

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::{
    ClusterId, DecisionText, DiskId, IdempotencyKey, KeyHash, Message, NodeId, PrincipalId, Reason, RecordSeq, Refusal,
    RestoreTerms, Role, Rule, TreeHash, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table, encode},
};

use crate::{
    base::{
        check::{check_given, sha256},
        clock::{self, CLOCK},
        cluster::newest_first,
        context::Signature,
        reading::PartlyKnownRecord,
        record::{Fact, Record},
        step::Stop,
    },
    ingest::upload,
    organisation::{after_restore, lapsed, rotation},
    registers::{access, decision::Decision, signature},
};

/// Nodes that voted before the cluster began anew and do not any more, with the record of it. They get nothing until they begin
/// without their old metadata.
pub const SET_ASIDE: Table<NodeId, RecordSeq> = Table::new(200, "nodes_set_aside");
/// Every time that the cluster began anew, newest first: the key is [`newest_first`] of its record.
pub const RESTORES: Table<u64, RestoreRow> = Table::new(201, "restores");

/// Voters that are cut off count about a term a second: this is twelve days of it.
pub const TERMS_LEFT_OUT: u64 = 1 << 20;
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
    /// New machines that take the place of all others, each with its request. [`Self::key_of`] them is the plan's key.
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
    pub fn key_of(machines: &[(NodeId, ByteVec)], root: &TreeHash) -> IdempotencyKey {
        let digest = strongroom_types::Sha256Digest::new(sha256(&encode(&(machines, root))));
        digest.to_string()[..40].parse().expect("hex digits are a key")
    }

    /// The text that people sign.
    #[must_use]
    pub fn assent(&self) -> DecisionText {
        DecisionText::restore_cluster(&RestoreTerms {
            node: self.node,
            entry: (self.term, self.index),
            records: self.size,
            root: &self.root,
            missing: self.missing(),
            voters: &self.voters,
            before: &self.before,
            after: &sha256(self.policy.as_bytes()),
            reason: &self.reason,
        })
    }

    /// How many histories may have gone on from this state: the one that was lost, and one for each restore since. Numbers of
    /// volumes and epochs of uploads are left out for each of them.
    #[must_use]
    pub fn lost_histories(&self) -> u8 {
        u8::try_from(self.next_term.saturating_sub(self.term) / TERMS_LEFT_OUT).unwrap_or(u8::MAX).max(1)
    }

    /// Records that are known to have been, and are not in this state.
    #[must_use]
    pub const fn missing(&self) -> u64 {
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

/// Facts that custody cannot read: `strongroom_machine` fills it in.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ClusterFactsAtRestore {
    /// Why it cannot be, where it cannot.
    #[n(0)]
    pub impossible: Option<Refusal>,
    /// Who voted until then, sorted.
    #[n(1)]
    pub voters: Vec<NodeId>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RestoreCluster {
    #[n(0)]
    pub order: RestoreOrder,
    #[n(1)]
    pub now: ClusterFactsAtRestore,
}

/// Takes a node back that was set aside, once it has begun without its old metadata.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReturnNode {
    #[n(0)]
    pub node: NodeId,
}

/// A time that the cluster began anew.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RestoreRow {
    #[n(0)]
    pub seq: RecordSeq,
    #[n(1)]
    pub plan: RestorePlan,
    #[n(2)]
    pub voters_before: Vec<NodeId>,
    /// The two people or more who decided it.
    #[n(3)]
    pub decided_by: Vec<PrincipalId>,
    /// Uploads that were open.
    #[n(4)]
    pub uploads: u64,
}

/// The last time that the cluster began anew.
pub fn last(rows: &(impl Rows + ?Sized)) -> Result<Option<RestoreRow>, RowError> {
    Ok(RESTORES.scan(rows, &(), None, 1)?.into_iter().map(|(_, row)| row).next())
}

/// The order that a record of a discontinuity holds; none where it is of something else.
pub fn order_of(record: &[u8]) -> Result<Option<RestoreOrder>, Message> {
    let record = PartlyKnownRecord::of(record).and_then(PartlyKnownRecord::known).map_err(Message::prose)?;
    if record.act != Act::ClusterRestore || record.refused.is_some() {
        return Ok(None);
    }
    let order = record.bytes(Fact::RestoreOrder).ok_or_else(|| msg!("restore-record-without-order"))?;
    minicbor::decode(order).map(Some).map_err(Message::prose)
}

/// Somebody who may sign, as records say.
struct Signer {
    key: KeyHash,
    roles: BTreeSet<String>,
    /// When somebody said so last; none where the genesis file does.
    since: Option<UnixMillis>,
}

impl Signer {
    fn is_new(&self, at: UnixMillis) -> bool {
        self.since.is_some_and(|since| at.0.saturating_sub(since.0) < KNOWN_MS)
    }

    fn has(&self, role: Role) -> bool {
        self.roles.contains(role.name())
    }
}

/// Who may sign, by records of who they are, which come oldest first.
struct People(BTreeMap<PrincipalId, Signer>);

impl People {
    fn of(records: &[Record]) -> Self {
        let mut people: BTreeMap<PrincipalId, Signer> = BTreeMap::new();
        for record in records.iter().filter(|record| record.refused.is_none()) {
            let key = || Some(KeyHash::new(record.bytes(Fact::Key)?.try_into().ok()?));
            let who = record.text(Fact::Principal).and_then(|name| name.parse::<PrincipalId>().ok());
            let (Some(who), Some(key)) = (who, key()) else { continue };
            let since = record.stamp.principal.as_ref().map(|_| record.wall);
            // A person of one unit decides nothing of the cluster.
            if record.act == Act::PrincipalRegister && !record.facts.contains_key(&Fact::Unit) {
                let roles = record.text(Fact::Role).unwrap_or_default().split(' ').map(str::to_owned).collect();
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
    fn signer(
        &self,
        cluster: ClusterId,
        plan: &RestorePlan,
        signature: &Signature,
    ) -> Result<(&PrincipalId, &Signer), Message> {
        let key = KeyHash::new(sha256(&signature.public_key));
        let (who, known) =
            self.0.iter().find(|(_, known)| known.key == key).ok_or_else(|| msg!("restore-signer-unknown"))?;
        if !signature::is_signed(&key, &plan.assent().text(cluster, &plan.key, signature.at), signature) {
            return Err(msg!("restore-signature-mismatch", signer = who));
        }
        if known.is_new(signature.at) {
            return Err(msg!("restore-signer-key-too-new", signer = who));
        }
        if !known.has(Role::Security) && !known.has(Role::Ops) {
            return Err(msg!("restore-signer-wrong-role", signer = who));
        }
        Ok((who, known))
    }
}

/// Who could sign an order at this time, by these records of who they are; nobody where they would not be enough.
#[must_use]
pub fn possible_signers(records: &[Record], at: UnixMillis) -> Vec<PrincipalId> {
    let People(mut people) = People::of(records);
    people.retain(|_, known| !known.is_new(at) && (known.has(Role::Security) || known.has(Role::Ops)));
    let are_enough = people.len() >= SIGNERS_LEAST && people.values().any(|known| known.has(Role::Security));
    people.into_keys().filter(|_| are_enough).collect()
}

impl RestoreOrder {
    /// Who signed it, where those are two people or more who may decide it, by these records of who they are. The records have
    /// been proved and come oldest first.
    pub fn signers(&self, cluster: ClusterId, records: &[Record]) -> Result<Vec<PrincipalId>, Message> {
        let people = People::of(records);
        let signers = self.signatures.iter().map(|signature| people.signer(cluster, &self.plan, signature));
        let signers: BTreeMap<_, _> = signers.collect::<Result<_, _>>()?;
        if signers.len() < SIGNERS_LEAST || !signers.values().any(|known| known.has(Role::Security)) {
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
        People::of(records).signer(cluster, &self.plan, signature).map(|_| ())
    }
}

/// Begins anew. The first entry of the new group says it, and nothing that people ask for comes before it.
pub(crate) fn restore(decision: &mut Decision<'_>, command: &RestoreCluster) -> Result<RecordSeq, Stop> {
    let RestoreCluster { order, now } = command;
    let plan = &order.plan;
    if decision.node()? != plan.node {
        return Err(wrong(msg!("restore-wrong-source-node", node = plan.node)).into());
    }
    check_given(msg!("the-reason"), &plan.reason, Rule::C3)?;
    if let Some(refusal) = &now.impossible {
        return Err(refusal.clone().into());
    }
    let seq = decision.next_seq();
    if seq.0 != plan.size {
        return Err(wrong(msg!("restore-plan-size-mismatch", planned_size = plan.size, ledger_size = seq.0)).into());
    }
    let decided_by = signers_now(decision, order)?;
    let uploads = upload::keep_open(decision.rows, seq, plan.lost_histories())?;
    rotation::end_waiting(decision.rows)?;
    lapsed::end_logins(decision.rows)?;
    if !plan.machines.is_empty() {
        crate::archive::forget_nodes(decision.rows)?;
    }
    for voter in &now.voters {
        if !plan.voters.contains(voter) {
            SET_ASIDE.write(decision.rows, voter, &seq);
        }
    }
    plan.voters.iter().for_each(|voter| SET_ASIDE.remove(decision.rows, voter));
    // The last readings from before would count nodes that are gone among the voters.
    let mut clock = clock::read(&*decision.rows)?;
    clock.readings.retain(|reading| plan.voters.contains(&reading.node));
    CLOCK.write(decision.rows, &(), &clock);
    let row = RestoreRow { seq, plan: plan.clone(), voters_before: now.voters.clone(), decided_by, uploads };
    RESTORES.write(decision.rows, &newest_first(seq.0), &row);
    let names = |nodes: &[NodeId]| nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
    let people = row.decided_by.iter().map(PrincipalId::as_str).collect::<Vec<_>>().join(" ");
    let facts = facts!(
        Node = plan.node.to_string(),
        Before = names(&now.voters),
        After = names(&plan.voters),
        ReasonGiven = plan.reason.as_str(),
        DecidedBy = people,
        RecordsMissing = plan.missing(),
        Policy = sha256(plan.policy.as_bytes()).as_slice(),
        PolicyText = plan.policy.as_str(),
        RestoreOrder = encode(order).as_slice()
    );
    decision.record(Act::ClusterRestore, Rule::C3, Vec::new(), facts);
    if decision.rules.knows_histories() {
        after_restore::leave_numbers_out(decision.rows, plan.lost_histories())?;
        crate::archive::forks::void(decision.rows)?;
    }
    if decision.rules.tracks_losses() {
        after_restore::void(decision, (seq, clock.wall), &row.decided_by[0])?;
    }
    Ok(seq)
}

/// Who signed, where each of them still may: records of before may know them and not that they left since.
fn signers_now(decision: &Decision<'_>, order: &RestoreOrder) -> Result<Vec<PrincipalId>, Stop> {
    let cluster = decision.cluster()?.cluster;
    let records = order.people.iter().map(|shown| Record::from_bytes(&shown.record));
    let records =
        records.collect::<Result<Vec<_>, _>>().map_err(|error| wrong(msg!("restore-record-unreadable", error)))?;
    let signers = order.signers(cluster, &records).map_err(wrong)?;
    for signature in &order.signatures {
        let principal = access::identify(&*decision.rows, &KeyHash::new(sha256(&signature.public_key)))?;
        access::whole_agency(&principal)?;
        if !signers.contains(&principal.id)
            || !principal.roles.iter().any(|role| [Role::Security, Role::Ops].contains(role))
        {
            return Err(wrong(msg!("restore-signer-not-allowed", person = principal.id)).into());
        }
    }
    Ok(signers)
}

pub(crate) fn return_node(decision: &mut Decision<'_>, command: &ReturnNode) -> Result<RecordSeq, Stop> {
    decision.node()?;
    if SET_ASIDE.read(&*decision.rows, &command.node)?.is_none() {
        return Err(Refusal::not_found(msg!("the-set-aside-node", node = command.node)).into());
    }
    SET_ASIDE.remove(decision.rows, &command.node);
    let facts = facts!(Node = command.node.to_string());
    Ok(decision.record(Act::NodeReturn, Rule::C3, Vec::new(), facts))
}

/// Nodes that were set aside.
pub fn set_aside(rows: &(impl Rows + ?Sized)) -> Result<BTreeSet<NodeId>, RowError> {
    let number = |(key, _): (Vec<u8>, RecordSeq)| {
        let number = key.as_slice().try_into().map(u64::from_be_bytes);
        number.map(NodeId).map_err(|error| RowError::Corrupt { table: SET_ASIDE.name, detail: error.to_string() })
    };
    SET_ASIDE.scan(rows, &(), None, limits::PAGE_ROWS_MAX)?.into_iter().map(number).collect()
}

fn wrong(message: Message) -> Refusal {
    let remedy = msg!("hint-redo-restore-plan");
    Refusal::new(Reason::WrongState, Rule::C3, message, remedy)
}
