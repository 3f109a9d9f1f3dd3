//! Pagination: every list is bounded and continued in the same way.

use std::cell::Cell;

use bytes::Bytes;
use prost::Message;
use strongroom_custody::{
    base::step::Stop,
    registers::{access::require_within_unit, unit::UNITS},
};
use strongroom_proto::convert;
use strongroom_types::{
    Refusal, UnitId, limits, msg,
    rows::{Key, RowError, Rows, Table},
};

use crate::edge::ReadContext;

/// The most bytes of rows in one answer: half the largest message, which leaves space for the rest.
pub(super) const BYTES_MAX: usize = limits::MESSAGE_BYTES_MAX / 2;
/// The most rows that one page scans, so a selective filter gives short pages.
pub(super) const ROWS_MAX: usize = 10 * limits::PAGE_ROWS_MAX;

/// A requested page of a list.
pub(super) struct Page {
    size: usize,
    after: Option<Vec<u8>>,
    looked: Cell<usize>,
    is_over: Cell<bool>,
    skipped: Cell<Option<Vec<u8>>>,
}

impl Page {
    /// `size` and `token` are the two fields that every list request has.
    pub(super) fn from_request(size: u32, token: &[u8]) -> Self {
        let after = Some(token.to_vec()).filter(|token| !token.is_empty());
        Self {
            size: self::effective_page_size(size),
            after,
            looked: Cell::new(0),
            is_over: Cell::new(false),
            skipped: Cell::new(None),
        }
    }

    /// Ends the list before the current row.
    pub(super) fn end_list(&self) {
        self.is_over.set(true);
    }

    /// Whether [`Self::end_list`] was called.
    pub(super) const fn has_list_ended(&self) -> bool {
        self.is_over.get()
    }

    /// Skips the rows after the current one, up to and including this key.
    pub(super) fn skip_through(&self, key: Vec<u8>) {
        // Charge for the rows that were fetched and are now discarded.
        self.charge_scanned_rows(self.size);
        self.skipped.set(Some(key));
    }

    /// Charges the scan limit for further rows that `show` reads.
    pub(super) fn charge_scanned_rows(&self, rows: usize) {
        self.looked.set(self.looked.get() + rows);
    }

    /// Maps the rows whose keys begin with `within` through `show` until the page is full. Returns the messages and the
    /// next page's token, which is empty after the last page.
    pub(super) fn fill_from_table<K: Key, V, M: Message, S: IntoIterator<Item = M>>(
        &self,
        rows: &dyn Rows,
        table: &Table<K, V>,
        within: &impl Key,
        mut show: impl FnMut(&[u8], V) -> Result<S, Stop>,
    ) -> Result<(Vec<M>, Bytes), Stop>
    where
        V: minicbor::Encode<()> + for<'b> minicbor::Decode<'b, ()>,
    {
        let mut after = self.after.clone();
        // A token outside the prefix could start at rows that the caller may not see.
        if after.as_ref().is_some_and(|token| !token.starts_with(&within.to_bytes())) {
            return Err(Refusal::invalid(msg!("page-token-wrong-list")).into());
        }
        let mut shown = Vec::new();
        let mut bytes = 0;
        'scan: loop {
            // One extra row shows whether there is a next page.
            let found = table.scan(rows, within, after.as_deref(), self.size + 1)?;
            let are_last = found.len() <= self.size;
            for (key, row) in found {
                if shown.len() >= self.size || bytes > BYTES_MAX || self.looked.get() >= ROWS_MAX {
                    return Ok((shown, after.unwrap_or_default().into()));
                }
                self.charge_scanned_rows(1);
                let told = show(&key, row)?;
                if self.is_over.get() {
                    return Ok((shown, Bytes::new()));
                }
                for message in told {
                    bytes += message.encoded_len();
                    shown.push(message);
                }
                if let Some(through) = self.skipped.take() {
                    after = Some(through.max(key));
                    continue 'scan;
                }
                after = Some(key);
            }
            if are_last {
                return Ok((shown, Bytes::new()));
            }
        }
    }
}

/// A key prefix that selects one unit's rows, or all units' rows in order.
pub(super) struct OfUnit(Option<UnitId>);

