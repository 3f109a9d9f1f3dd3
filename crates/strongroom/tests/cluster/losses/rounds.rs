//! Seeded disasters beyond the policy, each on a cluster of its own. `DISASTERS=0..300` chooses the seeds.
//!
//! Afterwards every acknowledged item is readable, listed as lost, or unknown to a cluster that says it was restored. Nothing
//! under a hold is erased, and no shard of a disposed item remains. At the end the station brings everything back.

use strongroom_testkit::{Cluster, Random, Shape, damage, wait_for};

use super::disasters::{ALL, restore_backup};
use super::{EXECUTE, Film, add_node, approve_disposal, burn, concerns, declare_lost, execute, hold, images, listed};
use crate::BINARY;
use crate::coming_back::Machines;

#[test]
fn g1_after_a_disaster_every_claim_is_true() {
    let seeds = std::env::var("DISASTERS").unwrap_or_else(|_| "7..8".to_owned());
    let (first, end) = seeds.split_once("..").expect("a range");
    for seed in first.parse::<u64>().expect("a number")..end.parse().expect("a number") {
        eprintln!("seed {seed}");
        round(seed);
    }
}

fn round(seed: u64) {
    // The lowest bits choose the disasters, so that eight seeds in a row have every combination.
    let [is_burnt, is_restored, is_set_back] = [1, 2, 4].map(|bit| seed & bit != 0);
    let (mut random, cluster) = (Random::new(seed), Cluster::up(BINARY, Shape::default()));
    let machines = Machines::of(&cluster);
    let imaged: Vec<_> = ALL.into_iter().filter(|_| random.below(2) == 0 && is_set_back).collect();
    let mut film = |name: &str| Film::ingest(&cluster, name, *random.one_of(&[900, 40_000, 5_000_000]));
    let [held, due] = ["held", "due"].map(&mut film);
    if !imaged.is_empty() {
        images(&cluster, &imaged, false);
    }
    let mut films = vec![film("middle-1"), film("middle-2")];
    approve_disposal(&cluster, &[&held, &due]);
    let is_executed_early = seed & 8 != 0;
    if is_executed_early {
        hold(&cluster, &held);
        execute(&cluster);
    }
    machines.done("desk", "strongroom backup write \"$STICK/backup\"");
    if !is_executed_early {
        hold(&cluster, &held);
    }
    let late = film("late");
    cluster.wait_until_repaired();

    if !imaged.is_empty() {
        images(&cluster, &imaged, true);
    }
    if is_restored {
        restore_backup(&cluster, &machines);
        assert!(concerns(&cluster).contains("frozen") && !cluster.run(&EXECUTE).status.success());
        assert!(!cluster.run(&["item", "show", &late.item]).status.success(), "its key went with the metadata");
    } else {
        films.push(late);
    }
    if is_burnt {
        let voters = crate::coming_back::voters(&cluster);
        let others: Vec<_> = ALL.into_iter().filter(|node| voters.iter().all(|voter| voter != node)).collect();
        let burnt = &others[..=random.position(others.len())];
        burn(&cluster, burnt);
        for node in burnt {
            declare_lost(&cluster, node);
            add_node(&cluster, &format!("d{}", (node[1..].parse::<u8>().expect("a number") - 1) % 3 + 1));
        }
    }
    if !is_executed_early && !is_restored && !is_burnt {
        execute(&cluster);
    }
    let is_disposed = !cluster.run(&["item", "show", &due.item]).status.success();
    assert_eq!(is_disposed, is_executed_early || !(is_restored || is_burnt));
    if is_disposed {
        wait_for("no shard of it", || !damage::has_bytes_of(&cluster, &due.item));
    } else {
        films.push(due);
    }
    films.push(held);

    cluster.done(&["cluster", "scrub", "start", "--reason", "after a disaster"]);
    for film in &films {
        wait_for("a true claim", || {
            let is_listed = listed(&cluster, &[]).contains(&film.item);
            film.is_readable(&cluster) != is_listed
        });
        assert_eq!(cluster.ingest(&film.file)["item"], film.item);
        assert!(film.is_readable(&cluster), "the station has said that it is there");
    }
    wait_for("an empty list", || listed(&cluster, &[]).is_empty());
}
