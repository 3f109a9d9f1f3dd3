//! Recovery: brings the index up to date with the segments, from the watermark after a crash or from scratch in a
//! rebuild.
//!
//! **Which records are known to be synced.** A group of records is acknowledged after its fdatasync, and the next group
//! is written only after that. So three things, none of which costs a sync of its own, prove that a segment was on the
//! medium up to some offset:
//!
//! - the header of any record of a later group: its `synced_to` is where the group before it ended;
//! - the name block of the next segment: it says how far the previous segment was proven when it was closed;
//! - the watermark in the index: it is written after the sync, in one batch with the rows. The index itself is not
//!   synced, so after a crash the watermark may be older than the truth, and never newer.
//!
//! The greatest of these is *proven to*. It is a lower bound: at most the last acknowledged group lies past it.
//!
//! **How a record is treated.**
//!
//! ```text
//!              header good, payload good   header good, payload bad    header bad
//!  proven      indexed (payload unread)    indexed; reads say Corrupt  reported as damage, stepped over by blocks
//!  past it     indexed                     discarded: a copy row       discarded: debris, stepped over by blocks
//! ```
//!
//! Past the proven offset, payloads are read from the medium and not from the page cache, after an fdatasync: a record
//! that is only in memory does not count. An acknowledged record there was synced whole, so it is good unless the
//! medium lost it. Recovery never truncates or overwrites: the segment is closed where its last good record ends, and
//! the next put creates a new segment, whose name block records that end permanently. Bytes of the old tail are thus
//! never reused, and no mistake made here could make an acknowledged record vanish.
//!
//! A tombstone found past the watermark makes its scopes pending: the holes are punched (again) before the disk opens.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
};

use strongroom_types::{DiskId, limits::DISK_BLOCK_BYTES};

use crate::{
    EraseScope, ShardAddress, VerifiedShard, crc32c,
    index::{Change, Index, IndexError, Location, SegmentRow},
    layout::{self, Body, NAME_BLOCK_BYTES, Place, Previous, Record, SegmentName},
    marker,
    reading::{self, ReadFault, Source},
    segment::Segments,
};

/// A byte range of a segment whose acknowledged records are damaged or lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DamagedRange {
    pub segment: u64,
    pub offset: u64,
    pub length: u64,
}

/// The findings of recovery when a disk was opened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecoveryReport {
    /// Why the index was rebuilt, if it was.
    pub rebuilt: Option<String>,
    /// Segments that were scanned past their watermark.
    pub segments_scanned: u64,
    pub shards_indexed: u64,
    pub tombstones_indexed: u64,
    /// Bytes of writes that a crash interrupted; none of them was acknowledged.
    pub torn_bytes: u64,
    /// Damaged ranges. Repair has to find out which shards were there.
    pub damaged: Vec<DamagedRange>,
    /// Segments that should be there and are not.
    pub segments_missing: Vec<u64>,
}

