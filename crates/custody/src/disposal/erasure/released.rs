//! Remembers which disks have yet to erase what a moved slot left on them. The topology forgets such a place when
//! its erasure is ordered, but a disk that is away still holds the shards, so a disposal must wait for it.

use strongroom_types::{
    DiskId, EraseList, EraseTarget, RecordSeq, VolumeId,
    rows::{RowError, Rows, Table},
};

use crate::{base::scan, disposal::erasure::orders};

/// The newest order that releases a slot of a volume on a disk, until the disk has followed it.
const RELEASED: Table<(DiskId, VolumeId), (VolumeId, RecordSeq)> = Table::new(179, "released_places");

/// The row under this key names the first order that the table covers. No volume has the number 0.
const SINCE: (DiskId, VolumeId) = (DiskId::new([0; 16]), VolumeId(0));

/// Whether a disk may still hold a released slot of one of these volumes.
pub fn disk_may_hold_released_slot(
    rows: &dyn Rows,
    disk: DiskId,
    is_wanted: impl Fn(VolumeId) -> bool,
) -> Result<bool, RowError> {
    if scan::values_under_prefix(&RELEASED, rows, &disk)?.into_iter().any(|(volume, _)| is_wanted(volume)) {
        return Ok(true);
    }
    // The table does not cover the orders of earlier rules, and any of those may be a release.
    let followed = orders::last_order_completed_by_disk(rows, disk)?;
    let covered_since = RELEASED.read(rows, &SINCE)?.map(|(_, seq)| seq);
    let is_uncovered = |seq: RecordSeq| covered_since.is_none_or(|since| seq < since);
    if !followed.is_none_or(is_uncovered) {
        return Ok(false);
    }
    let next = orders::orders_after(rows, followed, 1)?;
    Ok(next.iter().any(|(seq, _)| is_uncovered(*seq)))
}

/// Takes note of a new order of any kind.
pub(super) fn remember_released_slots(rows: &mut dyn Rows, order: RecordSeq, list: &EraseList) -> Result<(), RowError> {
    if RELEASED.read(rows, &SINCE)?.is_none() {
        RELEASED.write(rows, &SINCE, &(SINCE.1, order));
    }
    for target in list.targets() {
        if let EraseTarget::Slot(disk, volume, ..) = *target {
            RELEASED.write(rows, &(disk, volume), &(volume, order));
        }
    }
    Ok(())
}

/// Forgets the places that a disk has erased by following all orders up to this one.
pub(super) fn forget_erased_places(rows: &mut dyn Rows, disk: DiskId, through: RecordSeq) -> Result<(), RowError> {
    for (volume, order) in scan::values_under_prefix(&RELEASED, rows, &disk)? {
        if order <= through && (disk, volume) != SINCE {
            RELEASED.remove(rows, &(disk, volume));
        }
    }
    Ok(())
}
