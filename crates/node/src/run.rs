//! Runs a node from its configuration until it is told to stop.
//!
//! Everything is opened and checked before any call is answered; a wrong key, marker or guard stops the start. Every
//! start takes the same idempotent steps. At shutdown the node stops accepting calls, drains those in progress for a
//! bounded time, and closes its metadata and disks.

use std::{future::Future, os::unix::process::CommandExt, process::Command, sync::Arc, time::Duration};

use anyhow::{Context, bail, ensure};
use futures::{
    FutureExt,
    future::{BoxFuture, LocalBoxFuture},
};
use strongroom_custody::organisation::rotation;
use strongroom_engine::{Catalog, Engine, ShardStores};
use strongroom_ledger::{CosignerKey, KeyName, LogKey, VerifierKey};
use strongroom_machine::{Genesis, policies};
use strongroom_metastore::{
    Metastore, MetastoreConfig,
    catalog::{MachineApplier, RaftCatalog, VoterSecrets},
    signers::ClusterSigners,
};
use strongroom_net::{listen::AcceptLimits, open_files, pki, tuning::NetTuning};
use strongroom_shardstore::file_system_space;
use strongroom_topology::{NodeKind, NodeRow};
use strongroom_types::{msg, rows::Rows};
use tokio::sync::watch;

use crate::{
    budget::Budget,
    config::{Config, VoterKeyPaths},
    directory::RaftChannels,
    draw_shares::DrawShares,
    edge::Edge,
    handlers,
    heartbeats::Heartbeats,
    home::read_restore_order,
    jobs::{self, Jobs},
    key_files,
    keys::read_secret,
    kind,
    lines::seen::Lines,
    member::{self, Member},
    metadata_space::{Door, MetadataSpace, VotersSpace},
    metrics,
    node::{History, Node, NodeParts},
    offline,
    peer::{self, Gate},
    ports::{Ended, Listeners, PEER_DRAIN, Port},
    progress::Progress,
    refusals::{self, Refusals},
    remote_shards::ShardPort,
    runs::Runs,
    samples::Samples,
    storage,
    wards::Wards,
};

/// The timeout for draining client streams at shutdown.
const DRAIN: Duration = Duration::from_secs(10);
/// The timeout for recording queued refusals at shutdown.
const RECORD_DRAIN: Duration = Duration::from_secs(3);

/// Runs a node until `shutdown` is ready. A node that changes its kind executes this process anew, so that neither
/// memory nor open files keep anything of the catalogue.
pub async fn run(config: Config, shutdown: impl Future<Output = ()> + Send) -> anyhow::Result<()> {
    let listeners = Listeners::bind(&config).await?;
    match run_either_kind_boxed(config, listeners, Box::pin(shutdown)).await? {
        Ended::Stopped => Ok(()),
        Ended::KindChanged => {
            let mut arguments = std::env::args_os();
            let mut again = Command::new(std::env::current_exe()?);
            let error = again.arg0(arguments.next().unwrap_or_default()).args(arguments).exec();
            Err(error).context(msg!("kind-change-needs-start").into_error())
        }
    }
}

/// Like [`run`], on sockets that are already bound. It also returns when the node has changed its kind.
pub async fn run_on_listeners(
    config: Config,
    listeners: Listeners,
    shutdown: impl Future<Output = ()> + Send,
) -> anyhow::Result<()> {
    run_either_kind_boxed(config, listeners, Box::pin(shutdown)).await.map(drop)
}

/// An `async fn` is compiled into whichever crate awaits it. Behind this box the node is compiled once, and not again
/// into the binary and into each test.
#[inline(never)]
fn run_either_kind_boxed(
    config: Config,
    listeners: Listeners,
    mut shutdown: BoxFuture<'_, ()>,
) -> LocalBoxFuture<'_, anyhow::Result<Ended>> {
    Box::pin(async move {
        let limit = open_files::raise_limit();
        if limit < open_files::LIMIT_WANTED {
            let wanted = open_files::LIMIT_WANTED;
            tracing::warn!(limit, wanted, "the hard limit of open files is low, so the node takes fewer connections");
        }
        offline::migration::finish_interrupted_switch(&config)?;
        kind::mark_former_storage(&config);
        let ended = if kind::is_storage_node(&config)? {
            Box::pin(storage::run(config, listeners, &mut shutdown)).await?
        } else {
            Box::pin(run_catalogue_node(config, listeners, &mut shutdown)).await?
        };
        // A new process would not know of a signal that came while this one was stopping.
        Ok(if matches!(ended, Ended::KindChanged) && shutdown.now_or_never().is_some() {
            Ended::Stopped
        } else {
            ended
        })
    })
}

