//! A cluster in this process, for the client's own logic: real connections, no disks, and faults on demand.

use std::collections::{BTreeMap, VecDeque};
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use sha2::{Digest, Sha256};
use strongroom_net::listen::{AcceptLimits, serve, verified_connections};
use strongroom_net::pki::{
    Authority, AuthorityKind, IssuedCertificate, Validity, write_certificate, write_private_key,
};
use strongroom_net::tls::{self, CertificateFiles, TlsTime, TrustedAuthority};
use strongroom_net::tuning::NetTuning;
use strongroom_proto::access::access_service_server::{AccessService, AccessServiceServer};
use strongroom_proto::access::{
    BeginCopyOutRequest, BeginCopyOutResponse, BeginPreviewRequest, BeginPreviewResponse, BeginViewRequest,
    BeginViewResponse, CheckPreviewsRequest, CheckPreviewsResponse, EndSessionRequest, EndSessionResponse, GrantedItem,
    ReadRequest, ReadResponse,
};
use strongroom_proto::handshake::{RELEASE_HEADER, Release};
use strongroom_proto::ingest::ingest_service_server::{IngestService, IngestServiceServer};
use strongroom_proto::ingest::upload_request::Part as Sent;
use strongroom_proto::ingest::upload_response::Part as Told;
use strongroom_proto::ingest::{
    FetchReceiptRequest, FetchReceiptResponse, IngestOriginalRequest, IngestOriginalResponse, IngestOriginalsRequest,
    IngestOriginalsResponse, OpenUploadRequest, OpenUploadResponse, OriginalOutcome, SealRequest, SealResponse,
    UploadAccepted, UploadProgress, UploadReceived, UploadRequest, UploadResponse, original_outcome::Outcome,
};
use strongroom_proto::request;
use strongroom_proto::request::request_service_server::{RequestService, RequestServiceServer};
use strongroom_proto::request::{
    Act, Approval, ApproveRequestRequest, ApproveRequestResponse, ListRequestsRequest, ListRequestsResponse,
    RejectRequestRequest, RejectRequestResponse, Request as WireRequest, ShowRequestRequest, ShowRequestResponse,
    SubmitRequestRequest, SubmitRequestResponse,
};
use strongroom_proto::rpc::{Call, ServesCall};
use strongroom_proto::status::from_refusal;
use strongroom_types::{Cite, Clock, ClusterId, Message, Reason, RecordSeq, Refusal, UnixMillis};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio_stream::Stream;
use tokio_stream::wrappers::ReceiverStream;
use tonic::service::Routes;
use tonic::{Request, Response, Status, Streaming};

use crate::{Client, ClientSettings, Context, ContextFile, IdentityFiles, ReceiptFacts, SealedDescription};

pub(crate) const NOW: UnixMillis = UnixMillis(1_780_000_000_000);
pub(crate) const CLUSTER: ClusterId = ClusterId::new([1; 16]);
/// Nothing in a test takes longer unless it is broken.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(20);
pub(crate) const MIB: u64 = 1 << 20;
/// The fake commits progress this often.
const COMMIT_BYTES: u64 = 2 * MIB;

struct FixedClock;

impl Clock for FixedClock {
    fn wall(&self) -> UnixMillis {
        NOW
    }

    fn boottime_ms(&self) -> i64 {
        0
    }

    fn boot_id(&self) -> [u8; 16] {
        [0; 16]
    }
}

