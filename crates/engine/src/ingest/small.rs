//! Small originals, which are opened, stored and sealed in one call, alone or as a batch.
//!
//! ```text
//!  keys, in one trip ─ dry run of each ─┬─ new ─ one put for each disk ─ one log entry, a command for each
//!                                       └─ retried or refused ─ checked on current rows, and never stored
//! ```
//!
//! Each original has its own key, command, record and idempotency key, so the rules know nothing of batches. The shards
//! are durable before the commands are submitted: a crash leaves whole items, or shards that no manifest names.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures::future::join_all;
use strongroom_codec::{
    chunker::PlainChunk,
    seal::{self, ChunkPosition, ItemKey, SealedChunk},
    sha::Sha256Stream,
    tree,
};
use strongroom_custody::{
    self as custody, Actor,
    ingest::upload::SealOriginal,
    item::{
        ReceivedOriginal,
        manifest::{ChunkEntry, CommittedChunks},
    },
};
use strongroom_machine::{
    Idempotency, Outcome, confined,
    error::{internal_refusal, refusal_from_stop},
    machine::stored_outcome_for_retry,
};
use strongroom_profile::act::Act;
use strongroom_types::{
    ChunkIndex, ErrorKind, ItemId, Priority, Reason, RecordSeq, Refusal, Rule, SubtreeValue, UploadEpoch, limits, msg,
    rows::Rows,
};

use super::{AnnouncedDigests, OfferedOriginal, SealedItem, client_key_of, sealed_item_from_answer, unsealed::Writing};
use crate::{
    catalog::CallerCommand,
    chunk_id::ChunkId,
    loss_checks::ItemCheckResult,
    place,
    read_cache::ReadCache,
    system::{Engine, run_blocking_if_large},
};

/// The bytes of a small original, with their digests.
#[derive(Clone)]
pub struct HashedBytes {
    data: Bytes,
    /// None for an empty original, which has no chunk.
    value: Option<SubtreeValue>,
    end: ReceivedOriginal,
}

/// One original of a batch.
#[derive(Clone)]
pub struct SmallOriginal {
    pub offered: OfferedOriginal,
    pub bytes: HashedBytes,
    pub announced: AnnouncedDigests,
    pub idempotency: Idempotency,
}

/// An original with its new id and key. Its command names no shards yet.
struct Draft {
    key: ItemKey,
    seal: SealOriginal,
    bytes: HashedBytes,
    idempotency: Option<Idempotency>,
}

/// What the rows say of an original before its bytes are stored.
enum Foreseen {
    New,
    Retried(SealedItem),
    Refused(Refusal),
}

impl HashedBytes {
    /// Hashes each original, or refuses it if it has more than 1 MiB.
    pub async fn hash_all(originals: Vec<Bytes>) -> Vec<Result<Self, Refusal>> {
        run_blocking_if_large(originals.iter().map(Bytes::len).sum(), || {
            originals.into_iter().map(Self::hash).collect()
        })
        .await
    }

    /// The length and the digests.
    #[must_use]
    pub const fn size_and_digests(&self) -> ReceivedOriginal {
        self.end
    }

    fn hash(data: Bytes) -> Result<Self, Refusal> {
        let size = data.len();
        let max = limits::SMALL_ORIGINAL_BYTES_MAX;
        if size > max {
            return Err(Refusal::invalid(msg!("original-too-large-for-call", size, max)));
        }
        let mut sha256 = Sha256Stream::new();
        sha256.update(&data);
        let value = (size > 0).then(|| tree::chunk_subtree_hash(ChunkIndex(0), true, &data));
        let blake3 = tree::item_digest(value.as_slice(), size as u64).map_err(internal_refusal)?;
        Ok(Self { data, value, end: ReceivedOriginal { size_bytes: size as u64, blake3, sha256: sha256.finish() } })
    }
}

impl Engine {
    /// Ingests a batch of one original.
    pub async fn ingest_original(
        &self,
        actor: Actor,
        offered: impl Into<OfferedOriginal>,
        data: Bytes,
        announced: AnnouncedDigests,
        idempotency: Idempotency,
    ) -> Result<(SealedItem, ReceivedOriginal), Refusal> {
        let offered = offered.into();
        let bytes = HashedBytes::hash_all(vec![data]).await.remove(0)?;
        let original = [SmallOriginal { offered, bytes, announced, idempotency }];
        Ok((self.ingest_originals(&actor, &original).await?.remove(0)?, original[0].bytes.end))
    }

