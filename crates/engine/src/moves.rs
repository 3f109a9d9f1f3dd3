//! Moves a slot of a volume to a new disk. The target node does the work.
//!
//! A pass checks every chunk that the metadata lists in the volume against the target disk. A missing shard is copied
//! unchanged from the old place and verified by its checksum. If that fails, it is rebuilt from the other slots. The
//! only state is the metadata and the disk's index, so after a crash the next pass resumes the work.
//!
//! ```text
//!  pass ── all shards here ──▶ the volume names the new place ──▶ second pass: chunks added meanwhile ──▶ done
//! ```
//!
//! A shard that cannot be rebuilt now is queued for repair like any missing shard. The old place is kept until it has
//! said whether it has that shard.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use futures::{StreamExt, stream::FuturesUnordered};
use strongroom_custody::{
    Actor,
    item::{ITEMS, manifest},
    organisation::restore,
};
use strongroom_machine::{StoredChunk, error::internal_refusal, machine::time_without_trial_offset};
use strongroom_shardstore::{DiskKeeper, GetError, ListError, PutError, PutShard, ShardAddress, TransferProgress};
use strongroom_topology::{
    Command, FaultKind, MoveCause, MoveRow, Slot, SlotMove, VolumeRow, moves, read, rebalance, unreachable,
};
use strongroom_types::{
    ChunkIndex, Cite, DiskId, ItemId, PlacementEpoch, Priority, Reason, Refusal, ShardIndex, UploadEpoch, VolumeId,
    limits, msg, rows::RowError,
};
use tokio::{sync::Semaphore, time::Instant};

use crate::{
    chunk_address::ChunkAddress,
    repair::{ForegroundLoad, pause_if_busy, wait_until_urgent},
    system::Engine,
};

/// Items per page of metadata.
const ITEMS_PER_LOOK: usize = 128;
/// Shards that a node fetches or rebuilds at once, across all volumes. More would saturate a slow link.
const LANES: usize = 8;
/// Shards on a node that are in a lane or wait for the disk.
const UNDER_WAY_MAX: usize = 3 * LANES;
/// Timeout for a disk to store a shard, or to list an item's shards. The disk then counts as hung, and the move stops
/// waiting so that other moves can go on.
const DISK_DEADLINE: Duration = Duration::from_secs(60);
/// Backoff after a disk has hung. Each retry would block a worker until the timeout.
const HUNG_DISK_REST: Duration = Duration::from_secs(300);
/// A slot may move although read errors keep some shards from being rebuilt, if those are at most one in ten. Otherwise
/// one unreadable file would stop the repair of its whole volume.
const HERE_FOR_EACH_UNREAD: u64 = 9;
/// The first page size for listing an item's shards. It is small, because entries past the item are wasted.
const LISTED_AT_FIRST: usize = 8;

/// The state that all moves to this node share: its disks, concurrency limits and load.
pub struct MoveResources {
    disks: Arc<dyn DiskKeeper>,
    is_busy: Box<ForegroundLoad>,
    /// One for background shards, and one for urgent ones, which must not wait behind those.
    lanes: [Semaphore; 2],
    under_way: [Semaphore; 2],
    /// When each disk last missed its deadline.
    hung: Mutex<BTreeMap<DiskId, Instant>>,
}

impl MoveResources {
    /// `is_busy` says whether uploads or reads are running. They have priority over moves.
    #[must_use]
    pub fn new(disks: Arc<dyn DiskKeeper>, is_busy: impl Fn() -> bool + Send + Sync + 'static) -> Self {
        Self {
            disks,
            is_busy: Box::new(is_busy),
            lanes: [LANES; 2].map(Semaphore::new),
            under_way: [UNDER_WAY_MAX; 2].map(Semaphore::new),
            hung: Mutex::default(),
        }
    }

    /// Runs a disk call with a timeout. Fails at once if the disk timed out recently.
    async fn call_disk_with_timeout<T>(&self, disk: DiskId, call: impl Future<Output = T>) -> Result<T, MoveError> {
        let hung = || self.hung.lock().unwrap_or_else(PoisonError::into_inner);
        if hung().get(&disk).is_some_and(|since| since.elapsed() < HUNG_DISK_REST) {
            return Err(MoveError::Hangs(disk));
        }
        tokio::time::timeout(DISK_DEADLINE, call).await.map_err(|_| {
            hung().insert(disk, Instant::now());
            MoveError::Hangs(disk)
        })
    }
}

