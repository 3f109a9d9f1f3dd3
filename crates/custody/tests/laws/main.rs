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
#[path = "../stored/mod.rs"]
mod stored;
mod story;
mod table;
mod world;

use std::{collections::BTreeMap, str::FromStr};

use crate::table::Name;

/// The accepted commands of `make test`. So many have one of every kind.
const SLICE: u64 = 2000;

#[test]
fn no_life_breaks_a_law() {
    let founded = agency::world_with_cameras_issued();
    let (first, wanted) =
        (number_from_env("LAWS_SEED").unwrap_or(1), number_from_env("LAWS_COMMANDS").unwrap_or(SLICE));
    let (stories, words) =
        (number_from_env("LAWS_STORIES").unwrap_or(1), number_from_env::<String>("LAWS_CLAUSE").unwrap_or_default());
    let (mut seed, mut accepted, mut broken) = (first, BTreeMap::<_, u64>::new(), BTreeMap::<_, Vec<_>>::new());
    while accepted.values().sum::<u64>() < wanted {
        let life = life::play_seed(&founded, seed);
        life.accepted.into_iter().for_each(|(name, count)| *accepted.entry(name).or_default() += count);
        for clause in life.faults.0.into_keys() {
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

fn number_from_env<T: FromStr>(name: &str) -> Option<T> {
    let text = std::env::var(name).ok().filter(|text| !text.is_empty())?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name} is no number")))
}
