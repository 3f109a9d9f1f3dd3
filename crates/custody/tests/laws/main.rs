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
    law::{adding, content, found, proposals},
    table::Name,
};

/// The accepted commands of `make test`. So many have one of every kind.
const SLICE: u64 = 3000;

#[test]
fn no_life_breaks_a_law() {
    let founded = agency::founded(setting("LAWS_RULES").map_or(Rules::NEWEST, Rules));
    let (first, wanted) = (setting("LAWS_SEED").unwrap_or(1), setting("LAWS_COMMANDS").unwrap_or(SLICE));
    let (stories, words) = (setting("LAWS_STORIES").unwrap_or(1), setting::<String>("LAWS_CLAUSE").unwrap_or_default());
    let (mut seed, mut accepted, mut broken) = (first, BTreeMap::<_, u64>::new(), BTreeMap::<_, Vec<_>>::new());
    while accepted.values().sum::<u64>() < wanted {
        let life = life::play(&founded, seed);
        life.accepted.into_iter().for_each(|(name, count)| *accepted.entry(name).or_default() += count);
        for clause in life.faults.0.into_keys() {
            let seeds = broken.entry(clause).or_default();
            if seeds.len() < stories && clause.says.contains(&words) {
                println!("{}", life::report(&founded, seed, clause));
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
    let mut unseen = vec![
        ("a hold matches other things than the search", found::SHOWN),
        ("what waits counts wrongly", proposals::DOUBT),
        ("an approval outlives its approver's access", proposals::APPROVER),
        ("a restriction is one slot", adding::RESTRICTIONS_ADD_UP),
        ("parts are kept one by one", content::KEPT),
        ("parts are restricted one by one", content::RESTRICTED),
    ];
    let founded = agency::founded(Rules(5));
    let has_seen_all = (1..200).any(|seed| {
        let faults = life::play(&founded, seed).faults;
        assert!(!faults.0.contains_key(&adding::UPGRADE), "{}", life::report(&founded, seed, adding::UPGRADE));
        unseen.retain(|(_, clause)| !faults.0.contains_key(clause));
        unseen.is_empty()
    });
    assert!(has_seen_all, "no life shows {unseen:?}");
}

fn setting<T: FromStr>(name: &str) -> Option<T> {
    let text = std::env::var(name).ok().filter(|text| !text.is_empty())?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name} is no number")))
}
