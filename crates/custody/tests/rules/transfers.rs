//! Cases change hands by a receipt of two sides, and nothing is kept for less because of it.

use strongroom_custody::{
    Answer, Command, Fact,
    base::step::RoleStepRow,
    ingest::label::LabelItem,
    keeping::{
        case::{self, ArchiveCase, CaseFileTerm, CloseCase, Outcome},
        hold::{HoldScope, PlaceHold},
        transfer::{AnswerCase, CASE_OFFERS, OfferCase, TransferAnswer, TransferRow, TransferState, offers_of_case},
    },
    organisation::{
        register::RegisterPrincipal,
        unit_change::{ApproveUnitChange, ProposeUnitChange, UnitChange},
    },
    retention::{self, ProfileChangeCause, ReasonToKeep},
};
use strongroom_profile::{act::Act, acts::RequestAct};
use strongroom_types::{Reason, RecordSeq, Role, limits};

use crate::{
    cases::{bind_case_command, open_case_command},
    fixture::{Cluster, DAY, START, item_id, key_hash_of, parse_id, submit_command, unit_id},
    golden,
};

fn offer(case: &str, to: &str) -> Command {
    Command::OfferCase(OfferCase {
        case: parse_id(case),
        to: unit_id(to),
        reason: "管辖变更".to_owned(),
        document: "移字〔2026〕3号".to_owned(),
    })
}

/// Offers a case; the record by which it is taken.
#[track_caller]
pub(crate) fn submit_offer(cluster: &mut Cluster, name: &str, case: &str, to: &str) -> RecordSeq {
    match cluster.apply_ok(name, offer(case, to)) {
        Answer::Recorded(seq) => seq,
        other => panic!("{other:?}"),
    }
}

pub(crate) fn accept_offer_command(case: &str, offer: RecordSeq) -> Command {
    Command::AnswerCase(AnswerCase { case: parse_id(case), offer, declined: None })
}

fn decline(case: &str, offer: RecordSeq) -> Command {
    Command::AnswerCase(AnswerCase { case: parse_id(case), offer, declined: Some("材料不全".to_owned()) })
}

fn label(number: u8) -> Command {
    Command::LabelItem(LabelItem { item: item_id(number), name: "place".to_owned(), value: "gate".to_owned() })
}

fn close(case: &str) -> Command {
    Command::CloseCase(CloseCase {
        case: parse_id(case),
        outcome: Outcome::Transferred,
        reason: "decision 5".to_owned(),
    })
}

fn archive_case_as_archivist(cluster: &mut Cluster, case: &str) {
    let archive = ArchiveCase { case: parse_id(case), date: START, term: Some(CaseFileTerm::Months(1)) };
    cluster.apply_ok("archivist", Command::ArchiveCase(archive));
}

/// C-1 of U1 with item 1, under `dev` (6 months); U2 is under `strict` (12), U3 under `unset`, U4 under `dev`.
fn with_case() -> Cluster {
    let mut cluster = Cluster::with_items();
    for (name, role, of) in [
        ("head-u1", Role::UnitHead, "U1"),
        ("head-u2", Role::UnitHead, "U2"),
        ("rec-u2", Role::Recorder, "U2"),
        ("head-u3", Role::UnitHead, "U3"),
        ("head-u4", Role::UnitHead, "U4"),
        ("rec-u4", Role::Recorder, "U4"),
    ] {
        let register = RegisterPrincipal {
            principal: parse_id(name),
            key: key_hash_of(name),
            roles: vec![role],
            unit: Some(unit_id(of)),
        };
        cluster.apply_ok("security", Command::RegisterPrincipal(register));
    }
    cluster.apply_ok("head-u1", open_case_command("C-1", "U1"));
    cluster.apply_ok("head-u1", bind_case_command("C-1", &[1]));
    cluster
}

fn unit_owning_case(cluster: &Cluster) -> String {
    case::read(&cluster.rows, &parse_id("C-1")).expect("a case").unit.to_string()
}

