//! The wall clock, for commands that need no more of this machine than the time.

use std::time::SystemTime;

use strongroom_card::unix_millis;
use strongroom_types::UnixMillis;

/// Now.
#[allow(clippy::disallowed_methods, reason = "a command is the edge, where the time comes in")]
pub fn now() -> UnixMillis {
    unix_millis(SystemTime::now())
}

/// An instant that was given, or now.
pub fn unix_ms_or_now(given: Option<UnixMillis>) -> i64 {
    given.unwrap_or_else(now).0
}
