//! The time and the place in EXIF, which is a TIFF file: directories of tagged entries.
//!
//! Only the six entries that we need are looked up. A library builds all of them, and directories that overlap make
//! millions of entries of a small file.

use strongroom_types::media_facts::Position;

use crate::reader::{read_big_endian, read_little_endian};
use crate::{EmbeddedTime, stamp};

/// Entries of the first directory, which point to other directories.
const PHOTO_DIRECTORY: u64 = 0x8769;
const GPS_DIRECTORY: u64 = 0x8825;
const DATE_TIME_ORIGINAL: u64 = 0x9003;
const OFFSET_TIME_ORIGINAL: u64 = 0x9011;
/// The entry before each says on which side of the earth it is.
const LATITUDE: u64 = 2;
const LONGITUDE: u64 = 4;

const ASCII: u64 = 2;
const SHORT: u64 = 3;
const RATIONAL: u64 = 5;
const ENTRY_BYTES: usize = 12;

pub(super) struct Exif<'a> {
    tiff: &'a [u8],
    read_number: fn(&[u8], usize, usize) -> Option<u64>,
}

impl<'a> Exif<'a> {
    pub(super) fn new(tiff: &'a [u8]) -> Option<Self> {
        match tiff.get(..4)? {
            b"II*\0" => Some(Self { tiff, read_number: read_little_endian }),
            b"MM\0*" => Some(Self { tiff, read_number: read_big_endian }),
            _ => None,
        }
    }

    pub(super) fn taken_at(&self) -> Option<EmbeddedTime> {
        let directory = self.find_directory(PHOTO_DIRECTORY)?;
        let taken = self.find_text(directory, DATE_TIME_ORIGINAL)?;
        let zoned = self.find_text(directory, OFFSET_TIME_ORIGINAL).and_then(|zone| stamp::parse_zoned(taken, zone));
        zoned.or_else(|| stamp::parse_separated_beijing_time(taken)).map(EmbeddedTime::Certain)
    }

    pub(super) fn position(&self) -> Option<Position> {
        let directory = self.find_directory(GPS_DIRECTORY)?;
        Position::new(self.find_microdegrees(directory, LATITUDE)?, self.find_microdegrees(directory, LONGITUDE)?)
    }

    /// Millionths of a degree, from degrees, minutes and seconds.
    fn find_microdegrees(&self, directory: usize, tag: u64) -> Option<i64> {
        let parts = self.find_value(directory, tag, RATIONAL)?;
        let mut sum = 0;
        for (part, per_degree) in parts.as_chunks::<8>().0.iter().zip([1, 60, 3600]) {
            let number = |at| i64::try_from((self.read_number)(part, at, 4)?).ok();
            sum += (number(0)? * 1_000_000).checked_div(number(4)? * per_degree)?;
        }
        Some(if matches!(self.find_text(directory, tag - 1)?, b"S" | b"W") { -sum } else { sum })
    }

    fn find_text(&self, directory: usize, tag: u64) -> Option<&'a [u8]> {
        self.find_value(directory, tag, ASCII)?.split(|byte| *byte == 0).next()
    }

    fn find_directory(&self, tag: u64) -> Option<usize> {
        let entry = self.find_entry(self.read_size(self.tiff, 4, 4)?, tag)?;
        self.read_size(entry, 8, if (self.read_number)(entry, 2, 2)? == SHORT { 2 } else { 4 })
    }

    /// Of an entry of this kind. A short value stands in the entry, in the place of its offset.
    fn find_value(&self, directory: usize, tag: u64, kind: u64) -> Option<&'a [u8]> {
        let entry = self.find_entry(directory, tag).filter(|entry| (self.read_number)(entry, 2, 2) == Some(kind))?;
        let size_bytes = self.read_size(entry, 4, 4)?.checked_mul(if kind == RATIONAL { 8 } else { 1 })?;
        let value = if size_bytes <= 4 { &entry[8..] } else { self.tiff.get(self.read_size(entry, 8, 4)?..)? };
        value.get(..size_bytes)
    }

    /// An entry is a tag, a kind, a count and an offset.
    fn find_entry(&self, directory: usize, tag: u64) -> Option<&'a [u8]> {
        let count = self.read_size(self.tiff, directory, 2)?;
        let entries = self.tiff[directory + 2..].as_chunks::<ENTRY_BYTES>().0.iter().take(count);
        entries.map(<[u8; ENTRY_BYTES]>::as_slice).find(|entry| (self.read_number)(entry, 0, 2) == Some(tag))
    }

    fn read_size(&self, bytes: &[u8], at: usize, count: usize) -> Option<usize> {
        usize::try_from((self.read_number)(bytes, at, count)?).ok()
    }
}
