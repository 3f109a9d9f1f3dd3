//! Raft's messages to the other members, over `MetaService`.
//!
//! The node implements [`PeerChannels`], and so decides how to connect and with which certificates.
//!
//! Raft times an append out after one heartbeat, and then retries. Between districts a large append takes longer, and
//! would never arrive if each retry started over. So it continues in the background, and the next attempt waits for it
//! and sends only the remaining entries.

#![expect(clippy::result_large_err, reason = "openraft's traits name these errors")]

use std::{error::Error, future::Future, io, sync::Arc, time::Duration};

use bytes::Bytes;
use openraft::{
    RPCTypes, RaftNetwork, RaftNetworkFactory, Snapshot,
    error::{Fatal, NetworkError, RPCError, RaftError, ReplicationClosed, StreamingError, Timeout, Unreachable},
    network::{Backoff, RPCOption},
    raft::{AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse},
};
use strongroom_proto::peer::{
    self, InstallSnapshotRequest, install_snapshot_request::Part, meta_service_client::MetaServiceClient,
};
use strongroom_types::{NodeId, limits};
use tokio::{io::AsyncReadExt, sync::mpsc, task::JoinSet, time::Instant};
use tonic::{Code, transport::Channel};

use crate::{
    encoding::{
        self, AppendAnswerRow, AppendRow, ManifestRow, SnapshotAnswerRow, SnapshotHeaderRow, VoteAnswerRow, VoteAskRow,
    },
    led::Led,
    raft::{LogId, Opaque, PeerNode, StorageIoError, TypeConfig, Vote},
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
/// An append of more than this can take longer than a heartbeat, when it goes to all members over a slow line.
const LARGE_APPEND_BYTES: usize = 4 << 10;
/// Timeout of a large append.
const LARGE_APPEND_DEADLINE: Duration = Duration::from_secs(20);

/// Makes a [`Peer`] for each member.
pub(crate) struct Network {
    node: NodeId,
    channels: Arc<dyn PeerChannels>,
    transfers: Transfers,
    led: Led,
}

impl Network {
    pub(crate) fn new(node: NodeId, channels: Arc<dyn PeerChannels>, transfers: Transfers, led: Led) -> Self {
        Self { node, channels, transfers, led }
    }
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, node: &PeerNode) -> Peer {
        Peer {
            node: self.node,
            target: NodeId(target),
            address: node.address.clone(),
            channels: Arc::clone(&self.channels),
            transfers: self.transfers.clone(),
            led: self.led.clone(),
            large: JoinSet::new(),
            arrived: None,
        }
    }
}

/// One other member.
pub(crate) struct Peer {
    node: NodeId,
    target: NodeId,
    address: String,
    channels: Arc<dyn PeerChannels>,
    transfers: Transfers,
    led: Led,
    /// The large append in flight, at most one, with its last entry.
    large: JoinSet<(Option<LogId>, Appended)>,
    /// The last entry of the newest large append that the peer accepted.
    arrived: Option<LogId>,
}

type RaftRpcError = RPCError<u64, PeerNode, RaftError<u64>>;
type Appended = Result<AppendEntriesResponse<u64>, RaftRpcError>;

impl RaftNetwork<TypeConfig> for Peer {
    async fn append_entries(
        &mut self,
        mut request: AppendEntriesRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<AppendEntriesResponse<u64>, RaftRpcError> {
        let left_out = self.drop_delivered_entries(&mut request).await;
        let answer = self.send_append(&request).await?;
        if left_out > 0 && matches!(answer, AppendEntriesResponse::Conflict) {
            // Raft would apply the conflict to its original request, which began at an earlier entry.
            self.arrived = None;
            return Err(garbled_response_error(io::Error::other("the node lacks entries that it had taken")));
        }
        if let AppendEntriesResponse::HigherVote(higher) = &answer {
            self.led.check_term_not_far_ahead(request.vote, *higher).map_err(unreachable_error)?;
        }
        Ok(answer)
    }

    async fn vote(&mut self, request: VoteRequest<u64>, _: RPCOption) -> Result<VoteResponse<u64>, RaftRpcError> {
        let request_cbor = Bytes::from(encoding::to_bytes(&VoteAskRow::from(&request)));
        let answer = self.client().map_err(unreachable_error)?.vote(peer::VoteRequest { request_cbor }).await;
        let form = answer.map_err(unreachable_error)?.into_inner().response_cbor;
        let row = encoding::from_bytes::<VoteAnswerRow>("an answer to vote", &form).map_err(garbled_response_error)?;
        let answer = VoteResponse::from(row);
        self.led.check_term_not_far_ahead(request.vote, answer.vote).map_err(unreachable_error)?;
        Ok(answer)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot<TypeConfig>,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<u64>, StreamingError<TypeConfig, Fatal<u64>>> {
        let Some(folder) = snapshot.snapshot.folder else {
            let absent = io::Error::other("the snapshot has no folder");
            return Err(StreamingError::StorageError(StorageIoError::read_snapshot(None, &absent).into()));
        };
        let _under_way = self.transfers.register_transfer(snapshot.meta.last_log_id.map_or(0, |id| id.index));

        let sent = async {
            let Some(proof) = folder.majority_proof().cloned() else {
                tracing::warn!(peer_id = %self.target, "a node needs a snapshot, and most voters have not signed one yet");
                tokio::time::sleep(UNSIGNED_PAUSE).await;
                let unsigned = io::Error::other("most voters have not signed a snapshot yet");
                return Err(StreamingError::Unreachable(Unreachable::new(&unsigned)));
            };
            self.send_snapshot(vote, folder, proof).await
        };
        tokio::select! {
            sent = sent => sent,
            closed = cancel => Err(StreamingError::Closed(closed)),
        }
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(RETRY_AFTER))
    }
}

impl Peer {
    fn client(&self) -> Result<MetaServiceClient, ChannelError> {
        meta_service_client(&*self.channels, self.target, &self.address)
    }

