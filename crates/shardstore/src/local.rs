//! All disks of one node.

use std::{
    collections::BTreeMap,
    error::Error as _,
    path::{Path, PathBuf},
    sync::{Arc, PoisonError, RwLock},
    thread,
};

use async_trait::async_trait;
use strongroom_ledger::{Policy, PolicyFingerprint, TreeHead};
use strongroom_types::DiskId;

use crate::{
    CheckpointProof, Disk, DiskConfig, DiskKeeper, DiskStat, DiskState, EraseError, ErasePermit, EraseResult,
    ExpectedMarker, GetError, ListError, ListedShard, MarkerError, OpenError, PermitError, PermitProof, PutError,
    PutShard, ShardAddress, ShardHeader, ShardStore, StoreSettings, TrustError, VerifiedShard, VoterChangeProof,
    disk::Opening, segment::RealFiles,
};

/// The disks of a node by id. A disk that fails to open, or is rebuilding its index, does not keep the node or its
/// other disks from serving. A disk with the wrong marker does.
pub struct LocalShards {
    /// Never held during a call to a disk, so that a hanging disk does not block the others.
    disks: RwLock<BTreeMap<DiskId, Slot>>,
}

#[derive(Clone)]
enum Slot {
    Open(Arc<Disk>),
    /// The disk could not be opened, or was closed.
    Unusable {
        path: PathBuf,
        why: String,
    },
}

impl Slot {
    fn path(&self) -> &Path {
        match self {
            Self::Open(disk) => disk.path(),
            Self::Unusable { path, .. } => path,
        }
    }
}

impl LocalShards {
    /// Opens all disks in parallel. Blocks until each serves, has failed, or has started to rebuild its index; such a
    /// disk serves once the rebuild is done. A folder with an unreadable marker cannot be identified, so it is counted
    /// as one of the `registered` disks that were not found elsewhere. Fails if a marker is wrong, two folders are the
    /// same disk, or a folder has no readable marker and no registered disk is missing.
    pub fn open(
        configs: &[DiskConfig],
        registered: &[DiskId],
        expected: &ExpectedMarker,
        settings: &StoreSettings,
    ) -> Result<Self, OpenError> {
        // Markers first: nothing is written to any disk of a node that is configured wrongly.
        let mut found = BTreeMap::new();
        let mut unread = Vec::new();
        for config in configs {
            match Disk::read_marker(&config.path) {
                Ok(marker) => {
                    if found.insert(marker.disk, config).is_some() {
                        return Err(OpenError::Twice { disk: marker.disk });
                    }
                }
                Err(error) if error.may_be_a_dead_disk() => unread.push((config, error)),
                Err(error) => return Err(error.into()),
            }
        }
        let mut disks = BTreeMap::new();
        let mut missing = registered.iter().filter(|disk| !found.contains_key(disk));
        for (DiskConfig { path, .. }, error) in unread {
            let Some(disk) = missing.next() else { return Err(error.into()) };
            disks.insert(*disk, log_and_mark_unusable(*disk, path, error_text_with_cause(&error)));
        }
        let opened: Vec<_> = thread::scope(|scope| {
            let open =
                |(disk, config)| scope.spawn(move || open_disk_or_mark_unusable(disk, config, expected, settings));
            let threads: Vec<_> = found.into_iter().map(open).collect();
            threads.into_iter().map(|thread| thread.join().expect("opening a disk does not panic")).collect()
        });
        for result in opened {
            let (disk, slot) = result?;
            disks.insert(disk, slot);
        }
        Ok(Self { disks: RwLock::new(disks) })
    }

    /// Opens a new or closed disk while the others serve. Blocks as [`Self::open`] does. The voters of `first` are
    /// pinned before the disk takes requests. Fails if it is another node's, or is open already.
    pub fn open_and_add_disk(
        &self,
        config: &DiskConfig,
        expected: &ExpectedMarker,
        settings: &StoreSettings,
        first: &Policy,
    ) -> Result<DiskId, OpenError> {
        let disk = Disk::read_marker(&config.path)?.disk;
        if let Some(Slot::Open(_)) = self.disk_entry(disk) {
            return Err(OpenError::Twice { disk });
        }
        let (_, slot) = open_disk_or_mark_unusable(disk, config, expected, settings)?;
        if let Slot::Open(open) = &slot
            && let Err(error) = open.pin_policy(first)
        {
            tracing::error!(%disk, %error, "a disk has other voters pinned, or none: it erases nothing");
        }
        self.disks.write().unwrap_or_else(PoisonError::into_inner).insert(disk, slot);
        Ok(disk)
    }

