//! Disks that come back at other paths after a boot.

use std::fs;

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, wait_for};

use crate::BINARY;

const CAPACITY_BYTES: u64 = 1 << 30;

#[test]
fn a_disk_keeps_its_id_and_its_capacity_at_another_path() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let [config, disk0, disk1, disk2, disk3] = ["node.toml", "disk0", "disk1", "disk2", "disk3"]
        .map(|name| cluster.file_path(&format!("nodes/n2/{name}")).display().to_string());
    let disks = || cluster.status()["nodes"][1]["disks"].as_array().cloned().unwrap_or_default();
    let disk = |id: &Value| disks().into_iter().find(|told| told["disk"] == *id).unwrap_or_default();
    let add = |folder: &str| cluster.run_for_json(&["node", "add-disk", folder, "--config", &config])["disk"].clone();
    let read_config = || fs::read_to_string(&config).expect("reads");
    let entries = || read_config().parse::<toml::Table>().expect("TOML")["disk"].as_array().expect("disks").clone();
    let first = disks()[0]["disk"].clone();
    let second = add(&disk1);
    wait_for("the second disk", || disk(&second)["state"] == "in-service");

    // The first disk drops off the bus, and the second, which has a capacity, gets its device name.
    cluster.run_dev_verb_on_nodes("stop", &["n2"]);
    let second_id = format!("id = {second}");
    let limited = read_config().replace(&second_id, &format!("{second_id}\ncapacity = \"1GiB\""));
    fs::write(&config, format!("# rack 7\n{limited}")).expect("writes");
    fs::rename(&disk0, &disk2).expect("moves");
    fs::rename(&disk1, &disk0).expect("moves");
    fs::create_dir(&disk1).expect("a mount point");
    cluster.run_dev_verb_on_nodes("start", &["n2"]);
    wait_for("the first disk to be missed", || disk(&first)["state"] == "failed");
    assert_eq!(disk(&second)["total_bytes"], CAPACITY_BYTES);

    cluster.run_expecting_success(&["node", "remove-disk", &disk1, "--failed", "--config", &config]);
    let [left] = &entries()[..] else { panic!("one entry: {}", read_config()) };
    assert_eq!((left["id"].as_str(), left["capacity"].as_str()), (second.as_str(), Some("1GiB")));
    assert_eq!(add(&disk2), first, "it was only a cable");
    wait_for("both disks", || [&first, &second].iter().all(|id| disk(id)["state"] == "in-service"));

    // It comes back at a folder that the file does not name.
    cluster.run_dev_verb_on_nodes("stop", &["n2"]);
    fs::rename(&disk2, &disk3).expect("moves");
    assert_eq!(add(&disk3), first);
    cluster.run_dev_verb_on_nodes("start", &["n2"]);
    wait_for("both disks again", || [&first, &second].iter().all(|id| disk(id)["state"] == "in-service"));
    assert!(entries().len() == 2 && read_config().starts_with("# rack 7"), "{}", read_config());
}
