//! Each unit's stock of the equipment that its text asks for (R-000-4, R-001-6, R-003-1): registered devices beside
//! registered officers and the ratio. Which tier a unit belongs to, and whether it has enough, is for people to say.

use std::collections::BTreeMap;

use strongroom_profile::equipment::{DeviceType, Ratio};
use strongroom_types::{Role, UnitId, rows::Rows};

use crate::{
    base::{check::all_rows, step::Stop},
    field::device::{self, row::DeviceLocation},
    registers::{access::PRINCIPALS, equipment::DEVICES, unit::UNITS},
    rulebook::in_force::profile_of_unit,
};

/// One ratio, and what a unit has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EquipmentProvision {
    pub unit: UnitId,
    pub ratio: Ratio,
    /// Registered devices of these kinds that are not lost.
    pub devices: u64,
    /// People of the unit who record.
    pub officers: u64,
}

/// A line for each ratio of each unit that `asked` lets in.
pub fn count_equipment_by_unit(
    rows: &(impl Rows + ?Sized),
    asked: impl Fn(&UnitId) -> bool,
) -> Result<Vec<EquipmentProvision>, Stop> {
    let mut devices: BTreeMap<(UnitId, DeviceType), u64> = BTreeMap::new();
    for device in all_rows(&DEVICES, rows)?.into_iter().filter(|device| asked(&device.unit)) {
        if !matches!(device::read_custody_row(rows, &device.id)?.place, DeviceLocation::Lost(_)) {
            *devices.entry((device.unit, device.device_type)).or_default() += 1;
        }
    }
    let mut officers: BTreeMap<UnitId, u64> = BTreeMap::new();
    for person in all_rows(&PRINCIPALS, rows)? {
        let records = person.revoked_at.is_none() && person.roles.contains(&Role::Recorder);
        if records && let Some(unit) = person.unit {
            *officers.entry(unit).or_default() += 1;
        }
    }
    let mut told = Vec::new();
    for unit in all_rows(&UNITS, rows)?.into_iter().filter(|unit| unit.ended.is_none() && asked(&unit.id)) {
        for ratio in profile_of_unit(rows, &unit.id)?.equipment {
            let of_kinds = ratio.kinds.iter().filter_map(|kind| devices.get(&(unit.id.clone(), *kind)));
            let devices = of_kinds.sum();
            let officers = officers.get(&unit.id).copied().unwrap_or_default();
            told.push(EquipmentProvision { unit: unit.id.clone(), ratio, devices, officers });
        }
    }
    Ok(told)
}
