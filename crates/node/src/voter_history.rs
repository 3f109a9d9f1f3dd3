//! Decides from the other nodes' answers whether a node without metadata was ever a voter.
//!
//! When a node gets a vote, or takes part as a voter, this is committed, so a majority of the voters knows it. One
//! voter that knows it proves that the node voted. To prove the opposite, the voters that answer must intersect every
//! possible majority. The set of voters is discovered along the way: each answer names the voters in its log, and a
//! newer set can only have replaced an older one with a majority that knows both. A log entry counts once it is
//! applied. Answers of nodes outside these sets do not count.
//!
//! A node that has lost its vote may return without its metadata, as a learner. It has forgotten its Raft state, so
//! together with a node that still uses an earlier set of voters it could form a majority of that set. It therefore
//! waits until every other present or former voter knows the newest set. Former voters without metadata return one at a
//! time, the lowest id first.
//!
//! ```text
//!  voters of the genesis file ─ asked ─▶ they name newer ones ─ asked ─▶ … ─▶ enough of the newest have answered
//! ```

use std::collections::{BTreeMap, BTreeSet};

use strongroom_machine::Genesis;
use strongroom_proto::peer::PingResponse;
use strongroom_types::NodeId;

/// The conclusion from the answers so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// More voters must answer.
    Unclear,
    /// This node never voted.
    New,
    /// This node is a former voter, and may return as a learner.
    Former,
    /// This node is a former voter, and must wait until the given node knows the newest voters.
    FormerAwaiting(NodeId),
    /// This node was a voter, and may still be one.
    HasVoted {
        /// The voter that reports this.
        witness: NodeId,
    },
}

/// The answers so far.
pub(crate) struct VoterHistory {
    own: NodeId,
    /// Whether this node starts under a restore order.
    is_restored: bool,
    genesis_voters: BTreeSet<NodeId>,
    /// Voters that are trusted even if no other voter names them.
    proved: BTreeSet<NodeId>,
    heard: BTreeMap<NodeId, Heard>,
}

/// One peer's answers so far.
#[derive(Default)]
struct Heard {
    /// The peer knows that this node voted.
    is_witness: bool,
    /// The present and former voters that the peer sees as blocking this node's return; `None` if its release does not
    /// report them.
    in_the_way: Option<Vec<NodeId>>,
    /// Term and index of the entry that names the newest voters. `sets` holds those voters: two sets during a change.
    newest: (u64, u64),
    sets: Vec<BTreeSet<NodeId>>,
    addresses: Vec<(NodeId, String)>,
    /// The peer's last log index at its first answer.
    first: Option<u64>,
    /// Whether the peer knows of a cluster; `None` until it has applied its log up to `first`.
    answered: Option<bool>,
}

impl VoterHistory {
    pub(crate) fn new(own: NodeId, genesis: &Genesis) -> Self {
        let genesis_voters: BTreeSet<_> = genesis.voters.iter().copied().collect();
        Self { own, is_restored: false, proved: genesis_voters.clone(), genesis_voters, heard: BTreeMap::new() }
    }

    /// For a node that starts under a restore order: its votes from before the restore no longer count.
    pub(crate) fn after_restore(self) -> Self {
        Self { is_restored: true, ..self }
    }

    /// Trusts voters that proved their vote, because the genesis voters may all be gone.
    pub(crate) fn trust_proved_voters(&mut self, voters: impl IntoIterator<Item = NodeId>) {
        self.proved.extend(voters);
    }

    /// The newest known voters except this node. Their answers are needed.
    pub(crate) fn other_newest_voters(&self) -> BTreeSet<NodeId> {
        self.newest_voter_sets(&self.trusted_nodes())
            .iter()
            .flatten()
            .copied()
            .filter(|voter| *voter != self.own)
            .collect()
    }

    /// The voters' addresses from all answers, trusted or not.
    pub(crate) fn other_voter_addresses(&self) -> impl Iterator<Item = &(NodeId, String)> {
        self.heard.values().flat_map(|heard| &heard.addresses).filter(|(voter, _)| *voter != self.own)
    }

