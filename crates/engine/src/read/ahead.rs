//! How many chunks a read holds at once.
//!
//! A fast read needs several under way, or disks, network and processors wait for each other. Behind a slow line or for
//! a slow reader, more chunks would only take memory, and load the line with footage that a player may never want.

use std::{
    collections::VecDeque,
    ops::Range,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use futures::{Stream, stream};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    task::JoinSet,
    time::Instant,
};

/// The chunks of any read, with the one that is being sent.
const CHUNKS_USUAL: usize = 2;
/// The chunks beyond those, for all reads of a node together. Many reads keep a node busy without them.
pub(crate) const SPARE_CHUNKS: usize = 3;
/// A read gains a spare chunk each time that it takes a chunk within this time: 335 Mbit/s.
const FAST_WITHIN: Duration = Duration::from_millis(100);
/// A reader that takes nothing for this long loses its spare chunks, and they are fetched again when it goes on.
const PAUSED_AFTER: Duration = Duration::from_secs(1);

struct Read<F> {
    /// The chunks that the reader has not got yet.
    left: Range<u64>,
    /// The fetches of the first of those.
    begun: VecDeque<F>,
    borrowed: Option<Borrowed<F>>,
    asked_at: Option<Instant>,
}

/// The further fetches and their permits, while it is the reader's turn. A paused reader polls nothing, so a task
/// takes them away.
struct Borrowed<F> {
    held: Arc<Mutex<(VecDeque<F>, Vec<OwnedSemaphorePermit>)>>,
    _timer: JoinSet<()>,
}

/// The chunks, in order. A fetch must begin when `fetch` is called, and end when it is dropped.
pub(super) fn fetch_in_order<F: Future + Send + 'static>(
    indices: Range<u64>,
    fetch: impl FnMut(u64) -> F,
    spare: Arc<Semaphore>,
) -> impl Stream<Item = F::Output> {
    let read = Read { left: indices, begun: VecDeque::new(), borrowed: None, asked_at: None };
    stream::unfold((read, fetch, spare), |(mut read, mut fetch, spare)| async move {
        let (further, mut permits) = read.borrowed.take().map(Borrowed::into_fetches_and_permits).unwrap_or_default();
        read.begun.extend(further);
        if read.asked_at.replace(Instant::now()).is_some_and(|at| at.elapsed() < FAST_WITHIN) {
            permits.extend(Arc::clone(&spare).try_acquire_owned());
        } else {
            permits.pop();
        }
        let wanted = read.left.clone().take(CHUNKS_USUAL + permits.len()).skip(read.begun.len());
        read.begun.extend(wanted.map(&mut fetch));
        read.left.next()?;
        let chunk = read.begun.pop_front()?.await;
        if !permits.is_empty() {
            let further = read.begun.split_off(read.begun.len().min(CHUNKS_USUAL - 1));
            read.borrowed = Some(Borrowed::new(further, permits));
        }
        Some((chunk, (read, fetch, spare)))
    })
}

impl<F: Send + 'static> Borrowed<F> {
    fn new(further: VecDeque<F>, permits: Vec<OwnedSemaphorePermit>) -> Self {
        let held = Arc::new(Mutex::new((further, permits)));
        let mut timer = JoinSet::new();
        let watched = Arc::downgrade(&held);
        timer.spawn(async move {
            tokio::time::sleep(PAUSED_AFTER).await;
            if let Some(held) = watched.upgrade() {
                *held.lock().unwrap_or_else(PoisonError::into_inner) = Default::default();
            }
        });
        Self { held, _timer: timer }
    }

    fn into_fetches_and_permits(self) -> (VecDeque<F>, Vec<OwnedSemaphorePermit>) {
        std::mem::take(&mut *self.held.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::StreamExt;

    use super::*;

    /// How many chunks a read holds as it gets each one, if fetching and taking the chunk last so many milliseconds.
    async fn chunks_held_per_step(spare: &Arc<Semaphore>, times_ms: &[(u64, u64)]) -> Vec<usize> {
        let alive = Arc::new(());
        let mut held = Vec::new();
        let fetch = |index: u64| {
            let alive = Arc::clone(&alive);
            let times = times_ms.get(usize::try_from(index).expect("few")).copied();
            async move {
                tokio::time::sleep(Duration::from_millis(times.unwrap_or_default().0)).await;
                drop(alive);
                index
            }
        };
        let mut chunks = pin!(fetch_in_order(0..100, fetch, Arc::clone(spare)));
        for (index, (_, taking_ms)) in (0..).zip(times_ms) {
            assert_eq!(chunks.next().await, Some(index));
            held.push(Arc::strong_count(&alive));
            tokio::time::sleep(Duration::from_millis(*taking_ms)).await;
        }
        held
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_fast_read_fetches_further_ahead_and_only_within_the_nodes_spare_chunks() {
        let spare = Arc::new(Semaphore::new(3));
        let fast = (5, 5);
        let slow_line = (400, 0);
        let slow_reader = (0, 400);
        assert_eq!(chunks_held_per_step(&spare, &[fast; 6]).await, [2, 3, 4, 5, 5, 5]);
        assert_eq!(chunks_held_per_step(&spare, &[slow_line; 3]).await, [2; 3]);
        assert_eq!(
            chunks_held_per_step(&spare, &[fast, fast, slow_reader, slow_reader, slow_reader, fast]).await,
            [2, 3, 4, 3, 2, 2]
        );
        let _of_another_read = spare.try_acquire_many(2).expect("a read that ends gives its chunks back");
        assert_eq!(chunks_held_per_step(&spare, &[fast; 4]).await, [2, 3, 3, 3]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_paused_read_leaves_the_spare_chunks_to_others_and_misses_nothing() {
        let spare = Arc::new(Semaphore::new(3));
        let fast = (5, 5);
        let paused = (5, 30_000);
        let player = [fast, fast, fast, paused, fast, fast, fast, fast];
        let other = async {
            tokio::time::sleep(Duration::from_secs(5)).await;
            chunks_held_per_step(&spare, &[fast; 4]).await
        };
        let (player, other) = tokio::join!(chunks_held_per_step(&spare, &player), other);
        assert_eq!((player, other), (vec![2, 3, 4, 5, 2, 3, 4, 5], vec![2, 3, 4, 5]));
    }
}
