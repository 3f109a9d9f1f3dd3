//! A file on its way: it has no final name before its bytes are proved to be the granted ones.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use aws_lc_rs::digest;
use bytes::Bytes;
use rustix::fs::Advice;
use strongroom_types::{ItemDigest, ItemId, Message, Sha256Digest, msg};
use tokio::sync::mpsc;

use strongroom_files::file;

use super::DigestsToCompare;

const READ_BYTES: usize = 1 << 20;
/// Pieces that are written and not yet hashed.
const UNHASHED_MAX: usize = 4;

/// The item as the cluster granted it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Wanted {
    pub(super) item: ItemId,
    pub(super) size_bytes: u64,
    pub(super) blake3: ItemDigest,
    pub(super) sha256: Sha256Digest,
    pub(super) compared: DigestsToCompare,
}

/// `NAME.part` with the digests of what is in it.
pub(super) struct Part {
    path: PathBuf,
    file: File,
    sums: Sums,
}

impl Part {
    /// Opens what an earlier run left and hashes it, or begins anew.
    pub(super) fn open(path: &Path, wanted: &Wanted) -> io::Result<Self> {
        let mut file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path)?;
        // A run that was given up may still be writing its last pieces: wait for it. Some file systems know no locks;
        // then the digests tell.
        let _ = file.lock();
        // No beginning of the item is longer than the item, so nothing of such a file can be used.
        let is_too_long = file.metadata()?.len() > wanted.size_bytes;
        if is_too_long {
            file.set_len(0)?;
        }
        let sums = Sums::hash_file(&mut file, wanted.compared)?;
        Ok(Self { path: path.to_owned(), file, sums })
    }

    pub(super) const fn written_bytes(&self) -> u64 {
        self.sums.bytes
    }

    /// Appends what comes until the sender is gone.
    pub(super) fn append_from_channel(mut self, mut pieces: mpsc::Receiver<Bytes>) -> io::Result<Self> {
        self.file.seek(SeekFrom::Start(self.sums.bytes))?;
        // Hashing takes about as long as writing, and one thread for both would set the pace of a copy.
        std::thread::scope(|scope| {
            let (written, to_hash) = std::sync::mpsc::sync_channel::<Bytes>(UNHASHED_MAX);
            let sums = &mut self.sums;
            scope.spawn(move || to_hash.iter().for_each(|piece| sums.update(&piece)));
            while let Some(piece) = pieces.blocking_recv() {
                self.file.write_all(&piece)?;
                written.send(piece).map_err(io::Error::other)?;
            }
            io::Result::Ok(())
        })?;
        Ok(self)
    }

    /// Gives the file its name if it is what was wanted; otherwise throws it away and says how it differs. On a card or a
    /// stick it is read back from the medium first: those lose bytes without a word.
    pub(super) fn verify_and_rename(mut self, wanted: &Wanted, path: &Path) -> io::Result<Option<Message>> {
        self.file.sync_all()?;
        let mut differs = self.sums.describe_mismatch(wanted);
        if differs.is_none() && file::is_on_card_or_disc(&self.file.metadata()?) {
            rustix::fs::fadvise(&self.file, 0, None, Advice::DontNeed)?;
            differs = Sums::hash_file(&mut self.file, wanted.compared)?.describe_mismatch(wanted);
        }
        if differs.is_some() {
            // Left in place, the wrong bytes would be resumed by every later run.
            fs::remove_file(&self.path)?;
            return Ok(differs);
        }
        // The name comes after the sync and the comparison, since people take a file with its name for the evidence.
        fs::rename(&self.path, path)?;
        file::sync_parent_folder(path)?;
        Ok(None)
    }
}

/// How a file differs from what was wanted; none where it does not.
pub(super) fn describe_file_mismatch(path: &Path, wanted: &Wanted) -> io::Result<Option<Message>> {
    let mut file = File::open(path)?;
    let size = file.metadata()?.len();
    if size != wanted.size_bytes {
        return Ok(Some(msg!("copy-out-size-mismatch", size, expected_size = wanted.size_bytes)));
    }
    Ok(Sums::hash_file(&mut file, wanted.compared)?.describe_mismatch(wanted))
}

/// The same for bytes in memory.
pub(super) fn describe_bytes_mismatch(bytes: &[u8], wanted: &Wanted) -> Option<Message> {
    let mut sums = Sums::new(wanted.compared);
    sums.update(bytes);
    sums.describe_mismatch(wanted)
}

struct Sums {
    bytes: u64,
    blake3: blake3::Hasher,
    sha256: Option<digest::Context>,
}

impl Sums {
    fn new(compared: DigestsToCompare) -> Self {
        let sha256 = (compared == DigestsToCompare::Both).then(|| digest::Context::new(&digest::SHA256));
        Self { bytes: 0, blake3: blake3::Hasher::new(), sha256 }
    }

    fn hash_file(file: &mut File, compared: DigestsToCompare) -> io::Result<Self> {
        let mut sums = Self::new(compared);
        if file.seek(SeekFrom::End(0))? == 0 {
            return Ok(sums);
        }
        let mut buffer = vec![0; READ_BYTES];
        file.seek(SeekFrom::Start(0))?;
        loop {
            match file.read(&mut buffer)? {
                0 => return Ok(sums),
                count => sums.update(&buffer[..count]),
            }
        }
    }

    fn update(&mut self, piece: &[u8]) {
        self.blake3.update(piece);
        self.sha256.iter_mut().for_each(|sha256| sha256.update(piece));
        self.bytes += piece.len() as u64;
    }

    fn describe_mismatch(&self, wanted: &Wanted) -> Option<Message> {
        let blake3 = ItemDigest::new(self.blake3.finalize().into());
        let sha256 =
            self.sha256.clone().map(|sum| Sha256Digest::try_from(sum.finish().as_ref()).expect("SHA-256 has 32 bytes"));
        if self.bytes != wanted.size_bytes {
            Some(msg!("copy-out-size-mismatch", size = self.bytes, expected_size = wanted.size_bytes))
        } else if blake3 != wanted.blake3 {
            Some(msg!("copy-out-blake3-mismatch", digest = blake3, expected_digest = wanted.blake3))
        } else {
            let other = sha256.filter(|sha256| *sha256 != wanted.sha256);
            other.map(|digest| msg!("copy-out-sha256-mismatch", digest, expected_digest = wanted.sha256))
        }
    }
}
