//! The version of the rules. This program decides by one version, and a node starts only on rows of that version.

use strongroom_types::rows::{RowError, Rows, Table};

/// The version by which this program decides.
pub const CURRENT: u32 = 8;

/// The version that the rows are of. Absent: 1.
pub const VERSION: Table<(), u32> = Table::new(215, "rules_version");

/// The version that these rows are of.
pub fn stored_version(rows: &(impl Rows + ?Sized)) -> Result<u32, RowError> {
    Ok(VERSION.read(rows, &())?.unwrap_or(1))
}
