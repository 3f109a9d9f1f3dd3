//! The holds, cases, triggers and retention that follow an item to its carrier.

use strongroom_types::{
    ItemId, Message, msg,
    rows::{RowError, Rows, encode},
};

use crate::{
    base::check,
    item::ItemRow,
    keeping::gone::InheritedObligation,
    retention::{self, ExplainedReasonToKeep, ReasonToKeep},
};

/// Everything that keeps an item, as it would follow the bytes.
pub fn obligations_of_item(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
) -> Result<Vec<InheritedObligation>, RowError> {
    let mut kept = retention::reasons_to_keep(rows, id, item)?;
    // Open questions are ours, and do not pass to the receiver.
    kept.retain(|one| !one.is_open_question());
    let named: Vec<_> = kept.iter().map(|one| describe_reason_to_keep(&one.by).render_frozen_wording()).collect();
    let told = retention::explain_reasons(rows, item, kept)?;
    let obligation = |(by, told): (String, ExplainedReasonToKeep)| InheritedObligation {
        by,
        rule: told.rule,
        text_zh: told.text_zh,
        text_en: told.text_en,
        until: told.until,
        seq: told.seq,
    };
    Ok(named.into_iter().zip(told).map(obligation).collect())
}

fn describe_reason_to_keep(by: &ReasonToKeep) -> Message {
    match by {
        ReasonToKeep::Floor => Message::term("floor"),
        ReasonToKeep::Extension(who, _) => msg!("the-retention-extension-by-person", person = who),
        ReasonToKeep::Trigger(code, ..) => msg!("the-trigger", trigger = Message::term(code)),
        ReasonToKeep::OpenCase(case) | ReasonToKeep::ArchivedCase(case) => msg!("the-case", case),
        ReasonToKeep::Hold(hold, _) => msg!("the-hold", hold),
        ReasonToKeep::Taken(_, profile) => msg!("the-profile", profile),
        ReasonToKeep::Footage(_, by) | ReasonToKeep::Recording(_, by) => describe_reason_to_keep(by),
        ReasonToKeep::Waiting(..) => Message::none(),
    }
}

/// The digest by which an execution's record binds what follows its items: SHA-256 of the CBOR of items with their
/// obligations, by id. A certificate shows them in full.
#[must_use]
pub fn obligations_digest(listed: impl Iterator<Item = (ItemId, Vec<InheritedObligation>)>) -> [u8; 32] {
    check::sha256(&encode(&listed.collect::<Vec<_>>()))
}
