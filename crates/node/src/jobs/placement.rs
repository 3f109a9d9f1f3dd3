//! The leader's watch over placement: unreachable nodes and disks, slots to move or rebalance, and old places to
//! release.
//!
//! It only proposes. `apply` decides which nodes and disks are lost, where a slot goes and what may be erased.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

use strongroom_custody::{Actor, base::clock, disposal::erasure::ReleaseSlots, organisation::maintenance};
use strongroom_engine::Catalog;
use strongroom_machine::{Command, machine};
use strongroom_topology::{
    self as topology, DiskSpace, MoveCause, NodeOrDisk, NodeReturn, NodeRow, NodeState, PlanMoves, Reachability,
    ReachabilityNote, UnreachableRow, faults,
    moves::{self, MOVES_MAX, VolumeToMove},
    rebalance, unreachable,
};
use strongroom_types::{
    DiskId, NodeId, Refusal, VolumeId, limits,
    rows::{Overlay, RowError, Rows},
};

use crate::{
    disk_states::{FAILED, FULL, IN_SERVICE},
    node::Node,
};

const INTERVAL: Duration = Duration::from_secs(2);
/// A node or disk that has not answered for this long is recorded as unreachable. The countdown to lost starts then.
const SILENT: Duration = Duration::from_secs(60);
/// Volumes are scanned this often even if nothing is lost or draining: a better placement may have become possible.
const POLL_EVERY: Duration = Duration::from_secs(60);
/// How often the old places of moved slots are released. Until then, earlier readers still find the shards there.
const RELEASE_EVERY: Duration = Duration::from_secs(20);
/// A moved slot that lacks shards which cannot be rebuilt blocks other moves of its volume for this long.
const STUCK: Duration = Duration::from_secs(600);
/// The most stalled moves that one node may report. Their list goes into the log, so it needs a limit.
const STALLED_MAX: usize = 1000;

pub(super) async fn keep_tracking_outages_and_moves(node: Arc<Node>) {
    let mut watch = Watch::default();
    loop {
        tokio::time::sleep(INTERVAL).await;
        if !node.is_leader() {
            watch = Watch::default();
            continue;
        }
        watch.update_from_heartbeats(&node);
        match plan_due_commands(&node, &mut watch) {
            Ok(proposals) => {
                for command in proposals {
                    submit_or_log_refusal(&node, command).await;
                }
            }
            Err(error) => tracing::error!(%error, "rows could not be read"),
        }
    }
}

/// This node's view for planning moves: the nodes and disks that cannot be targets now, free space, and stalled moves.
pub(crate) fn move_planning_inputs(node: &Node) -> PlanMoves {
    let view = node.metastore.local_view();
    let mut seen = PlanMoves::default();
    for row in node.directory.nodes().iter().filter(|row| row.state != NodeState::Removed) {
        let Some(answer) = node.beats.fresh_answer(row.id, node.boottime_ms()) else {
            seen.avoid.push(row.id);
            continue;
        };
        let stalled = answer.moves.iter().filter(|told| told.unmade_shards > 0).take(STALLED_MAX);
        let is_its_own = |volume: &VolumeId| {
            let planned = moves::move_of_volume(&*view.rows(), *volume).ok().flatten();
            planned.is_some_and(|planned| planned.to.node == row.id && !planned.moved)
        };
        seen.stalled.extend(stalled.map(|told| VolumeId(told.volume_id)).filter(is_its_own));
        for disk in row.disks.iter().map(|disk| disk.id) {
            let told = answer.disks.iter().find(|told| told.disk_id == disk.as_bytes().as_slice());
            // A full disk is no target, but is the best source for rebalancing.
            if let Some(told) = told.filter(|told| [IN_SERVICE, FULL].contains(&told.state.as_str())) {
                seen.rooms.push(DiskSpace { disk, free_bytes: told.free_bytes, total_bytes: told.total_bytes });
            }
            if told.is_none_or(|told| told.state != IN_SERVICE) {
                seen.avoid_disks.push(disk);
            }
        }
    }
    seen
}

/// This node's observations since it became leader.
#[derive(Default)]
struct Watch {
    /// When each node and disk was last healthy, or else first checked.
    well: BTreeMap<NodeOrDisk, Instant>,
    /// The nodes and disks that were healthy in the last round.
    answering: BTreeSet<NodeOrDisk>,
    /// When each node's last ping response arrived.
    answered_at_ms: BTreeMap<NodeId, i64>,
    /// The nodes and disks recorded as unreachable or lost, and when this leader first read each row.
    away: BTreeMap<NodeOrDisk, (UnreachableRow, i64)>,
    /// The volumes whose move has nearly ended, and since when.
    moved: BTreeMap<VolumeId, Instant>,
    looked: Option<Instant>,
    released: Option<Instant>,
}

