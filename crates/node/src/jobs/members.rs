//! The leader keeps the Raft membership in line with the rows: every node with a replica is a member at its row's
//! address, and the rows' voters have the votes. When a voter is replaced, the record comes first, and the previous
//! voters cosign it. The group changes only after that, and only when the new voter has caught up.
//!
//! ```text
//!  rows name others ─▶ this leader loses its vote? ─▶ another one leads ─┐
//!                          └─ no ─▶ joint consensus ─▶ only the new set  ◀┘ (resumes here)
//! ```
//!
//! Each step is in the log. A new leader resumes from the last one, so no change is left half done.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use strongroom_machine::policies;
use strongroom_metastore::{ChangeError, MetastoreMetrics};
use strongroom_topology::{NodeRow, NodeState, read};
use strongroom_types::NodeId;

use crate::node::Node;

const INTERVAL: Duration = Duration::from_millis(500);
/// A node this few entries behind counts as caught up: some entries are always in flight.
const ENTRIES_BEHIND_MAX: u64 = 64;

pub(super) async fn keep_reconciling_raft_membership(node: Arc<Node>) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        if node.is_leader() {
            reconcile_raft_membership(&node).await;
        }
    }
}

async fn reconcile_raft_membership(node: &Node) {
    let members = node.metastore.metrics().members;
    // Before the first voters are committed there is no group to add to.
    if node.metastore.members().voters.is_empty() {
        return;
    }
    if members.changing {
        return log_voter_change(node.metastore.finish_voter_change().await);
    }
    // Rows that are older than the newest membership would undo it.
    if node.metastore.members() != members {
        return;
    }
    // Not the directory: it includes voters known only from introductions, which must not decide membership.
    let nodes = match read::nodes(&*node.metastore.local_view().rows()) {
        Ok(nodes) => nodes,
        Err(error) => return tracing::error!(%error, "rows could not be read"),
    };
    // A node that is told to give up the catalogue stays a member until it confirms: the log brings it that order.
    let has_replica = |row: &NodeRow| row.state != NodeState::Removed && row.kind.may_hold_item_keys();
    let is_wanted = |row: &&NodeRow| has_replica(row) && !node.directory.is_stale_voter_after_restore(row.id);
    for row in nodes.iter().filter(is_wanted) {
        let outcome = match members.addresses.get(&row.id) {
            Some(address) if *address == row.peer_address => continue,
            Some(_) => node.metastore.change_member_address(row.id, &row.peer_address).await,
            // A storage node can report itself back to shedding, and must not get the catalogue by that.
            None if !row.kind.serves_catalogue() => continue,
            None => node.metastore.add_learner(row.id, &row.peer_address).await,
        };
        log_member_change(row, outcome);
    }
    // A removed node, or a storage node, must stop receiving metadata.
    let is_gone = |row: &&NodeRow| !has_replica(row) && members.addresses.contains_key(&row.id);
    for row in nodes.iter().filter(is_gone).filter(|row| !members.voters.contains(&row.id)) {
        match node.metastore.remove_learner(row.id).await {
            Ok(log_index) => {
                tracing::info!(peer_id = %row.id, log_index, "a removed or storage node is no member any more")
            }
            Err(error) => tracing::warn!(peer_id = %row.id, %error, "a removed or storage node is still a member"),
        }
    }
    reconcile_voters(node, nodes.iter().filter(|row| row.voter).map(|row| row.id).collect()).await;
}

async fn reconcile_voters(node: &Node, wanted: BTreeSet<NodeId>) {
    let metrics = node.metastore.metrics();
    let members = &metrics.members;
    let all_known = wanted.iter().all(|voter| members.addresses.contains_key(voter));
    if wanted.is_empty() || wanted == members.voters || members.changing || !all_known {
        return;
    }
    match policies::unsettled_change(&*node.metastore.local_view().rows()) {
        Ok(None) => {}
        Ok(Some(_)) => return,
        Err(error) => return tracing::error!(%error, "rows could not be read"),
    }
    // Once joint consensus begins, every commit also needs a majority of the new voters.
    let ready = wanted.iter().filter(|voter| is_reachable_and_caught_up(node, &metrics, **voter)).count();
    if ready <= wanted.len() / 2
        || wanted.difference(&members.voters).any(|voter| !is_reachable_and_caught_up(node, &metrics, *voter))
    {
        return tracing::debug!(ready, "the voters to come have not caught up yet, or do not answer");
    }
    let can_lead =
        |voter: &NodeId| members.voters.contains(voter) && is_reachable_and_caught_up(node, &metrics, *voter);
    if !wanted.contains(&node.id) && wanted.iter().any(can_lead) {
        // The leader of the change must still vote at its end, so another voter takes over if one can.
        let followed = node.metastore.transfer_leadership().await;
        return tracing::info!(followed, "another voter is to lead: this one is replaced");
    }
    log_voter_change(node.metastore.change_voters(wanted).await);
}

/// Whether a node is reachable and has nearly caught up with the log.
fn is_reachable_and_caught_up(node: &Node, metrics: &MetastoreMetrics, voter: NodeId) -> bool {
    let replicated = metrics.replicated.get(&voter).copied().unwrap_or_default();
    voter == node.id
        || node.beats.fresh_answer(voter, node.boottime_ms()).is_some()
            && replicated.saturating_add(ENTRIES_BEHIND_MAX) >= metrics.last_log_index
}

fn log_voter_change(outcome: Result<u64, ChangeError>) {
    match outcome {
        Ok(log_index) => tracing::info!(log_index, "the voters of the group have changed"),
        Err(error) => tracing::warn!(%error, "the voters of the group do not change yet"),
    }
}

fn log_member_change(row: &NodeRow, outcome: Result<u64, ChangeError>) {
    match outcome {
        Ok(log_index) => {
            tracing::info!(peer_id = %row.id, address = row.peer_address, log_index, "member is added or moved");
        }
        Err(error) => tracing::warn!(peer_id = %row.id, %error, "member is not added or moved yet"),
    }
}
