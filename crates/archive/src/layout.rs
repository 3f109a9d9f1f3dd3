//! The objects of an archive, as `docs/formats/archive.md` describes them.
//!
//! ```text
//!  heads/ID-…   one state: it names its objects in meta/  locked for the key lock
//!  meta/ID-…    tables, indexes, and lists of them        locked while the newest head lists them
//!  packs/ID/…   encrypted chunks, and nothing else        locked while an item in them is kept
//!  tools/…      recover.py, and that description          locked as the heads are
//! ```

use std::{
    collections::BTreeMap,
    fs::File,
    io::{Seek as _, Write as _},
    path::Path,
};

use bytes::BytesMut;
use serde::{Deserialize, Serialize};
use strongroom_codec::{
    backup::BackupKey,
    seal::{GcmTag, SealedChunk, TAG_BYTES},
};
use strongroom_custody::archive::{
    ArchiveRegister,
    copies::{PackExtent, PackId, PackRow},
};
use strongroom_machine::{StoredChunk, error::internal_refusal};
use strongroom_types::{
    ArchiveSettings, Cite, ClusterId, Message, Reason, RecordSeq, Refusal, limits, msg, rows::Rows,
};

use crate::{
    history::{HeadName, HistoryId, Lineage, StatePosition},
    part::{self, Pair, SPARE},
    targets::{ArchiveReader, Object, Target, wrong_state_refusal},
    tree::{self, Tree},
};

pub use crate::part::MetadataPart;

/// In a folder that [`download_tables`] has filled, the file with [`Head::contents`]. Each table has its id as its name.
pub const CONTENTS: &str = "contents";

/// The largest head that a node writes or reads.
pub(crate) const HEAD_BYTES_MAX: usize = 256 << 20;
/// The largest head that a restore reads. Releases up to 0.2.0 wrote heads of any size.
const RESTORED_HEAD_BYTES_MAX: usize = 2 << 30;

/// How a head names its parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Format {
    /// The head lists every part. Releases up to 0.2.0 wrote it, and this one only reads it.
    #[serde(rename = "strongroom-archive/1")]
    Flat,
    /// The head names a tree of lists.
    #[serde(rename = "strongroom-archive/2")]
    Tree,
}

/// A complete state of the metadata.
#[derive(Clone, Serialize, Deserialize)]
pub struct Head {
    pub format: Format,
    /// The name of its own object, so that an old head cannot pass for a newer one.
    pub name: String,
    pub at_unix_ms: i64,
    pub records: u64,
    /// The genesis file, in hex.
    pub genesis: String,
    /// The certificates of the client CAs.
    pub client_ca: String,
    /// The contents of a backup's head, in hex.
    pub contents: String,
    #[serde(default)]
    pub tables: Vec<MetadataPart>,
    #[serde(default)]
    pub indexes: Vec<MetadataPart>,
    /// A second copy of each table and index. Heads from release f714812 lack this field and the following ones.
    #[serde(default)]
    pub spares: Vec<MetadataPart>,
    #[serde(default)]
    pub lineage: Lineage,
    /// The ledger's root at `records`, in hex.
    pub root: Option<String>,
    pub items: Option<u64>,
    /// Stored in the place of `tables`, `indexes` and `spares`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) tree: Option<Tree>,
    /// Both copies of each list of the tree.
    #[serde(skip)]
    pub lists: Vec<MetadataPart>,
    /// Why `tables` is incomplete.
    #[serde(skip)]
    pub(crate) tables_unlisted: Option<Refusal>,
}

impl Head {
    pub fn parts(&self) -> impl Iterator<Item = &MetadataPart> {
        self.tables.iter().chain(&self.indexes).chain(&self.spares).chain(&self.lists)
    }

    pub(crate) fn set_parts(&mut self, tables: Vec<Pair>, indexes: Vec<Pair>) {
        let apart = |pairs: Vec<Pair>| {
            pairs.into_iter().map(<(MetadataPart, MetadataPart)>::from).unzip::<_, _, Vec<_>, Vec<_>>()
        };
        let (tables, mut spares) = apart(tables);
        let (indexes, more) = apart(indexes);
        spares.extend(more);
        (self.tables, self.indexes, self.spares) = (tables, indexes, spares);
    }

