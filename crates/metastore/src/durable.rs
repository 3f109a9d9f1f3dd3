//! Crash-safe file operations: fsynced writes, renames and folders.
//!
//! Also the data version: each folder has a plain file that names its kind and version, which is read before anything
//! else in it is opened. An unknown version is refused. The log's folder also names the rules version, so that no
//! program applies an entry that was proposed under other rules.

use std::{
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
};

use strongroom_machine::rules;
use strongroom_types::{Message, ToMessage};

/// A failed operation on a file or folder.
#[derive(Debug, thiserror::Error, ToMessage)]
#[message("file-operation-failed", action = Message::term(act), path, error = source)]
pub struct FileError {
    /// The operation, as a verb.
    pub act: &'static str,
    pub path: PathBuf,
    pub source: io::Error,
}

/// A folder that this program may not open.
#[derive(Debug, thiserror::Error, ToMessage)]
pub enum FormatError {
    /// An unknown version, or not Strongroom's data.
    #[message("data-format-unknown", path, found = Message::quoted(found), expected = Message::quoted(expected))]
    Unknown {
        path: PathBuf,
        /// The header in the folder.
        found: String,
        /// The header that this release reads and writes.
        expected: String,
    },
    /// The log of an earlier release.
    #[message("metadata-needs-migration", path)]
    Earlier { path: PathBuf },
    /// The folder has files but no header.
    #[message("data-format-file-missing", path)]
    Missing { path: PathBuf },
    /// The folder could not be read.
    #[error(transparent)]
    File(#[from] FileError),
}

/// Version of everything that this crate stores, and of the rows in it.
pub const DATA_VERSION: u32 = 3;

const FORMAT_FILE: &str = "FORMAT";
const LOG_KIND: &str = "raft-log";

/// How an earlier release stored its metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
#[cbor(index_only)]
pub enum EarlierFormat {
    #[n(0)]
    DataVersion1,
    /// Today's data version, under earlier rules.
    #[n(1)]
    EarlierRules,
}

/// Checks the header of a folder of `kind`, or writes it if the folder is new.
pub(crate) fn check_or_write_folder_header(folder: &Path, kind: &str) -> Result<(), FormatError> {
    let rules = if kind == LOG_KIND { format!(" rules {}", rules::CURRENT) } else { String::new() };
    let expected = format!("strongroom {kind} {DATA_VERSION}{rules}");
    create_folder(folder)?;
    let header = folder.join(FORMAT_FILE);
    match fs::read_to_string(&header) {
        Ok(found) if found.trim_end() == expected => Ok(()),
        Ok(_) if read_earlier_format(folder).is_some() => Err(FormatError::Earlier { path: folder.to_owned() }),
        Ok(found) => Err(FormatError::Unknown {
            path: folder.to_owned(),
            found: found.trim_end().chars().take(80).collect(),
            expected,
        }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            // A crash may have left the header's draft. Anything else is data of an unknown version, which a new
            // header would pass off as current.
            let has_data = list_entry_names(folder)?.iter().any(|name| !name.ends_with(".tmp"));
            if has_data {
                return Err(FormatError::Missing { path: folder.to_owned() });
            }
            Ok(replace_file(&header, format!("{expected}\n").as_bytes())?)
        }
        Err(source) => Err(FileError { act: "read", path: header, source }.into()),
    }
}

/// The format of the log in `folder`, if an earlier release wrote it.
pub(crate) fn read_earlier_format(folder: &Path) -> Option<EarlierFormat> {
    let header = fs::read_to_string(folder.join(FORMAT_FILE)).ok()?;
    match header.split_whitespace().collect::<Vec<_>>()[..] {
        ["strongroom", LOG_KIND, "1"] => Some(EarlierFormat::DataVersion1),
        // Releases up to 0.4.0 do not name their rules here.
        ["strongroom", LOG_KIND, "3"] => Some(EarlierFormat::EarlierRules),
        ["strongroom", LOG_KIND, "3", "rules", version] if version.parse::<u32>().ok()? < rules::CURRENT => {
            Some(EarlierFormat::EarlierRules)
        }
        _ => None,
    }
}

/// Replaces the file at `path` atomically; durable when this returns.
pub(crate) fn replace_file(path: &Path, bytes: &[u8]) -> Result<(), FileError> {
    let mut draft = path.as_os_str().to_owned();
    draft.push(".tmp");
    let draft = PathBuf::from(draft);
    let write = || {
        let mut file = File::create(&draft)?;
        file.write_all(bytes)?;
        // Renamed before its sync, the file could be empty after a power cut, with the old bytes gone too.
        file.sync_all()?;
        fs::rename(&draft, path)
    };
    write().map_err(|source| FileError { act: "write", path: path.to_owned(), source })?;
    sync_parent(path)
}

/// Makes `folder` and its parents, durably.
pub(crate) fn create_folder(folder: &Path) -> Result<(), FileError> {
    if folder.is_dir() {
        return Ok(());
    }
    if let Some(parent) = folder.parent().filter(|parent| !parent.as_os_str().is_empty()) {
        create_folder(parent)?;
    }
    match fs::create_dir(folder) {
        Ok(()) => sync_parent(folder),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        Err(source) => Err(FileError { act: "create", path: folder.to_owned(), source }),
    }
}

/// Renames a folder whose contents are synced, durably.
pub(crate) fn rename_folder(from: &Path, to: &Path) -> Result<(), FileError> {
    fs::rename(from, to).map_err(|source| FileError { act: "rename", path: from.to_owned(), source })?;
    sync_parent(to)
}

/// Removes a folder recursively. A missing folder is not an error. The removal is not synced, so after a crash the
/// caller may find the folder again, whole or in part.
pub(crate) fn remove_folder(folder: &Path) -> Result<(), FileError> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(FileError { act: "remove", path: folder.to_owned(), source: error })
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

/// The bytes of a file; none if there is no such file.
pub(crate) fn read_file(path: &Path) -> Result<Option<Vec<u8>>, FileError> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(source) => Err(FileError { act: "read", path: path.to_owned(), source }),
    }
}