/// The fake cluster's state, and the faults to inject.
#[derive(Default)]
pub(crate) struct State {
    pub(crate) uploads: BTreeMap<String, Upload>,
    /// Position of the first byte of each upload stream, as it came.
    pub(crate) upload_starts: Vec<u64>,
    /// Upload streams whose sender broke off without an end.
    pub(crate) uploads_broken_off: usize,
    /// Each upload stream is cut after so many bytes.
    pub(crate) cut_uploads: VecDeque<u64>,
    /// When the next stream begins, an older one seals these bytes.
    pub(crate) sealed_meanwhile: Option<Vec<u8>>,
    /// Keys that are refused as expired.
    pub(crate) expired: Vec<String>,
    /// Receipts are answered as pending so often.
    pub(crate) pending: usize,
    /// Receipts are refused for this reason.
    pub(crate) receipts_refused: Option<Reason>,
    /// The receipts that are issued speak of other bytes.
    pub(crate) wrong_receipts: bool,
    /// Received uploads are told with another digest.
    pub(crate) wrong_digests: bool,
    /// Opening is refused for this.
    pub(crate) refuse: Option<Reason>,
    /// This call is never answered.
    pub(crate) silent: Option<Silent>,
    /// Batches are stored, and then answered with an error.
    pub(crate) loses_batch_answers: bool,
    /// The number of originals in each batch.
    pub(crate) batches: Vec<usize>,

    pub(crate) granted: Vec<(GrantedItem, Bytes)>,
    /// Key to uses, by session key.
    pub(crate) sessions: Vec<String>,
    pub(crate) ended: Vec<bool>,
    /// So many sessions have ended by themselves.
    pub(crate) sessions_over: usize,
    /// First byte asked for by each read stream.
    pub(crate) reads: Vec<u64>,
    /// Each read stream is cut after so many bytes.
    pub(crate) cut_reads: VecDeque<u64>,
    /// So many read streams bring a wrong byte.
    pub(crate) corrupt_reads: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Silent {
    Open,
    Upload,
    /// Accepted, and nothing is taken.
    Accepted,
    Seal,
    Original,
    Receipt,
}

#[derive(Default)]
pub(crate) struct Upload {
    pub(crate) item: [u8; 16],
    pub(crate) bytes: Vec<u8>,
    pub(crate) sealed: bool,
}

#[derive(Clone, Default)]
pub(crate) struct Fake(Arc<Mutex<State>>);

impl Fake {
    pub(crate) fn lock_state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("unpoisoned")
    }

    async fn hang_if_silenced(&self, call: Silent) {
        if self.lock_state().silent == Some(call) {
            std::future::pending().await
        }
    }

    fn build_receipt(&self, bytes: &[u8], item: [u8; 16]) -> Bytes {
        let mut blake3 = *blake3::hash(bytes).as_bytes();
        if self.lock_state().wrong_receipts {
            blake3[0] ^= 1;
        }
        let facts = serde_json::json!({
            "cluster": CLUSTER.to_string(),
            "item": hex::encode(item),
            "size": bytes.len(),
            "blake3": hex::encode(blake3),
            "sha256": hex::encode(Sha256::digest(bytes)),
        });
        facts.to_string().into()
    }

    /// None while it is pending.
    fn receipt_unless_pending(&self, bytes: &[u8], item: [u8; 16]) -> Bytes {
        if self.lock_state().pending > 0 { Bytes::new() } else { self.build_receipt(bytes, item) }
    }
}

/// The fake's own notion of a good receipt.
pub(crate) fn verify_fake_receipt(receipt: &[u8]) -> Result<ReceiptFacts, Message> {
    let facts: serde_json::Value = serde_json::from_slice(receipt).map_err(Message::english_prose)?;
    let text = |name: &str| facts[name].as_str().unwrap_or_default();
    Ok(ReceiptFacts {
        cluster: text("cluster").parse().map_err(|_| Message::text("no cluster"))?,
        item: text("item").parse().map_err(|_| Message::text("no item"))?,
        size_bytes: facts["size"].as_u64().ok_or_else(|| Message::text("no size"))?,
        blake3: text("blake3").parse().map_err(|_| Message::text("no BLAKE3"))?,
        sha256: text("sha256").parse().map_err(|_| Message::text("no SHA-256"))?,
        sealed_at: NOW,
        record: RecordSeq(7),
        sealed_as: SealedDescription {
            device: "DSJ-1".parse().expect("a name"),
            unit: "U1".parse().expect("a name"),
            activity: None,
            recorded_start: NOW,
            recorded_end: NOW,
            quarantined: false,
            findings: Vec::new(),
            device_proof: None,
        },
    })
}

