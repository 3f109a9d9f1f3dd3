//! The index of a disk: which shard is where, which scopes were erased, and how far each segment is indexed.
//!
//! Everything here follows from the segments and the erase orders, so
//! a put does not sync it, and there is no write-ahead log: RocksDB
//! silently skips a zeroed part of its own, so a power cut could leave an index with rows missing in the middle. A
//! crash leaves the index at its last flush. Each batch holds both rows and the watermark of their segment, so exactly
//! the records past the watermark are missing. The index is flushed whenever a segment is closed, so that there is
//! little to scan. An unreadable index is discarded and rebuilt; an interrupted rebuild is resumed.
//!
//! ```text
//! key (big-endian)                                                        value
//! m                                                                       CBOR IndexMeta
//! t                                                                       shards u64 ‖ payload bytes u64
//! g  segment u64                                                          CBOR SegmentRow
//! s  item ‖ chunk index ‖ upload epoch ‖ volume ‖ placement epoch ‖ slot  segment u64 ‖ offset u64 ‖ length u32 ‖
//!                                                                         crc32c u32
//! v  volume ‖ slot ‖ placement epoch ‖ item ‖ chunk index ‖ upload epoch  (empty)
//! o  as in s ‖ segment u64 ‖ offset u64                                   length u32 ‖ crc32c u32
//! e  1 ‖ item                                                             phase u8
//! e  2 ‖ item ‖ upload epoch                                              phase u8 ‖ first chunk u64
//! e  3 ‖ volume ‖ slot                                                    phase u8 ‖ last placement epoch u32
//! e  4 ‖ as in s                                                          phase u8
//! h  as in e                                                              CBOR Trace
//! p  as in e                                                              CBOR Trace, from the survey
//! u                                                                       CBOR Survey
//! f  as in e                                                              order u64 ‖ as in e
//! c                                                                       CBOR Mark
//! a  segment u64                                                          CBOR of the time since which it is closed
//! ```
//!
//! After a flush fails for lack of space, RocksDB refuses writes and checks every few seconds whether there is space
//! again. Reads go on meanwhile.
//!
//! `o` rows are copies that no read uses: a torn record, or a bad one that a repair replaced. Erase punches them too.

mod error;
mod fences;
mod rows;
mod survey;
mod traces;

use std::{
    collections::{BTreeMap, HashMap},
    fs, io,
    path::Path,
    sync::{Mutex, PoisonError},
};

use rocksdb::{
    BlockBasedOptions, Cache, DB, DBCompressionType, Direction, FlushOptions, IteratorMode, Options, PrefixRange,
    ReadOptions, WriteBatch, WriteOptions,
};
use strongroom_types::{DiskId, ItemId};

use crate::{
    EraseScope, ListedShard, ShardAddress,
    layout::{self},
};
use rows::{
    BY_SLOT, COPY, DONE, ERASED, META, PENDING, SEGMENT, SHARD, TOTALS, copy_key, covering_scope_keys, decode_copy_row,
    decode_erased_scope_row, decode_location, decode_shard_row, decode_slot_key, decode_totals,
    encode_erased_scope_value, encode_length_and_checksum, encode_location, encode_totals, erased_scope_key,
    segment_key, shard_key, slot_key,
};

pub(crate) use error::IndexError;
pub(crate) use rows::{Location, Row, Totals};

const FORMAT_VERSION: u32 = 1;
/// RocksDB's text for `ENOSPC`: its interface gives no error number.
const NO_SPACE: &str = "No space left on device";

/// How far a segment is indexed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub(crate) struct SegmentRow {
    /// Every good record before this offset is in the index.
    #[n(0)]
    pub(crate) indexed_to: u64,
    /// Every record before this offset was synced before it was indexed.
    #[n(1)]
    pub(crate) proven_to: u64,
    /// Nothing is appended any more: `indexed_to` is the end.
    #[n(2)]
    pub(crate) closed: bool,
}

