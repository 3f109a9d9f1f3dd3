//! The other nodes' latest ping responses. A cache for status pages, clock ticks and digest comparisons; never used to
//! decide what is durable.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::{Mutex, MutexGuard, PoisonError},
};

use strongroom_metastore::StateDigest;
use strongroom_proto::peer::PingResponse;
use strongroom_types::NodeId;

/// State digests kept per node: more than are produced between two comparisons.
const DIGESTS_MAX: usize = 64;
/// A node that has been asked in vain for this long counts as unreachable.
pub(crate) const REACHABLE_MS: i64 = 4000;

#[derive(Default)]
pub(crate) struct Heartbeats {
    nodes: Mutex<BTreeMap<NodeId, Heartbeat>>,
}

struct Heartbeat {
    answered_at_ms: i64,
    /// The last answer, or a later round in which the node was not asked.
    trusted_at_ms: i64,
    /// Since when the node has been continuously reachable.
    since_ms: i64,
    answer: PingResponse,
    digests: VecDeque<(u64, StateDigest)>,
    goal: Goal,
    /// How long the goal before it was missed. Without this, a replica that is steadily behind would look well each time
    /// it reaches a goal.
    last_lag_ms: i64,
}

/// An entry that this node had applied at some time, and that the other had not when it last answered.
#[derive(Clone, Copy)]
struct Goal {
    index: u64,
    since_ms: i64,
}

/// This node when an answer came.
#[derive(Clone, Copy)]
pub(crate) struct Meanwhile {
    pub(crate) boottime_ms: i64,
    pub(crate) applied_index: u64,
}

impl Heartbeats {
    /// Records a ping response.
    pub(crate) fn record_ping_response(&self, node: NodeId, own: Meanwhile, answer: PingResponse) {
        let boottime_ms = own.boottime_ms;
        let digest =
            StateDigest::try_from(answer.state_digest.as_ref()).ok().map(|digest| (answer.digest_index, digest));
        let mut nodes = self.lock();
        let unbroken = nodes.get(&node).filter(|beat| boottime_ms - beat.trusted_at_ms <= REACHABLE_MS);
        let since_ms = unbroken.map_or(boottime_ms, |beat| beat.since_ms);
        let new_goal = Goal { index: own.applied_index, since_ms: boottime_ms };
        let (goal, last_lag_ms) = match unbroken {
            Some(beat) if answer.applied_index < beat.goal.index => (beat.goal, beat.last_lag_ms),
            Some(beat) => (new_goal, beat.answered_at_ms - beat.goal.since_ms),
            None => (new_goal, 0),
        };
        let digests = nodes.remove(&node).map(|beat| beat.digests).unwrap_or_default();
        let mut beat = Heartbeat {
            answered_at_ms: boottime_ms,
            trusted_at_ms: boottime_ms,
            since_ms,
            answer,
            digests,
            goal,
            last_lag_ms,
        };
        if let Some(digest) = digest
            && beat.digests.back() != Some(&digest)
        {
            beat.digests.push_back(digest);
        }
        while beat.digests.len() > DIGESTS_MAX {
            beat.digests.pop_front();
        }
        nodes.insert(node, beat);
    }

    /// Keeps a node's last response fresh through a round in which it is not asked, if it was when that began.
    pub(crate) fn keep_fresh_while_skipped(&self, node: NodeId, began_ms: i64, boottime_ms: i64) {
        if let Some(beat) = self.lock().get_mut(&node).filter(|beat| began_ms - beat.trusted_at_ms <= REACHABLE_MS) {
            beat.trusted_at_ms = boottime_ms;
        }
    }

    /// The nodes that some response since then calls unreachable.
    pub(crate) fn nodes_reported_unreachable_since(&self, boottime_ms: i64) -> BTreeSet<NodeId> {
        let nodes = self.lock();
        let recent = nodes.values().filter(|beat| beat.answered_at_ms >= boottime_ms);
        recent.flat_map(|beat| &beat.answer.unreached_node_ids).copied().map(NodeId).collect()
    }

    /// A node's last response, if the node is reachable.
    pub(crate) fn fresh_answer(&self, node: NodeId, boottime_ms: i64) -> Option<PingResponse> {
        let nodes = self.lock();
        let beat = nodes.get(&node)?;
        (boottime_ms - beat.trusted_at_ms <= REACHABLE_MS).then(|| beat.answer.clone())
    }

    /// Whether a node is reachable.
    pub(crate) fn is_reachable(&self, node: NodeId, boottime_ms: i64) -> bool {
        self.lock().get(&node).is_some_and(|beat| boottime_ms - beat.trusted_at_ms <= REACHABLE_MS)
    }

