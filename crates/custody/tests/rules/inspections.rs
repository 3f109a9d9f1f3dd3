//! Results of inspections: of what was drawn or named and of nothing else, under the heads of the agency's own text, appended
//! and never changed, and put right by a date.

use std::collections::BTreeMap;

use strongroom_custody::{
    Answer, Command, Fact,
    audit::figures::{self},
    field::notice::NOTICES,
    inspection::{
        self, AnswerRectification, CriterionResult, DueRectificationRow, InspectionId, ItemResultRow, RecordResult,
        Rectification,
        draw::{self, TargetInspection, row::DrawRow},
    },
};
use strongroom_profile::{act::Act, figures::Figure, inbox::Kind};
use strongroom_types::{Reason, RecordSeq, Role, UnixMillis, limits};

use crate::{
    draws::{commit_and_reveal_all, record_sample_draw, three_agency_cluster},
    fixture::{Cluster, DAY, START, item_id, parse_id, small_original_seal},
    golden,
    inboxes::people_with_entry_kind,
};

/// The five heads of R-000-27.
const HEADS: [&str; 5] = ["recorded", "conduct", "uninterrupted", "handling", "devices"];

fn criterion_results(codes: &[&str], unmet: &str) -> BTreeMap<String, CriterionResult> {
    let found = |code: &&str| ((*code).to_owned(), CriterionResult { met: *code != unmet, note: String::new() });
    codes.iter().map(found).collect()
}

pub(crate) fn passing_result(of: InspectionId, number: strongroom_types::ItemId) -> RecordResult {
    RecordResult {
        of,
        item: number,
        heads: criterion_results(&HEADS, ""),
        problem: String::new(),
        rectification: None,
        report_period: "2026年第一季度".to_owned(),
        corrects: None,
        reason: String::new(),
    }
}

/// As [`passing_result`], with one head that is not met, and something to be put right within ten days.
fn failing_result(cluster: &Cluster, of: InspectionId, number: strongroom_types::ItemId) -> RecordResult {
    let rectification = Some(Rectification {
        measure: "专题培训".to_owned(),
        responsible: parse_id("recorder"),
        due: cluster.wall.plus_ms(10 * DAY),
    });
    let (heads, problem) = (criterion_results(&HEADS, "conduct"), "未亮证".to_owned());
    RecordResult { heads, problem, rectification, ..passing_result(of, number) }
}

pub(crate) fn record_result_command(row: RecordResult) -> Command {
    Command::RecordResult(Box::new(row))
}

fn answer_rectification_command(
    of: InspectionId,
    number: strongroom_types::ItemId,
    entry: RecordSeq,
    done: &str,
) -> Command {
    Command::AnswerRectification(AnswerRectification { of, item: number, entry, done: done.to_owned() })
}

fn recorded_seq(answer: &Answer) -> RecordSeq {
    match answer {
        Answer::Recorded(seq) => *seq,
        other => panic!("no record but {other:?}"),
    }
}

/// A completed draw of the agency of R-000-27, and what it selected.
pub(crate) fn cluster_with_completed_draw() -> (Cluster, DrawRow, Vec<strongroom_types::ItemId>) {
    let mut cluster = three_agency_cluster();
    let row = record_sample_draw(&mut cluster);
    let row = commit_and_reveal_all(&mut cluster, &row, 1);
    let items = draw::drawn_items(&cluster.rows, &row).expect("reads");
    (cluster, row, items)
}

