//! The processes of a local cluster: started detached, found again by their pid file, signalled only when they are ours.

use std::ffi::OsString;
use std::fs::{self, OpenOptions};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use strongroom_client::Failure;
use strongroom_types::{msg, with_causes};
use tokio::time::{Instant, sleep};

use crate::folder::NodeFolder;
use crate::sys;

pub use crate::sys::Signal;

const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// No process takes longer to load its program.
const EXEC_TIMEOUT: Duration = Duration::from_secs(30);
const PID_FILE: &str = "pid";

/// A node, a console or a station.
pub trait Process {
    fn name(&self) -> &str;
    /// Where it runs, and where its process id is kept.
    fn folder(&self) -> &Path;
    /// The file that takes its stdout and stderr.
    fn log(&self) -> PathBuf;
    /// Its command line, which names a file of this cluster.
    fn arguments(&self) -> Vec<OsString>;
}

impl Process for NodeFolder<'_> {
    fn name(&self) -> &str {
        &self.node.name
    }

    fn folder(&self) -> &Path {
        &self.path
    }

    fn log(&self) -> PathBuf {
        NodeFolder::log_file(self)
    }

    fn arguments(&self) -> Vec<OsString> {
        vec!["node".into(), "run".into(), "--config".into(), self.config_file().into()]
    }
}

/// Its process id, if it runs.
pub fn running_pid(process: &dyn Process) -> Option<u32> {
    let pid = fs::read_to_string(process.folder().join(PID_FILE)).ok()?.trim().parse().ok()?;
    runs_with_arguments(pid, &process.arguments()).then_some(pid)
}

/// Starts it, unless it runs. It outlives this process.
pub fn start(process: &dyn Process) -> Result<u32, Failure> {
    if let Some(pid) = running_pid(process) {
        return Ok(pid);
    }
    let program = own_executable_path()?;
    let log_path = process.log();
    let log = OpenOptions::new()
        .create(true)
        .append(true)
        .open(&log_path)
        .map_err(Failure::file_error_mapper("open", &log_path))?;
    let same_log = log.try_clone().map_err(Failure::file_error_mapper("open", &log_path))?;
    let mut command = Command::new(&program);
    command.args(process.arguments()).current_dir(process.folder());
    // The log is a file, whatever this terminal can show.
    command.env("NO_COLOR", "1");
    command.stdin(Stdio::null()).stdout(log).stderr(same_log);
    sys::detach_into_own_session(&mut command);
    let child = command.spawn().map_err(Failure::file_error_mapper("start", &program))?;
    let pid_path = process.folder().join(PID_FILE);
    fs::write(&pid_path, format!("{}\n", child.id())).map_err(Failure::file_error_mapper("write", &pid_path))?;
    Ok(child.id())
}

