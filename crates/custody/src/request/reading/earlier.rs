//! Whether an item may be read under rules versions 1 to 6. Frozen: the replayed logs depend on it.

use strongroom_types::{
    ItemId, Reason, RecordSeq, Refusal, Rule, msg,
    rows::{RowError, Rows},
};

use super::{ReadingRight, check_class_allows_grant, grant_predates_secret_refusal, refuse_until_restrictions_indexed};
use crate::{
    base::{rules::Rules, step::Stop},
    item::{ItemRow, read_sealed, recording_quarantine_refusal, refuse_quarantined},
    keeping::{
        self, Class,
        standing::{self, AllowedReaders},
        transfer,
    },
    registers::access,
    request::{self, RequestRow, RequestState, session},
};

pub(super) fn check_readable(rows: &(impl Rows + ?Sized), way: ReadingRight<'_>, id: ItemId) -> Result<(), Stop> {
    let item = read_sealed(rows, id)?;
    check_stored_restrictions(rows, way, id, &item)?;
    if Rules::read(rows)?.protects_whole_recordings() {
        refuse_until_restrictions_indexed(rows, way, id, &item)
    } else {
        Ok(())
    }
}

/// Why a request that its row calls pending or approved can no longer be used. A quarantine only holds it up.
pub(super) fn why_unusable(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<Option<Refusal>, RowError> {
    let usable = |id: &ItemId| match (&row.state, row.approvals.is_empty()) {
        (RequestState::Approved(_), _) => {
            match check_stored_restrictions(rows, ReadingRight::Grant(row), *id, &read_sealed(rows, *id)?) {
                Err(Stop::Refused(refusal)) if refusal.reason == Reason::Quarantined => Ok(()),
                checked => checked,
            }
        }
        (_, true) => Ok(()),
        (_, false) => match standing::reader_limit_of_item(rows, *id)? {
            AllowedReaders::Secret(since)
                if !was_first_approved_after_record(row, since)
                    && Rules::read(rows)?.tracks_item_status_and_holder_copies() =>
            {
                Err(grant_predates_secret_refusal(row, *id, since).into())
            }
            AllowedReaders::None | AllowedReaders::Restricted | AllowedReaders::Secret(_) => Ok(()),
        },
    };
    let people = match row.state {
        RequestState::Approved(_) => session::check_grant_people_valid(rows, row),
        RequestState::Pending => request::refuse_ended_approvals(rows, row),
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
fn check_stored_restrictions(
    rows: &(impl Rows + ?Sized),
    way: ReadingRight<'_>,
    id: ItemId,
    item: &ItemRow,
) -> Result<(), Stop> {
    match way {
        ReadingRight::Removal => return Ok(()),
        ReadingRight::Standing | ReadingRight::Duty => {
            refuse_quarantined(id, item)?;
            keeping::refuse_restricted(rows, id)?;
        }
        ReadingRight::Grant(row) => {
            refuse_quarantined(id, item)?;
            keeping::withdrawal::refuse_withdrawn(rows, id)?;
            check_reach_after_refiling(rows, row, id, item)?;
        }
    }
    recording_quarantine_refusal(rows, id)?.map_or(Ok(()), Err)?;
    let has_class = keeping::protection_in_effect(rows, id)?.class.is_some_and(|set| set.class != Class::Open);
    if has_class && matches!(way, ReadingRight::Duty) {
        let message = msg!("duty-view-classified");
        let remedy = msg!("hint-submit-view-request");
        refuse!(ApprovalMissing, Rule::C5, message, remedy);
    }
    if !Rules::read(rows)?.tracks_item_status_and_holder_copies() {
        return Ok(());
    }
    match (standing::reader_limit_of_item(rows, id)?, way) {
        (AllowedReaders::Secret(record), ReadingRight::Standing | ReadingRight::Duty) => {
            let message = msg!("item-is-secret", item = id, record);
            let remedy = msg!("hint-request-restricted-item");
            Err(Refusal::new(Reason::Restricted, Rule::B10, message, remedy).into())
        }
        (AllowedReaders::Secret(since), ReadingRight::Grant(row)) if !was_first_approved_after_record(row, since) => {
            Err(grant_predates_secret_refusal(row, id, since).into())
        }
        (AllowedReaders::None | AllowedReaders::Restricted | AllowedReaders::Secret(_), ReadingRight::Grant(row))
            if has_class =>
        {
            check_class_allows_grant(rows, row, id)
        }
        (
            AllowedReaders::None | AllowedReaders::Restricted | AllowedReaders::Secret(_),
            ReadingRight::Standing | ReadingRight::Duty | ReadingRight::Grant(_) | ReadingRight::Removal,
        ) => Ok(()),
    }
}

/// A grant ends when its item moves out of the requester's reach.
fn check_reach_after_refiling(
    rows: &(impl Rows + ?Sized),
    row: &RequestRow,
    id: ItemId,
    item: &ItemRow,
) -> Result<(), Stop> {
    if item.refilings.is_empty() {
        return Ok(());
    }
    let Some(requester) = access::read_principal(rows, &row.requester)? else { return Ok(()) };
    match transfer::check_rights_over_item(rows, &requester, id, item) {
        Err(Stop::Refused(_)) => {
            let unit = &item.description.unit;
            let message = msg!("grant-item-refiled", request = row.id, item = id, unit);
            refuse!(GrantEnded, Rule::C5, message, msg!("hint-ask-unit-member", unit))
        }
        checked => checked,
    }
}

/// Whether somebody approved it, and all who did could know of the secret.
fn was_first_approved_after_record(row: &RequestRow, since: RecordSeq) -> bool {
    row.approvals.first().is_some_and(|first| first.seq > since)
}
