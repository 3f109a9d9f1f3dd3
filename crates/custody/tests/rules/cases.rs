//! Cases: evidence is kept as long as the dossier (G6).

use strongroom_custody::{
    Command, Fact,
    keeping::{
        case::{
            self, ArchiveCase, BindCase, CaseFileTerm, CaseState, CloseCase, OpenCase, Outcome, ReopenCase,
            number::RenumberCase,
        },
        correction::{Mistake, ProposeCorrection},
        hold::{HoldScope, PlaceHold},
    },
    retention::{self, ReasonToKeep},
};
use strongroom_types::{Reason, UnixMillis, limits};

use crate::fixture::{Cluster, DAY, START, item_id, parse_id, small_original_seal};

pub(crate) fn open_case_command(case: &str, unit: &str) -> Command {
    Command::OpenCase(OpenCase { case: parse_id(case), unit: parse_id(unit), title: "占道经营".to_owned() })
}

pub(crate) fn bind_case_command(case: &str, items: &[u8]) -> Command {
    Command::BindCase(BindCase { case: parse_id(case), items: items.iter().map(|number| item_id(*number)).collect() })
}

pub(crate) fn archive_case_command(case: &str, date: UnixMillis, term: Option<CaseFileTerm>) -> Command {
    Command::ArchiveCase(ArchiveCase { case: parse_id(case), date, term })
}

pub(crate) fn reopen_case_command(case: &str) -> Command {
    Command::ReopenCase(ReopenCase { case: parse_id(case), reason: "appeal".to_owned() })
}

pub(crate) fn close_case_command(case: &str, outcome: Outcome) -> Command {
    Command::CloseCase(CloseCase { case: parse_id(case), outcome, reason: "decision 5".to_owned() })
}

pub(crate) fn cluster_with_case() -> Cluster {
    let mut cluster = Cluster::with_items();
    cluster.apply_ok("recorder", open_case_command("C-1", "U1"));
    cluster.apply_ok("custodian", bind_case_command("C-1", &[1]));
    cluster
}

fn retention_end(cluster: &Cluster, number: u8) -> Option<UnixMillis> {
    retention::effective_until(&cluster.reasons_to_keep(number))
}

#[test]
fn g6_an_open_case_keeps_its_items_without_end() {
    let mut cluster = cluster_with_case();
    cluster.pass_months(600);
    let refusal = cluster.refusal_to_dispose(1).expect("kept");
    assert_eq!((refusal.reason, refusal.rule.as_str()), (Reason::RetentionActive, "G6"));
    assert!(
        refusal.message.render_english().contains("C-1") && refusal.remedy.render_english().contains("case archive"),
        "{refusal:?}"
    );
    assert_eq!(cluster.refusal_to_dispose(2), None, "an item of no case is kept by its floor alone");
}

#[test]
fn g6_closing_a_case_releases_nothing_until_its_file_is_archived() {
    for outcome in Outcome::ALL {
        if outcome == Outcome::Mistaken {
            continue;
        }
        let mut cluster = cluster_with_case();
        cluster.apply_ok("legal", close_case_command("C-1", outcome));
        assert_eq!(cluster.last_record().fact_as_text(Fact::Outcome), Some(outcome.name()));
        cluster.assert_refused("legal", close_case_command("C-1", outcome), Reason::WrongState);
        assert_eq!(retention_end(&cluster, 1), None);
    }
}

#[test]
fn g6_the_term_starts_at_the_later_of_the_archive_date_and_its_entry() {
    for (date, start) in [(START.plus_ms(-900 * DAY), START), (START.plus_ms(90 * DAY), START.plus_ms(90 * DAY))] {
        let mut cluster = cluster_with_case();
        cluster.apply_ok("archivist", archive_case_command("C-1", date, Some(CaseFileTerm::Months(36))));
        assert_eq!(retention_end(&cluster, 1), Some(start.plus_months_rounded_up(36)), "{date}");
        assert_eq!(cluster.last_record().fact_as_time(Fact::Until), retention_end(&cluster, 1));
    }
}

#[test]
fn g6_archiving_takes_a_term_that_can_be() {
    let mut cluster = cluster_with_case();
    let refusal = cluster.assert_refused("legal", archive_case_command("C-1", START, None), Reason::TermMissing);
    assert_eq!(refusal.rule, "G6");
    for months in [0, 1201] {
        cluster.assert_refused(
            "legal",
            archive_case_command("C-1", START, Some(CaseFileTerm::Months(months))),
            Reason::InvalidArgument,
        );
    }
    cluster.apply_ok("legal", archive_case_command("C-1", START, Some(CaseFileTerm::Permanent)));
    assert_eq!(retention_end(&cluster, 1), None, "永久 has no end");
    cluster.assert_refused(
        "legal",
        archive_case_command("C-1", START, Some(CaseFileTerm::Months(1))),
        Reason::WrongState,
    );
}

#[test]
fn g6_a_short_term_never_goes_below_the_floor() {
    let mut cluster = cluster_with_case();
    cluster.apply_ok("legal", archive_case_command("C-1", START, Some(CaseFileTerm::Months(1))));
    assert_eq!(retention_end(&cluster, 1), Some(START.plus_months_rounded_up(6)));
}

