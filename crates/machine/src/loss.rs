//! Decides when a volume with lost slots may be abandoned.

use strongroom_custody::{
    ingest::upload,
    item::{
        ITEMS,
        loss::{self, LOSSES},
        manifest,
    },
    organisation::orphans::ORPHAN_SLOTS,
};
use strongroom_topology::{moves, read};
use strongroom_types::{
    VolumeId,
    rows::{RowError, Rows},
};

use crate::StoredChunk;

/// Whether a volume with a lost slot may be abandoned. Every sealed chunk in it must be written off or erased, and the
/// volume must either hold such a chunk or be unreadable anyway.
pub fn may_abandon_volume(rows: &dyn Rows, id: VolumeId) -> Result<bool, RowError> {
    let Some(volume) = read::volume(rows, id)? else { return Ok(false) };
    let alive = moves::alive_slots(rows, &volume)?.len();
    let is_unreadable = alive < volume.scheme.data_shards();
    let mut has_loss = false;
    let mut after = None;
    while let Some(item) = manifest::items_in_volume(rows, id, after, 1)?.pop() {
        after = Some(item);
        let is_given_up = match LOSSES.read(rows, &item)? {
            Some(row) => {
                has_loss = true;
                let chunks = StoredChunk::load_all_in_volume(rows, &volume, item)?;
                let needs_no_write_off = loss::loss_unless_explained_by_erasure(rows, item)?.is_none();
                (row.is_written_off() || needs_no_write_off)
                    && chunks.iter().all(|chunk| row.chunks.contains(chunk.index))
            }
            None if ITEMS.read(rows, &item)?.is_some() => false,
            // An open upload is checked at its seal.
            None => is_unreadable || upload::committed_size_bytes(rows, item)?.is_none(),
        };
        if !is_given_up {
            return Ok(false);
        }
    }
    let awaits_adoption = !ORPHAN_SLOTS.scan(rows, &id, None, 1)?.is_empty();
    Ok(alive < volume.slots.len() && (has_loss || is_unreadable) && !awaits_adoption)
}
