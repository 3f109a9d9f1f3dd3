//! Pings the other nodes. The answers feed the choice of nodes for new chunks, the clock and the status.
//!
//! A round takes a second. It asks the voters, every node that is in doubt here or elsewhere, and those whose [turn](turns)
//! it is. So a healthy cluster costs each node as many calls at any size, and no node is called down by hearsay.

mod turns;

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures::future::join_all;
use strongroom_custody::organisation::restore;
use strongroom_proto::peer::{PingRequest, PingResponse, meta_service_client::MetaServiceClient};
use strongroom_topology::{NodeRow, NodeState};
use strongroom_types::NodeId;
use tokio::time::Instant;
use tonic::Code;

use crate::{
    disk_states::IN_SERVICE,
    heartbeats::Meanwhile,
    introduction,
    node::Node,
    runs::{self, RunId},
};

const INTERVAL: Duration = Duration::from_secs(1);
const DEADLINE: Duration = Duration::from_secs(1);
/// A busy node may miss one ping.
const ATTEMPTS: usize = 2;

pub(super) async fn run(node: Arc<Node>) {
    let mut pace = tokio::time::interval(INTERVAL);
    pace.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut was_out = false;
    let mut doubted = BTreeSet::new();
    for round in 0_u64..=u64::MAX {
        pace.tick().await;
        match node.directory.node(node.id) {
            Some(own) => update_peer_health_for_placement(&node, &own, Some(node.ping_response())),
            // Peers reject a node that has not joined, and would count each call as an unknown caller's.
            None if node.ready.is_join_refused() => continue,
            None => {}
        }
        doubted = run_ping_round(&node, round, doubted).await;
        node.update_agreed_time();
        crate::lines::measure_and_apply_limits(&node);
        match (std::mem::replace(&mut was_out, node.clock.is_offset_too_large()), was_out) {
            (false, true) => tracing::error!(
                offset_ms = node.clock.offset_ms(),
                "this machine's clock is out; the node goes by the voters' time"
            ),
            (true, false) => tracing::info!("this machine's clock agrees with the voters' again"),
            (false, false) | (true, true) => {}
        }
        let nodes = node.directory.nodes();
        let said = |voter: &NodeRow| {
            let answer = node.beats.fresh_answer(voter.id, node.boottime_ms());
            (voter.id, answer.map(|answer| answer.metadata_free_bytes).filter(|free| *free > 0))
        };
        node.voters_room.note_free_bytes(&nodes.iter().filter(|node| node.voter).map(said).collect::<Vec<_>>());
    }
}

/// Returns the nodes that missed this round's ping, or that an answer calls unreachable.
async fn run_ping_round(node: &Node, round: u64, mut due: BTreeSet<NodeId>) -> BTreeSet<NodeId> {
    let nodes = node.directory.nodes();
    let now_ms = node.boottime_ms();
    let others = || nodes.iter().filter(|row| row.id != node.id && row.state != NodeState::Removed);
    let in_turn: Vec<_> = others().filter(|row| !row.voter).map(|row| row.id).collect();
    let avoided = node.engine.health().avoided_places(now_ms);
    due.extend(turns::nodes_due(&in_turn, node.id, round).chain(avoided.unable));
    let (asked, passed_over): (Vec<_>, Vec<_>) = others().partition(|row| {
        // The doubt about a disk expires unless its node's answers renew it.
        let has_bad_disk = row.disks.iter().any(|disk| avoided.disks.contains(&disk.id));
        row.voter || due.contains(&row.id) || has_bad_disk || !node.beats.is_reachable(row.id, now_ms)
    });
    let pass_over =
        || passed_over.iter().for_each(|row| node.beats.keep_fresh_while_skipped(row.id, now_ms, node.boottime_ms()));
    pass_over();
    let answers = join_all(asked.iter().map(|other| ping_and_record_health(node, other))).await;
    // A slow round says nothing about those that it did not ask.
    pass_over();
    let silent = asked.iter().zip(answers).filter(|(_, answered)| !answered).map(|(row, _)| row.id);
    silent.chain(node.beats.nodes_reported_unreachable_since(now_ms)).collect()
}

/// Pings every node now, and returns those that do not answer. The cached pings would miss a node that has just
/// stopped.
pub(crate) async fn find_silent_nodes_by_ping(node: &Node) -> Vec<NodeId> {
    let mut left = node.directory.other_nodes_not_removed(node.id);
    for _ in 0..ATTEMPTS {
        let answers = join_all(left.iter().map(|other| ping_and_record_health(node, other))).await;
        left = left.into_iter().zip(answers).filter(|(_, answered)| !answered).map(|(other, _)| other).collect();
    }
    left.into_iter().map(|other| other.id).collect()
}

