//! Reads parts of a file within a budget, and numbers out of those parts.

use std::io;
use std::ops::Range;

/// Bare sound has no index, so all its frames are counted: this is over four hours at 128 kbit/s.
const BYTES_MAX: u64 = 256 << 20;
/// A day of fragments of one second, with room to spare.
const CALLS_MAX: u64 = 4_000_000;
/// Parts of a file can claim to overlap, so a small file gets a small budget, which is at least this.
const BYTES_MIN: u64 = 4 << 20;
const CALLS_MIN: u64 = 1 << 16;
/// How often a parser may read its whole file.
const PASSES_MAX: u64 = 8;
/// Least that is read at once. The headers of a fragment mostly fit.
const AHEAD_BYTES: u64 = 1024;
/// Longest part that is in memory.
pub(crate) const PART_BYTES_MAX: u64 = 8 << 20;

/// Fills a buffer from an offset. It is never asked for bytes behind the end.
pub type ReadAt<'a> = dyn FnMut(u64, &mut [u8]) -> io::Result<()> + 'a;

pub(crate) struct Reader<'a, 'b> {
    read_at: &'a mut ReadAt<'b>,
    pub(crate) size_bytes: u64,
    /// Whether parsers are to leave out what only the search for pauses needs.
    pub(crate) skips_middle: bool,
    spent_bytes: u64,
    calls: u64,
    /// The last small part, and its offset.
    ahead: (u64, Vec<u8>),
    /// Whether a read failed or passed the budget. All later ones fail too.
    pub(crate) has_failed: bool,
}

impl<'a, 'b> Reader<'a, 'b> {
    pub(crate) fn new(size_bytes: u64, read_at: &'a mut ReadAt<'b>) -> Self {
        // Offsets that parsers add up stay far from overflow.
        Self {
            read_at,
            size_bytes,
            skips_middle: false,
            spent_bytes: 0,
            calls: 0,
            ahead: (0, Vec::new()),
            has_failed: size_bytes > 1 << 60,
        }
    }

    /// Up to `count` bytes: fewer at the end of the file or above the limit of a part, and none behind the end.
    pub(crate) fn read(&mut self, offset: u64, count: u64) -> Option<Vec<u8>> {
        let rest = self.size_bytes.checked_sub(offset)?;
        let count = count.min(rest).min(PART_BYTES_MAX);
        self.calls = self.calls.saturating_add(1);
        self.has_failed |= self.calls > CALLS_MAX.min(CALLS_MIN + self.size_bytes / 2);
        if count > AHEAD_BYTES {
            return self.read_unbuffered(offset, count);
        }
        if offset < self.ahead.0 || offset + count > self.ahead.0 + self.ahead.1.len() as u64 {
            self.ahead = (offset, self.read_unbuffered(offset, AHEAD_BYTES.min(rest))?);
        }
        let bytes = &self.ahead.1[usize::try_from(offset - self.ahead.0).ok()?..][..usize::try_from(count).ok()?];
        (!self.has_failed).then(|| bytes.to_vec())
    }

    /// Shows each entry of a table of any size.
    pub(crate) fn for_each_entry(
        &mut self,
        table: Range<u64>,
        width: usize,
        mut show: impl FnMut(&[u8]),
    ) -> Option<()> {
        let part_bytes = width << 16;
        for at in table.clone().step_by(part_bytes) {
            self.read(at, (table.end - at).min(part_bytes as u64))?.chunks_exact(width).for_each(&mut show);
        }
        Some(())
    }

    fn read_unbuffered(&mut self, offset: u64, count: u64) -> Option<Vec<u8>> {
        self.spent_bytes = self.spent_bytes.saturating_add(count);
        self.has_failed |= self.spent_bytes > BYTES_MAX.min(self.size_bytes.saturating_mul(PASSES_MAX).max(BYTES_MIN));
        if self.has_failed {
            return None;
        }
        let mut bytes = vec![0; usize::try_from(count).ok()?];
        self.has_failed = (self.read_at)(offset, &mut bytes).is_err();
        (!self.has_failed).then_some(bytes)
    }
}

/// A big-endian number of `count` bytes, at most eight.
pub(crate) fn read_big_endian(bytes: &[u8], at: usize, count: usize) -> Option<u64> {
    Some(bytes.get(at..)?.get(..count)?.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte)))
}

/// A little-endian number of `count` bytes, at most eight.
pub(crate) fn read_little_endian(bytes: &[u8], at: usize, count: usize) -> Option<u64> {
    Some(bytes.get(at..)?.get(..count)?.iter().rfold(0, |sum, byte| sum << 8 | u64::from(*byte)))
}

/// Milliseconds of so many units.
pub(crate) fn units_to_ms(units: u64, units_per_second: u64) -> Option<u64> {
    u64::try_from((u128::from(units) * 1000).checked_div(units_per_second.into())?).ok()
}

/// The places at which a pattern begins.
pub(crate) fn find_pattern_offsets<'a>(bytes: &'a [u8], pattern: &'a [u8]) -> impl Iterator<Item = usize> + 'a {
    bytes
        .windows(pattern.len())
        .enumerate()
        .filter(move |(_, there)| there[0] == pattern[0] && *there == pattern)
        .map(|(at, _)| at)
}
