//! Whose turn it is to be pinged. In a small cluster it is everybody's in every round.

use strongroom_types::NodeId;

/// So many nodes have their turn in one round.
const NODES_PER_ROUND: usize = 10;

/// In how many rounds each of `count` nodes has one turn.
fn rounds_per_cycle(count: usize) -> usize {
    count.div_ceil(NODES_PER_ROUND).max(1)
}

/// The nodes whose turn it is. Each caller begins elsewhere, so that one of them soon meets a node that has failed.
pub(super) fn nodes_due(nodes: &[NodeId], own: NodeId, round: u64) -> impl Iterator<Item = NodeId> {
    let rounds = rounds_per_cycle(nodes.len());
    let first = usize::try_from(round.wrapping_add(own.0) % rounds as u64).expect("less than a count");
    nodes.iter().copied().skip(first).step_by(rounds)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_node_has_one_turn_and_no_round_has_more_than_ten() {
        for (count, rounds) in [(0, 1), (10, 1), (11, 2), (97, 10), (1000, 100)] {
            let nodes: Vec<_> = (0..count).map(|number| NodeId(10 * number)).collect();
            let turns: Vec<Vec<_>> =
                (5..5 + rounds).map(|round| nodes_due(&nodes, NodeId(7), round).collect()).collect();
            assert!(turns.iter().all(|turn| turn.len() <= 10));
            let mut all = turns.concat();
            all.sort();
            assert_eq!(all, nodes);
        }
    }
}
