//! Seeded disasters beyond the policy, each on a cluster of its own. `DISASTERS=0..300` chooses the seeds.
//!
//! Afterwards every acknowledged item is readable, listed as lost, or unknown to a cluster that says it was restored. Nothing
//! under a hold is erased, and no shard or key of a disposed item remains. At the end the station brings everything back.

mod erasures;

use std::fs;
use std::path::Path;
use std::sync::Mutex;
use std::thread;

use memchr::memmem;
use strongroom_custody::ingest::upload::OpenUpload;
use strongroom_testkit::{Cluster, Random, Shape, damage, wait_for};

use super::disasters::{ALL, wipe_metadata_and_restore_backup};
use super::{
    EXECUTE, Film, add_node, age_and_approve_disposal, concerns, declare_lost, execute_disposal_and_wait,
    kill_and_wipe_nodes, listed_lost_items, place_hold, save_or_restore_disk_images,
};
use crate::BINARY;
use crate::coming_back::Machines;

/// One round keeps about one core busy.
const ROUNDS_AT_ONCE: usize = 3;

#[test]
fn g1_after_a_disaster_every_claim_is_true() {
    play_seeds(play_round);
}

#[test]
fn c4_certificates_and_restores_are_true_of_every_disk_that_ever_existed() {
    play_seeds(erasures::play_round);
}

#[expect(clippy::print_stderr, reason = "a run of many seeds shows its progress")]
fn play_seeds(round: fn(u64)) {
    let seeds = std::env::var("DISASTERS").unwrap_or_else(|_| "7..8".to_owned());
    let (first, end) = seeds.split_once("..").expect("a range");
    let seeds = Mutex::new(first.parse::<u64>().expect("a number")..end.parse().expect("a number"));
    let (next, failed) = (|| seeds.lock().expect("no panic holds it").next(), Mutex::new(Vec::new()));
    thread::scope(|scope| {
        for _ in 0..ROUNDS_AT_ONCE {
            scope.spawn(|| {
                while let Some(seed) = next() {
                    let named = thread::Builder::new().name(format!("seed {seed}"));
                    let has_passed = named.spawn(move || round(seed)).expect("a thread").join().is_ok();
                    eprintln!("seed {seed}: {}", if has_passed { "passed" } else { "FAILED" });
                    failed.lock().expect("no panic holds it").extend((!has_passed).then_some(seed));
                }
            });
        }
    });
    assert_eq!(failed.into_inner().expect("no panic holds it"), [0; 0], "these seeds failed");
}