    /// Its stored bytes. Refuses a head that could not be read again, because older states are pruned for it.
    pub(crate) fn encrypt_for_storage(&mut self, key: &BackupKey, bytes_max: usize) -> Result<Vec<u8>, Refusal> {
        let count = self.tables.len();
        let max = strongroom_metastore::backup::PARTS_MAX;
        if count > max {
            return Err(wrong_state_refusal(
                msg!("archive-too-many-tables", count, max),
                msg!("hint-operator-must-investigate"),
            ));
        }
        let sealed = key.encrypt(&self.serialize_json().map_err(internal_refusal)?);
        if sealed.len() > bytes_max {
            let cause = msg!("archive-head-not-written", max = bytes_max);
            return Err(wrong_state_refusal(cause, msg!("hint-report-software-fault")));
        }
        Ok(sealed)
    }

    fn serialize_json(&mut self) -> serde_json::Result<Vec<u8>> {
        let parts = [&mut self.tables, &mut self.indexes, &mut self.spares].map(std::mem::take);
        let fields = serde_json::to_value(&*self);
        [self.tables, self.indexes, self.spares] = parts;
        let mut fields: serde_json::Map<_, _> = serde_json::from_value(fields?)?;
        // An older `recover.py` ignores `format`. It must fail, and not report an archive without items.
        fields.retain(|name, _| !["tables", "indexes", "spares"].contains(&name.as_str()));
        serde_json::to_vec(&fields)
    }

    /// Whether the ledger in these rows begins with this head's, as far as the head tells.
    #[must_use]
    pub fn is_ledger_prefix_of(&self, rows: &dyn Rows) -> bool {
        strongroom_ledger::tree::root_at_size(rows, self.records)
            .is_ok_and(|ours| self.root.as_ref().is_none_or(|root| *root == hex::encode(ours.as_bytes())))
    }
}

/// Builds object names. Each holds the ids of the cluster and the archive, so that several archives can share a target.
#[derive(Clone)]
pub(crate) struct Names(String);

impl Names {
    pub(crate) fn new(cluster: ClusterId, archive: RecordSeq) -> Self {
        Self(format!("{}-{}", hex::encode(cluster.as_bytes()), archive.0))
    }

    pub(crate) fn heads_prefix(&self) -> String {
        format!("heads/{}-", self.0)
    }

    pub(crate) fn parts_prefix(&self) -> String {
        format!("meta/{}-", self.0)
    }

    pub(crate) fn head_name(&self, StatePosition { history, records, at }: &StatePosition, random: [u8; 4]) -> String {
        format!(
            "{}{:012}-{records:012}-{:013}-{}{}",
            self.heads_prefix(),
            history.term,
            at.0,
            hex::encode(random),
            history.name_suffix()
        )
    }

    /// The name of a part that holds no key which was deleted before the record `clean` of this history.
    pub(crate) fn part_name(&self, history: &HistoryId, clean: RecordSeq, random: [u8; 12]) -> String {
        format!("{}{}-{}{}", self.parts_prefix(), clean.0, hex::encode(random), history.name_suffix())
    }

    /// Parses `clean` from a part's name. Returns 0 for another history, whose record numbers mean nothing here.
    pub(crate) fn parse_keys_erased_before_seq(&self, history: &HistoryId, name: &str) -> RecordSeq {
        let mut words = name.strip_prefix(&self.parts_prefix()).unwrap_or_default().split('-');
        let number = words.next().and_then(|clean| clean.parse().ok());
        match number {
            Some(number) if words.nth(1).unwrap_or_default() == history.tag => RecordSeq(number),
            _ => RecordSeq(0),
        }
    }

    /// Reads a chunk from one extent, and verifies it against its name. None if it is missing or changed.
    pub(crate) async fn read_verified_chunk(
        &self,
        target: &dyn ArchiveReader,
        chunk: &StoredChunk,
        (pack, extent): (&PackRow, PackExtent),
    ) -> Result<Option<SealedChunk>, Refusal> {
        let offset_bytes =
            extent.offset_bytes + (chunk.index.0 - extent.first) * (limits::CHUNK_BYTES + TAG_BYTES) as u64;
        let read =
            target.read(&self.pack_object(pack.id, &pack.version), offset_bytes, chunk.plain_bytes + TAG_BYTES).await?;
        let Some(mut bytes) = read else { return Ok(None) };
        let tag = GcmTag::new(*bytes.last_chunk().expect("a tag was read"));
        bytes.truncate(chunk.plain_bytes);
        let sealed = tokio::task::spawn_blocking(move || SealedChunk::from_sealed_bytes(bytes, tag))
            .await
            .map_err(internal_refusal)?;
        Ok(Some(sealed).filter(|sealed| sealed.name == chunk.entry.name))
    }

