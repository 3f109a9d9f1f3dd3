//! The checks of items for loss that are under way on this node.

use std::{
    collections::BTreeMap,
    sync::{Mutex, PoisonError},
};

use strongroom_types::{ItemId, Refusal};
use tokio::sync::watch;

/// Checks that run on this node. They outlive the call that began them, because a large item takes longer than a call.
#[derive(Default)]
pub(crate) struct Checks(Mutex<BTreeMap<ItemId, Check>>);

impl Checks {
    pub(crate) fn lock(&self) -> std::sync::MutexGuard<'_, BTreeMap<ItemId, Check>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn remove_if_same(&self, item: ItemId, check: &Check) {
        let mut checks = self.lock();
        if checks.get(&item).is_some_and(|known| known.same_channel(check)) {
            checks.remove(&item);
        }
    }
}

pub(crate) type Check = watch::Receiver<Option<Result<ItemCheckResult, Refusal>>>;

/// The result of checking an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ItemCheckResult {
    /// Every chunk was read and verified.
    Readable,
    /// A chunk has too few shards left.
    Lost,
}
