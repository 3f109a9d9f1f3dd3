//! Deadlines as the five texts count them, from what an activity says of its instants.

use strongroom_custody::field::{
    activity::row::{ActivityRow, Delay, DelayAnswer, GivenTime, Moment},
    deadline::{self, DelayException, IngestDeadlines, Timeliness},
};
use strongroom_profile::Profile;
use strongroom_types::{RecordSeq, UnixMillis};

use crate::{
    activities::{activity, cluster_with_activity},
    fixture::parse_id,
};

fn parse_time(text: &str) -> UnixMillis {
    text.parse().expect("a time")
}

/// A reason for delay that the head of the unit has confirmed.
fn confirmed_delay(code: &str) -> Option<Delay> {
    let answer = DelayAnswer {
        by: parse_id("unit-head"),
        at: parse_time("2026-03-03T09:00:00"),
        seq: RecordSeq(2),
        refused: None,
    };
    Some(Delay { code: code.to_owned(), words: String::new(), answer: Some(answer) })
}

/// An activity of which exactly these instants are known. It began on 1 March at 07:30.
fn activity_with_moments(moments: &[(Moment, &str, Option<Delay>)]) -> ActivityRow {
    let mut row = activity(&cluster_with_activity());
    row.moments.clear();
    for (moment, text, delay) in moments {
        let (by, reason, delay) = (parse_id("recorder"), String::new(), delay.clone());
        let value =
            GivenTime { at: parse_time(text), by, entered_at: parse_time(text), reason, seq: RecordSeq(1), delay };
        row.moments.entry(*moment).or_default().push(value);
    }
    row
}

fn deadlines_of_profile(toml: &str) -> IngestDeadlines {
    deadline::from_profile(&Profile::from_toml(toml).expect("a profile"))
}

/// R-000-19: the same day, or a day from the return.
fn same_day_deadlines() -> IngestDeadlines {
    deadlines_of_profile(include_str!("../../../../profiles/qidong-chengguan.toml"))
}

/// R-001-14a: a day from the end of the activity.
fn deadlines_from_activity_end() -> IngestDeadlines {
    deadlines_of_profile(include_str!("../../../../profiles/renfang.toml"))
}

/// R-003-5a: warned from the end of the activity, due from the end of the working day, labels after 48 hours.
fn deadlines_from_work_day_end() -> IngestDeadlines {
    deadlines_of_profile(include_str!("../../../../profiles/xiamen-chengguan.toml"))
}

/// R-004-16: a day from the end of the activity, where the text speaks of the matter.
fn neiqiu_deadlines() -> IngestDeadlines {
    deadlines_of_profile(include_str!("../../../../profiles/neiqiu-weijian.toml"))
}

