//! Runs a node from its configuration until it is told to stop.
//!
//! Everything is opened and checked before any call is answered; a wrong key, marker or guard stops the start. Every
//! start takes the same idempotent steps. At shutdown the node stops accepting calls, drains those in progress for a
//! bounded time, and closes its metadata and disks.

use std::{future::Future, net::SocketAddr, path::Path, sync::Arc, time::Duration};

use anyhow::{Context, bail, ensure};
use futures::{
    StreamExt,
    future::{BoxFuture, LocalBoxFuture},
};
use strongroom_custody::organisation::restore::RestoreOrder;
use strongroom_engine::{Catalog, Engine, Shards};
use strongroom_i18n::text_file;
use strongroom_ledger::{CosignerKey, KeyName, LogKey, Policy, VerifierKey};
use strongroom_machine::{Genesis, policies, rules};
use strongroom_metastore::{
    FormatError, Metastore, MetastoreConfig,
    catalog::{MachineApplier, RaftCatalog, VoterSecrets},
    signers::ClusterSigners,
};
use strongroom_net::{
    channel::Channels,
    listen::{self, AcceptLimits, incoming},
    pki,
    tls::{self, CertificateFiles, RegisteredKeys, TlsTime, TrustedAuthority},
    tuning::NetTuning,
};
use strongroom_shardstore::{ExpectedMarker, LocalShards, StoreSettings, space};
use strongroom_topology::{NodeRow, Registration};
use strongroom_types::{DiskId, Timing, ToMessage, msg, rows::Rows};
use tokio::{net::TcpListener, sync::watch};
use tokio_util::task::TaskTracker;
use tonic::service::Routes;

use crate::{
    agreed_clock::{AgreedClock, ForCertificates},
    budget::{self, Budget},
    clock,
    config::{Config, VoterKeyPaths},
    directory::{Directory, RaftChannels, row_of},
    draw_shares::DrawShares,
    edge::Edge,
    handlers,
    heartbeats::Heartbeats,
    jobs::{self, IncomingMoves, Jobs},
    key_files,
    keys::{ClockKey, read_secret},
    lines::Lines,
    measured::MeasuredShards,
    metadata_space::{Door, MetadataSpace, VotersSpace},
    metrics,
    node::{History, Node, Settled},
    offline, peer,
    progress::Progress,
    refusals::{self, Refusals},
    renewal::Renewing,
    samples::Samples,
};

/// The timeout for draining client streams at shutdown.
const DRAIN: Duration = Duration::from_secs(10);
/// The timeout for recording queued refusals at shutdown.
const RECORD_DRAIN: Duration = Duration::from_secs(3);
/// The timeout for draining peers' calls at shutdown.
const PEER_DRAIN: Duration = Duration::from_secs(2);

/// Sockets that are bound already, so that a port may be chosen by the system.
pub struct Listeners {
    pub client: TcpListener,
    pub peer: TcpListener,
    /// For Prometheus.
    pub metrics: Option<TcpListener>,
    /// For monitors of the ledger.
    pub tiles: Option<TcpListener>,
}

impl Listeners {
    /// Binds the configured addresses.
    pub async fn bind(config: &Config) -> anyhow::Result<Self> {
        let metrics = match config.listen.metrics {
            Some(address) => Some(bind(address).await?),
            None => None,
        };
        let tiles = match config.listen.tiles {
            Some(address) => Some(bind(address).await?),
            None => None,
        };
        Ok(Self { client: bind(config.listen.client).await?, peer: bind(config.listen.peer).await?, metrics, tiles })
    }
}

async fn bind(address: SocketAddr) -> anyhow::Result<TcpListener> {
    TcpListener::bind(address).await.with_context(|| format!("could not listen on {address}"))
}

/// Runs a node until `shutdown` is ready.
pub async fn run(config: Config, shutdown: impl Future<Output = ()> + Send) -> anyhow::Result<()> {
    let listeners = Listeners::bind(&config).await?;
    run_on(config, listeners, shutdown).await
}

/// Like [`run`], on sockets that are already bound.
pub async fn run_on(
    config: Config,
    listeners: Listeners,
    shutdown: impl Future<Output = ()> + Send,
) -> anyhow::Result<()> {
    compiled_here(config, listeners, Box::pin(shutdown)).await
}

