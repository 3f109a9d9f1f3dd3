//! Bounds for calls that are on their way in. A call of one message is held in memory until all of it is there, so it
//! must arrive in a limited time. The memory for all calls that are not answered yet is bounded too: for the node, and
//! for each caller, so that one caller cannot use up the memory of all. Streams have bounds of their own
//! ([`crate::streams`]).

use std::{
    collections::HashMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use axum::body::Body;
use bytes::Bytes;
use futures::{Stream, StreamExt, stream};
use strongroom_proto::status;
use strongroom_types::{KeyHash, Reason, Refusal, limits, msg};
use tokio::time::Instant;
use tonic::Status;

/// What calls hold that are not answered yet, by caller.
pub(crate) struct Bodies {
    bytes_max: usize,
    bytes_per_caller_max: usize,
    patience: Duration,
    held: Mutex<HashMap<KeyHash, usize>>,
}

impl Default for Bodies {
    fn default() -> Self {
        Self {
            bytes_max: limits::UNFINISHED_BYTES_MAX,
            bytes_per_caller_max: limits::UNFINISHED_BYTES_PER_CALLER_MAX,
            patience: Duration::from_millis(limits::CALL_RECEIVED_MS),
            held: Mutex::default(),
        }
    }
}

impl Bodies {
    /// What one call will hold; to be kept until it is answered.
    pub(crate) fn hold(self: &Arc<Self>, caller: KeyHash) -> Arc<Held> {
        Arc::new(Held { of: Arc::clone(self), caller, bytes: AtomicUsize::new(0) })
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<KeyHash, usize>> {
        // Whole after every step.
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What one call holds; given back when it is dropped.
pub(crate) struct Held {
    of: Arc<Bodies>,
    caller: KeyHash,
    bytes: AtomicUsize,
}

impl Held {
    /// The body of the call, which ends with an error where it takes too long or there is no room for it.
    pub(crate) fn bounded(self: &Arc<Self>, body: Body) -> Body {
        Body::from_stream(self.received(body.into_data_stream()))
    }

    fn received<P, E>(self: &Arc<Self>, pieces: P) -> impl Stream<Item = Result<Bytes, Status>> + Send + use<P, E>
    where
        P: Stream<Item = Result<Bytes, E>> + Send + Unpin + 'static,
        E: std::fmt::Display + Send + 'static,
    {
        let until = Instant::now() + self.of.patience;
        let time_for = |bytes: usize| Duration::from_millis(bytes as u64 * 1000 / limits::CALL_BYTES_PER_SECOND_MIN);
        let held = Arc::clone(self);
        stream::unfold(Some((pieces, held, until)), move |state| async move {
            let (mut pieces, held, until) = state?;
            let piece = match tokio::time::timeout_at(until, pieces.next()).await {
                Ok(None) => return None,
                Ok(Some(Ok(piece))) => {
                    held.add(piece.len()).map(|()| piece).map_err(|refusal| status::from_refusal(&refusal))
                }
                Ok(Some(Err(error))) => {
                    Err(status::failure(tonic::Code::Cancelled, &msg!("call-body-interrupted", error)))
                }
                Err(_) => Err(status::failure(tonic::Code::DeadlineExceeded, &msg!("call-body-timeout"))),
            };
            // Each piece that arrives extends the deadline: a slow link does not end a call, but a silent one does.
            let rest = piece.as_ref().ok().map(|piece| until + time_for(piece.len()));
            Some((piece, rest.map(|until| (pieces, held, until))))
        })
    }

    fn add(&self, more: usize) -> Result<(), Refusal> {
        let mut held = self.of.lock();
        let (all, own) = (held.values().sum::<usize>() + more, held.get(&self.caller).copied().unwrap_or(0) + more);
        if all > self.of.bytes_max || own > self.of.bytes_per_caller_max {
            let message = msg!(
                "call-memory-exhausted",
                max_mib = self.of.bytes_max >> 20,
                per_key_max_mib = self.of.bytes_per_caller_max >> 20
            );
            return Err(Refusal::new(Reason::Overloaded, "", message, msg!("hint-retry-with-fewer-calls")));
        }
        held.insert(self.caller, own);
        self.bytes.fetch_add(more, Ordering::Relaxed);
        Ok(())
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        let mut held = self.of.lock();
        if let Some(own) = held.get_mut(&self.caller) {
            *own -= self.bytes.load(Ordering::Relaxed);
            if *own == 0 {
                held.remove(&self.caller);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use tonic::Code;

    use super::*;

    fn bodies() -> Arc<Bodies> {
        let patience = Duration::from_secs(60);
        Arc::new(Bodies { bytes_max: 30, bytes_per_caller_max: 20, patience, held: Mutex::default() })
    }

    fn key(number: u8) -> KeyHash {
        KeyHash::new([number; 32])
    }

    /// A call of which so many bytes came, and no more will.
    async fn unfinished(
        bodies: &Arc<Bodies>,
        caller: u8,
        bytes: usize,
    ) -> (Result<Bytes, Status>, impl Stream<Item = Result<Bytes, Status>> + Unpin) {
        let piece = Ok::<_, Infallible>(Bytes::from(vec![0; bytes]));
        let pieces = stream::iter([piece]).chain(stream::pending());
        let mut received = Box::pin(bodies.hold(key(caller)).received(pieces.boxed()));
        (received.next().await.expect("a piece or an error"), received)
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_that_does_not_end_is_ended_and_gives_back_what_it_held() {
        let bodies = bodies();
        let (first, mut rest) = unfinished(&bodies, 1, 20).await;
        assert_eq!(first.expect("there is room").len(), 20);
        let ended = rest.next().await.expect("an error").expect_err("it took too long");
        assert_eq!(ended.code(), Code::DeadlineExceeded);
        assert!(rest.next().await.is_none());
        assert!(bodies.lock().is_empty());
    }

    #[tokio::test]
    async fn what_has_come_is_held_until_the_call_is_answered() {
        let bodies = bodies();
        let call = bodies.hold(key(1));
        let pieces = stream::iter([Ok::<_, Infallible>(Bytes::from(vec![0; 20]))]);
        let received: Vec<_> = call.received(pieces.boxed()).collect().await;
        assert!(received.iter().all(Result::is_ok));
        assert!(unfinished(&bodies, 1, 1).await.0.is_err(), "a handler works with it");
        drop(call);
        assert!(unfinished(&bodies, 1, 1).await.0.is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_over_a_slow_link_has_the_time_that_its_bytes_take() {
        const PIECE_BYTES: usize = 32 << 10;
        let bodies = Arc::new(Bodies::default());
        // 5 KiB/s: three and a half minutes for 1 MiB.
        let pieces = stream::iter(0..32).then(|_| async {
            tokio::time::sleep(Duration::from_millis(6400)).await;
            Ok::<_, Infallible>(Bytes::from(vec![0; PIECE_BYTES]))
        });
        let received: Vec<_> = bodies.hold(key(1)).received(pieces.boxed()).collect().await;
        assert_eq!(received.iter().filter(|piece| piece.is_ok()).count(), 32);
        assert_eq!(received.len(), 32);
    }

    #[tokio::test(start_paused = true)]
    async fn what_unfinished_calls_hold_is_bounded_for_one_caller_and_for_all() {
        let bodies = bodies();
        let (held, _first) = unfinished(&bodies, 1, 15).await;
        assert!(held.is_ok());
        for (caller, bytes, fits) in [(1, 6, false), (2, 16, false), (2, 15, true), (3, 1, false)] {
            let (held, rest) = unfinished(&bodies, caller, bytes).await;
            assert_eq!(held.is_ok(), fits, "{caller} {bytes}");
            if let Err(refused) = held {
                assert_eq!(status::to_refusal(&refused).reason, Reason::Overloaded);
            } else {
                std::mem::forget(rest);
            }
        }
    }
}
