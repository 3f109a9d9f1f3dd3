//! One node's Raft instance and stores, and the two requests that go to the leader: propose and read index.

use std::{
    error::Error,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use openraft::{
    Instant as _, LinearizerOption, ReadPolicy, ServerState,
    errors::{ClientWriteError, LinearizableReadError, RaftError},
    impls::ProgressResponder,
    raft::ClientWriteResult,
    rt::WatchReceiver,
    type_config::alias::OneshotReceiverOf,
};
use strongroom_proto::{
    peer::{ProposeRequest, ReadIndexRequest},
    status,
};
use strongroom_types::{Joint, Message, NodeId, Reason, limits, msg};
use tokio::time::{Instant, sleep, timeout_at};
use tonic::{Code, Request, Status};

use crate::{
    config::{FatalHook, FreeBytes},
    encoding::{self, OpaquesRow},
    guard::Guard,
    led::Led,
    log_store::LogStore,
    network::{self, PeerChannels},
    raft::{Batch, Opaque, PeerNode, Raft, RaftMetrics, TypeConfig, Vote},
    signing::Signing,
    state_machine::StateMachine,
    transfers::Transfers,
};

/// Longest wait between two attempts to reach the leader.
const ASK_AGAIN_AFTER: Duration = Duration::from_millis(50);
/// While the leader waits for a commit, it checks this often that it still has a quorum.
const LOOK_AROUND_AFTER: Duration = Duration::from_millis(250);

/// State shared by the tasks of one node.
pub(crate) struct Core {
    pub(crate) node: NodeId,
    /// See [`crate::MetastoreConfig::first_term`].
    pub(crate) first_term: u64,
    pub(crate) raft: Raft,
    pub(crate) state: StateMachine,
    pub(crate) log: LogStore,
    pub(crate) guard: Arc<Guard>,
    pub(crate) channels: Arc<dyn PeerChannels>,
    pub(crate) transfers: Transfers,
    pub(crate) signing: Arc<Signing>,
    pub(crate) led: Led,
    pub(crate) propose_timeout: Duration,
    pub(crate) leader_timeout: Duration,
    /// A leader without a quorum for this long accepts no more commands: the others may have elected another.
    pub(crate) lease: Duration,
    /// Set while this node is transferring leadership.
    pub(crate) hands_over: AtomicBool,
    /// Until when this node starts no election; see `Core::suspend_elections_after_refusal`.
    pub(crate) abstains_until: Arc<Mutex<Option<Instant>>>,
    pub(crate) stopping: AtomicBool,
    pub(crate) free_bytes: FreeBytes,
    pub(crate) on_fatal: FatalHook,
}

/// A committed entry and the outcomes of its commands.
pub(crate) struct Done {
    pub(crate) log_index: u64,
    pub(crate) outcomes: Vec<Opaque>,
}

/// Why an attempt to propose a batch, or to get a read index, failed.
#[derive(Debug)]
pub(crate) enum AttemptError {
    /// Nothing was proposed, so a retry is safe.
    NotTaken(Message),
    /// The batch may have been proposed, and may still be committed.
    Unknown(Message),
    /// This node's Raft has stopped, and nothing was proposed.
    Stopped(Message),
}

/// A batch that was submitted to openraft.
pub(crate) struct Pending(OneshotReceiverOf<TypeConfig, ClientWriteResult<TypeConfig>>);

/// The leader, as far as this node knows.
pub(crate) enum Leader {
    /// This node.
    Here,
    /// Another node, and its address.
    There(NodeId, String),
    /// No usable leader, and why.
    Nobody(Message),
}

impl Core {
    /// The newest vote that this node has given or follows.
    pub(crate) fn current_vote(&self) -> Vote {
        self.raft.server_metrics().borrow_watched().vote
    }

    pub(crate) fn leader(&self) -> Leader {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        match metrics.current_leader {
            Some(leader) if leader == self.node.0 => {
                // A leader that has lost its vote steps down; see `Metastore::change_voters`.
                let votes = metrics.membership_config.voter_ids().any(|voter| voter == leader);
                if !votes {
                    Leader::Nobody(msg!("leader-no-longer-voter"))
                } else if self.hands_over.load(Ordering::Acquire) {
                    Leader::Nobody(msg!("leader-transferring-leadership"))
                } else if time_since_quorum_ack(&metrics).is_some_and(|since| since > self.lease) {
                    Leader::Nobody(msg!("previous-leader-without-quorum"))
                } else {
                    Leader::Here
                }
            }
            Some(leader) => match metrics.membership_config.membership().get_node(&leader) {
                Some(PeerNode { address }) => Leader::There(NodeId(leader), address.clone()),
                None => Leader::Nobody(msg!("leader-not-member")),
            },
            None => Leader::Nobody(msg!("cluster-has-no-leader")),
        }
    }

    /// Returns once this leader has been without a quorum for `leader_timeout`.
    async fn wait_until_without_quorum(&self) {
        let metrics = self.raft.metrics();
        while time_since_quorum_ack(&metrics.borrow_watched()).is_none_or(|since| since < self.leader_timeout) {
            sleep(LOOK_AROUND_AFTER).await;
        }
    }

    /// Waits briefly for a possible change of leader.
    pub(crate) async fn wait_briefly_for_leader_change(&self, deadline: Instant) {
        let mut metrics = self.raft.server_metrics();
        let before = metrics.borrow_watched().current_leader;
        let until = deadline.min(Instant::now() + ASK_AGAIN_AFTER);
        // The caller retries after a change and after a timeout alike.
        let _ = timeout_at(until, metrics.wait_until(|metrics| metrics.current_leader != before)).await;
    }

    /// Hands a batch to this node's Raft. Batches are appended in the order in which this is called.
    pub(crate) async fn submit_batch(&self, commands: Vec<Opaque>) -> Result<Pending, AttemptError> {
        // Raft's queue stays open for a moment after Raft has failed, and would take a batch only to drop it.
        if let Err(fatal) = self.raft.metrics().borrow_watched().running_state.clone() {
            return Err(AttemptError::Stopped(Message::english_prose(fatal)));
        }
        if !matches!(self.leader(), Leader::Here) {
            return Err(AttemptError::NotTaken(msg!("node-not-leader")));
        }
        if self.is_sole_voter_out_of_space() {
            return Err(AttemptError::NotTaken(msg!("metadata-disk-full")));
        }
        let (responder, answer) = ProgressResponder::complete_only();
        let submitted = self.raft.client_write_ff(Batch::new(commands), Some(responder)).await;
        submitted.map(|()| Pending(answer)).map_err(|fatal| AttemptError::Stopped(Message::english_prose(fatal)))
    }

    /// Whether this is the only voter and it has no room for an entry. A sole voter waits for room. One of several
    /// stops when it cannot write, and the others go on without it.
    fn is_sole_voter_out_of_space(&self) -> bool {
        let metrics = self.raft.server_metrics();
        let is_alone = metrics.borrow_watched().membership_config.voter_ids().count() == 1;
        is_alone && (self.free_bytes)() < limits::METADATA_ROOM_FOR_ENTRIES
    }

    /// Waits for a batch to be applied.
    pub(crate) async fn wait_for_batch_applied(
        &self,
        pending: Pending,
        deadline: Instant,
    ) -> Result<Done, AttemptError> {
        let answer = tokio::select! {
            answer = timeout_at(deadline, pending.0) => answer,
            () = self.wait_until_without_quorum() => return Err(AttemptError::Unknown(msg!("leader-without-quorum"))),
        };
        match answer {
            Ok(Ok(Ok(written))) => Ok(Done { log_index: written.log_id.index, outcomes: written.data.0 }),
            Ok(Ok(Err(ClientWriteError::ForwardToLeader(_)))) => Err(AttemptError::NotTaken(msg!("node-not-leader"))),
            // An entry that is cut from this log may survive in another, and still be committed.
            Ok(Ok(Err(ClientWriteError::LogEntryDiscarded(_)))) => Err(AttemptError::Unknown(msg!("node-not-leader"))),
            Ok(Ok(Err(error))) => Err(AttemptError::Unknown(Message::english_prose(error))),
            Ok(Err(_)) => Err(AttemptError::Unknown(msg!("raft-stopped"))),
            Err(_) => Err(AttemptError::Unknown(msg!("command-commit-timeout"))),
        }
    }

    /// Sends a batch to the leader and waits for its outcomes.
    pub(crate) async fn forward_to_leader(
        &self,
        leader: NodeId,
        address: &str,
        commands: Vec<Opaque>,
        deadline: Instant,
    ) -> Result<Done, AttemptError> {
        let mut client = network::meta_service_client(&*self.channels, leader, address)
            .map_err(|error| AttemptError::NotTaken(Message::english_prose(error)))?;
        let count = commands.len();
        let batch_cbor = Bytes::from(encoding::to_bytes(&OpaquesRow { items: commands }));
        let mut request = Request::new(ProposeRequest { batch_cbor });
        request.set_timeout(deadline.saturating_duration_since(Instant::now()));
        let answer = match timeout_at(deadline, client.propose(request)).await {
            Err(_) => return Err(AttemptError::Unknown(msg!("leader-response-timeout", leader))),
            Ok(Err(status)) if was_certainly_not_proposed(&status) => {
                return Err(AttemptError::NotTaken(status::to_refusal(&status).message));
            }
            Ok(Err(status)) => {
                return Err(AttemptError::Unknown(
                    Joint::Colon.join([Message::text(leader), status::to_refusal(&status).message]),
                ));
            }
            Ok(Ok(answer)) => answer.into_inner(),
        };
        self.refuse_other_history(leader, answer.log_index, answer.term).map_err(AttemptError::Unknown)?;
        let row = encoding::from_bytes::<OpaquesRow>("the outcomes of a batch", &answer.outcomes_cbor);
        let outcomes = row.map_err(|error| AttemptError::Unknown(Message::english_prose(error)))?.items;
        if outcomes.len() == count {
            Ok(Done { log_index: answer.log_index, outcomes })
        } else {
            Err(AttemptError::Unknown(msg!(
                "leader-outcome-count-mismatch",
                leader,
                outcomes = outcomes.len(),
                commands = count
            )))
        }
    }

    /// The read index, if a quorum confirms that this node is the leader. It is never before the first entry of this
    /// term, so it covers all that earlier leaders acknowledged, including this node before a restart.
    pub(crate) async fn read_index_as_leader(&self) -> Result<u64, AttemptError> {
        // The quorum check sends heartbeats, which would keep the others from electing a new leader.
        if self.hands_over.load(Ordering::Acquire) {
            return Err(AttemptError::NotTaken(msg!("leader-transferring-leadership")));
        }
        // The wait is short, so that a peer learns the reason before its own attempt times out.
        let by_quorum = LinearizerOption::from(ReadPolicy::ReadIndex).with_wait_timeout(self.lease / 2);
        match self.raft.get_read_log_id(by_quorum).await {
            Ok((read, _)) => Ok(read.index()),
            Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(_))) => {
                Err(AttemptError::NotTaken(msg!("node-not-leader")))
            }
            Err(RaftError::APIError(LinearizableReadError::QuorumNotEnough(_))) => {
                Err(AttemptError::NotTaken(msg!("leader-without-quorum")))
            }
            Err(RaftError::Fatal(fatal)) => Err(AttemptError::Stopped(Message::english_prose(fatal))),
        }
    }

    /// Asks the leader for the index that a read must wait for.
    pub(crate) async fn fetch_read_index_from_leader(
        &self,
        leader: NodeId,
        address: &str,
        deadline: Instant,
    ) -> Result<u64, AttemptError> {
        // The request changes nothing, so every failure can be retried.
        let mut client = network::meta_service_client(&*self.channels, leader, address)
            .map_err(|error| AttemptError::NotTaken(Message::english_prose(error)))?;
        let mut request = Request::new(ReadIndexRequest {});
        request.set_timeout(deadline.saturating_duration_since(Instant::now()));
        let answer = match timeout_at(deadline, client.read_index(request)).await {
            Ok(Ok(answer)) => answer.into_inner(),
            Ok(Err(status)) => return Err(AttemptError::NotTaken(status::to_refusal(&status).message)),
            Err(_) => return Err(AttemptError::NotTaken(msg!("leader-response-timeout", leader))),
        };
        self.refuse_other_history(leader, answer.log_index, answer.term).map_err(AttemptError::NotTaken)?;
        Ok(answer.log_index)
    }

    /// Refuses to wait for the leader's entry if this node has applied another in its place. A node that missed a restore
    /// has passed the index already, in the history that was given up, and would answer from that.
    fn refuse_other_history(&self, leader: NodeId, log_index: u64, term: u64) -> Result<(), Message> {
        match self.state.last_applied() {
            Some(applied) if applied.index >= log_index && applied.leader_id.term < term => {
                Err(msg!("replica-has-other-history", leader))
            }
            Some(_) | None => Ok(()),
        }
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Acquire)
    }
}

/// Time since a quorum last acknowledged this node as its leader; `None` if it does not lead, or none has yet.
pub(crate) fn time_since_quorum_ack(metrics: &RaftMetrics) -> Option<Duration> {
    let is_own_quorum = metrics.state == ServerState::Leader && metrics.membership_config.voter_ids().eq([metrics.id]);
    if is_own_quorum { Some(Duration::ZERO) } else { metrics.last_quorum_acked.map(|acked| acked.elapsed()) }
}

/// Whether a failed call certainly proposed nothing: it never reached the handler, or the peer says so.
fn was_certainly_not_proposed(failure: &Status) -> bool {
    let refused_before_the_handler =
        matches!(failure.code(), Code::Unauthenticated | Code::PermissionDenied | Code::Unimplemented);
    let said_so = !failure.details().is_empty() && status::to_refusal(failure).reason == Reason::NoLeader;
    refused_before_the_handler || said_so || is_connect_error(failure)
}

fn is_connect_error(failure: &Status) -> bool {
    let mut cause: Option<&(dyn Error + 'static)> = failure.source();
    while let Some(error) = cause {
        if error.is::<tonic::ConnectError>() {
            return true;
        }
        cause = error.source();
    }
    false
}
