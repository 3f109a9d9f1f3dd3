//! The services of the peer port. A caller is the node whose row names its certificate's key. Any other caller may only
//! join or introduce itself. A storage node gets neither keys nor rows nor shards, and proposes nothing.

mod meta;

use std::sync::Arc;

use crate::remote_shards::ShardPort;
use axum::{
    Router,
    extract::{Request as HttpRequest, State},
    middleware::{self, Next},
    response::Response,
};
use strongroom_engine::Catalog;
use strongroom_machine::error::internal_refusal;
use strongroom_net::listen::{PeerIdentity, TlsConnection, caller_identity};
use strongroom_proto::{
    peer::{
        CheckInRequest, PingRequest, RenewCertificateRequest, meta_service_server::MetaServiceServer,
        steward_service_server::StewardServiceServer,
    },
    rpc::Call,
    status,
};
use strongroom_topology::NodeRow;
use strongroom_types::{Cite, NodeId, Reason, Refusal, msg};
use tokio::sync::watch;
use tonic::{Request, Status, service::Routes};
use tracing::Instrument;

use crate::{
    bodies,
    directory::Directory,
    member::Member,
    node::Node,
    refusals::{PeerFault, Refusals},
    runs::{RunCall, RunId},
    steward::Steward,
};

/// Calls that a node may make before it is known here. Each brings its own proof.
const BY_STRANGERS: [&str; 2] = ["/strongroom.peer.v1.MetaService/Join", "/strongroom.peer.v1.MetaService/Introduce"];

/// The further calls that a node without the catalogue may make.
const BY_STORAGE_NODES: [&str; 3] = [CheckInRequest::PATH, PingRequest::PATH, RenewCertificateRequest::PATH];

/// The services of a catalogue node.
pub(crate) fn catalogue_node_router(node: &Arc<Node>, refusals: &Arc<Refusals>) -> Router {
    let meta = meta::Meta { node: Arc::clone(node), refusals: Arc::clone(refusals) };
    let steward = StewardServiceServer::new(Steward { node: Arc::clone(node), refusals: Arc::clone(refusals) });
    Routes::new(MetaServiceServer::new(meta)).add_service(steward).into_axum_router()
}

/// Identifies the callers of the peer port.
#[derive(Clone)]
pub(crate) struct Gate {
    pub(crate) member: Arc<Member>,
    pub(crate) refusals: Arc<Refusals>,
    /// None on a storage node.
    pub(crate) replica: Option<Arc<dyn Catalog>>,
}

impl Gate {
    pub(crate) fn wrap_with_peer_authentication(&self, services: Router) -> Routes {
        Routes::from(services.layer(middleware::from_fn_with_state(self.clone(), authenticate_peer_call))).prepare()
    }

    /// The node that has this key, unless its certificate has expired: a connection may outlive its certificate.
    fn identify_node(&self, identity: &PeerIdentity) -> Option<NodeId> {
        if identity.certificate_not_after < self.member.clock.time_for_certificates() {
            tracing::warn!(subject = identity.subject, ended = %identity.certificate_not_after, "a peer's certificate has ended");
            return None;
        }
        self.look_up_with_directory_refresh(|directory| directory.find_by_key(&identity.key))
    }

    fn is_catalogue_node(&self, node: NodeId) -> bool {
        let is_it = |row: &NodeRow| row.id == node && row.kind.serves_catalogue();
        self.look_up_with_directory_refresh(|directory| directory.nodes().iter().position(is_it)).is_some()
    }

    /// A node whose row changed a moment ago may call before this node's cache has seen that.
    fn look_up_with_directory_refresh<T>(&self, find: impl Fn(&Directory) -> Option<T>) -> Option<T> {
        let directory = &self.member.directory;
        find(directory).or_else(|| {
            let rows = self.replica.as_ref()?.read_here();
            if let Err(error) = rows.and_then(|rows| directory.refresh(&*rows).map_err(internal_refusal)) {
                tracing::error!(%error, "rows of nodes could not be read");
            }
            find(directory)
        })
    }
}

