//! The certificate of a disposal 销毁证明 shows what was disposed of, by whom, and which disks and replicas have erased it.
//!
//! Its file (`strongroom-certificate/1`) lists every item that was proposed, with its basis and whether it went. Its
//! records are the proposal, the approvals by legal and by the head, the execution, the receipt of each disk, the word of
//! each replica, what was closed as lost, and the signatures of both supervisors. The proposal binds all items with their
//! basis, the execution those that went. Every disk and replica that the execution counts must have answered, or two
//! people have closed it as lost.
//!
//! If they attested jointly, they have no records of their own: the first supervisor's record counts them. It also holds
//! their signatures, or names the batch of the same series whose record does.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use strongroom_ledger::{VerifiedCheckpoint, VerifierKey};
use strongroom_types::{
    BatchId, ClusterId, DiskId, EraseList, EraseTarget, ItemId, MediumFate, Message, NodeId, PrincipalId, RecordSeq,
    ToMessage, TreeHash, UnixMillis, msg,
};

use crate::{
    Proof, ProofError, Provable, ProvedRecord,
    proof::{require, require_or_report_incomplete, text},
};

pub type Certificate = Proof<CertifiedDisposal>;

/// A disposal with every item that was proposed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertifiedDisposal {
    #[serde(with = "text")]
    pub batch: BatchId,
    pub items: Vec<CertifiedItem>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertifiedItem {
    #[serde(with = "text")]
    pub item: ItemId,
    /// Why it might go.
    pub basis: String,
    /// Whether it went; otherwise it dropped out.
    pub disposed: bool,
}

/// The facts in a disposal's record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DisposalFacts {
    /// None for what was closed as lost, which can be of many batches.
    pub batch: Option<BatchId>,
    /// None if a node acted.
    pub by: Option<PrincipalId>,
    pub at: UnixMillis,
    pub step: DisposalStep,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DisposalStep {
    /// With exactly the items that the certificate lists, and their basis.
    Proposed,
    Approved {
        role: String,
    },
    Executed(DisposalExecution),
    Erasure(ErasureStep),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DisposalExecution {
    /// Root of the items that went.
    pub root: TreeHash,
    /// Number of the items that went.
    pub count: u64,
    pub parts: ErasureParticipants,
    /// Folders of backups that still hold the keys, each with the time until which it does.
    pub backups: Option<String>,
}

/// The supervisors, disks and replicas that have a part in the erasure of a disposal or a removal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ErasureParticipants {
    pub cluster: ClusterId,
    /// The two people who supervise it, joined by ` / `.
    pub supervisors: String,
    pub disks: u64,
    pub replicas: u64,
    /// Whether only the disks on which the items were placed have a part, and not all of the cluster.
    pub placed_only: bool,
    /// Whether the disks and replicas that had left the cluster have a part too.
    pub covers_removed: bool,
    pub left: LeftBehind,
}

/// What the record of an execution says that the erasure does not cover.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeftBehind {
    /// Items of the same recordings that stay stored, each with the name of its reason.
    pub staying: Vec<(ItemId, String)>,
    /// Whether more stay than the record lists.
    pub is_cut: bool,
    /// Whether the cluster was filling its indexes, so that it may have had copies which it did not find.
    pub lists_incomplete: bool,
}

/// What a supervisor's record says of the disks and replicas that attested jointly. In a series, it counts those of all
/// batches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskAndReplicaAttestation {
    /// The disks have followed all orders up to this one.
    pub through: RecordSeq,
    pub disks: usize,
    pub replicas: usize,
    pub lost: usize,
    /// The batch whose certificate holds the nodes' signatures, unless they are in `signed`.
    pub elsewhere: Option<BatchId>,
    pub signed: Vec<SignedStatement>,
}

/// A step after the execution of a disposal or a removal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ErasureStep {
    /// A disk has erased.
    Erased {
        disk: DiskId,
        /// Record of the execution that it followed.
        order: RecordSeq,
        signed: SignedStatement,
    },
    /// A replica has lost the keys.
    KeysGone { node: NodeId, signed: SignedStatement },
    /// A disk or a replica was closed as lost by the second of two people. This may have been before the execution.
    Lost(ClosedMedium),
    /// A supervisor signed.
    Signed {
        /// Whether this closed the batch.
        closed: bool,
        archives: ArchiveKeysState,
        holders: HolderCopiesState,
        joint: Option<DiskAndReplicaAttestation>,
    },
    /// Legal and the head put another supervisor in the place of one.
    Replaced { person: String, successor: String },
}

