//! Polls the gauges that no event updates, such as Raft's position, the disks, metadata space and the repair queue.

use std::{sync::Arc, time::Duration};

use strongroom_custody::{
    archive::ArchiveRegister,
    base::{check::every, clock, step::Stop},
    disposal::erasure::stuck,
    field::station,
    registers::equipment::DEVICES,
};
use strongroom_custody::{
    item::{loss, quota},
    organisation::maintenance,
    registers::{backups, freeze, unanswered},
};
use strongroom_topology::{NodeState, faults, scrubs};

use crate::{metrics, node::Node};

const INTERVAL: Duration = Duration::from_secs(2);

pub(super) async fn run(node: Arc<Node>) {
    let mut named = Vec::new();
    for round in 0_u64.. {
        metrics::raft(node.id, &node.metastore.metrics());
        node.local.stat().iter().filter(|stat| !node.is_removed(stat.disk)).for_each(metrics::disk);
        node.room.free_bytes().into_iter().for_each(metrics::metadata_free);
        node.room.keep_reserve();
        for (certificate, files) in ["server", "peer"].into_iter().zip(&node.certificates) {
            metrics::certificate_end(certificate, files.facts().not_after);
        }
        metrics::shard_faults(&node.engine.faults().counts());
        repair_queue(&node);
        losses(&node);
        scrub_ages(&node);
        newest_backup(&node);
        // Counting cameras reads the whole register of devices.
        if let Err(error) = archives(&node, &mut named)
            .and_then(|()| health(&node))
            .and_then(|()| {
                if round % 5 == 0 {
                    quotas(&node).and_then(|()| progress(&node)).and_then(|()| erasures(&node))
                } else {
                    Ok(())
                }
            })
            .and_then(|()| stations(&node))
            .and_then(|()| if round % 30 == 0 { cameras(&node) } else { Ok(()) })
        {
            tracing::error!(?error, "rows could not be read");
        }
        metrics::upkeep();
        tokio::time::sleep(INTERVAL).await;
    }
}

fn health(node: &Node) -> Result<(), Stop> {
    let view = node.metastore.view();
    let rows = view.rows();
    let clock = clock::read(&*rows)?;
    let is_undone = strongroom_custody::keeping::jump::JUMP.read(&*rows, &())?.is_some_and(|jump| jump.back.is_some());
    metrics::clocks(node.clock.offset_ms(), clock.unexplained_ms(), is_undone);
    metrics::checkpoint_lag(crate::handlers::checkpoint_lag_ms(node, &*rows)?);
    // Without a quorum there are no ticks, but a maintenance window must still end.
    let now = node.known_wall(&*rows)?.plus_ms(clock.trial_ms);
    for row in node.directory.nodes().iter() {
        metrics::maintenance(row.id, maintenance::end_of(&*rows, row.id, now)?.is_some());
        metrics::peer(
            row.id,
            (row.state != NodeState::Removed)
                .then(|| row.id == node.id || node.beats.answers(row.id, node.boottime_ms())),
        );
    }
    Ok(())
}

fn quotas(node: &Node) -> Result<(), Stop> {
    let view = node.metastore.view();
    let rows = view.rows();
    quota::standings(&*rows, clock::read(&*rows)?.bounded_wall(node.system.clock.wall()))?
        .iter()
        .for_each(metrics::quota);
    Ok(())
}

/// A node that catches up sees hours of work in seconds, so it takes no readings before it has settled.
fn progress(node: &Node) -> Result<(), Stop> {
    if node.settled.is_known() {
        node.progress.note(&*node.metastore.view().rows(), node.boottime_ms())?;
    }
    Ok(())
}

fn erasures(node: &Node) -> Result<(), Stop> {
    let view = node.metastore.view();
    let rows = view.rows();
    let now = clock::read(&*rows)?.bounded_wall(node.system.clock.wall());
    metrics::erasures(
        stuck::all(&*rows, now)?.len(),
        unanswered::disks(&*rows)?.len() + unanswered::later_nodes(&*rows)?.len(),
    );
    Ok(())
}

