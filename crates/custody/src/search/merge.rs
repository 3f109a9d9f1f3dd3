//! Reads many ranges of one table as one list, in the order of the positions that their keys end in.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::ops::Bound;

use strongroom_types::rows::{Key, RowError, Rows, TableId};

use crate::search::{card::IndexPosition, filing::POSTINGS};

const FETCH_ROWS_MIN: usize = 4;
/// Postings are short, and most texts have few: one fetch gets all, for less than a second one would cost.
const FETCH_POSTINGS_MIN: usize = 32;
const FETCH_ROWS_MAX: usize = 256;

/// It only goes forward, and reads nothing before it is asked.
pub(super) struct Merge {
    table: TableId,
    ranges: Vec<Range>,
    /// For each range that has not ended, a position before which it has nothing more.
    heads: BinaryHeap<Reverse<(IndexPosition, usize)>>,
}

/// A row of the list.
pub(super) struct Head<'a> {
    pub(super) position: IndexPosition,
    /// Ranges are counted as they were added.
    pub(super) range_index: usize,
    pub(super) value: &'a [u8],
}

#[derive(Default)]
struct Range {
    /// None once its last row is fetched.
    prefix: Option<Vec<u8>>,
    fetched: VecDeque<(IndexPosition, Vec<u8>)>,
    /// Since the last fetch. A reader who skips most rows gets few at a time.
    asked_count: usize,
}

impl Merge {
    pub(super) const fn new(table: TableId) -> Self {
        Self { table, ranges: Vec::new(), heads: BinaryHeap::new() }
    }

    /// Adds the rows under a prefix, from a position on.
    pub(super) fn add_range(&mut self, prefix: &impl Key, from: IndexPosition) {
        self.heads.push(Reverse((from, self.ranges.len())));
        self.ranges.push(Range { prefix: Some(prefix.to_bytes()), ..Range::default() });
    }

    /// Adds one row that is not in the table.
    pub(super) fn add_row(&mut self, position: IndexPosition, value: Vec<u8>) {
        self.heads.push(Reverse((position, self.ranges.len())));
        self.ranges.push(Range { fetched: [(position, value)].into(), ..Range::default() });
    }

    pub(super) const fn range_count(&self) -> usize {
        self.ranges.len()
    }

    /// The first row at this position or behind it.
    pub(super) fn seek_first_row(
        &mut self,
        rows: &dyn Rows,
        from: IndexPosition,
    ) -> Result<Option<Head<'_>>, RowError> {
        while let Some(Reverse((before, range_index))) = self.heads.pop() {
            let Some(position) = self.ranges[range_index].seek(rows, self.table, from.max(before))? else { continue };
            self.heads.push(Reverse((position, range_index)));
            if position == before {
                return Ok(Some(Head { position, range_index, value: &self.ranges[range_index].fetched[0].1 }));
            }
        }
        Ok(None)
    }
}

impl Range {
    fn seek(
        &mut self,
        rows: &dyn Rows,
        table: TableId,
        from: IndexPosition,
    ) -> Result<Option<IndexPosition>, RowError> {
        self.asked_count += 1;
        self.fetched.drain(..self.fetched.partition_point(|(position, _)| *position < from));
        if let Some(prefix) = self.prefix.as_deref()
            && self.fetched.is_empty()
        {
            let least = if table == POSTINGS.id { FETCH_POSTINGS_MIN } else { FETCH_ROWS_MIN };
            let limit = std::mem::take(&mut self.asked_count).clamp(least, FETCH_ROWS_MAX);
            let first = [prefix, &from.to_bytes()].concat();
            let last = [prefix, &[u8::MAX; 16]].concat();
            let found = rows.scan(table, &first, Bound::Included(&last), limit)?;
            if found.len() < limit {
                self.prefix = None;
            }
            self.fetched
                .extend(found.into_iter().filter_map(|(key, value)| Some((IndexPosition::from_key_end(&key)?, value))));
        }
        Ok(self.fetched.front().map(|(position, _)| *position))
    }
}
