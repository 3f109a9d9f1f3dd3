//! Topology commands from nodes: which ones a node may submit, and which are recorded.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{
    Actor, Fact, Record, RecordedActor, Value,
    base::{clock, record::message_as_fact},
    ingest::upload,
    item::manifest::ManifestRun,
    organisation::maintenance,
};
use strongroom_profile::act::Act;
use strongroom_topology::{
    self as topology, NodeOrDisk, Reachability, ReachabilityNote, RepairReport, ScrubReport, ScrubRow, ShardFault,
    SlotMove,
    narrow::{self, Stage},
};
use strongroom_types::{
    ItemId, Message, NodeId, Reason, Refusal, Rule, UnixMillis, msg,
    rows::{Overlay, RowError, Rows},
};

use super::{CommandEnvelope, append_records, nodes_only_refusal, refuse_and_record_before_custody};
use crate::{
    media,
    outcome::{Answer, Outcome},
    registrations::{self, Said},
    repaired, rules,
    time::time_without_trial_offset,
};

pub(super) fn decide_topology(
    rows: &mut dyn Rows,
    envelope: &CommandEnvelope,
    command: &topology::Command,
) -> Result<Outcome, RowError> {
    let node = match &envelope.actor {
        Actor::Node(node) => *node,
        Actor::Client(_) => {
            return refuse_and_record_before_custody(rows, envelope, nodes_only_refusal(msg!("to-change-topology")));
        }
    };
    if let Some(refusal) = refusal_if_unauthorized(rows, node, command)? {
        return refuse_and_record_before_custody(rows, envelope, refusal);
    }
    let filled;
    let command = match command {
        topology::Command::NoteShardFault(told) => {
            if let Some(refusal) = refusal_if_shard_unknown(rows, told)? {
                return refuse_and_record_before_custody(rows, envelope, refusal);
            }
            if strongroom_custody::item::loss::is_chunk_lost(rows, told.item, told.chunk)?
                || repaired::is_fault_report_stale(rows, told)?
            {
                // The chunk is lost, or the shard has been repaired since.
                return Ok(Outcome::Done(Answer::Topology(topology::Answer::Done)));
            }
            let seen_at = clock::read(rows)?.clamp_wall_time(envelope.wall);
            filled = topology::Command::NoteShardFault(ShardFault { seen_at, ..*told });
            &filled
        }
        topology::Command::NoteReachability(told) => {
            let now = clock::read(rows)?.clamp_wall_time(envelope.wall);
            let mut says = told.says;
            if says == Reachability::Silent
                && told.part.disk.is_none()
                && maintenance::current_maintenance_end(rows, told.part.node, now)?.is_some()
            {
                if !topology::unreachable::unreachable_nodes_and_disks(rows)?
                    .iter()
                    .any(|row| row.part == told.part && row.is_on_default_countdown())
                {
                    return Ok(Outcome::Done(Answer::Topology(topology::Answer::Done)));
                }
                // The node went down before its maintenance began. Its timeout restarts afterwards.
                says = Reachability::Back;
            }
            filled = topology::Command::NoteReachability(ReachabilityNote {
                at: time_without_trial_offset(rows)?,
                says,
                ..*told
            });
            &filled
        }
        topology::Command::AdvanceReencoding(volume, Stage::Retired(_)) => {
            let now = clock::read(rows)?.clamp_wall_time(envelope.wall);
            filled = topology::Command::AdvanceReencoding(*volume, Stage::Retired(now));
            &filled
        }
        topology::Command::SettleRepairs(report) => {
            let ending = repaired::shards_settled_by_report(rows, report)?;
            let outcome = apply_and_record_topology(rows, envelope, node, command)?;
            repaired::remember_repaired_shards(rows, &ending)?;
            return Ok(outcome);
        }
        other => other,
    };
    apply_and_record_topology(rows, envelope, node, command)
}

