//! Shards of small originals that a node wrote and could not seal.

use strongroom_profile::act::Act;
use strongroom_types::{EraseList, EraseTarget, ItemId, Rule, UnitId, limits};

use crate::{
    base::{record::Fact, step::Stop},
    disposal::erasure,
    item::tombstone::{self, Tombstone},
    organisation::orphans::{ORPHAN_ITEMS, is_known},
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
pub(crate) fn abandon(decision: &mut Decision<'_>, command: &AbandonOriginals) -> Result<u32, Stop> {
    decision.node()?;
    freeze::refuse_frozen(&*decision.rows)?;
    let (seq, mut items) = (decision.next_seq(), Vec::new());
    for item in command.items.iter().copied().take(limits::ERASE_TARGETS_MAX) {
        if !is_known(&*decision.rows, item)? && ORPHAN_ITEMS.read(&*decision.rows, &item)?.is_none() {
            tombstone::bury(decision.rows, item, &Tombstone::Expired(command.unit.clone(), seq));
            items.push(item);
        }
    }
    let count = u32::try_from(items.len()).expect("they are limited");
    if count > 0 {
        let debris = EraseList::new(items.iter().copied().map(EraseTarget::Item)).expect("they are limited");
        let mut facts = facts!(Unit = &command.unit);
        facts.extend(erasure::permit_facts(decision, Fact::EraseRoot, &debris)?);
        erasure::order(decision.rows, seq, None, debris)?;
        decision.record(Act::UploadExpire, Rule::C4, items, facts);
    }
    Ok(count)
}
