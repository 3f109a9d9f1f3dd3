//! Items at their end 到期鉴定: nothing keeps them any more, or not for long.
//!
//! No end is stored, since one hold or one new floor would change millions. But no item ends before the newest floor of its profile has
//! passed, so younger ones are never read. The list begins with the youngest: old items that are kept for good come last.
//!
//! All units share the index. A page's token must not name another unit's item, so among those a page ends only at midnight.

use std::collections::BTreeSet;

use strongroom_types::{
    ItemId, ProfileName, UnitId, UnixMillis,
    rows::{Key, MemoryRows, Rows},
};

use crate::{
    base::{check::all_rows, meter::Meter, scan, step::Stop},
    disposal::DISPOSAL_BY_ITEM,
    item::{self, ItemRow},
    registers::unit::UNITS,
    retention::{self, KeptUntil, ReasonsToKeep},
    rulebook::minimum_retention,
    search::{DAY_MS, PageRequest, card::IndexPosition, filing::ITEMS_BY_AGE, merge::Merge, start_of_beijing_day},
};

/// The time that an office has to extend an item or propose its disposal.
const APPRAISAL_MS: i64 = 30 * DAY_MS;

/// An item at its end, which is in no batch and waits for nothing.
#[derive(Debug)]
pub struct ExpiredItem {
    pub id: ItemId,
    pub item: ItemRow,
    pub position: IndexPosition,
    pub until: UnixMillis,
    /// The reason that keeps it longest.
    pub kept: KeptUntil,
}

impl ExpiredItem {
    /// By when somebody should have decided about it.
    #[must_use]
    pub const fn review_deadline(&self) -> UnixMillis {
        self.until.plus_ms(APPRAISAL_MS)
    }
}

/// A page of the items of these units that nothing keeps beyond `by`, and where the next page begins.
pub fn list_expiring_items(
    rows: &dyn Rows,
    units: &[UnitId],
    by: UnixMillis,
    page: PageRequest,
) -> Result<(Vec<ExpiredItem>, Option<IndexPosition>), Stop> {
    list_expiring_between(rows, units, (None, by), page)
}

/// The same without the items that nothing keeps beyond `after`.
pub fn list_expiring_between(
    rows: &dyn Rows,
    units: &[UnitId],
    (after, by): (Option<UnixMillis>, UnixMillis),
    page: PageRequest,
) -> Result<(Vec<ExpiredItem>, Option<IndexPosition>), Stop> {
    let mut old = Merge::new(ITEMS_BY_AGE.id);
    expiry_cutoffs_by_profile(rows, by)?.iter().for_each(|(profile, from)| old.add_range(profile, *from));
    let rows = &Meter::new(rows);
    let keepers = ReasonsToKeep::<dyn Rows>::load(rows)?;
    let mut due = Vec::new();
    let mut at = page.from;
    // Many holds must not make the pages short, since each page reads them all again.
    let cost_max = page.cost_max.saturating_add(rows.cost());
    while let Some(head) = old.seek_first_row(rows, at)? {
        let position = head.position;
        let (unit, id) = ITEMS_BY_AGE.decode(head.value)?;
        let is_ours = units.contains(&unit);
        if at > page.from && due.len() >= page.size {
            return Ok((due, Some(if is_ours { position } else { at })));
        }
        let end = if is_ours { position } else { first_position_of_day(position) };
        if at > page.from && end >= at && rows.cost() > cost_max {
            return Ok((due, Some(end)));
        }
        at = position.next();
        if !is_ours || DISPOSAL_BY_ITEM.read(rows, &id)?.is_some() {
            continue;
        }
        let item = item::read_sealed(rows as &dyn Rows, id)?;
        let all = keepers.for_item(id, &item)?;
        if retention::is_due_for_disposal(&all, by)
            && let Some(kept) = all.into_iter().max_by_key(|kept| kept.until)
            && let Some(until) = kept.until
            && after.is_none_or(|after| after < until)
        {
            due.push(ExpiredItem { id, item, position, until, kept });
        }
    }
    Ok((due, None))
}

/// A stretch of [`ITEMS_BY_AGE`], without the rows of other units.
#[derive(Debug, Default)]
pub struct OldItems {
    pub rows: MemoryRows,
    /// The key after which the next stretch begins; none after the last.
    pub rest: Option<Vec<u8>>,
}

/// The next stretch of the items whose minimum has passed at `by`, after a key of the index. It looks at about `count` rows.
pub fn page_of_items_past_minimum(
    rows: &dyn Rows,
    is_ours: impl Fn(&UnitId) -> bool,
    by: UnixMillis,
    (after, count): (&[u8], usize),
) -> Result<OldItems, Stop> {
    let mut found = OldItems::default();
    let mut looked_count = 0;
    let mut parts = expiry_cutoffs_by_profile(rows, by)?;
    parts.sort_by_key(|(profile, _)| profile.to_bytes());
    for (profile, from) in parts {
        let mut seen = (&profile, from).to_bytes().max(after.to_vec());
        for row in scan::rows_with_keys_after(&ITEMS_BY_AGE, rows, &profile, Some(seen.clone())) {
            let (key, (unit, id)) = row?;
            let position = IndexPosition::from_key_end(&key).unwrap_or_default();
            looked_count += 1;
            let end = if is_ours(&unit) {
                ITEMS_BY_AGE.write(&mut found.rows, &(profile.clone(), position), &(unit, id));
                key.clone()
            } else {
                (&profile, first_position_of_day(position)).to_bytes()
            };
            if looked_count >= count && end > seen {
                return Ok(OldItems { rest: Some(end), ..found });
            }
            seen = key;
        }
    }
    Ok(found)
}

/// The position before all items of the same day. No item has it, and it names no record.
fn first_position_of_day(position: IndexPosition) -> IndexPosition {
    IndexPosition::first_at_instant(start_of_beijing_day(position.timestamp()).plus_ms(DAY_MS - 1))
}

/// For each profile, the position in [`ITEMS_BY_AGE`] before which no item ends by then. A profile that keeps all for good is left out.
pub fn expiry_cutoffs_by_profile(rows: &dyn Rows, by: UnixMillis) -> Result<Vec<(ProfileName, IndexPosition)>, Stop> {
    let mut parts = Vec::new();
    for profile in all_rows(&UNITS, rows)?.into_iter().map(|unit| unit.profile).collect::<BTreeSet<_>>() {
        let months = minimum_retention::read_versions(rows, &profile)?.newest().and_then(|newest| newest.floor_months);
        parts.extend(months.map(|months| (profile, IndexPosition::first_at_instant(latest_expired_start(months, by)))));
    }
    Ok(parts)
}

/// The latest start of retention whose floor has passed at `by`. Floors end at midnight, so this is a midnight too.
fn latest_expired_start(months: u32, by: UnixMillis) -> UnixMillis {
    let mut start = start_of_beijing_day(by).plus_ms(-31 * DAY_MS * i64::from(months));
    while start < by && start.plus_ms(DAY_MS).plus_months_rounded_up(months) <= by {
        start = start.plus_ms(DAY_MS);
    }
    start
}
