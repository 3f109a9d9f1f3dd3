//! Repairs: a voter is replaced while others are away, processes end in the middle of it, something else happens as well (a disk is
//! lost, a clock jumps, footage is disposed of …), the replaced machine goes, one machine is wiped, and the rest comes back in some
//! order. Faults that no single one of these shows lie where two meet.
//!
//! What a repair is follows from its seed alone; how the processes interleave does not. After each, the cluster must be in service
//! soon after the last voter with its data is back, and everything it ever acknowledged must be there (`history`).

use std::fmt;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::clocks;
use crate::cluster::{Cluster, Shape};
use crate::data;
use crate::history::History;
use crate::random::Random;
use crate::rounds::{Failed, ingest_arguments, panic_text};
use crate::shim::{Call, Rule, Shim};

const VOTERS: [&str; 3] = ["n1", "n2", "n3"];
/// What gets the vote. Two more nodes keep shards, so that one voter less never stops an ingest.
const SPARE: &str = "n6";
const NODES: usize = 5;
/// Keep shards and have no vote.
const STORES: [&str; 2] = ["n4", "n5"];
/// A node that misses more entries than this gets a snapshot.
const SHORT_LOG: &str = "\n[raft]\nsnapshot-after-entries = 100\nlog-time-kept = \"1s\"\nlog-bytes-kept = \"4KiB\"\n";
/// More entries than that.
const MANY: usize = 50;
const ENOSPC: i32 = 28;
/// A change of voters is settled after this long, or never.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(90);
/// Service is back this long after a majority that has its data is up.
const SERVICE_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// A node, by its part in the repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Who {
    Nobody,
    /// The voter that loses its vote.
    Old,
    /// The node that gets it.
    New,
    /// A voter that stays.
    Stays,
}

/// What else happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Meets {
    Nothing,
    /// One more node joins.
    Joining,
    /// Each node ends and starts again, one after the other, as for another release.
    Upgrade,
    /// Footage whose time has come is disposed of.
    Disposal,
    /// The wall clock of a voter jumps.
    ClockJump,
    /// A disk takes nothing more.
    FullDisk,
    /// A node starts again without its disk.
    LostDisk,
    /// More is written than the log keeps, so that a node that is away then needs a snapshot.
    Snapshot,
}

/// And when.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// Just after two people approved the change of voters.
    Approved,
    /// Once that is settled.
    Settled,
    /// While one of the voters is behind.
    Behind,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repair {
    old_leads: bool,
    /// The node that does not run when the change is approved.
    away: Who,
    /// Whose process ends a moment after that.
    struck: Who,
    moment: Duration,
    /// Whether the old machine goes for good as soon as the change is settled.
    old_goes: bool,
    /// The node that misses what is ingested after that, and is back first.
    behind: Who,
    /// Whose metadata and guard are then lost.
    wiped: Who,
    /// Those who come back last are this much later.
    pause: Duration,
    meets: Meets,
    step: Step,
}

impl Repair {
    /// The repair of a seed and a number.
    #[must_use]
    pub fn from_seed(seed: u64, number: u64) -> Self {
        let mut random = Random::new(Random::new(seed).next_u64() ^ number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let anybody = [Who::Nobody, Who::Old, Who::New, Who::Stays];
        let away = *random.choose(&anybody);
        let behind = *random.choose(&[Who::New, Who::Stays]);
        Self {
            old_leads: random.next_below(2) == 0,
            away,
            struck: *random.choose(&anybody),
            moment: Duration::from_millis(random.next_below(2500)),
            old_goes: random.next_below(2) == 0,
            behind,
            // Another than the one that is behind: two of three must have what was acknowledged.
            wiped: *random.choose(&[Who::Nobody, Who::Old, if behind == Who::New { Who::Stays } else { Who::New }]),
            pause: Duration::from_millis(random.next_below(8000)),
            meets: *random.choose(&[
                Meets::Nothing,
                Meets::Joining,
                Meets::Upgrade,
                Meets::Disposal,
                Meets::ClockJump,
                Meets::FullDisk,
                Meets::LostDisk,
                Meets::Snapshot,
            ]),
            step: *random.choose(&[Step::Approved, Step::Settled, Step::Behind]),
        }
    }
}

impl fmt::Display for Repair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { old_leads, away, struck, moment, old_goes, behind, wiped, pause, meets, step } = self;
        write!(
            f,
            "old leads: {old_leads}, away: {away:?}, struck: {struck:?} after {moment:?}, old goes: {old_goes}, behind: \
             {behind:?}, wiped: {wiped:?}, the others {pause:?} later, meets: {meets:?} at {step:?}"
        )
    }
}

