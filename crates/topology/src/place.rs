//! Choosing slots: which nodes and disks a new volume takes, and how wide it can be. Pure.
//!
//! Each slot goes to the district that has the fewest so far, and there to the least loaded node and disk. Ties go to
//! the lesser load, then the lesser name or id: the same rows always give the same slots.
//!
//! No cap on a district is needed to keep the promise. A scheme fits when the districts, each counted with at most m
//! nodes, hold k+m slots; filling all of them evenly then ends before any has taken m+1.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_types::{
    Cite, DiskId, DistrictName, ErasureScheme, Joint, Message, NodeId, Reason, Refusal, VolumeId, msg,
};

use crate::{
    command::DiskSpace,
    crossing::Crossing,
    durability::{self, DurabilityPolicy},
    row::{ClassRow, DiskRow, DiskState, DiskUseRow, NodeRow, NodeState, Slot, VolumeRow},
};

/// Names in a refusal's remedy, beyond which the rest is counted.
const NAMED_NODES_MAX: usize = 8;
/// A node with so many slots among the volumes that take chunks side by side waits until the others have as many. The
/// mean is one, so an empty node still catches up.
const CROWDED_SLOTS: usize = 2;
/// Districts whose emptiest disks lie within the same step of this size count as equally full.
const EQUALLY_FULL_BYTES: u64 = 512 << 30;

/// Nodes and disks that the caller knows to take nothing now, whatever the rows say.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Avoid<'a> {
    pub(crate) nodes: &'a [NodeId],
    pub(crate) disks: &'a [DiskId],
}

/// The nodes that can take a slot now: in service, reachable for the caller, and with a disk that takes shards.
pub(crate) struct Candidates<'a> {
    nodes: Vec<&'a NodeRow>,
    avoid: Avoid<'a>,
}

impl<'a> Candidates<'a> {
    pub(crate) fn from_usable_nodes(nodes: &'a [NodeRow], avoid: Avoid<'a>) -> Self {
        Self { nodes: nodes.iter().filter(|node| why_node_is_unusable(node, avoid).is_none()).collect(), avoid }
    }

    pub(crate) fn node_count(&self) -> usize {
        self.nodes.len()
    }

    pub(crate) fn district_count(&self) -> usize {
        self.nodes_by_district().len()
    }

    /// Whether this slot's node and disk are among them.
    pub(crate) fn contains_slot(&self, slot: &Slot) -> bool {
        self.nodes
            .iter()
            .find(|node| node.id == slot.node)
            .is_some_and(|node| usable_disks(node, self.avoid).any(|disk| disk.id == slot.disk))
    }

    /// The widest scheme of the class that they can carry and that keeps its promise; none if even 1+m does not fit.
    pub(crate) fn widest_scheme(&self, class: &ClassRow) -> Option<ErasureScheme> {
        class.promise.widest_scheme(class.widest, self.nodes_by_district().values().map(Vec::len))
    }

    /// The slots of a new volume.
    ///
    /// Panics where the scheme does not fit; [`Self::widest_scheme`] says which one does.
    pub(crate) fn choose_slots(&self, scheme: ErasureScheme, load: &Load) -> Vec<Slot> {
        let mut queues: Vec<DistrictQueue> =
            self.nodes_by_district().into_values().map(|nodes| DistrictQueue::new(&nodes, self.avoid, load)).collect();
        (0..scheme.total_shards())
            .map(|_| {
                let next =
                    queues.iter_mut().filter(|queue| !queue.is_exhausted()).min_by_key(|queue| queue.preference_key());
                next.expect("the scheme fits these nodes").pop_next_slot()
            })
            .collect()
    }

    /// Whether one of their districts has no slot in these volumes.
    pub(crate) fn has_district_without_slot(&self, open: &[VolumeRow]) -> bool {
        self.nodes_by_district().values().any(|nodes| total_slots_on_nodes(nodes, open) == 0)
    }

