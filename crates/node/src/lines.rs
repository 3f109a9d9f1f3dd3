//! The lines between districts. Each node measures its own calls and tells the others in its ping response. From all
//! reports it works out each line's state, and its own share of each limit.

mod measure;
pub(crate) mod seen;
mod sum;

use std::{collections::HashMap, time::Duration};

use strongroom_custody::organisation::lines::{self, BandwidthLimit};
use strongroom_net::shard_link::ShardLinks;
use strongroom_proto::{cluster::LineStatus, peer::PingLines};
use strongroom_topology::NodeState;
use strongroom_types::{
    DistrictName, NodeId,
    rows::{RowError, Rows},
    time::MINUTE_MS,
};

use crate::{metrics, node::Node};
use sum::Reports;

/// For this long after each full minute, background work claims a share of a line that other people's traffic fills.
const BACKGROUND_TURN_MS: i64 = 20_000;

/// Measures, sums up the reports, and tells the engine its shares. It runs once a second.
pub(crate) fn measure_and_apply_limits(node: &Node) {
    let own = measure::measure_own_report(node, &mut node.lines.lock().meters);
    node.lines.lock().own = own;
    let reports = collect_reports(node);
    node.engine.set_other_node_counts_by_uploader(other_node_counts_by_uploader(&reports, node.id));
    for gone in node.lines.store_lines_and_return_removed(reports.line_statuses(), node.boottime_ms()) {
        metrics::set_line_gauges(&sum::unknown_status(&gone.district));
    }
    let turn_left_ms = BACKGROUND_TURN_MS - node.system.clock.wall().0.rem_euclid(MINUTE_MS);
    let turn_left = Duration::from_millis(turn_left_ms.try_into().unwrap_or(0));
    for links in links_to_peers(node) {
        links.line().start_background_turn(turn_left);
    }
    if let Err(error) = apply_bandwidth_limits(node, &reports) {
        tracing::error!(%error, "the limits of the lines could not be read");
    }
}

/// Each line, with the limit that these rows give it.
pub(crate) fn line_statuses(node: &Node, rows: &dyn Rows) -> Result<Vec<LineStatus>, RowError> {
    let now = node.best_known_wall_time(rows)?;
    let mut shown = node.lines.lock().lines.clone();
    for (district, limit) in lines::read_bandwidth_limits(rows)? {
        if let Some(line) = shown.iter_mut().find(|line| line.district == district.as_str()) {
            line.limit_bits_per_second = Some(limit.bits_per_second);
            line.limit_hours = limit.hours.map(|hours| hours.to_string()).unwrap_or_default();
            line.limited = limit.applies_at(now);
        }
    }
    Ok(shown)
}

fn collect_reports(node: &Node) -> Reports {
    let mut reports = Reports::default();
    for row in node.directory.nodes().iter().filter(|row| row.state != NodeState::Removed) {
        reports.districts.insert(row.id, row.district.clone());
        let answer = node.beats.fresh_answer(row.id, node.boottime_ms());
        // A storage node calls nobody for shards, so it reports nothing.
        reports.told.extend(answer.map(|answer| (row.id, answer.lines.unwrap_or_default())));
    }
    reports.told.insert(node.id, node.lines.own_report());
    reports
}

fn apply_bandwidth_limits(node: &Node, reports: &Reports) -> Result<(), RowError> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    let now = node.best_known_wall_time(&*rows)?;
    let in_force = lines::read_bandwidth_limits(&*rows)?.into_iter().filter(|(_, limit)| limit.applies_at(now));
    let shares =
        in_force.map(|(district, limit)| (district.clone(), share_of_limit(reports, node.id, &district, limit)));
    node.engine.lines().set_limits(shares.collect());
    line_statuses(node, &*rows)?.iter().for_each(metrics::set_line_gauges);
    Ok(())
}

/// A node's share of a limit, in bytes per second. The nodes that use a line share it equally.
fn share_of_limit(reports: &Reports, own: NodeId, district: &DistrictName, limit: BandwidthLimit) -> u64 {
    let wants =
        |told: &&PingLines| told.wanted_node_ids.iter().any(|id| reports.district_of_node(*id) == Some(district));
    limit.bits_per_second / 8 / (reports.reports_of_others(own).filter(wants).count() as u64 + 1)
}

/// At how many other nodes each station uploads.
fn other_node_counts_by_uploader(reports: &Reports, own: NodeId) -> HashMap<u32, u64> {
    let mut counts = HashMap::new();
    for tag in reports.reports_of_others(own).flat_map(|told| &told.uploaders) {
        *counts.entry(*tag).or_default() += 1;
    }
    counts
}

/// A stream that waits for the lines repeats its progress this often, so that its client keeps waiting too.
pub(crate) const REASSURE_EVERY: Duration = Duration::from_secs(2);

/// Whether something is true of the way to any peer.
pub(crate) fn any_peer_line_matches(node: &Node, is_so: impl Fn(&strongroom_net::line::Line) -> bool) -> bool {
    links_to_peers(node).iter().any(|links| is_so(links.line()))
}

fn links_to_peers(node: &Node) -> Vec<ShardLinks> {
    let nodes = node.directory.nodes();
    let peers = nodes.iter().filter(|row| row.id != node.id && row.state != NodeState::Removed);
    peers.flat_map(|peer| node.channels.shard_links(peer.id, &peer.peer_address)).collect()
}

#[cfg(test)]
mod tests;
