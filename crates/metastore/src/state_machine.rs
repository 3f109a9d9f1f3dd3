//! The replicated state machine: applies entries to rows, and builds and installs snapshots.
//!
//! An entry is applied atomically (its rows, the position and the digest are one write batch), and a failed entry stops
//! the node. A snapshot is durable and signed before Raft is told of it, except at startup and shutdown, when Raft may
//! get an unsigned one that is never sent.
//!
//! ```text
//! state/CURRENT         names the live folder
//! state/live-00000003/  the live database
//! state/live-00000004/  a snapshot that is being installed: becomes live when CURRENT names it, else removed at open
//! ```

use std::{
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, OnceLock, PoisonError, RwLock},
    time::{Duration, Instant},
};

use bytes::Bytes;
use futures::{Stream, TryStreamExt};
use openraft::{
    OptionalSend, RaftSnapshotBuilder,
    storage::{EntryResponder, RaftStateMachine},
};
use strongroom_engine::read_cache::ReadCache;
use strongroom_types::{
    NodeId,
    rows::{Overlay, Rows},
};
use tokio::sync::watch;

use crate::{
    applier::{Applier, EntryPosition, Members},
    digest::StateDigest,
    durable,
    live::{Applied, Change, Live, StateView},
    raft::{Entry, LogId, Opaque, Outcomes, Payload, Snapshot, SnapshotMeta, StoredMembership, TypeConfig},
    recent_digests::RecentDigests,
    signing::{Collected, Signing},
    snapshot::{SnapshotFolder, Snapshots},
    store_error::{StoreError, run_blocking},
};

const POINTER_FILE: &str = "CURRENT";
/// The state is flushed after this much time spent applying entries. Unflushed entries are replayed after a crash,
/// before the node serves. An entry takes longer as the state grows, so a limit on entries or bytes would not bound
/// that time.
pub(crate) const REPLAY_MAX: Duration = Duration::from_secs(2);

/// The state of one node. Clones share it.
#[derive(Clone)]
pub(crate) struct StateMachine {
    state: Arc<State>,
}

struct State {
    folder: PathBuf,
    applier: Arc<dyn Applier>,
    live: RwLock<Arc<Live>>,
    /// Folders of states that a snapshot replaced. Each stays until its last reader is done.
    replaced: Mutex<Vec<std::path::PathBuf>>,
    /// The position of the live database. Changed only by apply and install, which openraft never runs concurrently.
    applied: Mutex<Applied>,
    /// Time spent applying entries since [`REPLAY_MAX`] last caused a flush.
    unflushed: Mutex<Duration>,
    recent: Mutex<RecentDigests>,
    applied_index: watch::Sender<u64>,
    snapshots: Snapshots,
    /// Set once Raft runs. Before that, signatures cannot be collected.
    signing: OnceLock<Arc<Signing>>,
}

impl StateMachine {
    /// Opens or creates the state in `folder` and its snapshots in `snapshot_folder`, which have been claimed.
    pub(crate) fn open(folder: &Path, snapshot_folder: &Path, applier: Arc<dyn Applier>) -> Result<Self, StoreError> {
        let snapshots = Snapshots::open(snapshot_folder)?;
        let live = Live::open(&select_live_folder_and_remove_others(folder)?)?;
        let applied = live.read_applied()?;
        let (applied_index, _) = watch::channel(applied.index());
        let mut recent = RecentDigests::default();
        recent.push(&applied);
        let state = State {
            folder: folder.to_owned(),
            applier,
            live: RwLock::new(Arc::new(live)),
            replaced: Mutex::default(),
            applied: Mutex::new(applied),
            unflushed: Mutex::default(),
            recent: Mutex::new(recent),
            applied_index,
            snapshots,
            signing: OnceLock::new(),
        };
        Ok(Self { state: Arc::new(state) })
    }

    /// From here on each new snapshot is signed before Raft is told of it.
    pub(crate) fn enable_snapshot_signing(&self, signing: Arc<Signing>) {
        // Called once, where the node is opened.
        let _ = self.state.signing.set(signing);
    }

    /// See [`Applier::admit`].
    pub(crate) fn check_peer_command(&self, from: NodeId, command: &Bytes) -> Result<(), String> {
        self.state.applier.admit(from, command)
    }

