//! Removes the rows of logins and invitations that no longer count. Their records stay.
//!
//! Both tables are keyed by digests, so the first byte cuts them into 256 even parts, and each tick looks through one.

use std::ops::Bound;

use strongroom_types::rows::{RowError, Rows, first_key_after_prefix};

use crate::{
    base::clock,
    organisation::enrolment::INVITATIONS,
    registers::{access::PRINCIPALS_BY_KEY, login::LOGINS},
};

/// Rows of one table that a tick looks at.
const PART_ROWS_MAX: usize = 1024;

/// Removes what is over in this tick's part.
pub(crate) fn remove_expired_rows(rows: &mut dyn Rows) -> Result<(), RowError> {
    let clock = clock::read(rows)?;
    let from = [clock.ticks.to_le_bytes()[0]];
    let end = first_key_after_prefix(&from);
    let end = end.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
    for (key, row) in rows.scan(LOGINS.id, &from, end, PART_ROWS_MAX)? {
        if !LOGINS.decode(&row)?.is_recent(&clock) {
            forget_login(rows, &key);
        }
    }
    for (key, row) in rows.scan(INVITATIONS.id, &from, end, PART_ROWS_MAX)? {
        if INVITATIONS.decode(&row)?.until <= clock.wall_at_last_tick() {
            rows.remove(INVITATIONS.id, &key);
        }
    }
    Ok(())
}

/// Ends every login. Restored rows do not know who has logged out since, and their clock stands at the hour of the backup.
pub(crate) fn end_all_logins(rows: &mut dyn Rows) -> Result<(), RowError> {
    let mut after = None::<Vec<u8>>;
    while let Some((key, _)) = LOGINS.scan(rows, &(), after.as_deref(), 1)?.pop() {
        forget_login(rows, &key);
        after = Some(key);
    }
    Ok(())
}

fn forget_login(rows: &mut dyn Rows, key: &[u8]) {
    rows.remove(LOGINS.id, key);
    rows.remove(PRINCIPALS_BY_KEY.id, key);
}
