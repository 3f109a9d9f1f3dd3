//! What a storage node and its steward say to each other, in stored form. A proof travels whole, because the storage
//! node verifies it.

use minicbor::{Decode, Encode, bytes::ByteVec};
use strongroom_custody::{Command, base::clock::ClockRow, item::tombstone::PermitKind};
use strongroom_ledger::{ConsistencyProof, Leaf, ProofError, Salt, TlogProof};
use strongroom_shardstore::{
    CheckpointProof, Chore, EraseError, PermitError, PermitProof, ShardAddress, VoterChangeProof,
};
use strongroom_topology::ScrubRow;
use strongroom_types::{
    ChunkIndex, Cite, DiskId, EraseList, ItemId, NodeId, PlacementEpoch, Reason, Refusal, ShardIndex, TreeHash,
    UploadEpoch, VolumeId, msg,
};

/// What a check-in tells a storage node about itself.
#[derive(Clone, Encode, Decode)]
pub(crate) struct Briefing {
    #[n(0)]
    pub(crate) clock: ClockRow,
    /// The number of its newest registration.
    #[n(1)]
    pub(crate) turn: u64,
    /// Those of its disks that were removed from the cluster.
    #[n(2)]
    pub(crate) removed_disks: Vec<DiskId>,
    #[n(3)]
    pub(crate) scrubs: Vec<ScrubRow>,
}

/// A steward's call. The answer is a `Result` of what the call's comment names, or [`Failed`].
#[derive(Encode, Decode)]
pub(crate) enum Call {
    /// A vector of [`Listed`], from after the address on.
    #[n(0)]
    List(#[n(0)] DiskId, #[n(1)] Option<Address>, #[n(2)] usize),
    /// [`Trusted`].
    #[n(1)]
    Trust(#[n(0)] DiskId),
    /// Nothing.
    #[n(2)]
    Follow(#[n(0)] DiskId, #[n(1)] ByteVec, #[n(2)] Consistency),
    /// Nothing. The text is the next policy.
    #[n(3)]
    Succeed(#[n(0)] DiskId, #[n(1)] Proved, #[n(2)] String),
    /// The numbers of shards and of bytes.
    #[n(4)]
    Erase(#[n(0)] DiskId, #[n(1)] Proved, #[n(2)] PermitKind, #[n(3)] EraseList),
    /// A `Result` of the signed command or a refusal.
    #[n(5)]
    Attest(#[n(0)] Box<Command>),
    /// A vector of `NoteRefusal`: the callers that were turned away since the last such call.
    #[n(6)]
    TakeRefusals,
    /// `ChoreResult`.
    #[n(7)]
    Tend(#[n(0)] DiskId, #[n(1)] Chore),
}

pub(crate) type Address = (ItemId, ChunkIndex, UploadEpoch, VolumeId, PlacementEpoch, ShardIndex);
/// A shard with its length and checksum.
pub(crate) type Listed = (Address, u32, u32);
/// The size and root of a disk's newest checkpoint, and the fingerprint of its policy.
pub(crate) type Trusted = (u64, TreeHash, [u8; 32]);
type Consistency = (u64, u64, Vec<TreeHash>);

/// A record with its proof.
#[derive(Encode, Decode)]
pub(crate) struct Proved {
    #[n(0)]
    record: ByteVec,
    #[n(1)]
    salt: Salt,
    #[n(2)]
    leaf: Leaf,
    #[n(3)]
    proof: String,
    #[n(4)]
    consistency: Consistency,
}

#[derive(Debug, Encode, Decode)]
pub(crate) enum Failed {
    /// The call did not get through, or its answer did not.
    #[n(0)]
    Unreached(#[n(0)] String),
    /// The disk did not take a proof.
    #[n(1)]
    Proof(#[n(0)] Reason, #[n(1)] String),
    /// The disk could not do it.
    #[n(2)]
    Disk(#[n(0)] String),
}

impl Call {
    pub(crate) fn for_checkpoint(disk: DiskId, proof: CheckpointProof) -> Self {
        Self::Follow(disk, proof.note.into(), pack_consistency(proof.consistency))
    }

    pub(crate) fn for_voter_change(disk: DiskId, change: VoterChangeProof) -> Self {
        let VoterChangeProof { record, salt, leaf, proof, next, consistency } = change;
        let record = record.into();
        let proof = proof.to_string();
        let consistency = pack_consistency(consistency);
        Self::Succeed(disk, Proved { record, salt, leaf, proof, consistency }, next)
    }

    pub(crate) fn for_erasure(disk: DiskId, permit: PermitProof) -> Self {
        let PermitProof { kind, list, record, salt, leaf, proof, consistency } = permit;
        let record = record.into();
        let proof = proof.to_string();
        let consistency = pack_consistency(consistency);
        Self::Erase(disk, Proved { record, salt, leaf, proof, consistency }, kind, list)
    }
}

impl Proved {
    pub(super) fn into_voter_change_proof(self, next: String) -> Result<VoterChangeProof, ProofError> {
        let proof = TlogProof::parse_canonical(&self.proof)?;
        let consistency = unpack_consistency(self.consistency);
        Ok(VoterChangeProof { record: self.record.into(), salt: self.salt, leaf: self.leaf, proof, next, consistency })
    }

    pub(super) fn into_permit_proof(self, kind: PermitKind, list: EraseList) -> Result<PermitProof, ProofError> {
        let proof = TlogProof::parse_canonical(&self.proof)?;
        let consistency = unpack_consistency(self.consistency);
        Ok(PermitProof { kind, list, record: self.record.into(), salt: self.salt, leaf: self.leaf, proof, consistency })
    }
}

impl From<PermitError> for Failed {
    fn from(error: PermitError) -> Self {
        Self::Proof(error.reason(), error.to_string())
    }
}

impl From<EraseError> for Failed {
    fn from(error: EraseError) -> Self {
        if let EraseError::Unavailable { why } = error { Self::Unreached(why) } else { Self::Disk(error.to_string()) }
    }
}

impl From<Failed> for PermitError {
    fn from(failed: Failed) -> Self {
        match failed {
            Failed::Proof(reason, why) => Self::Elsewhere { reason, why },
            Failed::Unreached(why) | Failed::Disk(why) => Self::Unavailable { why },
        }
    }
}

pub(crate) const fn pack_address(it: ShardAddress) -> Address {
    (it.item, it.index, it.upload_epoch, it.volume, it.placement_epoch, it.slot)
}

pub(crate) const fn unpack_address(
    (item, index, upload_epoch, volume, placement_epoch, slot): Address,
) -> ShardAddress {
    ShardAddress { item, index, upload_epoch, volume, placement_epoch, slot }
}

fn pack_consistency(proof: ConsistencyProof) -> Consistency {
    (proof.old_size, proof.new_size, proof.hashes)
}

pub(super) fn unpack_consistency((old_size, new_size, hashes): Consistency) -> ConsistencyProof {
    ConsistencyProof { old_size, new_size, hashes }
}

/// A retry may succeed: the storage node chooses again when its steward fails.
pub(crate) fn not_steward_refusal(node: NodeId, caller: NodeId) -> Refusal {
    Refusal::new(Reason::NoLeader, Cite::NONE, msg!("caller-not-steward", node, caller), msg!("hint-retry-shortly"))
}
