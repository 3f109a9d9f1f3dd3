//! A cluster of real processes mends itself: what rots on its disks is found by a scrub, what a write missed while a node
//! was away is completed, and a node that dies while it repairs goes on. The proof is always the same: two nodes that were never
//! damaged are taken away, and everything is read without them.

use std::{fs, path::PathBuf, thread};

use serde_json::Value;
use strongroom_testkit::{
    Cluster, Shape,
    damage::{StoredShard, find_current_item_shards, find_item_shards},
    seeded_random_bytes, wait_for,
};

use crate::BINARY;

const CHUNK: usize = 4 << 20;
/// Nodes that nobody damages, in two districts; no voter is among them.
const SOUND: [&str; 2] = ["n5", "n6"];

fn up() -> Cluster {
    Cluster::start_new(BINARY, Shape::default())
}

struct Kept {
    file: PathBuf,
    item: String,
}

impl Kept {
    fn from_ingested((file, item): (PathBuf, Value)) -> Self {
        Self { file, item: item["item"].as_str().expect("an item").to_owned() }
    }
}

fn ingest(cluster: &Cluster, name: &str, length: usize, seed: u64) -> Kept {
    Kept::from_ingested(cluster.ingest_onto_all_nodes(name, length, seed))
}

/// Copies every item out and compares it.
fn assert_copies_match(cluster: &Cluster, kept: &[Kept], when: &str) {
    for Kept { file, item } in kept {
        let copy = cluster.request_approve_and_copy_out(item, &format!("{when}-{item}"));
        let same = fs::read(copy).expect("reads") == fs::read(file).expect("reads");
        assert!(same, "{when}: {} came back different", file.display());
    }
}

/// On a busy machine a write may go to another volume, and leave shards that nobody reads. Such chunks are left out.
fn shards_of_single_volume_chunks(cluster: &Cluster, item: &str) -> Vec<StoredShard> {
    let all = find_item_shards(cluster, item);
    let is_placed_once =
        |shard: &StoredShard| all.iter().all(|other| other.chunk != shard.chunk || other.volume == shard.volume);
    find_current_item_shards(cluster, item).into_iter().filter(is_placed_once).collect()
}

/// Shards of items on nodes that may be damaged: at most two of each chunk, which every read survives.
fn pick_two_shards_per_chunk(cluster: &Cluster, kept: &[Kept]) -> Vec<StoredShard> {
    let mut chosen: Vec<StoredShard> = Vec::new();
    // On a busy machine a write goes on without a slow node.
    cluster.wait_until_repaired();
    for Kept { item, .. } in kept {
        let shards = shards_of_single_volume_chunks(cluster, item)
            .into_iter()
            .filter(|shard| !SOUND.contains(&shard.node.as_str()));
        let before = chosen.len();
        for shard in shards {
            if chosen[before..].iter().filter(|other| other.chunk == shard.chunk).count() < 2 {
                chosen.push(shard);
            }
        }
    }
    chosen
}

/// Has every disk looked through now, and waits until that is done and everything is mended.
fn scrub_and_wait_for_repair(cluster: &Cluster) -> Vec<Value> {
    let passes = || cluster.run_for_json(&["cluster", "scrub"])["scrubs"].as_array().expect("a list").clone();
    let before = passes();
    let is_new = |pass: &&Value| before.iter().all(|old| old["disk"] != pass["disk"] || old["began"] != pass["began"]);
    let finished = |passes: &[Value]| passes.iter().filter(is_new).filter(|pass| pass["state"] == "finished").count();
    cluster.run_expecting_success(&["cluster", "scrub", "start", "--reason", "a test"]);
    wait_for("a pass through every disk", || finished(&passes()) == cluster.node_names().len());
    cluster.wait_until_repaired();
    passes()
}

fn ledger_records_of_act(cluster: &Cluster, act: &str) -> Vec<Value> {
    let records = cluster.run_for_json(&["ledger", "records", "--limit", "100000"]);
    records.as_array().expect("records").iter().filter(|record| record["act"] == act).cloned().collect()
}

fn kill_sound_nodes_and_read(cluster: &Cluster, kept: &[Kept]) {
    cluster.run_dev_verb_on_nodes("kill", &SOUND);
    assert_copies_match(cluster, kept, "without");
}

