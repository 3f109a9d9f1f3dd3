//! Operators' calls about nodes and disks: dry runs of changes, moves in progress, and data at risk.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{
    base::clock,
    disposal::erasure::{self, ErasureSite},
    item::manifest,
    keeping::jump,
    organisation::{
        machines::MachineChange,
        maintenance,
        plans::{PlannedChange, PlannedClass},
    },
};
use strongroom_i18n::{lists, units::format_duration};
use strongroom_machine::machine::{self, CHECKPOINT};
use strongroom_proto::{
    cluster::{PlannedChange as WireChange, PlannedClass as WireClass, *},
    peer::{PingDisk, PingResponse},
};
use strongroom_topology::{
    DiskSpace, MoveCause, MoveRow, NodeOrDisk, NodeRow, NodeState, PlanMoves, Registration, ScrubPosition,
    UnreachableRow,
    moves::{self, VolumeToMove},
    narrow, read,
    rebalance::{self, RebalanceForecast},
    scrubs, unreachable,
};
use strongroom_types::states::Absence;
use strongroom_types::{DiskId, Rule, rows::Overlay};

use super::{
    estimate::{self, Rates},
    prelude::*,
    record,
};
use crate::{
    disk_states::{FAILED, REBUILDING, REMOVED},
    jobs,
    node::Node,
    views::Views,
};

/// The most hypothetical nodes in one plan.
const PLANNED_NODES_MAX: u32 = 100;
/// The assumed move rate per node when there is no recent measurement.
const ASSUMED_BYTES_PER_SECOND: u64 = 32 << 20;
/// A certificate is normally renewed long before this much time is left, so renewal must be failing.
const RENEWED_BY_MS: i64 = 15 * 24 * 3600 * 1000;
/// Items at risk are counted one by one, and a status must be fast even if there are millions.
const ITEMS_COUNTED_MAX: usize = 20_000;

/// Builds the requested change. The rules refuse to declare a node or disk lost that still answers: it would come back
/// at once.
pub(super) fn build_change_command(
    caller: &Caller,
    asked: ChangeMachineRequest,
) -> Result<Box<ChangeMachine>, Refusal> {
    let change = parse_machine_change(&asked.change, asked.lost_in_ms)?;
    let node = NodeId(asked.node_id);
    let disk = parse_optional_disk_id(&asked.disk_id)?;
    let impossible = match change {
        MachineChange::LostIn(_) => refuse_if_still_answering(&caller.edge.node, node, disk).err(),
        MachineChange::Drain
        | MachineChange::Undrain
        | MachineChange::Remove
        | MachineChange::Rebalance
        | MachineChange::PauseRebalance(_)
        | MachineChange::EndRebalance => None,
    };
    Ok(Box::new(ChangeMachine { node, disk, change, reason: asked.reason, impossible }))
}

fn parse_machine_change(change: &str, lost_in_ms: u64) -> Result<MachineChange, Refusal> {
    match change {
        "drain" => Ok(MachineChange::Drain),
        "undrain" => Ok(MachineChange::Undrain),
        "remove" => Ok(MachineChange::Remove),
        "lost" => Ok(MachineChange::LostIn(lost_in_ms)),
        "spread" => Ok(MachineChange::Rebalance),
        "rest-spread" => Ok(MachineChange::PauseRebalance(lost_in_ms)),
        "end-spread" => Ok(MachineChange::EndRebalance),
        _ => Err(Refusal::invalid(msg!("node-change-unknown", change = Message::quoted(change)))),
    }
}

fn parse_optional_disk_id(id: &Bytes) -> Result<Option<DiskId>, Refusal> {
    if id.is_empty() { Ok(None) } else { convert::parse_fixed_bytes("disk_id", id).map(Some) }
}

fn refuse_if_still_answering(node: &Node, id: NodeId, disk: Option<DiskId>) -> Result<(), Refusal> {
    let Some(answer) = node.beats.fresh_answer(id, node.boottime_ms()) else { return Ok(()) };
    let state = |disk: DiskId| answer.disks.iter().find(|told| told.disk_id == disk.as_bytes().as_slice());
    let message = match disk {
        None => msg!("node-still-reachable", node = id),
        Some(disk) if state(disk).is_some_and(|told| told.state != FAILED) => {
            msg!("disk-still-readable", disk = disk.short(), node = id)
        }
        Some(_) => return Ok(()),
    };
    Err(Refusal::new(Reason::WrongState, Rule::C3, message, msg!("hint-run-cluster-drain")))
}

