//! Slots that go elsewhere: from what is lost or drained, and where a volume does not keep its promise as it lies.
//!
//! ```text
//!           plan               MoveSlot: all is at the new place      EndMove: and what was added meanwhile
//!  stays ─────────► copying ─────────────────────────────────► moved ──────────────────────────────► over, the old place is left
//!                      └─ EndMove, or nobody needs it any more ──► over, what was copied is left
//! ```
//! One slot of a volume moves at a time: so the shards at the new place have an epoch that is known before the first of them is
//! copied, and a move that ends anywhere leaves the volume as it was. Shards at a place that was left go by a permit, and by
//! nothing else.
//!
//! A slot that has moved may lack shards that nobody can make now. If another slot of the volume has to go meanwhile, the old place
//! is kept in mind: as soon as it answers it is asked for them, and left after that.

mod forecast;

use std::collections::BTreeSet;

use strongroom_types::{
    Cite, DiskId, DistrictName, NodeId, PlacementEpoch, Reason, Refusal, ShardIndex, VolumeId, msg,
    rows::{RowError, Rows},
};

use crate::{
    command::{Event, PlanMoves},
    durability, narrow,
    outcome::{Outcome, done_with_events},
    place::{Avoid, Candidates, Leaving, Load},
    read,
    row::{
        self, CLASSES, ClassRow, DISK_USE, DiskState, LEFT, META, MOVES, MoveCause, MoveRow, NODES, NodeRow, NodeState,
        OLD_PLACES, REBALANCE, Slot, VOLUMES, VacatedPlace, VolumeRow,
    },
    span,
    unreachable::Lost,
    volumes,
};
pub use forecast::{
    Afterwards, ClassRisk, VolumeToMove, are_moves_needed, class_risks_without, simulate_moves, volumes_waiting_to_move,
};

/// Slots that are on their way at once. More wait, so that those of the volumes with the fewest spares come first.
pub const MOVES_MAX: usize = 64;

/// Nodes and disks as they count for what lies on them.
pub(crate) struct Availability {
    nodes: Vec<NodeRow>,
    lost: Lost,
    pub(crate) has_span: bool,
}

impl Availability {
    pub(crate) fn read(rows: &dyn Rows) -> Result<Self, RowError> {
        let has_span = span::read_span(rows)?.is_some();
        Ok(Self { nodes: read::nodes(rows)?, lost: Lost::read(rows)?, has_span })
    }

    pub(crate) fn nodes(&self) -> &[NodeRow] {
        &self.nodes
    }

    /// Nodes and disks that cannot be move targets: lost, or seen by the caller as unreachable, full or failed.
    pub(crate) fn avoided_places(&self, seen: &PlanMoves) -> Avoided {
        Avoided {
            nodes: seen.avoid.iter().chain(&self.lost.nodes).copied().collect(),
            disks: seen.avoid_disks.iter().chain(&self.lost.disks).copied().collect(),
        }
    }

    fn node(&self, id: NodeId) -> Option<&NodeRow> {
        let position = self.nodes.binary_search_by_key(&id, |node| node.id).ok()?;
        self.nodes.get(position)
    }

    /// Whether the shards of a slot can be counted on.
    pub(crate) fn is_slot_alive(&self, slot: &Slot) -> bool {
        self.slot_move_cause(slot) != Some(MoveCause::Lost)
    }

    /// Why a slot cannot stay, where it cannot.
    fn slot_move_cause(&self, slot: &Slot) -> Option<MoveCause> {
        let Some(node) = self.node(slot.node) else { return Some(MoveCause::Lost) };
        let disk = node.disks.iter().find(|disk| disk.id == slot.disk).map(|disk| disk.state);
        let is_failed = matches!(disk, None | Some(DiskState::Failed)) || node.state == NodeState::Removed;
        if is_failed || self.lost.contains_slot(slot) {
            return Some(MoveCause::Lost);
        }
        let is_drained = disk == Some(DiskState::Draining) || node.state != NodeState::InService;
        is_drained.then_some(MoveCause::Drained)
    }

    pub(crate) fn slot_nodes_and_districts(&self, volume: &VolumeRow) -> Vec<(NodeId, DistrictName)> {
        let district = |slot: &Slot| Some((slot.node, self.node(slot.node)?.district.clone()));
        volume.slots.iter().filter_map(district).collect()
    }

