//! How rules version 6 tied a companion: once, and only if its sender called it one and named no film. An upgrade from
//! before that version still begins here. Frozen: the replayed logs depend on it.

use std::collections::BTreeSet;

use strongroom_types::{
    DeviceId, ItemId,
    rows::{RowError, Rows},
};

use super::{
    FILED, NAMESAKES, camera_spellings, find_namesake_films_or_companions, fits_film_camera_and_unit,
    is_valid_film_for_companion, namesake_key, namesake_start_range, to_recorded_item,
};
use crate::{
    base::{record::Fact, rules::Rules, scan},
    item::{
        Description, ITEMS, ItemRow,
        bytes::{self, BackfillPosition, CAUGHT_UP},
        derived,
        ending::Ending,
        index::{self, IndexCoverage},
        recording::{Recording, SAME_PARTS_MAX},
        trace,
    },
    registers::decision::Decision,
};

/// Done when an item is sealed, or filed under another camera. `named` is the film that its sender gave.
pub(crate) fn index_and_tie_to_film(
    rows: &mut dyn Rows,
    id: ItemId,
    about: &Description,
    named: Option<ItemId>,
) -> Result<(), RowError> {
    if about.device.is_desk() || derived::film_named_by_companion(about).is_some() {
        return Ok(());
    }
    // The film may be gone, or be filed under the camera that had this number before.
    let is_film = |it: trace::ItemForReports| {
        !it.item.description.device.is_desk()
            && fits_film_camera_and_unit(about, &Description { device: about.device.clone(), ..it.item.description })
    };
    if let Some(film) = named
        && trace::read_item_or_trace(rows, film)?.is_some_and(is_film)
    {
        derived::tie_part_to_whole(rows, film, id);
    }
    NAMESAKES.write(
        rows,
        (namesake_key(about, about.is_companion()), about.recorded_start, id),
        &to_recorded_item(id, about),
    );
    tie_namesakes(rows, id, about)
}

/// Done at a seal, with the numbers of its camera. What came under a number and went before that was registered is
/// filed under no camera.
pub(crate) fn tie_under_camera_numbers(
    rows: &mut dyn Rows,
    id: ItemId,
    about: &Description,
    numbers: Vec<DeviceId>,
) -> Result<(), RowError> {
    if derived::film_named_by_companion(about).is_some() {
        return Ok(());
    }
    numbers.into_iter().try_for_each(|device| tie_namesakes(rows, id, &Description { device, ..about.clone() }))
}

fn tie_namesakes(rows: &mut dyn Rows, id: ItemId, about: &Description) -> Result<(), RowError> {
    // An upgrade from version 5 runs this under the newest rules, which take no log for a film.
    if !about.is_companion()
        && Ending::from_file_name(&about.file_name) == Ending::Companion
        && Rules::read(rows)?.ties_companions_by_every_name()
    {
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
        index_and_tie_to_film(rows, member, &about, None)?;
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
        index_and_tie_to_film(rows, id, &Description { device: device.clone(), ..item.description_as_sealed() }, None)
    })
}

/// Done when the bytes of a stored companion come again. They make no new item, so this one stands beside the other film too.
pub(crate) fn tie_reuploaded_companion(rows: &mut dyn Rows, id: ItemId, said: &Description) -> Result<(), RowError> {
    let (Some(film), Some(own)) = (derived::film_named_by_companion(said), trace::read_item_or_trace(rows, id)?) else {
        return Ok(());
    };
    let films = derived::films_or_original_of(rows, id, &own)?;
    if own.item.description.is_companion()
        && !films.contains(&film)
        && films.len() < SAME_PARTS_MAX
        && is_valid_film_for_companion(rows, said, film)?
    {
        derived::tie_part_to_whole(rows, film, id);
    }
    Ok(())
}

fn description_file_stem(about: &Description) -> String {
    super::file_stem(&about.file_name)
}