#[test]
fn g6_a_reopened_case_keeps_again_and_archived_again_the_longest_term_counts() {
    let mut cluster = cluster_with_case();
    cluster.assert_refused("legal", reopen_case_command("C-1"), Reason::WrongState);
    cluster.apply_ok("legal", archive_case_command("C-1", START, Some(CaseFileTerm::Months(120))));
    cluster.apply_ok("unit-head", reopen_case_command("C-1"));
    assert_eq!(retention_end(&cluster, 1), None);
    cluster.pass_time_and_tick(30 * DAY);
    cluster.apply_ok("legal", archive_case_command("C-1", START, Some(CaseFileTerm::Months(12))));
    assert_eq!(
        retention_end(&cluster, 1),
        Some(START.plus_months_rounded_up(120)),
        "the earlier, longer term still counts"
    );
    let row = case::read(&cluster.rows, &parse_id("C-1")).expect("a case");
    assert_eq!((row.archives.len(), row.state), (2, CaseState::Archived));
}

#[test]
fn g6_of_several_cases_the_longest_counts_and_all_must_be_archived() {
    let mut cluster = cluster_with_case();
    cluster.apply_ok("legal", open_case_command("C-2", "U1"));
    cluster.apply_ok("legal", bind_case_command("C-2", &[1]));
    cluster.apply_ok("legal", archive_case_command("C-1", START, Some(CaseFileTerm::Months(12))));
    assert_eq!(retention_end(&cluster, 1), None, "C-2 is open");
    cluster.apply_ok("legal", archive_case_command("C-2", START, Some(CaseFileTerm::Months(24))));
    assert_eq!(retention_end(&cluster, 1), Some(START.plus_months_rounded_up(24)));
    let keepers =
        cluster.reasons_to_keep(1).into_iter().filter(|kept| matches!(kept.by, ReasonToKeep::ArchivedCase(_))).count();
    assert_eq!(keepers, 2);
}

#[test]
fn binding_is_said_once_and_can_be_said_again() {
    let mut cluster = cluster_with_case();
    cluster.apply_ok("custodian", bind_case_command("C-1", &[1, 2]));
    assert_eq!(cluster.last_record().fact_as_number(Fact::Count), Some(1), "one was bound already");
    assert_eq!(case::read(&cluster.rows, &parse_id("C-1")).expect("a case").items, 2);
}

#[test]
fn a_binding_that_cannot_be_is_refused_whole() {
    let mut cluster = cluster_with_case();
    let mut seal = small_original_seal(7, "U1");
    seal.open.description.device = parse_id("stranger");
    cluster.apply_ok("station", Command::SealOriginal(seal));
    cluster.assert_refused("legal", bind_case_command("C-1", &[]), Reason::InvalidArgument);
    cluster.assert_refused("legal", bind_case_command("C-1", &[2, 2]), Reason::InvalidArgument);
    cluster.assert_refused("legal", bind_case_command("C-1", &[2, 9]), Reason::NotFound);
    cluster.assert_refused("legal", bind_case_command("C-1", &[2, 7]), Reason::Quarantined);
    cluster.assert_refused("legal", bind_case_command("C-7", &[2]), Reason::NotFound);
    cluster.assert_refused("legal-u2", bind_case_command("C-1", &[3]), Reason::OutsideUnit);
    let many = vec![2; limits::BATCH_ITEMS_MAX + 1];
    cluster.assert_refused("legal", bind_case_command("C-1", &many), Reason::InvalidArgument);
    assert!(cluster.reasons_to_keep(2).len() == 1, "item 2 was never bound");
}

#[test]
fn a_case_is_opened_once_in_a_unit_that_there_is() {
    let mut cluster = cluster_with_case();
    cluster.assert_refused("legal", open_case_command("C-1", "U1"), Reason::AlreadyExists);
    cluster.assert_refused("legal", open_case_command("C-3", "U9"), Reason::NotFound);
    cluster.assert_refused("legal-u2", open_case_command("C-3", "U1"), Reason::OutsideUnit);
    let nameless = OpenCase { case: parse_id("C-3"), unit: parse_id("U1"), title: " ".to_owned() };
    cluster.assert_refused("legal", Command::OpenCase(nameless), Reason::FieldMissing);
    cluster.assert_refused("ops", open_case_command("C-3", "U1"), Reason::RoleNotAllowed);
}