    /// Whether a volume keeps its promise as long as these slots hold.
    pub(crate) fn meets_durability_policy(
        &self,
        class: &ClassRow,
        volume: &VolumeRow,
        holds: impl Fn(&Slot) -> bool,
    ) -> bool {
        let holds: Vec<_> = volume.slots.iter().map(holds).collect();
        let places = self.slot_nodes_and_districts(volume);
        places.len() == holds.len() && durability::meets_policy(class.promise, volume.scheme, &places, &holds)
    }

    /// The slots of a volume that cannot stay, with why: lost ones before drained ones.
    fn slots_that_must_move(&self, volume: &VolumeRow) -> Vec<(MoveCause, ShardIndex)> {
        let slots = (0_u8..).map(ShardIndex).zip(&volume.slots);
        let mut to_go: Vec<_> = slots.filter_map(|(slot, place)| Some((self.slot_move_cause(place)?, slot))).collect();
        to_go.sort_unstable();
        to_go
    }

    /// Losses of slots that a volume still survives; none where it cannot be read as it is.
    fn remaining_redundancy(&self, volume: &VolumeRow) -> Option<usize> {
        let alive = volume.slots.iter().filter(|slot| self.is_slot_alive(slot)).count();
        alive.checked_sub(volume.scheme.data_shards())
    }

    /// Why a volume needs a move, where it does.
    pub(crate) fn volume_move_cause(&self, class: &ClassRow, volume: &VolumeRow) -> Option<MoveCause> {
        let first = self.slots_that_must_move(volume).first().map(|(cause, _)| *cause);
        first
            .or_else(|| (!self.meets_durability_policy(class, volume, |_| true)).then_some(MoveCause::DurabilityPolicy))
    }

    /// Counts a slot that is on its way: on its new disk, and on the lines.
    fn add_move_to_load(&self, load: &mut Load, volume: &VolumeRow, slot: ShardIndex, to: &Slot) {
        let bytes = volume.slot_bytes();
        load.add_slot(to, bytes);
        let district = |place: &Slot| self.node(place.node).map(|node| &node.district);
        let (Some(from), Some(there)) = (volume.slots.get(usize::from(slot.0)), district(to)) else { return };
        let sources = if self.is_slot_alive(from) {
            vec![from]
        } else {
            // As `engine::gather` chooses them: those of its own district, and then in the order of the slots.
            let mut alive: Vec<_> = volume.slots.iter().filter(|place| self.is_slot_alive(place)).collect();
            alive.sort_by_key(|place| district(place) != Some(there));
            alive.truncate(volume.scheme.data_shards());
            alive
        };
        for here in sources.into_iter().filter_map(district) {
            load.crossing.add_transfer(here, there, bytes);
        }
    }

    /// The next move of a volume, where it needs one and there is a place for it.
    fn choose_next_move(
        &self,
        class: &ClassRow,
        volume: &VolumeRow,
        candidates: &Candidates<'_>,
        load: &Load,
    ) -> Option<(ShardIndex, Slot, MoveCause)> {
        let places = self.slot_nodes_and_districts(volume);
        if places.len() < volume.slots.len() {
            return None;
        }
        let leaving = |slot: ShardIndex, may_break: bool| Leaving {
            volume,
            position: usize::from(slot.0),
            places: &places,
            promise: class.promise,
            may_break,
            has_span: self.has_span,
        };
        let elsewhere =
            |slot: ShardIndex, may_break: bool| candidates.choose_new_place(&leaving(slot, may_break), load);
        let to_go = self.slots_that_must_move(volume);
        let is_broken = !self.meets_durability_policy(class, volume, |_| true);
        let planned = |(cause, slot): &(MoveCause, ShardIndex)| {
            let to = match cause {
                // Nothing can be made anew out of too few: what is lost may come back, and must be found where it was.
                MoveCause::Lost if self.remaining_redundancy(volume).is_none() => None,
                // A lost shard is nowhere: it is better anywhere.
                MoveCause::Lost => candidates.choose_rebuild_place(&leaving(*slot, true), load),
                MoveCause::Drained | MoveCause::DurabilityPolicy | MoveCause::Rebalance => elsewhere(*slot, is_broken),
            };
            Some((*slot, to?, *cause))
        };
        if !to_go.is_empty() || !is_broken {
            return to_go.iter().find_map(planned);
        }
        let mut slots = (0_u8..).map(ShardIndex).take(volume.slots.len());
        slots.find_map(|slot| Some((slot, elsewhere(slot, false)?, MoveCause::DurabilityPolicy)))
    }
}

