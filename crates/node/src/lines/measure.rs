//! This node's report: its calls to each peer, summed by district.

use std::{collections::BTreeMap, time::Duration};

use strongroom_proto::peer::{PingDistrict, PingLines};
use strongroom_topology::{NodeRow, NodeState};

use super::seen::Meters;
use crate::node::Node;

/// A round trip is delayed if it takes half as long again as on idle lines, and this much more.
const JITTER: Duration = Duration::from_millis(5);

pub(super) fn measure_own_report(node: &Node, meters: &mut Meters) -> PingLines {
    let nodes = node.directory.nodes();
    let living = || nodes.iter().filter(|row| row.state != NodeState::Removed);
    let home = living().find(|row| row.id == node.id).map(|row| &row.district);
    let mut districts = BTreeMap::new();
    for peer in living().filter(|row| Some(&row.district) != home) {
        let Some(calls) = measure_calls_to_peer(node, peer, meters) else { continue };
        districts.entry(&peer.district).and_modify(|sum| add_peer_to_district(sum, &calls)).or_insert(calls);
    }
    let wanted = node.engine.lines().lines_with_work();
    let wanted = wanted.iter().filter_map(|district| living().find(|row| row.district == *district));
    PingLines {
        districts: districts.into_values().collect(),
        wanted_node_ids: wanted.map(|row| row.id.0).collect(),
        uploaders: node.engine.uploader_tags(),
    }
}

/// None for a peer that does not answer: its last round trip says nothing about the line now.
fn measure_calls_to_peer(node: &Node, peer: &NodeRow, meters: &mut Meters) -> Option<PingDistrict> {
    let state = node.channels.shard_links(peer.id, &peer.peer_address).ok()?.line().state();
    let now_ms = node.boottime_ms();
    let [sent, received] = meters.entry(peer.id).or_default();
    sent.note_total(now_ms, state.sent_bytes);
    received.note_total(now_ms, state.received_bytes);
    let [sent, received] = [sent, received].map(|meter| meter.growth_per_period(1000).unwrap_or(0).div_ceil(1000 / 8));
    let round_trip_ms = state.round_trip.map_or(0, |time| time.as_micros().div_ceil(1000));
    node.beats.is_reachable(peer.id, now_ms).then(|| PingDistrict {
        node_id: peer.id.0,
        sent_kbit_per_second: sent,
        received_kbit_per_second: received,
        round_trip_ms: round_trip_ms.try_into().unwrap_or(u32::MAX),
        full: state.is_full,
        delayed: state.round_trip.zip(state.idle_round_trip).is_some_and(|(now, idle)| now > idle * 3 / 2 + JITTER),
    })
}

/// The quickest peer stands for its district, because another may only be busy.
fn add_peer_to_district(sum: &mut PingDistrict, peer: &PingDistrict) {
    sum.sent_kbit_per_second += peer.sent_kbit_per_second;
    sum.received_kbit_per_second += peer.received_kbit_per_second;
    sum.round_trip_ms = [sum.round_trip_ms, peer.round_trip_ms].into_iter().filter(|ms| *ms > 0).min().unwrap_or(0);
    sum.full |= peer.full;
    sum.delayed &= peer.delayed;
}
