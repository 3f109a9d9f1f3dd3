//! What a node of either kind has: its identity, its clock, its disks and its connections to peers.

use std::{sync::Arc, time::Duration};

use anyhow::{Context, ensure};
use bytes::Bytes;
use strongroom_custody::organisation::restore::RestoreOrder;
use strongroom_engine::ClockAndRandom;
use strongroom_i18n::text_file;
use strongroom_ledger::Policy;
use strongroom_machine::Genesis;
use strongroom_net::{
    channel::Channels,
    tls::{self, CertificateFiles, RegisteredKeys, TlsTime, TrustedAuthority},
    tuning::NetTuning,
};
use strongroom_proto::{
    peer::{PingDisk, PingResponse, meta_service_client::MetaServiceClient},
    rpc::{self, Call},
};
use strongroom_shardstore::{DiskStat, DiskState, LocalShards, StoreSettings};
use strongroom_topology::{NodeKind, NodeRow, NodeState, Registration};
use strongroom_types::{DiskId, NodeId, Timing, msg};
use tonic::{Request, Status};

use crate::{
    Config,
    agreed_clock::{AgreedClock, ForCertificates},
    budget::Budget,
    clock, config,
    directory::{Directory, row_from_registration},
    disk_states::{FAILED, FULL, IN_SERVICE, REBUILDING, REMOVED},
    home,
    keys::ClockKey,
    measured::MeasuredShards,
    own_address,
    ready::Ready,
    renewal_keys::Renewing,
    runs::RunId,
};

pub(crate) struct Member {
    pub(crate) id: NodeId,
    pub(crate) run: RunId,
    pub(crate) genesis: Genesis,
    /// The registration that this node sends to the cluster when it starts.
    pub(crate) registration: Option<Registration>,
    pub(crate) system: ClockAndRandom,
    /// The clock of `system`.
    pub(crate) clock: Arc<AgreedClock>,
    pub(crate) timing: Timing,
    pub(crate) local: Arc<MeasuredShards>,
    pub(crate) channels: Channels,
    /// The server certificate, then the peer certificate.
    pub(crate) certificates: [Arc<CertificateFiles>; 2],
    pub(crate) renewing: Renewing,
    /// The peer CAs as read at startup, in PEM.
    pub(crate) peers_pem: String,
    pub(crate) directory: Arc<Directory>,
    pub(crate) clock_key: ClockKey,
    /// The memory budget for calls of nodes that are not registered yet.
    pub(crate) joining: Arc<Budget>,
    pub(crate) ready: Arc<Ready>,
}

/// Whether a disk of this node was removed from the cluster.
pub(crate) type IsRemoved<'a> = &'a (dyn Fn(DiskId) -> bool + Sync);

impl Member {
    pub(crate) fn boottime_ms(&self) -> i64 {
        self.system.clock.boottime_ms()
    }

    /// A client of another node's `MetaService`.
    pub(crate) fn meta_client(&self, node: &NodeRow) -> Option<MetaServiceClient> {
        self.meta_client_at(node.id, &node.peer_address)
    }

    pub(crate) fn meta_client_at(&self, node: NodeId, address: &str) -> Option<MetaServiceClient> {
        match self.channels.peer_channel(node, address) {
            Ok(channel) => Some(MetaServiceClient::new(channel)),
            Err(error) => {
                tracing::error!(peer_id = %node, %error, "peer has an address that cannot be called");
                None
            }
        }
    }

    /// Makes one call to a peer.
    pub(crate) async fn call_peer<Q: Call>(
        &self,
        peer: &NodeRow,
        request: Q,
        within: Duration,
    ) -> Result<Q::Answer, Status> {
        let channel = self.channels.peer_channel(peer.id, &peer.peer_address);
        let channel = channel.map_err(|error| Status::unavailable(error.to_string()))?;
        let answer = tokio::time::timeout(within, rpc::call_unary(channel, Request::new(request))).await;
        Ok(answer.map_err(|_| Status::deadline_exceeded(format!("{} did not answer in time", peer.id)))??.into_inner())
    }

