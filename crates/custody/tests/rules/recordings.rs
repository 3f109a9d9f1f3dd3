//! A recording is kept and restricted as a whole. The laws try this at random; these tests pin the edges.

mod classes;
mod companions;
mod corrections;
mod holds;
mod questions;
mod restrictions;
mod ties;
mod upgrade;

use strongroom_custody::{
    Command, Fact,
    command::{CorrectItem, ReleaseQuarantine},
    disposal::staying::{self, Tie},
    item::{self as items, Description, recording::Recording},
    request::reading::{self, ReadingRight},
    retention::{self, ReasonToKeep},
};
use strongroom_profile::act::Act;
use strongroom_types::{ItemId, MediaType, Reason, media_facts::MediaFacts};

use crate::{
    cases, derived, disposals,
    fixture::{Cluster, DAY, HOUR, START, item_id, parse_id, small_original_seal},
    holds::{hold_on_case, hold_on_items},
    removals, transfers,
};

/// Item `number` with the bytes of item `bytes`. A label of its own makes it an item of its own.
fn seal_file_command(number: u8, bytes: u8, size_bytes: u64, change: impl FnOnce(&mut Description)) -> Command {
    let mut seal = small_original_seal(bytes, "U1");
    (seal.open.item, seal.open.size_bytes, seal.end.size_bytes) = (item_id(number), None, size_bytes);
    let about = &mut seal.open.description;
    (about.activity, about.file_name) = (None, format!("F{number}.MP4"));
    about.labels.insert("copy".to_owned(), number.to_string());
    change(about);
    seal.into()
}

fn seal_film_command(number: u8, bytes: u8) -> Command {
    seal_file_command(number, bytes, 1000, |_| {})
}

fn mark_as_companion(about: &mut Description, film: Option<u8>) {
    about.facts =
        Some(Box::new(MediaFacts { is_companion: true, companion_of: film.map(item_id), ..MediaFacts::UNKNOWN }));
}

/// A companion that is long enough to be known by its bytes.
fn seal_companion_command(number: u8, bytes: u8, film: u8) -> Command {
    seal_file_command(number, bytes, 4096, |about| mark_as_companion(about, Some(film)))
}

/// A companion that has only its name in common with a film.
fn name_only_companion_command(number: u8, film: u8) -> Command {
    seal_file_command(number, number, 100, |about| {
        about.file_name = format!("F{film}.LRV");
        mark_as_companion(about, None);
    })
}

fn apply_all_as_station(cluster: &mut Cluster, files: impl IntoIterator<Item = Command>) {
    files.into_iter().for_each(|file| drop(cluster.apply_ok("station", file)));
}

fn cluster_with_files(files: impl IntoIterator<Item = Command>) -> Cluster {
    let mut cluster = Cluster::new();
    apply_all_as_station(&mut cluster, files);
    cluster
}

fn number(item: ItemId) -> u8 {
    item.as_bytes()[0]
}

fn members(cluster: &Cluster, of: u8) -> Vec<u8> {
    Recording::load(&cluster.rows, item_id(of)).expect("reads").members().map(number).collect()
}

fn may_be_disposed_of(cluster: &Cluster, number: u8) -> bool {
    let may_go = cluster.refusal_to_dispose(number).is_none();
    assert_eq!(
        retention::is_due_for_disposal(&cluster.reasons_to_keep(number), cluster.wall),
        may_go,
        "the due list says the same"
    );
    may_go
}

fn is_held(cluster: &Cluster, number: u8) -> bool {
    let holds = retention::ReasonsToKeep::load(&cluster.rows)
        .and_then(|it| it.holds_over(item_id(number), &cluster.item_row(number)));
    !holds.expect("reads").is_empty()
}

fn is_readable(cluster: &Cluster, number: u8) -> bool {
    reading::check_readable(&cluster.rows, ReadingRight::Standing, item_id(number)).is_ok()
}