/// Applies a node's signed update about itself. `by` only relays it.
pub(super) fn apply_signed_node_update(
    rows: &mut dyn Rows,
    envelope: &CommandEnvelope,
    by: NodeId,
    signed: &[u8],
) -> Result<Outcome, RowError> {
    let Said { turn, update, kind } = match registrations::verify_update(rows, signed)? {
        Ok(said) => said,
        Err(refusal) => return refuse_and_record_before_custody(rows, envelope, refusal),
    };
    let node = update.node;
    let before = topology::read::node(rows, update.node)?;
    // The node's own removed disk stays removed, and keeps no other change from being taken.
    let own = topology::read::removed_disks(rows)?;
    let new: Vec<_> = update.disks.iter().filter(|disk| !own.contains(&(node, disk.id))).cloned().collect();
    if let Some(refusal) = media::refusal_if_disk_wiped(rows, &new)? {
        return refuse_and_record_before_custody(rows, envelope, refusal);
    }
    let outcome = apply_and_record_topology(rows, envelope, by, &topology::Command::UpdateNode(update))?;
    if let Outcome::Done(_) = outcome {
        registrations::TURNS.write(rows, &node, &turn);
        before.map_or(Ok(()), |before| media::await_new_disks(rows, &before))?;
        media::update_removed_and_awaited_media(rows)?;
        if let Some(kind) = kind {
            return apply_and_record_topology(rows, envelope, by, &topology::Command::NoteKind(node, kind));
        }
    }
    Ok(outcome)
}

/// Records the version of the rules that a new cluster starts on.
pub(super) fn record_initial_rules_version(rows: &mut dyn Rows, envelope: &CommandEnvelope) -> Result<(), RowError> {
    let Actor::Node(by) = &envelope.actor else { return Ok(()) };
    let state = message_as_fact(&msg!("state-rules-first", version = rules::CURRENT));
    let facts = BTreeMap::from([(Fact::State, state)]);
    let record =
        build_node_record(*by, clock::read(rows)?.clamp_wall_time(envelope.wall), Act::NodeChange, Vec::new(), facts);
    append_records(rows, &envelope.seed, &[record])
}

/// Applies an authorized command, and records its events.
fn apply_and_record_topology(
    rows: &mut dyn Rows,
    envelope: &CommandEnvelope,
    node: NodeId,
    command: &topology::Command,
) -> Result<Outcome, RowError> {
    let wall = clock::read(rows)?.clamp_wall_time(envelope.wall);
    let mut overlay = Overlay::new(&*rows);
    let applied = match topology::apply(&mut overlay, command)? {
        Ok(applied) => applied,
        Err(refusal) => return refuse_and_record_before_custody(rows, envelope, refusal),
    };
    for ((table, key), value) in overlay.into_changes() {
        match value {
            Some(value) => rows.write(table, &key, value),
            None => rows.remove(table, &key),
        }
    }
    let records: Vec<_> = applied.events.iter().map(|event| event_record(event, node, wall)).collect();
    append_records(rows, &envelope.seed, &records)?;
    Ok(Outcome::Done(Answer::Topology(applied.answer)))
}

