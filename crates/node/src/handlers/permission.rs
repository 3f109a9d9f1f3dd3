//! Says what the caller may do. No rule is repeated here: each act has a draft of its command, with stand-ins for what a
//! person would type, and the command's own rule decides the draft.
//!
//! Verdicts are not recorded. So an object that the caller may not see gets the same verdict as one that does not exist.

mod field;
mod footage;
mod keeping;
mod organisation;
mod trial;

use strongroom_custody::registers::access;
use strongroom_proto::permission::*;

use super::prelude::*;
use trial::{CountingRows, Trial};

const ACTIONS_MAX: usize = 200;
/// After so many rows, a call begins no further action.
const CALL_ROWS_MAX: usize = 100_000;

service! { permission_service_server::PermissionService, caller, asked;
    check_actions(CheckActionsRequest) => {
        caller.read_authorized(Act::WhoAmI, asked.actions, |look, actions| check_actions_allowed(look, caller.key, &actions)).await?
    };
}

fn check_actions_allowed(
    look: &ReadContext<'_>,
    key: KeyHash,
    actions: &[Action],
) -> Result<CheckActionsResponse, Stop> {
    let items_max = limits::REQUEST_ITEMS_MAX;
    if actions.len() > ACTIONS_MAX || actions.iter().any(|action| action.item_ids.len() > items_max) {
        return Err(Refusal::invalid(msg!("actions-too-many", max = ACTIONS_MAX, items_max)).into());
    }
    let mut verdicts = Vec::new();
    let mut row_count = 0;
    for action in actions {
        let rows = CountingRows::new(look.rows);
        verdicts.push(match permission_verdict(look, key, &rows, action) {
            Ok(verdict) => verdict,
            Err(Stop::Refused(refusal)) => {
                let refusal = super::masking::masked_refusal(look, refusal);
                let article = refusal.article;
                refusing!(refusal, Verdict { ..Verdict { article, ..Verdict::default() } })
            }
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        });
        row_count += rows.rows_read();
        if row_count > CALL_ROWS_MAX {
            break;
        }
    }
    Ok(CheckActionsResponse { verdicts })
}

fn permission_verdict(
    look: &ReadContext<'_>,
    key: KeyHash,
    rows: &CountingRows<'_>,
    action: &Action,
) -> Result<Verdict, Stop> {
    let act = Act::ALL
        .iter()
        .copied()
        .find(|act| act.name() == action.act)
        .ok_or_else(|| trial::invalid_field_refusal("act"))?;
    access::authorize(look.rows, &key, act)?;
    let partly = Verdict { allowed: true, partial: true, ..Verdict::default() };
    let mut drafts = [footage::DRAFTS, keeping::DRAFTS, field::DRAFTS, organisation::DRAFTS].into_iter().flatten();
    let Some((_, draft)) = drafts.find(|(known, _)| *known == act) else { return Ok(partly) };
    let trial = Trial::new(look, key, rows, action)?;
    match draft(&trial) {
        Ok(()) => Ok(Verdict { allowed: true, request_id: text_or_empty(trial.grant.get()), ..Verdict::default() }),
        Err(stop @ Stop::Rows(_)) if !rows.is_over_row_limit() => Err(stop),
        Err(_) if trial.is_object_or_item_hidden()? => Err(trial::hidden_refusal()),
        Err(Stop::Refused(refusal)) if refusal.reason != Reason::FieldMissing => Err(refusal.into()),
        Err(_) => Ok(partly),
    }
}
