//! The checks of a node's machine, whether the node runs or not.

use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

use rustix::fs::{Access, access};
use strongroom_custody::keeping::jump::JUMP_MS_MIN;
use strongroom_i18n::units::{length_text, short_size};
use strongroom_node::{Config, OFFSET_MS_MAX};
use strongroom_shardstore::{Disk, space};
use strongroom_types::{Joint, Message, NodeId, limits, msg, with_causes};

use super::Report;
use super::Verdict::{Good, Problem, Unknown, Warning};
use crate::commands::node::{on_one_device, service::look};

pub(super) fn check(report: &mut Report, file: &Path) {
    let (config, checked) = match Config::load(file).and_then(|config| Ok((config, strongroom_node::check(file)?))) {
        Ok(both) => both,
        Err(error) => return report.note("node", Problem, with_causes!(error)),
    };
    if checked.problems.is_empty() {
        report.note("certificates", Good, msg!("doctor-files-good"));
    }
    for problem in checked.problems {
        if problem.id() == Some("certificate-outside-validity") {
            report.note("certificates", Problem, msg!("doctor-certificate-bad", problem));
        } else {
            report.note("node", Problem, msg!("doctor-file-bad", problem));
        }
    }
    checked.warnings.into_iter().for_each(|warning| report.note("node", Warning, warning));
    disks(report, &config);
    let page = |path| config.listen.metrics.and_then(|address| look(address, path));
    match (page("/metrics").filter(|(_, text)| text.contains("strongroom_")), page("/health/ready")) {
        (Some((_, metrics)), Some((is_ready, waits_for))) => {
            if is_ready {
                report.note("node", Good, msg!("doctor-node-ready", node = config.node));
            } else {
                report.note("node", Problem, msg!("doctor-node-waits", what = Message::prose(waits_for)));
            }
            clock(report, &metrics, config.node, is_ready);
            running(report, &metrics);
            report.metrics = metrics;
        }
        _ if config.disks.iter().any(|disk| Disk::is_in_use(&disk.path)) => {
            report.note("node", Unknown, msg!("doctor-node-mute"))
        }
        _ => stopped(report, &config),
    }
}

fn disks(report: &mut Report, config: &Config) {
    let disks: Vec<_> = config.disks.iter().map(|disk| disk.path.clone()).collect();
    for (first, second) in on_one_device(&disks) {
        report.note("disks", Warning, msg!("disks-share-file-system", first, second));
    }
    let data = config.meta_dir.parent().unwrap_or(&config.meta_dir);
    match strongroom_host::volume::is_encrypted(data) {
        _ if strongroom_node::is_storage_node(config).unwrap_or(false) => {
            report.note("encryption", Good, msg!("doctor-storage-node"))
        }
        Some(true) => report.note("encryption", Good, msg!("doctor-volume-encrypted", path = data)),
        Some(false) => report.note("encryption", Warning, msg!("doctor-volume-not-encrypted", path = data)),
        None => report.note("encryption", Unknown, msg!("doctor-volume-unknown", path = data)),
    }
    for path in disks.iter().map(AsRef::as_ref).chain([data]) {
        match access(path, Access::WRITE_OK).map_err(Into::into).and_then(|()| space(path)) {
            Ok(room) => {
                // Where the alerts fire.
                let least_bytes =
                    if path == data { 2 * limits::METADATA_ROOM_FOR_UPLOADS } else { room.total_bytes / 100 * 15 };
                let free = short_size(room.available_bytes);
                if room.available_bytes < least_bytes {
                    report.note("disks", Warning, msg!("doctor-disk-tight", path, free));
                } else {
                    report.note("disks", Good, msg!("doctor-disk-good", path, free));
                }
            }
            Err(error) => report.note("disks", Problem, msg!("doctor-disk-unusable", path, error)),
        }
    }
}

fn clock(report: &mut Report, metrics: &str, node: NodeId, is_ready: bool) {
    let ms = |name: &str| {
        let seconds = metrics.lines().find_map(|line| line.strip_prefix(name)?.trim().parse::<f64>().ok())?;
        let ms = i64::try_from(Duration::try_from_secs_f64(seconds.abs().round()).ok()?.as_millis()).ok()?;
        Some(if seconds < 0.0 { -ms } else { ms })
    };
    let jumped_ms = ms("strongroom_clock_unexplained_seconds ")
        .filter(|by_ms| by_ms.unsigned_abs() >= JUMP_MS_MIN && ms("strongroom_clock_jump_undone ").unwrap_or(0) == 0);
    if let Some(jumped_ms) = jumped_ms {
        report.note("clock", Warning, msg!("doctor-clocks-jumped", offset = length_text(jumped_ms)));
    }
    match ms("strongroom_clock_offset_seconds ") {
        Some(ms) if jumped_ms.is_some_and(|jumped| ms.saturating_add(jumped).unsigned_abs() < JUMP_MS_MIN / 2) => {
            report.note("clock", Problem, msg!("health-clock-stayed", node))
        }
        Some(ms) if ms.unsigned_abs() > OFFSET_MS_MAX => {
            report.note("clock", Problem, msg!("doctor-clock-out", offset = length_text(ms)))
        }
        // Without a majority the node only remembers the voters' time.
        Some(_) if is_ready => report.note("clock", Good, msg!("doctor-clock-agrees")),
        Some(_) | None => report.note("clock", Unknown, msg!("doctor-offset-unknown")),
    }
}

fn running(report: &mut Report, metrics: &str) {
    let at_zero = |name: &str| -> Vec<_> {
        metrics.lines().filter_map(|line| line.strip_prefix(name)?.strip_suffix("\"} 0")?.rsplit('"').next()).collect()
    };
    if let unreached @ [_, ..] = &at_zero("strongroom_peer_reachable")[..] {
        report.note("ports", Warning, msg!("doctor-unreached", nodes = Joint::Comma.of(unreached)));
    }
    for disk in at_zero("strongroom_disk_in_service") {
        report.note("disks", Problem, msg!("doctor-disk-idle", disk));
    }
}

fn stopped(report: &mut Report, config: &Config) {
    report.note("node", Problem, msg!("doctor-node-stopped", node = config.node));
    let listen = config.listen;
    for address in [listen.client, listen.peer].into_iter().chain(listen.metrics).chain(listen.tiles) {
        if let Err(error) = TcpListener::bind(address) {
            report.note("ports", Problem, msg!("doctor-port-taken", address, error));
        }
    }
}