/// Refuses the commands that a node's certificate alone does not authorize. Once there are voters, changing them or
/// admitting a node takes two people. A node must sign its own address, labels and disks, because a command only claims
/// its sender. Operators decide the states of nodes and disks. A slot moves only as planned, and only the target node
/// may report the move.
fn refusal_if_unauthorized(
    rows: &dyn Rows,
    by: NodeId,
    command: &topology::Command,
) -> Result<Option<Refusal>, RowError> {
    let refusal = |what, remedy| Some(Refusal::new(Reason::RoleNotAllowed, Rule::C3, what, remedy));
    Ok(match command {
        topology::Command::SetVoters { voters } if !are_voters_unset_or_same(rows, voters)? => {
            let remedy = msg!("hint-two-people-replace-voter");
            refusal(msg!("node-cannot-set-voters"), remedy)
        }
        topology::Command::RegisterNode(new) if !is_node_known_or_no_voters_yet(rows, new.id)? => {
            let remedy = msg!("hint-two-people-admit-node");
            refusal(msg!("node-cannot-admit-node"), remedy)
        }
        topology::Command::SetNodeState { .. }
        | topology::Command::SetDiskState { .. }
        | topology::Command::NoteReachability(ReachabilityNote { says: Reachability::LostIn(_), .. }) => {
            refusal(msg!("node-cannot-decide-drain"), msg!("hint-operators-drain"))
        }
        topology::Command::ReplaceKeys(_) => {
            refusal(msg!("node-cannot-replace-node-keys"), msg!("hint-two-people-rekey-node"))
        }
        topology::Command::CountReencoded(..) | topology::Command::AddVolumeBytes { .. } => {
            refusal(msg!("volume-usage-from-manifests"), Message::none())
        }
        topology::Command::ForgetLeft { .. } => refusal(msg!("place-release-needs-record"), Message::none()),
        topology::Command::SteerRebalance(_) => {
            refusal(msg!("node-cannot-control-rebalance"), msg!("hint-operators-start-rebalance"))
        }
        topology::Command::LeaveOldPlace(place) => {
            let rows = topology::moves::moves_with_kept_old_place(rows, place.volume)?;
            let is_its_own = |row: &topology::MoveRow| row.old_place() != *place || row.to.node == by;
            if rows.iter().all(is_its_own) {
                return Ok(None);
            }
            refusal(msg!("old-place-release-wrong-node"), Message::none())
        }
        topology::Command::AbandonVolume(volume) if !crate::loss::may_abandon_volume(rows, *volume)? => {
            refusal(msg!("volume-has-footage-to-keep", volume), Message::none())
        }
        topology::Command::AdvanceReencoding(volume, stage) => {
            (!crate::reencoding::may_enter_stage(rows, *volume, *stage)?).then(|| narrow::step_not_due_refusal(*volume))
        }
        topology::Command::DropRepairs { .. } => refusal(msg!("volume-change-follows-loss"), Message::none()),
        topology::Command::SetSpan(_) => refusal(msg!("span-set-by-operators"), Message::none()),
        topology::Command::TransferDisk { .. } => refusal(msg!("disk-transfer-needs-two-people"), Message::none()),
        topology::Command::AdoptSlots(_) => refusal(msg!("orphan-decision-needs-two-people"), Message::none()),
        topology::Command::RestoreCluster => refusal(msg!("restore-decision-needs-two-people"), Message::none()),
        topology::Command::ChangeKind(_) => refusal(msg!("kind-set-by-operators"), Message::none()),
        topology::Command::UpdateNode(_) | topology::Command::NoteKind(..) => {
            refusal(msg!("node-update-needs-own-signature"), Message::none())
        }
        topology::Command::NoteAbsentShards(_) => refusal(msg!("absent-shards-from-manifest"), Message::none()),
        topology::Command::NoteShardFault(ShardFault { reporter, .. }) if *reporter != by => {
            Some(nodes_only_refusal(msg!("to-report-bad-shards")))
        }
        topology::Command::SettleRepairs(RepairReport { node, .. })
        | topology::Command::NoteScrub(ScrubReport { node, .. })
            if *node != by =>
        {
            Some(nodes_only_refusal(msg!("to-report-own-state")))
        }
        topology::Command::MoveSlot(SlotMove { volume, .. }) | topology::Command::EndMove { volume, .. } => {
            let planned = topology::moves::move_of_volume(rows, *volume)?;
            let is_end = matches!(command, topology::Command::EndMove { .. });
            if planned.map_or(is_end, |planned| planned.to.node == by) {
                return Ok(None);
            }
            refusal(msg!("slot-move-not-as-planned"), Message::none())
        }
        topology::Command::SetVoters { .. }
        | topology::Command::RegisterNode(_)
        | topology::Command::DefineClass(_)
        | topology::Command::EnsureVolume { .. }
        | topology::Command::CloseVolume { .. }
        | topology::Command::NoteShardFault(_)
        | topology::Command::SettleRepairs(_)
        | topology::Command::NoteScrub(_)
        | topology::Command::PlanMoves(_)
        | topology::Command::RebalanceSlots(_)
        | topology::Command::NoteReturn(_)
        | topology::Command::AbandonVolume(_)
        | topology::Command::ReviveVolume(_)
        | topology::Command::NoteReachability(_) => None,
    })
}

/// Whether there are no voters yet, or the node is known: the genesis may be proposed again.
fn is_node_known_or_no_voters_yet(rows: &dyn Rows, node: NodeId) -> Result<bool, RowError> {
    Ok(topology::read::node(rows, node)?.is_some() || topology::read::voters(rows)?.is_empty())
}

/// Whether there are no voters yet, or exactly these: the genesis may be proposed again.
fn are_voters_unset_or_same(rows: &dyn Rows, wanted: &[NodeId]) -> Result<bool, RowError> {
    let voters = topology::read::nodes(rows)?.into_iter().filter(|node| node.voter).map(|node| node.id);
    let voters: BTreeSet<_> = voters.collect();
    let wanted: BTreeSet<_> = wanted.iter().copied().collect();
    Ok(voters.is_empty() || voters == wanted)
}

