//! A catalogue node's parts, as its handlers and jobs see them.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use strongroom_custody::{
    base::clock,
    organisation::{
        restore,
        voters::{self, VoterChangeRow},
    },
};
use strongroom_engine::{Catalog, Engine, ShardStores};
use strongroom_metastore::{Metastore, RaftRole, catalog::RaftCatalog};
use strongroom_proto::peer::{KnownVoters, PingResponse, Voter, VoterSet};
use strongroom_topology::{NodeRow, read};
use strongroom_types::{
    DiskId, NodeId, ThreadSafe, UnixMillis,
    rows::{RowError, Rows},
};
use tonic::Status;

use crate::{
    arrivals::IncomingMoves,
    draw_shares::DrawShares,
    heartbeats::Heartbeats,
    lines::seen::Lines,
    member::Member,
    metadata_space::{MetadataSpace, VotersSpace},
    progress::Progress,
    remote_shards::{RemoteShards, ShardDeadlines},
    runs::Runs,
    samples::Samples,
    wards::Wards,
};

/// A replica keeps up if it applies each entry within this. The clock adds one every five seconds.
const LAG_MAX: Duration = Duration::from_secs(30);

pub(crate) struct Node(ThreadSafe<NodeParts>);

pub(crate) struct NodeParts {
    pub(crate) member: Arc<Member>,
    /// Whether this node was a voter before a restore, and starts without its old metadata.
    pub(crate) begins_anew: bool,
    pub(crate) metastore: Arc<Metastore>,
    pub(crate) catalog: Arc<RaftCatalog>,
    pub(crate) engine: Engine,
    pub(crate) shards: Arc<ShardStores>,
    /// The cluster fingerprint, which people compare.
    pub(crate) fingerprint: String,
    pub(crate) beats: Heartbeats,
    pub(crate) runs: Runs,
    pub(crate) lines: Lines,
    pub(crate) progress: Progress,
    pub(crate) samples: Samples,
    pub(crate) history: History,
    /// Set on a former voter that returns without metadata: the current voters, and the index of the log entry that
    /// names them.
    pub(crate) returning: std::sync::OnceLock<(std::collections::BTreeSet<NodeId>, u64)>,
    pub(crate) settled: Arc<Settled>,
    pub(crate) wards: Wards,
    pub(crate) draw_shares: DrawShares,
    pub(crate) room: MetadataSpace,
    pub(crate) voters_room: VotersSpace,
    /// Slots that are moving to this node.
    pub(crate) arrivals: Arc<IncomingMoves>,
    /// Where its key-encryption keys lie, as [`crate::jobs::key_device`] names it; empty if it has none.
    pub(crate) key_place: tokio::sync::watch::Sender<&'static str>,
    /// Whether the volume of the metadata is encrypted; none where the kernel does not tell.
    pub(crate) is_volume_encrypted: Option<bool>,
}

impl std::ops::Deref for Node {
    type Target = NodeParts;

    fn deref(&self) -> &NodeParts {
        &self.0
    }
}

impl std::ops::Deref for NodeParts {
    type Target = Member;

    fn deref(&self) -> &Member {
        &self.member
    }
}

/// Whether this node is known to have lost none of its Raft state. A voter without metadata is either new or wiped, and
/// a wiped voter would vote as if it had never voted. So it takes no part until it has asked the other nodes.
#[derive(Debug, Default)]
pub(crate) struct History(AtomicBool);

impl History {
    pub(crate) fn is_raft_state_known_intact(&self) -> bool {
        self.0.load(Ordering::Acquire)
    }

    pub(crate) fn mark_raft_state_intact(&self) {
        self.0.store(true, Ordering::Release);
    }
}

/// Whether this node has checked since startup that its ledger extends the checkpoints that its disks have verified.
/// Until then the metadata may be a rolled-back copy, and no client is answered from it.
#[derive(Debug, Default)]
pub(crate) struct Settled(AtomicBool);

impl Settled {
    pub(crate) fn is_rollback_ruled_out(&self) -> bool {
        self.0.load(Ordering::Acquire)
    }

    pub(crate) fn mark_rollback_ruled_out(&self) {
        self.0.store(true, Ordering::Release);
    }
}

impl Node {
    pub(crate) fn new(parts: NodeParts) -> Self {
        Self(ThreadSafe::new(parts))
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.metastore.metrics().role == RaftRole::Leader
    }

    /// The time for people's deadlines: this node's wall clock, within the bounds of the cluster's clock.
    pub(crate) fn time_for_deadlines(&self, rows: &dyn Rows) -> Result<UnixMillis, RowError> {
        Ok(clock::read(rows)?.clamp_wall_time(self.system.clock.wall()))
    }