fn refusal_status(reason: Reason) -> Status {
    from_refusal(&Refusal::new(reason, Cite::NONE, Message::english_prose("as the test asked"), Message::none()))
}

type Answers<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

#[tonic::async_trait]
impl IngestService for Fake {
    type UploadStream = Answers<UploadResponse>;

    async fn open_upload(&self, request: Request<OpenUploadRequest>) -> Result<Response<OpenUploadResponse>, Status> {
        self.hang_if_silenced(Silent::Open).await;
        let key = request.into_inner().idempotency_key;
        let mut state = self.lock_state();
        if let Some(reason) = state.refuse {
            return Err(refusal_status(reason));
        }
        if state.expired.contains(&key) {
            return Err(refusal_status(Reason::UploadExpired));
        }
        let number = u8::try_from(state.uploads.len() + 1).expect("few uploads");
        let upload = state.uploads.entry(key).or_insert_with(|| Upload { item: [number; 16], ..Upload::default() });
        Ok(Response::new(OpenUploadResponse {
            item_id: Bytes::copy_from_slice(&upload.item),
            committed_bytes: upload.bytes.len() as u64,
            sealed: upload.sealed,
        }))
    }

    async fn upload(&self, request: Request<Streaming<UploadRequest>>) -> Result<Response<Self::UploadStream>, Status> {
        self.hang_if_silenced(Silent::Upload).await;
        let (tell, answers) = mpsc::channel(16);
        let fake = self.clone();
        let messages = request.into_inner();
        tokio::spawn(async move {
            if let Err(status) = fake.serve_upload_stream(messages, &tell).await {
                let _ = tell.send(Err(status)).await;
            }
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(answers))))
    }

    async fn seal(&self, request: Request<SealRequest>) -> Result<Response<SealResponse>, Status> {
        self.hang_if_silenced(Silent::Seal).await;
        let request = request.into_inner();
        let (bytes, item) = {
            let mut state = self.lock_state();
            if let Some(reason) = state.refuse {
                return Err(refusal_status(reason));
            }
            let upload = find_upload(&mut state, &request.item_id)?;
            if blake3::hash(&upload.bytes).as_bytes() != request.blake3.as_ref()
                || upload.bytes.len() as u64 != request.size_bytes
            {
                return Err(refusal_status(Reason::DigestMismatch));
            }
            upload.sealed = true;
            (upload.bytes.clone(), upload.item)
        };
        let receipt = self.receipt_unless_pending(&bytes, item);
        Ok(Response::new(SealResponse {
            receipt,
            record_seq: 7,
            sealed_at_unix_ms: NOW.0,
            item_id: Bytes::copy_from_slice(&item),
        }))
    }

    async fn ingest_original(
        &self,
        request: Request<IngestOriginalRequest>,
    ) -> Result<Response<IngestOriginalResponse>, Status> {
        self.hang_if_silenced(Silent::Original).await;
        let request = request.into_inner();
        if let Some(reason) = self.lock_state().refuse {
            return Err(refusal_status(reason));
        }
        if request.data == "refused" {
            return Err(refusal_status(Reason::OutsideUnit));
        }
        let item = [99; 16];
        let upload = Upload { item, bytes: request.data.to_vec(), sealed: true };
        self.lock_state().uploads.insert(request.idempotency_key, upload);
        Ok(Response::new(IngestOriginalResponse {
            item_id: Bytes::copy_from_slice(&item),
            blake3: Bytes::copy_from_slice(blake3::hash(&request.data).as_bytes()),
            sha256: Bytes::copy_from_slice(&Sha256::digest(&request.data)),
            receipt: self.receipt_unless_pending(&request.data, item),
            record_seq: 7,
            sealed_at_unix_ms: NOW.0,
            was_there: false,
        }))
    }

    async fn ingest_originals(
        &self,
        request: Request<IngestOriginalsRequest>,
    ) -> Result<Response<IngestOriginalsResponse>, Status> {
        let mut outcomes = Vec::new();
        for original in request.into_inner().originals {
            let outcome = match self.ingest_original(Request::new(original)).await {
                Ok(sealed) => Outcome::Sealed(sealed.into_inner()),
                Err(status) => Outcome::Refused((&status).into()),
            };
            outcomes.push(OriginalOutcome { outcome: Some(outcome) });
        }
        self.lock_state().batches.push(outcomes.len());
        if self.lock_state().loses_batch_answers {
            return Err(refusal_status(Reason::Internal));
        }
        Ok(Response::new(IngestOriginalsResponse { outcomes }))
    }

    async fn fetch_receipt(
        &self,
        request: Request<FetchReceiptRequest>,
    ) -> Result<Response<FetchReceiptResponse>, Status> {
        self.hang_if_silenced(Silent::Receipt).await;
        let (bytes, item) = {
            let mut state = self.lock_state();
            if state.pending > 0 {
                state.pending -= 1;
                return Err(refusal_status(Reason::ReceiptPending));
            }
            if let Some(reason) = state.receipts_refused {
                return Err(refusal_status(reason));
            }
            let upload = find_upload(&mut state, &request.into_inner().item_id)?;
            (upload.bytes.clone(), upload.item)
        };
        Ok(Response::new(FetchReceiptResponse { lost: false, receipt: self.build_receipt(&bytes, item) }))
    }
}

