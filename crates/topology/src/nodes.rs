//! Nodes: registered once, in service → draining → drained → removed, and the voter set among them.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_types::{Cite, DiskId, Message, NodeId, Reason, Refusal, Rule, UnitId, limits, msg, rows::Rows};

use crate::{
    DISKS_PER_NODE_MAX, NODES_MAX,
    command::{Event, NodeUpdate, Registration},
    kinds, moves,
    outcome::{Outcome, Stop, done_with_events},
    read::{self, require_unremoved_node},
    row::{DISK_USE, DiskRow, DiskState, NODES, NodeOrDisk, NodeRow, NodeState, REMOVED_DISKS, Slot, UNREACHABLE},
    volumes,
};

/// Sizes that a voter set may have: a majority exists and survives one or two losses (one voter: none).
const VOTER_COUNTS: [usize; 3] = [1, 3, 5];

pub(crate) fn register(rows: &mut dyn Rows, registration: &Registration) -> Outcome {
    let node = validated_row_from_registration(registration)?;
    let others = read::nodes(rows)?;
    if let Some(stored) = others.iter().find(|other| other.id == node.id) {
        return if is_same_registration(stored, &node) {
            done_with_events(Vec::new())
        } else {
            Err(id_taken_refusal(stored).into())
        };
    }
    if others.len() >= NODES_MAX {
        return Err(Refusal::invalid(msg!("node-limit-reached", node = node.id, max = NODES_MAX)).into());
    }
    refuse_peer_key_in_use(&others, &node)?;
    refuse_disks_of_other_nodes(&others, node.id, &node.disks)?;
    NODES.write(rows, &node.id, &node);
    done_with_events(vec![Event::NodeRegistered {
        node: node.id,
        district: node.district,
        peer_key: node.peer_key,
        cosigner_vkey: node.cosigner_vkey,
        clock_vkey: node.clock_vkey,
    }])
}

/// Gives a node the keys that it has drawn anew. The keys of voters stand in the policy that receipts are judged by.
pub(crate) fn replace_keys(rows: &mut dyn Rows, registration: &Registration) -> Outcome {
    let stored = require_unremoved_node(rows, registration.id)?;
    if stored.voter {
        let message = msg!("voter-key-replacement-refused", node = stored.id);
        let remedy = msg!("hint-run-voter-replace");
        return Err(Refusal::new(Reason::WrongState, Rule::C3, message, remedy).into());
    }
    let asked = validated_row_from_registration(registration)?;
    let node = NodeRow {
        peer_key: asked.peer_key,
        cosigner_vkey: asked.cosigner_vkey,
        clock_vkey: asked.clock_vkey,
        ..stored.clone()
    };
    if node == stored {
        return done_with_events(Vec::new());
    }
    refuse_peer_key_in_use(&read::nodes(rows)?, &node)?;
    NODES.write(rows, &node.id, &node);
    done_with_events(vec![Event::KeysReplaced { node: node.id, peer_key: node.peer_key }])
}

pub(crate) fn update(rows: &mut dyn Rows, update: &NodeUpdate) -> Outcome {
    let stored = require_unremoved_node(rows, update.node)?;
    let node = NodeRow {
        client_address: update.client_address.clone(),
        peer_address: update.peer_address.clone(),
        labels: update.labels.clone(),
        disks: sorted_by_id(update.disks.clone()),
        ..stored.clone()
    };
    refuse_invalid_node_fields(&node)?;
    if node == stored {
        return done_with_events(Vec::new());
    }
    refuse_disks_of_other_nodes(&read::nodes(rows)?, node.id, &node.disks)?;
    refuse_dropping_used_disks(rows, &stored, &node)?;
    NODES.write(rows, &node.id, &node);
    for gone in stored.disks.iter().filter(|disk| node.disks.iter().all(|kept| kept.id != disk.id)) {
        UNREACHABLE.remove(rows, &NodeOrDisk { node: node.id, disk: Some(gone.id) });
        REMOVED_DISKS.write(rows, &(node.id, gone.id), &node.id);
    }
    let stopped: Vec<DiskId> =
        node.disks.iter().filter(|disk| disk.state != DiskState::InService).map(|disk| disk.id).collect();
    volumes::close_volumes_with_dead_slot(rows, |slot| slot.node == node.id && stopped.contains(&slot.disk))?;
    moves::end_needless_moves(rows)?;
    done_with_events(vec![Event::NodeUpdated { node: node.id, disks: node.disks }])
}