/// In the cluster's first batch, when their minimum is over.
fn dispose(cluster: &mut Cluster, numbers: &[u8]) {
    cluster.pass_time_and_tick(200 * DAY);
    cluster.apply_ok("archivist", disposals::propose_disposal_command(numbers));
    cluster.pass_time_and_tick(8 * DAY);
    cluster.apply_ok("legal", disposals::approve_disposal_command());
    cluster.apply_ok("head", disposals::approve_disposal_command());
    cluster.apply_ok("custodian", disposals::execute_disposal_command());
}

fn remove(cluster: &mut Cluster, numbers: &[u8]) {
    cluster.apply_ok("legal", removals::propose(numbers));
    cluster.apply_ok("secrecy", removals::approve());
    cluster.apply_ok("head", removals::approve());
    for step in [
        removals::begin_session_command(1),
        removals::end_session_command(1, true),
        removals::seed_signed_filing_command(cluster, 7),
        removals::execute(),
    ] {
        cluster.apply_ok("archivist", step);
    }
}

#[test]
fn a_recording_has_its_copies_and_their_parts_also_when_they_are_gone() {
    let mut cluster = cluster_with_files([
        seal_film_command(1, 1),
        seal_companion_command(2, 2, 1),
        seal_film_command(3, 1),
        seal_companion_command(4, 4, 3),
        seal_film_command(5, 5),
    ]);
    dispose(&mut cluster, &[1, 4]);
    for of in 1..=4 {
        assert_eq!(members(&cluster, of), [1, 2, 3, 4], "{of}");
    }
    assert_eq!([members(&cluster, 5), members(&cluster, 6)], [vec![5], vec![]]);
}

#[test]
fn the_same_log_does_not_make_two_films_one_recording() {
    let mut cluster = cluster_with_files([
        seal_film_command(1, 1),
        seal_companion_command(2, 9, 1),
        seal_film_command(3, 3),
        seal_companion_command(4, 9, 3),
    ]);
    assert_eq!([members(&cluster, 1), members(&cluster, 2)], [vec![1, 2, 4], vec![1, 2, 3, 4]]);
    cluster.apply_ok("legal", hold_on_items("H", &[3]));
    assert_eq!([1, 2, 3, 4].map(|it| is_held(&cluster, it)), [false, true, true, true]);

    let short = |number, film| seal_file_command(number, 8, 4095, |about| mark_as_companion(about, Some(film)));
    apply_all_as_station(&mut cluster, [short(5, 1), short(6, 3), seal_file_command(7, 8, 4095, |_| {})]);
    assert_eq!([members(&cluster, 5), members(&cluster, 7)], [vec![1, 2, 4, 5], vec![7]]);
}

#[test]
fn a_preview_that_very_many_films_have_says_nothing_of_any() {
    let mut cluster = cluster_with_files([
        seal_film_command(1, 1),
        seal_companion_command(2, 9, 1),
        seal_film_command(3, 3),
        seal_file_command(4, 9, 4096, |_| {}),
    ]);
    apply_all_as_station(&mut cluster, (10..24).map(|number| seal_companion_command(number, 9, 3)));
    assert_eq!(members(&cluster, 1).len(), 17);
    apply_all_as_station(&mut cluster, [seal_file_command(5, 9, 4096, |_| {})]);
    assert_eq!([members(&cluster, 1), members(&cluster, 4)], [[1, 2], [4, 5]]);
}

#[test]
fn a_log_that_comes_again_beside_another_film_is_kept_with_that_too() {
    let same = |number, film| {
        seal_file_command(number, 2, 100, |about| {
            about.labels.clear();
            mark_as_companion(about, Some(film));
        })
    };
    let cluster = cluster_with_files([seal_film_command(1, 1), same(2, 1), seal_film_command(3, 3), same(4, 3)]);
    assert_eq!([members(&cluster, 3), members(&cluster, 2)], [vec![2, 3], vec![1, 2, 3]]);
}

