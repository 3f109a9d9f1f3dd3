//! Batches proposed commands into few log entries.
//!
//! Each entry costs an fsync on every replica, so one task collects queued commands into a batch and
//! keeps a few batches in flight. Batches that other nodes forward to the leader join the same queue and share its
//! entries; they are never forwarded again. Each command is answered by its deadline. A command with an unknown outcome
//! is never proposed twice: it gets [`ProposeError::Unknown`], and the caller retries with the same idempotency key.
//! Only a batch that certainly reached no log is retried here.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use strongroom_types::{ErrorKind, Message, ToMessage, limits, msg};
use tokio::{
    sync::{
        Semaphore,
        mpsc::{self, error::TrySendError},
        oneshot,
    },
    time::{Instant, timeout_at},
};

use crate::{
    core::{AttemptError, Core, Done, Leader, Pending},
    raft::Opaque,
};

/// Batches in flight to a remote leader. The leader itself has one entry in flight at a time, and commands that arrive
/// meanwhile share the next: an entry costs every replica an fsync, two calls and four thread switches.
const BATCHES_IN_FLIGHT: u32 = 2;

/// A command that is committed and applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    /// Index of its entry.
    pub log_index: u64,
    pub outcome: Bytes,
}

/// Why there is no outcome.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, ToMessage)]
pub enum ProposeError {
    /// The command is larger than an entry.
    #[message("command-too-large", bytes, max)]
    TooLarge { bytes: usize, max: usize },
    /// The command timed out in the queue; it was not proposed.
    #[message("command-queue-full")]
    Overloaded,
    /// No leader accepted the command in time; it was not proposed.
    #[message("command-no-leader-timeout", milliseconds = waited.as_millis(), detail)]
    NoLeader {
        waited: Duration,
        /// The error of the last attempt.
        detail: Message,
    },
    /// The command may have been committed, or may still be. Retry with the same idempotency key.
    #[message("command-outcome-unknown", detail)]
    Unknown {
        /// Why the outcome is unknown.
        detail: Message,
    },
    /// This node's Raft has stopped; the command was not proposed.
    #[message("metastore-node-stopped", detail)]
    Stopped { detail: Message },
}

impl ProposeError {
    /// How the caller should react.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::TooLarge { .. } => ErrorKind::FixYourRequest,
            Self::Overloaded | Self::NoLeader { .. } | Self::Unknown { .. } => ErrorKind::TryAgain,
            Self::Stopped { .. } => ErrorKind::WeAreBroken,
        }
    }
}

/// Commands that go into one entry together, and the channel for their outcomes.
struct Waiting {
    commands: Vec<Opaque>,
    deadline: Instant,
    origin: Origin,
    answer: oneshot::Sender<Result<Done, ProposeError>>,
}

/// The source of commands, which decides whether they may be forwarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Origin {
    /// This node: forwarded to the leader if necessary.
    Own,
    /// A peer that took this node for the leader: never forwarded.
    Peer,
}

impl Waiting {
    fn size_bytes(&self) -> usize {
        self.commands.iter().map(|command| command.0.len()).sum()
    }
}

/// The handle for proposing commands.
pub(crate) struct Proposer {
    queue: mpsc::Sender<Waiting>,
    timeout: Duration,
}

impl Proposer {
    /// Starts the batching task, which ends when this handle is dropped.
    pub(crate) fn start(core: Arc<Core>) -> Self {
        let (queue, waiting) = mpsc::channel(limits::PROPOSER_QUEUE);
        let timeout = core.propose_timeout;
        tokio::spawn(run_batching_loop(core, waiting));
        Self { queue, timeout }
    }

    /// Puts the commands into one entry, in this order.
    pub(crate) async fn propose(&self, commands: Vec<Bytes>) -> Result<Vec<Committed>, ProposeError> {
        let count = commands.len();
        let bytes = commands.iter().map(Bytes::len).sum();
        if bytes > limits::BATCH_BYTES_MAX {
            return Err(ProposeError::TooLarge { bytes, max: limits::BATCH_BYTES_MAX });
        }
        let done = self.enqueue_and_wait(commands.into_iter().map(Opaque).collect(), Origin::Own).await?;
        let committed = |outcome: Opaque| Committed { log_index: done.log_index, outcome: outcome.0 };
        let committed: Vec<_> = done.outcomes.into_iter().map(committed).collect();
        let lost = || ProposeError::Unknown { detail: msg!("raft-entry-outcome-missing") };
        (committed.len() == count).then_some(committed).ok_or_else(lost)
    }

