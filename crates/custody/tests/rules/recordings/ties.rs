//! The cluster decides what belongs to a recording, by all that it ever learns.

use strongroom_custody::{
    Command,
    command::{CorrectItem, ReleaseQuarantine, ReportLoss, RestoreDevice},
    item::{Description, query::HoldQuery},
    keeping::RestrictionKind::SuspectedSecret,
};
use strongroom_profile::derived::Method;
use strongroom_types::{MediaType, Reason, UnixMillis};

use super::{
    as_log, before_and_now, file, film, is_held, is_open, may_go, members, of_version_6, remove,
    restrictions::{kinds, lift, restrict},
    send, sent, upgrade_from_6,
};
use crate::{
    derived, disposals,
    fixture::{Cluster, DAY, START, id, item},
    holds::{on_items, on_query, release},
    removals, stations,
};

/// A file of which its sender says only the name.
fn named(number: u8, name: &str, change: impl FnOnce(&mut Description)) -> Command {
    file(number, number, 5000, |about| {
        about.file_name = name.to_owned();
        change(about);
    })
}

fn at(start: UnixMillis) -> impl FnOnce(&mut Description) {
    move |about| (about.recorded_start, about.recorded_end) = (start, start)
}

fn under(number: &str) -> impl FnOnce(&mut Description) {
    move |about| about.device = id(number)
}

fn admit(cluster: &mut Cluster, number: u8) {
    for who in ["custodian", "unit-head"] {
        cluster.done(who, ReleaseQuarantine { item: item(number), reason: "已登记".to_owned() }.into());
    }
}

/// Whether item 2 is closed and held once the film, item 1, is.
fn follows_film(cluster: &mut Cluster) -> [bool; 2] {
    cluster.done("legal", on_items("H", &[1]));
    restrict(cluster, 1, SuspectedSecret, "疑似");
    [!kinds(cluster, 2).is_empty(), is_held(cluster, 2)]
}

#[test]
fn what_a_sender_says_prevents_no_tie() {
    let photo = named(3, "F1.JPG", |_| {});
    for (how, companion) in [
        ("no facts", named(2, "F1.LRV", |_| {})),
        ("a wrong type", named(2, "f1.thm", |about| about.media_type = Some(MediaType::Photo))),
        ("an unknown ending", named(2, "F1.idx", |_| {})),
        ("the photo as its film", named(2, "F1.LRV", |about| as_log(about, Some(3)))),
        ("a clock that was never set", named(2, "F1.gps", at(UnixMillis(0)))),
    ] {
        for files in [[film(1, 1), companion.clone()], [companion, film(1, 1)]] {
            let found = before_and_now(&sent([photo.clone()]), |cluster| {
                send(cluster, files.clone());
                let found = follows_film(cluster);
                assert!(is_open(cluster, 3), "{how}: the photo is a recording of its own");
                found
            });
            assert_eq!(found, [[false; 2], [true; 2]], "{how}");
        }
    }
}

#[test]
fn what_is_learnt_later_ties_as_it_would_have_at_the_seal() {
    let long_ago = START.plus_ms(-30 * DAY);
    let (start, reason) = (Some(START.plus_ms(-1000)), "时钟有误".to_owned());
    let corrected = CorrectItem { item: item(2), start, end: None, media_type: None, blanks: None, reason }.into();
    let again = file(9, 2, 5000, |about| {
        about.labels.clear();
        about.file_name = "F1.LRV".to_owned();
    });
    for (first, who, learnt) in [
        (named(2, "F1.LRV", at(long_ago)), "custodian", corrected),
        (named(2, "other.LRV", |_| {}), "station", again),
        (named(2, "F1.LRV", under("SN4711")), "custodian", stations::number("D1", &["SN4711"])),
    ] {
        let found = before_and_now(&Cluster::new(), |cluster| {
            send(cluster, [film(1, 1), first.clone()]);
            assert_eq!(follows_film(cluster), [false; 2]);
            cluster.done(who, learnt.clone());
            [!kinds(cluster, 2).is_empty(), is_held(cluster, 2)]
        });
        assert_eq!(found, [[false; 2], [true; 2]], "{learnt:?}");
    }
}