    /// See [`Applier::check_readable`].
    pub(crate) fn check_command_decodable(&self, command: &Bytes) -> Result<(), String> {
        self.state.applier.check_readable(command)
    }

    /// Installs the newest snapshot if the state is behind it, and then returns that snapshot's last entry.
    ///
    /// A power cut can leave the state behind the purged log, and a received snapshot is durable before it is
    /// installed. openraft never installs a snapshot that is already stored, so it must not find the state behind one.
    pub(crate) fn catch_up_with_snapshot(&self, purged: Option<LogId>) -> Result<Option<LogId>, StoreError> {
        let applied = self.last_applied();
        let text = |id: Option<LogId>| id.map_or_else(|| "nothing".to_owned(), |id| id.to_string());
        let snapshot = self.state.snapshots.newest().filter(|newest| newest.manifest().last_log_id() > applied);
        let last = snapshot.as_ref().and_then(|snapshot| snapshot.manifest().last_log_id());
        if applied.max(last) < purged {
            return Err(StoreError::StateLost { applied: text(applied), purged: text(purged) });
        }
        if let Some(snapshot) = snapshot {
            tracing::info!(applied = text(applied), snapshot = text(last), "the state catches up with its snapshot");
            snapshot.verify()?;
            self.state.install_snapshot(&snapshot)?;
        }
        Ok(last)
    }

    /// Applies the next entry of the log. It blocks.
    pub(crate) fn apply_entry(&self, entry: Entry) -> Result<Outcomes, StoreError> {
        self.state.apply(entry)
    }

    pub(crate) fn view(&self) -> StateView {
        StateView { live: self.state.live() }
    }

    pub(crate) fn last_applied(&self) -> Option<LogId> {
        self.state.applied.lock().unwrap_or_else(PoisonError::into_inner).last
    }

    pub(crate) fn members(&self) -> Members {
        Members::from(self.state.applied().membership.membership())
    }

    pub(crate) fn watch_applied_index(&self) -> watch::Receiver<u64> {
        self.state.applied_index.subscribe()
    }

    pub(crate) fn digest(&self) -> (u64, StateDigest) {
        let applied = self.state.applied();
        (applied.index(), applied.digest())
    }

    pub(crate) fn digest_at(&self, index: u64) -> Option<StateDigest> {
        self.state.recent.lock().unwrap_or_else(PoisonError::into_inner).digest_at(index)
    }

    /// Folders of replaced states that are still on the disk.
    pub(crate) fn replaced_folders(&self) -> Vec<std::path::PathBuf> {
        let mut replaced = self.state.replaced.lock().unwrap_or_else(PoisonError::into_inner);
        replaced.retain(|folder| folder.exists());
        replaced.clone()
    }

    pub(crate) fn snapshots(&self) -> &Snapshots {
        &self.state.snapshots
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = Arc<SnapshotFolder>;
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let applied = self.state.applied();
        Ok((applied.last, applied.membership))
    }

    async fn apply<S>(&mut self, entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        let entries = entries.try_collect::<Vec<_>>().await?;
        let machine = self.clone();
        let applied = run_blocking(move || {
            for (entry, proposer) in entries {
                let outcomes = machine.apply_entry(entry)?;
                if let Some(proposer) = proposer {
                    proposer.send(outcomes);
                }
            }
            Ok(())
        });
        Ok(applied.await?)
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(&mut self, _: &SnapshotMeta, received: Arc<SnapshotFolder>) -> io::Result<()> {
        let state = Arc::clone(&self.state);
        let installed = run_blocking(move || {
            let own = if state.snapshots.owns(&received) { received } else { state.snapshots.import(&received)? };
            state.install_snapshot(&own)
        });
        Ok(installed.await?)
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        Ok(self.state.snapshot_for_raft().map(to_raft_snapshot))
    }
}

impl RaftSnapshotBuilder<TypeConfig> for StateMachine {
    type SnapshotData = Arc<SnapshotFolder>;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        loop {
            let state = Arc::clone(&self.state);
            let built = run_blocking(move || state.snapshots.build_from_live_state(&state.live())).await?;
            tracing::info!(snapshot = built.manifest().snapshot_id, "snapshot written");
            let (Some(signing), Some(signed)) = (self.state.signing.get(), built.manifest().state_to_sign()) else {
                return Ok(to_raft_snapshot(built));
            };
            match signing.collect_signatures(self, &signed).await {
                Collected::Proof(proof) => {
                    let state = Arc::clone(&self.state);
                    let snapshot = Arc::clone(&built);
                    run_blocking(move || state.snapshots.store_majority_proof(&snapshot, proof)).await?;
                    tracing::info!(snapshot = built.manifest().snapshot_id, "snapshot signed by most voters");
                    return Ok(to_raft_snapshot(built));
                }
                Collected::Lapsed => {}
                Collected::Stopped => return Ok(to_raft_snapshot(self.state.snapshot_for_raft().unwrap_or(built))),
            }
        }
    }
}

