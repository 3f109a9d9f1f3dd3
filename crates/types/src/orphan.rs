//! A slot that was found where restored metadata does not expect it.

use std::fmt;

use crate::{DiskId, NodeId, PlacementEpoch, ShardIndex, VolumeId};

/// A slot that lies on a disk which its volume does not name: it moved after the state that was restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, minicbor::Encode, minicbor::Decode)]
pub struct OrphanSlot {
    #[n(0)]
    pub volume: VolumeId,
    #[n(1)]
    pub slot: ShardIndex,
    /// The epoch in the addresses of its shards.
    #[n(2)]
    pub epoch: PlacementEpoch,
    #[n(3)]
    pub node: NodeId,
    #[n(4)]
    pub disk: DiskId,
}

/// People sign this form.
impl fmt::Display for OrphanSlot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{} {} {} {}", self.volume, self.slot, self.epoch.0, self.node, self.disk)
    }
}
