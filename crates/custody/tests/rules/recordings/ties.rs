//! The cluster decides what belongs to a recording, by all that it ever learns.

use strongroom_custody::{
    Answer, Command,
    command::{CorrectItem, ReleaseQuarantine, ReportLoss, RestoreDevice},
    field::device,
    item::{Description, query::HoldQuery},
    keeping::RestrictionKind::SuspectedSecret,
};
use strongroom_profile::{derived::Method, inbox::Kind};
use strongroom_types::{MediaType, Reason, UnixMillis};

use super::{
    apply_all_as_station, cluster_with_files, is_held, is_readable, mark_as_companion, may_be_disposed_of, members,
    remove,
    restrictions::{kinds, lift, restrict_as_legal},
    seal_file_command, seal_film_command,
};
use crate::{
    derived, disposals,
    fixture::{Cluster, DAY, START, item_id, parse_id},
    holds::{hold_on_items, hold_on_query, release},
    inboxes::people_with_entry_kind,
    refill, removals, stations,
};

/// A file of which its sender says only the name.
fn seal_named_file_command(number: u8, name: &str, change: impl FnOnce(&mut Description)) -> Command {
    seal_file_command(number, number, 5000, |about| {
        about.file_name = name.to_owned();
        change(about);
    })
}

fn recorded_time_setter(start: UnixMillis) -> impl FnOnce(&mut Description) {
    move |about| (about.recorded_start, about.recorded_end) = (start, start)
}

fn device_number_setter(number: &str) -> impl FnOnce(&mut Description) {
    move |about| about.device = parse_id(number)
}

fn release_from_quarantine(cluster: &mut Cluster, number: u8) {
    for who in ["custodian", "unit-head"] {
        cluster.apply_ok(who, ReleaseQuarantine { item: item_id(number), reason: "已登记".to_owned() }.into());
    }
}

/// Whether item 2 is closed and held once the film, item 1, is.
fn restrict_hold_and_check_inherited(cluster: &mut Cluster) -> [bool; 2] {
    cluster.apply_ok("legal", hold_on_items("H", &[1]));
    restrict_as_legal(cluster, 1, SuspectedSecret, "疑似");
    [!kinds(cluster, 2).is_empty(), is_held(cluster, 2)]
}

#[test]
fn what_a_sender_says_prevents_no_tie() {
    let photo = seal_named_file_command(3, "F1.JPG", |_| {});
    for (how, companion) in [
        ("no facts", seal_named_file_command(2, "F1.LRV", |_| {})),
        ("a wrong type", seal_named_file_command(2, "f1.thm", |about| about.media_type = Some(MediaType::Photo))),
        ("an unknown ending", seal_named_file_command(2, "F1.idx", |_| {})),
        ("the photo as its film", seal_named_file_command(2, "F1.LRV", |about| mark_as_companion(about, Some(3)))),
        ("a clock that was never set", seal_named_file_command(2, "F1.gps", recorded_time_setter(UnixMillis(0)))),
    ] {
        for files in [[seal_film_command(1, 1), companion.clone()], [companion, seal_film_command(1, 1)]] {
            let mut cluster = cluster_with_files([photo.clone()]);
            apply_all_as_station(&mut cluster, files);
            let found = restrict_hold_and_check_inherited(&mut cluster);
            assert!(is_readable(&cluster, 3), "{how}: the photo is a recording of its own");
            assert_eq!(found, [true; 2], "{how}");
        }
    }
}

#[test]
fn what_is_learnt_later_ties_as_it_would_have_at_the_seal() {
    let long_ago = START.plus_ms(-30 * DAY);
    let (start, reason) = (Some(START.plus_ms(-1000)), "时钟有误".to_owned());
    let corrected = CorrectItem { item: item_id(2), start, end: None, media_type: None, blanks: None, reason }.into();
    let again = seal_file_command(9, 2, 5000, |about| {
        about.labels.clear();
        about.file_name = "F1.LRV".to_owned();
    });
    for (first, who, learnt) in [
        (seal_named_file_command(2, "F1.LRV", recorded_time_setter(long_ago)), "custodian", corrected),
        (seal_named_file_command(2, "other.LRV", |_| {}), "station", again),
        (
            seal_named_file_command(2, "F1.LRV", device_number_setter("SN4711")),
            "custodian",
            stations::number_device_command("D1", &["SN4711"]),
        ),
    ] {
        let mut cluster = Cluster::new();
        apply_all_as_station(&mut cluster, [seal_film_command(1, 1), first]);
        assert_eq!(restrict_hold_and_check_inherited(&mut cluster), [false; 2]);
        cluster.apply_ok(who, learnt.clone());
        assert_eq!([!kinds(&cluster, 2).is_empty(), is_held(&cluster, 2)], [true; 2], "{learnt:?}");
    }
}

