//! Late footage 逾期: it came after the usual deadline, or has not come at all. For monthly lists and for figures.

use strongroom_types::{UnixMillis, named, rows::Rows};

use crate::{
    base::step::Stop,
    field::{
        activity::row::{ActivityRow, Moment, MomentValue},
        deadline::Standing,
        report::{self, ActivityReport},
    },
};

/// An activity whose footage did not come by the usual deadline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Late {
    pub state: LateState,
    /// When it was due, with no reason for delay.
    pub due: UnixMillis,
    /// When the last of it came; none if nothing did.
    pub came: Option<UnixMillis>,
    /// The return to the unit that gives a reason, with what the head of the unit said to it.
    pub delay: Option<MomentValue>,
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

impl Late {
    /// The month of Beijing that it belongs to, such as `2026-12`: that in which it could have come in time last.
    #[must_use]
    pub fn month(&self) -> String {
        self.due.plus_ms(-1).to_string().chars().take("2026-12".len()).collect()
    }
}

/// Whether an activity's footage is late at `now`, and how; none where it came in time, or may still.
pub fn of(rows: &(impl Rows + ?Sized), activity: &ActivityRow, now: UnixMillis) -> Result<Option<Late>, Stop> {
    Ok(of_report(activity, &report::of(rows, activity, now)?, now))
}

/// The same, of an activity whose report was made at `now`.
#[must_use]
pub fn of_report(activity: &ActivityRow, report: &ActivityReport, now: UnixMillis) -> Option<Late> {
    let due = report.ingest_due.as_ref()?.usual;
    let came = report::last_came(&report.items);
    let state = match report.ingest {
        Standing::Late => LateState::Late,
        Standing::Overdue => LateState::Overdue,
        // Where something explains that there is no footage, none is waited for.
        Standing::OnTime if came.is_some_and(|came| came > due) => LateState::Excused,
        Standing::Due | Standing::Warned if now > due => LateState::Excused,
        Standing::OnTime | Standing::Due | Standing::Warned | Standing::Open => return None,
    };
    let returned = activity.moments_of(Moment::ReturnedToUnit).last();
    Some(Late { state, due, came, delay: returned.filter(|value| value.delay.is_some()).cloned() })
}
