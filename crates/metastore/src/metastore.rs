//! One node's replica of the metadata: opening, proposing, reading and members.

mod forget;
mod handlers;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::{Arc, Mutex, atomic::Ordering},
    time::Duration,
};

use bytes::Bytes;
use futures::future::BoxFuture;
use openraft::{
    ChangeMembers, ServerState,
    errors::{ChangeMembershipError, ClientWriteError, InitializeError, RaftError},
    raft::ClientWriteResponse,
    rt::WatchReceiver,
};
use strongroom_proto::peer::ProposeRequest;
use strongroom_types::{ErrorKind, NodeId, ThreadSafe, msg};
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};

use crate::{
    applier::{Applier, Members},
    config::MetastoreConfig,
    core::{Core, time_since_quorum_ack},
    digest::StateDigest,
    durable::{self, FormatError},
    encoding::{self, OpaquesRow},
    guard::{CosignError, Guard, GuardError},
    led::Led,
    live::StateView,
    log_store::LogStore,
    network::{Network, PeerChannels},
    proposer::{Committed, ProposeError, Proposer},
    purges,
    raft::{LogId, Opaque, PeerNode, Raft},
    reader::{Ask, ReadError, Reader},
    signing::{Signing, StateSigners},
    state_machine::StateMachine,
    store_error::{StoreError, run_blocking},
    transfers::Transfers,
};

pub use forget::{ForgetError, PurgeProof};
pub use handlers::HandleError;

/// Why a node's metadata does not open.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// A folder of an unknown version.
    #[error(transparent)]
    Format(#[from] FormatError),
    #[error(transparent)]
    Guard(#[from] GuardError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("could not use the Raft configuration: {0}")]
    Config(String),
    #[error("could not start raft: {0}")]
    Raft(String),
}

/// Why the members did not change.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    /// Only the leader changes members.
    #[error("this node does not lead; {}", leader.map_or_else(|| "nobody does".to_owned(), |leader| format!("{leader} does")))]
    NotLeader {
        /// The leader, as far as this node knows.
        leader: Option<NodeId>,
    },
    #[error("another change of members is under way")]
    InProgress,
    /// The cluster has members already.
    #[error("this node belongs to a cluster already")]
    AlreadyInitialized,
    /// The change is invalid.
    #[error("could not change the members: {0}")]
    Refused(String),
    /// The outcome is unknown; check the membership.
    #[error("the fate of the change is unknown: {0}")]
    Unknown(String),
}

impl ChangeError {
    /// How the caller should react.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::NotLeader { .. } | Self::InProgress | Self::Unknown(_) => ErrorKind::TryAgain,
            Self::AlreadyInitialized | Self::Refused(_) => ErrorKind::FixYourRequest,
        }
    }
}

/// This node's current role in the Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RaftRole {
    Learner,
    Follower,
    Candidate,
    Leader,
    Stopped,
}

/// Raft's metrics, for status pages and plans. Never for decisions that must be linearizable.
#[derive(Clone, Debug)]
pub struct MetastoreMetrics {
    /// The leader, as far as this node knows.
    pub leader: Option<NodeId>,
    pub term: u64,
    pub role: RaftRole,
    /// Last entry in this node's log.
    pub last_log_index: u64,
    /// Last entry in this node's state.
    pub last_applied: u64,
    pub last_applied_term: u64,
    /// Last entry in the newest snapshot.
    pub snapshot_index: u64,
    /// Last entry that was purged from the log.
    pub purged_index: u64,
    /// The membership in this node's log, which may not be committed yet.
    pub members: Members,
    /// On the leader: milliseconds since a quorum last acknowledged it.
    pub quorum_age_ms: Option<u64>,
    /// On the leader: last entry that each other member has.
    pub replicated: BTreeMap<NodeId, u64>,
}

/// One node's replica. Cheap to clone; the last clone dropped stops it.
#[derive(Clone)]
pub struct Metastore {
    inner: Arc<ThreadSafe<Inner>>,
}

struct Inner {
    core: Arc<Core>,
    proposer: Proposer,
    reader: Reader,
    /// Batches other nodes' read-index requests, too: each round costs a call to every voter.
    reader_for_peers: Reader,
    /// The nodes that are sending a snapshot now. Each may send one, so a slow sender does not block the others.
    receiving: handlers::Arrivals,
    /// Serialises the installation of snapshots.
    installing: tokio::sync::Mutex<()>,
    /// When a refused message from each peer was last logged.
    doubts_logged: Mutex<BTreeMap<NodeId, Instant>>,
    runtime: tokio::runtime::Handle,
}

