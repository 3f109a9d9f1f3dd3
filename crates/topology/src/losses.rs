//! Losses that a volume does not survive: its chunks leave the repair queue, the volume is abandoned, or a lost node's
//! disk goes to another node.
//!
//! An abandoned volume keeps its row and its shards. It only stops counting: no slot of it moves, no disk is kept for it,
//! and it is no risk. It counts again as soon as anything in it can be read.

use strongroom_types::{
    ChunkIndex, Cite, DiskId, ItemId, NodeId, Reason, Refusal, Rule, VolumeId, msg,
    rows::{RowError, Rows},
};

use crate::{
    DISKS_PER_NODE_MAX,
    command::Event,
    faults,
    moves::{self, Availability},
    outcome::{Outcome, done_with_events},
    read,
    row::{
        ABANDONED, DISK_USE, MOVES, NODES, NodeOrDisk, NodeState, OLD_PLACES, REMOVED_DISKS, Slot, UNREACHABLE,
        UnreachableRow, VOLUMES, VolumeRow,
    },
    volumes,
};

pub fn is_abandoned(rows: &dyn Rows, volume: VolumeId) -> Result<bool, RowError> {
    Ok(ABANDONED.read(rows, &volume)?.is_some())
}

pub fn abandoned_volumes(rows: &dyn Rows) -> Result<Vec<VolumeId>, RowError> {
    read::all_rows(&ABANDONED, rows, &())
}

/// Whether any volume is abandoned.
pub fn has_abandoned_volumes(rows: &dyn Rows) -> Result<bool, RowError> {
    Ok(!ABANDONED.scan(rows, &(), None, 1)?.is_empty())
}

/// Closed volumes with a lost slot that are not abandoned, each with whether too few slots are left to read it.
pub fn volumes_with_lost_slots(rows: &dyn Rows) -> Result<Vec<(VolumeRow, bool)>, RowError> {
    let standing = Availability::read(rows)?;
    let mut found = Vec::new();
    read::for_each_unabandoned_volume(rows, |volume| {
        let alive = volume.slots.iter().filter(|slot| standing.is_slot_alive(slot)).count();
        if !volume.is_open() && alive < volume.slots.len() {
            let is_unreadable = alive < volume.scheme.data_shards();
            found.push((volume, is_unreadable));
        }
        Ok(())
    })?;
    Ok(found)
}

/// Takes the shards of lost chunks out of the repair queue, where they would keep others out.
pub(crate) fn dequeue_lost_chunk_repairs(
    rows: &mut dyn Rows,
    volume: VolumeId,
    item: ItemId,
    chunks: &[ChunkIndex],
) -> Outcome {
    let volume = volumes::require_volume(rows, volume)?;
    for chunk in chunks {
        faults::dequeue_chunk_repairs(rows, &volume, item, *chunk)?;
    }
    done_with_events(Vec::new())
}

