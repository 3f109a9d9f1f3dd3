//! The limit of time that the fuzz targets share.

use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// Fails if `parse` takes a second of processor time, on whichever threads.
pub(crate) fn within_a_second<T>(parse: impl FnOnce() -> T) -> T {
    let now = || Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).expect("it counts from 0");
    let began = now();
    let parsed = parse();
    let took = now() - began;
    assert!(took < Duration::from_secs(1), "this input took {took:?}");
    parsed
}
