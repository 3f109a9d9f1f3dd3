//! A cluster that a release started gets today's binary node by node, while clients of both work and are refused.
//! It has an archive, a station of that release, and unfinished work.
//! With the rules held, all nodes go to today's binary, back to that release, and forward again. Then comes the commit.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::{self, ScopedJoinHandle};

use serde_json::{Value, json};
use strongroom_machine::rules;
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes, wait_for};
use strongroom_types::Reason;

use super::unfinished::Unfinished;
use super::{RELEASES, assert_replicas_agree, command, expect_json_array, open_replica, run_for_json};
use crate::BINARY;
use crate::upgrades::Ends;

const RELEASE_0_2_0: Release = Release { commit: "6ccf61a", rules: 5 };
const RELEASE_0_3_0: Release = Release { commit: "3cae7d9", rules: 6 };
const CLIP_BYTES: usize = 300_000;
pub(super) const TIMES: &str = "--recorded-start 2026-03-01T09:30:00 --recorded-end 2026-03-01T09:31:00";

/// Each is refused however often it is said. `HELD` and `FREE` stand for items. REQ-2 waits, and REQ-3 was rejected.
const REFUSED: [&str; 14] = [
    "--as station hold place H2 --authority 法院 --reason 诉讼 --item FREE",
    "--as archivist copy-out REQ-2 --to refused",
    "--as archivist copy-out REQ-3 --to rejected",
    "--as legal request approve REQ-2",
    "--as approver request approve REQ-3",
    "--as legal request submit --act publish --item FREE --reason 公开",
    "--as legal request submit --act copy --item FREE",
    "--as archivist disposal propose --item FREE --basis 到期",
    "--as archivist disposal propose --item HELD --basis 到期",
    "--as legal disposal approve DSP-9",
    "--as legal case open C1 --unit U1 --title 重复",
    "--as legal case reopen C1 --reason 复议",
    "--as legal hold release H1 --reason 结案",
    "--as legal item extend FREE --until 2020-01-01T00:00:00 --reason 复议",
];

#[test]
#[ignore = "builds that release: make upgrade"]
fn a_cluster_of_0_2_0_is_upgraded_node_by_node() {
    assert_rolling_upgrade_works(RELEASE_0_2_0);
}

#[test]
#[ignore = "builds that release: make upgrade"]
fn a_cluster_of_0_3_0_is_upgraded_node_by_node() {
    assert_rolling_upgrade_works(RELEASE_0_3_0);
}

#[test]
#[ignore = "builds that release: make upgrade"]
fn todays_client_leaves_no_refusal_at_nodes_of_0_2_0() {
    todays_client_leaves_no_refusal(RELEASE_0_2_0);
}

#[test]
#[ignore = "builds that release: make upgrade"]
fn todays_client_leaves_no_refusal_at_nodes_of_0_3_0() {
    todays_client_leaves_no_refusal(RELEASE_0_3_0);
}

/// A node records a call that it lacks as refused, under the caller's name.
fn todays_client_leaves_no_refusal(release: Release) {
    let world = World::up(release, Shape::three_nodes());
    for line in ["--as legal item misfiled", "--as inspector report issue 2026-03"] {
        let done = command(BINARY.as_ref(), &world.cluster.scratch_path(""), line).output().expect("runs");
        assert_eq!(done.status.success(), release.rules >= RELEASE_0_3_0.rules, "{line} came with 0.3.0: {done:?}");
    }
    world.play_ordinary_day(BINARY.as_ref(), 0);
    let records = world.run_for_json(&world.old, "ledger records --limit 1000");
    let refused: Vec<_> = expect_json_array(&records).iter().filter(|record| record["result"] != "done").collect();
    assert!(refused.is_empty(), "{refused:#?}");
}

