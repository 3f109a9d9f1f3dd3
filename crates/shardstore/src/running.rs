//! The reads and writes that a disk is busy with. A medium that hangs gives no error, so only their age shows it.

use std::{
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

/// When each began. There are only as many as the disk has threads.
#[derive(Default)]
pub(crate) struct Running(Mutex<Vec<Instant>>);

/// Ends its read or write when it is dropped.
pub(crate) struct Begun<'a>(&'a Running, Instant);

impl Running {
    pub(crate) fn track_operation(&self) -> Begun<'_> {
        let now = Instant::now();
        self.lock().push(now);
        Begun(self, now)
    }

    /// How long the oldest has taken so far.
    pub(crate) fn oldest_operation_age(&self) -> Duration {
        self.lock().iter().min().map(Instant::elapsed).unwrap_or_default()
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Begun<'_> {
    fn drop(&mut self) {
        let mut all = self.0.lock();
        if let Some(position) = all.iter().position(|began| *began == self.1) {
            all.swap_remove(position);
        }
    }
}
