//! Logs and previews that arrive again after their disposal. Like their film, they are not late, and get no new term.

use strongroom_types::{UnixMillis, rows::RowError, time::DAY_MS};

use crate::{
    base::{record::Fact, step::Stop},
    item::{
        Description, ITEMS, ReceivedOriginal, bytes,
        companion::{self, APART_MS_MAX},
        derived,
        tombstone::{self, Tombstone},
    },
    registers::decision::Decision,
};

/// No disposal is quicker. A camera can write the same log beside every film, so younger ones are not looked up.
const AGE_MS_MIN: i64 = 7 * DAY_MS;

/// When the retention of a companion began, if it was disposed of and its film is gone or has come back too.
pub(in crate::ingest) fn first_kept(
    decision: &Decision<'_>,
    (about, original): (&Description, &ReceivedOriginal),
    now: UnixMillis,
) -> Result<Option<UnixMillis>, Stop> {
    if !decision.rules.knows_returned_companions() || !about.is_companion() {
        return Ok(None);
    }
    let with_film = super::with_film(decision, about, original)?;
    if with_film.is_some() || now.since_ms(about.recorded_start) < AGE_MS_MIN || has_first_film(decision, about)? {
        return Ok(with_film);
    }
    Ok(by_its_seal(decision, about, original)?)
}

/// Whether it goes with a stored film that has never been away.
fn has_first_film(decision: &Decision<'_>, about: &Description) -> Result<bool, RowError> {
    let rows = &*decision.rows;
    for film in derived::recording_of(about).into_iter().chain(companion::namesakes(rows, about)?) {
        if ITEMS.read(rows, &film)?.is_some_and(|row| !row.is_sealed_again()) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// No index has the name of a film that went before rules version 6. The companion's own seal has its name and time.
fn by_its_seal(
    decision: &Decision<'_>,
    about: &Description,
    original: &ReceivedOriginal,
) -> Result<Option<UnixMillis>, RowError> {
    let (rows, mut start) = (&*decision.rows, None);
    for id in bytes::items_with(rows, original.blake3)? {
        let Some(Tombstone::Disposed(was)) = tombstone::tombstone(rows, id)? else { continue };
        if was.device == about.device
            && was.original == *original
            && let Some(seal) = (decision.ledger)(rows, was.sealed_by)?
            && seal.text(Fact::FileName).is_some_and(|name| name.eq_ignore_ascii_case(&about.file_name))
            && seal
                .time(Fact::RecordedStart)
                .is_some_and(|at| at.since_ms(about.recorded_start).saturating_abs() <= APART_MS_MAX)
        {
            start = start.max(Some(was.retention.start));
        }
    }
    Ok(start)
}
