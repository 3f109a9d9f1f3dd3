//! Says on the health service whether this node can serve: it has the cluster's state, no older one than its disks know of,
//! and knows a leader.

use std::{sync::Arc, time::Duration};

use strongroom_custody::base::cluster::CLUSTER;
use strongroom_types::{Message, msg};
use tonic_health::{ServingStatus, server::HealthReporter};

use crate::node::Node;

const INTERVAL: Duration = Duration::from_millis(200);

pub(super) async fn run(node: Arc<Node>, health: HealthReporter) {
    let mut said = None;
    loop {
        let waits_for = waits_for(&node);
        let serving = waits_for.is_none();
        node.ready.waits_for(waits_for.as_ref().map(Message::frozen));
        if said != Some(serving) {
            health.set_service_status("", status(serving)).await;
            tracing::info!(node_id = %node.id, serving, "node's health");
            said = Some(serving);
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

pub(crate) const fn status(serving: bool) -> ServingStatus {
    if serving { ServingStatus::Serving } else { ServingStatus::NotServing }
}

/// What keeps this node from serving, in words for people; nothing where it serves.
fn waits_for(node: &Node) -> Option<Message> {
    let view = node.metastore.view();
    if node.metastore.metrics().leader.is_none() {
        let nodes = node.directory.nodes();
        let voters: Vec<_> = nodes.iter().filter(|row| row.voter).map(|row| row.id.to_string()).collect();
        let voters = voters.join(" ");
        return Some(if node.history.is_known() {
            msg!("startup-awaits-voter-quorum", voters)
        } else {
            // A node without metadata asks them whether it ever voted.
            msg!("first-start-awaits-voters", voters)
        });
    }
    if !CLUSTER.read(&*view.rows(), &()).is_ok_and(|row| row.is_some()) {
        return Some(msg!("startup-receiving-metadata"));
    }
    (!node.settled.is_known()).then(|| msg!("startup-checking-metadata"))
}
