//! Bulk load into the state of a stopped node, bypassing the log: how a bench gets ten million items in minutes.
//!
//! No command of the product does this. A load changes the state digest, so every replica of the group must be given
//! the same state. An interrupted load leaves an unusable state.

use std::path::Path;

use strongroom_types::rows::{MemoryRows, Rows, TableId};

use crate::{
    digest::StateDigest,
    live::{Applied, Change, Live, StateView},
    state_machine::select_live_folder_and_remove_others,
    store_error::StoreError,
};

/// A state that is open for a bulk load.
pub struct BulkLoad {
    view: StateView,
    applied: Applied,
}

impl BulkLoad {
    /// Opens the state in a node's folder of metadata. Fails if the node is running.
    pub fn open(folder: &Path) -> Result<Self, StoreError> {
        let live = Live::open_for_bulk_load(&select_live_folder_and_remove_others(&folder.join("state"))?)?;
        Ok(Self { applied: live.read_applied()?, view: StateView { live: live.into() } })
    }

    #[must_use]
    pub fn digest(&self) -> StateDigest {
        self.applied.digest()
    }

    /// The rows so far, read as a node reads them.
    #[must_use]
    pub const fn view(&self) -> &StateView {
        &self.view
    }

    /// Takes every row out of a small state, to be changed and added again.
    pub fn remove_and_return_all_rows(&mut self) -> Result<MemoryRows, StoreError> {
        let mut all = MemoryRows::default();
        let mut changes = Vec::new();
        for table in (0..=u8::MAX).map(TableId) {
            let stored = self.view.rows().scan(table, &[], std::ops::Bound::Unbounded, usize::MAX);
            for (key, value) in stored.map_err(|source| StoreError::Apply { index: self.applied.index(), source })? {
                self.applied.sum.subtract_row(table, &key, &value);
                all.write(table, &key, value.clone());
                changes.push(Change { table, key, old: Some(value), new: None });
            }
        }
        self.view.live.write_entry_changes(&changes, &self.applied)?;
        Ok(all)
    }

    /// Adds rows whose keys are not in the state.
    pub fn add_rows(&mut self, rows: &MemoryRows) -> Result<(), StoreError> {
        let mut changes = Vec::new();
        for (table, key, value) in rows.iter() {
            self.applied.sum.add_row(table, key, value);
            changes.push(Change { table, key: key.to_vec(), old: None, new: Some(value.to_vec()) });
        }
        self.view.live.write_entry_changes(&changes, &self.applied)
    }

    /// Compacts everything into the bottom level, where old rows are in a state that has grown over years.
    pub fn compact_and_close(self) -> Result<(), StoreError> {
        self.view.live.compact_all()
    }
}
