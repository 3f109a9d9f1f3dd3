//! Deletes segments in which every shard is erased, and with them the tombstones that are no longer needed.
//!
//! ```text
//!  check the segment itself ─ write its needed tombstones anew ─ list it as freed ─ unlink ─ fsync ─ drop its rows
//! ```
//!
//! Each step is durable before the next, so a crash leaves at worst a segment that is freed again. The list tells a
//! freed segment from a missing one, also when the index is rebuilt.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::{self, Read as _},
    path::Path,
    sync::{PoisonError, atomic::Ordering},
};

use strongroom_types::{DiskId, UnixMillis};

use crate::{
    EraseError, EraseScope, crc32c,
    index::{Change, IndexError, SegmentRow},
    marker,
    queue::Queue,
    recovery::{self, RecoveryError},
    shared::Shared,
    trust,
};

pub(crate) const FILE_NAME: &str = "strongroom-freed.cbor";
/// Read limit: room for a million ranges.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// After a restore of older metadata, only tombstones show that an item was erased. A backup is kept for 366 days at most.
pub(crate) const TOMBSTONE_MS: i64 = 400 * 24 * 3600 * 1000;
/// Segments that one call frees, so that erasures need not wait long.
const SEGMENTS_MAX: usize = 32;
/// Segments that one call surveys, for the same reason.
const SURVEYED_MAX: usize = 8;

/// Frees emptied segments, and says whether there may be more. Blocks.
pub(crate) fn free_segments_under_erase_lock(
    shared: &Shared,
    queue: &Queue,
    now: UnixMillis,
) -> Result<bool, EraseError> {
    let _no_erasure = shared.erasing.lock().unwrap_or_else(PoisonError::into_inner);
    let disk = shared.disk;
    free_emptied_segments(shared, queue, now).map_err(|error| match error {
        FreeError::Index(error) => shared.stop_on_index_error(&error),
        FreeError::Erase(error) => error,
        FreeError::Io(error) if error.kind() == io::ErrorKind::StorageFull => EraseError::DiskFull { disk },
        FreeError::Scan(_) => EraseError::Unavailable { why: error.to_string() },
        FreeError::Io(_) => EraseError::DiskFailed { disk, why: shared.stop_writes(error.to_string()) },
    })
}