/// Builds the plan to apply. The rules refuse it if it declares a node or disk lost that still answers.
pub(super) fn build_apply_plan_command(caller: &Caller, asked: ApplyPlanRequest) -> Result<Box<ApplyPlan>, Refusal> {
    let changes = parse_planned_changes(&asked.changes)?;
    let impossible = refusal_if_lost_one_answers(&caller.edge.node, &changes);
    let classes = asked.classes.into_iter().map(planned_class_from_wire).collect();
    Ok(Box::new(ApplyPlan { changes, classes, planned_for: asked.planned_for, reason: asked.reason, impossible }))
}

fn parse_planned_changes(asked: &[WireChange]) -> Result<Vec<PlannedChange>, Refusal> {
    let planned = |asked: &WireChange| {
        let node = NodeId(asked.node_id);
        let disk = parse_optional_disk_id(&asked.disk_id)?;
        Ok(PlannedChange { node, disk, change: parse_machine_change(&asked.change, 0)? })
    };
    asked.iter().map(planned).collect()
}

fn planned_class_from_wire(asked: WireClass) -> PlannedClass {
    PlannedClass { name: asked.class_name, promise: asked.promise, scheme: asked.scheme }
}

/// The refusal for the first node or disk that is declared lost but still answers.
fn refusal_if_lost_one_answers(node: &Node, changes: &[PlannedChange]) -> Option<Refusal> {
    let lost = changes.iter().filter(|planned| matches!(planned.change, MachineChange::LostIn(_)));
    lost.filter_map(|planned| refuse_if_still_answering(node, planned.node, planned.disk).err()).next()
}

