//! `node migrate` on stored clusters: what it refuses, the steps on separate machines, a node that comes later, and power cuts.

use std::collections::BTreeMap;
use std::fs;
use std::ops::Bound;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};

use serde_json::json;
use strongroom_custody::audit::retained::{ACTIVITIES_BY_ITEM, ACTIVITIES_BY_PAPER, ITEMS_BY_PAPER};
use strongroom_custody::inspection::draw::DRAWS_BY_ITEM;
use strongroom_custody::item::{manifest::VOLUME_ITEMS, recording::RECORDINGS};
use strongroom_machine::rules;
use strongroom_metastore::offline::LogEnd;
use strongroom_node::Config;
use strongroom_node::offline::migration::read_earlier_format;
use strongroom_testkit::dock::write_file_with_parents;
use strongroom_testkit::powercut::Undone;
use strongroom_testkit::shim::{Moment, Rule};
use strongroom_testkit::{Loss, Random, Shim, wait_for};
use strongroom_types::rows::TableId;

use super::switch::{assert_one_record_of_the_switch, list_metadata_folders};
use super::{
    KEPT, NODES, Stored, column, command, digest_after_applying_log, expect_json_array, extract, extract_ready_to_run,
    open_replica, run_for_json,
};
use crate::BINARY;

/// Points that `make test` plays. `MIGRATION_CUTS` names another number, and `make soak` plays all.
const CUTS: usize = 16;
const CUTS_PER_TRIAL: usize = 400;
/// The changes that are numbered. The syncs of the folders above are not.
const COUNTED: &str = "/cluster/";
/// The node whose state is taken, and one that is behind. More would repeat the same writes.
const CUT_NODES: [&str; 2] = ["n2", "n3"];

#[test]
fn a_plan_or_a_refusal_changes_nothing() {
    let folder = extract_ready_to_run("ce1cbef");
    let root = folder.path();
    let before = read_files_below(root);
    assert_refused_with(root, "node run --config cluster/nodes/n1/node.toml", "strongroom node migrate");
    assert_refused_with(root, &migrate_command_line(&["n1", "n4"]), "only 1 of 3 voters");
    assert_refused_with(root, &migrate_command_line(&["n1", "n2", "n1"]), "n1 is named twice");
    let other = extract("9df72f9");
    let stranger = other.path().join("cluster/nodes/n3");
    assert_refused_with(
        root,
        &format!("{} {}", migrate_command_line(&["n1", "n2"]), stranger.display()),
        "is of another cluster",
    );
    let plan = run_for_json(BINARY.as_ref(), root, &format!("{} --dry-run", migrate_command_line(&NODES)));
    assert_eq!((column(&plan["nodes"], "node"), &plan["recomputes"]), (NODES.to_vec(), &json!(true)));
    let stood: Vec<_> = expect_json_array(&plan["nodes"]).iter().map(|node| node["log_index"].as_u64()).collect();
    assert!(stood[2] < stood[3] && stood[3] < plan["log_index"].as_u64(), "they had stopped apart: {plan:#}");
    assert!(plan["dropped"].as_u64() > Some(0), "the leader stopped last, with an entry that only it has: {plan:#}");
    assert!(read_files_below(root) == before, "something was written");

    // As if n1 had been killed with n3: its log has what no state has.
    let state = |node: &str| root.join(format!("cluster/nodes/{node}/data/meta/state"));
    fs::remove_dir_all(state("n1")).expect("removes");
    std::os::unix::fs::symlink(state("n3"), state("n1")).expect("links");
    assert_refused_with(
        root,
        &migrate_command_line(&["n1", "n3"]),
        "the log of n1 has entries that no node has applied",
    );
}

