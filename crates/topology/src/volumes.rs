//! Volumes: opened as wide as the nodes at hand allow, closed by size, by a dead slot or by a wider one.
//!
//! ```text
//!            ensure                   full · dead slot · superseded
//!   (none) ─────────► open ──────────────────────────────────────────► closed ──┐ slots move,
//!                      │ bytes are added                                  ▲─────┘ epoch + 1
//!                      └─◄┘
//! ```

use std::collections::BTreeMap;

use strongroom_types::{
    Cite, ErasureScheme, Message, OrphanSlot, PlacementEpoch, Reason, Refusal, Rule, ShardIndex, VolumeId, limits, msg,
    rows::{RowError, Rows},
};

use crate::{
    ClassName, OPEN_VOLUMES_MAX, OPEN_VOLUMES_WANTED_MAX,
    command::{Answer, SlotMove},
    faults,
    moves::{self, Availability},
    outcome::{Outcome, Stop, done_with_answer, done_with_events},
    place::{self, Avoid, Candidates, Load},
    read,
    row::{
        CLASSES, ClassRow, CloseReason, DISK_USE, DiskUseRow, META, MOVES, MetaRow, MoveRow, NODES, OPEN_VOLUMES, Slot,
        VOLUMES, VolumeRow, VolumeState,
    },
    span,
    unreachable::Lost,
};

/// So many volumes may have been opened that nobody knows of.
const VOLUMES_LEFT_OUT: u64 = 1 << 20;
/// So many moves of one volume may have been that nobody knows of.
const EPOCHS_UNKNOWN_MAX: u32 = 1 << 16;

/// Answers with the open volumes that new chunks can go to: all of the widest scheme that the reachable nodes can
/// carry, as many as those nodes can carry side by side. Repeating it with the same nodes opens nothing more.
/// With a span, there are also enough of them for every district to have a slot.
///
/// `whole` asks for volumes of 1+m instead: a chunk of a few KiB takes as much of the disks there as cut, and half the calls
/// and syncs. They stand open beside the others.
pub(crate) fn ensure_open_volumes(rows: &mut dyn Rows, name: &ClassName, avoid: Avoid<'_>, whole: bool) -> Outcome {
    let class = CLASSES.read(rows, name)?.ok_or_else(|| Refusal::not_found(msg!("the-storage-class", class = name)))?;
    let nodes = read::nodes(rows)?;
    let lost = Lost::read(rows)?;
    let avoid_nodes: Vec<_> = avoid.nodes.iter().chain(&lost.nodes).copied().collect();
    let avoid_disks: Vec<_> = avoid.disks.iter().chain(&lost.disks).copied().collect();
    let avoid = Avoid { nodes: &avoid_nodes, disks: &avoid_disks };
    let candidates = Candidates::from_usable_nodes(&nodes, avoid);
    let widest =
        candidates.widest_scheme(&class).ok_or_else(|| place::durability_unmet_refusal(&class, &nodes, avoid))?;
    let scheme = if whole { widest.with_one_data_shard() } else { widest };

    let wanted = (candidates.node_count() / scheme.total_shards()).clamp(1, OPEN_VOLUMES_WANTED_MAX);
    let (mut fitting, others): (Vec<_>, Vec<_>) = read::open_volumes(rows, name)?
        .into_iter()
        .partition(|volume| volume.scheme == scheme && volume.slots.iter().all(|slot| candidates.contains_slot(slot)));
    let span = span::read_span(rows)?;
    let are_too_few = |fitting: &[VolumeRow]| {
        fitting.len() < wanted
            || span.is_some()
                && fitting.len() < OPEN_VOLUMES_WANTED_MAX
                && candidates.has_district_without_slot(fitting)
    };
    if are_too_few(&fitting) {
        let mut load = Load::new(&read::all_rows(&DISK_USE, rows, &())?, &read::open_volumes_of_all_classes(rows)?);
        let counts_nodes = nodes.iter().any(|node| !node.kind.serves_catalogue());
        while are_too_few(&fitting) {
            if counts_nodes {
                load.set_busy_slots_per_node(&fitting);
            }
            let next = META.read(rows, &())?.unwrap_or(MetaRow::FIRST).next_volume;
            // A volume without a span leaves districts out too, if there are more than it has slots.
            let slot_count = u32::try_from(scheme.total_shards()).expect("at most 20 slots");
            let leaves_out = candidates.district_count() > scheme.total_shards();
            let span = span.or_else(|| leaves_out.then_some(slot_count));
            let near =
                span.map(|span| candidates.narrow_to_span_districts((span, next), (&class, scheme), &fitting, &load));
            let slots = near.as_ref().unwrap_or(&candidates).choose_slots(scheme, &load);
            let opened = create_open_volume(rows, &class, scheme, slots)?;
            load.add_opened_volume(&opened);
            fitting.push(opened);
        }
        close_superseded(rows, scheme.data_shards(), fitting.len(), others)?;
    }
    done_with_answer(Answer::Volumes(fitting))
}

