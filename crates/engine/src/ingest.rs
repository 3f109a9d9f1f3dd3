//! The ingest of an original: open an upload, send its bytes through an [`UploadStream`], seal it. A small original
//! takes all three steps in one call.

mod facts;
mod small;
mod stream;
pub(crate) mod unsealed;

use std::time::Duration;

use minicbor::bytes::ByteVec;
use strongroom_codec::{
    chunker::PlainChunk,
    seal::{self, ChunkPosition, ItemKey, SealedChunk},
    sha::Sha256Stream,
    tree::{self, FirstChunkHashes},
    wrap::WrappedKey,
};
use strongroom_custody::{
    self as custody, Actor,
    base::step::Stop,
    ingest::upload::{self, OpenUpload, Seal},
    item::{
        Description, ITEMS,
        tombstone::{Tombstone, read_tombstone},
    },
};
use strongroom_machine::{
    Answer, Command, Idempotency, Outcome,
    error::{internal_refusal, refusal_from_stop},
    machine::stored_outcome_for_retry,
};
use strongroom_types::{
    ChunkIndex, Cite, ItemDigest, ItemId, Reason, RecordSeq, Refusal, Sha256Digest, UnixMillis, UploadEpoch, msg,
    rows::{RowError, encode},
};
use tokio::time::Instant;

use crate::{
    catalog::{CallerCommand, Snapshot, unexpected_answer_refusal},
    chunk_id::ChunkId,
    loss,
    permits::Caller,
    system::Engine,
};

pub use small::{HashedBytes, SmallOriginal};
pub use stream::UploadStream;

/// A call waits this long for its turn to open an upload, which is less than a client waits for the answer.
const TURN_WAIT_MAX: Duration = Duration::from_secs(10);

/// The sender's description of an original, given before its bytes.
#[derive(Clone, Debug)]
pub struct OfferedOriginal {
    pub description: Description,
    /// The lost item that this original is sent to recover.
    pub recovers: Option<ItemId>,
    /// Its length, if announced.
    pub size_bytes: Option<u64>,
}

impl From<Description> for OfferedOriginal {
    fn from(description: Description) -> Self {
        Self { description, recovers: None, size_bytes: None }
    }
}

/// The state of a new or existing upload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenedUpload {
    pub item: ItemId,
    /// The offset from which the client must send.
    pub committed_bytes: u64,
    /// Whether it is sealed already.
    pub sealed: bool,
}

/// A sealed item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SealedItem {
    pub item: ItemId,
    /// Record of the seal.
    pub seq: RecordSeq,
    /// Wall time of the seal.
    pub sealed_at: UnixMillis,
    /// Whether the same recording had already been sealed as this item.
    pub was_there: bool,
}

/// The digests that the caller computed, if any.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AnnouncedDigests {
    pub blake3: Option<ItemDigest>,
    pub sha256: Option<Sha256Digest>,
}

impl Engine {
    /// Opens an upload, or finds the one that was opened under the same idempotency key.
    pub async fn open_upload(
        &self,
        actor: Actor,
        offered: impl Into<OfferedOriginal>,
        idempotency: Idempotency,
    ) -> Result<OpenedUpload, Refusal> {
        let offered = offered.into();
        // A new call needs no read from the leader: if the local replica is stale, the state machine still detects the
        // retry. A remembered answer bypasses the state machine, so it is confirmed on current rows.
        let before = match read_remembered_outcome(&self.catalog.read_here()?, &actor, &idempotency)? {
            None => None,
            Some(_) => read_remembered_outcome(&self.catalog.read().await?, &actor, &idempotency)?,
        };
        let (answer, drawn) = match before {
            Some(Outcome::Done(answer)) => (answer, None),
            // A reused idempotency key is left to `apply`, which records the refusal.
            Some(Outcome::Refused(_)) | None => {
                let turn = tokio::time::timeout(TURN_WAIT_MAX, self.openings.acquire(client_key_of(&actor))).await;
                let _turn = turn.map_err(|_| queue_full_refusal())?;
                let began = Instant::now();
                let (key, open) = self.draw_key_and_open_command(offered).await?;
                let drawn = (open.item, key);
                let command = custody::Command::OpenUpload(open).into();
                let answer = self.catalog.submit(actor.clone(), command, Some(idempotency)).await?;
                // The time may be that of a line to the leader, which fewer calls would not shorten.
                let took = began.elapsed();
                self.openings.adjust_pace_over_line(took, took);
                (answer, Some(drawn))
            }
        };
        match (answer, drawn) {
            // This very command opened the upload, so no bytes can have come yet.
            (Answer::Custody(custody::Answer::UploadOpened(item)), Some((drawn, key))) if drawn == item => {
                self.first_streams.remember_opened(item, key, actor, self.system.clock.boottime_ms());
                Ok(OpenedUpload { item, committed_bytes: 0, sealed: false })
            }
            (Answer::Custody(custody::Answer::UploadOpened(item)), _) => self.fetch_upload_status(item).await,
            (other, _) => Err(unexpected_answer_refusal(&other)),
        }
    }

