//! Writes the shards of one chunk: decides how long to wait for stragglers, and updates the health of their nodes.
//!
//! ```text
//!  all at once ─┬─ all answered ────────────────────────────────────┐
//!               ├─ the policy is met, or out of reach ─ GRACE ──────┤
//!               ├─ most are durable, the rest takes far longer ─────┼─► judged by what is durable
//!               └─ PUT_SILENCE ─────────────────────────────────────┘
//! ```
//!
//! The timeouts count from the last byte that a put has moved, so that a healthy node behind a slow line (the network
//! link between districts) is not taken for dead.
//!
//! If a chunk meets the policy before all its puts have ended, the rest continue in the background for a while. A shard
//! that is not durable when the manifest is written is listed as absent. If the shard arrives after all, that costs
//! only a check by repair. The opposite error would hide missing redundancy, and is never made.
//!
//! The chunks of a batch of small originals count as one here: a put carries all their shards for one slot.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use futures::{FutureExt, StreamExt, future::BoxFuture, stream::FuturesUnordered};
use strongroom_codec::seal::SealedChunk;
use strongroom_custody::item::manifest::AbsentShard;
use strongroom_shardstore::{PutError, PutShard, ShardAddress, TransferProgress, transfer};
use strongroom_topology::Slot;
use strongroom_types::{ChunkIndex, NodeId, Priority, ShardIndex};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::Instant,
};
use tracing::warn;

use crate::{
    cache::OpenVolume,
    chunk_id::ChunkId,
    system::{Engine, run_blocking_if_large},
};

/// A put may stand still for this long. The shard may still become durable afterwards.
const PUT_SILENCE: Duration = Duration::from_secs(4);
/// The timeout in a volume with a known slow node, which is used only if no other exists. It is shorter than the
/// timeout of calls between nodes, so that this one fires first.
const SLOW_PUT_SILENCE: Duration = Duration::from_secs(9);
/// Extra time for the remaining puts once it is clear whether the chunk meets the policy.
const GRACE: Duration = Duration::from_millis(200);
/// A put is slow if it takes `SLOW_FACTOR` times the median of its chunk, plus `SLOW_BY`. Disks that share a machine or
/// flush a cache differ by less.
const SLOW_FACTOR: u32 = 3;
const SLOW_BY: Duration = Duration::from_millis(1500);

/// A put that still moves bytes counts as slow once it has taken this much longer than `SLOW_FACTOR` times the median.
/// Otherwise one failing line would delay uploads that could use other nodes.
const TRICKLE_BY: Duration = Duration::from_secs(120);
/// Once every district has a durable shard, the lines evidently work, so a put counts as slow much sooner. The factor
/// allows for other chunks that are queued for the same node.
const BEHIND_NEIGHBOUR_FACTOR: u32 = 6;
const BEHIND_NEIGHBOUR_BY: Duration = Duration::from_secs(3);

/// Which shards of a chunk are durable. A put that ends late still sets its flag.
#[derive(Clone, Debug)]
pub(crate) struct DurableShards(Arc<[AtomicBool]>);

impl DurableShards {
    fn none_durable(total: usize) -> Self {
        Self((0..total).map(|_| AtomicBool::new(false)).collect())
    }

    fn mark_durable(&self, index: usize) {
        self.0[index].store(true, Ordering::Release);
    }

    /// The current flags, in slot order.
    pub(crate) fn flags(&self) -> Vec<bool> {
        self.0.iter().map(|durable| durable.load(Ordering::Acquire)).collect()
    }

    /// The shards that are not durable yet, which the manifest must list as absent.
    pub(crate) fn absent_shards(&self, chunk: ChunkIndex) -> Vec<AbsentShard> {
        let slots = self.flags().into_iter().zip(0_u8..);
        slots.filter(|(durable, _)| !durable).map(|(_, slot)| AbsentShard { chunk, slot: ShardIndex(slot) }).collect()
    }
}

/// One put that has ended.
struct Ended {
    index: usize,
    node: NodeId,
    /// The time from the put's last moved byte to its end.
    took: Duration,
    durable: bool,
}

type Puts = FuturesUnordered<BoxFuture<'static, Ended>>;

