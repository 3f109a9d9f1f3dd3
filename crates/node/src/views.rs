//! Health as each node sees it: which peers it reaches, and its clock offset. An unreachable node has no view, and a
//! storage node has only a clock.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures::future::join_all;
use strongroom_custody::keeping::jump::{ClockJumpRow, JUMP_MS_MIN};
use strongroom_i18n::{lists, units::format_duration};
use strongroom_proto::peer::{PingRequest, PingResponse, PingSecondProcess};
use strongroom_topology::NodeRow;
use strongroom_types::{Message, NodeId, msg};

use crate::{agreed_clock::OFFSET_MS_MAX, jobs, node::Node};

/// A probed node may itself wait two seconds for its peers.
const PROBE_TIMEOUT: Duration = Duration::from_secs(4);

/// The ping responses of the nodes, including this node's.
pub(crate) struct Views {
    pub(crate) answers: BTreeMap<NodeId, PingResponse>,
    /// Nodes that have just come up or gone down. Views of them differ briefly even without a network partition.
    changing: BTreeSet<NodeId>,
    /// Nodes that ping nobody.
    blind: BTreeSet<NodeId>,
}

impl Views {
    /// The views from the cached pings of the last few seconds.
    pub(crate) fn from_recent_pings(node: &Node) -> Self {
        let nodes = node.directory.other_nodes_not_removed(node.id);
        let now_ms = node.boottime_ms();
        let ids = || nodes.iter().map(|row| row.id).chain([node.id]);
        Self {
            answers: ids().filter_map(|id| Some((id, node.beats.fresh_answer(id, now_ms)?))).collect(),
            changing: ids().filter(|id| node.beats.is_reachability_changing(*id, now_ms)).collect(),
            blind: storage_node_ids(node),
        }
    }

    /// Makes every catalogue node ping every other node now.
    pub(crate) async fn from_fresh_pings(node: &Node) -> Self {
        let unanswered = jobs::find_silent_nodes_by_ping(node).await;
        let others =
            node.directory.other_nodes_not_removed(node.id).into_iter().filter(|row| !unanswered.contains(&row.id));
        let asked: Vec<_> = others.map(|row| fetch_fresh_view(node, row)).collect();
        let mut answers: BTreeMap<_, _> = join_all(asked).await.into_iter().flatten().collect();
        answers.insert(
            node.id,
            PingResponse { unreached_node_ids: unanswered.iter().map(|id| id.0).collect(), ..node.ping_response() },
        );
        Self { answers, changing: BTreeSet::new(), blind: storage_node_ids(node) }
    }

    fn known_views(&self) -> impl Iterator<Item = (NodeId, &PingResponse)> {
        self.answers.iter().map(|(id, answer)| (*id, answer))
    }

    /// Broken links: pairs whose first node does not reach the second, although the second is running.
    pub(crate) fn broken_links(&self) -> Vec<(NodeId, NodeId)> {
        let steady = || self.known_views().filter(|(id, _)| !self.changing.contains(id) && !self.blind.contains(id));
        let runs = |to: &NodeId| {
            !self.changing.contains(to) && steady().any(|(_, any)| !any.unreached_node_ids.contains(&to.0))
        };
        let unreached =
            steady().flat_map(|(from, answer)| answer.unreached_node_ids.iter().map(move |to| (from, NodeId(*to))));
        unreached.filter(|(_, to)| runs(to)).collect()
    }

    /// The broken links between nodes that stay, as one message per source node.
    pub(crate) fn broken_link_concerns(&self, stays: impl Fn(NodeId) -> bool) -> Vec<Message> {
        let cuts: Vec<_> = self.broken_links().into_iter().filter(|(from, to)| stays(*from) && stays(*to)).collect();
        let told = |cuts: &[(NodeId, NodeId)]| {
            msg!(
                "health-line-cut",
                node = cuts[0].0,
                others = lists::first_few_and_rest_count(cuts.iter().map(|(_, to)| to.to_string()))
            )
        };
        cuts.chunk_by(|one, next| one.0 == next.0).map(told).collect()
    }

