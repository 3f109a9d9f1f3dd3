//! Ingests originals. A stream reads its next message only when the engine has capacity, which gives clients
//! backpressure.

mod small;

use std::{pin::pin, time::Duration};

use minicbor::bytes::ByteVec;
use strongroom_custody::{
    field::device::units,
    item::{self, Description, DeviceProof, derived::Derivation},
    keeping::{self, transfer::check_rights_over_item},
};
use strongroom_engine::{
    ingest::{AnnouncedDigests, OfferedOriginal, SealedItem, UploadStream},
    loss::ItemCheckResult,
};
use strongroom_machine::Idempotency;
use strongroom_profile::derived::Method;
use strongroom_proto::ingest::{upload_response::Part, *};
use strongroom_types::{Cite, Rule};
use tokio::{sync::mpsc, time::Instant};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use super::prelude::*;
use crate::{
    edge::{report_refusal_as_status, take_idempotency},
    metrics,
    streams::Answers,
};

/// The capacity of an upload's response queue. Progress messages are dropped when it is full: more will come.
const ANSWERS: usize = 8;
/// Behind a slow line a chunk takes minutes, so the bytes that have arrived are told this often.
const ARRIVAL_TOLD_EVERY: Duration = Duration::from_secs(1);
/// The idle timeout of an upload. It is long because one message takes minutes if several uploads share a slow link.
/// The transport notices a broken connection sooner.
const SILENCE_MAX: Duration = Duration::from_secs(600);

type Sender = mpsc::Sender<Result<UploadResponse, Status>>;

service! { ingest_service_server::IngestService, caller, asked;
    open_upload(OpenUploadRequest) => open_upload(caller, asked).await?;
    seal(SealRequest) => seal_upload(caller, asked).await?;
    ingest_originals(IngestOriginalsRequest) => small::ingest_batch(caller, asked).await?;
    fetch_receipt(FetchReceiptRequest) => fetch_receipt(caller, asked).await?;
    {
        type UploadStream = Answers<UploadResponse>;

        async fn ingest_original(
            &self,
            request: Request<IngestOriginalRequest>,
        ) -> Result<Response<IngestOriginalResponse>, Status> {
            let batch = request.map(|only| IngestOriginalsRequest { originals: vec![only] });
            self.handle_call(batch, small::ingest_one).await
        }

        async fn upload(
            &self,
            request: Request<Streaming<UploadRequest>>,
        ) -> Result<Response<Self::UploadStream>, Status> {
            let (caller, messages) = self.caller_and_request(request).await?;
            start_upload_stream(caller, messages).await.map(Response::new)
        }
    }
}

pub(super) fn parse_open_upload_request(asked: OpenUploadRequest) -> Result<OfferedOriginal, Refusal> {
    if asked.size_bytes.is_some_and(|size| size > limits::ORIGINAL_BYTES_MAX) {
        let told = msg!("upload-size-field-too-large", max = limits::ORIGINAL_BYTES_MAX);
        return Err(Refusal::invalid(told));
    }
    Ok(OfferedOriginal { size_bytes: asked.size_bytes, ..parse_offered_original(asked.original)? })
}

async fn open_upload(caller: Caller, asked: OpenUploadRequest) -> Result<OpenUploadResponse, Stop> {
    let description = parse_open_upload_request(asked)?;
    let opened = caller.engine().open_upload(caller.actor(), description, caller.idempotency()?).await?;
    Ok(OpenUploadResponse {
        item_id: opened.item.into(),
        committed_bytes: opened.committed_bytes,
        sealed: opened.sealed,
    })
}

async fn start_upload_stream(
    caller: Caller,
    mut messages: Streaming<UploadRequest>,
) -> Result<Answers<UploadResponse>, Status> {
    let refused = |refusal: Refusal| report_refusal_as_status(&refusal);
    let item: ItemId = match receive_next_part(&mut messages).await? {
        Some(upload_request::Part::Header(header)) => {
            convert::parse_fixed_bytes("header.item_id", &header.item_id).map_err(refused)?
        }
        Some(upload_request::Part::Data(_) | upload_request::Part::Seal(_)) | None => {
            return Err(refused(Refusal::invalid(msg!("upload-header-not-first"))));
        }
    };
    let slot = caller.edge.budget.claim_for_upload(caller.key).map_err(refused)?;
    let stream = caller.engine().resume_upload(caller.actor(), item).await.map_err(refused)?;
    let (answers, queue) = mpsc::channel(ANSWERS);
    tokio::spawn(async move {
        let _slot = slot;
        // If the client has hung up, the result goes nowhere.
        if let Err(status) = receive_and_finish_upload(&caller, stream, messages, &answers).await {
            let _ = answers.send(Err(status)).await;
        }
    });
    Ok(Box::pin(ReceiverStream::new(queue)))
}

