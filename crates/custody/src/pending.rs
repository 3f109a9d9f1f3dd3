//! An index of the rows that may be somebody's task, so that an inbox costs as much as is open, and not as much as was ever done.
//!
//! No rule has to remember it: [`crate::apply()`] sees which rows a command changes. A row that is listed is only a candidate, and
//! the inbox still asks the rules. Most rows say by themselves whether they are open. An activity does not, so any change to it or
//! to its items lists it, and a later tick removes it if its report lacks nothing. A change to a unit or a profile
//! lists all recent activities again.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
};

use minicbor::bytes::ByteVec;
use strongroom_types::{
    ActivityId, ItemId, RequestId, UnitId, limits,
    rows::{Key, RowError, Rows, StoredRow, Table, TableId},
    time::DAY_MS,
};

use crate::{
    base::{clock, cluster::newest_first_key, step::Stop},
    disposal::{BatchState, DISPOSALS},
    field::{
        activity::{ACTIVITIES, ACTIVITIES_BY_UNIT, ITEM_TIMES, row::ActivityRow},
        exemption::EXEMPTIONS,
        interruption::INTERRUPTIONS,
        notice::NOTICES,
        report::{self, PreservationStatus},
    },
    inspection::INSPECTION_RESULTS,
    item::ITEMS,
    keeping::{
        case::{CASES, CaseState, Outcome},
        correction::CORRECTIONS,
        hold::{HOLDS, HoldState},
        shared::{self, ACTIVITY_ITEMS},
    },
    registers::unit::UNITS,
    request::{REQUESTS, open},
    rulebook::minimum_retention::PROFILE_VERSIONS,
};

/// Older activities that are still open are left to the monthly figures.
pub(crate) const ACTIVITIES_MS: i64 = 31 * DAY_MS;
/// The activities and their items that one tick reports on. The last activity may exceed it.
const CHECKED_PER_TICK: usize = 300;
const REQUESTS_MAX: usize = 10_000;

/// The value is the key of the row that is listed.
pub const PENDING: Table<OpenTaskKey, ByteVec> = Table::new(252, "pending");
/// Activities that changed since a tick last reported on them.
pub const UNCHECKED: Table<ActivityId, ActivityId> = Table::new(253, "activities_unchecked");
/// Absent in a state from before rules version 5.
pub const FILED: Table<(), BackfillProgress> = Table::new(254, "pending_filed");

/// The tables whose rows are listed, in the order in which older rows are taken in.
const TABLES: [TableId; 8] = [
    HOLDS.id,
    CASES.id,
    CORRECTIONS.id,
    DISPOSALS.id,
    NOTICES.id,
    INSPECTION_RESULTS.id,
    REQUESTS.id,
    ACTIVITIES_BY_UNIT.id,
];

/// How far the rows are listed that no command has changed since the index began.
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct BackfillProgress {
    /// So many tables are done.
    #[n(0)]
    pub(crate) tables: u8,
    /// The key of the next table at which to go on.
    #[n(1)]
    from: Option<ByteVec>,
}

/// A key of [`PENDING`]: the row's table, its group, and its own key.
#[derive(Debug)]
pub struct OpenTaskKey(Vec<u8>);

/// The part of a table's open rows that one person may have to look at.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Group {
    All,
    /// Cases.
    Of(UnitId),
    /// Notices for the head of the agency. Those for the head of a unit are [`Self::All`].
    Requests,
}

/// What a command changes of the index, found before its changes are written.
#[derive(Debug, Default)]
pub(crate) struct Touched {
    removed: Vec<OpenTaskKey>,
    added: Vec<(OpenTaskKey, Vec<u8>)>,
    activities: BTreeSet<ActivityId>,
    /// Whether the reports of other activities may change too.
    changes_reports: bool,
}

impl BackfillProgress {
    pub const ALL: Self = Self { tables: 8, from: None };
    pub(crate) const ALL_BUT_ACTIVITIES: Self = Self { tables: 7, from: None };
}

