//! Items with the same bytes, sealed under other names or labels. If one is a state secret, all are.

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{
    ItemId, PrincipalId,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        record::{Fact, Value},
        rules::Rules,
        step::Stop,
    },
    item::{ITEMS, ItemRow, bytes},
    keeping::{
        self, KEEPING, RestrictionKind, RestrictionRow,
        standing::{self, Limit},
    },
    registers::decision::Decision,
};

/// The item and its twins that are not gone. A short companion has no twins.
pub(crate) fn with(rows: &dyn Rows, id: ItemId) -> Result<Vec<(ItemId, ItemRow)>, RowError> {
    let is_telling = |item: &ItemRow| bytes::are_telling(item.original.size_bytes, item.description.is_companion());
    let (Some(item), true) = (ITEMS.read(rows, &id)?.filter(is_telling), Rules::read(rows)?.knows_standings()) else {
        return Ok(Vec::new());
    };
    let mut twins = Vec::new();
    for twin in bytes::items_with(rows, item.original.blake3)?.into_iter().filter(|twin| *twin != id) {
        twins.extend(ITEMS.read(rows, &twin)?.map(|row| (twin, row)));
    }
    twins.push((id, item));
    Ok(twins)
}

/// Restricts those of an item and its twins that are no secret, if one is. Each gets a record, whose reason is that one's id.
pub(crate) fn share_secret(decision: &mut Decision<'_>, id: ItemId, by: &PrincipalId) -> Result<(), Stop> {
    let (twins, mut secret, mut others) = (with(&*decision.rows, id)?, None, Vec::new());
    if twins.len() < 2 {
        return Ok(());
    }
    for (twin, row) in twins {
        match standing::limit(&*decision.rows, twin, &row)? {
            Limit::Secret(_) => secret = Some(twin),
            Limit::None | Limit::Restricted => others.push(twin),
        }
    }
    let Some(reason) = secret.map(|secret| format!("= {secret}")) else { return Ok(()) };
    for twin in others {
        let (mut row, kind) = (keeping::read(&*decision.rows, twin)?, RestrictionKind::SuspectedSecret);
        let facts = BTreeMap::from([
            (Fact::Before, Value::from(row.restriction.map_or("none", |restriction| restriction.kind.name()))),
            (Fact::After, kind.name().into()),
            (Fact::ReasonGiven, reason.as_str().into()),
        ]);
        let seq = decision.record(Act::ItemRestrict, "B10", vec![twin], facts);
        row.restriction = Some(RestrictionRow { kind, reason: reason.clone(), by: by.clone(), seq });
        KEEPING.write(decision.rows, &twin, &row);
    }
    Ok(())
}
