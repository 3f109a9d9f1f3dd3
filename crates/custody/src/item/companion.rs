//! Ties a companion to its film where the sender could not, because the two came in different runs or by different roads.
//!
//! They belong together if camera, unit and the name before its ending are the same. Cameras use their names again, so the
//! times must be near as well. If several films fit, the companion is tied to each: that protects too much, and never too little.

use std::ops::Bound;

use strongroom_types::{
    ItemId, NameDigest, UnixMillis, limits,
    rows::{Key, RowError, Rows, encode},
    time::DAY_MS,
};

use crate::{
    base::{
        check::sha256,
        subtable::{Number, Subtable},
    },
    item::{
        Description, ITEMS, ItemRow, derived,
        index::{ITEMS_BY_DEVICE, Period, Recorded},
    },
};

/// Companions that came without their film, by [`name_of`] and their start.
const LOOSE: Subtable<(NameDigest, UnixMillis, ItemId), ItemId> =
    Subtable::new(Number::LooseCompanions, "loose_companions");

/// A companion often has only the time of its file, which may be in another zone.
const APART_MS_MAX: i64 = DAY_MS;

/// So many of a camera's newest items are looked through for a companion's film.
const LOOKED_MAX: usize = 5000;

/// Done at the seal of an item.
pub(crate) fn tie_by_name(rows: &mut dyn Rows, id: ItemId, about: &Description) -> Result<(), RowError> {
    if about.device.is_desk() || derived::recording_of(about).is_some() {
        return Ok(());
    }
    let (name, from) = (name_of(about), about.recorded_start.plus_ms(-APART_MS_MAX));
    if about.is_companion() {
        LOOSE.write(rows, (name, about.recorded_start, id), &id);
        let near = Period { from: Some(from), to: Some(about.recorded_start.plus_ms(APART_MS_MAX + 1)) };
        let newest = ITEMS_BY_DEVICE.scan(rows, &(&about.device, &about.unit), None, LOOKED_MAX)?;
        for (_, Recorded { item: film, .. }) in newest.into_iter().filter(|(_, recorded)| near.overlaps(recorded)) {
            let fits = |row: ItemRow| !row.description.is_companion() && stem(&row.description) == stem(about);
            if ITEMS.read(rows, &film)?.is_some_and(fits) {
                derived::tie(rows, film, id);
            }
        }
        return Ok(());
    }
    let to = about.recorded_end.max(about.recorded_start).plus_ms(APART_MS_MAX + 1);
    let [first, end] = [from, to].map(|at| (LOOSE.number, name, at).to_bytes());
    for (_, companion) in rows.scan(LOOSE.table.id, &first, Bound::Excluded(&end), limits::PAGE_ROWS_MAX)? {
        derived::tie(rows, id, LOOSE.table.decode(&companion)?);
    }
    Ok(())
}

/// Done when an item goes, since even the digest of a name must not stay.
pub(crate) fn forget(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) -> Result<(), RowError> {
    let about = item.as_sealed();
    let key = (name_of(&about), about.recorded_start, id);
    if LOOSE.read(rows, key)?.is_some() {
        LOOSE.remove(rows, key);
    }
    Ok(())
}

fn name_of(about: &Description) -> NameDigest {
    NameDigest::new(sha256(&encode(&(&about.device, &about.unit, stem(about)))))
}

fn stem(about: &Description) -> String {
    about.file_name.rsplit_once('.').map_or(about.file_name.as_str(), |(stem, _)| stem).to_ascii_lowercase()
}