/// A dry run of changes: the slots that they would move, including those moved by rebalancing.
pub(super) fn plan_changes(look: &ReadContext<'_>, mut asked: PlanMachineRequest) -> Result<PlanMachineResponse, Stop> {
    if !asked.change.is_empty() {
        let node_id = asked.node_id;
        let disk_id = asked.disk_id;
        let change = asked.change;
        asked.changes.push(WireChange { node_id, disk_id, change });
    }
    let changes = parse_planned_changes(&asked.changes)?;
    let planned_for = read::summary_lines(look.rows)?;
    let mut before = Overlay::new(look.rows);
    // What moves anyway is counted without the new nodes: slots that are stuck now move because of them.
    let seen_now = jobs::move_planning_inputs(look.node);
    let mut seen = seen_now.clone();
    add_hypothetical_nodes(&mut before, &mut seen, &asked.joining)?;
    let mut changed = Overlay::new(&before);
    let told = ApplyPlan {
        changes,
        classes: asked.classes.into_iter().map(planned_class_from_wire).collect(),
        planned_for: read::summary_lines(&before)?,
        reason: String::new(),
        impossible: None,
    };
    let refused = machine::apply_plan(&mut changed, &told)?
        .err()
        .or_else(|| refusal_if_lost_one_answers(look.node, &told.changes));
    if let Some(refusal) = refused {
        return Ok(refusing!(refusal, PlanMachineResponse { ..PlanMachineResponse::default() }));
    }
    let waiting = moves::volumes_waiting_to_move(&changed, &seen)?;
    let mut waited = moves::volumes_waiting_to_move(look.rows, &seen_now)?;
    // A slot that had no place, and gets one by this plan, moves because of it.
    let movable: BTreeSet<_> = waiting.iter().filter(|one| one.has_place).map(|one| one.volume).collect();
    waited.retain(|one| one.has_place || !movable.contains(&one.volume));
    let bytes = |waiting: &[VolumeToMove]| waiting.iter().map(|one| one.bytes).fold(0, u64::saturating_add);
    let spreads = told.changes.iter().any(|planned| planned.change == MachineChange::Rebalance);
    let ahead =
        if spreads { rebalance::forecast_remaining_moves(&changed, &seen)? } else { RebalanceForecast::default() };
    let moving_bytes = bytes(&waiting).saturating_sub(bytes(&waited)).saturating_add(ahead.bytes);
    let lost = told.changes.iter().filter(|planned| matches!(planned.change, MachineChange::LostIn(_)));
    let mut without = unreadable_nodes_and_disks(look.node, &read::nodes(look.rows)?);
    without.extend(lost.map(|planned| NodeOrDisk { node: planned.node, disk: planned.disk }));
    let moves::Afterwards { risks: afterwards, stuck_volumes, crossing } = moves::simulate_moves(&changed, &seen)?;
    let mut crossing = crossing.excess_over(&moves::simulate_moves(look.rows, &seen_now)?.crossing);
    ahead.crossing.lines_with_traffic().for_each(|(district, bytes)| crossing.add_line_bytes(district, bytes));
    let busiest =
        crossing.lines_with_traffic().map(|(district, bytes)| (bytes.inward.max(bytes.outward), district)).max();
    let (reencoded, narrow_bytes) = estimate::estimate_reencoding_work((look.rows, &changed), &seen)?;
    let rates = Rates::read(look.node, look.rows, measured_or_assumed_move_rate(look.node))?;
    Ok(PlanMachineResponse {
        moving_volumes: (waiting.len().saturating_sub(waited.len()) as u64).saturating_add(ahead.slots),
        moving_bytes,
        stuck_volumes,
        lasts_ms: rates.work_duration_ms(moving_bytes, &crossing),
        busiest_line: busiest.map(|(_, district)| district.to_string()).unwrap_or_default(),
        busiest_line_bytes: busiest.map_or(0, |(bytes, _)| bytes),
        unmeasured_lines: rates.links_with_unknown_rate([&crossing, &reencoded.crossing]),
        reencoded_bytes: reencoded.original_bytes,
        reencoding_ms: rates.work_duration_ms(reencoded.written_bytes, &reencoded.crossing),
        narrow_bytes,
        outgrown_classes: narrow::classes_below_usual_width(&changed, &seen)?.iter().map(ToString::to_string).collect(),
        risks: redundancy_risks(look.node, &changed, &without)?,
        risks_afterwards: afterwards
            .into_iter()
            .map(|risk| class_risk_to_wire(&changed, risk))
            .collect::<Result<_, _>>()?,
        planned_for,
        leaving_media: super::media::media_removed_between_states(&before, &changed)?,
        districts_without_catalogue: super::cluster::kinds::districts_losing_catalogue(&changed, &told.changes)?,
        fullest_permille: ahead.before.0,
        emptiest_permille: ahead.before.1,
        fullest_then_permille: ahead.after.0,
        emptiest_then_permille: ahead.after.1,
        ..PlanMachineResponse::default()
    })
}

/// Registers a plan's hypothetical nodes in `rows`.
fn add_hypothetical_nodes(rows: &mut dyn Rows, seen: &mut PlanMoves, joining: &[PlannedNodes]) -> Result<(), Stop> {
    let count = joining.iter().map(|planned| planned.node_count).fold(0, u32::saturating_add);
    if count > PLANNED_NODES_MAX {
        return Err(Refusal::invalid(msg!("plan-too-many-nodes", max = PLANNED_NODES_MAX)).into());
    }
    for planned in joining {
        for _ in 0..planned.node_count {
            let id = NodeId(read::nodes(rows)?.last().map_or(0, |node| node.id.0) + 1);
            let [disk, key] = (*b"dk").map(|kind| {
                let mut bytes = [kind; 32];
                bytes[..8].copy_from_slice(&id.0.to_be_bytes());
                bytes
            });
            let disk = DiskId::new(disk[..16].try_into().expect("half of it"));
            let registration = Registration {
                id,
                district: convert::parse_text("district", &planned.district)?,
                client_address: "planned:1".to_owned(),
                peer_address: "planned:2".to_owned(),
                peer_key: KeyHash::new(key),
                labels: BTreeMap::new(),
                disks: vec![disk],
                cosigner_vkey: "planned".to_owned(),
                clock_vkey: "planned".to_owned(),
                kind: strongroom_topology::NodeKind::Catalogue,
            };
            strongroom_topology::apply(rows, &strongroom_topology::Command::RegisterNode(registration))??;
            let free_bytes = planned.disk_bytes;
            let total_bytes = planned.disk_bytes;
            seen.rooms.push(DiskSpace { disk, free_bytes, total_bytes });
        }
    }
    Ok(())
}

