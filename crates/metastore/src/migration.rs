//! Reads the metadata that an earlier release wrote, and builds this release's metadata from it.
//!
//! The earlier folder is only read, and none of its log entries is applied: today's rules would decide them otherwise.
//! The new folder has an empty log. It has either the migrated state with its snapshot, or no state at all.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use bytes::Bytes;
use strongroom_types::{
    NodeId,
    rows::{Overlay, Rows, TableId},
};

use crate::{
    applier::Members,
    catalog::MachineApplier,
    config::MetastoreConfig,
    digest::StateDigest,
    durable,
    guard::{self, Guard, RollbackGuard},
    live::{Applied, Change, Live, StateView},
    log_store::{LogStore, LogTail},
    metastore::{Folders, OpenError},
    offline::LogEnd,
    raft::{self, Payload, Vote},
    snapshot,
    state_machine::{self, StateMachine},
    store_error::StoreError,
};

pub use crate::durable::EarlierFormat;

/// A state database of an earlier release, open for reading.
pub struct EarlierState {
    view: StateView,
    applied: Applied,
}

/// The replica of a stopped node of an earlier release.
pub struct EarlierReplica {
    node: NodeId,
    pub state: EarlierState,
    log: LogTail,
    guard: RollbackGuard,
}

/// The row changes of a migration.
pub struct Changes(BTreeMap<(TableId, Vec<u8>), Option<Vec<u8>>>);

/// The format of the metadata in `folder`, if an earlier release wrote it.
#[must_use]
pub fn read_earlier_format(folder: &Path) -> Option<EarlierFormat> {
    durable::read_earlier_format(&folder.join("raft-log"))
}

impl EarlierState {
    /// The state in a node's folder of metadata, as it was last flushed. The node may be running.
    pub fn open_in_metadata(folder: &Path) -> Result<Self, StoreError> {
        Self::open(&state_machine::find_live_folder(&folder.join("state"))?)
    }

    /// A state database, such as one that [`Self::export`] wrote.
    pub fn open(database: &Path) -> Result<Self, StoreError> {
        let (live, applied) = Live::open_read_only(database)?;
        Ok(Self { view: StateView { live: live.into() }, applied })
    }

    #[must_use]
    pub fn last_applied(&self) -> Option<LogEnd> {
        self.applied.last.map(LogEnd::from_log_id)
    }

    /// The digest as it is stored. The first releases stored none of the rows.
    #[must_use]
    pub fn digest(&self) -> StateDigest {
        self.applied.digest()
    }

    #[must_use]
    pub fn members(&self) -> Members {
        Members::from(self.applied.membership.membership())
    }

    /// Runs `change` on a copy of the rows in memory.
    pub fn dry_run<T, E>(&self, change: impl FnOnce(&mut dyn Rows) -> Result<T, E>) -> Result<(T, Changes), E> {
        let rows = self.view.rows();
        let mut overlay = Overlay::new(&*rows);
        let found = change(&mut overlay)?;
        Ok((found, Changes(overlay.into_changes())))
    }

    /// Writes this state durably into the new folder `to`, for the nodes that are behind.
    pub fn export(&self, to: &Path) -> Result<(), StoreError> {
        copy_database(self.view.live.path(), to)?;
        // Such a node may have attested the erasure of a key whose row is deleted here, and still in the files.
        let before = Live::open_and_adopt(to)?.compact_wrapped_keys()?;
        if let Some(path) = before.into_iter().find(|file| file.exists()) {
            return Err(StoreError::SnapshotFile { path, detail: "it was not compacted".to_owned() });
        }
        // RocksDB syncs only what it needs, and an order vouches for every file, and for the absence of others.
        list_database_files(to)?.iter().try_for_each(|name| durable::sync(&to.join(name)))?;
        Ok(durable::sync(to)?)
    }
}

impl EarlierReplica {
    /// Opens the replica read-only. Fails if the node is running.
    pub fn open(config: &MetastoreConfig) -> Result<Self, OpenError> {
        LogStore::check_not_in_use(&config.dir.join("raft-log"))?;
        let state = EarlierState::open_in_metadata(&config.dir)?;
        let first_unapplied = state.last_applied().map_or(0, |applied| applied.index + 1);
        let log = LogTail::read(&config.dir.join("raft-log"), config.node, first_unapplied)?;
        let guard = guard::read(&config.guard_file, config.node)?;
        Ok(Self { node: config.node, state, log, guard })
    }

    /// The last entry of the log.
    #[must_use]
    pub fn log_end(&self) -> Option<LogEnd> {
        self.last_log_id().map(LogEnd::from_log_id)
    }

    /// The newest term that the node has voted in or heard of.
    #[must_use]
    pub fn term(&self) -> u64 {
        let voted = self.log.vote.map_or(0, |vote| vote.leader_id.term);
        voted.max(self.guard.term).max(self.log_end().map_or(0, |end| end.term))
    }

    /// Size and root of the checkpoint that the node cosigned last.
    #[must_use]
    pub const fn last_cosigned(&self) -> Option<(u64, [u8; 32])> {
        self.guard.cosigned
    }

