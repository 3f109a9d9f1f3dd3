//! A stream that receives the bytes of an upload.
//!
//! One stream owns an upload at a time (its epoch). Chunks are hashed in order on blocking threads, encrypted and
//! written to their volumes concurrently, and committed in order: in steps of 64 MiB, every few seconds if less has
//! arrived, and when the stream ends for any reason. The stream keeps receiving meanwhile. A crash before a step leaves
//! shards that no manifest names. A crash after it loses nothing: the next stream resumes at the committed offset.

use std::{collections::BTreeMap, mem, sync::Arc};

use bytes::Bytes;
use minicbor::bytes::ByteVec;
use strongroom_codec::{
    chunker::{Chunker, PlainChunk},
    seal::ItemKey,
    sha::{Sha256Midstate, Sha256Stream},
    tree::{self, FirstChunkHashes},
};
use strongroom_custody::{
    self as custody, Actor,
    base::step::Stop,
    ingest::upload::{self, CommitProgress, ResumeUpload, UploadRow},
    item::{
        ITEMS, ReceivedOriginal,
        manifest::{ChunkEntry, CommittedChunks, ManifestRun},
    },
};
use strongroom_machine::{
    Answer, Idempotency,
    error::{internal_refusal, refusal_from_stop},
};
use strongroom_profile::act::Act;
use strongroom_types::{
    ChunkDigest, ChunkIndex, Cite, ItemId, Reason, Refusal, SubtreeValue, UploadEpoch, limits, msg, rows::encode,
};
use tokio::{
    sync::oneshot,
    task::{JoinError, JoinSet},
    time::Instant,
};

use super::{AnnouncedDigests, Done, SealedItem, Stage, StreamId, build_seal_command, client_key_of, facts};
use crate::{
    catalog::{CallerCommand, unexpected_answer_refusal},
    permits::Caller,
    place::{self, Placed},
    system::{Engine, run_blocking_if_large},
    turns::Turn,
};

/// A stream that owns an upload.
pub struct UploadStream {
    engine: Engine,
    caller: Caller,
    turn: Turn,
    id: StreamId,
    key: ItemKey,
    /// The beginning of the original, if it came in this stream.
    head: Bytes,
    chunker: Chunker,
    /// The full first chunk, held back until more bytes follow: its hash value differs if it is the only chunk.
    first: Option<PlainChunk>,
    /// Receives the hashing state from the previous chunk's task, once that chunk is hashed.
    stage: oneshot::Receiver<Stage>,
    /// The index of the next chunk.
    taken: ChunkIndex,
    /// Subtree values of the chunks that are committed, or in the step that is being committed.
    values: Vec<SubtreeValue>,
    committed: ChunkIndex,
    committed_bytes: u64,
    /// Boot time of the last commit.
    committed_at_ms: i64,
    /// Set if an earlier stream received the whole original.
    end: Option<ReceivedOriginal>,
    /// Chunk writes in flight.
    puts: JoinSet<Result<DurableChunk, Refusal>>,
    /// Chunks that are durable and in no step yet.
    durable: BTreeMap<ChunkIndex, DurableChunk>,
    /// The commit in flight, if any, with its number of chunks.
    commits: JoinSet<(u64, Result<Answer, Refusal>)>,
}

struct DurableChunk {
    index: ChunkIndex,
    name: ChunkDigest,
    value: FirstChunkHashes,
    bytes: u64,
    /// The SHA-256 state after this chunk. None after a short last chunk.
    midstate: Option<Sha256Midstate>,
    placed: Placed,
}