#[test]
fn a_migration_adds_the_rows_that_version_1_lacks() {
    let folder = extract("ce1cbef");
    run_for_json(BINARY.as_ref(), folder.path(), &migrate_command_line(&NODES));
    let expected = [
        (ACTIVITIES_BY_ITEM.id, 1),
        (ITEMS_BY_PAPER.id, 1),
        (ACTIVITIES_BY_PAPER.id, 1),
        (VOLUME_ITEMS.id, KEPT.len()),
        (RECORDINGS.id, KEPT.len()),
        (DRAWS_BY_ITEM.id, 3),
        // Repairs by disk: the shard that a reader found damaged, and the one that n3 missed.
        (TableId(181), 2),
    ];
    let found = open_replica(&folder.path().join("cluster/nodes/n3")).read_at_log_end(|rows| {
        let count = |table| rows.scan(table, &[], Bound::Unbounded, usize::MAX).expect("reads").len();
        (expected.map(|(table, _)| (table, count(table))), rules::stored_version(&*rows).expect("reads"))
    });
    assert_eq!(found.expect("reads"), (expected, rules::CURRENT));
}

#[test]
fn a_ledger_that_lacks_what_a_node_has_verified_is_not_migrated() {
    let folder = extract("ce1cbef");
    let (root, other) = (folder.path(), extract("9df72f9"));
    let guard = "cluster/nodes/n2/keys/guard.cbor";
    fs::copy(other.path().join(guard), root.join(guard)).expect("copies");
    assert_refused_with(root, &migrate_command_line(&NODES), "n2 has verified records that are in no state");
    assert!(!root.join("cluster/nodes/n1/data/meta-migrated").exists(), "n1 has switched alone");
}

#[test]
fn a_node_that_has_run_since_its_survey_refuses_the_order_and_the_migration_can_begin_again() {
    let folder = extract("86bacf7");
    let root = folder.path();
    let data = |node: &str| root.join(format!("cluster/nodes/{node}/data"));
    let undo_switch = |node: &str| {
        fs::remove_dir_all(data(node).join("meta")).expect("removes");
        fs::rename(data(node).join("meta-migrated"), data(node).join("meta")).expect("moves");
    };
    // n2 is surveyed at the state of n3, which is behind. It then comes to its own, as if it had run.
    let state = |node: &str| data(node).join("meta/state");
    fs::rename(state("n2"), root.join("later")).expect("moves");
    for (name, bytes) in read_files_below(&state("n3")) {
        write_file_with_parents(&state("n2").join(name), &bytes);
    }
    run_for_json(BINARY.as_ref(), root, &migrate_command_line(&["n1", "n2", "n3"]));
    undo_switch("n2");
    fs::remove_dir_all(state("n2")).expect("removes");
    fs::rename(root.join("later"), state("n2")).expect("moves");

    assert_refused_with(root, &migrate_command_line(&["n2"]), "n2 has run since its survey");
    assert_refused_with(root, &migrate_command_line(&["n1", "n2"]), "To begin again, start no node");
    undo_switch("n1");
    undo_switch("n3");
    for node in ["n1", "n2", "n3"] {
        fs::remove_dir_all(data(node).join("meta-migration")).expect("removes");
    }
    assert_eq!(column(&run_for_json(BINARY.as_ref(), root, &migrate_command_line(&NODES))["nodes"], "node"), NODES);
}

#[test]
fn a_restore_does_not_pass_over_newer_metadata_of_an_earlier_release() {
    let folder = extract_ready_to_run("86bacf7");
    let root = folder.path();
    let key = "--key-encryption-key cluster/nodes/n1/keys/kek";
    run_for_json(BINARY.as_ref(), root, &format!("node load-backup backups {key} --home cluster/nodes/n1"));
    let plan = "cluster restore plan --home cluster/nodes/n1 --reason 火灾 --to restore.order";
    assert_refused_with(root, plan, "n1 has the newest metadata, and an earlier release wrote it");
}