pub(crate) fn set_node_state(rows: &mut dyn Rows, id: NodeId, state: NodeState) -> Outcome {
    let stored = NODES.read(rows, &id)?.ok_or_else(|| Refusal::not_found(msg!("the-node", node = id)))?;
    if stored.state == state {
        return done_with_events(Vec::new());
    }
    refuse_invalid_transition(&stored, state)?;
    if matches!(state, NodeState::Drained | NodeState::Removed) {
        refuse_node_still_needed(rows, &stored, state)?;
    }
    let from = stored.state;
    NODES.write(rows, &id, &NodeRow { state, ..stored });
    if state != NodeState::InService {
        volumes::close_volumes_with_dead_slot(rows, |slot| slot.node == id)?;
    }
    if state == NodeState::Removed {
        for away in read::all_rows(&UNREACHABLE, rows, &id)? {
            UNREACHABLE.remove(rows, &away.part);
        }
    }
    moves::end_needless_moves(rows)?;
    done_with_events(vec![Event::NodeStateChanged { node: id, from, to: state }])
}

/// Drains a disk, or takes it back into service.
pub(crate) fn set_disk_state(rows: &mut dyn Rows, id: NodeId, disk: DiskId, state: DiskState) -> Outcome {
    let mut node = require_unremoved_node(rows, id)?;
    let Some(row) = node.disks.iter_mut().find(|row| row.id == disk) else {
        return Err(Refusal::not_found(msg!("the-node-disk", disk = disk.short(), node = id)).into());
    };
    if row.state == state {
        return done_with_events(Vec::new());
    }
    row.state = state;
    NODES.write(rows, &id, &node);
    if state != DiskState::InService {
        volumes::close_volumes_with_dead_slot(rows, |slot| slot.disk == disk)?;
    }
    moves::end_needless_moves(rows)?;
    done_with_events(vec![Event::DiskStateChanged { node: id, disk, state }])
}

pub(crate) fn set_voters(rows: &mut dyn Rows, voters: &[NodeId]) -> Outcome {
    let wanted: BTreeSet<NodeId> = voters.iter().copied().collect();
    if wanted.len() != voters.len() || !VOTER_COUNTS.contains(&wanted.len()) {
        let message = msg!("voter-set-size-invalid", count = voters.len());
        return Err(Refusal::new(Reason::InvalidArgument, Cite::NONE, message, msg!("hint-choose-voter-count")).into());
    }
    let nodes = read::nodes(rows)?;
    for id in &wanted {
        let node = nodes.iter().find(|node| node.id == *id);
        let node = node.ok_or_else(|| Refusal::not_found(msg!("the-node", node = id)))?;
        if !node.kind.serves_catalogue() {
            return Err(kinds::cannot_vote_refusal(*id).into());
        }
        if node.state != NodeState::InService {
            let message = msg!("node-state-prevents-voting", node = id, state = Message::term(node.state));
            return Err(
                Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-choose-in-service-nodes")).into()
            );
        }
    }
    let from: Vec<NodeId> = nodes.iter().filter(|node| node.voter).map(|node| node.id).collect();
    let to: Vec<NodeId> = wanted.iter().copied().collect();
    if from == to {
        return done_with_events(Vec::new());
    }
    for node in nodes {
        let voter = wanted.contains(&node.id);
        if voter != node.voter {
            NODES.write(rows, &node.id, &NodeRow { voter, ..node.clone() });
        }
    }
    done_with_events(vec![Event::VoterSetChanged { from, to }])
}