impl Engine {
    /// Puts all shards at once. Returns when it is clear whether the chunk meets the policy, or on timeout. Also
    /// returns the time that the lines took.
    pub(crate) async fn put_shards(
        &self,
        chunks: &[(ChunkId, SealedChunk)],
        volume: &Arc<OpenVolume>,
    ) -> (DurableShards, Duration) {
        let bytes = chunks.iter().map(|(_, sealed)| sealed.bytes.len()).sum();
        let chunks = chunks.to_vec();
        let to = Arc::clone(volume);
        let shards = run_blocking_if_large(bytes, move || encode_shards_by_slot(&chunks, &to)).await;
        let mut race = Race::new(Arc::clone(volume), self.choose_put_patience(volume), self.priority);
        let durable = race.durable.clone();
        let mut puts: Puts = shards
            .into_iter()
            .zip(&volume.row.slots)
            .zip(&race.transfers)
            .map(|((shards, slot), transfer)| {
                self.clone().put_and_mark_durable(*slot, shards, transfer.clone(), durable.clone()).boxed()
            })
            .collect();
        self.await_puts(&mut race, &mut puts, Race::wait_deadline).await;
        self.mark_unanswered_nodes(&race);
        let moved = race.transfers.iter().map(TransferProgress::silent_from).max().unwrap_or(race.began);
        let on_line = moved.min(Instant::now()) - race.began;
        // Late shards of a chunk that misses the policy would be debris anyway, so their puts are cancelled here.
        if race.may_finish_late() && !puts.is_empty() {
            tokio::spawn(self.clone().finish_late_puts(race, puts));
        }
        (durable, on_line)
    }

    /// Takes note of puts as they end.
    async fn await_puts(&self, race: &mut Race, puts: &mut Puts, until: fn(&Race) -> Instant) {
        while let Some(Some(ended)) = transfer::run_until_deadline(|| until(race), puts.next()).await {
            race.note_finished(&ended, &self.late_chunks);
            if ended.durable && race.slow_threshold().is_some_and(|after| ended.took >= after) {
                self.mark_node_slow(ended.node);
            }
        }
    }

    /// Waits for the shards that are still under way after their chunk counts as stored.
    async fn finish_late_puts(self, mut race: Race, mut puts: Puts) {
        self.await_puts(&mut race, &mut puts, Race::slow_deadline).await;
        self.mark_unanswered_nodes(&race);
        self.await_puts(&mut race, &mut puts, Race::final_deadline).await;
    }

    fn choose_put_patience(&self, volume: &OpenVolume) -> Deadline {
        if self.has_slow_node(volume) { Deadline::Long } else { Deadline::Short }
    }

    pub(crate) fn has_slow_node(&self, volume: &OpenVolume) -> bool {
        let now = self.system.clock.boottime_ms();
        volume.row.slots.iter().any(|slot| self.health.is_slow(slot.node, now))
    }

    async fn put_and_mark_durable(
        self,
        slot: Slot,
        shards: Vec<PutShard>,
        transfer: TransferProgress,
        durable: DurableShards,
    ) -> Ended {
        let index = usize::from(shards[0].address.slot.0);
        let stored = self.send_shards_to_slot(slot, shards, &transfer).await;
        if stored {
            durable.mark_durable(index);
        }
        Ended { index, node: slot.node, took: transfer.silent_from().elapsed(), durable: stored }
    }

    async fn send_shards_to_slot(&self, slot: Slot, shards: Vec<PutShard>, transfer: &TransferProgress) -> bool {
        let Some(store) = self.shards.store_of_node(slot.node) else {
            self.avoid_node(slot.node, "no address is known");
            return false;
        };
        self.lines.wait_for_bandwidth(slot.node, shards.iter().map(|shard| shard.payload.len()).sum(), transfer).await;
        match store.send_all(shards, transfer).await {
            Ok(()) => {
                self.health.note_shard_stored(slot);
                true
            }
            Err(error) => {
                self.note_put_failure(slot, &error);
                false
            }
        }
    }

    /// Avoids a full or failed disk, or an unreachable node, for a while. A rejected shard says nothing about either.
    fn note_put_failure(&self, slot: Slot, error: &PutError) {
        match error {
            PutError::Unavailable { .. } => self.avoid_node(slot.node, &error.to_string()),
            PutError::DiskFull { .. } | PutError::DiskFailed { .. } | PutError::UnknownDisk { .. } => {
                if self.health.note_disk_refused(slot.disk, self.system.clock.boottime_ms()) {
                    warn!(node_id = %slot.node, %error, "disk is avoided for new chunks");
                }
            }
            PutError::PayloadSize { .. }
            | PutError::ChecksumMismatch { .. }
            | PutError::Conflict { .. }
            | PutError::Erased { .. } => warn!(node_id = %slot.node, %error, "shard was refused"),
        }
    }