#[derive(Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
struct IndexMeta {
    #[n(0)]
    format_version: u32,
    #[n(1)]
    disk: DiskId,
    /// False while the index is being built.
    #[n(2)]
    complete: bool,
}

/// Rows that change together.
#[derive(Debug, Default)]
pub(crate) struct Change {
    /// Shards and where they are now. A row that pointed elsewhere becomes a copy.
    pub(crate) shards: Vec<(ShardAddress, Location)>,
    /// Records that no read uses.
    pub(crate) copies: Vec<(ShardAddress, Location)>,
    /// Shard rows to delete, since their payloads are erased.
    pub(crate) dropped_shards: Vec<ShardAddress>,
    /// Copy rows to delete, since their payloads are erased.
    pub(crate) dropped_copies: Vec<(ShardAddress, Location)>,
    /// Scopes whose tombstone is synced.
    pub(crate) erased: Vec<EraseScope>,
    /// The segment that holds those tombstones.
    pub(crate) erased_in: u64,
    /// The scope that covers the dropped rows, and their segments.
    pub(crate) punched: Option<(EraseScope, Vec<u64>)>,
    /// Scopes whose bytes are gone.
    pub(crate) erasures_done: Vec<EraseScope>,
    /// Watermarks.
    pub(crate) segments: Vec<(u64, SegmentRow)>,
}

/// The result of opening an index.
pub(crate) enum Opened {
    Ready(Index),
    /// A rebuild was interrupted. The rows are valid, and the segments still to scan are not marked closed.
    Unfinished(Index),
    /// Missing, damaged or from another disk: it must be rebuilt.
    Unusable(String),
}

pub(crate) struct Index {
    db: DB,
    /// Guards every write, so that totals and merged rows are read and written as one.
    totals: Mutex<Totals>,
}

impl Index {
    pub(crate) fn open(path: &Path, disk: DiskId) -> Result<Opened, IndexError> {
        if !path.join("CURRENT").exists() {
            return Ok(Opened::Unusable("there is none".to_owned()));
        }
        let db = match DB::open(&rocksdb_options(), path) {
            Ok(db) => db,
            Err(error) => match error.kind() {
                rocksdb::ErrorKind::Corruption
                | rocksdb::ErrorKind::InvalidArgument
                | rocksdb::ErrorKind::NotFound
                | rocksdb::ErrorKind::NotSupported => return Ok(Opened::Unusable(error.into_string())),
                _ => return Err(store_error_mapper("open")(error)),
            },
        };
        let meta = db.get([META]).map_err(store_error_mapper("read"))?;
        let meta = meta.and_then(|bytes| minicbor::decode::<IndexMeta>(&bytes).ok());
        let Some(meta) = meta.filter(|meta| (meta.format_version, meta.disk) == (FORMAT_VERSION, disk)) else {
            return Ok(Opened::Unusable("its marker does not fit".to_owned()));
        };
        let totals = read_totals(&db)?;
        let index = Self { db, totals: Mutex::new(totals) };
        Ok(if meta.complete { Opened::Ready(index) } else { Opened::Unfinished(index) })
    }

    /// Replaces any existing index with an empty one, to be filled and then declared [`Self::mark_complete`].
    pub(crate) fn replace_with_empty(path: &Path, disk: DiskId) -> Result<Self, IndexError> {
        let failed = |error: io::Error| IndexError::Store { what: "clear away", why: error.to_string() };
        match fs::remove_dir_all(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(failed(error)),
            Ok(()) | Err(_) => {}
        }
        let mut options = rocksdb_options();
        options.create_if_missing(true);
        options.set_error_if_exists(true);
        let db = DB::open(&options, path).map_err(store_error_mapper("create"))?;
        let index = Self { db, totals: Mutex::default() };
        index.write_meta(&IndexMeta { format_version: FORMAT_VERSION, disk, complete: false })?;
        Ok(index)
    }

