//! Prometheus metrics, served on their own port. Names and labels hold no content of evidence.
#![allow(clippy::cast_precision_loss, reason = "a gauge is a float, and what is shown stays far below 2^53")]

use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
    time::Duration,
};

use axum::{Router, routing};
use metrics::{counter, gauge, histogram};
use metrics_exporter_prometheus::{Matcher, PrometheusBuilder, PrometheusHandle};
use strongroom_custody::field::station::{Concern, StationRow};
use strongroom_custody::indexes::{self, Progress};
use strongroom_custody::item::quota::QuotaUsage;
use strongroom_metastore::{MetastoreMetrics, RaftRole};
use strongroom_net::web;
use strongroom_proto::cluster::{LineStatus, Upgrade};
use strongroom_shardstore::{DiskStat, DiskState};
use strongroom_topology::{FaultKind, ScrubRow};
use strongroom_types::{NodeId, Reason, UnixMillis, states::Severity};
use tokio::net::TcpListener;

use crate::{line_states, ready::Ready};

/// Each line has a name without its prefix, and what the metric means.
const HELP: &str = include_str!("metrics.txt");

/// Histogram buckets for the durations of shard operations.
const SECONDS: [f64; 10] = [0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1.0, 3.0, 10.0, 30.0];

/// The recorder of this process, installed by the first node in it.
pub(crate) fn install_recorder() -> Option<PrometheusHandle> {
    static HANDLE: OnceLock<Option<PrometheusHandle>> = OnceLock::new();
    HANDLE
        .get_or_init(|| {
            let builder = PrometheusBuilder::new()
                .set_buckets_for_metric(Matcher::Suffix("_seconds".to_owned()), &SECONDS)
                .ok()?;
            builder.install_recorder().ok().inspect(|_| {
                register_help_texts();
                init_counters_at_zero();
            })
        })
        .clone()
}

/// Gives each metric its HELP line.
fn register_help_texts() {
    for (name, help) in HELP.lines().filter_map(|line| line.split_once(' ')) {
        // The exporter keeps descriptions by name alone, whatever the type.
        metrics::describe_gauge!(format!("strongroom_{name}"), help);
    }
}

/// Counters that alerts watch begin at 0: Prometheus sees no increase in one that first appears with its first event.
fn init_counters_at_zero() {
    use Reason::{Corrupt, DiskUnavailable, Internal, PromiseUnmet, RollbackSuspected, ShardsMissing};
    for reason in [Internal, Corrupt, ShardsMissing, PromiseUnmet, DiskUnavailable, RollbackSuspected] {
        counter!("strongroom_refusals_total", "reason" => reason.name()).increment(0);
    }
    counter!("strongroom_erase_permits_refused_total").increment(0);
    counter!("strongroom_shard_put_failures_total").increment(0);
}

/// Drains histogram samples, which otherwise pile up while the metrics are not scraped.
pub(crate) fn drain_histograms() {
    if let Some(handle) = install_recorder() {
        handle.run_upkeep();
    }
}

/// Answers `/metrics` and `/health/ready` for ever.
pub(crate) async fn serve_metrics_and_readiness(listener: TcpListener, handle: PrometheusHandle, ready: Arc<Ready>) {
    let router = Router::new()
        .route("/metrics", routing::get(move || std::future::ready(handle.render())))
        .route("/health/ready", routing::get(move || std::future::ready(ready.probe_response())));
    web::serve_router(listener, router, web::CONNECTION_TIME_MAX).await
}

pub(crate) fn count_refusal(reason: Reason) {
    counter!("strongroom_refusals_total", "reason" => reason.name()).increment(1);
}

pub(crate) fn count_bytes_in(bytes: usize) {
    counter!("strongroom_original_bytes_in_total").increment(bytes as u64);
}

pub(crate) fn count_bytes_out(bytes: usize) {
    counter!("strongroom_original_bytes_out_total").increment(bytes as u64);
}

