//! The stored rows and their tables. Numbers of tables and fields are never reused; golden bytes are in `tests.rs`.

use std::{collections::BTreeMap, fmt};

use minicbor::{Decode, Encode};
use strongroom_types::{
    ChunkIndex, DiskId, DistrictName, ErasureScheme, ItemId, KeyHash, Message, NodeId, PlacementEpoch, RecordSeq,
    ShardIndex, ToMessage, UnixMillis, VolumeId, msg, named,
    rows::{Key, Table},
};

use crate::{durability::DurabilityPolicy, name::ClassName, node_kind::NodeKind};

/// Every node that was ever registered.
pub(crate) const NODES: Table<NodeId, NodeRow> = Table::new(100, "nodes");
pub(crate) const CLASSES: Table<ClassName, ClassRow> = Table::new(101, "classes");
/// Every volume that was ever opened.
pub(crate) const VOLUMES: Table<VolumeId, VolumeRow> = Table::new(102, "volumes");
/// The volumes that stand open, by class: an index over [`VOLUMES`].
pub(crate) const OPEN_VOLUMES: Table<(ClassName, VolumeId), VolumeId> = Table::new(103, "open-volumes");
/// The load of each disk: a sum over [`VOLUMES`], so that placement need not read them all.
pub(crate) const DISK_USE: Table<(NodeId, DiskId), DiskUseRow> = Table::new(104, "disk-use");
pub(crate) const META: Table<(), MetaRow> = Table::new(105, "topology-meta");
/// Bad shards that wait for repair.
pub(crate) const REPAIRS: Table<RepairKey, RepairRow> = Table::new(106, "repairs");
/// How many of [`REPAIRS`] are on a node.
pub(crate) const BAD_ON_NODE: Table<NodeId, u64> = Table::new(107, "bad-on-node");
/// How many of [`REPAIRS`] are of a volume, by who reported them.
pub(crate) const QUEUED_IN_VOLUME: Table<(VolumeId, NodeId), u64> = Table::new(108, "queued-in-volume");
/// How many of [`REPAIRS`] a node reported.
pub(crate) const QUEUED_BY: Table<NodeId, u64> = Table::new(109, "queued-by");
/// Slots that are on their way elsewhere, at most one of a volume.
pub(crate) const MOVES: Table<VolumeId, MoveRow> = Table::new(185, "slot-moves");
/// Places that slots have left, until disks are ordered to erase what is there.
pub(crate) const LEFT: Table<VacatedPlace, VacatedPlace> = Table::new(186, "left-places");
/// Nodes and disks that do not answer.
pub(crate) const UNREACHABLE: Table<NodeOrDisk, UnreachableRow> = Table::new(187, "away");
/// Volumes that no longer count, because they hold nothing that can be kept.
pub(crate) const ABANDONED: Table<VolumeId, VolumeId> = Table::new(188, "abandoned-volumes");

/// Places that slots have left, and that may have shards which the new ones lack.
pub(crate) const OLD_PLACES: Table<VacatedPlace, MoveRow> = Table::new(207, "old-places");
/// Disks that were removed from their nodes for good.
pub(crate) const REMOVED_DISKS: Table<(NodeId, DiskId), NodeId> = Table::new(208, "removed-disks");
/// The spreading of slots that is under way.
pub(crate) const REBALANCE: Table<(), RebalanceRow> = Table::new(209, "spread");

/// [`REPAIRS`] by disk, those of chunks with the fewest spares first: what a node works on.
pub(crate) const REPAIRS_BY_DISK: Table<Urgency, RepairRow> = Table::new(181, "repairs-by-disk");
/// Since when something has waited for repair without a break; no row where nothing does.
pub(crate) const REPAIRING_SINCE: Table<(), UnixMillis> = Table::new(182, "repairing-since");
/// How far each disk has been looked through.
pub(crate) const SCRUBS: Table<DiskId, ScrubRow> = Table::new(183, "scrubs");