#[test]
fn b10_the_giver_keeps_a_case_until_the_receiver_takes_it() {
    let mut cluster = with_case();
    let seq = submit_offer(&mut cluster, "head-u1", "C-1", "U4");
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_text(Fact::Case)), (Act::CaseOffer, Some("C-1")));
    assert_eq!((record.fact_as_text(Fact::Unit), record.fact_as_text(Fact::ToUnit)), (Some("U1"), Some("U4")));
    assert_eq!((record.fact_as_number(Fact::Count), record.fact_as_text(Fact::Role)), (Some(1), Some("unit-head")));
    assert_eq!(unit_owning_case(&cluster), "U1");
    cluster.assert_refused("head-u4", close("C-1"), Reason::OutsideUnit);
    cluster.assert_refused("head-u4", label(1), Reason::OutsideUnit);
    cluster.apply_ok("head-u1", bind_case_command("C-1", &[2]));

    cluster.apply_ok("head-u4", accept_offer_command("C-1", seq));
    let record = cluster.last_record();
    assert_eq!((record.act, record.fact_as_text(Fact::State)), (Act::CaseAccept, Some("taken")));
    assert_eq!((record.fact_as_number(Fact::Count), record.fact_as_number(Fact::Proposal)), (Some(2), Some(seq.0)));
    assert_eq!(record.fact_as_text(Fact::Profile), Some("dev@1"));
    assert_eq!(unit_owning_case(&cluster), "U4");
    cluster.assert_refused("head-u1", close("C-1"), Reason::OutsideUnit);
    cluster.apply_ok("head-u4", close("C-1"));
    let told = offers_of_case(&cluster.rows, &parse_id("C-1")).expect("reads");
    let [transfer] = told.as_slice() else { panic!("{told:?}") };
    let receipt = transfer.state.receipt().expect("a receipt");
    assert_eq!((transfer.items, receipt.items), (1, 2), "each side signed for what was bound when it signed");
    assert_eq!((transfer.offered.by.as_str(), receipt.taken.by.as_str()), ("head-u1", "head-u4"));
    assert!(CASE_OFFERS.read(&cluster.rows, &parse_id("C-1")).expect("reads").is_none());
}

#[test]
fn b10_who_takes_a_case_reaches_its_items_and_who_made_them_still_does() {
    let mut cluster = with_case();
    let before = cluster.item_row(1);
    let seq = submit_offer(&mut cluster, "head-u1", "C-1", "U4");
    cluster.apply_ok("head-u4", accept_offer_command("C-1", seq));
    for name in ["head-u4", "rec-u4", "head-u1"] {
        cluster.apply_ok(name, label(1));
    }
    cluster.assert_refused("head-u4", label(2), Reason::OutsideUnit);
    cluster.assert_refused("rec-u2", label(1), Reason::OutsideUnit);
    let held = PlaceHold {
        hold: parse_id("H-1"),
        authority: "检察院".to_owned(),
        document: String::new(),
        reason: "inquiry".to_owned(),
        scope: HoldScope { items: vec![item_id(1)], ..HoldScope::default() },
    };
    cluster.apply_ok("head-u4", Command::PlaceHold(Box::new(held)));
    cluster.submit_request("rec-u4", submit_command(RequestAct::View, &[1], &[("reason", "复核"), ("viewer", "李")]));
    let after = cluster.item_row(1);
    assert_eq!((after.description, after.retention), (before.description, before.retention), "no item is rewritten");
    // The case goes on, and with it the way to its items.
    let seq = submit_offer(&mut cluster, "head-u4", "C-1", "U2");
    cluster.apply_ok("head-u2", accept_offer_command("C-1", seq));
    cluster.apply_ok("rec-u2", label(1));
    cluster.assert_refused("rec-u4", label(1), Reason::OutsideUnit);
}

#[test]
fn c5_binding_alone_opens_no_way_to_another_units_items() {
    let mut cluster = with_case();
    cluster.apply_ok("head-u4", open_case_command("C-4", "U4"));
    cluster.apply_ok("legal", bind_case_command("C-4", &[2]));
    cluster.assert_refused("head-u4", label(2), Reason::OutsideUnit);
}