impl State {
    /// Applies one entry: runs the rules, writes one batch, then notifies waiters.
    fn apply(&self, entry: Entry) -> Result<Outcomes, StoreError> {
        let began = Instant::now();
        let view = StateView { live: self.live() };
        let mut applied = self.applied();
        let index = entry.log_id.index;
        let at = EntryPosition { term: entry.log_id.leader_id.term, index };
        let stored = view.rows();
        let rows = ReadCache::new(&*stored);
        let mut overlay = Overlay::new(&rows);
        let failed = |source| StoreError::Apply { index, source };
        let outcomes = match entry.payload {
            Payload::Blank => Vec::new(),
            Payload::Normal(batch) => {
                let commands = batch.commands.into_iter().map(|command| command.0).collect::<Vec<_>>();
                let outcomes = self.applier.apply(&mut overlay, at, &commands).map_err(failed)?;
                if outcomes.len() != commands.len() {
                    return Err(StoreError::OutcomeCount { index, commands: commands.len(), outcomes: outcomes.len() });
                }
                outcomes
            }
            Payload::Membership(membership) => {
                let members = Members::from(&membership);
                self.applier.members_changed(&mut overlay, at, &members).map_err(failed)?;
                applied.membership = StoredMembership::new(Some(entry.log_id), membership);
                Vec::new()
            }
        };
        let mut changes = Vec::new();
        for ((table, key), new) in overlay.into_changes() {
            let old = rows.read(table, &key).map_err(failed)?;
            if old != new {
                changes.push(Change { table, key, old, new });
            }
        }
        for change in &changes {
            if let Some(old) = &change.old {
                applied.sum.subtract_row(change.table, &change.key, old);
            }
            if let Some(new) = &change.new {
                applied.sum.add_row(change.table, &change.key, new);
            }
        }
        applied.last = Some(entry.log_id);
        view.live.write_entry_changes(&changes, &applied)?;
        self.publish_applied(applied);
        self.flush_if_replay_too_long(began.elapsed());
        Ok(Outcomes(outcomes.into_iter().map(|outcome| Opaque(Bytes::from(outcome))).collect()))
    }

    fn flush_if_replay_too_long(&self, took: Duration) {
        let mut unflushed = self.unflushed.lock().unwrap_or_else(PoisonError::into_inner);
        *unflushed += took;
        if *unflushed < REPLAY_MAX {
            return;
        }
        *unflushed = Duration::ZERO;
        let live = self.live();
        tokio::task::spawn_blocking(move || {
            // A failed flush loses nothing, since the log has the entries. A database that cannot write fails the next
            // entry.
            if let Err(error) = live.flush() {
                tracing::warn!(%error, "the state was not flushed");
            }
        });
    }