    /// Takes a disk out of service; it then counts as failed for reason `why`. Returns the disk if it was open: the
    /// caller shuts it down, and its files are closed when the last read has ended.
    pub fn take_out_of_service(&self, disk: DiskId, why: &str) -> Option<Arc<Disk>> {
        let mut disks = self.disks.write().unwrap_or_else(PoisonError::into_inner);
        let path = disks.get(&disk).map(|slot| slot.path().to_owned()).unwrap_or_default();
        match disks.insert(disk, Slot::Unusable { path, why: why.to_owned() })? {
            Slot::Open(open) => Some(open),
            Slot::Unusable { .. } => None,
        }
    }

    /// Removes a disk from the list, unless it is open.
    pub fn forget_closed_disk(&self, disk: DiskId) {
        let mut disks = self.disks.write().unwrap_or_else(PoisonError::into_inner);
        disks.retain(|id, slot| *id != disk || matches!(slot, Slot::Open(_)));
    }

    /// The folder of each disk, without accessing any of them.
    #[must_use]
    pub fn disk_folders(&self) -> BTreeMap<DiskId, PathBuf> {
        self.disk_entries().into_iter().map(|(disk, slot)| (disk, slot.path().to_owned())).collect()
    }

    /// Pins the voters of the cluster on every disk that is open; see [`Disk::pin_policy`]. Returns the first error, and still
    /// pins the other disks.
    pub fn pin_policy_on_all_disks(&self, policy: &Policy) -> Result<(), TrustError> {
        let pinned: Vec<_> = self.iter_open_disks().map(|disk| disk.pin_policy(policy)).collect();
        pinned.into_iter().collect()
    }

    /// See [`Disk::newest_checkpoint`].
    pub fn newest_checkpoint(&self, disk: DiskId) -> Result<TreeHead, PermitError> {
        Ok(self.require_open_disk(disk)?.newest_checkpoint()?)
    }

    /// See [`Disk::trusted_policy_fingerprint`].
    pub fn trusted_policy_fingerprint(&self, disk: DiskId) -> Result<PolicyFingerprint, PermitError> {
        Ok(self.require_open_disk(disk)?.trusted_policy_fingerprint()?)
    }

    /// See [`Disk::accept_voter_change`].
    pub fn accept_voter_change(&self, disk: DiskId, change: &VoterChangeProof) -> Result<(), PermitError> {
        self.require_open_disk(disk)?.accept_voter_change(change)
    }

    /// See [`Disk::verify_permit_and_advance_trust`].
    pub fn verify_permit_and_advance_trust(
        &self,
        disk: DiskId,
        proof: &PermitProof,
    ) -> Result<ErasePermit, PermitError> {
        self.require_open_disk(disk)?.verify_permit_and_advance_trust(proof)
    }

    /// See [`Disk::accept_checkpoint`].
    pub fn accept_checkpoint(&self, disk: DiskId, proof: &CheckpointProof) -> Result<(), PermitError> {
        self.require_open_disk(disk)?.accept_checkpoint(proof)
    }

    /// See [`Disk::run_erase_chore`].
    pub async fn run_erase_chore(&self, disk: DiskId, chore: crate::Chore) -> Result<crate::ChoreResult, EraseError> {
        match self.disk_entry(disk) {
            Some(Slot::Open(open)) => open.run_erase_chore(chore).await,
            Some(Slot::Unusable { why, .. }) => Err(EraseError::DiskFailed { disk, why }),
            None => Err(EraseError::UnknownDisk { disk }),
        }
    }

    fn disk_entries(&self) -> BTreeMap<DiskId, Slot> {
        self.disks.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn disk_entry(&self, disk: DiskId) -> Option<Slot> {
        self.disks.read().unwrap_or_else(PoisonError::into_inner).get(&disk).cloned()
    }

    fn iter_open_disks(&self) -> impl Iterator<Item = Arc<Disk>> {
        self.disk_entries().into_values().filter_map(|slot| match slot {
            Slot::Open(disk) => Some(disk),
            Slot::Unusable { .. } => None,
        })
    }

    fn require_open_disk(&self, disk: DiskId) -> Result<Arc<Disk>, PermitError> {
        match self.disk_entry(disk) {
            Some(Slot::Open(open)) => Ok(open),
            Some(Slot::Unusable { why, .. }) => Err(PermitError::Unavailable { why }),
            None => Err(PermitError::UnknownDisk { disk }),
        }
    }

    /// Refuses new puts, writes the queued ones, and closes all disks.
    pub async fn shutdown(&self) {
        self.iter_open_disks().for_each(|disk| disk.refuse_new_puts());
        for disk in self.iter_open_disks() {
            disk.shutdown().await;
        }
    }
}

fn open_disk_or_mark_unusable(
    id: DiskId,
    config: &DiskConfig,
    expected: &ExpectedMarker,
    settings: &StoreSettings,
) -> Result<(DiskId, Slot), OpenError> {
    let why = match Disk::start_opening(config, expected, settings, Arc::new(RealFiles), None) {
        Ok(Opening { disk, builds_index: true, .. }) => {
            tracing::warn!(disk = %id, path = %config.path.display(), "index is being built; the disk serves after that");
            return Ok((id, Slot::Open(Arc::new(disk))));
        }
        Ok(Opening { disk, builds_index: false, outcome }) => {
            // A failure is already logged and kept in the disk's state.
            let _ = outcome.recv();
            return Ok((id, Slot::Open(Arc::new(disk))));
        }
        Err(OpenError::Unusable { why, .. }) => why,
        Err(OpenError::Marker(error)) if error.may_be_a_dead_disk() => error_text_with_cause(&error),
        Err(error @ (OpenError::Marker(_) | OpenError::Twice { .. })) => return Err(error),
    };
    Ok((id, log_and_mark_unusable(id, &config.path, why)))
}

fn log_and_mark_unusable(disk: DiskId, path: &Path, why: String) -> Slot {
    tracing::error!(%disk, path = %path.display(), error = why, "disk could not be opened; the others serve");
    Slot::Unusable { path: path.to_owned(), why }
}

fn error_text_with_cause(error: &MarkerError) -> String {
    error.source().map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}"))
}

