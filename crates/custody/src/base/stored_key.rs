//! Reads the id or the number that a stored key ends with. A key that has none is a corrupt row.

use strongroom_types::{ItemId, rows::RowError};

/// The item id at the end of a key.
pub(crate) fn parse_trailing_item_id(table: &'static str, key: &[u8]) -> Result<ItemId, RowError> {
    let tail = key.len().checked_sub(16).map_or(key, |start| &key[start..]);
    ItemId::try_from(tail).map_err(|error| RowError::Corrupt { table, detail: error.to_string() })
}

pub(crate) fn parse_trailing_number(table: &'static str, key: &[u8]) -> Result<u64, RowError> {
    let number = key.last_chunk::<8>().copied().map(u64::from_be_bytes);
    number.ok_or_else(|| RowError::Corrupt { table, detail: "a key without its number".to_owned() })
}
