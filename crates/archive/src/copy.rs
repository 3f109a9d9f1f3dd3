//! Copies the chunks of queued items into packs, held items first. This needs no key.
//!
//! A large item gets its own packs, and small items share one. A pack exists for the cluster once its note is
//! committed, so a crash wastes one pack.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use async_trait::async_trait;
use bytes::Bytes;
use futures::{StreamExt, stream};
use strongroom_custody::{
    archive::{
        copies::{COPIES, CopyRow, CopyState, PackExtent, PackRow, QUEUE},
        notes::ArchiveEvent,
    },
    retention::ReasonsToKeep,
};
use strongroom_engine::last_source;
use strongroom_machine::StoredChunk;
use strongroom_types::{ItemId, Priority, limits, rows::Rows};
use tokio::{task::JoinSet, time::Instant};

use crate::{
    locks,
    site::{DAY_MS, IDLE, Job, Share, Site, is_item_under_hold},
    stop::Stop,
};

/// An item of this size shares no pack, so that its disposal frees its space.
const LARGE_BYTES: u64 = 32 << 20;
/// A pack of small items is full at this many bytes or items.
const SHARED_BYTES: u64 = 128 << 20;
const SHARED_ITEMS: usize = 500;
/// A gibibyte.
const PACK_CHUNKS_MAX: usize = 256;
/// Queue entries that one step scans.
const LOOKED_MAX: usize = 4 * limits::PAGE_ROWS_MAX;
const READ_AHEAD: usize = 2;
/// Backoff for an item that could not be read.
const REST: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(crate) struct Copier {
    /// The cursor of the search for items under a hold.
    held_after: Option<Vec<u8>>,
    resting: BTreeMap<ItemId, Instant>,
}

type Queued = (ItemId, CopyRow);

#[async_trait]
impl Job for Copier {
    async fn step(&mut self, site: &Arc<Site>, share: Share) -> Result<Duration, Stop> {
        self.resting.retain(|_, since| since.elapsed() < REST);
        let (chunks, until) = {
            let (rows, _) = site.snapshot_and_row()?;
            let chosen = self.choose_pack_items(site, &*rows, share)?;
            let items: Vec<_> = chosen.iter().map(|(item, _)| *item).collect();
            let mut chunks = Vec::new();
            for (item, row) in chosen {
                let left = last_source::load_item_chunks(&*rows, item)?
                    .into_iter()
                    .filter(|chunk| chunk.index.0 >= row.packed_chunk_count());
                chunks.extend(left.take(PACK_CHUNKS_MAX));
            }
            (
                chunks,
                locks::wanted_lock_times(
                    &*rows,
                    &ReasonsToKeep::load(&*rows as &dyn Rows)?,
                    &items,
                    site.now_for_locks(),
                )?
                .until,
            )
        };
        if chunks.is_empty() {
            return Ok(IDLE);
        }
        let until = site.settings.bucket_retention_ms.map_or(until, |kept_ms| site.now_for_locks().plus_ms(kept_ms));
        site.require_archive_present().await?;
        let id =
            ((site.now_for_locks().0 / DAY_MS).unsigned_abs(), u64::from_be_bytes(site.host.system.random_bytes()));
        // Each read holds shards and their chunk, and one chunk is being written.
        let _memory = site.charge_memory_budget(2 * READ_AHEAD + 1);
        let mut upload = site.target.create(&site.names.pack_object(id, "").name, until).await?;
        let mut items = Vec::new();
        let mut extents = Vec::<PackExtent>::new();
        let mut offset_bytes = 0;
        let mut reads = stream::iter(chunks).map(|chunk| spawn_chunk_read(site, chunk)).buffered(READ_AHEAD).boxed();
        let mut began = Instant::now();
        while let Some((chunk, bytes)) = reads.next().await {
            let pieces = match bytes {
                Some(pieces) if !self.resting.contains_key(&chunk.item) => pieces,
                _ => {
                    self.resting.insert(chunk.item, Instant::now());
                    continue;
                }
            };
            match extents.last_mut() {
                Some(extent) if items.last() == Some(&chunk.item) => extent.chunks += 1,
                _ => {
                    items.push(chunk.item);
                    extents.push(PackExtent { pack: id, offset_bytes, first: chunk.index.0, chunks: 1 });
                }
            }
            for piece in pieces {
                offset_bytes += piece.len() as u64;
                upload.write(piece).await?;
            }
            site.throttle(share, chunk.plain_bytes, began).await;
            began = Instant::now();
        }
        // An item may have been withheld as a secret meanwhile. An unfinished pack is not locked, and is discarded.
        let rows = site.host.catalog.read().await?;
        for item in &items {
            if COPIES.read(&*rows, &(site.id, *item))?.is_some_and(|row| row.state == CopyState::Withheld) {
                return Ok(Duration::ZERO);
            }
        }
        drop(rows);
        if !items.is_empty() {
            let version = upload.finish().await?.version;
            site.require_archive_present().await?;
            site.commit_event(ArchiveEvent::Packed(PackRow { id, version, locked_until: until, items }, extents))
                .await?;
        }
        Ok(Duration::ZERO)
    }
}