#[test]
fn nodes_on_separate_machines_are_migrated_by_hand_and_one_that_was_away_follows() {
    let folder = extract_ready_to_run("3cae7d9");
    let root = folder.path().to_owned();
    let on = |node: &str, flags: &str| {
        format!("node migrate cluster/nodes/{node} --operator chen {flags}").trim().to_owned()
    };
    let say = |line: &str| run_for_json(BINARY.as_ref(), &root, line);
    let survey = |node: &str| {
        let printed = command(BINARY.as_ref(), &root, &on(node, "--survey")).output().expect("runs");
        assert!(printed.status.success(), "{printed:?}");
        // As an editor on Windows saves it.
        let text = format!("\u{feff}{}", String::from_utf8_lossy(&printed.stdout).replace('\n', "\r\n"));
        fs::write(root.join(format!("{node}.survey")), text).expect("writes");
    };
    let order_folder = |node: &str| root.join(format!("cluster/nodes/{node}/data/meta-migration"));
    let voters = &NODES[..3];
    voters.iter().for_each(|node| survey(node));
    let with = "--with n1.survey --with n2.survey --with n3.survey";
    assert_refused_with(&root, &on("n3", ""), "If another node has written an order, copy it into");
    assert_refused_with(&root, &on("n3", "--with items.json"), "is not what `strongroom node migrate --survey` prints");
    assert_refused_with(&root, &on("n3", with), "has the newest state");
    let source = say(&format!("{} --dry-run", migrate_command_line(voters)))["source"].clone();
    let source = source.as_str().expect("a node");
    assert_eq!(say(&on(source, with))["unnamed"], json!(["n4"]));
    assert_refused_with(&root, &format!("node run --config cluster/nodes/{source}/node.toml"), "node migrate");

    let carried = read_files_below(&order_folder(source));
    say(&on(source, with).replace("chen", "zhao"));
    assert!(read_files_below(&order_folder(source)) == carried, "a second order would give some nodes other rows");
    let carry = |node: &str| {
        carried.iter().for_each(|(name, bytes)| write_file_with_parents(&order_folder(node).join(name), bytes))
    };
    voters.iter().filter(|node| **node != source).for_each(|node| carry(node));
    let (table, bytes) = carried.iter().find(|(name, _)| name.extension() == Some("sst".as_ref())).expect("a table");
    fs::write(order_folder("n3").join(table), &bytes[..bytes.len() / 2]).expect("writes");
    assert_refused_with(&root, &on("n3", ""), "is missing or incomplete");
    carry("n3");
    voters.iter().for_each(|node| drop(say(&on(node, ""))));

    // The cluster is known to the value that ends it only once all of its nodes run. `dev up` migrates n4.
    let stored = Stored::up(folder);
    let at_n4 = stored.cluster.write_context_for_nodes(&["n4"]);
    let hold = "--as legal hold place H3 --authority 法院 --reason 诉讼 --case C1";
    stored.run_for_json(&format!("--context {} {hold}", at_n4.display()));
    assert_one_record_of_the_switch(&stored.run_for_json("ledger records --limit 1000"), "chen");
    wait_for("the earlier metadata to go", || NODES.iter().all(|node| list_metadata_folders(&root, node) == ["meta"]));
    assert_eq!(say(&migrate_command_line(&NODES))["nodes"], json!([]));
    stored.stop_and_assert_intact();
}

/// The stored cluster, with only n2 at the newest entry.
fn extract_with_one_node_ahead() -> tempfile::TempDir {
    let folder = extract("ce1cbef");
    let state = |node: &str| folder.path().join(format!("cluster/nodes/{node}/data/meta/state"));
    fs::remove_dir_all(state("n1")).expect("removes");
    for (name, bytes) in read_files_below(&state("n4")) {
        write_file_with_parents(&state("n1").join(name), &bytes);
    }
    folder
}