fn play_round(seed: u64) {
    // The lowest bits choose the disasters, so that eight seeds in a row have every combination.
    let [is_burnt, is_restored, is_set_back] = [1, 2, 4].map(|bit| seed & bit != 0);
    let storage = if seed & 16 == 0 { &ALL[4..] } else { &[] };
    let shape = Shape { storage_nodes: storage.len(), ..Shape::default() };
    let (mut random, cluster) = (Random::new(seed), Cluster::start_new(BINARY, shape));
    let machines = Machines::set_up(&cluster);
    let imaged: Vec<_> = ALL.into_iter().filter(|_| random.next_below(2) == 0 && is_set_back).collect();
    let mut film = |name: &str| Film::ingest(&cluster, name, *random.choose(&[900, 40_000, 5_000_000]));
    let [held, due] = ["held", "due"].map(&mut film);
    let [held_key, due_key] = [&held, &due].map(|film| wrapped_key(&cluster, film));
    if !imaged.is_empty() {
        save_or_restore_disk_images(&cluster, &imaged, false);
    }
    let mut films = vec![film("middle-1"), film("middle-2")];
    age_and_approve_disposal(&cluster, &[&held, &due]);
    let is_executed_early = seed & 8 != 0;
    if is_executed_early {
        place_hold(&cluster, &held);
        execute_disposal_and_wait(&cluster);
    }
    machines.run_expecting_success("desk", "strongroom backup write \"$STICK/backup\"");
    if !is_executed_early {
        place_hold(&cluster, &held);
    }
    let late = film("late");
    cluster.wait_until_repaired();

    if !imaged.is_empty() {
        save_or_restore_disk_images(&cluster, &imaged, true);
    }
    if is_restored {
        wipe_metadata_and_restore_backup(&cluster, &machines);
        assert!(concerns(&cluster).contains("frozen") && !cluster.run(&EXECUTE).status.success());
        assert!(!cluster.run(&["item", "show", &late.item]).status.success(), "its key went with the metadata");
    } else {
        films.push(late);
    }
    if is_burnt {
        let voters = crate::coming_back::voters(&cluster);
        let others: Vec<_> = ALL.into_iter().filter(|node| voters.iter().all(|voter| voter != node)).collect();
        let burnt = &others[..=random.next_index(others.len())];
        kill_and_wipe_nodes(&cluster, burnt);
        for node in burnt {
            declare_lost(&cluster, node);
            let district = format!("d{}", (node[1..].parse::<u8>().expect("a number") - 1) % 3 + 1);
            if storage.contains(node) {
                cluster.run_expecting_success(&[
                    "dev",
                    "add-node",
                    "--storage",
                    "--district",
                    &district,
                    "--dir",
                    &cluster.dir(),
                ]);
            } else {
                add_node(&cluster, &district);
            }
        }
    }
    if !is_executed_early && !is_restored && !is_burnt {
        execute_disposal_and_wait(&cluster);
    }
    let is_disposed = !cluster.run(&["item", "show", &due.item]).status.success();
    assert_eq!(is_disposed, is_executed_early || !(is_restored || is_burnt));
    if is_disposed {
        wait_for("no shard of it", || !damage::has_unerased_payload(&cluster, &due.item));
        assert!(!metadata_contains_key(&cluster, &due_key), "a replica has the key of a disposed item");
    } else {
        films.push(due);
    }
    assert!(metadata_contains_key(&cluster, &held_key), "the search finds a key that is kept");
    for node in storage {
        let find = |bytes: &[u8]| memmem::find(bytes, &held_key).map(|_| held_key.clone());
        assert_eq!(
            find_in_files_below(&cluster.file_path(&format!("nodes/{node}")), &find),
            None,
            "{node} has an item's key"
        );
    }
    films.push(held);

    cluster.run_expecting_success(&["cluster", "scrub", "start", "--reason", "after a disaster"]);
    for film in &films {
        wait_for("a true claim", || {
            let is_listed = listed_lost_items(&cluster, &[]).contains(&film.item);
            film.is_readable(&cluster) != is_listed
        });
        assert_eq!(cluster.ingest(&film.file)["item"], film.item);
        assert!(film.is_readable(&cluster), "the station has said that it is there");
    }
    wait_for("an empty list", || listed_lost_items(&cluster, &[]).is_empty());
}

/// The random end of an item's wrapped key, from the command in the Raft log that opened its upload.
fn wrapped_key(cluster: &Cluster, film: &Film) -> Vec<u8> {
    let id = hex::decode(&film.item).expect("an id");
    let key = find_in_metadata(cluster, &|bytes| {
        // The command is an array that begins with the id, and each has a header of one byte.
        let mut places = memmem::find_iter(bytes, &id).filter(|at| *at >= 2);
        places
            .find_map(|at| minicbor::decode::<OpenUpload>(&bytes[at - 2..]).ok())
            .map(|open| open.wrapped_key.to_vec())
    });
    key.expect("the log has the command").last_chunk::<24>().expect("a key is longer").to_vec()
}

fn metadata_contains_key(cluster: &Cluster, key: &[u8]) -> bool {
    find_in_metadata(cluster, &|bytes| memmem::find(bytes, key).map(|_| key.to_vec())).is_some()
}

fn find_in_metadata(cluster: &Cluster, find: &dyn Fn(&[u8]) -> Option<Vec<u8>>) -> Option<Vec<u8>> {
    fs::read_dir(cluster.file_path("nodes"))
        .expect("reads")
        .flatten()
        .find_map(|node| find_in_files_below(&node.path().join("data"), find))
}

fn find_in_files_below(path: &Path, find: &dyn Fn(&[u8]) -> Option<Vec<u8>>) -> Option<Vec<u8>> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().find_map(|entry| find_in_files_below(&entry.path(), find)),
        // A running node deletes files.
        Err(_) => find(&fs::read(path).ok()?),
    }
}
