//! Reports on the health service whether this node can serve. It can if it has the cluster's state and that is no older
//! than its disks' checkpoints, reaches a leader with a quorum, knows the time, and has a valid server certificate.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use strongroom_custody::base::{clock, cluster::CLUSTER};
use strongroom_types::{Message, msg};
use tonic_health::{ServingStatus, server::HealthReporter};

use crate::node::Node;

const INTERVAL: Duration = Duration::from_millis(200);
/// The clock adds an entry every five seconds. A node that has applied none for longer checks for a quorum.
const QUIET: Duration = Duration::from_secs(6);
const ASK_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) async fn keep_reporting_readiness(node: Arc<Node>, health: HealthReporter) {
    let mut said = None;
    let mut applied = node.metastore.metrics().last_applied;
    let mut confirmed_at = None::<Instant>;
    loop {
        let raft = node.metastore.metrics();
        // In a one-way partition entries still arrive, but no call reaches the leader.
        let reaches_leader =
            raft.leader.is_some_and(|id| id == node.id || node.beats.is_reachable(id, node.boottime_ms()));
        if std::mem::replace(&mut applied, raft.last_applied) != applied && reaches_leader {
            confirmed_at = Some(Instant::now());
        } else if confirmed_at.is_none_or(|at| at.elapsed() > QUIET) && why_not_serving(&node).is_none() {
            let asked = tokio::time::timeout(ASK_TIMEOUT, node.metastore.view_linearizable()).await;
            confirmed_at = matches!(asked, Ok(Ok(_))).then(Instant::now);
        }
        let waits_for = why_not_serving(&node).or_else(|| confirmed_at.is_none().then(|| msg!("node-without-quorum")));
        let serving = waits_for.is_none();
        node.ready.set_unready_reason(waits_for.as_ref().map(frozen_or_english_text));
        crate::metrics::set_ready(serving);
        if said != Some(serving) {
            health.set_service_status("", to_serving_status(serving)).await;
            tracing::info!(node_id = %node.id, serving, "node's health");
            said = Some(serving);
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Uses a message's frozen wording if it has one, because `node join` translates that wording.
fn frozen_or_english_text(message: &Message) -> String {
    let frozen = message.render_frozen_wording();
    if message.id().is_some_and(|id| frozen.starts_with(id)) { message.render_english() } else { frozen }
}

pub(crate) const fn to_serving_status(serving: bool) -> ServingStatus {
    if serving { ServingStatus::Serving } else { ServingStatus::NotServing }
}

/// Why this node does not serve yet; `None` if it can.
fn why_not_serving(node: &Node) -> Option<Message> {
    if let Some(snapshot) = node.metastore.arriving_snapshot() {
        return Some(crate::handlers::upgrade::catching_up_message(node.id, snapshot));
    }
    let view = node.metastore.local_view();
    if node.metastore.metrics().leader.is_none() {
        let nodes = node.directory.nodes();
        let voters: Vec<_> = nodes.iter().filter(|row| row.voter).map(|row| row.id.to_string()).collect();
        let voters = voters.join(" ");
        return Some(if node.history.is_raft_state_known_intact() {
            msg!("startup-awaits-voter-quorum", voters)
        } else {
            // A node without metadata asks the voters whether it ever voted.
            msg!("first-start-awaits-voters", voters)
        });
    }
    if !CLUSTER.read(&*view.rows(), &()).is_ok_and(|row| row.is_some()) {
        return Some(msg!("startup-receiving-metadata"));
    }
    if !node.settled.is_rollback_ruled_out() {
        return Some(msg!("startup-checking-metadata"));
    }
    let (now, facts) = match node.agreed_wall_time() {
        Ok(now) => (now, node.certificates[0].certificate_facts()),
        Err(refusal) => return Some(refusal.message),
    };
    // After a clock jump, the cluster's time does not show whether clients accept the certificate.
    let is_trusted = node.clock_row().is_ok_and(|clock| clock::require_trusted(&clock).is_ok());
    let name = facts.subject;
    let not_before = facts.not_before;
    let not_after = facts.not_after;
    (is_trusted && !(not_before..=not_after).contains(&now))
        .then(|| msg!("certificate-outside-validity", name, not_before, not_after))
}
