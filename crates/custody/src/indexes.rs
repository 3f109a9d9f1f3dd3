//! Indexes: tables that follow from other tables. Each is declared once here.
//!
//! [`crate::apply()`] shows every index the rows that a command changes, so no rule has to remember it. Each tick has it fill
//! a page from the rows that are older than the index. Between ticks the leader adds pages with [`FillIndex`]. Filling an
//! index again gives the same rows.

mod mergers;
mod progress;
mod recordings;
mod review;

use std::collections::BTreeMap;

use strongroom_types::{
    RecordSeq, UnixMillis,
    rows::{RowError, Rows, TableId},
};

use crate::{
    archive::{copies, lag},
    base::{
        cluster::COUNTERS,
        names::{self, Register},
        record::Record,
        rules,
        step::Stop,
        subtable::{Number, SHARED, Subtable},
    },
    catch_up,
    field::activity::ACTIVITIES,
    holders,
    item::{bytes, companion, index, quota, tombstone::TOMBSTONES},
    keeping::{case::CASES, hold::HOLDS},
    pending,
    registers::{access::PRINCIPALS, decision::Decision, equipment::DEVICES, unit::UNITS},
    request,
    search::filing,
    starts,
};

pub use progress::Progress;

/// The rules version under which [`FillIndex`] last began, and when.
const FILLING_SINCE: Subtable<(), (u32, UnixMillis)> = Subtable::new(Number::FillingSince, "filling_since");

/// Fills one page of the first index that is not whole. A tick would do the same, but comes only every few seconds.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FillIndex {}

pub struct Index {
    /// As the status and the metrics show it.
    pub name: &'static str,
    /// The rows that filling makes, its own progress included: tables, each with a prefix of keys. Rows that also hold
    /// something of their own, such as where an archive has put an item, are not among them.
    pub rows: &'static [(TableId, &'static [u8])],
    /// None where the rules write the index themselves, because they read it again in the same command.
    follow: Option<Follow>,
    fill: fn(&mut Decision<'_>) -> Result<(), Stop>,
    /// What an upgrade has left to fill. Work that a command causes, such as a merger, does not count.
    progress: fn(&dyn Rows) -> progress::Unfinished,
}

/// A command that was granted.
pub(crate) struct Entry<'a> {
    /// Of its first record.
    pub(crate) seq: RecordSeq,
    pub(crate) wall: UnixMillis,
    pub(crate) records: &'a [Record],
}

type Changes = BTreeMap<(TableId, Vec<u8>), Option<Vec<u8>>>;

/// Looks at the rows before the changes are written, and gives what is to be done after that.
type Follow = fn(&dyn Rows, &Changes) -> Result<Update, RowError>;

