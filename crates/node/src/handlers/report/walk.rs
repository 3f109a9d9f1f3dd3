//! Scans a period: first the activities that began in it, unit by unit, then the recordings without an activity, stored
//! or gone, then its records, newest first. Each page scans a bounded part.

use strongroom_custody::{
    Record,
    audit::figures::{self, Counted},
    base::check::every,
    field::{
        activity::{self, ACTIVITIES_BY_UNIT},
        unassigned,
    },
    item::{
        ITEMS_BY_UNIT,
        trace::{self, UNASSIGNED_TRACES},
    },
    keeping::shared::ACTIVITY_ITEMS,
    registers::unit::UNITS,
};
use strongroom_ledger::tree;
use strongroom_types::rows::Table;

use super::super::{page, record};
use crate::handlers::prelude::*;

/// Records are in time order to within this much, which allows for clocks that were set back.
const DISORDER_MS: i64 = 24 * 3600 * 1000;

/// A half-open time range; `None` leaves that side unbounded.
pub(super) struct Period {
    from: Option<UnixMillis>,
    to: Option<UnixMillis>,
}

impl Period {
    pub(super) fn of(from: Option<i64>, to: Option<i64>) -> Result<Self, Refusal> {
        let from = convert::optional_instant("from_unix_ms", from)?;
        let to = convert::optional_instant("to_unix_ms", to)?;
        if from.zip(to).is_some_and(|(from, to)| from >= to) {
            return Err(Refusal::invalid(msg!("report-period-end-before-start")));
        }
        Ok(Self { from, to })
    }

    pub(super) fn holds(&self, at: UnixMillis) -> bool {
        self.from.is_none_or(|from| from <= at) && self.to.is_none_or(|to| at < to)
    }

    /// Whether `at` is so far before the period that all earlier entries are before it too.
    pub(super) fn is_before(&self, at: UnixMillis) -> bool {
        self.from.is_some_and(|from| at.plus_ms(DISORDER_MS) < from)
    }

    /// A record after which none is in the period. A binary search finds it, because the compliance clock in a leaf
    /// never goes back and is never ahead of the record's time.
    pub(super) fn newest(&self, rows: &dyn Rows) -> Result<RecordSeq, RowError> {
        let last = tree::size(rows)?.saturating_sub(1);
        let Some(to) = self.to else { return Ok(RecordSeq(last)) };
        let (mut low, mut high) = (0, last);
        while low < high {
            let middle = low + (high - low) / 2;
            let missing = || RowError::Corrupt { table: "leaves", detail: format!("leaf {middle} is missing") };
            let leaf = tree::leaf(rows, RecordSeq(middle))?.ok_or_else(missing)?;
            if leaf.clock < to { low = middle + 1 } else { high = middle }
        }
        Ok(RecordSeq(low))
    }
}

/// A page's cursor and size.
pub(super) struct Place {
    size: usize,
    at: At,
}

enum At {
    Start,
    /// After this key of an activity.
    Activities(Vec<u8>),
    /// After this key of an item.
    Items(Vec<u8>),
    /// After this key of an item that is gone.
    Traces(Vec<u8>),
    /// At this record.
    Records(RecordSeq),
}

const ACTIVITIES: u8 = 0;
const RECORDS: u8 = 1;
const ITEMS: u8 = 2;
const TRACES: u8 = 3;

impl Place {
    pub(super) fn of(size: u32, token: &[u8]) -> Result<Self, Refusal> {
        let other = || Refusal::invalid(msg!("page-token-wrong-list"));
        let at = match token.split_first() {
            None => At::Start,
            Some((&ACTIVITIES, key)) => At::Activities(key.to_vec()),
            Some((&ITEMS, key)) => At::Items(key.to_vec()),
            Some((&TRACES, key)) => At::Traces(key.to_vec()),
            Some((&RECORDS, seq)) => At::Records(RecordSeq(u64::from_be_bytes(seq.try_into().map_err(|_| other())?))),
            Some(_) => return Err(other()),
        };
        Ok(Self { size: page::size(size), at })
    }

    /// The token of a page that resumes at this record.
    pub(super) fn at(seq: RecordSeq) -> Bytes {
        [&[RECORDS][..], &seq.0.to_be_bytes()].concat().into()
    }

    pub(super) const fn size(&self) -> usize {
        self.size
    }

