//! Nodes on loopback, each with a runtime of its own so that it can be killed, and a small set of rules.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    future::Future,
    net::{SocketAddr, TcpListener},
    ops::Bound,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::Duration,
};

use bytes::Bytes;
use strongroom_proto::peer::{
    self,
    meta_service_server::{MetaService, MetaServiceServer},
};
use strongroom_types::{
    NodeId,
    rows::{RowError, Rows, TableId},
};
use tempfile::TempDir;
use tokio::{runtime::Runtime, time::Instant};
use tonic::{
    Request, Response, Status, Streaming,
    transport::{Channel, Endpoint, Server},
};

use crate::{
    Applier, ChannelError, EntryPosition, KEY_TABLE, Members, Metastore, MetastoreConfig, OpenError, PeerChannels,
    RaftTiming, SignedStateSummary, StateDigest, StateSigners,
};

pub(super) const DEADLINE: Duration = Duration::from_secs(30);
/// An append with a command that has this prefix takes three heartbeats, and is lost if the sender cancels it first.
pub(super) const SLOW: &str = "put slow ";
pub(super) const ROWS: TableId = TableId(1);
pub(super) const MEMBERS: TableId = TableId(2);

/// Rules for tests: `put K V`, `del K` and `key K V` return the previous value; `add` counts; `break` fails.
pub(super) struct Ledger;

impl Applier for Ledger {
    fn apply(&self, rows: &mut dyn Rows, _: EntryPosition, commands: &[Bytes]) -> Result<Vec<Vec<u8>>, RowError> {
        commands.iter().map(|command| apply_text_command(rows, command)).collect()
    }

    fn admit(&self, from: NodeId, command: &Bytes) -> Result<(), String> {
        if &command[..] == b"break" { Err(format!("{from} would break everything")) } else { Ok(()) }
    }

    fn check_readable(&self, command: &Bytes) -> Result<(), String> {
        if &command[..] == b"break" { Err("told to break".to_owned()) } else { Ok(()) }
    }

    fn members_changed(&self, rows: &mut dyn Rows, at: EntryPosition, members: &Members) -> Result<(), RowError> {
        rows.write(MEMBERS, &at.index.to_be_bytes(), format!("{:?}", members.voters).into_bytes());
        Ok(())
    }
}

/// The same rules in a release that does not know `put new V`.
struct OlderLedger;

impl Applier for OlderLedger {
    fn apply(&self, rows: &mut dyn Rows, at: EntryPosition, commands: &[Bytes]) -> Result<Vec<Vec<u8>>, RowError> {
        Ledger.apply(rows, at, commands)
    }

    fn check_readable(&self, command: &Bytes) -> Result<(), String> {
        if command.starts_with(b"put new ") { Err("not known yet".to_owned()) } else { Ok(()) }
    }

    fn members_changed(&self, rows: &mut dyn Rows, at: EntryPosition, members: &Members) -> Result<(), RowError> {
        Ledger.members_changed(rows, at, members)
    }
}

fn apply_text_command(rows: &mut dyn Rows, command: &[u8]) -> Result<Vec<u8>, RowError> {
    let text = String::from_utf8_lossy(command);
    let words = text.split(' ').collect::<Vec<_>>();
    let (table, key, new) = match words.as_slice() {
        ["put", key, value] => (ROWS, *key, Some((*value).to_owned())),
        ["key", key, value] => (KEY_TABLE, *key, Some((*value).to_owned())),
        ["del", key] => (ROWS, *key, None),
        ["delkey", key] => (KEY_TABLE, *key, None),
        ["add"] => {
            let count = rows.read(ROWS, b"count")?.map_or(0, |count| parse_number(&count)) + 1;
            rows.write(ROWS, b"count", count.to_string().into_bytes());
            return Ok(count.to_string().into_bytes());
        }
        _ => return Err(RowError::Store("told to break".to_owned())),
    };
    let old = rows.read(table, key.as_bytes())?.unwrap_or_else(|| b"-".to_vec());
    match new {
        Some(value) => rows.write(table, key.as_bytes(), value.into_bytes()),
        None => rows.remove(table, key.as_bytes()),
    }
    Ok(old)
}

