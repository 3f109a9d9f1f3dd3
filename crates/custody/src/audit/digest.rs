//! The retention digest (rule C3): once an hour a record commits to every row that decides how long anything is kept.
//!
//! [`crate::apply()`] keeps the sum ([`SetHash`]) as rows change, in the entry that changes them, so that the hourly record
//! costs the same for ten items and for a million. The sum is a row itself: it goes with snapshots, and every replica has
//! the same. A digest says how the rows stood after every record before its own. [`crate::audit::replay`] makes them anew.

use std::collections::BTreeMap;

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::{
    RecordSeq, Rule, UnixMillis,
    rows::{RowError, Rows, Table, TableId},
    set_hash::SetHash,
};

use crate::{
    audit::retained,
    base::{clock, record::Fact, step::Stop},
    registers::decision::Decision,
};

/// The stored retention digest.
pub const RETENTION_DIGEST: Table<(), DigestRow> = Table::new(99, "retention_digest");

/// How often a digest is recorded, by compliance time.
pub const EVERY_MS: i64 = 3600 * 1000;

/// Rows that are read at once where the sum has to be made anew.
const PAGE_ROWS: usize = 1000;

/// The sum, and the newest record of it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DigestRow {
    /// The sum over all rows that count, as [`SetHash::to_bytes`] gives it.
    #[n(0)]
    pub sum: ByteVec,
    /// How many there are.
    #[n(1)]
    pub rows: u64,
    /// The newest record of it.
    #[n(2)]
    pub newest: Option<NewestDigest>,
}

/// The newest record of a digest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NewestDigest {
    #[n(0)]
    pub seq: RecordSeq,
    /// Compliance time.
    #[n(1)]
    pub t: UnixMillis,
}

/// The sum and the number of rows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RowHashSum {
    /// The sum.
    pub hash: SetHash,
    pub rows: u64,
}

impl RowHashSum {
    /// Takes a row in, or the row that it replaces out.
    pub fn apply_row_change(&mut self, table: TableId, key: &[u8], old: Option<&[u8]>, new: Option<&[u8]>) {
        if old == new {
            return;
        }
        if let Some(old) = old {
            self.hash.subtract_row(table, key, old);
            self.rows -= 1;
        }
        if let Some(new) = new {
            self.hash.add_row(table, key, new);
            self.rows += 1;
        }
    }
}

/// The digest row, where there is one.
pub fn read_digest_row(rows: &(impl Rows + ?Sized)) -> Result<Option<DigestRow>, RowError> {
    RETENTION_DIGEST.read(rows, &())
}

/// The sum over all rows, from the rows themselves: what the kept one is compared with.
pub fn recompute_sum_from_all_rows(rows: &(impl Rows + ?Sized)) -> Result<RowHashSum, RowError> {
    let mut sum = RowHashSum::default();
    let mut after = Vec::new();
    loop {
        let page = retained::read_page(rows, &after, PAGE_ROWS)?;
        let Some((last, _)) = page.last() else { return Ok(sum) };
        after.clone_from(last);
        for (key, value) in &page {
            let (table, key) = key.split_first().expect("a stored key begins with its table");
            sum.apply_row_change(TableId(*table), key, None, Some(value));
        }
    }
}

/// The kept sum. A state from before there was one has none: it is made once, from all rows.
pub fn read_or_recompute_sum(rows: &(impl Rows + ?Sized)) -> Result<RowHashSum, RowError> {
    match read_digest_row(rows)? {
        Some(row) => sum_in_row(&row),
        None => recompute_sum_from_all_rows(rows),
    }
}

/// The sum that a row holds.
pub fn sum_in_row(row: &DigestRow) -> Result<RowHashSum, RowError> {
    let hash = SetHash::from_bytes(&row.sum).ok_or_else(|| RowError::Corrupt {
        table: RETENTION_DIGEST.name,
        detail: format!("a sum has {} bytes", row.sum.len()),
    })?;
    Ok(RowHashSum { hash, rows: row.rows })
}

/// The change that a command makes to the sum, from the rows before it and its changes.
pub(crate) fn sum_after_changes(
    rows: &dyn Rows,
    changes: &BTreeMap<(TableId, Vec<u8>), Option<Vec<u8>>>,
) -> Result<Option<RowHashSum>, RowError> {
    let mut sum = None;
    for ((table, key), new) in changes {
        if !retained::affects_retention(*table) {
            continue;
        }
        let kept =
            |bytes: Option<&[u8]>| bytes.map(|bytes| retained::retention_relevant_bytes(*table, bytes)).transpose();
        let old = kept(rows.read(*table, key)?.as_deref())?.flatten();
        let new = kept(new.as_deref())?.flatten();
        if old != new {
            let sum = match &mut sum {
                Some(sum) => sum,
                none => none.insert(self::read_or_recompute_sum(rows)?),
            };
            sum.apply_row_change(*table, key, old.as_deref(), new.as_deref());
        }
    }
    Ok(sum)
}

/// Writes the sum as it is after a command, beside what the command wrote of it.
pub(crate) fn write_sum(rows: &mut dyn Rows, sum: &RowHashSum) -> Result<(), RowError> {
    let newest = read_digest_row(&*rows)?.and_then(|row| row.newest);
    write_digest_row(rows, sum, newest);
    Ok(())
}

/// Records the digest where an hour has begun since the last. Every tick of the clock does this before anything else: the
/// digest is of the rows after all records before this tick.
pub(crate) fn record_digest_if_hour_passed(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let t = clock::read(&*decision.rows)?.t;
    let row = read_digest_row(&*decision.rows)?;
    let newest = row.as_ref().and_then(|row| row.newest);
    let hour = |t: UnixMillis| t.0.div_euclid(EVERY_MS);
    if newest.is_some_and(|newest| hour(newest.t) >= hour(t)) {
        return Ok(());
    }
    let sum = match &row {
        Some(row) => sum_in_row(row)?,
        None => recompute_sum_from_all_rows(&*decision.rows)?,
    };
    let mut facts = facts!(Digest = sum.hash.digest().as_slice(), Count = sum.rows);
    if let Some(newest) = newest {
        facts.insert(Fact::EarlierDigest, newest.seq.0.into());
    }
    let seq = decision.append_record(Act::LedgerDigest, Rule::C3, Vec::new(), facts);
    write_digest_row(decision.rows, &sum, Some(NewestDigest { seq, t }));
    Ok(())
}

fn write_digest_row(rows: &mut dyn Rows, sum: &RowHashSum, newest: Option<NewestDigest>) {
    let row = DigestRow { sum: sum.hash.to_bytes().into(), rows: sum.rows, newest };
    RETENTION_DIGEST.write(rows, &(), &row);
}
