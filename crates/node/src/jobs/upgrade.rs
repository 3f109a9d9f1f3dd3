//! A node's part in an upgrade: as the leader it fills new indexes.

use std::{sync::Arc, time::Duration};

use strongroom_custody::{
    Actor,
    indexes::{self, FillIndex},
};
use strongroom_engine::Catalog;
use strongroom_machine::{Command, error::internal_refusal};
use strongroom_types::{ErrorKind, Refusal, limits, rows::RowError};
use tokio::time::{Instant, sleep};

use crate::{handlers, metrics, node::Node};

const INTERVAL: Duration = Duration::from_secs(1);
/// The backoff after the rules refused a command: each refusal is a record.
const AFTER_REFUSAL: Duration = Duration::from_secs(60);
/// Other commands wait while a page is applied. So the leader rests this many times as long as the page took, which
/// leaves them more than half of the time on any machine.
const REST: f32 = 1.2;

pub(super) async fn fill_indexes_and_export_gauges(node: Arc<Node>) {
    let gauges = async {
        loop {
            if let Err(error) = export_upgrade_and_snapshot_gauges(&node) {
                tracing::error!(%error, "rows could not be read");
            }
            sleep(2 * INTERVAL).await;
        }
    };
    tokio::join!(gauges, keep_filling_indexes(&node));
}

async fn keep_filling_indexes(node: &Node) {
    loop {
        let pause = Box::pin(fill_next_index_page(node)).await.unwrap_or_else(|refusal| {
            tracing::warn!(error = %refusal, "the upgrade does not go on yet");
            if refusal.reason.kind() == ErrorKind::TryAgain { INTERVAL } else { AFTER_REFUSAL }
        });
        sleep(pause).await;
    }
}

/// Returns the pause before the next page. On a disk that is nearly full, only ticks fill.
async fn fill_next_index_page(node: &Node) -> Result<Duration, Refusal> {
    let is_due =
        node.is_leader() && !indexes::list_unfilled(&*node.catalog.read_here()?).map_err(internal_refusal)?.is_empty();
    if !is_due || node.room.free_bytes().into_iter().any(|free| free < limits::METADATA_ROOM_FOR_UPLOADS) {
        return Ok(INTERVAL);
    }
    let start = Instant::now();
    node.catalog.submit(Actor::Node(node.id), Command::Custody(FillIndex {}.into()), None).await?;
    Ok(start.elapsed().mul_f32(REST))
}

fn export_upgrade_and_snapshot_gauges(node: &Node) -> Result<(), RowError> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    let upgrade = handlers::upgrade::index_progress(node, &*rows)?;
    metrics::set_upgrade_gauges(&upgrade);
    let snapshot = node.metastore.arriving_snapshot().unwrap_or_default();
    metrics::set_snapshot_left_bytes(snapshot.size_bytes.saturating_sub(snapshot.received_bytes));
    Ok(())
}