    /// Removes the entries that an earlier attempt has delivered from a request, and returns their count.
    async fn drop_delivered_entries(&mut self, request: &mut AppendEntriesRequest<TypeConfig>) -> usize {
        if !request.entries.is_empty() {
            // Discard the earlier attempt's response: Raft gets the response to this request.
            self.wait_for_large_append().await;
        }
        let Some(last) = request.entries.iter().position(|entry| Some(entry.log_id) == self.arrived) else { return 0 };
        request.prev_log_id = self.arrived;
        request.entries.drain(..=last).count()
    }

    async fn send_append(&mut self, request: &AppendEntriesRequest<TypeConfig>) -> Appended {
        let request_cbor = Bytes::from(encoding::to_bytes(&AppendRow::from(request)));
        let is_large = request_cbor.len() > LARGE_APPEND_BYTES;
        let mut client = self.client().map_err(unreachable_error)?;
        let sent = async move {
            let answer = client.append(peer::AppendRequest { request_cbor }).await;
            let form = answer.map_err(unreachable_error)?.into_inner().response_cbor;
            let row = encoding::from_bytes::<AppendAnswerRow>("an answer to append", &form)
                .map_err(garbled_response_error)?;
            Ok(AppendEntriesResponse::from(row))
        };
        if !is_large {
            return sent.await;
        }
        let last = request.entries.last().map(|entry| entry.log_id);
        self.large.spawn(async move {
            match tokio::time::timeout(LARGE_APPEND_DEADLINE, sent).await {
                Ok(answer) => (last, answer),
                Err(late) => (last, Err(unreachable_error(late))),
            }
        });
        self.wait_for_large_append().await.ok_or_else(|| unreachable_error(io::Error::other("this node stops")))?
    }

    /// Waits for the large append in flight. The append continues if this wait is cancelled.
    async fn wait_for_large_append(&mut self) -> Option<Appended> {
        let (last, answer) = self.large.join_next().await?.ok()?;
        if matches!(answer, Ok(AppendEntriesResponse::Success)) {
            self.arrived = last;
        }
        Some(answer)
    }

    async fn send_snapshot(
        &self,
        vote: Vote,
        folder: Arc<SnapshotFolder>,
        proof: Opaque,
    ) -> Result<SnapshotResponse<u64>, StreamingError<TypeConfig, Fatal<u64>>> {
        let mut client = self.client().map_err(|error| StreamingError::Unreachable(Unreachable::new(&error)))?;
        let (parts, mut queue) = mpsc::channel(SNAPSHOT_QUEUE);
        let stream = futures::stream::poll_fn(move |context| queue.poll_recv(context));
        let feed = Feed { parts, client: client.clone(), piece_bytes: PIECE_BYTES_MIN };
        let failure = async {
            let timeout = match stream_snapshot_parts(vote, &folder, proof, feed).await {
                Err(error) => return StreamingError::StorageError(StorageIoError::read_snapshot(None, &error).into()),
                Ok(true) => install_timeout(folder.manifest()),
                // If the call has ended early, its answer is about to come.
                Ok(false) => SNAPSHOT_BASE,
            };
            tokio::time::sleep(timeout).await;
            StreamingError::Timeout(Timeout {
                action: RPCTypes::InstallSnapshot,
                id: self.node.0,
                target: self.target.0,
                timeout,
            })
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
                return Err(StreamingError::Unreachable(Unreachable::new(&status)));
            }
        };
        let row = encoding::from_bytes::<SnapshotAnswerRow>("an answer to a snapshot", &form);
        let said = row.map_err(|error| StreamingError::Network(NetworkError::new(&error)))?.vote.into();
        self.led
            .check_term_not_far_ahead(vote, said)
            .map_err(|doubt| StreamingError::Unreachable(Unreachable::new(&doubt)))?;
        Ok(SnapshotResponse::new(said))
    }
}

/// Verifies the local snapshot after a peer reported a mismatch with the manifest. If its files are damaged, so are the
/// live SST files that they are hard links to: this node then stops instead of resending them for ever.
async fn verify_local_snapshot(folder: Arc<SnapshotFolder>) -> Result<(), StreamingError<TypeConfig, Fatal<u64>>> {
    let verified = run_blocking(move || folder.verify()).await;
    verified.map_err(|error| StreamingError::StorageError(StorageIoError::read_snapshot(None, &error).into()))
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
        let is_sent = tokio::time::timeout(SNAPSHOT_BASE, sent).await == Ok(Some(()));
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

fn unreachable_error<E: Error + 'static>(error: E) -> RaftRpcError {
    RPCError::Unreachable(Unreachable::new(&error))
}

fn garbled_response_error<E: Error + 'static>(error: E) -> RaftRpcError {
    RPCError::Network(NetworkError::new(&error))
}
