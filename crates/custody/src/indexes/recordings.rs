//! What follows for the other members of a recording when one is restricted, held or attached, or when one arrives.
//!
//! Filling reads only the tables of people's decisions, and not the catalogue, so an upgrade holds disposal up briefly.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
};

use strongroom_types::{
    ItemId, RecordSeq, UnixMillis,
    rows::{RowError, Rows, TableId},
};

use super::{Changes, Update};
use crate::{
    archive::copies,
    base::{record::Fact, step::Stop, subtable::SHARED},
    field::{activity::ITEM_TIMES, ties},
    holders,
    inspection::draw::{TARGETS, TARGETS_BY_ITEM, row::TargetedInspectionRow},
    item::{
        ITEMS,
        bytes::{BackfillPosition, CAUGHT_UP, FILLED, Filled},
        companion,
        derived::{COMPANIONS, DERIVED_ITEMS, SIBLINGS},
        recording::Recording,
    },
    keeping::{
        self, KEEPING, KeepingRow, RestrictionKind, TriggerRow,
        hold::HOLDS_BY_ITEM,
        restriction::{TO_DECIDE, overwritten},
        shared::{self, ACTIVITIES_BY_ITEM, ACTIVITY_KEEPING, NAMED_BY_ACTIVITY, TRIGGERED_THROUGH},
    },
    registers::decision::Decision,
    search::filing,
};

/// The tables that filling reads, in this order.
pub(super) const SOURCES: [(TableId, &[u8]); 5] = [
    (KEEPING.id, &[]),
    (HOLDS_BY_ITEM.id, &[]),
    (TARGETS.id, &[]),
    (ACTIVITY_KEEPING.id, &[]),
    (SHARED.id, &[TRIGGERED_THROUGH.number as u8]),
];

/// So many of them are ordered by item.
pub(super) const SOURCES_BY_ITEM: usize = 2;

/// A row of [`KEEPING`] takes all records of its item.
const ROWS_PER_TICK: usize = 500;

/// A restricted item counts as so many rows, because its companions are looked for among all items of its camera.
const ROWS_PER_RESTRICTED: usize = 25;

/// Whose protection a change to an item may alter.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    Nobody,
    Itself,
    Recording,
}

#[derive(Default)]
struct Touched {
    items: BTreeMap<ItemId, Reach>,
    targets: Vec<TargetedInspectionRow>,
    /// Stored items that may have got another camera, name or time.
    changed: BTreeSet<ItemId>,
}

pub(super) fn plan_update(before: &dyn Rows, changes: &Changes) -> Result<Update, RowError> {
    let mut touched = Touched::default();
    for ((table, key), value) in changes {
        value.iter().try_for_each(|value| touched.add_changed_row(*table, key, value))?;
        // A seal has tied its new item already.
        if [ITEMS.id, ITEM_TIMES.id].contains(table)
            && let Some(item) = key.first_chunk()
            && before.read(ITEMS.id, key)?.is_some()
        {
            touched.changed.insert(ItemId::new(*item));
        }
    }
    Ok(Box::new(|rows, entry| touched.update_index(rows, (entry.seq, entry.wall))))
}

pub(super) fn fill_next_page(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let mut at = FILLED.read(&*decision.rows, ())?.unwrap_or_else(|| Filled::Before(0, Vec::new().into()));
    // A recording is known only once its items are filed by their bytes.
    if at == Filled::All || CAUGHT_UP.read(&*decision.rows, &())? != Some(BackfillPosition::All) {
        return Ok(());
    }
    let mut touched = Touched::default();
    let mut left = ROWS_PER_TICK;
    while let (Filled::Before(source, from), 1..) = (&at, left) {
        let (table, prefix) = SOURCES[usize::from(*source)];
        let mut page = decision.rows.scan(table, prefix.max(from), Bound::Unbounded, left)?;
        page.retain(|(key, _)| key.starts_with(prefix));
        let mut last = None;
        for (key, value) in &page {
            if let Some(item) = key.first_chunk()
                && table == KEEPING.id
            {
                overwritten::restore_restrictions(decision, ItemId::new(*item))?;
                if has_restriction_or_class(&keeping::read(&*decision.rows, ItemId::new(*item))?) {
                    left = left.saturating_sub(ROWS_PER_RESTRICTED);
                    companion::earlier::tie_gone_recording_members(decision, ItemId::new(*item))?;
                }
            }
            if table == ACTIVITY_KEEPING.id {
                index_triggers_by_source_item(decision, &ACTIVITY_KEEPING.decode(value)?.triggers)?;
            }
            touched.add_changed_row(table, key, value)?;
            left = left.saturating_sub(1);
            if left == 0 {
                last = Some(key);
                break;
            }
        }
        at = match last {
            Some(last) => Filled::Before(*source, [last.as_slice(), &[0]].concat().into()),
            None if usize::from(*source) + 1 == SOURCES.len() => Filled::All,
            None => Filled::Before(source + 1, Vec::new().into()),
        };
    }
    FILLED.write(decision.rows, (), &at);
    let now = (decision.next_seq(), decision.wall);
    Ok(touched.update_index(decision.rows, now)?)
}