#[test]
fn b10_what_cannot_be_is_refused_with_what_would_mend_it() {
    let mut cluster = with_case();
    cluster.assert_refused("head-u4", offer("C-1", "U4"), Reason::OutsideUnit);
    cluster.assert_refused("head-u1", offer("C-1", "U1"), Reason::InvalidArgument);
    cluster.assert_refused("head-u1", offer("C-1", "U9"), Reason::NotFound);
    cluster.assert_refused("head-u1", offer("C-9", "U4"), Reason::NotFound);
    let refusal = cluster.assert_refused("head-u4", accept_offer_command("C-1", RecordSeq(1)), Reason::WrongState);
    assert!(refusal.remedy.render_english().contains("case transfer"), "{refusal:?}");
    let seq = submit_offer(&mut cluster, "head-u1", "C-1", "U4");
    let refusal = cluster.assert_refused("head-u1", offer("C-1", "U2"), Reason::WrongState);
    assert!(
        refusal.message.render_english().contains("U4")
            && refusal.message.render_english().contains(&format!("record {seq}")),
        "{refusal:?}"
    );
    cluster.assert_refused("head-u4", accept_offer_command("C-1", RecordSeq(seq.0 + 1)), Reason::WrongState);
    cluster.assert_refused("head-u2", accept_offer_command("C-1", seq), Reason::OutsideUnit);
    cluster.assert_refused("head-u1", accept_offer_command("C-1", seq), Reason::OutsideUnit);
    cluster.assert_refused("head-u2", decline("C-1", seq), Reason::OutsideUnit);
    assert_eq!(unit_owning_case(&cluster), "U1");
    // Somebody of the whole agency speaks for either side, and not for both.
    cluster.apply_ok("head-u1", decline("C-1", seq));
    let seq = submit_offer(&mut cluster, "legal", "C-1", "U4");
    assert_eq!(cluster.assert_refused("legal", accept_offer_command("C-1", seq), Reason::SamePerson).rule, "B10");
    let mut empty = decline("C-1", seq);
    if let Command::AnswerCase(answer) = &mut empty {
        answer.declined = Some(" ".to_owned());
    }
    cluster.assert_refused("head-u4", empty, Reason::FieldMissing);
    cluster.apply_ok("head-u4", decline("C-1", seq));
    assert_eq!(cluster.last_record().fact_as_text(Fact::State), Some("declined"));
    assert_eq!(unit_owning_case(&cluster), "U1", "what is declined stays");
    cluster.assert_refused("head-u4", accept_offer_command("C-1", seq), Reason::WrongState);
    let told = offers_of_case(&cluster.rows, &parse_id("C-1")).expect("reads");
    assert_eq!(told.iter().map(|row| row.state.name()).collect::<Vec<_>>(), ["declined", "declined"]);
}

#[test]
fn g3_between_profiles_the_longer_retention_wins_and_stays_when_the_case_moves_on() {
    let mut cluster = with_case();
    let mut apart = cluster.clone();
    archive_case_as_archivist(&mut apart, "C-1");
    let own = retention::effective_until(&apart.reasons_to_keep(1)).expect("an end");
    let strict = retention::effective_until(&cluster.reasons_to_keep(3)).expect("an end of an item of U2");
    assert!(strict > own, "the receiver's floor is the longer one");
    let seq = submit_offer(&mut cluster, "head-u1", "C-1", "U2");
    cluster.apply_ok("head-u2", accept_offer_command("C-1", seq));
    let seq = submit_offer(&mut cluster, "head-u2", "C-1", "U4");
    cluster.apply_ok("head-u4", accept_offer_command("C-1", seq));
    archive_case_as_archivist(&mut cluster, "C-1");
    assert_eq!(retention::effective_until(&cluster.reasons_to_keep(1)), Some(strict));
    let with = |kept: retention::KeptUntil| match kept.by {
        ReasonToKeep::Taken(ProfileChangeCause::Case(case), profile) => Some((case.to_string(), profile.to_string())),
        _ => None,
    };
    let with: Vec<_> = cluster.reasons_to_keep(1).into_iter().filter_map(with).collect();
    assert_eq!(with, [("C-1".to_owned(), "strict".to_owned())], "its own profile is no further one");
    assert_eq!(retention::effective_until(&cluster.reasons_to_keep(2)), Some(own), "what is not bound is not touched");
    cluster.pass_months(7);
    let refusal = cluster.refusal_to_dispose(1).expect("kept");
    assert_eq!((refusal.reason, refusal.rule.as_str()), (Reason::RetentionActive, "G3"));
    assert!(
        refusal.message.render_english().contains("strict") && refusal.message.render_english().contains("C-1"),
        "{refusal:?}"
    );
    cluster.pass_months(7);
    assert_eq!(cluster.refusal_to_dispose(1), None);
}