impl Drop for Inner {
    /// The tasks of this node hold handles of Raft until it stops, so it must be told to.
    fn drop(&mut self) {
        self.core.signing.stop();
        if !self.core.stopping.swap(true, Ordering::AcqRel) {
            let raft = self.core.raft.clone();
            self.runtime.spawn(async move { raft.shutdown().await });
        }
    }
}

impl Metastore {
    /// Opens or creates this node's metadata and starts Raft. A new node waits for a leader to add it, unless
    /// [`Metastore::initialize_cluster`] starts a cluster on it. Fails if the rollback guard finds the databases behind what
    /// this node has acknowledged.
    pub fn open(
        config: MetastoreConfig,
        applier: Arc<dyn Applier>,
        signers: Arc<dyn StateSigners>,
        channels: Arc<dyn PeerChannels>,
    ) -> BoxFuture<'static, Result<Self, OpenError>> {
        // Boxed, so that Raft is compiled in this crate and not in the one that awaits it.
        Box::pin(Self::open_and_start_raft(config, applier, signers, channels))
    }

    async fn open_and_start_raft(
        config: MetastoreConfig,
        applier: Arc<dyn Applier>,
        signers: Arc<dyn StateSigners>,
        channels: Arc<dyn PeerChannels>,
    ) -> Result<Self, OpenError> {
        let mut raft_config = config.to_raft_config().map_err(OpenError::Config)?;
        let folders = Folders::new(&config);
        let node = config.node;
        let opened = tokio::task::spawn_blocking(move || folders.open_guard_and_stores(node, applier)).await;
        let (guard, state, log) = opened.map_err(|error| StoreError::TaskDied(error.to_string()))??;
        let transfers = Transfers::default();
        let led = Led::starting_now();
        let network = Network::new(Arc::clone(&channels), transfers.clone(), led.clone(), config.timing.election_max);
        let is_before =
            log.last_log_id().max(state.last_applied()).map_or(0, |last| last.leader_id.term) < config.first_term;
        raft_config.enable_elect &= !is_before;
        let raft = Raft::new(node.0, Arc::new(raft_config), network, log.clone(), state.clone()).await;
        let raft = raft.map_err(|fatal| OpenError::Raft(fatal.to_string()))?;
        let signing = Arc::new(Signing::new(node, signers, Arc::clone(&channels)));
        state.enable_snapshot_signing(Arc::clone(&signing));
        if state.snapshots().newest_signed().is_none() && state.snapshots().newest().is_some() {
            // Raft knows of a snapshot that cannot be sent, because it has no signatures: an older release wrote it, or
            // no voter could be asked. So make another.
            raft.trigger().snapshot().await.map_err(|fatal| OpenError::Raft(fatal.to_string()))?;
        }
        let core = Arc::new(Core {
            node,
            first_term: config.first_term,
            raft,
            state,
            log,
            guard,
            channels,
            transfers,
            signing,
            led,
            propose_timeout: config.propose_timeout,
            leader_timeout: config.leader_timeout,
            lease: config.timing.election_max,
            hands_over: false.into(),
            abstains_until: Arc::default(),
            stopping: false.into(),
            free_bytes: Arc::clone(&config.free_bytes),
            on_fatal: config.on_fatal,
        });
        if is_before {
            tokio::spawn(enable_elections_from_term(core.raft.clone(), config.first_term));
        }
        tokio::spawn(watch_for_fatal_end_or_lost_vote(Arc::clone(&core)));
        tokio::spawn(purges::run_log_purger(
            Arc::clone(&core),
            config.log_time_kept,
            config.log_bytes_kept,
            config.free_bytes,
        ));
        let inner = Inner {
            proposer: Proposer::start(Arc::clone(&core)),
            reader: Reader::start(Arc::clone(&core), Ask::Leader),
            reader_for_peers: Reader::start(Arc::clone(&core), Ask::Here),
            core,
            receiving: Mutex::default(),
            installing: tokio::sync::Mutex::default(),
            doubts_logged: Mutex::default(),
            runtime: tokio::runtime::Handle::current(),
        };
        Ok(Self { inner: Arc::new(ThreadSafe::new(inner)) })
    }

    /// Stops Raft and waits until it has. Acknowledged commands are on disk either way.
    pub async fn shutdown(&self) {
        self.core().stopping.store(true, Ordering::Release);
        self.core().signing.stop();
        if let Err(error) = self.core().raft.shutdown().await {
            tracing::warn!(%error, "raft ended badly");
        }
    }

    #[must_use]
    pub fn node(&self) -> NodeId {
        self.core().node
    }

    // --- Members ---

    /// Makes this node, with other empty ones, the first voters of a new cluster. Called on one of them, once.
    pub async fn initialize_cluster(&self, voters: BTreeMap<NodeId, String>) -> Result<(), ChangeError> {
        let voters = voters.into_iter().map(|(node, address)| (node.0, PeerNode { address }));
        match self.core().raft.initialize(voters.collect::<BTreeMap<_, _>>()).await {
            Ok(()) => Ok(()),
            Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Err(ChangeError::AlreadyInitialized),
            Err(RaftError::APIError(error)) => Err(ChangeError::Refused(error.to_string())),
            Err(RaftError::Fatal(fatal)) => Err(ChangeError::Unknown(fatal.to_string())),
        }
    }

    /// Whether this node has ever joined a cluster. Asks Raft itself, since its metrics are empty right after a start.
    pub async fn is_initialized(&self) -> Result<bool, ChangeError> {
        self.core().raft.is_initialized().await.map_err(|fatal| ChangeError::Unknown(fatal.to_string()))
    }

    /// Adds a learner, which catches up by log or snapshot. An existing member keeps its address. Leader only.
    pub async fn add_learner(&self, node: NodeId, address: &str) -> Result<u64, ChangeError> {
        let peer = PeerNode { address: address.to_owned() };
        self.change_membership(ChangeMembers::AddNodes(BTreeMap::from([(node.0, peer)]))).await
    }

    /// Changes a member's address. Leader only.
    pub async fn change_member_address(&self, node: NodeId, address: &str) -> Result<u64, ChangeError> {
        let members = self.metrics().members;
        if !members.addresses.contains_key(&node) {
            return Err(ChangeError::Refused(format!("{node} is no member")));
        }
        let peer = PeerNode { address: address.to_owned() };
        self.change_membership(ChangeMembers::SetNodes(BTreeMap::from([(node.0, peer)]))).await
    }

    /// Replaces the voter set with current learners or voters; outgoing voters become learners. Takes two entries
    /// (joint consensus), the first of which needs a majority of both sets; or one, if all their majorities overlap.
    ///
    /// openraft lets a leader without a vote go on leading. Ours must not, since only voters hold the keys. So it
    /// stops taking commands and sending heartbeats, and the voters elect a new leader within an election timeout.
    /// Leader only.
    pub async fn change_voters(&self, voters: BTreeSet<NodeId>) -> Result<u64, ChangeError> {
        if voters.is_empty() {
            return Err(ChangeError::Refused("there must be voters".to_owned()));
        }
        self.change_membership(ChangeMembers::ReplaceAllVoters(voters.into_iter().map(|node| node.0).collect())).await
    }

    /// Removes a learner. Its id is never used again. Leader only; a voter must lose its vote first.
    pub async fn remove_learner(&self, node: NodeId) -> Result<u64, ChangeError> {
        self.change_membership(ChangeMembers::RemoveNodes(BTreeSet::from([node.0]))).await
    }

    async fn change_membership(&self, change: ChangeMembers<u64, PeerNode>) -> Result<u64, ChangeError> {
        let changed = timeout(self.core().propose_timeout, self.core().raft.change_membership(change, true)).await;
        let changed = changed.map_err(|_| ChangeError::Unknown(msg!("command-commit-timeout").render_english()))?;
        let changed = changed.map(|ClientWriteResponse { log_id, .. }| log_id).map_err(|error| match error {
            RaftError::APIError(ClientWriteError::ForwardToLeader(forward)) => {
                ChangeError::NotLeader { leader: forward.leader_id.map(NodeId) }
            }
            RaftError::APIError(
                ClientWriteError::ChangeMembershipError(
                    ChangeMembershipError::InProgress(_) | ChangeMembershipError::UncommittedLeaderLog(_),
                )
                | ClientWriteError::PreconditionFailed(_),
            ) => ChangeError::InProgress,
            RaftError::APIError(ClientWriteError::ChangeMembershipError(error)) => {
                ChangeError::Refused(error.to_string())
            }
            RaftError::APIError(error @ ClientWriteError::LogEntryDiscarded(_)) => {
                ChangeError::Unknown(error.to_string())
            }
            RaftError::Fatal(fatal) => ChangeError::Unknown(fatal.to_string()),
        })?;
        // Raft replies before it publishes the change in its metrics. Wait for that, so that the next call sees the new
        // members.
        let mut metrics = self.core().raft.metrics();
        let published = metrics.wait_until(|metrics| *metrics.membership_config.log_id() >= Some(changed));
        match timeout(self.core().propose_timeout, published).await {
            Ok(Ok(_)) => Ok(changed.index),
            Ok(Err(_)) | Err(_) => Err(ChangeError::Unknown("it was committed, and the node stops".to_owned())),
        }
    }

    // --- Proposing ---

    /// Proposes a command, here or through the leader, and waits until it is applied by the node that took it. After
    /// [`ProposeError::Unknown`], retry with the same idempotency key.
    pub async fn propose(&self, command: impl Into<Bytes>) -> Result<Committed, ProposeError> {
        Ok(self.propose_in_one_entry(vec![command.into()]).await?.remove(0))
    }

    /// As [`Self::propose`], for commands that become one entry and are applied in their order. An error applies to all
    /// of them.
    pub async fn propose_in_one_entry(&self, commands: Vec<Bytes>) -> Result<Vec<Committed>, ProposeError> {
        self.inner.proposer.propose(commands).await
    }

    /// Proposes a command as if `node` had sent it, and returns its outcome. Leader only; never forwarded.
    pub async fn propose_as_peer(&self, node: NodeId, command: Bytes) -> Result<Bytes, HandleError> {
        let batch_cbor = encoding::to_bytes(&OpaquesRow { items: vec![Opaque(command)] }).into();
        let answer = self.handle_propose(node, ProposeRequest { batch_cbor }).await?;
        let mut outcomes = encoding::from_bytes::<OpaquesRow>("the outcomes of a batch", &answer.outcomes_cbor)?.items;
        Ok(outcomes.pop().expect("every command has an outcome").0)
    }

    // --- Reading ---

    /// The read index: the entry that a linearizable read starting now must see.
    pub async fn read_index(&self) -> Result<u64, ReadError> {
        self.inner.reader.read_index().await
    }

    /// Waits until this node has applied entry `index`.
    pub async fn wait_applied(&self, index: u64, within: Duration) -> Result<(), ReadError> {
        let mut applied = self.watch_applied_index();
        let reached = timeout(within, applied.wait_for(|applied| *applied >= index)).await;
        match reached {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(ReadError::Stopped { detail: msg!("metastore-state-closed") }),
            Err(_) => Err(ReadError::Behind { applied: *self.watch_applied_index().borrow(), wanted: index }),
        }
    }

    /// This node's local state, which may be stale. Use [`StateView::rows`] for a consistent view.
    #[must_use]
    pub fn local_view(&self) -> StateView {
        self.core().state.view()
    }

    /// The state, including everything that any node acknowledged before this call.
    pub async fn view_linearizable(&self) -> Result<StateView, ReadError> {
        let index = self.read_index().await?;
        self.wait_applied(index, self.core().propose_timeout).await?;
        Ok(self.local_view())
    }

    /// Index of the last applied entry, as it grows.
    #[must_use]
    pub fn watch_applied_index(&self) -> watch::Receiver<u64> {
        self.core().state.watch_applied_index()
    }

    // --- State of the replica ---

    #[must_use]
    pub fn metrics(&self) -> MetastoreMetrics {
        // Raft learns that an entry is applied only after the proposer has its outcome, so the state is asked.
        let applied = self.core().state.last_applied();
        let metrics = self.core().raft.metrics();
        let metrics = metrics.borrow_watched();
        let index = |id: &Option<LogId>| id.map_or(0, |id| id.index);
        MetastoreMetrics {
            leader: metrics.current_leader.map(NodeId),
            term: metrics.current_term,
            role: match metrics.state {
                ServerState::Learner => RaftRole::Learner,
                ServerState::Follower => RaftRole::Follower,
                ServerState::Candidate => RaftRole::Candidate,
                ServerState::Leader => RaftRole::Leader,
                ServerState::Shutdown => RaftRole::Stopped,
            },
            last_log_index: metrics.last_log_index.unwrap_or(0),
            last_applied: index(&applied),
            last_applied_term: applied.map_or(0, |id| id.leader_id.term),
            snapshot_index: index(&metrics.snapshot),
            purged_index: index(&metrics.purged),
            members: Members::from(metrics.membership_config.membership()),
            quorum_age_ms: time_since_quorum_ack(&metrics)
                .map(|age| u64::try_from(age.as_millis()).unwrap_or(u64::MAX)),
            replicated: metrics.replication.iter().flatten().map(|(node, id)| (NodeId(*node), index(id))).collect(),
        }
    }

    /// The membership as of the last applied entry, which the rules may rely on.
    #[must_use]
    pub fn members(&self) -> Members {
        self.core().state.members()
    }

    /// The last applied entry, and the digest of the state after it.
    #[must_use]
    pub fn state_digest(&self) -> (u64, StateDigest) {
        self.core().state.digest()
    }

    /// The digest of the state after entry `index`, if that entry is recent.
    #[must_use]
    pub fn digest_at(&self, index: u64) -> Option<StateDigest> {
        self.core().state.digest_at(index)
    }

    /// Recomputes the state digest from all rows, and returns it with the last applied index. It differs from the
    /// stored digest only if the database is damaged.
    pub async fn recompute_digest(&self) -> Result<(u64, StateDigest), StoreError> {
        let view = self.local_view();
        run_blocking(move || view.live.recompute_digest()).await
    }

    /// Records a checkpoint in the rollback guard. Call it before the cosignature is sent. After an error it must not
    /// be sent.
    pub async fn record_cosigned(&self, size: u64, root: [u8; 32]) -> Result<(), CosignError> {
        let core = Arc::clone(self.core());
        let recorded =
            tokio::task::spawn_blocking(move || core.guard.record_cosigned(size, root, core.state.last_applied()));
        recorded.await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
    }

    /// The checkpoint that this node cosigned last.
    #[must_use]
    pub fn last_cosigned(&self) -> Option<(u64, [u8; 32])> {
        self.core().guard.last_cosigned()
    }

    pub(crate) fn core(&self) -> &Arc<Core> {
        &self.inner.core
    }
}

