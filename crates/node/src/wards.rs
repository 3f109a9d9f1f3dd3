//! The storage nodes that have chosen this node as their steward, with their last check-ins. None of it is durable.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use strongroom_proto::peer::CheckInRequest;
use strongroom_types::NodeId;
use tokio::{sync::Notify, time::Instant};
use tokio_util::sync::CancellationToken;

use crate::arrivals::IncomingMoves;

/// A ward that has not checked in for this long is gone, or has chosen another steward.
const SILENCE_MAX: Duration = Duration::from_secs(8);

#[derive(Default)]
pub(crate) struct Wards {
    all: Mutex<BTreeMap<NodeId, Arc<Ward>>>,
    /// Those whose jobs have not begun.
    new: Mutex<BTreeMap<NodeId, Arc<Ward>>>,
    came: Notify,
    /// A log index, and the digest of the roster there.
    roster: Mutex<Option<(u64, blake3::Hash)>>,
}

/// One storage node, from its choice of this steward until it restarts, chooses again or falls silent.
pub(crate) struct Ward {
    pub(crate) id: NodeId,
    report: Mutex<(Instant, CheckInRequest)>,
    pub(crate) arrivals: Arc<IncomingMoves>,
    over: CancellationToken,
    /// Whether its disks have verified a ledger that this replica does not continue.
    pub(crate) sees_rollback: AtomicBool,
}

impl Wards {
    /// Waits for a ward whose jobs have not begun.
    pub(crate) async fn wait_for_new_ward(&self) -> Arc<Ward> {
        loop {
            if let Some((_, ward)) = lock(&self.new).pop_first() {
                return ward;
            }
            self.came.notified().await;
        }
    }

    pub(crate) fn wards_seeing_rollback(&self) -> Vec<NodeId> {
        let sees = |ward: &&Arc<Ward>| !ward.over.is_cancelled() && ward.sees_rollback.load(Ordering::Relaxed);
        lock(&self.all).values().filter(sees).map(|ward| ward.id).collect()
    }

    pub(crate) fn lock_roster_digest(&self) -> MutexGuard<'_, Option<(u64, blake3::Hash)>> {
        lock(&self.roster)
    }

    /// A node's first check-in after a start never obeys. So jobs never outlive a start, after which a disk may be an
    /// older image.
    pub(crate) fn note_check_in(&self, id: NodeId, report: &CheckInRequest) -> Option<Arc<Ward>> {
        let mut all = lock(&self.all);
        let heard = (Instant::now(), report.clone());
        if !report.obeys {
            all.remove(&id)?.over.cancel();
            return None;
        }
        if let Some(ward) = all.get(&id).filter(|ward| !ward.over.is_cancelled()) {
            *lock(&ward.report) = heard;
            return Some(Arc::clone(ward));
        }
        let ward = Arc::new(Ward {
            id,
            report: heard.into(),
            arrivals: Arc::default(),
            over: CancellationToken::new(),
            sees_rollback: false.into(),
        });
        all.insert(id, Arc::clone(&ward));
        lock(&self.new).insert(id, Arc::clone(&ward));
        self.came.notify_one();
        Some(ward)
    }
}

impl Ward {
    /// Looks at its last check-in.
    pub(crate) fn with_last_report<T>(&self, look: impl FnOnce(&CheckInRequest) -> T) -> T {
        look(&lock(&self.report).1)
    }

    /// Returns when this node is its steward no more.
    pub(crate) async fn wait_until_gone(&self) {
        let deadline = || lock(&self.report).0 + SILENCE_MAX;
        while Instant::now() < deadline() && tokio::time::timeout_at(deadline(), self.over.cancelled()).await.is_err() {
        }
        self.over.cancel();
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_jobs_of_a_ward_begin_anew_after_its_restart_and_after_its_silence() {
        let wards = Wards::default();
        let checks_in = |obeys| {
            wards.note_check_in(NodeId(4), &CheckInRequest { obeys, ..CheckInRequest::default() });
            wards.wait_for_new_ward().now_or_never()
        };
        assert!(checks_in(false).is_none(), "it only asks");
        let first = checks_in(true).expect("a ward");
        assert!(checks_in(true).is_none() && first.wait_until_gone().now_or_never().is_none());

        assert!(checks_in(false).is_none() && first.wait_until_gone().now_or_never().is_some());
        let second = checks_in(true).expect("a ward again");
        let since = Instant::now();
        second.wait_until_gone().await;
        assert_eq!(since.elapsed().as_secs(), SILENCE_MAX.as_secs());
        assert!(checks_in(true).is_some());
    }
}
