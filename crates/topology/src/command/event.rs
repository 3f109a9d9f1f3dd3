//! The changes of the topology that become ledger records.

use strongroom_types::{DiskId, DistrictName, ErasureScheme, ItemId, KeyHash, NodeId, UnixMillis, VolumeId};

use crate::{
    durability::DurabilityPolicy,
    name::ClassName,
    node_kind::NodeKind,
    row::{DiskRow, DiskState, NodeOrDisk, NodeState, RepairRow, ScrubRow},
};

/// A change of nodes or classes, or a fault, that the ledger records.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Event {
    /// A volume with lost slots stopped counting.
    #[n(41)]
    VolumeAbandoned {
        #[n(0)]
        volume: VolumeId,
    },
    /// A node was registered.
    #[n(0)]
    NodeRegistered {
        #[n(0)]
        node: NodeId,
        /// Where it stands.
        #[n(1)]
        district: DistrictName,
        /// Its peer certificate's key.
        #[n(2)]
        peer_key: KeyHash,
        /// Its cosigner key.
        #[n(3)]
        cosigner_vkey: String,
        /// Its clock key.
        #[n(4)]
        clock_vkey: String,
    },
    /// A node's addresses, labels or disks changed.
    #[n(1)]
    NodeUpdated {
        #[n(0)]
        node: NodeId,
        #[n(1)]
        disks: Vec<DiskRow>,
    },
    /// A node took a step of its life.
    #[n(2)]
    NodeStateChanged {
        #[n(0)]
        node: NodeId,
        #[n(1)]
        from: NodeState,
        #[n(2)]
        to: NodeState,
    },
    /// A node took a step between keeping the catalogue and holding only shards.
    #[n(60)]
    KindChanged {
        #[n(0)]
        node: NodeId,
        #[n(1)]
        from: NodeKind,
        #[n(2)]
        to: NodeKind,
    },
    /// The voter set changed; a majority of `from` must cosign this record.
    #[n(3)]
    VoterSetChanged {
        /// Before, by id.
        #[n(0)]
        from: Vec<NodeId>,
        /// After, by id.
        #[n(1)]
        to: Vec<NodeId>,
    },
    /// A class was defined or strengthened.
    #[n(4)]
    ClassDefined {
        #[n(0)]
        name: ClassName,
        #[n(1)]
        promise: DurabilityPolicy,
        #[n(2)]
        widest: ErasureScheme,
    },
    /// A shard was found bad for the first time.
    #[n(5)]
    ShardFaultFound(#[n(0)] RepairRow),
    /// Shards that had been found bad are good again.
    #[n(6)]
    ShardsRepaired {
        #[n(0)]
        node: NodeId,
        #[n(1)]
        disk: DiskId,
        #[n(2)]
        shards: u64,
        /// Whose, each once.
        #[n(3)]
        items: Vec<ItemId>,
    },
    /// Every shard of a disk was looked at.
    #[n(7)]
    ScrubFinished(#[n(0)] ScrubRow),
    /// A node has new keys: those before are nobody's any more.
    #[n(17)]
    KeysReplaced {
        #[n(0)]
        node: NodeId,
        /// Of its peer certificate.
        #[n(1)]
        peer_key: KeyHash,
    },
    /// A node or disk counts as lost: what it holds is made anew elsewhere.
    #[n(9)]
    PartLost {
        #[n(0)]
        part: NodeOrDisk,
        /// When it was noticed that it does not answer.
        #[n(1)]
        since: UnixMillis,
    },
    /// A node or disk that counted as lost answers again.
    #[n(10)]
    PartBack {
        #[n(0)]
        part: NodeOrDisk,
    },
    /// A disk is drained, or is in service again.
    #[n(11)]
    DiskStateChanged {
        #[n(0)]
        node: NodeId,
        #[n(1)]
        disk: DiskId,
        #[n(2)]
        state: DiskState,
    },
    /// Slots have spread: no disk is much fuller than another that could take from it.
    #[n(27)]
    SlotsRebalanced {
        /// When it began.
        #[n(0)]
        since: UnixMillis,
    },
}
