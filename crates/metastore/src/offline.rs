//! Offline access to a stopped node's metadata: inspecting it, and starting a new Raft group from it.
//!
//! The state may be behind the log. No log entry is applied durably here, since a replica with a newer log may have
//! different entries. The resulting state is only computed in memory.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use bytes::Bytes;
use strongroom_types::{
    NodeId,
    rows::{Overlay, Rows},
};

use crate::{
    applier::{Applier, EntryPosition, Members},
    config::MetastoreConfig,
    guard,
    log_store::LogStore,
    metastore::{Folders, OpenError},
    raft::{self, Batch, Entry, LogId, Opaque, Payload, PeerNode, RaftMembership, Vote},
    state_machine::StateMachine,
    store_error::StoreError,
};

pub use crate::guard::RollbackGuard;

/// The replica of a stopped node.
pub struct Replica {
    node: NodeId,
    state: StateMachine,
    log: LogStore,
    applier: Arc<dyn Applier>,
}

/// The last entry of a log. Ordered as Raft compares logs: by term, then by index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, minicbor::Encode, minicbor::Decode)]
pub struct LogEnd {
    #[n(0)]
    pub term: u64,
    #[n(1)]
    pub index: u64,
}

impl LogEnd {
    pub(crate) const fn from_log_id(id: LogId) -> Self {
        Self { term: id.leader_id.term, index: id.index }
    }
}

/// The parameters of a new Raft group.
pub struct NewGroup {
    /// This node's peer address.
    pub address: String,
    /// Must be later than every earlier term.
    pub term: u64,
    /// The entry that the log must end with.
    pub after: LogEnd,
    /// The first command.
    pub command: Bytes,
}

impl Replica {
    /// Opens the metadata; `None` if the node has none. Fails if the node is running.
    pub fn open(config: &MetastoreConfig, applier: Arc<dyn Applier>) -> Result<Option<Self>, OpenError> {
        if !has_metadata(&config.dir) {
            return Ok(None);
        }
        // Check before opening the guard, which writes to it.
        LogStore::check_not_in_use(&config.dir.join("raft-log"))?;
        let (_, state, log) = Folders::new(config).open_guard_and_stores(config.node, Arc::clone(&applier))?;
        Ok(Some(Self { node: config.node, state, log, applier }))
    }

    /// The last entry of the log; `None` if the node never had one.
    #[must_use]
    pub fn log_end(&self) -> Option<LogEnd> {
        self.log.last_log_id().max(self.state.last_applied()).map(LogEnd::from_log_id)
    }

    /// The newest term that the node has voted in or heard of.
    pub fn term(&self) -> Result<u64, StoreError> {
        Ok(self.log.vote()?.map_or(0, |vote| vote.leader_id.term))
    }

    /// Index of the last purged entry.
    #[must_use]
    pub fn purged_index(&self) -> u64 {
        self.log.last_purged().map_or(0, |purged| purged.index)
    }

    /// Whether the digest recomputed from all rows equals the stored one.
    pub fn matches_stored_digest(&self) -> Result<bool, StoreError> {
        Ok(self.state.view().live.recompute_digest()? == self.state.digest())
    }

    /// Runs `look` on the rows as they will be once the whole log is applied.
    pub fn read_at_log_end<T>(&self, look: impl FnOnce(&mut dyn Rows) -> T) -> Result<T, StoreError> {
        let view = self.state.view();
        let rows = view.rows();
        let mut overlay = Overlay::new(&*rows);
        let first = self.state.last_applied().map_or(0, |applied| applied.index + 1);
        for entry in self.log.entries_from(first)? {
            let index = entry.log_id.index;
            let at = EntryPosition { term: entry.log_id.leader_id.term, index };
            let failed = |source| StoreError::Apply { index, source };
            match entry.payload {
                Payload::Blank => {}
                Payload::Normal(batch) => {
                    let commands = batch.commands.into_iter().map(|command| command.0).collect::<Vec<_>>();
                    self.applier.apply(&mut overlay, at, &commands).map_err(failed)?;
                }
                Payload::Membership(members) => {
                    self.applier.members_changed(&mut overlay, at, &Members::from(&members)).map_err(failed)?;
                }
            }
        }
        Ok(look(&mut overlay))
    }

    /// Makes this node the only voter of a new group that continues its log, starting with the given command. Atomic
    /// and idempotent. The log must end at `group.after`.
    pub fn start_new_group(&self, group: NewGroup) -> Result<(), StoreError> {
        let end = self.log_end();
        if end.is_some_and(|end| end.term >= group.term) {
            return Ok(());
        }
        if end != Some(group.after) {
            return Err(StoreError::NotAtEnd { expected: group.after.index, found: end.map_or(0, |end| end.index) });
        }
        let at = |index| raft::log_id(group.term, self.node.0, index);
        let first = group.after.index + 1;
        let peers = BTreeMap::from([(self.node.0, PeerNode { address: group.address })]);
        let members = RaftMembership::from(peers);
        let batch = Batch::new(vec![Opaque(group.command)]);
        let entries = [
            Entry { log_id: at(first), payload: Payload::Membership(members) },
            Entry { log_id: at(first + 1), payload: Payload::Normal(batch) },
        ];
        self.log.append_new_group_entries_and_vote(Vote::new(group.term, self.node.0), &entries)
    }
}

/// Reads the guard of a stopped node, also on a read-only disk. A missing or damaged guard gives the default.
#[must_use]
pub fn read_guard(config: &MetastoreConfig) -> RollbackGuard {
    guard::read(&config.guard_file, config.node).unwrap_or_default()
}

/// Whether a folder holds metadata, even incomplete.
#[must_use]
pub fn has_metadata(folder: &Path) -> bool {
    folder.join("raft-log/db").exists() || folder.join("state/CURRENT").exists()
}
