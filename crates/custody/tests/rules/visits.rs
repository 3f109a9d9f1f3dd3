//! Clips that belong to several visits: what is said of one visit is recorded, corrected and asked of each of them.

use strongroom_custody::{
    Answer, Command,
    field::{
        activity::row::{AttachItem, OpenActivity},
        long_term::{self, TriggerActivity},
        notice::{self, AcknowledgeNotice, NOTICES, NoticeRow},
    },
    ingest::label::{LabelActivity, LabelItem},
    keeping::{
        self, TriggerItem,
        correction::{ApproveCorrection, Mistake, ProposeCorrection, WithdrawCorrection},
        hold::{HoldScope, PlaceHold, ReleaseHold},
        shared,
    },
};
use strongroom_types::{CorrectionId, Reason, RecordSeq, UnitId};

use crate::{
    fixture::{Cluster, DAY, item_id, parse_id, small_original_seal},
    lives::Dice,
    samples::activity_opening,
};

const QIDONG: &str = include_str!("../../../../profiles/qidong-chengguan.toml");
const COMPLAINT: &str = "objection_complaint_petition";
const VISITS: [&str; 3] = ["A-1", "A-2", "A-3"];

/// Three visits. Clip 1 is of the first two; clip 2 of the first, 3 of the second and 4 of the third alone.
fn cluster_with_three_visits() -> Cluster {
    let mut cluster = Cluster::with_extra_profile(QIDONG);
    for name in VISITS {
        let kind = "site_inspection".to_owned();
        cluster.apply_ok(
            "recorder",
            Command::OpenActivity(Box::new(OpenActivity { kind, ..activity_opening(name, "U5") })),
        );
    }
    for (number, visit) in [(1, 0), (2, 0), (3, 1), (4, 2)] {
        cluster.apply_ok("station", seal_clip_command(number, Some(VISITS[visit])));
    }
    cluster.apply_ok("recorder", attach(1, "A-2", false));
    cluster
}

fn seal_clip_command(number: u8, visit: Option<&str>) -> Command {
    let mut seal = small_original_seal(number, "U5");
    seal.open.description.activity = visit.map(parse_id);
    Command::SealOriginal(seal)
}

fn attach(number: u8, visit: &str, out: bool) -> Command {
    let detach = out.then(|| "归错了".to_owned());
    Command::AttachItem(AttachItem {
        activity: parse_id(visit),
        item: item_id(number),
        phase: None,
        angle: None,
        detach,
    })
}

fn trigger(number: u8, code: &str, whole_activity: bool) -> Command {
    let (code, basis) = (code.to_owned(), "12345工单88号".to_owned());
    Command::TriggerItem(TriggerItem { item: item_id(number), code, basis, whole_activity })
}

fn trigger_visit(visit: &str, code: &str) -> Command {
    let (code, basis) = (code.to_owned(), "12345工单88号".to_owned());
    Command::TriggerActivity(TriggerActivity { activity: parse_id(visit), code, basis })
}

fn propose(number: u8, trigger: RecordSeq) -> Command {
    let (mistake, reason) = (Mistake::Trigger(item_id(number), trigger), "记错案件".to_owned());
    Command::ProposeCorrection(ProposeCorrection { mistake, reason })
}

fn approve(number: u64) -> Command {
    Command::ApproveCorrection(ApproveCorrection { correction: CorrectionId(number) })
}

fn withdraw(number: u64) -> Command {
    let reason = "没有错".to_owned();
    Command::WithdrawCorrection(WithdrawCorrection { correction: CorrectionId(number), reason })
}

fn label(number: u8, value: &str) -> Command {
    Command::LabelItem(LabelItem { item: item_id(number), name: "content".to_owned(), value: value.to_owned() })
}

fn label_visit(visit: &str, value: &str) -> Command {
    let (name, value) = ("content".to_owned(), value.to_owned());
    Command::LabelActivity(LabelActivity { activity: parse_id(visit), name, value })
}

fn recorded_seq(answer: Answer) -> RecordSeq {
    match answer {
        Answer::Recorded(seq) => seq,
        other => panic!("no record but {other:?}"),
    }
}

/// Which correction each visit's first trigger names.
fn first_triggers_correction_ids(cluster: &Cluster) -> [Option<u64>; 2] {
    ["A-1", "A-2"].map(|visit| {
        let row = shared::read(&cluster.rows, &parse_id(visit)).expect("reads");
        row.triggers[0].corrected.map(|correction| correction.0)
    })
}

