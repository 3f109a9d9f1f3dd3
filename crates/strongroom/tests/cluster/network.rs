//! A real cluster whose network fails between nodes: what was acknowledged stays, who is cut off promises nothing and
//! shows nothing old, one slow node holds up nobody, and a slow line stops nothing.

use std::fs;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;
use strongroom_testkit::{Cluster, Link, Network, Shape, seeded_random_bytes};
use strongroom_types::limits::CHUNK_BYTES;

use crate::BINARY;

const MIB: usize = 1 << 20;

fn item_id(item: &Value) -> &str {
    item["item"].as_str().expect("an item")
}

fn as_strs(names: &[String]) -> Vec<&str> {
    names.iter().map(String::as_str).collect()
}

/// Writes an original and ingests it through the nodes of a context; answers the file and the item.
fn ingest(cluster: &Cluster, context: &Path, name: &str, content: &[u8]) -> (PathBuf, Value) {
    let file = cluster.scratch_path(name);
    fs::write(&file, content).expect("writes");
    let words = ingest_words(&file);
    let words: Vec<&str> = words.iter().map(String::as_str).chain(["--output", "json"]).collect();
    let output = cluster.build_command(&words).env("STRONGROOM_CONTEXT", context).output().expect("the binary runs");
    assert!(output.status.success(), "{name}: {}", String::from_utf8_lossy(&output.stderr));
    let item: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    (file, item[0].clone())
}

fn ingest_words(file: &Path) -> Vec<String> {
    let words = ["ingest", file.to_str().expect("UTF-8"), "--device", "D1", "--unit", "U1"];
    let times = ["--recorded-start", "2026-03-01T09:30:00+08:00", "--recorded-end", "2026-03-01T09:31:00+08:00"];
    words.into_iter().chain(times).map(str::to_owned).collect()
}

/// Ingests originals one after the other; answers what was acknowledged.
fn ingest_all(cluster: &Cluster, context: &Path, client: usize, count: usize) -> Vec<(PathBuf, Value)> {
    (0..count)
        .map(|number| {
            let length = if number % 4 == 0 { 9 * MIB } else { 20_000 };
            let seed = u64::try_from(client * 100 + number).expect("small");
            ingest(cluster, context, &format!("original-{client}-{number}"), &seeded_random_bytes(length, seed))
        })
        .collect()
}

fn assert_all_items_kept(cluster: &Cluster, kept: &[(PathBuf, Value)]) {
    let listed = cluster.run_for_json(&["item", "list", "--limit", "1000"]);
    let listed: Vec<_> = listed.as_array().expect("items").iter().map(item_id).collect();
    for (position, (file, item)) in kept.iter().enumerate() {
        assert_eq!(listed.iter().filter(|other| **other == item_id(item)).count(), 1, "{}", file.display());
        cluster.run_expecting_success(&["verify", file.to_str().expect("UTF-8")]);
        // The long ones; reading all of them back would be a test of patience.
        if item["size_bytes"].as_u64() > Some(20_000) {
            let copy = cluster.request_approve_and_copy_out(item_id(item), &format!("copy-{position}"));
            assert!(fs::read(copy).expect("reads") == fs::read(file).expect("reads"), "{}", file.display());
        }
    }
}

