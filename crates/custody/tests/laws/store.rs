//! Rows that are cheap to fork, and that know which answers a write may have changed.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    ops::{Bound, Deref},
    rc::Rc,
};

use strongroom_types::rows::{RowError, Rows, StoredRow, TableId};

const TABLES: usize = 256;
/// Each table's keys fall into 64 buckets, by this many first bytes.
const PREFIX_BYTES: usize = 4;

type Table = BTreeMap<Rc<[u8]>, Rc<[u8]>>;

#[derive(Clone)]
pub(crate) struct Store {
    tables: Vec<Option<Rc<Table>>>,
    /// A bit for each bucket of each table.
    read: RefCell<[u64; TABLES]>,
    written: Vec<(usize, u64)>,
}

/// An answer, with the buckets that were read for it.
pub(crate) struct Cached<T> {
    answer: T,
    read: [u64; TABLES],
}

impl Store {
    pub(crate) fn new() -> Self {
        Self { tables: vec![None; TABLES], read: RefCell::new([0; TABLES]), written: Vec::new() }
    }

    /// Asks again only if something that the earlier answer read was written since [`Self::forget_writes`].
    pub(crate) fn reuse_or_recompute<T>(
        &self,
        earlier: Option<&Rc<Cached<T>>>,
        ask: impl FnOnce() -> T,
    ) -> Rc<Cached<T>> {
        if let Some(earlier) = earlier
            && self.written.iter().all(|(table, bucket)| earlier.read[*table] & bucket == 0)
        {
            return Rc::clone(earlier);
        }
        *self.read.borrow_mut() = [0; TABLES];
        let answer = ask();
        Rc::new(Cached { answer, read: *self.read.borrow() })
    }

    pub(crate) fn forget_writes(&mut self) {
        self.written.clear();
    }

    fn value(&self, table: TableId, key: &[u8]) -> Option<&[u8]> {
        self.tables[usize::from(table.0)].as_ref()?.get(key).map(|value| &**value)
    }

    fn table_for_write(&mut self, table: TableId, key: &[u8]) -> &mut Table {
        self.written.push((usize::from(table.0), bucket_bit_of_key(key)));
        Rc::make_mut(self.tables[usize::from(table.0)].get_or_insert_default())
    }
}

impl Rows for Store {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
        self.read.borrow_mut()[usize::from(table.0)] |= bucket_bit_of_key(key);
        Ok(self.value(table, key).map(<[u8]>::to_vec))
    }

    fn scan(&self, table: TableId, from: &[u8], to: Bound<&[u8]>, limit: usize) -> Result<Vec<StoredRow>, RowError> {
        let end = match to {
            Bound::Included(end) | Bound::Excluded(end) => Some(end),
            Bound::Unbounded => None,
        };
        let is_narrow = from.get(..PREFIX_BYTES).zip(end).is_some_and(|(prefix, end)| end.starts_with(prefix));
        self.read.borrow_mut()[usize::from(table.0)] |= if is_narrow { bucket_bit_of_key(from) } else { u64::MAX };
        let rows = self.tables[usize::from(table.0)].as_ref().filter(|_| end.is_none_or(|end| from <= end));
        let Some(rows) = rows else { return Ok(Vec::new()) };
        let within = rows.range::<[u8], _>((Bound::Included(from), to)).take(limit);
        Ok(within.map(|(key, value)| (key.to_vec(), value.to_vec())).collect())
    }

    fn write(&mut self, table: TableId, key: &[u8], value: Vec<u8>) {
        if self.value(table, key) != Some(&value) {
            self.table_for_write(table, key).insert(key.into(), value.into());
        }
    }

    fn remove(&mut self, table: TableId, key: &[u8]) {
        if self.value(table, key).is_some() {
            self.table_for_write(table, key).remove(key);
        }
    }
}

impl<T> Deref for Cached<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.answer
    }
}

fn bucket_bit_of_key(key: &[u8]) -> u64 {
    let prefix = key.first_chunk::<PREFIX_BYTES>().map_or(0, |prefix| u32::from_le_bytes(*prefix));
    1 << (prefix.wrapping_mul(0x9e37_79b1) >> 26)
}
