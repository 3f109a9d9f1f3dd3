//! The runbooks after a fire and after a restore from a backup, with the commands of `docs/operate/restore.md`.

use std::fs;

use serde_json::json;
use strongroom_testkit::{Cluster, Shape, wait_for};

use super::{
    EXECUTE, Film, add_node, age_and_approve_disposal, concerns, kill_and_wipe_nodes, listed_lost_items, path_string,
    place_hold, sorted_item_ids,
};
use crate::BINARY;
use crate::coming_back::{Machines, Step, delete_node_metadata, parse_runbook_steps, play_runbook, voters};

pub(super) const ALL: [&str; 6] = ["n1", "n2", "n3", "n4", "n5", "n6"];

/// Loses all metadata, and restores the backup that is on the stick.
pub(super) fn wipe_metadata_and_restore_backup(cluster: &Cluster, machines: &Machines<'_>) {
    let names = cluster.node_names();
    wipe_and_restore_backup_on(cluster, machines, &names.iter().map(String::as_str).collect::<Vec<_>>());
    super::media::wait_for_disks_after_restore(cluster);
}

/// The same, where only these machines are left.
pub(crate) fn wipe_and_restore_backup_on(cluster: &Cluster, machines: &Machines<'_>, all: &[&str]) {
    delete_node_metadata(machines, all);
    for Step { place, commands } in parse_runbook_steps("All metadata is gone") {
        match &place[..2] {
            "1." | "4." => all.iter().for_each(|machine| machines.run_expecting_success(machine, &commands)),
            "2." => machines.run_expecting_success("n1", &commands),
            "3." => ["ops", "security"].iter().for_each(|person| machines.run_as_person(person, &commands)),
            _ => {}
        }
    }
    wait_for("three new voters", || voters(cluster).len() == 3);
}

/// The last step of that runbook.
pub(super) fn adopt_what_moved(cluster: &Cluster) {
    wait_for("the search", || cluster.run_for_json(&["cluster", "orphans"])["waiting_nodes"] == json!([]));
    if cluster.run_for_json(&["cluster", "orphans"])["slots"] != json!([]) {
        for person in ["ops", "security"] {
            cluster.run_expecting_success(&["--as", person, "cluster", "orphans", "adopt", "--reason", "moved"]);
        }
    }
}

#[test]
fn c4_a_restore_that_loses_a_hold_erases_nothing_until_both_offices_have_signed() {
    let cluster = Cluster::start_new(BINARY, Shape::four_nodes());
    let machines = Machines::set_up(&cluster);
    let [held, due] = ["held", "due"].map(|name| Film::ingest(&cluster, name, 30_000));
    age_and_approve_disposal(&cluster, &[&held, &due]);
    let request = cluster.submit_copy_request(&held.item);
    cluster.run_expecting_success(&["--as", "approver", "request", "approve", &request]);
    machines.run_expecting_success("desk", "strongroom backup write \"$STICK/backup\"");
    place_hold(&cluster, &held);
    wipe_metadata_and_restore_backup(&cluster, &machines);

    assert!(cluster.run_expecting_failure(3, &EXECUTE).contains("disposal is frozen"));
    cluster.run_expecting_failure(3, &["--as", "legal", "disposal", "approve", "DSP-1"]);
    assert_eq!(cluster.run_for_json(&["disposal", "show", "DSP-1"])["state"], "proposed");
    assert_eq!(cluster.run_for_json(&["request", "show", &request])["state"], "revoked");
    assert!(concerns(&cluster).contains("disposal is frozen"));
    assert!(!cluster.run_for_json(&["--as", "custodian", "inbox"]).to_string().contains("DSP-1"));
    assert!(cluster.run_for_json(&["--as", "head", "inbox"]).to_string().contains("resume-disposal"));

    place_hold(&cluster, &held);
    let resume = |person| ["--as", person, "disposal", "resume", "--reason", "compared with the paper register"];
    cluster.run_expecting_failure(3, &resume("ops"));
    let first = cluster.run(&[&resume("legal")[..], &["--output", "json"]].concat());
    let said = String::from_utf8_lossy(&first.stderr);
    assert!(said.contains("once every office") && said.contains("it can be viewed without a request"), "{said}");
    assert_eq!(serde_json::from_slice::<serde_json::Value>(&first.stdout).expect("JSON")["frozen"], true);
    cluster.run_expecting_failure(3, &resume("legal"));
    assert_eq!(cluster.run_for_json(&resume("head"))["frozen"], false);
    cluster.run_expecting_failure(3, &EXECUTE);
    for person in ["legal", "head"] {
        cluster.run_expecting_success(&["--as", person, "disposal", "approve", "DSP-1"]);
    }
    // Where a node had metadata left, the restore has set it aside, with the same keys.
    fs::create_dir(cluster.file_path("nodes/n2/data/meta-before-restore")).expect("a folder");
    cluster.run_expecting_success(&EXECUTE);
    wait_for("the warning", || concerns(&cluster).contains("meta-before-"));
    assert_ne!(cluster.run_for_json(&["disposal", "show", "DSP-1"])["execution"]["replicas_pending"], 0);
    super::run_program(&["sh", "-c", "rm -r \"$0\"/nodes/*/data/meta-before-*", &cluster.dir()]);
    super::wait_until_erased(&cluster);
    assert!(held.is_readable(&cluster));
    cluster.run_expecting_failure(3, &["item", "show", &due.item]);

    // One published file verifies the receipts from before and after the restore, and the newest policy alone does not.
    let after = Film::ingest(&cluster, "after", 9);
    let history = cluster.run(&["ledger", "policy", "--history"]);
    let (all, newest) = (cluster.scratch_path("history.tlog-policy"), cluster.scratch_path("newest.tlog-policy"));
    fs::write(&all, &history.stdout).expect("writes");
    fs::write(&newest, String::from_utf8_lossy(&history.stdout).rsplit("\n\n").next().expect("a policy"))
        .expect("writes");
    cluster.run_expecting_success(&[
        "verify",
        &path_string(&held.file),
        &path_string(&after.file),
        "--policy",
        &path_string(&all),
    ]);
    assert!(!cluster.run(&["verify", &path_string(&held.file), "--policy", &path_string(&newest)]).status.success());
    // An auditor comes to the same rows from the records alone.
    pass_an_audit(&cluster, &path_string(&newest));
}

