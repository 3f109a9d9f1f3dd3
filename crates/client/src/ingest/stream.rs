//! An original that takes more than one call: streams that go on where the last one broke, and the patience between them.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use strongroom_proto::convert::{parse_fixed_bytes, require_field};
use strongroom_proto::ingest::upload_request::Part as Sent;
use strongroom_proto::ingest::upload_response::Part as Told;
use strongroom_proto::ingest::{
    FetchReceiptRequest, OpenUploadRequest, SealRequest, SealResponse, UploadHeader, UploadRequest, UploadResponse,
};
use strongroom_proto::rpc::Call;
use strongroom_proto::status::to_refusal;
use strongroom_types::{IdempotencyKey, ItemDigest, ItemId, Message, Reason, limits, msg};
use tokio::sync::mpsc;
use tokio::time::Instant;
use tonic::{Status, Streaming};

use super::reading::{self, Sending};
use super::station::{EntryName, UploadState};
use super::wire::{self, Outgoing};
use super::{Ingest, IngestError, IngestProgress, Stored, protocol_error};
use crate::broken::{self, ended_early_status};
use crate::call::{Attempts, Client, Endpoint, PAUSE_LONGEST};
use crate::error::ClientError;

/// Pieces that are read and not yet sent.
pub(super) const PIECES_AHEAD: usize = 4;
/// A node accepts an upload within this, also where the word of it waits behind other uploads on a slow link.
pub(super) const ACCEPT_MAX: Duration = Duration::from_secs(90);
/// A stream in which nothing moves for this long is given up for another.
const STREAM_STALL_MAX: Duration = Duration::from_secs(300);
/// How often a stream that says nothing is looked at.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// An upload that does not move for longer is said to wait.
const QUIET_MAX: Duration = Duration::from_secs(10);
/// Each stream that a node accepts is a record of the ledger. After some that came to nothing, the next one waits for this long.
const STREAM_PAUSE_LONGEST: Duration = Duration::from_secs(60);

