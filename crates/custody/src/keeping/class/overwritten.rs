//! Before rules version 7, a second class replaced the first, also on other members of the recording. The upgrade finds the
//! classes that nobody ended with `open` in the item's records, and puts them in force again. Legal sees them in the inbox.

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
use strongroom_types::ItemId;

use super::Classes;
use crate::{
    base::{record::Fact, step::Stop},
    item::{derived, history, recording::Recording, trace},
    keeping::{self, Class, ConfidentialityRow, protection},
    registers::decision::Decision,
};

/// Doing it again changes nothing.
pub(crate) fn restore_classes(decision: &mut Decision<'_>, id: ItemId) -> Result<(), Stop> {
    let row = keeping::read(&*decision.rows, id)?;
    let (Some(last), None) = (&row.class, row.own_restrictions().classes) else { return Ok(()) };
    let Some((mut set, named)) = replay_classes_from_ledger(decision, id)? else { return Ok(()) };
    let before =
        protection::earlier::protection_in_recording(&*decision.rows, &Recording::load(&*decision.rows, id)?)?.class;
    let before = Vec::from_iter(before.map(|only| only.class).filter(|only| *only != Class::Open));

    super::write(decision.rows, id, set.clone())?;
    let mut lost = super::effective_classes(&*decision.rows, id)?;
    lost.retain(|class| named.contains(class) && !before.contains(class));
    if lost.is_empty() {
        return Ok(());
    }
    set.restored = lost.into_iter().map(|class| (class, decision.next_seq(), decision.wall)).collect();
    super::write(decision.rows, id, set)?;
    // The record of a tick has no person of its own.
    let by = decision.calling_principal().unwrap_or_else(|| last.by.clone());
    let facts = facts!(Principal = &by, Corrects = last.seq.0);
    super::record_change(decision, id, &before, (&by, &format!("= #{}", last.seq.0)), facts).map(drop)
}

/// The item's classes as today's rules would have them, and every class that its records name. None without the ledger.
fn replay_classes_from_ledger(decision: &Decision<'_>, id: ItemId) -> Result<Option<(Classes, BTreeSet<Class>)>, Stop> {
    let rows = &*decision.rows;
    let lowered = keeping::read(rows, id)?.own_restrictions().class_lowered;
    let source = trace::read_item_or_trace(rows, id)?
        .map(|it| derived::protection_source_item(rows, &it.item.description))
        .transpose()?
        .flatten();
    let mut set = Classes::default();
    let mut named = BTreeSet::new();
    for (seq, record) in history::accepted_records_of_acts(decision, id, &[Act::ItemClassify])? {
        let class = |fact| record.fact_as_text(fact).and_then(Class::from_name);
        let (Some(before), Some(after), Some(by)) = (class(Fact::Before), class(Fact::After), history::author(&record))
        else {
            continue;
        };
        named.extend([before, after]);
        if after != Class::Open {
            let basis = record.fact_as_text(Fact::Basis).unwrap_or_default().to_owned();
            set.add(ConfidentialityRow { class: after, basis, by, seq });
        } else if before != Class::Open && (Some(seq) <= lowered || source.is_some()) {
            Class::ALL.into_iter().for_each(|class| set.lift_class(class, seq));
        } else {
            // Before rules version 6, only a part's decision overruled another member's class.
            set.own.clear();
        }
    }
    Ok((!named.is_empty()).then_some((set, named)))
}
