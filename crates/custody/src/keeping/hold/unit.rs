//! A hold that a unit's officer has placed is that unit's only while all that it names is. Then it is the agency's, so that
//! nobody signs away a hold on another unit's footage.

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
use strongroom_types::{CaseId, ItemId, UnitId, rows::Rows};

use super::{HOLDS, HOLDS_BY_CASE, HoldScope, holds_on_item_activity_or_case, read_indexed_hold};
use crate::{
    base::{record::Fact, scan, step::Stop},
    item::{ITEMS, read_sealed, tombstone},
    keeping::{case, shared},
    registers::{decision::Decision, unit},
};

/// Whether a scope, and the items that were named with it and are `gone`, have nothing outside the unit of a hold.
pub(super) fn is_scope_within_unit(
    rows: &dyn Rows,
    unit: Option<&UnitId>,
    scope: &HoldScope,
    gone: impl Iterator<Item = ItemId>,
) -> Result<bool, Stop> {
    let Some(unit) = unit else { return Ok(true) };
    let mut units: Vec<_> = scope.queries.iter().map(|query| query.unit.clone()).collect();
    for item in &scope.items {
        units.push(Some(read_sealed(rows, *item)?.description.unit));
    }
    for item in gone {
        units.push(tombstone::read_tombstone(rows, item)?.map(|was| was.unit().clone()));
    }
    for id in &scope.cases {
        units.push(Some(case::read(rows, id)?.unit));
    }
    Ok(units.iter().all(|named| named.as_ref() == Some(unit)))
}

/// Runs after every command, and gives the agency the holds on what has moved to another unit.
pub(crate) fn give_moved_holds_to_agency(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let rows = &*decision.rows;
    let mut moved = Vec::new();
    for record in decision.records.iter().filter(|it| it.refused.is_none()) {
        if record.act == Act::RefilingApply {
            for id in &record.items {
                let Some(item) = ITEMS.read(rows, id)? else { continue };
                let activities: BTreeSet<_> = shared::all_activities_of_item(rows, *id, &item)?;
                let holds = holds_on_item_activity_or_case(rows, *id, &activities, [])?;
                moved.extend(holds.into_iter().map(|hold| (hold, item.description.unit.clone())));
            }
        }
        if record.act == Act::CaseAccept
            && let Some(id) = record.fact_as_text(Fact::Case).and_then(|id| id.parse::<CaseId>().ok())
        {
            for hold in scan::values_under_prefix(&HOLDS_BY_CASE, rows, &id)? {
                moved.push((read_indexed_hold(rows, &hold)?, case::read(rows, &id)?.unit));
            }
        }
    }
    for (mut hold, now_in) in moved {
        if let Some(own) = &hold.unit
            && !unit::is_same_unit(&*decision.rows, own, &now_in)?
        {
            hold.unit = None;
            HOLDS.write(decision.rows, &hold.id, &hold);
        }
    }
    Ok(())
}
