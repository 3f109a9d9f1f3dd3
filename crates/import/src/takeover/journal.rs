//! A takeover's own folder: its settings, the files that it has seen, and a line for each row that is in the cluster.
//!
//! A line is written only after the seal's receipt has been verified. One that a power cut has torn or lost means that its
//! row is sent again, and the cluster then answers with the same item. So lines are synced only when a run ends.

use std::collections::HashMap;
use std::ffi::OsStr;
use std::fs::{File, TryLockError};
use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use strongroom_client::Failure;
use strongroom_files::file;
use strongroom_types::{ClusterId, ItemId, msg};

use super::Settings;

/// Names a row, whatever its place in the index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Key(pub(super) [u8; 16]);

#[derive(Clone, Copy)]
pub(super) struct Taken {
    pub(super) item: ItemId,
    pub(super) is_different: bool,
}

pub struct Journal {
    folder: PathBuf,
    lines: File,
}

impl Key {
    pub(super) fn new(name: &str, path: &str, [number, case]: [&str; 2]) -> Self {
        let parts = serde_json::json!([name, path, number, case]);
        Self(*blake3::hash(parts.to_string().as_bytes()).as_bytes().first_chunk().expect("a digest has 32 bytes"))
    }
}

impl Journal {
    /// Opens that of a takeover below a folder of state. Only one process has it at a time.
    pub fn open(state: &Path, cluster: ClusterId, name: &str) -> Result<Self, Failure> {
        let folder =
            state.join("takeovers").join(format!("{cluster}-{}", &blake3::hash(name.as_bytes()).to_hex()[..16]));
        let path = folder.join("taken");
        let opened =
            file::create_folder_durably(&folder).and_then(|()| File::options().create(true).append(true).open(&path));
        let lines = opened.map_err(Failure::file_error_mapper("write", &path))?;
        match lines.try_lock() {
            Ok(()) => Ok(Self { folder, lines }),
            Err(TryLockError::WouldBlock) => Err(Failure::failed(msg!("takeover-runs-already", name))),
            Err(TryLockError::Error(error)) => Err(Failure::file_error_mapper("write", &path)(error)),
        }
    }

    /// Empty before the first run.
    pub fn read_settings(&self) -> Result<Settings, Failure> {
        let path = self.folder.join("settings.json");
        let Some(bytes) = file::read_and_sync(&path).map_err(Failure::file_error_mapper("read", &path))? else {
            return Ok(Settings::default());
        };
        serde_json::from_slice(&bytes).map_err(|error| Failure::file_error_mapper("read", &path)(error.into()))
    }

    pub fn store_settings(&self, settings: &Settings) -> Result<(), Failure> {
        let path = self.folder.join("settings.json");
        let bytes = serde_json::to_vec_pretty(settings).map_err(std::io::Error::from);
        bytes
            .and_then(|bytes| file::replace_atomically(&path, &bytes))
            .map_err(Failure::file_error_mapper("write", &path))
    }

    /// The files that earlier runs saw. A journal of 0.2.0 has none.
    pub(super) fn read_seen_files(&self) -> Result<Vec<Box<Path>>, Failure> {
        let path = self.folder.join("seen");
        let bytes = match std::fs::read(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
            read => read.map_err(Failure::file_error_mapper("read", &path))?,
        };
        let whole = bytes.split_last_chunk::<32>().filter(|(paths, digest)| blake3::hash(paths) == **digest);
        let (paths, _) = whole.ok_or_else(|| Failure::failed(msg!("takeover-seen-damaged", path = path.display())))?;
        let paths = paths.split(|byte| *byte == 0).filter(|path| !path.is_empty());
        Ok(paths.map(|path| Path::new(OsStr::from_bytes(path)).into()).collect())
    }

    pub(super) fn has_seen_list(&self) -> Result<bool, Failure> {
        self.has_file_named("seen")
    }

    /// Whether its list of files began after the takeover's first item, and so may lack what earlier runs saw.
    pub(super) fn is_seen_list_started_late(&self) -> Result<bool, Failure> {
        self.has_file_named("late")
    }