    /// Seals or refuses each original. A refusal of the whole batch, as of a caller who may not ingest, has stored and
    /// recorded nothing.
    pub async fn ingest_originals(
        &self,
        actor: &Actor,
        originals: &[SmallOriginal],
    ) -> Result<Vec<Result<SealedItem, Refusal>>, Refusal> {
        if authorize(&*self.catalog.read_here()?, actor).is_err() {
            authorize(&*self.catalog.read().await?, actor)?;
        }
        let drafts = self.make_drafts(actor, originals).await?;
        let ids: Vec<_> = drafts.iter().map(|draft| draft.seal.open.item).collect();
        // A stale "new" costs at most some shards, because `apply` decides again. Any other answer must be current.
        let mut foreseen = self.dry_run_drafts(&*self.catalog.read_here()?, actor, &drafts)?;
        if !foreseen.iter().all(|one| matches!(one, Foreseen::New)) {
            foreseen = self.dry_run_drafts(&*self.catalog.read().await?, actor, &drafts)?;
        }
        let mut new = Vec::new();
        let mut known = Vec::new();
        for ((original, draft), foreseen) in originals.iter().zip(drafts).zip(foreseen) {
            let foreseen = match foreseen {
                Foreseen::New => check_announced_digests(&original.bytes.end, original.announced).map(|()| foreseen),
                Foreseen::Retried(_) | Foreseen::Refused(_) => Ok(foreseen),
            };
            known.push(match foreseen {
                Ok(Foreseen::New) => {
                    new.push(draft);
                    Way::Stored
                }
                Ok(Foreseen::Retried(sealed)) => Way::Retried(sealed),
                // The rules record no refusal that only says to try again.
                Ok(Foreseen::Refused(refusal)) if refusal.reason.kind() != ErrorKind::TryAgain => {
                    Way::ToRefuse(Box::new(draft))
                }
                Ok(Foreseen::Refused(refusal)) | Err(refusal) => Way::Refused(refusal),
            });
        }
        let mut stored = Box::pin(self.store_and_seal(actor, new)).await.into_iter();
        let mut endings = Vec::new();
        for ((original, id), way) in originals.iter().zip(ids).zip(known) {
            let outcome = matches!(way, Way::Stored).then(|| stored.next()).flatten();
            endings.push(async move {
                let sealed = match way {
                    Way::Stored => outcome.expect("each draft has an outcome")?,
                    Way::ToRefuse(draft) => Box::pin(self.submit_to_record_refusal(actor, *draft)).await?,
                    Way::Refused(refusal) => return Err(refusal),
                    Way::Retried(sealed) => {
                        return Box::pin(self.confirm_or_recover_small(sealed.item, actor, original))
                            .await
                            .map(|()| sealed);
                    }
                };
                if original.offered.recovers.is_some() {
                    Box::pin(self.confirm_stored(sealed.item)).await?;
                } else if sealed.item != id {
                    Box::pin(self.confirm_or_recover_small(sealed.item, actor, original)).await?;
                }
                Ok(SealedItem { was_there: sealed.item != id, ..sealed })
            });
        }
        Ok(join_all(endings).await)
    }

    async fn make_drafts(&self, actor: &Actor, originals: &[SmallOriginal]) -> Result<Vec<Draft>, Refusal> {
        let items: Vec<_> = originals.iter().map(|_| ItemId::new(self.system.random_bytes())).collect();
        let keys = self.catalog.new_item_keys(&items).await?;
        let mut drafts = Vec::new();
        for ((original, item), (key, wrapped)) in originals.iter().zip(items).zip(keys) {
            let open = self.build_open_command(item, original.offered.clone(), &wrapped);
            let seal = SealOriginal { open, step: CommittedChunks { runs: Vec::new() }, end: original.bytes.end };
            drafts.push(Draft {
                key,
                seal,
                bytes: original.bytes.clone(),
                idempotency: Some(original.idempotency.clone()),
            });
        }
        let files = drafts.iter_mut().map(|draft| (&mut draft.seal.open.description, &draft.bytes.data)).collect();
        self.complete_small_descriptions(client_key_of(actor), files).await;
        Ok(drafts)
    }

