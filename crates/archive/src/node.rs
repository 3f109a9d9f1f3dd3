//! What the work on archives needs of the node that does it.

use std::sync::Arc;

use futures::future::BoxFuture;
use strongroom_engine::{Catalog, ClockAndRandom, Engine};
use strongroom_machine::Genesis;
use strongroom_types::{ArchiveSettings, NodeId, Refusal};

use crate::{targets::Target, voter::VoterAccess};

type Open = dyn Fn(ArchiveSettings) -> BoxFuture<'static, Result<Arc<dyn Target>, Refusal>> + Send + Sync;

/// The node that does the work.
pub struct ArchivingNode {
    pub node: NodeId,
    pub genesis: Genesis,
    /// The certificates of the client CAs, in PEM.
    pub client_ca: String,
    pub engine: Engine,
    pub catalog: Arc<dyn Catalog>,
    pub voter: Box<dyn VoterAccess>,
    /// [`crate::targets::open`], outside tests.
    pub open: Box<Open>,
    pub system: ClockAndRandom,
    /// The reachable nodes that keep the catalogue, by id. Empty until this node trusts its own metadata.
    pub members: Box<dyn Fn() -> Vec<ClusterMember> + Send + Sync>,
}

#[derive(Clone, Copy, Debug)]
pub struct ClusterMember {
    pub node: NodeId,
    pub votes: bool,
}
