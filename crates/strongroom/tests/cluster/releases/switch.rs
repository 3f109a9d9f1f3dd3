//! `cluster upgrade` from 0.4.0, whose rules differ: all nodes switch at one log entry.
//!
//! The tests that need the program of 0.4.0 are ignored, and `make upgrade` runs them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

use serde_json::{Value, json};
use strongroom_machine::rules;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};

use super::migration::{assert_refused_with, migrate_command_line, read_files_below};
use super::town::Town;
use super::unfinished::Unfinished;
use super::{
    NODES, RELEASES, Stored, archive_path, assert_replicas_agree, assert_same_terms, column, command,
    expect_json_array, extract_ready_to_run, run_for_json,
};
use crate::BINARY;
use crate::upgrades::Ends;

const RELEASE: &str = "86bacf7";
const VERSION: &str = "strongroom 0.4.0 (commit 86bacf7, data version 3, rules version 7)";
pub(super) const TIMES: &str = "--recorded-start 2026-03-01T09:30:00 --recorded-end 2026-03-01T09:31:00";

/// Words of the script of each step. They are played on a voter that is behind, while the others take that step.
const STEPS: [&str; 9] = [
    "--rehearse",
    "command -v",
    "apt-get",
    "systemctl stop",
    "--survey",
    "tar -x -C",
    "--with",
    "systemctl start",
    "rm -f /var/lib/strongroom.earlier",
];

#[test]
fn an_upgrade_that_is_killed_at_each_step_is_completed_and_a_node_that_was_away_follows() {
    let folder = extract_ready_to_run(RELEASE);
    let root = folder.path();
    let town = Town::new(root, &NODES, &format!("[ $1 = --version ] && echo '{VERSION}'"));
    let before = read_files_below(&root.join("cluster"));
    let planned = town.upgrade("--dry-run");
    let said = String::from_utf8_lossy(&planned.stderr);
    assert!(planned.status.success() && said.contains("rules version 7 becomes 8"), "{said}");
    assert!(read_files_below(&root.join("cluster")) == before, "a rehearsal wrote something");
    assert_eq!(town.installed_version("n1").trim(), VERSION);

    town.set_reachable("n4", false);
    for step in STEPS {
        town.upgrade_and_kill_at("n3", step);
    }
    assert_left_out_only(&town.upgrade("--yes"), "n4");
    run_for_json(BINARY.as_ref(), root, "--as legal hold list");
    town.set_reachable("n4", true);
    let done = town.upgrade("--yes");
    assert!(done.status.success(), "{done:?}");
    let again: Value = serde_json::from_slice(&town.upgrade("--yes").stdout).expect("JSON");
    assert_eq!(again["machines"], json!([]));
    wait_for("the earlier metadata to go", || NODES.iter().all(|node| list_metadata_folders(root, node) == ["meta"]));
    drop(town);

    let stored = Stored::up(folder);
    assert_same_terms(&stored.cluster, &archive_path(RELEASE));
    assert_one_record_of_the_switch(&stored.run_for_json("ledger records --limit 1000"), "ops");
    stored.assert_old_data_readable();
    stored.stop_and_assert_intact();
}

#[test]
fn a_log_that_no_node_has_applied_is_refused_without_the_earlier_program() {
    let folder = extract_ready_to_run("86bacf7/killed");
    let before = read_files_below(folder.path());
    assert_refused_with(folder.path(), &migrate_command_line(&NODES), "release 0.4.0");
    assert_refused_with(folder.path(), "dev up --dir cluster", "--earlier-program");
    let wrong = format!("{} --earlier-program {BINARY}", migrate_command_line(&NODES));
    assert_refused_with(folder.path(), &wrong, "was written by an earlier release");
    assert!(read_files_below(folder.path()) == before, "something was written");
}

#[test]
#[ignore = "builds that release: make upgrade"]
fn a_cluster_whose_voters_were_all_killed_under_load_opens_whole_by_hand() {
    let folder = extract_ready_to_run("86bacf7/killed");
    let line = format!("{} --earlier-program {}", migrate_command_line(&NODES), build_release().display());
    run_for_json(BINARY.as_ref(), folder.path(), &line);
    assert_all_acknowledged_is_there(&Stored::up(folder));
}