named! {
    /// A node's life: in service → draining → drained → removed, reversible until removed.
    pub enum NodeState {
        /// Takes new volumes.
        0 InService = "in-service",
        /// Takes no new volume; its slots are being moved elsewhere.
        1 Draining = "draining",
        /// Holds no slot of any volume.
        2 Drained = "drained",
        /// Gone for good; the row stays so that the id is never reused.
        3 Removed = "removed",
    }
}

impl fmt::Display for NodeState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

named! {
    /// The permitted use of a disk.
    pub enum DiskState {
        /// Takes new volumes.
        0 InService = "in-service",
        /// Takes no new volume; its slots are being moved elsewhere.
        1 Draining = "draining",
        /// Stopped by a fault: it takes nothing, and what it held is repaired elsewhere.
        2 Failed = "failed",
    }
}

impl fmt::Display for DiskState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DiskRow {
    /// As in the disk's marker.
    #[n(0)]
    pub id: DiskId,
    #[n(1)]
    pub state: DiskState,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NodeRow {
    /// Also its Raft id.
    #[n(0)]
    pub id: NodeId,
    /// The failure domain it stands in, for its whole life.
    #[n(1)]
    pub district: DistrictName,
    /// Where it is in its life.
    #[n(2)]
    pub state: NodeState,
    /// Where clients reach it, as `host:port`.
    #[n(3)]
    pub client_address: String,
    /// Where peers reach it, as `host:port`.
    #[n(4)]
    pub peer_address: String,
    /// The key of its peer certificate.
    #[n(5)]
    pub peer_key: KeyHash,
    /// Free facts for people: rack, machine, contract.
    #[n(6)]
    pub labels: BTreeMap<String, String>,
    #[n(7)]
    pub disks: Vec<DiskRow>,
    /// Whether it is a voter of the metadata group.
    #[n(8)]
    pub voter: bool,
    /// The verifier key of its checkpoint cosignatures, as a C2SP vkey line.
    #[n(9)]
    pub cosigner_vkey: String,
    /// The verifier key of its compliance-clock readings, as a C2SP vkey line.
    #[n(10)]
    pub clock_vkey: String,
    /// Whether it keeps the catalogue.
    #[n(11)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub kind: NodeKind,
}

/// A class: what it promises and the widest scheme to keep it by.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ClassRow {
    #[n(0)]
    pub name: ClassName,
    /// The loss that its chunks survive.
    #[n(1)]
    pub promise: DurabilityPolicy,
    /// The scheme on a whole cluster; narrower ones with the same parity are used when nodes are missing.
    #[n(2)]
    pub widest: ErasureScheme,
}

impl ClassRow {
    /// The slots of one volume that a district with so many nodes may hold.
    pub(crate) fn max_slots_per_district(&self, nodes: usize) -> usize {
        self.promise.max_slots_per_district(self.widest, nodes)
    }
}

/// Where one shard of every chunk of a volume lives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, minicbor::Encode, minicbor::Decode)]
pub struct Slot {
    #[n(0)]
    pub node: NodeId,
    #[n(1)]
    pub disk: DiskId,
}

/// Why a volume takes no more chunks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum CloseReason {
    /// It reached its size.
    #[n(0)]
    Full,
    /// The node or disk of this slot takes no more shards.
    #[n(1)]
    DeadSlot {
        #[n(0)]
        slot: ShardIndex,
    },
    /// A volume of a wider scheme, or of the class as it was redefined, took its place.
    #[n(2)]
    Superseded,
}

/// Whether a volume takes new chunks. Closed is for good.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum VolumeState {
    /// It does.
    #[n(0)]
    Open,
    /// It does not; chunks that were on their way when it closed still count.
    #[n(1)]
    Closed {
        #[n(0)]
        why: CloseReason,
    },
}

