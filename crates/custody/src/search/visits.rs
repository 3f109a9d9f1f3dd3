//! Proposed visits: an officer's recent recordings that no activity accounts for, grouped by time. Nothing is stored, and
//! nothing becomes an activity until a person confirms it.

use strongroom_types::{ActivityId, DeviceId, ItemId, UnitId, UnixMillis, limits, rows::Rows};

use crate::{
    base::step::Stop,
    field::{
        activity::{
            self, ACTIVITIES, ACTIVITIES_BY_UNIT,
            row::{ActivityRow, Moment},
        },
        mark,
        matter::DOUBTS,
        unassigned,
    },
    item::{self, index::Period},
    keeping::shared,
    registers::access::PrincipalRow,
    search::{self, DAY_MS, PageRequest, Query, card::IndexPosition},
};

/// Recordings of so many days are looked at.
const DAYS: i64 = 7;
/// Recordings that are further apart are of two visits.
const APART_MS: i64 = 15 * 60 * 1000;
/// One form confirms no more. The rest is proposed after that.
const ITEMS_MAX: usize = 100;
/// So many of a unit's newest activities are compared.
const ACTIVITIES_MAX: usize = 500;

/// Recordings that follow one another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Visit {
    pub unit: UnitId,
    /// In corrected time.
    pub start: UnixMillis,
    pub end: UnixMillis,
    /// In the order of their starts.
    pub items: Vec<ItemId>,
    /// Start and end of each.
    pub spans: Vec<(UnixMillis, UnixMillis)>,
    pub devices: Vec<DeviceId>,
    /// Whether one of them has an important mark.
    pub is_marked: bool,
    /// An activity of the officer at that time.
    pub activity: Option<ActivityId>,
}

/// The visits of what this person recorded, the earliest first, and whether there may be more.
pub fn recent_visits_without_activity(
    rows: &dyn Rows,
    who: &PrincipalRow,
    now: UnixMillis,
) -> Result<(Vec<Visit>, bool), Stop> {
    let period = Period { from: Some(search::start_of_beijing_day(now).plus_ms(-DAYS * DAY_MS)), to: None };
    let page = PageRequest::new(IndexPosition::default(), limits::PAGE_ROWS_MAX);
    let found = search::find_items(rows, who, &Query { period, mine: true, ..Query::default() }, page)?;
    let mut visits: Vec<Visit> = Vec::new();
    for hit in found.hits.iter().rev() {
        let Some(next) = visit_from_single_recording(rows, who, hit.card.item)? else { continue };
        let goes_on = |last: &&mut Visit| {
            last.unit == next.unit && next.start.ms_since(last.end) < APART_MS && last.items.len() < ITEMS_MAX
        };
        match visits.last_mut().filter(goes_on) {
            Some(last) => last.absorb_visit(next),
            None => visits.push(next),
        }
    }
    Ok((visits, found.next.is_some()))
}

/// Names for each visit the newest activity of this person that overlaps it.
pub fn assign_overlapping_activities(rows: &dyn Rows, who: &PrincipalRow, visits: &mut [Visit]) -> Result<(), Stop> {
    let units: std::collections::BTreeSet<_> = visits.iter().map(|visit| visit.unit.clone()).collect();
    for unit in units {
        for (_, id) in ACTIVITIES_BY_UNIT.scan(rows, &unit, None, ACTIVITIES_MAX)? {
            let row = activity::read(rows, &id)?;
            if row.opened_by != who.id && row.officers.iter().all(|officer| officer.name != who.id.as_str()) {
                continue;
            }
            for visit in visits.iter_mut().filter(|visit| visit.unit == unit && visit.overlaps(&row)) {
                visit.activity.get_or_insert_with(|| id.clone());
            }
        }
    }
    Ok(())
}

/// The visit of one recording; none for what is no recording of this person, or has an activity.
fn visit_from_single_recording(rows: &dyn Rows, who: &PrincipalRow, id: ItemId) -> Result<Option<Visit>, Stop> {
    let item = item::read_sealed(rows, id)?;
    let times = activity::item_times(rows, id)?;
    let about = &item.description;
    let is_recording =
        !(about.device.is_desk() || about.is_paper_document() || about.is_companion() || item.quarantined);
    let is_own =
        times.user.as_ref().unwrap_or(&item.sent_by) == &who.id && !activity::is_item_disowned_by(&item, &who.id);
    if !is_recording || !is_own {
        return Ok(None);
    }
    let Some(start) = unassigned::corrected_start(&item, &times).or(times.undated_at) else {
        return Ok(None);
    };
    // It waits among the doubtful matches.
    if item.is_left_out_of_reports() || DOUBTS.read(rows, &(about.unit.clone(), id))?.is_some() {
        return Ok(None);
    }
    for activity in shared::current_activities(rows, id, &item)? {
        if ACTIVITIES.read(rows, &activity)?.is_some() {
            return Ok(None);
        }
    }
    let end = start.plus_ms(about.length_ms().unwrap_or(0));
    Ok(Some(Visit {
        unit: about.unit.clone(),
        start,
        end,
        items: vec![id],
        spans: vec![(start, end)],
        devices: vec![about.device.clone()],
        is_marked: mark::is_item_marked(&item),
        activity: None,
    }))
}

impl Visit {
    fn absorb_visit(&mut self, mut next: Self) {
        next.devices.retain(|device| !self.devices.contains(device));
        self.devices.append(&mut next.devices);
        self.items.append(&mut next.items);
        self.spans.append(&mut next.spans);
        self.end = self.end.max(next.end);
        self.is_marked |= next.is_marked;
    }

    /// An activity without an end counts only for the moment of its start.
    fn overlaps(&self, activity: &ActivityRow) -> bool {
        let end = activity.newest_time_for(Moment::ActivityEnded).unwrap_or(activity.started_at);
        self.start.ms_since(end) < APART_MS && activity.started_at.ms_since(self.end) < APART_MS
    }
}
