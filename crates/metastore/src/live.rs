//! The live state database and consistent views of it.
//!
//! Rows live in two column families: `keys` for the wrapped item keys (so that they can be compacted away when an item
//! is disposed of), `rows` for everything else; a stored key is the table's byte, then the row's key. The last applied
//! entry, the membership and the sum of all rows are one row of `meta`. All three families change in one write batch
//! per entry, so that a crash leaves the state after some entry, never in between.
//!
//! RocksDB's write-ahead log is off: the Raft log serves as one. RocksDB silently skips a zeroed part of its own, so a
//! power cut between blocks could leave a state with rows missing in the middle. SST files are synced before they are
//! used and all column families are flushed atomically, so a crash leaves the state of the last flush. The state is
//! flushed by a snapshot, on closing, and after some seconds of applying (`state_machine`).
//!
//! A [`StateView`] keeps the database that it was taken from open, even when a snapshot from the leader replaces it
//! meanwhile; the replaced folder is removed with the last view.

use std::{
    ops::{Bound, Deref},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use rocksdb::{
    BlockBasedIndexType, BlockBasedOptions, Cache, ColumnFamily, DB, DBCompressionType, FlushOptions, Options,
    ReadOptions, SnapshotWithThreadMode, WriteBatch, WriteOptions, checkpoint::Checkpoint,
};
use strongroom_types::{
    rows::{RowError, Rows, TableId},
    set_hash::SetHash,
};

use crate::{
    digest::{self, StateDigest},
    durable,
    encoding::{self, AppliedRow, LogIdRow, StoredMembershipRow},
    raft::{LogId, StoredMembership},
    rocks::base_options,
    store_error::{StoreError, Tried, is_corruption},
};

/// The table of wrapped item keys, which has a column family of its own.
pub const KEY_TABLE: TableId = TableId(9);

const ROWS: &str = "rows";
const KEYS: &str = "keys";
const META: &str = "meta";
const KEY_APPLIED: &[u8] = b"applied";
const KEY_VERSION: &[u8] = b"version";

/// Keys and values in key order.
type Pairs = Vec<(Vec<u8>, Vec<u8>)>;

/// Size of a write batch when a whole state is copied.
const BATCH_BYTES: usize = 1 << 20;

/// The last applied entry, with the membership and the sum of all rows after it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Applied {
    pub(crate) last: Option<LogId>,
    pub(crate) membership: StoredMembership,
    /// The sum of all rows.
    pub(crate) sum: SetHash,
}

impl Applied {
    /// The digest that replicas compare and voters sign.
    pub(crate) fn digest(&self) -> StateDigest {
        digest::state_digest(&encode_applied(self))
    }

    /// Index of the last applied entry; 0 before the first.
    pub(crate) fn index(&self) -> u64 {
        self.last.map_or(0, |id| id.index)
    }
}

/// One row that an entry changed.
#[derive(Debug)]
pub(crate) struct Change {
    pub(crate) table: TableId,
    pub(crate) key: Vec<u8>,
    pub(crate) old: Option<Vec<u8>>,
    pub(crate) new: Option<Vec<u8>>,
}

/// An open state database and its folder.
pub(crate) struct Live {
    // Dropped in this order: closed first, then removed if it has been replaced.
    db: DB,
    folder: LiveFolder,
}

struct LiveFolder {
    path: PathBuf,
    replaced: AtomicBool,
}

impl Drop for LiveFolder {
    fn drop(&mut self) {
        // A folder is marked only after the pointer durably names its successor, so no start will look for it.
        if self.replaced.load(Ordering::Acquire)
            && let Err(error) = durable::remove_folder(&self.path)
        {
            tracing::warn!(%error, "a replaced state folder stays until the next start");
        }
    }
}

impl Live {
    /// Opens the database in `path`, or creates an empty one.
    pub(crate) fn open(path: &Path) -> Result<Self, StoreError> {
        let live = Self::open_with_options(path, &database_options(), column_family_options())?;
        live.check_or_write_version()?;
        Ok(live)
    }

    /// Opens the copy of a database that any release wrote, which then has this release's data version.
    pub(crate) fn open_and_adopt(path: &Path) -> Result<Self, StoreError> {
        let live = Self::open_with_options(path, &database_options(), column_family_options())?;
        live.write_version()?;
        Ok(live)
    }