    fn avoid_node(&self, node: NodeId, why: &str) {
        if self.health.note_call_failed(node, self.system.clock.boottime_ms()) {
            warn!(node_id = %node, error = why, "node is avoided for new chunks");
        }
    }

    /// Marks the nodes that have not answered as unreachable or slow, if they have had enough time.
    fn mark_unanswered_nodes(&self, race: &Race) {
        for (node, silent_from) in race.unanswered_puts() {
            let waited = silent_from.elapsed();
            if waited >= race.patience.silence_timeout() {
                self.avoid_node(node, "no answer in time");
            } else if race.slow_threshold().is_some_and(|after| waited >= after) {
                self.mark_node_slow(node);
            } else if race.trickles_from.is_some_and(|from| from <= Instant::now())
                && self.health.note_trickling_put(node, self.system.clock.boottime_ms(), race.began.elapsed())
            {
                warn!(node_id = %node, "node's line is far slower than the others and avoided for new chunks");
            }
        }
    }

    fn mark_node_slow(&self, node: NodeId) {
        if self.health.note_slow_put(node, self.system.clock.boottime_ms()) {
            warn!(node_id = %node, "node is far slower than the others and avoided for new chunks");
        }
    }
}

/// Encodes the chunks, and sorts their shards by slot.
fn encode_shards_by_slot(chunks: &[(ChunkId, SealedChunk)], volume: &OpenVolume) -> Vec<Vec<PutShard>> {
    let mut slots = vec![Vec::new(); volume.row.slots.len()];
    for (chunk, sealed) in chunks {
        for ((payload, slot), index) in sealed.shards(volume.row.scheme).into_iter().zip(&volume.row.slots).zip(0_u8..)
        {
            slots[usize::from(index)].push(PutShard {
                disk: slot.disk,
                address: shard_address(*chunk, volume, ShardIndex(index)),
                chunk: sealed.name,
                tag: *sealed.tag.as_bytes(),
                sealed_bytes: sealed.bytes.len() as u64,
                payload,
                payload_crc32c: None,
            });
        }
    }
    slots
}

const fn shard_address(chunk: ChunkId, volume: &OpenVolume, slot: ShardIndex) -> ShardAddress {
    ShardAddress {
        item: chunk.item,
        index: chunk.index,
        upload_epoch: chunk.epoch,
        volume: volume.row.id,
        placement_epoch: volume.row.placement_epoch,
        slot,
    }
}

/// Which timeout applies to the puts of a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Deadline {
    /// If a node turns out to be slow, the chunk tries a volume without it.
    Short,
    /// The volume has a known slow node, and no volume without one exists.
    Long,
}

impl Deadline {
    const fn silence_timeout(self) -> Duration {
        match self {
            Self::Short => PUT_SILENCE,
            Self::Long => SLOW_PUT_SILENCE,
        }
    }
}

/// Whether the chunk meets the policy, whatever becomes of the puts in flight.
enum Settled {
    /// The policy is met. The permit lets the chunk stay in memory for its late puts.
    Met { _held: OwnedSemaphorePermit },
    /// Too many puts failed.
    OutOfReach,
}

/// Tracks the results and timing of a chunk's puts.
struct Race {
    volume: Arc<OpenVolume>,
    patience: Deadline,
    began: Instant,
    durable: DurableShards,
    transfers: Vec<TransferProgress>,
    answered: Vec<bool>,
    /// From when a put that still moves counts as slow.
    trickles_from: Option<Instant>,
    /// What each successful put took, ascending.
    took: Vec<Duration>,
    settled: Option<(Settled, Instant)>,
}

impl Race {
    fn new(volume: Arc<OpenVolume>, patience: Deadline, priority: Priority) -> Self {
        let total = volume.row.scheme.total_shards();
        Self {
            volume,
            patience,
            began: Instant::now(),
            durable: DurableShards::none_durable(total),
            transfers: (0..total).map(|_| TransferProgress::begin(priority)).collect(),
            answered: vec![false; total],
            trickles_from: None,
            took: Vec::new(),
            settled: None,
        }
    }