/// An `async fn` is compiled into whichever crate awaits it. Behind this box the node is compiled once, and not again
/// into the binary and into each test.
#[inline(never)]
fn compiled_here(
    config: Config,
    listeners: Listeners,
    shutdown: BoxFuture<'_, ()>,
) -> LocalBoxFuture<'_, anyhow::Result<()>> {
    Box::pin(run_until(config, listeners, shutdown))
}

async fn run_until(config: Config, listeners: Listeners, shutdown: BoxFuture<'_, ()>) -> anyhow::Result<()> {
    let (stop, stopped) = watch::channel(false);
    let on_fatal: strongroom_metastore::FatalHook = Arc::new(strongroom_metastore::abort_process);
    let metrics_handle = metrics::install();
    let (refusals, waiting) = Refusals::new();
    let opened = Box::pin(open(&config)).await?;
    let Opened { node, disks, client_ca, peer_ca, time } = opened;

    let jobs = Jobs::new(stopped.clone(), on_fatal);
    let recorder = refusals::record(node.catalog(), node.id, Arc::clone(&refusals), waiting, stopped.clone());
    let mut recorder = tokio::spawn(recorder);
    let (health, health_service) = tonic_health::server::health_reporter();
    health.set_service_status("", tonic_health::ServingStatus::NotServing).await;
    if let Some(listener) = listeners.tiles {
        tracing::info!("tiles are served at http://{}", listener.local_addr()?);
        jobs.spawn("tiles", crate::tiles::serve(listener, Arc::clone(&node)));
    }
    if let (Some(listener), Some(handle)) = (listeners.metrics, metrics_handle) {
        jobs.once("metrics", metrics::serve(listener, handle, Arc::clone(&node.ready), stopped.clone()));
    }

    let budget = Budget::new(config.memory_budget_bytes, config.upload_window_bytes);
    let edge = Edge::new(Arc::clone(&node), Arc::clone(&refusals), budget);
    let [server_files, peer_files] = node.certificates.clone();
    let streams = Arc::clone(&edge.streams);
    // The client port stops first, while jobs and the peer port can still finish the work in progress.
    let (stop_clients, clients_stopped) = watch::channel(false);
    let (stop_peers, peers_stopped) = watch::channel(false);
    let client_port = Port {
        listener: listeners.client,
        tls: tls::server(server_files, &client_ca, time.clone())?,
        limits: AcceptLimits::default(),
        tuning: NetTuning::CLIENTS.for_path(config.upload_window_bytes),
        routes: handlers::routes(edge, health_service)?,
        shards: None,
        refusals: Arc::clone(&refusals),
    };
    let peer_port = Port {
        listener: listeners.peer,
        tls: tls::peer_server(peer_files, &peer_ca, time)?,
        limits: AcceptLimits::of_peers(),
        tuning: NetTuning::LAN,
        routes: peer::routes(&node, &refusals),
        shards: Some(peer::Shards::new(&node, &refusals, peers_stopped.clone())),
        refusals,
    };
    let mut clients = tokio::spawn(client_port.serve(clients_stopped));
    let mut peers = tokio::spawn(peer_port.serve(peers_stopped));
    jobs::start(&node, &config, &jobs, health.clone());
    tracing::info!(node_id = %node.id, client = %config.listen.client, peer = %config.listen.peer, "node runs");

    let ended = tokio::select! {
        () = shutdown => Ok(()),
        ended = &mut clients => Err(anyhow::anyhow!("the client port is no longer served: {ended:?}")),
        ended = &mut peers => Err(anyhow::anyhow!("the peer port is no longer served: {ended:?}")),
    };
    tracing::info!(node_id = %node.id, "node stops");
    health.set_service_status("", tonic_health::ServingStatus::NotServing).await;
    stop_clients.send_replace(true);
    streams.stop();
    if ended.is_ok() && tokio::time::timeout(DRAIN, &mut clients).await.is_err() {
        tracing::warn!("streams were still open when the time to finish them was over");
    }
    stop.send_replace(true);
    if tokio::time::timeout(RECORD_DRAIN, &mut recorder).await.is_err() {
        recorder.abort();
        tracing::error!("refusals were not recorded before the node stopped");
    }
    stop_peers.send_replace(true);
    if ended.is_ok() && tokio::time::timeout(PEER_DRAIN, &mut peers).await.is_err() {
        tracing::debug!("peers were still calling");
    }
    node.metastore.shutdown().await;
    disks.shutdown().await;
    ended
}

