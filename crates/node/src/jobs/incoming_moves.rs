//! Runs the moves of slots to a site, several at once, resuming each where it stopped. Uploads and reads have
//! priority.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

use strongroom_engine::moves::{MoveError, MoveResources};
use strongroom_machine::machine::time_without_trial_offset;
use strongroom_shardstore::{ListError, PutError};
use strongroom_topology::{MoveCause, moves, rebalance};
use strongroom_types::{
    ErrorKind, NodeId, VolumeId,
    rows::{RowError, Rows},
};
use tokio::task::JoinSet;

use crate::site::Site;

const INTERVAL: Duration = Duration::from_secs(1);
const VOLUMES_AT_ONCE: usize = 4;
/// The backoff after a transient failure, such as an unreachable node.
const AGAIN: Duration = Duration::from_secs(5);
/// The backoff after a pass that hung or found shards that cannot be rebuilt now.
const LATER: Duration = Duration::from_secs(60);

pub(super) async fn run(site: Arc<Site>) {
    let busy = Arc::clone(&site);
    let place = Arc::new(MoveResources::new(site.keeper_of_all_disks(), move || busy.is_busy_with_uploads_or_reads()));
    let mut working = JoinSet::new();
    let mut worked_at = BTreeSet::new();
    let mut stalled = Vec::new();
    let mut resting: BTreeMap<VolumeId, Instant> = BTreeMap::new();
    loop {
        // The next volume begins as soon as one has ended.
        let ended = tokio::select! {
            Some(ended) = working.join_next() => Some(ended),
            () = tokio::time::sleep(INTERVAL) => None,
        };
        if let Some(ended) = ended {
            let (volume, outcome): (VolumeId, Result<bool, MoveError>) = ended.expect("moves do not panic");
            worked_at.remove(&volume);
            stalled.retain(|other| *other != volume);
            stalled.extend(site.arrivals.has_unrebuildable_shards(volume).then_some(volume));
            let pause = handle_outcome_and_choose_backoff(&site, volume, outcome).await;
            resting.insert(volume, Instant::now() + pause);
        }
        resting.retain(|_, until| *until > Instant::now());
        let Coming { volumes: coming, urgent } = incoming_volumes(&site);
        stalled.retain(|volume| coming.contains(volume) && site.arrivals.has_unrebuildable_shards(*volume));
        site.arrivals.retain_moves(|volume| worked_at.contains(volume) || coming.contains(volume));
        for volume in order_volumes_rotating_stalled(coming, &stalled) {
            if has_free_worker_for_volume(volume, &worked_at, &urgent)
                && !resting.contains_key(&volume)
                && worked_at.insert(volume)
            {
                let engine = site.engine.clone();
                let place = Arc::clone(&place);
                let progress = site.arrivals.track_move(volume);
                working.spawn(async move { (volume, engine.run_moves_noting_hangs(&place, volume, &progress).await) });
            }
        }
        site.arrivals.record_progress_sample();
    }
}

/// An urgent volume does not wait for the others, which may crawl under a limit for days.
fn has_free_worker_for_volume(volume: VolumeId, worked_at: &BTreeSet<VolumeId>, urgent: &BTreeSet<VolumeId>) -> bool {
    let rivals = if urgent.contains(&volume) { worked_at.intersection(urgent).count() } else { worked_at.len() };
    rivals < VOLUMES_AT_ONCE
}

#[derive(Default)]
struct Coming {
    volumes: Vec<VolumeId>,
    /// Those that could not survive one more loss.
    urgent: BTreeSet<VolumeId>,
}

/// Stalled volumes take turns at one worker, the least recently tried first. They get more workers only if no other
/// volume needs them.
fn order_volumes_rotating_stalled(mut coming: Vec<VolumeId>, stalled: &[VolumeId]) -> Vec<VolumeId> {
    let Some((next, others)) = stalled.split_first() else { return coming };
    coming.retain(|volume| !stalled.contains(volume));
    [&[*next], &coming[..], others].concat()
}

/// Volumes with a slot moving to this node, the least remaining redundancy first. Among equals, rebalancing comes last,
/// and its copying is left out while rebalancing is paused or other moves are pending.
fn incoming_volumes(site: &Site) -> Coming {
    let view = site.node.metastore.local_view();
    match rank_volumes_moving_to_node(&*view.rows(), site.id) {
        Ok(volumes) => volumes,
        Err(error) => {
            tracing::error!(%error, "rows could not be read");
            Coming::default()
        }
    }
}

fn rank_volumes_moving_to_node(rows: &dyn Rows, node: NodeId) -> Result<Coming, RowError> {
    let mut coming: Vec<_> = moves::unfinished_moves(rows)?.into_iter().filter(|row| row.to.node == node).collect();
    if coming.iter().any(|row| row.cause == MoveCause::Rebalance)
        && rebalance::is_paused_or_yielding(rows, time_without_trial_offset(rows)?)?
    {
        coming.retain(|row| row.cause != MoveCause::Rebalance || row.moved);
    }
    let mut ranked = Vec::new();
    for row in coming {
        // An unreadable volume goes last: little can be done for it.
        ranked.push((moves::remaining_redundancy(rows, row.volume)?.unwrap_or(usize::MAX), row.cause, row.volume));
    }
    ranked.sort_unstable();
    let urgent = ranked.iter().filter(|(spares, ..)| *spares == 0).map(|(.., volume)| *volume).collect();
    let mut volumes: Vec<_> = ranked.into_iter().map(|(.., volume)| volume).collect();
    volumes.dedup();
    Ok(Coming { volumes, urgent })
}

