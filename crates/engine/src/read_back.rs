//! Reads a chunk back where its shards are. `docs/dev/design/lines.md` says what that proves.
//!
//! Each node reads its shard from the disk and answers with an excerpt. Unless the excerpts give the chunk's name, the shards
//! are fetched, so a mismatch or an absent node costs only bandwidth.

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use strongroom_codec::{excerpt, seal::GcmTag};
use strongroom_machine::StoredChunk;
use strongroom_shardstore::{GetError, ShardHeader, TransferProgress};
use strongroom_topology::FaultKind;
use strongroom_types::ShardIndex;

use crate::{chunk_address::ChunkAddress, system::Engine};

/// Shorter than the timeout of calls between nodes, so that a disk that hangs is noticed here, and skipped for the next chunks.
const EXCERPT_SILENCE: Duration = Duration::from_secs(3);

impl Engine {
    /// Whether the disks hold shards that make a chunk with the right name. If not, the caller asks for every shard.
    pub(crate) async fn verify_chunk_by_excerpts(&self, chunk: &StoredChunk) -> bool {
        let scheme = chunk.volume.scheme;
        // Parity shards add nothing to the name. They are read so that a bad one is repaired now.
        let read =
            join_all((0..).take(scheme.total_shards()).map(|slot| self.fetch_excerpt(chunk, ShardIndex(slot)))).await;
        let data: Vec<_> = read.iter().take(scheme.data_shards()).flatten().collect();
        let excerpts: Vec<_> = data.iter().map(|(_, excerpt)| &excerpt[..]).collect();
        let tag = data.first().map(|(header, _)| header.tag).filter(|tag| data.iter().all(|(it, _)| it.tag == *tag));
        let name = tag.and_then(|tag| {
            excerpt::chunk_digest_from_excerpts(scheme, chunk.plain_bytes, &excerpts, &GcmTag::new(tag))
        });
        // If all answered, one is wrong, and the nearest shards alone might decode without showing which.
        name == Some(chunk.entry.name)
            || (data.len() < scheme.data_shards() && self.read_sealed_chunk(chunk).await.is_ok())
    }

    async fn fetch_excerpt(&self, chunk: &StoredChunk, slot: ShardIndex) -> Option<(ShardHeader, Bytes)> {
        let place = chunk.volume.slots[usize::from(slot.0)];
        let address = chunk.address(slot);
        let now = self.system.clock.boottime_ms();
        let answers = self.health.is_up(place.node, now) && !self.health.has_unanswered_read(place.disk, now);
        let store = self.shards.store_of_node(place.node)?;
        if !answers {
            return None;
        }
        let transfer = TransferProgress::begin(self.priority);
        match transfer.run_with_idle_timeout(EXCERPT_SILENCE, store.excerpt(place.disk, &address, &transfer)).await {
            Some(Ok(read)) if chunk.is_claimed_by(&read.0) => return Some(read),
            Some(Ok(_)) => self.report_bad_shard(chunk, slot, FaultKind::Lying),
            // This says nothing about the shard.
            Some(Err(GetError::Unavailable { .. })) => {}
            Some(Err(_)) if chunk.bad.contains(&slot) => {}
            Some(Err(error)) => self.report_fault_from_fetch_error(chunk, slot, &error),
            None => self.health.note_read_unanswered(place.disk, self.system.clock.boottime_ms()),
        }
        None
    }
}
