//! Loads a backup as a second replica on a stopped node, beside any metadata that the node still has.
//!
//! ```text
//!  data/meta-loading ── verified ──▶ data/meta-from-backup ── two people signed an order ──▶ data/meta
//! ```
//!
//! A node never starts from the first two. Surveys and plans use the newer of the last two.

use std::{
    fs::{self, File},
    io::{self, Read},
    path::Path,
    sync::Arc,
};

use anyhow::{Context, ensure};
use strongroom_codec::backup::BackupKey;
use strongroom_ledger::tree;
use strongroom_machine::restore;
use strongroom_metastore::{
    MetastoreConfig, OpenError, StoreError,
    backup::{self, PartName},
    catalog::MachineApplier,
    offline::Replica,
    signers::ClusterSigners,
};
use strongroom_types::{Message, NodeId, msg};

use crate::{Config, home};

const LOADED: &str = "meta-from-backup";

/// A backup, with its key.
pub struct BackupWithKey<F> {
    pub key: BackupKey,
    /// The backup's encrypted list of contents, from its head.
    pub contents: Vec<u8>,
    /// Opens a part.
    pub part: F,
}

impl<R: Read, F: Fn(&PartName) -> io::Result<R>> BackupWithKey<F> {
    /// Unpacks the backup as a replica in an empty folder, and returns its number of records. The voters of the cluster
    /// with this `genesis` file must have signed it.
    pub fn unpack(self, genesis: &Path, node: NodeId, folder: &Path) -> anyhow::Result<u64> {
        let signers = ClusterSigners::new(&home::read_genesis(genesis)?, None)?;
        let settings = metastore_config_in(folder, node);
        backup::create_replica_from_backup(
            &settings,
            (Arc::new(MachineApplier), &signers),
            &self.key,
            self.contents,
            self.part,
        )?;
        let replica =
            Replica::open(&settings, Arc::new(MachineApplier))?.context(msg!("node-metadata-absent").into_error())?;
        // Fail early: a restore plan needs the proven registrations of its signers.
        replica
            .read_at_log_end(|rows| restore::prove_signer_registrations(&*rows))?
            .map_err(super::refusal_to_error)?;
        Ok(replica.read_at_log_end(|rows| tree::size(&*rows))??)
    }

    /// Loads the backup on a node, replacing any loaded before, and returns its number of records. It is checked as in
    /// [`Self::unpack`], and the node must be stopped.
    pub fn load_onto_node(self, config: &Config) -> anyhow::Result<u64> {
        let own = super::open_own_replica(config);
        ensure!(
            !matches!(own, Err(OpenError::Store(StoreError::InUse))),
            msg!("node-must-be-stopped", node = config.node).into_error()
        );
        let draft = config.meta_dir.with_file_name("meta-loading");
        delete_folder(&draft)?;
        let records = self.unpack(&config.genesis, config.node, &draft)?;
        // Voters that were started without metadata and guards have founded another cluster, whose metadata must not be
        // mistaken for newer.
        if let (Ok(Some(own)), Some(loaded)) =
            (own, Replica::open(&metastore_config_in(&draft, config.node), Arc::new(MachineApplier))?)
        {
            let common = own.read_at_log_end(|rows| tree::size(&*rows))??.min(records);
            ensure!(
                own.read_at_log_end(|rows| tree::root_at_size(&*rows, common))??
                    == loaded.read_at_log_end(|rows| tree::root_at_size(&*rows, common))??,
                msg!(
                    "backup-node-ledger-mismatch",
                    metadata_path = config.meta_dir.display(),
                    guard_path = config.keys.guard.display()
                )
                .into_error()
            );
        }
        discard_loaded(config)?;
        move_durably(&draft, &loaded_metastore_config(config).dir)?;
        Ok(records)
    }
}

/// Makes the loaded backup the node's metadata, after the node's own was moved away. Safe to retry after an
/// interruption.
pub fn adopt_loaded(config: &Config) -> anyhow::Result<()> {
    let loaded = loaded_metastore_config(config);
    // The guard may be on another file system.
    let draft = config.keys.guard.with_extension("new");
    let copied = fs::copy(&loaded.guard_file, &draft).and_then(|_| File::open(&draft)?.sync_all());
    copied.with_context(|| msg!("path-write-failed", path = draft.display()).into_error())?;
    move_durably(&draft, &config.keys.guard)?;
    move_durably(&loaded.dir, &config.meta_dir)
}

/// Deletes a loaded backup that is not needed: it holds keys, and no disposal reaches it.
pub fn discard_loaded(config: &Config) -> anyhow::Result<()> {
    let loaded = loaded_metastore_config(config).dir;
    let gone = config.meta_dir.with_file_name("meta-discarded");
    delete_folder(&gone)?;
    if loaded.exists() {
        move_durably(&loaded, &gone)?;
    }
    delete_folder(&gone)
}

/// The location of a loaded backup.
pub(super) fn loaded_metastore_config(config: &Config) -> MetastoreConfig {
    metastore_config_in(&config.meta_dir.with_file_name(LOADED), config.node)
}

pub(super) fn metastore_config_in(folder: &Path, node: NodeId) -> MetastoreConfig {
    MetastoreConfig::new(folder, node, folder.join("guard-when-loaded.cbor"))
}

fn delete_folder(folder: &Path) -> anyhow::Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder).with_context(|| {
            msg!("path-operation-failed", action = Message::term("delete"), path = folder).into_error()
        })?;
    }
    Ok(())
}

/// Renames a file or folder, and fsyncs its new parent folder.
pub fn move_durably(from: &Path, to: &Path) -> anyhow::Result<()> {
    let moved = fs::rename(from, to).and_then(|()| File::open(to.with_file_name("."))?.sync_all());
    moved.with_context(|| msg!("path-move-failed", path = from).into_error())
}
