//! A disposal on a real cluster: refused while it must be, then done by two offices, on every disk, with a
//! certificate that verifies offline. A node that was away erases before the batch can be closed.
//!
//! Months pass by the clock of a trial cluster.

use std::fs;

use serde_json::Value;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};

use crate::{BINARY, losses::read_node_log};

/// The development profile with the shortest floor that there can be.
fn profile_with_shortest_floor() -> tempfile::NamedTempFile {
    let text = include_str!("../../../../profiles/dev.toml").replace("months = 6", "months = 1");
    let file = tempfile::Builder::new().suffix(".toml").tempfile().expect("a file");
    fs::write(file.path(), text).expect("writes");
    file
}

fn str_field<'a>(value: &'a Value, name: &str) -> &'a str {
    value[name].as_str().expect("a text")
}

fn advance_clock_days(cluster: &Cluster, days: &str) {
    cluster.run_expecting_success(&["cluster", "advance-clock", "--days", days, "--reason", "a test"]);
}

fn show_first_disposal(cluster: &Cluster) -> Value {
    cluster.run_for_json(&["disposal", "show", "DSP-1"])
}

fn pending_part_count(cluster: &Cluster) -> usize {
    let shown = show_first_disposal(cluster);
    shown["parts"].as_array().expect("parts").iter().filter(|part| part["state"] == "pending").count()
}

/// G2: a period that ended makes an item eligible; people dispose of it.
#[test]
fn an_item_is_disposed_of_only_when_it_may_be_and_then_everywhere() {
    let profile = profile_with_shortest_floor();
    let shape = Shape { profile: Some(profile.path().to_owned()), ..Shape::four_nodes() };
    let cluster = Cluster::start_new(BINARY, shape);
    let (_, gone) = cluster.ingest_onto_all_nodes("gone", 6 << 20, 1);
    let (kept_file, kept) = cluster.ingest_bytes("kept", &seeded_random_bytes(100_000, 2));
    let (gone, kept) = (str_field(&gone, "item"), str_field(&kept, "item"));
    let propose =
        |item| vec!["--as", "archivist", "disposal", "propose", "--item", item, "--basis", "retention has run out"];

    let said = cluster.run_expecting_failure(3, &propose(gone));
    assert!(said.contains("is kept: profile dev@1"), "{said}");
    let planned = cluster.run_for_json(&[&propose(gone)[..], &["--dry-run"]].concat());
    assert_eq!(
        (planned[0]["eligible"].as_bool(), str_field(&planned[0]["verdict"], "reason")),
        (Some(false), "RETENTION_ACTIVE")
    );

    advance_clock_days(&cluster, "34");
    let planned = cluster.run_for_json(&[&propose(gone)[..], &["--dry-run"]].concat());
    assert_eq!(planned[0]["eligible"], true, "{planned:#}");
    let batch = cluster.run_for_json(&propose(gone));
    assert_eq!((str_field(&batch, "batch"), str_field(&batch, "state")), ("DSP-1", "proposed"));
    let approve = |who| vec!["--as", who, "disposal", "approve", "DSP-1"];
    let said = cluster.run_expecting_failure(3, &approve("legal"));
    assert!(said.contains("waits for objections"), "{said}");

    advance_clock_days(&cluster, "8");
    let execute =
        ["--as", "custodian", "disposal", "execute", "DSP-1", "--supervisor", "inspector", "--supervisor", "unit-head"];
    cluster.run_expecting_failure(3, &execute);
    cluster.run_expecting_success(&approve("legal"));
    cluster.run_expecting_success(&approve("head"));
    let backups = cluster.scratch_path("backups").display().to_string();
    cluster.run_expecting_success(&["backup", "write", &backups]);
    cluster.run_dev_verb_on_nodes("kill", &["n4"]);
    cluster.run_expecting_success(&execute);
    let said = cluster.run_expecting_failure(3, &["item", "show", gone]);
    assert!(said.contains("is already disposed of"), "{said}");

    // Everybody else erases; the node that is away is waited for, its disk and its replica.
    wait_for("the erasure on the three nodes that run", || pending_part_count(&cluster) <= 2);
    let sign = |who| vec!["--as", who, "disposal", "sign", "DSP-1"];
    let said = cluster.run_expecting_failure(3, &sign("inspector"));
    assert!(said.contains("is not gone yet"), "{said}");
    cluster.run_expecting_failure(3, &["disposal", "certificate", "DSP-1"]);
    cluster.run_dev_verb_on_nodes("start", &["n4"]);
    wait_for("the erasure on the node that was away", || pending_part_count(&cluster) == 0);
    let erased: u64 = show_first_disposal(&cluster)["parts"]
        .as_array()
        .expect("parts")
        .iter()
        .filter_map(|part| part["shards"].as_u64())
        .sum();
    assert_eq!(erased, 8, "two chunks of four shards each");

    cluster.run_expecting_success(&sign("inspector"));
    cluster.run_expecting_success(&sign("unit-head"));
    assert_eq!(str_field(&show_first_disposal(&cluster), "state"), "closed");
    let path = cluster.scratch_path("DSP-1.certificate").display().to_string();
    let fetch = ["disposal", "certificate", "DSP-1", "--to", &path];
    wait_for("the certificate", || cluster.run(&fetch).status.success());
    let verified = cluster.run_for_json(&["verify", &path]);
    let verdict = &verified[0];
    assert_eq!((str_field(verdict, "kind"), str_field(verdict, "trust")), ("certificate", "trusted"), "{verdict:#}");
    assert_eq!((verdict["disposed"].as_u64(), verdict["replicas_clean"].as_u64()), (Some(1), Some(4)));
    assert!(str_field(verdict, "backups").contains(&backups), "a backup still holds the key: {verdict:#}");
    let mut forged = fs::read_to_string(&path).expect("reads");
    forged = forged.replace("retention has run out", "retention had run out");
    fs::write(&path, forged).expect("writes");
    assert!(!cluster.run(&["verify", &path]).status.success(), "a forged basis was taken");

    let copied = cluster.request_approve_and_copy_out(kept, "out");
    assert_eq!(fs::read(copied).expect("reads"), fs::read(kept_file).expect("reads"), "the other item is whole");
}

