//! Notes the cluster's figures once a minute.

use std::{sync::Arc, time::Duration};

use crate::{handlers, node::Node};

/// By then the other nodes have answered, if they run.
const FIRST: Duration = Duration::from_secs(15);
const INTERVAL: Duration = Duration::from_secs(60);

pub(super) async fn run(node: Arc<Node>) {
    tokio::time::sleep(node.timing.of(FIRST)).await;
    loop {
        if node.settled.is_known() {
            tokio::task::block_in_place(|| note(&node));
        }
        tokio::time::sleep(node.timing.of(INTERVAL)).await;
    }
}

/// A sample that fails is a gap in a plot. Other jobs raise the alarm about rows that cannot be read and disks that are full.
fn note(node: &Node) {
    let Ok(sample) = handlers::sample(node, &*node.metastore.view().rows()) else { return };
    if let Err(error) = node.samples.note(&sample) {
        tracing::debug!(%error, "a sample was not kept");
    }
}
