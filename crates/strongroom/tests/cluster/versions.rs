//! The program and the cluster say which commit, data version and rules they run.

use std::fs;

use serde_json::json;
use strongroom_i18n::upgrade;
use strongroom_machine::rules;
use strongroom_node::version;
use strongroom_proto::cluster::{NodeStatus, ShowStatusResponse, Upgrade};
use strongroom_testkit::{Cluster, Shape, wait_for};

use crate::BINARY;

#[test]
fn the_program_and_the_status_name_version_commit_data_version_and_rules_version() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let says_all = |status: &serde_json::Value| {
        let nodes = status["nodes"].as_array().expect("nodes");
        status["rules_version"] == rules::NEWEST && nodes.iter().all(|node| node["commit"].is_string())
    };
    wait_for("the newest rules, and a word from every node", || says_all(&cluster.status()));
    let status = cluster.status();
    assert_eq!(status["rules_held_back_by"], json!([]));
    let records = cluster.run_for_json(&["ledger", "records", "--limit", "1000"]).to_string();
    assert!(records.contains("state-rules-first") && !records.contains("state-rules-raised"), "{records}");

    let format = fs::read_to_string(cluster.file_path("nodes/n1/data/meta/state/FORMAT")).expect("reads");
    let data: u32 = format.split_whitespace().last().expect("a version").parse().expect("a number");
    let (version, commit, rules) = (env!("CARGO_PKG_VERSION"), env!("STRONGROOM_COMMIT"), rules::NEWEST);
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

#[test]
fn nodes_hold_the_rules_back_only_while_another_knows_newer_ones() {
    for (version, known, expected) in [
        (1, [1, 1, 1], &[][..]),
        (1, [2, 1, 1], &["n2", "n3"]),
        (1, [3, 1, 2], &["n2"]),
        (1, [2, 2, 2], &[]),
        (2, [2, 2, 2], &[]),
    ] {
        let node = |(number, known)| NodeStatus {
            name: format!("n{number}"),
            rules_version: Some(known),
            ..NodeStatus::default()
        };
        let nodes: Vec<_> = (1..).zip(known).map(node).collect();
        assert_eq!(version::nodes_blocking_upgrade(version, &nodes), expected, "{known:?} at {version}");
    }
}

#[test]
fn a_commit_names_the_stopped_nodes_that_it_waits_for() {
    for (held, version, expected) in [(false, 6, &["n2"][..]), (true, 6, &[]), (false, 7, &[])] {
        let node = |(name, state): (&str, &str)| NodeStatus {
            name: name.to_owned(),
            state: state.to_owned(),
            rules_version: Some(7),
            ..NodeStatus::default()
        };
        let status = ShowStatusResponse {
            rules_version: Some(version),
            upgrade: Some(Upgrade { held, ..Upgrade::default() }),
            nodes: [("n1", "in-service"), ("n2", "unreachable")].map(node).into(),
            ..ShowStatusResponse::default()
        };
        assert_eq!(upgrade::stopped_nodes_blocking_commit(&status), expected, "held: {held}, at {version}");
        assert_eq!(
            upgrade::describe_what_upgrade_awaits(&status).iter().any(|it| it.render_english().contains("n2")),
            !expected.is_empty()
        );
    }
}
