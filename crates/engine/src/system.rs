//! The engine of one node, with the clock and randomness that its use cases work with.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use strongroom_types::{Clock, KeyHash, NodeId, Priority, limits};
use tokio::sync::Semaphore;

use crate::{
    background::BackgroundMemory,
    bad_shards::BadShards,
    cache::OpenVolumeCache,
    catalog::Catalog,
    first_streams::FirstStreams,
    health::PeerHealth,
    lines::Lines,
    permits::{CALLERS_TOLD_MAX, Caller, Permits},
    shards::ShardStores,
    turns::Turns,
};

/// Fills a buffer with random bytes fit for keys.
pub type FillRandom = dyn Fn(&mut [u8]) + Send + Sync;

/// Time and randomness, injected.
#[derive(Clone)]
pub struct ClockAndRandom {
    /// Clocks of this machine.
    pub clock: Arc<dyn Clock>,
    /// Fills a buffer with random bytes fit for keys.
    pub random: Arc<FillRandom>,
}

impl ClockAndRandom {
    /// Random bytes.
    #[must_use]
    pub fn random_bytes<const N: usize>(&self) -> [u8; N] {
        let mut bytes = [0; N];
        (self.random)(&mut bytes);
        bytes
    }
}

/// Up to this size, work on a chunk takes less time than handing it to another thread and back.
const INLINE_BYTES_MAX: usize = 64 << 10;

/// Runs `work` on a blocking thread, or inline for a small chunk. Hashing, encrypting and encoding a full chunk take
/// milliseconds of CPU, which must not block the threads that serve connections.
pub(crate) async fn run_blocking_if_large<T: Send + 'static>(
    bytes: usize,
    work: impl FnOnce() -> T + Send + 'static,
) -> T {
    if bytes <= INLINE_BYTES_MAX {
        return work();
    }
    tokio::task::spawn_blocking(work).await.expect("hashing, sealing and encoding do not panic")
}

/// The use cases of one node.
#[derive(Clone)]
pub struct Engine {
    pub(crate) node: NodeId,
    /// Of the transfers that this clone begins.
    pub(crate) priority: Priority,
    /// Whose share this clone's read-backs count against.
    pub(crate) caller: Caller,
    pub(crate) lines: Arc<Lines>,
    pub(crate) catalog: Arc<dyn Catalog>,
    pub(crate) shards: Arc<ShardStores>,
    pub(crate) system: ClockAndRandom,
    pub(crate) health: Arc<PeerHealth>,
    pub(crate) faults: Arc<BadShards>,
    pub(crate) volumes: Arc<OpenVolumeCache>,
    pub(crate) turns: Arc<Turns>,
    pub(crate) checks: Arc<crate::loss_checks::Checks>,
    pub(crate) first_streams: Arc<FirstStreams>,
    pub(crate) unsealed: Arc<crate::unsealed::Unsealed>,
    pub(crate) last_source: Arc<std::sync::OnceLock<Arc<dyn crate::fallback::FallbackChunkSource>>>,
    /// One permit for each chunk in memory for an upload, read, check or recovery.
    pub(crate) chunks: Arc<Permits>,
    /// A second permit for each chunk of an upload stream. Reads have timeouts, and skip these.
    pub(crate) streamed_chunks: Arc<Permits>,
    /// The same for small originals, whose calls cannot wait for as long as a full chunk may take.
    pub(crate) small_chunks: Arc<Permits>,
    /// One permit for each upload that is being opened. With short films the metadata is the limit, and not the chunks.
    pub(crate) openings: Arc<Permits>,
    /// One permit for each file whose facts are being read. Its holder may wait for a chunk's permit, and never the reverse.
    pub(crate) parsers: Arc<Permits>,
    /// The same for originals that are in memory, which must not wait behind chunks that are read back.
    pub(crate) small_parsers: Arc<Permits>,
    /// One permit for each chunk that meets its policy and stays in memory for its late puts.
    pub(crate) late_chunks: Arc<Semaphore>,
    pub(crate) repair_memory: Arc<crate::repair::memory::Memory>,
    pub(crate) background_memory: BackgroundMemory,
    /// One permit for each further chunk that a fast read fetches ahead.
    pub(crate) spare_chunks: Arc<Semaphore>,
}

