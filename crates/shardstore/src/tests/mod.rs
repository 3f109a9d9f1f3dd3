//! Tests of the store as a whole, on real files.

mod erase;
mod failure;
mod memory;
mod model;
mod permit;
mod recovery;
mod round_trip;
mod tending;
pub(crate) mod voters;

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
    pin::Pin,
    sync::{Arc, Condvar, Mutex},
    task::{Context, Poll, Waker},
};

use bytes::Bytes;
use strongroom_types::{
    ChunkDigest, ChunkIndex, ClusterId, DiskId, ItemId, NodeId, PlacementEpoch, ShardIndex, UploadEpoch, VolumeId,
};
use tempfile::TempDir;

use crate::{
    Disk, DiskConfig, DiskMarker, ErasePermit, EraseScope, ExpectedMarker, GetError, OpenError, PutShard, ShardAddress,
    StoreSettings,
    layout::padded_record_size_bytes,
    segment::{RealFiles, SegmentFile, SegmentFiles},
};

const DISK: DiskId = DiskId::new([0xd1; 16]);
const MARKER: DiskMarker = DiskMarker {
    format_version: DiskMarker::FORMAT_VERSION,
    cluster: ClusterId::new([0xc1; 16]),
    node: NodeId(1),
    disk: DISK,
    genesis: [0x9e; 32],
    trial: true,
};
const EXPECTED: ExpectedMarker = ExpectedMarker { cluster: MARKER.cluster, node: MARKER.node, genesis: MARKER.genesis };

/// A formatted disk in a folder of its own.
struct Lab {
    folder: TempDir,
    capacity_bytes: Option<u64>,
    settings: StoreSettings,
}

impl Lab {
    fn new() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        Disk::format(&folder.path().join("disk"), &MARKER).expect("formats");
        Self { folder, capacity_bytes: None, settings: StoreSettings::default() }
    }

    /// Segments so small that a few shards fill one.
    fn with_small_segments() -> Self {
        let mut lab = Self::new();
        lab.settings.segment_bytes = 64 << 10;
        lab
    }

    fn disk_path(&self) -> PathBuf {
        self.folder.path().join("disk")
    }

    fn disk_config(&self) -> DiskConfig {
        DiskConfig { path: self.disk_path(), capacity_bytes: self.capacity_bytes }
    }

    fn try_open_disk(&self) -> Result<Disk, OpenError> {
        Disk::open(&self.disk_config(), &EXPECTED, &self.settings)
    }

    fn open_disk(&self) -> Disk {
        self.try_open_disk().expect("opens")
    }

    fn open_disk_with_faulty_files(&self, files: &Arc<FaultyFiles>) -> Disk {
        let files: Arc<dyn SegmentFiles> = Arc::clone(files) as _;
        Disk::open_with_segment_files(&self.disk_config(), &EXPECTED, &self.settings, files, None).expect("opens")
    }

    fn segment_path(&self, number: u64) -> PathBuf {
        self.disk_path().join("segments").join(format!("{number:08}.seg"))
    }

    fn delete_index(&self) {
        fs::remove_dir_all(self.disk_path().join("index")).expect("removes");
    }

    /// The disk as it would be found had the process been killed now, in a folder of its own.
    ///
    /// RocksDB changes files in the background, so copy again until no file changed its name or length meanwhile.
    fn copy_as_if_crashed(&self) -> Self {
        let with_length = |path: PathBuf| (fs::metadata(&path).map(|file| file.len()).ok(), path);
        let look = || list_files_recursively(&self.disk_path()).into_iter().map(with_length).collect::<Vec<_>>();
        for _ in 0..1000 {
            let folder = tempfile::tempdir().expect("a folder");
            let before = look();
            let copied = copy_folder(&self.disk_path(), &folder.path().join("disk"));
            if look() == before {
                copied.expect("copies");
                return Self { folder, capacity_bytes: self.capacity_bytes, settings: self.settings.clone() };
            }
        }
        panic!("the disk does not come to rest");
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        // A dropped disk closes its index on its own thread. Files that it creates meanwhile would make the folder's
        // removal fail.
        let _ = fs::rename(self.disk_path(), self.folder.path().join("ended"));
    }
}

/// Every file below a folder.
fn list_files_recursively(folder: &Path) -> BTreeSet<PathBuf> {
    let mut found = BTreeSet::new();
    for entry in fs::read_dir(folder).expect("lists") {
        let path = entry.expect("lists").path();
        if path.is_dir() {
            found.extend(list_files_recursively(&path));
        }
        found.insert(path);
    }
    found
}

fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_folder(&entry.path(), &target)?;
        } else {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}

/// Changes the bytes of a file in place.
fn patch_file(path: &Path, change: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = fs::read(path).expect("reads");
    change(&mut bytes);
    fs::write(path, bytes).expect("writes");
}

/// The shard of item `n`, with `size` bytes that depend on `n`.
fn sample_shard(n: u8, size: usize) -> PutShard {
    let bytes: Vec<u8> =
        (0..size).map(|i| u8::try_from((i * 7 + i / 251 + usize::from(n) * 13) % 256).expect("small")).collect();
    PutShard {
        disk: DISK,
        address: shard_address(n, 0),
        chunk: ChunkDigest::new([n; 32]),
        tag: [n; 16],
        sealed_bytes: 4 * u64::try_from(size).expect("small"),
        payload: bytes.into(),
        payload_crc32c: None,
    }
}

