//! Wording is no part of the rules: builds that differ in it run in one cluster, and no length of it breaks a call.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};

use super::{assert_replicas_agree, expect_json_array, run_for_json};
use crate::BINARY;

/// A cluster, an item, and a request for it.
fn cluster_with_request() -> (Cluster, String, String) {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let item =
        cluster.ingest_bytes("clip", &seeded_random_bytes(1000, 1)).1["item"].as_str().expect("an item").to_owned();
    let request = cluster.submit_copy_request(&item);
    (cluster, item, request)
}

/// Today's binary with one sentence of its English catalogue changed.
fn make_reworded_binary(cluster: &Cluster) -> PathBuf {
    let [before, after] = ["not", "NOT"].map(|not| format!("request-not-approved = request {{ $request }} is {not}"));
    let mut binary = fs::read(BINARY).expect("reads");
    let mut starts = (0..binary.len()).filter(|at| binary[*at] == b'r');
    let at = starts.find(|at| binary[*at..].starts_with(before.as_bytes())).expect("the catalogue is in the binary");
    binary[at..at + after.len()].copy_from_slice(after.as_bytes());
    let path = cluster.scratch_path("strongroom");
    fs::write(&path, binary).expect("writes");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).expect("makes it a program");
    path
}

fn refused_records_of_item(cluster: &Cluster, item: &str) -> Vec<Value> {
    let history = cluster.run_for_json(&["item", "history", item]);
    expect_json_array(&history).iter().filter(|record| record["result"] != "done").cloned().collect()
}

#[test]
fn two_builds_that_differ_only_in_wording_run_in_one_cluster() {
    let (cluster, item, request) = cluster_with_request();
    cluster.run_dev_verb_on_nodes("stop", &["n1"]);
    run_for_json(&make_reworded_binary(&cluster), &cluster.scratch_path(""), "dev start n1 --dir cluster");
    let to = cluster.scratch_path("copy").display().to_string();
    for (node, wording) in [("n1", "is NOT approved"), ("n2", "is not approved")] {
        let context = cluster.write_context_for_nodes(&[node]);
        let refused = cluster.run_with_context(&context, &["--as", "archivist", "copy-out", &request, "--to", &to]);
        assert_eq!(refused.status.code(), Some(3), "{refused:?}");
        // The client shows a refusal in its own words; the English of a record is the node's.
        let history = cluster.run_with_context(&context, &["--output", "json", "item", "history", &item]);
        assert!(String::from_utf8_lossy(&history.stdout).contains(wording), "{node}: {history:?}");
    }
    let refused = refused_records_of_item(&cluster, &item);
    assert_eq!(refused.len(), 2, "{refused:?}");
    assert_eq!(refused[0]["facts_typed"]["message"]["phrase"]["id"], "request-not-approved");
    let chinese = cluster.run(&["--lang", "zh", "--as", "auditor", "ledger", "records"]);
    assert!(String::from_utf8_lossy(&chinese.stdout).contains(&format!("申请 {request} 尚未批准")), "{chinese:?}");

    // With n3 away, a checkpoint needs the signatures of both builds.
    cluster.run_dev_verb_on_nodes("stop", &["n3"]);
    cluster.run_expecting_success(&[
        "--as",
        "legal",
        "hold",
        "place",
        "H1",
        "--authority",
        "法院",
        "--reason",
        "诉讼",
        "--item",
        &item,
    ]);
    let size = cluster.status()["ledger_size"].as_u64();
    wait_for("a checkpoint of both builds", || cluster.status()["checkpoint_size"].as_u64() >= size);
    cluster.run_dev_verb_on_nodes("start", &["n3"]);
    run_for_json(BINARY.as_ref(), &cluster.scratch_path(""), "dev down --dir cluster");
    assert_replicas_agree(&cluster);
}

#[test]
fn a_refusal_that_quotes_a_long_reason_arrives_and_is_recorded_once_and_whole() {
    let (cluster, item, request) = cluster_with_request();
    let reason = "案".repeat(1300);
    cluster.run_expecting_success(&["--as", "approver", "request", "reject", &request, "--reason", &reason]);
    let to = cluster.scratch_path("copy").display().to_string();
    let told = cluster.run_expecting_failure(3, &["--as", "archivist", "copy-out", &request, "--to", &to]);
    assert!(told.contains("GRANT_ENDED") && told.contains("案案…"), "{told}");
    let refused = refused_records_of_item(&cluster, &item);
    assert_eq!(refused.len(), 1, "{refused:?}");
    assert!(refused[0]["facts"]["message"].as_str().expect("a message").contains(&reason));
}
