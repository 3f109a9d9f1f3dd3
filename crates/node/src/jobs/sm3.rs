//! The leader reads the items that wait for their SM3 digest, one chunk at a time. It holds their keys anyway, so no
//! key crosses the network.

use std::{sync::Arc, time::Duration};

use strongroom_custody::{
    Actor,
    item::sm3::{self, NoteSm3},
};
use strongroom_engine::Catalog;
use strongroom_machine::Command;
use strongroom_types::{ItemId, Refusal};

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(2);
/// The delay before retrying items that could not be read.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

pub(super) async fn run(node: Arc<Node>) {
    loop {
        let mut after = None;
        let mut pause = INTERVAL;
        while let Some(item) = next_item_without_digest(&node, after) {
            if let Err(refusal) = Box::pin(compute_and_commit_digest(&node, item)).await {
                tracing::info!(item_id = %item, error = %refusal, "an SM3 digest waits");
                pause = node.timing.scale_duration(RETRY_INTERVAL);
            }
            after = Some(item);
        }
        tokio::time::sleep(pause).await;
    }
}

fn next_item_without_digest(node: &Node, after: Option<ItemId>) -> Option<ItemId> {
    let rows = node.catalog.read_here().ok()?;
    if !node.is_leader() || !node.settled.is_rollback_ruled_out() {
        return None;
    }
    sm3::next_queued_item(&*rows, after).ok()?
}

async fn compute_and_commit_digest(node: &Node, item: ItemId) -> Result<(), Refusal> {
    let Some(key) = node.catalog.unwrap_key_for_sm3(item).await? else { return Ok(()) };
    let note = NoteSm3 { item, digest: node.engine.compute_sm3(item, key).await? };
    node.catalog.submit(Actor::Node(node.id), Command::Custody(note.into()), None).await.map(drop)
}
