//! Compares machines that are set up with the inventory and the cluster: what differs, and which steps a run takes by itself.
//!
//! A reinstalled machine is a new node under the old host name, because the old node's keys and its promises as a voter are gone.
//! It takes over the old node's disks and vote once two people have decided each.

use std::collections::BTreeSet;
use std::path::Path;

use strongroom_client::{Client, Failure};
use strongroom_node::RawConfig;
use strongroom_proto::cluster::{AwayMachine, ListVoterChangesRequest, NodeStatus, ShowRepairRequest, VoterChange};
use strongroom_types::states::{Absence, ChangeState, VotingRole};
use strongroom_types::{Message, NodeId, msg};

use super::inventory::{Inventory, Node};
use super::survey::Found;

/// The nodes as the cluster sees them.
pub(super) struct ClusterView {
    nodes: Vec<NodeStatus>,
    away: Vec<AwayMachine>,
    changes: Vec<VoterChange>,
}

pub(super) enum Step<'a> {
    /// Writes the settings, and restarts the node.
    Configure,
    /// Opens a disk that was transferred from this node.
    TakeDisk(&'a str, NodeId),
    /// Brings the voters' keys from this machine, and restarts the node.
    TakeKeys(&'a Node, NodeId),
    ProposeVoter {
        old: NodeId,
        new: NodeId,
    },
}

/// A machine, and what is or can be done about its difference from the inventory.
pub(super) type Difference = (String, Message);

#[derive(Default)]
pub(super) struct Comparison<'a> {
    pub(super) differences: Vec<Difference>,
    pub(super) steps: Vec<(&'a Node, Step<'a>)>,
}

impl ClusterView {
    pub(super) async fn fetch(client: &Client) -> Result<Self, Failure> {
        Ok(Self {
            nodes: client.show_status().await?.nodes,
            away: client.ask(ShowRepairRequest {}).await?.away,
            changes: client.ask(ListVoterChangesRequest {}).await?.changes,
        })
    }

    fn is_storage_node(&self, id: NodeId) -> bool {
        self.nodes.iter().any(|known| known.name == id.to_string() && !known.keeps_catalogue())
    }

    /// A node that has this machine's name, and is not lost.
    pub(super) fn find_node_at_address(&self, node: &Node) -> Option<&str> {
        let is_lost = |name: &str| {
            self.away.iter().any(|one| one.node == name && one.disk_id.is_empty() && one.state() == Some(Absence::Lost))
        };
        self.nodes
            .iter()
            .find(|known| node.is_at(&known.address) && !is_lost(&known.name))
            .map(|known| known.name.as_str())
    }
}

impl<'a> Comparison<'a> {
    /// Without `known`, only the machines are compared.
    pub(super) fn new(
        inventory: &Inventory,
        found: &'a [Found<'a>],
        known: Option<&ClusterView>,
    ) -> Result<Self, Failure> {
        let mut compared = Self::default();
        for one in found.iter().filter(|one| one.is_done) {
            let mut said = one.differences.clone();
            match (one.node(), one.parse_config()) {
                (Some(node), Some(config)) => {
                    let changes = inventory.settings.merge_into_config(&one.config)?.1;
                    compared.steps.extend((!changes.is_empty()).then_some((node, Step::Configure)));
                    said.extend(changes);
                    said.extend(compared.compare_disks((one, node), &config, known));
                    said.extend(
                        known.into_iter().flat_map(|known| compared.compare_with_cluster(node, &config, known, found)),
                    );
                }
                (Some(_), None) => said.push(msg!("node-config-unreadable")),
                (None, _) => {}
            }
            compared.differences.extend(said.into_iter().map(|said| (one.part.name().to_owned(), said)));
        }
        let nodes = known.iter().flat_map(|known| &known.nodes);
        for stray in nodes.filter(|known| inventory.nodes.iter().all(|node| !node.is_at(&known.address))) {
            compared.differences.push((stray.address.clone(), msg!("deploy-node-not-listed", node = stray.name)));
        }
        Ok(compared)
    }

    fn compare_disks(
        &mut self,
        (one, node): (&Found<'_>, &'a Node),
        config: &RawConfig,
        known: Option<&ClusterView>,
    ) -> Vec<Message> {
        let id = NodeId(config.node_id);
        let mut said = Vec::new();
        let mut configured: BTreeSet<_> = config.disks.iter().map(|disk| disk.path.as_path()).collect();
        for path in node.disks.iter().filter(|path| !configured.remove(Path::new(path))) {
            let Some((_, marker)) = one.markers.iter().find(|(at, marker)| at == path && marker.node != id) else {
                said.push(msg!("deploy-disk-not-used", path));
                continue;
            };
            // A transferred disk counts as away until its new node opens it.
            let is_its_own =
                |away: &AwayMachine| away.node == id.to_string() && away.disk_id == marker.disk.as_bytes()[..];
            if known.is_some_and(|known| known.away.iter().any(is_its_own)) {
                self.steps.push((node, Step::TakeDisk(path, marker.node)));
                said.push(msg!("deploy-disk-transferred", path));
            } else {
                said.push(msg!("deploy-disk-of-former", path, owner = marker.node, disk = marker.disk, node = id));
            }
        }
        said.extend(configured.into_iter().map(|path| msg!("deploy-disk-not-listed", path)));
        said
    }

    /// The node's district, and the nodes that this machine was before.
    fn compare_with_cluster(
        &mut self,
        node: &'a Node,
        config: &RawConfig,
        known: &ClusterView,
        found: &[Found<'a>],
    ) -> Vec<Message> {
        let new = NodeId(config.node_id);
        let mut said = Vec::new();
        for here in known.nodes.iter().filter(|known| node.is_at(&known.address)) {
            let Some(old) = here.name.parse::<NodeId>().ok().filter(|old| *old != new) else {
                if here.district != node.district.0.as_str() {
                    said.push(msg!("deploy-district-differs", district = here.district));
                }
                if here.keeps_catalogue() != node.kind().serves_catalogue() {
                    said.push(msg!("deploy-kind-differs", kind = node.kind().name(), node = new));
                }
                said.extend(here.is_unreachable().then(|| msg!("health-node-unreachable", node = new)));
                continue;
            };
            // A change that security has withdrawn is not proposed again.
            let change = known.changes.iter().find(|change| {
                change.old_node_id == old.0
                    && (change.new_node_id == new.0
                        || matches!(change.state(), Some(ChangeState::Waits | ChangeState::Approved)))
            });
            match change {
                _ if !here.is_unreachable() || old > new => {}
                Some(change) if change.state() == Some(ChangeState::Waits) => {
                    said.push(msg!("deploy-vote-proposed", old, record = change.record_seq))
                }
                None if here.raft_role() != Some(VotingRole::Learner) && known.is_storage_node(new) => {
                    said.push(msg!("deploy-vote-needs-catalogue", old, new));
                }
                None if here.raft_role() != Some(VotingRole::Learner) => {
                    let is_voting =
                        |one: &&NodeStatus| one.raft_role() != Some(VotingRole::Learner) && !one.is_unreachable();
                    let votes =
                        |giver: &&Node| known.nodes.iter().filter(is_voting).any(|one| giver.is_at(&one.address));
                    let giver = found.iter().filter_map(Found::node).find(votes);
                    self.steps.extend(giver.map(|giver| (node, Step::TakeKeys(giver, new))));
                    self.steps.push((node, Step::ProposeVoter { old, new }));
                    said.push(msg!("deploy-vote-of-former", old, new));
                }
                _ => said.push(msg!("deploy-former-node-stays", old)),
            }
        }
        said
    }
}
