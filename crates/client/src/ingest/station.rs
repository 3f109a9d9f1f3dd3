//! A station's record of originals, in a folder of its own: each upload's idempotency key and outcome. Nothing of it is
//! ever written beside an original.
//!
//! An original is known by what it is, not by where it lies. A card that was unplugged comes back under another path and
//! with other inode numbers, and one recording may lie in two folders. So the name of an entry is a digest of the cluster,
//! the length and samples of the content; [`Reader::sample_digest`](super::reading::Reader::sample_digest) takes them.
//!
//! ```text
//!  begun: key ── upload, seal, receipt kept ──► sealed: item, BLAKE3, how the file looked ──► a later run does nothing
//!    └─ the cluster has other bytes under this key, or none any more ──► begun anew, once
//! ```

use std::collections::{BTreeSet, HashMap};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use strongroom_types::{ActivityId, ClusterId, IdempotencyKey, ItemDigest, ItemId, media_facts::Finding};
use tokio::sync::OwnedMutexGuard;

use super::{IngestError, OriginalDetails};
use crate::idempotency::new_idempotency_key;
use strongroom_files::file::{self, FileState};

/// A station's folder, and which originals it has in hand. Methods that use the folder block.
#[derive(Debug)]
pub struct UploadStateFolder {
    folder: PathBuf,
    /// A seed that the caller keeps in place of the folder.
    seed: Option<[u8; 32]>,
    in_hand: Mutex<HashMap<String, Arc<tokio::sync::Mutex<()>>>>,
}

impl UploadStateFolder {
    /// The station that keeps its memory in `folder`, which is made when there is something to remember.
    #[must_use]
    pub fn new(folder: PathBuf) -> Self {
        Self { folder, seed: None, in_hand: Mutex::default() }
    }

    /// For a caller with a journal of its own. It remembers nothing, and the same seed goes on with the same upload.
    #[must_use]
    pub fn stateless_with_seed(seed: [u8; 32]) -> Self {
        Self { seed: Some(seed), ..Self::new(PathBuf::new()) }
    }

    /// Where the state of programs of this user belongs (XDG): `$XDG_STATE_HOME/strongroom`, or
    /// `$HOME/.local/state/strongroom`; none where neither is set.
    #[must_use]
    pub fn default_folder(variable: impl Fn(&str) -> Option<OsString>) -> Option<PathBuf> {
        let path = |name| variable(name).map(PathBuf::from).filter(|path| path.is_absolute());
        let state = path("XDG_STATE_HOME").or_else(|| Some(path("HOME")?.join(".local/state")));
        state.map(|state| state.join("strongroom"))
    }

    /// Receipts of originals whose own folder takes none.
    #[must_use]
    pub fn receipts_folder(&self) -> PathBuf {
        self.folder.join("receipts")
    }

    /// Waits until no other task of this process works on this original: two copies of one recording, sent at once,
    /// would be two items.
    pub(super) async fn lock_original(&self, name: &EntryName) -> OwnedMutexGuard<()> {
        let lock = {
            let mut in_hand = self.in_hand.lock().unwrap_or_else(PoisonError::into_inner);
            Arc::clone(in_hand.entry(name.0.clone()).or_default())
        };
        lock.lock_owned().await
    }

    /// The stored entry of an original.
    pub(super) fn read_entry(&self, name: &EntryName) -> Result<Option<Entry>, IngestError> {
        if self.seed.is_some() {
            return Ok(None);
        }
        let path = self.entry_path(name);
        let there = file::read_and_sync(&path).map_err(IngestError::file_error_mapper("read", &path))?;
        // One that does not parse is of no use to anybody: what it knew costs sending again.
        Ok(there.and_then(|bytes| serde_json::from_slice(&bytes).ok()))
    }

    pub(super) fn write_entry(&self, name: &EntryName, entry: &Entry) -> Result<(), IngestError> {
        self.write_entry_file(self.prepare_entry_file(name, entry))
    }

