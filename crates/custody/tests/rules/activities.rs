//! Activities: what is said of one stays visible, items are never refused for it, and gaps are found in what was
//! recorded.

use strongroom_custody::{
    Command, Fact,
    field::{
        activity::{
            self, ACTIVITIES, ITEM_TIMES,
            row::{
                ActivityRow, AddPhase, AttachItem, CorrectActivity, CorrectedField, Correction, Delay, DelayAnswer,
                Document, GivenTime, ItemTimesRow, Moment, Officer, OpenActivity, Phase, SetMoment,
            },
        },
        deadline::Timeliness,
        delay::AnswerDelay,
        device::row::ClockOffset,
        known,
        late::{self, ActivityPastDeadline, LateState},
        naming::ItemNamer,
        notice::{self, AcknowledgeNotice, NOTICES},
        report::{self, ActivityReport, PreservationStatus},
    },
    ingest::label::{LabelActivity, LabelItem},
    keeping::shared::{ACTIVITY_ITEMS, ActivityAttachmentRow, Detachment},
};
use strongroom_profile::inbox::Kind;
use strongroom_types::{ActivityId, Reason, RecordSeq, UnitId, UnixMillis, limits};

use crate::{
    devices::{cluster_with_extra_staff, dock_device_command},
    fixture::{Cluster, DAY, HOUR, MINUTE, START, item_id, parse_id, small_original_seal},
    golden,
    inboxes::people_with_entry_kind,
    samples::activity_opening,
};

/// Two hours before the start of the test: when activities begin.
const BEGUN: UnixMillis = UnixMillis(START.0 - 2 * HOUR);

pub(crate) fn open_activity_command(name: &str, unit: &str) -> Command {
    Command::OpenActivity(Box::new(activity_opening(name, unit)))
}

pub(crate) fn set_moment_command(moment: Moment, at: UnixMillis, reason: &str) -> Command {
    Command::SetMoment(SetMoment { activity: parse_id("A-7"), moment, at, delay: None, reason: reason.to_owned() })
}

/// Seals an item of activity A-7 that was recorded from one minute to another, counted from its beginning.
pub(crate) fn seal_recording(cluster: &mut Cluster, number: u8, from: i64, to: i64) {
    let mut seal = small_original_seal(number, "U1");
    seal.open.description.recorded_start = BEGUN.plus_ms(from * MINUTE);
    seal.open.description.recorded_end = BEGUN.plus_ms(to * MINUTE);
    cluster.apply_ok("station", Command::SealOriginal(seal));
}

/// With activity A-7 of an hour, opened and ended, and nothing recorded yet.
pub(crate) fn cluster_with_activity() -> Cluster {
    let mut cluster = Cluster::new();
    cluster.apply_ok("recorder", open_activity_command("A-7", "U1"));
    cluster.apply_ok("recorder", set_moment_command(Moment::ActivityEnded, BEGUN.plus_ms(HOUR), ""));
    cluster
}

pub(crate) fn activity(cluster: &Cluster) -> ActivityRow {
    ACTIVITIES.read(&cluster.rows, &parse_id("A-7")).expect("reads").expect("is open")
}

pub(crate) fn report(cluster: &Cluster) -> ActivityReport {
    report::build_report(&cluster.rows, &activity(cluster), cluster.wall).expect("reads")
}

fn attach_item_command(number: u8, phase: Option<u32>, angle: Option<&str>, detach: Option<&str>) -> Command {
    Command::AttachItem(AttachItem {
        activity: parse_id("A-7"),
        item: item_id(number),
        phase,
        angle: angle.map(str::to_owned),
        detach: detach.map(str::to_owned),
    })
}

fn gaps_in_minutes(cluster: &Cluster) -> Vec<(i64, i64)> {
    let minutes = |at: UnixMillis| at.ms_since(BEGUN) / MINUTE;
    report(cluster).gaps.iter().map(|gap| (minutes(gap.from), minutes(gap.to))).collect()
}

#[test]
fn r_000_20_an_activity_says_who_where_and_whom_it_concerned() {
    type Change = fn(&mut strongroom_custody::field::activity::row::OpenActivity);
    let cases: [(&str, Change, Reason, &str); 9] = [
        ("no kind", |o| o.kind = " ".to_owned(), Reason::FieldMissing, "B10"),
        ("no place", |o| o.place.clear(), Reason::FieldMissing, "R-000-20"),
        ("no party", |o| o.party = " ".to_owned(), Reason::FieldMissing, "R-000-20"),
        ("no officer", |o| o.officers.clear(), Reason::FieldMissing, "R-000-20"),
        ("an officer without a number", |o| o.officers[1].certificate.clear(), Reason::FieldMissing, "R-002-8"),
        ("a document without a name", |o| document_mut(o).name.clear(), Reason::FieldMissing, "R-000-10"),
        ("a document that ends first", |o| document_mut(o).end = Some(UnixMillis(0)), Reason::InvalidArgument, ""),
        ("it begins tomorrow", |o| o.started_at = START.plus_ms(DAY), Reason::InvalidArgument, ""),
        ("too many angles", |o| o.angles = vec!["a".to_owned(); 33], Reason::InvalidArgument, ""),
    ];
    for (name, change, reason, rule) in cases {
        let mut opening = activity_opening("A-7", "U1");
        change(&mut opening);
        let refusal = Cluster::new().assert_refused("recorder", Command::OpenActivity(Box::new(opening)), reason);
        assert_eq!(refusal.rule, rule, "{name}: {refusal:?}");
    }
    for party in ["无特定相对人", "身份不明", "拒不提供", "某某商行"] {
        let mut opening = activity_opening("A-7", "U1");
        opening.party = party.to_owned();
        Cluster::new().apply_ok("recorder", Command::OpenActivity(Box::new(opening)));
    }
}

