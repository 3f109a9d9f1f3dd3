//! A storage node: disks and a peer port, without Raft, the catalogue or an engine.
//!
//! It serves shards to catalogue nodes, and needs nobody for that, also after a restart. For all else it checks in with
//! one catalogue node, its steward, which scrubs, repairs and fills its disks, and brings them permits
//! (`docs/dev/design/storage-nodes.md`).

pub(crate) mod calls;
mod check_in;
mod serve;

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures::future::BoxFuture;
use strongroom_custody::base::clock::ClockRow;
use strongroom_machine::rules;
use strongroom_net::{listen::AcceptLimits, tuning::NetTuning};
use strongroom_proto::peer::{PingMove, PingResponse};
use strongroom_topology::{NodeKind, Registration};
use strongroom_types::{Cite, DiskId, NodeId, Reason, Refusal, UnixMillis, msg};
use tokio::sync::watch;

use crate::{
    Config,
    jobs::{Jobs, certificates, disk_changes, join},
    kind,
    member::{self, Member},
    metrics,
    peer::{self, Gate},
    refusals::Refusals,
    roster::Roster,
    run::{Ended, Listeners, PEER_DRAIN, Port},
    site::{OwnDisks, attest::Erased},
};

const REGISTER_EVERY: Duration = Duration::from_secs(1);
const GAUGES_EVERY: Duration = Duration::from_secs(5);

struct Storage {
    member: Arc<Member>,
    config: Config,
    disks: Arc<OwnDisks>,
    refusals: Arc<Refusals>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The only node that may keep the disks.
    steward: Option<NodeId>,
    roster: Roster,
    /// None until the first check-in is answered.
    briefing: Option<calls::Briefing>,
    moves: Vec<PingMove>,
    moved_bytes_per_second: u64,
    erased: Erased,
    /// See [`kind::leftovers`].
    leftovers: Vec<String>,
    /// See [`kind::genesis_with_names`].
    genesis_with_names: Option<String>,
    /// What is free in the data folder.
    catalogue_room_bytes: Option<u64>,
}

/// Runs a storage node until `shutdown` is ready, or the cluster gives it the catalogue.
pub(crate) async fn run(
    config: Config,
    listeners: Listeners,
    shutdown: &mut BoxFuture<'_, ()>,
) -> anyhow::Result<Ended> {
    let metrics_handle = metrics::install();
    // The disks are locked first, so that a second process deletes nothing under a running one.
    let member::Opened { member, client_tls, peer_tls, .. } = member::open(&config, NodeKind::Storage).await?;
    let roster = kind::shed(&config)?;
    member.directory.follow(roster.clone());
    let (leftovers, genesis_with_names) = (kind::leftovers(&config)?, kind::genesis_with_names(&config)?);
    let state = Mutex::new(State { roster, leftovers, genesis_with_names, ..State::default() });
    let (disks, refusals) = (Arc::new(OwnDisks(Arc::clone(&member))), Refusals::new().0);
    let gate = Gate { member: Arc::clone(&member), refusals: Arc::clone(&refusals), replica: None };
    let node = Arc::new(Storage { member, config, disks, refusals, state });

    let (stop, stopped) = watch::channel(false);
    let (health, health_service) = tonic_health::server::health_reporter();
    health.set_service_status("", tonic_health::ServingStatus::NotServing).await;
    let client_port = Port {
        listener: listeners.client,
        tls: client_tls,
        limits: AcceptLimits::default(),
        tuning: NetTuning::CLIENTS,
        routes: serve::clients(node.member.id, tonic::service::Routes::new(health_service)),
        shards: None,
        refusals: Arc::clone(&node.refusals),
    };
    let peer_port = Port {
        listener: listeners.peer,
        tls: peer_tls,
        limits: AcceptLimits::of_peers(),
        // Every catalogue node holds a connection here, and watches over it from its side.
        tuning: NetTuning { keepalive_interval: Duration::from_secs(60), ..NetTuning::LAN },
        routes: gate.before(serve::peers(&node)),
        shards: Some(peer::Shards::new(serve::shards(&node), gate, stopped.clone())),
        refusals: Arc::clone(&node.refusals),
    };
    let mut clients = tokio::spawn(client_port.serve(stopped.clone()));
    let mut peers = tokio::spawn(peer_port.serve(stopped.clone()));
    let jobs = Jobs::new(stopped.clone(), Arc::new(strongroom_metastore::abort_process));
    if let (Some(listener), Some(handle)) = (listeners.metrics, metrics_handle) {
        jobs.once("metrics", metrics::serve(listener, handle, Arc::clone(&node.member.ready), stopped));
    }
    if listeners.tiles.map(drop).is_some() {
        tracing::warn!("listen.tiles is not served: a storage node has no ledger");
    }
    jobs.spawn("upkeep", Arc::clone(&node).keep_up());
    tracing::info!(node_id = %node.member.id, peer = %node.config.listen.peer, "storage node runs");

    let ended = tokio::select! {
        () = shutdown => Ended::Stopped,
        () = Box::pin(check_in::run(&node, health)) => Ended::KindChanged,
        ended = &mut clients => anyhow::bail!("the client port is no longer served: {ended:?}"),
        ended = &mut peers => anyhow::bail!("the peer port is no longer served: {ended:?}"),
    };
    tracing::info!(node_id = %node.member.id, "node stops");
    stop.send_replace(true);
    if tokio::time::timeout(PEER_DRAIN, peers).await.is_err() {
        tracing::debug!("peers were still calling");
    }
    node.member.local.0.shutdown().await;
    Ok(ended)
}

