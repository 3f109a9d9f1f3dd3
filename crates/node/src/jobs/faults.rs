//! Adds the bad shards that this node's reads found to the repair queue, off the read path, and forgets them once they
//! are repaired.

use std::{sync::Arc, time::Duration};

use crate::node::Node;

/// The delay before retrying a failed report.
const AGAIN: Duration = Duration::from_secs(1);
/// How often to check which shards are repaired, while no new fault arrives.
const FORGET_EVERY: Duration = Duration::from_secs(30);

pub(super) async fn keep_queueing_bad_shards_for_repair(node: Arc<Node>) {
    let faults = Arc::clone(node.engine.bad_shards());
    loop {
        // Time out, so that repaired faults are forgotten even if no new fault arrives.
        let _ = tokio::time::timeout(FORGET_EVERY, faults.wait_for_new()).await;
        while let Err(refusal) = node.engine.report_faults().await {
            tracing::warn!(error = %refusal, waiting = faults.unreported_count(), "bad shards are not queued for repair yet");
            tokio::time::sleep(AGAIN).await;
        }
        if let Err(refusal) = node.engine.forget_repaired_faults() {
            tracing::error!(error = %refusal, "the repair queue could not be read");
        }
    }
}