    /// Like [`Self::open`], for a bulk load: nothing is compacted before [`Self::compact_all`].
    pub(crate) fn open_for_bulk_load(path: &Path) -> Result<Self, StoreError> {
        let mut options = database_options();
        let mut columns = column_family_options();
        options.set_max_subcompactions(4);
        for (_, column) in &mut columns {
            column.set_disable_auto_compactions(true);
            column.set_write_buffer_size(128 << 20);
            // All rows end up in the lowest level.
            column.set_target_file_size_base(64 << 20);
        }
        let live = Self::open_with_options(path, &options, columns)?;
        live.check_or_write_version()?;
        Ok(live)
    }

    fn open_with_options(
        path: &Path,
        options: &Options,
        columns: [(&'static str, Options); 4],
    ) -> Result<Self, StoreError> {
        let db = match DB::open_cf_with_opts(options, path, columns) {
            Err(source) if is_corruption(&source) => {
                return Err(StoreError::StateDamaged { path: path.to_owned(), source });
            }
            opened => opened.tried("open the state")?,
        };
        Ok(Self { db, folder: LiveFolder { path: path.to_owned(), replaced: AtomicBool::new(false) } })
    }

    /// Reads the [`Applied`] of a RocksDB checkpoint, which it opens read-only.
    pub(crate) fn applied_in_checkpoint(path: &Path) -> Result<Applied, StoreError> {
        let db = open_checkpoint(path)?;
        Ok(read_applied(&db)?.0)
    }

    /// Opens a database of any version read-only. The sum is valid only if the current version wrote it.
    pub(crate) fn open_read_only(path: &Path) -> Result<(Self, Applied), StoreError> {
        let db = open_checkpoint(path)?;
        let (applied, _) = read_applied(&db)?;
        Ok((Self { db, folder: LiveFolder { path: path.to_owned(), replaced: AtomicBool::new(false) } }, applied))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.folder.path
    }

    /// Reads the [`Applied`] row. A database from an older release has no valid sum, so it is computed once from all
    /// rows and stored.
    pub(crate) fn read_applied(&self) -> Result<Applied, StoreError> {
        let (mut applied, has_sum) = read_applied(&self.db)?;
        if !has_sum {
            tracing::info!("all rows are read once, for a digest that voters can sign");
            applied.sum = self.recompute_row_sum()?.1;
            self.write_entry_changes(&[], &applied)?;
        }
        Ok(applied)
    }

    /// Copies all rows of another node's RocksDB checkpoint into this empty database, and returns their sum. The
    /// checkpoint's files are not reused: an index or a filter in them could hide a row from lookups although the sum
    /// counts it.
    pub(crate) fn copy_rows_from_checkpoint(&self, checkpoint: &Path) -> Result<SetHash, StoreError> {
        let from = open_checkpoint(checkpoint)?;
        let mut sum = SetHash::default();
        for name in [ROWS, KEYS] {
            let source = from.cf_handle(name).ok_or(StoreError::ColumnFamily(name))?;
            let target = self.column_family(name)?;
            let mut batch = WriteBatch::default();
            for row in from.iterator_cf(source, rocksdb::IteratorMode::Start) {
                let (key, value) = row.tried("read the rows of a snapshot")?;
                let (table, row_key) = key.split_first().ok_or(StoreError::Misplaced { column: name })?;
                if column_family_name(TableId(*table)) != name {
                    return Err(StoreError::Misplaced { column: name });
                }
                sum.add_row(TableId(*table), row_key, &value);
                batch.put_cf(target, &key, &value);
                if batch.size_in_bytes() >= BATCH_BYTES {
                    let full = std::mem::take(&mut batch);
                    self.db.write_opt(full, &write_options_without_wal()).tried("write the rows of a snapshot")?;
                }
            }
            self.db.write_opt(batch, &write_options_without_wal()).tried("write the rows of a snapshot")?;
        }
        Ok(sum)
    }

    /// Writes the changes of one entry and the new [`Applied`] in one batch.
    ///
    /// They stay in memory until a flush. The Raft log is synced, and is replayed after a crash. Rows and position share
    /// the batch, so that a replay neither skips a removal nor applies an entry to its own result.
    pub(crate) fn write_entry_changes(&self, changes: &[Change], applied: &Applied) -> Result<(), StoreError> {
        let mut batch = WriteBatch::default();
        for change in changes {
            let cf = self.table_cf(change.table)?;
            let key = stored_key(change.table, &change.key);
            match &change.new {
                Some(value) => batch.put_cf(cf, key, value),
                None => batch.delete_cf(cf, key),
            }
        }
        batch.put_cf(self.column_family(META)?, KEY_APPLIED, encode_applied(applied));
        self.db.write_opt(batch, &write_options_without_wal()).tried("write an entry's rows")
    }

    pub(crate) fn read_row(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        self.db.get_cf(self.table_cf(table)?, stored_key(table, key)).tried("read a row")
    }

    /// Flushes the memtables to SST files. Entries can be applied meanwhile.
    pub(crate) fn flush(&self) -> Result<(), StoreError> {
        let all = [self.column_family(ROWS)?, self.column_family(KEYS)?, self.column_family(META)?];
        self.db.flush_cfs_opt(&all, &FlushOptions::default()).tried("flush the state")
    }

    /// Compacts all SST files into one level.
    pub(crate) fn compact_all(&self) -> Result<(), StoreError> {
        self.flush()?;
        for name in [ROWS, KEYS, META] {
            self.db.compact_range_cf(self.column_family(name)?, None::<&[u8]>, None::<&[u8]>);
        }
        Ok(())
    }

    /// Writes a checkpoint of the whole database into a new folder, by hard links.
    pub(crate) fn write_checkpoint(&self, path: &Path) -> Result<(), StoreError> {
        let checkpoint = Checkpoint::new(&self.db).tried("begin a checkpoint of the state")?;
        checkpoint.create_checkpoint(path).tried("write a checkpoint of the state")
    }

    /// Compacts the column family of wrapped keys to its bottom level, so that deleted keys leave the disk. Returns the
    /// files that it had before.
    pub(crate) fn compact_wrapped_keys(&self) -> Result<Vec<PathBuf>, StoreError> {
        self.flush()?;
        crate::rocks::compact_fully(&self.db, KEYS, self.column_family(KEYS)?)
    }

    /// The sequence number of the newest write.
    pub(crate) fn latest_sequence_number(&self) -> u64 {
        self.db.latest_sequence_number()
    }

    /// Whether a reader holds a snapshot from before write `sequence`. Compactions keep the old rows for such a reader.
    pub(crate) fn has_reader_before(&self, sequence: u64) -> Result<bool, StoreError> {
        let oldest = self.db.property_int_value("rocksdb.oldest-snapshot-sequence").tried("look for readers")?;
        // Zero stands for no reader.
        Ok(oldest.is_none_or(|oldest| (1..sequence).contains(&oldest)))
    }

    /// Recomputes the state digest from all rows. Returns it with the index of the last applied entry.
    pub(crate) fn recompute_digest(&self) -> Result<(u64, StateDigest), StoreError> {
        let (applied, sum) = self.recompute_row_sum()?;
        Ok((applied.index(), Applied { sum, ..applied }.digest()))
    }

    /// The stored [`Applied`] and the recomputed sum of all rows, both from one snapshot.
    fn recompute_row_sum(&self) -> Result<(Applied, SetHash), StoreError> {
        let snapshot = self.db.snapshot();
        let form = snapshot.get_cf(self.column_family(META)?, KEY_APPLIED).tried("read the state's meta row")?;
        let (applied, _) = decode_applied(form)?;
        let mut sum = SetHash::default();
        for name in [ROWS, KEYS] {
            for row in snapshot.iterator_cf(self.column_family(name)?, rocksdb::IteratorMode::Start) {
                let (key, value) = row.tried("read all rows")?;
                if let Some((table, key)) = key.split_first() {
                    sum.add_row(TableId(*table), key, &value);
                }
            }
        }
        Ok((applied, sum))
    }

    /// Marks the folder for removal when its last reader is done.
    pub(crate) fn mark_for_removal(&self) -> PathBuf {
        self.folder.replaced.store(true, Ordering::Release);
        self.folder.path.clone()
    }

    fn check_or_write_version(&self) -> Result<(), StoreError> {
        let cf = self.column_family(META)?;
        match self.db.get_cf(cf, KEY_VERSION).tried("read the state's version")? {
            None => self.write_version(),
            Some(bytes) => match encoding::from_bytes::<u32>("the state's version", &bytes)? {
                durable::DATA_VERSION => Ok(()),
                found => Err(durable::FormatError::Unknown {
                    path: self.folder.path.clone(),
                    found: format!("strongroom state {found}"),
                    expected: format!("strongroom state {}", durable::DATA_VERSION),
                }
                .into()),
            },
        }
    }

    fn write_version(&self) -> Result<(), StoreError> {
        let version = encoding::to_bytes(&durable::DATA_VERSION);
        let written = self.db.put_cf_opt(self.column_family(META)?, KEY_VERSION, version, &write_options_without_wal());
        written.tried("write the state's version")
    }

    fn table_cf(&self, table: TableId) -> Result<&ColumnFamily, StoreError> {
        self.column_family(column_family_name(table))
    }

    fn column_family(&self, name: &'static str) -> Result<&ColumnFamily, StoreError> {
        self.db.cf_handle(name).ok_or(StoreError::ColumnFamily(name))
    }
}

/// A handle on the live state, which keeps changing. Use [`StateView::rows`] for a consistent view.
#[derive(Clone)]
pub struct StateView {
    pub(crate) live: Arc<Live>,
}

impl StateView {
    /// A consistent view of all rows at this moment.
    #[must_use]
    pub fn rows(&self) -> ReadRows<'_> {
        ReadRows { rows: SnapshotRows { live: &self.live, snapshot: self.live.db.snapshot() } }
    }
}

/// Rows as they stood after one entry. Derefs to `dyn Rows` behind a shared reference, so that nothing can be
/// written through it; to try changes out, put an [`strongroom_types::rows::Overlay`] on top.
pub struct ReadRows<'a> {
    rows: SnapshotRows<'a>,
}

