//! Why an item is kept and until when (rule C1): the longest of everything that applies (G3).
//!
//! Everything that keeps an item is looked up when it is asked, from the rows that decide it: there is no second copy
//! that could be older than a hold. [`Keepers::of`] gives the one list that explanations, due lists and disposals share.
//! `retention/tables.txt` says of every table whether its rows keep footage.

pub mod extension;
mod keepers;
mod terms;
mod told;
mod waiting;

use strongroom_types::{
    ActivityId, CaseId, HoldId, ItemId, PrincipalId, ProfileName, RecordSeq, UnitId, UnixMillis,
    rows::{RowError, Rows},
};

use crate::{
    item::ItemRow,
    rulebook::{in_force::ProfileRow, minimum_retention::Retention},
};

pub use keepers::Keepers;
pub use told::{KeepReason, explain, refuse_kept};
pub use waiting::Wait;

/// One thing that keeps an item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kept {
    pub by: Keeper,
    /// Until when; none where it has no end.
    pub until: Option<UnixMillis>,
    /// Record that set it.
    pub seq: RecordSeq,
}

/// A reason to keep an item.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Keeper {
    /// The profile's floor, or that it names none.
    Floor,
    /// Somebody's extension, and their reason.
    Extension(PrincipalId, String),
    /// A long-term trigger, what it rests on, and the activity that it keeps whole.
    Trigger(String, String, Option<ActivityId>),
    /// A case that is not archived.
    OpenCase(CaseId),
    ArchivedCase(CaseId),
    /// A hold, and the authority that asked for it.
    Hold(HoldId, String),
    /// The floor of a profile that it came under later, because something of it changed hands.
    Taken(TakenWith, ProfileName),
    /// Footage that this paper is about, and what keeps that.
    Footage(ItemId, Box<Keeper>),
    /// Another item of its recording or its activity, which may be gone, and what keeps that.
    Recording(ItemId, Box<Keeper>),
    /// An open question about this item.
    Waiting(ItemId, Wait),
}

impl Kept {
    /// Whether it is an open question. That keeps the item, but is no part of its term.
    #[must_use]
    pub fn is_waiting(&self) -> bool {
        matches!(self.by.root(), Keeper::Waiting(..))
    }
}

impl Keeper {
    /// The reason itself, whichever item it comes through.
    #[must_use]
    pub fn root(&self) -> &Self {
        if let Self::Footage(_, by) | Self::Recording(_, by) = self { by.root() } else { self }
    }

    #[must_use]
    pub fn hold(&self) -> Option<&HoldId> {
        if let Self::Hold(hold, _) = self.root() { Some(hold) } else { None }
    }
}

/// With what an item came under a further profile.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TakenWith {
    /// With its unit, whose powers this one has.
    Unit(UnitId),
    /// With a case that changed hands.
    Case(CaseId),
    /// With a unit that had its camera, whether or not it has been refiled there.
    Refiling,
}

/// Retention of an item that is sealed under `profile` and starts at `start`, which [`crate::base::clock::ClockRow::start`] gives.
#[must_use]
pub fn at_seal(profile: &ProfileRow, version: u64, start: UnixMillis) -> Retention {
    Retention {
        start,
        profile: profile.profile.name.clone(),
        version,
        floor_until: profile.profile.floor.as_ref().map(|floor| start.plus_months_rounded_up(floor.months)),
    }
}

/// Everything that keeps an item.
pub fn kept(rows: &(impl Rows + ?Sized), id: ItemId, item: &ItemRow) -> Result<Vec<Kept>, RowError> {
    Keepers::load(rows)?.of(id, item)
}

/// The end of retention: the latest of all terms; none where one has no end. An open question can keep the item longer.
#[must_use]
pub fn effective_until(kept: &[Kept]) -> Option<UnixMillis> {
    // Nothing at all keeps no item, which cannot be: there is always the floor.
    kept.iter()
        .filter(|one| !one.is_waiting())
        .map(|one| one.until)
        .try_fold(UnixMillis(i64::MIN), |latest, until| Some(latest.max(until?)))
}

/// Whether every term and every open question has ended by then. What people are asking for is not announced as due.
#[must_use]
pub fn is_due(kept: &[Kept], by: UnixMillis) -> bool {
    let is_asked = |one: &Kept| matches!(one.by.root(), Keeper::Waiting(_, Wait::Request(_) | Wait::List));
    kept.iter().all(|one| !is_asked(one) && one.until.is_some_and(|until| until <= by))
}

/// By what the strongest reason is known: a hold, then what has no end, then what lasts longest.
fn strength(one: &Kept) -> (bool, bool, Option<UnixMillis>) {
    (one.by.hold().is_some(), one.until.is_none(), one.until)
}
