//! The snapshots that are on their way to other members, for which the log keeps its entries.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// The snapshots that this node is sending: the last entry of each, by transfer number. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Transfers(Arc<Mutex<BTreeMap<u64, u64>>>);

impl Transfers {
    pub(crate) fn register_transfer(&self, last_index: u64) -> Transfer {
        let mut under_way = self.lock();
        // Keyed by number and not by member: a cancelled transfer may end after the next to that member has begun.
        let number = under_way.last_key_value().map_or(0, |(last, _)| last + 1);
        under_way.insert(number, last_index);
        Transfer { of: self.clone(), number }
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, u64>> {
        // The map is consistent after every step, so poisoning can be ignored.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Registers a snapshot transfer until it is dropped.
pub(crate) struct Transfer {
    of: Transfers,
    number: u64,
}

impl Drop for Transfer {
    fn drop(&mut self) {
        self.of.lock().remove(&self.number);
    }
}
