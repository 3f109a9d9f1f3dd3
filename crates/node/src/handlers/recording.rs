//! What an item shares with the rest of its recording. Other items are named only where the reader's rights reach them.

use strongroom_custody::{
    disposal::staying,
    item::{self, ItemRow, recording::Recording},
    keeping::{self, Class, RestrictionsAndClass, transfer::reaches_item},
    request::{self, reading},
    retention::{self, ExplainedReasonToKeep, KeptUntil, OpenQuestion, ReasonToKeep},
};
use strongroom_proto::{
    catalog::Restriction,
    disposal::{Staying, StayingItem},
};

use super::{masking, prelude::*};

/// The other stored items of an item's recording.
pub(super) fn others(look: &ReadContext<'_>, id: ItemId) -> Result<Vec<ItemId>, Stop> {
    let mut others = Vec::new();
    for other in Recording::of(look.rows, id)?.stored() {
        if other != id && reaches(look, other)? {
            others.push(other);
        }
    }
    Ok(others)
}

/// Those of [`others`] that the restriction of this record reaches.
pub(super) fn restricted_with(look: &ReadContext<'_>, (id, seq): (ItemId, RecordSeq)) -> Result<Vec<Bytes>, Stop> {
    let mut restricted = Vec::new();
    for other in others(look, id)? {
        if keeping::in_effect(look.rows, other)?.restrictions.iter().any(|(_, row)| row.seq == seq) {
            restricted.push(other.into());
        }
    }
    Ok(restricted)
}

pub(super) fn restrictions(
    look: &ReadContext<'_>,
    protection: &RestrictionsAndClass,
) -> Result<Vec<Restriction>, Stop> {
    let mut all = Vec::new();
    for (set_on, row) in &protection.restrictions {
        let is_reached = reaches(look, *set_on)?;
        all.push(Restriction {
            kind: row.kind.name().to_owned(),
            record_seq: row.seq.0,
            set_on_item_id: if is_reached { (*set_on).into() } else { Bytes::new() },
            reason: text((is_reached && keeping::sees_restricted(&look.principal)).then_some(&row.reason)),
        });
    }
    Ok(all)
}

/// The classes that count for an item and are not `open`, the strongest first.
pub(super) fn classes(protection: &RestrictionsAndClass) -> Vec<Class> {
    protection.classes.iter().map(|set| set.class).collect()
}

/// What stays when these items go, apart from those for which `goes_too` holds.
pub(super) fn staying(
    look: &ReadContext<'_>,
    going: &[ItemId],
    goes_too: impl Fn(ItemId) -> Result<bool, Stop>,
) -> Result<Staying, Stop> {
    let (found, cut) = staying::of(look.rows, going)?;
    let mut told = Staying { cut, ..Staying::default() };
    for one in found {
        if goes_too(one.item)? {
            continue;
        }
        if !reaches(look, one.item)? {
            told.hidden_count += 1;
            continue;
        }
        let why = one.why.map(|refusal| masking::refusal(look, refusal).message.shortened(100));
        let why = why.unwrap_or_else(|| msg!("staying-not-proposed"));
        told.items.push(StayingItem {
            item_id: one.item.into(),
            beside_item_id: one.beside.into(),
            tie: one.tie.name().to_owned(),
            why: why.english(),
            why_typed: typed::one(&why),
        });
    }
    Ok(told)
}

/// The reasons to keep an item. One that the reader may not know keeps its end, and loses its words and its record.
pub(super) fn reasons(
    look: &ReadContext<'_>,
    (id, row): (ItemId, &ItemRow),
    kept: Vec<KeptUntil>,
) -> Result<Vec<ExplainedReasonToKeep>, Stop> {
    let is_suspected = kept.iter().any(|one| matches!(one.by.root(), ReasonToKeep::Waiting(_, OpenQuestion::Secret)));
    let mut all = Vec::new();
    for (one, told) in kept.iter().zip(retention::explain(look.rows, row, kept.clone())?) {
        let ended = ended_request(look.rows, one)?;
        // The suspicion keeps the item without end, so a request that nobody can use says nothing more.
        if ended.is_some() && is_suspected {
            continue;
        }
        all.push(match (masking::in_place_of(look, id, &one.by)?, ended) {
            (Some(message), _) => ExplainedReasonToKeep { seq: RecordSeq(0), ..reworded(told, message) },
            (None, Some(message)) => reworded(told, message),
            (None, None) => told,
        });
    }
    Ok(all)
}

fn reworded(told: ExplainedReasonToKeep, message: Message) -> ExplainedReasonToKeep {
    ExplainedReasonToKeep { text_en: message.english(), text_zh: String::new(), message, ..told }
}

/// What to say of a request that keeps an item although it can no longer be used.
fn ended_request(rows: &dyn Rows, kept: &KeptUntil) -> Result<Option<Message>, Stop> {
    let ReasonToKeep::Waiting(item, OpenQuestion::Request(request)) = kept.by.root() else { return Ok(None) };
    let has_ended = reading::ended(rows, &request::read(rows, *request)?)?.is_some();
    Ok(kept.until.filter(|_| has_ended).map(|time| msg!("item-in-ended-request", item, request, time)))
}

/// Whether the reader's rights reach an item, stored or gone.
pub(super) fn reaches(look: &ReadContext<'_>, id: ItemId) -> Result<bool, Stop> {
    let Some(unit) = item::unit_of(look.rows, id)? else { return Ok(false) };
    match reaches_item(look.rows, &look.principal, id, &unit) {
        Ok(()) => Ok(true),
        Err(Stop::Refused(_)) => Ok(false),
        Err(stop @ Stop::Rows(_)) => Err(stop),
    }
}
