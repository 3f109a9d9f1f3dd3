//! Memory that disks write from and read into as it is.

use bytes::BytesMut;

use crate::limits::DISK_BLOCK_BYTES;

/// An empty buffer with room for `bytes` more, which begins at a multiple of [`DISK_BLOCK_BYTES`]: what is written past the
/// page cache from there needs no copy.
#[must_use]
pub fn aligned_with_capacity(bytes: usize) -> BytesMut {
    let block = usize::try_from(DISK_BLOCK_BYTES).expect("a small constant");
    let mut buffer = BytesMut::with_capacity(bytes + block - 1);
    let before = buffer.as_ptr().align_offset(block);
    buffer.resize(before, 0);
    buffer.split_off(before)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_buffer_is_aligned_and_has_its_room() {
        for bytes in [0, 1, 4096, 1 << 20, (4 << 20) + 15] {
            let mut buffer = aligned_with_capacity(bytes);
            let at = buffer.as_ptr();
            assert!(buffer.is_empty() && buffer.capacity() >= bytes);
            assert_eq!(at.align_offset(4096), 0);
            buffer.resize(bytes, 7);
            assert_eq!(buffer.as_ptr(), at, "filling it moves nothing");
        }
    }
}
