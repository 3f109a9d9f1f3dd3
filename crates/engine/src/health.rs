//! Tracks which peers are unreachable or slow, and which disks refuse writes. It is a hint for choosing whom to ask
//! first, and never decides what is durable. Every suspicion expires, so that a node or disk that recovers is used
//! again.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, PoisonError},
    time::Duration,
};

use strongroom_topology::Slot;
use strongroom_types::{DiskId, NodeId};

/// A peer that did not answer, or a disk that refused a shard, is avoided for this long.
const AVOID_MS: i64 = 15_000;
/// A peer whose puts were far slower than the others' is avoided for this long. The next chunk that tries it is delayed
/// a little if the peer is still slow.
const SLOW_MS: i64 = 30_000;
/// A peer whose line only trickles is avoided so many times as long as it took a chunk to find that out.
const TRICKLES_FACTOR: u32 = 10;

/// A reason to avoid a peer or one of its disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Suspicion {
    /// The peer did not answer. Its next answer clears this.
    Silent(NodeId),
    /// The disk is full or failed, or its node says that it takes no shards. The node's other disks are unaffected. The
    /// node may not know the cause, so only expiry or a successful put clears this.
    Refused(DiskId),
    /// The peer's puts take far longer than the others'. A ping does not show that, and one fast put proves little, so
    /// only expiry clears this.
    Slow(NodeId),
    /// The disk did not say whether it has a shard. Its node may still answer, so only expiry clears this.
    Unread(DiskId),
}

/// Nodes and disks that new chunks should avoid.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AvoidedPlaces {
    /// Unreachable nodes.
    pub unable: BTreeSet<NodeId>,
    /// Nodes that accept shards, but slowly.
    pub slow: BTreeSet<NodeId>,
    /// Disks that refuse shards, whatever the state of their nodes.
    pub disks: BTreeSet<DiskId>,
}

impl AvoidedPlaces {
    /// The unreachable and the slow nodes.
    #[must_use]
    pub fn nodes(&self) -> Vec<NodeId> {
        self.unable.union(&self.slow).copied().collect()
    }
}

/// This node's view of its peers' health.
#[derive(Debug, Default)]
pub struct PeerHealth {
    /// Boot time at which each suspicion expires.
    doubts: Mutex<BTreeMap<Suspicion, i64>>,
}

impl PeerHealth {
    /// Notes that a call to `node` failed or timed out. Like the next two methods, returns whether that is new.
    pub fn note_call_failed(&self, node: NodeId, boottime_ms: i64) -> bool {
        self.add_suspicion(Suspicion::Silent(node), boottime_ms, AVOID_MS)
    }

    /// Notes that a disk takes no shards.
    pub fn note_disk_refused(&self, disk: DiskId, boottime_ms: i64) -> bool {
        self.add_suspicion(Suspicion::Refused(disk), boottime_ms, AVOID_MS)
    }

    /// Notes that a put to `node` took far longer than the same chunk's puts to others.
    pub fn note_slow_put(&self, node: NodeId, boottime_ms: i64) -> bool {
        self.add_suspicion(Suspicion::Slow(node), boottime_ms, SLOW_MS)
    }

    /// Notes that a put to `node` still moved long after the same chunk's other puts had ended.
    pub(crate) fn note_trickling_put(&self, node: NodeId, boottime_ms: i64, waited: Duration) -> bool {
        let lasts_ms = i64::try_from((waited * TRICKLES_FACTOR).as_millis()).unwrap_or(SLOW_MS);
        self.add_suspicion(Suspicion::Slow(node), boottime_ms, lasts_ms)
    }

    /// Notes that a disk neither returned a shard nor said that it has none.
    pub(crate) fn note_read_unanswered(&self, disk: DiskId, boottime_ms: i64) {
        self.add_suspicion(Suspicion::Unread(disk), boottime_ms, AVOID_MS);
    }

    /// Whether a disk recently failed to answer a read.
    pub(crate) fn has_unanswered_read(&self, disk: DiskId, boottime_ms: i64) -> bool {
        self.has_suspicion(Suspicion::Unread(disk), boottime_ms)
    }

    /// Notes that `node` answered.
    pub fn note_node_answered(&self, node: NodeId) {
        self.lock().remove(&Suspicion::Silent(node));
    }

