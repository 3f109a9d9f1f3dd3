//! State shared by the writer thread and the readers of one disk: index, segments, space, and whether the disk failed.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io,
    os::unix::fs::{FileExt, MetadataExt},
    path::PathBuf,
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use strongroom_types::{
    DiskId,
    limits::{DISK_BLOCK_BYTES, DISK_RESERVE_PERCENT},
};

use crate::{
    Corruption, DiskStat, DiskState, EraseError, EraseResult, EraseScope, GetError, ListError, ListedShard,
    RecoveryReport, ShardAddress, VerifiedShard,
    index::{Change, Index, IndexError, Location},
    layout::{Body, Place, padded_record_size_bytes, payload_offset_in_record},
    marker,
    reading::{self, ReadFault, Source},
    running::Running,
    segment::{SegmentFiles, Segments},
    sys,
};

/// Index rows that an erase takes at once.
const ERASE_PAGE: usize = 1024;
const GONE: &str = "the disk is no longer in its folder: mount it again and restart the node, or replace it";

type Placed = (ShardAddress, Location);

/// One open disk.
pub(crate) struct Shared {
    pub(crate) disk: DiskId,
    pub(crate) path: PathBuf,
    pub(crate) index: Index,
    pub(crate) segments: Segments,
    pub(crate) files: Arc<dyn SegmentFiles>,
    /// Set if the file system cannot punch holes: erased payloads are then overwritten, and their space is not freed.
    pub(crate) overwrites: AtomicBool,
    pub(crate) capacity_bytes: Option<u64>,
    /// The report of recovery. The index must not be queried before it is set.
    pub(crate) recovered: OnceLock<RecoveryReport>,
    /// The first failure; set once and never cleared.
    pub(crate) failed: OnceLock<String>,
    /// Bytes that segments take on the medium.
    pub(crate) used_bytes: AtomicU64,
    /// Size of the last write, if it was refused for lack of space; else 0.
    pub(crate) refused_bytes: AtomicU64,
    /// Serialises the hole punching of erases.
    pub(crate) erasing: Mutex<()>,
    /// Segments that should be there and are not. One that is put back counts from the next opening on.
    pub(crate) missing: Mutex<BTreeSet<u64>>,
    pub(crate) running: Running,
    /// The marker, whose lock keeps other processes away. While it is open, no other file gets its inode.
    pub(crate) marker: File,
}

/// The space left for puts, and the disk's usable size.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Room {
    pub(crate) free_bytes: u64,
    pub(crate) total_bytes: u64,
}

impl Shared {
    /// Stops the disk for writes. Only the first reason is kept and returned.
    pub(crate) fn stop_writes(&self, why: String) -> String {
        tracing::error!(disk = %self.disk, path = %self.path.display(), error = why, "disk stopped for writes");
        self.failed.get_or_init(|| why).clone()
    }

    /// The disk is full until a later write succeeds.
    pub(crate) fn note_no_space_for(&self, needed_bytes: u64) {
        if self.refused_bytes.swap(needed_bytes, Ordering::Relaxed) == 0 {
            tracing::warn!(disk = %self.disk, needed_bytes, "disk is full");
        }
    }

    /// Stops the disk unless its folder still holds the marker that was opened. Open files go on taking writes and
    /// syncs when their folder is deleted or unmounted, so no other call would fail. The kernel answers this from its
    /// cache.
    pub(crate) fn stop_writes_if_marker_gone(&self) -> Result<(), String> {
        let identity = |file: fs::Metadata| (file.dev(), file.ino());
        let there = fs::metadata(self.path.join(marker::FILE_NAME)).map(identity);
        let why = match there.and_then(|there| Ok(there == identity(self.marker.metadata()?))) {
            Ok(true) => return Ok(()),
            Err(error) if error.kind() != io::ErrorKind::NotFound => format!("could not look at its marker: {error}"),
            Ok(false) | Err(_) => GONE.to_owned(),
        };
        Err(self.stop_writes_logging_once(why))
    }

    /// Like [`Self::stop_writes`], but logs only the first failure: for errors that every later call hits again.
    fn stop_writes_logging_once(&self, why: String) -> String {
        self.failed.get().cloned().unwrap_or_else(|| self.stop_writes(why))
    }

