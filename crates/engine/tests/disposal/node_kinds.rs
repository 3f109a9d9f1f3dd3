//! A disposal waits for the keys of a node that gives up the catalogue, until that node has signed that they are gone.

use strongroom_custody::organisation::kinds::SetKind;
use strongroom_machine::{registrations, rules};
use strongroom_topology::{KindChange, NodeKind};

use super::*;

const NODE: NodeId = NodeId(4);

fn node_join_request(storage: bool) -> NodeRequest {
    let clock = CosignerKey::from_seed(parse_id("clock"), clock_seed(4).into()).expect("a key");
    NodeRequest {
        version: "1".to_owned(),
        district: parse_id("d1"),
        client_address: "127.0.0.1:1".to_owned(),
        peer_address: "127.0.0.1:2".to_owned(),
        disks: vec![disk_id(4)],
        peer_key: vec![4],
        server_key: vec![4],
        cosigner_key: [4; 32],
        clock_key: *clock.verifier().public_key_bytes(),
        sealing_key: [4; 32],
        names: Vec::new(),
        storage,
    }
}

fn with_fourth_node(request: &NodeRequest) -> World {
    let mut world = World::new();
    let propose = ProposeNode { request: request.to_bytes().into(), candidate: Candidate::default(), keys_of: None };
    let admission = recorded_seq(world.apply_as_role(Role::Ops, Box::new(propose).into()).expect("proposes"));
    let approve = ApproveNode { admission, candidate: Candidate::default() };
    world.apply_as_role(Role::Security, Box::new(approve).into()).expect("admits");
    world
}

fn make_storage_node_command(node: NodeId) -> Custody {
    let reason = "扩容".to_owned();
    Box::new(SetKind { nodes: vec![node], storage: true, last_in_district: false, reason, impossible: None }).into()
}

fn kind(world: &World) -> NodeKind {
    topology::read::node(&world.rows, NODE).expect("reads").expect("a node").kind
}

fn has_pending_erase_orders(world: &World) -> bool {
    !erasure::pending_orders_of_site(&world.rows, erasure::ErasureSite::Replica(NODE), 1).expect("reads").is_empty()
}

#[test]
fn only_a_nodes_own_word_after_its_attestations_makes_it_a_storage_node() {
    let mut world = with_fourth_node(&node_join_request(false));
    let registration = node_join_request(true).to_registration(NODE, world.policy().origin()).expect("a registration");
    let confirms = |signer, turn| {
        let signed =
            registrations::sign_update(CLUSTER, turn, &registration, rules::CURRENT, |word| sign_as_node(signer, word));
        Command::NodeSays(signed.into())
    };
    world.apply_as_role(Role::Ops, make_storage_node_command(NODE)).expect("orders");
    let change = KindChange { nodes: vec![NODE], storage: true, last_in_district: false };
    let (claimed, ordered) =
        (topology::Command::NoteKind(NODE, NodeKind::Storage), topology::Command::ChangeKind(change));
    for command in [claimed.into(), ordered.into(), confirms(1, 1)] {
        assert_eq!(world.apply_as_node(1, command).expect_err("it is not its word").reason, Reason::RoleNotAllowed);
    }
    world.propose_and_execute_disposal();
    world.apply_as_node(1, confirms(4, 1)).expect("is heard");
    assert!(kind(&world) == NodeKind::Shedding && has_pending_erase_orders(&world));
    world.apply_as_node(4, Custody::AttestKeys(Box::new(world.signed_key_attestation(4)))).expect("attests");
    world.apply_as_node(1, confirms(4, 2)).expect("is heard");
    assert_eq!(kind(&world), NodeKind::Storage);
}

#[test]
fn a_node_that_joins_as_a_storage_node_is_not_awaited_for_keys() {
    let mut world = with_fourth_node(&node_join_request(true));
    world.propose_and_execute_disposal();
    assert_eq!((kind(&world), has_pending_erase_orders(&world)), (NodeKind::Storage, false));
}

#[test]
fn a_replaced_voter_keeps_the_catalogue_until_the_replacement_is_cosigned() {
    let mut world = World::new();
    world.replace_voter_with(1, 4);
    let refusal =
        world.apply_as_role(Role::Ops, make_storage_node_command(NodeId(1))).expect_err("it has yet to cosign");
    assert_eq!(refusal.message.id(), Some("voter-replacement-not-cosigned"));
}