fn validated_row_from_registration(registration: &Registration) -> Result<NodeRow, Refusal> {
    let node = NodeRow {
        id: registration.id,
        district: registration.district.clone(),
        state: NodeState::InService,
        client_address: registration.client_address.clone(),
        peer_address: registration.peer_address.clone(),
        peer_key: registration.peer_key,
        labels: registration.labels.clone(),
        disks: sorted_by_id(
            registration.disks.iter().map(|id| DiskRow { id: *id, state: DiskState::InService }).collect(),
        ),
        voter: false,
        cosigner_vkey: registration.cosigner_vkey.clone(),
        clock_vkey: registration.clock_vkey.clone(),
        kind: registration.kind,
    };
    if node.id == NodeId(0) {
        return Err(Refusal::invalid(msg!("node-id-zero")));
    }
    refuse_malformed_verifier_key("cosigner", &node.cosigner_vkey)?;
    refuse_malformed_verifier_key("clock", &node.clock_vkey)?;
    refuse_invalid_node_fields(&node)?;
    Ok(node)
}

/// Whether the stored node came from the same registration, wherever its life has led it since, short of removal.
fn is_same_registration(stored: &NodeRow, asked: &NodeRow) -> bool {
    let ids = |node: &NodeRow| node.disks.iter().map(|disk| disk.id).collect::<Vec<_>>();
    let NodeRow { state, voter, kind, .. } = *stored;
    let lived = NodeRow { state, voter, kind, disks: stored.disks.clone(), ..asked.clone() };
    stored.state != NodeState::Removed && *stored == lived && ids(stored) == ids(asked)
}

/// One order for the same disks, whatever order they were named in.
fn sorted_by_id(mut disks: Vec<DiskRow>) -> Vec<DiskRow> {
    disks.sort_by_key(|disk| disk.id);
    disks
}

fn id_taken_refusal(stored: &NodeRow) -> Refusal {
    Refusal::new(
        Reason::AlreadyExists,
        Cite::NONE,
        msg!("node-id-already-used", node = stored.id, state = stored.state, district = stored.district),
        msg!("hint-use-unused-node-id"),
    )
}

fn refuse_invalid_transition(stored: &NodeRow, to: NodeState) -> Result<(), Refusal> {
    let allowed = match (stored.state, to) {
        (NodeState::InService, NodeState::Draining)
        | (NodeState::Draining, NodeState::InService | NodeState::Drained)
        | (NodeState::Drained, NodeState::InService | NodeState::Removed) => true,
        (
            NodeState::InService | NodeState::Draining | NodeState::Drained | NodeState::Removed,
            NodeState::InService | NodeState::Draining | NodeState::Drained | NodeState::Removed,
        ) => false,
    };
    if allowed {
        return Ok(());
    }
    let remedy = match stored.state {
        NodeState::InService => msg!("hint-drain-node-first"),
        NodeState::Draining => msg!("hint-await-drain-or-undrain"),
        NodeState::Drained => msg!("hint-undrain-or-remove-node"),
        NodeState::Removed => msg!("hint-node-removal-permanent"),
    };
    let message = msg!(
        "node-state-transition-invalid",
        node = stored.id,
        state = Message::term(stored.state),
        new_state = Message::term(to)
    );
    Err(Refusal::new(Reason::WrongState, Cite::NONE, message, remedy))
}