    /// Proposes a peer's batch on this node, without forwarding it. The caller has checked its size.
    pub(crate) async fn propose_peer_batch(&self, commands: Vec<Opaque>) -> Result<Done, ProposeError> {
        self.enqueue_and_wait(commands, Origin::Peer).await
    }

    async fn enqueue_and_wait(&self, commands: Vec<Opaque>, origin: Origin) -> Result<Done, ProposeError> {
        let deadline = Instant::now() + self.timeout;
        let (answer, outcome) = oneshot::channel();
        let waiting = Waiting { commands, deadline, origin, answer };
        // Try without waiting first, so that commands enter the queue in the order in which they were first polled.
        match self.queue.try_send(waiting) {
            Ok(()) => {}
            Err(TrySendError::Closed(_)) => return Err(stopped_error()),
            Err(TrySendError::Full(waiting)) => match timeout_at(deadline, self.queue.send(waiting)).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) => return Err(stopped_error()),
                Err(_) => return Err(ProposeError::Overloaded),
            },
        }
        // The batching task answers by the deadline. If it has ended, the batch may or may not have been proposed.
        outcome.await.unwrap_or_else(|_| Err(ProposeError::Unknown { detail: msg!("node-stopped-during-command") }))
    }
}

/// Whenever another batch may be in flight, fills one from the queue and submits it.
async fn run_batching_loop(core: Arc<Core>, mut waiting: mpsc::Receiver<Waiting>) {
    let in_flight = Arc::new(Semaphore::new(usize::try_from(BATCHES_IN_FLIGHT).expect("a few")));
    let mut held_over = None;
    loop {
        // Wait for a permit before filling the batch, so that commands that arrive meanwhile share its fsync.
        let Ok(mut permit) = Arc::clone(&in_flight).acquire_owned().await else { return };
        let first = match held_over.take() {
            Some(first) => first,
            None => match waiting.recv().await {
                Some(first) => first,
                None => return,
            },
        };
        if matches!(core.leader(), Leader::Here) {
            // The leader takes all permits, and so has one entry in flight.
            let Ok(others) = Arc::clone(&in_flight).acquire_many_owned(BATCHES_IN_FLIGHT - 1).await else { return };
            permit.merge(others);
        }
        let mut batch = fill_batch(first, &mut waiting, &mut held_over);
        let leads = matches!(core.leader(), Leader::Here);
        if !leads {
            batch = refuse_peers_and_keep_own(batch);
        }
        let Some(earliest) = batch.iter().map(|waiting| waiting.deadline).min() else { continue };
        // Submit to Raft here and not in the spawned task, so that entries keep the order of the queue.
        let begun = if leads { Some(core.submit_batch(commands_of(&batch)).await) } else { None };
        let core = Arc::clone(&core);
        tokio::spawn(async move {
            await_batch_and_answer_callers(&core, batch, begun, earliest).await;
            drop(permit);
        });
    }
}

/// Builds a batch that begins with `first`. Commands past their deadline are refused; the first that do not fit go to
/// `held_over`.
fn fill_batch(first: Waiting, waiting: &mut mpsc::Receiver<Waiting>, held_over: &mut Option<Waiting>) -> Vec<Waiting> {
    let now = Instant::now();
    let mut batch = Vec::new();
    let mut commands = 0;
    let mut bytes = 0;
    let mut next = Some(first);
    while let Some(candidate) = next {
        let more_commands = candidate.commands.len();
        let more_bytes = candidate.size_bytes();
        let fits =
            commands + more_commands <= limits::BATCH_COMMANDS_MAX && bytes + more_bytes <= limits::BATCH_BYTES_MAX;
        if candidate.deadline <= now {
            // The caller may have stopped waiting, which is fine.
            let _ = candidate.answer.send(Err(ProposeError::Overloaded));
        } else if !batch.is_empty() && !fits {
            *held_over = Some(candidate);
            break;
        } else {
            commands += more_commands;
            bytes += more_bytes;
            batch.push(candidate);
        }
        next = if commands < limits::BATCH_COMMANDS_MAX { waiting.try_recv().ok() } else { None };
    }
    batch
}

