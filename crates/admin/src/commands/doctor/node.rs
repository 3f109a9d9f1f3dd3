//! The checks of a node's machine, whether the node runs or not.

use std::io::ErrorKind;
use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

use rustix::fs::{Access, access};
use strongroom_custody::keeping::jump::JUMP_MS_MIN;
use strongroom_i18n::units::{format_duration, format_short_size};
use strongroom_node::{Config, OFFSET_MS_MAX};
use strongroom_shardstore::{Disk, file_system_space};
use strongroom_types::{Joint, Message, NodeId, limits, msg, with_causes};

use super::Report;
use super::Verdict::{Good, Problem, Unknown, Warning};
use crate::commands::node::{disks_on_one_device, service::fetch_metrics_page};

pub(super) fn check(report: &mut Report, file: &Path) {
    let (config, checked) =
        match Config::load(file).and_then(|config| Ok((config, strongroom_node::check_config(file)?))) {
            Ok(both) => both,
            Err(error) => return report.add_finding("node", Problem, with_causes!(error)),
        };
    if checked.problems.is_empty() {
        report.add_finding("certificates", Good, msg!("doctor-files-good"));
    }
    for problem in checked.problems {
        if problem.id() == Some("certificate-outside-validity") {
            report.add_finding("certificates", Problem, msg!("doctor-certificate-bad", problem));
        } else {
            report.add_finding("node", Problem, msg!("doctor-file-bad", problem));
        }
    }
    checked.warnings.into_iter().for_each(|warning| report.add_finding("node", Warning, warning));
    check_disks(report, &config);
    let page = |path| config.listen.metrics.and_then(|address| fetch_metrics_page(address, path));
    match (page("/metrics").filter(|(_, text)| text.contains("strongroom_")), page("/health/ready")) {
        (Some((_, metrics)), Some((is_ready, waits_for))) => {
            if is_ready {
                report.add_finding("node", Good, msg!("doctor-node-ready", node = config.node));
            } else {
                report.add_finding(
                    "node",
                    Problem,
                    msg!("doctor-node-waits", what = Message::english_prose(waits_for)),
                );
            }
            check_clock(report, &metrics, config.node, is_ready);
            check_running_node(report, &metrics);
            report.metrics = metrics;
        }
        _ if config.disks.iter().any(|disk| Disk::is_in_use(&disk.path)) => {
            report.add_finding("node", Unknown, msg!("doctor-node-mute"))
        }
        _ => check_stopped_node(report, &config),
    }
}

fn check_disks(report: &mut Report, config: &Config) {
    let disks: Vec<_> = config.disks.iter().map(|disk| disk.path.clone()).collect();
    for (first, second) in disks_on_one_device(&disks) {
        report.add_finding("disks", Warning, msg!("disks-share-file-system", first, second));
    }
    let data = config.meta_dir.parent().unwrap_or(&config.meta_dir);
    match strongroom_host::volume::is_encrypted(data) {
        _ if strongroom_node::is_storage_node(config).unwrap_or(false) => {
            report.add_finding("encryption", Good, msg!("doctor-storage-node"))
        }
        Some(true) => report.add_finding("encryption", Good, msg!("doctor-volume-encrypted", path = data)),
        Some(false) => report.add_finding("encryption", Warning, msg!("doctor-volume-not-encrypted", path = data)),
        None => report.add_finding("encryption", Unknown, msg!("doctor-volume-unknown", path = data)),
    }
    for path in disks.iter().map(AsRef::as_ref).chain([data]) {
        match access(path, Access::WRITE_OK).map_err(Into::into).and_then(|()| file_system_space(path)) {
            Ok(room) => {
                // Where the alerts fire.
                let least_bytes =
                    if path == data { 2 * limits::METADATA_ROOM_FOR_UPLOADS } else { room.total_bytes / 100 * 15 };
                let free = format_short_size(room.available_bytes);
                if room.available_bytes < least_bytes {
                    report.add_finding("disks", Warning, msg!("doctor-disk-tight", path, free));
                } else {
                    report.add_finding("disks", Good, msg!("doctor-disk-good", path, free));
                }
            }
            Err(error) => report.add_finding("disks", Problem, msg!("doctor-disk-unusable", path, error)),
        }
    }
}

