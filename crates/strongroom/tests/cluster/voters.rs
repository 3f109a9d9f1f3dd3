//! A voter of a real cluster is killed, wiped and replaced by a spare node (rules C2, C3): nothing becomes eligible early,
//! compliance time goes on, disposal works with permits of the voters of now, and receipts from before and after verify. And the
//! same where two things meet: another voter is away, the one that leads is replaced, the change is broken off, a voter of
//! later is wiped.

use std::fs;
use std::process::Command;

use serde_json::Value;
use strongroom_testkit::reserve_three_consecutive_ports;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};

use crate::BINARY;

const OLD: &str = "n1";
const NEW: &str = "n4";

fn str_field<'a>(value: &'a Value, name: &str) -> &'a str {
    value[name].as_str().unwrap_or_else(|| panic!("a text {name:?} in {value:#}"))
}

fn role(cluster: &Cluster, name: &str) -> String {
    let status = cluster.run_for_json(&["cluster", "status"]);
    let nodes = status["nodes"].as_array().expect("nodes");
    let node = nodes.iter().find(|node| node["name"] == name).expect("a node");
    str_field(node, "raft_role").to_owned()
}

fn advance_clock_days(cluster: &Cluster, days: &str) {
    cluster.run_expecting_success(&["cluster", "advance-clock", "--days", days, "--reason", "a test"]);
}

fn outages_ms(cluster: &Cluster) -> i64 {
    cluster.run_for_json(&["cluster", "clock"])["outages_ms"].as_i64().expect("a number")
}

