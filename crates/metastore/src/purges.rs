//! Decides which entries the log keeps although a snapshot holds them. A member that was away catches up by log, which
//! costs only what it missed. A snapshot costs the whole state, and the entries that are committed while it is sent
//! must still be there when it has arrived. Otherwise a node that was away never catches up on a busy cluster.
//!
//! ```text
//!  ──────── purged ───────┬─────────────── kept ──────────────────────────────▶ last
//!                         └ the least of: the signed snapshot · what is too old or too much · what a member needs now
//! ```
//!
//! openraft would keep a fixed number of entries and knows nothing of snapshots under way. So it purges only on
//! request.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use strongroom_types::{NodeId, limits};
use tokio::time::{Instant, timeout};

use crate::{config::FreeBytes, core::Core};

/// Between two looks where nothing happens.
const INTERVAL: Duration = Duration::from_secs(1);
/// Age and size are known to this part of what is kept.
const MARKS: u32 = 64;
const MARKS_U64: u64 = 64;
/// A member that came no nearer for this long has gone away again: it is left to what is kept for all.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(60);
/// What a member needs is kept up to so many times the usual size: one that is slower than the log grows never has enough.
const HELD_TIMES: u64 = 8;

/// Snapshots that this node is sending: the last entry of each, by a number of its own. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Transfers(Arc<Mutex<BTreeMap<u64, u64>>>);

/// A snapshot under way, until it is dropped.
pub(crate) struct Transfer {
    of: Transfers,
    number: u64,
}

