//! Ends the decisions that work by themselves once they no longer count: approved corrections, profiles and changes of units
//! that wait for their time, and mandates and viewing lists. Each gets the record of an ordinary withdrawal.

use strongroom_profile::act::Act;
use strongroom_types::{PrincipalId, Role, rows::Rows};

use crate::{
    base::{clock, scan::all_rows, step::Stop},
    keeping::{
        correction::{self, CORRECTIONS, CorrectionStatus, Mistake},
        gone,
    },
    organisation::{
        orphans::FIRST_SIGNED,
        proposal::{self, PROPOSALS, ProposalRow},
        restore, unit_change,
    },
    registers::{
        access::PRINCIPALS,
        decision::Decision,
        validity::{self, Ending, Stage, Step},
    },
    request::{
        mandate::{self, MANDATES},
        viewlist::{self, VIEW_LISTS},
    },
};

/// After these, [`validity::why_decision_ended`] may answer otherwise.
const CAUSES: [Act; 5] =
    [Act::PrincipalRevoke, Act::PrincipalRotate, Act::PasskeyRevoke, Act::AssentDisown, Act::ClusterRestore];

/// Runs after every command, and acts on what that has recorded.
pub(crate) fn void_decisions_after_command(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let has =
        |acts: &[Act]| decision.records.iter().any(|record| record.refused.is_none() && acts.contains(&record.act));
    if !has(&CAUSES) {
        return Ok(());
    }
    if has(&[Act::ClusterRestore]) {
        // These first signatures have no record by which their age could be told.
        for (key, _) in FIRST_SIGNED.scan(&*decision.rows, &(), None, usize::from(u8::MAX))? {
            decision.rows.remove(FIRST_SIGNED.id, &key);
        }
    }
    let profiles = all_rows(&PROPOSALS, &*decision.rows)?;
    void_ended_decisions(decision, profiles)
}

/// Ends what earlier rules let stand. An upgrade only adds protection, so it leaves a profile that only keeps for longer.
pub(crate) fn void_decisions_after_upgrade(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let mut profiles = Vec::new();
    for row in all_rows(&PROPOSALS, &*decision.rows)? {
        if !proposal::only_lengthens_retention(&*decision.rows, &row.profile)? {
            profiles.push(row);
        }
    }
    void_ended_decisions(decision, profiles)
}

/// It reads the tables of the other decisions whole.
fn void_ended_decisions(decision: &mut Decision<'_>, profiles: Vec<ProposalRow>) -> Result<(), Stop> {
    void_ended_corrections(decision)?;
    for row in profiles {
        let Some(approval) = &row.approval else { continue };
        let steps = [Step { by: &row.proposed_by, seq: row.seq }, approval.as_signing_step()];
        if let Some(ending) = validity::why_decision_ended(&*decision.rows, Stage::Delayed, steps)? {
            proposal::remove_and_record_withdrawal(decision, &row, &ending_reason_text(&ending));
        }
    }
    for row in unit_change::all_waiting(&*decision.rows)? {
        let Some(approval) = &row.approval else { continue };
        let steps = [Step { by: &row.proposed_by, seq: row.seq }, approval.as_signing_step()];
        if let Some(ending) = validity::why_decision_ended(&*decision.rows, Stage::Delayed, steps)? {
            unit_change::remove_and_record_withdrawal(decision, &row, &ending_reason_text(&ending));
        }
    }
    void_ended_mandates(decision)?;
    void_ended_view_lists(decision)
}

fn void_ended_corrections(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let t = clock::read(&*decision.rows)?.t;
    for row in all_rows(&CORRECTIONS, &*decision.rows)? {
        let status = correction::state_at(&row, t);
        // Earlier rules may have removed its item, and auditors could then not follow its withdrawal.
        if let (Mistake::Trigger(item, _), CorrectionStatus::Proposed | CorrectionStatus::Approved) =
            (&row.mistake, status)
        {
            gone::attach_removed_to_activity(decision, *item)?;
        }
        let (Some(approved), CorrectionStatus::Approved) = (&row.approved, status) else { continue };
        let ending = validity::why_decision_ended(&*decision.rows, Stage::Delayed, [&row.proposed, &approved.step])?;
        // A longer term protects, as a hold does, and stands whatever becomes of those who asked for it.
        if let Some(ending) = ending
            && !correction::only_lengthens_retention(&*decision.rows, &row.mistake)?
        {
            let by = person_behind_ending(decision, &ending)?;
            let role = PRINCIPALS.read(&*decision.rows, &by)?.and_then(|it| it.roles.first().copied());
            let step = decision.new_role_step(&by, role.unwrap_or(Role::Security));
            correction::withdraw_and_record(decision, row, step, &ending_reason_text(&ending))?;
        }
    }
    Ok(())
}

fn void_ended_mandates(decision: &mut Decision<'_>) -> Result<(), Stop> {
    for holder in all_rows(&PRINCIPALS, &*decision.rows)? {
        for one in MANDATES.read(&*decision.rows, &holder.id)?.unwrap_or_default().mandates {
            if !one.has_ended(decision.wall)
                && let Some(ending) =
                    validity::why_decision_ended(&*decision.rows, Stage::Complete, one.signing_steps())?
            {
                let by = person_behind_ending(decision, &ending)?;
                mandate::revoke_and_record(decision, (&holder.id, &one), by, &ending_reason_text(&ending))?;
            }
        }
    }
    Ok(())
}

fn void_ended_view_lists(decision: &mut Decision<'_>) -> Result<(), Stop> {
    for row in all_rows(&VIEW_LISTS, &*decision.rows)? {
        let given = Step { by: &row.given_by, seq: row.seq };
        if row.is_open(decision.wall)
            && let Some(ending) = validity::why_decision_ended(&*decision.rows, Stage::Complete, [given])?
        {
            let by = person_behind_ending(decision, &ending)?;
            viewlist::close_and_record(decision, row, by, &ending_reason_text(&ending));
        }
    }
    Ok(())
}

/// The person whose act has ended a decision. After an upgrade that is not known, and it is the signer concerned.
fn person_behind_ending(decision: &Decision<'_>, ending: &Ending) -> Result<PrincipalId, Stop> {
    let concerned = match ending {
        Ending::SignerRevoked(person) | Ending::Disowned(person) | Ending::KeyEnded(person) => person.clone(),
        Ending::Restored(_) => first_restore_signer(&*decision.rows)?,
    };
    Ok(decision.calling_principal().unwrap_or(concerned))
}

fn first_restore_signer(rows: &dyn Rows) -> Result<PrincipalId, Stop> {
    let signer = restore::last_restore(rows)?.and_then(|row| row.decided_by.into_iter().next());
    Ok(signer.expect("a freeze comes with its restore, which two people sign"))
}

/// It is stored, so it names acts and has no words to translate.
fn ending_reason_text(ending: &Ending) -> String {
    match ending {
        Ending::SignerRevoked(person) => format!("{} {person}", Act::PrincipalRevoke.name()),
        Ending::Disowned(person) => format!("{} {person}", Act::AssentDisown.name()),
        Ending::KeyEnded(person) => format!("{} / {} {person}", Act::PrincipalRotate.name(), Act::PasskeyRevoke.name()),
        Ending::Restored(record) => format!("{} {record}", Act::ClusterRestore.name()),
    }
}
