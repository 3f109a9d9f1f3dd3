//! Holds: nothing they cover is disposed of, whatever else has ended, until two offices say so.

use strongroom_custody::{
    Answer, Command,
    ingest::label::LabelItem,
    item::query::HoldQuery,
    keeping::hold::{self, HoldRow, HoldScope, HoldState, PlaceHold, ReleaseHold},
    retention::ReasonToKeep,
};
use strongroom_types::{Reason, limits};

use crate::{
    cases::{archive_case_command, bind_case_command, cluster_with_case, open_case_command},
    fixture::{Cluster, DAY, START, fields, item_id, parse_id, small_original_seal},
};
use strongroom_custody::keeping::case::CaseFileTerm;

pub(crate) fn place_hold_command(name: &str, scope: HoldScope) -> Command {
    Command::PlaceHold(Box::new(PlaceHold {
        hold: parse_id(name),
        authority: "公安局".to_owned(),
        document: "公函 3 号".to_owned(),
        reason: "inquiry".to_owned(),
        scope,
    }))
}

pub(crate) fn hold_on_items(name: &str, items: &[u8]) -> Command {
    let items = items.iter().map(|number| item_id(*number)).collect();
    place_hold_command(name, HoldScope { items, ..HoldScope::default() })
}

pub(crate) fn hold_on_case(name: &str, case: &str) -> Command {
    place_hold_command(name, HoldScope { cases: vec![parse_id(case)], ..HoldScope::default() })
}

pub(crate) fn hold_on_query(name: &str, query: HoldQuery) -> Command {
    place_hold_command(name, HoldScope { queries: vec![query], ..HoldScope::default() })
}

pub(crate) fn release(name: &str) -> Command {
    Command::ReleaseHold(ReleaseHold { hold: parse_id(name), reason: "inquiry ended".to_owned() })
}

fn hold_row_from_answer(answer: Answer) -> HoldRow {
    match answer {
        Answer::Hold(row, _) => *row,
        other => panic!("no hold but {other:?}"),
    }
}

/// A hold on one clip of a visit is on the visit, unless somebody says that it is on the clip.
#[test]
fn g3_a_hold_on_an_item_covers_everything_of_its_activity() {
    let mut cluster = Cluster::with_items();
    let scope = |whole_activities| HoldScope { items: vec![item_id(1)], whole_activities, ..HoldScope::default() };
    cluster.apply_ok("legal", place_hold_command("H-1", scope(false)));
    assert_eq!([1, 2].map(|number| is_held(&cluster, number)), [true, false]);
    let widened = hold_row_from_answer(cluster.apply_ok("legal", place_hold_command("H-1", scope(true))));
    assert_eq!((widened.items, widened.activities), (1, 1));
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(6, "U1")));
    assert_eq!([1, 2, 6].map(|number| is_held(&cluster, number)), [true; 3], "also what is uploaded later");
    cluster.apply_ok("legal", release("H-1"));
    cluster.apply_ok("head", release("H-1"));
    assert_eq!([1, 2, 6].map(|number| is_held(&cluster, number)), [false; 3]);
}

pub(crate) fn is_held(cluster: &Cluster, number: u8) -> bool {
    let held = cluster.reasons_to_keep(number).iter().any(|kept| matches!(kept.by, ReasonToKeep::Hold(..)));
    let refused = cluster.refusal_to_dispose(number).map(|refusal| refusal.reason) == Some(Reason::HoldActive);
    assert_eq!(held && !cluster.item_row(number).quarantined, refused, "only a quarantine is named before a hold");
    held
}

#[test]
fn a_hold_beats_everything_else() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("legal", hold_on_items("H-1", &[1, 5]));
    cluster.pass_months(1100);
    assert!(is_held(&cluster, 1) && is_held(&cluster, 5) && !is_held(&cluster, 2));
    assert!(cluster.refusal_to_dispose(1).expect("held").message.render_english().contains("公安局"));
}

#[test]
fn a_hold_on_a_case_covers_what_is_bound_later_and_needs_no_second_command() {
    let mut cluster = cluster_with_case();
    cluster.apply_ok("unit-head", hold_on_case("H-1", "C-1"));
    cluster.apply_ok("custodian", bind_case_command("C-1", &[2]));
    assert!(is_held(&cluster, 1) && is_held(&cluster, 2));
    cluster.apply_ok("legal", archive_case_command("C-1", START, Some(CaseFileTerm::Months(1))));
    cluster.pass_months(24);
    assert!(is_held(&cluster, 1), "the archived case's term is over, the hold is not");
}

