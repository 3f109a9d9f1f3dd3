//! Day two: what status, readiness, alerts and the doctor say while clocks are wrong and nodes are off.

mod monitoring;
mod observed;
mod rounds;
mod town;

use std::fs;

use serde_json::{Value, json};
use strongroom_net::{pki, tls::TlsTime};
use strongroom_testkit::{Link, boots, clocks, wait_for};

use crate::archives::site::split_words;
use town::{NODES, Town};

#[test]
fn clocks_that_are_all_a_year_ahead_lock_no_client_out() {
    let town = Town::up();
    let cluster = &town.cluster;
    let is_misdated = |node: &&str| {
        pki::is_dated_ahead(
            &fs::read_to_string(cluster.file_path(&format!("nodes/{node}/tls/server.pem"))).expect("reads"),
            TlsTime::system().now(),
        )
    };
    // Before every voter's clock was read once, a jump looks like an outage.
    let wall = || cluster.run_for_json(&["cluster", "clock"])["wall"].clone();
    for _ in 0..3 {
        let before = wall();
        wait_for("a tick", || wall() != before);
    }
    town.assert_ingest_works();
    let doctor = |node: &str| {
        let config = cluster.file_path(&format!("nodes/{node}/node.toml"));
        String::from_utf8_lossy(&cluster.run(&split_words(&format!("doctor --config {}", config.display()))).stdout)
            .into_owned()
    };
    clocks::set_offset(cluster, &NODES[..2], "+365d");
    for says in [&(|| cluster.status().to_string()) as &dyn Fn() -> String, &|| doctor("n3")] {
        wait_for("a word for the one right clock", || says().contains("n3 has not jumped"));
        assert!(says().contains("receipts carry their time") && !says().contains("set it;"), "{}", says());
    }
    let (early, _) = cluster.ingest_bytes("early", b"sealed next year");
    clocks::set_offset(cluster, &NODES[..2], "+0");
    wait_for("a word afterwards", || cluster.status().to_string().contains("carry wrong dates"));
    let (late, _) = cluster.ingest_bytes("late", b"sealed this year");
    let remarks = cluster.run_for_json(&split_words(&format!("verify {} {}", early.display(), late.display())));
    let remarks = [0, 1].map(|index| remarks[index]["time_remarks"].to_string());
    assert!(remarks[0].contains("the later record") && remarks[0].contains("this machine's clock"), "{remarks:?}");
    assert_eq!(remarks[1], "[]");

    clocks::set_offset(cluster, &NODES, "+365d");
    wait_for("the alert", || town.would_concern_alert("GraveConcern", "CLOCKS_JUMPED", &NODES));
    assert!(!NODES.iter().any(is_misdated));

    // After a reboot nothing tells this from an outage, so the nodes renew.
    cluster.run_dev_verb_on_nodes("kill", &NODES);
    NODES.iter().for_each(|node| boots::set_next_boot_id(cluster, node, 1));
    cluster.start_nodes_until_healthy();
    wait_for("certificates until next year", || NODES.iter().all(is_misdated));
    cluster.run_expecting_success(&["item", "list"]);
    clocks::set_offset(cluster, &NODES, "+0");
    wait_for("right certificates", || !NODES.iter().any(is_misdated));
    town.assert_ingest_works();
}

