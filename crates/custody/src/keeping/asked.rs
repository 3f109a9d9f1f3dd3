//! Items that a request waits for or grants. They are not disposed of meanwhile; `request::open` keeps the rows.

use strongroom_types::{
    ItemId, Reason, Refusal, RequestId, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{base::step::Stop, keeping::hold::every};

/// Each with the time until which its request can be used.
pub(crate) const ASKED: Table<(ItemId, RequestId), (RequestId, UnixMillis)> = Table::new(197, "asked_items");

/// The request that keeps an item longest after `now`.
pub(crate) fn open(
    rows: &(impl Rows + ?Sized),
    item: ItemId,
    now: UnixMillis,
) -> Result<Option<(RequestId, UnixMillis)>, RowError> {
    let asked = every(|after| ASKED.scan(rows, &item, after, limits::PAGE_ROWS_MAX))?;
    Ok(asked.into_iter().filter(|(_, until)| now < *until).max_by_key(|(_, until)| *until))
}

/// Refuses to end an item that somebody has asked for.
pub(crate) fn refuse_open(rows: &(impl Rows + ?Sized), item: ItemId, now: UnixMillis) -> Result<(), Stop> {
    let Some((request, time)) = open(rows, item, now)? else { return Ok(()) };
    let (message, remedy) =
        (msg!("item-in-open-request", item, request, time), msg!("hint-end-request-first", request));
    Err(Refusal::new(Reason::RetentionActive, "G8", message, remedy).into())
}