    /// Runs each draft through the rules, which check the sender, the description and the quota before the shards.
    fn dry_run_drafts(&self, rows: &dyn Rows, actor: &Actor, drafts: &[Draft]) -> Result<Vec<Foreseen>, Refusal> {
        let rows = ReadCache::new(rows);
        let wall = self.system.clock.wall();
        let context = custody::CommandContext { actor: actor.clone(), wall, next_seq: RecordSeq(0), signed: None };
        let foresee = |draft: &Draft| {
            let before =
                draft.idempotency.as_ref().map(|idempotency| stored_outcome_for_retry(&rows, actor, idempotency));
            Ok(match before.transpose().map_err(internal_refusal)?.flatten() {
                Some(Outcome::Done(answer)) => {
                    sealed_item_from_answer(answer).map_or_else(Foreseen::Refused, Foreseen::Retried)
                }
                Some(Outcome::Refused(refusal)) => Foreseen::Refused(refusal),
                None if draft.bytes.value.is_none() => Foreseen::New,
                None => {
                    let command = custody::Command::from(draft.seal.clone());
                    let tried =
                        confined::dry_run(&rows, |rows| Ok(custody::apply(rows, &context, &command)?.outcome.err()));
                    let refusal = tried.map_err(internal_refusal)?.filter(|refusal| !is_only_missing_shards(refusal));
                    refusal.map_or(Foreseen::New, Foreseen::Refused)
                }
            })
        };
        drafts.iter().map(foresee).collect()
    }

    /// Submits a draft without its shards, so that the rules record their refusal. They never seal such a command.
    async fn submit_to_record_refusal(&self, actor: &Actor, draft: Draft) -> Result<SealedItem, Refusal> {
        let command = custody::Command::from(draft.seal.clone()).into();
        match self.catalog.submit(actor.clone(), command, draft.idempotency.clone()).await {
            // The cause was removed in this very moment.
            Err(refusal) if is_only_missing_shards(&refusal) => self.store_and_seal(actor, vec![draft]).await.remove(0),
            answer => sealed_item_from_answer(answer?),
        }
    }

    /// Makes the shards durable, and then seals all drafts in one log entry.
    async fn store_and_seal(&self, actor: &Actor, drafts: Vec<Draft>) -> Vec<Result<SealedItem, Refusal>> {
        if drafts.is_empty() {
            return Vec::new();
        }
        let mut commands = Vec::new();
        let mut placed = Vec::new();
        let mut writing = Writing { engine: self, items: BTreeMap::new() };
        for draft in self.encrypt_and_place_drafts(actor, drafts, &mut writing).await {
            placed.push(draft.map(|Draft { seal, idempotency, .. }| {
                commands.push(CallerCommand {
                    actor: actor.clone(),
                    command: custody::Command::from(seal).into(),
                    idempotency,
                });
            }));
        }
        let mut answers = self.catalog.submit_all(commands).await.into_iter();
        let outcomes: Vec<_> = placed
            .into_iter()
            .map(|placed| {
                placed.and_then(|()| sealed_item_from_answer(answers.next().expect("each command has an answer")?))
            })
            .collect();
        for sealed in outcomes.iter().flatten() {
            writing.items.remove(&sealed.item);
        }
        outcomes
    }

