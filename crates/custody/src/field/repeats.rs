//! A file that is sent again with other labels is a second item, but the same recording. Reports count it once.

use strongroom_types::{ItemId, UnixMillis, rows::Rows};

use crate::{
    base::step::Stop,
    field::{
        activity,
        late::RecordingDeadlines,
        unassigned::{self, UnassignedStatus},
    },
    item::{ItemRow, bytes, trace},
};

/// The recordings of one activity, each by the item that came first.
#[must_use]
pub fn first_of_each(films: Vec<RecordingDeadlines<'_>>) -> Vec<RecordingDeadlines<'_>> {
    let is_repeat = |film: &RecordingDeadlines<'_>| {
        films.iter().any(|other| other.item.seq < film.item.seq && film.item.repeats(other.item))
    };
    films.iter().filter(|film| !is_repeat(film)).copied().collect()
}

/// As [`unassigned::of`], but none if another item counts for the recording: one in an activity, or one that came earlier.
pub fn unassigned_once(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
    now: UnixMillis,
) -> Result<Option<UnassignedStatus>, Stop> {
    let Some(alone) = unassigned::of(rows, id, item, now)? else { return Ok(None) };
    for twin in bytes::items_with(rows, item.original.blake3)?.into_iter().filter(|twin| *twin != id) {
        let Some(trace::ItemForReports { item: other, .. }) = trace::read(rows, twin)? else { continue };
        if item.repeats(&other)
            && (activity::first_of(rows, twin, &other)?.is_some()
                || (other.seq < item.seq && unassigned::of(rows, twin, &other, now)?.is_some()))
        {
            return Ok(None);
        }
    }
    Ok(Some(alone))
}
