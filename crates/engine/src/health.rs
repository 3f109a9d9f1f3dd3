//! Which peers answer, which disks refuse and whose puts are slow. A guess, good for choosing whom to ask first; never
//! for deciding what is durable. Every doubt ends by itself, so that a node or disk which recovers is used again.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, PoisonError},
};

use strongroom_topology::Slot;
use strongroom_types::{DiskId, NodeId};

/// A peer that did not answer, or a disk that refused a shard, is avoided for this long.
const AVOID_MS: i64 = 15_000;
/// A peer whose puts were far slower than those of the others is avoided for this long. Then a chunk tries it again,
/// which costs that chunk a moment if it is still slow.
const SLOW_MS: i64 = 30_000;

/// What speaks against a peer or one of its disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Suspicion {
    /// The peer did not answer. Its next answer ends this.
    Silent(NodeId),
    /// The disk is full or failed, or its node says that it takes no shards; the others of the node do. A node may not know
    /// why, so only time ends this, or a shard that was put.
    Refused(DiskId),
    /// The peer's puts take far longer than those of the others. A ping knows nothing of that, and one quick put proves
    /// little, so only time ends this.
    Slow(NodeId),
    /// The disk did not say whether it has a shard. Its node may answer all the same, so only time ends this.
    Unread(DiskId),
}

/// What new chunks should not go to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Avoided {
    /// Nodes that take nothing now.
    pub unable: BTreeSet<NodeId>,
    /// Nodes that would take a chunk, late.
    pub slow: BTreeSet<NodeId>,
    /// Disks that take nothing now, whatever their nodes do.
    pub disks: BTreeSet<DiskId>,
}

impl Avoided {
    /// All of the nodes.
    #[must_use]
    pub fn nodes(&self) -> Vec<NodeId> {
        self.unable.union(&self.slow).copied().collect()
    }
}

/// What this node knows of its peers.
#[derive(Debug, Default)]
pub struct Health {
    /// Boot time at which each doubt ends.
    doubts: Mutex<BTreeMap<Suspicion, i64>>,
}

impl Health {
    /// Notes that a call to `node` failed or took too long. Answers whether that is news, as the next two do.
    pub fn failed(&self, node: NodeId, boottime_ms: i64) -> bool {
        self.doubt(Suspicion::Silent(node), boottime_ms, AVOID_MS)
    }

    /// Notes that a disk takes no shards.
    pub fn refused(&self, disk: DiskId, boottime_ms: i64) -> bool {
        self.doubt(Suspicion::Refused(disk), boottime_ms, AVOID_MS)
    }

    /// Notes that a put to `node` took far longer than the same chunk's puts to others.
    pub fn lagged(&self, node: NodeId, boottime_ms: i64) -> bool {
        self.doubt(Suspicion::Slow(node), boottime_ms, SLOW_MS)
    }

    /// Notes that a disk was asked for a shard, and neither gave it nor said that it has none.
    pub(crate) fn unread(&self, disk: DiskId, boottime_ms: i64) {
        self.doubt(Suspicion::Unread(disk), boottime_ms, AVOID_MS);
    }

    /// Whether a disk lately failed to say what it has.
    pub(crate) fn is_unread(&self, disk: DiskId, boottime_ms: i64) -> bool {
        self.is_doubted(Suspicion::Unread(disk), boottime_ms)
    }

    /// Notes that `node` answered.
    pub fn answered(&self, node: NodeId) {
        self.lock().remove(&Suspicion::Silent(node));
    }

    /// Notes that a shard became durable there.
    pub fn stored(&self, slot: Slot) {
        let mut doubts = self.lock();
        doubts.remove(&Suspicion::Silent(slot.node));
        doubts.remove(&Suspicion::Refused(slot.disk));
    }

    /// Whether `node` seems to answer.
    #[must_use]
    pub fn is_up(&self, node: NodeId, boottime_ms: i64) -> bool {
        !self.is_doubted(Suspicion::Silent(node), boottime_ms)
    }

    /// Whether puts to `node` were far slower than to others a while ago.
    #[must_use]
    pub fn is_slow(&self, node: NodeId, boottime_ms: i64) -> bool {
        self.is_doubted(Suspicion::Slow(node), boottime_ms)
    }

    /// What to avoid now.
    #[must_use]
    pub fn avoided(&self, boottime_ms: i64) -> Avoided {
        let mut avoided = Avoided::default();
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

    fn doubt(&self, doubt: Suspicion, boottime_ms: i64, lasts_ms: i64) -> bool {
        let before = self.lock().insert(doubt, boottime_ms + lasts_ms);
        before.is_none_or(|until| until <= boottime_ms)
    }

    fn is_doubted(&self, doubt: Suspicion, boottime_ms: i64) -> bool {
        self.lock().get(&doubt).is_some_and(|until| *until > boottime_ms)
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, BTreeMap<Suspicion, i64>> {
        // The map is whole after every step, so a panic elsewhere leaves nothing half done.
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
        type Note = fn(&Health) -> bool;
        let silent: Note = |health| health.failed(NODE, 0);
        let refused: Note = |health| health.refused(DISK, 0);
        let slow: Note = |health| health.lagged(NODE, 0);
        for (note, ends_by_answer, ends_by_put, ends_at) in
            [(silent, true, true, AVOID_MS), (refused, false, true, AVOID_MS), (slow, false, false, SLOW_MS)]
        {
            let health = Health::default();
            let avoids = |at| health.avoided(at) != Avoided::default();
            assert!(note(&health), "news");
            assert!(avoids(0) && avoids(ends_at - 1) && !avoids(ends_at), "by time");
            health.answered(NODE);
            assert_eq!(!avoids(0), ends_by_answer, "by an answer");
            note(&health);
            health.stored(Slot { node: NODE, disk: DISK });
            assert_eq!(!avoids(0), ends_by_put, "by a put");
        }
    }

    #[test]
    fn a_slow_node_is_up_and_may_be_had_where_an_unable_one_may_not() {
        let health = Health::default();
        assert!(health.lagged(NODE, 0) && !health.lagged(NODE, 1), "news once");
        assert!(health.is_up(NODE, 2) && health.is_slow(NODE, 2));
        assert!(health.avoided(2).unable.is_empty());
        health.failed(NODE, 2);
        let both = Avoided { unable: [NODE].into(), slow: [NODE].into(), disks: BTreeSet::new() };
        assert_eq!(health.avoided(2), both);
        assert!(health.lagged(NODE, 1 + SLOW_MS), "news again");
    }

    #[test]
    fn a_disk_that_refuses_says_nothing_against_its_node() {
        let health = Health::default();
        health.refused(DISK, 0);
        assert!(health.is_up(NODE, 0), "a full disk is read from");
        assert_eq!(health.avoided(0), Avoided { disks: [DISK].into(), ..Avoided::default() });
    }
}