/// A placement group.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct VolumeRow {
    /// Counted from 1.
    #[n(0)]
    pub id: VolumeId,
    /// Whose promise it keeps.
    #[n(1)]
    pub class: ClassName,
    /// For every chunk in it, for good.
    #[n(2)]
    pub scheme: ErasureScheme,
    /// k data slots, then m parity slots.
    #[n(3)]
    pub slots: Vec<Slot>,
    #[n(4)]
    pub state: VolumeState,
    /// Raised when a slot moves.
    #[n(5)]
    pub placement_epoch: PlacementEpoch,
    /// Bytes of originals in it.
    #[n(6)]
    pub user_bytes: u64,
    /// Since which placement epoch each slot is where it is; empty while none has moved.
    #[n(7)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub since: Vec<PlacementEpoch>,
}

impl VolumeRow {
    /// The placement epoch in the address of a slot's shards, for a chunk that was written at `written`. Where a slot has moved
    /// since, its shards have the epoch of the move: so those at an old place can be told from those at a new one, also on a disk
    /// that the slot returned to.
    #[must_use]
    pub fn shard_epoch(&self, slot: ShardIndex, written: PlacementEpoch) -> PlacementEpoch {
        self.slot_placement_epoch(slot).max(written)
    }

    /// Since which placement epoch a slot is where it is.
    #[must_use]
    pub fn slot_placement_epoch(&self, slot: ShardIndex) -> PlacementEpoch {
        self.since.get(usize::from(slot.0)).copied().unwrap_or(PlacementEpoch(0))
    }

    #[must_use]
    pub fn is_open(&self) -> bool {
        match self.state {
            VolumeState::Open => true,
            VolumeState::Closed { .. } => false,
        }
    }

    /// Bytes that each slot carries, but for padding and headers.
    #[must_use]
    pub fn slot_bytes(&self) -> u64 {
        let data = u64::try_from(self.scheme.data_shards()).expect("at most 16");
        self.user_bytes.div_ceil(data)
    }

    /// The slot on this node, if there is one.
    #[must_use]
    pub fn slot_on_node(&self, node: NodeId) -> Option<ShardIndex> {
        let position = self.slots.iter().position(|slot| slot.node == node)?;
        Some(ShardIndex(u8::try_from(position).expect("at most 20 slots")))
    }
}

/// A node with all its disks, or one disk of it: what can be lost or comes back as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, minicbor::Encode, minicbor::Decode)]
pub struct NodeOrDisk {
    #[n(0)]
    pub node: NodeId,
    /// None for the whole node.
    #[n(1)]
    pub disk: Option<DiskId>,
}

impl NodeOrDisk {
    /// Whether a slot is on it.
    #[must_use]
    pub fn contains_slot(&self, slot: &Slot) -> bool {
        slot.node == self.node && self.disk.is_none_or(|disk| disk == slot.disk)
    }
}

impl ToMessage for NodeOrDisk {
    fn to_message(&self) -> Message {
        match self.disk {
            None => msg!("the-node", node = self.node),
            Some(disk) => msg!("the-node-disk", disk = disk.short(), node = self.node),
        }
    }
}

impl Key for NodeOrDisk {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        self.node.write_to(bytes);
        if let Some(disk) = self.disk {
            disk.write_to(bytes);
        }
    }
}

/// A node or disk that does not answer. The row is gone when it answers again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct UnreachableRow {
    #[n(0)]
    pub part: NodeOrDisk,
    /// When that was noticed.
    #[n(1)]
    pub since: UnixMillis,
    /// When it counts as lost, if it is not back by then.
    #[n(2)]
    pub lost_at: UnixMillis,
    /// Whether it is: what it holds is made anew elsewhere.
    #[n(3)]
    pub lost: bool,
}

named! {
    /// Why a slot goes elsewhere.
    pub enum MoveCause {
        /// Its node or disk is lost or failed.
        0 Lost = "lost",
        /// Its node or disk is drained.
        1 Drained = "drained",
        /// The volume does not keep its class's promise as it lies.
        2 DurabilityPolicy = "promise",
        /// Its disk is fuller than others.
        3 Rebalance = "spread",
    }
}

