//! Recordings that no activity accounts for. They have deadlines of their own, so that registering no visit hides nothing.

use strongroom_types::{ItemId, UnixMillis, media_facts::Source, rows::Rows};

use crate::{
    base::step::Stop,
    field::{
        activity::{self, ACTIVITIES, row::ItemTimesRow},
        deadline::{self, Timeliness},
    },
    item::{DEVICE_TIME_MIN, ItemRow},
    keeping::shared,
    rulebook::in_force,
};

/// A recording that starts later than this after its seal has a wrong clock.
const AHEAD_MS_MAX: i64 = 3600 * 1000;
/// No battery lasts longer.
const UNKNOWN_LENGTH_MS_MAX: i64 = 12 * 3600 * 1000;

/// How a recording without an activity stands.
#[derive(Clone, Debug)]
pub struct UnassignedStatus {
    pub times: ItemTimesRow,
    /// In corrected time; none where the device's clock was too wrong to tell.
    pub started: Option<UnixMillis>,
    /// Whether its times are too uncertain to say that it was late or on time.
    pub is_undated: bool,
    pub ingest_due: Option<UnixMillis>,
    pub label_due: Option<UnixMillis>,
    pub ingest: Timeliness,
    pub label: Timeliness,
}

/// The corrected start of a recording, where it is plausible.
#[must_use]
pub fn corrected_start(item: &ItemRow, times: &ItemTimesRow) -> Option<UnixMillis> {
    times
        .undated_at
        .is_none()
        .then_some(times.corrected_time(item.description.recorded_start))
        .filter(|at| is_start_plausible(*at, item.sealed_at))
}

pub(super) fn is_start_plausible(start: UnixMillis, sealed_at: UnixMillis) -> bool {
    (DEVICE_TIME_MIN..=sealed_at.plus_ms(AHEAD_MS_MAX)).contains(&start)
}

/// None for an item that counts for an activity, is no recording, was taken over, or came back after its disposal.
pub fn status_if_unassigned(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
    now: UnixMillis,
) -> Result<Option<UnassignedStatus>, Stop> {
    let about = &item.description;
    if about.device.is_desk() || about.is_paper_document() || about.is_companion() || item.is_left_out_of_reports() {
        return Ok(None);
    }
    for activity in shared::current_activities(rows, id, item)? {
        // A station can name an activity that nobody opens.
        if let Some(activity) = ACTIVITIES.read(rows, &activity)?
            && activity::recorded_span_of_item(rows, &activity, id)?.is_some()
        {
            return Ok(None);
        }
    }
    let times = activity::item_times(rows, id)?;
    let rules = deadline::from_profile(&in_force::shared_profile_of_unit(rows, &about.unit)?.profile);
    let started = corrected_start(item, &times);
    let length_ms = if about.is_video_or_audio() { about.length_ms().unwrap_or(0) } else { 0 };
    let (ingest_due, label_due) = started
        .map(|at| deadline::unassigned_item_deadlines(&rules, at.plus_ms(length_ms), item.seq))
        .unwrap_or_default();
    // The time of a copy is never before the recording, and a recording of unknown length may have ended later.
    let may_be_copy = about
        .facts
        .as_ref()
        .is_some_and(|facts| facts.start_source == Source::FileSystem && facts.length_source != Source::FileSystem);
    let may_be_longer = about.is_video_or_audio() && length_ms == 0;
    let is_late_anyhow = |at: UnixMillis| {
        deadline::unassigned_item_deadlines(&rules, at.plus_ms(UNKNOWN_LENGTH_MS_MAX), item.seq)
            .0
            .is_some_and(|due| item.sealed_at > due.earliest)
    };
    let ingest = deadline::timeliness_at(ingest_due.as_ref(), Some(item.sealed_at), now);
    let is_undated = started.is_none()
        || (ingest == Timeliness::OnTime && may_be_copy)
        || (ingest == Timeliness::Late && may_be_longer && !started.is_some_and(is_late_anyhow));
    Ok(Some(UnassignedStatus {
        ingest: if is_undated { Timeliness::Open } else { ingest },
        is_undated,
        label: deadline::timeliness_at(label_due.as_ref(), times.labelled_at, now),
        ingest_due: if is_undated { None } else { ingest_due.map(|due| due.earliest) },
        label_due: label_due.map(|due| due.earliest),
        started,
        times,
    }))
}
