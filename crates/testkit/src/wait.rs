//! Waiting for a condition, with one timeout for all tests.

use std::thread;
use std::time::{Duration, Instant};

use strongroom_types::Timing;

/// Nothing that a test waits for takes longer, on a busy machine and with production timers.
const TIMEOUT: Duration = Duration::from_secs(240);

/// The timers of the trial clusters that this process starts.
///
/// # Panics
/// Where the environment names no valid speed.
#[must_use]
pub fn trial_cluster_timing() -> Timing {
    Timing::for_trial(std::env::var_os(Timing::VARIABLE)).expect("a speed")
}

/// Asks until the answer is yes; false after the timeout.
pub fn poll_until_true_or_timeout(mut is_so: impl FnMut() -> bool) -> bool {
    let start = Instant::now();
    while !is_so() {
        if start.elapsed() > TIMEOUT {
            return false;
        }
        sleep_with_backoff(start);
    }
    true
}

/// Sleeps between two questions of a wait that began at `start`. Most questions start a process, so the pause grows.
pub fn sleep_with_backoff(start: Instant) {
    thread::sleep((start.elapsed() / 5).clamp(Duration::from_millis(100), Duration::from_secs(1)));
}

/// As [`poll_until_true_or_timeout`].
///
/// # Panics
/// After the timeout.
#[track_caller]
pub fn wait_for(what: &str, is_so: impl FnMut() -> bool) {
    assert!(poll_until_true_or_timeout(is_so), "{what} did not come about");
}
