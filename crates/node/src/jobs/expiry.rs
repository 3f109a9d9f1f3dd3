//! Once an hour the leader proposes to expire uploads without progress; which ones is decided in `apply`. Every node
//! has the shards erased that its failed small uploads have left.

use std::{sync::Arc, time::Duration};

use strongroom_custody::{Actor, ingest::upload::ExpireUploads};
use strongroom_engine::Catalog;

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(3600);
/// The most uploads that one command expires.
const LIMIT: u32 = 500;
const UNSEALED_INTERVAL: Duration = Duration::from_secs(60);

pub(super) async fn keep_cleaning_up_unsealed_uploads(node: Arc<Node>) {
    tokio::join!(keep_expiring_uploads(&node), keep_erasing_unsealed_shards(&node));
}

async fn keep_erasing_unsealed_shards(node: &Node) {
    loop {
        tokio::time::sleep(UNSEALED_INTERVAL).await;
        if let Err(refusal) = node.engine.order_erasure_of_unsealed().await {
            tracing::info!(error = %refusal, "the shards of failed uploads wait for their erasure");
        }
    }
}

async fn keep_expiring_uploads(node: &Node) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        if !node.is_leader() {
            continue;
        }
        let command = strongroom_custody::Command::ExpireUploads(ExpireUploads { limit: LIMIT });
        match node.catalog.submit(Actor::Node(node.id), command.into(), None).await {
            Ok(answer) => tracing::info!(?answer, "uploads without progress are expired"),
            Err(refusal) => tracing::warn!(error = %refusal, "uploads were not expired"),
        }
    }
}
