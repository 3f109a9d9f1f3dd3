//! The nodes of the cluster and their keys: from the rows, or from the genesis file as long as there are no rows.
//!
//! A peer is identified by the key of its certificate alone; its address proves nothing.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, PoisonError, RwLock},
};

use strongroom_custody::organisation::restore::RestorePlan;
use strongroom_machine::Genesis;
use strongroom_metastore::{ChannelError, PeerChannels};
use strongroom_net::{channel::Channels, pki::peer_dns_name};
use strongroom_topology::{DiskRow, DiskState, NodeRow, NodeState, Registration};
use strongroom_types::{
    KeyHash, NodeId,
    rows::{RowError, Rows},
};
use tonic::transport::Channel;

use crate::roster::Roster;

/// This node's cache of the cluster's nodes.
pub(crate) struct Directory {
    genesis: Vec<NodeRow>,
    /// Voters that proved their vote by an introduction, and that the local rows do not list as voters yet.
    introduced: Mutex<BTreeMap<NodeId, Introduced>>,
    known: RwLock<Arc<Vec<NodeRow>>>,
    /// Voters from before a restore that still have their old metadata. They are not accepted as peers.
    aside: RwLock<BTreeSet<NodeId>>,
}

impl Directory {
    /// `later` are the new machines of a restore, which have to find each other before any rows name them.
    pub(crate) fn new(genesis: &Genesis, later: Vec<NodeRow>) -> Self {
        let first = genesis.nodes.iter().map(|node| row_from_registration(node, genesis.voters.contains(&node.id)));
        let genesis: Vec<_> = first.chain(later).collect();
        Self {
            known: RwLock::new(Arc::new(genesis.clone())),
            introduced: Mutex::default(),
            aside: RwLock::default(),
            genesis,
        }
    }

    /// Remembers a voter until the local rows have caught up with its introduction; see [`Self::refresh`].
    pub(crate) fn remember_introduced_voter(&self, voter: Introduced) {
        self.introduced.lock().unwrap_or_else(PoisonError::into_inner).insert(voter.row.id, voter);
    }

    /// Reloads from the rows, and returns whether the list of nodes changed. A node of the genesis file that has no row
    /// yet is taken from that file. The last genesis command sets the voters; until it is applied, the file says who
    /// votes.
    pub(crate) fn refresh(&self, rows: &dyn Rows) -> Result<bool, RowError> {
        Ok(self.refresh_from_roster(Roster::read(rows)?))
    }

    /// Like [`Self::refresh`], from a roster.
    pub(crate) fn refresh_from_roster(
        &self,
        Roster { nodes: mut registered, aside, changes: settled }: Roster,
    ) -> bool {
        let mut nodes: BTreeMap<_, _> = self.genesis.iter().map(|node| (node.id, node.clone())).collect();
        if !registered.iter().any(|node| node.voter) {
            for node in &mut registered {
                node.voter = nodes.get(&node.id).is_some_and(|node| node.voter);
            }
        }
        nodes.extend(registered.into_iter().map(|node| (node.id, node)));
        *self.aside.write().unwrap_or_else(PoisonError::into_inner) = aside;
        let mut introduced = self.introduced.lock().unwrap_or_else(PoisonError::into_inner);
        introduced.retain(|_, voter| voter.changes > settled);
        nodes.extend(introduced.iter().map(|(id, voter)| (*id, voter.row.clone())));
        drop(introduced);
        let nodes: Vec<_> = nodes.into_values().collect();
        let mut known = self.known.write().unwrap_or_else(PoisonError::into_inner);
        let changed = **known != nodes;
        if changed {
            *known = Arc::new(nodes);
        }
        changed
    }

