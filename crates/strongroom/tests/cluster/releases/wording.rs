//! Wording is no part of the rules: builds that differ in it run in one cluster, and no length of it breaks a call.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, bytes, wait_for};

use super::{all, replicas_agree, say};
use crate::BINARY;

/// A cluster, an item, and a request for it.
fn asked() -> (Cluster, String, String) {
    let cluster = Cluster::up(BINARY, Shape::three());
    let item = cluster.ingest_bytes("clip", &bytes(1000, 1)).1["item"].as_str().expect("an item").to_owned();
    let request = cluster.submit(&item);
    (cluster, item, request)
}

/// Today's binary with one sentence of its English catalogue changed.
fn reworded(cluster: &Cluster) -> PathBuf {
    let [before, after] = ["not", "NOT"].map(|not| format!("request-not-approved = request {{ $request }} is {not}"));
    let mut binary = fs::read(BINARY).expect("reads");
    let mut starts = (0..binary.len()).filter(|at| binary[*at] == b'r');
    let at = starts.find(|at| binary[*at..].starts_with(before.as_bytes())).expect("the catalogue is in the binary");
    binary[at..at + after.len()].copy_from_slice(after.as_bytes());
    let path = cluster.path("strongroom");
    fs::write(&path, binary).expect("writes");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).expect("makes it a program");
    path
}

fn refusals(cluster: &Cluster, item: &str) -> Vec<Value> {
    let history = cluster.json(&["item", "history", item]);
    all(&history).iter().filter(|record| record["result"] != "done").cloned().collect()
}

#[test]
fn two_builds_that_differ_only_in_wording_run_in_one_cluster() {
    let (cluster, item, request) = asked();
    cluster.on("stop", &["n1"]);
    say(&reworded(&cluster), &cluster.path(""), "dev start n1 --dir cluster");
    let to = cluster.path("copy").display().to_string();
    for (node, wording) in [("n1", "is NOT approved"), ("n2", "is not approved")] {
        let context = cluster.context_of(&[node]);
        let refused = cluster.run_in(&context, &["--as", "archivist", "copy-out", &request, "--to", &to]);
        assert_eq!(refused.status.code(), Some(3), "{refused:?}");
        // The client shows a refusal in its own words; the English of a record is the node's.
        let history = cluster.run_in(&context, &["--output", "json", "item", "history", &item]);
        assert!(String::from_utf8_lossy(&history.stdout).contains(wording), "{node}: {history:?}");
    }
    let refused = refusals(&cluster, &item);
    assert_eq!(refused.len(), 2, "{refused:?}");
    assert_eq!(refused[0]["facts_typed"]["message"]["phrase"]["id"], "request-not-approved");
    let chinese = cluster.run(&["--lang", "zh", "--as", "auditor", "ledger", "records"]);
    assert!(String::from_utf8_lossy(&chinese.stdout).contains(&format!("申请 {request} 尚未批准")), "{chinese:?}");

    // With n3 away, a checkpoint needs the signatures of both builds.
    cluster.on("stop", &["n3"]);
    cluster.done(&["--as", "legal", "hold", "place", "H1", "--authority", "法院", "--reason", "诉讼", "--item", &item]);
    let size = cluster.status()["ledger_size"].as_u64();
    wait_for("a checkpoint of both builds", || cluster.status()["checkpoint_size"].as_u64() >= size);
    cluster.on("start", &["n3"]);
    say(BINARY.as_ref(), &cluster.path(""), "dev down --dir cluster");
    replicas_agree(&cluster);
}

#[test]
fn a_refusal_that_quotes_a_long_reason_arrives_and_is_recorded_once_and_whole() {
    let (cluster, item, request) = asked();
    let reason = "案".repeat(1300);
    cluster.done(&["--as", "approver", "request", "reject", &request, "--reason", &reason]);
    let to = cluster.path("copy").display().to_string();
    let told = cluster.refused(3, &["--as", "archivist", "copy-out", &request, "--to", &to]);
    assert!(told.contains("GRANT_ENDED") && told.contains("案案…"), "{told}");
    let refused = refusals(&cluster, &item);
    assert_eq!(refused.len(), 1, "{refused:?}");
    assert!(refused[0]["facts"]["message"].as_str().expect("a message").contains(&reason));
}
