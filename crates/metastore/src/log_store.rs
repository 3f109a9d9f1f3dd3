//! The Raft log and the vote, in a RocksDB of their own.
//!
//! A vote, an append, a truncation and a purge are on disk before they are acknowledged; a purge never passes the
//! durable snapshot; and reads return what was appended, without gaps. Only the `committed` mark is written without its
//! own fsync: it is a hint that saves replay, the next append syncs it, and losing it loses nothing that a majority
//! holds.
//!
//! RocksDB's write-ahead log is read up to its first damage, and refused unless the damage comes after the last synced
//! write ([`crate::synced`]): silently dropping acknowledged votes or entries would break Raft's guarantees.

use std::{
    fmt::Debug,
    io,
    ops::{Bound, RangeBounds},
    path::Path,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

use openraft::{
    LogState, OptionalSend, RaftLogReader,
    storage::{IOFlushed, RaftLogStorage},
};
use rocksdb::{
    ColumnFamily, DB, DBCompressionType, DBRecoveryMode, Direction, FlushOptions, IteratorMode, Options, ReadOptions,
    WriteBatch, WriteOptions,
};
use strongroom_types::NodeId;
use tokio::sync::watch;

use crate::{
    durable,
    encoding::{self, EntryRow, LogIdRow, VoteRow},
    guard::Guard,
    raft::{Entry, LogId, TypeConfig, Vote},
    rocks::base_options,
    store_error::{StoreError, Tried, is_corruption, run_blocking},
    synced::Synced,
};

const META: &str = "meta";
const LOG: &str = "log";
const KEY_NODE: &[u8] = b"node";
const KEY_VOTE: &[u8] = b"vote";
const KEY_PURGED: &[u8] = b"purged";
const KEY_COMMITTED: &[u8] = b"committed";
const KEY_WRITES: &[u8] = b"writes";

/// Limit on the stored bytes of entries in one read for replication; a single larger entry goes alone.
const REPLICATION_BYTES: usize = 1 << 20;

/// The log of one node. Clones share it.
#[derive(Clone)]
pub(crate) struct LogStore {
    log: Arc<Log>,
}

struct Log {
    db: DB,
    guard: Arc<Guard>,
    /// Last entry of the newest durable snapshot; `None` if purges are not limited by it (tests of the log alone).
    durable_snapshot: Option<watch::Receiver<Option<LogId>>>,
    tail: Mutex<Tail>,
    /// Held through each synced write.
    synced: Mutex<Synced>,
    /// Size of the log when it was opened, plus all bytes appended since.
    bytes: AtomicU64,
}

/// Both ends of the log, and the last entry that this node knows to be committed.
#[derive(Clone, Copy)]
struct Tail {
    purged: Option<LogId>,
    last: Option<LogId>,
    committed: Option<LogId>,
}

impl LogStore {
    /// Opens or creates the log in `folder`, which has been claimed.
    pub(crate) fn open(
        folder: &Path,
        node: NodeId,
        guard: Arc<Guard>,
        durable_snapshot: Option<watch::Receiver<Option<LogId>>>,
    ) -> Result<Self, StoreError> {
        let db_folder = folder.join("db");
        durable::create_folder(&db_folder)?;
        let db = open_database(&db_folder)?;
        // Opening has flushed everything that it recovered to synced SST files.
        let synced = Mutex::new(Synced::create_with_count(&db_folder, synced_write_count(&db)?)?);
        let tail = Mutex::new(Tail { purged: None, last: None, committed: None });
        let log = Log { db, guard, durable_snapshot, tail, synced, bytes: AtomicU64::new(0) };
        log.bytes.store(log.stored_bytes()?, Ordering::Relaxed);
        log.check_or_write_owner(node)?;
        let purged = log.read_meta::<LogIdRow>(KEY_PURGED)?.map(LogId::from);
        let last = log.last_entry()?.map(|entry| entry.log_id).or(purged);
        let committed = log.read_meta::<LogIdRow>(KEY_COMMITTED)?.map(LogId::from);
        *log.lock_tail() = Tail { purged, last, committed };
        Ok(Self { log: Arc::new(log) })
    }

    /// Checks that no other process has the log open.
    pub(crate) fn check_not_in_use(folder: &Path) -> Result<(), StoreError> {
        let path = folder.join("db");
        if !path.exists() {
            return Ok(());
        }
        // With these options RocksDB takes the lock and then fails, before it reads or changes anything.
        let mut options = base_options();
        options.set_error_if_exists(true);
        options.create_if_missing(false);
        match DB::open_cf_with_opts(&options, &path, column_family_options()) {
            Err(error) if error.to_string().contains("lock file") => Err(StoreError::InUse),
            // Other problems are reported by the real open.
            Ok(_) | Err(_) => Ok(()),
        }
    }

    pub(crate) fn vote(&self) -> Result<Option<Vote>, StoreError> {
        Ok(self.log.read_meta::<VoteRow>(KEY_VOTE)?.map(Into::into))
    }

    pub(crate) fn last_log_id(&self) -> Option<LogId> {
        self.log.lock_tail().last
    }

    pub(crate) fn last_purged(&self) -> Option<LogId> {
        self.log.lock_tail().purged
    }

    /// An id in `said` that conflicts with an entry committed here, if any. `applied` also counts as committed.
    pub(crate) async fn first_conflict_with_committed(
        &self,
        said: Vec<LogId>,
        applied: Option<LogId>,
    ) -> Result<Option<LogId>, StoreError> {
        let Tail { purged, committed, .. } = *self.log.lock_tail();
        let committed = committed.max(applied);
        // Terms never fall along a log. This also finds a conflict with entries that are purged here.
        let is_too_late = |id: &&LogId| {
            committed
                .is_some_and(|committed| id.index <= committed.index && id.leader_id.term > committed.leader_id.term)
        };
        if let Some(other) = said.iter().find(is_too_late) {
            return Ok(Some(*other));
        }
        let is_known = |id: &LogId| [purged, committed].into_iter().flatten().any(|known| known.index == id.index);
        let is_inside = |id: &LogId| {
            id.index > purged.map_or(0, |purged| purged.index)
                && id.index < committed.map_or(0, |committed| committed.index)
        };
        let (known, rest): (Vec<_>, Vec<_>) = said.into_iter().partition(is_known);
        if let Some(other) = known.into_iter().find(|id| ![purged, committed].contains(&Some(*id))) {
            return Ok(Some(other));
        }
        // Usually empty: a leader resends committed entries only if it does not know this node's progress.
        let inside = rest.into_iter().filter(is_inside).collect::<Vec<_>>();
        if inside.is_empty() {
            return Ok(None);
        }
        self.run_blocking_on_log(move |log| {
            for id in inside {
                let here = log.read_entries(id.index, id.index + 1, usize::MAX)?;
                if here.first().is_some_and(|here| here.log_id != id) {
                    return Ok(Some(id));
                }
            }
            Ok(None)
        })
        .await
    }

    /// Size of the log when it was opened, plus all bytes appended since.
    pub(crate) fn opening_size_plus_appended_bytes(&self) -> u64 {
        self.log.bytes.load(Ordering::Relaxed)
    }

    /// Truncates entries that conflict with a snapshot installed outside openraft. No entry from the conflict on was
    /// ever committed.
    pub(crate) fn truncate_conflicts_with_snapshot(&self, installed: LogId) -> Result<(), StoreError> {
        let there = self.log.read_entries(installed.index, installed.index.saturating_add(1), usize::MAX)?;
        let has_other_entry = there.first().is_some_and(|entry| entry.log_id != installed);
        if has_other_entry {
            self.log.truncate(installed.index)?;
        }
        Ok(())
    }

    /// Every entry from this index on.
    pub(crate) fn entries_from(&self, start: u64) -> Result<Vec<Entry>, StoreError> {
        self.log.read_entries(start, u64::MAX, usize::MAX)
    }

    /// Makes an empty log continue from the last entry of a snapshot.
    pub(crate) fn continue_after_snapshot(&self, last: LogId) -> Result<(), StoreError> {
        self.log.save_vote(Vote::new(last.leader_id.term, last.leader_id.node_id))?;
        self.log.purge(last)
    }

    /// Appends the first entries of a new group, with the vote of their term, in one write.
    pub(crate) fn append_new_group_entries_and_vote(&self, vote: Vote, entries: &[Entry]) -> Result<(), StoreError> {
        self.log.write_synced("begin a new group", |batch| {
            batch.put_cf(self.log.column_family(META)?, KEY_VOTE, encoding::to_bytes(&VoteRow::from(vote)));
            for entry in entries {
                let form = encoding::to_bytes(&EntryRow::from(entry));
                batch.put_cf(self.log.column_family(LOG)?, entry.log_id.index.to_be_bytes(), form);
                // The only voter has the entry, so it is committed. The mark gets it applied at startup, before a
                // snapshot is written for other nodes.
                batch.put_cf(
                    self.log.column_family(META)?,
                    KEY_COMMITTED,
                    encoding::to_bytes(&LogIdRow::from(entry.log_id)),
                );
            }
            Ok(())
        })?;
        self.log.lock_tail().last = entries.last().map(|entry| entry.log_id);
        Ok(self.log.guard.record_vote(vote)?)
    }

    /// Compacts the log to drop purged entries, and returns the files that it had before.
    pub(crate) fn compact(&self) -> Result<Vec<std::path::PathBuf>, StoreError> {
        let cf = self.log.column_family(LOG)?;
        // Flush both column families first: only then does RocksDB delete its write-ahead log, which also holds the
        // entries.
        self.log
            .db
            .flush_cfs_opt(&[cf, self.log.column_family(META)?], &FlushOptions::default())
            .tried("flush the log")?;
        crate::rocks::compact_fully(&self.log.db, LOG, cf)
    }

    async fn run_blocking_on_log<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Log) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let log = Arc::clone(&self.log);
        run_blocking(move || work(&log)).await
    }
}

