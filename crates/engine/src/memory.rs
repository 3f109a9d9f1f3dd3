//! The catalog in memory: the same machine over [`MemoryRows`]. For tests of the use cases, and as a reference.

use std::sync::{Arc, Mutex, PoisonError};

use async_trait::async_trait;
use strongroom_codec::{
    seal::ItemKey,
    wrap::{self, KeyEncryptionKey, WrappedKey},
};
use strongroom_custody::{Actor, base::clock, ingest::upload, item::ITEM_KEYS, request::session};
use strongroom_ledger::{CosignerKey, LogKey, tree};
use strongroom_machine::{
    Answer, Command, CommandEnvelope, Idempotency, Machine,
    error::{internal_refusal, refusal_from_stop},
    machine::CHECKPOINT,
};
use strongroom_types::{ItemId, NodeId, Refusal, SessionId, UploadEpoch, msg, rows::MemoryRows};

use crate::{
    catalog::{Catalog, Snapshot},
    system::ClockAndRandom,
};

/// Metadata that lasts as long as the process.
pub struct MemoryCatalog {
    rows: Mutex<MemoryRows>,
    kek: KeyEncryptionKey,
    log: LogKey,
    cosigners: Vec<CosignerKey>,
    system: ClockAndRandom,
    node: NodeId,
}

impl MemoryCatalog {
    /// An empty catalog whose checkpoints are signed and cosigned with these keys.
    #[must_use]
    pub fn new(node: NodeId, system: ClockAndRandom, log: LogKey, cosigners: Vec<CosignerKey>) -> Arc<Self> {
        let kek = KeyEncryptionKey::generate(system.random_bytes());
        Arc::new(Self { rows: Mutex::default(), kek, log, cosigners, system, node })
    }

    /// The whole state.
    #[must_use]
    pub fn clone_rows(&self) -> MemoryRows {
        self.rows.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Changes the compliance clock, as ticks and corrections would.
    pub fn change_clock(&self, change: impl FnOnce(&mut clock::ClockRow)) {
        let mut rows = self.rows.lock().unwrap_or_else(PoisonError::into_inner);
        let mut row = clock::read(&*rows).expect("rows in memory can be read");
        change(&mut row);
        clock::CLOCK.write(&mut *rows, &(), &row);
    }

    /// The key of an item or upload, as a voter has it.
    pub fn item_key(&self, item: ItemId) -> Result<ItemKey, Refusal> {
        self.unwrap_key(&self.clone_rows(), item)
    }

    fn apply(&self, actor: Actor, command: Command, idempotency: Option<Idempotency>) -> Result<Answer, Refusal> {
        let envelope = CommandEnvelope {
            command,
            actor,
            wall: self.system.clock.wall(),
            seed: self.system.random_bytes(),
            idempotency,
        };
        let mut rows = self.rows.lock().unwrap_or_else(PoisonError::into_inner);
        Machine.apply(&mut *rows, &envelope).map_err(internal_refusal)?.into_result()
    }

    fn publish_checkpoint(&self) -> Result<(), Refusal> {
        let rows = self.clone_rows();
        let head = tree::head(&rows).map_err(internal_refusal)?;
        let mut signed = self.log.sign(head).map_err(internal_refusal)?;
        for cosigner in &self.cosigners {
            let cosignature =
                cosigner.cosign(signed.checkpoint(), self.system.clock.wall()).map_err(internal_refusal)?;
            signed = signed.with_cosignature(cosignature).map_err(internal_refusal)?;
        }
        self.apply(Actor::Node(self.node), Command::PublishCheckpoint(signed.to_bytes().into()), None).map(|_| ())
    }

    fn unwrap_key(&self, rows: &MemoryRows, item: ItemId) -> Result<ItemKey, Refusal> {
        let bytes = ITEM_KEYS
            .read(rows, &item)
            .map_err(internal_refusal)?
            .ok_or_else(|| Refusal::not_found(msg!("the-item-key", item)))?;
        let wrapped: WrappedKey = minicbor::decode(&bytes).map_err(internal_refusal)?;
        wrap::unwrap(&self.kek, item, &wrapped).map_err(internal_refusal)
    }
}

#[async_trait]
impl Catalog for MemoryCatalog {
    async fn submit(
        &self,
        actor: Actor,
        command: Command,
        idempotency: Option<Idempotency>,
    ) -> Result<Answer, Refusal> {
        self.apply(actor, command, idempotency)
    }

    async fn read(&self) -> Result<Snapshot, Refusal> {
        self.read_here()
    }

    fn read_here(&self) -> Result<Snapshot, Refusal> {
        Ok(Snapshot::new(self.clone_rows()))
    }

    async fn new_item_key(&self, item: ItemId) -> Result<(ItemKey, WrappedKey), Refusal> {
        let key = ItemKey::generate(self.system.random_bytes());
        let wrapped = wrap::wrap(&self.kek, item, &key, self.system.random_bytes());
        Ok((key, wrapped))
    }

    async fn upload_key(&self, item: ItemId, epoch: UploadEpoch) -> Result<ItemKey, Refusal> {
        let rows = self.clone_rows();
        upload::read_upload_if_stream_owns(&rows, item, epoch, self.node).map_err(refusal_from_stop)?;
        self.unwrap_key(&rows, item)
    }

    async fn session_key(&self, session: SessionId, item: ItemId) -> Result<ItemKey, Refusal> {
        let rows = self.clone_rows();
        session::authorize_read_for_node(&rows, session, item).map_err(refusal_from_stop)?;
        self.unwrap_key(&rows, item)
    }

    async fn checkpoint_covers(&self, size: u64, _: u64) -> bool {
        let covered = |rows: &MemoryRows| CHECKPOINT.read(rows, &()).ok().flatten().is_some_and(|row| row.size >= size);
        covered(&self.clone_rows()) || (self.publish_checkpoint().is_ok() && covered(&self.clone_rows()))
    }
}
