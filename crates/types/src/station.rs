//! Definitions that stations and the cluster share: the troubles of a bay, and the limits of a report.

use crate::{Message, msg, named};

/// Most bays and folders of one station.
pub const BAYS_MAX: usize = 64;
/// Most troubles in one report. A rule goes by it, so it does not grow with [`Trouble`].
pub const TROUBLES_MAX: usize = BAYS_MAX * 14;
/// A station whose clock is further off the cluster's measures no camera's clock.
pub const CLOCK_OFFSET_MS_MAX: u64 = 5000;
/// With less room than for so long, people are warned.
pub const ROOM_HOURS_MIN: u64 = 3 * 24;

named! {
    /// Why a bay is red.
    pub enum Trouble {
        0 Foreign = "foreign",
        1 Unmountable = "unmountable",
        2 Unregistered = "unregistered",
        3 Disputed = "disputed",
        4 Secret = "secret",
        5 Unreadable = "unreadable",
        6 ReadsDiffer = "reads-differ",
        7 Unplugged = "unplugged",
        8 Stalled = "stalled",
        9 SpoolFull = "spool-full",
        10 SpoolFailed = "spool-failed",
        11 ShareLost = "share-lost",
        12 Refused = "refused",
        13 NotCleared = "not-cleared",
        14 Removed = "removed",
        15 Revoked = "revoked",
    }
}

impl Trouble {
    /// Its cause and its remedy.
    #[must_use]
    pub fn cause_and_remedy(self) -> [Message; 2] {
        match self {
            Self::Foreign => [msg!("bay-foreign"), msg!("hint-bay-foreign")],
            Self::Unmountable => [msg!("bay-unmountable"), msg!("hint-bay-unmountable")],
            Self::Unregistered => [msg!("bay-unregistered"), msg!("hint-bay-unregistered")],
            Self::Disputed => [msg!("bay-disputed"), msg!("hint-bay-disputed")],
            Self::Secret => [msg!("bay-secret"), msg!("hint-bay-secret")],
            Self::Unreadable => [msg!("bay-unreadable"), msg!("hint-bay-unreadable")],
            Self::ReadsDiffer => [msg!("bay-reads-differ"), msg!("hint-bay-reads-differ")],
            Self::Unplugged => [msg!("bay-unplugged"), msg!("hint-bay-unplugged")],
            Self::Stalled => [msg!("bay-stalled"), msg!("hint-bay-stalled")],
            Self::SpoolFull => [msg!("bay-spool-full"), msg!("hint-bay-spool-full")],
            Self::SpoolFailed => [msg!("bay-spool-failed"), msg!("hint-bay-spool-failed")],
            Self::ShareLost => [msg!("bay-share-lost"), msg!("hint-bay-share-lost")],
            Self::Refused => [msg!("bay-refused"), msg!("hint-bay-refused")],
            Self::NotCleared => [msg!("bay-not-cleared"), msg!("hint-bay-not-cleared")],
            Self::Removed => [msg!("bay-removed"), msg!("hint-bay-removed")],
            Self::Revoked => [msg!("bay-revoked"), msg!("hint-bay-revoked")],
        }
    }
}
