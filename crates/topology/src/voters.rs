//! Which nodes are to vote, when there are to be more of them or fewer. Pure.
//!
//! Voters stand as evenly over the districts as they can: whoever joins comes from the district with the fewest, and whoever leaves goes
//! from the one with the most. So no district holds a majority where there are districts enough.

use std::collections::BTreeSet;

use strongroom_types::NodeId;

use strongroom_types::rows::{RowError, Rows};

use crate::read;
use crate::row::{NodeRow, NodeState};

/// The voters, and the other catalogue nodes that are not lost.
pub fn voter_candidates(rows: &dyn Rows) -> Result<Vec<NodeRow>, RowError> {
    let lost = lost_nodes(rows)?;
    Ok(read::catalogue_nodes(rows)?.into_iter().filter(|node| node.voter || !lost.contains(&node.id)).collect())
}

/// The nodes that count as lost.
pub(crate) fn lost_nodes(rows: &dyn Rows) -> Result<BTreeSet<NodeId>, RowError> {
    let away = read::unreachable_nodes_and_disks(rows)?;
    Ok(away.iter().filter(|row| row.lost && row.part.disk.is_none()).map(|row| row.part.node).collect())
}

/// So many voters, as far as there are nodes for it: those of now with others, or without some. Those that are `ready`, because they
/// answer and hold what a voter holds, come first and stay longest among equals.
#[must_use]
pub fn choose_voters(nodes: &[NodeRow], count: usize, ready: &BTreeSet<NodeId>) -> Vec<NodeId> {
    let in_service = |node: &&NodeRow| node.state == NodeState::InService;
    let (mut voters, mut others): (Vec<_>, Vec<_>) =
        nodes.iter().filter(|node| node.voter || in_service(node)).partition(|node| node.voter);
    let neighbours = |voters: &[&NodeRow], of: &NodeRow| {
        voters.iter().filter(|voter| voter.id != of.id && voter.district == of.district).count()
    };
    while voters.len() > count {
        // One that cannot vote any more leaves before all others.
        let rank = |node: &&&NodeRow| {
            (node.state != NodeState::InService, neighbours(&voters, node), !ready.contains(&node.id), node.id)
        };
        let Some(leaving) = voters.iter().max_by_key(rank).map(|node| node.id) else { break };
        voters.retain(|node| node.id != leaving);
    }
    while voters.len() < count {
        let rank = |node: &&&NodeRow| (neighbours(&voters, node), !ready.contains(&node.id), node.id);
        let Some(joining) = others.iter().min_by_key(rank).copied() else { break };
        others.retain(|node| node.id != joining.id);
        voters.push(joining);
    }
    let mut chosen: Vec<_> = voters.iter().map(|node| node.id).collect();
    chosen.sort_unstable();
    chosen
}

#[cfg(test)]
mod tests {
    use strongroom_types::rows::MemoryRows;

    use super::*;
    use crate::{Command, Registration, apply};

    /// So many nodes in each district, counted through from n1, of whom these vote.
    fn nodes(districts: &[usize], voters: &[u64]) -> Vec<NodeRow> {
        let mut rows = MemoryRows::default();
        let places = districts.iter().enumerate().flat_map(|(place, nodes)| vec![place; *nodes]);
        for (id, place) in (1_u8..).zip(places) {
            let registration = Registration {
                id: NodeId(id.into()),
                district: format!("d{place}").parse().expect("a name"),
                client_address: format!("10.0.0.{id}:1"),
                peer_address: format!("10.0.0.{id}:2"),
                peer_key: strongroom_types::KeyHash::new([id; 32]),
                labels: std::collections::BTreeMap::new(),
                disks: Vec::new(),
                cosigner_vkey: format!("cosigner{id}"),
                clock_vkey: format!("clock{id}"),
                kind: crate::NodeKind::Catalogue,
            };
            apply(&mut rows, &Command::RegisterNode(registration)).expect("reads").expect("is taken");
        }
        let voters = voters.iter().copied().map(NodeId).collect();
        apply(&mut rows, &Command::SetVoters { voters }).expect("reads").expect("is taken");
        read::nodes(&rows).expect("reads")
    }

    #[test]
    fn no_district_gets_a_majority_where_there_are_districts_enough() {
        for (districts, voters, ready, count, expected) in [
            (&[2, 2, 2][..], &[1, 3, 5][..], &[][..], 5, &[1, 2, 3, 4, 5][..]),
            (&[2, 2, 2], &[1, 3, 5], &[6, 4], 5, &[1, 3, 4, 5, 6]),
            // n2 and n3 hold the keys already, and would be three of five in their district.
            (&[4, 1, 1, 1], &[1, 5, 6], &[2, 3], 5, &[1, 2, 5, 6, 7]),
            (&[3, 2, 2], &[1, 2, 4, 5, 6], &[1, 2, 4, 5, 6], 3, &[1, 4, 6]),
            (&[5], &[1, 2, 3], &[], 5, &[1, 2, 3, 4, 5]),
            (&[2, 2], &[1, 2, 3], &[], 5, &[1, 2, 3, 4]),
        ] {
            let ready = ready.iter().copied().map(NodeId).collect();
            let chosen: Vec<_> =
                choose_voters(&nodes(districts, voters), count, &ready).iter().map(|node| node.0).collect();
            assert_eq!(chosen, expected, "{districts:?}, {voters:?}");
        }
    }
}