type Update = Box<dyn FnOnce(&mut dyn Rows, &Entry<'_>) -> Result<(), RowError>>;

/// The indexes of the catalogue. The order of filling is part of the rules.
pub(crate) const OF_CATALOGUE: &[Index] = &[
    Index {
        name: "times",
        rows: &[(index::ITEMS_BY_DEVICE.id, &[]), (index::ITEMS_BY_TIME.id, &[]), (index::INDEXED.id, &[])],
        follow: None,
        fill: |decision| Ok(index::backfill_next_page(decision.rows)?),
        progress: |rows| index::INDEXED.read(rows, &()).map(progress::items_progress),
    },
    Index {
        name: "quotas",
        rows: &[],
        follow: None,
        fill: |decision| Ok(quota::backfill_next_page(decision.rows)?),
        progress: |rows| quota::COUNTED.read(rows, &()).map(progress::items_progress),
    },
    Index {
        name: "search",
        rows: &[
            (filing::CARDS.id, &[]),
            (filing::POSTINGS.id, &[]),
            (filing::TEXTS.id, &[]),
            (filing::DAYS.id, &[]),
            (filing::ITEMS_BY_AGE.id, &[]),
            (filing::FILED.id, &[]),
        ],
        follow: Some(|before, changes| {
            let touched = filing::affected_items(before, changes)?;
            Ok(Box::new(|rows, _| filing::update_index(rows, touched)))
        }),
        fill: |decision| Ok(filing::backfill_next_page(decision.rows)?),
        progress: |rows| filing::FILED.read(rows, &()).map(progress::items_progress),
    },
    Index {
        name: "names",
        rows: &[(names::SPELLINGS.id, &[]), (names::LOOK_ALIKES.id, &[]), (names::FILED.id, &[])],
        follow: None,
        fill: backfill_name_index_pages,
        progress: progress::names_progress,
    },
    Index {
        name: "copies",
        rows: &[],
        follow: Some(plan_archive_and_copy_order_update),
        fill: |decision| Ok(copies::backfill_and_sweep_next_page(decision)?),
        progress: |_| Ok(None),
    },
    Index {
        name: "bytes",
        rows: &[(bytes::ITEMS_BY_BYTES.id, &[]), (bytes::ITEMS_BY_SHA256.id, &[]), (bytes::CAUGHT_UP.id, &[])],
        follow: Some(|_, changes| {
            let requests = request::open::changed_requests(changes)?;
            Ok(Box::new(move |rows, entry| {
                requests.iter().try_for_each(|row| request::open::update_requested_items_index(rows, row, entry.wall))
            }))
        }),
        fill: catch_up::backfill_next_page,
        progress: progress::bytes_progress,
    },
    Index {
        name: "recordings",
        rows: &[
            (SHARED.id, &[Number::NamedByActivity as u8]),
            (SHARED.id, &[Number::TargetsByItem as u8]),
            (SHARED.id, &[Number::RestrictionsToDecide as u8]),
            (SHARED.id, &[Number::Filled as u8]),
        ],
        follow: Some(recordings::plan_update),
        fill: recordings::fill_next_page,
        progress: progress::recordings_progress,
    },
    Index {
        name: "namesakes",
        rows: &[(SHARED.id, &[Number::NamesakesFiled as u8])],
        follow: None,
        fill: |decision| Ok(companion::earlier::backfill_next_page(decision.rows)?),
        progress: |rows| companion::FILED.read(rows, ()).map(progress::items_progress),
    },
    Index {
        name: "mergers",
        rows: &[],
        follow: Some(mergers::plan_refiling_for_ended_units),
        fill: |decision| Ok(mergers::reindex_next_page_of_ended_units(decision.rows)?),
        progress: |_| Ok(None),
    },
    Index {
        name: "protections",
        rows: &[(SHARED.id, &[Number::DecisionsReviewed as u8])],
        follow: None,
        fill: review::restore_protections_next_page,
        progress: |rows| bytes::REVIEWED.read(rows, ()).map(progress::items_progress),
    },
    Index {
        name: "ties",
        rows: &[(SHARED.id, &[Number::TiesFiled as u8])],
        // The index of recordings files a changed item again, because it must know of the new ties.
        follow: None,
        fill: review::tie_next_page_of_items,
        progress: |rows| bytes::TIES_FILED.read(rows, ()).map(progress::items_progress),
    },
];

/// The indexes of reports and inboxes, which a tick fills last.
pub(crate) const OF_WORK: &[Index] = &[
    Index {
        name: "starts",
        rows: &[(starts::STARTS.id, &(starts::StartKind::Activities as u64).to_be_bytes()), (starts::FILED.id, &[])],
        follow: Some(|before, changes| {
            let touched = starts::affected_rows(before, changes)?;
            Ok(Box::new(|rows, _| touched.update_index(rows)))
        }),
        fill: |decision| Ok(starts::backfill_next_page(decision.rows)?),
        progress: progress::starts_progress,
    },
    Index {
        name: "tasks",
        rows: &[(pending::PENDING.id, &[]), (pending::UNCHECKED.id, &[]), (pending::FILED.id, &[])],
        follow: Some(|before, changes| {
            let touched = pending::affected_rows(before, changes)?;
            Ok(Box::new(|rows, _| touched.update_index(rows)))
        }),
        fill: |decision| Ok(pending::backfill_next_page(decision.rows)?),
        progress: progress::pending_tasks_progress,
    },
];

pub fn all_indexes() -> impl Iterator<Item = &'static Index> {
    OF_CATALOGUE.iter().chain(OF_WORK)
}

