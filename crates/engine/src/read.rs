//! The read path: a ticket under a committed session, any k shards, and only verified bytes.
//!
//! `gather` fetches and decodes the shards of a chunk.

pub(crate) mod ahead;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use futures::{Stream, StreamExt, future::OptionFuture};
use sm3::{Digest, Sm3};
use strongroom_codec::{
    chunker::chunk_count,
    seal::{ChunkPosition, ItemKey},
};
use strongroom_custody::{
    self as custody, Actor,
    ingest::upload,
    item::{
        ItemRow,
        manifest::{CommittedChunks, ManifestRun},
    },
    request::session::{self, BeginSession, EndSession, SessionRight},
};
use strongroom_machine::{
    Answer, Idempotency, StoredChunk,
    chunk::VolumeWithRepairs,
    error::{internal_refusal, refusal_from_stop},
};
use strongroom_topology::read;
use strongroom_types::{
    ChunkIndex, ItemId, KeyHash, Message, Priority, Reason, RecordSeq, Refusal, Rule, SessionId, VolumeId, limits, msg,
    rows::Rows,
};
use tokio::task::JoinSet;

use crate::{
    Snapshot,
    catalog::unexpected_answer_refusal,
    gather::Gathered,
    opening::Opening,
    read_cache::ReadCache,
    system::{Engine, run_blocking_if_large},
};

/// How often, and for how long, to look whether this replica has applied a new session.
const LOOK_EVERY: Duration = Duration::from_millis(2);
const APPLIED_WITHIN: Duration = Duration::from_millis(300);

/// A session that has begun.
#[derive(Clone, Debug)]
pub struct BegunSession {
    pub session: SessionId,
    /// Record of its beginning.
    pub seq: RecordSeq,
    /// The items that it may read.
    pub items: Vec<ItemId>,
}

/// Permission to read one item on this node. Only [`Engine::issue_ticket`] makes one, under a committed session. A read
/// that outlasts its ticket gets another, by the same checks.
pub struct Ticket {
    reader: KeyHash,
    session: SessionId,
    original: Original,
    key: ItemKey,
    /// Boot time at which it expires.
    ends_at_ms: i64,
    rechecked_at_ms: std::sync::atomic::AtomicI64,
}

impl std::fmt::Debug for Ticket {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Ticket")
            .field("session", &self.session)
            .field("item", &self.original.item)
            .finish_non_exhaustive()
    }
}

impl Ticket {
    /// Length of the original.
    #[must_use]
    pub const fn size_bytes(&self) -> u64 {
        self.original.size_bytes
    }
}

/// Where the chunks of a sealed item are.
pub(crate) struct Original {
    item: ItemId,
    size_bytes: u64,
    steps: Vec<CommittedChunks>,
    volumes: Vec<VolumeWithRepairs>,
}

impl Original {
    pub(crate) fn load_sealed(rows: &dyn Rows, item: ItemId) -> Result<Self, Refusal> {
        let row: ItemRow = custody::item::read_sealed(rows, item).map_err(refusal_from_stop)?;
        Self::load_with_size(rows, item, row.original.size_bytes)
    }

    /// Where the committed chunks of an open upload are.
    pub(crate) fn load_upload(rows: &dyn Rows, item: ItemId) -> Result<Self, Refusal> {
        Self::load_with_size(rows, item, upload::read_upload(rows, item).map_err(refusal_from_stop)?.committed_bytes)
    }

    /// Where the chunks of an upload are whose last step is durable, but not committed.
    pub(crate) fn load_with_last_step(
        rows: &dyn Rows,
        item: ItemId,
        size_bytes: u64,
        last: &CommittedChunks,
    ) -> Result<Self, Refusal> {
        let mut steps = upload::read_manifest(rows, item).map_err(internal_refusal)?;
        steps.push(last.clone());
        Self::from_steps(rows, item, size_bytes, steps)
    }

    /// Every chunk, in order.
    pub(crate) fn chunks(&self) -> Result<Vec<StoredChunk>, Refusal> {
        let mut chunks = Vec::new();
        for run in self.steps.iter().flat_map(|step| &step.runs) {
            for index in (run.first.0..).take(run.chunks.len()) {
                chunks.push(self.chunk_in_run(run, ChunkIndex(index))?);
            }
        }
        Ok(chunks)
    }