    /// Whether a node has just become reachable or may just have become unreachable, so that other nodes may not have
    /// noticed yet.
    pub(crate) fn is_reachability_changing(&self, node: NodeId, boottime_ms: i64) -> bool {
        let nodes = self.lock();
        // Where nodes take turns, another notices up to one turn later, and tells of it up to one turn after that.
        let turn_ms = nodes.values().map(|beat| beat.trusted_at_ms - beat.answered_at_ms).max().unwrap_or(0);
        nodes.get(&node).is_some_and(|beat| {
            boottime_ms - beat.since_ms <= REACHABLE_MS + turn_ms
                || (REACHABLE_MS / 2..2 * (REACHABLE_MS + turn_ms)).contains(&(boottime_ms - beat.trusted_at_ms))
        })
    }

    /// How long a replica has lacked an entry that this node has applied, as of its last response.
    pub(crate) fn lag_ms(&self, node: NodeId) -> i64 {
        self.lock().get(&node).map_or(0, |beat| beat.last_lag_ms.max(beat.answered_at_ms - beat.goal.since_ms))
    }

    /// The applied index in a node's last response, however old.
    pub(crate) fn applied_index(&self, node: NodeId) -> Option<u64> {
        self.lock().get(&node).map(|beat| beat.answer.applied_index)
    }

    pub(crate) fn answered_at_ms(&self, node: NodeId) -> Option<i64> {
        self.lock().get(&node).map(|beat| beat.answered_at_ms)
    }

    /// All cached state digests, by log index.
    pub(crate) fn state_digests_by_index(&self) -> BTreeMap<u64, Vec<(NodeId, StateDigest)>> {
        let mut by_index: BTreeMap<u64, Vec<_>> = BTreeMap::new();
        for (node, beat) in &*self.lock() {
            for (index, digest) in &beat.digests {
                by_index.entry(*index).or_default().push((*node, *digest));
            }
        }
        by_index
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Heartbeat>> {
        self.nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ping_response_at(index: u64) -> PingResponse {
        PingResponse { digest_index: index, state_digest: vec![1; 32].into(), ..PingResponse::default() }
    }

    const fn at(boottime_ms: i64) -> Meanwhile {
        Meanwhile { boottime_ms, applied_index: 0 }
    }

    #[test]
    fn a_replica_lags_for_as_long_as_it_lacks_an_entry_however_busy_the_cluster_is() {
        let beats = Heartbeats::default();
        let lag_after = |boottime_ms, own_index, applied_index| {
            let own = Meanwhile { boottime_ms, applied_index: own_index };
            beats.record_ping_response(NodeId(2), own, PingResponse { applied_index, ..PingResponse::default() });
            beats.lag_ms(NodeId(2))
        };
        assert_eq!(lag_after(0, 5000, 0), 0);
        assert_eq!(lag_after(1000, 10_000, 5000), 0, "it has all that there was a second ago");
        assert_eq!(lag_after(2000, 10_001, 9999), 1000);
        assert_eq!(lag_after(5000, 10_001, 9999), 4000);
        assert_eq!(lag_after(6000, 20_000, 10_000), 4000, "it applies, and is still behind");
        assert_eq!(lag_after(7000, 20_000, 20_000), 0);
        assert_eq!(lag_after(8000, 20_001, 20_000), 0);
        assert_eq!(lag_after(60_000, 20_002, 20_000), 0, "a node that returns is given time");
    }

    #[test]
    fn a_node_stays_reachable_between_its_turns_and_only_an_answer_brings_it_back() {
        let beats = Heartbeats::default();
        let node = NodeId(2);
        beats.record_ping_response(node, at(0), PingResponse { unreached_node_ids: vec![3], ..ping_response_at(1) });
        beats.keep_fresh_while_skipped(node, 1000, 9000);
        assert!(beats.is_reachable(node, 10_000) && beats.fresh_answer(node, 10_000).is_some());
        assert_eq!(
            [0, 1].map(|since_ms| beats.nodes_reported_unreachable_since(since_ms).contains(&NodeId(3))),
            [true, false]
        );
        beats.keep_fresh_while_skipped(node, 14_000, 14_000);
        assert!(!beats.is_reachable(node, 14_000));
    }

    #[test]
    fn an_answer_is_fresh_for_a_moment_and_its_digest_is_kept() {
        let beats = Heartbeats::default();
        for index in 0..100 {
            beats.record_ping_response(NodeId(2), at(1000), ping_response_at(index));
            beats.record_ping_response(NodeId(2), at(1000), ping_response_at(index));
        }
        assert!(beats.fresh_answer(NodeId(2), 1000 + REACHABLE_MS).is_some());
        assert!(beats.fresh_answer(NodeId(2), 1001 + REACHABLE_MS).is_none());
        assert!(beats.fresh_answer(NodeId(3), 1000).is_none());
        assert_eq!(beats.state_digests_by_index().len(), DIGESTS_MAX);
        assert!(beats.state_digests_by_index().values().all(|known| known.len() == 1));
    }
}
