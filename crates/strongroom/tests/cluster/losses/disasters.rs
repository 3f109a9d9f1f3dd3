//! The runbooks after a fire and after a restore from a backup, with the commands of `docs/operate/restore.md`.

use std::fs;

use serde_json::json;
use strongroom_testkit::{Cluster, Shape, wait_for};

use super::{EXECUTE, Film, add_node, approve_disposal, burn, concerns, hold, listed, sorted, text};
use crate::BINARY;
use crate::coming_back::{Machines, Step, lose_metadata, play, steps, voters};

pub(super) const ALL: [&str; 6] = ["n1", "n2", "n3", "n4", "n5", "n6"];

/// Loses all metadata, and restores the backup that is on the stick.
pub(super) fn restore_backup(cluster: &Cluster, machines: &Machines<'_>) {
    let names = cluster.names();
    restore_backup_on(cluster, machines, &names.iter().map(String::as_str).collect::<Vec<_>>());
    super::media::wait_for_answers(cluster);
}

/// The same, where only these machines are left.
pub(crate) fn restore_backup_on(cluster: &Cluster, machines: &Machines<'_>, all: &[&str]) {
    lose_metadata(machines, all);
    for Step { place, commands } in steps("All metadata is gone") {
        match &place[..2] {
            "1." | "4." => all.iter().for_each(|machine| machines.done(machine, &commands)),
            "2." => machines.done("n1", &commands),
            "3." => ["ops", "security"].iter().for_each(|person| machines.at_desk(person, &commands)),
            _ => {}
        }
    }
    wait_for("three new voters", || voters(cluster).len() == 3);
}

/// The last step of that runbook.
pub(super) fn adopt_what_moved(cluster: &Cluster) {
    wait_for("the search", || cluster.json(&["cluster", "orphans"])["waiting_nodes"] == json!([]));
    if cluster.json(&["cluster", "orphans"])["slots"] != json!([]) {
        for person in ["ops", "security"] {
            cluster.done(&["--as", person, "cluster", "orphans", "adopt", "--reason", "moved"]);
        }
    }
}

#[test]
fn c4_a_restore_that_loses_a_hold_erases_nothing_until_both_offices_have_signed() {
    let cluster = Cluster::up(BINARY, Shape::four());
    let machines = Machines::of(&cluster);
    let [held, due] = ["held", "due"].map(|name| Film::ingest(&cluster, name, 30_000));
    approve_disposal(&cluster, &[&held, &due]);
    let request = cluster.submit(&held.item);
    cluster.done(&["--as", "approver", "request", "approve", &request]);
    machines.done("desk", "strongroom backup write \"$STICK/backup\"");
    hold(&cluster, &held);
    restore_backup(&cluster, &machines);

    assert!(cluster.refused(3, &EXECUTE).contains("disposal is frozen"));
    cluster.refused(3, &["--as", "legal", "disposal", "approve", "DSP-1"]);
    assert_eq!(cluster.json(&["disposal", "show", "DSP-1"])["state"], "proposed");
    assert_eq!(cluster.json(&["request", "show", &request])["state"], "revoked");
    assert!(concerns(&cluster).contains("disposal is frozen"));
    assert!(!cluster.json(&["--as", "custodian", "inbox"]).to_string().contains("DSP-1"));
    assert!(cluster.json(&["--as", "head", "inbox"]).to_string().contains("resume-disposal"));

    hold(&cluster, &held);
    let resume = |person| ["--as", person, "disposal", "resume", "--reason", "compared with the paper register"];
    cluster.refused(3, &resume("ops"));
    let first = cluster.run(&[&resume("legal")[..], &["--output", "json"]].concat());
    let said = String::from_utf8_lossy(&first.stderr);
    assert!(said.contains("once every office") && said.contains("it can be viewed without a request"), "{said}");
    assert_eq!(serde_json::from_slice::<serde_json::Value>(&first.stdout).expect("JSON")["frozen"], true);
    cluster.refused(3, &resume("legal"));
    assert_eq!(cluster.json(&resume("head"))["frozen"], false);
    cluster.refused(3, &EXECUTE);
    for person in ["legal", "head"] {
        cluster.done(&["--as", person, "disposal", "approve", "DSP-1"]);
    }
    // Where a node had metadata left, the restore has set it aside, with the same keys.
    fs::create_dir(cluster.file("nodes/n2/data/meta-before-restore")).expect("a folder");
    cluster.done(&EXECUTE);
    wait_for("the warning", || concerns(&cluster).contains("meta-before-"));
    assert_ne!(cluster.json(&["disposal", "show", "DSP-1"])["execution"]["replicas_pending"], 0);
    super::system(&["sh", "-c", "rm -r \"$0\"/nodes/*/data/meta-before-*", &cluster.dir()]);
    super::wait_until_erased(&cluster);
    assert!(held.is_readable(&cluster));
    cluster.refused(3, &["item", "show", &due.item]);

    // One published file verifies the receipts from before and after the restore, and the newest policy alone does not.
    let after = Film::ingest(&cluster, "after", 9);
    let history = cluster.run(&["ledger", "policy", "--history"]);
    let (all, newest) = (cluster.path("history.tlog-policy"), cluster.path("newest.tlog-policy"));
    fs::write(&all, &history.stdout).expect("writes");
    fs::write(&newest, String::from_utf8_lossy(&history.stdout).rsplit("\n\n").next().expect("a policy"))
        .expect("writes");
    cluster.done(&["verify", &text(&held.file), &text(&after.file), "--policy", &text(&all)]);
    assert!(!cluster.run(&["verify", &text(&held.file), "--policy", &text(&newest)]).status.success());
    // An auditor comes to the same rows from the records alone.
    pass_an_audit(&cluster, &text(&newest));
}