#[test]
fn r_000_27_a_result_is_entered_under_the_five_heads_of_what_was_drawn_alone() {
    let (mut cluster, row, items) = cluster_with_completed_draw();
    let of = InspectionId::Draw(row.id);
    let first = items[0];
    let strange = (1..=30).map(item_id).find(|other| !items.contains(other)).expect("one that was not drawn");
    let refusal =
        cluster.assert_refused("inspector", record_result_command(passing_result(of, strange)), Reason::NotFound);
    assert!(refusal.message.render_english().contains("neither drawn nor named"), "{refusal:?}");
    type Change = fn(&mut RecordResult);
    let cases: [(Change, Reason); 6] = [
        (|row| drop(row.heads.remove("devices")), Reason::FieldMissing),
        (
            |row| drop(row.heads.insert("weather".to_owned(), CriterionResult { met: true, note: String::new() })),
            Reason::InvalidArgument,
        ),
        (|row| row.heads = criterion_results(&HEADS, "conduct"), Reason::FieldMissing),
        (
            |row| {
                row.rectification = Some(Rectification {
                    measure: "x".to_owned(),
                    responsible: parse_id("legal"),
                    due: UnixMillis(i64::MAX),
                });
            },
            Reason::InvalidArgument,
        ),
        (|row| row.corrects = Some(RecordSeq(1)), Reason::NotFound),
        (|row| row.of = InspectionId::Draw(strongroom_types::DrawId(99)), Reason::NotFound),
    ];
    for (change, reason) in cases {
        let mut row = passing_result(of, first);
        change(&mut row);
        cluster.assert_refused("inspector", record_result_command(row), reason);
    }
    let mut late = failing_result(&cluster, of, first);
    late.rectification.as_mut().expect("asked").due = START;
    cluster.assert_refused("inspector", record_result_command(late), Reason::InvalidArgument);
    let mut nobody = failing_result(&cluster, of, first);
    nobody.rectification.as_mut().expect("asked").responsible = parse_id("nobody");
    cluster.assert_refused("inspector", record_result_command(nobody), Reason::NotFound);
    assert_eq!(
        cluster.assert_refused("head", record_result_command(passing_result(of, first)), Reason::RoleNotAllowed).rule,
        "R-000-27"
    );

    // Complete only when each item that was drawn has one.
    for (count, number) in items.iter().enumerate() {
        let sheet = inspection::build_sheet(&cluster.rows, of).expect("drawn");
        assert_eq!(sheet.missing_result_count(), items.len() - count);
        assert_eq!(sheet.lines.iter().map(|(item, _)| *item).collect::<Vec<_>>(), items, "none is left out");
        cluster.apply_ok("inspector", record_result_command(passing_result(of, *number)));
        let record = cluster.last_record();
        assert_eq!((record.act, record.rule.as_str()), (Act::InspectionResult, "R-000-27"));
    }
    assert_eq!(inspection::build_sheet(&cluster.rows, of).expect("drawn").missing_result_count(), 0);
}

#[test]
fn an_entry_is_corrected_by_a_further_one_and_both_stay() {
    let (mut cluster, row, items) = cluster_with_completed_draw();
    let of = InspectionId::Draw(row.id);
    let first = recorded_seq(&cluster.apply_ok("inspector", record_result_command(passing_result(of, items[0]))));
    cluster.assert_refused("inspector", record_result_command(passing_result(of, items[0])), Reason::AlreadyExists);
    let corrected = |cluster: &Cluster, corrects, reason: &str| {
        record_result_command(RecordResult {
            corrects: Some(corrects),
            reason: reason.to_owned(),
            ..failing_result(cluster, of, items[0])
        })
    };
    let without = corrected(&cluster, first, " ");
    cluster.assert_refused("inspector", without, Reason::FieldMissing);
    let with = corrected(&cluster, first, "复看录像");
    let second = recorded_seq(&cluster.apply_ok("inspector", with));
    assert_eq!(cluster.last_record().fact_as_number(Fact::Corrects), Some(first.0));
    let stale = corrected(&cluster, first, "再改");
    cluster.assert_refused("inspector", stale, Reason::AlreadyExists);
    let entries = inspection::read_item_results(&cluster.rows, of, items[0]).expect("reads");
    assert_eq!(entries.iter().map(|entry| entry.seq).collect::<Vec<_>>(), [first, second]);
    assert!(entries[0].problem.is_empty() && entries[1].problem == "未亮证", "both are shown");
    let counted = |seq: RecordSeq| {
        let record = &cluster.records[usize::try_from(seq.0).expect("small")];
        figures::figures_of_record(&cluster.rows, seq, record).expect("reads")
    };
    assert_eq!(counted(second), [], "R-000-27: a correction is no second check, and stays in the month of the first");
    let told: Vec<_> = counted(first).into_iter().map(|one| (one.figure, one.detail, one.seq)).collect();
    assert_eq!(told, [(Figure::NotMet, "conduct".to_owned(), second)], "one film failed, though four heads were met");
}