#[test]
fn a_removed_secret_closes_its_preview_when_its_cameras_number_is_registered() {
    let is_open = before_and_now(&Cluster::new(), |cluster| {
        send(cluster, [named(1, "F1.MP4", under("SN4711")), named(2, "F1.LRV", |about| as_log(about, None))]);
        restrict(cluster, 1, SuspectedSecret, "疑似");
        remove(cluster, &[1]);
        cluster.store_ledger();
        cluster.done("custodian", stations::number("D1", &["SN4711"]));
        is_open(cluster, 2)
    });
    assert_eq!(is_open, [true, false]);
}

#[test]
fn companions_protect_each_other_until_their_film_arrives() {
    let mut cluster = sent([named(1, "F7.LRV", |_| {}), named(2, "F7.THM", |_| {}), named(3, "F8.THM", |_| {})]);
    assert_eq!((follows_film(&mut cluster), is_open(&cluster, 3)), ([true; 2], true));
}

#[test]
fn a_name_that_a_camera_uses_again_joins_no_two_files_of_one_kind() {
    let cluster = sent([
        named(1, "A.enc", |_| {}),
        named(2, "A.enc", |_| {}),
        named(3, "B.MP4", |_| {}),
        named(4, "B.WAV", |_| {}),
    ]);
    assert_eq!([1, 3].map(|it| members(&cluster, it)), [[1], [3]]);
}

#[test]
fn an_office_releases_only_a_companion_that_is_tied_in_doubt() {
    let mut cluster = sent([film(1, 1), named(2, "F1.LRV", |_| {})]);
    let record = restrict(&mut cluster, 1, SuspectedSecret, "疑似");
    cluster.refused("secrecy", lift(2, None, Some(record)), Reason::WrongState);
    send(&mut cluster, [named(3, "F1.JPG", |_| {})]);
    cluster.done("secrecy", lift(2, None, Some(record)));
    assert_eq!([1, 2].map(|it| is_open(&cluster, it)), [false, true]);
}

#[test]
fn a_cameras_seal_restricts_what_came_under_its_number_meanwhile() {
    let restore = || RestoreDevice { device: id("D1"), note: "已审查".to_owned() }.into();
    let is_suspected = before_and_now(&Cluster::new(), |cluster| {
        send(cluster, [named(1, "F1.MP4", under("SN4711"))]);
        cluster.done("station", removals::seal("MF-1", None));
        send(cluster, [named(2, "F2.MP4", under("SN4711"))]);
        cluster.done("secrecy", restore());
        send(cluster, [named(3, "F3.MP4", under("SN4711"))]);
        cluster.done("custodian", stations::number("D1", &["SN4711"]));
        let found = [1, 2, 3].map(|it| !kinds(cluster, it).is_empty());

        upgrade_from_6(cluster);
        assert_eq!([1, 2, 3].map(|it| kinds(cluster, it).len()), [0, 1, 0]);
        cluster.done("secrecy", lift(2, None, None));
        admit(cluster, 2);
        upgrade_from_6(cluster);
        assert!(is_open(cluster, 2), "a suspicion that was cleared stays cleared");
        found
    });
    assert_eq!(is_suspected, [[false; 3], [false, true, false]]);
}

#[test]
fn a_sealed_camera_that_is_reported_lost_stays_sealed() {
    let found = before_and_now(&Cluster::new(), |cluster| {
        cluster.done("station", removals::seal("MF-1", None));
        let lost = ReportLoss { device: id("D1"), noticed_at: cluster.wall, circumstances: "遗失".to_owned() };
        cluster.done("custodian", lost.into());
        send(cluster, [film(1, 1)]);
        let restored = cluster.by("custodian", RestoreDevice { device: id("D1"), note: "找回".to_owned() }.into());
        [is_open(cluster, 1), restored.is_ok()]
    });
    assert_eq!(found, [[true; 2], [false; 2]]);
}

