//! Raft's messages to the other members, over `MetaService`.
//!
//! The node implements [`PeerChannels`], and so decides how to connect and with which certificates.
//!
//! Raft waits for each call until it ends, and makes no other of its kind to that member meanwhile. So every call here
//! has a timeout.

use std::{error::Error, future::Future, io, sync::Arc, time::Duration};

use bytes::Bytes;
use openraft::{
    RaftNetworkFactory, RaftNetworkV2, StorageError,
    errors::{ErrorSource, RPCError, ReplicationClosed, StreamingError, Unreachable},
    network::{Backoff, RPCOption},
    raft::{AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, VoteRequest, VoteResponse},
};
use strongroom_proto::peer::{
    self, InstallSnapshotRequest, install_snapshot_request::Part, meta_service_client::MetaServiceClient,
};
use strongroom_types::{NodeId, limits};
use tokio::{
    io::AsyncReadExt,
    sync::mpsc,
    time::{Instant, timeout},
};
use tonic::{Code, transport::Channel};

use crate::{
    encoding::{
        self, AppendAnswerRow, AppendRow, ManifestRow, SnapshotAnswerRow, SnapshotHeaderRow, VoteAnswerRow, VoteAskRow,
    },
    led::Led,
    raft::{Opaque, PeerNode, Snapshot, TypeConfig, Vote},
    snapshot::SnapshotFolder,
    store_error::run_blocking,
    transfers::Transfers,
};

/// A channel to a peer could not be created.
#[derive(Debug, thiserror::Error)]
#[error("could not make a channel to node {node} at {address}: {detail}")]
pub struct ChannelError {
    pub node: NodeId,
    pub address: String,
    pub detail: String,
}

/// Provides channels to other members. Implementations cache and share them, and connect lazily.
pub trait PeerChannels: Send + Sync + 'static {
    /// A channel to `node`, which authenticates the peer as that node when it connects. Fails for a node that must not
    /// be contacted.
    fn channel(&self, node: NodeId, address: &str) -> Result<Channel, ChannelError>;
}

/// The client of a peer's `MetaService`.
pub(crate) fn meta_service_client(
    channels: &dyn PeerChannels,
    node: NodeId,
    address: &str,
) -> Result<MetaServiceClient, ChannelError> {
    let channel = channels.channel(node, address)?;
    Ok(MetaServiceClient::new(channel))
}

/// A snapshot may stand still for this long. Installing it may take as long, plus [`SNAPSHOT_PER_MEBIBYTE`] for each MiB.
const SNAPSHOT_BASE: Duration = Duration::from_secs(60);
const SNAPSHOT_PER_MEBIBYTE: Duration = Duration::from_secs(1);
/// A snapshot shares its connection with heartbeats and pings, so its pieces are sized to take about this long.
const PIECE_TAKES: Duration = Duration::from_millis(250);
const PIECE_BYTES_MIN: usize = 8 << 10;
const PIECE_BYTES_MAX: usize = limits::MESSAGE_DATA_BYTES;
/// Capacity of a snapshot's send queue, in messages.
const SNAPSHOT_QUEUE: usize = 4;
/// Delay before retrying a snapshot that a majority of voters has not signed yet.
const UNSIGNED_PAUSE: Duration = Duration::from_secs(5);
/// Backoff for an unreachable peer.
const RETRY_AFTER: Duration = Duration::from_millis(200);
/// An append of more than this can take longer than a lease, when it goes to all members over a slow line.
const LARGE_APPEND_BYTES: usize = 4 << 10;
/// Timeout of a large append.
const LARGE_APPEND_DEADLINE: Duration = Duration::from_secs(20);

/// Makes a [`Peer`] for each member.
#[derive(Clone)]
pub(crate) struct Network {
    channels: Arc<dyn PeerChannels>,
    transfers: Transfers,
    led: Led,
    /// The timeout of a vote, a heartbeat or a small append. A later answer would not renew the leader's lease.
    lease: Duration,
}

impl Network {
    pub(crate) fn new(channels: Arc<dyn PeerChannels>, transfers: Transfers, led: Led, lease: Duration) -> Self {
        Self { channels, transfers, led, lease }
    }
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, node: &PeerNode) -> Peer {
        Peer { network: self.clone(), target: NodeId(target), address: node.address.clone() }
    }
}