async fn seal_upload(caller: Caller, asked: SealRequest) -> Result<SealResponse, Stop> {
    let item = convert::parse_fixed_bytes("item_id", &asked.item_id)?;
    let announced = parse_digests(&asked.blake3, &asked.sha256)?;
    let idempotency = caller.idempotency()?;
    let sealed = caller.engine().seal(caller.actor(), item, asked.size_bytes, announced, idempotency).await?;
    Ok(count_seal_and_build_response(&caller, &sealed).await?)
}

async fn count_seal_and_build_response(caller: &Caller, sealed: &SealedItem) -> Result<SealResponse, Refusal> {
    metrics::count_seal();
    Ok(SealResponse {
        receipt: receipt_or_empty(caller, sealed).await?,
        record_seq: sealed.seq.0,
        sealed_at_unix_ms: sealed.sealed_at.0,
        item_id: sealed.item.into(),
    })
}

async fn fetch_receipt(caller: Caller, asked: FetchReceiptRequest) -> Result<FetchReceiptResponse, Stop> {
    let id = convert::parse_fixed_bytes("item_id", &asked.item_id)?;
    let reading = Reading::for_item(Act::ReceiptFetch, id);
    if asked.check_stored {
        // This comes before the unit check, because a client takes that refusal to mean that the item is stored.
        let check = reading.with_call_name(strongroom_custody::holders::report::CHECK_OF_FILE);
        caller.read_authorized(check, id, |look, id| item::read_sealed(look.rows, id).map(drop)).await?;
        if caller.engine().charged_to_client(caller.key).read_back_and_mark_losses(id).await? == ItemCheckResult::Lost {
            return Ok(FetchReceiptResponse { receipt: Bytes::new(), lost: true });
        }
    }
    let sealed_by = |look: &ReadContext<'_>, id| {
        let row = item::read_sealed(look.rows, id)?;
        if !look.principal.roles.iter().any(|role| Act::ItemShow.roles().contains(role)) {
            // A station may fetch the receipts of originals that it could send again anyway.
            units::check_sender_may_ingest(look.rows, &look.principal, &row.description)?;
            // A station that does not ask for the check would clear its card on this receipt, although the item is
            // lost.
            if item::loss::LOSSES.read(look.rows, &id)?.is_some() {
                let message = msg!("item-bytes-lost", item = id);
                let remedy = msg!("hint-recover-from-this-file");
                return Err(Refusal::new(Reason::ShardsMissing, Rule::G1, message, remedy).into());
            }
            return Ok(row.seq);
        }
        // A camera can bring its new unit footage of the old one.
        if row.sent_by != look.principal.id
            || !units::may_ingest_from_camera(look.rows, &look.principal, &row.description.device)?
        {
            check_rights_over_item(look.rows, &look.principal, id, &row)?;
        }
        // A receipt names the file, which a restriction hides.
        if !keeping::may_see_restricted_text(&look.principal) {
            keeping::refuse_restricted(look.rows, id)?;
        }
        Ok(row.seq)
    };
    let seq = caller.read_authorized(reading, id, sealed_by).await?;
    Ok(FetchReceiptResponse { receipt: caller.engine().wait_for_receipt(id, seq).await?.into(), lost: false })
}

/// The receipt; empty while its checkpoint is not yet cosigned.
async fn receipt_or_empty(caller: &Caller, sealed: &SealedItem) -> Result<Bytes, Refusal> {
    match caller.engine().wait_for_receipt(sealed.item, sealed.seq).await {
        Ok(receipt) => Ok(receipt.into()),
        Err(refusal) if refusal.reason == Reason::ReceiptPending => Ok(Bytes::new()),
        Err(refusal) => Err(refusal),
    }
}

