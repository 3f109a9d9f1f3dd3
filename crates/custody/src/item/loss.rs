//! Items whose bytes are gone 灭失: which chunks have too few shards left, and whether two people have written that off.
//!
//! A loss is a mark. It erases nothing and changes no retention, and it goes when the item can be read again. The rules are
//! in [`crate::loss`].

use std::collections::BTreeSet;

use strongroom_types::{
    ChunkIndex, ItemId, RecordSeq, UnixMillis, limits,
    rows::{RowError, Rows, Table},
};

use crate::{base::step::RoleStepRow, item::ITEMS};

/// Sealed items with chunks that cannot be read.
pub const LOSSES: Table<ItemId, LossRow> = Table::new(111, "losses");
/// Those of [`LOSSES`] that are not written off.
pub const OPEN_LOSSES: Table<ItemId, ItemId> = Table::new(112, "open_losses");
/// The newest upload that repeats an item, as the item and the upload, until that upload expires.
pub const COPIES: Table<ItemId, (ItemId, ItemId)> = Table::new(113, "item_copies");
/// Items that were lost, with the record that found them readable again.
pub const RECOVERED: Table<ItemId, RecordSeq> = Table::new(114, "recovered_items");

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct LossRow {
    #[n(0)]
    pub item: ItemId,
    /// The chunks that cannot be read; never empty.
    #[n(1)]
    pub chunks: ChunkRanges,
    #[n(2)]
    pub found_at: UnixMillis,
    /// The record of the loss.
    #[n(3)]
    pub seq: RecordSeq,
    /// Signatures under the write-off: none, the first office's, or both.
    #[n(4)]
    pub signatures: Vec<RoleStepRow>,
    /// The reason that the first office gave.
    #[n(5)]
    pub reason: String,
}

impl LossRow {
    #[must_use]
    pub const fn is_written_off(&self) -> bool {
        self.signatures.len() == 2
    }
}

/// A set of chunks of one item, as ranges from a first chunk to the one behind the last.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
#[cbor(transparent)]
pub struct ChunkRanges(#[n(0)] Vec<(u64, u64)>);

impl ChunkRanges {
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    #[must_use]
    pub fn contains(&self, chunk: ChunkIndex) -> bool {
        self.0.iter().any(|(first, end)| (*first..*end).contains(&chunk.0))
    }

    /// Those that an original of this size has. The work is bounded by that size, whatever ranges a command names.
    #[must_use]
    pub fn chunks_within_size(&self, size_bytes: u64) -> BTreeSet<ChunkIndex> {
        let count = size_bytes.div_ceil(limits::CHUNK_BYTES as u64);
        let mut next = 0;
        let mut found = BTreeSet::new();
        for (first, end) in &self.0 {
            found.extend((next.max(*first)..count.min(*end)).map(ChunkIndex));
            next = next.max(*end);
        }
        found
    }

    /// Their bytes in an original of this size, as offsets from a first byte to the one behind the last.
    pub fn byte_ranges(&self, size_bytes: u64) -> impl Iterator<Item = (u64, u64)> {
        let offset = move |chunk: u64| chunk.saturating_mul(limits::CHUNK_BYTES as u64).min(size_bytes);
        self.0.iter().map(move |(first, end)| (offset(*first), offset(*end)))
    }

    /// How many bytes they are of an original of this size.
    #[must_use]
    pub fn byte_count(&self, size_bytes: u64) -> u64 {
        self.byte_ranges(size_bytes).map(|(first, end)| end.saturating_sub(first)).sum()
    }
}

impl FromIterator<ChunkIndex> for ChunkRanges {
    fn from_iter<I: IntoIterator<Item = ChunkIndex>>(chunks: I) -> Self {
        let mut ranges = Vec::<(u64, u64)>::new();
        for ChunkIndex(chunk) in BTreeSet::from_iter(chunks) {
            match ranges.last_mut() {
                Some((_, end)) if *end == chunk => *end += 1,
                Some(_) | None => ranges.push((chunk, chunk.saturating_add(1))),
            }
        }
        Self(ranges)
    }
}

/// Whether a chunk is marked as lost.
pub fn is_chunk_lost(rows: &(impl Rows + ?Sized), item: ItemId, chunk: ChunkIndex) -> Result<bool, RowError> {
    Ok(LOSSES.read(rows, &item)?.is_some_and(|row| row.chunks.contains(chunk)))
}

/// An item's loss as people are told of it. Bytes that were erased before a restore are no loss of evidence.
pub fn loss_unless_explained_by_erasure(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<Option<LossRow>, RowError> {
    let Some(row) = LOSSES.read(rows, &id)? else { return Ok(None) };
    let is_erased = ITEMS.read(rows, &id)?.is_some_and(|item| item.was_erased_before_restore());
    Ok((!is_erased).then_some(row))
}

/// Up to `limit` items whose loss is not written off.
pub fn list_not_written_off(rows: &(impl Rows + ?Sized), limit: usize) -> Result<Vec<ItemId>, RowError> {
    let mut items = Vec::new();
    let mut after = None::<Vec<u8>>;
    while items.len() < limit {
        let page = OPEN_LOSSES.scan(rows, &(), after.as_deref(), limits::PAGE_ROWS_MAX.min(limit - items.len()))?;
        let Some((last, _)) = page.last() else { break };
        after = Some(last.clone());
        for (_, item) in page {
            items.extend(loss_unless_explained_by_erasure(rows, item)?.map(|row| row.item));
        }
    }
    Ok(items)
}

pub(crate) fn write(rows: &mut dyn Rows, row: &LossRow) {
    LOSSES.write(rows, &row.item, row);
    if row.is_written_off() {
        OPEN_LOSSES.remove(rows, &row.item);
    } else {
        OPEN_LOSSES.write(rows, &row.item, &row.item);
    }
}

/// Takes the mark off an item, if it has one.
pub(crate) fn remove(rows: &mut dyn Rows, item: ItemId) -> Result<(), RowError> {
    if LOSSES.read(rows, &item)?.is_some() {
        LOSSES.remove(rows, &item);
        OPEN_LOSSES.remove(rows, &item);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const CHUNK: u64 = limits::CHUNK_BYTES as u64;

    #[test]
    fn chunks_join_into_ranges_and_the_last_one_may_be_short() {
        let chunks: ChunkRanges = [4, 0, 1, 4].map(ChunkIndex).into_iter().collect();
        assert_eq!(chunks, ChunkRanges(vec![(0, 2), (4, 5)]));
        assert_eq!(chunks.byte_count(4 * CHUNK + 7), 2 * CHUNK + 7);
    }

    #[test]
    fn absurd_ranges_are_cut_to_the_original() {
        let absurd = ChunkRanges(vec![(1, u64::MAX), (0, u64::MAX), (9, 2)]);
        assert_eq!(absurd.chunks_within_size(3 * CHUNK), [1, 2].map(ChunkIndex).into());
    }
}
