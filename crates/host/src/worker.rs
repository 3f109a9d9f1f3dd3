//! Runs our own parsers in confined child processes, under limits of time and memory that the kernel enforces.
//!
//! A **worker** is this program, started again for one [`Parser`]. It has one socket to its parent, over which it gets the
//! bytes of one file after another. So it needs no key and no file, and nothing is written to a disk for it.
//!
//! Only [`serve_or_enable_processes`] can turn a program into a worker. A program that does not call it, such as a test or a
//! fuzzer, has threads for workers: they speak the same protocol, and have no limit of memory or processor time.

mod channel;
mod confine;
mod process;

use std::io;
use std::os::unix::net::UnixStream;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use strongroom_types::{Message, msg};

pub use channel::Channel;
use process::Process;

/// The kernel counts the processor time of a process, and not that of a job. So a worker gets this much more than one job
/// may take, and is replaced once its jobs have lasted so long.
const REUSE_SECONDS: u64 = 2;
/// A caller waits so many times the limit of processor time, so that a busy machine does not stop a good job.
const PATIENCE_FACTOR: u64 = 30;

static HAS_PROCESSES: AtomicBool = AtomicBool::new(false);

/// A parser with its limits and its workers.
pub struct Parser {
    name: &'static str,
    limits: Limits,
    serve_job: ServeJob,
    pool: Mutex<Pool>,
    job_ended: Condvar,
}

struct Pool {
    idle: Vec<Worker>,
    jobs: usize,
}

/// Counts a job for as long as it exists.
struct Job<'a>(&'a Parser);

/// The worker's side of one job.
pub type ServeJob = fn(&mut Channel) -> io::Result<()>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Of one job.
    pub processor_seconds: u64,
    pub memory_mib: u64,
    /// Further jobs wait.
    pub jobs_at_once: usize,
    /// Whether a worker stays for later jobs.
    pub keeps_workers: bool,
}

/// Why a job has no result.
#[derive(Debug)]
pub enum Stopped {
    OverLimit(Limits),
    Panicked,
    NotStarted(io::Error),
}

struct Worker {
    channel: Channel,
    /// None for a thread, which ends with its channel.
    process: Option<Process>,
    /// How long its jobs have lasted, which is no less than their processor time.
    used: Duration,
}

/// The first act of a program. If it was started as the worker of one of these parsers, it serves that one and never returns.
/// Otherwise its workers are processes from now on.
pub fn serve_or_enable_processes(parsers: &[&Parser]) {
    if let Some(name) = process::own_parser_name() {
        process::serve_and_exit(parsers.iter().copied().find(|parser| name == parser.name));
    }
    HAS_PROCESSES.store(true, Ordering::Relaxed);
}

impl Parser {
    #[must_use]
    pub const fn new(name: &'static str, limits: Limits, serve_job: ServeJob) -> Self {
        Self {
            name,
            limits,
            serve_job,
            pool: Mutex::new(Pool { idle: Vec::new(), jobs: 0 }),
            job_ended: Condvar::new(),
        }
    }

    /// Has a worker do one job, of which `talk` is the caller's side. It blocks.
    pub fn run_job<T>(&self, talk: impl FnOnce(&mut Channel) -> io::Result<T>) -> Result<T, Stopped> {
        self.run_on_any_worker(talk).inspect_err(|stopped| {
            tracing::warn!(parser = self.name, error = ?stopped, "a file was not read");
        })
    }

    fn run_on_any_worker<T>(&self, talk: impl FnOnce(&mut Channel) -> io::Result<T>) -> Result<T, Stopped> {
        let _job = self.wait_for_turn();
        let mut worker =
            self.take_idle_worker().map_or_else(|| self.start_worker(), Ok).map_err(Stopped::NotStarted)?;
        let began = Instant::now();
        worker.channel.reset_waited_time();
        let answer = match talk(&mut worker.channel) {
            Ok(answer) => answer,
            Err(_) => return Err(worker.process.map_or(Stopped::Panicked, |process| process.stop(self.limits))),
        };
        worker.used += began.elapsed();
        if self.limits.keeps_workers && worker.used < Duration::from_secs(REUSE_SECONDS) {
            self.lock_pool().idle.push(worker);
        }
        Ok(answer)
    }

    fn wait_for_turn(&self) -> Job<'_> {
        let pool = self.job_ended.wait_while(self.lock_pool(), |pool| pool.jobs >= self.limits.jobs_at_once);
        pool.unwrap_or_else(PoisonError::into_inner).jobs += 1;
        Job(self)
    }

    /// A worker that somebody has killed meanwhile must not cost a file its result.
    fn take_idle_worker(&self) -> Option<Worker> {
        let mut pool = self.lock_pool();
        std::iter::from_fn(|| pool.idle.pop()).find_map(|mut worker| {
            let is_alive = worker.process.as_mut().is_none_or(Process::is_running);
            is_alive.then_some(worker)
        })
    }

    fn start_worker(&self) -> io::Result<Worker> {
        let (ours, theirs) = UnixStream::pair()?;
        let patience = Duration::from_secs(PATIENCE_FACTOR * self.limits.processor_seconds);
        let channel = Channel::new(ours, self.limits, Some(patience))?;
        let process = if HAS_PROCESSES.load(Ordering::Relaxed) {
            Some(Process::start(self.name, theirs)?)
        } else {
            let mut channel = Channel::new(theirs, self.limits, None)?;
            let serve_job = self.serve_job;
            std::thread::Builder::new().spawn(move || channel.serve_until_closed(serve_job))?;
            None
        };
        Ok(Worker { channel, process, used: Duration::ZERO })
    }

    fn lock_pool(&self) -> MutexGuard<'_, Pool> {
        self.pool.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Job<'_> {
    fn drop(&mut self) {
        self.0.lock_pool().jobs -= 1;
        self.0.job_ended.notify_one();
    }
}

impl Stopped {
    /// The cause, for people.
    #[must_use]
    pub fn cause(&self) -> Message {
        match self {
            Self::OverLimit(limits) => {
                msg!("reader-over-limit", seconds = limits.processor_seconds, mib = limits.memory_mib)
            }
            Self::Panicked => msg!("reader-failed"),
            Self::NotStarted(error) => msg!("reader-not-started", error = error.to_string()),
        }
    }

    /// What people can do if the machine is at fault, and not the file.
    #[must_use]
    pub fn machine_remedy(&self) -> Option<Message> {
        matches!(self, Self::NotStarted(_)).then(|| msg!("hint-reader-not-started"))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;

    use super::*;

    #[test]
    fn jobs_beyond_the_limit_wait() {
        let limits = Limits { processor_seconds: 1, memory_mib: 1, jobs_at_once: 2, keeps_workers: true };
        let parser = Parser::new("echo", limits, |caller| caller.receive_bytes().and_then(|it| caller.send_bytes(&it)));
        let [running, most] = [AtomicUsize::new(0), AtomicUsize::new(0)];
        let talk = |worker: &mut Channel| {
            most.fetch_max(running.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
            std::thread::sleep(Duration::from_millis(10));
            running.fetch_sub(1, Ordering::SeqCst);
            worker.send_bytes(b"film").and_then(|()| worker.receive_bytes())
        };
        std::thread::scope(|threads| {
            for _ in 0..20 {
                threads.spawn(|| assert_eq!(parser.run_job(talk).unwrap(), b"film"));
            }
        });
        assert!(most.into_inner() <= 2);
    }
}
