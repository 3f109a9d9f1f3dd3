//! Shards that were found bad or never written, and the queue that repair works from.
//!
//! ```text
//!  a reader, a scrub: found bad ──┐
//!                                 ├──► queued ──► mended, or not needed any more
//!  a chunk counted without it ────┘      ▲─┘ hindered: it says why, and is tried again
//! ```
//!
//! A reporter names the shard and the fault. The node at fault is taken from the volume's own row, so that a reporter
//! cannot blame a node that does not hold the slot. A fault that is queued already changes nothing, and what one
//! reporter can queue is bounded for each volume and in all: a node of bad will fills neither the queue nor the ledger.
//! A shard that was never written is bounded by what is stored, leaves no record, and is always queued.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_types::{
    ChunkIndex, Cite, DiskId, ItemId, Message, NodeId, Reason, Refusal, ShardIndex, UnixMillis, VolumeId, limits, msg,
    rows::{Key, RowError, Rows},
};

use crate::{
    REPAIRS_PER_REPORT_MAX, REPAIRS_PER_REPORTER_MAX, REPAIRS_PER_VOLUME_AND_REPORTER_MAX, REPAIRS_PER_VOLUME_MAX,
    command::{AbsentShards, Event, RepairOutcome, RepairReport, ShardFault},
    outcome::{Outcome, Stop, done_with_events},
    read,
    row::{
        BAD_ON_NODE, FaultKind, NODES, NodeState, QUEUED_BY, QUEUED_IN_VOLUME, REPAIRING_SINCE, REPAIRS,
        REPAIRS_BY_DISK, RepairKey, RepairRow, Slot, Urgency, VOLUMES, VolumeRow,
    },
};

pub(crate) fn queue_fault(rows: &mut dyn Rows, fault: &ShardFault) -> Outcome {
    refuse_unknown_reporter(rows, fault.reporter)?;
    let volume = VOLUMES.read(rows, &fault.volume)?;
    let volume = volume.ok_or_else(|| Refusal::not_found(msg!("the-volume", volume = fault.volume)))?;
    let slot = require_reported_slot(&volume, fault)?;
    let key = RepairKey { volume: fault.volume, slot: fault.slot, item: fault.item, chunk: fault.chunk };
    match REPAIRS.read(rows, &key)? {
        Some(queued) if queued.disk == slot.disk => {
            // Written anew as it is: a release before this one kept no order of urgency.
            update_chunk_queue_rows(rows, &volume, (fault.item, fault.chunk), |_| ())?;
            return done_with_events(Vec::new());
        }
        // The slot has moved since: the old place no longer matters.
        Some(queued) => dequeue_repair(rows, &volume, &queued)?,
        None => {}
    }
    let in_volume = reported_fault_count_in_volume(rows, fault.volume)?;
    refuse_full_queue(in_volume, REPAIRS_PER_VOLUME_MAX, msg!("the-volume-repair-queue"))?;
    let of_reporter = QUEUED_IN_VOLUME.read(rows, &(fault.volume, fault.reporter))?.unwrap_or(0);
    refuse_full_queue(of_reporter, REPAIRS_PER_VOLUME_AND_REPORTER_MAX, msg!("the-reporter-volume-queue-quota"))?;
    let in_all = QUEUED_BY.read(rows, &fault.reporter)?.unwrap_or(0);
    refuse_full_queue(in_all, REPAIRS_PER_REPORTER_MAX, msg!("the-reporter-total-queue-quota"))?;
    let row = RepairRow {
        volume: fault.volume,
        slot: fault.slot,
        item: fault.item,
        chunk: fault.chunk,
        node: slot.node,
        disk: slot.disk,
        kind: fault.kind,
        reporter: fault.reporter,
        first_seen: fault.seen_at,
        hindrance: None,
    };
    enqueue_repair(rows, &volume, &row)?;
    done_with_events(vec![Event::ShardFaultFound(row)])
}

pub(crate) fn queue_absent_shards(rows: &mut dyn Rows, absent: &AbsentShards) -> Outcome {
    let volume = VOLUMES.read(rows, &absent.volume)?;
    let volume = volume.ok_or_else(|| Refusal::not_found(msg!("the-volume", volume = absent.volume)))?;
    for (chunk, slot) in &absent.shards {
        let key = RepairKey { volume: volume.id, slot: *slot, item: absent.item, chunk: *chunk };
        let Some(place) = volume.slots.get(usize::from(slot.0)) else { continue };
        if REPAIRS.read(rows, &key)?.is_some() {
            continue;
        }
        let row = RepairRow {
            volume: volume.id,
            slot: *slot,
            item: absent.item,
            chunk: *chunk,
            node: place.node,
            disk: place.disk,
            kind: FaultKind::Absent,
            reporter: absent.reporter,
            first_seen: absent.seen_at,
            hindrance: None,
        };
        enqueue_repair(rows, &volume, &row)?;
    }
    done_with_events(Vec::new())
}

