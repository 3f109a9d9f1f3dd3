//! The quarantine of a part under rules versions 1 to 6. Frozen: the replayed logs depend on it.

use strongroom_types::{
    ItemId, Refusal,
    rows::{RowError, Rows},
};

use crate::{
    base::rules::Rules,
    item::{
        ITEMS, derived, quarantine_refusal,
        recording::{MemberRelation, Recording},
        trace,
    },
};

pub(super) fn recording_quarantine_refusal(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
) -> Result<Option<Refusal>, RowError> {
    if !Rules::read(rows)?.protects_whole_recordings() {
        return Ok(None);
    }
    let own = trace::read_item_or_trace(rows, id)?
        .map(|own| derived::films_or_original_of(rows, id, &own))
        .transpose()?
        .unwrap_or_default();
    let mut shut = None;
    let mut is_admitted = false;
    for (other, _) in
        Recording::load(rows, id)?.iter().filter(|(other, it)| *other != id && it.kin != MemberRelation::Part)
    {
        let Some(row) = ITEMS.read(rows, &other)? else { continue };
        if row.was_erased_before_restore() {
            return Ok(Some(quarantine_refusal(other, &row)));
        }
        match (own.contains(&other), row.quarantined) {
            (true, true) => shut = Some(quarantine_refusal(other, &row)),
            (true, false) => is_admitted = true,
            (false, _) => {}
        }
    }
    Ok(if is_admitted { None } else { shut })
}
