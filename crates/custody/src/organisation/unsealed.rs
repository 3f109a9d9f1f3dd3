//! Shards of small originals that a node wrote and could not seal.

use strongroom_profile::act::Act;
use strongroom_types::{EraseList, EraseTarget, ItemId, Rule, UnitId, limits};

use crate::{
    base::{record::Fact, step::Stop},
    disposal::erasure,
    item::tombstone::{self, Tombstone},
    organisation::orphans::{ORPHAN_ITEMS, is_item_known},
    registers::{decision::Decision, freeze},
};

/// Gives up small originals whose shards a node has written, and which it could not seal.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AbandonOriginals {
    #[n(0)]
    pub items: Vec<ItemId>,
    #[n(1)]
    pub unit: UnitId,
}

/// Orders the shards of small originals erased that never came to their seal, and returns their number.
///
/// An id that the rows know is left alone, and the tombstone of any other refuses a seal that is still under way. So
/// no order of commands erases an item. Shards from before a restore are left to the decision of two people.
pub(crate) fn order_unsealed_originals_erased(
    decision: &mut Decision<'_>,
    command: &AbandonOriginals,
) -> Result<u32, Stop> {
    decision.require_calling_node()?;
    freeze::refuse_frozen(&*decision.rows)?;
    let seq = decision.next_seq();
    let mut items = Vec::new();
    for item in command.items.iter().copied().take(limits::ERASE_TARGETS_MAX) {
        if !is_item_known(&*decision.rows, item)? && ORPHAN_ITEMS.read(&*decision.rows, &item)?.is_none() {
            tombstone::write_tombstone(decision.rows, item, &Tombstone::Expired(command.unit.clone(), seq));
            items.push(item);
        }
    }
    let count = u32::try_from(items.len()).expect("they are limited");
    if count > 0 {
        let debris = EraseList::new(items.iter().copied().map(EraseTarget::Item)).expect("they are limited");
        let mut facts = facts!(Unit = &command.unit);
        facts.extend(erasure::erase_list_commitment_facts(decision, Fact::EraseRoot, &debris)?);
        erasure::write_erase_order(decision.rows, seq, None, debris)?;
        decision.append_record(Act::UploadExpire, Rule::C4, items, facts);
    }
    Ok(count)
}
