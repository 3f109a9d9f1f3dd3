//! The tables of batches and their items. An item is in one open batch or removal at most.

use strongroom_types::{
    BatchId, ItemId, Refusal, Rule, limits, msg,
    rows::{RowError, Rows, Table},
};

use super::{
    removals,
    row::{BatchItemRow, BatchRow},
};
use crate::base::{cluster::newest_first_key, step::Stop, stored_key};

/// Batches of disposal by number, newest first.
pub const DISPOSALS: Table<u64, BatchRow> = Table::new(60, "disposals");

/// The items of each batch.
pub const DISPOSAL_ITEMS: Table<(BatchId, ItemId), BatchItemRow> = Table::new(61, "disposal_items");

/// The pending batch or removal that lists an item. This keeps an item from being in two at once.
pub const DISPOSAL_BY_ITEM: Table<ItemId, BatchId> = Table::new(67, "disposal_by_item");

/// Refuses an item that is in a batch or a removal that is not decided yet.
pub(crate) fn refuse_if_in_open_batch(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<(), Stop> {
    let Some(batch) = DISPOSAL_BY_ITEM.read(rows, &id)? else { return Ok(()) };
    let (what, verb) = match removals::find_by_number(rows, batch)? {
        Some(removal) => {
            (msg!("the-removal", removal = removal.id), msg!("to-withdraw-removal-command", removal = removal.id))
        }
        None => (msg!("the-batch", batch), msg!("to-withdraw-batch-command", batch)),
    };
    refuse!(
        InDisposal,
        Rule::C4,
        msg!("item-already-in-disposal", item = id, disposal = what),
        msg!("hint-withdraw-disposal-first", command = verb)
    )
}

/// The batch of this number.
pub fn read_batch(rows: &(impl Rows + ?Sized), id: BatchId) -> Result<BatchRow, Stop> {
    DISPOSALS
        .read(rows, &newest_first_key(id.0))?
        .ok_or_else(|| Refusal::not_found(msg!("the-disposal", batch = id)).into())
}

/// The items of a batch, ordered by id.
pub fn batch_items(rows: &(impl Rows + ?Sized), id: BatchId) -> Result<Vec<(ItemId, BatchItemRow)>, RowError> {
    let stored = DISPOSAL_ITEMS.scan(rows, &id, None, limits::DISPOSAL_ITEMS_MAX)?;
    stored
        .into_iter()
        .map(|(key, row)| Ok((stored_key::parse_trailing_item_id(DISPOSAL_ITEMS.name, &key)?, row)))
        .collect()
}

pub(crate) fn write_batch(rows: &mut dyn Rows, row: &BatchRow) {
    DISPOSALS.write(rows, &newest_first_key(row.id.0), row);
}

/// How many batches of an executed or withdrawn series the cluster has not taken yet.
#[must_use]
pub fn waiting_batch_count(row: &BatchRow) -> usize {
    match &row.list {
        Some(list) if !row.is_open() => list.batches.len().saturating_sub(list.taken as usize),
        Some(_) | None => 0,
    }
}
