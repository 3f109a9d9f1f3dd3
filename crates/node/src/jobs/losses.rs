//! The leader keeps the marks of lost items up to date, abandons volumes that hold nothing to keep, and recovers items
//! from copies.
//!
//! It marks the items in volumes with too few slots left; repair marks single chunks. It rechecks marked chunks
//! whenever a node or disk comes or goes, and when a scrub is requested.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use strongroom_custody::{
    organisation::{orphans, scrub},
    registers::{freeze, unanswered},
};
use strongroom_engine::{catalog::Catalog as _, loss};
use strongroom_machine::error::internal_refusal;
use strongroom_topology::{losses, moves, read};
use strongroom_types::{DiskId, ItemId, NodeId, RecordSeq, Refusal, VolumeId, rows::RowError};
use tokio::time::Instant;

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(1);
/// Marked chunks are rechecked this often even if nothing has changed.
const RECHECK_INTERVAL: Duration = Duration::from_secs(6 * 3600);
/// The delay after a failed round or recovery.
const BACKOFF: Duration = Duration::from_secs(5);

pub(super) async fn keep_marking_and_recovering_losses(node: Arc<Node>) {
    tokio::join!(keep_updating_loss_marks(&node), keep_recovering_lost_items(&node));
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

async fn keep_updating_loss_marks(node: &Node) {
    let mut round = None;
    loop {
        tokio::time::sleep(INTERVAL).await;
        if !node.is_leader() || !node.settled.is_rollback_ruled_out() {
            round = None;
        } else if let Err(refusal) = Box::pin(update_loss_marks(node, &mut round)).await {
            tracing::info!(error = %refusal, "the marks of lost items are not brought up to date yet");
            tokio::time::sleep(BACKOFF).await;
        }
    }
}

async fn update_loss_marks(node: &Node, round: &mut Option<Round>) -> Result<(), Refusal> {
    let under = read_inputs_of_loss_check(node).map_err(internal_refusal)?;
    round.take_if(|round| round.under != under || round.began.elapsed() >= RECHECK_INTERVAL);
    let round = round.get_or_insert_with(|| Round {
        under,
        began: Instant::now(),
        marked: BTreeSet::new(),
        is_rechecked: false,
    });
    if moves::are_moves_needed(&*node.catalog.read_here()?).map_err(internal_refusal)? {
        let volumes = losses::volumes_with_lost_slots(&*node.catalog.read_here()?).map_err(internal_refusal)?;
        for (volume, _) in volumes.into_iter().filter(|(_, is_unreadable)| *is_unreadable) {
            if !round.marked.contains(&volume.id) {
                node.engine.mark_volume_chunks_lost(volume.id).await?;
                round.marked.insert(volume.id);
            }
        }
        node.engine.abandon_empty_lost_volumes().await?;
    }
    if !round.is_rechecked {
        node.engine.recheck_losses().await?;
        node.engine.revive_returned_volumes().await?;
        round.is_rechecked = true;
    }
    Ok(())
}

fn read_inputs_of_loss_check(node: &Node) -> Result<Circumstances, RowError> {
    let seen = super::move_planning_inputs(node);
    let view = node.metastore.local_view();
    let rows = view.rows();
    Ok(Circumstances {
        shape: read::summary_lines(&*rows)?,
        silent: (seen.avoid, seen.avoid_disks),
        moves: moves::unfinished_moves(&*rows)?.len(),
        orphans: orphans::slots_for_next_decision(&*rows)?.len(),
        restore: (!unanswered::awaited_nodes(&*rows)?.is_empty(), freeze::current_freeze(&*rows)?.is_some()),
        scrub: scrub::read_orders(&*rows)?.asked,
    })
}

/// Runs on the leader, which holds the keys anyway, so no key crosses the network.
async fn keep_recovering_lost_items(node: &Node) {
    loop {
        tokio::time::sleep(INTERVAL / 2).await;
        let waiting = match node.catalog.read_here() {
            Ok(rows) if node.is_leader() && node.settled.is_rollback_ruled_out() => {
                loss::recoverable_items(&*rows).unwrap_or_default()
            }
            _ => Vec::new(),
        };
        let mut has_failed = false;
        for (item, upload) in waiting {
            if let Err(refusal) = Box::pin(recover_item_from_upload(node, item, upload)).await {
                tracing::warn!(item_id = %item, error = %refusal, "a lost item is not recovered from its copy yet");
                has_failed = true;
            }
        }
        if has_failed {
            tokio::time::sleep(BACKOFF).await;
        }
    }
}

async fn recover_item_from_upload(node: &Node, item: ItemId, upload: ItemId) -> Result<(), Refusal> {
    let Some([key, copy]) = node.catalog.unwrap_keys_for_recovery(item, upload).await? else { return Ok(()) };
    node.engine.recover_from_upload(item, &key, (upload, &copy)).await
}