#[test]
fn a_leader_that_is_cut_off_promises_nothing_and_shows_nothing_old() {
    let cluster = Cluster::start_new(BINARY, Shape::four_nodes());
    let network = Network::restart_cluster_behind_relays(&cluster);
    assert!(network.connection_count() > 4, "the nodes do not speak through the relay");
    let (_, item) = cluster.ingest_bytes("before", &seeded_random_bytes(5 * MIB, 1));
    let granted = cluster.submit_copy_request(item_id(&item));
    cluster.run_expecting_success(&["--as", "approver", "request", "approve", &granted]);
    let pending = cluster.submit_copy_request(item_id(&item));
    let (leader, others) = cluster.leader_and_others();
    let (alone, rest) =
        (cluster.write_context_for_nodes(&[&leader]), cluster.write_context_for_nodes(&as_strs(&others)));
    let (everybody, file) = (cluster.file_path("context.toml"), cluster.scratch_path("to-the-old-leader"));

    let mut kept = vec![];
    thread::scope(|scope| {
        let (cluster, everybody, rest, alone, file) = (&cluster, &everybody, &rest, &alone, &file);
        // The second client may find the old leader at its first endpoint, and has to leave it.
        let clients = [
            scope.spawn(move || ingest_all(cluster, rest, 1, 9)),
            scope.spawn(move || ingest_all(cluster, everybody, 2, 2)),
        ];
        thread::sleep(Duration::from_millis(400));
        network.set_links_both_ways(&[&leader], &as_strs(&others), Link::Silent);
        let new_leader = cluster.wait_for_leader(rest, &others);
        assert_ne!(new_leader, leader);

        // What the others do now, the old leader cannot know.
        let on_rest = |words: &[&str]| {
            let output = cluster.build_command(words).env("STRONGROOM_CONTEXT", rest).output().expect("runs");
            assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
        };
        on_rest(&["item", "label", item_id(&item), "place=bridge"]);
        on_rest(&["--as", "approver", "request", "reject", &pending, "--reason", "not needed"]);

        fs::write(file, seeded_random_bytes(1000, 99)).expect("writes");
        let (sent, to) = (ingest_words(file), cluster.scratch_path("from-the-old-leader"));
        let probes = [
            &["item", "show", item_id(&item)][..],
            &["item", "list"],
            &as_strs(&sent),
            &["--as", "approver", "request", "approve", &pending],
            &["--as", "archivist", "copy-out", &granted, "--to", to.to_str().expect("UTF-8")],
        ];
        let answered = cluster.probe_which_commands_succeed(alone, &probes);
        assert_eq!(answered, [false; 5], "what the old leader answered, of {probes:?}");
        assert!(
            !cluster.scratch_path("to-the-old-leader.receipt").exists(),
            "a receipt from a leader that leads nobody"
        );

        for client in clients {
            kept.extend(client.join().expect("every client is served by the others"));
        }
    });
    network.heal();
    cluster.start_nodes_until_healthy();
    assert_all_items_kept(&cluster, &kept);
    let show = cluster
        .build_command(&["item", "show", item_id(&item), "--output", "json"])
        .env("STRONGROOM_CONTEXT", &alone)
        .output();
    let shown: Value = serde_json::from_slice(&show.expect("runs").stdout).expect("JSON");
    assert!(shown.to_string().contains("bridge"), "the old leader has caught up: {shown:#}");
    cluster.run_expecting_failure(3, &["--as", "approver", "request", "approve", &pending]);
}

#[test]
fn a_leader_that_is_heard_and_hears_nobody_does_not_hold_the_cluster() {
    let cluster = Cluster::start_new(BINARY, Shape::four_nodes());
    let network = Network::restart_cluster_behind_relays(&cluster);
    let (leader, others) = cluster.leader_and_others();
    network.set_links_one_way(&as_strs(&others), &[&leader], Link::Silent);
    let rest = cluster.write_context_for_nodes(&as_strs(&others));
    cluster.wait_for_leader(&rest, &others);
    let kept = ingest_all(&cluster, &rest, 1, 4);
    network.heal();
    cluster.start_nodes_until_healthy();
    assert_all_items_kept(&cluster, &kept);
}