impl Key for OpenTaskKey {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.0);
    }
}

impl OpenTaskKey {
    /// With the beginning of a key, the prefix of the rows that begin so. Without a group, that of the whole table.
    pub(crate) fn new(table: TableId, group: Option<&Group>, key: &[u8]) -> Self {
        let group = match group {
            None => Vec::new(),
            Some(Group::All) => vec![0],
            Some(Group::Requests) => vec![1],
            Some(Group::Of(unit)) => unit.to_bytes(),
        };
        Self([&[table.0], &group[..], key].concat())
    }

    fn for_activity(row: &ActivityRow) -> (Self, Vec<u8>) {
        let key = (&row.unit, newest_first_key(row.seq.0)).to_bytes();
        (Self::new(ACTIVITIES_BY_UNIT.id, Some(&Group::All), &key), key)
    }
}

/// Whether every open row of a table is listed. If not, readers go through the table itself.
pub(crate) fn is_table_indexed(rows: &dyn Rows, table: TableId) -> Result<bool, RowError> {
    let done = FILED.read(rows, &())?.unwrap_or_default().tables;
    Ok(TABLES.iter().take(done.into()).any(|done| *done == table))
}

/// The requests that may be a task. None until all are listed, or if they are too many to be read at once.
pub fn open_request_ids(rows: &dyn Rows) -> Result<Option<BTreeSet<RequestId>>, RowError> {
    let listed = PENDING.scan(rows, &OpenTaskKey::new(REQUESTS.id, None, &[]), None, REQUESTS_MAX)?;
    let ids = listed.iter().filter_map(|(_, key)| request_id_from_key(key));
    Ok((listed.len() < REQUESTS_MAX && is_table_indexed(rows, REQUESTS.id)?).then(|| ids.collect()))
}

/// The request at the end of a key of [`REQUESTS`] or of [`PENDING`].
pub(crate) fn request_id_from_key(key: &[u8]) -> Option<RequestId> {
    Some(RequestId(newest_first_key(u64::from_be_bytes(*key.last_chunk()?))))
}

/// Whether a request may be a task, however many are.
pub(crate) fn is_request_indexed(rows: &dyn Rows, id: RequestId) -> Result<bool, RowError> {
    let key = OpenTaskKey::new(REQUESTS.id, Some(&Group::All), &newest_first_key(id.0).to_bytes());
    Ok(PENDING.read(rows, &key)?.is_some())
}

/// Rows that can only be read, and in which a scan of [`REQUESTS`] finds only those that may be a task.
pub struct OpenRequests<'a>(&'a dyn Rows);

impl<'a> OpenRequests<'a> {
    /// None until all are listed.
    pub fn load(rows: &'a dyn Rows) -> Result<Option<Self>, RowError> {
        Ok(is_table_indexed(rows, REQUESTS.id)?.then_some(Self(rows)))
    }
}

impl Rows for OpenRequests<'_> {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
        self.0.read(table, key)
    }

    fn scan(&self, table: TableId, from: &[u8], to: Bound<&[u8]>, limit: usize) -> Result<Vec<StoredRow>, RowError> {
        if table != REQUESTS.id {
            return self.0.scan(table, from, to, limit);
        }
        let listed = |key: &[u8]| OpenTaskKey::new(table, Some(&Group::All), key).0;
        let end = match to {
            Bound::Unbounded => Bound::Excluded(OpenTaskKey::new(table, Some(&Group::Requests), &[]).0),
            Bound::Included(_) | Bound::Excluded(_) => to.map(listed),
        };
        let mut found = Vec::new();
        for (_, key) in self.0.scan(PENDING.id, &listed(from), end.as_ref().map(Vec::as_slice), limit)? {
            let key = Vec::from(PENDING.decode(&key)?);
            found.extend(self.0.read(table, &key)?.map(|row| (key, row)));
        }
        Ok(found)
    }

    fn write(&mut self, _: TableId, _: &[u8], _: Vec<u8>) {
        unreachable!("these rows are never held mutably");
    }

    fn remove(&mut self, _: TableId, _: &[u8]) {
        unreachable!("these rows are never held mutably");
    }
}