#[test]
fn one_scrub_finds_every_bad_shard_and_all_of_them_are_mended() {
    let cluster = up();
    let mut kept: Vec<_> =
        (0..6).map(|seed| ingest(&cluster, &format!("large-{seed}"), 2 * CHUNK + 5000, seed)).collect();
    kept.extend((10..16).map(|seed| ingest(&cluster, &format!("small-{seed}"), 9000, seed)));
    let harmed = pick_two_shards_per_chunk(&cluster, &kept);
    assert!(harmed.len() >= 24, "{}", harmed.len());
    let mends_before = ledger_records_of_act(&cluster, "shard.mend").len();
    // On one node some shards are gone without a trace, also of the index.
    cluster.run_dev_verb_on_nodes("stop", &["n4"]);
    for (number, shard) in harmed.iter().enumerate() {
        match number % 3 {
            _ if shard.node == "n4" => shard.wipe_record(),
            0 => shard.flip_fixed_payload_bit(),
            1 => shard.zero_payload(),
            _ => shard.forge_payload(),
        }
    }
    fs::remove_dir_all(cluster.file_path("nodes/n4/disk0/index")).expect("an index");
    cluster.run_dev_verb_on_nodes("start", &["n4"]);
    // Half of it is read before: what readers find first, a scrub need not find again.
    assert_copies_match(&cluster, &kept[..kept.len() / 2], "before");
    let passes = scrub_and_wait_for_repair(&cluster);
    let faults = ledger_records_of_act(&cluster, "shard.fault");
    assert_eq!(faults.len(), harmed.len(), "each was found once, and nothing else");
    let sum = |records: &[Value], fact: &str| {
        let number = |record: &Value| record["facts"][fact].as_str().map_or(0, |n| n.parse::<usize>().expect("n"));
        records.iter().map(number).sum::<usize>()
    };
    assert_eq!(
        sum(&ledger_records_of_act(&cluster, "shard.mend")[mends_before..], "shards"),
        harmed.len(),
        "each is good again"
    );
    // The node that came back without its shards has made one more by itself.
    assert!(ledger_records_of_act(&cluster, "scrub.finish").len() >= passes.len(), "every pass is on record");
    assert!(passes.iter().all(|pass| pass["misplaced"] == 0), "{passes:#?}");
    kill_sound_nodes_and_read(&cluster, &kept);
}

/// What a reader meets is mended at once, and a scrub would not find it. So there are two sets of items with the same kinds of
/// damage: one is read, and the other is left to the scrub alone.
#[test]
fn every_flipped_bit_is_masked_on_read_and_one_scrub_finds_all_that_nobody_read() {
    let cluster = up();
    let sizes = [3 * CHUNK + 70_001, 2 * CHUNK, 9000];
    let kept: Vec<_> = (0..6)
        .zip(sizes.iter().cycle())
        .map(|(seed, size)| ingest(&cluster, &format!("film-{seed}"), *size, seed))
        .collect();
    let (unread, read) = kept.split_at(sizes.len());
    cluster.wait_until_repaired();
    let shards = |kept: &[Kept]| {
        kept.iter().flat_map(|kept| shards_of_single_volume_chunks(&cluster, &kept.item)).collect::<Vec<_>>()
    };
    let payloads = || shards(&kept).iter().map(StoredShard::read_payload).collect::<Vec<_>>();
    let before = payloads();
    // Two of six shards of each chunk, data and parity in turn. They are chosen before any header is damaged.
    let [for_scrub, for_readers] = [unread, read].map(|kept| {
        shards(kept).into_iter().filter(|shard| u64::from(shard.slot) % 3 == shard.chunk % 3).collect::<Vec<_>>()
    });
    let flip = |harmed: &[StoredShard]| {
        for (number, shard) in harmed.iter().enumerate() {
            match number % 5 {
                0 => shard.flip_payload_bit(0),
                1 => shard.flip_payload_bit(shard.read_payload().len() * 8 - 1),
                2 => shard.flip_payload_bit(number * 1_000_003),
                _ => shard.flip_header_bit(number * 131),
            }
        }
    };
    flip(&for_scrub);
    flip(&for_readers);
    assert_copies_match(&cluster, read, "before");
    let passes = scrub_and_wait_for_repair(&cluster);
    let found: u64 = passes.iter().map(|pass| pass["corrupt"].as_u64().expect("a count")).sum();
    // The repair of the first bad shard of a chunk may meet the second before the scrub of that disk does.
    assert!(for_scrub.len() > 10 && 2 * found >= for_scrub.len() as u64, "{passes:#?}");
    assert_eq!(
        ledger_records_of_act(&cluster, "shard.fault").len(),
        for_scrub.len() + for_readers.len(),
        "each once, and no other"
    );
    assert!(payloads() == before, "every shard is as it was, bit for bit");
    let now = shards(&kept);
    assert!(!for_scrub.iter().chain(&for_readers).any(|old| now.contains(old)), "each was written anew");
    kill_sound_nodes_and_read(&cluster, &kept);
}

