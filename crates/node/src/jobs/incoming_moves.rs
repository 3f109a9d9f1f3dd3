//! Runs the moves of slots to a site, several at once, resuming each where it stopped. Uploads and reads have
//! priority.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use strongroom_engine::moves::{MoveError, MoveResources, Progress};
use strongroom_machine::machine::machine_time;
use strongroom_proto::peer::PingMove;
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
/// The window over which the rate is measured.
const LATELY: Duration = Duration::from_secs(30);

/// The progress of moves to this node, for status reports.
#[derive(Default)]
pub(crate) struct IncomingMoves {
    known: Mutex<Transfers>,
}

#[derive(Default)]
struct Transfers {
    under_way: BTreeMap<VolumeId, Arc<Progress>>,
    /// Bytes transferred by moves that have ended.
    finished: u64,
    /// The total bytes transferred, at each sampled instant.
    samples: VecDeque<(Instant, u64)>,
}

impl IncomingMoves {
    /// The progress of each move, for a ping response.
    pub(crate) fn told(&self) -> Vec<PingMove> {
        let told = |(volume, progress): (&VolumeId, &Arc<Progress>)| PingMove {
            volume_id: volume.0,
            bytes_here: progress.bytes_here(),
            unmade_shards: progress.unmade(),
        };
        self.lock().under_way.iter().map(told).collect()
    }

    /// The transfer rate over the last [`LATELY`].
    pub(crate) fn bytes_per_second(&self) -> u64 {
        let known = self.lock();
        let (Some(first), Some(last)) = (known.samples.front(), known.samples.back()) else { return 0 };
        let ms = u64::try_from(last.0.duration_since(first.0).as_millis()).unwrap_or(u64::MAX);
        (last.1 - first.1).saturating_mul(1000).checked_div(ms).unwrap_or(0)
    }

    /// Whether the last pass over a volume found shards that cannot be rebuilt.
    fn is_stalled(&self, volume: VolumeId) -> bool {
        self.lock().under_way.get(&volume).is_some_and(|progress| progress.unmade() > 0)
    }

    fn begin(&self, volume: VolumeId) -> Arc<Progress> {
        Arc::clone(self.lock().under_way.entry(volume).or_default())
    }

    /// Forgets moves that are over.
    fn keep(&self, is_under_way: impl Fn(&VolumeId) -> bool) {
        let mut known = self.lock();
        let (kept, over): (BTreeMap<_, _>, _) =
            std::mem::take(&mut known.under_way).into_iter().partition(|(volume, _)| is_under_way(volume));
        known.under_way = kept;
        known.finished += over.values().map(|progress| progress.bytes_brought()).sum::<u64>();
    }

    fn sample(&self) {
        let mut known = self.lock();
        let brought = known.finished + known.under_way.values().map(|progress| progress.bytes_brought()).sum::<u64>();
        known.sample(Instant::now(), brought);
    }

    fn lock(&self) -> MutexGuard<'_, Transfers> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Transfers {
    fn sample(&mut self, now: Instant, brought: u64) {
        // Idle time must not lower the measured rate.
        if self.under_way.is_empty() {
            self.samples.clear();
            return;
        }
        self.samples.retain(|(at, _)| now.duration_since(*at) <= LATELY);
        self.samples.push_back((now, brought));
    }
}

pub(super) async fn run(site: Arc<Site>) {
    let busy = Arc::clone(&site);
    let place = Arc::new(MoveResources::new(site.keeper(), move || busy.is_busy()));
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
            stalled.extend(site.arrivals.is_stalled(volume).then_some(volume));
            let pause = tell(&site, volume, outcome).await;
            resting.insert(volume, Instant::now() + pause);
        }
        resting.retain(|_, until| *until > Instant::now());
        let Coming { volumes: coming, urgent } = coming(&site);
        stalled.retain(|volume| coming.contains(volume) && site.arrivals.is_stalled(*volume));
        site.arrivals.keep(|volume| worked_at.contains(volume) || coming.contains(volume));
        for volume in in_turn(coming, &stalled) {
            if has_worker(volume, &worked_at, &urgent) && !resting.contains_key(&volume) && worked_at.insert(volume) {
                let (engine, place, progress) = (site.engine.clone(), Arc::clone(&place), site.arrivals.begin(volume));
                working.spawn(async move { (volume, engine.work_off(&place, volume, &progress).await) });
            }
        }
        site.arrivals.sample();
    }
}

