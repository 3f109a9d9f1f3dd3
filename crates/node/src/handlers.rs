//! The services of the client port, one file each. All are thin: parse, ask the engine or the rows, answer. `service`
//! says how one is written, and `hold` is a good one to read first.

mod access;
mod activity;
mod admin;
pub(crate) mod archive;
mod backup;
mod case;
mod catalog;
mod cluster;
mod concerned;
mod correction;
mod device;
mod disposal;
mod effect;
mod estimate;
mod event;
mod hold;
mod holder;
mod identity;
mod inbox;
mod ingest;
mod inspection;
mod item_rights;
mod keys;
mod ledger;
mod lines;
pub(crate) mod loss;
mod machines;
mod mandate;
mod masking;
mod matter;
mod media;
mod organisation;
mod package;
mod page;
mod permission;
mod plan;
mod prelude;
mod profile;
mod proof_part;
mod quota;
mod record;
mod recording;
mod refiling;
mod rehearsal;
mod remedies;
mod report;
mod request;
mod samples;
mod search;
mod secret;
mod service;
mod sign_on;
mod station;
mod stopping;
mod takeover;
pub(crate) mod upgrade;
mod wire;
mod witnesses;
mod work;

use std::sync::Arc;

use axum::{Router, http::HeaderValue, middleware, response::Response};
use strongroom_machine::rules;
use strongroom_proto::handshake::{self, RULES_HEADER};
use strongroom_proto::{COMMENTED_DESCRIPTORS, TRIAL_HEADER, add_client_services};
use tonic::service::Routes;
use tonic_health::pb::health_server::{Health, HealthServer};

pub(crate) use cluster::current_concerns;
pub(crate) use machines::checkpoint_lag_ms;
pub(crate) use remedies::codes_with_presence;
pub(crate) use samples::take_cluster_metrics_sample;

use crate::{
    edge::Edge,
    json_api::{self, JsonApi},
    node::Node,
    node_headers, unknown,
};

pub(crate) fn build_client_routes<H: Health>(edge: Edge, health: HealthServer<H>) -> anyhow::Result<Routes> {
    let reflection = tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(COMMENTED_DESCRIPTORS)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        .build_v1()?;
    let router: Router = add_client_services(Routes::new(health).add_service(reflection), &edge).into_axum_router();
    let node = Arc::clone(&edge.node);
    let router = router.layer(middleware::from_fn_with_state(edge.clone(), unknown::refuse_unknown_call_or_caller));
    let json = JsonApi { edge, grpc: router.clone() };
    let router = router
        .layer(middleware::from_fn_with_state(json.clone(), json_api::serve_or_pass_to_grpc))
        .layer(axum::Extension(json));
    let router = router
        .layer(middleware::from_fn_with_state(Arc::clone(&node), crate::incomplete::add_incomplete_answer_header));
    let router = router.layer(middleware::map_response(move |response| {
        let answer = with_cluster_headers(&node, response);
        async move { answer }
    }));
    Ok(Routes::from(router).prepare())
}

/// Adds the headers that list the nodes' addresses, mark a trial cluster, and name the release and the rules.
fn with_cluster_headers(node: &Node, mut response: Response) -> Response {
    let headers = response.headers_mut();
    if node.genesis.create.cluster.trial {
        headers.insert(TRIAL_HEADER, HeaderValue::from_static("1"));
    }
    handshake::name_own_release(headers);
    headers.insert(RULES_HEADER, rules::CURRENT.into());
    let nodes = node.directory.nodes();
    node_headers::name_serving_nodes(headers, &nodes);
    node_headers::name_answering_nodes(headers, &nodes, |other| node.beats.is_reachable(other, node.boottime_ms()));
    response
}
