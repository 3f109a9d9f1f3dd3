//! Where each node stands in a migration, and what follows from that for the cluster. It reads no file.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    str::FromStr,
};

use anyhow::{bail, ensure};
use strongroom_machine::migration::Occasion;
use strongroom_metastore::{StateDigest, migration::EarlierFormat, offline::LogEnd};
use strongroom_types::{ClusterId, Message, NodeId, msg, rows::encode};

use super::order::Order;

/// A survey is one line of text that begins with this, so that it can be carried in any way.
const PREFIX: &str = "strongroom-migration-survey:";

/// What one node says of itself. It holds no key and no name of the catalogue.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Survey {
    #[n(0)]
    pub cluster: ClusterId,
    #[n(1)]
    pub node: NodeId,
    #[n(2)]
    pub stage: Stage,
    /// The order that it holds, if that fits the node or the node has switched by it.
    #[n(3)]
    pub order: Option<Order>,
    /// Where the node keeps an order.
    #[n(4)]
    pub order_folder: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Stage {
    /// It has no metadata of an earlier release, and got no state by an order.
    #[n(0)]
    Unconcerned,
    #[n(1)]
    Earlier(#[n(0)] Position),
    /// It has the migrated state. It holds the order until the new cluster has committed an entry.
    #[n(2)]
    Switched,
}

/// How far the metadata of an earlier release has come.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Position {
    #[n(0)]
    pub format: EarlierFormat,
    /// The rules version that the node has reached at least.
    #[n(1)]
    pub rules: u32,
    /// The last entry in the node's state.
    #[n(2)]
    pub applied: Option<LogEnd>,
    #[cbor(n(3), with = "minicbor::bytes")]
    pub digest: StateDigest,
    #[n(4)]
    pub log_end: Option<LogEnd>,
    /// The newest term that the node has seen.
    #[n(5)]
    pub term: u64,
    /// The indexes of the later entries in its log for which somebody may have got an answer.
    #[n(6)]
    pub unapplied: Vec<u64>,
    /// The voters in its state: two sets during a change.
    #[n(7)]
    pub voter_sets: Vec<BTreeSet<NodeId>>,
    #[n(8)]
    pub learners: BTreeSet<NodeId>,
    /// The number of records in its state.
    #[n(9)]
    pub records: u64,
    /// The size of the longest ledger that the node has cosigned, or its disks have verified.
    #[n(10)]
    pub records_verified: u64,
}