#[test]
fn what_is_to_be_put_right_is_answered_for_or_becomes_a_finding() {
    let (mut cluster, row, items) = cluster_with_completed_draw();
    let of = InspectionId::Draw(row.id);
    let asked = |cluster: &mut Cluster, number| {
        let row = failing_result(cluster, of, number);
        recorded_seq(&cluster.apply_ok("inspector", record_result_command(row)))
    };
    assert_eq!(people_with_entry_kind(&cluster, Kind::EnterResults), "inspector");
    let first = asked(&mut cluster, items[0]);
    assert_eq!(people_with_entry_kind(&cluster, Kind::Rectify), "recorder");
    assert_eq!(people_with_entry_kind(&cluster, Kind::UrgeRectification), "");
    let refusal = cluster.assert_refused(
        "custodian",
        answer_rectification_command(of, items[0], first, "已培训"),
        Reason::NotYourStep,
    );
    assert!(refusal.message.render_english().contains("recorder does"), "{refusal:?}");
    cluster.assert_refused("recorder", answer_rectification_command(of, items[0], first, " "), Reason::FieldMissing);
    cluster.assert_refused("recorder", answer_rectification_command(of, items[0], RecordSeq(1), "x"), Reason::NotFound);
    cluster.apply_ok("recorder", answer_rectification_command(of, items[0], first, "已培训"));
    cluster.assert_refused(
        "recorder",
        answer_rectification_command(of, items[0], first, "又说一遍"),
        Reason::WrongState,
    );
    let state = |cluster: &Cluster, number| {
        let entries = inspection::read_item_results(&cluster.rows, of, number).expect("reads");
        entries.last().expect("an entry").rectification_state(cluster.wall)
    };
    assert_eq!(state(&cluster, items[0]), Some("answered"));

    let second = asked(&mut cluster, items[1]);
    assert_eq!(state(&cluster, items[1]), Some("open"));
    let is_open = [items[0], items[1]]
        .map(|item| inspection::earliest_rectification_due(&cluster.rows, item).expect("reads").is_some());
    assert_eq!(is_open, [false, true], "whoever decides on its end is told");
    cluster.pass_time_and_tick(9 * DAY);
    assert!(cluster.records.iter().all(|record| record.act != Act::InspectionOverdue), "its time has not come");
    cluster.pass_time_and_tick(2 * DAY);
    let overdue: Vec<_> = cluster.records.iter().filter(|record| record.act == Act::InspectionOverdue).collect();
    let [record] = overdue.as_slice() else { panic!("one was put right, and one was not: {overdue:?}") };
    assert_eq!((record.items.as_slice(), record.fact_as_text(Fact::Receiver)), (&[items[1]][..], Some("recorder")));
    assert_eq!(record.fact_as_text(Fact::Finding), Some("RECTIFICATION_OVERDUE"));
    let notices = NOTICES.scan(&cluster.rows, &(), None, 10).expect("reads");
    assert!(notices.iter().any(|(_, notice)| notice.finding == "RECTIFICATION_OVERDUE"), "the head is told");
    assert_eq!(state(&cluster, items[1]), Some("overdue"));
    cluster.pass_time_and_tick(DAY);
    let again = cluster.records.iter().filter(|record| record.act == Act::InspectionOverdue).count();
    assert_eq!(again, 1, "it is found once");
    assert_eq!(people_with_entry_kind(&cluster, Kind::Rectify), "recorder unit-head");
    assert_eq!(people_with_entry_kind(&cluster, Kind::UrgeRectification), "inspector");
    cluster.apply_ok("unit-head", answer_rectification_command(of, items[1], second, "补训"));
    assert_eq!(people_with_entry_kind(&cluster, Kind::Rectify), "");
    assert_eq!(cluster.last_record().fact_as_text(Fact::Finding), Some("RECTIFIED_LATE"));
    assert_eq!(state(&cluster, items[1]), Some("answered-late"));
}

/// Heads of units look into their own unit without a complaint where the text says so, and under its article.
#[test]
fn r_004_20_the_head_of_a_unit_inspects_it_every_day_and_nobody_elses() {
    let mut create = crate::fixture::create_cluster_command();
    create.profiles.push(include_str!("../../../../profiles/neiqiu-weijian.toml").to_owned());
    for unit in ["N", "N2"] {
        let (full_name, profile) = (format!("{unit} 所"), parse_id("neiqiu-weijian"));
        create.units.push(strongroom_custody::organisation::register::AddUnit {
            unit: parse_id(unit),
            full_name,
            profile,
        });
    }
    create.principals.push(strongroom_custody::organisation::register::RegisterPrincipal {
        principal: parse_id("head-n"),
        key: crate::fixture::key_hash_of("head-n"),
        roles: vec![Role::UnitHead],
        unit: Some(parse_id("N")),
    });
    let mut cluster = Cluster::from(create);
    for (number, unit) in [(1, "N"), (2, "N2")] {
        cluster.apply_ok("station", Command::SealOriginal(small_original_seal(number, unit)));
    }
    let look = |number, reason: &str| {
        let (items, complaint) = (vec![item_id(number)], String::new());
        Command::TargetInspection(TargetInspection { items, complaint, reason: reason.to_owned() })
    };
    cluster.assert_refused("head-n", look(2, "日常检查"), Reason::OutsideUnit);
    cluster.assert_refused("unit-head", look(1, "日常检查"), Reason::RoleNotAllowed);
    assert_eq!(
        cluster.assert_refused("legal", look(1, "日常检查"), Reason::FieldMissing).rule,
        "C5",
        "legal has a complaint"
    );
    let of = InspectionId::Target(recorded_seq(&cluster.apply_ok("head-n", look(1, "日常检查"))));
    assert_eq!(cluster.last_record().rule, "R-004-20");
    let other = record_result_command(passing_result(of, item_id(2)));
    let said = cluster.assert_refused("head-n", other, Reason::NotFound).message.render_english();
    assert!(said.contains("named by #") && !said.contains("##"), "{said}");
    let row = RecordResult {
        heads: criterion_results(&["recorded_in_full", "conduct"], ""),
        ..passing_result(of, item_id(1))
    };
    cluster.apply_ok("head-n", record_result_command(row));
    assert_eq!(cluster.last_record().rule, "R-004-20");
    assert_eq!(inspection::build_sheet(&cluster.rows, of).expect("there").missing_result_count(), 0);
}