#[expect(clippy::print_stderr, reason = "the test runner shows how much work the upgrade has met")]
fn assert_rolling_upgrade_works(release: Release) {
    let world = World::up(release, Shape::default());
    let (old, new) = (world.old.as_path(), Path::new(BINARY));
    let mut unfinished = Unfinished::begin(&world);
    let refusals = world.provoke_refusals_on_old_release();
    let reasons: BTreeSet<_> = refusals.iter().map(|(_, (_, reason))| reason.name()).collect();
    assert!(reasons.len() >= 8, "only {reasons:?}");

    let (done, rounds) = (AtomicBool::new(false), [const { AtomicUsize::new(0) }; 3]);
    let mut days = 0;
    let written = thread::scope(|scope| {
        let shift = Ends(&done);
        let rounds_of = |worker: usize| {
            let (done, count) = (&done, &rounds[worker]);
            (0..).take_while(move |number| {
                count.store(*number, Ordering::Relaxed);
                !done.load(Ordering::Relaxed)
            })
        };
        let stations = [(0, old), (1, new)].map(|(worker, binary)| {
            let (world, rounds) = (&world, rounds_of(worker));
            let cards = rounds.map(move |number| world.ingest_card(binary, number * 2 + worker));
            scope.spawn(move || cards.flatten().collect::<Vec<_>>())
        });
        let (refused, turns) = (&refusals, rounds_of(2));
        let world = &world;
        let office = scope.spawn(move || {
            for number in turns {
                for (position, (line, expected)) in refused.iter().enumerate() {
                    assert_eq!(
                        world.refusal_after_retries([old, new][(number + position) % 2], line),
                        *expected,
                        "{line}"
                    );
                }
            }
        });
        // So that every mix of releases has had an upload from each station, every refusal, and a day of each client.
        let mut work = || {
            unfinished.dock_a_card();
            let before = rounds.each_ref().map(|count| count.load(Ordering::Relaxed));
            for client in [old, new] {
                world.play_ordinary_day(client, days);
                days += 1;
            }
            wait_for("a whole round of work", || {
                assert!(!office.is_finished() && !stations.iter().any(ScopedJoinHandle::is_finished), "a call failed");
                rounds.iter().zip(before).all(|(count, before)| count.load(Ordering::Relaxed) > before + 1)
            });
        };
        world.try_new_binary_and_roll_back(&mut work);
        world.upgrade(&mut work);
        drop(shift);
        office.join().expect("every refusal stayed the same");
        stations.map(|station| station.join().expect("no upload failed")).concat()
    });
    eprintln!("{} uploads, {} rounds of {reasons:?}", written.len(), rounds[2].load(Ordering::Relaxed));

    world.cluster.wait_until_repaired();
    let others = unfinished.finish();
    world.assert_old_client_works(&written, others + days);
    world.run_for_json(new, "dev down --dir cluster");
    assert_replicas_agree(&world.cluster);
    for node in world.cluster.node_names() {
        assert_eq!(world.rules_version_of_node(&node), rules::NEWEST, "{node}");
    }
}

#[derive(Clone, Copy)]
pub(super) struct Release {
    commit: &'static str,
    /// The rules that it knows.
    rules: u32,
}

impl Release {
    fn can_hold_rules_version(self) -> bool {
        self.rules >= RELEASE_0_3_0.rules
    }

    pub(super) fn supports_refiling(self) -> bool {
        self.rules >= RELEASE_0_3_0.rules
    }
}

pub(super) struct World {
    pub(super) release: Release,
    /// Its own commands are those of the old binary.
    pub(super) cluster: Cluster,
    pub(super) old: PathBuf,
}

impl World {
    fn up(release: Release, shape: Shape) -> Self {
        let built = Command::new(format!("{RELEASES}/build.sh")).arg(release.commit).output().expect("runs");
        assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
        let old = PathBuf::from(String::from_utf8(built.stdout).expect("UTF-8").trim_end());
        Self { release, cluster: Cluster::start_new(&old, shape), old }
    }

    /// The commands that are refused, each with what the old cluster answers.
    fn provoke_refusals_on_old_release(&self) -> Vec<(String, (Option<i32>, Reason))> {
        let [held, free] = [1_000_000, 1_000_001].map(|seed| self.ingest(&self.old, &[(seed, CLIP_BYTES)]).remove(0).1);
        let with_items = |line: &str| line.replace("HELD", &held).replace("FREE", &free);
        for line in [
            "--as legal hold place H1 --authority 法院 --reason 诉讼 --item HELD",
            "--as legal hold release H1 --reason 结案",
            "--as legal case open C1 --unit U1 --title 占道经营",
            "--as legal request submit --act copy --item FREE --reason 复议",
            "--as legal request submit --act copy --item FREE --reason 诉讼",
            "--as approver request reject REQ-3 --reason 无关",
            "ledger checkpoint --to before.checkpoint",
        ] {
            self.run_for_json(&self.old, &with_items(line));
        }
        REFUSED.map(with_items).map(|line| (line.clone(), self.run_expecting_refusal(&self.old, &line))).into()
    }