/// Refuses a report about a shard that no manifest names.
fn refusal_if_shard_unknown(rows: &dyn Rows, told: &ShardFault) -> Result<Option<Refusal>, RowError> {
    let is_kept = upload::committed_size_bytes(rows, told.item)?.is_some();
    let run = upload::find_run_of_chunk(rows, told.item, told.chunk)?;
    let volume = topology::read::volume(rows, told.volume)?;
    let is_of = |run: &ManifestRun| {
        let epoch = volume.as_ref().map(|volume| volume.shard_epoch(told.slot, run.placement_epoch));
        (run.epoch, run.volume, epoch) == (told.upload_epoch, told.volume, Some(told.placement_epoch))
    };
    if is_kept && run.as_ref().is_some_and(is_of) {
        return Ok(None);
    }
    Ok(Some(Refusal::not_found(msg!(
        "the-chunk-in-volume",
        chunk = told.chunk,
        item = told.item,
        volume = told.volume
    ))))
}

/// Whether the refusal of this kind of command is recorded. Chunk placement is housekeeping, decided thousands of times
/// a day.
pub(super) const fn is_refusal_recorded(command: &topology::Command) -> bool {
    match command {
        topology::Command::RegisterNode(_)
        | topology::Command::ReplaceKeys(_)
        | topology::Command::UpdateNode(_)
        | topology::Command::SetNodeState { .. }
        | topology::Command::SetDiskState { .. }
        | topology::Command::SetVoters { .. }
        | topology::Command::ChangeKind(_)
        | topology::Command::NoteKind(..)
        | topology::Command::DefineClass(_) => true,
        topology::Command::EnsureVolume { .. }
        | topology::Command::CloseVolume { .. }
        | topology::Command::AddVolumeBytes { .. }
        | topology::Command::MoveSlot(_)
        | topology::Command::PlanMoves(_)
        | topology::Command::EndMove { .. }
        | topology::Command::NoteReachability(_)
        | topology::Command::NoteReturn(_)
        | topology::Command::SteerRebalance(_)
        | topology::Command::RebalanceSlots(_)
        | topology::Command::LeaveOldPlace(_)
        | topology::Command::ForgetLeft { .. }
        | topology::Command::RestoreCluster
        | topology::Command::AdoptSlots(_)
        | topology::Command::DropRepairs { .. }
        | topology::Command::AdvanceReencoding(..)
        | topology::Command::CountReencoded(..)
        | topology::Command::AbandonVolume(_)
        | topology::Command::ReviveVolume(_)
        | topology::Command::TransferDisk { .. }
        | topology::Command::SetSpan(_)
        // A node that reports nonsense must not be able to fill the ledger with it.
        | topology::Command::NoteShardFault(_)
        | topology::Command::SettleRepairs(_)
        | topology::Command::NoteAbsentShards(_)
        | topology::Command::NoteScrub(_) => false,
    }
}

