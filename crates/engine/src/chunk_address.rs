//! The addresses of a chunk's shards.

use strongroom_machine::StoredChunk;
use strongroom_shardstore::{ShardAddress, ShardHeader};
use strongroom_types::ShardIndex;

/// A chunk as the disks know it.
pub trait ChunkAddress {
    /// The address of this chunk's shard in a slot.
    fn address(&self, slot: ShardIndex) -> ShardAddress;

    /// Whether a shard header names this chunk and has the right payload length.
    fn is_claimed_by(&self, header: &ShardHeader) -> bool;
}

impl ChunkAddress for StoredChunk {
    fn address(&self, slot: ShardIndex) -> ShardAddress {
        ShardAddress {
            item: self.item,
            index: self.index,
            upload_epoch: self.upload_epoch,
            volume: self.volume.id,
            placement_epoch: self.volume.shard_epoch(slot, self.placement_epoch),
            slot,
        }
    }

    fn is_claimed_by(&self, header: &ShardHeader) -> bool {
        let shard_bytes = self.volume.scheme.shard_bytes(self.plain_bytes);
        header.chunk == self.entry.name && usize::try_from(header.payload_bytes) == Ok(shard_bytes)
    }
}