#[test]
fn a_removed_secret_closes_its_preview_when_its_cameras_number_is_registered() {
    let mut cluster = Cluster::new();
    apply_all_as_station(
        &mut cluster,
        [
            seal_named_file_command(1, "F1.MP4", device_number_setter("SN4711")),
            seal_named_file_command(2, "F1.LRV", |about| mark_as_companion(about, None)),
        ],
    );
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    remove(&mut cluster, &[1]);
    cluster.store_ledger();
    cluster.apply_ok("custodian", stations::number_device_command("D1", &["SN4711"]));
    assert!(!is_readable(&cluster, 2));
}

#[test]
fn companions_protect_each_other_until_their_film_arrives() {
    let mut cluster = cluster_with_files([
        seal_named_file_command(1, "F7.LRV", |_| {}),
        seal_named_file_command(2, "F7.THM", |_| {}),
        seal_named_file_command(3, "F8.THM", |_| {}),
    ]);
    assert_eq!((restrict_hold_and_check_inherited(&mut cluster), is_readable(&cluster, 3)), ([true; 2], true));
}

#[test]
fn a_name_that_a_camera_uses_again_joins_no_two_files_of_one_kind() {
    let cluster = cluster_with_files([
        seal_named_file_command(1, "A.enc", |_| {}),
        seal_named_file_command(2, "A.enc", |_| {}),
        seal_named_file_command(3, "B.MP4", |_| {}),
        seal_named_file_command(4, "B.WAV", |_| {}),
    ]);
    assert_eq!([1, 3].map(|it| members(&cluster, it)), [[1], [3]]);
}

#[test]
fn an_office_releases_only_a_companion_that_is_tied_in_doubt() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_named_file_command(2, "F1.LRV", |_| {})]);
    let record = restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    cluster.assert_refused("secrecy", lift(2, None, Some(record)), Reason::WrongState);
    apply_all_as_station(&mut cluster, [seal_named_file_command(3, "F1.JPG", |_| {})]);
    cluster.apply_ok("secrecy", lift(2, None, Some(record)));
    assert_eq!([1, 2].map(|it| is_readable(&cluster, it)), [false, true]);
}

#[test]
fn a_cameras_seal_restricts_what_came_under_its_number_meanwhile() {
    let restore = || RestoreDevice { device: parse_id("D1"), note: "已审查".to_owned() }.into();
    let mut cluster = Cluster::new();
    apply_all_as_station(&mut cluster, [seal_named_file_command(1, "F1.MP4", device_number_setter("SN4711"))]);
    cluster.apply_ok("station", removals::seal_device_in_envelope_command("MF-1", None));
    apply_all_as_station(&mut cluster, [seal_named_file_command(2, "F2.MP4", device_number_setter("SN4711"))]);
    cluster.apply_ok("secrecy", restore());
    apply_all_as_station(&mut cluster, [seal_named_file_command(3, "F3.MP4", device_number_setter("SN4711"))]);
    cluster.apply_ok("custodian", stations::number_device_command("D1", &["SN4711"]));
    assert_eq!([1, 2, 3].map(|it| !kinds(&cluster, it).is_empty()), [false, true, false]);
    refill::review_protections_again(&mut cluster);

    // Earlier rules took the same steps.
    for mut cluster in [cluster, Cluster::upgraded("rules-6/number-of-sealed-camera")] {
        assert_eq!([1, 2, 3].map(|it| kinds(&cluster, it).len()), [0, 1, 0]);
        cluster.apply_ok("secrecy", lift(2, None, None));
        release_from_quarantine(&mut cluster, 2);
        refill::review_protections_again(&mut cluster);
        assert!(is_readable(&cluster, 2), "a suspicion that was cleared stays cleared");
    }
}