/// A disk or a replica that has not attested, and what two people have signed of it instead.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClosedMedium {
    /// None for a node's replica.
    pub disk: Option<DiskId>,
    /// The records of earlier rules do not name the node of a disk.
    pub node: Option<NodeId>,
    pub fate: MediumFate,
    /// Both people, joined by ` / `. The records of earlier rules name only the second, as their actor.
    pub decided_by: Option<String>,
}

/// The state of the copies on stations and consoles when a supervisor signed. Names are joined by `; `.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HolderCopiesState {
    pub erased: Option<String>,
    /// Each with the time of its last report. One without a time registers no copies, and may have any.
    pub pending: Option<String>,
    /// Given up by two people.
    pub closed: Option<String>,
}

impl HolderCopiesState {
    /// Whether each has said that its copies are gone.
    #[must_use]
    pub const fn are_all_erased(&self) -> bool {
        self.pending.is_none() && self.closed.is_none()
    }
}

/// The state of the keys in off-site archives when a supervisor signed. Names are joined by `; `.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ArchiveKeysState {
    pub erased: Option<String>,
    /// Each with the time until which the keys are locked at least.
    pub holding: Option<String>,
    /// Those that did not know of the decision yet. A restore from one of them would undo it.
    pub behind: Option<String>,
}

/// A statement that a node signed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedStatement {
    /// The exact bytes.
    pub message: Vec<u8>,
    pub signature: Vec<u8>,
    /// The node's registered key, as a C2SP vkey line.
    pub vkey: String,
}

impl SignedStatement {
    pub(crate) fn verify(&self, seq: RecordSeq) -> Result<(), ProofError> {
        let key = self.vkey.parse::<VerifierKey>();
        let holds = key.is_ok_and(|key| key.verifies_statement(&self.message, &self.signature));
        require(holds, msg!("proof-node-signature-invalid", record = seq))
    }
}

/// The facts that a valid certificate proves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateVerdict {
    /// The items that were disposed of.
    pub items: Vec<ItemId>,
    pub cluster: ClusterId,
    pub batch: BatchId,
    /// Number of items that went.
    pub disposed: usize,
    /// Number of items that dropped out.
    pub dropped: usize,
    pub disks_erased: usize,
    pub replicas_clean: usize,
    /// The disks and replicas that were closed without an attestation.
    pub closed: Vec<ClosedMedium>,
    /// As [`ErasureParticipants::covers_removed`].
    pub covers_removed: bool,
    /// As [`ErasureParticipants::placed_only`].
    pub placed_only: bool,
    pub left: LeftBehind,
    /// As [`DiskAndReplicaAttestation::elsewhere`].
    pub attested_in: Option<BatchId>,
    /// As [`DisposalExecution::backups`].
    pub backups: Option<String>,
    pub archives: ArchiveKeysState,
    pub holders: HolderCopiesState,
    pub steps: Vec<PersonStep>,
    /// The newest checkpoint of its proofs.
    pub checkpoint: VerifiedCheckpoint,
}

/// A step that a person took: what was done, by whom, when, by which record.
pub type PersonStep = (Message, PrincipalId, UnixMillis, RecordSeq);

impl Provable for CertifiedDisposal {
    const FORMAT: &'static str = "strongroom-certificate/1";
    /// A thousand items, thousands of disks.
    const BYTES_MAX: usize = 64 << 20;
    type Facts = DisposalFacts;
    type Verdict = CertificateVerdict;