#[test]
fn a_log_finds_its_film_whichever_comes_first() {
    let (start, end) = (START.plus_ms(-2 * HOUR), START.plus_ms(-HOUR));
    for (name, device, at, is_tied) in [
        ("f1.gps", "D1", start.plus_ms(-DAY), true),
        ("F1.GPS", "D1", end.plus_ms(DAY), true),
        ("F1.GPS", "D1", start.plus_ms(-DAY - 1), false),
        // A log that was copied has the time of that, which is about when its film arrives.
        ("F1.GPS", "D1", START.plus_ms(DAY), true),
        ("F1.GPS", "D1", START.plus_ms(-4 * DAY), false),
        ("F11.GPS", "D1", start, false),
        ("F1.GPS", "D2", start, false),
    ] {
        let loose = seal_file_command(2, 2, 100, |about| {
            (about.file_name, about.device, about.recorded_start) = (name.to_owned(), parse_id(device), at);
            mark_as_companion(about, None);
        });
        for files in [[seal_film_command(1, 1), loose.clone()], [loose, seal_film_command(1, 1)]] {
            let mut cluster = cluster_with_files(files);
            assert_eq!([1, 2].map(|of| members(&cluster, of) == [1, 2]), [is_tied; 2], "{name} {device} {at}");
            let (media_type, reason) = (Some(MediaType::Audio), "实为录音".to_owned());
            cluster.apply_ok(
                "custodian",
                CorrectItem { item: item_id(2), start: None, end: None, media_type, blanks: None, reason }.into(),
            );
            assert_eq!(members(&cluster, 2) == [1, 2], is_tied, "a correction unties nothing");
            assert_ne!(cluster.item_row(2).description_as_sealed().media_type, media_type);
        }
    }
}

#[test]
fn the_case_of_a_clip_keeps_its_original_and_the_explanation_says_so() {
    let mut cluster = derived::cluster_with_derived_items();
    cluster.apply_ok("legal", cases::open_case_command("C-1", "U2"));
    cluster.apply_ok("legal", cases::bind_case_command("C-1", &[7]));
    cluster.pass_months(100);
    assert_eq!([3, 7, 8, 4].map(|it| may_be_disposed_of(&cluster, it)), [false, false, false, true]);
    let reasons: Vec<_> = cluster.reasons_to_keep(3).into_iter().map(|kept| kept.by).collect();
    assert_eq!(
        reasons,
        [ReasonToKeep::Floor, ReasonToKeep::Recording(item_id(7), Box::new(ReasonToKeep::OpenCase(parse_id("C-1"))))]
    );
}

#[test]
fn a_film_stays_as_long_as_its_youngest_part() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1)]);
    cluster.pass_time_and_tick(100 * DAY);
    apply_all_as_station(&mut cluster, [seal_companion_command(2, 2, 1)]);
    cluster.pass_time_and_tick(100 * DAY);
    assert!(!may_be_disposed_of(&cluster, 1));
    cluster.pass_time_and_tick(100 * DAY);
    assert!(may_be_disposed_of(&cluster, 1));
}

#[test]
fn what_comes_back_is_due_with_its_log_unless_its_old_case_is_held() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_companion_command(2, 2, 1)]);
    cluster.apply_ok("legal", cases::open_case_command("C-1", "U1"));
    cluster.apply_ok("legal", cases::bind_case_command("C-1", &[1]));
    cluster.apply_ok(
        "legal",
        cases::archive_case_command("C-1", START, Some(strongroom_custody::keeping::case::CaseFileTerm::Months(1))),
    );
    dispose(&mut cluster, &[1, 2]);
    apply_all_as_station(&mut cluster, [seal_film_command(3, 1), seal_companion_command(4, 2, 3)]);
    assert_eq!([3, 4].map(|it| (may_be_disposed_of(&cluster, it), is_readable(&cluster, it))), [(true, false); 2]);
    assert!(items::is_item_or_recording_quarantined(&cluster.rows, item_id(4), &cluster.item_row(4)).expect("reads"));
    cluster.apply_ok("legal", hold_on_case("H", "C-1"));
    assert_eq!([3, 4].map(|it| cluster.refusal_to_dispose(it).map(|why| why.reason)), [Some(Reason::HoldActive); 2]);
    for who in ["custodian", "unit-head"] {
        cluster.apply_ok(who, ReleaseQuarantine { item: item_id(3), reason: "再审".to_owned() }.into());
    }
    assert!(
        is_readable(&cluster, 4)
            && !items::is_item_or_recording_quarantined(&cluster.rows, item_id(4), &cluster.item_row(4))
                .expect("reads")
    );
}