    pub(crate) fn note_answer(&mut self, from: NodeId, answer: &PingResponse) {
        let Some(known) = &answer.voters else { return };
        let knows_cluster = answer.applied_index > 0;
        let sets = known.sets.iter().map(|set| set.voters.iter().map(|voter| NodeId(voter.node_id)).collect());
        let sets: Vec<BTreeSet<_>> = sets.collect();
        let votes = sets.iter().any(|set| set.contains(&self.own));
        let is_genesis_voter = self.genesis_voters.contains(&self.own);
        // Genesis voters are in the set from the first entry on, whether they ever ran or not. Only the first of them
        // has certainly run, because it wrote that entry. After a restore, another node wrote it.
        let made_the_group = knows_cluster && !answer.restored && self.genesis_voters.first() == Some(&self.own);
        if self.is_restored && knows_cluster && !answer.restored {
            // The peer is catching up, and has not applied the restore yet.
            return;
        }
        let heard = self.heard.entry(from).or_default();
        heard.is_witness = answer.have_voted.contains(&self.own.0) || made_the_group || votes && !is_genesis_voter;
        let comes_later =
            |node: &&u64| **node >= self.own.0 && (**node == self.own.0 || known.empty_node_ids.contains(node));
        let in_the_way = known.behind_node_ids.iter().filter(|node| !comes_later(node)).copied().map(NodeId);
        heard.in_the_way = known.lists_behind.then(|| in_the_way.collect());
        if !sets.is_empty() && (known.term, known.log_index) > heard.newest {
            heard.newest = (known.term, known.log_index);
            heard.sets = sets;
            let voters = known.sets.iter().flat_map(|set| &set.voters);
            heard.addresses = voters.map(|voter| (NodeId(voter.node_id), voter.peer_address.clone())).collect();
        }
        if answer.applied_index >= *heard.first.get_or_insert(known.last_log_index) {
            heard.answered = Some(knows_cluster);
        }
    }

    pub(crate) fn decide_if_node_was_voter(&self) -> Verdict {
        let believed = self.trusted_nodes();
        let heard = || self.heard.iter().filter(|(from, _)| believed.contains(from));
        // A node that is catching up has stale information, so only nodes that know the newest voters decide.
        let newest = heard().map(|(_, heard)| heard.newest).max();
        let witness = heard().find(|(_, heard)| heard.is_witness && Some(heard.newest) == newest);
        if witness.is_none() && heard().any(|(_, heard)| heard.is_witness) {
            return Verdict::Unclear;
        }
        let sets = self.newest_voter_sets(&believed);
        if let Some((witness, heard)) = witness {
            if self.heard.values().any(|other| other.newest > heard.newest) && self.is_restored {
                return Verdict::Unclear;
            }
            if heard.in_the_way.is_none() || sets.iter().any(|set| set.contains(&self.own)) {
                return Verdict::HasVoted { witness: *witness };
            }
        }
        // Once a cluster exists, a node that knows of none is as new as this one, and its answer does not count.
        let is_created = self.is_cluster_created();
        let answered = |voter: &NodeId| self.heard.get(voter).and_then(|heard| heard.answered);
        let counts = |voter: &&NodeId| answered(voter).is_some_and(|knows_cluster| knows_cluster || !is_created);
        let is_enough = |set: &BTreeSet<NodeId>| {
            let others: Vec<_> = set.iter().filter(|voter| **voter != self.own).collect();
            // Enough answers to intersect every majority, not counting this node.
            let enough = (set.len() - set.len() / 2).min(others.len());
            others.into_iter().filter(counts).count() >= enough
        };
        match witness.map(|(_, heard)| heard.in_the_way.iter().flatten().next()) {
            _ if !sets.iter().all(is_enough) => Verdict::Unclear,
            None => Verdict::New,
            Some(Some(node)) => Verdict::FormerAwaiting(*node),
            Some(None) if sets.len() == 1 => Verdict::Former,
            Some(None) => Verdict::Unclear,
        }
    }

    /// The index of the entry that names the newest voters.
    pub(crate) fn newest_membership_index(&self) -> u64 {
        let believed = self.trusted_nodes();
        let heard = self.heard.iter().filter(|(from, _)| believed.contains(from));
        heard.map(|(_, heard)| heard.newest).max().unwrap_or_default().1
    }

    /// Whether there is a cluster already.
    pub(crate) fn is_cluster_created(&self) -> bool {
        let believed = self.trusted_nodes();
        self.heard.iter().any(|(from, heard)| believed.contains(from) && heard.answered == Some(true))
    }

    /// The trusted nodes: voters that proved their vote, and transitively the voters that they name. Other nodes'
    /// answers only add addresses to ask: a lie could otherwise keep every empty node out, or let a wiped voter pass as
    /// new.
    fn trusted_nodes(&self) -> BTreeSet<NodeId> {
        let mut believed = self.proved.clone();
        loop {
            let before = believed.len();
            let heard = self.heard.iter().filter(|(from, _)| believed.contains(from));
            let named: Vec<_> = heard.flat_map(|(_, heard)| heard.sets.iter().flatten().copied()).collect();
            believed.extend(named);
            if believed.len() == before {
                return believed;
            }
        }
    }