impl OfUnit {
    /// The requested unit, or else the caller's own. An agency-wide caller who names none sees all units.
    pub(super) fn requested_or_own(look: &ReadContext<'_>, unit_id: &str) -> Result<Self, Stop> {
        let unit = convert::parse_optional_text("unit_id", unit_id)?.or_else(|| look.principal.unit.clone());
        if let Some(unit) = &unit {
            // A mistyped name gives an error rather than an empty list.
            UNITS.read(look.rows, unit)?.ok_or_else(|| Refusal::not_found(msg!("the-unit", unit)))?;
            require_within_unit(&look.principal, unit)?;
        }
        Ok(Self(unit))
    }

    pub(super) fn includes(&self, unit: &UnitId) -> bool {
        self.0.as_ref().is_none_or(|asked| asked == unit)
    }
}

impl Key for OfUnit {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        self.0.iter().for_each(|unit| unit.write_to(bytes));
    }
}

/// The last `N` bytes of a row's key: an id or a number of fixed length.
pub(super) fn key_suffix<const N: usize, K, V>(table: &Table<K, V>, key: &[u8]) -> Result<[u8; N], RowError> {
    let corrupt = || RowError::Corrupt { table: table.name, detail: "a key is too short".to_owned() };
    key.last_chunk().copied().ok_or_else(corrupt)
}

/// The requested page size, capped at the limit; 0 selects the default.
pub(super) fn effective_page_size(asked: u32) -> usize {
    const DEFAULT: usize = 100;
    match usize::try_from(asked) {
        Ok(0) => DEFAULT,
        Ok(asked) => asked.min(limits::PAGE_ROWS_MAX),
        Err(_) => limits::PAGE_ROWS_MAX,
    }
}

#[cfg(test)]
mod tests {
    use strongroom_types::rows::MemoryRows;

    use super::*;

    const NUMBERS: Table<(UnitId, u64), u64> = Table::new(7, "numbers");

    fn unit_id(name: &str) -> UnitId {
        name.parse().expect("a name")
    }

    fn sample_rows() -> MemoryRows {
        let mut rows = MemoryRows::default();
        for (name, number) in [("a", 1), ("b", 2), ("b", 3), ("b", 4), ("b", 5), ("c", 6)] {
            NUMBERS.write(&mut rows, &(unit_id(name), number), &number);
        }
        rows
    }

    /// A page of unit b's numbers, without 3.
    fn read_sample_page(size: u32, token: &[u8]) -> Result<(Vec<u64>, Bytes), Stop> {
        Page::from_request(size, token).fill_from_table(&sample_rows(), &NUMBERS, &unit_id("b"), |_, number| {
            Ok(Some(number).filter(|it| *it != 3))
        })
    }

    #[test]
    fn pages_are_full_and_follow_each_other_to_an_end() {
        let (first, next) = read_sample_page(2, &[]).expect("reads");
        assert_eq!(first, [2, 4], "what is left out makes no page shorter");
        let (last, end) = read_sample_page(2, &next).expect("reads");
        assert_eq!((last, end), (vec![5], Bytes::new()));
        assert_eq!(
            read_sample_page(3, &[]).expect("reads"),
            (vec![2, 4, 5], Bytes::new()),
            "a full last page has no next"
        );
    }

    #[test]
    fn a_list_may_end_before_its_table_does() {
        let page = Page::from_request(9, &(unit_id("b"), 2).to_bytes());
        let show = |_: &[u8], number| {
            if number == 5 {
                page.end_list();
            }
            Ok(Some(number))
        };
        let found = page.fill_from_table(&sample_rows(), &NUMBERS, &(), show).expect("reads");
        assert_eq!(found, (vec![3_u64, 4], Bytes::new()), "neither 5 nor what is behind it");
    }

    #[test]
    fn a_token_of_another_list_shows_nothing_of_it() {
        for token in [(unit_id("a"), 0).to_bytes(), vec![0], (unit_id("c"), 0).to_bytes()] {
            assert!(matches!(read_sample_page(9, &token), Err(Stop::Refused(_))), "{token:?}");
        }
    }

    #[test]
    fn what_costs_much_ends_a_page_that_shows_something() {
        let page = Page::from_request(9, &[]);
        let (shown, next) = page
            .fill_from_table(&sample_rows(), &NUMBERS, &unit_id("b"), |_, number| {
                page.charge_scanned_rows(ROWS_MAX);
                Ok(Some(number))
            })
            .expect("reads");
        assert_eq!((shown, next), (vec![2], (unit_id("b"), 2).to_bytes().into()));
    }
}
