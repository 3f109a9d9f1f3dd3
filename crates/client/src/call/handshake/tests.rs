use prost_types::{EnumValueDescriptorProto, FileDescriptorSet};
use strongroom_proto::{
    DESCRIPTORS,
    catalog::{UnrestrictItemRequest, UnrestrictItemResponse},
    hold::{Hold, PreviewHoldRequest, Query, Scope, ShowHoldRequest, ShowHoldResponse},
    permission::CheckActionsRequest,
    report::ListFiguresRequest,
    rpc::{Call, ServiceMethods},
};
use tonic::service::Routes;

use super::*;
use crate::testing::{Running, add_health_and_release};

/// A state of holds that this release does not have.
const SUSPENDED: i32 = 40;

/// The paths and the requests that have reached a node's services.
type Received = Mutex<Vec<(&'static str, Vec<u8>)>>;

fn record_request<Q: Call>(received: &Received, request: &Request<Q>) {
    assert_eq!(Release::from_headers(request.metadata()), Ok(Some(Release::OWN)));
    received.lock().expect("nobody panicked").push((Q::PATH, request.get_ref().encode_to_vec()));
}

/// A node that names this release, and describes the API as `change` leaves it.
async fn start_fake_node(release: Option<Release>, change: fn(&mut FileDescriptorProto)) -> (Running, Arc<Received>) {
    let mut files = FileDescriptorSet::decode(DESCRIPTORS).expect("decodes");
    files.file.iter_mut().for_each(change);
    let reflection = tonic_reflection::server::Builder::configure().register_file_descriptor_set(files);
    let received = Arc::new(Received::default());
    let served = ServiceMethods::new([
        rpc::unary(&received, |_, _: Request<ListFiguresRequest>| {
            Box::pin(async { Ok(Response::new(Default::default())) })
        }),
        rpc::unary(&received, |received, request: Request<UnrestrictItemRequest>| {
            record_request(&received, &request);
            Box::pin(async { Ok(Response::new(UnrestrictItemResponse::default())) })
        }),
        rpc::unary(&received, |received, request: Request<ShowHoldRequest>| {
            record_request(&received, &request);
            let hold = Some(Hold { state: SUSPENDED, ..Hold::default() });
            Box::pin(async { Ok(Response::new(ShowHoldResponse { hold, ..Default::default() })) })
        }),
    ]);
    let answer = move |request: axum::extract::Request| {
        assert!(request.uri().path() != CheckActionsRequest::PATH, "a real node would record the attempt");
        served.dispatch_request(request.map(tonic::body::Body::new))
    };
    let routes = Routes::new(reflection.build_v1().expect("builds")).into_axum_router().fallback(answer);
    (Running::with_routes(|_| add_health_and_release(routes.into(), release)).await, received)
}

fn make_api_older(file: &mut FileDescriptorProto) {
    let lacked = [
        ("UnrestrictItemRequest", "kind"),
        ("Query", "text"),
        ("ShowHoldRequest", "with_coverage"),
        ("ListFiguresRequest", "summed"),
    ];
    for message in &mut file.message_type {
        let name = message.name().to_owned();
        message.field.retain(|field| !lacked.contains(&(&name, field.name())));
    }
    file.service.retain(|service| service.name() != "PermissionService");
}

fn make_api_newer(file: &mut FileDescriptorProto) {
    for states in file.enum_type.iter_mut().filter(|states| states.name() == "HoldState") {
        let name = Some("HOLD_STATE_PARTLY_SUSPENDED".to_owned());
        states.value.push(EnumValueDescriptorProto { name, number: Some(SUSPENDED), options: None });
    }
}

async fn expect_refusal_text<Q: Call>(node: &Running, request: Q) -> String {
    let error = node.client().ask(request).await.err().expect("it is refused");
    let refusal = error.refusal().expect("a refusal");
    assert_eq!((refusal.reason, refusal.remedy.id()), (Reason::NoSuchAct, Some("hint-upgrade-nodes-first")));
    refusal.message.render_english()
}

#[tokio::test]
async fn what_an_earlier_node_would_drop_is_refused_before_it_is_sent() {
    let (node, received) = start_fake_node(None, make_api_older).await;
    let of_kind = UnrestrictItemRequest { kind: "personal-information".to_owned(), ..Default::default() };
    assert!(expect_refusal_text(&node, of_kind).await.contains("`kind`"));
    let queries = vec![Query::default(), Query { text: "张三".to_owned(), ..Query::default() }];
    let by_words = PreviewHoldRequest { scope: Some(Scope { queries, ..Scope::default() }) };
    assert!(expect_refusal_text(&node, by_words).await.contains("`text`"));
    assert!(expect_refusal_text(&node, CheckActionsRequest::default()).await.contains("CheckActions"));
    assert_eq!(*received.lock().expect("nobody panicked"), []);

    let plain =
        UnrestrictItemRequest { idempotency_key: "k".to_owned(), reason: "已核实".to_owned(), ..Default::default() };
    node.client().ask(plain.clone()).await.expect("the node has all that it says");
    assert_eq!(*received.lock().expect("nobody panicked"), [(UnrestrictItemRequest::PATH, plain.encode_to_vec())]);
}

#[tokio::test]
async fn a_field_that_the_caller_can_do_without_is_left_out_only_for_a_node_that_lacks_it() {
    for (release, with_coverage) in [(None, false), (Some(Release::OWN), true)] {
        let (node, received) = start_fake_node(release, make_api_older).await;
        let asked = ShowHoldRequest { hold_id: "H".to_owned(), with_coverage: true };
        node.client().ask(asked.clone()).await.expect("is answered");
        let sent = ShowHoldRequest { with_coverage, ..asked }.encode_to_vec();
        assert_eq!(*received.lock().expect("nobody panicked"), [(ShowHoldRequest::PATH, sent)]);
    }
}

#[tokio::test]
async fn the_figures_of_a_node_that_does_not_count_them_all_come_with_a_warning() {
    let (node, _) = start_fake_node(None, make_api_older).await;
    let client = node.client();
    client.ask(ListFiguresRequest { summed: true, ..Default::default() }).await.expect("is answered");
    assert_eq!(
        client.incomplete_answer_log().warnings(),
        [msg!("incomplete-newer-figures"), msg!("incomplete-earlier-node")]
    );
}

#[tokio::test]
async fn a_state_of_a_later_release_has_the_name_that_its_node_gives() {
    let (node, _) = start_fake_node(Some(Release::new(99, 0)), make_api_newer).await;
    let hold = node.client().ask(ShowHoldRequest::default()).await.expect("is answered").hold.expect("a hold");
    assert_eq!(hold.state_word(), "partly-suspended");
    assert_eq!(strongroom_i18n::json::message_to_json(&hold)["state"], "partly-suspended");
    let unnamed = Hold { state: SUSPENDED + 1, ..hold };
    assert_eq!(
        (unnamed.state_word(), &strongroom_i18n::json::message_to_json(&unnamed)["state"]),
        ("unknown", &"unknown".into())
    );
}

#[test]
fn every_dispensable_field_exists() {
    let is_field =
        |shape: &Shape, name: &str| shape.fields.iter().any(|field| format!("{}.{}", shape.name, field.name) == name);
    for name in DISPENSABLE {
        assert!(Shape::all().iter().any(|shape| is_field(shape, name)), "{name}");
    }
}
