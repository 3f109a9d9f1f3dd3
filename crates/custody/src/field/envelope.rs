//! A camera that is sealed in an envelope may hold a state secret. What first arrives from it meanwhile is suspected too,
//! under whatever name it came, and however late the cluster learns whose it is.

use strongroom_types::{
    DeviceId, ItemId, RecordSeq,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        step::Stop,
        subtable::{Number, Subtable},
    },
    field::device::{self, SEALINGS, history, row::DeviceLocation},
    item::{ITEMS, ItemRow, bytes, recording::Recording},
    keeping::restriction,
    registers::decision::Decision,
};

/// Items that a seal has restricted, with its record. It does so once, so that the secrecy office can clear the suspicion.
const APPLIED: Subtable<(ItemId, RecordSeq), ()> = Subtable::new(Number::SealsApplied, "camera_seals_applied");

/// Restricts an item if `camera` was sealed when the item arrived.
pub(crate) fn restrict(
    decision: &mut Decision<'_>,
    (id, item): (ItemId, &ItemRow),
    camera: &DeviceId,
) -> Result<(), Stop> {
    let rows = &*decision.rows;
    let Some(sealing) = sealed_before(rows, camera, item.seq)? else { return Ok(()) };
    let is_released = bytes::SUSPECT.read(rows, &item.original.blake3)? == Some(false);
    if is_released || APPLIED.read(rows, (id, sealing))?.is_some() || was_here(rows, (id, item), sealing)? {
        return Ok(());
    }
    APPLIED.write(decision.rows, (id, sealing), &());
    let by = decision.principal().unwrap_or_else(|| item.sent_by.clone());
    restriction::suspect(decision, id, &format!("= {camera}"), &by)
}

/// The record of the seal that a camera was under just before this record. A sealed camera that is lost stays sealed.
pub(crate) fn sealed_before(rows: &dyn Rows, camera: &DeviceId, seq: RecordSeq) -> Result<Option<RecordSeq>, RowError> {
    let custody = device::custody(rows, camera)?;
    let is_free = !matches!(custody.place, DeviceLocation::Sealed(..) | DeviceLocation::Lost(_));
    if is_free && SEALINGS.read(rows, camera)?.is_none() {
        return Ok(None);
    }
    for number in (0..custody.entries).rev() {
        let entry = history::entry(rows, camera, number)?;
        if entry.seq >= seq {
            continue;
        }
        match entry.moved_to {
            Some(DeviceLocation::Sealed(..)) => return Ok(Some(entry.seq)),
            Some(DeviceLocation::Store | DeviceLocation::Person(_) | DeviceLocation::Repair(_)) => return Ok(None),
            // Nothing has happened since, so it is where it is now.
            None if is_free && number + 1 == custody.entries => return Ok(None),
            Some(DeviceLocation::Lost(_)) | None => {}
        }
    }
    Ok(None)
}

/// Whether the item only repeats one that was stored before the seal, or that the seal has restricted already. By most
/// roads such bytes make no item.
fn was_here(rows: &dyn Rows, (id, item): (ItemId, &ItemRow), sealing: RecordSeq) -> Result<bool, RowError> {
    let recording = Recording::of(rows, id)?;
    for copy in recording.stored().filter(|copy| *copy != id && recording.is_of(*copy)) {
        let is_older = ITEMS.read(rows, &copy)?.is_some_and(|row| row.seq < sealing.min(item.seq));
        if is_older || APPLIED.read(rows, (copy, sealing))?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}