#[test]
fn c3_a_voter_is_killed_wiped_and_replaced_and_everything_goes_on() {
    let profile = profile_of_a_month();
    let shape = Shape { nodes: 3, scheme: "1+2", profile: Some(profile.path().to_owned()), ..Shape::default() };
    let cluster = Cluster::start_new(BINARY, shape);
    let (before_file, before) = cluster.ingest_bytes("before", &seeded_random_bytes(300_000, 1));
    let before_id = str_field(&before, "item").to_owned();
    let first_policy = cluster.scratch_path("first.tlog-policy").display().to_string();
    fs::copy(cluster.file_path("policy.tlog-policy"), &first_policy).expect("copies");

    cluster.run_expecting_success(&["dev", "add-node", "--can-vote", "--dir", &cluster.dir()]);
    let outages = outages_ms(&cluster);
    cluster.run_dev_verb_on_nodes("kill", &[OLD]);
    fs::remove_dir_all(cluster.file_path(&format!("nodes/{OLD}/data"))).expect("wiped");
    let replace = |more: &[&str]| {
        let words = ["cluster", "voter", "replace", OLD, NEW, "--reason", "主板损坏"];
        [&words[..], more].concat().iter().map(|word| (*word).to_owned()).collect::<Vec<_>>()
    };
    fn as_strs(owned: &[String]) -> Vec<&str> {
        owned.iter().map(String::as_str).collect()
    }
    let plan = replace(&["--dry-run"]);
    wait_for("a spare node that could vote", || cluster.run_for_json(&as_strs(&plan))["possible"] == true);
    let planned = cluster.run_for_json(&as_strs(&plan));
    assert_eq!(planned["voters_after"], serde_json::json!(["n2", "n3", "n4"]), "{planned:#}");
    // It stands where the old one stood; in the place of another, one district would hold two voters of three.
    assert_eq!(planned["decisive_district"], Value::Null);
    let elsewhere = ["cluster", "voter", "replace", "n2", NEW, "--reason", "a test", "--dry-run"];
    assert_eq!(cluster.run_for_json(&elsewhere)["decisive_district"], "d1");

    // Two people, of two offices.
    cluster.run_expecting_failure(3, &[&["--as", "security"][..], &as_strs(&replace(&[]))].concat());
    let proposed = cluster.run_for_json(&as_strs(&replace(&[])));
    let number = str_field(&proposed, "proposal").to_owned();
    cluster.run_expecting_failure(3, &["--as", "ops", "cluster", "voter", "approve", &number]);
    cluster.approve_voter_change(&number);
    wait_for("the cosignatures of the voters before", || {
        cluster.run_for_json(&["cluster", "voter", "list"])[0]["state"] == "settled"
    });
    wait_for("the vote of the new node", || role(&cluster, NEW) != "learner");
    assert_eq!(role(&cluster, OLD), "learner");

    // Nothing is due early, and compliance time goes on without an outage.
    let plan = ["--as", "archivist", "disposal", "propose", "--item", &before_id, "--basis", "到期", "--dry-run"];
    assert_eq!(cluster.run_for_json(&plan)[0]["verdict"]["reason"], "RETENTION_ACTIVE");
    let clock = str_field(&cluster.run_for_json(&["cluster", "clock"]), "clock").to_owned();
    wait_for("a tick of the voters of now", || {
        str_field(&cluster.run_for_json(&["cluster", "clock"]), "clock") > clock.as_str()
    });
    assert!(outages_ms(&cluster) - outages < 60_000, "no outage was recorded: a majority ran all the time");

    // Receipts of before and after verify under the policy of before; the new one also under that of now.
    let (after_file, _) = cluster.ingest_bytes("after", &seeded_random_bytes(300_000, 2));
    let told: Value =
        serde_json::from_slice(&cluster.run(&["ledger", "policy", "--output", "json"]).stdout).expect("JSON");
    assert_eq!(told["same_as_context"], false, "{told:#}");
    let next_policy = cluster.scratch_path("next.tlog-policy").display().to_string();
    fs::write(&next_policy, str_field(&told, "tlog_policy")).expect("writes");
    for (file, policy, good) in [
        (&before_file, &first_policy, true),
        (&after_file, &first_policy, true),
        (&after_file, &next_policy, true),
        (&before_file, &next_policy, false),
    ] {
        let name = file.display().to_string();
        let ran = cluster.run(&["verify", &name, "--policy", policy]);
        assert_eq!(ran.status.success(), good, "{name} under {policy}: {}", String::from_utf8_lossy(&ran.stderr));
    }

    // Disposal goes on: the disks that believed the voters before take the permits of those of now.
    fs::copy(&next_policy, cluster.file_path("policy.tlog-policy")).expect("copies");
    age_and_dispose(&cluster, &before_id, "DSP-1");
    let parts = |state: &str| disposal_parts_in_state(&cluster, "DSP-1", state);
    wait_for("the erasure everywhere but on the node that is gone", || parts("pending").len() == 2);
    let of_node = |part: &Value| part["node"] == OLD;
    assert!(parts("pending").iter().all(of_node), "only what is gone is waited for: {:#?}", parts("pending"));
    assert!(parts("erased").iter().any(|part| part["shards"].as_u64() > Some(0)), "disks erased");

    // What is gone for good is closed as lost by two people; then the supervisors sign, and the certificate speaks for the
    // voters of now.
    let sign = |who| vec!["--as", who, "disposal", "sign", "DSP-1"];
    let said = cluster.run_expecting_failure(3, &sign("inspector"));
    assert!(said.contains("is not gone yet"), "{said}");
    for part in parts("pending") {
        let what = part["disk"].as_str().map_or(["--replica", OLD], |disk| ["--disk", disk]);
        let close = |who| [&["--as", who, "disposal", "close-lost"][..], &what, &["--reason", "主板损坏"]].concat();
        cluster.run_expecting_success(&close("legal"));
        cluster.run_expecting_failure(3, &close("legal"));
        cluster.run_expecting_success(&close("head"));
    }
    assert_eq!((parts("pending").len(), parts("lost").len()), (0, 2));
    for who in ["inspector", "unit-head"] {
        cluster.run_expecting_success(&sign(who));
    }
    let certificate = cluster.scratch_path("DSP-1.certificate").display().to_string();
    let fetch = ["disposal", "certificate", "DSP-1", "--to", &certificate];
    wait_for("the certificate", || cluster.run(&fetch).status.success());
    let verified = cluster.run_for_json(&["verify", &certificate, "--policy", &next_policy]);
    assert_eq!(
        (str_field(&verified[0], "trust"), verified[0]["disposed"].as_u64()),
        ("trusted", Some(1)),
        "{verified:#}"
    );
    let ran = cluster.run(&["verify", &certificate, "--policy", &first_policy]);
    assert!(!ran.status.success(), "the voters of before did not cosign it");

    // The logs begin after the disposal: a new node gets a snapshot, which voters signed of whom it has never heard.
    cluster.run_expecting_success(&["dev", "add-node", "--dir", &cluster.dir()]);
    wait_for("a snapshot for the new node", || log_of(&cluster, "n5").contains("snapshot installed"));
    wait_for("the new node", || role(&cluster, "n5") == "learner");
}

