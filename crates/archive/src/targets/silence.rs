//! Timeouts that count from the last byte which moved, so that a slow line to a bucket is no fault.

use std::{sync::Arc, time::Duration};

use tokio::sync::Notify;

tokio::task_local! {
    /// The timeouts around the running call. They reach it through every layer between a reader and a bucket.
    static PROGRESS: Progress;
}

#[derive(Clone, Default)]
pub(crate) struct Progress(Vec<Arc<Notify>>);

impl Progress {
    pub(crate) fn current() -> Self {
        PROGRESS.try_with(Self::clone).unwrap_or_default()
    }

    pub(crate) fn note(&self) {
        self.0.iter().for_each(|moved| moved.notify_one());
    }
}

/// Waits for `work`. None if it has noted no [`Progress`] for `silence`.
pub(crate) async fn unless_silent<T>(silence: Duration, work: impl Future<Output = T>) -> Option<T> {
    let (mut progress, moved) = (Progress::current(), Arc::new(Notify::new()));
    progress.0.push(Arc::clone(&moved));
    tokio::select! {
        done = Box::pin(PROGRESS.scope(progress, work)) => Some(done),
        () = async { while tokio::time::timeout(silence, moved.notified()).await.is_ok() {} } => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn progress_puts_off_every_timeout_around_it() {
        for (pause, expected) in [(9, Some(Some(()))), (11, None)] {
            let slow = async {
                for _ in 0..10 {
                    tokio::time::sleep(Duration::from_secs(pause)).await;
                    Progress::current().note();
                }
            };
            let inner = unless_silent(Duration::from_secs(20), slow);
            assert_eq!(unless_silent(Duration::from_secs(10), inner).await, expected);
        }
    }
}
