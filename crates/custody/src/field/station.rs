//! Ingest stations 采集站: the newest report of each, and the concerns that follow from it.
//!
//! A report replaces one row and leaves no record, because it is no act and comes every five minutes. Concerns are judged
//! when somebody asks, so silence needs no timer.

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
pub use strongroom_types::states::Concern;
use strongroom_types::{
    DeviceId, Joint, Message, PrincipalId, Refusal, UnitId, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
    station::{CLOCK_OFFSET_MS_MAX, ROOM_HOURS_MIN, TROUBLES_MAX, Trouble},
    time::HOUR_MS,
};

use crate::{
    base::{check::all_rows, step::Stop},
    field::device::{self, history, row::DeviceLocation},
    registers::{
        access::{PRINCIPALS, require_within_unit},
        decision::Decision,
        equipment::DeviceRow,
        unit,
    },
};

/// The newest report of each station.
pub const STATIONS: Table<PrincipalId, StationRow> = Table::new(133, "stations");

const SILENCE_WITH_BACKLOG_MS: i64 = HOUR_MS / 2;
const SILENCE_MS: i64 = 24 * HOUR_MS;
const BACKLOG_MS: i64 = 4 * HOUR_MS;
const UNDOCKED_MS: i64 = 3 * 24 * HOUR_MS;

/// How a station is, by its own word.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReportStation {
    #[n(0)]
    pub unit: UnitId,
    /// Its entry in the register of devices.
    #[n(1)]
    pub equipment: Option<DeviceId>,
    #[n(2)]
    pub version: String,
    /// Its clock minus the cluster's.
    #[n(3)]
    pub clock_offset_ms: Option<i64>,
    /// Free space in its spool.
    #[n(4)]
    pub room_bytes: u64,
    /// The same at the rate of its last days; none before it has taken anything.
    #[n(5)]
    pub room_hours: Option<u64>,
    /// Files without a receipt.
    #[n(6)]
    pub backlog_files: u64,
    #[n(7)]
    pub backlog_bytes: u64,
    /// How long the oldest of them has waited.
    #[n(8)]
    pub backlog_age_ms: u64,
    /// Red bays, each with the name of a [`Trouble`]. A newer station may know more of those.
    #[n(9)]
    pub troubles: Vec<(String, String)>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct StationRow {
    #[n(0)]
    pub station: PrincipalId,
    #[n(1)]
    pub heard_at: UnixMillis,
    #[n(2)]
    pub report: ReportStation,
    /// Looked up by `holders::list_unclosed_stations`, and never stored.
    #[cbor(skip)]
    pub revoked_at: Option<UnixMillis>,
}

pub(crate) fn record_station_report(decision: &mut Decision<'_>, command: &ReportStation) -> Result<u32, Stop> {
    let station = decision.authorize(Act::StationReport)?;
    require_within_unit(&station, &command.unit)?;
    unit::read_live_or_ended(&*decision.rows, &command.unit)?;
    let mut texts = command.troubles.iter().flat_map(|(bay, trouble)| [bay, trouble]).chain([&command.version]);
    if command.troubles.len() > TROUBLES_MAX || texts.any(|text| text.len() > limits::NAME_BYTES_MAX) {
        let message = msg!("station-report-too-long", troubles = TROUBLES_MAX, bytes = limits::NAME_BYTES_MAX);
        return Err(Refusal::invalid(message).into());
    }
    let row = StationRow { station: station.id, heard_at: decision.wall, report: command.clone(), revoked_at: None };
    STATIONS.write(decision.rows, &row.station, &row);
    Ok(1)
}

/// The stations that have ever reported, and are not revoked.
pub fn list_in_service(rows: &(impl Rows + ?Sized)) -> Result<Vec<StationRow>, Stop> {
    let mut stations = Vec::new();
    for row in all_rows(&STATIONS, rows)? {
        if PRINCIPALS.read(rows, &row.station)?.is_some_and(|station| station.revoked_at.is_none()) {
            stations.push(row);
        }
    }
    Ok(stations)
}