    /// Stops the disk for an error of its index, unless only space was lacking.
    pub(crate) fn stop_on_index_error(&self, error: &IndexError) -> EraseError {
        match error {
            IndexError::NoSpace { .. } => EraseError::DiskFull { disk: self.disk },
            IndexError::Store { .. } | IndexError::Row { .. } => {
                EraseError::DiskFailed { disk: self.disk, why: self.stop_writes(error.to_string()) }
            }
        }
    }

    pub(crate) fn lock_missing_segments(&self) -> MutexGuard<'_, BTreeSet<u64>> {
        self.missing.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn measure_space(&self) -> io::Result<Room> {
        let space = sys::file_system_space(&self.path)?;
        let capacity = self.capacity_bytes.unwrap_or(u64::MAX);
        let total_bytes = space.total_bytes.min(capacity);
        let unused = capacity.saturating_sub(self.used_bytes.load(Ordering::Relaxed));
        let reserve = total_bytes / 100 * DISK_RESERVE_PERCENT;
        Ok(Room { free_bytes: space.available_bytes.min(unused).saturating_sub(reserve), total_bytes })
    }

    pub(crate) fn stat(&self) -> DiskStat {
        let room = self.stop_writes_if_marker_gone().map_err(io::Error::other).and_then(|()| self.measure_space());
        let state = match (self.failed.get(), &room) {
            (Some(why), _) => DiskState::Failed { why: why.clone() },
            (None, Err(error)) => DiskState::Failed { why: format!("could not ask for its free space: {error}") },
            (None, Ok(_)) if self.recovered.get().is_none() => DiskState::Rebuilding,
            // Free space proves nothing: a quota or a lack of inodes refuses writes too.
            (None, Ok(_)) if self.refused_bytes.load(Ordering::Relaxed) > 0 => DiskState::Full,
            (None, Ok(room)) if room.free_bytes < DISK_BLOCK_BYTES => DiskState::Full,
            (None, Ok(_)) => DiskState::InService,
        };
        DiskStat {
            disk: self.disk,
            path: self.path.clone(),
            state,
            used_bytes: self.used_bytes.load(Ordering::Relaxed),
            free_bytes: room.as_ref().map_or(0, |room| room.free_bytes),
            total_bytes: room.as_ref().map_or(0, |room| room.total_bytes),
            shards: self.index.totals().shards,
            missing_segments: self.lock_missing_segments().len() as u64,
            waiting: self.running.oldest_operation_age(),
        }
    }

    pub(crate) fn read_verified(&self, address: &ShardAddress, source: Source) -> Result<VerifiedShard, GetError> {
        let disk = self.disk;
        let address = *address;
        let _running = self.running.track_operation();
        let mut location = self.find_shard_location(&address)?;
        loop {
            let what = match self.read_verified_at(&address, &location, source) {
                Ok(shard) => return Ok(shard),
                Err(ReadFault::Corrupt(what)) => what,
                Err(ReadFault::Io(error)) => {
                    return Err(GetError::DiskUnavailable { disk, why: error.to_string() });
                }
            };
            // If the disk is no longer mounted, report that and not a corrupt shard.
            self.stop_writes_if_marker_gone().map_err(|why| GetError::DiskUnavailable { disk, why })?;
            // An erase or a repair may have run between the index lookup and the read.
            let again = self.find_shard_location(&address)?;
            if again == location {
                tracing::warn!(%disk, shard = %address, error = %what, "shard is corrupt");
                return Err(GetError::Corrupt { disk, address, what });
            }
            location = again;
        }
    }

    pub(crate) fn list_shards(
        &self,
        after: Option<&ShardAddress>,
        limit: usize,
    ) -> Result<Vec<ListedShard>, ListError> {
        self.index.list_shards(after, limit).map_err(|error| ListError::DiskUnavailable {
            disk: self.disk,
            why: self.stop_writes_logging_once(error.to_string()),
        })
    }