/// The paths of a node's metadata.
pub(crate) struct Folders {
    log: PathBuf,
    state: PathBuf,
    snapshots: PathBuf,
    guard: PathBuf,
}

impl Folders {
    pub(crate) fn new(config: &MetastoreConfig) -> Self {
        Self {
            log: config.dir.join("raft-log"),
            state: config.dir.join("state"),
            snapshots: config.dir.join("snapshots"),
            guard: config.guard_file.clone(),
        }
    }

    /// Checks the data versions, opens the guard, opens the databases, then checks them against the guard.
    pub(crate) fn open_guard_and_stores(
        &self,
        node: NodeId,
        applier: Arc<dyn Applier>,
    ) -> Result<(Arc<Guard>, StateMachine, LogStore), OpenError> {
        durable::check_or_write_folder_header(&self.log, "raft-log")?;
        durable::check_or_write_folder_header(&self.state, "state")?;
        durable::check_or_write_folder_header(&self.snapshots, "snapshots")?;
        let empty = !self.log.join("db").exists() && !self.state.join("CURRENT").exists();
        let guard = Arc::new(Guard::open(&self.guard, node, empty)?);
        let state = StateMachine::open(&self.state, &self.snapshots, applier)?;
        let log = LogStore::open(&self.log, node, Arc::clone(&guard), Some(state.snapshots().watch_durable_log_id()))?;
        // A snapshot may have been installed just before the log was purged to it: its entries count as logged.
        let last = log.last_log_id().max(state.last_applied());
        guard.check_no_rollback(log.vote()?, last)?;
        if let Some(installed) = state.catch_up_with_snapshot(log.last_purged())? {
            log.truncate_conflicts_with_snapshot(installed)?;
        }
        Ok((guard, state, log))
    }
}

