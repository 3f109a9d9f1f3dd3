//! The rules as tables of cluster shapes, the refused half, golden bytes, and random histories against an oracle.

mod absurd;
mod faults;
mod golden;
mod history;
mod kinds;
mod moves;
mod orphans;
mod rebalance;
mod rebuilds;
mod scrubs;
mod shapes;
mod spans;

use std::collections::{BTreeMap, BTreeSet};

use strongroom_types::{
    DiskId, DistrictName, ErasureScheme, KeyHash, NodeId, Reason, Refusal, VolumeId, rows::MemoryRows,
};

use crate::{
    Answer, Applied, ClassName, ClassRow, CloseReason, Command, DiskRow, DiskState, DurabilityPolicy, Event, NodeState,
    NodeUpdate, Registration, VolumeRow, VolumeState, apply, meets_policy, read,
    row::{DISK_USE, DiskUseRow},
};

fn scheme(text: &str) -> ErasureScheme {
    text.parse().expect("a scheme")
}

fn evidence_class_name() -> ClassName {
    "evidence".parse().expect("a name")
}

fn district(number: usize) -> DistrictName {
    format!("d{number}").parse().expect("a name")
}

fn disk_id(node: u64, number: u64) -> DiskId {
    let mut bytes = [0; 16];
    bytes[..8].copy_from_slice(&node.to_be_bytes());
    bytes[8..].copy_from_slice(&number.to_be_bytes());
    DiskId::new(bytes)
}

fn registration(node: u64, place: usize, disks: u64) -> Registration {
    let mut key = [0; 32];
    key[24..].copy_from_slice(&node.to_be_bytes());
    Registration {
        id: NodeId(node),
        district: district(place),
        client_address: format!("10.0.0.{node}:7400"),
        peer_address: format!("10.0.0.{node}:7401"),
        peer_key: KeyHash::new(key),
        labels: BTreeMap::new(),
        disks: (0..disks).map(|number| disk_id(node, number)).collect(),
        cosigner_vkey: format!("n{node}+01+cosigner"),
        clock_vkey: format!("n{node}+01+clock"),
        kind: crate::NodeKind::Catalogue,
    }
}

fn unchanged_node_update(rows: &MemoryRows, node: u64) -> NodeUpdate {
    let row = read::node(rows, NodeId(node)).expect("reads").expect("registered");
    NodeUpdate {
        node: row.id,
        client_address: row.client_address,
        peer_address: row.peer_address,
        labels: row.labels,
        disks: row.disks,
    }
}

/// Applies, and checks that a refusal wrote nothing and that a second replica does the same to the byte.
fn apply_and_check_replica(rows: &mut MemoryRows, command: &Command) -> Result<Applied, Refusal> {
    let before = rows.clone();
    let mut replica = rows.clone();
    let outcome = apply(rows, command).expect("rows read");
    assert_eq!(apply(&mut replica, command).expect("rows read"), outcome, "replicas answer alike");
    assert_eq!(*rows, replica, "replicas write alike");
    if outcome.is_err() {
        assert_eq!(*rows, before, "a refusal wrote rows: {command:?}");
    }
    absurd::try_absurd_variants(&before, command);
    outcome
}

fn apply_expecting_success(rows: &mut MemoryRows, command: &Command) -> Applied {
    apply_and_check_replica(rows, command)
        .unwrap_or_else(|refusal| panic!("{command:?} was refused: {refusal}, {}", refusal.remedy.render_english()))
}

fn apply_expecting_refusal(rows: &mut MemoryRows, command: &Command) -> Refusal {
    apply_and_check_replica(rows, command).expect_err("must be refused")
}

/// One district for each entry, with so many nodes of one disk each, counted through from n1.
fn cluster_rows(nodes_in_districts: &[usize], promise: DurabilityPolicy, widest: &str) -> MemoryRows {
    cluster_with_disks(nodes_in_districts, 1, promise, widest)
}

fn cluster_with_disks(nodes_in_districts: &[usize], disks: u64, promise: DurabilityPolicy, widest: &str) -> MemoryRows {
    let mut rows = MemoryRows::default();
    let places = nodes_in_districts.iter().enumerate().flat_map(|(place, nodes)| vec![place + 1; *nodes]);
    for (node, place) in (1..).zip(places) {
        apply_expecting_success(&mut rows, &Command::RegisterNode(registration(node, place, disks)));
    }
    let class = ClassRow { name: evidence_class_name(), promise, widest: scheme(widest) };
    apply_expecting_success(&mut rows, &Command::DefineClass(class));
    rows
}

fn ensure_volume_command(avoid: &[u64]) -> Command {
    let avoid = avoid.iter().copied().map(NodeId).collect();
    Command::EnsureVolume { class: evidence_class_name(), avoid, avoid_disks: vec![], whole: false }
}

fn ensure_volumes(rows: &mut MemoryRows, avoid: &[u64]) -> Vec<VolumeRow> {
    apply_for_volumes(rows, &ensure_volume_command(avoid))
}

fn apply_for_volumes(rows: &mut MemoryRows, ensure: &Command) -> Vec<VolumeRow> {
    let applied = apply_expecting_success(rows, ensure);
    assert_eq!(applied.events, [], "volumes are no facts of custody");
    match applied.answer {
        Answer::Volumes(volumes) => volumes,
        other @ (Answer::Done | Answer::Volume(_)) => panic!("not volumes: {other:?}"),
    }
}

fn ensure_one_volume(rows: &mut MemoryRows, avoid: &[u64]) -> VolumeRow {
    let mut volumes = ensure_volumes(rows, avoid);
    assert_eq!(volumes.len(), 1, "one volume fits: {volumes:?}");
    volumes.remove(0)
}

fn nodes_of(volume: &VolumeRow) -> BTreeSet<u64> {
    volume.slots.iter().map(|slot| slot.node.0).collect()
}

fn stored_volume(rows: &MemoryRows, volume: VolumeId) -> VolumeRow {
    read::volume(rows, volume).expect("reads").expect("a volume")
}

fn closed_state(why: CloseReason) -> VolumeState {
    VolumeState::Closed { why }
}

fn set_state_command(node: u64, state: NodeState) -> Command {
    Command::SetNodeState { node: NodeId(node), state }
}

/// Every volume must have its slots on different nodes, and be safe when all its shards are durable.
fn check_volume(rows: &MemoryRows, promise: DurabilityPolicy, volume: &VolumeRow) {
    assert_eq!(volume.slots.len(), volume.scheme.total_shards());
    assert_eq!(nodes_of(volume).len(), volume.slots.len(), "one slot for each node: {volume:?}");
    let places = read::slot_nodes_and_districts(rows, volume).expect("reads");
    assert!(
        meets_policy(promise, volume.scheme, &places, &vec![true; places.len()]),
        "{promise} by {volume:?} at {places:?}"
    );
}
