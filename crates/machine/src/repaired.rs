//! Remembers the latest repairs, so that a bad shard is recorded once.
//!
//! Two nodes can find the same bad shard, and the second report can arrive after the repair. So a report carries the
//! count of repairs that had finished before the shard was read. If that shard has been repaired since, the report is
//! stale.

use minicbor::bytes::ByteVec;
use strongroom_topology::{RepairOutcome, RepairReport, ShardFault, TriedShard, faults};
use strongroom_types::{
    ChunkIndex, ItemId, ShardIndex, VolumeId,
    rows::{Key as _, RowError, Rows, Table},
};

type Shard = (VolumeId, u64, ItemId, ChunkIndex);

/// How many repairs have ended. Absent: 0.
const COUNT: Table<(), u64> = Table::new(175, "repairs_ended");
/// The index of each shard's latest repair.
const BY_SHARD: Table<Shard, u64> = Table::new(176, "repaired");
/// The keys of [`BY_SHARD`], by index modulo [`REMEMBERED`].
const RING: Table<u64, ByteVec> = Table::new(177, "repaired_ring");

/// A report that is more than this many repairs late is recorded again, and repair then finds its shard good.
const REMEMBERED: u64 = 65_536;

/// How many repairs have ended.
pub fn finished_repair_count(rows: &dyn Rows) -> Result<u64, RowError> {
    Ok(COUNT.read(rows, &())?.unwrap_or(0))
}

/// Whether the shard was repaired after its reporter read it.
pub(crate) fn is_fault_report_stale(rows: &dyn Rows, fault: &ShardFault) -> Result<bool, RowError> {
    let Some(before) = fault.repairs_before else { return Ok(false) };
    let latest = BY_SHARD.read(rows, &shard_row_key(fault.volume, fault.slot, fault.item, fault.chunk))?;
    Ok(latest.is_some_and(|index| index >= before))
}

/// The queued shards that a report settles. Call this before applying the report, and [`remember_repaired_shards`] afterwards.
pub(crate) fn shards_settled_by_report(rows: &dyn Rows, report: &RepairReport) -> Result<Vec<TriedShard>, RowError> {
    let mut ending = Vec::new();
    for tried in &report.shards {
        if !matches!(tried.outcome, RepairOutcome::Hindered(_)) && is_awaiting_repair(rows, tried)? {
            ending.push(*tried);
        }
    }
    Ok(ending)
}

/// Remembers the given shards that have left the queue.
pub(crate) fn remember_repaired_shards(rows: &mut dyn Rows, shards: &[TriedShard]) -> Result<(), RowError> {
    for tried in shards {
        if !is_awaiting_repair(rows, tried)? {
            remember_repaired_shard(rows, &shard_row_key(tried.volume, tried.slot, tried.item, tried.chunk))?;
        }
    }
    Ok(())
}

fn remember_repaired_shard(rows: &mut dyn Rows, shard: &Shard) -> Result<(), RowError> {
    let index = finished_repair_count(rows)?;
    if let Some(oldest) = RING.read(rows, &(index % REMEMBERED))?
        && let Some(latest) = rows.read(BY_SHARD.id, &oldest)?
        && BY_SHARD.decode(&latest)? + REMEMBERED == index
    {
        rows.remove(BY_SHARD.id, &oldest);
    }
    RING.write(rows, &(index % REMEMBERED), &shard.to_bytes().into());
    BY_SHARD.write(rows, shard, &index);
    COUNT.write(rows, &(), &(index + 1));
    Ok(())
}

fn is_awaiting_repair(rows: &dyn Rows, tried: &TriedShard) -> Result<bool, RowError> {
    faults::awaits_repair(rows, tried.volume, tried.slot, tried.item, tried.chunk)
}

fn shard_row_key(volume: VolumeId, slot: ShardIndex, item: ItemId, chunk: ChunkIndex) -> Shard {
    (volume, slot.0.into(), item, chunk)
}

#[cfg(test)]
mod tests {
    use strongroom_types::rows::MemoryRows;

    use super::*;

    #[test]
    fn only_the_latest_repairs_are_remembered() {
        let mut rows = MemoryRows::default();
        let shard = |chunk| shard_row_key(VolumeId(1), ShardIndex(0), ItemId::new([1; 16]), ChunkIndex(chunk));
        // The second shard is repaired twice, and its first repair is forgotten.
        for chunk in [0, 1, 1].into_iter().chain(2..=REMEMBERED) {
            remember_repaired_shard(&mut rows, &shard(chunk)).expect("reads");
        }
        let remembered = [0, 1, 2].map(|chunk| BY_SHARD.read(&rows, &shard(chunk)).expect("reads"));
        assert_eq!(remembered, [None, Some(2), Some(3)]);
        assert_eq!(rows.iter().count() as u64, 2 * REMEMBERED + 1);
    }
}