/// The end of a stopped node's log.
pub(crate) struct LogTail {
    pub(crate) vote: Option<Vote>,
    pub(crate) purged: Option<LogId>,
    pub(crate) entries: Vec<Entry>,
}

impl LogTail {
    /// Reads the log of `node` from the index `first` on, without changing it.
    pub(crate) fn read(folder: &Path, node: NodeId, first: u64) -> Result<Self, StoreError> {
        let (db, _) = open_read_only(&folder.join("db"))?;
        if let Some(found) = read_meta::<u64>(&db, KEY_NODE)?.filter(|found| *found != node.0) {
            return Err(StoreError::OtherNode { found, expected: node.0 });
        }
        let first = first.to_be_bytes();
        let log = db.cf_handle(LOG).ok_or(StoreError::ColumnFamily(LOG))?;
        let rows = db.iterator_cf(log, IteratorMode::From(&first, Direction::Forward));
        let entries = rows.map(|row| row.tried("read the log").and_then(|(key, form)| decode_entry(&key, &form)));
        Ok(Self {
            vote: read_meta::<VoteRow>(&db, KEY_VOTE)?.map(Into::into),
            purged: read_meta::<LogIdRow>(&db, KEY_PURGED)?.map(Into::into),
            entries: entries.collect::<Result<_, _>>()?,
        })
    }
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<Entry>> {
        let (start, end) = to_half_open_range(&range);
        self.run_blocking_on_log(move |log| log.read_entries(start, end, usize::MAX)).await.map_err(io::Error::from)
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        self.run_blocking_on_log(move |log| log.read_entries(start, end, REPLICATION_BYTES))
            .await
            .map_err(io::Error::from)
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.vote()?)
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<TypeConfig>> {
        let tail = *self.log.lock_tail();
        Ok(LogState { last_purged_log_id: tail.purged, last_log_id: tail.last })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let vote = *vote;
        self.run_blocking_on_log(move |log| log.save_vote(vote)).await.map_err(io::Error::from)
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        self.log.save_committed(committed).map_err(io::Error::from)
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(self.log.read_meta::<LogIdRow>(KEY_COMMITTED)?.map(Into::into))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut forms = Vec::new();
        let mut last = None;
        for entry in entries {
            last = Some(entry.log_id);
            forms.push((entry.log_id.index, encoding::to_bytes(&EntryRow::from(&entry))));
        }
        // Raft reads, sends and applies entries once this returns. Waiting for the sync here keeps the state and the
        // committed mark from ever being ahead of the log on disk.
        self.run_blocking_on_log(move |log| log.append(&forms, last)).await?;
        callback.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last_kept: Option<LogId>) -> io::Result<()> {
        let from = last_kept.map_or(0, |id| id.index + 1);
        self.run_blocking_on_log(move |log| log.truncate(from)).await.map_err(io::Error::from)
    }

