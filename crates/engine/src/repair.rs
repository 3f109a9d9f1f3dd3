//! Repair: each node rebuilds the shards that are queued for its own disks.
//!
//! ```text
//!  most urgent first ─ already good? ─ no ─► rebuild from the others ─► write ─► read back ─► dequeue
//!                            └─ yes ─────────────────────────────────────────────────────────────▲
//! ```
//!
//! The only durable state is the queue and the disk, so every step can be repeated: after a crash the shard is either
//! found or rebuilt again. A shard that cannot be repaired now stays queued, with the reason. Repair yields to uploads
//! and reads ([`ForegroundLoad`]), except for a chunk with no redundancy left.

pub(crate) mod memory;

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    sync::Arc,
    time::Duration,
};

use futures::{FutureExt, StreamExt, stream};
use strongroom_custody::{Actor, item::ITEMS, loss::NoteLoss, retention::ReasonsToKeep};
use strongroom_machine::{StoredChunk, error::internal_refusal};
use strongroom_shardstore::{DiskKeeper, PutError, ShardHeader, crc32c};
use strongroom_topology::{
    Command, FaultKind, Hindrance, RepairOutcome, RepairReport, RepairRow, TriedShard,
    faults::{self, ShardToRepair},
    read,
};
use strongroom_types::{
    ChunkIndex, DiskId, ItemId, Priority, Reason, Refusal, ShardIndex, VolumeId, limits,
    rows::{RowError, Rows},
};
use tokio::time::Instant;
use tracing::{info, warn};

use crate::{chunk_address::ChunkAddress, loss::Probe, system::Engine};

/// Shards per round. Their outcomes are committed together.
const CHOSEN_MAX: usize = 128;
/// A round starts no repair after this long, so that on a slow line a more urgent shard need not wait for a full round.
const ROUND_MAX: Duration = Duration::from_secs(60);
/// How often background work looks whether something has become urgent.
const URGENCY_EVERY: Duration = Duration::from_secs(5);
/// Concurrent rebuilds on one disk. A few are enough to hide the network latency.
const AT_ONCE: usize = 4;
/// Bounds of the backoff for a failed repair, which equals the time for which repairs have been failing. It starts
/// short, because a node that only restarts is back in seconds.
const REST_MS_MIN: i64 = 3000;
const REST_MS: i64 = 60_000;
/// On a busy node, background work pauses this many times as long as it ran, and so gets a tenth of the time.
const RESTS: u32 = 9;
/// Limit on that pause, so that one hung call does not cost minutes.
const REST_MAX: Duration = Duration::from_secs(5);

/// Whether uploads and reads need this node now.
pub type ForegroundLoad = dyn Fn() -> bool + Send + Sync;

/// Throttles background work on a busy node, in proportion to the time since `began`.
pub(crate) async fn pause_if_busy(busy: &ForegroundLoad, began: Instant) {
    if busy() {
        tokio::time::sleep((began.elapsed() * RESTS).min(REST_MAX)).await;
    }
}

/// Returns once `is_urgent` is true. Callers then cancel their background work, because one shard on a throttled or
/// busy line could delay the urgent work for half an hour.
pub(crate) async fn wait_until_urgent(is_urgent: impl Fn() -> Result<bool, Refusal>) {
    loop {
        tokio::time::sleep(URGENCY_EVERY).await;
        if is_urgent().unwrap_or(false) {
            return;
        }
    }
}

/// The result of one round.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RepairRoundTotals {
    /// Shards that were tried. Zero if none is queued or all are in backoff.
    pub tried: u64,
    /// Shards that are good now.
    pub shards: u64,
    /// Bytes written for them.
    pub bytes: u64,
}

/// Repairs one disk of this node.
pub struct Repairer {
    keeper: Arc<dyn DiskKeeper>,
    disk: DiskId,
    /// Boot time at which each failed shard's backoff ends.
    resting: BTreeMap<Shard, i64>,
    /// Boot time since which some repair has been failing without a break.
    hindered_since: Option<i64>,
}

/// A shard of a volume.
type Shard = (VolumeId, ShardIndex, ItemId, ChunkIndex);

const fn shard_key(row: &RepairRow) -> Shard {
    (row.volume, row.slot, row.item, row.chunk)
}

