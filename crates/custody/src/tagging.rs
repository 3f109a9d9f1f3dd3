//! Tagging from a case system: its matters become activities, and their recordings get the activity, labels and case.
//!
//! ```text
//!  posted ──▶ recordings are attached and labelled ──24 h, or "complete"──▶ settled: they are bound to the case
//! ```
//! Only two people can take a binding back, so it waits for matters that overlap. Every step is the ordinary rule of that
//! step, taken in the system's name and with its ordinary record. None of them ends retention or opens footage.

pub mod doubts;
mod matching;
mod mergers;
mod people;
pub mod post;

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
use strongroom_types::{ItemId, limits, time::DAY_MS};

use crate::{
    base::{clock, record::Fact, scan, step::Stop},
    field::matter::{BINDINGS_DUE, DECLINED, DOUBTS, Doubt, DoubtRow, MATTERS, MatterRow, SYSTEMS, UNSETTLED},
    item,
    keeping::shared::ACTIVITY_ITEMS,
    registers::decision::Decision,
};

/// How long a binding waits, unless the system calls its matters complete.
const SETTLE_MS: i64 = DAY_MS;
/// So many matters of each system are settled in one entry.
const SETTLED_MAX: usize = 50;
/// The acts after which a recording may match otherwise.
const CAUSES: [Act; 6] =
    [Act::RefilingApply, Act::ItemSeal, Act::ItemCorrect, Act::ItemRefile, Act::QuarantineRelease, Act::ActivityAttach];

/// Matches the recordings that a command has brought or changed, and forgets those that it has taken out.
pub(crate) fn match_recordings_after_command(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let causes = || decision.records.iter().filter(|record| CAUSES.contains(&record.act) && record.refused.is_none());
    let cleared = items_whose_binding_block_ended(decision)?;
    if causes().next().is_none() && cleared.is_empty() && decision.gone.is_empty() {
        return Ok(());
    }
    let Some(systems) = SYSTEMS.read(&*decision.rows, &())? else { return Ok(()) };
    let by_others = causes().filter(|record| {
        record.stamp.node.is_some() && record.act == Act::ItemRefile
            || record.stamp.principal.as_ref().is_some_and(|by| !systems.contains_key(by))
    });
    let mut items: BTreeSet<ItemId> = by_others.flat_map(|record| record.items.clone()).collect();
    items.extend(cleared);
    let detached = causes().filter(|record| record.fact_as_text(Fact::State) == Some("detached"));
    let detached = detached.filter_map(|it| Some((it.fact_as_text(Fact::Activity)?.parse().ok()?, it.items.clone())));
    for (activity, items) in detached.collect::<Vec<_>>() {
        if let Some(row) = MATTERS.read(&*decision.rows, &activity)? {
            doubts::notify_of_wrong_bindings(decision, &row, &items)?;
            items.into_iter().try_for_each(|item| matching::clear_labels_of_former_matter(decision, item, &row))?;
        }
    }
    delay_case_binding(decision)?;
    items.into_iter().try_for_each(|item| matching::match_recording(decision, item))?;
    for id in decision.gone.keys() {
        DECLINED.remove(decision.rows, id);
        if let Some(unit) = item::unit_of(&*decision.rows, *id)? {
            DOUBTS.remove(decision.rows, &(unit, *id));
        }
    }
    Ok(())
}

/// Whoever attaches a recording may not know that the activity is a matter with a case. They get a day to take it out again.
/// The answer to a doubt, whose first record is another, has shown the matter and does not wait.
fn delay_case_binding(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let first = decision.records.first().filter(|it| it.act == Act::ActivityAttach);
    let key = first.and_then(|it| Some((it.fact_as_text(Fact::Activity)?.parse().ok()?, *it.items.first()?)));
    if let Some(key) = key
        && let Some(attached) = ACTIVITY_ITEMS.read(&*decision.rows, &key)?.filter(|row| row.detached.is_none())
        && MATTERS.read(&*decision.rows, &key.0)?.is_some_and(|row| attached.by != Some(row.system))
    {
        let due = clock::read(&*decision.rows)?.t.plus_ms(SETTLE_MS);
        BINDINGS_DUE.write(decision.rows, attached.seq, &(attached.seq, key.1, due));
    }
    Ok(())
}

/// The recordings that could not be bound, and that a person has now bound or unrestricted, or whose case is open again.
fn items_whose_binding_block_ended(decision: &Decision<'_>) -> Result<Vec<ItemId>, Stop> {
    let rows = &*decision.rows;
    let mut items = Vec::new();
    let is_unbound = |doubt: &DoubtRow| [Doubt::Restricted, Doubt::CaseEnded, Doubt::Refused].contains(&doubt.why);
    for record in decision.records.iter().filter(|it| it.refused.is_none()) {
        let mut changed = if record.act == Act::CaseBind { record.items.clone() } else { Vec::new() };
        // A restriction that is lifted from a log may have been the doubt of its film.
        if record.act == Act::ItemUnrestrict {
            for item in &record.items {
                changed.extend(item::recording::Recording::load(rows, *item)?.stored_members());
            }
        }
        for id in &changed {
            let Some(unit) = item::unit_of(rows, *id)? else { continue };
            items.extend(DOUBTS.read(rows, &(unit, *id))?.filter(is_unbound).map(|doubt| doubt.item));
        }
        if record.act == Act::CaseReopen {
            for doubt in scan::values_under_prefix(&DOUBTS, rows, &())?.into_iter().filter(is_unbound) {
                for activity in &doubt.matters {
                    let case = matching::case_of_matter(rows, &matching::read_matter(rows, activity)?)?;
                    items.extend(
                        case.filter(|case| record.fact_as_text(Fact::Case) == Some(case.id.as_str()))
                            .map(|_| doubt.item),
                    );
                }
            }
        }
    }
    Ok(items)
}

/// Binds the next recordings whose wait is over. Every tick does.
pub(crate) fn bind_due_recordings(decision: &mut Decision<'_>) -> Result<(), Stop> {
    end_matter_wait_and_rematch_items(decision)?;
    let now = clock::read(&*decision.rows)?.t;
    let waiting = BINDINGS_DUE.table.scan(&*decision.rows, &BINDINGS_DUE.number, None, SETTLED_MAX)?;
    for (_, (seq, item, _)) in waiting.into_iter().filter(|(_, (.., due))| *due <= now) {
        BINDINGS_DUE.remove(decision.rows, seq);
        matching::match_recording(decision, item)?;
    }
    mergers::rematch_next_matters(decision)
}

fn end_matter_wait_and_rematch_items(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let now = clock::read(&*decision.rows)?.t;
    let mut looked = 0;
    for (system, complete_before) in SYSTEMS.read(&*decision.rows, &())?.unwrap_or_default() {
        for (_, activity) in UNSETTLED.scan(&*decision.rows, &system, None, SETTLED_MAX)? {
            let row = matching::read_matter(&*decision.rows, &activity)?;
            let is_waiting = row.seq >= complete_before && now.ms_since(row.posted_at) < SETTLE_MS;
            if is_waiting || looked >= limits::PAGE_ROWS_MAX {
                break;
            }
            UNSETTLED.remove(decision.rows, &(system.clone(), row.seq));
            MATTERS.write(decision.rows, &activity, &MatterRow { is_settled: true, ..row });
            let attached = matching::items_ever_attached(&*decision.rows, &activity)?;
            looked += attached.len();
            attached.into_iter().try_for_each(|item| matching::match_recording(decision, item))?;
        }
    }
    Ok(())
}