/// A slot that is on its way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct MoveRow {
    #[n(0)]
    pub volume: VolumeId,
    #[n(1)]
    pub slot: ShardIndex,
    /// Where it was when the move was planned.
    #[n(2)]
    pub from: Slot,
    /// Whose node works the move off.
    #[n(3)]
    pub to: Slot,
    #[n(4)]
    pub cause: MoveCause,
    /// The volume's placement epoch when the move was planned.
    #[n(5)]
    pub planned_epoch: PlacementEpoch,
    /// Whether the volume names the new place. Chunks that were added during the copy are looked for once more.
    #[n(6)]
    pub moved: bool,
    /// Since which placement epoch it was at the old place.
    #[n(7)]
    pub since: PlacementEpoch,
}

impl MoveRow {
    /// The placement epoch of the shards at the new place.
    #[must_use]
    pub const fn new_epoch(&self) -> PlacementEpoch {
        PlacementEpoch(self.planned_epoch.0 + 1)
    }

    /// The old place, with what nobody needs there once the move is over.
    #[must_use]
    pub const fn old_place(&self) -> VacatedPlace {
        VacatedPlace { disk: self.from.disk, volume: self.volume, slot: self.slot, epoch: self.planned_epoch }
    }
}

/// The spreading of slots over all disks, as long as it is under way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RebalanceRow {
    /// When it was asked for.
    #[n(0)]
    pub since: UnixMillis,
    /// Until when it rests.
    #[n(1)]
    pub rests_until: Option<UnixMillis>,
}

impl RebalanceRow {
    /// Whether it rests at this committed time.
    #[must_use]
    pub fn is_paused(&self, now: UnixMillis) -> bool {
        self.rests_until.is_some_and(|until| until > now)
    }
}

/// A place that a slot has left, with the newest placement epoch of the shards there that nobody needs any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, minicbor::Encode, minicbor::Decode)]
pub struct VacatedPlace {
    #[n(0)]
    pub disk: DiskId,
    #[n(1)]
    pub volume: VolumeId,
    #[n(2)]
    pub slot: ShardIndex,
    #[n(3)]
    pub epoch: PlacementEpoch,
}

impl Key for VacatedPlace {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        self.volume.write_to(bytes);
        bytes.push(self.slot.0);
        self.disk.write_to(bytes);
    }
}

/// The load of a disk. The row is gone when it carries nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub(crate) struct DiskUseRow {
    #[n(0)]
    pub disk: DiskId,
    /// Volumes, open or closed, with a slot on it.
    #[n(1)]
    pub volumes: u64,
    /// Bytes of the closed ones. Those of open volumes grow with every step of an upload and are read there.
    #[n(2)]
    pub closed_bytes: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub(crate) struct MetaRow {
    #[n(0)]
    pub next_volume: VolumeId,
    /// Since the cluster began anew: places that volumes below this one leave are kept.
    #[n(1)]
    pub kept_below: Option<VolumeId>,
    /// Over how many districts a new volume spreads; none for as many as possible.
    #[n(2)]
    pub span: Option<u32>,
}

impl MetaRow {
    pub(crate) const FIRST: Self = Self { next_volume: VolumeId(1), kept_below: None, span: None };
}

named! {
    pub enum FaultKind {
        /// The node answers that it has no such shard.
        0 Missing = "missing",
        /// Its checksum or header does not fit.
        1 Corrupt = "corrupt",
        /// Its checksum fits, but it is not the shard of the chunk.
        2 Lying = "lying",
        /// It was not durable when its chunk counted: nothing went wrong with it since.
        3 Absent = "absent",
    }
}

named! {
    /// Why a shard could not be made good when it was tried last.
    pub enum Hindrance {
        /// Fewer good shards of its chunk answer than are needed.
        0 TooFewShards = "too few good shards answer",
        /// Its disk has no room for it.
        1 DiskFull = "the disk is full",
        /// Its disk takes no writes, or does not answer.
        2 DiskUnavailable = "the disk takes no writes",
        /// It was written, and the medium does not give it back.
        3 NotReadBack = "the disk does not give back what was written",
        /// Its disk was once told to erase it, and takes it no more.
        4 Erased = "the disk was told to erase it",
    }
}

