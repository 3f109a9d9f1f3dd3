//! Shards that are damaged or forged on disk under a running cluster: reads stay right, the shard is named, and made good
//! again by itself. What cannot be made good stays named, and says why.

use std::{
    collections::BTreeSet,
    fs,
    time::{Duration, Instant},
};

use serde_json::Value;
use strongroom_testkit::{
    Cluster, Shape,
    damage::{StoredShard, find_current_item_shards},
    sleep_with_backoff,
};

use crate::BINARY;

const CHUNK: usize = 4 << 20;
const DEADLINE: Duration = Duration::from_secs(120);

type Harm = fn(&StoredShard, &[StoredShard]);

/// Each way to harm a shard. The other shards are those of another item.
const HARMS: [(&str, Harm); 5] = [
    ("forged", |shard, _| shard.forge_payload()),
    ("flipped", |shard, _| shard.flip_fixed_payload_bit()),
    ("zeroed", |shard, _| shard.zero_payload()),
    ("swapped", replace_with_other_shard),
    ("cut", |shard, _| shard.truncate_segment_mid_payload()),
];

fn replace_with_other_shard(shard: &StoredShard, others: &[StoredShard]) {
    shard.overwrite_with_other_shard(
        others.iter().find(|other| other.node == shard.node).expect("a shard on each node"),
    );
}

fn nodes_of_shards(shards: &[StoredShard]) -> BTreeSet<String> {
    shards.iter().map(|shard| shard.node.clone()).collect()
}

/// Waits until `found` says that it is as expected.
fn wait_until_equal<T: PartialEq + std::fmt::Debug>(expected: &T, what: &str, found: impl Fn() -> T) {
    let begun = Instant::now();
    loop {
        let now = found();
        if now == *expected {
            return;
        }
        assert!(begun.elapsed() < DEADLINE, "{what}: expected {expected:?}, found {now:?}");
        sleep_with_backoff(begun);
    }
}

/// Records of an item that say this of its shards.
fn item_records_of_act(cluster: &Cluster, item: &str, act: &str) -> Vec<Value> {
    let history = cluster.run_for_json(&["item", "history", item]);
    history.as_array().expect("records").iter().filter(|record| record["act"] == act).cloned().collect()
}

/// The nodes whose shards of an item wait, each with what hinders their repair.
fn blocked_repair_nodes_and_causes(cluster: &Cluster, item: &str) -> BTreeSet<(String, String)> {
    let status = cluster.status();
    let bad = status["bad_shards"].as_array().expect("a list").iter().filter(|bad| bad["item"] == item);
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    bad.map(|bad| (text(&bad["node"]), text(&bad["hindrance"]))).collect()
}

/// SeaweedFS #5959: corrupt bytes came back although a healthy copy was there. Ozone #10702: what waited to be rebuilt was forgotten.
#[test]
fn bad_shards_on_two_nodes_are_read_around_named_and_mended_and_on_three_the_read_ends_with_an_error() {
    let cluster = Cluster::start_new(BINARY, Shape::default());
    for (seed, (what, harm)) in (1..).zip(HARMS) {
        let (_, other) = cluster.ingest_onto_all_nodes(&format!("other-{what}"), CHUNK, 100 + seed);
        let (file, item) = cluster.ingest_onto_all_nodes(&format!("file-{what}"), CHUNK, seed);
        let item = item["item"].as_str().expect("an item");
        let others = find_current_item_shards(&cluster, other["item"].as_str().expect("an item"));
        let shards = find_current_item_shards(&cluster, item);
        assert_eq!(shards.len(), 6, "{what}");
        // Slots 0 and 1 hold data: a reader that is not lucky asks both.
        for shard in &shards[..2] {
            harm(shard, &others);
        }
        for copy in ["first", "second"] {
            let copy = cluster.request_approve_and_copy_out(item, &format!("{what}-{copy}"));
            assert!(fs::read(copy).expect("reads") == fs::read(&file).expect("reads"), "{what}: the copy differs");
        }
        let blamed = || {
            let records = item_records_of_act(&cluster, item, "shard.fault");
            let nodes = records.iter().map(|record| record["facts"]["node"].as_str().expect("a node").to_owned());
            let nodes: BTreeSet<_> = nodes.collect();
            (records.len(), nodes)
        };
        wait_until_equal(&(2, nodes_of_shards(&shards[..2])), what, blamed);
        wait_until_equal(&0, what, || cluster.status()["repair_queue"].as_u64().expect("a count"));
        assert!(
            !item_records_of_act(&cluster, item, "shard.mend").is_empty(),
            "{what}: that it is good again is on record"
        );
        let mended = find_current_item_shards(&cluster, item);
        let payloads = |shards: &[StoredShard]| shards[2..].iter().map(StoredShard::read_payload).collect::<Vec<_>>();
        assert_eq!(payloads(&mended), payloads(&shards), "{what}: what was good stays where it was");
        assert_eq!(blamed().0, 2, "{what}: one record for each bad shard, not for each read");

        for shard in &mended[..3] {
            harm(shard, &others);
        }
        let request = cluster.submit_copy_request(item);
        cluster.run_expecting_success(&["--as", "approver", "request", "approve", &request]);
        let to = cluster.scratch_path(&format!("{what}-third"));
        let said = cluster.run_expecting_failure(
            1,
            &["--as", "archivist", "copy-out", &request, "--to", to.to_str().expect("UTF-8")],
        );
        assert!(said.contains("cannot be read now"), "{what}: {said}");
        let name = file.file_name().and_then(|name| name.to_str()).expect("a name");
        assert!(said.contains(&format!("{name} could not be copied")), "{what}: {said}");
        let left = fs::read_dir(&to).into_iter().flatten().filter_map(Result::ok);
        let left: Vec<_> = left.filter(|entry| entry.file_name().to_string_lossy().ends_with(name)).collect();
        assert!(left.is_empty(), "{what}: {left:?}");
        // The item is marked, and its shards keep no others out of the queue.
        wait_until_equal(&Value::from("lost"), what, || {
            cluster.run_for_json(&["item", "show", item])["loss"]["state"].clone()
        });
        wait_until_equal(&BTreeSet::new(), what, || blocked_repair_nodes_and_causes(&cluster, item));
    }
}