/// C1: the auditor's recomputation comes to the same (the fixture compares after each command).
#[test]
fn c1_a_trigger_of_two_visits_is_corrected_for_each_of_them_once() {
    let mut cluster = cluster_with_three_visits();
    let seq = recorded_seq(cluster.apply_ok("legal", trigger(1, COMPLAINT, true)));
    cluster.apply_ok("legal", propose(2, seq));
    assert_eq!(first_triggers_correction_ids(&cluster), [Some(1), None]);
    cluster.apply_ok("legal", propose(1, seq));
    assert_eq!(
        first_triggers_correction_ids(&cluster),
        [Some(1), Some(2)],
        "the first correction stays that of the first visit"
    );
    let refusal = cluster.assert_refused("legal", propose(3, seq), Reason::AlreadyExists);
    assert!(refusal.message.render_english().contains("COR-2"), "{refusal:?}");
    cluster.apply_ok("head", withdraw(2));
    assert_eq!(first_triggers_correction_ids(&cluster), [Some(1), None]);
    // Whichever visit is free is corrected, whatever the order of their names.
    cluster.apply_ok("head", withdraw(1));
    cluster.apply_ok("legal", propose(3, seq));
    cluster.apply_ok("legal", propose(1, seq));
    assert_eq!(first_triggers_correction_ids(&cluster), [Some(4), Some(3)]);
}

#[test]
fn r_000_21b_a_complaint_about_a_clip_of_two_visits_reaches_the_one_that_is_not_kept_yet() {
    let mut cluster = cluster_with_three_visits();
    cluster.apply_ok("legal", trigger_visit("A-1", COMPLAINT));
    cluster.apply_ok("legal", trigger(1, COMPLAINT, true));
    cluster.pass_months(12);
    assert_eq!([1, 2, 3, 4].map(|number| cluster.refusal_to_dispose(number).is_some()), [true, true, true, false]);
    cluster.assert_refused("legal", trigger(1, COMPLAINT, true), Reason::AlreadyExists);
}

fn notices(cluster: &Cluster) -> Vec<NoticeRow> {
    let notices = NOTICES.scan(&cluster.rows, &parse_id::<UnitId>("U5"), None, 100).expect("reads");
    notices
        .into_iter()
        .map(|(_, row)| row)
        .filter(|row| notice::awaits_review(&cluster.rows, row).expect("reads"))
        .collect()
}

/// What is asked about each visit.
fn prompt_counts_per_visit(cluster: &Cluster) -> [usize; 3] {
    VISITS.map(|visit| long_term::open_prompts_of_activity(&cluster.rows, &parse_id(visit)).expect("reads").len())
}

#[test]
fn r_000_21b_one_label_asks_about_every_visit_that_its_clips_belong_to() {
    let mut cluster = cluster_with_three_visits();
    // Clip 1 came with the first visit, clip 3 with the second, and clip 4 is put there by hand.
    cluster.apply_ok("recorder", attach(4, "A-2", false));
    cluster.apply_ok("recorder", label_visit("A-2", "当事人投诉执法态度"));
    assert_eq!(prompt_counts_per_visit(&cluster), [1, 1, 1], "R-000-21b: no question takes another's place");
    let [notice] = notices(&cluster).try_into().expect("one record gives one notice");
    let commands = notice::cli_commands_to_answer(&cluster.rows, &notice).expect("reads");
    for visit in VISITS {
        assert!(commands.iter().any(|command| command.contains(visit)), "{visit}: {commands:?}");
    }
    cluster.apply_ok("unit-head", trigger_visit("A-1", COMPLAINT));
    cluster.apply_ok("unit-head", trigger_visit("A-2", COMPLAINT));
    assert_eq!(
        (prompt_counts_per_visit(&cluster), notices(&cluster).len()),
        ([0, 0, 1], 1),
        "one is still to be answered"
    );
    let answer = |opinion: &str| {
        let (unit, notice, opinion) = (notice.unit.clone(), notice.seq, opinion.to_owned());
        Command::AcknowledgeNotice(AcknowledgeNotice { unit, notice, opinion })
    };
    cluster.assert_refused("unit-head", answer(""), Reason::FieldMissing);
    cluster.apply_ok("unit-head", answer("与第三次检查无关"));
    assert_eq!((prompt_counts_per_visit(&cluster), notices(&cluster).len()), ([0; 3], 0));
}

#[test]
fn r_000_21b_a_clip_of_two_visits_asks_about_the_one_that_nothing_keeps() {
    let mut cluster = cluster_with_three_visits();
    cluster.apply_ok("unit-head", trigger_visit("A-1", COMPLAINT));
    cluster.apply_ok("recorder", label(1, "当事人投诉执法态度"));
    assert_eq!(prompt_counts_per_visit(&cluster), [0, 1, 0]);
}