    async fn purge(&mut self, log_id: LogId) -> io::Result<()> {
        self.run_blocking_on_log(move |log| log.purge(log_id)).await.map_err(io::Error::from)
    }
}

impl Log {
    fn check_or_write_owner(&self, node: NodeId) -> Result<(), StoreError> {
        match self.read_meta::<u64>(KEY_NODE)? {
            Some(found) if found == node.0 => Ok(()),
            Some(found) => Err(StoreError::OtherNode { found, expected: node.0 }),
            None => self.write_synced("claim the log", |batch| {
                batch.put_cf(self.column_family(META)?, KEY_NODE, encoding::to_bytes(&node.0));
                Ok(())
            }),
        }
    }

    fn save_vote(&self, vote: Vote) -> Result<(), StoreError> {
        self.write_synced("save the vote", |batch| {
            batch.put_cf(self.column_family(META)?, KEY_VOTE, encoding::to_bytes(&VoteRow::from(vote)));
            Ok(())
        })?;
        Ok(self.guard.record_vote(vote)?)
    }

    /// The mark only spares a replay, so losing or deleting it loses no entry.
    fn save_committed(&self, committed: Option<LogId>) -> Result<(), StoreError> {
        let cf = self.column_family(META)?;
        let written = match committed {
            Some(id) => self.db.put_cf(cf, KEY_COMMITTED, encoding::to_bytes(&LogIdRow::from(id))),
            None => self.db.delete_cf(cf, KEY_COMMITTED),
        };
        written.tried("save the committed mark")?;
        self.lock_tail().committed = committed;
        Ok(())
    }

