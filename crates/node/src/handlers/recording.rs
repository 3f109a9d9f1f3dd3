//! What an item shares with the rest of its recording. Other items are named only where the reader's rights reach them.

use strongroom_custody::{
    disposal::staying,
    item::{ItemRow, recording::Recording},
    keeping::{self, Class, RestrictionsAndClass},
    request::{self, reading},
    retention::{self, ExplainedReasonToKeep, KeptUntil, OpenQuestion, ReasonToKeep},
};
use strongroom_proto::{
    catalog::Restriction,
    disposal::{Staying, StayingItem},
};

use super::{item_rights, masking, prelude::*, record};

/// The other stored items of an item's recording.
pub(super) fn other_accessible_members(look: &ReadContext<'_>, id: ItemId) -> Result<Vec<ItemId>, Stop> {
    let mut others = Vec::new();
    for other in Recording::load(look.rows, id)?.stored_members() {
        if other != id && item_rights::may_access_stored_or_gone_item(look, other)? {
            others.push(other);
        }
    }
    Ok(others)
}

/// Those of [`other_accessible_members`] that the restriction of this record reaches.
pub(super) fn members_sharing_restriction(
    look: &ReadContext<'_>,
    (id, seq): (ItemId, RecordSeq),
) -> Result<Vec<Bytes>, Stop> {
    let mut restricted = Vec::new();
    for other in other_accessible_members(look, id)? {
        if keeping::protection_in_effect(look.rows, other)?.restrictions.iter().any(|(_, row)| row.seq == seq) {
            restricted.push(other.into());
        }
    }
    Ok(restricted)
}

pub(super) fn restrictions_to_wire(
    look: &ReadContext<'_>,
    protection: &RestrictionsAndClass,
) -> Result<Vec<Restriction>, Stop> {
    let mut all = Vec::new();
    for (set_on, row) in &protection.restrictions {
        let is_reached = item_rights::may_access_stored_or_gone_item(look, *set_on)?;
        let is_told = is_reached && keeping::may_see_restricted_text(&look.principal);
        let setting = if is_told { record::read(look.rows, row.seq)? } else { None };
        all.push(Restriction {
            kind: row.kind.name().to_owned(),
            record_seq: row.seq.0,
            set_on_item_id: if is_reached { (*set_on).into() } else { Bytes::new() },
            reason: text_or_empty(is_told.then_some(&row.reason)),
            set_by: text_or_empty(is_told.then_some(&row.by)),
            set_at_unix_ms: setting.map(|(_, record)| record.wall.0),
        });
    }
    Ok(all)
}

/// The classes that count for an item and are not `open`, the strongest first.
pub(super) fn confidentiality_classes(protection: &RestrictionsAndClass) -> Vec<Class> {
    protection.classes.iter().map(|set| set.class).collect()
}

/// What stays when these items go, apart from those for which `goes_too` holds.
pub(super) fn related_items_left_behind(
    look: &ReadContext<'_>,
    going: &[ItemId],
    goes_too: impl Fn(ItemId) -> Result<bool, Stop>,
) -> Result<Staying, Stop> {
    let (found, cut) = staying::related_items_that_stay(look.rows, going)?;
    let mut told = Staying { cut, ..Staying::default() };
    for one in found {
        if goes_too(one.item)? {
            continue;
        }
        if !item_rights::may_access_stored_or_gone_item(look, one.item)? {
            told.hidden_count += 1;
            continue;
        }
        let why = one.why.map(|refusal| masking::masked_refusal(look, refusal).message.shortened(100));
        let why = why.unwrap_or_else(|| msg!("staying-not-proposed"));
        told.items.push(StayingItem {
            item_id: one.item.into(),
            beside_item_id: one.beside.into(),
            tie: one.tie.name().to_owned(),
            why: why.render_english(),
            why_typed: typed::message_to_wire(&why),
        });
    }
    Ok(told)
}

/// The reasons to keep an item. One that the reader may not know keeps its end, and loses its words and its record.
pub(super) fn explain_reasons_to_keep_masked(
    look: &ReadContext<'_>,
    item: (ItemId, &ItemRow),
    kept: Vec<KeptUntil>,
) -> Result<Vec<ExplainedReasonToKeep>, Stop> {
    explain_reasons_in_state_masked(look, look.rows, item, kept)
}

/// Like [`explain_reasons_to_keep_masked`], but `state` says which requests have ended. What the reader may know is
/// still decided by the present rows.
pub(super) fn explain_reasons_in_state_masked(
    look: &ReadContext<'_>,
    state: &dyn Rows,
    (id, row): (ItemId, &ItemRow),
    kept: Vec<KeptUntil>,
) -> Result<Vec<ExplainedReasonToKeep>, Stop> {
    let is_suspected =
        kept.iter().any(|one| matches!(one.by.root_reason(), ReasonToKeep::Waiting(_, OpenQuestion::Secret)));
    let mut all = Vec::new();
    for (one, told) in kept.iter().zip(retention::explain_reasons(look.rows, row, kept.clone())?) {
        let ended = describe_keeping_by_ended_request(state, one)?;
        // The suspicion keeps the item without end, so a request that nobody can use says nothing more.
        if ended.is_some() && is_suspected {
            continue;
        }
        all.push(match (masking::substitute_for_hidden_reason(look, id, &one.by)?, ended) {
            (Some(message), _) => {
                ExplainedReasonToKeep { seq: RecordSeq(0), ..with_reason_text_replaced(told, message) }
            }
            (None, Some(message)) => with_reason_text_replaced(told, message),
            (None, None) => told,
        });
    }
    Ok(all)
}

fn with_reason_text_replaced(told: ExplainedReasonToKeep, message: Message) -> ExplainedReasonToKeep {
    ExplainedReasonToKeep { text_en: message.render_english(), text_zh: String::new(), message, ..told }
}

/// What to say of a request that keeps an item although it can no longer be used.
fn describe_keeping_by_ended_request(rows: &dyn Rows, kept: &KeptUntil) -> Result<Option<Message>, Stop> {
    let ReasonToKeep::Waiting(item, OpenQuestion::Request(request)) = kept.by.root_reason() else { return Ok(None) };
    let has_ended = reading::why_unusable(rows, &request::read(rows, *request)?)?.is_some();
    if !has_ended {
        return Ok(None);
    }
    Ok(kept.until.map(|time| msg!("item-in-ended-request", item, request, time)))
}
