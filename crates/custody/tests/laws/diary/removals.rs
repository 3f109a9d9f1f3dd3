//! Secrets that were removed, and the parts of them that arrive afterwards.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{Answer, Command, item::Description};
use strongroom_types::{ItemId, RecordSeq, RemovalId};

use crate::{diary::Event, footage::Item};

#[derive(Clone, Default)]
pub(crate) struct Removals {
    /// New items whose sender named a removed film, each with its seal.
    pub(crate) late_parts: BTreeMap<Item, RecordSeq>,
    proposed: BTreeMap<RemovalId, Vec<ItemId>>,
    removed: BTreeSet<ItemId>,
}

impl Removals {
    pub(super) fn note_event(&mut self, event: &Event<'_>) {
        match (event.command, event.answer) {
            (Command::ProposeRemoval(proposal), Answer::Removal(row)) => {
                self.proposed.insert(row.id, proposal.items.clone());
            }
            (Command::ExecuteRemoval(execution), _) => {
                self.removed.extend(self.proposed.remove(&execution.removal).unwrap_or_default());
            }
            _ => {}
        }
    }

    pub(super) fn note_new_item(&mut self, item: Item, description: &Description, event: &Event<'_>) {
        let named = description.facts.as_ref().and_then(|facts| facts.companion_of);
        if named.is_some_and(|film| self.removed.contains(&film)) {
            self.late_parts.entry(item).or_insert(event.seq);
        }
    }
}