fn check_clock(report: &mut Report, metrics: &str, node: NodeId, is_ready: bool) {
    let ms = |name: &str| {
        let seconds = metrics.lines().find_map(|line| line.strip_prefix(name)?.trim().parse::<f64>().ok())?;
        let ms = i64::try_from(Duration::try_from_secs_f64(seconds.abs().round()).ok()?.as_millis()).ok()?;
        Some(if seconds < 0.0 { -ms } else { ms })
    };
    let jumped_ms = ms("strongroom_clock_unexplained_seconds ")
        .filter(|by_ms| by_ms.unsigned_abs() >= JUMP_MS_MIN && ms("strongroom_clock_jump_undone ").unwrap_or(0) == 0);
    if let Some(jumped_ms) = jumped_ms {
        report.add_finding("clock", Warning, msg!("doctor-clocks-jumped", offset = format_duration(jumped_ms)));
    }
    match ms("strongroom_clock_offset_seconds ") {
        Some(ms) if jumped_ms.is_some_and(|jumped| ms.saturating_add(jumped).unsigned_abs() < JUMP_MS_MIN / 2) => {
            report.add_finding("clock", Problem, msg!("health-clock-stayed", node))
        }
        Some(ms) if ms.unsigned_abs() > OFFSET_MS_MAX => {
            report.add_finding("clock", Problem, msg!("doctor-clock-out", offset = format_duration(ms)))
        }
        // Without a majority the node only remembers the voters' time.
        Some(_) if is_ready => report.add_finding("clock", Good, msg!("doctor-clock-agrees")),
        Some(_) | None => report.add_finding("clock", Unknown, msg!("doctor-offset-unknown")),
    }
}

fn check_running_node(report: &mut Report, metrics: &str) {
    let at_zero = |name: &str| -> Vec<_> {
        metrics.lines().filter_map(|line| line.strip_prefix(name)?.strip_suffix("\"} 0")?.rsplit('"').next()).collect()
    };
    if let unreached @ [_, ..] = &at_zero("strongroom_peer_reachable")[..] {
        report.add_finding("ports", Warning, msg!("doctor-unreached", nodes = Joint::Comma.join(unreached)));
    }
    for disk in at_zero("strongroom_disk_in_service") {
        report.add_finding("disks", Problem, msg!("doctor-disk-idle", disk));
    }
}

fn check_stopped_node(report: &mut Report, config: &Config) {
    if has_never_run(&config.meta_dir) {
        report.add_finding("node", Problem, msg!("doctor-node-not-started", node = config.node));
    } else {
        report.add_finding("node", Problem, msg!("doctor-node-stopped", node = config.node));
    }
    let listen = config.listen;
    for address in [listen.client, listen.peer].into_iter().chain(listen.metrics).chain(listen.tiles) {
        if let Err(error) = TcpListener::bind(address) {
            report.add_finding("ports", Problem, msg!("doctor-port-taken", address, error));
        }
    }
}

/// A folder that cannot be read may hold anything.
fn has_never_run(meta_dir: &Path) -> bool {
    match meta_dir.read_dir() {
        Ok(mut entries) => entries.next().is_none(),
        Err(error) => error.kind() == ErrorKind::NotFound,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_node_has_run_once_it_has_metadata() {
        let folder = tempfile::tempdir().expect("a folder");
        assert!(super::has_never_run(folder.path()) && super::has_never_run(&folder.path().join("meta")));
        std::fs::write(folder.path().join("CURRENT"), "x").expect("writes");
        assert!(!super::has_never_run(folder.path()));
    }
}
