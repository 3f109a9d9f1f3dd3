//! The services of the peer port. A caller is the node whose row names its certificate's key. Any other caller may only
//! join or introduce itself.

mod meta;

use std::sync::Arc;

use crate::remote_shards::ShardPort;
use axum::{
    Router,
    extract::{Request as HttpRequest, State},
    middleware::{self, Next},
    response::Response,
};
use strongroom_net::listen::{PeerIdentity, TlsConnection};
use strongroom_proto::{peer::meta_service_server::MetaServiceServer, status};
use strongroom_types::{NodeId, Reason, Refusal, msg};
use tokio::sync::watch;
use tonic::{Request, Status, service::Routes};
use tracing::Instrument;

use crate::{
    bodies,
    node::Node,
    refusals::{PeerFault, Refusals},
};

/// Calls that a node may make before it is known here. Each brings its own proof.
const BY_STRANGERS: [&str; 2] = ["/strongroom.peer.v1.MetaService/Join", "/strongroom.peer.v1.MetaService/Introduce"];

pub(crate) fn routes(node: &Arc<Node>, refusals: &Arc<Refusals>) -> Routes {
    let meta = meta::Meta { node: Arc::clone(node), refusals: Arc::clone(refusals) };
    let router: Router = Routes::new(MetaServiceServer::new(meta)).into_axum_router();
    Routes::from(router.layer(middleware::from_fn_with_state((Arc::clone(node), Arc::clone(refusals)), who_is_it)))
        .prepare()
}

/// Serves this node's disks on shard connections from other nodes.
#[derive(Clone)]
pub(crate) struct Shards {
    port: Arc<ShardPort>,
    node: Arc<Node>,
    refusals: Arc<Refusals>,
    stopped: watch::Receiver<bool>,
}

impl Shards {
    pub(crate) fn new(node: &Arc<Node>, refusals: &Arc<Refusals>, stopped: watch::Receiver<bool>) -> Self {
        let port = Arc::new(ShardPort::new(Arc::clone(&node.local) as _));
        Self { port, node: Arc::clone(node), refusals: Arc::clone(refusals), stopped }
    }

    /// Answers a connection for as long as its caller is a node of the cluster.
    pub(crate) async fn serve(mut self, connection: TlsConnection) {
        let identity = connection.identity().clone();
        let address = identity.address;
        let admits = || {
            let is_node = node_of(&self.node, &identity).is_some();
            if !is_node {
                self.refusals.peer(address.ip(), PeerFault::Stranger);
            }
            is_node
        };
        let stopped = async {
            let _ = self.stopped.wait_for(|stopped| *stopped).await;
        };
        if let Err(error) = self.port.serve(connection, admits, stopped).await {
            tracing::debug!(%address, %error, "a connection that carried shards broke");
        }
    }
}

/// The calling node, if it is a known one.
#[derive(Clone, Copy, Debug)]
struct CallingNode(NodeId);

async fn who_is_it(
    State((node, refusals)): State<(Arc<Node>, Arc<Refusals>)>,
    mut request: HttpRequest,
    next: Next,
) -> Response {
    let identity = request.extensions().get::<PeerIdentity>();
    let shown = identity.map(|identity| (identity.key, identity.address.ip()));
    let caller = identity.and_then(|identity| node_of(&node, identity));
    let held = shown.map(|(key, _)| node.joining.call(key));
    match caller {
        Some(caller) => {
            request.extensions_mut().insert(CallingNode(caller));
        }
        None if BY_STRANGERS.contains(&request.uri().path()) => {
            // The caller is not a registered node yet, so its message has stricter bounds.
            if let Some(held) = &held {
                request = request.map(|body| bodies::bounded(held, body));
            }
        }
        None => {
            if let Some((_, source)) = shown {
                refusals.peer(source, PeerFault::Stranger);
            }
            return stranger().into_http();
        }
    }
    let span = tracing::debug_span!("peer rpc", method = request.uri().path(), peer_id = caller.map(|caller| caller.0));
    next.run(request).instrument(span).await
}

/// The node that has this key, unless its certificate has expired: a connection may outlive its certificate.
fn node_of(node: &Node, identity: &PeerIdentity) -> Option<NodeId> {
    if identity.certificate_not_after < node.clock.for_certificates() {
        tracing::warn!(subject = identity.subject, ended = %identity.certificate_not_after, "a peer's certificate has ended");
        return None;
    }
    node.directory.by_key(&identity.key).or_else(|| known_by_rows(node, &identity.key))
}

/// A node that was registered a moment ago may call before this node's cache has seen its row.
fn known_by_rows(node: &Node, key: &strongroom_types::KeyHash) -> Option<NodeId> {
    let view = node.metastore.view();
    if let Err(error) = node.directory.refresh(&*view.rows()) {
        tracing::error!(%error, "rows of nodes could not be read");
    }
    node.directory.by_key(key)
}

fn stranger() -> Status {
    let refusal =
        Refusal::new(Reason::RoleNotAllowed, "", msg!("peer-key-unknown"), msg!("hint-two-people-admit-node"));
    tracing::warn!(error = %refusal, "peer turned away");
    status::from_refusal(&refusal)
}

fn caller<T>(request: &Request<T>) -> Result<NodeId, Status> {
    request.extensions().get::<CallingNode>().map(|caller| caller.0).ok_or_else(stranger)
}
