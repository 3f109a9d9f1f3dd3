//! Handles items that the disks erased under a permit which a restore has lost. No disk accepts them again, and no
//! archive may serve them. Until the disks have answered, any item from before the restore may be one of them.

use std::collections::BTreeSet;

use futures::future::join_all;
use strongroom_custody::{
    Actor, Command,
    item::{self, ITEMS},
    organisation::{
        erased::{ErasureEvidence, QuarantineErased},
        restore,
    },
    registers::{freeze, unanswered},
};
use strongroom_machine::StoredChunk;
use strongroom_shardstore::{GetError, ShardAddress, TransferProgress};
use strongroom_topology::{NodeState, Slot, moves, read};
use strongroom_types::{
    ItemId, NodeId, Reason, Refusal, Rule, ShardIndex, UploadEpoch, VolumeId, msg,
    rows::{RowError, Rows},
};

use crate::{Engine, chunk_address::ChunkAddress, gather::GET_SILENCE};

/// Why nobody knows yet whether an item was erased before a restore. None if the disks or people have said.
pub(crate) fn maybe_erased_refusal(rows: &dyn Rows, item: ItemId) -> Result<Option<Refusal>, RowError> {
    ITEMS.read(rows, &item)?.map_or(Ok(None), |row| unanswered::possible_erasure_refusal(rows, row.seq))
}

impl Engine {
    /// Asks the disks why a chunk is unreadable, and quarantines its item if they erased it. Returns the reason why it
    /// may have been erased, if that is not known. No copy may then take its place, and it is not lost either.
    pub(crate) async fn probe_and_quarantine_erased(&self, chunk: &StoredChunk) -> Result<Option<Refusal>, Refusal> {
        if let Some(refusal) = self.read_rows(|rows| maybe_erased_refusal(rows, chunk.item))? {
            return Ok(Some(refusal));
        }
        let slots = self.read_rows(|rows| {
            let (Some(item), Some(restore)) = (ITEMS.read(rows, &chunk.item)?, restore::last_restore(rows)?) else {
                return Ok(Vec::new());
            };
            let may_be_erased_unseen = item.seq < restore.seq && !item.was_erased_before_restore();
            if may_be_erased_unseen { moves::alive_slots(rows, &chunk.volume) } else { Ok(Vec::new()) }
        })?;
        let alive = (0..).map(ShardIndex).zip(&chunk.volume.slots).filter(|(_, slot)| slots.contains(slot));
        let asked: Vec<_> = alive.map(|(index, slot)| self.disk_has_tombstone(*slot, chunk.address(index))).collect();
        if !join_all(asked).await.contains(&true) {
            return Ok(None);
        }
        // The record would name the node that asks, so here one node's claim is not enough.
        if self.nodes_that_erased(chunk, slots).await?.len() >= 2 {
            let command = Command::from(QuarantineErased { items: vec![chunk.item], shown_by: ErasureEvidence::Disks });
            self.catalog.submit(Actor::Node(self.node), command.into(), None).await?;
            return self.catalog.read().await.map(|_| None);
        }
        // The shards have moved, perhaps to machines that the restored metadata does not know and that erased them.
        let is_frozen = self.read_rows(|rows| Ok(freeze::current_freeze(rows)?.is_some()))?;
        let message = msg!("item-moved-before-restore", item = chunk.item);
        let remedy = msg!("hint-adopt-or-resume");
        Ok(is_frozen.then(|| Refusal::new(Reason::WrongState, Rule::C4, message, remedy)))
    }

    /// Refuses an item that was quarantined as erased.
    pub(crate) fn refuse_if_erased(&self, id: ItemId) -> Result<(), Refusal> {
        let item = self.read_rows(|rows| ITEMS.read(rows, &id))?.filter(item::ItemRow::was_erased_before_restore);
        item.map_or(Ok(()), |item| item::refuse_quarantined(id, &item))
    }

    /// Refuses an item of which the disks have yet to say whether they erased it.
    pub(crate) fn refuse_if_maybe_erased(&self, id: ItemId) -> Result<(), Refusal> {
        self.read_rows(|rows| maybe_erased_refusal(rows, id))?.map_or(Ok(()), Err)
    }

    /// The nodes that have a tombstone of the chunk's item. Only disks that held the item have one.
    async fn nodes_that_erased(&self, chunk: &StoredChunk, mut slots: Vec<Slot>) -> Result<BTreeSet<NodeId>, Refusal> {
        // Only the erasure of the whole item covers this address.
        let address =
            ShardAddress { upload_epoch: UploadEpoch(u32::MAX), volume: VolumeId(0), ..chunk.address(ShardIndex(0)) };
        let found = self.nodes_with_tombstone(&slots, address).await;
        if found.len() >= 2 {
            return Ok(found);
        }
        // The lost history has released these places, so it may have erased the item on any other disk.
        slots.clear();
        for node in self.read_rows(read::nodes)?.iter().filter(|node| node.state != NodeState::Removed) {
            slots.extend(node.disks.iter().map(|disk| Slot { node: node.id, disk: disk.id }));
        }
        Ok(self.nodes_with_tombstone(&slots, address).await)
    }

    async fn nodes_with_tombstone(&self, slots: &[Slot], address: ShardAddress) -> BTreeSet<NodeId> {
        let asked: Vec<_> = slots.iter().map(|slot| self.disk_has_tombstone(*slot, address)).collect();
        join_all(asked).await.into_iter().zip(slots).filter(|(has, _)| *has).map(|(_, slot)| slot.node).collect()
    }

    async fn disk_has_tombstone(&self, slot: Slot, address: ShardAddress) -> bool {
        let Some(store) = self.shards.store_of_node(slot.node) else { return false };
        let transfer = TransferProgress::begin(self.priority);
        let got = transfer.run_with_idle_timeout(GET_SILENCE, store.fetch(slot.disk, &address, &transfer)).await;
        matches!(got, Some(Err(GetError::Erased { .. })))
    }
}