    /// Those in the districts that the next volume takes under a span: the districts with the fewest open slots for
    /// each node, then the least loaded. One that has no open slot is among them, however small it is.
    ///
    /// The `lot`, which is the number of that volume, decides among districts that are about equally full. By load alone,
    /// the same districts would keep meeting, and only their lines would have shards to send in a rebuild.
    pub(crate) fn narrow_to_span_districts(
        &self,
        (span, lot): (u32, VolumeId),
        (class, scheme): (&ClassRow, ErasureScheme),
        open: &[VolumeRow],
        load: &Load,
    ) -> Self {
        let mut districts: Vec<_> = self.nodes_by_district().into_values().collect();
        districts.sort_by_cached_key(|nodes| {
            let rank @ (_, least, _) = DistrictQueue::new(nodes, self.avoid, load).preference_key();
            let drawn = (least.disk.bytes / EQUALLY_FULL_BYTES, deterministic_random(lot, nodes[0].id));
            (total_slots_on_nodes(nodes, open) * crate::NODES_MAX / nodes.len(), drawn, rank)
        });
        let rooms: Vec<_> = districts.iter().map(|nodes| class.max_slots_per_district(nodes.len())).collect();
        let picked =
            pick_districts(&rooms, usize::from(self.has_district_without_slot(open)), span, scheme.total_shards());
        Self { nodes: picked.into_iter().flat_map(|index| &districts[index]).copied().collect(), avoid: self.avoid }
    }

    /// The place to which a slot of a volume goes. Promise first; then, under a span, the volume's districts; then another
    /// disk of the same node, which costs no network; then the district with the fewest slots, then load.
    pub(crate) fn choose_new_place(&self, leaving: &Leaving<'_>, load: &Load) -> Option<Slot> {
        let strays = |target: &Target<'_>| target.keeps_promise && leaving.is_outside_span(target.district);
        let targets = self.move_targets(leaving, load).into_iter();
        targets
            .min_by_key(|target| (!target.keeps_promise, strays(target), target.preference_key()))
            .map(|target| target.slot)
    }

    /// The place at which a lost slot is rebuilt. Promise first; then the district whose line has least to bring in, so that
    /// all lines share the rebuild of a node.
    ///
    /// No district gets more of the volume than its fullest had, because the loss of a district would then cost more. The
    /// exception is a volume for which that leaves a single line: a slow rebuild is the greater risk.
    pub(crate) fn choose_rebuild_place(&self, leaving: &Leaving<'_>, load: &Load) -> Option<Slot> {
        let scheme = leaving.volume.scheme;
        let targets = self.move_targets(leaving, load);
        let slots_in = |district| leaving.places.iter().filter(|(_, own)| own == district).count();
        let fullest = leaving.places.iter().map(|(_, district)| slots_in(district)).max().unwrap_or_default();
        let even = targets.iter().filter(|target| target.keeps_promise && target.neighbours < fullest);
        let has_choice = even.map(|target| target.district).collect::<BTreeSet<_>>().len() > 1;
        let slots_max = if has_choice { fullest } else { fullest.max(scheme.parity_shards()) };
        let inward_bytes = |target: &Target<'_>| {
            let fetched_shards = scheme.data_shards().saturating_sub(target.neighbours) as u64;
            let own_bytes = fetched_shards.saturating_mul(leaving.volume.slot_bytes());
            load.crossing.bytes_for_district(target.district).inward.saturating_add(own_bytes)
        };
        let best = targets.iter().min_by_key(|target| {
            let excess = (target.neighbours + 1).saturating_sub(slots_max);
            (!target.keeps_promise, excess, inward_bytes(target), target.preference_key())
        });
        best.map(|target| target.slot)
    }

    /// Each node that may take a slot, with its least loaded disk that has room.
    fn move_targets(&self, leaving: &Leaving<'_>, load: &Load) -> Vec<Target<'a>> {
        let (before, rest) = leaving.places.split_at(leaving.position);
        let others = || before.iter().chain(&rest[1..]);
        let from = &leaving.volume.slots[leaving.position];
        let bytes = leaving.volume.slot_bytes();
        // A volume may need several steps to keep its promise again: each takes a slot from a district that has too many.
        let parity = leaving.volume.scheme.parity_shards();
        let behind = others().filter(|(_, district)| *district == rest[0].1).count();
        let is_crowded = leaving.promise == DurabilityPolicy::SurviveDistrict && behind >= parity;
        let target = |node: &'a NodeRow| {
            if others().any(|(other, _)| *other == node.id) {
                return None;
            }
            let disks =
                usable_disks(node, self.avoid).filter(|disk| disk.id != from.disk && load.has_room(disk.id, bytes));
            let (disk_load, disk) = disks.map(|disk| (load.disk_load(disk.id), disk.id)).min()?;
            let mut places = leaving.places.to_vec();
            places[leaving.position] = (node.id, node.district.clone());
            let keeps_promise =
                durability::meets_policy(leaving.promise, leaving.volume.scheme, &places, &vec![true; places.len()]);
            let neighbours = others().filter(|(_, district)| *district == node.district).count();
            let is_possible = keeps_promise || leaving.may_break || is_crowded && neighbours < parity;
            is_possible.then_some(Target {
                slot: Slot { node: node.id, disk },
                district: &node.district,
                keeps_promise,
                is_other_node: node.id != from.node,
                neighbours,
                disk_load,
            })
        };
        self.nodes.iter().copied().filter_map(target).collect()
    }

    pub(crate) fn district_of_node(&self, node: NodeId) -> Option<&'a DistrictName> {
        self.nodes.iter().find(|row| row.id == node).map(|row| &row.district)
    }

    /// Whether a slot may go to this place for no other reason than load: the promise is kept, and no district gets more of the volume
    /// than the one that it leaves had.
    pub(crate) fn may_rebalance_slot_to(&self, leaving: &Leaving<'_>, to: &Slot) -> bool {
        let Some(node) = self.nodes.iter().find(|node| node.id == to.node) else { return false };
        if !self.contains_slot(to) {
            return false;
        }
        let (before, rest) = leaving.places.split_at(leaving.position);
        let others = || before.iter().chain(&rest[1..]);
        let in_district = |name: &DistrictName| others().filter(|(_, district)| district == name).count();
        let mut places = leaving.places.to_vec();
        places[leaving.position] = (node.id, node.district.clone());
        others().all(|(other, _)| *other != node.id)
            && !leaving.is_outside_span(&node.district)
            && in_district(&node.district) <= in_district(&rest[0].1)
            && durability::meets_policy(leaving.promise, leaving.volume.scheme, &places, &vec![true; places.len()])
    }

    pub(crate) fn nodes_by_district(&self) -> BTreeMap<&'a DistrictName, Vec<&'a NodeRow>> {
        let mut districts: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for node in &self.nodes {
            districts.entry(&node.district).or_default().push(*node);
        }
        districts
    }
}

