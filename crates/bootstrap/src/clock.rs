//! This machine's clocks and randomness, for the edge: from here on, both are passed along.

use strongroom_client::Failure;
use strongroom_engine::ClockAndRandom;
use strongroom_types::{UnixMillis, msg, with_causes};

/// The clocks and the random source.
pub fn clock_and_random() -> Result<ClockAndRandom, Failure> {
    strongroom_node::clock::system_clock_and_random()
        .map_err(|error| Failure::from_operation_and_cause(msg!("local-clock-unusable"), with_causes!(error)))
}

/// Now, by the wall clock.
pub fn now() -> Result<UnixMillis, Failure> {
    Ok(clock_and_random()?.clock.wall())
}
