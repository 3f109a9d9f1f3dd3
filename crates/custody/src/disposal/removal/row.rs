//! Stored rows of removals, and the commands that change them. Field numbers are stored and never reused.

use minicbor::bytes::ByteVec;
use strongroom_types::states::RemovalStage;
use strongroom_types::{
    ItemId, Joint, Message, NodeId, PrincipalId, RecordSeq, RemovalId, Role, UnitId, UnixMillis, argument, msg,
};

use crate::{
    base::step::DisposalStepRow,
    disposal::{DiskOfNode, ExecutionRow},
};

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProposeRemoval {
    #[n(0)]
    pub items: Vec<ItemId>,
    /// To whom and why.
    #[n(1)]
    pub form: RemovalForm,
    /// The only person who may hand the bytes over and execute the removal.
    #[n(2)]
    pub executor: PrincipalId,
    /// Copies that the proposer knows of: discs, backups.
    #[n(3)]
    pub copies: Vec<CopyLocation>,
}

/// To whom something is removed, on what, and why.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RemovalForm {
    /// The receiving organ 接收单位.
    #[n(0)]
    pub organ: String,
    /// Who receives it 接收人.
    #[n(1)]
    pub receiver: String,
    /// The receiver's Ed25519 key.
    #[cbor(n(2), with = "minicbor::bytes")]
    pub receiver_key: [u8; 32],
    /// Number of the classified carrier 涉密载体编号.
    #[n(3)]
    pub carrier: String,
    /// Its basis 依据.
    #[n(4)]
    pub basis: String,
}

/// A place with a copy of what is removed.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CopyLocation {
    #[n(0)]
    pub place: String,
    /// Who must destroy it.
    #[n(1)]
    pub keeper: String,
    /// The record that tells of it; none for what the proposer told.
    #[n(2)]
    pub seq: Option<RecordSeq>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct StepRemoval {
    #[n(0)]
    pub removal: RemovalId,
    #[n(1)]
    pub step: RemovalStep,
}