#[test]
fn a_node_that_is_slow_or_silent_stalls_no_upload() {
    let cluster = Cluster::start_new(BINARY, Shape::default());
    let network = Network::restart_cluster_behind_relays(&cluster);
    let (_, others) = cluster.leader_and_others();
    let (slow, fast) = others.split_last().expect("several");
    let context = cluster.write_context_for_nodes(&as_strs(fast));
    let everybody: Vec<_> = cluster.node_names().into_iter().filter(|name| name != slow).collect();
    let ingest = |name: &str, seed: u64| {
        let start = Instant::now();
        let kept = ingest(&cluster, &context, name, &seeded_random_bytes(24 * MIB, seed));
        (kept, start.elapsed())
    };
    let (undisturbed, _) = ingest("undisturbed", 1);
    network.set_links_both_ways(&[slow], &as_strs(&everybody), Link::Delay(Duration::from_millis(500)));
    let (delayed, while_slow) = ingest("while-slow", 2);
    network.set_links_both_ways(&[slow], &as_strs(&everybody), Link::Silent);
    let (silent, while_silent) = ingest("while-silent", 3);
    network.set_links_both_ways(&[slow], &as_strs(&everybody), Link::Lossy { percent: 30 });
    let (lossy, while_lossy) = ingest("while-lossy", 4);
    eprintln!(
        "24 MiB: {while_slow:?} beside a slow node, {while_silent:?} beside a silent, {while_lossy:?} a lossy one"
    );
    for elapsed in [while_slow, while_silent, while_lossy] {
        assert!(elapsed < Duration::from_secs(25), "an upload was stalled: {elapsed:?}");
    }
    network.set_links_both_ways(&[slow], &as_strs(&everybody), Link::Reset);
    let (reset, _) = ingest("while-reset", 5);
    network.heal();
    cluster.start_nodes_until_healthy();
    for (position, (file, item)) in [undisturbed, delayed, silent, lossy, reset].iter().enumerate() {
        let copy = cluster.request_approve_and_copy_out(item_id(item), &format!("copy-{position}"));
        assert!(fs::read(copy).expect("reads") == fs::read(file).expect("reads"), "{}", file.display());
    }
}

#[test]
fn behind_a_slow_line_a_film_is_sealed_read_back_and_copied_and_nothing_crosses_twice() {
    // A shard alone takes 6.5 s, and the two that leave n1 take longer than the client's patience.
    const BYTES_PER_SECOND: u64 = 320_000;
    const PATIENCE: &str = "8s";
    const SHARD_BYTES: u64 = CHUNK_BYTES as u64 / 2;
    // Raft, pings and TLS need some of the line too.
    const SLACK_BYTES: u64 = SHARD_BYTES / 2;

    let cluster = Cluster::start_new(BINARY, Shape { scheme: "2+1", ..Shape::three_nodes() });
    let network = Network::restart_cluster_behind_relays(&cluster);
    let (context, file, film) =
        (cluster.write_context_for_nodes(&["n1"]), cluster.scratch_path("film"), seeded_random_bytes(CHUNK_BYTES, 1));
    fs::write(&file, &film).expect("writes");
    let outward = network.limit_bandwidth(&["n1"], &["n2", "n3"], BYTES_PER_SECOND);
    let inward = network.limit_bandwidth(&["n2", "n3"], &["n1"], BYTES_PER_SECOND);
    let carried_bytes = || outward.carried_bytes() + inward.carried_bytes();
    let run = |words: &[&str]| -> (Value, u64) {
        let before = carried_bytes();
        let output = cluster.run_with_context(&context, &[words, &["--output", "json"]].concat());
        assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
        (serde_json::from_slice(&output.stdout).expect("JSON"), carried_bytes() - before)
    };

    let mut words = ingest_words(&file);
    words.extend(["--timeout", PATIENCE].map(str::to_owned));
    let (sealed, carried) = run(&as_strs(&words));
    assert!((2 * SHARD_BYTES..2 * SHARD_BYTES + SLACK_BYTES).contains(&carried), "the upload took {carried} bytes");

    // The cluster reads an item back before it tells a client that it has it already.
    let (again, carried) = run(&as_strs(&words));
    assert_eq!(again[0]["already_ingested"], true);
    assert!(carried < SHARD_BYTES / 4, "the read-back took {carried} bytes");

    let (request, to) = (cluster.submit_copy_request(item_id(&sealed[0])), cluster.scratch_path("copy"));
    cluster.run_expecting_success(&["--as", "approver", "request", "approve", &request]);
    let (copied, carried) = run(&["--as", "archivist", "copy-out", &request, "--to", to.to_str().expect("UTF-8")]);
    assert!(fs::read(copied["items"][0]["path"].as_str().expect("a path")).expect("reads") == film);
    assert!(carried < SHARD_BYTES + SLACK_BYTES, "the copy took {carried} bytes, though n1 has one shard of two");
}
