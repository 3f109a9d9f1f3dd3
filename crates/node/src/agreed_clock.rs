//! The time that a node uses: its machine's clock while that is near the median of the voters' clocks, else the median.
//!
//! Each clock is stored as its *origin*: the time it showed when this machine booted. The boot clock cannot be set, so
//! a jump of the local wall clock shows in the next reading, and the voters' time keeps running while they are
//! unreachable.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use strongroom_types::{Clock, NodeId, UnixMillis};

use crate::heartbeats::REACHABLE_MS;

/// A clock further than this from the voters' time is skewed. A ping measures the offset to within half a second.
pub const OFFSET_MS_MAX: u64 = 5000;
/// A node that has just started treats the time as unknown while the missing voters could move the median by more than
/// this.
const DOUBT_MS_MAX: u64 = 5 * 60 * 1000;

pub(crate) struct AgreedClock {
    machine: Arc<dyn Clock>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    heard: BTreeMap<NodeId, Heard>,
    /// The origin of the voters' time; none until it is first known.
    agreed: Option<i64>,
    hears_majority: bool,
    /// A time that is certainly in the past.
    passed: UnixMillis,
}

struct Heard {
    at_ms: i64,
    origin: i64,
    /// The origin of the voters' time, according to that node.
    agreed: Option<i64>,
}

/// The clock for checking certificates. A wrong time here must never cut the node off from the voters, whose clocks
/// would correct it.
pub(crate) struct ForCertificates(pub(crate) Arc<AgreedClock>);

