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
    before_and_now, film, is_open, log, of_version_6,
    restrictions::{self, classify},
    send, sent, upgrade_from_6,
};
use crate::{
    fixture::{Cluster, DAY, item},
    inboxes::told,
};

fn classes(cluster: &Cluster, number: u8) -> Vec<Class> {
    keeping::in_effect(&cluster.rows, item(number)).expect("reads").classes.iter().map(|set| set.class).collect()
}

pub(super) fn lift(number: u8, class: Class) -> Command {
    ClassifyItem { item: item(number), class, basis: "解密".to_owned(), lifts: true }.into()
}

#[test]
fn a_lesser_class_ends_no_state_secret_on_any_member() {
    for on in [1, 2, 3] {
        let found = before_and_now(&sent([film(1, 1), log(2, 2, 1), film(3, 1)]), |cluster| {
            cluster.done("secrecy", classify(1, StateSecret));
            cluster.done("legal", classify(on, PersonalPrivacy));
            (classes(cluster, on), is_open(cluster, on))
        });
        assert_eq!(found, [(vec![PersonalPrivacy], true), (vec![StateSecret, PersonalPrivacy], false)], "{on}");
    }
}

#[test]
fn the_record_of_an_addition_reads_as_no_lowering() {
    let mut cluster = sent([film(1, 1)]);
    cluster.done("secrecy", classify(1, StateSecret));
    cluster.done("custodian", classify(1, PersonalPrivacy));
    let said = [Fact::Before, Fact::After, Fact::Form].map(|fact| cluster.last_record().text(fact));
    let form = "classes.after=state-secret personal-privacy\nclasses.before=state-secret";
    assert_eq!(said, [Some("state-secret"), Some("state-secret"), Some(form)]);
}

#[test]
fn legal_ends_one_class_or_all() {
    let mut cluster = sent([film(1, 1), film(3, 1)]);
    for class in [TradeSecret, StateSecret, PersonalPrivacy] {
        cluster.done("custodian", classify(1, class));
    }
    cluster.refused("secrecy", lift(3, StateSecret), Reason::RoleNotAllowed);
    cluster.done("legal", lift(3, StateSecret));
    assert_eq!([1, 3].map(|it| classes(&cluster, it)), [[TradeSecret, PersonalPrivacy]; 2]);
    let refusal = cluster.refused("legal", lift(1, StateSecret), Reason::WrongState);
    assert!(refusal.message.english().contains("trade-secret, personal-privacy"), "{refusal:?}");
    cluster.done("legal", classify(1, Open));
    assert_eq!(classes(&cluster, 3), []);
    cluster.done("secrecy", classify(1, StateSecret));
    assert_eq!(classes(&cluster, 3), [StateSecret], "a lifting overrules only what came before it");
}

#[test]
fn the_upgrade_restores_an_overwritten_class_and_puts_it_before_its_offices() {
    let mut cluster = of_version_6();
    send(&mut cluster, [film(1, 1), film(2, 2), film(3, 2), film(4, 4), film(5, 5)]);
    let said = [(1, PersonalPrivacy), (3, TradeSecret), (4, Open), (4, PersonalPrivacy)];
    for (number, class) in [1, 2, 4, 5].map(|it| (it, StateSecret)).into_iter().chain(said) {
        cluster.done("legal", classify(number, class));
    }
    assert_eq!([1, 2, 4, 5].map(|it| is_open(&cluster, it)), [true, true, true, false]);
    upgrade_from_6(&mut cluster);
    let expected =
        [vec![StateSecret, PersonalPrivacy], vec![StateSecret, TradeSecret], vec![PersonalPrivacy], vec![StateSecret]];
    assert_eq!([1, 2, 4, 5].map(|it| classes(&cluster, it)), expected);

    let is_told =
        |cluster: &Cluster| ["legal", "secrecy"].map(|who| told(cluster, Kind::DecideRestriction).contains(who));
    assert_eq!(is_told(&cluster), [true; 2]);
    let mut left = cluster.clone();
    left.pass(91 * DAY);
    assert_eq!((is_told(&left), is_open(&left, 1)), ([false; 2], false));
    cluster.done("legal", lift(1, StateSecret));
    cluster.done("legal", lift(2, StateSecret));
    assert_eq!((is_told(&cluster), is_open(&cluster, 1)), ([false; 2], true));
}

#[test]
fn a_log_is_no_less_secret_than_its_film() {
    let mut cluster = sent([film(1, 1), log(2, 2, 1)]);
    cluster.done("secrecy", classify(1, StateSecret));
    for ending in [lift(2, StateSecret), classify(2, Open)] {
        cluster.refused("legal", ending, Reason::WrongState);
    }
    cluster.done("legal", lift(1, StateSecret));

    cluster.done("secrecy", classify(2, StateSecret));
    cluster.done("legal", lift(2, StateSecret));
    assert_eq!([1, 2].map(|it| classes(&cluster, it)), [[]; 2], "what was set on the log is ended there");
}

#[test]
fn no_part_is_opened_before_the_film_that_another_part_has_closed() {
    let mut cluster = sent([film(1, 1), log(2, 2, 1), log(3, 3, 1)]);
    cluster.done("secrecy", classify(2, StateSecret));
    let record = restrictions::restrict(&mut cluster, 2, keeping::RestrictionKind::NonDuty, "非执法内容");
    for ending in [lift(3, StateSecret), classify(3, Open), restrictions::lift(3, None, Some(record))] {
        cluster.refused("legal", ending, Reason::WrongState);
    }
    cluster.done("legal", lift(1, StateSecret));
    cluster.done("legal", restrictions::lift(1, None, Some(record)));
    cluster.done("legal", lift(3, StateSecret));
    cluster.done("legal", restrictions::lift(3, None, Some(record)));
    assert_eq!([1, 2, 3].map(|it| is_open(&cluster, it)), [true, false, true]);
}

#[test]
fn the_end_of_one_secret_does_not_end_another_that_is_tied_later() {
    let preview = |number, name: &str| {
        super::file(number, 2, 5000, |about| {
            about.labels.clear();
            about.file_name = name.to_owned();
        })
    };
    let mut cluster = sent([film(1, 1), preview(2, "other.LRV")]);
    cluster.done("secrecy", classify(1, StateSecret));
    cluster.done("secrecy", classify(2, StateSecret));
    cluster.done("legal", lift(2, StateSecret));
    send(&mut cluster, [preview(9, "F1.LRV")]);
    assert_eq!(classes(&cluster, 2), [StateSecret]);
}

#[test]
fn open_frees_no_item_from_the_secret_of_one_that_is_gone_or_tied_in_doubt() {
    let called = |number, name: &str| super::file(number, number, 5000, |about| about.file_name = name.to_owned());
    let mut cluster = sent([film(1, 1), called(2, "F1.JPG"), called(3, "F1.LRV"), film(4, 4), log(5, 5, 4)]);
    for number in [1, 5] {
        cluster.done("secrecy", classify(number, StateSecret));
    }
    super::dispose(&mut cluster, &[5]);
    for number in [3, 4] {
        cluster.refused("legal", classify(number, Open), Reason::WrongState);
        cluster.done("legal", lift(number, StateSecret));
    }
}
