//! Group commit: one thread per disk writes all queued puts, syncs once, indexes them, and answers.
//!
//! ```text
//!  take the queue ─ decide each ─ write records ─ fdatasync ─ (new segment: fsync the folder) ─ index rows ─ answer
//! ```
//!
//! A group lies in one segment, and the next group is not written before this one is synced. So a record that is found
//! on the disk proves that all earlier groups were synced; its header says up to which offset. A write that runs out of
//! space, in the segment or in the index, is truncated and refused. Any other failure stops the disk, because after a
//! failed sync the contents of the medium are unknown. A process appends only to segments that it created.
//!
//! A writer without work [probes](crate::probe) the disk.

use std::{
    collections::HashMap,
    fs, io, mem,
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use bytes::Bytes;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use crate::{
    EraseError, GetError, PutError, ShardAddress, ShardHeader,
    index::{Change, IndexError, Location, SegmentRow},
    layout::{self, Body, HEADER_BYTES, NAME_BLOCK_BYTES, Place, Previous, Record, SegmentName},
    marker, probe,
    queue::{EraseJob, OtherContent, PutJob, Queue, Work},
    reading::{ReadFault, Source},
    segment::{SegmentFile, SegmentFiles, Staging, is_no_space},
    shared::Shared,
};

/// Scopes in one tombstone record: it stays below 1 MiB.
const SCOPES_PER_TOMBSTONE: usize = 16_384;

/// The writing side of a disk.
pub(crate) struct Writer {
    shared: Arc<Shared>,
    queue: Arc<Queue>,
    files: Arc<dyn SegmentFiles>,
    staging: Staging,
    active: Option<Active>,
    next_segment: u64,
    /// The last segment with records before the active one.
    previous: Previous,
    segment_bytes: u64,
    group_bytes: usize,
    probe_after: Duration,
    /// When a write was last tried.
    written_at: Instant,
}

/// The segment that is appended to.
struct Active {
    number: u64,
    file: Box<dyn SegmentFile>,
    /// End of the synced and indexed data; 0 before the name block is written.
    end: u64,
    folder_synced: bool,
}

/// The position after recovery, and the size limits.
pub(crate) struct Start {
    pub(crate) next_segment: u64,
    pub(crate) previous: Previous,
    pub(crate) segment_bytes: u64,
    pub(crate) group_bytes: usize,
    pub(crate) probe_after: Duration,
}

/// A record to be appended.
struct Outgoing {
    body: Body,
    payload: Bytes,
}

/// A shard that will be written, and the callers waiting for it.
struct Pending {
    header: ShardHeader,
    payload: Bytes,
    waiting: Vec<Waiting>,
}

struct Waiting {
    answer: oneshot::Sender<Result<(), PutError>>,
    /// Room in the queue, released with the answer.
    _room: OwnedSemaphorePermit,
}

impl Waiting {
    fn answer(self, result: Result<(), PutError>) {
        // The caller may have stopped waiting.
        let _ = self.answer.send(result);
    }
}

/// How the writer handles a put.
enum Decision {
    Write,
    /// The same shard is in this group already, at this position.
    Join(usize),
    Answer(Result<(), PutError>),
}

enum AppendError {
    /// There was no space. The partial write is truncated, and the disk stays in service.
    NoSpace,
    /// The disk stopped, and why.
    Failed(String),
}

/// Fails the queued jobs when the thread ends, however it ends.
struct EndOfService(Arc<Queue>);

impl Drop for EndOfService {
    fn drop(&mut self) {
        self.0.close_and_drop_jobs();
    }
}

impl Writer {
    pub(crate) fn new(shared: Arc<Shared>, queue: Arc<Queue>, files: Arc<dyn SegmentFiles>, start: &Start) -> Self {
        Self {
            shared,
            queue,
            files,
            staging: Staging::new(Staging::BYTES),
            active: None,
            next_segment: start.next_segment,
            previous: start.previous,
            segment_bytes: start.segment_bytes,
            group_bytes: start.group_bytes,
            probe_after: start.probe_after,
            written_at: Instant::now(),
        }
    }

    /// Works until the queue is closed and empty.
    pub(crate) fn run(mut self) {
        let _end = EndOfService(Arc::clone(&self.queue));
        let shared = Arc::clone(&self.shared);
        while let Some(work) = self.queue.wait_and_take_next_work(self.group_bytes, self.written_at + self.probe_after)
        {
            let _running = shared.running.track_operation();
            // This marks a missing disk as failed, and each job below then reports that.
            let _ = self.shared.stop_writes_if_marker_gone();
            match work {
                Work::Puts(jobs) => self.process_put_group(jobs),
                Work::Erase(job) => self.erase(job),
                Work::Probe => {
                    probe::try_write(&shared, &mut self.staging);
                    self.written_at = Instant::now();
                }
            }
        }
    }

    fn process_put_group(&mut self, jobs: Vec<PutJob>) {
        let mut group: Vec<Pending> = Vec::with_capacity(jobs.len());
        let mut positions: HashMap<ShardAddress, usize> = HashMap::with_capacity(jobs.len());
        for PutJob { header, payload, other_content, answer, room } in jobs {
            let waiting = Waiting { answer, _room: room };
            let before = positions.get(&header.address).map(|position| (*position, &group[*position].header));
            match self.decide_put_action(&header, before, other_content) {
                Decision::Answer(result) => waiting.answer(result),
                Decision::Join(position) => group[position].waiting.push(waiting),
                Decision::Write => {
                    positions.insert(header.address, group.len());
                    group.push(Pending { header, payload, waiting: vec![waiting] });
                }
            }
        }
        let group = self.refuse_puts_that_do_not_fit(group);
        self.write_puts_across_segments(group);
    }

    fn decide_put_action(
        &self,
        header: &ShardHeader,
        in_group: Option<(usize, &ShardHeader)>,
        other_content: OtherContent,
    ) -> Decision {
        let disk = self.shared.disk;
        let address = header.address;
        if let Some(why) = self.shared.failed.get().cloned() {
            return Decision::Answer(Err(PutError::DiskFailed { disk, why }));
        }
        match in_group {
            Some((position, before)) if before == header => return Decision::Join(position),
            Some(_) => return Decision::Answer(Err(PutError::Conflict { address })),
            None => {}
        }
        match self.put_result_from_stored(header) {
            Ok(Some(Err(PutError::Conflict { .. }))) if other_content == OtherContent::GivesWay => {
                tracing::warn!(%disk, shard = %address, "other content under a shard's address gives way to it");
                Decision::Write
            }
            Ok(Some(result)) => Decision::Answer(result),
            Ok(None) => Decision::Write,
            Err(error) => {
                Decision::Answer(Err(PutError::DiskFailed { disk, why: self.shared.stop_writes(error.to_string()) }))
            }
        }
    }

    /// The result of a put if the stored data already decides it; `None` if the shard must be written.
    fn put_result_from_stored(&self, header: &ShardHeader) -> Result<Option<Result<(), PutError>>, IndexError> {
        let address = header.address;
        if self.shared.index.is_erased(&address)? || self.shared.index.is_fenced(&address)? {
            return Ok(Some(Err(PutError::Erased { address })));
        }
        let Some(location) = self.shared.index.find_shard_location(&address)? else { return Ok(None) };
        if (location.payload_bytes, location.payload_crc32c) != (header.payload_bytes, header.payload_crc32c) {
            return Ok(Some(Err(PutError::Conflict { address })));
        }
        // Report "already stored" only after reading the shard from the medium. A bad copy is written again, which is
        // how repair fixes a shard on the same disk.
        Ok(match self.shared.read_verified_at(&address, &location, Source::Medium) {
            Ok(stored) if stored.header() == header => Some(Ok(())),
            Ok(_) => Some(Err(PutError::Conflict { address })),
            Err(ReadFault::Corrupt(what)) => {
                tracing::warn!(disk = %self.shared.disk, shard = %address, error = %what, "corrupt shard is written anew");
                None
            }
            Err(ReadFault::Io(error)) => {
                let error = GetError::DiskUnavailable { disk: self.shared.disk, why: error.to_string() };
                Some(Err(PutError::Unavailable { why: error.to_string() }))
            }
        })
    }

    /// Refuses the puts that do not fit above the reserve, and returns the rest.
    fn refuse_puts_that_do_not_fit(&self, group: Vec<Pending>) -> Vec<Pending> {
        if group.is_empty() {
            return group;
        }
        let disk = self.shared.disk;
        let mut free_bytes = match self.shared.measure_space() {
            Ok(room) => room.free_bytes,
            Err(error) => {
                let why = self.shared.stop_writes(format!("could not ask for its free space: {error}"));
                group.into_iter().for_each(|one| one.answer(Err(PutError::DiskFailed { disk, why: why.clone() })));
                return Vec::new();
            }
        };
        let mut kept = Vec::with_capacity(group.len());
        for pending in group {
            let needed_bytes = layout::padded_record_size_bytes(pending.header.payload_bytes);
            if needed_bytes <= free_bytes {
                free_bytes -= needed_bytes;
                kept.push(pending);
            } else {
                self.answer_disk_full(pending, PutError::DiskFull { disk, needed_bytes, free_bytes });
            }
        }
        kept
    }

    fn answer_disk_full(&self, pending: Pending, error: PutError) {
        self.shared.note_no_space_for(layout::padded_record_size_bytes(pending.header.payload_bytes));
        pending.answer(Err(error));
    }

    fn write_puts_across_segments(&mut self, group: Vec<Pending>) {
        let mut rest = group.into_iter().peekable();
        while rest.peek().is_some() {
            // As many as the segment has room for; an empty segment takes at least one.
            let mut room = self.room_in_segment();
            let mut piece: Vec<Pending> = Vec::new();
            while let Some(next) = rest.next_if(|next| piece.is_empty() || fits_in_room(next, room)) {
                if piece.is_empty() && !fits_in_room(&next, room) {
                    self.close_segment();
                    room = self.room_in_segment();
                }
                room = room.saturating_sub(layout::padded_record_size_bytes(next.header.payload_bytes));
                piece.push(next);
            }
            self.append_and_answer_puts(piece);
        }
    }

    fn append_and_answer_puts(&mut self, piece: Vec<Pending>) {
        let records: Vec<Outgoing> = piece
            .iter()
            .map(|pending| Outgoing { body: Body::Shard(pending.header), payload: pending.payload.clone() })
            .collect();
        match self.append_records_durably(&records, Change::default()) {
            Ok(()) => {
                self.shared.refused_bytes.store(0, Ordering::Relaxed);
                piece.into_iter().for_each(|pending| pending.answer(Ok(())));
            }
            Err(AppendError::NoSpace) => {
                for pending in piece {
                    let needed_bytes = layout::padded_record_size_bytes(pending.header.payload_bytes);
                    let error = PutError::DiskFull { disk: self.shared.disk, needed_bytes, free_bytes: 0 };
                    self.answer_disk_full(pending, error);
                }
            }
            Err(AppendError::Failed(why)) => {
                let disk = self.shared.disk;
                piece.into_iter().for_each(|one| one.answer(Err(PutError::DiskFailed { disk, why: why.clone() })));
            }
        }
    }

    /// Writes tombstones for the scopes that have none yet; from then on puts in those scopes are refused. The payloads
    /// are erased later, outside this thread.
    fn erase(&mut self, job: EraseJob) {
        let result = self.write_tombstones(&job);
        let _ = job.answer.send(result);
    }

    fn write_tombstones(&mut self, job: &EraseJob) -> Result<(), EraseError> {
        let disk = self.shared.disk;
        let mut news = Vec::new();
        for scope in &job.scopes {
            match self.shared.index.has_synced_tombstone(scope) {
                Ok(true) if !job.anew => {}
                Ok(_) => news.push(*scope),
                Err(error) => {
                    return Err(EraseError::DiskFailed { disk, why: self.shared.stop_writes(error.to_string()) });
                }
            }
        }
        for erased in news.chunks(SCOPES_PER_TOMBSTONE) {
            let payload = Bytes::from(layout::encode_scopes(erased));
            let payload_bytes = u32::try_from(payload.len()).expect("a tombstone is below 1 MiB");
            if layout::padded_record_size_bytes(payload_bytes) > self.room_in_segment() {
                self.close_segment();
            }
            let body = Body::Tombstone { payload_bytes, payload_crc32c: crate::crc32c(&payload) };
            let change = Change { erased: erased.to_vec(), ..Change::default() };
            self.append_records_durably(&[Outgoing { body, payload }], change).map_err(|error| match error {
                AppendError::NoSpace => EraseError::DiskFull { disk },
                AppendError::Failed(why) => EraseError::DiskFailed { disk, why },
            })?;
        }
        Ok(())
    }

    /// Appends records as one group: durable and indexed when `Ok`.
    fn append_records_durably(&mut self, records: &[Outgoing], mut change: Change) -> Result<(), AppendError> {
        if let Some(why) = self.shared.failed.get() {
            return Err(AppendError::Failed(why.clone()));
        }
        self.written_at = Instant::now();
        let mut active = match self.active.take() {
            Some(active) => active,
            None => self.create_segment()?,
        };
        let result = self.append_to_active_segment(&mut active, records, &mut change);
        self.active = Some(active);
        result
    }

    fn append_to_active_segment(
        &mut self,
        active: &mut Active,
        records: &[Outgoing],
        change: &mut Change,
    ) -> Result<(), AppendError> {
        let number = active.number;
        let start = active.end;
        let end = match self.write_records_unsynced(active, records) {
            Ok(end) => end,
            Err(error) if is_no_space(&error) => return Err(self.truncate_failed_write(active)),
            Err(error) => return Err(stop_writes_on_io_error(&self.shared, "write a segment", &error)),
        };
        active.file.sync().map_err(|error| stop_writes_on_io_error(&self.shared, "sync a segment", &error))?;
        if !active.folder_synced {
            marker::sync_folder(self.shared.segments.folder())
                .map_err(|error| stop_writes_on_io_error(&self.shared, "sync the segments folder", &error))?;
            active.folder_synced = true;
        }
        // An unlinked file syncs without an error and is lost when it is closed, so check that it still exists.
        self.shared.stop_writes_if_marker_gone().map_err(AppendError::Failed)?;
        fs::metadata(self.shared.segments.segment_path(number))
            .map_err(|error| stop_writes_on_io_error(&self.shared, "find the segment that was written", &error))?;
        let mut offset = start.max(NAME_BLOCK_BYTES);
        for Outgoing { body, .. } in records {
            let payload_bytes = body.payload_bytes();
            let payload_crc32c = body.payload_crc32c();
            if let Body::Shard(header) = body {
                let location = Location { segment: number, offset, payload_bytes, payload_crc32c };
                change.shards.push((header.address, location));
            }
            offset += layout::padded_record_size_bytes(payload_bytes);
        }
        change.erased_in = number;
        change.segments.push((number, SegmentRow { indexed_to: end, proven_to: end, closed: false }));
        if start == 0 && self.previous.segment > 0 {
            self.shared.index.start_background_flush();
            let Previous { segment, proven_to, end } = self.previous;
            change.segments.push((segment, SegmentRow { indexed_to: end, proven_to, closed: true }));
        }
        match self.shared.index.commit_change(change) {
            Ok(()) => {}
            // Another program filled the file system, the reserve included. The group is durable, but it is not in the
            // index and was not acknowledged. So it is truncated, and the disk resumes when there is space.
            Err(IndexError::NoSpace { .. }) => return Err(self.truncate_failed_write(active)),
            Err(error) => return Err(AppendError::Failed(self.shared.stop_writes(error.to_string()))),
        }
        active.end = end;
        self.shared.used_bytes.fetch_add(end - start, Ordering::Relaxed);
        Ok(())
    }

    /// Truncates the active segment to its last indexed group, after a write ran out of space.
    fn truncate_failed_write(&self, active: &Active) -> AppendError {
        match active.file.truncate(active.end) {
            Ok(()) => AppendError::NoSpace,
            Err(error) => stop_writes_on_io_error(&self.shared, "cut off a refused write", &error),
        }
    }

    /// Writes records at the end of the active segment, after the name block if it is new. Returns the new end.
    fn write_records_unsynced(&mut self, active: &Active, records: &[Outgoing]) -> io::Result<u64> {
        let disk = self.shared.disk;
        let segment = active.number;
        let file = &*active.file;
        self.staging.reset_at_offset(active.end);
        let mut offset = active.end;
        if offset == 0 {
            let name = SegmentName { disk, segment, previous: self.previous }.encode();
            self.staging.append_bytes(file, &name)?;
            self.staging.append_zeros(file, usize::try_from(NAME_BLOCK_BYTES).expect("a block") - name.len())?;
            offset = NAME_BLOCK_BYTES;
        }
        for Outgoing { body, payload } in records {
            let record = Record { place: Place { disk, segment, offset }, synced_to: active.end, body: *body };
            let zeros =
                usize::try_from(layout::payload_offset_in_record(body.payload_bytes())).expect("less than two blocks");
            self.staging.append_bytes(file, &record.encode_header())?;
            self.staging.append_zeros(file, zeros - HEADER_BYTES)?;
            self.staging.append_payload(file, payload)?;
            offset += layout::padded_record_size_bytes(body.payload_bytes());
        }
        self.staging.flush_remainder(file)?;
        Ok(offset)
    }

    fn create_segment(&mut self) -> Result<Active, AppendError> {
        let number = self.next_segment;
        match self.files.create(&self.shared.segments.segment_path(number)) {
            Ok(file) => {
                self.next_segment += 1;
                Ok(Active { number, file, end: 0, folder_synced: false })
            }
            Err(error) if is_no_space(&error) => Err(AppendError::NoSpace),
            Err(error) => Err(stop_writes_on_io_error(&self.shared, "create a segment", &error)),
        }
    }

    /// Bytes of records that the active segment still takes. A new one takes at least one record, however small
    /// segments are.
    fn room_in_segment(&self) -> u64 {
        match &self.active {
            Some(active) if active.end > NAME_BLOCK_BYTES => self.segment_bytes.saturating_sub(active.end),
            Some(_) | None => self.segment_bytes.saturating_sub(NAME_BLOCK_BYTES),
        }
    }

    /// The next record goes to a new segment, unless this one has no record yet.
    fn close_segment(&mut self) {
        if let Some(active) = self.active.take_if(|active| active.end > NAME_BLOCK_BYTES) {
            let Active { number, end, .. } = active;
            self.previous = Previous { segment: number, proven_to: end, end };
        }
    }
}

impl Pending {
    fn answer(mut self, result: Result<(), PutError>) {
        for waiting in mem::take(&mut self.waiting) {
            waiting.answer(result.clone());
        }
    }
}

fn fits_in_room(pending: &Pending, room: u64) -> bool {
    layout::padded_record_size_bytes(pending.header.payload_bytes) <= room
}

fn stop_writes_on_io_error(shared: &Shared, what: &str, error: &io::Error) -> AppendError {
    AppendError::Failed(shared.stop_writes(format!("could not {what}: {error}")))
}