fn refuse_node_still_needed(rows: &dyn Rows, node: &NodeRow, to: NodeState) -> Result<(), Stop> {
    if node.voter {
        let message = msg!("voter-state-change-refused", node = node.id, new_state = Message::term(to));
        return Err(Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-promote-another-voter")).into());
    }
    let carried: u64 = read::all_rows(&DISK_USE, rows, &node.id)?.iter().map(|disk| disk.volumes).sum();
    if carried > 0 {
        let message = msg!("node-still-holds-slots", node = node.id, count = carried);
        return Err(Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-await-slot-moves")).into());
    }
    let is_lost = UNREACHABLE.read(rows, &NodeOrDisk { node: node.id, disk: None })?.is_some_and(|away| away.lost);
    if !is_lost && moves::source_slots_still_needed(rows)?.iter().any(|place| place.node == node.id) {
        return Err(moves_unverified_refusal(node.id).into());
    }
    Ok(())
}

fn moves_unverified_refusal(node: NodeId) -> Refusal {
    let message = msg!("node-moved-slots-unverified", node);
    Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-see-cluster-repair"))
}

fn refuse_peer_key_in_use(nodes: &[NodeRow], node: &NodeRow) -> Result<(), Refusal> {
    match nodes.iter().find(|other| other.id != node.id && other.peer_key == node.peer_key) {
        None => Ok(()),
        Some(other) => {
            let message = msg!("peer-key-in-use", key = node.peer_key.short(), node = other.id);
            Err(Refusal::new(Reason::AlreadyExists, Cite::NONE, message, msg!("hint-generate-new-node-key")))
        }
    }
}

fn refuse_disks_of_other_nodes(nodes: &[NodeRow], id: NodeId, disks: &[DiskRow]) -> Result<(), Refusal> {
    let owners: BTreeMap<DiskId, NodeId> = nodes
        .iter()
        .filter(|node| node.id != id)
        .flat_map(|node| node.disks.iter().map(|disk| (disk.id, node.id)))
        .collect();
    match disks.iter().find_map(|disk| Some((disk.id, owners.get(&disk.id)?))) {
        None => Ok(()),
        Some((disk, owner)) => Err(Refusal::new(
            Reason::AlreadyExists,
            Cite::NONE,
            msg!("disk-owned-by-another-node", disk = disk.short(), node = owner),
            msg!("hint-reformat-disk"),
        )),
    }
}

fn refuse_dropping_used_disks(rows: &dyn Rows, stored: &NodeRow, node: &NodeRow) -> Result<(), Stop> {
    for disk in &stored.disks {
        let kept = node.disks.iter().any(|other| other.id == disk.id);
        if let (false, Some(carried)) = (kept, DISK_USE.read(rows, &(node.id, disk.id))?) {
            let message =
                msg!("disk-still-holds-slots", disk = disk.id.short(), node = node.id, count = carried.volumes);
            return Err(Refusal::new(Reason::WrongState, Cite::NONE, message, msg!("hint-drain-disk-first")).into());
        }
        let place = Slot { node: node.id, disk: disk.id };
        if !kept
            && moves::source_slots_still_needed(rows)?.contains(&place)
            && moves::Availability::read(rows)?.is_slot_alive(&place)
        {
            return Err(moves_unverified_refusal(node.id).into());
        }
    }
    Ok(())
}

fn refuse_invalid_node_fields(node: &NodeRow) -> Result<(), Refusal> {
    for address in [&node.client_address, &node.peer_address] {
        if !is_host_and_port(address) {
            return Err(Refusal::invalid(msg!("node-address-invalid", address = Message::quoted(address))));
        }
    }
    if node.labels.len() > limits::LABELS_MAX {
        return Err(Refusal::invalid(msg!("node-too-many-labels", max = limits::LABELS_MAX)));
    }
    for (key, value) in &node.labels {
        if key.parse::<UnitId>().is_err() || value.len() > limits::TEXT_BYTES_MAX {
            return Err(Refusal::invalid(msg!("node-label-invalid", label = Message::quoted(key))));
        }
    }
    if node.disks.len() > DISKS_PER_NODE_MAX {
        return Err(Refusal::invalid(msg!("node-too-many-disks", max = DISKS_PER_NODE_MAX)));
    }
    match node.disks.windows(2).find(|pair| pair[0].id == pair[1].id) {
        None => Ok(()),
        Some(pair) => Err(Refusal::invalid(msg!("node-disk-duplicate", disk = pair[0].id.short()))),
    }
}

fn refuse_malformed_verifier_key(what: &str, vkey: &str) -> Result<(), Refusal> {
    // The edge parses it; here it only must not be able to break a line of a policy file.
    let odd = vkey.is_empty()
        || vkey.len() > limits::TEXT_BYTES_MAX
        || vkey.chars().any(|c| c.is_whitespace() || c.is_control());
    if odd { Err(Refusal::invalid(msg!("node-verifier-key-invalid", kind = what))) } else { Ok(()) }
}

fn is_host_and_port(text: &str) -> bool {
    let Some((host, port)) = text.rsplit_once(':') else { return false };
    !host.is_empty()
        && text.len() <= 2 * limits::NAME_BYTES_MAX
        && !text.chars().any(|c| c.is_whitespace() || c.is_control() || c == '/')
        && port.bytes().all(|digit| digit.is_ascii_digit())
        && port.parse::<u16>().is_ok_and(|port| port != 0)
}
