//! Papers 签字件、书面说明、工作记录 are ingested like footage, and say who agreed to something or why there is no recording.
//!
//! Each is kept at least as long as the footage that it is about: the longest period, holds and long-term triggers of that footage
//! count for it too. Otherwise an approval could be gone while what it allowed is still evidence.

use std::collections::BTreeSet;

use strongroom_types::{
    ActivityId, ItemId, limits,
    rows::{RowError, Rows, Table},
};

use crate::{base::scan, keeping::shared::ACTIVITY_ITEMS};

/// Footage that a signed form is about, and the original of a derived item. No row is removed.
pub const ITEMS_BY_PAPER: Table<(ItemId, ItemId), ItemId> = Table::new(33, "items_by_paper");

/// Activities that a statement or work record is about. No row is removed.
pub const ACTIVITIES_BY_PAPER: Table<(ItemId, ActivityId), ActivityId> = Table::new(34, "activities_by_paper");

/// Notes what a signed form is about.
pub(crate) fn link_to_items(rows: &mut (impl Rows + ?Sized), paper: ItemId, items: &[ItemId]) {
    for item in items {
        ITEMS_BY_PAPER.write(rows, &(paper, *item), item);
    }
}

/// Notes which activity a statement or work record is about: everything that is ever part of it.
pub(crate) fn link_to_activity(rows: &mut (impl Rows + ?Sized), paper: ItemId, activity: &ActivityId) {
    ACTIVITIES_BY_PAPER.write(rows, &(paper, activity.clone()), activity);
}

/// Activities that a paper is about; none where the item is no such paper.
pub(crate) fn activities_of_paper(rows: &(impl Rows + ?Sized), paper: ItemId) -> Result<Vec<ActivityId>, RowError> {
    scan::values_under_prefix(&ACTIVITIES_BY_PAPER, rows, &paper)
}

/// Items that a paper is about; none where the item is no paper.
pub(crate) fn footage_of_paper(rows: &(impl Rows + ?Sized), paper: ItemId) -> Result<BTreeSet<ItemId>, RowError> {
    let mut items: BTreeSet<_> = scan::values_under_prefix(&ITEMS_BY_PAPER, rows, &paper)?.into_iter().collect();
    for activity in activities_of_paper(rows, paper)? {
        for (key, _) in ACTIVITY_ITEMS.scan(rows, &activity, None, limits::ACTIVITY_ITEMS_MAX)? {
            let id = key.last_chunk().copied().map(ItemId::new);
            let corrupt = || RowError::Corrupt { table: ACTIVITY_ITEMS.name, detail: "a key is too short".to_owned() };
            items.insert(id.ok_or_else(corrupt)?);
        }
    }
    Ok(items)
}
