//! Items that a request waits for or grants, or that are on an open viewing list. They are not disposed of meanwhile, nor are their
//! companions and papers. `request::open` and `request::viewlist` keep the rows.

use strongroom_types::{
    ItemId, RecordSeq, RequestId, UnixMillis,
    rows::{Rows, Table},
};

/// Each with the time until which its request can be used.
pub(crate) const ASKED: Table<(ItemId, RequestId), (RequestId, UnixMillis)> = Table::new(197, "asked_items");
pub(crate) const ON_LISTS: Table<(ItemId, RecordSeq), (RecordSeq, UnixMillis)> = Table::new(219, "items_on_lists");

/// Notes until when a list is open, or that it is closed.
pub(crate) fn update_viewing_list_index(
    rows: &mut dyn Rows,
    items: &[ItemId],
    list: RecordSeq,
    until: Option<UnixMillis>,
) {
    for item in items {
        match until {
            Some(until) => ON_LISTS.write(rows, &(*item, list), &(list, until)),
            None => ON_LISTS.remove(rows, &(*item, list)),
        }
    }
}
