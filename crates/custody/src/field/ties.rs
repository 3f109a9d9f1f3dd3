//! Ties companions to their films. The cluster decides that, and a sender can only add a tie.
//!
//! A companion belongs to every film of the same camera, name and day, by all that either has ever been called. The ties
//! are an index: [`crate::indexes`] files an item again whenever it changes, so what is learnt later counts as if it had
//! been known at the seal. No tie is ever taken back: that protects too much, and never too little.

mod aliases;

use std::collections::BTreeSet;

use strongroom_types::{
    DeviceId, ItemId, UnixMillis,
    rows::{RowError, Rows},
};

use crate::{
    base::{clock, scan},
    field::ties::aliases::Aliases,
    item::{
        DEVICE_TIME_MIN, Description, ITEMS, ItemRow, bytes,
        companion::{self, Kind, common_stem, is_time_near_film},
        derived::{self, SIBLINGS},
        ending::{self, Ending},
        index::ITEMS_BY_DEVICE,
        recording::{Recording, SAME_PARTS_MAX},
        trace,
    },
    registers::decision::Decision,
};

/// Files a stored item under all its aliases, and ties it to its namesakes. True if that made a new tie.
pub(crate) fn index_and_link_item(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) -> Result<bool, RowError> {
    if item.description.derived.is_some() {
        return Ok(false);
    }
    let aliases = Aliases::from_stored_item(rows, id, item)?;
    link_to_same_named_items(rows, &aliases)
}

/// The films, stored or gone, that an original which arrives now will be tied to as a companion.
pub(crate) fn find_films_of_new_original(
    rows: &dyn Rows,
    about: &Description,
    now: UnixMillis,
) -> Result<Vec<ItemId>, RowError> {
    let aliases = Aliases::from_new_original(rows, about, now)?;
    if about.derived.is_some() || !aliases.may_be_of_kind(Kind::Companion, &about.file_name) {
        return Ok(Vec::new());
    }
    find_same_named_items(rows, (&aliases, &about.file_name), Kind::Companion, Kind::Film)
}

/// The last of those films that came and is stored, because a camera uses its names again.
pub(crate) fn find_last_film_of_new_original(
    rows: &dyn Rows,
    about: &Description,
    now: UnixMillis,
) -> Result<Option<ItemRow>, RowError> {
    let mut films = Vec::new();
    for film in find_films_of_new_original(rows, about, now)? {
        films.extend(ITEMS.read(rows, &film)?);
    }
    Ok(films.into_iter().max_by_key(|film| film.seq))
}

/// Adds what a sender says, at the seal or when the same bytes come again: that the item is a companion, and of which film.
pub(crate) fn link_companion_as_sender_says(
    rows: &mut dyn Rows,
    (id, item): (ItemId, &ItemRow),
    said: &Description,
) -> Result<(), RowError> {
    if item.description.derived.is_some() {
        return Ok(());
    }
    let mut aliases = Aliases::from_stored_item(rows, id, item)?;
    aliases.came_again_at = Some(clock::read(rows)?.wall).filter(|now| *now > item.sealed_at);
    // The ties of an item that looks like a film in every way are not looked for, so a second sender cannot give it any.
    let may_be_companion = ending::may_be_companion(item);
    aliases.is_called_companion |= said.is_companion() && may_be_companion;
    if let Some(film) = derived::film_named_by_companion(said).filter(|film| *film != id && may_be_companion)
        && let Some(named) = trace::read_item_or_trace(rows, film)?.map(|it| it.item)
        && !named.description.is_companion()
        && may_sender_name_film(&aliases, said, &named)
        // A camera can write the same short log beside every film.
        && films_and_originals_of(rows, id)?.len() < SAME_PARTS_MAX
    {
        derived::tie_part_to_whole(rows, film, id);
    }
    link_to_same_named_items(rows, &aliases).map(drop)
}