#[test]
fn a_short_log_that_was_removed_is_turned_away_and_an_equal_one_of_another_film_is_not() {
    let short_log = |number: u8, name: &str, later_ms: i64| {
        seal_file_command(number, 2, 10, |about| {
            about.file_name = name.to_owned();
            about.recorded_start = about.recorded_start.plus_ms(later_ms);
            mark_as_companion(about, None);
        })
    };
    let mut cluster = Cluster::new();
    apply_all_as_station(&mut cluster, [seal_film_command(1, 1), short_log(2, "F1.log", 0)]);
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    remove(&mut cluster, &[1, 2]);
    let turned_away = [short_log(3, "F1.log", 0), short_log(4, "F4.log", 0), short_log(5, "F1.log", 60_000)]
        .map(|log| matches!(cluster.apply_ok("station", log), Answer::TurnedAway(_)));
    assert_eq!(turned_away, [true, false, false]);
}

#[test]
fn a_number_in_any_case_and_width_is_that_of_its_sealed_camera() {
    for said in ["ｓｎ４７１１", "USB-sn4711", "ｕｓｂ－ＳＮ４７１１"] {
        let mut cluster = Cluster::new();
        cluster.apply_ok("custodian", stations::number_device_command("D1", &["SN4711"]));
        cluster.apply_ok("station", removals::seal_device_in_envelope_command("MF-1", None));
        apply_all_as_station(&mut cluster, [seal_named_file_command(1, "F1.MP4", device_number_setter(said))]);
        assert_eq!(cluster.item_row(1).description.device.as_str(), "D1", "{said}");
        assert_eq!(kinds(&cluster, 1), [SuspectedSecret], "{said}");
    }
}

#[test]
fn a_file_that_is_named_for_a_sealed_camera_is_restricted_under_any_other() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("custodian", stations::number_device_command("D1", &["A1003"]));
    cluster.apply_ok("station", removals::seal_device_in_envelope_command("MF-1", None));
    let files = [(1, "A1003_0001.MP4"), (2, "A1004_0001.MP4")];
    apply_all_as_station(
        &mut cluster,
        files.map(|(number, name)| seal_named_file_command(number, name, device_number_setter("W1"))),
    );
    assert_eq!([1, 2].map(|number| kinds(&cluster, number) == [SuspectedSecret]), [true, false]);
}

/// The camera with the number SN4711 is sealed, and item 1 came under `ｓｎ４７１１` or `USB-sn4711`.
#[test]
fn the_upgrade_restricts_what_a_sealed_camera_sent_under_another_spelling() {
    for name in ["rules-6/full-width-number", "rules-6/usb-number"] {
        let mut cluster = Cluster::upgraded(name);
        cluster.pass_time_and_tick(1000);
        assert_eq!(kinds(&cluster, 1), [SuspectedSecret], "{name}");
    }
}

#[test]
fn a_number_that_itself_begins_with_usb_is_found_before_and_after_it_is_registered() {
    let mut cluster = Cluster::new();
    apply_all_as_station(&mut cluster, [seal_named_file_command(1, "F1.MP4", device_number_setter("USB-7"))]);
    cluster.apply_ok("custodian", stations::number_device_command("D1", &["USB-7"]));
    apply_all_as_station(&mut cluster, [seal_named_file_command(2, "F2.MP4", device_number_setter("USB-7"))]);
    assert_eq!([1, 2].map(|number| cluster.item_row(number).description.device.to_string()), ["D1", "D1"]);
}

#[test]
fn a_sealed_camera_that_is_reported_lost_stays_sealed() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("station", removals::seal_device_in_envelope_command("MF-1", None));
    let lost = ReportLoss { device: parse_id("D1"), noticed_at: cluster.wall, circumstances: "遗失".to_owned() };
    cluster.apply_ok("custodian", lost.into());
    apply_all_as_station(&mut cluster, [seal_film_command(1, 1)]);
    let place = device::read_custody_row(&cluster.rows, &parse_id("D1")).expect("reads").place;
    assert!(device::history::is_under_seal(&cluster.rows, &parse_id("D1"), &place).expect("reads"), "for the roster");
    let is_untold = people_with_entry_kind(&cluster, Kind::OpenSealedDevice) != "secrecy";
    let cleared = cluster.apply_as("station", stations::clear("D1", &[1]));
    let restored =
        cluster.apply_as("custodian", RestoreDevice { device: parse_id("D1"), note: "找回".to_owned() }.into());
    assert_eq!([is_readable(&cluster, 1), is_untold, cleared.is_ok(), restored.is_ok()], [false; 4]);
}

