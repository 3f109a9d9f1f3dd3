//! A docked card, as the service sees it: a folder with its bay's name, and beside it what the mounter knows.
//!
//! ```text
//!  MOUNTS/BAY        a link to where the card is mounted; in a trial, any folder
//!  MOUNTS/BAY.json   the note, written before the link
//!  MOUNTS/.socket    a card is writable while a connection that has named it stays open
//! ```

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::Shutdown;
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};

use crate::usb::Place;

pub(crate) const SOCKET: &str = ".socket";
/// The mounter's answer where it has done what was asked.
pub(crate) const DONE: &str = "ok";
/// Its error for a card that this kernel cannot read. The service says that in the reader's language.
pub(crate) const NO_EXFAT: &str = "the kernel has no exFAT";
const MOUNTER_TIMEOUT: Duration = Duration::from_secs(120);

/// The mounter's note about a card.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Note {
    /// Before and after it was unlocked.
    pub(crate) usb_ids: Vec<String>,
    pub(crate) serials: Vec<String>,
    /// The serial number that the unlock program gave.
    pub(crate) unlocked: Option<String>,
    /// The camera's clock minus the station's.
    pub(crate) offset_ms: Option<i64>,
    pub(crate) battery_percent: Option<u8>,
    /// The mounted volumes.
    pub(crate) volumes: Vec<Place>,
    /// Why nothing is.
    pub(crate) error: Option<String>,
}

#[derive(Clone, Debug)]
pub(crate) struct Card {
    pub(crate) root: PathBuf,
    pub(crate) note: Note,
    entry: PathBuf,
    plug: Plug,
}

/// Tells one card in a bay from the next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Plug(u64, Option<SystemTime>, Option<PathBuf>);

impl Plug {
    /// It does not touch the card, which may hang.
    pub(crate) fn from_bay_entry(entry: &Path) -> Option<Self> {
        let found = entry.symlink_metadata().ok().filter(|found| !found.is_file())?;
        Some(Self(found.ino(), found.created().ok(), entry.read_link().ok()))
    }
}

impl Card {
    pub(crate) fn from_bay_entry(entry: PathBuf, plug: Plug) -> Self {
        let root = plug.2.as_ref().map_or_else(|| entry.clone(), |target| entry.with_file_name(target));
        let note = match std::fs::read(mounter_note_path(&entry)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Note::default()),
            bytes => bytes.and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)),
        };
        let note = note.unwrap_or_else(|error| Note { error: Some(error.to_string()), ..Note::default() });
        Self { root, note, entry, plug }
    }

    /// A card that was pulled stays mounted for a moment, and lists as empty without an error. So the disk is asked too.
    pub(crate) fn is_present(&self) -> bool {
        Plug::from_bay_entry(&self.entry).as_ref() == Some(&self.plug)
            && self.note.volumes.iter().all(Place::is_present_with_medium)
    }

    /// Does something while the card is writable. Afterwards it is synced, and read-only again.
    pub(crate) fn run_while_writable(&self, work: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        if self.note.volumes.is_empty() {
            return work();
        }
        let mut mounter = UnixStream::connect(self.entry.with_file_name(SOCKET))?;
        mounter.set_read_timeout(Some(MOUNTER_TIMEOUT))?;
        let mut answers = BufReader::new(mounter.try_clone()?.take(4096)).lines();
        let mut answer = || match answers.next().transpose()? {
            Some(line) if line == DONE => Ok(()),
            line => Err(line.map_or_else(|| io::ErrorKind::UnexpectedEof.into(), io::Error::other)),
        };
        writeln!(mounter, "{}", self.root.file_name().unwrap_or_default().display())?;
        answer()?;
        let worked = work();
        mounter.shutdown(Shutdown::Write)?;
        let is_read_only = answer();
        worked.and(is_read_only)
    }
}

pub(crate) fn mounter_note_path(entry: &Path) -> PathBuf {
    entry.with_extension("json")
}
