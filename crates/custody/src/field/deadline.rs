//! Deadlines 入库与标注期限: when footage must be in the cluster and labelled. Late footage is a finding and never refused.
//! If somebody corrects the time that a deadline starts from, both deadlines are shown, and what was late stays late.
//!
//! Every number is the profile's. Where its text sets no time, nothing is ever late.

use strongroom_profile::{
    Profile,
    parts::{self, Field, Start},
};
pub use strongroom_types::states::Timeliness;
use strongroom_types::{
    RecordSeq, UnixMillis,
    time::{CHINA_MS, DAY_MS, HOUR_MS, MINUTE_MS},
};

use crate::field::activity::row::{ActivityRow, Moment};

/// Deadlines that a profile sets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IngestDeadlines {
    /// Event that the deadline of ingest is counted from. If a text offers a choice (003), this is the later one.
    pub start: Moment,
    /// Event that the warning is counted from. While `start` is unknown, the deadline is counted from it too.
    pub warn_start: Option<Moment>,
    /// None if the text sets no time.
    pub due: Option<TimeAllowed>,
    /// Other deadlines, each for one reason of delay.
    pub exceptions: Vec<DelayException>,
    /// None if the text sets no time.
    pub label: Option<LabelDue>,
    /// Labels without which an item is not labelled (R-000-20).
    pub labels_required: Vec<Field>,
    /// Paragraph that sets them.
    pub rule: String,
}

/// Time from an event to the deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeAllowed {
    /// By the end of the same day in Beijing (R-000-19), or later where the profile says so of what ends late in the day.
    SameDay(Option<EveningDeadline>),
    Hours(i64),
}

/// Work that ends later than this is due so long after midnight; both in minutes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EveningDeadline {
    pub after: i64,
    pub due: i64,
}

/// Another start and another time, for one reason of delay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DelayException {
    /// Code of the reason in the profile.
    pub code: String,
    pub start: Moment,
    pub hours: i64,
}

/// Deadline for labels.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LabelDue {
    pub start: Moment,
    pub hours: i64,
    /// A warning is shown after each of these.
    pub warn_hours: Vec<i64>,
}

#[must_use]
pub fn from_profile(profile: &Profile) -> IngestDeadlines {
    let hours = |hours: &u32| i64::from(*hours);
    let ingest = profile.ingest.as_ref();
    let labels = profile.labels.as_ref();
    let exception = |stated: &parts::DeadlineException| DelayException {
        code: stated.code.clone(),
        start: event_for_deadline_start(stated.start),
        hours: hours(&stated.hours),
    };
    let label = labels.and_then(|labels| labels.deadline.as_ref()).and_then(|deadline| match deadline.due {
        parts::Due::Hours(until) => Some(LabelDue {
            start: event_for_deadline_start(deadline.start),
            hours: i64::from(until),
            warn_hours: deadline.warn_hours.iter().map(hours).collect(),
        }),
        parts::Due::SameDay => None,
    });
    IngestDeadlines {
        start: ingest.map_or(Moment::ActivityEnded, |ingest| event_for_deadline_start(ingest.deadline.start)),
        warn_start: ingest.and_then(|ingest| ingest.deadline.warn_start).map(event_for_deadline_start),
        due: ingest.map(|ingest| match ingest.deadline.due {
            parts::Due::SameDay => TimeAllowed::SameDay(ingest.evening.as_ref().map(|evening| EveningDeadline {
                after: i64::from(evening.after_minute),
                due: i64::from(evening.due_minute),
            })),
            parts::Due::Hours(until) => TimeAllowed::Hours(i64::from(until)),
        }),
        exceptions: ingest.iter().flat_map(|ingest| &ingest.exceptions).map(exception).collect(),
        label,
        labels_required: labels.map_or_else(Vec::new, |labels| labels.required.clone()),
        rule: profile.ingest_citation().rule.to_owned(),
    }
}

const fn event_for_deadline_start(start: Start) -> Moment {
    match start {
        Start::ActivityEnd => Moment::ActivityEnded,
        Start::WorkDayEnd => Moment::WorkDayEnded,
        Start::MatterEnd => Moment::MatterEnded,
        Start::ReturnedToUnit => Moment::ReturnedToUnit,
    }
}

