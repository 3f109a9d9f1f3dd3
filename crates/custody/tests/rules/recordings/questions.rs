//! An open question keeps an item until it is answered, and is no part of its term.

use strongroom_custody::{
    command::{AcknowledgeNotice, LabelItem, TargetInspection},
    inspection::InspectionId,
    keeping::{
        RestrictionKind,
        case::{CaseArchiving, CaseFileTerm, Outcome},
        correction::Mistake,
    },
    retention::{self, OpenQuestion, ReasonToKeep},
};
use strongroom_profile::inbox::Kind;
use strongroom_types::{CorrectionId, RecordSeq, media_facts::Source, takeover::CASE};

use super::{
    apply_all_as_station, cluster_with_files, dispose,
    holds::revoke_principal,
    may_be_disposed_of, number,
    restrictions::{lift, restrict_as_legal},
    seal_companion_command, seal_file_command, seal_film_command,
};
use crate::{
    cases, corrections, draws,
    fixture::{Cluster, DAY, START, item_id, parse_id},
    inboxes, inspections, tagging, takeovers,
};

/// What an item waits for. If no term keeps it, the refusal of its disposal must be among the explanations.
fn open_questions_of_item(cluster: &Cluster, number: u8) -> Vec<OpenQuestion> {
    let kept = cluster.reasons_to_keep(number);
    let wait = |by: &ReasonToKeep| {
        if let ReasonToKeep::Waiting(_, wait) = by.root_reason() { Some(wait.clone()) } else { None }
    };
    let waits: Vec<_> = kept.iter().filter_map(|one| wait(&one.by)).collect();
    if retention::effective_until(&kept).is_some_and(|until| until <= cluster.wall) {
        assert_eq!(may_be_disposed_of(cluster, number), waits.is_empty());
        let told = retention::explain_reasons(&cluster.rows, &cluster.item_row(number), kept).expect("reads");
        let refusal = cluster.refusal_to_dispose(number).map(|refusal| refusal.message.render_english());
        assert!(
            refusal.is_none_or(|refusal| told
                .iter()
                .any(|it| it.waits && refusal.ends_with(&it.message.render_english())))
        );
    }
    waits
}

fn next_seq(cluster: &Cluster) -> RecordSeq {
    RecordSeq(cluster.records.len() as u64)
}

#[test]
fn a_mark_and_a_suspicion_keep_the_log_too_and_leave_its_term() {
    let marked = seal_file_command(1, 1, 1000, |about| about.file_name = "A_IMP.MP4".to_owned());
    let mut cluster = cluster_with_files([
        marked,
        seal_companion_command(2, 2, 1),
        seal_film_command(3, 3),
        seal_companion_command(4, 4, 3),
    ]);
    restrict_as_legal(&mut cluster, 3, RestrictionKind::SuspectedSecret, "疑似");
    restrict_as_legal(&mut cluster, 3, RestrictionKind::NonDuty, "非执法内容");
    cluster.pass_time_and_tick(200 * DAY);
    assert_eq!([2, 4].map(|it| open_questions_of_item(&cluster, it)), [[OpenQuestion::Mark], [OpenQuestion::Secret]]);
    assert_eq!(retention::effective_until(&cluster.reasons_to_keep(2)), cluster.item_row(2).retention.floor_until);
    cluster.apply_ok("secrecy", lift(3, Some(RestrictionKind::SuspectedSecret), None));
    assert!(may_be_disposed_of(&cluster, 4));
}

#[test]
fn a_binding_that_waits_and_a_doubt_keep_a_film() {
    let (mut cluster, start) = tagging::cluster_with_docked_camera();
    cluster.apply_ok("station", tagging::seal_recording_command(9, "D1", start));
    cluster.pass_time_and_tick(200 * DAY);
    cluster.apply_ok("system", tagging::post(&[tagging::matter("M-1", "recorder", start)], false));
    assert_eq!(open_questions_of_item(&cluster, 9), [OpenQuestion::Binding(parse_id("M-1"))]);
    let mut bound = cluster.clone();
    bound.apply_ok("legal", cases::bind_case_command("M-1", &[9]));
    assert_eq!(open_questions_of_item(&bound, 9), []);
    cluster.apply_ok("system", tagging::post(&[tagging::matter("M-2", "recorder", start)], true));
    assert_eq!(open_questions_of_item(&cluster, 9), [OpenQuestion::Doubt(vec![parse_id("M-1"), parse_id("M-2")])]);
    cluster.apply_ok("recorder", tagging::answer_doubts_command(9, None));
    assert!(may_be_disposed_of(&cluster, 9));
}