    /// Today's binary erases, archives and backs up on its own. The old one then goes on with what it has left.
    fn try_new_binary_and_roll_back(&self, work: &mut dyn FnMut()) {
        let (old, new, nodes) = (self.old.as_path(), Path::new(BINARY), self.cluster.node_names());
        work();
        // Where the old release can take the hold, today's has to find it.
        if self.release.can_hold_rules_version() {
            self.run_for_json(old, "cluster rules hold");
        }
        for node in nodes.iter().rev() {
            self.restart(node, "stop", new, &mut || ());
            if !self.release.can_hold_rules_version() {
                assert_eq!(self.run_for_json(new, "cluster rules hold")["rules_version"], self.release.rules);
            }
        }
        work();
        let shown = self.run_for_json(new, "cluster rules");
        assert_eq!(json!([shown["rules_version"], shown["held"]]), json!([self.release.rules, true]));
        self.dispose_and_check_archive(new, "DSP-2");
        self.run_for_json(new, "backup write backups");
        assert_eq!(self.run_for_json(new, "cluster rules")["rules_held_back_by"], json!([]));
        for (node, end) in nodes.iter().zip(["stop", "kill"].into_iter().cycle()) {
            self.restart(node, end, old, &mut || ());
        }
        work();
        assert_eq!(self.run_for_json(old, "cluster status")["rules_version"], self.release.rules);
        self.dispose_and_check_archive(old, "DSP-3");
        self.run_for_json(old, "backup write backups");
        if self.release.can_hold_rules_version() {
            assert_eq!(self.run_for_json(old, "cluster rules")["held"], true, "the hold stays");
            // No node supports newer rules, so this only ends the hold.
            assert_eq!(self.run_for_json(old, "cluster rules commit")["rules_version"], self.release.rules);
        }
    }

    /// Answers the rules version of a node that was stopped in order.
    fn restart(&self, node: &str, end: &str, binary: &Path, work: &mut dyn FnMut()) -> Option<u32> {
        self.run_for_json(&self.old, &format!("cluster ok-to-stop {node} --wait 5m"));
        self.run_for_json(&self.old, &format!("dev {end} {node} --dir cluster"));
        let version = (end == "stop").then(|| self.rules_version_of_node(node));
        self.run_for_json(binary, &format!("dev start {node} --dir cluster"));
        work();
        version
    }

    /// The leader comes second, so that each release leads the other, and a voter last.
    fn upgrade(&self, work: &mut dyn FnMut()) {
        let (old, new) = (self.old.as_path(), Path::new(BINARY));
        let (leader, others) = self.cluster.leader_and_others();
        let [first, last, learners @ ..] = others.as_slice() else { panic!("too few nodes: {others:?}") };
        let mut restart = |node: &str, end: &str, binary: &Path| self.restart(node, end, binary, work);
        for node in [first, &leader].into_iter().chain(learners) {
            restart(node, "stop", new);
        }
        self.run_for_json(new, "cluster rules hold");
        // Whichever upgraded voter leads, if one does.
        let leads = self.cluster.leader_and_others().0;
        restart(if leads == *last { first } else { &leads }, "kill", new);
        assert_eq!(restart(first, "stop", old), Some(self.release.rules), "a node can go back");
        restart(first, "stop", new);
        assert_eq!(restart(last, "stop", new), Some(self.release.rules), "until the last one is upgraded");
        assert_eq!(restart(&learners[0], "stop", new), Some(self.release.rules), "and after that until the commit");
        assert_eq!(self.run_for_json(new, "cluster rules commit")["rules_version"], rules::NEWEST);
        wait_for("whole indexes", || self.run_for_json(new, "cluster rules")["fillings"] == json!([]));
        wait_for("the newest rules", || restart(&learners[0], "stop", new) == Some(rules::NEWEST));
    }

