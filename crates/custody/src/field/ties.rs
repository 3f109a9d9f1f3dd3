//! Ties companions to their films. The cluster decides that, and a sender can only add a tie.
//!
//! A companion belongs to every film of the same camera, name and day, by all that either has ever been called. The ties
//! are an index: [`crate::indexes`] files an item again whenever it changes, so what is learnt later counts as if it had
//! been known at the seal. No tie is ever taken back: that protects too much, and never too little.

mod aliases;

use std::collections::BTreeSet;

use strongroom_types::{
    DeviceId, ItemId,
    rows::{RowError, Rows},
};

use crate::{
    base::{clock, scan},
    field::ties::aliases::Aliases,
    item::{
        DEVICE_TIME_MIN, Description, ITEMS, ItemRow, bytes,
        companion::{self, Kind, common_stem, is_beside},
        derived::{self, SIBLINGS},
        ending::{self, Ending},
        index::ITEMS_BY_DEVICE,
        recording::{Recording, SAME_PARTS_MAX},
        trace,
    },
    registers::decision::Decision,
};

/// Files a stored item under all its aliases, and ties it to its namesakes. True if that made a new tie.
pub(crate) fn file(rows: &mut dyn Rows, id: ItemId, item: &ItemRow) -> Result<bool, RowError> {
    if item.description.derived.is_some() {
        return Ok(false);
    }
    let aliases = Aliases::of_stored(rows, id, item)?;
    tie(rows, &aliases)
}

/// Adds what a sender says, at the seal or when the same bytes come again: that the item is a companion, and of which film.
pub(crate) fn hear(rows: &mut dyn Rows, (id, item): (ItemId, &ItemRow), said: &Description) -> Result<(), RowError> {
    if item.description.derived.is_some() {
        return Ok(());
    }
    let mut aliases = Aliases::of_stored(rows, id, item)?;
    aliases.came_again_at = Some(clock::read(rows)?.wall).filter(|now| *now > item.sealed_at);
    // The ties of an item that looks like a film in every way are not looked for, so a second sender cannot give it any.
    let may_be_companion = ending::may_be_companion(item);
    aliases.is_called_companion |= said.is_companion() && may_be_companion;
    if let Some(film) = derived::recording_of(said).filter(|film| *film != id && may_be_companion)
        && let Some(named) = trace::read(rows, film)?.map(|it| it.item)
        && !named.description.is_companion()
        && is_within_reach(&aliases, said, &named)
        // A camera can write the same short log beside every film.
        && wholes(rows, id)?.len() < SAME_PARTS_MAX
    {
        derived::tie(rows, film, id);
    }
    tie(rows, &aliases).map(drop)
}

/// Files an item that is gone, also under a `camera` that its number has been registered for since. Its restrictions and
/// holds still reach its namesakes.
pub(crate) fn file_gone(decision: &mut Decision<'_>, id: ItemId, camera: Option<&DeviceId>) -> Result<(), RowError> {
    let Some(mut aliases) = Aliases::of_gone(decision, id)? else { return Ok(()) };
    camera.map_or(Ok(()), |camera| aliases.add_camera(&*decision.rows, camera))?;
    if bytes::lacks_ties(&*decision.rows)? {
        file_namesakes(decision.rows, &aliases)?;
    }
    tie(decision.rows, &aliases).map(drop)
}

/// An item's recording, tied now although an upgrade has not reached it. None if that adds nothing to the `known` one.
///
/// It reads the whole list of each camera, so it is only for the few recordings with a restriction or a class.
pub(crate) fn grow(rows: &mut dyn Rows, id: ItemId, known: &Recording) -> Result<Option<Recording>, RowError> {
    let grown = companion::earlier::tie_ahead(rows, id, known)?;
    if grown.is_some() || !bytes::lacks_ties(rows)? {
        return Ok(grown);
    }
    for member in known.stored() {
        if let Some(item) = ITEMS.read(rows, &member)?.filter(|item| item.description.derived.is_none()) {
            let aliases = Aliases::of_stored(rows, member, &item)?;
            tie(rows, &aliases)?;
            file_namesakes(rows, &aliases)?;
        }
    }
    Ok(Some(Recording::of(rows, id)?).filter(|now| now.members().ne(known.members())))
}

/// Has the recordings of these items [`grow`] until they are whole.
pub(crate) fn complete(decision: &mut Decision<'_>, items: &[ItemId]) -> Result<(), RowError> {
    for id in items.iter().filter(|_| decision.rules.protects_recordings()) {
        let mut recording = Recording::of(&*decision.rows, *id)?;
        while let Some(grown) = grow(decision.rows, *id, &recording)? {
            recording = grown;
        }
    }
    Ok(())
}

