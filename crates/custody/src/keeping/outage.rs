//! Outages of the compliance clock, and how one that a wrong clock recorded is put right (rule C2).
//!
//! A tick records an outage if the wall clocks of a majority say that more time passed than the voters measured. If
//! those wall clocks were wrong, the outage is wrong too. When they are right again, the sum of outages stays wrong,
//! and disposal stays frozen. A correction (`crate::keeping::correction`) appends the right lengths. It is accepted
//! only if the sum then fits what a majority of wall clocks says now. It changes what T is compared with, never T
//! itself: no retention ends by it, but T can decide again.

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
use strongroom_types::{
    CorrectionId, Joint, Message, RecordSeq, Refusal, Rule, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        clock::{self, CLOCK, ClockRow},
        cluster::newest_first_key,
        step::Stop,
    },
    keeping::correction::{self, Mistake},
    registers::decision::Decision,
};

/// Recorded outages of the compliance clock, newest first: [`newest_first_key`] of the record's sequence.
pub const OUTAGES: Table<u64, OutageRow> = Table::new(70, "outages");

/// The correction of outages that waits, where one does.
pub const OUTAGE_CORRECTION: Table<(), CorrectionId> = Table::new(71, "outage_correction");

/// The longest that an outage lasts: a hundred years.
const LENGTH_MS_MAX: i64 = limits::CLOCK_ADVANCE_MS_MAX;

/// An outage that was recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct OutageRow {
    #[n(0)]
    pub seq: RecordSeq,
    /// Its length as it was recorded.
    #[n(1)]
    pub length_ms: i64,
    /// Where T stood.
    #[n(2)]
    pub t: UnixMillis,
    /// The wall time of a majority of the voters.
    #[n(3)]
    pub wall: UnixMillis,
    /// Its length as it counts: the recorded one until a correction is in force.
    #[n(4)]
    pub right_ms: i64,
    /// The newest correction that is in force.
    #[n(5)]
    pub corrected: Option<CorrectionId>,
}

/// The right length of one outage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CorrectedOutage {
    /// The outage that this record found; none for time that no record names.
    #[n(0)]
    pub outage: Option<RecordSeq>,
    /// Its right length. Of time that no record names, how much more there was, or less.
    #[n(1)]
    pub right_ms: i64,
}

/// The effect of a correction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutageCorrectionPlan {
    /// The time that outages explain now.
    pub before_ms: i64,
    /// The time that they would explain.
    pub after_ms: i64,
}

/// The effect of these corrections, to, whether they fit or not.
/// Refuses with `INVALID_ARGUMENT` or `NOT_FOUND` where they name no outages, one twice, or lengths that there are not.
pub fn compute_effect_of_corrections(
    rows: &(impl Rows + ?Sized),
    right: &[CorrectedOutage],
) -> Result<OutageCorrectionPlan, Stop> {
    let distinct: BTreeSet<_> = right.iter().map(|one| one.outage).collect();
    if !(1..=limits::OUTAGES_CORRECTED_MAX).contains(&right.len()) || distinct.len() != right.len() {
        let max = limits::OUTAGES_CORRECTED_MAX;
        return Err(Refusal::invalid(msg!("outage-correction-count", max)).into());
    }
    let mut by_ms = 0;
    for one in right {
        let counts_ms = match one.outage {
            Some(seq) => read(rows, seq)?.right_ms,
            None => 0,
        };
        let lengths = if one.outage.is_some() { 0..=LENGTH_MS_MAX } else { -LENGTH_MS_MAX..=LENGTH_MS_MAX };
        if !lengths.contains(&one.right_ms) {
            return Err(Refusal::invalid(msg!("outage-duration-out-of-range")).into());
        }
        by_ms += one.right_ms - counts_ms;
    }
    if by_ms == 0 {
        return Err(Refusal::invalid(msg!("outage-correction-unchanged")).into());
    }
    let before_ms = clock::read(rows)?.explained_drift_ms();
    Ok(OutageCorrectionPlan { before_ms, after_ms: before_ms.saturating_add(by_ms) })
}