fn document_mut(opening: &mut strongroom_custody::field::activity::row::OpenActivity) -> &mut Document {
    opening.document.as_mut().expect("the sample has one")
}

#[test]
fn an_activity_is_opened_once_within_its_unit() {
    let mut cluster = cluster_with_extra_staff();
    cluster.assert_refused("recorder-u2", open_activity_command("A-7", "U1"), Reason::OutsideUnit);
    cluster.assert_refused("recorder", open_activity_command("A-7", "U99"), Reason::NotFound);
    cluster.apply_ok("recorder-u2", open_activity_command("A-8", "U2"));
    cluster.apply_ok("recorder", open_activity_command("A-7", "U1"));
    cluster.assert_refused("recorder", open_activity_command("A-7", "U1"), Reason::AlreadyExists);
    cluster.assert_refused("recorder-u2", set_moment_command(Moment::ActivityEnded, START, ""), Reason::OutsideUnit);
}

#[test]
fn a_station_sends_items_of_an_activity_that_nobody_has_opened() {
    let mut cluster = Cluster::new();
    seal_recording(&mut cluster, 1, 0, 60);
    assert!(cluster.item_row(1).findings.is_empty());
    let unknown = set_moment_command(Moment::ActivityEnded, START, "");
    let refusal = cluster.assert_refused("recorder", unknown, Reason::NotFound);
    assert!(refusal.remedy.render_english().contains("activity open"), "{refusal:?}");
    cluster.apply_ok("recorder", open_activity_command("A-7", "U1"));
    cluster.apply_ok("recorder", set_moment_command(Moment::ActivityEnded, BEGUN.plus_ms(HOUR), ""));
    let report = report(&cluster);
    assert_eq!((report.items.len(), report.preservation), (1, PreservationStatus::Complete), "they were waiting");
}

#[test]
fn r_000_12_phases_follow_and_say_where() {
    let mut cluster = cluster_with_activity();
    let phase = |name: &str, from: i64, to: Option<i64>| {
        Command::AddPhase(AddPhase {
            activity: parse_id("A-7"),
            name: name.to_owned(),
            place: "南门".to_owned(),
            started_at: BEGUN.plus_ms(from * MINUTE),
            ended_at: to.map(|to| BEGUN.plus_ms(to * MINUTE)),
        })
    };
    cluster.apply_ok("recorder", phase("现场检查", 0, Some(30)));
    cluster.apply_ok("recorder", phase("询问", 30, None));
    cluster.assert_refused("recorder", phase("x", 30, Some(20)), Reason::InvalidArgument);
    cluster.assert_refused("recorder", phase(" ", 30, None), Reason::FieldMissing);
    let row = activity(&cluster);
    let at = |minute: i64| row.phase_number_at(BEGUN.plus_ms(minute * MINUTE));
    assert_eq!((at(-1), at(10), at(45)), (None, Some(1), Some(2)));
    for _ in 2..limits::ACTIVITY_PHASES_MAX {
        cluster.apply_ok("recorder", phase("x", 0, None));
    }
    cluster.assert_refused("recorder", phase("x", 0, None), Reason::InvalidArgument);
}

#[test]
fn r_000_11_gaps_are_found_in_what_was_recorded() {
    let mut cluster = cluster_with_activity();
    assert_eq!(report(&cluster).preservation, PreservationStatus::NoFootage);
    seal_recording(&mut cluster, 1, 5, 20);
    seal_recording(&mut cluster, 2, 30, 60);
    assert_eq!(gaps_in_minutes(&cluster), [(0, 5), (20, 30)]);
    let found = report(&cluster);
    assert_eq!(found.preservation, PreservationStatus::Gaps(2), "R-003-5c: complete only when no gap is open");
    assert!(found.findings.contains(&"GAP_OPEN".to_owned()), "{:?}", found.findings);
    assert_eq!(found.gaps[1].before, Some(item_id(2)));
    seal_recording(&mut cluster, 3, 0, 30);
    assert_eq!((gaps_in_minutes(&cluster), report(&cluster).preservation), (Vec::new(), PreservationStatus::Complete));
}

#[test]
fn r_000_7_gaps_are_found_by_corrected_time_and_the_devices_own_stays() {
    let mut cluster = cluster_with_activity();
    // The device is ten minutes fast: what it calls 10 to 70 was 0 to 60.
    cluster.apply_ok("station", dock_device_command(10 * MINUTE, 0));
    seal_recording(&mut cluster, 1, 10, 70);
    assert_eq!(gaps_in_minutes(&cluster), []);
    let row = cluster.item_row(1);
    assert_eq!(row.description.recorded_start, BEGUN.plus_ms(10 * MINUTE), "the original time stays");
    let times = ITEM_TIMES.read(&cluster.rows, &item_id(1)).expect("reads").expect("was noted");
    assert_eq!(times.corrected_time(row.description.recorded_start), BEGUN);
    // What is measured later explains later items only.
    cluster.apply_ok("station", dock_device_command(0, 0));
    assert_eq!(gaps_in_minutes(&cluster), []);
}