    fn chunk_in_run(&self, run: &ManifestRun, index: ChunkIndex) -> Result<StoredChunk, Refusal> {
        let volume = self.volumes.iter().find(|holder| holder.volume.id == run.volume);
        volume
            .and_then(|volume| StoredChunk::from_run(self.item, index, run, volume, self.size_bytes))
            .ok_or_else(|| self.missing_chunk_refusal(index))
    }

    fn missing_chunk_refusal(&self, index: ChunkIndex) -> Refusal {
        let message = msg!("manifest-chunk-missing", item = self.item, chunk = index);
        Refusal::new(Reason::Corrupt, Rule::G1, message, msg!("hint-operator-must-investigate"))
    }

    fn load_with_size(rows: &dyn Rows, item: ItemId, size_bytes: u64) -> Result<Self, Refusal> {
        Self::from_steps(rows, item, size_bytes, upload::read_manifest(rows, item).map_err(internal_refusal)?)
    }

    fn from_steps(
        rows: &dyn Rows,
        item: ItemId,
        size_bytes: u64,
        steps: Vec<CommittedChunks>,
    ) -> Result<Self, Refusal> {
        let ids: BTreeSet<VolumeId> = steps.iter().flat_map(|step| step.runs.iter().map(|run| run.volume)).collect();
        let volume = |id: VolumeId| {
            let volume = read::volume(rows, id).map_err(internal_refusal)?;
            let volume = volume.ok_or_else(|| Refusal::not_found(msg!("the-volume", volume = id)))?;
            VolumeWithRepairs::from_volume_with_bad_slots(rows, volume, item).map_err(internal_refusal)
        };
        let volumes = ids.into_iter().map(volume).collect::<Result<_, Refusal>>()?;
        Ok(Self { item, size_bytes, steps, volumes })
    }

    /// A chunk, with the parameters to decrypt and verify it.
    fn chunk_with_decryption_params(
        &self,
        key: &ItemKey,
        index: ChunkIndex,
    ) -> Result<(StoredChunk, Opening), Refusal> {
        let run = self.steps.iter().flat_map(|step| &step.runs).find(|run| run.holds_chunk(index));
        let run = run.ok_or_else(|| self.missing_chunk_refusal(index))?;
        let chunk = self.chunk_in_run(run, index)?;
        let opening = Opening {
            key: key.clone(),
            at: ChunkPosition { item: self.item, upload_epoch: run.epoch, index },
            plain_bytes: chunk.plain_bytes,
            only: chunk_count(self.size_bytes) == 1,
            value: chunk.entry.value,
        };
        Ok((chunk, opening))
    }
}

impl Engine {
    /// Begins a session. The session's record is committed and applied on this node before this returns, so no footage
    /// is read without a record. `registered` has the register's fields, from the person who hands the footage out.
    pub async fn begin_session(
        &self,
        actor: Actor,
        under: SessionRight,
        registered: BTreeMap<String, String>,
        idempotency: Idempotency,
    ) -> Result<BegunSession, Refusal> {
        let begin = BeginSession { session: SessionId::new(self.system.random_bytes()), under, registered };
        let answer =
            self.catalog.submit(actor, custody::Command::BeginSession(begin).into(), Some(idempotency)).await?;
        let Answer::Custody(custody::Answer::SessionBegun(session, seq)) = answer else {
            return Err(unexpected_answer_refusal(&answer));
        };
        // Poll the local replica first: it is about to apply the entry, and asking the leader costs round trips.
        let row_in = |rows: Snapshot| session::SESSIONS.read(&*rows, &session).map_err(internal_refusal);
        let applied = async {
            while row_in(self.catalog.read_here()?)?.is_none() {
                tokio::time::sleep(LOOK_EVERY).await;
            }
            self.catalog.read_here()
        };
        let rows = match tokio::time::timeout(APPLIED_WITHIN, applied).await {
            Ok(rows) => rows?,
            Err(_) => self.catalog.read().await?,
        };
        let row = row_in(rows)?.ok_or_else(|| Refusal::not_found(msg!("the-session", session)))?;
        Ok(BegunSession { session, seq, items: row.items })
    }

