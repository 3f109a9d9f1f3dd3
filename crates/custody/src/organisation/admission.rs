//! A machine becomes a node of a running cluster 节点准入 (rule C3): ops propose its request, security approves it by the
//! fingerprint that its keeper reads out. A certificate alone opens nothing.
//!
//! ```text
//!  propose(ops: request) ──▶ waits ──approve(security)──▶ the node is registered
//!                              └──withdraw──▶ its number is never used again
//! ```
//! `strongroom_machine` reads the request, and fills in [`Candidate`].
//!
//! A node that drew new keys takes the same way once more, under the number that it has.

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::{
    KeyHash, Message, NodeId, PrincipalId, RecordSeq, Refusal, Rule, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        record::{Fact, Facts},
        scan,
        step::Stop,
    },
    registers::{
        decision::Decision,
        two_person::{self, Proposal, ProposalOutcome},
    },
};

pub use crate::registers::two_person::ProposalOutcome as AdmissionEnd;

/// Machines that asked to become nodes, newest first: the key is `newest_first` of the proposal's record.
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
    pub end: Option<ProposalOutcome>,
    /// Whether it is a node already, which gets new keys.
    #[n(6)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub renews: bool,
}

impl Proposal for AdmissionRow {
    const TABLE: Table<u64, Self> = ADMISSIONS;

    fn name(seq: RecordSeq) -> Message {
        msg!("the-proposed-node", record = seq)
    }

    fn proposed(&self) -> (RecordSeq, &PrincipalId) {
        (self.seq, &self.proposed_by)
    }

    fn check_open(&self, _: Act) -> Result<(), Stop> {
        if self.end.is_some() {
            let message = msg!("admission-already-decided", node = self.node);
            refuse!(WrongState, Rule::C3, message, msg!("hint-propose-again-if-needed"));
        }
        Ok(())
    }

    fn close(&mut self, end: ProposalOutcome) {
        self.end = Some(end);
    }

    fn facts(&self) -> Facts {
        facts!(Node = self.node.to_string())
    }
}

/// The machine as its request describes it, and the node that it would become.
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
    /// Whether it joins as a storage node.
    #[n(5)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub storage: bool,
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
pub fn read(rows: &(impl Rows + ?Sized), seq: RecordSeq) -> Result<AdmissionRow, Stop> {
    two_person::read_proposal(rows, seq)
}

/// The highest number that was ever given to a node that was proposed; 0 before the first.
pub fn highest_node_number(rows: &(impl Rows + ?Sized)) -> Result<u64, RowError> {
    for admission in scan::rows_with_keys(&ADMISSIONS, rows, &()) {
        let (_, row) = admission?;
        if !row.renews {
            return Ok(row.node.0);
        }
    }
    Ok(0)
}

pub(crate) fn propose_node(decision: &mut Decision<'_>, command: &ProposeNode) -> Result<RecordSeq, Stop> {
    two_person::propose(decision, Act::NodePropose, |decision, proposed_by| {
        refuse_if_candidate_invalid(&command.candidate)?;
        let newest = ADMISSIONS.scan(&*decision.rows, &(), None, limits::PAGE_ROWS_MAX)?;
        if let Some((_, row)) = newest.iter().find(|(_, row)| row.end.is_none() && row.request == command.request) {
            let message = msg!("admission-already-proposed", node = row.node, record = row.seq);
            let remedy = msg!("hint-approve-admission", record = row.seq.0);
            refuse!(AlreadyExists, Rule::C3, message, remedy);
        }
        let row = AdmissionRow {
            seq: decision.next_seq(),
            node: NodeId(command.candidate.node),
            request: command.request.clone(),
            proposed_by,
            proposed_at: decision.wall,
            end: None,
            renews: command.keys_of.is_some(),
        };
        Ok((row, candidate_facts(&command.candidate, command.keys_of.is_some())))
    })
}

pub(crate) fn approve_node(decision: &mut Decision<'_>, command: &ApproveNode) -> Result<RecordSeq, Stop> {
    let same_person = msg!("admission-approve-same-person");
    two_person::approve(decision, Act::NodeApprove, command.admission, same_person, |row: &AdmissionRow| {
        refuse_if_candidate_invalid(&command.candidate)?;
        Ok(candidate_facts(&command.candidate, row.renews))
    })
}

pub(crate) fn withdraw_node_proposal(decision: &mut Decision<'_>, command: &WithdrawNode) -> Result<RecordSeq, Stop> {
    two_person::withdraw::<AdmissionRow>(decision, Act::NodeWithdraw, command.admission, &command.reason)
}

fn refuse_if_candidate_invalid(candidate: &Candidate) -> Result<(), Refusal> {
    candidate.refused.clone().map_or(Ok(()), Err)
}

fn candidate_facts(candidate: &Candidate, renews: bool) -> Facts {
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
    } else if candidate.storage {
        facts.insert(Fact::State, "storage".into());
    }
    facts
}
