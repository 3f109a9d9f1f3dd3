//! Ingest stations. The rules are in `custody::field::station` and `custody::field::device::docking`.

use strongroom_custody::{
    field::{
        device::{self, history, numbers, row::DeviceLocation},
        station::{self, Concern, StationRow},
    },
    registers::{access::require_within_unit, equipment::DEVICES, unit},
    search,
};
use strongroom_profile::equipment::DeviceType;
use strongroom_proto::station::*;

use super::prelude::*;

service! { station_service_server::StationService, caller, asked;
    list_roster(ListRosterRequest) => caller.read_authorized(Act::StationRoster, asked, list_device_roster).await?;
    report_station(ReportStationRequest) => {
        caller.submit_command(Box::new(parse_report_command(convert::require_field("report", asked.report)?)?)).await?;
        Response {}
    };
    list_stations(ListStationsRequest) => caller.read_authorized(Act::StationList, asked, list).await?;
    list_undocked(ListUndockedRequest) => caller.read_authorized(Act::StationList, asked, list_undocked_cameras).await?;
}

fn parse_report_command(sent: StationReport) -> Result<ReportStation, Refusal> {
    Ok(ReportStation {
        unit: convert::parse_text("report.unit_id", &sent.unit_id)?,
        equipment: convert::parse_optional_text("report.equipment", &sent.equipment)?,
        version: sent.version,
        clock_offset_ms: sent.clock_offset_ms,
        room_bytes: sent.room_bytes,
        room_hours: sent.room_hours,
        backlog_files: sent.backlog_files,
        backlog_bytes: sent.backlog_bytes,
        backlog_age_ms: sent.backlog_age_ms,
        troubles: sent.troubles.into_iter().map(|red| (red.bay, red.trouble)).collect(),
    })
}

fn list_device_roster(look: &ReadContext<'_>, asked: ListRosterRequest) -> Result<ListRosterResponse, Stop> {
    let unit: UnitId = convert::parse_text("unit_id", &asked.unit_id)?;
    require_within_unit(&look.principal, &unit)?;
    let unit = unit::current_successor(look.rows, &unit)?.id;
    let formers = unit::former_units(look.rows, &unit)?;
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let (devices, next_page_token) = page.fill_from_table(look.rows, &DEVICES, &(), |_, row| {
        if !row.device_type.is_recording_device() {
            return Ok(None);
        }
        let place = device::read_custody_row(look.rows, &row.id)?.place;
        let is_own = row.unit == unit || formers.contains(&row.unit);
        let sealed = history::is_under_seal(look.rows, &row.id, &place)?;
        Ok(Some(RosterDevice {
            device_id: row.id.to_string(),
            numbers: to_strings(numbers::device_numbers(look.rows, &row.id)?),
            // A stolen station must not have the names of the whole agency.
            holder: text_or_empty((is_own && matches!(place, DeviceLocation::Person(_))).then(|| place.holder())),
            sealed,
            sealings: device::SEALINGS.read(look.rows, &row.id)?.unwrap_or(0),
        }))
    })?;
    // A station dates its dockings by this time.
    look.node.catalog.check_last_tick_recent()?;
    Ok(ListRosterResponse { devices, next_page_token, now_unix_ms: look.node.system.clock.wall().0 })
}

fn list(look: &ReadContext<'_>, asked: ListStationsRequest) -> Result<ListStationsResponse, Stop> {
    let units = resolve_searched_units(look, &asked.unit_id)?;
    let now = look.now()?;
    let mut rows = strongroom_custody::holders::list_unclosed_stations(look.rows, now)?;
    rows.retain(|row| units.contains(&row.report.unit));
    let worst = |row: &StationRow| row.concerns(now).first().map(|(concern, _)| *concern);
    rows.sort_by_cached_key(|row| (worst(row).is_none(), worst(row)));
    Ok(ListStationsResponse {
        stations: rows.into_iter().map(|row| station_to_wire(look, row)).collect::<Result<_, _>>()?,
    })
}

fn station_to_wire(look: &ReadContext<'_>, row: StationRow) -> Result<Station, Stop> {
    let (kinds, concerns): (Vec<_>, Vec<_>) = row.concerns(look.now()?).into_iter().unzip();
    let report = row.report;
    let equipment = report.equipment.map(|id| DEVICES.read(look.rows, &id)).transpose()?.flatten();
    let equipment = equipment.filter(|one| one.device_type == DeviceType::CollectionStation && one.unit == report.unit);
    Ok(Station {
        station: row.station.to_string(),
        heard_unix_ms: row.heard_at.0,
        concerns: typed::messages_to_english(&concerns),
        concerns_typed: typed::messages_to_wire(&concerns),
        concern_kinds: to_strings(kinds.into_iter().map(Concern::name)),
        report: Some(StationReport {
            unit_id: report.unit.to_string(),
            equipment: text_or_empty(equipment.map(|one| one.id)),
            version: report.version,
            clock_offset_ms: report.clock_offset_ms,
            room_bytes: report.room_bytes,
            room_hours: report.room_hours,
            backlog_files: report.backlog_files,
            backlog_bytes: report.backlog_bytes,
            backlog_age_ms: report.backlog_age_ms,
            troubles: report.troubles.into_iter().map(|(bay, trouble)| BayTrouble { bay, trouble }).collect(),
        }),
    })
}

fn list_undocked_cameras(look: &ReadContext<'_>, asked: ListUndockedRequest) -> Result<ListUndockedResponse, Stop> {
    let units = resolve_searched_units(look, &asked.unit_id)?;
    let now = look.now()?;
    let served = station::served_units(look.rows, &station::list_in_service(look.rows)?)?;
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let (cameras, next_page_token) = page.fill_from_table(look.rows, &DEVICES, &(), |_, row| {
        let found = units
            .contains(&row.unit)
            .then(|| station::holder_if_docking_overdue(look.rows, &row, &served, now))
            .transpose()?
            .flatten();
        Ok(found.map(|(holder, since)| UndockedCamera {
            device_id: row.id.to_string(),
            unit_id: row.unit.to_string(),
            holder: holder.to_string(),
            since_unix_ms: since.0,
        }))
    })?;
    Ok(ListUndockedResponse { cameras, next_page_token })
}

fn resolve_searched_units(look: &ReadContext<'_>, unit_id: &str) -> Result<Vec<UnitId>, Stop> {
    search::resolve_units_to_search(
        look.rows,
        &look.principal,
        convert::parse_optional_text("unit_id", unit_id)?.as_ref(),
    )
}
