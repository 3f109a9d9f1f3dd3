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
        let (mut after, mut pause) = (None, INTERVAL);
        while let Some(item) = next(&node, after) {
            if let Err(refusal) = Box::pin(digest(&node, item)).await {
                tracing::info!(item_id = %item, error = %refusal, "an SM3 digest waits");
                pause = node.timing.of(RETRY_INTERVAL);
            }
            after = Some(item);
        }
        tokio::time::sleep(pause).await;
    }
}

fn next(node: &Node, after: Option<ItemId>) -> Option<ItemId> {
    let rows = node.catalog.read_here().ok().filter(|_| node.leads() && node.settled.is_known())?;
    sm3::next(&*rows, after).ok()?
}

async fn digest(node: &Node, item: ItemId) -> Result<(), Refusal> {
    let Some(key) = node.catalog.sm3_key(item).await? else { return Ok(()) };
    let note = NoteSm3 { item, digest: node.engine.sm3_of(item, key).await? };
    node.catalog.submit(Actor::Node(node.id), Command::Custody(note.into()), None).await.map(drop)
}
