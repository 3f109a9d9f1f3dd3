//! Brings the bad shards that reading found on this node into the repair queue, apart from any read, and forgets them once
//! they are good.

use std::{sync::Arc, time::Duration};

use crate::node::Node;

/// Between two tries where the cluster cannot be told now.
const AGAIN: Duration = Duration::from_secs(1);
/// Between two looks at which of them are good again.
const FORGET_EVERY: Duration = Duration::from_secs(30);

pub(super) async fn run(node: Arc<Node>) {
    let faults = Arc::clone(node.engine.faults());
    loop {
        // None comes for long: then there is time to look.
        let _ = tokio::time::timeout(FORGET_EVERY, faults.added()).await;
        while let Err(refusal) = node.engine.report_faults().await {
            tracing::warn!(error = %refusal, waiting = faults.unsaid_count(), "bad shards are not queued for repair yet");
            tokio::time::sleep(AGAIN).await;
        }
        if let Err(refusal) = node.engine.forget_repaired_faults() {
            tracing::error!(error = %refusal, "the repair queue could not be read");
        }
    }
}
