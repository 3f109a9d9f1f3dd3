//! Why an item is kept and until when (rule C1): the longest of everything that applies (G3).
//!
//! The reasons to keep an item are looked up on demand, from the rows that decide them, because a stored copy could
//! miss a new hold. Explanations, due lists and disposals all use [`ReasonsToKeep::for_item`], so that they cannot disagree.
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

pub use keepers::ReasonsToKeep;
pub use told::{ExplainedReasonToKeep, explain_reasons, refuse_disposal_if_kept};
pub use waiting::OpenQuestion;

/// One thing that keeps an item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeptUntil {
    pub by: ReasonToKeep,
    /// Until when; none where it has no end.
    pub until: Option<UnixMillis>,
    /// Record that set it.
    pub seq: RecordSeq,
}

/// A reason to keep an item.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReasonToKeep {
    /// The profile's minimum retention. If the profile names no minimum, this reason has no end.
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
    /// The minimum retention of a further profile, which applies since the item's unit, case or camera changed hands.
    Taken(ProfileChangeCause, ProfileName),
    /// The item is a paper, such as a signed approval, about this footage, which is kept for this reason.
    Footage(ItemId, Box<ReasonToKeep>),
    /// Another item of the same recording or activity, possibly erased, and the reason that applies to that item.
    Recording(ItemId, Box<ReasonToKeep>),
    /// An open question about this item.
    Waiting(ItemId, OpenQuestion),
}

impl KeptUntil {
    /// Whether this reason is an open question, which blocks disposal but does not move the end of retention.
    #[must_use]
    pub fn is_open_question(&self) -> bool {
        matches!(self.by.root_reason(), ReasonToKeep::Waiting(..))
    }
}

impl ReasonToKeep {
    /// The reason itself, whichever item it comes through.
    #[must_use]
    pub fn root_reason(&self) -> &Self {
        if let Self::Footage(_, by) | Self::Recording(_, by) = self { by.root_reason() } else { self }
    }

    #[must_use]
    pub fn hold_id(&self) -> Option<&HoldId> {
        if let Self::Hold(hold, _) = self.root_reason() { Some(hold) } else { None }
    }
}

/// The change that brought an item under a further profile.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ProfileChangeCause {
    /// The unit named here has taken over the powers of the item's unit.
    Unit(UnitId),
    /// With a case that changed hands.
    Case(CaseId),
    /// With a unit that had its camera, whether or not it has been refiled there.
    Refiling,
}

/// The retention of an item sealed under `profile`. `start` comes from [`crate::base::clock::ClockRow::term_start_with_tick_margin`].
#[must_use]
pub fn retention_at_seal(profile: &ProfileRow, version: u64, start: UnixMillis) -> Retention {
    Retention {
        start,
        profile: profile.profile.name.clone(),
        version,
        floor_until: profile.profile.floor.as_ref().map(|floor| start.plus_months_rounded_up(floor.months)),
    }
}

/// Everything that keeps an item.
pub fn reasons_to_keep(rows: &(impl Rows + ?Sized), id: ItemId, item: &ItemRow) -> Result<Vec<KeptUntil>, RowError> {
    ReasonsToKeep::load(rows)?.for_item(id, item)
}

/// The end of retention: the latest of all terms; none where one has no end. An open question can keep the item longer.
#[must_use]
pub fn effective_until(kept: &[KeptUntil]) -> Option<UnixMillis> {
    // An empty list would give a time long past, but a stored item's list always includes the floor.
    kept.iter()
        .filter(|one| !one.is_open_question())
        .map(|one| one.until)
        .try_fold(UnixMillis(i64::MIN), |latest, until| Some(latest.max(until?)))
}

/// Whether every term and open question has ended at `by`. An item that somebody has requested is never due.
#[must_use]
pub fn is_due_for_disposal(kept: &[KeptUntil], by: UnixMillis) -> bool {
    let is_asked = |one: &KeptUntil| {
        matches!(one.by.root_reason(), ReasonToKeep::Waiting(_, OpenQuestion::Request(_) | OpenQuestion::List))
    };
    kept.iter().all(|one| !is_asked(one) && one.until.is_some_and(|until| until <= by))
}

/// The sort key for the strongest reason: a hold beats a reason without an end, which beats the latest end.
fn strength_key(one: &KeptUntil) -> (bool, bool, Option<UnixMillis>) {
    (one.by.hold_id().is_some(), one.until.is_none(), one.until)
}