/// Nodes and disks that cannot be move targets now.
pub(crate) struct Avoided {
    nodes: Vec<NodeId>,
    disks: Vec<DiskId>,
}

impl Avoided {
    pub(crate) fn as_avoid(&self) -> Avoid<'_> {
        Avoid { nodes: &self.nodes, disks: &self.disks }
    }
}

/// The load of disks and lines and the free space of disks, including moves under way.
pub(crate) fn read_disk_and_line_load(
    rows: &dyn Rows,
    standing: &Availability,
    seen: &PlanMoves,
) -> Result<Load, RowError> {
    let mut load = Load::new(&read::all_rows(&DISK_USE, rows, &())?, &read::open_volumes_of_all_classes(rows)?);
    load = load.with_free_space(&seen.rooms);
    for row in moves_under_way(rows)?.iter().filter(|row| !row.moved) {
        if let Some(volume) = VOLUMES.read(rows, &row.volume)? {
            standing.add_move_to_load(&mut load, &volume, row.slot, &row.to);
        }
    }
    Ok(load)
}

/// Plans the next move of volumes that need one, as far as there is room.
pub(crate) fn plan_and_begin_moves(rows: &mut dyn Rows, asked: &PlanMoves) -> Outcome {
    let events = mark_emptied_nodes_drained(rows)?;
    let standing = Availability::read(rows)?;
    let avoided = standing.avoided_places(asked);
    let candidates = Candidates::from_usable_nodes(&standing.nodes, avoided.as_avoid());
    let mut under_way = moves_under_way(rows)?;
    let mut load = read_disk_and_line_load(rows, &standing, asked)?;
    // Moves of footage that cannot be read wait for a node to return, and keep no others waiting.
    let mut stalled: BTreeSet<_> = asked.stalled.iter().copied().collect();
    for row in &under_way {
        let volume = VOLUMES.read(rows, &row.volume)?;
        stalled.extend(volume.filter(|volume| standing.remaining_redundancy(volume).is_none()).map(|volume| volume.id));
    }
    for id in asked.volumes.iter().take(MOVES_MAX) {
        let Some(mut volume) = VOLUMES.read(rows, id)?.filter(|volume| !volume.is_open()) else { continue };
        if crate::losses::is_abandoned(rows, *id)? {
            continue;
        }
        let class = read_class_of_volume(rows, &volume)?;
        if let Some(position) = under_way.iter().position(|row| row.volume == *id) {
            let row = under_way[position];
            let next = standing.choose_next_move(&class, &volume, &candidates, &load);
            // A rebalancing move whose source was lost is still needed: much of the slot may be at its target.
            let is_needed =
                row.cause != MoveCause::Rebalance || standing.slot_move_cause(&row.from) == Some(MoveCause::Lost);
            let is_well = !row.moved && is_needed && candidates.contains_slot(&row.to);
            if next.is_none() || is_well {
                continue;
            }
            if row.moved {
                end_move_keeping_old_place(rows, &row);
            } else {
                // The target does not answer, or the move only rebalanced: necessary moves go first.
                volume = abort_move(rows, &row)?;
            }
            under_way.remove(position);
        }
        if under_way.iter().filter(|row| !row.moved && !stalled.contains(&row.volume)).count() >= MOVES_MAX {
            break;
        }
        let Some((slot, to, cause)) = standing.choose_next_move(&class, &volume, &candidates, &load) else { continue };
        standing.add_move_to_load(&mut load, &volume, slot, &to);
        under_way.push(begin_move(rows, &volume, (slot, to), cause));
    }
    done_with_events(events)
}

/// Notes that a slot is on its way.
pub(crate) fn begin_move(
    rows: &mut dyn Rows,
    volume: &VolumeRow,
    (slot, to): (ShardIndex, Slot),
    cause: MoveCause,
) -> MoveRow {
    let from = volume.slots[usize::from(slot.0)];
    let since = volume.slot_placement_epoch(slot);
    let planned_epoch = volume.placement_epoch;
    let row = MoveRow { volume: volume.id, slot, from, to, cause, planned_epoch, moved: false, since };
    MOVES.write(rows, &volume.id, &row);
    row
}