#[test]
fn ingest_is_due_as_each_text_counts() {
    use Moment::{ActivityEnded, MatterEnded, ReturnedToUnit, WorkDayEnded};
    type Case<'a> = (&'a str, IngestDeadlines, &'a [(Moment, &'a str, Option<Delay>)], &'a str);
    let ended = || (ActivityEnded, "2026-03-01T15:00:00", None);
    let back = |delay| (ReturnedToUnit, "2026-03-03T08:00:00", delay);
    let waits = Some(Delay { answer: None, ..confirmed_delay("remote").expect("a reason") });
    let cases: [Case<'_>; 13] = [
        ("R-000-19 the same day", same_day_deadlines(), &[ended()], "2026-03-02T00:00:00"),
        (
            "R-000-19 当天 ends at midnight also for what ends late",
            same_day_deadlines(),
            &[(ActivityEnded, "2026-03-01T23:30:00", None)],
            "2026-03-02T00:00:00",
        ),
        (
            "R-000-19 a day from the return with a reason",
            same_day_deadlines(),
            &[ended(), back(confirmed_delay("remote"))],
            "2026-03-04T08:00:00",
        ),
        (
            "R-000-19 a reason that nobody confirmed",
            same_day_deadlines(),
            &[ended(), back(waits)],
            "2026-03-02T00:00:00",
        ),
        ("R-000-19 a return without a reason", same_day_deadlines(), &[ended(), back(None)], "2026-03-02T00:00:00"),
        ("R-001-14a", deadlines_from_activity_end(), &[ended()], "2026-03-02T15:00:00"),
        (
            "R-001-14a knows no delay",
            deadlines_from_activity_end(),
            &[ended(), back(confirmed_delay("remote"))],
            "2026-03-02T15:00:00",
        ),
        (
            "R-003-5a the end of the working day",
            deadlines_from_work_day_end(),
            &[ended(), (WorkDayEnded, "2026-03-01T18:00:00", None)],
            "2026-03-02T18:00:00",
        ),
        ("R-003-5a while that is not known", deadlines_from_work_day_end(), &[ended()], "2026-03-02T15:00:00"),
        (
            "R-004-16 the end of a matter changes nothing",
            neiqiu_deadlines(),
            &[ended(), (MatterEnded, "2026-03-05T10:00:00", None)],
            "2026-03-02T15:00:00",
        ),
        ("R-004-16 nobody entered anything", neiqiu_deadlines(), &[], "2026-03-02T23:59:59.999"),
        ("R-000-19 nobody entered anything", same_day_deadlines(), &[], "2026-03-02T00:00:00"),
        ("R-003-5a nobody entered anything", deadlines_from_work_day_end(), &[], "2026-03-02T23:59:59.999"),
    ];
    for (name, rules, moments, expected) in cases {
        let due = deadline::ingest_deadline(&rules, &activity_with_moments(moments), None).map(|due| due.current);
        assert_eq!(due, Some(parse_time(expected)), "{name}");
    }
}

/// R-004-16: two days after a visit of which nobody typed an end, it is overdue.
#[test]
fn a_deadline_needs_nothing_that_nobody_entered() {
    let (row, recorded) = (activity_with_moments(&[]), Some(parse_time("2026-03-01T11:00:00")));
    for rules in
        [same_day_deadlines(), deadlines_from_activity_end(), deadlines_from_work_day_end(), neiqiu_deadlines()]
    {
        let due = deadline::ingest_deadline(&rules, &row, None).expect("the texts set a time");
        assert!(due.assumed);
        assert_eq!(
            deadline::timeliness_at(Some(&due), None, parse_time("2026-03-03T07:30:00")),
            Timeliness::Overdue,
            "{}",
            rules.rule
        );
    }
    let due = deadline::ingest_deadline(&neiqiu_deadlines(), &row, recorded).expect("known");
    assert_eq!(
        (due.current, due.assumed),
        (parse_time("2026-03-02T11:00:00"), true),
        "a day from the end of the last recording"
    );
    let ended = activity_with_moments(&[(Moment::ActivityEnded, "2026-03-01T12:00:00", None)]);
    let due = deadline::ingest_deadline(&neiqiu_deadlines(), &ended, recorded).expect("known");
    assert_eq!(
        (due.current, due.assumed),
        (parse_time("2026-03-02T12:00:00"), false),
        "what somebody says is what counts"
    );
}

/// Each reason has a deadline of its own.
#[test]
fn r_000_19_every_reason_has_its_own_start_and_hours() {
    let own = |code: &str, start, hours| DelayException { code: code.to_owned(), start, hours };
    let exceptions = vec![own("away", Moment::ReturnedToUnit, 24), own("remote", Moment::ActivityEnded, 72)];
    let rules = IngestDeadlines { exceptions, ..same_day_deadlines() };
    for (code, due) in
        [("away", "2026-03-04T08:00:00"), ("remote", "2026-03-04T15:00:00"), ("x", "2026-03-02T00:00:00")]
    {
        let row = activity_with_moments(&[
            (Moment::ActivityEnded, "2026-03-01T15:00:00", None),
            (Moment::ReturnedToUnit, "2026-03-03T08:00:00", confirmed_delay(code)),
        ]);
        assert_eq!(
            deadline::ingest_deadline(&rules, &row, None).map(|due| due.current),
            Some(parse_time(due)),
            "{code}"
        );
    }
}

