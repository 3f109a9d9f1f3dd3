//! A card has the words of an activity only if both are of one unit. So when units become one, their cards are filed again.

use minicbor::bytes::ByteVec;
use strongroom_types::{
    UnitId,
    rows::{RowError, Rows},
};

use super::{Changes, Update};
use crate::{
    base::{
        scan,
        subtable::{Number, Subtable},
    },
    registers::unit::{self, UNITS},
    search::filing::{self, CARDS},
};

/// Each with the key of its last card that is done.
const UNITS_TO_REFILE: Subtable<UnitId, (UnitId, Option<ByteVec>)> =
    Subtable::new(Number::UnitsToRefile, "units_to_refile");

const CARDS_PER_TICK: usize = 200;

pub(super) fn plan_refiling_for_ended_units(_: &dyn Rows, changes: &Changes) -> Result<Update, RowError> {
    let mut ended = Vec::new();
    for value in changes.iter().filter(|((table, _), _)| *table == UNITS.id).flat_map(|(_, value)| value) {
        let row = UNITS.decode(value)?;
        ended.extend(row.ended.map(|_| row.id));
    }
    Ok(Box::new(move |rows, _| {
        for one in &ended {
            for other in scan::values_under_prefix(&UNITS, rows, &())? {
                if unit::is_same_unit(rows, one, &other.id)? {
                    UNITS_TO_REFILE.write(rows, other.id.clone(), &(other.id, None));
                }
            }
        }
        if ended.is_empty() { Ok(()) } else { reindex_next_page_of_ended_units(rows) }
    }))
}

pub(super) fn reindex_next_page_of_ended_units(rows: &mut dyn Rows) -> Result<(), RowError> {
    let mut left = CARDS_PER_TICK;
    for (unit, after) in UNITS_TO_REFILE.values_under_prefix(rows, &())? {
        let mut page = CARDS.scan(rows, &unit, after.as_ref().map(|key| key.as_slice()), left)?;
        filing::reindex_items(rows, &page.iter().map(|(_, card)| card.item).collect())?;
        left -= page.len();
        if left == 0 {
            UNITS_TO_REFILE.write(rows, unit.clone(), &(unit, page.pop().map(|(key, _)| key.into())));
            break;
        }
        UNITS_TO_REFILE.remove(rows, unit);
    }
    Ok(())
}