/// A slot that goes elsewhere.
pub(crate) struct Leaving<'a> {
    pub(crate) volume: &'a VolumeRow,
    pub(crate) position: usize,
    /// Node and district of each slot of the volume.
    pub(crate) places: &'a [(NodeId, DistrictName)],
    pub(crate) promise: DurabilityPolicy,
    /// Whether a place will do with which the volume does not keep its promise.
    pub(crate) may_break: bool,
    pub(crate) has_span: bool,
}

impl Leaving<'_> {
    /// Whether a span is set and the volume has no slot in this district.
    fn is_outside_span(&self, district: &DistrictName) -> bool {
        self.has_span && self.places.iter().all(|(_, own)| own != district)
    }
}

/// A place that may take a slot.
struct Target<'a> {
    slot: Slot,
    district: &'a DistrictName,
    keeps_promise: bool,
    is_other_node: bool,
    /// The volume's other slots in its district.
    neighbours: usize,
    disk_load: DiskLoad,
}

impl Target<'_> {
    /// Of two that are otherwise equal, the lesser is taken.
    const fn preference_key(&self) -> (bool, usize, DiskLoad, Slot) {
        (self.is_other_node, self.neighbours, self.disk_load, self.slot)
    }
}

/// A number that looks random, and is the same on every replica. The constants are those of `SplitMix64`.
const fn deterministic_random(volume: VolumeId, node: NodeId) -> u64 {
    let mixed = (volume.0 ^ node.0.rotate_left(32)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

fn total_slots_on_nodes(nodes: &[&NodeRow], volumes: &[VolumeRow]) -> usize {
    volumes.iter().flat_map(|volume| &volume.slots).filter(|slot| nodes.iter().any(|node| node.id == slot.node)).count()
}

/// A disk's load, in order of importance: open volumes share its bandwidth now, bytes its space.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct DiskLoad {
    open: u64,
    bytes: u64,
    volumes: u64,
}

/// A node's load, in order of importance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct NodeLoad {
    crowding: usize,
    disk: DiskLoad,
    busy_slots: usize,
}

/// The load of every disk and line that carries anything.
#[derive(Debug, Default)]
pub(crate) struct Load {
    disks: BTreeMap<DiskId, DiskLoad>,
    /// The free bytes of the disks that reported them.
    free: BTreeMap<DiskId, u64>,
    /// See [`Self::set_busy_slots_per_node`].
    busy_slots: BTreeMap<NodeId, usize>,
    /// What the slots on their way send over the lines.
    pub(crate) crossing: Crossing,
}

impl Load {
    pub(crate) fn new(used: &[DiskUseRow], open: &[VolumeRow]) -> Self {
        let mut load = Self::default();
        for row in used {
            load.disks.insert(row.disk, DiskLoad { open: 0, bytes: row.closed_bytes, volumes: row.volumes });
        }
        for volume in open {
            for slot in &volume.slots {
                let disk = load.disks.entry(slot.disk).or_default();
                disk.open += 1;
                disk.bytes = disk.bytes.saturating_add(volume.slot_bytes());
            }
        }
        load
    }