#[test]
fn who_missed_more_than_the_log_keeps_comes_back_while_another_voter_is_down() {
    let profile = profile_of_a_month();
    let profile = Some(profile.path().to_owned());
    let shape = Shape { nodes: 3, districts: 1, scheme: "1+1", profile, ..Shape::default() };
    let cluster = Cluster::start_new(BINARY, shape);
    let (_, item) = cluster.ingest_bytes("before", &seeded_random_bytes(300_000, 1));
    let (_, others) = cluster.leader_and_others();
    let [away, other] = &others[..] else { panic!("three voters") };
    cluster.run_dev_verb_on_nodes("kill", &[away]);
    // Both purge their logs past it.
    age_and_dispose(&cluster, str_field(&item, "item"), "DSP-1");
    wait_for("the erasure but on the node that is away", || {
        let pending = disposal_parts_in_state(&cluster, "DSP-1", "pending");
        pending.len() == 2 && pending.iter().all(|part| part["node"] == away.as_str())
    });

    cluster.run_dev_verb_on_nodes("kill", &[other]);
    cluster.run_dev_verb_on_nodes("start", &[away]);
    wait_for("a snapshot for the node that was away", || log_of(&cluster, away).contains("snapshot installed"));
    advance_clock_days(&cluster, "1");
    let (file, _) = cluster.ingest_bytes("after", &seeded_random_bytes(300_000, 2));
    cluster.run_expecting_success(&["verify", &file.display().to_string()]);
}

fn profile_of_a_month() -> tempfile::NamedTempFile {
    let profile = tempfile::Builder::new().suffix(".toml").tempfile().expect("a file");
    let short = include_str!("../../../../profiles/dev.toml").replace("months = 6", "months = 1");
    fs::write(profile.path(), short).expect("writes");
    profile
}

/// Lets the time of an item run out, and disposes of it.
fn age_and_dispose(cluster: &Cluster, item: &str, batch: &str) {
    advance_clock_days(cluster, "34");
    cluster.run_expecting_success(&["--as", "archivist", "disposal", "propose", "--item", item, "--basis", "到期鉴定"]);
    advance_clock_days(cluster, "8");
    for who in ["legal", "head"] {
        cluster.run_expecting_success(&["--as", who, "disposal", "approve", batch]);
    }
    let supervisors = ["--supervisor", "inspector", "--supervisor", "unit-head"];
    cluster.run_expecting_success(&[&["--as", "custodian", "disposal", "execute", batch], &supervisors[..]].concat());
}

/// What the disposal waits for, or has behind it.
fn disposal_parts_in_state(cluster: &Cluster, batch: &str, state: &str) -> Vec<Value> {
    let shown = cluster.run_for_json(&["disposal", "show", batch]);
    let parts = shown["parts"].as_array().expect("parts").clone();
    parts.into_iter().filter(|part| part["state"] == state).collect()
}

fn three_voters_and_a_spare_one(away: impl FnOnce(&Cluster)) -> Cluster {
    let shape = Shape { nodes: 3, districts: 1, scheme: "1+1", ..Shape::default() };
    let cluster = Cluster::start_new(BINARY, shape);
    away(&cluster);
    cluster.run_expecting_success(&["dev", "add-node", "--can-vote", "--dir", &cluster.dir()]);
    cluster
}

