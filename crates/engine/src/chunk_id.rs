//! The identity of a chunk of an upload, and its choice among the open volumes.

use strongroom_types::{ChunkIndex, ItemId, UploadEpoch};

/// Consecutive chunks (1 GiB) that go to the same volume. Losing any of an item's volumes damages the item, so an item
/// should use few volumes.
const CHUNKS_PER_VOLUME: u64 = 256;

/// Identifies a chunk of an upload stream.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ChunkId {
    pub(crate) item: ItemId,
    pub(crate) epoch: UploadEpoch,
    pub(crate) index: ChunkIndex,
}

impl ChunkId {
    /// A number that selects one of the open volumes. The item's id spreads different uploads over the volumes.
    pub(crate) fn volume_selector(self) -> u64 {
        (self.index.0 / CHUNKS_PER_VOLUME).wrapping_add(u64::from(self.item.as_bytes()[15]))
    }
}
