//! Corrections: two offices, seven days, both values kept, and never below what else keeps an item.

use strongroom_custody::{
    Answer, Command, Fact,
    keeping::{
        self, ExtendItem, TriggerItem,
        case::{CaseArchiving, CaseFileTerm},
        correction::{self, ApproveCorrection, Mistake, ProposeCorrection, WithdrawCorrection},
    },
    retention::{self, ReasonToKeep},
};
use strongroom_types::{CorrectionId, Reason, RecordSeq, UnixMillis, limits};

use crate::{
    cases::{archive_case_command, bind_case_command, cluster_with_case},
    fixture::{Cluster, DAY, START, item_id, parse_id},
    holds::hold_on_items,
};

pub(crate) fn propose_correction_command(mistake: Mistake) -> Command {
    Command::ProposeCorrection(ProposeCorrection { mistake, reason: "a wrong line".to_owned() })
}

pub(crate) fn approve_correction_command(number: u64) -> Command {
    Command::ApproveCorrection(ApproveCorrection { correction: CorrectionId(number) })
}

fn withdraw_correction_command(number: u64) -> Command {
    let reason = "it was right".to_owned();
    Command::WithdrawCorrection(WithdrawCorrection { correction: CorrectionId(number), reason })
}

pub(crate) fn seq_from_recorded_answer(answer: Answer) -> RecordSeq {
    match answer {
        Answer::Recorded(seq) => seq,
        other => panic!("no record but {other:?}"),
    }
}

fn far_future() -> UnixMillis {
    START.plus_ms(9000 * DAY)
}

/// Item 1 extended, triggered and bound to an archived case by mistake, with the four corrections of that.
pub(crate) fn cluster_with_four_mistakes() -> (Cluster, [Mistake; 4]) {
    let mut cluster = cluster_with_case();
    let extend = ExtendItem { item: item_id(1), until: far_future(), reason: "typing".to_owned() };
    let extension = seq_from_recorded_answer(cluster.apply_ok("legal", Command::ExtendItem(extend)));
    let set =
        TriggerItem { item: item_id(1), code: "t1".to_owned(), basis: "typing".to_owned(), whole_activity: false };
    let trigger = seq_from_recorded_answer(cluster.apply_ok("legal", Command::TriggerItem(set)));
    let archived = seq_from_recorded_answer(
        cluster.apply_ok("legal", archive_case_command("C-1", START, Some(CaseFileTerm::Permanent))),
    );
    let right = CaseArchiving { date: START, term: CaseFileTerm::Months(12) };
    let mistakes = [
        Mistake::Extension(item_id(1), extension),
        Mistake::Trigger(item_id(1), trigger),
        Mistake::Archive(parse_id("C-1"), archived, right),
        Mistake::Binding(parse_id("C-1"), item_id(1)),
    ];
    (cluster, mistakes)
}

fn retention_end(cluster: &Cluster) -> Option<UnixMillis> {
    retention::effective_until(&cluster.reasons_to_keep(1))
}

#[test]
fn c1_every_kind_of_mistake_is_corrected_by_two_offices_after_seven_days() {
    let (mut cluster, mistakes) = cluster_with_four_mistakes();
    for (mistake, number) in mistakes.into_iter().zip(1..) {
        cluster.apply_ok("legal", propose_correction_command(mistake));
        let refusal = cluster.assert_refused("legal-2", approve_correction_command(number), Reason::ApprovalMissing);
        assert!(refusal.remedy.render_english().contains("head"), "{refusal:?}");
        cluster.apply_ok("head", approve_correction_command(number));
    }
    assert_eq!(retention_end(&cluster), None, "none is in force yet");
    cluster.pass_time_and_tick(limits::CORRECTION_MS - 1);
    assert_eq!(retention_end(&cluster), None);
    cluster.pass_time_and_tick(1);
    assert_eq!(retention_end(&cluster), Some(START.plus_months_rounded_up(6)), "what else keeps it goes on");
    let said = keeping::read(&cluster.rows, item_id(1)).expect("reads");
    assert_eq!(
        (said.extensions[0].until, said.triggers[0].code.as_str()),
        (far_future(), "t1"),
        "both values are kept"
    );
}

#[test]
fn c1_a_corrected_term_counts_from_its_entry() {
    let (mut cluster, [.., archived, _]) = cluster_with_four_mistakes();
    let Mistake::Archive(case, seq, _) = archived else { panic!("an archive") };
    let early = CaseArchiving { date: START.plus_ms(-9000 * DAY), term: CaseFileTerm::Months(12) };
    cluster.pass_time_and_tick(100 * DAY);
    cluster.apply_ok("head", propose_correction_command(Mistake::Archive(case, seq, early)));
    cluster.apply_ok("legal", approve_correction_command(1));
    cluster.pass_time_and_tick(limits::CORRECTION_MS);
    let dated = cluster
        .reasons_to_keep(1)
        .into_iter()
        .find(|kept| matches!(kept.by, ReasonToKeep::ArchivedCase(_)))
        .expect("bound");
    assert_eq!(dated.until, Some(START.plus_months_rounded_up(12)), "no term starts before it was entered");
}

