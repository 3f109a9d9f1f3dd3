//! Looks up a recording's time in the device's register: a recording: who had the device, and how far its clock was
//! off.

use strongroom_types::{
    DeviceId, PrincipalId, RecordSeq, UnixMillis,
    rows::{RowError, Rows},
};

use crate::{
    field::device::{
        self, DEVICE_ENTRIES, SEALINGS,
        row::{ClockOffset, DeviceEntry, DeviceEvent, DeviceLocation, Docking, Way},
    },
    item::DEVICE_TIME_MIN,
};

/// Entries that are looked through. What lies further back is unknown.
const ENTRIES_BACK_MAX: u64 = 1000;
/// Dockings that are this much older than a recording are not looked at.
const AHEAD_MS_MAX: i64 = 24 * 3600 * 1000;
/// Offsets that differ by less give the same time.
const AGREEMENT_MS: u64 = 60_000;

/// The offset of the docking that brought a recording: the first after its start, by that docking's own offset. None where
/// that docking measured nothing, where there was none, or where two fit that disagree. Clocks are set at dockings, so the
/// offset of another one says nothing.
pub(crate) fn clock_offset_for_recording(
    rows: &(impl Rows + ?Sized),
    id: &DeviceId,
    start: UnixMillis,
) -> Result<Option<ClockOffset>, RowError> {
    let count = device::read_custody_row(rows, id)?.entries;
    let mut dockings = Vec::new();
    for number in (count.saturating_sub(ENTRIES_BACK_MAX)..count).rev() {
        let entry = read_entry(rows, id, number)?;
        let (Some(at), DeviceEvent::Docked(docking)) = (entry.docked_at(), entry.what) else { continue };
        let is_too_old = entry.at.plus_ms(AHEAD_MS_MAX) < start.plus_ms(-docking.offset_ms.unwrap_or(0).max(0));
        dockings.push((at, number, docking));
        if is_too_old {
            break;
        }
    }
    dockings.sort_by_key(|(at, ..)| std::cmp::Reverse(*at));
    // The later docking, with when the recording started by its offset, and the dockings that fit.
    let mut later = None;
    let mut fitting = Vec::new();
    for (at, number, Docking { offset_ms, against, .. }) in dockings {
        fitting.extend(later.take().filter(|(_, started)| *started > at).map(|(clock, _)| clock));
        let started = start.plus_ms(offset_ms.unwrap_or(0).saturating_neg());
        if at.plus_ms(AHEAD_MS_MAX) < start.min(started) {
            break;
        }
        let clock = offset_ms.map(|offset_ms| ClockOffset { offset_ms, measured_at: at, against, entry: number });
        later = (DEVICE_TIME_MIN..=at).contains(&started).then_some((clock, started));
    }
    if count <= ENTRIES_BACK_MAX {
        fitting.extend(later.map(|(clock, _)| clock));
    }
    let offset_ms = |clock: &Option<ClockOffset>| clock.as_ref().map(|clock| clock.offset_ms);
    let oldest = fitting.pop().flatten();
    let agrees = |other: &Option<ClockOffset>| {
        offset_ms(other).zip(offset_ms(&oldest)).is_some_and(|(one, other)| one.abs_diff(other) <= AGREEMENT_MS)
    };
    let is_certain = fitting.iter().all(agrees);
    Ok(if is_certain { oldest } else { None })
}

/// Whether the device has been docked again or has moved since a time.
pub(crate) fn has_docked_or_moved_since(
    rows: &(impl Rows + ?Sized),
    id: &DeviceId,
    at: UnixMillis,
) -> Result<bool, RowError> {
    let (count, first) = entry_count_and_first_after(rows, id, at)?;
    for number in first..count.min(first + ENTRIES_BACK_MAX) {
        let entry = read_entry(rows, id, number)?;
        let has_moved = entry.moved_to.is_some() && entry.what != DeviceEvent::Registered;
        if has_moved || entry.docked_at().is_some_and(|docked| docked > at) {
            return Ok(true);
        }
    }
    Ok(count - first > ENTRIES_BACK_MAX)
}

