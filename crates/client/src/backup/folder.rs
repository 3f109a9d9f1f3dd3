//! A folder of backups. Each file says itself what it is, so that copies under other names do as well.
//!
//! ```text
//!  strongroom-backups          lines of cluster, name of the folder, inode of this file, place; locked while a backup is written
//!  20260301-093000-812.backup  "SRBACKH1" ‖ 32 zeros ‖ BackupHead ‖ BLAKE3 of all before it
//!  5f0c….part                  "SRBACKP1" ‖ its name ‖ encrypted pieces ‖ BLAKE3 of all before it
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, TryLockError};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use prost::Message;
use strongroom_proto::backup::BackupHead;
use strongroom_types::{ClusterId, UnixMillis};

use super::BackupError;
use strongroom_files::file;

const MARKER: &str = "strongroom-backups";
const DRAFT: &str = "unfinished";
/// Kind and name.
const HEADER_BYTES: usize = 40;

/// The kind of a file in the folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Head,
    Part,
}

impl Kind {
    const fn magic(self) -> &'static [u8; 8] {
        match self {
            Self::Head => b"SRBACKH1",
            Self::Part => b"SRBACKP1",
        }
    }
}

/// A backup whose head is good.
#[derive(Debug)]
pub struct StoredBackup {
    pub path: PathBuf,
    pub head: BackupHead,
}

/// The backups in a folder.
#[derive(Debug, Default)]
pub struct BackupFolder {
    heads: Vec<StoredBackup>,
    damaged: Vec<PathBuf>,
    parts: BTreeMap<Bytes, PathBuf>,
}

impl BackupFolder {
    /// Reads the heads in a folder, and in those down to `depth` levels below it. Other files are passed over.
    pub fn read(folder: &Path, depth: usize) -> Result<Self, BackupError> {
        let mut found = Self::default();
        found.load_heads_and_part_paths(folder, depth).map_err(io_error_mapper("read", folder))?;
        found.heads.sort_by_key(|stored| sort_key(&stored.head));
        Ok(found)
    }

    /// Oldest first.
    #[must_use]
    pub fn backups(&self) -> &[StoredBackup] {
        &self.heads
    }

    /// Heads that cannot be read.
    #[must_use]
    pub fn damaged_heads(&self) -> &[PathBuf] {
        &self.damaged
    }

    /// Reads a part and compares it with its digest.
    pub fn verify_part(&self, name: &[u8]) -> Result<(), BackupError> {
        verify_file_digest(self.part_path(name)?)
    }

    /// A part, at its first encrypted piece.
    pub fn open_part(&self, name: &[u8]) -> Result<File, BackupError> {
        let path = self.part_path(name)?;
        let opened =
            File::open(path).and_then(|mut file| file.seek(SeekFrom::Start(HEADER_BYTES as u64)).map(|_| file));
        opened.map_err(io_error_mapper("read", path))
    }

    /// The good parts that the next backup may have, too: those of the newest, and those that a run left which was broken off.
    pub(super) fn reusable_part_names(&self) -> Vec<Bytes> {
        let named = part_names_of(&self.heads);
        let newest = part_names_of(self.heads.last());
        let wanted = self.parts.keys().filter(|name| newest.contains(name) || !named.contains(name));
        wanted.filter(|name| self.verify_part(name).is_ok()).cloned().collect()
    }

    /// Deletes the backups from before a time and a record, then the parts that no other one has. Answers how many backups went.
    pub(super) fn delete_before(self, first_kept: (i64, u64)) -> Result<usize, BackupError> {
        // Nobody knows which parts it needs, and it may be readable again tomorrow.
        if let Some(path) = self.damaged.first() {
            return Err(BackupError::Undeleted(path.clone()));
        }
        let old_count = self.heads.partition_point(|stored| sort_key(&stored.head) < first_kept);
        let (old, kept) = self.heads.split_at(old_count);
        let needed = part_names_of(kept);
        let needless = self.parts.iter().filter(|(name, _)| !needed.contains(name)).map(|(_, path)| path);
        // Heads go first, each durably, so that a crash leaves no backup that lacks a part. The next run deletes the
        // parts that are left over.
        for path in old.iter().map(|stored| &stored.path).chain(needless) {
            file::remove_if_exists(path)
                .and_then(|()| file::sync_parent_folder(path))
                .map_err(io_error_mapper("delete", path))?;
        }
        Ok(old.len())
    }

