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
    dispose, file, film,
    holds::revoke,
    log, may_go, number,
    restrictions::{lift, restrict},
    send, sent,
};
use crate::{
    cases, corrections, draws,
    fixture::{Cluster, DAY, START, id, item},
    inboxes, inspections, tagging, takeovers,
};

/// What an item waits for. If no term keeps it, the refusal of its disposal must be among the explanations.
fn waits(cluster: &Cluster, number: u8) -> Vec<OpenQuestion> {
    let kept = cluster.kept(number);
    let wait =
        |by: &ReasonToKeep| if let ReasonToKeep::Waiting(_, wait) = by.root() { Some(wait.clone()) } else { None };
    let waits: Vec<_> = kept.iter().filter_map(|one| wait(&one.by)).collect();
    if retention::effective_until(&kept).is_some_and(|until| until <= cluster.wall) {
        assert_eq!(may_go(cluster, number), waits.is_empty());
        let told = retention::explain(&cluster.rows, &cluster.item(number), kept).expect("reads");
        let refusal = cluster.refusal_to_dispose(number).map(|refusal| refusal.message.english());
        assert!(
            refusal.is_none_or(|refusal| told.iter().any(|it| it.waits && refusal.ends_with(&it.message.english())))
        );
    }
    waits
}

fn next_seq(cluster: &Cluster) -> RecordSeq {
    RecordSeq(cluster.records.len() as u64)
}

#[test]
fn a_mark_and_a_suspicion_keep_the_log_too_and_leave_its_term() {
    let marked = file(1, 1, 1000, |about| about.file_name = "A_IMP.MP4".to_owned());
    let mut cluster = sent([marked, log(2, 2, 1), film(3, 3), log(4, 4, 3)]);
    restrict(&mut cluster, 3, RestrictionKind::SuspectedSecret, "疑似");
    restrict(&mut cluster, 3, RestrictionKind::NonDuty, "非执法内容");
    cluster.pass(200 * DAY);
    assert_eq!([2, 4].map(|it| waits(&cluster, it)), [[OpenQuestion::Mark], [OpenQuestion::Secret]]);
    assert_eq!(retention::effective_until(&cluster.kept(2)), cluster.item(2).retention.floor_until);
    cluster.done("secrecy", lift(3, Some(RestrictionKind::SuspectedSecret), None));
    assert!(may_go(&cluster, 4));
}

#[test]
fn a_binding_that_waits_and_a_doubt_keep_a_film() {
    let (mut cluster, start) = tagging::docked();
    cluster.done("station", tagging::recording(9, "D1", start));
    cluster.pass(200 * DAY);
    cluster.done("system", tagging::post(&[tagging::matter("M-1", "recorder", start)], false));
    assert_eq!(waits(&cluster, 9), [OpenQuestion::Binding(id("M-1"))]);
    let mut bound = cluster.clone();
    bound.done("legal", cases::bind("M-1", &[9]));
    assert_eq!(waits(&bound, 9), []);
    cluster.done("system", tagging::post(&[tagging::matter("M-2", "recorder", start)], true));
    assert_eq!(waits(&cluster, 9), [OpenQuestion::Doubt(vec![id("M-1"), id("M-2")])]);
    cluster.done("recorder", tagging::answer(9, None));
    assert!(may_go(&cluster, 9));
}

#[test]
fn only_a_correction_that_lengthens_a_term_keeps_while_it_waits() {
    for (term, keeps) in [
        (CaseFileTerm::Months(120), true),
        (CaseFileTerm::Permanent, true),
        (CaseFileTerm::Months(2), false),
        (CaseFileTerm::Months(1), false),
    ] {
        let mut cluster = cases::with_case();
        let archived = next_seq(&cluster);
        cluster.done("legal", cases::archive("C-1", START, Some(CaseFileTerm::Months(2))));
        cluster.done(
            "legal",
            corrections::propose(Mistake::Archive(id("C-1"), archived, CaseArchiving { date: START, term })),
        );
        assert_eq!(waits(&cluster, 1) == [OpenQuestion::Correction(CorrectionId(1))], keeps, "{term}");
        assert_eq!(
            retention::is_due(&cluster.kept(1), START.plus_ms(4000 * DAY)),
            term != CaseFileTerm::Permanent,
            "{term}"
        );
        cluster.pass(200 * DAY);
        let mut approved = cluster.clone();
        approved.done("head", corrections::approve(1));
        [&mut cluster, &mut approved].into_iter().for_each(|cluster| revoke(cluster, "legal"));
        assert_eq!((may_go(&cluster, 1), may_go(&approved, 1)), (!keeps, !keeps));
    }
}

