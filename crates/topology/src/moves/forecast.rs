//! Forecasts for operators and the leader: which volumes wait for a move, and which losses each class still survives.

use std::collections::BTreeSet;

use strongroom_types::{
    DiskId, ErasureScheme, VolumeId,
    rows::{RowError, Rows},
};

use super::{Availability, read_class_of_volume, read_disk_and_line_load};
use crate::{
    command::PlanMoves,
    crossing::Crossing,
    place::{Avoid, Candidates},
    read,
    row::{ClassRow, DISK_USE, MOVES, MoveCause, MoveRow, NodeOrDisk, Slot, VolumeRow},
};

/// A volume with slots that have to go elsewhere.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeToMove {
    pub volume: VolumeId,
    /// Why the first of them does.
    pub cause: MoveCause,
    /// Losses that the volume still survives; none where it cannot be read as it is.
    pub spares: Option<usize>,
    /// Bytes of all its slots that have to go.
    pub bytes: u64,
    /// The slot of it that is on its way.
    pub under_way: Option<MoveRow>,
    /// Whether there is a place for the next of them.
    pub has_place: bool,
}

impl VolumeToMove {
    /// Whether nothing can be done for it before there is another place.
    #[must_use]
    pub const fn is_stuck(&self) -> bool {
        !self.has_place && self.under_way.is_none()
    }
}

/// Whether anything that carries slots is lost or drained.
pub fn are_moves_needed(rows: &dyn Rows) -> Result<bool, RowError> {
    let standing = Availability::read(rows)?;
    let slots =
        standing.nodes.iter().flat_map(|node| node.disks.iter().map(|disk| Slot { node: node.id, disk: disk.id }));
    for slot in slots.filter(|slot| standing.slot_move_cause(slot).is_some()) {
        if DISK_USE.read(rows, &(slot.node, slot.disk))?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Volumes with slots that have to go elsewhere, those with the fewest spares first. `seen` says what takes nothing now; volumes that
/// it names do not matter.
pub fn volumes_waiting_to_move(rows: &dyn Rows, seen: &PlanMoves) -> Result<Vec<VolumeToMove>, RowError> {
    let standing = Availability::read(rows)?;
    let avoided = standing.avoided_places(seen);
    let candidates = Candidates::from_usable_nodes(&standing.nodes, avoided.as_avoid());
    let load = read_disk_and_line_load(rows, &standing, seen)?;
    let mut waiting = Vec::new();
    read::for_each_unabandoned_volume(rows, |volume| {
        if volume.is_open() {
            return Ok(());
        }
        let class = read_class_of_volume(rows, &volume)?;
        if let Some(cause) = standing.volume_move_cause(&class, &volume) {
            let goes = (standing.slots_that_must_move(&volume).len() as u64).max(1);
            let spares = standing.remaining_redundancy(&volume);
            let bytes = goes.saturating_mul(volume.slot_bytes());
            let under_way = MOVES.read(rows, &volume.id)?;
            let comes = under_way.as_ref().is_some_and(|row| !row.moved);
            let has_place = comes || standing.choose_next_move(&class, &volume, &candidates, &load).is_some();
            waiting.push(VolumeToMove { volume: volume.id, cause, spares, bytes, under_way, has_place });
        }
        Ok(())
    })?;
    waiting.sort_by_key(|one| (one.spares, one.cause, one.volume));
    Ok(waiting)
}

/// The end of all possible moves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Afterwards {
    pub risks: Vec<ClassRisk>,
    /// Volumes that still have slots that cannot stay.
    pub stuck_volumes: u64,
    /// What the moves have sent over the lines.
    pub crossing: Crossing,
}

/// Plays all possible moves.
pub fn simulate_moves(rows: &dyn Rows, seen: &PlanMoves) -> Result<Afterwards, RowError> {
    let standing = Availability::read(rows)?;
    let avoided = standing.avoided_places(seen);
    let candidates = Candidates::from_usable_nodes(&standing.nodes, avoided.as_avoid());
    let mut load = read_disk_and_line_load(rows, &standing, seen)?;
    let mut stuck = 0;
    // The moves under way are played again below.
    load.crossing = Crossing::default();
    let mut risks = initial_class_risks(rows, &candidates)?;
    read::for_each_unabandoned_volume(rows, |mut volume| {
        let class = read_class_of_volume(rows, &volume)?;
        // Each step leaves one slot less that cannot stay; a volume that only breaks its promise takes as many at most.
        for _ in 0..2 * volume.slots.len() {
            let is_needed = !volume.is_open() && standing.volume_move_cause(&class, &volume).is_some();
            let next = if is_needed { standing.choose_next_move(&class, &volume, &candidates, &load) } else { None };
            let Some((slot, to, _)) = next else { break };
            standing.add_move_to_load(&mut load, &volume, slot, &to);
            volume.slots[usize::from(slot.0)] = to;
        }
        stuck += u64::from(!volume.is_open() && standing.volume_move_cause(&class, &volume).is_some());
        add_volume_to_risks(
            &mut risks,
            &volume,
            volume.slots.iter().filter(|slot| standing.is_slot_alive(slot)).count(),
        );
        Ok(())
    })?;
    Ok(Afterwards { risks, stuck_volumes: stuck, crossing: load.crossing })
}

/// The losses that the volumes of a class survive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClassRisk {
    pub class: ClassRow,
    /// Volumes with footage by the losses that they still survive, beginning with those that survive none.
    pub volumes_by_spares: Vec<u64>,
    /// Volumes with footage that cannot be read.
    pub unreadable: u64,
    /// Bytes of originals in them.
    pub unreadable_bytes: u64,
    /// Volumes with footage that lack a slot, each behind its place in `volumes_by_spares`; none where it cannot be read.
    pub weakened: BTreeSet<(Option<usize>, VolumeId)>,
    /// The scheme of new volumes; none where the promise cannot be kept, and writes stop.
    pub writes: Option<ErasureScheme>,
}

