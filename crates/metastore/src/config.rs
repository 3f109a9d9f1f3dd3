//! The configuration of a metastore.

use std::{path::PathBuf, sync::Arc, time::Duration};

use openraft::{SnapshotPolicy, StepDownPolicy};
use strongroom_types::NodeId;

/// Raft's timeouts. The defaults suit districts a few milliseconds apart, on lines that footage fills.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RaftTiming {
    /// Interval of the leader's heartbeats.
    pub heartbeat: Duration,
    pub election_min: Duration,
    /// Also the leader's lease, and the timeout of a vote or a small append.
    pub election_max: Duration,
}

impl Default for RaftTiming {
    fn default() -> Self {
        Self {
            heartbeat: Duration::from_millis(500),
            election_min: Duration::from_millis(1000),
            election_max: Duration::from_millis(2000),
        }
    }
}

/// Called once with the reason when Raft, the log or the state fails permanently. Must not let the node go on serving.
pub type FatalHook = Arc<dyn Fn(&str) + Send + Sync>;

/// Returns the free bytes of the file system that holds the metadata.
pub type FreeBytes = Arc<dyn Fn() -> u64 + Send + Sync>;

/// Configuration of one node's metastore.
#[derive(Clone)]
pub struct MetastoreConfig {
    /// Folder of the databases and snapshots.
    pub dir: PathBuf,
    /// This node, and its Raft id.
    pub node: NodeId,
    /// After a restore, the term in which the new group began. This node takes no part in earlier terms.
    pub first_term: u64,
    /// The rollback guard: a file outside `dir`, and outside whatever is backed up or cloned with it.
    pub guard_file: PathBuf,
    pub timing: RaftTiming,
    /// Entries between snapshots. Some nodes add up to 14 %, so that voters do not all write theirs at once.
    pub snapshot_after: u64,
    /// The log keeps entries younger than this even if a snapshot covers them, so that lagging members can catch up.
    pub log_time_kept: Duration,
    /// Approximate limit on the size of the entries kept for `log_time_kept`.
    pub log_bytes_kept: u64,
    /// When space is low, no extra entries are kept for a lagging member, which gets a snapshot instead. When the disk
    /// is almost full, a sole voter refuses commands.
    pub free_bytes: FreeBytes,
    /// Timeout for committing a command or a membership change, and for applying the log up to a read index.
    pub propose_timeout: Duration,
    /// A command or read is refused after this long without a leader that has a quorum. Well below callers' timeouts,
    /// so that they learn the reason and try another node.
    pub leader_timeout: Duration,
    /// Called on a fatal failure: [`abort_process`], except in tests.
    pub on_fatal: FatalHook,
}

impl MetastoreConfig {
    /// The defaults, for a node with its folder and guard.
    #[must_use]
    pub fn new(dir: impl Into<PathBuf>, node: NodeId, guard_file: impl Into<PathBuf>) -> Self {
        Self {
            dir: dir.into(),
            node,
            first_term: 0,
            guard_file: guard_file.into(),
            timing: RaftTiming::default(),
            snapshot_after: 5000,
            log_time_kept: Duration::from_secs(24 * 3600),
            log_bytes_kept: 1 << 30,
            free_bytes: Arc::new(|| u64::MAX),
            propose_timeout: Duration::from_secs(15),
            leader_timeout: Duration::from_secs(5),
            on_fatal: Arc::new(abort_process),
        }
    }

    /// The defaults that remain bound queues or batches, or set what only openraft's own transports and tools read.
    pub(crate) fn to_raft_config(&self) -> Result<openraft::Config, String> {
        let later = self.snapshot_after / 50 * (self.node.0 % 8);
        let config = openraft::Config {
            cluster_name: "strongroom".to_owned(),
            heartbeat_interval: duration_to_millis(self.timing.heartbeat)?,
            election_timeout_min: duration_to_millis(self.timing.election_min)?,
            election_timeout_max: duration_to_millis(self.timing.election_max)?,
            max_payload_entries: 64,
            snapshot_policy: SnapshotPolicy::LogsSinceLast(self.snapshot_after.saturating_add(later)),
            // Only `purges` purges the log.
            max_in_snapshot_log_to_keep: u64::MAX,
            // When this queue is full, Raft answers no heartbeat. It must outlast the installation of a snapshot.
            state_machine_channel_size: Some(1 << 16),
            // A learner may return empty, and a voter's machine may be set back: see `guard` and `led`.
            allow_log_reversion: Some(true),
            // A leader that restarts waits for an election timeout. If it stood at once, it could depose its successor,
            // and would do so even where `first_term` forbids elections.
            enable_leader_restore: Some(false),
            // `network` has no call for it.
            enable_pre_vote: Some(false),
            // Each read asks a quorum and waits for all that is committed, so no read rests on a clock.
            enable_local_lease_read: Some(false),
            enable_relaxed_read: Some(false),
            // Each round of heartbeats goes to all members, also while entries flow and while no quorum answers.
            heartbeat_min_interval: Some(0),
            quorum_loss_probe_interval: None,
            // A leader that has removed itself first tells the others that this is committed.
            removed_leader_step_down: StepDownPolicy::After(duration_to_millis(self.timing.heartbeat)?),
            ..openraft::Config::default()
        };
        config.validate().map_err(|error| error.to_string())
    }
}

/// Ends the process at once: a node that cannot trust its log or state must neither answer nor write.
pub fn abort_process(reason: &str) {
    tracing::error!(reason, "the metadata of this node has failed; the process aborts");
    std::process::abort();
}

fn duration_to_millis(duration: Duration) -> Result<u64, String> {
    u64::try_from(duration.as_millis()).map_err(|_| format!("{duration:?} is too long for a Raft clock"))
}
