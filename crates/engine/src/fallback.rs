//! Where a chunk can be had when too few of its shards are left.

use async_trait::async_trait;
use strongroom_codec::seal::SealedChunk;
use strongroom_machine::StoredChunk;
use strongroom_types::Refusal;
use tokio::time::Instant;

#[async_trait]
pub trait FallbackChunkSource: Send + Sync {
    /// Reads this source's copy of a chunk.
    async fn chunk(&self, chunk: &StoredChunk) -> Result<SealedChunk, Refusal>;

    /// When it last received a part of a chunk, if it can tell.
    fn moved_at(&self) -> Option<Instant> {
        None
    }
}
