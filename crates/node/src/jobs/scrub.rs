//! Rereads every shard of this node's disks within a month.

use std::{sync::Arc, time::Duration};

use strongroom_engine::scrub::Scrubber;
use strongroom_shardstore::DiskKeeper;
use strongroom_types::DiskId;

use super::disks;
use crate::node::Node;

/// The backoff while the disk, the cluster or this node's metadata is unavailable.
const AGAIN: Duration = Duration::from_secs(5);

pub(super) async fn run(node: Arc<Node>) {
    disks::each(&node, |disk| work(Arc::clone(&node), disk)).await;
}

async fn work(node: Arc<Node>, disk: DiskId) {
    let anew = || Scrubber::new(Arc::clone(&node.local.0) as Arc<dyn DiskKeeper>, disk);
    let mut scrubber = anew();
    let asked = Arc::clone(&node);
    let busy = move || disks::are_needed(&asked);
    loop {
        let stat = disks::in_service(&node, disk).filter(|_| node.settled.is_known());
        let Some(stat) = stat else {
            // Reset the scrubber: the disk may come back with fewer shards.
            scrubber = anew();
            tokio::time::sleep(AGAIN).await;
            continue;
        };
        match scrubber.step(&node.engine, &stat, &busy).await {
            Ok(wait) => tokio::time::sleep(wait).await,
            Err(refusal) => {
                tracing::info!(%disk, error = %refusal, "scrub waits for the cluster");
                tokio::time::sleep(AGAIN).await;
            }
        }
    }
}