    /// The other catalogue nodes, the best steward first.
    pub(crate) fn ranked_steward_candidates(&self) -> Vec<NodeRow> {
        let mut nodes = self
            .registration
            .as_ref()
            .map(|own| rank_steward_candidates(own, &self.directory.nodes()))
            .unwrap_or_default();
        nodes.retain(|row| !self.directory.is_stale_voter_after_restore(row.id));
        nodes
    }

    /// The part of a ping response that needs no catalogue.
    pub(crate) fn base_ping_response(&self, is_removed: IsRemoved<'_>) -> PingResponse {
        PingResponse {
            disks: self.disk_reports(is_removed),
            node_id: self.id.0,
            run_id: self.run.0,
            clock_offset_ms: self.clock.offset_ms(),
            wall_unix_ms: Some(self.clock.machine_wall_time().0),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            commit: crate::version::build_commit().to_owned(),
            data_version: Some(strongroom_metastore::DATA_VERSION),
            rules_version: Some(strongroom_machine::rules::CURRENT),
            line_stamp_us: Some(strongroom_net::line::clock_micros()),
            certificates_end_unix_ms: self
                .certificates
                .iter()
                .map(|files| files.certificate_facts().not_after.0)
                .min()
                .unwrap_or(0),
            ..PingResponse::default()
        }
    }

    pub(crate) fn disk_reports(&self, is_removed: IsRemoved<'_>) -> Vec<PingDisk> {
        let told = |stat: DiskStat| {
            let (state, why) = match is_removed(stat.disk) {
                true => (REMOVED, msg!("configured-disk-was-removed", path = stat.path).render_frozen_wording()),
                false => (disk_state_name(&stat.state), why_disk_refuses_shards(&stat)),
            };
            let DiskStat { used_bytes, total_bytes, free_bytes, shards, missing_segments, .. } = stat;
            let waiting_ms = u64::try_from(stat.waiting.as_millis()).unwrap_or(u64::MAX);
            let disk_id = Bytes::copy_from_slice(stat.disk.as_bytes());
            PingDisk {
                disk_id,
                state: state.to_owned(),
                used_bytes,
                total_bytes,
                free_bytes,
                shards,
                why,
                missing_segments,
                waiting_ms,
            }
        };
        self.local.disk_stats().into_iter().map(told).collect()
    }
}

/// A member that does not serve yet.
pub(crate) struct Opened {
    pub(crate) member: Arc<Member>,
    /// Its row, as its own files have it.
    pub(crate) own: NodeRow,
    pub(crate) client_tls: Arc<rustls::ServerConfig>,
    pub(crate) peer_tls: Arc<rustls::ServerConfig>,
    /// A second set of connections to its peers.
    pub(crate) spare_channels: Channels,
}

