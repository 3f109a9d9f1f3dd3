//! Writes snapshots on demand, and removes deleted rows from this node's files.

use std::{sync::Arc, time::Duration};

use openraft::rt::WatchReceiver;
use tokio::time::{Instant, timeout_at};

use super::Metastore;
use crate::store_error::{StoreError, run_blocking};

/// An old snapshot or file that is still on disk after this long is assumed to be in use.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(5);

/// Proof that this node's files no longer hold any row that was deleted up to an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PurgeProof {
    /// The index of that entry.
    pub through: u64,
}

/// Why a node could not yet remove deleted rows from its files.
#[derive(Debug, thiserror::Error)]
pub enum ForgetError {
    /// The state, the snapshot or the purge did not reach the entry before the timeout.
    #[error("{what} did not reach entry {through} in time")]
    TooSlow {
        /// The step that timed out.
        what: &'static str,
        through: u64,
    },
    /// A long read still sees the removed rows.
    #[error("a reader still sees the state from before")]
    ReaderBehind,
    /// A compaction failed, or a reader still has the file open.
    #[error("{} may hold removed rows, and is still on the disk", .0.display())]
    FileStays(std::path::PathBuf),
    /// An older snapshot is still being sent to another node.
    #[error("an older snapshot is still being read")]
    SnapshotInUse,
    /// A snapshot from the leader replaced the state that was compacted.
    #[error("the state was replaced by a snapshot meanwhile")]
    Replaced,
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("raft has stopped: {0}")]
    Stopped(String),
}

impl Metastore {
    /// Writes a snapshot now, and has it signed.
    pub async fn write_signed_snapshot(&self, within: Duration) -> Result<(), ForgetError> {
        self.trigger_and_await_snapshot(Instant::now() + within).await.map(|_| ())
    }

    /// Removes rows deleted up to entry `through`, above all wrapped keys, from this node's files: it compacts the
    /// column family of keys to its bottom level, writes a snapshot, deletes older snapshots, and purges and compacts
    /// the log. It first waits for readers of older rows, and checks that the old files are gone. Run it on each
    /// metadata replica before a disposal is certified. It can be retried.
    pub async fn purge_deleted_rows_through(&self, through: u64, within: Duration) -> Result<PurgeProof, ForgetError> {
        let deadline = Instant::now() + within;
        let behind = |_| ForgetError::TooSlow { what: "the state", through };
        self.wait_applied(through, within).await.map_err(behind)?;
        let compacted = self.local_view();
        let view = compacted.clone();
        let sequence = compacted.live.latest_sequence_number();
        while view.live.has_reader_before(sequence)? {
            if Instant::now() >= deadline {
                return Err(ForgetError::ReaderBehind);
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        let began = Instant::now();
        let old_keys = run_blocking(move || view.live.compact_wrapped_keys()).await?;
        // Extend the deadline: a large catalogue makes the next steps slow too, and a retry would only repeat this
        // work.
        let deadline = deadline + began.elapsed() * 10;
        // Wait before writing the snapshot, which hard-links every SST file in use.
        wait_until_files_removed(old_keys.into_iter().chain(self.core().state.replaced_folders()).collect(), deadline)
            .await?;
        let first = self.trigger_and_await_snapshot(deadline).await?;
        self.purge_log(through, deadline).await?;
        let core = self.core();
        let shared = Arc::clone(core);
        wait_until_files_removed(run_blocking(move || shared.log.compact()).await?, deadline).await?;
        if !Arc::ptr_eq(&compacted.live, &self.local_view().live) {
            return Err(ForgetError::Replaced);
        }
        // An older snapshot that nobody reads may still be in the middle of its removal.
        let deadline = deadline.min(Instant::now() + REMOVAL_TIMEOUT);
        while core.state.snapshots().has_folder_numbered_below(first).map_err(StoreError::from)? {
            if Instant::now() >= deadline {
                return Err(ForgetError::SnapshotInUse);
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        Ok(PurgeProof { through })
    }

    /// Waits for a signed snapshot that starts after this call. Returns the lowest number that such a snapshot has.
    async fn trigger_and_await_snapshot(&self, deadline: Instant) -> Result<u64, ForgetError> {
        let core = self.core();
        let snapshots = core.state.snapshots();
        let through = *self.watch_applied_index().borrow();
        // A snapshot is numbered when its build starts, so a build in progress has a lower number and does not count.
        let first = snapshots.next_number();
        while !snapshots
            .newest_signed()
            .is_some_and(|signed| signed.was_built_here() && signed.snapshot_number() >= first)
        {
            if Instant::now() >= deadline {
                return Err(ForgetError::TooSlow { what: "a snapshot that most voters signed", through });
            }
            // Raft may ignore the trigger while another build is running, so repeat it.
            core.raft.trigger().snapshot().await.map_err(|fatal| ForgetError::Stopped(fatal.to_string()))?;
            let mut metrics = core.raft.data_metrics();
            metrics.borrow_and_update();
            let until = deadline.min(Instant::now() + Duration::from_millis(50));
            // Check again after a change and after a timeout alike.
            let _ = timeout_at(until, metrics.changed()).await;
        }
        Ok(first)
    }

    async fn purge_log(&self, through: u64, deadline: Instant) -> Result<(), ForgetError> {
        let core = self.core();
        let mut metrics = core.raft.data_metrics();
        while metrics.borrow_and_update().purged.is_none_or(|id| id.index < through) {
            if Instant::now() >= deadline {
                return Err(ForgetError::TooSlow { what: "the purge of the log", through });
            }
            // Raft purges no further than the snapshot that it knows of, and it may learn of the new one after we do.
            // An earlier request is lost, so repeat it.
            core.raft.trigger().purge_log(through).await.map_err(|fatal| ForgetError::Stopped(fatal.to_string()))?;
            let until = deadline.min(Instant::now() + Duration::from_millis(50));
            let _ = timeout_at(until, metrics.changed()).await;
        }
        Ok(())
    }
}

/// Waits until none of these files is on the disk.
async fn wait_until_files_removed(files: Vec<std::path::PathBuf>, deadline: Instant) -> Result<(), ForgetError> {
    let deadline = deadline.min(Instant::now() + REMOVAL_TIMEOUT);
    for file in files {
        while file.try_exists().unwrap_or(true) {
            if Instant::now() >= deadline {
                return Err(ForgetError::FileStays(file));
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
    Ok(())
}