    /// Reads the record at `location` and verifies that it is the shard at `address`.
    pub(crate) fn read_verified_at(
        &self,
        address: &ShardAddress,
        location: &Location,
        source: Source,
    ) -> Result<VerifiedShard, ReadFault> {
        let (record, payload) = reading::read_record(&self.segments, self.disk, location, source)?;
        match record.body {
            // An attacker who alters the payload can fix the checksums beside it, but the index keeps the checksum of
            // the put.
            Body::Shard(header) if header.payload_crc32c != location.payload_crc32c => {
                let expected = location.payload_crc32c;
                let found = header.payload_crc32c;
                Err(ReadFault::Corrupt(Corruption::PayloadChecksum { expected, found }))
            }
            Body::Shard(header) => VerifiedShard::verify(address, header, payload).map_err(ReadFault::Corrupt),
            Body::Tombstone { .. } => Err(ReadFault::Corrupt(Corruption::BadField { field: "kind" })),
        }
    }

    fn find_shard_location(&self, address: &ShardAddress) -> Result<Location, GetError> {
        let disk = self.disk;
        let address = *address;
        // Fail the disk on an index error, or it goes unnoticed: readers use other disks, and the scrub stalls here.
        let broken = |error: IndexError| GetError::DiskUnavailable {
            disk,
            why: self.stop_writes_logging_once(error.to_string()),
        };
        // Read the shard's row before the erased scopes: an erase writes its scope before it drops rows.
        let location = self.index.find_shard_location(&address).map_err(broken)?;
        if self.index.is_erased(&address).map_err(broken)? {
            return Err(GetError::Erased { disk, address });
        }
        location.ok_or(GetError::NotFound { disk, address })
    }

    /// Punches out the payloads in `scopes`, syncs, and drops their rows. The tombstones must already be synced.
    pub(crate) fn erase_tombstoned_shards(&self, scopes: &[EraseScope]) -> Result<EraseResult, EraseError> {
        let _one_at_a_time = self.erasing.lock().unwrap_or_else(PoisonError::into_inner);
        self.punch_scopes_and_drop_rows(scopes).map_err(|error| match error {
            PunchError::Index(error) => self.stop_on_index_error(&error),
            PunchError::Gone(why) => EraseError::DiskFailed { disk: self.disk, why },
            PunchError::Segment { .. } => {
                EraseError::DiskFailed { disk: self.disk, why: self.stop_writes(error.to_string()) }
            }
        })
    }

    /// The rows of a missing segment stay, and their scope stays pending, so that it is erased if it is put back.
    fn punch_scopes_and_drop_rows(&self, scopes: &[EraseScope]) -> Result<EraseResult, PunchError> {
        let mut erasure = EraseResult::default();
        let mut erasures_done = Vec::new();
        for scope in scopes {
            let in_segments = |rows: &[Placed]| Some((*scope, rows.iter().map(|(_, at)| at.segment).collect()));
            let shards_left = self.punch_and_drop_in_pages(
                |limit| self.index.shards_in_scope(scope, limit),
                |shards| {
                    erasure.shards += shards.len() as u64;
                    erasure.payload_bytes += shards.iter().map(|(_, at)| u64::from(at.payload_bytes)).sum::<u64>();
                    let punched = in_segments(&shards);
                    let dropped_shards = shards.into_iter().map(|(address, _)| address).collect();
                    Change { dropped_shards, punched, ..Change::default() }
                },
            )?;
            let copies_left = self.punch_and_drop_in_pages(
                |limit| self.index.copies_in_scope(scope, limit),
                |copies| Change { punched: in_segments(&copies), dropped_copies: copies, ..Change::default() },
            )?;
            if shards_left + copies_left == 0 {
                erasures_done.push(*scope);
            }
        }
        self.index.commit_change(&Change { erasures_done, ..Change::default() })?;
        Ok(erasure)
    }

    /// Punches what `first` lists, page by page, and commits the change that drops it. Returns how many rows stay.
    fn punch_and_drop_in_pages(
        &self,
        first: impl Fn(usize) -> Result<Vec<Placed>, IndexError>,
        mut dropping: impl FnMut(Vec<Placed>) -> Change,
    ) -> Result<usize, PunchError> {
        let mut staying = 0;
        loop {
            let page: Vec<_> = first(staying + ERASE_PAGE)?.into_iter().skip(staying).collect();
            if page.is_empty() {
                return Ok(staying);
            }
            let missing = self.punch_payloads_and_sync(&page)?;
            let (left, punched): (Vec<_>, _) = page.into_iter().partition(|(_, at)| missing.contains(&at.segment));
            staying += left.len();
            self.lock_missing_segments().extend(missing);
            // The rows go only after the holes are synced, so a crash leaves no payload that the index has forgotten.
            self.index.commit_change(&dropping(punched))?;
        }
    }