/// Files an item that is gone, also under a `camera` that its number has been registered for since. Its restrictions and
/// holds still reach its namesakes.
pub(crate) fn index_and_link_gone_item(
    decision: &mut Decision<'_>,
    id: ItemId,
    camera: Option<&DeviceId>,
) -> Result<(), RowError> {
    let Some(mut aliases) = Aliases::from_gone_item(decision, id)? else { return Ok(()) };
    camera.map_or(Ok(()), |camera| aliases.add_camera(&*decision.rows, camera))?;
    if bytes::is_tie_backfill_pending(&*decision.rows)? {
        index_and_link_same_named_items(decision.rows, &aliases)?;
    }
    link_to_same_named_items(decision.rows, &aliases).map(drop)
}

/// An item's recording, tied now although an upgrade has not reached it. None if that adds nothing to the `known` one.
///
/// It reads the whole list of each camera, so it is only for the few recordings with a restriction or a class.
pub(crate) fn link_more_recording_members(
    rows: &mut dyn Rows,
    id: ItemId,
    known: &Recording,
) -> Result<Option<Recording>, RowError> {
    let grown = companion::earlier::tie_ahead_of_backfill(rows, id, known)?;
    if grown.is_some() || !bytes::is_tie_backfill_pending(rows)? {
        return Ok(grown);
    }
    for member in known.stored_members() {
        if let Some(item) = ITEMS.read(rows, &member)?.filter(|item| item.description.derived.is_none()) {
            let aliases = Aliases::from_stored_item(rows, member, &item)?;
            link_to_same_named_items(rows, &aliases)?;
            index_and_link_same_named_items(rows, &aliases)?;
        }
    }
    Ok(Some(Recording::load(rows, id)?).filter(|now| now.members().ne(known.members())))
}

/// Has the recordings of these items [`link_more_recording_members`] until they are whole.
pub(crate) fn link_all_recording_members(decision: &mut Decision<'_>, items: &[ItemId]) -> Result<(), RowError> {
    for id in items {
        let mut recording = Recording::load(&*decision.rows, *id)?;
        while let Some(grown) = link_more_recording_members(decision.rows, *id, &recording)? {
            recording = grown;
        }
    }
    Ok(())
}

fn link_to_same_named_items(rows: &mut dyn Rows, own: &Aliases) -> Result<bool, RowError> {
    let mut is_new = false;
    for name in &own.names {
        if own.may_be_of_kind(Kind::Film, name) {
            index_alias(rows, own, name, Kind::Film);
            for companion in find_same_named_items(rows, (own, name), Kind::Film, Kind::Companion)? {
                is_new |= link_companion_to_film(rows, own.item, companion)?;
            }
        }
        if own.may_be_of_kind(Kind::Companion, name) {
            index_alias(rows, own, name, Kind::Companion);
            for film in find_same_named_items(rows, (own, name), Kind::Companion, Kind::Film)? {
                is_new |= link_companion_to_film(rows, film, own.item)?;
            }
            for other in find_same_named_items(rows, (own, name), Kind::Companion, Kind::Companion)? {
                is_new |= link_sibling_companions(rows, own.item, other)?;
            }
        }
    }
    Ok(is_new)
}

fn index_alias(rows: &mut dyn Rows, own: &Aliases, name: &str, kind: Kind) {
    for shelf in own.index_buckets_for_name(name, kind) {
        own.spans_to_match(kind).into_iter().for_each(|file| shelf.insert_item(rows, file));
    }
}

