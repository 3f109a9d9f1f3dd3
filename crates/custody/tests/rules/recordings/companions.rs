//! Which film a companion is tied to, and to which it is not.

use strongroom_custody::{Command, item::Description, keeping::RestrictionKind::SuspectedSecret};

use super::{as_log, file, film, is_open, log, loose, members, remove, restrictions::restrict, send, sent};
use crate::{fixture::id, stations};

/// The bytes of item 2 again, which make no new item.
fn again(film: u8) -> Command {
    file(200, 2, 100, |about| {
        about.labels.clear();
        as_log(about, Some(film));
    })
}

#[test]
fn a_sender_cannot_tie_a_log_to_another_log_or_to_the_film_of_another_unit() {
    let foreign = file(3, 3, 1000, |about| (about.device, about.unit) = (id("D2"), id("U2")));
    let mut cluster = sent([film(1, 1), file(2, 2, 100, |about| as_log(about, Some(1))), foreign, loose(4, 9)]);
    send(&mut cluster, [log(5, 5, 3), log(6, 6, 4), again(3), again(4)]);
    assert_eq!([3, 4].map(|it| members(&cluster, it)), [[3], [4]]);
}

#[test]
fn a_log_that_keeps_coming_is_tied_to_sixteen_films() {
    let mut cluster = sent([film(1, 1), file(2, 2, 100, |about| as_log(about, Some(1)))]);
    send(&mut cluster, (10..30).flat_map(|number| [film(number, number), again(number)]));
    assert_eq!(members(&cluster, 2).len(), 1 + 16);
}

#[test]
fn a_log_belongs_to_the_film_that_its_sender_names_and_to_its_namesake() {
    let misnamed = file(3, 3, 100, |about| {
        about.file_name = "F2.GPS".to_owned();
        as_log(about, Some(1));
    });
    let renumbered = file(4, 4, 1000, |about| about.device = id("D2"));
    let cluster = sent([film(1, 1), film(2, 2), misnamed, renumbered, log(5, 5, 4)]);
    assert_eq!([3, 5].map(|it| members(&cluster, it)), [vec![1, 2, 3], vec![4, 5]]);
}

#[test]
fn a_log_finds_the_secret_that_was_removed_before_its_cameras_number_was_registered() {
    for said in ["A123456", "usb-A123456"] {
        let mut cluster = sent([file(1, 1, 1000, |about: &mut Description| about.device = id(said))]);
        restrict(&mut cluster, 1, SuspectedSecret, "疑似");
        remove(&mut cluster, &[1]);
        cluster.done("custodian", stations::number("D1", &["A123456"]));
        send(&mut cluster, [loose(2, 1)]);
        assert!(!is_open(&cluster, 2), "{said}");
    }
}

#[test]
fn a_log_that_comes_back_before_or_after_its_film_gives_it_no_new_term() {
    let again = file(4, 2, 100, |about| {
        about.file_name = "F1.LRV".to_owned();
        as_log(about, None);
    });
    let returned = file(3, 1, 1000, |about| about.file_name = "F1.MP4".to_owned());
    for files in [[returned.clone(), again.clone()], [again, returned]] {
        let mut cluster = sent([film(1, 1), loose(2, 1)]);
        super::dispose(&mut cluster, &[1, 2]);
        send(&mut cluster, files);
        assert!(members(&cluster, 3).contains(&4) && super::may_go(&cluster, 3));
    }
}

#[test]
fn very_many_previews_with_the_same_bytes_are_no_recording_even_without_their_films() {
    let cluster = sent((1..=17).map(|number| file(number, 9, 4096, |about| as_log(about, None))));
    assert_eq!(members(&cluster, 1), [1]);
}