#[test]
fn a_hold_that_matched_a_removed_film_keeps_its_masked_copy_until_it_is_released() {
    let mut cluster = derived::cluster_with_derived_items();
    let label =
        strongroom_custody::command::LabelItem {
            item: item_id(3), name: "party".to_owned(), value: "鑫禾".to_owned()
        };
    cluster.apply_ok("legal", label.into());
    cluster.apply_ok("legal", hold_on_query("H", HoldQuery { text: "鑫禾".to_owned(), ..HoldQuery::default() }));
    let record = restrict_as_legal(&mut cluster, 3, SuspectedSecret, "疑似");
    cluster.apply_ok("secrecy", lift(8, None, Some(record)));
    cluster.apply_ok("legal", removals::propose(&[3, 7]));
    cluster.apply_ok("secrecy", removals::approve());
    cluster.apply_ok("head", removals::approve());
    for step in [
        removals::begin_session_command(9),
        removals::end_session_command(9, true),
        removals::seed_signed_filing_command(&cluster, 7),
        removals::execute(),
    ] {
        cluster.apply_ok("archivist", step);
    }
    cluster.pass_months(100);
    assert!(!may_be_disposed_of(&cluster, 8));
    refill::review_protections_again(&mut cluster);

    // Earlier rules took the same steps.
    for mut cluster in [cluster, Cluster::upgraded("rules-6/hold-on-removed-film")] {
        assert!(is_held(&cluster, 8));
        cluster.apply_ok("legal", release("H"));
        cluster.apply_ok("head", release("H"));
        assert!(may_be_disposed_of(&cluster, 8));
    }
}

/// Items 2 and 4 have only their names in common with the films 1 and 3. Film 1 is restricted and held, item 4 is held,
/// and all have expired.
#[test]
fn the_upgrade_ties_what_is_stored_and_disposes_of_nothing_before() {
    let mut cluster = Cluster::upgraded("rules-6/untied-companions");
    assert!(!is_readable(&cluster, 2) && is_held(&cluster, 2));
    cluster.assert_refused("archivist", disposals::propose_disposal_command(&[3]), Reason::HoldActive);
}

#[test]
fn a_cut_and_a_whole_copy_of_one_preview_protect_each_other() {
    let mut cluster = cluster_with_files([
        seal_named_file_command(1, "F7.LRV", |_| {}),
        seal_named_file_command(2, "F7.LRV", |_| {}),
    ]);
    assert_eq!(restrict_hold_and_check_inherited(&mut cluster), [true; 2]);
}

#[test]
fn a_shared_preview_stays_closed_until_each_of_its_films_is_released() {
    let mut cluster = cluster_with_files([
        seal_film_command(1, 1),
        seal_named_file_command(2, "F1.JPG", |_| {}),
        seal_named_file_command(3, "F1.LRV", |_| {}),
        seal_named_file_command(4, "F1.gps", |_| {}),
    ]);
    let record = restrict_as_legal(&mut cluster, 4, SuspectedSecret, "疑似");
    cluster.apply_ok("secrecy", lift(2, None, Some(record)));
    assert_eq!([1, 2, 3].map(|it| is_readable(&cluster, it)), [false, true, false]);
    cluster.apply_ok("secrecy", lift(1, None, Some(record)));
    cluster.apply_ok("secrecy", lift(3, None, Some(record)));
    assert_eq!([1, 3, 4].map(|it| is_readable(&cluster, it)), [true, true, false]);
}

#[test]
fn a_sealed_camera_keeps_its_numbers() {
    let mut cluster = Cluster::new();
    cluster.apply_ok("custodian", stations::number_device_command("D1", &["SN4711"]));
    cluster.apply_ok("station", removals::seal_device_in_envelope_command("MF-1", None));
    cluster.assert_refused("custodian", stations::number_device_command("D1", &["SN4712"]), Reason::WrongState);
    cluster.apply_ok("custodian", stations::number_device_command("D1", &["SN4712", "sn4711"]));
}

#[test]
fn a_film_and_its_preview_are_tied_across_a_mark_and_a_gopros_letters() {
    for (film, preview, is_tied) in [
        ("A_0001_IMP.MP4", "A_0001.LRV", true),
        ("GX010025.MP4", "GL010025.LRV", true),
        ("GX010025.MP4", "GL020025.LRV", false),
    ] {
        let mut cluster =
            cluster_with_files([seal_named_file_command(1, film, |_| {}), seal_named_file_command(2, preview, |_| {})]);
        assert_eq!(restrict_hold_and_check_inherited(&mut cluster), [is_tied; 2], "{film} {preview}");
    }
}