/// Checks the node's certificates and its clock key, and opens its disks.
pub(crate) async fn check_identity_and_open_disks(config: &Config, kind: NodeKind) -> anyhow::Result<Opened> {
    let mut system = clock::system_clock_and_random().context("could not read this machine's clocks")?;
    let clock = AgreedClock::new(system.clock);
    system.clock = Arc::clone(&clock) as _;
    let time = TlsTime::from_clock(Arc::new(ForCertificates(Arc::clone(&clock))));
    let genesis = home::read_genesis(&config.genesis)?;
    let registration = config.registration.as_deref().map(home::read_registration).transpose()?;
    let own = home::own_node_row(config, &genesis, registration.as_ref())?;
    let server_files = CertificateFiles::open(&config.tls.server_certificate, &config.tls.server_key)?;
    let peer_files = CertificateFiles::open(&config.tls.peer_certificate, &config.tls.peer_key)?;
    ensure!(
        peer_files.certificate_facts().key_hash == own.peer_key,
        "{} has another key than the one that {} is registered with",
        config.tls.peer_certificate.display(),
        own.id
    );
    let client_ca = TrustedAuthority::from_file(&config.tls.client_ca)?;
    let renewing = if kind.serves_catalogue() {
        home::load_renewal_authorities(config)
    } else {
        Renewing::load_authorities(&config.tls.client_ca, None)
    }?;
    let peers_pem = text_file::read_pem_or_der(&config.tls.peer_ca).context("could not read the authority of nodes")?;
    let peer_ca = TrustedAuthority::from_file(&config.tls.peer_ca)?;
    let clock_key = home::open_clock_key(config, &own)?;
    let disks = open_disks(config, &genesis, &own).await?;
    pin_genesis_policy(&disks, &genesis)?;
    let local = Arc::new(MeasuredShards::new(disks));
    let directory = Arc::new(Directory::new(&genesis, restored_machine_rows(config, &genesis)?));
    let known = Arc::clone(&directory);
    let registered: RegisteredKeys = Arc::new(move |name, key| known.accepts_key_for_name(name, key));
    let tls = tls::peer_client_config(Arc::clone(&peer_files), &peer_ca, time.clone(), registered)?;
    let channels = |tls| {
        Channels::between_nodes(tls, NetTuning::LAN, strongroom_machine::rules::CURRENT)
            .with_address_overrides(config.peer_addresses.clone())
    };
    let client_tls = tls::server_config(Arc::clone(&server_files), &client_ca, time.clone())?;
    let peer_tls =
        tls::peer_server_config(Arc::clone(&peer_files), &peer_ca, time, strongroom_machine::rules::CURRENT)?;
    let registration =
        registration_to_send(config, &genesis, registration, local.disk_stats().iter().map(|stat| stat.disk).collect());
    let member = Arc::new(Member {
        id: config.node,
        run: RunId(u64::from_le_bytes(system.random_bytes())),
        registration: registration.map(|registration| Registration { kind, ..registration }),
        timing: choose_timing(genesis.create.cluster.trial, std::env::var_os(Timing::VARIABLE))?,
        genesis,
        system,
        clock,
        local,
        channels: channels(Arc::clone(&tls)),
        certificates: [server_files, peer_files],
        renewing,
        peers_pem: String::from_utf8_lossy(&peers_pem).into_owned(),
        directory,
        clock_key,
        joining: Budget::new(config::MEMORY_BUDGET_BYTES_MIN, 0),
        ready: Arc::default(),
    });
    Ok(Opened { member, own, client_tls, peer_tls, spare_channels: channels(tls) })
}

/// Only a trial cluster can shorten its timers.
fn choose_timing(is_trial: bool, speed: Option<std::ffi::OsString>) -> anyhow::Result<Timing> {
    if !is_trial && speed.is_some() {
        tracing::warn!(variable = Timing::VARIABLE, "ignored: this is no trial cluster");
        return Ok(Timing::PRODUCTION);
    }
    Ok(Timing::for_trial(speed)?)
}

/// The registration that this node sends at each start, with its current addresses and disks.
fn registration_to_send(
    config: &Config,
    genesis: &Genesis,
    registration: Option<Registration>,
    mut disks: Vec<DiskId>,
) -> Option<Registration> {
    let own = registration.or_else(|| genesis.nodes.iter().find(|node| node.id == config.node).cloned())?;
    disks.sort_unstable();
    Some(Registration { disks, ..own_address::with_configured_addresses(own, config) })
}

/// The machines that the cluster was restored onto, if this is one of them.
fn restored_machine_rows(config: &Config, genesis: &Genesis) -> anyhow::Result<Vec<NodeRow>> {
    let Some(RestoreOrder { plan, .. }) = home::read_restore_order(config)? else { return Ok(Vec::new()) };
    let new = strongroom_machine::restore::new_machine_registrations(&genesis.create.cluster.origin, &plan.machines)?;
    Ok(new.iter().map(|node| row_from_registration(node, plan.voters.contains(&node.id))).collect())
}

