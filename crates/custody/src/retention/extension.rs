//! Extensions: an office keeps an item until a later date than its own terms do.

use strongroom_profile::act::Act;
use strongroom_types::{RecordSeq, Rule, msg};

use crate::{
    base::{check::check_given, step::Stop},
    keeping::{self, ExtensionRow, KEEPING, case},
    registers::decision::Decision,
    retention::{ReasonToKeep, ReasonsToKeep},
};

pub use crate::keeping::ExtendItem;

pub(crate) fn extend(decision: &mut Decision<'_>, command: &ExtendItem) -> Result<RecordSeq, Stop> {
    let (by, item, mut row) = keeping::subject(decision, Act::ItemExtend, command.item)?;
    check_given(msg!("the-reason"), &command.reason, Rule::C1)?;
    let mut terms = ReasonsToKeep::load(&*decision.rows)?.terms(command.item, &item)?;
    if decision.rules.yields_to_later_acts() {
        // A term that is being corrected will not keep the item, so it cannot stand in for this one.
        terms.retain(|kept| !row.extensions.iter().any(|one| one.seq == kept.seq && one.corrected.is_some()));
        for (case, binding) in case::ever_of_item(&*decision.rows, command.item)? {
            if binding.corrected.is_some() || case.archives.iter().any(|archived| archived.corrected.is_some()) {
                terms.retain(|kept| !matches!(&kept.by, ReasonToKeep::ArchivedCase(of) if *of == case.id));
            }
        }
    }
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
    keeping::room(row.extensions.len(), "extensions")?;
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
    Ok(decision.record(Act::ItemExtend, Rule::C1, vec![command.item], facts))
}
