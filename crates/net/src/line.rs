//! Paces the shards that this node sends to one peer and fetches from it (`docs/dev/design/lines.md`).
//!
//! Each priority has a lane in each direction. Its transfers take turns, and together keep one window of bytes in flight.
//! The window shrinks when its pieces wait on the way. So the queues of routers stay short enough for Raft, and work that tolerates
//! less delay gives way to the rest, also to that of other nodes.

mod window;

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use strongroom_types::{Priority, limits};
use tokio::sync::{Notify, Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep_until, timeout};

use window::{Piece, Window};

/// Calls of one lane that are under way at once. As many as a gateway has chunks, so that calls to a disk that hangs hold up
/// none to the others of its node.
const CALLS_MAX: usize = limits::GATEWAY_CHUNKS_IN_FLIGHT + limits::GATEWAY_LATE_CHUNKS;
/// A transfer that waits for its turn looks this often whether those before it move.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// A connection that loses a packet, or is new, may be quiet for so many round trips.
const QUIET_TRIPS: u32 = 4;
const QUIET_MAX: Duration = Duration::from_secs(2);
/// The idle round trip is the shortest that was seen, plus a millisecond for each minute since: a route can get longer.
const IDLE_AGEING: u32 = 60_000;
/// It never counts as longer, or a line that is full for days would fill its own queue.
const IDLE_TRIP_MAX: Duration = Duration::from_millis(200);
/// Less delay than this may be a busy processor's.
const QUEUE_MIN: Duration = Duration::from_millis(15);
/// A line is full once it has held transfers back for this long, and until it has not for as long.
const FULL_AFTER: Duration = Duration::from_secs(5);

/// Is told until when a transfer counts as moving.
pub type TransferKeepAlive<'a> = &'a (dyn Fn(Instant) + Sync);

/// Microseconds on a clock of this process, wrapping around. Two nodes' stamps differ by an unknown offset.
#[must_use]
pub fn clock_micros() -> u32 {
    static ZERO: LazyLock<Instant> = LazyLock::new(Instant::now);
    u32::try_from(ZERO.elapsed().as_micros() % (1 << 32)).expect("32 bits are left")
}

/// The way to one peer.
pub struct Line {
    /// By direction, then by priority.
    lanes: [[Lane; Priority::ALL.len()]; 2],
    carried_bytes: [AtomicU64; 2],
    seen: Mutex<Seen>,
}

/// What this node's own calls to a peer have shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LineState {
    pub sent_bytes: u64,
    pub received_bytes: u64,
    /// Of the last few pings.
    pub round_trip: Option<Duration>,
    pub idle_round_trip: Option<Duration>,
    pub is_full: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    Out,
    In,
}

struct Lane {
    calls: Semaphore,
    /// One permit, for the transfer whose pieces go next.
    turn: Semaphore,
    window: Mutex<Window>,
    has_room: Notify,
}

#[derive(Default)]
struct Seen {
    round_trip: Option<Duration>,
    shortest: Option<(Duration, Instant)>,
    moved_at: Option<Instant>,
    /// By how much a stamp of the peer is behind ours when it has come without waiting.
    idle_lag: Option<u32>,
    /// The first and the last time of the latest stretch in which transfers were held back.
    full: Option<(Instant, Instant)>,
}

impl Line {
    pub(crate) fn new() -> Self {
        let lane = |priority| Lane {
            calls: Semaphore::new(CALLS_MAX),
            turn: Semaphore::new(1),
            window: Mutex::new(Window::new(priority)),
            has_room: Notify::new(),
        };
        Self {
            lanes: [(); 2].map(|()| Priority::ALL.map(lane)),
            carried_bytes: Default::default(),
            seen: Mutex::default(),
        }
    }

    #[must_use]
    pub fn state(&self) -> LineState {
        let [sent_bytes, received_bytes] = self.carried_bytes.each_ref().map(|bytes| bytes.load(Ordering::Relaxed));
        let seen = lock(&self.seen);
        let is_full = seen.full.is_some_and(|(first, last)| last - first >= FULL_AFTER && last.elapsed() < FULL_AFTER);
        LineState {
            sent_bytes,
            received_bytes,
            round_trip: seen.round_trip,
            idle_round_trip: seen.idle_round_trip(),
            is_full,
        }
    }