fn repair_queue(node: &Node) {
    let view = node.metastore.view();
    match faults::queued(&*view.rows()) {
        Ok(queued) => metrics::repair_queue(queued),
        Err(error) => tracing::error!(%error, "the repair queue could not be read"),
    }
}

fn losses(node: &Node) {
    let view = node.metastore.view();
    let rows = view.rows();
    match loss::open(&*rows, crate::handlers::loss::COUNTED_MAX).and_then(|lost| Ok((lost, freeze::in_force(&*rows)?)))
    {
        Ok((lost, freeze)) => metrics::losses(lost.len(), freeze.is_some()),
        Err(error) => tracing::error!(%error, "rows could not be read"),
    }
}

fn stations(node: &Node) -> Result<(), Stop> {
    let view = node.metastore.view();
    let rows = view.rows();
    let (now, in_service) = (clock::read(&*rows)?.bounded_wall(node.system.clock.wall()), station::in_service(&*rows)?);
    for row in every(&station::STATIONS, &*rows)? {
        let concerns = if in_service.contains(&row) { row.concerns(now) } else { Vec::new() };
        metrics::station(&row, |concern| concerns.iter().any(|(known, _)| *known == concern));
    }
    Ok(())
}

fn cameras(node: &Node) -> Result<(), Stop> {
    let view = node.metastore.view();
    let rows = view.rows();
    let (now, mut count) = (clock::read(&*rows)?.bounded_wall(node.system.clock.wall()), 0);
    let served = station::served(&*rows, &station::in_service(&*rows)?)?;
    if !served.is_empty() {
        for camera in &every(&DEVICES, &*rows)? {
            count += u32::from(station::undocked(&*rows, camera, &served, now)?.is_some());
        }
    }
    metrics::undocked_cameras(count);
    Ok(())
}

/// `named` lists the archives that have gauges. A removed archive's gauges go to 0, so that they raise no alert.
fn archives(node: &Node, named: &mut Vec<String>) -> Result<(), Stop> {
    let view = node.metastore.view();
    let rows = view.rows();
    let (register, now) = (ArchiveRegister::read(&*rows)?, clock::read(&*rows)?.bounded_wall(node.system.clock.wall()));
    for gone in named.iter().filter(|name| register.archives.iter().all(|row| row.name != **name)) {
        metrics::archive(gone, [0; 4]);
    }
    let (rotated, times) = (strongroom_machine::policies::last_rotation(&*rows)?, [now, node.known_wall(&*rows)?]);
    for row in &register.archives {
        let age_ms = now.since_ms(row.head.map_or(row.waiting_since, |head| head.at)).max(0);
        let [lag, age] = [row.lag_ms(now), age_ms].map(|ms| ms.unsigned_abs() / 1000);
        metrics::archive(
            &row.name,
            [row.waiting(), lag, age, crate::handlers::archive::concerns_of(node, row, times, rotated).len() as u64],
        );
    }
    *named = register.archives.into_iter().map(|row| row.name).collect();
    Ok(())
}

fn newest_backup(node: &Node) {
    match backups::newest(&*node.metastore.view().rows()) {
        Ok(newest) => metrics::newest_backup(newest.map(|taken| taken.at).unwrap_or_default()),
        Err(error) => tracing::error!(%error, "rows could not be read"),
    }
}

fn scrub_ages(node: &Node) {
    let view = node.metastore.view();
    let Ok(wall) = node.known_wall(&*view.rows()) else { return };
    for stat in node.local.stat().iter().filter(|stat| !node.is_removed(stat.disk)) {
        match scrubs::of_disk(&*view.rows(), stat.disk) {
            Ok(Some(row)) => metrics::scrubbed(&row, wall.since_ms(row.finished.map_or(row.began, |last| last.at))),
            Ok(None) => {}
            Err(error) => tracing::error!(%error, "where a scrub is could not be read"),
        }
    }
}
