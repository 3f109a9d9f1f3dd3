//! Snapshots: checkpoints of the state in folders of their own, with a manifest of every file's digest.
//!
//! ```text
//! snapshots/s-00000007/manifest     snapshot id, last entry, membership, state digest, files with BLAKE3
//! snapshots/s-00000007/db/*         the files of a RocksDB checkpoint, hard links to the live ones
//! snapshots/s-00000007/signatures   proof that a majority of voters signed its state; written later
//! snapshots/r-00000008.tmp/…        one being written or received
//! ```
//! A folder gets its final name only when all of it is synced. Two snapshots are kept: the newest, from which this node
//! recovers, and the newest signed one, which alone is sent (`signing`). An older one is removed when its last reader
//! is done, so that a running transfer is never interrupted.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::Read,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, OnceLock, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Instant,
};

use tokio::sync::watch;

use crate::{
    durable::{self, FileError},
    encoding::{self, FileRow, ManifestRow},
    live::{Applied, Live, StateView},
    raft::{LogId, Opaque},
    store_error::StoreError,
};

const MAGIC: &[u8; 8] = b"SRSNAP01";
const MAGIC_SIGNATURES: &[u8; 8] = b"SRSIGN01";
const MANIFEST_FILE: &str = "manifest";
const SIGNATURES_FILE: &str = "signatures";
const DB_FOLDER: &str = "db";
/// The database that this node builds from the rows of a received snapshot.
const ROWS_FOLDER: &str = "rows";
/// Limit on the files of a received snapshot.
pub(crate) const FILES_MAX: usize = 1 << 16;

/// A finished snapshot on disk.
#[derive(Debug)]
pub(crate) struct SnapshotFolder {
    path: PathBuf,
    number: u64,
    origin: Origin,
    manifest: ManifestRow,
    /// Proof that a majority of voters signed the state, once they have.
    proof: OnceLock<Opaque>,
    obsolete: AtomicBool,
}

/// Where a snapshot comes from, as far as this run of the node knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Origin {
    Built,
    Received,
    FoundAtOpen,
}

impl SnapshotFolder {
    pub(crate) fn manifest(&self) -> &ManifestRow {
        &self.manifest
    }

    /// The manifest as it is stored and sent.
    pub(crate) fn encoded_manifest(&self) -> Vec<u8> {
        encoding::encode_with_checksum(MAGIC, &self.manifest)
    }

    pub(crate) fn file_path(&self, name: &str) -> PathBuf {
        self.path.join(DB_FOLDER).join(name)
    }

    /// Proof that a majority of voters signed the state.
    pub(crate) fn majority_proof(&self) -> Option<&Opaque> {
        self.proof.get()
    }

    fn last_log_id(&self) -> Option<LogId> {
        self.manifest.last_log_id()
    }

    /// A sequence number, assigned when this node starts to build or receive the snapshot.
    pub(crate) fn snapshot_number(&self) -> u64 {
        self.number
    }

    /// Whether this run of the node built the snapshot from its own state.
    pub(crate) fn was_built_here(&self) -> bool {
        self.origin == Origin::Built
    }

    /// Reads every file and compares it with the manifest.
    pub(crate) fn verify(&self) -> Result<(), StoreError> {
        self.manifest.files.iter().try_for_each(|expected| {
            let path = self.file_path(&expected.name);
            let found = hash_file(&path, &expected.name)?;
            check_size_and_digest(&path, expected, &found)
        })
    }

    /// Makes a state folder from this snapshot: SST files are hard-linked, the rest copied, all synced. Whatever is at
    /// `to` is removed first, so it must be a folder that the pointer does not name.
    pub(crate) fn unpack_to_state_folder(&self, to: &Path) -> Result<(), StoreError> {
        durable::remove_folder(to)?;
        durable::create_folder(to)?;
        link_or_copy_files(&self.path.join(DB_FOLDER), to, self.manifest.files.iter().map(|file| file.name.as_str()))?;
        Ok(durable::sync(to)?)
    }

