//! Scrub: rereads every shard of a disk periodically, to find damage long before a reader needs the shard.
//!
//! ```text
//!  shards that the metadata expects ─ read each ─► missing, corrupt or wrong: into the repair queue
//!  shards on the disk ─ look each up ────────────► unreferenced or misplaced: counted, never erased
//! ```
//!
//! A pass is spread evenly over [`limits::SCRUB_PASS_MS`], to keep its load low. A requested pass runs as fast as
//! uploads and reads allow. The node commits its position periodically, so a restart repeats only minutes. Operators
//! can pause a pass. Its findings go to the same repair queue as a reader's.
//!
//! A disk that comes into service may have been wiped or rolled back to an older image, and would pass as intact for a
//! month. So a few shards of each of its volumes are read first. If one is missing, a pass starts at once, at full
//! speed.

use std::{sync::Arc, time::Duration};

use futures::{StreamExt, stream};
use strongroom_custody::{
    Actor,
    base::clock,
    disposal::erasure,
    ingest::upload,
    item::{
        loss::{LOSSES, RECOVERED},
        manifest, tombstone,
    },
    organisation::scrub::{self, ScrubOrders},
};
use strongroom_machine::{StoredChunk, error::internal_refusal};
use strongroom_shardstore::{Corruption, DiskKeeper, DiskStat, GetError, ShardAddress};
use strongroom_topology::{
    Command, FaultKind, ScrubCounts, ScrubPosition, ScrubReport, ScrubRow, VolumeRow, moves, read, scrubs,
};
use strongroom_types::{
    ChunkIndex, Cite, DiskId, ItemId, PlacementEpoch, Reason, Refusal, ShardIndex, UnixMillis, UploadEpoch, VolumeId,
    argument, limits, msg,
    rows::{RowError, Rows},
};
use tokio::time::Instant;
use tracing::warn;

use crate::{
    bad_shards::BadShard,
    chunk_address::ChunkAddress,
    repair::{ForegroundLoad, pause_if_busy},
    system::Engine,
};

/// Shards per step. The clock and the operators' orders are checked between steps.
const STEP_SHARDS: usize = 256;
/// Shards that are read at once on one disk.
const AT_ONCE: usize = 2;
/// Items sampled per volume when a disk comes into service. Ids are random, so the first ones are a fair sample.
const SAMPLED_ITEMS: usize = 4;
/// How often the position of a pass is committed.
const SAY_EVERY: Duration = Duration::from_secs(600);
/// The same for a requested pass, whose progress somebody is watching.
const SAY_EVERY_WHEN_ASKED: Duration = Duration::from_secs(5);
/// The longest time between two checks of the operators' orders.
const POLL_EVERY: Duration = Duration::from_secs(5);
/// Backoff and number of attempts for reporting a bad shard while the repair queue is full.
const NO_ROOM_PAUSE: Duration = Duration::from_secs(5);
const NO_ROOM_TRIES: u32 = 24;
/// A stored shard that no manifest names after this long counts as unreferenced.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

/// Scrubs one disk of this node, for as long as the node runs.
pub struct Scrubber {
    keeper: Arc<dyn DiskKeeper>,
    disk: DiskId,
    /// The local state of the pass, and when it was last committed.
    pass: Option<(ScrubRow, Instant)>,
    /// Whether the disk has been sampled since it came into service.
    is_sampled: bool,
    /// Whether the sample has queued a missing shard that the pass has not counted yet.
    has_queued: bool,
}

/// The scrubber's next action.
enum Next {
    /// Wait this long.
    Rest(Duration),
    /// Start a new pass.
    Begin {
        asked_for: bool,
    },
    Go,
}

impl Scrubber {
    #[must_use]
    pub fn new(keeper: Arc<dyn DiskKeeper>, disk: DiskId) -> Self {
        Self { keeper, disk, pass: None, is_sampled: false, has_queued: false }
    }

