//! Gaps: times within an activity without a recording. They are not stored but computed from the items whenever they
//! are shown, so they are never out of date. A gap is closed if one interruption record covers the whole of it.
//!
//! Where a recording of unknown length or time may cover a gap, nobody can say that no camera ran. That gap is **unknown**.

use strongroom_types::{ItemId, RecordSeq, UnixMillis, media_facts::Pause};

/// A shorter pause is no gap: devices cut their recordings into files.
pub const GAP_TOLERANCE_MS: i64 = 10_000;

/// Time that one item recorded, in corrected time 推算时间.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordedSpan {
    pub item: ItemId,
    pub start: UnixMillis,
    pub end: UnixMillis,
}

impl RecordedSpan {
    /// Its parts between these pauses.
    #[must_use]
    pub fn without_pauses(self, pauses: &[Pause]) -> Vec<Self> {
        let at = |ms: u32| self.start.plus_ms(ms.into()).min(self.end);
        let starts = [self.start].into_iter().chain(pauses.iter().map(|pause| at(pause.to_ms)));
        let ends = pauses.iter().map(|pause| at(pause.from_ms)).chain([self.end]);
        let parts = starts.zip(ends).filter(|(start, end)| pauses.is_empty() || start < end);
        parts.map(|(start, end)| Self { start, end, ..self }).collect()
    }
}

/// Time that an interruption record explains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExplainedSpan {
    pub seq: RecordSeq,
    pub from: UnixMillis,
    pub to: UnixMillis,
}

/// A time without a recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gap {
    pub from: UnixMillis,
    pub to: UnixMillis,
    /// Item before the gap; none at the start of the activity.
    pub after: Option<ItemId>,
    /// Item after the gap; none if recording never resumed.
    pub before: Option<ItemId>,
    /// Interruption record that covers the whole gap.
    pub closed_by: Option<RecordSeq>,
    pub is_unknown: bool,
}

/// What a recording may cover whose length or time is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PossibleSpan {
    /// From its start until its camera's next recording begins.
    From { start: UnixMillis, until: Option<UnixMillis> },
    /// Any time, for so long.
    Anywhere { length_ms: Option<i64> },
}

impl Gap {
    /// Whether nothing explains it yet.
    #[must_use]
    pub const fn is_unexplained(&self) -> bool {
        self.closed_by.is_none()
    }
}

/// Whether these recordings may cover all of these gaps. One of unknown time can cover no more than its length.
pub fn may_recordings_cover_gaps<'a>(gaps: impl IntoIterator<Item = &'a Gap>, possible: &[PossibleSpan]) -> bool {
    let is_reached = |gap: &&Gap| {
        possible.iter().any(|span| match *span {
            PossibleSpan::From { start, until } => start <= gap.from && until.is_none_or(|until| gap.from < until),
            PossibleSpan::Anywhere { length_ms } => length_ms.is_none(),
        })
    };
    let lengths = possible.iter().filter_map(|span| match *span {
        PossibleSpan::From { .. } => None,
        PossibleSpan::Anywhere { length_ms } => length_ms,
    });
    let missing =
        gaps.into_iter().filter(|gap| !is_reached(gap)).map(|gap| gap.to.ms_since(gap.from) - GAP_TOLERANCE_MS);
    missing.fold(0, i64::saturating_add) <= lengths.fold(0, i64::saturating_add)
}

/// Every gap longer than `tolerance_ms` between `started` and `ended`. Without an end, there is no gap after the last
/// recording yet. A time that any one device recorded is no gap.
#[must_use]
pub fn find_gaps(
    started: UnixMillis,
    ended: Option<UnixMillis>,
    recordings: &[RecordedSpan],
    covered: &[ExplainedSpan],
    tolerance_ms: i64,
) -> Vec<Gap> {
    let mut sorted = recordings.to_vec();
    sorted.sort_by_key(|recording| (recording.start, recording.end, recording.item));
    let mut gaps = Vec::new();
    let mut seen_until = started;
    let mut last = None;
    let mut note = |from: UnixMillis, to: UnixMillis, after, before| {
        let to = ended.map_or(to, |ended| to.min(ended));
        if to.ms_since(from) > tolerance_ms {
            let closed_by = find_covering_interruption(covered, from, to, tolerance_ms);
            gaps.push(Gap { from, to, after, before, closed_by, is_unknown: false });
        }
    };
    for recording in &sorted {
        note(seen_until, recording.start, last, Some(recording.item));
        if recording.end > seen_until {
            seen_until = recording.end;
            last = Some(recording.item);
        }
    }
    if let Some(ended) = ended {
        note(seen_until, ended, last, None);
    }
    gaps
}