impl Repairer {
    #[must_use]
    pub fn new(keeper: Arc<dyn DiskKeeper>, disk: DiskId) -> Self {
        Self { keeper, disk, resting: BTreeMap::new(), hindered_since: None }
    }

    /// Tries to repair the most urgent queued shards, and then commits the outcomes. In this order a crash cannot
    /// dequeue a shard that is still bad. If the commit fails, the next round finds the repaired shards good.
    pub async fn repair_round(&mut self, engine: &Engine, busy: &ForegroundLoad) -> Result<RepairRoundTotals, Refusal> {
        let now = engine.system.clock.boottime_ms();
        self.resting.retain(|_, until| *until > now);
        let chosen = self.choose_most_urgent(&*engine.catalog.read_here()?).map_err(internal_refusal)?;
        if chosen.is_empty() {
            self.hindered_since.take_if(|_| self.resting.is_empty());
            return Ok(RepairRoundTotals::default());
        }
        let keeper = &*self.keeper;
        let disk = self.disk;
        let urgent = chosen.iter().filter(|waiting| waiting.spares == 0).map(|waiting| shard_key(&waiting.shard));
        let known: BTreeSet<_> = urgent.chain(self.resting.keys().copied()).collect();
        let has_new_urgent = || {
            let first = faults::queued_shards_on_disk(&*engine.catalog.read_here()?, disk, None, CHOSEN_MAX)
                .map_err(internal_refusal)?;
            Ok(first.iter().any(|waiting| waiting.spares == 0 && !known.contains(&shard_key(&waiting.shard))))
        };
        let outranked = &wait_until_urgent(has_new_urgent).shared();
        let tries = stream::iter(chosen).take_until(tokio::time::sleep(ROUND_MAX)).map(
            |ShardToRepair { shard, spares, .. }| async move {
                let began = Instant::now();
                let engine =
                    engine.with_priority(if spares > 0 { Priority::Background } else { Priority::UrgentRepair });
                let tried = tokio::select! {
                    biased;
                    () = outranked.clone(), if spares > 0 => return None,
                    tried = engine.repair_shard(keeper, disk, &shard) => tried,
                };
                if spares > 0 {
                    pause_if_busy(busy, began).await;
                }
                Some((shard, tried))
            },
        );
        let tried: Vec<_> = tries.buffer_unordered(AT_ONCE).collect().await;
        let mut mended = RepairRoundTotals::default();
        let mut report = Vec::new();
        let mut lost = BTreeMap::<ItemId, Vec<ChunkIndex>>::new();
        for (row, tried) in tried.into_iter().flatten() {
            // A catalog error ends the round. The next round retries its shards.
            let Tried { outcome, bytes, is_lost } = tried?;
            if is_lost {
                lost.entry(row.item).or_default().push(row.chunk);
            }
            mended.tried += 1;
            match outcome {
                RepairOutcome::Repaired => {
                    mended.shards += 1;
                    mended.bytes += bytes;
                }
                RepairOutcome::NotNeeded => {}
                RepairOutcome::Hindered(hindrance) => {
                    let rest_ms = (now - *self.hindered_since.get_or_insert(now)).clamp(REST_MS_MIN, REST_MS);
                    self.resting.insert(shard_key(&row), engine.system.clock.boottime_ms() + rest_ms);
                    if row.hindrance == Some(hindrance) {
                        continue;
                    }
                    warn!(%disk, item_id = %row.item, chunk = row.chunk.0, why = hindrance.name(), "shard cannot be repaired now");
                }
            }
            let (volume, slot, item, chunk) = shard_key(&row);
            report.push(TriedShard { volume, slot, item, chunk, outcome });
        }
        // Marking chunks as lost dequeues their shards, which would otherwise take up room in the queue.
        let lost = lost.into_iter().map(|(item, chunks)| (item, chunks.into_iter().collect())).collect();
        engine.commit_loss_note(NoteLoss { lost, readable: Vec::new() }).await?;
        if !report.is_empty() {
            let report = RepairReport { node: engine.node, disk, shards: report };
            engine.catalog.submit(Actor::Node(engine.node), Command::SettleRepairs(report).into(), None).await?;
            // Wait until the local replica has applied the report, or the next round would try these shards again.
            engine.catalog.read().await?;
        }
        if mended.shards > 0 {
            info!(%disk, shards = mended.shards, bytes = mended.bytes, "shards are good again");
        }
        Ok(mended)
    }

