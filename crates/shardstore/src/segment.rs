//! Segment files: one writer that appends whole blocks, many readers with a bounded set of descriptors.
//!
//! Writes bypass the page cache (`O_DIRECT`). A payload of whole blocks that is block-aligned in memory is written
//! without a copy; everything else goes through one aligned buffer. Measured on two cores and a busy virtual disk, 1
//! MiB payloads, a sync per 1 / 4 / 8 / 24 records: 272 / 557 / 1088 / 759 MiB/s for 0.2 to 0.5 CPU-s per GiB, the copy
//! included; buffered writes gave 112 / 204 / 487 / 496 MiB/s for 0.8 to 3.3. Preallocating segments (`fallocate`) made
//! no difference beyond the noise, so it is not done, and a file's length shows how far it was written.
//!
//! Reads bypass the page cache too: footage is read rarely and then once, and a cold read cost 0.3 to 0.5 CPU-s per GiB
//! this way and 0.6 to 1.8 through the cache. So a read always returns what the medium holds: after a failed sync, no
//! clean page in memory can hide the loss. On a file system without `O_DIRECT`, buffered I/O is used instead, and
//! cached pages are dropped before a read that must see the medium.

use std::{
    collections::HashMap,
    fs::{self, File, OpenOptions},
    io,
    os::unix::fs::{FileExt, OpenOptionsExt},
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use bytes::{Bytes, BytesMut};
use strongroom_types::{buffer, limits::DISK_BLOCK_BYTES};

use crate::sys;

/// The writing side of a segment. A trait, so that this crate's tests can inject failures.
pub(crate) trait SegmentFile: Send {
    /// Writes whole blocks at a block boundary: `first`, then `second`.
    fn write_at(&self, first: &[u8], second: &[u8], offset: u64) -> io::Result<()>;
    /// Returns when everything written is on the medium.
    fn sync(&self) -> io::Result<()>;
    /// Removes the remains of a failed write.
    fn truncate(&self, length: u64) -> io::Result<()>;
}

/// Makes segment files.
pub(crate) trait SegmentFiles: Send + Sync {
    /// Creates a file that must not be there yet.
    fn create(&self, path: &Path) -> io::Result<Box<dyn SegmentFile>>;
    /// Creates a file that has no name in `folder`, and so leaves nothing behind.
    fn create_unnamed(&self, folder: &Path) -> io::Result<Box<dyn SegmentFile>>;
    /// Deallocates a range of a file; it reads as zeros from then on.
    fn punch_hole(&self, file: &File, offset: u64, length: u64) -> io::Result<()>;
}

#[derive(Debug)]
pub(crate) struct RealFiles;

impl SegmentFiles for RealFiles {
    fn create(&self, path: &Path) -> io::Result<Box<dyn SegmentFile>> {
        // Create first, then reopen: a file system without O_DIRECT may fail the open after it has created the file.
        OpenOptions::new().write(true).create_new(true).open(path)?;
        Ok(Box::new(open_direct_if_supported(OpenOptions::new().write(true), path)?.0))
    }

    fn create_unnamed(&self, folder: &Path) -> io::Result<Box<dyn SegmentFile>> {
        Ok(Box::new(tempfile::tempfile_in(folder)?))
    }

    fn punch_hole(&self, file: &File, offset: u64, length: u64) -> io::Result<()> {
        sys::punch_hole(file, offset, length)
    }
}

impl SegmentFile for File {
    fn write_at(&self, first: &[u8], second: &[u8], offset: u64) -> io::Result<()> {
        let written = if second.is_empty() { 0 } else { sys::write_two_buffers_at(self, first, second, offset)? };
        // Usually nothing is left.
        let end_of_first = offset + u64::try_from(first.len()).expect("a buffer's length fits");
        let in_first = written.min(first.len());
        let in_second = written.saturating_sub(first.len());
        self.write_all_at(&first[in_first..], offset + in_first as u64)?;
        self.write_all_at(&second[in_second..], end_of_first + in_second as u64)
    }

    fn sync(&self) -> io::Result<()> {
        self.sync_data()
    }

    fn truncate(&self, length: u64) -> io::Result<()> {
        self.set_len(length)
    }
}

/// Whether a write ran out of space. Not for syncs: after a failed sync the contents of the medium are unknown.
pub(crate) fn is_no_space(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(libc::ENOSPC | libc::EDQUOT))
}

