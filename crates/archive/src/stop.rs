//! The error that ends a step of the work on an archive.

use strongroom_machine::error::internal_refusal;
use strongroom_types::{Refusal, rows::RowError};

/// The error that ended a step.
pub(crate) struct Stop(pub(crate) Refusal);

impl From<Refusal> for Stop {
    fn from(refusal: Refusal) -> Self {
        Self(refusal)
    }
}

impl From<RowError> for Stop {
    fn from(error: RowError) -> Self {
        Self(internal_refusal(error))
    }
}