    fn conclude(
        &self,
        records: Vec<(&ProvedRecord, DisposalFacts)>,
        checkpoint: VerifiedCheckpoint,
    ) -> Result<CertificateVerdict, ProofError> {
        let mut story = Story::default();
        let mut execution = None;
        for (evidence, DisposalFacts { batch, by, at, step }) in records {
            let seq = evidence.leaf.seq;
            require(batch.is_none_or(|of| of == self.batch), msg!("proof-record-of-other-batch", record = seq))?;
            match step {
                DisposalStep::Proposed => story.add_proposal((by, at, seq))?,
                DisposalStep::Approved { role } => story.add_approval(role, (by, at, seq))?,
                DisposalStep::Executed(executed) => {
                    story.add_execution((by, at, seq))?;
                    execution = Some(executed);
                }
                DisposalStep::Erasure(step) => story.add_erasure_step(step, (by, at, seq))?,
            }
        }
        let Some(DisposalExecution { root, count, parts, backups }) = execution else {
            return Err(ProofError::Story(msg!("proof-batch-not-executed")));
        };
        let gone = self.items.iter().filter(|item| item.disposed).map(|item| EraseTarget::Item(item.item));
        let list = EraseList::new(gone).map_err(|error| ProofError::Story(error.to_message()))?;
        let is_list = (list.merkle_root(), list.count()) == (root, count);
        require(is_list, msg!("proof-disposed-items-mismatch"))?;
        story.check_approved_and_complete(["legal", "head"], &parts, &checkpoint)?;
        let disposed = list.targets().len();
        Ok(CertificateVerdict {
            items: self.items.iter().filter(|item| item.disposed).map(|item| item.item).collect(),
            cluster: parts.cluster,
            batch: self.batch,
            disposed,
            dropped: self.items.len() - disposed,
            disks_erased: story.erased_disk_count(),
            replicas_clean: story.clean_replica_count(),
            closed: story.closed_unattested_media(),
            placed_only: parts.placed_only,
            covers_removed: parts.covers_removed,
            left: parts.left,
            attested_in: story.joint.and_then(|joint| joint.elsewhere),
            backups,
            archives: story.archives,
            holders: story.holders,
            steps: story.steps,
            checkpoint,
        })
    }
}

/// The steps that disposals and removals have in common.
#[derive(Default)]
pub(crate) struct Story {
    /// Everybody who proposed, approved or executed.
    deciders: Vec<PrincipalId>,
    pub(crate) approvals: Vec<String>,
    /// Record of the execution.
    executed: Option<RecordSeq>,
    disks: BTreeSet<DiskId>,
    replicas: BTreeSet<NodeId>,
    joint: Option<DiskAndReplicaAttestation>,
    lost_disks: BTreeMap<DiskId, ClosedMedium>,
    lost_replicas: BTreeMap<NodeId, ClosedMedium>,
    supervisors: BTreeSet<PrincipalId>,
    closed: bool,
    pub(crate) archives: ArchiveKeysState,
    pub(crate) holders: HolderCopiesState,
    /// Each supervisor who was replaced, and by whom.
    replaced: Vec<(String, String)>,
    pub(crate) steps: Vec<PersonStep>,
}

/// The person who acted, the time, and the record.
pub(crate) type Taken = (Option<PrincipalId>, UnixMillis, RecordSeq);

impl Story {
    /// Adds a step that a person took.
    pub(crate) fn add_step(&mut self, step: Message, (by, at, seq): Taken) -> Result<PrincipalId, ProofError> {
        let by = by.ok_or_else(|| ProofError::Story(msg!("proof-record-without-person", record = seq)))?;
        self.steps.push((step, by.clone(), at, seq));
        Ok(by)
    }

    pub(crate) fn add_proposal(&mut self, taken: Taken) -> Result<(), ProofError> {
        require(self.deciders.is_empty(), msg!("proof-proposed-twice"))?;
        let by = self.add_step(Message::term("proposed"), taken)?;
        self.deciders.push(by);
        Ok(())
    }

    pub(crate) fn add_approval(&mut self, role: String, taken: Taken) -> Result<(), ProofError> {
        let in_place = !self.deciders.is_empty() && self.executed.is_none();
        require(in_place, msg!("proof-approval-out-of-order", record = taken.2))?;
        let by = self.add_step(msg!("label-step-approved-as-role", role = Message::term(&role)), taken)?;
        self.deciders.push(by);
        self.approvals.push(role);
        Ok(())
    }

    pub(crate) fn add_execution(&mut self, taken: Taken) -> Result<(), ProofError> {
        require(self.executed.replace(taken.2).is_none(), msg!("proof-executed-twice"))?;
        let by = self.add_step(Message::term("executed"), taken)?;
        self.deciders.push(by);
        Ok(())
    }

