//! The metadata of a node that does not run: what it holds, and a new group that begins with it.
//!
//! The state may be behind the log. Nothing of the log is applied here for good: where another replica has more, its entries may be
//! others. What the state will be is tried out in memory.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use bytes::Bytes;
use openraft::CommittedLeaderId;
use strongroom_types::{
    NodeId,
    rows::{Overlay, Rows},
};

use crate::{
    applier::{Applier, EntryPosition, Members},
    config::MetastoreConfig,
    guard::Guard,
    log_store::LogStore,
    metastore::{Folders, OpenError},
    raft::{Batch, Entry, LogId, Opaque, Payload, PeerNode, RaftMembership, Vote},
    state_machine::StateMachine,
    store_error::StoreError,
};

/// The replica of a node that does not run.
pub struct Replica {
    node: NodeId,
    state: StateMachine,
    log: LogStore,
    applier: Arc<dyn Applier>,
}

/// The last entry of a log, in the order in which logs are newer than others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, minicbor::Encode, minicbor::Decode)]
pub struct LogEnd {
    #[n(0)]
    pub term: u64,
    #[n(1)]
    pub index: u64,
}

impl LogEnd {
    pub(crate) const fn of(id: LogId) -> Self {
        Self { term: id.leader_id.term, index: id.index }
    }
}

/// How a new group begins.
pub struct NewGroup {
    /// Where others reach this node.
    pub address: String,
    /// Later than every term before.
    pub term: u64,
    /// What the log has to end with.
    pub after: LogEnd,
    /// The first command.
    pub command: Bytes,
}

impl Replica {
    /// Opens the metadata; none where the node has none.
    ///
    /// # Errors
    /// [`OpenError`], also where the node runs.
    pub fn open(config: &MetastoreConfig, applier: Arc<dyn Applier>) -> Result<Option<Self>, OpenError> {
        if !is_there(&config.dir) {
            return Ok(None);
        }
        // Before the guard, which is written when it is opened.
        LogStore::check_free(&config.dir.join("raft-log"))?;
        let (_, state, log) = Folders::new(config).open(config.node, Arc::clone(&applier))?;
        Ok(Some(Self { node: config.node, state, log, applier }))
    }

    /// The last entry of its log; none where it has never seen any.
    #[must_use]
    pub fn end(&self) -> Option<LogEnd> {
        self.log.last().max(self.state.last_applied()).map(LogEnd::of)
    }

    /// The newest term that it has voted in or heard of.
    pub fn term(&self) -> Result<u64, StoreError> {
        Ok(self.log.vote()?.map_or(0, |vote| vote.leader_id.term))
    }

    /// The last entry that is not in its log any more.
    #[must_use]
    pub fn purged_index(&self) -> u64 {
        self.log.purged().map_or(0, |purged| purged.index)
    }

    /// Reads all rows, and answers whether they add up to the digest that is kept of them.
    pub fn has_its_digest(&self) -> Result<bool, StoreError> {
        Ok(self.state.view().live.recompute_digest()? == self.state.digest())
    }

    /// Looks at the rows as they will be once the whole log is applied.
    ///
    /// # Errors
    /// [`StoreError`] where an entry cannot be read or applied.
    pub fn at_end<T>(&self, look: impl FnOnce(&mut dyn Rows) -> T) -> Result<T, StoreError> {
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

    /// Makes this node the only voter of a new group that goes on from the end of its log, and whose first command is given. One
    /// write: it is done or not. Said again, it changes nothing.
    ///
    /// # Errors
    /// [`StoreError::NotAtEnd`] where the log does not end as it should, or it cannot be written.
    pub fn begin_anew(&self, group: NewGroup) -> Result<(), StoreError> {
        let end = self.end();
        if end.is_some_and(|end| end.term >= group.term) {
            return Ok(());
        }
        if end != Some(group.after) {
            return Err(StoreError::NotAtEnd { expected: group.after.index, found: end.map_or(0, |end| end.index) });
        }
        let at = |index| LogId::new(CommittedLeaderId::new(group.term, self.node.0), index);
        let first = group.after.index + 1;
        let peers = BTreeMap::from([(self.node.0, PeerNode { address: group.address })]);
        let members = RaftMembership::new(vec![[self.node.0].into()], peers);
        let batch = Batch::new(vec![Opaque(group.command)]);
        let entries = [
            Entry { log_id: at(first), payload: Payload::Membership(members) },
            Entry { log_id: at(first + 1), payload: Payload::Normal(batch) },
        ];
        self.log.begin_anew(Vote::new(group.term, self.node.0), &entries)
    }
}

/// What the guard of a node knows, also when its metadata is gone.
#[derive(Clone, Copy, Debug, Default)]
pub struct Guarded {
    /// The newest term that it has heard of.
    pub term: u64,
    /// Size and root of the checkpoint that it cosigned last.
    pub cosigned: Option<(u64, [u8; 32])>,
}

/// Reads the guard of a node that does not run. One that is gone or damaged knows nothing.
#[must_use]
pub fn guarded(config: &MetastoreConfig) -> Guarded {
    let guard = Guard::open(&config.guard_file, config.node, false);
    guard.map(|guard| Guarded { term: guard.term(), cosigned: guard.cosigned() }).unwrap_or_default()
}

/// Whether a node has metadata in a folder, or the rest of some.
#[must_use]
pub fn is_there(folder: &Path) -> bool {
    folder.join("raft-log/db").exists() || folder.join("state/CURRENT").exists()
}
