//! A recording that names another unit's matter is not tagged. So when units become one, all matters are looked at again.

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::limits;

use crate::{
    base::{
        record::Fact,
        step::Stop,
        subtable::{Number, Subtable},
    },
    field::matter::{self, MATTERS},
    item,
    registers::{decision::Decision, unit},
    tagging::matching,
};

/// The key of the last matter that is done.
const TO_REVIEW: Subtable<(), ByteVec> = Subtable::new(Number::MattersToReview, "matters_to_review");

const MATTERS_PER_TICK: usize = 200;

/// Begins if this tick has ended a unit, and else goes on with the next matters.
pub(super) fn rematch_next_matters(decision: &mut Decision<'_>) -> Result<(), Stop> {
    // Only the record of a new name says what came after.
    let has_ended =
        decision.records.iter().any(|it| it.act == Act::UnitChange && it.fact_as_text(Fact::After).is_none());
    let after = match TO_REVIEW.read(&*decision.rows, ())? {
        _ if has_ended && matter::has_any_system_posted(&*decision.rows)? => None,
        Some(last) => Some(last.to_vec()),
        None => return Ok(()),
    };
    let page = MATTERS.scan(&*decision.rows, &(), after.as_deref(), MATTERS_PER_TICK)?;
    let mut looked = 0;
    for (number, (key, row)) in (1..).zip(page) {
        for id in matching::items_ever_attached(&*decision.rows, &row.matter.activity)? {
            looked += 1;
            if let Some(other) = item::unit_of(&*decision.rows, id)?.filter(|unit| *unit != row.matter.unit)
                && unit::is_same_unit(&*decision.rows, &other, &row.matter.unit)?
            {
                matching::match_recording(decision, id)?;
            }
        }
        if number == MATTERS_PER_TICK || looked >= limits::PAGE_ROWS_MAX {
            TO_REVIEW.write(decision.rows, (), &key.into());
            return Ok(());
        }
    }
    TO_REVIEW.remove(decision.rows, ());
    Ok(())
}
