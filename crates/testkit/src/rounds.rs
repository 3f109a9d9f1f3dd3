//! Fault rounds: clients work on a cluster under the disk shim, something goes wrong at a moment that the seed chose, the
//! cluster comes back, and everything it ever acknowledged is compared with what it says now (`history`).
//!
//! What a round does follows from the seed and the round's number alone; how the processes interleave does not, so a
//! failing seed may have to be played a few times. A round that fails panics.

use std::fmt;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::cluster::{Cluster, Shape};
use crate::data;
use crate::history::History;
use crate::lines::BadLine;
use crate::network::Network;
use crate::powercut::Loss;
use crate::random::Random;
use crate::shim::{Rule, Shim};

/// A cluster is replaced by a new one after so many rounds.
const ROUNDS_OF_A_CLUSTER: u64 = 50;
const NODES: usize = 6;
/// Of the three that do not vote, one keeps the catalogue.
const STORAGE_NODES: usize = 2;
const CLIENTS: usize = 3;
const MIB: u64 = 1 << 20;
/// No client needs longer, faults and all.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(60);
const AS_JSON: [&str; 2] = ["--output", "json"];
/// Exit code of a command line that was not understood.
const USAGE: i32 = 2;
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// What goes wrong in a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    KillAll,
    KillLeader,
    KillDistrict(u64),
    Pause(usize),
    CutAll(Loss),
    CutOne(usize, Loss),
    KillClient(usize),
    Line(BadLine),
}

impl Fault {
    fn draw_at_random(random: &mut Random) -> Self {
        let node = random.next_index(NODES);
        let loss = *random.choose(&[Loss::All, Loss::Some, Loss::Torn]);
        match random.next_below(12) {
            0 | 1 => Self::KillAll,
            2 => Self::KillLeader,
            3 => Self::KillDistrict(random.next_below(3)),
            4 => Self::Pause(node),
            5..=8 => Self::CutAll(loss),
            9 | 10 => Self::CutOne(node, loss),
            _ => Self::KillClient(random.next_index(CLIENTS)),
        }
    }
}

/// What a round did.
#[derive(Debug)]
pub struct Report {
    fault: Fault,
    new: usize,
    read: usize,
    elapsed: Duration,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.elapsed.as_secs_f32();
        write!(f, "{:?}, {} new items, {} read back, {seconds:.1} s", self.fault, self.new, self.read)
    }
}

/// What all rounds did.
#[derive(Clone, Copy, Debug, Default)]
pub struct Summary {
    /// Rounds that passed.
    pub rounds: u64,
    /// Items acknowledged in them.
    pub items: usize,
    /// Times that an item was read back.
    pub read: usize,
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} rounds, {} items acknowledged, {} times read back, 0 lost", self.rounds, self.items, self.read)
    }
}

/// A round that failed.
#[derive(Debug)]
pub struct Failed {
    /// Its number.
    pub round: u64,
    /// What was wrong.
    pub why: String,
    /// The cluster's folder and the clients' files, kept. None where no cluster came up.
    pub folder: Option<PathBuf>,
}

/// Plays the rounds of `range`, telling each; stops at the first that fails.
pub fn play_fault_rounds(
    binary: &Path,
    seed: u64,
    range: std::ops::RangeInclusive<u64>,
    tell: impl FnMut(u64, &Report),
) -> Result<Summary, Failed> {
    play_rounds_on_stage(|| Stage::with_storage_nodes(binary), seed, range, tell)
}

/// As [`play_fault_rounds`], where each fault is a district's line that is slow, full, or bad in one direction.
pub fn play_network_fault_rounds(
    binary: &Path,
    seed: u64,
    range: std::ops::RangeInclusive<u64>,
    tell: impl FnMut(u64, &Report),
) -> Result<Summary, Failed> {
    play_rounds_on_stage(|| Stage::with_network(binary), seed, range, tell)
}

fn play_rounds_on_stage(
    new_stage: impl Fn() -> Stage,
    seed: u64,
    range: std::ops::RangeInclusive<u64>,
    mut tell: impl FnMut(u64, &Report),
) -> Result<Summary, Failed> {
    let mut summary = Summary::default();
    let mut stage: Option<Stage> = None;
    for round in range {
        let played = catch_unwind(AssertUnwindSafe(|| {
            if stage.as_ref().is_none_or(|stage| stage.rounds == ROUNDS_OF_A_CLUSTER) {
                stage = None;
                stage = Some(new_stage());
            }
            let random = Random::new(Random::new(seed).next_u64() ^ round.wrapping_mul(0x9e37_79b9_7f4a_7c15));
            stage.as_mut().expect("made above").play_round(round, random)
        }));
        match played {
            Ok(report) => {
                tell(round, &report);
                summary.rounds += 1;
                summary.items += report.new;
                summary.read += report.read;
            }
            Err(panic) => {
                let folder = stage.as_mut().map(|stage| stage.cluster.stop_and_keep_folder());
                return Err(Failed { round, why: panic_text(&*panic), folder });
            }
        }
    }
    Ok(summary)
}