impl ReadRows<'_> {
    /// Index of the last entry applied to these rows; 0 before the first.
    pub fn applied_index(&self) -> Result<u64, RowError> {
        let read = || {
            let cf = self.rows.live.column_family(META)?;
            let row = self.rows.snapshot.get_cf(cf, KEY_APPLIED).tried("read the state's meta row")?;
            Ok(decode_applied(row)?.0.index())
        };
        read().map_err(|error: StoreError| RowError::Store(error.to_string()))
    }
}

impl<'a> Deref for ReadRows<'a> {
    type Target = dyn Rows + 'a;

    fn deref(&self) -> &Self::Target {
        &self.rows
    }
}

/// The only implementation of [`Rows`] here. Private, and handed out only behind shared references: its two
/// writing methods cannot be reached.
struct SnapshotRows<'a> {
    live: &'a Live,
    snapshot: SnapshotWithThreadMode<'a, DB>,
}

impl SnapshotRows<'_> {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let cf = self.live.table_cf(table)?;
        self.snapshot.get_cf(cf, stored_key(table, key)).tried("read a row")
    }

    fn scan(&self, table: TableId, from: &[u8], to: Bound<&[u8]>, limit: usize) -> Result<Pairs, StoreError> {
        let mut options = ReadOptions::default();
        if let Some(end) = scan_upper_bound(table, to) {
            options.set_iterate_upper_bound(end);
        }
        let mut rows = Vec::new();
        let mut iterator = self.snapshot.raw_iterator_cf_opt(self.live.table_cf(table)?, options);
        iterator.seek(stored_key(table, from));
        while rows.len() < limit
            && let Some((key, value)) = iterator.item()
        {
            rows.push((key[1..].to_vec(), value.to_vec()));
            iterator.next();
        }
        iterator.status().tried("scan rows")?;
        Ok(rows)
    }
}

