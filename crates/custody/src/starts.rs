//! What reports count, by when it began. A report on a past month then reads that month, and not all that was entered since.
//!
//! Stored items are found by their cards. [`crate::apply()`] lists the activities and the traces that a command changes.

use std::{collections::BTreeMap, ops::Bound};

use strongroom_types::{
    ItemId, UnitId, UnixMillis, limits,
    rows::{Key, RowError, Rows, Table, TableId},
};

use crate::{
    field::{
        activity::{self, ACTIVITIES, row::ActivityRow},
        unassigned,
    },
    item::{
        index::IndexCoverage,
        trace::{self, UNASSIGNED_TRACES},
    },
    search::{
        card::IndexPosition,
        filing::{self, CARDS},
    },
};

/// Activities by their earliest start, and unassigned recordings that are gone by their corrected one.
pub const STARTS: Table<Start, ()> = Table::new(245, "starts");
/// Which activities are listed; absent until the index is begun. No trace is older than the index.
pub const FILED: Table<(), IndexCoverage> = Table::new(246, "starts_filed");

/// [`StartKind`], as a number, comes first.
type Start = (u64, UnitId, IndexPosition);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartKind {
    Activities = 0,
    Traces = 1,
    Items = 2,
}

/// What a command changes of the index, found before its changes are written.
#[derive(Debug, Default)]
pub(crate) struct Touched {
    removed: Vec<Start>,
    added: Vec<Start>,
    traces: Vec<ItemId>,
}

/// Whether [`page_of_starts_in_period`] misses nothing.
pub fn is_index_complete(rows: &dyn Rows) -> Result<bool, RowError> {
    Ok(FILED.read(rows, &())? == Some(IndexCoverage::All) && filing::is_index_complete(rows)?)
}

/// A page of a unit's things that began from `from` until before `to`, the latest first.
pub fn page_of_starts_in_period(
    rows: &dyn Rows,
    (of, unit): (StartKind, &UnitId),
    (from, to): (UnixMillis, UnixMillis),
    after: Option<IndexPosition>,
) -> Result<Vec<IndexPosition>, RowError> {
    let (table, prefix) = match of {
        StartKind::Items => (CARDS.id, unit.to_bytes()),
        StartKind::Activities | StartKind::Traces => (STARTS.id, (of as u64, unit).to_bytes()),
    };
    let [first, end] = [to, from].map(|at| IndexPosition::first_at_instant(at.plus_ms(-1)));
    let first = after.map_or(first, |after| first.max(after.next())).min(end);
    let [first, end] = [first, end].map(|position| [prefix.as_slice(), &position.to_bytes()].concat());
    let found = rows.scan(table, &first, Bound::Excluded(&end), limits::PAGE_ROWS_MAX)?;
    Ok(found.iter().filter_map(|(key, _)| IndexPosition::from_key_end(key)).collect())
}

pub(crate) fn affected_rows(
    before: &dyn Rows,
    changes: &BTreeMap<(TableId, Vec<u8>), Option<Vec<u8>>>,
) -> Result<Touched, RowError> {
    let mut touched = Touched::default();
    for ((table, key), value) in changes {
        if *table == ACTIVITIES.id {
            let start = |row: &Vec<u8>| ACTIVITIES.decode(row).map(|row| activity_start_key(&row));
            touched.removed.extend(before.read(*table, key)?.as_ref().map(start).transpose()?);
            touched.added.extend(value.as_ref().map(start).transpose()?);
        } else if *table == UNASSIGNED_TRACES.id {
            touched.traces.extend(value.as_ref().map(|id| UNASSIGNED_TRACES.decode(id)).transpose()?);
        }
    }
    Ok(touched)
}

impl Touched {
    /// Done after the changes of the command are written.
    pub(crate) fn update_index(mut self, rows: &mut dyn Rows) -> Result<(), RowError> {
        for id in self.traces {
            if let Some(trace::ItemForReports { item, .. }) = trace::read_item_or_trace(rows, id)?
                && let Some(at) = unassigned::corrected_start(&item, &activity::item_times(rows, id)?)
            {
                self.added.push((
                    StartKind::Traces as u64,
                    item.description.unit,
                    IndexPosition::from_time_and_seq(at, item.seq),
                ));
            }
        }
        self.removed.iter().for_each(|start| STARTS.remove(rows, start));
        self.added.iter().for_each(|start| STARTS.write(rows, start, &()));
        Ok(())
    }
}

/// Lists the next page of the activities that are older than the index. Every tick does.
pub(crate) fn backfill_next_page(rows: &mut dyn Rows) -> Result<(), RowError> {
    let after = match FILED.read(rows, &())? {
        Some(IndexCoverage::Through(key)) => Some(Vec::from(key)),
        None => None,
        Some(IndexCoverage::All) => return Ok(()),
    };
    let page = ACTIVITIES.scan(rows, &(), after.as_deref(), limits::PAGE_ROWS_MAX)?;
    page.iter().for_each(|(_, row)| STARTS.write(rows, &activity_start_key(row), &()));
    let last = page.get(limits::PAGE_ROWS_MAX - 1);
    FILED.write(rows, &(), &last.map_or(IndexCoverage::All, |(key, _)| IndexCoverage::Through(key.clone().into())));
    Ok(())
}

fn activity_start_key(row: &ActivityRow) -> Start {
    (StartKind::Activities as u64, row.unit.clone(), IndexPosition::from_time_and_seq(row.earliest_start, row.seq))
}