    /// Records a finished put. Late puts keep their chunk in memory, so they need a permit from `late_chunks`. If no
    /// permit is free, the chunk keeps waiting for its puts.
    fn note_finished(&mut self, ended: &Ended, late_chunks: &Arc<Semaphore>) {
        self.answered[ended.index] = true;
        if ended.durable {
            self.took.push(ended.took);
            self.took.sort_unstable();
        }
        // Background work trickles by design.
        if self.slow_threshold().is_some() && self.transfers[ended.index].priority <= Priority::Foreground {
            let (factor, by) = if self.has_reached_all_districts() {
                (BEHIND_NEIGHBOUR_FACTOR, BEHIND_NEIGHBOUR_BY)
            } else {
                (SLOW_FACTOR, TRICKLE_BY)
            };
            self.trickles_from = Some(self.cap_at_trickle_deadline(self.began + self.began.elapsed() * factor + by));
        }
        if self.settled.is_none() {
            let settled = if self.volume.has_enough_durable_shards(&self.durable.flags()) {
                Arc::clone(late_chunks).try_acquire_owned().ok().map(|held| Settled::Met { _held: held })
            } else {
                (!self.volume.meets_policy(&self.best_case_durable_flags())).then_some(Settled::OutOfReach)
            };
            self.settled = settled.map(|settled| (settled, Instant::now()));
        }
    }

    fn has_reached_all_districts(&self) -> bool {
        let places = &self.volume.places;
        let durable = self.durable.flags();
        places
            .iter()
            .all(|(_, wanted)| places.iter().zip(&durable).any(|((_, district), has)| *has && district == wanted))
    }

    const fn may_finish_late(&self) -> bool {
        matches!(self.settled, Some((Settled::Met { .. }, _)))
    }

    /// The shards that will be durable if all puts that are under way succeed.
    fn best_case_durable_flags(&self) -> Vec<bool> {
        self.durable.flags().iter().zip(&self.answered).map(|(durable, answered)| *durable || !answered).collect()
    }

    fn wait_deadline(&self) -> Instant {
        let longest = self.all_silent_since() + self.patience.silence_timeout();
        let until = match (&self.settled, self.patience) {
            (Some((Settled::OutOfReach, at)), _) => *at + GRACE,
            // Wait while bytes still move: rebuilding an absent shard takes more traffic than finishing its put.
            (Some((Settled::Met { .. }, at)), _) => {
                self.cap_at_trickle_deadline(self.all_silent_since().max(*at) + GRACE)
            }
            (None, Deadline::Short) => self.slow_deadline(),
            (None, Deadline::Long) => longest,
        };
        until.min(longest)
    }

    /// The instant from which every unfinished put is silent. A put that stalls earlier than the others is left to the
    /// timeout of its own call.
    fn all_silent_since(&self) -> Instant {
        self.unanswered_puts().map(|(_, silent_from)| silent_from).max().unwrap_or(self.began)
    }

    fn cap_at_trickle_deadline(&self, until: Instant) -> Instant {
        self.trickles_from.map_or(until, |from| from.min(until))
    }

    /// The instant from which an unfinished put counts as slow.
    fn slow_deadline(&self) -> Instant {
        self.slow_threshold().map_or_else(
            || self.final_deadline(),
            |after| self.cap_at_trickle_deadline(self.all_silent_since() + after),
        )
    }

    fn final_deadline(&self) -> Instant {
        self.all_silent_since() + SLOW_PUT_SILENCE
    }

    /// The duration from which a put of this chunk counts as slow. None until more than half are durable: if most puts
    /// take long, their nodes are not the cause.
    fn slow_threshold(&self) -> Option<Duration> {
        self.took.get(self.answered.len() / 2).map(|middle| *middle * SLOW_FACTOR + SLOW_BY)
    }

    /// For each unfinished put, its node and the instant from which the put is silent.
    fn unanswered_puts(&self) -> impl Iterator<Item = (NodeId, Instant)> {
        let puts = self.volume.row.slots.iter().zip(&self.transfers).zip(&self.answered);
        puts.filter(|(_, answered)| !**answered).map(|((slot, transfer), _)| (slot.node, transfer.silent_from()))
    }
}
