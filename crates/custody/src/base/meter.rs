//! Counts what a reader asks of the rows, so that it can stop in time without a clock.

use std::cell::Cell;
use std::ops::Bound;

use strongroom_types::rows::{RowError, Rows, StoredRow, TableId};

/// Going to another key takes about as long as reading so many short rows in order.
const SEEK_COST: usize = 20;
/// So many bytes take about as long as another row.
const BYTES_A_ROW: usize = 128;

/// Rows that can only be read. The unit of cost is one short row read in order: about a microsecond.
pub(crate) struct Meter<'a> {
    rows: &'a dyn Rows,
    cost: Cell<usize>,
}

impl<'a> Meter<'a> {
    pub(crate) const fn new(rows: &'a dyn Rows) -> Self {
        Self { rows, cost: Cell::new(0) }
    }

    pub(crate) const fn cost(&self) -> usize {
        self.cost.get()
    }

    fn add_read_cost(&self, rows: usize, bytes: usize) {
        self.cost.set(self.cost.get() + SEEK_COST + rows + bytes / BYTES_A_ROW);
    }
}

impl Rows for Meter<'_> {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
        let value = self.rows.read(table, key)?;
        self.add_read_cost(0, value.as_ref().map_or(0, Vec::len));
        Ok(value)
    }

    fn scan(&self, table: TableId, from: &[u8], to: Bound<&[u8]>, limit: usize) -> Result<Vec<StoredRow>, RowError> {
        let found = self.rows.scan(table, from, to, limit)?;
        self.add_read_cost(found.len(), found.iter().map(|(key, value)| key.len() + value.len()).sum());
        Ok(found)
    }

    fn write(&mut self, _: TableId, _: &[u8], _: Vec<u8>) {
        unreachable!("a meter is never held mutably");
    }

    fn remove(&mut self, _: TableId, _: &[u8]) {
        unreachable!("a meter is never held mutably");
    }
}
