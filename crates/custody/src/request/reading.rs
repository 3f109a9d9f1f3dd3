//! The one decision on whether an item may be read now. The beginning of a session asks it, and so does every read.

use strongroom_types::{
    ItemId, Reason, RecordSeq, Refusal, Rule, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::step::Stop,
    item::{ItemRow, companion, read_sealed, recording_quarantine_refusal, refuse_quarantined},
    keeping::{
        self, Class,
        standing::{self, AllowedReaders},
        transfer,
    },
    registers::{access, freeze, unanswered},
    request::{self, RequestRow, RequestState, duty, session},
};

/// By what right an item is read.
#[derive(Clone, Copy, Debug)]
pub enum ReadingRight<'a> {
    /// A standing view.
    Standing,
    /// The duty to label, approve or attest.
    Duty,
    Grant(&'a RequestRow),
    /// The hand-over to a classified carrier.
    Removal,
}

/// Refuses what the standing of an item does not allow in this way.
/// Refuses with `DISPOSED`, `REMOVED`, `QUARANTINED`, `RESTRICTED`, `APPROVAL_MISSING`, `GRANT_ENDED` or `WRONG_STATE`.
pub fn check_readable(rows: &(impl Rows + ?Sized), way: ReadingRight<'_>, id: ItemId) -> Result<(), Stop> {
    let item = read_sealed(rows, id)?;
    match way {
        // A secret must leave whatever else restricts it. The removal's own approvals were checked by the session.
        ReadingRight::Removal => return Ok(()),
        ReadingRight::Standing | ReadingRight::Duty => {
            refuse_quarantined(id, &item)?;
            keeping::refuse_restricted(rows, id)?;
            refuse_quarantined_recording(rows, id)?;
            refuse_classified_item(rows, way, id)?;
        }
        ReadingRight::Grant(row) => {
            refuse_quarantined(id, &item)?;
            check_grant_covers_item(rows, row, id, &item)?;
            refuse_quarantined_recording(rows, id)?;
        }
    }
    refuse_until_restrictions_indexed(rows, way, id, &item)
}