fn tie(rows: &mut dyn Rows, own: &Aliases) -> Result<bool, RowError> {
    let mut is_new = false;
    for name in &own.names {
        if own.may_be(Kind::Film, name) {
            shelve(rows, own, name, Kind::Film);
            for companion in namesakes(rows, (own, name), Kind::Film, Kind::Companion)? {
                is_new |= join(rows, own.item, companion)?;
            }
        }
        if own.may_be(Kind::Companion, name) {
            shelve(rows, own, name, Kind::Companion);
            for film in namesakes(rows, (own, name), Kind::Companion, Kind::Film)? {
                is_new |= join(rows, film, own.item)?;
            }
            for other in namesakes(rows, (own, name), Kind::Companion, Kind::Companion)? {
                is_new |= join_siblings(rows, own.item, other)?;
            }
        }
    }
    Ok(is_new)
}

fn shelve(rows: &mut dyn Rows, own: &Aliases, name: &str, kind: Kind) {
    for shelf in own.shelves(name, kind) {
        own.times(kind).into_iter().for_each(|file| shelf.put(rows, file));
    }
}

/// The items of the `wanted` kind that fit this one, if that is taken for a `kind`.
fn namesakes(
    rows: &dyn Rows,
    (own, name): (&Aliases, &str),
    kind: Kind,
    wanted: Kind,
) -> Result<Vec<ItemId>, RowError> {
    let mut near = BTreeSet::new();
    for shelf in own.shelves(name, wanted) {
        for time in own.times(kind) {
            let fits = |other: &_| match kind {
                Kind::Film => is_beside(other, &time),
                Kind::Companion => is_beside(&time, other) || (wanted == Kind::Companion && is_beside(other, &time)),
            };
            let fitting: Vec<_> = shelf.near(rows, time.start)?.into_iter().filter(fits).collect();
            // A clock that was never set shows the same day for years. Then only the uploads tell what belongs together.
            if time.start >= DEVICE_TIME_MIN || fitting.len() <= SAME_PARTS_MAX {
                near.extend(fitting.iter().map(|other| other.item));
            }
        }
    }
    near.remove(&own.item);
    // Two previews of one name may be a cut and a whole copy.
    if [kind, wanted] == [Kind::Companion; 2] && Ending::of(name) == Ending::Companion {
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
            let is_no_film = Ending::of(&about.file_name) == Ending::Companion && item.statements.is_empty();
            is_reused || (wanted == Kind::Film && is_no_film)
        });
        found.extend((!is_no_namesake).then_some(other));
    }
    Ok(found)
}

fn join(rows: &mut dyn Rows, film: ItemId, companion: ItemId) -> Result<bool, RowError> {
    let is_new = !derived::is_tied(rows, film, companion)?;
    if is_new {
        derived::tie(rows, film, companion);
    }
    Ok(is_new)
}

/// A film of both would join them, but it may never arrive, and a sender may have named another.
fn join_siblings(rows: &mut dyn Rows, one: ItemId, other: ItemId) -> Result<bool, RowError> {
    let lacks_common_film = wholes(rows, one)?.is_disjoint(&wholes(rows, other)?);
    let is_new = lacks_common_film && SIBLINGS.read(rows, (one, other))?.is_none();
    if is_new {
        SIBLINGS.write(rows, (one, other), &other);
        SIBLINGS.write(rows, (other, one), &one);
    }
    Ok(is_new)
}

fn wholes(rows: &dyn Rows, id: ItemId) -> Result<BTreeSet<ItemId>, RowError> {
    let Some(counted) = trace::read(rows, id)? else { return Ok(BTreeSet::new()) };
    Ok(derived::wholes(rows, id, &counted)?.into_iter().collect())
}

/// A restriction on a companion closes its film, so no sender may name a film of another camera and unit.
fn is_within_reach(own: &Aliases, said: &Description, film: &ItemRow) -> bool {
    let mut cameras = film.filed_before.iter().chain([&film.description.device]);
    film.units().any(|unit| *unit == said.unit)
        || cameras.any(|camera| !camera.is_desk() && own.cameras.contains(camera))
}

/// Files what the same cameras recorded under the same names at about the same times.
fn file_namesakes(rows: &mut dyn Rows, own: &Aliases) -> Result<(), RowError> {
    let stems: BTreeSet<_> = own.names.iter().map(|name| common_stem(name)).collect();
    let periods: Vec<_> = own.times(Kind::Film).iter().map(|time| companion::around(time.start)).collect();
    for camera in own.cameras.iter().flat_map(companion::spellings).collect::<BTreeSet<_>>() {
        let of_camera = match camera.is_desk() {
            true => scan::values(&ITEMS_BY_DEVICE, rows, &(&camera, &own.unit))?,
            false => scan::values(&ITEMS_BY_DEVICE, rows, &camera)?,
        };
        for near in of_camera {
            if periods.iter().any(|[first, last]| (*first..*last).contains(&near.start))
                && let Some(item) = ITEMS.read(rows, &near.item)?
                && stems.contains(&common_stem(&item.description.file_name))
            {
                file(rows, near.item, &item)?;
            }
        }
    }
    Ok(())
}