    /// Declares a new index usable.
    pub(crate) fn mark_complete(&self, disk: DiskId) -> Result<(), IndexError> {
        self.write_meta(&IndexMeta { format_version: FORMAT_VERSION, disk, complete: true })?;
        self.flush()
    }

    fn write_meta(&self, meta: &IndexMeta) -> Result<(), IndexError> {
        self.db.put_opt([META], encode_cbor(meta), &write_options_without_wal()).map_err(store_error_mapper("write"))
    }

    /// Flushes the index to disk, so that the next open has nothing to scan.
    pub(crate) fn flush(&self) -> Result<(), IndexError> {
        self.db.flush().map_err(write_error_mapper("flush"))
    }

    /// Starts a flush without waiting for it. If it fails, later writes report that.
    pub(crate) fn start_background_flush(&self) {
        let mut options = FlushOptions::default();
        options.set_wait(false);
        if let Err(error) = self.db.flush_opt(&options) {
            tracing::warn!(%error, "index is not flushed: a crash leaves more to scan");
        }
    }

    pub(crate) fn totals(&self) -> Totals {
        *self.totals.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn find_shard_location(&self, address: &ShardAddress) -> Result<Option<Location>, IndexError> {
        self.read_row(&shard_key(address), |bytes| decode_location(bytes).ok_or(IndexError::Row { kind: 's' }))
    }

    /// Whether a shard is covered by a scope that was erased.
    pub(crate) fn is_erased(&self, address: &ShardAddress) -> Result<bool, IndexError> {
        for key in covering_scope_keys(address) {
            if let Some((scope, _)) = self.read_erased_scope_row(&key)?
                && scope.covers(address)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether a tombstone for all of this scope is synced.
    pub(crate) fn has_synced_tombstone(&self, scope: &EraseScope) -> Result<bool, IndexError> {
        Ok(self.read_erased_scope_row(&erased_scope_key(scope))?.is_some_and(|(row, _)| !is_wider_scope(scope, &row)))
    }

    /// Up to `limit` items that were erased as a whole, by id, after the one given.
    pub(crate) fn erased_items(&self, after: Option<ItemId>, limit: usize) -> Result<Vec<ItemId>, IndexError> {
        let key = |item| erased_scope_key(&EraseScope::Item(item));
        let first = key(ItemId::new([0; 16]));
        let prefix = first[..first.len() - size_of::<ItemId>()].to_vec();
        self.scan_prefix(after.map_or(first, |item| [key(item), vec![0]].concat()), prefix, |rows| {
            let item = |(key, value): Row| match decode_erased_scope_row(&key, &value) {
                Some((EraseScope::Item(item), _)) => Ok(item),
                Some(_) | None => Err(IndexError::Row { kind: 'e' }),
            };
            rows.take(limit).map(|row| item(row?)).collect()
        })
    }

    /// Scopes whose bytes may not all be gone yet.
    pub(crate) fn pending_erasures(&self) -> Result<Vec<EraseScope>, IndexError> {
        self.scan_prefix(vec![ERASED], vec![ERASED], |rows| {
            let mut pending = Vec::new();
            for row in rows {
                let (key, value) = row?;
                let (scope, phase) = decode_erased_scope_row(&key, &value).ok_or(IndexError::Row { kind: 'e' })?;
                if phase == PENDING {
                    pending.push(scope);
                }
            }
            Ok(pending)
        })
    }

    pub(crate) fn read_segment_rows(&self) -> Result<BTreeMap<u64, SegmentRow>, IndexError> {
        let broken = || IndexError::Row { kind: 'g' };
        self.scan_prefix(vec![SEGMENT], vec![SEGMENT], |rows| {
            rows.map(|row| {
                let (key, value) = row?;
                let number = key[1..].try_into().map(u64::from_be_bytes).map_err(|_| broken())?;
                Ok((number, minicbor::decode(&value).map_err(|_| broken())?))
            })
            .collect()
        })
    }

    pub(crate) fn list_shards(
        &self,
        after: Option<&ShardAddress>,
        limit: usize,
    ) -> Result<Vec<ListedShard>, IndexError> {
        let from = after.map_or_else(|| vec![SHARD], |address| [&shard_key(address)[..], &[0]].concat());
        self.scan_prefix(from, vec![SHARD], |rows| {
            rows.take(limit)
                .map(|row| {
                    let (address, location) = decode_shard_row(row?)?;
                    let Location { payload_bytes, payload_crc32c, .. } = location;
                    Ok(ListedShard { address, payload_bytes, payload_crc32c })
                })
                .collect()
        })
    }

    /// Up to `limit` shards that a scope covers.
    pub(crate) fn shards_in_scope(
        &self,
        scope: &EraseScope,
        limit: usize,
    ) -> Result<Vec<(ShardAddress, Location)>, IndexError> {
        match scope {
            EraseScope::Item(item) | EraseScope::Upload { item, .. } => {
                let prefix = [&[SHARD], item.as_bytes().as_slice()].concat();
                self.scan_prefix(prefix.clone(), prefix, |rows| {
                    rows.map(|row| decode_shard_row(row?))
                        .filter(|row| row.as_ref().is_ok_and(|(address, _)| scope.covers(address)) || row.is_err())
                        .take(limit)
                        .collect()
                })
            }
            EraseScope::Slot { volume, slot, .. } => {
                let mut prefix = vec![BY_SLOT];
                prefix.extend_from_slice(&volume.0.to_be_bytes());
                prefix.push(slot.0);
                let broken = || IndexError::Row { kind: 'v' };
                let found: Vec<ShardAddress> = self.scan_prefix(prefix.clone(), prefix, |rows| {
                    rows.map(|row| decode_slot_key(&row?.0).ok_or_else(broken))
                        .take_while(|address| address.as_ref().map_or(true, |address| scope.covers(address)))
                        .take(limit)
                        .collect()
                })?;
                found
                    .into_iter()
                    .map(|address| Ok((address, self.find_shard_location(&address)?.ok_or_else(broken)?)))
                    .collect()
            }
            EraseScope::Shard(address) => {
                Ok(self.find_shard_location(address)?.map(|at| (*address, at)).into_iter().collect())
            }
        }
    }

    /// Up to `limit` copies that a scope covers.
    pub(crate) fn copies_in_scope(
        &self,
        scope: &EraseScope,
        limit: usize,
    ) -> Result<Vec<(ShardAddress, Location)>, IndexError> {
        // Copies are few, so a slot scope can scan all of them; other scopes use a prefix.
        let mut prefix = vec![COPY];
        match scope {
            EraseScope::Item(item) | EraseScope::Upload { item, .. } => prefix.extend_from_slice(item.as_bytes()),
            EraseScope::Slot { .. } => {}
            EraseScope::Shard(address) => layout::write_address(address, &mut prefix),
        }
        self.scan_prefix(prefix.clone(), prefix, |rows| {
            rows.map(|row| {
                let (key, value) = row?;
                decode_copy_row(&key, &value).ok_or(IndexError::Row { kind: 'o' })
            })
            .filter(|row| row.as_ref().is_ok_and(|(address, _)| scope.covers(address)) || row.is_err())
            .take(limit)
            .collect()
        })
    }

    /// Writes a change atomically.
    pub(crate) fn commit_change(&self, change: &Change) -> Result<(), IndexError> {
        let mut totals = self.totals.lock().unwrap_or_else(PoisonError::into_inner);
        let mut batch = WriteBatch::default();
        let mut after = *totals;
        self.add_shards_to_batch(&change.shards, &mut batch, &mut after)?;
        for (address, location) in &change.copies {
            batch.put(copy_key(address, location), encode_length_and_checksum(location));
        }
        for address in &change.dropped_shards {
            if let Some(location) = self.find_shard_location(address)? {
                after.shards = after.shards.saturating_sub(1);
                after.payload_bytes = after.payload_bytes.saturating_sub(u64::from(location.payload_bytes));
                batch.delete(shard_key(address));
                batch.delete(slot_key(address));
            }
        }
        for (address, location) in &change.dropped_copies {
            batch.delete(copy_key(address, location));
        }
        self.add_erased_scopes_to_batch(change, &mut batch)?;
        self.add_traces_to_batch(change, &mut batch)?;
        for (number, row) in &change.segments {
            batch.put(segment_key(*number), encode_cbor(row));
        }
        if after != *totals {
            batch.put([TOTALS], encode_totals(&after));
        }
        self.write_batch(batch)?;
        *totals = after;
        Ok(())
    }

    fn write_batch(&self, batch: WriteBatch) -> Result<(), IndexError> {
        self.db.write_opt(batch, &write_options_without_wal()).map_err(write_error_mapper("write"))
    }

    fn add_shards_to_batch(
        &self,
        shards: &[(ShardAddress, Location)],
        batch: &mut WriteBatch,
        totals: &mut Totals,
    ) -> Result<(), IndexError> {
        let mut here: HashMap<ShardAddress, Location> = HashMap::with_capacity(shards.len());
        for (address, location) in shards {
            let before = match here.get(address) {
                Some(before) => Some(*before),
                None => self.find_shard_location(address)?,
            };
            match before {
                Some(before) if before == *location => continue,
                Some(before) => {
                    batch.put(copy_key(address, &before), encode_length_and_checksum(&before));
                    totals.payload_bytes = totals.payload_bytes.saturating_sub(u64::from(before.payload_bytes));
                }
                None => totals.shards += 1,
            }
            totals.payload_bytes += u64::from(location.payload_bytes);
            batch.put(shard_key(address), encode_location(location));
            batch.put(slot_key(address), []);
            here.insert(*address, *location);
        }
        Ok(())
    }

    /// A scope that is wider than the row under the same key replaces it; a narrower one changes nothing.
    fn add_erased_scopes_to_batch(&self, change: &Change, batch: &mut WriteBatch) -> Result<(), IndexError> {
        let mut rows: BTreeMap<Vec<u8>, (EraseScope, u8)> = BTreeMap::new();
        let read = |rows: &BTreeMap<Vec<u8>, (EraseScope, u8)>, key: &Vec<u8>| match rows.get(key) {
            Some(row) => Ok(Some(*row)),
            None => self.read_erased_scope_row(key),
        };
        for scope in &change.erased {
            let key = erased_scope_key(scope);
            let row = match read(&rows, &key)? {
                Some(row) if !is_wider_scope(scope, &row.0) => row,
                Some(_) | None => (*scope, PENDING),
            };
            rows.insert(key, row);
        }
        for scope in &change.erasures_done {
            let key = erased_scope_key(scope);
            // If a wider scope replaced the row meanwhile, it stays pending.
            if let Some((row, _)) = read(&rows, &key)?
                && row == *scope
            {
                rows.insert(key, (row, DONE));
            }
        }
        for (key, (scope, phase)) in rows {
            batch.put(key, encode_erased_scope_value(&scope, phase));
        }
        Ok(())
    }

    fn read_erased_scope_row(&self, key: &[u8]) -> Result<Option<(EraseScope, u8)>, IndexError> {
        self.read_row(key, |bytes| decode_erased_scope_row(key, bytes).ok_or(IndexError::Row { kind: 'e' }))
    }

    fn read_row<T>(
        &self,
        key: &[u8],
        decode: impl FnOnce(&[u8]) -> Result<T, IndexError>,
    ) -> Result<Option<T>, IndexError> {
        self.db.get_pinned(key).map_err(store_error_mapper("read"))?.map(|bytes| decode(&bytes)).transpose()
    }

    /// Passes `take` the rows that have `prefix`, starting at `from`.
    fn scan_prefix<T>(
        &self,
        from: Vec<u8>,
        prefix: Vec<u8>,
        take: impl FnOnce(&mut dyn Iterator<Item = Result<Row, IndexError>>) -> Result<T, IndexError>,
    ) -> Result<T, IndexError> {
        // Without the bound, a search that finds nothing would step over all deleted rows behind the prefix.
        let mut options = ReadOptions::default();
        options.set_iterate_range(PrefixRange(prefix));
        let rows = self.db.iterator_opt(IteratorMode::From(&from, Direction::Forward), options);
        take(&mut rows.map(|row| row.map_err(store_error_mapper("read"))))
    }

    /// Every row but the watermarks of segments, for comparing two indexes.
    #[cfg(test)]
    pub(crate) fn rows_for_comparison(&self) -> Vec<Row> {
        [TOTALS, SHARD, BY_SLOT, COPY, ERASED]
            .iter()
            .flat_map(|kind| {
                self.scan_prefix(vec![*kind], vec![*kind], |rows| rows.collect::<Result<Vec<_>, _>>()).expect("reads")
            })
            .collect()
    }
}

fn write_options_without_wal() -> WriteOptions {
    let mut options = WriteOptions::default();
    options.disable_wal(true);
    options
}

fn rocksdb_options() -> Options {
    let mut table = BlockBasedOptions::default();
    table.set_block_cache(&Cache::new_lru_cache(16 << 20));
    table.set_bloom_filter(10.0, false);
    let mut options = Options::default();
    options.set_block_based_table_factory(&table);
    options.set_compression_type(DBCompressionType::Lz4);
    options.set_write_buffer_size(16 << 20);
    options.set_max_open_files(128);
    options.set_max_background_jobs(2);
    options.set_keep_log_file_num(2);
    options.set_max_log_file_size(4 << 20);
    options
}

fn read_totals(db: &DB) -> Result<Totals, IndexError> {
    db.get([TOTALS])
        .map_err(store_error_mapper("read"))?
        .map_or_else(|| Ok(Totals::default()), |bytes| decode_totals(&bytes))
}

fn write_error_mapper(what: &'static str) -> impl FnOnce(rocksdb::Error) -> IndexError {
    move |error| match error.into_string() {
        why if why.contains(NO_SPACE) => IndexError::NoSpace { why },
        why => IndexError::Store { what, why },
    }
}

fn store_error_mapper(what: &'static str) -> impl FnOnce(rocksdb::Error) -> IndexError {
    move |error| IndexError::Store { what, why: error.into_string() }
}

fn encode_cbor<T: minicbor::Encode<()>>(value: &T) -> Vec<u8> {
    minicbor::to_vec(value).expect("encoding into memory cannot fail")
}

fn decode_cbor_row<T: for<'b> minicbor::Decode<'b, ()>>(kind: u8, bytes: &[u8]) -> Result<T, IndexError> {
    minicbor::decode(bytes).map_err(|_| IndexError::Row { kind: kind.into() })
}

/// Whether `scope` covers more than a row under the same key.
fn is_wider_scope(scope: &EraseScope, row: &EraseScope) -> bool {
    match (scope, row) {
        (EraseScope::Upload { chunks_from, .. }, EraseScope::Upload { chunks_from: before, .. }) => {
            chunks_from < before
        }
        (EraseScope::Slot { placement_epoch, .. }, EraseScope::Slot { placement_epoch: before, .. }) => {
            placement_epoch > before
        }
        (
            EraseScope::Item(_) | EraseScope::Upload { .. } | EraseScope::Slot { .. } | EraseScope::Shard(_),
            EraseScope::Item(_) | EraseScope::Upload { .. } | EraseScope::Slot { .. } | EraseScope::Shard(_),
        ) => false,
    }
}