    fn append(&self, forms: &[(u64, Vec<u8>)], last: Option<LogId>) -> Result<(), StoreError> {
        let Some(last) = last else { return Ok(()) };
        self.write_synced("append to the log", |batch| {
            let cf = self.column_family(LOG)?;
            for (index, form) in forms {
                batch.put_cf(cf, index.to_be_bytes(), form);
            }
            Ok(())
        })?;
        self.lock_tail().last = Some(last);
        let bytes: usize = forms.iter().map(|(_, form)| form.len()).sum();
        self.bytes.fetch_add(u64::try_from(bytes).expect("a length in memory fits"), Ordering::Relaxed);
        Ok(())
    }

    /// Estimated size of the entries.
    fn stored_bytes(&self) -> Result<u64, StoreError> {
        let size = |name: &str| self.db.property_int_value_cf(self.column_family(LOG)?, name).tried("measure the log");
        let tables = size("rocksdb.estimate-live-data-size")?;
        let memory = size("rocksdb.cur-size-all-mem-tables")?;
        Ok(tables.unwrap_or(0) + memory.unwrap_or(0))
    }

    /// Drops the entries that conflict with the leader's, which were therefore never committed. The write is synced
    /// before the leader's entries are appended, so that a crash cannot leave old entries behind new ones.
    fn truncate(&self, from: u64) -> Result<(), StoreError> {
        self.write_synced("truncate the log", |batch| {
            batch.delete_range_cf(self.column_family(LOG)?, from.to_be_bytes(), u64::MAX.to_be_bytes());
            Ok(())
        })?;
        let last = self.last_entry()?.map(|entry| entry.log_id);
        let mut tail = self.lock_tail();
        tail.last = last.or(tail.purged);
        Ok(())
    }