/// The progress of a move. It is only for display, and decides nothing.
#[derive(Debug, Default)]
pub struct Progress {
    here: AtomicU64,
    brought: AtomicU64,
    unmade: AtomicU64,
}

impl Progress {
    /// Bytes of shards that the current pass has found at the new place or written there.
    #[must_use]
    pub fn bytes_at_new_place(&self) -> u64 {
        self.here.load(Ordering::Relaxed)
    }

    /// Bytes that this process has written to the new place.
    #[must_use]
    pub fn bytes_written(&self) -> u64 {
        self.brought.load(Ordering::Relaxed)
    }

    /// Shards that the latest pass could not rebuild; at least one if the target disk hangs. A new shard resets it.
    #[must_use]
    pub fn failed_rebuild_count(&self) -> u64 {
        self.unmade.load(Ordering::Relaxed)
    }

    fn add_bytes_at_new_place(&self, bytes: usize) {
        self.here.fetch_add(bytes as u64, Ordering::Relaxed);
    }
}

/// Why a move makes no progress.
#[derive(Debug, thiserror::Error)]
pub enum MoveError {
    /// The move was ended or replanned.
    #[error("the slot is no longer to come here")]
    Over,
    /// The target disk refuses shards.
    #[error(transparent)]
    Put(#[from] PutError),
    /// The target disk does not answer. The shards already moved stay, since it may recover.
    #[error("disk {0} has not answered within {DISK_DEADLINE:?}: drain it, if that goes on")]
    Hangs(DiskId),
    /// The target disk cannot be listed.
    #[error(transparent)]
    List(#[from] ListError),
    /// A failure that may be transient, such as unreachable nodes or no leader.
    #[error("{0}")]
    Later(Refusal),
}

impl From<Refusal> for MoveError {
    fn from(refusal: Refusal) -> Self {
        Self::Later(refusal)
    }
}

impl From<RowError> for MoveError {
    fn from(error: RowError) -> Self {
        Self::Later(internal_refusal(error))
    }
}

/// The outcome of moving one shard.
enum Shard {
    Here(usize),
    /// Its item was deleted meanwhile.
    Gone,
    /// Every node that could help answers, but too few shards exist for a rebuild.
    Unmade(Asked),
    /// Every node that could help answers, but one of their disks could not be read.
    Unread(Refusal),
}

/// Why the old place of a slot gave no shard.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Asked {
    /// The old place lacks the shard, or has been removed.
    HasNot,
    /// The old place did not answer. It may have the only copy.
    Silent,
}

/// Counts of the shards that the new place lacks after a pass.
#[derive(Clone, Copy, Default)]
struct Lacks {
    shards: u64,
    /// Missing shards that the old place may still have, or that can be rebuilt once a disk is readable again.
    silent: u64,
    /// Shards that the new place has.
    here: u64,
}

impl Lacks {
    fn count_missing_shard(&mut self, asked: Asked) {
        self.shards += 1;
        self.silent += u64::from(asked == Asked::Silent);
    }
}

impl Engine {
    /// Runs or resumes this volume's moves to this node, and returns whether they are finished. They are not while a
    /// missing shard may still be at an old place, where a later pass may find it. A retry resumes the move.
    pub async fn run_moves_noting_hangs(
        &self,
        at: &MoveResources,
        volume: VolumeId,
        progress: &Progress,
    ) -> Result<bool, MoveError> {
        let outcome = self.run_volume_moves(at, volume, progress).await;
        if matches!(outcome, Err(MoveError::Hangs(_))) {
            progress.unmade.fetch_max(1, Ordering::Relaxed);
        }
        outcome
    }

