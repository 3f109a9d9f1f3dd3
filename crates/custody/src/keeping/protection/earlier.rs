//! The restrictions and the one class of an item under rules versions 1 to 6. Frozen: the replayed logs depend on it.

use std::cmp::Reverse;

use strongroom_types::{
    ItemId,
    rows::{RowError, Rows},
};

use super::{RestrictionsAndClass, is_removed};
use crate::{
    item::{
        ITEMS, derived,
        recording::{Member, MemberRelation, Recording},
    },
    keeping::{self, Class, ConfidentialityRow, KEEPING, KeepingRow},
};

/// The protection of the item whose recording this is.
pub(crate) fn protection_in_recording(
    rows: &(impl Rows + ?Sized),
    recording: &Recording,
) -> Result<RestrictionsAndClass, RowError> {
    let mut said = Vec::<(ItemId, Member, KeepingRow)>::new();
    for (id, member) in recording.iter() {
        said.extend(KEEPING.read(rows, &id)?.map(|row| (id, member, row)));
    }
    let mut restrictions = Vec::new();
    let mut released_from = Vec::new();
    let mut classes = Vec::new();
    for (id, source, row) in &said {
        // Only a decision about a copy of the source, or an item between it and this one, narrows what comes from it.
        let is_between = |other: &Member| other.copy_of == source.copy_of || other.kin < source.kin;
        let between = || said.iter().filter(|(_, other, _)| is_between(other)).map(|(.., row)| row);
        for restriction in row.own_restrictions().own {
            if between().any(|row| row.own_restrictions().released_from.contains(&restriction.seq)) {
                released_from.push(restriction.seq);
            } else {
                restrictions.push((*id, restriction));
            }
        }
        let mut lowered = between().filter_map(|row| row.own_restrictions().class_lowered).max();
        // Earlier rules did not note a lowering. They knew one only as the later class of a part.
        for (part, _, row) in said.iter().filter(|(_, other, _)| row.class.is_some() && other.kin < source.kin) {
            let original = ITEMS
                .read(rows, part)?
                .map(|part| derived::protection_source_item(rows, &part.description))
                .transpose()?;
            if original == Some(Some(*id)) {
                lowered = lowered.max(row.class.as_ref().map(|set| set.seq));
            }
        }
        let is_overruled = |set: &ConfidentialityRow| lowered > Some(set.seq);
        let reaches = |set: &ConfidentialityRow| source.kin != MemberRelation::Part || set.class == Class::StateSecret;
        classes.extend(row.class.iter().filter(|set| reaches(set) && !is_overruled(set)));
    }
    restrictions.sort_by_key(|(_, restriction)| Reverse((restriction.kind, restriction.seq)));
    let class = classes.into_iter().max_by_key(|set| (set.class, set.seq)).cloned();
    let classes: Vec<_> = class.iter().filter(|only| only.class != Class::Open).cloned().collect();
    let secrets = super::state_secret_seqs(&classes);
    Ok(RestrictionsAndClass { restrictions, class, classes, secrets, released_from, ..Default::default() })
}

/// Before rules version 6, only a stored part had anything from another item, and only from its original.
pub(super) fn protection_with_original(
    rows: &(impl Rows + ?Sized),
    item: ItemId,
) -> Result<RestrictionsAndClass, RowError> {
    let own = keeping::read(rows, item)?;
    let stored = ITEMS.read(rows, &item)?;
    let is_removed = stored.is_none() && is_removed(rows, item)?;
    let source = stored.map(|row| derived::protection_source_item(rows, &row.description)).transpose()?.flatten();
    let original = source.map(|source| keeping::read(rows, source)).transpose()?.unwrap_or_default();
    let wins = |theirs: &ConfidentialityRow| {
        own.class.as_ref().is_none_or(|own| own.seq < theirs.seq && own.class < theirs.class)
    };
    let class = original.class.filter(wins).or(own.class);
    let restrictions = Some(item).zip(own.last_restriction).into_iter().chain(source.zip(original.last_restriction));
    let classes: Vec<_> = class.iter().filter(|only| only.class != Class::Open).cloned().collect();
    Ok(RestrictionsAndClass {
        secrets: super::state_secret_seqs(&classes),
        restrictions: restrictions.collect(),
        class,
        classes,
        is_removed,
        ..RestrictionsAndClass::default()
    })
}
