//! The type configuration for openraft. None of these types leaves this crate.
//!
//! A log entry is a [`Batch`] of opaque commands and is answered by as many opaque [`Outcomes`]. What is stored and
//! sent is in [`crate::encoding`].

use std::{fmt, sync::Arc};

use bytes::Bytes;

use crate::{snapshot::SnapshotFolder, state_machine::StateMachine};

/// A term and the node that leads or stands in it, ordered in that sequence. Log ids and votes have one as their field
/// `leader_id`, with the fields `term` and `node_id`.
pub(crate) type LeaderId = openraft::impls::leader_id_adv::LeaderId<u64, u64>;
pub(crate) type LogId = openraft::LogId<LeaderId>;
pub(crate) type Vote = openraft::Vote<LeaderId>;
pub(crate) type Entry = openraft::Entry<LeaderId, Payload>;
pub(crate) type Payload = openraft::EntryPayload<Batch, RaftMembership>;
pub(crate) type RaftMembership = openraft::Membership<u64, PeerNode>;
pub(crate) type StoredMembership = openraft::StoredMembership<LeaderId, RaftMembership>;
pub(crate) type SnapshotMeta = openraft::SnapshotMeta<LeaderId, RaftMembership>;
/// A snapshot as openraft hands it around: a folder on this node's disk.
pub(crate) type Snapshot = openraft::Snapshot<LeaderId, RaftMembership, Arc<SnapshotFolder>>;
pub(crate) type RaftMetrics = openraft::RaftMetrics<TypeConfig>;
pub(crate) type Raft = openraft::Raft<TypeConfig, StateMachine>;

openraft::declare_raft_types!(
    /// Ties openraft to our entries and peers.
    pub(crate) TypeConfig:
        D = Batch,
        R = Outcomes,
        NodeId = u64,
        Node = PeerNode,
        LeaderId = LeaderId,
);

/// The id of the entry at `index` that `node` wrote as the leader of `term`.
pub(crate) const fn log_id(term: u64, node: u64, index: u64) -> LogId {
    LogId { leader_id: LeaderId { term, node_id: node }, index }
}

/// Opaque bytes of one command or one outcome.
#[derive(Clone, PartialEq, Eq, Default)]
pub(crate) struct Opaque(pub(crate) Bytes);

impl fmt::Debug for Opaque {
    /// The length alone: commands carry personal data and wrapped keys, which no log line may show.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

/// The commands of one entry.
#[derive(Clone, Debug, Default)]
pub(crate) struct Batch {
    pub(crate) commands: Vec<Opaque>,
}

impl Batch {
    pub(crate) const fn new(commands: Vec<Opaque>) -> Self {
        Self { commands }
    }
}

impl fmt::Display for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} commands", self.commands.len())
    }
}

/// One outcome for each command of the entry, in order; none for an entry without commands.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Outcomes(pub(crate) Vec<Opaque>);

/// A member's address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PeerNode {
    pub(crate) address: String,
}
