//! Units 单位 and who has their powers (requirements B10).
//!
//! A unit's short name is for good: everything that it made keeps it, and no row is rewritten when a unit ends. What
//! moves is the powers. A unit that has ended names its successor, and the rights of the successor's people reach what
//! the old one had, also by way of a successor that has ended in its turn.

use std::collections::BTreeSet;

use strongroom_types::{
    ProfileName, RecordSeq, Refusal, Rule, UnitId, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::base::step::Stop;

/// Units by short name.
pub const UNITS: Table<UnitId, UnitRow> = Table::new(3, "units");

/// Names that a unit had, by the record that ended each.
pub const UNIT_NAMES: Table<(UnitId, RecordSeq), FormerName> = Table::new(75, "unit_names");

/// Units that a unit succeeded, whether at once or by way of others.
pub const UNIT_FORMERS: Table<(UnitId, UnitId), UnitId> = Table::new(76, "unit_formers");

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct UnitRow {
    /// Short name.
    #[n(0)]
    pub id: UnitId,
    #[n(1)]
    pub full_name: String,
    /// Profile that governs it; always its newest version.
    #[n(2)]
    pub profile: ProfileName,
    /// Since when it is there; none for one that was registered before this was noted.
    #[n(3)]
    pub from: Option<UnixMillis>,
    /// When and to whom its powers went; none while it has them.
    #[n(4)]
    pub ended: Option<UnitEnd>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct UnitEnd {
    /// Compliance time at which its powers went.
    #[n(0)]
    pub at: UnixMillis,
    /// To whom; the first one is the main successor, which has what was not given to another.
    #[n(1)]
    pub successors: Vec<UnitId>,
    #[n(2)]
    pub seq: RecordSeq,
    /// Profile of the main successor at that time: its floor is one more that the items of the old unit have.
    #[n(3)]
    pub profile: ProfileName,
    #[n(4)]
    pub version: u64,
}

/// A name that a unit had.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FormerName {
    #[n(0)]
    pub name: String,
    #[n(1)]
    pub until: UnixMillis,
    /// Record that ended it.
    #[n(2)]
    pub seq: RecordSeq,
}

/// The unit of this short name, ended or not.
pub fn read_live_or_ended(rows: &(impl Rows + ?Sized), id: &UnitId) -> Result<UnitRow, Stop> {
    UNITS.read(rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-unit", unit = id)).into())
}

/// The unit of this short name, where it has its powers: only such a unit is given anything new.
/// Refuses with `NOT_FOUND`, or `WRONG_STATE` where it has ended.
pub fn read_live(rows: &(impl Rows + ?Sized), id: &UnitId) -> Result<UnitRow, Stop> {
    let row = read_live_or_ended(rows, id)?;
    let Some(end) = &row.ended else { return Ok(row) };
    let names: Vec<_> = end.successors.iter().map(UnitId::as_str).collect();
    refuse!(
        WrongState,
        Rule::B10,
        msg!("unit-ended", unit = id, time = end.at, record = end.seq),
        msg!("hint-name-successor-unit", successors = names.join(", "))
    )
}

/// The unit that has the powers of this one now: itself, or the last of its main successors.
pub fn current_successor(rows: &(impl Rows + ?Sized), id: &UnitId) -> Result<UnitRow, Stop> {
    Ok(last_successor(rows, read_live_or_ended(rows, id)?)?)
}

/// Whether two short names stand for the powers of one unit.
pub fn is_same_unit(rows: &(impl Rows + ?Sized), one: &UnitId, other: &UnitId) -> Result<bool, RowError> {
    if one == other {
        return Ok(true);
    }
    match (UNITS.read(rows, one)?, UNITS.read(rows, other)?) {
        (Some(one), Some(other)) => Ok(last_successor(rows, one)?.id == last_successor(rows, other)?.id),
        _ => Ok(false),
    }
}

/// Follows main successors. The way ends: a successor had its powers when it became one, and none comes back.
fn last_successor(rows: &(impl Rows + ?Sized), mut row: UnitRow) -> Result<UnitRow, RowError> {
    while let Some(end) = &row.ended {
        let next = end
            .successors
            .first()
            .ok_or_else(|| corrupt_row_error(format!("unit {} ended without a successor", row.id)))?;
        row = UNITS
            .read(rows, next)?
            .ok_or_else(|| corrupt_row_error(format!("successor {next} of {} is not there", row.id)))?;
    }
    Ok(row)
}

/// Every unit whose powers this one has besides its own.
pub fn former_units(rows: &(impl Rows + ?Sized), id: &UnitId) -> Result<BTreeSet<UnitId>, RowError> {
    let found = UNIT_FORMERS.scan(rows, id, None, limits::UNITS_OF_CHANGE_MAX)?;
    Ok(found.into_iter().map(|(_, former)| former).collect())
}

/// Names that a unit had, oldest first.
pub fn former_names(rows: &(impl Rows + ?Sized), id: &UnitId) -> Result<Vec<FormerName>, RowError> {
    let found = UNIT_NAMES.scan(rows, id, None, limits::PAGE_ROWS_MAX)?;
    Ok(found.into_iter().map(|(_, name)| name).collect())
}

/// The main successors of a unit one after the other, each with when and under which profile it took over.
pub fn succession_chain(rows: &(impl Rows + ?Sized), id: &UnitId) -> Result<Vec<UnitEnd>, RowError> {
    let mut ends = Vec::new();
    let mut next = Some(id.clone());
    while let Some(unit) = next {
        let end = UNITS.read(rows, &unit)?.and_then(|row| row.ended);
        next = end.as_ref().and_then(|end| end.successors.first().cloned());
        ends.extend(end);
    }
    Ok(ends)
}

fn corrupt_row_error(detail: String) -> RowError {
    RowError::Corrupt { table: UNITS.name, detail }
}