fn pass_an_audit(cluster: &Cluster, policy: &str) {
    super::pass_days(cluster, "1");
    let (export, rows) = (text(&cluster.path("records.jsonl")), text(&cluster.path("rows.jsonl")));
    let context = fs::read_to_string(cluster.file("context.toml")).expect("reads");
    let own = cluster.file("audit.toml");
    fs::write(&own, context.replace("\"policy.tlog-policy\"", &format!("\"{policy}\""))).expect("writes");
    // With the newest policy in the context, the first one is proved by the ledger.
    let history = cluster.run_in(&own, &["ledger", "policy", "--history"]);
    assert_eq!(history.stdout, fs::read(cluster.path("history.tlog-policy")).expect("reads"), "{history:?}");
    wait_for("the audit", || {
        let rows_then_records = [&["ledger", "rows", "--to", &rows][..], &["ledger", "export", "--to", &export]];
        let recompute = ["ledger", "recompute", &export, "--rows", &rows, "--policy", policy];
        [&export, &rows].into_iter().for_each(|file| drop(fs::remove_file(file)));
        rows_then_records.into_iter().chain([&recompute[..]]).all(|words| {
            let ran = cluster.run_in(&own, words);
            ran.status.success()
        })
    });
}

#[test]
fn g1_two_districts_are_gone() {
    let cluster = Cluster::up(BINARY, Shape::default());
    let machines = Machines::of(&cluster);
    let films = [("burnt", 6_000_000), ("held", 5_000_000), ("copied", 5_000_000), ("small", 2000)];
    let [burnt, held, copied, small] = films.map(|(name, size)| Film::ingest(&cluster, name, size));
    hold(&cluster, &held);
    cluster.wait_until_repaired();
    fs::create_dir_all(cluster.path("stick/copies")).expect("a folder");
    fs::write(cluster.path("stick/copies/0001.mp4"), &copied.content).expect("writes");
    burn(&cluster, &["n1", "n4", "n2", "n5"]);

    play(&machines, "All voters but one are gone", &["n3", "n6"]);
    for Step { place, commands } in steps("Two districts are gone") {
        // A step that waits for the cluster is repeated, as the page says.
        let at = |person: &str| wait_for(&place, || machines.try_at_desk(person, &commands).status.success());
        match place.as_str() {
            "1. An operator" => at("ops"),
            "2. An operator, once the new machines have joined" => {
                ["d1", "d2", "d1", "d2"].iter().for_each(|district| add_node(&cluster, district));
                at("ops");
                let proposal = cluster.json(&["cluster", "voter", "list"])[0]["record"].to_string();
                cluster.done(&["--as", "security", "cluster", "voter", "approve", proposal.trim_matches('"')]);
                wait_for("three voters", || voters(&cluster).len() == 3);
            }
            "3. The legal office" => {
                wait_for("the marks", || listed(&cluster, &[]) == sorted([&burnt, &held, &copied]));
                assert_eq!(cluster.status()["lost_items"], json!(sorted([&burnt, &held, &copied])));
                at("legal");
                let list = fs::read_to_string(cluster.path("stick/lost.csv")).expect("the list");
                let line = list.lines().find(|line| line.contains(&held.item)).expect("it is listed");
                assert!(line.contains("appeal") && line.contains("U1") && !list.contains(&small.item), "{list}");
            }
            "4. A custodian" => at("custodian"),
            "5. Legal, and then the head" => {
                cluster.refused(3, &["cluster", "remove", "n4", "--reason", "burnt"]);
                ["legal", "head"].into_iter().for_each(at);
            }
            "6. An operator" => at("ops"),
            other => panic!("the page has a step that this test does not know: {other}"),
        }
    }
    wait_for("a healthy cluster", || cluster.status()["concerns"].as_array().is_none_or(Vec::is_empty));
    cluster.done(&["cluster", "ok-to-stop", "n7", "--wait", "2m"]);
    assert_eq!((listed(&cluster, &[]).len(), listed(&cluster, &["--written-off"])), (0, sorted([&burnt, &held])));
    assert!(copied.is_readable(&cluster) && small.is_readable(&cluster) && !held.is_readable(&cluster));
    let history = cluster.json(&["item", "history", &held.item]).to_string();
    assert_eq!(history.matches("\"loss.write-off\"").count(), 2, "{history}");

    let left = ["n3", "n6", "n7", "n8", "n9", "n10"];
    cluster.on("stop", &left);
    let folders = left.map(|node| text(&cluster.file(&format!("nodes/{node}"))));
    let report = cluster.json(&[&["fsck"][..], &folders.each_ref().map(String::as_str)].concat());
    assert_eq!(report["written_off_items"], json!(sorted([&burnt, &held])));
}
