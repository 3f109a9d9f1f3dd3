//! The commands of the topology, and their answers.

mod event;

use std::collections::BTreeMap;

use strongroom_types::{
    ChunkIndex, DiskId, DistrictName, ItemId, KeyHash, NodeId, OrphanSlot, PlacementEpoch, RecordSeq, ShardIndex,
    UnixMillis, UploadEpoch, VolumeId,
};

use crate::{
    name::ClassName,
    node_kind::NodeKind,
    row::{
        ClassRow, CloseReason, DiskRow, DiskState, FaultKind, Hindrance, NodeOrDisk, NodeState, ScrubCounts,
        ScrubPosition, Slot, VacatedPlace, VolumeRow,
    },
};
pub use event::Event;

/// A change of the topology, as it stands in the Raft log.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Command {
    /// A new node enters service. Repeating it with the same facts changes nothing, whatever became of the node.
    #[n(0)]
    RegisterNode(#[n(0)] Registration),
    /// New addresses, labels or disks of a node.
    #[n(1)]
    UpdateNode(#[n(0)] NodeUpdate),
    /// One step of a node's life.
    #[n(2)]
    SetNodeState {
        #[n(0)]
        node: NodeId,
        #[n(1)]
        state: NodeState,
    },
    /// The whole new voter set: 1, 3 or 5 nodes in service.
    #[n(3)]
    SetVoters {
        /// In any order.
        #[n(0)]
        voters: Vec<NodeId>,
    },
    /// A new class, or a stronger promise for one that exists.
    #[n(4)]
    DefineClass(#[n(0)] ClassRow),
    /// Asks for open volumes that new chunks can go to now, opening what is missing.
    #[n(5)]
    EnsureVolume {
        #[n(0)]
        class: ClassName,
        /// Nodes that the caller cannot reach.
        #[n(1)]
        avoid: Vec<NodeId>,
        /// Disks that take no shards now; the others of their nodes do.
        #[n(2)]
        #[cbor(default)]
        avoid_disks: Vec<DiskId>,
        /// For chunks that are too small to be cut: volumes of 1+m, whatever the nodes could carry.
        #[n(3)]
        #[cbor(default, skip_if = "is_unset")]
        whole: bool,
    },
    /// The volume takes no more chunks. Closing it again changes nothing.
    #[n(6)]
    CloseVolume {
        #[n(0)]
        volume: VolumeId,
        #[n(1)]
        why: CloseReason,
    },
    /// Bytes of originals that were committed into the volume; closes it when it is full.
    #[n(7)]
    AddVolumeBytes {
        #[n(0)]
        volume: VolumeId,
        /// How many more.
        #[n(1)]
        bytes: u64,
    },
    /// A slot of a closed volume now lives elsewhere: its shards were copied there and verified.
    #[n(8)]
    MoveSlot(#[n(0)] SlotMove),
    /// A shard was found bad and waits for repair. Saying it again changes nothing.
    #[n(9)]
    NoteShardFault(#[n(0)] ShardFault),
    /// The results of repairing bad shards on one disk, reported by its node. Saying it again changes nothing.
    #[n(10)]
    SettleRepairs(#[n(0)] RepairReport),
    /// Shards of a chunk that counted without them: they wait for repair. Only what commits the chunk says so.
    #[n(11)]
    NoteAbsentShards(#[n(0)] AbsentShards),
    /// How far a disk has been looked through, by the node that has it.
    #[n(12)]
    NoteScrub(#[n(0)] ScrubReport),
    /// Plans where slots of these volumes go that cannot stay. Repeating it changes nothing.
    #[n(13)]
    PlanMoves(#[n(0)] PlanMoves),
    /// The move of this volume's slot is over: everything is at the new place, or it is given up.
    #[n(14)]
    EndMove {
        #[n(0)]
        volume: VolumeId,
        /// Whether a look found everything at the new place. Without it, a slot that has moved keeps its old place as well.
        #[n(1)]
        #[cbor(default, skip_if = "is_unset")]
        whole: bool,
    },
    /// A node or disk does not answer, or does again.
    #[n(15)]
    NoteReachability(#[n(0)] ReachabilityNote),
    /// Sets the permitted use of a disk.
    #[n(16)]
    SetDiskState {
        #[n(0)]
        node: NodeId,
        #[n(1)]
        disk: DiskId,
        #[n(2)]
        state: DiskState,
    },
    /// Disks are ordered to erase what is at these places.
    #[n(17)]
    ForgetLeft {
        #[n(0)]
        places: Vec<VacatedPlace>,
    },
    /// An old place that was kept in mind has nothing any more that the new one lacks.
    #[n(31)]
    LeaveOldPlace(#[n(0)] VacatedPlace),
    /// A node answers again, without some of its disks.
    #[n(32)]
    NoteReturn(#[n(0)] NodeReturn),
    /// Slots are to spread over all disks, or no more.
    #[n(33)]
    SteerRebalance(#[n(0)] RebalanceStep),
    /// Plans the next slots that spread; with none left to plan, the spreading is over.
    #[n(34)]
    RebalanceSlots(#[n(0)] PlanMoves),
    /// A node that does not vote has drawn new keys. Nothing else of the registration counts.
    #[n(21)]
    ReplaceKeys(#[n(0)] Registration),
    /// The cluster goes on from a state after which more may have happened.
    #[n(27)]
    RestoreCluster,
    /// Volumes name the disks where their slots were found after that.
    #[n(40)]
    AdoptSlots(#[n(0)] Vec<OrphanSlot>),
    /// Takes the shards of lost chunks out of the repair queue.
    #[n(41)]
    DropRepairs {
        #[n(0)]
        volume: VolumeId,
        #[n(1)]
        item: ItemId,
        #[n(2)]
        chunks: Vec<ChunkIndex>,
    },
    /// Stops counting a volume that holds nothing that can be kept.
    #[n(42)]
    AbandonVolume(#[n(0)] VolumeId),
    /// Counts a volume again, if it is abandoned.
    #[n(43)]
    ReviveVolume(#[n(0)] VolumeId),
    /// Takes a narrow volume to its next stage.
    #[n(45)]
    AdvanceReencoding(#[n(0)] VolumeId, #[n(1)] crate::row::Stage),
    /// Counts bytes of originals that have left a narrow volume.
    #[n(46)]
    CountReencoded(#[n(0)] VolumeId, #[n(1)] u64),
    /// Gives a disk of a lost node to another node.
    #[n(44)]
    TransferDisk {
        #[n(0)]
        disk: DiskId,
        #[n(1)]
        to: NodeId,
    },
    /// Sets over how many districts a new volume spreads; none for as many as possible.
    #[n(47)]
    SetSpan(#[n(0)] Option<u32>),
    /// Nodes are to become storage nodes, or catalogue nodes. Repeating it changes nothing.
    #[n(60)]
    ChangeKind(#[n(0)] KindChange),
    /// A node has signed what it is now.
    #[n(61)]
    NoteKind(#[n(0)] NodeId, #[n(1)] NodeKind),
}

/// Volumes whose slots are to go elsewhere, in the order in which they should.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PlanMoves {
    #[n(0)]
    pub volumes: Vec<VolumeId>,
    /// Nodes that do not answer.
    #[n(1)]
    pub avoid: Vec<NodeId>,
    /// Disks that take no shards now.
    #[n(2)]
    pub avoid_disks: Vec<DiskId>,
    /// The space that disks reported. One that is not listed is taken to have enough.
    #[n(3)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub rooms: Vec<DiskSpace>,
    /// Volumes of which the new place says that it cannot make some shards.
    #[n(4)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub stalled: Vec<VolumeId>,
}

/// The space that a disk reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DiskSpace {
    #[n(0)]
    pub disk: DiskId,
    /// Bytes that it can still take.
    #[n(1)]
    pub free_bytes: u64,
    /// Bytes in all.
    #[n(2)]
    pub total_bytes: u64,
}

/// A node that was away answers, and some of its disks do not.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NodeReturn {
    #[n(0)]
    pub node: NodeId,
    /// They stay away, or lost, since when the node was.
    #[n(1)]
    pub without: Vec<DiskId>,
}

/// A step in the spreading of slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum RebalanceStep {
    /// It begins, or goes on after a rest.
    #[n(0)]
    Begin {
        /// Committed time.
        #[n(0)]
        at: UnixMillis,
    },
    /// It rests, and goes on by itself.
    #[n(1)]
    Rest {
        /// Committed time.
        #[n(0)]
        until: UnixMillis,
    },
    /// It ends where it is: what is on its way stays where it was.
    #[n(2)]
    End,
}

/// A word about a node or disk that does not answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReachabilityNote {
    #[n(0)]
    pub part: NodeOrDisk,
    #[n(1)]
    pub says: Reachability,
    /// Committed time.
    #[n(2)]
    pub at: UnixMillis,
}

/// The reported state of a node or disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Reachability {
    /// It does not answer. Said again when its time is over, it is lost.
    #[n(0)]
    Silent,
    /// It answers.
    #[n(1)]
    Back,
    /// It counts as lost after this many milliseconds, if it is not back by then; after none at once.
    #[n(2)]
    LostIn(#[n(0)] u64),
}

/// The facts that a node brings with it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Registration {
    /// Counted from 1 and never used before.
    #[n(0)]
    pub id: NodeId,
    /// The failure domain it stands in.
    #[n(1)]
    pub district: DistrictName,
    /// Where clients reach it, as `host:port`.
    #[n(2)]
    pub client_address: String,
    /// Where peers reach it, as `host:port`.
    #[n(3)]
    pub peer_address: String,
    /// The key of its peer certificate; one node each.
    #[n(4)]
    pub peer_key: KeyHash,
    /// Free facts for people.
    #[n(5)]
    pub labels: BTreeMap<String, String>,
    /// Its disks; none for a node that only holds metadata.
    #[n(6)]
    pub disks: Vec<DiskId>,
    /// The verifier key of its checkpoint cosignatures.
    #[n(7)]
    pub cosigner_vkey: String,
    /// The verifier key of its compliance-clock readings.
    #[n(8)]
    pub clock_vkey: String,
    /// What it joins as. In a node's later updates: what it is on its own disks now.
    #[n(9)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub kind: NodeKind,
}

/// The parts of a node that may change during its life. Each part replaces what was there.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NodeUpdate {
    #[n(0)]
    pub node: NodeId,
    /// Where clients reach it.
    #[n(1)]
    pub client_address: String,
    /// Where peers reach it.
    #[n(2)]
    pub peer_address: String,
    /// Free facts for people.
    #[n(3)]
    pub labels: BTreeMap<String, String>,
    /// All its disks. One that carries a slot cannot be left out.
    #[n(4)]
    pub disks: Vec<DiskRow>,
}

/// A slot's new place.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SlotMove {
    #[n(0)]
    pub volume: VolumeId,
    #[n(1)]
    pub slot: ShardIndex,
    /// The volume's epoch when the move was planned; the command is refused when it has changed since.
    #[n(2)]
    pub planned_epoch: PlacementEpoch,
    /// Where it lives now.
    #[n(3)]
    pub to: Slot,
}

/// A shard that a node found bad.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ShardFault {
    #[n(0)]
    pub item: ItemId,
    #[n(1)]
    pub chunk: ChunkIndex,
    /// The stream that wrote it.
    #[n(2)]
    pub upload_epoch: UploadEpoch,
    #[n(3)]
    pub volume: VolumeId,
    /// Its placement epoch when the chunk was written.
    #[n(4)]
    pub placement_epoch: PlacementEpoch,
    #[n(5)]
    pub slot: ShardIndex,
    /// The disk that was asked.
    #[n(6)]
    pub disk: DiskId,
    #[n(7)]
    pub kind: FaultKind,
    #[n(8)]
    pub reporter: NodeId,
    #[n(9)]
    pub seen_at: UnixMillis,
    /// How many repairs had ended before the disk was asked.
    #[n(10)]
    pub repairs_before: Option<u64>,
}

/// The results of the repairs that a node tried on one of its disks.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RepairReport {
    #[n(0)]
    pub node: NodeId,
    #[n(1)]
    pub disk: DiskId,
    /// At most [`crate::REPAIRS_PER_REPORT_MAX`].
    #[n(2)]
    pub shards: Vec<TriedShard>,
}

/// A bad shard after its repair was tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct TriedShard {
    #[n(0)]
    pub volume: VolumeId,
    #[n(1)]
    pub slot: ShardIndex,
    #[n(2)]
    pub item: ItemId,
    #[n(3)]
    pub chunk: ChunkIndex,
    #[n(4)]
    pub outcome: RepairOutcome,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum RepairOutcome {
    /// The shard is on the medium, as it must be.
    #[n(0)]
    Repaired,
    /// It does not have to be there any more: its item is gone, or its slot elsewhere.
    #[n(1)]
    NotNeeded,
    /// It stays in the queue and is tried again.
    #[n(2)]
    Hindered(#[n(0)] Hindrance),
}

/// Shards that were not durable when their chunks counted.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AbsentShards {
    #[n(0)]
    pub item: ItemId,
    #[n(1)]
    pub volume: VolumeId,
    /// Chunk and slot of each.
    #[n(2)]
    pub shards: Vec<(ChunkIndex, ShardIndex)>,
    /// The node that wrote the others.
    #[n(3)]
    pub reporter: NodeId,
    /// When.
    #[n(4)]
    pub seen_at: UnixMillis,
}

/// How far a disk has been looked through.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ScrubReport {
    #[n(0)]
    pub node: NodeId,
    #[n(1)]
    pub disk: DiskId,
    /// Where the pass is; none where a new one begins.
    #[n(2)]
    pub place: Option<ScrubPosition>,
    /// The findings of the pass so far.
    #[n(3)]
    pub counts: ScrubCounts,
    #[n(4)]
    pub shards_on_disk: u64,
    /// Whether somebody asked for the pass that begins.
    #[n(5)]
    pub asked_for: bool,
    /// The newest record that asked for a pass, where one begins.
    #[n(6)]
    pub order: Option<RecordSeq>,
    /// When, by the node's own clock, which paces it.
    #[n(7)]
    pub seen_at: UnixMillis,
}

/// The result of an accepted command.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Applied {
    /// For the caller.
    #[n(0)]
    pub answer: Answer,
    /// For the ledger, in order. Empty where nothing changed, and for volumes, which are no facts of custody.
    #[n(1)]
    pub events: Vec<Event>,
}

/// The answer to an accepted command.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Answer {
    /// It is so.
    #[n(0)]
    Done,
    /// The volume as it is now.
    #[n(1)]
    Volume(#[n(0)] VolumeRow),
    /// Open volumes of the widest scheme possible now, or of 1+m where that was asked for; at least one, by id. Spread new
    /// uploads over them.
    #[n(2)]
    Volumes(#[n(0)] Vec<VolumeRow>),
}

/// Leaves a mark out that is not set: commands from before there was one keep their bytes.
#[allow(clippy::trivially_copy_pass_by_ref, reason = "the derive passes it so")]
const fn is_unset(mark: &&bool) -> bool {
    !**mark
}

/// Operators' order that nodes change their kind.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct KindChange {
    #[n(0)]
    pub nodes: Vec<NodeId>,
    /// Whether they become storage nodes, or else catalogue nodes.
    #[n(1)]
    pub storage: bool,
    /// Whether a district may lose its last catalogue node.
    #[n(2)]
    pub last_in_district: bool,
}
