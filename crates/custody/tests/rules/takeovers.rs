//! Footage of an old store: who may bring it, from when it is kept, and that it changes no report of the past.

use strongroom_custody::{
    Answer, Command,
    field::{activity, unassigned},
    ingest::quarantine::ReleaseQuarantine,
    ingest::takeover::{BackdateTakeover, FinishTakeover, OpenTakeover},
    inspection::draw::count::PopulationWalk,
    item::{Description, query::HoldQuery},
    keeping::case::{self, number::RenumberCase},
    organisation::disown::DisownDecision,
};
use strongroom_types::{
    Reason, Sha256Digest, UnixMillis,
    media_facts::{Finding, MediaFacts, Source},
    takeover::{CASE, NAME, OFFICER},
};

use crate::{
    cases,
    devices::cluster_with_device_accepted,
    disposals,
    fixture::{Cluster, DAY, HOUR, START, fields, item_id, parse_id, small_original_seal},
};

const LONG_AGO: UnixMillis = UnixMillis(START.0 - 1400 * DAY);

pub(crate) fn open(custodian: &str) -> Command {
    OpenTakeover {
        name: "old".to_owned(), system: "原执法记录仪平台".to_owned(), custodian: parse_id(custodian)
    }
    .into()
}

fn backdate_takeover_command() -> Command {
    BackdateTakeover { name: "old".to_owned(), reason: "原系统时间可靠".to_owned() }.into()
}

pub(crate) fn seal_taken_over_file_command(
    number: u8,
    camera: &str,
    start_source: Source,
    claims: &[(&str, &str)],
) -> Command {
    let mut seal = small_original_seal(number, "U1");
    seal.open.description = Description {
        device: parse_id(camera),
        recorded_start: LONG_AGO,
        recorded_end: LONG_AGO.plus_ms(HOUR),
        activity: None,
        labels: fields(&[&[(NAME, "old"), (OFFICER, "张三")][..], claims].concat()),
        facts: Some(MediaFacts { start_source, findings: [Finding::TakenOver].into(), ..MediaFacts::UNKNOWN }.into()),
        ..seal.open.description
    };
    Command::SealOriginal(seal)
}

fn cluster_with_open_takeover() -> Cluster {
    let mut cluster = cluster_with_device_accepted();
    cluster.apply_ok("legal", open("custodian"));
    cluster
}

#[test]
fn only_the_custodian_of_an_open_takeover_brings_old_footage() {
    let old = |number| seal_taken_over_file_command(number, "GONE-1", Source::Typed, &[]);
    let mut cluster = cluster_with_device_accepted();
    cluster.assert_refused("custodian", old(9), Reason::NotFound);
    cluster.assert_refused("custodian", open("custodian"), Reason::RoleNotAllowed);
    cluster.assert_refused("legal", open("recorder"), Reason::InvalidArgument);
    cluster.apply_ok("legal", open("custodian"));
    cluster.assert_refused("station", old(9), Reason::NotYourStep);
    cluster.assert_refused("custodian-2", old(9), Reason::NotYourStep);
    cluster.apply_ok("custodian", old(9));
    assert!(!cluster.item_row(9).quarantined, "its camera is long gone");

    let (name, report) = ("old".to_owned(), Sha256Digest::new([1; 32]));
    let finish = FinishTakeover { name, report, taken: 1, different: 0, missing: 0, not_taken: 0, not_in_index: 0 };
    cluster.apply_ok("custodian", finish.into());
    cluster.assert_refused("custodian", old(10), Reason::NotFound);
    cluster.assert_refused("legal", open("custodian"), Reason::AlreadyExists);
}

#[test]
fn old_footage_is_not_late_names_no_holder_of_today_and_keeps_its_case() {
    let mut cluster = cluster_with_open_takeover();
    cluster.apply_ok("custodian", seal_taken_over_file_command(9, "D1", Source::Typed, &[(CASE, "城管罚〔2022〕7号")]));
    let row = cluster.item_row(9);
    assert_eq!(row.findings, [Finding::TakenOver.name()]);
    assert!(unassigned::status_if_unassigned(&cluster.rows, item_id(9), &row, cluster.wall).expect("reads").is_none());
    assert_eq!(activity::item_times(&cluster.rows, item_id(9)).expect("reads").user, None);
    assert_eq!(
        case::all_bindings_of_item(&cluster.rows, item_id(9)).expect("reads")[0].0.id,
        parse_id("城管罚〔2022〕7号")
    );
    cluster.pass_months(12);
    assert!(cluster.refusal_to_dispose(9).is_some(), "its case is open");
}

