//! Which film a companion is tied to, and to which it is not.

use strongroom_custody::{Command, item::Description, keeping::RestrictionKind::SuspectedSecret};
use strongroom_types::UnixMillis;

use super::{
    apply_all_as_station, cluster_with_files, is_readable, mark_as_companion, members, name_only_companion_command,
    remove, restrictions::restrict_as_legal, seal_companion_command, seal_file_command, seal_film_command,
};
use crate::{
    fixture::{Cluster, parse_id},
    stations,
};

/// The bytes of item 2 again, which make no new item.
fn resend_companion_command(film: u8) -> Command {
    seal_file_command(200, 2, 100, |about| {
        about.labels.clear();
        mark_as_companion(about, Some(film));
    })
}

#[test]
fn a_sender_cannot_tie_a_log_to_another_log_or_to_the_film_of_another_unit() {
    let foreign = seal_file_command(3, 3, 1000, |about| (about.device, about.unit) = (parse_id("D2"), parse_id("U2")));
    let mut cluster = cluster_with_files([
        seal_film_command(1, 1),
        seal_file_command(2, 2, 100, |about| mark_as_companion(about, Some(1))),
        foreign,
        name_only_companion_command(4, 9),
    ]);
    apply_all_as_station(
        &mut cluster,
        [
            seal_companion_command(5, 5, 3),
            seal_companion_command(6, 6, 4),
            resend_companion_command(3),
            resend_companion_command(4),
        ],
    );
    assert_eq!([3, 4].map(|it| members(&cluster, it)), [[3], [4]]);
}

#[test]
fn a_log_that_keeps_coming_is_tied_to_sixteen_films() {
    let mut cluster = cluster_with_files([
        seal_film_command(1, 1),
        seal_file_command(2, 2, 100, |about| mark_as_companion(about, Some(1))),
    ]);
    apply_all_as_station(
        &mut cluster,
        (10..30).flat_map(|number| [seal_film_command(number, number), resend_companion_command(number)]),
    );
    assert_eq!(members(&cluster, 2).len(), 1 + 16);
}

#[test]
fn a_log_belongs_to_the_film_that_its_sender_names_and_to_its_namesake() {
    let misnamed = seal_file_command(3, 3, 100, |about| {
        about.file_name = "F2.GPS".to_owned();
        mark_as_companion(about, Some(1));
    });
    let renumbered = seal_file_command(4, 4, 1000, |about| about.device = parse_id("D2"));
    let cluster = cluster_with_files([
        seal_film_command(1, 1),
        seal_film_command(2, 2),
        misnamed,
        renumbered,
        seal_companion_command(5, 5, 4),
    ]);
    assert_eq!([3, 5].map(|it| members(&cluster, it)), [vec![1, 2, 3], vec![4, 5]]);
}

#[test]
fn a_log_finds_the_secret_that_was_removed_before_its_cameras_number_was_registered() {
    for said in ["A123456", "usb-A123456"] {
        let mut cluster = cluster_with_files([seal_file_command(1, 1, 1000, |about: &mut Description| {
            about.device = parse_id(said)
        })]);
        restrict_as_legal(&mut cluster, 1, SuspectedSecret, "疑似");
        remove(&mut cluster, &[1]);
        cluster.apply_ok("custodian", stations::number_device_command("D1", &["A123456"]));
        apply_all_as_station(&mut cluster, [name_only_companion_command(2, 1)]);
        assert!(!is_readable(&cluster, 2), "{said}");
    }
}

#[test]
fn a_log_that_comes_back_before_or_after_its_film_gives_it_no_new_term() {
    let again = seal_file_command(4, 2, 100, |about| {
        about.file_name = "F1.LRV".to_owned();
        mark_as_companion(about, None);
    });
    let returned = seal_file_command(3, 1, 1000, |about| about.file_name = "F1.MP4".to_owned());
    for files in [[returned.clone(), again.clone()], [again, returned]] {
        let mut cluster = cluster_with_files([seal_film_command(1, 1), name_only_companion_command(2, 1)]);
        super::dispose(&mut cluster, &[1, 2]);
        apply_all_as_station(&mut cluster, files);
        assert!(members(&cluster, 3).contains(&4) && super::may_be_disposed_of(&cluster, 3));
    }
}

#[test]
fn a_preview_that_comes_again_is_in_quarantine_only_without_a_film_that_stayed() {
    for (is_announced, has_film) in [(true, true), (false, true), (false, false)] {
        let preview = |number| {
            seal_file_command(number, 2, 4096, |about| {
                about.file_name = "F1.LRV".to_owned();
                if is_announced {
                    mark_as_companion(about, None);
                }
            })
        };
        let mut cluster = cluster_with_files([preview(2)]);
        super::dispose(&mut cluster, &[2]);
        apply_all_as_station(&mut cluster, has_film.then(|| seal_film_command(1, 1)));
        apply_all_as_station(&mut cluster, [preview(3)]);
        let again = cluster.item_row(3);
        assert_eq!([again.quarantined, again.has_returned_after_disposal()], [!has_film; 2], "{is_announced}");
    }
}

#[test]
fn a_preview_that_went_with_its_film_is_in_quarantine_beside_a_new_film_of_that_name() {
    let preview = |number| seal_file_command(number, 2, 4096, |about| about.file_name = "F1.LRV".to_owned());
    let mut cluster = cluster_with_files([seal_film_command(1, 1), preview(2)]);
    super::dispose(&mut cluster, &[1, 2]);
    let new_film = seal_file_command(3, 3, 1000, |about| about.file_name = "F1.MP4".to_owned());
    let undated = seal_file_command(4, 2, 4096, |about| {
        about.file_name = "F1.LRV".to_owned();
        (about.recorded_start, about.recorded_end) = (UnixMillis(0), UnixMillis(0));
    });
    apply_all_as_station(&mut cluster, [new_film, undated]);
    assert!(members(&cluster, 3).contains(&4) && !is_readable(&cluster, 4));
}

#[test]
fn a_preview_that_had_no_tie_gets_no_new_term_when_it_comes_back_with_its_film() {
    let stray = seal_file_command(2, 2, 4096, |about| mark_as_companion(about, None));
    let mut cluster = cluster_with_files([seal_film_command(1, 1), stray]);
    assert_eq!(members(&cluster, 1), [1]);
    super::dispose(&mut cluster, &[1, 2]);
    apply_all_as_station(&mut cluster, [seal_film_command(3, 1), seal_companion_command(4, 2, 3)]);
    assert!(cluster.item_row(4).has_returned_after_disposal() && super::may_be_disposed_of(&cluster, 3));
}

/// Film 1 came before its camera was registered. Afterwards came preview 2, which names it, and its bytes as item 3.
#[test]
fn a_preview_waits_with_the_copy_that_it_names_also_after_an_upgrade_has_tied_it_to_an_admitted_one() {
    let cluster = Cluster::upgraded("rules-6/preview-of-quarantined-film");
    assert_eq!([1, 2, 3].map(|number| is_readable(&cluster, number)), [false, false, true]);
}

#[test]
fn very_many_previews_with_the_same_bytes_are_no_recording_even_without_their_films() {
    let cluster = cluster_with_files(
        (1..=17).map(|number| seal_file_command(number, 9, 4096, |about| mark_as_companion(about, None))),
    );
    assert_eq!(members(&cluster, 1), [1]);
}
