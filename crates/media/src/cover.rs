//! The times for which a file has picture or sound, and the pauses between them.

use strongroom_types::media_facts::{PAUSES_MAX, Pause};

use crate::Content;
use crate::reader::units_to_ms;

/// A shorter pause is no gap of an activity, and is not looked for.
pub(crate) const PAUSE_MS_MIN: u64 = 10_000;
/// Encoders begin a little after 0.
const LEAD_MS_MAX: u64 = 1000;
/// Further spans are dropped, so that they count as a pause.
const SPANS_MAX: usize = 16 * PAUSES_MAX;

/// Spans in milliseconds, of all tracks and in any order.
#[derive(Default)]
pub(crate) struct Cover {
    pub(crate) spans: Vec<(u64, u64)>,
}

impl Cover {
    /// None when it is full.
    pub(crate) fn add_span(&mut self, from: u64, to: u64) -> Option<()> {
        let is_full = self.spans.len() >= SPANS_MAX;
        match self.spans.last_mut() {
            Some(last) if from.saturating_sub(last.1).max(last.0.saturating_sub(to)) <= PAUSE_MS_MIN => {
                *last = (last.0.min(from), last.1.max(to));
            }
            _ if is_full => return None,
            _ => self.spans.push((from, to)),
        }
        Some(())
    }

    /// Adds samples of one length at a track's time, and moves that on. A long sample is a moment and a pause.
    pub(crate) fn add_samples(&mut self, time: &mut u64, units_per_second: u64, count: u64, each: u64) -> Option<()> {
        let from = std::mem::replace(time, time.saturating_add(count.saturating_mul(each)));
        let at = |units| units_to_ms(units, units_per_second);
        let each_ms = at(each)?;
        if each_ms <= PAUSE_MS_MIN {
            return if count == 0 { Some(()) } else { self.add_span(at(from)?, at(*time)?) };
        }
        let mut sample = 0;
        while sample < count {
            let moment = at(from.checked_add(sample.checked_mul(each)?)?)?;
            self.add_span(moment, moment)?;
            // Samples within the last span add nothing. They would never fill the cover, and a file can claim billions.
            let covered_ms = self.spans.last()?.1 - moment;
            sample += 1 + covered_ms / each_ms.saturating_add(1);
        }
        Some(())
    }

    /// Where a file begins whose header counts from 0. A later segment of a recording may keep the times of the whole, and
    /// what lies before it is no part of its length.
    pub(crate) fn subtract_lead_from_length(&self, content: &mut Content) -> u64 {
        let lead = self.spans.iter().map(|span| span.0).min().filter(|ms| *ms > LEAD_MS_MAX).unwrap_or(0);
        content.length_ms = content.length_ms.and_then(|ms| ms.checked_sub(lead));
        lead
    }

    /// States the pauses of a file that begins at `origin`. Time after the last span is a pause only if all was read.
    pub(crate) fn write_pauses_to_content(mut self, content: &mut Content, origin: u64, is_all_read: bool) {
        let Some(length) = content.length_ms.and_then(|ms| u32::try_from(ms).ok()) else { return };
        content.may_hide_pauses = !is_all_read || self.spans.is_empty();
        let end = (!content.may_hide_pauses).then_some((length, length));
        let within = |at: u64| u32::try_from(at.saturating_sub(origin)).unwrap_or(length).min(length);
        self.spans.sort_unstable();
        let mut pauses = Vec::new();
        let mut seen = 0;
        for (from, to) in self.spans.iter().map(|(from, to)| (within(*from), within(*to))).chain(end) {
            if u64::from(from.saturating_sub(seen)) > PAUSE_MS_MIN {
                pauses.push(Pause { from_ms: seen, to_ms: from });
            }
            seen = seen.max(to);
        }
        if pauses.len() > PAUSES_MAX {
            pauses.truncate(PAUSES_MAX);
            pauses[PAUSES_MAX - 1].to_ms = length;
        }
        content.pauses = pauses;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_samples_within_a_span_are_passed_over_and_those_behind_it_count() {
        let end_seconds = 11 << 50;
        let mut cover = Cover { spans: vec![(0, 1000 * end_seconds)] };
        assert_eq!(cover.add_samples(&mut 0, 1, (1 << 50) + 3, 11), Some(()));
        let [next, last] = [11, 22].map(|seconds| 1000 * (end_seconds + seconds));
        assert_eq!(cover.spans, [(0, 1000 * end_seconds), (next, next), (last, last)]);
    }

    #[test]
    fn what_lies_behind_the_last_pause_that_fits_is_not_called_recorded() {
        let mut cover = Cover::default();
        assert_eq!(cover.add_samples(&mut 0, 1, u64::from(u32::MAX), 60), None);
        let mut content = Content { length_ms: Some(86_400_000), ..Content::default() };
        cover.write_pauses_to_content(&mut content, 0, true);
        let pauses = content.pauses;
        assert_eq!((pauses.len(), pauses[0]), (PAUSES_MAX, Pause { from_ms: 0, to_ms: 60_000 }));
        assert_eq!(pauses[PAUSES_MAX - 1].to_ms, 86_400_000);
    }
}
