//! Whose footage it is: that of the unit which had the camera when the recording began, by the register.
//!
//! A recording whose time cannot be true counts from its arrival. A companion or a derived item is where its film is.
//! The sender's word counts only where the register has none, and for a case that is taken over.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
};

use strongroom_types::{
    DeviceId, ItemId, PrincipalId, UnitId, UnixMillis,
    media_facts::Source,
    rows::{RowError, Rows},
    takeover,
    time::DAY_MS,
};

use crate::{
    field::{
        activity,
        device::{DEVICE_ENTRIES, row::DeviceEvent, units::Camera},
        ties, unassigned, undated,
    },
    item::{Description, ITEMS, ItemRow, companion, derived, trace},
    registers::unit,
};

/// The finding of a recording whose camera has had several units, and whose time does not tell which.
pub(crate) const UNCERTAIN: &str = "UNIT_UNCERTAIN";

/// Judges stored items against one state, and reads each camera once.
#[derive(Default)]
pub struct OwningUnitFinder(RefCell<BTreeMap<DeviceId, Option<Camera>>>);

/// The unit of an original that arrives now. None where the register does not tell.
pub(crate) fn unit_of_new_original(
    rows: &dyn Rows,
    about: &Description,
    sender: &PrincipalId,
    now: UnixMillis,
) -> Result<Option<UnitId>, RowError> {
    let Some(camera) = Camera::read(rows, &about.device)? else { return Ok(None) };
    // A case takes only its own unit's items, whoever's cameras filmed it.
    if about.is_from_old_store() && about.labels.contains_key(takeover::CASE) {
        return Ok(None);
    }
    if about.is_companion() {
        for film in derived::film_named_by_companion(about)
            .into_iter()
            .chain(companion::find_namesake_films_or_companions(rows, about)?)
        {
            if let Some(film) = ITEMS.read(rows, &film)?.filter(|film| film.description.device == about.device) {
                return Ok(Some(film.description.unit));
            }
        }
    }
    // Most cameras have only ever had one unit, and finding the true time reads many dockings.
    let today = camera.unit_at(rows, now)?;
    if !about.is_from_old_store() && camera.past_and_present_units().all(|unit| *unit == today) {
        return Ok(Some(today));
    }
    // A log often has no time of its own, and its sender need not say that it is a companion.
    if let Some(film) = ties::find_last_film_of_new_original(rows, about, now)? {
        return Ok(Some(film.description.unit));
    }
    unit_at_time(
        rows,
        &camera,
        about,
        credible_start_time(rows, &camera, about, predict_corrected_start(rows, about, sender, now)?)?,
        now,
    )
}

/// Whether an original that arrives now gets the finding [`UNCERTAIN`].
pub(crate) fn is_unit_uncertain(
    rows: &dyn Rows,
    about: &Description,
    sender: &PrincipalId,
    now: UnixMillis,
) -> Result<bool, RowError> {
    let has_moved = Camera::read(rows, &about.device)?.is_some_and(|camera| camera.has_moved());
    if !has_moved || about.is_companion() || about.is_from_old_store() {
        return Ok(false);
    }
    let earliest = earliest_credible_time(rows, &about.device)?;
    Ok(about.facts.as_ref().is_some_and(|facts| facts.start_source == Source::Unknown)
        || predict_corrected_start(rows, about, sender, now)?.is_none_or(|at| at < earliest))
}

impl OwningUnitFinder {
    /// The unit that a stored item belongs to, if it is filed under another.
    pub fn find_right_unit_if_misfiled(
        &self,
        rows: &dyn Rows,
        id: ItemId,
        item: &ItemRow,
    ) -> Result<Option<UnitId>, RowError> {
        let about = &item.description;
        let mut units = Vec::new();
        let camera = self.camera_as_of_seal(rows, &about.device, item)?;
        if camera.is_none() && about.derived.is_none() {
            return Ok(None);
        }
        for whole in derived::films_or_original_of(rows, id, &trace::ItemForReports { item: item.clone(), gone: None })?
        {
            units.extend(ITEMS.read(rows, &whole)?.map(|whole| whole.description.unit));
        }
        if let Some(camera) = camera
            && units.is_empty()
        {
            let started = credible_start_time(
                rows,
                &camera,
                about,
                unassigned::corrected_start(item, &activity::item_times(rows, id)?),
            )?;
            units.extend(unit_at_time(rows, &camera, about, started, item.sealed_at)?);
        }
        for unit in &units {
            if unit::is_same_unit(rows, unit, &about.unit)? {
                return Ok(None);
            }
        }
        Ok(units.into_iter().next())
    }

