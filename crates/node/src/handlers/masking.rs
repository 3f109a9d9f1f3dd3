//! Keeps from a reader why an item is kept, where that would tell of something else.
//!
//! People may read every hold, but not always which items it covers. A hold or a case that comes through another unit's
//! copy tells of that unit's matters. And a hold by words tells that a restricted item has those words, so both its name
//! on the item and its words are masked. The reader still learns that the item is kept, and until when.

use std::collections::BTreeSet;

use strongroom_custody::{
    item::query::HoldQuery,
    keeping::{self, hold::HOLDS},
    registers::access::PrincipalRow,
    retention::{KeptUntil, ReasonToKeep},
};
use strongroom_proto::{MASKED_WORDS, UNNAMED_HOLD};
use strongroom_types::HoldId;

use super::{item_rights, prelude::*};

/// Whether somebody may read the words that holds search for. With them, an unnamed hold on a restricted item would tell its
/// words. It does not depend on what a hold matches, because the mask itself would then tell. An auditor reads the whole ledger.
pub(super) fn may_read_hold_search_terms(reader: &PrincipalRow) -> bool {
    keeping::may_see_restricted_text(reader) || reader.roles.contains(&Role::Auditor)
}

pub(super) fn with_search_terms_masked(query: &HoldQuery) -> HoldQuery {
    HoldQuery {
        text: if query.text.is_empty() { String::new() } else { MASKED_WORDS.to_owned() },
        labels: query.labels.keys().map(|name| (name.clone(), MASKED_WORDS.to_owned())).collect(),
        ..query.clone()
    }
}

/// What to say in place of a reason to keep this item. None if the reader may know it.
pub(super) fn substitute_for_hidden_reason(
    look: &ReadContext<'_>,
    id: ItemId,
    reason: &ReasonToKeep,
) -> Result<Option<Message>, Stop> {
    let mut by = reason;
    while let ReasonToKeep::Recording(other, its) | ReasonToKeep::Footage(other, its) = by {
        if !item_rights::may_access_stored_or_gone_item(look, *other)? {
            return Ok(Some(msg!("retention-by-other-unit")));
        }
        if let ReasonToKeep::Hold(hold, _) = &**its
            && hold_reveals_hidden_text(look, *other, hold)?
        {
            return Ok(Some(msg!("retention-by-unnamed-hold")));
        }
        by = its;
    }
    let tells = reason.hold_id().map(|hold| hold_reveals_hidden_text(look, id, hold)).transpose()?;
    Ok((tells == Some(true)).then(|| msg!("retention-by-unnamed-hold")))
}

/// The names of the holds among an item's reasons, with one placeholder for those that the reader may not know.
pub(super) fn masked_hold_ids(look: &ReadContext<'_>, id: ItemId, kept: &[KeptUntil]) -> Result<Vec<String>, Stop> {
    let mut named = BTreeSet::new();
    let mut unnamed = BTreeSet::new();
    for one in kept {
        let Some(hold) = one.by.hold_id() else { continue };
        if substitute_for_hidden_reason(look, id, &one.by)?.is_none() {
            named.insert(hold)
        } else {
            unnamed.insert(hold)
        };
    }
    let placeholder = (!unnamed.is_subset(&named)).then(|| UNNAMED_HOLD.to_owned());
    Ok(to_strings(named).into_iter().chain(placeholder).collect())
}

/// The refusal of a disposal as this reader may see it. The rules word it for the ledger, which must have it whole.
pub(super) fn masked_refusal(look: &ReadContext<'_>, refusal: Refusal) -> Refusal {
    match masked_message_if_changed(look, &refusal.message) {
        // The remedy may name the request or the correction that keeps the other item.
        Some(message) => Refusal { message, remedy: msg!("hint-ask-agency-why-kept"), ..refusal },
        None => refusal,
    }
}

/// The same for its message alone. None if the reader may see it as it is.
pub(super) fn masked_message_if_changed(look: &ReadContext<'_>, message: &Message) -> Option<Message> {
    let masked = message.clone().map_nested_parts(&|part| masked_message_part(look, &part).unwrap_or(part));
    (masked != *message).then_some(masked)
}

/// Rows that cannot be read hide the part too.
fn masked_message_part(look: &ReadContext<'_>, part: &Message) -> Option<Message> {
    let is_reached = |name| {
        parse_argument::<ItemId>(part, name)
            .is_some_and(|other| item_rights::may_access_stored_or_gone_item(look, other).unwrap_or(false))
    };
    let reason = match part.id()? {
        "disposal-blocked-by-recording" if !is_reached("other") => msg!("retention-by-other-unit"),
        "disposal-blocked-by-footage" if !is_reached("footage") => msg!("retention-by-other-unit"),
        "item-still-retained" => {
            let hold = parse_argument::<HoldId>(message_argument(part, "reason")?, "hold")?;
            let is_hidden = parse_argument(part, "item")
                .is_none_or(|item| hold_reveals_hidden_text(look, item, &hold).unwrap_or(true));
            is_hidden.then(|| msg!("retention-by-unnamed-hold"))?
        }
        _ => return None,
    };
    Some(msg!("item-still-retained", item = message_argument(part, "item")?, reason))
}

fn message_argument<'a>(message: &'a Message, name: &str) -> Option<&'a Message> {
    let Message::Phrase(phrase) = message else { return None };
    phrase.arguments.iter().find(|(known, _)| known == name).map(|(_, value)| value)
}

fn parse_argument<T: std::str::FromStr>(message: &Message, name: &str) -> Option<T> {
    let Message::Text(text) = message_argument(message, name)? else { return None };
    text.parse().ok()
}

/// Whether this hold may cover the item by words that are hidden from the reader.
fn hold_reveals_hidden_text(look: &ReadContext<'_>, id: ItemId, hold: &HoldId) -> Result<bool, RowError> {
    if keeping::may_see_restricted_text(&look.principal) {
        return Ok(false);
    }
    let mut queries = HOLDS.read(look.rows, hold)?.into_iter().flat_map(|row| row.queries);
    Ok(queries.any(|query| !query.text.is_empty() || !query.labels.is_empty())
        && keeping::protection_in_effect(look.rows, id)?.is_text_hidden())
}
