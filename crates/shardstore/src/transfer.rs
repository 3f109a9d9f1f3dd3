//! A shard on its way between nodes. Timeouts count from the last byte that moved, so a slow line is no fault.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use strongroom_types::Priority;
use tokio::time::{Instant, timeout_at};

/// Clones share the progress. A local disk reports none, so its time counts from the beginning.
#[derive(Clone, Debug)]
pub struct TransferProgress {
    pub priority: Priority,
    silent_from: Arc<Mutex<Instant>>,
}

impl TransferProgress {
    #[must_use]
    pub fn begin(priority: Priority) -> Self {
        Self { priority, silent_from: Arc::new(Mutex::new(Instant::now())) }
    }

    pub fn mark_active_until(&self, until: Instant) {
        let mut silent_from = self.silent_from.lock().unwrap_or_else(PoisonError::into_inner);
        *silent_from = until.max(*silent_from);
    }

    /// The instant from which its timeouts count, unless it moves again.
    #[must_use]
    pub fn silent_from(&self) -> Instant {
        *self.silent_from.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for `call`. None if the transfer has stood still for `silence`.
    pub async fn run_with_idle_timeout<T>(&self, silence: Duration, call: impl Future<Output = T>) -> Option<T> {
        run_until_deadline(|| self.silent_from() + silence, call).await
    }
}

/// Waits for `work` until a deadline that may be put off meanwhile.
pub async fn run_until_deadline<T>(deadline: impl Fn() -> Instant, work: impl Future<Output = T>) -> Option<T> {
    let mut work = std::pin::pin!(work);
    loop {
        let done = timeout_at(deadline(), &mut work).await.ok();
        if done.is_some() || deadline() <= Instant::now() {
            return done;
        }
    }
}