/// Takes what is good again out of the queue, and notes why the rest is not.
pub(crate) fn apply_repair_report(rows: &mut dyn Rows, report: &RepairReport) -> Outcome {
    if report.shards.len() > REPAIRS_PER_REPORT_MAX {
        return Err(Refusal::invalid(msg!("repair-report-too-large", max = REPAIRS_PER_REPORT_MAX)).into());
    }
    let mut mended = 0;
    let mut items = BTreeSet::new();
    for tried in &report.shards {
        let key = RepairKey { volume: tried.volume, slot: tried.slot, item: tried.item, chunk: tried.chunk };
        let queued = REPAIRS.read(rows, &key)?.filter(|row| (row.node, row.disk) == (report.node, report.disk));
        let (Some(row), Some(volume)) = (queued, VOLUMES.read(rows, &tried.volume)?) else { continue };
        match tried.outcome {
            RepairOutcome::Repaired | RepairOutcome::NotNeeded => dequeue_repair(rows, &volume, &row)?,
            RepairOutcome::Hindered(hindrance) => {
                let hindered = RepairRow { hindrance: Some(hindrance), ..row };
                update_chunk_queue_rows(rows, &volume, (row.item, row.chunk), |queued| {
                    queued.insert(row.slot, hindered);
                })?;
            }
        }
        if tried.outcome == RepairOutcome::Repaired && row.kind != FaultKind::Absent {
            mended += 1;
            items.insert(row.item);
        }
    }
    if mended == 0 {
        return done_with_events(Vec::new());
    }
    let items = items.into_iter().collect();
    done_with_events(vec![Event::ShardsRepaired { node: report.node, disk: report.disk, shards: mended, items }])
}

/// Takes every bad shard of a slot out of the queue: the slot has moved, and is whole where it is now.
pub(crate) fn dequeue_slot_repairs(rows: &mut dyn Rows, volume: VolumeId, slot: ShardIndex) -> Result<(), RowError> {
    let Some(row) = VOLUMES.read(rows, &volume)? else { return Ok(()) };
    for queued in read::all_rows(&REPAIRS, rows, &InSlot { volume, slot })? {
        dequeue_repair(rows, &row, &queued)?;
    }
    Ok(())
}

/// Takes every bad shard of a chunk out of the queue.
pub(crate) fn dequeue_chunk_repairs(
    rows: &mut dyn Rows,
    volume: &VolumeRow,
    item: ItemId,
    chunk: ChunkIndex,
) -> Result<(), RowError> {
    queued_shards_of_chunk(rows, volume, item, chunk)?.values().try_for_each(|row| dequeue_repair(rows, volume, row))
}

/// Gives the bad shards of a disk to the node that has the disk now.
pub(crate) fn reassign_disk_repairs(rows: &mut dyn Rows, disk: DiskId, node: NodeId) -> Result<(), RowError> {
    for row in read::all_rows(&REPAIRS_BY_DISK, rows, &disk)? {
        if let Some(volume) = VOLUMES.read(rows, &row.volume)? {
            dequeue_repair(rows, &volume, &row)?;
            enqueue_repair(rows, &volume, &RepairRow { node, ..row })?;
        }
    }
    Ok(())
}

/// The most queued shards that one chunk has in the slots that count, among the first page of each slot's queue.
pub(crate) fn bad_shards_per_chunk_max(
    rows: &dyn Rows,
    volume: &VolumeRow,
    counts: impl Fn(&Slot) -> bool,
) -> Result<usize, RowError> {
    let mut bad = BTreeMap::<_, usize>::new();
    // Nearly always nothing waits in a volume.
    if !REPAIRS.scan(rows, &volume.id, None, 1)?.is_empty() {
        for (slot, _) in (0..).map(ShardIndex).zip(&volume.slots).filter(|(_, place)| counts(place)) {
            for (_, row) in REPAIRS.scan(rows, &InSlot { volume: volume.id, slot }, None, limits::PAGE_ROWS_MAX)? {
                *bad.entry((row.item, row.chunk)).or_default() += 1;
            }
        }
    }
    Ok(bad.into_values().max().unwrap_or(0))
}

