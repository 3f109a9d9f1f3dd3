//! Who has opened which item, so that no masked copy goes out unseen: only a person can tell whether it hides enough.
//!
//! Each approver who decides in person opens it first. Where none has, because the approval came on paper or by word of mouth,
//! or because approvers may not view it, the executor does. That shows nothing more, since the executor is given the file.

use strongroom_profile::{
    acts::{Duty, RequestAct},
    derived::Method,
};
use strongroom_types::{
    ItemId, PrincipalId, Refusal, Rule, UnixMillis, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        step::Stop,
        subtable::{Number, Subtable},
    },
    item::{ITEMS, ItemRow},
    registers::decision::Decision,
    request::{
        RequestRow, duty,
        reading::{self, ReadingRight},
        session::SessionRow,
    },
};

const VIEWED: Subtable<(ItemId, PrincipalId), UnixMillis> = Subtable::new(Number::Viewed, "viewed");

/// When a person last began a view of an item. Views before rules version 6 are only in the ledger.
pub fn last_viewed_at(
    rows: &(impl Rows + ?Sized),
    item: ItemId,
    who: &PrincipalId,
) -> Result<Option<UnixMillis>, RowError> {
    VIEWED.read(rows, (item, who.clone()))
}

pub(super) fn note_view(decision: &mut Decision<'_>, view: &SessionRow) {
    for item in &view.items {
        VIEWED.write(decision.rows, (*item, view.principal.clone()), &decision.wall);
    }
}

/// Refuses to let a masked copy go out that its approver has not opened. One that no approver may open is left to
/// the executor.
pub(super) fn require_approver_saw_masked_copies(
    decision: &Decision<'_>,
    approver: &PrincipalId,
    row: &RequestRow,
) -> Result<(), Stop> {
    if row.act == RequestAct::View {
        return Ok(());
    }
    let rows = &*decision.rows;
    for id in &row.items {
        let Some(item) = ITEMS.read(rows, id)? else { continue };
        if is_masked(&item)
            && last_viewed_at(rows, *id, approver)?.is_none()
            && duty::passed_without_refusal(reading::check_readable(rows, ReadingRight::Duty, *id))?
            && duty::passed_without_refusal(duty::refuse_forbidden_view(decision, &item, Duty::Approving))?
        {
            let remedy = msg!("hint-view-masked-copy", request = row.id, item = id);
            refuse!(WrongState, Rule::G8, msg!("masked-copy-not-viewed", item = id), remedy);
        }
    }
    Ok(())
}

/// Whether this is a masked copy of a request to hand out, which none of its approvers has opened.
pub(super) fn must_executor_view_masked_copy(
    decision: &Decision<'_>,
    row: &RequestRow,
    id: ItemId,
) -> Result<bool, RowError> {
    let rows = &*decision.rows;
    if row.act == RequestAct::View || !ITEMS.read(rows, &id)?.is_some_and(|item| is_masked(&item)) {
        return Ok(false);
    }
    for approval in &row.approvals {
        if last_viewed_at(rows, id, &approval.approver)?.is_some() {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Refuses to hand out a masked copy that neither an approver nor this executor has opened.
pub(super) fn require_masked_copies_were_viewed(
    decision: &Decision<'_>,
    executor: &PrincipalId,
    row: &RequestRow,
) -> Result<(), Stop> {
    for id in &row.items {
        if must_executor_view_masked_copy(decision, row, *id)?
            && last_viewed_at(&*decision.rows, *id, executor)?.is_none()
        {
            let remedy = msg!("hint-check-masked-copy", request = row.id, item = id);
            refuse!(WrongState, Rule::G8, msg!("masked-copy-not-viewed", item = id), remedy);
        }
    }
    Ok(())
}

fn is_masked(item: &ItemRow) -> bool {
    item.description.derived.as_ref().is_some_and(|derived| derived.method == Method::Masked)
}

/// Whether a step was refused only because a masked copy is unopened. It is then still this person's turn.
pub(crate) fn is_not_viewed_refusal(refusal: &Refusal) -> bool {
    refusal.message.id() == Some("masked-copy-not-viewed")
}