impl Engine {
    /// Takes over an upload with a new stream, which continues where an older stream on this node ended. Older streams
    /// can then commit nothing more.
    pub async fn resume_upload(&self, actor: Actor, item: ItemId) -> Result<UploadStream, Refusal> {
        let caller = client_key_of(&actor);
        if let Some(key) = self.first_streams.take_key(item, &actor, self.system.clock.boottime_ms())
            && self.may_start_first_stream(item)?
        {
            self.volumes.pick_open_volume(limits::CHUNK_BYTES, 0, self.system.clock.boottime_ms()).await?;
            let id = StreamId { item, epoch: UploadEpoch(0) };
            let stage = Stage { key, at: id, sha256: Sha256Stream::new() };
            return Ok(UploadStream::new(self, caller, self.turns.take_over_upload(item).await, stage));
        }
        let upload = resumable_upload(&*self.catalog.read().await?, &actor, item).ok();
        // Each new stream leaves a permanent record, and clients retry every few seconds. So start none while no volume
        // is writable.
        if upload.as_ref().is_some_and(|row| row.end.is_none()) {
            self.volumes.pick_open_volume(limits::CHUNK_BYTES, 0, self.system.clock.boottime_ms()).await?;
        }
        // Let an older stream on this node commit its durable chunks first: once `ResumeUpload` has raised the epoch,
        // the client would have to resend them. A caller whom `apply` will refuse must not interrupt that stream.
        let turn = if upload.is_some() { Some(self.turns.take_over_upload(item).await) } else { None };
        let resume = ResumeUpload { item, gateway: self.node };
        let epoch = match self.catalog.submit(actor, custody::Command::ResumeUpload(resume).into(), None).await? {
            Answer::Custody(custody::Answer::UploadResumed(epoch)) => epoch,
            other => return Err(unexpected_answer_refusal(&other)),
        };
        let key = self.catalog.upload_key(item, epoch).await?;
        // Read the progress only now. Until the new epoch was committed, an older stream could still add to it.
        let rows = self.catalog.read().await?;
        let row = upload::read_upload_if_stream_owns(&*rows, item, epoch, self.node).map_err(refusal_from_stop)?;
        let steps = upload::read_manifest(&*rows, item).map_err(internal_refusal)?;
        let chunks = steps.iter().flat_map(|step| &step.runs).flat_map(|run| &run.chunks);
        let values = chunks.map(|chunk| chunk.value).collect();
        let sha256 = match row.sha256_midstate.as_slice() {
            [] => Sha256Stream::new(),
            bytes => Sha256Stream::resume(minicbor::decode::<Sha256Midstate>(bytes).map_err(internal_refusal)?),
        };
        drop(rows);
        let turn = match turn {
            Some(turn) => turn,
            None => self.turns.take_over_upload(item).await,
        };
        let mut chunker = Chunker::resume(row.chunks);
        let rest = turn.take_partial_chunk().filter(|rest| rest.index == row.chunks && row.end.is_none());
        // A leftover chunk can be full only if it is the first one: see `UploadStream::first`.
        let first = rest.and_then(|rest| chunker.push(rest.bytes.freeze()).next());
        let mut stream = UploadStream::new(self, caller, turn, Stage { key, at: StreamId { item, epoch }, sha256 });
        (stream.chunker, stream.first, stream.values, stream.end) = (chunker, first, values, row.end);
        (stream.taken, stream.committed, stream.committed_bytes) = (row.chunks, row.chunks, row.committed_bytes);
        Ok(stream)
    }

    /// Whether an upload that was opened here can start its first stream. The local replica may miss a takeover by
    /// another node. This stream's commits are then refused like those of any older stream.
    fn may_start_first_stream(&self, item: ItemId) -> Result<bool, Refusal> {
        let rows = self.catalog.read_here()?;
        let row = upload::UPLOADS.read(&*rows, &item).map_err(internal_refusal)?;
        // A first stream skips `apply`, so an upload over its quota must go through `ResumeUpload` instead.
        let is_within = |row: &UploadRow| {
            self.bounded_wall_time(&*rows).and_then(|now| upload::check_quota(&*rows, row, now)).is_ok()
        };
        Ok(row.is_none_or(|row| row.epoch == UploadEpoch(0) && is_within(&row)))
    }

    /// Refuses a stream whose upload has been taken over or sealed. A client may give up and reconnect while its old
    /// stream waits for permits. The old stream would then hold the permits to write shards that can never be
    /// committed. A stale replica causes no false refusal, because epochs only grow.
    fn refuse_if_superseded(&self, StreamId { item, epoch }: StreamId) -> Result<(), Refusal> {
        let rows = self.catalog.read_here()?;
        let is_over = match upload::UPLOADS.read(&*rows, &item).map_err(internal_refusal)? {
            Some(row) => row.epoch > epoch,
            None => ITEMS.read(&*rows, &item).map_err(internal_refusal)?.is_some(),
        };
        if is_over {
            upload::read_upload_if_stream_owns(&*rows, item, epoch, self.node).map_err(refusal_from_stop)?;
        }
        Ok(())
    }
}