/// Signals it and waits until it is gone. Answers whether it ran.
pub async fn stop_and_wait(process: &dyn Process, signal: Signal, patience: Duration) -> Result<bool, Failure> {
    let Some(pid) = running_pid(process) else { return Ok(false) };
    self::send_signal(process, pid, signal)?;
    let deadline = Instant::now() + patience;
    while !is_gone(pid) {
        if Instant::now() > deadline {
            let name = process.name();
            return Err(Failure::failed(msg!("dev-process-stop-timeout", process = name, pid, timeout = patience))
                .or_hint(msg!("hint-kill-dev-process", process = name)));
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(true)
}

/// Ends all of them at once, without waiting long: for cleaning up on the way out.
pub fn kill_all(processes: impl Iterator<Item = impl Process>) {
    let pids: Vec<u32> = processes
        .filter_map(|process| {
            let pid = running_pid(&process)?;
            send_signal(&process, pid, Signal::Kill).ok().map(|()| pid)
        })
        .collect();
    for _ in 0..250 {
        if pids.iter().all(|pid| is_gone(*pid)) {
            break;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

pub fn send_signal(process: &dyn Process, pid: u32, which: Signal) -> Result<(), Failure> {
    sys::send_signal(pid, which).map_err(|error| {
        Failure::from_operation_and_cause(
            msg!("dev-process-signal-failed", process = process.name(), pid),
            with_causes!(error),
        )
    })
}

/// This program. One that was rebuilt meanwhile is started as it is now.
fn own_executable_path() -> Result<PathBuf, Failure> {
    let path = std::env::current_exe().map_err(|error| {
        Failure::from_operation_and_cause(msg!("dev-own-executable-not-found"), with_causes!(error))
    })?;
    let text = path.to_string_lossy();
    Ok(text.strip_suffix(" (deleted)").map_or_else(|| path.clone(), PathBuf::from))
}

/// Whether the process runs with these arguments: a pid alone may be somebody else's by now.
fn runs_with_arguments(pid: u32, expected: &[OsString]) -> bool {
    let Some(line) = read_command_line(pid) else { return false };
    let arguments: Vec<&[u8]> = line.split(|byte| *byte == 0).collect();
    let expected: Vec<&[u8]> = expected.iter().map(|word| word.as_encoded_bytes()).collect();
    // An emulator puts its own words first.
    (1..=3).any(|first| arguments.get(first..first + expected.len()).is_some_and(|found| found == expected))
}

/// The command line of a process that runs. Linux shows an empty one while a process executes a program, as each of
/// ours does twice when it starts, and while it exits. So an empty line says nothing yet, and is read again.
fn read_command_line(pid: u32) -> Option<Vec<u8>> {
    let deadline = std::time::Instant::now() + EXEC_TIMEOUT;
    loop {
        let line = fs::read(format!("/proc/{pid}/cmdline")).ok()?;
        if !line.is_empty() {
            return Some(line);
        }
        if is_gone(pid) || is_kernel_thread(pid) || std::time::Instant::now() > deadline {
            return None;
        }
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// A thread of the kernel never has a command line. After a reboot one may have the pid that a file names.
fn is_kernel_thread(pid: u32) -> bool {
    const PF_KTHREAD: u32 = 0x0020_0000;
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    let flags = stat.rsplit_once(')').and_then(|(_, fields)| fields.split_whitespace().nth(6)?.parse::<u32>().ok());
    flags.is_some_and(|flags| flags & PF_KTHREAD != 0)
}

/// Whether the process has ended and given back its files and ports. One that waits for its parent to ask has.
fn is_gone(pid: u32) -> bool {
    let Ok(stat) = fs::read_to_string(format!("/proc/{pid}/stat")) else { return true };
    let has_ended = matches!(parse_stat_state(&stat), None | Some('Z' | 'X'));
    // Files stay open until the last thread has ended.
    has_ended && fs::read_dir(format!("/proc/{pid}/task")).map_or(true, |tasks| tasks.count() <= 1)
}

/// The state in `/proc/PID/stat`: after the name, which may hold anything.
fn parse_stat_state(stat: &str) -> Option<char> {
    stat.rsplit_once(')')?.1.trim_start().chars().next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_state_stands_behind_the_name() {
        assert_eq!(parse_stat_state("12 (a) b) S 1 2"), Some('S'));
        assert_eq!(parse_stat_state("12 (strongroom) Z 1 2"), Some('Z'));
        assert_eq!(parse_stat_state(""), None);
    }

    #[test]
    fn a_process_stays_ours_while_it_executes_itself_again() {
        let folder = tempfile::tempdir().expect("a folder");
        let script = folder.path().join("again");
        fs::write(&script, "exec sh \"$0\"").expect("writes");
        let mut child = Command::new("sh").arg(&script).spawn().expect("runs");
        let arguments = [script.into_os_string()];
        let mut missed = 0;
        for _ in 0..2000 {
            if !runs_with_arguments(child.id(), &arguments) {
                missed += 1;
            }
        }
        child.kill().expect("ends");
        while !is_gone(child.id()) {
            std::thread::yield_now();
        }
        assert!(!runs_with_arguments(child.id(), &arguments), "a process that has ended is nobody's");
        child.wait().expect("has ended");
        assert_eq!(missed, 0);
    }

    #[test]
    fn a_process_with_another_command_line_is_not_ours() {
        assert!(!runs_with_arguments(std::process::id(), &["/nowhere/node.toml".into()]));
        assert!(!is_gone(std::process::id()));
        assert!(is_gone(u32::MAX));
    }
}