/// Whether the checks find what a disk that lies about syncs loses: an item is acknowledged, the power of all nodes
/// is cut, and the item is looked for.
#[must_use]
pub fn item_survives_power_cut(binary: &Path, syncs_count: bool) -> bool {
    let mut stage = Stage::with_shape(binary, Shape { scheme: "2+1", ..Shape::three_nodes() });
    if !syncs_count {
        stage.shim.set_rules(&[Rule::IgnoreSync]);
    }
    let (file, item) = stage.cluster.ingest_bytes("acknowledged", &data::seeded_random_bytes(9 << 20, 1));
    stage.history.remember_ingested_item(&file, &item);
    stage.cut_power(&stage.cluster.node_names(), Loss::All, &mut Random::new(1));
    stage.shim.set_rules(&[]);
    catch_unwind(AssertUnwindSafe(|| {
        stage.cluster.start_nodes_until_healthy();
        stage.assert_history_intact(&[file], &mut Random::new(1));
    }))
    .is_ok()
}

pub(crate) fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().cloned();
    text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned())).unwrap_or_default()
}

/// A cluster, its shim and its history.
pub(crate) struct Stage {
    pub(crate) history: History,
    pub(crate) cluster: Cluster,
    pub(crate) shim: Shim,
    /// With it, the faults are those of lines.
    network: Option<Network>,
    rounds: u64,
}

/// A file that a client is to ingest, and what it printed when it did.
struct Errand {
    file: PathBuf,
    acknowledged: Option<Value>,
}

impl Stage {
    pub(crate) fn new(binary: &Path) -> Self {
        Self::with_shape(binary, Shape { nodes: NODES, ..Shape::default() })
    }

    fn with_storage_nodes(binary: &Path) -> Self {
        Self::with_shape(binary, Shape { nodes: NODES, storage_nodes: STORAGE_NODES, ..Shape::default() })
    }

