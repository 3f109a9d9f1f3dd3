//! The receiving end of a snapshot: every file is checked against the manifest as it arrives, and synced.

use std::{path::PathBuf, time::Duration};

use futures::{Stream, StreamExt};
use strongroom_proto::peer::{ArrivingSnapshot, InstallSnapshotRequest, SnapshotFile, install_snapshot_request::Part};
use strongroom_types::limits;
use tokio::{fs::File, io::AsyncWriteExt, sync::watch};
use tonic::Status;

use crate::{
    durable::FileError,
    encoding::{self, EncodingError, FileRow, SnapshotHeaderRow},
    raft::Vote,
    snapshot::{self, Reception},
    store_error::StoreError,
};

/// Idle timeout of the stream.
const SILENCE_MAX: Duration = Duration::from_secs(30);

/// Why a snapshot was not accepted.
#[derive(Debug, thiserror::Error)]
pub enum ReceiveError {
    /// The stream failed.
    #[error("the snapshot broke off: {0}")]
    BrokenOff(Status),
    /// The idle timeout expired.
    #[error("nothing of the snapshot came for {} seconds", SILENCE_MAX.as_secs())]
    Silent,
    /// The snapshot would fill the file system of the metadata.
    #[error(
        "the snapshot needs {needed} bytes while it is taken in, and the metadata's file system has {free} free: make room there"
    )]
    NoRoom {
        /// Twice the snapshot's size, plus a reserve for new entries.
        needed: u64,
        free: u64,
    },
    /// An unexpected or missing message.
    #[error("could not make sense of the snapshot: {0}")]
    OutOfOrder(&'static str),
    #[error(transparent)]
    Encoding(#[from] EncodingError),
    /// A file is not what the manifest says, or could not be written.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// The messages of one snapshot, in order.
pub(crate) struct Parts<S> {
    stream: S,
    progress: watch::Sender<ArrivingSnapshot>,
}

impl<S> Parts<S>
where
    S: Stream<Item = Result<InstallSnapshotRequest, Status>> + Unpin,
{
    pub(crate) fn new(stream: S) -> Self {
        Self { stream, progress: watch::Sender::default() }
    }

    /// Its size is 0 until the files begin.
    pub(crate) fn watch_progress(&self) -> watch::Receiver<ArrivingSnapshot> {
        self.progress.subscribe()
    }

    /// Receives the header, with the sender's vote and the sealed manifest.
    pub(crate) async fn receive_header(&mut self) -> Result<(Vote, SnapshotHeaderRow), ReceiveError> {
        match self.receive_next_part().await? {
            Some(Part::HeaderCbor(form)) => {
                let header = encoding::from_bytes::<SnapshotHeaderRow>("a snapshot's header", &form)?;
                Ok((header.vote.into(), header))
            }
            Some(Part::File(_) | Part::Data(_)) | None => {
                Err(ReceiveError::OutOfOrder("it does not begin with a header"))
            }
        }
    }

    /// Receives all files and checks each against the manifest. Refuses anything after them.
    pub(crate) async fn receive_files(&mut self, reception: Reception, free: u64) -> Result<Reception, ReceiveError> {
        // The data is stored twice: as the received files, and in the database that this node builds from them.
        let size = reception.manifest().size_bytes();
        let needed = size.saturating_mul(2).saturating_add(limits::METADATA_ROOM_FOR_ENTRIES);
        if needed > free {
            return Err(ReceiveError::NoRoom { needed, free });
        }
        self.progress.send_modify(|it| it.size_bytes = size);
        let mut begun = self.receive_next_part().await?;
        for expected in &reception.manifest().files {
            let Some(Part::File(file)) = begun else {
                return Err(ReceiveError::OutOfOrder("a file is missing"));
            };
            check_announced_file_is_expected(&file, expected)?;
            begun = self.receive_file(reception.file_path(&expected.name), expected).await?;
        }
        match begun {
            None => Ok(reception),
            Some(_) => Err(ReceiveError::OutOfOrder("there is more than the manifest lists")),
        }
    }

    /// Writes one file, and returns the message after its last piece.
    async fn receive_file(&mut self, path: PathBuf, expected: &FileRow) -> Result<Option<Part>, ReceiveError> {
        let fail = |act, source| StoreError::from(FileError { act, path: path.clone(), source });
        let mut target = File::create_new(&path).await.map_err(|error| fail("create", error))?;
        let mut hasher = blake3::Hasher::new();
        let mut size_bytes = 0_u64;
        let next = loop {
            let data = match self.receive_next_part().await? {
                Some(Part::Data(data)) if data.is_empty() => {
                    return Err(ReceiveError::OutOfOrder("a message is empty"));
                }
                Some(Part::Data(data)) => data,
                other => break other,
            };
            size_bytes = size_bytes.saturating_add(u64::try_from(data.len()).unwrap_or(u64::MAX));
            if size_bytes > expected.size_bytes || data.len() > limits::MESSAGE_DATA_BYTES {
                return Err(ReceiveError::OutOfOrder("a file is longer than announced"));
            }
            self.progress.send_modify(|it| it.received_bytes += data.len() as u64);
            hasher.update(&data);
            target.write_all(&data).await.map_err(|error| fail("write", error))?;
        };
        target.sync_all().await.map_err(|error| fail("sync", error))?;
        let found = FileRow { name: expected.name.clone(), size_bytes, blake3: *hasher.finalize().as_bytes() };
        snapshot::check_size_and_digest(&path, expected, &found)?;
        Ok(next)
    }

    async fn receive_next_part(&mut self) -> Result<Option<Part>, ReceiveError> {
        let message = tokio::time::timeout(SILENCE_MAX, self.stream.next()).await.map_err(|_| ReceiveError::Silent)?;
        match message {
            None => Ok(None),
            Some(Err(status)) => Err(ReceiveError::BrokenOff(status)),
            Some(Ok(InstallSnapshotRequest { part: Some(part) })) => Ok(Some(part)),
            Some(Ok(InstallSnapshotRequest { part: None })) => Err(ReceiveError::OutOfOrder("a message is empty")),
        }
    }
}

fn check_announced_file_is_expected(announced: &SnapshotFile, expected: &FileRow) -> Result<(), ReceiveError> {
    let same = announced.name == expected.name
        && announced.size_bytes == expected.size_bytes
        && announced.blake3 == expected.blake3.as_slice();
    if same { Ok(()) } else { Err(ReceiveError::OutOfOrder("a file is not the one that the manifest lists next")) }
}