impl Transfers {
    pub(crate) fn begin(&self, last_index: u64) -> Transfer {
        let mut under_way = self.lock();
        // One that is given up may end after the next one to the same member has begun.
        let number = under_way.last_key_value().map_or(0, |(last, _)| last + 1);
        under_way.insert(number, last_index);
        Transfer { of: self.clone(), number }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, u64>> {
        // Whole after every step.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Transfer {
    fn drop(&mut self) {
        self.of.lock().remove(&self.number);
    }
}

/// Where the log stood at some moment.
#[derive(Clone, Copy, Debug)]
struct Mark {
    at: Instant,
    last_index: u64,
    bytes: u64,
}

/// What the log keeps, by age and size.
struct Kept {
    time: Duration,
    bytes_max: u64,
    /// From the newest that is purged on, oldest first; never empty.
    marks: VecDeque<Mark>,
    /// How far each member is, and when it last came nearer.
    members: BTreeMap<NodeId, (u64, Instant)>,
}

/// The log and its members now.
struct Look {
    mark: Mark,
    snapshot_index: u64,
    /// Last entry that each member has.
    members: BTreeMap<NodeId, u64>,
    /// Last entry of each snapshot under way.
    transfers: Vec<u64>,
    free_bytes: u64,
}

impl Kept {
    fn new(time: Duration, bytes_max: u64, start: Mark) -> Self {
        // The log from before the start has no marks, so it counts as new, and with its whole size.
        Self { time, bytes_max, marks: VecDeque::from([Mark { bytes: 0, ..start }]), members: BTreeMap::new() }
    }

    /// Up to where the log may be purged now.
    fn purge_through(&mut self, look: Look) -> u64 {
        let Look { mark: now, snapshot_index, members, transfers, free_bytes } = look;
        let newest = self.marks.back().expect("never empty");
        let is_time = now.at - newest.at >= self.time / MARKS || now.bytes - newest.bytes >= self.bytes_max / MARKS_U64;
        if is_time && now.last_index > newest.last_index {
            self.marks.push_back(now);
        }
        let needed = transfers.into_iter().chain(self.catching_up(now.at, members)).min();
        let size = now.bytes - self.marks[0].bytes;
        // One member that is behind is no reason for this node to run full.
        let has_room = free_bytes >= limits::METADATA_ROOM_FOR_UPLOADS;
        let needed = needed.filter(|_| has_room && size < self.bytes_max.saturating_mul(HELD_TIMES));

        let is_over = |mark: &&Mark| now.at - mark.at >= self.time || now.bytes - mark.bytes >= self.bytes_max;
        let over = self.marks.iter().take_while(is_over).last().map_or(0, |mark| mark.last_index);
        let through = over.min(snapshot_index).min(needed.unwrap_or(u64::MAX));
        // The newest mark that is purged is where the kept part begins.
        while self.marks.get(1).is_some_and(|next| next.last_index <= through) {
            self.marks.pop_front();
        }
        through
    }

    /// Where the members are that lately came nearer.
    fn catching_up(&mut self, now: Instant, members: BTreeMap<NodeId, u64>) -> Vec<u64> {
        let before = std::mem::take(&mut self.members);
        let moved_at = |node: &NodeId, has| match before.get(node) {
            Some((had, at)) if *had == has => *at,
            Some(_) | None => now,
        };
        self.members = members.into_iter().map(|(node, has)| (node, (has, moved_at(&node, has)))).collect();
        self.members.values().filter(|(_, at)| now - *at < MEMBER_TIMEOUT).map(|(has, _)| *has).collect()
    }
}

/// Purges the log of this node for as long as its Raft runs.
pub(crate) async fn run(core: Arc<Core>, time: Duration, bytes_max: u64, free_bytes: FreeBytes) {
    let mut metrics = core.raft.data_metrics();
    let mut kept = Kept::new(time, bytes_max, mark(&core));
    let mut purged = 0;
    while core.raft.metrics().borrow().running_state.is_ok() {
        metrics.borrow_and_update();
        let through = kept.purge_through(look(&core, free_bytes()));
        if through > purged {
            if core.raft.trigger().purge_log(through).await.is_err() {
                return;
            }
            purged = through;
        }
        if let Ok(Err(_)) = timeout(INTERVAL, metrics.changed()).await {
            return;
        }
    }
}

fn mark(core: &Core) -> Mark {
    let last_index = core.log.last().map_or(0, |id| id.index);
    Mark { at: Instant::now(), last_index, bytes: core.log.bytes() }
}

fn look(core: &Core, free_bytes: u64) -> Look {
    // A copy: Raft waits for as long as its metrics are borrowed, and locks are taken below.
    let raft = core.raft.metrics().borrow().clone();
    let index = |id: &Option<openraft::LogId<u64>>| id.map_or(0, |id| id.index);
    Look {
        mark: mark(core),
        snapshot_index: index(&raft.snapshot).min(core.state.snapshots().signed_index()),
        members: raft.replication.iter().flatten().map(|(node, id)| (NodeId(*node), index(id))).collect(),
        transfers: core.transfers.lock().values().copied().collect(),
        free_bytes,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    /// A log of one byte an entry, with a snapshot of all of it, an hour after the last look.
    fn look(at: Instant, last_index: u64, members: &[(u64, u64)], transfers: &[u64]) -> Look {
        Look {
            mark: Mark { at, last_index, bytes: last_index },
            snapshot_index: last_index,
            members: members.iter().map(|(node, has)| (NodeId(*node), *has)).collect(),
            transfers: transfers.to_vec(),
            free_bytes: u64::MAX,
        }
    }

    fn kept(start: Instant) -> Kept {
        Kept::new(HOUR * 10, 1000, Mark { at: start, last_index: 0, bytes: 0 })
    }

    #[test]
    fn what_is_young_and_little_is_kept_for_whoever_was_away() {
        let start = Instant::now();
        let mut log = kept(start);
        // 50 entries an hour: by age.
        let purged: Vec<_> = (1..=14)
            .map(|hour: u32| log.purge_through(look(start + HOUR * hour, u64::from(hour) * 50, &[], &[])))
            .collect();
        assert_eq!(purged, [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 50, 100, 150, 200]);
        // 500 an hour: by size.
        let mut log = kept(start);
        let purged: Vec<_> = (1..=5)
            .map(|hour: u32| log.purge_through(look(start + HOUR * hour, u64::from(hour) * 500, &[], &[])))
            .collect();
        assert_eq!(purged, [0, 0, 500, 1000, 1500]);
    }

    #[test]
    fn with_little_room_nothing_more_is_kept_for_a_member_that_is_behind() {
        let start = Instant::now();
        let mut log = kept(start);
        let behind = |hours: u32| look(start + HOUR * hours, u64::from(hours) * 1500, &[(3, u64::from(hours))], &[]);
        assert_eq!([behind(1), behind(2)].map(|look| log.purge_through(look)), [0, 2]);
        assert_eq!(log.purge_through(Look { free_bytes: 1 << 20, ..behind(3) }), 3000);
    }

    #[test]
    fn a_transfer_that_is_given_up_ends_no_other() {
        let transfers = Transfers::default();
        let (given_up, next) = (transfers.begin(5), transfers.begin(9));
        drop(given_up);
        let after = transfers.begin(12);
        assert_eq!(transfers.lock().values().copied().collect::<Vec<_>>(), [9, 12]);
        drop((next, after));
        assert!(transfers.lock().is_empty());
    }

    #[test]
    fn nothing_is_purged_that_follows_a_snapshot_under_way_or_that_a_member_is_catching_up_with() {
        let start = Instant::now();
        let second = Duration::from_secs(1);
        let mut log = kept(start);
        assert_eq!(log.purge_through(look(start, 300, &[(2, 300), (3, 10)], &[300])), 0);
        assert_eq!(log.purge_through(look(start + HOUR / 2, 1500, &[(2, 1500), (3, 10)], &[300])), 300);
        assert_eq!(log.purge_through(look(start + HOUR, 4000, &[(2, 4000), (3, 10)], &[300])), 300);
        // It has arrived, and the rest comes by log.
        assert_eq!(log.purge_through(look(start + HOUR + second, 5000, &[(2, 5000), (3, 300)], &[])), 300);
        assert_eq!(log.purge_through(look(start + HOUR + second * 2, 6000, &[(2, 6000), (3, 2500)], &[])), 2500);
        // It went away again, or is so slow that it will never have enough.
        let gone = start + HOUR * 2;
        assert_eq!(log.purge_through(look(gone, 7000, &[(2, 7000), (3, 2500)], &[])), 6000);
        assert_eq!(log.purge_through(look(gone + second, 30_000, &[(2, 30_000), (3, 2600)], &[])), 7000);
    }
}