    pub(crate) fn with_shape(binary: &Path, shape: Shape) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let shim = Shim::new(&folder.path().join("shim"), &folder.path().join("cluster/nodes"));
        let profile = folder.path().join("profile.toml");
        let text = include_str!("../../../profiles/dev.toml").replace("uses = 10", "uses = 1");
        fs::write(&profile, text).expect("writes");
        let shape = Shape { profile: Some(profile), ..shape };
        let cluster = Cluster::start_in_folder(folder, binary, shape, shim.environment_variables(Some("node run")));
        Self { history: History::default(), cluster, shim, network: None, rounds: 0 }
    }

    fn with_network(binary: &Path) -> Self {
        let mut stage = Self::with_storage_nodes(binary);
        stage.network = Some(Network::restart_cluster_behind_relays(&stage.cluster));
        stage
    }

    fn play_round(&mut self, round: u64, mut random: Random) -> Report {
        let start = Instant::now();
        let (fault, moment_ms_max) = if self.network.is_some() {
            // A line goes bad early, while most footage has yet to cross it.
            (Fault::Line(BadLine::draw_at_random(&mut random)), 100)
        } else {
            (Fault::draw_at_random(&mut random), 700)
        };
        let moment = Duration::from_millis(random.next_below(moment_ms_max));
        let errands = self.run_clients_with_fault(round, fault, moment, &mut random);
        self.cluster.start_nodes_until_healthy();
        let files = self.finish_pending_ingests(errands);
        let read = self.assert_history_intact(&files, &mut random);
        self.rounds += 1;
        Report { fault, new: files.len(), read, elapsed: start.elapsed() }
    }

    /// Clients at work, and the fault among them.
    fn run_clients_with_fault(
        &mut self,
        round: u64,
        fault: Fault,
        moment: Duration,
        random: &mut Random,
    ) -> Vec<Errand> {
        let killed = AtomicBool::new(false);
        let mut queues: Vec<Vec<Errand>> =
            (0..CLIENTS).map(|client| write_random_originals(&self.cluster, round, client, random)).collect();
        let mut chance = random.fork_generator();
        let items = self.history.sample_item_ids(&[], 2, random);
        let this = &*self;
        thread::scope(|scope| {
            for (client, queue) in queues.iter_mut().enumerate() {
                let killed = (fault == Fault::KillClient(client)).then_some(&killed);
                scope.spawn(move || this.ingest_all(queue, killed));
            }
            scope.spawn(|| this.try_copy_out_during_fault(&items, round));
            thread::sleep(moment);
            this.inject_fault(fault, &killed, &mut chance);
        });
        queues.into_iter().flatten().collect()
    }

    fn ingest_all(&self, queue: &mut [Errand], killed: Option<&AtomicBool>) {
        for errand in queue {
            let mut command = self.cluster.build_command(&ingest_arguments(&errand.file));
            let mut client =
                command.args(AS_JSON).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("a client starts");
            let start = Instant::now();
            while client.try_wait().expect("asks").is_none() {
                let shot = killed.is_some_and(|killed| killed.swap(false, Ordering::Relaxed));
                if shot || start.elapsed() > CLIENT_TIMEOUT {
                    client.kill().expect("kills");
                }
                thread::sleep(POLL_INTERVAL);
            }
            let output = client.wait_with_output().expect("its output");
            assert_ne!(output.status.code(), Some(USAGE), "the round asks wrongly");
            if output.status.success() {
                let printed: Value = serde_json::from_slice(&output.stdout).expect("JSON");
                errand.acknowledged = Some(printed[0].clone());
            }
        }
    }

    /// A request, its approval and its copy-out during the fault. Each may fail; what is copied must be right.
    fn try_copy_out_during_fault(&self, items: &[String], round: u64) {
        if items.is_empty() {
            return;
        }
        let submitted =
            self.cluster.build_command(&copy_request_arguments(items)).args(AS_JSON).output().expect("runs");
        assert_ne!(submitted.status.code(), Some(USAGE), "the round asks wrongly");
        if !submitted.status.success() {
            return;
        }
        let request: Value = serde_json::from_slice(&submitted.stdout).expect("JSON");
        let request = request["request"].as_str().expect("a number");
        if !self.cluster.run(&["--as", "approver", "request", "approve", request]).status.success() {
            return;
        }
        let to = self.cluster.scratch_path(&format!("meanwhile-{round}"));
        let words = ["--as", "archivist", "copy-out", request, "--to", to.to_str().expect("UTF-8"), "--output", "json"];
        let copied = self.cluster.run(&words);
        if copied.status.success() {
            self.history.assert_copies_match(&serde_json::from_slice(&copied.stdout).expect("JSON"), items);
        }
    }

    fn inject_fault(&self, fault: Fault, client: &AtomicBool, random: &mut Random) {
        let names = self.cluster.node_names();
        match fault {
            Fault::KillAll => self.kill_nodes(&names),
            Fault::KillLeader => {
                let status = self.cluster.run_for_json(&["dev", "status", "--dir", &self.cluster.dir()]);
                self.kill_nodes(&[status["leader"].as_str().unwrap_or("n1").to_owned()]);
            }
            Fault::KillDistrict(district) => {
                let district = usize::try_from(district).expect("small");
                self.kill_nodes(&[names[district].clone(), names[district + 3].clone()]);
            }
            Fault::Pause(node) => {
                let pids = self.pids(&names[node..=node]);
                send_signal("STOP", &pids);
                thread::sleep(Duration::from_millis(500 + random.next_below(2500)));
                send_signal("CONT", &pids);
            }
            Fault::CutAll(loss) => self.cut_power(&names, loss, random),
            Fault::CutOne(node, loss) => self.cut_power(&names[node..=node], loss, random),
            Fault::KillClient(_) => client.store(true, Ordering::Relaxed),
            Fault::Line(line) => line.degrade_wait_and_heal(self.network.as_ref().expect("drawn only with a network")),
        }
        // Killed processes start again while the clients still try.
        self.cluster.start_nodes_until_healthy();
    }

    fn cut_power(&self, nodes: &[String], loss: Loss, random: &mut Random) {
        self.kill_nodes(nodes);
        for node in nodes {
            self.shim.cut_power(node, loss, random);
        }
    }

    /// All at the same moment, and returns when they are gone.
    pub(crate) fn kill_nodes(&self, nodes: &[String]) {
        send_signal("KILL", &self.pids(nodes));
        self.cluster.run_dev_verb_on_nodes("kill", &nodes.iter().map(String::as_str).collect::<Vec<_>>());
    }

    /// Whether the node's process runs.
    pub(crate) fn is_node_running(&self, node: &str) -> bool {
        let status = self.cluster.run_for_json(&["dev", "status", "--dir", &self.cluster.dir()]);
        let nodes = status["nodes"].as_array().expect("nodes");
        nodes.iter().any(|found| found["name"] == node && found["running"] == true)
    }

    fn pids(&self, nodes: &[String]) -> Vec<String> {
        let pid = |node: &String| fs::read_to_string(self.cluster.file_path(&format!("nodes/{node}/pid")));
        nodes.iter().map(|node| pid(node).expect("a pid file").trim().to_owned()).collect()
    }

    /// Ingests what no client finished, and some that one did: that changes nothing. Answers all files.
    fn finish_pending_ingests(&mut self, errands: Vec<Errand>) -> Vec<PathBuf> {
        for (position, errand) in errands.iter().enumerate() {
            if let Some(item) = &errand.acknowledged {
                self.history.remember_ingested_item(&errand.file, item);
            }
            if errand.acknowledged.is_none() || position == 0 {
                let item = self.cluster.run_for_json(&ingest_arguments(&errand.file))[0].clone();
                assert!(errand.acknowledged.is_none() || item["already_ingested"] == true, "{item:#}");
                self.history.remember_ingested_item(&errand.file, &item);
            }
        }
        errands.into_iter().map(|errand| errand.file).collect()
    }

    /// Everything that was acknowledged, against what the cluster says now. Answers how many items were read.
    pub(crate) fn assert_history_intact(&mut self, files: &[PathBuf], random: &mut Random) -> usize {
        let others = if self.rounds + 1 == ROUNDS_OF_A_CLUSTER { self.history.item_count() * 3 } else { 3 };
        let items = self.history.sample_item_ids(files, others, random);
        self.history.assert_receipts_verify(&self.cluster, files);
        self.check_single_use_copy_out(&items);
        self.history.assert_catalogue_lists_items(&self.cluster);
        self.history.read_and_check_ledger(&self.cluster);
        assert_eq!(self.history.shard_fault_records(), [] as [Value; 0], "synced shards went bad");
        // What chunks counted without while nodes were away is made good by itself.
        self.cluster.wait_until_repaired();
        for node in self.cluster.node_names() {
            let log = fs::read(self.cluster.file_path(&format!("nodes/{node}/node.log"))).expect("reads a log");
            let log = String::from_utf8_lossy(&log);
            let line = log.lines().find(|line| line.contains("panicked"));
            assert_eq!(line, None, "{node} panicked");
        }
        items.len()
    }

    fn check_single_use_copy_out(&self, items: &[String]) {
        let request =
            self.cluster.run_for_json(&copy_request_arguments(items))["request"].as_str().expect("a number").to_owned();
        self.cluster.run_expecting_success(&["--as", "approver", "request", "approve", &request]);
        let folder = self.cluster.scratch_path("out");
        let to = folder.to_str().expect("UTF-8");
        let copied = self.cluster.run_for_json(&["--as", "archivist", "copy-out", &request, "--to", to]);
        self.history.assert_copies_match(&copied, items);
        let again = self.cluster.scratch_path(&format!("again-{request}"));
        self.cluster.run_expecting_failure(
            3,
            &["--as", "archivist", "copy-out", &request, "--to", again.to_str().expect("UTF-8")],
        );
        fs::remove_dir_all(folder).expect("removes the copies");
    }
}

