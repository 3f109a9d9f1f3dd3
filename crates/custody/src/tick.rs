//! A tick of the compliance clock, and everything that comes due with it.

use strongroom_profile::act::Act;
use strongroom_types::{RecordSeq, Refusal, Rule, UnixMillis, limits, msg};

use crate::{
    audit::digest,
    base::{
        check::check_required_field,
        clock::{self, ClockReading},
        step::Stop,
    },
    indexes,
    inspection::{self, draw},
    keeping::{jump, outage},
    organisation::{lapsed, leave, proposal, unit_change},
    pending,
    registers::decision::Decision,
    request,
};

/// Advances the compliance clock. `strongroom_machine` has verified the signatures and counted the voters.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Tick {
    /// Verified readings, one of each voter at most.
    #[n(0)]
    pub readings: Vec<ClockReading>,
    /// Number of voters.
    #[n(1)]
    pub voters: u32,
}

/// Lets time pass in a trial cluster, on every clock that decides anything.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AdvanceClock {
    /// How much, in milliseconds.
    #[n(0)]
    pub by_ms: i64,
    #[n(1)]
    pub reason: String,
}

pub(crate) fn apply_clock_tick(decision: &mut Decision<'_>, command: &Tick) -> Result<UnixMillis, Stop> {
    decision.require_calling_node()?;
    let voters = usize::try_from(command.voters).unwrap_or(usize::MAX);
    let before = clock::read(decision.rows)?;
    let outage_ms = clock::tick(decision.rows, &command.readings, voters)?;
    // The wall time of this record is near what the voters say now, not near what they said before the outage.
    decision.refresh_wall_time()?;
    digest::record_digest_if_hour_passed(decision)?;
    match outage_ms {
        Some(outage_ms) => outage::record_outage(decision, outage_ms)?,
        None => jump::record_clock_jump_if_any(decision, &before)?,
    }
    outage::apply_due_correction(decision)?;
    proposal::activate_due_versions(decision)?;
    request::record_lapsed_and_overdue(decision)?;
    unit_change::apply_due_changes(decision)?;
    leave::apply_due_leaves(decision)?;
    lapsed::remove_expired_rows(decision.rows)?;
    draw::advance_open_draws(decision)?;
    inspection::record_overdue_rectifications(decision)?;
    indexes::fill_next_pages(decision, indexes::OF_CATALOGUE)?;
    crate::field::strays::refile_next_page(decision)?;
    crate::tagging::bind_due_recordings(decision)?;
    indexes::fill_next_pages(decision, indexes::OF_WORK)?;
    pending::unlist_complete_activities(decision.rows)?;
    Ok(clock::read(decision.rows)?.t)
}

/// Lets time pass. Only a cluster that is a trial from its genesis on takes this: everything it ever proves says so.
pub(crate) fn advance_trial_clock(decision: &mut Decision<'_>, command: &AdvanceClock) -> Result<RecordSeq, Stop> {
    decision.authorize(Act::ClockAdvance)?;
    if !decision.read_cluster_row()?.trial {
        refuse!(NotATrial, Rule::C2, msg!("clock-setting-forbidden"), msg!("hint-clock-needs-trial-cluster"));
    }
    check_required_field(msg!("the-reason"), &command.reason, Rule::C2)?;
    if !(1..=limits::CLOCK_ADVANCE_MS_MAX).contains(&command.by_ms) {
        return Err(Refusal::invalid(msg!("trial-clock-advance-invalid")).into());
    }
    let facts = facts!(AdvancedMs = command.by_ms.unsigned_abs(), ReasonGiven = &command.reason, Trial = true);
    let seq = decision.append_record(Act::ClockAdvance, Rule::C2, Vec::new(), facts);
    clock::advance_for_trial(decision.rows, command.by_ms)?;
    Ok(seq)
}
