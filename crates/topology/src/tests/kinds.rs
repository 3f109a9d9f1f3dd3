//! Nodes give up the catalogue and take it again, within the guards.

use strongroom_types::{UnixMillis, rows::encode};

use super::*;
use crate::{
    KindChange,
    NodeKind::{self, Catalogue, Shedding, Storage},
    NodeOrDisk, Reachability, ReachabilityNote, voters,
};

/// n1 to n3 vote in d1 to d3, and n4 to n6 stand in d4.
fn six_node_cluster() -> MemoryRows {
    let mut rows = cluster_rows(&[1, 1, 1, 3], DurabilityPolicy::SurviveNode, "4+2");
    apply_expecting_success(&mut rows, &set_voters_command(&[1, 2, 3]));
    rows
}

fn set_voters_command(voters: &[u64]) -> Command {
    Command::SetVoters { voters: voters.iter().copied().map(NodeId).collect() }
}

fn kind_change(nodes: &[u64], kind: NodeKind) -> KindChange {
    KindChange { nodes: nodes.iter().copied().map(NodeId).collect(), storage: kind == Storage, last_in_district: false }
}

fn change_kind_command(nodes: &[u64], kind: NodeKind) -> Command {
    Command::ChangeKind(kind_change(nodes, kind))
}

#[test]
fn a_node_holds_keys_until_it_has_reported_that_they_are_gone() {
    let mut rows = six_node_cluster();
    let report = |kind| Command::NoteKind(NodeId(4), kind);
    for (command, kind, events) in [
        (report(Storage), Catalogue, 0),
        (change_kind_command(&[4], Storage), Shedding, 1),
        (change_kind_command(&[4], Storage), Shedding, 0),
        (report(Catalogue), Shedding, 0),
        (report(Storage), Storage, 1),
        (change_kind_command(&[4], Storage), Storage, 0),
        // Somebody has put its old folder back.
        (report(Catalogue), Shedding, 1),
        (report(Storage), Storage, 1),
        (change_kind_command(&[4], Catalogue), Catalogue, 1),
    ] {
        assert_eq!(apply_expecting_success(&mut rows, &command).events.len(), events, "{command:?}");
        let node = read::node(&rows, NodeId(4)).expect("reads").expect("a node");
        assert_eq!((node.kind, node.kind.may_hold_item_keys()), (kind, kind != Storage), "{command:?}");
    }
    assert_eq!(rows, six_node_cluster(), "a catalogue node's row has the bytes that earlier releases wrote");
    assert_eq!(NodeKind::ALL.map(|kind| encode(&kind)), [[0], [1], [2]]);
}

#[test]
fn voters_three_nodes_and_one_in_each_district_keep_the_catalogue() {
    let part = NodeOrDisk { node: NodeId(6), disk: None };
    let lost = Command::NoteReachability(ReachabilityNote { part, says: Reachability::LostIn(0), at: UnixMillis(1) });
    let anyhow = |nodes| Command::ChangeKind(KindChange { last_in_district: true, ..kind_change(nodes, Storage) });
    for (before, command, why) in [
        (None, change_kind_command(&[], Storage), "kind-change-nodes-invalid"),
        (None, change_kind_command(&[4, 4], Storage), "kind-change-nodes-invalid"),
        (None, anyhow(&[4, 1]), "voter-needs-catalogue"),
        (None, change_kind_command(&[4, 5, 6], Storage), "district-loses-catalogue"),
        (Some(lost), change_kind_command(&[4, 5], Storage), "district-loses-catalogue"),
        (
            Some(set_state_command(6, NodeState::Draining)),
            change_kind_command(&[4, 5], Storage),
            "district-loses-catalogue",
        ),
        (Some(change_kind_command(&[6], Storage)), change_kind_command(&[4, 5], Storage), "district-loses-catalogue"),
        (Some(set_voters_command(&[1])), anyhow(&[3, 4, 5, 6]), "catalogue-nodes-too-few"),
        (Some(change_kind_command(&[4], Storage)), change_kind_command(&[4], Catalogue), "node-still-shedding"),
        (Some(change_kind_command(&[4], Storage)), set_voters_command(&[1, 2, 4]), "storage-node-cannot-vote"),
    ] {
        let mut rows = six_node_cluster();
        before.iter().for_each(|before| drop(apply_expecting_success(&mut rows, before)));
        assert_eq!(apply_expecting_refusal(&mut rows, &command).message.id(), Some(why), "{before:?}, {command:?}");
    }
    assert_eq!(
        apply_expecting_refusal(&mut six_node_cluster(), &change_kind_command(&[4, 9], Storage)).reason,
        Reason::NotFound
    );
    assert_eq!(apply_expecting_success(&mut six_node_cluster(), &anyhow(&[4, 5, 6])).events.len(), 3);
}

#[test]
fn a_storage_node_gets_slots_and_no_vote() {
    let mut rows = six_node_cluster();
    let joining = Command::RegisterNode(Registration { kind: Storage, ..registration(7, 5, 1) });
    apply_expecting_success(&mut rows, &joining);
    assert!(nodes_of(&ensure_one_volume(&mut rows, &[6])).contains(&7));
    let chosen = voters::choose_voters(&voters::voter_candidates(&rows).expect("reads"), 5, &BTreeSet::new());
    assert_eq!(chosen, [1, 2, 3, 4, 5].map(NodeId), "though n7 is alone in its district");
}
