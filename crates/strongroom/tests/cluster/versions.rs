//! The program and the cluster say which commit, data version and rules they run.

use std::fs;

use serde_json::json;
use strongroom_machine::rules;
use strongroom_testkit::{Cluster, Shape, wait_for};

use crate::BINARY;

#[test]
fn the_program_and_the_status_name_version_commit_data_version_and_rules_version() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let says_all = |status: &serde_json::Value| {
        let nodes = status["nodes"].as_array().expect("nodes");
        status["rules_version"] == rules::CURRENT && nodes.iter().all(|node| node["commit"].is_string())
    };
    wait_for("a word from every node", || says_all(&cluster.status()));
    let status = cluster.status();
    let records = cluster.run_for_json(&["ledger", "records", "--limit", "1000"]).to_string();
    assert!(records.contains("state-rules-first") && !records.contains("state-rules-raised"), "{records}");

    let format = fs::read_to_string(cluster.file_path("nodes/n1/data/meta/state/FORMAT")).expect("reads");
    let data: u32 = format.split_whitespace().last().expect("a version").parse().expect("a number");
    let (version, commit, rules) = (env!("CARGO_PKG_VERSION"), env!("STRONGROOM_COMMIT"), rules::CURRENT);
    let printed = |words: &[&str]| String::from_utf8(cluster.run(words).stdout).expect("text");
    let line = format!("strongroom {version} (commit {commit}, data version {data}, rules version {rules})\n");
    assert_eq!(printed(&["--version"]), line);
    assert_eq!(printed(&["--lang", "zh", "--version"]), line);

    let text = printed(&["cluster", "status"]);
    let lines: Vec<_> = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    assert!(lines.contains(&format!("rules version {rules}")), "{text}");
    for (name, node) in cluster.node_names().iter().zip(status["nodes"].as_array().expect("nodes")) {
        let said = ["version", "commit", "data_version", "rules_version"].map(|key| node[key].clone());
        assert_eq!(said, [json!(version), json!(commit), json!(data), json!(rules)]);
        assert!(lines.contains(&format!("{name} {version} {commit} {data} {rules}")), "{text}");
    }
}
