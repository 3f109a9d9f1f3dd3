//! The unit that a register or a figure is asked for.

use strongroom_custody::registers::access::require_within_unit;

use crate::handlers::prelude::*;

/// The requested unit, checked against the caller's rights; `None` selects every unit that those reach.
pub(super) fn parse_authorized_unit(look: &ReadContext<'_>, unit_id: &str) -> Result<Option<UnitId>, Refusal> {
    let unit = convert::parse_optional_text("unit_id", unit_id)?;
    unit.iter().try_for_each(|unit| require_within_unit(&look.principal, unit))?;
    Ok(unit)
}