#[test]
fn a_hold_by_query_covers_what_is_sealed_later() {
    let mut cluster = Cluster::with_own_items();
    cluster.apply_ok("legal", hold_on_query("H-1", HoldQuery { unit: Some(parse_id("U1")), ..HoldQuery::default() }));
    cluster.apply_ok("station", Command::SealOriginal(small_original_seal(6, "U1")));
    cluster.apply_ok("station", Command::SealOriginal(crate::fixture::own_camera_seal_command(7, "U4")));
    assert!(is_held(&cluster, 1) && is_held(&cluster, 6));
    assert!(!is_held(&cluster, 3) && !is_held(&cluster, 7));
}

#[test]
fn conditions_of_a_query_must_all_be_met() {
    let all = HoldQuery {
        text: String::new(),
        unit: Some(parse_id("U1")),
        device: Some(parse_id("D1")),
        activity: Some(parse_id("A-7")),
        labels: fields(&[("place", "north gate")]),
        from: Some(START.plus_ms(-DAY)),
        to: Some(START.plus_ms(DAY)),
    };
    let cluster = Cluster::with_items();
    let covers = |query: &HoldQuery| query.covers_item(&cluster.rows, &cluster.item_row(1)).expect("reads");
    assert!(covers(&all));
    for query in [
        HoldQuery { unit: Some(parse_id("U2")), ..all.clone() },
        HoldQuery { device: Some(parse_id("D2")), ..all.clone() },
        HoldQuery { activity: Some(parse_id("A-8")), ..all.clone() },
        HoldQuery { labels: fields(&[("place", "south gate")]), ..all.clone() },
        HoldQuery { labels: fields(&[("officer", "north gate")]), ..all.clone() },
        HoldQuery { from: Some(START.plus_ms(1)), ..all.clone() },
        HoldQuery { to: Some(START.plus_ms(-DAY)), ..all },
    ] {
        assert!(!covers(&query), "{query:?}");
    }
}

#[test]
fn no_later_label_takes_an_item_out_of_a_hold() {
    let mut cluster = Cluster::with_items();
    let query = HoldQuery { labels: fields(&[("place", "north gate")]), ..HoldQuery::default() };
    cluster.apply_ok("legal", hold_on_query("H-1", query));
    let label = LabelItem { item: item_id(1), name: "place".to_owned(), value: "elsewhere".to_owned() };
    cluster.apply_ok("recorder", Command::LabelItem(label));
    assert!(is_held(&cluster, 1));
}

#[test]
fn a_wrong_device_clock_takes_nothing_out_of_a_hold_by_time() {
    let mut cluster = Cluster::new();
    let mut seal = small_original_seal(1, "U1");
    // The device says 2099; it was sealed in 2026.
    seal.open.description.recorded_start = "2099-01-01T00:00:00".parse().expect("a time");
    seal.open.description.recorded_end = seal.open.description.recorded_start;
    cluster.apply_ok("station", Command::SealOriginal(seal));
    let (from, to) = (Some(START.plus_ms(-DAY)), Some(START.plus_ms(DAY)));
    cluster.apply_ok("legal", hold_on_query("H-1", HoldQuery { from, to, ..HoldQuery::default() }));
    assert!(is_held(&cluster, 1));
}

#[test]
fn two_offices_release_a_hold_and_only_that_one() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("legal", hold_on_items("H-1", &[1]));
    cluster.apply_ok("legal", hold_on_items("H-2", &[1]));
    cluster.assert_refused("custodian", release("H-1"), Reason::RoleNotAllowed);
    let first = hold_row_from_answer(cluster.apply_ok("legal", release("H-1")));
    assert!(matches!(first.state, HoldState::Releasing(..)) && first.is_in_force());
    assert_eq!(crate::fixture::english(&hold::describe_missing_releases(&first)), ["release by head"]);
    cluster.assert_refused("legal", release("H-1"), Reason::SamePerson);
    let refusal = cluster.assert_refused("legal-2", release("H-1"), Reason::ApprovalMissing);
    assert!(refusal.remedy.render_english().contains("head"), "{refusal:?}");
    let second = hold_row_from_answer(cluster.apply_ok("head", release("H-1")));
    assert!(!second.is_in_force());
    assert!(is_held(&cluster, 1), "H-2 goes on");
    cluster.assert_refused("head", release("H-1"), Reason::WrongState);
    cluster.apply_ok("head", release("H-2"));
    cluster.apply_ok("legal-2", release("H-2"));
    assert!(!is_held(&cluster, 1));
}