/// Whether the device was docked within a period. A station that was cut off enters its dockings late, so the entries after
/// the period count too.
pub(crate) fn was_docked_within(
    rows: &(impl Rows + ?Sized),
    id: &DeviceId,
    period: &std::ops::RangeInclusive<UnixMillis>,
) -> Result<bool, RowError> {
    const ENTRIES_MAX: u64 = 32;
    let (count, first) = entry_count_and_first_after(rows, id, period.start().plus_ms(-1))?;
    for number in first..count.min(first + ENTRIES_MAX) {
        if read_entry(rows, id, number)?.docked_at().is_some_and(|at| period.contains(&at)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// When the device was docked last, or issued if that was later. None where the register does not tell.
pub(crate) fn last_docked_or_issued_at(
    rows: &(impl Rows + ?Sized),
    id: &DeviceId,
) -> Result<Option<UnixMillis>, RowError> {
    let count = device::read_custody_row(rows, id)?.entries;
    let mut newest = None;
    for number in (count.saturating_sub(ENTRIES_BACK_MAX)..count).rev() {
        let entry = read_entry(rows, id, number)?;
        if newest >= Some(entry.at) {
            break;
        }
        newest = newest.max(entry.docked_at()).max((entry.what == DeviceEvent::Taken(Way::Issue)).then_some(entry.at));
    }
    Ok(newest)
}

/// Whether its latest entries have a docking.
pub(crate) fn has_recent_docking_entry(rows: &(impl Rows + ?Sized), id: &DeviceId) -> Result<bool, RowError> {
    let count = device::read_custody_row(rows, id)?.entries;
    for number in (count.saturating_sub(ENTRIES_BACK_MAX)..count).rev() {
        if read_entry(rows, id, number)?.docked_at().is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The person who had the device at a time.
pub(crate) fn holder_at(
    rows: &(impl Rows + ?Sized),
    id: &DeviceId,
    at: UnixMillis,
) -> Result<Option<PrincipalId>, RowError> {
    let (_, after) = entry_count_and_first_after(rows, id, at)?;
    Ok(match last_move_before_entry(rows, id, after)?.and_then(|entry| entry.moved_to) {
        Some(DeviceLocation::Person(holder)) => Some(holder),
        Some(
            DeviceLocation::Store | DeviceLocation::Repair(_) | DeviceLocation::Lost(_) | DeviceLocation::Sealed(..),
        )
        | None => None,
    })
}

/// Those to whom the device was on its way at some time of a period: it was offered and not yet accepted, or it moved.
/// None among them stands for its store, or any other place.
pub(crate) fn pending_receivers_during(
    rows: &(impl Rows + ?Sized),
    id: &DeviceId,
    start: UnixMillis,
    end: UnixMillis,
) -> Result<Vec<Option<PrincipalId>>, RowError> {
    let mut receivers = Vec::new();
    let (_, after) = entry_count_and_first_after(rows, id, end)?;
    for number in (after.saturating_sub(ENTRIES_BACK_MAX)..after).rev() {
        let entry = read_entry(rows, id, number)?;
        let is_before = entry.at <= start;
        match (entry.what, entry.moved_to) {
            (DeviceEvent::Offered(offer, ..), _) => receivers.push(offer.to),
            (_, Some(_)) if !is_before => receivers.push(None),
            (DeviceEvent::Declined(_), _) | (_, Some(_)) => {}
            (_, None) => continue,
        }
        if is_before {
            break;
        }
    }
    Ok(receivers)
}

/// The number of entries, and that of the first one after a time. They are in the order of time.
pub(crate) fn entry_count_and_first_after(
    rows: &(impl Rows + ?Sized),
    id: &DeviceId,
    at: UnixMillis,
) -> Result<(u64, u64), RowError> {
    let count = device::read_custody_row(rows, id)?.entries;
    let mut low = 0;
    let mut high = count;
    while low < high {
        let middle = low + (high - low) / 2;
        if read_entry(rows, id, middle)?.at <= at { low = middle + 1 } else { high = middle }
    }
    Ok((count, low))
}

/// The last entry before this one that moved the device.
pub(crate) fn last_move_before_entry(
    rows: &(impl Rows + ?Sized),
    id: &DeviceId,
    number: u64,
) -> Result<Option<DeviceEntry>, RowError> {
    let mut before = (number.saturating_sub(ENTRIES_BACK_MAX)..number).rev().map(|number| read_entry(rows, id, number));
    before.find(|entry| entry.as_ref().is_ok_and(|entry| entry.moved_to.is_some()) || entry.is_err()).transpose()
}

pub(crate) fn read_entry(rows: &(impl Rows + ?Sized), id: &DeviceId, number: u64) -> Result<DeviceEntry, RowError> {
    let missing = || RowError::Corrupt { table: DEVICE_ENTRIES.name, detail: format!("{id} lacks {number}") };
    DEVICE_ENTRIES.read(rows, &(id.clone(), number))?.ok_or_else(missing)
}

/// The record of the seal that a camera was under just before this record. A sealed camera that is lost stays sealed.
pub(crate) fn seal_in_force_before_record(
    rows: &(impl Rows + ?Sized),
    camera: &DeviceId,
    seq: RecordSeq,
) -> Result<Option<RecordSeq>, RowError> {
    let custody = device::read_custody_row(rows, camera)?;
    let is_free = !matches!(custody.place, DeviceLocation::Sealed(..) | DeviceLocation::Lost(_));
    if is_free && SEALINGS.read(rows, camera)?.is_none() {
        return Ok(None);
    }
    for number in (0..custody.entries).rev() {
        let entry = read_entry(rows, camera, number)?;
        if entry.seq >= seq {
            continue;
        }
        match entry.moved_to {
            Some(DeviceLocation::Sealed(..)) => return Ok(Some(entry.seq)),
            Some(DeviceLocation::Store | DeviceLocation::Person(_) | DeviceLocation::Repair(_)) => return Ok(None),
            // Nothing has happened since, so it is where it is now.
            None if is_free && number + 1 == custody.entries => return Ok(None),
            Some(DeviceLocation::Lost(_)) | None => {}
        }
    }
    Ok(None)
}

/// Whether a camera is sealed now, also if it has been reported lost since.
pub fn is_under_seal(rows: &(impl Rows + ?Sized), camera: &DeviceId, place: &DeviceLocation) -> Result<bool, RowError> {
    match place {
        DeviceLocation::Sealed(..) => Ok(true),
        DeviceLocation::Lost(_) => Ok(seal_in_force_before_record(rows, camera, RecordSeq(u64::MAX))?.is_some()),
        DeviceLocation::Store | DeviceLocation::Person(_) | DeviceLocation::Repair(_) => Ok(false),
    }
}