    /// Replaces the live database with a snapshot. Readers of the old one keep it until they are done.
    fn install_snapshot(&self, snapshot: &SnapshotFolder) -> Result<(), StoreError> {
        let name = self.next_live_folder_name()?;
        let path = self.folder.join(&name);
        snapshot.unpack_to_state_folder(&path)?;
        let live = Live::open(&path)?;
        let applied = live.read_applied()?;
        let manifest = snapshot.manifest();
        let is_at_other_entry = applied.last != manifest.last_log_id();
        // An older release's manifest has no valid digest; its files were checked instead.
        let has_other_rows = manifest.digest.is_some_and(|digest| *digest != applied.digest());
        if is_at_other_entry || has_other_rows {
            return Err(StoreError::SnapshotState { snapshot_id: manifest.snapshot_id.clone() });
        }
        // The new folder is checked and durable before the pointer names it, and the old one is given up only after
        // that. So a crash leaves the pointer at a whole state.
        durable::sync(&self.folder)?;
        durable::replace_file(&self.folder.join(POINTER_FILE), format!("{name}\n").as_bytes())?;
        let old = {
            let mut current = self.live.write().unwrap_or_else(PoisonError::into_inner);
            std::mem::replace(&mut *current, Arc::new(live))
        };
        self.replaced.lock().unwrap_or_else(PoisonError::into_inner).push(old.mark_for_removal());
        self.recent.lock().unwrap_or_else(PoisonError::into_inner).clear();
        tracing::info!(snapshot = manifest.snapshot_id, "snapshot installed");
        self.publish_applied(applied);
        Ok(())
    }

    /// The snapshot to report to Raft: the newest signed one, or else an unsigned one, which `network` does not send.
    fn snapshot_for_raft(&self) -> Option<Arc<SnapshotFolder>> {
        self.snapshots.newest_signed().or_else(|| self.snapshots.newest())
    }

    fn publish_applied(&self, applied: Applied) {
        let index = applied.index();
        self.recent.lock().unwrap_or_else(PoisonError::into_inner).push(&applied);
        *self.applied.lock().unwrap_or_else(PoisonError::into_inner) = applied;
        self.applied_index.send_replace(index);
    }

    fn next_live_folder_name(&self) -> Result<String, StoreError> {
        let names = durable::list_entry_names(&self.folder)?;
        let last = names.iter().filter_map(|name| parse_live_folder_number(name)).max().unwrap_or(0);
        Ok(live_folder_name(last + 1))
    }

    fn live(&self) -> Arc<Live> {
        Arc::clone(&self.live.read().unwrap_or_else(PoisonError::into_inner))
    }

    fn applied(&self) -> Applied {
        self.applied.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// Returns the folder that the pointer names, and removes others left by a crash. A new state gets its pointer before
/// its folder, so that a folder without a pointer is never taken for a new state.
pub(crate) fn select_live_folder_and_remove_others(folder: &Path) -> Result<PathBuf, StoreError> {
    let pointer = folder.join(POINTER_FILE);
    let others = durable::list_entry_names(folder)?.into_iter().filter(|name| parse_live_folder_number(name).is_some());
    let others = others.collect::<Vec<_>>();
    let current = match durable::read_file(&pointer)? {
        Some(bytes) => {
            let name = String::from_utf8_lossy(&bytes).trim_end().to_owned();
            if parse_live_folder_number(&name).is_none() {
                return Err(StoreError::Pointer { path: pointer });
            }
            name
        }
        None if others.is_empty() => {
            let name = live_folder_name(1);
            durable::replace_file(&pointer, format!("{name}\n").as_bytes())?;
            name
        }
        // Without the pointer, nothing tells the live state from one that was half installed.
        None => return Err(StoreError::Pointer { path: pointer }),
    };
    // Each of the others was either never named or has been replaced.
    for leftover in others.iter().filter(|name| **name != current) {
        durable::remove_folder(&folder.join(leftover))?;
    }
    let path = folder.join(current);
    durable::create_folder(&path)?;
    Ok(path)
}

/// The folder that the pointer names. Nothing is changed.
pub(crate) fn find_live_folder(folder: &Path) -> Result<PathBuf, StoreError> {
    let pointer = folder.join(POINTER_FILE);
    let number = durable::read_file(&pointer)?
        .and_then(|name| parse_live_folder_number(String::from_utf8_lossy(&name).trim_end()));
    Ok(folder.join(live_folder_name(number.ok_or(StoreError::Pointer { path: pointer })?)))
}

fn live_folder_name(number: u64) -> String {
    format!("live-{number:08}")
}

fn parse_live_folder_number(name: &str) -> Option<u64> {
    name.strip_prefix("live-")?.parse().ok()
}

fn to_raft_snapshot(folder: Arc<SnapshotFolder>) -> Snapshot {
    Snapshot { meta: folder.manifest().to_snapshot_meta(), snapshot: folder }
}
