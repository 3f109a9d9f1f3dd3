//! The part of each disk and replica in an erasure. A part that ends is taken off what its execution waits for, in the same
//! entry.

use strongroom_types::{
    BatchId, DiskId, NodeId, RecordSeq, limits,
    rows::{Key, RowError, Rows, Table},
};

use super::row::{ErasureSite, LostSiteRow, SiteErasureRow};
use crate::{
    base::{step::Stop, stored_key},
    disposal::{ExecutionRow, batches, removals},
};

/// The part of each disk and replica in each batch.
pub const PARTS: Table<(BatchId, ErasureSite), SiteErasureRow> = Table::new(65, "disposal_parts");

/// Parts that are not done, by the order's record: an index over [`PARTS`].
pub const PARTS_PENDING: Table<(ErasureSite, RecordSeq), BatchId> = Table::new(66, "disposal_parts_pending");

/// Disks and replicas that were called lost.
pub const LOST: Table<ErasureSite, LostSiteRow> = Table::new(68, "lost_keepers");

/// Each keeper's part in a batch: disks by id, then replicas.
pub fn read_site_rows_page(
    rows: &(impl Rows + ?Sized),
    batch: BatchId,
    after: Option<ErasureSite>,
    limit: usize,
) -> Result<Vec<(ErasureSite, SiteErasureRow)>, RowError> {
    let after = after.map(|keeper| (batch, keeper).to_bytes());
    let stored = PARTS.scan(rows, &batch, after.as_deref(), limit)?;
    stored.into_iter().map(|(key, row)| Ok((parse_site_key(&key[8..])?, row))).collect()
}

/// All parts of a batch: one for each disk and replica.
pub fn read_all_site_rows(
    rows: &(impl Rows + ?Sized),
    batch: BatchId,
) -> Result<Vec<(ErasureSite, SiteErasureRow)>, RowError> {
    let mut all: Vec<(ErasureSite, SiteErasureRow)> = Vec::new();
    loop {
        let page = read_site_rows_page(rows, batch, all.last().map(|(keeper, _)| *keeper), limits::PAGE_ROWS_MAX)?;
        if page.is_empty() {
            return Ok(all);
        }
        all.extend(page);
    }
}

/// A keeper's open orders and their batches, oldest first.
pub fn pending_orders_of_site(
    rows: &(impl Rows + ?Sized),
    keeper: ErasureSite,
    limit: usize,
) -> Result<Vec<(RecordSeq, BatchId)>, RowError> {
    let stored = PARTS_PENDING.scan(rows, &keeper, None, limit)?;
    stored
        .into_iter()
        .map(|(key, batch)| Ok((RecordSeq(stored_key::parse_trailing_number(PARTS_PENDING.name, &key)?), batch)))
        .collect()
}

/// Writes what a keeper came to, and takes it off what its batch waits for where it was on it.
pub(super) fn mark_site_finished(
    rows: &mut dyn Rows,
    batch: BatchId,
    keeper: ErasureSite,
    part: &SiteErasureRow,
) -> Result<(), Stop> {
    PARTS.write(rows, &(batch, keeper), part);
    if let Some(mut row) = removals::find_by_number(rows, batch)? {
        if remove_site_from_pending(rows, keeper, row.execution.as_deref_mut())? {
            removals::write_removal(rows, &row);
        }
        return Ok(());
    }
    let mut row = batches::read_batch(rows, batch)?;
    if remove_site_from_pending(rows, keeper, row.execution.as_deref_mut())? {
        batches::write_batch(rows, &row);
    }
    Ok(())
}

/// Takes a keeper off what an execution waits for; whether it was on it.
fn remove_site_from_pending(
    rows: &mut dyn Rows,
    keeper: ErasureSite,
    execution: Option<&mut ExecutionRow>,
) -> Result<bool, RowError> {
    let Some(execution) = execution else { return Ok(false) };
    let waiting = (keeper, execution.step.seq);
    if PARTS_PENDING.read(rows, &waiting)?.is_none() {
        return Ok(false);
    }
    match keeper {
        ErasureSite::Disk(_) => execution.disks_pending -= 1,
        ErasureSite::Replica(_) => execution.replicas_pending -= 1,
    }
    PARTS_PENDING.remove(rows, &waiting);
    Ok(true)
}

/// The keeper that bytes are the key of.
pub(super) fn parse_site_key(key: &[u8]) -> Result<ErasureSite, RowError> {
    let corrupt = |detail: String| RowError::Corrupt { table: PARTS.name, detail };
    match key {
        [0, disk @ ..] => DiskId::try_from(disk).map(ErasureSite::Disk).map_err(|error| corrupt(error.to_string())),
        [1, ..] => Ok(ErasureSite::Replica(NodeId(stored_key::parse_trailing_number(PARTS.name, key)?))),
        _ => Err(corrupt("a key that names no disk and no replica".to_owned())),
    }
}