pub(crate) fn close_volume(rows: &mut dyn Rows, id: VolumeId, why: CloseReason) -> Outcome {
    let volume = require_volume(rows, id)?;
    match why {
        CloseReason::Full | CloseReason::Superseded => {}
        CloseReason::DeadSlot { slot } => refuse_no_such_slot(&volume, slot)?,
    }
    let volume = if volume.is_open() { mark_volume_closed(rows, volume, why)? } else { volume };
    done_with_answer(Answer::Volume(volume))
}

/// Closed volumes take bytes too: chunks that were on their way when it closed still count.
pub(crate) fn add_bytes(rows: &mut dyn Rows, id: VolumeId, bytes: u64) -> Outcome {
    let before = require_volume(rows, id)?;
    let after = VolumeRow { user_bytes: before.user_bytes.saturating_add(bytes), ..before.clone() };
    VOLUMES.write(rows, &id, &after);
    let after = match after.state {
        VolumeState::Closed { .. } => {
            for slot in &after.slots {
                update_disk_usage(rows, slot, |disk| {
                    disk.closed_bytes =
                        disk.closed_bytes.saturating_sub(before.slot_bytes()).saturating_add(after.slot_bytes());
                })?;
            }
            after
        }
        VolumeState::Open if after.user_bytes >= limits::VOLUME_BYTES_MAX => {
            mark_volume_closed(rows, after, CloseReason::Full)?
        }
        VolumeState::Open => after,
    };
    done_with_answer(Answer::Volume(after))
}

pub(crate) fn move_slot(rows: &mut dyn Rows, asked: &SlotMove) -> Outcome {
    let before = require_volume(rows, asked.volume)?;
    refuse_no_such_slot(&before, asked.slot)?;
    refuse_unmovable(&before, asked)?;
    if crate::losses::is_abandoned(rows, before.id)? {
        return Err(Refusal::not_found(msg!("the-volume", volume = before.id)).into());
    }
    refuse_bad_target(rows, &before, asked)?;
    let position = usize::from(asked.slot.0);
    let planned = MOVES.read(rows, &before.id)?;
    moves::refuse_conflicting_move(planned.as_ref(), asked.slot, &asked.to)?;
    let mut after = before.clone();
    after.slots[position] = asked.to;
    after.placement_epoch = PlacementEpoch(before.placement_epoch.0 + 1);
    after.since.resize(after.slots.len(), PlacementEpoch(0));
    after.since[position] = after.placement_epoch;
    refuse_move_breaking_durability(rows, &before, &after)?;

    transfer_disk_usage(rows, before.slot_bytes(), &before.slots[position], &asked.to)?;
    VOLUMES.write(rows, &after.id, &after);
    moves::redirect_old_places(rows, &after, asked.slot)?;
    faults::dequeue_slot_repairs(rows, after.id, asked.slot)?;
    if let Some(planned) = planned {
        moves::mark_slot_switched_to_target(rows, &planned);
    }
    done_with_answer(Answer::Volume(after))
}

/// A slot returns to the place from which it came, and which still has its shards: the new one is lost.
pub(crate) fn revert_slot_move(rows: &mut dyn Rows, moved: &MoveRow) -> Result<(), RowError> {
    let Some(before) = VOLUMES.read(rows, &moved.volume)? else { return Ok(()) };
    let position = usize::from(moved.slot.0);
    let mut after = before.clone();
    after.slots[position] = moved.from;
    after.since[position] = moved.since;
    after.placement_epoch = PlacementEpoch(before.placement_epoch.0 + 1);
    transfer_disk_usage(rows, before.slot_bytes(), &before.slots[position], &moved.from)?;
    VOLUMES.write(rows, &after.id, &after);
    moves::redirect_old_places(rows, &after, moved.slot)?;
    faults::dequeue_slot_repairs(rows, after.id, moved.slot)
}

