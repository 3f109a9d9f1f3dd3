//! Exports the concerns of the cluster's status as gauges.

use std::{sync::Arc, time::Duration};

use strongroom_types::Message;

use crate::{handlers, metrics, node::Node};

/// The status reads every volume, so this is longer than the interval of the other gauges.
const INTERVAL: Duration = Duration::from_secs(15);
const INTERVAL_WHILE_UNKNOWN: Duration = Duration::from_secs(2);

pub(super) async fn keep_exporting_concerns(node: Arc<Node>) {
    loop {
        let concerns = tokio::task::block_in_place(|| concerns_if_known(&node));
        let is_known = concerns.is_some();
        for ((code, severity), is_present) in handlers::codes_with_presence(&concerns.unwrap_or_default()) {
            metrics::set_concern(code, severity, is_known.then_some(is_present));
        }
        let pause = if is_known { node.timing.scale_duration(INTERVAL) } else { INTERVAL_WHILE_UNKNOWN };
        tokio::time::sleep(pause).await;
    }
}

/// A node that is cut off or behind would blame all others, so only one that serves has a say.
fn concerns_if_known(node: &Node) -> Option<Vec<Message>> {
    if !node.ready.is_serving() {
        return None;
    }
    handlers::current_concerns(node, &*node.metastore.local_view().rows())
        .inspect_err(|error| tracing::error!(?error, "the concerns could not be read"))
        .ok()
}