pub(crate) fn count_refused_permit() {
    counter!("strongroom_erase_permits_refused_total").increment(1);
}

pub(crate) fn count_seal() {
    counter!("strongroom_seals_total").increment(1);
}

pub(crate) fn observe_shard_put(took: Duration, bytes: usize, stored: bool) {
    histogram!("strongroom_shard_put_seconds").record(took.as_secs_f64());
    if stored {
        counter!("strongroom_shards_put_total").increment(1);
        counter!("strongroom_shard_bytes_put_total").increment(bytes as u64);
    } else {
        counter!("strongroom_shard_put_failures_total").increment(1);
    }
}

pub(crate) fn observe_shard_get(took: Duration, found: bool) {
    histogram!("strongroom_shard_get_seconds").record(took.as_secs_f64());
    if !found {
        counter!("strongroom_shard_get_failures_total").increment(1);
    }
}

/// Bad shards that reads on this node found, by kind.
pub(crate) fn set_shard_fault_counts(counts: &BTreeMap<FaultKind, u64>) {
    for (kind, count) in counts {
        counter!("strongroom_shard_faults_total", "kind" => kind.name()).absolute(*count);
    }
}

pub(crate) fn set_metadata_free_bytes(bytes: u64) {
    gauge!("strongroom_metadata_free_bytes").set(bytes as f64);
}

/// Shards that this node repaired on its disks, and the bytes written for them.
pub(crate) fn count_repairs(shards: u64, bytes: u64) {
    counter!("strongroom_shards_mended_total").increment(shards);
    counter!("strongroom_shard_bytes_mended_total").increment(bytes);
}

/// The time since a disk's last full scrub, or since its first scrub began.
pub(crate) fn set_scrub_age(scrub: &ScrubRow, ago_ms: i64) {
    let disk = scrub.disk.to_string();
    gauge!("strongroom_scrub_age_seconds", "disk" => disk.clone()).set(ago_ms as f64 / 1000.0);
    gauge!("strongroom_scrub_shards", "disk" => disk).set(scrub.counts.shards as f64);
}

/// When a certificate of this node expires.
pub(crate) fn set_certificate_expiry(certificate: &'static str, not_after: UnixMillis) {
    gauge!("strongroom_certificate_end_timestamp_seconds", "certificate" => certificate)
        .set((not_after.0 / 1000) as f64);
}

pub(crate) fn set_archive_gauges(name: &str, [waiting, lag_seconds, metadata_age_seconds]: [u64; 3]) {
    let archive = [("archive", name.to_owned())];
    gauge!("strongroom_archive_waiting_items", &archive).set(waiting as f64);
    gauge!("strongroom_archive_lag_seconds", &archive).set(lag_seconds as f64);
    gauge!("strongroom_archive_metadata_age_seconds", &archive).set(metadata_age_seconds as f64);
}

pub(crate) fn set_newest_backup_time(at: UnixMillis) {
    gauge!("strongroom_backup_timestamp_seconds").set(at.0 as f64 / 1000.0);
}

/// Shards of the cluster that wait for repair.
pub(crate) fn set_repair_queue_length(queued: u64) {
    gauge!("strongroom_repair_queue_shards").set(queued as f64);
}

pub(crate) fn set_lost_items(count: usize) {
    gauge!("strongroom_lost_items").set(count as f64);
}

/// `is_present` is `None` while this node cannot tell.
pub(crate) fn set_concern(code: &'static str, severity: Severity, is_present: Option<bool>) {
    gauge!("strongroom_concern", "code" => code, "severity" => severity.name())
        .set(is_present.map_or(f64::NAN, f64::from));
}