pub(super) fn parse_number(bytes: &[u8]) -> u64 {
    String::from_utf8_lossy(bytes).parse().unwrap()
}

/// Signers for tests: a signature is plain text naming the node and the state, and the voters come from the rows.
pub(super) struct Signers(pub(super) NodeId);

impl Signers {
    /// The voters after the last entry that changed them.
    fn voters_in(rows: &dyn Rows) -> Vec<NodeId> {
        let found = rows.scan(MEMBERS, &[], Bound::Unbounded, usize::MAX).unwrap();
        let text = found.last().map(|(_, names)| String::from_utf8(names.clone()).unwrap()).unwrap_or_default();
        let numbers = text.split(|letter: char| !letter.is_ascii_digit()).filter_map(|number| number.parse().ok());
        numbers.map(NodeId).collect()
    }

    pub(super) fn fake_signature(node: NodeId, state: &SignedStateSummary) -> Vec<u8> {
        format!("{node} {} {:?};", state.index, state.digest).into_bytes()
    }

    /// How many of `nodes` signed.
    fn count_signers(nodes: &[NodeId], state: &SignedStateSummary, proof: &[u8]) -> usize {
        let has_signed = |node: &&NodeId| {
            let signature = Self::fake_signature(**node, state);
            proof.windows(signature.len()).any(|part| part == signature)
        };
        nodes.iter().filter(has_signed).count()
    }
}

impl StateSigners for Signers {
    fn voters(&self, rows: &dyn Rows) -> Result<(Vec<NodeId>, usize), String> {
        let voters = Self::voters_in(rows);
        let majority = voters.len() / 2 + 1;
        Ok((voters, majority))
    }

    fn sign(&self, state: &SignedStateSummary) -> Option<Vec<u8>> {
        Some(Self::fake_signature(self.0, state))
    }

    fn proof(
        &self,
        rows: &dyn Rows,
        state: &SignedStateSummary,
        signatures: &[Vec<u8>],
    ) -> Result<Option<Vec<u8>>, String> {
        let proof = signatures.concat();
        let voters = Self::voters_in(rows);
        Ok((Self::count_signers(&voters, state, &proof) > voters.len() / 2).then_some(proof))
    }

    /// A node without rows trusts any of nodes 1 to 3.
    fn check(&self, rows: &dyn Rows, state: &SignedStateSummary, proof: &[u8]) -> Result<(), String> {
        let voters = Self::voters_in(rows);
        let signed = if voters.is_empty() { [1, 2, 3].map(NodeId).to_vec() } else { voters.clone() };
        let signed = Self::count_signers(&signed, state, proof);
        if signed > voters.len() / 2 { Ok(()) } else { Err(format!("too few of {voters:?}")) }
    }

    fn continues(&self, rows: &dyn Rows, _: Option<(u64, [u8; 32])>, next: &dyn Rows) -> Result<(), String> {
        let first = |rows: &dyn Rows| rows.read(ROWS, b"first").unwrap();
        if first(rows).is_none_or(|own| first(next) == Some(own)) { Ok(()) } else { Err("another first".to_owned()) }
    }
}

/// Network partitions: pairs of nodes that cannot reach each other.
#[derive(Clone, Default)]
pub(super) struct Cuts(Arc<Mutex<BTreeSet<(NodeId, NodeId)>>>);

impl Cuts {
    pub(super) fn isolate(&self, node: NodeId, others: &[NodeId]) {
        let mut cuts = self.0.lock().unwrap();
        others.iter().for_each(|other| {
            cuts.extend([(node, *other), (*other, node)]);
        });
    }

    pub(super) fn heal(&self) {
        self.0.lock().unwrap().clear();
    }

    fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.0.lock().unwrap().contains(&(from, to))
    }
}

struct Loopback {
    node: NodeId,
    cuts: Cuts,
    channels: Mutex<HashMap<String, Channel>>,
}