/// The items of the `wanted` kind that fit this one, if that is taken for a `kind`.
fn find_same_named_items(
    rows: &dyn Rows,
    (own, name): (&Aliases, &str),
    kind: Kind,
    wanted: Kind,
) -> Result<Vec<ItemId>, RowError> {
    let mut near = BTreeSet::new();
    for shelf in own.index_buckets_for_name(name, wanted) {
        for time in own.spans_to_match(kind) {
            let fits = |other: &_| match kind {
                Kind::Film => is_time_near_film(other, &time),
                Kind::Companion => {
                    is_time_near_film(&time, other) || (wanted == Kind::Companion && is_time_near_film(other, &time))
                }
            };
            let fitting: Vec<_> = shelf.entries_near_start(rows, time.start)?.into_iter().filter(fits).collect();
            // A clock that was never set shows the same day for years. Then only the uploads tell what belongs together.
            if time.start >= DEVICE_TIME_MIN || fitting.len() <= SAME_PARTS_MAX {
                near.extend(fitting.iter().map(|other| other.item));
            }
        }
    }
    near.remove(&own.item);
    // Two previews of one name may be a cut and a whole copy.
    if [kind, wanted] == [Kind::Companion; 2] && Ending::from_file_name(name) == Ending::Companion {
        return Ok(near.into_iter().collect());
    }
    let mut found = Vec::new();
    for other in near {
        let is_no_namesake = ITEMS.read(rows, &other)?.is_some_and(|item| {
            let about = &item.description;
            // One card cannot have both, so the camera has used the name again.
            let is_reused =
                about.file_name.eq_ignore_ascii_case(name) && about.is_companion() == own.is_called_companion;
            // Rules version 6 shelved as a film whatever its sender did not call a companion.
            let is_no_film =
                Ending::from_file_name(&about.file_name) == Ending::Companion && item.statements.is_empty();
            is_reused || (wanted == Kind::Film && is_no_film)
        });
        found.extend((!is_no_namesake).then_some(other));
    }
    Ok(found)
}

fn link_companion_to_film(rows: &mut dyn Rows, film: ItemId, companion: ItemId) -> Result<bool, RowError> {
    let is_new = !derived::is_part_tied_to_whole(rows, film, companion)?;
    if is_new {
        derived::tie_part_to_whole(rows, film, companion);
    }
    Ok(is_new)
}

/// A film of both would join them, but it may never arrive, and a sender may have named another.
fn link_sibling_companions(rows: &mut dyn Rows, one: ItemId, other: ItemId) -> Result<bool, RowError> {
    let lacks_common_film = films_and_originals_of(rows, one)?.is_disjoint(&films_and_originals_of(rows, other)?);
    let is_new = lacks_common_film && SIBLINGS.read(rows, (one, other))?.is_none();
    if is_new {
        SIBLINGS.write(rows, (one, other), &other);
        SIBLINGS.write(rows, (other, one), &one);
    }
    Ok(is_new)
}

pub(crate) fn films_and_originals_of(rows: &dyn Rows, id: ItemId) -> Result<BTreeSet<ItemId>, RowError> {
    let Some(counted) = trace::read_item_or_trace(rows, id)? else { return Ok(BTreeSet::new()) };
    Ok(derived::films_or_original_of(rows, id, &counted)?.into_iter().collect())
}

/// A restriction on a companion closes its film, so no sender may name a film of another camera and unit.
fn may_sender_name_film(own: &Aliases, said: &Description, film: &ItemRow) -> bool {
    let mut cameras = film.filed_before.iter().chain([&film.description.device]);
    film.past_and_present_units().any(|unit| *unit == said.unit)
        || cameras.any(|camera| !camera.is_desk() && own.cameras.contains(camera))
}

/// Files what the same cameras recorded under the same names at about the same times.
fn index_and_link_same_named_items(rows: &mut dyn Rows, own: &Aliases) -> Result<(), RowError> {
    let stems: BTreeSet<_> = own.names.iter().map(|name| common_stem(name)).collect();
    let periods: Vec<_> =
        own.spans_to_match(Kind::Film).iter().map(|time| companion::namesake_start_range(time.start)).collect();
    for camera in own.cameras.iter().flat_map(companion::camera_spellings).collect::<BTreeSet<_>>() {
        let of_camera = match camera.is_desk() {
            true => scan::values_under_prefix(&ITEMS_BY_DEVICE, rows, &(&camera, &own.unit))?,
            false => scan::values_under_prefix(&ITEMS_BY_DEVICE, rows, &camera)?,
        };
        for near in of_camera {
            if periods.iter().any(|[first, last]| (*first..*last).contains(&near.start))
                && let Some(item) = ITEMS.read(rows, &near.item)?
                && stems.contains(&common_stem(&item.description.file_name))
            {
                index_and_link_item(rows, near.item, &item)?;
            }
        }
    }
    Ok(())
}