    /// Advances the pass by one step, if that is due. Returns how long to wait before the next step. An error skips no
    /// shard.
    pub async fn advance_if_due(
        &mut self,
        engine: &Engine,
        stat: &DiskStat,
        busy: &ForegroundLoad,
    ) -> Result<Duration, Refusal> {
        let wall = engine.system.clock.wall();
        let (orders, now, committed) = {
            let rows = engine.catalog.read_here()?;
            let read = || -> Result<_, RowError> {
                let now = clock::read(&*rows)?.clamp_wall_time(wall);
                Ok((scrub::read_orders(&*rows)?, now, scrubs::progress_of_disk(&*rows, self.disk)?))
            };
            read().map_err(internal_refusal)?
        };
        // The local state is ahead of the committed one, unless another pass has begun.
        let ours = self.pass.map(|(row, _)| row.began);
        if let Some(row) = committed.filter(|row| ours != Some(row.began)) {
            self.pass = Some((row, Instant::now()));
        }
        let pass = self.pass.map(|(row, _)| row);
        let hurries = pass.is_some_and(|pass| pass.asked_for && pass.place != ScrubPosition::Done);
        let is_emptied = !self.is_sampled && !hurries && self.sample_and_queue_missing(engine).await?;
        self.is_sampled |= !hurries && !is_emptied;
        let next = if is_emptied {
            Next::Begin { asked_for: true }
        } else {
            decide_next_action(pass.as_ref(), &orders, (now, wall), stat.shards)
        };
        match next {
            Next::Rest(time) => return Ok(time.min(POLL_EVERY)),
            Next::Begin { asked_for } => {
                let report = ScrubReport {
                    place: None,
                    asked_for,
                    order: orders.asked,
                    ..new_scrub_report(engine, self.disk, stat, ScrubCounts::default())
                };
                commit_position(engine, report).await?;
                (self.pass, self.is_sampled) = (None, true);
                return Ok(Duration::ZERO);
            }
            Next::Go => {}
        }
        let Some((mut row, _)) = self.pass else { return Ok(POLL_EVERY) };
        if self.has_queued {
            // The status warns of a pass that has found a shard missing, so that is committed at once.
            row.counts.missing += 1;
            commit_position(
                engine,
                ScrubReport { place: Some(row.place), ..new_scrub_report(engine, self.disk, stat, row.counts) },
            )
            .await?;
            (self.pass, self.has_queued) = (Some((row, Instant::now())), false);
        }
        let (place, counts) = match row.place {
            ScrubPosition::Named { volume, after } => {
                self.scrub_next_expected_shards(engine, (volume, after), row.counts, busy).await?
            }
            ScrubPosition::Listed { after } => {
                self.check_next_listed_for_strays(engine, after, row.counts, busy).await?
            }
            ScrubPosition::Done => return Ok(POLL_EVERY),
        };
        self.save_position(engine, stat, ScrubRow { place, counts, ..row }).await?;
        Ok(Duration::ZERO)
    }

