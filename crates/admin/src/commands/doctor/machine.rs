//! The checks of any machine: its time service, swap and programs, and its way to the cluster.

use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use std::time::Duration;

use strongroom_bootstrap::clock;
use strongroom_client::{Context, Failure};
use strongroom_film::ffmpeg::{Confinement, confinement};
use strongroom_forms::Printer;
use strongroom_net::tls::CertificateFiles;
use strongroom_types::{Joint, msg, with_causes};
use tokio::{net::TcpStream, process::Command, time::timeout};

use super::Report;
use super::Verdict::{Good, Problem, Unknown, Warning};

const PROGRAM_TIMEOUT: Duration = Duration::from_secs(20);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) async fn check(report: &mut Report) {
    let read = |path| fs::read_to_string(path).unwrap_or_default();
    report.versions.insert(
        "kernel".to_owned(),
        format!("{} {}", read("/proc/sys/kernel/osrelease").trim(), std::env::consts::ARCH).into(),
    );
    note_version(report, "strongroom", strongroom_node::version::line());
    match printed("timedatectl", &["show", "--property=NTPSynchronized", "--value"]).await.as_deref().map(str::trim) {
        Some("yes") => report.note("clock", Good, msg!("doctor-clock-set")),
        Some("no") => report.note("clock", Warning, msg!("doctor-clock-not-set")),
        _ => report.note("clock", Unknown, msg!("doctor-clock-unknown")),
    }
    match fs::read_to_string("/proc/swaps").as_deref().map(open_swaps) {
        Ok(open) if !open.is_empty() => {
            report.note("swap", Warning, msg!("doctor-swap-open", places = Joint::Comma.of(open)))
        }
        // A kernel without the file cannot swap.
        _ => report.note("swap", Good, msg!("doctor-swap-safe")),
    }
    match confinement() {
        Confinement::Whole => report.note("programs", Good, msg!("doctor-decoders-confined")),
        Confinement::Files => report.note("programs", Warning, msg!("doctor-decoders-can-connect")),
        Confinement::Sockets => report.note("programs", Warning, msg!("doctor-decoders-can-read")),
    }
    let mut programs: Vec<_> = ["ffmpeg", "ffprobe", "genisoimage"].map(|name| (name, name.into(), "-version")).into();
    match Printer::find(None) {
        Ok(printer) => programs.push(("typst", printer.program().to_owned(), "--version")),
        Err(error) => report.note("programs", Warning, with_causes!(error)),
    }
    for (program, path, flag) in programs {
        let said = printed(path, &[flag]).await.unwrap_or_default();
        match said.split_whitespace().find(|word| word.contains(|c: char| c.is_ascii_digit())) {
            Some(version) => note_version(report, program, version),
            None => report.note("programs", Warning, msg!("doctor-program-missing", program)),
        }
    }
}

pub(super) async fn check_context(report: &mut Report, context: &Context) -> Result<(), Failure> {
    let (now, mut count) = (clock::now()?, 0_u32);
    for name in context.identity_names() {
        let files = context.identity(Some(name))?.1;
        let problem = match CertificateFiles::open(&files.certificate, &files.key).map(|files| files.facts()) {
            Ok(facts) if (facts.not_before..=facts.not_after).contains(&now) => {
                count += 1;
                continue;
            }
            Ok(facts) => {
                msg!("certificate-outside-validity", name, not_before = facts.not_before, not_after = facts.not_after)
            }
            Err(error) => with_causes!(error),
        };
        report.note("certificates", Problem, msg!("doctor-certificate-bad", problem));
    }
    if count > 0 {
        report.note("certificates", Good, msg!("doctor-identities-good", count));
    }
    let mut closed = Vec::new();
    for address in &context.endpoints {
        if !matches!(timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await, Ok(Ok(_))) {
            closed.push(address);
        }
    }
    let verdict = if closed.len() == context.endpoints.len() { Problem } else { Warning };
    if closed.is_empty() {
        report.note("ports", Good, msg!("doctor-endpoints-open"));
    } else {
        report.note("ports", verdict, msg!("doctor-unreached", nodes = Joint::Comma.of(closed)));
    }
    Ok(())
}

fn note_version(report: &mut Report, program: &str, version: &str) {
    report.versions.insert(program.to_owned(), version.into());
    report.note("programs", Good, msg!("doctor-program", program, version));
}

async fn printed(program: impl AsRef<OsStr>, words: &[&str]) -> Option<String> {
    let ran =
        timeout(PROGRAM_TIMEOUT, Command::new(program).args(words).kill_on_drop(true).output()).await.ok()?.ok()?;
    ran.status.success().then(|| String::from_utf8_lossy(&ran.stdout).into_owned())
}

/// The places of `/proc/swaps` that are neither memory nor a dm-crypt device.
fn open_swaps(listed: &str) -> Vec<&str> {
    let is_safe = |device: &str| {
        device.starts_with("zram")
            || fs::read(Path::new("/sys/block").join(device).join("dm/uuid")).is_ok_and(|id| id.starts_with(b"CRYPT-"))
    };
    let places = listed.lines().skip(1).filter_map(|line| line.split_whitespace().next());
    places.filter(|place| !place.strip_prefix("/dev/").is_some_and(is_safe)).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn swap_in_memory_is_safe_and_on_a_disk_is_not() {
        let listed = "Filename\tType\tSize\n/dev/zram0 partition 8\n/swapfile   file\t8\n/dev/sda2 partition 8\n";
        assert_eq!(super::open_swaps(listed), ["/swapfile", "/dev/sda2"]);
    }
}