/// Receives one upload stream and sends its result. However the stream ends, its durable chunks are committed by then.
async fn receive_and_finish_upload(
    caller: &Caller,
    mut stream: UploadStream,
    mut messages: Streaming<UploadRequest>,
    answers: &Sender,
) -> Result<(), Status> {
    let refused = |refusal: Refusal| report_refusal_as_status(&refusal);
    let seal = match receive_until_stream_end(&mut stream, &mut messages, answers, caller).await {
        Ok(seal) => seal,
        Err(status) => {
            stream.leave_unfinished().await;
            return Err(status);
        }
    };
    let waiting = (caller, answers, stream.committed_bytes());
    let (end, sealed) = match seal {
        None => (wait_with_keep_alives(waiting, pin!(stream.finish())).await.map_err(refused)?, None),
        Some(Seal { size_bytes, announced, idempotency }) => {
            let ended = pin!(stream.finish_and_seal(caller.actor(), size_bytes, announced, idempotency));
            let (end, sealed) = wait_with_keep_alives(waiting, ended).await.map_err(refused)?;
            (end, Some(sealed))
        }
    };
    let received = UploadReceived { size_bytes: end.size_bytes, blake3: end.blake3.into(), sha256: end.sha256.into() };
    let _ = answers.send(Ok(upload_response(Part::Received(received)))).await;
    if let Some(sealed) = sealed {
        let sealed = count_seal_and_build_response(caller, &sealed.map_err(refused)?).await.map_err(refused)?;
        let _ = answers.send(Ok(upload_response(Part::Sealed(sealed)))).await;
    }
    Ok(())
}

/// The seal that a stream requests at its end.
struct Seal {
    size_bytes: u64,
    announced: AnnouncedDigests,
    idempotency: Idempotency,
}

impl Seal {
    /// Parses the request, which must name the stream's own item.
    fn parse(item: ItemId, mut asked: SealRequest) -> Result<Self, Refusal> {
        if convert::parse_fixed_bytes::<ItemId>("seal.item_id", &asked.item_id)? != item {
            return Err(Refusal::invalid(msg!("upload-seal-item-mismatch")));
        }
        let idempotency = convert::require_field("seal.idempotency_key", take_idempotency(&mut asked)?)?;
        Ok(Self { size_bytes: asked.size_bytes, announced: parse_digests(&asked.blake3, &asked.sha256)?, idempotency })
    }
}

/// Receives messages until the stream ends normally. Returns the seal that it requests, if any.
async fn receive_until_stream_end(
    stream: &mut UploadStream,
    messages: &mut Streaming<UploadRequest>,
    answers: &Sender,
    caller: &Caller,
) -> Result<Option<Seal>, Status> {
    let accepted = Part::Accepted(UploadAccepted { offset_bytes: stream.next_offset() });
    let gone = || Status::cancelled("the client has gone");
    answers.send(Ok(upload_response(accepted))).await.map_err(|_| gone())?;
    if stream.is_fully_received() {
        return Ok(None);
    }
    let mut told = stream.committed_bytes();
    let mut told_at = Instant::now();
    let mut seal = None;
    loop {
        // Only waiting is cancelled, never a push. A message that has arrived is taken before a takeover or a hang-up
        // is noticed.
        let part = tokio::select! {
            biased;
            () = caller.edge.streams.wait_for_stop_signal() => return Err(Status::unavailable("the node stops; go on at another")),
            part = receive_next_part(messages) => part?,
            () = stream.wait_for_newer_stream() => return Err(report_refusal_as_status(&superseded_refusal())),
            () = answers.closed() => return Err(gone()),
        };
        let data = match part {
            None => return Ok(seal),
            Some(upload_request::Part::Data(data)) if seal.is_none() => check_data_size(data)?,
            Some(upload_request::Part::Seal(asked)) if seal.is_none() => {
                seal = Some(Seal::parse(stream.item(), asked).map_err(|refusal| report_refusal_as_status(&refusal))?);
                continue;
            }
            Some(_) => {
                return Err(report_refusal_as_status(&Refusal::invalid(msg!("upload-messages-out-of-order"))));
            }
        };
        metrics::count_bytes_in(data.data.len());
        let pushed =
            wait_with_keep_alives((caller, answers, told), pin!(stream.push(data.offset_bytes, data.data))).await;
        pushed.map_err(|refusal| report_refusal_as_status(&refusal))?;
        if stream.committed_bytes() > told || told_at.elapsed() >= ARRIVAL_TOLD_EVERY {
            (told, told_at) = (stream.committed_bytes(), Instant::now());
            let progress = UploadProgress { committed_bytes: told, arrived_bytes: stream.next_offset() };
            let _ = answers.try_send(Ok(upload_response(Part::Progress(progress))));
        }
    }
}

