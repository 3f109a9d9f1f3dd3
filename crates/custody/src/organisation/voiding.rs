//! Ends the decisions that work by themselves once they no longer count: approved corrections, profiles and changes of units
//! that wait for their time, and mandates and viewing lists. Each gets the record of an ordinary withdrawal.

use strongroom_profile::act::Act;
use strongroom_types::{PrincipalId, Role, rows::Rows};

use crate::{
    base::{clock, scan::every, step::Stop},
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

/// After these, [`validity::ending`] may answer otherwise.
const CAUSES: [Act; 5] =
    [Act::PrincipalRevoke, Act::PrincipalRotate, Act::PasskeyRevoke, Act::AssentDisown, Act::ClusterRestore];

/// Runs after every command, and acts on what that has recorded.
pub(crate) fn follow(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let has =
        |acts: &[Act]| decision.records.iter().any(|record| record.refused.is_none() && acts.contains(&record.act));
    if !decision.rules.ends_decisions_alike() || !has(&CAUSES) {
        return Ok(());
    }
    if has(&[Act::ClusterRestore]) {
        // These first signatures have no record by which their age could be told.
        for (key, _) in FIRST_SIGNED.scan(&*decision.rows, &(), None, usize::from(u8::MAX))? {
            decision.rows.remove(FIRST_SIGNED.id, &key);
        }
    }
    let profiles = every(&PROPOSALS, &*decision.rows)?;
    sweep(decision, profiles)
}

/// Ends what earlier rules let stand. An upgrade only adds protection, so it leaves a profile that only keeps for longer.
pub(crate) fn after_upgrade(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let mut profiles = Vec::new();
    for row in every(&PROPOSALS, &*decision.rows)? {
        if !proposal::only_lengthens(&*decision.rows, &row.profile)? {
            profiles.push(row);
        }
    }
    sweep(decision, profiles)
}

/// It reads the tables of the other decisions whole.
fn sweep(decision: &mut Decision<'_>, profiles: Vec<ProposalRow>) -> Result<(), Stop> {
    corrections(decision)?;
    for row in profiles {
        let Some(approval) = &row.approval else { continue };
        let steps = [Step { by: &row.proposed_by, seq: row.seq }, approval.step()];
        if let Some(ending) = validity::ending(&*decision.rows, Stage::Delayed, steps)? {
            proposal::withdraw_now(decision, &row, &reason(&ending));
        }
    }
    for row in unit_change::all_waiting(&*decision.rows)? {
        let Some(approval) = &row.approval else { continue };
        let steps = [Step { by: &row.proposed_by, seq: row.seq }, approval.step()];
        if let Some(ending) = validity::ending(&*decision.rows, Stage::Delayed, steps)? {
            unit_change::withdraw_now(decision, &row, &reason(&ending));
        }
    }
    mandates(decision)?;
    lists(decision)
}

fn corrections(decision: &mut Decision<'_>) -> Result<(), Stop> {
    let t = clock::read(&*decision.rows)?.t;
    for row in every(&CORRECTIONS, &*decision.rows)? {
        let status = correction::standing(&row, t);
        // Earlier rules may have removed its item, and auditors could then not follow its withdrawal.
        if let (Mistake::Trigger(item, _), CorrectionStatus::Proposed | CorrectionStatus::Approved) =
            (&row.mistake, status)
        {
            gone::keep_activity(decision, *item)?;
        }
        let (Some(approved), CorrectionStatus::Approved) = (&row.approved, status) else { continue };
        let ending = validity::ending(&*decision.rows, Stage::Delayed, [&row.proposed, &approved.step])?;
        // A longer term protects, as a hold does, and stands whatever becomes of those who asked for it.
        if let Some(ending) = ending
            && !correction::lengthens(&*decision.rows, &row.mistake)?
        {
            let by = ender(decision, &ending)?;
            let role = PRINCIPALS.read(&*decision.rows, &by)?.and_then(|it| it.roles.first().copied());
            let step = decision.role_step(&by, role.unwrap_or(Role::Security));
            correction::end(decision, row, step, &reason(&ending))?;
        }
    }
    Ok(())
}

fn mandates(decision: &mut Decision<'_>) -> Result<(), Stop> {
    for holder in every(&PRINCIPALS, &*decision.rows)? {
        for one in MANDATES.read(&*decision.rows, &holder.id)?.unwrap_or_default().mandates {
            if !matches!(one.state_name(decision.wall), "revoked" | "over")
                && let Some(ending) = validity::ending(&*decision.rows, Stage::Complete, one.steps())?
            {
                let by = ender(decision, &ending)?;
                mandate::revoke_now(decision, (&holder.id, &one), by, &reason(&ending))?;
            }
        }
    }
    Ok(())
}

fn lists(decision: &mut Decision<'_>) -> Result<(), Stop> {
    for row in every(&VIEW_LISTS, &*decision.rows)? {
        let given = Step { by: &row.given_by, seq: row.seq };
        if row.is_open(decision.wall)
            && let Some(ending) = validity::ending(&*decision.rows, Stage::Complete, [given])?
        {
            let by = ender(decision, &ending)?;
            viewlist::close_now(decision, row, by, &reason(&ending));
        }
    }
    Ok(())
}

/// The person whose act has ended a decision. After an upgrade that is not known, and it is the signer concerned.
fn ender(decision: &Decision<'_>, ending: &Ending) -> Result<PrincipalId, Stop> {
    let concerned = match ending {
        Ending::SignerRevoked(person) | Ending::Disowned(person) | Ending::KeyEnded(person) => person.clone(),
        Ending::Restored(_) => restorer(&*decision.rows)?,
    };
    Ok(decision.principal().unwrap_or(concerned))
}

fn restorer(rows: &dyn Rows) -> Result<PrincipalId, Stop> {
    let signer = restore::last(rows)?.and_then(|row| row.decided_by.into_iter().next());
    Ok(signer.expect("a freeze comes with its restore, which two people sign"))
}

/// It is stored, so it names acts and has no words to translate.
fn reason(ending: &Ending) -> String {
    match ending {
        Ending::SignerRevoked(person) => format!("{} {person}", Act::PrincipalRevoke.name()),
        Ending::Disowned(person) => format!("{} {person}", Act::AssentDisown.name()),
        Ending::KeyEnded(person) => format!("{} / {} {person}", Act::PrincipalRotate.name(), Act::PasskeyRevoke.name()),
        Ending::Restored(record) => format!("{} {record}", Act::ClusterRestore.name()),
    }
}
