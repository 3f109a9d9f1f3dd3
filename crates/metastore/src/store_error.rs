//! Errors of the log, the state and snapshots. Any of these that is returned to Raft stops the node.

use std::{io, path::PathBuf};

use strongroom_types::rows::RowError;

use crate::{
    durable::{FileError, FormatError},
    encoding::EncodingError,
};

/// A failure of the log, the state or a snapshot.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("could not {act}: {source}")]
    Database {
        /// The operation that failed.
        act: &'static str,
        source: rocksdb::Error,
    },
    /// The state's files are corrupt.
    #[error(
        "the state in {} is damaged: {source}; keep this folder elsewhere and start again without it: the state is made \
         anew from the snapshot and the log",
        path.display()
    )]
    StateDamaged { path: PathBuf, source: rocksdb::Error },
    /// The log's files are corrupt. The remainder is unusable, since an acknowledged vote or entry may be missing.
    #[error(
        "the log in {} is damaged: {source}; what this node has promised is not known any more; {}",
        path.display(),
        WHEN_LOST
    )]
    LogDamaged { path: PathBuf, source: rocksdb::Error },
    /// The log ends, or is damaged, before a write that was synced.
    #[error(
        "the log in {} is damaged: {found} of its {synced} synced writes can be read; what this node has promised is not \
         known any more; {}",
        path.display(),
        WHEN_LOST
    )]
    LogShort {
        path: PathBuf,
        /// Writes before the damage.
        found: u64,
        /// Lower bound on the writes that were synced.
        synced: u64,
    },
    #[error(transparent)]
    File(#[from] FileError),
    /// A folder of another version.
    #[error(transparent)]
    Format(#[from] FormatError),
    #[error(transparent)]
    Encoding(#[from] EncodingError),
    #[error("column family {0} is missing")]
    ColumnFamily(&'static str),
    /// The log has a gap, or an entry under the wrong index.
    #[error("the log is damaged: after entry {expected} was expected, found {found}")]
    LogGap { expected: u64, found: u64 },
    /// Entries would be purged that no durable snapshot holds.
    #[error("could not purge the log to {asked}: the durable snapshot ends at {durable}")]
    PurgeBeyondSnapshot {
        /// Where the purge would end.
        asked: String,
        /// Where the snapshot ends.
        durable: String,
    },
    /// An entry could not be applied.
    #[error("could not apply entry {index}: {source}")]
    Apply { index: u64, source: RowError },
    /// The rules returned more or fewer outcomes than there were commands.
    #[error("entry {index} has {commands} commands, but {outcomes} outcomes were given")]
    OutcomeCount { index: u64, commands: usize, outcomes: usize },
    /// A file of a snapshot is not what its manifest says.
    #[error("snapshot file {} is corrupt: {detail}", path.display())]
    SnapshotFile {
        path: PathBuf,
        /// How the file differs.
        detail: String,
    },
    /// The database in a snapshot does not match its manifest.
    #[error("the snapshot {snapshot_id} does not hold the state that its manifest names")]
    SnapshotState { snapshot_id: String },
    /// A row in the wrong column family, where no lookup would find it.
    #[error("the snapshot has a row among its {column} that does not belong there")]
    Misplaced { column: &'static str },
    /// The state is behind the purged log, and no snapshot fills the gap.
    #[error(
        "the state stands at {applied} and the log begins after {purged}, but no snapshot covers what is between; \
         {}",
        WHEN_LOST
    )]
    StateLost {
        /// Last entry in the state.
        applied: String,
        /// Last entry purged from the log.
        purged: String,
    },
    /// The log belongs to another node.
    #[error("this is the log of node n{found}, not of n{expected}")]
    OtherNode {
        /// The node that the log belongs to.
        found: u64,
        /// The node that opens it.
        expected: u64,
    },
    /// The pointer to the live state is missing or invalid.
    #[error("{} does not name a state folder", path.display())]
    Pointer { path: PathBuf },
    /// Another process has the databases open.
    #[error("another process has this metadata open")]
    InUse,
    /// The log does not end at the entry that a new group is to continue from.
    #[error("the log ends with entry {found}, and not with {expected}: the node has run since the plan was made")]
    NotAtEnd {
        /// The last index according to the plan.
        expected: u64,
        /// The log's last index.
        found: u64,
    },
    #[error("a storage task died: {0}")]
    TaskDied(String),
}

/// The form in which Raft takes an error of its stores.
impl From<StoreError> for io::Error {
    fn from(error: StoreError) -> Self {
        Self::other(error)
    }
}

/// Whether the error is corruption, rather than a failure to access the files.
pub(crate) fn is_corruption(error: &rocksdb::Error) -> bool {
    error.kind() == rocksdb::ErrorKind::Corruption
}

/// Adds the failed operation to a RocksDB error.
pub(crate) trait Tried<T> {
    fn tried(self, act: &'static str) -> Result<T, StoreError>;
}

impl<T> Tried<T> for Result<T, rocksdb::Error> {
    fn tried(self, act: &'static str) -> Result<T, StoreError> {
        self.map_err(|source| StoreError::Database { act, source })
    }
}

/// Runs file and database work on a blocking thread.
pub(crate) async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
) -> Result<T, StoreError> {
    match tokio::task::spawn_blocking(work).await {
        Ok(result) => result,
        Err(error) => Err(StoreError::TaskDied(error.to_string())),
    }
}

/// Advice for a node whose metadata is lost or behind. The node cannot know whether the others still have theirs.
pub(crate) const WHEN_LOST: &str = "delete nothing yet. Check that the paths in node.toml are right, and that their disks are mounted. \
    If so, and the cluster serves without this node, first replace it if it votes (`strongroom cluster voter replace`). \
    Once it has no vote, move its metadata and its guard file away and start it: it returns as a learner with its disks. \
    If the other nodes have lost theirs too, keep keys and disks, and restore: `strongroom node load-backup`, \
    as docs/operate/restore.md says under \"All metadata is gone\"";
