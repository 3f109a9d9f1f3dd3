//! How a package rests between its assembly and its download.
//!
//! ```text
//!  copies          the digest and the length of each item in it, written first
//!  NAME.enc        an archive, an image or a letter, encrypted
//!  NAME.key        its key
//! ```
//! Plain footage is in the folder only while the package is assembled. Of one that broke off, only its session stays.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use strongroom_client::copy_out::outgoing::OutgoingFolder;
use strongroom_files::at_rest::{self, Key};
use strongroom_files::file;
use strongroom_proto::holder::HeldCopy;

/// Names what the limits of a package's items were when it was begun.
pub(crate) const LIMITS_FILE: &str = "limits";
const COPIES_FILE: &str = "copies";
const FINISHED: [&str; 3] = [".zip", ".iso", ".pdf"];

/// Whether a file only describes its package.
pub(crate) fn is_metadata_file(name: &std::ffi::OsStr) -> bool {
    name == LIMITS_FILE || name == COPIES_FILE
}

pub(super) fn write_copy_list(folder: &Path, copies: &[HeldCopy]) -> io::Result<()> {
    let lines: String =
        copies.iter().map(|copy| format!("{} {}\n", hex::encode(&copy.blake3), copy.size_bytes)).collect();
    file::replace_atomically(&folder.join(COPIES_FILE), lines.as_bytes())
}

/// A package of an earlier release names none.
pub(super) fn read_copy_list(folder: &Path) -> io::Result<Vec<HeldCopy>> {
    let text = match fs::read_to_string(folder.join(COPIES_FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
        text => text?,
    };
    let copy = |line: &str| {
        let (digest, size) = line.split_once(' ')?;
        Some(HeldCopy {
            blake3: hex::decode(digest).ok()?.into(),
            size_bytes: size.parse().ok()?,
            ..Default::default()
        })
    };
    text.lines().map(|line| copy(line).ok_or_else(|| io::ErrorKind::InvalidData.into())).collect()
}

/// The names and sizes of the files that can be downloaded.
pub(super) fn list_finished_files(folder: &Path) -> Vec<(String, u64)> {
    let file = |entry: fs::DirEntry| {
        Some((entry.file_name().into_string().ok()?.strip_suffix(".enc")?.to_owned(), entry.metadata().ok()?.len()))
    };
    let mut files: Vec<_> = fs::read_dir(folder).into_iter().flatten().flatten().filter_map(file).collect();
    files.sort();
    files
}

/// The path and the key of one of those.
pub(crate) fn load_path_and_key(folder: &Path, name: &str) -> io::Result<(PathBuf, Key)> {
    Ok((folder.join(format!("{name}.enc")), Key::load(&folder.join(format!("{name}.key")))?))
}

/// Encrypts what is finished, and deletes all other footage. A folder in which somebody assembles is left alone. It blocks.
pub(super) fn encrypt_and_delete_plaintext(folder: &Path) -> io::Result<()> {
    let lock = File::open(folder)?;
    if let Err(fs::TryLockError::WouldBlock) = lock.try_lock() {
        return Ok(());
    }
    let is_finished = !OutgoingFolder::has_interrupted_run(folder);
    let changed_at = lock.metadata()?.modified()?;
    let mut entries = fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>()?;
    // The bags go first, which makes the room for encrypting.
    entries.sort_by_key(|entry| !entry.path().is_dir());
    for entry in entries {
        let path = entry.path();
        let name = entry.file_name().to_string_lossy().into_owned();
        let beside = |ending: &str| folder.join(format!("{name}.{ending}"));
        if entry.file_type()?.is_dir() {
            fs::remove_dir_all(path)?;
        } else if is_finished && FINISHED.iter().any(|ending| name.ends_with(ending)) && !beside("enc").exists() {
            Key::create(&beside("key"))?.encrypt_and_remove_plain(&path, &beside("enc"))?;
        } else if !(is_metadata_file(name.as_ref())
            || name.starts_with('.')
            || name.ends_with(".enc")
            || name.ends_with(".key"))
        {
            file::remove_if_exists(&path)?;
        }
    }
    // Its three days do not begin again.
    lock.set_modified(changed_at)
}

/// The keys go first, and the list of copies last: until then the console still answers for them.
pub(super) fn erase_folder(folder: &Path) -> io::Result<()> {
    let mut paths: Vec<_> = fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<io::Result<_>>()?;
    let is_key = |path: &Path| path.extension().is_some_and(|ending| ending == "key");
    paths.sort_by_key(|path| (!is_key(path), path.ends_with(COPIES_FILE)));
    for path in paths {
        match path {
            path if path.is_dir() => fs::remove_dir_all(path)?,
            path if is_key(&path) => at_rest::destroy_key(&path)?,
            path => file::remove_if_exists(&path)?,
        }
    }
    fs::remove_dir(folder)?;
    file::sync_parent_folder(folder)
}
