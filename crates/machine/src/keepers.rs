//! Finds the disks and replicas that the execution of a disposal or a removal waits for.
//!
//! A disk is left out only if the rows show that no shard of the items was ever committed there, or that the disk has
//! erased it since. Where the rows cannot tell, every disk is awaited. No row names the remains of a failed write: each
//! disk erases those when it follows the order, awaited or not. A disk or replica that has left the cluster counts too,
//! unless it had left before the items came.

use std::collections::BTreeSet;

use strongroom_custody::{
    base::cluster::newest_first_key,
    disposal::{
        self, BatchState, DISPOSALS, DiskOfNode,
        erasure::{
            ErasureSite, released,
            removed::{self, RemovedMedium},
        },
        removal,
    },
    item::{
        ITEMS, RECORDS_BY_ITEM,
        loss::{LOSSES, RECOVERED},
        manifest::MANIFEST,
    },
    organisation::restore,
};
use strongroom_topology::{NodeState, moves, narrow, read};
use strongroom_types::{
    BatchId, DiskId, ItemId, NodeId, RecordSeq, RemovalId, VolumeId, limits,
    rows::{RowError, Rows},
};

/// The manifest rows that one execution reads at most. So much footage lies on most disks anyway.
const STEPS_MAX: usize = 32_000;

/// A removed node gets the log until the leader has taken it out of the group, which takes about a second.
const STILL_REPLICATED_MS: i64 = 10 * 60 * 1000;

/// The disks, which hold shards, and the replicas, which hold keys.
type ErasureSites = (Vec<DiskOfNode>, Vec<NodeId>);

pub(crate) fn erasure_sites_of_batch(rows: &dyn Rows, batch: BatchId) -> Result<ErasureSites, RowError> {
    // Custody refuses any other batch, and a console asks for such a dry run with each page.
    let is_approved =
        DISPOSALS.read(rows, &newest_first_key(batch.0))?.is_some_and(|row| row.state == BatchState::Approved);
    let items = if is_approved { disposal::batch_items(rows, batch)? } else { Vec::new() };
    erasure_sites_of_items(rows, items.into_iter().map(|(item, _)| item))
}

/// Those of the batch that a series takes next.
pub(crate) fn erasure_sites_of_next_batch(rows: &dyn Rows, series: BatchId) -> Result<ErasureSites, RowError> {
    let list = DISPOSALS.read(rows, &newest_first_key(series.0))?.and_then(|row| row.list);
    let next = list.and_then(|list| list.batches.get(list.taken as usize).copied());
    next.map_or_else(|| Ok(ErasureSites::default()), |batch| erasure_sites_of_batch(rows, batch))
}

pub(crate) fn erasure_sites_of_removal(rows: &dyn Rows, id: RemovalId) -> Result<ErasureSites, RowError> {
    erasure_sites_of_items(rows, removal::removal_items(rows, id)?.into_iter().map(|(item, _)| item))
}

fn erasure_sites_of_items(rows: &dyn Rows, items: impl Iterator<Item = ItemId>) -> Result<ErasureSites, RowError> {
    let items: Vec<_> = items.collect();
    let placement = Placement::load(rows, items.iter().copied())?;
    let reaches = |disk| placement.as_ref().map_or(Ok(true), |placement| placement.includes_disk(rows, disk));
    let (mut disks, mut replicas) = ErasureSites::default();
    for node in read::nodes(rows)?.into_iter().filter(|node| node.state != NodeState::Removed) {
        replicas.extend(node.kind.may_hold_item_keys().then_some(node.id));
        for disk in &node.disks {
            if reaches(disk.id)? {
                disks.push(DiskOfNode { disk: disk.id, node: node.id });
            }
        }
    }
    for RemovedMedium { site, node, .. } in media_removed_since_arrival(rows, &items)? {
        match site {
            ErasureSite::Disk(disk) => disks.extend(reaches(disk)?.then_some(DiskOfNode { disk, node })),
            ErasureSite::Replica(node) => replicas.push(node),
        }
    }
    Ok((disks, replicas))
}