#[test]
fn only_a_correction_that_lengthens_a_term_keeps_while_it_waits() {
    for (term, keeps) in [
        (CaseFileTerm::Months(120), true),
        (CaseFileTerm::Permanent, true),
        (CaseFileTerm::Months(2), false),
        (CaseFileTerm::Months(1), false),
    ] {
        let mut cluster = cases::cluster_with_case();
        let archived = next_seq(&cluster);
        cluster.apply_ok("legal", cases::archive_case_command("C-1", START, Some(CaseFileTerm::Months(2))));
        cluster.apply_ok(
            "legal",
            corrections::propose_correction_command(Mistake::Archive(
                parse_id("C-1"),
                archived,
                CaseArchiving { date: START, term },
            )),
        );
        assert_eq!(open_questions_of_item(&cluster, 1) == [OpenQuestion::Correction(CorrectionId(1))], keeps, "{term}");
        assert_eq!(
            retention::is_due_for_disposal(&cluster.reasons_to_keep(1), START.plus_ms(4000 * DAY)),
            term != CaseFileTerm::Permanent,
            "{term}"
        );
        cluster.pass_time_and_tick(200 * DAY);
        let mut approved = cluster.clone();
        approved.apply_ok("head", corrections::approve_correction_command(1));
        [&mut cluster, &mut approved].into_iter().for_each(|cluster| revoke_principal(cluster, "legal"));
        assert_eq!((may_be_disposed_of(&cluster, 1), may_be_disposed_of(&approved, 1)), (!keeps, !keeps));
    }
}

#[test]
fn a_complaint_keeps_until_its_result_and_a_spot_check_for_ninety_days() {
    let (mut cluster, draw, drawn) = inspections::cluster_with_completed_draw();
    let (first, of) = (number(drawn[0]), InspectionId::Target(next_seq(&cluster)));
    let target = TargetInspection { items: vec![drawn[0]], complaint: "12345".to_owned(), reason: "投诉".to_owned() };
    cluster.apply_ok(draw.inspector.as_str(), target.into());
    let by = cluster.wall.plus_ms(400 * DAY);
    assert_eq!(
        [first, number(drawn[1])].map(|it| retention::is_due_for_disposal(&cluster.reasons_to_keep(it), by)),
        [false, true]
    );
    cluster.pass_time_and_tick(90 * DAY - 1);
    assert_eq!(
        open_questions_of_item(&cluster, first),
        [of, InspectionId::Draw(draw.id)].map(OpenQuestion::Inspection)
    );
    cluster.pass_time_and_tick(1);
    assert_eq!(open_questions_of_item(&cluster, first), [OpenQuestion::Inspection(of)]);
    cluster.pass_time_and_tick(400 * DAY);
    assert_eq!(open_questions_of_item(&cluster, first), [OpenQuestion::Inspection(of)]);
    let mut left = cluster.clone();
    revoke_principal(&mut left, draw.inspector.as_str());
    let is_told =
        |it: &Cluster| inboxes::inbox_of(it, "legal").entries.iter().any(|entry| entry.kind == Kind::EnterResults);
    assert!(is_told(&left) && !is_told(&cluster));
    cluster.apply_ok(
        draw.inspector.as_str(),
        inspections::record_result_command(inspections::passing_result(of, drawn[0])),
    );
    assert!(may_be_disposed_of(&cluster, first));
}

#[test]
fn a_drawn_film_that_is_disposed_of_without_a_result_is_no_longer_a_task() {
    let (mut cluster, draw, drawn) = inspections::cluster_with_completed_draw();
    let to_inspect = |cluster: &Cluster| {
        let entries = inboxes::inbox_of(cluster, draw.inspector.as_str()).entries;
        entries.iter().filter(|entry| entry.kind == Kind::EnterResults).map(|entry| entry.items).sum::<u64>()
    };
    cluster.pass_time_and_tick(400 * DAY);
    let before = to_inspect(&cluster);
    dispose(&mut cluster, &[number(drawn[0])]);
    assert_eq!([before, to_inspect(&cluster)], [drawn.len() as u64, drawn.len() as u64 - 1]);
}