    async fn run_volume_moves(
        &self,
        at: &MoveResources,
        volume: VolumeId,
        progress: &Progress,
    ) -> Result<bool, MoveError> {
        let (planned, old) = {
            let rows = self.catalog.read().await?;
            (moves::move_of_volume(&*rows, volume)?, moves::moves_with_kept_old_place(&*rows, volume)?)
        };
        let planned = planned.filter(|row| row.to.node == self.node);
        let old: Vec<_> = old.into_iter().filter(|row| row.to.node == self.node).collect();
        if planned.is_none() && old.is_empty() {
            return Err(MoveError::Over);
        }
        let mut is_over = true;
        if let Some(row) = planned {
            is_over = self.run_move(at, row, progress).await?;
        }
        for row in old {
            let is_asked = self.copy_or_rebuild_shards(at, &row, progress).await?.silent == 0;
            if is_asked {
                let command = Command::LeaveOldPlace(row.old_place());
                self.catalog.submit(Actor::Node(self.node), command.into(), None).await?;
            }
            is_over &= is_asked;
        }
        Ok(is_over)
    }

    async fn run_move(&self, at: &MoveResources, mut row: MoveRow, progress: &Progress) -> Result<bool, MoveError> {
        let volume = row.volume;
        if !row.moved {
            let lacks = self.copy_or_rebuild_shards(at, &row, progress).await?;
            if lacks.silent > 0 && (progress.bytes_at_new_place() == 0 || self.needs_old_place(&row, lacks).await?) {
                return Ok(false);
            }
            // After a restore the shards may be orphans, which cannot be adopted once the volume names an empty place.
            if lacks.shards > 0
                && progress.bytes_at_new_place() == 0
                && restore::last_restore(&*self.catalog.read_here()?)?.is_some()
            {
                return Ok(false);
            }
            let MoveRow { slot, planned_epoch, to, .. } = row;
            let command = Command::MoveSlot(SlotMove { volume, slot, planned_epoch, to });
            self.catalog.submit(Actor::Node(self.node), command.into(), None).await?;
            row.moved = true;
        }
        if self.copy_or_rebuild_shards(at, &row, progress).await?.silent > 0 {
            return Ok(false);
        }
        self.catalog.submit(Actor::Node(self.node), Command::EndMove { volume, whole: true }.into(), None).await?;
        Ok(true)
    }

    /// Whether the volume must keep the old place of a slot: either that place is not lost, or the volume cannot be
    /// read without it. In the second case the new place cannot be filled, and would wrongly count as a good slot.
    async fn needs_old_place(&self, row: &MoveRow, lacks: Lacks) -> Result<bool, MoveError> {
        let rows = self.catalog.read().await?;
        let volume = read::volume(&*rows, row.volume)?.ok_or(MoveError::Over)?;
        let alive = moves::alive_slots(&*rows, &volume)?;
        let away = unreachable::unreachable_nodes_and_disks(&*rows)?;
        // Another slot that still waits for its old place may be nearly empty. If most shards could not be rebuilt
        // here, such a slot does not count.
        let lacking =
            if lacks.shards > lacks.here { moves::moves_with_kept_old_place(&*rows, row.volume)? } else { Vec::new() };
        let is_there = |slot: &&Slot| {
            !away.iter().any(|one| one.part.contains_slot(slot)) && !lacking.iter().any(|one| one.to == **slot)
        };
        Ok(alive.contains(&row.from) || alive.iter().filter(is_there).count() < volume.scheme.data_shards())
    }

    /// Aborts a move, so that the slot can go to another disk.
    pub async fn abort_move(&self, volume: VolumeId) -> Result<(), Refusal> {
        let command = Command::EndMove { volume, whole: false };
        self.catalog.submit(Actor::Node(self.node), command.into(), None).await.map(|_| ())
    }