    /// One concern for each node that any view has seen twice.
    pub(crate) fn second_process_concerns(&self) -> Vec<Message> {
        let mut seen: Vec<_> = self.answers.values().flat_map(|answer| &answer.second_processes).collect();
        seen.sort_by_key(|second| (second.node_id, second.age_ms));
        seen.dedup_by_key(|second| second.node_id);
        let to_concern = |second: &PingSecondProcess| {
            let length = format_duration(second.age_ms);
            msg!("health-node-runs-twice", node = NodeId(second.node_id), address = second.address, length)
        };
        seen.into_iter().map(to_concern).collect()
    }

    /// Concerns about clocks. After most clocks have jumped, a clock that did not may be the right one.
    pub(crate) fn clock_concerns(&self, jump: Option<ClockJumpRow>) -> impl Iterator<Item = Message> {
        let has_stayed = move |offset_ms: i64| {
            jump.is_some_and(|jump| {
                jump.back.is_none() && offset_ms.saturating_add(jump.by_ms).unsigned_abs() < JUMP_MS_MIN / 2
            })
        };
        let jumped = jump.map(|ClockJumpRow { seq, by_ms, back, .. }| match back {
            None => msg!("health-clocks-jumped", offset = describe_clock_offset(by_ms), record = seq.0),
            Some(back) => {
                msg!("health-clocks-jumped-back", offset = describe_clock_offset(by_ms), first = seq.0, last = back.0)
            }
        });
        jumped.into_iter().chain(self.known_views().filter_map(move |(node, answer)| match answer.clock_offset_ms {
            None => (!self.changing.contains(&node)).then(|| msg!("node-time-unknown", node)),
            Some(ms) if ms.unsigned_abs() <= OFFSET_MS_MAX => None,
            Some(ms) if has_stayed(ms) => Some(msg!("health-clock-stayed", node)),
            Some(ms) => Some(msg!("health-clock-out", node, offset = describe_clock_offset(ms))),
        }))
    }
}

fn storage_node_ids(node: &Node) -> BTreeSet<NodeId> {
    node.directory.nodes().iter().filter(|row| !row.kind.serves_catalogue()).map(|row| row.id).collect()
}

/// To the nearest second.
fn describe_clock_offset(ms: i64) -> String {
    format_duration(ms.saturating_add(ms.signum() * 500))
}

async fn fetch_fresh_view(node: &Node, other: NodeRow) -> Option<(NodeId, PingResponse)> {
    let mut client = node.meta_client(&other)?;
    let request = PingRequest { probe: true, ..PingRequest::default() };
    Some((other.id, tokio::time::timeout(PROBE_TIMEOUT, client.ping(request)).await.ok()?.ok()?.into_inner()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_cut_only_to_a_node_that_runs() {
        let cuts = |unreached: &[&[u64]]| {
            let answer = |ids: &&[u64]| PingResponse { unreached_node_ids: ids.to_vec(), ..Default::default() };
            let views = Views {
                answers: (1..).map(NodeId).zip(unreached.iter().map(answer)).collect(),
                changing: BTreeSet::new(),
                blind: [NodeId(4)].into(),
            };
            views.broken_links().iter().map(|(from, to)| (from.0, to.0)).collect::<Vec<_>>()
        };
        assert_eq!(cuts(&[&[], &[3], &[2]]), [(2, 3), (3, 2)]);
        assert_eq!(cuts(&[&[3], &[]]), [(1, 3)]);
        assert_eq!(cuts(&[&[3], &[3]]), []);
        assert_eq!(cuts(&[&[5], &[5], &[5], &[]]), [], "the storage node has not asked n5");
    }

    #[test]
    fn a_node_that_reaches_none_of_a_hundred_names_only_a_few() {
        let answer = |unreached_node_ids| PingResponse { unreached_node_ids, ..Default::default() };
        let views = Views {
            answers: [(NodeId(1), answer((2..=101).collect())), (NodeId(2), answer(Vec::new()))].into(),
            changing: BTreeSet::new(),
            blind: BTreeSet::new(),
        };
        let concerns = views.broken_link_concerns(|_| true);
        assert_eq!(concerns.len(), 1);
        assert!(concerns[0].render_english().contains("n9, and 92 more"), "{concerns:?}");
    }
}
