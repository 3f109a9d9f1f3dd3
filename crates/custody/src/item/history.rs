//! The earlier records of an item. They have what its rows have lost: replaced decisions, and the name of what is gone.

use strongroom_profile::act::Act;
use strongroom_types::{ItemId, PrincipalId, RecordSeq, rows::RowError};

use crate::{
    base::{
        record::{Fact, Record},
        scan,
    },
    item::RECORDS_BY_ITEM,
    registers::decision::Decision,
};

/// The records of these acts that were not refused, oldest first. It reads every record of the item.
pub(crate) fn accepted_records_of_acts(
    decision: &Decision<'_>,
    id: ItemId,
    acts: &[Act],
) -> Result<Vec<(RecordSeq, Record)>, RowError> {
    let mut found = Vec::new();
    for listed in scan::rows_with_keys(&RECORDS_BY_ITEM, &*decision.rows, &id) {
        let seq = RecordSeq(listed?.0.last_chunk().map_or(0, |seq| u64::from_be_bytes(*seq)));
        let record = (decision.ledger)(&*decision.rows, seq)?;
        found.extend(record.filter(|it| it.refused.is_none() && acts.contains(&it.act)).map(|it| (seq, it)));
    }
    Ok(found)
}

/// The person who took a step, or in whose name a tick took it.
pub(crate) fn author(record: &Record) -> Option<PrincipalId> {
    record.stamp.principal.clone().or_else(|| record.fact_as_text(Fact::Principal)?.parse().ok())
}
