//! "Not signed by me": the alarm against a console that lies, or a key in the wrong hands.
//!
//! It does at once what the person could do step by step: it withdraws the matter where that is still possible, and revokes
//! the passkey. The head, security officers and auditors see it in a list. What has taken effect stays.

use std::collections::BTreeMap;

use strongroom_types::{Reason, RecordSeq, Refusal};

use crate::{
    base::{act::Act, check::check_reason, cluster::newest_first, record::Fact, step::Stop},
    disposal::{
        self, WithdrawDisposal,
        removal::{self, RemovalStep, StepRemoval},
    },
    keeping::correction::{self, WithdrawCorrection},
    organisation::enrolment::{self, RevokePasskey},
    registers::{
        decision::Decision,
        signature::{DISOWNED, SIGNED, SignedRow},
    },
    request::{self, RevokeRequest},
};

/// Says that the caller did not sign a decision that was signed in their name.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DisownAssent {
    /// Record of the decision.
    #[n(0)]
    pub assent: RecordSeq,
    /// What happened.
    #[n(1)]
    pub reason: String,
}

pub(crate) fn disown(decision: &mut Decision<'_>, command: &DisownAssent) -> Result<RecordSeq, Stop> {
    let by = decision.authorize(Act::AssentDisown)?;
    check_reason(&command.reason)?;
    let key = (by.id, newest_first(command.assent.0));
    let Some(mut row) = SIGNED.read(decision.rows, &key)?.filter(|row| row.disowned.is_none()) else {
        let message = format!("record {} was not signed in your name, or you have disowned it already", command.assent);
        return Err(Refusal::new(Reason::NotFound, "C5", message, "").into());
    };
    let facts = BTreeMap::from([
        (Fact::Corrects, row.seq.0.into()),
        (Fact::Key, row.key.as_bytes().as_slice().into()),
        (Fact::ReasonGiven, command.reason.as_str().into()),
    ]);
    let seq = decision.record(Act::AssentDisown, "C5", Vec::new(), facts);
    row.disowned = Some(seq);
    SIGNED.write(decision.rows, &key, &row);
    DISOWNED.write(decision.rows, &newest_first(seq.0), &row);
    withdraw(decision, &row, command.reason.clone()).map_or(Ok(()), where_possible)?;
    // Last, because it may end the login under which this is called.
    where_possible(
        enrolment::revoke(decision, &RevokePasskey { key: row.key, reason: command.reason.clone() }).map(drop),
    )?;
    Ok(seq)
}

/// None for a decision that has no way back. Each of these rules refuses before it writes anything.
fn withdraw(decision: &mut Decision<'_>, row: &SignedRow, reason: String) -> Option<Result<(), Stop>> {
    let id = &row.subject;
    Some(match row.act {
        Act::RequestApprove => {
            request::revoke(decision, &RevokeRequest { request: id.parse().ok()?, reason }).map(drop)
        }
        Act::DisposalApprove => {
            disposal::withdraw(decision, &WithdrawDisposal { batch: id.parse().ok()?, reason }).map(drop)
        }
        Act::SecretApprove => {
            removal::step(decision, &StepRemoval { removal: id.parse().ok()?, step: RemovalStep::Withdraw(reason) })
                .map(drop)
        }
        Act::CorrectionApprove => {
            correction::withdraw(decision, &WithdrawCorrection { correction: id.parse().ok()?, reason }).map(drop)
        }
        Act::PasskeyRegister => enrolment::revoke(decision, &RevokePasskey { key: id.parse().ok()?, reason }).map(drop),
        _ => return None,
    })
}

/// The alarm stands even where it comes too late for a step.
fn where_possible(step: Result<(), Stop>) -> Result<(), Stop> {
    match step {
        Ok(()) | Err(Stop::Refused(_)) => Ok(()),
        Err(error @ Stop::Rows(_)) => Err(error),
    }
}