/// Under earlier rules, only the record of a trigger says through which item it was set.
fn index_triggers_by_source_item(decision: &mut Decision<'_>, triggers: &[TriggerRow]) -> Result<(), RowError> {
    for trigger in triggers {
        let Some(record) = (decision.ledger)(&*decision.rows, trigger.seq)? else { continue };
        let activity = record.fact_as_text(Fact::Activity).and_then(|all| all.lines().next()?.parse().ok());
        if let Some((item, activity)) = record.items.first().zip(activity) {
            TRIGGERED_THROUGH.write(decision.rows, (*item, trigger.seq), &(trigger.seq, activity));
        }
    }
    Ok(())
}

impl Touched {
    fn add_changed_row(&mut self, table: TableId, key: &[u8], value: &[u8]) -> Result<(), RowError> {
        let is_sibling = table == SHARED.id && key.first() == Some(&(SIBLINGS.number as u8));
        let (item, reach) = if is_sibling || [KEEPING.id, COMPANIONS.id, DERIVED_ITEMS.id].contains(&table) {
            (key.last_chunk(), Reach::Recording)
        } else if table == ITEMS.id {
            (key.first_chunk(), Reach::Itself)
        } else if [HOLDS_BY_ITEM.id, ACTIVITIES_BY_ITEM.id].contains(&table) {
            (key.first_chunk(), Reach::Nobody)
        } else if let Some(key) = key.strip_prefix(&[TRIGGERED_THROUGH.number as u8])
            && table == SHARED.id
        {
            (key.first_chunk(), Reach::Nobody)
        } else {
            self.targets.extend((table == TARGETS.id).then(|| TARGETS.decode(value)).transpose()?);
            return Ok(());
        };
        if let Some(item) = item {
            let noted = self.items.entry(ItemId::new(*item)).or_insert(reach);
            *noted = reach.max(*noted);
        }
        Ok(())
    }

    fn update_index(mut self, rows: &mut dyn Rows, now: (RecordSeq, UnixMillis)) -> Result<(), RowError> {
        for id in &self.changed {
            if let Some(item) = ITEMS.read(rows, id)?
                && ties::index_and_link_item(rows, *id, &item)?
            {
                self.items.insert(*id, Reach::Recording);
            }
        }
        for row in &self.targets {
            row.items.iter().for_each(|item| TARGETS_BY_ITEM.write(rows, (*item, row.seq), &row.seq));
        }
        let mut members = BTreeSet::new();
        let mut protected = BTreeSet::new();
        let mut recording = Recording::default();
        let mut is_decided = false;
        for (id, mut reach) in self.items {
            if !recording.is_item_or_its_copy(id) {
                (recording, is_decided) = (Recording::load(rows, id)?, false);
                for member in recording.members() {
                    is_decided |= has_restriction_or_class(&keeping::read(rows, member)?);
                }
                while is_decided
                    && reach != Reach::Nobody
                    && let Some(grown) = ties::link_more_recording_members(rows, id, &recording)?
                {
                    (recording, reach) = (grown, Reach::Recording);
                }
                members.extend(recording.members());
            }
            let is_reached = |member: &ItemId| reach == Reach::Recording || (reach == Reach::Itself && *member == id);
            protected.extend(recording.stored_members().filter(|member| is_decided && is_reached(member)));
        }
        members.into_iter().try_for_each(|member| index_item_protections(rows, member))?;
        filing::reindex_items(rows, &protected)?;
        copies::update_archives_after_command(rows, &protected, now)?;
        holders::update_copy_orders(rows, &protected)
    }
}

pub(super) const fn has_restriction_or_class(row: &KeepingRow) -> bool {
    row.restrictions.is_some() || row.last_restriction.is_some() || row.class.is_some()
}

/// Lists an item for what people have decided about it.
fn index_item_protections(rows: &mut dyn Rows, id: ItemId) -> Result<(), RowError> {
    let said = keeping::read(rows, id)?;
    let set = said.own_restrictions();
    let is_restored = !set.restored.is_empty() || !said.own_confidentiality_classes().restored.is_empty();
    if is_restored || set.own.iter().any(|own| own.kind == RestrictionKind::SuspectedSecret) {
        TO_DECIDE.write(rows, id, &id);
    } else if said.restrictions.is_some() {
        TO_DECIDE.remove(rows, id);
    }
    if !shared::all_triggers_of_item(rows, id)?.is_empty() || !HOLDS_BY_ITEM.scan(rows, &id, None, 1)?.is_empty() {
        for activity in shared::activities_of_recording(rows, id)? {
            NAMED_BY_ACTIVITY.write(rows, (activity, id), &id);
        }
    }
    Ok(())
}