    pub(crate) fn add_erasure_step(&mut self, step: ErasureStep, taken: Taken) -> Result<(), ProofError> {
        let seq = taken.2;
        let in_place = self.executed.is_some() || matches!(step, ErasureStep::Lost(_));
        require(in_place, msg!("proof-record-before-execution", record = seq))?;
        match step {
            ErasureStep::Erased { disk, order, signed } => {
                require(self.executed == Some(order), msg!("proof-receipt-of-other-order", record = seq))?;
                signed.verify(seq)?;
                self.disks.insert(disk);
            }
            ErasureStep::KeysGone { node, signed } => {
                signed.verify(seq)?;
                self.replicas.insert(node);
            }
            ErasureStep::Lost(medium) => {
                let step = match medium.fate {
                    MediumFate::Unknown => msg!("label-step-closed-as-lost"),
                    MediumFate::Wiped => msg!("label-step-signed-as-wiped"),
                    MediumFate::Destroyed => msg!("label-step-signed-as-destroyed"),
                };
                self.add_step(step, taken)?;
                match (medium.disk, medium.node) {
                    (Some(disk), _) => self.lost_disks.insert(disk, medium),
                    (None, Some(node)) => self.lost_replicas.insert(node, medium),
                    (None, None) => None,
                };
            }
            ErasureStep::Replaced { person, successor } => {
                self.add_step(msg!("label-step-supervisor-replaced", person, successor), taken)?;
                self.replaced.push((person, successor));
            }
            ErasureStep::Signed { closed, archives, holders, joint } => {
                if let Some(joint) = joint {
                    require(self.executed <= Some(joint.through), msg!("proof-receipt-of-other-order", record = seq))?;
                    joint.signed.iter().try_for_each(|signed| signed.verify(seq))?;
                    self.joint = Some(joint);
                }
                let by = self.add_step(msg!("label-step-supervisor-signed"), taken)?;
                self.supervisors.insert(by);
                (self.closed, self.archives, self.holders) = (closed, archives, holders);
            }
        }
        Ok(())
    }

    /// Whether the right people decided, and every part has answered.
    pub(crate) fn check_approved_and_complete(
        &self,
        approvals: [&str; 2],
        parts: &ErasureParticipants,
        checkpoint: &VerifiedCheckpoint,
    ) -> Result<(), ProofError> {
        let origin = checkpoint.origin().cluster();
        require(origin == Some(parts.cluster), msg!("proof-execution-cluster-mismatch"))?;
        let [first, second] = approvals;
        require(
            self.approvals == approvals,
            msg!(
                "proof-approval-chain-mismatch",
                first_role = Message::term(first),
                second_role = Message::term(second)
            ),
        )?;
        let people: BTreeSet<_> = self.deciders.iter().collect();
        require(people.len() == self.deciders.len(), msg!("proof-steps-same-person"))?;

        let closed = self.closed_unattested_media();
        let closed_disks = closed.iter().filter(|medium| medium.disk.is_some()).count();
        let disks = (self.erased_disk_count() + closed_disks) as u64;
        // A series counts more disks than one batch needs, so the sum alone would let a lost one be left out.
        let names_lost = self.joint.as_ref().is_none_or(|joint| joint.lost == closed.len());
        require_or_report_incomplete(disks >= parts.disks && names_lost, msg!("proof-disks-not-erased"))?;
        let replicas = (self.clean_replica_count() + closed.len() - closed_disks) as u64;
        require_or_report_incomplete(replicas >= parts.replicas, msg!("proof-replica-keys-not-erased"))?;

        let mut named: BTreeSet<_> = parts.supervisors.split(" / ").collect();
        for (person, successor) in &self.replaced {
            require_or_report_incomplete(
                named.remove(person.as_str()) && named.insert(successor),
                msg!("proof-supervisor-signatures-missing"),
            )?;
        }
        let signed: BTreeSet<_> = self.supervisors.iter().map(PrincipalId::as_str).collect();
        require_or_report_incomplete(
            self.closed && signed.len() == 2 && signed == named,
            msg!("proof-supervisor-signatures-missing"),
        )
    }

    pub(crate) fn erased_disk_count(&self) -> usize {
        self.joint.as_ref().map_or(self.disks.len(), |joint| joint.disks)
    }

    pub(crate) fn clean_replica_count(&self) -> usize {
        self.joint.as_ref().map_or(self.replicas.len(), |joint| joint.replicas)
    }

    /// The disks and replicas that were closed, and have not attested after all.
    pub(crate) fn closed_unattested_media(&self) -> Vec<ClosedMedium> {
        let disks = self.lost_disks.iter().filter(|(disk, _)| !self.disks.contains(disk)).map(|(_, medium)| medium);
        let replicas = self.lost_replicas.iter().filter(|(node, _)| !self.replicas.contains(node));
        disks.chain(replicas.map(|(_, medium)| medium)).cloned().collect()
    }
}