/// The times of a record may be off by the tolerance, because people write down full minutes.
fn find_covering_interruption(
    covered: &[ExplainedSpan],
    from: UnixMillis,
    to: UnixMillis,
    tolerance_ms: i64,
) -> Option<RecordSeq> {
    let covers =
        |record: &&ExplainedSpan| record.from.ms_since(from) <= tolerance_ms && to.ms_since(record.to) <= tolerance_ms;
    covered.iter().rev().find(covers).map(|record| record.seq)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spans_from_seconds(times: &[(i64, i64)]) -> Vec<RecordedSpan> {
        let recording = |(number, (start, end)): (usize, &(i64, i64))| RecordedSpan {
            item: ItemId::new([u8::try_from(number).expect("few"); 16]),
            start: UnixMillis(start * 1000),
            end: UnixMillis(end * 1000),
        };
        times.iter().enumerate().map(recording).collect()
    }

    fn find_gaps_in_seconds(ended: Option<i64>, times: &[(i64, i64)]) -> Vec<(i64, i64)> {
        let ended = ended.map(|ended| UnixMillis(ended * 1000));
        let gaps = find_gaps(UnixMillis(0), ended, &spans_from_seconds(times), &[], GAP_TOLERANCE_MS);
        gaps.into_iter().map(|gap| (gap.from.0 / 1000, gap.to.0 / 1000)).collect()
    }

    #[test]
    fn every_pause_longer_than_the_tolerance_is_a_gap() {
        type Case<'a> = (&'a str, Option<i64>, &'a [(i64, i64)], &'a [(i64, i64)]);
        let cases: [Case<'_>; 12] = [
            ("whole", Some(100), &[(0, 100)], &[]),
            ("files that follow one another", Some(100), &[(0, 50), (51, 100)], &[]),
            ("a pause as long as the tolerance", Some(100), &[(0, 40), (50, 100)], &[]),
            ("a pause in the middle", Some(100), &[(0, 40), (60, 100)], &[(40, 60)]),
            ("late start and early end", Some(100), &[(20, 70)], &[(0, 20), (70, 100)]),
            ("in any order", Some(100), &[(60, 100), (0, 40)], &[(40, 60)]),
            ("another angle covers the pause", Some(100), &[(0, 40), (60, 100), (30, 70)], &[]),
            ("one within another", Some(100), &[(0, 90), (10, 20)], &[]),
            ("nothing at all", Some(100), &[], &[(0, 100)]),
            ("nothing at all, and no end", None, &[], &[]),
            ("no end yet", None, &[(0, 40), (60, 80)], &[(40, 60)]),
            ("recorded after the end", Some(50), &[(0, 30), (90, 99)], &[(30, 50)]),
        ];
        for (name, ended, times, expected) in cases {
            assert_eq!(find_gaps_in_seconds(ended, times), expected, "R-000-11, R-000-13: {name}");
        }
    }

    #[test]
    fn a_gap_is_closed_by_a_record_that_covers_all_of_it() {
        let record = |from: i64, to: i64| ExplainedSpan {
            seq: RecordSeq(7),
            from: UnixMillis(from * 1000),
            to: UnixMillis(to * 1000),
        };
        for (name, covered, open) in [
            ("exactly", record(40, 90), false),
            ("more", record(30, 100), false),
            ("to the minute", record(49, 81), false),
            ("its beginning only", record(40, 60), true),
            ("its end only", record(60, 90), true),
            ("something else", record(200, 300), true),
        ] {
            let times = spans_from_seconds(&[(0, 40), (90, 100)]);
            let gaps = find_gaps(UnixMillis(0), Some(UnixMillis(100_000)), &times, &[covered], GAP_TOLERANCE_MS);
            assert_eq!(gaps.len(), 1, "{name}");
            assert_eq!(gaps[0].is_unexplained(), open, "R-000-13: {name}");
        }
    }

    #[test]
    fn two_records_close_a_gap_only_where_one_of_them_covers_it() {
        let half = |from: i64, to: i64| ExplainedSpan { seq: RecordSeq(1), from: UnixMillis(from), to: UnixMillis(to) };
        let covered = [half(0, 50_000), half(50_000, 100_000)];
        let gaps = find_gaps(UnixMillis(0), Some(UnixMillis(100_000)), &[], &covered, GAP_TOLERANCE_MS);
        assert!(gaps[0].is_unexplained(), "R-000-13: each gap has its one explanation");
    }
}
