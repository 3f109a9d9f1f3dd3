//! One test says whether a decision still counts.

use strongroom_custody::{
    Answer,
    base::step::Stop,
    command::{ApproveRequest, AttestPaper, CloseList, ExtendItem, GiveList, OfferCase, RevokePrincipal},
    keeping::{
        RestrictionKind::{PersonalInformation, SuspectedSecret},
        case::{CaseArchiving, CaseFileTerm},
        correction::{self, CorrectionStatus, Mistake},
    },
    registers::freeze::{FREEZE, FreezeRow},
    request::{self, reading, session::authorize_read},
};
use strongroom_profile::{acts::RequestAct, inbox::Kind};
use strongroom_types::{CorrectionId, Reason, RecordSeq, RequestId};

use crate::{
    approvals, cases,
    chains::{QIDONG, XIAMEN, five_agency_cluster, standing_view_command},
    corrections, disposals,
    fixture::{Cluster, DAY, START, item_id, key_hash_of, parse_id, session_id, small_original_seal, submit_command},
    holds, inboxes, refill, removals,
};

type Event<'a> = &'a dyn Fn(&mut Cluster);
type EndOfList<'a> = &'a dyn Fn(&mut Cluster, RecordSeq);

fn next_seq(cluster: &Cluster) -> RecordSeq {
    RecordSeq(cluster.records.len() as u64)
}

fn revoke_principal(cluster: &mut Cluster, person: &str) {
    cluster.apply_ok("security", RevokePrincipal { principal: parse_id(person), reason: "密钥被盗".to_owned() }.into());
}

/// Only what a restore leaves in the rows. The tests of the machine play a whole one.
fn simulate_restore(cluster: &mut Cluster) {
    let freeze = FreezeRow { restore: next_seq(cluster), state_at: cluster.wall, signatures: Vec::new() };
    FREEZE.write(&mut cluster.rows, &(), &freeze);
}

fn why_request_unusable(cluster: &Cluster, request: RequestId) -> Option<Reason> {
    let row = request::read(&cluster.rows, request).expect("is there");
    reading::why_unusable(&cluster.rows, &row).expect("reads").map(|why| why.reason)
}

fn first_correction_status(cluster: &Cluster) -> CorrectionStatus {
    correction::state_at(&correction::read(&cluster.rows, CorrectionId(1)).expect("is there"), cluster.wall)
}

fn grant_copy_request(cluster: &mut Cluster, number: u8) -> RequestId {
    let request = cluster.submit_request("legal", submit_command(RequestAct::Copy, &[number], &[("reason", "诉讼")]));
    cluster.approve("approver", request);
    request
}

#[test]
fn a_grant_that_lost_its_approver_is_not_told_as_if_it_stood() {
    let mut cluster = Cluster::with_items();
    let request = grant_copy_request(&mut cluster, 1);
    let again =
        |cluster: &mut Cluster| cluster.assert_refused("head", ApproveRequest { request }.into(), Reason::WrongState);
    assert!(again(&mut cluster).remedy.render_english().contains("needs no further approval"));
    assert_eq!(inboxes::people_with_entry_kind(&cluster, Kind::NoteEndedRequest), "");

    revoke_principal(&mut cluster, "approver");
    assert!(again(&mut cluster).message.render_english().contains("the approval of approver no longer counts"));
    let inbox = inboxes::inbox_of(&cluster, "legal");
    let told: Vec<_> = inbox.entries.iter().map(|entry| (entry.kind, entry.concern.id())).collect();
    assert_eq!((told, inbox.waiting), (vec![(Kind::NoteEndedRequest, Some("signer-revoked"))], vec![]));
}

#[test]
fn a_correction_that_waits_ends_with_either_signer() {
    let (cluster, mistakes) = corrections::cluster_with_four_mistakes();
    for (mistake, signer) in mistakes.into_iter().zip(["legal", "head", "legal", "head"]) {
        let mut cluster = cluster.clone();
        cluster.apply_ok("legal", corrections::propose_correction_command(mistake.clone()));
        cluster.apply_ok("head", corrections::approve_correction_command(1));
        revoke_principal(&mut cluster, signer);
        let mut reviewed = cluster.clone();
        refill::review_protections_again(&mut reviewed);
        assert_eq!(first_correction_status(&reviewed), CorrectionStatus::Withdrawn);
        cluster.pass_time_and_tick(8 * DAY);
        assert_eq!(first_correction_status(&cluster), CorrectionStatus::Withdrawn, "{mistake:?}");
    }
}

/// Each of the four mistakes has an approved correction that waits, and one of its signers is revoked.
#[test]
fn the_upgrade_ends_a_waiting_correction_whose_signer_was_revoked() {
    for number in 1..=4 {
        let cluster = Cluster::upgraded(&format!("rules-6/waiting-correction-{number}"));
        assert_eq!(first_correction_status(&cluster), CorrectionStatus::Withdrawn, "{number}");
    }
}

