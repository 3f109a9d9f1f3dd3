//! Watches the rows of nodes, and updates the directory and the shard connections.

use std::{sync::Arc, time::Duration};

use crate::node::Node;

/// At most one refresh in this time, however fast entries are applied.
const INTERVAL: Duration = Duration::from_millis(500);

pub(super) async fn keep_refreshing_node_directory(node: Arc<Node>) {
    let mut applied = node.metastore.watch_applied_index();
    let mut connected = Arc::default();
    loop {
        applied.borrow_and_update();
        if let Err(error) = node.directory.refresh(&*node.metastore.local_view().rows()) {
            tracing::error!(%error, "rows of nodes could not be read");
        }
        // A call from a new node may have refreshed the directory first.
        let nodes = node.directory.nodes();
        if nodes != connected {
            node.connect_peer_shard_stores();
            tracing::info!(nodes = nodes.len(), "nodes changed");
            connected = nodes;
        }
        tokio::time::sleep(INTERVAL).await;
        if applied.changed().await.is_err() {
            // The metastore has stopped, and so will this job.
            std::future::pending::<()>().await;
        }
    }
}