fn shard_address(n: u8, index: u64) -> ShardAddress {
    ShardAddress {
        item: ItemId::new([n; 16]),
        index: ChunkIndex(index),
        upload_epoch: UploadEpoch(1),
        volume: VolumeId(9),
        placement_epoch: PlacementEpoch(0),
        slot: ShardIndex(2),
    }
}

/// Where the n-th of equal records begins in the first segment.
fn record_offset(position: u64, size: u32) -> usize {
    usize::try_from(4096 + position * padded_record_size_bytes(size)).expect("small")
}

async fn read_payload(disk: &Disk, address: &ShardAddress) -> Result<Bytes, GetError> {
    disk.get(address).await.map(|shard| shard.into_parts().1)
}

/// Puts shards one after the other, each in a group of its own.
async fn put_one_by_one(disk: &Disk, shards: &[PutShard]) {
    for shard in shards {
        disk.put(shard.clone()).await.expect("stored");
    }
}

async fn assert_holds(disk: &Disk, shards: &[PutShard]) {
    for shard in shards {
        let found = disk.get(&shard.address).await.unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(found.payload(), &shard.payload, "{}", shard.address);
        assert_eq!(found.header().chunk, shard.chunk);
        assert_eq!(found.header().tag, shard.tag);
        assert_eq!(found.header().sealed_bytes, shard.sealed_bytes);
    }
}

fn erase_permit_for(scopes: &[EraseScope]) -> ErasePermit {
    ErasePermit::for_test(None, scopes)
}

/// Starts a future without waiting for it.
fn poll_once<F: Future>(future: &mut Pin<Box<F>>) -> Poll<F::Output> {
    future.as_mut().poll(&mut Context::from_waker(Waker::noop()))
}

/// Files that fail or wait when told to.
#[derive(Default)]
struct FaultyFiles {
    plan: Arc<Plan>,
}

#[derive(Default)]
struct Plan {
    state: Mutex<PlanState>,
    changed: Condvar,
}

#[derive(Default)]
struct PlanState {
    fail_create: Option<i32>,
    /// Each write stores about half of its bytes and then fails with this error number.
    fail_write: Option<i32>,
    fail_sync: Option<i32>,
    fail_truncate: Option<i32>,
    fail_punch: Option<i32>,
    hold_syncs: bool,
    syncs_held: usize,
    syncs: usize,
}

impl FaultyFiles {
    fn update_fault_plan(&self, change: impl FnOnce(&mut PlanState)) {
        change(&mut self.plan.state.lock().expect("lock"));
        self.plan.changed.notify_all();
    }

    fn sync_count(&self) -> usize {
        self.plan.state.lock().expect("lock").syncs
    }

    /// Returns when the writer waits in a sync.
    fn wait_for_held_sync(&self) {
        let state = self.plan.state.lock().expect("lock");
        drop(self.plan.changed.wait_while(state, |state| state.syncs_held == 0).expect("lock"));
    }
}

struct FaultyFile {
    inner: Box<dyn SegmentFile>,
    plan: Arc<Plan>,
}

impl FaultyFiles {
    fn create_by(&self, create: impl FnOnce() -> io::Result<Box<dyn SegmentFile>>) -> io::Result<Box<dyn SegmentFile>> {
        if let Some(error) = self.plan.state.lock().expect("lock").fail_create {
            return Err(io::Error::from_raw_os_error(error));
        }
        Ok(Box::new(FaultyFile { inner: create()?, plan: Arc::clone(&self.plan) }))
    }
}

impl SegmentFiles for FaultyFiles {
    fn create(&self, path: &Path) -> io::Result<Box<dyn SegmentFile>> {
        self.create_by(|| RealFiles.create(path))
    }

    fn create_unnamed(&self, folder: &Path) -> io::Result<Box<dyn SegmentFile>> {
        self.create_by(|| RealFiles.create_unnamed(folder))
    }

    fn punch_hole(&self, file: &fs::File, offset: u64, length: u64) -> io::Result<()> {
        match self.plan.state.lock().expect("lock").fail_punch {
            Some(error) => Err(io::Error::from_raw_os_error(error)),
            None => RealFiles.punch_hole(file, offset, length),
        }
    }
}

impl SegmentFile for FaultyFile {
    fn write_at(&self, first: &[u8], second: &[u8], offset: u64) -> io::Result<()> {
        match self.plan.state.lock().expect("lock").fail_write {
            Some(error) => {
                let half = |bytes: &[u8]| bytes.len() / 8192 * 4096;
                let torn = if second.is_empty() { half(first) } else { first.len() };
                self.inner.write_at(&first[..torn], &second[..half(second)], offset)?;
                Err(io::Error::from_raw_os_error(error))
            }
            None => self.inner.write_at(first, second, offset),
        }
    }

    fn sync(&self) -> io::Result<()> {
        let mut state = self.plan.state.lock().expect("lock");
        state.syncs += 1;
        state.syncs_held += 1;
        self.plan.changed.notify_all();
        state = self.plan.changed.wait_while(state, |state| state.hold_syncs).expect("lock");
        state.syncs_held -= 1;
        match state.fail_sync {
            Some(error) => Err(io::Error::from_raw_os_error(error)),
            None => self.inner.sync(),
        }
    }

    fn truncate(&self, length: u64) -> io::Result<()> {
        match self.plan.state.lock().expect("lock").fail_truncate {
            Some(error) => Err(io::Error::from_raw_os_error(error)),
            None => self.inner.truncate(length),
        }
    }
}
