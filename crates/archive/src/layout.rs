//! The objects of an archive, as `docs/formats/archive.md` describes them.
//!
//! ```text
//!  heads/ID-…   the list of everything else in meta/      locked for the key lock
//!  meta/ID-…    tables of the metadata, and indexes       locked while the newest head lists them
//!  packs/ID/…   sealed chunks, and nothing else           locked while an item in them is kept
//! ```

use std::{fs::File, io::Write as _, path::Path};

use bytes::BytesMut;
use serde::{Deserialize, Serialize};
use strongroom_codec::backup::BackupKey;
use strongroom_custody::archive::copies::PackId;
use strongroom_types::{ClusterId, Message, RecordSeq, Refusal, msg};

use crate::targets::{Object, Target, trouble};

pub const FORMAT: &str = "strongroom-archive/1";
/// In a folder that [`download`] has filled, the file with [`Head::contents`]. Each table has its id as its name.
pub const CONTENTS: &str = "contents";

const HEAD_BYTES_MAX: usize = 256 << 20;
const RANGE_BYTES: usize = 8 << 20;

/// A complete state of the metadata.
#[derive(Serialize, Deserialize)]
pub struct Head {
    pub format: String,
    /// Of its own object, so that an old head cannot pass for a newer one.
    pub name: String,
    pub at_unix_ms: i64,
    pub records: u64,
    /// The genesis file, in hex.
    pub genesis: String,
    /// The certificates of the authorities of people.
    pub client_ca: String,
    /// What a backup's head holds, in hex.
    pub contents: String,
    pub tables: Vec<Part>,
    pub indexes: Vec<Part>,
}

/// An object below `meta/`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Part {
    /// Parts with the same id hold the same.
    pub id: String,
    /// Of the archive when it was written.
    pub rewrites: u64,
    #[serde(flatten)]
    pub object: Object,
    pub size_bytes: u64,
    /// Of the stored bytes.
    pub blake3: String,
    pub locked_until_unix_ms: i64,
}

/// What every name of one archive of one cluster holds, so that several can share a place.
#[derive(Clone)]
pub(crate) struct Names(String);

impl Names {
    pub(crate) fn new(cluster: ClusterId, archive: RecordSeq) -> Self {
        Self(format!("{}-{}", hex::encode(cluster.as_bytes()), archive.0))
    }

    pub(crate) fn heads(&self) -> String {
        format!("heads/{}-", self.0)
    }

    pub(crate) fn parts(&self) -> String {
        format!("meta/{}-", self.0)
    }

    /// Heads sort from old to new. `term` is that of the last restore.
    pub(crate) fn head(&self, (term, records, at_ms): (u64, u64, i64), random: [u8; 4]) -> String {
        format!("{}{term:012}-{records:012}-{at_ms:013}-{}", self.heads(), hex::encode(random))
    }

    /// A part that holds no key which was taken out before the record `clean`.
    pub(crate) fn part(&self, clean: RecordSeq, random: [u8; 12]) -> String {
        format!("{}{}-{}", self.parts(), clean.0, hex::encode(random))
    }

    /// The `clean` in the name of a part.
    pub(crate) fn clean_of(&self, name: &str) -> RecordSeq {
        let number = name.strip_prefix(&self.parts()).and_then(|rest| rest.split('-').next()?.parse().ok());
        RecordSeq(number.unwrap_or(0))
    }

    pub(crate) fn pack(&self, (day, random): PackId, version: &str) -> Object {
        Object { name: format!("packs/{}/{day}/{random:016x}", self.0), version: version.to_owned() }
    }
}

/// The heads whose names begin with `heads/` and `start`, the newest first.
///
/// # Errors
/// Those of the target.
pub async fn heads(target: &dyn Target, start: &str) -> Result<Vec<(Object, u64)>, Refusal> {
    let mut heads = target.list(&format!("heads/{}", start.trim_start_matches("heads/"))).await?;
    heads.retain(|(object, _)| !object.name.ends_with(".partial"));
    // By what follows the cluster and the archive.
    heads.sort_by_cached_key(|(object, _)| std::cmp::Reverse(object.name.splitn(3, '-').last().map(str::to_owned)));
    Ok(heads)
}

/// None where it is not a head of this name under this key.
///
/// # Errors
/// Those of the target.
pub async fn open_head(
    target: &dyn Target,
    key: &BackupKey,
    (object, size_bytes): &(Object, u64),
) -> Result<Option<Head>, Refusal> {
    let Some(size_bytes) = usize::try_from(*size_bytes).ok().filter(|size| *size <= HEAD_BYTES_MAX) else {
        return Ok(None);
    };
    let Some(mut bytes) = target.read(object, 0, size_bytes).await? else { return Ok(None) };
    let head = key.open(&mut bytes).and_then(|text| serde_json::from_slice::<Head>(text).ok());
    Ok(head.filter(|head| head.format == FORMAT && head.name == object.name))
}

/// Reads a part range by range, and answers whether it is the one that its head names.
pub(crate) async fn read_part(
    target: &dyn Target,
    part: &Part,
    mut each: impl FnMut(BytesMut) -> Result<(), Refusal>,
) -> Result<bool, Refusal> {
    let mut hasher = blake3::Hasher::new();
    while hasher.count() < part.size_bytes {
        let size_bytes =
            usize::try_from(part.size_bytes - hasher.count()).map_or(RANGE_BYTES, |left| left.min(RANGE_BYTES));
        let Some(bytes) = target.read(&part.object, hasher.count(), size_bytes).await? else { return Ok(false) };
        hasher.update(&bytes);
        each(bytes)?;
    }
    Ok(hasher.finalize().to_hex().as_str() == part.blake3)
}

/// Writes the tables of a head into a folder, as they are: encrypted. `progress` gets the size of each range.
///
/// # Errors
/// Those of the target and the folder, and where a table is missing or changed.
pub async fn download(target: &dyn Target, head: &Head, folder: &Path, progress: impl Fn(u64)) -> Result<(), Refusal> {
    let unwritten = |error: std::io::Error| {
        trouble(msg!("path-write-failed", path = folder).because(Message::of_error(&error)), Message::none())
    };
    let damaged = |name: &str| trouble(msg!("archive-object-damaged", object = name), msg!("hint-archive-older-head"));
    let contents = hex::decode(&head.contents).map_err(|_| damaged(&head.name))?;
    File::create_new(folder.join(CONTENTS))
        .and_then(|mut file| file.write_all(&contents).and_then(|()| file.sync_all()))
        .map_err(unwritten)?;
    for part in &head.tables {
        let id = hex::decode(&part.id).map_err(|_| damaged(&head.name))?;
        let mut file = File::create_new(folder.join(hex::encode(id))).map_err(unwritten)?;
        let write = |bytes: BytesMut| {
            progress(bytes.len() as u64);
            file.write_all(&bytes).map_err(unwritten)
        };
        if !read_part(target, part, write).await? {
            return Err(damaged(&part.object.name));
        }
        file.sync_all().map_err(unwritten)?;
    }
    Ok(())
}
