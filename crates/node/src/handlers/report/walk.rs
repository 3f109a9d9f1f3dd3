//! Scans a period: first the activities that began in it, unit by unit, then the recordings without an activity, stored
//! or gone, then its records, newest first. Each page scans a bounded part.
//!
//! The first three are in the order in which they were entered. For a period that is over, each is read in two passes: what
//! was entered until its end, and then, by the index of starts, what began in it and was entered later.

use strongroom_custody::{
    Record,
    audit::figures::{self, FigureEntry},
    base::{check::all_rows, cluster::newest_first_key},
    field::{
        activity::{self, ACTIVITIES_BY_UNIT, row::ActivityRow},
        unassigned,
    },
    item::{
        ITEMS_BY_UNIT, ItemRow,
        trace::{self, UNASSIGNED_TRACES},
    },
    keeping::shared::ACTIVITY_ITEMS,
    registers::unit::UNITS,
    search::card::IndexPosition,
    starts::{self, StartKind},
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
    pub(super) fn new(from: Option<i64>, to: Option<i64>) -> Result<Self, Refusal> {
        let from = convert::parse_optional_instant("from_unix_ms", from)?;
        let to = convert::parse_optional_instant("to_unix_ms", to)?;
        if from.zip(to).is_some_and(|(from, to)| from >= to) {
            return Err(Refusal::invalid(msg!("report-period-end-before-start")));
        }
        Ok(Self { from, to })
    }

    pub(super) fn contains(&self, at: UnixMillis) -> bool {
        self.from.is_none_or(|from| from <= at) && self.to.is_none_or(|to| at < to)
    }

    /// Whether `at` is so far before the period that all earlier entries are before it too.
    pub(super) fn begins_well_after(&self, at: UnixMillis) -> bool {
        self.from.is_some_and(|from| at.plus_ms(DISORDER_MS) < from)
    }

    /// A record after which none is in the period. A binary search finds it, because the compliance clock in a leaf
    /// never goes back and is never ahead of the record's time.
    pub(super) fn find_last_record_seq(&self, rows: &dyn Rows) -> Result<RecordSeq, RowError> {
        let last = tree::size(rows)?.saturating_sub(1);
        let Some(to) = self.to else { return Ok(RecordSeq(last)) };
        let mut low = 0;
        let mut high = last;
        while low < high {
            let middle = low + (high - low) / 2;
            let missing = || RowError::Corrupt { table: "leaves", detail: format!("leaf {middle} is missing") };
            let leaf = tree::find_leaf(rows, RecordSeq(middle))?.ok_or_else(missing)?;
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
    /// After this key of a table of [`STAGES`].
    Rows(StartKind, Pass, Vec<u8>),
    /// At this record.
    Records(RecordSeq),
}

#[derive(Clone, Copy)]
enum Pass {
    Only,
    /// What was entered up to this record.
    Until(u64),
    /// What was entered after it.
    Later(u64),
}

/// The first byte of a token.
const STAGES: [(StartKind, u8); 3] = [(StartKind::Activities, 0), (StartKind::Items, 2), (StartKind::Traces, 3)];
const RECORDS: u8 = 1;
/// Added to it for the other passes, whose record follows.
const UNTIL: u8 = 0x10;
const LATER: u8 = 0x20;

fn encode_page_token(of: StartKind, pass: Pass, key: &[u8]) -> Bytes {
    let stage = STAGES.iter().find(|(stage, _)| *stage == of).expect("each has a byte").1;
    match pass {
        Pass::Only => [&[stage][..], key].concat().into(),
        Pass::Until(seq) => [&[stage + UNTIL][..], &seq.to_be_bytes(), key].concat().into(),
        Pass::Later(seq) => [&[stage + LATER][..], &seq.to_be_bytes(), key].concat().into(),
    }
}

impl Place {
    pub(super) fn from_token(size: u32, token: &[u8]) -> Result<Self, Refusal> {
        let other = || Refusal::invalid(msg!("page-token-wrong-list"));
        let at = match token.split_first() {
            None => At::Start,
            Some((&RECORDS, seq)) => At::Records(RecordSeq(u64::from_be_bytes(seq.try_into().map_err(|_| other())?))),
            Some((first, rest)) => {
                let (of, stage) = *STAGES.iter().find(|(_, stage)| *stage == first % UNTIL).ok_or_else(other)?;
                match (first - stage, rest.split_first_chunk()) {
                    (0, _) => At::Rows(of, Pass::Only, rest.to_vec()),
                    (UNTIL, Some((seq, key))) => At::Rows(of, Pass::Until(u64::from_be_bytes(*seq)), key.to_vec()),
                    (LATER, Some((seq, key))) => At::Rows(of, Pass::Later(u64::from_be_bytes(*seq)), key.to_vec()),
                    (_, _) => return Err(other()),
                }
            }
        };
        Ok(Self { size: page::effective_page_size(size), at })
    }

    /// The token of a page that resumes at this record.
    pub(super) fn token_at_record(seq: RecordSeq) -> Bytes {
        [&[RECORDS][..], &seq.0.to_be_bytes()].concat().into()
    }

    pub(super) const fn page_size(&self) -> usize {
        self.size
    }

    /// The record to resume at.
    pub(super) const fn resume_seq(&self) -> Option<RecordSeq> {
        match self.at {
            At::Records(seq) => Some(seq),
            At::Start | At::Rows(..) => None,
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
pub(super) fn page_of_fieldwork_and_records<M>(
    look: &ReadContext<'_>,
    (period, unit, among): (&Period, Option<&UnitId>, Among),
    place: Place,
    mut show: impl FnMut(Vec<FigureEntry>) -> Result<Vec<M>, Stop>,
    of_record: impl FnMut(RecordSeq, &Record) -> Result<Vec<M>, Stop>,
) -> Result<(Vec<M>, Bytes), Stop> {
    let rows = look.rows;
    let now = look.now()?;
    match (place.resume_seq(), among) {
        (Some(seq), Among::All) => page_of_records(rows, period, seq, place.size, of_record),
        (Some(seq), Among::Incidents) => {
            let mut seqs = figures::list_device_incident_seqs(rows, seq, page::ROWS_MAX + 1)?.into_iter();
            page_of_given_records(rows, period, &mut seqs, place.size, of_record)
        }
        (None, _) => {
            let (found, next) =
                page_of_activities_and_items(look, (period, unit, StartKind::Activities), place, |it| {
                    show(it.read_figure_entries(rows, now)?)
                })?;
            Ok((found, next.map_or_else(|| period.find_last_record_seq(rows).map(Place::token_at_record), Ok)?))
        }
    }
}

/// Something that began in a period.
#[derive(Clone, Copy)]
pub(super) enum Begun<'a> {
    Activity(&'a ActivityRow),
    /// It may have an activity.
    Item(ItemId, &'a ItemRow),
}

impl Begun<'_> {
    pub(super) fn read_figure_entries(self, rows: &dyn Rows, now: UnixMillis) -> Result<Vec<FigureEntry>, Stop> {
        match self {
            Self::Activity(row) => figures::activity_figures(rows, row, now),
            Self::Item(id, row) => figures::unassigned_item_figures(rows, id, row, now),
        }
    }
}

/// The unit that is asked for, or else all that the caller's rights reach, in the order of their keys.
pub(super) fn requested_or_all_visible_units(
    look: &ReadContext<'_>,
    asked: Option<&UnitId>,
) -> Result<Vec<UnitId>, Stop> {
    let mut units = match asked {
        Some(unit) => vec![unit.clone()],
        None => all_rows(&UNITS, look.rows)?.into_iter().map(|row| row.id).collect(),
    };
    units.retain(|unit| look.principal.covers_unit(unit));
    units.sort_by_key(Key::to_bytes);
    Ok(units)
}

/// One page of a period's activities and recordings, from the stage `first` on, and the token of the next page if there is one.
pub(super) fn page_of_activities_and_items<M>(
    look: &ReadContext<'_>,
    (period, unit, first): (&Period, Option<&UnitId>, StartKind),
    place: Place,
    mut show: impl FnMut(Begun<'_>) -> Result<Vec<M>, Stop>,
) -> Result<(Vec<M>, Option<Bytes>), Stop> {
    let (of, pass, after) = match place.at {
        At::Records(_) => return Err(Refusal::invalid(msg!("page-token-wrong-list")).into()),
        At::Rows(of, pass, key) => (of, pass, key),
        At::Start => {
            let end = period.find_last_record_seq(look.rows)?.0;
            let is_over = end + 1 < tree::size(look.rows)? && starts::is_index_complete(look.rows)?;
            (first, if is_over { Pass::Until(end) } else { Pass::Only }, Vec::new())
        }
    };
    let scan = Scan { of, pass, period, unit, after, size: place.size };
    let rows = look.rows;
    let (found, next) = if of == StartKind::Activities {
        scan.scan_units_newest_first(look, &ACTIVITIES_BY_UNIT, |id, looked| {
            let row = activity::read(rows, &id)?;
            // Use the earliest start, so that a later correction moves nothing into another month.
            if !period.contains(row.earliest_start) {
                return Ok((!period.begins_well_after(row.opened_at)).then(Vec::new));
            }
            *looked += ACTIVITY_ITEMS.scan(rows, &id, None, limits::ACTIVITY_ITEMS_MAX)?.len();
            show(Begun::Activity(&row)).map(Some)
        })?
    } else {
        let table = if of == StartKind::Items { &ITEMS_BY_UNIT } else { &UNASSIGNED_TRACES };
        scan.scan_units_newest_first(look, table, |id, looked| {
            let Some(trace::ItemForReports { item: row, .. }) = trace::read_item_or_trace(rows, id)? else {
                return Ok(Some(Vec::new()));
            };
            if !period
                .contains(unassigned::corrected_start(&row, &activity::item_times(rows, id)?).unwrap_or(row.sealed_at))
            {
                return Ok((!period.begins_well_after(row.sealed_at)).then(Vec::new));
            }
            *looked += 2;
            show(Begun::Item(id, &row)).map(Some)
        })?
    };
    let first = if let Pass::Later(seq) = pass { Pass::Until(seq) } else { pass };
    let next = match (next, pass, of) {
        (Some(key), _, _) => encode_page_token(of, pass, &key),
        (None, Pass::Until(seq), _) => encode_page_token(of, Pass::Later(seq), &[]),
        (None, _, StartKind::Activities) => encode_page_token(StartKind::Items, first, &[]),
        (None, _, StartKind::Items) if !UNASSIGNED_TRACES.scan(rows, &(), None, 1)?.is_empty() => {
            encode_page_token(StartKind::Traces, first, &[])
        }
        (None, _, StartKind::Items | StartKind::Traces) => return Ok((found, None)),
    };
    Ok((found, Some(next)))
}

/// One page of one pass.
struct Scan<'a> {
    of: StartKind,
    pass: Pass,
    period: &'a Period,
    unit: Option<&'a UnitId>,
    after: Vec<u8>,
    size: usize,
}

/// A key that begins with the unit and ends with the record that entered it, and its row if that is read already.
type Entered<V> = (Vec<u8>, Option<V>);

impl Scan<'_> {
    /// Scans the activities or items of each unit, newest first. They are entered after they began, so `show` returns
    /// `None` to end a unit at the first one entered before the period. `show` adds the rows that it reads to its counter.
    fn scan_units_newest_first<V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>, M>(
        &self,
        look: &ReadContext<'_>,
        table: &Table<(UnitId, u64), V>,
        mut show: impl FnMut(V, &mut usize) -> Result<Option<Vec<M>>, Stop>,
    ) -> Result<(Vec<M>, Option<Vec<u8>>), Stop> {
        let mut shown = Vec::new();
        let mut looked = 0;
        for unit in requested_or_all_visible_units(look, self.unit)? {
            let within = unit.to_bytes();
            // Skip the units that earlier pages have finished.
            let is_begun = self.after.starts_with(&within);
            if !is_begun && within < self.after {
                continue;
            }
            // If no row of this unit was read yet, the token is the unit's key prefix.
            let mut key = if is_begun { self.after.clone() } else { within };
            'unit: loop {
                let found = self.read_next_index_rows(look.rows, table, &unit, &key)?;
                let are_last = found.len() < limits::PAGE_ROWS_MAX;
                for (next, mut id) in found {
                    if shown.len() >= self.size || looked >= page::ROWS_MAX {
                        return Ok((shown, Some(key)));
                    }
                    looked += 1;
                    let entered = u64::from_be_bytes(key_suffix(table, &next)?);
                    if matches!(self.pass, Pass::Later(end) if newest_first_key(entered) > end) {
                        id = table.read(look.rows, &(unit.clone(), entered))?;
                    }
                    match id.map(|id| show(id, &mut looked)).transpose()? {
                        Some(None) if !matches!(self.pass, Pass::Later(_)) => break 'unit,
                        more => shown.extend(more.flatten().unwrap_or_default()),
                    }
                    key = next;
                }
                if are_last {
                    break;
                }
            }
        }
        Ok((shown, None))
    }

    fn read_next_index_rows<V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>>(
        &self,
        rows: &dyn Rows,
        table: &Table<(UnitId, u64), V>,
        unit: &UnitId,
        after: &[u8],
    ) -> Result<Vec<Entered<V>>, RowError> {
        let after = match self.pass {
            Pass::Only => after.to_vec(),
            Pass::Until(end) => after.to_vec().max((unit, newest_first_key(end.saturating_add(1))).to_bytes()),
            Pass::Later(_) => {
                let period = (self.period.from.unwrap_or(UnixMillis(i64::MIN)), self.period.to.unwrap_or_default());
                let after = IndexPosition::from_key_end(&after[unit.to_bytes().len()..]);
                let found = starts::page_of_starts_in_period(rows, (self.of, unit), period, after)?;
                return Ok(found.into_iter().map(|position| ((unit, position).to_bytes(), None)).collect());
            }
        };
        let found = table.scan(rows, unit, Some(&after), limits::PAGE_ROWS_MAX)?;
        Ok(found.into_iter().map(|(key, id)| (key, Some(id))).collect())
    }
}

/// The period's records, from `seq` backwards.
pub(super) fn page_of_records<M>(
    rows: &dyn Rows,
    period: &Period,
    seq: RecordSeq,
    size: usize,
    show: impl FnMut(RecordSeq, &Record) -> Result<Vec<M>, Stop>,
) -> Result<(Vec<M>, Bytes), Stop> {
    page_of_given_records(rows, period, &mut (0..=seq.0).rev().map(RecordSeq), size, show)
}

fn page_of_given_records<M>(
    rows: &dyn Rows,
    period: &Period,
    seqs: &mut dyn Iterator<Item = RecordSeq>,
    size: usize,
    mut show: impl FnMut(RecordSeq, &Record) -> Result<Vec<M>, Stop>,
) -> Result<(Vec<M>, Bytes), Stop> {
    let mut shown = Vec::new();
    for (looked, seq) in seqs.enumerate() {
        if shown.len() >= size || looked >= page::ROWS_MAX {
            return Ok((shown, Place::token_at_record(seq)));
        }
        // Erased records are skipped.
        if let Some((_, record)) = record::read(rows, seq)? {
            if period.begins_well_after(record.wall) {
                return Ok((shown, Bytes::new()));
            }
            if period.contains(record.wall) {
                shown.extend(show(seq, &record)?);
            }
        }
    }
    Ok((shown, Bytes::new()))
}

#[cfg(test)]
mod tests {
    use strongroom_custody::RecordedActor;
    use strongroom_profile::act::Act;
    use strongroom_types::rows::MemoryRows;

    use super::*;

    const DAY_MS: i64 = 24 * 3600 * 1000;

    /// A record a day. The compliance clock is three days behind since an outage.
    fn sample_ledger() -> MemoryRows {
        let mut rows = MemoryRows::default();
        for day in 0..30 {
            let record = Record {
                wall: UnixMillis(day * DAY_MS),
                stamp: RecordedActor { principal: None, key: None, node: None },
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
        let rows = sample_ledger();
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
                let mut found = Vec::new();
                let mut next = period.find_last_record_seq(&rows).expect("reads");
                loop {
                    let show = |seq: RecordSeq, _: &Record| Ok(vec![seq.0]);
                    let (page, token) = page_of_records(&rows, &period, next, size, show).expect("reads");
                    assert!(page.len() <= size);
                    found.extend(page);
                    let Some(seq) = Place::from_token(0, &token).expect("a token").resume_seq() else { break };
                    next = seq;
                }
                assert_eq!(found, expected, "{from:?} to {to:?}, pages of {size}");
            }
        }
    }
}