    /// Removes the folder file by file. After each file the thread sleeps for as long as the removal took.
    /// Freeing a large file can delay every sync on the disk by 100 ms; the pauses let the log sync in between.
    fn remove_throttled(&self) -> Result<(), FileError> {
        // The manifest goes first, so that a half-removed folder is not mistaken for a snapshot.
        let files = self.manifest.files.iter().map(|file| self.file_path(&file.name));
        for file in [self.path.join(MANIFEST_FILE)].into_iter().chain(files) {
            let began = Instant::now();
            // A removal that fails here fails again below, and is reported there.
            let _ = fs::remove_file(file);
            std::thread::sleep(began.elapsed());
        }
        durable::remove_folder(&self.path)
    }
}

impl Drop for SnapshotFolder {
    fn drop(&mut self) {
        if self.obsolete.load(Ordering::Acquire)
            && let Err(error) = self.remove_throttled()
        {
            tracing::warn!(%error, "an old snapshot stays until the next start");
        }
    }
}

/// The snapshots that are kept; often they are the same one.
#[derive(Default)]
struct Kept {
    newest: Option<Arc<SnapshotFolder>>,
    signed: Option<Arc<SnapshotFolder>>,
}

impl Kept {
    /// Keeps `snapshot` if it is the newest, or the newest signed. Any that is not kept is removed with its last
    /// reader. Returns the snapshots that were kept before.
    #[must_use = "dropping them may remove gigabytes: do it after the lock is released"]
    fn keep_if_newest(&mut self, snapshot: &Arc<SnapshotFolder>) -> [Option<Arc<SnapshotFolder>>; 2] {
        let before = [self.newest.clone(), self.signed.clone()];
        let is_latest = |kept: &Option<Arc<SnapshotFolder>>| {
            kept.as_ref().is_none_or(|kept| kept.last_log_id() <= snapshot.last_log_id())
        };
        if is_latest(&self.newest) {
            self.newest = Some(Arc::clone(snapshot));
        }
        if snapshot.majority_proof().is_some() && is_latest(&self.signed) {
            self.signed = Some(Arc::clone(snapshot));
        }
        for each in before.iter().flatten().chain([snapshot]) {
            // A snapshot that was superseded while it waited for signatures may be kept after all.
            let is_kept = [&self.newest, &self.signed].into_iter().flatten().any(|kept| Arc::ptr_eq(kept, each));
            each.obsolete.store(!is_kept, Ordering::Release);
        }
        before
    }
}

/// All snapshots of one node, kept or being written.
pub(crate) struct Snapshots {
    folder: PathBuf,
    next: AtomicU64,
    kept: Mutex<Kept>,
    durable: watch::Sender<Option<LogId>>,
}

impl Snapshots {
    /// Opens `folder`, keeps the newest snapshot and the newest signed one, and removes older ones and leftovers.
    pub(crate) fn open(folder: &Path) -> Result<Self, StoreError> {
        durable::create_folder(folder)?;
        let mut found = Vec::new();
        let mut leftovers = Vec::new();
        let mut last_number = 0;
        for name in durable::list_entry_names(folder)?.iter().filter(|name| *name != "FORMAT") {
            match parse_snapshot_number(name).map(|number| load_snapshot_folder(&folder.join(name), number)) {
                Some(Ok(snapshot)) => {
                    last_number = last_number.max(snapshot.number);
                    found.push(snapshot);
                }
                // Nothing can be installed from it, and it may hold keys that are to be erased. If the state needed
                // it, `catch_up_with_snapshot` finds the state behind the purged log and refuses to start.
                Some(Err(error)) => {
                    tracing::warn!(%error, name, "a damaged snapshot is removed");
                    leftovers.push(folder.join(name));
                }
                None => leftovers.push(folder.join(name)),
            }
        }
        found.sort_by_key(|snapshot| (snapshot.manifest.last_log_id(), snapshot.number));
        let mut kept = Kept::default();
        for snapshot in found {
            drop(kept.keep_if_newest(&Arc::new(snapshot)));
        }
        for leftover in leftovers {
            durable::remove_folder(&leftover)?;
        }
        let (durable, _) = watch::channel(kept.newest.as_ref().and_then(|snapshot| snapshot.last_log_id()));
        Ok(Self { folder: folder.to_owned(), next: AtomicU64::new(last_number + 1), kept: Mutex::new(kept), durable })
    }

