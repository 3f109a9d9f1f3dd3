//! Where each item is in each archive, and which items wait.
//!
//! No rule has to remember these tables: [`crate::apply()`] sees which items a command seals, loses or takes out, and `follow`
//! brings them in line.

use std::collections::{BTreeMap, BTreeSet};

use minicbor::{Decode, Encode};
use strongroom_types::{
    ItemId, RecordSeq, UnixMillis, limits,
    rows::{Key, RowError, Rows, Table, TableId},
};

use super::{ArchiveRegister, ArchiveRow, CopyCounts, PendingKeyErasure};
use crate::{
    item::{ITEMS, index::IndexCoverage, loss::LOSSES},
    keeping::standing::{self, AllowedReaders, ItemStatus},
    registers::decision::Decision,
};

/// Keys begin with the id of the archive, as in the tables below.
pub const COPIES: Table<(RecordSeq, ItemId), CopyRow> = Table::new(161, "archive_copies");
/// Items whose chunks are not all in packs, by their numbers.
pub const QUEUE: Table<(RecordSeq, u64), ItemId> = Table::new(162, "archive_queue");
/// Items whose chunks are, by group and number.
pub const GROUPED: Table<(RecordSeq, u64, u64), ItemId> = Table::new(163, "archive_grouped");
/// Each group's number, and how often its items have changed.
pub const GROUPS: Table<(RecordSeq, u64), (u64, u64)> = Table::new(164, "archive_groups");
pub const PACKS: Table<(RecordSeq, PackId), PackRow> = Table::new(165, "archive_packs");

/// Items of so many consecutive numbers share one index in the archive.
pub const GROUP_ITEMS: u64 = 1000;
/// Erasures that are told apart.
const ERASURES_MAX: usize = 128;

/// The day on which a pack was written, since 1970, and a random number.
pub type PackId = (u64, u64);