/// Why a request that its row calls pending or approved can no longer be used. A quarantine only holds it up.
pub fn why_unusable(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<Option<Refusal>, RowError> {
    // An inbox asks this of very many requests, most of which nobody has approved yet.
    if row.state == RequestState::Pending && row.approvals.is_empty() {
        return Ok(None);
    }
    let checked = match row.state {
        RequestState::Approved(_) => session::check_grant_people_valid(rows, row).and_then(|()| {
            row.items.iter().try_for_each(|id| check_grant_covers_item(rows, row, *id, &read_sealed(rows, *id)?))
        }),
        RequestState::Pending => request::refuse_ended_approvals(rows, row)
            .and_then(|()| row.items.iter().try_for_each(|id| check_approvals(rows, row, *id))),
        RequestState::Rejected(..)
        | RequestState::Withdrawn(..)
        | RequestState::Revoked(..)
        | RequestState::Lapsed(_) => return Ok(None),
    };
    match checked {
        Ok(()) => Ok(None),
        Err(Stop::Refused(refusal)) => Ok(Some(refusal)),
        Err(Stop::Rows(error)) => Err(error),
    }
}

/// A copy or a part would show what the quarantine of another member of its recording keeps closed.
fn refuse_quarantined_recording(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<(), Stop> {
    match recording_quarantine_refusal(rows, id)? {
        Some(refusal) => Err(refusal.into()),
        None => Ok(()),
    }
}

/// A state secret is read only under a request, and a duty opens no item of any class.
fn refuse_classified_item(rows: &(impl Rows + ?Sized), way: ReadingRight<'_>, id: ItemId) -> Result<(), Stop> {
    let Some(strongest) = keeping::protection_in_effect(rows, id)?.classes.into_iter().next() else { return Ok(()) };
    if matches!(way, ReadingRight::Duty) {
        refuse!(ApprovalMissing, Rule::C5, msg!("duty-view-classified"), msg!("hint-submit-view-request"));
    }
    if strongest.class == Class::StateSecret {
        let message = msg!("item-is-secret", item = id, record = strongest.seq);
        refuse!(Restricted, Rule::B10, message, msg!("hint-request-restricted-item"));
    }
    Ok(())
}

/// Whether a grant still counts for one of its items.
fn check_grant_covers_item(
    rows: &(impl Rows + ?Sized),
    row: &RequestRow,
    id: ItemId,
    item: &ItemRow,
) -> Result<(), Stop> {
    keeping::withdrawal::refuse_withdrawn(rows, id)?;
    keeping::restriction::refuse_removed_before_restore(rows, id)?;
    check_grant_people_reach_item(rows, row, id, item)?;
    check_approvals(rows, row, id)?;
    if keeping::protection_in_effect(rows, id)?.classes.is_empty() {
        Ok(())
    } else {
        check_class_allows_grant(rows, row, id)
    }
}

/// An approval counts only for what its approver could know of. A state secret always needs one.
fn check_approvals(rows: &(impl Rows + ?Sized), row: &RequestRow, id: ItemId) -> Result<(), Stop> {
    let protection = keeping::protection_in_effect(rows, id)?;
    if protection.restriction_and_secret_seqs().next().is_none() {
        return Ok(());
    }
    let unknown = match row.approvals.is_empty() {
        true => protection.find_restriction_after_decision(id, row.submission_knowledge_cutoff()),
        false => row.approvals.iter().find_map(|approval| {
            protection.find_restriction_after_decision(id, row.approval_knowledge_cutoff(approval))
        }),
    };
    match (standing::reader_limit_of_item(rows, id)?, unknown) {
        // Asking again would end in the same way.
        (AllowedReaders::Secret(_), None) if row.approvals.is_empty() => {
            let message = msg!("secret-needs-approved-act", request = row.id, item = id);
            refuse!(GrantEnded, Rule::B10, message, msg!("hint-request-act-with-approval"))
        }
        (AllowedReaders::Secret(since), _) if row.approvals.is_empty() || unknown == Some(since) => {
            Err(grant_predates_secret_refusal(row, id, since).into())
        }
        (_, Some(record)) => {
            let message = msg!("grant-older-than-restriction", request = row.id, item = id, record);
            refuse!(GrantEnded, Rule::C5, message, msg!("hint-resubmit-if-still-needed"))
        }
        (_, None) => Ok(()),
    }
}

/// A grant ends when its item moves out of the reach of its requester or an approver, by a refiling or with a case.
fn check_grant_people_reach_item(
    rows: &(impl Rows + ?Sized),
    row: &RequestRow,
    id: ItemId,
    item: &ItemRow,
) -> Result<(), Stop> {
    for person in [&row.requester].into_iter().chain(row.approvals.iter().map(|approval| &approval.approver)) {
        let Some(principal) = access::read_principal(rows, person)? else { continue };
        if duty::passed_without_refusal(transfer::check_rights_over_item(rows, &principal, id, item))? {
            continue;
        }
        let unit = &item.description.unit;
        let message = match item.refilings.is_empty() {
            true => msg!("grant-out-of-reach", request = row.id, item = id, person),
            false => msg!("grant-item-refiled", request = row.id, item = id, unit),
        };
        refuse!(GrantEnded, Rule::C5, message, msg!("hint-ask-unit-member", unit));
    }
    Ok(())
}

/// Refuses while the cluster cannot know whether the item is restricted. That passes with time.
fn refuse_until_restrictions_indexed(
    rows: &(impl Rows + ?Sized),
    way: ReadingRight<'_>,
    id: ItemId,
    item: &ItemRow,
) -> Result<(), Stop> {
    if !matches!(way, ReadingRight::Removal) && companion::may_lack_film_restriction(rows, &item.description)? {
        refuse!(WrongState, Rule::C5, msg!("item-awaits-tie", item = id), msg!("hint-wait-for-catch-up"));
    }
    if let Some(refusal) = unanswered::possible_erasure_refusal(rows, item.seq)? {
        return Err(refusal.into());
    }
    // A restore may have lost a restriction, an erasure or the reader's revocation. Grants are void then, so a new
    // request puts the reading before people who can know of those. Footage that is sealed later may be a station's copy
    // of what was lost. A new paper is closed too, except to its attester, without whom no paper approval would work.
    let about = &item.description;
    let is_filed_paper = about.is_paper_document() && about.derived.is_none() && !about.is_companion();
    let needs_no_request = matches!(way, ReadingRight::Standing | ReadingRight::Duty);
    if needs_no_request && let Some(freeze) = freeze::current_freeze(rows)? {
        let attests_new_paper = matches!(way, ReadingRight::Duty) && is_filed_paper && item.seq > freeze.restore;
        if attests_new_paper {
            return Ok(());
        }
        let message = msg!("item-closed-after-restore", item = id, record = freeze.restore);
        refuse!(WrongState, Rule::C5, message, msg!("hint-request-or-resume"));
    }
    Ok(())
}

fn grant_predates_secret_refusal(row: &RequestRow, item: ItemId, since: RecordSeq) -> Refusal {
    let message = msg!("grant-older-than-secret", request = row.id, item, record = since);
    Refusal::new(Reason::GrantEnded, Rule::B10, message, msg!("hint-resubmit-if-still-needed"))
}

/// A class that was set after a session began can forbid its act, or ask for more approvals.
fn check_class_allows_grant(rows: &(impl Rows + ?Sized), row: &RequestRow, id: ItemId) -> Result<(), Stop> {
    let alone = RequestRow { items: vec![id], ..row.clone() };
    request::refuse_forbidden_by_class(rows, &alone)?;
    if request::describe_missing_approvals(&alone, &request::act_rule_of_request(rows, &alone)?).is_empty() {
        return Ok(());
    }
    let message = msg!("request-approved-before-classification", request = row.id);
    refuse!(GrantEnded, Rule::G11, message, msg!("hint-resubmit-if-still-needed"))
}