    /// The record to resume at.
    pub(super) const fn seq(&self) -> Option<RecordSeq> {
        match self.at {
            At::Records(seq) => Some(seq),
            At::Start | At::Activities(_) | At::Items(_) | At::Traces(_) => None,
        }
    }
}

/// Which records of a period are read.
#[derive(Clone, Copy)]
pub(super) enum Among {
    All,
    /// Faults and losses of devices.
    Incidents,
}

/// One page of a period's activities, recordings and records, and the token of the next page. Activities and recordings
/// are those of one unit, or of every unit that the caller's rights reach.
pub(super) fn both<M>(
    look: &ReadContext<'_>,
    (period, unit, among): (&Period, Option<&UnitId>, Among),
    place: Place,
    mut show: impl FnMut(Vec<Counted>) -> Result<Vec<M>, Stop>,
    of_record: impl FnMut(RecordSeq, &Record) -> Result<Vec<M>, Stop>,
) -> Result<(Vec<M>, Bytes), Stop> {
    let (stage, after) = match place.at {
        At::Records(seq) => {
            return match among {
                Among::All => records(look.rows, period, seq, place.size, of_record),
                Among::Incidents => {
                    let mut seqs = figures::incidents(look.rows, seq, page::ROWS_MAX + 1)?.into_iter();
                    these_records(look.rows, period, &mut seqs, place.size, of_record)
                }
            };
        }
        At::Items(key) => (ITEMS, key),
        At::Traces(key) => (TRACES, key),
        At::Activities(key) => (ACTIVITIES, key),
        At::Start => (ACTIVITIES, Vec::new()),
    };
    let (rows, now) = (look.rows, look.now()?);
    let (found, next) = if stage == ACTIVITIES {
        by_unit(look, (&ACTIVITIES_BY_UNIT, unit), after, place.size, |id, looked| {
            let row = activity::read(rows, &id)?;
            // Use the earliest start, so that a later correction moves nothing into another month.
            if !period.holds(row.earliest_start) {
                return Ok((!period.is_before(row.opened_at)).then(Vec::new));
            }
            *looked += ACTIVITY_ITEMS.scan(rows, &id, None, limits::ACTIVITY_ITEMS_MAX)?.len();
            show(figures::of_activity(rows, &row, now)?).map(Some)
        })?
    } else {
        let table = if stage == ITEMS { &ITEMS_BY_UNIT } else { &UNASSIGNED_TRACES };
        by_unit(look, (table, unit), after, place.size, |id, looked| {
            let Some(trace::Counted { item: row, .. }) = trace::read(rows, id)? else { return Ok(Some(Vec::new())) };
            if !period.holds(unassigned::started(&row, &activity::times(rows, id)?).unwrap_or(row.sealed_at)) {
                return Ok((!period.is_before(row.sealed_at)).then(Vec::new));
            }
            *looked += 2;
            show(figures::of_item(rows, id, &row, now)?).map(Some)
        })?
    };
    match next {
        Some(key) => Ok((found, [&[stage][..], &key].concat().into())),
        None if stage == ACTIVITIES => Ok((found, vec![ITEMS].into())),
        // A node of an earlier release would not know this token, and has no traces.
        None if stage == ITEMS && !UNASSIGNED_TRACES.scan(rows, &(), None, 1)?.is_empty() => {
            Ok((found, vec![TRACES].into()))
        }
        None => Ok((found, Place::at(period.newest(rows)?))),
    }
}

/// Scans the activities or items of each unit, newest first. They are entered after they began, so `show` returns
/// `None` to end a unit at the first one entered before the period. `show` adds the rows that it reads to its counter.
fn by_unit<V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>, M>(
    look: &ReadContext<'_>,
    (table, asked): (&Table<(UnitId, u64), V>, Option<&UnitId>),
    after: Vec<u8>,
    size: usize,
    mut show: impl FnMut(V, &mut usize) -> Result<Option<Vec<M>>, Stop>,
) -> Result<(Vec<M>, Option<Vec<u8>>), Stop> {
    let (mut shown, mut looked) = (Vec::new(), 0);
    let wanted = |unit: &UnitId| look.principal.covers(unit) && asked.is_none_or(|asked| asked == unit);
    let mut units: Vec<_> = every(&UNITS, look.rows)?.into_iter().map(|row| row.id).filter(wanted).collect();
    units.sort_by_key(Key::to_bytes);
    for unit in units {
        let within = unit.to_bytes();
        // Skip the units that earlier pages have finished.
        let is_begun = after.starts_with(&within);
        if !is_begun && within < after {
            continue;
        }
        let mut key = is_begun.then(|| after.clone());
        'unit: loop {
            let found = table.scan(look.rows, &unit, key.as_deref(), limits::PAGE_ROWS_MAX)?;
            let are_last = found.len() < limits::PAGE_ROWS_MAX;
            for (next, id) in found {
                if shown.len() >= size || looked >= page::ROWS_MAX {
                    // If no row of this unit was read yet, the token is the unit's key prefix.
                    return Ok((shown, Some(key.unwrap_or(within))));
                }
                looked += 1;
                let Some(more) = show(id, &mut looked)? else { break 'unit };
                shown.extend(more);
                key = Some(next);
            }
            if are_last {
                break;
            }
        }
    }
    Ok((shown, None))
}