/// Opens with `O_DIRECT` if the file system supports it, and returns whether it does.
fn open_direct_if_supported(options: &OpenOptions, path: &Path) -> io::Result<(File, bool)> {
    match options.clone().custom_flags(libc::O_DIRECT).open(path) {
        Ok(file) => Ok((file, true)),
        Err(error) if error.raw_os_error() == Some(libc::EINVAL) => Ok((options.open(path)?, false)),
        Err(error) => Err(error),
    }
}

fn block_size_bytes() -> usize {
    usize::try_from(DISK_BLOCK_BYTES).expect("a small constant")
}

/// Collects headers and payloads into blocks and writes them in large pieces.
pub(crate) struct Staging {
    buffer: BytesMut,
    filled: usize,
    offset: u64,
}

impl Staging {
    /// Bytes of one piece: large enough for the medium, small enough to stay in a core's cache.
    pub(crate) const BYTES: usize = 2 << 20;

    pub(crate) fn new(length: usize) -> Self {
        assert!(length > 0 && length.is_multiple_of(block_size_bytes()), "whole blocks are written");
        let mut buffer = buffer::aligned_with_capacity(length);
        buffer.resize(length, 0);
        Self { buffer, filled: 0, offset: 0 }
    }

    /// Resets the buffer to write at `offset`, a block boundary of the file.
    pub(crate) fn reset_at_offset(&mut self, offset: u64) {
        self.filled = 0;
        self.offset = offset;
    }

    /// Appends bytes, writing whenever the buffer is full.
    pub(crate) fn append_bytes(&mut self, file: &dyn SegmentFile, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let (head, rest) = bytes.split_at(bytes.len().min(self.buffer.len() - self.filled));
            self.unfilled_part()[..head.len()].copy_from_slice(head);
            self.advance_and_flush_if_full(file, head.len())?;
            bytes = rest;
        }
        Ok(())
    }

    /// Appends a payload that ends a record, without a copy if it is aligned for direct I/O.
    pub(crate) fn append_payload(&mut self, file: &dyn SegmentFile, payload: &[u8]) -> io::Result<()> {
        let block = block_size_bytes();
        let is_ready = |length: usize| length > 0 && length.is_multiple_of(block);
        if !is_ready(self.filled) || !is_ready(payload.len()) || payload.as_ptr().align_offset(block) != 0 {
            return self.append_bytes(file, payload);
        }
        self.write_buffer_and_blocks(file, payload)
    }

    /// Appends zeros.
    pub(crate) fn append_zeros(&mut self, file: &dyn SegmentFile, mut count: usize) -> io::Result<()> {
        while count > 0 {
            let length = count.min(self.buffer.len() - self.filled);
            self.unfilled_part()[..length].fill(0);
            self.advance_and_flush_if_full(file, length)?;
            count -= length;
        }
        Ok(())
    }

    /// Writes what is left; it must end a block.
    pub(crate) fn flush_remainder(&mut self, file: &dyn SegmentFile) -> io::Result<()> {
        assert!(self.filled.is_multiple_of(block_size_bytes()), "records end at block boundaries");
        if self.filled > 0 { self.write_buffer_and_blocks(file, &[]) } else { Ok(()) }
    }

    fn unfilled_part(&mut self) -> &mut [u8] {
        &mut self.buffer[self.filled..]
    }

    fn advance_and_flush_if_full(&mut self, file: &dyn SegmentFile, length: usize) -> io::Result<()> {
        self.filled += length;
        if self.filled == self.buffer.len() { self.write_buffer_and_blocks(file, &[]) } else { Ok(()) }
    }

    /// Writes the buffered bytes, followed by the whole blocks in `behind`.
    fn write_buffer_and_blocks(&mut self, file: &dyn SegmentFile, behind: &[u8]) -> io::Result<()> {
        file.write_at(&self.buffer[..self.filled], behind, self.offset)?;
        self.offset += u64::try_from(self.filled + behind.len()).expect("a buffer's length fits");
        self.filled = 0;
        Ok(())
    }
}