/// The log entry at which all replicas switch.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Cut {
    /// The node whose state every node gets.
    #[n(0)]
    pub source: NodeId,
    /// The last entry in that state.
    #[n(1)]
    pub entry: LogEnd,
    /// The term of the migration, which no surveyed node has seen.
    #[n(2)]
    pub term: u64,
    /// The surveyed members, which get the state.
    #[n(3)]
    pub nodes: BTreeMap<NodeId, PlannedNode>,
    /// The other members, which take a snapshot when they return.
    #[n(4)]
    pub absent: Vec<NodeId>,
    /// The number of later entries, which are dropped: ticks, checkpoints, and entries that were never committed.
    #[n(5)]
    pub dropped: u64,
    /// The voters in that state.
    #[n(6)]
    pub voter_sets: Vec<BTreeSet<NodeId>>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PlannedNode {
    /// The last entry in the node's own state.
    #[n(0)]
    pub log_index: u64,
    /// Whether it needs a copy of the source's state. Otherwise it converts its own.
    #[n(1)]
    pub is_behind: bool,
    /// The hash of its [`Position`].
    #[cbor(n(2), with = "minicbor::bytes")]
    pub(super) position: [u8; 32],
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NextStep {
    /// No node has metadata of an earlier release.
    Nothing,
    /// An entry may be committed that no node has applied. Only the earlier program can apply it. With the refusal for
    /// those who lack that program.
    RunEarlierProgram(Message),
    /// The source writes the order, and every node of the cut gets it.
    WriteOrder(Cut),
    /// The nodes that hold the order switch by it. Any other switches without a state, if most voters hold the order or it is gone.
    Switch(Option<Order>),
}

/// What to do next with the nodes of these surveys.
pub fn decide_next_step(surveys: &[Survey]) -> anyhow::Result<NextStep> {
    check_one_cluster(surveys)?;
    let earlier: BTreeMap<_, _> = surveys.iter().filter_map(|survey| Some((survey.node, survey.position()?))).collect();
    if earlier.is_empty() {
        return Ok(NextStep::Nothing);
    }
    let switched: Vec<_> = surveys.iter().filter(|survey| survey.stage == Stage::Switched).collect();
    if switched.iter().any(|survey| survey.order.is_none()) {
        return Ok(NextStep::Switch(None));
    }
    if let Some(first) = switched.first() {
        if let Some(other) = switched.iter().find(|survey| survey.order != first.order) {
            bail!(msg!("migration-orders-differ", node = other.node, first = first.node).into_error());
        }
        return Ok(NextStep::Switch(first.order.clone()));
    }
    // No node switches before all hold the order. So if one lacks it, not even an absent node has switched, and a new
    // order may replace it. If all hold it, an absent one may have.
    let is_held_by_all = |order: &&Order| {
        let mut named = surveys.iter().filter(|survey| order.cut.nodes.contains_key(&survey.node));
        named.all(|survey| survey.order.as_ref() == Some(order))
    };
    match surveys.iter().filter_map(|survey| survey.order.as_ref()).find(is_held_by_all) {
        Some(order) => Ok(NextStep::Switch(Some(order.clone()))),
        None => choose_cut(&earlier),
    }
}

fn check_one_cluster(surveys: &[Survey]) -> anyhow::Result<()> {
    let mut seen = BTreeSet::new();
    for Survey { cluster, node, .. } in surveys {
        let first = &surveys[0];
        ensure!(*cluster == first.cluster, msg!("migration-other-cluster", node, first = first.node).into_error());
        ensure!(seen.insert(node), msg!("migration-node-named-twice", node).into_error());
    }
    Ok(())
}

/// Takes the newest state, if it holds everything for which somebody may have got an answer.
fn choose_cut(nodes: &BTreeMap<NodeId, &Position>) -> anyhow::Result<NextStep> {
    // Of equal nodes, the one with the lowest number counts.
    let by_id = || nodes.iter().rev().map(|(node, position)| (*node, *position));
    let (source, newest) = by_id().max_by_key(|(_, position)| position.applied).expect("there is a node");
    let (holder, longest) = by_id().max_by_key(|(_, position)| position.log_end).expect("there is a node");
    let needs_earlier_program = |problem: Message| {
        let release = by_id().map(|(_, position)| position).max_by_key(|position| position.rules).map(name_release);
        NextStep::RunEarlierProgram(msg!(
            "migration-needs-earlier-program",
            problem,
            release = release.unwrap_or_default()
        ))
    };
    let Some(entry) = newest.applied else { return Ok(needs_earlier_program(msg!("migration-log-never-applied"))) };
    let mut committed_max = u64::MAX;
    for voters in &newest.voter_sets {
        committed_max = committed_max.min(majority_log_index_max(nodes, voters)?);
    }
    // Every committed entry is in the newest log of any majority. An entry that no majority can have was never
    // acknowledged.
    if longest.unapplied.iter().any(|index| (entry.index + 1..=committed_max).contains(index)) {
        return Ok(needs_earlier_program(msg!("migration-log-has-unapplied", node = holder)));
    }
    let members: BTreeSet<_> = newest.voter_sets.iter().flatten().chain(&newest.learners).copied().collect();
    // A tick can write records too, and what was cosigned must stay.
    let is_ahead =
        |(node, position): &(NodeId, &Position)| members.contains(node) && position.records_verified > newest.records;
    if let Some((node, _)) = by_id().find(is_ahead) {
        return Ok(needs_earlier_program(msg!("migration-verified-records-absent", node)));
    }
    let plan = |position: &Position| PlannedNode {
        log_index: position.applied.map_or(0, |applied| applied.index),
        is_behind: position.digest != newest.digest,
        position: position.hash(),
    };
    Ok(NextStep::WriteOrder(Cut {
        source,
        entry,
        term: by_id().map(|(_, position)| position.term).max().unwrap_or(entry.term) + 1,
        nodes: by_id()
            .filter(|(node, _)| members.contains(node))
            .map(|(node, position)| (node, plan(position)))
            .collect(),
        absent: members.iter().copied().filter(|member| !nodes.contains_key(member)).collect(),
        dropped: longest.log_end.map_or(0, |end| end.index.saturating_sub(entry.index)),
        voter_sets: newest.voter_sets.clone(),
    }))
}

/// The highest index that a majority of the voters' logs may reach. A voter without a survey may have any index.
fn majority_log_index_max(nodes: &BTreeMap<NodeId, &Position>, voters: &BTreeSet<NodeId>) -> anyhow::Result<u64> {
    let surveyed = voters.iter().filter_map(|voter| nodes.get(voter));
    let mut ends: Vec<_> = surveyed.map(|position| position.log_end.map_or(0, |end| end.index)).collect();
    let all = voters.len();
    ensure!(ends.len() > all / 2, msg!("migration-voters-missing", count = ends.len(), voters = all).into_error());
    ends.sort_unstable();
    Ok(ends[(all - 1) / 2])
}

/// The first release that can have written this metadata.
fn name_release(position: &Position) -> String {
    match (position.format, position.rules) {
        (EarlierFormat::DataVersion1, _) => "ce1cbef".to_owned(),
        (EarlierFormat::EarlierRules, ..=3) => "9df72f9".to_owned(),
        (EarlierFormat::EarlierRules, 4) => "f714812".to_owned(),
        // From 0.2.0 on, each release has had one new rules version.
        (EarlierFormat::EarlierRules, rules) => format!("0.{}.0", rules - 3),
    }
}

impl Survey {
    #[must_use]
    pub const fn position(&self) -> Option<&Position> {
        match &self.stage {
            Stage::Earlier(position) => Some(position),
            Stage::Unconcerned | Stage::Switched => None,
        }
    }
}

impl fmt::Display for Survey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = encode(self);
        write!(formatter, "{PREFIX}{}:{}", hex::encode(&bytes), blake3::hash(&bytes))
    }
}