#[test]
#[ignore = "builds that release: make upgrade"]
fn an_upgrade_runs_the_earlier_program_by_itself_for_voters_that_were_all_killed() {
    let folder = extract_ready_to_run("86bacf7/killed");
    let town = Town::new(folder.path(), &NODES, &format!("exec '{}' \"$@\"", build_release().display()));
    town.upgrade_and_kill_at("n3", "--earlier-program");
    let done = town.upgrade("--yes");
    assert!(done.status.success(), "{done:?}");
    drop(town);
    assert_all_acknowledged_is_there(&Stored::up(folder));
}

/// `UPGRADE_ITEMS` adds so many items first, for the pause that the test prints.
#[test]
#[ignore = "builds that release: make upgrade"]
fn seven_nodes_are_upgraded_with_one_away_while_stations_upload() {
    let old = build_release();
    let world = World { cluster: Cluster::start_new(&old, Shape { nodes: 7, ..Shape::default() }), old };
    let mut unfinished = Unfinished::begin(&world);
    let added = std::env::var("UPGRADE_ITEMS").map_or(0, |count| count.parse().expect("a number"));
    world.add_small_items(added);
    let root = world.cluster.scratch_path("");
    let town = Town::new(&root, &world.cluster.node_names(), &format!("exec '{}' \"$@\"", world.old.display()));
    // A voter, so that the end of the leader's log may be committed.
    let away = world.cluster.leader_and_others().1.remove(0);
    world.cluster.run_dev_verb_on_nodes("kill", &[&away]);
    town.set_reachable(&away, false);

    let (done, rounds) = (AtomicBool::new(false), AtomicUsize::new(0));
    let written = thread::scope(|scope| {
        let shift = Ends(&done);
        let sender = scope.spawn(|| {
            let mut written = Vec::new();
            while !done.load(Ordering::Relaxed) {
                written.extend(world.ingest_card(rounds.fetch_add(1, Ordering::Relaxed)));
            }
            written
        });
        let station = scope.spawn(|| {
            while !done.load(Ordering::Relaxed) {
                unfinished.dock_a_card();
            }
        });
        let work = || {
            let before = rounds.load(Ordering::Relaxed);
            wait_for("further uploads", || sender.is_finished() || rounds.load(Ordering::Relaxed) > before + 2);
        };
        work();
        let upgraded = town.upgrade("--yes");
        eprintln!("{}", String::from_utf8_lossy(&upgraded.stderr));
        assert_left_out_only(&upgraded, &away);
        work();
        town.set_reachable(&away, true);
        let upgraded = town.upgrade("--yes");
        assert!(upgraded.status.success(), "{upgraded:?}");
        work();
        drop(shift);
        station.join().expect("every card was sealed");
        sender.join().expect("no upload failed")
    });

    let say = |line: &str| world.run_for_json(BINARY.as_ref(), line);
    assert_eq!(say("cluster rules")["rules_version"], rules::CURRENT);
    let others = unfinished.finish();
    assert_eq!(say("cluster status")["items"], written.len() + added + others);
    let verdicts = say(&format!("verify {}", written.join(" ")));
    assert!(expect_json_array(&verdicts).iter().all(|verdict| verdict["verified"] == true), "{verdicts:#}");
    say("ledger rows --to rows.jsonl");
    say("ledger export --to records.jsonl");
    say("ledger recompute records.jsonl --rows rows.jsonl");
    drop(town);
    assert_replicas_agree(&world.cluster);
}

/// A cluster that 0.4.0 has started.
pub(super) struct World {
    /// Its own commands are those of the old binary.
    pub(super) cluster: Cluster,
    pub(super) old: PathBuf,
}

impl World {
    #[track_caller]
    pub(super) fn run_for_json(&self, binary: &Path, line: &str) -> Value {
        run_for_json(binary, &self.cluster.scratch_path(""), line)
    }

