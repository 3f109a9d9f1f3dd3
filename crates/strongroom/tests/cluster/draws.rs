//! Draws for spot checks on a real cluster: what two voters gave survives the death of the leader between its commitment
//! and its share, nothing is drawn without that share, and the sample can be drawn again without any server.

use std::fs;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes};

use crate::BINARY;

const TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

fn str_field<'a>(value: &'a Value, name: &str) -> &'a str {
    value[name].as_str().unwrap_or_else(|| panic!("{name} of {value:#} is no text"))
}

fn json_strings(value: &Value) -> Vec<&str> {
    value.as_array().expect("a list").iter().map(|text| text.as_str().expect("a text")).collect()
}

fn show_draw(cluster: &Cluster, draw: &str) -> Value {
    cluster.run_for_json(&["draw", "show", draw])
}

/// Looks at a draw until it is so. A cluster that has no leader for a moment does not answer.
#[track_caller]
fn wait_for_draw(cluster: &Cluster, draw: &str, is_so: impl Fn(&Value) -> bool) -> Value {
    let start = Instant::now();
    loop {
        let answer = cluster.run(&["draw", "show", draw, "--output", "json"]);
        if let Ok(value) = serde_json::from_slice(&answer.stdout)
            && is_so(&value)
        {
            return value;
        }
        assert!(start.elapsed() < TIMEOUT, "it did not come about: {answer:?}");
        thread::sleep(POLL_INTERVAL);
    }
}

fn voters_with_field(draw: &Value, what: &str) -> Vec<String> {
    let voters = draw["voters"].as_array().expect("voters");
    voters.iter().filter(|voter| voter[what].is_string()).map(|voter| str_field(voter, "node").to_owned()).collect()
}

