//! The small originals that this node has written and not sealed, until their erasure is ordered.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
};

use strongroom_types::{ItemId, UnitId};

/// With the boot time at which each was given up, oldest first.
#[derive(Default)]
pub(crate) struct Unsealed(Mutex<VecDeque<(i64, ItemId, UnitId)>>);

impl Unsealed {
    pub(crate) fn lock(&self) -> MutexGuard<'_, VecDeque<(i64, ItemId, UnitId)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
