//! Before rules version 6, a second restriction replaced the first. The upgrade finds those that nobody lifted in the item's
//! records, and puts them in force again. Their offices see them in the inbox.

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{ItemId, RecordSeq, Rule};

use super::{Said, add};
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
pub(crate) fn restore(decision: &mut Decision<'_>, id: ItemId) -> Result<(), Stop> {
    let (mut unlifted, mut whole) = (BTreeMap::new(), None);
    for (seq, record) in history::of(decision, id, &[Act::ItemSeal, Act::ItemRestrict, Act::ItemUnrestrict])? {
        let kind = |fact| record.text(fact).and_then(RestrictionKind::from_name);
        if record.act == Act::ItemSeal {
            whole = whole_of(&record);
        } else if let (Act::ItemUnrestrict, Some(kind)) = (record.act, kind(Fact::Before)) {
            unlifted.remove(&kind);
        } else if let (Act::ItemRestrict, Some(kind)) = (record.act, kind(Fact::After)) {
            unlifted.insert(kind, (seq, record));
        }
    }
    // Earlier rules also forgot the original of a part that went, so its restriction would reach nothing.
    if let (Some(whole), None) = (whole, ITEMS.read(&*decision.rows, &id)?) {
        derived::tie(decision.rows, whole, id);
    }
    let own = keeping::read(&*decision.rows, id)?.restricted().own;
    unlifted.retain(|kind, _| own.iter().all(|own| own.kind != *kind));

    unlifted.into_iter().try_for_each(|(kind, (first, record))| put_back(decision, id, kind, (first, &record)))
}

/// Sets the restriction of an earlier record again, in the name of its author.
pub(super) fn put_back(
    decision: &mut Decision<'_>,
    id: ItemId,
    kind: RestrictionKind,
    (first, record): (RecordSeq, &Record),
) -> Result<(), Stop> {
    let Some(by) = history::author(record) else { return Ok(()) };
    let (reason, facts) =
        (record.text(Fact::ReasonGiven).unwrap_or_default(), facts!(Principal = &by, Entry = first.0));
    let seq = add(decision, id, kind, Said { by: &by, reason, rule: Rule::B10, facts })?;
    let mut row = keeping::read(&*decision.rows, id)?;
    row.restrictions.get_or_insert_default().restored.push((seq, decision.wall));
    KEEPING.write(decision.rows, &id, &row);
    Ok(())
}

fn whole_of(seal: &Record) -> Option<ItemId> {
    if let Some(Value::Bytes(original)) = seal.facts.get(&Fact::DerivedFrom) {
        return ItemId::try_from(original.as_slice()).ok();
    }
    seal.text(Fact::Form)?.lines().find_map(|line| line.strip_prefix("companion_of=")?.parse().ok())
}