/// Ends a move. Where the volume names the new place, the old one is left once everything is `whole`; otherwise what was copied is.
pub(crate) fn finish_or_abort_move(rows: &mut dyn Rows, volume: VolumeId, whole: bool) -> Outcome {
    let Some(row) = MOVES.read(rows, &volume)? else { return done_with_events(Vec::new()) };
    if row.moved {
        if !whole {
            return done_with_events(Vec::new());
        }
        MOVES.remove(rows, &volume);
        record_vacated_place(rows, row.old_place());
    } else {
        abort_move(rows, &row)?;
    }
    done_with_events(mark_emptied_nodes_drained(rows)?)
}

/// Notes that a volume names the new place of its slot.
pub(crate) fn mark_slot_switched_to_target(rows: &mut dyn Rows, row: &MoveRow) {
    MOVES.write(rows, &row.volume, &MoveRow { moved: true, ..*row });
}

/// Ends a move whose new place still lacks shards. The old one stays as it is, and is asked for them when it answers.
pub(crate) fn end_move_keeping_old_place(rows: &mut dyn Rows, row: &MoveRow) {
    MOVES.remove(rows, &row.volume);
    OLD_PLACES.write(rows, &row.old_place(), row);
}

/// Points the moves from old places at the slot's current place.
pub(crate) fn redirect_old_places(rows: &mut dyn Rows, volume: &VolumeRow, slot: ShardIndex) -> Result<(), RowError> {
    let to = volume.slots[usize::from(slot.0)];
    for row in moves_with_kept_old_place(rows, volume.id)?.into_iter().filter(|row| row.slot == slot) {
        // A slot that has an old place has moved before.
        let planned_epoch = PlacementEpoch(volume.slot_placement_epoch(slot).0.saturating_sub(1));
        let row = MoveRow { to, planned_epoch, ..row };
        OLD_PLACES.write(rows, &row.old_place(), &row);
    }
    Ok(())
}

/// Leaves an old place that was kept in mind: it has nothing more.
pub(crate) fn vacate_kept_old_place(rows: &mut dyn Rows, place: &VacatedPlace) -> Outcome {
    if OLD_PLACES.read(rows, place)?.is_some_and(|row| row.old_place() == *place) {
        OLD_PLACES.remove(rows, place);
        record_vacated_place(rows, *place);
    }
    done_with_events(mark_emptied_nodes_drained(rows)?)
}

/// Ends moves that nobody needs any more, and those to a place that can take nothing.
pub(crate) fn end_needless_moves(rows: &mut dyn Rows) -> Result<(), RowError> {
    let standing = Availability::read(rows)?;
    for row in moves_under_way(rows)? {
        if row.moved {
            match (standing.is_slot_alive(&row.to), standing.is_slot_alive(&row.from)) {
                (true, _) => {}
                // The old place still has all that it had.
                (false, true) => {
                    MOVES.remove(rows, &row.volume);
                    volumes::revert_slot_move(rows, &row)?;
                    record_vacated_place(rows, target_as_vacated_place(&row));
                }
                // Who of them comes back first is asked.
                (false, false) => end_move_keeping_old_place(rows, &row),
            }
            continue;
        }
        let is_needed = match (row.cause, standing.slot_move_cause(&row.from)) {
            (MoveCause::DurabilityPolicy, _) | (_, Some(MoveCause::Lost)) => true,
            (MoveCause::Rebalance, _) => REBALANCE.read(rows, &())?.is_some(),
            // A lost source that is back can be copied with more care for the promise.
            (cause, Some(MoveCause::Drained)) => cause == MoveCause::Drained,
            (MoveCause::Lost | MoveCause::Drained, None | Some(MoveCause::DurabilityPolicy | MoveCause::Rebalance)) => {
                false
            }
        };
        if !is_needed || standing.slot_move_cause(&row.to).is_some() {
            abort_move(rows, &row)?;
        }
    }
    Ok(())
}

/// Forgets places whose shards disks are ordered to erase.
pub(crate) fn forget_vacated_places(rows: &mut dyn Rows, places: &[VacatedPlace]) -> Outcome {
    for place in places {
        if LEFT.read(rows, place)? == Some(*place) {
            LEFT.remove(rows, place);
        }
    }
    done_with_events(Vec::new())
}