#[test]
fn c1_one_person_with_both_roles_takes_one_step_only() {
    let (mut cluster, [extension, ..]) = cluster_with_four_mistakes();
    cluster.apply_ok("legal", propose_correction_command(extension));
    cluster.assert_refused("legal", approve_correction_command(1), Reason::SamePerson);
}

#[test]
fn c1_a_correction_is_withdrawn_until_it_is_in_force_and_not_after() {
    let (mut cluster, [extension, trigger, ..]) = cluster_with_four_mistakes();
    cluster.apply_ok("legal", propose_correction_command(extension.clone()));
    cluster.apply_ok("head", approve_correction_command(1));
    cluster.apply_ok("head", withdraw_correction_command(1));
    cluster.assert_refused("legal", withdraw_correction_command(1), Reason::WrongState);
    cluster.assert_refused("legal", approve_correction_command(1), Reason::WrongState);
    cluster.pass_time_and_tick(30 * DAY);
    assert!(cluster.reasons_to_keep(1).iter().any(|kept| kept.until == Some(far_future())), "the extension stands");
    cluster.apply_ok("legal", propose_correction_command(extension));
    cluster.apply_ok("legal", propose_correction_command(trigger));
    cluster.apply_ok("head", approve_correction_command(2));
    cluster.pass_time_and_tick(limits::CORRECTION_MS);
    let refusal = cluster.assert_refused("legal", withdraw_correction_command(2), Reason::WrongState);
    assert!(refusal.message.render_english().contains("in-force"), "{refusal:?}");
    cluster.apply_ok("legal", withdraw_correction_command(3));
    let row = correction::read(&cluster.rows, CorrectionId(3)).expect("a row");
    assert_eq!(correction::state_at(&row, cluster.wall).name(), "withdrawn");
}

#[test]
fn c1_a_mistake_is_corrected_once_and_must_have_been_made() {
    let (mut cluster, [extension, ..]) = cluster_with_four_mistakes();
    cluster.apply_ok("legal", propose_correction_command(extension.clone()));
    assert_eq!(cluster.last_record().fact_as_text(Fact::Mistake), Some("extension"));
    cluster.assert_refused("head", propose_correction_command(extension), Reason::AlreadyExists);
    for (mistake, reason) in [
        (Mistake::Extension(item_id(1), RecordSeq(1)), Reason::NotFound),
        (Mistake::Extension(item_id(9), RecordSeq(1)), Reason::NotFound),
        (Mistake::Trigger(item_id(2), RecordSeq(1)), Reason::NotFound),
        (Mistake::Binding(parse_id("C-1"), item_id(2)), Reason::NotFound),
        (Mistake::Binding(parse_id("C-9"), item_id(1)), Reason::NotFound),
        (
            Mistake::Archive(
                parse_id("C-1"),
                RecordSeq(1),
                CaseArchiving { date: START, term: CaseFileTerm::Permanent },
            ),
            Reason::NotFound,
        ),
        (
            Mistake::Archive(
                parse_id("C-1"),
                RecordSeq(1),
                CaseArchiving { date: START, term: CaseFileTerm::Months(0) },
            ),
            Reason::InvalidArgument,
        ),
    ] {
        cluster.assert_refused("legal", propose_correction_command(mistake), reason);
    }
    cluster.assert_refused(
        "legal-u2",
        propose_correction_command(Mistake::Binding(parse_id("C-1"), item_id(1))),
        Reason::OutsideUnit,
    );
    cluster.assert_refused(
        "custodian",
        propose_correction_command(Mistake::Binding(parse_id("C-1"), item_id(1))),
        Reason::RoleNotAllowed,
    );
    cluster.assert_refused("head", approve_correction_command(9), Reason::NotFound);
}

#[test]
fn correcting_a_binding_takes_nothing_out_of_a_hold_on_its_case() {
    let (mut cluster, [.., binding]) = cluster_with_four_mistakes();
    let scope = strongroom_custody::keeping::hold::HoldScope { cases: vec![parse_id("C-1")], ..Default::default() };
    cluster.apply_ok(
        "legal",
        Command::PlaceHold(Box::new(strongroom_custody::keeping::hold::PlaceHold {
            hold: parse_id("H-1"),
            authority: "法院".to_owned(),
            document: String::new(),
            reason: "suit".to_owned(),
            scope,
        })),
    );
    cluster.apply_ok("legal", propose_correction_command(binding));
    cluster.apply_ok("head", approve_correction_command(1));
    cluster.pass_time_and_tick(limits::CORRECTION_MS);
    assert_eq!(cluster.refusal_to_dispose(1).map(|refusal| refusal.reason), Some(Reason::HoldActive));
}

#[test]
fn a_corrected_binding_can_be_made_again() {
    let (mut cluster, [.., binding]) = cluster_with_four_mistakes();
    cluster.apply_ok("legal", hold_on_items("H-1", &[2]));
    cluster.apply_ok("legal", propose_correction_command(binding));
    cluster.apply_ok("head", approve_correction_command(1));
    cluster.pass_time_and_tick(limits::CORRECTION_MS);
    let bound = |cluster: &Cluster| {
        cluster.reasons_to_keep(1).iter().any(|kept| matches!(kept.by, ReasonToKeep::ArchivedCase(_)))
    };
    assert!(!bound(&cluster));
    cluster.apply_ok("legal", bind_case_command("C-1", &[1]));
    assert!(bound(&cluster));
}
