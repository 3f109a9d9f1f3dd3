//! The ways in which an ingest fails, and their exit codes.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use strongroom_types::{ItemId, Message, Reason, Rule, ToMessage};

use crate::error::{ClientError, ExitKind};

#[derive(Debug, thiserror::Error, ToMessage)]
pub enum IngestError {
    /// The cluster refused or could not be reached.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The file, its state or its receipt could not be read or written.
    #[message("path-operation-failed", action = Message::term(doing), path)]
    File {
        /// The operation that failed.
        doing: &'static str,
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    /// Somebody wrote to the file meanwhile. Nothing was sealed.
    #[message("ingest-file-changed", path)]
    FileChanged { path: PathBuf },
    /// The cluster has other bytes than were read here. Nothing was sealed by this client.
    #[message("ingest-content-mismatch", path, property = what, cluster_value = theirs, local_value = ours)]
    DigestMismatch {
        path: PathBuf,
        /// The value that differs.
        what: Message,
        /// The cluster's.
        theirs: String,
        ours: String,
    },
    /// The receipt does not verify, or is not this file's. The device must not be cleared.
    #[message("ingest-receipt-rejected", item, detail, path)]
    ReceiptRejected { path: PathBuf, item: ItemId, detail: Message },
    /// Nothing moved for too long.
    #[message("ingest-stalled", duration = waited, done_bytes, total_bytes, detail)]
    Stalled {
        waited: Duration,
        /// Bytes committed.
        done_bytes: u64,
        total_bytes: u64,
        /// The last failure.
        detail: Message,
    },
}

impl IngestError {
    #[must_use]
    pub const fn exit_kind(&self) -> ExitKind {
        match self {
            Self::Client(error) => error.exit_kind(),
            Self::File { .. }
            | Self::FileChanged { .. }
            | Self::DigestMismatch { .. }
            | Self::ReceiptRejected { .. }
            | Self::Stalled { .. } => ExitKind::Failed,
        }
    }

    /// Whether the whole cluster was away: another file would be waited for in vain.
    #[must_use]
    pub fn is_outage(&self) -> bool {
        match self {
            Self::Client(ClientError::Unreachable { .. }) => true,
            Self::Client(error) => error.is_refused_for(Reason::NoLeader) || error.is_refused_for(Reason::PromiseUnmet),
            Self::File { .. }
            | Self::FileChanged { .. }
            | Self::DigestMismatch { .. }
            | Self::ReceiptRejected { .. }
            | Self::Stalled { .. } => false,
        }
    }

    /// Whether the cluster has lost chunks that it had committed.
    pub(super) fn is_lost_upload(&self) -> bool {
        matches!(self, Self::Client(error) if error.refusal().is_some_and(|it| it.reason == Reason::UploadExpired && it.rule == Rule::G1.id()))
    }

    /// Whether it can come of an upload that an earlier run began: its bytes are gone, or the file had others then.
    pub(super) fn is_from_stale_upload(&self) -> bool {
        match self {
            Self::Client(error) => {
                [Reason::UploadExpired, Reason::IdempotencyKeyReused, Reason::DigestMismatch, Reason::OriginalImmutable]
                    .into_iter()
                    .any(|reason| error.is_refused_for(reason))
            }
            Self::DigestMismatch { .. } => true,
            Self::File { .. } | Self::FileChanged { .. } | Self::ReceiptRejected { .. } | Self::Stalled { .. } => false,
        }
    }

    pub(super) fn file_error_mapper(doing: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::File { doing, path: path.to_owned(), source }
    }
}