/// The risks of each class if these nodes and disks are away as well, and the `full` disks take nothing.
pub fn class_risks_without(
    rows: &dyn Rows,
    without: &[NodeOrDisk],
    full: &[DiskId],
) -> Result<Vec<ClassRisk>, RowError> {
    let standing = Availability::read(rows)?;
    let gone = |slot: &Slot| without.iter().any(|part| part.contains_slot(slot));
    let whole = without.iter().filter(|part| part.disk.is_none()).map(|part| part.node);
    let nodes: Vec<_> = whole.chain(standing.lost.nodes.iter().copied()).collect();
    let disks: Vec<_> =
        without.iter().filter_map(|part| part.disk).chain(standing.lost.disks.iter().chain(full).copied()).collect();
    let candidates = Candidates::from_usable_nodes(&standing.nodes, Avoid { nodes: &nodes, disks: &disks });
    let mut risks = initial_class_risks(rows, &candidates)?;
    read::for_each_unabandoned_volume(rows, |volume| {
        let is_alive = |slot: &Slot| standing.is_slot_alive(slot) && !gone(slot);
        let alive = volume.slots.iter().filter(|slot| is_alive(slot)).count();
        // A volume survives what its weakest chunk does. Only reading tells whether that chunk is lost.
        let bad = crate::faults::bad_shards_per_chunk_max(rows, &volume, is_alive)?;
        let alive = (alive - bad).max(alive.min(volume.scheme.data_shards()));
        add_volume_to_risks(&mut risks, &volume, alive);
        Ok(())
    })?;
    Ok(risks)
}

fn initial_class_risks(rows: &dyn Rows, candidates: &Candidates<'_>) -> Result<Vec<ClassRisk>, RowError> {
    let risk = |class: ClassRow| ClassRisk {
        volumes_by_spares: vec![0; class.widest.parity_shards() + 1],
        unreadable: 0,
        unreadable_bytes: 0,
        weakened: BTreeSet::new(),
        writes: candidates.widest_scheme(&class),
        class,
    };
    Ok(read::classes(rows)?.into_iter().map(risk).collect())
}

/// Counts a volume with footage, of whose slots so many are alive.
fn add_volume_to_risks(risks: &mut [ClassRisk], volume: &VolumeRow, alive: usize) {
    let Some(risk) = risks.iter_mut().find(|risk| risk.class.name == volume.class) else { return };
    if volume.user_bytes == 0 {
        return;
    }
    let spares =
        alive.checked_sub(volume.scheme.data_shards()).map(|spares| spares.min(risk.volumes_by_spares.len() - 1));
    if let Some(spares) = spares {
        risk.volumes_by_spares[spares] += 1;
    } else {
        risk.unreadable += 1;
        risk.unreadable_bytes += volume.user_bytes;
    }
    if alive < volume.slots.len() {
        risk.weakened.insert((spares, volume.id));
    }
}
