//! The few file calls that the standard library lacks, and nothing else. Each goes through libc.

#![allow(unsafe_code)]

use std::{
    ffi::CString,
    fs::File,
    io::{self, IoSlice},
    mem::MaybeUninit,
    os::{fd::AsRawFd, unix::ffi::OsStrExt},
    path::Path,
};

use bytes::BytesMut;

/// A file system's size, and the space available to an unprivileged user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Space {
    pub total_bytes: u64,
    pub available_bytes: u64,
}

/// The space of the file system that holds `path`.
pub fn file_system_space(path: &Path) -> io::Result<Space> {
    let path = CString::new(path.as_os_str().as_bytes())?;
    let mut answer = MaybeUninit::<libc::statvfs>::zeroed();
    // SAFETY: `path` ends with a zero byte and `answer` is writable memory of the type that the call fills.
    if unsafe { libc::statvfs(path.as_ptr(), answer.as_mut_ptr()) } != 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: all-zero bytes are a valid `statvfs`, and the call has filled it.
    let answer = unsafe { answer.assume_init() };
    Ok(Space {
        total_bytes: answer.f_blocks.saturating_mul(answer.f_frsize),
        available_bytes: answer.f_bavail.saturating_mul(answer.f_frsize),
    })
}

/// Allocates space for a new file of `length` bytes; they read as zeros.
pub fn allocate_file_space(file: &File, length: u64) -> io::Result<()> {
    let length = to_off_t(length)?;
    // SAFETY: the descriptor is open for as long as `file` is borrowed; no memory is passed.
    match unsafe { libc::posix_fallocate(file.as_raw_fd(), 0, length) } {
        0 => Ok(()),
        error => Err(io::Error::from_raw_os_error(error)),
    }
}

/// Deallocates a range; it reads as zeros from then on. The file keeps its length.
pub(crate) fn punch_hole(file: &File, offset: u64, length: u64) -> io::Result<()> {
    let mode = libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE;
    let offset = to_off_t(offset)?;
    let length = to_off_t(length)?;
    loop {
        // SAFETY: the descriptor is open for as long as `file` is borrowed; no memory is passed.
        if unsafe { libc::fallocate(file.as_raw_fd(), mode, offset, length) } == 0 {
            return Ok(());
        }
        let error = io::Error::last_os_error();
        if error.kind() != io::ErrorKind::Interrupted {
            return Err(error);
        }
    }
}

/// Writes `first` and then `second` at `offset` in one call, and returns the number of bytes written.
pub(crate) fn write_two_buffers_at(file: &File, first: &[u8], second: &[u8], offset: u64) -> io::Result<usize> {
    let pieces = [IoSlice::new(first), IoSlice::new(second)];
    let offset = to_off_t(offset)?;
    // SAFETY: an `IoSlice` is an `iovec` by its documentation; both are only read, and borrowed for the call.
    retry_on_interrupt(|| unsafe { libc::pwritev(file.as_raw_fd(), pieces.as_ptr().cast(), 2, offset) })
}

/// Reads once at `offset` and appends to `bytes`, up to a total of `length`, for which it must have capacity. Returns
/// the number of bytes read; 0 at the end of the file.
pub(crate) fn read_at(file: &File, bytes: &mut BytesMut, length: usize, offset: u64) -> io::Result<usize> {
    let offset = to_off_t(offset)?;
    let missing = length - bytes.len();
    let room = &mut bytes.spare_capacity_mut()[..missing];
    // SAFETY: `room` is writable memory of that length, borrowed for the call.
    let count =
        retry_on_interrupt(|| unsafe { libc::pread(file.as_raw_fd(), room.as_mut_ptr().cast(), missing, offset) })?;
    // SAFETY: the call has written that many bytes behind those that were there.
    unsafe { bytes.set_len(bytes.len() + count) };
    Ok(count)
}

/// Runs a read or write call and returns its byte count, retrying on `EINTR`.
fn retry_on_interrupt(mut call: impl FnMut() -> libc::ssize_t) -> io::Result<usize> {
    loop {
        if let Ok(count) = usize::try_from(call()) {
            return Ok(count);
        }
        let error = io::Error::last_os_error();
        if error.kind() != io::ErrorKind::Interrupted {
            return Err(error);
        }
    }
}

/// Asks the kernel to drop the file's clean pages from the page cache.
pub(crate) fn drop_page_cache(file: &File) -> io::Result<()> {
    // SAFETY: the descriptor is open for as long as `file` is borrowed; no memory is passed.
    match unsafe { libc::posix_fadvise(file.as_raw_fd(), 0, 0, libc::POSIX_FADV_DONTNEED) } {
        0 => Ok(()),
        error => Err(io::Error::from_raw_os_error(error)),
    }
}

fn to_off_t(value: u64) -> io::Result<libc::off_t> {
    libc::off_t::try_from(value).map_err(|_| io::Error::from(io::ErrorKind::InvalidInput))
}
