//! Repair: what waits in the queue of a disk is made good there, by the node that has the disk.
//!
//! ```text
//!  most urgent first ─ there after all? ─ no ─► made anew out of the others ─► written ─► read back ─► out of the queue
//!                             └─ yes ──────────────────────────────────────────────────────────────────────▲
//! ```
//!
//! Nothing is remembered but the queue itself and what is on the disk, so that every step can be repeated: after a crash the
//! shard is found in its place or made once more. What cannot be made good now stays in the queue and says why. Whoever works
//! here gives way to others ([`Busy`]), except for a chunk that has no shard to lose.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    sync::Arc,
    time::Duration,
};

use futures::{StreamExt, stream};
use strongroom_custody::{Actor, item::ITEMS, keeping::retention::Keepers};
use strongroom_shardstore::{DiskKeeper, PutError, ShardHeader, crc32c};
use strongroom_topology::{
    Command, FaultKind, Hindrance, RepairOutcome, RepairReport, RepairRow, TriedShard,
    faults::{self, Waiting},
    read,
};
use strongroom_types::{
    ChunkIndex, DiskId, ItemId, Refusal, ShardIndex, VolumeId, limits,
    rows::{RowError, Rows},
};
use tokio::time::Instant;
use tracing::{info, warn};

use crate::{
    catalog::broken,
    gather::StoredChunk,
    loss::{self, Probe},
    system::Engine,
};
use strongroom_custody::loss::NoteLoss;

/// Shards that are chosen together; what came of them is committed together.
const CHOSEN_MAX: usize = 128;
/// Shards that are made at once on one disk: a few hide the way to the others.
const AT_ONCE: usize = 4;
/// What could not be made good is tried again after as long as repair has been hindered, within these bounds: a node that only
/// restarts is back in seconds.
const REST_MS_MIN: i64 = 3000;
const REST_MS: i64 = 60_000;
/// Work in the background rests this many times as long as it took while others need the node: a tenth of its time is left.
const RESTS: u32 = 9;
/// And no longer than this, so that something that hung does not cost minutes.
const REST_MAX: Duration = Duration::from_secs(5);

/// Whether uploads and reads need this node now.
pub type Busy = dyn Fn() -> bool + Send + Sync;

/// Lets others go first after a piece of work that began at `began`.
pub(crate) async fn give_way(busy: &Busy, began: Instant) {
    if busy() {
        tokio::time::sleep((began.elapsed() * RESTS).min(REST_MAX)).await;
    }
}

/// What one round came to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Repaired {
    /// Shards that were tried; none where none waits or all of them rest.
    pub tried: u64,
    /// Those that are good now.
    pub shards: u64,
    /// What was written for them.
    pub bytes: u64,
}

/// Repairs one disk of this node.
pub struct Repairer {
    keeper: Arc<dyn DiskKeeper>,
    disk: DiskId,
    /// Until when what is hindered is left alone, by boot time.
    resting: BTreeMap<Shard, i64>,
    /// Since when something has been hindered without a break.
    hindered_since: Option<i64>,
}

/// A shard of a volume.
type Shard = (VolumeId, ShardIndex, ItemId, ChunkIndex);

const fn shard_of(row: &RepairRow) -> Shard {
    (row.volume, row.slot, row.item, row.chunk)
}

impl Repairer {
    #[must_use]
    pub fn new(keeper: Arc<dyn DiskKeeper>, disk: DiskId) -> Self {
        Self { keeper, disk, resting: BTreeMap::new(), hindered_since: None }
    }

