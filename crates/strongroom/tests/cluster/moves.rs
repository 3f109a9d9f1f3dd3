//! Slots go elsewhere, with real processes and disks: a node is lost for good, another is drained while footage comes in, and one
//! that slots come to is killed on the way. Nothing is lost, no client notices, and the cluster is whole again by itself.

use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};

use crate::BINARY;

const SIZE: usize = 9_000_000;

/// Four slots of a volume on six nodes: two are free.
fn up() -> Cluster {
    Cluster::start_new(BINARY, Shape { scheme: "2+2", ..Shape::default() })
}

type Stored = Vec<(PathBuf, String)>;

fn ingest_films(cluster: &Cluster, from: u64, count: u64) -> Stored {
    let one = |number: u64| {
        let (file, item) = cluster.ingest_bytes(&format!("film-{number}"), &seeded_random_bytes(SIZE, number));
        (file, item["item"].as_str().expect("an item").to_owned())
    };
    (from..from + count).map(one).collect()
}

/// Every original comes out as it went in.
fn assert_copies_match(cluster: &Cluster, stored: &Stored, turn: &str) {
    for (file, item) in stored {
        let copy = cluster.request_approve_and_copy_out(item, &format!("copy-{turn}-{item}"));
        assert!(fs::read(copy).expect("reads") == fs::read(file).expect("reads"), "{item}, {turn}");
    }
}

fn node_status(cluster: &Cluster, name: &str) -> Option<Value> {
    let status = cluster.status();
    status["nodes"].as_array().expect("nodes").iter().find(|node| node["name"] == name).cloned()
}

fn is_fully_repaired(cluster: &Cluster) -> bool {
    let repair = cluster.run_for_json(&["cluster", "repair"]);
    let is_still = repair["waiting_volumes"] == 0 && repair["moves"].as_array().is_some_and(Vec::is_empty);
    let spares = &cluster.status()["risks"][0]["volumes_by_spares"];
    is_still && spares[0] == 0 && spares[1] == 0 && spares[2].as_u64() > Some(0)
}

#[test]
fn c3_a_node_is_lost_for_good_and_the_cluster_survives_two_more_losses() {
    let cluster = up();
    let stored = ingest_films(&cluster, 1, 4);
    let lost = ["cluster", "lost", "n4", "--reason", "主板损坏"];
    let said = cluster.run_expecting_failure(3, &lost);
    assert!(said.contains("n4 answers"), "{said}");
    cluster.run_dev_verb_on_nodes("kill", &["n4"]);
    for lost in ["data", "disk0"] {
        fs::remove_dir_all(cluster.file_path(&format!("nodes/n4/{lost}"))).expect("is gone");
    }
    wait_for("the word that it is lost", || cluster.run(&lost).status.success());
    assert_eq!(cluster.run_for_json(&["cluster", "repair"])["away"][0]["state"], "lost");
    wait_for("every volume whole again", || is_fully_repaired(&cluster));

    for (turn, gone) in ["n5", "n6"].into_iter().enumerate() {
        cluster.run_dev_verb_on_nodes("kill", &[gone]);
        assert_copies_match(&cluster, &stored, &turn.to_string());
    }
    cluster.run_dev_verb_on_nodes("start", &["n5", "n6"]);
    cluster.run_expecting_success(&["cluster", "remove", "n4", "--reason", "主板损坏"]);
    assert!(node_status(&cluster, "n4").is_none(), "it is no node any more");
}

#[test]
fn the_plan_of_a_new_node_counts_the_slots_that_wait_for_one() {
    let cluster = Cluster::start_new(BINARY, Shape { scheme: "2+2", ..Shape::four_nodes() });
    ingest_films(&cluster, 1, 1);
    cluster.run_dev_verb_on_nodes("kill", &["n4"]);
    wait_for("the word that it is lost", || cluster.run(&["cluster", "lost", "n4", "--reason", "r"]).status.success());
    let repair = || cluster.run_for_json(&["cluster", "repair"]);
    wait_for("a slot without a place", || repair()["stuck_volumes"].as_u64() > Some(0));

    let planned = cluster.run_for_json(&["cluster", "plan", "--add", "d1=1x1TB"]);
    assert_eq!(planned["stuck_volumes"], 0, "{planned:#}");
    assert!(planned["moving_bytes"].as_u64() >= Some(SIZE as u64 / 2), "{planned:#}");
}

