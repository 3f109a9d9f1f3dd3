//! A cluster of node processes on this machine, driven through the command line. It is ended and deleted with the value,
//! however the test ends.

use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::{damage, seeded_random_bytes, wait, wait_for};

/// A cluster that is in service looks so from every node after this long.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A cluster whose nodes are up has mended what a test damaged after this long, or never.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(120);
/// A new leader is there after this long, or never.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(40);
/// Somebody who has not been answered by a node after this long is not answered by it.
const PROBE_TIMEOUT: Duration = Duration::from_secs(8);

/// A failed test shows so many lines of each log.
const LOG_LINES: usize = 30;

/// What `dev up` is asked for.
#[derive(Clone, Debug)]
pub struct Shape {
    /// How many nodes.
    pub nodes: usize,
    /// How many of them are storage nodes: the last ones.
    pub storage_nodes: usize,
    /// Over how many districts.
    pub districts: usize,
    /// Such as `4+2`.
    pub scheme: &'static str,
    /// A profile file in place of the built-in one.
    pub profile: Option<PathBuf>,
    /// Profiles of further agencies, which get the units `U2` and on. They need `profile`, which stands before them.
    pub further_profiles: Vec<PathBuf>,
}

impl Default for Shape {
    fn default() -> Self {
        Self { nodes: 6, storage_nodes: 0, districts: 3, scheme: "4+2", profile: None, further_profiles: Vec::new() }
    }
}

impl Shape {
    /// Three voters with a whole copy each. Take more nodes only for a test that is about them: each replica applies every entry.
    #[must_use]
    pub fn three_nodes() -> Self {
        Self { nodes: 3, scheme: "1+2", ..Self::default() }
    }

    /// Three voters and `n4`, which does not vote. As in the default shape, a chunk has a shard on every node, and goes to
    /// a narrower volume while one is away.
    #[must_use]
    pub fn four_nodes() -> Self {
        Self { nodes: 4, districts: 4, scheme: "3+1", ..Self::default() }
    }
}

/// A local cluster with one identity for each role, unit `U1` and device `D1`.
#[derive(Debug)]
pub struct Cluster {
    binary: PathBuf,
    shape: Shape,
    folder: tempfile::TempDir,
    environment: Vec<(OsString, OsString)>,
    kept: bool,
    /// Ends the nodes if this process is killed; see [`Cluster::spawn_cleanup_watchdog`].
    reaper: Option<Child>,
}

impl Cluster {
    /// Brings a cluster up with the binary at `binary` and checks that it is in service.
    ///
    /// # Panics
    /// Where it does not come up: all methods panic where something that must succeed does not.
    #[must_use]
    pub fn start_new(binary: impl Into<PathBuf>, shape: Shape) -> Self {
        Self::start_with_environment(binary, shape, [])
    }

    /// As [`Cluster::start_new`], with variables in the environment of every node, for shims that are preloaded.
    #[must_use]
    pub fn start_with_environment(
        binary: impl Into<PathBuf>,
        shape: Shape,
        environment: impl IntoIterator<Item = (OsString, OsString)>,
    ) -> Self {
        let environment = environment.into_iter().collect();
        Self::start_in_folder(tempfile::tempdir().expect("a folder"), binary, shape, environment)
    }

    /// As [`Cluster::start_with_environment`], in a folder that is there already; the cluster's own is `cluster` below it.
    #[must_use]
    pub fn start_in_folder(
        folder: tempfile::TempDir,
        binary: impl Into<PathBuf>,
        shape: Shape,
        environment: Vec<(OsString, OsString)>,
    ) -> Self {
        let mut cluster = Self { binary: binary.into(), shape, folder, environment, kept: false, reaper: None };
        cluster.reaper = Some(cluster.spawn_cleanup_watchdog());
        cluster.start_nodes_until_healthy();
        cluster
    }