impl Ingest<'_> {
    pub(super) async fn ingest_large(
        &self,
        name: &EntryName,
        state: &UploadState,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<Stored, IngestError> {
        let total = self.reader.size_bytes();
        let (item, sealed) = match self.upload(name, state, progress).await? {
            Uploaded::Received(item, sealed) => (item, sealed),
            // By an attempt that died before its receipt was kept. The seal is asked for again: it answers with the receipt,
            // or says that the file had other bytes then.
            Uploaded::Sealed(item) => {
                self.hash_up_to(total, progress).await?;
                (item, None)
            }
        };
        let sealed = match sealed {
            Some(sealed) => sealed,
            None => {
                let digests = self.digests()?;
                progress(IngestProgress::Sealing);
                self.ask_through_outages(progress, seal_request(&state.idempotency_key_for_seal(), item, &digests))
                    .await?
            }
        };
        // The cluster may know the recording from another upload: then that is the item.
        let known = if sealed.item_id.is_empty() {
            item
        } else {
            parse_fixed_bytes("item_id", &sealed.item_id).map_err(protocol_error)?
        };
        let receipt = Some(sealed.receipt).filter(|receipt| !receipt.is_empty());
        Ok(Stored { item: known, receipt, was_there: known != item })
    }

    /// Streams until everything is received, or the item turns out to be sealed already.
    async fn upload(
        &self,
        name: &EntryName,
        state: &UploadState,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<Uploaded, IngestError> {
        let mut course = Course::new(self.options.patience);
        let mut known = state.item;
        let mut was_gone = false;
        loop {
            // Asked anew for each stream: only the cluster knows what is committed, and whether it is sealed.
            let open = match self.open_upload(&self.client.with_deadline(&course.attempts), &state.key).await {
                // An outage is a stream that stays broken.
                Err(IngestError::Client(error)) if error.is_outage() => {
                    self.pause_or_give_up(error, &mut course, progress).await?;
                    continue;
                }
                open => open?,
            };
            if known.is_none() {
                let name = name.clone();
                let item = open.item;
                self.run_on_file_thread(move |places| places.station.store_item_id(&name, item)).await?;
            }
            // A cluster forgets its answer to a key sooner than an upload that makes progress, and opens another one then.
            let item = *known.get_or_insert(open.item);
            let is_forgotten = item != open.item;
            let open = if is_forgotten { Open { item, committed_bytes: 0, sealed: false } } else { open };
            if open.sealed {
                return Ok(Uploaded::Sealed(open.item));
            }
            self.hash_up_to(open.committed_bytes, progress).await?;
            course.update_progress(Reached { committed_bytes: open.committed_bytes, sent_bytes: open.committed_bytes });
            let before = course.reached;
            let endpoint = self.client.current_endpoint()?;
            match self
                .stream_to_node(&endpoint, &open, &state.idempotency_key_for_seal(), &mut course, progress)
                .await?
            {
                StreamEnd::Received(sealed) => return Ok(Uploaded::Received(open.item, sealed)),
                // Not open any more: sealed by a run that died before its receipt came, or expired.
                StreamEnd::Broken(status) if is_forgotten && to_refusal(&status).reason == Reason::NotFound => {
                    match self.wait_for_receipt(item, progress).await {
                        Ok(_) => return Ok(Uploaded::Sealed(item)),
                        Err(IngestError::Client(error)) if error.is_refused_for(Reason::NotFound) => known = None,
                        Err(error) => return Err(error),
                    }
                }
                // A stream that was given up may have sealed it since it was opened: opening it again tells.
                StreamEnd::Broken(status) if !was_gone && to_refusal(&status).reason == Reason::NotFound => {
                    was_gone = true;
                }
                StreamEnd::Broken(status) => {
                    if course.attempts.waited() >= QUIET_MAX {
                        progress(IngestProgress::Waiting { reason: refusal_reason(&status) });
                    }
                    let recovered = self.client.prepare_retry_or_fail(&mut course.attempts, &endpoint, &status).await;
                    recovered.map_err(|error| self.gave_up_error(error, &course))?;
                    if course.reached != before {
                        // It has what came of a chunk that is not full: elsewhere that is sent again.
                        self.client.prefer_node(&endpoint.address);
                    }
                }
            }
        }
    }

    async fn open_upload(&self, client: &Client, key: &IdempotencyKey) -> Result<Open, IngestError> {
        let total = self.reader.size_bytes();
        let opened = client
            .ask(OpenUploadRequest {
                idempotency_key: key.to_string(),
                original: Some(self.description_to_wire()),
                size_bytes: Some(total),
            })
            .await?;
        if opened.committed_bytes > total {
            return Err(offset_past_end_error(opened.committed_bytes, total).into());
        }
        let item = parse_fixed_bytes("item_id", &opened.item_id).map_err(protocol_error)?;
        Ok(Open { item, committed_bytes: opened.committed_bytes, sealed: opened.sealed })
    }

    /// One stream at one node, to its end.
    async fn stream_to_node(
        &self,
        endpoint: &Endpoint,
        open: &Open,
        seal_key: &IdempotencyKey,
        course: &mut Course,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<StreamEnd, IngestError> {
        let (send, requests) = mpsc::channel(PIECES_AHEAD);
        let header = UploadRequest { part: Some(Sent::Header(UploadHeader { item_id: open.item.into() })) };
        send.try_send(Outgoing::Message(header)).expect("a new channel has room");
        let channel = self.client.upload_channel(endpoint)?;
        course.attempts.pause_longest = PAUSE_LONGEST;
        let begun = tokio::time::timeout(ACCEPT_MAX.min(course.attempts.attempt_time_left()), async {
            let mut answers = wire::open_upload_stream(channel, self.client.wrap_with_login(requests)).await?;
            let first = answers.message().await?;
            Ok::<_, Status>((answers, first))
        });
        let (answers, first) = match begun.await {
            Ok(Ok(begun)) => begun,
            Ok(Err(status)) => return Ok(StreamEnd::Broken(status)),
            Err(_) => return Ok(StreamEnd::Broken(broken::timeout_status(msg!("upload-not-accepted-in-time")))),
        };
        let from = match first.and_then(|message| message.part) {
            Some(Told::Accepted(accepted)) => accepted.offset_bytes,
            Some(Told::Progress(_) | Told::Received(_) | Told::Sealed(_)) => {
                return Err(ClientError::protocol(msg!("upload-acceptance-missing")).into());
            }
            None => return Ok(StreamEnd::Broken(ended_early_status())),
        };
        let total = self.reader.size_bytes();
        if from > total {
            return Err(offset_past_end_error(from, total).into());
        }
        course.attempts.pause_longest = STREAM_PAUSE_LONGEST;
        progress(IngestProgress::Committed {
            done_bytes: open.committed_bytes,
            arrived_bytes: from,
            total_bytes: total,
        });
        // The node may have more than is committed: the beginning of a chunk, in its memory.
        self.hash_up_to(from, progress).await?;
        let item = open.item;
        let key = seal_key.clone();
        let seal = move |digests: &reading::Digests| seal_request(&key, item, digests);
        self.send_file_and_await_answers(from, seal, send, answers, course, progress).await
    }

    /// Reads, hashes and sends on a thread of its own, while this task listens.
    async fn send_file_and_await_answers(
        &self,
        from: u64,
        seal: impl FnOnce(&reading::Digests) -> SealRequest + Send + 'static,
        send: mpsc::Sender<Outgoing>,
        mut answers: Streaming<UploadResponse>,
        course: &mut Course,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<StreamEnd, IngestError> {
        let sending = Arc::new(Sending::at_offset(from));
        // This also stops the thread if this future is dropped.
        let _stop = sending.stop_when_dropped();
        let reader = self.reader.clone();
        let told = Arc::clone(&sending);
        let thread = tokio::task::spawn_blocking(move || reader.stream_and_request_seal(from, &send, &told, seal));
        let total = self.reader.size_bytes();
        let end = await_stream_end(&mut answers, total, &sending, course, progress).await;
        sending.stop();
        thread
            .await
            .map_err(|_| ClientError::protocol(msg!("ingest-reader-thread-died")))?
            .map_err(|error| self.map_read_error(error))?;
        let received = match end? {
            Listened::Broken(status) => return Ok(StreamEnd::Broken(status)),
            Listened::Received(received) => received,
        };
        let digests = self.digests()?;
        let theirs = parse_fixed_bytes::<ItemDigest>("blake3", &received.blake3).map_err(protocol_error)?;
        self.require_same_digest(msg!("the-file-length"), &received.size_bytes, &total)?;
        self.require_same_digest(Message::term("BLAKE3"), &theirs, &digests.blake3)?;
        progress(IngestProgress::Sealing);
        // A node that cannot say now whether it is sealed is asked again by a call of its own.
        let sealed = match tokio::time::timeout(ACCEPT_MAX, answers.message()).await {
            Ok(Ok(Some(UploadResponse { part: Some(Told::Sealed(sealed)) }))) => Some(sealed),
            Ok(_) | Err(_) => None,
        };
        Ok(StreamEnd::Received(sealed))
    }

    pub(super) async fn wait_for_receipt(
        &self,
        item: ItemId,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<Bytes, IngestError> {
        Ok(self
            .ask_through_outages(progress, FetchReceiptRequest { item_id: item.into(), check_stored: false })
            .await?
            .receipt)
    }

    /// Asks until the cluster answers. An outage is waited for here as it is in the middle of an upload.
    pub(super) async fn ask_through_outages<Q: Call + Clone>(
        &self,
        progress: &mut (impl FnMut(IngestProgress) + Send),
        request: Q,
    ) -> Result<Q::Answer, IngestError> {
        let mut course = Course::new(self.options.patience);
        loop {
            match self.client.with_deadline(&course.attempts).ask(request.clone()).await {
                Err(error) if error.is_outage() => self.pause_or_give_up(error, &mut course, progress).await?,
                answer => return Ok(answer?),
            }
        }
    }

    /// Waits a little for a cluster that does not answer, and says so; an error when patience has ended.
    async fn pause_or_give_up(
        &self,
        error: ClientError,
        course: &mut Course,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<(), IngestError> {
        progress(IngestProgress::Waiting { reason: error.refusal().map(|refusal| refusal.reason) });
        if course.attempts.pause_before_retry(false).await { Ok(()) } else { Err(self.gave_up_error(error, course)) }
    }

    fn gave_up_error(&self, error: ClientError, Course { attempts, reached }: &Course) -> IngestError {
        match error {
            ClientError::Unreachable { detail, .. } if *reached != Reached::default() => IngestError::Stalled {
                waited: attempts.waited(),
                done_bytes: reached.committed_bytes,
                total_bytes: self.reader.size_bytes(),
                detail,
            },
            ClientError::Unreachable { endpoint, detail, .. } => {
                ClientError::Unreachable { endpoint, waited: attempts.waited(), detail }.into()
            }
            other => other.into(),
        }
    }

    /// Brings the digests up to `end`, reading without sending.
    pub(super) async fn hash_up_to(
        &self,
        end: u64,
        progress: &mut (impl FnMut(IngestProgress) + Send),
    ) -> Result<(), IngestError> {
        let total_bytes = self.reader.size_bytes();
        while self.reader.hashed_bytes() < end {
            let next = end.min(self.reader.hashed_bytes() + limits::PROGRESS_BYTES);
            self.run_on_reader_thread(move |reader| reader.hash_up_to(next)).await?;
            progress(IngestProgress::Hashing { done_bytes: next, total_bytes });
        }
        Ok(())
    }
}

struct Open {
    item: ItemId,
    committed_bytes: u64,
    sealed: bool,
}

enum Uploaded {
    /// With the seal, where the stream ended with it.
    Received(ItemId, Option<SealResponse>),
    Sealed(ItemId),
}

enum StreamEnd {
    /// With the seal, where the node could say that it is done.
    Received(Option<SealResponse>),
    Broken(Status),
}

/// The farthest that an upload has come, and the attempts to get farther.
struct Course {
    reached: Reached,
    attempts: Attempts,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Reached {
    committed_bytes: u64,
    sent_bytes: u64,
}

impl Course {
    fn new(patience: Duration) -> Self {
        Self { reached: Reached::default(), attempts: Attempts::new(patience, 1) }
    }

    /// Notes where the upload is. Farther than ever is progress, for which this answers true.
    fn update_progress(&mut self, now: Reached) -> bool {
        let farthest = Reached {
            committed_bytes: self.reached.committed_bytes.max(now.committed_bytes),
            sent_bytes: self.reached.sent_bytes.max(now.sent_bytes),
        };
        let is_progress = farthest != self.reached;
        if is_progress {
            self.reached = farthest;
            self.attempts.reset_patience();
        }
        is_progress
    }
}

enum Listened {
    Received(strongroom_proto::ingest::UploadReceived),
    Broken(Status),
}

/// Listens until the node has everything, the stream breaks, or neither side has moved for too long. Bytes that are sent
/// again are no progress, but they move.
async fn await_stream_end(
    answers: &mut Streaming<UploadResponse>,
    total: u64,
    sending: &Sending,
    course: &mut Course,
    progress: &mut (impl FnMut(IngestProgress) + Send),
) -> Result<Listened, IngestError> {
    let mut moved = Instant::now();
    let mut sent_before = sending.sent_bytes();
    let mut patience = course.attempts.patience_left();
    let mut arrived_bytes = 0;
    loop {
        let answer = tokio::time::timeout(POLL_INTERVAL, answers.message()).await;
        let sent = sending.sent_bytes();
        if sent != sent_before {
            (moved, sent_before) = (Instant::now(), sent);
            if course.update_progress(Reached { sent_bytes: sent, ..course.reached }) {
                patience = course.attempts.patience_left();
            }
        }
        match answer {
            Ok(Ok(Some(message))) => match require_field("part", message.part).map_err(protocol_error)? {
                Told::Progress(told) => {
                    if told.committed_bytes > total {
                        return Err(offset_past_end_error(told.committed_bytes, total).into());
                    }
                    moved = Instant::now();
                    if course.update_progress(Reached { committed_bytes: told.committed_bytes, ..course.reached }) {
                        patience = course.attempts.patience_left();
                    }
                    let done_bytes = told.committed_bytes;
                    arrived_bytes = told.arrived_bytes.clamp(done_bytes.max(arrived_bytes), total);
                    progress(IngestProgress::Committed { done_bytes, arrived_bytes, total_bytes: total });
                }
                Told::Received(received) => return Ok(Listened::Received(received)),
                Told::Accepted(_) | Told::Sealed(_) => {
                    return Err(ClientError::protocol(msg!("upload-response-out-of-order")).into());
                }
            },
            Ok(Ok(None)) => return Ok(Listened::Broken(ended_early_status())),
            Ok(Err(status)) => return Ok(Listened::Broken(status)),
            Err(_) if moved.elapsed() >= patience.min(STREAM_STALL_MAX) => {
                return Ok(Listened::Broken(broken::timeout_status(msg!("upload-stands-still"))));
            }
            // The node is there, and what it waits for is the rest of the cluster.
            Err(_) if moved.elapsed() >= QUIET_MAX => progress(IngestProgress::Waiting { reason: None }),
            Err(_) => {}
        }
    }
}

fn seal_request(key: &IdempotencyKey, item: ItemId, digests: &reading::Digests) -> SealRequest {
    SealRequest {
        idempotency_key: key.to_string(),
        item_id: item.into(),
        size_bytes: digests.size_bytes,
        blake3: Bytes::copy_from_slice(digests.blake3.as_bytes()),
        sha256: digests.sha256_bytes(),
    }
}

/// Why the cluster takes nothing at the moment, where it said so.
fn refusal_reason(status: &Status) -> Option<Reason> {
    (std::error::Error::source(status).is_none() && !status.details().is_empty()).then(|| to_refusal(status).reason)
}

fn offset_past_end_error(bytes: u64, total: u64) -> ClientError {
    ClientError::protocol(msg!("upload-offset-past-end", received_bytes = bytes, total_bytes = total))
}