fn find_upload<'a>(state: &'a mut State, item: &Bytes) -> Result<&'a mut Upload, Status> {
    state
        .uploads
        .values_mut()
        .find(|upload| upload.item == item.as_ref())
        .ok_or_else(|| refusal_status(Reason::NotFound))
}

impl Fake {
    async fn serve_upload_stream(
        &self,
        mut messages: Streaming<UploadRequest>,
        tell: &mpsc::Sender<Result<UploadResponse, Status>>,
    ) -> Result<(), Status> {
        let Some(Sent::Header(header)) = messages.message().await?.and_then(|message| message.part) else {
            return Err(refusal_status(Reason::InvalidArgument));
        };
        let (mut bytes, cut) = {
            let mut state = self.lock_state();
            let cut = state.cut_uploads.pop_front();
            let sealed = state.sealed_meanwhile.take();
            let upload = find_upload(&mut state, &header.item_id)?;
            if let Some(bytes) = sealed {
                (upload.bytes, upload.sealed) = (bytes, true);
            }
            if upload.sealed {
                return Err(refusal_status(Reason::NotFound));
            }
            (upload.bytes.clone(), cut)
        };
        let start = bytes.len() as u64;
        let say = |part| async { tell.send(Ok(UploadResponse { part: Some(part) })).await };
        let _ = say(Told::Accepted(UploadAccepted { offset_bytes: start })).await;
        self.hang_if_silenced(Silent::Accepted).await;
        let mut first = true;
        loop {
            let message = match messages.message().await {
                Ok(message) => message,
                Err(status) => {
                    self.lock_state().uploads_broken_off += 1;
                    return Err(status);
                }
            };
            let Some(message) = message else { break };
            let data = match message.part {
                Some(Sent::Data(data)) => data,
                // As a node that cannot say at the end whether the upload is sealed.
                Some(Sent::Seal(_)) => continue,
                Some(Sent::Header(_)) | None => return Err(refusal_status(Reason::InvalidArgument)),
            };
            if std::mem::take(&mut first) {
                self.lock_state().upload_starts.push(data.offset_bytes);
            }
            if data.offset_bytes != bytes.len() as u64 {
                return Err(refusal_status(Reason::OutOfOrder));
            }
            bytes.extend_from_slice(&data.data);
            if cut.is_some_and(|cut| bytes.len() as u64 >= start + cut) {
                return Err(Status::unavailable("cut"));
            }
            if (bytes.len() as u64).is_multiple_of(COMMIT_BYTES) {
                find_upload(&mut self.lock_state(), &header.item_id)?.bytes.clone_from(&bytes);
                let _ =
                    say(Told::Progress(UploadProgress { committed_bytes: bytes.len() as u64, arrived_bytes: 0 })).await;
            }
        }
        find_upload(&mut self.lock_state(), &header.item_id)?.bytes.clone_from(&bytes);
        let mut blake3 = *blake3::hash(&bytes).as_bytes();
        if self.lock_state().wrong_digests {
            blake3[31] ^= 1;
        }
        let received = UploadReceived {
            size_bytes: bytes.len() as u64,
            blake3: Bytes::copy_from_slice(&blake3),
            sha256: Bytes::copy_from_slice(&Sha256::digest(&bytes)),
        };
        let _ = say(Told::Received(received)).await;
        Ok(())
    }
}