/// A bad shard that waits for repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RepairRow {
    #[n(0)]
    pub volume: VolumeId,
    #[n(1)]
    pub slot: ShardIndex,
    #[n(2)]
    pub item: ItemId,
    #[n(3)]
    pub chunk: ChunkIndex,
    /// The node that holds the slot.
    #[n(4)]
    pub node: NodeId,
    #[n(5)]
    pub disk: DiskId,
    /// The fault, as it was first seen.
    #[n(6)]
    pub kind: FaultKind,
    /// The node that found it.
    #[n(7)]
    pub reporter: NodeId,
    #[n(8)]
    pub first_seen: UnixMillis,
    /// Why its node could not repair it; none if it was not tried yet.
    #[n(9)]
    pub hindrance: Option<Hindrance>,
}

/// How far a disk has been looked through, shard by shard.
///
/// ```text
///  Named ─ every shard that the volumes name is read ─► Listed ─ every shard that is there is named ─► Done
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum ScrubPosition {
    /// Shards that have to be there are read, volume by volume.
    #[n(0)]
    Named {
        /// The volume that is being looked through.
        #[n(0)]
        volume: VolumeId,
        /// The last item of it that was.
        #[n(1)]
        after: Option<ItemId>,
    },
    /// Shards that are there are looked up, item by item.
    #[n(1)]
    Listed {
        /// The last item that was.
        #[n(0)]
        after: Option<ItemId>,
    },
    #[n(2)]
    Done,
}

/// The findings of a pass through a disk so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ScrubCounts {
    /// Shards that were read.
    #[n(0)]
    pub shards: u64,
    /// Their payloads.
    #[n(1)]
    pub payload_bytes: u64,
    /// Shards that should be there and are not.
    #[n(2)]
    pub missing: u64,
    /// Shards that the medium does not give back as they were.
    #[n(3)]
    pub corrupt: u64,
    /// Shards that nothing names.
    #[n(4)]
    pub extra: u64,
    /// Shards whose slot is elsewhere.
    #[n(5)]
    pub misplaced: u64,
}

/// A pass through a disk that was finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FinishedScrub {
    #[n(0)]
    pub at: UnixMillis,
    #[n(1)]
    pub counts: ScrubCounts,
}

/// A pass through a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ScrubRow {
    #[n(0)]
    pub disk: DiskId,
    #[n(1)]
    pub node: NodeId,
    #[n(2)]
    pub began: UnixMillis,
    /// When this was said.
    #[n(3)]
    pub seen_at: UnixMillis,
    /// How far it is.
    #[n(4)]
    pub place: ScrubPosition,
    #[n(5)]
    pub counts: ScrubCounts,
    /// Shards on the disk, of which the pass has read some.
    #[n(6)]
    pub shards_on_disk: u64,
    /// Whether somebody asked for it: then it does not take its time.
    #[n(7)]
    pub asked_for: bool,
    /// The newest record that asked for a pass when it began.
    #[n(8)]
    pub order: Option<RecordSeq>,
    /// The last pass that was finished.
    #[n(9)]
    pub finished: Option<FinishedScrub>,
}

/// Where a bad shard stands in the order of what its disk's node repairs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Urgency {
    pub(crate) disk: DiskId,
    /// Shards of its chunk that can still be lost.
    pub(crate) spares: u8,
    pub(crate) shard: RepairKey,
}

impl Key for Urgency {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        self.disk.write_to(bytes);
        bytes.push(self.spares);
        self.shard.write_to(bytes);
    }
}

/// The shard of a chunk in a slot: what is repaired at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RepairKey {
    pub(crate) volume: VolumeId,
    pub(crate) slot: ShardIndex,
    pub(crate) item: ItemId,
    pub(crate) chunk: ChunkIndex,
}

impl Key for RepairKey {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        self.volume.write_to(bytes);
        bytes.push(self.slot.0);
        self.item.write_to(bytes);
        self.chunk.write_to(bytes);
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Stage {
    #[n(0)]
    Leaving,
    /// No manifest has named it since this time.
    #[n(1)]
    Retired(#[n(0)] UnixMillis),
    #[n(2)]
    Released,
}
