//! What became of a disk or a replica that cannot attest an erasure itself.

use crate::{Message, Refusal, msg};

crate::named! {
    /// What two people have signed of such a medium.
    #[derive(Default)]
    pub enum MediumFate {
        /// It will not answer, and nobody knows what it still holds.
        #[default]
        0 Unknown = "unknown",
        1 Wiped = "wiped",
        2 Destroyed = "destroyed",
    }
}

impl MediumFate {
    /// Reads the field of a call, in which empty text is the unknown fate.
    pub fn from_wire(fate: &str) -> Result<Self, Refusal> {
        let known = if fate.is_empty() { Some(Self::Unknown) } else { Self::from_name(fate) };
        known.ok_or_else(|| Refusal::invalid(msg!("medium-fate-invalid", fate = Message::quoted(fate))))
    }

    /// Whether people vouch that nothing can be read from the medium.
    #[must_use]
    pub const fn is_known(self) -> bool {
        !matches!(self, Self::Unknown)
    }
}
