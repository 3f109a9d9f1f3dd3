//! A cluster grows, with real processes and disks: stored footage spreads over a new node and comes to rest, also when its leader is killed
//! on the way, and what was planned is carried out as long as the cluster is what it was planned for.

use std::fs;
use std::path::PathBuf;
use std::thread;

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};

use crate::BINARY;
use crate::losses::Film;
use crate::reencoding::wait_for_full_scheme;

/// So small that a few films fill a good part of it.
const CAPACITY: &str = "1GiB";

/// Lets nodes use no more than a little of their disks.
fn limit_disk_capacity(cluster: &Cluster, nodes: &[&str]) {
    cluster.run_dev_verb_on_nodes("stop", nodes);
    for name in nodes {
        let path = cluster.file_path(&format!("nodes/{name}/node.toml"));
        let mut config: toml::Table = fs::read_to_string(&path).expect("reads").parse().expect("TOML");
        for disk in config["disk"].as_array_mut().expect("disks") {
            disk.as_table_mut().expect("a disk").insert("capacity".to_owned(), CAPACITY.into());
        }
        fs::write(&path, config.to_string()).expect("writes");
    }
    cluster.run_dev_verb_on_nodes("start", nodes);
}

/// Volumes that are full close by themselves. Here one closes because a node of it is to be drained for a moment.
fn close_volumes(cluster: &Cluster) {
    let open = |cluster: &Cluster| {
        let status = cluster.status();
        let volumes = status["volumes"].as_array().expect("volumes").clone();
        volumes.into_iter().find(|volume| volume["state"] != "closed")
    };
    while let Some(volume) = open(cluster) {
        let node = volume["nodes"][0].as_str().expect("a node");
        cluster.run_expecting_success(&["cluster", "drain", node, "--reason", "a test"]);
        cluster.run_expecting_success(&["cluster", "undrain", node, "--reason", "a test"]);
    }
}

fn node_used_bytes(cluster: &Cluster, name: &str) -> u64 {
    let status = cluster.status();
    let node = status["nodes"].as_array().expect("nodes").iter().find(|node| node["name"] == name).cloned();
    node.and_then(|node| node["disks"][0]["used_bytes"].as_u64()).unwrap_or(0)
}

fn repair_status(cluster: &Cluster) -> Value {
    cluster.run_for_json(&["cluster", "repair"])
}

fn has_no_moves_pending(cluster: &Cluster) -> bool {
    let repair = repair_status(cluster);
    repair["spreading"] == Value::Null && repair["moves"].as_array().is_some_and(Vec::is_empty)
}

