//! Keeps from a reader why an item is kept, where that would tell of something else.
//!
//! People may read every hold, but not always which items it covers. A hold or a case that comes through another unit's
//! copy tells of that unit's matters. And a hold by words tells that a restricted item has those words. The reader still
//! learns that the item is kept, and until when.

use std::collections::BTreeSet;

use strongroom_custody::{
    keeping::{self, hold::HOLDS},
    retention::{KeptUntil, ReasonToKeep},
};
use strongroom_proto::UNNAMED_HOLD;
use strongroom_types::HoldId;

use super::{prelude::*, recording::reaches};

/// What to say in place of a reason to keep this item. None if the reader may know it.
pub(super) fn in_place_of(look: &ReadContext<'_>, id: ItemId, reason: &ReasonToKeep) -> Result<Option<Message>, Stop> {
    let mut by = reason;
    while let ReasonToKeep::Recording(other, its) | ReasonToKeep::Footage(other, its) = by {
        if !reaches(look, *other)? {
            return Ok(Some(msg!("retention-by-other-unit")));
        }
        if let ReasonToKeep::Hold(hold, _) = &**its
            && tells_words(look, *other, hold)?
        {
            return Ok(Some(msg!("retention-by-unnamed-hold")));
        }
        by = its;
    }
    let tells = reason.hold().map(|hold| tells_words(look, id, hold)).transpose()?;
    Ok((tells == Some(true)).then(|| msg!("retention-by-unnamed-hold")))
}

/// The names of the holds among an item's reasons, with one placeholder for those that the reader may not know.
pub(super) fn hold_ids(look: &ReadContext<'_>, id: ItemId, kept: &[KeptUntil]) -> Result<Vec<String>, Stop> {
    let (mut named, mut unnamed) = (BTreeSet::new(), BTreeSet::new());
    for one in kept {
        let Some(hold) = one.by.hold() else { continue };
        if in_place_of(look, id, &one.by)?.is_none() {
            named.insert(hold)
        } else {
            unnamed.insert(hold)
        };
    }
    let placeholder = (!unnamed.is_subset(&named)).then(|| UNNAMED_HOLD.to_owned());
    Ok(texts(named).into_iter().chain(placeholder).collect())
}

/// The refusal of a disposal as this reader may see it. The rules word it for the ledger, which must have it whole.
pub(super) fn refusal(look: &ReadContext<'_>, refusal: Refusal) -> Refusal {
    match message(look, &refusal.message) {
        // The remedy may name the request or the correction that keeps the other item.
        Some(message) => Refusal { message, remedy: msg!("hint-ask-agency-why-kept"), ..refusal },
        None => refusal,
    }
}

/// The same for its message alone. None if the reader may see it as it is.
pub(super) fn message(look: &ReadContext<'_>, message: &Message) -> Option<Message> {
    let masked = message.clone().map(&|part| masked_part(look, &part).unwrap_or(part));
    (masked != *message).then_some(masked)
}

/// Rows that cannot be read hide the part too.
fn masked_part(look: &ReadContext<'_>, part: &Message) -> Option<Message> {
    let is_reached = |name| named::<ItemId>(part, name).is_some_and(|other| reaches(look, other).unwrap_or(false));
    let reason = match part.id()? {
        "disposal-blocked-by-recording" if !is_reached("other") => msg!("retention-by-other-unit"),
        "disposal-blocked-by-footage" if !is_reached("footage") => msg!("retention-by-other-unit"),
        "item-still-retained" => {
            let hold = named::<HoldId>(argument(part, "reason")?, "hold")?;
            let is_hidden = named(part, "item").is_none_or(|item| tells_words(look, item, &hold).unwrap_or(true));
            is_hidden.then(|| msg!("retention-by-unnamed-hold"))?
        }
        _ => return None,
    };
    Some(msg!("item-still-retained", item = argument(part, "item")?, reason))
}

fn argument<'a>(message: &'a Message, name: &str) -> Option<&'a Message> {
    let Message::Phrase(phrase) = message else { return None };
    phrase.arguments.iter().find(|(known, _)| known == name).map(|(_, value)| value)
}

fn named<T: std::str::FromStr>(message: &Message, name: &str) -> Option<T> {
    let Message::Text(text) = argument(message, name)? else { return None };
    text.parse().ok()
}

/// Whether this hold may cover the item by words that are hidden from the reader.
fn tells_words(look: &ReadContext<'_>, id: ItemId, hold: &HoldId) -> Result<bool, RowError> {
    if keeping::sees_restricted(&look.principal) {
        return Ok(false);
    }
    let mut queries = HOLDS.read(look.rows, hold)?.into_iter().flat_map(|row| row.queries);
    Ok(queries.any(|query| !query.text.is_empty() || !query.labels.is_empty())
        && keeping::in_effect(look.rows, id)?.is_guarded())
}