async fn run_catalogue_node(
    config: Config,
    listeners: Listeners,
    shutdown: &mut BoxFuture<'_, ()>,
) -> anyhow::Result<Ended> {
    let (stop, stopped) = watch::channel(false);
    let on_fatal: strongroom_metastore::FatalHook = Arc::new(strongroom_metastore::abort_process);
    let metrics_handle = metrics::install_recorder();
    let (refusals, waiting) = Refusals::new();
    let opened = Box::pin(open_catalogue_node(&config)).await?;
    let Opened { node, client_tls, peer_tls } = opened;

    let jobs = Jobs::new(stopped.clone(), on_fatal);
    let recorder =
        refusals::keep_committing_refusals(node.catalog(), node.id, Arc::clone(&refusals), waiting, stopped.clone());
    let mut recorder = tokio::spawn(recorder);
    let (health, health_service) = tonic_health::server::health_reporter();
    health.set_service_status("", tonic_health::ServingStatus::NotServing).await;
    if let Some(listener) = listeners.tiles {
        tracing::info!("tiles are served at http://{}", listener.local_addr()?);
        jobs.spawn("tiles", crate::tiles::serve(listener, Arc::clone(&node)));
    }
    if let (Some(listener), Some(handle)) = (listeners.metrics, metrics_handle) {
        jobs.spawn("metrics", metrics::serve_metrics_and_readiness(listener, handle, Arc::clone(&node.ready)));
    }

    let budget = Budget::new_with_background_memory(
        node.engine.background_memory().clone(),
        config.memory_budget_bytes,
        config.upload_window_bytes,
    );
    let edge = Edge::new(Arc::clone(&node), Arc::clone(&refusals), budget);
    let gate =
        Gate { member: Arc::clone(&node.member), refusals: Arc::clone(&refusals), replica: Some(node.catalog()) };
    let streams = Arc::clone(&edge.streams);
    // The client port stops first, while jobs and the peer port can still finish the work in progress.
    let (stop_clients, clients_stopped) = watch::channel(false);
    let (stop_peers, peers_stopped) = watch::channel(false);
    let client_port = Port {
        listener: listeners.client,
        tls: client_tls,
        limits: AcceptLimits::default(),
        tuning: NetTuning::CLIENTS.with_window_for_in_flight_bytes(config.upload_window_bytes),
        routes: handlers::build_client_routes(edge, health_service)?,
        shards: None,
        refusals: Arc::clone(&refusals),
    };
    let peer_port = Port {
        listener: listeners.peer,
        tls: peer_tls,
        limits: AcceptLimits::for_peers(),
        tuning: NetTuning::LAN,
        routes: gate.wrap_with_peer_authentication(peer::catalogue_node_router(&node, &refusals)),
        shards: Some(peer::Shards::new(ShardPort::new(Arc::clone(&node.local) as _), gate, peers_stopped.clone())),
        refusals,
    };
    let mut clients = tokio::spawn(client_port.serve(clients_stopped));
    let mut peers = tokio::spawn(peer_port.serve(peers_stopped));
    jobs::start_all(&node, &config, &jobs, health.clone());
    tracing::info!(node_id = %node.id, client = %config.listen.client, peer = %config.listen.peer, "node runs");

    let ended = tokio::select! {
        () = shutdown => Ok(Ended::Stopped),
        () = Box::pin(jobs::shedding::await_order_and_mark_as_storage_node(&node, &config)) => Ok(Ended::KindChanged),
        ended = &mut clients => Err(anyhow::anyhow!("the client port is no longer served: {ended:?}")),
        ended = &mut peers => Err(anyhow::anyhow!("the peer port is no longer served: {ended:?}")),
    };
    tracing::info!(node_id = %node.id, "node stops");
    health.set_service_status("", tonic_health::ServingStatus::NotServing).await;
    stop_clients.send_replace(true);
    streams.signal_stop();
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
    node.local.0.shutdown().await;
    ended
}

/// A node that is opened but does not serve yet.
struct Opened {
    node: Arc<Node>,
    client_tls: Arc<rustls::ServerConfig>,
    peer_tls: Arc<rustls::ServerConfig>,
}

