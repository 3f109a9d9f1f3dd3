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
    pub(super) fn item(&mut self, id: ItemId) -> Result<(), RowError> {
        if !self.is_spent() {
            let recording = Recording::of(self.rows, id)?;
            self.items.extend(recording.stored().filter(|member| self.found.insert(*member)));
        }
        Ok(())
    }

    /// An item and everything of its activities.
    pub(super) fn item_and_activities(&mut self, id: ItemId) -> Result<(), RowError> {
        self.item(id)?;
        shared::activities_of_recording(self.rows, id)?.into_iter().try_for_each(|activity| self.activity(activity))
    }

    /// All that was ever bound to a case.
    pub(super) fn case(&mut self, case: &CaseId) -> Result<(), RowError> {
        self.each(&CASE_ITEMS, case, |this, key, _| this.item(ItemId::new(key_end(&CASE_ITEMS, key)?)))
    }

    pub(super) fn everything(&mut self) -> Result<(), RowError> {
        self.each(&ITEMS, &(), |this, key, _| this.item(first_item(&ITEMS, key)?))
    }

    /// All that a hold may cover.
    pub(super) fn hold(&mut self, hold: &HoldRow) -> Result<(), RowError> {
        hold.cases.iter().try_for_each(|case| self.case(case))?;
        gone::held_by(self.rows, &hold.id)?.into_iter().try_for_each(|item| self.item(item))?;
        if hold.items > 0 {
            self.each(&HOLDS_BY_ITEM, &(), |this, key, id| match id == hold.id {
                true => this.item_and_activities(first_item(&HOLDS_BY_ITEM, key)?),
                false => Ok(()),
            })?;
        }
        if hold.activities > 0 {
            self.each(&HOLDS_BY_ACTIVITY, &(), |this, key, id| match id == hold.id {
                true => this.activity(first_activity(key)?),
                false => Ok(()),
            })?;
        }
        if hold.queries.is_empty() { Ok(()) } else { self.matching(hold) }
    }

    /// The papers about what was found so far, which are kept as long as that.
    pub(super) fn papers(&mut self) -> Result<(), RowError> {
        if self.items.is_empty() {
            return Ok(());
        }
        self.each(&ITEMS_BY_PAPER, &(), |this, key, footage| match this.found.contains(&footage) {
            true => this.item(first_item(&ITEMS_BY_PAPER, key)?),
            false => Ok(()),
        })?;
        let mut activities = self.activities.clone();
        for id in &self.items {
            if let Some(row) = ITEMS.read(self.rows, id)? {
                activities.extend(shared::activities_of(self.rows, *id, &row)?);
            }
        }
        self.each(&ACTIVITIES_BY_PAPER, &(), |this, key, activity| match activities.contains(&activity) {
            true => this.item(first_item(&ACTIVITIES_BY_PAPER, key)?),
            false => Ok(()),
        })
    }

    fn activity(&mut self, activity: ActivityId) -> Result<(), RowError> {
        if !self.activities.insert(activity.clone()) {
            return Ok(());
        }
        self.each(&ACTIVITY_ITEMS, &activity, |this, key, _| this.item(ItemId::new(key_end(&ACTIVITY_ITEMS, key)?)))
    }

    fn matching(&mut self, hold: &HoldRow) -> Result<(), RowError> {
        let rows = self.rows;
        let (queries, keepers) = (QueryMatcher::new(rows, hold.queries.iter().cloned())?, ReasonsToKeep::load(rows)?);
        // Such an item can be held for the sake of one that is gone, and that this search does not meet.
        let is_heir =
            |row: &ItemRow| row.has_returned() || row.description.derived.is_some() || row.description.is_companion();
        self.each(&ITEMS, &(), |this, key, row| {
            let id = first_item(&ITEMS, key)?;
            let is_covered = !queries.selecting(rows, (id, &row), &shared::activities_of(rows, id, &row)?)?.is_empty()
                || (is_heir(&row) && keepers.holds(id, &row)?.contains(&hold.id));
            if is_covered { this.item(id) } else { Ok(()) }
        })
    }

    /// Visits the rows under a prefix, each with its stored key, until the work is spent.
    fn each<K: Key, V>(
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
                if self.is_spent() {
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
    fn is_spent(&mut self) -> bool {
        self.is_cut |= self.items.len() >= ITEMS_MAX || Instant::now() >= self.deadline;
        self.is_cut
    }
}

/// The item that a key begins with.
fn first_item<K, V>(table: &Table<K, V>, key: &[u8]) -> Result<ItemId, RowError> {
    let corrupt = || RowError::Corrupt { table: table.name, detail: "a key is too short".to_owned() };
    key.first_chunk().copied().map(ItemId::new).ok_or_else(corrupt)
}

/// The activity that a key of [`HOLDS_BY_ACTIVITY`] begins with. A name in a key ends with a zero byte.
fn first_activity(key: &[u8]) -> Result<ActivityId, RowError> {
    let corrupt = || RowError::Corrupt { table: HOLDS_BY_ACTIVITY.name, detail: "a key has no activity".to_owned() };
    let name = key.split(|byte| *byte == 0).next().and_then(|name| str::from_utf8(name).ok());
    name.and_then(|name| name.parse().ok()).ok_or_else(corrupt)
}
