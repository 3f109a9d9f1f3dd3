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

pub(super) async fn run(node: Arc<Node>, health: HealthReporter) {
    let mut said = None;
    let (mut applied, mut confirmed_at) = (node.metastore.metrics().last_applied, None::<Instant>);
    loop {
        let raft = node.metastore.metrics();
        // In a one-way partition entries still arrive, but no call reaches the leader.
        let reaches_leader = raft.leader.is_some_and(|id| id == node.id || node.beats.answers(id, node.boottime_ms()));
        if std::mem::replace(&mut applied, raft.last_applied) != applied && reaches_leader {
            confirmed_at = Some(Instant::now());
        } else if confirmed_at.is_none_or(|at| at.elapsed() > QUIET) && waits_for(&node).is_none() {
            let asked = tokio::time::timeout(ASK_TIMEOUT, node.metastore.view_linearizable()).await;
            confirmed_at = matches!(asked, Ok(Ok(_))).then(Instant::now);
        }
        let waits_for = waits_for(&node).or_else(|| confirmed_at.is_none().then(|| msg!("node-without-quorum")));
        let serving = waits_for.is_none();
        node.ready.waits_for(waits_for.as_ref().map(sentence));
        crate::metrics::ready(serving);
        if said != Some(serving) {
            health.set_service_status("", status(serving)).await;
            tracing::info!(node_id = %node.id, serving, "node's health");
            said = Some(serving);
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Uses a message's frozen wording if it has one, because `node join` translates that wording.
fn sentence(message: &Message) -> String {
    let frozen = message.frozen();
    if message.id().is_some_and(|id| frozen.starts_with(id)) { message.english() } else { frozen }
}

pub(crate) const fn status(serving: bool) -> ServingStatus {
    if serving { ServingStatus::Serving } else { ServingStatus::NotServing }
}

/// Why this node does not serve yet; `None` if it can.
fn waits_for(node: &Node) -> Option<Message> {
    if let Some(snapshot) = node.metastore.arriving_snapshot() {
        return Some(crate::handlers::upgrade::catching_up(node.id, snapshot));
    }
    let view = node.metastore.view();
    if node.metastore.metrics().leader.is_none() {
        let nodes = node.directory.nodes();
        let voters: Vec<_> = nodes.iter().filter(|row| row.voter).map(|row| row.id.to_string()).collect();
        let voters = voters.join(" ");
        return Some(if node.history.is_known() {
            msg!("startup-awaits-voter-quorum", voters)
        } else {
            // A node without metadata asks the voters whether it ever voted.
            msg!("first-start-awaits-voters", voters)
        });
    }
    if !CLUSTER.read(&*view.rows(), &()).is_ok_and(|row| row.is_some()) {
        return Some(msg!("startup-receiving-metadata"));
    }
    if !node.settled.is_known() {
        return Some(msg!("startup-checking-metadata"));
    }
    let (now, facts) = match node.real_time() {
        Ok(now) => (now, node.certificates[0].facts()),
        Err(refusal) => return Some(refusal.message),
    };
    // After a clock jump, the cluster's time does not show whether clients accept the certificate.
    let is_trusted = node.clock_row().is_ok_and(|clock| clock::trusted(&clock).is_ok());
    let (name, not_before, not_after) = (facts.subject, facts.not_before, facts.not_after);
    (is_trusted && !(not_before..=not_after).contains(&now))
        .then(|| msg!("certificate-outside-validity", name, not_before, not_after))
}
