//! One test says whether a decision still counts. Each story had another end under rules version 6.

use strongroom_custody::{
    Answer,
    base::step::Stop,
    command::{AttestPaper, CloseList, ExtendItem, GiveList, OfferCase, RevokePrincipal},
    keeping::{
        RestrictionKind::{PersonalInformation, SuspectedSecret},
        case::{CaseArchiving, CaseFileTerm},
        correction::{self, CorrectionStatus, Mistake},
    },
    registers::freeze::{FREEZE, FreezeRow},
    request::{self, reading, session::check_read},
};
use strongroom_profile::{acts::RequestAct, inbox::Kind};
use strongroom_types::{CorrectionId, Reason, RecordSeq, RequestId};

use crate::{
    approvals, cases,
    chains::{QIDONG, XIAMEN, five, standing},
    corrections, disposals,
    fixture::{Cluster, DAY, START, id, item, key, session, small, submit},
    holds, inboxes,
    recordings::{before_and_now, upgrade_from_6},
    removals,
};

type Event<'a> = &'a dyn Fn(&mut Cluster);
type EndOfList<'a> = &'a dyn Fn(&mut Cluster, RecordSeq);

fn next_seq(cluster: &Cluster) -> RecordSeq {
    RecordSeq(cluster.records.len() as u64)
}

fn revoke(cluster: &mut Cluster, person: &str) {
    cluster.done("security", RevokePrincipal { principal: id(person), reason: "密钥被盗".to_owned() }.into());
}

/// Only what a restore leaves in the rows. The tests of the machine play a whole one.
fn restore(cluster: &mut Cluster) {
    let freeze = FreezeRow { restore: next_seq(cluster), state_at: cluster.wall, signatures: Vec::new() };
    FREEZE.write(&mut cluster.rows, &(), &freeze);
}

fn ending(cluster: &Cluster, request: RequestId) -> Option<Reason> {
    let row = request::read(&cluster.rows, request).expect("is there");
    reading::ended(&cluster.rows, &row).expect("reads").map(|why| why.reason)
}

fn first_correction(cluster: &Cluster) -> CorrectionStatus {
    correction::standing(&correction::read(&cluster.rows, CorrectionId(1)).expect("is there"), cluster.wall)
}

fn granted(cluster: &mut Cluster, number: u8) -> RequestId {
    let request = cluster.request("legal", submit(RequestAct::Copy, &[number], &[("reason", "诉讼")]));
    cluster.approve("approver", request);
    request
}

#[test]
fn a_correction_that_waits_ends_with_either_signer() {
    let (cluster, mistakes) = corrections::mistaken();
    for (mistake, signer) in mistakes.into_iter().zip(["legal", "head", "legal", "head"]) {
        let states = before_and_now(&cluster, |cluster| {
            cluster.done("legal", corrections::propose(mistake.clone()));
            cluster.done("head", corrections::approve(1));
            revoke(cluster, signer);
            let mut upgraded = cluster.clone();
            upgrade_from_6(&mut upgraded);
            assert_eq!(first_correction(&upgraded), CorrectionStatus::Withdrawn);
            cluster.pass(8 * DAY);
            first_correction(cluster)
        });
        assert_eq!(states, [CorrectionStatus::InForce, CorrectionStatus::Withdrawn], "{mistake:?}");
    }
}

#[test]
fn binding_or_extending_again_is_not_undone_by_the_correction_that_waits() {
    let (cluster, [extension, .., binding]) = corrections::mistaken();
    let states = before_and_now(&cluster, |cluster| {
        cluster.done("legal", corrections::propose(binding.clone()));
        cluster.done("head", corrections::approve(1));
        cluster.done("unit-head", cases::bind("C-1", &[1]));
        cluster.pass(8 * DAY);
        first_correction(cluster)
    });
    assert_eq!(states, [CorrectionStatus::InForce, CorrectionStatus::Withdrawn]);

    let is_extended = before_and_now(&cluster, |cluster| {
        cluster.done("legal", corrections::propose(extension.clone()));
        let right = ExtendItem { item: item(1), until: START.plus_ms(900 * DAY), reason: "复议".to_owned() };
        cluster.by("legal", right.into()).is_ok()
    });
    assert_eq!(is_extended, [false, true]);
}

