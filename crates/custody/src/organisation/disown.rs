//! "Not signed by me": the alarm against a console that lies, or a key in the wrong hands.
//!
//! It does at once what the person could do step by step: it withdraws the matter where that is still possible, and revokes
//! the passkey. The head, security officers and auditors see it in a list. What has taken effect stays.

use strongroom_profile::act::Act;
use strongroom_types::{Message, RecordSeq, Refusal, Rule, msg};

use crate::{
    base::{
        check::{all_rows, check_reason},
        cluster::newest_first_key,
        step::Stop,
    },
    disposal::{
        self, WithdrawDisposal,
        removal::{self, RemovalStep, StepRemoval},
        replacement,
    },
    holders,
    ingest::quarantine::QUARANTINE_RELEASES,
    keeping::{
        correction::{self, CORRECTIONS, WithdrawCorrection},
        hold,
    },
    organisation::{
        enrolment,
        proposal::{self, PROPOSALS, ProposalRow, WithdrawProfile},
        sign_on,
        unit_change::{self, WithdrawUnitChange},
    },
    registers::{
        decision::Decision,
        signature::{DISOWNED, SIGNED, SignedDecisionRow},
    },
    request::{
        self, RevokeRequest,
        mandate::{self, MANDATES, Mandate, RevokeMandate},
    },
};

/// Says that the caller did not sign a decision that was signed in their name.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DisownDecision {
    /// Record of the decision.
    #[n(0)]
    pub assent: RecordSeq,
    #[n(1)]
    pub reason: String,
}

pub(crate) fn disown_signed_decision(decision: &mut Decision<'_>, command: &DisownDecision) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::AssentDisown)?;
    check_reason(&command.reason)?;
    let key = (by.id, newest_first_key(command.assent.0));
    let Some(mut row) = SIGNED.read(decision.rows, &key)?.filter(|row| row.disowned.is_none()) else {
        let message = msg!("signed-decision-not-disownable", record = command.assent);
        refuse!(NotFound, Rule::C5, message, Message::none());
    };
    let facts = facts!(Corrects = row.seq.0, Key = row.key.as_bytes().as_slice(), ReasonGiven = &command.reason);
    let seq = decision.append_record(Act::AssentDisown, Rule::C5, Vec::new(), facts);
    (row.disowned, row.disowned_at) = (Some(seq), Some(decision.wall));
    SIGNED.write(decision.rows, &key, &row);
    DISOWNED.write(decision.rows, &newest_first_key(seq.0), &row);
    ignore_refusal(undo_signed_decision(decision, &row, command.reason.clone()))?;
    ignore_refusal(enrolment::revoke_disowned_passkey(decision, &row.key, &command.reason))?;
    Ok(seq)
}

/// Each of these rules refuses before it writes anything. Where a later matter can have the same name, the record tells them apart.
fn undo_signed_decision(decision: &mut Decision<'_>, row: &SignedDecisionRow, reason: String) -> Result<(), Stop> {
    let seq = row.seq;
    match row.act {
        Act::RequestApprove | Act::PaperAttest | Act::OralEnter | Act::OralConfirm => {
            request::revoke_for_disowned_signature(
                decision,
                &row.by,
                &RevokeRequest { request: decision_subject(row)?, reason },
            )
        }
        Act::DisposalApprove => {
            disposal::withdraw(decision, &WithdrawDisposal { batch: decision_subject(row)?, reason }).map(drop)
        }
        Act::DisposalExecute => {
            disposal::series::stop_disowned_execution(decision, &row.by, (decision_subject(row)?, &reason))
        }
        Act::SecretApprove => removal::apply_step(
            decision,
            &StepRemoval { removal: decision_subject(row)?, step: RemovalStep::Withdraw(reason) },
        )
        .map(drop),
        Act::CorrectionPropose => {
            let found = all_rows(&CORRECTIONS, &*decision.rows)?.into_iter().find(|one| one.proposed.seq == seq);
            let Some(found) = found else { return Ok(()) };
            correction::withdraw(decision, &WithdrawCorrection { correction: found.id, reason }).map(drop)
        }
        Act::CorrectionApprove => {
            correction::withdraw(decision, &WithdrawCorrection { correction: decision_subject(row)?, reason }).map(drop)
        }
        Act::ProfilePropose | Act::ProfileApprove => {
            let is_it = |one: &ProposalRow| one.seq == seq || one.approval.as_ref().is_some_and(|step| step.seq == seq);
            let Some(found) = all_rows(&PROPOSALS, &*decision.rows)?.into_iter().find(is_it) else { return Ok(()) };
            proposal::withdraw_profile_proposal(decision, &WithdrawProfile { profile: found.profile.name, reason })
                .map(drop)
        }
        Act::MandateAppoint | Act::MandateDelegate | Act::MandateConfirm => {
            let holder = decision_subject(row)?;
            let is_it = |one: &Mandate| one.seq == seq || one.confirmed.as_ref().is_some_and(|step| step.seq == seq);
            let found = MANDATES.read(decision.rows, &holder)?.and_then(|held| held.mandates.into_iter().find(is_it));
            let Some(found) = found else { return Ok(()) };
            mandate::revoke(decision, &RevokeMandate { holder, mandate: found.seq, reason }).map(drop)
        }
        Act::UnitApprove => {
            unit_change::withdraw(decision, &WithdrawUnitChange { proposal: RecordSeq(decision_subject(row)?), reason })
                .map(drop)
        }
        Act::HolderErase | Act::HolderClose => {
            holders::decisions::drop_disowned_signature(decision.rows, &decision_subject(row)?, seq)
        }
        Act::DisposalReplace => {
            for (said, _) in
                all_rows(&replacement::PROPOSED, &*decision.rows)?.into_iter().filter(|(_, first)| first.seq == seq)
            {
                replacement::PROPOSED.remove(decision.rows, &(said.matter, said.person));
            }
            Ok(())
        }
        Act::RefilingSign => crate::ingest::refiling::drop_disowned_signature(decision.rows, seq),
        Act::ItemCorrectCamera => crate::ingest::camera::drop_disowned_signature(decision.rows, seq),
        Act::TakeoverBackdate => crate::ingest::takeover::drop_disowned_signature(decision, &row.subject, seq),
        Act::SsoAdmit | Act::SsoLink | Act::SsoConfirm => sign_on::void_disowned_step(decision.rows, seq),
        Act::HoldRelease => hold::cancel_release(decision, &decision_subject(row)?, seq),
        Act::QuarantineRelease => {
            let item = decision_subject(row)?;
            if QUARANTINE_RELEASES.read(decision.rows, &item)?.is_some_and(|first| first.seq == seq) {
                QUARANTINE_RELEASES.remove(decision.rows, &item);
            }
            Ok(())
        }
        Act::PasskeyRegister | Act::PasskeyConfirm => {
            enrolment::revoke_disowned_passkey(decision, &decision_subject(row)?, &reason)
        }
        _ => Ok(()),
    }
}

fn decision_subject<T: std::str::FromStr>(row: &SignedDecisionRow) -> Result<T, Refusal> {
    row.subject.parse().map_err(|_| Refusal::not_found(Message::text(&row.subject)))
}

/// The alarm stands even where it comes too late for a step.
fn ignore_refusal(step: Result<(), Stop>) -> Result<(), Stop> {
    match step {
        Ok(()) | Err(Stop::Refused(_)) => Ok(()),
        Err(error @ Stop::Rows(_)) => Err(error),
    }
}