/// The group of a stored row; none if nothing of it is left to do.
pub(crate) fn open_task_group(table: TableId, value: &[u8]) -> Result<Option<Group>, RowError> {
    let is_open = if table == CASES.id {
        let row = CASES.decode(value)?;
        // A case that was opened by mistake is never archived.
        let is_open = matches!(row.state, CaseState::Closed(outcome, _) if outcome != Outcome::Mistaken);
        return Ok(is_open.then_some(Group::Of(row.unit)));
    } else if table == NOTICES.id {
        let row = NOTICES.decode(value)?;
        return Ok(row.seen.is_none().then_some(if row.request.is_some() { Group::Requests } else { Group::All }));
    } else if table == HOLDS.id {
        matches!(HOLDS.decode(value)?.state, HoldState::Releasing(..))
    } else if table == CORRECTIONS.id {
        let row = CORRECTIONS.decode(value)?;
        row.approved.is_none() && row.withdrawn.is_none()
    } else if table == DISPOSALS.id {
        let row = DISPOSALS.decode(value)?;
        row.series.is_none() && (row.is_open() || row.state == BatchState::Executed)
    } else if table == INSPECTION_RESULTS.id {
        let row = INSPECTION_RESULTS.decode(value)?;
        row.rectification.is_some() && row.answered.is_none()
    } else if table == REQUESTS.id {
        open::has_open_task(&REQUESTS.decode(value)?)
    } else {
        table == ACTIVITIES_BY_UNIT.id
    };
    Ok(is_open.then_some(Group::All))
}

pub(crate) fn affected_rows(
    before: &dyn Rows,
    changes: &BTreeMap<(TableId, Vec<u8>), Option<Vec<u8>>>,
) -> Result<Touched, RowError> {
    let mut touched = Touched::default();
    let mut items = BTreeSet::<[u8; 16]>::new();
    for ((table, key), value) in changes {
        if [ITEMS.id, ITEM_TIMES.id].contains(table) {
            items.extend(key.first_chunk());
        } else if *table == ACTIVITY_ITEMS.id {
            // The name ends with a zero, and the item follows.
            let name = key.split(|byte| *byte == 0).next().and_then(|name| str::from_utf8(name).ok());
            touched.activities.extend(name.and_then(|name| name.parse().ok()));
        } else if [UNITS.id, PROFILE_VERSIONS.id].contains(table) {
            touched.changes_reports |= before.read(*table, key)?.is_some();
        } else if TABLES.contains(table) {
            let was = before.read(*table, key)?.map(|was| open_task_group(*table, &was)).transpose()?.flatten();
            touched.removed.extend(was.map(|group| OpenTaskKey::new(*table, Some(&group), key)));
        }
        if let Some(value) = value {
            touched.note_written_row(*table, key, value)?;
        }
    }
    for id in items.into_iter().map(ItemId::new) {
        // A new item has a new row of `ACTIVITY_ITEMS`, if it has an activity.
        if let Some(item) = ITEMS.read(before, &id)? {
            touched.activities.extend(shared::all_activities_of_item(before, id, &item)?);
        }
    }
    Ok(touched)
}

impl Touched {
    /// Takes a row as it is stored from now on.
    fn note_written_row(&mut self, table: TableId, key: &[u8], value: &[u8]) -> Result<(), RowError> {
        if table == ACTIVITIES.id {
            self.activities.insert(ACTIVITIES.decode(value)?.id);
        } else if table == ACTIVITIES_BY_UNIT.id {
            self.activities.insert(ACTIVITIES_BY_UNIT.decode(value)?);
        } else if table == INTERRUPTIONS.id {
            self.activities.insert(INTERRUPTIONS.decode(value)?.activity);
        } else if table == EXEMPTIONS.id {
            self.activities.insert(EXEMPTIONS.decode(value)?.activity);
        } else if TABLES.contains(&table)
            && let Some(group) = open_task_group(table, value)?
        {
            self.added.push((OpenTaskKey::new(table, Some(&group), key), key.to_vec()));
        }
        Ok(())
    }

