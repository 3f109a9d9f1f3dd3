//! How many bytes a lane keeps in flight.
//!
//! Once in each round trip, the window goes half of the way to the size at which the queue would be the tolerated one.
//! It also gains a little, more in proportion if it is small, so that lanes which share a line end with equal windows.

use std::time::Duration;

use strongroom_types::Priority;
use tokio::time::Instant;

/// What TCP carries in a packet, and what a piece needs of that for its count and its TLS record.
const PACKET_BYTES: usize = 1448;
const FRAMING_BYTES: usize = 30;
/// A window is not cut into smaller pieces, which would spend the line on acknowledgements.
const PIECE_BYTES_MIN: usize = 3 * PACKET_BYTES;
/// Nor into more than two of less than this. Each piece costs the line about 160 bytes.
const PIECE_BYTES_USUAL: usize = 8 * PACKET_BYTES;
/// A piece is what the lane carries in this time. Longer bursts would let a large window push the small ones aside.
const PIECE_TAKES: Duration = Duration::from_millis(3);
/// A window of less than a piece is kept by resting between pieces.
const BYTES_MIN: usize = 512;
/// Enough for 5 Gbit/s at 25 ms.
const BYTES_MAX: usize = 16 << 20;
const REST_MAX: Duration = Duration::from_secs(2);
/// A lane that has had next to nothing in so many rounds takes the queue for other people's, which never gives way.
const SQUEEZED_ROUNDS_MAX: u32 = 20;
/// While it gives way to a reader, so many rounds count as one. Readers may follow each other for hours.
const GIVING_WAY_ROUNDS: u32 = 5;
/// It then tolerates so much more, and tries again without that after a while.
const INSISTS_BY: Duration = Duration::from_millis(120);
const INSISTS_FOR: Duration = Duration::from_secs(60);
/// Repair takes a shorter queue for that of our own uploads and reads, and goes on giving way to it.
const FOREIGN_QUEUE_MIN: Duration = Duration::from_millis(70);
/// After so long without an arrival, the window says nothing about the line any more.
const STALE_AFTER: Duration = Duration::from_secs(3);

pub(super) struct Window {
    priority: Priority,
    last_trip: Duration,
    squeezed_rounds: u32,
    insists_until: Instant,
    /// Background work insists only until then.
    turn_ends: Instant,
    gives_way_until: Instant,
    bytes: usize,
    flying_bytes: usize,
    /// The last arrival, or the end of the rest that follows it.
    rests_until: Instant,
    round: Round,
}

/// Lasts until a piece arrives that was sent in it.
struct Round {
    began: Instant,
    /// A busy processor delays some pieces, and a queue delays them all.
    shortest_queue: Duration,
    /// Whether more waited than the window let through.
    was_filled: bool,
}

#[derive(Clone, Copy)]
pub(super) struct Piece {
    pub(super) bytes: usize,
    pub(super) missing_bytes: usize,
    pub(super) sent_at: Instant,
}

impl Window {
    pub(super) fn new(priority: Priority) -> Self {
        Self {
            priority,
            last_trip: Duration::ZERO,
            squeezed_rounds: 0,
            insists_until: Instant::now(),
            turn_ends: Instant::now(),
            gives_way_until: Instant::now(),
            bytes: initial_window_bytes(priority),
            flying_bytes: 0,
            rests_until: Instant::now(),
            round: Round::new(),
        }
    }

    pub(super) const fn rests_until(&self) -> Instant {
        self.rests_until
    }

    /// The next piece of a transfer, if there is room for it.
    pub(super) fn reserve_next_piece(&mut self, left_bytes: usize) -> Option<Piece> {
        if self.rests_until.elapsed() >= STALE_AFTER {
            self.bytes = self.bytes.min(initial_window_bytes(self.priority));
        }
        let pieces = usize::try_from(self.last_trip.as_millis() / PIECE_TAKES.as_millis()).unwrap_or(usize::MAX).max(2);
        let bytes = match pieces.min(self.bytes / PIECE_BYTES_MIN).min((self.bytes / PIECE_BYTES_USUAL).max(2)) {
            0 | 1 => (self.bytes + FRAMING_BYTES).next_multiple_of(PACKET_BYTES) - FRAMING_BYTES,
            pieces => self.bytes / pieces / PACKET_BYTES * PACKET_BYTES - FRAMING_BYTES,
        };
        let bytes = bytes.min(left_bytes);
        let is_filled = self.flying_bytes + bytes > self.bytes;
        self.round.was_filled |= is_filled;
        if is_filled && self.flying_bytes > 0 {
            return None;
        }
        self.flying_bytes += bytes;
        Some(Piece { bytes, missing_bytes: bytes, sent_at: Instant::now() })
    }