    /// Drops the entries that a durable snapshot holds. The mark is in the same write: without it, a restarted node
    /// would take the purged entries for a gap, or an emptied log for a new one.
    fn purge(&self, upto: LogId) -> Result<(), StoreError> {
        self.check_snapshot_covers(upto)?;
        self.write_synced("purge the log", |batch| {
            batch.delete_range_cf(self.column_family(LOG)?, 0_u64.to_be_bytes(), (upto.index + 1).to_be_bytes());
            batch.put_cf(self.column_family(META)?, KEY_PURGED, encoding::to_bytes(&LogIdRow::from(upto)));
            Ok(())
        })?;
        let mut tail = self.lock_tail();
        tail.purged = Some(upto);
        tail.last = tail.last.max(Some(upto));
        Ok(())
    }

    /// A purged entry that no durable snapshot holds would be lost to this node, so the log does not rely on Raft here.
    fn check_snapshot_covers(&self, upto: LogId) -> Result<(), StoreError> {
        let Some(durable) = self.durable_snapshot.as_ref().map(|durable| *durable.borrow()) else { return Ok(()) };
        if durable >= Some(upto) {
            return Ok(());
        }
        let durable = durable.map_or_else(|| "nothing".to_owned(), |id| id.to_string());
        Err(StoreError::PurgeBeyondSnapshot { asked: upto.to_string(), durable })
    }

    /// Entries with index in `[start, end)`, as many as fit into `bytes_max`, but at least one if there is one.
    fn read_entries(&self, start: u64, end: u64, bytes_max: usize) -> Result<Vec<Entry>, StoreError> {
        if start >= end {
            return Ok(Vec::new());
        }
        let mut options = ReadOptions::default();
        options.set_iterate_upper_bound(end.to_be_bytes());
        let first = start.to_be_bytes();
        let mode = IteratorMode::From(&first, Direction::Forward);
        let mut entries: Vec<Entry> = Vec::new();
        let mut bytes_total = 0_usize;
        for row in self.db.iterator_cf_opt(self.column_family(LOG)?, options, mode) {
            let (key, form) = row.tried("read the log")?;
            bytes_total = bytes_total.saturating_add(form.len());
            if bytes_total > bytes_max && !entries.is_empty() {
                break;
            }
            let entry = decode_entry(&key, &form)?;
            if let Some(previous) = entries.last().filter(|previous| previous.log_id.index + 1 != entry.log_id.index) {
                return Err(StoreError::LogGap { expected: previous.log_id.index + 1, found: entry.log_id.index });
            }
            entries.push(entry);
        }
        Ok(entries)
    }

    fn last_entry(&self) -> Result<Option<Entry>, StoreError> {
        let Some(row) = self.db.iterator_cf(self.column_family(LOG)?, IteratorMode::End).next() else {
            return Ok(None);
        };
        let (key, form) = row.tried("read the log")?;
        decode_entry(&key, &form).map(Some)
    }

    fn read_meta<T: for<'b> minicbor::Decode<'b, ()>>(&self, key: &[u8]) -> Result<Option<T>, StoreError> {
        read_meta(&self.db, key)
    }

    fn write_synced(
        &self,
        act: &'static str,
        fill: impl FnOnce(&mut WriteBatch) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let mut batch = WriteBatch::default();
        fill(&mut batch)?;
        let mut synced = self.synced.lock().unwrap_or_else(PoisonError::into_inner);
        batch.put_cf(self.column_family(META)?, KEY_WRITES, encoding::to_bytes(&synced.next_write_number()));
        let mut options = WriteOptions::default();
        options.set_sync(true);
        self.db.write_opt(batch, &options).tried(act)?;
        synced.check_log_in_place()?;
        Ok(synced.increment_write_count()?)
    }

