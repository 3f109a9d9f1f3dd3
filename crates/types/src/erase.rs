//! The targets that a committed decision lets disks erase, as the decision's record commits to them.
//!
//! ```text
//!  leaf   SHA-256(0x00 ‖ "strongroom erase target v1" ‖ CBOR of the target)      sorted, each once
//!  node   SHA-256(0x01 ‖ left ‖ right)                                           as RFC 6962 splits
//!  root   SHA-256("strongroom erase list v1" ‖ count as u64 big-endian ‖ top)
//! ```
//!
//! The record of the decision holds the root and the count. With them, a list can be checked: either it is the one that
//! was decided, or it is not.

use sha2::{Digest, Sha256};

use crate::{
    ChunkIndex, DiskId, ItemId, PlacementEpoch, ShardIndex, ToMessage, TreeHash, UploadEpoch, VolumeId, limits,
};

const TARGET_DOMAIN: &[u8] = b"strongroom erase target v1";
const LIST_DOMAIN: &[u8] = b"strongroom erase list v1";

/// One thing to erase. Numbers are stored and never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, minicbor::Encode, minicbor::Decode)]
pub enum EraseTarget {
    /// Every shard of an item: a disposal, or an upload that expired before its seal.
    #[n(0)]
    Item(#[n(0)] ItemId),
    /// The shards that a superseded stream of an upload left of an item, from a chunk on.
    #[n(1)]
    Upload(#[n(0)] ItemId, #[n(1)] UploadEpoch, #[n(2)] ChunkIndex),
    /// The shards that a moved slot left on one disk, written up to a placement epoch.
    #[n(2)]
    Slot(#[n(0)] DiskId, #[n(1)] VolumeId, #[n(2)] ShardIndex, #[n(3)] PlacementEpoch),
}

impl EraseTarget {
    /// Whether it is a place that a slot left, of which copies are elsewhere.
    #[must_use]
    pub const fn is_vacated_slot(&self) -> bool {
        match self {
            Self::Slot(..) => true,
            Self::Item(_) | Self::Upload(..) => false,
        }
    }
}

/// Targets in order, each once; at least one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EraseList(Vec<EraseTarget>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, ToMessage)]
pub enum EraseListError {
    #[message("erasure-list-empty")]
    Empty,
    #[message("erasure-list-too-long", max, count = found)]
    TooMany { found: usize, max: usize },
    /// Not sorted, or one of them twice.
    #[message("erasure-list-unsorted-or-duplicate")]
    OutOfOrder,
}

impl EraseList {
    /// Sorts targets and leaves out what is there twice.
    pub fn new(targets: impl IntoIterator<Item = EraseTarget>) -> Result<Self, EraseListError> {
        let mut targets: Vec<_> = targets.into_iter().collect();
        targets.sort_unstable();
        targets.dedup();
        Self::check_size_and_order(&targets)?;
        Ok(Self(targets))
    }

    #[must_use]
    pub fn targets(&self) -> &[EraseTarget] {
        &self.0
    }

    #[must_use]
    pub const fn count(&self) -> u64 {
        self.0.len() as u64
    }

    /// The root that the record commits to.
    #[must_use]
    pub fn merkle_root(&self) -> TreeHash {
        let leaves: Vec<_> = self.0.iter().map(leaf_hash).collect();
        let digest = Sha256::new()
            .chain_update(LIST_DOMAIN)
            .chain_update(self.count().to_be_bytes())
            .chain_update(root_hash(&leaves));
        TreeHash::new(digest.finalize().into())
    }

    fn check_size_and_order(targets: &[EraseTarget]) -> Result<(), EraseListError> {
        let found = targets.len();
        let max = limits::ERASE_TARGETS_MAX;
        if found == 0 {
            return Err(EraseListError::Empty);
        }
        if found > max {
            return Err(EraseListError::TooMany { found, max });
        }
        if targets.is_sorted_by(|a, b| a < b) { Ok(()) } else { Err(EraseListError::OutOfOrder) }
    }
}

impl<C> minicbor::Encode<C> for EraseList {
    fn encode<W: minicbor::encode::Write>(
        &self,
        encoder: &mut minicbor::Encoder<W>,
        context: &mut C,
    ) -> Result<(), minicbor::encode::Error<W::Error>> {
        minicbor::Encode::encode(&self.0, encoder, context)
    }
}

impl<'b, C> minicbor::Decode<'b, C> for EraseList {
    fn decode(decoder: &mut minicbor::Decoder<'b>, context: &mut C) -> Result<Self, minicbor::decode::Error> {
        let position = decoder.position();
        let targets = Vec::<EraseTarget>::decode(decoder, context)?;
        Self::check_size_and_order(&targets).map_err(|error| minicbor::decode::Error::message(error).at(position))?;
        Ok(Self(targets))
    }
}

fn leaf_hash(target: &EraseTarget) -> [u8; 32] {
    let bytes = crate::rows::encode(target);
    Sha256::new().chain_update([0]).chain_update(TARGET_DOMAIN).chain_update(bytes).finalize().into()
}

/// The top of a tree of at least one leaf.
fn root_hash(leaves: &[[u8; 32]]) -> [u8; 32] {
    if let [only] = leaves {
        return *only;
    }
    // The greatest power of two that leaves something for the right side.
    let (left, right) = leaves.split_at(leaves.len().next_power_of_two() / 2);
    Sha256::new().chain_update([1]).chain_update(root_hash(left)).chain_update(root_hash(right)).finalize().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn item_target(number: u8) -> EraseTarget {
        EraseTarget::Item(ItemId::new([number; 16]))
    }

    fn erase_list_of_items(numbers: &[u8]) -> EraseList {
        EraseList::new(numbers.iter().copied().map(item_target)).expect("a list")
    }

    // Computed with Python's hashlib from the drawing above.
    #[test]
    fn roots_are_fixed() {
        assert_eq!(
            erase_list_of_items(&[1]).merkle_root().to_string(),
            "2d5f8dd1cd2a17c59c66438d2201d0fe6771430246d099e2f662b36c5f05560c"
        );
        assert_eq!(
            erase_list_of_items(&[1, 2, 3]).merkle_root().to_string(),
            "d86793425296e90933a368c68f3c098689ada933cd13590755263dd47c3ba143"
        );
        let upload = EraseTarget::Upload(ItemId::new([1; 16]), UploadEpoch(2), ChunkIndex(16));
        assert_eq!(
            EraseList::new([upload]).expect("a list").merkle_root().to_string(),
            "8764674a62a3cf61db8f8593c120275138aec3f0db1e1e548cd742bcfb26f37a"
        );
    }

    #[test]
    fn order_and_repetition_do_not_matter_and_everything_else_does() {
        assert_eq!(erase_list_of_items(&[3, 1, 2, 1]), erase_list_of_items(&[1, 2, 3]));
        let mut roots: Vec<_> = [&[1][..], &[2], &[1, 2], &[1, 3], &[1, 2, 3], &[1, 2, 3, 4]]
            .iter()
            .map(|numbers| erase_list_of_items(numbers).merkle_root())
            .collect();
        roots.sort_unstable();
        roots.dedup();
        assert_eq!(roots.len(), 6);
    }

    #[test]
    fn nothing_and_too_much_are_no_list() {
        assert_eq!(EraseList::new([]), Err(EraseListError::Empty));
        let many = (0..=limits::ERASE_TARGETS_MAX)
            .map(|n| EraseTarget::Upload(ItemId::new([1; 16]), UploadEpoch(1), ChunkIndex(n as u64)));
        assert!(matches!(EraseList::new(many), Err(EraseListError::TooMany { .. })));
    }

    #[test]
    fn stored_lists_read_back_and_unordered_ones_are_refused() {
        let bytes = minicbor::to_vec(erase_list_of_items(&[1, 2])).expect("encodes");
        assert_eq!(minicbor::decode::<EraseList>(&bytes).expect("decodes"), erase_list_of_items(&[1, 2]));
        for wrong in [vec![item_target(2), item_target(1)], vec![item_target(1), item_target(1)], Vec::new()] {
            let bytes = minicbor::to_vec(&wrong).expect("encodes");
            assert!(minicbor::decode::<EraseList>(&bytes).is_err(), "{wrong:?} was taken");
        }
    }
}