/// The move rate of the whole cluster, in bytes per second.
fn cluster_move_bytes_per_second(node: &Node) -> u64 {
    let of = |row: &NodeRow| {
        node.beats.fresh_answer(row.id, node.boottime_ms()).map_or(0, |told| told.moved_bytes_per_second)
    };
    node.directory.nodes().iter().map(of).fold(0, u64::saturating_add)
}

fn measured_or_assumed_move_rate(node: &Node) -> u64 {
    let answer = |row: &&NodeRow| node.beats.fresh_answer(row.id, node.boottime_ms()).is_some();
    let nodes = node.directory.nodes().iter().filter(answer).count() as u64;
    match cluster_move_bytes_per_second(node) {
        0 => nodes * ASSUMED_BYTES_PER_SECOND,
        measured => measured,
    }
}

pub(super) fn show_repair_status(node: &Node, rows: &dyn Rows) -> Result<ShowRepairResponse, Stop> {
    let moves: Vec<_> = moves::unfinished_moves(rows)?
        .iter()
        .map(|row| moving_slot_to_wire(node, rows, row))
        .collect::<Result<_, _>>()?;
    let seen = jobs::move_planning_inputs(node);
    let waiting = moves::volumes_waiting_to_move(rows, &seen)?;
    let sum = |bytes: &mut dyn Iterator<Item = u64>| bytes.fold(0, u64::saturating_add);
    let copying = || moves.iter().filter(|one| one.state == COPYING);
    let spread = rebalance::read_current(rows)?;
    let to_spread = match spread {
        Some(_) => {
            let under_way = copying().filter(|one| one.cause == MoveCause::Rebalance.name()).map(|one| one.size_bytes);
            sum(&mut under_way.chain([rebalance::forecast_remaining_moves(rows, &seen)?.bytes]))
        }
        None => 0,
    };
    // Count only slots that are still copying: a slot that has moved is no longer in `waiting`.
    let done = sum(&mut copying().map(|one| one.done_bytes));
    let left_bytes = sum(&mut waiting.iter().map(|one| one.bytes).chain([to_spread])).saturating_sub(done);
    let rate_bytes = cluster_move_bytes_per_second(node);
    let now = machine::time_without_trial_offset(rows)?;
    let rests_until = spread.filter(|row| row.is_paused(now)).and_then(|row| row.rests_until);
    Ok(ShowRepairResponse {
        moves,
        waiting_volumes: waiting.len() as u64,
        stuck_volumes: waiting.iter().filter(|one| one.is_stuck()).count() as u64,
        left_bytes,
        rate_bytes,
        left_ms: estimate::transfer_time_ms(left_bytes, rate_bytes),
        spreading: match (spread, rests_until) {
            (None, _) => "",
            (Some(_), None) => "under way",
            (Some(_), Some(_)) => "resting",
        }
        .to_owned(),
        spreading_rests_until_unix_ms: rests_until.map_or(0, |until| until.0),
        away: unreachable::unreachable_nodes_and_disks(rows)?.iter().map(unreachable_machine_to_wire).collect(),
    })
}

pub(super) const COPYING: &str = "copying";

fn moving_slot_to_wire(node: &Node, rows: &dyn Rows, row: &MoveRow) -> Result<MovingSlot, RowError> {
    let size_bytes = read::volume(rows, row.volume)?.map_or(0, |volume| volume.slot_bytes());
    let told = node.beats.fresh_answer(row.to.node, node.boottime_ms());
    let told =
        told.and_then(|told| told.moves.into_iter().find(|one| one.volume_id == row.volume.0)).unwrap_or_default();
    Ok(MovingSlot {
        volume_id: row.volume.to_string(),
        slot: u32::from(row.slot.0),
        old_node: row.from.node.to_string(),
        new_node: row.to.node.to_string(),
        cause: row.cause.name().to_owned(),
        state: match row.moved {
            false => COPYING,
            true => "looking again",
        }
        .to_owned(),
        size_bytes,
        // Shards are padded, so the bytes copied may exceed the slot's size.
        done_bytes: told.bytes_here.min(size_bytes),
        unmade_shards: told.unmade_shards,
    })
}

