//! Replaces a stored item by its tombstone. A disposal and a removal both end here, after all their checks.

use strongroom_types::{
    ItemId,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        cluster::{COUNTERS, newest_first_key},
        step::Stop,
    },
    disposal::batches::DISPOSAL_BY_ITEM,
    field::{
        naming::{self, NAME_NUMBERS},
        report,
    },
    item::{
        ITEM_KEYS, ITEMS, ITEMS_BY_UNIT, ItemRow,
        derived::{self, DERIVED_ITEMS},
        index, loss, quota,
        recording::{self, RECORDINGS, content_and_description_digest},
        sm3,
        tombstone::{self, Tombstone},
        trace,
    },
    registers::decision::Decision,
};

/// Removes an item and its key from the catalogue. It checks nothing: the caller has decided that the item may go.
///
/// The manifest stays for a later sweep, because it can have thousands of rows. Without the key it opens nothing.
pub(super) fn replace_item_by_tombstone(
    decision: &mut Decision<'_>,
    id: ItemId,
    item: &ItemRow,
    tombstone: &Tombstone,
) -> Result<(), Stop> {
    // Leave the trace first, while the item's rows can still be read.
    let going = report::report_facts_of_departing_item(&*decision.rows, id, item, decision.wall)?;
    trace::write_trace(decision.rows, id, item, &going);

    ITEMS.remove(decision.rows, &id);
    remove_from_side_tables(decision.rows, id, item)?;
    ITEM_KEYS.remove(decision.rows, &id);
    DISPOSAL_BY_ITEM.remove(decision.rows, &id);

    tombstone::write_tombstone(decision.rows, id, tombstone);
    // After the rule, `apply` expires the open uploads of the same bytes, which have keys of their own.
    decision.gone.insert(id, (item.original.size_bytes, item.original.blake3));
    save_activity_and_source_ties(decision.rows, id, item);

    let mut counters = COUNTERS.read(&*decision.rows, &())?.unwrap_or_default();
    counters.items -= 1;
    COUNTERS.write(decision.rows, &(), &counters);
    Ok(())
}

/// Removes an item from the tables that the rules write themselves. The other [`crate::indexes`] follow by themselves,
/// but only after the rule, which is too late for what this command reads next.
fn remove_from_side_tables(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) -> Result<(), Stop> {
    // `freeze_name_number` reads the row that the next line removes.
    naming::freeze_name_number(rows, id)?;
    NAME_NUMBERS.remove(rows, &id);
    sm3::forget_item(rows, id);
    loss::remove(rows, id)?;
    ITEMS_BY_UNIT.remove(rows, &(item.description.unit.clone(), newest_first_key(item.seq.0)));
    index::remove(rows, id, item);
    quota::subtract_from_stored_bytes(rows, id, item)?;
    if let Some(derived) = &item.description.derived {
        DERIVED_ITEMS.remove(rows, &(derived.from, id));
    }
    Ok(remove_from_duplicate_index(rows, id, item)?)
}

/// Lets the same footage be sealed again. Otherwise a later upload would be answered with an item that is gone.
fn remove_from_duplicate_index(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) -> Result<(), RowError> {
    let by_content = recording::content_and_device_digest(&item.description, &item.original);
    let as_sealed = content_and_description_digest(&item.description_as_sealed(), &item.original);
    for digest in by_content.into_iter().chain([as_sealed]) {
        // The digest may lead to another item with the same content, which stays.
        if RECORDINGS.read(&*rows, &digest)? == Some(id) {
            RECORDINGS.remove(rows, &digest);
        }
    }
    Ok(())
}

/// Saves the ties that only the item's description knew, so that a hold on the item still reaches its activity, and
/// its film or original.
fn save_activity_and_source_ties(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) {
    if let Some(activity) = &item.description.activity {
        tombstone::SENT_WITH.write(rows, &id, activity);
    }
    if let Some(whole) = derived::protection_source_item(&item.description) {
        derived::tie_part_to_whole(rows, whole, id);
    }
}