#[test]
fn a_first_signature_does_not_outlast_a_restore() {
    let is_held = before_and_now(&Cluster::with_items(), |cluster| {
        cluster.done("legal", holds::on_items("H", &[1]));
        cluster.done("legal", holds::release("H"));
        restore(cluster);
        cluster.done("head", holds::release("H"));
        holds::is_held(cluster, 1)
    });
    assert_eq!(is_held, [false, true]);
}

#[test]
fn any_later_restriction_ends_a_grant() {
    let endings = before_and_now(&Cluster::with_items(), |cluster| {
        let earlier = granted(cluster, 1);
        cluster.done("legal", removals::restrict(1, PersonalInformation));
        let later = granted(cluster, 1);
        [earlier, later].map(|request| ending(cluster, request))
    });
    assert_eq!(endings, [[None, None], [Some(Reason::GrantEnded), None]]);
}

#[test]
fn an_old_secret_ends_a_grant_when_it_reaches_the_item_later() {
    let mut cluster = Cluster::with_items();
    cluster.done("legal", removals::restrict(2, SuspectedSecret));
    let mut preview = small(9, "U1");
    let name = cluster.item(2).description.file_name;
    preview.open.description.file_name = format!("{}.LRV", name.rsplit_once('.').expect("an ending").0);
    preview.open.description.recorded_start = START.plus_ms(-30 * DAY);
    preview.open.description.recorded_end = START.plus_ms(-30 * DAY);
    cluster.done("station", preview.into());
    let request = granted(&mut cluster, 9);
    assert_eq!(ending(&cluster, request), None);

    let (start, reason) = (Some(cluster.item(2).description.recorded_start), "时钟有误".to_owned());
    let correction = strongroom_custody::command::CorrectItem {
        item: item(9),
        start,
        end: None,
        media_type: None,
        blanks: None,
        reason,
    };
    cluster.done("custodian", correction.into());
    assert_eq!(ending(&cluster, request), Some(Reason::GrantEnded));
}

