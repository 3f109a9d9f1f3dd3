//! Namesakes: the files of one camera that have the same name before their ending. Cameras use their names again, so the
//! times must be near as well. `field::ties` ties companions to their films by this index.

pub(crate) mod earlier;

use std::{collections::BTreeSet, ops::Bound};

use strongroom_types::{
    DeviceId, ItemId, NameDigest, UnixMillis, limits,
    rows::{Key, RowError, Rows, encode},
    text,
    time::DAY_MS,
};

use crate::{
    base::{
        check::sha256,
        subtable::{Number, Subtable},
    },
    item::{
        DEVICE_TIME_MIN, Description, ITEMS, bytes, derived,
        index::{IndexCoverage, RecordedItem},
    },
};

/// Films and companions by [`Shelf`] and start. No row is removed: what is gone
/// still passes its restrictions and holds on.
const NAMESAKES: Subtable<(NameDigest, UnixMillis, ItemId), RecordedItem> =
    Subtable::new(Number::Namesakes, "namesakes");

pub(crate) const FILED: Subtable<(), IndexCoverage> = Subtable::new(Number::NamesakesFiled, "namesakes_filed");

/// A companion often has only the time of its file, which may be in another zone.
pub(crate) const APART_MS_MAX: i64 = DAY_MS;

/// The films, or the companions, that one camera has made under one name.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shelf(NameDigest);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Film,
    Companion,
}

impl Shelf {
    pub(crate) fn for_camera_and_stem(camera: &str, stem: &str, kind: Kind) -> Self {
        // The spellings of an unknown camera's number, as `field::strays` reads them, are one camera.
        let camera = camera.trim_start_matches("usb-").to_ascii_uppercase();
        Self(NameDigest::new(sha256(&encode(&(camera, stem, kind == Kind::Companion)))))
    }

    pub(crate) fn insert_item(self, rows: &mut dyn Rows, file: RecordedItem) {
        NAMESAKES.write(rows, (self.0, file.start, file.item), &file);
    }

    /// All that began near enough to this time to fit. A camera whose clock stands can have made very many.
    pub(crate) fn entries_near_start(self, rows: &dyn Rows, start: UnixMillis) -> Result<Vec<RecordedItem>, RowError> {
        let [mut from, last] = namesake_start_range(start).map(|at| (NAMESAKES.number, self.0, at).to_bytes());
        let mut found = Vec::new();
        loop {
            let page = rows.scan(NAMESAKES.table.id, &from, Bound::Excluded(&last), limits::PAGE_ROWS_MAX)?;
            for (_, file) in &page {
                found.push(NAMESAKES.table.decode(file)?);
            }
            let Some((key, _)) = page.get(limits::PAGE_ROWS_MAX - 1) else { return Ok(found) };
            from = [key.as_slice(), &[0]].concat();
        }
    }
}

/// Whether a companion's time fits a film's.
pub(crate) fn is_time_near_film(companion: &RecordedItem, film: &RecordedItem) -> bool {
    (film.start.plus_ms(-APART_MS_MAX)..=film.end.max(film.start).plus_ms(APART_MS_MAX)).contains(&companion.start)
}

/// The films that fit a companion, or the companions that fit a film, by its sender's word alone.
pub(crate) fn find_namesake_films_or_companions(rows: &dyn Rows, about: &Description) -> Result<Vec<ItemId>, RowError> {
    let name = namesake_key(about, !about.is_companion());
    let mut found = Vec::new();
    let [first, last] = namesake_start_range(about.recorded_start).map(|at| (NAMESAKES.number, name, at).to_bytes());
    for (_, other) in rows.scan(NAMESAKES.table.id, &first, Bound::Excluded(&last), limits::PAGE_ROWS_MAX)? {
        let other = NAMESAKES.table.decode(&other)?;
        let own = to_recorded_item(other.item, about);
        let (film, companion) = if about.is_companion() { (other, own) } else { (own, other) };
        found.extend(is_time_near_film(&companion, &film).then_some(other.item));
    }
    Ok(found)
}