#[test]
fn g6_a_case_that_was_opened_by_mistake_and_holds_nothing_is_closed_without_a_term() {
    let mut cluster = cluster_with_case();
    let refusal = cluster.assert_refused("legal", close_case_command("C-1", Outcome::Mistaken), Reason::WrongState);
    assert!(refusal.message.render_english().contains("items are bound"), "{refusal:?}");
    cluster.apply_ok("legal", open_case_command("C-2", "U1"));
    cluster.apply_ok("legal", close_case_command("C-2", Outcome::Mistaken));
    let refusal = cluster.assert_refused("legal", archive_case_command("C-2", START, None), Reason::WrongState);
    assert!(refusal.remedy.render_english().contains("has no file"), "{refusal:?}");
    // Whatever is bound to it all the same is kept until the case has a file.
    cluster.apply_ok("legal", bind_case_command("C-2", &[2]));
    assert_eq!(retention_end(&cluster, 2), None);
    cluster.apply_ok("legal", reopen_case_command("C-2"));
    cluster.apply_ok("legal", archive_case_command("C-2", START, Some(CaseFileTerm::Months(12))));
    assert_eq!(retention_end(&cluster, 2), Some(START.plus_months_rounded_up(12)));
}

fn renumber_case_command(case: &str, number: &str) -> Command {
    Command::RenumberCase(RenumberCase { case: parse_id(case), number: parse_id(number), reason: "笔误".to_owned() })
}

#[test]
fn g6_a_wrong_case_number_is_corrected_and_everything_of_the_case_goes_along() {
    let mut cluster = cluster_with_case();
    let scope = HoldScope { cases: vec![parse_id("C-1")], ..HoldScope::default() };
    let (authority, reason) = ("法院".to_owned(), "诉讼".to_owned());
    let hold = PlaceHold { hold: parse_id("H-1"), authority, document: String::new(), reason, scope };
    cluster.apply_ok("legal", Command::PlaceHold(Box::new(hold)));
    cluster.apply_ok("legal", renumber_case_command("C-1", "C-7"));
    let record = cluster.last_record();
    assert_eq!((record.fact_as_text(Fact::Case), record.fact_as_text(Fact::After)), (Some("C-1"), Some("C-7")));
    assert_eq!(
        (record.fact_as_text(Fact::ReasonGiven), record.items.as_slice()),
        (Some("笔误"), [item_id(1)].as_slice())
    );

    let row = case::read(&cluster.rows, &parse_id("C-7")).expect("a case");
    assert_eq!((row.items, row.formers[0].number.as_str(), row.formers[0].by.as_str()), (1, "C-1", "legal"));
    let keepers: Vec<_> = cluster.reasons_to_keep(1).into_iter().map(|kept| kept.by).collect();
    assert!(keepers.contains(&ReasonToKeep::OpenCase(parse_id("C-7"))), "{keepers:?}");
    assert!(
        keepers.contains(&ReasonToKeep::Hold(parse_id("H-1"), "法院".to_owned())),
        "a hold on the case still covers it: {keepers:?}"
    );
    let refusal = cluster.assert_refused("legal", bind_case_command("C-1", &[2]), Reason::NotFound);
    assert!(refusal.message.render_english().contains("has the number C-7"), "{refusal:?}");

    // The number is free for the case that really has it, and what is bound there has nothing to do with the other.
    cluster.apply_ok("legal", open_case_command("C-1", "U1"));
    cluster.apply_ok("legal", bind_case_command("C-1", &[2]));
    cluster.apply_ok("legal", archive_case_command("C-7", START, Some(CaseFileTerm::Months(12))));
    cluster.apply_ok("legal", bind_case_command("C-7", &[2]));
    let of = |number| cluster.reasons_to_keep(number).into_iter().map(|kept| kept.by).collect::<Vec<_>>();
    assert!(
        !of(1).contains(&ReasonToKeep::OpenCase(parse_id("C-1")))
            && of(2).contains(&ReasonToKeep::OpenCase(parse_id("C-1")))
    );
}

#[test]
fn g6_a_case_number_is_not_corrected_to_one_that_is_taken_or_while_something_else_names_it() {
    let mut cluster = cluster_with_case();
    cluster.apply_ok("legal", open_case_command("C-2", "U1"));
    let refusal = cluster.assert_refused("legal", renumber_case_command("C-1", "C-2"), Reason::AlreadyExists);
    assert!(refusal.remedy.render_english().contains("case bind C-2"), "{refusal:?}");
    cluster.assert_refused("legal", renumber_case_command("C-1", "C-1"), Reason::AlreadyExists);
    cluster.assert_refused("legal", renumber_case_command("C-9", "C-8"), Reason::NotFound);
    cluster.assert_refused("legal-u2", renumber_case_command("C-1", "C-8"), Reason::OutsideUnit);
    cluster.assert_refused("custodian", renumber_case_command("C-1", "C-8"), Reason::RoleNotAllowed);
    let unsaid = RenumberCase { case: parse_id("C-1"), number: parse_id("C-8"), reason: " ".to_owned() };
    cluster.assert_refused("legal", Command::RenumberCase(unsaid), Reason::FieldMissing);
    let mistake = Mistake::Binding(parse_id("C-1"), item_id(1));
    cluster.apply_ok("legal", Command::ProposeCorrection(ProposeCorrection { mistake, reason: "x".to_owned() }));
    let refusal = cluster.assert_refused("legal", renumber_case_command("C-1", "C-8"), Reason::WrongState);
    assert!(refusal.message.render_english().contains("correction COR-1 names case C-1"), "{refusal:?}");
}