fn unreachable_machine_to_wire(row: &UnreachableRow) -> AwayMachine {
    AwayMachine {
        node: row.part.node.to_string(),
        disk_id: row.part.disk.map_or_else(Bytes::new, |disk| Bytes::copy_from_slice(disk.as_bytes())),
        state: match row.lost {
            false => Absence::Away.name(),
            true => Absence::Lost.name(),
        }
        .to_owned(),
        since_unix_ms: row.since.0,
        lost_unix_ms: row.lost_at.0,
    }
}

/// Concerns about disks on which a requested scrub is still finding missing shards, so that the repair queue is
/// incomplete.
pub(super) fn unfinished_scrub_concerns(rows: &dyn Rows, node: &NodeRow) -> Result<Vec<Message>, RowError> {
    let mut concerns = Vec::new();
    for disk in &node.disks {
        let pass = scrubs::progress_of_disk(rows, disk.id)?;
        if pass.is_some_and(|pass| {
            pass.asked_for && pass.counts.missing > 0 && matches!(pass.place, ScrubPosition::Named { .. })
        }) {
            concerns.push(msg!("disk-lacks-shards-scrub-unfinished", disk = disk.id.short(), node = node.id));
        }
    }
    Ok(concerns)
}

/// The nodes and disks that cannot be read now: unreachable nodes, and disks that have failed or are rebuilding their
/// index.
pub(super) fn unreadable_nodes_and_disks(node: &Node, nodes: &[NodeRow]) -> Vec<NodeOrDisk> {
    let mut unreadable = Vec::new();
    for row in nodes.iter().filter(|row| row.state != NodeState::Removed) {
        let Some(answer) = node.beats.fresh_answer(row.id, node.boottime_ms()) else {
            unreadable.push(NodeOrDisk { node: row.id, disk: None });
            continue;
        };
        let is_read = |disk: &DiskId| {
            let told = answer.disks.iter().find(|told| told.disk_id == disk.as_bytes().as_slice());
            told.is_some_and(|told| told.state != FAILED && told.state != REBUILDING)
        };
        let disks = row.disks.iter().map(|disk| disk.id).filter(|disk| !is_read(disk));
        unreadable.extend(disks.map(|disk| NodeOrDisk { node: row.id, disk: Some(disk) }));
    }
    unreadable
}

/// Nodes that do not answer now.
pub(super) fn unresponsive_nodes(node: &Node, nodes: &[NodeRow]) -> Vec<NodeId> {
    let living = nodes.iter().filter(|row| row.state != NodeState::Removed).map(|row| row.id);
    living.filter(|id| node.beats.fresh_answer(*id, node.boottime_ms()).is_none()).collect()
}

/// The remaining redundancy of each class's volumes without these nodes and disks.
pub(super) fn redundancy_risks(
    node: &Node,
    rows: &dyn Rows,
    without: &[NodeOrDisk],
) -> Result<Vec<ClassRisk>, RowError> {
    let answers = read::nodes(rows)?.into_iter().filter_map(|row| node.beats.fresh_answer(row.id, node.boottime_ms()));
    let unwritable = answers.flat_map(|answer| answer.disks).filter(|disk| !disk.why.is_empty());
    let full: Vec<_> = unwritable.filter_map(|disk| DiskId::try_from(&disk.disk_id[..]).ok()).collect();
    moves::class_risks_without(rows, without, &full)?.into_iter().map(|risk| class_risk_to_wire(rows, risk)).collect()
}

