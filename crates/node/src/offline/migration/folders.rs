//! The folders of a migration on one node, and the switch from the earlier metadata to the new.
//!
//! All of them hold item keys. Their names begin like those of other old metadata, so no erasure is attested while
//! one of them is there.

use std::{
    fs, io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use anyhow::{Context, ensure};
use strongroom_files::file;
use strongroom_types::{NodeId, msg};

use super::order::ORDER_FILE;
use crate::{Config, kind::delete_path_durably, offline::backup::move_durably};

/// In the new metadata: the id of the order that it was made by.
const MARK_FILE: &str = "MIGRATED";

pub(super) struct Folders {
    node: NodeId,
    metadata: PathBuf,
    pub(super) order: PathBuf,
    draft: PathBuf,
    earlier: PathBuf,
}

impl Folders {
    pub(super) fn of(config: &Config) -> Self {
        let beside = |name| config.meta_dir.with_file_name(name);
        Self {
            node: config.node,
            metadata: config.meta_dir.clone(),
            order: beside("meta-migration"),
            draft: beside("meta-migrating"),
            earlier: beside("meta-migrated"),
        }
    }

    /// Fails where the metadata cannot be moved aside.
    pub(super) fn check_switch_is_possible(&self) -> anyhow::Result<()> {
        let path = self.metadata.display();
        let own = fs::symlink_metadata(&self.metadata)?;
        let is_plain_folder = own.is_dir() && own.dev() == fs::metadata(self.metadata.with_file_name("."))?.dev();
        ensure!(is_plain_folder, msg!("migration-folder-not-movable", path).into_error());
        let other_path = self.earlier.display();
        ensure!(
            !self.earlier.exists(),
            msg!("migration-two-metadata-folders", path, other_path, node = self.node).into_error()
        );
        Ok(())
    }

    /// Has `write` make the new metadata, and moves that into place.
    pub(super) fn replace_metadata(
        &self,
        order_id: Option<[u8; 32]>,
        write: impl FnOnce(&Path) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        self.check_switch_is_possible()?;
        // Only the draft of a run that broke off can be here, and the metadata that it was made of is untouched.
        delete_path_durably(&self.draft)?;
        let failed = || msg!("path-write-failed", path = self.draft.display()).into_error();
        write(&self.draft).with_context(failed)?;
        if let Some(id) = order_id {
            file::replace_atomically(&self.draft.join(MARK_FILE), &id).with_context(failed)?;
        }
        // The draft is whole before the earlier metadata goes, so whoever finds it alone can finish the switch.
        move_durably(&self.metadata, &self.earlier)?;
        move_durably(&self.draft, &self.metadata)
    }

    /// The id of the order that the node has switched by, if any.
    pub(super) fn read_mark(&self) -> anyhow::Result<Option<Vec<u8>>> {
        match fs::read(self.metadata.join(MARK_FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            read => {
                Ok(Some(read.with_context(|| msg!("path-unreadable", path = self.metadata.display()).into_error())?))
            }
        }
    }

    /// The order goes first, so that it never stands beside half a state.
    pub(super) fn clear_order(&self) -> anyhow::Result<()> {
        delete_path_durably(&self.order.join(ORDER_FILE))?;
        delete_path_durably(&self.order)?;
        // `cluster upgrade` copies an order under this name first.
        delete_path_durably(&file::with_suffix(&self.order, file::DRAFT))
    }
}

/// Finishes a switch that broke off between its two moves.
pub(crate) fn finish_interrupted_switch(config: &Config) -> anyhow::Result<()> {
    let folders = Folders::of(config);
    if !folders.metadata.exists() && folders.draft.exists() {
        move_durably(&folders.draft, &folders.metadata)?;
    }
    Ok(())
}

/// Whether the node was migrated, and has not yet seen the new cluster commit an entry.
pub(crate) fn has_leftovers(config: &Config) -> bool {
    let folders = Folders::of(config);
    folders.earlier.exists() || folders.order.exists()
}

/// Deletes the order and the earlier metadata. The new cluster must have committed an entry that this node has
/// applied: only then do most voters have the migrated state, and no node can go back.
pub(crate) fn delete_leftovers(config: &Config) -> anyhow::Result<()> {
    let folders = Folders::of(config);
    folders.clear_order()?;
    delete_path_durably(&folders.earlier)
}
