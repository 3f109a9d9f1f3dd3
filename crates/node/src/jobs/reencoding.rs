//! Every node re-encodes its share of the narrow footage, and the leader takes the volumes through their stages.
//!
//! Narrow footage survives as many losses as wide footage. So re-encoding yields to rebuilds and to client traffic, and
//! leaves the space that uploads need.

use std::{sync::Arc, time::Duration};

use strongroom_custody::{base::clock, organisation::scrub};
use strongroom_engine::{
    Catalog as _,
    reencoding::{ReencodingShare, VolumesWithoutLargeChunks},
};
use strongroom_machine::{error::internal_refusal, reencoding::no_better_volume_refusal};
use strongroom_topology::{MoveCause, moves, narrow};
use strongroom_types::{
    DiskId, ItemId, Reason, Refusal,
    rows::{RowError, Rows},
};

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(3);
const BACKOFF_MAX: Duration = Duration::from_secs(120);
/// A disk is no target once less than 1/`FREE_PARTS` of it is free: the old shards stay for days.
const FREE_PARTS: u64 = 8;

pub(super) async fn run(node: Arc<Node>) {
    let leading = async {
        let mut searched = VolumesWithoutLargeChunks::default();
        loop {
            if node.is_leader() && node.settled.is_rollback_ruled_out() {
                log_if_refused(advance_volume_stages(&node, &mut searched).await);
            }
            tokio::time::sleep(node.timing.scale_duration(INTERVAL)).await;
        }
    };
    let working = async {
        let mut pause = INTERVAL;
        loop {
            tokio::time::sleep(node.timing.scale_duration(pause)).await;
            let outcome = Box::pin(reencode_own_share(&node)).await;
            // A chunk that could not be stored has crossed the good lines for nothing.
            pause = match &outcome {
                Err(refusal) if refusal.reason == Reason::PromiseUnmet && *refusal != no_better_volume_refusal() => {
                    (2 * pause).min(BACKOFF_MAX)
                }
                Err(_) => pause,
                Ok(()) => pause.saturating_sub(INTERVAL).max(INTERVAL),
            };
            log_if_refused(outcome);
        }
    };
    tokio::join!(leading, working);
}

/// Whether re-encoding can go on, as this node sees it.
pub(crate) fn can_proceed(node: &Node, rows: &dyn Rows) -> Result<bool, RowError> {
    let mut seen = super::move_planning_inputs(node);
    seen.avoid_disks.extend(nearly_full_disks(node));
    let now = clock::read(rows)?.clamp_wall_time(node.system.clock.wall());
    let is_rebuilt = |row: &strongroom_topology::MoveRow| {
        row.cause == MoveCause::Lost && !row.moved && !seen.stalled.contains(&row.volume)
    };
    Ok(scrub::read_orders(rows)?.rests_until.is_none_or(|until| until <= now)
        && !moves::moves_under_way(rows)?.iter().any(is_rebuilt)
        && narrow::all_classes_fit_full_width(rows, &seen)?)
}

/// Disks with too little free space. Free bytes are compared with used bytes, not the total, because a disk may share
/// its file system.
fn nearly_full_disks(node: &Node) -> Vec<DiskId> {
    let nodes = node.directory.nodes();
    let disks = nodes
        .iter()
        .filter_map(|row| node.beats.fresh_answer(row.id, node.boottime_ms()))
        .flat_map(|answer| answer.disks);
    let tight = disks.filter(|disk| disk.free_bytes < disk.used_bytes / (FREE_PARTS - 1));
    tight.filter_map(|disk| DiskId::try_from(&disk.disk_id[..]).ok()).collect()
}

fn is_settled_and_can_proceed(node: &Node) -> bool {
    node.settled.is_rollback_ruled_out()
        && node.catalog.read_here().is_ok_and(|rows| can_proceed(node, &*rows).unwrap_or(false))
}

async fn advance_volume_stages(node: &Node, searched: &mut VolumesWithoutLargeChunks) -> Result<(), Refusal> {
    if is_settled_and_can_proceed(node) {
        node.engine.close_narrow_volumes(searched).await?;
    }
    node.engine.retire_and_release_volumes().await
}

async fn reencode_own_share(node: &Arc<Node>) -> Result<(), Refusal> {
    let begun = narrow::read_reencodings(&*node.catalog.read_here()?).map_err(internal_refusal)?;
    if begun.iter().all(|row| row.stage != narrow::Stage::Leaving) || !is_settled_and_can_proceed(node) {
        return Ok(());
    }
    let members = super::archive_members(node);
    let busy = Arc::clone(node);
    let own = members.iter().position(|member| member.node == node.id);
    let worker = ReencodingShare {
        takes: &|item: ItemId| own.is_some_and(|own| usize::from(item.as_bytes()[14]) % members.len() == own),
        has_room: &|disks: &[DiskId]| {
            is_settled_and_can_proceed(node) && nearly_full_disks(node).iter().all(|disk| !disks.contains(disk))
        },
        is_busy: &move || busy.engine.is_busy(),
    };
    node.engine.run_reencoding_pass(&worker).await
}

fn log_if_refused(outcome: Result<(), Refusal>) {
    if let Err(refusal) = outcome {
        tracing::debug!(error = %refusal, "re-encoding waits");
    }
}
