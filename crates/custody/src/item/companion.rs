//! Ties a companion to its film where the sender could not, because the two came in different runs or by different roads.
//!
//! They belong together if the camera and the name before its ending are the same. Cameras use their names again, so the
//! times must be near as well. If several films fit, the companion is tied to each: that protects too much, and never too little.

use std::{collections::BTreeSet, ops::Bound};

use strongroom_types::{
    DeviceId, ItemId, NameDigest, UnixMillis, limits,
    rows::{Key, RowError, Rows, encode},
    time::DAY_MS,
};

use crate::{
    base::{
        check::sha256,
        record::Fact,
        scan,
        subtable::{Number, Subtable},
    },
    item::{
        Description, ITEMS, ItemRow,
        bytes::{self, BackfillPosition, CAUGHT_UP},
        derived,
        index::{self, IndexCoverage, RecordedItem},
        recording::{Recording, SAME_PARTS_MAX},
        trace,
    },
    registers::decision::Decision,
};

/// Films, and companions that came without one, by [`name_of`] and their start. No row is removed: what is gone
/// still passes its restrictions and holds on.
const NAMESAKES: Subtable<(NameDigest, UnixMillis, ItemId), RecordedItem> =
    Subtable::new(Number::Namesakes, "namesakes");

pub(crate) const FILED: Subtable<(), IndexCoverage> = Subtable::new(Number::NamesakesFiled, "namesakes_filed");

/// A companion often has only the time of its file, which may be in another zone.
const APART_MS_MAX: i64 = DAY_MS;

/// Done when an item is sealed, or filed under another camera. `named` is the film that its sender gave.
pub(crate) fn tie(rows: &mut dyn Rows, id: ItemId, about: &Description, named: Option<ItemId>) -> Result<(), RowError> {
    if about.device.is_desk() || derived::recording_of(about).is_some() {
        return Ok(());
    }
    // The film may be gone, or be filed under the camera that had this number before.
    let is_film = |it: trace::ItemForReports| {
        !it.item.description.device.is_desk()
            && fits(about, &Description { device: about.device.clone(), ..it.item.description })
    };
    if let Some(film) = named
        && trace::read(rows, film)?.is_some_and(is_film)
    {
        derived::tie(rows, film, id);
    }
    NAMESAKES.write(rows, (name_of(about, about.is_companion()), about.recorded_start, id), &recorded(id, about));
    tie_namesakes(rows, id, about)
}

/// Done at a seal, with the numbers of its camera. What came under a number and went before that was registered is
/// filed under no camera.
pub(crate) fn tie_under(
    rows: &mut dyn Rows,
    id: ItemId,
    about: &Description,
    numbers: Vec<DeviceId>,
) -> Result<(), RowError> {
    let mut numbers = numbers.into_iter().filter(|_| derived::recording_of(about).is_none());
    numbers.try_for_each(|device| tie_namesakes(rows, id, &Description { device, ..about.clone() }))
}

fn tie_namesakes(rows: &mut dyn Rows, id: ItemId, about: &Description) -> Result<(), RowError> {
    for other in namesakes(rows, about)?.into_iter().filter(|other| *other != id) {
        let (film, companion) = if about.is_companion() { (other, id) } else { (id, other) };
        derived::tie(rows, film, companion);
    }
    Ok(())
}

/// The films that fit a companion, or the companions that fit a film.
pub(crate) fn namesakes(rows: &dyn Rows, about: &Description) -> Result<Vec<ItemId>, RowError> {
    let (name, mut found) = (name_of(about, !about.is_companion()), Vec::new());
    let [first, last] = around(about.recorded_start).map(|at| (NAMESAKES.number, name, at).to_bytes());
    for (_, other) in rows.scan(NAMESAKES.table.id, &first, Bound::Excluded(&last), limits::PAGE_ROWS_MAX)? {
        let other = NAMESAKES.table.decode(&other)?;
        let own = recorded(other.item, about);
        let (film, companion) = if about.is_companion() { (other, own) } else { (own, other) };
        let near = film.start.plus_ms(-APART_MS_MAX)..=film.end.max(film.start).plus_ms(APART_MS_MAX);
        found.extend(near.contains(&companion.start).then_some(other.item));
    }
    Ok(found)
}