    /// Picks the queued shards whose chunks have the least redundancy, and among equals puts items under a hold first.
    /// Skips shards in backoff, so that unrecoverable ones do not block the queue.
    fn choose_most_urgent(&self, rows: &dyn Rows) -> Result<Vec<ShardToRepair>, RowError> {
        let mut chosen = Vec::new();
        let mut after = None::<Vec<u8>>;
        while chosen.len() < CHOSEN_MAX {
            let page = faults::queued_shards_on_disk(rows, self.disk, after.as_deref(), limits::PAGE_ROWS_MAX)?;
            let is_last = page.len() < limits::PAGE_ROWS_MAX;
            after = page.last().map(|waiting| waiting.place.clone());
            chosen.extend(page.into_iter().filter(|waiting| !self.resting.contains_key(&shard_key(&waiting.shard))));
            if is_last {
                break;
            }
        }
        chosen.truncate(CHOSEN_MAX);
        if chosen.is_empty() {
            return Ok(chosen);
        }
        let keepers = ReasonsToKeep::load(rows)?;
        let mut held = BTreeMap::new();
        for ShardToRepair { shard, .. } in &chosen {
            if let Entry::Vacant(place) = held.entry(shard.item) {
                let item = ITEMS.read(rows, &shard.item)?;
                let holds = item.map(|item| keepers.holds_over(shard.item, &item)).transpose()?;
                place.insert(holds.is_some_and(|holds| !holds.is_empty()));
            }
        }
        chosen.sort_by_key(|waiting| (waiting.spares, !held[&waiting.shard.item]));
        Ok(chosen)
    }
}

/// The result of one repair attempt.
struct Tried {
    outcome: RepairOutcome,
    bytes: u64,
    /// Whether the chunk has too few shards left, even if every unreachable disk returns.
    is_lost: bool,
}

impl Engine {
    /// Repairs one shard on a disk of this node.
    async fn repair_shard(&self, keeper: &dyn DiskKeeper, disk: DiskId, row: &RepairRow) -> Result<Tried, Refusal> {
        let done = |outcome| Ok(Tried { outcome, bytes: 0, is_lost: false });
        let needed = chunk_of_queued_shard(&*self.catalog.read_here()?, disk, row).map_err(internal_refusal)?;
        let Some(chunk) = needed else { return done(RepairOutcome::NotNeeded) };
        // Shards that outlived an erasure must not give the item back to the disks that erased it.
        if self.refuse_if_erased(chunk.item).is_err_and(|refusal| refusal.reason == Reason::Quarantined) {
            return done(RepairOutcome::NotNeeded);
        }
        let address = chunk.address(row.slot);
        // Check the disk before fetching k shards: the shard may have arrived late, or only the network was at fault. A
        // lying shard has wrong content with a valid checksum and would pass this check, so it is always rebuilt.
        if row.kind != FaultKind::Lying {
            let there = keeper.scrub(disk, &address).await;
            if there.is_ok_and(|header| chunk.is_claimed_by(&header)) {
                return done(RepairOutcome::Repaired);
            }
        }
        let mut memory = self.repair_memory.reserve_for_rebuild(self.priority, &chunk).await;
        let Ok(shard) = self.gather_and_rebuild_shard(&chunk, row.slot).await else {
            let is_lost = matches!(self.probe_chunk_shards(&chunk).await?, Probe::Lost);
            return Ok(Tried { outcome: RepairOutcome::Hindered(Hindrance::TooFewShards), bytes: 0, is_lost });
        };
        memory.shrink_to_shard(shard.payload.len());
        let checksum = crc32c(&shard.payload);
        let bytes = shard.payload.len() as u64;
        if let Err(error) = keeper.mend(shard).await {
            return done(RepairOutcome::Hindered(hindrance_from_put_error(&error)));
        }
        // Read the shard back before it leaves the queue, or a corrupted write would count as a repair.
        let is_right = |header: ShardHeader| chunk.is_claimed_by(&header) && header.payload_crc32c == checksum;
        match keeper.scrub(disk, &address).await {
            Ok(header) if is_right(header) => Ok(Tried { outcome: RepairOutcome::Repaired, bytes, is_lost: false }),
            Ok(_) | Err(_) => done(RepairOutcome::Hindered(Hindrance::NotReadBack)),
        }
    }
}

