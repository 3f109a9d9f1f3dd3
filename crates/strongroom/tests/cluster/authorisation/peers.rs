//! The peer port: people do not get in at all, and a certificate of the peer authority gets no further than the node
//! whose row names its key.

use strongroom_net::channel::is_connection_failure;
use strongroom_net::pki::{AuthorityKind, key_hash_of_certificate};
use strongroom_proto::ingest::{
    OpenUploadRequest, OpenUploadResponse, UploadHeader, UploadRequest, UploadResponse, upload_request,
};
use strongroom_proto::peer::{JoinRequest, PingRequest, PingResponse, UnwrapUploadKeyRequest, UnwrapUploadKeyResponse};
use strongroom_topology::Registration;
use strongroom_types::{NodeId, Reason, Role};
use tonic::transport::Channel;

use crate::authorisation::calls::{call_paths_from_descriptors, sample_video_description};
use crate::authorisation::certificates::{forged_authority, self_signed_certificate};
use crate::authorisation::counted::Counted;
use crate::authorisation::wire::{call_collecting_answers, call_unary, expect_refusal_reason};
use crate::authorisation::world::World;

/// The node whose peer port is tried; nodes are counted from 0.
const NODE: usize = 5;

const JOIN: &str = "/strongroom.peer.v1.MetaService/Join";
const PING: &str = "/strongroom.peer.v1.MetaService/Ping";
/// Proves by what it shows that its caller votes, so a stranger may call it.
const INTRODUCE: &str = "/strongroom.peer.v1.MetaService/Introduce";
const UNWRAP: &str = "/strongroom.peer.v1.MetaService/UnwrapUploadKey";

pub(crate) async fn people_do_not_reach_the_peer_port(world: &World, counted: &mut Counted) {
    let forged = forged_authority(world, AuthorityKind::Peer)
        .issue_peer_certificate(NodeId(1), &[], world.one_day_validity())
        .expect("issued");
    for (what, shown) in [
        ("a station", world.certificate_of_role(Role::Station)),
        ("ops", world.certificate_of_role(Role::Ops)),
        ("security", world.certificate_of_role(Role::Security)),
        ("what a node shows clients", world.certificate_files("nodes/n1/tls/server")),
        ("a self-signed certificate", self_signed_certificate(world)),
        ("n1 of another authority of the same name", world.write_certificate(&forged)),
    ] {
        let status = call_unary::<_, PingResponse>(&world.peer_channel(&shown, NODE), PING, PingRequest::default())
            .await
            .expect_err(what);
        assert!(is_connection_failure(&status), "{what}: {status:?}");
        counted.add_expected_fault("the certificate is not of the authority of this port");
    }
}

pub(crate) async fn a_peer_certificate_that_no_node_has_gets_nothing(world: &World) -> Counted {
    let mut counted = Counted::empty_for_node(NodeId(NODE as u64 + 1));
    people_do_not_reach_the_peer_port(world, &mut counted).await;
    // Of the right authority and with n1's very name, but with another key.
    let double = world.peers.issue_peer_certificate(NodeId(1), &[], world.one_day_validity()).expect("issued");
    let double = world.peer_channel(&world.write_certificate(&double), NODE);
    let calls: Vec<_> =
        call_paths_from_descriptors(true).into_iter().filter(|path| path != JOIN && path != INTRODUCE).collect();
    assert_eq!(calls.len(), 17, "{calls:?}");
    for path in &calls {
        assert_eq!(
            expect_refusal_reason(path, call_collecting_answers::<(), ()>(&double, path, ()).await),
            Reason::RoleNotAllowed
        );
        counted.add_expected_fault("a peer certificate that no node has");
    }
    let first = world.genesis.nodes[0].clone();
    assert_eq!(expect_join_refusal_reason(&double, first).await, Reason::RoleNotAllowed, "a row with another key");
    counted.add_expected_fault("a node that asks to join as another");

    // It asks for itself, as a node would that joins. Two people have to approve it first.
    let issued = world.peers.issue_peer_certificate(NodeId(99), &[], world.one_day_validity()).expect("issued");
    let peer_key = key_hash_of_certificate(issued.certificate_pem.as_bytes()).expect("a certificate");
    let new = Registration { id: NodeId(99), peer_key, ..world.genesis.nodes[0].clone() };
    let stranger = world.peer_channel(&world.write_certificate(&issued), NODE);
    assert_eq!(expect_join_refusal_reason(&stranger, new).await, Reason::RoleNotAllowed, "nobody approved it (C3)");
    counted.add_expected_fault("a node that nobody approved");
    assert_eq!(
        expect_refusal_reason(PING, call_collecting_answers::<(), ()>(&stranger, PING, ()).await),
        Reason::RoleNotAllowed
    );
    counted.add_expected_fault("a peer certificate that no node has");
    counted
}

