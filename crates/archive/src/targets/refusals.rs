//! The refusals that all targets share, and which of them a retry cannot mend.

use strongroom_types::{Cite, Message, Reason, Refusal, msg};

use super::interface::LISTED_MAX;

pub(crate) fn wrong_state_refusal(cause: Message, remedy: Message) -> Refusal {
    Refusal::new(Reason::WrongState, Cite::NONE, cause, remedy)
}

/// Whether retrying a read is useless: the object is in cold storage, or on a bad sector.
#[must_use]
pub fn is_permanent_error(refusal: &Refusal) -> bool {
    refusal.reason == Reason::Corrupt || *refusal == cold_storage_refusal()
}

pub(super) fn cold_storage_refusal() -> Refusal {
    wrong_state_refusal(msg!("archive-object-cold"), msg!("hint-archive-thaw"))
}

/// Prefixes a failure with the step of the probe that met it.
pub(super) fn probe_step_error_mapper(step: Message) -> impl FnOnce(Refusal) -> Refusal {
    move |refusal| Refusal { message: msg!("archive-probe-failed", step).with_cause(refusal.message), ..refusal }
}

/// The refusal of a listing that is too long.
#[must_use]
pub fn listing_too_long_refusal() -> Refusal {
    wrong_state_refusal(msg!("archive-listing-too-long", max = LISTED_MAX), msg!("hint-archive-own-place"))
}
