//! Checks whether an item is readable, marks its lost chunks, and recovers them from a copy.
//!
//! An item is "stored" only if its chunks were just read and verified. It is "lost" only if every disk that is not lost
//! has answered, or the unreachable disks could not supply enough shards. Anything else is "unknown", and so is an
//! item that may have been erased before a restore.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures::{StreamExt, stream};
use strongroom_codec::seal::{self, ChunkPosition, ItemKey};
use strongroom_custody::{
    Actor, Command,
    ingest::upload,
    item::{
        ITEMS,
        loss::{COPIES, ChunkRanges, LOSSES},
        manifest::{self, CommittedChunks},
    },
    loss::{ITEMS_MAX, NoteLoss, RecoverChunks},
    organisation::orphans::ORPHAN_SLOTS,
};
use strongroom_machine::{StoredChunk, error::internal_refusal, loss::may_abandon_volume};
use strongroom_shardstore::TransferProgress;
use strongroom_topology::{self as topology, CloseReason, VolumeRow, losses, moves, read};
use strongroom_types::{
    ChunkIndex, ItemId, Message, Reason, Refusal, Rule, ShardIndex, VolumeId, limits, msg,
    rows::{Key, RowError, Rows},
};
use tokio::sync::watch;
use tracing::{info, warn};

use crate::{
    bad_shards::BadShard,
    chunk_id::ChunkId,
    erased,
    gather::{self, Lack},
    last_source::Source,
    loss_checks::Check,
    place,
    read::Original,
    system::{Engine, run_blocking_if_large},
};

pub use crate::loss_checks::ItemCheckResult;

/// A call waits this long for a check or a recovery, and is then told to retry.
const CALL_WAIT: Duration = Duration::from_secs(5);
/// The result of a check is kept this long for the caller's retry.
const RESULT_KEPT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Items that one node checks at once.
const CHECKS_MAX: usize = 256;
/// Chunks of one item that are read at once.
const AT_ONCE: usize = 2;

/// The result of fetching every shard of a chunk.
pub(crate) enum Probe {
    /// The chunk was verified. The shards of these slots are bad.
    Readable(Vec<ShardIndex>),
    Lost,
    Unknown,
}

impl Engine {
    /// Reads and verifies every chunk of a sealed item, without its key, and marks those that are lost.
    /// `RECEIPT_PENDING` while the check runs, `PROMISE_UNMET` if too few nodes answer to decide.
    pub async fn read_back_and_mark_losses(&self, item: ItemId) -> Result<ItemCheckResult, Refusal> {
        let mut check = self.start_or_join_check(item)?;
        let ended = tokio::time::timeout(CALL_WAIT, check.wait_for(Option::is_some)).await;
        let result = ended.ok().and_then(|result| result.ok()?.clone());
        let result = result.ok_or_else(|| receipt_pending_refusal(msg!("item-check-running", item)))?;
        self.checks.remove_if_same(item, &check);
        result
    }