impl Engine {
    #[must_use]
    pub fn new(
        node: NodeId,
        catalog: Arc<dyn Catalog>,
        shards: Arc<ShardStores>,
        system: ClockAndRandom,
        health: Arc<PeerHealth>,
    ) -> Self {
        let lines = Arc::new(Lines::new(node));
        Self {
            node,
            priority: Priority::Foreground,
            caller: None,
            volumes: Arc::new(OpenVolumeCache::new(
                Arc::clone(&catalog),
                Arc::clone(&health),
                node,
                Arc::clone(&lines),
            )),
            lines,
            catalog,
            shards,
            system,
            health,
            faults: Arc::new(BadShards::default()),
            turns: Arc::default(),
            checks: Arc::default(),
            first_streams: Arc::default(),
            unsealed: Arc::default(),
            last_source: Arc::default(),
            repair_memory: Arc::default(),
            background_memory: BackgroundMemory::default(),
            chunks: Permits::fixed(limits::GATEWAY_CHUNKS_IN_FLIGHT),
            streamed_chunks: Permits::adaptive(limits::GATEWAY_CHUNKS_IN_FLIGHT),
            small_chunks: Permits::adaptive(limits::GATEWAY_CHUNKS_IN_FLIGHT),
            openings: Permits::adaptive(limits::GATEWAY_CHUNKS_IN_FLIGHT),
            parsers: Permits::fixed(strongroom_media::FILES_AT_ONCE / 2),
            small_parsers: Permits::fixed(strongroom_media::FILES_AT_ONCE / 2),
            late_chunks: Arc::new(Semaphore::new(limits::GATEWAY_LATE_CHUNKS)),
            spare_chunks: Arc::new(Semaphore::new(crate::read::ahead::SPARE_CHUNKS)),
        }
    }

    /// This engine for work of another priority.
    #[must_use]
    pub fn with_priority(&self, priority: Priority) -> Self {
        Self { priority, ..self.clone() }
    }

    /// This engine for the disks of another node, in whose name `catalog` commits. Limits and lines stay shared.
    #[must_use]
    pub fn acting_for_node(&self, node: NodeId, catalog: Arc<dyn Catalog>) -> Self {
        Self { node, catalog, ..self.clone() }
    }

    /// This engine for the read-backs of one client.
    #[must_use]
    pub fn charged_to_client(&self, key: KeyHash) -> Self {
        Self { caller: Some(key), ..self.clone() }
    }

    #[must_use]
    pub fn lines(&self) -> &Lines {
        &self.lines
    }

    /// A short tag for each client whose uploads are being opened or stored here.
    #[must_use]
    pub fn uploader_tags(&self) -> Vec<u32> {
        let tags: BTreeSet<_> =
            self.streamed_chunks.active_caller_tags().into_iter().chain(self.openings.active_caller_tags()).collect();
        tags.into_iter().take(CALLERS_TOLD_MAX).collect()
    }

    /// At how many other nodes each of them uploads. It gets that much less here.
    pub fn set_other_node_counts_by_uploader(&self, nodes: HashMap<u32, u64>) {
        self.openings.set_other_node_counts_by_caller(nodes.clone());
        self.streamed_chunks.set_other_node_counts_by_caller(nodes);
    }

    #[must_use]
    pub fn catalog(&self) -> &Arc<dyn Catalog> {
        &self.catalog
    }

    #[must_use]
    pub const fn background_memory(&self) -> &BackgroundMemory {
        &self.background_memory
    }

    /// Bad shards that reads have found.
    #[must_use]
    pub fn bad_shards(&self) -> &Arc<BadShards> {
        &self.faults
    }

    /// Whether this node is uploading, reading, checking or recovering a chunk now.
    #[must_use]
    pub fn is_busy(&self) -> bool {
        self.chunks.is_busy()
    }

    #[must_use]
    pub fn health(&self) -> &Arc<PeerHealth> {
        &self.health
    }
}