    /// Tries the most urgent shards that wait, and tells the catalog what came of them. Nothing where none waits.
    ///
    /// # Errors
    /// Why the catalog cannot be asked or told now. What was made good is found so the next time.
    pub async fn round(&mut self, engine: &Engine, busy: &Busy) -> Result<Repaired, Refusal> {
        let now = engine.system.clock.boottime_ms();
        self.resting.retain(|_, until| *until > now);
        let chosen = self.choose(&*engine.catalog.read_here()?).map_err(|error| broken(&error))?;
        if chosen.is_empty() {
            self.hindered_since.take_if(|_| self.resting.is_empty());
            return Ok(Repaired::default());
        }
        let (keeper, disk) = (&*self.keeper, self.disk);
        let tries = stream::iter(chosen).map(|Waiting { shard, spares, .. }| async move {
            let began = Instant::now();
            let tried = engine.mend(keeper, disk, &shard).await;
            if spares > 0 {
                give_way(busy, began).await;
            }
            (shard, tried)
        });
        let tried: Vec<_> = tries.buffer_unordered(AT_ONCE).collect().await;
        let (mut mended, mut report) = (Repaired::default(), Vec::new());
        let mut lost = BTreeMap::<ItemId, Vec<ChunkIndex>>::new();
        for (row, tried) in tried {
            // What could not even be looked up now is looked up again.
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
                    self.resting.insert(shard_of(&row), engine.system.clock.boottime_ms() + rest_ms);
                    if row.hindrance == Some(hindrance) {
                        continue;
                    }
                    warn!(%disk, item_id = %row.item, chunk = row.chunk.0, why = hindrance.name(), "shard cannot be repaired now");
                }
            }
            let (volume, slot, item, chunk) = shard_of(&row);
            report.push(TriedShard { volume, slot, item, chunk, outcome });
        }
        // The mark takes their shards out of the queue, where they would keep others out.
        let lost = lost.into_iter().map(|(item, chunks)| (item, chunks.into_iter().collect())).collect();
        engine.note_loss(NoteLoss { lost, readable: Vec::new() }).await?;
        if !report.is_empty() {
            let report = RepairReport { node: engine.node, disk, shards: report };
            engine.catalog.submit(Actor::Node(engine.node), Command::SettleRepairs(report).into(), None).await?;
            // Waits until this node's own rows show it, or the next round would try them again.
            engine.catalog.read().await?;
        }
        if mended.shards > 0 {
            info!(%disk, shards = mended.shards, bytes = mended.bytes, "shards are good again");
        }
        Ok(mended)
    }

    /// The most urgent shards that wait and do not rest: those of chunks with the fewest spares, and of those the items under
    /// a hold first. What rests is passed over, so that what is hopeless never stands in the way.
    fn choose(&self, rows: &dyn Rows) -> Result<Vec<Waiting>, RowError> {
        let (mut chosen, mut after) = (Vec::new(), None::<Vec<u8>>);
        while chosen.len() < CHOSEN_MAX {
            let page = faults::on_disk(rows, self.disk, after.as_deref(), limits::PAGE_ROWS_MAX)?;
            let is_last = page.len() < limits::PAGE_ROWS_MAX;
            after = page.last().map(|waiting| waiting.place.clone());
            chosen.extend(page.into_iter().filter(|waiting| !self.resting.contains_key(&shard_of(&waiting.shard))));
            if is_last {
                break;
            }
        }
        chosen.truncate(CHOSEN_MAX);
        if chosen.is_empty() {
            return Ok(chosen);
        }
        let (keepers, mut held) = (Keepers::load(rows)?, BTreeMap::new());
        for Waiting { shard, .. } in &chosen {
            if let Entry::Vacant(place) = held.entry(shard.item) {
                let item = ITEMS.read(rows, &shard.item)?;
                let holds = item.map(|item| keepers.holds(shard.item, &item)).transpose()?;
                place.insert(holds.is_some_and(|holds| !holds.is_empty()));
            }
        }
        chosen.sort_by_key(|waiting| (waiting.spares, !held[&waiting.shard.item]));
        Ok(chosen)
    }
}

/// What came of one shard.
struct Tried {
    outcome: RepairOutcome,
    /// What was written.
    bytes: u64,
    /// Whether its chunk has too few shards left, whoever answers.
    is_lost: bool,
}

impl Engine {
    /// Makes one shard good on a disk of this node.
    async fn mend(&self, keeper: &dyn DiskKeeper, disk: DiskId, row: &RepairRow) -> Result<Tried, Refusal> {
        let done = |outcome| Ok(Tried { outcome, bytes: 0, is_lost: false });
        let needed = chunk_of(&*self.catalog.read_here()?, disk, row).map_err(|error| broken(&error))?;
        let Some(chunk) = needed else { return done(RepairOutcome::NotNeeded) };
        let address = chunk.address(row.slot);
        // It may have come late, or only the way to it was bad. Of one that lies the disk itself cannot tell.
        if row.kind != FaultKind::Lying {
            let there = keeper.scrub(disk, &address).await;
            if there.is_ok_and(|header| chunk.is_claimed_by(&header)) {
                return done(RepairOutcome::Repaired);
            }
        }
        let Ok(shard) = self.rebuild(&chunk, row.slot).await else {
            let are_tracked = loss::are_tracked(&*self.catalog.read_here()?).map_err(|error| broken(&error))?;
            let is_lost = are_tracked && matches!(self.probe(&chunk).await?, Probe::Lost);
            return Ok(Tried { outcome: RepairOutcome::Hindered(Hindrance::TooFewShards), bytes: 0, is_lost });
        };
        let (checksum, bytes) = (crc32c(&shard.payload), shard.payload.len() as u64);
        if let Err(error) = keeper.mend(shard).await {
            return done(RepairOutcome::Hindered(hindrance(&error)));
        }
        let is_right = |header: ShardHeader| chunk.is_claimed_by(&header) && header.payload_crc32c == checksum;
        match keeper.scrub(disk, &address).await {
            Ok(header) if is_right(header) => Ok(Tried { outcome: RepairOutcome::Repaired, bytes, is_lost: false }),
            Ok(_) | Err(_) => done(RepairOutcome::Hindered(Hindrance::NotReadBack)),
        }
    }
}

/// The chunk of a shard that waits; none where the shard does not have to be on the disk any more.
fn chunk_of(rows: &dyn Rows, disk: DiskId, row: &RepairRow) -> Result<Option<StoredChunk>, RowError> {
    let Some(volume) = read::volume(rows, row.volume)? else { return Ok(None) };
    if volume.slots.get(usize::from(row.slot.0)).is_none_or(|slot| slot.disk != disk) {
        return Ok(None);
    }
    StoredChunk::one_of(rows, &Arc::new(volume), row.item, row.chunk)
}

const fn hindrance(error: &PutError) -> Hindrance {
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
        }
    }

    /// MinIO #18687: the healing of a drive stood still at one file.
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
            let chosen = repairer.choose(&rows).expect("reads");
            assert_eq!(chosen.len(), expected);
            for waiting in chosen {
                assert!(seen.insert(waiting.shard.chunk), "what rests was tried again");
                repairer.resting.insert(shard_of(&waiting.shard), 1);
            }
        }
    }
}
