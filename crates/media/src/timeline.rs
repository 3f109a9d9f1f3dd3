//! The length and the pauses of a stream without a header. The length is that between the first and the last timestamp,
//! pauses included. It is unknown where samples in between show that the clock jumps back.
//!
//! To find the pauses, whatever lies between two samples is halved until they are close in time or nothing is left.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::Content;
use crate::cover::{Cover, PAUSE_MS_MIN};
use crate::reader::{Reader, units_to_ms};

pub(crate) const TICKS_PER_SECOND: u64 = 90_000;
/// Pictures are stored out of order, and sound beside them, by less than this.
const DISORDER_TICKS: u64 = 2 * TICKS_PER_SECOND;
/// Read at each end, and at each of the places in between.
const END_BYTES: u64 = 2 << 20;
const SAMPLE_BYTES: u64 = 128 << 10;
const SAMPLES: u64 = 8;
/// Read at each halving, in the search for pauses.
const HALVING_BYTES: u64 = 32 << 10;

/// The time of a packet.
pub(crate) struct Moment {
    pub(crate) stream: u64,
    pub(crate) is_video: bool,
    /// When it is shown.
    pub(crate) ticks: u64,
    pub(crate) decode_ticks: u64,
}

/// Finds the packets in a part that begins anywhere, given with its offset. The first part comes first.
pub(crate) type Moments<'a> = dyn FnMut(u64, &[u8]) -> Vec<Moment> + 'a;

#[derive(Default)]
pub(crate) struct Timeline {
    /// The ticks at which the clock begins again.
    wrap: u64,
    skips_middle: bool,
    /// Where the last part ends, and its last timestamp.
    read_to: u64,
    last: u64,
    cover: Cover,
    first: Option<u64>,
    /// Of each stream, counted from a little before the first timestamp.
    ticks: BTreeMap<(bool, u64), Vec<u64>>,
    /// The last time of decoding in each stream.
    decoded: BTreeMap<u64, u64>,
}

/// Reads both ends of a stream, and samples in between.
pub(crate) fn build_by_sampling_stream(
    reader: &mut Reader<'_, '_>,
    wrap: u64,
    moments_of: &mut Moments<'_>,
) -> Option<Timeline> {
    let size = size_without_trailing_zeros(reader)?;
    let mut parts = vec![(0, if size <= 3 * END_BYTES { size } else { END_BYTES })];
    if size > 3 * END_BYTES {
        let step = (size - 2 * END_BYTES) / SAMPLES;
        parts.extend((0..SAMPLES).map(|sample| (END_BYTES + sample * step + step / 2, SAMPLE_BYTES)));
        parts.push((size - END_BYTES, END_BYTES));
    }
    let mut timeline = Timeline { wrap, skips_middle: reader.skips_middle, ..Timeline::default() };
    for (offset, count) in parts {
        let moments = moments_of(offset, &reader.read(offset, count)?);
        // A sample inside one large picture says nothing, and an end without a time leaves the length unknown.
        if !moments.is_empty() {
            timeline.add_part_and_probe_for_pauses(reader, moments_of, offset..offset + count, &moments, None)?;
        } else if offset + count == size {
            return None;
        }
    }
    Some(timeline)
}

/// Recorders reserve room. This is the size without most of the zeros at the end; no packet is as long as a sample.
fn size_without_trailing_zeros(reader: &mut Reader<'_, '_>) -> Option<u64> {
    let mut filled = 0;
    let mut empty = reader.size_bytes;
    let mut at = empty.saturating_sub(SAMPLE_BYTES);
    while at > filled {
        let is_empty = reader.read(at, SAMPLE_BYTES)?.iter().all(|byte| *byte == 0);
        *(if is_empty { &mut empty } else { &mut filled }) = at;
        at = filled + (empty - filled) / (2 * SAMPLE_BYTES) * SAMPLE_BYTES;
    }
    // The last packet may itself end in zeros.
    Some(reader.size_bytes.min(empty + SAMPLE_BYTES))
}

impl Timeline {
    pub(crate) fn write_length_and_pauses(mut self, content: &mut Content) -> Option<()> {
        let (from, to) = self.start_and_end_ticks()?;
        content.length_ms = units_to_ms(to.checked_sub(from)?, TICKS_PER_SECOND);
        content.may_hide_pauses = self.skips_middle;
        if !self.skips_middle {
            self.cover.write_pauses_to_content(content, units_to_ms(from, TICKS_PER_SECOND)?, true);
        }
        Some(())
    }

    /// Adds the packets of a part, after as many samples before it as it takes to find each pause. `later` is the first
    /// timestamp behind the part.
    fn add_part_and_probe_for_pauses(
        &mut self,
        reader: &mut Reader<'_, '_>,
        moments_of: &mut Moments<'_>,
        part: Range<u64>,
        moments: &[Moment],
        later: Option<u64>,
    ) -> Option<()> {
        let next = if self.skips_middle { None } else { moments.first().map(|moment| moment.ticks).or(later) };
        let near = PAUSE_MS_MIN * TICKS_PER_SECOND / 1000;
        let wrap = self.wrap;
        let far = near..wrap - near;
        while self.read_to < part.start && next.is_some_and(|next| far.contains(&((next + wrap - self.last) % wrap))) {
            let unread = part.start - self.read_to;
            let count = if unread <= 2 * HALVING_BYTES { unread } else { HALVING_BYTES };
            let offset = self.read_to + (unread - count) / 2;
            let between = moments_of(offset, &reader.read(offset, count)?);
            self.add_part_and_probe_for_pauses(reader, moments_of, offset..offset + count, &between, next)?;
        }
        self.read_to = part.end;
        moments.iter().try_for_each(|moment| self.add_timestamp(moment))
    }

    /// None where the clock jumps back.
    fn add_timestamp(&mut self, &Moment { stream, is_video, ticks, decode_ticks }: &Moment) -> Option<()> {
        let first = *self.first.get_or_insert(decode_ticks);
        let wrap = self.wrap;
        let [shown, decoded] = [ticks, decode_ticks].map(|ticks| (ticks + wrap + DISORDER_TICKS - first) % wrap);
        self.ticks.entry((is_video, stream)).or_default().push(shown);
        let shown_ms = units_to_ms(shown, TICKS_PER_SECOND)?;
        self.cover.add_span(shown_ms, shown_ms);
        self.last = ticks;
        let last = self.decoded.insert(stream, decoded).unwrap_or(0);
        (shown.max(decoded) < wrap / 2 && decoded + DISORDER_TICKS >= last).then_some(())
    }

    fn start_and_end_ticks(&mut self) -> Option<(u64, u64)> {
        let mut from = u64::MAX;
        let mut to = 0;
        for (&(is_video, _), ticks) in &mut self.ticks {
            ticks.sort_unstable();
            // The last picture lasts as long as the shortest.
            let steps = ticks.windows(2).map(|pair| pair[1] - pair[0]).filter(|step| is_video && *step > 0);
            let lasts = steps.min().filter(|step| *step <= TICKS_PER_SECOND).unwrap_or(0);
            (from, to) = (from.min(*ticks.first()?), to.max(ticks.last()? + lasts));
        }
        Some((from, to))
    }
}