    /// Pings also go over an idle line, so they tell what no queue looks like.
    pub fn record_ping_round_trip(&self, took: Duration, their_stamp: Option<u32>) {
        let mut seen = lock(&self.seen);
        seen.round_trip = Some(seen.round_trip.map_or(took, |before| (before * 3 + took) / 4));
        let queue = took - seen.update_idle_round_trip(took);
        if let Some(stamp) = their_stamp {
            seen.estimate_inbound_delay(queue, stamp);
        }
    }

    /// Whether the peer has taken or given bytes of a shard since then.
    #[must_use]
    pub fn has_transferred_since(&self, then: Instant) -> bool {
        lock(&self.seen).moved_at > Some(then)
    }

    /// Whether shards of upload streams have moved to the peer since then.
    #[must_use]
    pub fn has_uploaded_since(&self, then: Instant) -> bool {
        lock(&self.lanes[Direction::Out as usize][Priority::Foreground as usize].window).rests_until() > then
    }

    /// Whether the latest pings have waited on their way.
    #[must_use]
    pub fn has_queueing_delay(&self) -> bool {
        let seen = lock(&self.seen);
        seen.round_trip > seen.idle_round_trip().map(|idle| idle + QUEUE_MIN)
    }

    /// Leaves the line to the first chunks of reads for a while, whichever node fetches them.
    pub fn yield_to_first_chunks(&self, during: Duration) {
        self.lanes.iter().flatten().for_each(|lane| lock(&lane.window).yield_to_first_chunks(during));
    }

    /// Lets background work insist against other people's traffic for a while. All nodes must end the turn together: a lane
    /// that went on would keep a queue which the others take for foreign, and it would never get short again.
    pub fn start_background_turn(&self, during: Duration) {
        self.lanes
            .iter()
            .for_each(|lanes| lock(&lanes[Priority::Background as usize].window).start_background_turn(during));
    }

    /// For how long silence means nothing on this line.
    #[must_use]
    pub fn tolerated_silence(&self) -> Duration {
        (lock(&self.seen).round_trip.unwrap_or_default() * QUIET_TRIPS).min(QUIET_MAX)
    }

    pub(crate) fn begin_transfer<'a>(
        &'a self,
        direction: Direction,
        priority: Priority,
        moving: TransferKeepAlive<'a>,
    ) -> Flight<'a> {
        let lane = &self.lanes[direction as usize][priority as usize];
        Flight { line: self, lane, direction, moving, pieces: Mutex::default() }
    }
}

impl Seen {
    fn idle_round_trip(&self) -> Option<Duration> {
        self.shortest.map(|(trip, at)| trip + at.elapsed() / IDLE_AGEING)
    }

    /// Returns the idle round trip.
    fn update_idle_round_trip(&mut self, trip: Duration) -> Duration {
        let idle = self.idle_round_trip().map_or(trip, |idle| idle.min(trip));
        self.shortest = Some((idle, Instant::now()));
        idle.min(IDLE_TRIP_MAX)
    }

    /// The part of a round trip's `queue` that was on the way here. A queue in one direction must not slow the other.
    ///
    /// That part is between nothing and all. Keeping to these bounds also follows a clock that drifts or starts again.
    fn estimate_inbound_delay(&mut self, queue: Duration, their_stamp: u32) -> Duration {
        let lag = clock_micros().wrapping_sub(their_stamp);
        let all = i32::try_from(queue.as_micros()).unwrap_or(i32::MAX);
        let inward =
            self.idle_lag.map_or(all / 2, |idle| lag.wrapping_sub(idle).cast_signed().clamp(0, all)).unsigned_abs();
        self.idle_lag = Some(lag.wrapping_sub(inward));
        Duration::from_micros(inward.into())
    }

