//! Clients follow a cluster whose nodes join, leave and move, and nobody edits their contexts.

use std::fs;
use std::path::PathBuf;

use serde_json::Value;
use strongroom_testkit::dock::{Dock, make_wav_bytes, wav_path_on_card, write_file_with_parents};
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};

use crate::BINARY;
use crate::console::visitor::Visitor;
use crate::station::{items_with_content, start_of_next_second};

const SHARE: &str = "[[folder]]\nname = 'share'\npath = 'share'\nscan = '200ms'\nsettle = '1s'";

fn read_toml(cluster: &Cluster, name: &str) -> toml::Table {
    fs::read_to_string(cluster.file_path(name)).expect("reads").parse().expect("TOML")
}

fn listen_address(cluster: &Cluster, node: &str, port: &str) -> String {
    let config = read_toml(cluster, &format!("nodes/{node}/node.toml"));
    config["listen"][port].as_str().expect("an address").to_owned()
}

/// A context as people have it: it names one node, and does not forbid the others.
fn write_context(cluster: &Cluster, node: &str, district: &str) -> PathBuf {
    let mut context = read_toml(cluster, "context.toml");
    context["endpoints"] = vec![listen_address(cluster, node, "client")].into();
    context.insert("district".to_owned(), district.into());
    let path = cluster.file_path(&format!("context-of-{district}.toml"));
    fs::write(&path, context.to_string()).expect("writes");
    path
}

fn has_received_footage(cluster: &Cluster, node: &str) -> bool {
    let page = Visitor::new(&format!("http://{}", listen_address(cluster, node, "metrics")), None).get("/metrics");
    let text = String::from_utf8_lossy(&page.body);
    let mut counts = text.lines().filter(|line| line.starts_with("strongroom_original_bytes_in_total"));
    counts.any(|line| !line.ends_with(" 0"))
}

fn node_status(cluster: &Cluster, name: &str) -> Value {
    let status = cluster.status();
    status["nodes"].as_array().expect("nodes").iter().find(|node| node["name"] == name).cloned().unwrap_or_default()
}

#[test]
fn a_district_is_added_and_another_removed_while_a_station_uploads() {
    // n4 is all of the district d4, and the only node that the contexts name.
    let cluster = Cluster::start_new(BINARY, Shape { scheme: "2+1", ..Shape::four_nodes() });
    let contexts = ["d5", "d4"].map(|district| write_context(&cluster, "n4", district));
    let read_contexts = || contexts.each_ref().map(|path| fs::read(path).expect("reads"));
    let written = read_contexts();
    let [of_station, of_desk] = &contexts;
    let ask_from_desk = || cluster.run_with_context(of_desk, &["item", "list"]);
    assert!(ask_from_desk().status.success());

    let mut dock = Dock::new(&cluster, "s", 0, SHARE);
    dock.environment.push(("STRONGROOM_CONTEXT".into(), of_station.into()));
    let share = dock.path("share");
    fs::create_dir(&share).expect("a folder");
    let mut counter = 0;
    let mut record = || {
        counter += 1;
        // Longer than what one call takes, so that it goes as a stream.
        let bytes = make_wav_bytes(140, counter.into());
        let name = wav_path_on_card("D1", start_of_next_second().plus_ms(-600_000), counter);
        write_file_with_parents(&share.join(name), &bytes);
        bytes
    };
    let wait_until_sealed = |bytes: &[u8]| wait_for("an upload", || !items_with_content(&cluster, bytes).is_empty());
    dock.start();
    wait_until_sealed(&record());

    let during_joining = record();
    cluster.run_expecting_success(&["dev", "add-node", "--dir", &cluster.dir(), "--district", "d5"]);
    wait_until_sealed(&during_joining);
    wait_for("an upload through the station's own district", || {
        wait_until_sealed(&record());
        has_received_footage(&cluster, "n5")
    });

    let during_drain = record();
    cluster.run_expecting_success(&["cluster", "drain", "n4", "--reason", "closed"]);
    wait_for("n4 to be removed", || cluster.run(&["cluster", "remove", "n4", "--reason", "closed"]).status.success());
    cluster.run_dev_verb_on_nodes("kill", &["n4"]);
    wait_until_sealed(&during_drain);

    dock.kill();
    dock.start();
    wait_until_sealed(&record());
    let answered = ask_from_desk();
    let said = String::from_utf8_lossy(&answered.stderr);
    assert!(answered.status.success() && said.contains("no node of district"), "{said}");
    assert!(read_contexts() == written, "no context was edited");
}

#[test]
fn a_node_that_moved_is_shown_certified_and_found_at_its_new_address() {
    let cluster = Cluster::start_new(BINARY, Shape::three_nodes());
    let moved = |port| listen_address(&cluster, "n3", port).replace("127.0.0.1:", "127.0.0.9:");
    let [client, peer] = ["client", "peer"].map(moved);
    cluster.run_dev_verb_on_nodes("stop", &["n3"]);
    let mut config = read_toml(&cluster, "nodes/n3/node.toml");
    config["listen"]["client"] = client.clone().into();
    config["listen"]["peer"] = peer.clone().into();
    let config = format!("{config}\n[peer-addresses]\nn3 = {peer:?}\n");
    fs::write(cluster.file_path("nodes/n3/node.toml"), config).expect("writes");
    // `dev start` asks the node whether it serves, at the address that this file has.
    let mut dev = read_toml(&cluster, "dev.toml");
    dev["node"][2]["client"] = client.clone().into();
    fs::write(cluster.file_path("dev.toml"), dev.to_string()).expect("writes");
    cluster.run_dev_verb_on_nodes("start", &["n3"]);

    wait_for("the new address in the status", || node_status(&cluster, "n3")["address"] == client.as_str());
    let context = write_context(&cluster, "n1", "d3");
    let mut seed = 0;
    wait_for("an upload through n3, of which the context knows nothing", || {
        seed += 1;
        let file = cluster.scratch_path(&format!("film-{seed}"));
        fs::write(&file, seeded_random_bytes(2 << 20, seed)).expect("writes");
        let times = "--recorded-start 2026-03-01T09:30:00 --recorded-end 2026-03-01T09:31:00";
        let line = format!("ingest {} --device D1 --unit U1 {times}", file.display());
        let sent = cluster.run_with_context(&context, &line.split(' ').collect::<Vec<_>>());
        assert!(sent.status.success(), "{sent:?}");
        has_received_footage(&cluster, "n3")
    });
}