fn pass_an_audit(cluster: &Cluster, policy: &str) {
    super::pass_days(cluster, "1");
    let (export, rows) =
        (path_string(&cluster.scratch_path("records.jsonl")), path_string(&cluster.scratch_path("rows.jsonl")));
    let context = fs::read_to_string(cluster.file_path("context.toml")).expect("reads");
    let own = cluster.file_path("audit.toml");
    fs::write(&own, context.replace("\"policy.tlog-policy\"", &format!("\"{policy}\""))).expect("writes");
    // With the newest policy in the context, the first one is proved by the ledger.
    let history = cluster.run_with_context(&own, &["ledger", "policy", "--history"]);
    assert_eq!(history.stdout, fs::read(cluster.scratch_path("history.tlog-policy")).expect("reads"), "{history:?}");
    wait_for("the audit", || {
        let rows_then_records = [&["ledger", "rows", "--to", &rows][..], &["ledger", "export", "--to", &export]];
        let recompute = ["ledger", "recompute", &export, "--rows", &rows, "--policy", policy];
        [&export, &rows].into_iter().for_each(|file| drop(fs::remove_file(file)));
        rows_then_records.into_iter().chain([&recompute[..]]).all(|words| {
            let ran = cluster.run_with_context(&own, words);
            ran.status.success()
        })
    });
}

#[test]
fn g1_two_districts_are_gone() {
    let cluster = Cluster::start_new(BINARY, Shape::default());
    let machines = Machines::set_up(&cluster);
    let films = [("burnt", 6_000_000), ("held", 5_000_000), ("copied", 5_000_000), ("small", 2000)];
    let [burnt, held, copied, small] = films.map(|(name, size)| Film::ingest(&cluster, name, size));
    place_hold(&cluster, &held);
    cluster.wait_until_repaired();
    fs::create_dir_all(cluster.scratch_path("stick/copies")).expect("a folder");
    fs::write(cluster.scratch_path("stick/copies/0001.mp4"), &copied.content).expect("writes");
    kill_and_wipe_nodes(&cluster, &["n1", "n4", "n2", "n5"]);

    play_runbook(&machines, "All voters but one are gone", &["n3", "n6"]);
    for Step { place, commands } in parse_runbook_steps("Two districts are gone") {
        // A step that waits for the cluster is repeated, as the page says.
        let at = |person: &str| wait_for(&place, || machines.try_run_as_person(person, &commands).status.success());
        match place.as_str() {
            "1. An operator" => at("ops"),
            "2. An operator, once the new machines have joined" => {
                ["d1", "d2", "d1", "d2"].iter().for_each(|district| add_node(&cluster, district));
                at("ops");
                let proposal = cluster.run_for_json(&["cluster", "voter", "list"])[0]["record"].to_string();
                cluster.approve_voter_change(proposal.trim_matches('"'));
                wait_for("three voters", || voters(&cluster).len() == 3);
            }
            "3. The legal office" => {
                wait_for("the marks", || listed_lost_items(&cluster, &[]) == sorted_item_ids([&burnt, &held, &copied]));
                assert_eq!(cluster.status()["lost_items"], json!(sorted_item_ids([&burnt, &held, &copied])));
                at("legal");
                let list = fs::read_to_string(cluster.scratch_path("stick/lost.csv")).expect("the list");
                let line = list.lines().find(|line| line.contains(&held.item)).expect("it is listed");
                assert!(line.contains("appeal") && line.contains("U1") && !list.contains(&small.item), "{list}");
            }
            "4. A custodian" => at("custodian"),
            "5. Legal, and then the head" => {
                cluster.run_expecting_failure(3, &["cluster", "remove", "n4", "--reason", "burnt"]);
                ["legal", "head"].into_iter().for_each(at);
            }
            "6. An operator" => at("ops"),
            other => panic!("the page has a step that this test does not know: {other}"),
        }
    }
    wait_for("a healthy cluster", || cluster.status()["concerns"].as_array().is_none_or(Vec::is_empty));
    cluster.run_expecting_success(&["cluster", "ok-to-stop", "n7", "--wait", "2m"]);
    assert_eq!(
        (listed_lost_items(&cluster, &[]).len(), listed_lost_items(&cluster, &["--written-off"])),
        (0, sorted_item_ids([&burnt, &held]))
    );
    assert!(copied.is_readable(&cluster) && small.is_readable(&cluster) && !held.is_readable(&cluster));
    let history = cluster.run_for_json(&["item", "history", &held.item]).to_string();
    assert_eq!(history.matches("\"loss.write-off\"").count(), 2, "{history}");

    let left = ["n3", "n6", "n7", "n8", "n9", "n10"];
    cluster.run_dev_verb_on_nodes("stop", &left);
    let folders = left.map(|node| path_string(&cluster.file_path(&format!("nodes/{node}"))));
    let report = cluster.run_for_json(&[&["fsck"][..], &folders.each_ref().map(String::as_str)].concat());
    assert_eq!(report["written_off_items"], json!(sorted_item_ids([&burnt, &held])));
}
