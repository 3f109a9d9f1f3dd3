//! The status tells what the nodes observe: a disk that refuses writes, a voter that falls behind, a node that runs twice.

use std::fs;
use std::process::Command;

use strongroom_testkit::shim::{Call, Rule};
use strongroom_testkit::{Cluster, Shape, Shim, wait_for};

use crate::BINARY;
use crate::losses::read_node_log;

const EDQUOT: i32 = 122;

#[test]
fn a_disk_over_its_quota_is_a_concern_without_any_upload_and_recovers() {
    let (cluster, shim) = start_with_shim();
    shim.set_rules(&[Rule::Fail { call: Call::Write, error: EDQUOT, path: "n2/disk0/segments" }]);
    wait_for("the concern", || find_concern(&cluster, "DISK_NOT_WRITABLE").is_some_and(|it| it.contains("n2")));
    shim.set_rules(&[]);
    wait_for("its end", || find_concern(&cluster, "DISK_NOT_WRITABLE").is_none());
}

#[test]
fn a_voter_that_answers_and_cannot_keep_up_does_not_count() {
    let (cluster, shim) = start_with_shim();
    let (leader, others) = cluster.leader_and_others();
    fs::copy(cluster.write_context_for_nodes(&[&leader]), cluster.file_path("context.toml")).expect("copies");
    let log = format!("{}/data/meta/raft-log", others[0]);
    shim.set_rules(&[Rule::Delay { call: Call::Sync, microseconds: 600_000_000, path: &log }]);
    wait_for("the concern", || find_concern(&cluster, "NODE_BEHIND").is_some_and(|it| it.contains(&others[0])));
    assert!(find_concern(&cluster, "QUORUM_AT_RISK").is_some());
    let plan = cluster.run(&["cluster", "ok-to-stop", &others[1]]);
    assert!(String::from_utf8_lossy(&plan.stdout).contains(&format!("{} is far behind", others[0])), "{plan:?}");
    cluster.run_dev_verb_on_nodes("kill", &[&others[0]]);
}

#[test]
fn a_clone_of_a_running_node_ends_and_is_reported_whatever_its_kind() {
    let cluster = Cluster::start_new(BINARY, Shape { storage_nodes: 1, ..Shape::four_nodes() });
    for node in ["n2", "n4"] {
        let clone = cluster.scratch_path(node);
        cluster.run_dev_verb_on_nodes("stop", &[node]);
        let copied = Command::new("cp").arg("-a").arg(cluster.file_path("nodes").join(node)).arg(&clone).status();
        assert!(copied.expect("runs").success());
        cluster.run_dev_verb_on_nodes("start", &[node]);
        let addresses = || {
            cluster.status()["nodes"]
                .as_array()
                .expect("nodes")
                .iter()
                .map(|it| it["address"].clone())
                .collect::<Vec<_>>()
        };
        let before = addresses();

        let config = clone.join("node.toml");
        let moved = fs::read_to_string(&config).expect("reads").replace("\"127.0.0.1:", "\"127.0.0.9:");
        let peer = moved.lines().find_map(|line| line.strip_prefix("peer = ")).expect("an address");
        fs::write(&config, format!("{moved}\n[peer-addresses]\n{node} = {peer}\n")).expect("writes");
        let ended = Command::new("timeout").args(["120", BINARY, "node", "run", "--config"]).arg(&config).output();
        let said = String::from_utf8(ended.expect("runs").stderr).expect("text");
        assert!(said.contains(&format!("another process answers as {node}")), "{said}");

        wait_for("the concern", || cluster.status()["concerns"].to_string().contains(&format!("ran as node {node}")));
        assert!(find_concern(&cluster, "NODE_RUNS_TWICE").is_some());
        wait_for("the original", || find_concern(&cluster, "NODE_DOWN").is_none());
        assert_eq!(addresses(), before);
    }
}

#[test]
fn a_node_whose_data_folder_is_deleted_ends_and_says_why() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let folder = cluster.file_path("nodes/n3/data");
    // The node may write a file meanwhile.
    wait_for("the deletion", || fs::remove_dir_all(&folder).is_ok());
    wait_for("the concern", || find_concern(&cluster, "NODE_DOWN").is_some_and(|it| it.contains("n3")));
    let log = read_node_log(&cluster, "n3");
    assert!(log.lines().any(|line| line.contains("the process aborts") && line.contains("raft-log")), "{log}");
}

#[test]
fn a_machine_that_was_set_back_finds_that_its_disk_lacks_shards() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let folder = cluster.file_path("nodes/n3");
    let snapshot = cluster.scratch_path("snapshot");
    cluster.run_dev_verb_on_nodes("stop", &["n3"]);
    assert!(Command::new("cp").arg("-a").arg(&folder).arg(&snapshot).status().expect("runs").success());
    cluster.start_nodes_until_healthy();
    for number in 0..8 {
        let _ = cluster.ingest_bytes(&format!("{number}.mp4"), &[number; 1000]);
    }
    cluster.run_dev_verb_on_nodes("stop", &["n3"]);
    fs::remove_dir_all(&folder).expect("deletes");
    fs::rename(&snapshot, &folder).expect("moves");
    cluster.run_dev_verb_on_nodes("start", &["n3"]);
    wait_for("the node's own finding", || read_node_log(&cluster, "n3").contains("the disk lacks what it held"));
}

fn start_with_shim() -> (Cluster, Shim) {
    let folder = tempfile::tempdir().expect("a folder");
    let shim = Shim::new(&folder.path().join("shim"), &folder.path().join("cluster/nodes"));
    let environment = shim.environment_variables(Some("node run"));
    (Cluster::start_in_folder(folder, BINARY, Shape::three_nodes(), environment), shim)
}

/// The message of the concern with this code.
fn find_concern(cluster: &Cluster, code: &str) -> Option<String> {
    let status = cluster.status();
    let found = status["concern_details"].as_array()?.iter().find(|concern| concern["code"] == code)?;
    Some(found["message"].to_string())
}