#[test]
fn a_repair_goes_on_after_its_node_died_in_the_middle_of_it() {
    let cluster = up();
    // Nothing is counted here, so some of these many chunks may go to a narrower volume.
    let kept = [
        Kept::from_ingested(cluster.ingest_bytes("long", &seeded_random_bytes(40 * CHUNK + 77, 1))),
        ingest(&cluster, "short", 5 * CHUNK, 2),
    ];
    let harmed: Vec<_> =
        pick_two_shards_per_chunk(&cluster, &kept).into_iter().filter(|shard| shard.node == "n4").collect();
    let all = if harmed.is_empty() { pick_two_shards_per_chunk(&cluster, &kept) } else { harmed };
    let node = all[0].node.clone();
    all.iter().filter(|shard| shard.node == node).for_each(StoredShard::zero_payload);
    cluster.run_expecting_success(&["cluster", "scrub", "start", "--reason", "a test"]);
    for _ in 0..3 {
        wait_for("work to be interrupted", || {
            let status = cluster.status();
            status["repair_queue"] != 0 || !ledger_records_of_act(&cluster, "shard.mend").is_empty()
        });
        cluster.run_dev_verb_on_nodes("kill", &[&node]);
        cluster.run_dev_verb_on_nodes("start", &[&node]);
    }
    let finished = || {
        let passes = cluster.run_for_json(&["cluster", "scrub"]);
        passes["scrubs"].as_array().expect("a list").iter().all(|pass| !pass["last_finished"].is_null())
    };
    wait_for("a pass through every disk", finished);
    cluster.wait_until_repaired();
    kill_sound_nodes_and_read(&cluster, &kept);
}

/// In one district five shards of six keep the promise: a chunk that is on its way when a node dies counts without it.
#[test]
fn what_a_write_missed_is_completed_when_the_node_is_back() {
    let cluster = Cluster::start_new(BINARY, Shape { districts: 1, ..Shape::default() });
    let file = cluster.scratch_path("long");
    fs::write(&file, seeded_random_bytes(80 * CHUNK, 3)).expect("writes");
    let arrived = || {
        let segments = fs::read_dir(cluster.file_path("nodes/n4/disk0/segments")).expect("segments");
        segments.map(|entry| entry.expect("an entry").metadata().expect("its length").len()).sum::<u64>()
    };
    let before = arrived();
    // By another gateway: one that dies takes what is on its way along.
    let gateway = cluster.write_context_for_nodes(&["n1"]);
    let mut words = vec!["ingest", file.to_str().expect("UTF-8"), "--device", "D1", "--unit", "U1", "--output", "json"];
    words.extend(["--recorded-start", "2026-03-01T09:30:00+08:00", "--recorded-end", "2026-03-01T09:31:00+08:00"]);
    let output = thread::scope(|scope| {
        let ingest = scope.spawn(|| cluster.run_with_context(&gateway, &words));
        wait_for("the first chunks", || arrived() > before + 4 * CHUNK as u64);
        cluster.run_dev_verb_on_nodes("kill", &["n4"]);
        ingest.join().expect("runs")
    });
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let items: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let kept = [Kept { file: file.clone(), item: items[0]["item"].as_str().expect("an item").to_owned() }];
    let mut status = Value::Null;
    wait_for("the shards that came late on the running nodes", || {
        status = cluster.status();
        let mut bad = status["bad_shards"].as_array().expect("a list").iter();
        !bad.any(|bad| bad["node"] != "n4" && bad["fault"] == "absent")
    });
    let absent: Vec<_> = status["bad_shards"].as_array().expect("a list").iter().collect();
    assert!(!absent.is_empty(), "no chunk was on its way: {status:#}");
    assert!(absent.iter().all(|bad| bad["node"] == "n4" && bad["fault"] == "absent"), "{absent:#?}");
    assert!(!status["repairing_since"].is_null(), "{status:#}");
    cluster.run_dev_verb_on_nodes("start", &["n4"]);
    cluster.wait_until_repaired();
    assert_eq!(ledger_records_of_act(&cluster, "shard.fault"), [] as [Value; 0], "nothing had gone wrong");
    kill_sound_nodes_and_read(&cluster, &kept);
}

#[test]
fn a_disk_that_comes_back_emptied_is_filled_again_without_anybody_asking() {
    let cluster = up();
    let kept = [ingest(&cluster, "long", 2 * CHUNK, 1), ingest(&cluster, "short", 9000, 2)];
    cluster.wait_until_repaired();
    cluster.run_dev_verb_on_nodes("stop", &["n4"]);
    let disk = cluster.file_path("nodes/n4/disk0");
    fs::remove_dir_all(disk.join("index")).expect("an index");
    for segment in fs::read_dir(disk.join("segments")).expect("segments") {
        fs::remove_file(segment.expect("an entry").path()).expect("is gone");
    }
    cluster.run_dev_verb_on_nodes("start", &["n4"]);
    wait_for("a pass through it", || !ledger_records_of_act(&cluster, "scrub.finish").is_empty());
    cluster.wait_until_repaired();
    kill_sound_nodes_and_read(&cluster, &kept);
}

#[test]
fn operators_let_a_scrub_rest_and_it_goes_on_by_itself() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let rest = ["cluster", "scrub", "pause", "--for", "20s", "--reason", "a test"];
    let said = cluster.run_expecting_failure(2, &["cluster", "scrub", "pause", "--for", "8d", "--reason", "a test"]);
    assert!(said.contains("at most 7 days"), "{said}");
    cluster.run_expecting_failure(3, &[&["--as", "legal"], &rest[..]].concat());
    cluster.run_expecting_success(&rest);
    assert!(!cluster.run_for_json(&["cluster", "scrub"])["rests_until"].is_null());
    wait_for("the end of the rest", || cluster.run_for_json(&["cluster", "scrub"])["rests_until"].is_null());
}
