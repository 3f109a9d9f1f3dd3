//! Locks and threads. A panic ends the process, so neither reports one.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// A panic ends the process, so no lock stays poisoned.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn spawn_detached_thread(work: impl FnOnce() + Send + 'static) {
    drop(std::thread::spawn(work));
}
