//! Re-encodes footage from narrow volumes into its class's scheme. This needs no key, and keeps no state: a crash
//! repeats one step.
//!
//! The order is that of an upload: shards durable, then the manifest. The old shards stay for as long as a backup may
//! name them, because restored metadata would not know the new ones.

use std::collections::BTreeMap;

use futures::{StreamExt, stream};
use strongroom_codec::seal::SealedChunk;
use strongroom_custody::{
    Actor, Command,
    item::{
        ITEMS, loss,
        manifest::{self, CommittedChunks, ManifestRun},
    },
    relocation::{self, ReencodeChunks},
};
use strongroom_machine::{
    StoredChunk,
    error::internal_refusal,
    reencoding::{is_better_volume, may_enter_stage, no_better_volume_refusal},
};
use strongroom_topology::{
    self as topology, VolumeRow, moves,
    narrow::{self, Stage},
    read,
};
use strongroom_types::{
    DiskId, ItemId, Priority, Refusal, UnixMillis, VolumeId, limits,
    rows::{RowError, Rows},
};
use tokio::time::Instant;

use crate::{
    Engine,
    chunk_id::ChunkId,
    place,
    repair::{ForegroundLoad, pause_if_busy},
};

/// Searching a growing volume takes at most 1/`SEARCH_PARTS` of the time.
const SEARCH_PARTS: u32 = 100;
/// Chunks that an idle node works on at once.
const AT_ONCE: usize = 2;

/// One node's share of the re-encoding, and its limits.
pub struct ReencodingShare<'a> {
    /// Whether an item is assigned to this node. If two nodes take the same item, the slower one's commit is refused.
    pub takes: &'a (dyn Fn(ItemId) -> bool + Sync),
    /// Whether these disks can take another chunk now. Otherwise the work ends.
    pub has_room: &'a (dyn Fn(&[DiskId]) -> bool + Sync),
    pub is_busy: &'a ForegroundLoad,
}

/// Replicated (1+m) volumes in which no large chunk was found, each with its size then and the earliest next search.
#[derive(Default)]
pub struct VolumesWithoutLargeChunks(BTreeMap<VolumeId, (u64, Instant)>);

impl Engine {
    /// Closes the narrow volumes, so that nodes empty them.
    pub async fn close_narrow_volumes(&self, searched: &mut VolumesWithoutLargeChunks) -> Result<(), Refusal> {
        for volume in self.read_rows(narrow::volumes_to_reencode)? {
            let is_searched = searched
                .0
                .get(&volume.id)
                .is_some_and(|(bytes, again)| *bytes == volume.user_bytes || Instant::now() < *again);
            if is_searched || self.read_rows(|rows| narrow::reencoding_of_volume(rows, volume.id))?.is_some() {
                continue;
            }
            let began = Instant::now();
            if !volume.scheme.keeps_whole_chunks() || self.has_large_chunk(&volume).await? {
                self.commit_volume_stage(volume.id, Stage::Leaving).await?;
            }
            searched.0.insert(volume.id, (volume.user_bytes, began + began.elapsed() * SEARCH_PARTS));
        }
        Ok(())
    }

    /// Retires the empty volumes, and releases those whose shards are no longer needed.
    pub async fn retire_and_release_volumes(&self) -> Result<(), Refusal> {
        for row in self.read_rows(narrow::read_reencodings)? {
            let next = match row.stage {
                Stage::Leaving => Stage::Retired(UnixMillis::default()),
                Stage::Retired(_) => Stage::Released,
                Stage::Released => continue,
            };
            if self.read_rows(|rows| may_enter_stage(rows, row.volume, next))? {
                self.commit_volume_stage(row.volume, next).await?;
            }
        }
        Ok(())
    }

    /// Makes one pass over the volumes that are being emptied. An unreadable chunk is left for the next pass.
    pub async fn run_reencoding_pass(&self, worker: &ReencodingShare<'_>) -> Result<(), Refusal> {
        for volume in self.read_rows(narrow::volumes_to_reencode)? {
            if self.read_rows(|rows| {
                Ok(narrow::reencoding_of_volume(rows, volume.id)?.is_none()
                    || moves::remaining_redundancy(rows, volume.id)?.is_none())
            })? {
                continue;
            }
            let mut after = None;
            while let Some(item) = self.read_rows(|rows| manifest::items_in_volume(rows, volume.id, after, 1))?.pop() {
                after = Some(item);
                tokio::task::yield_now().await;
                if (worker.takes)(item) {
                    for step in
                        self.read_rows(|rows| movable_chunks(rows, volume.id, item))?.chunks(limits::PROGRESS_CHUNKS)
                    {
                        self.reencode_and_commit_chunks(worker, step).await?;
                    }
                }
            }
        }
        Ok(())
    }