impl Watch {
    fn update_from_heartbeats(&mut self, node: &Node) {
        self.answering.clear();
        let nodes = node.directory.nodes();
        self.forget_removed(&nodes);
        for row in nodes.iter().filter(|row| row.state != NodeState::Removed) {
            self.answered_at_ms.extend(node.beats.answered_at_ms(row.id).map(|at_ms| (row.id, at_ms)));
            let answer = node.beats.fresh_answer(row.id, node.boottime_ms());
            let is_failed = |disk: &DiskId| {
                let mut told = answer.iter().flat_map(|answer| &answer.disks);
                told.find(|told| told.disk_id == disk.as_bytes().as_slice()).is_none_or(|told| told.state == FAILED)
            };
            let failed: Vec<_> = row.disks.iter().map(|disk| disk.id).filter(is_failed).collect();
            self.record_node_health(row, answer.is_some(), &failed);
        }
    }

    /// A removed node or disk would be reported as unreachable forever, and pending reports block rebalancing.
    fn forget_removed(&mut self, nodes: &[NodeRow]) {
        self.well.retain(|part, _| {
            let row = nodes.iter().find(|row| row.id == part.node && row.state != NodeState::Removed);
            row.is_some_and(|row| part.disk.is_none_or(|id| row.disks.iter().any(|disk| disk.id == id)))
        });
    }

    /// Records whether a node answers, and which of its disks have failed.
    fn record_node_health(&mut self, row: &NodeRow, answers: bool, failed: &[DiskId]) {
        let now = Instant::now();
        let whole = NodeOrDisk { node: row.id, disk: None };
        if !answers {
            // The disks of an unreachable node are not tracked separately: they come back with it.
            self.well.retain(|part, _| part.node != row.id || part.disk.is_none());
            self.well.entry(whole).or_insert(now);
            return;
        }
        let disks = row.disks.iter().map(|disk| disk.id);
        let (failed, well): (Vec<_>, Vec<_>) = disks.partition(|disk| failed.contains(disk));
        for disk in failed {
            self.well.entry(NodeOrDisk { node: row.id, disk: Some(disk) }).or_insert(now);
        }
        let well = well.into_iter().map(|disk| NodeOrDisk { node: row.id, disk: Some(disk) });
        for part in well.chain([whole]) {
            self.well.insert(part, now);
            self.answering.insert(part);
        }
    }

    fn cache_unreachable_rows(&mut self, away: Vec<UnreachableRow>, now_ms: i64) {
        let before = std::mem::take(&mut self.away);
        for row in away {
            let same = before.get(&row.part).filter(|(known, _)| *known == row);
            self.away.insert(row.part, same.copied().unwrap_or((row, now_ms)));
        }
    }

    /// An answer counts as fresh for some seconds, so it may be from before operators declared its node lost.
    fn has_answered_since_away(&self, part: &NodeOrDisk) -> bool {
        let answered_at_ms = self.answered_at_ms.get(&part.node);
        self.away.get(part).is_some_and(|(_, read_at_ms)| answered_at_ms > Some(read_at_ms))
    }

    fn is_silent(&self, node: NodeId) -> bool {
        self.well.get(&NodeOrDisk { node, disk: None }).is_some_and(|well| well.elapsed() >= SILENT)
    }

    /// Whether a periodic task is due. If it is, `last` is set to now.
    fn restart_timer_if_due(last: &mut Option<Instant>, every: Duration) -> bool {
        let is_due = last.is_none_or(|last| last.elapsed() >= every);
        if is_due {
            *last = Some(Instant::now());
        }
        is_due
    }
}

fn plan_due_commands(node: &Node, watch: &mut Watch) -> Result<Vec<Command>, RowError> {
    let view = node.metastore.local_view();
    let rows = view.rows();
    let rows: &dyn Rows = &*rows;
    let mut proposals = reachability_commands(rows, watch, node.boottime_ms())?;
    let is_rebalancing = rebalance::read_current(rows)?.is_some();
    if is_rebalancing
        || moves::are_moves_needed(rows)?
        || Watch::restart_timer_if_due(&mut watch.looked, node.timing.scale_duration(POLL_EVERY))
    {
        let seen = move_planning_inputs(node);
        let waiting = moves::volumes_waiting_to_move(rows, &seen)?;
        // A slot without a target does not block rebalancing, which may free a target for it.
        let is_quiet = proposals.is_empty() && waiting.iter().all(|one| !one.has_place);
        proposals.extend(plan_moves(rows, watch, &waiting, seen.clone())?);
        if is_rebalancing && is_quiet {
            proposals.extend(plan_next_rebalance(rows, seen)?);
        }
    }
    if Watch::restart_timer_if_due(&mut watch.released, node.timing.scale_duration(RELEASE_EVERY))
        && !moves::erasable_vacated_places(rows, 1000)?.is_empty()
    {
        proposals.push(strongroom_custody::Command::ReleaseSlots(ReleaseSlots::default()).into());
    }
    Ok(proposals)
}