#[test]
fn an_item_has_so_many_entries_and_no_more() {
    let (mut cluster, row, items) = cluster_with_completed_draw();
    let of = InspectionId::Draw(row.id);
    let mut newest = None;
    for _ in 0..limits::INSPECTION_ENTRIES_MAX {
        let row = RecordResult { corrects: newest, reason: "再看".to_owned(), ..passing_result(of, items[0]) };
        newest = Some(recorded_seq(&cluster.apply_ok("inspector", record_result_command(row))));
    }
    let row = RecordResult { corrects: newest, reason: "再看".to_owned(), ..passing_result(of, items[0]) };
    cluster.assert_refused("inspector", record_result_command(row), Reason::InvalidArgument);
}

#[test]
fn rows_of_inspections_are_stored_as_they_always_were() {
    let row = ItemResultRow {
        heads: criterion_results(&["recorded", "conduct"], "conduct"),
        problem: "未亮证".to_owned(),
        rectification: Some(Rectification { measure: "培训".to_owned(), responsible: parse_id("li"), due: START }),
        report_period: "2026Q1".to_owned(),
        by: parse_id("inspector"),
        role: Role::Inspector,
        at: START,
        seq: RecordSeq(7),
        corrects: Some((RecordSeq(6), "复看".to_owned())),
        answered: Some(inspection::RectificationAnswer {
            done: "已培训".to_owned(),
            by: parse_id("li"),
            at: START,
            seq: RecordSeq(8),
        }),
        overdue_since: Some(START),
        rule: "R-000-27".to_owned(),
        article: String::new(),
    };
    let due = DueRectificationRow { of: InspectionId::Target(RecordSeq(9)), item: item_id(1) };
    golden::assert_matches_file(
        "inspections",
        vec![
            golden::round_trip_hex_line("inspection_results", &row),
            golden::round_trip_hex_line("rectifications_due", &due),
        ],
    );
}

/// What a recording should show stands in other articles than the heads. An inspector judges what they looked at.
#[test]
fn r_000_9_r_000_15_an_inspector_may_judge_what_a_recording_should_show() {
    let (mut cluster, row, items) = cluster_with_completed_draw();
    let of = InspectionId::Draw(row.id);
    let judged = |code: &str, met| {
        let mut result = passing_result(of, items[0]);
        result.heads.insert(code.to_owned(), CriterionResult { met, note: String::new() });
        result
    };
    let refusal =
        cluster.assert_refused("inspector", record_result_command(judged("weather", true)), Reason::InvalidArgument);
    assert!(refusal.remedy.render_english().contains("notice 事先告知当事人"), "{refusal:?}");
    // What is missing is a problem like others, and has to be named.
    cluster.assert_refused("inspector", record_result_command(judged("notice", false)), Reason::FieldMissing);
    let unsaid = RecordResult { problem: "未告知录音录像".to_owned(), ..judged("事先告知", false) };
    cluster.apply_ok("inspector", record_result_command(unsaid));
    let entries = inspection::read_item_results(&cluster.rows, of, items[0]).expect("reads");
    assert!(!entries[0].heads["notice"].met, "by its words: {:?}", entries[0].heads);
    // Others are judged by the heads alone, as before.
    cluster.apply_ok("inspector", record_result_command(passing_result(of, items[1])));
}