    /// Seals a received upload. `DIGEST_MISMATCH` if the announced digests differ, `WRONG_STATE` if bytes are missing.
    pub async fn seal(
        &self,
        actor: Actor,
        item: ItemId,
        size_bytes: u64,
        announced: AnnouncedDigests,
        idempotency: Idempotency,
    ) -> Result<SealedItem, Refusal> {
        // Ask before the seal, which removes the upload's row and with it the sign that the upload was resumed.
        let is_fresh = self.may_skip_read_back(item)?;
        let CallerCommand { actor, command, idempotency } =
            build_seal_command(actor, item, size_bytes, announced, idempotency);
        self.confirm_readable(item, is_fresh, self.catalog.submit(actor, command, idempotency).await).await
    }

    /// Whether an upload is open, came in one stream, and has no chunk in an unreadable volume. If so, its puts prove
    /// that it is stored, and it need not be read back.
    fn may_skip_read_back(&self, item: ItemId) -> Result<bool, Refusal> {
        let rows = self.catalog.read_here()?;
        let read = || -> Result<bool, RowError> {
            let is_resumed = upload::UPLOADS.read(&*rows, &item)?.is_some_and(|row| row.epoch > UploadEpoch(0));
            Ok(!is_resumed && ITEMS.read(&*rows, &item)?.is_none() && !loss::lies_in_unreadable_volume(&*rows, item)?)
        };
        read().map_err(internal_refusal)
    }

    /// Returns the seal only once the item is known to be readable, because a camera's card is cleared on this answer.
    async fn confirm_readable(
        &self,
        upload: ItemId,
        is_fresh: bool,
        answer: Result<Answer, Refusal>,
    ) -> Result<SealedItem, Refusal> {
        let sealed = sealed_item_from_answer(answer?)?;
        // Shards of an earlier stream, or of an existing item that this upload repeats, may have been lost since.
        if !is_fresh || sealed.item != upload {
            self.confirm_stored(sealed.item).await?;
        }
        Ok(sealed)
    }

    async fn fetch_upload_status(&self, item: ItemId) -> Result<OpenedUpload, Refusal> {
        let rows = self.catalog.read().await?;
        if ITEMS.read(&*rows, &item).map_err(internal_refusal)?.is_some() {
            drop(rows);
            self.confirm_stored(item).await?;
            return Ok(OpenedUpload { item, committed_bytes: 0, sealed: true });
        }
        if let Some(Tombstone::Expired(..)) = read_tombstone(&*rows, item).map_err(internal_refusal)? {
            let message = msg!("upload-expired", item);
            return Err(Refusal::new(Reason::UploadExpired, Cite::NONE, message, msg!("hint-resend-in-new-upload")));
        }
        let row = upload::read_upload(&*rows, item).map_err(refusal_from_stop)?;
        Ok(OpenedUpload { item, committed_bytes: row.committed_bytes, sealed: false })
    }

