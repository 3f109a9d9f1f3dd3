//! Permits: the proof without which a disk erases nothing. The disk checks each link of the chain below against the
//! voters' keys that it has stored ("pinned"), so that one faulty replica cannot have footage erased.
//!
//! ```text
//!  list ─ root, count ─▶ record ─ salt ─▶ leaf ─ inclusion ─▶ checkpoint ─ cosignatures ─▶ the disk's pinned voters
//!                                                                └─ consistency ─▶ the disk's newest checkpoint
//! ```

use strongroom_ledger::{TreeHead, commitment};
use strongroom_record::permit::{PermitKind, PermittedErasure, parse_permitted_erasure};
use strongroom_types::{ChunkIndex, DiskId, EraseTarget, ItemId, PlacementEpoch, ShardIndex, UploadEpoch, VolumeId};

use crate::{
    DiskTrust, ShardAddress,
    proof::{PermitError, PermitProof},
};

/// A set of shards to erase from a disk for good: later puts of any shard in the scope are refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum EraseScope {
    /// Every shard of an item: a disposal, or an upload that expired before its seal.
    Item(ItemId),
    /// The uncommitted shards that one upload stream left of an item, from a chunk on.
    Upload {
        item: ItemId,
        /// The stream.
        upload_epoch: UploadEpoch,
        /// The first chunk to erase; earlier ones are still referenced.
        chunks_from: ChunkIndex,
    },
    /// A slot that moved away, as it was written up to a placement epoch (inclusive).
    Slot {
        volume: VolumeId,
        /// The slot that moved.
        slot: ShardIndex,
        /// The last placement epoch that the released disk served.
        placement_epoch: PlacementEpoch,
    },
    /// One shard that nothing refers to.
    Shard(ShardAddress),
}

impl EraseScope {
    /// Whether a shard is in this scope.
    #[must_use]
    pub fn covers(&self, address: &ShardAddress) -> bool {
        match self {
            Self::Item(item) => address.item == *item,
            Self::Upload { item, upload_epoch, chunks_from } => {
                address.item == *item && address.upload_epoch == *upload_epoch && address.index >= *chunks_from
            }
            Self::Slot { volume, slot, placement_epoch } => {
                address.volume == *volume && address.slot == *slot && address.placement_epoch <= *placement_epoch
            }
            Self::Shard(only) => address == only,
        }
    }

    /// The scope of a target on `disk`; `None` if the target is a slot on another disk.
    pub(crate) fn from_target(disk: DiskId, target: EraseTarget) -> Option<Self> {
        match target {
            EraseTarget::Item(item) => Some(Self::Item(item)),
            EraseTarget::Upload(item, upload_epoch, chunks_from) => {
                Some(Self::Upload { item, upload_epoch, chunks_from })
            }
            EraseTarget::Slot(left, volume, slot, placement_epoch) => {
                (left == disk).then_some(Self::Slot { volume, slot, placement_epoch })
            }
        }
    }
}

/// A committed decision to erase, verified on this node for one disk. Only [`ErasePermit::verify`] makes one, so its
/// record, proof and cosignatures have always been checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ErasePermit {
    disk: Option<DiskId>,
    scopes: Vec<EraseScope>,
}

impl ErasePermit {
    /// Verifies a permit against a disk's trust. Also returns the verified checkpoint, which the disk must store
    /// durably before it erases.
    ///
    /// A permit that was used before verifies again: its shards are gone, and erasing them again does nothing.
    pub fn verify(trust: &DiskTrust, proof: &PermitProof) -> Result<(Self, TreeHead), PermitError> {
        let seq = proof.leaf.seq;
        let PermittedErasure { cluster, root, count, kind } = parse_permitted_erasure(&proof.record)?;
        let is_of_this_cluster = cluster == trust.cluster && trust.policy.origin().cluster() == Some(cluster);
        if !is_of_this_cluster {
            return Err(PermitError::OtherCluster { expected: trust.cluster, found: cluster });
        }
        if kind != proof.kind {
            return Err(PermitError::OtherKind { ordered: proof.kind, found: kind });
        }
        let is_decided_list = proof.list.merkle_root() == root && proof.list.count() == count;
        // No person approves a release, so it may list only slots that moved away. No other kind may list any.
        let fits_kind = |target: &EraseTarget| target.is_vacated_slot() == (kind == PermitKind::Release);
        if !is_decided_list || !proof.list.targets().iter().all(fits_kind) {
            return Err(PermitError::OtherList { seq });
        }

        // So far the list only matches a record that anybody could have written. The next two checks prove that the
        // record is in a ledger that the voters cosigned.
        if commitment::compute(&proof.salt, &proof.record) != proof.leaf.commitment {
            return Err(PermitError::OtherRecord { seq });
        }
        let verified = proof.proof.verify(&proof.leaf, &trust.policy).map_err(PermitError::NotProved)?;
        let head = verified.head();
        // Cosignatures alone would also pass for a fork of the ledger that this disk has seen.
        trust.check_extends_newest_tree(head, &proof.consistency)?;

        let scopes =
            proof.list.targets().iter().filter_map(|target| EraseScope::from_target(trust.disk, *target)).collect();
        Ok((Self { disk: Some(trust.disk), scopes }, head))
    }

    /// The only disk that the permit is valid for; `None` (in tests) means every disk.
    #[must_use]
    pub const fn disk(&self) -> Option<DiskId> {
        self.disk
    }

    #[must_use]
    pub fn scopes(&self) -> &[EraseScope] {
        &self.scopes
    }

    /// Narrows the permit.
    pub(crate) fn retain_scopes(&mut self, is_needed: impl FnMut(&EraseScope) -> bool) {
        self.scopes.retain(is_needed);
    }

    #[cfg(test)]
    pub(crate) fn for_test(disk: Option<DiskId>, scopes: impl Into<Vec<EraseScope>>) -> Self {
        Self { disk, scopes: scopes.into() }
    }
}

/// The result of an erase on one disk, which is durable when this is returned.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EraseResult {
    /// Shards erased by this call; 0 if they had been erased before.
    pub shards: u64,
    /// Bytes of payload that were punched out.
    pub payload_bytes: u64,
}
