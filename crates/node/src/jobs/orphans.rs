//! After a restore, searches each disk of this node once for shards that the metadata does not know.

use std::{sync::Arc, time::Duration};

use super::disks;
use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(3);

pub(super) async fn run(node: Arc<Node>) {
    let node = &*node;
    disks::each(node, |disk| async move {
        loop {
            tokio::time::sleep(INTERVAL).await;
            if node.settled.is_known()
                && disks::in_service(node, disk).is_some()
                && let Err(refusal) = node.engine.search_orphans(&*node.local.0, disk).await
            {
                tracing::info!(%disk, error = %refusal, "the search for strays waits");
            }
        }
    })
    .await;
}