async fn open_disks(config: &Config, genesis: &Genesis, own: &NodeRow) -> anyhow::Result<Arc<LocalShards>> {
    let expected = home::expected_disk_marker(config, genesis);
    let config = config.clone();
    let own_disks: Vec<_> = own.disks.iter().map(|disk| disk.id).collect();
    let open = move || {
        let config = config.with_disks_as_mounted();
        // An unreadable folder is assumed to be one of these disks. Ids from the configuration come first.
        let mut registered: Vec<_> = config.named_disks.iter().map(|(_, disk)| *disk).collect();
        let unnamed: Vec<_> = own_disks.into_iter().filter(|disk| !registered.contains(disk)).collect();
        registered.extend(unnamed);
        LocalShards::open(&config.disks, &registered, &expected, &StoreSettings::default())
    };
    let opened = tokio::task::spawn_blocking(open).await?;
    Ok(Arc::new(opened.context("could not open the disks")?))
}

/// Pins the genesis policy on the disks. A disk on which that fails still serves, but erases nothing.
fn pin_genesis_policy(disks: &LocalShards, genesis: &Genesis) -> anyhow::Result<()> {
    let policy = Policy::parse_canonical(&genesis.create.cluster.policy)
        .context("could not read the policy in the genesis file")?;
    if let Err(error) = disks.pin_policy_on_all_disks(&policy) {
        tracing::error!(%error, "a disk has other voters pinned, or none: it erases nothing");
    }
    Ok(())
}

/// The own district comes first, which spares the lines, and then nodes without a vote, which spares the leader. A hash
/// spreads storage nodes over equals, and moves few of them when a catalogue node comes or goes.
fn rank_steward_candidates(own: &Registration, nodes: &[NodeRow]) -> Vec<NodeRow> {
    let is_able = |row: &&NodeRow| row.id != own.id && row.kind.serves_catalogue() && row.state != NodeState::Removed;
    let mut nodes: Vec<_> = nodes.iter().filter(is_able).cloned().collect();
    let lot = |row: &NodeRow| *blake3::hash([own.id.0, row.id.0].map(u64::to_be_bytes).as_flattened()).as_bytes();
    nodes.sort_by_cached_key(|row| (row.district != own.district, row.voter, lot(row)));
    nodes
}

const fn disk_state_name(state: &DiskState) -> &'static str {
    match state {
        DiskState::InService => IN_SERVICE,
        DiskState::Full => FULL,
        DiskState::Rebuilding => REBUILDING,
        DiskState::Failed { .. } => FAILED,
    }
}

/// Why a disk accepts no shards, with its path.
fn why_disk_refuses_shards(stat: &DiskStat) -> String {
    let path = stat.path.display();
    match &stat.state {
        DiskState::InService => String::new(),
        DiskState::Full => format!("{path}: no space above the reserve, or no quota or inode left"),
        DiskState::Rebuilding => format!("{path}: its index is being built from its segments; then it serves again"),
        DiskState::Failed { why } if stat.path.as_os_str().is_empty() => why.clone(),
        DiskState::Failed { why } => format!("{path}: {why}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::jobs::testing::sample_registration;

    #[test]
    fn a_steward_is_near_and_has_no_vote_if_it_can_be() {
        let own = sample_registration(9);
        let far = |node, voter| row_from_registration(&sample_registration(node), voter);
        let near = |node, voter| NodeRow { district: own.district.clone(), ..far(node, voter) };
        let storage = NodeRow { kind: NodeKind::Storage, ..near(5, false) };
        let removed = NodeRow { state: NodeState::Removed, ..near(6, false) };
        let nodes = [far(1, true), far(2, false), near(3, true), near(4, false), storage, removed, near(9, false)];
        assert_eq!(rank_steward_candidates(&own, &nodes).iter().map(|row| row.id.0).collect::<Vec<_>>(), [4, 3, 2, 1]);

        let equals = [far(1, false), far(2, false)];
        let with_first = (10..110)
            .filter(|node| rank_steward_candidates(&sample_registration(*node), &equals)[0].id == NodeId(1))
            .count();
        assert!((35..=65).contains(&with_first), "{with_first} of 100");
    }

    #[test]
    fn only_a_trial_cluster_shortens_its_timers() {
        let minute = |is_trial| {
            choose_timing(is_trial, Some("3".into())).expect("a speed").scale_duration(Duration::from_secs(60))
        };
        assert_eq!([minute(true), minute(false)].map(|timer| timer.as_secs()), [20, 60]);
    }
}