#[test]
fn items_of_another_unit_or_in_quarantine_close_no_gap() {
    let mut cluster = cluster_with_activity();
    let mut foreign = small_original_seal(1, "U2");
    foreign.open.description.recorded_start = BEGUN;
    foreign.open.description.recorded_end = BEGUN.plus_ms(HOUR);
    cluster.apply_ok("station", Command::SealOriginal(foreign.clone()));
    assert_eq!(cluster.item_row(1).findings, ["ACTIVITY_OF_OTHER_UNIT"]);
    let mut unknown = small_original_seal(2, "U1");
    unknown.open.description = foreign.open.description;
    unknown.open.description.unit = parse_id("U1");
    unknown.open.description.device = parse_id("stranger");
    cluster.apply_ok("station", Command::SealOriginal(unknown));
    let report = report(&cluster);
    assert_eq!((report.items.len(), report.preservation), (2, PreservationStatus::NoFootage));
    assert!(report.items.iter().all(|item| !item.counts));
}

#[test]
fn r_000_13_what_was_recorded_after_the_end_is_taken_and_marked() {
    let mut cluster = cluster_with_activity();
    seal_recording(&mut cluster, 1, 0, 60);
    seal_recording(&mut cluster, 2, 61, 65);
    assert_eq!(cluster.item_row(2).findings, ["SUSPECTED_BACKFILL"], "事后补录");
    // A later end does not wash it off.
    cluster.apply_ok("recorder", set_moment_command(Moment::ActivityEnded, BEGUN.plus_ms(70 * MINUTE), "记错"));
    assert_eq!(report(&cluster).items[1].findings, ["SUSPECTED_BACKFILL"]);
    seal_recording(&mut cluster, 3, 66, 70);
    assert_eq!(cluster.item_row(3).findings, ["SUSPECTED_BACKFILL"], "every end that was given counts");
}

#[test]
fn r_000_13_what_was_uploaded_late_is_taken_and_marked() {
    let mut cluster = cluster_with_activity();
    cluster.pass_time_and_tick(23 * HOUR + 30 * MINUTE);
    seal_recording(&mut cluster, 1, 0, 60);
    assert_eq!(cluster.item_row(1).findings, ["LATE_INGEST"]);
    let report = report(&cluster);
    assert_eq!((report.items[0].ingest, report.ingest), (Timeliness::Late, Timeliness::Late));
}

#[test]
fn r_000_10_a_document_whose_times_differ_is_a_finding_and_both_stay() {
    for (from, to, mismatch) in [(0, 60, false), (1, 60, false), (2, 60, true), (0, 58, true)] {
        let mut cluster = cluster_with_activity();
        seal_recording(&mut cluster, 1, from, to);
        let findings = report(&cluster).findings;
        assert_eq!(findings.contains(&"DOCUMENT_TIME_MISMATCH".to_owned()), mismatch, "{from} to {to}");
        assert_eq!(activity(&cluster).document, activity_opening("A-7", "U1").document);
        assert_eq!(cluster.item_row(1).description.recorded_start, BEGUN.plus_ms(from * MINUTE));
    }
}

#[test]
fn a_missing_second_officer_is_a_finding() {
    let mut cluster = Cluster::new();
    let mut alone = activity_opening("A-7", "U1");
    alone.officers.truncate(1);
    cluster.apply_ok("recorder", Command::OpenActivity(Box::new(alone)));
    assert_eq!(cluster.last_record().fact_as_text(Fact::Finding), Some("SECOND_OFFICER_MISSING"));
    assert!(report(&cluster).findings.contains(&"SECOND_OFFICER_MISSING".to_owned()));
}

#[test]
fn r_000_17_an_expected_angle_that_is_not_there_is_shown() {
    let mut cluster = cluster_with_activity();
    seal_recording(&mut cluster, 1, 0, 60);
    seal_recording(&mut cluster, 2, 0, 60);
    assert_eq!(report(&cluster).missing_angles, ["left", "right"]);
    cluster.apply_ok("recorder", attach_item_command(1, None, Some("left"), None));
    assert_eq!(report(&cluster).missing_angles, ["right"]);
    cluster.apply_ok("recorder", attach_item_command(2, None, Some("right"), None));
    assert!(report(&cluster).missing_angles.is_empty());
    assert!(!report(&cluster).findings.contains(&"ANGLE_MISSING".to_owned()));
}