/// An urgent volume does not wait for the others, which may crawl under a limit for days.
fn has_worker(volume: VolumeId, worked_at: &BTreeSet<VolumeId>, urgent: &BTreeSet<VolumeId>) -> bool {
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
fn in_turn(mut coming: Vec<VolumeId>, stalled: &[VolumeId]) -> Vec<VolumeId> {
    let Some((next, others)) = stalled.split_first() else { return coming };
    coming.retain(|volume| !stalled.contains(volume));
    [&[*next], &coming[..], others].concat()
}

/// Volumes with a slot moving to this node, the least remaining redundancy first. Among equals, rebalancing comes last,
/// and its copying is left out while rebalancing is paused or other moves are pending.
fn coming(site: &Site) -> Coming {
    let view = site.node.metastore.view();
    match volumes_to(&*view.rows(), site.id) {
        Ok(volumes) => volumes,
        Err(error) => {
            tracing::error!(%error, "rows could not be read");
            Coming::default()
        }
    }
}

fn volumes_to(rows: &dyn Rows, node: NodeId) -> Result<Coming, RowError> {
    let mut coming: Vec<_> = moves::coming(rows)?.into_iter().filter(|row| row.to.node == node).collect();
    if coming.iter().any(|row| row.cause == MoveCause::Rebalance) && rebalance::waits(rows, machine_time(rows)?)? {
        coming.retain(|row| row.cause != MoveCause::Rebalance || row.moved);
    }
    let mut ranked = Vec::new();
    for row in coming {
        // An unreadable volume goes last: little can be done for it.
        ranked.push((moves::spares(rows, row.volume)?.unwrap_or(usize::MAX), row.cause, row.volume));
    }
    ranked.sort_unstable();
    let urgent = ranked.iter().filter(|(spares, ..)| *spares == 0).map(|(.., volume)| *volume).collect();
    let mut volumes: Vec<_> = ranked.into_iter().map(|(.., volume)| volume).collect();
    volumes.dedup();
    Ok(Coming { volumes, urgent })
}

/// Logs the outcome of a move, gives it up if the target disk failed, and returns the backoff.
async fn tell(site: &Site, volume: VolumeId, outcome: Result<bool, MoveError>) -> Duration {
    match outcome {
        Ok(true) => {
            tracing::info!(%volume, "a slot of a volume has come to this node");
            // This node's own rows may not show the finished move yet.
            INTERVAL
        }
        Ok(false) => {
            tracing::warn!(%volume, "shards are missing at the new place of a slot, and nobody can make them now");
            site.node.timing.of(LATER)
        }
        Err(error @ MoveError::Hangs(_)) => {
            tracing::warn!(%volume, %error, "a slot does not come to this node");
            site.node.timing.of(LATER)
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
            if let Err(refusal) = site.engine.give_up(volume).await {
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
    use crate::jobs::testing::registration;

    fn done(rows: &mut MemoryRows, command: &Command) -> Answer {
        apply(rows, command).expect("reads").expect("is taken").answer
    }

    #[test]
    fn an_urgent_volume_waits_only_for_other_urgent_ones() {
        let worked_at = (1..=4).map(VolumeId).collect();
        let may_begin =
            |urgent: &[u64]| has_worker(VolumeId(5), &worked_at, &urgent.iter().copied().map(VolumeId).collect());
        assert_eq!([&[][..], &[1, 5], &[1, 2, 3, 4, 5]].map(may_begin), [false, true, false]);
    }

    #[test]
    fn stalled_volumes_neither_take_all_workers_nor_starve() {
        let volumes = |ids: &[u64]| ids.iter().copied().map(VolumeId).collect::<Vec<_>>();
        assert_eq!(in_turn(volumes(&[1, 2, 3, 4, 5]), &volumes(&[3, 1, 2])), volumes(&[3, 4, 5, 1, 2]));
    }

    #[test]
    fn a_volume_without_spares_comes_before_older_ones() {
        let mut rows = MemoryRows::default();
        for node in 1..=5 {
            done(&mut rows, &Command::RegisterNode(registration(node)));
        }
        let (name, widest) = ("default".parse().expect("a name"), "1+2".parse().expect("a scheme"));
        let class = ClassRow { name, promise: DurabilityPolicy::SurviveNode, widest };
        done(&mut rows, &Command::DefineClass(class.clone()));
        for avoid in [[2, 5], [4, 5]].map(|nodes| nodes.map(NodeId).to_vec()) {
            let ensure = Command::EnsureVolume {
                class: class.name.clone(),
                avoid,
                avoid_disks: vec![],
                whole: false,
                mixes_districts: false,
            };
            let Answer::Volumes(opened) = done(&mut rows, &ensure) else { panic!("no volumes") };
            for volume in opened {
                done(&mut rows, &Command::CloseVolume { volume: volume.id, why: CloseReason::Full });
            }
        }
        for node in [1, 2].map(NodeId) {
            let (part, says) = (NodeOrDisk { node, disk: None }, Reachability::LostIn(0));
            done(&mut rows, &Command::NoteReachability(ReachabilityNote { part, says, at: UnixMillis(0) }));
        }
        let volumes = read::volumes(&rows, None, 100).expect("reads").iter().map(|volume| volume.id).collect();
        done(&mut rows, &Command::PlanMoves(PlanMoves { volumes, avoid: vec![NodeId(4)], ..PlanMoves::default() }));
        let order = volumes_to(&rows, NodeId(5)).expect("reads").volumes;
        let spares: Vec<_> = order.iter().map(|volume| moves::spares(&rows, *volume).expect("reads")).collect();
        assert!(spares.is_sorted() && !order.is_sorted(), "{order:?} have {spares:?}");
    }

    #[test]
    fn the_rate_is_that_of_the_last_half_minute_of_work() {
        let (arrivals, start) = (IncomingMoves::default(), Instant::now());
        let sample = |second, brought| arrivals.lock().sample(start + Duration::from_secs(second), brought);
        (0..60).for_each(|second| sample(second, 0));
        arrivals.begin(VolumeId(1));
        (0..=3).for_each(|second| sample(60 + second, 100 * second));
        assert_eq!(arrivals.bytes_per_second(), 100, "the idle minute before does not count");
        (1..=30).for_each(|second| sample(63 + second, 300 + 10 * second));
        assert_eq!(arrivals.bytes_per_second(), 10);
        arrivals.keep(|_| false);
        sample(94, 600);
        assert_eq!(arrivals.bytes_per_second(), 0, "a node that is done does not shorten what others have left");
    }
}
