//! Only a fill: it files the items from before rules version 6 by their names, and ties those that their senders called
//! companions without naming a film. The fill of ties in `indexes` comes later, and adds all other ties.

use std::collections::BTreeSet;

use strongroom_types::{
    ItemId,
    rows::{RowError, Rows},
};

use super::{
    FILED, NAMESAKES, camera_spellings, find_namesake_films_or_companions, namesake_key, namesake_start_range,
    to_recorded_item,
};
use crate::{
    base::{record::Fact, scan},
    item::{
        Description, ITEMS, ItemRow,
        bytes::{self, BackfillPosition, CAUGHT_UP},
        derived,
        ending::Ending,
        index::{self, IndexCoverage},
        recording::Recording,
        trace,
    },
    registers::decision::Decision,
};

/// Files an item by its name, and ties it to its films or its companions.
fn index_and_tie_to_film(rows: &mut dyn Rows, id: ItemId, about: &Description) -> Result<(), RowError> {
    if about.device.is_desk() || derived::film_named_by_companion(about).is_some() {
        return Ok(());
    }
    NAMESAKES.write(
        rows,
        (namesake_key(about, about.is_companion()), about.recorded_start, id),
        &to_recorded_item(id, about),
    );
    // A log is no film, whatever its sender called it.
    if !about.is_companion() && Ending::from_file_name(&about.file_name) == Ending::Companion {
        return Ok(());
    }
    for other in find_namesake_films_or_companions(rows, about)?.into_iter().filter(|other| *other != id) {
        let (film, companion) = if about.is_companion() { (other, id) } else { (id, other) };
        derived::tie_part_to_whole(rows, film, companion);
    }
    Ok(())
}

/// Ties the next page of the items that earlier rules sealed. It reads the whole catalogue, so only companions wait for it.
pub(crate) fn backfill_next_page(rows: &mut dyn Rows) -> Result<(), RowError> {
    let page = index::take_next_backfill_page(rows, &FILED.table, &(FILED.number, ()))?;
    page.iter().try_for_each(|(id, item)| tie_older_item(rows, *id, item))
}

/// Files the members of a recording that cannot wait until the indexes are filled, and returns it if it has grown.
///
/// It reads the whole list of each camera, so it is only for the few recordings with a restriction or a class.
pub(crate) fn tie_ahead_of_backfill(
    rows: &mut dyn Rows,
    id: ItemId,
    known: &Recording,
) -> Result<Option<Recording>, RowError> {
    if is_backfill_complete(rows)? {
        return Ok(None);
    }
    let mut tied = BTreeSet::new();
    for member in known.stored_members() {
        let Some(own) = ITEMS.read(rows, &member)? else { continue };
        bytes::index_digests_and_link_companion(rows, member, &own);
        if !own.description.device.is_desk() && !tied.contains(&member) {
            tied.extend(tie_nearby_namesakes(rows, &own.description)?);
        }
    }
    Ok(Some(Recording::load(rows, id)?).filter(|now| now.members().ne(known.members())))
}

/// Ties the members of a recording that went under earlier rules. Only the records of their seals still have their names.
pub(crate) fn tie_gone_recording_members(decision: &mut Decision<'_>, id: ItemId) -> Result<(), RowError> {
    let rows = &mut *decision.rows;
    let recording = Recording::load(rows, id)?;
    for (member, _) in recording.iter().filter(|(_, member)| !member.is_stored) {
        let Some(gone) = trace::read_item_or_trace(rows, member)? else { continue };
        if gone.item.description.device.is_desk() || !derived::films_or_original_of(rows, member, &gone)?.is_empty() {
            continue;
        }
        let Some(seal) = (decision.ledger)(&*rows, gone.item.seq)? else { continue };
        let (Some(name), Some(recorded_start), Some(recorded_end)) = (
            seal.fact_as_text(Fact::FileName),
            seal.fact_as_time(Fact::RecordedStart),
            seal.fact_as_time(Fact::RecordedEnd),
        ) else {
            continue;
        };
        let about = Description { file_name: name.to_owned(), recorded_start, recorded_end, ..gone.item.description };
        index_and_tie_to_film(rows, member, &about)?;
        tie_nearby_namesakes(rows, &about)?;
    }
    Ok(())
}

fn is_backfill_complete(rows: &dyn Rows) -> Result<bool, RowError> {
    Ok(FILED.read(rows, ())? == Some(IndexCoverage::All) && CAUGHT_UP.read(rows, &())? == Some(BackfillPosition::All))
}

/// Files what the same camera recorded at about that time, and returns the items that have the same name.
fn tie_nearby_namesakes(rows: &mut dyn Rows, own: &Description) -> Result<Vec<ItemId>, RowError> {
    let [first, last] = namesake_start_range(own.recorded_start);
    let mut tied = Vec::new();
    let lacks_bytes = CAUGHT_UP.read(rows, &())? != Some(BackfillPosition::All);
    for device in camera_spellings(&own.device) {
        let of_camera = scan::values_under_prefix(&index::ITEMS_BY_DEVICE, rows, &device)?;
        for near in of_camera.iter().filter(|other| (first..last).contains(&other.start)) {
            let Some(row) = ITEMS.read(rows, &near.item)? else { continue };
            if lacks_bytes {
                bytes::index_digests_and_link_companion(rows, near.item, &row);
            }
            if description_file_stem(&row.description) == description_file_stem(own) {
                tie_older_item(rows, near.item, &row)?;
                tied.push(near.item);
            }
        }
    }
    Ok(tied)
}

fn tie_older_item(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) -> Result<(), RowError> {
    let mut devices = item.filed_before.iter().chain([&item.description.device]);
    devices.try_for_each(|device| {
        index_and_tie_to_film(rows, id, &Description { device: device.clone(), ..item.description_as_sealed() })
    })
}

fn description_file_stem(about: &Description) -> String {
    super::file_stem(&about.file_name)
}
