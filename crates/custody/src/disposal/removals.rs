//! The table of removals, under the numbers that they share with batches.

use strongroom_types::{
    BatchId, RemovalId,
    rows::{RowError, Rows, Table},
};

use super::removal::row::RemovalRow;
use crate::base::cluster::newest_first_key;

/// Removals by number, newest first. They share the numbers of [`DISPOSALS`](crate::disposal::DISPOSALS): a number is of one or of the other.
pub const REMOVALS: Table<u64, RemovalRow> = Table::new(96, "removals");

/// The removal that has a number of the sequence that it shares with batches; none where a batch has it.
pub fn find_by_number(rows: &(impl Rows + ?Sized), number: BatchId) -> Result<Option<RemovalRow>, RowError> {
    REMOVALS.read(rows, &newest_first_key(number.0))
}

/// Under which number the parts of a removal are kept.
#[must_use]
pub const fn to_batch_id(id: RemovalId) -> BatchId {
    BatchId(id.0)
}

pub(crate) fn write_removal(rows: &mut dyn Rows, row: &RemovalRow) {
    REMOVALS.write(rows, &newest_first_key(row.id.0), row);
}