    async fn draw_key_and_open_command(&self, offered: OfferedOriginal) -> Result<(ItemKey, OpenUpload), Refusal> {
        let item = ItemId::new(self.system.random_bytes());
        let (key, wrapped) = self.catalog.new_item_key(item).await?;
        Ok((key, self.build_open_command(item, offered, &wrapped)))
    }

    /// The current time as the rules would see it, for daily quotas.
    fn bounded_wall_time(&self, rows: &dyn strongroom_types::rows::Rows) -> Result<UnixMillis, Stop> {
        Ok(custody::base::clock::read(rows)?.clamp_wall_time(self.system.clock.wall()))
    }

    fn build_open_command(&self, item: ItemId, offered: OfferedOriginal, wrapped: &WrappedKey) -> OpenUpload {
        let OfferedOriginal { description, recovers, size_bytes } = offered;
        let wrapped_key = ByteVec::from(encode(wrapped));
        OpenUpload { item, description, wrapped_key, gateway: self.node, recovers, size_bytes }
    }
}

#[derive(Clone, Copy)]
struct StreamId {
    item: ItemId,
    epoch: UploadEpoch,
}

impl StreamId {
    const fn chunk_id(self, index: ChunkIndex) -> ChunkId {
        ChunkId { item: self.item, epoch: self.epoch, index }
    }
}

/// What a stream hashes and encrypts its chunks with.
struct Stage {
    key: ItemKey,
    at: StreamId,
    sha256: Sha256Stream,
}

struct Done {
    sealed: SealedChunk,
    value: FirstChunkHashes,
}

impl Stage {
    /// Adds the chunk to the SHA-256, the only work that must be done in order. Returns BLAKE3 and encryption as a
    /// closure, so that the caller can first pass the stage to the next chunk.
    fn hash_and_defer_encryption(&mut self, plain: PlainChunk) -> impl FnOnce() -> Done + use<> {
        self.sha256.update(&plain.bytes);
        let key = self.key.clone();
        let at = self.at;
        move || Done::hash_and_encrypt(&key, at, plain)
    }
}

impl Done {
    fn hash_and_encrypt(key: &ItemKey, at: StreamId, plain: PlainChunk) -> Self {
        let value = if plain.index.0 == 0 {
            tree::first_chunk_hashes(&plain.bytes)
        } else {
            let subtree = tree::chunk_subtree_hash(plain.index, false, &plain.bytes);
            FirstChunkHashes { subtree, plain_hash: subtree }
        };
        let position = ChunkPosition { item: at.item, upload_epoch: at.epoch, index: plain.index };
        Self { sealed: seal::encrypt_chunk(key, position, plain.bytes), value }
    }
}

fn read_remembered_outcome(
    rows: &Snapshot,
    actor: &Actor,
    idempotency: &Idempotency,
) -> Result<Option<Outcome>, Refusal> {
    stored_outcome_for_retry(&**rows, actor, idempotency).map_err(internal_refusal)
}

fn queue_full_refusal() -> Refusal {
    Refusal::new(Reason::Overloaded, Cite::NONE, msg!("command-queue-full"), msg!("hint-another-node-or-wait"))
}

const fn client_key_of(actor: &Actor) -> Caller {
    match actor {
        Actor::Client(key) => Some(*key),
        Actor::Node(_) => None,
    }
}

const fn build_seal_command(
    actor: Actor,
    item: ItemId,
    size_bytes: u64,
    announced: AnnouncedDigests,
    idempotency: Idempotency,
) -> CallerCommand {
    let seal = Seal { item, size_bytes, blake3: announced.blake3, sha256: announced.sha256 };
    CallerCommand { actor, command: Command::Custody(custody::Command::Seal(seal)), idempotency: Some(idempotency) }
}

fn sealed_item_from_answer(answer: Answer) -> Result<SealedItem, Refusal> {
    match answer {
        Answer::Custody(custody::Answer::Sealed(item, seq, sealed_at)) => {
            Ok(SealedItem { item, seq, sealed_at, was_there: false })
        }
        Answer::Custody(custody::Answer::TurnedAway(refusal)) => Err(*refusal),
        other => Err(unexpected_answer_refusal(&other)),
    }
}