/// A cluster with its leader and the other two, of whom the first is away.
fn cluster_with_one_voter_killed() -> (Cluster, String, Vec<String>) {
    let mut roles = None;
    let cluster = three_voters_and_a_spare_one(|cluster| {
        let (leader, others) = cluster.leader_and_others();
        cluster.run_dev_verb_on_nodes("kill", &[&others[0]]);
        roles = Some((leader, others));
    });
    let (leader, others) = roles.expect("roles");
    (cluster, leader, others)
}

/// Two people give the vote of one node to the spare one.
fn replace_voter_with_spare(cluster: &Cluster, old: &str) {
    let words = ["cluster", "voter", "replace", old, NEW, "--reason", "a test"];
    wait_for("a spare node that could vote", || {
        cluster.run_for_json(&[&words[..], &["--dry-run"]].concat())["possible"] == true
    });
    let proposed = cluster.run_for_json(&words);
    cluster.approve_voter_change(str_field(&proposed, "proposal"));
}

fn is_settled(cluster: &Cluster) -> bool {
    cluster.run_for_json(&["cluster", "voter", "list"])[0]["state"] == "settled"
}

fn log_of(cluster: &Cluster, name: &str) -> String {
    let status = cluster.run_for_json(&["dev", "status", "--dir", &cluster.dir()]);
    let nodes = status["nodes"].as_array().expect("nodes");
    let node = nodes.iter().find(|node| node["name"] == name).expect("a node");
    fs::read_to_string(str_field(node, "log")).expect("a log")
}

/// Three nodes vote, then five in three districts, and then three again. Whoever votes decides, and receipts of all times verify.
#[test]
fn c3_voters_grow_to_five_over_the_districts_and_shrink_to_three() {
    let profile = profile_of_a_month();
    let profile = Some(profile.path().to_owned());
    let shape = Shape { nodes: 4, districts: 2, scheme: "1+1", profile, ..Shape::default() };
    let cluster = Cluster::start_new(BINARY, shape);
    let (first_file, first) = cluster.ingest_bytes("three", &seeded_random_bytes(300_000, 1));
    let resize = |count: &str, more: &[&str]| {
        let words = ["cluster", "voter", "resize", count, "--reason", "新增机房"];
        cluster.run_for_json(&[&words[..], more].concat())
    };
    let voters = |count: usize| {
        let status = cluster.run_for_json(&["cluster", "status"]);
        let nodes = status["nodes"].as_array().expect("nodes").clone();
        nodes.iter().filter(|node| node["raft_role"] != "learner").count() == count
    };
    let settle = |count: &str| {
        let number = str_field(&resize(count, &[]), "proposal").to_owned();
        cluster.approve_voter_change(&number);
        wait_for("the new voters", || is_settled(&cluster) && voters(count.parse().expect("a number")));
    };
    // n4 holds no keys of a voter, and there is no fifth node.
    assert_eq!(resize("5", &["--dry-run"])["possible"], false);
    for _ in 0..2 {
        cluster.run_expecting_success(&["dev", "add-node", "--can-vote", "--district", "d3", "--dir", &cluster.dir()]);
    }
    wait_for("nodes that could vote", || resize("5", &["--dry-run"])["possible"] == true);
    let planned = resize("5", &["--dry-run"]);
    assert_eq!(planned["voters_after"], serde_json::json!(["n1", "n2", "n3", "n5", "n6"]), "{planned:#}");
    assert_eq!(planned["decisive_district"], Value::Null, "no district holds a majority");
    settle("5");
    let erased = |item: &str, batch: &str| {
        age_and_dispose(&cluster, item, batch);
        wait_for("the erasure everywhere", || {
            let has_shards = |part: &Value| part["shards"].as_u64() > Some(0);
            let [pending, erased] = ["pending", "erased"].map(|state| disposal_parts_in_state(&cluster, batch, state));
            pending.is_empty() && erased.iter().any(has_shards)
        });
    };
    erased(str_field(&first, "item"), "DSP-1");
    let (second_file, second) = cluster.ingest_bytes("five", &seeded_random_bytes(300_000, 2));

    // Two of five may go.
    let (leader, _) = cluster.leader_and_others();
    let gone: Vec<_> = ["n1", "n5", "n6"].into_iter().filter(|name| *name != leader).take(2).collect();
    cluster.run_dev_verb_on_nodes("kill", &gone);
    advance_clock_days(&cluster, "1");
    cluster.run_dev_verb_on_nodes("start", &gone);
    wait_for("everybody again", || resize("3", &["--dry-run"])["possible"] == true);
    settle("3");
    let (third_file, _) = cluster.ingest_bytes("three-again", &seeded_random_bytes(300_000, 3));

    // All of it under the policy that people had from the beginning.
    for file in [first_file, second_file, third_file] {
        cluster.run_expecting_success(&["verify", &file.display().to_string()]);
    }
    // Every disk follows to the five and back to the three that it had pinned first, and takes their permit.
    erased(str_field(&second, "item"), "DSP-2");
}