impl Copier {
    /// The items of the next pack. Empty if it is worth waiting for more.
    fn choose_pack_items(&mut self, site: &Site, rows: &dyn Rows, share: Share) -> Result<Vec<Queued>, Stop> {
        let (first, _) = self.read_queue_page(site, rows, share, None)?;
        let (large, small): (Vec<_>, Vec<_>) = first.iter().partition(|(_, row)| row.size_bytes >= LARGE_BYTES);
        let due = site.cluster_now(rows)?.plus_ms(-site.settings.every_ms / 2);
        let is_full =
            small.len() >= SHARED_ITEMS || small.iter().map(|(_, row)| row.size_bytes).sum::<u64>() >= SHARED_BYTES;
        let is_small_due = is_full || small.iter().any(|(_, row)| row.since <= due);
        if large.is_empty() && !is_small_due {
            return Ok(Vec::new());
        }
        let (page, next) = self.read_queue_page(site, rows, share, self.held_after.as_deref())?;
        let keepers = ReasonsToKeep::load(rows)?;
        let mut held = Vec::new();
        for (item, row) in page {
            held.extend(is_item_under_hold(rows, &keepers, item)?.then_some((item, row)));
        }
        if !held.is_empty() {
            return Ok(select_for_one_pack(held));
        }
        self.held_after = next;
        Ok(select_for_one_pack(
            first.into_iter().filter(|(_, row)| is_small_due || row.size_bytes >= LARGE_BYTES).collect(),
        ))
    }

    /// This node's items in one page of the queue, and the cursor for the next page.
    fn read_queue_page(
        &self,
        site: &Site,
        rows: &dyn Rows,
        share: Share,
        after: Option<&[u8]>,
    ) -> Result<(Vec<Queued>, Option<Vec<u8>>), Stop> {
        let page = QUEUE.scan(rows, &site.id, after, LOOKED_MAX)?;
        let mut found = Vec::new();
        for (key, item) in &page {
            let is_ours =
                key.last_chunk().is_some_and(|number| share.includes_work_number(u64::from_be_bytes(*number)));
            if is_ours && !self.resting.contains_key(item) {
                found.extend(COPIES.read(rows, &(site.id, *item))?.map(|row| (*item, row)));
            }
        }
        Ok((found, page.get(LOOKED_MAX - 1).map(|(key, _)| key.clone())))
    }
}

/// The first item alone if it is large, and else the small ones that fit.
fn select_for_one_pack(mut queued: Vec<Queued>) -> Vec<Queued> {
    if queued.first().is_some_and(|(_, row)| row.size_bytes >= LARGE_BYTES) {
        queued.truncate(1);
        return queued;
    }
    let mut size_bytes = 0;
    let fits = |(_, row): &Queued| {
        let before = size_bytes;
        size_bytes += row.size_bytes;
        before < SHARED_BYTES
    };
    queued.into_iter().filter(|(_, row)| row.size_bytes < LARGE_BYTES).take_while(fits).take(SHARED_ITEMS).collect()
}

/// Reads a chunk's ciphertext and tag. It runs as its own task, so that a slow target does not make it time out.
fn spawn_chunk_read(
    site: &Site,
    chunk: StoredChunk,
) -> impl Future<Output = (StoredChunk, Option<[Bytes; 2]>)> + use<> {
    let mut task = JoinSet::new();
    let engine = site.host.engine.with_priority(Priority::Background);
    let asked = chunk.clone();
    task.spawn(async move { engine.read_sealed_chunk(&asked).await.ok() });
    async move {
        let read = task.join_next().await.and_then(Result::ok).flatten();
        (chunk, read.map(|read| [read.sealed.freeze(), Bytes::copy_from_slice(read.tag.as_bytes())]))
    }
}