    /// Samples the shards that should be on the disk, and returns whether one is missing.
    async fn sample_and_queue_missing(&mut self, engine: &Engine) -> Result<bool, Refusal> {
        // A machine that was set back has lost the same items from its replica as from its disk.
        let sample = sample_shards(&*engine.catalog.read().await?, self.disk).map_err(internal_refusal)?;
        for (chunk, slot) in sample {
            let address = chunk.address(slot);
            if let Err(GetError::NotFound { .. } | GetError::Corrupt { what: Corruption::SegmentMissing { .. }, .. }) =
                self.check_shard(&address).await?
            {
                warn!(disk = %self.disk, shard = %address, "the disk lacks what it held: all of it is looked through now");
                self.has_queued = engine.queue_for_repair(BadShard::new(&chunk, slot, FaultKind::Missing)).await?;
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// What the disk says of a shard. A call that did not reach a storage node says nothing, and fails the step.
    async fn check_shard(&self, address: &ShardAddress) -> Result<Result<(), GetError>, Refusal> {
        match self.keeper.scrub(self.disk, address).await {
            Err(error @ GetError::Unavailable { .. }) => {
                Err(Refusal::new(error.reason(), Cite::NONE, argument!(error), msg!("hint-retry-shortly")))
            }
            said => Ok(said.map(drop)),
        }
    }

    /// Updates the position of the pass, and commits it periodically.
    async fn save_position(&mut self, engine: &Engine, stat: &DiskStat, row: ScrubRow) -> Result<(), Refusal> {
        let said_at = self.pass.map_or_else(Instant::now, |(_, said_at)| said_at);
        let every = if row.asked_for { SAY_EVERY_WHEN_ASKED } else { SAY_EVERY };
        let is_done = row.place == ScrubPosition::Done;
        if !is_done && said_at.elapsed() < every {
            self.pass = Some((row, said_at));
            return Ok(());
        }
        let report = ScrubReport { place: Some(row.place), ..new_scrub_report(engine, self.disk, stat, row.counts) };
        commit_position(engine, report).await?;
        // A finished pass is reloaded from the committed row, which decides when the next is due.
        self.pass = (!is_done).then(|| (row, Instant::now()));
        Ok(())
    }

    /// Reads the next shards that the metadata expects on the disk.
    async fn scrub_next_expected_shards(
        &self,
        engine: &Engine,
        (volume, after): (VolumeId, Option<ItemId>),
        mut counts: ScrubCounts,
        busy: &ForegroundLoad,
    ) -> Result<(ScrubPosition, ScrubCounts), Refusal> {
        let (place, shards) = {
            let rows = engine.catalog.read_here()?;
            next_expected_shards(&*rows, self.disk, volume, after).map_err(internal_refusal)?
        };
        let keeper = &*self.keeper;
        let disk = self.disk;
        let looks = stream::iter(shards).map(|(chunk, slot)| async move {
            let began = Instant::now();
            let looked = engine.scrub_shard(keeper, disk, &chunk, slot).await;
            pause_if_busy(busy, began).await;
            looked
        });
        let looked: Vec<_> = looks.buffer_unordered(AT_ONCE).collect().await;
        for looked in looked {
            let Looked { bytes, fault } = looked?;
            counts.shards += 1;
            counts.payload_bytes += bytes;
            match fault {
                Some(FaultKind::Missing | FaultKind::Absent) => counts.missing += 1,
                Some(FaultKind::Corrupt | FaultKind::Lying) => counts.corrupt += 1,
                None => {}
            }
        }
        Ok((place, counts))
    }

    /// Looks up the disk's next shards in the metadata.
    async fn check_next_listed_for_strays(
        &self,
        engine: &Engine,
        after: Option<ItemId>,
        mut counts: ScrubCounts,
        busy: &ForegroundLoad,
    ) -> Result<(ScrubPosition, ScrubCounts), Refusal> {
        let began = Instant::now();
        let mut listed = Vec::new();
        let mut from = after.map(address_after_item_shards);
        loop {
            let page = self.keeper.list(self.disk, from, STEP_SHARDS).await;
            let page = page.map_err(|error| {
                Refusal::new(error.reason(), Cite::NONE, argument!(error), msg!("hint-inspect-disk"))
            })?;
            let is_last = page.len() < STEP_SHARDS;
            from = page.last().map(|shard| shard.address);
            listed.extend(page.into_iter().map(|shard| shard.address));
            let (Some(first), Some(last)) = (listed.first().copied(), listed.last().copied()) else {
                return Ok((ScrubPosition::Done, counts));
            };
            if is_last {
                break;
            }
            // Items are looked up whole, so that none is counted twice after a restart.
            if first.item != last.item {
                listed.retain(|address| address.item != last.item);
                break;
            }
        }
        let after = listed.last().map(|address| address.item);
        let mut strange = self.stray_shards(&*engine.catalog.read_here()?, listed)?;
        pause_if_busy(busy, began).await;
        if !strange.is_empty() {
            // A small original is committed a moment after its shards are stored.
            tokio::time::sleep(COMMIT_TIMEOUT).await;
            let listed = strange.into_iter().map(|(address, _)| address).collect();
            strange = self.stray_shards(&*engine.catalog.read().await?, listed)?;
        }
        for (address, standing) in strange {
            if let Err(GetError::Erased { .. }) = self.check_shard(&address).await? {
                // The shard was erased after it was listed.
                continue;
            }
            if standing == ShardStatus::Misplaced {
                counts.misplaced += 1;
                warn!(disk = %self.disk, shard = %address, "the slot of this shard is elsewhere");
            } else {
                counts.extra += 1;
                warn!(disk = %self.disk, shard = %address, "nothing names this shard");
            }
        }
        Ok((ScrubPosition::Listed { after }, counts))
    }

    /// The listed shards that do not belong on the disk.
    fn stray_shards(
        &self,
        rows: &dyn Rows,
        listed: Vec<ShardAddress>,
    ) -> Result<Vec<(ShardAddress, ShardStatus)>, Refusal> {
        let mut strange = Vec::new();
        for address in listed {
            let standing = shard_status(rows, self.disk, &address).map_err(internal_refusal)?;
            if standing != ShardStatus::Named {
                strange.push((address, standing));
            }
        }
        Ok(strange)
    }
}

fn new_scrub_report(engine: &Engine, disk: DiskId, stat: &DiskStat, counts: ScrubCounts) -> ScrubReport {
    ScrubReport {
        node: engine.node,
        disk,
        place: None,
        counts,
        shards_on_disk: stat.shards,
        asked_for: false,
        order: None,
        seen_at: engine.system.clock.wall(),
    }
}

/// Commits the position of a pass, and waits until the local replica has applied it.
async fn commit_position(engine: &Engine, report: ScrubReport) -> Result<(), Refusal> {
    engine.catalog.submit(Actor::Node(engine.node), Command::NoteScrub(report).into(), None).await?;
    engine.catalog.read().await.map(drop)
}

/// Decides the next action. `now` is the cluster's time, which operators' orders use. `wall` is this node's clock,
/// which paces the pass.
fn decide_next_action(
    pass: Option<&ScrubRow>,
    orders: &ScrubOrders,
    (now, wall): (UnixMillis, UnixMillis),
    shards: u64,
) -> Next {
    if let Some(until) = orders.rests_until.filter(|until| *until > now) {
        return Next::Rest(duration_from_ms(until.ms_since(now)));
    }
    let Some(pass) = pass else { return Next::Begin { asked_for: orders.asked.is_some() } };
    if orders.asked > pass.order {
        return Next::Begin { asked_for: true };
    }
    // A clock that was set back must not keep a pass waiting.
    let elapsed = if wall < pass.began { limits::SCRUB_PASS_MS } else { wall.ms_since(pass.began) };
    if pass.place == ScrubPosition::Done {
        let left = limits::SCRUB_PASS_MS - elapsed;
        return if left > 0 { Next::Rest(duration_from_ms(left)) } else { Next::Begin { asked_for: false } };
    }
    if pass.asked_for {
        return Next::Go;
    }
    // A step is due when the elapsed share of the pass's time reaches the share of shards read, this step included. The
    // lookup of listed shards has no time budget, and comes at the end.
    let read = match pass.place {
        ScrubPosition::Named { .. } => (pass.counts.shards + STEP_SHARDS as u64).min(shards),
        ScrubPosition::Listed { .. } | ScrubPosition::Done => shards,
    };
    let part = i128::from(limits::SCRUB_PASS_MS) * i128::from(read) / i128::from(shards.max(1));
    let due = if shards == 0 { limits::SCRUB_PASS_MS } else { i64::try_from(part).expect("a part of the whole") };
    if elapsed >= due { Next::Go } else { Next::Rest(duration_from_ms(due - elapsed)) }
}

fn duration_from_ms(ms: i64) -> Duration {
    Duration::from_millis(u64::try_from(ms).unwrap_or(0))
}

/// An address that sorts after every shard of an item.
const fn address_after_item_shards(item: ItemId) -> ShardAddress {
    ShardAddress {
        item,
        index: ChunkIndex(u64::MAX),
        upload_epoch: UploadEpoch(u32::MAX),
        volume: VolumeId(u64::MAX),
        placement_epoch: PlacementEpoch(u32::MAX),
        slot: ShardIndex(u8::MAX),
    }
}

/// The next shards that should be on a disk, in whole items, and the position after them.
fn next_expected_shards(
    rows: &dyn Rows,
    disk: DiskId,
    volume: VolumeId,
    after: Option<ItemId>,
) -> Result<(ScrubPosition, Vec<(StoredChunk, ShardIndex)>), RowError> {
    let mut shards = Vec::new();
    let mut last = after;
    if let Some(row) = read::volume(rows, volume)?
        && let Some(slot) = slot_on_disk(&row, disk)
    {
        while shards.len() < STEP_SHARDS {
            let Some(item) = manifest::items_in_volume(rows, volume, last, 1)?.pop() else { break };
            last = Some(item);
            let chunks = StoredChunk::load_all_in_volume(rows, &row, item)?;
            // Skip shards that are already queued for repair.
            shards.extend(chunks.into_iter().filter(|chunk| !chunk.bad.contains(&slot)).map(|chunk| (chunk, slot)));
        }
        if last != after {
            return Ok((ScrubPosition::Named { volume, after: last }, shards));
        }
    }
    let mut before = volume;
    loop {
        let page = read::volumes_page(rows, Some(before), limits::PAGE_ROWS_MAX)?;
        if let Some(next) = page.iter().find(|volume| slot_on_disk(volume, disk).is_some()) {
            return Ok((ScrubPosition::Named { volume: next.id, after: None }, shards));
        }
        match page.last() {
            Some(last) if page.len() == limits::PAGE_ROWS_MAX => before = last.id,
            Some(_) | None => return Ok((ScrubPosition::Listed { after: None }, shards)),
        }
    }
}

/// A few shards of each volume that has a slot on a disk.
fn sample_shards(rows: &dyn Rows, disk: DiskId) -> Result<Vec<(StoredChunk, ShardIndex)>, RowError> {
    let mut sample = Vec::new();
    let mut after = None;
    // Skip slots that are still being filled by a move.
    let coming: Vec<_> =
        moves::unfinished_moves(rows)?.iter().filter(|row| row.to.disk == disk).map(|row| row.volume).collect();
    loop {
        let page = read::volumes_page(rows, after, limits::PAGE_ROWS_MAX)?;
        let Some(last) = page.last() else { return Ok(sample) };
        after = Some(last.id);
        for volume in page.iter().filter(|volume| !coming.contains(&volume.id)) {
            let Some(slot) = slot_on_disk(volume, disk) else { continue };
            for item in manifest::items_in_volume(rows, volume.id, None, SAMPLED_ITEMS)? {
                let chunks = StoredChunk::load_all_in_volume(rows, volume, item)?;
                sample.extend(chunks.into_iter().find(|chunk| !chunk.bad.contains(&slot)).map(|chunk| (chunk, slot)));
            }
        }
    }
}

/// The slot of a volume that is on this disk.
fn slot_on_disk(volume: &VolumeRow, disk: DiskId) -> Option<ShardIndex> {
    (0..).map(ShardIndex).zip(&volume.slots).find(|(_, slot)| slot.disk == disk).map(|(index, _)| index)
}

/// How a shard on a disk relates to the metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ShardStatus {
    /// The shard belongs there, is due to be erased, or is part of an open upload.
    Named,
    /// Its chunk is in this volume, and the slot is on another disk.
    Misplaced,
    /// No manifest names it.
    Extra,
}

fn shard_status(rows: &dyn Rows, disk: DiskId, address: &ShardAddress) -> Result<ShardStatus, RowError> {
    let volume = read::volume(rows, address.volume)?.map(Arc::new);
    let chunk = match &volume {
        Some(volume) => StoredChunk::load_one(rows, volume, address.item, address.index)?,
        None => None,
    };
    if let Some(chunk) = chunk.filter(|chunk| chunk.upload_epoch == address.upload_epoch) {
        let slot = chunk.volume.slots.get(usize::from(address.slot.0));
        let is_here = slot.is_some_and(|slot| slot.disk == disk) && chunk.address(address.slot) == *address;
        return Ok(if is_here { ShardStatus::Named } else { ShardStatus::Misplaced });
    }
    let goes = match tombstone::read_tombstone(rows, address.item)? {
        Some(gone) => erasure::last_order_completed_by_disk(rows, disk)? < Some(gone.erasing_record_seq()),
        // The old shards of a recovered item are erased with the item, and re-encoded ones with their volume.
        None => {
            strongroom_topology::narrow::reencoding_of_volume(rows, address.volume)?.is_some()
                || RECOVERED.read(rows, &address.item)?.is_some()
                || LOSSES.read(rows, &address.item)?.is_some()
        }
    };
    let comes = upload::UPLOADS.read(rows, &address.item)?.is_some();
    Ok(if goes || comes { ShardStatus::Named } else { ShardStatus::Extra })
}

/// The result of reading one shard.
#[derive(Clone, Copy, Debug, Default)]
struct Looked {
    /// Bytes that are good.
    bytes: u64,
    /// Set if the shard is bad and now queued for repair.
    fault: Option<FaultKind>,
}

impl Engine {
    /// Reads one shard from the medium, and queues it for repair if it is bad.
    async fn scrub_shard(
        &self,
        keeper: &dyn DiskKeeper,
        disk: DiskId,
        chunk: &StoredChunk,
        slot: ShardIndex,
    ) -> Result<Looked, Refusal> {
        let address = chunk.address(slot);
        let fault = match keeper.scrub(disk, &address).await {
            Ok(header) if chunk.is_claimed_by(&header) => {
                return Ok(Looked { bytes: header.payload_bytes.into(), fault: None });
            }
            Ok(_) => FaultKind::Lying,
            // The rules do not queue a shard whose item was disposed of since the listing. But restored metadata may
            // still name an erased shard.
            Err(GetError::NotFound { .. } | GetError::Erased { .. }) => FaultKind::Missing,
            Err(GetError::Corrupt { .. }) => FaultKind::Corrupt,
            Err(
                error
                @ (GetError::UnknownDisk { .. } | GetError::DiskUnavailable { .. } | GetError::Unavailable { .. }),
            ) => return Err(Refusal::new(error.reason(), Cite::NONE, argument!(error), msg!("hint-inspect-disk"))),
        };
        let is_queued = self.queue_for_repair(BadShard::new(chunk, slot, fault)).await?;
        if is_queued {
            warn!(%disk, shard = %address, fault = fault.name(), "scrub found a bad shard");
        }
        Ok(Looked { bytes: 0, fault: is_queued.then_some(fault) })
    }

    /// Queues a bad shard for repair. Returns false if it no longer belongs on the disk. If the queue stays full, the
    /// step fails and the pass repeats it.
    async fn queue_for_repair(&self, bad: BadShard) -> Result<bool, Refusal> {
        for _ in 0..NO_ROOM_TRIES {
            let volume = read::volume(&*self.catalog.read_here()?, bad.address.volume).map_err(internal_refusal)?;
            let slot = volume.and_then(|volume| volume.slots.get(usize::from(bad.address.slot.0)).copied());
            if slot.is_none_or(|slot| slot.disk != bad.disk) {
                return Ok(false);
            }
            match self.report_fault(&bad).await {
                Ok(()) => return Ok(true),
                Err(refusal) if refusal.reason == Reason::WrongState => tokio::time::sleep(NO_ROOM_PAUSE).await,
                Err(refusal) if refusal.reason == Reason::NotFound => return Ok(false),
                Err(refusal) => return Err(refusal),
            }
        }
        Err(Refusal::new(
            Reason::WrongState,
            Cite::NONE,
            msg!("scrub-queue-has-no-room"),
            msg!("hint-repair-queued-shards"),
        ))
    }
}
