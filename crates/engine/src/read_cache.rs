//! Caches the rows read for one log entry, one batch of originals or one check of a reader's rights. Work on many items
//! reads the same profile, clock and holds for each, a check looks up an item's recording once for each rule, and every
//! changed row is read again for the digest.

use std::{
    cell::RefCell,
    collections::{BTreeMap, HashMap},
    ops::Bound,
};

use strongroom_types::rows::{RowError, Rows, StoredRow, TableId};

/// Size limit of the cache. Once it is reached, further reads are not cached.
const BYTES_MAX: usize = 16 << 20;
/// Overhead of one map entry.
const PLACE_BYTES: usize = 128;

/// A cache over rows that must not change while it lives. To write, put an overlay on top.
pub struct ReadCache<'a> {
    base: &'a dyn Rows,
    known: RefCell<CachedReads>,
}

#[derive(Default)]
struct CachedReads {
    /// By table first, so that a read need not copy its key.
    rows: BTreeMap<TableId, HashMap<Vec<u8>, Option<Vec<u8>>>>,
    scans: HashMap<Scan, Vec<StoredRow>>,
    bytes: usize,
}

type Scan = (u8, Vec<u8>, Bound<Vec<u8>>, usize);

impl<'a> ReadCache<'a> {
    pub fn new(base: &'a dyn Rows) -> Self {
        Self { base, known: RefCell::default() }
    }
}

impl CachedReads {
    fn charge_and_check_room(&mut self, bytes: usize) -> bool {
        self.bytes = self.bytes.saturating_add(PLACE_BYTES + bytes);
        self.bytes <= BYTES_MAX
    }
}

impl Rows for ReadCache<'_> {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
        let mut known = self.known.borrow_mut();
        if let Some(value) = known.rows.get(&table).and_then(|rows| rows.get(key)) {
            return Ok(value.clone());
        }
        let value = self.base.read(table, key)?;
        if known.charge_and_check_room(key.len() + value.as_ref().map_or(0, Vec::len)) {
            known.rows.entry(table).or_default().insert(key.to_vec(), value.clone());
        }
        Ok(value)
    }

    fn scan(&self, table: TableId, from: &[u8], to: Bound<&[u8]>, limit: usize) -> Result<Vec<StoredRow>, RowError> {
        let mut known = self.known.borrow_mut();
        let asked = (table.0, from.to_vec(), to.map(<[u8]>::to_vec), limit);
        if let Some(rows) = known.scans.get(&asked) {
            return Ok(rows.clone());
        }
        let rows = self.base.scan(table, from, to, limit)?;
        let bytes: usize = rows.iter().map(|(key, value)| PLACE_BYTES + key.len() + value.len()).sum();
        if known.charge_and_check_room(2 * from.len() + bytes) {
            known.scans.insert(asked, rows.clone());
        }
        Ok(rows)
    }

    // An overlay holds its base behind a shared reference, so these cannot be reached.
    fn write(&mut self, _: TableId, _: &[u8], _: Vec<u8>) {}
    fn remove(&mut self, _: TableId, _: &[u8]) {}
}

#[cfg(test)]
mod tests {
    use strongroom_types::rows::MemoryRows;

    use super::*;

    #[test]
    fn every_question_is_answered_as_by_the_rows_the_first_time_and_the_second() {
        let mut rows = MemoryRows::default();
        for (table, key) in [(1, 1), (1, 2), (1, 3), (2, 1)] {
            rows.write(TableId(table), &[key], vec![table, key]);
        }
        rows.write(TableId(3), &[1], vec![0; BYTES_MAX]);
        let cache = ReadCache::new(&rows);
        for table in [1, 2, 1, 2, 3, 3, 1].map(TableId) {
            for key in [&[0_u8][..], &[1], &[2]] {
                assert_eq!(cache.read(table, key).expect("reads"), rows.read(table, key).expect("reads"));
                for to in [Bound::Unbounded, Bound::Included(&[2_u8][..]), Bound::Excluded(&[2_u8][..])] {
                    let scans = |rows: &dyn Rows| [1, 9].map(|limit| rows.scan(table, key, to, limit).expect("scans"));
                    assert!(scans(&cache) == scans(&rows), "{table:?} from {key:?} to {to:?}");
                }
            }
        }
        let remembered: usize = cache.known.borrow().rows.values().map(HashMap::len).sum();
        assert_eq!(remembered, 7, "nothing is remembered from the large row on");
    }
}
