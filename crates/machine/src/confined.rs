//! Confines a panic in the rules to the command that they were deciding, so that the node goes on.
//!
//! Every replica runs the same rules on the same command and rows. A panic on one replica would therefore recur on all,
//! and at every restart, because the entry stays in the log. So every replica refuses the command instead. Reading
//! stored rows can fail on one replica alone, so it is not confined (`Outside`): a panic there ends the process like
//! any broken invariant, and so does running out of memory (`docs/dev/design/consensus.md`).

use std::{
    any::Any,
    cell::Cell,
    ops::Bound,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
};

use strongroom_types::{
    Refusal,
    rows::{Overlay, RowError, Rows, StoredRow, TableId},
};

use crate::error::internal_refusal;

thread_local! {
    static CONFINED: Cell<bool> = const { Cell::new(false) };
}

/// Whether a panic on this thread fails only the current command. If so, the panic hook does not end the process.
#[must_use]
pub fn is_confined() -> bool {
    CONFINED.get()
}

/// The refusal that `rules` give, if any, without their writes. A panic in them is a refusal too.
pub fn dry_run(
    rows: &dyn Rows,
    rules: impl FnOnce(&mut dyn Rows) -> Result<Option<Refusal>, RowError>,
) -> Result<Option<Refusal>, RowError> {
    let ended = run_rules_atomically(&mut Overlay::new(rows), rules)?;
    Ok(ended.unwrap_or_else(|Panicked(error)| Some(internal_refusal(std::io::Error::other(error)))))
}

/// The message of a panic in the rules.
pub(crate) struct Panicked(pub(crate) String);

/// Runs `rules` on an overlay, and copies their writes to `rows` only on success. A panic or an error discards them.
pub(crate) fn run_rules_atomically<T>(
    rows: &mut dyn Rows,
    rules: impl FnOnce(&mut dyn Rows) -> Result<T, RowError>,
) -> Result<Result<T, Panicked>, RowError> {
    let outside = Outside(&*rows);
    let mut overlay = Overlay::new(&outside);
    CONFINED.set(true);
    let ended = catch_unwind(AssertUnwindSafe(|| rules(&mut overlay)));
    let answer = match (ended, CONFINED.replace(false)) {
        (Ok(answer), _) => answer?,
        (Err(panic), true) => return Ok(Err(Panicked(panic_message(&*panic)))),
        (Err(panic), false) => resume_unwind(panic),
    };
    for ((table, key), value) in overlay.into_changes() {
        match value {
            Some(value) => rows.write(table, &key, value),
            None => rows.remove(table, &key),
        }
    }
    Ok(Ok(answer))
}

/// Wraps the database, which can fail on one replica alone. A panic in it leaves `CONFINED` false.
struct Outside<'a>(&'a dyn Rows);

impl Outside<'_> {
    fn read_with_panics_fatal<T>(&self, look: impl FnOnce(&dyn Rows) -> T) -> T {
        CONFINED.set(false);
        let found = look(self.0);
        CONFINED.set(true);
        found
    }
}

impl Rows for Outside<'_> {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
        self.read_with_panics_fatal(|rows| rows.read(table, key))
    }

    fn scan(&self, table: TableId, from: &[u8], to: Bound<&[u8]>, limit: usize) -> Result<Vec<StoredRow>, RowError> {
        self.read_with_panics_fatal(|rows| rows.scan(table, from, to, limit))
    }

    fn write(&mut self, _: TableId, _: &[u8], _: Vec<u8>) {
        unreachable!("an overlay writes nothing below itself");
    }

    fn remove(&mut self, _: TableId, _: &[u8]) {
        unreachable!("an overlay removes nothing below itself");
    }
}

fn panic_message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    text.or_else(|| panic.downcast_ref::<String>().cloned()).unwrap_or_else(|| "a panic without words".to_owned())
}

#[cfg(test)]
mod tests {
    use strongroom_types::rows::MemoryRows;

    use super::*;

    const TABLE: TableId = TableId(1);

    /// A database that panics on every read.
    struct Broken;

    impl Rows for Broken {
        fn read(&self, _: TableId, _: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
            panic!("the disk is gone");
        }

        fn scan(&self, _: TableId, _: &[u8], _: Bound<&[u8]>, _: usize) -> Result<Vec<StoredRow>, RowError> {
            panic!("the disk is gone");
        }

        fn write(&mut self, _: TableId, _: &[u8], _: Vec<u8>) {}

        fn remove(&mut self, _: TableId, _: &[u8]) {}
    }

    #[test]
    fn what_panicked_wrote_nothing_and_what_ended_well_wrote_all() {
        let mut rows = MemoryRows::default();
        let ended = run_rules_atomically(&mut rows, |rows| {
            rows.write(TABLE, b"half", vec![1]);
            assert!(is_confined() && rows.read(TABLE, b"other")?.is_none() && is_confined());
            let zero = rows.scan(TABLE, b"x", Bound::Unbounded, 9)?.len();
            Ok(1 / zero)
        });
        assert!(ended.expect("reads").is_err_and(|Panicked(text)| text.contains("divide by zero")));
        assert!(!is_confined());
        assert_eq!(rows, MemoryRows::default());
        let ended = run_rules_atomically(&mut rows, |rows| {
            rows.write(TABLE, b"whole", vec![1]);
            Ok(7)
        });
        assert!(ended.expect("reads").is_ok_and(|answer| answer == 7));
        assert_eq!(rows.read(TABLE, b"whole").expect("reads"), Some(vec![1]));
    }

    #[test]
    fn a_panic_in_a_dry_run_is_a_refusal() {
        let rows = MemoryRows::default();
        assert!(dry_run(&rows, |_| Ok(None)).expect("reads").is_none());
        let refusal = dry_run(&rows, |_| panic!("a rule is wrong")).expect("reads").expect("is refused");
        assert_eq!(refusal.reason.kind(), strongroom_types::ErrorKind::WeAreBroken);
    }

    #[test]
    fn a_database_that_panics_is_no_answer_of_the_rules() {
        let ended = catch_unwind(|| {
            run_rules_atomically(&mut Broken, |rows| rows.read(TABLE, b"any")).map(|ended| ended.is_ok())
        });
        let panic = ended.expect_err("the panic goes on");
        assert_eq!(panic_message(&*panic), "the disk is gone");
        assert!(!is_confined());
    }
}
