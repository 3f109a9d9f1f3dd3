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
    field::device::history,
    item::{ITEMS, ItemRow, bytes, recording::Recording},
    keeping::restriction,
    registers::decision::Decision,
};

/// Items that a seal has restricted, with its record. It does so once, so that the secrecy office can clear the suspicion.
const APPLIED: Subtable<(ItemId, RecordSeq), ()> = Subtable::new(Number::SealsApplied, "camera_seals_applied");

/// Restricts an item if `camera` was sealed when the item arrived.
pub(crate) fn restrict_if_camera_sealed(
    decision: &mut Decision<'_>,
    (id, item): (ItemId, &ItemRow),
    camera: &DeviceId,
) -> Result<(), Stop> {
    let rows = &*decision.rows;
    let Some(sealing) = history::seal_in_force_before_record(rows, camera, item.seq)? else { return Ok(()) };
    let is_released = bytes::SUSPECT.read(rows, &item.original.blake3)? == Some(false);
    if is_released || APPLIED.read(rows, (id, sealing))?.is_some() || repeats_earlier_item(rows, (id, item), sealing)? {
        return Ok(());
    }
    APPLIED.write(decision.rows, (id, sealing), &());
    let by = decision.calling_principal().unwrap_or_else(|| item.sent_by.clone());
    restriction::restrict_as_suspected_secret(decision, id, &format!("= {camera}"), &by)
}

/// Whether the item only repeats one that was stored before the seal, or that the seal has restricted already. By most
/// roads such bytes make no item.
fn repeats_earlier_item(rows: &dyn Rows, (id, item): (ItemId, &ItemRow), sealing: RecordSeq) -> Result<bool, RowError> {
    let recording = Recording::load(rows, id)?;
    for copy in recording.stored_members().filter(|copy| *copy != id && recording.is_item_or_its_copy(*copy)) {
        let is_older = ITEMS.read(rows, &copy)?.is_some_and(|row| row.seq < sealing.min(item.seq));
        if is_older || APPLIED.read(rows, (copy, sealing))?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}
