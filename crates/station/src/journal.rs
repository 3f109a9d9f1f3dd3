//! The rows on a station's disk. Each row is one small file of CBOR, replaced whole. Numbers are never reused.
//!
//! ```text
//!  spool/encrypted/
//!    ID.enc         a copy                       ID.entry         what it is, written after the copy is synced
//!    ID.key         its key                      ID.data          a plain copy of an earlier release, until it is encrypted
//!  left/DIGEST      a file that was taken, and that clearing leaves on its card
//!  suspect/ID       a file that a watched folder had while its camera was sealed
//!  known/ID.known   a sealed file without copy   dockings/ID.docking, until the cluster has its end
//!  receipts/        as `ingest --receipts`       roster, lock, wall, store
//! ```

use std::path::{Path, PathBuf};
use std::{fs, io};

use minicbor::bytes::ByteVec;
use strongroom_files::file;
use strongroom_types::media_facts::MediaFacts;
use strongroom_types::{DeviceId, ItemDigest, ItemId, MediaType, UnixMillis, named, rows};

use crate::roster::Claims;

/// Names a file of a camera, or a docking: 32 hexadecimal digits.
pub(crate) type Id = String;

/// A file that was taken.
#[derive(Clone, Debug, minicbor::Encode, minicbor::Decode)]
pub(crate) struct Entry {
    #[n(0)]
    pub(crate) id: Id,
    #[n(1)]
    pub(crate) bay: String,
    #[n(2)]
    pub(crate) claims: Claims,
    #[n(3)]
    pub(crate) file_name: String,
    #[n(4)]
    pub(crate) file_name_bytes: Option<ByteVec>,
    #[n(5)]
    pub(crate) start: UnixMillis,
    #[n(6)]
    pub(crate) end: UnixMillis,
    #[n(7)]
    pub(crate) media_type: Option<MediaType>,
    #[n(8)]
    pub(crate) facts: MediaFacts,
    #[n(9)]
    pub(crate) size_bytes: u64,
    #[n(10)]
    pub(crate) known: Remembered,
    /// The recording that this companion belongs to.
    #[n(11)]
    pub(crate) film: Option<Id>,
    /// The digest of the previous file under this path of a watched folder.
    #[n(12)]
    pub(crate) earlier: Option<ItemDigest>,
    #[n(13)]
    pub(crate) taken_at: UnixMillis,
    /// Makes the idempotency key of its upload. It is drawn anew when the cluster has lost the item.
    #[n(14)]
    pub(crate) seed: [u8; 32],
    /// The lost item that it is a copy of.
    #[n(15)]
    pub(crate) recovers: Option<ItemId>,
    /// How often its camera had been sealed as a suspected state secret when it was taken.
    #[n(16)]
    pub(crate) sealings: Option<u64>,
    /// Whether an upload under this seed has begun without a check for dark and silent stretches.
    #[n(17)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub(crate) goes_unchecked: bool,
}

/// The part of an entry that stays when its copy has gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub(crate) struct Remembered {
    #[n(0)]
    pub(crate) blake3: ItemDigest,
    #[n(1)]
    pub(crate) reads: Reads,
    /// Present once a receipt was verified and stored.
    #[n(2)]
    pub(crate) item: Option<ItemId>,
    /// Whether that item is known to be a removed secret.
    #[n(3)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub(crate) is_removed: bool,
}

named! {
    /// How far the bytes of a copy are confirmed by its source.
    pub enum Reads {
        0 Once = "once",
        1 Twice = "twice",
        2 Differ = "differ",
    }
}

/// A docking, as the cluster is told of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub(crate) struct DockingRow {
    #[n(0)]
    pub(crate) id: Id,
    #[n(1)]
    pub(crate) bay: String,
    #[n(2)]
    pub(crate) claims: Claims,
    #[n(3)]
    pub(crate) at: UnixMillis,
    #[n(4)]
    pub(crate) offset_ms: Option<i64>,
    #[n(5)]
    pub(crate) battery_percent: Option<u8>,
    #[n(6)]
    pub(crate) free_bytes: Option<u64>,
    /// Recordings without a receipt at its beginning.
    #[n(7)]
    pub(crate) to_send: u64,
    /// Those that have neither a copy nor a receipt. Until reading ends, that is all of them.
    #[n(8)]
    pub(crate) left: u64,
    /// None while the card is cleared.
    #[n(9)]
    pub(crate) deleted: Option<u64>,
    /// The device in whose register it stands.
    #[n(10)]
    pub(crate) entered_as: Option<DeviceId>,
    #[n(11)]
    pub(crate) via_folder: bool,
}

pub(crate) fn new_id() -> Id {
    hex::encode(rand::random::<[u8; 16]>())
}

pub(crate) fn write_row(path: &Path, row: &impl minicbor::Encode<()>) -> io::Result<()> {
    file::replace_atomically(path, &rows::encode(row))
}

/// None where there is no such file.
pub(crate) fn read_row<T: for<'a> minicbor::Decode<'a, ()>>(path: &Path) -> io::Result<Option<T>> {
    match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        bytes => minicbor::decode(&bytes?).map(Some).map_err(io::Error::other),
    }
}

/// The files of a folder that have this ending.
pub(crate) fn list_files_with_extension(folder: &Path, ending: &str) -> io::Result<Vec<PathBuf>> {
    let mut paths = fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.retain(|path| path.extension().is_some_and(|own| own == ending));
    Ok(paths)
}