/// A deadline, computed from every value that its start was given.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deadline {
    /// From the first value.
    pub first: UnixMillis,
    /// From the newest value.
    pub current: UnixMillis,
    /// The earliest of all. This one counts: a correction hides no delay (R-003-5a).
    pub earliest: UnixMillis,
    /// Record of the newest value.
    pub seq: RecordSeq,
    /// Times from which a warning is shown.
    pub warnings: Vec<UnixMillis>,
    /// The earliest that there would be without a reason for delay.
    pub usual: UnixMillis,
    /// The event that it should be counted from was not entered, so it is counted from another time of the activity.
    pub assumed: bool,
}

/// When footage of an activity must be ingested; none if the text sets no time. `recorded` is the end of its last
/// recording. It counts as long as the end of the activity is not entered.
#[must_use]
pub fn ingest_deadline(
    rules: &IngestDeadlines,
    activity: &ActivityRow,
    recorded: Option<UnixMillis>,
) -> Option<Deadline> {
    let due = rules.due?;
    let starts: Vec<_> = [Some(rules.start), rules.warn_start].into_iter().flatten().collect();
    let usual = deadline_from_moments(activity, &starts, recorded, |at| due_without_exception(due, at));
    if let Some(exception) = applicable_exception(rules, activity) {
        // By the regulation, this deadline replaces the usual one. The usual one is shown beside it as `first`.
        let hours = |at: UnixMillis| at.plus_ms(exception.hours * HOUR_MS);
        return Some(Deadline {
            first: usual.first,
            usual: usual.earliest,
            ..deadline_from_moments(activity, &[exception.start], recorded, hours)
        });
    }
    let warnings = match (rules.warn_start, due) {
        (Some(start), TimeAllowed::Hours(hours)) => {
            activity.times_given_for(start).last().map(|value| value.at.plus_ms(hours * HOUR_MS)).into_iter().collect()
        }
        (Some(_) | None, _) => Vec::new(),
    };
    Some(Deadline { warnings, ..usual })
}

/// When items of an activity must be labelled; none if the text sets no time.
#[must_use]
pub fn label_deadline(
    rules: &IngestDeadlines,
    activity: &ActivityRow,
    recorded: Option<UnixMillis>,
) -> Option<Deadline> {
    let due = rules.label.as_ref()?;
    let after = |hours: i64| move |at: UnixMillis| at.plus_ms(hours * HOUR_MS);
    let warnings = due
        .warn_hours
        .iter()
        .map(|hours| deadline_from_moments(activity, &[due.start], recorded, after(*hours)).current);
    let warnings = warnings.collect();
    Some(Deadline { warnings, ..deadline_from_moments(activity, &[due.start], recorded, after(due.hours)) })
}

/// When an item without an activity must be ingested and labelled: as if an activity had ended with it.
#[must_use]
pub fn unassigned_item_deadlines(
    rules: &IngestDeadlines,
    ended: UnixMillis,
    seq: RecordSeq,
) -> (Option<Deadline>, Option<Deadline>) {
    let at = |due| Deadline {
        first: due,
        current: due,
        earliest: due,
        usual: due,
        seq,
        warnings: Vec::new(),
        assumed: true,
    };
    (
        rules.due.map(|due| at(due_without_exception(due, ended))),
        rules.label.as_ref().map(|due| at(ended.plus_ms(due.hours * HOUR_MS))),
    )
}

/// State at `now` of something that was done at `done`, or is not done yet.
#[must_use]
pub fn timeliness_at(deadline: Option<&Deadline>, done: Option<UnixMillis>, now: UnixMillis) -> Timeliness {
    match (deadline, done) {
        (None, _) => Timeliness::Open,
        (Some(deadline), Some(done)) if done <= deadline.earliest => Timeliness::OnTime,
        (Some(_), Some(_)) => Timeliness::Late,
        (Some(deadline), None) if now > deadline.earliest => Timeliness::Overdue,
        (Some(deadline), None) if deadline.warnings.iter().any(|warning| now > *warning) => Timeliness::Warned,
        (Some(_), None) => Timeliness::Due,
    }
}

