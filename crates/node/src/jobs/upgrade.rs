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
    error::broken,
    rules::{self, hold},
};
use strongroom_topology::{NodeState, Registration, read};
use strongroom_types::{Cite, ErrorKind, Reason, Refusal, limits, msg, rows::RowError};
use tokio::time::{Instant, sleep};

use super::join;
use crate::{handlers, metrics, node::Node};

const INTERVAL: Duration = Duration::from_secs(1);
/// The backoff after the rules refused a command: each refusal is a record.
const AFTER_REFUSAL: Duration = Duration::from_secs(60);
/// A node's request to join reports the hold too. Of two reports that cross, one is refused, which is a record. So a node
/// follows the hold only once it has joined, or has tried for this long.
const JOIN_TIMEOUT: Duration = Duration::from_secs(60);
/// Other commands wait while a page is applied. So the leader rests this many times as long as the page took, which
/// leaves them more than half of the time on any machine.
const REST: f32 = 1.2;

pub(super) async fn run(node: Arc<Node>, has_joined: Arc<AtomicBool>) {
    let gauges = async {
        loop {
            if let Err(error) = set_gauges(&node) {
                tracing::error!(%error, "rows could not be read");
            }
            sleep(2 * INTERVAL).await;
        }
    };
    tokio::join!(gauges, work(&node, &has_joined));
}

/// Reports this node's registration with a new decision, or else with the newest one of any node.
pub(crate) async fn report(node: &Node, decision: Option<hold::HoldOrCommit>) -> Result<(), Refusal> {
    let starting =
        || Refusal::new(Reason::NoLeader, Cite::NONE, msg!("node-starting"), msg!("hint-retry-or-another-node"));
    // A registration only adds disks, and those of the node's start may have gone since.
    let mut registration = Registration { disks: Vec::new(), ..node.registration.clone().ok_or_else(starting)? };
    if let Some(decision) = decision {
        decision.note_in(&mut registration);
    }
    let said = join::request(node, &registration).map_err(broken)?.ok_or_else(starting)?;
    let command = Command::NodeSays(said.signed_registration.to_vec().into());
    node.catalog.submit(Actor::Node(node.id), command, None).await.map(drop)
}

async fn work(node: &Node, has_joined: &AtomicBool) {
    let start = Instant::now();
    loop {
        let stepped = async {
            if has_joined.load(Ordering::Relaxed) || start.elapsed() > JOIN_TIMEOUT {
                follow_hold(node).await?;
            }
            fill_page(node).await
        };
        let pause = Box::pin(stepped).await.unwrap_or_else(|refusal| {
            tracing::warn!(error = %refusal, "the upgrade does not go on yet");
            if refusal.reason.kind() == ErrorKind::TryAgain { INTERVAL } else { AFTER_REFUSAL }
        });
        sleep(pause).await;
    }
}

async fn follow_hold(node: &Node) -> Result<(), Refusal> {
    let is_outdated = || {
        let rows = node.catalog.read_here()?;
        let own = read::node(&*rows, node.id).map_err(broken)?.filter(|row| row.state != NodeState::Removed);
        own.map_or(Ok(false), |own| hold::is_outdated(&*rows, &own).map_err(broken))
    };
    if is_outdated()? {
        // The local rows may just be stale, so catch up with the leader and check again.
        node.catalog.read().await?;
        if is_outdated()? {
            report(node, None).await?;
        }
    }
    Ok(())
}

/// Returns the pause before the next page. Under older rules, and on a disk that is nearly full, only ticks fill.
async fn fill_page(node: &Node) -> Result<Duration, Refusal> {
    let command = Command::Custody(FillIndex {}.into());
    let is_due = node.leads() && {
        let rows = node.catalog.read_here()?;
        rules::version(&*rows).map_err(broken)? >= command.rules_version()
            && !indexes::unfilled(&*rows).map_err(broken)?.is_empty()
    };
    if !is_due || node.room.free_bytes().into_iter().any(|free| free < limits::METADATA_ROOM_FOR_UPLOADS) {
        return Ok(INTERVAL);
    }
    let start = Instant::now();
    node.catalog.submit(Actor::Node(node.id), command, None).await?;
    Ok(start.elapsed().mul_f32(REST))
}

fn set_gauges(node: &Node) -> Result<(), RowError> {
    let view = node.metastore.view();
    let rows = view.rows();
    let upgrade = handlers::upgrade::status(node, &*rows)?;
    metrics::upgrade(rules::version(&*rows)?, &upgrade);
    let snapshot = node.metastore.arriving_snapshot().unwrap_or_default();
    metrics::snapshot_left(snapshot.size_bytes.saturating_sub(snapshot.received_bytes));
    Ok(())
}