    /// Punches holes over the payloads, and syncs each segment. Returns the segments that are missing.
    fn punch_payloads_and_sync(&self, shards: &[Placed]) -> Result<BTreeSet<u64>, PunchError> {
        let mut by_segment = BTreeMap::<u64, Vec<&Placed>>::new();
        let mut missing = BTreeSet::new();
        for shard in shards {
            by_segment.entry(shard.1.segment).or_default().push(shard);
        }
        for (segment, shards) in by_segment {
            let _running = self.running.track_operation();
            let failed = |source| PunchError::Segment { segment, source };
            let opened = self.segments.open_for_hole_punching(segment);
            // On a disk that was unmounted the shards still exist, and a segment of this name would be another disk's.
            self.stop_writes_if_marker_gone().map_err(PunchError::Gone)?;
            let file = match opened {
                Ok(file) => file,
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    tracing::error!(disk = %self.disk, segment, "shards cannot be erased: their segment is missing");
                    missing.insert(segment);
                    continue;
                }
                Err(error) => return Err(failed(error)),
            };
            for (address, location) in shards {
                self.punch_one_payload(&file, address, location).map_err(failed)?;
            }
            file.sync_data().map_err(failed)?;
        }
        Ok(missing)
    }

    /// Punches out one payload. The header stays, so that a scan can identify the hole and skip it.
    fn punch_one_payload(&self, file: &File, address: &ShardAddress, location: &Location) -> io::Result<()> {
        let Location { segment, offset, payload_bytes, .. } = *location;
        match reading::read_record_header(&self.segments, Place { disk: self.disk, segment, offset }) {
            Ok(record) if !is_body_of_expected_shard(&record.body, address, payload_bytes) => {
                // The index is wrong about this location, which holds another record.
                tracing::error!(disk = %self.disk, segment, offset, shard = %address, "erased shard is not where the index says");
                return Ok(());
            }
            // Punch even if the header is damaged: the index has checksums of its own.
            Ok(_) | Err(ReadFault::Corrupt(_)) => {}
            Err(ReadFault::Io(error)) => return Err(error),
        }
        let start = offset + payload_offset_in_record(payload_bytes);
        let end = offset + padded_record_size_bytes(payload_bytes);
        match self.files.punch_hole(file, start, end - start) {
            Ok(()) => {}
            Err(error) if matches!(error.raw_os_error(), Some(libc::EOPNOTSUPP | libc::ENOSYS)) => {
                if !self.overwrites.swap(true, Ordering::Relaxed) {
                    tracing::warn!(disk = %self.disk, path = %self.path.display(), "file system takes no holes: what is erased is overwritten, and its space stays taken");
                }
                return overwrite_with_zeros(file, start, end);
            }
            Err(error) => return Err(error),
        }
        let freed = end.saturating_sub(start.next_multiple_of(DISK_BLOCK_BYTES));
        self.used_bytes.update(Ordering::Relaxed, Ordering::Relaxed, |used| used.saturating_sub(freed));
        Ok(())
    }
}

/// Overwrites an erased payload with zeros.
fn overwrite_with_zeros(file: &File, start: u64, end: u64) -> io::Result<()> {
    let zeros = [0; 64 << 10];
    let mut offset = start;
    while offset < end {
        let length = usize::try_from(end - offset).map_or(zeros.len(), |rest| rest.min(zeros.len()));
        file.write_all_at(&zeros[..length], offset)?;
        offset += u64::try_from(length).expect("a small length");
    }
    Ok(())
}

fn is_body_of_expected_shard(body: &Body, address: &ShardAddress, payload_bytes: u32) -> bool {
    match body {
        Body::Shard(header) => header.address == *address && header.payload_bytes == payload_bytes,
        Body::Tombstone { .. } => false,
    }
}

/// Why an erase stopped half way.
#[derive(Debug, thiserror::Error)]
enum PunchError {
    #[error(transparent)]
    Index(#[from] IndexError),
    #[error("could not erase from segment {segment}: {source}")]
    Segment { segment: u64, source: io::Error },
    #[error("{0}")]
    Gone(String),
}