#[test]
fn an_item_is_attached_within_its_unit_and_taken_out_with_a_reason() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("recorder", open_activity_command("A-8", "U1"));
    let attach = |number: u8, phase, detach: Option<&str>| {
        Command::AttachItem(AttachItem {
            activity: parse_id("A-8"),
            item: item_id(number),
            phase,
            angle: None,
            detach: detach.map(str::to_owned),
        })
    };
    cluster.assert_refused("recorder", attach(3, None, None), Reason::OutsideUnit);
    cluster.assert_refused("recorder", attach(9, None, None), Reason::NotFound);
    cluster.assert_refused("recorder", attach(1, Some(1), None), Reason::InvalidArgument);
    cluster.assert_refused("recorder", attach(1, None, Some("x")), Reason::NotFound);
    cluster.apply_ok("recorder", attach(1, None, None));
    cluster.assert_refused("recorder", attach(1, None, Some(" ")), Reason::FieldMissing);
    cluster.apply_ok("recorder", attach(1, None, Some("另一起")));
    cluster.assert_refused("recorder", attach(1, None, Some("x")), Reason::NotFound);
    let row = ACTIVITY_ITEMS.read(&cluster.rows, &(parse_id("A-8"), item_id(1))).expect("reads").expect("stays");
    assert_eq!(row.detached.map(|detached| detached.reason).as_deref(), Some("另一起"), "both are shown");
    assert_eq!(cluster.item_row(1).description.activity, Some(parse_id("A-7")), "what the station said stays");
}

#[test]
fn r_003_5a_a_second_value_takes_a_reason_and_hides_nothing() {
    let mut cluster = cluster_with_activity();
    let later = BEGUN.plus_ms(2 * HOUR);
    let refusal =
        cluster.assert_refused("recorder", set_moment_command(Moment::ActivityEnded, later, " "), Reason::FieldMissing);
    assert_eq!(refusal.rule, "R-001-14a");
    cluster.assert_refused(
        "recorder",
        set_moment_command(Moment::ActivityEnded, BEGUN.plus_ms(-1), "x"),
        Reason::InvalidArgument,
    );
    cluster.assert_refused(
        "recorder",
        set_moment_command(Moment::ActivityEnded, START.plus_ms(DAY), "x"),
        Reason::InvalidArgument,
    );
    cluster.apply_ok("recorder", set_moment_command(Moment::ActivityEnded, later, "记录有误"));
    let row = activity(&cluster);
    let values: Vec<_> = row.times_given_for(Moment::ActivityEnded).iter().map(|value| value.at).collect();
    assert_eq!(values, [BEGUN.plus_ms(HOUR), later], "R-000-19: both are shown");
    cluster.pass_time_and_tick(23 * HOUR + 30 * MINUTE);
    seal_recording(&mut cluster, 1, 0, 120);
    let report = report(&cluster);
    let due = report.ingest_due.expect("it has ended");
    assert_eq!((due.first, due.current), (BEGUN.plus_ms(25 * HOUR), BEGUN.plus_ms(26 * HOUR)));
    assert_eq!(report.items[0].ingest, Timeliness::Late, "in time by the second value, late by the first");
    cluster.apply_ok("recorder", set_moment_command(Moment::ActivityEnded, BEGUN.plus_ms(HOUR), "又记错"));
    assert!(self::report(&cluster).findings.contains(&"SPAN_NARROWED".to_owned()));
}

fn returned_to_unit_command(delay: Option<&str>, reason: &str) -> Command {
    let (moment, delay, reason) = (Moment::ReturnedToUnit, delay.map(str::to_owned), reason.to_owned());
    Command::SetMoment(SetMoment { activity: parse_id("A-7"), moment, at: START, delay, reason })
}

/// R-000-19, R-002-13: nobody wipes out their own lateness.
#[test]
fn r_000_19_a_reason_for_delay_counts_once_the_head_has_confirmed_it() {
    let mut cluster = cluster_with_activity();
    let (on_time, late) = (BEGUN.plus_ms(25 * HOUR), START.plus_ms(24 * HOUR));
    let due = |cluster: &Cluster| report(cluster).ingest_due.expect("known").current;
    let confirm = |cluster: &Cluster, refused: Option<&str>| {
        let delay = activity(cluster).times_given_for(Moment::ReturnedToUnit).last().expect("they returned").seq;
        Command::AnswerDelay(AnswerDelay { activity: parse_id("A-7"), delay, refused: refused.map(str::to_owned) })
    };
    let notices = |cluster: &Cluster| {
        let notices = NOTICES.scan(&cluster.rows, &parse_id::<UnitId>("U1"), None, 10).expect("reads");
        notices
            .into_iter()
            .map(|(_, notice)| notice)
            .filter(|one| notice::awaits_review(&cluster.rows, one).expect("reads"))
            .collect::<Vec<_>>()
    };
    cluster.apply_ok("unit-head", returned_to_unit_command(Some("异地执法"), ""));
    assert_eq!(cluster.last_record().fact_as_text(Fact::Cause), Some("away"), "the words of the text are its code");
    assert_eq!(due(&cluster), on_time, "it waits");
    assert!(report(&cluster).findings.contains(&"DELAY_TO_CONFIRM".to_owned()));
    let asked = notices(&cluster);
    assert_eq!((asked.len(), asked[0].activity.as_ref()), (1, Some(&parse_id("A-7"))));
    let seen = AcknowledgeNotice { unit: parse_id("U1"), notice: asked[0].seq, opinion: "已阅".to_owned() };
    let refusal = cluster.assert_refused("unit-head", Command::AcknowledgeNotice(seen), Reason::WrongState);
    assert!(refusal.remedy.render_english().contains("confirm-delay A-7"), "{refusal:?}");
    let answer = confirm(&cluster, None);
    cluster.assert_refused("recorder", answer.clone(), Reason::RoleNotAllowed);
    cluster.assert_refused("unit-head", answer.clone(), Reason::SamePerson);
    cluster.apply_ok("head", answer.clone());
    assert_eq!((due(&cluster), notices(&cluster).len()), (late, 0));
    cluster.assert_refused("head", answer, Reason::WrongState);
    // Another return gives another reason, which counts no more than the first before it is confirmed.
    cluster.apply_ok("recorder", returned_to_unit_command(Some("remote"), "记错"));
    assert_eq!(due(&cluster), on_time);
    let answer = confirm(&cluster, Some(" "));
    cluster.assert_refused("unit-head", answer, Reason::FieldMissing);
    let answer = confirm(&cluster, Some("当天在人民中路"));
    cluster.apply_ok("unit-head", answer);
    assert_eq!((due(&cluster), notices(&cluster).len()), (on_time, 0), "refused, it gives nothing");
}

