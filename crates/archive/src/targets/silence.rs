//! Timeouts that count from the last byte which moved, so that a slow line to an archive is no fault.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use strongroom_shardstore::transfer;
use tokio::time::Instant;

tokio::task_local! {
    /// The timeouts around the running call. They reach it through every layer between a reader and a bucket.
    static PROGRESS: Progress;
}

#[derive(Clone, Default)]
pub(crate) struct Progress(Vec<Watch>);

impl Progress {
    pub(crate) fn current() -> Self {
        PROGRESS.try_with(Self::clone).unwrap_or_default()
    }

    pub(crate) fn note(&self) {
        for Watch(moved_at) in &self.0 {
            *moved_at.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
        }
    }
}

/// Follows the [`Progress`] of any number of calls.
#[derive(Clone, Default)]
pub(crate) struct Watch(Arc<Mutex<Option<Instant>>>);

impl Watch {
    pub(crate) async fn track_progress_of<T>(&self, work: impl Future<Output = T>) -> T {
        let mut progress = Progress::current();
        progress.0.push(self.clone());
        PROGRESS.scope(progress, work).await
    }

    pub(crate) fn last_progress_at(&self) -> Option<Instant> {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for `work`. None once the calls that are followed have stood still for `silence`.
    pub(crate) async fn await_while_progressing<T>(
        &self,
        silence: Duration,
        work: impl Future<Output = T>,
    ) -> Option<T> {
        let began = Instant::now();
        transfer::run_until_deadline(|| self.last_progress_at().map_or(began, |at| at.max(began)) + silence, work).await
    }
}

/// Waits for `work`. None if it has noted no [`Progress`] for `silence`.
pub(crate) async fn with_stall_timeout<T>(silence: Duration, work: impl Future<Output = T>) -> Option<T> {
    let watch = Watch::default();
    watch.await_while_progressing(silence, watch.track_progress_of(Box::pin(work))).await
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
            let inner = with_stall_timeout(Duration::from_secs(20), slow);
            assert_eq!(with_stall_timeout(Duration::from_secs(10), inner).await, expected);
        }
    }
}