/// Gives the queue of data version 1 its order of urgency. Only a migration calls it.
pub fn build_urgency_index(rows: &mut dyn Rows) -> Result<(), RowError> {
    let queued = read::all_rows(&REPAIRS, rows, &())?;
    if let Some(since) = queued.iter().map(|row| row.first_seen).min() {
        REPAIRING_SINCE.write(rows, &(), &since);
    }
    for row in queued {
        if let Some(volume) = VOLUMES.read(rows, &row.volume)? {
            update_chunk_queue_rows(rows, &volume, (row.item, row.chunk), |_| ())?;
        }
    }
    Ok(())
}

/// The key prefix of a slot's bad shards.
struct InSlot {
    volume: VolumeId,
    slot: ShardIndex,
}

impl Key for InSlot {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        self.volume.write_to(bytes);
        bytes.push(self.slot.0);
    }
}

/// The slot, where the report is of the place that the volume has now.
fn require_reported_slot(volume: &VolumeRow, fault: &ShardFault) -> Result<Slot, Refusal> {
    let slot = volume.slots.get(usize::from(fault.slot.0));
    let slot =
        slot.ok_or_else(|| Refusal::not_found(msg!("the-volume-slot", slot = fault.slot, volume = volume.id)))?;
    if slot.disk == fault.disk {
        return Ok(*slot);
    }
    let message = msg!("slot-not-on-disk", slot = fault.slot, volume = volume.id, disk = fault.disk.short());
    Err(Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-read-current-shard-location")))
}

fn refuse_unknown_reporter(rows: &dyn Rows, reporter: NodeId) -> Result<(), Stop> {
    match NODES.read(rows, &reporter)? {
        Some(node) if node.state != NodeState::Removed => Ok(()),
        Some(_) | None => Err(Refusal::not_found(msg!("the-node", node = reporter)).into()),
    }
}

fn refuse_full_queue(queued: u64, most: u64, what: Message) -> Result<(), Refusal> {
    if queued < most {
        return Ok(());
    }
    let message = msg!("repair-queue-full", queue = what, count = queued);
    Err(Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-repair-queued-shards")))
}

fn reported_fault_count_in_volume(rows: &dyn Rows, volume: VolumeId) -> Result<u64, RowError> {
    Ok(read::all_rows(&QUEUED_IN_VOLUME, rows, &volume)?.into_iter().sum())
}

fn enqueue_repair(rows: &mut dyn Rows, volume: &VolumeRow, row: &RepairRow) -> Result<(), RowError> {
    if queued_repair_count(rows)? == 0 {
        REPAIRING_SINCE.write(rows, &(), &row.first_seen);
    }
    update_fault_counters(rows, row, |count| count + 1)?;
    update_chunk_queue_rows(rows, volume, (row.item, row.chunk), |queued| {
        queued.insert(row.slot, *row);
    })
}

fn dequeue_repair(rows: &mut dyn Rows, volume: &VolumeRow, row: &RepairRow) -> Result<(), RowError> {
    update_fault_counters(rows, row, |count| count.saturating_sub(1))?;
    update_chunk_queue_rows(rows, volume, (row.item, row.chunk), |queued| {
        queued.remove(&row.slot);
    })?;
    if queued_repair_count(rows)? == 0 {
        REPAIRING_SINCE.remove(rows, &());
    }
    Ok(())
}

/// Counts a shard in or out. What a chunk counted without is nobody's report.
fn update_fault_counters(rows: &mut dyn Rows, row: &RepairRow, change: impl Fn(u64) -> u64) -> Result<(), RowError> {
    let on_node = BAD_ON_NODE.read(rows, &row.node)?.unwrap_or(0);
    BAD_ON_NODE.write(rows, &row.node, &change(on_node));
    if row.kind == FaultKind::Absent {
        return Ok(());
    }
    let by_reporter = (row.volume, row.reporter);
    let in_volume = QUEUED_IN_VOLUME.read(rows, &by_reporter)?.unwrap_or(0);
    QUEUED_IN_VOLUME.write(rows, &by_reporter, &change(in_volume));
    let in_all = QUEUED_BY.read(rows, &row.reporter)?.unwrap_or(0);
    QUEUED_BY.write(rows, &row.reporter, &change(in_all));
    Ok(())
}

/// Changes what is queued of one chunk, and with it how urgent all of it is.
fn update_chunk_queue_rows(
    rows: &mut dyn Rows,
    volume: &VolumeRow,
    (item, chunk): (ItemId, ChunkIndex),
    change: impl FnOnce(&mut BTreeMap<ShardIndex, RepairRow>),
) -> Result<(), RowError> {
    let key = |row: &RepairRow| RepairKey { volume: volume.id, slot: row.slot, item, chunk };
    let urgency = |row: &RepairRow, bad: usize| {
        let spares = u8::try_from(volume.scheme.parity_shards().saturating_sub(bad)).expect("at most 4");
        Urgency { disk: row.disk, spares, shard: key(row) }
    };
    let mut queued = queued_shards_of_chunk(rows, volume, item, chunk)?;
    for row in queued.values() {
        REPAIRS.remove(rows, &key(row));
        REPAIRS_BY_DISK.remove(rows, &urgency(row, queued.len()));
    }
    change(&mut queued);
    for row in queued.values() {
        REPAIRS.write(rows, &key(row), row);
        REPAIRS_BY_DISK.write(rows, &urgency(row, queued.len()), row);
    }
    Ok(())
}

fn queued_shards_of_chunk(
    rows: &dyn Rows,
    volume: &VolumeRow,
    item: ItemId,
    chunk: ChunkIndex,
) -> Result<BTreeMap<ShardIndex, RepairRow>, RowError> {
    let mut queued = BTreeMap::new();
    for slot in (0..).map(ShardIndex).take(volume.slots.len()) {
        if let Some(row) = REPAIRS.read(rows, &RepairKey { volume: volume.id, slot, item, chunk })? {
            queued.insert(slot, row);
        }
    }
    Ok(queued)
}

/// Slots of a chunk whose shards wait for repair.
pub fn bad_slots_of_chunk(
    rows: &dyn Rows,
    volume: &VolumeRow,
    item: ItemId,
    chunk: ChunkIndex,
) -> Result<Vec<ShardIndex>, RowError> {
    Ok(queued_shards_of_chunk(rows, volume, item, chunk)?.into_keys().collect())
}

/// Up to `limit` shards that wait for repair, by volume, slot, item and chunk.
pub fn shards_awaiting_repair(rows: &dyn Rows, limit: usize) -> Result<Vec<RepairRow>, RowError> {
    let limit = limit.min(limits::PAGE_ROWS_MAX);
    Ok(REPAIRS.scan(rows, &(), None, limit)?.into_iter().map(|(_, row)| row).collect())
}

/// A shard of a disk that waits for repair.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardToRepair {
    pub shard: RepairRow,
    /// Shards of its chunk that can still be lost.
    pub spares: u8,
    /// From which the next page goes on.
    pub place: Vec<u8>,
}

/// Up to `limit` shards of a disk that wait for repair, those of chunks with the fewest spares first.
pub fn queued_shards_on_disk(
    rows: &dyn Rows,
    disk: DiskId,
    after: Option<&[u8]>,
    limit: usize,
) -> Result<Vec<ShardToRepair>, RowError> {
    let stored = REPAIRS_BY_DISK.scan(rows, &disk, after, limit)?;
    Ok(stored
        .into_iter()
        .map(|(place, shard)| ShardToRepair { shard, spares: place[disk.as_bytes().len()], place })
        .collect())
}

/// Whether a shard waits for repair.
pub fn awaits_repair(
    rows: &dyn Rows,
    volume: VolumeId,
    slot: ShardIndex,
    item: ItemId,
    chunk: ChunkIndex,
) -> Result<bool, RowError> {
    Ok(REPAIRS.read(rows, &RepairKey { volume, slot, item, chunk })?.is_some())
}

/// Shards of a node that wait for repair.
pub fn queued_count_on_node(rows: &dyn Rows, node: NodeId) -> Result<u64, RowError> {
    Ok(BAD_ON_NODE.read(rows, &node)?.unwrap_or(0))
}

/// Shards that wait for repair, whatever node they are on.
pub fn queued_repair_count(rows: &dyn Rows) -> Result<u64, RowError> {
    Ok(read::all_rows(&BAD_ON_NODE, rows, &())?.into_iter().sum())
}

/// Since when something has waited for repair without a break; none where nothing does.
pub fn repairing_since(rows: &dyn Rows) -> Result<Option<UnixMillis>, RowError> {
    REPAIRING_SINCE.read(rows, &())
}