impl FromStr for Survey {
    type Err = Message;

    fn from_str(line: &str) -> Result<Self, Message> {
        let parse = || {
            let (digits, checksum) = line.trim().strip_prefix(PREFIX)?.split_once(':')?;
            let bytes = hex::decode(digits).ok().filter(|bytes| blake3::hash(bytes).to_hex().as_str() == checksum)?;
            minicbor::decode(&bytes).ok()
        };
        parse().ok_or_else(|| msg!("migration-survey-unreadable"))
    }
}

impl Position {
    /// Covers the state and the log. The term is left out: an election that came to nothing changes no entry.
    pub(super) fn hash(&self) -> [u8; 32] {
        blake3::hash(&encode(&(self.digest, self.log_end))).into()
    }
}

impl Order {
    /// With fewer, no other node could get a state from the migrated cluster.
    #[must_use]
    pub fn is_held_by_most_voters(&self, surveys: &[Survey]) -> bool {
        let holders: BTreeSet<_> =
            surveys.iter().filter(|it| it.order.as_ref() == Some(self)).map(|it| it.node).collect();
        self.cut.voter_sets.iter().all(|voters| voters.intersection(&holders).count() > voters.len() / 2)
    }
}

impl Cut {
    #[must_use]
    pub fn is_behind(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|planned| planned.is_behind)
    }

    pub(super) fn to_occasion(&self, operator: Option<&str>) -> Occasion {
        Occasion { node: self.source, log_index: self.entry.index, operator: operator.map(str::to_owned) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node of the voters n1 to n3 and the learner n4. All entries after its state are work.
    fn earlier(node: u64, applied: u64, log_end: u64) -> Survey {
        let at = |index| Some(LogEnd { term: 2, index });
        let position = Position {
            format: EarlierFormat::EarlierRules,
            rules: 7,
            applied: at(applied),
            digest: blake3::hash(&applied.to_be_bytes()).into(),
            log_end: at(log_end),
            term: 2 + node,
            unapplied: (applied + 1..=log_end).collect(),
            voter_sets: vec![[1, 2, 3].map(NodeId).into()],
            learners: [NodeId(4)].into(),
            records: applied,
            records_verified: applied,
        };
        let stage = Stage::Earlier(position);
        Survey { cluster: ClusterId::new([1; 16]), node: NodeId(node), stage, order: None, order_folder: String::new() }
    }

    fn cut_of(surveys: &[Survey]) -> Cut {
        match decide_next_step(surveys).unwrap() {
            NextStep::WriteOrder(cut) => cut,
            other => panic!("{other:?}"),
        }
    }

    fn order_of(surveys: &[Survey]) -> Order {
        let cut = cut_of(surveys);
        Order { occasion: cut.to_occasion(None), cut, changes: [0; 32], files: [0; 32] }
    }

    fn needs_earlier_program(surveys: &[Survey]) -> bool {
        matches!(decide_next_step(surveys).unwrap(), NextStep::RunEarlierProgram(_))
    }

    #[test]
    fn the_newest_state_is_taken_and_only_nodes_with_another_get_a_copy() {
        let cut = cut_of(&[earlier(1, 8, 10), earlier(2, 10, 12), earlier(3, 10, 10), earlier(9, 3, 3)]);
        assert_eq!((cut.source, cut.entry.index, cut.dropped, cut.term), (NodeId(2), 10, 2, 12));
        let behind: Vec<_> = cut.nodes.iter().map(|(node, planned)| (node.0, planned.is_behind)).collect();
        assert_eq!(behind, [(1, true), (2, false), (3, false)], "n9 is no member, and gets no state");
        assert_eq!(cut.absent, [NodeId(4)]);
    }

    #[test]
    fn an_entry_that_may_be_committed_is_never_dropped() {
        assert!(needs_earlier_program(&[earlier(1, 10, 11), earlier(2, 10, 11), earlier(3, 10, 10)]));
        assert!(needs_earlier_program(&[earlier(1, 10, 11), earlier(2, 10, 10)]), "the absent voter may have it");
        assert!(!needs_earlier_program(&[earlier(1, 10, 11), earlier(2, 10, 11), earlier(4, 11, 11)]));
        let refused = decide_next_step(&[earlier(1, 10, 10), earlier(4, 10, 10)]).unwrap_err();
        assert!(refused.to_string().contains("only 1 of 3 voters"), "{refused}");
    }

    #[test]
    fn a_tick_is_dropped_unless_its_records_were_cosigned() {
        let after_tick = |node, records_verified| {
            let survey = earlier(node, 10, 11);
            let position = Position { unapplied: Vec::new(), records_verified, ..survey.position().unwrap().clone() };
            Survey { stage: Stage::Earlier(position), ..survey }
        };
        assert_eq!(cut_of(&[after_tick(1, 10), after_tick(2, 10)]).dropped, 1);
        assert!(needs_earlier_program(&[after_tick(1, 10), after_tick(2, 11)]));
    }

    #[test]
    fn an_order_binds_once_all_its_nodes_hold_it_or_one_has_switched() {
        let all = [earlier(1, 10, 10), earlier(2, 9, 10), earlier(3, 9, 9)];
        let order = order_of(&all);
        let holding = all.clone().map(|survey| Survey { order: Some(order.clone()), ..survey });
        let by_order = NextStep::Switch(Some(order.clone()));
        assert_eq!(cut_of(&[holding[0].clone(), holding[1].clone(), all[2].clone()]), order.cut);
        assert_eq!(decide_next_step(&holding[1..]).unwrap(), by_order, "the absent source may have switched");
        assert!(order.is_held_by_most_voters(&holding[1..]));
        assert!(!order.is_held_by_most_voters(&[holding[0].clone(), earlier(4, 9, 9)]));

        let switched = Survey { stage: Stage::Switched, ..holding[0].clone() };
        assert_eq!(decide_next_step(&[switched.clone(), all[1].clone()]).unwrap(), by_order);
        let running = Survey { order: None, ..switched.clone() };
        assert_eq!(decide_next_step(&[running, holding[1].clone()]).unwrap(), NextStep::Switch(None));
        let other = Survey { node: NodeId(2), order: Some(order_of(&all[..2])), ..switched.clone() };
        assert!(decide_next_step(&[switched, other, all[2].clone()]).is_err());
    }

    #[test]
    fn a_new_node_does_not_pass_for_a_migrated_cluster() {
        let new = Survey { stage: Stage::Unconcerned, ..earlier(5, 0, 0) };
        assert_eq!(cut_of(&[new, earlier(1, 10, 10), earlier(2, 10, 10)]).source, NodeId(1));
    }

    #[test]
    fn a_survey_survives_being_carried_as_text() {
        let survey = earlier(1, 8, 10);
        assert_eq!(format!(" {survey}\r\n").parse(), Ok(survey.clone()));
        let line = survey.to_string();
        assert!(line[..line.len() - 2].parse::<Survey>().is_err());
        assert!(line.replacen("0101", "0102", 1).parse::<Survey>().is_err(), "a digit was mistyped");
    }
}
