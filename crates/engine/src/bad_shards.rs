//! The bad shards that reads have found, until they are reported.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, PoisonError},
};

use strongroom_machine::StoredChunk;
use strongroom_shardstore::ShardAddress;
use strongroom_topology::FaultKind;
use strongroom_types::{DiskId, NodeId, ShardIndex};
use tokio::sync::Notify;

use crate::chunk_address::ChunkAddress;

/// Limit on remembered bad shards, reported or not. At the limit the list is cleared once all are reported, because the
/// catalog has them.
const FAULTS_MAX: usize = 10_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BadShard {
    pub address: ShardAddress,
    pub node: NodeId,
    pub disk: DiskId,
    pub fault: FaultKind,
    /// The cluster's count of finished repairs before the shard was read. It exposes stale reports.
    pub repairs_before: u64,
}

impl BadShard {
    pub(crate) fn new(chunk: &StoredChunk, slot: ShardIndex, fault: FaultKind) -> Self {
        let place = chunk.volume.slots[usize::from(slot.0)];
        Self {
            address: chunk.address(slot),
            node: place.node,
            disk: place.disk,
            fault,
            repairs_before: chunk.repairs_before,
        }
    }
}

/// Bad shards by address.
#[derive(Debug, Default)]
pub struct BadShards {
    notes: Mutex<Notes>,
    added: Notify,
}

impl BadShards {
    /// Notes a bad shard, and returns true if it is new. If the list is full, a later read finds the shard again.
    pub fn add_if_new(&self, bad: BadShard) -> bool {
        let mut notes = self.notes.lock().unwrap_or_else(PoisonError::into_inner);
        if notes.found.contains_key(&bad.address) {
            return false;
        }
        if notes.found.len() >= FAULTS_MAX {
            if !notes.unsaid.is_empty() {
                return false;
            }
            notes.found.clear();
        }
        notes.found.insert(bad.address, bad);
        notes.unsaid.insert(bad.address);
        *notes.counts.entry(bad.fault).or_default() += 1;
        drop(notes);
        self.added.notify_one();
        true
    }

    /// Up to `limit` remembered bad shards.
    #[must_use]
    pub fn list(&self, limit: usize) -> Vec<BadShard> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner).found.values().take(limit).copied().collect()
    }

    /// Counts of the bad shards found since the process started.
    #[must_use]
    pub fn counts_by_fault(&self) -> BTreeMap<FaultKind, u64> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner).counts.clone()
    }

    /// Waits until a shard has been noted since the last call.
    pub async fn wait_for_new(&self) {
        self.added.notified().await;
    }

    /// The number of bad shards not yet reported to the catalog.
    #[must_use]
    pub fn unreported_count(&self) -> usize {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner).unsaid.len()
    }

    /// Forgets reported shards that have left the repair queue, so that they are reported again if they go bad again.
    pub(crate) fn forget_dequeued(&self, waits: impl Fn(&ShardAddress) -> bool) {
        let mut notes = self.notes.lock().unwrap_or_else(PoisonError::into_inner);
        let Notes { found, unsaid, .. } = &mut *notes;
        found.retain(|address, _| unsaid.contains(address) || waits(address));
    }

    pub(crate) fn unreported(&self) -> Vec<BadShard> {
        let notes = self.notes.lock().unwrap_or_else(PoisonError::into_inner);
        notes.unsaid.iter().filter_map(|address| notes.found.get(address)).copied().collect()
    }

    pub(crate) fn mark_reported(&self, bad: &BadShard) {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner).unsaid.remove(&bad.address);
    }
}

#[derive(Debug, Default)]
struct Notes {
    found: BTreeMap<ShardAddress, BadShard>,
    unsaid: BTreeSet<ShardAddress>,
    /// Bad shards found since the process started.
    counts: BTreeMap<FaultKind, u64>,
}
