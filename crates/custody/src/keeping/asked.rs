//! Items that a request waits for or grants, or that are on an open viewing list. They are not disposed of meanwhile, nor are their
//! companions and papers. `request::open` and `request::viewlist` keep the rows.

use strongroom_types::{
    ItemId, Message, Reason, RecordSeq, Refusal, RequestId, UnixMillis, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{rules::Rules, scan},
    keeping::paper,
};

/// Each with the time until which its request can be used.
pub(crate) const ASKED: Table<(ItemId, RequestId), (RequestId, UnixMillis)> = Table::new(197, "asked_items");
const ON_LISTS: Table<(ItemId, RecordSeq), (RecordSeq, UnixMillis)> = Table::new(219, "items_on_lists");

/// Notes until when a list is open, or that it is closed.
pub(crate) fn list(rows: &mut dyn Rows, items: &[ItemId], list: RecordSeq, until: Option<UnixMillis>) {
    for item in items {
        match until {
            Some(until) => ON_LISTS.write(rows, &(*item, list), &(list, until)),
            None => ON_LISTS.remove(rows, &(*item, list)),
        }
    }
}

/// Why an item that somebody has asked for must stay after `now`.
pub(crate) fn refusal(rows: &(impl Rows + ?Sized), id: ItemId, now: UnixMillis) -> Result<Option<Refusal>, RowError> {
    let refuse = |message, remedy: Message| Ok(Some(Refusal::new(Reason::RetentionActive, "G8", message, remedy)));
    if !Rules::read(rows)?.knows_standings() {
        return Ok(None);
    }
    for item in [id].into_iter().chain(paper::footage(rows, id)?) {
        let asked = scan::values(&ASKED, rows, &item)?;
        if let Some((request, time)) = latest(asked, now) {
            return refuse(msg!("item-in-open-request", item, request, time), msg!("hint-end-request-first", request));
        }
        let listed = scan::values(&ON_LISTS, rows, &item)?;
        if let Some((list, time)) = latest(listed, now) {
            return refuse(msg!("item-on-open-list", item, list, time), msg!("hint-close-list-first"));
        }
    }
    Ok(None)
}

fn latest<T>(all: Vec<(T, UnixMillis)>, now: UnixMillis) -> Option<(T, UnixMillis)> {
    all.into_iter().filter(|(_, until)| now < *until).max_by_key(|(_, until)| *until)
}
