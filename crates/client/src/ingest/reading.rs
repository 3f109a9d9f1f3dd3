//! Reads an original in pieces and hashes each byte once, however often it is sent.

use std::fs::{File, TryLockError};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use aws_lc_rs::digest;
use bytes::Bytes;
use strongroom_proto::ingest::upload_request::Part;
use strongroom_proto::ingest::{SealRequest, UploadData, UploadRequest};
use strongroom_types::{ItemDigest, Message, Sha256Digest, ToMessage, limits, msg};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::wire::Outgoing;
use super::{IngestOptions, ReceiptFacts};
use strongroom_files::at_rest::Key;
use strongroom_files::file::{self, FileState};

/// The first piece of a stream.
const PIECE_BYTES_MIN: u64 = 64 << 10;

/// The digests of the whole file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Digests {
    pub(super) size_bytes: u64,
    pub(super) blake3: ItemDigest,
    pub(super) sha256: Option<Sha256Digest>,
}

impl Digests {
    pub(super) fn sha256_bytes(&self) -> Bytes {
        self.sha256.map(|digest| Bytes::copy_from_slice(digest.as_bytes())).unwrap_or_default()
    }

    /// Whether a receipt speaks of these bytes; the error says what differs.
    pub(super) fn check_against_receipt(&self, facts: &ReceiptFacts) -> Result<(), Message> {
        if facts.size_bytes != self.size_bytes {
            return Err(msg!("receipt-size-mismatch", receipt_size = facts.size_bytes, file_size = self.size_bytes));
        }
        if facts.blake3 != self.blake3 {
            return Err(msg!("receipt-blake3-mismatch", receipt_digest = facts.blake3, file_digest = self.blake3));
        }
        match self.sha256 {
            Some(ours) if ours != facts.sha256 => {
                Err(msg!("receipt-sha256-mismatch", receipt_digest = facts.sha256, file_digest = ours))
            }
            Some(_) | None => Ok(()),
        }
    }
}

/// How far a stream's sending is; also stops it.
pub(super) struct Sending {
    sent_bytes: AtomicU64,
    stopped: CancellationToken,
}

impl Sending {
    pub(super) fn at_offset(offset: u64) -> Self {
        Self { sent_bytes: AtomicU64::new(offset), stopped: CancellationToken::new() }
    }

    /// Position behind the last byte that was given to the stream.
    pub(super) fn sent_bytes(&self) -> u64 {
        self.sent_bytes.load(Ordering::Relaxed)
    }

    pub(super) fn stop(&self) {
        self.stopped.cancel();
    }

    pub(super) fn stop_when_dropped(&self) -> DropGuard {
        self.stopped.clone().drop_guard()
    }
}

/// An original, opened. Clones share the file and the digests.
#[derive(Clone)]
pub(super) struct Reader {
    look: FileState,
    is_on_card: bool,
    core: Arc<Mutex<Core>>,
}

struct Core {
    file: File,
    look: FileState,
    expected: Option<ItemDigest>,
    key: Option<Key>,
    hashed_bytes: u64,
    blake3: blake3::Hasher,
    sha256: Option<digest::Context>,
}

