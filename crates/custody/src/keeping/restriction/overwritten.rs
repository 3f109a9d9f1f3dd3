//! Before rules version 6, a second restriction replaced the first. The upgrade finds those that nobody lifted in the item's
//! records, and puts them in force again. Their offices see them in the inbox.

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{ItemId, RecordSeq, Rule};

use super::{Said, add_and_record};
use crate::{
    base::{
        record::{Fact, Record, Value},
        step::Stop,
    },
    item::{ITEMS, derived, history},
    keeping::{self, KEEPING, RestrictionKind},
    registers::decision::Decision,
};

/// Doing it again changes nothing.
pub(crate) fn restore_restrictions(decision: &mut Decision<'_>, id: ItemId) -> Result<(), Stop> {
    let mut unlifted = BTreeMap::new();
    let mut whole = None;
    for (seq, record) in
        history::accepted_records_of_acts(decision, id, &[Act::ItemSeal, Act::ItemRestrict, Act::ItemUnrestrict])?
    {
        let kind = |fact| record.fact_as_text(fact).and_then(RestrictionKind::from_name);
        if record.act == Act::ItemSeal {
            whole = source_item_from_seal(&record);
        } else if let (Act::ItemUnrestrict, Some(kind)) = (record.act, kind(Fact::Before)) {
            unlifted.remove(&kind);
        } else if let (Act::ItemRestrict, Some(kind)) = (record.act, kind(Fact::After)) {
            unlifted.insert(kind, (seq, record));
        }
    }
    // Earlier rules also forgot the original of a part that went, so its restriction would reach nothing.
    if let (Some(whole), None) = (whole, ITEMS.read(&*decision.rows, &id)?) {
        derived::tie_part_to_whole(decision.rows, whole, id);
    }
    let own = keeping::read(&*decision.rows, id)?.own_restrictions().own;
    unlifted.retain(|kind, _| own.iter().all(|own| own.kind != *kind));

    unlifted
        .into_iter()
        .try_for_each(|(kind, (first, record))| reinstate_restriction(decision, id, kind, (first, &record)))
}

/// Sets the restriction of an earlier record again, in the name of its author.
pub(super) fn reinstate_restriction(
    decision: &mut Decision<'_>,
    id: ItemId,
    kind: RestrictionKind,
    (first, record): (RecordSeq, &Record),
) -> Result<(), Stop> {
    let Some(by) = history::author(record) else { return Ok(()) };
    let reason = record.fact_as_text(Fact::ReasonGiven).unwrap_or_default();
    let facts = facts!(Principal = &by, Entry = first.0);
    let seq = add_and_record(decision, id, kind, Said { by: &by, reason, rule: Rule::B10, facts })?;
    let mut row = keeping::read(&*decision.rows, id)?;
    row.restrictions.get_or_insert_default().restored.push((seq, decision.wall));
    KEEPING.write(decision.rows, &id, &row);
    Ok(())
}

fn source_item_from_seal(seal: &Record) -> Option<ItemId> {
    if let Some(Value::Bytes(original)) = seal.facts.get(&Fact::DerivedFrom) {
        return ItemId::try_from(original.as_slice()).ok();
    }
    seal.fact_as_text(Fact::Form)?.lines().find_map(|line| line.strip_prefix("companion_of=")?.parse().ok())
}