#[test]
fn stored_footage_spreads_over_a_new_node_and_plans_hold_for_the_cluster_that_they_were_made_for() {
    let shape = Shape { nodes: 3, districts: 1, scheme: "1+1", ..Shape::default() };
    let cluster = Cluster::start_new(BINARY, shape);
    limit_disk_capacity(&cluster, &["n1", "n2", "n3"]);
    let mut stored: Vec<(PathBuf, String)> = Vec::new();
    for _ in 0..5 {
        for _ in 0..4 {
            let number = stored.len() as u64;
            let (file, item) =
                cluster.ingest_bytes(&format!("film-{number}"), &seeded_random_bytes(12_000_000, number));
            stored.push((file, item["item"].as_str().expect("an item").to_owned()));
        }
        close_volumes(&cluster);
    }
    wait_for("the end of what closing the volumes began", || has_no_moves_pending(&cluster));

    // A plan is for the cluster of now.
    let file = cluster.scratch_path("n3.plan").display().to_string();
    let plan = ["cluster", "plan", "--drain", "n3", "--to", &file];
    let planned = cluster.run_for_json(&plan);
    assert!(planned["possible"] == true && planned["moving_bytes"].as_u64() > Some(0), "{planned:#}");
    assert_eq!(cluster.run_for_json(&["cluster", "plan", "--add", "d1=1x1GiB", "--rebalance"])["possible"], true);
    for (added, is_new) in [("d1=1x1GiB", false), ("dl=1x1GiB", true)] {
        let said = cluster.run_expecting_failure(0, &["cluster", "plan", "--add", added]);
        assert_eq!(said.contains("takes it for a new one"), is_new, "{said}");
    }
    let said = cluster.run_expecting_failure(1, &["cluster", "plan", "--remove", "n3", "--to", &file]);
    assert!(said.contains("no plan was written"), "{said}");
    cluster.run_expecting_success(&["dev", "add-node", "--dir", &cluster.dir()]);
    limit_disk_capacity(&cluster, &["n4"]);
    let apply = ["cluster", "apply", &file, "--reason", "更换机器"];
    let said = cluster.run_expecting_failure(3, &apply);
    assert!(said.contains("has changed since it was planned") && said.contains("n4"), "{said}");

    let planned = cluster.run_for_json(&["cluster", "rebalance"]);
    assert!(planned["moving_bytes"].as_u64() > Some(0), "{planned:#}");
    assert!(has_no_moves_pending(&cluster), "nothing moves before somebody says so");
    cluster.run_expecting_success(&["cluster", "rebalance", "start", "--reason", "新增节点"]);
    cluster.run_expecting_success(&["cluster", "rebalance", "pause", "--for", "1h", "--reason", "a test"]);
    assert_eq!(repair_status(&cluster)["spreading"], "resting");
    cluster.run_expecting_success(&["cluster", "rebalance", "start", "--reason", "新增节点"]);
    wait_for("something on its way to n4", || node_used_bytes(&cluster, "n4") > 0);
    let (leader, _) = cluster.leader_and_others();
    cluster.run_dev_verb_on_nodes("kill", &[&leader]);
    cluster.run_dev_verb_on_nodes("start", &[&leader]);
    wait_for("the end of it", || has_no_moves_pending(&cluster));
    assert!(node_used_bytes(&cluster, "n4") > 20_000_000, "{:#}", cluster.status());
    cluster.run_expecting_success(&["cluster", "rebalance", "start", "--reason", "again"]);
    wait_for("the end of nothing", || has_no_moves_pending(&cluster));

    cluster.run_for_json(&plan);
    cluster.run_expecting_success(&apply);
    wait_for("n3 without slots or a word that it votes", || {
        let repair = repair_status(&cluster);
        repair["waiting_volumes"] == 0 && repair["moves"].as_array().is_some_and(Vec::is_empty)
    });
    wait_for("the old places to be released", || {
        let status = cluster.status();
        let nodes = status["nodes"].as_array().expect("nodes").clone();
        nodes.iter().any(|node| node["name"] == "n3" && node["disks"][0]["shards"] == 0)
    });
    for (file, item) in &stored {
        let copy = cluster.request_approve_and_copy_out(item, &format!("copy-{item}"));
        assert!(fs::read(copy).expect("reads") == fs::read(file).expect("reads"), "{item}");
    }
}

#[test]
fn a_pilot_grows_from_three_nodes_to_seven_under_load_and_ends_at_the_full_scheme() {
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 3, districts: 3, ..Shape::default() });
    let mut films = vec![Film::ingest(&cluster, "first", 9_000_000)];
    let plan = |added: &[&str]| cluster.run_for_json(&[&["cluster", "plan"], added].concat());
    let with_four = plan(&["--add", "d1=1x1TB"]);
    assert!(with_four["reencoded_bytes"] == 0 && with_four["narrow_bytes"] == 9_000_000, "{with_four:#}");
    let to_seven = ["--add", "d1=2x1TB", "--add", "d2=1x1TB", "--add", "d3=1x1TB"];
    let planned = plan(&to_seven);
    assert!(planned["reencoded_bytes"] == 9_000_000 && planned["risks"][0]["new_scheme"] == "4+2", "{planned:#}");
    assert_eq!(planned["unmeasured_lines"], serde_json::json!(["d1", "d2", "d3"]));
    // A line sends 3 MB and takes in 3 MB, at 10 kB/s.
    cluster.run_expecting_success(&["cluster", "line", "limit", "d2", "80kbit", "--reason", "a test"]);
    assert_eq!(plan(&to_seven)["reencoding_ms"], 600_000);
    cluster.run_expecting_success(&["cluster", "line", "unlimit", "d2", "--reason", "a test"]);
    thread::scope(|scope| {
        let growing = scope.spawn(|| {
            for district in ["d1", "d2", "d3", "d1"] {
                cluster.run_expecting_success(&["dev", "add-node", "--dir", &cluster.dir(), "--district", district]);
            }
        });
        while !growing.is_finished() {
            // The name is the film's seed.
            films.push(Film::ingest(&cluster, &"f".repeat(films.len()), 1_000_000 + films.len()));
            thread::sleep(std::time::Duration::from_secs(1));
        }
    });
    wait_for_full_scheme(&cluster, &films.iter().collect::<Vec<_>>());
    for film in &films {
        assert!(film.is_readable(&cluster), "{}", film.item);
    }
}
