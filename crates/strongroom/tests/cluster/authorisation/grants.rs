//! The way to a session, call by call: asking, approving, beginning, ending.

use std::collections::BTreeMap;

use bytes::Bytes;
use strongroom_net::tls::{CertificateFiles, TlsTime};
use strongroom_proto::access::{
    BeginCopyOutRequest, BeginCopyOutResponse, BeginViewRequest, BeginViewResponse, EndSessionRequest,
    EndSessionResponse, ReadRequest,
};
use strongroom_proto::request::{
    Act, ApproveRequestRequest, ApproveRequestResponse, RejectRequestRequest, RejectRequestResponse,
    SubmitRequestRequest, SubmitRequestResponse,
};
use strongroom_types::{DecisionText, Role};
use tonic::Status;
use tonic::transport::Channel;

use crate::authorisation::wire::{call_unary, call_unary_signed};
use crate::authorisation::world::{Shown, World};

pub(crate) const SUBMIT: &str = "/strongroom.request.v1.RequestService/SubmitRequest";
pub(crate) const APPROVE: &str = "/strongroom.request.v1.RequestService/ApproveRequest";
pub(crate) const REJECT: &str = "/strongroom.request.v1.RequestService/RejectRequest";
pub(crate) const COPY_OUT: &str = "/strongroom.access.v1.AccessService/BeginCopyOut";
pub(crate) const VIEW: &str = "/strongroom.access.v1.AccessService/BeginView";
pub(crate) const END: &str = "/strongroom.access.v1.AccessService/EndSession";

pub(crate) fn build_submit_request(key: String, act: Act, item: &Bytes) -> SubmitRequestRequest {
    SubmitRequestRequest {
        idempotency_key: key,
        act: act.into(),
        item_ids: vec![item.clone()],
        fields: BTreeMap::from([("reason".to_owned(), "a test".to_owned())]),
    }
}

/// Asks for footage; answers the request's number.
pub(crate) async fn submit_request(world: &World, who: &Channel, act: Act, item: &Bytes) -> Result<String, Status> {
    let answer: SubmitRequestResponse =
        call_unary(who, SUBMIT, build_submit_request(world.unique_name("submit"), act, item)).await?;
    Ok(answer.request.expect("a request").request_id)
}

pub(crate) async fn approve(world: &World, who: &Shown, node: usize, request: &str) -> Result<(), Status> {
    let key = world.unique_name("approve");
    let signature = sign_approval(world, who, &key, request);
    let message = ApproveRequestRequest { idempotency_key: key, request_id: request.to_owned() };
    let channel = world.client_channel(who, node);
    call_unary_signed::<_, ApproveRequestResponse>(&channel, APPROVE, message, Some(&signature)).await.map(|_| ())
}

/// What somebody signs who approves a request in the call with this key.
pub(crate) fn sign_approval(world: &World, who: &Shown, key: &str, request: &str) -> Vec<u8> {
    let shown = world.cluster.run_for_json(&["request", "show", request]);
    let items = shown["items"].as_array().expect("items").iter();
    let items = items.map(|item| item.as_str().expect("an id").parse().expect("an id"));
    let act = shown["act"].as_str().expect("an act");
    let fields = shown["fields"].as_object().expect("fields").iter();
    let fields = fields.map(|(name, value)| (name.clone(), value.as_str().expect("a text").to_owned())).collect();
    let requester = shown["requester"].as_str().expect("somebody");
    let number = request.parse().expect("a number");
    sign_decision(world, who, key, &DecisionText::approve_request(number, requester, act, items, &fields))
}

/// Somebody's signature over what they decide in the call with this key.
pub(crate) fn sign_decision(world: &World, who: &Shown, key: &str, asked: &DecisionText) -> Vec<u8> {
    let now = TlsTime::system().now();
    let text = asked.render_for_signing(world.genesis.create.cluster.cluster, &key.parse().expect("a key"), now);
    let own = CertificateFiles::open(&who.certificate, &who.key).expect("opens");
    [&now.0.to_be_bytes(), &own.sign(text.as_bytes()).expect("signs")[..]].concat()
}

pub(crate) async fn reject(world: &World, who: &Channel, request: &str) -> Result<(), Status> {
    let (idempotency_key, request_id) = (world.unique_name("reject"), request.to_owned());
    let message = RejectRequestRequest { idempotency_key, request_id, reason: "a test".to_owned() };
    call_unary::<_, RejectRequestResponse>(who, REJECT, message).await.map(|_| ())
}

/// A request of legal's that the approver approved.
pub(crate) async fn submit_and_approve_request(world: &World, act: Act, item: &Bytes) -> String {
    let request =
        submit_request(world, &world.channel_as_role(Role::Legal, 0), act, item).await.expect("legal may ask");
    approve(world, &world.certificate_of_role(Role::Approver), 1, &request).await.expect("the approver may approve");
    request
}

/// Begins a copy-out; answers the session.
pub(crate) async fn begin_copy_out(world: &World, who: &Channel, request: &str) -> Result<Bytes, Status> {
    let message = BeginCopyOutRequest {
        idempotency_key: world.unique_name("begin"),
        request_id: request.to_owned(),
        ..Default::default()
    };
    Ok(call_unary::<_, BeginCopyOutResponse>(who, COPY_OUT, message).await?.session_id)
}

/// Begins a view under a request, or a standing one where `request` is empty; answers the session.
pub(crate) async fn begin_view(world: &World, who: &Channel, request: &str, item: &Bytes) -> Result<Bytes, Status> {
    let message = BeginViewRequest {
        idempotency_key: world.unique_name("begin"),
        request_id: request.to_owned(),
        item_id: item.clone(),
        reason: "a test".to_owned(),
        ..Default::default()
    };
    Ok(call_unary::<_, BeginViewResponse>(who, VIEW, message).await?.session_id)
}

pub(crate) async fn end_session(world: &World, who: &Channel, session: &Bytes) -> Result<(), Status> {
    let (idempotency_key, session_id) = (world.unique_name("end"), session.clone());
    let message = EndSessionRequest { idempotency_key, session_id, complete: true };
    call_unary::<_, EndSessionResponse>(who, END, message).await.map(|_| ())
}

/// All of an item.
pub(crate) fn whole_item_read_request(session: &Bytes, item: &Bytes) -> ReadRequest {
    range_read_request(session, item, 0, 0)
}

pub(crate) fn range_read_request(session: &Bytes, item: &Bytes, offset_bytes: u64, length_bytes: u64) -> ReadRequest {
    ReadRequest { session_id: session.clone(), item_id: item.clone(), offset_bytes, length_bytes, with_progress: false }
}
