//! How many writes the log has synced, kept beside its database.
//!
//! A write-ahead log cannot tell a torn write from corruption: both are records with bad checksums. So each synced
//! write carries a sequence number, which is written here once the fsync has returned. A log that is intact up to that
//! write has lost only unacknowledged data.
//!
//! The count is never too high. After a power cut it may be too low, by less than [`SYNC_EVERY`]: syncing it each time
//! would double the latency of an entry.

use std::{
    fs::{File, OpenOptions},
    os::unix::fs::FileExt,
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
            Ok(file) => Ok(Self { path, file, count }),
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