    /// Every node, removed ones included.
    pub(crate) fn nodes(&self) -> Arc<Vec<NodeRow>> {
        Arc::clone(&self.known.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Every node that has not been removed, except `own`.
    pub(crate) fn other_nodes_not_removed(&self, own: NodeId) -> Vec<NodeRow> {
        let live = |node: &&NodeRow| node.id != own && node.state != NodeState::Removed;
        self.nodes().iter().filter(live).cloned().collect()
    }

    pub(crate) fn node(&self, id: NodeId) -> Option<NodeRow> {
        self.nodes().iter().find(|node| node.id == id).cloned()
    }

    /// Whether the node with this certificate name is registered with this key. For a node that is not known here yet
    /// the answer is true: the CA vouches for it.
    pub(crate) fn accepts_key_for_name(&self, name: &str, key: &KeyHash) -> bool {
        self.nodes().iter().find(|node| peer_dns_name(node.id) == name).is_none_or(|node| node.peer_key == *key)
    }

    /// Whether a node was a voter before a restore and still has its old metadata.
    pub(crate) fn is_stale_voter_after_restore(&self, node: NodeId) -> bool {
        self.aside.read().unwrap_or_else(PoisonError::into_inner).contains(&node)
    }

    /// The node whose peer certificate has this key, unless it is removed or set aside.
    pub(crate) fn find_by_key(&self, key: &KeyHash) -> Option<NodeId> {
        let nodes = self.nodes();
        let known = nodes.iter().find(|node| node.peer_key == *key && node.state != NodeState::Removed)?;
        (!self.is_stale_voter_after_restore(known.id)).then_some(known.id)
    }
}

/// The row that a node's registration will create.
pub(crate) fn row_from_registration(node: &Registration, voter: bool) -> NodeRow {
    NodeRow {
        id: node.id,
        district: node.district.clone(),
        state: NodeState::InService,
        client_address: node.client_address.clone(),
        peer_address: node.peer_address.clone(),
        peer_key: node.peer_key,
        labels: node.labels.clone(),
        disks: node.disks.iter().map(|disk| DiskRow { id: *disk, state: DiskState::InService }).collect(),
        voter,
        cosigner_vkey: node.cosigner_vkey.clone(),
        clock_vkey: node.clock_vkey.clone(),
        kind: node.kind,
    }
}

/// Gives Raft the node's channels to the other members.
pub(crate) struct RaftChannels(pub(crate) Channels);

impl PeerChannels for RaftChannels {
    fn channel(&self, node: NodeId, address: &str) -> Result<Channel, ChannelError> {
        let failed = |error: strongroom_net::channel::AddressError| ChannelError {
            node,
            address: address.to_owned(),
            detail: error.to_string(),
        };
        self.0.peer_channel(node, address).map_err(failed)
    }
}

/// A voter that proved its vote, and the number of voter changes in its proof. Rows with as many changes supersede it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Introduced {
    pub(crate) row: NodeRow,
    pub(crate) changes: usize,
    /// The plans of the restores, oldest first.
    pub(crate) restored: Vec<RestorePlan>,
}

#[cfg(test)]
mod tests {
    use strongroom_types::rows::MemoryRows;

    use super::*;
    use crate::jobs::testing::{sample_genesis, sample_registration};

    #[test]
    fn the_voters_are_those_of_the_genesis_after_each_of_its_commands() {
        let directory = Directory::new(&sample_genesis(3), Vec::new());
        let mut rows = MemoryRows::default();
        for (command, _) in sample_genesis(3).creation_commands() {
            if let strongroom_machine::Command::Topology(command) = command {
                strongroom_topology::apply(&mut rows, &command).expect("reads").expect("applied");
            }
            directory.refresh(&rows).expect("reads");
            assert!(
                directory.nodes().iter().all(|node| node.voter),
                "a leader that is refused cannot finish the genesis"
            );
        }
    }

    #[test]
    fn a_peer_is_known_by_its_key_until_it_is_removed() {
        let directory = Directory::new(&sample_genesis(3), Vec::new());
        let key = sample_registration(2).peer_key;
        assert_eq!(directory.find_by_key(&key), Some(NodeId(2)));
        let name = peer_dns_name(NodeId(2));
        assert!(
            directory.accepts_key_for_name(&name, &key)
                && !directory.accepts_key_for_name(&name, &sample_registration(3).peer_key)
        );
        assert!(directory.accepts_key_for_name(&peer_dns_name(NodeId(9)), &key), "not known here yet");
        assert_eq!(directory.find_by_key(&KeyHash::new([0xff; 32])), None);

        let mut rows = MemoryRows::default();
        assert!(!directory.refresh(&rows).expect("reads"), "no rows change nothing");
        for command in sample_genesis(3).creation_commands().into_iter().map(|(command, _)| command) {
            if let strongroom_machine::Command::Topology(command) = command {
                strongroom_topology::apply(&mut rows, &command).expect("reads").expect("applied");
            }
        }
        for state in [NodeState::Draining, NodeState::Drained, NodeState::Removed] {
            let command = strongroom_topology::Command::SetNodeState { node: NodeId(4), state };
            let joined = strongroom_topology::Command::RegisterNode(sample_registration(4));
            strongroom_topology::apply(&mut rows, &joined).expect("reads").expect("applied");
            strongroom_topology::apply(&mut rows, &command).expect("reads").expect("applied");
        }
        assert!(directory.refresh(&rows).expect("reads"));
        assert_eq!(directory.find_by_key(&sample_registration(4).peer_key), None, "removed");
        assert_eq!(directory.other_nodes_not_removed(NodeId(1)).len(), 2);
    }
}