fn class_risk_to_wire(rows: &dyn Rows, risk: moves::ClassRisk) -> Result<ClassRisk, RowError> {
    let mut told = ClassRisk {
        weakened_items_by_spares: vec![0; risk.volumes_by_spares.len()],
        class_name: risk.class.name.to_string(),
        new_scheme: text_or_empty(risk.writes),
        volumes_by_spares: risk.volumes_by_spares,
        unreadable_volumes: risk.unreadable,
        unreadable_bytes: risk.unreadable_bytes,
        ..ClassRisk::default()
    };
    // The weakest volumes come first, so an item in several volumes counts under its weakest.
    let mut counted = BTreeSet::new();
    for item in strongroom_custody::item::loss::list_not_written_off(rows, ITEMS_COUNTED_MAX)? {
        let run = strongroom_custody::ingest::upload::find_run_of_chunk(rows, item, strongroom_types::ChunkIndex(0))?;
        let volume = run.map(|run| read::volume(rows, run.volume)).transpose()?.flatten();
        told.unreadable_items +=
            u64::from(volume.is_some_and(|it| it.class == risk.class.name) && counted.insert(item));
    }
    told.more_items = counted.len() >= ITEMS_COUNTED_MAX;
    for (spares, volume) in risk.weakened {
        let mut after = None;
        loop {
            let page = manifest::items_in_volume(rows, volume, after, limits::PAGE_ROWS_MAX)?;
            let Some(last) = page.last() else { break };
            if counted.len() >= ITEMS_COUNTED_MAX {
                return Ok(ClassRisk { more_items: true, ..told });
            }
            after = Some(*last);
            let count = spares.map_or(&mut told.unreadable_items, |spares| &mut told.weakened_items_by_spares[spares]);
            *count += page.into_iter().filter(|item| counted.insert(*item)).count() as u64;
        }
    }
    Ok(told)
}

/// Concerns about unreadable volumes, then about classes that cannot be written.
pub(super) fn class_risk_concerns(risks: &[ClassRisk]) -> Vec<Message> {
    let mut concerns = Vec::new();
    for risk in risks.iter().filter(|risk| risk.unreadable_volumes > 0) {
        concerns.push(msg!("class-volumes-unreadable", count = risk.unreadable_volumes, class = risk.class_name));
    }
    for risk in risks.iter().filter(|risk| risk.new_scheme.is_empty()) {
        concerns.push(msg!("class-ingest-too-few-nodes", class = risk.class_name));
    }
    concerns
}

