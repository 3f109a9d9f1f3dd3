//! Runs stopped nodes for some seconds with the earlier release's program, which alone may apply their logs.
//!
//! They form their cluster as usual, but on a client port that nobody knows, so that it comes to rest.

use std::io::{Read as _, Seek as _, Write as _};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use strongroom_bootstrap::home::read_text;
use strongroom_client::Failure;
use strongroom_types::{Message, msg};
use tempfile::NamedTempFile;

/// How long the nodes run, at each attempt. They must open their disks, elect a leader and apply their logs.
pub(crate) const RUN_SECONDS: [u64; 3] = [6, 20, 120];

/// The exit code of a node that was stopped before it had opened its data. The next attempt gives it longer.
const STILL_STARTING: i32 = 128 + 15;

/// Lines from the end of a node's log that a failure shows.
const LINES_SHOWN: usize = 5;

struct RunningNode {
    child: Child,
    log: std::fs::File,
    _config: NamedTempFile,
}

/// Returns when all nodes have stopped. `files` are their configurations.
pub(super) fn run_nodes<'a>(
    program: &Path,
    files: impl Iterator<Item = &'a Path>,
    seconds: u64,
) -> Result<(), Failure> {
    let program = program.canonicalize().map_err(Failure::file_error_mapper("start", program))?;
    // A node has the limits of its service: many open files, and no core file, which would hold keys.
    let files_max = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: files_max, maximum: files_max })
        .and_then(|()| setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) }))
        .map_err(|error| Failure::file_error_mapper("start", &program)(error.into()))?;
    let started: Vec<_> = files.map(|file| start_node(&program, file, seconds)).collect();
    // Every node is awaited, also after a failure, so that none of them still runs afterwards.
    let ended: Vec<_> = started.into_iter().map(|node| await_node(&program, node?)).collect();
    ended.into_iter().collect()
}

fn start_node(program: &Path, file: &Path, seconds: u64) -> Result<RunningNode, Failure> {
    let file = std::path::absolute(file).map_err(Failure::file_error_mapper("read", file))?;
    let home = file.with_file_name(".");
    let mut settings: toml_edit::DocumentMut = read_text(&file)?.parse().map_err(|error| {
        Failure::from_operation_and_cause(msg!("node-config-unreadable"), Message::english_prose(error))
    })?;
    settings["listen"]["client"] = toml_edit::value("127.0.0.1:0");
    let start = || {
        // Paths in a configuration are relative to its folder.
        let mut config = NamedTempFile::with_suffix_in(".toml", &home)?;
        config.write_all(settings.to_string().as_bytes())?;
        let log = tempfile::tempfile()?;
        // `timeout` stops the node also if this process is killed meanwhile.
        let mut command = Command::new("timeout");
        command.args(["--preserve-status", "--kill-after=90", &seconds.to_string()]).arg(program);
        command.args(["node", "run", "--config"]).arg(config.path()).current_dir(&home).env("NO_COLOR", "1");
        let child = command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log.try_clone()?).spawn()?;
        Ok(RunningNode { child, log, _config: config })
    };
    start().map_err(Failure::file_error_mapper("start", program))
}

fn await_node(program: &Path, mut node: RunningNode) -> Result<(), Failure> {
    let mut said = Vec::new();
    let status = node.child.wait().and_then(|status| {
        node.log.rewind()?;
        node.log.read_to_end(&mut said).map(|_| status)
    });
    if matches!(status.map_err(Failure::file_error_mapper("start", program))?.code(), Some(0 | STILL_STARTING)) {
        return Ok(());
    }
    let said = String::from_utf8_lossy(&said);
    let lines: Vec<_> = said.lines().collect();
    let said = Message::text(lines[lines.len().saturating_sub(LINES_SHOWN)..].join("\n"));
    Err(Failure::failed(msg!("migration-earlier-program-failed", path = program.display(), said)))
}