/// Counts a slot of a closed volume at its new place, and no more at the old one.
fn transfer_disk_usage(rows: &mut dyn Rows, bytes: u64, from: &Slot, to: &Slot) -> Result<(), RowError> {
    remove_slot_from_disk_usage(rows, from, bytes)?;
    add_slot_to_disk_usage(rows, to, bytes)
}

/// Adds a slot of a closed volume to what its disk carries.
pub(crate) fn add_slot_to_disk_usage(rows: &mut dyn Rows, slot: &Slot, bytes: u64) -> Result<(), RowError> {
    update_disk_usage(rows, slot, |disk| {
        disk.volumes += 1;
        disk.closed_bytes = disk.closed_bytes.saturating_add(bytes);
    })
}

/// The reverse of [`add_slot_to_disk_usage`].
pub(crate) fn remove_slot_from_disk_usage(rows: &mut dyn Rows, slot: &Slot, bytes: u64) -> Result<(), RowError> {
    update_disk_usage(rows, slot, |disk| {
        disk.volumes = disk.volumes.saturating_sub(1);
        disk.closed_bytes = disk.closed_bytes.saturating_sub(bytes);
    })
}

/// Closes every open volume with a slot that the caller has just taken out of use.
pub(crate) fn close_volumes_with_dead_slot(
    rows: &mut dyn Rows,
    is_dead: impl Fn(&Slot) -> bool,
) -> Result<(), RowError> {
    for volume in read::open_volumes_of_all_classes(rows)? {
        if let Some(position) = volume.slots.iter().position(&is_dead) {
            let slot = ShardIndex(u8::try_from(position).expect("at most 20 slots"));
            mark_volume_closed(rows, volume, CloseReason::DeadSlot { slot })?;
        }
    }
    Ok(())
}

/// Closes a volume that stands open. From here its bytes are part of what its disks are known to carry.
pub(crate) fn mark_volume_closed(
    rows: &mut dyn Rows,
    open: VolumeRow,
    why: CloseReason,
) -> Result<VolumeRow, RowError> {
    assert!(open.is_open(), "only an open volume is closed");
    let closed = VolumeRow { state: VolumeState::Closed { why }, ..open };
    let bytes = closed.slot_bytes();
    for slot in &closed.slots {
        update_disk_usage(rows, slot, |disk| disk.closed_bytes = disk.closed_bytes.saturating_add(bytes))?;
    }
    OPEN_VOLUMES.remove(rows, &(closed.class.clone(), closed.id));
    VOLUMES.write(rows, &closed.id, &closed);
    Ok(closed)
}

fn create_open_volume(
    rows: &mut dyn Rows,
    class: &ClassRow,
    scheme: ErasureScheme,
    mut slots: Vec<Slot>,
) -> Result<VolumeRow, RowError> {
    let meta = META.read(rows, &())?.unwrap_or(MetaRow::FIRST);
    // Reads ask the data slots first: each volume starts elsewhere, so that no node only ever holds parity.
    let start = meta.next_volume.0 % u64::try_from(slots.len()).expect("at most 20 slots");
    slots.rotate_left(usize::try_from(start).expect("less than 20"));
    let volume = VolumeRow {
        id: meta.next_volume,
        class: class.name.clone(),
        scheme,
        slots,
        state: VolumeState::Open,
        placement_epoch: PlacementEpoch(0),
        user_bytes: 0,
        since: Vec::new(),
    };
    for slot in &volume.slots {
        update_disk_usage(rows, slot, |disk| disk.volumes += 1)?;
    }
    META.write(rows, &(), &MetaRow { next_volume: VolumeId(volume.id.0 + 1), ..meta });
    OPEN_VOLUMES.write(rows, &(class.name.clone(), volume.id), &volume.id);
    VOLUMES.write(rows, &volume.id, &volume);
    Ok(volume)
}