/// Exports a station's last report, and whether each concern holds.
pub(crate) fn set_station_gauges(row: &StationRow, holds: impl Fn(Concern) -> bool) {
    let station = row.station.to_string();
    let set = |name: &'static str, value: f64| gauge!(name, "station" => station.clone()).set(value);
    set("strongroom_station_heard_timestamp_seconds", row.heard_at.0 as f64 / 1000.0);
    set("strongroom_station_backlog_files", row.report.backlog_files as f64);
    set("strongroom_station_backlog_bytes", row.report.backlog_bytes as f64);
    set("strongroom_station_backlog_age_seconds", row.report.backlog_age_ms as f64 / 1000.0);
    set("strongroom_station_room_bytes", row.report.room_bytes as f64);
    for concern in Concern::ALL {
        gauge!("strongroom_station_concern", "station" => station.clone(), "concern" => concern.name())
            .set(f64::from(u8::from(holds(concern))));
    }
}

pub(crate) fn set_undocked_cameras(count: u32) {
    gauge!("strongroom_undocked_cameras").set(count);
}

/// Names a storage node to alerts, as the metrics of Raft name the others.
pub(crate) fn set_storage_node_flag(node: strongroom_types::NodeId) {
    gauge!("strongroom_storage_node", "node" => node.to_string()).set(1);
}

pub(crate) fn set_upgrade_gauges(upgrade: &Upgrade) {
    gauge!("strongroom_rules_version").set(strongroom_machine::rules::CURRENT);
    for index in indexes::all_indexes() {
        let filling = upgrade.fillings.iter().find(|it| it.index == index.name);
        gauge!("strongroom_index_steps_left", "index" => index.name).set(filling.map_or(0.0, |it| {
            f64::from(it.steps + 1 - it.step) - f64::from(it.done_millionths.unwrap_or(0)) / f64::from(Progress::WHOLE)
        }));
    }
    let left_ms = upgrade.fillings.first().and_then(|first| first.left_ms);
    gauge!("strongroom_index_step_left_seconds").set(left_ms.unwrap_or(0) as f64 / 1000.0);
}

pub(crate) fn set_snapshot_left_bytes(bytes: u64) {
    gauge!("strongroom_snapshot_left_bytes").set(bytes as f64);
}

pub(crate) fn set_ready(is_ready: bool) {
    gauge!("strongroom_ready").set(u8::from(is_ready));
}

pub(crate) fn set_clock_gauges(offset_ms: Option<i64>, unexplained_ms: i64, is_jump_undone: bool) {
    gauge!("strongroom_clock_jump_undone").set(u8::from(is_jump_undone));
    gauge!("strongroom_clock_offset_seconds").set(offset_ms.map_or(f64::NAN, |ms| ms as f64 / 1000.0));
    gauge!("strongroom_clock_unexplained_seconds").set(unexplained_ms as f64 / 1000.0);
}

pub(crate) fn set_checkpoint_lag(lag_ms: i64) {
    gauge!("strongroom_checkpoint_lag_seconds").set(lag_ms as f64 / 1000.0);
}

/// `answers` is `None` for a removed node.
pub(crate) fn set_peer_reachable(peer: NodeId, answers: Option<bool>) {
    gauge!("strongroom_peer_reachable", "peer" => peer.to_string()).set(answers.map_or(f64::NAN, f64::from));
}

/// What is unknown is NaN.
pub(crate) fn set_line_gauges(line: &LineStatus) {
    let set = |name: &'static str, value: Option<f64>| {
        gauge!(name, "district" => line.district.clone()).set(value.unwrap_or(f64::NAN));
    };
    let bytes = |bits: u64| bits as f64 / 8.0;
    let limit = if line.limited { line.limit_bits_per_second } else { None };
    set("strongroom_line_out_bytes_per_second", line.out_bits_per_second.map(bytes));
    set("strongroom_line_in_bytes_per_second", line.in_bits_per_second.map(bytes));
    set("strongroom_line_limit_bytes_per_second", Some(limit.map_or(f64::INFINITY, bytes)));
    set("strongroom_line_round_trip_seconds", line.round_trip_ms.map(|ms| ms as f64 / 1000.0));
    set(
        "strongroom_line_full",
        (line.state != line_states::UNKNOWN).then(|| f64::from(line.state == line_states::FULL)),
    );
}