    /// Notes that a shard became durable in `slot`.
    pub fn note_shard_stored(&self, slot: Slot) {
        let mut doubts = self.lock();
        doubts.remove(&Suspicion::Silent(slot.node));
        doubts.remove(&Suspicion::Refused(slot.disk));
    }

    /// Whether `node` seems to answer.
    #[must_use]
    pub fn is_up(&self, node: NodeId, boottime_ms: i64) -> bool {
        !self.has_suspicion(Suspicion::Silent(node), boottime_ms)
    }

    /// Whether puts to `node` were recently far slower than to others.
    #[must_use]
    pub fn is_slow(&self, node: NodeId, boottime_ms: i64) -> bool {
        self.has_suspicion(Suspicion::Slow(node), boottime_ms)
    }

    #[must_use]
    pub fn avoided_places(&self, boottime_ms: i64) -> AvoidedPlaces {
        let mut avoided = AvoidedPlaces::default();
        for (doubt, until) in &*self.lock() {
            if *until > boottime_ms {
                match *doubt {
                    Suspicion::Silent(node) => avoided.unable.insert(node),
                    Suspicion::Refused(disk) => avoided.disks.insert(disk),
                    Suspicion::Slow(node) => avoided.slow.insert(node),
                    Suspicion::Unread(_) => continue,
                };
            }
        }
        avoided
    }

    fn add_suspicion(&self, doubt: Suspicion, boottime_ms: i64, lasts_ms: i64) -> bool {
        let before = self.lock().insert(doubt, boottime_ms + lasts_ms);
        before.is_none_or(|until| until <= boottime_ms)
    }

    fn has_suspicion(&self, doubt: Suspicion, boottime_ms: i64) -> bool {
        self.lock().get(&doubt).is_some_and(|until| *until > boottime_ms)
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, BTreeMap<Suspicion, i64>> {
        // The map is consistent after every operation, so a poisoned lock is safe to use.
        self.doubts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(3);
    const DISK: DiskId = DiskId::new([0xd3; 16]);

    #[test]
    fn each_doubt_ends_by_what_disproves_it_and_all_of_them_by_time() {
        type Note = fn(&PeerHealth) -> bool;
        let silent: Note = |health| health.note_call_failed(NODE, 0);
        let refused: Note = |health| health.note_disk_refused(DISK, 0);
        let slow: Note = |health| health.note_slow_put(NODE, 0);
        for (note, ends_by_answer, ends_by_put, ends_at) in
            [(silent, true, true, AVOID_MS), (refused, false, true, AVOID_MS), (slow, false, false, SLOW_MS)]
        {
            let health = PeerHealth::default();
            let avoids = |at| health.avoided_places(at) != AvoidedPlaces::default();
            assert!(note(&health), "news");
            assert!(avoids(0) && avoids(ends_at - 1) && !avoids(ends_at), "by time");
            health.note_node_answered(NODE);
            assert_eq!(!avoids(0), ends_by_answer, "by an answer");
            note(&health);
            health.note_shard_stored(Slot { node: NODE, disk: DISK });
            assert_eq!(!avoids(0), ends_by_put, "by a put");
        }
    }

    #[test]
    fn a_slow_node_is_up_and_may_be_had_where_an_unable_one_may_not() {
        let health = PeerHealth::default();
        assert!(health.note_slow_put(NODE, 0) && !health.note_slow_put(NODE, 1), "news once");
        assert!(health.is_up(NODE, 2) && health.is_slow(NODE, 2));
        assert!(health.avoided_places(2).unable.is_empty());
        health.note_call_failed(NODE, 2);
        let both = AvoidedPlaces { unable: [NODE].into(), slow: [NODE].into(), disks: BTreeSet::new() };
        assert_eq!(health.avoided_places(2), both);
        assert!(health.note_slow_put(NODE, 1 + SLOW_MS), "news again");
    }

    #[test]
    fn a_disk_that_refuses_says_nothing_against_its_node() {
        let health = PeerHealth::default();
        health.note_disk_refused(DISK, 0);
        assert!(health.is_up(NODE, 0), "a full disk is read from");
        assert_eq!(health.avoided_places(0), AvoidedPlaces { disks: [DISK].into(), ..AvoidedPlaces::default() });
    }
}
