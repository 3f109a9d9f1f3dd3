//! One disk: formatting, opening, and the async interface to its writer thread and its reads.

use std::{
    fs::TryLockError,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, OnceLock, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
        mpsc,
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use strongroom_ledger::{Policy, PolicyFingerprint, TreeHead};
use strongroom_types::{ClusterId, DiskId, limits};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, oneshot},
    task,
};

use crate::{
    CheckpointProof, DiskMarker, DiskStat, DiskTrust, EraseError, ErasePermit, EraseResult, ExpectedMarker, GetError,
    ListError, ListedShard, MarkerError, PAYLOAD_BYTES_MAX, PermitError, PermitProof, PutError, PutShard,
    RecoveryReport, ShardAddress, ShardHeader, TrustError, VerifiedShard, VoterChangeProof,
    chore::{self, Chore, ChoreResult},
    crc32c,
    freeing::Freed,
    index::{Index, Opened},
    marker,
    queue::{Closed, EraseJob, Job, OtherContent, PutJob, Queue},
    reading::Source,
    recovery::{self, Resume},
    running::Running,
    segment::{RealFiles, SegmentFiles, Segments},
    shared::Shared,
    trust,
    writer::{Start, Writer},
};

/// Bytes of queue that one permit of its semaphore stands for.
const ROOM_UNIT: usize = 4096;
/// How often releasing a disk polls for remaining readers.
const RELEASE_LOOK: Duration = Duration::from_millis(50);
/// How long a disk that is dropped waits for its writer.
const DROP_TIMEOUT: Duration = Duration::from_secs(5);

/// A disk of this node, as it is configured.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskConfig {
    /// The disk's folder, which holds the marker.
    pub path: PathBuf,
    /// Limit on the bytes used; `None` allows the whole disk.
    pub capacity_bytes: Option<u64>,
}

/// Limits that apply to each disk of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreSettings {
    /// Size at which the writer starts a new segment.
    pub segment_bytes: u64,
    /// Payload bytes that may be queued for one disk's writer; further puts wait. Raised to the largest shard size if
    /// smaller.
    pub queue_bytes: usize,
    /// Payload bytes at which a group commit takes no more puts.
    pub group_bytes: usize,
    /// Segment descriptors kept open for reading.
    pub open_segments: usize,
    /// Concurrent reads of one disk.
    pub reads: usize,
    /// A disk that has written nothing for this long tries a write, so that its state is observed.
    pub probe_after: Duration,
}

impl Default for StoreSettings {
    fn default() -> Self {
        Self {
            segment_bytes: limits::SEGMENT_BYTES,
            queue_bytes: 64 << 20,
            group_bytes: 32 << 20,
            open_segments: 64,
            reads: 32,
            probe_after: Duration::from_secs(10),
        }
    }
}