#[test]
fn a_first_step_that_nobody_followed_for_a_month_counts_no_more() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("legal", hold_on_items("H-1", &[1]));
    cluster.apply_ok("legal", release("H-1"));
    cluster.pass_time_and_tick(limits::SECOND_STEP_MS);
    cluster.apply_ok("head", release("H-1"));
    assert!(is_held(&cluster, 1), "the head's step is the first of two again");
    cluster.apply_ok("legal", release("H-1"));
    assert!(!is_held(&cluster, 1));
}

#[test]
fn a_released_hold_by_query_covers_nothing_and_frees_its_place() {
    let mut cluster = Cluster::with_items();
    let query = HoldQuery { device: Some(parse_id("D1")), ..HoldQuery::default() };
    for count in 0..limits::QUERY_HOLDS_MAX {
        cluster.apply_ok("legal", hold_on_query(&format!("H-{count}"), query.clone()));
    }
    cluster.assert_refused("legal", hold_on_query("one more", query.clone()), Reason::WrongState);
    cluster.apply_ok("legal", release("H-7"));
    cluster.apply_ok("head", release("H-7"));
    cluster.apply_ok("legal", hold_on_query("one more", query));
}

#[test]
fn a_hold_is_widened_under_its_name_and_its_authority() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("legal", hold_on_items("H-1", &[1]));
    let wider = hold_row_from_answer(cluster.apply_ok("head", hold_on_items("H-1", &[1, 2])));
    assert_eq!(wider.items, 2);
    assert!(is_held(&cluster, 2));
    let mut other = PlaceHold {
        hold: parse_id("H-1"),
        authority: "检察院".to_owned(),
        document: String::new(),
        reason: "another".to_owned(),
        scope: HoldScope { items: vec![item_id(3)], ..HoldScope::default() },
    };
    cluster.assert_refused("legal", Command::PlaceHold(Box::new(other.clone())), Reason::AlreadyExists);
    cluster.apply_ok("legal", release("H-1"));
    cluster.apply_ok("head", release("H-1"));
    other.authority = "公安局".to_owned();
    cluster.assert_refused("legal", Command::PlaceHold(Box::new(other)), Reason::AlreadyExists);
}

#[test]
fn what_was_added_after_the_first_step_is_not_released_by_one_office() {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("legal", hold_on_items("H-1", &[1]));
    cluster.apply_ok("legal", release("H-1"));
    cluster.apply_ok("legal", hold_on_items("H-1", &[2]));
    cluster.apply_ok("head", release("H-1"));
    assert!(is_held(&cluster, 2));
    cluster.apply_ok("legal", release("H-1"));
    assert!(!is_held(&cluster, 2));
}

#[test]
fn a_hold_that_cannot_be_is_refused() {
    let mut cluster = Cluster::with_items();
    let query = HoldQuery::default;
    for (by, command, reason) in [
        ("legal", place_hold_command("H-1", HoldScope::default()), Reason::InvalidArgument),
        ("legal", hold_on_items("H-1", &[1, 1]), Reason::InvalidArgument),
        ("legal", hold_on_items("H-1", &[9]), Reason::NotFound),
        ("legal", hold_on_case("H-1", "C-9"), Reason::NotFound),
        ("legal", hold_on_query("H-1", query()), Reason::InvalidArgument),
        (
            "legal",
            hold_on_query("H-1", HoldQuery { from: Some(START), to: Some(START), ..query() }),
            Reason::InvalidArgument,
        ),
        ("legal-u2", hold_on_items("H-1", &[1]), Reason::OutsideUnit),
        ("legal-u2", hold_on_query("H-1", HoldQuery { device: Some(parse_id("D1")), ..query() }), Reason::OutsideUnit),
        ("ops", hold_on_items("H-1", &[1]), Reason::RoleNotAllowed),
        ("legal", release("H-1"), Reason::NotFound),
    ] {
        cluster.assert_refused(by, command, reason);
    }
    cluster.apply_ok("legal-u2", hold_on_query("H-1", HoldQuery { unit: Some(parse_id("U2")), ..query() }));
    cluster.apply_ok("head", hold_on_items("H-2", &[1]));
    cluster.assert_refused("legal-u2", hold_on_items("H-2", &[3]), Reason::OutsideUnit);
    cluster.apply_ok("legal-u2", open_case_command("C-2", "U2"));
}