    /// Whether the register gives an item no further unit, whatever its time. That is so for most.
    pub(crate) fn has_item_only_one_owning_unit(
        &self,
        rows: &(impl Rows + ?Sized),
        item: &ItemRow,
    ) -> Result<bool, RowError> {
        let about = &item.description;
        let camera = self.camera_as_of_seal(rows, &about.device, item)?;
        Ok(item.filed_before.is_empty()
            && camera.iter().flat_map(Camera::past_and_present_units).all(|unit| *unit == about.unit))
    }

    /// Every unit whose holds and minimum cover an item: those that it was filed under, and those that had its camera at
    /// any of the times that it has shown. So misfiled footage is safe before anybody has found it. A backdated move takes
    /// no unit away, because one custodian enters it.
    pub(crate) fn all_owning_units(
        &self,
        rows: &(impl Rows + ?Sized),
        item: &ItemRow,
        times: &[UnixMillis],
    ) -> Result<BTreeSet<UnitId>, RowError> {
        let mut units: BTreeSet<_> = item.past_and_present_units().cloned().collect();
        for device in item.filed_before.iter().chain([&item.description.device]) {
            let Some(camera) = self.camera_as_of_seal(rows, device, item)? else { continue };
            if item.findings.iter().any(|finding| finding == UNCERTAIN) {
                units.extend(camera.past_and_present_units().cloned());
            }
            for at in times {
                units.extend(camera.units_before_backdating(rows, item.sealed_at.min(*at))?);
                units.extend(unit_at_time(rows, &camera, &item.description, Some(*at), item.sealed_at)?);
                if camera.has_moved() && *at < earliest_credible_time(rows, device)? {
                    units.extend(unit_at_time(rows, &camera, &item.description, None, item.sealed_at)?);
                    units.extend(camera.units_before_backdating(rows, item.sealed_at)?);
                }
            }
        }
        Ok(units)
    }

    fn camera_as_of_seal(
        &self,
        rows: &(impl Rows + ?Sized),
        id: &DeviceId,
        item: &ItemRow,
    ) -> Result<Option<Camera>, RowError> {
        let mut known = self.0.borrow_mut();
        if !known.contains_key(id) {
            known.insert(id.clone(), Camera::read(rows, id)?);
        }
        Ok(known[id].clone().map(|camera| camera.rewind_to_seal(item.seq, item.sealed_at)))
    }
}

fn unit_at_time(
    rows: &(impl Rows + ?Sized),
    camera: &Camera,
    about: &Description,
    started: Option<UnixMillis>,
    came_at: UnixMillis,
) -> Result<Option<UnitId>, RowError> {
    // The register says nothing of a camera's life under another system.
    if about.is_from_old_store() && started < Some(device_registration_time(rows, &about.device)?) {
        return Ok(None);
    }
    camera.unit_at(rows, started.map_or(came_at, |at| at.min(came_at))).map(Some)
}

/// The start, unless it is the factory date of a camera that has moved. A person's correction is believed.
fn credible_start_time(
    rows: &dyn Rows,
    camera: &Camera,
    about: &Description,
    started: Option<UnixMillis>,
) -> Result<Option<UnixMillis>, RowError> {
    if !camera.has_moved() || about.facts.as_ref().is_some_and(|facts| facts.start_source == Source::Correction) {
        return Ok(started);
    }
    let earliest = earliest_credible_time(rows, &about.device)?;
    Ok(started.filter(|at| *at >= earliest))
}

/// A clock that falls back to its factory date shows a time before the camera was registered.
fn earliest_credible_time(rows: &(impl Rows + ?Sized), id: &DeviceId) -> Result<UnixMillis, RowError> {
    Ok(device_registration_time(rows, id)?.plus_ms(-DAY_MS))
}

/// What [`unassigned::corrected_start`] will say of it once it is sealed.
fn predict_corrected_start(
    rows: &dyn Rows,
    about: &Description,
    sender: &PrincipalId,
    now: UnixMillis,
) -> Result<Option<UnixMillis>, RowError> {
    let at = activity::clock_offset_and_officer_at_seal(rows, about)?.corrected_time(about.recorded_start);
    Ok((unassigned::is_start_plausible(at, now)
        && undated::detect_impossible_time(rows, about, sender, now)?.is_none())
    .then_some(at))
}

/// Early clusters registered devices without an entry.
pub(super) fn device_registration_time(rows: &(impl Rows + ?Sized), id: &DeviceId) -> Result<UnixMillis, RowError> {
    let first = DEVICE_ENTRIES.read(rows, &(id.clone(), 0))?;
    Ok(first.filter(|entry| entry.what == DeviceEvent::Registered).map_or(UnixMillis(0), |entry| entry.at))
}