/// R-000-19, R-001-14a: the list of a month says what came late, what has not come, and which reason was confirmed.
#[test]
fn what_is_late_says_so_in_the_month_in_which_it_was_due() {
    let late =
        |cluster: &Cluster| late::activity_lateness(&cluster.rows, &activity(cluster), cluster.wall).expect("reads");
    let state = |cluster: &Cluster| late(cluster).map(|late| late.state);
    let mut cluster = cluster_with_activity();
    assert_eq!(state(&cluster), None, "there is time left");
    cluster.pass_time_and_tick(23 * HOUR + 30 * MINUTE);
    let found = late(&cluster).expect("nothing came");
    assert_eq!((found.state, found.came, found.due_month().as_str()), (LateState::Overdue, None, "2026-03"));
    seal_recording(&mut cluster, 1, 0, 60);
    assert_eq!(state(&cluster), Some(LateState::Late));
    cluster.apply_ok("recorder", returned_to_unit_command(Some("away"), ""));
    let found = late(&cluster).expect("it came late");
    let delay = found.delay.expect("a reason was given");
    assert_eq!((found.state, delay.by.as_str()), (LateState::Late, "recorder"), "and waits for the head");
    let confirm = AnswerDelay { activity: parse_id("A-7"), delay: delay.seq, refused: None };
    assert_eq!(people_with_entry_kind(&cluster, Kind::ConfirmDelay), "unit-head");
    cluster.apply_ok("unit-head", Command::AnswerDelay(confirm));
    assert_eq!(people_with_entry_kind(&cluster, Kind::ConfirmDelay), "");
    assert_eq!(state(&cluster), Some(LateState::Excused), "24 hours from the return: START");
    let mut in_time = cluster_with_activity();
    seal_recording(&mut in_time, 1, 0, 60);
    in_time.pass_time_and_tick(25 * HOUR);
    assert_eq!(state(&in_time), None);
    // Due at midnight is due on the day before.
    let due = "2026-12-01T00:00:00".parse().expect("a time");
    assert_eq!(ActivityPastDeadline { state: LateState::Late, due, came: None, delay: None }.due_month(), "2026-11");
}

#[test]
fn r_000_19_an_officer_of_the_activity_confirms_no_delay_of_theirs() {
    let mut cluster = Cluster::new();
    let mut own = activity_opening("A-7", "U1");
    own.officers[1].name = "unit-head".to_owned();
    cluster.apply_ok("recorder", Command::OpenActivity(Box::new(own)));
    cluster.apply_ok("recorder", returned_to_unit_command(Some("away"), ""));
    let delay = activity(&cluster).times_given_for(Moment::ReturnedToUnit)[0].seq;
    let confirm = Command::AnswerDelay(AnswerDelay { activity: parse_id("A-7"), delay, refused: None });
    cluster.assert_refused("unit-head", confirm.clone(), Reason::SamePerson);
    cluster.apply_ok("head", confirm);
}

#[test]
fn r_000_19_a_reason_for_delay_is_one_of_the_profiles() {
    let mut cluster = cluster_with_activity();
    let of_day = SetMoment {
        activity: parse_id("A-7"),
        moment: Moment::WorkDayEnded,
        at: START,
        delay: Some("away".to_owned()),
        reason: String::new(),
    };
    cluster.assert_refused("recorder", Command::SetMoment(of_day), Reason::InvalidArgument);
    let refusal =
        cluster.assert_refused("recorder", returned_to_unit_command(Some("elsewhere"), ""), Reason::InvalidArgument);
    assert_eq!(refusal.rule, "R-000-19");
    assert!(refusal.remedy.render_english().contains("away 异地执法"), "{refusal:?}");
    cluster.apply_ok("recorder", returned_to_unit_command(None, "away"));
    let delay =
        activity(&cluster).times_given_for(Moment::ReturnedToUnit)[0].delay.clone().expect("it is a reason for delay");
    assert_eq!((delay.code.as_str(), delay.words.as_str()), ("away", "异地执法"));
    cluster.apply_ok("recorder", returned_to_unit_command(None, "早回来一小时"));
}