/// Steps of a removal besides its execution.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum RemovalStep {
    /// Approves, in the one office that is missing.
    #[n(0)]
    Approve,
    /// Withdraws it before its execution, and why.
    #[n(1)]
    Withdraw(#[n(0)] String),
    /// Files the receiver's signature over the [`super::statement::Statement`].
    #[n(2)]
    FileSignature(#[n(0)] ByteVec),
    /// Ticks a copy off as destroyed: which, when, and how.
    #[n(3)]
    DestroyCopy(#[n(0)] u64, #[n(1)] UnixMillis, #[n(2)] String),
    /// A supervisor signs that nothing is left.
    #[n(4)]
    Close,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ExecuteRemoval {
    #[n(0)]
    pub removal: RemovalId,
    /// The two who supervise it.
    #[n(1)]
    pub supervisors: Vec<PrincipalId>,
    /// The disks to wait for. Filled in by `strongroom_machine`; a value from the proposer is ignored.
    #[n(2)]
    pub disks: Vec<DiskOfNode>,
    /// Every replica of the metadata; filled in likewise.
    #[n(3)]
    pub replicas: Vec<NodeId>,
    /// Copies that the ledger tells of; filled in likewise.
    #[n(4)]
    pub copies: Vec<CopyLocation>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RemovalRow {
    #[n(0)]
    pub id: RemovalId,
    #[n(1)]
    pub proposer: PrincipalId,
    /// Wall time of the proposal.
    #[n(2)]
    pub proposed_at: UnixMillis,
    /// Record of the proposal.
    #[n(3)]
    pub seq: RecordSeq,
    /// To whom and why.
    #[n(4)]
    pub form: RemovalForm,
    /// The only person who may hand the bytes over and execute the removal.
    #[n(5)]
    pub executor: PrincipalId,
    /// Units whose items are in it.
    #[n(6)]
    pub units: Vec<UnitId>,
    #[n(7)]
    pub items: u32,
    #[n(8)]
    pub state: RemovalState,
    /// Approvals so far: the secrecy office, then the head.
    #[n(9)]
    pub approvals: Vec<DisposalStepRow>,
    /// The end of a session in which everything was handed over and verified.
    #[n(10)]
    pub handed: Option<DisposalStepRow>,
    /// The receiver's signature, and who filed it.
    #[n(11)]
    pub signed: Option<ReceiverSignatureRow>,
    #[n(12)]
    pub execution: Option<Box<ExecutionRow>>,
    /// Copies that are listed.
    #[n(13)]
    pub copies: u32,
    /// Listed copies whose destruction is not confirmed yet.
    #[n(14)]
    pub copies_open: u32,
}

/// The receiver's signature.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReceiverSignatureRow {
    /// Ed25519 over the statement.
    #[n(0)]
    pub signature: ByteVec,
    /// Who filed it, when, by which record.
    #[n(1)]
    pub step: DisposalStepRow,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum RemovalState {
    /// Waiting for the secrecy office.
    #[n(0)]
    Proposed,
    /// Waiting for the head.
    #[n(1)]
    SecrecyApproved,
    /// The bytes are handed over; the receiver signs.
    #[n(2)]
    Approved,
    /// Waiting to be executed.
    #[n(3)]
    Signed,
    /// The items are gone; disks, replicas and keepers of copies do their part.
    #[n(4)]
    Executed,
    /// Nothing is left here, no copy is open, and two supervisors have signed.
    #[n(5)]
    Closed,
    /// Withdrawn, by whom and why.
    #[n(6)]
    Withdrawn(#[n(0)] PrincipalId, #[n(1)] String),
}

impl RemovalState {
    /// Its name on the wire, in records and on the command line.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Proposed => RemovalStage::Proposed.name(),
            Self::SecrecyApproved => RemovalStage::SecrecyApproved.name(),
            Self::Approved => RemovalStage::Approved.name(),
            Self::Signed => RemovalStage::Signed.name(),
            Self::Executed => RemovalStage::Executed.name(),
            Self::Closed => RemovalStage::Closed.name(),
            Self::Withdrawn(..) => RemovalStage::Withdrawn.name(),
        }
    }
}

/// A copy that a removal lists.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CopyRow {
    /// Where it is, and who must destroy it.
    #[n(0)]
    pub at: CopyLocation,
    /// Present once somebody has ticked it off.
    #[n(1)]
    pub destroyed: Option<DestroyedCopyRow>,
}

/// That a copy is gone.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DestroyedCopyRow {
    /// When it was destroyed.
    #[n(0)]
    pub on: UnixMillis,
    #[n(1)]
    pub note: String,
    /// The person who confirmed it.
    #[n(2)]
    pub step: DisposalStepRow,
}

impl RemovalRow {
    /// Whether it can still be withdrawn.
    #[must_use]
    pub const fn is_open(&self) -> bool {
        match self.state {
            RemovalState::Proposed | RemovalState::SecrecyApproved | RemovalState::Approved | RemovalState::Signed => {
                true
            }
            RemovalState::Executed | RemovalState::Closed | RemovalState::Withdrawn(..) => false,
        }
    }

    /// The steps that are missing before it is complete, each with the office or person who can take it.
    #[must_use]
    pub fn describe_missing_steps(&self) -> Vec<Message> {
        let offices =
            [Role::Secrecy, Role::Head].map(|role| msg!("the-approval-by-roles", roles = Message::term(role)));
        let before = match self.state {
            RemovalState::Proposed => 0,
            RemovalState::SecrecyApproved => 1,
            RemovalState::Approved => 2,
            RemovalState::Signed => 3,
            RemovalState::Executed => {
                let execution = self.execution.as_deref();
                let waits = [
                    (execution.map_or(0, |execution| execution.disks_pending), msg!("the-removal-disks-to-erase")),
                    (
                        execution.map_or(0, |execution| execution.replicas_pending),
                        msg!("the-removal-replicas-with-keys"),
                    ),
                    (self.copies_open, msg!("the-removal-copies-to-destroy")),
                ];
                let mut missing: Vec<_> = waits
                    .iter()
                    .filter(|(n, _)| *n > 0)
                    .map(|(n, what)| Joint::Space.join([argument!(n), argument!(what)]))
                    .collect();
                let unsigned = |name: &&PrincipalId| {
                    execution.is_some_and(|execution| execution.signatures.iter().all(|step| step.by != **name))
                };
                let supervisors = execution.map_or(&[][..], |execution| &execution.supervisors[..]);
                missing.extend(
                    supervisors
                        .iter()
                        .filter(unsigned)
                        .map(|name| msg!("the-removal-supervisor-signature", supervisor = name)),
                );
                return missing;
            }
            RemovalState::Closed | RemovalState::Withdrawn(..) => return Vec::new(),
        };
        let mut missing: Vec<_> = offices.into_iter().skip(before).collect();
        if before < 3 {
            if self.handed.is_none() {
                missing.push(msg!("the-removal-handover", executor = self.executor));
            }
            missing.push(msg!("the-removal-receiver-signature", receiver = self.form.receiver));
        }
        missing.push(msg!("the-removal-execution", executor = self.executor));
        missing
    }

    pub(super) fn participants_and_their_steps(&self) -> impl Iterator<Item = (&PrincipalId, &'static str)> {
        std::iter::once((&self.proposer, "proposed")).chain(self.approvals.iter().map(|step| (&step.by, "approved")))
    }
}