#[test]
fn binding_or_extending_again_is_not_undone_by_the_correction_that_waits() {
    let (mut cluster, [extension, .., binding]) = corrections::cluster_with_four_mistakes();
    let mut rebound = cluster.clone();
    rebound.apply_ok("legal", corrections::propose_correction_command(binding));
    rebound.apply_ok("head", corrections::approve_correction_command(1));
    rebound.apply_ok("unit-head", cases::bind_case_command("C-1", &[1]));
    rebound.pass_time_and_tick(8 * DAY);
    assert_eq!(first_correction_status(&rebound), CorrectionStatus::Withdrawn);

    cluster.apply_ok("legal", corrections::propose_correction_command(extension));
    let right = ExtendItem { item: item_id(1), until: START.plus_ms(900 * DAY), reason: "复议".to_owned() };
    cluster.apply_ok("legal", right.into());
}

#[test]
fn a_first_signature_does_not_outlast_a_restore() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("legal", holds::hold_on_items("H", &[1]));
    cluster.apply_ok("legal", holds::release("H"));
    simulate_restore(&mut cluster);
    cluster.apply_ok("head", holds::release("H"));
    assert!(holds::is_held(&cluster, 1));
}

#[test]
fn any_later_restriction_ends_a_grant() {
    let mut cluster = Cluster::with_items();
    let earlier = grant_copy_request(&mut cluster, 1);
    cluster.apply_ok("legal", removals::restrict(1, PersonalInformation));
    let later = grant_copy_request(&mut cluster, 1);
    let endings = [earlier, later].map(|request| why_request_unusable(&cluster, request));
    assert_eq!(endings, [Some(Reason::GrantEnded), None]);
}

#[test]
fn an_old_secret_ends_a_grant_when_it_reaches_the_item_later() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("legal", removals::restrict(2, SuspectedSecret));
    let mut preview = small_original_seal(9, "U1");
    let name = cluster.item_row(2).description.file_name;
    preview.open.description.file_name = format!("{}.LRV", name.rsplit_once('.').expect("an ending").0);
    preview.open.description.recorded_start = START.plus_ms(-30 * DAY);
    preview.open.description.recorded_end = START.plus_ms(-30 * DAY);
    cluster.apply_ok("station", preview.into());
    let request = grant_copy_request(&mut cluster, 9);
    assert_eq!(why_request_unusable(&cluster, request), None);

    let (start, reason) = (Some(cluster.item_row(2).description.recorded_start), "时钟有误".to_owned());
    let correction = strongroom_custody::command::CorrectItem {
        item: item_id(9),
        start,
        end: None,
        media_type: None,
        blanks: None,
        reason,
    };
    cluster.apply_ok("custodian", correction.into());
    assert_eq!(why_request_unusable(&cluster, request), Some(Reason::GrantEnded));
}

#[test]
fn a_paper_counts_from_the_submission() {
    let (cluster, request) = approvals::cluster_with_signed_form();
    let restrict = |cluster: &mut Cluster| drop(cluster.apply_ok("legal", removals::restrict(QIDONG, SuspectedSecret)));
    let events: [(Event<'_>, _); 2] = [(&restrict, Reason::Restricted), (&simulate_restore, Reason::ApprovalMissing)];
    for (event, reason) in events {
        let mut cluster = cluster.clone();
        let paper = next_seq(&cluster);
        cluster.apply_ok("legal-2", approvals::file_paper_command(request, 8, "head"));
        event(&mut cluster);
        cluster.assert_refused("archivist", AttestPaper { request, paper }.into(), reason);
    }
}

#[test]
fn a_view_ends_with_its_list_and_a_list_with_its_giver() {
    let close = |cluster: &mut Cluster, list| {
        cluster
            .apply_ok("unit-head", CloseList { viewer: parse_id("legal"), list, result: "给错了".to_owned() }.into());
    };
    let ends: [EndOfList<'_>; 3] = [&close, &|cluster, _| revoke_principal(cluster, "unit-head"), &|cluster, _| {
        cluster.pass_time_and_tick(DAY / 2)
    }];
    for end in ends {
        let mut cluster = five_agency_cluster();
        let (items, until) = (vec![item_id(XIAMEN)], cluster.wall.plus_ms(DAY / 2));
        let give = GiveList { viewer: parse_id("legal"), items, document: "7号".to_owned(), until };
        let Answer::Recorded(list) = cluster.apply_ok("unit-head", give.into()) else { panic!("no record") };
        cluster.apply_ok("legal", standing_view_command(1, XIAMEN));
        end(&mut cluster, list);
        let read = authorize_read(&cluster.rows, &key_hash_of("legal"), session_id(1), item_id(XIAMEN));
        let Err(Stop::Refused(refusal)) = read else { panic!("the view goes on") };
        assert_eq!(refusal.reason, Reason::GrantEnded);
    }
}

#[test]
fn an_item_that_is_restricted_after_the_approval_drops_out_of_its_disposal() {
    let mut cluster = disposals::cluster_with_approved_batch(&[1, 2]);
    cluster.apply_ok("legal", removals::restrict(1, PersonalInformation));
    cluster.apply_ok("custodian", disposals::execute_disposal_command());
    assert_eq!([1, 2].map(|it| disposals::has_item_and_key(&cluster, it)), [true, false]);
}

#[test]
fn so_does_one_that_is_restricted_while_its_approvers_read_the_list() {
    let mut cluster = disposals::cluster_with_expired_items();
    cluster.apply_ok("legal", removals::restrict(2, PersonalInformation));
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[1, 2]));
    cluster.apply_ok("custodian", removals::restrict(1, PersonalInformation));
    cluster.pass_time_and_tick(7 * DAY);
    cluster.apply_ok("legal", disposals::approve_disposal_command());
    cluster.apply_ok("head", disposals::approve_disposal_command());
    cluster.apply_ok("custodian", disposals::execute_disposal_command());
    assert_eq!([1, 2].map(|it| disposals::has_item_and_key(&cluster, it)), [true, false]);
}

