//! Indexes: tables that follow from other tables. Each is declared once here.
//!
//! [`crate::apply()`] shows every index the rows that a command changes, so no rule has to remember it. Each tick has it fill
//! a page from the rows that are older than the index. Filling it again gives the same rows.

mod mergers;
mod recordings;

use std::collections::BTreeMap;

use strongroom_types::{
    RecordSeq, UnixMillis,
    rows::{RowError, Rows, TableId},
};

use crate::{
    archive::{copies, lag},
    base::{
        names::{self, Register},
        record::Record,
        rules::Rules,
        step::Stop,
        subtable::{Number, SHARED},
    },
    catch_up,
    field::activity::ACTIVITIES,
    holders,
    item::{bytes, companion, index, quota},
    keeping::{case::CASES, hold::HOLDS, standing},
    pending,
    registers::{access::PRINCIPALS, decision::Decision, equipment::DEVICES, unit::UNITS},
    request,
    search::filing,
    starts,
};

pub struct Index {
    pub name: &'static str,
    /// The first rules version that keeps it.
    pub since: Rules,
    /// The rows that filling makes, its own progress included: tables, each with a prefix of keys. Rows that also hold
    /// something of their own, such as where an archive has put an item, are not among them.
    pub rows: &'static [(TableId, &'static [u8])],
    /// None where the rules write the index themselves, because they read it again in the same command.
    follow: Option<Follow>,
    fill: fn(&mut Decision<'_>) -> Result<(), Stop>,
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
        name: "items by device and time",
        since: Rules(1),
        rows: &[(index::ITEMS_BY_DEVICE.id, &[]), (index::ITEMS_BY_TIME.id, &[]), (index::INDEXED.id, &[])],
        follow: None,
        fill: |decision| Ok(index::catch_up(decision.rows)?),
    },
    Index { name: "quotas", since: Rules(1), rows: &[], follow: None, fill: |it| Ok(quota::catch_up(it.rows)?) },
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
    },
    Index {
        name: "names",
        since: Rules(4),
        rows: &[(names::SPELLINGS.id, &[]), (names::LOOK_ALIKES.id, &[]), (names::FILED.id, &[])],
        follow: None,
        fill: fill_names,
    },
    Index {
        name: "copies in archives and at holders",
        since: Rules(1),
        rows: &[],
        follow: Some(follow_standings),
        fill: |decision| Ok(copies::catch_up(decision)?),
    },
    Index {
        name: "items by bytes and by request",
        since: Rules(5),
        rows: &[(bytes::ITEMS_BY_BYTES.id, &[]), (bytes::ITEMS_BY_SHA256.id, &[]), (bytes::CAUGHT_UP.id, &[])],
        follow: Some(|_, changes, _| {
            let requests = request::open::touched(changes)?;
            Ok(Box::new(move |rows, entry| {
                requests.iter().try_for_each(|row| request::open::follow(rows, row, entry.wall))
            }))
        }),
        fill: catch_up::next_page,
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
    },
    Index {
        name: "namesakes",
        since: Rules(6),
        rows: &[(SHARED.id, &[Number::NamesakesFiled as u8])],
        follow: None,
        fill: |decision| Ok(companion::catch_up(decision.rows)?),
    },
    Index {
        name: "search in merged units",
        since: Rules(6),
        rows: &[],
        follow: Some(mergers::follow),
        fill: |decision| Ok(mergers::fill(decision.rows)?),
    },
];

/// The indexes of reports and inboxes, which a tick fills last.
pub(crate) const OF_WORK: &[Index] = &[
    Index {
        name: "starts",
        since: Rules(5),
        rows: &[(starts::STARTS.id, &(starts::Of::Activities as u64).to_be_bytes()), (starts::FILED.id, &[])],
        follow: Some(|before, changes, _| {
            let touched = starts::touched(before, changes)?;
            Ok(Box::new(|rows, _| touched.file(rows)))
        }),
        fill: |decision| Ok(starts::catch_up(decision.rows)?),
    },
    Index {
        name: "open tasks",
        since: Rules(5),
        rows: &[(pending::PENDING.id, &[]), (pending::UNCHECKED.id, &[]), (pending::FILED.id, &[])],
        follow: Some(|before, changes, _| {
            let touched = pending::touched(before, changes)?;
            Ok(Box::new(|rows, _| touched.file(rows)))
        }),
        fill: |decision| Ok(pending::catch_up(decision.rows)?),
    },
];

pub fn all() -> impl Iterator<Item = &'static Index> {
    OF_CATALOGUE.iter().chain(OF_WORK)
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
