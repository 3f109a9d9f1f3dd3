//! Log retention: decides which entries to keep although a snapshot covers them. A lagging member catches up from the
//! log, which costs only the entries that it missed. A snapshot costs the whole state, and the entries committed during
//! its transfer must still be in the log afterwards. Otherwise a lagging node never catches up on a busy cluster.
//!
//! ```text
//!  ──────── purged ───────┬─────────────── kept ──────────────────────────────▶ last
//!                         └ the least of: the signed snapshot · the age or size limit · a lagging member's position
//! ```
//!
//! openraft would keep a fixed number of entries and ignore snapshots in transfer, so it purges only on request.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use openraft::rt::WatchReceiver;
use strongroom_types::{NodeId, limits};
use tokio::time::{Instant, timeout};

use crate::{config::FreeBytes, core::Core, raft::LogId};

/// Polling interval while Raft's metrics do not change.
const INTERVAL: Duration = Duration::from_secs(1);
/// Resolution of the age and size limits: a mark is taken at every 1/64 of either.
const MARKS: u32 = 64;
const MARKS_U64: u64 = 64;
/// A member that makes no progress for this long counts as offline, and no extra entries are kept for it.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(60);
/// Entries for a lagging member are kept up to this multiple of the size limit. A member that is slower than the log
/// grows would never catch up.
const HELD_TIMES: u64 = 8;

/// The log's last index and byte count at one moment.
#[derive(Clone, Copy, Debug)]
struct Mark {
    at: Instant,
    last_index: u64,
    bytes: u64,
}

/// The retention limits of the log, and the history needed to apply them.
struct Kept {
    time: Duration,
    bytes_max: u64,
    /// Oldest first, starting at the newest mark that is purged; never empty.
    marks: VecDeque<Mark>,
    /// Each member's last replicated index, and when it last changed.
    members: BTreeMap<NodeId, (u64, Instant)>,
}

/// The current state of the log and its members.
struct Look {
    mark: Mark,
    snapshot_index: u64,
    /// Last entry that each member has.
    members: BTreeMap<NodeId, u64>,
    /// Last entry of each snapshot in transfer.
    transfers: Vec<u64>,
    free_bytes: u64,
}

impl Kept {
    fn new(time: Duration, bytes_max: u64, start: Mark) -> Self {
        // Entries from before startup have no marks, so they count as new, with their full size.
        Self { time, bytes_max, marks: VecDeque::from([Mark { bytes: 0, ..start }]), members: BTreeMap::new() }
    }

    /// The index up to which the log may be purged now.
    fn update_purgeable_index(&mut self, look: Look) -> u64 {
        let Look { mark: now, snapshot_index, members, transfers, free_bytes } = look;
        let newest = self.marks.back().expect("never empty");
        let is_time = now.at - newest.at >= self.time / MARKS || now.bytes - newest.bytes >= self.bytes_max / MARKS_U64;
        if is_time && now.last_index > newest.last_index {
            self.marks.push_back(now);
        }
        let needed = transfers.into_iter().chain(self.update_and_list_progressing_indexes(now.at, members)).min();
        let size = now.bytes - self.marks[0].bytes;
        // Do not fill this node's disk for one lagging member.
        let has_room = free_bytes >= limits::METADATA_ROOM_FOR_UPLOADS;
        let may_hold = has_room && size < self.bytes_max.saturating_mul(HELD_TIMES);
        let needed = if may_hold { needed } else { None };

        let is_over = |mark: &&Mark| now.at - mark.at >= self.time || now.bytes - mark.bytes >= self.bytes_max;
        let over = self.marks.iter().take_while(is_over).last().map_or(0, |mark| mark.last_index);
        let through = over.min(snapshot_index).min(needed.unwrap_or(u64::MAX));
        // The newest mark that is purged is where the kept part begins.
        while self.marks.get(1).is_some_and(|next| next.last_index <= through) {
            self.marks.pop_front();
        }
        through
    }

