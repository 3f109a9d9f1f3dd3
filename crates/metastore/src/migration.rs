//! Reads metadata of data version 1 and builds current metadata from it.
//!
//! The old folder is only read, and none of its log entries is applied: the current rules would decide them
//! differently. The new folder has a state, its snapshot and an empty log, like a loaded backup. Its last applied entry
//! is a new one that no old node has, so an old node can neither follow a migrated node nor be elected by it.

use std::{collections::BTreeMap, ops::RangeInclusive, path::Path, sync::Arc};

use bytes::Bytes;
use strongroom_custody::organisation::restore::TERMS_LEFT_OUT;
use strongroom_types::{
    NodeId,
    rows::{Overlay, Rows, TableId},
};

use crate::{
    applier::Members,
    catalog::MachineApplier,
    config::MetastoreConfig,
    durable, guard,
    live::{Applied, Change, Live, StateView},
    log_store::{LogStore, WholeLog},
    metastore::{Folders, OpenError},
    offline::LogEnd,
    raft::{self, LogId, Payload},
    state_machine,
    store_error::StoreError,
};

/// Names the [`Changes`] that a folder was made with. Written last.
const MARK_FILE: &str = "MIGRATED";

/// The replica of a stopped node, in data version 1.
pub struct OldReplica {
    node: NodeId,
    state: StateView,
    applied: Applied,
    log: WholeLog,
    cosigned: Option<(u64, [u8; 32])>,
}

/// The row changes of a migration.
pub struct Changes(BTreeMap<(TableId, Vec<u8>), Option<Vec<u8>>>);

impl Changes {
    /// A hash that identifies these changes.
    #[must_use]
    pub fn hash_hex(&self) -> String {
        let changes: Vec<_> = self.0.iter().map(|((table, key), value)| (table.0, key, value)).collect();
        blake3::hash(&crate::encoding::to_bytes(&changes)).to_string()
    }
}

impl OldReplica {
    /// Opens the replica read-only. Fails if the node is running.
    pub fn open(config: &MetastoreConfig) -> Result<Self, OpenError> {
        LogStore::check_not_in_use(&config.dir.join("raft-log"))?;
        let log = WholeLog::read(&config.dir.join("raft-log"), config.node)?;
        let (live, applied) = Live::open_read_only(&state_machine::find_live_folder(&config.dir.join("state"))?)?;
        let cosigned = guard::read_cosigned(&config.guard_file, config.node)?;
        Ok(Self { node: config.node, state: StateView { live: live.into() }, applied, log, cosigned })
    }

    /// The last applied entry.
    #[must_use]
    pub fn last_applied(&self) -> Option<LogEnd> {
        self.applied.last.map(LogEnd::from_log_id)
    }

    /// The last entry of the log.
    #[must_use]
    pub fn log_end(&self) -> Option<LogEnd> {
        let last = self.log.entries.last().map(|entry| entry.log_id);
        last.max(self.log.purged).max(self.applied.last).map(LogEnd::from_log_id)
    }

    /// The membership as of the last applied entry.
    #[must_use]
    pub fn members(&self) -> Members {
        Members::from(self.applied.membership.membership())
    }

    /// Size and root of the checkpoint that the node cosigned last.
    #[must_use]
    pub const fn last_cosigned(&self) -> Option<(u64, [u8; 32])> {
        self.cosigned
    }

    /// The commands in the log at these indexes; `None` if some are purged, or an entry changes the members.
    #[must_use]
    pub fn commands_in_range(&self, indexes: RangeInclusive<u64>) -> Option<Vec<Bytes>> {
        if self.log.purged.is_some_and(|purged| purged.index >= *indexes.start()) {
            return None;
        }
        let mut commands = Vec::new();
        for entry in self.log.entries.iter().filter(|entry| indexes.contains(&entry.log_id.index)) {
            match &entry.payload {
                Payload::Blank => {}
                Payload::Normal(batch) => commands.extend(batch.commands.iter().map(|command| command.0.clone())),
                Payload::Membership(_) => return None,
            }
        }
        Some(commands)
    }

    /// Runs `change` on an in-memory overlay of the rows. `change` also gets the leader of the last applied entry.
    pub fn dry_run<T, E>(&self, change: impl FnOnce(&mut dyn Rows, NodeId) -> Result<T, E>) -> Result<(T, Changes), E> {
        let rows = self.state.rows();
        let mut overlay = Overlay::new(&*rows);
        let found = change(&mut overlay, self.last_leader())?;
        Ok((found, Changes(overlay.into_changes())))
    }

    /// Writes this state with `changes` into `folder`, as the metadata of the node that `own` belongs to. The folder's
    /// contents are deleted first. After an error the folder is unusable.
    pub fn write_migrated_replica(&self, changes: &Changes, own: &Self, folder: &Path) -> Result<(), OpenError> {
        // Only the draft of a run that broke off can be here, and the old metadata that it was made of is untouched.
        durable::remove_folder(folder).map_err(StoreError::from)?;
        // Use a separate guard file, so that the old folder still opens until the node has run on the new one.
        let config = MetastoreConfig::new(folder, own.node, folder.join("guard-when-migrated.cbor"));
        let (_, state, log) = Folders::new(&config).open_guard_and_stores(own.node, Arc::new(MachineApplier))?;
        let live = state.view().live;
        let last = self.write_state(changes, &live)?;
        state.snapshots().build_from_live_state(&live)?;
        log.continue_after_snapshot(last)?;
        // A node that has voted in this term or a later one must not vote there again.
        if let Some(vote) = own.log.vote
            && vote.leader_id.term >= last.leader_id.term
        {
            log.append_new_group_entries_and_vote(vote, &[])?;
        }
        // The mark comes last, after the databases are closed: it tells the next run that this folder is complete.
        drop((live, state, log));
        Ok(durable::replace_file(&folder.join(MARK_FILE), changes.hash_hex().as_bytes()).map_err(StoreError::from)?)
    }

    fn write_state(&self, Changes(changes): &Changes, to: &Live) -> Result<LogId, StoreError> {
        let term = self.last_applied().map_or(0, |applied| applied.term) + TERMS_LEFT_OUT;
        let last = raft::log_id(term, self.last_leader().0, self.applied.index() + 1);
        let mut sum = to.copy_rows_from_checkpoint(self.state.live.path())?;
        let rows = self.state.rows();
        let mut all = Vec::new();
        for ((table, key), new) in changes {
            let old = rows.read(*table, key).map_err(|source| StoreError::Apply { index: last.index, source })?;
            old.iter().for_each(|old| sum.subtract_row(*table, key, old));
            new.iter().for_each(|new| sum.add_row(*table, key, new));
            all.push(Change { table: *table, key: key.clone(), old, new: new.clone() });
        }
        to.write_entry_changes(&all, &Applied { last: Some(last), membership: self.applied.membership.clone(), sum })?;
        to.flush()?;
        Ok(last)
    }

    fn last_leader(&self) -> NodeId {
        self.applied.last.map_or(self.node, |last| NodeId(last.leader_id.node_id))
    }
}

/// Whether a folder holds metadata of data version 1.
#[must_use]
pub fn has_data_version_1(folder: &Path) -> bool {
    durable::has_data_version_1(&folder.join("raft-log"), "raft-log")
}

/// The [name](Changes::hash_hex) of the changes that this folder was migrated with; `None` if it was not migrated, or the
/// migration did not finish.
pub fn read_migration_mark(folder: &Path) -> Result<Option<String>, StoreError> {
    Ok(durable::read_file(&folder.join(MARK_FILE))?.map(|mark| String::from_utf8_lossy(&mark).into_owned()))
}