    pub(super) fn mark_seen_list_started_late(&self) -> Result<(), Failure> {
        let path = self.folder.join("late");
        file::replace_atomically(&path, b"").map_err(Failure::file_error_mapper("write", &path))
    }

    fn has_file_named(&self, name: &str) -> Result<bool, Failure> {
        let path = self.folder.join(name);
        path.try_exists().map_err(Failure::file_error_mapper("read", &path))
    }

    /// Each path ends with a zero byte, and the list with its BLAKE3.
    pub(super) fn store_seen_files<'a>(&self, files: impl Iterator<Item = &'a Path>) -> Result<(), Failure> {
        let path = self.folder.join("seen");
        let mut bytes = Vec::new();
        for file in files {
            bytes.extend_from_slice(file.as_os_str().as_bytes());
            bytes.push(0);
        }
        let digest = blake3::hash(&bytes);
        bytes.extend_from_slice(digest.as_bytes());
        file::replace_atomically(&path, &bytes).map_err(Failure::file_error_mapper("write", &path))
    }

    pub(super) fn read_taken_rows(&self) -> Result<HashMap<Key, Taken>, Failure> {
        let path = self.folder.join("taken");
        let mut taken = HashMap::new();
        for line in BufReader::new(File::open(&path).map_err(Failure::file_error_mapper("read", &path))?).split(b'\n') {
            match parse_line(&line.map_err(Failure::file_error_mapper("read", &path))?) {
                Some((key, Some(one))) => taken.insert(key, one),
                Some((key, None)) => taken.remove(&key),
                None => None,
            };
        }
        Ok(taken)
    }

    /// None says that the cluster no longer knows the row's item.
    pub(super) fn append_row_outcome(&self, key: Key, taken: Option<Taken>) -> Result<(), Failure> {
        let said = taken.map_or_else(
            || "- unknown".to_owned(),
            |it| format!("{} {}", it.item, if it.is_different { "different" } else { "taken" }),
        );
        // The line break comes first, so that a torn line does not spoil the next.
        (&self.lines)
            .write_all(format!("\n{} {said}", hex::encode(key.0)).as_bytes())
            .map_err(Failure::file_error_mapper("write", &self.folder))
    }

    pub(super) fn sync(&self) -> Result<(), Failure> {
        self.lines
            .sync_data()
            .and_then(|()| file::sync_parent_folder(&self.folder))
            .map_err(Failure::file_error_mapper("write", &self.folder))
    }
}

fn parse_line(line: &[u8]) -> Option<(Key, Option<Taken>)> {
    let [key, item, outcome] = str::from_utf8(line).ok()?.split(' ').collect::<Vec<_>>()[..] else { return None };
    let taken = match outcome {
        "unknown" => None,
        "taken" | "different" => Some(Taken { item: item.parse().ok()?, is_different: outcome == "different" }),
        _ => return None,
    };
    Some((Key(hex::decode(key).ok()?.try_into().ok()?), taken))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_torn_line_is_forgotten_and_spoils_no_other() {
        let state = tempfile::tempdir().expect("a folder");
        let open = || Journal::open(state.path(), ClusterId::new([1; 16]), "old");
        let journal = open().expect("opens");
        let taken = Some(Taken { item: ItemId::new([7; 16]), is_different: true });
        assert!(open().is_err(), "two runs would send the same rows");
        (1..=2).for_each(|key| journal.append_row_outcome(Key([key; 16]), taken).expect("writes"));
        let size = journal.lines.metadata().expect("reads").len();
        journal.lines.set_len(size - 1).expect("cuts");
        for (key, taken) in [(3, taken), (4, taken), (4, None)] {
            journal.append_row_outcome(Key([key; 16]), taken).expect("writes");
        }
        let mut known: Vec<_> = journal.read_taken_rows().expect("reads").into_keys().map(|key| key.0[0]).collect();
        known.sort_unstable();
        assert_eq!(known, [1, 3]);
    }
}