/// A listener and its services.
struct Port {
    listener: TcpListener,
    tls: Arc<rustls::ServerConfig>,
    limits: AcceptLimits,
    tuning: NetTuning,
    routes: Routes,
    /// Serves shard connections; `None` on the client port.
    shards: Option<peer::Shards>,
    refusals: Arc<Refusals>,
}

impl Port {
    async fn serve(self, mut stop: watch::Receiver<bool>) -> Result<(), tonic::transport::Error> {
        let refusals = self.refusals;
        let connections = incoming(self.listener, self.tls, self.limits, move |refused| refusals.handshake(&refused));
        let carrying = TaskTracker::new();
        let tasks = carrying.clone();
        let with_calls = connections.filter_map(move |connection| {
            let calls = match (connection, &self.shards) {
                (Ok(connection), Some(shards)) if connection.carries_shards() => {
                    tasks.spawn(shards.clone().serve(connection));
                    None
                }
                (connection, _) => Some(connection),
            };
            std::future::ready(calls)
        });
        let stopped = async move {
            let _ = stop.wait_for(|stop| *stop).await;
        };
        let served = listen::serve(self.routes, &self.tuning, with_calls.boxed(), Box::pin(stopped)).await;
        // Shard calls in progress are drained like gRPC calls.
        carrying.close();
        carrying.wait().await;
        served
    }
}

/// A node that is opened but does not serve yet.
struct Opened {
    node: Arc<Node>,
    disks: Arc<LocalShards>,
    client_ca: TrustedAuthority,
    peer_ca: TrustedAuthority,
    time: TlsTime,
}

/// Only a trial cluster can shorten its timers.
fn timing(is_trial: bool, speed: Option<std::ffi::OsString>) -> anyhow::Result<Timing> {
    if !is_trial && speed.is_some() {
        tracing::warn!(variable = Timing::VARIABLE, "ignored: this is no trial cluster");
        return Ok(Timing::PRODUCTION);
    }
    Ok(Timing::of_trial(speed)?)
}