/// The volume's placement epoch is used up with what was copied: a later move of the slot to the same disk has another one.
pub(crate) fn abort_move(rows: &mut dyn Rows, row: &MoveRow) -> Result<VolumeRow, RowError> {
    MOVES.remove(rows, &row.volume);
    record_vacated_place(rows, target_as_vacated_place(row));
    let volume = VOLUMES.read(rows, &row.volume)?.ok_or_else(|| RowError::Corrupt {
        table: MOVES.name,
        detail: format!("a slot of volume {} moves, which is not there", row.volume),
    })?;
    let volume = VolumeRow { placement_epoch: row.new_epoch(), ..volume };
    VOLUMES.write(rows, &volume.id, &volume);
    Ok(volume)
}

/// The new place of a move that comes to nothing.
const fn target_as_vacated_place(row: &MoveRow) -> VacatedPlace {
    VacatedPlace { disk: row.to.disk, epoch: row.new_epoch(), ..row.old_place() }
}

fn record_vacated_place(rows: &mut dyn Rows, place: VacatedPlace) {
    LEFT.write(rows, &place, &place);
}

/// Nodes that were drained and hold nothing any more are so. A voter stays as it is until another has its vote.
fn mark_emptied_nodes_drained(rows: &mut dyn Rows) -> Result<Vec<Event>, RowError> {
    let mut events = Vec::new();
    let asked: BTreeSet<_> = source_slots_still_needed(rows)?.iter().map(|place| place.node).collect();
    for node in read::nodes(rows)? {
        let is_done = node.state == NodeState::Draining && !node.voter && !asked.contains(&node.id);
        if is_done && read::all_rows(&DISK_USE, rows, &node.id)?.is_empty() {
            let id = node.id;
            let from = node.state;
            let to = NodeState::Drained;
            NODES.write(rows, &id, &NodeRow { state: to, ..node });
            events.push(Event::NodeStateChanged { node: id, from, to });
        }
    }
    Ok(events)
}

/// Places whose shards may still be needed where their slots went.
pub(crate) fn source_slots_still_needed(rows: &dyn Rows) -> Result<BTreeSet<Slot>, RowError> {
    Ok(unfinished_moves(rows)?.iter().map(|row| row.from).collect())
}

pub(crate) fn read_class_of_volume(rows: &dyn Rows, volume: &VolumeRow) -> Result<ClassRow, RowError> {
    CLASSES.read(rows, &volume.class)?.ok_or_else(|| RowError::Corrupt {
        table: VOLUMES.name,
        detail: format!("volume {} is of class {}, which is not there", volume.id, volume.class),
    })
}

/// Slots that are on their way, by volume.
pub fn moves_under_way(rows: &dyn Rows) -> Result<Vec<MoveRow>, RowError> {
    read::all_rows(&MOVES, rows, &())
}

/// The slot of a volume that is on its way.
pub fn move_of_volume(rows: &dyn Rows, volume: VolumeId) -> Result<Option<MoveRow>, RowError> {
    MOVES.read(rows, &volume)
}

/// Slots of a volume that lack what an old place may still have.
pub fn moves_with_kept_old_place(rows: &dyn Rows, volume: VolumeId) -> Result<Vec<MoveRow>, RowError> {
    read::all_rows(&OLD_PLACES, rows, &volume)
}

/// The disks that may hold shards of a volume: its slots, both ends of a move, and the places that were left. A place
/// whose erasure is already ordered is not among them.
pub fn disks_that_may_hold_volume(rows: &dyn Rows, volume: &VolumeRow) -> Result<BTreeSet<DiskId>, RowError> {
    let mut disks: BTreeSet<_> = read::all_rows(&LEFT, rows, &volume.id)?.iter().map(|place| place.disk).collect();
    if narrow::reencoding_of_volume(rows, volume.id)?.is_none_or(|row| row.stage != row::Stage::Released) {
        disks.extend(volume.slots.iter().map(|slot| slot.disk));
    }
    let moves = move_of_volume(rows, volume.id)?.into_iter().chain(moves_with_kept_old_place(rows, volume.id)?);
    disks.extend(moves.flat_map(|row| [row.from.disk, row.to.disk]));
    Ok(disks)
}

