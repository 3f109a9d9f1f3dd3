//! The floors that a profile had, version by version. A higher floor lengthens the retention of stored items without
//! changing any of their rows (G3).
//!
//! An item's floor is the highest of the version that sealed it and of every later one; a lower one leaves it as it is.
//! If the newest version names no floor, nothing under the profile has an end until a version names one (R-004-RET).
//! That floor also holds for items that were sealed before it, because until then no term was set for them.

use strongroom_types::{
    ProfileName, RecordSeq, UnixMillis, limits,
    rows::{RowError, Rows, Table},
};

/// The versions of each profile with their floors.
pub const PROFILE_VERSIONS: Table<ProfileName, VersionsRow> = Table::new(40, "profile_versions");

/// Retention as it stands (rule C1).
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Retention {
    /// The later of the voters' wall clock and the compliance clock at the seal ([`crate::base::clock::ClockRow::term_start_with_tick_margin`]).
    #[n(0)]
    pub start: UnixMillis,
    /// Profile that sealed it.
    #[n(1)]
    pub profile: ProfileName,
    #[n(2)]
    pub version: u64,
    /// End of the floor; none where the profile names no floor.
    #[n(3)]
    pub floor_until: Option<UnixMillis>,
}

/// The versions of a profile, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct VersionsRow {
    /// One entry for each version that took effect.
    #[n(0)]
    pub versions: Vec<VersionRow>,
}

/// The part of a version that the rules need, so that they do not read all of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct VersionRow {
    /// Its number, from 1.
    #[n(0)]
    pub version: u64,
    /// Compliance time at which it took effect.
    #[n(1)]
    pub since: UnixMillis,
    /// Record that activated it.
    #[n(2)]
    pub seq: RecordSeq,
    /// Its floor in months; none where it names none.
    #[n(3)]
    pub floor_months: Option<u32>,
}

/// The version whose floor decides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GoverningVersion {
    pub version: VersionRow,
    /// End of the floor; none where there is none.
    pub until: Option<UnixMillis>,
}

impl VersionsRow {
    /// The version that is in force.
    #[must_use]
    pub fn newest(&self) -> Option<&VersionRow> {
        self.versions.last()
    }

    /// The highest floor that any version had.
    #[must_use]
    pub fn highest_minimum_months(&self) -> Option<u32> {
        self.versions.iter().filter_map(|version| version.floor_months).max()
    }

    /// The version whose floor decides how long an item is kept.
    #[must_use]
    pub fn governing_version(&self, retention: &Retention) -> Option<GoverningVersion> {
        let newest = *self.newest()?;
        if newest.floor_months.is_none() {
            return Some(GoverningVersion { version: newest, until: None });
        }
        // Among equals the oldest: that is the one that set it.
        let version = *self
            .versions
            .iter()
            .filter(|version| version.version >= retention.version)
            .rev()
            .max_by_key(|version| version.floor_months)?;
        let until = version.floor_months.map(|months| retention.start.plus_months_rounded_up(months));
        // The floor that the item was sealed with holds too, whatever the versions say.
        Some(GoverningVersion {
            version,
            until: until.map(|until| retention.floor_until.map_or(until, |own| own.max(until))),
        })
    }
}

/// The versions of a profile. Every profile that an item or a unit names has at least one.
pub fn read_versions(rows: &(impl Rows + ?Sized), profile: &ProfileName) -> Result<VersionsRow, RowError> {
    let found = PROFILE_VERSIONS.read(rows, profile)?.filter(|row| !row.versions.is_empty());
    found.ok_or_else(|| missing_profile_error(profile))
}

/// End of the floor of an item; none where it has no end.
pub fn end_for_item(rows: &(impl Rows + ?Sized), retention: &Retention) -> Result<Option<UnixMillis>, RowError> {
    Ok(governing_version(rows, retention)?.until)
}

/// The version whose floor decides how long an item is kept.
pub fn governing_version(rows: &(impl Rows + ?Sized), retention: &Retention) -> Result<GoverningVersion, RowError> {
    read_versions(rows, &retention.profile)?
        .governing_version(retention)
        .ok_or_else(|| missing_profile_error(&retention.profile))
}

/// Appends a version that takes effect now.
pub(crate) fn append_version(rows: &mut dyn Rows, profile: &ProfileName, version: VersionRow) -> Result<(), RowError> {
    let mut row = PROFILE_VERSIONS.read(rows, profile)?.unwrap_or_default();
    assert!(row.versions.len() < limits::PROFILE_VERSIONS_MAX, "a proposal beyond the last version was refused");
    row.versions.push(version);
    PROFILE_VERSIONS.write(rows, profile, &row);
    Ok(())
}

fn missing_profile_error(profile: &ProfileName) -> RowError {
    RowError::Corrupt { table: PROFILE_VERSIONS.name, detail: format!("profile {profile} has no version") }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn versions_with_floors(floors: &[Option<u32>]) -> VersionsRow {
        let version = |(version, floor_months): (u64, &Option<u32>)| VersionRow {
            version,
            since: UnixMillis(0),
            seq: RecordSeq(version),
            floor_months: *floor_months,
        };
        VersionsRow { versions: (1..).zip(floors).map(version).collect() }
    }

    #[test]
    fn the_highest_floor_since_the_seal_decides() {
        let start: UnixMillis = "2026-03-01T09:30:00".parse().expect("a time");
        for (floors, sealed_by, months, set_by) in [
            (vec![Some(6)], 1, Some(6), 1),
            (vec![Some(6), Some(12)], 1, Some(12), 2),
            (vec![Some(12), Some(6)], 1, Some(12), 1),
            (vec![Some(12), Some(6)], 2, Some(6), 2),
            (vec![Some(6), Some(24), Some(12)], 1, Some(24), 2),
            (vec![Some(6), Some(24), Some(12)], 3, Some(12), 3),
            (vec![Some(6), Some(6)], 1, Some(6), 1),
            (vec![None], 1, None, 1),
            (vec![Some(6), None], 1, None, 2),
            (vec![None, Some(12)], 1, Some(12), 2),
            (vec![Some(24), None, Some(12)], 1, Some(24), 1),
            (vec![Some(24), None, Some(12)], 2, Some(12), 3),
        ] {
            let own = floors[usize::try_from(sealed_by - 1).expect("few")];
            let retention = Retention {
                start,
                profile: "p".parse().expect("a name"),
                version: sealed_by,
                floor_until: own.map(|months| start.plus_months_rounded_up(months)),
            };
            let governing = versions_with_floors(&floors).governing_version(&retention).expect("a version");
            let until = months.map(|months| start.plus_months_rounded_up(months));
            assert_eq!((governing.until, governing.version.version), (until, set_by), "{floors:?}, {sealed_by}");
        }
    }
}
