//! What a disk is shown before it erases or changes its trust, and why it may refuse. Nothing here is verified yet.

use std::path::PathBuf;

use strongroom_ledger::{ConsistencyProof, Leaf, ProofError, Salt, TlogProof};
use strongroom_record::permit::{NoPermit, PermitKind};
use strongroom_types::{ClusterId, DiskId, EraseList, ErrorKind, Reason, RecordSeq};

/// A committed decision to erase, with everything that a disk needs to verify it. Untrusted input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PermitProof {
    /// The kind of the order. The permit's record must be of the same kind.
    pub kind: PermitKind,
    pub list: EraseList,
    /// The exact bytes of the record that commits to the list.
    pub record: Vec<u8>,
    pub salt: Salt,
    pub leaf: Leaf,
    /// From the leaf to a signed checkpoint.
    pub proof: TlogProof,
    /// From the newest checkpoint that the disk has verified to the checkpoint in `proof`.
    pub consistency: ConsistencyProof,
}

/// A ledger checkpoint, with proof that it extends the newest one that a disk has verified. Untrusted input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckpointProof {
    /// The exact bytes of the checkpoint, with its cosignatures.
    pub note: Vec<u8>,
    /// From the newest checkpoint that the disk has verified to this one.
    pub consistency: ConsistencyProof,
}

/// Proof that a voter was replaced, for a disk that trusts the previous voters. The disk checks everything in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoterChangeProof {
    /// The exact bytes of the record, which names the next policy by its fingerprint.
    pub record: Vec<u8>,
    pub salt: Salt,
    pub leaf: Leaf,
    /// From the leaf to a checkpoint that the previous voters cosigned; after a restore, the new voters.
    pub proof: TlogProof,
    /// Text of the next policy.
    pub next: String,
    /// From the newest checkpoint that the disk has verified to the checkpoint in `proof`.
    pub consistency: ConsistencyProof,
}

/// Why a permit, a checkpoint or a change of voters was refused. Nothing was erased.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PermitError {
    #[error("disk {disk} is not on this node")]
    UnknownDisk { disk: DiskId },
    /// The disk's trust could not be read or written.
    #[error(transparent)]
    Trust(#[from] TrustError),
    /// The record permits nothing.
    #[error("the record is no permit")]
    Record(#[from] NoPermit),
    /// The record is of another cluster.
    #[error("the permit is of cluster {found}, the disk is of {expected}")]
    OtherCluster {
        /// The disk's cluster.
        expected: ClusterId,
        /// The record's cluster.
        found: ClusterId,
    },
    /// The record's kind differs from the order's: a removal's record permits no disposal, and vice versa.
    #[error("the order is of a {ordered}, the record permits a {found}", ordered = ordered.name(), found = found.name())]
    OtherKind {
        /// The kind in the order.
        ordered: PermitKind,
        found: PermitKind,
    },
    /// The list is not the one that was decided.
    #[error("the list of what is erased is not the one that record {seq} commits to")]
    OtherList { seq: RecordSeq },
    /// The record and salt do not hash to the leaf's commitment.
    #[error("the record is not the one that leaf {seq} commits to")]
    OtherRecord {
        /// The leaf's position in the ledger.
        seq: RecordSeq,
    },
    /// The proof does not lead to a checkpoint that a majority of the pinned voters cosigned.
    #[error("it is not proved under the voters that the disk has pinned")]
    NotProved(#[source] ProofError),
    /// The checkpoint does not extend the one that the disk has verified: it is older, or from a fork.
    #[error("the checkpoint of {found} records does not continue the one of {newest} that the disk has verified")]
    NotContinued {
        /// Size of the newest checkpoint that the disk has verified.
        newest: u64,
        /// Size of the refused checkpoint.
        found: u64,
        #[source]
        source: ProofError,
    },
    /// The record does not lead from the pinned voters to the claimed new ones.
    #[error("record {seq} does not lead to these voters: {why}")]
    NoVoterChange {
        seq: RecordSeq,
        /// The check that failed.
        why: String,
    },
    /// One of these errors, as a storage node told it to its steward.
    #[error("{why}")]
    Elsewhere { reason: Reason, why: String },
    /// The disk could not be opened, or was closed.
    #[error("could not reach the shard store: {why}")]
    Unavailable { why: String },
}

impl PermitError {
    #[must_use]
    pub const fn reason(&self) -> Reason {
        match self {
            Self::UnknownDisk { .. } => Reason::NotFound,
            Self::Trust(_) => Reason::DiskUnavailable,
            Self::Elsewhere { reason, .. } => *reason,
            Self::Record(_)
            | Self::OtherCluster { .. }
            | Self::OtherKind { .. }
            | Self::OtherList { .. }
            | Self::OtherRecord { .. }
            | Self::NotProved(_)
            | Self::NotContinued { .. }
            | Self::NoVoterChange { .. } => Reason::PermitInvalid,
            Self::Unavailable { .. } => Reason::Overloaded,
        }
    }

    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        self.reason().kind()
    }
}

/// Why a disk's trust could not be read or written. Nothing is erased then.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TrustError {
    /// The disk has no voters pinned yet.
    #[error("disk {disk} has no voters pinned")]
    NotPinned { disk: DiskId },
    /// The trust file is invalid, or belongs to another disk.
    #[error("{} is damaged: {why}", path.display())]
    Damaged { path: PathBuf, why: String },
    /// Another set of voters is pinned.
    #[error("disk {disk} has another policy pinned than the genesis file holds")]
    OtherPolicy { disk: DiskId },
    #[error("could not {what} {}: {why}", path.display())]
    Io {
        path: PathBuf,
        /// The operation that failed.
        what: &'static str,
        /// The operating system's error.
        why: String,
    },
}