fn event_record(event: &topology::Event, by: NodeId, wall: UnixMillis) -> Record {
    use topology::Event;
    let text = |nodes: &[NodeId]| nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ");
    let facts: BTreeMap<Fact, Value> = match event {
        Event::NodeRegistered { node, district, peer_key, cosigner_vkey, clock_vkey } => BTreeMap::from([
            (Fact::Node, node.to_string().into()),
            (Fact::District, district.as_str().into()),
            (Fact::Key, peer_key.as_bytes().as_slice().into()),
            (Fact::Policy, format!("{cosigner_vkey}\n{clock_vkey}").into()),
            (Fact::State, "registered".into()),
        ]),
        Event::KeysReplaced { node, peer_key } => BTreeMap::from([
            (Fact::Node, node.to_string().into()),
            (Fact::Key, peer_key.as_bytes().as_slice().into()),
            (Fact::State, "new keys".into()),
        ]),
        Event::NodeUpdated { node, disks } => BTreeMap::from([
            (Fact::Node, node.to_string().into()),
            (Fact::State, message_as_fact(&msg!("state-disk-count", count = disks.len()))),
        ]),
        Event::NodeStateChanged { node, from, to } => BTreeMap::from([
            (Fact::Node, node.to_string().into()),
            (Fact::State, message_as_fact(&msg!("state-changed", from = Message::term(from), to = Message::term(to)))),
        ]),
        Event::KindChanged { node, from, to } => node_or_disk_facts(
            &NodeOrDisk { node: *node, disk: None },
            message_as_fact(&msg!("state-changed", from = Message::term(from.name()), to = Message::term(to.name()))),
        ),
        Event::VoterSetChanged { from, to } => BTreeMap::from([
            (Fact::Node, text(to).into()),
            (Fact::State, message_as_fact(&msg!("state-voters-changed", voters = text(from)))),
        ]),
        Event::ClassDefined { name, promise, widest } => BTreeMap::from([(
            Fact::State,
            message_as_fact(&msg!(
                "state-class-defined",
                class = name,
                durability = Message::term(promise),
                scheme = widest
            )),
        )]),
        Event::PartLost { part, since } => {
            node_or_disk_facts(part, message_as_fact(&msg!("state-lost-since", time = since)))
        }
        Event::VolumeAbandoned { volume } => {
            BTreeMap::from([(Fact::State, message_as_fact(&msg!("state-volume-abandoned", volume)))])
        }
        Event::PartBack { part } => node_or_disk_facts(part, "back".into()),
        Event::DiskStateChanged { node, disk, state } => {
            node_or_disk_facts(&NodeOrDisk { node: *node, disk: Some(*disk) }, state.to_string().into())
        }
        Event::SlotsRebalanced { since } => {
            BTreeMap::from([(Fact::State, "slots have spread".into()), (Fact::From, (*since).into())])
        }
        Event::ShardFaultFound(bad) => BTreeMap::from([
            (Fact::Node, bad.node.to_string().into()),
            (Fact::Finding, bad.kind.name().into()),
            (
                Fact::State,
                message_as_fact(&msg!(
                    "state-shard-place",
                    chunk = bad.chunk,
                    volume = bad.volume,
                    slot = bad.slot,
                    disk = bad.disk
                )),
            ),
        ]),
        Event::ShardsRepaired { node, disk, shards, items: _ } => BTreeMap::from([
            (Fact::Node, node.to_string().into()),
            (Fact::Disk, disk.as_bytes().as_slice().into()),
            (Fact::Shards, (*shards).into()),
        ]),
        Event::ScrubFinished(ScrubRow { node, disk, began, counts, .. }) => BTreeMap::from([
            (Fact::Node, node.to_string().into()),
            (Fact::Disk, disk.as_bytes().as_slice().into()),
            (Fact::From, (*began).into()),
            (Fact::Shards, counts.shards.into()),
            (Fact::PayloadBytes, counts.payload_bytes.into()),
            (Fact::ShardsMissing, counts.missing.into()),
            (Fact::ShardsCorrupt, counts.corrupt.into()),
            (Fact::ShardsExtra, counts.extra.into()),
            (Fact::ShardsMisplaced, counts.misplaced.into()),
        ]),
    };
    let (act, items) = match event {
        Event::ShardFaultFound(bad) => (Act::ShardFault, vec![bad.item]),
        Event::ShardsRepaired { items, .. } => (Act::ShardRepair, items.clone()),
        Event::ScrubFinished(_) => (Act::ScrubFinish, Vec::new()),
        Event::NodeRegistered { .. }
        | Event::KeysReplaced { .. }
        | Event::NodeUpdated { .. }
        | Event::NodeStateChanged { .. }
        | Event::KindChanged { .. }
        | Event::VoterSetChanged { .. }
        | Event::PartLost { .. }
        | Event::PartBack { .. }
        | Event::VolumeAbandoned { .. }
        | Event::DiskStateChanged { .. }
        | Event::SlotsRebalanced { .. }
        | Event::ClassDefined { .. } => (Act::NodeChange, Vec::new()),
    };
    build_node_record(by, wall, act, items, facts)
}

const fn build_node_record(
    by: NodeId,
    wall: UnixMillis,
    act: Act,
    items: Vec<ItemId>,
    facts: BTreeMap<Fact, Value>,
) -> Record {
    let stamp = RecordedActor { principal: None, key: None, node: Some(by) };
    Record { wall, stamp, act, refused: None, rule: String::new(), items, facts }
}

/// The facts that a record holds about a node or disk.
fn node_or_disk_facts(part: &NodeOrDisk, state: Value) -> BTreeMap<Fact, Value> {
    let mut facts = BTreeMap::from([(Fact::Node, part.node.to_string().into()), (Fact::State, state)]);
    facts.extend(part.disk.map(|disk| (Fact::Disk, disk.as_bytes().as_slice().into())));
    facts
}
