//! A machine becomes a node of a running cluster 节点准入 (rule C3): ops propose its request, security approves it by the
//! fingerprint that its keeper reads out. A certificate alone opens nothing.
//!
//! ```text
//!  propose(ops: request) ──▶ waits ──approve(security)──▶ the node is registered
//!                              └──withdraw──▶ its number is never used again
//! ```
//! What stands in a request, `engine::machine` reads: it fills in [`Candidate`].
//!
//! A node that drew new keys takes the same way once more, under the number that it has.

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::{
    KeyHash, NodeId, PrincipalId, RecordSeq, Refusal, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::check_given,
        cluster::newest_first,
        record::{Fact, Facts},
        step::Stop,
    },
    registers::{
        access::{PrincipalRow, different_person},
        decision::Decision,
    },
};

/// Machines that asked to become nodes, newest first: the key is [`newest_first`] of the proposal's record.
pub const ADMISSIONS: Table<u64, AdmissionRow> = Table::new(193, "admissions");

/// A machine that was proposed as a node, numbered by the record of its proposal.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AdmissionRow {
    #[n(0)]
    pub seq: RecordSeq,
    /// The number that it gets. Nobody else ever has it, whatever becomes of this.
    #[n(1)]
    pub node: NodeId,
    /// Its request, as the machine wrote it.
    #[n(2)]
    pub request: ByteVec,
    #[n(3)]
    pub proposed_by: PrincipalId,
    #[n(4)]
    pub proposed_at: UnixMillis,
    /// None while it waits.
    #[n(5)]
    pub end: Option<AdmissionEnd>,
    /// Whether it is a node already, which gets new keys.
    #[n(6)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub renews: bool,
}

/// How a proposed node was decided.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AdmissionEnd {
    /// Who approved or withdrew it.
    #[n(0)]
    pub by: PrincipalId,
    #[n(1)]
    pub at: UnixMillis,
    #[n(2)]
    pub seq: RecordSeq,
    /// Reason of the withdrawal; none if it was approved.
    #[n(3)]
    pub withdrawn: Option<String>,
}

/// What a request says of its machine, and what the cluster would make of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Candidate {
    /// The number that it gets.
    #[n(0)]
    pub node: u64,
    #[n(1)]
    pub district: String,
    #[n(2)]
    pub peer_key: Option<KeyHash>,
    /// Its cosigner key and its clock key, one a line.
    #[n(3)]
    pub keys: String,
    /// Why it cannot be a node, where it cannot.
    #[n(4)]
    pub refused: Option<Refusal>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProposeNode {
    #[n(0)]
    pub request: ByteVec,
    #[n(1)]
    pub candidate: Candidate,
    /// The node that gets new keys; none for a new node.
    #[n(2)]
    pub keys_of: Option<NodeId>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ApproveNode {
    /// Record of its proposal.
    #[n(0)]
    pub admission: RecordSeq,
    #[n(1)]
    pub candidate: Candidate,
}

/// Withdraws a node before it is approved.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct WithdrawNode {
    /// Record of its proposal.
    #[n(0)]
    pub admission: RecordSeq,
    #[n(1)]
    pub reason: String,
}

/// The node that this record proposed.
///
/// # Errors
/// [`Stop`] with `NOT_FOUND`.
pub fn read(rows: &(impl Rows + ?Sized), seq: RecordSeq) -> Result<AdmissionRow, Stop> {
    ADMISSIONS
        .read(rows, &newest_first(seq.0))?
        .ok_or_else(|| Refusal::not_found(msg!("the-proposed-node", record = seq)).into())
}

/// The highest number that was ever given to a node that was proposed; 0 before the first.
pub fn last_number(rows: &(impl Rows + ?Sized)) -> Result<u64, RowError> {
    let mut after = None;
    loop {
        let page = ADMISSIONS.scan(rows, &(), after.as_deref(), limits::PAGE_ROWS_MAX)?;
        if let Some((_, row)) = page.iter().find(|(_, row)| !row.renews) {
            return Ok(row.node.0);
        }
        let Some((key, _)) = page.last() else { return Ok(0) };
        after = Some(key.clone());
    }
}