pub(crate) fn set_maintenance_gauge(node: NodeId, is_in: bool) {
    gauge!("strongroom_node_maintenance", "node" => node.to_string()).set(u8::from(is_in));
}

pub(crate) fn set_quota_gauges(QuotaUsage { account, today_bytes, quota }: &QuotaUsage) {
    let (kind, holder) = account.holder.kind_and_name();
    for (limit, used, max) in
        [("stored", account.stored_bytes, quota.stored_bytes), ("daily", *today_bytes, quota.daily_bytes)]
    {
        let labels =
            [("kind", kind), ("holder", holder), ("limit", limit)].map(|(name, value)| (name, value.to_owned()));
        gauge!("strongroom_quota_used_bytes", &labels).set(used as f64);
        gauge!("strongroom_quota_limit_bytes", &labels).set(max.map_or(f64::INFINITY, |max| max as f64));
    }
}

/// Counts a stream as open until this is dropped.
pub(crate) struct OpenStream(&'static str);

impl OpenStream {
    pub(crate) fn begin(kind: &'static str) -> Self {
        gauge!("strongroom_open_streams", "kind" => kind).increment(1.0);
        Self(kind)
    }
}

impl Drop for OpenStream {
    fn drop(&mut self) {
        gauge!("strongroom_open_streams", "kind" => self.0).decrement(1.0);
    }
}

pub(crate) fn set_raft_gauges(node: NodeId, raft: &MetastoreMetrics) {
    let node = node.to_string();
    let set = |name: &'static str, value: u64| gauge!(name, "node" => node.clone()).set(value as f64);
    set("strongroom_raft_applied_index", raft.last_applied);
    set("strongroom_raft_log_index", raft.last_log_index);
    set("strongroom_raft_term", raft.term);
    set("strongroom_raft_is_leader", u64::from(raft.role == RaftRole::Leader));
    set("strongroom_raft_leader", raft.leader.map_or(0, |leader| leader.0));
}

pub(crate) fn set_disk_gauges(stat: &DiskStat) {
    let disk = stat.disk.to_string();
    let set = |name: &'static str, value: u64| gauge!(name, "disk" => disk.clone()).set(value as f64);
    set("strongroom_disk_used_bytes", stat.used_bytes);
    set("strongroom_disk_free_bytes", stat.free_bytes);
    set("strongroom_disk_total_bytes", stat.total_bytes);
    set("strongroom_disk_shards", stat.shards);
    set("strongroom_disk_missing_segments", stat.missing_segments);
    set("strongroom_disk_waiting_seconds", stat.waiting.as_secs());
    set("strongroom_disk_in_service", u64::from(stat.state == DiskState::InService));
}

/// A disk that was removed keeps its gauges until the node starts again. They raise no alarm, and add nothing to sums.
pub(crate) fn clear_removed_disk_gauges(disk: strongroom_types::DiskId) {
    let set = |name: &'static str, value: f64| gauge!(name, "disk" => disk.to_string()).set(value);
    set("strongroom_disk_used_bytes", 0.0);
    set("strongroom_disk_free_bytes", 0.0);
    set("strongroom_disk_total_bytes", 0.0);
    set("strongroom_disk_shards", 0.0);
    set("strongroom_disk_missing_segments", 0.0);
    set("strongroom_disk_waiting_seconds", 0.0);
    set("strongroom_scrub_age_seconds", 0.0);
    set("strongroom_disk_in_service", f64::NAN);
}

#[cfg(test)]
mod tests {

    #[test]
    fn every_metric_has_its_help_and_no_other_has() {
        let code = include_str!("metrics.rs").split("#[cfg(test)]").next().unwrap();
        let named = code.split("\"strongroom_").skip(1).map(|rest| rest.split('"').next().unwrap());
        let named: std::collections::BTreeSet<_> = named.filter(|name| *name != "{name}").collect();
        assert_eq!(named, super::HELP.lines().map(|line| line.split(' ').next().unwrap()).collect());
    }
}