/// The chunk of a queued shard. None if the shard no longer belongs on the disk.
fn chunk_of_queued_shard(rows: &dyn Rows, disk: DiskId, row: &RepairRow) -> Result<Option<StoredChunk>, RowError> {
    let Some(volume) = read::volume(rows, row.volume)? else { return Ok(None) };
    if volume.slots.get(usize::from(row.slot.0)).is_none_or(|slot| slot.disk != disk) {
        return Ok(None);
    }
    StoredChunk::load_one(rows, &Arc::new(volume), row.item, row.chunk)
}

const fn hindrance_from_put_error(error: &PutError) -> Hindrance {
    match error {
        PutError::DiskFull { .. } => Hindrance::DiskFull,
        PutError::Erased { .. } => Hindrance::Erased,
        PutError::UnknownDisk { .. } | PutError::DiskFailed { .. } | PutError::Unavailable { .. } => {
            Hindrance::DiskUnavailable
        }
        PutError::PayloadSize { .. } | PutError::ChecksumMismatch { .. } | PutError::Conflict { .. } => {
            Hindrance::NotReadBack
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use strongroom_shardstore::MemoryShards;
    use strongroom_topology::{AbsentShards, Answer, ClassRow, DurabilityPolicy, Registration, apply};
    use strongroom_types::{KeyHash, NodeId, UnixMillis, rows::MemoryRows};

    use super::*;

    fn registration(node: u8) -> Registration {
        Registration {
            id: NodeId(node.into()),
            district: format!("d{node}").parse().expect("a name"),
            client_address: format!("10.0.0.{node}:1"),
            peer_address: format!("10.0.0.{node}:2"),
            peer_key: KeyHash::new([node; 32]),
            labels: BTreeMap::new(),
            disks: vec![DiskId::new([node; 16])],
            cosigner_vkey: format!("cosigner{node}"),
            clock_vkey: format!("clock{node}"),
            kind: strongroom_topology::NodeKind::Catalogue,
        }
    }

    /// MinIO #18687: the healing of a drive stalled at one file.
    #[test]
    fn what_is_hopeless_does_not_stand_before_what_can_be_mended() {
        let mut rows = MemoryRows::default();
        let mut done = |command: Command| apply(&mut rows, &command).expect("reads").expect("is taken").answer;
        for node in 1..=3 {
            done(Command::RegisterNode(registration(node)));
        }
        let class: strongroom_topology::ClassName = "evidence".parse().expect("a name");
        let widest = "2+1".parse().expect("a scheme");
        done(Command::DefineClass(ClassRow { name: class.clone(), promise: DurabilityPolicy::SurviveNode, widest }));
        let ensure = Command::EnsureVolume { class, avoid: vec![], avoid_disks: vec![], whole: false };
        let Answer::Volumes(volumes) = done(ensure) else { panic!("no volumes") };
        let many = CHOSEN_MAX as u64 * 2 + 5;
        let absent = AbsentShards {
            item: ItemId::new([7; 16]),
            volume: volumes[0].id,
            shards: (0..many).map(|chunk| (ChunkIndex(chunk), ShardIndex(0))).collect(),
            reporter: NodeId(1),
            seen_at: UnixMillis(0),
        };
        done(Command::NoteAbsentShards(absent));

        let disk = volumes[0].slots[0].disk;
        let mut repairer = Repairer::new(Arc::new(MemoryShards::new([disk])), disk);
        let mut seen = BTreeSet::new();
        for expected in [CHOSEN_MAX, CHOSEN_MAX, 5, 0] {
            let chosen = repairer.choose_most_urgent(&rows).expect("reads");
            assert_eq!(chosen.len(), expected);
            for waiting in chosen {
                assert!(seen.insert(waiting.shard.chunk), "what rests was tried again");
                repairer.resting.insert(shard_key(&waiting.shard), 1);
            }
        }
    }
}
