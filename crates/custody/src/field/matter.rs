//! Matters 业务事项: a case system's word on who did what from when to when. [`crate::tagging`] has the rules that match
//! recordings to them.

use std::collections::BTreeMap;

use strongroom_types::{
    ActivityId, CaseId, ItemId, PrincipalId, RecordSeq, UnitId, UnixMillis, named,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::subtable::{Number, Subtable},
    field::activity::row::Officer,
    keeping::shared::ACTIVITY_ITEMS,
};

/// Each under the number of the activity that it became.
pub const MATTERS: Table<ActivityId, MatterRow> = Table::new(147, "matters");

/// The matters of each registered officer, by their start.
pub(crate) const MATTERS_BY_OFFICER: Table<(PrincipalId, UnixMillis, ActivityId), ActivityId> =
    Table::new(148, "matters_by_officer");

/// The matters of each system whose case is not bound yet, by the record that posted them.
pub(crate) const UNSETTLED: Table<(PrincipalId, RecordSeq), ActivityId> = Table::new(149, "unsettled_matters");

/// Every system that has posted a matter, with the record before which it has called its matters complete.
pub(crate) const SYSTEMS: Table<(), BTreeMap<PrincipalId, RecordSeq>> = Table::new(158, "matter_systems");

/// Doubtful matches that wait for an answer.
pub const DOUBTS: Table<(UnitId, ItemId), DoubtRow> = Table::new(159, "matter_doubts");

/// Matters that a person has ruled out for a recording.
pub(crate) const DECLINED: Table<ItemId, Vec<ActivityId>> = Table::new(166, "declined_matters");

/// Recordings that a person has attached to a matter, by the record of that, each with the compliance time of its binding.
pub(crate) const BINDINGS_DUE: Subtable<RecordSeq, (RecordSeq, ItemId, UnixMillis)> =
    Subtable::new(Number::BindingsDue, "bindings_due");

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Matter {
    #[n(0)]
    pub activity: ActivityId,
    #[n(1)]
    pub unit: UnitId,
    #[n(2)]
    pub kind: String,
    #[n(3)]
    pub officers: Vec<Officer>,
    #[n(4)]
    pub start: UnixMillis,
    #[n(5)]
    pub end: UnixMillis,
    #[n(6)]
    pub place: String,
    #[n(7)]
    pub title: String,
    #[n(8)]
    pub party: String,
    #[n(9)]
    pub case: Option<CaseId>,
    #[n(10)]
    pub labels: BTreeMap<String, String>,
    /// Whether a camera's clock counts as right where no docking measured it.
    #[n(11)]
    pub trusts_clocks: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct MatterRow {
    /// As it was posted last, in codes and registered spellings.
    #[n(0)]
    pub matter: Matter,
    #[n(1)]
    pub system: PrincipalId,
    /// The record of that.
    #[n(2)]
    pub seq: RecordSeq,
    /// Its compliance time.
    #[n(3)]
    pub posted_at: UnixMillis,
    /// Whether the wait for overlapping matters is over.
    #[n(4)]
    pub is_settled: bool,
    /// The record that opened its case. The case's number can change, and go to another case.
    #[n(5)]
    pub case_opened: Option<RecordSeq>,
    /// The registered people that its officers are or may be. A row of rules version 5 has none, and its names say who.
    #[n(6)]
    pub people: Option<Vec<(PrincipalId, OfficerMatch)>>,
}

/// How a matter names a registered person.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum OfficerMatch {
    /// By their registered card, or without a card by a name that is theirs alone.
    #[n(0)]
    Register,
    /// By their name, with this folded card, which the register lacks.
    #[n(1)]
    Name(#[n(0)] String),
    /// By a name that somebody else has too.
    #[n(2)]
    SharedName,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DoubtRow {
    #[n(0)]
    pub item: ItemId,
    /// Who may have had the camera.
    #[n(1)]
    pub officers: Vec<PrincipalId>,
    #[n(2)]
    pub why: Doubt,
    /// The matters in question.
    #[n(3)]
    pub matters: Vec<ActivityId>,
    #[n(4)]
    pub since: UnixMillis,
}

named! {
    /// Why a match needs a person.
    pub enum Doubt {
        /// Several matters fit, or a person has put the recording in another activity.
        0 Overlap = "overlap",
        /// The recording reaches outside the matter.
        1 Outside = "outside",
        /// The recording's time is not certain.
        2 Clock = "clock",
        /// The camera was changing hands, or is disputed.
        3 Holder = "holder",
        /// A person has bound the recording to another case.
        4 OtherCase = "other-case",
        /// The matter's case is closed or archived.
        5 CaseEnded = "case-ended",
        /// The recording was tagged, and no longer fits that matter.
        6 Changed = "changed",
        /// A rule refused a tag. The refusal is among the item's records.
        7 Refused = "refused",
        /// The recording is restricted, as private or as a suspected secret.
        8 Restricted = "restricted",
        /// Two people have the officer's name, and no registered card tells them apart.
        9 Namesake = "namesake",
    }
}

/// Whether any system has posted a matter.
pub(crate) fn has_any_system_posted(rows: &(impl Rows + ?Sized)) -> Result<bool, RowError> {
    Ok(SYSTEMS.read(rows, &())?.is_some())
}

/// Whether a person has attached the recording to this matter so recently that it is not bound yet.
pub(crate) fn is_case_binding_pending(
    rows: &(impl Rows + ?Sized),
    activity: &ActivityId,
    item: ItemId,
) -> Result<bool, RowError> {
    let Some(attached) = ACTIVITY_ITEMS.read(rows, &(activity.clone(), item))? else { return Ok(false) };
    Ok(BINDINGS_DUE.read(rows, attached.seq)?.is_some())
}
