//! One archive as this node works for it, and what all its jobs share.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use strongroom_codec::seal::{GcmTag, SealedChunk, TAG_BYTES};
use strongroom_custody::{
    Actor, Command,
    archive::{
        ArchiveRow, Register,
        copies::{COPIES, PACKS},
        notes::{Note, NoteArchive},
    },
    base::clock,
    item::ITEMS,
    keeping::retention::Keepers,
};
use strongroom_engine::{Catalog, Snapshot, StoredChunk, catalog::broken, last_source::LastSource};
use strongroom_types::{
    ArchiveSettings, ItemId, RecordSeq, Refusal, UnixMillis, limits, msg,
    rows::{RowError, Rows},
};
use tokio::time::Instant;

use crate::{
    layout::Names,
    run::Host,
    targets::{Target, trouble},
};

pub(crate) const DAY_MS: i64 = 24 * 3600 * 1000;

pub(crate) struct Site {
    pub(crate) host: Arc<Host>,
    pub(crate) id: RecordSeq,
    pub(crate) settings: ArchiveSettings,
    pub(crate) names: Names,
    pub(crate) target: Arc<dyn Target>,
}

/// This node's part of a job that `count` nodes do.
#[derive(Clone, Copy)]
pub(crate) struct Share {
    pub(crate) index: u64,
    pub(crate) count: u64,
}

/// Why a step ended.
pub(crate) struct Stop(pub(crate) Refusal);

/// A job for one archive.
#[async_trait]
pub(crate) trait Job: Send {
    /// Does some work, and answers how long to pause.
    async fn step(&mut self, site: &Arc<Site>, share: Share) -> Result<Duration, Stop>;
}

/// Between two looks for work.
pub(crate) const IDLE: Duration = Duration::from_secs(1);

impl From<Refusal> for Stop {
    fn from(refusal: Refusal) -> Self {
        Self(refusal)
    }
}

impl From<RowError> for Stop {
    fn from(error: RowError) -> Self {
        Self(broken(&error))
    }
}

impl Share {
    pub(crate) const fn has(self, number: u64) -> bool {
        number % self.count == self.index
    }
}

impl Site {
    /// The rows as this node has them, and the archive's own.
    pub(crate) fn rows(&self) -> Result<(Snapshot, ArchiveRow), Stop> {
        let rows = self.host.catalog.read_here()?;
        let row = Register::read(&*rows)?.by_id(self.id)?.clone();
        Ok((rows, row))
    }

    /// By this machine's clock, as locks count.
    pub(crate) fn now(&self) -> UnixMillis {
        self.host.system.clock.wall()
    }

    /// As rows count, which is ahead in a trial cluster.
    pub(crate) fn cluster_now(&self, rows: &dyn Rows) -> Result<UnixMillis, RowError> {
        Ok(clock::read(rows)?.bounded_wall(self.now()))
    }

    /// Commits a note, and waits until this node's rows show it.
    pub(crate) async fn note(&self, note: Note) -> Result<(), Refusal> {
        let command = Command::from(Box::new(NoteArchive { archive: self.id, note }));
        self.host.catalog.submit(Actor::Node(self.host.node), command.into(), None).await?;
        self.host.catalog.read().await.map(drop)
    }

    /// Refuses a place without this archive's heads: an empty mount point, another disk, another bucket.
    pub(crate) async fn confirm(&self) -> Result<(), Refusal> {
        match self.target.has_any(&self.names.heads()).await? {
            true => Ok(()),
            false => {
                Err(trouble(msg!("archive-not-at-place", place = self.settings.place), msg!("hint-archive-bring-back")))
            }
        }
    }

    /// Pauses after bytes have moved since `began`: to keep the rate, and for as long as that took while people use this node.
    pub(crate) async fn pace(&self, share: Share, bytes: usize, began: Instant) {
        let due_us = (bytes as u64 * share.count * 1_000_000).checked_div(self.settings.bytes_per_second);
        let for_rate = Duration::from_micros(due_us.unwrap_or(0)).saturating_sub(began.elapsed());
        let for_others = if self.host.engine.is_busy() { began.elapsed().min(IDLE) } else { Duration::ZERO };
        let pause = for_rate.max(for_others);
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
    }

    /// What stands in the place of a chunk; none where its pack is missing or too short.
    pub(crate) async fn read(&self, chunk: &StoredChunk) -> Result<Option<SealedChunk>, Stop> {
        let (object, offset_bytes) = {
            let (rows, index) = (self.host.catalog.read_here()?, chunk.index.0);
            let extents = COPIES.read(&*rows, &(self.id, chunk.item))?.map(|row| row.extents).unwrap_or_default();
            let extent = extents.iter().find(|extent| (extent.first..extent.first + extent.chunks).contains(&index));
            let Some(extent) = extent else { return Ok(None) };
            let Some(pack) = PACKS.read(&*rows, &(self.id, extent.pack))? else { return Ok(None) };
            let before_bytes = (index - extent.first) * (limits::CHUNK_BYTES + TAG_BYTES) as u64;
            (self.names.pack(pack.id, &pack.version), extent.offset_bytes + before_bytes)
        };
        let Some(mut bytes) = self.target.read(&object, offset_bytes, chunk.plain_bytes + TAG_BYTES).await? else {
            return Ok(None);
        };
        let tag = GcmTag::new(*bytes.last_chunk().expect("a tag was read"));
        bytes.truncate(chunk.plain_bytes);
        Ok(Some(
            tokio::task::spawn_blocking(move || SealedChunk::of(bytes, tag)).await.map_err(|error| broken(&error))?,
        ))
    }
}

#[async_trait]
impl LastSource for Site {
    async fn chunk(&self, chunk: &StoredChunk) -> Result<SealedChunk, Refusal> {
        let found =
            self.read(chunk).await.map_err(|Stop(refusal)| refusal)?.filter(|sealed| sealed.name == chunk.entry.name);
        found.ok_or_else(|| {
            trouble(msg!("archive-chunk-damaged", item = chunk.item, chunk = chunk.index), msg!("hint-archive-verify"))
        })
    }
}

pub(crate) fn is_held(rows: &dyn Rows, keepers: &Keepers<'_, dyn Rows + '_>, id: ItemId) -> Result<bool, RowError> {
    let Some(item) = ITEMS.read(rows, &id)? else { return Ok(false) };
    Ok(!keepers.holds(id, &item)?.is_empty())
}
