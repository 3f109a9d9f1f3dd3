//! The one test of whether a decision still counts. `registers/decisions.txt` says which tables hold one, and how it ends.
//!
//! | it ends when | asked by |
//! |---|---|
//! | its signer is revoked, disowns it or loses the key, or a restore comes after it | [`why_decision_ended`] |
//! | it lapses | its own term, such as `RoleStepRow::may_still_take_second_step` |
//! | a restriction reaches its items after it was given | [`crate::keeping::RestrictionsAndClass::find_restriction_after_decision`] |
//! | what it rests on ends | the same test, of that |
//!
//! A decision that takes effect by time alone has nobody who would ask. `organisation::voiding` withdraws it.

use strongroom_types::{
    Message, PrincipalId, Reason, RecordSeq, Refusal, Rule, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        cluster::newest_first_key,
        step::{DisposalStepRow, RoleStepRow, Stop},
    },
    registers::{
        access::{LEAVES, PRINCIPALS, PRINCIPALS_BY_KEY, PrincipalRow},
        freeze::FREEZE,
        passkey::{PASSKEYS, PasskeyState},
        signature::{SIGNED, SignedDecisionRow},
    },
};

/// How far a decision has come. The further, the less it takes to go on counting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// A signature is missing.
    Incomplete,
    /// It waits only for its time. It outlasts an orderly leave, which casts no doubt on a key.
    Delayed,
    /// It is in force. It also outlasts the replacement of a key, since every key is replaced in time.
    Complete,
    /// It has been carried out in part, outside the cluster. A restore does not take that back.
    HandedOver,
}

/// One person's part in a decision, with the record in which they took it.
#[derive(Clone, Copy, Debug)]
pub struct Step<'a> {
    pub by: &'a PrincipalId,
    pub seq: RecordSeq,
}

/// Why a decision no longer counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    SignerRevoked(PrincipalId),
    Disowned(PrincipalId),
    KeyEnded(PrincipalId),
    /// With the record of the restore, whose metadata may lack the decision's withdrawal.
    Restored(RecordSeq),
}

impl<'a> From<&'a RoleStepRow> for Step<'a> {
    fn from(step: &'a RoleStepRow) -> Self {
        Self { by: &step.by, seq: step.seq }
    }
}

impl<'a> From<&'a DisposalStepRow> for Step<'a> {
    fn from(step: &'a DisposalStepRow) -> Self {
        Self { by: &step.by, seq: step.seq }
    }
}

impl<'a> From<&'a (PrincipalId, RecordSeq)> for Step<'a> {
    fn from((by, seq): &'a (PrincipalId, RecordSeq)) -> Self {
        Self { by, seq: *seq }
    }
}

impl Ending {
    #[must_use]
    pub fn message(&self) -> Message {
        match self {
            Self::SignerRevoked(person) => msg!("signer-revoked", person),
            Self::Disowned(person) => msg!("signature-disowned", person),
            Self::KeyEnded(person) => msg!("signature-key-ended", person),
            Self::Restored(record) => msg!("signature-before-restore", record),
        }
    }
}

/// Why a decision with these steps no longer counts. None while it does.
pub fn why_decision_ended<'a>(
    rows: &(impl Rows + ?Sized),
    stage: Stage,
    steps: impl IntoIterator<Item: Into<Step<'a>>>,
) -> Result<Option<Ending>, RowError> {
    for step in steps.into_iter().map(Into::into) {
        let Some(signer) = PRINCIPALS.read(rows, step.by)? else { continue };
        if is_signer_revoked(rows, &signer, stage)? {
            return Ok(Some(Ending::SignerRevoked(signer.id)));
        }
        if let Some(ending) = find_signature_doubt(rows, (&signer, step.seq), stage)? {
            return Ok(Some(ending));
        }
    }
    Ok(None)
}

pub fn is_step_still_valid<'a>(
    rows: &(impl Rows + ?Sized),
    stage: Stage,
    step: impl Into<Step<'a>>,
) -> Result<bool, RowError> {
    Ok(why_decision_ended(rows, stage, [step])?.is_none())
}

/// Refuses to go on with a decision that no longer counts.
pub(crate) fn refuse_ended_decision<'a>(
    rows: &(impl Rows + ?Sized),
    stage: Stage,
    steps: impl IntoIterator<Item: Into<Step<'a>>>,
) -> Result<(), Stop> {
    let Some(ending) = why_decision_ended(rows, stage, steps)? else { return Ok(()) };
    Err(Refusal::new(Reason::ApprovalMissing, Rule::C5, ending.message(), msg!("hint-withdraw-and-begin-again")).into())
}

/// Whether this person's access has ended, for a step whose record is not known or does not matter.
pub(crate) fn has_lost_access(rows: &(impl Rows + ?Sized), person: &PrincipalId) -> Result<bool, RowError> {
    Ok(PRINCIPALS.read(rows, person)?.is_some_and(|row| row.revoked_at.is_some()))
}

/// A key may have been revoked because it was stolen.
fn is_signer_revoked(rows: &(impl Rows + ?Sized), signer: &PrincipalRow, stage: Stage) -> Result<bool, RowError> {
    let Some(revoked_at) = signer.revoked_at else { return Ok(false) };
    let left_at = LEAVES.read(rows, &signer.id)?.and_then(|leave| leave.left).map(|left| left.at);
    Ok(stage == Stage::Incomplete || left_at != Some(revoked_at))
}

fn find_signature_doubt(
    rows: &(impl Rows + ?Sized),
    (signer, seq): (&PrincipalRow, RecordSeq),
    stage: Stage,
) -> Result<Option<Ending>, RowError> {
    if let Some(signed) = SIGNED.read(rows, &(signer.id.clone(), newest_first_key(seq.0)))? {
        if signed.disowned.is_some() {
            return Ok(Some(Ending::Disowned(signed.by)));
        }
        // The keys of somebody who has left in order end with that.
        if stage < Stage::Complete && signer.revoked_at.is_none() && has_key_ended(rows, signer, &signed)? {
            return Ok(Some(Ending::KeyEnded(signed.by)));
        }
    }
    let restore = FREEZE.read(rows, &())?.map(|freeze| freeze.restore);
    Ok(restore.filter(|restore| seq < *restore && stage < Stage::HandedOver).map(Ending::Restored))
}

fn has_key_ended(
    rows: &(impl Rows + ?Sized),
    signer: &PrincipalRow,
    signed: &SignedDecisionRow,
) -> Result<bool, RowError> {
    if let Some(passkey) = PASSKEYS.read(rows, &signed.key)? {
        return Ok(passkey.state == PasskeyState::Revoked);
    }
    Ok(signed.key != signer.key && PRINCIPALS_BY_KEY.read(rows, &signed.key)?.is_some())
}