/// Everything that has to come to its new place: slots on their way, then those that lack what an old place may still have.
pub fn unfinished_moves(rows: &dyn Rows) -> Result<Vec<MoveRow>, RowError> {
    let mut coming = moves_under_way(rows)?;
    coming.extend(read::all_rows(&OLD_PLACES, rows, &())?);
    Ok(coming)
}

/// Whether a move still stands as it was planned.
pub fn is_move_as_planned(rows: &dyn Rows, row: &MoveRow) -> Result<bool, RowError> {
    Ok(MOVES.read(rows, &row.volume)? == Some(*row) || OLD_PLACES.read(rows, &row.old_place())? == Some(*row))
}

/// Whether a disk is still one of a node's, so that what it holds may be had again.
pub fn is_slot_disk_registered(rows: &dyn Rows, slot: &Slot) -> Result<bool, RowError> {
    let node = NODES.read(rows, &slot.node)?.filter(|node| node.state != NodeState::Removed);
    Ok(node.is_some_and(|node| node.disks.iter().any(|disk| disk.id == slot.disk)))
}

/// The slots of a volume that are not lost.
pub fn alive_slots(rows: &dyn Rows, volume: &VolumeRow) -> Result<Vec<Slot>, RowError> {
    let standing = Availability::read(rows)?;
    Ok(volume.slots.iter().filter(|slot| standing.is_slot_alive(slot)).copied().collect())
}

/// Losses of slots that a volume still survives; none where it cannot be read as it is, or is not there.
pub fn remaining_redundancy(rows: &dyn Rows, volume: VolumeId) -> Result<Option<usize>, RowError> {
    let standing = Availability::read(rows)?;
    Ok(VOLUMES.read(rows, &volume)?.and_then(|volume| standing.remaining_redundancy(&volume)))
}

/// Up to `limit` places that were left and that no row names: what a permit may let disks erase.
pub fn erasable_vacated_places(rows: &dyn Rows, limit: usize) -> Result<Vec<VacatedPlace>, RowError> {
    let kept_below = META.read(rows, &())?.and_then(|meta| meta.kept_below).unwrap_or(VolumeId(0));
    let mut left = Vec::new();
    let mut after = None::<Vec<u8>>;
    while left.len() < limit {
        let page = LEFT.scan(rows, &(), after.as_deref(), limit)?;
        let Some((last, _)) = page.last() else { break };
        after = Some(last.clone());
        for (_, place) in page {
            if place.volume >= kept_below && is_vacated_place_unused(rows, &place)? {
                left.push(place);
            }
        }
    }
    left.truncate(limit);
    Ok(left)
}

/// Whether nothing lives at a place that was left, or comes to it.
fn is_vacated_place_unused(rows: &dyn Rows, place: &VacatedPlace) -> Result<bool, RowError> {
    let Some(volume) = VOLUMES.read(rows, &place.volume)? else { return Ok(false) };
    let is_here = |slot: &Slot| slot.disk == place.disk;
    let lives = volume.slots.get(usize::from(place.slot.0)).is_some_and(is_here)
        && volume.slot_placement_epoch(place.slot) <= place.epoch;
    let comes = MOVES.read(rows, &place.volume)?.is_some_and(|row| {
        row.slot == place.slot && (is_here(&row.to) && row.new_epoch() <= place.epoch || is_here(&row.from))
    });
    let is_asked = OLD_PLACES.read(rows, place)?.is_some();
    let is_released =
        narrow::reencoding_of_volume(rows, place.volume)?.is_some_and(|row| row.stage == row::Stage::Released);
    Ok((!lives || is_released) && !comes && !is_asked)
}

/// Whether a volume's slot may be asked to move there; the answer of [`plan_and_begin_moves`] is in rows.
pub(crate) fn refuse_conflicting_move(planned: Option<&MoveRow>, slot: ShardIndex, to: &Slot) -> Result<(), Refusal> {
    match planned {
        Some(row) if row.moved || (row.slot, row.to) != (slot, *to) => {
            let message = msg!("slot-move-already-running", slot = row.slot, volume = row.volume, node = row.to.node);
            let remedy = msg!("hint-one-move-per-volume");
            Err(Refusal::new(Reason::WrongState, Cite::NONE, message, remedy))
        }
        Some(_) | None => Ok(()),
    }
}
