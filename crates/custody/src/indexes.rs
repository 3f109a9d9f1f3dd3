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
        rules::Rules,
        step::Stop,
        subtable::{Number, SHARED, Subtable},
    },
    catch_up,
    field::activity::ACTIVITIES,
    holders,
    item::{bytes, companion, index, quota, tombstone::TOMBSTONES},
    keeping::{case::CASES, hold::HOLDS, standing},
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
    /// The first rules version that keeps it.
    pub since: Rules,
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
    pub(crate) rules: Rules,
    /// Of its first record.
    pub(crate) seq: RecordSeq,
    pub(crate) wall: UnixMillis,
    pub(crate) records: &'a [Record],
}

type Changes = BTreeMap<(TableId, Vec<u8>), Option<Vec<u8>>>;

/// Looks at the rows before the changes are written, and gives what is to be done after that.
type Follow = fn(&dyn Rows, &Changes, Rules) -> Result<Update, RowError>;

type Update = Box<dyn FnOnce(&mut dyn Rows, &Entry<'_>) -> Result<(), RowError>>;

/// The indexes of the catalogue. The order of filling is part of the rules.
pub(crate) const OF_CATALOGUE: &[Index] = &[
    Index {
        name: "times",
        since: Rules(1),
        rows: &[(index::ITEMS_BY_DEVICE.id, &[]), (index::ITEMS_BY_TIME.id, &[]), (index::INDEXED.id, &[])],
        follow: None,
        fill: |decision| Ok(index::catch_up(decision.rows)?),
        progress: |rows| index::INDEXED.read(rows, &()).map(progress::of_items),
    },
    Index {
        name: "quotas",
        since: Rules(4),
        rows: &[],
        follow: None,
        fill: |decision| Ok(quota::catch_up(decision.rows)?),
        progress: |rows| quota::COUNTED.read(rows, &()).map(progress::of_items),
    },
    Index {
        name: "search",
        since: Rules(1),
        rows: &[
            (filing::CARDS.id, &[]),
            (filing::POSTINGS.id, &[]),
            (filing::TEXTS.id, &[]),
            (filing::DAYS.id, &[]),
            (filing::ITEMS_BY_AGE.id, &[]),
            (filing::FILED.id, &[]),
        ],
        follow: Some(|before, changes, _| {
            let touched = filing::touched(before, changes)?;
            Ok(Box::new(|rows, _| filing::refile(rows, touched)))
        }),
        fill: |decision| Ok(filing::catch_up(decision.rows)?),
        progress: |rows| filing::FILED.read(rows, &()).map(progress::of_items),
    },
    Index {
        name: "names",
        since: Rules(4),
        rows: &[(names::SPELLINGS.id, &[]), (names::LOOK_ALIKES.id, &[]), (names::FILED.id, &[])],
        follow: None,
        fill: fill_names,
        progress: progress::of_names,
    },
    Index {
        name: "copies",
        since: Rules(1),
        rows: &[],
        follow: Some(follow_standings),
        fill: |decision| Ok(copies::catch_up(decision)?),
        progress: |_| Ok(None),
    },
    Index {
        name: "bytes",
        since: Rules(5),
        rows: &[(bytes::ITEMS_BY_BYTES.id, &[]), (bytes::ITEMS_BY_SHA256.id, &[]), (bytes::CAUGHT_UP.id, &[])],
        follow: Some(|_, changes, _| {
            let requests = request::open::touched(changes)?;
            Ok(Box::new(move |rows, entry| {
                requests.iter().try_for_each(|row| request::open::follow(rows, row, entry.wall))
            }))
        }),
        fill: catch_up::next_page,
        progress: progress::of_bytes,
    },
    Index {
        name: "recordings",
        since: Rules(6),
        rows: &[
            (SHARED.id, &[Number::NamedByActivity as u8]),
            (SHARED.id, &[Number::TargetsByItem as u8]),
            (SHARED.id, &[Number::RestrictionsToDecide as u8]),
            (SHARED.id, &[Number::Filled as u8]),
        ],
        follow: Some(recordings::follow),
        fill: recordings::fill,
        progress: progress::of_recordings,
    },
    Index {
        name: "namesakes",
        since: Rules(6),
        rows: &[(SHARED.id, &[Number::NamesakesFiled as u8])],
        follow: None,
        fill: |decision| Ok(companion::earlier::catch_up(decision.rows)?),
        progress: |rows| companion::FILED.read(rows, ()).map(progress::of_items),
    },
    Index {
        name: "mergers",
        since: Rules(6),
        rows: &[],
        follow: Some(mergers::follow),
        fill: |decision| Ok(mergers::fill(decision.rows)?),
        progress: |_| Ok(None),
    },
    Index {
        name: "protections",
        since: Rules(7),
        rows: &[(SHARED.id, &[Number::DecisionsReviewed as u8])],
        follow: None,
        fill: review::decisions,
        progress: |rows| bytes::REVIEWED.read(rows, ()).map(progress::of_items),
    },
    Index {
        name: "ties",
        since: Rules(7),
        rows: &[(SHARED.id, &[Number::TiesFiled as u8])],
        // The index of recordings files a changed item again, because it must know of the new ties.
        follow: None,
        fill: review::ties,
        progress: |rows| bytes::TIES_FILED.read(rows, ()).map(progress::of_items),
    },
];

/// The indexes of reports and inboxes, which a tick fills last.
pub(crate) const OF_WORK: &[Index] = &[
    Index {
        name: "starts",
        since: Rules(5),
        rows: &[(starts::STARTS.id, &(starts::StartKind::Activities as u64).to_be_bytes()), (starts::FILED.id, &[])],
        follow: Some(|before, changes, _| {
            let touched = starts::touched(before, changes)?;
            Ok(Box::new(|rows, _| touched.file(rows)))
        }),
        fill: |decision| Ok(starts::catch_up(decision.rows)?),
        progress: progress::of_starts,
    },
    Index {
        name: "tasks",
        since: Rules(5),
        rows: &[(pending::PENDING.id, &[]), (pending::UNCHECKED.id, &[]), (pending::FILED.id, &[])],
        follow: Some(|before, changes, _| {
            let touched = pending::touched(before, changes)?;
            Ok(Box::new(|rows, _| touched.file(rows)))
        }),
        fill: |decision| Ok(pending::catch_up(decision.rows)?),
        progress: progress::of_tasks,
    },
];

pub fn all() -> impl Iterator<Item = &'static Index> {
    OF_CATALOGUE.iter().chain(OF_WORK)
}