/// An item in one archive.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CopyRow {
    #[n(0)]
    pub number: u64,
    /// When it was queued.
    #[n(1)]
    pub since: UnixMillis,
    #[n(2)]
    pub size_bytes: u64,
    /// Its chunks from the first on, without gaps.
    #[n(3)]
    pub extents: Vec<PackExtent>,
    #[n(4)]
    pub state: CopyState,
    /// Of a copy that was found damaged. They stay locked and readable until the next is complete: they may be all there is.
    #[n(5)]
    pub suspect: Vec<PackExtent>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum CopyState {
    #[n(0)]
    Queued,
    /// It was lost before it had a good copy.
    #[n(1)]
    Lost,
    /// With the number of the copy.
    #[n(2)]
    Copied(#[n(0)] u64),
    /// It is a state secret, so no more of it leaves the cluster.
    #[n(3)]
    Withheld,
}

/// Consecutive chunks in a pack, each followed by its tag.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PackExtent {
    #[n(0)]
    pub pack: PackId,
    #[n(1)]
    pub offset_bytes: u64,
    #[n(2)]
    pub first: u64,
    #[n(3)]
    pub chunks: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PackRow {
    #[n(0)]
    pub id: PackId,
    /// Of the object in a bucket; empty in a folder.
    #[n(1)]
    pub version: String,
    #[n(2)]
    pub locked_until: UnixMillis,
    /// Those that still need it. A pack without any is deleted when its lock ends.
    #[n(3)]
    pub items: Vec<ItemId>,
}

impl CopyRow {
    /// How many of its chunks are in packs.
    #[must_use]
    pub fn packed_chunk_count(&self) -> u64 {
        self.extents.last().map_or(0, |last| last.first + last.chunks)
    }

    /// Every place of a chunk, the suspect ones last.
    pub fn extents_of_chunk(&self, chunk: u64) -> impl Iterator<Item = &PackExtent> {
        self.extents
            .iter()
            .chain(&self.suspect)
            .filter(move |extent| (extent.first..extent.first + extent.chunks).contains(&chunk))
    }

    pub(super) const fn total_chunk_count(&self) -> u64 {
        self.size_bytes.div_ceil(limits::CHUNK_BYTES as u64)
    }

    /// Whether its copy was found missing or changed and is not replaced yet, or it was lost before it had one.
    #[must_use]
    pub fn is_lost_or_damaged(&self) -> bool {
        self.state == CopyState::Lost || !self.suspect.is_empty()
    }

    /// Whether a head holds its key.
    #[must_use]
    pub fn is_archived(&self, archive: &ArchiveRow) -> bool {
        matches!((self.state, archive.head), (CopyState::Copied(copy), Some(head)) if copy <= head.last_copy)
    }
}

impl CopyCounts {
    fn add_or_subtract_copy(&mut self, row: &CopyRow, sign: i64) {
        let bytes = sign * i64::try_from(row.size_bytes).unwrap_or_default();
        let add = |count: &mut u64, more: i64| *count = count.saturating_add_signed(more);
        match row.state {
            CopyState::Queued => {
                add(&mut self.queued, sign);
                add(&mut self.queued_bytes, bytes);
            }
            CopyState::Copied(_) => {
                add(&mut self.copied, sign);
                add(&mut self.copied_bytes, bytes);
            }
            CopyState::Lost => add(&mut self.lost, sign),
            CopyState::Withheld => add(&mut self.withheld, sign),
        }
    }
}

/// The names of the archives that have all chunks of an item, or had them: what was missing once may be back.
pub fn archives_with_all_chunks(rows: &dyn Rows, item: ItemId) -> Result<Vec<String>, RowError> {
    let mut names = Vec::new();
    for archive in ArchiveRegister::read(rows)?.archives {
        let copy = COPIES.read(rows, &(archive.id, item))?;
        // Chunks are copied in order.
        names.extend(
            copy.filter(|copy| copy.extents_of_chunk(copy.total_chunk_count().saturating_sub(1)).next().is_some())
                .map(|_| archive.name),
        );
    }
    Ok(names)
}

/// The names of the archives in which the copy of an item was found missing or changed.
pub fn archives_with_damaged_copy(rows: &dyn Rows, item: ItemId) -> Result<Vec<String>, RowError> {
    let mut names = Vec::new();
    for archive in ArchiveRegister::read(rows)?.archives {
        let copy = COPIES.read(rows, &(archive.id, item))?;
        names.extend(copy.filter(|copy| !copy.suspect.is_empty()).map(|_| archive.name));
    }
    Ok(names)
}

/// The items whose standing a command may have changed.
pub(crate) fn changed_items(changes: &BTreeMap<(TableId, Vec<u8>), Option<Vec<u8>>>) -> BTreeSet<ItemId> {
    let of_items = changes.keys().filter(|(table, _)| [ITEMS.id, LOSSES.id].contains(table));
    of_items.filter_map(|(_, key)| ItemId::try_from(key.as_slice()).ok()).collect()
}

/// Done after the changes of a command are written. `seq` is its first record.
pub(crate) fn update_archives_after_command(
    rows: &mut dyn Rows,
    items: &BTreeSet<ItemId>,
    (seq, wall): (RecordSeq, UnixMillis),
) -> Result<(), RowError> {
    let mut register = if items.is_empty() { ArchiveRegister::default() } else { ArchiveRegister::read(rows)? };
    if register.archives.is_empty() {
        return Ok(());
    }
    for archive in &mut register.archives {
        let mut is_any_gone = false;
        for item in items {
            is_any_gone |= !update_item_rows(rows, archive, *item, wall)?;
        }
        // Its metadata holds the key of every item, copied or not.
        if is_any_gone {
            let beyond_ms = archive.settings.bucket_retention_ms.map_or(0, |ms| ms - archive.settings.key_lock_ms);
            let until = archive.head.map_or(wall, |head| head.locked_until.plus_ms(beyond_ms));
            match archive.erasures.get_mut(ERASURES_MAX - 1) {
                Some(newest) => newest.last = seq,
                None => archive.erasures.push(PendingKeyErasure { first: seq, last: seq, until }),
            }
        }
    }
    register.write(rows);
    Ok(())
}

/// Queues the next page of the items from before each archive, and sweeps a page of a removed one. Every tick does.
pub(crate) fn backfill_and_sweep_next_page(decision: &mut Decision<'_>) -> Result<(), RowError> {
    let rows = &mut *decision.rows;
    let wall = decision.wall;
    let mut register = ArchiveRegister::read(rows)?;
    if register.removed.is_empty() && register.archives.iter().all(ArchiveRow::is_backfill_complete) {
        return Ok(());
    }
    for archive in register.archives.iter_mut().filter(|archive| !archive.is_backfill_complete()) {
        let after = match &archive.listed {
            Some(IndexCoverage::Through(key)) => Some(key.as_slice()),
            Some(IndexCoverage::All) | None => None,
        };
        let page = ITEMS.scan(rows, &(), after, limits::PAGE_ROWS_MAX)?;
        let last = page.get(limits::PAGE_ROWS_MAX - 1);
        archive.listed = Some(last.map_or(IndexCoverage::All, |(key, _)| IndexCoverage::Through(key.clone().into())));
        for item in page.iter().filter_map(|(key, _)| ItemId::try_from(key.as_slice()).ok()) {
            update_item_rows(rows, archive, item, wall)?;
        }
    }
    if let Some(id) = register.removed.last().copied() {
        let from = id.to_bytes();
        let to = RecordSeq(id.0 + 1).to_bytes();
        let mut swept = 0;
        for table in [COPIES.id, QUEUE.id, GROUPED.id, GROUPS.id, PACKS.id] {
            for (key, _) in rows.scan(table, &from, std::ops::Bound::Excluded(&to), limits::PAGE_ROWS_MAX)? {
                rows.remove(table, &key);
                swept += 1;
            }
        }
        register.removed.pop_if(|_| swept == 0);
    }
    register.write(rows);
    Ok(())
}

/// Gives an item the rows that it should have. Answers whether it exists.
fn update_item_rows(
    rows: &mut dyn Rows,
    archive: &mut ArchiveRow,
    id: ItemId,
    wall: UnixMillis,
) -> Result<bool, RowError> {
    let known = COPIES.read(rows, &(archive.id, id))?;
    let Some(item) = ITEMS.read(rows, &id)? else {
        write_or_remove_copy(rows, archive, id, None, wall)?;
        return Ok(false);
    };
    let row = known.unwrap_or_else(|| {
        archive.counts.last_number += 1;
        let number = archive.counts.last_number;
        let size_bytes = item.original.size_bytes;
        CopyRow { number, since: wall, size_bytes, extents: Vec::new(), state: CopyState::Queued, suspect: Vec::new() }
    });
    write_or_remove_copy(rows, archive, id, Some(row), wall)?;
    Ok(true)
}

/// Writes or removes the row of an item, with the state that follows from its extents, and everything that is derived from it.
pub(super) fn write_or_remove_copy(
    rows: &mut dyn Rows,
    archive: &mut ArchiveRow,
    item: ItemId,
    mut new: Option<CopyRow>,
    wall: UnixMillis,
) -> Result<(), RowError> {
    let id = archive.id;
    let old = COPIES.read(rows, &(archive.id, item))?;
    if archive.waiting_count() == 0 {
        archive.waiting_since = wall;
    }
    if let Some(row) = &mut new {
        row.state = match row.state {
            _ if row.packed_chunk_count() < row.total_chunk_count() => state_of_incomplete_copy(rows, item)?,
            CopyState::Copied(copy) => CopyState::Copied(copy),
            CopyState::Queued | CopyState::Lost | CopyState::Withheld => {
                archive.counts.last_copy += 1;
                row.suspect.clear();
                CopyState::Copied(archive.counts.last_copy)
            }
        };
    }
    if old == new {
        return Ok(());
    }
    if let Some(old) = &old {
        archive.counts.add_or_subtract_copy(old, -1);
        QUEUE.remove(rows, &(id, old.number));
        update_group_membership(rows, id, old, None)?;
        let is_left = |extent: &&PackExtent| {
            new.as_ref().is_none_or(|new| !new.extents.contains(extent) && !new.suspect.contains(extent))
        };
        for extent in old.extents.iter().chain(&old.suspect).filter(is_left) {
            let Some(mut pack) = PACKS.read(rows, &(id, extent.pack))? else { continue };
            pack.items.retain(|other| *other != item);
            PACKS.write(rows, &(id, pack.id), &pack);
        }
    }
    let Some(new) = new else {
        COPIES.remove(rows, &(id, item));
        return Ok(());
    };
    archive.counts.add_or_subtract_copy(&new, 1);
    if new.state == CopyState::Queued {
        QUEUE.write(rows, &(id, new.number), &item);
    }
    COPIES.write(rows, &(id, item), &new);
    update_group_membership(rows, id, &new, Some(item))
}

/// The fate of an item whose chunks are not all in packs.
fn state_of_incomplete_copy(rows: &dyn Rows, item: ItemId) -> Result<CopyState, RowError> {
    Ok(match standing::item_status(rows, item)? {
        Some(ItemStatus::Lost(_)) => CopyState::Lost,
        Some(ItemStatus::Stored(AllowedReaders::Secret(_))) => CopyState::Withheld,
        Some(ItemStatus::Stored(AllowedReaders::Restricted | AllowedReaders::None)) => CopyState::Queued,
        // `align` takes its row away.
        Some(ItemStatus::Removed(_) | ItemStatus::Disposed(_)) | None => CopyState::Queued,
    })
}

/// Puts a complete copy into its group, or takes it out.
fn update_group_membership(
    rows: &mut dyn Rows,
    archive: RecordSeq,
    row: &CopyRow,
    item: Option<ItemId>,
) -> Result<(), RowError> {
    let (CopyState::Copied(_), group) = (row.state, row.number / GROUP_ITEMS) else { return Ok(()) };
    match item {
        Some(item) => GROUPED.write(rows, &(archive, group, row.number), &item),
        None => GROUPED.remove(rows, &(archive, group, row.number)),
    }
    let changes = GROUPS.read(rows, &(archive, group))?.map_or(0, |(_, changes)| changes);
    GROUPS.write(rows, &(archive, group), &(group, changes + 1));
    Ok(())
}
