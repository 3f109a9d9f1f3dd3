//! The handlers of `MetaService`, which the node's gRPC service calls. They validate a peer's message before Raft
//! sees it.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use futures::Stream;
use openraft::raft::{AppendEntriesRequest, AppendError};
use strongroom_proto::{
    peer::{
        AppendRequest, AppendResponse, ArrivingSnapshot, InstallSnapshotRequest, InstallSnapshotResponse,
        ProposeRequest, ProposeResponse, ReadIndexRequest, ReadIndexResponse, SignStateRequest, SignStateResponse,
        VoteRequest, VoteResponse,
    },
    status,
};
use strongroom_types::{Cite, Message, NodeId, Reason, Refusal, limits};
use tokio::{sync::watch, time::Instant};
use tonic::Status;

use super::Metastore;
use crate::{
    bad_message::BadMessage,
    digest::{SignedStateSummary, StateDigest},
    encoding::{
        self, AppendAnswerRow, AppendRow, EncodingError, OpaquesRow, SnapshotAnswerRow, VoteAnswerRow, VoteAskRow,
    },
    message_check::Offered,
    proposer::ProposeError,
    raft::{Snapshot, Vote},
    reader::ReadError,
    reception::{Parts, ReceiveError},
    signing::NotSigned,
    store_error::run_blocking,
};

/// A refused message is logged at most this often for each peer.
const DOUBT_LOGGED_EVERY: Duration = Duration::from_secs(60);