/// The reading side of a disk's segments.
#[derive(Debug)]
pub(crate) struct Segments {
    folder: PathBuf,
    open_max: usize,
    open: Mutex<OpenFiles>,
    /// Set when the disk is closed, to stop running scans.
    stopped: AtomicBool,
}

/// Descriptors by segment with the tick of their last use.
#[derive(Debug, Default)]
struct OpenFiles {
    files: HashMap<u64, (Arc<OpenFile>, u64)>,
    tick: u64,
}

#[derive(Debug)]
struct OpenFile {
    file: File,
    direct: bool,
}

impl Segments {
    pub(crate) fn new(folder: PathBuf, open_max: usize) -> Self {
        Self { folder, open_max: open_max.max(1), open: Mutex::default(), stopped: AtomicBool::new(false) }
    }

    pub(crate) fn stop_scans(&self) {
        self.stopped.store(true, Ordering::Relaxed);
    }

    pub(crate) fn are_scans_stopped(&self) -> bool {
        self.stopped.load(Ordering::Relaxed)
    }

    pub(crate) fn is_empty(&self) -> io::Result<bool> {
        Ok(fs::read_dir(&self.folder)?.next().is_none())
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    pub(crate) fn segment_path(&self, segment: u64) -> PathBuf {
        self.folder.join(format!("{segment:08}.seg"))
    }

    /// Numbers of the existing segments, in order. Files with other names are left alone.
    pub(crate) fn list_segment_numbers(&self) -> io::Result<Vec<u64>> {
        let mut numbers = Vec::new();
        for entry in fs::read_dir(&self.folder)? {
            let name = entry?.file_name();
            match name.to_str().and_then(parse_segment_file_name) {
                Some(number) => numbers.push(number),
                None => tracing::warn!(folder = %self.folder.display(), ?name, "file is not a segment"),
            }
        }
        numbers.sort_unstable();
        Ok(numbers)
    }

    /// Bytes that the segments take on the medium.
    pub(crate) fn used_bytes(&self, numbers: &[u64]) -> io::Result<u64> {
        use std::os::unix::fs::MetadataExt;
        numbers.iter().try_fold(0, |sum, number| Ok(sum + fs::metadata(self.segment_path(*number))?.blocks() * 512))
    }

    pub(crate) fn file_size_bytes(&self, segment: u64) -> io::Result<u64> {
        Ok(self.open_cached_file(segment)?.file.metadata()?.len())
    }

    /// Reads exactly these whole blocks.
    pub(crate) fn read_blocks(&self, segment: u64, offset: u64, length: usize) -> io::Result<Bytes> {
        let open = self.open_cached_file(segment)?;
        // A direct read that ends inside a block fails with a different error, so detect a short file here.
        let end = offset + u64::try_from(length).expect("a record's length fits");
        if open.file.metadata()?.len() < end {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let mut bytes = buffer::aligned_with_capacity(length);
        while bytes.len() < length {
            let at = offset + u64::try_from(bytes.len()).expect("a record's length fits");
            if sys::read_at(&open.file, &mut bytes, length, at)? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        Ok(bytes.freeze())
    }

    /// Makes the next read of a segment see what the medium holds. Direct reads always do.
    pub(crate) fn drop_page_cache(&self, segment: u64) -> io::Result<()> {
        let open = self.open_cached_file(segment)?;
        if !open.direct {
            open.file.sync_data()?;
            sys::drop_page_cache(&open.file)?;
        }
        Ok(())
    }

    /// A segment opened for erasing and for syncing; never for writing anything but zeros.
    pub(crate) fn open_for_hole_punching(&self, segment: u64) -> io::Result<File> {
        OpenOptions::new().write(true).open(self.segment_path(segment))
    }

    /// Closes a deleted segment, whose space stays taken while it is open.
    pub(crate) fn close_cached_file(&self, segment: u64) {
        self.open.lock().unwrap_or_else(PoisonError::into_inner).files.remove(&segment);
    }

    fn open_cached_file(&self, segment: u64) -> io::Result<Arc<OpenFile>> {
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        open.tick += 1;
        let tick = open.tick;
        if let Some((file, used)) = open.files.get_mut(&segment) {
            *used = tick;
            return Ok(Arc::clone(file));
        }
        let (file, direct) = open_direct_if_supported(OpenOptions::new().read(true), &self.segment_path(segment))?;
        let file = Arc::new(OpenFile { file, direct });
        if open.files.len() >= self.open_max {
            let oldest = open.files.iter().min_by_key(|(_, (_, used))| *used).map(|(number, _)| *number);
            oldest.and_then(|number| open.files.remove(&number));
        }
        open.files.insert(segment, (Arc::clone(&file), tick));
        Ok(file)
    }
}

fn parse_segment_file_name(name: &str) -> Option<u64> {
    let digits = name.strip_suffix(".seg")?;
    let number = digits.parse().ok()?;
    (format!("{number:08}") == digits && number > 0).then_some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn staging_writes_what_was_pushed_whatever_the_pieces() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("00000001.seg");
        let file = RealFiles.create(&path).expect("creates");
        let mut staging = Staging::new(8192);
        staging.reset_at_offset(4096);
        let bytes: Vec<u8> = (0..30_000_u32).map(|n| u8::try_from(n % 251).expect("small")).collect();
        for piece in bytes.chunks(7000) {
            staging.append_bytes(&*file, piece).expect("writes");
        }
        staging.append_zeros(&*file, 32768 - 30_000).expect("writes");
        staging.flush_remainder(&*file).expect("writes");
        let found = fs::read(&path).expect("reads");
        assert_eq!(found.len(), 4096 + 32768);
        assert_eq!(found[4096..34096], bytes);
        assert!(found[34096..].iter().all(|byte| *byte == 0));
    }

    #[test]
    fn a_payload_is_written_the_same_wherever_it_lies_in_memory() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("00000001.seg");
        let file = RealFiles.create(&path).expect("creates");
        let mut staging = Staging::new(8192);
        staging.reset_at_offset(0);
        let mut expected = Vec::new();
        for (number, (length, shift)) in [(12_288, 0), (12_288, 1), (100, 0), (8192, 0)].into_iter().enumerate() {
            let mut payload = buffer::aligned_with_capacity(length + shift);
            payload.resize(length + shift, u8::try_from(number).expect("small") + 1);
            let before = (length + 192).next_multiple_of(4096) - length;
            staging.append_zeros(&*file, before).expect("writes");
            staging.append_payload(&*file, &payload[shift..]).expect("writes");
            expected.resize(expected.len() + before, 0);
            expected.extend_from_slice(&payload[shift..]);
        }
        staging.flush_remainder(&*file).expect("writes");
        assert!(fs::read(&path).expect("reads") == expected);
    }

    #[test]
    fn only_a_bounded_number_of_segments_is_open_at_once() {
        let folder = tempfile::tempdir().expect("a folder");
        let segments = Segments::new(folder.path().to_owned(), 2);
        for number in 1..=5 {
            fs::write(segments.segment_path(number), [u8::try_from(number).expect("small"); 4096]).expect("writes");
        }
        for number in [1, 2, 3, 1, 4, 5, 1] {
            let bytes = segments.read_blocks(number, 0, 4096).expect("reads");
            assert_eq!(u64::from(bytes[7]), number);
            assert!(segments.open.lock().expect("lock").files.len() <= 2);
        }
    }

    #[test]
    fn names_that_are_no_segments_are_left_alone() {
        let folder = tempfile::tempdir().expect("a folder");
        for name in
            ["00000002.seg", "00000010.seg", "1.seg", "00000000.seg", "x.seg", "00000003.seg.bak", "123456789.seg"]
        {
            fs::write(folder.path().join(name), "").expect("writes");
        }
        assert_eq!(
            Segments::new(folder.path().to_owned(), 2).list_segment_numbers().expect("lists"),
            [2, 10, 123_456_789]
        );
    }
}