/// Why the cluster is not healthy, the worst first.
pub(super) fn status_concerns(
    node: &Node,
    rows: &dyn Rows,
    nodes: &[NodeRow],
    risks: &[ClassRisk],
    bad_shards: u64,
) -> Result<Vec<Message>, Stop> {
    let mut concerns = [super::loss::status_concerns(rows)?, class_risk_concerns(risks)].concat();
    for row in nodes {
        let open = node.beats.fresh_answer(row.id, node.boottime_ms()).map(|answer| answer.disks).unwrap_or_default();
        for owner in nodes.iter().filter(|owner| owner.id != row.id) {
            let taken =
                owner.disks.iter().filter(|disk| open.iter().any(|open| open.disk_id == disk.id.as_bytes()[..]));
            concerns.extend(
                taken.map(|disk| msg!("disk-not-transferred", node = row.id, disk = disk.id, owner = owner.id)),
            );
        }
    }
    for risk in risks {
        if let Some(count @ 1..) = risk.volumes_by_spares.first() {
            concerns.push(msg!("class-volumes-without-redundancy", count, class = risk.class_name));
        }
    }
    let away = unreachable::unreachable_nodes_and_disks(rows)?;
    let is_lost = |id: &NodeId| away.iter().any(|row| row.lost && row.part == NodeOrDisk { node: *id, disk: None });
    let silent = unresponsive_nodes(node, nodes);
    let voters = nodes.iter().filter(|row| row.voter).count();
    let counts = |row: &&NodeRow| row.voter && !silent.contains(&row.id) && node.excessive_lag_ms(row.id).is_none();
    let left = nodes.iter().filter(counts).count();
    if left < voters && 2 * left.saturating_sub(1) <= voters {
        concerns.push(msg!("voter-quorum-at-risk", reachable = left, voters));
    }
    if voters == 1 && nodes.iter().filter(|row| row.state != NodeState::Removed).count() >= 3 {
        concerns.push(msg!("health-single-voter"));
    }
    for id in silent {
        concerns.push(match maintenance::current_maintenance_end(rows, id, node.time_for_deadlines(rows)?)? {
            _ if is_lost(&id) => msg!("health-node-lost", node = id),
            Some(time) => msg!("health-node-in-maintenance", node = id, time),
            None => msg!("health-node-unreachable", node = id),
        });
    }
    concerns.extend(super::cluster::kinds::status_concerns(node, nodes));
    let views = Views::from_recent_pings(node);
    concerns.extend(views.second_process_concerns());
    concerns.extend(pending_receipts_concern(node, rows)?);
    concerns.extend(
        views.broken_link_concerns(|id| nodes.iter().any(|row| row.id == id && row.state != NodeState::Removed)),
    );
    concerns.extend(views.clock_concerns(jump::recent_clock_jump(rows)?));
    for NodeRow { id, .. } in nodes.iter().filter(|row| row.voter && row.state == NodeState::Draining) {
        concerns.push(msg!("leaving-node-still-voter", node = id));
    }
    for row in nodes {
        let Some(answer) = node.beats.fresh_answer(row.id, node.boottime_ms()) else { continue };
        let idle = answer.disks.iter().filter(|disk| !disk.why.is_empty() && disk.state != REMOVED).count();
        if idle > 0 {
            concerns.push(msg!("node-disks-not-writable", count = idle, node = row.id));
        }
        concerns.extend(super::media::disk_concerns(row.id, &answer.disks));
        if answer.key_place == jobs::key_device::DEVICE_AWAY {
            concerns.push(match answer.lacks_key {
                true => msg!("health-key-device-awaited", node = row.id),
                false => msg!("health-key-device-away", node = row.id),
            });
        }
        if let Some(snapshot) = answer.snapshot {
            concerns.push(super::upgrade::catching_up_message(row.id, snapshot));
        } else if let Some(lag_ms) = node.excessive_lag_ms(row.id) {
            concerns.push(msg!("health-node-behind", node = row.id, length = format_duration(lag_ms)));
        }
        concerns.extend(resource_exhaustion_concerns(row.id, &answer, node.best_known_wall_time(rows)?));
        if !answer.old_metadata.is_empty()
            && !erasure::pending_orders_of_site(rows, ErasureSite::Replica(row.id), 1)?.is_empty()
        {
            concerns.push(msg!("old-metadata-keeps-keys", node = row.id, folders = answer.old_metadata.join(", ")));
        }
        concerns.extend(super::media::returned_replica_concern(rows, row)?);
        concerns.extend(unfinished_scrub_concerns(rows, row)?);
    }
    concerns.extend(super::media::erasure_concerns(node, rows)?);
    if clock::require_trusted(&clock::read(rows)?).is_err() {
        concerns.push(msg!("clock-skew-blocks-disposal"));
    }
    let waiting = moves::volumes_waiting_to_move(rows, &jobs::move_planning_inputs(node))?;
    let stuck = waiting.iter().filter(|one| one.is_stuck()).count();
    if stuck > 0 {
        concerns.push(msg!("slot-moves-without-target", count = stuck));
    }
    if waiting.len() > stuck {
        concerns.push(msg!("slot-moves-in-progress", count = waiting.len() - stuck));
    }
    if bad_shards > 0 {
        concerns.push(msg!("bad-shards-await-repair", count = bad_shards));
    }
    concerns.extend(node.lines.full_line_concerns());
    concerns.extend(super::quota::status_concerns(node, rows)?);
    concerns.extend(super::archive::status_concerns(node, rows)?);
    concerns.extend(super::backup::status_concerns(node, rows)?);
    concerns.extend(super::witnesses::status_concerns(node, rows)?);
    concerns.extend(mixed_releases_concern(node, nodes));
    Ok(concerns)
}

/// A concern if receipts have waited much longer than a checkpoint takes.
pub(super) fn pending_receipts_concern(node: &Node, rows: &dyn Rows) -> Result<Option<Message>, Stop> {
    const LAG_MS_MAX: i64 = 15_000;
    let lag_ms = super::checkpoint_lag_ms(node, rows)?;
    Ok((lag_ms > LAG_MS_MAX).then(|| msg!("health-receipts-pending", length = format_duration(lag_ms))))
}