/// The originals of one client: mostly small ones of one call, some of a few chunks, now and then one so long that its
/// manifest grows in steps and an upload resumes in its middle.
fn write_random_originals(cluster: &Cluster, round: u64, client: usize, random: &mut Random) -> Vec<Errand> {
    let count = 1 + random.next_below(3);
    (0..count)
        .map(|number| {
            let length = match random.next_below(16) {
                0..=6 => random.next_below(9000),
                7..=10 => random.next_below(MIB),
                11..=14 => 4 * MIB - 1 + random.next_below(8 * MIB),
                _ => 66 * MIB + random.next_below(MIB),
            };
            let file = cluster.scratch_path(&format!("r{round}-c{client}-{number}"));
            // Two empty originals would be one item.
            let length = usize::try_from(length).expect("small").max(8);
            fs::write(&file, data::seeded_random_bytes(length, random.next_u64())).expect("writes an original");
            Errand { file, acknowledged: None }
        })
        .collect()
}

pub(crate) fn ingest_arguments(file: &Path) -> Vec<&str> {
    let mut words = vec!["ingest", file.to_str().expect("UTF-8"), "--device", "D1", "--unit", "U1", "--recorded-start"];
    words.extend(["2026-03-01T09:30:00+08:00", "--recorded-end", "2026-03-01T09:31:00+08:00"]);
    words
}

pub(crate) fn copy_request_arguments(items: &[String]) -> Vec<&str> {
    let mut words = vec!["--as", "legal", "request", "submit", "--act", "copy", "--reason", "a round"];
    words.extend(items.iter().flat_map(|item| ["--item", item.as_str()]));
    words
}

fn send_signal(name: &str, pids: &[String]) {
    // One that has ended meanwhile is no failure of the round.
    let _ = Command::new("sh")
        .args(["-c", "name=$1; shift; kill -s \"$name\" \"$@\"", "signal", name])
        .args(pids)
        .stderr(Stdio::null())
        .status()
        .expect("a shell runs");
}