/// Why a disk's trust could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadTrustError {
    /// The folder has no valid marker.
    #[error(transparent)]
    Marker(#[from] MarkerError),
    /// The trust file is damaged or unreadable.
    #[error(transparent)]
    Trust(#[from] TrustError),
}

#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The marker is missing, invalid or locked, or belongs to another node or cluster.
    #[error(transparent)]
    Marker(#[from] MarkerError),
    /// Two folders have markers with the same disk id.
    #[error("disk {disk} is configured twice")]
    Twice { disk: DiskId },
    /// The disk's files could not be used.
    #[error("could not open disk {disk} at {}: {why}", path.display())]
    Unusable { disk: DiskId, path: PathBuf, why: String },
}

/// A disk that has begun to open.
pub(crate) struct Opening {
    pub(crate) disk: Disk,
    /// The index is being rebuilt from all segments, which may take hours. Otherwise the disk serves in seconds.
    pub(crate) builds_index: bool,
    /// Receives one message: that the disk serves, or why it does not.
    pub(crate) outcome: mpsc::Receiver<Result<(), String>>,
}

pub struct Disk {
    shared: Arc<Shared>,
    queue: Arc<Queue>,
    room: Arc<Semaphore>,
    room_units: usize,
    reads: Arc<Semaphore>,
    writer: Mutex<Option<JoinHandle<()>>>,
    cluster: ClusterId,
    /// The contents of the trust file, or why there are none.
    trust: Mutex<Result<DiskTrust, TrustError>>,
    /// Held while the trust file is written. `trust` is not, so that it can be read while the disk hangs.
    trust_turn: Mutex<()>,
}

impl Disk {
    /// Formats an empty folder as a disk, creating the folder if needed. A `lost+found` in it is ignored. The folder
    /// must be empty.
    pub fn format(path: &Path, marker: &DiskMarker) -> Result<(), MarkerError> {
        marker::format_disk(path, marker)
    }

    /// Reassigns a closed disk to another node. Its shards stay. Fails if it is another disk, or is in use.
    pub fn reassign_to_node(
        path: &Path,
        expected: &ExpectedMarker,
        to: strongroom_types::NodeId,
    ) -> Result<(), MarkerError> {
        marker::reassign_to_node(path, expected, to)
    }

    /// Checks that [`Self::format`] would accept the folder, which need not exist. Changes nothing.
    pub fn check_formattable(path: &Path) -> Result<(), MarkerError> {
        if path.exists() { marker::require_empty_folder(path) } else { Ok(()) }
    }

    /// Reads the trusted voters and newest verified checkpoint of the disk in `folder`; `None` before any voters are
    /// pinned. The disk need not be open.
    pub fn read_trust(folder: &Path) -> Result<Option<DiskTrust>, ReadTrustError> {
        let marker = Self::read_marker(folder)?;
        Ok(trust::read(folder, marker.disk, marker.cluster)?)
    }

    /// Reads a disk's marker, whichever cluster and node the disk belongs to.
    pub fn read_marker(path: &Path) -> Result<DiskMarker, MarkerError> {
        marker::read(path).map(|(marker, _)| marker)
    }

    /// Whether a process has the disk in this folder open. False if the marker cannot be read.
    #[must_use]
    pub fn is_in_use(path: &Path) -> bool {
        marker::read(path).is_ok_and(|(_, file)| matches!(file.try_lock(), Err(TryLockError::WouldBlock)))
    }

    /// Opens a disk and brings its index up to date with its segments. Blocks; a lost index is rebuilt first, which is
    /// slow. Fails if the marker is another node's or cluster's, or another process has the disk.
    pub fn open(config: &DiskConfig, expected: &ExpectedMarker, settings: &StoreSettings) -> Result<Self, OpenError> {
        Self::open_with_segment_files(config, expected, settings, Arc::new(RealFiles), None)
    }

    /// Like [`Self::open`], but rebuilds the index even if it is intact.
    pub fn open_and_rebuild_index(
        config: &DiskConfig,
        expected: &ExpectedMarker,
        settings: &StoreSettings,
    ) -> Result<Self, OpenError> {
        Self::open_with_segment_files(
            config,
            expected,
            settings,
            Arc::new(RealFiles),
            Some("it was asked for".to_owned()),
        )
    }

    pub(crate) fn open_with_segment_files(
        config: &DiskConfig,
        expected: &ExpectedMarker,
        settings: &StoreSettings,
        files: Arc<dyn SegmentFiles>,
        rebuild: Option<String>,
    ) -> Result<Self, OpenError> {
        let Opening { disk, outcome, .. } = Self::start_opening(config, expected, settings, files, rebuild)?;
        match outcome.recv() {
            Ok(Ok(())) => Ok(disk),
            Ok(Err(why)) => Err(OpenError::Unusable { disk: disk.id(), path: config.path.clone(), why }),
            Err(mpsc::RecvError) => panic!("the thread of disk {} ended without a word", disk.id()),
        }
    }

    /// The fast part of opening: locks the disk and reads its trust. The disk's own thread then recovers the index, and
    /// until that is done the disk serves no requests.
    pub(crate) fn start_opening(
        config: &DiskConfig,
        expected: &ExpectedMarker,
        settings: &StoreSettings,
        files: Arc<dyn SegmentFiles>,
        rebuild: Option<String>,
    ) -> Result<Opening, OpenError> {
        let path = config.path.clone();
        let (DiskMarker { disk, cluster, .. }, lock) = marker::verify_and_lock(&path, expected)?;
        let trust = trust::read(&path, disk, cluster).and_then(|pinned| pinned.ok_or(TrustError::NotPinned { disk }));
        if let Err(error @ (TrustError::Damaged { .. } | TrustError::Io { .. })) = &trust {
            // Reads and writes still work, but the disk erases nothing until an operator has dealt with the file.
            tracing::error!(%disk, %error, "disk believes nobody and erases nothing");
        }
        let unusable = |why: String| OpenError::Unusable { disk, path: config.path.clone(), why };
        let segments = Segments::new(path.join(marker::SEGMENTS_FOLDER), settings.open_segments);
        let is_new = segments.is_empty().map_err(|error| unusable(format!("could not list its segments: {error}")))?;
        let mut report = RecoveryReport { rebuilt: rebuild, ..RecoveryReport::default() };
        let index = open_or_create_index(&path, disk, &mut report).map_err(unusable)?;
        let builds_index = report.rebuilt.is_some() && !is_new;

        let shared = Arc::new(Shared {
            disk,
            path,
            index,
            segments,
            files,
            overwrites: AtomicBool::new(false),
            capacity_bytes: config.capacity_bytes,
            recovered: OnceLock::new(),
            failed: OnceLock::new(),
            used_bytes: AtomicU64::new(0),
            refused_bytes: AtomicU64::new(0),
            erasing: Mutex::default(),
            missing: Mutex::default(),
            running: Running::default(),
            marker: lock,
        });
        let queue = Arc::new(Queue::default());
        let (said, outcome) = mpsc::sync_channel(1);
        let life = Life { shared: Arc::clone(&shared), queue: Arc::clone(&queue), settings: settings.clone() };
        let writer = thread::Builder::new()
            .name(format!("disk-{}", disk.short()))
            .spawn(move || life.recover_and_run_writer(report, &said))
            .map_err(|error| unusable(error.to_string()))?;
        let room_units = settings.queue_bytes.max(PAYLOAD_BYTES_MAX).div_ceil(ROOM_UNIT);
        let disk = Self {
            shared,
            queue,
            room: Arc::new(Semaphore::new(room_units)),
            room_units,
            reads: Arc::new(Semaphore::new(settings.reads.max(1))),
            writer: Mutex::new(Some(writer)),
            cluster,
            trust: Mutex::new(trust),
            trust_turn: Mutex::default(),
        };
        Ok(Opening { disk, builds_index, outcome })
    }

    /// The report of recovery; empty while the index is being rebuilt.
    #[must_use]
    pub fn recovery_report(&self) -> &RecoveryReport {
        static NOTHING_YET: RecoveryReport = RecoveryReport::empty();
        self.shared.recovered.get().unwrap_or(&NOTHING_YET)
    }

    #[must_use]
    pub fn id(&self) -> DiskId {
        self.shared.disk
    }

    pub(crate) fn path(&self) -> &Path {
        &self.shared.path
    }

    #[must_use]
    pub fn stat(&self) -> DiskStat {
        self.shared.stat()
    }

    /// See [`crate::ShardStore::put`].
    pub async fn put(&self, shard: PutShard) -> Result<(), PutError> {
        self.put_all(vec![shard]).await
    }

    /// See [`crate::ShardStore::send_all`].
    pub async fn put_all(&self, shards: Vec<PutShard>) -> Result<(), PutError> {
        self.store_shards(shards, OtherContent::Stays).await
    }

    /// See [`crate::DiskKeeper::mend`].
    pub async fn put_repaired_shard(&self, shard: PutShard) -> Result<(), PutError> {
        self.store_shards(vec![shard], OtherContent::GivesWay).await
    }

    async fn store_shards(&self, shards: Vec<PutShard>, other_content: OtherContent) -> Result<(), PutError> {
        let disk = self.shared.disk;
        if let Some(why) = self.shared.failed.get().cloned().or_else(|| self.why_index_not_ready()) {
            return Err(PutError::DiskFailed { disk, why });
        }
        let shards = shards.into_iter().map(validate_put).collect::<Result<Vec<_>, _>>()?;
        // Take the room at once: callers that each hold a part could wait for one another.
        let mut all = self.wait_for_queue_room(shards.iter().map(|(_, payload)| payload.len()).sum()).await?;
        let mut jobs = Vec::new();
        let mut answers = Vec::new();
        for (header, payload) in shards {
            let room = all.split(payload.len().div_ceil(ROOM_UNIT).min(all.num_permits())).expect("so many are left");
            let (answer, answered) = oneshot::channel();
            jobs.push(Job::Put(PutJob { header, payload, other_content, answer, room }));
            answers.push(answered);
        }
        let closed = || PutError::Unavailable { why: self.why_closed() };
        self.queue.push_all(jobs).map_err(|Closed| closed())?;
        for answered in answers {
            answered.await.map_err(|_| closed())??;
        }
        Ok(())
    }

    /// See [`crate::ShardStore::get`].
    pub async fn get(&self, address: &ShardAddress) -> Result<VerifiedShard, GetError> {
        self.read_verified(address, Source::Any).await
    }

    /// See [`crate::DiskKeeper::scrub`].
    pub async fn scrub_shard(&self, address: &ShardAddress) -> Result<ShardHeader, GetError> {
        self.read_verified(address, Source::Medium).await.map(|shard| *shard.header())
    }

    /// See [`crate::DiskKeeper::list`].
    pub async fn list_shards(&self, after: Option<ShardAddress>, limit: usize) -> Result<Vec<ListedShard>, ListError> {
        if let Some(why) = self.why_index_not_ready() {
            return Err(ListError::DiskUnavailable { disk: self.shared.disk, why });
        }
        let shared = Arc::clone(&self.shared);
        self.run_blocking(move || shared.list_shards(after.as_ref(), limit))
            .await
            .unwrap_or_else(|why| Err(ListError::Unavailable { why }))
    }

    /// See [`crate::DiskKeeper::erase`].
    pub async fn erase(&self, permit: &ErasePermit) -> Result<EraseResult, EraseError> {
        let disk = self.shared.disk;
        if let Some(permitted) = permit.disk()
            && permitted != disk
        {
            return Err(EraseError::OtherDisk { disk, permitted });
        }
        if let Some(why) = self.why_index_not_ready() {
            return Err(EraseError::DiskFailed { disk, why });
        }
        // The writer syncs the tombstones first. From then on the disk refuses these shards, and after a crash it
        // finishes the erasure by itself. A hole without a tombstone would look like damage, and be repaired.
        let (answer, answered) = oneshot::channel();
        let job = Job::Erase(EraseJob { scopes: permit.scopes().to_vec(), anew: false, answer });
        self.queue.push(job).map_err(|Closed| EraseError::Unavailable { why: self.why_closed() })?;
        answered.await.unwrap_or_else(|_| Err(EraseError::Unavailable { why: self.why_closed() }))?;
        let shared = Arc::clone(&self.shared);
        let scopes = permit.scopes().to_vec();
        self.run_blocking(move || shared.erase_tombstoned_shards(&scopes))
            .await
            .unwrap_or_else(|why| Err(EraseError::Unavailable { why }))
    }

    /// Does what erase orders need beside [`Self::erase`].
    pub async fn run_erase_chore(&self, chore: Chore) -> Result<ChoreResult, EraseError> {
        if let Some(why) = self.why_index_not_ready() {
            return Err(EraseError::DiskFailed { disk: self.shared.disk, why });
        }
        let shared = Arc::clone(&self.shared);
        let queue = Arc::clone(&self.queue);
        self.run_blocking(move || chore::run_erase_chore(&shared, &queue, &chore))
            .await
            .unwrap_or_else(|why| Err(EraseError::Unavailable { why }))
    }

    /// Pins the cluster's voters, from the genesis file whose digest the marker holds; durable when it returns. Voters
    /// that are already pinned stay. Fails if other voters are pinned.
    pub fn pin_policy(&self, policy: &Policy) -> Result<(), TrustError> {
        let disk = self.shared.disk;
        let _turn = self.trust_turn.lock().unwrap_or_else(PoisonError::into_inner);
        match self.current_trust() {
            Ok(trust) if trust.pinned == policy.fingerprint() => Ok(()),
            Ok(_) => Err(TrustError::OtherPolicy { disk }),
            Err(TrustError::NotPinned { .. }) => {
                self.store_trust(DiskTrust::newly_pinned(disk, self.cluster, policy.clone()))
            }
            Err(error) => Err(error),
        }
    }

    /// The newest checkpoint that the disk has verified. A permit must prove that its checkpoint extends this one.
    pub fn newest_checkpoint(&self) -> Result<TreeHead, TrustError> {
        let trust = self.trust.lock().unwrap_or_else(PoisonError::into_inner);
        trust.as_ref().map(|trust| trust.newest).map_err(Clone::clone)
    }

    /// The fingerprint of the policy that the disk trusts now.
    pub fn trusted_policy_fingerprint(&self) -> Result<PolicyFingerprint, TrustError> {
        let trust = self.trust.lock().unwrap_or_else(PoisonError::into_inner);
        trust.as_ref().map(|trust| trust.policy.fingerprint()).map_err(Clone::clone)
    }

    /// Verifies a change of voters against the previous voters, and stores the new policy; durable when it returns.
    /// Blocks for an fsync. An error leaves the disk's trust unchanged.
    pub fn accept_voter_change(&self, change: &VoterChangeProof) -> Result<(), PermitError> {
        let _turn = self.trust_turn.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(self.store_trust(self.current_trust()?.after_voter_change(change)?)?)
    }

    /// Verifies a permit and stores its checkpoint; durable when it returns. Blocks for an fsync. After an error
    /// nothing may be erased. After [`Chore::Screen`], the permit leaves out the items that the disk does not hold.
    pub fn verify_permit_and_advance_trust(&self, proof: &PermitProof) -> Result<ErasePermit, PermitError> {
        let _turn = self.trust_turn.lock().unwrap_or_else(PoisonError::into_inner);
        let pinned = self.current_trust()?;
        let (mut permit, newest) = ErasePermit::verify(&pinned, proof)?;
        // The checkpoint is durable before any shard goes, so that the disk follows no ledger without this record,
        // unless two people sign a restore.
        if newest != pinned.newest {
            self.store_trust(DiskTrust { newest, ..pinned })?;
        }
        // An item that is fenced and not here needs no tombstone. If the index cannot say so, the scope stays, and the
        // erasure reports the fault.
        let is_index_ready = self.why_index_not_ready().is_none();
        if is_index_ready {
            permit.retain_scopes(|scope| self.shared.index.is_fenced_and_empty(scope) != Ok(true));
        }
        Ok(permit)
    }

    /// Verifies and stores a newer checkpoint; durable when it returns. Blocks for an fsync. An error leaves the disk's
    /// trust unchanged.
    pub fn accept_checkpoint(&self, proof: &CheckpointProof) -> Result<(), PermitError> {
        let _turn = self.trust_turn.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(self.store_trust(self.current_trust()?.after_checkpoint(proof)?)?)
    }

    fn current_trust(&self) -> Result<DiskTrust, TrustError> {
        self.trust.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The caller holds `trust_turn`.
    fn store_trust(&self, next: DiskTrust) -> Result<(), TrustError> {
        let gone = |why| TrustError::Io { path: DiskTrust::file_path(&self.shared.path), what: "write", why };
        let _running = self.shared.running.track_operation();
        self.shared.stop_writes_if_marker_gone().map_err(gone)?;
        trust::write(&self.shared.path, &next)?;
        *self.trust.lock().unwrap_or_else(PoisonError::into_inner) = Ok(next);
        Ok(())
    }

    /// Refuses new puts, writes the queued ones, and closes the index cleanly.
    pub async fn shutdown(&self) {
        self.refuse_new_puts();
        let writer = self.writer.lock().unwrap_or_else(PoisonError::into_inner).take();
        let shared = Arc::clone(&self.shared);
        let ended = task::spawn_blocking(move || {
            if writer.is_some_and(|writer| writer.join().is_err()) {
                tracing::error!(disk = %shared.disk, "writer thread had panicked");
            }
            if let Err(error) = shared.index.flush() {
                tracing::warn!(disk = %shared.disk, %error, "index was not closed cleanly: opening scans what it lacks");
            }
        });
        if let Err(error) = ended.await {
            tracing::error!(disk = %self.shared.disk, %error, "shutdown did not end");
        }
    }

    /// Shuts the disk down, and waits until the last read has ended and its files are closed. Only then can another
    /// disk be opened in its folder. Never returns if a read hangs for ever.
    pub async fn shutdown_and_close_files(self: Arc<Self>) {
        self.shutdown().await;
        let mut shared = Arc::clone(&self.shared);
        drop(self);
        let last = loop {
            match Arc::try_unwrap(shared) {
                Ok(last) => break last,
                Err(held) => shared = held,
            }
            tokio::time::sleep(RELEASE_LOOK).await;
        };
        if let Err(error) = task::spawn_blocking(move || drop(last)).await {
            tracing::error!(%error, "a disk was not closed");
        }
    }

    /// Refuses new puts. Queued puts are still written.
    pub(crate) fn refuse_new_puts(&self) {
        self.shared.segments.stop_scans();
        self.room.close();
        self.queue.close();
    }

    /// Waits for room in the queue.
    async fn wait_for_queue_room(&self, bytes: usize) -> Result<OwnedSemaphorePermit, PutError> {
        let units = bytes.div_ceil(ROOM_UNIT).min(self.room_units);
        let units = u32::try_from(units).expect("the largest payload has few units");
        Arc::clone(&self.room)
            .acquire_many_owned(units)
            .await
            .map_err(|_| PutError::Unavailable { why: self.why_closed() })
    }

    async fn read_verified(&self, address: &ShardAddress, source: Source) -> Result<VerifiedShard, GetError> {
        if let Some(why) = self.why_index_not_ready() {
            return Err(GetError::DiskUnavailable { disk: self.shared.disk, why });
        }
        let shared = Arc::clone(&self.shared);
        let address = *address;
        self.run_blocking(move || shared.read_verified(&address, source))
            .await
            .unwrap_or_else(|why| Err(GetError::Unavailable { why }))
    }

    /// Runs `work` off the async threads, a bounded number at once.
    async fn run_blocking<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> Result<T, String> {
        let turn = Arc::clone(&self.reads).acquire_owned().await.map_err(|error| error.to_string())?;
        let worked = task::spawn_blocking(move || {
            // Hold the permit inside the task, which keeps running if the caller is cancelled.
            let _turn = turn;
            work()
        });
        worked.await.map_err(|error| error.to_string())
    }

    /// Why the index cannot be used yet, if so. Before recovery ends it would miss shards that are on the disk.
    fn why_index_not_ready(&self) -> Option<String> {
        let is_recovered = self.shared.recovered.get().is_some();
        let why = || self.shared.failed.get().cloned().unwrap_or_else(|| "its index is being built".to_owned());
        (!is_recovered).then(why)
    }

    fn why_closed(&self) -> String {
        self.shared.failed.get().cloned().unwrap_or_else(|| "the disk is closed".to_owned())
    }
}

impl Drop for Disk {
    /// Waits for a writer that [`Disk::shutdown`] has not ended. That thread would otherwise close the index while the
    /// process exits, and RocksDB aborts when it finds its globals destroyed. A writer that hangs is abandoned.
    fn drop(&mut self) {
        self.refuse_new_puts();
        let Some(writer) = self.writer.get_mut().unwrap_or_else(PoisonError::into_inner).take() else { return };
        let deadline = std::time::Instant::now() + DROP_TIMEOUT;
        while !writer.is_finished() {
            if std::time::Instant::now() > deadline {
                return tracing::warn!(disk = %self.shared.disk, "the writer of a closed disk does not end");
            }
            thread::sleep(Duration::from_millis(1));
        }
    }
}

/// The state of a disk's own thread, which recovers the index and then runs the writer.
struct Life {
    shared: Arc<Shared>,
    queue: Arc<Queue>,
    settings: StoreSettings,
}

impl Life {
    fn recover_and_run_writer(self, report: RecoveryReport, said: &mpsc::SyncSender<Result<(), String>>) {
        let outcome = recover_index_and_erasures(&self.shared, report);
        let (report, resume) = match outcome {
            Ok(recovered) => recovered,
            Err(why) => {
                self.queue.close_and_drop_jobs();
                // If the disk was closed meanwhile, this is not a failure of the disk.
                let _ = said.send(Err(if self.shared.segments.are_scans_stopped() {
                    why
                } else {
                    self.shared.stop_writes(why)
                }));
                return;
            }
        };
        self.shared.used_bytes.store(resume.used_bytes, Ordering::Relaxed);
        let start = Start {
            next_segment: resume.next_segment,
            previous: resume.previous,
            segment_bytes: self.settings.segment_bytes,
            group_bytes: self.settings.group_bytes,
            probe_after: self.settings.probe_after,
        };
        self.shared.recovered.set(report).expect("a disk is opened once");
        let _ = said.send(Ok(()));
        let files = Arc::clone(&self.shared.files);
        Writer::new(self.shared, self.queue, files, &start).run();
    }
}

fn recover_index_and_erasures(shared: &Shared, mut report: RecoveryReport) -> Result<(RecoveryReport, Resume), String> {
    let disk = shared.disk;
    let index = &shared.index;
    let resume = recovery::bring_index_up_to_date(disk, &shared.segments, index, &mut report)
        .map_err(|error| error.to_string())?;
    if report.rebuilt.is_some() {
        index.mark_complete(disk).map_err(|error| error.to_string())?;
    }
    let freed = Freed::read(&shared.path, disk);
    report.segments_missing.retain(|number| !freed.contains(*number));
    log_recovery(disk, &shared.path, &report);
    shared.lock_missing_segments().extend(&report.segments_missing);
    // Finish interrupted erases: their tombstones are synced, but their payloads may remain. If hole punching fails,
    // the disk is marked as failed, which stops writes but not reads.
    let pending = index.pending_erasures().map_err(|error| error.to_string())?;
    if let Err(error) = shared.erase_tombstoned_shards(&pending) {
        tracing::error!(%disk, %error, "erase that was interrupted is not complete");
    }
    Ok((report, resume))
}

/// Validates a put's payload size and checksum, and builds its header.
fn validate_put(shard: PutShard) -> Result<(ShardHeader, bytes::Bytes), PutError> {
    let PutShard { disk: _, address, chunk, tag, sealed_bytes, payload, payload_crc32c } = shard;
    let found = payload.len();
    let payload_bytes = match u32::try_from(found) {
        Ok(bytes) if (1..=PAYLOAD_BYTES_MAX).contains(&found) => bytes,
        Ok(_) | Err(_) => return Err(PutError::PayloadSize { found, max: PAYLOAD_BYTES_MAX }),
    };
    let computed = crc32c(&payload);
    match payload_crc32c {
        Some(announced) if announced != computed => {
            return Err(PutError::ChecksumMismatch { address, announced, found: computed });
        }
        Some(_) | None => {}
    }
    let header = ShardHeader { address, chunk, tag, sealed_bytes, payload_bytes, payload_crc32c: computed };
    Ok((header, payload))
}

/// Opens the index, or creates an empty one. The report gets the reason if a rebuild is needed.
fn open_or_create_index(path: &Path, disk: DiskId, report: &mut RecoveryReport) -> Result<Index, String> {
    let folder = path.join(marker::INDEX_FOLDER);
    if report.rebuilt.is_none() {
        match Index::open(&folder, disk).map_err(|error| error.to_string())? {
            Opened::Ready(index) => return Ok(index),
            Opened::Unfinished(index) => {
                report.rebuilt = Some("it was being built".to_owned());
                return Ok(index);
            }
            Opened::Unusable(why) => report.rebuilt = Some(why),
        }
    }
    Index::replace_with_empty(&folder, disk).map_err(|error| error.to_string())
}

fn log_recovery(disk: DiskId, path: &Path, report: &RecoveryReport) {
    let path = path.display();
    if let Some(why) = &report.rebuilt {
        tracing::info!(%disk, %path, why, shards = report.shards_indexed, "index was built from the segments");
    }
    if report.torn_bytes > 0 {
        tracing::info!(%disk, %path, bytes = report.torn_bytes, "unacknowledged writes of a crash were discarded");
    }
    for range in &report.damaged {
        let crate::DamagedRange { segment, offset, length } = range;
        tracing::error!(%disk, %path, segment, offset, bytes = length, "acknowledged records are damaged");
    }
    for segment in &report.segments_missing {
        tracing::error!(%disk, %path, segment, "segment is missing");
    }
}