#[test]
fn a_paper_counts_from_the_submission() {
    let (cluster, request) = approvals::with_form();
    let restrict = |cluster: &mut Cluster| drop(cluster.done("legal", removals::restrict(QIDONG, SuspectedSecret)));
    let events: [(Event<'_>, _); 2] = [(&restrict, Reason::Restricted), (&restore, Reason::ApprovalMissing)];
    for (event, reason) in events {
        let refusals = before_and_now(&cluster, |cluster| {
            let paper = next_seq(cluster);
            cluster.done("legal-2", approvals::file(request, 8, "head"));
            event(cluster);
            cluster.by("archivist", AttestPaper { request, paper }.into()).err().map(|refusal| refusal.reason)
        });
        assert_eq!(refusals, [None, Some(reason)]);
    }
}

#[test]
fn a_view_ends_with_its_list_and_a_list_with_its_giver() {
    let close = |cluster: &mut Cluster, list| {
        cluster.done("unit-head", CloseList { viewer: id("legal"), list, result: "给错了".to_owned() }.into());
    };
    let ends: [EndOfList<'_>; 3] =
        [&close, &|cluster, _| revoke(cluster, "unit-head"), &|cluster, _| cluster.pass(DAY / 2)];
    for end in ends {
        let refusals = before_and_now(&five(), |cluster| {
            let (items, until) = (vec![item(XIAMEN)], cluster.wall.plus_ms(DAY / 2));
            let give = GiveList { viewer: id("legal"), items, document: "7号".to_owned(), until };
            let Answer::Recorded(list) = cluster.done("unit-head", give.into()) else { panic!("no record") };
            cluster.done("legal", standing(1, XIAMEN));
            end(cluster, list);
            match check_read(&cluster.rows, &key("legal"), session(1), item(XIAMEN)) {
                Err(Stop::Refused(refusal)) => Some(refusal.reason),
                read => read.map(|_| None).expect("reads"),
            }
        });
        assert_eq!(refusals, [None, Some(Reason::GrantEnded)]);
    }
}

#[test]
fn an_item_that_is_restricted_after_the_approval_drops_out_of_its_disposal() {
    let kept = before_and_now(&disposals::approved(&[1, 2]), |cluster| {
        cluster.done("legal", removals::restrict(1, PersonalInformation));
        cluster.done("custodian", disposals::execute());
        [1, 2].map(|it| disposals::keeps(cluster, it))
    });
    assert_eq!(kept, [[false; 2], [true, false]]);
}

#[test]
fn so_does_one_that_is_restricted_while_its_approvers_read_the_list() {
    let kept = before_and_now(&disposals::expired(), |cluster| {
        cluster.done("legal", removals::restrict(2, PersonalInformation));
        cluster.done("archivist", disposals::propose(&[1, 2]));
        cluster.done("custodian", removals::restrict(1, PersonalInformation));
        cluster.pass(7 * DAY);
        cluster.done("legal", disposals::approve());
        cluster.done("head", disposals::approve());
        cluster.done("custodian", disposals::execute());
        [1, 2].map(|it| disposals::keeps(cluster, it))
    });
    assert_eq!(kept, [[false; 2], [true, false]]);
}

#[test]
fn so_does_one_that_is_bound_to_a_case_whose_term_is_over() {
    let mut cluster = disposals::expired();
    cluster.done("legal", cases::open("C-9", "U1"));
    cluster.done("legal", cases::archive("C-9", START, Some(CaseFileTerm::Months(1))));
    cluster.pass(800 * DAY);
    cluster.done("archivist", disposals::propose(&[1, 2]));
    cluster.pass(7 * DAY);
    cluster.done("legal", disposals::approve());
    cluster.done("head", disposals::approve());
    let kept = before_and_now(&cluster, |cluster| {
        cluster.done("legal", cases::bind("C-9", &[1]));
        cluster.done("custodian", disposals::execute());
        [1, 2].map(|it| disposals::keeps(cluster, it))
    });
    assert_eq!(kept, [[false; 2], [true, false]]);
}

#[test]
fn a_case_whose_binding_is_being_corrected_stands_in_for_no_extension() {
    let mut cluster = cases::with_case();
    cluster.done("legal", cases::archive("C-1", START, Some(CaseFileTerm::Months(360))));
    cluster.done("legal", corrections::propose(Mistake::Binding(id("C-1"), item(1))));
    cluster.done("head", corrections::approve(1));
    let right = ExtendItem { item: item(1), until: START.plus_ms(900 * DAY), reason: "复议".to_owned() };
    assert_eq!(before_and_now(&cluster, |cluster| cluster.by("legal", right.clone().into()).is_ok()), [false, true]);
}

#[test]
fn a_proposal_to_lengthen_a_term_keeps_when_its_proposer_is_gone() {
    let mut cluster = cases::with_case();
    let archived =
        corrections::recorded(cluster.done("legal", cases::archive("C-1", START, Some(CaseFileTerm::Months(3)))));
    let right = CaseArchiving { date: START, term: CaseFileTerm::Months(360) };
    cluster.done("legal", corrections::propose(Mistake::Archive(id("C-1"), archived, right)));
    let is_kept = before_and_now(&cluster, |cluster| {
        revoke(cluster, "legal");
        cluster.pass(800 * DAY);
        let is_told = inboxes::of(cluster, "head").entries.iter().any(|entry| entry.kind == Kind::ApproveCorrection);
        [cluster.refusal_to_dispose(1).is_some(), is_told]
    });
    assert_eq!(is_kept, [[false; 2], [true; 2]]);
}

#[test]
fn the_evidence_of_a_case_on_offer_drops_out_of_its_disposal() {
    let mut cluster = cases::with_case();
    cluster.done("legal", cases::archive("C-1", START, Some(CaseFileTerm::Months(1))));
    cluster.pass(800 * DAY);
    cluster.done("archivist", disposals::propose(&[1]));
    cluster.pass(7 * DAY);
    cluster.done("legal", disposals::approve());
    cluster.done("head", disposals::approve());
    let (reason, document) = ("管辖".to_owned(), String::new());
    cluster.done("legal", OfferCase { case: id("C-1"), to: id("U2"), reason, document }.into());
    assert_eq!(
        before_and_now(&cluster, |cluster| cluster.by("custodian", disposals::execute()).is_ok()),
        [true, false]
    );
}
