//! Shorter timers for trial clusters, so that a test need not wait out a minute.
//!
//! Only long waits of a process are shortened: how often it looks or retries, and when it gives up on a silent party.
//! Deadlines of calls, Raft's timers, the compliance clock and every period that a rule decides by stay as they are.

use std::time::Duration;

use crate::{Refusal, msg};

/// How fast a process's long timers run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    speed: u32,
}

impl Timing {
    /// The environment variable that holds the speed.
    pub const VARIABLE: &str = "STRONGROOM_TRIAL_SPEED";
    /// The timers of every cluster that keeps evidence.
    pub const PRODUCTION: Self = Self { speed: 1 };
    /// Beyond this, a node that is merely busy is taken for a silent one.
    const SPEED_MAX: u32 = 10;

    /// The timers of a trial, by the value of [`Self::VARIABLE`]. Without a value they are those of production.
    pub fn for_trial(value: Option<std::ffi::OsString>) -> Result<Self, Refusal> {
        let Some(value) = value.filter(|value| !value.is_empty()) else { return Ok(Self::PRODUCTION) };
        let name = Self::VARIABLE;
        let most = Self::SPEED_MAX;
        match value.to_str().and_then(|text| text.parse().ok()) {
            Some(speed @ 1..=Self::SPEED_MAX) => Ok(Self { speed }),
            _ => Err(Refusal::invalid(msg!("timing-setting-out-of-range", setting = name, max = most))),
        }
    }

    /// How long a timer runs that takes `production` in a real cluster.
    #[must_use]
    pub fn scale_duration(self, production: Duration) -> Duration {
        production / self.speed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_speed_divides_timers_and_anything_else_is_refused() {
        let minute = |value: Option<&str>| {
            Timing::for_trial(value.map(Into::into))
                .ok()
                .map(|timing| timing.scale_duration(Duration::from_secs(60)).as_secs())
        };
        assert_eq!([None, Some(""), Some("1"), Some("3"), Some("10")].map(minute), [60, 60, 60, 20, 6].map(Some));
        assert_eq!(["0", "11", "-1", "1.5", "fast"].map(|value| minute(Some(value))), [None; 5]);
    }
}