    /// Encrypts and writes each draft's chunk, and names it in the draft's command.
    async fn encrypt_and_place_drafts(
        &self,
        actor: &Actor,
        drafts: Vec<Draft>,
        writing: &mut Writing<'_>,
    ) -> Vec<Result<Draft, Refusal>> {
        let _permits =
            [self.small_chunks.acquire(client_key_of(actor)).await, self.chunks.acquire(client_key_of(actor)).await];
        writing
            .items
            .extend(drafts.iter().map(|draft| (draft.seal.open.item, draft.seal.open.description.unit.clone())));
        let bytes = drafts.iter().map(|draft| draft.bytes.data.len()).sum();
        let (chunks, drafts): (Vec<_>, _) =
            run_blocking_if_large(bytes, || (drafts.iter().map(Draft::encrypt_only_chunk).collect(), drafts)).await;
        let is_whole = |sealed: &SealedChunk| sealed.bytes.len() <= limits::WHOLE_CHUNK_BYTES_MAX;
        let (whole, coded) = chunks.iter().flatten().cloned().partition(|(_, sealed)| is_whole(sealed));
        let place = |chunks: Vec<(ChunkId, SealedChunk)>| async move {
            chunks.first()?;
            let placed = self.with_priority(Priority::SmallOriginal).place_chunks_together(&chunks).await;
            // Pace by the time on the network only: a disk syncs many small originals as quickly as one.
            Some(placed.inspect(|placed| self.small_chunks.adjust_pace_over_line(placed.on_line, placed.on_line)))
        };
        let (whole, coded) = tokio::join!(Box::pin(place(whole)), Box::pin(place(coded)));
        let named = drafts.into_iter().zip(chunks).map(|(mut draft, chunk)| {
            if let Some(((id, sealed), value)) = chunk.zip(draft.bytes.value) {
                let placed = if is_whole(&sealed) { &whole } else { &coded }.clone().expect("its kind was placed")?;
                draft.seal.step.runs.push(place::single_chunk_run(
                    id.epoch,
                    id.index,
                    ChunkEntry { name: sealed.name, value },
                    &placed,
                ));
            }
            Ok(draft)
        });
        named.collect()
    }

    /// Returns once a small item can be read. If it is lost, these bytes become the copy that it is recovered from.
    async fn confirm_or_recover_small(
        &self,
        item: ItemId,
        actor: &Actor,
        original: &SmallOriginal,
    ) -> Result<(), Refusal> {
        // A remembered answer may name an item that has been disposed of since.
        custody::item::read_sealed(&*self.catalog.read().await?, item).map_err(refusal_from_stop)?;
        if self.read_back_and_mark_losses(item).await? == ItemCheckResult::Readable {
            return Ok(());
        }
        // Store these bytes even if an earlier copy is waiting: that copy may be lost too.
        let mut draft = self.make_drafts(actor, std::slice::from_ref(original)).await?.remove(0);
        (draft.seal.open.recovers, draft.idempotency) = (Some(item), None);
        match self.store_and_seal(actor, vec![draft]).await.remove(0) {
            // The item has been recovered meanwhile.
            Err(refusal) if refusal.reason == Reason::WrongState => {}
            sealed => drop(sealed?),
        }
        self.confirm_stored(item).await
    }
}

/// How an original of a batch comes to its answer.
enum Way {
    Stored,
    Retried(SealedItem),
    ToRefuse(Box<Draft>),
    Refused(Refusal),
}

impl Draft {
    fn encrypt_only_chunk(&self) -> Option<(ChunkId, SealedChunk)> {
        let plain = PlainChunk::single_chunk(&self.bytes.data)?;
        let id = ChunkId { item: self.seal.open.item, epoch: UploadEpoch(0), index: plain.index };
        let position = ChunkPosition { item: id.item, upload_epoch: id.epoch, index: id.index };
        Some((id, seal::encrypt_chunk(&self.key, position, plain.bytes)))
    }
}

/// Whether this is the rules' answer to a draft that has passed their checks of sender, description and quota.
fn is_only_missing_shards(refusal: &Refusal) -> bool {
    refusal.message == msg!("upload-single-call-too-large")
}

fn check_announced_digests(end: &ReceivedOriginal, announced: AnnouncedDigests) -> Result<(), Refusal> {
    let blake3_fits = announced.blake3.is_none_or(|blake3| blake3 == end.blake3);
    let sha256_fits = announced.sha256.is_none_or(|sha256| sha256 == end.sha256);
    if blake3_fits && sha256_fits {
        return Ok(());
    }
    Err(Refusal::new(
        Reason::DigestMismatch,
        Rule::G1,
        msg!("upload-digest-mismatch", blake3 = end.blake3, sha256 = end.sha256),
        msg!("hint-send-file-again"),
    ))
}

fn authorize(rows: &dyn Rows, actor: &Actor) -> Result<(), Refusal> {
    match actor {
        Actor::Client(key) => {
            custody::registers::access::authorize(rows, key, Act::ItemSeal).map(drop).map_err(refusal_from_stop)
        }
        Actor::Node(_) => Ok(()),
    }
}