    /// The newest sets of voters that a trusted node names.
    fn newest_voter_sets(&self, believed: &BTreeSet<NodeId>) -> &[BTreeSet<NodeId>] {
        let heard = self.heard.iter().filter(|(from, heard)| believed.contains(from) && !heard.sets.is_empty());
        let newest = heard.map(|(_, heard)| heard).max_by_key(|heard| heard.newest);
        newest.map_or_else(|| std::slice::from_ref(&self.genesis_voters), |heard| &heard.sets[..])
    }
}

#[cfg(test)]
mod tests {
    use strongroom_proto::peer::{KnownVoters, Voter, VoterSet};

    use super::*;
    use crate::jobs::testing::sample_genesis;

    /// An answer from text like `1 2 3 | 1 3 4 @ 7`: two sets of voters since entry 7, with the whole log applied.
    fn ping_response_with_voters(text: &str, have_voted: &[u64]) -> PingResponse {
        let (sets, since) = text.split_once('@').expect("sets and an entry");
        let set = |text: &str| VoterSet {
            voters: text
                .split_whitespace()
                .map(|node| Voter { node_id: node.parse().expect("a number"), peer_address: format!("n{node}:1") })
                .collect(),
        };
        let log_index = since.trim().parse().expect("a number");
        let sets = sets.split('|').filter(|set| !set.trim().is_empty()).map(set).collect();
        let voters =
            Some(KnownVoters { term: 1, log_index, sets, last_log_index: log_index, ..KnownVoters::default() });
        PingResponse { applied_index: log_index, have_voted: have_voted.to_vec(), voters, ..PingResponse::default() }
    }

    fn verdict_from_answers(own: u64, answers: &[(u64, PingResponse)]) -> Verdict {
        let mut history = VoterHistory::new(NodeId(own), &sample_genesis(3));
        for (from, answer) in answers {
            history.note_answer(NodeId(*from), answer);
        }
        history.decide_if_node_was_voter()
    }

    #[test]
    fn a_node_is_new_when_no_majority_can_know_otherwise() {
        let new = || ping_response_with_voters("@0", &[]);
        let first = || ping_response_with_voters("1 2 3 @ 9", &[1, 2]);
        let newer = || ping_response_with_voters("1 4 5 @ 30", &[1, 2, 3, 4, 5]);
        let lie = |have_voted: &[u64]| ping_response_with_voters("9 @ 99", have_voted);
        let has_voted = |witness| Verdict::HasVoted { witness: NodeId(witness) };
        for (what, own, answers, expected) in [
            ("a cluster begins", 1, vec![(2, new()), (3, new())], Verdict::New),
            ("one does not answer", 1, vec![(2, new())], Verdict::Unclear),
            ("the first voter made the group", 1, vec![(2, ping_response_with_voters("1 2 3 @ 9", &[]))], has_voted(2)),
            ("a voter starts late", 3, vec![(1, first()), (2, first())], Verdict::New),
            ("another empty one says nothing", 3, vec![(1, first()), (2, new())], Verdict::Unclear),
            ("a voter was wiped", 2, vec![(1, first())], has_voted(1)),
            ("a learner", 5, vec![(1, first()), (2, first())], Verdict::New),
            ("a learner, and one voter", 5, vec![(1, first())], Verdict::Unclear),
            (
                "approved, the group has not followed",
                4,
                vec![(3, ping_response_with_voters("1 2 3 @ 9", &[1, 2, 3, 4]))],
                has_voted(3),
            ),
            (
                "in the log, and not applied",
                4,
                vec![(3, ping_response_with_voters("1 2 3 | 1 3 4 @ 9", &[1, 2, 3]))],
                has_voted(3),
            ),
            ("replaced", 2, vec![(3, ping_response_with_voters("1 3 4 @ 9", &[1, 2, 3, 4]))], has_voted(3)),
            (
                "replaced, and named by the new one",
                2,
                vec![(3, ping_response_with_voters("1 3 4 @ 9", &[])), (4, newer())],
                has_voted(4),
            ),
            // n1 was down when n4 and n5 replaced n2 and n3 as voters.
            ("newer voters", 6, vec![(1, first()), (3, newer()), (4, newer())], Verdict::New),
            ("newer voters, too few", 6, vec![(2, first()), (3, newer()), (4, newer())], Verdict::Unclear),
            ("somebody lies that it voted", 5, vec![(1, first()), (2, first()), (9, lie(&[5]))], Verdict::New),
            ("somebody lies that there is a cluster", 1, vec![(2, new()), (3, new()), (9, lie(&[1]))], Verdict::New),
            ("somebody lies that he alone votes", 3, vec![(9, lie(&[]))], Verdict::Unclear),
        ] {
            assert_eq!(verdict_from_answers(own, &answers), expected, "{what}");
        }
    }