    /// Counts a volume that was just opened, empty.
    pub(crate) fn add_opened_volume(&mut self, opened: &VolumeRow) {
        for slot in &opened.slots {
            let disk = self.disks.entry(slot.disk).or_default();
            disk.open += 1;
            disk.volumes += 1;
        }
    }

    /// Counts each node's slots in the volumes that take chunks side by side. By the load of disks alone, a few nodes
    /// with many empty disks would get all writes.
    pub(crate) fn set_busy_slots_per_node(&mut self, busy: &[VolumeRow]) {
        self.busy_slots.clear();
        for slot in busy.iter().flat_map(|volume| &volume.slots) {
            *self.busy_slots.entry(slot.node).or_default() += 1;
        }
    }

    /// Takes in what disks said of their room.
    pub(crate) fn with_free_space(mut self, rooms: &[DiskSpace]) -> Self {
        self.free = rooms.iter().map(|room| (room.disk, room.free_bytes)).collect();
        self
    }

    /// Counts a slot that is on its way there.
    pub(crate) fn add_slot(&mut self, to: &Slot, bytes: u64) {
        let disk = self.disks.entry(to.disk).or_default();
        disk.bytes = disk.bytes.saturating_add(bytes);
        disk.volumes += 1;
        if let Some(free) = self.free.get_mut(&to.disk) {
            *free = free.saturating_sub(slot_bytes_on_disk(bytes));
        }
    }

    /// Whether a disk has room for a slot. One that fills up on the way would be tried again and again.
    pub(crate) fn has_room(&self, disk: DiskId, bytes: u64) -> bool {
        self.free_bytes(disk) >= slot_bytes_on_disk(bytes)
    }

    /// Bytes that a disk can still take. One that said nothing is taken to have enough.
    pub(crate) fn free_bytes(&self, disk: DiskId) -> u64 {
        self.free.get(&disk).copied().unwrap_or(u64::MAX)
    }

    /// Bytes that a disk carries.
    pub(crate) fn bytes_on_disk(&self, disk: DiskId) -> u64 {
        self.disk_load(disk).bytes
    }

    fn disk_load(&self, disk: DiskId) -> DiskLoad {
        self.disks.get(&disk).copied().unwrap_or_default()
    }
}

/// The most bytes that a slot needs on a disk, with padding and headers.
pub(crate) const fn slot_bytes_on_disk(bytes: u64) -> u64 {
    bytes.saturating_add(bytes / 8)
}

/// The nodes of one district, least loaded first, each with its least loaded disk.
struct DistrictQueue {
    nodes: Vec<(NodeLoad, Slot)>,
    taken: usize,
}

impl DistrictQueue {
    fn new(nodes: &[&NodeRow], avoid: Avoid<'_>, load: &Load) -> Self {
        let best_disk = |node: &&NodeRow| {
            let busy_slots = load.busy_slots.get(&node.id).copied().unwrap_or(0);
            let with = |disk| NodeLoad { crowding: busy_slots / CROWDED_SLOTS, disk: load.disk_load(disk), busy_slots };
            usable_disks(node, avoid).map(|disk| (with(disk.id), Slot { node: node.id, disk: disk.id })).min()
        };
        let mut nodes: Vec<_> = nodes.iter().filter_map(best_disk).collect();
        nodes.sort();
        Self { nodes, taken: 0 }
    }

    fn is_exhausted(&self) -> bool {
        self.taken == self.nodes.len()
    }

    /// The lesser is served first. The list of districts is in name order, which settles what is equal here.
    fn preference_key(&self) -> (usize, NodeLoad, usize) {
        (self.taken, self.nodes[self.taken].0, self.nodes.iter().map(|(load, _)| load.busy_slots).sum())
    }

    fn pop_next_slot(&mut self) -> Slot {
        self.taken += 1;
        self.nodes[self.taken - 1].1
    }
}