impl AgreedClock {
    pub(crate) fn new(machine: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self { machine, state: Mutex::default() })
    }

    pub(crate) fn machine_wall_time(&self) -> UnixMillis {
        self.machine.wall()
    }

    /// Records a node's wall clock and its reported offset from the voters' time, from the answer to a ping sent at
    /// boot time `asked_at_ms`.
    pub(crate) fn record_peer_reading(
        &self,
        node: NodeId,
        (wall_unix_ms, offset_ms): (Option<i64>, Option<i64>),
        asked_at_ms: i64,
    ) {
        let at_ms = self.boottime_ms();
        // After a slow round trip, such as when this process was paused, it is unknown when the peer read its clock.
        if let Some(wall) = wall_unix_ms
            && at_ms - asked_at_ms <= REACHABLE_MS
        {
            let origin = wall.saturating_sub(asked_at_ms.midpoint(at_ms));
            self.lock()
                .heard
                .insert(node, Heard { at_ms, origin, agreed: offset_ms.map(|ms| origin.saturating_sub(ms)) });
        }
    }

    /// Updates the agreed time from the voters' recent readings.
    pub(crate) fn update_agreed_time(&self, voters: &[NodeId], passed: UnixMillis) {
        let now_ms = self.boottime_ms();
        let own = self.wall_time_at_boot_ms();
        let mut state = self.lock();
        let heard = voters.iter().filter_map(|voter| state.heard.get(voter));
        let heard = heard.filter(|heard| now_ms - heard.at_ms <= REACHABLE_MS);
        // A voter that kept running still knows the agreed time from before another voter went missing.
        let told = heard.clone().find_map(|heard| heard.agreed);
        let mut origins: Vec<_> = heard.map(|heard| heard.origin).collect();
        origins.sort_unstable();
        let middle = voters.len() / 2;
        (state.hears_majority, state.passed) = (origins.len() > middle, passed);
        if state.hears_majority {
            // The median lies between these, whatever the missing voters' clocks show.
            let low = origins[origins.len() - 1 - middle];
            let high = origins[middle];
            let before = state.agreed.or(told).or_else(|| (low.abs_diff(high) <= DOUBT_MS_MAX).then_some(own));
            state.agreed = before.map(|origin| origin.clamp(low, high));
        }
    }

    /// How far this machine's clock is ahead of the voters' time; none while that is unknown.
    pub(crate) fn offset_ms(&self) -> Option<i64> {
        self.lock().agreed.map(|agreed| self.wall_time_at_boot_ms().saturating_sub(agreed))
    }

    pub(crate) fn is_offset_too_large(&self) -> bool {
        self.offset_ms().is_some_and(|offset_ms| offset_ms.unsigned_abs() > OFFSET_MS_MAX)
    }

    /// See [`ForCertificates`].
    pub(crate) fn time_for_certificates(&self) -> UnixMillis {
        let agreed = self.wall();
        let state = self.lock();
        if state.hears_majority { agreed } else { self.machine.wall() }.max(state.passed)
    }

    fn wall_time_at_boot_ms(&self) -> i64 {
        self.machine.wall().0.saturating_sub(self.boottime_ms())
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Clock for AgreedClock {
    fn wall(&self) -> UnixMillis {
        let agreed = self.lock().agreed.map(|origin| UnixMillis(origin).plus_ms(self.boottime_ms()));
        let own = self.machine.wall();
        agreed.filter(|agreed| agreed.0.abs_diff(own.0) > OFFSET_MS_MAX).unwrap_or(own)
    }

    fn boottime_ms(&self) -> i64 {
        self.machine.boottime_ms()
    }

    fn boot_id(&self) -> [u8; 16] {
        self.machine.boot_id()
    }

    fn is_confirmed(&self) -> bool {
        self.lock().agreed.is_some()
    }
}

impl Clock for ForCertificates {
    fn wall(&self) -> UnixMillis {
        self.0.time_for_certificates()
    }

    fn boottime_ms(&self) -> i64 {
        self.0.boottime_ms()
    }

    fn boot_id(&self) -> [u8; 16] {
        self.0.boot_id()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

    use super::*;

    const YEAR: i64 = 365 * 86_400_000;
    const START: i64 = 50 * YEAR;

    #[derive(Default)]
    struct Machine {
        up_ms: AtomicI64,
        off_ms: AtomicI64,
    }

    impl Clock for Machine {
        fn wall(&self) -> UnixMillis {
            UnixMillis(START + self.boottime_ms() + self.off_ms.load(Relaxed))
        }

        fn boottime_ms(&self) -> i64 {
            self.up_ms.load(Relaxed)
        }

        fn boot_id(&self) -> [u8; 16] {
            [0; 16]
        }
    }

    /// Each round lists the clock errors of the voters that answer, the local one first. Returns the errors of the time
    /// for records and of the time for certificates.
    fn clock_errors_after_rounds(voters: u64, rounds: &[&[i64]]) -> (Option<i64>, i64) {
        let machine = Arc::new(Machine::default());
        let clock = AgreedClock::new(Arc::clone(&machine) as _);
        let voters = Vec::from_iter((1..=voters).map(NodeId));
        for errors in rounds {
            machine.up_ms.fetch_add(60_000, Relaxed);
            machine.off_ms.store(errors[0], Relaxed);
            let up_ms = machine.boottime_ms();
            voters
                .iter()
                .zip(*errors)
                .for_each(|(voter, off)| clock.record_peer_reading(*voter, (Some(START + up_ms + off), None), up_ms));
            clock.update_agreed_time(&voters, UnixMillis(START + up_ms - 9));
        }
        let error = |time: UnixMillis| time.0 - START - machine.boottime_ms();
        (clock.is_confirmed().then(|| error(clock.wall())), error(clock.time_for_certificates()))
    }

    #[test]
    fn a_node_goes_by_most_voters_and_no_minority_moves_its_time() {
        assert_eq!(clock_errors_after_rounds(3, &[&[900, 0, 0]]), (Some(900), 900), "its own clock is near enough");
        assert_eq!(clock_errors_after_rounds(3, &[&[YEAR, 0, 0]]), (Some(0), 0));
        assert_eq!(clock_errors_after_rounds(5, &[&[YEAR, YEAR, 0, 0, 0]]), (Some(0), 0));
        assert_eq!(clock_errors_after_rounds(3, &[&[-YEAR, 0, YEAR]]), (Some(0), 0), "no two agree");
        for two in [[0, YEAR], [YEAR, 0], [0, -YEAR], [-YEAR, 0]] {
            assert_eq!(clock_errors_after_rounds(3, &[&[0, 0, 0], &two]), (Some(0), 0), "it remembers the time");
            assert_eq!(clock_errors_after_rounds(3, &[&two]).0, None, "it has just started");
        }
        assert_eq!(clock_errors_after_rounds(3, &[&[0, 0, 0], &[YEAR, YEAR]]), (Some(YEAR), YEAR));
        assert_eq!(clock_errors_after_rounds(1, &[&[YEAR], &[0]]), (Some(0), 0));
    }

    #[test]
    fn a_node_that_starts_while_a_voter_is_missing_learns_the_time_from_one_that_knows_it() {
        for (own, other) in [(240_000, 0), (YEAR, 0), (0, YEAR)] {
            let machine = Arc::new(Machine { off_ms: own.into(), ..Machine::default() });
            let clock = AgreedClock::new(machine);
            let voters = [1, 2, 3].map(NodeId);
            clock.record_peer_reading(voters[0], (Some(START + own), None), 0);
            clock.record_peer_reading(voters[1], (Some(START + other), Some(other)), 0);
            clock.update_agreed_time(&voters, UnixMillis(0));
            assert_eq!((clock.wall(), clock.offset_ms()), (UnixMillis(START), Some(own)));
        }
    }

    #[test]
    fn a_node_alone_can_connect_once_its_clock_is_right_or_only_behind() {
        assert_eq!(clock_errors_after_rounds(3, &[&[YEAR, YEAR, YEAR], &[0]]), (Some(YEAR), 0));
        assert_eq!(clock_errors_after_rounds(3, &[&[-30 * YEAR]]), (None, -9));
    }
}