/// Names in a folder, ascending.
pub(crate) fn list_entry_names(folder: &Path) -> Result<Vec<String>, FileError> {
    let list = || {
        let mut names = fs::read_dir(folder)?
            .map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()))
            .collect::<io::Result<Vec<_>>>()?;
        names.sort();
        Ok(names)
    };
    list().map_err(|source| FileError { act: "list", path: folder.to_owned(), source })
}

/// Hard-links a file, or copies and syncs it if linking fails, as it does across file systems.
pub(crate) fn link_or_copy(from: &Path, to: &Path) -> Result<(), FileError> {
    if fs::hard_link(from, to).is_ok() {
        return Ok(());
    }
    copy_and_sync(from, to)
}

/// Copies and syncs a file.
pub(crate) fn copy_and_sync(from: &Path, to: &Path) -> Result<(), FileError> {
    fs::copy(from, to).map_err(|source| FileError { act: "copy", path: from.to_owned(), source })?;
    sync(to)
}

/// Syncs a file or a folder.
pub(crate) fn sync(path: &Path) -> Result<(), FileError> {
    let synced = File::open(path).and_then(|file| file.sync_all());
    synced.map_err(|source| FileError { act: "sync", path: path.to_owned(), source })
}

fn sync_parent(path: &Path) -> Result<(), FileError> {
    match path.parent() {
        Some(parent) if parent.as_os_str().is_empty() => sync(Path::new(".")),
        Some(parent) => sync(parent),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_of_another_version_or_without_a_header_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let folder = dir.path().join("state");
        check_or_write_folder_header(&folder, "state").unwrap();
        check_or_write_folder_header(&folder, "state").unwrap();
        // Earlier versions lack indexes that decisions rely on.
        for other in ["strongroom state 2", "strongroom state 4"] {
            fs::write(folder.join("FORMAT"), format!("{other}\n")).unwrap();
            let refused = check_or_write_folder_header(&folder, "state").unwrap_err();
            assert!(matches!(&refused, FormatError::Unknown { found, .. } if found == other), "{refused}");
        }
        fs::remove_file(folder.join("FORMAT")).unwrap();
        check_or_write_folder_header(&folder, "state").unwrap();
        fs::remove_file(folder.join("FORMAT")).unwrap();
        fs::write(folder.join("CURRENT"), "x").unwrap();
        assert!(matches!(check_or_write_folder_header(&folder, "state"), Err(FormatError::Missing { .. })));
    }

    #[test]
    fn a_log_opens_only_under_the_rules_that_wrote_it() {
        let dir = tempfile::tempdir().unwrap();
        let open = |header: String| {
            fs::write(dir.path().join("FORMAT"), header).unwrap();
            check_or_write_folder_header(dir.path(), LOG_KIND)
        };
        let under = |rules: u32| format!("strongroom raft-log 3 rules {rules}\n");
        open(under(rules::CURRENT)).unwrap();
        for earlier in
            ["strongroom raft-log 1\n".to_owned(), "strongroom raft-log 3\n".to_owned(), under(rules::CURRENT - 1)]
        {
            assert!(matches!(open(earlier), Err(FormatError::Earlier { .. })));
        }
        assert!(matches!(open(under(rules::CURRENT + 1)), Err(FormatError::Unknown { .. })));
    }

    #[test]
    fn a_replaced_file_holds_the_new_bytes_and_leaves_no_draft() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a");
        replace_file(&path, b"one").unwrap();
        replace_file(&path, b"two").unwrap();
        assert_eq!(read_file(&path).unwrap().as_deref(), Some(b"two".as_slice()));
        assert_eq!(list_entry_names(dir.path()).unwrap(), ["a"]);
    }
}