#[tonic::async_trait]
impl AccessService for Fake {
    type ReadStream = Answers<ReadResponse>;

    async fn begin_copy_out(
        &self,
        request: Request<BeginCopyOutRequest>,
    ) -> Result<Response<BeginCopyOutResponse>, Status> {
        let key = request.into_inner().idempotency_key;
        let mut state = self.lock_state();
        if !state.sessions.contains(&key) {
            state.sessions.push(key);
        }
        let items = state.granted.iter().map(|(item, _)| item.clone()).collect();
        let session = u8::try_from(state.sessions.len()).expect("few sessions");
        Ok(Response::new(BeginCopyOutResponse {
            receipts_left_out: false,
            session_id: vec![session; 16].into(),
            items,
            record_seq: 40,
        }))
    }

    async fn begin_preview(&self, _: Request<BeginPreviewRequest>) -> Result<Response<BeginPreviewResponse>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }

    async fn check_previews(
        &self,
        _: Request<CheckPreviewsRequest>,
    ) -> Result<Response<CheckPreviewsResponse>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }

    async fn begin_view(&self, _: Request<BeginViewRequest>) -> Result<Response<BeginViewResponse>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }

    async fn read(&self, request: Request<ReadRequest>) -> Result<Response<Self::ReadStream>, Status> {
        let request = request.into_inner();
        let mut state = self.lock_state();
        if usize::from(request.session_id[0]) <= state.sessions_over {
            return Err(refusal_status(Reason::GrantEnded));
        }
        let found = state.granted.iter().find(|(item, _)| item.item_id == request.item_id);
        let mut bytes = found.ok_or_else(|| refusal_status(Reason::OutsideGrant))?.1.clone();
        state.reads.push(request.offset_bytes);
        if state.corrupt_reads > 0 {
            state.corrupt_reads -= 1;
            let mut wrong = bytes.to_vec();
            *wrong.last_mut().expect("not empty") ^= 1;
            bytes = wrong.into();
        }
        let cut = state.cut_reads.pop_front().unwrap_or(u64::MAX);
        let mut answers = Vec::new();
        let mut at = request.offset_bytes;
        while at < bytes.len() as u64 {
            if at >= request.offset_bytes.saturating_add(cut) {
                answers.push(Err(Status::unavailable("cut")));
                break;
            }
            let end = (at + MIB).min(bytes.len() as u64);
            let data = bytes.slice(usize::try_from(at).expect("small")..usize::try_from(end).expect("small"));
            answers.push(Ok(ReadResponse { offset_bytes: at, data }));
            at = end;
        }
        Ok(Response::new(Box::pin(tokio_stream::iter(answers))))
    }

    async fn list_receipts(
        &self,
        _: Request<strongroom_proto::access::ListReceiptsRequest>,
    ) -> Result<Response<strongroom_proto::access::ListReceiptsResponse>, Status> {
        Err(Status::unimplemented("this node puts the receipts into its first answer"))
    }

    async fn end_session(&self, request: Request<EndSessionRequest>) -> Result<Response<EndSessionResponse>, Status> {
        self.lock_state().ended.push(request.into_inner().complete);
        Ok(Response::new(EndSessionResponse { record_seq: 41 }))
    }
}