    pub(crate) fn newest(&self) -> Option<Arc<SnapshotFolder>> {
        self.lock().newest.clone()
    }

    /// The newest snapshot that a majority of voters signed.
    pub(crate) fn newest_signed(&self) -> Option<Arc<SnapshotFolder>> {
        self.lock().signed.clone()
    }

    /// Last index of the newest signed snapshot; 0 without one.
    pub(crate) fn signed_index(&self) -> u64 {
        self.newest_signed().and_then(|signed| signed.last_log_id()).map_or(0, |last| last.index)
    }

    /// Last entry of the newest durable snapshot.
    pub(crate) fn watch_durable_log_id(&self) -> watch::Receiver<Option<LogId>> {
        self.durable.subscribe()
    }

    /// Whether a folder of a snapshot that began before `number` is still on disk.
    pub(crate) fn has_folder_numbered_below(&self, number: u64) -> Result<bool, FileError> {
        let names = durable::list_entry_names(&self.folder)?;
        Ok(names.iter().filter_map(|name| parse_snapshot_number(name)).any(|older| older < number))
    }

    /// Makes a snapshot of `live` as it is now.
    pub(crate) fn build_from_live_state(&self, live: &Live) -> Result<Arc<SnapshotFolder>, StoreError> {
        self.write_snapshot(live, None)
    }

    /// Stores the proof that a majority of voters signed `snapshot`, which may be sent from then on.
    pub(crate) fn store_majority_proof(
        &self,
        snapshot: &Arc<SnapshotFolder>,
        proof: Vec<u8>,
    ) -> Result<(), StoreError> {
        let proof = Opaque(proof.into());
        let form = encoding::encode_with_checksum(MAGIC_SIGNATURES, &proof);
        // The proof is durable before the snapshot counts as signed, because that lets the last signed one go.
        durable::replace_file(&snapshot.path.join(SIGNATURES_FILE), &form)?;
        // A proof that is already set proves the same.
        let _ = snapshot.proof.set(proof);
        let before = self.lock().keep_if_newest(snapshot);
        drop(before);
        Ok(())
    }

    /// Writes a draft, gives it its name, and only then lets older snapshots and the log go. A crash before the rename
    /// leaves a draft, which the next start removes. A crash after it leaves one snapshot too many.
    fn write_snapshot(&self, live: &Live, came: Option<Came>) -> Result<Arc<SnapshotFolder>, StoreError> {
        let number = self.allocate_number();
        let draft = self.draft_path(number);
        let db = draft.join(DB_FOLDER);
        durable::remove_folder(&draft)?;
        durable::create_folder(&draft)?;
        live.write_checkpoint(&db)?;
        // Read from the checkpoint itself: entries may have been applied to the live state meanwhile.
        let applied = Live::applied_in_checkpoint(&db)?;
        let files = self.list_files_with_digests(&db)?;
        let mut manifest = build_manifest(&applied, number, files);
        let (origin, proof) = match came {
            None => (Origin::Built, None),
            Some(Came { snapshot_id, proof }) => {
                manifest.snapshot_id = snapshot_id;
                (Origin::Received, proof)
            }
        };
        sync_draft_and_write_manifest(&draft, &manifest, proof.as_ref())?;
        let path = self.folder.join(format!("s-{number:08}"));
        durable::rename_folder(&draft, &path)?;
        let snapshot = SnapshotFolder {
            path,
            number,
            origin,
            manifest,
            proof: proof.map_or_else(OnceLock::new, OnceLock::from),
            obsolete: AtomicBool::new(false),
        };
        let snapshot = Arc::new(snapshot);
        self.keep_and_announce_durable(&snapshot);
        Ok(snapshot)
    }