    /// Nodes outlive whoever starts them, and a test that is killed by a timeout or by Ctrl-C drops nothing. This process
    /// waits for the end of its input, which comes with the end of the test's process, and then ends the nodes.
    fn spawn_cleanup_watchdog(&self) -> Child {
        let mut command = Command::new("sh");
        command.args(["-c", r#"read -r _; exec "$0" dev down --dir "$1""#]).arg(&self.binary).arg(self.dir());
        command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        command.spawn().expect("a shell runs")
    }

    /// Prints the end of each node's log, because the folder goes with the test.
    #[expect(clippy::print_stderr, reason = "the test runner shows it beside the failure")]
    fn print_log_tails(&self) {
        for (folder, file) in [("consoles", "console.log"), ("nodes", "node.log")] {
            for process in std::fs::read_dir(self.file_path(folder)).into_iter().flatten().flatten() {
                let log = std::fs::read_to_string(process.path().join(file)).unwrap_or_default();
                let lines: Vec<_> = log.lines().collect();
                let last = lines[lines.len().saturating_sub(LOG_LINES)..].join("\n");
                eprintln!("{}:\n{last}", process.file_name().display());
            }
        }
    }

    /// As [`Cluster::start_new`], with the cluster in a folder that stays when its nodes are ended. One that is there is started.
    #[must_use]
    pub fn start_in_persistent_folder(lasting: &Path, binary: impl Into<PathBuf>, shape: Shape) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let lasting = lasting.canonicalize().expect("the folder is there");
        std::os::unix::fs::symlink(lasting, folder.path().join("cluster")).expect("links");
        Self::start_in_folder(folder, binary, shape, Vec::new())
    }

    /// Ends the nodes, and keeps the folder, so that people can look for what went wrong.
    pub fn stop_and_keep_folder(&mut self) -> PathBuf {
        self.kept = true;
        self.folder.disable_cleanup(true);
        self.run_expecting_success(&["dev", "down", "--dir", &self.dir()]);
        self.folder.path().to_owned()
    }

    /// Starts every node that does not run and waits until all is in service.
    pub fn start_nodes_until_healthy(&self) {
        let nodes = self.shape.nodes.to_string();
        let districts = self.shape.districts.to_string();
        let dir = self.dir();
        let mut words = vec!["dev", "up", "--dir", &dir, "--nodes", &nodes, "--districts", &districts];
        words.extend(["--scheme", self.shape.scheme, "--no-console"]);
        // Earlier releases lack the option.
        let storage_nodes = format!("--storage-nodes={}", self.shape.storage_nodes);
        words.extend((self.shape.storage_nodes > 0).then_some(storage_nodes.as_str()));
        let profiles = self.shape.profile.iter().chain(&self.shape.further_profiles);
        let profiles: Vec<_> = profiles.map(|path| path.display().to_string()).collect();
        words.extend(profiles.iter().flat_map(|profile| ["--profile", profile]));
        let places = self.run_for_json(&words);
        assert_eq!(places["unit"], "U1");
        let named = places["nodes"].as_array().expect("nodes").len();
        // `dev up` has asked each node once; one may lose sight of another for a moment while the machine is busy.
        let start = Instant::now();
        loop {
            let status = self.status();
            let nodes = status["nodes"].as_array().expect("nodes");
            let leaders = nodes.iter().filter(|node| node["raft_role"] == "leader").count();
            if nodes.len() == named && leaders == 1 && nodes.iter().all(|node| node["state"] == "healthy") {
                return;
            }
            assert!(start.elapsed() < SETTLE_TIMEOUT, "{status:#}");
            wait::sleep_with_backoff(start);
        }
    }

    /// The cluster's folder.
    #[must_use]
    pub fn dir(&self) -> String {
        self.scratch_path("cluster").display().to_string()
    }

    /// A place for the test's own files, deleted with the cluster.
    #[must_use]
    pub fn scratch_path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// A file of the cluster's folder, such as `identities/ops.pem`.
    #[must_use]
    pub fn file_path(&self, name: &str) -> PathBuf {
        self.scratch_path("cluster").join(name)
    }

    /// The names of the nodes that the cluster began with.
    #[must_use]
    pub fn node_names(&self) -> Vec<String> {
        (1..=self.shape.nodes).map(|number| format!("n{number}")).collect()
    }

    /// The scheme that the cluster began with.
    #[must_use]
    pub const fn scheme(&self) -> &'static str {
        self.shape.scheme
    }