    pub(crate) fn pack_object(&self, (day, random): PackId, version: &str) -> Object {
        Object { name: format!("{}{random:016x}", self.packs_prefix(day)), version: version.to_owned() }
    }

    pub(crate) fn packs_prefix(&self, day: u64) -> String {
        format!("packs/{}/{day}/", self.0)
    }
}

/// The heads whose names begin with `heads/` and `start`, the newest first.
pub async fn list_heads(target: &dyn ArchiveReader, start: &str) -> Result<Vec<(HeadName, (Object, u64))>, Refusal> {
    let listed = target.list(&format!("heads/{}", start.trim_start_matches("heads/"))).await?;
    let mut heads: Vec<_> = listed.into_iter().filter_map(|one| Some((HeadName::parse(&one.0.name)?, one))).collect();
    heads.sort_by(|one, other| other.cmp(one));
    Ok(heads)
}

/// Refuses to move an archive to a place that lacks its heads, and to add a moved archive as a new one.
pub async fn refuse_wrong_move_or_duplicate(
    target: &dyn Target,
    cluster: ClusterId,
    register: &ArchiveRegister,
    (name, settings): (&str, &ArchiveSettings),
) -> Result<(), Refusal> {
    if register.archives.iter().any(|row| row.settings.place == settings.place) {
        return Ok(());
    }
    for row in register.archives.iter().filter(|row| row.head.is_some()) {
        let place = &settings.place;
        let archive = &row.name;
        match (row.name == name, target.has_any(&Names::new(cluster, row.id).heads_prefix()).await?) {
            (true, false) => {
                return Err(wrong_state_refusal(msg!("archive-not-at-place", place), msg!("hint-archive-copy-first")));
            }
            (false, true) => {
                return Err(wrong_state_refusal(
                    msg!("archive-place-taken", archive),
                    msg!("hint-archive-moved", archive),
                ));
            }
            (true, true) => return Ok(()),
            (false, false) => {}
        }
    }
    let place = &settings.place;
    if !register.abandoned.values().any(|left| left == place)
        && target.has_any(&format!("heads/{}-", hex::encode(cluster.as_bytes()))).await?
    {
        return Err(wrong_state_refusal(
            msg!("archive-place-of-other-history", place),
            msg!("hint-archive-compare-place"),
        ));
    }
    Ok(())
}

/// Reads a head and its lists. None unless the object is a head with this name, encrypted under this key. One that is
/// too large or of an unknown format is `CORRUPT`.
pub async fn open_head(
    target: &dyn ArchiveReader,
    key: &BackupKey,
    listed: &(Object, u64),
) -> Result<Option<Head>, Refusal> {
    let Some(mut head) = open_without_lists(target, key, listed, RESTORED_HEAD_BYTES_MAX).await? else {
        return Ok(None);
    };
    load_parts_into_head(target, key, &mut head).await?;
    Ok(Some(head))
}

/// As [`open_head`], but a head of the second format comes without its parts.
pub(crate) async fn open_without_lists(
    target: &dyn ArchiveReader,
    key: &BackupKey,
    (object, size_bytes): &(Object, u64),
    bytes_max: usize,
) -> Result<Option<Head>, Refusal> {
    /// What heads of all formats have.
    #[derive(Deserialize)]
    struct Label {
        format: String,
        name: String,
    }

    let Some(size_bytes) = usize::try_from(*size_bytes).ok().filter(|size| *size <= bytes_max) else {
        let cause = msg!("archive-head-too-large", head = object.name, bytes = *size_bytes, max = bytes_max);
        return Err(Refusal::new(Reason::Corrupt, Cite::NONE, cause, msg!("hint-archive-own-place")));
    };
    let Some(mut bytes) = target.read(object, 0, size_bytes).await? else { return Ok(None) };
    let Some(text) = key.decrypt_in_place(&mut bytes) else { return Ok(None) };
    if let Ok(head) = serde_json::from_slice::<Head>(text) {
        return Ok(Some(head).filter(|head| head.name == object.name));
    }
    match serde_json::from_slice(text) {
        Ok(Label { format, name }) if name == object.name => {
            let cause = msg!("archive-format-unknown", head = name, format = Message::quoted(&format));
            Err(Refusal::new(Reason::Corrupt, Cite::NONE, cause, msg!("hint-archive-newer-release")))
        }
        Ok(_) | Err(_) => Ok(None),
    }
}

