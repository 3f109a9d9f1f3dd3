//! Recordings whose time cannot be true, as after a camera's clock has fallen back to its factory date.
//!
//! Such a recording is neither late nor on time. It is listed under the day on which it came, and offered to the camera's holder.

use strongroom_types::{
    PrincipalId, UnixMillis,
    media_facts::Finding,
    rows::{RowError, Rows},
};

use crate::{
    field::{
        activity,
        device::{
            self, history,
            row::{DeviceEvent, DeviceLocation},
        },
    },
    item::{DEVICE_TIME_MIN, Description},
};

/// Clocks that nobody has measured are off by less.
const TOLERANCE_MS: i64 = 24 * 3600 * 1000;
/// Entries of the register that are looked through.
const ENTRIES_BACK_MAX: u64 = 64;

/// A recording without a date.
pub(crate) struct Undated {
    /// Who has had the camera since it was last read whole, if one person has.
    pub(crate) user: Option<PrincipalId>,
}

/// Judges what a station brings from a camera that it has docked. A recording cannot be older than a docking that left nothing
/// on the card untaken.
pub(crate) fn detect_impossible_time(
    rows: &dyn Rows,
    about: &Description,
    sender: &PrincipalId,
    now: UnixMillis,
) -> Result<Option<Undated>, RowError> {
    let is_from_elsewhere = about
        .sender_reported_findings()
        .any(|found| [Finding::ViaFolder, Finding::FoundDeleted, Finding::TakenOver].contains(&found));
    if about.is_companion() || about.is_paper_document() || is_from_elsewhere {
        return Ok(None);
    }
    let camera = device::read_custody_row(rows, &about.device)?;
    let mut is_docked_here = false;
    let mut finished = Vec::new();
    let mut read_whole_at = None;
    let mut holders = Vec::new();
    for number in (camera.entries.saturating_sub(ENTRIES_BACK_MAX)..camera.entries).rev() {
        let entry = history::read_entry(rows, &about.device, number)?;
        match &entry.what {
            DeviceEvent::DockingFinished(docking, 0, _) => finished.push(docking.clone()),
            DeviceEvent::Docked(docking) if docking.at_station.as_ref().is_some_and(|at| finished.contains(&at.id)) => {
                if is_docked_here {
                    read_whole_at = entry.docked_at();
                    break;
                }
            }
            DeviceEvent::Docked(docking) => {
                is_docked_here |= docking.at_station.is_some() && entry.by.as_ref() == Some(sender)
            }
            _ => {
                if let Some(DeviceLocation::Person(holder)) = &entry.moved_to {
                    holders.push(holder.clone());
                }
            }
        }
    }
    if !is_docked_here {
        return Ok(None);
    }
    let times = activity::clock_offset_and_officer_at_seal(rows, about)?;
    let earliest = read_whole_at.map_or(DEVICE_TIME_MIN, |at| at.plus_ms(-TOLERANCE_MS));
    let is_possible = times.corrected_time(about.recorded_end.max(about.recorded_start)) >= earliest
        && (DEVICE_TIME_MIN..=now.plus_ms(TOLERANCE_MS)).contains(&times.corrected_time(about.recorded_start));
    holders.extend(read_whole_at.map(|at| history::holder_at(rows, &about.device, at)).transpose()?.flatten());
    let user = match camera.place {
        DeviceLocation::Person(holder) if holders.iter().all(|other| *other == holder) || read_whole_at.is_none() => {
            Some(holder)
        }
        DeviceLocation::Person(_)
        | DeviceLocation::Store
        | DeviceLocation::Repair(_)
        | DeviceLocation::Lost(_)
        | DeviceLocation::Sealed(..) => None,
    };
    Ok((!is_possible).then_some(Undated { user }))
}