    fn record_line_full(&mut self) {
        let going_on = self.full.filter(|(_, last)| last.elapsed() < FULL_AFTER);
        let now = Instant::now();
        self.full = Some((going_on.map_or(now, |(first, _)| first), now));
    }
}

/// One transfer in its lane. Dropping it frees its part of the window.
pub(crate) struct Flight<'a> {
    line: &'a Line,
    lane: &'a Lane,
    direction: Direction,
    moving: TransferKeepAlive<'a>,
    /// Those under way, oldest first.
    pieces: Mutex<VecDeque<Piece>>,
}

impl<'a> Flight<'a> {
    /// Waits until the lane may have another call.
    pub(crate) async fn acquire_call_permit(&self) -> SemaphorePermit<'a> {
        let admission =
            self.wait_with_keep_alive(self.lane.calls.acquire()).await.expect("the semaphore is never closed");
        (self.moving)(Instant::now() + self.line.tolerated_silence());
        admission
    }

    /// Waits until all earlier transfers have their last piece under way.
    pub(crate) async fn wait_for_turn(&self) -> SemaphorePermit<'a> {
        self.wait_with_keep_alive(self.lane.turn.acquire()).await.expect("the semaphore is never closed")
    }

    /// Waits until a piece may go, and returns its length. The caller has the turn.
    pub(crate) async fn wait_to_send_next_piece(&self, left_bytes: usize) -> usize {
        let next = async {
            loop {
                let rests_until = lock(&self.lane.window).rests_until();
                if rests_until > Instant::now() {
                    sleep_until(rests_until).await;
                }
                if let Some(piece) = lock(&self.lane.window).reserve_next_piece(left_bytes) {
                    return piece;
                }
                self.lane.has_room.notified().await;
            }
        };
        let piece = self.wait_with_keep_alive(next).await;
        lock(&self.pieces).push_back(piece);
        piece.bytes
    }

    /// Notes that so many more bytes have reached their end of the line, with the peer's [`clock_micros`] of when it had them.
    pub(crate) fn record_arrived_bytes(&self, mut bytes: usize, their_stamp: u32) {
        self.line.carried_bytes[self.direction as usize].fetch_add(bytes as u64, Ordering::Relaxed);
        let mut pieces = lock(&self.pieces);
        let mut window = lock(&self.lane.window);
        let mut seen = lock(&self.line.seen);
        seen.moved_at = Some(Instant::now());
        window.record_progress();
        while let Some(piece) = pieces.front_mut() {
            let part = bytes.min(piece.missing_bytes);
            (piece.missing_bytes, bytes) = (piece.missing_bytes - part, bytes - part);
            let Some(piece) = pieces.pop_front_if(|piece| piece.missing_bytes == 0) else { break };
            let trip = piece.sent_at.elapsed();
            let both = trip - seen.update_idle_round_trip(trip);
            let inward = seen.estimate_inbound_delay(both, their_stamp);
            if window
                .adjust_on_piece_arrival(piece, if self.direction == Direction::In { inward } else { both - inward })
            {
                seen.record_line_full();
            }
            self.lane.has_room.notify_one();
        }
        drop((pieces, window, seen));
        self.extend_keep_alive();
    }

    /// A transfer that waits counts as moving for as long as its lane does.
    async fn wait_with_keep_alive<T>(&self, waiting: impl Future<Output = T>) -> T {
        let mut waiting = std::pin::pin!(waiting);
        loop {
            let done = timeout(LOOK_EVERY, &mut waiting).await;
            self.extend_keep_alive();
            if let Ok(done) = done {
                return done;
            }
        }
    }

    fn extend_keep_alive(&self) {
        let moves_until = lock(&self.lane.window).rests_until();
        (self.moving)(moves_until + self.line.tolerated_silence());
    }
}

impl Drop for Flight<'_> {
    fn drop(&mut self) {
        for piece in lock(&self.pieces).drain(..) {
            lock(&self.lane.window).abandon_piece(piece);
            self.lane.has_room.notify_one();
        }
    }
}

fn lock<T>(state: &Mutex<T>) -> MutexGuard<'_, T> {
    // Each state is consistent after every operation, so a poisoned lock is safe to use.
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests;