/// The period's records, from `seq` backwards.
pub(super) fn records<M>(
    rows: &dyn Rows,
    period: &Period,
    seq: RecordSeq,
    size: usize,
    show: impl FnMut(RecordSeq, &Record) -> Result<Vec<M>, Stop>,
) -> Result<(Vec<M>, Bytes), Stop> {
    these_records(rows, period, &mut (0..=seq.0).rev().map(RecordSeq), size, show)
}

fn these_records<M>(
    rows: &dyn Rows,
    period: &Period,
    newest_first: &mut dyn Iterator<Item = RecordSeq>,
    size: usize,
    mut show: impl FnMut(RecordSeq, &Record) -> Result<Vec<M>, Stop>,
) -> Result<(Vec<M>, Bytes), Stop> {
    let mut shown = Vec::new();
    for (looked, seq) in newest_first.enumerate() {
        if shown.len() >= size || looked >= page::ROWS_MAX {
            return Ok((shown, Place::at(seq)));
        }
        // Erased records are skipped.
        if let Some((_, record)) = record::read(rows, seq)? {
            if period.is_before(record.wall) {
                return Ok((shown, Bytes::new()));
            }
            if period.holds(record.wall) {
                shown.extend(show(seq, &record)?);
            }
        }
    }
    Ok((shown, Bytes::new()))
}

#[cfg(test)]
mod tests {
    use strongroom_custody::Stamp;
    use strongroom_profile::act::Act;
    use strongroom_types::rows::MemoryRows;

    use super::*;

    const DAY_MS: i64 = 24 * 3600 * 1000;

    /// A record a day. The compliance clock is three days behind since an outage.
    fn ledger() -> MemoryRows {
        let mut rows = MemoryRows::default();
        for day in 0..30 {
            let record = Record {
                wall: UnixMillis(day * DAY_MS),
                stamp: Stamp { principal: None, key: None, node: None },
                act: Act::ViewBegin,
                refused: None,
                rule: String::new(),
                items: Vec::new(),
                facts: std::collections::BTreeMap::new(),
            };
            let clock = UnixMillis((day - 3).max(0) * DAY_MS);
            tree::append_record(&mut rows, clock, &[7; 32], record.to_bytes()).expect("appends");
        }
        rows
    }

    #[test]
    fn every_record_of_a_period_is_found_once_whatever_a_page_holds() {
        let rows = ledger();
        for (from, to, expected) in [
            (None, None, (0..30).rev().collect::<Vec<_>>()),
            (Some(10), Some(15), vec![14, 13, 12, 11, 10]),
            (Some(28), None, vec![29, 28]),
            (None, Some(2), vec![1, 0]),
            (Some(40), Some(50), vec![]),
        ] {
            let day = |day: Option<i64>| day.map(|day| UnixMillis(day * DAY_MS));
            let period = Period { from: day(from), to: day(to) };
            for size in [1, 4, 100] {
                let (mut found, mut next) = (Vec::new(), period.newest(&rows).expect("reads"));
                loop {
                    let show = |seq: RecordSeq, _: &Record| Ok(vec![seq.0]);
                    let (page, token) = records(&rows, &period, next, size, show).expect("reads");
                    assert!(page.len() <= size);
                    found.extend(page);
                    let Some(seq) = Place::of(0, &token).expect("a token").seq() else { break };
                    next = seq;
                }
                assert_eq!(found, expected, "{from:?} to {to:?}, pages of {size}");
            }
        }
    }
}