async fn open(config: &Config) -> anyhow::Result<Opened> {
    // Check before anything is written: the old release must find its data unchanged.
    ensure!(
        !offline::migration::is_due(config),
        FormatError::Version1 { path: config.meta_dir.clone() }.to_message().into_error()
    );
    let mut system = clock::system().context("could not read this machine's clocks")?;
    let clock = AgreedClock::new(system.clock);
    system.clock = Arc::clone(&clock) as _;
    let time = TlsTime::of(Arc::new(ForCertificates(Arc::clone(&clock))));
    let genesis = read_genesis(&config.genesis)?;
    let registration = config.registration.as_deref().map(read_registration).transpose()?;
    let own = own_row(config, &genesis, registration.as_ref())?;
    let server_files = CertificateFiles::open(&config.tls.server_certificate, &config.tls.server_key)?;
    let peer_files = CertificateFiles::open(&config.tls.peer_certificate, &config.tls.peer_key)?;
    ensure!(
        peer_files.facts().key_hash == own.peer_key,
        "{} has another key than the one that {} is registered with",
        config.tls.peer_certificate.display(),
        own.id
    );
    let client_ca = TrustedAuthority::from_file(&config.tls.client_ca)?;
    let renewing = open_renewing(config)?;
    let peers_pem = text_file::read_pem(&config.tls.peer_ca).context("could not read the authority of nodes")?;
    let keys = pki::keys_of_authorities;
    let fingerprint = genesis.trusted(keys(&renewing.clients_pem)?, keys(&peers_pem)?).fingerprint();
    let peer_ca = TrustedAuthority::from_file(&config.tls.peer_ca)?;
    let clock_key = open_clock_key(config, &own)?;
    let secrets = open_secrets(config, &genesis, &own)?.map(Arc::new);
    let signers =
        ClusterSigners::new(&genesis, secrets.clone()).context("could not read the policy in the genesis file")?;

    let disks = open_disks(config, &genesis, &own).await?;
    pin_voters(&disks, &genesis)?;
    let local = Arc::new(MeasuredShards::new(Arc::clone(&disks)));
    let directory = Arc::new(Directory::new(&genesis, new_machines(config, &genesis)?));
    let known = Arc::clone(&directory);
    let registered: RegisteredKeys = Arc::new(move |name, key| known.is_key_of(name, key));
    let tls = tls::peer_client(Arc::clone(&peer_files), &peer_ca, time.clone(), registered)?;
    let channels = |tls| Channels::new(tls, NetTuning::LAN).with_moved(config.peer_addresses.clone());
    // Raft gives a peer a quarter of a second to answer, so its messages do not queue behind shards: they have their
    // own connections.
    let raft_channels = Arc::new(RaftChannels(channels(Arc::clone(&tls))));
    let channels = channels(tls);
    let room = MetadataSpace::open(&config.meta_dir)?;
    let metastore = open_metastore(config, signers, Arc::clone(&raft_channels)).await?;
    if let Some(secrets) = &secrets {
        check_log_key(config, &genesis, &*metastore.view().rows(), secrets.log.verifier())?;
    }
    let was_told_of_restore = config.restore_order.exists();
    let is_empty = !metastore.is_initialized().await.context("could not ask whether there is metadata")?;
    let catalog = RaftCatalog::new(config.node, Arc::clone(&metastore), system.clone(), secrets, raft_channels);
    let shards = Arc::new(Shards::default());
    shards.set(config.node, Arc::clone(&local) as Arc<dyn strongroom_shardstore::ShardStore>);
    let voters_room = VotersSpace::default();
    let door = Door { catalog: Arc::clone(&catalog) as Arc<dyn Catalog>, room: voters_room.clone() };
    let engine = Engine::new(config.node, Arc::new(door), Arc::clone(&shards), system.clone(), Arc::default());
    rules::refuse_unknown(&*metastore.view().rows())?;
    let node = Arc::new(Node {
        id: config.node,
        registration: to_tell(config, &genesis, registration, local.stat().iter().map(|stat| stat.disk).collect()),
        begins_anew: was_told_of_restore && is_empty,
        timing: timing(genesis.create.cluster.trial, std::env::var_os(Timing::VARIABLE))?,
        genesis,
        system,
        clock,
        metastore,
        catalog,
        engine,
        shards,
        local,
        channels,
        certificates: [server_files, peer_files],
        renewing,
        peers_pem: String::from_utf8_lossy(&peers_pem).into_owned(),
        fingerprint,
        directory,
        beats: Heartbeats::default(),
        lines: Lines::default(),
        progress: Progress::default(),
        samples: Samples::at(config.meta_dir.with_file_name("samples")),
        clock_key,
        history: History::default(),
        returning: std::sync::OnceLock::new(),
        settled: Settled::default(),
        proving: crate::jobs::ProofTurns::default(),
        draw_shares: DrawShares::open(&config.draws_dir)?,
        room,
        voters_room,
        joining: Budget::new(budget::LEAST_BYTES, 0),
        arrivals: IncomingMoves::default(),
        ready: Arc::default(),
        key_place: watch::Sender::new(""),
        is_volume_encrypted: strongroom_host::volume::is_encrypted(&config.meta_dir),
    });
    node.directory.refresh(&*node.metastore.view().rows()).context("could not read the rows of nodes")?;
    node.connect_shards();
    node.follow_clocks();
    Ok(Opened { node, disks, client_ca, peer_ca, time })
}

pub(crate) fn read_genesis(path: &Path) -> anyhow::Result<Genesis> {
    let bytes =
        text_file::read_bytes(path).with_context(|| msg!("path-unreadable", path = path.display()).into_error())?;
    Genesis::from_bytes(&bytes)
        .map_err(|error| anyhow::anyhow!(msg!("file-unusable-with-error", path = path.display(), error).into_error()))
}

pub(crate) fn read_registration(path: &Path) -> anyhow::Result<Registration> {
    let bytes =
        text_file::read_bytes(path).with_context(|| msg!("path-unreadable", path = path.display()).into_error())?;
    minicbor::decode(&bytes)
        .map_err(|error| anyhow::anyhow!("could not use {}: it is no registration: {error}", path.display()))
}

