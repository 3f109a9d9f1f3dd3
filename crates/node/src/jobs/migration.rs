//! Deletes what a migration has left on this node, once the migrated cluster runs.

use std::{sync::Arc, time::Duration};

use tokio::time::sleep;

use crate::{Config, node::Node, offline::migration};

const INTERVAL: Duration = Duration::from_secs(1);
/// The backoff after a folder could not be deleted.
const BACKOFF: Duration = Duration::from_secs(60);

pub(super) async fn delete_leftovers_once_committed(node: Arc<Node>, config: Config) {
    while migration::has_leftovers(&config) {
        sleep(INTERVAL).await;
        // The log began empty, so this read proves that most voters have committed an entry under the new rules.
        if node.metastore.view_linearizable().await.is_err() {
            continue;
        }
        let config = config.clone();
        match tokio::task::spawn_blocking(move || migration::delete_leftovers(&config)).await {
            Ok(Ok(())) => tracing::info!("the metadata of the earlier release is deleted"),
            failed => {
                tracing::error!(error = ?failed, "the metadata of the earlier release could not be deleted");
                sleep(BACKOFF).await;
            }
        }
    }
}
