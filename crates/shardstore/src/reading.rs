//! Reading one record: its bytes in one read, its header checked, its payload a slice of the same buffer.

use std::io;

use bytes::Bytes;
use strongroom_types::{DiskId, limits::DISK_BLOCK_BYTES};

use crate::{
    Corruption,
    index::Location,
    layout::{self, HEADER_BYTES, Place, Record},
    segment::Segments,
};

/// Whether a read may use the page cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// Allows the page cache, which is used only on file systems without `O_DIRECT`.
    Any,
    /// Always reads from the device.
    Medium,
}

#[derive(Debug)]
pub(crate) enum ReadFault {
    /// This record cannot be used; others may.
    Corrupt(Corruption),
    /// An I/O error that is not specific to this record.
    Io(io::Error),
}

/// Reads the record at `location` and verifies its header. The payload's checksum is **not** checked yet.
pub(crate) fn read_record(
    segments: &Segments,
    disk: DiskId,
    location: &Location,
    source: Source,
) -> Result<(Record, Bytes), ReadFault> {
    let Location { segment, offset, payload_bytes, .. } = *location;
    let length = usize::try_from(layout::padded_record_size_bytes(payload_bytes)).expect("a record is a few MiB");
    let ready = match source {
        Source::Any => Ok(()),
        Source::Medium => segments.drop_page_cache(segment),
    };
    let bytes = ready
        .and_then(|()| segments.read_blocks(segment, offset, length))
        .map_err(|error| io_error_to_read_fault(error, segment))?;
    let header: &[u8; HEADER_BYTES] = bytes.first_chunk().expect("a record is longer than its header");
    let record = Record::decode_header(header, Place { disk, segment, offset }).map_err(ReadFault::Corrupt)?;
    let found = record.body.payload_bytes();
    if found != payload_bytes {
        let found = usize::try_from(found).expect("a payload is a few MiB");
        return Err(ReadFault::Corrupt(Corruption::PayloadLength { expected: payload_bytes, found }));
    }
    let payload = usize::try_from(layout::payload_offset_in_record(payload_bytes)).expect("less than two blocks");
    Ok((record, bytes.slice(payload..)))
}

/// Reads and verifies the header at `place`.
pub(crate) fn read_record_header(segments: &Segments, place: Place) -> Result<Record, ReadFault> {
    let block = usize::try_from(DISK_BLOCK_BYTES).expect("a small constant");
    let bytes = segments
        .read_blocks(place.segment, place.offset, block)
        .map_err(|error| io_error_to_read_fault(error, place.segment))?;
    Record::decode_header(bytes.first_chunk().expect("a block is longer than a header"), place)
        .map_err(ReadFault::Corrupt)
}

/// Errors that affect only part of the medium count as corruption. The others concern the whole disk or the process.
fn io_error_to_read_fault(error: io::Error, segment: u64) -> ReadFault {
    match error.raw_os_error() {
        Some(libc::ENOENT) => ReadFault::Corrupt(Corruption::SegmentMissing { segment }),
        Some(libc::EIO | libc::ENODATA | libc::EUCLEAN | libc::EBADMSG | libc::EILSEQ) => {
            ReadFault::Corrupt(Corruption::Unreadable { why: error.to_string() })
        }
        Some(_) | None if error.kind() == io::ErrorKind::UnexpectedEof => ReadFault::Corrupt(Corruption::Short),
        Some(_) | None => ReadFault::Io(error),
    }
}
