//! The same work done by another system, right after ours: a command that prints a line of JSON for each of its jobs.

use std::fmt::Write as _;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

use crate::print_progress;

/// What one of its jobs took.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub(crate) struct PeerRun {
    label: String,
    phase: String,
    #[serde(rename = "MiBs")]
    mib_s: f64,
    #[serde(rename = "srv_cpu_s_GiB")]
    servers_cpu_s_per_gib: f64,
    #[serde(rename = "cli_cpu_s_GiB")]
    client_cpu_s_per_gib: f64,
    /// Calls that failed: such a job says nothing.
    errs: u64,
}

/// Runs the command with a shell.
pub(crate) fn measure(command: &str) -> Result<Vec<PeerRun>> {
    print_progress(&format!("peer: {command}"));
    let output = Command::new("sh").args(["-c", command]).stderr(Stdio::inherit()).output();
    let output = output.context("could not start the peer's command")?;
    ensure!(output.status.success(), "the peer's command ended with {}", output.status);
    parse_runs(&String::from_utf8(output.stdout).context("the peer's command prints text")?)
}

fn parse_runs(lines: &str) -> Result<Vec<PeerRun>> {
    let runs = lines.lines().filter(|line| line.starts_with('{')).map(serde_json::from_str);
    let runs = runs.collect::<Result<Vec<PeerRun>, _>>().context("could not understand the peer's command")?;
    ensure!(!runs.is_empty(), "the peer's command measured nothing");
    let failed = runs.iter().find(|run| run.errs > 0);
    ensure!(failed.is_none(), "calls to the peer failed: {failed:?}");
    Ok(runs)
}

/// Lines of the same columns as those of the whole path.
pub(crate) fn format_table(runs: &[PeerRun]) -> String {
    let mut table = String::new();
    for PeerRun { label, phase, mib_s, servers_cpu_s_per_gib, client_cpu_s_per_gib, .. } in runs {
        let name = format!("{label}: {phase}");
        let _ = writeln!(table, "{name:<28}{mib_s:>10.0}{servers_cpu_s_per_gib:>12.2}{client_cpu_s_per_gib:>12.2}");
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = r#"{"label": "ceph", "phase": "put_1g", "MiBs": 166.1, "srv_cpu_s_GiB": 8.67, "cli_cpu_s_GiB": 0.16, "errs": 0}"#;

    #[test]
    fn a_peer_is_shown_in_our_columns_and_not_with_failed_calls() {
        let runs = parse_runs(&format!("up\n{GOOD}\n")).expect("reads");
        assert_eq!(format_table(&runs), "ceph: put_1g                       166        8.67        0.16\n");
        assert!(parse_runs(&GOOD.replace("\"errs\": 0", "\"errs\": 2")).is_err());
        assert!(parse_runs("up\n").is_err());
    }
}
