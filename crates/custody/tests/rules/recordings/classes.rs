//! Classes add up, and only legal ends one.

use strongroom_custody::{
    Command, Fact,
    keeping::{
        self,
        Class::{self, Open, PersonalPrivacy, StateSecret, TradeSecret},
        ClassifyItem,
    },
};
use strongroom_profile::inbox::Kind;
use strongroom_types::Reason;

use super::{
    apply_all_as_station, cluster_with_files, is_readable,
    restrictions::{self, classify},
    seal_companion_command, seal_film_command,
};
use crate::{
    fixture::{Cluster, DAY, item_id},
    inboxes::people_with_entry_kind,
};

fn classes(cluster: &Cluster, number: u8) -> Vec<Class> {
    keeping::protection_in_effect(&cluster.rows, item_id(number))
        .expect("reads")
        .classes
        .iter()
        .map(|set| set.class)
        .collect()
}

pub(super) fn lift(number: u8, class: Class) -> Command {
    ClassifyItem { item: item_id(number), class, basis: "解密".to_owned(), lifts: true }.into()
}

#[test]
fn a_lesser_class_ends_no_state_secret_on_any_member() {
    for on in [1, 2, 3] {
        let mut cluster =
            cluster_with_files([seal_film_command(1, 1), seal_companion_command(2, 2, 1), seal_film_command(3, 1)]);
        cluster.apply_ok("secrecy", classify(1, StateSecret));
        cluster.apply_ok("legal", classify(on, PersonalPrivacy));
        let found = (classes(&cluster, on), is_readable(&cluster, on));
        assert_eq!(found, (vec![StateSecret, PersonalPrivacy], false), "{on}");
    }
}

#[test]
fn the_record_of_an_addition_reads_as_no_lowering() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1)]);
    cluster.apply_ok("secrecy", classify(1, StateSecret));
    cluster.apply_ok("custodian", classify(1, PersonalPrivacy));
    let said = [Fact::Before, Fact::After, Fact::Form].map(|fact| cluster.last_record().fact_as_text(fact));
    let form = "classes.after=state-secret personal-privacy\nclasses.before=state-secret";
    assert_eq!(said, [Some("state-secret"), Some("state-secret"), Some(form)]);
}

#[test]
fn legal_ends_one_class_or_all() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_film_command(3, 1)]);
    for class in [TradeSecret, StateSecret, PersonalPrivacy] {
        cluster.apply_ok("custodian", classify(1, class));
    }
    cluster.assert_refused("secrecy", lift(3, StateSecret), Reason::RoleNotAllowed);
    cluster.apply_ok("legal", lift(3, StateSecret));
    assert_eq!([1, 3].map(|it| classes(&cluster, it)), [[TradeSecret, PersonalPrivacy]; 2]);
    let refusal = cluster.assert_refused("legal", lift(1, StateSecret), Reason::WrongState);
    assert!(refusal.message.render_english().contains("trade-secret, personal-privacy"), "{refusal:?}");
    cluster.apply_ok("legal", classify(1, Open));
    assert_eq!(classes(&cluster, 3), []);
    cluster.apply_ok("secrecy", classify(1, StateSecret));
    assert_eq!(classes(&cluster, 3), [StateSecret], "a lifting overrules only what came before it");
}

/// Items 1, 2, 4 and 5 were made state secrets. Then item 1 was classed as private, item 3, which has the bytes of
/// item 2, as a trade secret, and item 4 as open and then as private.
#[test]
fn the_upgrade_restores_an_overwritten_class_and_puts_it_before_its_offices() {
    let mut cluster = Cluster::upgraded("rules-6/overwritten-classes");
    let expected =
        [vec![StateSecret, PersonalPrivacy], vec![StateSecret, TradeSecret], vec![PersonalPrivacy], vec![StateSecret]];
    assert_eq!([1, 2, 4, 5].map(|it| classes(&cluster, it)), expected);

    let is_told = |cluster: &Cluster| {
        ["legal", "secrecy"].map(|who| people_with_entry_kind(cluster, Kind::DecideRestriction).contains(who))
    };
    assert_eq!(is_told(&cluster), [true; 2]);
    let mut left = cluster.clone();
    left.pass_time_and_tick(91 * DAY);
    assert_eq!((is_told(&left), is_readable(&left, 1)), ([false; 2], false));
    cluster.apply_ok("legal", lift(1, StateSecret));
    cluster.apply_ok("legal", lift(2, StateSecret));
    assert_eq!((is_told(&cluster), is_readable(&cluster, 1)), ([false; 2], true));
}

