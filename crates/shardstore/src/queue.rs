//! The writer thread's job queue: FIFO, bounded in bytes, taken in groups.

use std::{
    collections::VecDeque,
    sync::{Condvar, Mutex, MutexGuard, PoisonError},
    time::Instant,
};

use tokio::sync::{OwnedSemaphorePermit, oneshot};

use crate::{EraseError, EraseScope, PutError, ShardHeader};

/// A queued put. Its room in the queue is released when it is answered.
pub(crate) struct PutJob {
    pub(crate) header: ShardHeader,
    pub(crate) payload: bytes::Bytes,
    pub(crate) other_content: OtherContent,
    pub(crate) answer: oneshot::Sender<Result<(), PutError>>,
    pub(crate) room: OwnedSemaphorePermit,
}

/// How a put treats different content that is already stored at its address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OtherContent {
    /// The stored content stays, and the put is refused.
    Stays,
    /// The new shard replaces the stored content.
    GivesWay,
}

/// Scopes whose tombstones are to be written.
pub(crate) struct EraseJob {
    pub(crate) scopes: Vec<EraseScope>,
    /// Whether a scope that has a tombstone gets another.
    pub(crate) anew: bool,
    pub(crate) answer: oneshot::Sender<Result<(), EraseError>>,
}

pub(crate) enum Job {
    Put(PutJob),
    Erase(EraseJob),
}

/// The writer's next unit of work.
pub(crate) enum Work {
    Puts(Vec<PutJob>),
    Erase(EraseJob),
    /// Nothing is queued, and it is time to try a write.
    Probe,
}

/// The queue takes no more jobs.
#[derive(Debug)]
pub(crate) struct Closed;

/// Callers bound the queue: a put enters only with a permit from the disk's semaphore.
#[derive(Default)]
pub(crate) struct Queue {
    state: Mutex<State>,
    wake: Condvar,
}

#[derive(Default)]
struct State {
    jobs: VecDeque<Job>,
    closed: bool,
}

impl Queue {
    /// Adds a job, unless the queue is closed.
    pub(crate) fn push(&self, job: Job) -> Result<(), Closed> {
        self.push_all([job])
    }

    /// Adds jobs at once, so that the writer does not begin a group with only the first.
    pub(crate) fn push_all(&self, jobs: impl IntoIterator<Item = Job>) -> Result<(), Closed> {
        let mut state = self.lock();
        if state.closed {
            return Err(Closed);
        }
        state.jobs.extend(jobs);
        drop(state);
        self.wake.notify_one();
        Ok(())
    }

    /// Has tombstones that the disk already holds written again, after all jobs that are queued. Blocks until then.
    pub(crate) fn rewrite_tombstones_and_wait(&self, scopes: Vec<EraseScope>) -> Result<(), EraseError> {
        let closed = || EraseError::Unavailable { why: "the disk is closed".to_owned() };
        let (answer, answered) = oneshot::channel();
        self.push(Job::Erase(EraseJob { scopes, anew: true, answer })).map_err(|Closed| closed())?;
        answered.blocking_recv().map_err(|_| closed())?
    }

    /// Refuses new jobs; queued jobs are still done.
    pub(crate) fn close(&self) {
        self.lock().closed = true;
        self.wake.notify_all();
    }

    /// Refuses new jobs and drops the queued ones. Their callers see a closed answer channel.
    pub(crate) fn close_and_drop_jobs(&self) {
        let mut state = self.lock();
        state.closed = true;
        let jobs = std::mem::take(&mut state.jobs);
        drop(state);
        drop(jobs);
    }

    /// Waits for work: all puts at the front up to about `bytes_max`, or one erase; none when closed and empty.
    pub(crate) fn wait_and_take_next_work(&self, bytes_max: usize, probe_at: Instant) -> Option<Work> {
        let mut state = self.lock();
        loop {
            match state.jobs.pop_front() {
                Some(Job::Erase(job)) => return Some(Work::Erase(job)),
                Some(Job::Put(first)) => return Some(Work::Puts(gather_puts(&mut state.jobs, first, bytes_max))),
                None if state.closed => return None,
                None => {
                    let Some(left) = probe_at.checked_duration_since(Instant::now()) else { return Some(Work::Probe) };
                    state = self.wake.wait_timeout(state, left).unwrap_or_else(PoisonError::into_inner).0;
                }
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn gather_puts(jobs: &mut VecDeque<Job>, first: PutJob, bytes_max: usize) -> Vec<PutJob> {
    let mut bytes = first.payload.len();
    let mut group = vec![first];
    while bytes < bytes_max {
        match jobs.pop_front_if(|job| matches!(job, Job::Put(_))) {
            Some(Job::Put(job)) => {
                bytes += job.payload.len();
                group.push(job);
            }
            Some(Job::Erase(_)) | None => break,
        }
    }
    group
}