impl Rows for SnapshotRows<'_> {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
        SnapshotRows::read(self, table, key).map_err(|error| RowError::Store(error.to_string()))
    }

    fn scan(
        &self,
        table: TableId,
        from: &[u8],
        to: Bound<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Vec<u8>, Vec<u8>)>, RowError> {
        SnapshotRows::scan(self, table, from, to, limit).map_err(|error| RowError::Store(error.to_string()))
    }

    // A snapshot has no writes, and no code outside this module can hold it mutably.
    fn write(&mut self, _: TableId, _: &[u8], _: Vec<u8>) {}
    fn remove(&mut self, _: TableId, _: &[u8]) {}
}

/// The column family where the rows of a table are.
fn column_family_name(table: TableId) -> &'static str {
    if table == KEY_TABLE { KEYS } else { ROWS }
}

fn stored_key(table: TableId, key: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(key.len() + 1);
    bytes.push(table.0);
    bytes.extend_from_slice(key);
    bytes
}

/// First stored key past the scan; none if the scan ends with the column family.
fn scan_upper_bound(table: TableId, to: Bound<&[u8]>) -> Option<Vec<u8>> {
    match to {
        Bound::Excluded(end) => Some(stored_key(table, end)),
        Bound::Included(last) => {
            let mut end = stored_key(table, last);
            end.push(0);
            Some(end)
        }
        Bound::Unbounded => table.0.checked_add(1).map(|next| vec![next]),
    }
}