#[test]
fn r_000_21b_clips_that_are_labelled_before_they_join_a_visit_ask_about_it_once() {
    let mut cluster = cluster_with_three_visits();
    for number in [5, 6, 7] {
        cluster.apply_ok("station", seal_clip_command(number, None));
        cluster.apply_ok("recorder", label(number, "接受投诉举报"));
        cluster.apply_ok("recorder", attach(number, "A-3", false));
    }
    cluster.apply_ok("recorder", attach(7, "A-3", true));
    cluster.pass_months(40);
    assert!([5, 6, 7].iter().all(|number| cluster.refusal_to_dispose(*number).is_some()), "the question keeps all");
    assert_eq!((notices(&cluster).len(), prompt_counts_per_visit(&cluster)), (1, [0, 0, 1]));
}

#[test]
fn r_000_21b_keeping_one_clip_does_not_answer_for_the_others_that_joined_its_visit() {
    let mut cluster = cluster_with_three_visits();
    for number in [5, 6] {
        cluster.apply_ok("station", seal_clip_command(number, None));
        cluster.apply_ok("recorder", label(number, "接受投诉举报"));
        cluster.apply_ok("recorder", attach(number, "A-3", false));
    }
    cluster.apply_ok("legal", trigger(5, COMPLAINT, false));
    cluster.pass_months(40);
    assert_eq!(prompt_counts_per_visit(&cluster), [0, 0, 1]);
    assert!(cluster.refusal_to_dispose(6).is_some(), "nobody has decided about it");
}

#[test]
fn the_refusal_of_a_colleagues_clip_does_not_deny_that_it_is_of_the_visit() {
    let mut cluster = cluster_with_three_visits();
    cluster.apply_ok("station", seal_clip_command(5, None));
    cluster.apply_ok("station", seal_clip_command(6, None));
    cluster.apply_ok("recorder", attach(5, "A-3", false));
    let causes = [5, 6].map(|number| {
        let refusal = cluster.assert_refused(
            "recorder",
            crate::chains::standing_view_command(1, number),
            Reason::ApprovalMissing,
        );
        refusal.message.render_english().contains("is in activity A-3")
    });
    assert_eq!(causes, [true, false]);
}

/// One random step. What it comes to is compared by the fixture: rows, records, and what an auditor makes of the records alone.
fn play_random_step(cluster: &mut Cluster, dice: &mut Dice) {
    let (number, visit) = (dice.roll(6) + 1, VISITS[usize::from(dice.roll(3))]);
    let code = [COMPLAINT, "other_important"][usize::from(dice.roll(2))];
    let correction = u64::from(dice.roll(8)) + 1;
    let hold = format!("H-{}", dice.roll(2));
    let (who, command) = match dice.roll(16) {
        0 => ("station", seal_clip_command(number, (number != 6).then_some(visit))),
        1 | 2 => ("recorder", attach(number, visit, false)),
        3 => ("recorder", attach(number, visit, true)),
        4 | 5 => ("legal", trigger(number, code, true)),
        6 => ("legal", trigger(number, code, false)),
        7 => ("unit-head", trigger_visit(visit, code)),
        8..=10 => {
            let mut set = keeping::read(&cluster.rows, item_id(number)).expect("reads").triggers;
            for visit in VISITS {
                set.extend(shared::read(&cluster.rows, &parse_id(visit)).expect("reads").triggers);
            }
            let Some(one) = set.get(usize::from(dice.roll(12)) % set.len().max(1)) else { return };
            ("legal", propose(number, one.seq))
        }
        11 => ("head", approve(correction)),
        12 => ("head", withdraw(correction)),
        13 => ("recorder", label_visit(visit, "当事人投诉执法态度")),
        14 => {
            let scope = HoldScope { items: vec![item_id(number)], whole_activities: true, ..HoldScope::default() };
            let (authority, document, reason) = ("市法院".to_owned(), String::new(), "审理".to_owned());
            (
                "legal",
                Command::PlaceHold(Box::new(PlaceHold { hold: parse_id(&hold), authority, document, reason, scope })),
            )
        }
        _ if dice.roll(2) == 0 => return cluster.pass_time_and_tick(4 * DAY),
        _ => {
            let who = ["legal", "head"][usize::from(dice.roll(2))];
            (who, Command::ReleaseHold(ReleaseHold { hold: parse_id(&hold), reason: "审结".to_owned() }))
        }
    };
    // Many of them are refused, and a refusal changes nothing.
    drop(cluster.apply_as(who, command));
}

#[test]
fn whatever_is_said_of_visits_and_corrected_the_records_alone_come_to_the_same() {
    for seed in 0..40 {
        let (mut cluster, mut dice) = (cluster_with_three_visits(), Dice(seed));
        for _ in 0..60 {
            play_random_step(&mut cluster, &mut dice);
        }
        assert!(cluster.replay.is_some(), "seed {seed}: nothing was compared");
    }
}
