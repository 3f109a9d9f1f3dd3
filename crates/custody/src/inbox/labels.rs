//! Items that lack labels. Each one that the monthly report counts as overdue is in exactly one overdue entry: that of its
//! activity, or else that of its month.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_profile::{act::Act, figures::Month, inbox::Kind};
use strongroom_types::{ItemId, Role, UnixMillis, limits};

use crate::{
    base::step::Stop,
    field::{activity, late::RecordingDeadlines, report, unassigned},
    inbox::{
        desk::{Desk, LIST_COST_MAX},
        entry::Entry,
        work,
    },
    item,
    search::{self, PageRequest, Query, card::IndexPosition},
};

/// What is known of the deadlines of the items that were looked at.
#[derive(Default)]
struct Deadlines {
    overdue_count: u64,
    /// Of the overdue ones that no activity's entry has, by the month whose report counts them.
    overdue: BTreeMap<String, Vec<UnixMillis>>,
    ahead: Vec<UnixMillis>,
}

/// Officers are told of their own items and custodians of all. The head of a unit is told of those that are overdue.
pub(super) fn add_missing_label_entries(desk: &mut Desk<'_>) -> Result<(), Stop> {
    let Some(role) = [Role::Custodian, Role::UnitHead, Role::Recorder].into_iter().find(|role| desk.has_role(*role))
    else {
        return Ok(());
    };
    let (mut rest, mut deadlines) = find_unlabelled_deadlines(desk, role)?;
    for (month, dues) in &deadlines.overdue {
        add_label_entry(desk, role, month, dues.len() as u64, dues);
    }
    if role != Role::UnitHead {
        add_label_entry(desk, role, "", rest, &deadlines.ahead);
    } else if desk.has_role(Role::Recorder) {
        (rest, deadlines) = find_unlabelled_deadlines(desk, Role::Recorder)?;
        add_label_entry(desk, Role::Recorder, "", rest, &deadlines.ahead);
    }
    Ok(())
}

fn add_label_entry(desk: &mut Desk<'_>, role: Role, month: &str, items: u64, dues: &[UnixMillis]) {
    if items > 0 {
        let due = dues.iter().copied().min();
        let roles = vec![role];
        desk.add_entry(Entry { items, due, roles, ..Entry::new(Kind::LabelItems, &month) }, Act::ItemLabel);
    }
}

/// How many items are not known to be overdue, and the deadlines.
fn find_unlabelled_deadlines(desk: &mut Desk<'_>, role: Role) -> Result<(u64, Deadlines), Stop> {
    let page = PageRequest {
        cost_max: 2 * LIST_COST_MAX,
        ..PageRequest::new(IndexPosition::default(), limits::PAGE_ROWS_MAX)
    };
    let query = Query { unlabelled: true, mine: role == Role::Recorder, ..Query::default() };
    let found = search::find_items(desk.rows, desk.who, &query, page)?;
    desk.is_cut |= found.next.is_some();
    let mut left: BTreeSet<ItemId> = found.hits.iter().map(|hit| hit.card.item).collect();
    let mut deadlines = Deadlines::default();
    let cost_max = desk.meter.cost() + LIST_COST_MAX;
    // The oldest come first, because they are the ones that are overdue.
    for id in found.hits.iter().rev().map(|hit| hit.card.item) {
        if !left.contains(&id) {
            continue;
        }
        if desk.meter.cost() > cost_max {
            desk.is_cut = true;
            break;
        }
        let item = item::read_sealed(desk.rows, id)?;
        if let Some(row) = activity::first_activity_of_item(desk.rows, id, &item)? {
            let report = report::build_report(desk.rows, &row, desk.now)?;
            let is_told = work::is_told_of_overdue_labels(desk, &row);
            for film in RecordingDeadlines::all_for_activity(&row, &report).filter(|film| left.remove(&film.id)) {
                if is_told {
                    deadlines.overdue_count += u64::from(film.has_labels_overdue());
                } else {
                    deadlines.add_label_deadline(&film, desk.now);
                }
            }
        } else if let Some(alone) = unassigned::status_if_unassigned(desk.rows, id, &item, desk.now)? {
            deadlines.add_label_deadline(&RecordingDeadlines::for_unassigned_item(id, &item, &alone), desk.now);
        }
    }
    Ok((found.count.saturating_sub(deadlines.overdue_count), deadlines))
}

impl Deadlines {
    fn add_label_deadline(&mut self, film: &RecordingDeadlines<'_>, now: UnixMillis) {
        if film.has_labels_overdue() {
            self.overdue_count += 1;
            self.overdue.entry(Month::name_at(film.began)).or_default().extend(film.label_due);
        } else {
            self.ahead.extend(film.label_due.filter(|due| *due >= now));
        }
    }
}