/// Fills in the parts of a head. A list without a good copy costs only the parts below it.
pub(crate) async fn load_parts_into_head(
    target: &dyn ArchiveReader,
    key: &BackupKey,
    head: &mut Head,
) -> Result<(), Refusal> {
    let Some(Tree { rewrites, tables, indexes }) = head.tree.clone() else { return Ok(()) };
    let tables = tree::read_lists_recursively(target, key, tables, rewrites).await?;
    let indexes = tree::read_lists_recursively(target, key, indexes, rewrites).await?;
    head.set_parts(tables.parts, indexes.parts);
    head.lists = [tables.lists, indexes.lists].concat();
    // A restore needs no index.
    head.tables_unlisted = tables.failure;
    Ok(())
}

/// Writes the tables of a head into a folder, as they are: encrypted. `progress` gets the size of each range. Fails if
/// both copies of a table are missing or changed.
pub async fn download_tables(
    target: &dyn ArchiveReader,
    head: &Head,
    folder: &Path,
    progress: impl Fn(u64),
) -> Result<(), Refusal> {
    let unwritten = |error: std::io::Error| {
        wrong_state_refusal(
            msg!("path-write-failed", path = folder).with_cause(Message::from_error(&error)),
            Message::none(),
        )
    };
    head.tables_unlisted.clone().map_or(Ok(()), Err)?;
    let spares: BTreeMap<_, _> = head.spares.iter().map(|spare| (spare.id.trim_end_matches(SPARE), spare)).collect();
    let contents = hex::decode(&head.contents).map_err(|_| part::damaged_refusal(&head.name))?;
    File::create_new(folder.join(CONTENTS))
        .and_then(|mut file| file.write_all(&contents).and_then(|()| file.sync_all()))
        .map_err(unwritten)?;
    for part in &head.tables {
        let id = hex::decode(&part.id).map_err(|_| part::damaged_refusal(&head.name))?;
        let mut file = File::create_new(folder.join(hex::encode(id))).map_err(unwritten)?;
        let mut outcome = Ok(false);
        for copy in std::iter::once(part).chain(spares.get(part.id.as_str()).copied()) {
            // Both copies have the same length, so the second overwrites all of the first.
            file.rewind().map_err(unwritten)?;
            let write = |bytes: BytesMut| {
                progress(bytes.len() as u64);
                file.write_all(&bytes).map_err(unwritten)
            };
            outcome = part::read_verified_part(target, copy, write).await;
            if outcome == Ok(true) {
                break;
            }
        }
        if !outcome? {
            return Err(part::damaged_refusal(&part.object.name));
        }
        file.sync_all().map_err(unwritten)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use strongroom_codec::wrap::KeyEncryptionKey;

    use super::*;

    #[test]
    fn a_head_that_a_reader_would_refuse_is_not_written() {
        let key = BackupKey::derive(&KeyEncryptionKey::from_bytes([1; 32]));
        let text = r#"{"format":"strongroom-archive/1","name":"h","at_unix_ms":1,"records":2,"genesis":"","client_ca":"",
            "contents":"","indexes":[],"tables":[{"id":"00","rewrites":0,"name":"t","version":"","size_bytes":1,
            "blake3":"","locked_until_unix_ms":3}]}"#;
        let mut head: Head = serde_json::from_str(text).unwrap();
        let size_bytes = head.encrypt_for_storage(&key, HEAD_BYTES_MAX).unwrap().len();
        assert!(head.encrypt_for_storage(&key, size_bytes).is_ok());
        assert!(
            head.encrypt_for_storage(&key, size_bytes - 1)
                .unwrap_err()
                .message
                .render_english()
                .contains("could not be read")
        );
        head.tables = vec![head.tables[0].clone(); strongroom_metastore::backup::PARTS_MAX + 1];
        assert!(head.encrypt_for_storage(&key, HEAD_BYTES_MAX).unwrap_err().message.render_english().contains("65"));
    }
}