#[test]
fn so_does_one_that_is_bound_to_a_case_whose_term_is_over() {
    let mut cluster = disposals::cluster_with_expired_items();
    cluster.apply_ok("legal", cases::open_case_command("C-9", "U1"));
    cluster.apply_ok("legal", cases::archive_case_command("C-9", START, Some(CaseFileTerm::Months(1))));
    cluster.pass_time_and_tick(800 * DAY);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[1, 2]));
    cluster.pass_time_and_tick(7 * DAY);
    cluster.apply_ok("legal", disposals::approve_disposal_command());
    cluster.apply_ok("head", disposals::approve_disposal_command());

    cluster.apply_ok("legal", cases::bind_case_command("C-9", &[1]));
    cluster.apply_ok("custodian", disposals::execute_disposal_command());
    assert_eq!([1, 2].map(|it| disposals::has_item_and_key(&cluster, it)), [true, false]);
}

#[test]
fn a_case_whose_binding_is_being_corrected_stands_in_for_no_extension() {
    let mut cluster = cases::cluster_with_case();
    cluster.apply_ok("legal", cases::archive_case_command("C-1", START, Some(CaseFileTerm::Months(360))));
    cluster.apply_ok("legal", corrections::propose_correction_command(Mistake::Binding(parse_id("C-1"), item_id(1))));
    cluster.apply_ok("head", corrections::approve_correction_command(1));
    let right = ExtendItem { item: item_id(1), until: START.plus_ms(900 * DAY), reason: "复议".to_owned() };
    cluster.apply_ok("legal", right.into());
}

#[test]
fn a_proposal_to_lengthen_a_term_keeps_when_its_proposer_is_gone() {
    let mut cluster = cases::cluster_with_case();
    let archived = corrections::seq_from_recorded_answer(
        cluster.apply_ok("legal", cases::archive_case_command("C-1", START, Some(CaseFileTerm::Months(3)))),
    );
    let right = CaseArchiving { date: START, term: CaseFileTerm::Months(360) };
    cluster
        .apply_ok("legal", corrections::propose_correction_command(Mistake::Archive(parse_id("C-1"), archived, right)));

    revoke_principal(&mut cluster, "legal");
    cluster.pass_time_and_tick(800 * DAY);
    let is_told = inboxes::inbox_of(&cluster, "head").entries.iter().any(|entry| entry.kind == Kind::ApproveCorrection);
    assert_eq!([cluster.refusal_to_dispose(1).is_some(), is_told], [true; 2]);
}

#[test]
fn the_evidence_of_a_case_on_offer_drops_out_of_its_disposal() {
    let mut cluster = cases::cluster_with_case();
    cluster.apply_ok("legal", cases::archive_case_command("C-1", START, Some(CaseFileTerm::Months(1))));
    cluster.pass_time_and_tick(800 * DAY);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(&[1]));
    cluster.pass_time_and_tick(7 * DAY);
    cluster.apply_ok("legal", disposals::approve_disposal_command());
    cluster.apply_ok("head", disposals::approve_disposal_command());
    let (reason, document) = ("管辖".to_owned(), String::new());
    cluster.apply_ok("legal", OfferCase { case: parse_id("C-1"), to: parse_id("U2"), reason, document }.into());
    assert!(cluster.apply_as("custodian", disposals::execute_disposal_command()).is_err());
}
