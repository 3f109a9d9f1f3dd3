//! Nobody labels, approves or attests blind: such a duty lets its holder view what it is about, unless the profile forbids that.
//!
//! The view is a record like any other. It spends no use of a grant, and ends after two hours, or with the request's wait.

use strongroom_profile::act::Act;
use strongroom_profile::acts::Duty;
use strongroom_types::{ItemId, Message, Reason, Refusal, RequestId, UnixMillis, msg, rows::Rows};

use crate::{
    base::step::Stop,
    field::{activity, deadline, known},
    item::{ItemRow, read_sealed},
    keeping::{case::CASES_BY_ITEM, paper},
    registers::{access::PrincipalRow, decision::Decision},
    request::{self, RequestRow, RequestStatus},
    rulebook::in_force::newest_profile,
};

/// How long such a view lasts.
pub(super) const VIEW_MS: i64 = 2 * 3600 * 1000;

/// Whether the reader recorded or uploaded this item, and it never had all labels that the profile asks for.
pub(super) fn must_reader_label_item(
    rows: &(impl Rows + ?Sized),
    reader: &PrincipalRow,
    id: ItemId,
    item: &ItemRow,
) -> Result<bool, Stop> {
    if item.description.is_paper_document() || item.description.derived.is_some() {
        return Ok(false);
    }
    let (_, profile) = newest_profile(rows, &item.retention.profile)?;
    Ok(is_own_item(rows, reader, id, item)?
        && activity::item_times(rows, id)?.labelled_at.is_none()
        && !known::missing_required_labels(rows, &deadline::from_profile(&profile.profile), id, item)?
            .missing
            .is_empty())
}

pub(super) fn is_own_item(
    rows: &(impl Rows + ?Sized),
    reader: &PrincipalRow,
    id: ItemId,
    item: &ItemRow,
) -> Result<bool, Stop> {
    Ok(item.sent_by == reader.id
        || activity::item_times(rows, id)?.user.as_ref() == Some(&reader.id)
        || activity::find_own_activity_of_item(rows, &reader.id, id, item)?.is_some())
}

/// The duty that the reader has at a request that waits, and that is about this item.
pub(super) fn duty_to_view_at_waiting_request(
    decision: &Decision<'_>,
    reader: &PrincipalRow,
    id: RequestId,
    item: ItemId,
) -> Result<Option<Duty>, Stop> {
    let row = request::read(&*decision.rows, id)?;
    let rule = request::act_rule_of_request(&*decision.rows, &row)?;
    if request::status_at(&row, &rule, decision.wall) != RequestStatus::Pending {
        return Ok(None);
    }
    let may = |act: Act| reader.roles.iter().any(|role| act.roles().contains(role));
    let is_free = passed_without_refusal(request::check_approver(decision, reader, &row))?;
    let attests = row
        .paper
        .as_ref()
        .is_some_and(|paper| paper.form == item && ![&paper.filed_by, &paper.approver].contains(&&reader.id));
    // Any item can be filed as the form, and filing must open no footage.
    let is_paper = || may_be_signed_form(decision, &row, item);
    Ok(if is_free && attests && may(Act::PaperAttest) && is_paper()? {
        Some(Duty::Attesting)
    } else {
        let approves = is_free && row.items.contains(&item) && may(Act::RequestApprove);
        (approves && passed_without_refusal(request::deciding_office(decision, reader, &row, &rule))?)
            .then_some(Duty::Approving)
    })
}

/// Whether an item can be the signed form of this request. A transcript is footage, and a paper about other footage or an
/// activity, one in a case, or one that somebody else brought before the request says what the attester may not know.
fn may_be_signed_form(decision: &Decision<'_>, row: &RequestRow, id: ItemId) -> Result<bool, Stop> {
    let rows = &*decision.rows;
    let form = read_sealed(&*decision.rows, id)?;
    if !form.description.is_paper_document() {
        return Ok(false);
    }
    let is_of_others = !paper::activities_of_paper(rows, id)?.is_empty()
        || paper::footage_of_paper(rows, id)?.iter().any(|about| !row.items.contains(about));
    let is_for_it =
        form.sealed_at >= row.submitted_at || row.paper.as_ref().is_some_and(|paper| paper.filed_by == form.sent_by);
    let is_evidence = !CASES_BY_ITEM.scan(rows, &id, None, 1)?.is_empty();
    Ok(form.description.derived.is_none()
        && !form.description.is_companion()
        && is_for_it
        && !is_of_others
        && !is_evidence)
}

/// Whether the request is still to be decided.
pub(super) fn is_request_pending(rows: &(impl Rows + ?Sized), id: RequestId, now: UnixMillis) -> Result<bool, Stop> {
    let row = request::read(rows, id)?;
    Ok(request::status_at(&row, &request::act_rule_of_request(rows, &row)?, now) == RequestStatus::Pending)
}

/// Refuses an item whose profile allows no view for this duty.
pub(super) fn refuse_forbidden_view(decision: &Decision<'_>, item: &ItemRow, duty: Duty) -> Result<(), Stop> {
    let (_, row) = newest_profile(&*decision.rows, &item.retention.profile)?;
    match row.profile.duty_views.as_ref().filter(|views| views.forbidden.contains(&duty)) {
        None => Ok(()),
        Some(views) => {
            let message = msg!("duty-view-forbidden", profile = row.profile.name, duty = Message::term(duty.name()));
            Err(Refusal::new(Reason::ApprovalMissing, &views.source, message, msg!("hint-submit-view-request")).into())
        }
    }
}

pub(super) fn passed_without_refusal<T>(checked: Result<T, Stop>) -> Result<bool, Stop> {
    match checked {
        Ok(_) => Ok(true),
        Err(Stop::Refused(_)) => Ok(false),
        Err(error @ Stop::Rows(_)) => Err(error),
    }
}