#[test]
fn a_voter_that_came_later_and_was_wiped_does_not_vote_and_nothing_is_lost() {
    let cluster = three_voters_and_a_spare_one(|_| {});
    replace_voter_with_spare(&cluster, "n2");
    wait_for("the vote of the new node", || is_settled(&cluster) && role(&cluster, "n2") == "learner");
    cluster.run_dev_verb_on_nodes("kill", &["n2"]);
    cluster.run_dev_verb_on_nodes("stop", &["n3"]);
    let (file, _) = cluster.ingest_bytes("acknowledged", &seeded_random_bytes(300_000, 1));
    cluster.run_expecting_success(&["verify", &file.display().to_string()]);

    // n1 alone has it now, and is away. n3 and an empty n4 would be a majority.
    cluster.run_dev_verb_on_nodes("stop", &["n1", NEW]);
    fs::remove_dir_all(cluster.file_path(&format!("nodes/{NEW}/data"))).expect("wiped");
    fs::remove_file(cluster.file_path(&format!("nodes/{NEW}/keys/guard.cbor"))).expect("wiped");
    // The wiped node may have aborted before the command sees it run.
    let _ = cluster.run(&["dev", "start", "n3", NEW, "--dir", &cluster.dir()]);
    wait_for("a word of the wiped node", || log_of(&cluster, NEW).contains("n3 knows that it has taken part"));

    cluster.run_dev_verb_on_nodes("start", &["n1"]);
    assert_eq!(cluster.status()["items"], 1);
    let _ = cluster.ingest_bytes("after", &seeded_random_bytes(300_000, 2));
}

#[test]
fn the_leader_is_replaced_while_another_voter_is_away_and_may_go_when_that_is_settled() {
    let (cluster, _, others) = cluster_with_one_voter_killed();
    // Another may lead since the third went away and the spare one came.
    let (leader, rest) = cluster.leader_and_others();
    let stays = rest.iter().find(|name| **name != others[0]).expect("three voters");
    replace_voter_with_spare(&cluster, &leader);
    wait_for("the vote of the new node", || is_settled(&cluster));
    // Where no other could lead at that moment, it has made the change itself.
    let said = ["another voter is to lead: this one is replaced", "the voters of the group have changed"];
    let log = log_of(&cluster, &leader);
    assert!(
        said.iter().any(|said| log.contains(said)),
        "{leader} no longer led when it was replaced: nothing was tested"
    );
    cluster.run_dev_verb_on_nodes("kill", &[&leader]);
    advance_clock_days(&cluster, "1");

    // The one that was away knows neither the new voter nor its vote, and nobody else is there to tell it.
    cluster.run_dev_verb_on_nodes("kill", &[stays]);
    cluster.run_dev_verb_on_nodes("start", &[&others[0]]);
    advance_clock_days(&cluster, "1");
}