#[test]
fn a_complaint_keeps_until_its_result_and_a_spot_check_for_ninety_days() {
    let (mut cluster, draw, drawn) = inspections::sample();
    let (first, of) = (number(drawn[0]), InspectionId::Target(next_seq(&cluster)));
    let target = TargetInspection { items: vec![drawn[0]], complaint: "12345".to_owned(), reason: "投诉".to_owned() };
    cluster.done(draw.inspector.as_str(), target.into());
    let by = cluster.wall.plus_ms(400 * DAY);
    assert_eq!([first, number(drawn[1])].map(|it| retention::is_due(&cluster.kept(it), by)), [false, true]);
    cluster.pass(90 * DAY - 1);
    assert_eq!(waits(&cluster, first), [of, InspectionId::Draw(draw.id)].map(OpenQuestion::Inspection));
    cluster.pass(1);
    assert_eq!(waits(&cluster, first), [OpenQuestion::Inspection(of)]);
    cluster.pass(400 * DAY);
    assert_eq!(waits(&cluster, first), [OpenQuestion::Inspection(of)]);
    let mut left = cluster.clone();
    revoke(&mut left, draw.inspector.as_str());
    let is_told = |it: &Cluster| inboxes::of(it, "legal").entries.iter().any(|entry| entry.kind == Kind::EnterResults);
    assert!(is_told(&left) && !is_told(&cluster));
    cluster.done(draw.inspector.as_str(), inspections::entered(inspections::good(of, drawn[0])));
    assert!(may_go(&cluster, first));
}

#[test]
fn the_word_complaint_keeps_a_film_until_the_head_has_answered() {
    let mut cluster = draws::agencies();
    send(&mut cluster, [file(20, 20, 1000, |about| about.unit = id("Q"))]);
    cluster.pass(400 * DAY);
    for number in [1, 20] {
        let (notice, name, value) = (next_seq(&cluster), "note".to_owned(), "当事人投诉".to_owned());
        cluster.done("custodian", LabelItem { item: item(number), name, value }.into());
        assert_eq!(waits(&cluster, number), [OpenQuestion::Prompt]);
        cluster.done("unit-head", AcknowledgeNotice { unit: id("Q"), notice, opinion: "与本案无关".to_owned() }.into());
        assert!(may_go(&cluster, number));
    }
}

#[test]
fn the_case_that_an_old_store_names_keeps_a_film_in_quarantine() {
    let mut cluster = sent([film(20, 9), film(21, 8)]);
    dispose(&mut cluster, &[20, 21]);
    cluster.done("legal", cases::open("C-1", "U1"));
    cluster.done("legal", takeovers::open("custodian"));
    cluster.done("custodian", takeovers::take(9, "D1", Source::Typed, &[(CASE, "C-1")]));
    cluster.done("custodian", takeovers::take(8, "D1", Source::Typed, &[]));
    send(&mut cluster, [file(22, 8, 1000, |about| drop(about.labels.insert(CASE.to_owned(), "C-1".to_owned())))]);
    cluster.pass(100 * DAY);
    assert_eq!([9, 8, 22].map(|it| may_go(&cluster, it)), [false, true, true]);
}

#[test]
fn a_film_is_matched_again_when_the_restriction_of_its_log_is_lifted() {
    let (mut cluster, start) = tagging::docked();
    send(&mut cluster, [tagging::recording(9, "D1", start), log(8, 8, 9)]);
    restrict(&mut cluster, 8, RestrictionKind::NonDuty, "非执法内容");
    cluster.done("system", tagging::post(&[tagging::matter("M-1", "recorder", start)], true));
    assert_eq!(waits(&cluster, 9), [OpenQuestion::Doubt(vec![id("M-1")])]);
    let mut bound = cluster.clone();
    bound.done("legal", cases::bind("M-1", &[9]));
    assert_eq!(waits(&bound, 9), [], "a person has done what the system could not");
    cluster.done("legal", lift(8, None, None));
    assert_eq!(waits(&cluster, 9), []);
}

#[test]
fn a_request_keeps_its_item_until_a_date() {
    let mut cluster = Cluster::with_items();
    let form = [("reason", "诉讼"), ("produced-by", "王五")];
    cluster.request("legal", crate::fixture::submit(strongroom_profile::acts::RequestAct::Copy, &[1], &form));
    let asked =
        cluster.kept(1).into_iter().find(|one| matches!(one.by, ReasonToKeep::Waiting(_, OpenQuestion::Request(_))));
    assert!(asked.expect("it is listed").until > Some(cluster.wall));
}

#[test]
fn a_film_that_came_while_its_case_was_closed_is_bound_when_that_is_reopened() {
    let (mut cluster, start) = tagging::docked();
    cluster.done("system", tagging::post(&[tagging::matter("M-1", "recorder", start)], true));
    cluster.done("legal", cases::close("M-1", Outcome::Mistaken));
    send(&mut cluster, [tagging::recording(9, "D1", start)]);
    assert_eq!(waits(&cluster, 9), [OpenQuestion::Doubt(vec![id("M-1")])]);
    cluster.done("legal", cases::reopen("M-1"));
    assert_eq!((waits(&cluster, 9), retention::effective_until(&cluster.kept(9))), (vec![], None));
}