/// One other member.
pub(crate) struct Peer {
    network: Network,
    target: NodeId,
    address: String,
}

impl RaftNetworkV2<TypeConfig> for Peer {
    type SnapshotData = Arc<SnapshotFolder>;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RPCError<TypeConfig>> {
        let request_cbor = Bytes::from(encoding::to_bytes(&AppendRow::from(&request)));
        let within = if request_cbor.len() > LARGE_APPEND_BYTES { LARGE_APPEND_DEADLINE } else { self.network.lease };
        let mut client = self.client()?;
        let answer = timeout(within, client.append(peer::AppendRequest { request_cbor })).await;
        let form = answer.map_err(to_unreachable)?.map_err(to_unreachable)?.into_inner().response_cbor;
        match encoding::from_bytes("an answer to append", &form).map_err(to_unreachable)? {
            AppendAnswerRow::Success => Ok(Ok(request.last_log_id())),
            AppendAnswerRow::Conflict => {
                let impossible = || Unreachable::from_string("the start of the log conflicts with nothing");
                Ok(Err(AppendError::Conflict { log_id: request.prev_log_id.ok_or_else(impossible)?, hint: None }))
            }
            AppendAnswerRow::HigherVote(higher) => {
                self.network.led.check_term_not_far_ahead(request.vote, higher.into()).map_err(to_unreachable)?;
                Ok(Err(AppendError::HigherVote(higher.into())))
            }
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let request_cbor = Bytes::from(encoding::to_bytes(&VoteAskRow::from(&request)));
        let mut client = self.client()?;
        let answer = timeout(self.network.lease, client.vote(peer::VoteRequest { request_cbor })).await;
        let form = answer.map_err(to_unreachable)?.map_err(to_unreachable)?.into_inner().response_cbor;
        let row = encoding::from_bytes::<VoteAnswerRow>("an answer to vote", &form).map_err(to_unreachable)?;
        let answer = VoteResponse::from(row);
        self.network.led.check_term_not_far_ahead(request.vote, answer.vote).map_err(to_unreachable)?;
        // A candidate has voted for itself, so it must not win where it would refuse another. It still asks: only a
        // refusal that names a longer log makes it hold back for the node that has one.
        if answer.vote_granted {
            self.network.led.check_candidate_has_committed(request.last_log_id).map_err(to_unreachable)?;
        }
        Ok(answer)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let folder = snapshot.snapshot;
        let _under_way = self.network.transfers.register_transfer(snapshot.meta.last_log_id.map_or(0, |id| id.index));

        let sent = async {
            let Some(proof) = folder.majority_proof().cloned() else {
                tracing::warn!(peer_id = %self.target, "a node needs a snapshot, and most voters have not signed one yet");
                tokio::time::sleep(UNSIGNED_PAUSE).await;
                return Err(Unreachable::from_string("most voters have not signed a snapshot yet").into());
            };
            self.send_snapshot(vote, folder, proof).await
        };
        tokio::select! {
            sent = sent => sent,
            closed = cancel => Err(StreamingError::Closed(closed)),
        }
    }

    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(RETRY_AFTER)))
    }
}

impl Peer {
    fn client(&self) -> Result<MetaServiceClient, Unreachable<TypeConfig>> {
        meta_service_client(&*self.network.channels, self.target, &self.address).map_err(to_unreachable)
    }

    async fn send_snapshot(
        &self,
        vote: Vote,
        folder: Arc<SnapshotFolder>,
        proof: Opaque,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let mut client = self.client()?;
        let (parts, mut queue) = mpsc::channel(SNAPSHOT_QUEUE);
        let stream = futures::stream::poll_fn(move |context| queue.poll_recv(context));
        let feed = Feed { parts, client: client.clone(), piece_bytes: PIECE_BYTES_MIN };
        let failure = async {
            let patience = match stream_snapshot_parts(vote, &folder, proof, feed).await {
                Err(error) => return to_snapshot_read_error(error),
                Ok(true) => install_timeout(folder.manifest()),
                // If the call has ended early, its answer is about to come.
                Ok(false) => SNAPSHOT_BASE,
            };
            tokio::time::sleep(patience).await;
            Unreachable::from_string("the snapshot was not answered in time").into()
        };
        let answer = tokio::select! {
            answer = client.install_snapshot(stream) => answer,
            error = failure => return Err(error),
        };
        let form = match answer {
            Ok(answer) => answer.into_inner().response_cbor,
            Err(status) => {
                if status.code() == Code::DataLoss {
                    verify_local_snapshot(folder).await?;
                }
                return Err(to_unreachable(status).into());
            }
        };
        let row = encoding::from_bytes::<SnapshotAnswerRow>("an answer to a snapshot", &form);
        let said = row.map_err(to_unreachable)?.vote.into();
        self.network.led.check_term_not_far_ahead(vote, said).map_err(to_unreachable)?;
        Ok(SnapshotResponse::new(said))
    }
}