/// A cluster in the middle of a change of voters, with its leader, the voter that is away and the one that is replaced.
/// None if the change ended before it could be broken off.
fn cluster_in_mid_voter_change() -> Option<(Cluster, [String; 3])> {
    let (cluster, leader, others) = cluster_with_one_voter_killed();
    let [away, old] = &others[..] else { panic!("three voters") };
    let status = cluster.run_for_json(&["dev", "status", "--dir", &cluster.dir()]);
    let spare = status["nodes"].as_array().expect("nodes").iter().find(|node| node["name"] == NEW).expect("a node");
    let pid = spare["pid"].to_string();
    replace_voter_with_spare(&cluster, old);
    // Before the leader has looked: it finds the new node good, and then no majority of the new voters.
    assert!(Command::new("kill").args(["-KILL", &pid]).status().expect("runs").success());
    let context = cluster.file_path("context.toml");
    wait_for("a change without an end", || {
        cluster.probe_which_commands_succeed(&context, &[&["cluster", "status"]]) == [false]
    });
    // Without a majority it is also where the change was through before the new node was killed.
    let is_through = |name: &&String| log_of(&cluster, name).contains("the voters of the group have changed");
    (![&leader, old].iter().any(is_through)).then(|| (cluster, [leader.clone(), away.clone(), old.clone()]))
}

#[test]
fn a_change_of_voters_that_was_broken_off_is_finished_by_whoever_leads() {
    let broken_off = (0..4).find_map(|_| cluster_in_mid_voter_change());
    let (cluster, [leader, away, old]) = broken_off.expect("in four tries the change is broken off once");
    cluster.run_dev_verb_on_nodes("kill", &[&leader]);
    cluster.run_dev_verb_on_nodes("start", &[&leader, &away, NEW]);
    wait_for("the end of the change", || is_settled(&cluster) && role(&cluster, &old) == "learner");
}

#[test]
fn nodes_that_all_moved_find_each_other_and_tell_the_cluster() {
    let shape = Shape { nodes: 3, districts: 1, scheme: "1+1", ..Shape::default() };
    let cluster = Cluster::start_new(BINARY, shape);
    let names = cluster.node_names();
    let all: Vec<_> = names.iter().map(String::as_str).collect();
    cluster.run_dev_verb_on_nodes("stop", &all);
    let first = reserve_three_consecutive_ports([127, 0, 0, 1].into());
    let moved: Vec<_> = (first..first + 3).map(|port| format!("127.0.0.1:{port}")).collect();
    let entries: Vec<_> = names.iter().zip(&moved).map(|(name, address)| format!("{name} = {address:?}\n")).collect();
    let configure = |own: usize, entries: &str| {
        let path = cluster.file_path(&format!("nodes/{}/node.toml", names[own]));
        let mut config: toml::Table = fs::read_to_string(&path).expect("reads").parse().expect("TOML");
        config["listen"]["peer"] = moved[own].clone().into();
        config.insert("peer-addresses".to_owned(), entries.parse::<toml::Table>().expect("TOML").into());
        fs::write(&path, config.to_string()).expect("writes");
    };
    for own in 0..names.len() {
        configure(own, &entries.concat());
    }
    cluster.run_dev_verb_on_nodes("start", &all);
    advance_clock_days(&cluster, "1");

    // The cluster knows by then: each needs no more than its own.
    wait_for("new addresses of all members", || {
        let logs: String = names.iter().map(|name| log_of(&cluster, name)).collect();
        let is_said = |address: &String| {
            logs.lines().any(|line| line.contains("member is added or moved") && line.contains(address.as_str()))
        };
        moved.iter().all(is_said)
    });
    cluster.run_dev_verb_on_nodes("stop", &all);
    for (own, entry) in entries.iter().enumerate() {
        configure(own, entry);
    }
    cluster.run_dev_verb_on_nodes("start", &all);
    advance_clock_days(&cluster, "1");
}