    /// The time for alarms, without a trial's time skips. A node that does not know the time uses the newest tick.
    pub(crate) fn best_known_wall_time(&self, rows: &dyn Rows) -> Result<UnixMillis, RowError> {
        if self.system.clock.is_confirmed() {
            return Ok(self.system.clock.wall());
        }
        clock::read(rows).map(|clock| clock.wall_at_last_tick().plus_ms(-clock.trial_ms))
    }

    /// This node's metadata as the `Catalog` trait, which the layers above use.
    pub(crate) fn catalog(&self) -> Arc<dyn Catalog> {
        Arc::clone(&self.catalog) as Arc<dyn Catalog>
    }

    /// Connects to the shard store of every other node at its current address.
    pub(crate) fn connect_peer_shard_stores(&self) {
        let nodes = self.directory.nodes();
        self.engine.lines().set_districts(nodes.iter().map(|row| (row.id, row.district.clone())).collect());
        for node in self.directory.other_nodes_not_removed(self.id) {
            match self.channels.shard_links(node.id, &node.peer_address) {
                Ok(links) => {
                    let store = RemoteShards::new(links, ShardDeadlines::default());
                    self.shards.set(node.id, Arc::new(store));
                }
                Err(error) => tracing::error!(peer_id = %node.id, %error, "peer has an address that cannot be called"),
            }
        }
    }

    /// The voters that have a clock reading in this replica.
    pub(crate) fn voter_ids_having_clock_reading(&self) -> Result<Vec<u64>, RowError> {
        let clock = clock::read(&*self.metastore.local_view().rows())?;
        Ok(clock.readings.iter().map(|reading| reading.node.0).collect())
    }

    /// Nodes that were given a vote or took part as voters, as far as this node knows. An approved voter change counts,
    /// because the Raft group may have made it already.
    pub(crate) fn past_and_present_voters(&self) -> Result<Vec<u64>, RowError> {
        let mut voted = self.voter_ids_having_clock_reading()?;
        let view = self.metastore.local_view();
        let rows = view.rows();
        // Votes from before a restore no longer bind anybody.
        let restored = restore::last_restore(&*rows)?;
        let counts = |row: &&VoterChangeRow| {
            let since = restored.as_ref().map(|restored| restored.seq);
            row.end.as_ref().is_some_and(|end| since.is_none_or(|since| end.seq > since))
        };
        let approved = voters::approved_changes(&*rows)?;
        for row in approved.iter().filter(counts) {
            voted.extend(row.wanted.iter().chain([&row.old, &row.new]).map(|node| node.0).filter(|node| *node > 0));
        }
        if restored.is_none() && !approved.is_empty() {
            voted.extend(self.genesis.voters.iter().map(|voter| voter.0));
        }
        voted.extend(restored.iter().flat_map(|restored| &restored.plan.voters).map(|voter| voter.0));
        voted.sort_unstable();
        voted.dedup();
        Ok(voted)
    }

    /// The voters according to this node's log.
    pub(crate) async fn known_voters(&self) -> Result<KnownVoters, Status> {
        let group = self.metastore.membership_in_log().await.map_err(|error| Status::unavailable(error.to_string()))?;
        let addresses = &group.members.addresses;
        let voter =
            |node: &NodeId| Voter { node_id: node.0, peer_address: addresses.get(node).cloned().unwrap_or_default() };
        let voted = self.past_and_present_voters().map_err(|error| Status::internal(error.to_string()))?;
        // An unreachable node still has the entries that it had applied.
        let applied = |id: NodeId| match id == self.id {
            true => Some(*self.metastore.watch_applied_index().borrow()),
            false => self.beats.applied_index(id),
        };
        // A former voter that has become a storage node has left the group as well.
        let has_left =
            |row: NodeRow| row.state == strongroom_topology::NodeState::Removed || !row.kind.may_hold_item_keys();
        let is_removed = |id| self.directory.node(id).is_some_and(has_left);
        let voters: std::collections::BTreeSet<_> =
            voted.into_iter().map(NodeId).chain(group.members.sets.iter().flatten().copied()).collect();
        let behind = voters.into_iter().filter(|id| !is_removed(*id) && applied(*id) < Some(group.since.index));
        let behind: Vec<_> = behind.collect();
        Ok(KnownVoters {
            empty_node_ids: behind.iter().filter(|id| applied(**id) == Some(0)).map(|id| id.0).collect(),
            behind_node_ids: behind.iter().map(|id| id.0).collect(),
            lists_behind: true,
            term: group.since.term,
            log_index: group.since.index,
            sets: group.members.sets.iter().map(|set| VoterSet { voters: set.iter().map(voter).collect() }).collect(),
            last_log_index: group.last_log_index,
        })
    }