#[tonic::async_trait]
impl RequestService for Fake {
    async fn submit_request(
        &self,
        _: Request<SubmitRequestRequest>,
    ) -> Result<Response<SubmitRequestResponse>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }

    async fn approve_request(
        &self,
        _: Request<ApproveRequestRequest>,
    ) -> Result<Response<ApproveRequestResponse>, Status> {
        Err(refusal_status(Reason::SamePerson))
    }

    async fn reject_request(
        &self,
        _: Request<RejectRequestRequest>,
    ) -> Result<Response<RejectRequestResponse>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }

    async fn show_request(
        &self,
        request: Request<ShowRequestRequest>,
    ) -> Result<Response<ShowRequestResponse>, Status> {
        let request = WireRequest {
            request_id: request.into_inner().request_id,
            act: Act::Copy.into(),
            requester: "li".to_owned(),
            fields: BTreeMap::from([("reason".to_owned(), "复议".to_owned())]),
            approvals: vec![Approval { approver: "wang".to_owned(), role: "legal".to_owned(), ..Approval::default() }],
            ..WireRequest::default()
        };
        Ok(Response::new(ShowRequestResponse { request: Some(request) }))
    }

    async fn list_requests(&self, _: Request<ListRequestsRequest>) -> Result<Response<ListRequestsResponse>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }

    async fn withdraw_request(
        &self,
        _: Request<request::WithdrawRequestRequest>,
    ) -> Result<Response<request::WithdrawRequestResponse>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }

    async fn revoke_request(
        &self,
        _: Request<request::RevokeRequestRequest>,
    ) -> Result<Response<request::RevokeRequestResponse>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }

    async fn file_paper(
        &self,
        _: Request<request::FilePaperRequest>,
    ) -> Result<Response<request::FilePaperResponse>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }

    async fn attest_paper(
        &self,
        _: Request<request::AttestPaperRequest>,
    ) -> Result<Response<request::AttestPaperResponse>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }

    async fn enter_oral_approval(
        &self,
        _: Request<request::EnterOralApprovalRequest>,
    ) -> Result<Response<request::EnterOralApprovalResponse>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }

    async fn confirm_oral_approval(
        &self,
        _: Request<request::ConfirmOralApprovalRequest>,
    ) -> Result<Response<request::ConfirmOralApprovalResponse>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }

    async fn list_view_lists(
        &self,
        _: Request<request::ListViewListsRequest>,
    ) -> Result<Response<request::ListViewListsResponse>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }
}

#[tonic::async_trait]
impl<Q: Call> ServesCall<Q> for Fake {
    async fn serve(&self, _: Request<Q>) -> Result<Response<Q::Answer>, Status> {
        Err(refusal_status(Reason::NoSuchAct))
    }
}

/// The fake on loopback, with a context that leads to it.
pub(crate) struct Running {
    pub(crate) folder: TempDir,
    pub(crate) fake: Fake,
    context: ContextFile,
}

impl Running {
    pub(crate) async fn start() -> Self {
        Self::with_routes(|routes| add_health_and_release(routes, Some(Release::OWN))).await
    }