#[async_trait]
impl ShardStore for LocalShards {
    async fn send_all(&self, shards: Vec<PutShard>, _: &crate::TransferProgress) -> Result<(), PutError> {
        for shards in shards.chunk_by(|one, next| one.disk == next.disk) {
            let disk = shards[0].disk;
            match self.disk_entry(disk) {
                Some(Slot::Open(open)) => open.put_all(shards.to_vec()).await?,
                Some(Slot::Unusable { why, .. }) => return Err(PutError::DiskFailed { disk, why }),
                None => return Err(PutError::UnknownDisk { disk }),
            }
        }
        Ok(())
    }

    async fn put(&self, shard: PutShard) -> Result<(), PutError> {
        let disk = shard.disk;
        match self.disk_entry(disk) {
            Some(Slot::Open(open)) => open.put(shard).await,
            Some(Slot::Unusable { why, .. }) => Err(PutError::DiskFailed { disk, why }),
            None => Err(PutError::UnknownDisk { disk }),
        }
    }

    async fn get(&self, disk: DiskId, address: &ShardAddress) -> Result<VerifiedShard, GetError> {
        match self.disk_entry(disk) {
            Some(Slot::Open(open)) => open.get(address).await,
            Some(Slot::Unusable { why, .. }) => Err(GetError::DiskUnavailable { disk, why }),
            None => Err(GetError::UnknownDisk { disk }),
        }
    }
}

#[async_trait]
impl DiskKeeper for LocalShards {
    async fn mend(&self, shard: PutShard) -> Result<(), PutError> {
        let disk = shard.disk;
        match self.disk_entry(disk) {
            Some(Slot::Open(open)) => open.put_repaired_shard(shard).await,
            Some(Slot::Unusable { why, .. }) => Err(PutError::DiskFailed { disk, why }),
            None => Err(PutError::UnknownDisk { disk }),
        }
    }

    async fn scrub(&self, disk: DiskId, address: &ShardAddress) -> Result<ShardHeader, GetError> {
        match self.disk_entry(disk) {
            Some(Slot::Open(open)) => open.scrub_shard(address).await,
            Some(Slot::Unusable { why, .. }) => Err(GetError::DiskUnavailable { disk, why }),
            None => Err(GetError::UnknownDisk { disk }),
        }
    }

    async fn list(
        &self,
        disk: DiskId,
        after: Option<ShardAddress>,
        limit: usize,
    ) -> Result<Vec<ListedShard>, ListError> {
        match self.disk_entry(disk) {
            Some(Slot::Open(open)) => open.list_shards(after, limit).await,
            Some(Slot::Unusable { why, .. }) => Err(ListError::DiskUnavailable { disk, why }),
            None => Err(ListError::UnknownDisk { disk }),
        }
    }

    fn stat(&self) -> Vec<DiskStat> {
        self.disk_entries()
            .iter()
            .map(|(id, slot)| match slot {
                Slot::Open(disk) => disk.stat(),
                Slot::Unusable { path, why } => DiskStat {
                    disk: *id,
                    path: path.clone(),
                    state: DiskState::Failed { why: why.clone() },
                    used_bytes: 0,
                    free_bytes: 0,
                    total_bytes: 0,
                    shards: 0,
                    missing_segments: 0,
                    waiting: std::time::Duration::ZERO,
                },
            })
            .collect()
    }

    async fn erase(&self, disk: DiskId, permit: &ErasePermit) -> Result<EraseResult, EraseError> {
        match self.disk_entry(disk) {
            Some(Slot::Open(open)) => open.erase(permit).await,
            Some(Slot::Unusable { why, .. }) => Err(EraseError::DiskFailed { disk, why }),
            None => Err(EraseError::UnknownDisk { disk }),
        }
    }
}