#[test]
fn a_hold_that_matched_a_removed_film_keeps_its_masked_copy_until_it_is_released() {
    let is_kept = before_and_now(&derived::with_derived(), |cluster| {
        let label = strongroom_custody::command::LabelItem {
            item: item(3),
            name: "party".to_owned(),
            value: "鑫禾".to_owned(),
        };
        cluster.done("legal", label.into());
        cluster.done("legal", on_query("H", HoldQuery { text: "鑫禾".to_owned(), ..HoldQuery::default() }));
        let record = restrict(cluster, 3, SuspectedSecret, "疑似");
        cluster.done("secrecy", lift(8, None, Some(record)));
        cluster.done("legal", removals::propose(&[3, 7]));
        cluster.done("secrecy", removals::approve());
        cluster.done("head", removals::approve());
        for step in [removals::begin(9), removals::ended(9, true), removals::signed_by(cluster, 7), removals::execute()]
        {
            cluster.done("archivist", step);
        }
        cluster.pass_months(100);
        let was_kept = !may_go(cluster, 8);

        upgrade_from_6(cluster);
        assert!(is_held(cluster, 8), "the upgrade gives it back");
        cluster.done("legal", release("H"));
        cluster.done("head", release("H"));
        assert!(may_go(cluster, 8));
        was_kept
    });
    assert_eq!(is_kept, [false, true]);
}

#[test]
fn the_upgrade_ties_what_is_stored_and_disposes_of_nothing_before() {
    let mut cluster = of_version_6();
    send(&mut cluster, [film(1, 1), named(2, "F1.LRV", |_| {}), film(3, 3), named(4, "F3.gps", |_| {})]);
    assert_eq!(follows_film(&mut cluster), [false; 2]);
    cluster.done("legal", on_items("H", &[4]));
    cluster.pass(200 * DAY);
    assert!(may_go(&cluster, 3));
    upgrade_from_6(&mut cluster);
    assert!(!is_open(&cluster, 2) && is_held(&cluster, 2));
    cluster.refused("archivist", disposals::propose(&[3]), Reason::HoldActive);
}

#[test]
fn a_cut_and_a_whole_copy_of_one_preview_protect_each_other() {
    let mut cluster = sent([named(1, "F7.LRV", |_| {}), named(2, "F7.LRV", |_| {})]);
    assert_eq!(follows_film(&mut cluster), [true; 2]);
}

#[test]
fn a_shared_preview_stays_closed_until_each_of_its_films_is_released() {
    let mut cluster =
        sent([film(1, 1), named(2, "F1.JPG", |_| {}), named(3, "F1.LRV", |_| {}), named(4, "F1.gps", |_| {})]);
    let record = restrict(&mut cluster, 4, SuspectedSecret, "疑似");
    cluster.done("secrecy", lift(2, None, Some(record)));
    assert_eq!([1, 2, 3].map(|it| is_open(&cluster, it)), [false, true, false]);
    cluster.done("secrecy", lift(1, None, Some(record)));
    cluster.done("secrecy", lift(3, None, Some(record)));
    assert_eq!([1, 3, 4].map(|it| is_open(&cluster, it)), [true, true, false]);
}

#[test]
fn a_sealed_camera_keeps_its_numbers() {
    let mut cluster = Cluster::new();
    cluster.done("custodian", stations::number("D1", &["SN4711"]));
    cluster.done("station", removals::seal("MF-1", None));
    cluster.refused("custodian", stations::number("D1", &["SN4712"]), Reason::WrongState);
    cluster.done("custodian", stations::number("D1", &["SN4712", "sn4711"]));
}

#[test]
fn a_film_and_its_preview_are_tied_across_a_mark_and_a_gopros_letters() {
    for (film, preview, is_tied) in [
        ("A_0001_IMP.MP4", "A_0001.LRV", true),
        ("GX010025.MP4", "GL010025.LRV", true),
        ("GX010025.MP4", "GL020025.LRV", false),
    ] {
        let mut cluster = sent([named(1, film, |_| {}), named(2, preview, |_| {})]);
        assert_eq!(follows_film(&mut cluster), [is_tied; 2], "{film} {preview}");
    }
}