impl UploadStream {
    /// A stream for an upload with nothing committed.
    fn new(engine: &Engine, caller: Caller, turn: Turn, stage: Stage) -> Self {
        let (ready, waiting) = oneshot::channel();
        let id = stage.at;
        let key = stage.key.clone();
        let _ = ready.send(stage);
        Self {
            engine: engine.clone(),
            caller,
            turn,
            id,
            key,
            head: Bytes::new(),
            chunker: Chunker::new(),
            first: None,
            stage: waiting,
            taken: ChunkIndex(0),
            values: Vec::new(),
            committed: ChunkIndex(0),
            committed_bytes: 0,
            committed_at_ms: engine.system.clock.boottime_ms(),
            end: None,
            puts: JoinSet::new(),
            durable: BTreeMap::new(),
            commits: JoinSet::new(),
        }
    }

    #[must_use]
    pub const fn item(&self) -> ItemId {
        self.id.item
    }

    /// The offset of the next expected byte, or the size if an earlier stream received the whole original.
    #[must_use]
    pub fn next_offset(&self) -> u64 {
        // The last chunk may be short, so the chunk count does not give the size.
        self.end.map_or_else(|| self.chunker.offset(), |end| end.size_bytes)
    }

    #[must_use]
    pub const fn committed_bytes(&self) -> u64 {
        self.committed_bytes
    }

    /// Whether an earlier stream received the whole original. If so, no more bytes are accepted.
    #[must_use]
    pub const fn is_fully_received(&self) -> bool {
        self.end.is_some()
    }

    /// Returns when a newer stream of the upload waits for this one to [`leave_unfinished`](Self::leave_unfinished).
    pub async fn wait_for_newer_stream(&self) {
        self.turn.wait_for_newer_stream().await;
    }

    /// Takes the next bytes. Returns when there is room for more. After any refusal, such as `OUT_OF_ORDER` for a wrong
    /// offset, the caller must stop pushing and call [`leave_unfinished`](Self::leave_unfinished).
    pub async fn push(&mut self, offset_bytes: u64, data: Bytes) -> Result<(), Refusal> {
        if offset_bytes != self.next_offset() || self.end.is_some() {
            return Err(Refusal::new(
                Reason::OutOfOrder,
                Cite::NONE,
                msg!("upload-offset-mismatch", offset = offset_bytes, expected = self.next_offset()),
                msg!("hint-resume-upload-at-offset"),
            ));
        }
        if offset_bytes.saturating_add(data.len() as u64) > limits::ORIGINAL_BYTES_MAX {
            return Err(Refusal::invalid(msg!("upload-original-too-large", max = limits::ORIGINAL_BYTES_MAX)));
        }
        let full = self.chunker.push(data);
        let mut full: Vec<_> = self.first.take().into_iter().chain(full).collect();
        if self.chunker.offset() == limits::CHUNK_BYTES as u64 {
            self.first = full.pop();
        }
        for chunk in full {
            self.spawn_chunk(chunk).await?;
        }
        self.start_commit_if_due().await
    }

    /// Ends the original. On success everything is durable and committed. On failure the stream leaves.
    pub async fn finish(self) -> Result<ReceivedOriginal, Refusal> {
        Ok(self.finish_with_optional_seal(None).await?.0)
    }

    /// As [`Self::finish`], but also seals the upload for `actor` in its last step's entry, with a separate result. If
    /// finishing fails, nothing is sealed.
    pub async fn finish_and_seal(
        self,
        actor: Actor,
        size_bytes: u64,
        announced: AnnouncedDigests,
        idempotency: Idempotency,
    ) -> Result<(ReceivedOriginal, Result<SealedItem, Refusal>), Refusal> {
        let seal = build_seal_command(actor, self.id.item, size_bytes, announced, idempotency);
        let engine = self.engine.clone();
        let item = self.id.item;
        let is_fresh = self.id.epoch == UploadEpoch(0) && engine.may_skip_read_back(item)?;
        let (end, answer) = self.finish_with_optional_seal(Some(seal)).await?;
        Ok((end, engine.confirm_readable(item, is_fresh, answer.expect("a seal was asked for")).await))
    }

