//! Lists, page by page: all are bounded and continued alike.

use std::cell::Cell;

use bytes::Bytes;
use prost::Message;
use strongroom_custody::{
    base::step::Stop,
    registers::{access::within_unit, unit::UNITS},
};
use strongroom_proto::convert;
use strongroom_types::{
    Refusal, UnitId, limits, msg,
    rows::{Key, RowError, Rows, Table},
};

use crate::edge::ReadContext;

/// Bytes of rows in one answer: the largest message, with room for what surrounds them.
pub(super) const BYTES_MAX: usize = limits::MESSAGE_BYTES_MAX / 2;
/// Rows that one page looks through; a filter that fits few of them gives short pages.
pub(super) const ROWS_MAX: usize = 10 * limits::PAGE_ROWS_MAX;

/// Which page of a list is asked for.
pub(super) struct Page {
    size: usize,
    after: Option<Vec<u8>>,
    looked: Cell<usize>,
    is_over: Cell<bool>,
    skipped: Cell<Option<Vec<u8>>>,
}

impl Page {
    /// From the two fields that every request for a list has.
    pub(super) fn of(size: u32, token: &[u8]) -> Self {
        let after = Some(token.to_vec()).filter(|token| !token.is_empty());
        Self {
            size: self::size(size),
            after,
            looked: Cell::new(0),
            is_over: Cell::new(false),
            skipped: Cell::new(None),
        }
    }

    /// Says that the row at hand and those behind it are no part of the list.
    pub(super) fn end(&self) {
        self.is_over.set(true);
    }

    /// Whether [`Self::end`] was said.
    pub(super) const fn is_over(&self) -> bool {
        self.is_over.get()
    }

    /// Says that the rows behind the one at hand, up to and with this key, are no part of the list.
    pub(super) fn skip_through(&self, key: Vec<u8>) {
        // So many were fetched for nothing.
        self.looked_at(self.size);
        self.skipped.set(Some(key));
    }

    /// Counts what `show` looks at besides its row.
    pub(super) fn looked_at(&self, rows: usize) {
        self.looked.set(self.looked.get() + rows);
    }

    /// What `show` makes of the rows whose keys begin with `within`, until the page is full, and the token of the next page:
    /// empty after the last.
    pub(super) fn fill<K: Key, V, M: Message, S: IntoIterator<Item = M>>(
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
        // A token from before the list would begin with rows that are not the caller's to see.
        if after.as_ref().is_some_and(|token| !token.starts_with(&within.to_bytes())) {
            return Err(Refusal::invalid(msg!("page-token-wrong-list")).into());
        }
        let (mut shown, mut bytes) = (Vec::new(), 0);
        'scan: loop {
            // One more than fits says whether there is a next page.
            let found = table.scan(rows, within, after.as_deref(), self.size + 1)?;
            let are_last = found.len() <= self.size;
            for (key, row) in found {
                if shown.len() >= self.size || bytes > BYTES_MAX || self.looked.get() >= ROWS_MAX {
                    return Ok((shown, after.unwrap_or_default().into()));
                }
                self.looked_at(1);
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

/// Rows of one unit, or of all of them, unit after unit.
pub(super) struct OfUnit(Option<UnitId>);

impl OfUnit {
    /// The unit that is asked for or else the caller's own; somebody of the whole agency who names none sees all.
    pub(super) fn asked(look: &ReadContext<'_>, unit_id: &str) -> Result<Self, Stop> {
        let unit = convert::optional_parsed("unit_id", unit_id)?.or_else(|| look.principal.unit.clone());
        if let Some(unit) = &unit {
            // A name that was mistyped is no empty list.
            UNITS.read(look.rows, unit)?.ok_or_else(|| Refusal::not_found(msg!("the-unit", unit)))?;
            within_unit(&look.principal, unit)?;
        }
        Ok(Self(unit))
    }
}

impl Key for OfUnit {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        self.0.iter().for_each(|unit| unit.write_to(bytes));
    }
}

/// The end of a row's key, where that is an id or a number of fixed length.
pub(super) fn key_end<const N: usize, K, V>(table: &Table<K, V>, key: &[u8]) -> Result<[u8; N], RowError> {
    let corrupt = || RowError::Corrupt { table: table.name, detail: "a key is too short".to_owned() };
    key.last_chunk().copied().ok_or_else(corrupt)
}

/// Page size as asked, within its limit.
pub(super) fn size(asked: u32) -> usize {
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

    fn unit(name: &str) -> UnitId {
        name.parse().expect("a name")
    }

    fn rows() -> MemoryRows {
        let mut rows = MemoryRows::default();
        for (name, number) in [("a", 1), ("b", 2), ("b", 3), ("b", 4), ("b", 5), ("c", 6)] {
            NUMBERS.write(&mut rows, &(unit(name), number), &number);
        }
        rows
    }

    /// Numbers of a unit that are not 3, as messages.
    fn page(size: u32, token: &[u8]) -> Result<(Vec<u64>, Bytes), Stop> {
        Page::of(size, token).fill(&rows(), &NUMBERS, &unit("b"), |_, number| Ok(Some(number).filter(|it| *it != 3)))
    }

    #[test]
    fn pages_are_full_and_follow_each_other_to_an_end() {
        let (first, next) = page(2, &[]).expect("reads");
        assert_eq!(first, [2, 4], "what is left out makes no page shorter");
        let (last, end) = page(2, &next).expect("reads");
        assert_eq!((last, end), (vec![5], Bytes::new()));
        assert_eq!(page(3, &[]).expect("reads"), (vec![2, 4, 5], Bytes::new()), "a full last page has no next");
    }

    #[test]
    fn a_list_may_end_before_its_table_does() {
        let page = Page::of(9, &(unit("b"), 2).to_bytes());
        let show = |_: &[u8], number| {
            if number == 5 {
                page.end();
            }
            Ok(Some(number))
        };
        let found = page.fill(&rows(), &NUMBERS, &(), show).expect("reads");
        assert_eq!(found, (vec![3_u64, 4], Bytes::new()), "neither 5 nor what is behind it");
    }

    #[test]
    fn a_token_of_another_list_shows_nothing_of_it() {
        for token in [(unit("a"), 0).to_bytes(), vec![0], (unit("c"), 0).to_bytes()] {
            assert!(matches!(page(9, &token), Err(Stop::Refused(_))), "{token:?}");
        }
    }

    #[test]
    fn what_costs_much_ends_a_page_that_shows_something() {
        let page = Page::of(9, &[]);
        let (shown, next) = page
            .fill(&rows(), &NUMBERS, &unit("b"), |_, number| {
                page.looked_at(ROWS_MAX);
                Ok(Some(number))
            })
            .expect("reads");
        assert_eq!((shown, next), (vec![2], (unit("b"), 2).to_bytes().into()));
    }
}
