//! How far a replica's tables are free of erased keys. An archive's copy of those tables is as free.
//!
//! A replica attests for a series only after its last batch. But each purge covers all keys that were erased before it,
//! so an attestation for a later disposal or removal says as much of the series' batches so far.

use strongroom_types::{
    NodeId, RecordSeq,
    rows::{RowError, Rows},
};

use super::{ErasureSite, sites};
use crate::{
    base::subtable::{Number, Subtable},
    registers::decision::Decision,
};

/// The newest order for which each replica has attested.
const KEYS_PURGED: Subtable<NodeId, RecordSeq> = Subtable::new(Number::KeysPurged, "keys_purged");

/// The first record whose erased keys a replica may still hold. None if it owes no attestation.
pub fn first_record_with_unpurged_keys(rows: &dyn Rows, node: NodeId) -> Result<Option<RecordSeq>, RowError> {
    let Some((owed, _)) = sites::pending_orders_of_site(rows, ErasureSite::Replica(node), 1)?.pop() else {
        return Ok(None);
    };
    Ok(Some(KEYS_PURGED.read(rows, node)?.map_or(owed, |purged| owed.max(RecordSeq(purged.0 + 1)))))
}

/// Takes note that a replica has attested for this order.
pub(super) fn advance_purged_mark(decision: &mut Decision<'_>, node: NodeId, order: RecordSeq) -> Result<(), RowError> {
    if KEYS_PURGED.read(&*decision.rows, node)? < Some(order) {
        KEYS_PURGED.write(decision.rows, node, &order);
    }
    Ok(())
}
