//! Whether an answer may name an item that the reader did not ask for.

use strongroom_custody::{item, keeping::transfer::check_rights_over_item_of_unit};

use super::prelude::*;

/// Whether the reader's rights reach an item, stored or gone.
pub(super) fn may_access_stored_or_gone_item(look: &ReadContext<'_>, id: ItemId) -> Result<bool, Stop> {
    let Some(unit) = item::unit_of(look.rows, id)? else { return Ok(false) };
    match check_rights_over_item_of_unit(look.rows, &look.principal, id, &unit) {
        Ok(()) => Ok(true),
        Err(Stop::Refused(_)) => Ok(false),
        Err(stop @ Stop::Rows(_)) => Err(stop),
    }
}
