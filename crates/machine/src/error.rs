//! Turns errors of storage into refusals for the caller.

use strongroom_custody::base::step::Stop;
use strongroom_types::{Cite, Reason, Refusal, argument, msg};

/// Converts a `Stop` for the caller. A storage error becomes `INTERNAL`.
#[must_use]
pub fn refusal_from_stop(stop: Stop) -> Refusal {
    match stop {
        Stop::Refused(refusal) => refusal,
        Stop::Rows(error) => internal_refusal(error),
    }
}

/// Wraps an error as an `INTERNAL` refusal.
#[must_use]
pub fn internal_refusal(error: impl std::error::Error) -> Refusal {
    Refusal::new(Reason::Internal, Cite::NONE, argument!(error), msg!("hint-operator-check-node-log"))
}