fn encode_applied(applied: &Applied) -> Vec<u8> {
    encoding::to_bytes(&AppliedRow {
        last: applied.last.map(LogIdRow::from),
        membership: StoredMembershipRow::from(&applied.membership),
        sum: Some(applied.sum.to_bytes().into()),
    })
}

/// Decodes the [`Applied`] row, and says whether it has a valid sum.
fn decode_applied(bytes: Option<Vec<u8>>) -> Result<(Applied, bool), StoreError> {
    let Some(bytes) = bytes else { return Ok((Applied::default(), true)) };
    let row = encoding::from_bytes::<AppliedRow>("the state's meta row", &bytes)?;
    let sum = row.sum.as_ref().and_then(|sum| SetHash::from_bytes(sum));
    let has_sum = sum.is_some();
    let last = row.last.map(Into::into);
    let membership = row.membership.into();
    Ok((Applied { last, membership, sum: sum.unwrap_or_default() }, has_sum))
}

fn read_applied(db: &DB) -> Result<(Applied, bool), StoreError> {
    let cf = db.cf_handle(META).ok_or(StoreError::ColumnFamily(META))?;
    decode_applied(db.get_cf(cf, KEY_APPLIED).tried("read the state's meta row")?)
}

fn open_checkpoint(path: &Path) -> Result<DB, StoreError> {
    DB::open_cf_with_opts_for_read_only(&base_options(), path, column_family_options(), false)
        .tried("open a checkpoint of the state")
}

fn write_options_without_wal() -> WriteOptions {
    let mut options = WriteOptions::default();
    options.disable_wal(true);
    options
}

fn database_options() -> Options {
    let mut options = base_options();
    // The column families are flushed together: no crash can leave one ahead of another.
    options.set_atomic_flush(true);
    options.set_max_open_files(512);
    // Sync SST files incrementally, so that one large fsync at the end does not delay those of the log.
    options.set_bytes_per_sync(1 << 20);
    options
}

