//! Whether nodes can be stopped safely, judged by every node's current view.

use std::collections::BTreeSet;

use strongroom_custody::organisation::maintenance;
use strongroom_proto::{
    cluster::{PlanStopRequest, PlanStopResponse},
    peer::PingResponse,
};
use strongroom_topology::{NodeOrDisk, NodeRow, NodeState, faults, read};

use super::{
    machines::{
        class_risk_concerns, pending_receipts_concern, redundancy_risks, unfinished_scrub_concerns,
        unreadable_nodes_and_disks,
    },
    prelude::*,
};
use crate::views::Views;

/// The concerns about stopping these nodes, given the nodes that are already unreachable or in maintenance.
pub(super) fn plan_node_stop(
    look: &ReadContext<'_>,
    asked: PlanStopRequest,
    views: &Views,
) -> Result<PlanStopResponse, Stop> {
    let ReadContext { rows, node, .. } = *look;
    let nodes = read::nodes(rows)?;
    let named = |row: &&NodeRow| {
        asked.node_ids.contains(&row.id.0) || (!asked.district.is_empty() && row.district.as_str() == asked.district)
    };
    let living: Vec<_> = nodes.iter().filter(|row| row.state != NodeState::Removed).collect();
    if let Some(id) = asked.node_ids.iter().find(|id| living.iter().all(|row| row.id.0 != **id)) {
        return Err(Refusal::not_found(msg!("the-node", node = NodeId(*id))).into());
    }
    if !asked.district.is_empty() && living.iter().all(|row| row.district.as_str() != asked.district) {
        return Err(Refusal::not_found(msg!("the-district", district = asked.district)).into());
    }
    let stopped: BTreeSet<_> = living.iter().copied().filter(named).map(|row| row.id).collect();
    let others: Vec<_> = living.iter().map(|row| row.id).filter(|id| !stopped.contains(id)).collect();
    let silent: Vec<_> = others.iter().copied().filter(|id| !views.answers.contains_key(id)).collect();
    let mut gone = silent.iter().chain(&stopped).copied().collect::<BTreeSet<_>>();
    let mut announced = Vec::new();
    for id in &others {
        // Another team may switch off a node in maintenance at any moment.
        if let Some(time) = maintenance::current_maintenance_end(rows, *id, look.now()?)? {
            gone.insert(*id);
            announced.push(msg!("health-node-in-maintenance", node = id, time));
        }
    }
    let whole = gone.iter().map(|node| NodeOrDisk { node: *node, disk: None });
    let parts: Vec<_> = whole.chain(unreadable_nodes_and_disks(node, &nodes)).collect();
    let risks = redundancy_risks(node, rows, &parts)?;
    let mut concerns = class_risk_concerns(&risks);
    // With a broken link, it is unpredictable which node leads and whose clients are served.
    concerns.extend(views.broken_link_concerns(|id| others.contains(&id)));
    concerns.extend(pending_receipts_concern(node, rows)?);
    // Bad shards on the nodes in `gone` are already counted with their nodes.
    let mut bad_shards = 0;
    for row in living.iter().filter(|row| !gone.contains(&row.id)) {
        bad_shards += faults::queued_count_on_node(rows, row.id)?;
        concerns.extend(unfinished_scrub_concerns(rows, row)?);
    }
    if bad_shards > 0 {
        concerns.push(msg!("bad-shards-await-repair", count = bad_shards));
    }
    let voters: Vec<_> = nodes.iter().filter(|row| row.voter).map(|row| row.id).collect();
    let left = voters.iter().filter(|voter| !gone.contains(voter)).count();
    if 2 * left <= voters.len() {
        let message = msg!("voter-quorum-lost", remaining = left, voters = voters.len());
        concerns.insert(0, message);
    } else {
        let staying = voters.iter().filter(|voter| !gone.contains(voter));
        let answers: Vec<_> = staying.filter_map(|voter| views.answers.get(voter).cloned()).collect();
        let lags = |id| node.excessive_lag_ms(id).is_some();
        let unfit = voters_unfit_for_quorum(&answers, node.metastore.metrics().last_applied, lags);
        if 2 * (left - unfit.len()) <= voters.len() {
            concerns.extend(unfit.into_iter().map(|node| msg!("voter-cannot-stand-in", node)));
        }
    }
    let possible = concerns.is_empty();
    if !possible {
        concerns.extend(announced);
        concerns.extend(silent.iter().map(|id| msg!("health-node-unreachable", node = id)));
    }
    // A storage node pings nobody, so no view of its own is missing.
    let has_view = |id: &&NodeId| living.iter().any(|row| row.id == **id && row.kind.serves_catalogue());
    Ok(PlanStopResponse {
        possible,
        unknown_nodes: to_strings(others.iter().filter(has_view).filter(|id| !views.answers.contains_key(id))),
        nodes: to_strings(&stopped),
        concerns: typed::messages_to_english(&concerns),
        concerns_typed: typed::messages_to_wire(&concerns),
        risks,
    })
}

/// Voters that answer, but would hold up commits or uploads if a majority needed them.
fn voters_unfit_for_quorum(answers: &[PingResponse], applied_index: u64, lags: impl Fn(NodeId) -> bool) -> Vec<NodeId> {
    /// Generous, because a ping response is some seconds old.
    const BEHIND_ENTRIES_MAX: u64 = 10_000;
    let is_unfit = |answer: &&PingResponse| {
        (1..limits::METADATA_ROOM_FOR_UPLOADS).contains(&answer.metadata_free_bytes)
            || answer.clock_offset_ms.is_none()
            || applied_index.saturating_sub(answer.applied_index) > BEHIND_ENTRIES_MAX
            || lags(NodeId(answer.node_id))
    };
    answers.iter().filter(is_unfit).map(|answer| NodeId(answer.node_id)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_voter_that_is_full_or_far_behind_cannot_stand_in_for_another() {
        let room = limits::METADATA_ROOM_FOR_UPLOADS;
        let answers = [(1, room, 49_000), (2, room - 1, 50_000), (3, room, 1), (4, 0, 50_000), (5, room, 49_999)];
        let answers = answers.map(|(node_id, metadata_free_bytes, applied_index)| PingResponse {
            node_id,
            metadata_free_bytes,
            applied_index,
            clock_offset_ms: Some(0),
            ..Default::default()
        });
        assert_eq!(voters_unfit_for_quorum(&answers, 50_000, |node| node == NodeId(5)), [2, 3, 5].map(NodeId));
    }
}