/// The registration that this node sends at each start, with its current peer address and disks.
fn to_tell(
    config: &Config,
    genesis: &Genesis,
    registration: Option<Registration>,
    mut disks: Vec<DiskId>,
) -> Option<Registration> {
    let own = registration.or_else(|| genesis.nodes.iter().find(|node| node.id == config.node).cloned())?;
    let address = config.peer_addresses.get(&config.node);
    disks.sort_unstable();
    Some(Registration { peer_address: address.cloned().unwrap_or(own.peer_address), disks, ..own })
}

/// This node's row, from the registration that it joins with or else from the genesis file.
pub(crate) fn own_row(
    config: &Config,
    genesis: &Genesis,
    registration: Option<&Registration>,
) -> anyhow::Result<NodeRow> {
    let own = registration.or_else(|| genesis.nodes.iter().find(|node| node.id == config.node));
    let Some(own) = own else {
        bail!("{} is not in the genesis file, and the configuration names no registration to join with", config.node)
    };
    ensure!(own.id == config.node, "the registration is that of {}, not of {}", own.id, config.node);
    Ok(row_of(own, genesis.voters.contains(&config.node)))
}

pub(crate) fn open_clock_key(config: &Config, own: &NodeRow) -> anyhow::Result<ClockKey> {
    let path = &config.keys.clock;
    let key = ClockKey::from_seed(&*read_secret(path)?)
        .with_context(|| format!("could not make a key of {}", path.display()))?;
    let vkey: VerifierKey = own.clock_vkey.parse().context("could not read the clock key that is registered")?;
    ensure!(key.is_of(&vkey), "{} is not the clock key that {} is registered with", path.display(), own.id);
    Ok(key)
}

/// Every node has a cosigner key. A voter has the other keys too, and so has a node that is to replace a voter. Until
/// it votes, that node keeps them ready and does not use them for footage.
pub(crate) fn open_secrets(config: &Config, genesis: &Genesis, own: &NodeRow) -> anyhow::Result<Option<VoterSecrets>> {
    let registered: VerifierKey =
        own.cosigner_vkey.parse().context("could not read the cosigner key that is registered")?;
    let cosigner = CosignerKey::from_seed(registered.name().clone(), read_secret(&config.keys.cosigner)?)?;
    ensure!(
        *cosigner.verifier() == registered,
        "{} is not the cosigner key that {} is registered with",
        config.keys.cosigner.display(),
        own.id
    );
    match (&config.keys.voter, own.voter) {
        (Some(paths), _) => Ok(Some(open_voter_secrets(config, paths, genesis, cosigner)?)),
        (None, false) => Ok(None),
        (None, true) => bail!("{} is a voter: the configuration must name key-encryption-key and log", own.id),
    }
}

fn open_voter_secrets(
    config: &Config,
    paths: &VoterKeyPaths,
    genesis: &Genesis,
    cosigner: CosignerKey,
) -> anyhow::Result<VoterSecrets> {
    let cluster = &genesis.create.cluster;
    let origin: KeyName = cluster.origin.parse().context("could not read the log's name in the genesis file")?;
    let log = LogKey::from_seed(origin, read_secret(&paths.log)?)?;
    Ok(VoterSecrets { ring: key_files::ring(config, &paths.kek)?, log, cosigner })
}

pub(crate) fn open_renewing(config: &Config) -> anyhow::Result<Renewing> {
    let voter = config.keys.voter.as_ref().and_then(|voter| voter.renewal.as_deref());
    Renewing::open(&config.tls.client_ca, voter)
}

/// Refuses a log key that no policy of the cluster names. The genesis file names the first key; a restore brings a new
/// one.
pub(crate) fn check_log_key(
    config: &Config,
    genesis: &Genesis,
    rows: &dyn Rows,
    key: &VerifierKey,
) -> anyhow::Result<()> {
    let named = format!("log {key}");
    let names = |policy: &str| policy.lines().any(|line| line == named);
    let steps = policies::changes(rows).context("could not read the policies")?;
    let restored = read_restore_order(config)?;
    // A node that joined later and has no metadata yet cannot check this.
    let is_empty = policies::current(rows).context("could not read the policies")?.is_none();
    ensure!(
        names(&genesis.create.cluster.policy)
            || steps.iter().any(|step| names(&step.after))
            || restored.is_some_and(|order| names(&order.plan.policy) || !order.plan.voters.contains(&config.node))
            || is_empty && config.registration.is_some(),
        "the log key of {} is not one that a policy of the cluster names; where a restore was broken off here, say `strongroom node \
         restore` again",
        config.node
    );
    Ok(())
}