#[test]
fn nodes_go_off_one_by_one_and_each_state_is_told() {
    let town = Town::up();
    let cluster = &town.cluster;
    town.assert_ingest_works();
    cluster.run_expecting_success(&split_words("cluster quota set --principal station --daily 100KB --reason 计划"));
    wait_for("the quota's alert", || town.would_concern_alert("Concern", "QUOTA_NEARLY_USED", &NODES));
    let doctor =
        |node: &str| format!("doctor --config {}", cluster.file_path(&format!("nodes/{node}/node.toml")).display());
    cluster.run_expecting_success(&split_words(&format!(
        "{} --bundle {}",
        doctor("n1"),
        cluster.scratch_path("bundle").display()
    )));
    let mistyped = cluster.build_command(&["doctor"]).env("STRONGROOM_PROGRAMS", cluster.scratch_path("none")).output();
    assert!(String::from_utf8_lossy(&mistyped.expect("runs").stdout).contains("which is no folder"));
    let bundle = fs::read_to_string(cluster.scratch_path("bundle")).expect("reads");
    assert!(
        bundle.contains("strongroom_ready 1") && !bundle.contains("station") && !bundle.contains(&cluster.dir()),
        "{bundle}"
    );

    assert_eq!(cluster.run(&split_words("cluster maintenance end n3 --reason 完工")).status.code(), Some(3));
    cluster.run_expecting_success(&split_words("cluster maintenance announce n3 --for 1h --reason 换盘"));
    let again = cluster.run(&split_words("cluster maintenance announce d3 --for 4h --reason 停电"));
    assert!(again.status.success() && String::from_utf8_lossy(&again.stderr).contains("换盘"), "{again:?}");
    assert!(
        String::from_utf8_lossy(&cluster.run(&split_words("cluster ok-to-stop n2")).stdout)
            .contains("n3 is in maintenance")
    );
    cluster.run_dev_verb_on_nodes("stop", &["n3"]);
    let two = &NODES[..2];
    wait_for("an excuse", || {
        cluster.status().to_string().contains("n3 is in maintenance") && !town.would_alert_fire("NodeDown", two)
    });
    cluster.run_expecting_success(&split_words("cluster maintenance end n3 --reason 完工"));
    wait_for("the usual alert", || {
        town.would_alert_fire("NodeDown", two) && !town.would_concern_alert("Concern", "LINE_CUT", two)
    });
    let squatter = std::net::TcpListener::bind(town.address("n3", "peer")).expect("binds");
    let found = cluster.run(&split_words(&doctor("n3")));
    assert!(
        !found.status.success() && String::from_utf8_lossy(&found.stdout).contains("could not listen"),
        "{found:?}"
    );
    drop(squatter);

    // A voter that starts now learns the time from the one that has been running.
    cluster.run_dev_verb_on_nodes("stop", &["n2"]);
    clocks::set_offset(cluster, &["n2"], "+2h");
    cluster.run_dev_verb_on_nodes("start", &["n2"]);
    wait_for("a word of its clock", || {
        town.is_ready("n2") && town.status("n2").to_string().contains("n2 is out by 2h")
    });
    town.network.set_links_one_way(&["n2"], &["n1"], Link::Firewalled);
    wait_for("no readiness behind a one-way cut", || !town.is_ready("n2"));

    // Started behind that cut, it follows the leader, learns no time, and so cosigns nothing.
    cluster.run_dev_verb_on_nodes("kill", &["n2"]);
    let mut start = cluster.build_command(&["dev", "start", "n2", "--dir", &cluster.dir()]).spawn().expect("runs");
    wait_for("a record", || {
        town.run_through_node("n1", "cluster maintenance announce n3 --for 1h --reason 换盘").status.success()
    });
    wait_for("the alert of receipts", || town.would_concern_alert("GraveConcern", "RECEIPTS_PENDING", two));
    town.network.heal();
    assert!(start.wait().expect("ends").success());
    wait_for("its end", || town.is_ready("n2") && !town.would_concern_alert("GraveConcern", "RECEIPTS_PENDING", two));
    cluster.run_expecting_success(&split_words("cluster maintenance end n3 --reason 完工"));

    // Where both start, neither can tell which of two clocks is right, and nothing is cosigned.
    cluster.run_dev_verb_on_nodes("stop", two);
    cluster.run_dev_verb_on_nodes("start", two);
    wait_for("its alert", || town.would_alert_fire("NotReady", two));
    wait_for("no word of health", || town.would_alert_fire("ConcernsUnknown", two));
    wait_for("its reason", || town.fetch_metrics_port_page("n2", "/health/ready").contains("does not know the time"));
    wait_for("its own status", || town.status("n2")["checkpoint_lag_ms"].is_i64());
    let lag_ms = town.status("n2")["checkpoint_lag_ms"].as_i64().expect("its own status");
    assert!(lag_ms < 3_600_000, "no alarm goes by a clock that may be wrong: {lag_ms}");
    clocks::set_offset(cluster, &["n2"], "+0");
    wait_for("receipts", || town.is_ready("n2") && cluster.status()["checkpoint_lag_ms"] == 0);

    cluster.run_dev_verb_on_nodes("stop", &["n2"]);
    let told = cluster.run(&split_words("cluster status --output json"));
    let views: Value = serde_json::from_slice(&told.stdout).expect("JSON");
    assert_eq!(
        (told.status.code(), &views["own_views"][0]["unreached_nodes"]),
        (Some(1), &json!(["n2", "n3"])),
        "{views:#}"
    );
    assert!(views["next_step"].to_string().contains("start n2, n3"), "{views:#}");
    wait_for("no readiness", || !town.is_ready("n1"));
    assert!(!String::from_utf8_lossy(&cluster.run(&split_words(&doctor("n1"))).stdout).contains("agrees"));
    let asked = String::from_utf8_lossy(&cluster.run(&split_words("cluster ok-to-stop n1")).stderr).into_owned();
    assert!(asked.contains("NO_LEADER") && !asked.contains("Connection refused"), "{asked}");
}