#[test]
fn a_node_is_drained_while_footage_comes_in_and_no_client_notices() {
    let cluster = up();
    let mut stored = ingest_films(&cluster, 1, 3);
    let planned = cluster.run_for_json(&["cluster", "drain", "n5", "--reason", "更换机器", "--dry-run"]);
    assert!(planned["possible"] == true && planned["stuck_volumes"] == 0, "{planned:#}");
    let is_over = AtomicBool::new(false);
    let more = thread::scope(|scope| {
        let station = scope.spawn(|| {
            let mut more = Stored::new();
            while !is_over.load(Ordering::Relaxed) {
                more.extend(ingest_films(&cluster, 100 + more.len() as u64, 1));
            }
            more
        });
        cluster.run_expecting_success(&["cluster", "drain", "n5", "--reason", "更换机器"]);
        wait_for("n5 without slots", || node_status(&cluster, "n5").is_some_and(|node| node["state"] == "drained"));
        is_over.store(true, Ordering::Relaxed);
        station.join().expect("no client failed")
    });
    assert!(!more.is_empty(), "footage came in meanwhile");
    stored.extend(more);
    // What it held is erased there, by a permit that its own disk has verified.
    wait_for("the old places to be released", || {
        node_status(&cluster, "n5").is_some_and(|node| node["disks"][0]["shards"] == 0)
    });
    cluster.run_expecting_success(&["cluster", "ok-to-stop", "n5", "--wait", "2m"]);
    cluster.run_expecting_success(&["cluster", "remove", "n5", "--reason", "更换机器"]);
    cluster.run_dev_verb_on_nodes("kill", &["n5"]);
    assert_copies_match(&cluster, &stored, "without");
    assert!(is_fully_repaired(&cluster));
}

#[test]
fn the_node_that_slots_come_to_is_killed_on_the_way_and_they_arrive() {
    let cluster = up();
    let stored = ingest_films(&cluster, 1, 5);
    cluster.run_expecting_success(&["cluster", "drain", "n6", "--reason", "a test"]);
    let target = || {
        let repair = cluster.run_for_json(&["cluster", "repair"]);
        let moves = repair["moves"].as_array()?.clone();
        moves.iter().find_map(|one| Some(one["new_node"].as_str()?.to_owned()))
    };
    for _ in 0..2 {
        wait_for("a slot on its way", || target().is_some() || is_fully_repaired(&cluster));
        let Some(target) = target() else { break };
        cluster.run_dev_verb_on_nodes("kill", &[&target]);
        cluster.run_dev_verb_on_nodes("start", &[&target]);
    }
    wait_for("n6 without slots", || node_status(&cluster, "n6").is_some_and(|node| node["state"] == "drained"));
    wait_for("every volume whole", || is_fully_repaired(&cluster));
    cluster.run_dev_verb_on_nodes("kill", &["n6"]);
    assert_copies_match(&cluster, &stored, "after");
}

#[test]
fn a_disk_is_replaced_while_its_node_serves() {
    let cluster = up();
    let stored = ingest_films(&cluster, 1, 3);
    let config = cluster.file_path("nodes/n2/node.toml").display().to_string();
    let folder = cluster.file_path("nodes/n2/disk1").display().to_string();
    let old = node_status(&cluster, "n2").expect("n2")["disks"][0]["disk"].as_str().expect("an id").to_owned();
    let added = cluster.run_for_json(&["node", "add-disk", &folder, "--config", &config]);
    assert_eq!(cluster.run_for_json(&["node", "add-disk", &folder, "--config", &config]), added, "said again");
    let disks =
        || node_status(&cluster, "n2").map(|node| node["disks"].as_array().expect("disks").clone()).unwrap_or_default();
    wait_for("two disks", || disks().len() == 2);
    let first = cluster.file_path("nodes/n2/disk0").display().to_string();
    let remove = ["node", "remove-disk", &first, "--config", &config];
    assert!(cluster.run_expecting_failure(1, &remove).contains("the node still uses"));
    assert!(has_open_files_in(&cluster, "n2", &first));

    cluster.run_expecting_success(&["cluster", "drain", "n2", "--disk", &old, "--reason", "更换磁盘"]);
    let shards = |disk: &str| {
        let disks = disks();
        disks.iter().find(|told| told["disk"] == disk).and_then(|told| told["shards"].as_u64()).unwrap_or(0)
    };
    wait_for("the slots on the new disk", || {
        shards(added["disk"].as_str().expect("an id")) > 0 && is_fully_repaired(&cluster) && shards(&old) == 0
    });
    cluster.run_expecting_success(&["cluster", "remove", "n2", "--disk", &old, "--reason", "更换磁盘"]);
    wait_for("no open file on the old disk", || !has_open_files_in(&cluster, "n2", &first));
    assert_copies_match(&cluster, &stored, "replaced");

    // It is still in `node.toml`, and comes back into service by no restart. The new one does not open at first, and its node starts.
    let new = added["disk"].as_str().expect("an id");
    let (folder, away) = (cluster.file_path("nodes/n2/disk1"), cluster.file_path("nodes/n2/gone"));
    cluster.run_dev_verb_on_nodes("stop", &["n2"]);
    fs::rename(&folder, &away).expect("moves");
    cluster.run_dev_verb_on_nodes("start", &["n2"]);
    let state = |disk: &str| disks().iter().find(|told| told["disk"] == disk).map(|told| told["state"].clone());
    wait_for("a word of both disks", || state(&old) == Some("removed".into()) && state(new) == Some("failed".into()));
    cluster.run_dev_verb_on_nodes("stop", &["n2"]);
    fs::rename(&away, &folder).expect("moves back");
    cluster.run_dev_verb_on_nodes("start", &["n2"]);
    wait_for("the new disk", || state(new) == Some("in-service".into()) && state(&old) == Some("removed".into()));
    assert_copies_match(&cluster, &stored, "restarted");
    cluster.run_expecting_success(&remove);
    wait_for("no word of the old disk", || state(&old).is_none());
}

