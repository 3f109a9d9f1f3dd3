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
pub(crate) async fn ordered(node: &Node, config: &Config) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        let is_told = node.directory.node(node.id).is_some_and(|own| !own.kind.serves());
        // A voter's log may be what a majority rests on.
        if (!is_told && node.ready.serves()) || node.ready.is_turned_away() || node.metastore.may_lead(node.id) {
            continue;
        }
        if let Some(roster) = newest_roster(node).await
            && roster.node(node.id).is_some_and(|own| !own.kind.serves())
        {
            match kind::put(config, NodeKind::Shedding, roster) {
                Ok(()) => return tracing::info!(node_id = %node.id, "this node becomes a storage node"),
                Err(error) => tracing::error!(error = format!("{error:#}"), "this node cannot give up the catalogue"),
            }
        }
        tokio::time::sleep(node.timing.of(ASK_EVERY)).await;
    }
}

async fn newest_roster(node: &Node) -> Option<Roster> {
    for voter in node.catalogue_nodes().iter().filter(|row| row.voter) {
        if let Ok(answer) = node.ask(voter, CheckInRequest::default(), ASK_EVERY).await {
            return minicbor::decode(&answer.roster_cbor).ok();
        }
    }
    None
}