/// The units that these stations serve. Elsewhere nobody has to record dockings, so their absence says nothing.
pub fn served_units(rows: &(impl Rows + ?Sized), stations: &[StationRow]) -> Result<BTreeSet<UnitId>, Stop> {
    let mut units = BTreeSet::new();
    for row in stations {
        let unit = unit::current_successor(rows, &row.report.unit)?.id;
        units.extend(unit::former_units(rows, &unit)?);
        units.insert(unit);
    }
    Ok(units)
}

/// The holder of a camera that has not been docked for three days, and since when. Outside the `served` units, only a camera
/// that has docked elsewhere is missed.
pub fn holder_if_docking_overdue(
    rows: &(impl Rows + ?Sized),
    camera: &DeviceRow,
    served: &BTreeSet<UnitId>,
    now: UnixMillis,
) -> Result<Option<(PrincipalId, UnixMillis)>, RowError> {
    let DeviceLocation::Person(holder) = device::read_custody_row(rows, &camera.id)?.place else { return Ok(None) };
    let is_expected =
        served.contains(&camera.unit) || (!served.is_empty() && history::has_recent_docking_entry(rows, &camera.id)?);
    if !is_expected {
        return Ok(None);
    }
    let since = history::last_docked_or_issued_at(rows, &camera.id)?;
    if !camera.device_type.is_recording_device() {
        return Ok(None);
    }
    Ok(since.filter(|since| now.ms_since(*since) > UNDOCKED_MS).map(|since| (holder, since)))
}

impl StationRow {
    /// When the oldest file without a receipt was taken, as far as the report tells.
    #[must_use]
    pub fn backlog_since(&self) -> Option<UnixMillis> {
        let age_ms = i64::try_from(self.report.backlog_age_ms).unwrap_or(i64::MAX).min(self.heard_at.0);
        (self.report.backlog_files > 0).then(|| self.heard_at.plus_ms(-age_ms))
    }

    /// Its concerns, the worst first.
    #[must_use]
    pub fn concerns(&self, now: UnixMillis) -> Vec<(Concern, Message)> {
        let report = &self.report;
        let silence_ms = if report.backlog_files > 0 { SILENCE_WITH_BACKLOG_MS } else { SILENCE_MS };
        let red = |(bay, name): &(String, String)| match Trouble::from_name(name).map(Trouble::cause_and_remedy) {
            Some([cause, remedy]) => msg!("station-bay-red", bay, cause, remedy),
            None => Joint::Colon.join([bay.as_str(), name]),
        };
        let told = |concern| match concern {
            Concern::Revoked => self.revoked_at.map(|since| msg!("station-revoked", since)),
            Concern::Silent => {
                (now.ms_since(self.heard_at) > silence_ms).then(|| msg!("station-silent", since = self.heard_at))
            }
            Concern::Backlog => self
                .backlog_since()
                .filter(|since| self.heard_at.ms_since(*since) > BACKLOG_MS)
                .map(|since| msg!("station-backlog-old", count = report.backlog_files, since)),
            Concern::Room => {
                report.room_hours.filter(|hours| *hours < ROOM_HOURS_MIN).map(|hours| msg!("station-room-short", hours))
            }
            Concern::RedBays => None,
            Concern::Clock => report
                .clock_offset_ms
                .filter(|ms| ms.unsigned_abs() > CLOCK_OFFSET_MS_MAX)
                .map(|ms| msg!("station-clock-off", seconds = ms / 1000)),
        };
        let others = Concern::ALL.into_iter().filter_map(|concern| Some((concern, told(concern)?)));
        let mut concerns: Vec<_> =
            others.chain(report.troubles.iter().map(|bay| (Concern::RedBays, red(bay)))).collect();
        concerns.sort_by_key(|(concern, _)| *concern);
        concerns
    }
}
