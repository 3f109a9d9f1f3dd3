//! Polls the gauges that no event updates, such as Raft's position, the disks, metadata space and the repair queue.

use std::{sync::Arc, time::Duration};

use strongroom_custody::{
    archive::ArchiveRegister,
    base::{check::all_rows, clock, step::Stop},
    field::station,
    registers::equipment::DEVICES,
};
use strongroom_custody::{
    item::{loss, quota},
    organisation::maintenance,
    registers::backups,
};
use strongroom_topology::{NodeState, faults, scrubs};

use crate::{metrics, node::Node};

const INTERVAL: Duration = Duration::from_secs(2);

pub(super) async fn run(node: Arc<Node>) {
    let mut named = Vec::new();
    for round in 0_u64..=u64::MAX {
        metrics::set_raft_gauges(node.id, &node.metastore.metrics());
        node.local
            .disk_stats()
            .iter()
            .filter(|stat| !node.is_disk_removed(stat.disk))
            .for_each(metrics::set_disk_gauges);
        node.room.free_bytes().into_iter().for_each(metrics::set_metadata_free_bytes);
        node.room.ensure_reserve_file();
        for (certificate, files) in ["server", "peer"].into_iter().zip(&node.certificates) {
            metrics::set_certificate_expiry(certificate, files.certificate_facts().not_after);
        }
        metrics::set_shard_fault_counts(&node.engine.bad_shards().counts_by_fault());
        export_repair_queue(&node);
        export_losses(&node);
        export_scrub_ages(&node);
        export_newest_backup(&node);
        // Counting cameras reads the whole register of devices.
        if let Err(error) = export_archives(&node, &mut named)
            .and_then(|()| export_health(&node))
            .and_then(|()| {
                if round % 5 == 0 { export_quotas(&node).and_then(|()| sample_work_progress(&node)) } else { Ok(()) }
            })
            .and_then(|()| export_stations(&node))
            .and_then(|()| if round % 30 == 0 { export_undocked_cameras(&node) } else { Ok(()) })
        {
            tracing::error!(?error, "rows could not be read");
        }
        metrics::drain_histograms();
        tokio::time::sleep(INTERVAL).await;
    }
}

fn export_health(node: &Node) -> Result<(), Stop> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    let clock = clock::read(&*rows)?;
    let is_undone = strongroom_custody::keeping::jump::JUMP.read(&*rows, &())?.is_some_and(|jump| jump.back.is_some());
    metrics::set_clock_gauges(node.clock.offset_ms(), clock.unexplained_drift_ms(), is_undone);
    metrics::set_checkpoint_lag(crate::handlers::checkpoint_lag_ms(node, &*rows)?);
    // Without a quorum there are no ticks, but a maintenance window must still end.
    let now = node.best_known_wall_time(&*rows)?.plus_ms(clock.trial_ms);
    for row in node.directory.nodes().iter() {
        metrics::set_maintenance_gauge(row.id, maintenance::current_maintenance_end(&*rows, row.id, now)?.is_some());
        metrics::set_peer_reachable(
            row.id,
            (row.state != NodeState::Removed)
                .then(|| row.id == node.id || node.beats.is_reachable(row.id, node.boottime_ms())),
        );
    }
    Ok(())
}

fn export_quotas(node: &Node) -> Result<(), Stop> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    quota::all_usages(&*rows, clock::read(&*rows)?.clamp_wall_time(node.system.clock.wall()))?
        .iter()
        .for_each(metrics::set_quota_gauges);
    Ok(())
}

/// A node that catches up sees hours of work in seconds, so it takes no readings before it has settled.
fn sample_work_progress(node: &Node) -> Result<(), Stop> {
    if node.settled.is_rollback_ruled_out() {
        node.progress.update_meters_from_rows(&*node.metastore.local_view().rows(), node.boottime_ms())?;
    }
    Ok(())
}

fn export_repair_queue(node: &Node) {
    let view = node.metastore.local_view();
    match faults::queued_repair_count(&*view.rows()) {
        Ok(queued) => metrics::set_repair_queue_length(queued),
        Err(error) => tracing::error!(%error, "the repair queue could not be read"),
    }
}

fn export_losses(node: &Node) {
    let view = node.metastore.local_view();
    let rows = view.rows();
    match loss::list_not_written_off(&*rows, crate::handlers::loss::COUNTED_MAX) {
        Ok(lost) => metrics::set_lost_items(lost.len()),
        Err(error) => tracing::error!(%error, "rows could not be read"),
    }
}

fn export_stations(node: &Node) -> Result<(), Stop> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    let now = clock::read(&*rows)?.clamp_wall_time(node.system.clock.wall());
    let in_service = station::list_in_service(&*rows)?;
    for row in all_rows(&station::STATIONS, &*rows)? {
        let concerns = if in_service.contains(&row) { row.concerns(now) } else { Vec::new() };
        metrics::set_station_gauges(&row, |concern| concerns.iter().any(|(known, _)| *known == concern));
    }
    Ok(())
}

fn export_undocked_cameras(node: &Node) -> Result<(), Stop> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    let now = clock::read(&*rows)?.clamp_wall_time(node.system.clock.wall());
    let mut count = 0;
    let served = station::served_units(&*rows, &station::list_in_service(&*rows)?)?;
    if !served.is_empty() {
        for camera in &all_rows(&DEVICES, &*rows)? {
            count += u32::from(station::holder_if_docking_overdue(&*rows, camera, &served, now)?.is_some());
        }
    }
    metrics::set_undocked_cameras(count);
    Ok(())
}

/// `named` lists the archives that have gauges. A removed archive's gauges go to 0, so that they raise no alert.
fn export_archives(node: &Node, named: &mut Vec<String>) -> Result<(), Stop> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    let register = ArchiveRegister::read(&*rows)?;
    let now = clock::read(&*rows)?.clamp_wall_time(node.system.clock.wall());
    for gone in named.iter().filter(|name| register.archives.iter().all(|row| row.name != **name)) {
        metrics::set_archive_gauges(gone, [0; 3]);
    }
    for row in &register.archives {
        let age_ms = now.ms_since(row.head.map_or(row.waiting_since, |head| head.at)).max(0);
        let [lag, age] = [row.oldest_wait_ms(now), age_ms].map(|ms| ms.unsigned_abs() / 1000);
        metrics::set_archive_gauges(&row.name, [row.waiting_count(), lag, age]);
    }
    *named = register.archives.into_iter().map(|row| row.name).collect();
    Ok(())
}

fn export_newest_backup(node: &Node) {
    match backups::newest_backup(&*node.metastore.local_view().rows()) {
        Ok(newest) => metrics::set_newest_backup_time(newest.map(|taken| taken.at).unwrap_or_default()),
        Err(error) => tracing::error!(%error, "rows could not be read"),
    }
}

fn export_scrub_ages(node: &Node) {
    let view = node.metastore.local_view();
    let Ok(wall) = node.best_known_wall_time(&*view.rows()) else { return };
    for stat in node.local.disk_stats().iter().filter(|stat| !node.is_disk_removed(stat.disk)) {
        match scrubs::progress_of_disk(&*view.rows(), stat.disk) {
            Ok(Some(row)) => {
                metrics::set_scrub_age(&row, wall.ms_since(row.finished.map_or(row.began, |last| last.at)))
            }
            Ok(None) => {}
            Err(error) => tracing::error!(%error, "where a scrub is could not be read"),
        }
    }
}
