//! Caches the open volumes, so that placing a chunk does not cost a commit.

use std::sync::{Arc, PoisonError, RwLock};

use strongroom_custody::Actor;
use strongroom_machine::{Answer, error::internal_refusal};
use strongroom_topology::{self as topology, ClassName, DurabilityPolicy, VolumeRow, read};
use strongroom_types::{
    DiskId, DistrictName, NodeId, Reason, Refusal, Rule, limits, msg,
    rows::{Overlay, Rows},
};

use crate::{
    catalog::Catalog,
    health::{AvoidedPlaces, PeerHealth},
    lines::Lines,
};

/// A volume, with the facts that decide which of its shards must be durable.
#[derive(Clone, Debug)]
pub struct OpenVolume {
    pub row: VolumeRow,
    /// Node and district of each slot.
    pub places: Vec<(NodeId, DistrictName)>,
    /// The durability policy of its class.
    pub promise: DurabilityPolicy,
}

impl OpenVolume {
    /// Whether these durable shards are enough to stop waiting for the rest. A replicated (1+m) chunk waits for all
    /// copies: fewer may meet the policy, but survive fewer losses.
    #[must_use]
    pub fn has_enough_durable_shards(&self, durable: &[bool]) -> bool {
        self.meets_policy(durable) && (!self.row.scheme.keeps_whole_chunks() || durable.iter().all(|durable| *durable))
    }

    /// Whether these durable shards, in slot order, meet the durability policy.
    #[must_use]
    pub fn meets_policy(&self, durable: &[bool]) -> bool {
        topology::meets_policy(self.promise, self.row.scheme, &self.places, durable)
    }
}

/// The cached open volumes of the storage class for new originals.
pub struct OpenVolumeCache {
    catalog: Arc<dyn Catalog>,
    health: Arc<PeerHealth>,
    node: NodeId,
    lines: Arc<Lines>,
    /// Index 0 is for erasure-coded chunks, index 1 for small chunks that are replicated whole.
    known: [RwLock<CachedVolumes>; 2],
}

#[derive(Default)]
struct CachedVolumes {
    /// The nodes and disks that were avoided when these volumes were fetched.
    avoided: AvoidedPlaces,
    volumes: Vec<Arc<OpenVolume>>,
}

impl OpenVolumeCache {
    pub(crate) fn new(catalog: Arc<dyn Catalog>, health: Arc<PeerHealth>, node: NodeId, lines: Arc<Lines>) -> Self {
        Self { catalog, health, node, lines, known: Default::default() }
    }

    /// Picks a volume for a new chunk of `bytes`. Its nodes and disks all seem writable, and none is slow unless the
    /// policy needs it. `spread` chooses among several volumes. `PROMISE_UNMET` names what is missing.
    pub async fn pick_open_volume(
        &self,
        bytes: usize,
        spread: u64,
        boottime_ms: i64,
    ) -> Result<Arc<OpenVolume>, Refusal> {
        let avoided = self.health.avoided_places(boottime_ms);
        let whole = bytes <= limits::WHOLE_CHUNK_BYTES_MAX;
        if let Some(volume) = self.pick_cached_volume(&avoided, whole, spread)
            && self.is_still_open(&volume)?
        {
            return Ok(volume);
        }
        self.refill(&avoided, whole).await?;
        self.pick_cached_volume(&avoided, whole, spread).ok_or_else(|| {
            Refusal::new(Reason::PromiseUnmet, Rule::C4, msg!("volume-none-open"), msg!("hint-retry-shortly"))
        })
    }

    /// Clears the cache after a volume turned out to be closed or unreachable.
    pub fn clear(&self) {
        for known in &self.known {
            *known.write().unwrap_or_else(PoisonError::into_inner) = CachedVolumes::default();
        }
    }