/// Enables elections once the log has an entry of `term` or later. Until then the node knows only the voters from
/// before the restore, and could revive their group.
async fn enable_elections_from_term(raft: Raft, term: u64) {
    let mut metrics = raft.data_metrics();
    if metrics.wait_until(|metrics| metrics.last_log.is_some_and(|last| last.leader_id.term >= term)).await.is_ok() {
        raft.runtime_config().elect(true);
    }
}

/// Calls the fatal hook when Raft ends other than by shutdown, and stops the heartbeats of a leader that has lost its
/// vote.
async fn watch_for_fatal_end_or_lost_vote(core: Arc<Core>) {
    let mut metrics = core.raft.metrics();
    let mut silent = false;
    let reason = loop {
        {
            let metrics = metrics.borrow_and_update();
            // Raft also reports a plain stop if it finds the task that applies entries gone before it learns why.
            if let Err(fatal) = &metrics.running_state {
                break fatal.to_string();
            }
            if time_since_quorum_ack(&metrics).is_some_and(|since| since < core.lease) {
                core.led.record_leader_contact();
            }
            let membership = &metrics.membership_config;
            let voteless = metrics.state == ServerState::Leader
                && *membership.log_id() <= metrics.last_applied
                && membership.voter_ids().all(|voter| voter != core.node.0);
            if voteless != silent {
                silent = voteless;
                core.raft.runtime_config().heartbeat(!silent);
                tracing::info!(silent, "leading without a vote");
            }
        }
        if metrics.changed().await.is_err() {
            break "raft ended without a word".to_owned();
        }
    };
    if !core.is_stopping() {
        (core.on_fatal)(&reason);
    }
}