/// Says what is missing where no scheme of the class fits, and who could be brought back.
pub(crate) fn durability_unmet_refusal(class: &ClassRow, nodes: &[NodeRow], avoid: Avoid<'_>) -> Refusal {
    let known: Vec<&NodeRow> = nodes.iter().filter(|node| node.state != NodeState::Removed).collect();
    let candidates = Candidates::from_usable_nodes(nodes, avoid);
    let districts = candidates.nodes_by_district().len();
    let districts_known = known.iter().map(|node| &node.district).collect::<BTreeSet<_>>().len();
    let nodes = if known.len() == 1 { msg!("the-one-node") } else { msg!("the-nodes-counted", count = known.len()) };
    let total_districts = if districts_known == 1 {
        msg!("the-one-district")
    } else {
        msg!("the-districts-counted", count = districts_known)
    };
    let message = msg!(
        "class-placement-unsatisfiable",
        class = class.name,
        durability = Message::term(class.promise),
        scheme = class.widest,
        shortfall = describe_shortage(class, candidates.node_count(), districts),
        usable_nodes = candidates.node_count(),
        total_nodes = nodes,
        usable_districts = districts,
        total_districts
    );
    Refusal::new(Reason::PromiseUnmet, Cite::NONE, message, describe_shortage_remedy(&known, avoid))
}

/// Names what the narrowest scheme of the class, 1+m, lacks.
fn describe_shortage(class: &ClassRow, nodes: usize, districts: usize) -> Message {
    let nodes_short = (class.widest.parity_shards() + 1).saturating_sub(nodes);
    let districts_short = match class.promise {
        DurabilityPolicy::SurviveNode => 0,
        // Any two districts can hold 1+m between them, if there are nodes enough.
        DurabilityPolicy::SurviveDistrict => 2_usize.saturating_sub(districts),
    };
    let more = |count| if count == 1 { msg!("the-one-more-node") } else { msg!("the-more-nodes", count) };
    match (nodes_short.max(districts_short), districts_short) {
        (nodes, 0) => more(nodes),
        (1, 1) => msg!("the-node-in-another-district"),
        (nodes, 1) => msg!("the-nodes-including-another-district", nodes = more(nodes)),
        (nodes, districts) => msg!("the-nodes-across-districts", nodes = more(nodes), districts),
    }
}

fn describe_shortage_remedy(known: &[&NodeRow], avoid: Avoid<'_>) -> Message {
    let away: Vec<_> = known
        .iter()
        .filter_map(|node| Some(msg!("with-remark", subject = node.id, remark = why_node_is_unusable(node, avoid)?)))
        .collect();
    if away.is_empty() {
        return msg!("hint-register-more-nodes");
    }
    let named = Joint::Comma.join(away.iter().take(NAMED_NODES_MAX));
    let rest = match away.len().saturating_sub(NAMED_NODES_MAX) {
        0 => Message::none(),
        more => msg!("list-and-more", count = more),
    };
    msg!("hint-recover-or-add-nodes", nodes = named, more_nodes = rest)
}

/// Why a node can take no slot now.
fn why_node_is_unusable(node: &NodeRow, avoid: Avoid<'_>) -> Option<Message> {
    if node.state != NodeState::InService {
        Some(Message::term(node.state.name()))
    } else if avoid.nodes.contains(&node.id) {
        Some(msg!("placement-node-unreachable"))
    } else if usable_disks(node, Avoid::default()).next().is_none() {
        Some(msg!("placement-no-disk-in-service"))
    } else if usable_disks(node, avoid).next().is_none() {
        Some(msg!("placement-disks-full-or-failed"))
    } else {
        None
    }
}

fn usable_disks<'a>(node: &'a NodeRow, avoid: Avoid<'a>) -> impl Iterator<Item = &'a DiskRow> {
    node.disks.iter().filter(move |disk| disk.state == DiskState::InService && !avoid.disks.contains(&disk.id))
}

/// The indexes of `span` districts that hold `slots` between them, or of as few more as it takes. `rooms` has the slots
/// that each district can hold, the preferred one first. The first `required` are taken in any case.
pub(crate) fn pick_districts(rooms: &[usize], required: usize, span: u32, slots: usize) -> Vec<usize> {
    // Whether these districts hold the slots, if the largest of those after them bring their number to `count`.
    let suffice = |picked: &[usize], count: usize| {
        let mut later = rooms[picked.last().map_or(0, |last| last + 1)..].to_vec();
        later.sort_unstable();
        let largest = later.into_iter().rev().take(count.saturating_sub(picked.len()));
        picked.iter().map(|index| rooms[*index]).chain(largest).sum::<usize>() >= slots
    };
    let mut picked: Vec<_> = (0..required).collect();
    let most = rooms.len().min(slots);
    let count = (span as usize..most).find(|count| suffice(&picked, *count)).unwrap_or(most);
    for index in required..rooms.len() {
        picked.push(index);
        if picked.len() > count || !suffice(&picked, count) {
            picked.pop();
        }
    }
    picked
}