    /// Ends a session.
    pub async fn end_session(
        &self,
        actor: Actor,
        session: SessionId,
        complete: bool,
        idempotency: Idempotency,
    ) -> Result<RecordSeq, Refusal> {
        let end = EndSession { session, complete };
        match self.catalog.submit(actor, custody::Command::EndSession(end).into(), Some(idempotency)).await? {
            Answer::Custody(custody::Answer::Recorded(seq)) => Ok(seq),
            other => Err(unexpected_answer_refusal(&other)),
        }
    }

    /// Mints a ticket for one item of a session that `reader` began.
    pub async fn issue_ticket(&self, reader: KeyHash, session: SessionId, item: ItemId) -> Result<Ticket, Refusal> {
        let check = |rows: &Snapshot| {
            session::authorize_read(&ReadCache::new(&**rows), &reader, session, item).map_err(refusal_from_stop)
        };
        // Current rows and the key each need a call to the leader. The calls run together to save time, but only if the
        // local replica allows the read, so that a reader without rights causes no request for a key.
        let early_key = check(&self.catalog.read_here()?).is_ok().then(|| self.catalog.session_key(session, item));
        let (rows, key) = tokio::join!(self.catalog.read(), OptionFuture::from(early_key));
        // This check decides, because the local replica may not have had the newest restriction.
        let original = rows.and_then(|rows| {
            check(&rows)?;
            Original::load_sealed(&*rows, item)
        })?;
        let key = match key {
            Some(key) => key?,
            None => self.catalog.session_key(session, item).await?,
        };
        let now = self.system.clock.boottime_ms();
        Ok(Ticket { reader, session, original, key, ends_at_ms: now + limits::TICKET_MS, rechecked_at_ms: now.into() })
    }

    /// The bytes of a range, in order, in pieces of at most a chunk. Each piece can fail.
    pub fn read_range(
        &self,
        ticket: Arc<Ticket>,
        offset_bytes: u64,
        length_bytes: u64,
    ) -> Result<impl Stream<Item = Result<(u64, Bytes), Refusal>> + Send + use<>, Refusal> {
        let size = ticket.size_bytes();
        let end = if length_bytes == 0 { size } else { offset_bytes.saturating_add(length_bytes) };
        if offset_bytes > size || end > size {
            return Err(Refusal::invalid(msg!("read-range-out-of-bounds", start = offset_bytes, end, size)));
        }
        let chunk = limits::CHUNK_BYTES as u64;
        let indices = if offset_bytes == end { 0..0 } else { offset_bytes / chunk..end.div_ceil(chunk) };
        let engine = self.clone();
        let reader = Some(ticket.reader);
        let newest = Arc::new(Mutex::new(ticket));
        let fetch = move |index: u64| {
            let priority = if index == offset_bytes / chunk { Priority::FirstChunk } else { Priority::Foreground };
            let engine = engine.with_priority(priority);
            let newest = Arc::clone(&newest);
            // Spawn a task, which is aborted with the stream. A stalled reader stops polling, so a plain future would
            // keep its permit and run into timeouts, for which other nodes would be blamed.
            let mut reading = JoinSet::new();
            reading.spawn(async move {
                let _permit = engine.chunks.acquire(reader).await;
                // Check the ticket after the wait for a permit, because the session may have ended meanwhile.
                let ticket = engine.renew_or_recheck_ticket(&newest).await?;
                engine.read_chunk(&ticket.original, &ticket.key, ChunkIndex(index)).await
            });
            async move {
                let read = reading.join_next().await.expect("a task was spawned");
                let bytes = read.map_err(internal_refusal)??;
                let start = index * chunk;
                let from = usize::try_from(offset_bytes.saturating_sub(start)).unwrap_or(bytes.len());
                let to = usize::try_from(end - start).map_or(bytes.len(), |to| to.min(bytes.len()));
                Ok((start + from as u64, bytes.slice(from..to)))
            }
        };
        Ok(ahead::fetch_in_order(indices, fetch, Arc::clone(&self.spare_chunks)).boxed())
    }