#[test]
fn g3_a_receiver_without_a_floor_keeps_without_end_and_a_shorter_one_shortens_nothing() {
    let mut cluster = with_case();
    let seq = submit_offer(&mut cluster, "head-u1", "C-1", "U3");
    cluster.apply_ok("head-u3", accept_offer_command("C-1", seq));
    archive_case_as_archivist(&mut cluster, "C-1");
    assert_eq!(retention::effective_until(&cluster.reasons_to_keep(1)), None);
    assert_eq!(cluster.refusal_to_dispose(1).expect("kept").reason, Reason::FloorUnspecified);

    let mut cluster = with_case();
    cluster.apply_ok("head-u2", open_case_command("C-2", "U2"));
    cluster.apply_ok("head-u2", bind_case_command("C-2", &[3]));
    archive_case_as_archivist(&mut cluster, "C-2");
    let before = retention::effective_until(&cluster.reasons_to_keep(3));
    let seq = submit_offer(&mut cluster, "head-u2", "C-2", "U1");
    cluster.apply_ok("head-u1", accept_offer_command("C-2", seq));
    assert_eq!(retention::effective_until(&cluster.reasons_to_keep(3)), before);
}

#[test]
fn b10_an_offer_to_a_unit_that_ends_is_its_successors_to_take() {
    let mut cluster = with_case();
    let seq = submit_offer(&mut cluster, "head-u1", "C-1", "U4");
    let change = UnitChange::Abolish(unit_id("U4"), unit_id("U2"));
    let propose = ProposeUnitChange { change, from: None, basis: "编办".to_owned() };
    let Answer::Recorded(proposal) = cluster.apply_ok("security", Command::ProposeUnitChange(Box::new(propose))) else {
        panic!("no record");
    };
    cluster.apply_ok("head", Command::ApproveUnitChange(ApproveUnitChange { proposal }));
    cluster.pass_time_and_tick(DAY);
    cluster.assert_refused("head-u3", accept_offer_command("C-1", seq), Reason::OutsideUnit);
    cluster.apply_ok("head-u2", accept_offer_command("C-1", seq));
    assert_eq!(unit_owning_case(&cluster), "U2");
    cluster.apply_ok("head-u4", close("C-1"));
}

#[test]
fn a_case_is_offered_so_often_and_no_more() {
    let mut cluster = with_case();
    for _ in 0..limits::CASE_TRANSFERS_MAX {
        let seq = submit_offer(&mut cluster, "head-u1", "C-1", "U4");
        cluster.apply_ok("head-u4", decline("C-1", seq));
    }
    let refusal = cluster.assert_refused("head-u1", offer("C-1", "U4"), Reason::InvalidArgument);
    assert!(refusal.message.render_english().contains("at most"), "{refusal:?}");
}

#[test]
fn rows_are_stored_as_they_always_were() {
    let step = |by: &str, seq| RoleStepRow { by: parse_id(by), role: Role::UnitHead, at: START, seq: RecordSeq(seq) };
    let receipt = || TransferAnswer { taken: step("head-u4", 9), items: 2, profile: parse_id("strict"), version: 3 };
    let row = |state| TransferRow {
        case: parse_id("C-1"),
        from: unit_id("U1"),
        to: unit_id("U4"),
        reason: "管辖变更".to_owned(),
        document: "移字〔2026〕3号".to_owned(),
        items: 1,
        offered: step("head-u1", 8),
        state,
    };
    let declined = TransferState::Declined(step("head-u4", 9), "材料不全".to_owned());
    let lines = vec![
        golden::round_trip_hex_line("case_offers", &row(TransferState::Offered)),
        golden::round_trip_hex_line("case_transfers taken", &row(TransferState::Taken(receipt()))),
        golden::round_trip_hex_line("case_transfers declined", &row(declined)),
        golden::round_trip_hex_line("case_transfers divided", &row(TransferState::Divided(receipt()))),
    ];
    golden::assert_matches_file("transfers", lines);
}