    /// The file that would hold an entry; none for a station that remembers nothing.
    pub(super) fn prepare_entry_file(&self, name: &EntryName, entry: &Entry) -> Option<Note> {
        let bytes = || serde_json::to_vec_pretty(entry).expect("strings and numbers have a JSON form");
        self.seed.is_none().then(|| (self.entry_path(name), bytes()))
    }

    fn write_entry_file(&self, note: Option<Note>) -> Result<(), IngestError> {
        let Some((path, bytes)) = note else { return Ok(()) };
        file::create_folder_durably(&self.entries_folder())
            .and_then(|()| file::replace_atomically(&path, &bytes))
            .map_err(IngestError::file_error_mapper("write", &path))
    }

    /// The upload of this original under this description: as it was begun, or new and durable.
    pub(super) fn resume_or_begin_upload(
        &self,
        name: &EntryName,
        description: String,
    ) -> Result<UploadState, IngestError> {
        let (state, note) = self.plan_upload(name, description)?;
        self.write_entry_file(note).map(|()| state)
    }

    /// Like [`Self::resume_or_begin_upload`], but the caller makes the note durable before it uses the key.
    pub(super) fn plan_upload(
        &self,
        name: &EntryName,
        description: String,
    ) -> Result<(UploadState, Option<Note>), IngestError> {
        if let Some(seed) = &self.seed {
            let key =
                blake3::keyed_hash(seed, description.as_bytes()).to_hex()[..32].parse().expect("digits are a name");
            return Ok((UploadState { key, item: None, continued: true }, None));
        }
        if let Some(Entry::Begun { key, description: begun, item }) = self.read_entry(name)?
            && begun == description
            && let Ok(key) = key.parse()
        {
            return Ok((UploadState { key, item: item.and_then(|item| item.parse().ok()), continued: true }, None));
        }
        Ok(self.plan_new_upload(name, description))
    }

    /// A new upload, whatever was begun before.
    pub(super) fn begin_new_upload(&self, name: &EntryName, description: String) -> Result<UploadState, IngestError> {
        let (state, note) = self.plan_new_upload(name, description);
        self.write_entry_file(note).map(|()| state)
    }

    fn plan_new_upload(&self, name: &EntryName, description: String) -> (UploadState, Option<Note>) {
        let key = new_idempotency_key();
        let note = self.prepare_entry_file(name, &Entry::Begun { key: key.to_string(), description, item: None });
        (UploadState { key, item: None, continued: false }, note)
    }

    /// Notes as which item the cluster has an upload that was begun.
    pub(super) fn store_item_id(&self, name: &EntryName, item: ItemId) -> Result<(), IngestError> {
        match self.read_entry(name)? {
            Some(Entry::Begun { key, description, .. }) => {
                self.write_entry(name, &Entry::Begun { key, description, item: Some(item.to_string()) })
            }
            Some(Entry::Sealed(_)) | None => Ok(()),
        }
    }

    fn entries_folder(&self) -> PathBuf {
        self.folder.join("originals")
    }

    fn entry_path(&self, name: &EntryName) -> PathBuf {
        self.entries_folder().join(format!("{}.json", name.0))
    }
}

/// An entry's file and bytes.
pub(super) type Note = (PathBuf, Vec<u8>);

/// Makes the entries of a batch durable. One that a crash tears does not parse. Its original is then known by its
/// receipt, or is sent again, and the cluster answers with the item that it has.
pub(super) fn write_entry_files(notes: &[Note]) -> std::io::Result<()> {
    let folders: BTreeSet<_> = notes.iter().filter_map(|(path, _)| path.parent()).collect();
    folders.into_iter().try_for_each(file::create_folder_durably)?;
    strongroom_files::together::overwrite_all_in_place(notes)
}

/// Names what is remembered of one original in one cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct EntryName(String);

impl EntryName {
    /// By a digest of samples, or, where two originals have the same, by that of the whole.
    pub(super) fn new(cluster: ClusterId, content: &[u8; 32]) -> Self {
        let mut hash = blake3::Hasher::new();
        hash.update(cluster.as_bytes()).update(content);
        Self(hash.finalize().to_hex()[..40].to_owned())
    }
}

