//! Ends client streams when the node stops, or when a reader stalls.
//!
//! A reader that takes nothing for too long loses the stream and its buffered data. Resuming does not spend another use
//! of the grant.

use std::{
    pin::Pin,
    sync::{Arc, Mutex, PoisonError, Weak},
    task::{Context, Poll},
    time::Duration,
};

use futures::{Stream, StreamExt};
use strongroom_types::msg;
use tokio::{sync::watch, time::Instant};
use tonic::Status;

/// The shutdown signal for a node's client streams.
#[derive(Default)]
pub(crate) struct Streams {
    stopping: watch::Sender<bool>,
}

impl Streams {
    /// Asks uploads to commit what they have and to end.
    pub(crate) fn signal_stop(&self) {
        self.stopping.send_replace(true);
    }

    /// Returns when the node stops.
    pub(crate) async fn wait_for_stop_signal(&self) {
        let _ = self.stopping.subscribe().wait_for(|stopping| *stopping).await;
    }
}

/// Ends `answers` and frees their resources when the client has not taken one for `patience`. The transport polls for
/// an answer when it has space to send it, so a stream that is not polled has a stalled client.
pub(crate) fn with_stall_timeout<T: Send + 'static>(
    answers: impl Stream<Item = Result<T, Status>> + Send + 'static,
    patience: Duration,
) -> impl Stream<Item = Result<T, Status>> + Send {
    let state = Watched::Open { answers: answers.boxed(), ready_since: Some(Instant::now()) };
    let state = Arc::new(Mutex::new(state));
    tokio::spawn(watch_for_stall(Arc::downgrade(&state), patience));
    UntilStalled(state)
}

/// The response stream of one call.
pub(crate) type Answers<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

enum Watched<T> {
    Open {
        answers: Answers<T>,
        /// Since when the stream has waited for the client; `None` while an answer is being produced.
        ready_since: Option<Instant>,
    },
    Stalled,
    Over,
}

struct UntilStalled<T>(Arc<Mutex<Watched<T>>>);

impl<T> Stream for UntilStalled<T> {
    type Item = Result<T, Status>;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match &mut *state {
            Watched::Open { answers, ready_since } => {
                let polled = answers.as_mut().poll_next(cx);
                *ready_since = polled.is_ready().then(Instant::now);
                polled
            }
            Watched::Stalled => {
                *state = Watched::Over;
                let why = msg!("read-stream-idle-timeout");
                Poll::Ready(Some(Err(strongroom_proto::status::non_refusal_status(
                    tonic::Code::DeadlineExceeded,
                    &why,
                ))))
            }
            Watched::Over => Poll::Ready(None),
        }
    }
}

async fn watch_for_stall<T>(state: Weak<Mutex<Watched<T>>>, patience: Duration) {
    while let Some(look_again_at) = end_if_stalled(&state, patience) {
        tokio::time::sleep_until(look_again_at).await;
    }
}

/// Checks for a stall, and returns the time of the next check; `None` if the stream has ended.
fn end_if_stalled<T>(state: &Weak<Mutex<Watched<T>>>, patience: Duration) -> Option<Instant> {
    let state = state.upgrade()?;
    let mut state = state.lock().unwrap_or_else(PoisonError::into_inner);
    let now = Instant::now();
    match &*state {
        Watched::Open { ready_since: Some(since), .. } if now >= *since + patience => {
            *state = Watched::Stalled;
            tracing::info!(elapsed_ms = patience.as_millis(), "stream ended, its client took nothing");
            None
        }
        Watched::Open { ready_since, .. } => Some(ready_since.unwrap_or(now) + patience),
        Watched::Stalled | Watched::Over => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(60);

    /// A stream of answers, and an `Arc` that the stream holds a clone of.
    fn numbers_stream_with_drop_probe(
        numbers: usize,
    ) -> (Arc<()>, impl Stream<Item = Result<usize, Status>> + Send + 'static) {
        let held = Arc::new(());
        let inside = Arc::clone(&held);
        let answers = futures::stream::iter(0..numbers).map(move |number| {
            let _still_here = &inside;
            Ok(number)
        });
        (held, answers)
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_takes_nothing_loses_the_stream_and_hears_why() {
        let (held, answers) = numbers_stream_with_drop_probe(3);
        let mut answers = Box::pin(with_stall_timeout(answers, TIMEOUT));
        assert_eq!(answers.next().await.expect("goes on").expect("an answer"), 0);
        tokio::time::sleep(TIMEOUT / 2).await;
        assert_eq!(answers.next().await.expect("goes on").expect("an answer"), 1);
        assert_eq!(Arc::strong_count(&held), 2);
        tokio::time::sleep(TIMEOUT * 2).await;
        assert_eq!(Arc::strong_count(&held), 1, "given back although nobody asked");
        let status = answers.next().await.expect("says why").expect_err("ended");
        assert_eq!(status.code(), tonic::Code::DeadlineExceeded);
        assert!(answers.next().await.is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_waits_for_us_is_not_standing_still() {
        let slow = futures::stream::iter(0..2).then(|number| async move {
            tokio::time::sleep(TIMEOUT * 5).await;
            Ok::<_, Status>(number)
        });
        let answers: Vec<_> = with_stall_timeout(slow, TIMEOUT).collect().await;
        assert!(answers.len() == 2 && answers.iter().all(Result::is_ok), "{answers:?}");
    }
}
