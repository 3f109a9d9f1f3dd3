//! The laws of keeping and reading, over random lives of a small agency (`docs/dev/laws.md`).
//!
//! A law compares the product with itself, or with what people did. None is taken from the code of the rules.

mod agency;
mod diary;
mod dice;
mod draw;
mod footage;
mod law;
mod life;
mod plan;
mod question;
mod sight;
mod store;
mod story;
mod table;
mod world;

use std::{collections::BTreeMap, str::FromStr};

use strongroom_custody::base::rules::Rules;

use crate::{
    law::{Clause, adding, content, ending, found, lifting, proposals, roads, upgrade},
    table::Name,
};

/// The accepted commands of `make test`. So many have one of every kind.
const SLICE: u64 = 2000;
/// Any seed will do. From this one, few lives show all the faults.
const SEED_OF_RULES_6: u64 = 15;

#[test]
fn no_life_breaks_a_law() {
    let rules = number_from_env("LAWS_RULES").map_or(Rules::NEWEST, Rules);
    let founded = agency::world_with_cameras_issued(rules);
    let (first, wanted) =
        (number_from_env("LAWS_SEED").unwrap_or(1), number_from_env("LAWS_COMMANDS").unwrap_or(SLICE));
    let (stories, words) =
        (number_from_env("LAWS_STORIES").unwrap_or(1), number_from_env::<String>("LAWS_CLAUSE").unwrap_or_default());
    let (mut seed, mut accepted, mut broken) = (first, BTreeMap::<_, u64>::new(), BTreeMap::<_, Vec<_>>::new());
    while accepted.values().sum::<u64>() < wanted {
        let life = life::play_seed(&founded, seed);
        life.accepted.into_iter().for_each(|(name, count)| *accepted.entry(name).or_default() += count);
        // Earlier rules keep their faults for good. They are looked at only if somebody asks for their clauses.
        let is_asked = |clause: &Clause| !words.is_empty() && clause.says.contains(&words);
        let counts = |clause: &Clause| rules == Rules::NEWEST || clause.law == upgrade::LAW || is_asked(clause);
        for clause in life.faults.0.into_keys().filter(counts) {
            let seeds = broken.entry(clause).or_default();
            if seeds.len() < stories && clause.says.contains(&words) {
                println!("{}", life::shrink_and_describe_failure(&founded, seed, clause));
            }
            seeds.push(seed);
        }
        seed += 1;
    }
    println!("seeds {first}..{seed} had {} accepted commands: {accepted:?}", accepted.values().sum::<u64>());
    for (clause, seeds) in &broken {
        println!("{} lives break \"{}\", first {:?}", seeds.len(), clause.says, &seeds[..seeds.len().min(8)]);
    }
    assert!(broken.is_empty(), "laws are broken; repeat one life with LAWS_SEED and LAWS_COMMANDS=1");
    let idle: Vec<_> =
        Name::ALL.iter().filter(|name| name.weight().is_some() && !accepted.contains_key(name)).collect();
    assert!(wanted < SLICE || idle.is_empty(), "these were never accepted: {idle:?}");
}

/// Old rules never change, so their faults show that the laws can see.
#[test]
fn the_laws_find_each_cause_of_the_faults_of_rules_5() {
    assert_finds_known_breaches(
        Rules(5),
        1,
        vec![
            ("a hold matches other things than the search", found::SHOWN),
            ("what waits counts wrongly", proposals::DOUBT),
            ("an approval outlives its approver's access", ending::ERASURE),
            ("a restriction is one slot", adding::RESTRICTIONS_ADD_UP),
            ("parts are kept one by one", content::KEPT),
            ("parts are restricted one by one", content::RESTRICTED),
        ],
    );
}

#[test]
fn the_laws_find_each_cause_of_the_faults_of_rules_6() {
    assert_finds_known_breaches(
        Rules(6),
        SEED_OF_RULES_6,
        vec![
            // What belongs to a recording is decided once, on the sender's word.
            ("a secret film's preview stays open", content::RESTRICTED),
            ("a held film's log is not held", content::HELD),
            ("a dock's companions are recordings of their own", roads::AFTERWARDS),
            ("a sealed camera's film escapes under its number", content::SEALED),
            // Protections do not always add up.
            ("a lesser class ends a state secret", adding::CLASSES_ADD_UP),
            ("one restriction or class takes the place of another", lifting::MARK),
            ("a removal takes a hold off what stays", lifting::HOLD),
            // No one rule says when a decision stops counting.
            ("a correction outlives a restore, its signer or a new binding", adding::TIME),
            ("a grant outlives a later restriction", ending::OLDER),
            ("a view outlives its list", ending::LIST),
            ("a profile or a unit's change outlives its signer", ending::WAITING),
        ],
    );
}

/// Plays lives until each of the clauses was broken. An upgrade must loosen nothing in any of them.
fn assert_finds_known_breaches(rules: Rules, first: u64, mut unseen: Vec<(&str, Clause)>) {
    let founded = agency::world_with_cameras_issued(rules);
    let has_seen_all = (first..first + 200).any(|seed| {
        let faults = life::play_seed(&founded, seed).faults;
        let loosened = faults.0.keys().find(|clause| clause.law == upgrade::LAW);
        assert!(
            loosened.is_none(),
            "{}",
            life::shrink_and_describe_failure(&founded, seed, *loosened.expect("it is broken"))
        );
        unseen.retain(|(_, clause)| !faults.0.contains_key(clause));
        unseen.is_empty()
    });
    assert!(has_seen_all, "no life shows {unseen:?}");
}

fn number_from_env<T: FromStr>(name: &str) -> Option<T> {
    let text = std::env::var(name).ok().filter(|text| !text.is_empty())?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name} is no number")))
}