#[test]
fn after_a_power_cut_no_other_state_is_taken_while_a_switched_node_is_left_out() {
    let folder = extract_with_one_node_ahead();
    let root = folder.path();
    assert_eq!(run_for_json(BINARY.as_ref(), root, &migrate_command_line(&NODES))["source"], "n2");
    // As if the power had failed when only n2 was switched over.
    for data in ["n1", "n3", "n4"].map(|node| root.join(format!("cluster/nodes/{node}/data"))) {
        fs::rename(data.join("meta"), data.join("meta-migrating")).expect("moves");
        fs::rename(data.join("meta-migrated"), data.join("meta")).expect("moves");
    }
    run_for_json(BINARY.as_ref(), root, &migrate_command_line(&["n1", "n3", "n4"]));
    let states = NODES.map(|node| digest_after_applying_log(&open_replica(&root.join("cluster/nodes").join(node))));
    assert_eq!(states, [states[1]; 4]);
}

#[test]
fn a_migration_survives_a_power_cut_at_any_write_or_sync() {
    let (trial, mut random) = (Trial::new(), Random::new(1));
    trial.shim.set_rules(&[Rule::Trace]);
    assert!(!trial.migrate_and_report_if_killed());
    let mut changes = trial.shim.take_trace("cluster");
    changes.retain(|path| path.contains(COUNTED));
    assert!(changes.len() > 100, "a migration changes hardly anything: {}", changes.len());

    let fates = [(Moment::Before, Loss::All), (Moment::After, Loss::Some), (Moment::After, Loss::Torn)];
    // The moves of whole folders and their syncs are always played.
    let is_move =
        |path: &str| ["data", "data/meta", "data/meta-migrated"].iter().any(|end| Path::new(path).ends_with(end));
    let numbered = |moves: bool| (1..).zip(&changes).filter(move |(_, path)| is_move(path) == moves);
    let points_of = |moves| numbered(moves).flat_map(|(number, _)| fates.map(|fate| (number, fate))).collect();
    let mut points: Vec<_> = points_of(false);
    let mut chosen: Vec<_> = points_of(true);
    assert!(chosen.len() >= 4 * CUT_NODES.len() * fates.len(), "each node has two moves and their syncs: {changes:#?}");
    let count = std::env::var("MIGRATION_CUTS").map_or(CUTS, |count| count.parse().expect("a number"));
    chosen.extend((0..count.min(points.len())).map(|_| points.swap_remove(random.next_index(points.len()))));
    // A point mostly waits for syncs, so many points are shared among trials.
    let (reached, undone) = std::thread::scope(|scope| {
        let start = |(number, points)| {
            let thread = std::thread::Builder::new().name(format!("trial {number}"));
            thread.spawn_scoped(scope, move || Trial::play_power_cuts(points)).expect("starts")
        };
        let trials: Vec<_> = chosen.chunks(CUTS_PER_TRIAL).enumerate().map(start).collect();
        let played = trials.into_iter().map(|trial| trial.join().expect("no point fails"));
        played.fold((0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1))
    });
    let told = format!("of {} points, {reached} were reached, and {undone} lost something", chosen.len());
    assert!(reached * 10 > chosen.len() * 9 && undone * 10 > chosen.len(), "{told}");
    eprintln!("{told}");
}

/// The stored cluster under the shim, with one power supply for all nodes.
struct Trial {
    folder: tempfile::TempDir,
    shim: Shim,
    _own: tempfile::TempDir,
    /// The old metadata of each node.
    old: Vec<Files>,
}

type Files = BTreeMap<PathBuf, Vec<u8>>;

impl Trial {
    fn new() -> Self {
        let (folder, own) = (extract("ce1cbef"), tempfile::tempdir().expect("a folder"));
        let old = CUT_NODES
            .map(|node| read_files_below(&folder.path().join(format!("cluster/nodes/{node}/data/meta"))))
            .into();
        Self { shim: Shim::new(own.path(), folder.path()), folder, _own: own, old }
    }

