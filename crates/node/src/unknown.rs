//! Checks a call before its body is read, so that an unregistered caller takes up no memory.
//!
//! It also answers calls that deliberately do not exist: no call deletes or overwrites an item, or drops a volume or a
//! tenant (C1, G2). The answer says so, and the attempt is recorded.

use std::{collections::HashMap, sync::OnceLock};

use axum::{
    extract::{Request, State},
    middleware::Next,
    response::Response,
};
use strongroom_net::listen::{PeerIdentity, caller_identity};
use strongroom_profile::act::Act;
use strongroom_proto::{handshake, status};
use strongroom_types::{Joint, Reason, Refusal, Rule, msg};
use tracing::Instrument;

use crate::{
    answers::{self, Effect},
    bodies,
    edge::Edge,
    json_api::client_service_descriptors,
    metrics,
    refusals::AtEdge,
};

/// The path prefix of Strongroom's gRPC packages.
const OURS: &str = "/strongroom.";

/// Calls that an earlier release offered. Whoever makes one has not tried to delete anything.
const REMOVED: [&str; 2] =
    ["/strongroom.cluster.v1.ClusterService/HoldRules", "/strongroom.cluster.v1.ClusterService/CommitRules"];

/// Whether one side of a call sends a single message or a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sends {
    Message,
    Stream,
}

#[derive(Clone, Copy, Debug)]
struct Method {
    client: Sends,
    node: Sends,
    effect: Effect,
}

/// Refuses calls that do not exist and callers who are not registered. Passes other calls on.
pub(crate) async fn refuse_unknown_call_or_caller(State(edge): State<Edge>, request: Request, next: Next) -> Response {
    let caller = match caller_identity(request.extensions()) {
        Ok(caller) => caller,
        Err(refused) => return refused.into_http(),
    };
    let path = request.uri().path();
    let method = known_methods().get(path);
    if method.is_some() || !path.starts_with(OURS) {
        let span = tracing::info_span!("rpc", method = path);
        if method.is_some()
            && let Err(refused) = edge.admit_caller(&caller).await
        {
            return refused.into_http();
        }
        let held = edge.budget.empty_claim_for_call(caller.key);
        let request = match method.map(|method| method.client) {
            Some(Sends::Stream) => request,
            Some(Sends::Message) | None => bodies::with_time_and_memory_limits(&held, request),
        };
        let response = next.run(request).instrument(span).await;
        return match method.map(|method| method.node) {
            // A stream has its own claim.
            Some(Sends::Stream) => response,
            Some(Sends::Message) | None => {
                let effect = method.map_or(Effect::Reads, |method| method.effect);
                answers::count_grpc_message(held.empty_for_same_holder(), effect, response)
            }
        };
    }
    let refusal = no_such_call_refusal(path);
    metrics::count_refusal(refusal.reason);
    if refusal.reason == Reason::NoSuchAct {
        record_unknown_call(&edge, &caller, path, &refusal).await;
    }
    status::from_refusal(&refusal).into_http()
}

/// Records the attempt under the caller's name if the key is registered. Otherwise it is only counted, so that unknown
/// callers cannot fill the ledger.
async fn record_unknown_call(edge: &Edge, caller: &PeerIdentity, path: &str, refusal: &Refusal) {
    let source = caller.address.ip();
    match edge.was_key_ever_registered(&caller.key).await {
        Ok(false) => edge.refusals.count_unknown_key(source),
        // The command that makes the record looks the caller up again.
        Ok(true) | Err(_) => {
            let at = AtEdge { key: caller.key, source, act: Act::NoSuchCall, call: path, item: None };
            edge.refusals.queue_for_ledger(at, refusal).await;
        }
    }
}

fn no_such_call_refusal(path: &str) -> Refusal {
    let call: String = path.chars().take(200).collect();
    let install = handshake::hint_to_install_own_release();
    if REMOVED.contains(&path) {
        return Refusal { remedy: install, ..Refusal::invalid(msg!("call-removed", call)) };
    }
    Refusal::new(
        Reason::NoSuchAct,
        Rule::G2,
        msg!("original-mutation-call-unsupported", call),
        Joint::Semicolon.join([msg!("hint-use-disposal-process"), install]),
    )
}

/// `/package.Service/Method` of every call on the client port.
fn known_methods() -> &'static HashMap<String, Method> {
    static KNOWN: OnceLock<HashMap<String, Method>> = OnceLock::new();
    KNOWN.get_or_init(|| {
        let sends = |is_stream| if is_stream { Sends::Stream } else { Sends::Message };
        let mut known = HashMap::new();
        for service in client_service_descriptors() {
            for method in service.methods() {
                let client = sends(method.is_client_streaming());
                let node = sends(method.is_server_streaming());
                let path = format!("/{}/{}", service.full_name(), method.name());
                known.insert(path, Method { client, node, effect: Effect::of_method(&method) });
            }
        }
        known
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_call_that_no_release_had_counts_as_an_attempt_to_delete() {
        let removed = no_such_call_refusal(REMOVED[0]);
        let unknown = no_such_call_refusal("/strongroom.catalog.v1.CatalogService/DeleteItem");
        assert_eq!([removed.reason, unknown.reason], [Reason::InvalidArgument, Reason::NoSuchAct]);
        for refusal in [removed, unknown] {
            assert!(refusal.remedy.render_english().contains(&handshake::Release::OWN.to_string()), "{refusal:?}");
        }
    }

    /// RustFS #4293: there is no other path.
    #[test]
    fn the_calls_of_clients_are_known_and_those_of_peers_and_deleters_are_not() {
        for call in ["/strongroom.ingest.v1.IngestService/Seal", "/strongroom.cluster.v1.ClusterService/ShowStatus"] {
            assert_eq!(known_methods()[call].client, Sends::Message, "{call}");
        }
        assert_eq!(known_methods()["/strongroom.ingest.v1.IngestService/Upload"].client, Sends::Stream);
        for call in [
            "/strongroom.catalog.v1.CatalogService/DeleteItem",
            "/strongroom.peer.v1.MetaService/Propose",
            "/strongroom.cluster.v1.ClusterService/Format",
        ] {
            assert!(!known_methods().contains_key(call), "{call}");
        }
        assert!(known_methods().keys().all(|call| call.starts_with(OURS)));
    }
}