    /// Runs one pass: copies or rebuilds every shard of the slot that the target disk lacks. Returns counts of the
    /// shards that it could not get.
    async fn copy_or_rebuild_shards(
        &self,
        at: &MoveResources,
        row: &MoveRow,
        progress: &Progress,
    ) -> Result<Lacks, MoveError> {
        progress.here.store(0, Ordering::Relaxed);
        let mut after = None;
        let mut lacks = Lacks::default();
        let mut later = None;
        let mut unanswered = 0;
        let mut unread = 0;
        let mut why_unread = None;
        loop {
            let page = self.read_next_items_to_move(row, after).await?;
            let Page { items, chunks, others } = page;
            let Some(last) = items.last() else { break };
            after = Some(*last);
            let mut here = BTreeSet::new();
            for item in &items {
                here.extend(at.call_disk_with_timeout(row.to.disk, chunks_at_new_place(at, row, *item)).await??);
            }
            let is_here = |chunk: &StoredChunk| here.contains(&(chunk.item, chunk.index, chunk.upload_epoch));
            let (there, missing): (Vec<_>, Vec<_>) = chunks.into_iter().partition(is_here);
            lacks.here += there.len() as u64;
            for chunk in &there {
                progress.add_bytes_at_new_place(chunk.volume.scheme.shard_bytes(chunk.plain_bytes));
            }
            let mut missing = missing.into_iter();
            let mut running = FuturesUnordered::new();
            loop {
                while running.len() < UNDER_WAY_MAX {
                    let Some(chunk) = missing.next() else { break };
                    running.push(self.move_shard_by_urgency(at, row, chunk, &others));
                }
                let ended = match running.next().await.transpose() {
                    // A transient failure of one shard must not hold up the others.
                    Err(MoveError::Later(refusal)) => {
                        unanswered += u64::from(refusal.reason == Reason::ShardsMissing);
                        later.get_or_insert(refusal);
                        continue;
                    }
                    ended => ended?,
                };
                match ended {
                    None => break,
                    Some(Shard::Here(bytes)) => {
                        lacks.here += 1;
                        progress.add_bytes_at_new_place(bytes);
                        progress.brought.fetch_add(bytes as u64, Ordering::Relaxed);
                        progress.unmade.store(0, Ordering::Relaxed);
                    }
                    Some(Shard::Gone) => {}
                    Some(Shard::Unmade(asked)) => lacks.count_missing_shard(asked),
                    Some(Shard::Unread(refusal)) => {
                        // Like an unreachable old place, this keeps the move open: the next pass retries.
                        lacks.count_missing_shard(Asked::Silent);
                        unread += 1;
                        why_unread = Some(refusal);
                    }
                }
            }
        }
        progress.unmade.store(lacks.shards + unanswered, Ordering::Relaxed);
        match (later, why_unread) {
            (Some(refusal), _) => Err(refusal.into()),
            (None, Some(refusal)) if unread * HERE_FOR_EACH_UNREAD > lacks.here => Err(refusal.into()),
            (None, _) => Ok(lacks),
        }
    }

    async fn read_next_items_to_move(&self, row: &MoveRow, after: Option<ItemId>) -> Result<Page, MoveError> {
        let rows = self.catalog.read().await?;
        if !moves::is_move_as_planned(&*rows, row)? {
            return Err(MoveError::Over);
        }
        if row.cause == MoveCause::Rebalance
            && !row.moved
            && rebalance::is_paused_or_yielding(&*rows, time_without_trial_offset(&*rows)?)?
        {
            let refusal = Refusal::new(
                Reason::Overloaded,
                Cite::NONE,
                msg!("rebalance-move-deferred"),
                msg!("hint-rebalance-resumes-automatically"),
            );
            return Err(refusal.into());
        }
        let volume: VolumeRow = read::volume(&*rows, row.volume)?.ok_or(MoveError::Over)?;
        let items = manifest::items_in_volume(&*rows, row.volume, after, ITEMS_PER_LOOK)?;
        let mut chunks = Vec::new();
        for item in &items {
            chunks.extend(StoredChunk::load_all_in_volume(&*rows, &volume, *item)?);
        }
        let others = Others {
            alive: moves::alive_slots(&*rows, &volume)?,
            old: moves::is_slot_disk_registered(&*rows, &row.from)?,
        };
        Ok(Page { items, chunks, others })
    }

