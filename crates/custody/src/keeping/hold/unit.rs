//! A hold that a unit's officer has placed is that unit's only while all that it names is. Then it is the agency's, so that
//! nobody signs away a hold on another unit's footage.

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
use strongroom_types::{CaseId, UnitId, rows::Rows};

use super::{HOLDS, HOLDS_BY_CASE, HoldScope, listed, naming};
use crate::{
    base::{record::Fact, scan, step::Stop},
    item::{ITEMS, sealed},
    keeping::{case, shared},
    registers::{decision::Decision, unit},
};

/// Whether a scope names nothing outside the unit of a hold.
pub(super) fn is_within(rows: &dyn Rows, unit: Option<&UnitId>, scope: &HoldScope) -> Result<bool, Stop> {
    let Some(unit) = unit else { return Ok(true) };
    let mut units: Vec<_> = scope.queries.iter().map(|query| query.unit.clone()).collect();
    for item in &scope.items {
        units.push(Some(sealed(rows, *item)?.description.unit));
    }
    for id in &scope.cases {
        units.push(Some(case::read(rows, id)?.unit));
    }
    Ok(units.iter().all(|named| named.as_ref() == Some(unit)))
}

/// Runs after every command, and gives the agency the holds on what has moved to another unit.
pub(crate) fn follow(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let (rows, mut moved) = (&*decision.rows, Vec::new());
    for record in decision.records.iter().filter(|it| it.refused.is_none() && decision.rules.adds_protections_up()) {
        for id in record.items.iter().filter(|_| record.act == Act::RefilingApply) {
            let Some(item) = ITEMS.read(rows, id)? else { continue };
            let activities: BTreeSet<_> = shared::activities_of(rows, *id, &item)?;
            let holds = naming(rows, *id, &activities, [])?;
            moved.extend(holds.into_iter().map(|hold| (hold, item.description.unit.clone())));
        }
        let case = record.text(Fact::Case).filter(|_| record.act == Act::CaseAccept);
        if let Some(id) = case.and_then(|id| id.parse::<CaseId>().ok()) {
            for hold in scan::values(&HOLDS_BY_CASE, rows, &id)? {
                moved.push((listed(rows, &hold)?, case::read(rows, &id)?.unit));
            }
        }
    }
    for (mut hold, now_in) in moved {
        if let Some(own) = &hold.unit
            && !unit::same(&*decision.rows, own, &now_in)?
        {
            hold.unit = None;
            HOLDS.write(decision.rows, &hold.id, &hold);
        }
    }
    Ok(())
}
