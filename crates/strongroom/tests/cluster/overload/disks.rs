//! Disks that are full or slow, and nodes that stand still: lived with while it lasts, and used again afterwards.

use std::fs;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;
use strongroom_testkit::shim::{Call, Rule};
use strongroom_testkit::{Cluster, Shape, damage, seeded_random_bytes};

use crate::overload::{
    MIB, POLL_INTERVAL, assert_copy_matches, assert_memory_bounded, pids_of, signal, start_ingest,
    start_shape_with_shim, wait_for_ingested_item,
};

const ENOSPC: i32 = 28;
/// Longer than a disk or node is avoided after it was well again.
const AGAIN_TIMEOUT: Duration = Duration::from_secs(120);

/// The bytes that the volumes without this node took between two looks.
fn growth_of_volumes_without_node(node: &str, before: &Value, after: &Value) -> u64 {
    let volumes = |status: &Value| status["volumes"].as_array().expect("volumes").clone();
    let bytes_of = |volume: &Value| volume["user_bytes"].as_u64().expect("bytes");
    let then = volumes(before);
    let growth = |volume: &Value| {
        let old = then.iter().find(|old| old["volume"] == volume["volume"]);
        bytes_of(volume).saturating_sub(old.map_or(0, bytes_of))
    };
    let is_without = |volume: &&Value| volume["nodes"].as_array().expect("nodes").iter().all(|name| name != node);
    volumes(after).iter().filter(is_without).map(growth).sum()
}

fn ingest(cluster: &Cluster, name: &str, length: usize, seed: u64) -> Kept {
    let (file, client) = start_ingest(cluster, name, &seeded_random_bytes(length, seed));
    Kept { file, item: wait_for_ingested_item(client), copy: format!("{name}-copy") }
}

/// Ingests an original, all of which must go to volumes without this node. The node's volumes may grow meanwhile:
/// re-encoding commits older chunks that it stored before the fault.
fn ingest_avoiding_node(cluster: &Cluster, node: &str, name: &str, length: usize, seed: u64) -> Kept {
    let before = cluster.status();
    let kept = ingest(cluster, name, length, seed);
    let after = cluster.status();
    let grown = growth_of_volumes_without_node(node, &before, &after);
    assert!(grown >= length as u64, "{name}: {grown} of {length} bytes avoided {node}, {:#}", after["volumes"]);
    kept
}

/// Something that must come back.
struct Kept {
    file: std::path::PathBuf,
    item: Value,
    copy: String,
}

impl Kept {
    fn assert_copy_matches(&self, cluster: &Cluster) {
        assert_copy_matches(cluster, &self.item, &self.file, &self.copy);
    }
}

/// Ingests until an upload goes to a volume of all nodes, and not by way of a narrower one.
fn ingest_until_all_nodes_used(cluster: &Cluster, what: &str, seed: u64) {
    let (begun, length) = (Instant::now(), 40_000);
    for attempt in 0.. {
        let kept = ingest(cluster, &format!("{what}-{attempt}"), length, 1000 * seed + attempt);
        if damage::is_stored_on_all_nodes(cluster, kept.item["item"].as_str().expect("an item"), length) {
            return kept.assert_copy_matches(cluster);
        }
        assert!(begun.elapsed() < AGAIN_TIMEOUT, "{what}: not used again, {:#}", cluster.status());
        thread::sleep(POLL_INTERVAL);
    }
}

#[test]
fn a_full_disk_is_waited_for_and_used_again_without_a_restart() {
    let (cluster, shim) = start_shape_with_shim(Shape::four_nodes());
    let pids = pids_of(&cluster);
    // The index lives in the reserve that puts leave alone and is written seldom, so only segments meet the end of the
    // disk; unless somebody else fills the file system, then both do. One disk is full: chunks go to narrower volumes
    // without it.
    for (what, path, seed) in [("segments", "/n4/disk0/segments/", 100), ("file-system", "/n4/disk0/", 300)] {
        shim.set_rules(&[Rule::Fail { call: Call::Write, error: ENOSPC, path }]);
        let kept = ingest_avoiding_node(&cluster, "n4", &format!("full-{what}"), 9 * MIB, seed);
        shim.set_rules(&[]);
        ingest_until_all_nodes_used(&cluster, &format!("again-{seed}"), seed + 1);
        kept.assert_copy_matches(&cluster);
    }
    // All are: nothing is acknowledged, and the client is told to come back, which it does.
    shim.set_rules(&[Rule::Fail { call: Call::Write, error: ENOSPC, path: "/disk0/segments/" }]);
    let (file, mut client) = start_ingest(&cluster, "all-are-full", &seeded_random_bytes(9 * MIB, 2));
    thread::sleep(Duration::from_secs(4));
    assert!(client.try_wait().expect("asks").is_none(), "a client gave up, or was acknowledged by full disks");
    assert!(!cluster.scratch_path("all-are-full.receipt").exists());
    shim.set_rules(&[]);
    assert_copy_matches(&cluster, &wait_for_ingested_item(client), &file, "all-are-full-copy");
    ingest_until_all_nodes_used(&cluster, "after-all-were-full", 400);
    assert_memory_bounded(&cluster, &pids);
    cluster.start_nodes_until_healthy();
}

#[test]
fn a_slow_disk_or_a_node_that_stands_still_is_avoided_for_a_while_and_used_again() {
    let (cluster, shim) = start_shape_with_shim(Shape::default());
    let pids = pids_of(&cluster);
    // A little slower than the others: lived with.
    shim.set_rules(&[
        Rule::Delay { call: Call::Write, microseconds: 50_000, path: "/n4/disk0/" },
        Rule::Delay { call: Call::Sync, microseconds: 300_000, path: "/n4/disk0/" },
    ]);
    let kept = ingest(&cluster, "one-is-a-little-slow", 17 * MIB, 3);
    shim.set_rules(&[]);
    kept.assert_copy_matches(&cluster);

    // So slow that no chunk waits for it, while its node answers every ping.
    shim.set_rules(&[Rule::Delay { call: Call::Sync, microseconds: 6_000_000, path: "/n4/disk0/segments/" }]);
    let kept = ingest_avoiding_node(&cluster, "n4", "one-is-slow", 41 * MIB, 4);
    shim.set_rules(&[]);
    ingest_until_all_nodes_used(&cluster, "no-longer-slow", 500);
    kept.assert_copy_matches(&cluster);

    let pid = fs::read_to_string(cluster.file_path("nodes/n6/pid")).expect("a pid file");
    signal("STOP", pid.trim());
    let kept = ingest_avoiding_node(&cluster, "n6", "one-stands-still", 41 * MIB, 5);
    signal("CONT", pid.trim());
    ingest_until_all_nodes_used(&cluster, "no-longer-still", 600);
    kept.assert_copy_matches(&cluster);
    assert_memory_bounded(&cluster, &pids);
    cluster.start_nodes_until_healthy();
}