    /// Returns once a sealed item is readable. If it is lost and a copy has been uploaded, waits for the recovery.
    /// Without a copy it is `UPLOAD_EXPIRED`.
    pub(crate) async fn confirm_stored(&self, item: ItemId) -> Result<(), Refusal> {
        let deadline = tokio::time::Instant::now() + CALL_WAIT;
        loop {
            self.refuse_if_erased(item)?;
            if !self.awaits_recovery(item).await? {
                if self.read_back_and_mark_losses(item).await? == ItemCheckResult::Readable {
                    return Ok(());
                }
                self.refuse_if_erased(item)?;
                if !self.awaits_recovery(item).await? {
                    let remedy = msg!("hint-resend-in-new-upload");
                    return Err(Refusal::new(Reason::UploadExpired, Rule::G1, msg!("item-bytes-lost", item), remedy));
                }
            }
            if tokio::time::Instant::now() >= deadline {
                return Err(receipt_pending_refusal(msg!("item-recovery-running", item)));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    async fn awaits_recovery(&self, item: ItemId) -> Result<bool, Refusal> {
        Ok(find_recovery_upload(&*self.catalog.read().await?, item).map_err(internal_refusal)?.is_some())
    }

    fn start_or_join_check(&self, item: ItemId) -> Result<Check, Refusal> {
        let mut checks = self.checks.lock();
        if let Some(check) = checks.get(&item) {
            return Ok(check.clone());
        }
        if checks.len() >= CHECKS_MAX {
            return Err(receipt_pending_refusal(msg!("item-check-running", item)));
        }
        let (result, check) = watch::channel(None);
        let engine = self.clone();
        checks.insert(item, check.clone());
        drop(checks);
        tokio::spawn(async move {
            let own = result.subscribe();
            result.send_replace(Some(engine.read_back_all_chunks(item).await));
            let checks = Arc::clone(&engine.checks);
            drop(engine);
            tokio::time::sleep(RESULT_KEPT).await;
            checks.remove_if_same(item, &own);
        });
        Ok(check)
    }

    async fn read_back_all_chunks(&self, item: ItemId) -> Result<ItemCheckResult, Refusal> {
        let (chunks, marked) = {
            let rows = self.catalog.read().await?;
            let chunks = Original::load_sealed(&*rows, item)?.chunks()?;
            (chunks, chunks_marked_lost(&*rows, item).map_err(internal_refusal)?)
        };
        let marked = &marked;
        let probes = stream::iter(chunks).map(|chunk| async move {
            let _permit = self.chunks.acquire(self.caller).await;
            // Nearly always the first k shards are good.
            let is_read = !marked.contains(chunk.index) && self.verify_chunk_by_excerpts(&chunk).await;
            Ok((if is_read { Probe::Readable(Vec::new()) } else { self.probe_chunk_shards(&chunk).await? }, chunk))
        });
        let probes: Vec<Result<_, Refusal>> = probes.buffer_unordered(AT_ONCE).boxed().collect().await;
        let probes = probes.into_iter().collect::<Result<Vec<_>, _>>()?;
        self.commit_probe_results(item, marked, &probes).await?;
        // A chunk stays marked as lost until it is read, so a copy is accepted without waiting for disks that may never
        // answer.
        let is_lost = |(probe, chunk): &(Probe, StoredChunk)| match probe {
            Probe::Lost => true,
            Probe::Unknown => marked.contains(chunk.index),
            Probe::Readable(_) => false,
        };
        if probes.iter().any(is_lost) {
            return Ok(ItemCheckResult::Lost);
        }
        if probes.iter().any(|(probe, _)| matches!(probe, Probe::Unknown)) {
            let remedy = msg!("hint-keep-file-until-readable");
            return Err(Refusal::new(Reason::PromiseUnmet, Rule::G1, msg!("item-readability-unknown", item), remedy));
        }
        Ok(ItemCheckResult::Readable)
    }

    /// Commits changes to an item's loss marks, and queues the bad shards of chunks that are readable again.
    async fn commit_probe_results(
        &self,
        item: ItemId,
        marked: &ChunkRanges,
        probes: &[(Probe, StoredChunk)],
    ) -> Result<(), Refusal> {
        let mut lost = Vec::new();
        let mut readable = Vec::new();
        for (probe, chunk) in probes {
            match probe {
                Probe::Lost if !marked.contains(chunk.index) => lost.push(chunk.index),
                Probe::Readable(bad) if marked.contains(chunk.index) => readable.push((chunk, bad)),
                Probe::Lost | Probe::Readable(_) | Probe::Unknown => {}
            }
        }
        let of_item = |chunks: ChunkRanges| Vec::from_iter((!chunks.is_empty()).then_some((item, chunks)));
        let readable_chunks = readable.iter().map(|(chunk, _)| chunk.index).collect();
        self.commit_loss_note(NoteLoss {
            lost: of_item(lost.into_iter().collect()),
            readable: of_item(readable_chunks),
        })
        .await?;
        for (chunk, bad) in readable {
            for slot in bad {
                let bad = BadShard::new(chunk, *slot, topology::FaultKind::Missing);
                if let Err(refusal) = self.report_fault(&bad).await {
                    warn!(error = %refusal, shard = %bad.address, "bad shard was not queued for repair");
                }
            }
        }
        Ok(())
    }

    /// Commits a note unless it is empty, and waits until the local replica has applied it.
    pub(crate) async fn commit_loss_note(&self, note: NoteLoss) -> Result<(), Refusal> {
        if note == NoteLoss::default() {
            return Ok(());
        }
        if let Some((item, _)) = note.lost.first() {
            tracing::error!(items = note.lost.len(), item_id = %item, "chunks have too few shards left and are lost");
        }
        self.catalog.submit(Actor::Node(self.node), Command::from(note).into(), None).await?;
        self.catalog.read().await.map(drop)
    }

    /// Asks every slot that is not lost for its shard of a chunk.
    pub(crate) async fn probe_chunk_shards(&self, chunk: &StoredChunk) -> Result<Probe, Refusal> {
        let place = locate_chunk_slots(&*self.catalog.read().await?, chunk).map_err(internal_refusal)?;
        let Some(Whereabouts { chunk, alive, may_be_elsewhere }) = place else { return Ok(Probe::Unknown) };
        let needed = chunk.volume.scheme.data_shards();
        let mut good = Vec::new();
        let mut bad = Vec::new();
        let mut silent = 0;
        if alive.len() >= needed {
            let fetches = alive
                .iter()
                .map(|slot| self.fetch_shard_noting_faults(&chunk, *slot, TransferProgress::begin(self.priority)));
            for (slot, shard) in futures::future::join_all(fetches).await {
                match shard {
                    Ok(shard) => good.push((slot, shard)),
                    Err(Lack::Bad) => bad.push(slot),
                    Err(Lack::Silent) => silent += 1,
                }
            }
        }
        if let Ok(decoded) = gather::decode_verified_chunk(&chunk, &good).await {
            decoded.liars.iter().for_each(|slot| self.report_bad_shard(&chunk, *slot, topology::FaultKind::Lying));
            return Ok(Probe::Readable(bad));
        }
        let is_open = may_be_elsewhere || (silent > 0 && good.len() + silent >= needed);
        Ok(if is_open || self.probe_and_quarantine_erased(&chunk).await?.is_some() {
            Probe::Unknown
        } else {
            Probe::Lost
        })
    }

    /// Marks as lost the chunks of a volume that has too few slots left. This reads no shard.
    pub async fn mark_volume_chunks_lost(&self, volume: VolumeId) -> Result<(), Refusal> {
        let mut after = None;
        loop {
            let page = next_unmarked_losses(&*self.catalog.read().await?, volume, after).map_err(internal_refusal)?;
            let Some((last, note)) = page else { return Ok(()) };
            self.commit_loss_note(note).await?;
            after = Some(last);
        }
    }

    /// Probes the chunks that are marked as lost again, and unmarks the readable ones.
    pub async fn recheck_losses(&self) -> Result<(), Refusal> {
        let mut after = None::<Vec<u8>>;
        loop {
            let (row, chunks) = {
                let rows = self.catalog.read_here()?;
                let next = LOSSES.scan(&*rows, &(), after.as_deref(), 1).map_err(internal_refusal)?.pop();
                let Some((_, row)) = next else { return Ok(()) };
                let mut chunks = Original::load_sealed(&*rows, row.item)?.chunks()?;
                let unreadable = unreadable_volumes_of_chunks(&*rows, &chunks).map_err(internal_refusal)?;
                chunks.retain(|chunk| row.chunks.contains(chunk.index) && !unreadable.contains(&chunk.volume.id));
                (row, chunks)
            };
            after = Some(row.item.to_bytes());
            let mut probes = Vec::new();
            for chunk in chunks {
                probes.push((self.probe_chunk_shards(&chunk).await?, chunk));
            }
            self.commit_probe_results(row.item, &row.chunks, &probes).await?;
            tokio::task::yield_now().await;
        }
    }

    /// Abandons the volumes that have lost slots and nothing left to keep, so that their nodes can be removed.
    pub async fn abandon_empty_lost_volumes(&self) -> Result<(), Refusal> {
        let volumes = losses::volumes_with_lost_slots(&*self.catalog.read_here()?).map_err(internal_refusal)?;
        for (volume, _) in volumes {
            if may_abandon_volume(&*self.catalog.read_here()?, volume.id).map_err(internal_refusal)? {
                let command = topology::Command::AbandonVolume(volume.id);
                self.catalog.submit(Actor::Node(self.node), command.into(), None).await?;
            }
        }
        Ok(())
    }

    /// Revives abandoned volumes whose slots have returned, if they hold anything to keep.
    pub async fn revive_returned_volumes(&self) -> Result<(), Refusal> {
        let volumes = losses::abandoned_volumes(&*self.catalog.read_here()?).map_err(internal_refusal)?;
        for volume in volumes {
            let is_back = |rows: &dyn Rows| {
                Ok(!topology::narrow::is_volume_retired(rows, volume)?
                    && moves::remaining_redundancy(rows, volume)?.is_some()
                    && !may_abandon_volume(rows, volume)?)
            };
            if is_back(&*self.catalog.read_here()?).map_err(|error: RowError| internal_refusal(error))? {
                self.catalog
                    .submit(Actor::Node(self.node), topology::Command::ReviveVolume(volume).into(), None)
                    .await?;
            }
        }
        Ok(())
    }

    /// Recovers the lost chunks of an item from a second upload of it. `key` is the item's key, and `copy` is that
    /// upload with its own key.
    ///
    /// Each chunk is encrypted with its old key and nonce. Different bytes would give another name, and are never
    /// stored.
    pub async fn recover_from_upload(
        &self,
        item: ItemId,
        key: &ItemKey,
        copy: (ItemId, &ItemKey),
    ) -> Result<(), Refusal> {
        let chunks = Original::load_upload(&*self.catalog.read().await?, copy.0)?;
        self.rewrite_lost_chunks(item, Source::Upload { copy, chunks: &chunks, key }).await
    }

    pub(crate) async fn rewrite_lost_chunks(&self, item: ItemId, source: Source<'_>) -> Result<(), Refusal> {
        let mut lost = {
            let rows = self.catalog.read().await?;
            let marked = chunks_marked_lost(&*rows, item).map_err(internal_refusal)?;
            let mut chunks = Original::load_sealed(&*rows, item)?.chunks()?;
            chunks.retain(|chunk| marked.contains(chunk.index));
            chunks
        };
        let Some(first) = lost.first() else { return Ok(()) };
        if self.probe_and_quarantine_erased(first).await?.is_some() || self.refuse_if_erased(item).is_err() {
            return Ok(());
        }
        let (upload, archive) = match source {
            Source::Upload { copy, .. } => (copy.0, None),
            Source::Archive(archive, _) => (item, Some(archive)),
        };
        // A put does not replace a corrupt shard, so the chunks have to go to another volume.
        let open: BTreeSet<_> = lost.iter().filter(|chunk| chunk.volume.is_open()).map(|it| it.volume.id).collect();
        for volume in open {
            let close = topology::Command::CloseVolume { volume, why: CloseReason::Superseded };
            self.catalog.submit(Actor::Node(self.node), close.into(), None).await?;
        }
        self.catalog.read().await?;
        self.volumes.clear();
        let mut damaged = None;
        while !lost.is_empty() {
            let mut runs = Vec::new();
            let mut bytes = 0;
            for chunk in lost.drain(..lost.len().min(limits::PROGRESS_CHUNKS)).collect::<Vec<_>>() {
                let index = chunk.index;
                let epoch = chunk.upload_epoch;
                let sealed = match source {
                    Source::Upload { copy, chunks, key } => {
                        let _permit = self.chunks.acquire(None).await;
                        let plain = self.read_chunk(chunks, copy.1, index).await?;
                        let key = key.clone();
                        let position = ChunkPosition { item, upload_epoch: epoch, index };
                        run_blocking_if_large(plain.len(), move || seal::encrypt_chunk(&key, position, plain.into()))
                            .await
                    }
                    Source::Archive(_, archive) => match archive.chunk(&chunk).await {
                        // Later chunks may still be good.
                        Err(refusal) if refusal.reason == Reason::Corrupt => {
                            damaged = Some(refusal);
                            continue;
                        }
                        other => other?,
                    },
                };
                if sealed.name != chunk.entry.name {
                    let message = msg!("recovered-chunks-differ", item);
                    return Err(Refusal::new(
                        Reason::Corrupt,
                        Rule::G1,
                        message,
                        msg!("hint-operator-must-investigate"),
                    ));
                }
                let _permit = self.chunks.acquire(None).await;
                let placed = self.place_chunk(ChunkId { item, epoch, index }, &sealed).await?;
                runs.push(place::single_chunk_run(epoch, index, chunk.entry, &placed));
                bytes += chunk.plain_bytes as u64;
            }
            if runs.is_empty() {
                continue;
            }
            let step = RecoverChunks { item, upload, step: CommittedChunks { runs }, bytes, archive };
            if !self.commit_relocation(item, step.into()).await? {
                return Ok(());
            }
        }
        damaged.map_or(Ok(()), Err)?;
        info!(item_id = %item, "a lost item is recovered from a copy");
        Ok(())
    }
}

/// The upload from which a lost item can be recovered.
pub fn find_recovery_upload(rows: &dyn Rows, item: ItemId) -> Result<Option<ItemId>, RowError> {
    if LOSSES.read(rows, &item)?.is_none() {
        return Ok(None);
    }
    Ok(COPIES.read(rows, &item)?.map(|(_, upload)| upload))
}

/// Lost items that have an uploaded copy, each with that upload.
pub fn recoverable_items(rows: &dyn Rows) -> Result<Vec<(ItemId, ItemId)>, RowError> {
    let mut found = Vec::new();
    let mut after = None::<Vec<u8>>;
    let is_any_lost = !LOSSES.scan(rows, &(), None, 1)?.is_empty();
    while is_any_lost && found.len() < limits::PAGE_ROWS_MAX {
        let page = COPIES.scan(rows, &(), after.as_deref(), limits::PAGE_ROWS_MAX)?;
        let Some((last, _)) = page.last() else { break };
        after = Some(last.clone());
        for (_, (item, upload)) in page {
            if LOSSES.read(rows, &item)?.is_some()
                && !ITEMS.read(rows, &item)?.is_some_and(|row| row.was_erased_before_restore())
            {
                found.push((item, upload));
            }
        }
    }
    Ok(found)
}

/// Whether an upload has chunks in a volume that has too few slots left.
pub(crate) fn lies_in_unreadable_volume(rows: &dyn Rows, upload: ItemId) -> Result<bool, RowError> {
    if topology::unreachable::unreachable_nodes_and_disks(rows)?.is_empty() && !losses::has_abandoned_volumes(rows)? {
        return Ok(false);
    }
    for volume in
        upload::volumes_and_step_count(rows, upload, usize::MAX)?.map(|(volumes, _)| volumes).unwrap_or_default()
    {
        if moves::remaining_redundancy(rows, volume)?.is_none() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The current location of a chunk.
struct Whereabouts {
    chunk: StoredChunk,
    /// Its slots that are not lost.
    alive: Vec<ShardIndex>,
    may_be_elsewhere: bool,
}

/// None if the chunk has left its volume.
fn locate_chunk_slots(rows: &dyn Rows, chunk: &StoredChunk) -> Result<Option<Whereabouts>, RowError> {
    let Some(volume) = read::volume(rows, chunk.volume.id)?.map(Arc::new) else { return Ok(None) };
    let Some(chunk) = StoredChunk::load_one(rows, &volume, chunk.item, chunk.index)? else { return Ok(None) };
    let alive = moves::alive_slots(rows, &volume)?;
    let slots = (0..).map(ShardIndex).zip(&volume.slots).filter(|(_, place)| alive.contains(place));
    let alive = slots.map(|(slot, _)| slot).collect();
    Ok(Some(Whereabouts { chunk, alive, may_be_elsewhere: may_have_shards_elsewhere(rows, &volume)? }))
}

/// Whether shards of a volume may be at a slot's old place, or in an orphaned slot that awaits adoption.
fn may_have_shards_elsewhere(rows: &dyn Rows, volume: &VolumeRow) -> Result<bool, RowError> {
    let moved = moves::move_of_volume(rows, volume.id)?.filter(|row| row.moved);
    let old = moved.into_iter().chain(moves::moves_with_kept_old_place(rows, volume.id)?);
    let old = VolumeRow { slots: old.map(|row| row.from).collect(), ..volume.clone() };
    Ok(!moves::alive_slots(rows, &old)?.is_empty() || !ORPHAN_SLOTS.scan(rows, &volume.id, None, 1)?.is_empty())
}

fn chunks_marked_lost(rows: &dyn Rows, item: ItemId) -> Result<ChunkRanges, RowError> {
    Ok(LOSSES.read(rows, &item)?.map(|row| row.chunks).unwrap_or_default())
}

fn unreadable_volumes_of_chunks(rows: &dyn Rows, chunks: &[StoredChunk]) -> Result<BTreeSet<VolumeId>, RowError> {
    let mut unreadable = BTreeSet::new();
    for volume in chunks.iter().map(|chunk| chunk.volume.id).collect::<BTreeSet<_>>() {
        unreadable.extend(moves::remaining_redundancy(rows, volume)?.is_none().then_some(volume));
    }
    Ok(unreadable)
}

/// Reads the next page of a volume's items. Returns its last item, and a note of its chunks that are not yet marked as
/// lost. None after the last page, or if the volume may be readable after all.
fn next_unmarked_losses(
    rows: &dyn Rows,
    id: VolumeId,
    after: Option<ItemId>,
) -> Result<Option<(ItemId, NoteLoss)>, RowError> {
    let Some(volume) = read::volume(rows, id)? else { return Ok(None) };
    if moves::remaining_redundancy(rows, id)?.is_some() || may_have_shards_elsewhere(rows, &volume)? {
        return Ok(None);
    }
    let items = manifest::items_in_volume(rows, id, after, ITEMS_MAX)?;
    let mut note = NoteLoss::default();
    for item in &items {
        let marked = chunks_marked_lost(rows, *item)?;
        let chunks = StoredChunk::load_all_in_volume(rows, &volume, *item)?.into_iter().map(|chunk| chunk.index);
        let chunks: ChunkRanges = chunks.filter(|chunk: &ChunkIndex| !marked.contains(*chunk)).collect();
        if !chunks.is_empty()
            && ITEMS.read(rows, item)?.is_some()
            && erased::maybe_erased_refusal(rows, *item)?.is_none()
        {
            note.lost.push((*item, chunks));
        }
    }
    Ok(items.last().map(|last| (*last, note)))
}

fn receipt_pending_refusal(message: Message) -> Refusal {
    Refusal::new(Reason::ReceiptPending, Rule::G1, message, msg!("hint-ask-again-shortly"))
}