pub(crate) async fn a_node_is_no_other_node(world: &World) {
    let (second, third) = (&world.genesis.nodes[1], &world.genesis.nodes[2]);
    let as_third = world.peer_channel(&world.peer_certificate_of_node(third.id), NODE);
    call_unary::<_, PingResponse>(&as_third, PING, PingRequest::default()).await.expect("a node of the cluster");
    // With its own key under the other's number.
    let from = world.cluster_status().await.ledger_size;
    let taken = Registration { id: second.id, ..third.clone() };
    assert_eq!(expect_join_refusal_reason(&as_third, taken).await, Reason::AlreadyExists);
    world
        .wait_for_ledger_records(from, |records| {
            let mut tried =
                records.iter().filter(|record| record.act == "node.change" && record.result == "ALREADY_EXISTS");
            tried.next().map(|_| ()).ok_or_else(|| "the attempt to take n2's number".to_owned())
        })
        .await;
    another_nodes_upload_stays_closed(world).await;
}

/// Item keys of an upload go to the node that its stream is at, and to no other.
async fn another_nodes_upload_stays_closed(world: &World) {
    let station = world.channel_as_role(Role::Station, 0);
    let open = OpenUploadRequest {
        idempotency_key: world.unique_name("open"),
        original: Some(sample_video_description("U1")),
        ..Default::default()
    };
    let opened: OpenUploadResponse =
        call_unary(&station, "/strongroom.ingest.v1.IngestService/OpenUpload", open).await.expect("a station may");
    let header =
        UploadRequest { part: Some(upload_request::Part::Header(UploadHeader { item_id: opened.item_id.clone() })) };
    call_collecting_answers::<_, UploadResponse>(&station, "/strongroom.ingest.v1.IngestService/Upload", header)
        .await
        .expect("taken over");

    let unwrap = UnwrapUploadKeyRequest { item_id: opened.item_id, upload_epoch: 0 };
    let voter = 1;
    let gateway = world.peer_channel(&world.peer_certificate_of_node(NodeId(1)), voter);
    let key: UnwrapUploadKeyResponse =
        call_unary(&gateway, UNWRAP, unwrap.clone()).await.expect("the upload's own node");
    assert_eq!(key.key.len(), 32);
    let other = world.peer_channel(&world.peer_certificate_of_node(NodeId(5)), voter);
    let answer = call_unary::<_, UnwrapUploadKeyResponse>(&other, UNWRAP, unwrap).await;
    assert_eq!(expect_refusal_reason("another node", answer), Reason::UploadSuperseded);
}

async fn expect_join_refusal_reason(channel: &Channel, registration: Registration) -> Reason {
    let node_row_cbor = minicbor::to_vec(&registration).expect("encodes").into();
    let message = JoinRequest { node_row_cbor, ..JoinRequest::default() };
    expect_refusal_reason("a registration", call_collecting_answers::<_, ()>(channel, JOIN, message).await)
}
