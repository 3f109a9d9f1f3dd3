//! Files that are whole or absent, and files that must not change while they are read.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::io::{self, Read, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

/// How the name of a file ends that is being written.
pub const DRAFT: &str = ".new";

/// Writes a file beside its place, syncs it, and moves it there: after a crash the old one stands, or the new one. Where
/// that fails, as on a full disk, nothing is left behind.
pub fn replace_atomically(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let (draft, mut file) = open_locked_draft(path)?;
    let written = file.write_all(bytes).and_then(|()| file.sync_all()).and_then(|()| fs::rename(&draft, path));
    if written.is_err() {
        // The first error is the one that says why.
        let _ = fs::remove_file(&draft);
    }
    written?;
    sync_parent_folder(path)
}

/// Syncs a draft and gives it its name, unless a file has that name.
pub fn persist_without_overwrite(draft: tempfile::NamedTempFile, path: &Path) -> io::Result<()> {
    draft.as_file().sync_all()?;
    match draft.persist_noclobber(path) {
        Ok(_) => {}
        // exFAT under FUSE has neither links nor a rename that refuses to replace.
        Err(failed) if path.symlink_metadata().is_err_and(|error| error.kind() == io::ErrorKind::NotFound) => {
            failed.file.persist(path)?;
        }
        Err(_) => return Err(io::Error::from_raw_os_error(rustix::io::Errno::EXIST.raw_os_error())),
    }
    sync_parent_folder(path)
}

/// The draft of a file, empty. Two who write the same file take turns; one that a dead process left is used again.
fn open_locked_draft(path: &Path) -> io::Result<(PathBuf, File)> {
    let draft = with_suffix(path, DRAFT);
    loop {
        let file = File::options().write(true).create(true).truncate(false).open(&draft)?;
        match file.lock() {
            // Some network file systems know no locks.
            Err(error) if error.kind() != io::ErrorKind::Unsupported => return Err(error),
            Ok(()) | Err(_) => (),
        }
        // The process that held it before may have moved it to its place.
        if is_file_at_path(&file, &draft) {
            file.set_len(0)?;
            return Ok((draft, file));
        }
    }
}

/// Whether an open file still has this name.
pub(crate) fn is_file_at_path(file: &File, path: &Path) -> bool {
    let id = |metadata: Metadata| (metadata.dev(), metadata.ino());
    fs::metadata(path).is_ok_and(|there| file.metadata().is_ok_and(|ours| id(ours) == id(there)))
}

/// Folders that this process has made last.
static LASTING: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

/// Makes a folder, and those above it, and syncs them. Folders that are there already are synced too: the process that
/// made them may have ended before its sync.
pub fn create_folder_durably(path: &Path) -> io::Result<()> {
    let lasting = || LASTING.lock().unwrap_or_else(PoisonError::into_inner);
    if path.is_dir() && lasting().contains(path) {
        return Ok(());
    }
    fs::create_dir_all(path)?;
    let whole = path.canonicalize()?;
    for pair in whole.ancestors().collect::<Vec<_>>().windows(2) {
        let [folder, above] = pair else { break };
        if fs::metadata(folder)?.dev() != fs::metadata(above)?.dev() {
            // The root of a file system stands in no folder of it.
            break;
        }
        match File::open(above) {
            // A folder that this process may not read was almost certainly not made by it, so it needs no sync.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => (),
            opened => opened?.sync_all()?,
        }
    }
    lasting().insert(path.to_owned());
    Ok(())
}

/// Makes a rename or removal in the file's folder last.
pub fn sync_parent_folder(path: &Path) -> io::Result<()> {
    match path.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => File::open(folder)?.sync_all(),
        Some(_) | None => File::open(".")?.sync_all(),
    }
}

/// Removes a file, if it is there.
pub fn remove_if_exists(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// A file's bytes, or none if there is no such file. The file is synced first: the process that put it there may have
/// ended between its rename and its sync. Anything done because of the file must not outlive it.
pub fn read_and_sync(path: &Path) -> io::Result<Option<Vec<u8>>> {
    let mut file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    // A longer one is none of ours, and its beginning shows that.
    let mut bytes = Vec::new();
    (&mut file).take(strongroom_types::limits::TEXT_FILE_BYTES_MAX as u64).read_to_end(&mut bytes)?;
    file.sync_all()?;
    sync_parent_folder(path)?;
    Ok(Some(bytes))
}

/// `path` with something behind its name.
pub fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = OsString::from(path);
    name.push(suffix);
    PathBuf::from(name)
}

