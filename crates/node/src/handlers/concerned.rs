//! Gathers the items that a decision concerns, each with its whole recording.
//!
//! The rules look protections up from the item, and no index leads back from a hold or a case to all that it keeps. So
//! this finds rather too many items than too few, and its user asks the rules about each. The work is bounded, and
//! [`Concerned::is_cut`] says whether that has left anything out.

use std::{collections::BTreeSet, time::Duration};

use strongroom_custody::{
    item::{ITEMS, ItemRow, recording::Recording},
    keeping::{
        case::CASE_ITEMS,
        gone,
        hold::{HOLDS_BY_ACTIVITY, HOLDS_BY_ITEM, HoldRow},
        paper::{ACTIVITIES_BY_PAPER, ITEMS_BY_PAPER},
        shared::{self, ACTIVITY_ITEMS},
    },
    retention::ReasonsToKeep,
    selector::QueryMatcher,
};
use strongroom_types::{ActivityId, rows::Table};
use tokio::time::Instant;

use super::prelude::*;

const ITEMS_MAX: usize = 10_000;
/// A person waits for the answer, and a hold by query can only be tried on one item after the other.
const SEARCH_MAX: Duration = Duration::from_secs(3);

pub(super) struct Concerned<'a> {
    rows: &'a dyn Rows,
    /// Stored items, in the order in which they were found.
    pub(super) items: Vec<ItemId>,
    pub(super) is_cut: bool,
    found: BTreeSet<ItemId>,
    activities: BTreeSet<ActivityId>,
    deadline: Instant,
}

impl<'a> Concerned<'a> {
    pub(super) fn new(rows: &'a dyn Rows) -> Self {
        let (items, found, activities) = Default::default();
        Self { rows, items, is_cut: false, found, activities, deadline: Instant::now() + SEARCH_MAX }
    }

    /// An item, which may be gone.
    pub(super) fn add_item_with_recording(&mut self, id: ItemId) -> Result<(), RowError> {
        if !self.mark_cut_if_over_size_or_time() {
            let recording = Recording::load(self.rows, id)?;
            self.items.extend(recording.stored_members().filter(|member| self.found.insert(*member)));
        }
        Ok(())
    }

    /// An item and everything of its activities.
    pub(super) fn add_item_and_its_activities_items(&mut self, id: ItemId) -> Result<(), RowError> {
        self.add_item_with_recording(id)?;
        shared::activities_of_recording(self.rows, id)?
            .into_iter()
            .try_for_each(|activity| self.add_activity_items(activity))
    }

    /// All that was ever bound to a case.
    pub(super) fn add_case_items(&mut self, case: &CaseId) -> Result<(), RowError> {
        self.for_each_row(&CASE_ITEMS, case, |this, key, _| {
            this.add_item_with_recording(ItemId::new(key_suffix(&CASE_ITEMS, key)?))
        })
    }

    pub(super) fn add_all_items(&mut self) -> Result<(), RowError> {
        self.for_each_row(&ITEMS, &(), |this, key, _| this.add_item_with_recording(item_id_from_key(&ITEMS, key)?))
    }

    /// All that a hold may cover.
    pub(super) fn add_hold_items(&mut self, hold: &HoldRow) -> Result<(), RowError> {
        hold.cases.iter().try_for_each(|case| self.add_case_items(case))?;
        gone::gone_items_named_by_hold(self.rows, &hold.id)?
            .into_iter()
            .try_for_each(|item| self.add_item_with_recording(item))?;
        if hold.items > 0 {
            self.for_each_row(&HOLDS_BY_ITEM, &(), |this, key, id| match id == hold.id {
                true => this.add_item_and_its_activities_items(item_id_from_key(&HOLDS_BY_ITEM, key)?),
                false => Ok(()),
            })?;
        }
        if hold.activities > 0 {
            self.for_each_row(&HOLDS_BY_ACTIVITY, &(), |this, key, id| match id == hold.id {
                true => this.add_activity_items(activity_id_from_key(key)?),
                false => Ok(()),
            })?;
        }
        if hold.queries.is_empty() { Ok(()) } else { self.add_items_matching_queries(hold) }
    }