    /// Cuts the power of a new trial at each point. Returns how many were reached, and how many lost something.
    #[allow(clippy::print_stderr, reason = "a failure must show its point")]
    fn play_power_cuts(points: &[(u32, (Moment, Loss))]) -> (usize, usize) {
        let (trial, mut random) = (Self::new(), Random::new(1));
        assert!(!trial.migrate_and_report_if_killed());
        // What it has answered for needs no second run.
        trial.shim.cut_power("cluster", Loss::All, &mut random);
        let expected = trial.assert_shared_state();
        let (mut reached, mut undone) = (0, 0);
        for (number, (moment, loss)) in points {
            eprintln!("{}: {moment:?} change {number}, {loss:?}", std::thread::current().name().expect("a name"));
            trial.reset();
            trial.shim.set_rules(&[Rule::Kill { number: *number, moment: *moment, path: COUNTED }]);
            reached += usize::from(trial.migrate_and_report_if_killed());
            undone += usize::from(trial.shim.cut_power("cluster", *loss, &mut random) != Undone::default());
            for home in trial.homes() {
                let config = Config::load(&home.join("node.toml")).expect("a configuration");
                let is_earlier = read_earlier_format(&config).expect("reads").is_some();
                let metadata = if config.meta_dir.exists() { "data/meta" } else { "data/meta-migrating" };
                assert!(is_earlier || home.join(metadata).join("MIGRATED").exists(), "{} would start", config.node);
            }
            run_for_json(BINARY.as_ref(), trial.folder.path(), &migrate_command_line(&CUT_NODES));
            assert_eq!(trial.assert_shared_state(), expected);
        }
        (reached, undone)
    }

    /// Leaves the nodes with their old metadata alone.
    fn reset(&self) {
        for data in self.homes().map(|home| home.join("data")) {
            fs::remove_dir_all(data.join("meta")).expect("removes");
            fs::remove_dir_all(data.join("meta-migration")).expect("removes");
            fs::rename(data.join("meta-migrated"), data.join("meta")).expect("moves");
        }
    }

    /// Migrates, unless the shim ends that.
    fn migrate_and_report_if_killed(&self) -> bool {
        let mut command = command(BINARY.as_ref(), self.folder.path(), &migrate_command_line(&CUT_NODES));
        let done = command.envs(self.shim.environment_variables(None)).output().expect("runs");
        assert!(done.status.success() || done.status.signal() == Some(9), "{done:?}");
        !done.status.success()
    }

    /// The last entry and the rows, which all nodes must share. Their old metadata must be kept, byte for byte.
    fn assert_shared_state(&self) -> (Option<LogEnd>, blake3::Hash) {
        let of_node = |(home, old): (PathBuf, &Files)| {
            assert!(
                read_files_below(&home.join("data/meta-migrated")) == *old,
                "the old metadata in {} changed",
                home.display()
            );
            let replica = open_replica(&home);
            assert!(replica.matches_stored_digest().expect("reads"));
            (replica.log_end(), digest_after_applying_log(&replica))
        };
        let states: Vec<_> = self.homes().zip(&self.old).map(of_node).collect();
        assert!(states.iter().all(|state| *state == states[0]), "{states:?}");
        states[0]
    }

    fn homes(&self) -> impl Iterator<Item = PathBuf> {
        CUT_NODES.iter().map(|node| self.folder.path().join("cluster/nodes").join(node))
    }
}

pub(super) fn migrate_command_line(nodes: &[&str]) -> String {
    nodes.iter().fold("node migrate".to_owned(), |line, node| line + " cluster/nodes/" + node)
}

#[track_caller]
pub(super) fn assert_refused_with(root: &Path, line: &str, words: &str) {
    let done = command(BINARY.as_ref(), root, line).output().expect("runs");
    let said = String::from_utf8_lossy(&done.stderr);
    assert!(done.status.code() == Some(1) && said.contains(words), "{line}: {}: {said}", done.status);
}

/// Every file below a folder, by its path from there.
pub(super) fn read_files_below(folder: &Path) -> Files {
    let mut found = Files::new();
    for entry in fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry")) {
        let name = PathBuf::from(entry.file_name());
        if entry.path().is_dir() {
            found.extend(read_files_below(&entry.path()).into_iter().map(|(path, bytes)| (name.join(path), bytes)));
        } else {
            found.insert(name, fs::read(entry.path()).expect("reads"));
        }
    }
    found
}
