//! Decides how many originals are under way at once, and gathers the small ones into batches.
//!
//! A full batch leaves at once. Any other leaves when nothing more can come, or when no batch is under way and nothing
//! has come for a moment. So a lone original does not wait, and a trickle gathers behind the batch before it.

use std::sync::Arc;
use std::time::Duration;

use strongroom_types::limits;
use tokio::sync::{Mutex, MutexGuard, Semaphore, watch};
use tokio::time::{Instant, timeout, timeout_at};

use super::batch::{self, Member};
use super::window::{ALONE_MAX, Flight, Window, size_with_overhead};
use crate::call::Client;

/// How long a batch waits for the next original that is being read.
const QUIET: Duration = Duration::from_millis(25);
/// How long an original waits for the first measurement, or for its batch to fill.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// Shared by the uploads of one client. Take a [`BatchSlot`] for each original, and name this in its options.
pub struct Batches {
    state: watch::Sender<State>,
    /// Keeps those who wait for room in order.
    entrance: Mutex<()>,
    /// Held by the original that measures an unknown line.
    probe: Mutex<()>,
    /// The members of a failed batch go alone, but not all at once.
    pub(super) alone: Semaphore,
}

/// Counts an original as under way until it is dropped.
pub struct BatchSlot {
    of: Arc<Batches>,
    size_bytes: u64,
}

#[derive(Default)]
struct State {
    window: Window,
    /// The size of each original that has a room.
    rooms: Vec<u64>,
    /// While there are any, one task gathers them.
    waiting: Vec<Member>,
    batches_under_way: usize,
}

impl Batches {
    /// The most originals that ever have room at once.
    pub const AT_ONCE_MAX: usize = 2 * limits::ORIGINALS_PER_CALL_MAX;

    #[must_use]
    pub fn new() -> Arc<Self> {
        let (state, entrance, probe) = Default::default();
        Arc::new(Self { state, entrance, probe, alone: Semaphore::new(ALONE_MAX) })
    }

    /// Whether [`Self::wait_for_room`] would not wait. There is room for eight originals, and for more while they go in batches.
    #[must_use]
    pub fn has_room(&self) -> bool {
        self.state.borrow().has_room()
    }

    /// Waits until another original may begin.
    pub async fn wait_for_room(self: &Arc<Self>, size_bytes: u64) -> BatchSlot {
        let _first = self.entrance.lock().await;
        drop(self.state.subscribe().wait_for(State::has_room).await);
        self.state.send_modify(|state| state.rooms.push(size_bytes));
        BatchSlot { of: Arc::clone(self), size_bytes }
    }

    /// While the line is unknown, one caller gets a guard and measures it, and the others wait briefly for that.
    pub(super) async fn lock_if_speed_unknown(&self) -> Option<MutexGuard<'_, ()>> {
        let is_unknown = || self.state.borrow().window.recent_window_size_bytes().is_none();
        if !is_unknown() {
            return None;
        }
        let guard = timeout(WAIT_MAX, self.probe.lock()).await.ok()?;
        if is_unknown() { Some(guard) } else { None }
    }

    pub(super) fn may_batch_size(&self, size_bytes: u64) -> bool {
        self.state.borrow().window.batchable_size_predicate()(size_bytes)
    }

    pub(super) fn begin_measurement(&self) -> Flight {
        self.state.borrow().window.begin_measurement()
    }

    /// See [`Window::end_measurement`].
    pub(super) fn end_measurement(&self, flight: &Flight, weight: Option<u64>) {
        self.state.send_modify(|state| state.window.end_measurement(flight, weight));
    }

    pub(super) fn enqueue(self: &Arc<Self>, client: &Client, member: Member) {
        let mut is_first = false;
        self.state.send_modify(|state| {
            is_first = state.waiting.is_empty();
            state.waiting.push(member);
        });
        if is_first {
            tokio::spawn(Arc::clone(self).dispatch_waiting_batches(client.clone()));
        }
    }

    async fn dispatch_waiting_batches(self: Arc<Self>, client: Client) {
        let mut has_more = true;
        while has_more {
            self.await_batch_due().await;
            let mut members = Vec::new();
            self.state.send_modify(|state| {
                let count = state.next_batch_len();
                members.extend(state.waiting.drain(..count));
                state.batches_under_way += 1;
                has_more = !state.waiting.is_empty();
            });
            let batches = Arc::clone(&self);
            let client = client.clone();
            tokio::spawn(async move {
                batch::ingest_batch(&client, &batches, members).await;
                batches.state.send_modify(|state| state.batches_under_way -= 1);
            });
        }
    }

    async fn await_batch_due(&self) {
        let mut changes = self.state.subscribe();
        let latest = Instant::now() + WAIT_MAX;
        loop {
            let until = match &*changes.borrow_and_update() {
                state if state.is_batch_due() => return,
                state if state.batches_under_way > 0 => latest,
                _ => latest.min(Instant::now() + QUIET),
            };
            if timeout_at(until, changes.changed()).await.is_err() {
                return;
            }
        }
    }
}

impl State {
    fn has_room(&self) -> bool {
        let admits = self.window.batchable_size_predicate();
        let batched = || self.rooms.iter().copied().filter(|size_bytes| admits(*size_bytes));
        self.rooms.len() < ALONE_MAX
            || (self.rooms.len() < Batches::AT_ONCE_MAX.min(ALONE_MAX + batched().count())
                && batched().map(size_with_overhead).sum::<u64>()
                    <= self.window.recent_window_size_bytes().unwrap_or(0))
    }

    /// How many of those who wait fit into one batch; at least one.
    fn next_batch_len(&self) -> usize {
        let half = self.window.recent_window_size_bytes().unwrap_or(0) / 2;
        let mut bytes = 0;
        let mut weights = 0;
        let sizes = self.waiting.iter().take(limits::ORIGINALS_PER_CALL_MAX).map(|member| member.reader.size_bytes());
        let fitting = sizes.take_while(|size_bytes| {
            (bytes, weights) = (bytes + size_bytes, weights + size_with_overhead(*size_bytes));
            bytes <= limits::ORIGINALS_BYTES_MAX as u64 && weights <= half
        });
        fitting.count().max(1)
    }

    fn is_batch_due(&self) -> bool {
        let count = self.waiting.len();
        count >= limits::ORIGINALS_PER_CALL_MAX.min(self.rooms.len()) || count > self.next_batch_len()
    }
}

impl Drop for BatchSlot {
    fn drop(&mut self) {
        self.of.state.send_modify(|state| {
            let position = state.rooms.iter().position(|size_bytes| *size_bytes == self.size_bytes);
            state.rooms.swap_remove(position.expect("a room is listed"));
        });
    }
}

impl std::fmt::Debug for Batches {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Batches").finish_non_exhaustive()
    }
}