/// Serves this node's disks on shard connections from other nodes.
#[derive(Clone)]
pub(crate) struct Shards {
    port: Arc<ShardPort>,
    gate: Gate,
    stopped: watch::Receiver<bool>,
}

impl Shards {
    pub(crate) fn new(port: ShardPort, gate: Gate, stopped: watch::Receiver<bool>) -> Self {
        Self { port: Arc::new(port), gate, stopped }
    }

    /// Answers a connection for as long as its caller is a catalogue node of the cluster.
    pub(crate) async fn serve(mut self, connection: TlsConnection) {
        let identity = connection.identity().clone();
        let address = identity.address;
        let admits = || {
            let caller = self.gate.identify_node(&identity);
            if caller.is_none() {
                self.gate.refusals.count_peer_refusal(address.ip(), PeerFault::Stranger);
            }
            caller.is_some_and(|caller| self.gate.is_catalogue_node(caller))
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

async fn authenticate_peer_call(State(gate): State<Gate>, mut request: HttpRequest, next: Next) -> Response {
    let identity = match caller_identity(request.extensions()) {
        Ok(identity) => identity,
        Err(refused) => return refused.into_http(),
    };
    let caller = gate.identify_node(&identity);
    let held = gate.member.joining.empty_claim_for_call(identity.key);
    let is_open = BY_STORAGE_NODES.iter().chain(&BY_STRANGERS).any(|path| *path == request.uri().path());
    match caller {
        Some(caller) if !is_open && !gate.is_catalogue_node(caller) => {
            // A node that has just been told to give up the catalogue passes this on, and its clients try another.
            let what = msg!("storage-node-serves-no-clients", node = caller);
            let refusal = Refusal::new(Reason::NoLeader, Cite::NONE, what, msg!("hint-call-catalogue-node"));
            return status::from_refusal(&refusal).into_http();
        }
        Some(caller) => {
            request.extensions_mut().insert(CallingNode(caller));
        }
        None if BY_STRANGERS.contains(&request.uri().path()) => {
            // The caller is not a registered node yet, so its message has stricter bounds.
            request = bodies::with_time_and_memory_limits(&held, request);
        }
        None => {
            gate.refusals.count_peer_refusal(identity.address.ip(), PeerFault::Stranger);
            return unknown_caller_status().into_http();
        }
    }
    let span = tracing::debug_span!("peer rpc", method = request.uri().path(), peer_id = caller.map(|caller| caller.0));
    next.run(request).instrument(span).await
}

fn unknown_caller_status() -> Status {
    let refusal =
        Refusal::new(Reason::RoleNotAllowed, Cite::NONE, msg!("peer-key-unknown"), msg!("hint-two-people-admit-node"));
    tracing::warn!(error = %refusal, "peer turned away");
    status::from_refusal(&refusal)
}

pub(crate) fn require_calling_node<T>(request: &Request<T>) -> Result<NodeId, Status> {
    request.extensions().get::<CallingNode>().map(|caller| caller.0).ok_or_else(unknown_caller_status)
}

/// Whether a call comes from a [second process](crate::runs) of its node. That is counted for the ledger.
pub(crate) fn is_from_second_process<T>(
    node: &Node,
    refusals: &Refusals,
    request: &Request<T>,
    run: RunId,
) -> Result<bool, Status> {
    let source = caller_identity(request.extensions())?.address.ip();
    let call = RunCall { node: require_calling_node(request)?, run, source };
    let is_second = node.runs.record_call(call, node.boottime_ms());
    if is_second {
        tracing::error!(peer_id = %call.node, %source, "a second process runs as that node, and is told to end");
        refusals.count_peer_refusal(source, PeerFault::SecondProcess);
    }
    Ok(is_second)
}