    #[test]
    fn a_former_voter_returns_once_no_other_one_believes_an_earlier_set() {
        let says = |behind: &[u64], empty: &[u64]| {
            let mut answer = ping_response_with_voters("1 4 5 @ 30", &[1, 2, 3, 4, 5]);
            let known = answer.voters.as_mut().expect("it names voters");
            (known.behind_node_ids, known.empty_node_ids, known.lists_behind) = (behind.into(), empty.into(), true);
            vec![(1, answer.clone()), (4, answer)]
        };
        for (what, own, answers, expected) in [
            ("all others know", 2, says(&[2], &[2]), Verdict::Former),
            ("one does not", 2, says(&[2, 3], &[2]), Verdict::FormerAwaiting(NodeId(3))),
            ("the first of two empty ones", 2, says(&[2, 3], &[2, 3]), Verdict::Former),
            ("the second of them", 3, says(&[2, 3], &[2, 3]), Verdict::FormerAwaiting(NodeId(2))),
            ("too few answer", 2, says(&[2], &[2])[..1].to_vec(), Verdict::Unclear),
            (
                "only a node that is behind knows",
                2,
                vec![
                    (1, ping_response_with_voters("1 2 3 @ 9", &[2])),
                    (3, ping_response_with_voters("1 2 3 @ 12", &[])),
                ],
                Verdict::Unclear,
            ),
            ("it still votes", 5, says(&[5], &[5]), Verdict::HasVoted { witness: NodeId(1) }),
        ] {
            assert_eq!(verdict_from_answers(own, &answers), expected, "{what}");
        }
    }

    #[test]
    fn after_a_restore_a_node_that_is_catching_up_is_no_witness() {
        let mut history = VoterHistory::new(NodeId(2), &sample_genesis(3)).after_restore();
        history.note_answer(NodeId(1), &ping_response_with_voters("1 2 3 @ 9", &[1, 2, 3]));
        assert_eq!(history.decide_if_node_was_voter(), Verdict::Unclear);
        history.trust_proved_voters([4, 5, 6].map(NodeId));
        for voter in [4, 5] {
            history.note_answer(
                NodeId(voter),
                &PingResponse { restored: true, ..ping_response_with_voters("4 5 6 @ 90", &[4, 5, 6]) },
            );
        }
        assert_eq!(history.decide_if_node_was_voter(), Verdict::New);
    }

    #[test]
    fn what_is_in_a_log_has_to_be_applied_first() {
        let behind = PingResponse { applied_index: 5, ..ping_response_with_voters("1 2 3 @ 9", &[1, 2]) };
        let mut history = VoterHistory::new(NodeId(3), &sample_genesis(3));
        history.note_answer(NodeId(1), &ping_response_with_voters("1 2 3 @ 9", &[1, 2]));
        history.note_answer(NodeId(2), &behind);
        assert_eq!(history.decide_if_node_was_voter(), Verdict::Unclear);
        history.note_answer(
            NodeId(2),
            &PingResponse { have_voted: vec![1, 2, 3], ..ping_response_with_voters("1 2 3 @ 9", &[]) },
        );
        assert_eq!(history.decide_if_node_was_voter(), Verdict::HasVoted { witness: NodeId(2) });
    }

    #[test]
    fn voters_that_others_name_are_asked_where_they_are() {
        let mut history = VoterHistory::new(NodeId(6), &sample_genesis(3));
        assert_eq!(history.other_voter_addresses().count(), 0);
        history.note_answer(NodeId(1), &ping_response_with_voters("1 3 4 @ 9", &[]));
        assert_eq!(history.other_newest_voters(), [1, 3, 4].map(NodeId).into());
        assert!(history.other_voter_addresses().any(|named| *named == (NodeId(4), "n4:1".to_owned())));
    }

    #[test]
    fn voters_that_proved_themselves_are_enough_where_those_of_the_genesis_are_gone() {
        let mut history = VoterHistory::new(NodeId(7), &sample_genesis(3));
        for voter in [4, 5] {
            history.note_answer(NodeId(voter), &ping_response_with_voters("4 5 6 @ 90", &[1, 2, 3, 4, 5, 6]));
        }
        assert_eq!(history.decide_if_node_was_voter(), Verdict::Unclear);
        history.trust_proved_voters([NodeId(4)]);
        assert_eq!(history.decide_if_node_was_voter(), Verdict::New);
    }
}