    /// The papers about what was found so far, which are kept as long as that.
    pub(super) fn add_related_papers(&mut self) -> Result<(), RowError> {
        if self.items.is_empty() {
            return Ok(());
        }
        self.for_each_row(&ITEMS_BY_PAPER, &(), |this, key, footage| match this.found.contains(&footage) {
            true => this.add_item_with_recording(item_id_from_key(&ITEMS_BY_PAPER, key)?),
            false => Ok(()),
        })?;
        let mut activities = self.activities.clone();
        for id in &self.items {
            if let Some(row) = ITEMS.read(self.rows, id)? {
                activities.extend(shared::all_activities_of_item(self.rows, *id, &row)?);
            }
        }
        self.for_each_row(&ACTIVITIES_BY_PAPER, &(), |this, key, activity| match activities.contains(&activity) {
            true => this.add_item_with_recording(item_id_from_key(&ACTIVITIES_BY_PAPER, key)?),
            false => Ok(()),
        })
    }

    fn add_activity_items(&mut self, activity: ActivityId) -> Result<(), RowError> {
        if !self.activities.insert(activity.clone()) {
            return Ok(());
        }
        self.for_each_row(&ACTIVITY_ITEMS, &activity, |this, key, _| {
            this.add_item_with_recording(ItemId::new(key_suffix(&ACTIVITY_ITEMS, key)?))
        })
    }

    fn add_items_matching_queries(&mut self, hold: &HoldRow) -> Result<(), RowError> {
        let rows = self.rows;
        let queries = QueryMatcher::new(rows, hold.queries.iter().cloned())?;
        let keepers = ReasonsToKeep::load(rows)?;
        // Such an item can be held for the sake of one that is gone, and that this search does not meet.
        let is_heir = |row: &ItemRow| {
            row.has_returned_after_disposal() || row.description.derived.is_some() || row.description.is_companion()
        };
        self.for_each_row(&ITEMS, &(), |this, key, row| {
            let id = item_id_from_key(&ITEMS, key)?;
            let is_covered = !queries
                .matching_query_indexes(rows, (id, &row), &shared::all_activities_of_item(rows, id, &row)?)?
                .is_empty()
                || (is_heir(&row) && keepers.holds_over(id, &row)?.contains(&hold.id));
            if is_covered { this.add_item_with_recording(id) } else { Ok(()) }
        })
    }

    /// Visits the rows under a prefix, each with its stored key, until the work is spent.
    fn for_each_row<K: Key, V>(
        &mut self,
        table: &Table<K, V>,
        prefix: &impl Key,
        mut visit: impl FnMut(&mut Self, &[u8], V) -> Result<(), RowError>,
    ) -> Result<(), RowError>
    where
        V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
    {
        let mut after = None::<Vec<u8>>;
        loop {
            let page = table.scan(self.rows, prefix, after.as_deref(), limits::PAGE_ROWS_MAX)?;
            let is_last = page.len() < limits::PAGE_ROWS_MAX;
            for (key, value) in page {
                if self.mark_cut_if_over_size_or_time() {
                    return Ok(());
                }
                visit(self, &key, value)?;
                after = Some(key);
            }
            if is_last {
                return Ok(());
            }
        }
    }

    /// Ask only when there is more to look at: a yes counts as a cut.
    fn mark_cut_if_over_size_or_time(&mut self) -> bool {
        self.is_cut |= self.items.len() >= ITEMS_MAX || Instant::now() >= self.deadline;
        self.is_cut
    }
}

/// The item that a key begins with.
fn item_id_from_key<K, V>(table: &Table<K, V>, key: &[u8]) -> Result<ItemId, RowError> {
    let corrupt = || RowError::Corrupt { table: table.name, detail: "a key is too short".to_owned() };
    key.first_chunk().copied().map(ItemId::new).ok_or_else(corrupt)
}

/// The activity that a key of [`HOLDS_BY_ACTIVITY`] begins with. A name in a key ends with a zero byte.
fn activity_id_from_key(key: &[u8]) -> Result<ActivityId, RowError> {
    let corrupt = || RowError::Corrupt { table: HOLDS_BY_ACTIVITY.name, detail: "a key has no activity".to_owned() };
    let name = key.split(|byte| *byte == 0).next().and_then(|name| str::from_utf8(name).ok());
    name.and_then(|name| name.parse().ok()).ok_or_else(corrupt)
}