    fn assert_old_client_works(&self, written: &[(String, String)], others: usize) {
        let say = |line: &str| self.run_for_json(&self.old, line);
        assert_eq!(say("cluster status")["items"], written.len() + 2 + others);
        for (file, item) in [written.first(), written.last()].into_iter().flatten() {
            say(&format!("verify {file}"));
            let copy = self.cluster.request_approve_and_copy_out(item, &format!("copy-{file}"));
            assert!(
                fs::read(copy).expect("reads") == fs::read(self.cluster.scratch_path(file)).expect("reads"),
                "{file}"
            );
            say(&format!("verify copy-{file}"));
        }
        let free = say("--as legal request show REQ-2")["items"][0].as_str().expect("an item").to_owned();
        for line in ["item list", "--as legal hold list", "--as legal case list", "--as legal request list"] {
            assert!(!expect_json_array(&say(line)).is_empty(), "{line}");
        }
        assert!(
            expect_json_array(&say(&format!("item history {free}"))).len() > REFUSED.len(),
            "refusals are in its history"
        );
        let request = self.cluster.submit_copy_request(&written[written.len() - 1].1);
        say(&format!("--as approver request approve {request}"));
        self.run_for_json(BINARY.as_ref(), &format!("--as archivist package make {request} --no-forms --to package"));
        say("verify package");
        say("ledger checkpoint --since before.checkpoint");
        say("ledger rows --to rows.jsonl");
        say("ledger export --to records.jsonl");
        let recompute = "ledger recompute records.jsonl --rows rows.jsonl";
        let records = say(recompute)["records"].as_u64().expect("a number");
        assert_eq!(self.run_for_json(BINARY.as_ref(), recompute)["records"], records);
        assert_eq!(expect_json_array(&say(&format!("ledger records --limit {records}"))).len() as u64, records);
        say(&format!("ledger prove {}", records - 1));
        say("backup write backups");
    }

    /// A clip and small files, which today's client sends in a batch as soon as the cluster offers one.
    fn ingest_card(&self, binary: &Path, number: usize) -> Vec<(String, String)> {
        let sizes = [CLIP_BYTES, 3000, 3000, 20_000];
        self.ingest(binary, &(number * sizes.len()..).zip(sizes).collect::<Vec<_>>())
    }

    /// Sends a file for each seed and size. Answers each file and its item.
    fn ingest(&self, binary: &Path, originals: &[(usize, usize)]) -> Vec<(String, String)> {
        let write = |&(seed, size_bytes): &(usize, usize)| {
            let file = format!("clip-{seed}");
            fs::write(self.cluster.scratch_path(&file), seeded_random_bytes(size_bytes, seed as u64)).expect("writes");
            file
        };
        let files: Vec<_> = originals.iter().map(write).collect();
        let sealed = self.run_for_json(binary, &format!("ingest {} --device D1 --unit U1 {TIMES}", files.join(" ")));
        let text = |value: &Value| value.as_str().expect("a text").to_owned();
        assert_eq!(expect_json_array(&sealed).len(), files.len(), "{sealed:#}");
        expect_json_array(&sealed).iter().map(|row| (text(&row["file"]), text(&row["item"]))).collect()
    }

    /// After the commit, a disposal is told to try again until the indexes are filled, which can outlast a client's patience.
    fn refusal_after_retries(&self, binary: &Path, line: &str) -> (Option<i32>, Reason) {
        let mut refusal = self.run_expecting_refusal(binary, line);
        if refusal.1 == Reason::Overloaded && line.contains("disposal propose") {
            wait_for("an end to the wait of disposals", || {
                refusal = self.run_expecting_refusal(binary, line);
                refusal.1 != Reason::Overloaded
            });
        }
        refusal
    }

    /// The exit code and the reason.
    fn run_expecting_refusal(&self, binary: &Path, line: &str) -> (Option<i32>, Reason) {
        let done = command(binary, &self.cluster.scratch_path(""), line).output().expect("runs");
        let said = String::from_utf8_lossy(&done.stderr);
        let mut words = said.split(|letter: char| !letter.is_ascii_uppercase() && letter != '_');
        let reason = words.find_map(|word| Reason::ALL.iter().find(|reason| reason.name() == word));
        (done.status.code(), *reason.unwrap_or_else(|| panic!("{line} names no reason: {said}")))
    }

    /// The version that a stopped node decides by.
    fn rules_version_of_node(&self, node: &str) -> u32 {
        let replica = open_replica(&self.cluster.file_path(&format!("nodes/{node}")));
        replica.read_at_log_end(|rows| rules::version_in_force(&*rows)).expect("its log applies").expect("reads")
    }

    #[track_caller]
    pub(super) fn run_for_json(&self, binary: &Path, line: &str) -> Value {
        run_for_json(binary, &self.cluster.scratch_path(""), line)
    }
}