impl PeerChannels for Loopback {
    fn channel(&self, node: NodeId, address: &str) -> Result<Channel, ChannelError> {
        let fail = |detail: String| ChannelError { node, address: address.to_owned(), detail };
        if self.cuts.is_cut(self.node, node) {
            return Err(fail("the network is cut".to_owned()));
        }
        let endpoint = Endpoint::from_shared(format!("http://{address}"))
            .and_then(|endpoint| endpoint.user_agent(self.node.to_string()))
            .map_err(|error| fail(error.to_string()))?;
        let mut channels = self.channels.lock().unwrap();
        Ok(channels.entry(address.to_owned()).or_insert_with(|| endpoint.connect_lazy()).clone())
    }
}

/// The calling node, as [`Loopback`] writes it. In a real cluster, the certificate says it.
fn calling_node<T>(request: &Request<T>) -> NodeId {
    let agent = request.metadata().get("user-agent").unwrap().to_str().unwrap();
    agent.split(' ').next().unwrap().parse().unwrap()
}

struct Service(Metastore);

#[tonic::async_trait]
impl MetaService for Service {
    async fn append(&self, request: Request<peer::AppendRequest>) -> Result<Response<peer::AppendResponse>, Status> {
        if request.get_ref().request_cbor.windows(SLOW.len()).take(4096).any(|part| part == SLOW.as_bytes()) {
            tokio::time::sleep(Duration::from_millis(300)).await;
        }
        Ok(Response::new(self.0.handle_append(calling_node(&request), request.into_inner()).await?))
    }

    async fn vote(&self, request: Request<peer::VoteRequest>) -> Result<Response<peer::VoteResponse>, Status> {
        Ok(Response::new(self.0.handle_vote(calling_node(&request), request.into_inner()).await?))
    }

    async fn install_snapshot(
        &self,
        request: Request<Streaming<peer::InstallSnapshotRequest>>,
    ) -> Result<Response<peer::InstallSnapshotResponse>, Status> {
        Ok(Response::new(self.0.handle_install_snapshot(calling_node(&request), request.into_inner()).await?))
    }

    async fn propose(&self, request: Request<peer::ProposeRequest>) -> Result<Response<peer::ProposeResponse>, Status> {
        Ok(Response::new(self.0.handle_propose(calling_node(&request), request.into_inner()).await?))
    }

    async fn read_index(
        &self,
        request: Request<peer::ReadIndexRequest>,
    ) -> Result<Response<peer::ReadIndexResponse>, Status> {
        Ok(Response::new(self.0.handle_read_index(request.into_inner()).await?))
    }

    async fn new_item_key(
        &self,
        _: Request<peer::NewItemKeyRequest>,
    ) -> Result<Response<peer::NewItemKeyResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn unwrap_upload_key(
        &self,
        _: Request<peer::UnwrapUploadKeyRequest>,
    ) -> Result<Response<peer::UnwrapUploadKeyResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn unwrap_session_key(
        &self,
        _: Request<peer::UnwrapSessionKeyRequest>,
    ) -> Result<Response<peer::UnwrapSessionKeyResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn cosign(&self, _: Request<peer::CosignRequest>) -> Result<Response<peer::CosignResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn sign_state(
        &self,
        request: Request<peer::SignStateRequest>,
    ) -> Result<Response<peer::SignStateResponse>, Status> {
        Ok(Response::new(self.0.handle_sign_state(request.into_inner()).await?))
    }

    async fn ping(&self, _: Request<peer::PingRequest>) -> Result<Response<peer::PingResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn join(&self, _: Request<peer::JoinRequest>) -> Result<Response<peer::JoinResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn introduce(&self, _: Request<peer::IntroduceRequest>) -> Result<Response<peer::IntroduceResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn fetch_key(&self, _: Request<peer::FetchKeyRequest>) -> Result<Response<peer::FetchKeyResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn confirm_key_step(
        &self,
        _: Request<peer::ConfirmKeyStepRequest>,
    ) -> Result<Response<peer::ConfirmKeyStepResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }

    async fn renew_certificate(
        &self,
        _: Request<peer::RenewCertificateRequest>,
    ) -> Result<Response<peer::RenewCertificateResponse>, Status> {
        Err(Status::unimplemented("not here"))
    }
}

