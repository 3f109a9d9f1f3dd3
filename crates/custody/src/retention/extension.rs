//! Extensions: an office keeps an item until a later date than its own terms do.

use strongroom_profile::act::Act;
use strongroom_types::{
    ItemId, RecordSeq, Rule, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{check::check_required_field, step::Stop},
    keeping::{self, ExtensionRow, KEEPING, case},
    registers::decision::Decision,
    retention::{KeptUntil, ReasonToKeep, ReasonsToKeep},
};

pub use crate::keeping::ExtendItem;

pub(crate) fn extend_item_retention(decision: &mut Decision<'_>, command: &ExtendItem) -> Result<RecordSeq, Stop> {
    let (by, item, mut row) = keeping::authorize_and_read_item(decision, Act::ItemExtend, command.item)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::C1)?;
    let terms = ReasonsToKeep::load(&*decision.rows)?.terms_and_holds(command.item, &item)?;
    let terms = terms_not_being_corrected(&*decision.rows, command.item, terms)?;
    let dated = terms.into_iter().filter_map(|kept| kept.until).max();
    if let Some(latest) = dated.filter(|latest| command.until <= *latest) {
        refuse!(
            RetentionShortenRefused,
            Rule::G3,
            msg!(
                "retention-extension-not-later",
                item = command.item,
                current_end = latest,
                requested_end = command.until
            ),
            msg!("hint-give-later-retention-date")
        );
    }
    keeping::check_item_mark_limit(row.extensions.len(), "extensions")?;
    let seq = decision.next_seq();
    row.extensions.push(ExtensionRow {
        until: command.until,
        by: by.id,
        reason: command.reason.clone(),
        seq,
        corrected: None,
    });
    KEEPING.write(decision.rows, &command.item, &row);
    let facts = facts!(Until = command.until, ReasonGiven = &command.reason);
    Ok(decision.append_record(Act::ItemExtend, Rule::C1, vec![command.item], facts))
}

/// A term that is being corrected will not keep the item, so it cannot stand in for an extension.
fn terms_not_being_corrected(rows: &dyn Rows, item: ItemId, terms: Vec<KeptUntil>) -> Result<Vec<KeptUntil>, RowError> {
    let mut staying = Vec::new();
    for term in terms {
        let (of, by) = match &term.by {
            ReasonToKeep::Footage(footage, by) => (*footage, &**by),
            own => (item, own),
        };
        let extensions = keeping::read(rows, of)?.extensions;
        let mut is_corrected = extensions.iter().any(|one| one.seq == term.seq && one.corrected.is_some());
        for (case, binding) in case::all_bindings_of_item(rows, of)? {
            let is_its_term = matches!(by, ReasonToKeep::ArchivedCase(archived) if *archived == case.id);
            let is_term_corrected = case.archives.iter().any(|archived| archived.corrected.is_some());
            is_corrected |= is_its_term && (binding.corrected.is_some() || is_term_corrected);
        }
        if !is_corrected {
            staying.push(term);
        }
    }
    Ok(staying)
}