/// Ties the next page of the items that earlier rules sealed. It reads the whole catalogue, so only companions wait for it.
pub(crate) fn catch_up(rows: &mut dyn Rows) -> Result<(), RowError> {
    let page = index::next_page(rows, &FILED.table, &(FILED.number, ()))?;
    page.iter().try_for_each(|(id, item)| tie_older(rows, *id, item))
}

/// Files the members of a recording that cannot wait until the indexes are filled, and returns it if it has grown.
///
/// It reads the whole list of each camera, so it is only for the few recordings with a restriction or a class.
pub(crate) fn tie_ahead(rows: &mut dyn Rows, id: ItemId, known: &Recording) -> Result<Option<Recording>, RowError> {
    if is_all_filed(rows)? {
        return Ok(None);
    }
    let mut tied = BTreeSet::new();
    for member in known.stored() {
        let Some(own) = ITEMS.read(rows, &member)? else { continue };
        bytes::add_sealed(rows, member, &own);
        if !own.description.device.is_desk() && !tied.contains(&member) {
            tied.extend(tie_around(rows, &own.description)?);
        }
    }
    Ok(Some(Recording::of(rows, id)?).filter(|now| now.members().ne(known.members())))
}

/// The same for the items of a removal, which waits for no index. Filling restricts the members that this misses.
pub(crate) fn tie_for_removal(decision: &mut Decision<'_>, items: &[ItemId]) -> Result<(), RowError> {
    if !decision.rules.protects_recordings() || is_all_filed(&*decision.rows)? {
        return Ok(());
    }
    for id in items {
        let mut recording = Recording::of(&*decision.rows, *id)?;
        while let Some(grown) = tie_ahead(decision.rows, *id, &recording)? {
            recording = grown;
        }
    }
    Ok(())
}

/// Ties the members of a recording that went under earlier rules. Only the records of their seals still have their names.
pub(crate) fn tie_gone(decision: &mut Decision<'_>, id: ItemId) -> Result<(), RowError> {
    let rows = &mut *decision.rows;
    let recording = Recording::of(rows, id)?;
    for (member, _) in recording.iter().filter(|(_, member)| !member.is_stored) {
        let Some(gone) = trace::read(rows, member)? else { continue };
        if gone.item.description.device.is_desk() || !derived::wholes(rows, member, &gone)?.is_empty() {
            continue;
        }
        let Some(seal) = (decision.ledger)(&*rows, gone.item.seq)? else { continue };
        let (Some(name), Some(recorded_start), Some(recorded_end)) =
            (seal.text(Fact::FileName), seal.time(Fact::RecordedStart), seal.time(Fact::RecordedEnd))
        else {
            continue;
        };
        let about = Description { file_name: name.to_owned(), recorded_start, recorded_end, ..gone.item.description };
        tie(rows, member, &about, None)?;
        tie_around(rows, &about)?;
    }
    Ok(())
}

fn is_all_filed(rows: &dyn Rows) -> Result<bool, RowError> {
    Ok(FILED.read(rows, ())? == Some(IndexCoverage::All) && CAUGHT_UP.read(rows, &())? == Some(BackfillPosition::All))
}

/// Files what the same camera recorded at about that time, and returns the items that have the same name.
fn tie_around(rows: &mut dyn Rows, own: &Description) -> Result<Vec<ItemId>, RowError> {
    let ([first, last], mut tied) = (around(own.recorded_start), Vec::new());
    let lacks_bytes = CAUGHT_UP.read(rows, &())? != Some(BackfillPosition::All);
    for device in spellings(&own.device) {
        let of_camera = scan::values(&index::ITEMS_BY_DEVICE, rows, &device)?;
        for near in of_camera.iter().filter(|other| (first..last).contains(&other.start)) {
            let Some(row) = ITEMS.read(rows, &near.item)? else { continue };
            if lacks_bytes {
                bytes::add_sealed(rows, near.item, &row);
            }
            if stem(&row.description) == stem(own) {
                tie_older(rows, near.item, &row)?;
                tied.push(near.item);
            }
        }
    }
    Ok(tied)
}

