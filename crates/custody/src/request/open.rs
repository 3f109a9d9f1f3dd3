//! Has each open request keep its items. No rule has to remember that: [`crate::apply()`] sees which requests a command changes.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::{act::Act, acts::RequestAct};
use strongroom_types::{
    ItemId, RequestId, UnixMillis,
    rows::{RowError, Rows, TableId},
};

use crate::{
    base::{scan, step::Stop},
    item::bytes::{BackfillPosition, CAUGHT_UP},
    keeping::asked::ASKED,
    request::{
        self, REQUESTS, RequestRow, RequestState,
        session::{SESSION_MS, SessionRight},
    },
};

pub(crate) fn changed_requests(
    changes: &BTreeMap<(TableId, Vec<u8>), Option<Vec<u8>>>,
) -> Result<Vec<RequestRow>, RowError> {
    let written = changes.iter().filter(|((table, _), _)| *table == REQUESTS.id).filter_map(|(_, row)| row.as_ref());
    written.map(|row| REQUESTS.decode(row)).collect()
}

/// Gives the items of a request the rows that they should have at `now`.
pub(crate) fn update_requested_items_index(
    rows: &mut dyn Rows,
    row: &RequestRow,
    now: UnixMillis,
) -> Result<(), RowError> {
    let kept = match usable_until(rows, row) {
        Ok(until) => until.filter(|until| now < *until).map(|until| (row.id, until)),
        Err(Stop::Refused(_)) => None,
        Err(Stop::Rows(error)) => return Err(error),
    };
    if row.items.first().map(|first| ASKED.read(rows, &(*first, row.id))).transpose()?.flatten() == kept {
        return Ok(());
    }
    for item in &row.items {
        match &kept {
            Some(kept) => ASKED.write(rows, &(*item, row.id), kept),
            None => ASKED.remove(rows, &(*item, row.id)),
        }
    }
    Ok(())
}

/// The requests that name an item and may still be used; None until the older ones are filed.
pub fn open_requests_of_item(rows: &dyn Rows, item: ItemId) -> Result<Option<BTreeSet<RequestId>>, RowError> {
    let requests = scan::values_under_prefix(&ASKED, rows, &item)?.into_iter().map(|(request, _)| request);
    Ok((CAUGHT_UP.read(rows, &())? == Some(BackfillPosition::All)).then(|| requests.collect()))
}

/// Whether somebody may still have to decide, confirm or use it.
pub(crate) fn has_open_task(row: &RequestRow) -> bool {
    let mut orals = row.approvals.iter().filter_map(|approval| approval.oral.as_ref());
    let is_granted =
        matches!(row.state, RequestState::Approved(_)) && row.steps.iter().all(|step| step.act != Act::RequestLapse);
    row.state == RequestState::Pending
        || (is_granted && (orals.any(|oral| oral.confirmed.is_none()) || unused_session_right(row).is_some()))
}

/// The use that a grant was given for, if nobody has made it yet.
pub(crate) fn unused_session_right(row: &RequestRow) -> Option<SessionRight> {
    if row.act != RequestAct::View {
        return (row.uses == 0).then_some(SessionRight::CopyOut(row.id));
    }
    let unseen = row.items.iter().find(|item| row.steps.iter().all(|step| step.item != Some(**item)));
    unseen.map(|item| SessionRight::View(row.id, *item))
}

fn usable_until(rows: &dyn Rows, row: &RequestRow) -> Result<Option<UnixMillis>, Stop> {
    let rule = request::find_act_rule(rows, &row.profile, row.version, row.act, &row.fields)?;
    let last_use = row.steps.iter().rfind(|step| [Act::CopyOutBegin, Act::ViewBegin].contains(&step.act));
    Ok(match (&row.state, last_use) {
        (RequestState::Pending, _) => Some(request::decision_deadline(row, &rule)),
        // Its last session may still be reading.
        (RequestState::Approved(until), Some(step)) if row.uses >= row.uses_max(&rule) => {
            Some(step.at.plus_ms(SESSION_MS).min(*until))
        }
        (RequestState::Approved(until), _) => Some(*until),
        (
            RequestState::Rejected(..)
            | RequestState::Withdrawn(..)
            | RequestState::Revoked(..)
            | RequestState::Lapsed(_),
            _,
        ) => None,
    })
}