    /// The binary with `words`, ready to run against this cluster.
    #[must_use]
    pub fn build_command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(&self.binary);
        command.args(words).env("STRONGROOM_CONTEXT", self.file_path("context.toml")).env("LANG", "C");
        command.env("STRONGROOM_STATE", self.scratch_path("station-state"));
        command.envs(self.environment.iter().map(|(name, value)| (name, value)));
        command
    }

    /// Runs the binary and answers what it did, whatever that was.
    #[must_use]
    pub fn run(&self, words: &[&str]) -> Output {
        self.build_command(words).output().expect("the binary runs")
    }

    /// What a command that must succeed prints as JSON.
    pub fn run_for_json(&self, words: &[&str]) -> Value {
        let output = self.run(&[words, &["--output", "json"]].concat());
        assert!(output.status.success(), "{words:?}: {}: {}", output.status, String::from_utf8_lossy(&output.stderr));
        serde_json::from_slice(&output.stdout).expect("JSON on stdout")
    }

    /// Runs a command that must succeed.
    pub fn run_expecting_success(&self, words: &[&str]) {
        let output = self.run(words);
        assert!(output.status.success(), "{words:?}: {}: {}", output.status, String::from_utf8_lossy(&output.stderr));
    }

    /// What a command that must fail with `code` says.
    pub fn run_expecting_failure(&self, code: i32, words: &[&str]) -> String {
        let output = self.run(words);
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(code), "{words:?}: {said}");
        said
    }

    /// `cluster status` as ops sees it.
    #[must_use]
    pub fn status(&self) -> Value {
        self.run_for_json(&["cluster", "status"])
    }

    /// Has the security office approve a change of voters.
    ///
    /// A node that does not answer at that moment gets no vote, and a busy machine can silence one for seconds. So that
    /// refusal, and no other, is waited out.
    pub fn approve_voter_change(&self, proposal: &str) {
        const SILENCES: [&str; 3] = ["http2 error", "did not answer within", "Timeout expired"];
        let mut said = String::new();
        let is_approved = wait::poll_until_true_or_timeout(|| {
            let output = self.run(&["--as", "security", "cluster", "voter", "approve", proposal]);
            said = String::from_utf8_lossy(&output.stderr).into_owned();
            let is_silent = said.contains("cannot vote yet") && SILENCES.iter().any(|silence| said.contains(silence));
            assert!(output.status.success() || is_silent, "{}: {said}", output.status);
            output.status.success()
        });
        assert!(is_approved, "the new voter stays silent: {said}");
    }

    /// Waits until no shard waits for repair.
    pub fn wait_until_repaired(&self) {
        let start = Instant::now();
        loop {
            let status = self.status();
            if status["repair_queue"] == 0 {
                return;
            }
            assert!(start.elapsed() < REPAIR_TIMEOUT, "shards still wait for repair: {status:#}");
            wait::sleep_with_backoff(start);
        }
    }

    /// Nodes of the cluster: the leader, and the others.
    #[must_use]
    pub fn leader_and_others(&self) -> (String, Vec<String>) {
        let status = self.run_for_json(&["dev", "status", "--dir", &self.dir()]);
        let leader = status["leader"].as_str().expect("a leader").to_owned();
        let others = self.node_names().into_iter().filter(|name| *name != leader).collect();
        (leader, others)
    }

    /// A context that knows these nodes alone.
    #[must_use]
    pub fn write_context_for_nodes(&self, nodes: &[&str]) -> PathBuf {
        let status = self.run_for_json(&["dev", "status", "--dir", &self.dir()]);
        let addresses: Vec<String> = status["nodes"]
            .as_array()
            .expect("nodes")
            .iter()
            .filter(|node| nodes.contains(&node["name"].as_str().expect("a name")))
            .map(|node| node["client"].as_str().expect("an address").to_owned())
            .collect();
        self.write_context_for_addresses(&nodes.join("-"), &addresses)
    }

    /// A context that leads to these addresses and no others.
    #[must_use]
    pub fn write_context_for_addresses(&self, name: &str, addresses: &[String]) -> PathBuf {
        let text = std::fs::read_to_string(self.file_path("context.toml")).expect("reads");
        let begin = text.find("endpoints = [").expect("endpoints");
        let end = begin + text[begin..].find(']').expect("their end") + 1;
        let only = if text.contains("only-endpoints") { "" } else { "\nonly-endpoints = true" };
        let text = format!("{}endpoints = {addresses:?}{only}{}", &text[..begin], &text[end..]);
        let path = self.file_path(&format!("context-{name}.toml"));
        std::fs::write(&path, text).expect("writes");
        path
    }

    /// Runs the binary with another context.
    #[must_use]
    pub fn run_with_context(&self, context: &Path, words: &[&str]) -> Output {
        self.build_command(words).env("STRONGROOM_CONTEXT", context).output().expect("the binary runs")
    }

    /// Waits until nodes agree on a leader among these, as the identity of this context sees it.
    pub fn wait_for_leader(&self, context: &Path, among: &[String]) -> String {
        let start = Instant::now();
        loop {
            let output = self.run_with_context(context, &["cluster", "status", "--output", "json"]);
            if let Ok(status) = serde_json::from_slice::<Value>(&output.stdout) {
                let leader = status["leader"].as_str().unwrap_or_default();
                if among.iter().any(|name| name == leader) {
                    return leader.to_owned();
                }
            }
            assert!(start.elapsed() < ELECTION_TIMEOUT, "no leader: {output:?}");
            wait::sleep_with_backoff(start);
        }
    }

    /// Which of these commands succeed within a while with another context; none of them waits for another.
    #[must_use]
    pub fn probe_which_commands_succeed(&self, context: &Path, commands: &[&[&str]]) -> Vec<bool> {
        let start = Instant::now();
        let begin = |words: &&[&str]| {
            let mut command = self.build_command(words);
            command.env("STRONGROOM_CONTEXT", context).stdout(Stdio::piped()).stderr(Stdio::piped());
            command.spawn().expect("the binary runs")
        };
        let mut probes: Vec<_> = commands.iter().map(begin).collect();
        while start.elapsed() < PROBE_TIMEOUT
            && probes.iter_mut().any(|probe| probe.try_wait().expect("asks").is_none())
        {
            thread::sleep(POLL_INTERVAL);
        }
        let end = |mut probe: Child| {
            let _ = probe.kill();
            probe.wait().expect("its end").success()
        };
        probes.into_iter().map(end).collect()
    }

    /// `dev stop`, `dev start` or `dev kill` of nodes.
    pub fn run_dev_verb_on_nodes(&self, verb: &str, nodes: &[&str]) {
        self.run_expecting_success(&[&["dev", verb], nodes, &["--dir", &self.dir()]].concat());
    }

    /// Ingests a file as the station; answers the item as `ingest` prints it.
    #[must_use]
    pub fn ingest(&self, file: &Path) -> Value {
        let file = file.to_str().expect("UTF-8");
        let times = ["--recorded-start", "2026-03-01T09:30:00+08:00", "--recorded-end", "2026-03-01T09:31:00"];
        let words = [&["ingest", file, "--device", "D1", "--unit", "U1", "--label", "place=gate"], &times[..]].concat();
        self.run_for_json(&words)[0].clone()
    }

    /// Writes `content` to a file of the test and ingests it; answers the file and the item.
    #[must_use]
    pub fn ingest_bytes(&self, name: &str, content: &[u8]) -> (PathBuf, Value) {
        let file = self.scratch_path(name);
        std::fs::write(&file, content).expect("writes");
        let item = self.ingest(&file);
        (file, item)
    }

    /// Ingests new bytes until an upload goes straight to all nodes, and waits for its late shards. On a busy machine a
    /// chunk may avoid a slow node and be re-encoded later, which changes the shards that a test counts or damages.
    #[must_use]
    pub fn ingest_onto_all_nodes(&self, name: &str, length: usize, seed: u64) -> (PathBuf, Value) {
        let mut attempt = 0;
        let mut last = None;
        wait_for(&format!("an upload of {name} to all nodes"), || {
            let name = if attempt == 0 { name.to_owned() } else { format!("{name}-{attempt}") };
            let (_, item) = last.insert(self.ingest_bytes(&name, &seeded_random_bytes(length, seed + (attempt << 32))));
            attempt += 1;
            self.wait_until_repaired();
            damage::is_stored_on_all_nodes(self, item["item"].as_str().expect("an item"), length)
        });
        last.expect("there was an attempt")
    }

    /// Submits a request for a copy of one item as legal; answers its number.
    #[must_use]
    pub fn submit_copy_request(&self, item: &str) -> String {
        let submitted = self.run_for_json(&[
            "--as", "legal", "request", "submit", "--act", "copy", "--item", item, "--reason", "a test",
        ]);
        assert_eq!(submitted["state"], "pending");
        assert!(!submitted["missing"].as_array().expect("a list").is_empty());
        submitted["request"].as_str().expect("a number").to_owned()
    }

    /// Submits, approves and copies out one item; answers the file.
    #[must_use]
    pub fn request_approve_and_copy_out(&self, item: &str, folder: &str) -> PathBuf {
        let request = self.submit_copy_request(item);
        self.run_expecting_success(&["--as", "approver", "request", "approve", &request]);
        let to = self.scratch_path(folder);
        let copied =
            self.run_for_json(&["--as", "archivist", "copy-out", &request, "--to", to.to_str().expect("UTF-8")]);
        PathBuf::from(copied["items"][0]["path"].as_str().expect("a path"))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if let Some(mut reaper) = self.reaper.take() {
            let _ = (reaper.kill(), reaper.wait());
        }
        if thread::panicking() {
            self.print_log_tails();
        }
        if self.kept {
            return;
        }
        if self.scratch_path("cluster").is_symlink() {
            let _ = self.run(&["dev", "down", "--dir", &self.dir()]);
            return;
        }
        // An orderly stop takes up to three seconds, to save what is deleted next. `dev down` ends whatever this misses.
        let _ = self.build_command(&["dev", "kill", "--dir", &self.dir()]).args(self.node_names()).output();
        let output = self.run(&["dev", "down", "--delete", "--dir", &self.dir()]);
        if std::thread::panicking() {
            return;
        }
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        assert!(!self.scratch_path("cluster").exists());
    }
}
