//! What is late or overdue 逾期, and whom it counts for. Inboxes, the lists of late footage and the monthly figures all
//! ask here, so that they agree.

use strongroom_profile::figures::Month;
use strongroom_types::{ItemId, UnixMillis, named, rows::Rows};

use crate::{
    base::step::Stop,
    field::{
        activity::row::{ActivityRow, GivenTime, ItemTimesRow, Moment},
        deadline::{Deadline, Timeliness},
        report::{self, ActivityReport},
        unassigned::UnassignedStatus,
    },
    item::ItemRow,
};

/// A recording and how it stands to its two deadlines, with or without an activity.
#[derive(Clone, Copy, Debug)]
pub struct RecordingDeadlines<'a> {
    pub id: ItemId,
    pub item: &'a ItemRow,
    pub times: &'a ItemTimesRow,
    /// See [`answerable_person`].
    pub person: &'a str,
    /// It counts in the month of this instant.
    pub began: UnixMillis,
    pub ingest: Timeliness,
    pub ingest_due: Option<UnixMillis>,
    pub label: Timeliness,
    pub label_due: Option<UnixMillis>,
}

impl<'a> RecordingDeadlines<'a> {
    /// The recordings that count for an activity.
    pub fn all_for_activity(activity: &'a ActivityRow, report: &'a ActivityReport) -> impl Iterator<Item = Self> {
        report.items.iter().filter(|one| one.counts).map(|one| {
            let due = |due: &Option<Deadline>| match due {
                Some(due) if !one.item.is_left_out_of_reports() => Some(due.earliest),
                _ => None,
            };
            Self {
                id: one.id,
                item: &one.item,
                times: &one.times,
                person: answerable_person(&one.times, Some(activity)),
                began: activity.earliest_start,
                ingest: one.ingest,
                ingest_due: due(&report.ingest_due),
                label: one.label,
                label_due: due(&report.label_due),
            }
        })
    }

    #[must_use]
    pub fn for_unassigned_item(id: ItemId, item: &'a ItemRow, alone: &'a UnassignedStatus) -> Self {
        let UnassignedStatus { ref times, started, ingest, ingest_due, label, label_due, .. } = *alone;
        let person = answerable_person(times, None);
        let began = started.unwrap_or(item.sealed_at);
        Self { id, item, times, person, began, ingest, ingest_due, label, label_due }
    }

    #[must_use]
    pub fn was_ingested_late(&self) -> bool {
        self.ingest == Timeliness::Late
    }

    #[must_use]
    pub fn has_labels_overdue(&self) -> bool {
        self.label == Timeliness::Overdue
    }
}

/// Whom a recording counts for: whoever held the camera when it began, by the register, or else its activity's only
/// officer. Otherwise it is empty, because people are appraised by this, and the order of their names proves nothing.
#[must_use]
pub fn answerable_person<'a>(times: &'a ItemTimesRow, activity: Option<&'a ActivityRow>) -> &'a str {
    match (&times.user, activity.map(|row| row.officers.as_slice())) {
        (Some(holder), _) => holder.as_str(),
        (None, Some([only])) => &only.name,
        (None, Some(_) | None) => "",
    }
}

/// Whom an activity as a whole counts for: the officer whom it names as the one who records, or else whoever opened it.
#[must_use]
pub fn first_officer_or_opener(activity: &ActivityRow) -> &str {
    activity.officers.first().map_or(activity.opened_by.as_str(), |first| &first.name)
}

/// Whether nothing of an activity has come, although its deadline has passed.
#[must_use]
pub fn is_footage_overdue(report: &ActivityReport) -> bool {
    report.ingest == Timeliness::Overdue
}

/// An activity whose footage did not come by the usual deadline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActivityPastDeadline {
    pub state: LateState,
    /// When it was due, with no reason for delay.
    pub due: UnixMillis,
    /// When the last of it came; none if nothing did.
    pub came: Option<UnixMillis>,
    /// The return to the unit that gives a reason, with what the head of the unit said to it.
    pub delay: Option<GivenTime>,
}

named! {
    pub enum LateState {
        /// It came late.
        0 Late = "late",
        /// It is not here.
        1 Overdue = "overdue",
        /// The head of the unit confirmed a reason, and the deadline that the text gives for it was met or is not over.
        2 Excused = "excused",
    }
}

impl ActivityPastDeadline {
    /// The month of Beijing that it belongs to, such as `2026-12`: that in which it could have come in time last.
    #[must_use]
    pub fn due_month(&self) -> String {
        Month::name_at(self.due.plus_ms(-1))
    }
}

/// Whether an activity's footage is late at `now`, and how; none where it came in time, or may still.
pub fn activity_lateness(
    rows: &(impl Rows + ?Sized),
    activity: &ActivityRow,
    now: UnixMillis,
) -> Result<Option<ActivityPastDeadline>, Stop> {
    Ok(lateness_from_report(activity, &report::build_report(rows, activity, now)?, now))
}

/// The same, of an activity whose report was made at `now`.
#[must_use]
pub fn lateness_from_report(
    activity: &ActivityRow,
    report: &ActivityReport,
    now: UnixMillis,
) -> Option<ActivityPastDeadline> {
    let due = report.ingest_due.as_ref()?.usual;
    let came = report::last_arrival_time(&report.items);
    let state = match report.ingest {
        Timeliness::Late => LateState::Late,
        Timeliness::Overdue => LateState::Overdue,
        // Where something explains that there is no footage, none is waited for.
        Timeliness::OnTime if came.is_some_and(|came| came > due) => LateState::Excused,
        Timeliness::Due | Timeliness::Warned if now > due => LateState::Excused,
        Timeliness::OnTime | Timeliness::Due | Timeliness::Warned | Timeliness::Open => return None,
    };
    let returned = activity.times_given_for(Moment::ReturnedToUnit).last();
    Some(ActivityPastDeadline { state, due, came, delay: returned.filter(|value| value.delay.is_some()).cloned() })
}
