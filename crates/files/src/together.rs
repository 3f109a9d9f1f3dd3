//! Writes many small files with few syncs. When a function returns `Ok`, all its files and their names are durable.
//!
//! One `syncfs` stands for the syncs of all files of a file system, but only where it promises as much as `fsync` and
//! will not take long. Elsewhere each file is synced, and only the folders' syncs are shared.

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use bytes::Bytes;

use crate::file;

/// With fewer files, `syncfs` saves too little.
const FILES_MIN: usize = 4;
/// FUSE and network file systems may answer `syncfs` without asking their server.
const LOCAL_KINDS: [&str; 4] = ["ext4", "xfs", "btrfs", "tmpfs"];
/// Earlier kernels do not report failed writes to `syncfs`, or not those of the file system's journal.
const KERNEL_MIN: [u32; 2] = [5, 17];
/// `syncfs` also waits for what others have written, such as the films that a station is copying.
const UNWRITTEN_KIB_MAX: u64 = 256 << 10;
/// Syncs that run side by side share the commits of a file system's journal.
const SYNCS_AT_ONCE: usize = 8;

/// A file that shall be whole or absent.
#[derive(Clone, Debug)]
pub struct AtomicFile {
    pub path: PathBuf,
    /// What follows its name while it is written, such as [`file::DRAFT`].
    pub draft_ending: &'static str,
    pub bytes: Bytes,
}

/// Like [`file::replace_atomically`] for each file, but fails where that would wait for another writer. After an error some
/// files may have their names, and those are whole.
pub fn replace_all_atomically(files: &[AtomicFile]) -> io::Result<()> {
    let names: Vec<_> = files.iter().map(|whole| file::with_suffix(&whole.path, whole.draft_ending)).collect();
    let mut drafts = Vec::new();
    let written = files.iter().zip(&names).try_for_each(|(whole, name)| {
        let draft = try_open_locked_draft(name)?;
        let filled = overwrite_contents(&draft, &whole.bytes);
        drafts.push(draft);
        filled
    });
    let named = written
        .and_then(|()| sync_contents(&drafts))
        .and_then(|_| files.iter().zip(&names).try_for_each(|(whole, name)| fs::rename(name, &whole.path)));
    if named.is_err() {
        for (_, name) in drafts.iter().zip(&names).filter(|(draft, name)| file::is_file_at_path(draft, name)) {
            // The first error is the one that says why.
            let _ = file::remove_if_exists(name);
        }
    }
    named?;
    sync_parent_folders(files.iter().map(|whole| whole.path.as_path()))
}

/// Writes files in place, which saves an inode and a rename for each. A crash may tear them, so their reader must be
/// able to tell, and to do without them.
pub fn overwrite_all_in_place(files: &[(PathBuf, Vec<u8>)]) -> io::Result<()> {
    let written = files.iter().map(|(path, bytes)| {
        // Nothing else would use up the draft of a `file::replace_atomically` whose process has died.
        let draft = file::with_suffix(path, file::DRAFT);
        if draft.exists()
            && let Ok(_held) = try_open_locked_draft(&draft)
        {
            file::remove_if_exists(&draft)?;
        }
        open_for_writing(path).and_then(|file| overwrite_contents(&file, bytes).map(|()| file))
    });
    match sync_contents(&written.collect::<io::Result<Vec<_>>>()?)? {
        Synced::WithNames => Ok(()),
        Synced::ContentsOnly => sync_parent_folders(files.iter().map(|(path, _)| path.as_path())),
    }
}

/// What is durable after [`sync_contents`].
enum Synced {
    ContentsOnly,
    /// Whole file systems were synced, and so the folders too.
    WithNames,
}

fn open_for_writing(path: &Path) -> io::Result<File> {
    File::options().write(true).create(true).truncate(false).open(path)
}

/// Never waits: two writers that each hold many drafts could wait for one another.
fn try_open_locked_draft(draft: &Path) -> io::Result<File> {
    let file = open_for_writing(draft)?;
    // Some network file systems know no locks, and give another error.
    if matches!(file.try_lock(), Err(TryLockError::WouldBlock)) || !file::is_file_at_path(&file, draft) {
        return Err(io::ErrorKind::ResourceBusy.into());
    }
    Ok(file)
}

fn overwrite_contents(mut file: &File, bytes: &[u8]) -> io::Result<()> {
    file.write_all(bytes)?;
    if file.metadata()?.len() > bytes.len() as u64 { file.set_len(bytes.len() as u64) } else { Ok(()) }
}

