//! Inbox entries about ingest stations: stations that need somebody, cameras that stay away, and visits and matches to confirm.

use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{Joint, Role, time::DAY_MS};

use crate::{
    base::step::Stop,
    field::{matter::DOUBTS, station},
    inbox::{Desk, Entry},
    registers::equipment::DEVICES,
    search::{self, visits},
};

pub(super) fn stations(desk: &mut Desk<'_>) -> Result<(), Stop> {
    if ![Role::Custodian, Role::UnitHead, Role::Ops].into_iter().any(|role| desk.has(role)) {
        return Ok(());
    }
    for row in crate::holders::stations(desk.rows, desk.now)? {
        let concerns = row.concerns(desk.now);
        if !concerns.is_empty() && desk.who.covers(&row.report.unit) && desk.goes_on() {
            let concern = Joint::Semicolon.of(concerns.into_iter().map(|(_, told)| told));
            let entry = Entry { concern, since: Some(row.heard_at), ..Entry::new(Kind::TendStation, &row.station) };
            desk.add(Entry { unit: Some(row.report.unit), ..entry }, Act::StationList);
        }
    }
    Ok(())
}

/// One entry for all. The custodian and the head are told of the unit's cameras, an officer of their own.
pub(super) fn cameras(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let served = station::served(desk.rows, &station::in_service(desk.rows)?)?;
    if served.is_empty() {
        return Ok(());
    }
    let (is_told_of_all, mut found) = (desk.has(Role::Custodian) || desk.has(Role::UnitHead), Vec::new());
    desk.each(&DEVICES, &(), |desk, _, camera| {
        if desk.who.covers(&camera.unit)
            && let Some((holder, since)) = station::undocked(desk.rows, &camera, &served, desk.now)?
            && (is_told_of_all || holder == desk.who.id)
        {
            found.push((since, camera.id.to_string()));
        }
        Ok(())
    })?;
    found.sort();
    if let Some((since, _)) = found.first() {
        let text = found.iter().map(|(_, camera)| camera.as_str()).collect::<Vec<_>>().join(" ");
        desk.add(Entry { text, since: Some(*since), ..Entry::new(Kind::DockCameras, &"") }, Act::DeviceAccept);
    }
    Ok(())
}

pub(super) fn visits(desk: &mut Desk<'_>) -> Result<(), Stop> {
    if !desk.has(Role::Recorder) {
        return Ok(());
    }
    let (visits, is_cut) = visits::of(desk.rows, desk.who, desk.now)?;
    desk.is_cut = is_cut;
    if let Some(first) = visits.first() {
        let items = visits.iter().map(|visit| visit.items.len() as u64).sum();
        desk.add(Entry { items, since: Some(first.end), ..Entry::new(Kind::ConfirmVisits, &"") }, Act::ActivityOpen);
    }
    Ok(())
}

/// One entry for all. The officer is told at once, and the custodian of what has waited three days.
pub(super) fn matches(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let mut since = Vec::new();
    for unit in search::units(desk.rows, desk.who, None)? {
        desk.each(&DOUBTS, &unit, |desk, _, doubt| {
            let is_left = desk.has(Role::Custodian) && desk.now.since_ms(doubt.since) > 3 * DAY_MS;
            since.extend((is_left || doubt.officers.contains(&desk.who.id)).then_some(doubt.since));
            Ok(())
        })?;
    }
    if !since.is_empty() {
        let entry = Entry {
            items: since.len() as u64,
            since: since.into_iter().min(),
            ..Entry::new(Kind::ConfirmMatches, &"")
        };
        desk.add(entry, Act::MatterAnswer);
    }
    Ok(())
}
