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
use strongroom_net::{listen::AcceptLimits, tuning::NetTuning};
use strongroom_proto::peer::{PingMove, PingResponse};
use strongroom_topology::{NodeKind, Registration};
use strongroom_types::{DiskId, NodeId, UnixMillis};
use tokio::sync::watch;

use crate::{
    Config,
    jobs::{Jobs, certificates, disk_changes, join},
    kind,
    member::{self, Member},
    metrics,
    peer::{self, Gate},
    ports::{Ended, Listeners, PEER_DRAIN, Port},
    refusals::Refusals,
    roster::Roster,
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
    /// See [`kind::leftover_key_and_metadata_paths`].
    leftovers: Vec<String>,
    /// See [`kind::genesis_path_if_it_has_names`].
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
    let metrics_handle = metrics::install_recorder();
    // The disks are locked first, so that a second process deletes nothing under a running one.
    let member::Opened { member, client_tls, peer_tls, .. } =
        member::check_identity_and_open_disks(&config, NodeKind::Storage).await?;
    let roster = kind::convert_to_storage_node(&config)?;
    member.directory.refresh_from_roster(roster.clone());
    let leftovers = kind::leftover_key_and_metadata_paths(&config)?;
    let genesis_with_names = kind::genesis_path_if_it_has_names(&config)?;
    let state = Mutex::new(State { roster, leftovers, genesis_with_names, ..State::default() });
    let disks = Arc::new(OwnDisks(Arc::clone(&member)));
    let refusals = Refusals::new().0;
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
        routes: serve::client_refusing_routes(
            node.member.id,
            Arc::clone(&node.member.directory),
            tonic::service::Routes::new(health_service),
        ),
        shards: None,
        refusals: Arc::clone(&node.refusals),
    };
    let peer_port = Port {
        listener: listeners.peer,
        tls: peer_tls,
        limits: AcceptLimits::for_peers(),
        // Every catalogue node holds a connection here, and watches over it from its side.
        tuning: NetTuning { keepalive_interval: Duration::from_secs(60), ..NetTuning::LAN },
        routes: gate.wrap_with_peer_authentication(serve::peer_routes(&node)),
        shards: Some(peer::Shards::new(serve::build_shard_port(&node), gate, stopped.clone())),
        refusals: Arc::clone(&node.refusals),
    };
    let mut clients = tokio::spawn(client_port.serve(stopped.clone()));
    let mut peers = tokio::spawn(peer_port.serve(stopped.clone()));
    let jobs = Jobs::new(stopped, Arc::new(strongroom_metastore::abort_process));
    if let (Some(listener), Some(handle)) = (listeners.metrics, metrics_handle) {
        jobs.spawn("metrics", metrics::serve_metrics_and_readiness(listener, handle, Arc::clone(&node.member.ready)));
    }
    if listeners.tiles.map(drop).is_some() {
        tracing::warn!("listen.tiles is not served: a storage node has no ledger");
    }
    jobs.spawn("upkeep", Arc::clone(&node).run_background_jobs());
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

impl Storage {
    fn lock_state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_disk_removed(&self, disk: DiskId) -> bool {
        self.lock_state().briefing.as_ref().is_some_and(|briefing| briefing.removed_disks.contains(&disk))
    }

    fn ping_response(&self) -> PingResponse {
        let status = self.member.base_ping_response(&|disk| self.is_disk_removed(disk));
        let state = self.lock_state();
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
    fn wall_time_and_clock_row(&self) -> Option<(UnixMillis, ClockRow)> {
        let state = self.lock_state();
        let clock = state.steward.and(state.briefing.as_ref())?.clock.clone();
        Some((clock.clamp_wall_time(self.member.system.clock.wall()).plus_ms(-clock.trial_ms), clock))
    }

    async fn run_background_jobs(self: Arc<Self>) {
        let time = || self.wall_time_and_clock_row();
        let is_removed = |disk| self.is_disk_removed(disk);
        tokio::join!(
            Box::pin(certificates::run_reload_and_renewal(&self.member, None, &time)),
            Box::pin(disk_changes::keep_disks_matching_config(&self.member, self.config.clone(), &is_removed)),
            Box::pin(self.keep_registration_current()),
            self.keep_exporting_gauges(),
        );
    }

    /// Sends the registration at the start, and again whenever the node's row lags behind it.
    async fn keep_registration_current(&self) {
        let mut is_known = false;
        let mut joining = join::Joining::default();
        loop {
            if let Some((registration, turn)) = self.due_registration(is_known) {
                let request = join::sign_join_request(&self.member, &registration, turn);
                is_known |= joining.try_to_join(&self.member, &request).await;
            }
            tokio::time::sleep(REGISTER_EVERY).await;
        }
    }

    fn due_registration(&self, is_known: bool) -> Option<(Registration, u64)> {
        let member = &self.member;
        let disks: Vec<_> =
            member.local.0.disk_folders().into_keys().filter(|disk| !self.is_disk_removed(*disk)).collect();
        let state = self.lock_state();
        let kind = if state.leftovers.is_empty() { NodeKind::Storage } else { NodeKind::Catalogue };
        let is_due = match state.roster.node(member.id) {
            // The genesis registers its own nodes.
            None => !is_known && member.genesis.nodes.iter().all(|first| first.id != member.id),
            Some(row) => {
                let is_new = |disk: &DiskId| row.disks.iter().all(|known| known.id != *disk);
                !is_known
                    || state.steward.is_some()
                        && (row.kind.kind_after_report(kind) != row.kind || disks.iter().any(is_new))
            }
        };
        if !is_due {
            return None;
        }
        let registration = member.registration.clone()?;
        Some((Registration { disks, kind, ..registration }, state.briefing.as_ref().map_or(0, |told| told.turn)))
    }

    async fn keep_exporting_gauges(&self) {
        let member = &self.member;
        loop {
            member
                .local
                .disk_stats()
                .iter()
                .filter(|stat| !self.is_disk_removed(stat.disk))
                .for_each(metrics::set_disk_gauges);
            for (certificate, files) in ["server", "peer"].into_iter().zip(&member.certificates) {
                metrics::set_certificate_expiry(certificate, files.certificate_facts().not_after);
            }
            let wall = member.system.clock.wall();
            for pass in self.lock_state().briefing.iter().flat_map(|briefing| &briefing.scrubs) {
                metrics::set_scrub_age(pass, wall.ms_since(pass.finished.map_or(pass.began, |last| last.at)));
            }
            metrics::set_storage_node_flag(member.id);
            metrics::drain_histograms();
            // A folder that cannot be searched may hold keys.
            let leftovers =
                kind::leftover_key_and_metadata_paths(&self.config).unwrap_or_else(|error| vec![format!("{error:#}")]);
            self.lock_state().leftovers = leftovers;
            let room =
                self.config.meta_dir.parent().and_then(|data| strongroom_shardstore::file_system_space(data).ok());
            self.lock_state().catalogue_room_bytes = room.map(|room| room.available_bytes);
            tokio::time::sleep(GAUGES_EVERY).await;
        }
    }
}
