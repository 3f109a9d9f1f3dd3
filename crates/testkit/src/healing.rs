//! Healing rounds: the cluster scrubs, repairs, drains, rebuilds, re-encodes or spreads, its members change, clients work, and in the middle of it
//! processes are killed or lose their power. They start again, and from there on the cluster gets no help.
//!
//! ```text
//!  work is asked for ─► its first shard reaches a disk ─► fault ─► whole again, on the disks ─► everything acknowledged is there
//! ```
//!
//! One cluster plays many rounds, so the old places of one round are released during the faults of the next. Originals are small, and
//! syncs of shards are made slow instead: a move lasts long enough to be hit, and costs no processor time. A round that fails panics.

mod disks;
mod json;
mod plan;

use std::collections::BTreeMap;
use std::fmt;
use std::fs::{self, OpenOptions};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use self::disks::{Changes, Disks};
use self::json::{expect_json_array, expect_json_str};
use self::plan::{End, Members, Moment, Plan, Struck, Work};
use crate::cluster::{Cluster, Shape};
use crate::data;
use crate::random::Random;
use crate::rounds::{Failed, Stage, Summary, copy_request_arguments, ingest_arguments, panic_text};
use crate::shim::{Call, Rule};

/// On six nodes each leaves a place for the slots of one that goes.
const SCHEMES: [&str; 2] = ["2+2", "3+2"];
/// A cluster is replaced after so many rounds, or with so many volumes: its status shows a hundred.
const ROUNDS_OF_A_CLUSTER: u64 = 20;
const VOLUMES_MAX: usize = 70;
const SLOW_SYNC: Rule<'_> = Rule::Delay { call: Call::Sync, microseconds: 30_000, path: "/segments/" };
/// What was hindered is tried again after a minute, and that can happen more than once.
const TIMEOUT: Duration = Duration::from_secs(240);
/// Work that has brought no shard to a disk by then may have none to bring.
const WORK_TIMEOUT: Duration = Duration::from_secs(8);
/// Between two looks at the disks, and between two questions to the cluster.
const POLL_INTERVAL: Duration = Duration::from_millis(40);
const ASK_PERIOD: Duration = Duration::from_secs(1);
const REASON: [&str; 2] = ["--reason", "a round"];

/// What a round did.
#[derive(Debug)]
pub struct Report {
    plan: Plan,
    changes: Changes,
    erased: usize,
    new: usize,
    read: usize,
    elapsed: Duration,
}

impl Report {
    /// Shards that are somewhere else after the round, or were written anew.
    #[must_use]
    pub const fn healed_shard_count(&self) -> usize {
        self.changes.moved + self.changes.mended
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { plan, changes: Changes { moved, mended }, erased, new, read, elapsed } = self;
        write!(f, "{plan}; shards: {moved} moved, {mended} mended, {erased} erased; ")?;
        write!(f, "{new} new items, {read} read back, {:.1} s", elapsed.as_secs_f32())
    }
}

