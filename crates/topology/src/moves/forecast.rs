//! Forecasts for operators and the leader: which volumes wait for a move, and which losses each class still survives.

use std::collections::BTreeSet;

use strongroom_types::{
    DiskId, ErasureScheme, VolumeId,
    rows::{RowError, Rows},
};

use super::{Availability, class_of, load};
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
pub fn are_wanted(rows: &dyn Rows) -> Result<bool, RowError> {
    let standing = Availability::read(rows)?;
    let slots =
        standing.nodes.iter().flat_map(|node| node.disks.iter().map(|disk| Slot { node: node.id, disk: disk.id }));
    for slot in slots.filter(|slot| standing.cause(slot).is_some()) {
        if DISK_USE.read(rows, &(slot.node, slot.disk))?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Volumes with slots that have to go elsewhere, those with the fewest spares first. `seen` says what takes nothing now; volumes that
/// it names do not matter.
pub fn waiting(rows: &dyn Rows, seen: &PlanMoves) -> Result<Vec<VolumeToMove>, RowError> {
    let standing = Availability::for_plan(rows, seen)?;
    let avoided = standing.avoided(seen);
    let candidates = Candidates::among(&standing.nodes, avoided.all());
    let (load, mut waiting) = (load(rows, &standing, seen)?, Vec::new());
    read::each_volume(rows, |volume| {
        if volume.is_open() {
            return Ok(());
        }
        let class = class_of(rows, &volume)?;
        if let Some(cause) = standing.need(&class, &volume) {
            let goes = (standing.to_go(&volume).len() as u64).max(1);
            let (spares, bytes) = (standing.spares(&volume), goes.saturating_mul(volume.slot_bytes()));
            let under_way = MOVES.read(rows, &volume.id)?;
            let comes = under_way.as_ref().is_some_and(|row| !row.moved);
            let has_place = comes || standing.next(&class, &volume, &candidates, &load).is_some();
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
pub fn afterwards(rows: &dyn Rows, seen: &PlanMoves) -> Result<Afterwards, RowError> {
    let standing = Availability::for_plan(rows, seen)?;
    let avoided = standing.avoided(seen);
    let candidates = Candidates::among(&standing.nodes, avoided.all());
    let (mut load, mut stuck) = (load(rows, &standing, seen)?, 0);
    // The moves under way are played again below.
    load.crossing = Crossing::default();
    let mut risks = empty_risks(rows, &candidates)?;
    read::each_volume(rows, |mut volume| {
        let class = class_of(rows, &volume)?;
        // Each step leaves one slot less that cannot stay; a volume that only breaks its promise takes as many at most.
        for _ in 0..2 * volume.slots.len() {
            let is_needed = !volume.is_open() && standing.need(&class, &volume).is_some();
            let next = if is_needed { standing.next(&class, &volume, &candidates, &load) } else { None };
            let Some((slot, to, _)) = next else { break };
            standing.count(&mut load, &volume, slot, &to);
            volume.slots[usize::from(slot.0)] = to;
        }
        stuck += u64::from(!volume.is_open() && standing.need(&class, &volume).is_some());
        count_risk(&mut risks, &volume, volume.slots.iter().filter(|slot| standing.is_alive(slot)).count());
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
pub fn risks(rows: &dyn Rows, without: &[NodeOrDisk], full: &[DiskId]) -> Result<Vec<ClassRisk>, RowError> {
    let standing = Availability::read(rows)?;
    let gone = |slot: &Slot| without.iter().any(|part| part.has(slot));
    let whole = without.iter().filter(|part| part.disk.is_none()).map(|part| part.node);
    let nodes: Vec<_> = whole.chain(standing.lost.nodes.iter().copied()).collect();
    let disks: Vec<_> =
        without.iter().filter_map(|part| part.disk).chain(standing.lost.disks.iter().chain(full).copied()).collect();
    let candidates = Candidates::among(&standing.nodes, Avoid { nodes: &nodes, disks: &disks });
    let mut risks = empty_risks(rows, &candidates)?;
    read::each_volume(rows, |volume| {
        let is_alive = |slot: &Slot| standing.is_alive(slot) && !gone(slot);
        let alive = volume.slots.iter().filter(|slot| is_alive(slot)).count();
        // A volume survives what its weakest chunk does. Only reading tells whether that chunk is lost.
        let bad = crate::faults::most_bad_in_a_chunk(rows, &volume, is_alive)?;
        let alive = (alive - bad).max(alive.min(volume.scheme.data()));
        count_risk(&mut risks, &volume, alive);
        Ok(())
    })?;
    Ok(risks)
}

fn empty_risks(rows: &dyn Rows, candidates: &Candidates<'_>) -> Result<Vec<ClassRisk>, RowError> {
    let risk = |class: ClassRow| ClassRisk {
        volumes_by_spares: vec![0; class.widest.parity() + 1],
        unreadable: 0,
        unreadable_bytes: 0,
        weakened: BTreeSet::new(),
        writes: candidates.widest(&class),
        class,
    };
    Ok(read::classes(rows)?.into_iter().map(risk).collect())
}

/// Counts a volume with footage, of whose slots so many are alive.
fn count_risk(risks: &mut [ClassRisk], volume: &VolumeRow, alive: usize) {
    let Some(risk) = risks.iter_mut().find(|risk| risk.class.name == volume.class) else { return };
    if volume.user_bytes == 0 {
        return;
    }
    let spares = alive.checked_sub(volume.scheme.data()).map(|spares| spares.min(risk.volumes_by_spares.len() - 1));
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