/// The stored entry of an original: how far it is.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Entry {
    Begun {
        key: String,
        /// SHA-256 of what was said of the original: another description is another upload.
        description: String,
        /// The item, once the cluster has said it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        item: Option<String>,
    },
    /// It is in the cluster, and its receipt was kept.
    Sealed(SealedOriginal),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct SealedOriginal {
    item: String,
    blake3: String,
    /// How the file looked that was read last.
    pub(super) look: FileState,
    /// Where it lay, for people.
    pub(super) path: String,
    /// The [`hash_claims_that_keep_footage`] that the cluster got with it.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) said: BTreeSet<String>,
}

impl SealedOriginal {
    pub(super) fn new(item: ItemId, blake3: ItemDigest, look: FileState, path: String, said: BTreeSet<String>) -> Self {
        Self { item: item.to_string(), blake3: blake3.to_string(), look, path, said }
    }

    /// None where the entry was tampered with.
    pub(super) fn item_and_digest(&self) -> Option<(ItemId, ItemDigest)> {
        Some((self.item.parse().ok()?, self.blake3.parse().ok()?))
    }
}

pub(super) struct UploadState {
    pub(super) key: IdempotencyKey,
    /// The item, where an earlier run was told it.
    pub(super) item: Option<ItemId>,
    /// Whether an earlier run began it: then the cluster may know other bytes by this key.
    pub(super) continued: bool,
}

impl UploadState {
    /// The seal is an operation of its own, and also the same after a restart.
    pub(super) fn idempotency_key_for_seal(&self) -> IdempotencyKey {
        format!("{}-seal", self.key).parse().expect("a name and a suffix are a name")
    }
}

/// A digest of what is said of an original.
pub(super) fn description_digest(original: &OriginalDetails) -> String {
    let OriginalDetails {
        device,
        unit,
        file_name,
        file_name_bytes,
        recorded_start,
        recorded_end,
        activity,
        labels,
        media_type,
        device_proof,
        derived,
        facts,
    } = original;
    let read =
        facts.as_ref().map(|facts| prost::Message::encode_to_vec(&strongroom_proto::ingest::MediaFacts::from(facts)));
    let facts = serde_json::json!([
        device.as_str(),
        unit.as_str(),
        file_name,
        file_name_bytes.as_ref().map(hex::encode),
        recorded_start.0,
        recorded_end.0,
        activity.as_ref().map(strongroom_types::ActivityId::as_str),
        labels,
        media_type.map(strongroom_types::MediaType::name),
        device_proof.as_ref().map(|(scheme, value)| (scheme, hex::encode(value))),
    ]);
    let derived = derived.as_ref().map(prost::Message::encode_to_vec).unwrap_or_default();
    hex::encode(Sha256::digest([facts.to_string().into_bytes(), derived, read.unwrap_or_default()].concat()))
}

/// What a sender says that can keep footage: its activity, each label, a mark, and a companion's name. As digests, because labels name people.
pub(super) fn hash_claims_that_keep_footage(original: &OriginalDetails) -> BTreeSet<String> {
    let stem = Path::new(&original.file_name).file_stem().unwrap_or_default().to_string_lossy();
    let is_marked = stem.to_ascii_uppercase().ends_with("_IMP")
        || original.facts.as_ref().is_some_and(|facts| facts.findings.contains(&Finding::Marked));
    let labels = original.labels.iter().map(|(name, value)| hash_claim(&["label", name, value]));
    let others = [
        original.activity.as_ref().map(activity_claim_digest),
        is_marked.then(|| hash_claim(&["mark"])),
        companion_name_claim_digest(original),
    ];
    labels.chain(others.into_iter().flatten()).collect()
}

/// A companion finds its film by its name.
pub(super) fn companion_name_claim_digest(original: &OriginalDetails) -> Option<String> {
    original.facts.as_ref().is_some_and(|facts| facts.is_companion).then(|| hash_claim(&["name", &original.file_name]))
}

pub(super) fn activity_claim_digest(activity: &ActivityId) -> String {
    hash_claim(&["activity", activity.as_str()])
}

fn hash_claim(parts: &[&str]) -> String {
    blake3::hash(serde_json::json!(parts).to_string().as_bytes()).to_hex()[..16].to_owned()
}