    /// Keeps a snapshot that is on the disk under its name, and lets the log be purged up to the newest.
    fn keep_and_announce_durable(&self, snapshot: &Arc<SnapshotFolder>) {
        let mut kept = self.lock();
        let before = kept.keep_if_newest(snapshot);
        self.durable.send_replace(kept.newest.as_ref().and_then(|newest| newest.last_log_id()));
        // The lock goes first: dropping an old snapshot removes its files, and Raft would wait for that.
        drop(kept);
        drop(before);
    }

    /// The number of the next snapshot that begins.
    pub(crate) fn next_number(&self) -> u64 {
        self.next.load(Ordering::Relaxed)
    }

    /// Begins to receive a snapshot whose sealed manifest came first.
    pub(crate) fn begin_reception(&self, sealed_manifest: &[u8]) -> Result<Reception, StoreError> {
        let manifest = encoding::decode_with_checksum::<ManifestRow>("a snapshot's manifest", MAGIC, sealed_manifest)?;
        let number = self.allocate_number();
        let draft = self.draft_path(number);
        if let Some(bad) = manifest.files.iter().find(|file| !is_safe_file_name(&file.name)) {
            return Err(StoreError::SnapshotFile { path: draft.join(&bad.name), detail: "not a file name".to_owned() });
        }
        if manifest.files.len() > FILES_MAX {
            return Err(StoreError::SnapshotFile { path: draft, detail: "too many files".to_owned() });
        }
        durable::remove_folder(&draft)?;
        durable::create_folder(&draft.join(DB_FOLDER))?;
        Ok(Reception { draft, manifest })
    }

    /// Stores a received and verified snapshot durably as one of this node's own.
    pub(crate) fn store_received(
        &self,
        received: &Received,
        proof: Option<Opaque>,
    ) -> Result<Arc<SnapshotFolder>, StoreError> {
        let snapshot_id = received.files.manifest.snapshot_id.clone();
        self.write_snapshot(&received.rows.live, Some(Came { snapshot_id, proof }))
    }

    /// Makes a snapshot of another folder this node's own.
    pub(crate) fn import(&self, foreign: &SnapshotFolder) -> Result<Arc<SnapshotFolder>, StoreError> {
        let reception = self.begin_reception(&foreign.encoded_manifest())?;
        let names = reception.manifest.files.iter().map(|file| file.name.as_str());
        link_or_copy_files(&foreign.path.join(DB_FOLDER), &reception.draft.join(DB_FOLDER), names)?;
        self.store_received(&reception.load_and_verify_rows()?, None)
    }

    /// Whether `snapshot` is one of this node's own.
    pub(crate) fn owns(&self, snapshot: &SnapshotFolder) -> bool {
        snapshot.path.parent() == Some(&self.folder)
    }

    /// Lists every file of a checkpoint with its digest. SST files are immutable, so one that the newest snapshot also
    /// links is not hashed again.
    fn list_files_with_digests(&self, db: &Path) -> Result<Vec<FileRow>, StoreError> {
        let newest = self.newest();
        let known = newest.iter().flat_map(|newest| {
            newest.manifest.files.iter().filter_map(|file| {
                let metadata = fs::metadata(newest.file_path(&file.name)).ok()?;
                file.name.ends_with(".sst").then_some(((metadata.dev(), metadata.ino()), file))
            })
        });
        let known = known.collect::<BTreeMap<_, _>>();
        let names = durable::list_entry_names(db)?;
        let wanted = names.iter().filter(|name| !name.starts_with("LOG"));
        wanted
            .map(|name| {
                let path = db.join(name);
                let metadata =
                    fs::metadata(&path).map_err(|source| FileError { act: "look at", path: path.clone(), source })?;
                match known.get(&(metadata.dev(), metadata.ino())) {
                    Some(file) if file.size_bytes == metadata.len() => {
                        Ok(FileRow { name: name.clone(), ..(*file).clone() })
                    }
                    Some(_) | None => hash_file(&path, name),
                }
            })
            .collect()
    }

    fn allocate_number(&self) -> u64 {
        self.next.fetch_add(1, Ordering::Relaxed)
    }