/// A node that runs.
pub(super) struct Node {
    pub(super) store: Metastore,
    pub(super) fatal: Arc<Mutex<Vec<String>>>,
    runtime: Runtime,
}

impl Node {
    /// Stops the node like a killed process: no shutdown, no flush, and all its tasks are dropped.
    pub(super) async fn kill(self) {
        let Self { store, runtime, .. } = self;
        tokio::task::spawn_blocking(move || {
            runtime.shutdown_timeout(DEADLINE);
            drop(store);
        })
        .await
        .unwrap();
    }
}

/// Folders, addresses and the nodes that run.
pub(super) struct Cluster {
    pub(super) cuts: Cuts,
    pub(super) nodes: BTreeMap<NodeId, Node>,
    /// The node that starts with the rules of an older release.
    pub(super) older: Option<NodeId>,
    addresses: BTreeMap<NodeId, SocketAddr>,
    dir: TempDir,
    change: fn(&mut MetastoreConfig),
}

impl Cluster {
    pub(super) fn new(change: fn(&mut MetastoreConfig)) -> Self {
        Self {
            cuts: Cuts::default(),
            nodes: BTreeMap::new(),
            older: None,
            addresses: BTreeMap::new(),
            dir: tempfile::tempdir().unwrap(),
            change,
        }
    }

    /// `count` voters that have a leader.
    pub(super) async fn start_with_voters(count: u64, change: fn(&mut MetastoreConfig)) -> Self {
        let mut cluster = Self::new(change);
        for node in 1..=count {
            cluster.start_node(NodeId(node)).await.unwrap();
        }
        let voters = cluster.addresses.iter().map(|(node, address)| (*node, address.to_string())).collect();
        cluster.store(NodeId(1)).initialize_cluster(voters).await.unwrap();
        cluster.wait_for_leader().await;
        cluster
    }

    pub(super) fn node_folder(&self, node: NodeId) -> PathBuf {
        self.dir.path().join(node.to_string())
    }

    pub(super) fn guard_file_path(&self, node: NodeId) -> PathBuf {
        self.dir.path().join("keys").join(format!("{node}.guard"))
    }

    pub(super) fn address(&self, node: NodeId) -> String {
        self.addresses[&node].to_string()
    }

    pub(super) fn store(&self, node: NodeId) -> &Metastore {
        &self.nodes[&node].store
    }

    pub(super) async fn start_node(&mut self, node: NodeId) -> Result<(), OpenError> {
        let wanted = self.addresses.get(&node).copied().unwrap_or_else(|| "127.0.0.1:0".parse().unwrap());
        let listener = TcpListener::bind(wanted).unwrap();
        self.addresses.insert(node, listener.local_addr().unwrap());
        let fatal = Arc::new(Mutex::new(Vec::new()));
        let mut config = fast_timing_config(&self.node_folder(node), node, &self.guard_file_path(node));
        let seen = Arc::clone(&fatal);
        config.on_fatal = Arc::new(move |reason| seen.lock().unwrap().push(reason.to_owned()));
        (self.change)(&mut config);
        let channels = Loopback { node, cuts: self.cuts.clone(), channels: Mutex::default() };
        let rules: Arc<dyn Applier> = if self.older == Some(node) { Arc::new(OlderLedger) } else { Arc::new(Ledger) };
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
        let opened = runtime
            .spawn(async move {
                let store = Metastore::open(config, rules, Arc::new(Signers(node)), Arc::new(channels)).await?;
                serve_meta_service(listener, store.clone());
                Ok(store)
            })
            .await
            .unwrap();
        match opened {
            Ok(store) => {
                self.nodes.insert(node, Node { store, fatal, runtime });
                Ok(())
            }
            Err(error) => {
                runtime.shutdown_background();
                Err(error)
            }
        }
    }

