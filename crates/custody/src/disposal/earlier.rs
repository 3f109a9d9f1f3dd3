//! How items went under rules versions 1 to 6. Frozen: the replayed logs depend on it.

use strongroom_types::{ItemId, Rule, msg, rows::Rows};

use crate::{
    base::{
        cluster::{COUNTERS, newest_first},
        step::Stop,
    },
    disposal::DISPOSAL_BY_ITEM,
    field::{
        naming::{self, NAME_NUMBERS},
        report, strays,
    },
    item::{
        ITEM_KEYS, ITEMS, ITEMS_BY_UNIT, ItemRow,
        derived::{self, DERIVED_ITEMS},
        index, loss, quota,
        recording::{self, RECORDINGS, recording},
        sm3,
        tombstone::{self, Tombstone},
        trace,
    },
    keeping::twins,
    registers::decision::Decision,
};

/// Takes an item out of the catalogue, with its key. Its manifest is swept later: it can have thousands of rows.
pub(super) fn take_out(
    decision: &mut Decision<'_>,
    id: ItemId,
    item: &ItemRow,
    tombstone: &Tombstone,
) -> Result<(), Stop> {
    // Leave the trace first, while the item's rows can still be read.
    if decision.rules.leaves_traces() {
        let going = report::going(&*decision.rows, id, item, decision.wall)?;
        trace::leave(decision.rows, id, item, &going);
    }
    ITEMS.remove(decision.rows, &id);
    // `fix_number` reads the row that the next line removes.
    naming::fix_number(decision.rows, id)?;
    NAME_NUMBERS.remove(decision.rows, &id);
    sm3::forget(decision.rows, id);
    loss::remove(decision.rows, id)?;
    ITEMS_BY_UNIT.remove(decision.rows, &(item.description.unit.clone(), newest_first(item.seq.0)));
    index::remove(decision.rows, id, item);
    quota::note_gone(decision.rows, id, item)?;
    if let Some(derived) = &item.description.derived {
        DERIVED_ITEMS.remove(decision.rows, &(derived.from, id));
    }
    let known_by = recording::content(&item.description, &item.original);
    for digest in known_by.into_iter().chain([recording(&item.as_sealed(), &item.original)]) {
        if RECORDINGS.read(&*decision.rows, &digest)? == Some(id) {
            RECORDINGS.remove(decision.rows, &digest);
        }
    }
    ITEM_KEYS.remove(decision.rows, &id);
    DISPOSAL_BY_ITEM.remove(decision.rows, &id);
    tombstone::bury(decision.rows, id, tombstone);
    if decision.rules.knows_standings() {
        strays::forget(decision.rows, id, item)?;
        if let Some(recording) = derived::recording_of(&item.description) {
            derived::COMPANIONS.remove(decision.rows, &(recording, id));
        }
        item.description.activity.iter().for_each(|activity| tombstone::SENT_WITH.write(decision.rows, &id, activity));
        decision.gone.insert(id, (item.original.size_bytes, item.original.blake3));
    }
    if let Some(whole) =
        derived::source(&*decision.rows, &item.description)?.filter(|_| decision.rules.protects_recordings())
    {
        derived::tie(decision.rows, whole, id);
    }
    let mut counters = COUNTERS.read(&*decision.rows, &())?.unwrap_or_default();
    counters.items -= 1;
    COUNTERS.write(decision.rows, &(), &counters);
    Ok(())
}

/// Before rules version 6, a removal had to name only an item's parts and its copies.
pub(super) fn refuse_derived_left(rows: &dyn Rows, named: &[ItemId], original: ItemId) -> Result<(), Stop> {
    for made in derived::showing(rows, original)? {
        if !named.contains(&made) {
            let message = msg!("removal-derived-item-omitted", derived_item = made, original_item = original);
            let remedy = msg!("hint-include-derived-item");
            refuse!(WrongState, Rule::B10, message, remedy);
        }
    }
    for (twin, _) in twins::with(rows, original)? {
        if !named.contains(&twin) {
            let (message, remedy) = (msg!("removal-twin-omitted", twin, item = original), msg!("hint-include-twin"));
            refuse!(WrongState, Rule::B10, message, remedy);
        }
    }
    Ok(())
}
