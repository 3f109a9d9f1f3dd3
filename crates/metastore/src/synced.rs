//! How many writes the log has synced, kept beside its database.
//!
//! A write-ahead log cannot tell a torn write from corruption: both are records with bad checksums. So each synced
//! write carries a sequence number, which is written here once the fsync has returned. A log that is intact up to that
//! write has lost only unacknowledged data.
//!
//! The count is never too high. After a power cut it may be too low, by less than [`SYNC_EVERY`]: syncing it each time
//! would double the latency of an entry.

use std::{
    ffi::OsStr,
    fs::{self, File, OpenOptions},
    io,
    os::unix::fs::{FileExt, MetadataExt},
    path::{Path, PathBuf},
};

use crate::{
    durable::{self, FileError},
    encoding,
};

const FILE_NAME: &str = "SYNCED";
const MAGIC: &[u8; 8] = b"SRSYNCED";
const SYNC_EVERY: u64 = 64;

/// The count of one open log.
pub(crate) struct Synced {
    path: PathBuf,
    file: File,
    count: u64,
    /// As it was last seen.
    write_ahead_log: Option<PathBuf>,
}

impl Synced {
    /// The count in `folder`; `None` if it is missing or damaged.
    pub(crate) fn read_write_count(folder: &Path) -> Result<Option<u64>, FileError> {
        let bytes = durable::read_file(&folder.join(FILE_NAME))?;
        let count =
            bytes.and_then(|bytes| encoding::decode_with_checksum::<Stored>("the count of writes", MAGIC, &bytes).ok());
        Ok(count.map(|count| u64::from_be_bytes(*count)))
    }

    /// Starts counting from `count` writes, which must be durable. The caller has compared the log with the old count
    /// before, since this replaces the only sign that the log has lost a write.
    pub(crate) fn create_with_count(folder: &Path, count: u64) -> Result<Self, FileError> {
        let path = folder.join(FILE_NAME);
        durable::replace_file(&path, &encode_count(count))?;
        match OpenOptions::new().write(true).open(&path) {
            Ok(file) => Ok(Self { path, file, count, write_ahead_log: None }),
            Err(source) => Err(FileError { act: "open", path, source }),
        }
    }

    /// The number of the next write.
    pub(crate) const fn next_write_number(&self) -> u64 {
        self.count + 1
    }

    /// Notes that the next write is durable. Noted before that write's sync, the count could outlive it, and an intact
    /// log would be refused.
    pub(crate) fn increment_write_count(&mut self) -> Result<(), FileError> {
        self.count += 1;
        let failed = |source| FileError { act: "write", path: self.path.clone(), source };
        self.file.write_all_at(&encode_count(self.count), 0).map_err(failed)?;
        if self.count.is_multiple_of(SYNC_EVERY) {
            self.file.sync_data().map_err(failed)?;
        }
        Ok(())
    }

    /// Checks that a restart would find what was synced. Open files go on taking writes and syncs when they are deleted,
    /// or when their folder is moved or unmounted, so no other call would fail.
    pub(crate) fn check_log_in_place(&mut self) -> Result<(), FileError> {
        let source = match self.is_log_in_place() {
            Ok(true) => return Ok(()),
            Err(error) if error.kind() != io::ErrorKind::NotFound => error,
            Ok(false) | Err(_) => io::Error::other("files of the Raft log were deleted, moved or unmounted"),
        };
        Err(FileError { act: "write", path: self.path.clone(), source })
    }

    /// Lists the folder only after RocksDB has begun another write-ahead log, because that takes a file descriptor.
    fn is_log_in_place(&mut self) -> io::Result<bool> {
        let folder = self.path.parent().expect("the count lies in the log's folder");
        if !self.write_ahead_log.as_deref().is_some_and(Path::exists) {
            let files = fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
            self.write_ahead_log = files.into_iter().find(|file| file.extension() == Some(OsStr::new("log")));
        }
        let identity = |file: fs::Metadata| (file.dev(), file.ino());
        Ok(self.write_ahead_log.is_some()
            && folder.join("CURRENT").try_exists()?
            && identity(fs::metadata(&self.path)?) == identity(self.file.metadata()?))
    }
}

/// Always of one length and within one sector, so that it can be written in place.
type Stored = minicbor::bytes::ByteArray<8>;

fn encode_count(count: u64) -> Vec<u8> {
    encoding::encode_with_checksum(MAGIC, &Stored::from(count.to_be_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_of_a_count_are_fixed() {
        assert_eq!(encode_count(258)[..17], *b"SRSYNCED\x48\0\0\0\0\0\0\x01\x02");
        assert_eq!([encode_count(0).len(), encode_count(u64::MAX).len()], [49; 2]);
    }
}