    /// A run uses each number once, so whatever lies at this path was left by an earlier run.
    fn draft_path(&self, number: u64) -> PathBuf {
        self.folder.join(format!("r-{number:08}.tmp"))
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Kept> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The files of a snapshot that is being received. They are deleted on drop: the stored snapshot is built from their
/// rows.
#[derive(Debug)]
pub(crate) struct Reception {
    draft: PathBuf,
    manifest: ManifestRow,
}

/// The rows of a received snapshot, in a database that this node wrote itself. Their digest matches the manifest.
pub(crate) struct Received {
    // Dropped in this order: closed first, then removed.
    rows: StateView,
    files: Reception,
}

/// The id and proof that came with a received snapshot.
struct Came {
    /// Preserved, so that the logs of both nodes name the snapshot alike.
    snapshot_id: String,
    proof: Option<Opaque>,
}

impl Received {
    pub(crate) fn rows(&self) -> &StateView {
        &self.rows
    }
}

impl Reception {
    pub(crate) fn manifest(&self) -> &ManifestRow {
        &self.manifest
    }

    pub(crate) fn file_path(&self, name: &str) -> PathBuf {
        self.draft.join(DB_FOLDER).join(name)
    }

    /// Copies all rows into a new database, and checks their digest against the manifest.
    pub(crate) fn load_and_verify_rows(self) -> Result<Received, StoreError> {
        let live = Live::open(&self.draft.join(ROWS_FOLDER))?;
        let sum = live.copy_rows_from_checkpoint(&self.draft.join(DB_FOLDER))?;
        let last = self.manifest.last_log_id();
        let membership = self.manifest.membership.clone().into();
        let applied = Applied { last, membership, sum };
        if self.manifest.digest.is_none_or(|digest| *digest != applied.digest()) {
            return Err(StoreError::SnapshotState { snapshot_id: self.manifest.snapshot_id.clone() });
        }
        live.write_entry_changes(&[], &applied)?;
        Ok(Received { rows: StateView { live: Arc::new(live) }, files: self })
    }
}

impl Drop for Reception {
    fn drop(&mut self) {
        if let Err(error) = durable::remove_folder(&self.draft) {
            tracing::warn!(%error, "the files of a received snapshot stay until the next start");
        }
    }
}

/// Checks a file's size and digest against the expected ones.
pub(crate) fn check_size_and_digest(path: &Path, expected: &FileRow, found: &FileRow) -> Result<(), StoreError> {
    let detail = if found.size_bytes != expected.size_bytes {
        format!("it has {} bytes, not {}", found.size_bytes, expected.size_bytes)
    } else if found.blake3 != expected.blake3 {
        "its BLAKE3 digest is another".to_owned()
    } else {
        return Ok(());
    };
    Err(StoreError::SnapshotFile { path: path.to_owned(), detail })
}

/// Syncs a draft's files, and adds its proof and its manifest. The manifest comes last, since it vouches for the rest.
fn sync_draft_and_write_manifest(
    draft: &Path,
    manifest: &ManifestRow,
    proof: Option<&Opaque>,
) -> Result<(), FileError> {
    let db = draft.join(DB_FOLDER);
    for file in &manifest.files {
        durable::sync(&db.join(&file.name))?;
    }
    durable::sync(&db)?;
    if let Some(proof) = proof {
        durable::replace_file(&draft.join(SIGNATURES_FILE), &encoding::encode_with_checksum(MAGIC_SIGNATURES, proof))?;
    }
    durable::replace_file(&draft.join(MANIFEST_FILE), &encoding::encode_with_checksum(MAGIC, manifest))?;
    durable::sync(draft)
}

fn load_snapshot_folder(path: &Path, number: u64) -> Result<SnapshotFolder, StoreError> {
    let bytes = durable::read_file(&path.join(MANIFEST_FILE))?.unwrap_or_default();
    let manifest = encoding::decode_with_checksum::<ManifestRow>("a snapshot's manifest", MAGIC, &bytes)?;
    let proof = OnceLock::new();
    if let Some(bytes) = durable::read_file(&path.join(SIGNATURES_FILE))? {
        match encoding::decode_with_checksum::<Opaque>("the signatures of a snapshot", MAGIC_SIGNATURES, &bytes) {
            Ok(signatures) => drop(proof.set(signatures)),
            Err(error) => tracing::warn!(%error, number, "a snapshot counts as not signed"),
        }
    }
    let origin = Origin::FoundAtOpen;
    let obsolete = AtomicBool::new(false);
    Ok(SnapshotFolder { path: path.to_owned(), number, origin, manifest, proof, obsolete })
}

fn parse_snapshot_number(name: &str) -> Option<u64> {
    name.strip_prefix("s-")?.parse().ok()
}

fn build_manifest(applied: &Applied, number: u64, files: Vec<FileRow>) -> ManifestRow {
    let name = |id: LogId| format!("T{}-N{}-{}", id.leader_id.term, id.leader_id.node_id, id.index);
    let position = applied.last.map_or_else(|| "none".to_owned(), name);
    ManifestRow {
        snapshot_id: format!("{position}-{number}"),
        last: applied.last.map(Into::into),
        membership: (&applied.membership).into(),
        files,
        digest: Some(applied.digest().into()),
    }
}

pub(crate) fn hash_file(path: &Path, name: &str) -> Result<FileRow, StoreError> {
    let read = || {
        let mut file = File::open(path)?;
        let mut hasher = blake3::Hasher::new();
        let mut buffer = vec![0; 1 << 20];
        let mut size_bytes = 0_u64;
        loop {
            let count = file.read(&mut buffer)?;
            if count == 0 {
                return Ok((size_bytes, *hasher.finalize().as_bytes()));
            }
            hasher.update(&buffer[..count]);
            size_bytes += u64::try_from(count).expect("a buffer's length fits 64 bits");
        }
    };
    let (size_bytes, blake3) = read().map_err(|source| FileError { act: "read", path: path.to_owned(), source })?;
    Ok(FileRow { name: name.to_owned(), size_bytes, blake3 })
}

pub(crate) fn link_or_copy_files<'a>(
    from: &Path,
    to: &Path,
    names: impl Iterator<Item = &'a str>,
) -> Result<(), FileError> {
    for name in names {
        let source = from.join(name);
        let target = to.join(name);
        // SST files are immutable. RocksDB may append to its other files, so they are copied.
        if name.ends_with(".sst") {
            durable::link_or_copy(&source, &target)?;
        } else {
            durable::copy_and_sync(&source, &target)?;
        }
    }
    durable::sync(to)
}

fn is_safe_file_name(name: &str) -> bool {
    (1..=64).contains(&name.len())
        && !name.starts_with('.')
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.' | b'_'))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Regression: files were deleted under the lock, which stalled Raft for as long as that took.
    #[test]
    fn an_old_snapshot_is_removed_by_whoever_drops_it_and_not_while_a_new_one_is_taken_in() {
        let folder = tempfile::tempdir().unwrap();
        let snapshots = Snapshots::open(&folder.path().join("snapshots")).unwrap();
        let live = Live::open(&folder.path().join("state")).unwrap();
        let [old, new] = [(); 2].map(|()| snapshots.build_from_live_state(&live).unwrap());
        let path = old.path.clone();
        let mut kept = Kept { newest: Some(old), signed: None };
        let before = kept.keep_if_newest(&new);
        assert!(path.exists());
        drop(before);
        assert!(!path.exists());
    }

    /// Regression: such a snapshot stayed marked for removal, and was deleted when the node stopped.
    #[test]
    fn a_snapshot_that_is_signed_after_another_of_the_same_entry_came_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let open = || Snapshots::open(&folder.path().join("snapshots")).unwrap();
        let snapshots = open();
        let live = Live::open(&folder.path().join("state")).unwrap();
        let [first, second] = [(); 2].map(|()| snapshots.build_from_live_state(&live).unwrap());
        snapshots.store_majority_proof(&first, vec![1]).unwrap();
        drop((first, second, snapshots));
        assert!(open().newest_signed().is_some());
    }
}
