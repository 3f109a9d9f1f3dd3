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
}

impl Heartbeats {
    /// Records a ping response.
    pub(crate) fn record_ping_response(&self, node: NodeId, boottime_ms: i64, answer: PingResponse) {
        let digest =
            StateDigest::try_from(answer.state_digest.as_ref()).ok().map(|digest| (answer.digest_index, digest));
        let mut nodes = self.lock();
        let unbroken = nodes.get(&node).filter(|beat| boottime_ms - beat.trusted_at_ms <= REACHABLE_MS);
        let since_ms = unbroken.map_or(boottime_ms, |beat| beat.since_ms);
        let digests = nodes.remove(&node).map(|beat| beat.digests).unwrap_or_default();
        let mut beat = Heartbeat { answered_at_ms: boottime_ms, trusted_at_ms: boottime_ms, since_ms, answer, digests };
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

    #[test]
    fn a_node_stays_reachable_between_its_turns_and_only_an_answer_brings_it_back() {
        let beats = Heartbeats::default();
        let node = NodeId(2);
        beats.record_ping_response(node, 0, PingResponse { unreached_node_ids: vec![3], ..ping_response_at(1) });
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
            beats.record_ping_response(NodeId(2), 1000, ping_response_at(index));
            beats.record_ping_response(NodeId(2), 1000, ping_response_at(index));
        }
        assert!(beats.fresh_answer(NodeId(2), 1000 + REACHABLE_MS).is_some());
        assert!(beats.fresh_answer(NodeId(2), 1001 + REACHABLE_MS).is_none());
        assert!(beats.fresh_answer(NodeId(3), 1000).is_none());
        assert_eq!(beats.state_digests_by_index().len(), DIGESTS_MAX);
        assert!(beats.state_digests_by_index().values().all(|known| known.len() == 1));
    }
}
