//! The interface to the rules: how a log entry changes the rows.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use strongroom_types::{
    NodeId,
    rows::{RowError, Rows},
};

use crate::raft::RaftMembership;

/// Position of an entry in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EntryPosition {
    /// Term of the leader that wrote it.
    pub term: u64,
    pub index: u64,
}

/// The members of the Raft group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    /// The voters; during a membership change, those of both the old and the new set.
    pub voters: BTreeSet<NodeId>,
    /// The voter sets: two during a change (joint consensus), the new one last. A quorum is a majority of each.
    pub sets: Vec<BTreeSet<NodeId>>,
    /// Members without a vote.
    pub learners: BTreeSet<NodeId>,
    pub addresses: BTreeMap<NodeId, String>,
    /// Whether a change of voters is in progress.
    pub changing: bool,
}

impl From<&RaftMembership> for Members {
    fn from(membership: &RaftMembership) -> Self {
        let set = |config: &BTreeSet<u64>| config.iter().copied().map(NodeId).collect();
        Self {
            voters: membership.voter_ids().map(NodeId).collect(),
            sets: membership.get_joint_config().iter().map(set).collect(),
            learners: membership.non_write_voter_ids().map(NodeId).collect(),
            addresses: membership.nodes().map(|(node, peer)| (NodeId(*node), peer.address.clone())).collect(),
            changing: membership.get_joint_config().len() > 1,
        }
    }
}

/// The rules that the log applies. They must be deterministic, depending only on the rows and the arguments: every
/// replica makes the same calls and must get the same results.
pub trait Applier: Send + Sync + 'static {
    /// Applies the commands of one entry, in order, and returns one outcome for each. An error stops the node, and
    /// nothing of the entry is written.
    fn apply(&self, rows: &mut dyn Rows, at: EntryPosition, commands: &[Bytes]) -> Result<Vec<Vec<u8>>, RowError>;

    /// Checks whether a command that node `from` forwarded to this node, as its leader, may be written to the log. Not
    /// called for this node's own commands, and the result is not part of the state. Accepts all by default. A command
    /// that cannot be applied must be refused here: it would stop every replica.
    fn admit(&self, from: NodeId, command: &Bytes) -> Result<(), String> {
        let _ = (from, command);
        Ok(())
    }

    /// Checks whether a command from the leader can be applied at all. Accepts all by default. This node rejects an
    /// entry that fails the check, because applying the entry would stop the node.
    fn check_readable(&self, command: &Bytes) -> Result<(), String> {
        let _ = command;
        Ok(())
    }

    /// Called once for each entry that changes the members. Does nothing unless overridden. An error stops the node, as
    /// in [`Self::apply`].
    fn members_changed(&self, rows: &mut dyn Rows, at: EntryPosition, members: &Members) -> Result<(), RowError> {
        let _ = (rows, at, members);
        Ok(())
    }
}