    fn pick_cached_volume(&self, avoided: &AvoidedPlaces, whole: bool, spread: u64) -> Option<Arc<OpenVolume>> {
        let known = self.known[usize::from(whole)].read().unwrap_or_else(PoisonError::into_inner);
        if known.avoided != *avoided {
            return None;
        }
        // A small chunk prefers a volume with a local slot, which saves a call. Any chunk prefers one with a slot in
        // this district, which saves the line a shard now and at every read.
        let nearness = |volume: &Arc<OpenVolume>| {
            volume
                .places
                .iter()
                .map(|(node, _)| (whole && *node == self.node, !self.lines.is_in_other_district(*node)))
                .max()
        };
        let nearest = known.volumes.iter().map(nearness).max()?;
        let volumes: Vec<_> = known.volumes.iter().filter(|volume| nearness(volume) == nearest).collect();
        let count = u64::try_from(volumes.len()).ok()?;
        let position = usize::try_from(spread.checked_rem(count)?).ok()?;
        Some(Arc::clone(volumes[position]))
    }

    /// Whether the local replica still shows the volume as open and unmoved. A stale answer is harmless: a chunk
    /// written to a volume that has just closed is still valid.
    fn is_still_open(&self, volume: &OpenVolume) -> Result<bool, Refusal> {
        let rows = self.catalog.read_here()?;
        let row = read::volume(&*rows, volume.row.id).map_err(internal_refusal)?;
        Ok(row.is_some_and(|row| row.is_open() && row.placement_epoch == volume.row.placement_epoch))
    }

    /// Refills the cache with volumes that use no avoided node or disk. Falls back on slow nodes if the policy cannot
    /// be met without them.
    async fn refill(&self, avoided: &AvoidedPlaces, whole: bool) -> Result<(), Refusal> {
        let disks = || avoided.disks.iter().copied().collect();
        let volumes = match self.ensure_volumes(avoided.nodes(), disks(), whole).await {
            Err(refusal) if refusal.reason == Reason::PromiseUnmet && !avoided.slow.is_empty() => {
                self.ensure_volumes(avoided.unable.iter().copied().collect(), disks(), whole).await?
            }
            answer => answer?,
        };
        let known = CachedVolumes { avoided: avoided.clone(), volumes };
        *self.known[usize::from(whole)].write().unwrap_or_else(PoisonError::into_inner) = known;
        Ok(())
    }

    async fn ensure_volumes(
        &self,
        avoid: Vec<NodeId>,
        avoid_disks: Vec<DiskId>,
        whole: bool,
    ) -> Result<Vec<Arc<OpenVolume>>, Refusal> {
        let class = self.read_storage_class().await?;
        let command = topology::Command::EnsureVolume { class: class.clone(), avoid, avoid_disks, whole };
        // A client that waits for a node retries every few seconds. Check first, so that a refusal costs no Raft entry.
        check_by_dry_run(&*self.catalog.read().await?, &command)?;
        let answer = self.catalog.submit(Actor::Node(self.node), command.into(), None).await?;
        let rows = self.catalog.read().await?;
        let promise = read::class(&*rows, &class)
            .map_err(internal_refusal)?
            .ok_or_else(|| Refusal::not_found(msg!("the-storage-class", class)))?
            .promise;
        let volumes = match answer {
            Answer::Topology(topology::Answer::Volumes(volumes)) => volumes,
            Answer::Topology(topology::Answer::Volume(volume)) => vec![volume],
            Answer::Topology(topology::Answer::Done) | Answer::Custody(_) | Answer::Checkpoint(_) => Vec::new(),
        };
        let open = |row: VolumeRow| {
            let places = read::slot_nodes_and_districts(&*rows, &row).map_err(internal_refusal)?;
            Ok(Arc::new(OpenVolume { row, places, promise }))
        };
        volumes.into_iter().map(open).collect()
    }

    async fn read_storage_class(&self) -> Result<ClassName, Refusal> {
        let rows = self.catalog.read().await?;
        let cluster = strongroom_custody::base::cluster::CLUSTER
            .read(&*rows, &())
            .map_err(internal_refusal)?
            .ok_or_else(|| Refusal::not_found(msg!("the-uncreated-cluster")))?;
        cluster.class.parse().map_err(internal_refusal)
    }
}

fn check_by_dry_run(rows: &dyn Rows, command: &topology::Command) -> Result<(), Refusal> {
    topology::apply(&mut Overlay::new(rows), command).map_err(internal_refusal)?.map(|_| ())
}