/// Pings a node, and returns whether it answered.
async fn ping_and_record_health(node: &Node, other: &NodeRow) -> bool {
    let Some(mut client) = node.meta_client(other) else { return false };
    let Ok(links) = node.channels.shard_links(other.id, &other.peer_address) else { return false };
    links.close_idle();
    let line = links.line();
    let asked_at = Instant::now();
    let asked_at_ms = node.boottime_ms();
    let deadline = DEADLINE + line.tolerated_silence().min(DEADLINE);
    let request = PingRequest { run_id: Some(node.run.0), ..PingRequest::default() };
    let (answer, follows) = match tokio::time::timeout(deadline, client.ping(request)).await {
        Ok(Ok(answer)) => {
            line.record_ping_round_trip(asked_at.elapsed(), answer.get_ref().line_stamp_us);
            let answer = answer.into_inner();
            if answer.caller_is_second_process {
                runs::abort_as_second_process(node.id, other.id);
            }
            node.runs.record_answer(other.id, RunId(answer.run_id), asked_at_ms);
            node.clock.record_peer_reading(other.id, (answer.wall_unix_ms, answer.clock_offset_ms), asked_at_ms);
            let follows = answer.follows_caller;
            (Some(answer), follows)
        }
        Ok(Err(status)) => {
            tracing::debug!(peer_id = %other.id, error = status.message(), "ping failed");
            // A peer that does not know this node does not know that it votes, either.
            (None, status.code() != Code::PermissionDenied)
        }
        // A full line loses packets. A node whose shards still move is not avoided for that.
        Err(_) if line.has_transferred_since(asked_at + deadline / 2) => return false,
        Err(_) => (None, true),
    };
    // A node that missed a restore may still accept this node as a voter of the old group, so it must be told of the
    // restore.
    let answers = answer.is_some();
    let has_to_hear = answer.as_ref().is_some_and(|answer| {
        node.directory.is_stale_voter_after_restore(other.id) || has_applied_lost_entries(node, answer)
    });
    update_peer_health_for_placement(node, other, answer);
    if !follows || has_to_hear {
        introduce_as_voter(node, client, other.id).await;
    }
    answers
}

/// Whether a peer has applied entries that the last restore gave up. A node that only replays the old log has not. It must
/// not be told of the restore, because a former voter would take that for its exclusion.
fn has_applied_lost_entries(node: &Node, answer: &PingResponse) -> bool {
    if answer.applied_term == 0
        || !restore::is_term_gap_from_restore(answer.applied_term, node.metastore.metrics().term)
    {
        return false;
    }
    let last = restore::last_restore(&*node.metastore.local_view().rows());
    last.is_ok_and(|last| last.is_some_and(|last| last.plan.gives_up_entry(answer.applied_term, answer.applied_index)))
}

/// Proves to another node that this node is a voter, if it is.
async fn introduce_as_voter(node: &Node, mut client: MetaServiceClient, to: NodeId) {
    let shown = match introduction::build_own_introduction(node) {
        Ok(Some(shown)) => shown,
        Ok(None) => return,
        Err(refusal) => return tracing::error!(error = %refusal, "this voter cannot be shown to others"),
    };
    if let Ok(Err(status)) = tokio::time::timeout(DEADLINE, client.introduce(shown)).await {
        tracing::warn!(peer_id = %to, error = status.message(), "a node does not take this one for a voter");
    }
}

/// Updates the health that placement uses. An unreachable node is avoided as a whole; a disk that accepts no shards, or
/// that its node does not report, is avoided by itself.
fn update_peer_health_for_placement(node: &Node, of: &NodeRow, answer: Option<PingResponse>) {
    let now = node.boottime_ms();
    let health = node.engine.health();
    let was_up = health.is_up(of.id, now);
    if answer.is_some() {
        health.note_node_answered(of.id);
    } else {
        health.note_call_failed(of.id, now);
    }
    if was_up != answer.is_some() {
        tracing::warn!(peer_id = %of.id, answered = answer.is_some(), "a node's health changed");
    }
    let Some(answer) = answer else { return };
    for disk in &of.disks {
        let said = answer.disks.iter().find(|said| said.disk_id.as_ref() == disk.id.as_bytes());
        if said.is_some_and(|said| said.state == IN_SERVICE) || !health.note_disk_refused(disk.id, now) {
            continue;
        }
        let (state, error) = said.map_or(("missing", ""), |said| (said.state.as_str(), said.why.as_str()));
        tracing::warn!(peer_id = %of.id, disk = %disk.id, state, error, "a disk takes no shards and is avoided");
    }
    // A storage node has no replica to keep up.
    let applied_index = if of.kind.serves_catalogue() { *node.metastore.watch_applied_index().borrow() } else { 0 };
    let own = Meanwhile { boottime_ms: now, applied_index };
    node.beats.record_ping_response(of.id, own, answer);
}