    async fn move_shard_by_urgency(
        &self,
        at: &MoveResources,
        row: &MoveRow,
        chunk: StoredChunk,
        others: &Others,
    ) -> Result<Shard, MoveError> {
        // Asked for each shard, because a page can take hours, and another slot may be lost meanwhile.
        let is_urgent = || {
            let alive = moves::alive_slots(&*self.catalog.read_here()?, &chunk.volume).map_err(internal_refusal)?;
            Ok::<_, Refusal>(alive.len() <= chunk.volume.scheme.data_shards())
        };
        if !is_urgent()? {
            let engine = self.with_priority(Priority::Background);
            tokio::select! {
                biased;
                brought = engine.move_shard_in_lane(at, row, &chunk, others) => return brought,
                () = wait_until_urgent(is_urgent) => {}
            }
        }
        self.with_priority(Priority::UrgentRepair).move_shard_in_lane(at, row, &chunk, others).await
    }

    async fn move_shard_in_lane(
        &self,
        at: &MoveResources,
        row: &MoveRow,
        chunk: &StoredChunk,
        others: &Others,
    ) -> Result<Shard, MoveError> {
        let is_urgent = self.priority == Priority::UrgentRepair;
        let _under_way = at.under_way[usize::from(is_urgent)].acquire().await.expect("it is never closed");
        let lane = at.lanes[usize::from(is_urgent)].acquire().await.expect("the lanes are never closed");
        let mut memory = self.repair_memory.reserve_for_copy(self.priority, chunk).await;
        let mut begun = Instant::now();
        let is_doubted = chunk.bad.contains(&row.slot);
        let copied = if is_doubted { Err(Asked::Silent) } else { self.copy_from_old_place(row, chunk, others).await };
        if copied.is_err() {
            // Moves that each held a little and waited for more could block each other.
            drop(memory);
            memory = self.repair_memory.reserve_for_rebuild(self.priority, chunk).await;
            begun = Instant::now();
        }
        let shard = match copied {
            Ok(shard) => shard,
            Err(asked) => match self.gather_and_rebuild_shard(chunk, row.slot).await {
                Ok(shard) => shard,
                Err(refusal) if refusal.reason == Reason::ShardsMissing && self.are_all_nodes_up(&others.alive) => {
                    let is_unread = self.has_unanswering_disk(&others.alive);
                    // A shard that was reported bad is better than none, unless a good one may still be rebuilt. After
                    // the move, such a report is about the new place, so the old place is always asked.
                    let copied = if is_doubted && (row.moved || !is_unread) {
                        self.copy_from_old_place(row, chunk, others).await
                    } else {
                        Err(asked)
                    };
                    match copied {
                        Ok(shard) => shard,
                        Err(asked) => {
                            if row.moved {
                                self.report_bad_shard(chunk, row.slot, FaultKind::Missing);
                            }
                            return Ok(if is_unread { Shard::Unread(refusal) } else { Shard::Unmade(asked) });
                        }
                    }
                }
                Err(refusal) => return Err(refusal.into()),
            },
        };
        // On an idle node, release the lane, so that the next fetch overlaps with this shard's fsync.
        let lane = (at.is_busy)().then_some(lane);
        let address = ShardAddress { placement_epoch: row.new_epoch(), ..shard.address };
        let bytes = shard.payload.len();
        memory.shrink_to_shard(bytes);
        let put = at.disks.put(PutShard { disk: row.to.disk, address, ..shard });
        let put = at.call_disk_with_timeout(row.to.disk, put).await?;
        drop(memory);
        if matches!(put, Err(PutError::Erased { .. })) && self.is_chunk_gone(chunk).await? {
            return Ok(Shard::Gone);
        }
        put?;
        // A volume with no redundancy left is not throttled for uploads and reads.
        if lane.is_some() && !is_urgent {
            pause_if_busy(&*at.is_busy, begun).await;
        }
        Ok(Shard::Here(bytes))
    }