#[test]
fn a_disk_that_hangs_keeps_no_other_disk_of_its_node_from_erasing() {
    let profile = profile_with_shortest_floor();
    let shape = Shape { nodes: 3, scheme: "2+1", profile: Some(profile.path().to_owned()), ..Shape::default() };
    let cluster = Cluster::start_new(BINARY, shape);
    let (_, item) = cluster.ingest_bytes("gone", &seeded_random_bytes(50_000, 1));
    let [config, folder] =
        ["node.toml", "disk1"].map(|name| cluster.file_path(&format!("nodes/n2/{name}")).display().to_string());
    let added = cluster.run_for_json(&["node", "add-disk", &folder, "--config", &config]);
    wait_for("the second disk", || cluster.status().to_string().contains(str_field(&added, "disk")));
    // Opening a pipe that nobody reads never ends, as a write to a dying disk may not.
    let pipe = cluster.file_path("nodes/n2/disk0/strongroom-trust.cbor.tmp");
    wait_for("a pipe", || std::process::Command::new("mkfifo").arg(&pipe).status().expect("runs").success());

    let say = |line: &str| cluster.run_expecting_success(&line.split(' ').collect::<Vec<_>>());
    advance_clock_days(&cluster, "34");
    say(&format!("--as archivist disposal propose --item {} --basis 到期", str_field(&item, "item")));
    advance_clock_days(&cluster, "8");
    say("--as legal disposal approve DSP-1");
    say("--as head disposal approve DSP-1");
    say("--as custodian disposal execute DSP-1 --supervisor inspector --supervisor unit-head");
    wait_for("the erasure everywhere else", || pending_part_count(&cluster) == 1);
    wait_for("the second disk, which is not awaited", || {
        read_node_log(&cluster, "n2").contains("an order to erase was followed")
    });
    crate::losses::media::wait_for_concern(&cluster, "DISK_HANGS");
    cluster.run_dev_verb_on_nodes("kill", &["n2"]);
    fs::remove_file(&pipe).expect("is there");
    cluster.run_dev_verb_on_nodes("start", &["n2"]);
    wait_for("the erasure on the disk that hung", || pending_part_count(&cluster) == 0);
}

