//! How many chunks a read holds at once.
//!
//! A fast read needs several under way, or disks, network and processors wait for each other. Behind a slow line or for
//! a slow reader, more chunks would only take memory, and load the line with footage that a player may never want.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use futures::{Stream, stream};
use tokio::{sync::Semaphore, time::Instant};

/// The chunks of any read, with the one that is being sent.
const CHUNKS_USUAL: usize = 2;
/// The chunks beyond those, for all reads of a node together. Many reads keep a node busy without them.
pub(crate) const SPARE_CHUNKS: usize = 3;
/// A read gains a spare chunk each time that it takes a chunk within this time: 335 Mbit/s.
const FAST_WITHIN: Duration = Duration::from_millis(100);

/// The results of `fetches`, in order. A fetch must begin when the iterator yields it, and end when it is dropped.
pub(super) fn in_order<F: Future>(
    fetches: impl Iterator<Item = F>,
    spare: Arc<Semaphore>,
) -> impl Stream<Item = F::Output> {
    let state = (fetches.fuse(), VecDeque::new(), spare, Vec::new(), None::<Instant>);
    stream::unfold(state, |(mut fetches, mut begun, spare, mut permits, asked_at)| async move {
        if asked_at.is_some_and(|at| at.elapsed() < FAST_WITHIN) {
            permits.extend(Arc::clone(&spare).try_acquire_owned());
        } else {
            permits.pop();
        }
        let (asked_at, room) = (Instant::now(), CHUNKS_USUAL + permits.len() - begun.len());
        begun.extend(fetches.by_ref().take(room));
        Some((begun.pop_front()?.await, (fetches, begun, spare, permits, Some(asked_at))))
    })
}

#[cfg(test)]
mod tests {
    use std::{cell::Cell, pin::pin};

    use futures::StreamExt;

    use super::*;

    /// How many chunks a read holds as it gets each one, if fetching and taking the chunk last so many milliseconds.
    async fn held(spare: &Arc<Semaphore>, times_ms: &[(u64, u64)]) -> Vec<usize> {
        let (begun, mut held) = (Cell::new(0), Vec::new());
        let fetches = (0_usize..).inspect(|index| begun.set(index + 1)).map(|index| async move {
            tokio::time::sleep(Duration::from_millis(times_ms[index].0)).await;
            index
        });
        let mut chunks = pin!(in_order(fetches, Arc::clone(spare)));
        for (index, (_, taking_ms)) in times_ms.iter().enumerate() {
            assert_eq!(chunks.next().await, Some(index));
            held.push(begun.get() - index);
            tokio::time::sleep(Duration::from_millis(*taking_ms)).await;
        }
        held
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_fast_read_fetches_further_ahead_and_only_within_the_nodes_spare_chunks() {
        let (spare, fast, slow_line, slow_reader) = (Arc::new(Semaphore::new(3)), (5, 5), (400, 0), (0, 400));
        assert_eq!(held(&spare, &[fast; 6]).await, [2, 3, 4, 5, 5, 5]);
        assert_eq!(held(&spare, &[slow_line; 3]).await, [2; 3]);
        assert_eq!(held(&spare, &[fast, fast, slow_reader, slow_reader, slow_reader, fast]).await, [2, 3, 4, 3, 2, 2]);
        let _of_another_read = spare.try_acquire_many(2).expect("a read that ends gives its chunks back");
        assert_eq!(held(&spare, &[fast; 4]).await, [2, 3, 3, 3]);
    }
}