/// R-003-5a knows no later deadline, and R-000-19 some: whoever is late can say why in either case.
#[test]
fn an_explanation_is_shown_beside_the_lateness_and_moves_no_deadline() {
    let explained = |mut cluster: Cluster, unit: &str, back: Command| {
        cluster.apply_ok("recorder", back);
        cluster.pass_time_and_tick(40 * DAY);
        let row = activity(&cluster);
        let late = late::activity_lateness(&cluster.rows, &row, cluster.wall).expect("reads").expect("nothing came");
        let told = late.delay.expect("it is explained");
        assert_eq!(
            told.delay.as_ref().map(|delay| (delay.code_or_words(), delay.state_word())),
            Some(("采集站停电", "waits"))
        );
        let due = report::build_report(&cluster.rows, &row, cluster.wall).expect("reads").ingest_due;
        let waiting = notice::waiting_notices(&cluster.rows, Some(&parse_id::<UnitId>(unit))).expect("reads");
        assert_eq!(waiting.iter().map(|one| one.seq).collect::<Vec<_>>(), [told.seq], "the head finds it");
        let noted = AnswerDelay { activity: parse_id("A-7"), delay: told.seq, refused: None };
        cluster.apply_ok("head", Command::AnswerDelay(noted));
        let row = activity(&cluster);
        let late = late::activity_lateness(&cluster.rows, &row, cluster.wall)
            .expect("reads")
            .expect("it is late all the same");
        assert_eq!(late.state, LateState::Overdue);
        assert_eq!(late.delay.and_then(|value| value.delay).map(|delay| delay.state_word()), Some("noted"));
        assert_eq!(report::build_report(&cluster.rows, &row, cluster.wall).expect("reads").ingest_due, due);
        assert!(notice::waiting_notices(&cluster.rows, Some(&parse_id::<UnitId>(unit))).expect("reads").is_empty());
    };
    explained(cluster_with_activity(), "U1", returned_to_unit_command(None, "采集站停电"));
    let mut xiamen = Cluster::with_extra_profile(include_str!("../../../../profiles/xiamen-chengguan.toml"));
    let kind = "service".to_owned();
    let opening = OpenActivity { kind, ..activity_opening("A-7", "U5") };
    xiamen.apply_ok("recorder", Command::OpenActivity(Box::new(opening)));
    xiamen.apply_ok("recorder", set_moment_command(Moment::ActivityEnded, BEGUN.plus_ms(HOUR), ""));
    explained(xiamen.clone(), "U5", returned_to_unit_command(None, "采集站停电"));
    explained(xiamen, "U5", returned_to_unit_command(Some("采集站停电"), ""));
}

#[test]
fn instants_and_corrections_have_a_limit() {
    let mut cluster = cluster_with_activity();
    for _ in 1..limits::ACTIVITY_CORRECTIONS_MAX {
        cluster.apply_ok("recorder", set_moment_command(Moment::ActivityEnded, START, "x"));
    }
    cluster.assert_refused("recorder", set_moment_command(Moment::ActivityEnded, START, "x"), Reason::InvalidArgument);
    for _ in 0..limits::ACTIVITY_CORRECTIONS_MAX {
        cluster.apply_ok("recorder", correct_activity_command(CorrectedField::Place("x".to_owned()), "x"));
    }
    cluster.assert_refused(
        "recorder",
        correct_activity_command(CorrectedField::Place("x".to_owned()), "x"),
        Reason::InvalidArgument,
    );
}

fn correct_activity_command(to: CorrectedField, reason: &str) -> Command {
    Command::CorrectActivity(CorrectActivity { activity: parse_id("A-7"), to, reason: reason.to_owned() })
}

#[test]
fn a_correction_keeps_what_was_said_before() {
    let officer = Officer { name: "王五".to_owned(), certificate: "ZF003".to_owned() };
    let document = Document { name: "笔录".to_owned(), start: None, end: Some(START) };
    let cases = [
        (CorrectedField::Kind("送达".to_owned()), "现场检查", "送达"),
        (CorrectedField::Place("北门".to_owned()), "南门市场", "北门"),
        (CorrectedField::Matter(String::new()), "占道经营", ""),
        (CorrectedField::Party("某某商行".to_owned()), "无特定相对人", "某某商行"),
        (CorrectedField::StartedAt(START), "2026-03-01T07:30:00.000+08:00", "2026-03-01T09:30:00.000+08:00"),
        (CorrectedField::Officers(vec![officer]), "张三:ZF001, 李四:ZF002", "王五:ZF003"),
        (
            CorrectedField::Document(document),
            "现场检查笔录 2026-03-01T07:30:00.000+08:00 – 2026-03-01T08:30:00.000+08:00",
            "笔录 ? – 2026-03-01T09:30:00.000+08:00",
        ),
    ];
    for (to, before, after) in cases {
        let mut cluster = cluster_with_activity();
        cluster.assert_refused("recorder", correct_activity_command(to.clone(), " "), Reason::FieldMissing);
        cluster.apply_ok("recorder", correct_activity_command(to.clone(), "核实"));
        let corrections = activity(&cluster).corrections;
        assert_eq!((corrections[0].before.as_str(), corrections[0].after.as_str()), (before, after), "{to:?}");
        assert_eq!(cluster.last_record().fact_as_text(Fact::Before), Some(before));
    }
    for to in [
        CorrectedField::Kind(" ".to_owned()),
        CorrectedField::Place(String::new()),
        CorrectedField::Party(" ".to_owned()),
        CorrectedField::Officers(Vec::new()),
        CorrectedField::Document(Document { name: " ".to_owned(), start: None, end: None }),
    ] {
        cluster_with_activity().assert_refused("recorder", correct_activity_command(to, "x"), Reason::FieldMissing);
    }
    let mut cluster = cluster_with_activity();
    cluster.apply_ok("recorder", correct_activity_command(CorrectedField::StartedAt(START), "x"));
    assert!(report(&cluster).findings.contains(&"SPAN_NARROWED".to_owned()), "a later start may hide a gap");
}