/// How a file looked when it was first read. If any of these has changed, the file is not the same any more. The inode
/// number is left out, because a card gets new ones each time that it is mounted. The time of the last change cannot be
/// set back, unlike that of the last write; on a card the two are the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct FileState {
    pub size_bytes: u64,
    modified_s: i64,
    modified_ns: i64,
    changed_s: i64,
    changed_ns: i64,
}

impl FileState {
    pub fn from_metadata(metadata: &Metadata) -> Self {
        Self {
            size_bytes: metadata.len(),
            modified_s: metadata.mtime(),
            modified_ns: metadata.mtime_nsec(),
            changed_s: metadata.ctime(),
            changed_ns: metadata.ctime_nsec(),
        }
    }

    /// The time of the last writing, as bytes.
    pub fn modified_time_bytes(&self) -> [u8; 16] {
        ((i128::from(self.modified_s) << 64) | i128::from(self.modified_ns)).to_be_bytes()
    }
}

/// Whether a file lies on what a camera writes: a memory card, or a disc. Those are evidence, and are emptied afterwards.
pub fn is_on_card_or_disc(metadata: &Metadata) -> bool {
    mount_kind_and_options(metadata).is_some_and(|(kind, _)| CARDS.contains(&kind.as_str()))
}

/// The kind of a file's file system, and its options.
pub fn mount_kind_and_options(metadata: &Metadata) -> Option<(String, String)> {
    /// The kernel takes longer to print its table than a small file takes to read. No card is swapped within this time.
    const FRESH: Duration = Duration::from_millis(20);
    static MOUNTS: Mutex<Option<(Instant, String)>> = Mutex::new(None);
    let mut known = MOUNTS.lock().unwrap_or_else(PoisonError::into_inner);
    if !known
        .as_ref()
        .is_some_and(|(at, mounts)| at.elapsed() < FRESH && find_mountinfo_entry(mounts, metadata.dev()).is_some())
    {
        *known = Some((Instant::now(), fs::read_to_string("/proc/self/mountinfo").ok()?));
    }
    let mut words = find_mountinfo_entry(&known.as_ref()?.1, metadata.dev())?.split(' ').map(str::to_owned);
    words.next().zip(words.nth(1))
}

/// File systems of cards and discs, as the kernel names them; `fuseblk` is exFAT and NTFS where the kernel knows neither.
const CARDS: [&str; 7] = ["vfat", "msdos", "exfat", "fuseblk", "ntfs3", "iso9660", "udf"];

/// Kind, source and options of a device's file system, by the kernel's table of mounts: `36 35 98:0 / /mnt rw shared:1 - ext4 /dev/sda rw`.
fn find_mountinfo_entry(mounts: &str, device: u64) -> Option<&str> {
    let major = (device >> 8 & 0xfff) | (device >> 32 & 0xffff_f000);
    let minor = (device & 0xff) | (device >> 12 & 0xffff_ff00);
    let number = format!("{major}:{minor}");
    let line = mounts.lines().find(|line| line.split(' ').nth(2) == Some(&number))?;
    Some(line.split_once(" - ")?.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kind_of_a_file_system_is_found_by_its_device() {
        let mounts = "22 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw\n\
                      31 22 7:300 / /media/card\\0401 rw,relatime shared:7 master:2 - vfat /dev/loop3 rw,utf8\n";
        for (device, kind) in [
            (254 << 8, Some("ext4 /dev/vda rw")),
            (7 << 8 | 0x10_002c, Some("vfat /dev/loop3 rw,utf8")),
            (9 << 8, None),
        ] {
            assert_eq!(find_mountinfo_entry(mounts, device), kind, "{device:#x}");
        }
    }

    #[test]
    fn a_file_that_cannot_be_written_leaves_no_draft() {
        let folder = tempfile::tempdir().expect("a folder");
        let taken = folder.path().join("taken");
        create_folder_durably(&taken.join("by a folder")).expect("makes both");
        replace_atomically(&taken, b"x").expect_err("a folder is there");
        assert_eq!(fs::read_dir(folder.path()).expect("lists").count(), 1);
    }

    #[test]
    fn those_who_write_the_same_file_take_turns_and_what_a_dead_process_left_is_used_again() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("state");
        fs::write(with_suffix(&path, DRAFT), [9; 50_000]).expect("left behind");
        std::thread::scope(|scope| {
            for number in 1..=4_usize {
                let path = &path;
                scope.spawn(move || {
                    (0..20).for_each(|_| replace_atomically(path, &vec![0; number * 1000]).expect("writes"))
                });
            }
        });
        assert!(matches!(fs::metadata(&path).expect("there").len(), 1000 | 2000 | 3000 | 4000));
        assert_eq!(fs::read_dir(folder.path()).expect("lists").count(), 1, "a draft is left");
    }
}
