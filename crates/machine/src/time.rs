//! The time by which machines are judged.

use strongroom_custody::base::clock;
use strongroom_types::{
    UnixMillis,
    rows::{RowError, Rows},
};

/// The committed time that measures how long a node is unreachable: compliance time, minus any amount by which a trial
/// cluster's clock was set ahead.
pub fn time_without_trial_offset(rows: &dyn Rows) -> Result<UnixMillis, RowError> {
    let clock = clock::read(rows)?;
    Ok(clock.t.plus_ms(clock.trial_ms.saturating_neg()))
}
