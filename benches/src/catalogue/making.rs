//! The rows in memory while a catalogue is made. Those of finished items can be handed to the database.

use std::ops::Bound;

use strongroom_types::rows::{MemoryRows, RowError, Rows, StoredRow, TableId};

/// Tables whose rows are of one item or one record (`docs/formats/rows.md`): commands about other items do not read
/// them. A table that is missing here only costs memory.
const OF_ONE_ITEM: [u8; 17] = [8, 9, 10, 16, 22, 23, 51, 59, 74, 151, 152, 153, 230, 231, 233, 234, 237];
/// But the hashes of the ledger are read again, when the subtree beside them is complete.
const LEDGER_HASHES: TableId = TableId(151);
const HASH_ROW_BYTES: usize = 34;

/// The rows that the next command may need.
#[derive(Default)]
pub(super) struct Making {
    pub(super) shared: MemoryRows,
    /// Those of [`OF_ONE_ITEM`] that are not in the database yet.
    pub(super) new: MemoryRows,
    /// By their keys, which count from 0.
    hashes: Vec<[u8; HASH_ROW_BYTES]>,
}

impl Making {
    fn row_store_holding_table(&self, table: TableId) -> &MemoryRows {
        if OF_ONE_ITEM.contains(&table.0) { &self.new } else { &self.shared }
    }

    fn row_store_holding_table_mut(&mut self, table: TableId) -> &mut MemoryRows {
        if OF_ONE_ITEM.contains(&table.0) { &mut self.new } else { &mut self.shared }
    }
}

impl Rows for Making {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
        if table != LEDGER_HASHES {
            return self.row_store_holding_table(table).read(table, key);
        }
        Ok(self.hashes.get(key_as_index(key)).map(|hash| hash.to_vec()))
    }

    fn scan(&self, table: TableId, from: &[u8], to: Bound<&[u8]>, limit: usize) -> Result<Vec<StoredRow>, RowError> {
        self.row_store_holding_table(table).scan(table, from, to, limit)
    }

    fn write(&mut self, table: TableId, key: &[u8], value: Vec<u8>) {
        if table == LEDGER_HASHES {
            assert_eq!(key_as_index(key), self.hashes.len(), "hashes are written in order");
            self.hashes.push(value.as_slice().try_into().expect("the CBOR of 32 bytes"));
        }
        self.row_store_holding_table_mut(table).write(table, key, value);
    }

    fn remove(&mut self, table: TableId, key: &[u8]) {
        self.row_store_holding_table_mut(table).remove(table, key);
    }
}

fn key_as_index(key: &[u8]) -> usize {
    key.iter().fold(0, |number, byte| (number << 8) | usize::from(*byte))
}