#[test]
fn a_log_is_no_less_secret_than_its_film() {
    let mut cluster = cluster_with_files([seal_film_command(1, 1), seal_companion_command(2, 2, 1)]);
    cluster.apply_ok("secrecy", classify(1, StateSecret));
    for ending in [lift(2, StateSecret), classify(2, Open)] {
        cluster.assert_refused("legal", ending, Reason::WrongState);
    }
    cluster.apply_ok("legal", lift(1, StateSecret));

    cluster.apply_ok("secrecy", classify(2, StateSecret));
    cluster.apply_ok("legal", lift(2, StateSecret));
    assert_eq!([1, 2].map(|it| classes(&cluster, it)), [[]; 2], "what was set on the log is ended there");
}

#[test]
fn no_part_is_opened_before_the_film_that_another_part_has_closed() {
    let mut cluster =
        cluster_with_files([seal_film_command(1, 1), seal_companion_command(2, 2, 1), seal_companion_command(3, 3, 1)]);
    cluster.apply_ok("secrecy", classify(2, StateSecret));
    let record = restrictions::restrict_as_legal(&mut cluster, 2, keeping::RestrictionKind::NonDuty, "非执法内容");
    for ending in [lift(3, StateSecret), classify(3, Open), restrictions::lift(3, None, Some(record))] {
        cluster.assert_refused("legal", ending, Reason::WrongState);
    }
    cluster.apply_ok("legal", lift(1, StateSecret));
    cluster.apply_ok("legal", restrictions::lift(1, None, Some(record)));
    cluster.apply_ok("legal", lift(3, StateSecret));
    cluster.apply_ok("legal", restrictions::lift(3, None, Some(record)));
    assert_eq!([1, 2, 3].map(|it| is_readable(&cluster, it)), [true, false, true]);
}

#[test]
fn the_end_of_one_secret_does_not_end_another_that_is_tied_later() {
    let preview = |number, name: &str| {
        super::seal_file_command(number, 2, 5000, |about| {
            about.labels.clear();
            about.file_name = name.to_owned();
        })
    };
    let mut cluster = cluster_with_files([seal_film_command(1, 1), preview(2, "other.LRV")]);
    cluster.apply_ok("secrecy", classify(1, StateSecret));
    cluster.apply_ok("secrecy", classify(2, StateSecret));
    cluster.apply_ok("legal", lift(2, StateSecret));
    apply_all_as_station(&mut cluster, [preview(9, "F1.LRV")]);
    assert_eq!(classes(&cluster, 2), [StateSecret]);
}

#[test]
fn open_frees_no_item_from_the_secret_of_one_that_is_gone_or_tied_in_doubt() {
    let called =
        |number, name: &str| super::seal_file_command(number, number, 5000, |about| about.file_name = name.to_owned());
    let mut cluster = cluster_with_files([
        seal_film_command(1, 1),
        called(2, "F1.JPG"),
        called(3, "F1.LRV"),
        seal_film_command(4, 4),
        seal_companion_command(5, 5, 4),
    ]);
    for number in [1, 5] {
        cluster.apply_ok("secrecy", classify(number, StateSecret));
    }
    super::dispose(&mut cluster, &[5]);
    for number in [3, 4] {
        cluster.assert_refused("legal", classify(number, Open), Reason::WrongState);
        cluster.apply_ok("legal", lift(number, StateSecret));
    }
}