/// The indexes of the rules in force that are not whole, in the order in which [`FillIndex`] takes them.
pub fn unfilled(rows: &dyn Rows) -> Result<Vec<(&'static Index, Progress)>, RowError> {
    let (rules, mut found) = (Rules::read(rows)?, Vec::new());
    // An empty cluster learns only at its next tick that it has nothing to fill.
    let has_items = COUNTERS.read(rows, &())?.is_some_and(|counters| counters.items > 0);
    if has_items || !TOMBSTONES.scan(rows, &(), None, 1)?.is_empty() {
        for index in all().filter(|index| index.since.0 <= rules.0) {
            found.extend((index.progress)(rows)?.map(|progress| (index, progress)));
        }
    }
    Ok(found)
}

/// When the leader began to fill the indexes of the rules in force.
pub fn filling_since(rows: &dyn Rows) -> Result<Option<UnixMillis>, RowError> {
    let rules = Rules::read(rows)?;
    Ok(FILLING_SINCE.read(rows, ())?.filter(|(version, _)| *version == rules.0).map(|(_, since)| since))
}

/// Returns the number of pages that it has filled.
pub(crate) fn fill_first(decision: &mut Decision<'_>, _: &FillIndex) -> Result<u32, Stop> {
    decision.node()?;
    let Some((index, _)) = unfilled(&*decision.rows)?.into_iter().next() else { return Ok(0) };
    if filling_since(&*decision.rows)?.is_none() {
        FILLING_SINCE.write(decision.rows, (), &(decision.rules.0, decision.wall));
    }
    (index.fill)(decision).map(|()| 1)
}

/// Writes the changes of a command, and brings every index in line.
pub(crate) fn write(rows: &mut dyn Rows, changes: Changes, entry: &Entry<'_>) -> Result<(), RowError> {
    let following = all().filter(|index| index.since.0 <= entry.rules.0).filter_map(|index| index.follow);
    let updates = following.map(|follow| follow(rows, &changes, entry.rules)).collect::<Result<Vec<_>, _>>()?;
    for ((table, key), value) in changes {
        match value {
            Some(value) => rows.write(table, &key, value),
            None => rows.remove(table, &key),
        }
    }
    updates.into_iter().try_for_each(|update| update(rows, entry))
}

/// Fills the next page of each.
pub(crate) fn fill(decision: &mut Decision<'_>, indexes: &[Index]) -> Result<(), Stop> {
    let rules = decision.rules;
    indexes.iter().filter(|index| index.since.0 <= rules.0).try_for_each(|index| (index.fill)(decision))
}

fn follow_standings(before: &dyn Rows, changes: &Changes, rules: Rules) -> Result<Update, RowError> {
    // From version 6 on, the index of recordings passes restrictions on.
    let items = if rules == Rules(5) { standing::touched(before, changes)? } else { copies::touched(changes) };
    Ok(Box::new(move |rows, entry| {
        copies::follow(rows, &items, (entry.seq, entry.wall))?;
        if rules.knows_standings() {
            holders::follow(rows, &items)?;
            lag::follow(rows, entry.seq, entry.records)?;
        }
        Ok(())
    }))
}

fn fill_names(decision: &mut Decision<'_>) -> Result<(), Stop> {
    for register in Register::ALL {
        let table = match register {
            Register::Case => CASES.id,
            Register::Device => DEVICES.id,
            Register::Unit => UNITS.id,
            Register::Principal => PRINCIPALS.id,
            Register::Activity => ACTIVITIES.id,
            Register::Hold => HOLDS.id,
        };
        names::catch_up(decision.rows, register, table)?;
    }
    Ok(())
}