/// Refuses what does not make the sum fit the wall clocks of a majority as they are now (`CLOCK_UNTRUSTED`).
pub fn check_plan_fits_clocks(clock: &ClockRow, planned: OutageCorrectionPlan) -> Result<(), Refusal> {
    let apart_ms = clock.wall.ms_since(clock.t);
    if apart_ms < -limits::CLOCK_APART_MS_MAX {
        refuse!(
            ClockUntrusted,
            Rule::C2,
            msg!("wall-clocks-behind-compliance-time", wall_time = clock.wall, compliance_time = clock.t),
            msg!("hint-fix-wall-clocks-first")
        );
    }
    let left_ms = apart_ms.saturating_sub(planned.after_ms);
    if left_ms.saturating_abs() <= limits::CLOCK_APART_MS_MAX {
        return Ok(());
    }
    let minutes = |ms: i64| ms / 60_000;
    let least = apart_ms.saturating_sub(limits::CLOCK_APART_MS_MAX);
    let most = apart_ms.saturating_add(limits::CLOCK_APART_MS_MAX);
    refuse!(
        ClockUntrusted,
        Rule::C2,
        msg!(
            "outage-correction-time-unexplained",
            outage_minutes = minutes(planned.after_ms),
            ahead_minutes = minutes(apart_ms),
            unexplained_minutes = minutes(left_ms)
        ),
        msg!("hint-outage-total-range", min = minutes(least), max = minutes(most))
    )
}

/// The outage that this record found.
pub fn read(rows: &(impl Rows + ?Sized), seq: RecordSeq) -> Result<OutageRow, Stop> {
    OUTAGES
        .read(rows, &newest_first_key(seq.0))?
        .ok_or_else(|| Refusal::not_found(msg!("the-recorded-outage", record = seq)).into())
}

/// Records an outage that a tick found.
pub(crate) fn record_outage(decision: &mut Decision<'_>, length_ms: i64) -> Result<(), RowError> {
    let clock = clock::read(decision.rows)?;
    let facts = facts!(OutageMs = length_ms.unsigned_abs());
    let seq = decision.append_record(Act::ClockOutage, Rule::C2, Vec::new(), facts);
    let row = OutageRow { seq, length_ms, t: clock.t, wall: clock.wall, right_ms: length_ms, corrected: None };
    OUTAGES.write(decision.rows, &newest_first_key(seq.0), &row);
    Ok(())
}

/// Puts the correction that waits in force, where its time has come and it fits. Every tick of the clock does this; one
/// that does not fit any more waits on, and can be withdrawn.
pub(crate) fn apply_due_correction(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let Some(id) = OUTAGE_CORRECTION.read(decision.rows, &())? else { return Ok(()) };
    let mut row = correction::read(decision.rows, id)?;
    let clock = clock::read(decision.rows)?;
    let is_due = row.approved.as_ref().is_some_and(|approved| clock.t >= approved.in_force);
    let Mistake::Outages(right) = &row.mistake else { return Ok(()) };
    let planned = compute_effect_of_corrections(decision.rows, right)?;
    if !is_due || check_plan_fits_clocks(&clock, planned).is_err() {
        return Ok(());
    }
    for one in right {
        let Some(seq) = one.outage else { continue };
        let outage = OutageRow { right_ms: one.right_ms, corrected: Some(id), ..read(decision.rows, seq)? };
        OUTAGES.write(decision.rows, &newest_first_key(seq.0), &outage);
    }
    let corrected_ms = planned.after_ms - clock.outages_ms;
    CLOCK.write(decision.rows, &(), &ClockRow { corrected_ms, ..clock });
    OUTAGE_CORRECTION.remove(decision.rows, &());
    let facts = facts!(
        Correction = id.0,
        Before = format!("{} ms", planned.before_ms),
        After = format!("{} ms", planned.after_ms)
    );
    row.effected = Some(decision.append_record(Act::ClockCorrect, Rule::C2, Vec::new(), facts));
    correction::write(decision.rows, &row);
    Ok(())
}

/// Outages with their lengths, one a line, as records tell them.
pub(crate) fn describe_outages(
    right: &[CorrectedOutage],
    length_ms: impl Fn(&CorrectedOutage) -> Result<i64, Stop>,
) -> Result<Message, Stop> {
    let line = |one: &CorrectedOutage| {
        let name =
            one.outage.map_or_else(|| msg!("outage-without-record"), |seq| msg!("the-ledger-record", record = seq));
        Ok(msg!("outage-duration-line", outage = name, milliseconds = length_ms(one)?))
    };
    Ok(Joint::Line.join(right.iter().map(line).collect::<Result<Vec<_>, Stop>>()?))
}
