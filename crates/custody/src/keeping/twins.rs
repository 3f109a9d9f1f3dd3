//! Items with the same bytes, sealed under other names or labels. If one is a state secret, all are.
//!
//! Only rules version 5 copies that from item to item. Later ones look at the whole recording.

use strongroom_profile::act::Act;
use strongroom_types::{
    ItemId, PrincipalId, Rule,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        record::{Fact, Facts},
        rules::Rules,
        step::Stop,
    },
    item::{ITEMS, ItemRow, bytes},
    keeping::{
        self, Class, ConfidentialityRow, KEEPING, RestrictionKind,
        restriction::restrict_as_suspected_secret,
        standing::{self, ItemStatus},
    },
    registers::decision::Decision,
};

/// The item and its twins that are not gone. A short companion has no twins.
pub(crate) fn item_and_identical_copies(rows: &dyn Rows, id: ItemId) -> Result<Vec<(ItemId, ItemRow)>, RowError> {
    let is_telling =
        |item: &ItemRow| bytes::are_enough_to_identify(item.original.size_bytes, item.description.is_companion());
    let (Some(item), true) =
        (ITEMS.read(rows, &id)?.filter(is_telling), Rules::read(rows)?.tracks_item_status_and_holder_copies())
    else {
        return Ok(Vec::new());
    };
    let mut twins = Vec::new();
    for twin in bytes::items_with_blake3(rows, item.original.blake3)?.into_iter().filter(|twin| *twin != id) {
        twins.extend(ITEMS.read(rows, &twin)?.map(|row| (twin, row)));
    }
    twins.push((id, item));
    Ok(twins)
}

/// Gives an item and its twins the restriction and the class of a state secret that any item with their bytes has or had. Each
/// gets a record that names that item.
pub(crate) fn spread_secret_to_twins(decision: &mut Decision<'_>, id: ItemId, by: &PrincipalId) -> Result<(), Stop> {
    if decision.rules.protects_whole_recordings() {
        return Ok(());
    }
    let twins = item_and_identical_copies(&*decision.rows, id)?;
    let Some(blake3) = twins.last().map(|(_, row)| row.original.blake3) else { return Ok(()) };
    let all = bytes::items_with_blake3(&*decision.rows, blake3)?;
    if all.len() <= 1 {
        return Ok(());
    }
    for source in &all {
        let said = keeping::protection_in_effect(&*decision.rows, *source)?;
        let is_classed = said.class.as_ref().is_some_and(|set| set.class == Class::StateSecret);
        let is_suspected = said.cited_restriction().is_some_and(|set| set.kind == RestrictionKind::SuspectedSecret);
        let is_removed = matches!(standing::item_status(&*decision.rows, *source)?, Some(ItemStatus::Removed(_)));
        let reason = format!("= {source}");
        for (twin, _) in twins.iter().filter(|(twin, _)| twin != source) {
            if is_classed {
                classify_as_state_secret(decision, *twin, &reason, by)?;
            }
            if is_suspected || is_removed {
                restrict_as_suspected_secret(decision, *twin, &reason, by)?;
            }
        }
    }
    Ok(())
}

fn classify_as_state_secret(
    decision: &mut Decision<'_>,
    id: ItemId,
    basis: &str,
    by: &PrincipalId,
) -> Result<(), Stop> {
    let mut row = keeping::read(&*decision.rows, id)?;
    let class = Class::StateSecret;
    let before = row.class.map_or(Class::Open, |set| set.class);
    if before != class {
        let said = [(Fact::Before, before.name()), (Fact::After, class.name()), (Fact::Basis, basis)];
        let seq = decision.append_record(Act::ItemClassify, Rule::G11, vec![id], facts_with_principal(said, by));
        row.class = Some(ConfidentialityRow { class, basis: basis.to_owned(), by: by.clone(), seq });
        KEEPING.write(decision.rows, &id, &row);
    }
    Ok(())
}

/// The record of a tick has no person of its own.
fn facts_with_principal(said: [(Fact, &str); 3], by: &PrincipalId) -> Facts {
    said.into_iter().chain([(Fact::Principal, by.as_str())]).map(|(fact, text)| (fact, text.into())).collect()
}