/// The removed media that were still in the cluster when the first of these items began to arrive.
fn media_removed_since_arrival(rows: &dyn Rows, items: &[ItemId]) -> Result<Vec<RemovedMedium>, RowError> {
    let mut media = removed::read_disks_and_replicas(rows)?;
    if media.is_empty() || items.is_empty() {
        return Ok(Vec::new());
    }
    // An item's key is in the log from its first record on, which may be days before the seal.
    let mut first = RecordSeq(u64::MAX);
    for item in items {
        let key = RECORDS_BY_ITEM.scan(rows, item, None, 1)?.pop().map(|(key, ())| key).unwrap_or_default();
        first = first.min(RecordSeq(key.last_chunk().copied().map_or(0, u64::from_be_bytes)));
    }
    let arrived = crate::removal::read_record(rows, first)?.map(|record| record.wall);
    let still_replicated = |medium: &RemovedMedium| {
        matches!(medium.site, ErasureSite::Replica(_)) && arrived < Some(medium.at.plus_ms(STILL_REPLICATED_MS))
    };
    media.retain(|medium| first < medium.before || still_replicated(medium));
    Ok(media)
}

/// Those of these disks on which the rows still place any shard, or whose erasure of moved shards is not confirmed.
pub fn disks_still_holding_shards(rows: &dyn Rows, disks: &[DiskId]) -> Result<BTreeSet<DiskId>, RowError> {
    let mut holding = BTreeSet::new();
    let mut after = None;
    for disk in disks {
        holding.extend(released::disk_may_hold_released_slot(rows, *disk, |_| true)?.then_some(*disk));
    }
    while holding.len() < disks.len() {
        let page = read::volumes_page(rows, after, limits::PAGE_ROWS_MAX)?;
        let Some(last) = page.last() else { break };
        after = Some(last.id);
        for volume in &page {
            holding.extend(
                moves::disks_that_may_hold_volume(rows, volume)?.into_iter().filter(|disk| disks.contains(disk)),
            );
        }
    }
    Ok(holding)
}

/// The volumes that may hold shards of some items, and their disks.
struct Placement {
    volumes: BTreeSet<VolumeId>,
    disks: BTreeSet<DiskId>,
}

impl Placement {
    /// None if the shards may be anywhere.
    fn load(rows: &dyn Rows, items: impl Iterator<Item = ItemId>) -> Result<Option<Self>, RowError> {
        let mut volumes = BTreeSet::new();
        let mut steps_left = STEPS_MAX;
        let restored = restore::last_restore(rows)?.map(|row| row.seq);
        for item in items {
            // A history that a restore has lost may have moved or re-encoded an older item anywhere.
            if let Some(restored) = restored
                && ITEMS.read(rows, &item)?.is_some_and(|row| row.seq < restored)
            {
                return Ok(None);
            }
            let steps = MANIFEST.scan(rows, &item, None, steps_left)?;
            steps_left -= steps.len();
            // The manifest of a recovered item no longer names the volumes in which it was lost.
            if steps_left == 0 || LOSSES.read(rows, &item)?.is_some() || RECOVERED.read(rows, &item)?.is_some() {
                return Ok(None);
            }
            volumes.extend(steps.iter().flat_map(|(_, step)| &step.runs).map(|run| run.volume));
        }
        // No row says which items were re-encoded out of a volume, so each such volume counts until it is erased.
        volumes.extend(narrow::read_reencodings(rows)?.iter().filter(|row| row.moved_bytes > 0).map(|row| row.volume));
        let mut disks = BTreeSet::new();
        for id in &volumes {
            let Some(volume) = read::volume(rows, *id)? else { return Ok(None) };
            disks.extend(moves::disks_that_may_hold_volume(rows, &volume)?);
        }
        Ok(Some(Self { volumes, disks }))
    }

    fn includes_disk(&self, rows: &dyn Rows, disk: DiskId) -> Result<bool, RowError> {
        Ok(self.disks.contains(&disk)
            || released::disk_may_hold_released_slot(rows, disk, |volume| self.volumes.contains(&volume))?)
    }
}