/// R-000-27, R-003-6d, C7.
#[test]
fn a_draw_survives_its_leader_and_waits_for_every_share_that_was_committed_to() {
    let shape = Shape::three_nodes();
    let cluster = Cluster::start_new(BINARY, shape);
    let items: Vec<_> = (0..5_u64)
        .map(|number| {
            let (_, item) = cluster.ingest_bytes(&format!("original-{number}"), &seeded_random_bytes(20_000, number));
            str_field(&item, "item").to_owned()
        })
        .collect();
    let period = ["--from", "2026-01-01T00:00:00+08:00", "--to", "2099-01-01T00:00:00+08:00"];
    let record = |more: &[&'static str]| [&["draw", "record", "--unit", "U1"], &period[..], more].concat();

    let counted = cluster.run_for_json(&record(&["--ratio", "30", "--dry-run"]));
    assert_eq!((counted["items"].as_u64(), counted["sample_size"].as_u64()), (Some(5), Some(2)), "{counted:#}");
    assert_eq!((str_field(&counted, "rule"), str_field(&counted, "role")), ("R-003-6d", "inspector"));
    let said = cluster.run_expecting_failure(3, &[&["--as", "head"], &record(&["--ratio", "30"])[..]].concat());
    assert!(said.contains("督察部门"), "{said}");
    cluster.run_expecting_failure(2, &record(&["--ratio", "0"]));

    // One voter is away, so the two others commit and wait for it.
    let leader = str_field(&cluster.status(), "leader").to_owned();
    let mut others = cluster.node_names();
    others.retain(|name| *name != leader);
    cluster.run_dev_verb_on_nodes("kill", &[&others[0]]);
    let draw = cluster.run_for_json(&record(&["--ratio", "30"]));
    assert_eq!((str_field(&draw, "draw"), str_field(&draw, "state")), ("DRAW-1", "committing"));
    let waiting = wait_for_draw(&cluster, "DRAW-1", |draw| voters_with_field(draw, "commitment").len() == 2);
    assert_eq!(
        (str_field(&waiting, "state"), json_strings(&waiting["missing"])),
        ("committing", vec![others[0].as_str()])
    );
    assert!(voters_with_field(&waiting, "share").is_empty(), "a share was shown before commitments stood: {waiting:#}");
    cluster.run_expecting_failure(3, &["draw", "export", "DRAW-1"]);

    // The leader dies after its commitment and before its share.
    cluster.run_dev_verb_on_nodes("kill", &[&leader]);
    cluster.run_dev_verb_on_nodes("start", &[&others[0]]);
    let waiting = wait_for_draw(&cluster, "DRAW-1", |draw| voters_with_field(draw, "share").len() == 2);
    assert_eq!((str_field(&waiting, "state"), json_strings(&waiting["missing"])), ("revealing", vec![leader.as_str()]));
    assert!(waiting["seed"].is_null() && json_strings(&waiting["sample"]).is_empty(), "{waiting:#}");
    cluster.run_expecting_success(&["cluster", "advance-clock", "--days", "1", "--reason", "a test"]);
    let waiting = wait_for_draw(&cluster, "DRAW-1", |draw| draw["state"] != "revealing");
    assert_eq!((str_field(&waiting, "state"), json_strings(&waiting["missing"])), ("overdue", vec![leader.as_str()]));

    // It has its share on disk, and shows it.
    cluster.run_dev_verb_on_nodes("start", &[&leader]);
    let completed = wait_for_draw(&cluster, "DRAW-1", |draw| draw["state"] == "completed");
    assert_eq!(voters_with_field(&completed, "share").len(), 3);
    let sample = json_strings(&completed["sample"]);
    assert!(sample.len() == 2 && sample.iter().all(|item| items.iter().any(|own| own == item)), "{sample:?}");

    let path = cluster.scratch_path("DRAW-1.draw").display().to_string();
    let start = Instant::now();
    while !cluster.run(&["draw", "export", "DRAW-1", "--to", &path]).status.success() {
        assert!(start.elapsed() < TIMEOUT, "there is no proof of the draw");
        thread::sleep(POLL_INTERVAL);
    }
    let online = cluster.run_for_json(&["draw", "verify", "DRAW-1"]);
    assert_eq!(
        (str_field(&online, "trust"), json_strings(&online["sample"])),
        ("trusted", sample.clone()),
        "{online:#}"
    );

    // A repetition gives a reason and is marked, and its shares are drawn anew.
    let said = cluster.run_expecting_failure(2, &record(&["--ratio", "30"]));
    assert!(said.contains("DRAW-1 (completed)"), "{said}");
    let again = cluster.run_for_json(&record(&["--ratio", "30", "--reason", "复查"]));
    assert_eq!((str_field(&again, "draw"), str_field(&again, "repeats")), ("DRAW-2", "DRAW-1"));
    let again = wait_for_draw(&cluster, "DRAW-2", |draw| draw["state"] == "completed");
    assert_ne!(str_field(&again, "seed"), str_field(&completed, "seed"));
    assert_eq!(str_field(&show_draw(&cluster, "DRAW-1"), "seed"), str_field(&completed, "seed"));
    let listed = cluster.run_for_json(&["draw", "list"]);
    assert_eq!(
        listed.as_array().expect("draws").iter().map(|draw| str_field(draw, "draw")).collect::<Vec<_>>(),
        ["DRAW-2", "DRAW-1"]
    );

    let complained = ["inspection", "target", "--item", &items[0], "--complaint", "12345-7", "--reason", "投诉"];
    cluster.run_expecting_success(&complained);
    let targets = cluster.run_for_json(&["inspection", "list"]);
    assert_eq!(
        (str_field(&targets[0], "way"), json_strings(&targets[0]["items"])),
        ("targeted", vec![items[0].as_str()])
    );

    // Without any server: the same sample from the records alone, and no other passes for it.
    let policy = cluster.file_path("policy.tlog-policy").display().to_string();
    let mut names = cluster.node_names();
    names.retain(|name| *name != leader);
    cluster
        .run_dev_verb_on_nodes("kill", &names.iter().map(String::as_str).chain([leader.as_str()]).collect::<Vec<_>>());
    let offline = cluster.run_for_json(&["draw", "verify", &path, "--policy", &policy]);
    assert_eq!((str_field(&offline, "trust"), json_strings(&offline["sample"])), ("trusted", sample.clone()));
    assert_eq!(str_field(&offline, "seed"), str_field(&completed, "seed"));
    let folder = std::path::Path::new(&path).parent().expect("a folder").join("proofs");
    fs::create_dir(&folder).and_then(|()| fs::copy(&path, folder.join("DRAW-1.draw"))).expect("copies");
    for given in [path.clone(), folder.display().to_string()] {
        assert_eq!(cluster.run_for_json(&["verify", &given, "--policy", &policy])[0]["sample"], offline["sample"]);
    }
    let proof = fs::read_to_string(&path).expect("reads");
    let other = sample[0].replace(&sample[0][..2], if sample[0].starts_with("00") { "01" } else { "00" });
    fs::write(&path, proof.replace(sample[0], &other)).expect("writes");
    for command in [&["draw", "verify"][..], &["verify"]] {
        let checked = cluster.run(&[command, &[&path, "--output", "json"]].concat());
        assert!(!checked.status.success(), "another item passed for one that was drawn");
        assert!(String::from_utf8_lossy(&checked.stdout).contains(r#""answer": "invalid""#), "{checked:?}");
    }
}
