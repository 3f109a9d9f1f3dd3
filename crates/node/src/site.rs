//! The disks of one node, as the jobs see them that scrub, repair, fill and erase disks. A catalogue node runs those
//! jobs for its own disks, and for those of each storage node whose steward it is. Either way they read its replica.

pub(crate) mod attest;
mod own;

use std::sync::Arc;

use async_trait::async_trait;
use strongroom_custody::Command;
use strongroom_engine::{Catalog, Engine};
use strongroom_ledger::{PolicyFingerprint, TreeHead};
use strongroom_shardstore::{
    CheckpointProof, Chore, ChoreResult, DiskKeeper, EraseError, EraseResult, PermitError, PermitProof,
    VoterChangeProof,
};
use strongroom_types::{DiskId, NodeId, Refusal};

use crate::{
    arrivals::IncomingMoves,
    node::{Node, Settled},
    proof_turns::ProofTurns,
};

pub(crate) use own::OwnDisks;

pub(crate) struct Site {
    /// The node that has the disks.
    pub(crate) id: NodeId,
    /// The node that runs the jobs.
    pub(crate) node: Arc<Node>,
    /// The replica of `node`. It takes commands in the name of `id`.
    pub(crate) catalog: Arc<dyn Catalog>,
    pub(crate) engine: Engine,
    pub(crate) disks: Arc<dyn Disks>,
    pub(crate) proving: ProofTurns,
    pub(crate) settled: Arc<Settled>,
    pub(crate) arrivals: Arc<IncomingMoves>,
}

impl Site {
    pub(crate) fn for_own_disks(node: &Arc<Node>) -> Arc<Self> {
        Arc::new(Self {
            id: node.id,
            node: Arc::clone(node),
            catalog: node.catalog(),
            engine: node.engine.clone(),
            disks: Arc::new(OwnDisks(Arc::clone(&node.member))),
            proving: ProofTurns::default(),
            settled: Arc::clone(&node.settled),
            arrivals: Arc::clone(&node.arrivals),
        })
    }

    pub(crate) fn keeper_of_all_disks(&self) -> Arc<dyn DiskKeeper> {
        Arc::clone(&self.disks) as _
    }

    /// Whether uploads or reads are running, so that background work must yield.
    pub(crate) fn is_busy_with_uploads_or_reads(&self) -> bool {
        self.engine.is_busy() || self.disks.is_written()
    }
}

/// A node's disks, with the calls whose proofs that node verifies. A call that does not get through fails as
/// `Unavailable`, which says nothing about what a disk holds.
#[async_trait]
pub(crate) trait Disks: DiskKeeper {
    /// Whether uploads are writing to the disks now.
    fn is_written(&self) -> bool;

    async fn trust(&self, disk: DiskId) -> Result<Trust, PermitError>;

    /// Has a disk verify and store a newer checkpoint.
    async fn follow(&self, disk: DiskId, proof: CheckpointProof) -> Result<(), PermitError>;

    /// Has a disk verify a change of the voters, and trust the new ones.
    async fn trust_new_voters(&self, disk: DiskId, change: VoterChangeProof) -> Result<(), PermitError>;

    /// Has a disk verify a permit, and erase what it names.
    async fn erase_proved(&self, disk: DiskId, proof: PermitProof) -> Result<EraseResult, NotErased>;

    /// See [`strongroom_shardstore::LocalShards::run_erase_chore`].
    async fn tend(&self, disk: DiskId, chore: Chore) -> Result<ChoreResult, EraseError>;

    /// Has the disks' node sign a statement about an erasure.
    async fn attest(&self, command: Command) -> Result<Command, Refusal>;
}

/// What a disk has verified.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Trust {
    pub(crate) newest: TreeHead,
    /// The voters that it has pinned.
    pub(crate) policy: PolicyFingerprint,
}

#[derive(Debug)]
pub(crate) enum NotErased {
    Permit(PermitError),
    Erase(EraseError),
}