/// The usual ones among the names that [`name_of`] takes for one camera.
fn spellings(device: &DeviceId) -> BTreeSet<DeviceId> {
    let number = device.as_str().trim_start_matches("usb-");
    let numbers = [number.to_owned(), number.to_ascii_uppercase(), number.to_ascii_lowercase()];
    let names = numbers.into_iter().flat_map(|number| [format!("usb-{number}"), number]);
    names.filter_map(|name| name.parse().ok()).chain([device.clone()]).collect()
}

fn tie_older(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) -> Result<(), RowError> {
    let mut devices = item.filed_before.iter().chain([&item.description.device]);
    devices.try_for_each(|device| tie(rows, id, &Description { device: device.clone(), ..item.as_sealed() }, None))
}

/// The starts between which a namesake may fit. A film may itself last a day.
fn around(start: UnixMillis) -> [UnixMillis; 2] {
    [-2, 2].map(|days| start.plus_ms(days * APART_MS_MAX))
}

/// Done when the bytes of a stored companion come again. They make no new item, so this one stands beside the other film too.
pub(crate) fn tie_repeated(rows: &mut dyn Rows, id: ItemId, said: &Description) -> Result<(), RowError> {
    let (Some(film), Some(own)) = (derived::recording_of(said), trace::read(rows, id)?) else { return Ok(()) };
    let films = derived::wholes(rows, id, &own)?;
    if own.item.description.is_companion()
        && !films.contains(&film)
        && films.len() < SAME_PARTS_MAX
        && may_accompany(rows, said, film)?
    {
        derived::tie(rows, film, id);
    }
    Ok(())
}

/// Whether a sender can name this item as the film of a companion: it is stored, and of the same camera and unit.
pub(crate) fn may_accompany(rows: &dyn Rows, said: &Description, film: ItemId) -> Result<bool, RowError> {
    Ok(ITEMS.read(rows, &film)?.is_some_and(|row| fits(said, &row.description)))
}

/// Whether a companion may have a film that [`catch_up`] has not reached yet.
pub(crate) fn awaits_tie(rows: &(impl Rows + ?Sized), about: &Description) -> Result<bool, RowError> {
    Ok(about.is_companion()
        && derived::recording_of(about).is_none()
        && FILED.read(rows, ())? != Some(IndexCoverage::All))
}

/// Whether an earlier restriction of its film may not have reached this companion yet.
///
/// Filling the index of recordings finds the companions of each restricted film under the usual [`spellings`] of its camera.
/// Those under another spelling are found only by [`catch_up`].
pub(crate) fn may_lack_restriction(rows: &(impl Rows + ?Sized), about: &Description) -> Result<bool, RowError> {
    let number = about.device.as_str().trim_start_matches("usb-");
    let is_usual = [number.to_ascii_uppercase(), number.to_ascii_lowercase()].iter().any(|usual| usual == number);
    Ok(awaits_tie(rows, about)? && !(is_usual && bytes::FILLED.read(rows, ())? == Some(bytes::Filled::All)))
}

const fn recorded(item: ItemId, about: &Description) -> RecordedItem {
    RecordedItem { item, start: about.recorded_start, end: about.recorded_end }
}

fn fits(companion: &Description, film: &Description) -> bool {
    companion.is_companion()
        && !film.is_companion()
        && (&film.device, &film.unit) == (&companion.device, &companion.unit)
}

fn name_of(about: &Description, is_companion: bool) -> NameDigest {
    // The spellings of an unknown camera's number, as `field::strays` reads them, are one camera.
    let device = about.device.as_str().trim_start_matches("usb-").to_ascii_uppercase();
    NameDigest::new(sha256(&encode(&(device, stem(about), is_companion))))
}

fn stem(about: &Description) -> String {
    about.file_name.rsplit_once('.').map_or(about.file_name.as_str(), |(stem, _)| stem).to_ascii_lowercase()
}
