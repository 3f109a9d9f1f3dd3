//! Items by device and by the time of their recording, so that a list reads about as many rows as it shows.
//!
//! A list by time has what *overlaps* a period, and the key has only the start. So the recordings of a unit are in two groups:
//!
//! ```text
//!  long: more than a day, as wrong clocks have it     all that began before the period ends are looked at
//!  usual                                              only those that began in the period, or on the day before it
//! ```

use minicbor::bytes::ByteVec;
use strongroom_types::{
    DeviceId, ItemId, UnitId, UnixMillis, limits,
    rows::{Key, RowError, Rows, Table},
};

use crate::{
    base::cluster::newest_first_key,
    item::{ITEMS, ItemRow},
};

/// Items of a device, unit by unit, the newest seal first.
pub const ITEMS_BY_DEVICE: Table<(DeviceId, UnitId, u64), RecordedItem> = Table::new(230, "items_by_device");

/// Items of a unit: group, the latest start first, the newest seal first.
pub const ITEMS_BY_TIME: Table<(UnitId, TimeKey), RecordedItem> = Table::new(231, "items_by_time");

/// How far both are made. A state from before they existed has no such row.
pub const INDEXED: Table<(), IndexCoverage> = Table::new(232, "items_indexed");

type TimeKey = (u64, UnixMillis, u64);
const TIME_KEY_BYTES: usize = 24;
const LONG: u64 = 0;
const USUAL: u64 = 1;
const USUAL_MS_MAX: i64 = 24 * 3600 * 1000;

/// An item, and when it was recorded by its device's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RecordedItem {
    #[n(0)]
    pub item: ItemId,
    #[n(1)]
    pub start: UnixMillis,
    #[n(2)]
    pub end: UnixMillis,
}

/// Which items are in the indexes.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum IndexCoverage {
    #[n(0)]
    All,
    /// Those up to this key, and all that were sealed since it began.
    #[n(1)]
    Through(#[n(0)] ByteVec),
}

/// The time that a list asks for; either end may be open.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Period {
    pub from: Option<UnixMillis>,
    /// The first instant that is no part of it.
    pub to: Option<UnixMillis>,
}

impl RecordedItem {
    #[must_use]
    pub const fn from_row(item: ItemId, row: &ItemRow) -> Self {
        Self { item, start: row.description.recorded_start, end: row.description.recorded_end }
    }

    const fn usual_or_long_bucket(&self) -> u64 {
        if self.end.0.saturating_sub(self.start.0) > USUAL_MS_MAX { LONG } else { USUAL }
    }
}

impl Period {
    #[must_use]
    pub fn overlaps(&self, recorded: &RecordedItem) -> bool {
        self.from.is_none_or(|from| recorded.end >= from) && self.to.is_none_or(|to| recorded.start < to)
    }

    /// For a row of [`ITEMS_BY_TIME`] that is outside the period: a key up to which all further rows are outside too.
    #[must_use]
    pub fn key_to_skip_through(&self, key: &[u8], recorded: &RecordedItem) -> Option<Vec<u8>> {
        let is_over_by = |from: UnixMillis| recorded.start.0 < from.0.saturating_sub(USUAL_MS_MAX);
        let start = match self.to {
            _ if recorded.usual_or_long_bucket() == USUAL && self.from.is_some_and(is_over_by) => UnixMillis(i64::MIN),
            Some(to) if recorded.start >= to => to,
            Some(_) | None => return None,
        };
        let mut through = key[..key.len().checked_sub(TIME_KEY_BYTES)?].to_vec();
        (recorded.usual_or_long_bucket(), latest_first_key(start), u64::MAX).write_to(&mut through);
        Some(through)
    }
}

/// Whether every item is in the indexes, so that lists may rely on them.
pub fn is_backfill_complete(rows: &(impl Rows + ?Sized)) -> Result<bool, RowError> {
    Ok(INDEXED.read(rows, &())? == Some(IndexCoverage::All))
}

pub(crate) fn add(rows: &mut dyn Rows, item: ItemId, row: &ItemRow) {
    let recorded = RecordedItem::from_row(item, row);
    ITEMS_BY_DEVICE.write(rows, &device_key(row), &recorded);
    ITEMS_BY_TIME.write(rows, &time_key(&recorded, row), &recorded);
}

pub(crate) fn remove(rows: &mut dyn Rows, item: ItemId, row: &ItemRow) {
    ITEMS_BY_DEVICE.remove(rows, &device_key(row));
    ITEMS_BY_TIME.remove(rows, &time_key(&RecordedItem::from_row(item, row), row));
}

/// Adds the next page of items that were sealed before the indexes existed. Every tick does.
pub(crate) fn backfill_next_page(rows: &mut dyn Rows) -> Result<(), RowError> {
    take_next_backfill_page(rows, &INDEXED, &())?.iter().for_each(|(item, row)| add(rows, *item, row));
    Ok(())
}

/// The next items that an index lacks. From now on, `progress` says that it has them.
pub(crate) fn take_next_backfill_page<K: Key>(
    rows: &mut dyn Rows,
    progress: &Table<K, IndexCoverage>,
    key: &K,
) -> Result<Vec<(ItemId, ItemRow)>, RowError> {
    let after = match progress.read(rows, key)? {
        Some(IndexCoverage::All) => return Ok(Vec::new()),
        Some(IndexCoverage::Through(key)) => Some(Vec::from(key)),
        None => None,
    };
    let page = ITEMS.scan(rows, &(), after.as_deref(), limits::PAGE_ROWS_MAX)?;
    let last = page.get(limits::PAGE_ROWS_MAX - 1);
    progress.write(rows, key, &last.map_or(IndexCoverage::All, |(key, _)| IndexCoverage::Through(key.clone().into())));
    let named = |(key, row): (Vec<u8>, ItemRow)| match ItemId::try_from(key.as_slice()) {
        Ok(item) => Ok((item, row)),
        Err(error) => Err(RowError::Corrupt { table: ITEMS.name, detail: error.to_string() }),
    };
    page.into_iter().map(named).collect()
}

fn device_key(row: &ItemRow) -> (DeviceId, UnitId, u64) {
    (row.description.device.clone(), row.description.unit.clone(), newest_first_key(row.seq.0))
}

fn time_key(recorded: &RecordedItem, row: &ItemRow) -> (UnitId, TimeKey) {
    (
        row.description.unit.clone(),
        (recorded.usual_or_long_bucket(), latest_first_key(recorded.start), newest_first_key(row.seq.0)),
    )
}

const fn latest_first_key(at: UnixMillis) -> UnixMillis {
    UnixMillis(!at.0)
}
