//! The interface to metadata: commands are committed, and rows are read from one consistent snapshot.

use async_trait::async_trait;
use strongroom_codec::{seal::ItemKey, wrap::WrappedKey};
use strongroom_custody::Actor;
use strongroom_machine::{Answer, Command, Idempotency};
use strongroom_types::{Cite, ItemId, Message, Reason, Refusal, SessionId, UploadEpoch, msg, rows::Rows};

/// A command with its caller and its idempotency key.
#[derive(Clone, Debug)]
pub struct CallerCommand {
    pub actor: Actor,
    pub command: Command,
    pub idempotency: Option<Idempotency>,
}

/// A read-only view of the rows at one log index.
pub struct Snapshot(Box<dyn Rows + Send + Sync>);

impl Snapshot {
    #[must_use]
    pub fn new(rows: impl Rows + Send + Sync + 'static) -> Self {
        Self(Box::new(rows))
    }
}

impl std::ops::Deref for Snapshot {
    type Target = dyn Rows + Send + Sync;

    fn deref(&self) -> &Self::Target {
        &*self.0
    }
}

/// Metadata, replicated (in `metastore`) or in memory ([`crate::memory::MemoryCatalog`]).
#[async_trait]
pub trait Catalog: Send + Sync {
    /// Commits a command and returns once it is applied. A proposal with an unknown outcome is retried under the same
    /// idempotency key until the outcome is known or a timeout passes.
    async fn submit(&self, actor: Actor, command: Command, idempotency: Option<Idempotency>)
    -> Result<Answer, Refusal>;

    /// Commits two commands in order and returns both answers. Either can be refused independently of the other.
    async fn submit_both(&self, first: CallerCommand, then: CallerCommand) -> [Result<Answer, Refusal>; 2] {
        let first = self.submit(first.actor, first.command, first.idempotency).await;
        [first, self.submit(then.actor, then.command, then.idempotency).await]
    }

    /// Commits commands in order, in one log entry if they fit. Each can be refused independently of the others.
    async fn submit_all(&self, all: Vec<CallerCommand>) -> Vec<Result<Answer, Refusal>> {
        let mut answers = Vec::new();
        for CallerCommand { actor, command, idempotency } in all {
            answers.push(self.submit(actor, command, idempotency).await);
        }
        answers
    }

    /// A linearizable read: the snapshot shows every command that any node answered before this call. `NO_LEADER` if
    /// that cannot be confirmed.
    async fn read(&self) -> Result<Snapshot, Refusal>;

    /// A read of the local replica, which may be stale.
    fn read_here(&self) -> Result<Snapshot, Refusal>;

    /// A new item key, raw and wrapped, from a voter that holds the key-encryption key.
    async fn new_item_key(&self, item: ItemId) -> Result<(ItemKey, WrappedKey), Refusal>;

    /// Like [`Self::new_item_key`] for each of the small originals that are about to be stored.
    async fn new_item_keys(&self, items: &[ItemId]) -> Result<Vec<(ItemKey, WrappedKey)>, Refusal> {
        let mut keys = Vec::new();
        for item in items {
            keys.push(self.new_item_key(*item).await?);
        }
        Ok(keys)
    }

    /// The key of an open upload, for the node whose stream owns the upload. Other nodes get `UPLOAD_SUPERSEDED`.
    async fn upload_key(&self, item: ItemId, epoch: UploadEpoch) -> Result<ItemKey, Refusal>;

    /// The key of an item for a committed session. The voter checks the session again.
    async fn session_key(&self, session: SessionId, item: ItemId) -> Result<ItemKey, Refusal>;

    /// Waits up to `wait_ms` for a published checkpoint that covers `size` records. Returns false on timeout.
    async fn checkpoint_covers(&self, size: u64, wait_ms: u64) -> bool;
}

/// An answer of the wrong kind for its command is an internal fault.
pub(crate) fn unexpected_answer_refusal(answer: &Answer) -> Refusal {
    Refusal::new(
        Reason::Internal,
        Cite::NONE,
        msg!("catalog-answer-unexpected", answer = format!("{answer:?}")),
        Message::none(),
    )
}
