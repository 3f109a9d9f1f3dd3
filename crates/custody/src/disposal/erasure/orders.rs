//! The tables of orders to erase, and of how far each disk has followed them.

use strongroom_types::{
    DiskId, RecordSeq,
    rows::{Key, RowError, Rows, Table},
};

use super::row::EraseOrderRow;
use crate::base::stored_key;

/// Orders to every disk, by their record.
pub const ERASE_ORDERS: Table<RecordSeq, EraseOrderRow> = Table::new(63, "erase_orders");

/// The last order that each disk has followed.
pub const DISK_PROGRESS: Table<DiskId, RecordSeq> = Table::new(64, "disk_progress");

/// Orders after `after`, in order.
pub fn orders_after(
    rows: &(impl Rows + ?Sized),
    after: Option<RecordSeq>,
    limit: usize,
) -> Result<Vec<(RecordSeq, EraseOrderRow)>, RowError> {
    let after = after.map(|seq| seq.to_bytes());
    let stored = ERASE_ORDERS.scan(rows, &(), after.as_deref(), limit)?;
    stored
        .into_iter()
        .map(|(key, row)| Ok((RecordSeq(stored_key::parse_trailing_number(ERASE_ORDERS.name, &key)?), row)))
        .collect()
}

/// The last order that a disk has followed.
pub fn last_order_completed_by_disk(rows: &(impl Rows + ?Sized), disk: DiskId) -> Result<Option<RecordSeq>, RowError> {
    DISK_PROGRESS.read(rows, &disk)
}
