//! Logs and previews that arrive again after their disposal. Like their film, they are not late, and get no new term.
//! One that was removed as a secret is known again, however short it is.

use strongroom_types::{
    ItemId, UnixMillis,
    rows::{RowError, Rows},
    time::DAY_MS,
};

use crate::{
    base::{record::Fact, step::Stop},
    field::ties,
    item::{
        Description, ITEMS, ItemRow, ReceivedOriginal, bytes,
        companion::{self, APART_MS_MAX},
        derived,
        ending::Ending,
        tombstone::{self, Tombstone},
    },
    registers::decision::Decision,
};

/// No disposal is quicker. A camera can write the same log beside every film, so younger ones are not looked up.
const AGE_MS_MIN: i64 = 7 * DAY_MS;

/// When the retention of a companion began, if it was disposed of and its film is gone or has come back too.
pub(in crate::ingest) fn earlier_retention_start(
    decision: &Decision<'_>,
    (about, original): (&Description, &ReceivedOriginal),
    now: UnixMillis,
) -> Result<Option<UnixMillis>, Stop> {
    if !about.is_companion() {
        return Ok(None);
    }
    let with_film = super::companion_retention_start(decision, about, original)?;
    if with_film.is_some() {
        return Ok(with_film);
    }
    let films = read_stored_films(&*decision.rows, about)?;
    // Its first upload may have had another name or time, and so no tie to the film that is back.
    if films.iter().any(ItemRow::is_resealed_after_disposal)
        && let Some(start) = super::retention_start_by_bytes(decision, (about, original), now)?
    {
        return Ok(Some(start));
    }
    if now.ms_since(about.recorded_start) < AGE_MS_MIN || !films.iter().all(ItemRow::is_resealed_after_disposal) {
        return Ok(None);
    }
    Ok(retention_start_from_seal_record(decision, about, original)?)
}

/// Whether only its name makes it a companion, and none of its films has ever been away. Then it is no footage that comes
/// back. The films of its earlier uploads count too, because a camera uses its names again.
pub(in crate::ingest) fn is_named_for_kept_film(
    rows: &dyn Rows,
    (about, original): (&Description, &ReceivedOriginal),
    now: UnixMillis,
) -> Result<bool, RowError> {
    if about.is_companion() || Ending::from_file_name(&about.file_name) != Ending::Companion {
        return Ok(false);
    }
    let mut films = ties::find_films_of_new_original(rows, about, now)?;
    if films.is_empty() {
        return Ok(false);
    }
    for earlier in bytes::items_with_blake3(rows, original.blake3)? {
        if ITEMS.read(rows, &earlier)?.is_none() {
            films.extend(ties::films_and_originals_of(rows, earlier)?);
        }
    }
    for film in &films {
        if ITEMS.read(rows, film)?.is_none_or(|row| row.is_resealed_after_disposal()) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// The removed item that a short companion was. Its bytes alone do not tell, so camera, name and start must agree too.
pub(super) fn find_matching_removed_item(
    decision: &Decision<'_>,
    about: &Description,
    original: &ReceivedOriginal,
) -> Result<Option<(ItemId, Tombstone)>, RowError> {
    if !about.is_companion() || original.size_bytes == 0 {
        return Ok(None);
    }
    let rows = &*decision.rows;
    for id in companion::companions_with_same_name_and_start(rows, about)? {
        if let Some(Tombstone::Removed(was)) = tombstone::read_tombstone(rows, id)?
            && was.original == *original
        {
            return Ok(Some((id, Tombstone::Removed(was))));
        }
    }
    Ok(None)
}

/// The stored films that a companion names, or whose name it has.
fn read_stored_films(rows: &dyn Rows, about: &Description) -> Result<Vec<ItemRow>, RowError> {
    let named = derived::film_named_by_companion(about);
    let mut films = Vec::new();
    for film in named.into_iter().chain(companion::find_namesake_films_or_companions(rows, about)?) {
        films.extend(ITEMS.read(rows, &film)?);
    }
    Ok(films)
}

/// No index has the name of a film that went before rules version 6. The companion's own seal has its name and time.
fn retention_start_from_seal_record(
    decision: &Decision<'_>,
    about: &Description,
    original: &ReceivedOriginal,
) -> Result<Option<UnixMillis>, RowError> {
    let rows = &*decision.rows;
    let mut start = None;
    for id in bytes::items_with_blake3(rows, original.blake3)? {
        let Some(Tombstone::Disposed(was)) = tombstone::read_tombstone(rows, id)? else { continue };
        if was.device == about.device
            && was.original == *original
            && let Some(seal) = (decision.ledger)(rows, was.sealed_by)?
            && seal.fact_as_text(Fact::FileName).is_some_and(|name| name.eq_ignore_ascii_case(&about.file_name))
            && seal
                .fact_as_time(Fact::RecordedStart)
                .is_some_and(|at| at.ms_since(about.recorded_start).saturating_abs() <= APART_MS_MAX)
        {
            start = start.max(Some(was.retention.start));
        }
    }
    Ok(start)
}