/// The cluster begins anew, and what happened after its state is not known. Volumes that were opened then may have had any of
/// the next numbers, so none of these is given. And what they wrote may lie where volumes of before have their slots, so these places are
/// not erased when a slot goes elsewhere.
pub(crate) fn reset_volumes_after_restore(rows: &mut dyn Rows) -> Outcome {
    let meta = META.read(rows, &())?.unwrap_or(MetaRow::FIRST);
    let next_volume = VolumeId(meta.next_volume.0 + VOLUMES_LEFT_OUT);
    META.write(rows, &(), &MetaRow { next_volume, kept_below: Some(next_volume), ..meta });
    // Their slots may have moved since, and a disk refuses shards for a place that was released.
    for volume in read::open_volumes_of_all_classes(rows)? {
        mark_volume_closed(rows, volume, CloseReason::Superseded)?;
    }
    done_with_events(Vec::new())
}

/// Lets volumes name the disks where their slots were found. Of several places of a slot, the latest counts. No place is released.
pub(crate) fn adopt_orphaned_slots(rows: &mut dyn Rows, found: &[OrphanSlot]) -> Outcome {
    let kept_below = META.read(rows, &())?.and_then(|meta| meta.kept_below);
    let mut changed = BTreeMap::new();
    for stray in found {
        let before = require_volume(rows, stray.volume)?;
        refuse_no_such_slot(&before, stray.slot)?;
        let place = Slot { node: stray.node, disk: stray.disk };
        let is_possible = Some(before.id) < kept_below
            && stray.epoch.0.saturating_sub(before.placement_epoch.0) <= EPOCHS_UNKNOWN_MAX
            && moves::is_slot_disk_registered(rows, &place)?;
        if !is_possible {
            return Err(adoption_refusal(stray));
        }
        if !crate::narrow::is_volume_retired(rows, before.id)?
            && stray.epoch > changed.get(&before.id).unwrap_or(&before).slot_placement_epoch(stray.slot)
        {
            let after = changed.entry(before.id).or_insert(before);
            let position = usize::from(stray.slot.0);
            after.since.resize(after.slots.len(), PlacementEpoch(0));
            (after.slots[position], after.since[position]) = (place, stray.epoch);
            after.placement_epoch = after.placement_epoch.max(stray.epoch);
        }
    }
    for stray in found {
        let slots = changed.get(&stray.volume).into_iter().flat_map(|volume| &volume.slots);
        if slots.filter(|slot| slot.node == stray.node).count() > 1 {
            return Err(adoption_refusal(stray));
        }
    }
    for mut after in changed.into_values() {
        crate::losses::revive_volume(rows, after.id)?;
        let before = require_volume(rows, after.id)?;
        match MOVES.read(rows, &after.id)? {
            Some(row) if row.moved => moves::end_move_keeping_old_place(rows, &row),
            Some(row) => {
                after.placement_epoch = after.placement_epoch.max(moves::abort_move(rows, &row)?.placement_epoch)
            }
            None => {}
        }
        VOLUMES.write(rows, &after.id, &after);
        for (slot, (from, to)) in (0..).map(ShardIndex).zip(before.slots.iter().zip(&after.slots)) {
            if before.slot_placement_epoch(slot) != after.slot_placement_epoch(slot) {
                transfer_disk_usage(rows, before.slot_bytes(), from, to)?;
                moves::redirect_old_places(rows, &after, slot)?;
                faults::dequeue_slot_repairs(rows, after.id, slot)?;
            }
        }
    }
    done_with_events(Vec::new())
}

fn adoption_refusal(stray: &OrphanSlot) -> Stop {
    let message = msg!("slot-adoption-refused", slot = stray.slot, volume = stray.volume, node = stray.node);
    let remedy = msg!("hint-await-disk-scans");
    Refusal::new(Reason::WrongState, Rule::C3, message, remedy).into()
}