#[test]
fn r_003_5a_labels_are_due_after_48_hours_with_two_warnings() {
    let row = activity_with_moments(&[
        (Moment::ActivityEnded, "2026-03-01T15:00:00", None),
        (Moment::WorkDayEnded, "2026-03-01T18:00:00", None),
    ]);
    let due = deadline::label_deadline(&deadlines_from_work_day_end(), &row, None)
        .expect("known, and not from the later start of ingest");
    for (now, expected) in [
        ("2026-03-03T03:00:00", Timeliness::Due),
        ("2026-03-03T03:00:00.001", Timeliness::Warned),
        ("2026-03-03T15:00:00", Timeliness::Warned),
        ("2026-03-03T15:00:00.001", Timeliness::Overdue),
    ] {
        assert_eq!(deadline::timeliness_at(Some(&due), None, parse_time(now)), expected, "{now}");
    }
    assert_eq!(due.warnings, [parse_time("2026-03-03T03:00:00"), parse_time("2026-03-03T11:00:00")], "36 and 44 hours");
    assert_eq!(deadline::label_deadline(&same_day_deadlines(), &row, None), None, "000 names no time");
}

#[test]
fn r_003_5a_ingest_is_warned_of_from_the_end_of_the_activity() {
    let row = activity_with_moments(&[
        (Moment::ActivityEnded, "2026-03-01T15:00:00", None),
        (Moment::WorkDayEnded, "2026-03-01T18:00:00", None),
    ]);
    let due = deadline::ingest_deadline(&deadlines_from_work_day_end(), &row, None).expect("known");
    for (now, expected) in [
        ("2026-03-02T15:00:00", Timeliness::Due),
        ("2026-03-02T15:00:00.001", Timeliness::Warned),
        ("2026-03-02T18:00:00.001", Timeliness::Overdue),
    ] {
        assert_eq!(deadline::timeliness_at(Some(&due), None, parse_time(now)), expected, "{now}");
    }
}

#[test]
fn what_is_done_stays_on_time_or_late_whenever_somebody_looks() {
    let row = activity_with_moments(&[(Moment::ActivityEnded, "2026-03-01T15:00:00", None)]);
    let due = deadline::ingest_deadline(&deadlines_from_activity_end(), &row, None).expect("known");
    let now = parse_time("2030-01-01T00:00:00");
    for (done, expected) in [("2026-03-02T15:00:00", Timeliness::OnTime), ("2026-03-02T15:00:00.001", Timeliness::Late)]
    {
        assert_eq!(deadline::timeliness_at(Some(&due), Some(parse_time(done)), now), expected, "{done}");
    }
    assert_eq!(deadline::timeliness_at(None, Some(now), now), Timeliness::Open);
}

#[test]
fn r_003_5a_a_corrected_end_never_hides_what_was_overdue() {
    let row = activity_with_moments(&[
        (Moment::ActivityEnded, "2026-03-01T15:00:00", None),
        (Moment::ActivityEnded, "2026-03-09T15:00:00", None),
    ]);
    for rules in [deadlines_from_activity_end(), same_day_deadlines(), deadlines_from_work_day_end()] {
        let due = deadline::ingest_deadline(&rules, &row, None).expect("known");
        assert!(due.first < due.current && due.earliest == due.first, "both are shown");
        assert_eq!(deadline::timeliness_at(Some(&due), None, parse_time("2026-03-03T00:00:00")), Timeliness::Overdue);
    }
}

#[test]
fn r_000_19_a_corrected_return_counts_by_its_earliest_value_too() {
    let remote = || confirmed_delay("remote");
    let row = activity_with_moments(&[
        (Moment::ActivityEnded, "2026-03-01T15:00:00", None),
        (Moment::ReturnedToUnit, "2026-03-02T08:00:00", remote()),
        (Moment::ReturnedToUnit, "2026-03-05T08:00:00", remote()),
    ]);
    let due = deadline::ingest_deadline(&same_day_deadlines(), &row, None).expect("known");
    assert_eq!((due.earliest, due.current), (parse_time("2026-03-03T08:00:00"), parse_time("2026-03-06T08:00:00")));
    assert_eq!(due.first, parse_time("2026-03-02T00:00:00"), "the usual deadline is shown beside it");
}
