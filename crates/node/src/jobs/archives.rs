//! Runs the off-site archives' work on this node.

use std::sync::Arc;

use strongroom_archive::{ArchivingNode, ClusterMember, targets, voter::RaftVoter};
use strongroom_topology::NodeState;

use crate::node::Node;

pub(super) async fn run_archiving_jobs(node: Arc<Node>) {
    let clock = Arc::clone(&node.system.clock);
    let host = ArchivingNode {
        node: node.id,
        genesis: node.genesis.clone(),
        client_ca: String::from_utf8_lossy(&node.renewing.clients_pem).into_owned(),
        engine: node.engine.clone(),
        catalog: Arc::clone(node.engine.catalog()),
        voter: Box::new(RaftVoter { catalog: Arc::clone(&node.catalog), metastore: Arc::clone(&node.metastore) }),
        open: Box::new(move |settings| {
            let clock = Arc::clone(&clock);
            Box::pin(async move { targets::open(&settings, clock).await })
        }),
        system: node.system.clone(),
        members: Box::new(move || {
            if node.settled.is_rollback_ruled_out() { reachable_catalogue_nodes(&node) } else { Vec::new() }
        }),
    };
    strongroom_archive::run_archive_jobs(host).await;
}

/// The reachable nodes that keep the catalogue, this one included.
pub(crate) fn reachable_catalogue_nodes(node: &Node) -> Vec<ClusterMember> {
    let answers = |id| id == node.id || node.beats.fresh_answer(id, node.boottime_ms()).is_some();
    let nodes = node.directory.nodes();
    let there =
        nodes.iter().filter(|row| row.state != NodeState::Removed && row.kind.serves_catalogue() && answers(row.id));
    there.map(|row| ClusterMember { node: row.id, votes: row.voter }).collect()
}