/// The indexes that are not whole, in the order in which [`FillIndex`] takes them.
pub fn list_unfilled(rows: &dyn Rows) -> Result<Vec<(&'static Index, Progress)>, RowError> {
    let mut found = Vec::new();
    // An empty cluster learns only at its next tick that it has nothing to fill.
    let has_items = COUNTERS.read(rows, &())?.is_some_and(|counters| counters.items > 0);
    if has_items || !TOMBSTONES.scan(rows, &(), None, 1)?.is_empty() {
        for index in all_indexes() {
            found.extend((index.progress)(rows)?.map(|progress| (index, progress)));
        }
    }
    Ok(found)
}

/// When the leader began to fill the indexes after the last upgrade.
pub fn filling_since(rows: &dyn Rows) -> Result<Option<UnixMillis>, RowError> {
    Ok(FILLING_SINCE.read(rows, ())?.filter(|(version, _)| *version == rules::CURRENT).map(|(_, since)| since))
}

/// Returns the number of pages that it has filled.
pub(crate) fn fill_first_unfilled_index(decision: &mut Decision<'_>, _: &FillIndex) -> Result<u32, Stop> {
    decision.require_calling_node()?;
    let Some((index, _)) = list_unfilled(&*decision.rows)?.into_iter().next() else { return Ok(0) };
    if filling_since(&*decision.rows)?.is_none() {
        FILLING_SINCE.write(decision.rows, (), &(rules::CURRENT, decision.wall));
    }
    (index.fill)(decision).map(|()| 1)
}

/// Writes the changes of a command, and brings every index in line.
pub(crate) fn write_changes_and_update_indexes(
    rows: &mut dyn Rows,
    changes: Changes,
    entry: &Entry<'_>,
) -> Result<(), RowError> {
    let following = all_indexes().filter_map(|index| index.follow);
    let updates = following.map(|follow| follow(rows, &changes)).collect::<Result<Vec<_>, _>>()?;
    for ((table, key), value) in changes {
        match value {
            Some(value) => rows.write(table, &key, value),
            None => rows.remove(table, &key),
        }
    }
    updates.into_iter().try_for_each(|update| update(rows, entry))
}

/// Fills the next page of each.
pub(crate) fn fill_next_pages(decision: &mut Decision<'_>, indexes: &[Index]) -> Result<(), Stop> {
    indexes.iter().try_for_each(|index| (index.fill)(decision))
}

fn plan_archive_and_copy_order_update(_: &dyn Rows, changes: &Changes) -> Result<Update, RowError> {
    // The index of recordings passes restrictions on to other items.
    let items = copies::changed_items(changes);
    Ok(Box::new(move |rows, entry| {
        copies::update_archives_after_command(rows, &items, (entry.seq, entry.wall))?;
        holders::update_copy_orders(rows, &items)?;
        lag::count_unarchived_urgent_decision(rows, entry.seq, entry.records)
    }))
}

fn backfill_name_index_pages(decision: &mut Decision<'_>) -> Result<(), Stop> {
    for register in Register::ALL {
        let table = match register {
            Register::Case => CASES.id,
            Register::Device => DEVICES.id,
            Register::Unit => UNITS.id,
            Register::Principal => PRINCIPALS.id,
            Register::Activity => ACTIVITIES.id,
            Register::Hold => HOLDS.id,
        };
        names::backfill_next_page(decision.rows, register, table)?;
    }
    Ok(())
}
