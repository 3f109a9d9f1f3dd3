//! Compares this replica's state with the others'. Identical logs must give identical rows. If the rows of this node
//! differ from those of a majority of the voters, the node aborts, because its rows can no longer be trusted. Fewer
//! voters, or nodes without a vote, cannot stop it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use strongroom_metastore::{FatalHook, StateDigest};
use strongroom_types::NodeId;

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(10);
/// At least this many voters must agree against a node to stop it, even if there is only one voter.
const AGAINST_MIN: usize = 2;

pub(super) async fn keep_comparing_state_digests(node: Arc<Node>, on_fatal: FatalHook) {
    loop {
        tokio::time::sleep(node.timing.scale_duration(INTERVAL)).await;
        for (index, mut known) in node.beats.state_digests_by_index() {
            known.retain(|(of, _)| *of != node.id);
            let Some(own) = node.metastore.digest_at(index) else { continue };
            known.push((node.id, own));
            let voters = node.directory.nodes().iter().filter(|node| node.voter).map(|node| node.id).collect();
            match compare_digest_with_peers(&own, &known, &voters) {
                Verdict::Agreed => {}
                Verdict::Differ => {
                    tracing::error!(node_id = %node.id, index, "replicas differ, and no majority says which is right");
                }
                Verdict::Alone => on_fatal(&format!(
                    "the rows of {} differ from those of most voters after entry {index}: they cannot be trusted",
                    node.id
                )),
            }
        }
    }
}

#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    Agreed,
    Differ,
    Alone,
}

/// Judges this replica's digest against all `known` digests of the same entry, which include its own.
fn compare_digest_with_peers(own: &StateDigest, known: &[(NodeId, StateDigest)], voters: &BTreeSet<NodeId>) -> Verdict {
    if known.iter().all(|(_, digest)| digest == own) {
        return Verdict::Agreed;
    }
    let mut groups: BTreeMap<&StateDigest, usize> = BTreeMap::new();
    for (_, digest) in known.iter().filter(|(node, _)| voters.contains(node)) {
        *groups.entry(digest).or_default() += 1;
    }
    match groups.into_iter().find(|(_, count)| *count > voters.len() / 2) {
        Some((majority, _)) if majority == own => Verdict::Agreed,
        Some((_, count)) if count >= AGAINST_MIN => Verdict::Alone,
        Some(_) | None => Verdict::Differ,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Databend #19794: replicas drifted apart with identical logs.
    #[test]
    fn only_a_majority_of_the_voters_stops_a_node() {
        let a = [1; 32];
        let b = [2; 32];
        let c = [3; 32];
        // Digests of n1, which is this node, n2 and so on; the first `voters` of them vote.
        for (voters, known, expected) in [
            (3, vec![a], Verdict::Agreed),
            (3, vec![a, a], Verdict::Agreed),
            (3, vec![a, b], Verdict::Differ),
            (3, vec![a, a, b], Verdict::Agreed),
            (3, vec![a, b, b], Verdict::Alone),
            (3, vec![a, b, c], Verdict::Differ),
            // Two lying voters are a majority of those that answered, but not of all voters.
            (5, vec![a, b, b], Verdict::Differ),
            (5, vec![a, b, b, b], Verdict::Alone),
            // Nodes without a vote, however many, count for nothing.
            (3, vec![a, a, a, b, b, b, b], Verdict::Agreed),
            (3, vec![a, b, c, b, b, b, b], Verdict::Differ),
            (1, vec![a, b, b], Verdict::Agreed),
        ] {
            let count = known.len();
            let known: Vec<_> = (1..).map(NodeId).zip(known).collect();
            let voters = (1..=voters).map(NodeId).collect();
            assert_eq!(compare_digest_with_peers(&a, &known, &voters), expected, "{count} known");
        }
        // A node without a vote stops if most voters differ from it, but never because of a single voter.
        let known = [(NodeId(9), a), (NodeId(1), b), (NodeId(2), b)];
        assert_eq!(compare_digest_with_peers(&a, &known, &(1..=3).map(NodeId).collect()), Verdict::Alone);
        assert_eq!(compare_digest_with_peers(&a, &known[..2], &BTreeSet::from([NodeId(1)])), Verdict::Differ);
    }
}
