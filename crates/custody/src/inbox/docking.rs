//! Inbox entries about ingest stations: stations that need somebody, cameras that stay away or record nothing, and visits and matches to confirm.

use strongroom_profile::{act::Act, inbox::Kind};
use strongroom_types::{
    Joint, Role, UnixMillis,
    rows::{RowError, Rows},
    time::DAY_MS,
};

use crate::{
    base::step::Stop,
    field::{matter::DOUBTS, station},
    inbox::{Desk, Entry},
    item::{ITEMS, index::ITEMS_BY_DEVICE},
    registers::equipment::{DEVICES, DeviceRow},
    search::{self, visits},
};

/// One dark film says nothing of a camera.
const BLANKS_IN_A_ROW: usize = 3;
/// They are looked for among so many of its latest items, which include logs and photos.
const ITEMS_BACK_MAX: usize = 32;
const BLANKS_SHOWN_MS: i64 = 7 * DAY_MS;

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

/// One entry for all cameras whose latest checked recordings are all dark, or all silent.
pub(super) fn blanks(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let mut found = Vec::new();
    desk.each(&DEVICES, &(), |desk, _, camera| {
        if desk.who.covers(&camera.unit) {
            found.extend(blank_since(desk.rows, &camera, desk.now)?.map(|since| (since, camera.id.to_string())));
        }
        Ok(())
    })?;
    found.sort();
    if let Some((since, _)) = found.first() {
        let text = found.iter().map(|(_, camera)| camera.as_str()).collect::<Vec<_>>().join(" ");
        desk.add(Entry { text, since: Some(*since), ..Entry::new(Kind::TryCamera, &"") }, Act::DeviceIssue);
    }
    Ok(())
}

/// When the first of those recordings was sealed.
fn blank_since(rows: &dyn Rows, camera: &DeviceRow, now: UnixMillis) -> Result<Option<UnixMillis>, RowError> {
    let (mut common, mut count) = (None::<Vec<&str>>, 0);
    for (_, listed) in ITEMS_BY_DEVICE.scan(rows, &(&camera.id, &camera.unit), None, ITEMS_BACK_MAX)? {
        let Some(item) = ITEMS.read(rows, &listed.item)? else { continue };
        if now.since_ms(item.sealed_at) > BLANKS_SHOWN_MS {
            break;
        }
        if item.description.blanks().next().is_none() {
            continue;
        }
        let own = item.description.blanks().filter(|(_, found)| !found.is_empty()).map(|(kind, _)| kind);
        let shared: Vec<_> = own.filter(|kind| common.as_ref().is_none_or(|all| all.contains(kind))).collect();
        if shared.is_empty() {
            break;
        }
        (common, count) = (Some(shared), count + 1);
        if count == BLANKS_IN_A_ROW {
            return Ok(Some(item.sealed_at));
        }
    }
    Ok(None)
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