/// Waits for `work`, and repeats the committed offset for as long as this node's uploads move.
async fn wait_with_keep_alives<T>(
    (caller, answers, committed_bytes): (&Caller, &Sender, u64),
    mut work: impl Future<Output = T> + Unpin,
) -> T {
    loop {
        let node = &caller.edge.node;
        let since = Instant::now();
        if let Ok(done) = tokio::time::timeout(crate::lines::REASSURE_EVERY, &mut work).await {
            return done;
        }
        if crate::lines::any_peer_line_matches(node, |line| line.has_uploaded_since(since)) {
            let _ = answers
                .try_send(Ok(upload_response(Part::Progress(UploadProgress { committed_bytes, arrived_bytes: 0 }))));
        }
    }
}

fn superseded_refusal() -> Refusal {
    Refusal::new(
        Reason::UploadSuperseded,
        Cite::NONE,
        msg!("upload-taken-by-newer-stream"),
        msg!("hint-continue-newer-stream"),
    )
}

const fn upload_response(part: Part) -> UploadResponse {
    UploadResponse { part: Some(part) }
}

/// The next part; `None` at the normal end of the stream.
async fn receive_next_part(messages: &mut Streaming<UploadRequest>) -> Result<Option<upload_request::Part>, Status> {
    let message = tokio::time::timeout(SILENCE_MAX, messages.message())
        .await
        .map_err(|_| Status::deadline_exceeded("nothing came for too long; resume from what is committed"))??;
    match message {
        None => Ok(None),
        Some(UploadRequest { part: Some(part) }) => Ok(Some(part)),
        Some(UploadRequest { part: None }) => {
            Err(report_refusal_as_status(&Refusal::invalid(msg!("upload-message-empty"))))
        }
    }
}

fn check_data_size(data: UploadData) -> Result<UploadData, Status> {
    if data.data.len() <= limits::CHUNK_BYTES {
        return Ok(data);
    }
    let refusal =
        Refusal::invalid(msg!("upload-message-too-large", max = limits::CHUNK_BYTES, bytes = data.data.len()));
    Err(report_refusal_as_status(&refusal))
}

fn parse_offered_original(original: Option<OriginalDescription>) -> Result<OfferedOriginal, Refusal> {
    let recovers =
        original.as_ref().map(|sent| convert::parse_optional_fixed_bytes("recovers_item_id", &sent.recovers_item_id));
    Ok(OfferedOriginal {
        recovers: recovers.transpose()?.flatten(),
        description: parse_description(original)?,
        size_bytes: None,
    })
}

fn parse_description(original: Option<OriginalDescription>) -> Result<Description, Refusal> {
    let original = convert::require_field("original", original)?;
    Ok(Description {
        device: convert::parse_text("original.device_id", &original.device_id)?,
        unit: convert::parse_text("original.unit_id", &original.unit_id)?,
        file_name: original.file_name,
        recorded_start: convert::parse_instant("original.recorded_start_unix_ms", original.recorded_start_unix_ms)?,
        recorded_end: convert::parse_instant("original.recorded_end_unix_ms", original.recorded_end_unix_ms)?,
        activity: convert::parse_optional_text("original.activity_id", &original.activity_id)?,
        labels: original.labels,
        facts: original.facts.map(TryInto::try_into).transpose()?.map(Box::new),
        derived: original.derived.map(parse_derivation).transpose()?.map(Box::new),
        media_type: convert::parse_optional_text("original.media_type", &original.media_type)?,
        device_proof: original
            .device_proof
            .map(|proof| DeviceProof { scheme: proof.scheme, value: proof.value.to_vec().into() }),
        file_name_bytes: Some(original.file_name_bytes.to_vec().into()).filter(|bytes: &ByteVec| !bytes.is_empty()),
    })
}

fn parse_derivation(derived: strongroom_proto::ingest::Derivation) -> Result<Derivation, Refusal> {
    Ok(Derivation {
        from: convert::parse_fixed_bytes("derived.from_item_id", &derived.from_item_id)?,
        method: convert::parse_choice_by_name(
            "derived.method",
            &derived.method,
            Method::from_name,
            &Method::ALL.map(Method::name),
        )?,
        tool: derived.tool,
        request: convert::parse_text("derived.request_id", &derived.request_id)?,
    })
}

fn parse_digests(blake3: &Bytes, sha256: &Bytes) -> Result<AnnouncedDigests, Refusal> {
    Ok(AnnouncedDigests {
        blake3: convert::parse_optional_fixed_bytes("blake3", blake3)?,
        sha256: convert::parse_optional_fixed_bytes("sha256", sha256)?,
    })
}
