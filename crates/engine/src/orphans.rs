//! Scans a disk after a restore for shards that are newer than the metadata. It reads the disk's index, and changes
//! nothing on the disk. People decide what becomes of the shards (`custody::organisation::orphans`).

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{
    Actor, Command,
    item::manifest,
    organisation::orphans::{self, NoteOrphans, ORPHANS_MAX},
};
use strongroom_machine::{StoredChunk, error::internal_refusal};
use strongroom_shardstore::{DiskKeeper, GetError, ShardAddress, TransferProgress};
use strongroom_topology::{moves, read};
use strongroom_types::{
    Cite, DiskId, ItemId, Message, OrphanSlot, Refusal, argument, limits, msg,
    rows::{RowError, Rows},
};

use crate::{chunk_address::ChunkAddress, system::Engine};

/// The items and slots on a disk that the metadata does not expect there.
#[derive(Default)]
struct Found {
    items: BTreeSet<ItemId>,
    /// With the number of shards of each item.
    slots: BTreeMap<OrphanSlot, BTreeMap<ItemId, usize>>,
}

impl Engine {
    /// Scans a disk of this node if a scan is due, and commits the findings. After an error the next call starts over.
    pub async fn scan_and_report_orphans(&self, keeper: &dyn DiskKeeper, disk: DiskId) -> Result<(), Refusal> {
        if !orphans::is_disk_search_due(&*self.catalog.read_here()?, self.node, disk).map_err(internal_refusal)? {
            return Ok(());
        }
        let mut found = Found::default();
        let mut after = None;
        loop {
            let page = keeper.list(disk, after, limits::PAGE_ROWS_MAX).await;
            let page = page.map_err(|error| {
                Refusal::new(error.reason(), Cite::NONE, argument!(error), msg!("hint-inspect-disk"))
            })?;
            let Some(last) = page.last() else { break };
            after = Some(last.address);
            let rows = self.catalog.read().await?;
            for shard in page {
                let ShardAddress { item, volume, placement_epoch: epoch, slot, .. } = shard.address;
                let place = OrphanSlot { volume, slot, epoch, node: self.node, disk };
                found.add_if_orphaned(&*rows, item, place).map_err(internal_refusal)?;
            }
        }
        let mut slots = Vec::new();
        for (slot, held) in found.slots {
            if self.has_orphan_slot_all_shards(slot, &held).await? {
                slots.push(slot);
            }
        }
        let mut items = Vec::from_iter(found.items);
        loop {
            let some_slots = slots.split_off(slots.len().saturating_sub(ORPHANS_MAX));
            let some_items = items.split_off(items.len().saturating_sub(ORPHANS_MAX));
            let is_last = slots.is_empty() && items.is_empty();
            let note = NoteOrphans { disk, slots: some_slots, items: some_items, is_last };
            self.catalog.submit(Actor::Node(self.node), Command::from(note).into(), None).await?;
            if is_last {
                return self.catalog.read().await.map(drop);
            }
        }
    }

    /// Whether the orphaned slot has every shard that the place named by the volume can serve. False if its move was
    /// unfinished. An item that was disposed of after the restored state does not make it false. A named place that does
    /// not answer is an error, so that the search waits for it, unless it is lost.
    async fn has_orphan_slot_all_shards(
        &self,
        slot: OrphanSlot,
        held: &BTreeMap<ItemId, usize>,
    ) -> Result<bool, Refusal> {
        let mut after = None;
        loop {
            let next = next_item_with_chunks(&*self.catalog.read_here()?, slot, after).map_err(internal_refusal)?;
            let Some((item, chunks)) = next else { return Ok(true) };
            after = Some(item);
            if held.get(&item).copied().unwrap_or(0) < chunks.len() {
                let Some(named) = chunks[0].volume.slots.get(usize::from(slot.slot.0)) else { return Ok(false) };
                let address = chunks[0].address(slot.slot);
                match self
                    .fetch_shard_from(&chunks[0], (*named, &address), &TransferProgress::begin(self.priority))
                    .await
                {
                    Ok(_) => return Ok(false),
                    Err(GetError::NotFound { .. } | GetError::Erased { .. } | GetError::Corrupt { .. }) => {}
                    Err(_) if !self.read_rows(|rows| moves::alive_slots(rows, &chunks[0].volume))?.contains(named) => {
                        return Ok(true);
                    }
                    Err(error) => {
                        return Err(Refusal::new(
                            error.reason(),
                            Cite::NONE,
                            Message::english_prose(error),
                            msg!("hint-inspect-disk"),
                        ));
                    }
                }
            }
        }
    }
}

impl Found {
    fn add_if_orphaned(&mut self, rows: &dyn Rows, item: ItemId, place: OrphanSlot) -> Result<(), RowError> {
        if !orphans::is_item_known(rows, item)? {
            self.items.insert(item);
        } else if read::volume(rows, place.volume)?
            .is_some_and(|volume| place.epoch > volume.slot_placement_epoch(place.slot))
        {
            *self.slots.entry(place).or_default().entry(item).or_default() += 1;
        }
        Ok(())
    }
}

/// The next item of a slot's volume, with its chunks there.
fn next_item_with_chunks(
    rows: &dyn Rows,
    slot: OrphanSlot,
    after: Option<ItemId>,
) -> Result<Option<(ItemId, Vec<StoredChunk>)>, RowError> {
    let item = manifest::items_in_volume(rows, slot.volume, after, 1)?.pop();
    let (Some(item), Some(volume)) = (item, read::volume(rows, slot.volume)?) else { return Ok(None) };
    Ok(Some((item, StoredChunk::load_all_in_volume(rows, &volume, item)?)))
}
