//! Ingest stations. The rules are in `custody::field::station` and `custody::field::device::docking`.

use strongroom_custody::{
    base::rules::Rules,
    field::{
        device::{self, numbers, row::DeviceLocation},
        station::{self, Concern, StationRow},
    },
    registers::{access::within_unit, equipment::DEVICES, unit},
    search,
};
use strongroom_profile::equipment::DeviceType;
use strongroom_proto::station::*;

use super::prelude::*;

service! { station_service_server::StationService, caller, asked;
    list_roster(ListRosterRequest) => caller.look(Act::StationRoster, asked, roster).await?;
    report_station(ReportStationRequest) => {
        caller.submit(Box::new(report(convert::required("report", asked.report)?)?)).await?;
        Response {}
    };
    list_stations(ListStationsRequest) => caller.look(Act::StationList, asked, list).await?;
    list_undocked(ListUndockedRequest) => caller.look(Act::StationList, asked, undocked).await?;
}

fn report(sent: StationReport) -> Result<ReportStation, Refusal> {
    Ok(ReportStation {
        unit: convert::parsed("report.unit_id", &sent.unit_id)?,
        equipment: convert::optional_parsed("report.equipment", &sent.equipment)?,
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

fn roster(look: &ReadContext<'_>, asked: ListRosterRequest) -> Result<ListRosterResponse, Stop> {
    let unit: UnitId = convert::parsed("unit_id", &asked.unit_id)?;
    within_unit(&look.principal, &unit)?;
    // A station makes this call first. Refusing it makes the station keep its footage until the cluster's rules version
    // accepts the station's commands.
    let rules = Rules::read(look.rows)?;
    strongroom_machine::rules::refuse_newer(rules.0, 4)?;
    let unit = unit::current(look.rows, &unit)?.id;
    let formers = unit::formers(look.rows, &unit)?;
    let page = Page::of(asked.page_size, &asked.page_token);
    let (devices, next_page_token) = page.fill(look.rows, &DEVICES, &(), |_, row| {
        let (place, is_own) =
            (device::custody(look.rows, &row.id)?.place, row.unit == unit || formers.contains(&row.unit));
        // Even earlier rules list the sealed devices of every unit: no station may take a suspected state secret.
        if !row.device_type.records()
            || !(rules.files_by_register() || is_own || matches!(place, DeviceLocation::Sealed(..)))
        {
            return Ok(None);
        }
        Ok(Some(RosterDevice {
            device_id: row.id.to_string(),
            numbers: texts(numbers::of(look.rows, &row.id)?),
            // A stolen station must not have the names of the whole agency.
            holder: text((is_own && matches!(place, DeviceLocation::Person(_))).then(|| place.holder())),
            sealed: matches!(place, DeviceLocation::Sealed(..)),
            sealings: device::SEALINGS.read(look.rows, &row.id)?.unwrap_or(0),
        }))
    })?;
    // A station dates its dockings by this time.
    look.node.catalog.check_time()?;
    Ok(ListRosterResponse { devices, next_page_token, now_unix_ms: look.node.system.clock.wall().0 })
}

fn list(look: &ReadContext<'_>, asked: ListStationsRequest) -> Result<ListStationsResponse, Stop> {
    let (units, now) = (units(look, &asked.unit_id)?, look.now()?);
    let mut rows = strongroom_custody::holders::stations(look.rows, now)?;
    rows.retain(|row| units.contains(&row.report.unit));
    let worst = |row: &StationRow| row.concerns(now).first().map(|(concern, _)| *concern);
    rows.sort_by_cached_key(|row| (worst(row).is_none(), worst(row)));
    Ok(ListStationsResponse { stations: rows.into_iter().map(|row| shown(look, row)).collect::<Result<_, _>>()? })
}

fn shown(look: &ReadContext<'_>, row: StationRow) -> Result<Station, Stop> {
    let (kinds, concerns): (Vec<_>, Vec<_>) = row.concerns(look.now()?).into_iter().unzip();
    let report = row.report;
    let equipment = report.equipment.map(|id| DEVICES.read(look.rows, &id)).transpose()?.flatten();
    let equipment = equipment.filter(|one| one.device_type == DeviceType::CollectionStation && one.unit == report.unit);
    Ok(Station {
        station: row.station.to_string(),
        heard_unix_ms: row.heard_at.0,
        concerns: typed::english(&concerns),
        concerns_typed: typed::all(&concerns),
        concern_kinds: texts(kinds.into_iter().map(Concern::name)),
        report: Some(StationReport {
            unit_id: report.unit.to_string(),
            equipment: text(equipment.map(|one| one.id)),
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

fn undocked(look: &ReadContext<'_>, asked: ListUndockedRequest) -> Result<ListUndockedResponse, Stop> {
    let (units, now) = (units(look, &asked.unit_id)?, look.now()?);
    let served = station::served(look.rows, &station::in_service(look.rows)?)?;
    let page = Page::of(asked.page_size, &asked.page_token);
    let (cameras, next_page_token) = page.fill(look.rows, &DEVICES, &(), |_, row| {
        let found =
            units.contains(&row.unit).then(|| station::undocked(look.rows, &row, &served, now)).transpose()?.flatten();
        Ok(found.map(|(holder, since)| UndockedCamera {
            device_id: row.id.to_string(),
            unit_id: row.unit.to_string(),
            holder: holder.to_string(),
            since_unix_ms: since.0,
        }))
    })?;
    Ok(ListUndockedResponse { cameras, next_page_token })
}

fn units(look: &ReadContext<'_>, unit_id: &str) -> Result<Vec<UnitId>, Stop> {
    search::units(look.rows, &look.principal, convert::optional_parsed("unit_id", unit_id)?.as_ref())
}
