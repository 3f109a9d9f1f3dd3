//! The sequence of numbers that batches and removals share. A number belongs to one or to the other, never to both.

use strongroom_types::{
    BatchId,
    rows::{RowError, Rows},
};

use super::{
    batches::{self, DISPOSALS},
    removals::{self, REMOVALS},
    row::ExecutionRow,
};
use crate::base::{
    record::{Fact, Value},
    step::Stop,
};

/// The execution of the series, batch or removal that has a number.
pub fn read_execution(rows: &dyn Rows, number: BatchId) -> Result<Option<Box<ExecutionRow>>, Stop> {
    Ok(match removals::find_by_number(rows, number)? {
        Some(row) => row.execution,
        None => batches::read_batch(rows, number)?.execution,
    })
}

/// The next number of the sequence that batches and removals share.
pub(crate) fn next_batch_or_removal_number(rows: &dyn Rows) -> Result<u64, RowError> {
    let batch = DISPOSALS.scan(rows, &(), None, 1)?.first().map_or(0, |(_, row)| row.id.0);
    let removal = REMOVALS.scan(rows, &(), None, 1)?.first().map_or(0, |(_, row)| row.id.0);
    crate::base::cluster::next_serial_number(rows, batch.max(removal))
}

/// The fact by which a record names the batch or the removal that has a number.
pub(super) fn batch_or_removal_fact(rows: &dyn Rows, number: BatchId) -> Result<(Fact, Value), RowError> {
    Ok(match removals::find_by_number(rows, number)? {
        Some(removal) => (Fact::Removal, removal.id.into()),
        None => (Fact::Batch, number.into()),
    })
}
