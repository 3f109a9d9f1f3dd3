//! Linearizable reads by read index: get the index from the leader, then wait until this node has applied it.
//!
//! Requests that arrive during a round share the next one: only a round that starts after a request may answer it.

use std::{sync::Arc, time::Duration};

use strongroom_types::{ErrorKind, Message, ToMessage, limits, msg};
use tokio::{
    sync::{mpsc, oneshot},
    time::Instant,
};

use crate::core::{AttemptError, Core, Leader};

/// Why a linearizable read failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, ToMessage)]
pub enum ReadError {
    /// No leader confirmed its quorum.
    #[message("read-no-leader-timeout", milliseconds = waited.as_millis(), detail)]
    NoLeader {
        waited: Duration,
        /// The error of the last attempt.
        detail: Message,
    },
    /// This node did not catch up in time.
    #[message("replica-catch-up-timeout", applied, wanted)]
    Behind {
        applied: u64,
        /// The index that the read needs.
        wanted: u64,
    },
    #[message("read-queue-full")]
    Overloaded,
    #[message("metastore-node-stopped", detail)]
    Stopped { detail: Message },
}

impl ReadError {
    /// How the caller should react.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::NoLeader { .. } | Self::Behind { .. } | Self::Overloaded => ErrorKind::TryAgain,
            Self::Stopped { .. } => ErrorKind::WeAreBroken,
        }
    }
}

/// Timeout of one attempt. It is short, since the request is safe to retry and a peer may hang.
const ATTEMPT: Duration = Duration::from_secs(2);

type Question = oneshot::Sender<Result<u64, ReadError>>;

/// The node that a round gets its read index from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ask {
    /// The leader, wherever it is.
    Leader,
    /// This node, without retries: for peers' requests, which are never forwarded.
    Here,
}

/// The handle for requesting a read index.
pub(crate) struct Reader {
    queue: mpsc::Sender<Question>,
}

impl Reader {
    /// Starts the task that runs the rounds; it ends when this handle is dropped.
    pub(crate) fn start(core: Arc<Core>, whom: Ask) -> Self {
        let (queue, questions) = mpsc::channel(limits::PROPOSER_QUEUE);
        tokio::spawn(serve_read_index_rounds(core, whom, questions));
        Self { queue }
    }

    pub(crate) async fn read_index(&self) -> Result<u64, ReadError> {
        let (question, answer) = oneshot::channel();
        self.queue.try_send(question).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => ReadError::Overloaded,
            mpsc::error::TrySendError::Closed(_) => stopped_error(),
        })?;
        answer.await.unwrap_or_else(|_| Err(stopped_error()))
    }
}

async fn serve_read_index_rounds(core: Arc<Core>, whom: Ask, mut questions: mpsc::Receiver<Question>) {
    while let Some(first) = questions.recv().await {
        let mut round = vec![first];
        while let Ok(another) = questions.try_recv() {
            round.push(another);
        }
        let answer = match whom {
            Ask::Leader => read_index_from_leader(&core).await,
            Ask::Here => read_index_if_leader(&core).await,
        };
        for question in round {
            // The caller may have stopped waiting.
            let _ = question.send(answer.clone());
        }
    }
}

async fn read_index_from_leader(core: &Core) -> Result<u64, ReadError> {
    let started = Instant::now();
    let deadline = started + core.leader_timeout;
    loop {
        let attempt = match core.leader() {
            Leader::Here => core.read_index_as_leader().await,
            Leader::There(node, address) => {
                core.fetch_read_index_from_leader(node, &address, deadline.min(Instant::now() + ATTEMPT)).await
            }
            Leader::Nobody(why) => Err(AttemptError::NotTaken(why)),
        };
        let detail = match attempt {
            Ok(index) => return Ok(index),
            Err(AttemptError::Stopped(detail)) => return Err(ReadError::Stopped { detail }),
            Err(AttemptError::NotTaken(detail) | AttemptError::Unknown(detail)) => detail,
        };
        if Instant::now() >= deadline {
            return Err(ReadError::NoLeader { waited: started.elapsed(), detail });
        }
        core.wait_briefly_for_leader_change(deadline).await;
    }
}

async fn read_index_if_leader(core: &Core) -> Result<u64, ReadError> {
    let no_leader = |detail| ReadError::NoLeader { waited: Duration::ZERO, detail };
    match tokio::time::timeout(core.leader_timeout, core.read_index_as_leader()).await {
        Ok(Ok(index)) => Ok(index),
        Ok(Err(AttemptError::Stopped(detail))) => Err(ReadError::Stopped { detail }),
        Ok(Err(AttemptError::NotTaken(detail) | AttemptError::Unknown(detail))) => Err(no_leader(detail)),
        Err(_) => Err(no_leader(msg!("read-quorum-timeout"))),
    }
}

fn stopped_error() -> ReadError {
    ReadError::Stopped { detail: msg!("node-shutting-down") }
}