/// The caller has checked that the volume holds nothing that can be kept. No place of it is released.
pub(crate) fn abandon_volume(rows: &mut dyn Rows, id: VolumeId) -> Outcome {
    let volume = volumes::require_volume(rows, id)?;
    if volume.is_open() {
        let message = msg!("volume-still-open", volume = id);
        return Err(Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-close-volume-before-move")).into());
    }
    if is_abandoned(rows, id)? {
        return done_with_events(Vec::new());
    }
    match MOVES.read(rows, &id)? {
        // Its old place may return with shards that the new one lacks.
        Some(row) if row.moved => moves::end_move_keeping_old_place(rows, &row),
        Some(row) => {
            MOVES.remove(rows, &id);
            // The epoch is used up with what was copied.
            VOLUMES.write(rows, &id, &VolumeRow { placement_epoch: row.new_epoch(), ..volume.clone() });
        }
        None => {}
    }
    for (slot, place) in (0..).map(strongroom_types::ShardIndex).zip(&volume.slots) {
        faults::dequeue_slot_repairs(rows, id, slot)?;
        volumes::remove_slot_from_disk_usage(rows, place, volume.slot_bytes())?;
    }
    ABANDONED.write(rows, &id, &id);
    done_with_events(vec![Event::VolumeAbandoned { volume: id }])
}

/// Lets a volume count again, if it is abandoned.
pub(crate) fn revive_volume(rows: &mut dyn Rows, id: VolumeId) -> Outcome {
    if is_abandoned(rows, id)? && !crate::narrow::is_volume_retired(rows, id)? {
        let volume = volumes::require_volume(rows, id)?;
        ABANDONED.remove(rows, &id);
        volume.slots.iter().try_for_each(|place| volumes::add_slot_to_disk_usage(rows, place, volume.slot_bytes()))?;
    }
    done_with_events(Vec::new())
}

/// Gives a disk of a lost or removed node to another node, with every slot on it. The disk counts as lost until it
/// answers there. A volume that now has two slots on one node breaks its policy, and is moved for that.
pub(crate) fn transfer_disk(rows: &mut dyn Rows, disk: DiskId, to: NodeId) -> Outcome {
    let owner = read::nodes(rows)?.into_iter().find(|node| node.disks.iter().any(|own| own.id == disk));
    let mut owner = owner.ok_or_else(|| Refusal::not_found(msg!("the-disk-to-erase", disk)))?;
    let from = owner.id;
    let mut taker = read::require_unremoved_node(rows, to)?;
    let whole = UNREACHABLE.read(rows, &NodeOrDisk { node: from, disk: None })?.filter(|row| row.lost);
    if whole.is_none() && owner.state != NodeState::Removed {
        let message = msg!("disk-owner-not-lost", disk = disk.short(), node = from);
        return Err(
            Refusal::new(Reason::WrongState, Rule::C3, message, msg!("hint-declare-node-lost", node = from)).into()
        );
    }
    let is_lost = UNREACHABLE.read(rows, &NodeOrDisk { node: to, disk: None })?.is_some_and(|row| row.lost);
    if is_lost || taker.state != NodeState::InService || taker.disks.len() >= DISKS_PER_NODE_MAX {
        let message = msg!("node-cannot-take-disk", node = to, max = DISKS_PER_NODE_MAX);
        return Err(Refusal::new(Reason::WrongState, Rule::C3, message, msg!("hint-choose-in-service-nodes")).into());
    }

    taker.disks.extend(owner.disks.extract_if(.., |own| own.id == disk));
    taker.disks.sort_by_key(|own| own.id);
    NODES.write(rows, &from, &owner);
    NODES.write(rows, &to, &taker);
    REMOVED_DISKS.write(rows, &(from, disk), &from);
    REMOVED_DISKS.remove(rows, &(to, disk));
    UNREACHABLE.remove(rows, &NodeOrDisk { node: from, disk: Some(disk) });
    let part = NodeOrDisk { node: to, disk: Some(disk) };
    let since = whole.map(|row| row.since).unwrap_or_default();
    UNREACHABLE.write(rows, &part, &UnreachableRow { part, since, lost_at: since, lost: true });
    if let Some(carried) = DISK_USE.read(rows, &(from, disk))? {
        DISK_USE.remove(rows, &(from, disk));
        DISK_USE.write(rows, &(to, disk), &carried);
    }

    let moved = |slot: Slot| if slot.disk == disk { Slot { node: to, disk } } else { slot };
    for mut volume in read::all_rows(&VOLUMES, rows, &())? {
        if volume.slots.iter().any(|slot| slot.disk == disk) {
            volume.slots = volume.slots.into_iter().map(moved).collect();
            VOLUMES.write(rows, &volume.id, &volume);
        }
    }
    let follow = |row: crate::MoveRow| crate::MoveRow { from: moved(row.from), to: moved(row.to), ..row };
    for row in moves::moves_under_way(rows)? {
        MOVES.write(rows, &row.volume, &follow(row));
    }
    for row in read::all_rows(&OLD_PLACES, rows, &())? {
        OLD_PLACES.write(rows, &row.old_place(), &follow(row));
    }
    faults::reassign_disk_repairs(rows, disk, to)?;
    done_with_events(Vec::new())
}
