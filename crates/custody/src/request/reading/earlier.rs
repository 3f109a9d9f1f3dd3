//! Whether an item may be read under rules versions 1 to 6. Frozen: the replayed logs depend on it.

use strongroom_types::{
    ItemId, Reason, RecordSeq, Refusal, Rule, msg,
    rows::{RowError, Rows},
};

use super::{ReadingRight, check_class, older_than_secret, refuse_while_unknown};
use crate::{
    base::{rules::Rules, step::Stop},
    item::{ItemRow, quarantine_beside, refuse_quarantined, sealed},
    keeping::{
        self, Class,
        standing::{self, AllowedReaders},
        transfer,
    },
    registers::access,
    request::{self, RequestRow, RequestState, session},
};

pub(super) fn check(rows: &(impl Rows + ?Sized), way: ReadingRight<'_>, id: ItemId) -> Result<(), Stop> {
    let item = sealed(rows, id)?;
    check_known(rows, way, id, &item)?;
    if Rules::read(rows)?.protects_recordings() { refuse_while_unknown(rows, way, id, &item) } else { Ok(()) }
}

/// Why a request that its row calls pending or approved can no longer be used. A quarantine only holds it up.
pub(super) fn ended(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<Option<Refusal>, RowError> {
    let usable = |id: &ItemId| match (&row.state, row.approvals.is_empty()) {
        (RequestState::Approved(_), _) => match check_known(rows, ReadingRight::Grant(row), *id, &sealed(rows, *id)?) {
            Err(Stop::Refused(refusal)) if refusal.reason == Reason::Quarantined => Ok(()),
            checked => checked,
        },
        (_, true) => Ok(()),
        (_, false) => match standing::limit(rows, *id)? {
            AllowedReaders::Secret(since)
                if !was_approved_since(row, since) && Rules::read(rows)?.knows_standings() =>
            {
                Err(older_than_secret(row, *id, since).into())
            }
            AllowedReaders::None | AllowedReaders::Restricted | AllowedReaders::Secret(_) => Ok(()),
        },
    };
    let people = match row.state {
        RequestState::Approved(_) => session::check_people(rows, row),
        RequestState::Pending => request::refuse_ended(rows, row),
        RequestState::Rejected(..)
        | RequestState::Withdrawn(..)
        | RequestState::Revoked(..)
        | RequestState::Lapsed(_) => return Ok(None),
    };
    match people.and_then(|()| row.items.iter().try_for_each(usable)) {
        Ok(()) => Ok(None),
        Err(Stop::Refused(refusal)) => Ok(Some(refusal)),
        Err(Stop::Rows(error)) => Err(error),
    }
}

/// By the restrictions, classes and quarantines that the rows hold.
fn check_known(rows: &(impl Rows + ?Sized), way: ReadingRight<'_>, id: ItemId, item: &ItemRow) -> Result<(), Stop> {
    match way {
        ReadingRight::Removal => return Ok(()),
        ReadingRight::Standing | ReadingRight::Duty => {
            refuse_quarantined(id, item)?;
            keeping::refuse_restricted(rows, id)?;
        }
        ReadingRight::Grant(row) => {
            refuse_quarantined(id, item)?;
            keeping::withdrawal::refuse(rows, id)?;
            check_refiled(rows, row, id, item)?;
        }
    }
    quarantine_beside(rows, id)?.map_or(Ok(()), Err)?;
    let has_class = keeping::in_effect(rows, id)?.class.is_some_and(|set| set.class != Class::Open);
    if has_class && matches!(way, ReadingRight::Duty) {
        let (message, remedy) = (msg!("duty-view-classified"), msg!("hint-submit-view-request"));
        refuse!(ApprovalMissing, Rule::C5, message, remedy);
    }
    if !Rules::read(rows)?.knows_standings() {
        return Ok(());
    }
    match (standing::limit(rows, id)?, way) {
        (AllowedReaders::Secret(record), ReadingRight::Standing | ReadingRight::Duty) => {
            let (message, remedy) = (msg!("item-is-secret", item = id, record), msg!("hint-request-restricted-item"));
            Err(Refusal::new(Reason::Restricted, Rule::B10, message, remedy).into())
        }
        (AllowedReaders::Secret(since), ReadingRight::Grant(row)) if !was_approved_since(row, since) => {
            Err(older_than_secret(row, id, since).into())
        }
        (AllowedReaders::None | AllowedReaders::Restricted | AllowedReaders::Secret(_), ReadingRight::Grant(row))
            if has_class =>
        {
            check_class(rows, row, id)
        }
        (
            AllowedReaders::None | AllowedReaders::Restricted | AllowedReaders::Secret(_),
            ReadingRight::Standing | ReadingRight::Duty | ReadingRight::Grant(_) | ReadingRight::Removal,
        ) => Ok(()),
    }
}

/// A grant ends when its item moves out of the requester's reach.
fn check_refiled(rows: &(impl Rows + ?Sized), row: &RequestRow, id: ItemId, item: &ItemRow) -> Result<(), Stop> {
    if item.refilings.is_empty() {
        return Ok(());
    }
    let Some(requester) = access::principal(rows, &row.requester)? else { return Ok(()) };
    match transfer::within_item(rows, &requester, id, item) {
        Err(Stop::Refused(_)) => {
            let unit = &item.description.unit;
            let message = msg!("grant-item-refiled", request = row.id, item = id, unit);
            refuse!(GrantEnded, Rule::C5, message, msg!("hint-ask-unit-member", unit))
        }
        checked => checked,
    }
}

/// Whether somebody approved it, and all who did could know of the secret.
fn was_approved_since(row: &RequestRow, since: RecordSeq) -> bool {
    row.approvals.first().is_some_and(|first| first.seq > since)
}
