//! Slots that spread: after nodes or disks were added, they go from fuller disks to emptier ones until those are about even.
//!
//! ```text
//!  asked for ──► a few slots at a time, behind everything else ──► no slot can go that would even things out: over
//!      ▲ │                     │
//!      │ └─ rests for a while ─┘          (ended by operators: what is on its way stays where it was)
//! ```
//! It comes to an end by itself, and nothing goes to and fro: a slot goes only where the disk that it leaves was fuller by more than
//! [`EVEN`], and is not the emptier of the two afterwards. What is on its way counts as being there. The class's promise is kept, and no
//! district gets more of a volume than another had.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_types::{
    Cite, DiskId, DistrictName, NodeId, Reason, Refusal, ShardIndex, UnixMillis, msg,
    rows::{RowError, Rows},
};

use crate::{
    command::{Event, PlanMoves, RebalanceStep},
    crossing::Crossing,
    moves::{self, Availability},
    outcome::{Outcome, done_with_events},
    place::{Candidates, Leaving, slot_bytes_on_disk},
    read,
    row::{ClassRow, DiskState, META, MoveCause, MoveRow, NodeState, REBALANCE, RebalanceRow, Slot, VolumeRow},
};

/// Disks are even that are no further apart, in thousandths of their size.
pub const EVEN: u64 = 50;
/// Slots that one plan or one look ahead goes through at most.
const LOOK_AHEAD_MAX: usize = 100_000;

/// Begins, rests or ends it.
pub(crate) fn begin_pause_or_end(rows: &mut dyn Rows, step: RebalanceStep) -> Outcome {
    let known = REBALANCE.read(rows, &())?;
    match (step, known) {
        (RebalanceStep::Begin { at }, known) => {
            let since = known.map_or(at, |row| row.since);
            REBALANCE.write(rows, &(), &RebalanceRow { since, rests_until: None });
        }
        (RebalanceStep::Rest { until }, Some(row)) => {
            REBALANCE.write(rows, &(), &RebalanceRow { rests_until: Some(until), ..row });
        }
        (RebalanceStep::End, Some(_)) => {
            REBALANCE.remove(rows, &());
            moves::end_needless_moves(rows)?;
        }
        (RebalanceStep::Rest { .. } | RebalanceStep::End, None) => {
            let remedy = msg!("hint-start-rebalance");
            return Err(Refusal::new(Reason::WrongState, Cite::NONE, msg!("rebalance-not-running"), remedy).into());
        }
    }
    done_with_events(Vec::new())
}

/// Plans what can go now: one slot for each node that gives or takes. Where nothing is left, the spreading is over.
pub(crate) fn plan_and_begin_moves(rows: &mut dyn Rows, seen: &PlanMoves) -> Outcome {
    let Some(RebalanceRow { since, .. }) = REBALANCE.read(rows, &())? else { return done_with_events(Vec::new()) };
    let under_way: Vec<_> =
        moves::moves_under_way(rows)?.into_iter().filter(|row| row.cause == MoveCause::Rebalance).collect();
    let mut working: BTreeSet<_> = under_way.iter().flat_map(|row| [row.from.node, row.to.node]).collect();
    let standing = Availability::read(rows)?;
    let avoided = standing.avoided_places(seen);
    let mut level =
        Level::read(rows, seen, &standing, Candidates::from_usable_nodes(standing.nodes(), avoided.as_avoid()))?;
    let mut planned = Vec::new();
    while planned.len() + under_way.len() < moves::MOVES_MAX {
        let Some(step) = level.choose_next_step(&working) else { break };
        working.extend([step.from.node, step.to.node]);
        planned.push((level.volumes[step.volume].row.clone(), step.slot, step.to));
        level.simulate_step(&step);
        level.exclude_volume(step.volume);
    }
    if planned.is_empty() && under_way.is_empty() {
        REBALANCE.remove(rows, &());
        return done_with_events(vec![Event::SlotsRebalanced { since }]);
    }
    for (volume, slot, to) in planned {
        moves::begin_move(rows, &volume, (slot, to), MoveCause::Rebalance);
    }
    done_with_events(Vec::new())
}

/// The spreading that is under way.
pub fn read_current(rows: &dyn Rows) -> Result<Option<RebalanceRow>, RowError> {
    REBALANCE.read(rows, &())
}

/// Whether a slot that only spreads waits at this time: operators let it rest, or another one has to go.
pub fn is_paused_or_yielding(rows: &dyn Rows, now: UnixMillis) -> Result<bool, RowError> {
    let rests = REBALANCE.read(rows, &())?.is_some_and(|row| row.is_paused(now));
    Ok(rests
        || moves::moves_under_way(rows)?.iter().any(|row: &MoveRow| !row.moved && row.cause != MoveCause::Rebalance))
}

