//! The fallback for a chunk with too few shards: an archive. Its bytes are used only if they match the chunk's name in
//! the manifest.

use std::sync::Arc;

use strongroom_codec::seal::{self, ChunkPosition, ItemKey, SealedChunk};
use strongroom_machine::StoredChunk;
use strongroom_types::{ItemId, RecordSeq, Refusal, rows::Rows};
use tokio::time::Instant;

use crate::{Engine, read::Original};

pub use crate::fallback::FallbackChunkSource;

/// Every chunk of a sealed item, in order.
pub fn load_item_chunks(rows: &dyn Rows, item: ItemId) -> Result<Vec<StoredChunk>, Refusal> {
    Original::load_sealed(rows, item)?.chunks()
}

/// Decrypts a chunk from a source. None if authentication fails.
#[must_use]
pub fn decrypt_chunk(chunk: &StoredChunk, key: &ItemKey, sealed: SealedChunk) -> Option<bytes::Bytes> {
    let at = ChunkPosition { item: chunk.item, upload_epoch: chunk.upload_epoch, index: chunk.index };
    seal::decrypt_chunk(key, at, chunk.plain_bytes, sealed.bytes.into(), &sealed.tag).ok()
}

impl Engine {
    /// Lets reads fall back on `source`. Only the first call counts.
    pub fn set_fallback_source(&self, source: Arc<dyn FallbackChunkSource>) {
        let _ = self.last_source.set(source);
    }

    /// Whether bytes for a reader have come from that source since then.
    #[must_use]
    pub fn has_fallen_back_since(&self, then: Instant) -> bool {
        self.last_source.get().and_then(|source| source.moved_at()) > Some(then)
    }

    /// Recovers the lost chunks of an item from an archive. This needs no key.
    pub async fn recover_from_archive(
        &self,
        item: ItemId,
        archive: RecordSeq,
        source: &dyn FallbackChunkSource,
    ) -> Result<(), Refusal> {
        self.rewrite_lost_chunks(item, Source::Archive(archive, source)).await
    }

    pub(crate) async fn fetch_fallback_chunk(&self, chunk: &StoredChunk) -> Option<SealedChunk> {
        self.last_source.get()?.chunk(chunk).await.ok().filter(|sealed| sealed.name == chunk.entry.name)
    }
}

/// Where lost chunks come from.
#[derive(Clone, Copy)]
pub(crate) enum Source<'a> {
    /// The second upload of the item with its key, that upload's chunks, and the item's key.
    Upload {
        copy: (ItemId, &'a ItemKey),
        chunks: &'a Original,
        key: &'a ItemKey,
    },
    Archive(strongroom_types::RecordSeq, &'a dyn crate::fallback::FallbackChunkSource),
}