    /// The SM3 digest of an original, from verified chunks. It needs no session, because no byte leaves.
    pub async fn compute_sm3(&self, item: ItemId, key: ItemKey) -> Result<[u8; 32], Refusal> {
        let original = Original::load_sealed(&*self.catalog.read_here()?, item)?;
        let mut hasher = Sm3::new();
        for index in 0..original.size_bytes.div_ceil(limits::CHUNK_BYTES as u64) {
            let _permit = self.chunks.acquire(None).await;
            let plain = self.read_chunk(&original, &key, ChunkIndex(index)).await?;
            hasher = run_blocking_if_large(plain.len(), move || hasher.chain_update(plain)).await;
        }
        Ok(hasher.finalize().into())
    }

    /// Returns a valid ticket: renews an expired one, and otherwise rechecks the session periodically. Without the
    /// recheck, a long read would continue after its session had ended.
    async fn renew_or_recheck_ticket(&self, newest: &Mutex<Arc<Ticket>>) -> Result<Arc<Ticket>, Refusal> {
        use std::sync::atomic::Ordering;
        let ticket = Arc::clone(&newest.lock().unwrap_or_else(PoisonError::into_inner));
        let now = self.system.clock.boottime_ms();
        if now >= ticket.ends_at_ms {
            let next = Arc::new(self.issue_ticket(ticket.reader, ticket.session, ticket.original.item).await?);
            *newest.lock().unwrap_or_else(PoisonError::into_inner) = Arc::clone(&next);
            return Ok(next);
        }
        if now - ticket.rechecked_at_ms.load(Ordering::Relaxed) >= limits::TICKET_RECHECK_MS {
            let rows = self.catalog.read().await?;
            session::authorize_read(&*rows, &ticket.reader, ticket.session, ticket.original.item)
                .map_err(refusal_from_stop)?;
            ticket.rechecked_at_ms.store(now, Ordering::Relaxed);
        }
        Ok(ticket)
    }

    /// Updates a chunk's volume, because slots may have moved since the ticket was issued.
    fn refresh_chunk_volume(&self, chunk: &mut StoredChunk) -> Result<(), Refusal> {
        let rows = self.catalog.read_here()?;
        let volume = read::volume(&*rows, chunk.volume.id).map_err(internal_refusal)?;
        // The local replica may be older than the ticket.
        if let Some(now) = volume.filter(|now| now.placement_epoch > chunk.volume.placement_epoch) {
            chunk.volume = Arc::new(now);
        }
        Ok(())
    }

    pub(crate) async fn read_chunk(
        &self,
        original: &Original,
        key: &ItemKey,
        index: ChunkIndex,
    ) -> Result<Bytes, Refusal> {
        let (mut chunk, opening) = original.chunk_with_decryption_params(key, index)?;
        self.refresh_chunk_volume(&mut chunk)?;
        let (sealed, tag) = match self.gather_and_decrypt(&chunk, &opening).await {
            Ok(Gathered::Ready(plain)) => return Ok(plain),
            Ok(Gathered::Named(decoded)) => (decoded.sealed.freeze(), decoded.tag),
            // A restore can bring back the rows of an erased item. Rule that out before trying the last copy, which
            // could otherwise serve footage that was disposed of.
            Err(refusal) => {
                if let Some(doubt) = self.probe_and_quarantine_erased(&chunk).await? {
                    return Err(doubt);
                }
                self.refuse_if_erased(chunk.item)?;
                let Some(copy) = self.fetch_fallback_chunk(&chunk).await else { return Err(refusal) };
                (copy.bytes, copy.tag)
            }
        };
        let plain_bytes = chunk.plain_bytes;
        let plain = run_blocking_if_large(plain_bytes, move || opening.decrypt_and_verify(&[sealed], &tag)).await;
        plain.map_err(|why| {
            Refusal::new(
                Reason::Corrupt,
                Rule::G1,
                Message::english_prose(why),
                msg!("hint-operator-investigate-failed-read"),
            )
        })
    }
}