#[test]
fn an_unknown_cameras_copy_keeps_a_film_but_does_not_shut_it_away() {
    let mut cluster = cluster_with_files([
        seal_film_command(1, 1),
        seal_companion_command(2, 2, 1),
        seal_file_command(3, 1, 1000, |about| about.device = parse_id("D9")),
    ]);
    cluster.pass_time_and_tick(200 * DAY);
    assert_eq!(
        [1, 2, 3].map(|it| (is_readable(&cluster, it), may_be_disposed_of(&cluster, it))),
        [(true, false), (true, false), (false, false)]
    );
}

#[test]
fn a_disposal_names_what_stays() {
    let mut cluster = Cluster::new();
    apply_all_as_station(
        &mut cluster,
        [
            small_original_seal(1, "U1").into(),
            small_original_seal(2, "U1").into(),
            seal_companion_command(3, 3, 1),
            seal_film_command(4, 4),
            seal_film_command(5, 5),
        ],
    );
    cluster.apply_ok("legal", cases::open_case_command("C-1", "U1"));
    cluster.apply_ok("legal", cases::bind_case_command("C-1", &[1, 4]));
    cluster.apply_ok(
        "legal",
        cases::archive_case_command("C-1", START, Some(strongroom_custody::keeping::case::CaseFileTerm::Months(1))),
    );
    cluster.apply_ok("legal", hold_on_items("H", &[2]));
    dispose(&mut cluster, &[1]);
    let executed = cluster.records.iter().rfind(|record| record.act == Act::DisposalExecute).expect("a record");
    assert_eq!(
        executed.fact_as_text(Fact::Form),
        Some(format!("stays.{}=not-proposed\nerasure.scope=placed\nerasure.removed=awaited", item_id(3)).as_str())
    );
    let (stay, is_cut) = staying::related_items_that_stay(&cluster.rows, &[item_id(1)]).expect("reads");
    let stay: Vec<_> = stay.into_iter().map(|it| (number(it.item), it.tie, it.why.map(|why| why.reason))).collect();
    assert_eq!(stay, [(3, Tie::Recording, None), (2, Tie::Activity, Some(Reason::HoldActive)), (4, Tie::Case, None)]);
    assert!(!is_cut);
}

#[test]
fn a_unit_that_takes_a_case_over_reaches_the_parts_of_its_evidence() {
    let mut cluster = Cluster::new();
    apply_all_as_station(
        &mut cluster,
        [seal_film_command(1, 1), seal_companion_command(2, 2, 1), seal_film_command(3, 3)],
    );
    cluster.apply_ok("legal", cases::open_case_command("C-1", "U1"));
    cluster.apply_ok("legal", cases::bind_case_command("C-1", &[1]));
    let offer = transfers::submit_offer(&mut cluster, "legal", "C-1", "U2");
    cluster.apply_ok("unit-head", transfers::accept_offer_command("C-1", offer));
    cluster.apply_ok("legal-u2", cases::bind_case_command("C-1", &[2]));
    cluster.assert_refused("legal-u2", cases::bind_case_command("C-1", &[3]), Reason::OutsideUnit);
}

#[test]
fn a_log_finds_its_film_after_its_cameras_number_is_registered() {
    let mut cluster = cluster_with_files([seal_file_command(2, 2, 100, |about| {
        (about.file_name, about.device) = ("F1.GPS".to_owned(), parse_id("A123456"));
        mark_as_companion(about, None);
    })]);
    cluster.apply_ok("custodian", crate::stations::number_device_command("D1", &["A123456"]));
    apply_all_as_station(&mut cluster, [seal_film_command(1, 1)]);
    assert_eq!(members(&cluster, 1), [1, 2]);
    let same = strongroom_custody::command::AddDevice {
        device: parse_id("A123456"),
        ..crate::fixture::create_cluster_command().devices.remove(0)
    };
    cluster.assert_refused("custodian", same.into(), Reason::AlreadyExists);
}
