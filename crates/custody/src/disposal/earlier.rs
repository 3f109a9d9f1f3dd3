//! How items went under rules versions 1 to 6. Frozen: the replayed logs depend on it.

use strongroom_types::{ItemId, Rule, msg, rows::Rows};

use crate::{
    base::{
        cluster::{COUNTERS, newest_first_key},
        step::Stop,
    },
    disposal::batches::DISPOSAL_BY_ITEM,
    field::{
        naming::{self, NAME_NUMBERS},
        report, strays,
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
    keeping::twins,
    registers::decision::Decision,
};

/// Takes an item out of the catalogue, with its key. Its manifest is swept later: it can have thousands of rows.
pub(super) fn replace_item_by_tombstone(
    decision: &mut Decision<'_>,
    id: ItemId,
    item: &ItemRow,
    tombstone: &Tombstone,
) -> Result<(), Stop> {
    // Leave the trace first, while the item's rows can still be read.
    if decision.rules.counts_gone_items_in_reports() {
        let going = report::report_facts_of_departing_item(&*decision.rows, id, item, decision.wall)?;
        trace::write_trace(decision.rows, id, item, &going);
    }
    ITEMS.remove(decision.rows, &id);
    // `freeze_name_number` reads the row that the next line removes.
    naming::freeze_name_number(decision.rows, id)?;
    NAME_NUMBERS.remove(decision.rows, &id);
    sm3::forget_item(decision.rows, id);
    loss::remove(decision.rows, id)?;
    ITEMS_BY_UNIT.remove(decision.rows, &(item.description.unit.clone(), newest_first_key(item.seq.0)));
    index::remove(decision.rows, id, item);
    quota::subtract_from_stored_bytes(decision.rows, id, item)?;
    if let Some(derived) = &item.description.derived {
        DERIVED_ITEMS.remove(decision.rows, &(derived.from, id));
    }
    let known_by = recording::content_and_device_digest(&item.description, &item.original);
    for digest in
        known_by.into_iter().chain([content_and_description_digest(&item.description_as_sealed(), &item.original)])
    {
        if RECORDINGS.read(&*decision.rows, &digest)? == Some(id) {
            RECORDINGS.remove(decision.rows, &digest);
        }
    }
    ITEM_KEYS.remove(decision.rows, &id);
    DISPOSAL_BY_ITEM.remove(decision.rows, &id);
    tombstone::write_tombstone(decision.rows, id, tombstone);
    if decision.rules.tracks_item_status_and_holder_copies() {
        strays::remove_item_from_index(decision.rows, id, item)?;
        if let Some(recording) = derived::film_named_by_companion(&item.description) {
            derived::COMPANIONS.remove(decision.rows, &(recording, id));
        }
        item.description.activity.iter().for_each(|activity| tombstone::SENT_WITH.write(decision.rows, &id, activity));
        decision.gone.insert(id, (item.original.size_bytes, item.original.blake3));
    }
    if let Some(whole) = derived::protection_source_item(&*decision.rows, &item.description)?
        && decision.rules.protects_whole_recordings()
    {
        derived::tie_part_to_whole(decision.rows, whole, id);
    }
    let mut counters = COUNTERS.read(&*decision.rows, &())?.unwrap_or_default();
    counters.items -= 1;
    COUNTERS.write(decision.rows, &(), &counters);
    Ok(())
}

/// Before rules version 6, a removal had to name only an item's parts and its copies.
pub(super) fn refuse_omitted_derived_items(rows: &dyn Rows, named: &[ItemId], original: ItemId) -> Result<(), Stop> {
    for made in derived::derived_items_and_companions(rows, original)? {
        if !named.contains(&made) {
            let message = msg!("removal-derived-item-omitted", derived_item = made, original_item = original);
            let remedy = msg!("hint-include-derived-item");
            refuse!(WrongState, Rule::B10, message, remedy);
        }
    }
    for (twin, _) in twins::item_and_identical_copies(rows, original)? {
        if !named.contains(&twin) {
            let message = msg!("removal-twin-omitted", twin, item = original);
            let remedy = msg!("hint-include-twin");
            refuse!(WrongState, Rule::B10, message, remedy);
        }
    }
    Ok(())
}
