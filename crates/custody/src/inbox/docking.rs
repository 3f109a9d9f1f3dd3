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
    inbox::{desk::Desk, entry::Entry},
    item::{ITEMS, index::ITEMS_BY_DEVICE},
    registers::equipment::{DEVICES, DeviceRow},
    search::{self, visits},
};

/// One dark film says nothing of a camera.
const BLANKS_IN_A_ROW: usize = 3;
/// They are looked for among so many of its latest items, which include logs and photos.
const ITEMS_BACK_MAX: usize = 32;
const BLANKS_SHOWN_MS: i64 = 7 * DAY_MS;

pub(super) fn add_station_concern_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    if ![Role::Custodian, Role::UnitHead, Role::Ops].into_iter().any(|role| desk.has_role(role)) {
        return Ok(());
    }
    for row in crate::holders::list_unclosed_stations(desk.rows, desk.now)? {
        let concerns = row.concerns(desk.now);
        if !concerns.is_empty() && desk.who.covers_unit(&row.report.unit) && desk.may_continue_else_mark_cut() {
            let concern = Joint::Semicolon.join(concerns.into_iter().map(|(_, told)| told));
            let entry = Entry { concern, since: Some(row.heard_at), ..Entry::new(Kind::TendStation, &row.station) };
            desk.add_entry(Entry { unit: Some(row.report.unit), ..entry }, Act::StationList);
        }
    }
    Ok(())
}

/// One entry for all. The custodian and the head are told of the unit's cameras, an officer of their own.
pub(super) fn add_undocked_cameras_entry(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let served = station::served_units(desk.rows, &station::list_in_service(desk.rows)?)?;
    if served.is_empty() {
        return Ok(());
    }
    let is_told_of_all = desk.has_role(Role::Custodian) || desk.has_role(Role::UnitHead);
    let mut found = Vec::new();
    desk.for_each_row(&DEVICES, &(), |desk, _, camera| {
        if desk.who.covers_unit(&camera.unit)
            && let Some((holder, since)) = station::holder_if_docking_overdue(desk.rows, &camera, &served, desk.now)?
            && (is_told_of_all || holder == desk.who.id)
        {
            found.push((since, camera.id.to_string()));
        }
        Ok(())
    })?;
    found.sort();
    if let Some((since, _)) = found.first() {
        let text = found.iter().map(|(_, camera)| camera.as_str()).collect::<Vec<_>>().join(" ");
        desk.add_entry(Entry { text, since: Some(*since), ..Entry::new(Kind::DockCameras, &"") }, Act::DeviceAccept);
    }
    Ok(())
}

/// One entry for all cameras whose latest checked recordings are all dark, or all silent.
pub(super) fn add_dark_or_silent_cameras_entry(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let mut found = Vec::new();
    desk.for_each_row(&DEVICES, &(), |desk, _, camera| {
        if desk.who.covers_unit(&camera.unit) {
            found.extend(
                camera_dark_or_silent_since(desk.rows, &camera, desk.now)?.map(|since| (since, camera.id.to_string())),
            );
        }
        Ok(())
    })?;
    found.sort();
    if let Some((since, _)) = found.first() {
        let text = found.iter().map(|(_, camera)| camera.as_str()).collect::<Vec<_>>().join(" ");
        desk.add_entry(Entry { text, since: Some(*since), ..Entry::new(Kind::TryCamera, &"") }, Act::DeviceIssue);
    }
    Ok(())
}

/// When the first of those recordings was sealed.
fn camera_dark_or_silent_since(
    rows: &dyn Rows,
    camera: &DeviceRow,
    now: UnixMillis,
) -> Result<Option<UnixMillis>, RowError> {
    let mut common = None::<Vec<&str>>;
    let mut count = 0;
    for (_, listed) in ITEMS_BY_DEVICE.scan(rows, &(&camera.id, &camera.unit), None, ITEMS_BACK_MAX)? {
        let Some(item) = ITEMS.read(rows, &listed.item)? else { continue };
        if now.ms_since(item.sealed_at) > BLANKS_SHOWN_MS {
            break;
        }
        if item.description.dark_and_silent_spans().next().is_none() {
            continue;
        }
        let own = item.description.dark_and_silent_spans().filter(|(_, found)| !found.is_empty()).map(|(kind, _)| kind);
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

pub(super) fn add_confirm_visits_entry(desk: &mut Desk<'_>) -> Result<(), Stop> {
    if !desk.has_role(Role::Recorder) {
        return Ok(());
    }
    let (visits, is_cut) = visits::recent_visits_without_activity(desk.rows, desk.who, desk.now)?;
    desk.is_cut = is_cut;
    if let Some(first) = visits.first() {
        let items = visits.iter().map(|visit| visit.items.len() as u64).sum();
        desk.add_entry(
            Entry { items, since: Some(first.end), ..Entry::new(Kind::ConfirmVisits, &"") },
            Act::ActivityOpen,
        );
    }
    Ok(())
}

/// One entry for all. The officer is told at once, and the custodian of what has waited three days.
pub(super) fn add_confirm_matches_entry(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let mut since = Vec::new();
    for unit in search::resolve_units_to_search(desk.rows, desk.who, None)? {
        desk.for_each_row(&DOUBTS, &unit, |desk, _, doubt| {
            let is_left = desk.has_role(Role::Custodian) && desk.now.ms_since(doubt.since) > 3 * DAY_MS;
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
        desk.add_entry(entry, Act::MatterAnswer);
    }
    Ok(())
}