#[test]
fn r_000_20_an_item_is_labelled_once_it_has_every_label_that_it_needs() {
    let mut cluster = cluster_with_activity();
    seal_recording(&mut cluster, 1, 0, 60);
    let label = |name: &str, value: &str| {
        Command::LabelItem(LabelItem { item: item_id(1), name: name.to_owned(), value: value.to_owned() })
    };
    let labelled = |cluster: &Cluster| {
        activity::item_times(&cluster.rows, item_id(1)).expect("reads").labelled_at.map(|at| at.ms_since(START))
    };
    cluster.apply_ok("recorder", label("officer", "张三"));
    cluster.apply_ok("recorder", label("content", " "));
    assert_eq!(labelled(&cluster), None, "a blank is no value");
    cluster.pass_time_and_tick(HOUR);
    cluster.apply_ok("recorder", label("content", "占道经营检查"));
    assert_eq!(labelled(&cluster), Some(HOUR));
    cluster.pass_time_and_tick(HOUR);
    cluster.apply_ok("recorder", label("content", "改"));
    assert_eq!(labelled(&cluster), Some(HOUR), "the first time counts");
    let mut complete = small_original_seal(2, "U1");
    complete.open.description.labels = crate::fixture::fields(&[("officer", "张三"), ("content", "身份不明")]);
    cluster.apply_ok("station", Command::SealOriginal(complete));
    let times = activity::item_times(&cluster.rows, item_id(2)).expect("reads");
    assert_eq!(times.labelled_at, Some(cluster.wall), "labels known at docking count");
}

/// R-000-20: device, officers, unit and times stand in the registers, and nobody types them.
#[test]
fn r_000_20_what_the_cluster_knows_is_no_missing_label() {
    const QIDONG: &str = include_str!("../../../../profiles/qidong-chengguan.toml");
    let mut cluster = Cluster::with_extra_profile(QIDONG);
    let named = |cluster: &Cluster| {
        ItemNamer::default().name_and_folders(&cluster.rows, item_id(1), &cluster.item_row(1)).expect("reads")
    };
    let mut alone = small_original_seal(1, "U5");
    alone.open.description.activity = Some(parse_id("A-7"));
    cluster.apply_ok("station", Command::SealOriginal(alone));
    assert_eq!(named(&cluster).labels_missing, ["officer", "content"], "nobody has said whose device it was");
    let kind = "site_inspection".to_owned();
    cluster
        .apply_ok("recorder", Command::OpenActivity(Box::new(OpenActivity { kind, ..activity_opening("A-7", "U5") })));
    assert_eq!(named(&cluster).labels_missing, ["content"], "the activity names its officers");
    let known = known::known_labels(&cluster.rows, item_id(1), &cluster.item_row(1)).expect("reads");
    assert_eq!(known["officer"], "张三 ZF001、李四 ZF002");
    assert_eq!((known["device_no"].as_str(), known["department"].as_str()), ("D1", "U5 中队"));
}

/// R-000-20: the clips of a visit are labelled in one step, by the words of the text.
#[test]
fn r_000_20_every_item_of_an_activity_is_labelled_at_once() {
    let mut cluster = cluster_with_activity();
    let label = |name: &str| {
        let (activity, name, value) = (parse_id("A-7"), name.to_owned(), "占道经营现场检查".to_owned());
        Command::LabelActivity(LabelActivity { activity, name, value })
    };
    cluster.assert_refused("recorder", label("content"), Reason::WrongState);
    for number in [1, 2, 3] {
        seal_recording(&mut cluster, number, 0, 60);
    }
    cluster.apply_ok("recorder", attach_item_command(3, None, None, Some("另一起")));
    cluster.assert_refused("legal-u2", label("content"), Reason::OutsideUnit);
    cluster.apply_ok("recorder", label("摄录内容"));
    let record = cluster.last_record().clone();
    assert_eq!(
        (record.items.as_slice(), record.fact_as_text(Fact::LabelName)),
        (&[item_id(1), item_id(2)][..], Some("content"))
    );
    for number in [1, 2] {
        assert_eq!(cluster.item_row(number).labels["content"][0].value, "占道经营现场检查");
        assert!(activity::item_times(&cluster.rows, item_id(number)).expect("reads").labelled_at.is_some(), "{number}");
    }
    assert!(!cluster.item_row(3).labels.contains_key("content"), "it is of another activity");
    let one = LabelItem { item: item_id(3), name: "摄录内容".to_owned(), value: "巡查".to_owned() };
    cluster.apply_ok("recorder", Command::LabelItem(one));
    assert_eq!(cluster.item_row(3).labels["content"][0].value, "巡查");
}

