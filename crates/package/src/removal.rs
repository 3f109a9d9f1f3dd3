//! The certificate of a removal 移交证明 shows what left the cluster, to which carrier, by whom, with what followed it, and
//! that nothing is left here.
//!
//! Its file (`strongroom-removal-certificate/1`) lists every item that went, with what kept it: that goes with it. Its
//! records are the proposal, the approvals by the secrecy office and by the head, the receiver's signature, the execution,
//! copies that were destroyed, and the same as for a disposal after that. The execution's record holds what the receiver
//! signed, with the digest of every original, and binds what follows them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use strongroom_ledger::VerifiedCheckpoint;
use strongroom_types::{ItemDigest, ItemId, PrincipalId, RemovalId, Sha256Digest, UnixMillis, msg};

use crate::{
    Proof, ProofError, Provable, ProvedRecord,
    certificate::{ErasureParticipants, ErasureStep, PersonStep, Story},
    proof::{require, require_or_report_incomplete, text},
};

pub type RemovalCertificate = Proof<Removal>;

/// A removal with every item that went.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Removal {
    #[serde(with = "text")]
    pub removal: RemovalId,
    pub items: Vec<RemovedItem>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemovedItem {
    #[serde(with = "text")]
    pub item: ItemId,
    /// The obligations that kept the item and go with it.
    pub obligations: Vec<CertifiedObligation>,
}

/// Something that kept an item, and follows the bytes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CertifiedObligation {
    /// Its name, such as `hold 专案一`.
    pub by: String,
    /// Rule or article id.
    pub rule: String,
    pub text_zh: String,
    pub text_en: String,
    /// None if it has no end.
    pub until_unix_ms: Option<i64>,
    /// Record that set it.
    pub record: u64,
}

/// The facts in a removal's record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemovalFacts {
    /// None for what was closed as lost, which can be of many removals.
    pub removal: Option<RemovalId>,
    /// None if a node acted.
    pub by: Option<PrincipalId>,
    pub at: UnixMillis,
    pub step: RemovalStep,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RemovalStep {
    Proposed {
        receiver_key: Vec<u8>,
    },
    Approved {
        role: String,
    },
    /// The receiver's signed statement was filed.
    SignedFor {
        statement: Vec<u8>,
    },
    /// The reader has verified the receiver's signature, and that this binds what the certificate lists for each item.
    Executed(Box<RemovalExecution>),
    CopyDestroyed {
        /// Its position in the list of copies.
        copy: u64,
    },
    Erasure(ErasureStep),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemovalExecution {
    pub statement: Vec<u8>,
    pub receiver_key: Vec<u8>,
    pub carrier: String,
    pub organ: String,
    pub receiver: String,
    /// The removed items: exactly those that were signed for and that disks erase.
    pub items: Vec<(ItemId, u64, Sha256Digest, ItemDigest)>,
    pub parts: ErasureParticipants,
    /// Number of copies that it lists.
    pub copies: u64,
}

/// The facts that a valid certificate proves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemovalVerdict {
    pub removal: RemovalId,
    pub execution: RemovalExecution,
    pub items: Vec<RemovedItem>,
    pub disks_erased: usize,
    pub replicas_clean: usize,
    pub archives: crate::certificate::ArchiveKeysState,
    pub holders: crate::certificate::HolderCopiesState,
    /// The disks and replicas that were closed without an attestation.
    pub closed: Vec<crate::certificate::ClosedMedium>,
    pub steps: Vec<PersonStep>,
    /// The newest checkpoint of its proofs.
    pub checkpoint: VerifiedCheckpoint,
}

impl Provable for Removal {
    const FORMAT: &'static str = "strongroom-removal-certificate/1";
    const BYTES_MAX: usize = 64 << 20;
    type Facts = RemovalFacts;
    type Verdict = RemovalVerdict;

    fn conclude(
        &self,
        records: Vec<(&ProvedRecord, RemovalFacts)>,
        checkpoint: VerifiedCheckpoint,
    ) -> Result<RemovalVerdict, ProofError> {
        let mut story = Story::default();
        let mut copies = BTreeSet::new();
        let mut proposed_key = None;
        let mut signed_for = None;
        let mut execution = None;
        for (evidence, RemovalFacts { removal, by, at, step }) in records {
            let seq = evidence.leaf.seq;
            require(removal.is_none_or(|of| of == self.removal), msg!("proof-record-of-other-removal", record = seq))?;
            let taken = (by, at, seq);
            match step {
                RemovalStep::Proposed { receiver_key } => {
                    story.add_proposal(taken)?;
                    proposed_key = Some(receiver_key);
                }
                RemovalStep::Approved { role } => story.add_approval(role, taken)?,
                RemovalStep::SignedFor { statement } => {
                    let in_place = story.approvals.len() == 2 && execution.is_none();
                    require(in_place, msg!("removal-proof-signature-misplaced", record = seq))?;
                    story.add_step(msg!("label-step-receiver-signature-filed"), taken)?;
                    signed_for = Some(statement);
                }
                RemovalStep::Executed(executed) => {
                    story.add_execution(taken)?;
                    execution = Some(*executed);
                }
                RemovalStep::CopyDestroyed { copy } => {
                    story.add_step(msg!("label-step-copy-destroyed", copy), taken)?;
                    copies.insert(copy);
                }
                RemovalStep::Erasure(step) => story.add_erasure_step(step, taken)?,
            }
        }
        let execution = execution.ok_or_else(|| ProofError::Story(msg!("removal-proof-not-executed")))?;
        let is_key = proposed_key.as_ref() == Some(&execution.receiver_key);
        require(is_key, msg!("removal-proof-receiver-key-mismatch"))?;
        let is_statement = signed_for.as_ref() == Some(&execution.statement);
        require(is_statement, msg!("removal-proof-statement-mismatch"))?;
        let went = self.items.iter().map(|item| item.item).eq(execution.items.iter().map(|item| item.0));
        require(went, msg!("removal-proof-items-mismatch"))?;
        story.check_approved_and_complete(["secrecy", "head"], &execution.parts, &checkpoint)?;
        let are_gone = (0..execution.copies).all(|copy| copies.contains(&copy));
        require_or_report_incomplete(are_gone, msg!("removal-proof-copy-not-destroyed"))?;
        Ok(RemovalVerdict {
            removal: self.removal,
            items: self.items.clone(),
            execution,
            disks_erased: story.erased_disk_count(),
            replicas_clean: story.clean_replica_count(),
            closed: story.closed_unattested_media(),
            archives: story.archives,
            holders: story.holders,
            steps: story.steps,
            checkpoint,
        })
    }
}