#[test]
fn retention_counts_from_the_recording_only_under_two_signatures_and_never_ends_in_90_days() {
    let mut cluster = cluster_with_open_takeover();
    cluster.apply_ok("legal", backdate_takeover_command());
    cluster.apply_as("legal-2", backdate_takeover_command()).expect_err("the second signature is of the other office");
    cluster.apply_ok("custodian", seal_taken_over_file_command(9, "D1", Source::Typed, &[]));
    cluster.apply_ok("head", backdate_takeover_command());
    cluster.apply_ok("custodian", seal_taken_over_file_command(10, "D1", Source::Typed, &[]));
    cluster.apply_ok("custodian", seal_taken_over_file_command(11, "D1", Source::FileSystem, &[]));
    let due = |cluster: &Cluster| [9, 10, 11].map(|number| cluster.refusal_to_dispose(number).is_none());

    cluster.pass_time_and_tick(90 * DAY - HOUR);
    assert_eq!(due(&cluster), [false; 3]);
    cluster.apply_as("archivist", disposals::propose_disposal_command(&[10])).expect_err("its 90 days are not over");
    cluster.pass_time_and_tick(2 * DAY);
    assert_eq!(due(&cluster), [false, true, false], "a file's own time moves nothing");
    cluster.pass_months(4);
    assert_eq!(due(&cluster), [true; 3]);
}

#[test]
fn a_doubted_time_or_a_disowned_signature_moves_no_retention() {
    let mut cluster = cluster_with_open_takeover();
    cluster.apply_ok("legal", backdate_takeover_command());
    let Answer::Recorded(assent) = cluster.apply_ok("head", backdate_takeover_command()) else { panic!("no record") };
    for (number, finding) in [(9, Finding::TimesDisagree), (10, Finding::OldDigestDiffers)] {
        let Command::SealOriginal(mut seal) = seal_taken_over_file_command(number, "D1", Source::Typed, &[]) else {
            panic!("no seal")
        };
        seal.open.description.facts.as_mut().expect("facts").findings.insert(finding);
        cluster.apply_ok("custodian", Command::SealOriginal(seal));
    }
    cluster.apply_ok("head", DisownDecision { assent, reason: "非本人".to_owned() }.into());
    cluster.apply_ok("custodian", seal_taken_over_file_command(11, "D1", Source::Typed, &[]));
    assert_eq!([9, 10, 11].map(|number| cluster.item_row(number).retention.start >= START), [true; 3]);
}

#[test]
fn an_old_case_number_never_binds_to_another_case() {
    let mut cluster = cluster_with_open_takeover();
    cluster.apply_ok("legal", cases::open_case_command("2022-001", "U2"));
    cluster.assert_refused(
        "custodian",
        seal_taken_over_file_command(9, "D1", Source::Typed, &[(CASE, "2022-001")]),
        Reason::OutsideUnit,
    );
    cluster.apply_ok("legal", cases::open_case_command("2022-002", "U1"));
    cluster.apply_ok(
        "legal",
        RenumberCase { case: parse_id("2022-002"), number: parse_id("C-9"), reason: "有误".to_owned() }.into(),
    );
    cluster.assert_refused(
        "custodian",
        seal_taken_over_file_command(9, "D1", Source::Typed, &[(CASE, "2022-002")]),
        Reason::NotFound,
    );
}

#[test]
fn old_footage_that_was_disposed_of_here_gets_its_case_when_it_leaves_quarantine() {
    let mut cluster = disposals::cluster_with_executed_batch(&[1]);
    cluster.apply_ok("legal", open("custodian"));
    let Command::SealOriginal(mut seal) = seal_taken_over_file_command(9, "D1", Source::Typed, &[(CASE, "2022-001")])
    else {
        panic!("no seal")
    };
    seal.end = small_original_seal(1, "U1").end;
    cluster.apply_ok("custodian", Command::SealOriginal(seal));
    let cases = |cluster: &Cluster| case::all_bindings_of_item(&cluster.rows, item_id(9)).expect("reads").len();
    assert!(cluster.item_row(9).quarantined && cases(&cluster) == 0);
    for who in ["custodian", "unit-head"] {
        cluster.apply_ok(who, ReleaseQuarantine { item: item_id(9), reason: "案件未结".to_owned() }.into());
    }
    assert_eq!(cases(&cluster), 1);
}

#[test]
fn old_footage_is_in_no_draw() {
    let found = |cluster: &Cluster| {
        let query = HoldQuery {
            unit: Some(parse_id("U1")),
            from: Some(LONG_AGO),
            to: Some(cluster.wall),
            ..HoldQuery::default()
        };
        PopulationWalk::begin(&cluster.rows, &query).expect("reads").next_page(&cluster.rows, &query).expect("reads")
    };
    let mut cluster = cluster_with_open_takeover();
    let before = found(&cluster);
    cluster.apply_ok("custodian", seal_taken_over_file_command(9, "D1", Source::Typed, &[]));
    assert!(!before.is_empty() && found(&cluster) == before);
}