#[test]
fn the_clip_of_a_preview_follows_the_log_of_the_same_name() {
    let mut cluster = derived::cluster_with_derived_items();
    let preview = crate::fixture::small_original_seal(3, "U2").open.description;
    let called = |number, bytes, name: &str| {
        let mut seal = crate::fixture::small_original_seal(bytes, "U2");
        (seal.open.item, seal.open.description) =
            (item_id(number), Description { file_name: name.to_owned(), ..preview.clone() });
        Command::from(seal)
    };
    apply_all_as_station(&mut cluster, [called(10, 3, "F7.LRV"), called(11, 11, "F7.GPS")]);
    cluster.apply_ok("legal", hold_on_items("H", &[11]));
    restrict_as_legal(&mut cluster, 11, SuspectedSecret, "疑似");
    assert_eq!((is_readable(&cluster, 7), is_held(&cluster, 7)), (false, true));
}

#[test]
fn a_large_preview_is_known_by_its_bytes_however_often_it_comes() {
    let copies = (10..30).map(|number| seal_file_command(number, 9, 1 << 20, |about| mark_as_companion(about, None)));
    let mut cluster = cluster_with_files([
        seal_film_command(1, 1),
        seal_file_command(2, 9, 1 << 20, |about| mark_as_companion(about, Some(1))),
    ]);
    restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
    apply_all_as_station(&mut cluster, copies);
    assert_eq!([10, 29].map(|it| is_readable(&cluster, it)), [false; 2]);
}

#[test]
fn a_clip_is_not_released_by_calling_its_bytes_masked() {
    let mut cluster = derived::cluster_with_derived_items();
    let mut again = derived::derived_item_seal(7, Method::Masked);
    again.open.item = item_id(9);
    cluster.apply_ok("archivist", again.into());
    let record = restrict_as_legal(&mut cluster, 3, SuspectedSecret, "疑似");
    cluster.assert_refused("secrecy", lift(9, None, Some(record)), Reason::WrongState);
}

#[test]
fn the_release_of_a_film_opens_no_companion_that_may_be_a_longer_copy_of_the_restricted_one() {
    for name in ["F1.LRV", "F1_IMP.LRV", "F1.PRV"] {
        let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_named_file_command(2, "F1.LRV", |_| {})]);
        let record = restrict_as_legal(&mut cluster, 2, SuspectedSecret, "疑似");
        cluster.apply_ok("secrecy", lift(1, None, Some(record)));
        remove(&mut cluster, &[2]);
        apply_all_as_station(&mut cluster, [seal_named_file_command(4, name, |_| {})]);
        assert_eq!([1, 4].map(|it| is_readable(&cluster, it)), [true, false], "{name}");
        cluster.apply_ok("secrecy", lift(4, None, Some(record)));
        assert!(is_readable(&cluster, 4), "{name}");
    }
}

#[test]
fn a_preview_that_is_dated_at_the_second_upload_of_its_film_is_tied() {
    let first = |number| {
        seal_file_command(number, 1, 1000, |about| {
            (about.labels, about.file_name) = (Default::default(), "F1.MP4".to_owned())
        })
    };
    let mut cluster = cluster_with_files([first(1)]);
    cluster.pass_time_and_tick(5 * DAY);
    apply_all_as_station(
        &mut cluster,
        [first(9), seal_named_file_command(2, "F1.LRV", recorded_time_setter(START.plus_ms(5 * DAY)))],
    );
    assert_eq!(restrict_hold_and_check_inherited(&mut cluster), [true; 2]);
}

#[test]
fn full_width_letters_and_digits_in_a_name_tie_as_plain_ones() {
    for name in ["F１.LRV", "Ｆ1.LRV"] {
        let preview = super::seal_file_command(2, 2, 100, |about| {
            name.clone_into(&mut about.file_name);
            super::mark_as_companion(about, None);
        });
        assert_eq!(
            super::members(&super::cluster_with_files([super::seal_film_command(1, 1), preview]), 1),
            [1, 2],
            "{name}"
        );
    }
}

#[test]
fn previews_of_one_name_restrict_each_other_although_their_senders_named_other_films() {
    let preview = |number, of| {
        seal_file_command(number, number, 100, |about| {
            "P.LRV".clone_into(&mut about.file_name);
            mark_as_companion(about, Some(of));
        })
    };
    let mut cluster =
        super::cluster_with_files([seal_film_command(1, 1), seal_film_command(2, 2), preview(3, 1), preview(4, 2)]);
    restrict_as_legal(&mut cluster, 3, SuspectedSecret, "疑似涉密");
    assert_eq!([1, 2, 3, 4].map(|it| is_readable(&cluster, it)), [false, true, false, false]);
}
