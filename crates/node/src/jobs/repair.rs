//! Repairs the queued shards on the disks of this node. A failed disk is skipped.

use std::{sync::Arc, time::Duration};

use strongroom_engine::repair::Repairer;
use strongroom_shardstore::DiskKeeper;
use strongroom_types::DiskId;

use super::disks;
use crate::{metrics, node::Node};

/// The poll interval while there is nothing to repair.
const INTERVAL: Duration = Duration::from_secs(1);
/// The backoff after a read or a command of the cluster failed.
const AGAIN: Duration = Duration::from_secs(5);

pub(super) async fn run(node: Arc<Node>) {
    disks::each(&node, |disk| work(Arc::clone(&node), disk)).await;
}

async fn work(node: Arc<Node>, disk: DiskId) {
    let mut repairer = Repairer::new(Arc::clone(&node.local.0) as Arc<dyn DiskKeeper>, disk);
    let asked = Arc::clone(&node);
    let busy = move || disks::are_needed(&asked);
    loop {
        if !node.settled.is_known() || disks::in_service(&node, disk).is_none() {
            tokio::time::sleep(INTERVAL).await;
            continue;
        }
        match repairer.round(&node.engine, &busy).await {
            Ok(mended) if mended.tried > 0 => metrics::mended(mended.shards, mended.bytes),
            Ok(_) => tokio::time::sleep(INTERVAL).await,
            Err(refusal) => {
                tracing::info!(%disk, error = %refusal, "repair waits for the cluster");
                tokio::time::sleep(AGAIN).await;
            }
        }
    }
}