    /// Fetches the shard from the old place. A node that did not answer may have the only copy, so it is asked again
    /// later unless the shard can be rebuilt.
    async fn copy_from_old_place(
        &self,
        row: &MoveRow,
        chunk: &StoredChunk,
        others: &Others,
    ) -> Result<PutShard, Asked> {
        if !others.old {
            return Err(Asked::HasNot);
        }
        let now = self.system.clock.boottime_ms();
        if !self.health.is_up(row.from.node, now) {
            return Err(Asked::Silent);
        }
        let written: PlacementEpoch = chunk.placement_epoch;
        let address = ShardAddress { placement_epoch: written.max(row.since), ..chunk.address(row.slot) };
        let (header, payload) =
            match self.fetch_shard_from(chunk, (row.from, &address), &TransferProgress::begin(self.priority)).await {
                Ok(shard) => shard.into_parts(),
                Err(GetError::Unavailable { .. }) if row.cause != MoveCause::Lost => {
                    self.health.note_call_failed(row.from.node, self.system.clock.boottime_ms());
                    return Err(Asked::Silent);
                }
                Err(GetError::NotFound { .. } | GetError::Erased { .. } | GetError::Corrupt { .. }) => {
                    return Err(Asked::HasNot);
                }
                Err(GetError::Unavailable { .. } | GetError::DiskUnavailable { .. } | GetError::UnknownDisk { .. }) => {
                    return Err(Asked::Silent);
                }
            };
        if !chunk.is_claimed_by(&header) {
            return Err(Asked::HasNot);
        }
        Ok(PutShard {
            disk: row.from.disk,
            address,
            chunk: header.chunk,
            tag: header.tag,
            sealed_bytes: header.sealed_bytes,
            payload,
            payload_crc32c: Some(header.payload_crc32c),
        })
    }

    /// Whether the node of every slot that is not lost answers.
    fn are_all_nodes_up(&self, alive: &[Slot]) -> bool {
        let now = self.system.clock.boottime_ms();
        alive.iter().all(|slot| self.health.is_up(slot.node, now))
    }

    /// Whether a disk of these slots recently failed to answer a read.
    fn has_unanswering_disk(&self, alive: &[Slot]) -> bool {
        let now = self.system.clock.boottime_ms();
        alive.iter().any(|slot| self.health.has_unanswered_read(slot.disk, now))
    }

    async fn is_chunk_gone(&self, chunk: &StoredChunk) -> Result<bool, MoveError> {
        let rows = self.catalog.read().await?;
        // Only a restore has brought such an item back, and the disks that erased it never take it again.
        let was_erased = ITEMS.read(&*rows, &chunk.item)?.is_some_and(|item| item.was_erased_before_restore());
        Ok(was_erased || StoredChunk::load_one(&*rows, &chunk.volume, chunk.item, chunk.index)?.is_none())
    }
}

/// A page of a volume's items, their chunks in it, and the possible sources of their shards.
struct Page {
    items: Vec<ItemId>,
    chunks: Vec<StoredChunk>,
    others: Others,
}

/// The possible sources of a volume's shards.
struct Others {
    /// The slots that are not lost.
    alive: Vec<Slot>,
    /// Whether the old disk of the moving slot still belongs to the cluster.
    old: bool,
}

/// The chunks of an item whose shards are at the new place.
async fn chunks_at_new_place(
    at: &MoveResources,
    row: &MoveRow,
    item: ItemId,
) -> Result<Vec<(ItemId, ChunkIndex, UploadEpoch)>, ListError> {
    let disk: DiskId = row.to.disk;
    // Volumes are counted from 1, so this address comes before every one that is used.
    let mut after = ShardAddress {
        item,
        index: ChunkIndex(0),
        upload_epoch: UploadEpoch(0),
        volume: VolumeId(0),
        placement_epoch: PlacementEpoch(0),
        slot: ShardIndex(0),
    };
    let mut held = Vec::new();
    let mut limit = LISTED_AT_FIRST;
    loop {
        let page = at.disks.list(disk, Some(after), limit).await?;
        let is_last = page.len() < limit || page.last().is_some_and(|last| last.address.item != item);
        let of_slot = |address: &ShardAddress| {
            (address.item, address.volume, address.slot) == (item, row.volume, row.slot)
                && address.placement_epoch == row.new_epoch()
        };
        let addresses = page.iter().map(|shard| shard.address);
        held.extend(addresses.filter(of_slot).map(|address| (item, address.index, address.upload_epoch)));
        match page.last() {
            Some(last) if !is_last => after = last.address,
            Some(_) | None => return Ok(held),
        }
        limit = (limit * 4).min(limits::PAGE_ROWS_MAX);
    }
}