    /// Done after the changes of the command are written.
    pub(crate) fn update_index(mut self, rows: &mut dyn Rows) -> Result<(), RowError> {
        for id in &self.activities {
            if let Some(row) = read_activity_if_recent(rows, id)? {
                self.added.push(OpenTaskKey::for_activity(&row));
                UNCHECKED.write(rows, id, id);
            }
        }
        self.removed.iter().for_each(|listed| PENDING.remove(rows, listed));
        self.added.into_iter().for_each(|(listed, key)| PENDING.write(rows, &listed, &key.into()));
        if self.changes_reports
            && FILED.read(rows, &())?.is_some_and(|at| at.tables >= BackfillProgress::ALL_BUT_ACTIVITIES.tables)
        {
            FILED.write(rows, &(), &BackfillProgress::ALL_BUT_ACTIVITIES);
        }
        Ok(())
    }
}

/// The activity, if an inbox may show it. None is shown at a time before the compliance clock's.
fn read_activity_if_recent(rows: &dyn Rows, id: &ActivityId) -> Result<Option<ActivityRow>, RowError> {
    let Some(row) = ACTIVITIES.read(rows, id)? else { return Ok(None) };
    Ok((clock::read(rows)?.t.ms_since(row.opened_at) < ACTIVITIES_MS).then_some(row))
}

/// Lists the next page of the rows that no command has listed. Every tick does.
pub(crate) fn backfill_next_page(rows: &mut dyn Rows) -> Result<(), RowError> {
    let mut at = FILED.read(rows, &())?.unwrap_or_default();
    if at == BackfillProgress::ALL {
        return Ok(());
    }
    let mut touched = Touched::default();
    for _ in 0..limits::PAGE_ROWS_MAX {
        let Some(table) = TABLES.get(usize::from(at.tables)).copied() else { break };
        let from = at.from.take().map(Vec::from).unwrap_or_default();
        let Some((mut key, value)) = rows.scan(table, &from, Bound::Unbounded, 1)?.pop() else {
            at.tables += 1;
            continue;
        };
        touched.note_written_row(table, &key, &value)?;
        if table == ACTIVITIES_BY_UNIT.id
            && read_activity_if_recent(rows, &ACTIVITIES_BY_UNIT.decode(&value)?)?.is_none()
        {
            // The unit's further activities are older still.
            key.iter_mut().rev().take(size_of::<u64>()).for_each(|byte| *byte = u8::MAX);
        }
        key.push(0);
        at.from = Some(key.into());
    }
    FILED.write(rows, &(), &at);
    touched.update_index(rows)
}

/// Removes the activities that lack nothing. Every tick does some.
pub(crate) fn unlist_complete_activities(rows: &mut dyn Rows) -> Result<(), RowError> {
    let mut checked = 0;
    for (_, id) in UNCHECKED.scan(rows, &(), None, CHECKED_PER_TICK)? {
        if checked >= CHECKED_PER_TICK {
            break;
        }
        UNCHECKED.remove(rows, &id);
        let Some(row) = ACTIVITIES.read(rows, &id)? else { continue };
        let report = match report::build_report(&*rows, &row, clock::read(rows)?.t) {
            Ok(report) => report,
            Err(Stop::Refused(_)) => continue,
            Err(Stop::Rows(error)) => return Err(error),
        };
        checked += 1 + report.items.len();
        // None of these changes with time alone.
        let has_footage = report.items.iter().any(|item| item.counts)
            || matches!(report.preservation, PreservationStatus::Exempt | PreservationStatus::Sealed);
        let has_gaps = matches!(report.preservation, PreservationStatus::Gaps(_));
        if has_footage && !has_gaps && report.unlabelled_items().next().is_none() {
            PENDING.remove(rows, &OpenTaskKey::for_activity(&row).0);
        }
    }
    Ok(())
}