async fn open_catalogue_node(config: &Config) -> anyhow::Result<Opened> {
    // Check before anything is written: the earlier release must find its data unchanged.
    offline::migration::require_current_metadata(config)?;
    let member::Opened { member, own, client_tls, peer_tls, spare_channels } =
        member::check_identity_and_open_disks(config, NodeKind::Catalogue).await?;
    let Member { genesis, system, local, renewing, peers_pem, .. } = &*member;
    ensure!(genesis.has_names(), msg!("catalogue-needs-whole-genesis", path = config.genesis).into_error());
    let keys = pki::combined_authority_key_hash;
    let fingerprint = genesis.trust_anchors(keys(&renewing.clients_pem)?, keys(peers_pem.as_bytes())?).fingerprint();
    let secrets = load_secrets_if_voter(config, genesis, &own)?.map(Arc::new);
    let signers =
        ClusterSigners::new(genesis, secrets.clone()).context("could not read the policy in the genesis file")?;

    // Raft gives a peer a quarter of a second to answer, so its messages do not queue behind shards: they have their
    // own connections.
    let raft_channels = Arc::new(RaftChannels(spare_channels));
    let room = MetadataSpace::ensure_space_for_start(&config.meta_dir)?;
    let metastore = open_metastore(config, signers, Arc::clone(&raft_channels)).await?;
    if let Some(secrets) = &secrets {
        check_log_key(config, genesis, &*metastore.local_view().rows(), secrets.log.verifier())?;
        check_founding_key(config, &*metastore.local_view().rows(), secrets)?;
    }
    let was_told_of_restore = config.restore_order.exists();
    let is_empty = !metastore.is_initialized().await.context("could not ask whether there is metadata")?;
    let catalog = RaftCatalog::new(config.node, Arc::clone(&metastore), system.clone(), secrets, raft_channels);
    let shards = Arc::new(ShardStores::default());
    shards.set(config.node, Arc::clone(local) as Arc<dyn strongroom_shardstore::ShardStore>);
    let voters_room = VotersSpace::default();
    let door = Door { catalog: Arc::clone(&catalog) as Arc<dyn Catalog>, room: voters_room.clone() };
    let engine = Engine::new(config.node, Arc::new(door), Arc::clone(&shards), system.clone(), Arc::default());
    let node = Arc::new(Node::new(NodeParts {
        member: Arc::clone(&member),
        begins_anew: was_told_of_restore && is_empty,
        metastore,
        catalog,
        engine,
        shards,
        fingerprint,
        beats: Heartbeats::default(),
        runs: Runs::default(),
        lines: Lines::default(),
        progress: Progress::default(),
        samples: Samples::at(config.meta_dir.with_file_name("samples")),
        history: History::default(),
        returning: std::sync::OnceLock::new(),
        settled: Arc::default(),
        wards: Wards::default(),
        draw_shares: DrawShares::open(&config.draws_dir)?,
        room,
        voters_room,
        arrivals: Arc::default(),
        key_place: watch::Sender::new(""),
        is_volume_encrypted: strongroom_host::volume::is_encrypted(&config.meta_dir),
    }));
    node.directory.refresh(&*node.metastore.local_view().rows()).context("could not read the rows of nodes")?;
    node.connect_peer_shard_stores();
    node.update_agreed_time();
    Ok(Opened { node, client_tls, peer_tls })
}

/// Every node has a cosigner key. A voter has the other keys too, and so has a node that is to replace a voter. Until
/// it votes, that node keeps them ready and does not use them for footage.
pub(crate) fn load_secrets_if_voter(
    config: &Config,
    genesis: &Genesis,
    own: &NodeRow,
) -> anyhow::Result<Option<VoterSecrets>> {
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
        (Some(paths), _) => Ok(Some(load_voter_secrets(config, paths, genesis, cosigner)?)),
        (None, false) => Ok(None),
        (None, true) => bail!("{} is a voter: the configuration must name key-encryption-key and log", own.id),
    }
}

fn load_voter_secrets(
    config: &Config,
    paths: &VoterKeyPaths,
    genesis: &Genesis,
    cosigner: CosignerKey,
) -> anyhow::Result<VoterSecrets> {
    let cluster = &genesis.create.cluster;
    let origin: KeyName = cluster.origin.parse().context("could not read the log's name in the genesis file")?;
    let log = LogKey::from_seed(origin, read_secret(&paths.log)?)?;
    let ring = key_files::load_keys_needing_no_device(config, &paths.kek)?.with_founding_key_id(genesis.first_kek_id());
    Ok(VoterSecrets { ring, log, cosigner })
}

/// Refuses a voter that lacks the key with which the cluster began, while that is in force. It can fetch only the keys of
/// rotations from the others. A node without metadata cannot know of those, and one with a key device waits for its key.
fn check_founding_key(config: &Config, rows: &dyn Rows, secrets: &VoterSecrets) -> anyhow::Result<()> {
    let Some(paths) = config.keys.voter.as_ref().filter(|paths| !key_files::is_wrapped(&paths.kek)) else {
        return Ok(());
    };
    let is_in_force = policies::current_policy_text(rows)?.is_some() && rotation::keys_in_force(rows)?.is_none();
    ensure!(
        !is_in_force || secrets.ring.key_in_force(rows).is_ok(),
        "{} is not the key-encryption key of this cluster; name the right file in node.toml, or copy it from another voter. \
         Keep this one if the node has ever run with it",
        paths.kek.display()
    );
    Ok(())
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
    let steps = policies::read_changes(rows).context("could not read the policies")?;
    let restored = read_restore_order(config)?;
    // A node that joined later or has missed an upgrade, and has no metadata yet, cannot check this.
    let is_empty = policies::current_policy_text(rows).context("could not read the policies")?.is_none();
    ensure!(
        names(&genesis.create.cluster.policy)
            || steps.iter().any(|step| names(&step.after))
            || restored.is_some_and(|order| names(&order.plan.policy) || !order.plan.voters.contains(&config.node))
            || is_empty && (config.registration.is_some() || offline::migration::has_leftovers(config)),
        "the log key of {} is not one that a policy of the cluster names; where a restore was broken off here, say `strongroom node \
         restore` again",
        config.node
    );
    Ok(())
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
    settings.free_bytes = Arc::new(move || file_system_space(&folder).map_or(u64::MAX, |space| space.available_bytes));
    let opened = Metastore::open(settings, Arc::new(MachineApplier), Arc::new(signers), channels).await;
    Ok(Arc::new(opened.context("could not open the metadata")?))
}
