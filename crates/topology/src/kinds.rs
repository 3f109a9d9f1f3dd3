//! Which nodes keep the catalogue, and which hold only shards.
//!
//! ```text
//!  catalogue ──operators──▶ shedding ──the node: "my replica is gone"──▶ storage
//!      ▲                                                                    │
//!      └──────────────────────────────operators─────────────────────────────┘
//! ```
//!
//! A node counts as holding item keys from the order that gives it the catalogue until its own word that they are gone.

use std::collections::BTreeSet;

use strongroom_types::{
    Message, NodeId, Reason, Refusal, Rule, msg,
    rows::{RowError, Rows},
};

use crate::{
    command::Event,
    outcome::{Outcome, done_with_events},
    read,
    row::{NODES, NodeRow, NodeState},
    voters,
};

pub use crate::command::KindChange;
pub use crate::node_kind::NodeKind;

/// The fewest catalogue nodes that a change of kinds may leave: enough for three voters.
pub const CATALOGUE_NODES_MIN: usize = 3;

/// The refusal of a vote for a node without the catalogue.
#[must_use]
pub fn cannot_vote_refusal(node: NodeId) -> Refusal {
    wrong_state_refusal(msg!("storage-node-cannot-vote", node), msg!("hint-give-catalogue-first", node))
}

/// The catalogue nodes that can be counted on: in service, and not lost.
pub fn dependable_catalogue_nodes(rows: &dyn Rows) -> Result<Vec<NodeRow>, RowError> {
    let lost = voters::lost_nodes(rows)?;
    let mut nodes = read::catalogue_nodes(rows)?;
    nodes.retain(|node| node.state == NodeState::InService && !lost.contains(&node.id));
    Ok(nodes)
}

/// Refuses to take the catalogue from the nodes that are `leaving`, if those that are `staying` are too few.
pub fn refuse_too_few_catalogue_nodes(
    leaving: &[NodeRow],
    staying: &[NodeRow],
    last_in_district: bool,
) -> Result<(), Refusal> {
    if !leaving.is_empty() && staying.len() < CATALOGUE_NODES_MIN {
        let message = msg!("catalogue-nodes-too-few", count = staying.len(), min = CATALOGUE_NODES_MIN);
        return Err(wrong_state_refusal(message, msg!("hint-keep-catalogue-nodes")));
    }
    match leaving.iter().find(|node| staying.iter().all(|other| other.district != node.district)) {
        Some(last) if !last_in_district => {
            let message = msg!("district-loses-catalogue", district = last.district, node = last.id);
            Err(wrong_state_refusal(message, msg!("hint-keep-district-catalogue")))
        }
        Some(_) | None => Ok(()),
    }
}

pub(crate) fn change_node_kinds(rows: &mut dyn Rows, change: &KindChange) -> Outcome {
    let named: BTreeSet<NodeId> = change.nodes.iter().copied().collect();
    if named.is_empty() || named.len() != change.nodes.len() {
        return Err(Refusal::invalid(msg!("kind-change-nodes-invalid")).into());
    }
    let mut changing = Vec::new();
    for id in &named {
        let node = read::require_unremoved_node(rows, *id)?;
        match (node.kind, change.storage) {
            (NodeKind::Catalogue, true) if node.voter => {
                return Err(wrong_state_refusal(
                    msg!("voter-needs-catalogue", node = id),
                    msg!("hint-run-voter-replace"),
                )
                .into());
            }
            // The leader would go on from a log that the node may have deleted already.
            (NodeKind::Shedding, false) => {
                return Err(
                    wrong_state_refusal(msg!("node-still-shedding", node = id), msg!("hint-await-shedding")).into()
                );
            }
            (NodeKind::Catalogue, true) | (NodeKind::Storage, false) => changing.push(node),
            (NodeKind::Catalogue, false) | (NodeKind::Shedding | NodeKind::Storage, true) => {}
        }
    }
    if change.storage {
        let mut staying = dependable_catalogue_nodes(rows)?;
        staying.retain(|node| !named.contains(&node.id));
        refuse_too_few_catalogue_nodes(&changing, &staying, change.last_in_district)?;
    }
    let to = if change.storage { NodeKind::Shedding } else { NodeKind::Catalogue };
    done_with_events(changing.into_iter().map(|node| write_node_kind(rows, node, to)).collect())
}

pub(crate) fn note_reported_kind(rows: &mut dyn Rows, node: NodeId, reported: NodeKind) -> Outcome {
    let node = read::require_unremoved_node(rows, node)?;
    let to = node.kind.kind_after_report(reported);
    done_with_events(if to == node.kind { Vec::new() } else { vec![write_node_kind(rows, node, to)] })
}

fn write_node_kind(rows: &mut dyn Rows, node: NodeRow, to: NodeKind) -> Event {
    let id = node.id;
    let from = node.kind;
    NODES.write(rows, &id, &NodeRow { kind: to, ..node });
    Event::KindChanged { node: id, from, to }
}

fn wrong_state_refusal(message: Message, remedy: Message) -> Refusal {
    Refusal::new(Reason::WrongState, Rule::C3, message, remedy)
}