    /// A clip and small files. A sender whose patience ends during the pause runs again, as a person would have it.
    fn ingest_card(&self, number: usize) -> Vec<String> {
        let write = |(seed, size_bytes): (usize, usize)| {
            let file = format!("clip-{seed}");
            fs::write(self.cluster.scratch_path(&file), seeded_random_bytes(size_bytes, seed as u64)).expect("writes");
            file
        };
        let files: Vec<_> = (number * 3..).zip([2_000_000, 3000, 20_000]).map(write).collect();
        let line = format!("ingest {} --device D1 --unit U1 {TIMES}", files.join(" "));
        let root = self.cluster.scratch_path("");
        wait_for(&line, || command(&self.old, &root, &line).output().expect("runs").status.success());
        files
    }

    fn add_small_items(&self, count: usize) {
        const AT_ONCE: usize = 5000;
        for first in (0..count).step_by(AT_ONCE) {
            let folder = self.cluster.scratch_path("small");
            fs::create_dir(&folder).expect("a folder");
            let files: Vec<_> = (first..count.min(first + AT_ONCE)).map(|number| format!("small/{number}")).collect();
            for file in &files {
                fs::write(self.cluster.scratch_path(file), file).expect("writes");
            }
            self.run_for_json(&self.old, &format!("ingest {} --device D1 --unit U1 {TIMES}", files.join(" ")));
            fs::remove_dir_all(folder).expect("removes");
        }
    }
}

/// The program of 0.4.0, which is built from the history the first time.
fn build_release() -> PathBuf {
    let built = Command::new(format!("{RELEASES}/build.sh")).arg(RELEASE).output().expect("runs");
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    String::from_utf8(built.stdout).expect("UTF-8").trim_end().into()
}

/// The run has switched the cluster, and fails only for this machine.
#[track_caller]
fn assert_left_out_only(done: &Output, machine: &str) {
    let said: Value = serde_json::from_slice(&done.stdout).unwrap_or_else(|_| panic!("{done:?}"));
    assert!(
        done.status.code() == Some(1) && said["left_out"] == json!([machine]) && said["paused_ms"].is_u64(),
        "{done:?}"
    );
}

#[track_caller]
pub(super) fn assert_one_record_of_the_switch(records: &Value, operator: &str) {
    let words = format!("to {}", rules::CURRENT);
    let is_switch = |record: &&Value| record["facts"]["state"].as_str().is_some_and(|state| state.ends_with(&words));
    let found: Vec<_> = expect_json_array(records).iter().filter(is_switch).collect();
    assert!(matches!(found[..], [one] if one["facts"]["decided_by"] == operator), "{records:#}");
}

fn assert_all_acknowledged_is_there(stored: &Stored) {
    for (name, item) in stored.items.as_object().expect("names") {
        assert_eq!(stored.run_for_json(&format!("verify files/{name}"))[0]["item"], *item);
        let copy = stored.cluster.request_approve_and_copy_out(stored.item_id(name), &format!("copy-{name}"));
        assert!(fs::read(copy).expect("reads") == stored.read_file(&format!("files/{name}")), "{name} differs");
    }
    let acknowledged: Value = serde_json::from_slice(&stored.read_file("acknowledged.json")).expect("JSON");
    let listed = stored.run_for_json("--as legal hold list");
    for (hold, item) in acknowledged["holds"].as_object().expect("holds") {
        assert!(column(&listed, "hold").contains(&hold.as_str()), "{hold} is lost");
        stored.run_and_assert_says(&format!("--as legal hold show {hold}"), item.as_str().expect("an item"));
    }
    stored.recompute_ledger();
    stored.stop_and_assert_intact();
}

/// The names of a node's folders of metadata.
pub(super) fn list_metadata_folders(root: &Path, node: &str) -> Vec<String> {
    let entries = fs::read_dir(root.join(format!("cluster/nodes/{node}/data"))).expect("reads");
    let names = entries.map(|entry| entry.expect("an entry").file_name().display().to_string());
    names.filter(|name| name.starts_with("meta")).collect()
}
