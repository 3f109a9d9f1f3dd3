//! Asks all catalogue nodes to give way while somebody waits here for the first chunk of a read, and its line has a queue.
//!
//! Delay alone cannot tell them in time. A queue long enough to push uploads aside overflows a router, and TCP then
//! slows the reader too.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures::future::join_all;
use strongroom_proto::peer::PingRequest;
use strongroom_types::NodeId;
use tokio::time::{sleep, timeout};

use crate::node::Node;

const ASK_EVERY: Duration = Duration::from_millis(500);
/// Long enough for the next request to arrive late.
const GIVES_WAY_FOR: Duration = Duration::from_millis(900);

pub(super) async fn keep_asking_peers_to_yield_to_reads(node: Arc<Node>) {
    loop {
        let awaited = node.engine.lines().wait_for_cross_district_demand().await;
        let peers = node.directory.other_nodes_not_removed(node.id);
        let sources = peers.iter().filter(|peer| awaited.contains(&peer.id));
        let has_queue = sources
            .flat_map(|peer| node.channels.shard_links(peer.id, &peer.peer_address))
            .any(|to| to.line().has_queueing_delay());
        if !has_queue {
            sleep(ASK_EVERY).await;
            continue;
        }
        let awaited_node_ids = awaited.iter().chain([&node.id]).map(|id| id.0).collect();
        let request = &PingRequest { awaited_node_ids, ..PingRequest::default() };
        slow_transfers_for_readers(&node, &request.awaited_node_ids);
        let callers = peers.iter().filter(|peer| peer.kind.serves_catalogue());
        let clients: Vec<_> = callers.filter_map(|peer| node.meta_client(peer)).collect();
        let asking = join_all(clients.into_iter().map(|mut client| async move { client.ping(request.clone()).await }));
        let _ = tokio::join!(timeout(ASK_EVERY, asking), sleep(ASK_EVERY));
    }
}

/// Slows this node's transfers over the lines of those nodes for a moment.
pub(crate) fn slow_transfers_for_readers(node: &Node, awaited: &[u64]) {
    let lines: BTreeSet<_> = awaited.iter().filter_map(|id| Some(node.directory.node(NodeId(*id))?.district)).collect();
    let Some(own) = node.directory.node(node.id) else { return };
    if lines.is_empty() {
        return;
    }
    for peer in node.directory.other_nodes_not_removed(node.id) {
        if peer.district != own.district
            && (lines.contains(&own.district) || lines.contains(&peer.district))
            && let Ok(links) = node.channels.shard_links(peer.id, &peer.peer_address)
        {
            links.line().yield_to_first_chunks(GIVES_WAY_FOR);
        }
    }
}