    fn column_family(&self, name: &'static str) -> Result<&ColumnFamily, StoreError> {
        self.db.cf_handle(name).ok_or(StoreError::ColumnFamily(name))
    }

    fn lock_tail(&self) -> std::sync::MutexGuard<'_, Tail> {
        self.tail.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn open_database(path: &Path) -> Result<DB, StoreError> {
    // Open read-only first: opening for writing permanently drops everything after the damage.
    let options = match Synced::read_write_count(path)? {
        Some(_) => open_read_only(path)?.1,
        None => database_options(DBRecoveryMode::TolerateCorruptedTailRecords),
    };
    check_opened(path, DB::open_cf_with_opts(&options, path, column_family_options()))
}

/// Opens a log that has all its synced writes, and returns the options under which it does.
fn open_read_only(path: &Path) -> Result<(DB, Options), StoreError> {
    let synced = Synced::read_write_count(path)?;
    // Without the count of synced writes, any hole could be in an acknowledged write.
    let options = database_options(match synced {
        Some(_) => DBRecoveryMode::PointInTime,
        None => DBRecoveryMode::TolerateCorruptedTailRecords,
    });
    let db = check_opened(path, DB::open_cf_with_opts_for_read_only(&options, path, column_family_options(), false))?;
    let found = synced_write_count(&db)?;
    match synced {
        Some(synced) if found < synced => Err(StoreError::LogShort { path: path.to_owned(), found, synced }),
        Some(_) | None => Ok((db, options)),
    }
}

fn check_opened(path: &Path, opened: Result<DB, rocksdb::Error>) -> Result<DB, StoreError> {
    match opened {
        Err(source) if is_corruption(&source) => Err(StoreError::LogDamaged { path: path.to_owned(), source }),
        opened => opened.tried("open the log"),
    }
}

/// The number of the last synced write that a database holds.
fn synced_write_count(db: &DB) -> Result<u64, StoreError> {
    Ok(read_meta(db, KEY_WRITES)?.unwrap_or(0))
}

fn read_meta<T: for<'b> minicbor::Decode<'b, ()>>(db: &DB, key: &[u8]) -> Result<Option<T>, StoreError> {
    let meta = db.cf_handle(META).ok_or(StoreError::ColumnFamily(META))?;
    let bytes = db.get_cf(meta, key).tried("read the log's meta row")?;
    Ok(bytes.map(|bytes| encoding::from_bytes("a meta row of the log", &bytes)).transpose()?)
}

fn decode_entry(key: &[u8], form: &[u8]) -> Result<Entry, StoreError> {
    let entry = Entry::from(encoding::from_bytes::<EntryRow>("a log entry", form)?);
    let found = entry.log_id.index;
    match <[u8; 8]>::try_from(key).map(u64::from_be_bytes) {
        Ok(index) if index == found => Ok(entry),
        Ok(expected) => Err(StoreError::LogGap { expected, found }),
        Err(_) => Err(StoreError::LogGap { expected: u64::MAX, found }),
    }
}

fn to_half_open_range(range: &impl RangeBounds<u64>) -> (u64, u64) {
    let start = match range.start_bound() {
        Bound::Included(start) => *start,
        Bound::Excluded(before) => before.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let end = match range.end_bound() {
        Bound::Included(last) => last.saturating_add(1),
        Bound::Excluded(end) => *end,
        Bound::Unbounded => u64::MAX,
    };
    (start, end)
}

fn column_family_options() -> [(&'static str, Options); 3] {
    [("default", Options::default()), (META, Options::default()), (LOG, log_column_options())]
}

fn database_options(recovery: DBRecoveryMode) -> Options {
    let mut options = base_options();
    options.set_wal_recovery_mode(recovery);
    options.set_max_total_wal_size(128 << 20);
    options.set_max_open_files(256);
    options
}

fn log_column_options() -> Options {
    let mut options = Options::default();
    options.set_compression_type(DBCompressionType::Lz4);
    options.set_write_buffer_size(32 << 20);
    options
}
