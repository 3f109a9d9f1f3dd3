//! The other nodes' latest ping responses. A cache for status pages, clock ticks and digest comparisons; never used to
//! decide what is durable.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Mutex, MutexGuard, PoisonError},
};

use strongroom_metastore::StateDigest;
use strongroom_proto::peer::PingResponse;
use strongroom_types::NodeId;

/// State digests kept per node: more than are produced between two comparisons.
const DIGESTS_MAX: usize = 64;
/// A node that has not answered for this long counts as unreachable.
pub(crate) const REACHABLE_MS: i64 = 4000;

#[derive(Default)]
pub(crate) struct Heartbeats {
    nodes: Mutex<BTreeMap<NodeId, Heartbeat>>,
}

struct Heartbeat {
    answered_at_ms: i64,
    /// Since when the node has been continuously reachable.
    since_ms: i64,
    answer: PingResponse,
    digests: VecDeque<(u64, StateDigest)>,
}

impl Heartbeats {
    /// Records a ping response.
    pub(crate) fn answered(&self, node: NodeId, boottime_ms: i64, answer: PingResponse) {
        let digest =
            StateDigest::try_from(answer.state_digest.as_ref()).ok().map(|digest| (answer.digest_index, digest));
        let mut nodes = self.lock();
        let unbroken = nodes.get(&node).filter(|beat| boottime_ms - beat.answered_at_ms <= REACHABLE_MS);
        let since_ms = unbroken.map_or(boottime_ms, |beat| beat.since_ms);
        let digests = nodes.remove(&node).map(|beat| beat.digests).unwrap_or_default();
        let mut beat = Heartbeat { answered_at_ms: boottime_ms, since_ms, answer, digests };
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

    /// A node's last response, if it is within [`REACHABLE_MS`].
    pub(crate) fn fresh(&self, node: NodeId, boottime_ms: i64) -> Option<PingResponse> {
        let nodes = self.lock();
        let beat = nodes.get(&node)?;
        (boottime_ms - beat.answered_at_ms <= REACHABLE_MS).then(|| beat.answer.clone())
    }

    /// Whether a node has answered within [`REACHABLE_MS`].
    pub(crate) fn answers(&self, node: NodeId, boottime_ms: i64) -> bool {
        self.answered_at_ms(node).is_some_and(|at_ms| boottime_ms - at_ms <= REACHABLE_MS)
    }

    /// Whether a node has just become reachable or may just have become unreachable, so that other nodes may not have
    /// noticed yet.
    pub(crate) fn is_changing(&self, node: NodeId, boottime_ms: i64) -> bool {
        self.lock().get(&node).is_some_and(|beat| {
            let silent_ms = boottime_ms - beat.answered_at_ms;
            boottime_ms - beat.since_ms <= REACHABLE_MS || (REACHABLE_MS / 2..2 * REACHABLE_MS).contains(&silent_ms)
        })
    }

    /// The applied index in a node's last response, however old.
    pub(crate) fn applied_index(&self, node: NodeId) -> Option<u64> {
        self.lock().get(&node).map(|beat| beat.answer.applied_index)
    }

    pub(crate) fn answered_at_ms(&self, node: NodeId) -> Option<i64> {
        self.lock().get(&node).map(|beat| beat.answered_at_ms)
    }

    /// All cached state digests, by log index.
    pub(crate) fn digests(&self) -> BTreeMap<u64, Vec<(NodeId, StateDigest)>> {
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

    fn answer(index: u64) -> PingResponse {
        PingResponse { digest_index: index, state_digest: vec![1; 32].into(), ..PingResponse::default() }
    }

    #[test]
    fn an_answer_is_fresh_for_a_moment_and_its_digest_is_kept() {
        let beats = Heartbeats::default();
        for index in 0..100 {
            beats.answered(NodeId(2), 1000, answer(index));
            beats.answered(NodeId(2), 1000, answer(index));
        }
        assert!(beats.fresh(NodeId(2), 1000 + REACHABLE_MS).is_some());
        assert!(beats.fresh(NodeId(2), 1001 + REACHABLE_MS).is_none());
        assert!(beats.fresh(NodeId(3), 1000).is_none());
        assert_eq!(beats.digests().len(), DIGESTS_MAX);
        assert!(beats.digests().values().all(|known| known.len() == 1));
    }
}