    fn part_path(&self, name: &[u8]) -> Result<&PathBuf, BackupError> {
        self.parts.get(name).ok_or_else(|| BackupError::Missing(hex::encode(name)))
    }

    fn load_heads_and_part_paths(&mut self, folder: &Path, depth: usize) -> io::Result<()> {
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            if path.is_dir() && depth > 0 && !path.ends_with("lost+found") {
                self.load_heads_and_part_paths(&path, depth - 1)?;
            }
            let is_named_as_head = path.extension().is_some_and(|end| end == "backup");
            // If such a head were passed over, its parts would count as needless and be deleted.
            if is_named_as_head && path.metadata().is_err() {
                self.damaged.push(path);
                continue;
            }
            if !path.is_file() || path.ends_with(DRAFT) {
                continue;
            }
            let mut header = [0; HEADER_BYTES];
            // An unreadable file is reported where it is needed.
            let _ = File::open(&path).and_then(|mut file| file.read_exact(&mut header));
            if let Some(name) = header.strip_prefix(Kind::Part.magic()) {
                self.parts.insert(Bytes::copy_from_slice(name), path);
            } else if header.starts_with(Kind::Head.magic()) || is_named_as_head {
                match read_head(&path) {
                    Some(head) => self.heads.push(StoredBackup { path, head }),
                    None => self.damaged.push(path),
                }
            }
        }
        Ok(())
    }
}

/// Makes a folder one for this cluster's backups, unless it is. Answers a lock on it, and its name. A copy of a folder has
/// another place and another inode, and gets a name of its own. One of the two alone changes when a folder is moved or mounted anew.
pub(super) fn claim_folder(folder: &Path, cluster: ClusterId, place: &str) -> Result<(File, String), BackupError> {
    file::create_folder_durably(folder).map_err(io_error_mapper("create", folder))?;
    let path = folder.join(MARKER);
    let mut entries = fs::read_dir(folder).map_err(io_error_mapper("read", folder))?.flatten();
    if !path.exists() && entries.any(|entry| entry.file_name() != "lost+found") {
        return Err(BackupError::Foreign(folder.to_owned()));
    }
    let mut marker =
        File::options().read(true).append(true).create(true).open(&path).map_err(io_error_mapper("write", &path))?;
    // Other errors come from network file systems that know no locks.
    if let Err(TryLockError::WouldBlock) = marker.try_lock() {
        return Err(BackupError::Busy(folder.to_owned()));
    }
    let text = io::read_to_string(&marker).map_err(io_error_mapper("read", &path))?;
    if !text.is_empty() && !text.starts_with(&cluster.to_string()) {
        return Err(BackupError::Foreign(folder.to_owned()));
    }
    let inode = marker.metadata().map_err(io_error_mapper("read", &path))?.ino().to_string();
    let name_by = |index: usize, wanted: &str| {
        let line = text.lines().rfind(|line| line.splitn(4, ' ').nth(index) == Some(wanted))?;
        line.split(' ').nth(1).map(str::to_owned)
    };
    let name =
        name_by(3, place).or_else(|| name_by(2, &inode)).unwrap_or_else(|| hex::encode(rand::random::<[u8; 6]>()));
    let line = format!("{cluster} {name} {inode} {place}\n");
    if !text.contains(&line) {
        let written = marker.write_all(line.as_bytes()).and_then(|()| marker.sync_all());
        written.and_then(|()| file::sync_parent_folder(&path)).map_err(io_error_mapper("write", &path))?;
    }
    Ok((marker, name))
}

/// Completes a backup whose parts are durable.
pub(super) fn write_head(folder: &Path, head: &BackupHead) -> Result<(), BackupError> {
    let time: String =
        UnixMillis(head.taken_at_unix_ms).to_string().chars().take("2026-03-01T09:30:00".len()).collect();
    let mut draft = Draft::create(folder, Kind::Head, [0; 32])?;
    draft.write(&head.encode_to_vec())?;
    draft.verify_and_rename(&format!("{}-{}.backup", time.replace(['-', ':'], "").replace('T', "-"), head.record_seq))
}

/// The one file that is being written.
pub(super) struct Draft {
    path: PathBuf,
    file: File,
    hasher: blake3::Hasher,
}

