//! Whether a node without metadata was ever a voter, by what the others say.
//!
//! When a node gets a vote, or takes part as a voter, this is committed, so a majority of the voters knows it. One
//! voter that knows it is enough to be sure. To be sure of the contrary, so many must answer that every possible
//! majority has one of them. The set of voters is found out on the way: each answer names the voters that its log
//! knows, and a newer set can only have replaced an older one with a majority that knows both. An entry of a log counts
//! as said when it is applied. Answers of nodes outside these sets do not count.
//!
//! A node that has lost its vote may return without its metadata, as a learner. It has forgotten its promises, so with a node
//! that still believes an earlier set of voters it could form a majority of that set. It therefore waits until every other present
//! or former voter knows the newest set. Former voters without metadata return one at a time, the lowest id first.
//!
//! ```text
//!  voters of the genesis file ─ asked ─▶ they name newer ones ─ asked ─▶ … ─▶ enough of the newest have answered
//! ```

use std::collections::{BTreeMap, BTreeSet};

use strongroom_engine::Genesis;
use strongroom_proto::peer::PingResponse;
use strongroom_types::NodeId;

/// What the answers come to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// More have to answer.
    Unclear,
    /// This node never voted.
    New,
    /// It was a voter, is none any more, and may return as a learner.
    Former,
    /// It was a voter, and is none any more. This node has to know the newest voters first.
    FormerAwaiting(NodeId),
    /// It was a voter, and may still be one.
    HasVoted {
        /// The voter that knows it.
        witness: NodeId,
    },
}

/// The answers so far.
pub(crate) struct VoterHistory {
    own: NodeId,
    /// Whether it takes part by the order of a restore.
    is_restored: bool,
    genesis_voters: BTreeSet<NodeId>,
    /// Voters that are believed although no other one names them.
    proved: BTreeSet<NodeId>,
    heard: BTreeMap<NodeId, Heard>,
}

/// What one node has said so far.
#[derive(Default)]
struct Heard {
    /// It knows that this node voted.
    is_witness: bool,
    /// The present and former voters that it sees in the way of this node's return; none where its program does not say.
    in_the_way: Option<Vec<NodeId>>,
    /// Term and index of the entry that names the newest voters, and they; two sets while they change.
    newest: (u64, u64),
    sets: Vec<BTreeSet<NodeId>>,
    addresses: Vec<(NodeId, String)>,
    /// How long its log was when it first answered.
    first: Option<u64>,
    /// Whether it knows a cluster, once it has answered for all of that.
    answered: Option<bool>,
}

impl VoterHistory {
    pub(crate) fn new(own: NodeId, genesis: &Genesis) -> Self {
        let genesis_voters: BTreeSet<_> = genesis.voters.iter().copied().collect();
        Self { own, is_restored: false, proved: genesis_voters.clone(), genesis_voters, heard: BTreeMap::new() }
    }

    /// The same for a node that follows the order of a restore: what it did before that restore binds nobody.
    pub(crate) fn after_restore(self) -> Self {
        Self { is_restored: true, ..self }
    }

    /// Takes note of voters that proved themselves: those of the genesis may all be gone.
    pub(crate) fn believe(&mut self, voters: impl IntoIterator<Item = NodeId>) {
        self.proved.extend(voters);
    }

    /// Those whose answers are needed.
    pub(crate) fn voters(&self) -> BTreeSet<NodeId> {
        self.newest(&self.believed()).iter().flatten().copied().filter(|voter| *voter != self.own).collect()
    }