#[test]
fn the_word_complaint_keeps_a_film_until_the_head_has_answered() {
    let mut cluster = draws::three_agency_cluster();
    apply_all_as_station(&mut cluster, [seal_file_command(20, 20, 1000, |about| about.unit = parse_id("Q"))]);
    cluster.pass_time_and_tick(400 * DAY);
    for number in [1, 20] {
        let (notice, name, value) = (next_seq(&cluster), "note".to_owned(), "当事人投诉".to_owned());
        cluster.apply_ok("custodian", LabelItem { item: item_id(number), name, value }.into());
        assert_eq!(open_questions_of_item(&cluster, number), [OpenQuestion::Prompt]);
        cluster.apply_ok(
            "unit-head",
            AcknowledgeNotice { unit: parse_id("Q"), notice, opinion: "与本案无关".to_owned() }.into(),
        );
        assert!(may_be_disposed_of(&cluster, number));
    }
}

#[test]
fn the_case_that_an_old_store_names_keeps_a_film_in_quarantine() {
    let mut cluster = cluster_with_files([seal_film_command(20, 9), seal_film_command(21, 8)]);
    dispose(&mut cluster, &[20, 21]);
    cluster.apply_ok("legal", cases::open_case_command("C-1", "U1"));
    cluster.apply_ok("legal", takeovers::open("custodian"));
    cluster.apply_ok("custodian", takeovers::seal_taken_over_file_command(9, "D1", Source::Typed, &[(CASE, "C-1")]));
    cluster.apply_ok("custodian", takeovers::seal_taken_over_file_command(8, "D1", Source::Typed, &[]));
    apply_all_as_station(
        &mut cluster,
        [seal_file_command(22, 8, 1000, |about| drop(about.labels.insert(CASE.to_owned(), "C-1".to_owned())))],
    );
    cluster.pass_time_and_tick(100 * DAY);
    assert_eq!([9, 8, 22].map(|it| may_be_disposed_of(&cluster, it)), [false, true, true]);
}

#[test]
fn a_film_is_matched_again_when_the_restriction_of_its_log_is_lifted() {
    let (mut cluster, start) = tagging::cluster_with_docked_camera();
    apply_all_as_station(
        &mut cluster,
        [tagging::seal_recording_command(9, "D1", start), seal_companion_command(8, 8, 9)],
    );
    restrict_as_legal(&mut cluster, 8, RestrictionKind::NonDuty, "非执法内容");
    cluster.apply_ok("system", tagging::post(&[tagging::matter("M-1", "recorder", start)], true));
    assert_eq!(open_questions_of_item(&cluster, 9), [OpenQuestion::Doubt(vec![parse_id("M-1")])]);
    let mut bound = cluster.clone();
    bound.apply_ok("legal", cases::bind_case_command("M-1", &[9]));
    assert_eq!(open_questions_of_item(&bound, 9), [], "a person has done what the system could not");
    cluster.apply_ok("legal", lift(8, None, None));
    assert_eq!(open_questions_of_item(&cluster, 9), []);
}

#[test]
fn a_request_keeps_its_item_until_a_date() {
    let mut cluster = Cluster::with_items();
    let form = [("reason", "诉讼"), ("produced-by", "王五")];
    cluster.submit_request(
        "legal",
        crate::fixture::submit_command(strongroom_profile::acts::RequestAct::Copy, &[1], &form),
    );
    let asked = cluster
        .reasons_to_keep(1)
        .into_iter()
        .find(|one| matches!(one.by, ReasonToKeep::Waiting(_, OpenQuestion::Request(_))));
    assert!(asked.expect("it is listed").until > Some(cluster.wall));
}

#[test]
fn a_film_that_came_while_its_case_was_closed_is_bound_when_that_is_reopened() {
    let (mut cluster, start) = tagging::cluster_with_docked_camera();
    cluster.apply_ok("system", tagging::post(&[tagging::matter("M-1", "recorder", start)], true));
    cluster.apply_ok("legal", cases::close_case_command("M-1", Outcome::Mistaken));
    apply_all_as_station(&mut cluster, [tagging::seal_recording_command(9, "D1", start)]);
    assert_eq!(open_questions_of_item(&cluster, 9), [OpenQuestion::Doubt(vec![parse_id("M-1")])]);
    cluster.apply_ok("legal", cases::reopen_case_command("M-1"));
    assert_eq!(
        (open_questions_of_item(&cluster, 9), retention::effective_until(&cluster.reasons_to_keep(9))),
        (vec![], None)
    );
}