    async fn finish_with_optional_seal(
        mut self,
        seal: Option<CallerCommand>,
    ) -> Result<(ReceivedOriginal, Option<Result<Answer, Refusal>>), Refusal> {
        let ended = self.commit_end_of_original(seal).await;
        // `leave` would commit a sole chunk with the hash value for the first of several chunks, which is wrong for a
        // whole original. So the client sends a sole chunk again.
        if ended.is_err() && self.taken.0 > 1 {
            self.leave_unfinished().await;
        }
        ended
    }

    /// Ends the stream before the end of the original. Commits the contiguous durable chunks, and keeps the partial
    /// next chunk on this node for the next stream.
    pub async fn leave_unfinished(mut self) {
        // Wait for the writes first, so that the commits below save as many chunks as possible.
        while let Some(joined) = self.puts.join_next().await {
            // The client resends a chunk whose write failed, and all after it.
            let _ = self.note_durable_chunk(joined);
        }
        // A commit fails if a newer stream has overtaken this one or there is no leader. The client then resends.
        while self.wait_for_commit().await.is_ok() && self.committable_chunk_count() > 0 {
            self.start_commit(self.committable_chunk_count());
        }
        let begun = self.first.take().or_else(|| mem::take(&mut self.chunker).finish());
        if let Some(begun) = begun.filter(|begun| begun.index == self.committed) {
            self.turn.leave_partial_chunk(self.caller, begun, self.engine.system.clock.boottime_ms());
        }
    }

    async fn commit_end_of_original(
        &mut self,
        seal: Option<CallerCommand>,
    ) -> Result<(ReceivedOriginal, Option<Result<Answer, Refusal>>), Refusal> {
        let catalog = Arc::clone(&self.engine.catalog);
        if let Some(end) = self.end {
            let Some(CallerCommand { actor, command, idempotency }) = seal else { return Ok((end, None)) };
            return Ok((end, Some(catalog.submit(actor, command, idempotency).await)));
        }
        if let Some(last) = self.first.take().or_else(|| mem::take(&mut self.chunker).finish()) {
            self.spawn_chunk(last).await?;
        }
        // The end makes the upload ready to seal, so every chunk must be durable before the end is committed.
        while !self.puts.is_empty() {
            self.wait_for_one_put().await?;
        }
        self.wait_for_commit().await?;
        while self.committable_chunk_count() == limits::PROGRESS_CHUNKS {
            self.start_commit(limits::PROGRESS_CHUNKS);
            self.wait_for_commit().await?;
        }
        let end = self.compute_final_digests().await?;
        let mut last = self.take_chunks_as_progress_step(self.durable.len(), Some(end));
        let completed = self.engine.completed_description(self.caller, &last, (&self.key, self.head.clone()));
        last.completed = Box::pin(completed).await.map(Box::new);
        let (progress, count) = self.build_progress_command(last);
        let (committed, sealed) = match seal {
            None => (catalog.submit(progress.actor, progress.command, progress.idempotency).await, None),
            Some(seal) => {
                let [committed, sealed] = catalog.submit_both(progress, seal).await;
                (committed, Some(sealed))
            }
        };
        self.advance_committed(&committed?, count)?;
        Ok((end, sealed))
    }