    pub(super) fn yield_to_first_chunks(&mut self, during: Duration) {
        if self.priority != Priority::FirstChunk {
            self.gives_way_until = Instant::now() + during;
        }
    }

    pub(super) fn start_background_turn(&mut self, during: Duration) {
        self.turn_ends = Instant::now() + during;
    }

    pub(super) fn record_progress(&mut self) {
        self.rests_until = self.rests_until.max(Instant::now());
    }

    /// Takes note of a piece that has waited for `queue` on its way. Returns whether this ends a round in which the line
    /// held the lane back.
    pub(super) fn adjust_on_piece_arrival(&mut self, piece: Piece, queue: Duration) -> bool {
        self.flying_bytes -= piece.bytes;
        self.round.shortest_queue = self.round.shortest_queue.min(queue);
        if piece.sent_at < self.round.began {
            return false;
        }
        let Round { shortest_queue, was_filled, .. } = std::mem::replace(&mut self.round, Round::new());
        let way = piece.sent_at.elapsed().saturating_sub(queue);
        let (usual, gain) = tolerated_delay_and_gain(self.priority);
        let gives_way = (self.insists_until..self.gives_way_until).contains(&Instant::now());
        let tolerated = match gives_way {
            true => usual / 2,
            false if Instant::now() < self.insists_until => usual + INSISTS_BY,
            false => usual,
        };
        self.last_trip = way + shortest_queue;
        if was_filled || shortest_queue > tolerated {
            let permille = (1_000_000 * (way + tolerated).as_micros() / self.last_trip.as_micros().max(1)).isqrt();
            // Giving way is quick and coming back is slow. That leaves gaps on the line, so it is not the rule.
            let permille_max = match gives_way {
                true if shortest_queue > usual => 500,
                true => 1050,
                false => 2000,
            };
            let kept = self.bytes * usize::try_from(permille.clamp(500, permille_max)).expect("at most 2000") / 1000;
            self.bytes = (kept + gain * self.bytes.isqrt()).clamp(BYTES_MIN, BYTES_MAX);
        }
        if self.bytes < piece.bytes {
            let rest = self.last_trip.mul_f64(piece.bytes as f64 / self.bytes as f64 - 1.0);
            self.rests_until = Instant::now() + rest.min(REST_MAX);
        }
        if self.priority <= Priority::Foreground || shortest_queue > FOREIGN_QUEUE_MIN {
            self.compete_harder_if_starved(if gives_way { 1 } else { GIVING_WAY_ROUNDS });
        } else {
            self.squeezed_rounds = 0;
        }
        was_filled && shortest_queue > usual / 2
    }

    fn compete_harder_if_starved(&mut self, weight: u32) {
        let enough_bytes = PIECE_BYTES_MIN * if self.priority == Priority::FirstChunk { 12 } else { 1 };
        let rounds = self.squeezed_rounds.saturating_add(if self.bytes < enough_bytes / 3 { weight } else { 0 });
        self.squeezed_rounds = if self.bytes > enough_bytes { 0 } else { rounds };
        let now = Instant::now();
        let until = if self.priority == Priority::Background { self.turn_ends } else { now + INSISTS_FOR };
        if self.squeezed_rounds >= SQUEEZED_ROUNDS_MAX * GIVING_WAY_ROUNDS && until > now {
            (self.squeezed_rounds, self.insists_until) = (0, until);
        }
    }

    pub(super) fn abandon_piece(&mut self, piece: Piece) {
        self.flying_bytes -= piece.bytes;
        if piece.sent_at.elapsed() >= STALE_AFTER {
            self.bytes = self.bytes.min(initial_window_bytes(self.priority));
        }
    }
}

/// A first chunk is over after a dozen round trips, so it cannot spend them on growing.
const fn initial_window_bytes(priority: Priority) -> usize {
    PIECE_BYTES_MIN * if matches!(priority, Priority::FirstChunk) { 8 } else { 2 }
}

/// The queue that a lane tolerates, and its gain in each round in square roots of its window. The queues of both directions
/// together stay below the timeout of a Raft message.
const fn tolerated_delay_and_gain(priority: Priority) -> (Duration, usize) {
    let (tolerated_ms, gain) = match priority {
        Priority::FirstChunk => (60, 16),
        Priority::SmallOriginal | Priority::Foreground => (40, 8),
        Priority::UrgentRepair => (30, 6),
        Priority::Background => (20, 3),
    };
    (Duration::from_millis(tolerated_ms), gain)
}

impl Round {
    fn new() -> Self {
        Self { began: Instant::now(), shortest_queue: Duration::MAX, was_filled: false }
    }
}