fn due_without_exception(due: TimeAllowed, at: UnixMillis) -> UnixMillis {
    match due {
        TimeAllowed::SameDay(evening) => same_day_deadline(at, evening),
        TimeAllowed::Hours(hours) => at.plus_ms(hours * HOUR_MS),
    }
}

/// The exception, if the newest return to the unit gives a reason that the profile has one for and the head has confirmed.
fn applicable_exception<'a>(rules: &'a IngestDeadlines, activity: &ActivityRow) -> Option<&'a DelayException> {
    let delay =
        activity.times_given_for(Moment::ReturnedToUnit).last()?.delay.as_ref().filter(|delay| delay.is_confirmed())?;
    rules.exceptions.iter().find(|exception| exception.code == delay.code)
}

/// A deadline, counted from the first of the events `starts` that was entered, or else from the entered end of the
/// activity. If neither was entered, it is counted from the end of the last recording. Without a recording, the
/// activity counts as over at the end of the day on which it began.
fn deadline_from_moments(
    activity: &ActivityRow,
    starts: &[Moment],
    recorded: Option<UnixMillis>,
    due: impl Fn(UnixMillis) -> UnixMillis,
) -> Deadline {
    let ended = starts.iter().chain([&Moment::ActivityEnded]);
    let entered = ended.map(|start| (start, activity.times_given_for(*start))).find(|(_, values)| !values.is_empty());
    let known = || recorded.unwrap_or_else(|| same_day_deadline(activity.started_at, None).plus_ms(-1));
    let (times, seq): (Vec<_>, _) = match entered {
        Some((_, values)) => (values.iter().map(|value| value.at).collect(), values.last().map(|value| value.seq)),
        None => (vec![known()], None),
    };
    let due: Vec<_> = times.into_iter().map(due).collect();
    let [first, current] = [due.first(), due.last()].map(|due| *due.expect("one time at least is known"));
    let earliest = due.into_iter().min().unwrap_or(current);
    Deadline {
        first,
        current,
        earliest,
        usual: earliest,
        seq: seq.unwrap_or(activity.seq),
        warnings: Vec::new(),
        assumed: entered.is_none_or(|(start, _)| !starts.contains(start)),
    }
}

/// Midnight in Beijing after `at`, or later where the profile says so of what ends in the evening.
fn same_day_deadline(at: UnixMillis, evening: Option<EveningDeadline>) -> UnixMillis {
    let local = at.0.saturating_add(CHINA_MS);
    let midnight = (local.div_euclid(DAY_MS) + 1).saturating_mul(DAY_MS).saturating_sub(CHINA_MS);
    let is_late = |evening: &EveningDeadline| local.rem_euclid(DAY_MS) > evening.after * MINUTE_MS;
    UnixMillis(midnight).plus_ms(evening.filter(is_late).map_or(0, |evening| evening.due * MINUTE_MS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_day_ends_at_midnight_in_beijing_or_as_the_profile_says_of_the_evening() {
        let evening = Some(EveningDeadline { after: 22 * 60, due: 2 * 60 });
        for (ended, midnight, with_evening) in [
            ("2026-03-01T09:30:00", "2026-03-02T00:00:00", "2026-03-02T00:00:00"),
            ("2026-03-01T22:00:00", "2026-03-02T00:00:00", "2026-03-02T00:00:00"),
            ("2026-03-01T22:00:00.001", "2026-03-02T00:00:00", "2026-03-02T02:00:00"),
            ("2026-03-01T23:59:59.999", "2026-03-02T00:00:00", "2026-03-02T02:00:00"),
            ("2026-02-28T00:00:00", "2026-03-01T00:00:00", "2026-03-01T00:00:00"),
            ("1969-12-31T20:00:00", "1970-01-01T00:00:00", "1970-01-01T00:00:00"),
        ] {
            let at = |text: &str| text.parse::<UnixMillis>().expect("a time");
            assert_eq!(same_day_deadline(at(ended), None), at(midnight), "R-000-19: {ended}");
            assert_eq!(same_day_deadline(at(ended), evening), at(with_evening), "{ended}");
        }
    }
}
