//! Reads a table to its end, page by page. A limit here would be a fault: a hold that is not read does not hold.

use strongroom_types::{
    limits,
    rows::{Key, RowError, Rows, Table},
};

use crate::base::step::Stop;

/// The rows under a prefix, each with its stored key. A page is read only when it is needed. Stop at the first error.
pub(crate) fn rows_with_keys<K: Key, V>(
    table: &Table<K, V>,
    rows: &(impl Rows + ?Sized),
    prefix: &impl Key,
) -> impl Iterator<Item = Result<(Vec<u8>, V), RowError>>
where
    V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
{
    rows_with_keys_after(table, rows, prefix, None)
}

/// Like [`rows_with_keys`], of the rows whose stored keys come after this one.
pub(crate) fn rows_with_keys_after<K: Key, V>(
    table: &Table<K, V>,
    rows: &(impl Rows + ?Sized),
    prefix: &impl Key,
    mut after: Option<Vec<u8>>,
) -> impl Iterator<Item = Result<(Vec<u8>, V), RowError>>
where
    V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
{
    let mut page = Vec::new().into_iter();
    let mut is_last = false;
    std::iter::from_fn(move || {
        if page.as_slice().is_empty() && !is_last {
            match table.scan(rows, prefix, after.as_deref(), limits::PAGE_ROWS_MAX) {
                Ok(next) => {
                    after = Some(next.last()?.0.clone());
                    is_last = next.len() < limits::PAGE_ROWS_MAX;
                    page = next.into_iter();
                }
                Err(error) => return Some(Err(error)),
            }
        }
        page.next().map(Ok)
    })
}

/// Every value under a prefix.
pub(crate) fn values_under_prefix<K: Key, V>(
    table: &Table<K, V>,
    rows: &(impl Rows + ?Sized),
    prefix: &impl Key,
) -> Result<Vec<V>, RowError>
where
    V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
{
    rows_with_keys(table, rows, prefix).map(|row| Ok(row?.1)).collect()
}

/// Looks at every row of a table, without keeping them.
pub(crate) fn for_each_row<K: Key, V>(
    table: &Table<K, V>,
    rows: &(impl Rows + ?Sized),
    mut look: impl FnMut(V) -> Result<(), Stop>,
) -> Result<(), Stop>
where
    V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
{
    rows_with_keys(table, rows, &()).try_for_each(|row| look(row?.1))
}

/// Every row of a register: these are small.
pub fn all_rows<K: Key, V>(table: &Table<K, V>, rows: &(impl Rows + ?Sized)) -> Result<Vec<V>, Stop>
where
    V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
{
    Ok(values_under_prefix(table, rows, &())?)
}