/// Why a peer's call failed.
#[derive(Debug, thiserror::Error)]
pub enum HandleError {
    #[error(transparent)]
    Encoding(#[from] EncodingError),
    /// The batch exceeds the limit on commands or bytes.
    #[error("a batch of {commands} commands and {bytes} bytes is too large")]
    BatchTooLarge {
        commands: usize,
        /// Total size of the commands.
        bytes: usize,
    },
    /// The batch holds a command that its sender may not propose, or that no node could apply.
    #[error("a command from {from} is not taken: {why}")]
    NotAdmitted {
        /// The node that forwarded the batch.
        from: NodeId,
        why: String,
    },
    /// The vote in the message is not the caller's own.
    #[error("{from} is not {claimed}, in whose name it asks")]
    NotTheSender {
        from: NodeId,
        /// The node that the vote names.
        claimed: NodeId,
    },
    /// The message failed validation, or could not be validated.
    #[error("what {from} says is not heard: {doubt}")]
    Doubted { from: NodeId, doubt: BadMessage },
    /// The batch was not proposed, or its outcome is unknown.
    #[error(transparent)]
    Propose(#[from] ProposeError),
    /// No read index.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The snapshot was not accepted.
    #[error(transparent)]
    Receive(#[from] ReceiveError),
    /// This node does not sign that state.
    #[error(transparent)]
    NotSigned(#[from] NotSigned),
    /// The same node is sending a snapshot already.
    #[error("another snapshot of yours is being received")]
    Receiving,
    #[error("raft has stopped: {0}")]
    Stopped(String),
}

impl From<HandleError> for Status {
    /// `NO_LEADER` with details guarantees that nothing was proposed; a bare status guarantees nothing.
    fn from(error: HandleError) -> Self {
        let message = error.to_string();
        match error {
            HandleError::Propose(
                ProposeError::NoLeader { .. } | ProposeError::Stopped { .. } | ProposeError::Overloaded,
            )
            | HandleError::Read(_) => status::from_refusal(&Refusal::new(
                Reason::NoLeader,
                Cite::NONE,
                Message::english_prose(message),
                Message::none(),
            )),
            HandleError::Propose(ProposeError::Unknown { .. }) => Self::unknown(message),
            HandleError::Encoding(_)
            | HandleError::BatchTooLarge { .. }
            | HandleError::NotAdmitted { .. }
            | HandleError::Propose(ProposeError::TooLarge { .. }) => Self::invalid_argument(message),
            HandleError::NotTheSender { .. } | HandleError::Doubted { .. } => Self::permission_denied(message),
            // Not `DATA_LOSS`, which would make the sender check its files for damage.
            HandleError::Receive(ReceiveError::NoRoom { .. }) => Self::resource_exhausted(message),
            HandleError::Receive(_) => Self::data_loss(message),
            HandleError::NotSigned(why) => why.into(),
            HandleError::Receiving | HandleError::Stopped(_) => Self::unavailable(message),
        }
    }
}

impl Metastore {
    pub async fn handle_append(&self, from: NodeId, request: AppendRequest) -> Result<AppendResponse, HandleError> {
        let row = encoding::from_bytes::<AppendRow>("an append", &request.request_cbor)?;
        let request = AppendEntriesRequest::from(row);
        check_vote_names_sender(from, &request.vote)?;
        self.log_and_reject_invalid(from, self.core().validate_append(&request).await)?;
        let committed = request.leader_commit;
        let answer = self.core().raft.append_entries(request).await.map_err(stopped_error)?;
        if !matches!(answer, Err(AppendError::HigherVote(_))) {
            self.core().led.record_leader_contact();
            self.core().led.record_committed(committed);
        }
        Ok(AppendResponse { response_cbor: encoding::to_bytes(&AppendAnswerRow::from(answer)).into() })
    }

    pub async fn handle_vote(&self, from: NodeId, request: VoteRequest) -> Result<VoteResponse, HandleError> {
        let row = encoding::from_bytes::<VoteAskRow>("a vote", &request.request_cbor)?;
        let request = openraft::raft::VoteRequest::from(row);
        check_vote_names_sender(from, &request.vote)?;
        self.log_and_reject_invalid(from, self.core().validate_vote_request(&request))?;
        let answer = self.core().raft.vote(request).await.map_err(stopped_error)?;
        Ok(VoteResponse { response_cbor: encoding::to_bytes(&VoteAnswerRow::from(answer)).into() })
    }

    /// `SignState`: signs the state after an entry, if this node had the same digest there.
    pub async fn handle_sign_state(&self, request: SignStateRequest) -> Result<SignStateResponse, HandleError> {
        let digest = StateDigest::try_from(request.digest.as_ref());
        let digest = digest.map_err(|error| EncodingError { what: "a state's digest", detail: error.to_string() })?;
        let asked = SignedStateSummary { index: request.log_index, digest };
        let signature = self.core().signing.sign_if_digest_matches(&self.core().state, &asked).await?;
        Ok(SignStateResponse { signature: signature.into() })
    }

    /// `InstallSnapshot`: receives the snapshot, checks it, makes it durable, and only then passes it to Raft.
    pub async fn handle_install_snapshot<S>(
        &self,
        from: NodeId,
        parts: S,
    ) -> Result<InstallSnapshotResponse, HandleError>
    where
        S: Stream<Item = Result<InstallSnapshotRequest, Status>> + Send + Unpin,
    {
        let core = self.core();
        let mut parts = Parts::new(parts);
        let _one_of_each_node = Receiving::register_sender(&self.inner.receiving, from, parts.watch_progress())?;
        let (vote, header) = parts.receive_header().await?;
        check_vote_names_sender(from, &vote)?;
        self.log_and_reject_invalid(from, core.validate_leader_vote(&vote))?;
        let own_vote = core.current_vote();
        if vote < own_vote {
            return Ok(snapshot_response_from_vote(own_vote));
        }
        let reception = core.state.snapshots().begin_reception(&header.manifest.0).map_err(ReceiveError::from)?;
        self.log_and_reject_invalid(from, core.check_snapshot_signed(&header, reception.manifest()))?;
        let last = reception.manifest().to_snapshot_meta().last_log_id;
        let reception = parts.receive_files(reception, (core.free_bytes)()).await?;
        let _one_at_a_time = self.inner.installing.lock().await;
        // The signatures cover only the digest in the manifest, so check the rows against it.
        let received = run_blocking(move || reception.load_and_verify_rows()).await;
        let received = self.log_and_reject_invalid(from, received.map_err(BadMessage::from))?;
        if self.log_and_reject_invalid(from, core.check_snapshot_ledger_not_forked(last, received.rows()))?
            == Offered::Passed
        {
            tracing::info!(peer_id = %from, "a snapshot is not needed: this node has applied later entries");
            return Ok(snapshot_response_from_vote(core.current_vote()));
        }
        self.log_and_reject_invalid(from, core.validate_snapshot_position(&vote, last).await)?;
        let shared = Arc::clone(core);
        let adopted = run_blocking(move || shared.state.snapshots().store_received(&received, header.proof)).await;
        let folder = adopted.map_err(ReceiveError::from)?;
        let snapshot = Snapshot { meta: folder.manifest().to_snapshot_meta(), snapshot: folder };
        let answer = core.raft.install_full_snapshot(vote, snapshot).await;
        answer
            .map(|answer| snapshot_response_from_vote(answer.vote))
            .map_err(|fatal| HandleError::Stopped(fatal.to_string()))
    }

    /// The snapshot that this node is receiving or installing.
    #[must_use]
    pub fn arriving_snapshot(&self) -> Option<ArrivingSnapshot> {
        let all = self.inner.receiving.lock().unwrap_or_else(PoisonError::into_inner);
        all.values().map(|it| *it.borrow()).filter(|it| it.size_bytes > 0).max_by_key(|it| it.received_bytes)
    }

    /// `Propose`: proposes the batch if this node is the leader; never forwards it.
    pub async fn handle_propose(&self, from: NodeId, request: ProposeRequest) -> Result<ProposeResponse, HandleError> {
        let commands = encoding::from_bytes::<OpaquesRow>("a batch", &request.batch_cbor)?.items;
        let bytes = commands.iter().map(|command| command.0.len()).sum::<usize>();
        if commands.len() > limits::BATCH_COMMANDS_MAX || bytes > limits::BATCH_BYTES_MAX {
            return Err(HandleError::BatchTooLarge { commands: commands.len(), bytes });
        }
        for command in &commands {
            let admitted = self.core().state.check_peer_command(from, &command.0);
            admitted.map_err(|why| HandleError::NotAdmitted { from, why })?;
        }
        let term = self.core().current_vote().leader_id.term;
        let done = self.inner.proposer.propose_peer_batch(commands).await?;
        let outcomes_cbor = encoding::to_bytes(&OpaquesRow { items: done.outcomes }).into();
        Ok(ProposeResponse { outcomes_cbor, log_index: done.log_index, term })
    }

    /// `ReadIndex`: answers if this node is the leader; never forwards the request.
    pub async fn handle_read_index(&self, _: ReadIndexRequest) -> Result<ReadIndexResponse, HandleError> {
        // The term is read first, so that an election meanwhile cannot make it later than the entry's.
        let term = self.core().current_vote().leader_id.term;
        let log_index = self.inner.reader_for_peers.read_index().await?;
        Ok(ReadIndexResponse { log_index, term })
    }

    /// Turns a failed validation into the caller's error. Senders retry several times a second, so it is logged once a
    /// minute for each.
    fn log_and_reject_invalid<T>(&self, from: NodeId, looked_at: Result<T, BadMessage>) -> Result<T, HandleError> {
        let doubt = match looked_at {
            Ok(good) => return Ok(good),
            Err(doubt) => doubt,
        };
        let mut logged = self.inner.doubts_logged.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        if logged.get(&from).is_none_or(|last| now - *last >= DOUBT_LOGGED_EVERY) {
            logged.insert(from, now);
            tracing::error!(peer_id = %from, error = %doubt, "what a voter says is not heard");
        }
        Err(HandleError::Doubted { from, doubt })
    }
}

/// The snapshots that are arriving, by their senders.
pub(super) type Arrivals = Mutex<BTreeMap<NodeId, watch::Receiver<ArrivingSnapshot>>>;

/// Marks a node as sending a snapshot, until the transfer completes or fails.
struct Receiving<'a> {
    all: &'a Arrivals,
    from: NodeId,
}

impl<'a> Receiving<'a> {
    fn register_sender(
        all: &'a Arrivals,
        from: NodeId,
        progress: watch::Receiver<ArrivingSnapshot>,
    ) -> Result<Self, HandleError> {
        let mut arrivals = all.lock().unwrap_or_else(PoisonError::into_inner);
        let Entry::Vacant(free) = arrivals.entry(from) else { return Err(HandleError::Receiving) };
        free.insert(progress);
        Ok(Self { all, from })
    }
}

impl Drop for Receiving<'_> {
    fn drop(&mut self) {
        self.all.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.from);
    }
}

/// Checks that the vote in a message names the caller, since Raft trusts it to identify the leader or candidate.
fn check_vote_names_sender(from: NodeId, vote: &Vote) -> Result<(), HandleError> {
    let claimed = NodeId(vote.leader_id.node_id);
    if from == claimed { Ok(()) } else { Err(HandleError::NotTheSender { from, claimed }) }
}

fn stopped_error<E: std::error::Error>(error: E) -> HandleError {
    HandleError::Stopped(error.to_string())
}

fn snapshot_response_from_vote(vote: crate::raft::Vote) -> InstallSnapshotResponse {
    InstallSnapshotResponse { response_cbor: encoding::to_bytes(&SnapshotAnswerRow { vote: vote.into() }).into() }
}
