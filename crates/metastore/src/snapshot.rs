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
    pub(crate) fn sealed_manifest(&self) -> Vec<u8> {
        encoding::seal(MAGIC, &self.manifest)
    }

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.path.join(DB_FOLDER).join(name)
    }

    /// Proof that a majority of voters signed the state.
    pub(crate) fn proof(&self) -> Option<&Opaque> {
        self.proof.get()
    }

    fn last(&self) -> Option<LogId> {
        self.manifest.last_log_id()
    }

    /// A sequence number, assigned when this node starts to build or receive the snapshot.
    pub(crate) fn number(&self) -> u64 {
        self.number
    }

    /// Whether this run of the node built the snapshot from its own state.
    pub(crate) fn was_built_here(&self) -> bool {
        self.origin == Origin::Built
    }

    /// Reads every file and compares it with the manifest.
    pub(crate) fn verify(&self) -> Result<(), StoreError> {
        self.manifest.files.iter().try_for_each(|expected| {
            let path = self.file(&expected.name);
            let found = describe(&path, &expected.name)?;
            compare(&path, expected, &found)
        })
    }

    /// Makes a state folder from this snapshot: SST files are hard-linked, the rest copied, all synced.
    pub(crate) fn unpack(&self, to: &Path) -> Result<(), StoreError> {
        durable::remove_folder(to)?;
        durable::create_folder(to)?;
        link_files(&self.path.join(DB_FOLDER), to, &self.manifest)?;
        Ok(durable::sync(to)?)
    }

    /// Removes the folder file by file. After each file the thread sleeps for as long as the removal took.
    /// Freeing a large file can delay every sync on the disk by 100 ms; the pauses let the log sync in between.
    fn remove(&self) -> Result<(), FileError> {
        // The manifest goes first, so that a half-removed folder is not mistaken for a snapshot.
        let files = self.manifest.files.iter().map(|file| self.file(&file.name));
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
            && let Err(error) = self.remove()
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
    fn take(&mut self, snapshot: &Arc<SnapshotFolder>) -> [Option<Arc<SnapshotFolder>>; 2] {
        let before = [self.newest.clone(), self.signed.clone()];
        let is_latest =
            |kept: &Option<Arc<SnapshotFolder>>| kept.as_ref().is_none_or(|kept| kept.last() <= snapshot.last());
        if is_latest(&self.newest) {
            self.newest = Some(Arc::clone(snapshot));
        }
        if snapshot.proof().is_some() && is_latest(&self.signed) {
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
        for name in durable::names_in(folder)?.iter().filter(|name| *name != "FORMAT") {
            match snapshot_number(name).map(|number| load(&folder.join(name), number)) {
                Some(Ok(snapshot)) => {
                    last_number = last_number.max(snapshot.number);
                    found.push(snapshot);
                }
                // A damaged snapshot is useless; the state and the log are still there.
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
            drop(kept.take(&Arc::new(snapshot)));
        }
        for leftover in leftovers {
            durable::remove_folder(&leftover)?;
        }
        let (durable, _) = watch::channel(kept.newest.as_ref().and_then(|snapshot| snapshot.last()));
        Ok(Self { folder: folder.to_owned(), next: AtomicU64::new(last_number + 1), kept: Mutex::new(kept), durable })
    }

    pub(crate) fn newest(&self) -> Option<Arc<SnapshotFolder>> {
        self.lock().newest.clone()
    }

    /// The newest snapshot that a majority of voters signed.
    pub(crate) fn signed(&self) -> Option<Arc<SnapshotFolder>> {
        self.lock().signed.clone()
    }

    /// Last index of the newest signed snapshot; 0 without one.
    pub(crate) fn signed_index(&self) -> u64 {
        self.signed().and_then(|signed| signed.last()).map_or(0, |last| last.index)
    }

    /// Last entry of the newest durable snapshot.
    pub(crate) fn durable(&self) -> watch::Receiver<Option<LogId>> {
        self.durable.subscribe()
    }

    /// Whether a folder of a snapshot that began before `number` is still on disk.
    pub(crate) fn has_before(&self, number: u64) -> Result<bool, FileError> {
        let names = durable::names_in(&self.folder)?;
        Ok(names.iter().filter_map(|name| snapshot_number(name)).any(|older| older < number))
    }

    /// Makes a snapshot of `live` as it is now.
    pub(crate) fn build(&self, live: &Live) -> Result<Arc<SnapshotFolder>, StoreError> {
        self.write(live, None)
    }

    /// Stores the proof that a majority of voters signed `snapshot`, which may be sent from then on.
    pub(crate) fn sign(&self, snapshot: &Arc<SnapshotFolder>, proof: Vec<u8>) -> Result<(), StoreError> {
        let proof = Opaque(proof.into());
        let form = encoding::seal(MAGIC_SIGNATURES, &proof);
        durable::replace_file(&snapshot.path.join(SIGNATURES_FILE), &form)?;
        // A proof that is already set proves the same.
        let _ = snapshot.proof.set(proof);
        let before = self.lock().take(snapshot);
        drop(before);
        Ok(())
    }

    fn write(&self, live: &Live, came: Option<Came>) -> Result<Arc<SnapshotFolder>, StoreError> {
        let number = self.take_number();
        let draft = self.draft(number);
        let db = draft.join(DB_FOLDER);
        durable::remove_folder(&draft)?;
        durable::create_folder(&draft)?;
        live.checkpoint(&db)?;
        // Read from the checkpoint itself: entries may have been applied to the live state meanwhile.
        let applied = Live::applied_in_checkpoint(&db)?;
        let files = self.describe_files(&db)?;
        let mut manifest = manifest_of(&applied, number, files);
        let (origin, proof) = match came {
            None => (Origin::Built, None),
            Some(Came { snapshot_id, proof }) => {
                manifest.snapshot_id = snapshot_id;
                (Origin::Received, proof)
            }
        };
        for file in &manifest.files {
            durable::sync(&db.join(&file.name))?;
        }
        durable::sync(&db)?;
        if let Some(proof) = &proof {
            durable::replace_file(&draft.join(SIGNATURES_FILE), &encoding::seal(MAGIC_SIGNATURES, proof))?;
        }
        durable::replace_file(&draft.join(MANIFEST_FILE), &encoding::seal(MAGIC, &manifest))?;
        durable::sync(&draft)?;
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
        let mut kept = self.lock();
        let before = kept.take(&snapshot);
        self.durable.send_replace(kept.newest.as_ref().and_then(|newest| newest.last()));
        drop(kept);
        drop(before);
        Ok(snapshot)
    }

    /// The number of the next snapshot that begins.
    pub(crate) fn next_number(&self) -> u64 {
        self.next.load(Ordering::Relaxed)
    }

    /// Begins to receive a snapshot whose sealed manifest came first.
    pub(crate) fn receive(&self, sealed_manifest: &[u8]) -> Result<Reception, StoreError> {
        let manifest = encoding::unseal::<ManifestRow>("a snapshot's manifest", MAGIC, sealed_manifest)?;
        let number = self.take_number();
        let draft = self.draft(number);
        if let Some(bad) = manifest.files.iter().find(|file| !is_file_name(&file.name)) {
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
    pub(crate) fn adopt(&self, received: &Received, proof: Option<Opaque>) -> Result<Arc<SnapshotFolder>, StoreError> {
        let snapshot_id = received.files.manifest.snapshot_id.clone();
        self.write(&received.rows.live, Some(Came { snapshot_id, proof }))
    }

    /// Makes a snapshot of another folder this node's own.
    pub(crate) fn import(&self, foreign: &SnapshotFolder) -> Result<Arc<SnapshotFolder>, StoreError> {
        let reception = self.receive(&foreign.sealed_manifest())?;
        link_files(&foreign.path.join(DB_FOLDER), &reception.draft.join(DB_FOLDER), &reception.manifest)?;
        self.adopt(&reception.read()?, None)
    }

    /// Whether `snapshot` is one of this node's own.
    pub(crate) fn owns(&self, snapshot: &SnapshotFolder) -> bool {
        snapshot.path.parent() == Some(&self.folder)
    }

    /// Lists every file of a checkpoint with its digest. SST files are immutable, so one that the newest snapshot also
    /// links is not hashed again.
    fn describe_files(&self, db: &Path) -> Result<Vec<FileRow>, StoreError> {
        let newest = self.newest();
        let known = newest.iter().flat_map(|newest| {
            newest.manifest.files.iter().filter_map(|file| {
                let metadata = fs::metadata(newest.file(&file.name)).ok()?;
                file.name.ends_with(".sst").then_some(((metadata.dev(), metadata.ino()), file))
            })
        });
        let known = known.collect::<BTreeMap<_, _>>();
        let names = durable::names_in(db)?;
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
                    Some(_) | None => describe(&path, name),
                }
            })
            .collect()
    }

    fn take_number(&self) -> u64 {
        self.next.fetch_add(1, Ordering::Relaxed)
    }

    fn draft(&self, number: u64) -> PathBuf {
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
    /// Preserved, since Raft identifies the snapshot by it.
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

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.draft.join(DB_FOLDER).join(name)
    }

    /// Copies all rows into a new database, and checks their digest against the manifest.
    pub(crate) fn read(self) -> Result<Received, StoreError> {
        let live = Live::open(&self.draft.join(ROWS_FOLDER))?;
        let sum = live.copy_rows(&self.draft.join(DB_FOLDER))?;
        let (last, membership) = (self.manifest.last_log_id(), self.manifest.membership.clone().into());
        let applied = Applied { last, membership, sum };
        if self.manifest.digest.is_none_or(|digest| *digest != applied.digest()) {
            return Err(StoreError::SnapshotState { snapshot_id: self.manifest.snapshot_id.clone() });
        }
        live.write(&[], &applied)?;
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
pub(crate) fn compare(path: &Path, expected: &FileRow, found: &FileRow) -> Result<(), StoreError> {
    let detail = if found.size_bytes != expected.size_bytes {
        format!("it has {} bytes, not {}", found.size_bytes, expected.size_bytes)
    } else if found.blake3 != expected.blake3 {
        "its BLAKE3 digest is another".to_owned()
    } else {
        return Ok(());
    };
    Err(StoreError::SnapshotFile { path: path.to_owned(), detail })
}

fn load(path: &Path, number: u64) -> Result<SnapshotFolder, StoreError> {
    let bytes = durable::read_file(&path.join(MANIFEST_FILE))?.unwrap_or_default();
    let manifest = encoding::unseal::<ManifestRow>("a snapshot's manifest", MAGIC, &bytes)?;
    let proof = OnceLock::new();
    if let Some(bytes) = durable::read_file(&path.join(SIGNATURES_FILE))? {
        match encoding::unseal::<Opaque>("the signatures of a snapshot", MAGIC_SIGNATURES, &bytes) {
            Ok(signatures) => drop(proof.set(signatures)),
            Err(error) => tracing::warn!(%error, number, "a snapshot counts as not signed"),
        }
    }
    let (origin, obsolete) = (Origin::FoundAtOpen, AtomicBool::new(false));
    Ok(SnapshotFolder { path: path.to_owned(), number, origin, manifest, proof, obsolete })
}

fn snapshot_number(name: &str) -> Option<u64> {
    name.strip_prefix("s-")?.parse().ok()
}

fn manifest_of(applied: &Applied, number: u64, files: Vec<FileRow>) -> ManifestRow {
    let position = applied.last.map_or_else(|| "none".to_owned(), |id| id.to_string());
    ManifestRow {
        snapshot_id: format!("{position}-{number}"),
        last: applied.last.map(Into::into),
        membership: (&applied.membership).into(),
        files,
        digest: Some(applied.digest().into()),
    }
}

fn describe(path: &Path, name: &str) -> Result<FileRow, StoreError> {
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

fn link_files(from: &Path, to: &Path, manifest: &ManifestRow) -> Result<(), FileError> {
    for file in &manifest.files {
        let (source, target) = (from.join(&file.name), to.join(&file.name));
        // SST files are immutable. RocksDB may append to its other files, so they are copied.
        if file.name.ends_with(".sst") {
            durable::link_or_copy(&source, &target)?;
        } else {
            durable::copy(&source, &target)?;
        }
    }
    durable::sync(to)
}

fn is_file_name(name: &str) -> bool {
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
        let [old, new] = [(); 2].map(|()| snapshots.build(&live).unwrap());
        let path = old.path.clone();
        let mut kept = Kept { newest: Some(old), signed: None };
        let before = kept.take(&new);
        assert!(path.exists());
        drop(before);
        assert!(!path.exists());
    }

    /// Regression: such a snapshot stayed marked for removal, and was deleted when the node stopped.
    #[test]
    fn a_snapshot_that_is_signed_after_another_of_the_same_entry_came_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let open = || Snapshots::open(&folder.path().join("snapshots")).unwrap();
        let (snapshots, live) = (open(), Live::open(&folder.path().join("state")).unwrap());
        let [first, second] = [(); 2].map(|()| snapshots.build(&live).unwrap());
        snapshots.sign(&first, vec![1]).unwrap();
        drop((first, second, snapshots));
        assert!(open().signed().is_some());
    }
}