    async fn reencode_and_commit_chunks(
        &self,
        worker: &ReencodingShare<'_>,
        chunks: &[StoredChunk],
    ) -> Result<(), Refusal> {
        let item = chunks[0].item;
        let from = chunks[0].volume.id;
        let at_once = if (worker.is_busy)() { 1 } else { AT_ONCE };
        let stores: Vec<_> = chunks.iter().map(|chunk| self.rewrite_in_wide_volume(worker, chunk)).collect();
        let mut stores = stream::iter(stores).buffered(at_once);
        let mut runs = Vec::new();
        let mut bytes = 0;
        let mut failed = Ok(());
        for chunk in chunks {
            match stores.next().await.expect("each chunk has a result") {
                Ok(Some(run)) => {
                    runs.push(run);
                    bytes += chunk.plain_bytes as u64;
                }
                Ok(None) => {}
                Err(refusal) => {
                    failed = Err(refusal);
                    break;
                }
            }
        }
        drop(stores);
        if !runs.is_empty() {
            self.commit_relocation(item, ReencodeChunks { item, from, step: CommittedChunks { runs }, bytes }.into())
                .await?;
        }
        failed
    }

    /// Commits the new locations of chunks. Returns false if another node or a disposal came first.
    pub(crate) async fn commit_relocation(&self, item: ItemId, command: Command) -> Result<bool, Refusal> {
        match self.catalog.submit(Actor::Node(self.node), command.into(), None).await {
            Err(refusal) if refusal.reason == relocation::overtaken_refusal(item).reason => Ok(false),
            other => other.map(|_| true),
        }
    }

    /// None if the chunk cannot be read now.
    async fn rewrite_in_wide_volume(
        &self,
        worker: &ReencodingShare<'_>,
        chunk: &StoredChunk,
    ) -> Result<Option<ManifestRun>, Refusal> {
        let began = Instant::now();
        let id = ChunkId { item: chunk.item, epoch: chunk.upload_epoch, index: chunk.index };
        let volume = self
            .volumes
            .pick_open_volume(chunk.plain_bytes, id.volume_selector(), self.system.clock.boottime_ms())
            .await?;
        let has_room = (worker.has_room)(&volume.row.slots.iter().map(|slot| slot.disk).collect::<Vec<_>>());
        if !has_room || !self.read_rows(|rows| is_better_volume(rows, chunk, volume.row.id))? {
            // Nodes may have joined since this node asked for volumes.
            self.volumes.clear();
            return Err(no_better_volume_refusal());
        }
        let engine = self.with_priority(Priority::Background);
        // The old shards, the chunk, and the new shards.
        let _memory = self.background_memory.track_bytes(4 * chunk.plain_bytes);
        let Ok(read) = engine.read_sealed_chunk(chunk).await else { return Ok(None) };
        let sealed = SealedChunk::with_known_name(chunk.entry.name, read.sealed, read.tag);
        let placed = engine.place_in_volume(&[(id, sealed.clone())], &volume, false).await?;
        drop(sealed);
        pause_if_busy(worker.is_busy, began).await;
        Ok(Some(place::single_chunk_run(id.epoch, id.index, chunk.entry, &placed)))
    }

    async fn has_large_chunk(&self, volume: &VolumeRow) -> Result<bool, Refusal> {
        let mut after = None;
        while let Some(item) = self.read_rows(|rows| manifest::items_in_volume(rows, volume.id, after, 1))?.pop() {
            let chunks = self.read_rows(|rows| StoredChunk::load_all_in_volume(rows, volume, item))?;
            if chunks.iter().any(|chunk| chunk.plain_bytes > limits::WHOLE_CHUNK_BYTES_MAX) {
                return Ok(true);
            }
            after = Some(item);
            tokio::task::yield_now().await;
        }
        Ok(false)
    }

    async fn commit_volume_stage(&self, volume: VolumeId, stage: Stage) -> Result<(), Refusal> {
        let command = topology::Command::AdvanceReencoding(volume, stage);
        self.catalog.submit(Actor::Node(self.node), command.into(), None).await.map(drop)
    }

    /// Reads this node's rows, and holds no snapshot afterwards.
    pub(crate) fn read_rows<T>(&self, read: impl FnOnce(&dyn Rows) -> Result<T, RowError>) -> Result<T, Refusal> {
        read(&*self.catalog.read_here()?).map_err(internal_refusal)
    }
}

/// An item's chunks in a volume that can be re-encoded. An upload must first be sealed, and a lost chunk recovered.
fn movable_chunks(rows: &dyn Rows, volume: VolumeId, item: ItemId) -> Result<Vec<StoredChunk>, RowError> {
    let (Some(volume), Some(_)) = (read::volume(rows, volume)?, ITEMS.read(rows, &item)?) else {
        return Ok(Vec::new());
    };
    let mut chunks = StoredChunk::load_all_in_volume(rows, &volume, item)?;
    let lost = loss::LOSSES.read(rows, &item)?;
    chunks.retain(|chunk| lost.as_ref().is_none_or(|lost| !lost.chunks.contains(chunk.index)));
    Ok(chunks)
}