/// Logs the outcome of a move, gives it up if the target disk failed, and returns the backoff.
async fn handle_outcome_and_choose_backoff(
    site: &Site,
    volume: VolumeId,
    outcome: Result<bool, MoveError>,
) -> Duration {
    match outcome {
        Ok(true) => {
            tracing::info!(%volume, "a slot of a volume has come to this node");
            // This node's own rows may not show the finished move yet.
            INTERVAL
        }
        Ok(false) => {
            tracing::warn!(%volume, "shards are missing at the new place of a slot, and nobody can make them now");
            site.node.timing.scale_duration(LATER)
        }
        Err(error @ MoveError::Hangs(_)) => {
            tracing::warn!(%volume, %error, "a slot does not come to this node");
            site.node.timing.scale_duration(LATER)
        }
        Err(MoveError::Over) => INTERVAL,
        Err(MoveError::Later(refusal)) if refusal.reason.kind() == ErrorKind::TryAgain => {
            tracing::info!(%volume, error = %refusal, "a slot comes to this node later");
            AGAIN
        }
        Err(MoveError::Later(refusal)) => {
            tracing::warn!(%volume, error = %refusal, "a slot does not come to this node");
            AGAIN
        }
        // That is no fault of the disk, and a new plan would throw away what has come.
        Err(MoveError::Put(PutError::Unavailable { why }) | MoveError::List(ListError::Unavailable { why })) => {
            tracing::info!(%volume, error = why, "a slot comes to this node later");
            AGAIN
        }
        Err(error @ (MoveError::Put(_) | MoveError::List(_))) => {
            tracing::warn!(%volume, %error, "a slot cannot come to this disk: it is planned anew");
            if let Err(refusal) = site.engine.abort_move(volume).await {
                tracing::warn!(%volume, error = %refusal, "the move is not given up yet");
            }
            AGAIN
        }
    }
}

#[cfg(test)]
mod tests {
    use strongroom_topology::{
        Answer, ClassRow, CloseReason, Command, DurabilityPolicy, NodeOrDisk, PlanMoves, Reachability,
        ReachabilityNote, apply, read,
    };
    use strongroom_types::{UnixMillis, rows::MemoryRows};

    use super::*;
    use crate::jobs::testing::sample_registration;

    fn apply_expecting_success(rows: &mut MemoryRows, command: &Command) -> Answer {
        apply(rows, command).expect("reads").expect("is taken").answer
    }

    #[test]
    fn an_urgent_volume_waits_only_for_other_urgent_ones() {
        let worked_at = (1..=4).map(VolumeId).collect();
        let may_begin = |urgent: &[u64]| {
            has_free_worker_for_volume(VolumeId(5), &worked_at, &urgent.iter().copied().map(VolumeId).collect())
        };
        assert_eq!([&[][..], &[1, 5], &[1, 2, 3, 4, 5]].map(may_begin), [false, true, false]);
    }

    #[test]
    fn stalled_volumes_neither_take_all_workers_nor_starve() {
        let volumes = |ids: &[u64]| ids.iter().copied().map(VolumeId).collect::<Vec<_>>();
        assert_eq!(
            order_volumes_rotating_stalled(volumes(&[1, 2, 3, 4, 5]), &volumes(&[3, 1, 2])),
            volumes(&[3, 4, 5, 1, 2])
        );
    }

    #[test]
    fn a_volume_without_spares_comes_before_older_ones() {
        let mut rows = MemoryRows::default();
        for node in 1..=5 {
            apply_expecting_success(&mut rows, &Command::RegisterNode(sample_registration(node)));
        }
        let name = "default".parse().expect("a name");
        let widest = "1+2".parse().expect("a scheme");
        let class = ClassRow { name, promise: DurabilityPolicy::SurviveNode, widest };
        apply_expecting_success(&mut rows, &Command::DefineClass(class.clone()));
        for avoid in [[2, 5], [4, 5]].map(|nodes| nodes.map(NodeId).to_vec()) {
            let ensure = Command::EnsureVolume { class: class.name.clone(), avoid, avoid_disks: vec![], whole: false };
            let Answer::Volumes(opened) = apply_expecting_success(&mut rows, &ensure) else { panic!("no volumes") };
            for volume in opened {
                apply_expecting_success(&mut rows, &Command::CloseVolume { volume: volume.id, why: CloseReason::Full });
            }
        }
        for node in [1, 2].map(NodeId) {
            let part = NodeOrDisk { node, disk: None };
            let says = Reachability::LostIn(0);
            apply_expecting_success(
                &mut rows,
                &Command::NoteReachability(ReachabilityNote { part, says, at: UnixMillis(0) }),
            );
        }
        let volumes = read::volumes_page(&rows, None, 100).expect("reads").iter().map(|volume| volume.id).collect();
        apply_expecting_success(
            &mut rows,
            &Command::PlanMoves(PlanMoves { volumes, avoid: vec![NodeId(4)], ..PlanMoves::default() }),
        );
        let order = rank_volumes_moving_to_node(&rows, NodeId(5)).expect("reads").volumes;
        let spares: Vec<_> =
            order.iter().map(|volume| moves::remaining_redundancy(&rows, *volume).expect("reads")).collect();
        assert!(spares.is_sorted() && !order.is_sorted(), "{order:?} have {spares:?}");
    }
}