/// Completes a batch. If the local Raft did not accept it, this node's own commands are retried at the leader.
async fn await_batch_and_answer_callers(
    core: &Core,
    mut batch: Vec<Waiting>,
    begun: Option<Result<Pending, AttemptError>>,
    deadline: Instant,
) {
    if let Some(begun) = begun {
        let attempt = match begun {
            Ok(pending) => core.wait_for_batch_applied(pending, deadline).await,
            Err(error) => Err(error),
        };
        match attempt {
            Ok(done) => return answer_callers(batch, Ok(done)),
            Err(AttemptError::Unknown(detail)) => return answer_callers(batch, Err(ProposeError::Unknown { detail })),
            Err(AttemptError::Stopped(detail)) => return answer_callers(batch, Err(ProposeError::Stopped { detail })),
            Err(AttemptError::NotTaken(_)) => batch = refuse_peers_and_keep_own(batch),
        }
    }
    if !batch.is_empty() {
        let placed = propose_at_leader(core, commands_of(&batch), deadline).await;
        answer_callers(batch, placed);
    }
}

/// Refuses the peers' commands, which only a leader may propose. Returns this node's own commands.
fn refuse_peers_and_keep_own(batch: Vec<Waiting>) -> Vec<Waiting> {
    let (peers, own) = batch.into_iter().partition(|waiting| waiting.origin == Origin::Peer);
    let detail = msg!("node-not-leader");
    answer_callers(peers, Err(ProposeError::NoLeader { waited: Duration::ZERO, detail }));
    own
}

/// Proposes the batch at the current leader, retrying until `leader_timeout` or the deadline.
async fn propose_at_leader(core: &Core, commands: Vec<Opaque>, deadline: Instant) -> Result<Done, ProposeError> {
    let started = Instant::now();
    let patience = deadline.min(started + core.leader_timeout);
    loop {
        let attempt = match core.leader() {
            Leader::Here => match core.submit_batch(commands.clone()).await {
                Ok(pending) => core.wait_for_batch_applied(pending, deadline).await,
                Err(error) => Err(error),
            },
            Leader::There(node, address) => core.forward_to_leader(node, &address, commands.clone(), deadline).await,
            Leader::Nobody(why) => Err(AttemptError::NotTaken(why)),
        };
        let detail = match attempt {
            Ok(done) => return Ok(done),
            // The batch may be in the log already, so another attempt could apply its commands twice.
            Err(AttemptError::Unknown(detail)) => return Err(ProposeError::Unknown { detail }),
            Err(AttemptError::Stopped(detail)) => return Err(ProposeError::Stopped { detail }),
            Err(AttemptError::NotTaken(detail)) => detail,
        };
        if Instant::now() >= patience {
            return Err(ProposeError::NoLeader { waited: started.elapsed(), detail });
        }
        core.wait_briefly_for_leader_change(patience).await;
    }
}

fn answer_callers(batch: Vec<Waiting>, placed: Result<Done, ProposeError>) {
    match placed {
        Ok(Done { log_index, outcomes }) => {
            let mut outcomes = outcomes.into_iter();
            for waiting in batch {
                let outcomes = outcomes.by_ref().take(waiting.commands.len()).collect();
                let _ = waiting.answer.send(Ok(Done { log_index, outcomes }));
            }
        }
        Err(error) => {
            for waiting in batch {
                let _ = waiting.answer.send(Err(error.clone()));
            }
        }
    }
}

fn commands_of(batch: &[Waiting]) -> Vec<Opaque> {
    batch.iter().flat_map(|waiting| waiting.commands.iter().cloned()).collect()
}

fn stopped_error() -> ProposeError {
    ProposeError::Stopped { detail: msg!("node-shutting-down") }
}