    /// The other nodes that have not answered a recent ping.
    pub(crate) fn silent_peers(&self) -> Vec<NodeId> {
        let others = self.directory.other_nodes_not_removed(self.id).into_iter().map(|row| row.id);
        others.filter(|id| !self.beats.is_reachable(*id, self.boottime_ms())).collect()
    }

    /// How long another node's replica has been behind this one, if it does not keep up.
    pub(crate) fn excessive_lag_ms(&self, other: NodeId) -> Option<i64> {
        let lag_ms = self.beats.lag_ms(other);
        let is_excessive = Duration::from_millis(lag_ms.unsigned_abs()) > self.timing.scale_duration(LAG_MAX);
        is_excessive.then_some(lag_ms)
    }

    /// Updates this node's agreed time from the voters' recent readings.
    pub(crate) fn update_agreed_time(&self) {
        let voters: Vec<_> = self.directory.nodes().iter().filter(|row| row.voter).map(|row| row.id).collect();
        let passed = strongroom_machine::machine::time_without_trial_offset(&*self.metastore.local_view().rows())
            .unwrap_or_default();
        self.clock.record_peer_reading(self.id, (Some(self.clock.machine_wall_time().0), None), self.boottime_ms());
        self.clock.update_agreed_time(&voters, passed);
    }

    /// Ticks of the compliance clock, as far as this node knows.
    pub(crate) fn tick_count(&self) -> Result<u64, RowError> {
        Ok(clock::read(&*self.metastore.local_view().rows())?.ticks)
    }

    /// This node's signed clock reading for the next tick; empty if either the tick's number or the time is unknown.
    pub(crate) fn signed_clock_reading(&self) -> Bytes {
        match self.tick_count() {
            Ok(_) if !self.system.clock.is_confirmed() => Bytes::new(),
            Ok(tick) => self.clock_key.sign_clock_reading(self.id, &self.system, tick).into(),
            Err(error) => {
                tracing::error!(%error, "could not read the clock's row");
                Bytes::new()
            }
        }
    }

    /// Whether a disk of this node was removed from the cluster. Such a disk is not used, even if it is configured.
    pub(crate) fn is_disk_removed(&self, disk: DiskId) -> bool {
        read::is_removed_disk(&*self.metastore.local_view().rows(), self.id, disk).unwrap_or_else(|error| {
            tracing::error!(%error, "rows could not be read");
            false
        })
    }

    /// This node's status, as a ping response.
    pub(crate) fn ping_response(&self) -> PingResponse {
        let (digest_index, _) = self.metastore.state_digest();
        // There is no digest before the first entry: other nodes would mistake it for the digest after that entry.
        let digest = self.metastore.digest_at(digest_index);
        // Other nodes remember a voter by its readings, so a voter that may have lost its state sends none.
        let votes =
            self.history.is_raft_state_known_intact() && self.directory.node(self.id).is_some_and(|node| node.voter);
        let raft = self.metastore.metrics();
        PingResponse {
            applied_index: raft.last_applied,
            applied_term: raft.last_applied_term,
            reading_cbor: if votes { self.signed_clock_reading() } else { Bytes::new() },
            state_digest: digest.map_or_else(Bytes::new, |digest| Bytes::copy_from_slice(&digest)),
            digest_index,
            snapshot: self.metastore.arriving_snapshot(),
            unreached_node_ids: self.silent_peers().iter().map(|id| id.0).collect(),
            key_place: (*self.key_place.borrow()).to_owned(),
            lacks_key: votes && !self.catalog.has_key_in_force(),
            metadata_encrypted: self.is_volume_encrypted,
            lines: Some(self.lines.own_report()),
            // 0 would mean "not reported".
            metadata_free_bytes: self.room.free_bytes().map_or(0, |free| free.max(1)),
            old_metadata: self.room.list_old_metadata_folders().unwrap_or_default(),
            rollback_seen_by_node_ids: self.wards.wards_seeing_rollback().iter().map(|id| id.0).collect(),
            second_processes: self.runs.recent_second_processes(self.boottime_ms()),
            moves: self.arrivals.progress_for_ping(),
            moved_bytes_per_second: self.arrivals.bytes_per_second(),
            ..self.base_ping_response(&|disk| self.is_disk_removed(disk))
        }
    }
}