/// Plays the rounds of `range`, telling each; stops at the first that fails.
pub fn play_rounds(
    binary: &Path,
    seed: u64,
    range: std::ops::RangeInclusive<u64>,
    mut tell: impl FnMut(u64, &Report),
) -> Result<Summary, Failed> {
    let mut summary = Summary::default();
    let mut town = None::<Town>;
    let last = *range.end();
    for round in range {
        let mut random = Random::new(Random::new(seed).next_u64() ^ round.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let plan = Plan::draw_at_random(round, &mut random);
        let mut founding = random.fork_generator();
        let played = catch_unwind(AssertUnwindSafe(|| {
            if town.is_none() {
                town.insert(Town::new(binary, founding.choose::<&str>(&SCHEMES)))
                    .prepare_voter_keys_and_data(&mut founding);
            }
            let playing = town.as_mut().expect("made above");
            let mut report = playing.play_round(plan, &mut random);
            let is_full = expect_json_array(&playing.status["volumes"]).len() > VOLUMES_MAX;
            if is_full || round == last || round.is_multiple_of(ROUNDS_OF_A_CLUSTER) {
                report.read += playing.copy_out_and_compare(&playing.stage.history.item_ids());
                town = None;
            }
            report
        }));
        match played {
            Ok(report) => {
                tell(round, &report);
                summary.rounds += 1;
                summary.items += report.new;
                summary.read += report.read;
            }
            Err(panic) => {
                let folder = town.as_mut().map(|town| town.stage.cluster.stop_and_keep_folder());
                return Err(Failed { round, why: format!("{plan}: {}", panic_text(&*panic)), folder });
            }
        }
    }
    Ok(summary)
}

/// A cluster of two nodes in each of three districts, of which one votes. The last is a storage node.
struct Town {
    /// The nodes that have to run.
    running: BTreeMap<String, Process>,
    /// Those, and one that is lost and not removed.
    members: Vec<String>,
    stage: Stage,
    disks: Disks,
    /// As the cluster told it last.
    status: Value,
    /// Files that were made for clients.
    file_count: usize,
    /// Shards of a chunk in the full scheme.
    width: usize,
}

/// It ends with the value.
struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        // Most have ended by themselves.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A command that runs while the round goes on, and the files of what it prints and says.
struct Errand {
    process: Process,
    printed: PathBuf,
    said: PathBuf,
}

impl Town {
    fn new(binary: &Path, scheme: &'static str) -> Self {
        let stage = Stage::with_shape(binary, Shape { scheme, storage_nodes: 1, ..Shape::default() });
        let members = stage.cluster.node_names();
        let disks = Disks::from_nodes_folder(stage.cluster.file_path("nodes"));
        Self {
            running: BTreeMap::new(),
            members,
            stage,
            disks,
            status: Value::Null,
            file_count: 0,
            width: scheme.split('+').flat_map(str::parse::<usize>).sum(),
        }
    }

    /// Makes every catalogue node able to vote, and stores something in volumes that are closed: only those spread.
    fn prepare_voter_keys_and_data(&mut self, random: &mut Random) {
        let members = self.members.clone();
        let keys = self.cluster().scratch_path("keys").display().to_string();
        for node in &members[3..5] {
            let voter = self.node_home_folder("n1");
            let home = self.node_home_folder(node);
            let request = format!("{home}/node.request");
            self.cluster().run_expecting_success(&[
                "node",
                "share-keys",
                &request,
                "--to",
                &keys,
                "--home",
                &voter,
                "--yes",
            ]);
            self.cluster().run_expecting_success(&["node", "take-keys", &keys, "--home", &home]);
        }
        for node in &members[3..] {
            let station = self.begin_ingest(3, random);
            self.finish_ingest_and_remember(station);
            self.retry_cluster_command(&["drain", node]);
            self.retry_cluster_command(&["undrain", node]);
        }
        self.stage.shim.set_rules(&[SLOW_SYNC]);
        self.restart_as_child_processes(&members);
        self.wait_for_full_redundancy();
    }

    fn play_round(&mut self, plan: Plan, random: &mut Random) -> Report {
        let start = Instant::now();
        let erased = self.disks.erased_shard_count();
        if plan.work == Work::Reencode {
            self.store_narrow_footage(&mut random.fork_generator());
        }
        let subject = self.pick_node_with_data(plan, &mut random.fork_generator());
        let wanted = self.stage.history.sample_item_ids(&[], 2, &mut random.fork_generator());
        let grant = self.submit_and_approve_copy(&wanted);
        let proposal = (plan.members == Members::NewVoter).then(|| self.propose_voter_replacement(&subject, random));

        let first_station = self.begin_ingest(1, random);
        self.start_healing_work(plan, &subject, &mut random.fork_generator());
        let target = self.wait_for_fault_moment(plan.moment).unwrap_or_else(|| subject.clone());
        let second_station = self.begin_ingest(2, random);
        let reader = self.begin_copy_out(&grant);
        let joining = (plan.members == Members::NewNode).then(|| self.spawn_add_node(&subject));
        if let Some(proposal) = &proposal {
            self.retry_until_success(&["--as", "security", "cluster", "voter", "approve", proposal]);
        }
        thread::sleep(Duration::from_millis(random.next_below(if plan.members == Members::Stay { 100 } else { 1000 })));
        if plan.work.planned_ending() == End::CancelledBeforeFault {
            self.cancel_healing_work(plan.work, &subject);
        }
        self.kill_and_restart_nodes(
            plan,
            &self.choose_nodes_to_kill(plan.struck, [&subject, &target]),
            &mut random.fork_generator(),
        );
        if plan.work.planned_ending() == End::CancelledAfterFault {
            self.cancel_healing_work(plan.work, &subject);
        }

        let files =
            [self.finish_ingest_and_remember(first_station), self.finish_ingest_and_remember(second_station)].concat();
        match self.wait_for_command_json(reader) {
            Ok(copied) => self.stage.history.assert_copies_match(&copied, &wanted),
            Err(why) => assert_ne!(plan.struck, Struck::Nobody, "a copy-out failed: {why}"),
        }
        if let Some(joining) = joining {
            self.finish_adding_node(joining);
        }
        self.stage.history.assert_receipts_verify(self.cluster(), &files);
        if proposal.is_some() {
            self.wait_for_voters_and_save_policy();
        }
        let changes = self.wait_for_full_redundancy();
        let erased = self.disks.erased_shard_count().saturating_sub(erased);
        let read = self.copy_out_and_compare(&self.stage.history.sample_item_ids(&files, 3, random));
        self.stage.history.assert_catalogue_lists_items(self.cluster());
        self.stage.history.read_and_check_ledger(&self.stage.cluster);
        self.assert_no_alarms_in_logs();
        self.restore_six_nodes(plan, &subject);
        Report { plan, changes, erased, new: files.len(), read, elapsed: start.elapsed() }
    }

    /// Leaves narrow footage on whole disks, with re-encoding paused.
    fn store_narrow_footage(&mut self, random: &mut Random) {
        self.retry_cluster_command(&["scrub", "pause", "--for", "1h"]);
        let away = self.node_names_matching(|node| node["raft_role"] == "learner");
        self.running.retain(|node, _| !away.contains(node));
        let station = self.begin_ingest(16, random);
        self.finish_ingest_and_remember(station);
        away.iter().for_each(|node| self.start_node(node));
        self.wait_for_full_redundancy();
        assert!(self.disks.narrow_item_count(self.width) > 0, "nothing is narrow");
    }

    /// A node that holds something, where there is one. A voter can neither be removed nor be drained while votes change.
    fn pick_node_with_data(&self, plan: Plan, random: &mut Random) -> String {
        let mut nodes =
            self.node_names_matching(|node| plan.members == Members::Stay || node["raft_role"] == "learner");
        nodes.sort_by_key(|node| std::cmp::Reverse(self.disks.bytes_on_node(node)));
        random.choose(&nodes[..nodes.len() * 2 / 3]).clone()
    }

    fn start_healing_work(&mut self, plan: Plan, subject: &str, random: &mut Random) {
        if plan.rot_count > 0 {
            self.disks.flip_bits(plan.rot_count, random);
            self.retry_cluster_command(&["scrub", "start"]);
        }
        match plan.work {
            Work::Scrub => {}
            // This ends the pause.
            Work::Reencode => self.retry_cluster_command(&["scrub", "start"]),
            Work::Drain(_) => self.retry_cluster_command(&["drain", subject]),
            Work::Rebuild(_) => {
                self.running.remove(subject);
                self.retry_cluster_command(&["lost", subject]);
            }
            Work::Rebalance(_) => {
                self.restart_with_disk_capacity(subject, Some(8 * self.disks.bytes_on_node(subject).max(128 << 10)));
                self.retry_cluster_command(&["rebalance", "start"]);
            }
        }
    }

    fn cancel_healing_work(&mut self, work: Work, subject: &str) {
        match work {
            Work::Scrub | Work::Reencode => {}
            Work::Drain(_) => self.retry_cluster_command(&["undrain", subject]),
            Work::Rebuild(_) => self.start_node(subject),
            // Refused where it has ended by itself.
            Work::Rebalance(_) => {
                drop(self.try_run_for_json(&[&["cluster", "rebalance", "end"], &REASON[..]].concat()))
            }
        }
    }

    /// Answers the node that shards were seen to come to.
    fn wait_for_fault_moment(&mut self, moment: Moment) -> Option<String> {
        let (Moment::Asked(pause) | Moment::FirstShard(pause)) = moment;
        let start = Instant::now();
        let mut target = None;
        while matches!(moment, Moment::FirstShard(_)) && target.is_none() && start.elapsed() < WORK_TIMEOUT {
            thread::sleep(POLL_INTERVAL);
            target = self.check_nodes_and_find_healing_node();
        }
        thread::sleep(pause);
        self.check_nodes_and_find_healing_node().or(target)
    }

    fn choose_nodes_to_kill(&self, struck: Struck, [subject, target]: [&str; 2]) -> Vec<String> {
        let nodes = |struck| {
            let mut nodes = self.node_names_matching(|node| match struck {
                Struck::Nobody => false,
                Struck::Target => node["name"] == target,
                Struck::Subject => node["name"] == subject,
                Struck::TargetAndSubject => node["name"] == target || node["name"] == subject,
                Struck::Leader => node["raft_role"] == "leader",
                Struck::DistrictOfTarget => node["district"] == self.district_of_node(target),
                Struck::All => true,
            });
            nodes.retain(|node| self.running.contains_key(node));
            nodes
        };
        // The one that was meant may be the one that is lost.
        if struck != Struck::Nobody && nodes(struck).is_empty() { nodes(Struck::All) } else { nodes(struck) }
    }

    fn kill_and_restart_nodes(&mut self, plan: Plan, nodes: &[String], random: &mut Random) {
        for node in nodes {
            self.running.get_mut(node).expect("it runs").0.kill().expect("kills");
        }
        for node in nodes {
            self.running.remove(node);
            if let Some(loss) = plan.loss {
                self.stage.shim.cut_power(node, loss, random);
            }
        }
        self.check_nodes_and_find_healing_node();
        thread::sleep(plan.outage);
        nodes.iter().for_each(|node| self.start_node(node));
    }

    /// Waits until the cluster says that nothing is left to do, and its disks show that every item has all its shards.
    fn wait_for_full_redundancy(&mut self) -> Changes {
        self.poll_until_ok("full redundancy", |town| {
            let repair = town.try_run_for_json(&["cluster", "repair"])?;
            if repair["waiting_volumes"] != 0
                || !expect_json_array(&repair["moves"]).is_empty()
                || !repair["spreading"].is_null()
            {
                return Err(repair.to_string());
            }
            town.status = town.try_run_for_json(&["cluster", "status"])?;
            let answering = town.node_names_matching(|node| node["state"] != "unreachable");
            if town.status["repair_queue"] != 0 || answering.len() != town.running.len() {
                return Err(town.status.to_string());
            }
            town.check_nodes_and_find_healing_node();
            town.disks.check_and_remember_whole_items(&town.stage.history.item_ids(), &town.status)
        })
    }

    /// Nobody has forged or put back anything, so no disk may say that.
    fn assert_no_alarms_in_logs(&self) {
        for node in &self.members {
            let log = fs::read(format!("{}/node.log", self.node_home_folder(node))).expect("reads a log");
            let is_alarm = |line: &&str| line.contains("does not continue") || line.contains("panicked");
            assert_eq!(String::from_utf8_lossy(&log).lines().find(is_alarm), None, "{node}");
        }
    }

    /// Leaves six nodes in service for the next round.
    fn restore_six_nodes(&mut self, plan: Plan, subject: &str) {
        if plan.members == Members::NewNode {
            self.retry_cluster_command(&["remove", subject]);
            self.running.remove(subject);
            self.members.retain(|node| node != subject);
        } else if plan.work.empties_subject_node() {
            self.cancel_healing_work(plan.work, subject);
        } else if matches!(plan.work, Work::Rebalance(_)) {
            self.restart_with_disk_capacity(subject, None);
        }
        self.poll_until_ok("a healthy cluster", |town| {
            town.status = town.try_run_for_json(&["cluster", "status"])?;
            if town.status["healthy"] == true { Ok(()) } else { Err(town.status.to_string()) }
        });
        self.poll_until_ok("the full scheme", |town| {
            town.wait_for_full_redundancy();
            let is_told = town.status["reencoding"]["narrow_bytes"].as_u64().unwrap_or(0) == 0;
            if is_told && town.disks.narrow_item_count(town.width) == 0 { Ok(()) } else { Err(town.status.to_string()) }
        });
    }
}

/// Members.
impl Town {
    /// In another district than the subject's. Answers the number of the proposal.
    fn propose_voter_replacement(&mut self, subject: &str, random: &mut Random) -> String {
        let able = self.node_names_matching(|node| {
            node["raft_role"] == "learner"
                && node["kind"] == "catalogue"
                && node["district"] != self.district_of_node(subject)
        });
        let new = random.choose(&able);
        let old = self.node_names_matching(|node| {
            node["raft_role"] != "learner" && node["district"] == self.district_of_node(new)
        });
        let proposed =
            self.retry_until_success(&[&["cluster", "voter", "replace", &old[0], new], &REASON[..]].concat());
        expect_json_str(&proposed["proposal"]).to_owned()
    }

    /// Waits until the votes have changed, and gives clients the new policy.
    fn wait_for_voters_and_save_policy(&mut self) {
        self.poll_until_ok("the change of voters", |town| {
            let changes = town.try_run_for_json(&["cluster", "voter", "list"])?;
            if changes[0]["state"] == "settled" { Ok(()) } else { Err(changes.to_string()) }
        });
        // The command prints it, and fails because the context has another.
        let policy: Value = self.poll_until_ok("the new policy", |town| {
            let output = town.cluster().run(&["ledger", "policy", "--output", "json"]);
            serde_json::from_slice(&output.stdout).map_err(|_| format!("{output:?}"))
        });
        fs::write(self.cluster().file_path("policy.tlog-policy"), expect_json_str(&policy["tlog_policy"]))
            .expect("writes");
        self.stage.history.reset_ledger_tracking();
    }

    fn spawn_add_node(&mut self, subject: &str) -> Errand {
        let district = self.district_of_node(subject).to_owned();
        let dir = self.cluster().dir();
        let is_storage = self.node_names_matching(|node| node["kind"] == "storage").iter().any(|node| node == subject);
        let kind = if is_storage { "--storage" } else { "--can-vote" };
        self.spawn_command(&["dev", "add-node", kind, "--district", &district, "--dir", &dir])
    }

    fn finish_adding_node(&mut self, joining: Errand) {
        let node = expect_json_str(&self.wait_for_command_json(joining).expect("a node joins")["name"]).to_owned();
        self.members.push(node.clone());
        self.restart_as_child_processes(&[node]);
    }

    fn node_names_matching(&self, is_wanted: impl Fn(&&Value) -> bool) -> Vec<String> {
        expect_json_array(&self.status["nodes"])
            .iter()
            .filter(is_wanted)
            .map(|node| expect_json_str(&node["name"]).to_owned())
            .collect()
    }

    fn district_of_node(&self, name: &str) -> &str {
        expect_json_str(
            &expect_json_array(&self.status["nodes"]).iter().find(|node| node["name"] == name).expect("a node")["district"],
        )
    }

    fn node_home_folder(&self, node: &str) -> String {
        format!("{}/nodes/{node}", self.cluster().dir())
    }

    /// Lets a node use so much of its disk, or all of it.
    fn restart_with_disk_capacity(&mut self, node: &str, capacity_bytes: Option<usize>) {
        let path = format!("{}/node.toml", self.node_home_folder(node));
        let config = fs::read_to_string(&path).expect("reads");
        let config: String = config.split_inclusive('\n').filter(|line| !line.starts_with("capacity")).collect();
        let capacity = capacity_bytes.map(|bytes| format!("capacity = \"{}KiB\"\n", bytes >> 10)).unwrap_or_default();
        fs::write(path, config.replace("[[disk]]\n", &format!("[[disk]]\n{capacity}"))).expect("writes");
        self.running.remove(node);
        self.start_node(node);
        // The others hear of it with their next ping.
        thread::sleep(2 * ASK_PERIOD);
    }

    /// Makes nodes that `dev` has started children of this process: then their end is seen at once.
    fn restart_as_child_processes(&mut self, nodes: &[String]) {
        self.stage.kill_nodes(nodes);
        nodes.iter().for_each(|node| self.start_node(node));
    }

    fn start_node(&mut self, node: &str) {
        let home = self.node_home_folder(node);
        let log = OpenOptions::new().append(true).open(format!("{home}/node.log")).expect("opens a log");
        let mut command = self.cluster().build_command(&["node", "run", "--config", &format!("{home}/node.toml")]);
        command.current_dir(&home).env("NO_COLOR", "1").stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        let process = Process(command.spawn().expect("a node starts"));
        fs::write(format!("{home}/pid"), process.0.id().to_string()).expect("writes");
        self.running.insert(node.to_owned(), process);
    }
}

/// Clients.
impl Town {
    /// Most originals are just long enough to be cut into shards; some are kept whole.
    fn begin_ingest(&mut self, count: usize, random: &mut Random) -> Errand {
        let files: Vec<_> = (0..count).map(|_| self.next_scratch_path("original")).collect();
        for file in &files {
            let length = 15_000 + random.next_index(30_000);
            fs::write(file, data::seeded_random_bytes(length, random.next_u64())).expect("writes an original");
        }
        let mut words = ingest_arguments(&files[0]);
        words.extend(files[1..].iter().map(|file| file.to_str().expect("UTF-8")));
        self.spawn_command(&words)
    }

    /// A station waits out every fault by itself. Answers its files.
    fn finish_ingest_and_remember(&mut self, station: Errand) -> Vec<PathBuf> {
        let items = self.wait_for_command_json(station).expect("a station gets its receipts");
        let acknowledge = |item: &Value| {
            let file = PathBuf::from(expect_json_str(&item["file"]));
            self.stage.history.remember_ingested_item(&file, item);
            file
        };
        expect_json_array(&items).iter().map(acknowledge).collect()
    }

    fn submit_and_approve_copy(&self, items: &[String]) -> String {
        let request =
            expect_json_str(&self.cluster().run_for_json(&copy_request_arguments(items))["request"]).to_owned();
        self.cluster().run_expecting_success(&["--as", "approver", "request", "approve", &request]);
        request
    }

    fn begin_copy_out(&mut self, grant: &str) -> Errand {
        let to = self.next_scratch_path("copies");
        self.spawn_command(&["--as", "archivist", "copy-out", grant, "--to", to.to_str().expect("UTF-8")])
    }

    fn copy_out_and_compare(&mut self, items: &[String]) -> usize {
        let reader = self.begin_copy_out(&self.submit_and_approve_copy(items));
        let copied = self.wait_for_command_json(reader).expect("a copy-out");
        self.stage.history.assert_copies_match(&copied, items);
        items.len()
    }

    fn retry_cluster_command(&mut self, words: &[&str]) {
        self.retry_until_success(&[&["cluster"], words, &REASON].concat());
    }

    /// Says it until it is taken: a node is not lost before it has been silent for a while, nor removed before it is empty.
    fn retry_until_success(&mut self, words: &[&str]) -> Value {
        self.poll_until_ok(&words.join(" "), |town| town.try_run_for_json(words))
    }

    fn try_run_for_json(&self, words: &[&str]) -> Result<Value, String> {
        let output = self.cluster().run(&[words, &["--output", "json"]].concat());
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into_owned());
        }
        Ok(serde_json::from_slice(&output.stdout).expect("JSON"))
    }

    fn spawn_command(&mut self, words: &[&str]) -> Errand {
        let printed = self.next_scratch_path("printed");
        let said = self.next_scratch_path("said");
        let file = |path| fs::File::create(path).expect("makes a file");
        let mut command = self.cluster().build_command(&[words, &["--output", "json"]].concat());
        command.stdin(Stdio::null()).stdout(file(&printed)).stderr(file(&said));
        Errand { process: Process(command.spawn().expect("the binary runs")), printed, said }
    }

    fn wait_for_command_json(&mut self, mut errand: Errand) -> Result<Value, String> {
        let start = Instant::now();
        let read = |path| fs::read_to_string(path).expect("reads");
        loop {
            match errand.process.0.try_wait().expect("asks") {
                Some(end) if end.success() => return Ok(serde_json::from_str(&read(&errand.printed)).expect("JSON")),
                Some(_) => return Err(read(&errand.said)),
                None => assert!(start.elapsed() < TIMEOUT, "a client does not end: {}", read(&errand.said)),
            }
            self.assert_nodes_running();
            thread::sleep(POLL_INTERVAL);
        }
    }

    fn poll_until_ok<T>(&mut self, what: &str, mut is_so: impl FnMut(&mut Self) -> Result<T, String>) -> T {
        let start = Instant::now();
        loop {
            match is_so(self) {
                Ok(found) => return found,
                Err(why) => assert!(start.elapsed() < TIMEOUT, "{what} did not come about: {why}"),
            }
            thread::sleep(ASK_PERIOD.max(start.elapsed() / 5));
            self.check_nodes_and_find_healing_node();
        }
    }

    /// At the processes and the disks; answers as [`Disks::rescan_and_find_healing_node`].
    fn check_nodes_and_find_healing_node(&mut self) -> Option<String> {
        self.assert_nodes_running();
        self.disks.rescan_and_find_healing_node(&self.members)
    }

    fn assert_nodes_running(&mut self) {
        for (node, process) in &mut self.running {
            assert_eq!(process.0.try_wait().expect("asks"), None, "{node} ended by itself");
        }
    }

    fn next_scratch_path(&mut self, name: &str) -> PathBuf {
        self.file_count += 1;
        self.cluster().scratch_path(&format!("{name}-{}", self.file_count))
    }

    const fn cluster(&self) -> &Cluster {
        &self.stage.cluster
    }
}
