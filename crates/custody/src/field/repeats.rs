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
pub fn drop_repeated_recordings(films: Vec<RecordingDeadlines<'_>>) -> Vec<RecordingDeadlines<'_>> {
    let is_repeat = |film: &RecordingDeadlines<'_>| {
        films.iter().any(|other| other.item.seq < film.item.seq && film.item.is_repeat_of(other.item))
    };
    films.iter().filter(|film| !is_repeat(film)).copied().collect()
}

/// As [`unassigned::status_if_unassigned`], but none if another item counts for the recording: one in an activity, or one that came earlier.
pub fn unassigned_status_unless_repeat(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
    now: UnixMillis,
) -> Result<Option<UnassignedStatus>, Stop> {
    let Some(alone) = unassigned::status_if_unassigned(rows, id, item, now)? else { return Ok(None) };
    for twin in bytes::items_with_blake3(rows, item.original.blake3)?.into_iter().filter(|twin| *twin != id) {
        let Some(trace::ItemForReports { item: other, .. }) = trace::read_item_or_trace(rows, twin)? else { continue };
        if item.is_repeat_of(&other)
            && (activity::first_activity_of_item(rows, twin, &other)?.is_some()
                || (other.seq < item.seq && unassigned::status_if_unassigned(rows, twin, &other, now)?.is_some()))
        {
            return Ok(None);
        }
    }
    Ok(Some(alone))
}
