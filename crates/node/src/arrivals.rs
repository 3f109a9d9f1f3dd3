//! How far the slots have come that move to a node's disks.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use strongroom_engine::moves::Progress;
use strongroom_proto::peer::PingMove;
use strongroom_types::VolumeId;

/// The window over which the rate is measured.
const LATELY: Duration = Duration::from_secs(30);

/// The progress of moves to this node, for status reports.
#[derive(Default)]
pub(crate) struct IncomingMoves {
    known: Mutex<Transfers>,
}

impl IncomingMoves {
    /// The progress of each move, for a ping response.
    pub(crate) fn progress_for_ping(&self) -> Vec<PingMove> {
        let told = |(volume, progress): (&VolumeId, &Arc<Progress>)| PingMove {
            volume_id: volume.0,
            bytes_here: progress.bytes_at_new_place(),
            unmade_shards: progress.failed_rebuild_count(),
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
    pub(crate) fn has_unrebuildable_shards(&self, volume: VolumeId) -> bool {
        self.lock().under_way.get(&volume).is_some_and(|progress| progress.failed_rebuild_count() > 0)
    }

    pub(crate) fn track_move(&self, volume: VolumeId) -> Arc<Progress> {
        Arc::clone(self.lock().under_way.entry(volume).or_default())
    }

    /// Forgets moves that are over.
    pub(crate) fn retain_moves(&self, is_under_way: impl Fn(&VolumeId) -> bool) {
        let mut known = self.lock();
        let (kept, over): (BTreeMap<_, _>, _) =
            std::mem::take(&mut known.under_way).into_iter().partition(|(volume, _)| is_under_way(volume));
        known.under_way = kept;
        known.finished += over.values().map(|progress| progress.bytes_written()).sum::<u64>();
    }

    pub(crate) fn record_progress_sample(&self) {
        let mut known = self.lock();
        let brought = known.finished + known.under_way.values().map(|progress| progress.bytes_written()).sum::<u64>();
        known.add_sample(Instant::now(), brought);
    }

    fn lock(&self) -> MutexGuard<'_, Transfers> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Default)]
struct Transfers {
    under_way: BTreeMap<VolumeId, Arc<Progress>>,
    /// Bytes transferred by moves that have ended.
    finished: u64,
    /// The total bytes transferred, at each sampled instant.
    samples: VecDeque<(Instant, u64)>,
}

impl Transfers {
    fn add_sample(&mut self, now: Instant, brought: u64) {
        // Idle time must not lower the measured rate.
        if self.under_way.is_empty() {
            self.samples.clear();
            return;
        }
        self.samples.retain(|(at, _)| now.duration_since(*at) <= LATELY);
        self.samples.push_back((now, brought));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_is_that_of_the_last_half_minute_of_work() {
        let arrivals = IncomingMoves::default();
        let start = Instant::now();
        let sample = |second, brought| arrivals.lock().add_sample(start + Duration::from_secs(second), brought);
        (0..60).for_each(|second| sample(second, 0));
        arrivals.track_move(VolumeId(1));
        (0..=3).for_each(|second| sample(60 + second, 100 * second));
        assert_eq!(arrivals.bytes_per_second(), 100, "the idle minute before does not count");
        (1..=30).for_each(|second| sample(63 + second, 300 + 10 * second));
        assert_eq!(arrivals.bytes_per_second(), 10);
        arrivals.retain_moves(|_| false);
        sample(94, 600);
        assert_eq!(arrivals.bytes_per_second(), 0, "a node that is done does not shorten what others have left");
    }
}