/// Plays the repairs of `range`, telling each; stops at the first that fails. Answers how many items were acknowledged.
pub fn play_voter_replacements(
    binary: &Path,
    seed: u64,
    range: std::ops::RangeInclusive<u64>,
    mut tell: impl FnMut(u64, &Repair, Duration),
) -> Result<usize, Failed> {
    let mut items = 0;
    for number in range {
        let repair = Repair::from_seed(seed, number);
        let start = Instant::now();
        let mut stage = None;
        let played = catch_unwind(AssertUnwindSafe(|| {
            stage.insert(Stage::new(binary, repair.clone())).play_voter_replacement()
        }));
        match played {
            Ok(acknowledged) => {
                tell(number, &repair, start.elapsed());
                items += acknowledged;
            }
            Err(panic) => {
                let folder = stage.as_mut().map(|stage| stage.cluster.stop_and_keep_folder());
                return Err(Failed { round: number, why: format!("{repair}: {}", panic_text(&*panic)), folder });
            }
        }
    }
    Ok(items)
}

fn restart_with_short_raft_logs(cluster: &Cluster, names: &[&str]) {
    cluster.run_dev_verb_on_nodes("stop", names);
    for name in names {
        let path = cluster.file_path(&format!("nodes/{name}/node.toml"));
        let text = fs::read_to_string(&path).expect("reads a configuration") + SHORT_LOG;
        fs::write(path, text).expect("writes a configuration");
    }
    cluster.run_dev_verb_on_nodes("start", names);
}

struct Stage {
    repair: Repair,
    cluster: Cluster,
    history: History,
    old: String,
    stay: Vec<String>,
    /// Processes of `dev start` that still wait for their node's health.
    starting: Vec<Child>,
    shim: Option<Shim>,
    /// An item whose time has come, and what disposes of it.
    due: Option<String>,
}