#[derive(Debug, thiserror::Error)]
enum FreeError {
    #[error(transparent)]
    Index(#[from] IndexError),
    #[error(transparent)]
    Scan(#[from] RecoveryError),
    #[error(transparent)]
    Erase(#[from] EraseError),
    #[error("could not free a segment: {0}")]
    Io(#[from] io::Error),
}

fn free_emptied_segments(shared: &Shared, queue: &Queue, now: UnixMillis) -> Result<bool, FreeError> {
    // The rows are read first: a segment that is closed by then gets no more shards.
    let rows = shared.index.read_segment_rows()?;
    let in_use = shared.index.segments_in_use()?;
    let present = shared.segments.list_segment_numbers()?;
    let is_surveying = scan_next_segments_for_traces(shared, &rows, &present)?;
    let mut count = 0;
    // The last segment stays, because the next one is numbered after it.
    for number in present.iter().take(present.len().saturating_sub(1)) {
        let Some(row) = rows.get(number).filter(|row| row.closed) else { continue };
        let closed_since = shared.index.read_or_set_closed_time(*number, now)?;
        if count < SEGMENTS_MAX
            && !in_use.contains(number)
            && let Some(tombstones) = tombstones_if_all_erased(shared, *number, row)?
        {
            Emptied { number: *number, tombstones, closed_since }.delete_segment(shared, queue, now)?;
            count += 1;
        }
    }
    Ok(count == SEGMENTS_MAX || is_surveying)
}

/// Reads the next segments for the scopes that have no trace, and says whether more can be read at once.
fn scan_next_segments_for_traces(
    shared: &Shared,
    rows: &BTreeMap<u64, SegmentRow>,
    present: &[u64],
) -> Result<bool, FreeError> {
    let mut survey = match shared.index.read_survey()? {
        Some(survey) => survey,
        None => shared.index.begin_trace_survey(present.last().copied().unwrap_or_default())?,
    };
    let freed = Freed::read(&shared.path, shared.disk);
    let mut count = 0;
    while !survey.is_done() && count < SURVEYED_MAX {
        let number = survey.next;
        let records = if present.binary_search(&number).is_ok() {
            let Some(row) = rows.get(&number).filter(|row| row.closed) else { return Ok(false) };
            count += 1;
            recovery::read_intact_segment_records(shared.disk, &shared.segments, number, row)?
        } else {
            freed.contains(number).then(Change::default)
        };
        survey.unread.extend(records.is_none().then_some(number));
        shared.index.add_segment_to_survey(&mut survey, &records.unwrap_or_default())?;
    }
    Ok(!survey.is_done())
}

/// The tombstones of a segment, if its own headers show that all its shards are erased. A wrong index, or a damaged
/// range whose records are unknown, thus deletes nothing.
fn tombstones_if_all_erased(
    shared: &Shared,
    number: u64,
    row: &SegmentRow,
) -> Result<Option<Vec<EraseScope>>, FreeError> {
    let Some(records) = recovery::read_intact_segment_records(shared.disk, &shared.segments, number, row)? else {
        return Ok(None);
    };
    for (address, _) in records.shards.iter().chain(&records.copies) {
        if !shared.index.is_erased(address)? {
            return Ok(None);
        }
    }
    Ok(Some(records.erased))
}

/// A segment in which every shard is erased.
struct Emptied {
    number: u64,
    tombstones: Vec<EraseScope>,
    /// Its tombstones are at least this old. Those that came from a freed segment are older.
    closed_since: UnixMillis,
}

impl Emptied {
    fn delete_segment(self, shared: &Shared, queue: &Queue, now: UnixMillis) -> Result<(), FreeError> {
        let disk = shared.disk;
        let number = self.number;
        let mut freed = Freed::read(&shared.path, disk);

        // The tombstones that are still needed must be durable in another segment before this one goes.
        let SortedTombstones { needed, ended } = self.classify_tombstones(shared, &freed, now)?;
        shared.index.record_tombstone_age(&needed, self.closed_since)?;
        queue.rewrite_tombstones_and_wait(needed)?;
        // A crash must not set the index back to rows that only this segment's tombstones would remove.
        shared.index.flush()?;

        // On a disk that was unmounted, a segment of this name would be another disk's.
        shared.stop_writes_if_marker_gone().map_err(|why| EraseError::DiskFailed { disk, why })?;
        // List it before the unlink, or a crash between the two would leave a segment that counts as missing.
        freed.insert(number);
        freed.write(&shared.path, disk)?;
        let bytes = shared.segments.used_bytes(&[number])?;
        fs::remove_file(shared.segments.segment_path(number))?;
        marker::sync_folder(shared.segments.folder())?;

        shared.segments.close_cached_file(number);
        shared.used_bytes.update(Ordering::Relaxed, Ordering::Relaxed, |used| used.saturating_sub(bytes));
        tracing::info!(%disk, segment = number, bytes, tombstones_ended = ended.len(), "an emptied segment was freed");
        Ok(shared.index.forget_segment(number, &ended)?)
    }

    fn classify_tombstones(
        &self,
        shared: &Shared,
        freed: &Freed,
        now: UnixMillis,
    ) -> Result<SortedTombstones, IndexError> {
        // A segment that is missing may come back, and a crash may have left one that is listed.
        let stays = |other: &u64| {
            *other != self.number && (!freed.contains(*other) || shared.segments.segment_path(*other).exists())
        };
        let is_old = |since: UnixMillis| now.ms_since(since) >= TOMBSTONE_MS;
        let mut sorted = SortedTombstones::default();
        for scope in self.tombstones.iter().copied().collect::<BTreeSet<_>>() {
            let Some(trace) = shared.index.read_trace_if_erasure_done(&scope)? else {
                // Without a trace, nobody knows which segments have its headers.
                sorted.needed.push(scope);
                continue;
            };
            let has_outlived_backups = is_old(self.closed_since) || trace.since.is_some_and(is_old);
            // Without its tombstone, a rebuilt index would take the header of an erased shard for a damaged shard.
            if !has_outlived_backups || trace.headers.iter().any(stays) {
                sorted.needed.push(scope);
                continue;
            }
            // Puts stay refused while any tombstone is left: a rebuild would erase them.
            let has_other_tombstone = trace.tombstones.iter().any(stays);
            if !has_other_tombstone {
                sorted.ended.push(scope);
            }
        }
        Ok(sorted)
    }
}

/// What becomes of the tombstones in an emptied segment.
#[derive(Default)]
struct SortedTombstones {
    /// These are written anew.
    needed: Vec<EraseScope>,
    /// These were the last of their scopes, which the index forgets.
    ended: Vec<EraseScope>,
}

/// The numbers of a disk's freed segments, as sorted ranges with their first and last number.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Freed(Vec<(u64, u64)>);

impl Freed {
    /// Reads the list. If it is unreadable, freed segments are reported as missing, and nothing else is lost.
    pub(crate) fn read(folder: &Path, disk: DiskId) -> Self {
        let mut bytes = Vec::new();
        let read =
            File::open(folder.join(FILE_NAME)).and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes));
        let list = read.and_then(|_| Self::decode(&bytes, disk).ok_or_else(|| io::ErrorKind::InvalidData.into()));
        list.unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                tracing::error!(%disk, %error, "the list of freed segments is unreadable: they count as missing");
            }
            Self::default()
        })
    }

    pub(crate) fn contains(&self, number: u64) -> bool {
        self.0.get(self.0.partition_point(|(_, last)| *last < number)).is_some_and(|(first, _)| *first <= number)
    }

    fn insert(&mut self, number: u64) {
        self.0.push((number, number));
        self.0.sort_unstable();
        self.0.dedup_by(|next, kept| {
            let touches = next.0 <= kept.1.saturating_add(1);
            if touches {
                kept.1 = kept.1.max(next.1);
            }
            touches
        });
    }

    fn write(&self, folder: &Path, disk: DiskId) -> io::Result<()> {
        trust::replace_file(folder, FILE_NAME, &self.encode(disk))
    }

    fn encode(&self, disk: DiskId) -> Vec<u8> {
        let mut bytes = strongroom_types::rows::encode(&(disk, &self.0));
        bytes.extend(strongroom_types::rows::encode(&crc32c(&bytes)));
        bytes
    }

    fn decode(bytes: &[u8], disk: DiskId) -> Option<Self> {
        let (_, ranges): (DiskId, _) = minicbor::decode(bytes).ok()?;
        // Comparing the bytes checks the disk and the checksum too.
        Some(Self(ranges)).filter(|list| list.encode(disk) == bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_merges_its_ranges_and_has_fixed_bytes() {
        let disk = DiskId::new([7; 16]);
        let mut list = Freed::default();
        [5, 1, 3, 2, 2].into_iter().for_each(|number| list.insert(number));
        assert_eq!((0..7).filter(|number| list.contains(*number)).collect::<Vec<_>>(), [1, 2, 3, 5]);
        let bytes = list.encode(disk);
        assert_eq!(bytes[..25], [&[0x82, 0x50][..], &[7; 16], &[0x82, 0x82, 1, 3, 0x82, 5, 5]].concat());
        assert_eq!(Freed::decode(&bytes, disk), Some(list));
        for position in 0..bytes.len() {
            let mut damaged = bytes.clone();
            damaged[position] ^= 1;
            assert_eq!(Freed::decode(&damaged, disk), None, "byte {position}");
        }
    }
}