    /// Spawns a task that hashes a chunk after its predecessor, and then encrypts and writes it.
    async fn spawn_chunk(&mut self, plain: PlainChunk) -> Result<(), Refusal> {
        while self.puts.len() >= limits::UPLOAD_CHUNKS_IN_FLIGHT {
            self.wait_for_one_put().await?;
        }
        // Backpressure: a fast client waits here.
        let permits =
            [self.engine.streamed_chunks.acquire(self.caller).await, self.engine.chunks.acquire(self.caller).await];
        self.engine.refuse_if_superseded(self.id)?;
        let index = plain.index;
        let bytes = plain.bytes.len();
        self.taken = ChunkIndex(index.0 + 1);
        if index.0 == 0 {
            self.head = Bytes::copy_from_slice(&plain.bytes[..bytes.min(facts::HEAD_BYTES)]);
        }
        let (ready, waiting) = oneshot::channel();
        let stage = mem::replace(&mut self.stage, waiting);
        let engine = self.engine.clone();
        let began = Instant::now();
        self.puts.spawn(async move {
            let mut stage = stage.await.map_err(internal_refusal)?;
            let chunk = stage.at.chunk_id(index);
            let (midstate, Done { sealed, value }) = run_blocking_if_large(bytes, move || {
                let encrypt = stage.hash_and_defer_encryption(plain);
                let midstate = stage.sha256.midstate();
                // The send fails only if the stream has ended.
                let _ = ready.send(stage);
                (midstate, encrypt())
            })
            .await;
            let placed = engine.place_chunk(chunk, &sealed).await?;
            if !placed.has_slow_node {
                engine.streamed_chunks.adjust_pace_over_line(began.elapsed(), placed.on_line);
            }
            drop(permits);
            Ok(DurableChunk { index, name: sealed.name, value, bytes: bytes as u64, midstate, placed })
        });
        Ok(())
    }

    /// Waits for one put.
    async fn wait_for_one_put(&mut self) -> Result<(), Refusal> {
        self.puts.join_next().await.map_or(Ok(()), |joined| self.note_durable_chunk(joined))
    }

    fn note_durable_chunk(&mut self, joined: Result<Result<DurableChunk, Refusal>, JoinError>) -> Result<(), Refusal> {
        let chunk = joined.map_err(internal_refusal)??;
        self.durable.insert(chunk.index, chunk);
        Ok(())
    }

    /// Starts to commit a full step of durable chunks, or a partial step if the last commit was a while ago.
    async fn start_commit_if_due(&mut self) -> Result<(), Refusal> {
        while let Some(joined) = self.puts.try_join_next() {
            self.note_durable_chunk(joined)?;
        }
        // If commits fall behind the disks, make the client wait. Otherwise the uncommitted chunks, which the client
        // must resend after a crash, would grow without limit.
        if self.durable.len() > 2 * limits::PROGRESS_CHUNKS {
            self.wait_for_commit().await?;
        } else if let Some(joined) = self.commits.try_join_next() {
            self.note_joined_commit(joined)?;
        }
        let ready = self.committable_chunk_count();
        let now = self.engine.system.clock.boottime_ms();
        let slow = ready > 0 && now - self.committed_at_ms >= limits::PROGRESS_MS;
        if ready == limits::PROGRESS_CHUNKS || slow {
            self.start_commit(ready);
        }
        Ok(())
    }

    /// The number of full, contiguous durable chunks, up to one step. Zero if they do not follow the committed ones: a
    /// commit is in flight, or a failed commit has dropped its chunks.
    fn committable_chunk_count(&self) -> usize {
        let is_ready = |(index, chunk): &(u64, &DurableChunk)| {
            chunk.index.0 == *index && chunk.midstate.is_some() && chunk.bytes == limits::CHUNK_BYTES as u64
        };
        (self.committed.0..).zip(self.durable.values()).take(limits::PROGRESS_CHUNKS).take_while(is_ready).count()
    }

    /// Starts to commit the next `count` durable chunks. No other commit may be in flight.
    fn start_commit(&mut self, count: usize) {
        let step = self.take_chunks_as_progress_step(count, None);
        let (CallerCommand { actor, command, idempotency }, count) = self.build_progress_command(step);
        let catalog = Arc::clone(&self.engine.catalog);
        self.commits.spawn(async move { (count, catalog.submit(actor, command, idempotency).await) });
    }

    /// Waits for the commit in flight, if any.
    async fn wait_for_commit(&mut self) -> Result<(), Refusal> {
        self.commits.join_next().await.map_or(Ok(()), |joined| self.note_joined_commit(joined))
    }

    fn note_joined_commit(&mut self, joined: Result<(u64, Result<Answer, Refusal>), JoinError>) -> Result<(), Refusal> {
        let (count, answer) = joined.map_err(internal_refusal)?;
        self.advance_committed(&answer?, count)
    }