impl RecoveryReport {
    pub(crate) const fn empty() -> Self {
        Self {
            rebuilt: None,
            segments_scanned: 0,
            shards_indexed: 0,
            tombstones_indexed: 0,
            torn_bytes: 0,
            damaged: Vec::new(),
            segments_missing: Vec::new(),
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum RecoveryError {
    #[error(transparent)]
    Index(#[from] IndexError),
    #[error("could not {what}: {source}")]
    Io { what: &'static str, source: io::Error },
    #[error("the disk was closed before its index was built")]
    Stopped,
}

/// The point at which the writer resumes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Resume {
    pub(crate) next_segment: u64,
    pub(crate) previous: Previous,
    pub(crate) used_bytes: u64,
}

/// Indexes all records that are in the segments but not yet in the index.
pub(crate) fn bring_index_up_to_date(
    disk: DiskId,
    segments: &Segments,
    index: &Index,
    report: &mut RecoveryReport,
) -> Result<Resume, RecoveryError> {
    let numbers = segments.list_segment_numbers().map_err(io_error_mapper("list the segments"))?;
    let mut rows = index.read_segment_rows()?;
    let last = numbers.last().copied().max(rows.keys().last().copied()).unwrap_or(0);
    let present: BTreeSet<u64> = numbers.iter().copied().collect();
    report.segments_missing = (1..=last).filter(|number| !present.contains(number)).collect();

    let open = |number: &u64| !rows.get(number).is_some_and(|row| row.closed);
    let to_scan: Vec<u64> = numbers.iter().copied().filter(open).collect();
    let claims = match to_scan.first() {
        Some(first) => {
            // A killed process may have left a segment whose directory entry is not synced yet.
            marker::sync_folder(segments.folder()).map_err(io_error_mapper("sync the segments folder"))?;
            read_previous_segment_summaries(disk, segments, numbers.iter().copied().filter(|number| number > first))?
        }
        None => BTreeMap::new(),
    };
    let has_news = !to_scan.is_empty();
    for number in to_scan {
        let row = rows.get(&number).copied().unwrap_or_default();
        let claim = claims.get(&number).copied().unwrap_or_default();
        let proven_to = row.proven_to.max(claim.proven_to);
        let scan = Scan { disk, segments, number, proven_to, end: claim.end.max(row.indexed_to) }
            .scan_segment(row.indexed_to)?;
        rows.insert(number, scan.to_segment_row());
        index.commit_change(&scan.to_index_change(number))?;
        scan.add_to_report(number, report);
    }
    if has_news {
        // Flush the index, so that it remembers the records that were intact at this scan even if the medium loses them
        // later.
        index.start_background_flush();
    }
    for (number, row) in rows.iter().filter(|(number, _)| present.contains(number)) {
        note_damage_if_segment_truncated(segments, *number, row, report)?;
    }
    let previous = rows.iter().rev().find(|(_, row)| row.indexed_to > NAME_BLOCK_BYTES).map(|(number, row)| Previous {
        segment: *number,
        proven_to: row.proven_to,
        end: row.indexed_to,
    });
    Ok(Resume {
        next_segment: last + 1,
        previous: previous.unwrap_or_default(),
        used_bytes: segments.used_bytes(&numbers).map_err(io_error_mapper("measure the segments"))?,
    })
}

/// The records of a closed segment, read from the segment itself. None if any of them is damaged.
pub(crate) fn read_intact_segment_records(
    disk: DiskId,
    segments: &Segments,
    number: u64,
    row: &SegmentRow,
) -> Result<Option<Change>, RecoveryError> {
    let scan = Scan { disk, segments, number, proven_to: row.indexed_to, end: row.indexed_to }.scan_segment(0)?;
    Ok(scan.damaged.is_empty().then(|| scan.to_index_change(number)))
}

/// Reads each segment's name block for its summary of the previous segment.
fn read_previous_segment_summaries(
    disk: DiskId,
    segments: &Segments,
    numbers: impl Iterator<Item = u64>,
) -> Result<BTreeMap<u64, Previous>, RecoveryError> {
    let mut claims = BTreeMap::new();
    for number in numbers {
        match segments.read_blocks(number, 0, usize::try_from(NAME_BLOCK_BYTES).expect("a block")) {
            Ok(bytes) => {
                if let Some(name) = bytes.first_chunk().and_then(|bytes| SegmentName::decode(bytes, disk, number)) {
                    claims.insert(name.previous.segment, name.previous);
                }
            }
            // A segment that was created but never written, or a bad block, proves nothing.
            Err(error) if matches!(error.kind(), io::ErrorKind::UnexpectedEof) || is_medium_error(&error) => {}
            Err(source) => return Err(RecoveryError::Io { what: "read the name of a segment", source }),
        }
    }
    Ok(claims)
}

fn note_damage_if_segment_truncated(
    segments: &Segments,
    number: u64,
    row: &SegmentRow,
    report: &mut RecoveryReport,
) -> Result<(), RecoveryError> {
    let length = segments.file_size_bytes(number).map_err(io_error_mapper("measure a segment"))?;
    if length < row.indexed_to {
        report.damaged.push(DamagedRange { segment: number, offset: length, length: row.indexed_to - length });
    }
    Ok(())
}

/// Offset and length.
type Span = (u64, u64);

/// One segment to be scanned.
struct Scan<'a> {
    disk: DiskId,
    segments: &'a Segments,
    number: u64,
    /// The offset known to be synced before the segment's headers are read.
    proven_to: u64,
    end: u64,
}

/// The result of scanning a segment from some offset on.
#[derive(Debug, Default)]
struct Scanned {
    shards: Vec<(ShardAddress, Location)>,
    copies: Vec<(ShardAddress, Location)>,
    erased: Vec<EraseScope>,
    tombstones: u64,
    damaged: Vec<Span>,
    torn_bytes: u64,
    proven_to: u64,
    end: u64,
}

impl Scan<'_> {
    fn scan_segment(mut self, indexed_to: u64) -> Result<Scanned, RecoveryError> {
        // Bytes may be only in the page cache. After this sync they are on the medium, or the walk below does not see
        // them.
        self.segments
            .open_for_hole_punching(self.number)
            .and_then(|file| file.sync_data())
            .map_err(io_error_mapper("sync a segment"))?;
        let (records, gaps) = self.read_headers_and_gaps(indexed_to)?;
        let claimed = records.iter().map(|record| record.synced_to).max();
        self.proven_to = self.proven_to.max(claimed.unwrap_or(0));

        let end = self.end.max(self.proven_to);
        let mut scanned = Scanned { proven_to: self.proven_to, end, ..Scanned::default() };
        for record in &records {
            self.add_record_to_scanned(record, &mut scanned)?;
        }
        for (offset, length) in gaps {
            let damaged = self.proven_to.saturating_sub(offset).min(length);
            if damaged > 0 {
                scanned.damaged.push((offset, damaged));
            }
            scanned.torn_bytes += length - damaged;
        }
        Ok(scanned)
    }

    /// Returns the valid headers, and the gaps without any (as offset and length).
    fn read_headers_and_gaps(&self, from: u64) -> Result<(Vec<Record>, Vec<Span>), RecoveryError> {
        let length = self.segments.file_size_bytes(self.number).map_err(io_error_mapper("measure a segment"))?;
        let mut records = Vec::new();
        let mut gaps = Vec::<Span>::new();
        let mut offset = from.max(NAME_BLOCK_BYTES);
        while offset < length {
            if self.segments.are_scans_stopped() {
                return Err(RecoveryError::Stopped);
            }
            let step = match reading::read_record_header(self.segments, self.place_at_offset(offset)) {
                Ok(record) => {
                    let bytes = layout::padded_record_size_bytes(record.body.payload_bytes());
                    records.push(record);
                    bytes
                }
                Err(ReadFault::Corrupt(_)) => {
                    let step = DISK_BLOCK_BYTES.min(length - offset);
                    match gaps.last_mut() {
                        Some((start, gap)) if *start + *gap == offset => *gap += step,
                        Some(_) | None => gaps.push((offset, step)),
                    }
                    step
                }
                Err(ReadFault::Io(source)) => return Err(RecoveryError::Io { what: "read a segment", source }),
            };
            offset += step;
        }
        Ok((records, gaps))
    }

    fn add_record_to_scanned(&self, record: &Record, scanned: &mut Scanned) -> Result<(), RecoveryError> {
        let payload_bytes = record.body.payload_bytes();
        let payload_crc32c = record.body.payload_crc32c();
        let offset = record.place.offset;
        let location = Location { segment: self.number, offset, payload_bytes, payload_crc32c };
        let bytes = layout::padded_record_size_bytes(payload_bytes);
        let end = offset + bytes;
        let proven = end <= self.proven_to;
        match &record.body {
            Body::Shard(header) => {
                if proven || self.is_shard_intact(&header.address, &location)? {
                    scanned.shards.push((header.address, location));
                    scanned.end = scanned.end.max(end);
                } else {
                    scanned.copies.push((header.address, location));
                    scanned.torn_bytes += bytes;
                }
            }
            Body::Tombstone { .. } => match self.read_tombstone_scopes(&location)? {
                Some(scopes) => {
                    scanned.erased.extend(scopes);
                    scanned.tombstones += 1;
                    scanned.end = scanned.end.max(end);
                }
                None if proven => {
                    scanned.damaged.push((offset, bytes));
                    scanned.end = scanned.end.max(end);
                }
                None => scanned.torn_bytes += bytes,
            },
        }
        Ok(())
    }

    fn is_shard_intact(&self, address: &ShardAddress, location: &Location) -> Result<bool, RecoveryError> {
        match reading::read_record(self.segments, self.disk, location, Source::Medium) {
            Ok((Record { body: Body::Shard(header), .. }, payload)) => {
                Ok(VerifiedShard::verify(address, header, payload).is_ok())
            }
            Ok((Record { body: Body::Tombstone { .. }, .. }, _)) | Err(ReadFault::Corrupt(_)) => Ok(false),
            Err(ReadFault::Io(source)) => Err(RecoveryError::Io { what: "read a record", source }),
        }
    }

    fn read_tombstone_scopes(&self, location: &Location) -> Result<Option<Vec<EraseScope>>, RecoveryError> {
        match reading::read_record(self.segments, self.disk, location, Source::Medium) {
            Ok((_, payload)) if crc32c(&payload) == location.payload_crc32c => Ok(layout::decode_scopes(&payload)),
            Ok(_) | Err(ReadFault::Corrupt(_)) => Ok(None),
            Err(ReadFault::Io(source)) => Err(RecoveryError::Io { what: "read a tombstone", source }),
        }
    }

    fn place_at_offset(&self, offset: u64) -> Place {
        Place { disk: self.disk, segment: self.number, offset }
    }
}

impl Scanned {
    fn to_segment_row(&self) -> SegmentRow {
        SegmentRow { indexed_to: self.end, proven_to: self.proven_to, closed: true }
    }

    fn to_index_change(&self, number: u64) -> Change {
        Change {
            shards: self.shards.clone(),
            copies: self.copies.clone(),
            erased: self.erased.clone(),
            erased_in: number,
            segments: vec![(number, self.to_segment_row())],
            ..Change::default()
        }
    }

    fn add_to_report(&self, number: u64, report: &mut RecoveryReport) {
        report.segments_scanned += 1;
        report.shards_indexed += usize_to_u64(self.shards.len());
        report.tombstones_indexed += self.tombstones;
        report.torn_bytes += self.torn_bytes;
        let damaged = self.damaged.iter();
        report.damaged.extend(damaged.map(|(offset, length)| DamagedRange {
            segment: number,
            offset: *offset,
            length: *length,
        }));
    }
}

fn usize_to_u64(length: usize) -> u64 {
    u64::try_from(length).expect("a length in memory fits")
}

fn is_medium_error(error: &io::Error) -> bool {
    error.raw_os_error() == Some(libc::EIO)
}

fn io_error_mapper(what: &'static str) -> impl FnOnce(io::Error) -> RecoveryError {
    move |source| RecoveryError::Io { what, source }
}