#[test]
fn a_series_of_more_than_a_batch_takes_six_acts_and_spares_what_is_held_meanwhile() {
    let profile = profile_with_shortest_floor();
    let shape = Shape { nodes: 3, scheme: "2+1", profile: Some(profile.path().to_owned()), ..Shape::default() };
    let cluster = Cluster::start_new(BINARY, shape);
    let say = |line: &str| cluster.run_for_json(&line.split(' ').collect::<Vec<_>>());
    let [photos, list, certificates] =
        ["photos", "list", "certificates"].map(|name| cluster.scratch_path(name).display().to_string());
    fs::create_dir(&photos).expect("a folder");
    (0..1001).for_each(|number| {
        fs::write(format!("{photos}/{number}.jpg"), seeded_random_bytes(100, number)).expect("writes")
    });
    let sealed = say(&format!("ingest {photos} --device D1 --unit U1 --recorded-start 2026-03-01T09:00:00"));
    advance_clock_days(&cluster, "34");
    let series = say("--as archivist disposal propose --due --unit U1 --basis 到期");
    assert_eq!((series["item_count"].as_u64(), series["batch_count"].as_u64()), (Some(1001), Some(5)), "{series:#}");
    let written = say(&format!("--as legal disposal items DSP-1 --to {list}"));
    assert_eq!((&written["sha256"], written["items"].as_u64()), (&series["list_sha256"], Some(1001)));
    advance_clock_days(&cluster, "8");
    say("--as legal disposal approve DSP-1");
    say("--as head disposal approve DSP-1");
    let first = &fs::read_to_string(&list).expect("reads")[..200];
    let held =
        sealed.as_array().expect("items").iter().map(|one| str_field(one, "item")).find(|item| first.contains(item));
    let held = held.expect("the list names items");
    say(&format!("--as legal hold place H1 --item {held} --authority 市司法局 --document 15号 --reason 复议"));
    let before = say("--as custodian disposal show DSP-2");
    let kept: Vec<_> = before["items"].as_array().expect("items").iter().filter(|one| !one["kept"].is_null()).collect();
    assert!(matches!(kept[..], [one] if one["item"] == held && one["kept"]["reason"] == "HOLD_ACTIVE"), "{kept:?}");
    say("--as custodian disposal execute DSP-1 --supervisor inspector --supervisor unit-head");
    wait_for("the erasure", || cluster.run(&["--as", "inspector", "disposal", "sign", "DSP-1"]).status.success());
    let closed = say("--as unit-head disposal sign DSP-1");
    assert_eq!((str_field(&closed, "state"), closed["execution"]["disposed"].as_u64()), ("closed", Some(1000)));
    let parts = say("disposal show DSP-1")["parts"].as_array().expect("parts").clone();
    let shards: u64 = parts.iter().filter_map(|part| part["shards"].as_u64()).sum();
    assert!(shards >= 2000, "the disks count the two copies of every batch's items: {parts:?}");
    for node in cluster.node_names() {
        assert_eq!(
            read_node_log(&cluster, &node).matches("keys of a disposed batch are forgotten").count(),
            1,
            "{node}"
        );
    }
    wait_for("the certificates", || {
        cluster.run(&["disposal", "certificate", "DSP-1", "--to", &certificates]).status.success()
    });
    let paper = cluster.scratch_path("paper");
    say(&format!("--as archivist form fill disposal-certificate DSP-2 --draft --no-pdf --to {}", paper.display()));
    let printed = fs::read_dir(paper).expect("lists").map(|file| fs::read_to_string(file.expect("a file").path()));
    assert!(
        printed.flatten().any(|text| text.contains("各批次的合计")),
        "a batch's paper has the counts of its series"
    );
    let verified = say(&format!("verify {certificates}"));
    assert_eq!([0, 1, 2, 3, 4].map(|index| verified[index]["disposed"].as_u64()), [249, 250, 250, 250, 1].map(Some));
    assert_eq!(fs::read(cluster.request_approve_and_copy_out(held, "out")).expect("reads").len(), 100);
}