pub(crate) fn propose(decision: &mut Decision<'_>, command: &ProposeNode) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(Act::NodePropose)?;
    refuse_impossible(&command.candidate)?;
    let newest = ADMISSIONS.scan(decision.rows, &(), None, limits::PAGE_ROWS_MAX)?;
    if let Some((_, row)) = newest.iter().find(|(_, row)| row.end.is_none() && row.request == command.request) {
        let message = msg!("admission-already-proposed", node = row.node, record = row.seq);
        let remedy = msg!("hint-approve-admission", record = row.seq.0);
        refuse!(AlreadyExists, "C3", message, remedy);
    }
    let row = AdmissionRow {
        seq: decision.next_seq(),
        node: NodeId(command.candidate.node),
        request: command.request.clone(),
        proposed_by: by.id,
        proposed_at: decision.wall,
        end: None,
        renews: command.keys_of.is_some(),
    };
    ADMISSIONS.write(decision.rows, &newest_first(row.seq.0), &row);
    Ok(decision.record(Act::NodePropose, "C3", Vec::new(), facts(&command.candidate, row.renews)))
}

pub(crate) fn approve(decision: &mut Decision<'_>, command: &ApproveNode) -> Result<RecordSeq, Stop> {
    let (by, row) = deciding(decision, Act::NodeApprove, command.admission)?;
    different_person(&by.id, &row.proposed_by, msg!("admission-approve-same-person"))?;
    refuse_impossible(&command.candidate)?;
    let facts = facts!(..facts(&command.candidate, row.renews), Proposal = row.seq.0);
    Ok(end(decision, by, row, Act::NodeApprove, None, facts))
}

pub(crate) fn withdraw(decision: &mut Decision<'_>, command: &WithdrawNode) -> Result<RecordSeq, Stop> {
    let (by, row) = deciding(decision, Act::NodeWithdraw, command.admission)?;
    check_given(msg!("the-reason"), &command.reason, "C3")?;
    let facts = facts!(Node = row.node.to_string(), Proposal = row.seq.0, ReasonGiven = command.reason.as_str());
    Ok(end(decision, by, row, Act::NodeWithdraw, Some(command.reason.clone()), facts))
}

fn refuse_impossible(candidate: &Candidate) -> Result<(), Refusal> {
    candidate.refused.clone().map_or(Ok(()), Err)
}

fn deciding(decision: &Decision<'_>, act: Act, seq: RecordSeq) -> Result<(PrincipalRow, AdmissionRow), Stop> {
    let by = decision.authorize_agency_wide(act)?;
    let row = read(&*decision.rows, seq)?;
    if row.end.is_some() {
        let message = msg!("admission-already-decided", node = row.node);
        refuse!(WrongState, "C3", message, msg!("hint-propose-again-if-needed"));
    }
    Ok((by, row))
}

fn end(
    decision: &mut Decision<'_>,
    by: PrincipalRow,
    row: AdmissionRow,
    act: Act,
    withdrawn: Option<String>,
    facts: Facts,
) -> RecordSeq {
    let seq = decision.record(act, "C3", Vec::new(), facts);
    let end = Some(AdmissionEnd { by: by.id, at: decision.wall, seq, withdrawn });
    ADMISSIONS.write(decision.rows, &newest_first(row.seq.0), &AdmissionRow { end, ..row });
    seq
}

fn facts(candidate: &Candidate, renews: bool) -> Facts {
    let mut facts = facts!(
        Node = NodeId(candidate.node).to_string(),
        District = candidate.district.as_str(),
        SignerKey = candidate.keys.as_str()
    );
    if let Some(key) = &candidate.peer_key {
        facts.insert(Fact::Key, key.as_bytes().as_slice().into());
    }
    if renews {
        facts.insert(Fact::State, "new keys".into());
    }
    facts
}