impl Reader {
    /// Opens a file and keeps other ingesting processes off it.
    pub(super) fn open(path: &Path, options: &IngestOptions) -> io::Result<Self> {
        let file = File::open(path)?;
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => {
                return Err(io::Error::new(io::ErrorKind::ResourceBusy, msg!("ingest-file-locked").into_error()));
            }
            // Some file systems know no locks; the idempotency key still makes it one item.
            Ok(()) | Err(TryLockError::Error(_)) => {}
        }
        let metadata = file.metadata()?;
        if !metadata.is_file() {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, msg!("ingest-not-regular-file").into_error()));
        }
        let look = FileState::from_metadata(&metadata);
        let core = Core {
            file,
            look,
            expected: options.expected,
            key: options.key.clone(),
            hashed_bytes: 0,
            blake3: blake3::Hasher::new(),
            sha256: options.sha256.then(|| digest::Context::new(&digest::SHA256)),
        };
        Ok(Self { look, is_on_card: file::is_on_card_or_disc(&metadata), core: Arc::new(Mutex::new(core)) })
    }

    pub(super) const fn file_state(&self) -> FileState {
        self.look
    }

    pub(super) const fn size_bytes(&self) -> u64 {
        self.look.size_bytes
    }

    /// Whether its samples are all of it.
    pub(super) const fn is_sampled_whole(&self) -> bool {
        self.size_bytes() <= strongroom_card::SAMPLED_BYTES
    }

    /// Whether it lies on a camera's card.
    pub(super) const fn is_on_card(&self) -> bool {
        self.is_on_card
    }

    /// Its [`sample_digest`](strongroom_card::sample_digest). Blocks.
    pub(super) fn sample_digest(&self) -> io::Result<[u8; 32]> {
        strongroom_card::sample_digest(&self.lock_core().file, self.look.size_bytes)
    }

    pub(super) fn hashed_bytes(&self) -> u64 {
        self.lock_core().hashed_bytes
    }

    /// Brings the digests up to `end`. Blocks.
    pub(super) fn hash_up_to(&self, end: u64) -> io::Result<()> {
        let mut core = self.lock_core();
        let start = core.hashed_bytes;
        core.read_pieces(start, end, |_, _| Ok(()))
    }

    /// The whole file at once, for one that fits a message. Blocks.
    pub(super) fn read_all(&self) -> io::Result<Bytes> {
        let mut core = self.lock_core();
        core.file.rewind()?;
        core.read_piece(0, self.look.size_bytes)
    }

    /// Sends the file from `offset` to its end, and asks for the seal of what was read when it got there with the file
    /// unchanged. Ends early without an error if the receiver has gone. Blocks, on a thread of the runtime's.
    pub(super) fn stream_and_request_seal(
        &self,
        offset: u64,
        to: &mpsc::Sender<Outgoing>,
        sending: &Sending,
        seal: impl FnOnce(&Digests) -> SealRequest,
    ) -> io::Result<()> {
        let mut core = self.lock_core();
        let put = |outgoing: Outgoing| {
            Handle::current().block_on(async {
                tokio::select! {
                    biased;
                    () = sending.stopped.cancelled() => Err(broken_pipe_error()),
                    sent = to.send(outgoing) => sent.map_err(|_| broken_pipe_error()),
                }
            })
        };
        let outcome = core.read_pieces(offset, self.look.size_bytes, |offset_bytes, data| {
            let end = offset_bytes + data.len() as u64;
            let message = UploadRequest { part: Some(Part::Data(UploadData { offset_bytes, data })) };
            put(Outgoing::Message(message))?;
            sending.sent_bytes.store(end, Ordering::Relaxed);
            Ok(())
        });
        let ended = outcome.and_then(|()| core.digests(self.look.size_bytes)).and_then(|digests| {
            put(Outgoing::Message(UploadRequest { part: Some(Part::Seal(seal(&digests))) }))?;
            put(Outgoing::Finished)
        });
        match ended {
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
            outcome => outcome,
        }
    }

    /// The digests, provided that everything was hashed and the file is still what it was.
    pub(super) fn final_digests(&self) -> io::Result<Digests> {
        self.lock_core().digests(self.look.size_bytes)
    }

    /// A thread that died while hashing leaves digests that fit nothing, which the cluster's would show.
    fn lock_core(&self) -> MutexGuard<'_, Core> {
        self.core.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Core {
    fn digests(&self, size_bytes: u64) -> io::Result<Digests> {
        self.check_unchanged()?;
        let blake3 = ItemDigest::new(self.blake3.finalize().into());
        if self.hashed_bytes != size_bytes || self.expected.is_some_and(|expected| expected != blake3) {
            return Err(file_changed_error());
        }
        Ok(Digests {
            size_bytes,
            blake3,
            sha256: self
                .sha256
                .clone()
                .map(|hash| Sha256Digest::try_from(hash.finish().as_ref()).expect("SHA-256 has 32 bytes")),
        })
    }

    fn read_pieces(
        &mut self,
        start: u64,
        end: u64,
        mut each: impl FnMut(u64, Bytes) -> io::Result<()>,
    ) -> io::Result<()> {
        self.file.seek(SeekFrom::Start(start))?;
        let mut offset = start;
        while offset < end {
            // Each piece is as long as all before it, up to a whole message: of what a short-lived stream carries, most arrives.
            let length = (offset - start).clamp(PIECE_BYTES_MIN, limits::MESSAGE_DATA_BYTES as u64).min(end - offset);
            each(offset, self.read_piece(offset, length)?)?;
            offset += length;
        }
        Ok(())
    }

    /// Reads, decrypts and hashes the piece at the file's position, which is `offset`.
    fn read_piece(&mut self, offset: u64, length: u64) -> io::Result<Bytes> {
        let mut piece = Vec::with_capacity(usize::try_from(length).unwrap_or_default());
        (&mut self.file).take(length).read_to_end(&mut piece)?;
        if piece.len() as u64 != length {
            return Err(file_changed_error());
        }
        self.key.iter().for_each(|key| key.apply_keystream(offset, &mut piece));
        let piece = Bytes::from(piece);
        self.hash_new_bytes(offset, &piece);
        Ok(piece)
    }

    /// Hashes what of the piece was not hashed before. Nothing is ever left out: reading begins at or before
    /// `hashed_bytes`.
    fn hash_new_bytes(&mut self, offset: u64, piece: &Bytes) {
        assert!(offset <= self.hashed_bytes, "bytes between {} and {offset} were not hashed", self.hashed_bytes);
        let known = self.hashed_bytes - offset;
        let Some(new) = usize::try_from(known).ok().and_then(|known| piece.get(known..)) else { return };
        self.blake3.update(new);
        if let Some(sha256) = &mut self.sha256 {
            sha256.update(new);
        }
        self.hashed_bytes += new.len() as u64;
    }

    fn check_unchanged(&self) -> io::Result<()> {
        if FileState::from_metadata(&self.file.metadata()?) == self.look { Ok(()) } else { Err(file_changed_error()) }
    }
}

#[derive(Debug, thiserror::Error, ToMessage)]
#[message("file-changed-during-read")]
struct Changed;

fn file_changed_error() -> io::Error {
    io::Error::other(Changed)
}

/// Whether reading failed because somebody wrote to the file.
pub(super) fn is_file_changed_error(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|inner| inner.is::<Changed>())
}

fn broken_pipe_error() -> io::Error {
    io::ErrorKind::BrokenPipe.into()
}