/// Whether the process of a node has anything in a folder open: that would keep a disk from being unmounted.
fn has_open_files_in(cluster: &Cluster, node: &str, folder: &str) -> bool {
    let pid = fs::read_to_string(cluster.file_path(&format!("nodes/{node}/pid"))).expect("reads");
    let open = fs::read_dir(format!("/proc/{}/fd", pid.trim())).expect("it runs");
    open.flatten().filter_map(|entry| fs::read_link(entry.path()).ok()).any(|path| path.starts_with(folder))
}

/// Every node has a slot of each volume, so what the old disk held has no place to go before the new one is there.
#[test]
fn a_disk_is_pulled_and_another_takes_its_folder_while_the_node_runs() {
    let cluster = Cluster::start_new(BINARY, Shape { nodes: 3, scheme: "2+1", ..Shape::default() });
    let stored = ingest_films(&cluster, 1, 1);
    let [config, folder] =
        ["node.toml", "disk0"].map(|name| cluster.file_path(&format!("nodes/n2/{name}")).display().to_string());
    fs::write(&config, format!("# rack 7\n{}", fs::read_to_string(&config).expect("reads"))).expect("writes");
    let disks = || node_status(&cluster, "n2").expect("n2")["disks"].as_array().cloned().unwrap_or_default();
    let disk = |id: &str| disks().into_iter().find(|told| told["disk"] == id).unwrap_or_default();
    cluster.wait_until_repaired();
    let old = disks()[0]["disk"].as_str().expect("an id").to_owned();
    let add = || {
        cluster.run_for_json(&["node", "add-disk", &folder, "--config", &config])["disk"]
            .as_str()
            .expect("an id")
            .to_owned()
    };
    let pull = || {
        cluster.run_expecting_success(&["node", "remove-disk", &folder, "--config", &config, "--failed"]);
        assert!(!has_open_files_in(&cluster, "n2", &folder));
        wait_for("a failed disk", || disk(&old)["state"] == "failed");
    };
    pull();
    wait_for("a failed disk to be no spare", || {
        let risk = &cluster.status()["risks"][0];
        risk["volumes_by_spares"][0].as_u64() > Some(0) && risk["weakened_items_by_spares"][0] == 1
    });
    wait_for("the same in Chinese", || {
        String::from_utf8_lossy(&cluster.run(&["--lang", "zh", "cluster", "status"]).stdout)
            .contains("1 件资料还能承受 0 处损失")
    });
    assert_eq!(add(), old, "one that was taken out by mistake comes back");
    wait_for("its shards", || disk(&old)["shards"] == 3);

    // As if it was unmounted under the running node. The folder stays empty, or it would not be taken for a new disk.
    fs::rename(&folder, cluster.file_path("nodes/n2/unmounted")).expect("is gone");
    fs::create_dir(&folder).expect("a mount point");
    wait_for("a disk that is missed", || disk(&old)["state"] == "failed");
    pull();
    let new = add();
    wait_for("the new disk", || disk(&new)["state"] == "in-service");
    let is_done = |verb| cluster.run(&["cluster", verb, "n2", "--disk", &old, "--reason", "磁盘损坏"]).status.success();
    wait_for("the word that it is lost", || is_done("lost"));
    wait_for("the shards on the new disk", || disk(&new)["shards"] == 3);
    wait_for("its removal", || is_done("remove"));
    wait_for("one disk", || disks().len() == 1);
    assert!(fs::read_to_string(&config).expect("reads").starts_with("# rack 7"));
    cluster.run_dev_verb_on_nodes("kill", &["n3"]);
    assert_copies_match(&cluster, &stored, "swapped");
}
