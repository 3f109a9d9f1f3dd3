//! The upgrade to rules version 7 goes through what earlier rules decided, and only adds protection.
//!
//! It withdraws what no longer counts. Then come the few items with a restriction or a class, and last the ties of the whole
//! catalogue. Nothing is disposed of until the end, because any film may have a held companion that nobody has tied to it.

use strongroom_types::{
    ItemId,
    rows::{RowError, Rows},
};

use super::recordings::has_restriction_or_class;
use crate::{
    base::{step::Stop, stored_key},
    field::{envelope, strays, ties},
    item::{
        bytes::{FILLED, Filled, REVIEWED, TIES_FILED},
        index::{self, IndexCoverage},
    },
    keeping::{KEEPING, class, restriction, spellings},
    organisation::voiding,
    registers::decision::Decision,
};

const ROWS_PER_TICK: usize = 500;

/// Each of these takes all its records, and the whole list of its camera.
const RESTRICTED_PER_TICK: usize = 20;

/// Restores what was overwritten on the next page of items, and ties their recordings.
pub(super) fn restore_protections_next_page(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let after = match REVIEWED.read(&*decision.rows, ())? {
        Some(IndexCoverage::All) => return Ok(()),
        Some(IndexCoverage::Through(key)) => Some(Vec::from(key)),
        None => None,
    };
    // The upgrade to version 6 restores restrictions too, and must not find them restored.
    if FILLED.read(&*decision.rows, ())? != Some(Filled::All) {
        return Ok(());
    }
    if after.is_none() {
        voiding::void_decisions_after_upgrade(decision)?;
    }
    let page = KEEPING.scan(&*decision.rows, &(), after.as_deref(), ROWS_PER_TICK)?;
    let mut last = page.get(ROWS_PER_TICK - 1).map(|(key, _)| key);
    let restricted = page.iter().filter(|(_, row)| has_restriction_or_class(row));
    for ((key, _), count) in restricted.zip(1..) {
        restore_protections_and_ties(decision, stored_key::parse_trailing_item_id(KEEPING.name, key)?)?;
        if count == RESTRICTED_PER_TICK {
            last = Some(key);
            break;
        }
    }
    REVIEWED.write(
        decision.rows,
        (),
        &last.map_or(IndexCoverage::All, |key| IndexCoverage::Through(key.clone().into())),
    );
    Ok(())
}

/// Ties the next page of the catalogue.
pub(super) fn tie_next_page_of_items(decision: &mut Decision<'_>) -> Result<(), Stop> {
    if !is_finished(&*decision.rows)? {
        return Ok(());
    }
    for (id, item) in index::take_next_backfill_page(decision.rows, &TIES_FILED.table, &(TIES_FILED.number, ()))? {
        ties::index_and_link_item(decision.rows, id, &item)?;
        strays::index_under_newer_spellings(decision.rows, id, &item)?;
        item.description
            .activity
            .iter()
            .try_for_each(|activity| spellings::store_unopened_spelling(decision.rows, activity))?;
        // Earlier rules asked only about the camera that an item came under.
        for camera in item.filed_before.iter().chain([&item.description.device]).skip(1) {
            envelope::restrict_if_camera_sealed(decision, (id, &item), camera)?;
        }
    }
    Ok(())
}

fn restore_protections_and_ties(decision: &mut Decision<'_>, id: ItemId) -> Result<(), Stop> {
    restriction::merged::restore_restrictions(decision, id)?;
    class::overwritten::restore_classes(decision, id)?;
    ties::index_and_link_gone_item(decision, id, None)?;
    Ok(ties::link_all_recording_members(decision, &[id])?)
}

fn is_finished(rows: &dyn Rows) -> Result<bool, RowError> {
    Ok(REVIEWED.read(rows, ())? == Some(IndexCoverage::All))
}