    /// The indexes of the entries after the state that a migration must not drop if they are committed: a change of
    /// the members, an entry with a command that is not `dispensable`, and the last purged entry.
    pub fn unapplied_entries(&self, dispensable: impl Fn(&Bytes) -> bool) -> Vec<u64> {
        let purged = self.log.purged.filter(|purged| Some(*purged) > self.state.applied.last);
        let needed = self.log.entries.iter().filter(|entry| match &entry.payload {
            Payload::Blank => false,
            Payload::Normal(batch) => !batch.commands.iter().all(|command| dispensable(&command.0)),
            Payload::Membership(_) => true,
        });
        purged.into_iter().chain(needed.map(|entry| entry.log_id)).map(|id| id.index).collect()
    }

    /// Writes this node's new metadata into the new folder `to`: `state` with `changes`, as the result of one further
    /// entry, which `leader` is taken to have written in `term`.
    pub fn write_migrated(
        &self,
        state: &EarlierState,
        changes: &Changes,
        (term, leader): (u64, NodeId),
        to: &Path,
    ) -> Result<(), OpenError> {
        durable::check_or_write_folder_header(&to.join("state"), "state")?;
        let database = state_machine::select_live_folder_and_remove_others(&to.join("state"))?;
        copy_database(state.view.live.path(), &database)?;
        let last = raft::log_id(term, leader.0, state.applied.index() + 1);
        changes.write(&Live::open_and_adopt(&database)?, last)?;
        let (machine, log) = self.open_new_stores(to)?;
        machine.snapshots().build_from_live_state(&machine.view().live)?;
        log.continue_after_snapshot(last)?;
        Ok(self.keep_own_term(&log)?)
    }

    /// Writes metadata without a state into the new folder `to`, so that the node takes a snapshot from its leader.
    ///
    /// A voter must not forget what it has acknowledged. But all that this one did is in the migrated state, and no
    /// node without that state can be elected. So its guard stops asking for the earlier log.
    pub fn write_empty(&self, guard_file: &Path, to: &Path) -> Result<(), OpenError> {
        let (_, log) = self.open_new_stores(to)?;
        self.keep_own_term(&log)?;
        let guard = Guard::open(guard_file, self.node, false)?;
        // A log that was set back is not excused: it may lack entries of the migrated cluster.
        guard.check_no_rollback(log.vote()?, self.last_log_id())?;
        Ok(guard.forget_log_position().map_err(StoreError::from)?)
    }

    fn last_log_id(&self) -> Option<raft::LogId> {
        let last = self.log.entries.last().map(|entry| entry.log_id);
        last.max(self.log.purged).max(self.state.applied.last)
    }

    fn open_new_stores(&self, folder: &Path) -> Result<(StateMachine, LogStore), OpenError> {
        // The node's own guard is left alone, so that the earlier folder opens until the node has run on the new one.
        let config = MetastoreConfig::new(folder, self.node, folder.join("guard-when-migrated.cbor"));
        Guard::open(&config.guard_file, self.node, true)?;
        let (_, state, log) = Folders::new(&config).open_guard_and_stores(self.node, Arc::new(MachineApplier))?;
        Ok((state, log))
    }

    /// A node must not vote again in a term that it has seen.
    fn keep_own_term(&self, log: &LogStore) -> Result<(), StoreError> {
        if log.vote()?.is_some_and(|vote| vote.leader_id.term > self.term()) {
            return Ok(());
        }
        log.append_new_group_entries_and_vote(Vote::new(self.term() + 1, self.node.0), &[])
    }
}

impl Changes {
    /// A hash that identifies these changes.
    #[must_use]
    pub fn hash(&self) -> [u8; 32] {
        let changes: Vec<_> = self.0.iter().map(|((table, key), value)| (table.0, key, value)).collect();
        blake3::hash(&crate::encoding::to_bytes(&changes)).into()
    }

    #[must_use]
    pub fn row_count(&self) -> usize {
        self.0.len()
    }

    fn write(&self, live: &Live, last: raft::LogId) -> Result<(), StoreError> {
        let mut applied = live.read_applied()?;
        let mut all = Vec::new();
        for ((table, key), new) in &self.0 {
            let old = live.read_row(*table, key)?;
            old.iter().for_each(|old| applied.sum.subtract_row(*table, key, old));
            new.iter().for_each(|new| applied.sum.add_row(*table, key, new));
            all.push(Change { table: *table, key: key.clone(), old, new: new.clone() });
        }
        applied.last = Some(last);
        live.write_entry_changes(&all, &applied)?;
        live.flush()
    }
}

/// Copies a closed database durably. Its large files are shared where both folders are on one file system.
pub fn copy_database(from: &Path, to: &Path) -> Result<(), StoreError> {
    durable::create_folder(to)?;
    Ok(snapshot::link_or_copy_files(from, to, list_database_files(from)?.iter().map(String::as_str))?)
}

/// A hash of the names and bytes of a closed database's files.
pub fn hash_database(folder: &Path) -> Result<[u8; 32], StoreError> {
    let names = list_database_files(folder)?;
    let files: Result<Vec<_>, _> = names.iter().map(|name| snapshot::hash_file(&folder.join(name), name)).collect();
    Ok(blake3::hash(&crate::encoding::to_bytes(&files?)).into())
}

fn list_database_files(folder: &Path) -> Result<Vec<String>, StoreError> {
    let mut names = durable::list_entry_names(folder)?;
    names.retain(|name| name != "LOCK" && !name.starts_with("LOG"));
    Ok(names)
}
