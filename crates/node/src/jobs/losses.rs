//! The leader keeps the marks of lost items up to date, abandons volumes that hold nothing to keep, and recovers items
//! from copies.
//!
//! It marks the items in volumes with too few slots left; repair marks single chunks. It rechecks marked chunks
//! whenever a node or disk comes or goes, and when a scrub is requested.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use strongroom_custody::{
    Actor,
    organisation::{orphans, scrub},
    registers::{freeze, unanswered},
};
use strongroom_engine::{catalog::Catalog as _, loss};
use strongroom_machine::{
    Command,
    error::broken,
    rules::{self, AwaitedNodes},
};
use strongroom_topology::{losses, moves, read};
use strongroom_types::{DiskId, ItemId, NodeId, RecordSeq, Refusal, VolumeId, rows::RowError};
use tokio::time::Instant;

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(1);
/// Marked chunks are rechecked this often even if nothing has changed.
const RECHECK_INTERVAL: Duration = Duration::from_secs(6 * 3600);
/// The delay after a failed round or recovery.
const BACKOFF: Duration = Duration::from_secs(5);

pub(super) async fn run(node: Arc<Node>) {
    tokio::join!(keep_marks(&node), recover(&node));
}

/// Everything that can make a chunk readable or unreadable and that the leader sees.
#[derive(PartialEq, Eq)]
struct Circumstances {
    shape: Vec<String>,
    silent: (Vec<NodeId>, Vec<DiskId>),
    moves: usize,
    orphans: usize,
    /// Whether a restore still waits for a disk, and whether its freeze lasts.
    restore: (bool, bool),
    scrub: Option<RecordSeq>,
}

/// The work done since the circumstances last changed.
struct Round {
    under: Circumstances,
    began: Instant,
    marked: BTreeSet<VolumeId>,
    is_rechecked: bool,
}

async fn keep_marks(node: &Node) {
    let mut round = None;
    loop {
        tokio::time::sleep(INTERVAL).await;
        if !node.leads() || !node.settled.is_known() {
            round = None;
        } else if let Err(refusal) = Box::pin(look(node, &mut round)).await {
            tracing::info!(error = %refusal, "the marks of lost items are not brought up to date yet");
            tokio::time::sleep(BACKOFF).await;
        }
    }
}

async fn look(node: &Node, round: &mut Option<Round>) -> Result<(), Refusal> {
    let (are_tracked, without_lost) = {
        let rows = node.catalog.read_here()?;
        (loss::are_tracked(&*rows).map_err(broken)?, rules::next(&*rows, AwaitedNodes::NotLost).map_err(broken)?)
    };
    if without_lost.is_some_and(|version| version >= rules::RAISES_WITHOUT_LOST) {
        node.catalog.submit(Actor::Node(node.id), Command::RaiseRules, None).await?;
    }
    if !are_tracked {
        return Ok(());
    }
    let under = circumstances(node).map_err(broken)?;
    round.take_if(|round| round.under != under || round.began.elapsed() >= RECHECK_INTERVAL);
    let round = round.get_or_insert_with(|| Round {
        under,
        began: Instant::now(),
        marked: BTreeSet::new(),
        is_rechecked: false,
    });
    if moves::are_wanted(&*node.catalog.read_here()?).map_err(broken)? {
        let volumes = losses::with_lost_slots(&*node.catalog.read_here()?).map_err(broken)?;
        for (volume, _) in volumes.into_iter().filter(|(_, is_unreadable)| *is_unreadable) {
            if !round.marked.contains(&volume.id) {
                node.engine.mark_unreadable(volume.id).await?;
                round.marked.insert(volume.id);
            }
        }
        node.engine.abandon_volumes().await?;
    }
    if !round.is_rechecked {
        node.engine.recheck_losses().await?;
        node.engine.revive_volumes().await?;
        round.is_rechecked = true;
    }
    Ok(())
}

fn circumstances(node: &Node) -> Result<Circumstances, RowError> {
    let (seen, view) = (super::seen(node), node.metastore.view());
    let rows = view.rows();
    Ok(Circumstances {
        shape: read::shape(&*rows)?,
        silent: (seen.avoid, seen.avoid_disks),
        moves: moves::coming(&*rows)?.len(),
        orphans: orphans::slots(&*rows)?.len(),
        restore: (!unanswered::nodes(&*rows)?.is_empty(), freeze::in_force(&*rows)?.is_some()),
        scrub: scrub::read(&*rows)?.asked,
    })
}

/// Runs on the leader, which holds the keys anyway, so no key crosses the network.
async fn recover(node: &Node) {
    loop {
        tokio::time::sleep(INTERVAL / 2).await;
        let rows = node.catalog.read_here().ok().filter(|_| node.leads() && node.settled.is_known());
        let waiting = rows.and_then(|rows| loss::recoverable(&*rows).ok()).unwrap_or_default();
        let mut has_failed = false;
        for (item, upload) in waiting {
            if let Err(refusal) = Box::pin(recover_one(node, item, upload)).await {
                tracing::warn!(item_id = %item, error = %refusal, "a lost item is not recovered from its copy yet");
                has_failed = true;
            }
        }
        if has_failed {
            tokio::time::sleep(BACKOFF).await;
        }
    }
}

async fn recover_one(node: &Node, item: ItemId, upload: ItemId) -> Result<(), Refusal> {
    let Some([key, copy]) = node.catalog.recovery_keys(item, upload).await? else { return Ok(()) };
    node.engine.recover(item, &key, (upload, &copy)).await
}