/// The forecast of spreading.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RebalanceForecast {
    pub slots: u64,
    pub bytes: u64,
    /// Thousandths of its size that the fullest disk carries, and the emptiest.
    pub before: (u64, u64),
    /// The same afterwards.
    pub after: (u64, u64),
    pub crossing: Crossing,
}

/// The moves left until disks are about even; with no move under way, all that spreading would move.
pub fn forecast_remaining_moves(rows: &dyn Rows, seen: &PlanMoves) -> Result<RebalanceForecast, RowError> {
    let standing = Availability::read(rows)?;
    let avoided = standing.avoided_places(seen);
    let mut level =
        Level::read(rows, seen, &standing, Candidates::from_usable_nodes(standing.nodes(), avoided.as_avoid()))?;
    let mut ahead = RebalanceForecast { before: level.fullest_and_emptiest_fill(), ..RebalanceForecast::default() };
    let nobody = BTreeSet::new();
    for _ in 0..LOOK_AHEAD_MAX {
        let Some(step) = level.choose_next_step(&nobody) else { break };
        ahead.slots += 1;
        ahead.bytes = ahead.bytes.saturating_add(step.bytes);
        if let Some(to) = level.candidates.district_of_node(step.to.node) {
            let (_, from) = &level.volumes[step.volume].places[usize::from(step.slot.0)];
            ahead.crossing.add_transfer(from, to, step.bytes);
        }
        level.simulate_step(&step);
    }
    ahead.after = level.fullest_and_emptiest_fill();
    Ok(ahead)
}

/// A disk in service whose size is known, with what it carries.
struct Disk {
    place: Slot,
    bytes: u64,
    total: u64,
    /// Free bytes.
    free: u64,
}

impl Disk {
    /// In thousandths.
    fn fill_per_mille(&self) -> u64 {
        used_per_mille(self.bytes, self.total)
    }
}

fn used_per_mille(bytes: u64, total: u64) -> u64 {
    u64::try_from(u128::from(bytes) * 1000 / u128::from(total.max(1))).unwrap_or(u64::MAX)
}

/// A closed volume that is well as it lies.
struct Lying {
    row: VolumeRow,
    places: Vec<(NodeId, DistrictName)>,
    class: ClassRow,
}

/// How full disks are, and what could go from one to another.
struct Level<'a> {
    candidates: Candidates<'a>,
    has_span: bool,
    disks: BTreeMap<DiskId, Disk>,
    volumes: Vec<Lying>,
    /// Slots on each disk, the largest first.
    slots: BTreeMap<DiskId, BTreeSet<(std::cmp::Reverse<u64>, usize, ShardIndex)>>,
}

/// A slot that would even things out.
struct Step {
    volume: usize,
    slot: ShardIndex,
    from: Slot,
    to: Slot,
    bytes: u64,
}

impl<'a> Level<'a> {
    fn read(
        rows: &dyn Rows,
        seen: &PlanMoves,
        standing: &'a Availability,
        candidates: Candidates<'a>,
    ) -> Result<Self, RowError> {
        let load = moves::read_disk_and_line_load(rows, standing, seen)?;
        let in_service = standing.nodes().iter().filter(|node| node.state == NodeState::InService);
        let places = in_service.flat_map(|node| {
            let in_service = node.disks.iter().filter(|disk| disk.state == DiskState::InService);
            in_service.map(|disk| Slot { node: node.id, disk: disk.id })
        });
        let disk = |place: Slot| {
            let total = seen.rooms.iter().find(|room| room.disk == place.disk)?.total_bytes;
            let disk = Disk { place, bytes: load.bytes_on_disk(place.disk), total, free: load.free_bytes(place.disk) };
            (total > 0).then_some((place.disk, disk))
        };
        let mut level = Self {
            candidates,
            has_span: standing.has_span,
            disks: places.filter_map(disk).collect(),
            volumes: Vec::new(),
            slots: BTreeMap::new(),
        };
        let under_way = moves::moves_under_way(rows)?;
        let kept_below = META.read(rows, &())?.and_then(|meta| meta.kept_below);
        read::for_each_unabandoned_volume(rows, |row| {
            if let Some(moving) = under_way.iter().find(|moving| moving.volume == row.id) {
                let bytes = row.slot_bytes();
                if let Some(from) = level.disks.get_mut(&moving.from.disk)
                    && !moving.moved
                {
                    from.bytes = from.bytes.saturating_sub(bytes);
                }
                return Ok(());
            }
            // The places of volumes from before a restore are never released, so moving them would make no room.
            // One that is being re-encoded would move without the shards that backups name.
            if row.is_open()
                || row.user_bytes == 0
                || Some(row.id) < kept_below
                || crate::narrow::reencoding_of_volume(rows, row.id)?.is_some()
            {
                return Ok(());
            }
            let class = moves::read_class_of_volume(rows, &row)?;
            if standing.volume_move_cause(&class, &row).is_none() {
                level.add_movable_volume(Lying { places: standing.slot_nodes_and_districts(&row), row, class });
            }
            Ok(())
        })?;
        Ok(level)
    }

