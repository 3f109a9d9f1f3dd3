//! Notices the cluster's order to give up the catalogue.
//!
//! The node's own row is only a hint, because a replica that replays the log passes through orders of the past. A
//! voter's linearizable read decides. A node that does not serve asks too: the log may not reach it any more.

use std::time::Duration;

use strongroom_proto::peer::CheckInRequest;
use strongroom_topology::NodeKind;

use crate::{Config, kind, node::Node, roster::Roster};

const INTERVAL: Duration = Duration::from_secs(1);
const ASK_EVERY: Duration = Duration::from_secs(5);

/// Returns when the node is durably a storage node from its next start on.
pub(crate) async fn await_order_and_mark_as_storage_node(node: &Node, config: &Config) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        let is_told = node.directory.node(node.id).is_some_and(|own| !own.kind.serves_catalogue());
        // A voter's log may be what a majority rests on.
        if (!is_told && node.ready.is_serving()) || node.ready.is_join_refused() || node.metastore.may_lead(node.id) {
            continue;
        }
        if let Some(roster) = fetch_roster_from_voter(node).await
            && roster.node(node.id).is_some_and(|own| !own.kind.serves_catalogue())
        {
            match kind::write_kind_and_roster(config, NodeKind::Shedding, roster) {
                Ok(()) => return tracing::info!(node_id = %node.id, "this node becomes a storage node"),
                Err(error) => tracing::error!(error = format!("{error:#}"), "this node cannot give up the catalogue"),
            }
        }
        tokio::time::sleep(node.timing.scale_duration(ASK_EVERY)).await;
    }
}

async fn fetch_roster_from_voter(node: &Node) -> Option<Roster> {
    for voter in node.ranked_steward_candidates().iter().filter(|row| row.voter) {
        let request = CheckInRequest { run_id: Some(node.run.0), ..CheckInRequest::default() };
        if let Ok(answer) = node.call_peer(voter, request, ASK_EVERY).await {
            return minicbor::decode(&answer.roster_cbor).ok();
        }
    }
    None
}