fn sync_parent_folders<'a>(paths: impl Iterator<Item = &'a Path>) -> io::Result<()> {
    paths
        .map(|path| (path.parent(), path))
        .collect::<BTreeMap<_, _>>()
        .into_values()
        .try_for_each(file::sync_parent_folder)
}

fn sync_contents(files: &[File]) -> io::Result<Synced> {
    let mut by_device = BTreeMap::<_, Vec<_>>::new();
    for file in files {
        by_device.entry(file.metadata()?.dev()).or_default().push(file);
    }
    by_device.values().try_fold(Synced::WithNames, |so_far, files| match files[..] {
        [only] => only.sync_all().map(|()| Synced::ContentsOnly),
        // `syncfs` reports the errors since its descriptor was opened, so it gets the oldest.
        [first, ..] if files.len() >= FILES_MIN && may_use_syncfs(first) => sync_file_system(first).map(|()| so_far),
        _ => sync_each_in_parallel(files).map(|()| Synced::ContentsOnly),
    })
}

fn may_use_syncfs(file: &File) -> bool {
    let text = |path| fs::read_to_string(path).unwrap_or_default();
    let mount = file.metadata().ok().and_then(|metadata| file::mount_kind_and_options(&metadata));
    mount.is_some_and(|(kind, _)| {
        is_syncfs_safe_and_quick(&kind, &text("/proc/sys/kernel/osrelease"), &text("/proc/meminfo"))
    })
}

fn is_syncfs_safe_and_quick(kind: &str, kernel: &str, meminfo: &str) -> bool {
    let version = kernel.split(['.', '-']).take(2).map(|part| part.parse::<u32>().unwrap_or(0));
    let kib =
        |name| meminfo.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()?.parse::<u64>().ok();
    let is_quick =
        kib("Dirty:").zip(kib("Writeback:")).is_some_and(|(dirty, moving)| dirty + moving <= UNWRITTEN_KIB_MAX);
    LOCAL_KINDS.contains(&kind) && version.ge(KERNEL_MIN) && is_quick
}

/// Calls the C library and not `rustix`, so that the tests' simulated power cuts see the sync.
fn sync_file_system(file: &File) -> io::Result<()> {
    // SAFETY: the call takes no pointer, and `file` keeps the descriptor open.
    if unsafe { libc::syncfs(file.as_raw_fd()) } != 0 {
        return Err(io::Error::last_os_error());
    }
    // On ext4 without a journal, the last metadata is written after `syncfs` has flushed the drive's cache.
    file.sync_all()
}

fn sync_each_in_parallel(files: &[&File]) -> io::Result<()> {
    std::thread::scope(|scope| {
        let shares = files.chunks(files.len().div_ceil(SYNCS_AT_ONCE));
        let threads: Vec<_> =
            shares.map(|share| scope.spawn(move || share.iter().try_for_each(|file| file.sync_all()))).collect();
        threads.into_iter().try_for_each(|thread| thread.join().expect("a sync does not panic"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_whole_file_system_is_synced_only_if_it_is_local_reports_errors_and_has_little_to_write() {
        let idle = "Dirty:   120 kB\nWriteback:  0 kB\n";
        let busy = "Dirty:   120 kB\nWriteback:  900000 kB\n";
        for (kind, kernel, meminfo, expected) in [
            ("ext4", "6.1.0-18-amd64", idle, true),
            ("xfs", "5.17.0", idle, true),
            ("ext4", "5.4.0", idle, false),
            ("ext4", "4.19.90", idle, false),
            ("ext4", "", idle, false),
            ("ext4", "6.1.0", busy, false),
            ("ext4", "6.1.0", "", false),
            ("fuseblk", "6.1.0", idle, false),
            ("cifs", "6.1.0", idle, false),
        ] {
            assert_eq!(is_syncfs_safe_and_quick(kind, kernel, meminfo), expected, "{kind} {kernel} {meminfo}");
        }
    }

    #[test]
    fn a_longer_draft_is_used_again_and_a_failure_leaves_none() {
        let folder = tempfile::tempdir().expect("a folder");
        let whole = |name: &'static str| AtomicFile {
            path: folder.path().join(name),
            draft_ending: ".new",
            bytes: name.into(),
        };
        fs::write(folder.path().join("b.new"), "left by a dead process").expect("writes");
        replace_all_atomically(&["a", "b", "c", "d"].map(whole)).expect("writes");
        assert_eq!(fs::read(folder.path().join("b")).expect("reads"), b"b");
        let twice = replace_all_atomically(&["e", "f", "e"].map(whole)).expect_err("one draft has two writers");
        assert_eq!(twice.kind(), io::ErrorKind::ResourceBusy);
        assert_eq!(fs::read_dir(folder.path()).expect("lists").count(), 4);
    }
}