impl Stage {
    fn new(binary: &Path, repair: Repair) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let profile = folder.path().join("profile.toml");
        let short = include_str!("../../../profiles/dev.toml").replace("months = 6", "months = 1");
        fs::write(&profile, short).expect("writes");
        let shim = (repair.meets == Meets::FullDisk)
            .then(|| Shim::new(&folder.path().join("shim"), &folder.path().join("cluster/nodes")));
        let environment = match &shim {
            Some(shim) => shim.environment_variables(Some("node run")),
            None if repair.meets == Meets::ClockJump => {
                clocks::prepare_faketime_environment(&folder.path().join("clocks"))
            }
            None => Vec::new(),
        };
        let shape = Shape { nodes: NODES, scheme: "1+2", profile: Some(profile), ..Shape::default() };
        let cluster = Cluster::start_in_folder(folder, binary, shape, environment);
        if repair.meets == Meets::Snapshot {
            restart_with_short_raft_logs(&cluster, &VOTERS);
        }
        let leader = cluster.leader_and_others().0;
        let is_old = |name: &&&str| (**name == leader) == repair.old_leads;
        let old = (*VOTERS.iter().find(is_old).expect("leaders are voters")).to_owned();
        let stay = VOTERS.iter().filter(|name| **name != old).map(|name| (*name).to_owned()).collect();
        Self { repair, cluster, history: History::default(), old, stay, starting: Vec::new(), shim, due: None }
    }

    fn play_voter_replacement(&mut self) -> usize {
        let repair = self.repair.clone();
        self.cluster.run_expecting_success(&["dev", "add-node", "--can-vote", "--dir", &self.cluster.dir()]);
        if repair.meets == Meets::Snapshot {
            restart_with_short_raft_logs(&self.cluster, &[SPARE]);
        }
        if repair.meets == Meets::Disposal {
            self.prepare_disposal();
        }
        self.ingest("before");
        self.replace_voter_with_faults(&repair);
        if repair.old_goes {
            self.kill_node_in_role(Who::Old);
        }
        self.start_side_event_if_due(Step::Settled);
        self.ingest("settled");

        self.kill_node_in_role(repair.behind);
        self.start_side_event_if_due(Step::Behind);
        self.ingest("missed by one");
        for who in [Who::Old, Who::New, Who::Stays] {
            self.kill_node_in_role(who);
        }
        self.cluster.run_dev_verb_on_nodes("kill", &[&self.stay[1]]);
        self.wipe_node_data(repair.wiped);

        let late = if repair.behind == Who::New { Who::Stays } else { Who::New };
        self.start_node_in_role(repair.behind);
        self.start_node_in_role(repair.wiped);
        thread::sleep(repair.pause);
        if late != repair.wiped {
            self.start_node_in_role(late);
        }
        let last = self.stay[1].clone();
        self.start_node(&last);
        if !repair.old_goes && repair.wiped != Who::Old {
            self.start_node_in_role(Who::Old);
        }
        self.wait_until("service after everybody came back", SERVICE_TIMEOUT, |stage| {
            stage.cluster.run(&["item", "list"]).status.success()
        });
        self.ingest("after");
        self.wait_for_side_event_result();
        self.assert_history_intact()
    }

    /// An item that two offices have agreed to dispose of, which is done later.
    fn prepare_disposal(&mut self) {
        let (_, item) = self.cluster.ingest_bytes("due", &data::seeded_random_bytes(5000, 5));
        let item = item["item"].as_str().expect("an item").to_owned();
        let pass = |days| ["cluster", "advance-clock", "--days", days, "--reason", "a repair"];
        self.cluster.run_expecting_success(&pass("34"));
        let propose = ["--as", "archivist", "disposal", "propose", "--item", &item, "--basis", "its time has come"];
        self.cluster.run_expecting_success(&propose);
        self.cluster.run_expecting_success(&pass("8"));
        for office in ["legal", "head"] {
            self.cluster.run_expecting_success(&["--as", office, "disposal", "approve", "DSP-1"]);
        }
        self.due = Some(item);
    }

    /// What else happens, where its time has come.
    fn start_side_event_if_due(&mut self, step: Step) {
        if self.repair.step != step {
            return;
        }
        match self.repair.meets {
            Meets::Nothing => (),
            Meets::Joining => self.spawn_dev_command(&["dev", "add-node"]),
            Meets::Upgrade => {
                for name in
                    self.node_names().into_iter().filter(|name| self.running_pid(name).is_some()).collect::<Vec<_>>()
                {
                    self.cluster.run_dev_verb_on_nodes("stop", &[&name]);
                    self.start_node(&name);
                }
            }
            Meets::Disposal => {
                let by = ["--supervisor", "inspector", "--supervisor", "unit-head"];
                let execute = [&["--as", "custodian", "disposal", "execute", "DSP-1"], &by[..]].concat();
                self.wait_until("the disposal", SETTLE_TIMEOUT, |stage| {
                    // One that was executed, but whose answer was lost, is refused from then on.
                    stage.cluster.run(&execute).status.success() || stage.is_due_item_disposed()
                });
            }
            Meets::ClockJump => clocks::set_offset(&self.cluster, &[&self.stay[1]], "+3h"),
            Meets::FullDisk => {
                let path = format!("/{}/disk0/", STORES[0]);
                let rule = Rule::Fail { call: Call::Write, error: ENOSPC, path: &path };
                self.shim.as_ref().expect("made for it").set_rules(&[rule]);
            }
            Meets::LostDisk => {
                self.cluster.run_dev_verb_on_nodes("kill", &[STORES[0]]);
                fs::remove_dir_all(self.cluster.file_path(&format!("nodes/{}/disk0", STORES[0]))).expect("lost");
                self.start_node(STORES[0]);
            }
            Meets::Snapshot => {
                let names: Vec<_> = (0..MANY).map(|number| format!("one of many {number}")).collect();
                self.ingest_all(&names);
            }
        }
    }

    /// Looks at what came of it, now that everybody is back.
    fn wait_for_side_event_result(&mut self) {
        match self.repair.meets {
            Meets::Joining => self.wait_until("the node that joins", SETTLE_TIMEOUT, |stage| {
                let status = stage.cluster.status();
                status["nodes"].as_array().is_some_and(|nodes| {
                    nodes.len() == NODES + 2
                        && nodes.iter().any(|node| node["name"] == "n7" && node["state"] == "healthy")
                })
            }),
            Meets::Disposal => self.wait_until("the erasure on every node that runs", SETTLE_TIMEOUT, |stage| {
                let shown = stage.cluster.run_for_json(&["disposal", "show", "DSP-1"]);
                shown["parts"].as_array().is_some_and(|parts| {
                    let waits = |part: &&Value| part["state"] == "pending";
                    parts
                        .iter()
                        .filter(waits)
                        .all(|part| stage.running_pid(part["node"].as_str().expect("a name")).is_none())
                })
            }),
            _ => (),
        }
    }

    fn is_due_item_disposed(&self) -> bool {
        let item = self.due.as_deref().expect("prepared");
        String::from_utf8_lossy(&self.cluster.run(&["item", "show", item]).stderr).contains("disposed of")
    }

    /// Replaces the voter by two people's decision, with the repair's faults around it, and waits until it is settled.
    fn replace_voter_with_faults(&mut self, repair: &Repair) {
        let old = self.old.clone();
        let words = ["cluster", "voter", "replace", &old, SPARE, "--reason", "a repair"];
        self.wait_until("a spare node that could vote", SETTLE_TIMEOUT, |stage| {
            let planned = stage.cluster.run(&[&words[..], &["--dry-run", "--output", "json"]].concat());
            serde_json::from_slice::<Value>(&planned.stdout).is_ok_and(|plan| plan["possible"] == true)
        });
        // A node that does not answer gets no vote. So it ends only after the approval.
        if repair.away != Who::New {
            self.kill_node_in_role(repair.away);
        }
        let proposed = self.cluster.run_for_json(&words);
        let number = proposed["proposal"].as_str().expect("a number").to_owned();
        self.cluster.approve_voter_change(&number);
        if repair.away == Who::New {
            self.kill_node_in_role(repair.away);
        }
        thread::sleep(repair.moment);
        self.kill_node_in_role(repair.struck);
        // Two of the three old voters may be down now, and then the change waits for the new one.
        if repair.away == Who::New || (repair.struck != Who::Nobody && repair.away != Who::Old) {
            self.start_node_in_role(repair.away);
        }
        if repair.struck != Who::Old {
            self.start_node_in_role(repair.struck);
        }
        self.start_side_event_if_due(Step::Approved);
        self.wait_until("the change of voters", SETTLE_TIMEOUT, |stage| {
            let listed = stage.cluster.run(&["cluster", "voter", "list", "--output", "json"]);
            serde_json::from_slice::<Value>(&listed.stdout).is_ok_and(|list| list[0]["state"] == "settled")
        });
        // The ledger is checked with the policy of the present voters.
        let policy = self.cluster.run(&["ledger", "policy", "--output", "json"]);
        let policy: Value = serde_json::from_slice(&policy.stdout).expect("JSON");
        fs::write(self.cluster.file_path("policy.tlog-policy"), policy["tlog_policy"].as_str().expect("a text"))
            .expect("writes");
        for who in [repair.away, repair.struck] {
            if who != Who::Old {
                self.start_node_in_role(who);
            }
        }
        if !repair.old_goes {
            self.start_node_in_role(Who::Old);
        }
    }

    fn node_name_for_role(&self, who: Who) -> Option<String> {
        match who {
            Who::Nobody => None,
            Who::Old => Some(self.old.clone()),
            Who::New => Some(SPARE.to_owned()),
            Who::Stays => Some(self.stay[0].clone()),
        }
    }

    fn kill_node_in_role(&self, who: Who) {
        if let Some(name) = self.node_name_for_role(who) {
            self.cluster.run_dev_verb_on_nodes("kill", &[&name]);
        }
    }

    fn start_node_in_role(&mut self, who: Who) {
        if let Some(name) = self.node_name_for_role(who) {
            self.start_node(&name);
        }
    }

    /// Starts a node and does not wait: it may have to refuse.
    fn start_node(&mut self, name: &str) {
        if self.running_pid(name).is_none() {
            let before = fs::read(self.pid_file(name)).ok();
            self.spawn_dev_command(&["dev", "start", name]);
            self.wait_until("a process", SERVICE_TIMEOUT, |stage| fs::read(stage.pid_file(name)).ok() != before);
        }
    }

    /// Something with the cluster's folder that takes until others are there.
    fn spawn_dev_command(&mut self, words: &[&str]) {
        let mut command = self.cluster.build_command(&[words, &["--dir", &self.cluster.dir()]].concat());
        self.starting.push(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("starts"));
    }

    fn pid_file(&self, name: &str) -> PathBuf {
        self.cluster.file_path(&format!("nodes/{name}/pid"))
    }

    /// The process of a node that runs.
    fn running_pid(&self, name: &str) -> Option<String> {
        let pid = fs::read_to_string(self.pid_file(name)).ok()?.trim().to_owned();
        // Not by its command line, which is also empty while it starts. Only one that has ended has no program.
        fs::read_link(format!("/proc/{pid}/exe")).is_ok().then_some(pid)
    }

    /// Every node that there is by now.
    fn node_names(&self) -> Vec<String> {
        let folder = fs::read_dir(self.cluster.file_path("nodes")).expect("a folder");
        folder.map(|entry| entry.expect("an entry").file_name().into_string().expect("UTF-8")).collect()
    }

    /// As a new disk in the old machine: its keys are there, what it kept is not.
    fn wipe_node_data(&self, who: Who) {
        if let Some(name) = self.node_name_for_role(who) {
            fs::remove_dir_all(self.cluster.file_path(&format!("nodes/{name}/data"))).expect("wiped");
            fs::remove_file(self.cluster.file_path(&format!("nodes/{name}/keys/guard.cbor"))).expect("wiped");
        }
    }

    fn ingest(&mut self, name: &str) {
        self.ingest_all(&[name.to_owned()]);
    }

    /// Ingests originals in one command, which is said again until it succeeds.
    fn ingest_all(&mut self, names: &[String]) {
        let files: Vec<_> = names.iter().map(|name| self.cluster.scratch_path(name)).collect();
        for (number, file) in files.iter().enumerate() {
            fs::write(file, data::seeded_random_bytes(40_000, 1000 + (self.history.item_count() + number) as u64))
                .expect("writes");
        }
        let mut words = ingest_arguments(&files[0]);
        words.extend(files[1..].iter().map(|file| file.to_str().expect("UTF-8")));
        words.extend(["--output", "json"]);
        let mut items = Value::Null;
        self.wait_until(&format!("the ingest of {names:?}"), SERVICE_TIMEOUT, |stage| {
            let output = stage.cluster.run(&words);
            items = serde_json::from_slice::<Value>(&output.stdout).unwrap_or_default();
            output.status.success()
        });
        for (file, item) in files.iter().zip(items.as_array().expect("a list")) {
            assert_eq!(item["file"].as_str(), file.to_str(), "{item:#}");
            self.history.remember_ingested_item(file, item);
        }
    }

    fn assert_history_intact(&mut self) -> usize {
        self.history.assert_catalogue_lists_items(&self.cluster);
        self.history.read_and_check_ledger(&self.cluster);
        for item in self.history.sample_item_ids(&[], usize::MAX, &mut Random::new(1)) {
            let copy = self.cluster.request_approve_and_copy_out(&item, &format!("copy-{item}"));
            assert!(copy.exists());
        }
        for name in self.node_names() {
            let log = fs::read(self.cluster.file_path(&format!("nodes/{name}/node.log"))).expect("reads a log");
            let log = String::from_utf8_lossy(&log);
            assert_eq!(log.lines().find(|line| line.contains("panicked")), None, "{name} panicked");
        }
        self.history.item_count()
    }

    fn wait_until(&self, what: &str, patience: Duration, mut is_so: impl FnMut(&Self) -> bool) {
        let start = Instant::now();
        while !is_so(self) {
            assert!(start.elapsed() < patience, "{what} did not come about within {patience:?}");
            thread::sleep(POLL_INTERVAL);
        }
    }
}

impl Drop for Stage {
    fn drop(&mut self) {
        for child in &mut self.starting {
            // Most have ended by themselves.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
