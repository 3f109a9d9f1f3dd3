//! Streams of one upload take turns at this node.
//!
//! A client whose link broke reconnects before its old stream has noticed. So a new stream asks the old one to leave,
//! and waits until it has committed its durable chunks. The partial last chunk stays in memory here, and the new stream
//! starts with it. An original thus gets through even a link that breaks before it has carried one whole chunk. If the
//! node stops, the client resends that part.

use std::{
    cmp::Reverse,
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use strongroom_codec::chunker::PlainChunk;
use strongroom_types::{ItemId, limits};
use tokio::sync::watch;

use crate::permits::Caller;

/// The old stream has this long to commit its chunks. If it hangs, the new stream's epoch fences it.
const LEAVE_MAX: Duration = Duration::from_secs(5);

/// The active stream and the leftover partial chunk of each upload on this node.
#[derive(Default)]
pub(crate) struct Turns(Mutex<State>);

#[derive(Default)]
struct State {
    /// The channel that asks each upload's active stream to leave.
    open: HashMap<ItemId, watch::Sender<bool>>,
    rests: HashMap<ItemId, PartialChunk>,
}

/// A partial chunk, with the boot time at which its stream left it.
struct PartialChunk {
    begun: PlainChunk,
    caller: Caller,
    at_ms: i64,
}

/// The turn of one stream. It ends when this is dropped.
pub(crate) struct Turn {
    of: Arc<Turns>,
    item: ItemId,
    asked: watch::Receiver<bool>,
}

impl Turns {
    /// Takes over an upload from its active stream.
    pub(crate) async fn take_over_upload(self: &Arc<Self>, item: ItemId) -> Turn {
        let (ask, asked) = watch::channel(false);
        let turn = Turn { of: Arc::clone(self), item, asked };
        let before = self.lock().open.insert(item, ask);
        if let Some(before) = before {
            before.send_replace(true);
            if tokio::time::timeout(LEAVE_MAX, before.closed()).await.is_err() {
                tracing::warn!(item_id = %item, "an upload's older stream did not leave in time");
            }
        }
        turn
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // The state is consistent after every operation, so a poisoned lock is safe to use.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Turn {
    /// Returns when a newer stream waits for this one to leave.
    pub(crate) async fn wait_for_newer_stream(&self) {
        // An error means that the sender is gone: a newer stream asked, and stopped waiting.
        let _ = self.asked.clone().wait_for(|asked| *asked).await;
    }

    /// Leaves a partial chunk for the next stream. Where there is no room, the caller that has left most loses its oldest.
    pub(crate) fn leave_partial_chunk(&self, caller: Caller, begun: PlainChunk, now_ms: i64) {
        let mut state = self.of.lock();
        state.rests.retain(|_, rest| now_ms - rest.at_ms < limits::UPLOAD_REST_MS);
        if state.rests.len() >= limits::UPLOAD_RESTS_MAX {
            let count_of = |caller: Caller| state.rests.values().filter(|rest| rest.caller == caller).count();
            let oldest = state.rests.iter().max_by_key(|(_, rest)| (count_of(rest.caller), Reverse(rest.at_ms)));
            let oldest = oldest.map(|(item, _)| *item);
            oldest.and_then(|item| state.rests.remove(&item));
        }
        state.rests.insert(self.item, PartialChunk { begun, caller, at_ms: now_ms });
    }

    /// Takes the partial chunk that the previous stream left on this node, if any.
    pub(crate) fn take_partial_chunk(&self) -> Option<PlainChunk> {
        Some(self.of.lock().rests.remove(&self.item)?.begun)
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let mut state = self.of.lock();
        // A newer stream may already have replaced the entry.
        if state.open.get(&self.item).is_some_and(|ask| ask.subscribe().same_channel(&self.asked)) {
            state.open.remove(&self.item);
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;
    use strongroom_types::{ChunkIndex, KeyHash};

    use super::*;

    fn item(number: usize) -> ItemId {
        ItemId::new(u128::try_from(number).expect("small").to_be_bytes())
    }

    fn partial_chunk(text: &str) -> PlainChunk {
        PlainChunk { index: ChunkIndex(3), bytes: BytesMut::from(text) }
    }

    #[tokio::test(start_paused = true)]
    async fn a_newer_stream_asks_the_older_one_to_leave_and_finds_what_it_left() {
        let turns = Arc::new(Turns::default());
        let first = turns.take_over_upload(item(1)).await;
        let other = turns.take_over_upload(item(2)).await;
        let leaving = async {
            first.wait_for_newer_stream().await;
            first.leave_partial_chunk(None, partial_chunk("rest"), 0);
            drop(first);
        };
        let (second, ()) = tokio::join!(turns.take_over_upload(item(1)), leaving);
        assert_eq!(second.take_partial_chunk(), Some(partial_chunk("rest")));
        assert_eq!(second.take_partial_chunk(), None, "it is taken once");
        drop((second, other));
        assert!(turns.lock().open.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn one_that_hangs_is_waited_for_no_longer_than_it_takes_to_commit() {
        let turns = Arc::new(Turns::default());
        let hangs = turns.take_over_upload(item(1)).await;
        let second = turns.take_over_upload(item(1)).await;
        hangs.wait_for_newer_stream().await;
        drop(hangs);
        assert_eq!(turns.lock().open.len(), 1, "the turn is the newer one's");
        drop(second);
        assert!(turns.lock().open.is_empty());
    }

    #[tokio::test]
    async fn a_caller_that_leaves_many_chunks_displaces_only_its_own() {
        let turns = Arc::new(Turns::default());
        let [modest, greedy] = [1, 2].map(|byte| Some(KeyHash::new([byte; 32])));
        turns.take_over_upload(item(0)).await.leave_partial_chunk(modest, partial_chunk("rest"), 0);
        for number in 1..=2 * limits::UPLOAD_RESTS_MAX {
            turns.take_over_upload(item(number)).await.leave_partial_chunk(greedy, partial_chunk("more"), 1);
        }
        assert_eq!(turns.take_over_upload(item(0)).await.take_partial_chunk(), Some(partial_chunk("rest")));
    }

    #[tokio::test]
    async fn what_is_left_is_bounded_in_number_and_time() {
        let turns = Arc::new(Turns::default());
        for number in 0..=limits::UPLOAD_RESTS_MAX {
            let now = i64::try_from(number).expect("small");
            turns.take_over_upload(item(number)).await.leave_partial_chunk(None, partial_chunk("rest"), now);
        }
        assert_eq!(turns.lock().rests.len(), limits::UPLOAD_RESTS_MAX);
        assert_eq!(turns.take_over_upload(item(0)).await.take_partial_chunk(), None, "the oldest went");
        turns.take_over_upload(item(0)).await.leave_partial_chunk(
            None,
            partial_chunk("rest"),
            limits::UPLOAD_REST_MS * 2,
        );
        assert_eq!(turns.lock().rests.len(), 1);
    }
}
