//! Jumps of most voters' wall clocks. Records follow those clocks, so the ledger says where their time broke.
//!
//! Nothing here can tell whether the time before a jump was right, or the time after it.

use strongroom_profile::act::Act;
use strongroom_types::{
    RecordSeq, Rule, UnixMillis,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::clock::{self, ClockRow},
    keeping::outage::OUTAGES,
    registers::decision::Decision,
};

pub const JUMP: Table<(), ClockJumpRow> = Table::new(224, "clock_jump");

/// A shorter step is no event.
pub const JUMP_MS_MIN: u64 = 10 * 60 * 1000;
/// A jump is news over a weekend.
const NEWS_MS: i64 = 3 * 24 * 3600 * 1000;

/// The newest jump.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ClockJumpRow {
    #[n(0)]
    pub seq: RecordSeq,
    #[n(1)]
    pub by_ms: i64,
    /// The record of the jump that undid it.
    #[n(2)]
    pub back: Option<RecordSeq>,
    /// Compliance time at the later of the two.
    #[n(3)]
    t: UnixMillis,
}

/// The jump of the last days, if there was one.
pub fn recent_clock_jump(rows: &dyn Rows) -> Result<Option<ClockJumpRow>, RowError> {
    let t = clock::read(rows)?.t;
    Ok(JUMP.read(rows, &())?.filter(|row| t.ms_since(row.t) < NEWS_MS))
}

/// Done after a tick that found no outage, with the clock as it was before.
pub(crate) fn record_clock_jump_if_any(decision: &mut Decision<'_>, before: &ClockRow) -> Result<(), RowError> {
    let after = clock::read(decision.rows)?;
    let by_ms = after.unexplained_drift_ms().saturating_sub(before.unexplained_drift_ms());
    if before.ticks == 0 || by_ms.unsigned_abs() < JUMP_MS_MIN {
        return Ok(());
    }
    let facts = facts!(From = before.wall, To = after.wall);
    let seq = decision.append_record(Act::ClockJump, Rule::C2, Vec::new(), facts);
    let is_undone = |row: &ClockJumpRow| {
        row.back.is_none() && row.by_ms.saturating_add(by_ms).unsigned_abs() < row.by_ms.unsigned_abs() / 2
    };
    // Voters that boot with their clocks ahead record that as an outage, and setting them right is the first jump.
    let outage = OUTAGES.scan(&*decision.rows, &(), None, 1)?.pop().map(|(_, outage)| outage).filter(|outage| {
        by_ms < 0
            && after.t.ms_since(outage.t) < NEWS_MS
            && outage.right_ms.unsigned_abs() + JUMP_MS_MIN > by_ms.unsigned_abs()
    });
    let row = match (JUMP.read(&*decision.rows, &())?.filter(is_undone), outage) {
        (Some(row), _) => ClockJumpRow { back: Some(seq), t: after.t, ..row },
        (None, Some(outage)) => {
            ClockJumpRow { seq: outage.seq, by_ms: by_ms.saturating_neg(), back: Some(seq), t: after.t }
        }
        (None, None) => ClockJumpRow { seq, by_ms, back: None, t: after.t },
    };
    JUMP.write(decision.rows, &(), &row);
    Ok(())
}
