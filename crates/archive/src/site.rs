//! One archive as this node serves it, and the state that its jobs share.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use async_trait::async_trait;
use strongroom_codec::seal::SealedChunk;
use strongroom_custody::{
    Actor, Command,
    archive::{
        ArchiveJob, ArchiveRegister, ArchiveRow,
        copies::{COPIES, PACKS, PackExtent, PackId},
        notes::{ArchiveEvent, NoteArchive},
    },
    base::clock,
    item::ITEMS,
    retention::ReasonsToKeep,
};
use strongroom_engine::{Snapshot, background::Counted, last_source::FallbackChunkSource};
use strongroom_machine::{StoredChunk, error::internal_refusal};
use strongroom_types::{
    ArchiveSettings, ItemId, Joint, Reason, RecordSeq, Refusal, Rule, UnixMillis, limits, msg,
    rows::{RowError, Rows},
};
use tokio::time::Instant;

use crate::{
    layout::Names,
    node::ArchivingNode,
    stop::Stop,
    targets::{BUFFERED_BYTES_MAX, Object, Target, lazy::LazyTarget, wrong_state_refusal},
};

pub(crate) use strongroom_types::time::DAY_MS;

pub(crate) struct Site {
    pub(crate) host: Arc<ArchivingNode>,
    pub(crate) id: RecordSeq,
    pub(crate) settings: ArchiveSettings,
    pub(crate) names: Names,
    pub(crate) target: Arc<dyn Target>,
    /// The same target, for opening it.
    pub(crate) lazy: Arc<LazyTarget>,
    pub(crate) damage: Mutex<Option<Damage>>,
}

/// The bad parts that this node's read-back of the metadata found last.
pub(crate) struct Damage {
    /// The archive's count of rewrites after they were reported.
    pub(crate) rewrites: u64,
    pub(crate) objects: BTreeSet<Object>,
}

/// This node's part of a job that `count` nodes do.
#[derive(Clone, Copy)]
pub(crate) struct Share {
    pub(crate) index: u64,
    pub(crate) count: u64,
    /// Whether this node is the first voter among them, which does what needs a key.
    pub(crate) leads: bool,
}

/// A job for one archive.
#[async_trait]
pub(crate) trait Job: Send {
    /// Does some work, and returns how long to pause.
    async fn step(&mut self, site: &Arc<Site>, share: Share) -> Result<Duration, Stop>;
}

/// A step ends after this many objects have failed. One bad object must not block those after it.
pub(crate) const FAILURES_MAX: usize = 10;
/// The polling interval of an idle job.
pub(crate) const IDLE: Duration = Duration::from_secs(1);

impl Share {
    pub(crate) const ALL: Self = Self { index: 0, count: 1, leads: true };

    pub(crate) const fn includes_work_number(self, number: u64) -> bool {
        number % self.count == self.index
    }
}

impl Site {
    /// A snapshot of the local replica, and this archive's row in it.
    pub(crate) fn snapshot_and_row(&self) -> Result<(Snapshot, ArchiveRow), Stop> {
        let rows = self.host.catalog.read_here()?;
        let row = ArchiveRegister::read(&*rows)?.find_by_id(self.id)?.clone();
        Ok((rows, row))
    }

    pub(crate) fn lock_damage(&self) -> MutexGuard<'_, Option<Damage>> {
        self.damage.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The time for locks. A bucket rejects a wrong clock, but a folder cannot: a clock that has jumped ahead would end
    /// all its locks and set new ones for years. After such a jump, a folder uses the time that the voters measured.
    pub(crate) fn now_for_locks(&self) -> UnixMillis {
        let wall = self.host.system.clock.wall();
        let clock = self.host.catalog.read_here().ok().and_then(|rows| clock::read(&*rows).ok());
        let measured = clock.as_ref().map(implied_wall_time);
        let has_jumped = |measured: &UnixMillis| wall.ms_since(*measured) > limits::CLOCK_APART_MS_MAX;
        measured.filter(|measured| !self.settings.is_bucket() && has_jumped(measured)).unwrap_or(wall)
    }

    /// The time beyond which a folder's lock on metadata must come from a start with wrong clocks. None until two
    /// offices have corrected that false outage and the clocks are right: clocks that are behind must shorten no lock.
    pub(crate) fn latest_plausible_key_lock(&self) -> Result<Option<UnixMillis>, Stop> {
        let clock = clock::read(&*self.host.catalog.read_here()?)?;
        let now = self.now_for_locks();
        let is_right = now.ms_since(implied_wall_time(&clock)).saturating_abs() <= limits::CLOCK_APART_MS_MAX;
        let latest = now.plus_ms(self.settings.key_lock_ms / 4 * 5 + limits::CLOCK_APART_MS_MAX);
        Ok((!self.settings.is_bucket() && clock.corrected_ms < 0 && is_right).then_some(latest))
    }

    /// The time as the rows count it, which is ahead in a trial cluster.
    pub(crate) fn cluster_now(&self, rows: &dyn Rows) -> Result<UnixMillis, RowError> {
        Ok(clock::read(rows)?.clamp_wall_time(self.now_for_locks()))
    }