    pub(super) async fn kill_node(&mut self, node: NodeId) {
        self.nodes.remove(&node).unwrap().kill().await;
    }

    pub(super) async fn kill_all_nodes(self) {
        for node in self.nodes.into_values() {
            node.kill().await;
        }
    }

    /// A running node that leads and is confirmed by a majority.
    pub(super) async fn wait_for_leader(&self) -> NodeId {
        let deadline = Instant::now() + DEADLINE;
        while Instant::now() < deadline {
            for (node, running) in &self.nodes {
                let metrics = running.store.metrics();
                if metrics.leader == Some(*node) && running.store.read_index().await.is_ok() {
                    return *node;
                }
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        panic!("no leader within {DEADLINE:?}");
    }

    /// Waits until all running nodes have applied the same last entry, and compares their digests and rows.
    pub(super) async fn wait_and_assert_replicas_agree(&self) -> (u64, StateDigest) {
        let digests = || self.nodes.values().map(|node| node.store.state_digest()).collect::<Vec<_>>();
        wait_until("all nodes stand at the same entry", || {
            let digests = digests();
            let last = self.nodes.values().map(|node| node.store.metrics().last_log_index).max();
            digests.iter().all(|(index, _)| *index == digests[0].0) && Some(digests[0].0) == last
        })
        .await;
        let all = digests();
        assert!(all.iter().all(|digest| *digest == all[0]), "the digests differ: {all:?}");
        let rows = self.nodes.values().map(|node| all_rows(&node.store)).collect::<Vec<_>>();
        assert!(rows.iter().all(|other| *other == rows[0]), "the rows differ");
        for node in self.nodes.values() {
            assert_eq!(node.store.recompute_digest().await.unwrap(), all[0]);
            assert_eq!(node.store.digest_at(all[0].0), Some(all[0].1));
        }
        all[0]
    }
}

fn serve_meta_service(listener: TcpListener, store: Metastore) {
    listener.set_nonblocking(true).unwrap();
    let listener = tokio::net::TcpListener::from_std(listener).unwrap();
    let service = MetaServiceServer::new(Service(store));
    let incoming = tokio_stream::wrappers::TcpListenerStream::new(listener);
    tokio::spawn(Server::builder().add_service(service).serve_with_incoming(incoming));
}

pub(super) fn fast_timing_config(folder: &Path, node: NodeId, guard: &Path) -> MetastoreConfig {
    let mut config = MetastoreConfig::new(folder, node, guard);
    config.timing = RaftTiming {
        heartbeat: Duration::from_millis(100),
        election_min: Duration::from_millis(500),
        election_max: Duration::from_millis(900),
    };
    config
}

pub(super) fn all_rows(store: &Metastore) -> BTreeMap<(u8, Vec<u8>), Vec<u8>> {
    let view = store.local_view();
    let rows = view.rows();
    [ROWS, MEMBERS, KEY_TABLE]
        .into_iter()
        .flat_map(|table| {
            let found = rows.scan(table, &[], Bound::Unbounded, usize::MAX).unwrap();
            found.into_iter().map(move |(key, value)| ((table.0, key), value))
        })
        .collect()
}

pub(super) fn read_row_text(store: &Metastore, key: &str) -> Option<String> {
    let value = store.local_view().rows().read(ROWS, key.as_bytes()).unwrap();
    value.map(|value| String::from_utf8(value).unwrap())
}

/// Waits for a condition, with a deadline.
pub(super) async fn wait_until(what: &str, condition: impl Fn() -> bool) {
    let deadline = Instant::now() + DEADLINE;
    while !condition() {
        assert!(Instant::now() < deadline, "not within {DEADLINE:?}: {what}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Gives a future a deadline.
pub(super) async fn await_or_panic_on_timeout<T>(what: &str, future: impl Future<Output = T>) -> T {
    tokio::time::timeout(DEADLINE, future).await.unwrap_or_else(|_| panic!("not within {DEADLINE:?}: {what}"))
}
