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
use self::plan::{End, Members, Moment, Plan, Struck, Work};
use crate::cluster::{Cluster, Shape};
use crate::data;
use crate::random::Random;
use crate::rounds::{Failed, Stage, Summary, ingest_words, said, submit_words};
use crate::shim::{Call, Rule};

/// On six nodes each leaves a place for the slots of one that goes.
const SCHEMES: [&str; 2] = ["2+2", "3+2"];
const PARITY: usize = 2;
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
    pub const fn healed_count(&self) -> usize {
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
pub fn play(
    binary: &Path,
    seed: u64,
    range: std::ops::RangeInclusive<u64>,
    mut tell: impl FnMut(u64, &Report),
) -> Result<Summary, Failed> {
    let (mut summary, mut town, last) = (Summary::default(), None::<Town>, *range.end());
    for round in range {
        let mut random = Random::new(Random::new(seed).number() ^ round.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let (plan, mut founding) = (Plan::draw(round, &mut random), random.branch());
        let played = catch_unwind(AssertUnwindSafe(|| {
            if town.is_none() {
                town.insert(Town::new(binary, founding.one_of::<&str>(&SCHEMES))).prepare(&mut founding);
            }
            let playing = town.as_mut().expect("made above");
            let mut report = playing.play(plan, &mut random);
            let is_full = list(&playing.status["volumes"]).len() > VOLUMES_MAX;
            if is_full || round == last || round.is_multiple_of(ROUNDS_OF_A_CLUSTER) {
                report.read += playing.read_back(&playing.stage.history.all());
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
                let folder = town.as_mut().map(|town| town.stage.cluster.keep());
                return Err(Failed { round, why: format!("{plan}: {}", said(&*panic)), folder });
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
        let (members, disks) = (stage.cluster.names(), Disks::below(stage.cluster.file("nodes")));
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
    fn prepare(&mut self, random: &mut Random) {
        let (members, keys) = (self.members.clone(), self.cluster().path("keys").display().to_string());
        for node in &members[3..5] {
            let (voter, home) = (self.home("n1"), self.home(node));
            let request = format!("{home}/node.request");
            self.cluster().done(&["node", "share-keys", &request, "--to", &keys, "--home", &voter, "--yes"]);
            self.cluster().done(&["node", "take-keys", &keys, "--home", &home]);
        }
        for node in &members[3..] {
            let station = self.begin_ingest(3, random);
            self.acknowledge(station);
            self.order(&["drain", node]);
            self.order(&["undrain", node]);
        }
        self.stage.shim.set_rules(&[SLOW_SYNC]);
        self.restart(&members);
        self.wait_until_whole();
    }

    fn play(&mut self, plan: Plan, random: &mut Random) -> Report {
        let (start, erased) = (Instant::now(), self.disks.erased_count());
        if plan.work == Work::Reencode {
            self.store_narrow(&mut random.branch());
        }
        let subject = self.subject(plan, &mut random.branch());
        let wanted = self.stage.history.some(&[], 2, &mut random.branch());
        let grant = self.grant(&wanted);
        let proposal = (plan.members == Members::NewVoter).then(|| self.propose_voter(&subject, random));

        let first_station = self.begin_ingest(1, random);
        self.begin_work(plan, &subject, &mut random.branch());
        let target = self.wait_for(plan.moment).unwrap_or_else(|| subject.clone());
        let (second_station, reader) = (self.begin_ingest(2, random), self.begin_copy_out(&grant));
        let joining = (plan.members == Members::NewNode).then(|| self.begin_joining(&subject));
        if let Some(proposal) = &proposal {
            self.insist(&["--as", "security", "cluster", "voter", "approve", proposal]);
        }
        thread::sleep(Duration::from_millis(random.below(if plan.members == Members::Stay { 100 } else { 1000 })));
        if plan.work.end() == End::CancelledBeforeFault {
            self.end_work(plan.work, &subject);
        }
        self.strike(plan, &self.struck(plan.struck, [&subject, &target]), &mut random.branch());
        if plan.work.end() == End::CancelledAfterFault {
            self.end_work(plan.work, &subject);
        }

        let files = [self.acknowledge(first_station), self.acknowledge(second_station)].concat();
        match self.finish(reader) {
            Ok(copied) => self.stage.history.compare_copies(&copied, &wanted),
            Err(why) => assert_ne!(plan.struck, Struck::Nobody, "a copy-out failed: {why}"),
        }
        if let Some(joining) = joining {
            self.take_in(joining);
        }
        self.stage.history.check_receipts(self.cluster(), &files);
        if proposal.is_some() {
            self.follow_voters();
        }
        let changes = self.wait_until_whole();
        let erased = self.disks.erased_count().saturating_sub(erased);
        let read = self.read_back(&self.stage.history.some(&files, 3, random));
        self.stage.history.check_catalogue(self.cluster());
        self.stage.history.check_ledger(&self.stage.cluster);
        self.check_logs();
        self.tidy_up(plan, &subject);
        Report { plan, changes, erased, new: files.len(), read, elapsed: start.elapsed() }
    }

    /// Leaves narrow footage on whole disks, with re-encoding paused.
    fn store_narrow(&mut self, random: &mut Random) {
        self.order(&["scrub", "pause", "--for", "1h"]);
        let away = self.nodes(|node| node["raft_role"] == "learner");
        self.running.retain(|node, _| !away.contains(node));
        let station = self.begin_ingest(16, random);
        self.acknowledge(station);
        away.iter().for_each(|node| self.start(node));
        self.wait_until_whole();
        assert!(self.disks.narrow_count(self.width) > 0, "nothing is narrow");
    }

    /// A node that holds something, where there is one. A voter can neither be removed nor be drained while votes change.
    fn subject(&self, plan: Plan, random: &mut Random) -> String {
        let mut nodes = self.nodes(|node| plan.members == Members::Stay || node["raft_role"] == "learner");
        nodes.sort_by_key(|node| std::cmp::Reverse(self.disks.bytes_on(node)));
        random.one_of(&nodes[..nodes.len() * 2 / 3]).clone()
    }

    fn begin_work(&mut self, plan: Plan, subject: &str, random: &mut Random) {
        if plan.rot_count > 0 {
            self.disks.rot(plan.rot_count, random);
            self.order(&["scrub", "start"]);
        }
        match plan.work {
            Work::Scrub => {}
            // This ends the pause.
            Work::Reencode => self.order(&["scrub", "start"]),
            Work::Drain(_) => self.order(&["drain", subject]),
            Work::Rebuild(_) => {
                self.running.remove(subject);
                self.order(&["lost", subject]);
            }
            Work::Rebalance(_) => {
                self.resize(subject, Some(8 * self.disks.bytes_on(subject).max(128 << 10)));
                self.order(&["spread", "start"]);
            }
        }
    }

    fn end_work(&mut self, work: Work, subject: &str) {
        match work {
            Work::Scrub | Work::Reencode => {}
            Work::Drain(_) => self.order(&["undrain", subject]),
            Work::Rebuild(_) => self.start(subject),
            // Refused where it has ended by itself.
            Work::Rebalance(_) => drop(self.ask(&[&["cluster", "spread", "end"], &REASON[..]].concat())),
        }
    }

    /// Answers the node that shards were seen to come to.
    fn wait_for(&mut self, moment: Moment) -> Option<String> {
        let (Moment::Asked(pause) | Moment::FirstShard(pause)) = moment;
        let (start, mut target) = (Instant::now(), None);
        while matches!(moment, Moment::FirstShard(_)) && target.is_none() && start.elapsed() < WORK_TIMEOUT {
            thread::sleep(POLL_INTERVAL);
            target = self.look();
        }
        thread::sleep(pause);
        self.look().or(target)
    }

    fn struck(&self, struck: Struck, [subject, target]: [&str; 2]) -> Vec<String> {
        let nodes = |struck| {
            let mut nodes = self.nodes(|node| match struck {
                Struck::Nobody => false,
                Struck::Target => node["name"] == target,
                Struck::Subject => node["name"] == subject,
                Struck::TargetAndSubject => node["name"] == target || node["name"] == subject,
                Struck::Leader => node["raft_role"] == "leader",
                Struck::DistrictOfTarget => node["district"] == self.district(target),
                Struck::All => true,
            });
            nodes.retain(|node| self.running.contains_key(node));
            nodes
        };
        // The one that was meant may be the one that is lost.
        if struck != Struck::Nobody && nodes(struck).is_empty() { nodes(Struck::All) } else { nodes(struck) }
    }

    fn strike(&mut self, plan: Plan, nodes: &[String], random: &mut Random) {
        for node in nodes {
            self.running.get_mut(node).expect("it runs").0.kill().expect("kills");
        }
        for node in nodes {
            self.running.remove(node);
            if let Some(loss) = plan.loss {
                self.stage.shim.cut(node, loss, random);
            }
        }
        self.look();
        thread::sleep(plan.outage);
        nodes.iter().for_each(|node| self.start(node));
    }

    /// Waits until the cluster says that nothing is left to do, and its disks show that every item has all its shards.
    fn wait_until_whole(&mut self) -> Changes {
        self.wait("full redundancy", |town| {
            let repair = town.ask(&["cluster", "repair"])?;
            if repair["waiting_volumes"] != 0 || !list(&repair["moves"]).is_empty() || !repair["spreading"].is_null() {
                return Err(repair.to_string());
            }
            town.status = town.ask(&["cluster", "status"])?;
            let answering = town.nodes(|node| node["state"] != "unreachable");
            if town.status["repair_queue"] != 0 || answering.len() != town.running.len() {
                return Err(town.status.to_string());
            }
            town.look();
            town.disks.check_whole(&town.stage.history.all(), &town.status)
        })
    }

    /// Nobody has forged or put back anything, so no disk may say that.
    fn check_logs(&self) {
        for node in &self.members {
            let log = fs::read(format!("{}/node.log", self.home(node))).expect("reads a log");
            let is_alarm = |line: &&str| line.contains("does not continue") || line.contains("panicked");
            assert_eq!(String::from_utf8_lossy(&log).lines().find(is_alarm), None, "{node}");
        }
    }

    /// Leaves six nodes in service for the next round.
    fn tidy_up(&mut self, plan: Plan, subject: &str) {
        if plan.members == Members::NewNode {
            self.order(&["remove", subject]);
            self.running.remove(subject);
            self.members.retain(|node| node != subject);
        } else if plan.work.empties_subject() {
            self.end_work(plan.work, subject);
        } else if matches!(plan.work, Work::Rebalance(_)) {
            self.resize(subject, None);
        }
        self.wait("a healthy cluster", |town| {
            town.status = town.ask(&["cluster", "status"])?;
            if town.status["healthy"] == true { Ok(()) } else { Err(town.status.to_string()) }
        });
        self.wait("the full scheme", |town| {
            town.wait_until_whole();
            let is_told = town.status["reencoding"]["narrow_bytes"].as_u64().unwrap_or(0) == 0;
            if is_told && town.disks.narrow_count(town.width) == 0 { Ok(()) } else { Err(town.status.to_string()) }
        });
    }
}

/// Members.
impl Town {
    /// In another district than the subject's. Answers the number of the proposal.
    fn propose_voter(&mut self, subject: &str, random: &mut Random) -> String {
        let able = self.nodes(|node| {
            node["raft_role"] == "learner" && node["kind"] == "catalogue" && node["district"] != self.district(subject)
        });
        let new = random.one_of(&able);
        let old = self.nodes(|node| node["raft_role"] != "learner" && node["district"] == self.district(new));
        let proposed = self.insist(&[&["cluster", "voter", "replace", &old[0], new], &REASON[..]].concat());
        text(&proposed["proposal"]).to_owned()
    }

    /// Waits until the votes have changed, and gives clients the new policy.
    fn follow_voters(&mut self) {
        self.wait("the change of voters", |town| {
            let changes = town.ask(&["cluster", "voter", "list"])?;
            if changes[0]["state"] == "settled" { Ok(()) } else { Err(changes.to_string()) }
        });
        // The command prints it, and fails because the context has another.
        let policy: Value = self.wait("the new policy", |town| {
            let output = town.cluster().run(&["ledger", "policy", "--output", "json"]);
            serde_json::from_slice(&output.stdout).map_err(|_| format!("{output:?}"))
        });
        fs::write(self.cluster().file("policy.tlog-policy"), text(&policy["tlog_policy"])).expect("writes");
        self.stage.history.forget_ledger();
    }

    fn begin_joining(&mut self, subject: &str) -> Errand {
        let (district, dir) = (self.district(subject).to_owned(), self.cluster().dir());
        let is_storage = self.nodes(|node| node["kind"] == "storage").iter().any(|node| node == subject);
        let kind = if is_storage { "--storage" } else { "--can-vote" };
        self.begin(&["dev", "add-node", kind, "--district", &district, "--dir", &dir])
    }

    fn take_in(&mut self, joining: Errand) {
        let node = text(&self.finish(joining).expect("a node joins")["name"]).to_owned();
        self.members.push(node.clone());
        self.restart(&[node]);
    }

    fn nodes(&self, is_wanted: impl Fn(&&Value) -> bool) -> Vec<String> {
        list(&self.status["nodes"]).iter().filter(is_wanted).map(|node| text(&node["name"]).to_owned()).collect()
    }

    fn district(&self, name: &str) -> &str {
        text(&list(&self.status["nodes"]).iter().find(|node| node["name"] == name).expect("a node")["district"])
    }

    fn home(&self, node: &str) -> String {
        format!("{}/nodes/{node}", self.cluster().dir())
    }

    /// Lets a node use so much of its disk, or all of it.
    fn resize(&mut self, node: &str, capacity_bytes: Option<usize>) {
        let path = format!("{}/node.toml", self.home(node));
        let config = fs::read_to_string(&path).expect("reads");
        let config: String = config.split_inclusive('\n').filter(|line| !line.starts_with("capacity")).collect();
        let capacity = capacity_bytes.map(|bytes| format!("capacity = \"{}KiB\"\n", bytes >> 10)).unwrap_or_default();
        fs::write(path, config.replace("[[disk]]\n", &format!("[[disk]]\n{capacity}"))).expect("writes");
        self.running.remove(node);
        self.start(node);
        // The others hear of it with their next ping.
        thread::sleep(2 * ASK_PERIOD);
    }

    /// Makes nodes that `dev` has started children of this process: then their end is seen at once.
    fn restart(&mut self, nodes: &[String]) {
        self.stage.kill(nodes);
        nodes.iter().for_each(|node| self.start(node));
    }

    fn start(&mut self, node: &str) {
        let home = self.home(node);
        let log = OpenOptions::new().append(true).open(format!("{home}/node.log")).expect("opens a log");
        let mut command = self.cluster().command(&["node", "run", "--config", &format!("{home}/node.toml")]);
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
        let files: Vec<_> = (0..count).map(|_| self.new_file("original")).collect();
        for file in &files {
            let length = 15_000 + random.position(30_000);
            fs::write(file, data::bytes(length, random.number())).expect("writes an original");
        }
        let mut words = ingest_words(&files[0]);
        words.extend(files[1..].iter().map(|file| file.to_str().expect("UTF-8")));
        self.begin(&words)
    }

    /// A station waits out every fault by itself. Answers its files.
    fn acknowledge(&mut self, station: Errand) -> Vec<PathBuf> {
        let items = self.finish(station).expect("a station gets its receipts");
        let acknowledge = |item: &Value| {
            let file = PathBuf::from(text(&item["file"]));
            self.stage.history.acknowledge(&file, item);
            file
        };
        list(&items).iter().map(acknowledge).collect()
    }

    fn grant(&self, items: &[String]) -> String {
        let request = text(&self.cluster().json(&submit_words(items))["request"]).to_owned();
        self.cluster().done(&["--as", "approver", "request", "approve", &request]);
        request
    }

    fn begin_copy_out(&mut self, grant: &str) -> Errand {
        let to = self.new_file("copies");
        self.begin(&["--as", "archivist", "copy-out", grant, "--to", to.to_str().expect("UTF-8")])
    }

    fn read_back(&mut self, items: &[String]) -> usize {
        let reader = self.begin_copy_out(&self.grant(items));
        let copied = self.finish(reader).expect("a copy-out");
        self.stage.history.compare_copies(&copied, items);
        items.len()
    }

    fn order(&mut self, words: &[&str]) {
        self.insist(&[&["cluster"], words, &REASON].concat());
    }

    /// Says it until it is taken: a node is not lost before it has been silent for a while, nor removed before it is empty.
    fn insist(&mut self, words: &[&str]) -> Value {
        self.wait(&words.join(" "), |town| town.ask(words))
    }

    fn ask(&self, words: &[&str]) -> Result<Value, String> {
        let output = self.cluster().run(&[words, &["--output", "json"]].concat());
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into_owned());
        }
        Ok(serde_json::from_slice(&output.stdout).expect("JSON"))
    }

    fn begin(&mut self, words: &[&str]) -> Errand {
        let (printed, said) = (self.new_file("printed"), self.new_file("said"));
        let file = |path| fs::File::create(path).expect("makes a file");
        let mut command = self.cluster().command(&[words, &["--output", "json"]].concat());
        command.stdin(Stdio::null()).stdout(file(&printed)).stderr(file(&said));
        Errand { process: Process(command.spawn().expect("the binary runs")), printed, said }
    }

    fn finish(&mut self, mut errand: Errand) -> Result<Value, String> {
        let (start, read) = (Instant::now(), |path| fs::read_to_string(path).expect("reads"));
        loop {
            match errand.process.0.try_wait().expect("asks") {
                Some(end) if end.success() => return Ok(serde_json::from_str(&read(&errand.printed)).expect("JSON")),
                Some(_) => return Err(read(&errand.said)),
                None => assert!(start.elapsed() < TIMEOUT, "a client does not end: {}", read(&errand.said)),
            }
            self.check_running();
            thread::sleep(POLL_INTERVAL);
        }
    }

    fn wait<T>(&mut self, what: &str, mut is_so: impl FnMut(&mut Self) -> Result<T, String>) -> T {
        let start = Instant::now();
        loop {
            match is_so(self) {
                Ok(found) => return found,
                Err(why) => assert!(start.elapsed() < TIMEOUT, "{what} did not come about: {why}"),
            }
            thread::sleep(ASK_PERIOD.max(start.elapsed() / 5));
            self.look();
        }
    }

    /// At the processes and the disks; answers as [`Disks::look`].
    fn look(&mut self) -> Option<String> {
        self.check_running();
        self.disks.look(&self.members)
    }

    fn check_running(&mut self) {
        for (node, process) in &mut self.running {
            assert_eq!(process.0.try_wait().expect("asks"), None, "{node} ended by itself");
        }
    }

    fn new_file(&mut self, name: &str) -> PathBuf {
        self.file_count += 1;
        self.cluster().path(&format!("{name}-{}", self.file_count))
    }

    const fn cluster(&self) -> &Cluster {
        &self.stage.cluster
    }
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}