#[test]
fn an_activity_with_more_items_than_are_looked_at_is_never_called_complete() {
    let mut cluster = cluster_with_activity();
    seal_recording(&mut cluster, 1, 0, 60);
    assert_eq!(report(&cluster).preservation, PreservationStatus::Complete);
    let attached =
        ACTIVITY_ITEMS.read(&cluster.rows, &(parse_id("A-7"), item_id(1))).expect("reads").expect("is there");
    for number in 1..=u16::try_from(limits::ACTIVITY_ITEMS_MAX).expect("few") {
        let mut bytes = [0xcc; 16];
        bytes[..2].copy_from_slice(&number.to_be_bytes());
        let key = (parse_id::<ActivityId>("A-7"), strongroom_types::ItemId::new(bytes));
        ACTIVITY_ITEMS.write(&mut cluster.rows, &key, &attached);
    }
    assert_eq!(report(&cluster).preservation, PreservationStatus::TooManyItems);
    seal_recording(&mut cluster, 2, 0, 60);
    let mut other = small_original_seal(3, "U1");
    other.open.description.activity = None;
    cluster.apply_ok("station", Command::SealOriginal(other));
    cluster.assert_refused("recorder", attach_item_command(3, None, None, None), Reason::InvalidArgument);
    cluster.apply_ok("recorder", attach_item_command(1, None, Some("left"), None));
}

#[test]
fn rows_of_activities_are_stored_as_they_always_were() {
    let answer =
        DelayAnswer { by: parse_id("head"), at: START, seq: RecordSeq(7), refused: Some("不属实".to_owned()) };
    let said = |reason: &str| GivenTime {
        at: START,
        by: parse_id("recorder"),
        entered_at: START,
        reason: reason.to_owned(),
        seq: RecordSeq(4),
        delay: Some(Delay { code: "remote".to_owned(), words: "偏远".to_owned(), answer: Some(answer.clone()) }),
    };
    let correction = Correction {
        field: "place".to_owned(),
        before: "南门".to_owned(),
        after: "北门".to_owned(),
        reason: "记错".to_owned(),
        by: parse_id("recorder"),
        at: START,
        seq: RecordSeq(5),
    };
    let phase = Phase {
        name: "询问".to_owned(),
        place: "室内".to_owned(),
        started_at: START,
        ended_at: None,
        seq: RecordSeq(6),
    };
    let mut cluster = cluster_with_activity();
    let row = ActivityRow {
        phases: vec![phase],
        moments: Moment::ALL.into_iter().map(|moment| (moment, vec![said(""), said("记错")])).collect(),
        corrections: vec![correction],
        interruptions: vec![RecordSeq(7)],
        exemptions: vec![RecordSeq(8)],
        ..activity(&cluster)
    };
    seal_recording(&mut cluster, 1, 0, 60);
    let attached =
        ACTIVITY_ITEMS.read(&cluster.rows, &(parse_id("A-7"), item_id(1))).expect("reads").expect("is there");
    let detached =
        Detachment { reason: "另一起".to_owned(), by: parse_id("recorder"), at: START, seq: RecordSeq(9) };
    let placed = ActivityAttachmentRow {
        phase: Some(1),
        angle: Some("left".to_owned()),
        by: Some(parse_id("recorder")),
        detached: Some(detached),
        ..attached.clone()
    };
    let clock = ClockOffset { offset_ms: -9, measured_at: START, against: "station".to_owned(), entry: 2 };
    let times = ItemTimesRow {
        earlier: Vec::new(),
        clock: Some(clock),
        labelled_at: Some(START),
        labelled_seq: Some(RecordSeq(3)),
        user: Some(parse_id("recorder")),
        undated_at: None,
    };
    let lines = vec![
        golden::round_trip_hex_line("activities", &row),
        golden::round_trip_hex_line("activity_items", &attached),
        golden::round_trip_hex_line("activity_items placed", &placed),
        golden::round_trip_hex_line("item_times", &times),
    ];
    golden::assert_matches_file("activities", lines);
}

#[test]
fn activities_are_listed_once_by_their_earliest_start_also_those_from_before_the_index() {
    use strongroom_custody::starts;

    let mut cluster = cluster_with_activity();
    cluster.replay = None;
    let listed = |cluster: &Cluster| {
        let row = activity(cluster);
        let period = (row.earliest_start.plus_ms(-HOUR), row.earliest_start.plus_ms(HOUR));
        let found =
            starts::page_of_starts_in_period(&cluster.rows, (starts::StartKind::Activities, &row.unit), period, None)
                .expect("reads");
        found.iter().map(|position| position.timestamp().ms_since(row.earliest_start)).collect::<Vec<_>>()
    };
    assert_eq!(listed(&cluster), [0]);
    cluster.apply_ok("recorder", correct_activity_command(CorrectedField::StartedAt(BEGUN.plus_ms(-MINUTE)), "x"));
    assert_eq!(listed(&cluster), [0]);

    for (key, ()) in starts::STARTS.scan(&cluster.rows, &(), None, usize::MAX).expect("reads") {
        strongroom_types::rows::Rows::remove(&mut cluster.rows, starts::STARTS.id, &key);
    }
    starts::FILED.remove(&mut cluster.rows, &());
    assert!(!starts::is_index_complete(&cluster.rows).expect("reads"));
    cluster.pass_time_and_tick(1);
    assert!(starts::is_index_complete(&cluster.rows).expect("reads"));
    assert_eq!(listed(&cluster), [0]);
}