/// The companions that have the camera, name and start of this one. An unknown start is like no other.
pub(crate) fn companions_with_same_name_and_start(
    rows: &dyn Rows,
    about: &Description,
) -> Result<Vec<ItemId>, RowError> {
    if about.recorded_start < DEVICE_TIME_MIN {
        return Ok(Vec::new());
    }
    let near = Shelf(namesake_key(about, true)).entries_near_start(rows, about.recorded_start)?;
    Ok(near.into_iter().filter(|other| other.start == about.recorded_start).map(|other| other.item).collect())
}

/// The usual ones among the names that a [`Shelf`] takes for one camera.
pub(crate) fn camera_spellings(device: &DeviceId) -> BTreeSet<DeviceId> {
    let number = device.as_str().trim_start_matches("usb-");
    let numbers = [number.to_owned(), number.to_ascii_uppercase(), number.to_ascii_lowercase()];
    let names = numbers.into_iter().flat_map(|number| [format!("usb-{number}"), number]);
    names.filter_map(|name| name.parse().ok()).chain([device.clone()]).collect()
}

/// The starts between which a namesake may fit. A film may itself last a day.
pub(crate) fn namesake_start_range(start: UnixMillis) -> [UnixMillis; 2] {
    [-2, 2].map(|days| start.plus_ms(days * APART_MS_MAX))
}

/// Whether a sender can name this item as the film of a companion: it is stored, and of the same camera and unit.
pub(crate) fn is_valid_film_for_companion(rows: &dyn Rows, said: &Description, film: ItemId) -> Result<bool, RowError> {
    Ok(ITEMS.read(rows, &film)?.is_some_and(|row| fits_film_camera_and_unit(said, &row.description)))
}

/// Whether a companion may have a film that [`earlier::backfill_next_page`] has not reached yet.
pub(crate) fn awaits_tie(rows: &(impl Rows + ?Sized), about: &Description) -> Result<bool, RowError> {
    Ok(about.is_companion()
        && derived::film_named_by_companion(about).is_none()
        && FILED.read(rows, ())? != Some(IndexCoverage::All))
}

/// Whether an earlier restriction of its film may not have reached this companion yet.
///
/// Filling the index of recordings finds the companions of each restricted film under the usual [`camera_spellings`] of its camera.
/// Those under another spelling are found only by [`earlier::backfill_next_page`].
pub(crate) fn may_lack_film_restriction(rows: &(impl Rows + ?Sized), about: &Description) -> Result<bool, RowError> {
    let number = about.device.as_str().trim_start_matches("usb-");
    let is_usual = [number.to_ascii_uppercase(), number.to_ascii_lowercase()].iter().any(|usual| usual == number);
    Ok(awaits_tie(rows, about)? && !(is_usual && bytes::FILLED.read(rows, ())? == Some(bytes::Filled::All)))
}

const fn to_recorded_item(item: ItemId, about: &Description) -> RecordedItem {
    RecordedItem { item, start: about.recorded_start, end: about.recorded_end }
}

fn fits_film_camera_and_unit(companion: &Description, film: &Description) -> bool {
    companion.is_companion()
        && !film.is_companion()
        && (&film.device, &film.unit) == (&companion.device, &companion.unit)
}

fn namesake_key(about: &Description, is_companion: bool) -> NameDigest {
    let kind = if is_companion { Kind::Companion } else { Kind::Film };
    Shelf::for_camera_and_stem(about.device.as_str(), &file_stem(&about.file_name), kind).0
}

pub(crate) fn file_stem(file_name: &str) -> String {
    file_name.rsplit_once('.').map_or(file_name, |(stem, _)| stem).to_ascii_lowercase()
}

/// The part of a name that a film has in common with its companions. An important mark renames only the film, and a GoPro
/// gives the preview of `GX010025.MP4` the name `GL010025.LRV`. A person who types a name may use full-width characters.
pub(crate) fn common_stem(file_name: &str) -> String {
    let stem = file_stem(&file_name.chars().map(text::to_half_width).collect::<String>());
    let stem = stem.strip_suffix("_imp").unwrap_or(&stem);
    let is_number = |digits: &&str| digits.len() == 6 && digits.bytes().all(|byte| byte.is_ascii_digit());
    let chapter = ["gh", "gp", "gs", "gx"].iter().find_map(|letters| stem.strip_prefix(letters)).filter(is_number);
    chapter.map_or_else(|| stem.to_owned(), |digits| format!("gl{digits}"))
}