/// The machines that the cluster was restored onto, if this is one of them.
fn new_machines(config: &Config, genesis: &Genesis) -> anyhow::Result<Vec<NodeRow>> {
    let Some(RestoreOrder { plan, .. }) = read_restore_order(config)? else { return Ok(Vec::new()) };
    let new = strongroom_machine::restore::registrations_of(&genesis.create.cluster.origin, &plan.machines)?;
    Ok(new.iter().map(|node| row_of(node, plan.voters.contains(&node.id))).collect())
}

/// The restore order, if one was applied on this machine.
pub(crate) fn read_restore_order(config: &Config) -> anyhow::Result<Option<RestoreOrder>> {
    let path = &config.restore_order;
    if !path.exists() {
        return Ok(None);
    }
    let bytes =
        text_file::read_bytes(path).with_context(|| msg!("path-unreadable", path = path.display()).into_error())?;
    let order = minicbor::decode(&bytes);
    order
        .map(Some)
        .map_err(|error| anyhow::anyhow!(msg!("file-unusable-with-error", path = path.display(), error).into_error()))
}

async fn open_disks(config: &Config, genesis: &Genesis, own: &NodeRow) -> anyhow::Result<Arc<LocalShards>> {
    let expected = expected_marker(config, genesis);
    let disks = config.disks.clone();
    // An unreadable folder is assumed to be one of these disks. Ids from the configuration come first.
    let named = config.named_disks.iter().map(|(_, disk)| *disk);
    let registered: Vec<_> = named.chain(own.disks.iter().map(|disk| disk.id)).collect();
    let open = move || LocalShards::open(&disks, &registered, &expected, &StoreSettings::default());
    let opened = tokio::task::spawn_blocking(open).await?;
    Ok(Arc::new(opened.context("could not open the disks")?))
}

/// Pins the genesis policy on the disks. A disk on which that fails still serves, but erases nothing.
fn pin_voters(disks: &LocalShards, genesis: &Genesis) -> anyhow::Result<()> {
    let policy = Policy::parse_canonical(&genesis.create.cluster.policy)
        .context("could not read the policy in the genesis file")?;
    if let Err(error) = disks.pin(&policy) {
        tracing::error!(%error, "a disk has other voters pinned, or none: it erases nothing");
    }
    Ok(())
}

pub(crate) fn expected_marker(config: &Config, genesis: &Genesis) -> ExpectedMarker {
    ExpectedMarker { cluster: genesis.create.cluster.cluster, node: config.node, genesis: genesis.digest() }
}

async fn open_metastore(
    config: &Config,
    signers: ClusterSigners,
    channels: Arc<RaftChannels>,
) -> anyhow::Result<Arc<Metastore>> {
    let mut settings = MetastoreConfig::new(&config.meta_dir, config.node, &config.keys.guard);
    settings.timing = config.raft;
    settings.first_term = read_restore_order(config)?.map_or(0, |order| order.plan.next_term);
    settings.snapshot_after = config.snapshot_after;
    settings.log_time_kept = config.log_time_kept.unwrap_or(settings.log_time_kept);
    settings.log_bytes_kept = config.log_bytes_kept.unwrap_or(settings.log_bytes_kept);
    let folder = config.meta_dir.clone();
    settings.free_bytes = Arc::new(move || space(&folder).map_or(u64::MAX, |space| space.available_bytes));
    let opened = Metastore::open(settings, Arc::new(MachineApplier), Arc::new(signers), channels).await;
    Ok(Arc::new(opened.context("could not open the metadata")?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_trial_cluster_shortens_its_timers() {
        let minute = |is_trial| timing(is_trial, Some("3".into())).expect("a speed").of(Duration::from_secs(60));
        assert_eq!([minute(true), minute(false)].map(|timer| timer.as_secs()), [20, 60]);
    }
}