#[test]
fn the_clip_of_a_preview_follows_the_log_of_the_same_name() {
    let mut cluster = derived::with_derived();
    let preview = crate::fixture::small(3, "U2").open.description;
    let called = |number, bytes, name: &str| {
        let mut seal = crate::fixture::small(bytes, "U2");
        (seal.open.item, seal.open.description) =
            (item(number), Description { file_name: name.to_owned(), ..preview.clone() });
        Command::from(seal)
    };
    send(&mut cluster, [called(10, 3, "F7.LRV"), called(11, 11, "F7.GPS")]);
    cluster.done("legal", on_items("H", &[11]));
    restrict(&mut cluster, 11, SuspectedSecret, "疑似");
    assert_eq!((is_open(&cluster, 7), is_held(&cluster, 7)), (false, true));
}

#[test]
fn a_large_preview_is_known_by_its_bytes_however_often_it_comes() {
    let copies = (10..30).map(|number| file(number, 9, 1 << 20, |about| as_log(about, None)));
    let mut cluster = sent([film(1, 1), file(2, 9, 1 << 20, |about| as_log(about, Some(1)))]);
    restrict(&mut cluster, 1, SuspectedSecret, "疑似");
    send(&mut cluster, copies);
    assert_eq!([10, 29].map(|it| is_open(&cluster, it)), [false; 2]);
}

#[test]
fn a_clip_is_not_released_by_calling_its_bytes_masked() {
    let mut cluster = derived::with_derived();
    let mut again = derived::made(7, Method::Masked);
    again.open.item = item(9);
    cluster.done("archivist", again.into());
    let record = restrict(&mut cluster, 3, SuspectedSecret, "疑似");
    cluster.refused("secrecy", lift(9, None, Some(record)), Reason::WrongState);
}

#[test]
fn the_release_of_a_film_opens_no_companion_that_may_be_a_longer_copy_of_the_restricted_one() {
    for name in ["F1.LRV", "F1_IMP.LRV", "F1.PRV"] {
        let mut cluster = sent([film(1, 1), named(2, "F1.LRV", |_| {})]);
        let record = restrict(&mut cluster, 2, SuspectedSecret, "疑似");
        cluster.done("secrecy", lift(1, None, Some(record)));
        remove(&mut cluster, &[2]);
        send(&mut cluster, [named(4, name, |_| {})]);
        assert_eq!([1, 4].map(|it| is_open(&cluster, it)), [true, false], "{name}");
        cluster.done("secrecy", lift(4, None, Some(record)));
        assert!(is_open(&cluster, 4), "{name}");
    }
}

#[test]
fn a_preview_that_is_dated_at_the_second_upload_of_its_film_is_tied() {
    let first = |number| {
        file(number, 1, 1000, |about| (about.labels, about.file_name) = (Default::default(), "F1.MP4".to_owned()))
    };
    let mut cluster = sent([first(1)]);
    cluster.pass(5 * DAY);
    send(&mut cluster, [first(9), named(2, "F1.LRV", at(START.plus_ms(5 * DAY)))]);
    assert_eq!(follows_film(&mut cluster), [true; 2]);
}

#[test]
fn full_width_letters_and_digits_in_a_name_tie_as_plain_ones() {
    for name in ["F１.LRV", "Ｆ1.LRV"] {
        let preview = super::file(2, 2, 100, |about| {
            name.clone_into(&mut about.file_name);
            super::as_log(about, None);
        });
        assert_eq!(super::members(&super::sent([super::film(1, 1), preview]), 1), [1, 2], "{name}");
    }
}

#[test]
fn previews_of_one_name_restrict_each_other_although_their_senders_named_other_films() {
    let preview = |number, of| {
        file(number, number, 100, |about| {
            "P.LRV".clone_into(&mut about.file_name);
            as_log(about, Some(of));
        })
    };
    let mut cluster = super::sent([film(1, 1), film(2, 2), preview(3, 1), preview(4, 2)]);
    restrict(&mut cluster, 3, SuspectedSecret, "疑似涉密");
    assert_eq!([1, 2, 3, 4].map(|it| is_open(&cluster, it)), [false, true, false, false]);
}
