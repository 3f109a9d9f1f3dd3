//! Before rules version 7, a second class replaced the first, also on other members of the recording. The upgrade finds the
//! classes that nobody ended with `open` in the item's records, and puts them in force again. Legal sees them in the inbox.

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
use strongroom_types::{
    ItemId,
    rows::{RowError, Rows},
};

use super::Classes;
use crate::{
    base::{record::Fact, step::Stop},
    item::{
        ITEMS, derived, history,
        recording::{Member, MemberRelation, Recording},
        trace,
    },
    keeping::{self, Class, ConfidentialityRow, KEEPING, KeepingRow},
    registers::decision::Decision,
};

/// Doing it again changes nothing.
pub(crate) fn restore_classes(decision: &mut Decision<'_>, id: ItemId) -> Result<(), Stop> {
    let row = keeping::read(&*decision.rows, id)?;
    let (Some(last), None) = (&row.class, row.own_restrictions().classes) else { return Ok(()) };
    let Some((mut set, named)) = replay_classes_from_ledger(decision, id)? else { return Ok(()) };
    let before = class_shown_by_earlier_rules(&*decision.rows, id)?;
    let before = Vec::from_iter(before.filter(|only| *only != Class::Open));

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

/// The one class that people saw on the item before the upgrade. What differs from it is reported as restored.
fn class_shown_by_earlier_rules(rows: &dyn Rows, item: ItemId) -> Result<Option<Class>, RowError> {
    let mut said = Vec::<(ItemId, Member, KeepingRow)>::new();
    for (id, member) in Recording::load(rows, item)?.iter() {
        said.extend(KEEPING.read(rows, &id)?.map(|row| (id, member, row)));
    }
    let mut highest = None;
    for (id, source, row) in &said {
        let Some(set) = &row.class else { continue };
        // Only a decision about a copy of the source, or an item between it and this one, narrows what comes from it.
        let between = said.iter().filter(|(_, other, _)| other.copy_of == source.copy_of || other.kin < source.kin);
        let mut lowered = between.filter_map(|(.., row)| row.own_restrictions().class_lowered).max();
        // Rules before version 6 did not note a lowering. They knew one only as the later class of a part.
        for (part, _, row) in said.iter().filter(|(_, other, _)| other.kin < source.kin) {
            let original = ITEMS.read(rows, part)?.and_then(|part| derived::protection_source_item(&part.description));
            if original == Some(*id) {
                lowered = lowered.max(row.class.as_ref().map(|later| later.seq));
            }
        }
        let reaches = source.kin != MemberRelation::Part || set.class == Class::StateSecret;
        if reaches && lowered <= Some(set.seq) {
            highest = highest.max(Some(set.class));
        }
    }
    Ok(highest)
}

/// The item's classes as today's rules would have them, and every class that its records name. None without the ledger.
fn replay_classes_from_ledger(decision: &Decision<'_>, id: ItemId) -> Result<Option<(Classes, BTreeSet<Class>)>, Stop> {
    let rows = &*decision.rows;
    let lowered = keeping::read(rows, id)?.own_restrictions().class_lowered;
    let source =
        trace::read_item_or_trace(rows, id)?.and_then(|it| derived::protection_source_item(&it.item.description));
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