/// Verifies the local snapshot after a peer reported a mismatch with the manifest. If its files are damaged, so are the
/// live SST files that they are hard links to: this node then stops instead of resending them for ever.
async fn verify_local_snapshot(folder: Arc<SnapshotFolder>) -> Result<(), StreamingError<TypeConfig>> {
    run_blocking(move || folder.verify()).await.map_err(to_snapshot_read_error)
}

/// The queue of a snapshot's call, filled no faster than the line takes it.
struct Feed {
    parts: mpsc::Sender<InstallSnapshotRequest>,
    client: MetaServiceClient,
    piece_bytes: usize,
}

impl Feed {
    /// False if the call has ended or stands still.
    async fn send_snapshot_part(&mut self, part: Part) -> bool {
        let began = Instant::now();
        let is_full = matches!(&part, Part::Data(data) if data.len() == self.piece_bytes);
        let sent = async {
            self.parts.send(InstallSnapshotRequest { part: Some(part) }).await.ok()?;
            // A call on the same connection waits behind the piece, so any answer tells what that took.
            let _ = self.client.ping(peer::PingRequest::default()).await;
            Some(())
        };
        let is_sent = timeout(SNAPSHOT_BASE, sent).await == Ok(Some(()));
        if began.elapsed() > PIECE_TAKES {
            self.piece_bytes = (self.piece_bytes / 2).max(PIECE_BYTES_MIN);
        } else if is_full {
            self.piece_bytes = (self.piece_bytes * 3 / 2).min(PIECE_BYTES_MAX);
        }
        is_sent
    }
}

/// Puts a snapshot into the queue: header, then each file and its data. Returns whether all was taken.
async fn stream_snapshot_parts(vote: Vote, folder: &SnapshotFolder, proof: Opaque, mut feed: Feed) -> io::Result<bool> {
    let manifest = Opaque(folder.encoded_manifest().into());
    let header = SnapshotHeaderRow { vote: vote.into(), manifest, proof: Some(proof) };

    if !feed.send_snapshot_part(Part::HeaderCbor(encoding::to_bytes(&header).into())).await {
        return Ok(false);
    }
    for file in &folder.manifest().files {
        let begun = peer::SnapshotFile {
            name: file.name.clone(),
            size_bytes: file.size_bytes,
            blake3: Bytes::copy_from_slice(&file.blake3),
        };
        if !feed.send_snapshot_part(Part::File(begun)).await {
            return Ok(false);
        }
        let mut source = tokio::fs::File::open(folder.file_path(&file.name)).await?;
        loop {
            let mut data = Vec::with_capacity(feed.piece_bytes);
            let piece = u64::try_from(feed.piece_bytes).expect("a mebibyte fits 64 bits");
            if (&mut source).take(piece).read_to_end(&mut data).await? == 0 {
                break;
            }
            if !feed.send_snapshot_part(Part::Data(data.into())).await {
                return Ok(false);
            }
        }
    }
    Ok(true)
}

fn install_timeout(manifest: &ManifestRow) -> Duration {
    let mebibytes = u32::try_from(manifest.size_bytes() >> 20).unwrap_or(u32::MAX);
    SNAPSHOT_BASE.saturating_add(SNAPSHOT_PER_MEBIBYTE.saturating_mul(mebibytes))
}

/// Raft takes the message as lost, and tries again after [`RETRY_AFTER`].
fn to_unreachable<E: Error + 'static>(error: E) -> Unreachable<TypeConfig> {
    Unreachable::new(&error)
}

/// Raft stops this node.
fn to_snapshot_read_error<E: Error + 'static>(error: E) -> StreamingError<TypeConfig> {
    StorageError::<TypeConfig>::read_snapshot(None, ErrorSource::from_error(&error)).into()
}