/// Commands that record the nodes and disks that have become unreachable or have come back.
fn reachability_commands(rows: &dyn Rows, watch: &mut Watch, now_ms: i64) -> Result<Vec<Command>, RowError> {
    watch.cache_unreachable_rows(unreachable::unreachable_nodes_and_disks(rows)?, now_ms);
    let now = machine::time_without_trial_offset(rows)?;
    let wall = clock::read(rows)?.wall_at_last_tick();
    let is_excused = |part: &NodeOrDisk| {
        part.disk.is_none() && matches!(maintenance::current_maintenance_end(rows, part.node, wall), Ok(Some(_)))
    };
    let note = |(part, well): (&NodeOrDisk, &Instant)| {
        let known = watch.away.get(part).map(|(row, _)| row);
        let is_back = watch.has_answered_since_away(part);
        let says = match watch.answering.contains(part) {
            // A disk that does not come back with its node has been unreachable for as long as the node was.
            true if is_back && part.disk.is_none() => {
                let of_node = watch.well.keys().filter(|other| other.node == part.node);
                let without = of_node.filter(|part| !watch.answering.contains(*part)).filter_map(|part| part.disk);
                let note = NodeReturn { node: part.node, without: without.collect() };
                return Some(topology::Command::NoteReturn(note).into());
            }
            true if is_back => Reachability::Back,
            false
                if well.elapsed() >= SILENT
                    && unreachable::would_silence_change_state(known, now)
                    && !is_excused(part) =>
            {
                Reachability::Silent
            }
            false if known.is_some_and(UnreachableRow::is_on_default_countdown) && is_excused(part) => {
                Reachability::Silent
            }
            true | false => return None,
        };
        Some(topology::Command::NoteReachability(ReachabilityNote { part: *part, says, at: now }).into())
    };
    Ok(watch.well.iter().filter_map(note).collect())
}

/// The command for the next moves, if any new ones can be planned.
fn plan_moves(
    rows: &dyn Rows,
    watch: &mut Watch,
    waiting: &[VolumeToMove],
    seen: PlanMoves,
) -> Result<Option<Command>, RowError> {
    watch.moved.retain(|volume, _| moves_under_way(waiting).any(|row| row.moved && row.volume == *volume));
    for row in moves_under_way(waiting).filter(|row| row.moved) {
        watch.moved.entry(row.volume).or_insert_with(Instant::now);
    }
    let is_open = |one: &&VolumeToMove| match &one.under_way {
        None => true,
        Some(row) if row.moved => watch.moved.get(&row.volume).is_some_and(|since| since.elapsed() >= STUCK),
        Some(row) => row.cause == MoveCause::Rebalance || watch.is_silent(row.to.node),
    };
    let volumes =
        waiting.iter().filter(|one| one.has_place).filter(is_open).map(|one| one.volume).take(MOVES_MAX).collect();
    command_if_it_changes_rows(rows, topology::Command::PlanMoves(PlanMoves { volumes, ..seen }))
}

/// The next rebalancing moves, if no repair is pending and no unreachable node or disk may still return.
fn plan_next_rebalance(rows: &dyn Rows, seen: PlanMoves) -> Result<Option<Command>, RowError> {
    let now = machine::time_without_trial_offset(rows)?;
    let rests = rebalance::read_current(rows)?.is_none_or(|row| row.is_paused(now));
    // Wait for nodes and disks that may come back soon, rather than rebalance without them.
    let away = unreachable::unreachable_nodes_and_disks(rows)?;
    let is_lost = |node: &NodeId| away.iter().any(|row| row.lost && row.part == NodeOrDisk { node: *node, disk: None });
    let is_awaited = away.iter().any(|row| !row.lost) || !seen.avoid.iter().all(is_lost);
    // Ignore repairs that are blocked by something else, and those on lost disks, which never run.
    let on_lost = |disk: DiskId, node: NodeId| {
        away.iter().any(|row| row.lost && row.part.node == node && row.part.disk.is_none_or(|lost| lost == disk))
    };
    let queue = faults::shards_awaiting_repair(rows, limits::PAGE_ROWS_MAX)?;
    let repairs = queue.iter().any(|shard| shard.hindrance.is_none() && !on_lost(shard.disk, shard.node));
    if rests || repairs || is_awaited {
        return Ok(None);
    }
    command_if_it_changes_rows(rows, topology::Command::RebalanceSlots(seen))
}

/// The command, if a dry run shows that it changes rows. This keeps a no-op every two seconds out of the log.
fn command_if_it_changes_rows(rows: &dyn Rows, command: topology::Command) -> Result<Option<Command>, RowError> {
    let mut planned = Overlay::new(rows);
    let changes = topology::apply(&mut planned, &command)?.is_ok() && !planned.into_changes().is_empty();
    Ok(changes.then(|| command.into()))
}

