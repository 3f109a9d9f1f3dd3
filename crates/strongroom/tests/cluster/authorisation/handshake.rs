//! A node names its release and its rules, refuses what it would not hear, and serves callers of every release alike.

use prost::encoding;
use strongroom_machine::rules;
use strongroom_proto::{
    access::ReadRequest,
    catalog::{RestrictItemRequest, ShowItemRequest},
    handshake::{RELEASE_HEADER, RULES_HEADER, Release},
    ingest::{UploadHeader, UploadRequest, upload_request::Part},
    request::{RequestState, ShowRequestRequest},
    rpc::{self, Call},
    status,
};
use strongroom_testkit::Shape;
use strongroom_types::{Reason, Role};
use tonic::Request;

use super::World;

/// Sends a request with one more field. On the wire, a stream of one message is a unary request.
async fn refusal_for_unknown_field<Q: Call>(world: &World, role: Role, request: Q) -> (Reason, Option<String>) {
    let mut encoded = request.encode_to_vec();
    encoding::bool::encode(900, &true, &mut encoded);
    let sent = rpc::call_unary_encoded(world.channel_as_role(role, 0), Q::PATH, Request::new(encoded.into()));
    let refusal = status::to_refusal(&sent.await.expect_err("it is refused"));
    (refusal.reason, refusal.message.id().map(str::to_owned))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_refuses_a_field_that_it_does_not_know_and_serves_callers_of_every_release_alike() {
    let world = World::start(Shape::three_nodes());
    let (_, sealed) = world.cluster.ingest_bytes("film", b"footage");
    let item = sealed["item"].as_str().expect("an item");
    let item_id = bytes::Bytes::from(hex::decode(item).expect("hex"));

    let unknown = (Reason::InvalidArgument, Some("request-field-unknown".to_owned()));
    let restrict = RestrictItemRequest {
        idempotency_key: "k".to_owned(),
        item_id: item_id.clone(),
        kind: "non-duty".to_owned(),
        reason: "误录".to_owned(),
    };
    assert_eq!(refusal_for_unknown_field(&world, Role::Legal, restrict).await, unknown);
    assert_eq!(refusal_for_unknown_field(&world, Role::Legal, ReadRequest::default()).await, unknown);
    let header = UploadHeader { item_id: item_id.clone() };
    assert_eq!(
        refusal_for_unknown_field(&world, Role::Station, UploadRequest { part: Some(Part::Header(header)) }).await,
        unknown
    );

    let shown = rpc::call_unary(world.channel_as_role(Role::Legal, 0), Request::new(ShowItemRequest { item_id }))
        .await
        .expect("is shown");
    assert_eq!(Release::from_headers(shown.metadata()), Some(Release::OWN));
    assert_eq!(shown.metadata().get(RULES_HEADER).expect("is named"), &rules::CURRENT.to_string());
    assert_eq!(shown.into_inner().item.expect("an item").restriction, "", "nothing was done");

    let request_id = world.cluster.submit_copy_request(item);
    world.cluster.run_expecting_success(&["--as", "approver", "request", "approve", &request_id]);
    world
        .cluster
        .run_expecting_success(&["--as", "legal", "item", "restrict", item, "--kind", "non-duty", "--reason", "误录"]);
    for release in [None, Some("0.2.0"), Some("0.4"), Some("99.0")] {
        let mut asked = Request::new(ShowRequestRequest { request_id: request_id.clone() });
        if let Some(release) = release {
            asked.metadata_mut().insert(RELEASE_HEADER, release.parse().expect("ASCII"));
        }
        let answer = rpc::call_unary(world.channel_as_role(Role::Legal, 0), asked).await;
        let shown = answer.expect("is shown").into_inner().request.expect("a request");
        assert_eq!(shown.state(), RequestState::Ended, "{release:?}");
    }
}