    /// With the fake's services as `change` leaves them.
    pub(crate) async fn with_routes(change: impl FnOnce(Routes) -> Routes) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let authority = Authority::create(AuthorityKind::Client, CLUSTER, NOW).expect("an authority");
        let year = Validity::for_days_from(NOW, 365);
        let write = |name: &str, issued: &IssuedCertificate| {
            let files = IdentityFiles {
                certificate: folder.path().join(format!("{name}.pem")),
                key: folder.path().join(format!("{name}.key")),
            };
            write_certificate(&files.certificate, &issued.certificate_pem).expect("writes");
            write_private_key(&files.key, &issued.key_pem).expect("writes");
            files
        };
        let hosts = ["127.0.0.1".to_owned()];
        let server = write("server", &authority.issue_server_certificate("n1", &hosts, year).expect("issued"));
        let station = write("station", &authority.issue_client_certificate("station", year).expect("issued"));
        let ca = folder.path().join("ca.pem");
        write_certificate(&ca, authority.certificate_pem()).expect("writes");

        let own = CertificateFiles::open(&server.certificate, &server.key).expect("opens");
        let trusted = TrustedAuthority::from_file(&ca).expect("an authority");
        let tls = tls::server_config(own, &trusted, fixed_tls_time()).expect("a server");
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("binds");
        let address = listener.local_addr().expect("bound").to_string();
        let connections = verified_connections(listener, tls, AcceptLimits::default(), |_| {});
        let fake = Fake::default();
        let ingest = IngestServiceServer::new(fake.clone());
        let routes = Routes::new(ingest)
            .add_service(AccessServiceServer::new(fake.clone()))
            .add_service(RequestServiceServer::new(fake.clone()));
        let served = serve(change(routes), &NetTuning::LAN, Box::pin(connections), Box::pin(std::future::pending()));
        tokio::spawn(async move { served.await.expect("serves") });

        let context = ContextFile {
            district: None,
            cluster: CLUSTER.to_string(),
            endpoints: vec![address],
            only_endpoints: false,
            ca,
            policy: None,
            default_identity: Some("station".to_owned()),
            server_name: None,
            identities: BTreeMap::from([("station".to_owned(), station)]),
        };
        Self { folder, fake, context }
    }

    /// Another node stands first in the context, and it does not answer.
    pub(crate) fn with_a_dead_node_first(mut self) -> Self {
        // Bound and dropped, so that connections to this address fail.
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("binds");
        self.context.endpoints.insert(0, listener.local_addr().expect("bound").to_string());
        self
    }

    pub(crate) fn client(&self) -> Client {
        self.client_with_patience(TIMEOUT)
    }

    pub(crate) fn client_with_patience(&self, patience: Duration) -> Client {
        self.client_with_settings(ClientSettings { patience, ..ClientSettings::default() })
    }

    pub(crate) fn client_with_settings(&self, settings: ClientSettings) -> Client {
        let text = toml::to_string(&self.context).expect("writes");
        let context = Context::parse(&text, &self.folder.path().join("context.toml")).expect("a context");
        let settings = ClientSettings { time: fixed_tls_time(), ..settings };
        Client::connect_with(&context, None, settings).expect("a client")
    }
}

/// Adds the health check, and names the release in every answer if there is one.
pub(crate) fn add_health_and_release(routes: Routes, release: Option<Release>) -> Routes {
    let name = move |mut answer: axum::response::Response| async move {
        let said = release.map(|release| release.to_string().parse().expect("it is ASCII"));
        answer.headers_mut().extend(said.map(|said| (http::HeaderName::from_static(RELEASE_HEADER), said)));
        answer
    };
    let router = routes.add_service(tonic_health::server::health_reporter().1).into_axum_router();
    Routes::from(router.layer(axum::middleware::map_response(name)))
}

fn fixed_tls_time() -> TlsTime {
    TlsTime::from_clock(Arc::new(FixedClock))
}

/// Bytes without a pattern that a shifted or repeated piece could hide in.
pub(crate) fn pseudorandom_footage(size: u64) -> Vec<u8> {
    let mut bytes = vec![0; usize::try_from(size).expect("small")];
    blake3::Hasher::new_derive_key("strongroom test footage").finalize_xof().fill(&mut bytes);
    bytes
}
