//! The signed metadata and the keys, which only a voter can give an archive. Tests use an in-memory implementation.

use std::{io, sync::Arc, time::Duration};

use async_trait::async_trait;
use strongroom_codec::{backup::BackupKey, seal::ItemKey, wrap::WrappedKey};
use strongroom_metastore::{
    Metastore,
    backup::{Backup, PartName},
    catalog::RaftCatalog,
};
use strongroom_types::{ItemId, Refusal, rows::Rows};

const COMPACTION_TIMEOUT: Duration = Duration::from_secs(120);

#[async_trait]
pub trait VoterAccess: Send + Sync {
    /// A snapshot of the metadata with at least `records` records.
    async fn tables(&self, records: u64) -> Result<Arc<dyn EncryptedMetadata>, Refusal>;

    /// Compacts the tables, and returns whether they now hold no deleted key.
    async fn compact(&self) -> bool;

    fn backup_key(&self) -> Result<BackupKey, Refusal>;

    fn item_key(&self, rows: &dyn Rows, item: ItemId, wrapped: &WrappedKey) -> Result<ItemKey, Refusal>;
}

/// A state of the metadata, encrypted: see [`Backup`].
pub trait EncryptedMetadata: Send + Sync {
    fn key(&self) -> &BackupKey;

    fn contents(&self) -> Vec<u8>;

    fn names(&self) -> Vec<PartName>;

    /// Gives one table to `send`, piece by piece. Blocks.
    fn send(&self, name: PartName, send: &mut dyn FnMut(Vec<u8>) -> io::Result<()>) -> io::Result<()>;
}

pub struct RaftVoter {
    pub catalog: Arc<RaftCatalog>,
    pub metastore: Arc<Metastore>,
}

#[async_trait]
impl VoterAccess for RaftVoter {
    async fn tables(&self, records: u64) -> Result<Arc<dyn EncryptedMetadata>, Refusal> {
        Ok(Arc::new(self.catalog.make_backup(records).await?))
    }

    async fn compact(&self) -> bool {
        let applied = *self.metastore.watch_applied_index().borrow();
        self.metastore.purge_deleted_rows_through(applied, COMPACTION_TIMEOUT).await.is_ok()
    }

    fn backup_key(&self) -> Result<BackupKey, Refusal> {
        self.catalog.backup_key()
    }

    fn item_key(&self, rows: &dyn Rows, item: ItemId, wrapped: &WrappedKey) -> Result<ItemKey, Refusal> {
        self.catalog.secrets()?.ring.unwrap_item_key(rows, item, wrapped)
    }
}

impl EncryptedMetadata for Backup {
    fn key(&self) -> &BackupKey {
        Self::key(self)
    }

    fn contents(&self) -> Vec<u8> {
        Self::encrypted_contents_list(self)
    }

    fn names(&self) -> Vec<PartName> {
        self.part_names_and_sizes().map(|(name, _)| name).collect()
    }

    fn send(&self, name: PartName, send: &mut dyn FnMut(Vec<u8>) -> io::Result<()>) -> io::Result<()> {
        Self::send_encrypted_parts(self, |part| *part == name, send)
    }
}
