//! A node's part in an upgrade: it follows the operators' hold on the rules, and as the leader it fills new indexes.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use strongroom_custody::{
    Actor,
    indexes::{self, FillIndex},
};
use strongroom_engine::Catalog;
use strongroom_machine::{
    Command,
    error::internal_refusal,
    rules::{self, hold},
};
use strongroom_topology::{NodeState, read};
use strongroom_types::{ErrorKind, Refusal, limits, rows::RowError};
use tokio::time::{Instant, sleep};

use crate::{handlers, jobs::join::submit_own_registration, metrics, node::Node};

const INTERVAL: Duration = Duration::from_secs(1);
/// The backoff after the rules refused a command: each refusal is a record.
const AFTER_REFUSAL: Duration = Duration::from_secs(60);
/// A node's request to join reports the hold too. Of two reports that cross, one is refused, which is a record. So a node
/// follows the hold only once it has joined, or has tried for this long.
const JOIN_TIMEOUT: Duration = Duration::from_secs(60);
/// Other commands wait while a page is applied. So the leader rests this many times as long as the page took, which
/// leaves them more than half of the time on any machine.
const REST: f32 = 1.2;

pub(super) async fn follow_upgrade_and_export_gauges(node: Arc<Node>, has_joined: Arc<AtomicBool>) {
    let gauges = async {
        loop {
            if let Err(error) = export_upgrade_and_snapshot_gauges(&node) {
                tracing::error!(%error, "rows could not be read");
            }
            sleep(2 * INTERVAL).await;
        }
    };
    tokio::join!(gauges, keep_syncing_upgrade_and_indexes(&node, &has_joined));
}

async fn keep_syncing_upgrade_and_indexes(node: &Node, has_joined: &AtomicBool) {
    let start = Instant::now();
    loop {
        let stepped = async {
            if has_joined.load(Ordering::Relaxed) || start.elapsed() > JOIN_TIMEOUT {
                adopt_newest_rules_decision(node).await?;
            }
            fill_next_index_page(node).await
        };
        let pause = Box::pin(stepped).await.unwrap_or_else(|refusal| {
            tracing::warn!(error = %refusal, "the upgrade does not go on yet");
            if refusal.reason.kind() == ErrorKind::TryAgain { INTERVAL } else { AFTER_REFUSAL }
        });
        sleep(pause).await;
    }
}

async fn adopt_newest_rules_decision(node: &Node) -> Result<(), Refusal> {
    let is_outdated = || {
        let rows = node.catalog.read_here()?;
        let own = read::node(&*rows, node.id).map_err(internal_refusal)?.filter(|row| row.state != NodeState::Removed);
        own.map_or(Ok(false), |own| hold::lacks_newest_decision(&*rows, &own).map_err(internal_refusal))
    };
    if is_outdated()? {
        // The local rows may just be stale, so catch up with the leader and check again.
        node.catalog.read().await?;
        if is_outdated()? {
            submit_own_registration(node, None).await?;
        }
    }
    Ok(())
}

/// Returns the pause before the next page. Under older rules, and on a disk that is nearly full, only ticks fill.
async fn fill_next_index_page(node: &Node) -> Result<Duration, Refusal> {
    let command = Command::Custody(FillIndex {}.into());
    let is_due = node.is_leader() && {
        let rows = node.catalog.read_here()?;
        rules::version_in_force(&*rows).map_err(internal_refusal)? >= command.required_rules_version()
            && !indexes::list_unfilled(&*rows).map_err(internal_refusal)?.is_empty()
    };
    if !is_due || node.room.free_bytes().into_iter().any(|free| free < limits::METADATA_ROOM_FOR_UPLOADS) {
        return Ok(INTERVAL);
    }
    let start = Instant::now();
    node.catalog.submit(Actor::Node(node.id), command, None).await?;
    Ok(start.elapsed().mul_f32(REST))
}

fn export_upgrade_and_snapshot_gauges(node: &Node) -> Result<(), RowError> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    let upgrade = handlers::upgrade::rules_hold_and_index_progress(node, &*rows)?;
    metrics::set_upgrade_gauges(rules::version_in_force(&*rows)?, &upgrade);
    let snapshot = node.metastore.arriving_snapshot().unwrap_or_default();
    metrics::set_snapshot_left_bytes(snapshot.size_bytes.saturating_sub(snapshot.received_bytes));
    Ok(())
}