    /// The replicated indexes of the members that made progress recently.
    fn update_and_list_progressing_indexes(&mut self, now: Instant, members: BTreeMap<NodeId, u64>) -> Vec<u64> {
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
pub(crate) async fn run_log_purger(core: Arc<Core>, time: Duration, bytes_max: u64, free_bytes: FreeBytes) {
    let mut metrics = core.raft.data_metrics();
    let mut kept = Kept::new(time, bytes_max, current_log_position(&core));
    let mut purged = 0;
    while core.raft.metrics().borrow_watched().running_state.is_ok() {
        metrics.borrow_and_update();
        let through = kept.update_purgeable_index(current_purge_inputs(&core, free_bytes()));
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

fn current_log_position(core: &Core) -> Mark {
    let last_index = core.log.last_log_id().map_or(0, |id| id.index);
    Mark { at: Instant::now(), last_index, bytes: core.log.opening_size_plus_appended_bytes() }
}

fn current_purge_inputs(core: &Core, free_bytes: u64) -> Look {
    // Clone: Raft blocks while its metrics are borrowed, and the code below takes locks.
    let raft = core.raft.metrics().borrow_watched().clone();
    let index = |id: &Option<LogId>| id.map_or(0, |id| id.index);
    Look {
        mark: current_log_position(core),
        snapshot_index: index(&raft.snapshot).min(core.state.snapshots().signed_index()),
        members: raft.replication.iter().flatten().map(|(node, id)| (NodeId(*node), index(id))).collect(),
        transfers: core.transfers.lock().values().copied().collect(),
        free_bytes,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transfers::Transfers;

    const HOUR: Duration = Duration::from_secs(3600);

    /// A log of one byte per entry, with a snapshot of all of it.
    fn purge_inputs(at: Instant, last_index: u64, members: &[(u64, u64)], transfers: &[u64]) -> Look {
        Look {
            mark: Mark { at, last_index, bytes: last_index },
            snapshot_index: last_index,
            members: members.iter().map(|(node, has)| (NodeId(*node), *has)).collect(),
            transfers: transfers.to_vec(),
            free_bytes: u64::MAX,
        }
    }

    fn new_purge_tracker(start: Instant) -> Kept {
        Kept::new(HOUR * 10, 1000, Mark { at: start, last_index: 0, bytes: 0 })
    }

    #[test]
    fn what_is_young_and_little_is_kept_for_whoever_was_away() {
        let start = Instant::now();
        let mut log = new_purge_tracker(start);
        // 50 entries an hour: by age.
        let purged: Vec<_> = (1..=14)
            .map(|hour: u32| {
                log.update_purgeable_index(purge_inputs(start + HOUR * hour, u64::from(hour) * 50, &[], &[]))
            })
            .collect();
        assert_eq!(purged, [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 50, 100, 150, 200]);
        // 500 an hour: by size.
        let mut log = new_purge_tracker(start);
        let purged: Vec<_> = (1..=5)
            .map(|hour: u32| {
                log.update_purgeable_index(purge_inputs(start + HOUR * hour, u64::from(hour) * 500, &[], &[]))
            })
            .collect();
        assert_eq!(purged, [0, 0, 500, 1000, 1500]);
    }

    #[test]
    fn with_little_room_nothing_more_is_kept_for_a_member_that_is_behind() {
        let start = Instant::now();
        let mut log = new_purge_tracker(start);
        let behind =
            |hours: u32| purge_inputs(start + HOUR * hours, u64::from(hours) * 1500, &[(3, u64::from(hours))], &[]);
        assert_eq!([behind(1), behind(2)].map(|look| log.update_purgeable_index(look)), [0, 2]);
        assert_eq!(log.update_purgeable_index(Look { free_bytes: 1 << 20, ..behind(3) }), 3000);
    }

    #[test]
    fn a_transfer_that_is_given_up_ends_no_other() {
        let transfers = Transfers::default();
        let given_up = transfers.register_transfer(5);
        let next = transfers.register_transfer(9);
        drop(given_up);
        let after = transfers.register_transfer(12);
        assert_eq!(transfers.lock().values().copied().collect::<Vec<_>>(), [9, 12]);
        drop((next, after));
        assert!(transfers.lock().is_empty());
    }

    #[test]
    fn nothing_is_purged_that_follows_a_snapshot_under_way_or_that_a_member_is_catching_up_with() {
        let start = Instant::now();
        let second = Duration::from_secs(1);
        let mut log = new_purge_tracker(start);
        assert_eq!(log.update_purgeable_index(purge_inputs(start, 300, &[(2, 300), (3, 10)], &[300])), 0);
        assert_eq!(
            log.update_purgeable_index(purge_inputs(start + HOUR / 2, 1500, &[(2, 1500), (3, 10)], &[300])),
            300
        );
        assert_eq!(log.update_purgeable_index(purge_inputs(start + HOUR, 4000, &[(2, 4000), (3, 10)], &[300])), 300);
        // The snapshot has arrived, and the rest comes by log.
        assert_eq!(
            log.update_purgeable_index(purge_inputs(start + HOUR + second, 5000, &[(2, 5000), (3, 300)], &[])),
            300
        );
        assert_eq!(
            log.update_purgeable_index(purge_inputs(start + HOUR + second * 2, 6000, &[(2, 6000), (3, 2500)], &[])),
            2500
        );
        // The member is offline again, or too slow ever to catch up.
        let gone = start + HOUR * 2;
        assert_eq!(log.update_purgeable_index(purge_inputs(gone, 7000, &[(2, 7000), (3, 2500)], &[])), 6000);
        assert_eq!(
            log.update_purgeable_index(purge_inputs(gone + second, 30_000, &[(2, 30_000), (3, 2600)], &[])),
            7000
        );
    }
}