/// A retry may succeed: the storage node chooses again when its steward fails.
pub(crate) fn not_steward(node: NodeId, caller: NodeId) -> Refusal {
    Refusal::new(Reason::NoLeader, Cite::NONE, msg!("caller-not-steward", node, caller), msg!("hint-retry-shortly"))
}

impl Storage {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_removed(&self, disk: DiskId) -> bool {
        self.state().briefing.as_ref().is_some_and(|briefing| briefing.removed_disks.contains(&disk))
    }

    fn status(&self) -> PingResponse {
        let (status, state) = (self.member.status(&|disk| self.is_removed(disk)), self.state());
        PingResponse {
            steward_node_id: state.steward.map_or(0, |steward| steward.0),
            moves: state.moves.clone(),
            moved_bytes_per_second: state.moved_bytes_per_second,
            old_metadata: state.leftovers.clone(),
            catalogue_room_bytes: state.catalogue_room_bytes,
            genesis_with_names: state.genesis_with_names.clone().unwrap_or_default(),
            ..status
        }
    }

    /// The time for certificates and the cluster's clock, while a steward tells them.
    fn time(&self) -> Option<(UnixMillis, ClockRow)> {
        let state = self.state();
        let clock = state.steward.and(state.briefing.as_ref())?.clock.clone();
        Some((clock.bounded_wall(self.member.system.clock.wall()).plus_ms(-clock.trial_ms), clock))
    }

    async fn keep_up(self: Arc<Self>) {
        let (time, is_removed) = (|| self.time(), |disk| self.is_removed(disk));
        tokio::join!(
            Box::pin(certificates::keep_valid(&self.member, None, &time)),
            Box::pin(disk_changes::follow_file(&self.member, self.config.clone(), &is_removed)),
            Box::pin(self.register()),
            self.gauges(),
        );
    }

    /// Sends the registration at the start, and again whenever the node's row lags behind it.
    async fn register(&self) {
        let (mut is_known, mut joining) = (false, join::Joining::default());
        loop {
            if let Some((registration, turn)) = self.to_register(is_known) {
                let request = join::signed(&self.member, &registration, turn, rules::NEWEST);
                is_known |= joining.attempt(&self.member, &request).await;
            }
            tokio::time::sleep(REGISTER_EVERY).await;
        }
    }

    fn to_register(&self, is_known: bool) -> Option<(Registration, u64)> {
        let member = &self.member;
        let disks: Vec<_> = member.local.0.folders().into_keys().filter(|disk| !self.is_removed(*disk)).collect();
        let state = self.state();
        let kind = if state.leftovers.is_empty() { NodeKind::Storage } else { NodeKind::Catalogue };
        let is_due = match state.roster.node(member.id) {
            // The genesis registers its own nodes.
            None => !is_known && member.genesis.nodes.iter().all(|first| first.id != member.id),
            Some(row) => {
                let is_new = |disk: &DiskId| row.disks.iter().all(|known| known.id != *disk);
                !is_known
                    || state.steward.is_some() && (row.kind.after_report(kind) != row.kind || disks.iter().any(is_new))
            }
        };
        let registration = member.registration.as_ref().filter(|_| is_due)?.clone();
        Some((Registration { disks, kind, ..registration }, state.briefing.as_ref().map_or(0, |told| told.turn)))
    }

    async fn gauges(&self) {
        let member = &self.member;
        loop {
            member.local.stat().iter().filter(|stat| !self.is_removed(stat.disk)).for_each(metrics::disk);
            for (certificate, files) in ["server", "peer"].into_iter().zip(&member.certificates) {
                metrics::certificate_end(certificate, files.facts().not_after);
            }
            let wall = member.system.clock.wall();
            for pass in self.state().briefing.iter().flat_map(|briefing| &briefing.scrubs) {
                metrics::scrubbed(pass, wall.since_ms(pass.finished.map_or(pass.began, |last| last.at)));
            }
            metrics::storage_node(member.id);
            metrics::upkeep();
            // A folder that cannot be searched may hold keys.
            let leftovers = kind::leftovers(&self.config).unwrap_or_else(|error| vec![format!("{error:#}")]);
            self.state().leftovers = leftovers;
            let room = self.config.meta_dir.parent().and_then(|data| strongroom_shardstore::space(data).ok());
            self.state().catalogue_room_bytes = room.map(|room| room.available_bytes);
            tokio::time::sleep(GAUGES_EVERY).await;
        }
    }
}