impl Draft {
    pub(super) fn create(folder: &Path, kind: Kind, name: [u8; 32]) -> Result<Self, BackupError> {
        let path = folder.join(DRAFT);
        // The folder's lock keeps other runs out, so a draft that lies here is of one that broke off.
        let file = File::create(&path).map_err(io_error_mapper("write", &path))?;
        let mut draft = Self { path, file, hasher: blake3::Hasher::new() };
        draft.write(&[&kind.magic()[..], &name].concat())?;
        Ok(draft)
    }

    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<(), BackupError> {
        self.hasher.update(bytes);
        self.file.write_all(bytes).map_err(io_error_mapper("write", &self.path))
    }

    /// Syncs it, reads it back, and gives it its name. The name comes last, because it may be that of a part which
    /// earlier backups need.
    pub(super) fn verify_and_rename(mut self, name: &str) -> Result<(), BackupError> {
        let digest = self.hasher.finalize();
        self.write(digest.as_bytes())?;
        self.file.sync_all().map_err(io_error_mapper("write", &self.path))?;
        verify_file_digest(&self.path)?;
        let path = self.path.with_file_name(name);
        fs::rename(&self.path, &path)
            .and_then(|()| file::sync_parent_folder(&path))
            .map_err(io_error_mapper("write", &path))
    }
}

/// The order of backups. Several can have the same time, because the cluster's clock moves in steps.
pub(super) const fn sort_key(head: &BackupHead) -> (i64, u64) {
    (head.taken_at_unix_ms, head.record_seq)
}

fn part_names_of<'a>(backups: impl IntoIterator<Item = &'a StoredBackup>) -> BTreeSet<&'a Bytes> {
    backups.into_iter().flat_map(|stored| &stored.head.parts).map(|part| &part.name).collect()
}

fn read_head(path: &Path) -> Option<BackupHead> {
    let bytes = fs::read(path).ok()?;
    let (body, digest) = bytes.split_last_chunk::<{ blake3::OUT_LEN }>()?;
    let is_good = body.starts_with(Kind::Head.magic()) && blake3::hash(body) == *digest;
    if !is_good {
        return None;
    }
    BackupHead::decode(body.get(HEADER_BYTES..)?).ok()
}

/// Compares a file, as the medium has it, with the digest at its end.
fn verify_file_digest(path: &Path) -> Result<(), BackupError> {
    let fits = || -> io::Result<bool> {
        let mut file = File::open(path)?;
        let mut digest = Vec::new();
        // Advice: where it is not taken, the cached bytes are compared.
        let _ = rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed);
        let length = file.metadata()?.len().saturating_sub(blake3::OUT_LEN as u64);
        let found = blake3::Hasher::new().update_reader((&file).take(length))?.finalize();
        file.read_to_end(&mut digest)?;
        Ok(found == digest[..])
    };
    if fits().map_err(io_error_mapper("read", path))? { Ok(()) } else { Err(BackupError::Damaged(path.to_owned())) }
}

fn io_error_mapper(doing: &'static str, path: &Path) -> impl FnOnce(io::Error) -> BackupError {
    move |source| BackupError::File { doing, path: path.to_owned(), source }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_backups_with_one_time_the_earlier_ones_are_deleted() {
        let folder = tempfile::tempdir().expect("a folder");
        let heads =
            [24, 26, 28].map(|record_seq| BackupHead { taken_at_unix_ms: 1000, record_seq, ..Default::default() });
        heads.iter().for_each(|head| write_head(folder.path(), head).expect("writes"));
        let read = || BackupFolder::read(folder.path(), 0).expect("reads");
        assert_eq!(read().delete_before(sort_key(&heads[2])).expect("deletes"), 2);
        assert_eq!(Vec::from_iter(read().backups().iter().map(|stored| stored.head.record_seq)), [28]);
    }

    #[test]
    fn no_part_is_deleted_while_a_head_is_out_of_reach() {
        let folder = tempfile::tempdir().expect("a folder");
        Draft::create(folder.path(), Kind::Part, [7; 32])
            .expect("begins")
            .verify_and_rename("07.part")
            .expect("finishes");
        std::os::unix::fs::symlink("unmounted/head", folder.path().join("a.backup")).expect("links");
        let deleted = BackupFolder::read(folder.path(), 0).expect("reads").delete_before((0, 0));
        assert!(matches!(deleted, Err(BackupError::Undeleted(_))), "{deleted:?}");
        assert!(folder.path().join("07.part").exists());
    }
}
