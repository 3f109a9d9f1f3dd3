//! Counts what a new version of a profile would do to stored items. Nothing is written.
//!
//! A minimum changes nothing for an item that a trigger, an extension or a case keeps longer anyway. Asking for each
//! item's reasons would take minutes, so those decisions are read once, in order. A hold is left out: it sets no term,
//! and the minimum counts when it is released.

use std::collections::BTreeMap;

use strongroom_profile::Profile;
use strongroom_types::{
    ItemId, RecordSeq, UnitId, UnixMillis,
    rows::{RowError, Rows},
};

use crate::{
    base::{clock, scan, stored_key},
    item::{ITEMS, derived::COMPANIONS},
    keeping::{
        self, KEEPING,
        case::{self, CASE_ITEMS, CASES},
        correction,
        shared::{ACTIVITY_ITEMS, ACTIVITY_KEEPING},
    },
    rulebook::minimum_retention::{PROFILE_VERSIONS, VersionRow, VersionsRow},
};

const NO_END: UnixMillis = UnixMillis(i64::MAX);

/// Numbers of stored items.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ProfileEffectCounts {
    pub lengthened: u64,
    /// Kept as long as before.
    pub left: u64,
    /// Kept without an end from now on, because the version names no floor.
    pub unending: u64,
    /// Given an end, because until now no floor was named.
    pub ending: u64,
}

/// The effects of this profile as its next version, for each unit that has items under it. Reads every stored item.
pub fn effects_per_unit(rows: &dyn Rows, profile: &Profile) -> Result<BTreeMap<UnitId, ProfileEffectCounts>, RowError> {
    let before = PROFILE_VERSIONS.read(rows, &profile.name)?.unwrap_or_default();
    let mut after = before.clone();
    after.versions.push(VersionRow {
        version: before.newest().map_or(1, |newest| newest.version + 1),
        since: UnixMillis(0),
        seq: RecordSeq(0),
        floor_months: profile.floor.as_ref().map(|floor| floor.months),
    });
    let decided = DecidedEnds::load_all(rows)?;
    let mut units = BTreeMap::<UnitId, ProfileEffectCounts>::new();
    for row in scan::rows_with_keys(&ITEMS, rows, &()) {
        let (key, item) = row?;
        if item.retention.profile != profile.name {
            continue;
        }
        let anyway = decided.0.get(&stored_key::parse_trailing_item_id(ITEMS.name, &key)?).copied();
        let end = |versions: &VersionsRow| {
            let minimum = versions.governing_version(&item.retention).and_then(|it| it.until).unwrap_or(NO_END);
            Some(anyway.map_or(minimum, |anyway| anyway.max(minimum))).filter(|end| *end != NO_END)
        };
        let effects = units.entry(item.description.unit.clone()).or_default();
        let count = match (end(&before), end(&after)) {
            (Some(before), Some(after)) if after > before => &mut effects.lengthened,
            (Some(_), None) => &mut effects.unending,
            (None, Some(_)) => &mut effects.ending,
            (Some(_), Some(_)) | (None, None) => &mut effects.left,
        };
        *count += 1;
    }
    Ok(units)
}

/// Until when people's decisions keep items, whatever their minimum is.
struct DecidedEnds(BTreeMap<ItemId, UnixMillis>);

impl DecidedEnds {
    fn load_all(rows: &dyn Rows) -> Result<Self, RowError> {
        let mut ends = Self(BTreeMap::new());
        let t = clock::read(rows)?.t;
        ends.add_item_terms(rows, t)?;
        ends.add_activity_triggers(rows, t)?;
        ends.add_case_terms(rows, t)?;
        ends.equalize_film_and_companion_ends(rows)?;
        Ok(ends)
    }

    fn add_item_terms(&mut self, rows: &dyn Rows, t: UnixMillis) -> Result<(), RowError> {
        for row in scan::rows_with_keys(&KEEPING, rows, &()) {
            let (key, said) = row?;
            let item = stored_key::parse_trailing_item_id(KEEPING.name, &key)?;
            keeping::extensions_in_force(rows, &said, t)?
                .iter()
                .for_each(|one| self.keep_at_least_until(item, one.until));
            if !keeping::triggers_in_force(rows, &said.triggers, t)?.is_empty() {
                self.keep_at_least_until(item, NO_END);
            }
        }
        Ok(())
    }

    fn add_activity_triggers(&mut self, rows: &dyn Rows, t: UnixMillis) -> Result<(), RowError> {
        for row in scan::rows_with_keys(&ACTIVITY_KEEPING, rows, &()) {
            let (activity, said) = row?;
            if keeping::triggers_in_force(rows, &said.triggers, t)?.is_empty() {
                continue;
            }
            for attached in scan::rows_with_keys(&ACTIVITY_ITEMS, rows, &StoredKey(activity)) {
                self.keep_at_least_until(
                    stored_key::parse_trailing_item_id(ACTIVITY_ITEMS.name, &attached?.0)?,
                    NO_END,
                );
            }
        }
        Ok(())
    }

    fn add_case_terms(&mut self, rows: &dyn Rows, t: UnixMillis) -> Result<(), RowError> {
        for row in scan::rows_with_keys(&CASES, rows, &()) {
            let (_, case) = row?;
            let until = case::retention_end(rows, &case, t)?.unwrap_or(NO_END);
            for bound in scan::rows_with_keys(&CASE_ITEMS, rows, &case.id) {
                let (key, binding) = bound?;
                if !correction::is_in_force(rows, binding.corrected, t)? {
                    self.keep_at_least_until(stored_key::parse_trailing_item_id(CASE_ITEMS.name, &key)?, until);
                }
            }
        }
        Ok(())
    }

    fn equalize_film_and_companion_ends(&mut self, rows: &dyn Rows) -> Result<(), RowError> {
        for row in scan::rows_with_keys(&COMPANIONS, rows, &()) {
            let (key, companion) = row?;
            let film = stored_key::parse_trailing_item_id(COMPANIONS.name, &key[..key.len() / 2])?;
            if let Some(until) = self.0.get(&film).max(self.0.get(&companion)).copied() {
                self.keep_at_least_until(film, until);
                self.keep_at_least_until(companion, until);
            }
        }
        Ok(())
    }

    fn keep_at_least_until(&mut self, item: ItemId, until: UnixMillis) {
        self.0.entry(item).and_modify(|known| *known = until.max(*known)).or_insert(until);
    }
}

/// The key of one table's row as a prefix in another table.
struct StoredKey(Vec<u8>);

impl strongroom_types::rows::Key for StoredKey {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.0);
    }
}