fn moves_under_way(waiting: &[VolumeToMove]) -> impl Iterator<Item = &topology::MoveRow> {
    waiting.iter().filter_map(|one| one.under_way.as_ref())
}

async fn submit_or_log_refusal(node: &Node, command: Command) {
    let answer: Result<_, Refusal> = node.catalog.submit(Actor::Node(node.id), command, None).await;
    if let Err(refusal) = answer {
        tracing::warn!(error = %refusal, "what the leader proposes of nodes and slots was not taken");
    }
}

#[cfg(test)]
mod tests {
    use strongroom_types::{UnixMillis, rows::MemoryRows};

    use super::*;
    use crate::{directory::row_from_registration, jobs::testing::sample_registration};

    const NOW_MS: i64 = 10_000;

    fn apply_expecting_success(rows: &mut MemoryRows, command: &topology::Command) {
        topology::apply(rows, command).expect("reads").expect("is taken");
    }

    /// A cluster of one node with two disks, which is lost.
    fn cluster_with_lost_node() -> (MemoryRows, NodeRow) {
        let mut rows = MemoryRows::default();
        let mut node = sample_registration(1);
        node.disks.push(DiskId::new([9; 16]));
        apply_expecting_success(&mut rows, &topology::Command::RegisterNode(node.clone()));
        let part = NodeOrDisk { node: node.id, disk: None };
        let note = ReachabilityNote { part, says: Reachability::LostIn(0), at: UnixMillis(0) };
        apply_expecting_success(&mut rows, &topology::Command::NoteReachability(note));
        (rows, row_from_registration(&node, false))
    }

    fn commit_reachability_changes(rows: &mut MemoryRows, watch: &mut Watch) -> Vec<UnreachableRow> {
        for command in reachability_commands(rows, watch, NOW_MS).expect("reads") {
            let Command::Topology(command) = command else { panic!("{command:?}") };
            apply_expecting_success(rows, &command);
        }
        unreachable::unreachable_nodes_and_disks(rows).expect("reads")
    }

    #[test]
    fn a_new_leader_that_has_seen_nothing_yet_does_not_say_that_a_lost_node_is_back() {
        let (mut rows, node) = cluster_with_lost_node();
        let before = unreachable::unreachable_nodes_and_disks(&rows).expect("reads");
        let mut watch = Watch::default();
        watch.record_node_health(&node, false, &[]);
        assert_eq!(commit_reachability_changes(&mut rows, &mut watch), before);
    }

    #[test]
    fn an_answer_from_before_a_node_was_called_lost_does_not_bring_it_back() {
        let (mut rows, node) = cluster_with_lost_node();
        let before = unreachable::unreachable_nodes_and_disks(&rows).expect("reads");
        let mut watch = Watch::default();
        watch.record_node_health(&node, true, &[]);
        watch.answered_at_ms.insert(node.id, NOW_MS - 3000);
        assert_eq!(commit_reachability_changes(&mut rows, &mut watch), before);
        watch.answered_at_ms.insert(node.id, NOW_MS + 1000);
        let later = reachability_commands(&rows, &mut watch, NOW_MS + 2000).expect("reads");
        assert!(matches!(later[..], [Command::Topology(topology::Command::NoteReturn(_))]), "{later:?}");
    }

    #[test]
    fn what_was_removed_is_not_missed() {
        let (_, mut node) = cluster_with_lost_node();
        let mut watch = Watch::default();
        watch.record_node_health(&node, true, &[]);
        node.disks.pop();
        watch.forget_removed(std::slice::from_ref(&node));
        let watched: Vec<_> = watch.well.keys().map(|part| part.disk).collect();
        assert_eq!(watched, [None, Some(node.disks[0].id)]);
        watch.forget_removed(&[NodeRow { state: NodeState::Removed, ..node }]);
        assert!(watch.well.is_empty());
    }

    #[test]
    fn a_disk_that_does_not_come_back_with_its_node_stays_lost() {
        let (mut rows, node) = cluster_with_lost_node();
        let gone = node.disks[1].id;
        let whole = NodeOrDisk { node: node.id, disk: None };
        let mut watch = Watch::default();
        watch.record_node_health(&node, true, &[gone]);
        watch.answered_at_ms.insert(node.id, NOW_MS + 1);
        for _ in 0..2 {
            let [row] = commit_reachability_changes(&mut rows, &mut watch)[..] else { panic!("only the disk is away") };
            assert_eq!((row.part, row.lost), (NodeOrDisk { disk: Some(gone), ..whole }, true));
        }
        watch.record_node_health(&node, true, &[]);
        assert_eq!(commit_reachability_changes(&mut rows, &mut watch), []);
    }
}