fn column_family_options() -> [(&'static str, Options); 4] {
    let mut blocks = BlockBasedOptions::default();
    blocks.set_block_cache(&Cache::new_lru_cache(128 << 20));
    blocks.set_bloom_filter(10.0, false);
    // Partition indexes and filters into 4 KiB blocks. A whole file's filter outgrows its cache shard (2 MiB of 128) at
    // a few hundred thousand items, and is then reread and checksummed for every lookup.
    blocks.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
    blocks.set_partition_filters(true);
    blocks.set_pin_top_level_index_and_filter(true);
    blocks.set_cache_index_and_filter_blocks(true);
    blocks.set_pin_l0_filter_and_index_blocks_in_cache(true);
    let buffered = || {
        let mut options = Options::default();
        options.set_write_buffer_size(32 << 20);
        // With only two buffers, writes stall whenever a snapshot's flush overlaps another flush.
        options.set_max_write_buffer_number(3);
        options
    };
    let table = || {
        let mut options = buffered();
        // Most reads of a seal are for rows that do not exist yet. A filter saves them the search of the write buffer.
        options.set_memtable_prefix_bloom_ratio(0.02);
        options.set_memtable_whole_key_filtering(true);
        options.set_compression_type(DBCompressionType::Lz4);
        options.set_bottommost_compression_type(DBCompressionType::Zstd);
        options.set_block_based_table_factory(&blocks);
        // The upper levels are rewritten often. Small files there keep each fsync and unlink short, and the log waits
        // for both.
        options.set_target_file_size_base(16 << 20);
        options.set_target_file_size_multiplier(2);
        // A busy state is flushed every few seconds, and every fourth flush rewrites the first level whole.
        options.set_max_bytes_for_level_base(32 << 20);
        options
    };
    [("default", Options::default()), (ROWS, table()), (KEYS, table()), (META, buffered())]
}

#[cfg(test)]
mod tests {
    use strongroom_types::rows::{MemoryRows, Overlay};

    use super::*;

    fn state_view_of(live: Live) -> StateView {
        StateView { live: Arc::new(live) }
    }

    fn insert_change(table: u8, key: &[u8], value: &[u8]) -> Change {
        Change { table: TableId(table), key: key.to_vec(), old: None, new: Some(value.to_vec()) }
    }

    /// RocksDB opens only the first sixteen tables at once, and reads the properties of the others by another path.
    #[test]
    fn a_state_of_many_tables_opens() {
        let dir = tempfile::tempdir().unwrap();
        let live = Live::open_for_bulk_load(dir.path()).unwrap();
        for number in 0..20 {
            live.write_entry_changes(&[insert_change(7, &[number], b"row")], &Applied::default()).unwrap();
            live.flush().unwrap();
        }
        drop(live);
        let live = Live::open(dir.path()).unwrap();
        assert_eq!(live.read_row(TableId(7), &[0]).unwrap(), Some(b"row".to_vec()));
    }

    #[test]
    fn reads_and_scans_agree_with_rows_in_memory() {
        let dir = tempfile::tempdir().unwrap();
        let live = Live::open(dir.path()).unwrap();
        let mut memory = MemoryRows::default();
        let keys: [(u8, &[u8]); 9] = [
            (0, b""),
            (7, b"a"),
            (7, b"a\0"),
            (7, b"b"),
            (7, b"\xff\xff"),
            (8, b""),
            (9, b"k"),
            (255, b"a"),
            (255, b"\xff"),
        ];
        let changes = keys.map(|(table, key)| insert_change(table, key, &[table, 1]));
        for change in &changes {
            memory.write(change.table, &change.key, change.new.clone().unwrap());
        }
        live.write_entry_changes(&changes, &live.read_applied().unwrap()).unwrap();
        let view = state_view_of(live);
        let rows = view.rows();
        for table in [0, 7, 8, 9, 10, 255] {
            for from in [b"".as_slice(), b"a", b"a\0", b"b", b"\xff"] {
                for to in [
                    Bound::Unbounded,
                    Bound::Included(b"b".as_slice()),
                    Bound::Excluded(b"b".as_slice()),
                    Bound::Included(b"".as_slice()),
                ] {
                    for limit in [0, 1, 9] {
                        let table = TableId(table);
                        assert_eq!(
                            rows.scan(table, from, to, limit).unwrap(),
                            memory.scan(table, from, to, limit).unwrap(),
                            "{table:?} from {from:?} to {to:?}, {limit} at most",
                        );
                    }
                }
            }
        }
        assert_eq!(rows.read(KEY_TABLE, b"k").unwrap(), Some(vec![9, 1]));
        assert_eq!(rows.read(TableId(7), b"k").unwrap(), None);
    }

    #[test]
    fn a_view_of_rows_stands_still_and_an_overlay_on_it_is_dropped() {
        let dir = tempfile::tempdir().unwrap();
        let view = state_view_of(Live::open(dir.path()).unwrap());
        let before = view.rows();
        view.live.write_entry_changes(&[insert_change(7, b"a", b"1")], &view.live.read_applied().unwrap()).unwrap();
        assert_eq!(before.read(TableId(7), b"a").unwrap(), None);
        let after = view.rows();
        let mut overlay = Overlay::new(&*after);
        overlay.write(TableId(7), b"a", b"2".to_vec());
        assert_eq!(overlay.read(TableId(7), b"a").unwrap(), Some(b"2".to_vec()));
        assert_eq!(after.read(TableId(7), b"a").unwrap(), Some(b"1".to_vec()));
    }

    /// Copies the files as they would be after a crash: a page in each log was never written.
    fn copy_as_after_crash(from: &Path, to: &Path) {
        for entry in std::fs::read_dir(from).unwrap() {
            let entry = entry.unwrap();
            let mut bytes = std::fs::read(entry.path()).unwrap();
            if entry.path().extension().is_some_and(|end| end == "log") && bytes.len() > 8192 {
                bytes[4096..8192].fill(0);
            }
            std::fs::write(to.join(entry.file_name()), bytes).unwrap();
        }
    }

    #[test]
    fn a_crash_leaves_the_state_after_some_entry_whatever_pages_got_to_the_disk() {
        let dir = tempfile::tempdir().unwrap();
        let image = tempfile::tempdir().unwrap();
        let live = Live::open(dir.path()).unwrap();
        let mut applied = live.read_applied().unwrap();
        for index in 1..=1500_u64 {
            // Vary the length, so that page boundaries fall at every position within an entry.
            let value = vec![7; usize::try_from(index).unwrap() % 500];
            let change = insert_change(if index % 3 == 0 { KEY_TABLE.0 } else { 7 }, &index.to_be_bytes(), &value);
            applied.sum.add_row(change.table, &change.key, &value);
            applied.last = Some(crate::raft::log_id(1, 1, index));
            live.write_entry_changes(&[change], &applied).unwrap();
            if index == 700 {
                live.write_checkpoint(&dir.path().join("snapshot")).unwrap();
                std::fs::remove_dir_all(dir.path().join("snapshot")).unwrap();
            }
        }
        copy_as_after_crash(dir.path(), image.path());
        let left = Live::open(image.path()).unwrap();
        assert_eq!(left.recompute_digest().unwrap().1, left.read_applied().unwrap().digest());
        assert!(left.read_applied().unwrap().index() >= 700, "what a snapshot holds is in tables");
        drop(live);
        assert_eq!(Live::open(dir.path()).unwrap().read_applied().unwrap().index(), 1500, "closing flushes");
    }

    #[test]
    fn a_state_of_an_older_release_gets_its_sum_when_it_is_opened() {
        let dir = tempfile::tempdir().unwrap();
        let live = Live::open(dir.path()).unwrap();
        live.write_entry_changes(&[insert_change(7, b"a", b"1"), insert_change(9, b"k", b"2")], &Applied::default())
            .unwrap();
        let membership = (&StoredMembership::default()).into();
        let older = AppliedRow { last: None, membership, sum: None };
        live.db.put_cf(live.column_family(META).unwrap(), KEY_APPLIED, encoding::to_bytes(&older)).unwrap();
        drop(live);
        let live = Live::open(dir.path()).unwrap();
        let mut expected = SetHash::default();
        expected.add_row(TableId(7), b"a", b"1");
        expected.add_row(TableId(9), b"k", b"2");
        assert_eq!(live.read_applied().unwrap().sum, expected);
        assert!(read_applied(&live.db).unwrap().1, "it is kept from then on");
    }

    #[test]
    fn a_row_among_those_of_another_column_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let to = tempfile::tempdir().unwrap();
        let live = Live::open(dir.path()).unwrap();
        live.write_entry_changes(&[insert_change(7, b"a", b"1"), insert_change(9, b"k", b"2")], &Applied::default())
            .unwrap();
        live.write_checkpoint(&dir.path().join("good")).unwrap();
        // In this column, the row is counted, but no lookup finds it.
        let key = stored_key(TableId(7), b"a");
        let hidden = live.column_family(KEYS).unwrap();
        live.db.put_cf_opt(hidden, key, b"1", &write_options_without_wal()).unwrap();
        live.write_checkpoint(&dir.path().join("bad")).unwrap();
        let target = Live::open(&to.path().join("live")).unwrap();
        let refused = target.copy_rows_from_checkpoint(&dir.path().join("bad")).unwrap_err();
        assert!(matches!(refused, StoreError::Misplaced { column: KEYS }), "{refused}");
        assert_eq!(target.copy_rows_from_checkpoint(&dir.path().join("good")).unwrap(), recomputed_row_sum(&target));
    }

    fn recomputed_row_sum(live: &Live) -> SetHash {
        live.recompute_row_sum().unwrap().1
    }

    #[test]
    fn a_state_of_a_newer_version_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let live = Live::open(dir.path()).unwrap();
        live.db
            .put_cf(live.column_family(META).unwrap(), KEY_VERSION, encoding::to_bytes(&(durable::DATA_VERSION + 1)))
            .unwrap();
        drop(live);
        assert!(matches!(Live::open(dir.path()), Err(StoreError::Format(_))));
    }

    #[test]
    fn a_replaced_folder_goes_with_its_last_view() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("live");
        let view = state_view_of(Live::open(&path).unwrap());
        let other = view.clone();
        view.live.mark_for_removal();
        drop(view);
        assert_eq!(other.rows().read(TableId(1), b"").unwrap(), None, "still readable");
        drop(other);
        assert!(!path.exists());
    }
}