    /// Removes the next `count` chunks from `durable`, and returns their step.
    fn take_chunks_as_progress_step(&mut self, count: usize, end: Option<ReceivedOriginal>) -> CommitProgress {
        let is_only_chunk = end.is_some() && self.taken.0 == 1;
        let chunks: Vec<_> = (0..count).map_while(|_| self.durable.pop_first()).map(|(_, chunk)| chunk).collect();
        self.values.extend(chunks.iter().map(|chunk| chunk.value.choose_hash(is_only_chunk)));
        let midstate = if end.is_none() { chunks.last().and_then(|chunk| chunk.midstate) } else { None };
        CommitProgress {
            item: self.id.item,
            epoch: self.id.epoch,
            first: self.committed,
            step: CommittedChunks { runs: group_into_manifest_runs(self.id.epoch, &chunks, is_only_chunk) },
            bytes: chunks.iter().map(|chunk| chunk.bytes).sum(),
            sha256_midstate: ByteVec::from(midstate.as_ref().map(encode).unwrap_or_default()),
            end,
            completed: None,
        }
    }

    /// The command that commits a step, and its number of chunks.
    fn build_progress_command(&self, progress: CommitProgress) -> (CallerCommand, u64) {
        let actor = Actor::Node(self.engine.node);
        let count = progress.step.chunk_count();
        (CallerCommand { actor, command: custody::Command::CommitProgress(progress).into(), idempotency: None }, count)
    }

    fn advance_committed(&mut self, answer: &Answer, count: u64) -> Result<(), Refusal> {
        let Answer::Custody(custody::Answer::ProgressCommitted(committed_bytes)) = answer else {
            return Err(unexpected_answer_refusal(answer));
        };
        self.committed = ChunkIndex(self.committed.0 + count);
        self.committed_bytes = *committed_bytes;
        self.committed_at_ms = self.engine.system.clock.boottime_ms();
        Ok(())
    }

    /// Computes the digests of the whole original. Every chunk must be durable, and no commit in flight.
    async fn compute_final_digests(&mut self) -> Result<ReceivedOriginal, Refusal> {
        let size_bytes = self.committed_bytes + self.durable.values().map(|chunk| chunk.bytes).sum::<u64>();
        let is_only_chunk = self.taken.0 == 1;
        if is_only_chunk && self.durable.is_empty() {
            let message = msg!("upload-shorter-than-earlier-stream", size = size_bytes);
            return Err(Refusal::new(Reason::OutOfOrder, Cite::NONE, message, msg!("hint-send-whole-original")));
        }
        let last = self.durable.values().map(|chunk| chunk.value.choose_hash(is_only_chunk));
        let values: Vec<_> = self.values.iter().copied().chain(last).collect();
        let blake3 = tree::item_digest(&values, size_bytes).map_err(internal_refusal)?;
        let stage = (&mut self.stage).await.map_err(internal_refusal)?;
        Ok(ReceivedOriginal { size_bytes, blake3, sha256: stage.sha256.finish() })
    }
}

fn group_into_manifest_runs(epoch: UploadEpoch, chunks: &[DurableChunk], is_only_chunk: bool) -> Vec<ManifestRun> {
    let mut runs: Vec<ManifestRun> = Vec::new();
    for DurableChunk { index, name, value, placed, .. } in chunks {
        let entry = ChunkEntry { name: *name, value: value.choose_hash(is_only_chunk) };
        match runs.last_mut() {
            Some(run) if run.volume == placed.volume && run.placement_epoch == placed.placement_epoch => {
                run.chunks.push(entry);
                run.absent.extend(placed.shards.absent_shards(*index));
            }
            Some(_) | None => runs.push(place::single_chunk_run(epoch, *index, entry, placed)),
        }
    }
    runs
}

/// The upload, if the rules would let the caller resume it. `apply` has the final say.
fn resumable_upload(rows: &dyn strongroom_types::rows::Rows, actor: &Actor, item: ItemId) -> Result<UploadRow, Stop> {
    let upload = upload::read_upload(rows, item)?;
    if let Actor::Client(key) = actor {
        let station = custody::registers::access::authorize(rows, key, Act::UploadResume)?;
        upload::check_rights_over_upload(rows, &station, &upload)?;
    }
    Ok(upload)
}
