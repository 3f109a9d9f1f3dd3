//! Stored rows of batches, and the commands that change them. Field numbers are stored and never reused.

use strongroom_types::{
    BatchId, DiskId, ItemId, NodeId, PrincipalId, Reason, RecordSeq, Refusal, Sha256Digest, UnitId, UnixMillis,
};

use crate::base::step::DisposalStepRow;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProposeDisposal {
    /// The items, each with its basis; an empty one stands for the batch's.
    #[n(0)]
    pub items: Vec<ProposedItem>,
    /// Why the batch may go.
    #[n(1)]
    pub basis: String,
}

/// An item with the basis for its disposal.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProposedItem {
    #[n(0)]
    pub item: ItemId,
    /// Why it may go; empty where the batch's basis is its own.
    #[n(1)]
    pub basis: String,
}

/// Approves a batch, in the one office that is missing.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ApproveDisposal {
    #[n(0)]
    pub batch: BatchId,
}

/// Withdraws a batch that is not executed.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct WithdrawDisposal {
    #[n(0)]
    pub batch: BatchId,
    #[n(1)]
    pub reason: String,
}

/// Executes an approved batch.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ExecuteDisposal {
    #[n(0)]
    pub batch: BatchId,
    /// The two who supervise it.
    #[n(1)]
    pub supervisors: Vec<PrincipalId>,
    /// The disks to wait for. Filled in by `strongroom_machine`; a value from the proposer is ignored.
    #[n(2)]
    pub disks: Vec<DiskOfNode>,
    /// Every replica of the metadata. Filled in likewise.
    #[n(3)]
    pub replicas: Vec<NodeId>,
}

/// A disk and the node that keeps it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DiskOfNode {
    #[n(0)]
    pub disk: DiskId,
    #[n(1)]
    pub node: NodeId,
}

/// A supervisor signs that the batch is gone.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SignDisposal {
    #[n(0)]
    pub batch: BatchId,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct BatchRow {
    #[n(0)]
    pub id: BatchId,
    #[n(1)]
    pub proposer: PrincipalId,
    /// Why it may go.
    #[n(2)]
    pub basis: String,
    /// Wall time of the proposal.
    #[n(3)]
    pub proposed_at: UnixMillis,
    /// Compliance time before which it cannot be approved.
    #[n(4)]
    pub not_before: UnixMillis,
    /// Units whose items are in it: the notice to their heads.
    #[n(5)]
    pub units: Vec<UnitId>,
    #[n(6)]
    pub items: u32,
    #[n(7)]
    pub state: BatchState,
    /// Approvals so far: legal, then head.
    #[n(8)]
    pub approvals: Vec<DisposalStepRow>,
    /// Record of the proposal.
    #[n(9)]
    pub seq: RecordSeq,
    #[n(10)]
    pub execution: Option<Box<ExecutionRow>>,
    /// The series that it is a batch of.
    #[n(11)]
    pub series: Option<BatchId>,
    /// Present where this row is a series. It has no items of its own then, and counts those of its batches.
    #[n(12)]
    pub list: Option<Box<SeriesRow>>,
    /// Why the cluster could not execute this batch of a series. No person has withdrawn it then.
    #[n(13)]
    pub spared: Option<Reason>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum BatchState {
    /// Waiting for objections, then for the legal office.
    #[n(0)]
    Proposed,
    /// Waiting for the head.
    #[n(1)]
    LegalApproved,
    /// Waiting to be executed.
    #[n(2)]
    Approved,
    /// The items are gone; disks and replicas do their part.
    #[n(3)]
    Executed,
    /// Nothing is left, and two supervisors have signed.
    #[n(4)]
    Closed,
    /// Withdrawn, by whom and why.
    #[n(5)]
    Withdrawn(#[n(0)] PrincipalId, #[n(1)] String),
}

impl BatchState {
    /// Its name on the wire, in records and on the command line.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Proposed => "proposed",
            Self::LegalApproved => "legal-approved",
            Self::Approved => "approved",
            Self::Executed => "executed",
            Self::Closed => "closed",
            Self::Withdrawn(..) => "withdrawn",
        }
    }
}

/// An execution and what came of it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ExecutionRow {
    /// Who, when, by which record: the permit.
    #[n(0)]
    pub step: DisposalStepRow,
    /// The two who supervise it.
    #[n(1)]
    pub supervisors: Vec<PrincipalId>,
    /// Items that went.
    #[n(2)]
    pub disposed: u32,
    #[n(3)]
    pub dropped: u32,
    /// Disks that have not erased yet.
    #[n(4)]
    pub disks_pending: u32,
    /// Replicas that may still hold keys.
    #[n(5)]
    pub replicas_pending: u32,
    /// Signatures of the supervisors.
    #[n(6)]
    pub signatures: Vec<DisposalStepRow>,
    /// Records that have replaced a supervisor.
    #[n(7)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub replaced: Vec<RecordSeq>,
    /// Its last order, if it is attested jointly. A batch of a series then has no parts: the series has them.
    #[n(8)]
    pub joint: Option<RecordSeq>,
}

impl ExecutionRow {
    /// An execution that has taken no item and waits for nobody yet.
    pub(super) fn new(step: DisposalStepRow, supervisors: &[PrincipalId]) -> Self {
        Self {
            step,
            supervisors: supervisors.to_vec(),
            disposed: 0,
            dropped: 0,
            disks_pending: 0,
            replicas_pending: 0,
            signatures: Vec::new(),
            replaced: Vec::new(),
            joint: None,
        }
    }
}

/// One item of a batch. Kept for good.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct BatchItemRow {
    #[n(0)]
    pub basis: String,
    #[n(1)]
    pub unit: UnitId,
    #[n(2)]
    pub fate: ItemFate,
    /// The records of the restrictions that it had when it was proposed. Absent before rules version 7.
    #[n(3)]
    pub known: Option<Vec<(ItemId, RecordSeq)>>,
}

/// The fate of an item in a batch.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum ItemFate {
    /// It is in the batch.
    #[n(0)]
    Listed,
    /// It went.
    #[n(1)]
    Disposed,
    /// It dropped out at the execution, and why.
    #[n(2)]
    Dropped(#[n(0)] Refusal),
}

impl BatchRow {
    /// Whether it can still be withdrawn.
    #[must_use]
    pub const fn is_open(&self) -> bool {
        match self.state {
            BatchState::Proposed | BatchState::LegalApproved | BatchState::Approved => true,
            BatchState::Executed | BatchState::Closed | BatchState::Withdrawn(..) => false,
        }
    }

    /// Everybody who took a step of it, with what the step was.
    pub(crate) fn participants_and_their_steps(&self) -> impl Iterator<Item = (&PrincipalId, &'static str)> {
        std::iter::once((&self.proposer, "proposed"))
            .chain(self.approvals.iter().map(|step| (&step.by, "approved")))
            .chain(self.execution.iter().map(|execution| (&execution.step.by, "executed")))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SeriesRow {
    /// In the order of their proposals.
    #[n(0)]
    pub batches: Vec<BatchId>,
    /// Binds every item with its basis: [`strongroom_types::DecisionText::extend_series_digest`].
    #[n(1)]
    pub digest: Option<Sha256Digest>,
    /// How many of the batches the cluster has executed or withdrawn.
    #[n(2)]
    pub taken: u32,
    /// Who withdrew those that were not executed by then, and why.
    #[n(3)]
    pub stopped: Option<(PrincipalId, String)>,
}
