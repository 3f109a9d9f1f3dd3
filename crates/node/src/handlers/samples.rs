//! The figures that operators see over time.

use strongroom_custody::base::clock;
use strongroom_proto::{cluster::*, peer::PingDisk};
use strongroom_topology::{NodeState, faults, read};

use super::{
    machines::{self, checkpoint_lag_ms},
    prelude::*,
};
use crate::{disk_states::REMOVED, node::Node};

pub(super) fn list(look: &ReadContext<'_>, asked: ListSamplesRequest) -> Result<ListSamplesResponse, Stop> {
    let now = take_cluster_metrics_sample(look.node, look.rows)?;
    let mut samples = look.node.samples.recent_samples(UnixMillis(now.at_unix_ms), asked.span_ms);
    samples.push(now);
    Ok(ListSamplesResponse { samples })
}

/// The cluster as this node sees it now.
pub(crate) fn take_cluster_metrics_sample(node: &Node, rows: &dyn Rows) -> Result<Sample, Stop> {
    let clock = clock::read(rows)?;
    let nodes = read::nodes(rows)?;
    // Not clamped to the newest tick: there are no ticks without a quorum, and the plot must show that time.
    let now = node.best_known_wall_time(rows)?.plus_ms(clock.trial_ms);
    let living = nodes.iter().filter(|row| row.state != NodeState::Removed);
    let answers = living.filter_map(|row| node.beats.fresh_answer(row.id, node.boottime_ms()));
    let disks: Vec<_> = answers.flat_map(|answer| answer.disks).filter(|disk| disk.state != REMOVED).collect();
    let sum = |bytes: fn(&PingDisk) -> u64| disks.iter().map(bytes).fold(0, u64::saturating_add);
    Ok(Sample {
        at_unix_ms: now.0,
        used_bytes: sum(|disk| disk.used_bytes),
        free_bytes: sum(|disk| disk.free_bytes),
        total_bytes: sum(|disk| disk.total_bytes),
        ingested_bytes: ingested_bytes(rows)?,
        moving_bytes: machines::show_repair_status(node, rows)?.left_bytes,
        bad_shards: faults::queued_repair_count(rows)?,
        clock_lag_ms: clock.unexplained_drift_ms(),
        checkpoint_lag_ms: checkpoint_lag_ms(node, rows)?,
        silent_nodes: machines::unresponsive_nodes(node, &nodes).len() as u64,
    })
}

fn ingested_bytes(rows: &dyn Rows) -> Result<u64, RowError> {
    let mut bytes = 0;
    let mut after = None;
    loop {
        let page = read::volumes_page(rows, after, limits::PAGE_ROWS_MAX)?;
        let Some(last) = page.last() else { return Ok(bytes) };
        after = Some(last.id);
        bytes = page.iter().map(|volume| volume.user_bytes).fold(bytes, u64::saturating_add);
    }
}