    fn add_movable_volume(&mut self, volume: Lying) {
        let index = self.volumes.len();
        let bytes = std::cmp::Reverse(volume.row.slot_bytes());
        for (slot, place) in (0_u8..).map(ShardIndex).zip(&volume.row.slots) {
            self.slots.entry(place.disk).or_default().insert((bytes, index, slot));
        }
        self.volumes.push(volume);
    }

    /// The next slot that goes: from the fullest disk that has one, to the emptiest that can take it. The largest first, so that few go.
    fn choose_next_step(&self, working: &BTreeSet<NodeId>) -> Option<Step> {
        let mut disks: Vec<_> = self.disks.values().filter(|disk| !working.contains(&disk.place.node)).collect();
        disks.sort_by_key(|disk| (disk.fill_per_mille(), disk.place));
        disks.iter().rev().find_map(|from| {
            let emptier: Vec<_> =
                disks.iter().take_while(|to| to.fill_per_mille() + EVEN < from.fill_per_mille()).copied().collect();
            if emptier.is_empty() {
                return None;
            }
            let slots = self.slots.get(&from.place.disk)?;
            slots.iter().find_map(|(bytes, volume, slot)| {
                let to = emptier
                    .iter()
                    .find(|to| self.would_move_even_out(from, to, bytes.0) && self.may_move(*volume, *slot, to))?;
                Some(Step { volume: *volume, slot: *slot, from: from.place, to: to.place, bytes: bytes.0 })
            })
        })
    }

    fn would_move_even_out(&self, from: &Disk, to: &Disk, bytes: u64) -> bool {
        let after = used_per_mille(to.bytes.saturating_add(bytes), to.total);
        to.free >= slot_bytes_on_disk(bytes) && after <= used_per_mille(from.bytes.saturating_sub(bytes), from.total)
    }

    fn may_move(&self, volume: usize, slot: ShardIndex, to: &Disk) -> bool {
        let Lying { row, places, class } = &self.volumes[volume];
        let position = usize::from(slot.0);
        let leaving = Leaving {
            volume: row,
            position,
            places,
            promise: class.promise,
            may_break: false,
            has_span: self.has_span,
        };
        self.candidates.may_rebalance_slot_to(&leaving, &to.place)
    }

    /// Takes a step, so that the next one is chosen as if it were done.
    fn simulate_step(&mut self, step: &Step) {
        if let Some(from) = self.disks.get_mut(&step.from.disk) {
            from.bytes = from.bytes.saturating_sub(step.bytes);
        }
        let to_district = self.candidates.district_of_node(step.to.node).cloned();
        if let Some(to) = self.disks.get_mut(&step.to.disk) {
            to.bytes = to.bytes.saturating_add(step.bytes);
            to.free = to.free.saturating_sub(slot_bytes_on_disk(step.bytes));
        }
        let key = (std::cmp::Reverse(step.bytes), step.volume, step.slot);
        self.slots.entry(step.from.disk).or_default().remove(&key);
        self.slots.entry(step.to.disk).or_default().insert(key);
        let volume = &mut self.volumes[step.volume];
        let position = usize::from(step.slot.0);
        volume.row.slots[position] = step.to;
        if let Some(district) = to_district {
            volume.places[position] = (step.to.node, district);
        }
    }

    /// Leaves a volume out from here on: one slot of it moves at a time.
    fn exclude_volume(&mut self, volume: usize) {
        self.slots.values_mut().for_each(|slots| slots.retain(|(_, other, _)| *other != volume));
    }

    /// How full the fullest disk is, and the emptiest.
    fn fullest_and_emptiest_fill(&self) -> (u64, u64) {
        let fills = || self.disks.values().map(Disk::fill_per_mille);
        (fills().max().unwrap_or(0), fills().min().unwrap_or(0))
    }
}