/// After a volume was opened, the narrower ones that cut chunks end. Others as wide, on nodes that the caller cannot reach, stay
/// open for others, up to a bound: callers that see different nodes must not close each other's volumes in turn.
fn close_superseded(rows: &mut dyn Rows, data: usize, fitting: usize, others: Vec<VolumeRow>) -> Result<(), RowError> {
    let is_narrower = |volume: &VolumeRow| !volume.scheme.keeps_whole_chunks() && volume.scheme.data_shards() < data;
    let (narrower, rest): (Vec<_>, Vec<_>) = others.into_iter().partition(is_narrower);
    let over = (fitting + rest.len()).saturating_sub(OPEN_VOLUMES_MAX);
    for volume in narrower.into_iter().chain(rest.into_iter().take(over)) {
        mark_volume_closed(rows, volume, CloseReason::Superseded)?;
    }
    Ok(())
}

fn update_disk_usage(rows: &mut dyn Rows, slot: &Slot, change: impl FnOnce(&mut DiskUseRow)) -> Result<(), RowError> {
    let key = (slot.node, slot.disk);
    let mut row = DISK_USE.read(rows, &key)?.unwrap_or(DiskUseRow { disk: slot.disk, volumes: 0, closed_bytes: 0 });
    change(&mut row);
    if row.volumes == 0 {
        DISK_USE.remove(rows, &key);
    } else {
        DISK_USE.write(rows, &key, &row);
    }
    Ok(())
}

pub(crate) fn require_volume(rows: &dyn Rows, id: VolumeId) -> Result<VolumeRow, Stop> {
    Ok(VOLUMES.read(rows, &id)?.ok_or_else(|| Refusal::not_found(msg!("the-volume", volume = id)))?)
}

fn refuse_no_such_slot(volume: &VolumeRow, slot: ShardIndex) -> Result<(), Refusal> {
    if usize::from(slot.0) < volume.slots.len() {
        return Ok(());
    }
    Err(Refusal::not_found(msg!("the-volume-slot-with-scheme", slot, volume = volume.id, scheme = volume.scheme)))
}

fn refuse_unmovable(volume: &VolumeRow, asked: &SlotMove) -> Result<(), Refusal> {
    if volume.is_open() {
        // Shards are still being written to the old place.
        let message = msg!("volume-still-open", volume = volume.id);
        return Err(Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-close-volume-before-move")));
    }
    if volume.placement_epoch != asked.planned_epoch {
        let message = msg!(
            "move-placement-epoch-stale",
            volume = volume.id,
            epoch = volume.placement_epoch.0,
            planned_epoch = asked.planned_epoch.0
        );
        return Err(Refusal::new(Reason::OutOfOrder, Cite::NONE, message, msg!("hint-replan-move")));
    }
    Ok(())
}

fn refuse_bad_target(rows: &dyn Rows, volume: &VolumeRow, asked: &SlotMove) -> Result<(), Stop> {
    let node = NODES.read(rows, &asked.to.node)?;
    let node = node.ok_or_else(|| Refusal::not_found(msg!("the-node", node = asked.to.node)))?;
    if !Candidates::from_usable_nodes(std::slice::from_ref(&node), Avoid::default()).contains_slot(&asked.to) {
        let message = msg!("disk-not-in-service", disk = asked.to.disk.short(), node = node.id);
        return Err(Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-choose-in-service-disk")).into());
    }
    let position = usize::from(asked.slot.0);
    let taken = |(other, slot): (usize, &Slot)| *slot == asked.to || (other != position && slot.node == node.id);
    if volume.slots.iter().enumerate().any(taken) {
        let message = msg!("volume-already-on-node", volume = volume.id, node = node.id);
        return Err(Refusal::new(
            Reason::InvalidArgument,
            Cite::NONE,
            message,
            msg!("hint-choose-another-target-node"),
        )
        .into());
    }
    Ok(())
}

/// A move may not cost the promise. One that finds it broken already, also because the slot is lost, may still mend the
/// volume step by step.
fn refuse_move_breaking_durability(rows: &dyn Rows, before: &VolumeRow, after: &VolumeRow) -> Result<(), Stop> {
    let class = moves::read_class_of_volume(rows, before)?;
    let standing = Availability::read(rows)?;
    if standing.meets_durability_policy(&class, after, |_| true)
        || !standing.meets_durability_policy(&class, before, |slot| standing.is_slot_alive(slot))
    {
        return Ok(());
    }
    let message = msg!("move-violates-durability", volume = before.id, durability = Message::term(class.promise));
    Err(Refusal::new(Reason::PromiseUnmet, Cite::NONE, message, msg!("hint-choose-another-district")).into())
}