    /// Commits a note, and waits until the local replica has applied it.
    pub(crate) async fn commit_event(&self, note: ArchiveEvent) -> Result<(), Refusal> {
        let command = Command::from(Box::new(NoteArchive { archive: self.id, note }));
        self.host.catalog.submit(Actor::Node(self.host.node), command.into(), None).await?;
        self.host.catalog.read().await.map(drop)
    }

    /// Commits and logs this node's failure in a job, or clears it, unless the rows already say so.
    pub(crate) async fn report_or_clear_trouble(&self, work: ArchiveJob, trouble: Option<Stop>) -> Result<(), Stop> {
        let told = trouble.map(|Stop(refusal)| Joint::Semicolon.join([refusal.message, refusal.remedy]).shortened(200));
        let row = self.snapshot_and_row()?.1;
        if row.troubles.get(&(self.host.node, work)) == told.as_ref() {
            return Ok(());
        }
        if let Some(told) = &told {
            tracing::warn!(archive = row.name, ?work, error = told.render_english(), "work for an archive waits");
        }
        Ok(self.commit_event(ArchiveEvent::Trouble(work, told)).await?)
    }

    /// Refuses a place without this archive's heads: an empty mount point, another disk, another bucket.
    pub(crate) async fn require_archive_present(&self) -> Result<(), Refusal> {
        if self.target.has_any(&self.names.heads_prefix()).await? { Ok(()) } else { Err(self.archive_absent_refusal()) }
    }

    pub(crate) fn archive_absent_refusal(&self) -> Refusal {
        wrong_state_refusal(msg!("archive-not-at-place", place = self.settings.place), msg!("hint-archive-bring-back"))
    }

    /// Counts the writing of one object in the node's memory budget, with the chunks that its writer holds.
    pub(crate) fn charge_memory_budget(&self, chunks: usize) -> Counted {
        let buffered_bytes = if self.settings.is_bucket() { BUFFERED_BYTES_MAX } else { 0 };
        self.host.engine.background_memory().track_bytes(chunks * limits::CHUNK_BYTES + buffered_bytes)
    }

    /// Throttles after a transfer that started at `began`, to keep the configured rate. On a busy node it pauses at
    /// least as long as the transfer took, up to `IDLE`.
    pub(crate) async fn throttle(&self, share: Share, bytes: usize, began: Instant) {
        let due_us = (bytes as u64 * share.count * 1_000_000).checked_div(self.settings.bytes_per_second);
        let for_rate = Duration::from_micros(due_us.unwrap_or(0)).saturating_sub(began.elapsed());
        let for_others = if self.host.engine.is_busy() { began.elapsed().min(IDLE) } else { Duration::ZERO };
        let pause = for_rate.max(for_others);
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
    }

    /// Reads a chunk from one extent, and verifies it against its name. None if it is missing or changed.
    pub(crate) async fn read_verified_chunk(
        &self,
        chunk: &StoredChunk,
        extent: PackExtent,
    ) -> Result<Option<SealedChunk>, Stop> {
        let Some(pack) = PACKS.read(&*self.host.catalog.read_here()?, &(self.id, extent.pack))? else {
            return Ok(None);
        };
        Ok(self.names.read_verified_chunk(&*self.target, chunk, (&pack, extent)).await?)
    }

    /// Where an item lies in a pack, unless that copy is known to be damaged.
    pub(crate) fn find_item_extent(&self, pack: PackId, item: ItemId) -> Result<Option<PackExtent>, Stop> {
        let row = COPIES.read(&*self.host.catalog.read_here()?, &(self.id, item))?;
        Ok(row.and_then(|row| row.extents.into_iter().find(|extent| extent.pack == pack)))
    }
}

#[async_trait]
impl FallbackChunkSource for Site {
    async fn chunk(&self, chunk: &StoredChunk) -> Result<SealedChunk, Refusal> {
        let row = COPIES.read(&*self.host.catalog.read_here()?, &(self.id, chunk.item)).map_err(internal_refusal)?;
        let places: Vec<_> = row.map(|row| row.extents_of_chunk(chunk.index.0).copied().collect()).unwrap_or_default();
        for extent in places {
            // Read twice, in case the target was only briefly unavailable.
            for _ in 0..2 {
                if let Some(sealed) = self.read_verified_chunk(chunk, extent).await.map_err(|Stop(refusal)| refusal)? {
                    return Ok(sealed);
                }
                self.require_archive_present().await?;
            }
            if self.find_item_extent(extent.pack, chunk.item).map_err(|Stop(refusal)| refusal)?.is_some() {
                self.commit_event(ArchiveEvent::Damaged(extent.pack, vec![chunk.item])).await?;
            }
        }
        let message = msg!("archive-chunk-damaged", item = chunk.item, chunk = chunk.index);
        Err(Refusal::new(Reason::Corrupt, Rule::G1, message, msg!("hint-archive-verify")))
    }
}

/// The wall time that follows from the compliance clock and its outages.
fn implied_wall_time(clock: &clock::ClockRow) -> UnixMillis {
    clock.t.plus_ms(clock.explained_drift_ms() - clock.trial_ms)
}

pub(crate) fn is_item_under_hold(
    rows: &dyn Rows,
    keepers: &ReasonsToKeep<'_, dyn Rows + '_>,
    id: ItemId,
) -> Result<bool, RowError> {
    let Some(item) = ITEMS.read(rows, &id)? else { return Ok(false) };
    Ok(!keepers.holds_over(id, &item)?.is_empty())
}