    /// Where voters are, as anybody says.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = &(NodeId, String)> {
        self.heard.values().flat_map(|heard| &heard.addresses).filter(|(voter, _)| *voter != self.own)
    }

    pub(crate) fn note(&mut self, from: NodeId, answer: &PingResponse) {
        // A program from before does not say who votes, so nothing can be made of its answer.
        let Some(known) = &answer.voters else { return };
        let knows_cluster = answer.applied_index > 0;
        let sets = known.sets.iter().map(|set| set.voters.iter().map(|voter| NodeId(voter.node_id)).collect());
        let sets: Vec<BTreeSet<_>> = sets.collect();
        let votes = sets.iter().any(|set| set.contains(&self.own));
        let is_genesis_voter = self.genesis_voters.contains(&self.own);
        // Voters of the genesis vote from the first entry on, whether they ever ran or not; but the first of them wrote it. Where the
        // cluster began anew since, another node did.
        let made_the_group = knows_cluster && !answer.restored && self.genesis_voters.first() == Some(&self.own);
        if self.is_restored && knows_cluster && !answer.restored {
            // It is catching up, and has not come to the restore yet.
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

    pub(crate) fn verdict(&self) -> Verdict {
        let believed = self.believed();
        let heard = || self.heard.iter().filter(|(from, _)| believed.contains(from));
        // A node that is catching up speaks of the past, so only those with the newest voters decide.
        let newest = heard().map(|(_, heard)| heard.newest).max();
        let witness = heard().find(|(_, heard)| heard.is_witness && Some(heard.newest) == newest);
        if witness.is_none() && heard().any(|(_, heard)| heard.is_witness) {
            return Verdict::Unclear;
        }
        let sets = self.newest(&believed);
        if let Some((witness, heard)) = witness {
            if self.heard.values().any(|other| other.newest > heard.newest) && self.is_restored {
                return Verdict::Unclear;
            }
            if heard.in_the_way.is_none() || sets.iter().any(|set| set.contains(&self.own)) {
                return Verdict::HasVoted { witness: *witness };
            }
        }
        // Once there is a cluster, a node that knows of none is as new as this one, and can say nothing about it.
        let is_created = self.is_created();
        let answered = |voter: &NodeId| self.heard.get(voter).and_then(|heard| heard.answered);
        let counts = |voter: &&NodeId| answered(voter).is_some_and(|knows_cluster| knows_cluster || !is_created);
        let is_enough = |set: &BTreeSet<NodeId>| {
            let others: Vec<_> = set.iter().filter(|voter| **voter != self.own).collect();
            // So many that every majority has one of them, this node left out.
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
    pub(crate) fn newest_index(&self) -> u64 {
        let believed = self.believed();
        let heard = self.heard.iter().filter(|(from, _)| believed.contains(from));
        heard.map(|(_, heard)| heard.newest).max().unwrap_or_default().1
    }

    /// Whether there is a cluster already.
    pub(crate) fn is_created(&self) -> bool {
        let believed = self.believed();
        self.heard.iter().any(|(from, heard)| believed.contains(from) && heard.answered == Some(true))
    }

    /// Whose word counts: voters that proved themselves, and whom one of those names, and so on. What anybody else says only
    /// adds whom to ask: it would keep every empty node out, or let one pass for new.
    fn believed(&self) -> BTreeSet<NodeId> {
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

    /// The newest sets of voters that one of those names.
    fn newest(&self, believed: &BTreeSet<NodeId>) -> &[BTreeSet<NodeId>] {
        let heard = self.heard.iter().filter(|(from, heard)| believed.contains(from) && !heard.sets.is_empty());
        let newest = heard.map(|(_, heard)| heard).max_by_key(|heard| heard.newest);
        newest.map_or_else(|| std::slice::from_ref(&self.genesis_voters), |heard| &heard.sets[..])
    }
}

#[cfg(test)]
mod tests {
    use strongroom_proto::peer::{KnownVoters, Voter, VoterSet};

    use super::*;
    use crate::jobs::testing::genesis;

    /// What `1 2 3 | 1 3 4 @ 7` knows: two sets of voters since entry 7, all of its log applied.
    fn knows(text: &str, have_voted: &[u64]) -> PingResponse {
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

    fn verdict(own: u64, answers: &[(u64, PingResponse)]) -> Verdict {
        let mut history = VoterHistory::new(NodeId(own), &genesis(3));
        for (from, answer) in answers {
            history.note(NodeId(*from), answer);
        }
        history.verdict()
    }

    #[test]
    fn a_node_is_new_when_no_majority_can_know_otherwise() {
        let new = || knows("@0", &[]);
        let first = || knows("1 2 3 @ 9", &[1, 2]);
        let newer = || knows("1 4 5 @ 30", &[1, 2, 3, 4, 5]);
        let lie = |have_voted: &[u64]| knows("9 @ 99", have_voted);
        let has_voted = |witness| Verdict::HasVoted { witness: NodeId(witness) };
        for (what, own, answers, expected) in [
            ("a cluster begins", 1, vec![(2, new()), (3, new())], Verdict::New),
            ("one does not answer", 1, vec![(2, new())], Verdict::Unclear),
            ("the first voter made the group", 1, vec![(2, knows("1 2 3 @ 9", &[]))], has_voted(2)),
            ("a voter starts late", 3, vec![(1, first()), (2, first())], Verdict::New),
            ("another empty one says nothing", 3, vec![(1, first()), (2, new())], Verdict::Unclear),
            ("a voter was wiped", 2, vec![(1, first())], has_voted(1)),
            ("a learner", 5, vec![(1, first()), (2, first())], Verdict::New),
            ("a learner, and one voter", 5, vec![(1, first())], Verdict::Unclear),
            ("approved, the group has not followed", 4, vec![(3, knows("1 2 3 @ 9", &[1, 2, 3, 4]))], has_voted(3)),
            ("in the log, and not applied", 4, vec![(3, knows("1 2 3 | 1 3 4 @ 9", &[1, 2, 3]))], has_voted(3)),
            ("replaced", 2, vec![(3, knows("1 3 4 @ 9", &[1, 2, 3, 4]))], has_voted(3)),
            ("replaced, and named by the new one", 2, vec![(3, knows("1 3 4 @ 9", &[])), (4, newer())], has_voted(4)),
            // n1 was away when n4 and n5 took the votes of n2 and n3.
            ("newer voters", 6, vec![(1, first()), (3, newer()), (4, newer())], Verdict::New),
            ("newer voters, too few", 6, vec![(2, first()), (3, newer()), (4, newer())], Verdict::Unclear),
            ("somebody lies that it voted", 5, vec![(1, first()), (2, first()), (9, lie(&[5]))], Verdict::New),
            ("somebody lies that there is a cluster", 1, vec![(2, new()), (3, new()), (9, lie(&[1]))], Verdict::New),
            ("somebody lies that he alone votes", 3, vec![(9, lie(&[]))], Verdict::Unclear),
        ] {
            assert_eq!(verdict(own, &answers), expected, "{what}");
        }
    }

    #[test]
    fn a_former_voter_returns_once_no_other_one_believes_an_earlier_set() {
        let says = |behind: &[u64], empty: &[u64]| {
            let mut answer = knows("1 4 5 @ 30", &[1, 2, 3, 4, 5]);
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
                vec![(1, knows("1 2 3 @ 9", &[2])), (3, knows("1 2 3 @ 12", &[]))],
                Verdict::Unclear,
            ),
            ("it still votes", 5, says(&[5], &[5]), Verdict::HasVoted { witness: NodeId(1) }),
        ] {
            assert_eq!(verdict(own, &answers), expected, "{what}");
        }
    }

    #[test]
    fn after_a_restore_a_node_that_is_catching_up_is_no_witness() {
        let mut history = VoterHistory::new(NodeId(2), &genesis(3)).after_restore();
        history.note(NodeId(1), &knows("1 2 3 @ 9", &[1, 2, 3]));
        assert_eq!(history.verdict(), Verdict::Unclear);
        history.believe([4, 5, 6].map(NodeId));
        for voter in [4, 5] {
            history.note(NodeId(voter), &PingResponse { restored: true, ..knows("4 5 6 @ 90", &[4, 5, 6]) });
        }
        assert_eq!(history.verdict(), Verdict::New);
    }

    #[test]
    fn what_is_in_a_log_has_to_be_applied_first() {
        let behind = PingResponse { applied_index: 5, ..knows("1 2 3 @ 9", &[1, 2]) };
        let mut history = VoterHistory::new(NodeId(3), &genesis(3));
        history.note(NodeId(1), &knows("1 2 3 @ 9", &[1, 2]));
        history.note(NodeId(2), &behind);
        assert_eq!(history.verdict(), Verdict::Unclear);
        history.note(NodeId(2), &PingResponse { have_voted: vec![1, 2, 3], ..knows("1 2 3 @ 9", &[]) });
        assert_eq!(history.verdict(), Verdict::HasVoted { witness: NodeId(2) });
    }

    #[test]
    fn voters_that_others_name_are_asked_where_they_are() {
        let mut history = VoterHistory::new(NodeId(6), &genesis(3));
        assert_eq!(history.addresses().count(), 0);
        history.note(NodeId(1), &knows("1 3 4 @ 9", &[]));
        assert_eq!(history.voters(), [1, 3, 4].map(NodeId).into());
        assert!(history.addresses().any(|named| *named == (NodeId(4), "n4:1".to_owned())));
    }

    #[test]
    fn voters_that_proved_themselves_are_enough_where_those_of_the_genesis_are_gone() {
        let mut history = VoterHistory::new(NodeId(7), &genesis(3));
        for voter in [4, 5] {
            history.note(NodeId(voter), &knows("4 5 6 @ 90", &[1, 2, 3, 4, 5, 6]));
        }
        assert_eq!(history.verdict(), Verdict::Unclear);
        history.believe([NodeId(4)]);
        assert_eq!(history.verdict(), Verdict::New);
    }
}