/// Concerns that will soon stop a node: nearly full disks, little metadata space, an expiring certificate.
fn resource_exhaustion_concerns(id: NodeId, answer: &PingResponse, now: UnixMillis) -> Vec<Message> {
    let mut concerns = Vec::new();
    // Compare free with used bytes, not the total: a disk may share its file system.
    let is_tight = |disk: &&PingDisk| disk.why.is_empty() && disk.free_bytes < disk.used_bytes / 9;
    if let count @ 1.. = answer.disks.iter().filter(is_tight).count() {
        concerns.push(msg!("node-disks-nearly-full", count, node = id));
    }
    if (1..limits::METADATA_ROOM_FOR_UPLOADS).contains(&answer.metadata_free_bytes) {
        concerns.push(msg!("node-metadata-space-low", node = id));
    }
    let end = UnixMillis(answer.certificates_end_unix_ms);
    if end.0 > 0 && end.ms_since(now) < RENEWED_BY_MS {
        concerns.push(msg!("node-certificate-not-renewed", node = id, time = end));
    }
    concerns
}

/// A concern if the nodes run several releases, which means an unfinished upgrade.
fn mixed_releases_concern(node: &Node, nodes: &[NodeRow]) -> Option<Message> {
    let mut releases = BTreeMap::<_, Vec<_>>::new();
    for row in nodes.iter().filter(|row| row.state != NodeState::Removed) {
        let Some(answer) = node.beats.fresh_answer(row.id, node.boottime_ms()) else { continue };
        let release = format!("{} {}", answer.version, answer.commit).trim_end().to_owned();
        releases.entry(release).or_default().push(row.id.to_string());
    }
    // Programs read this argument as one text.
    let told: Vec<_> = releases.iter().map(|(release, nodes)| describe_release_with_nodes(release, nodes)).collect();
    (told.len() > 1).then(|| msg!("node-releases-mixed", releases = told.join(", ")))
}

/// A release with its first few nodes and the count of the rest. It has no words, because nothing translates it.
fn describe_release_with_nodes(release: &str, nodes: &[String]) -> String {
    let (named, rest) = nodes.split_at(nodes.len().min(lists::NAMED_MAX));
    let more = if rest.is_empty() { String::new() } else { format!(" +{}", rest.len()) };
    format!("{release} ({}{more})", named.join(" "))
}

/// How long the oldest record without a cosigned checkpoint has waited.
pub(crate) fn checkpoint_lag_ms(node: &Node, rows: &dyn Rows) -> Result<i64, Stop> {
    let now = node.best_known_wall_time(rows)?.plus_ms(clock::read(rows)?.trial_ms);
    let cosigned = CHECKPOINT.read(rows, &())?.map_or(0, |row| row.size);
    Ok(record::read(rows, RecordSeq(cosigned))?.map_or(0, |(_, record)| now.ms_since(record.wall).max(0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_is_one_text_with_at_most_eight_nodes() {
        let nodes: Vec<_> = (1..=10).map(|number| format!("n{number}")).collect();
        assert_eq!(describe_release_with_nodes("0.3.0", &nodes[..2]), "0.3.0 (n1 n2)");
        assert_eq!(describe_release_with_nodes("0.3.0", &nodes), "0.3.0 (n1 n2 n3 n4 n5 n6 n7 n8 +2)");
    }

    #[test]
    fn a_node_is_not_healthy_when_its_room_or_its_certificate_runs_out() {
        for (free_bytes, metadata_free_bytes, certificates_end_unix_ms, expected) in [
            (10, limits::METADATA_ROOM_FOR_UPLOADS, RENEWED_BY_MS, ""),
            (9, 0, 0, "90 % full"),
            (10, 1, 0, "metadata"),
            (10, 0, RENEWED_BY_MS - 1, "certificate"),
        ] {
            let disks = vec![PingDisk { used_bytes: 90, free_bytes, ..Default::default() }];
            let answer = PingResponse { disks, metadata_free_bytes, certificates_end_unix_ms, ..Default::default() };
            let said = resource_exhaustion_concerns(NodeId(1), &answer, UnixMillis(0));
            assert!(
                said.len() == usize::from(!expected.is_empty())
                    && typed::messages_to_english(&said).concat().contains(expected),
                "{said:?}"
            );
        }
    }
}
