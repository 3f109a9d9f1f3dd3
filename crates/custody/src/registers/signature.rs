//! Checks the signature of a person who decides: it must be theirs, and it must be new.

use strongroom_profile::act::Act;
use strongroom_types::{
    DecisionText, IdempotencyKey, KeyHash, Message, PrincipalId, Reason, RecordSeq, Refusal, Rule, UnixMillis, msg,
    rows::Table,
};

use crate::base::clock::ClockRow;

pub use strongroom_record::signature::{
    is_signed_by_key, is_supported_signing_key, is_valid_passkey_signature, signer_key_hash,
};

/// Assents that were used, by whose and the call's key, with the record of the decision: none counts twice.
pub const SIGNED_DECISIONS: Table<(PrincipalId, IdempotencyKey), RecordSeq> = Table::new(89, "assents");

/// The latest time at which an assent that counted was made.
pub const NEWEST_ASSENT: Table<(), UnixMillis> = Table::new(95, "newest_assent");

/// Decisions signed in each person's name, newest first. Logins are left out.
pub const SIGNED: Table<(PrincipalId, u64), SignedDecisionRow> = Table::new(120, "signed");

/// Decisions that people say that they did not sign, newest first by the record of saying so.
pub const DISOWNED: Table<u64, SignedDecisionRow> = Table::new(121, "disowned");

/// A decision that was signed.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SignedDecisionRow {
    /// In whose name.
    #[n(0)]
    pub by: PrincipalId,
    #[n(1)]
    pub seq: RecordSeq,
    /// When it counted.
    #[n(2)]
    pub at: UnixMillis,
    #[n(3)]
    pub act: Act,
    /// Its subject, such as `REQ-7`.
    #[n(4)]
    pub subject: String,
    /// The key that signed.
    #[n(5)]
    pub key: KeyHash,
    /// Where a passkey signed it.
    #[n(6)]
    pub console: Option<PrincipalId>,
    /// The record in which the person said that they did not sign it.
    #[n(7)]
    pub disowned: Option<RecordSeq>,
    #[n(8)]
    pub disowned_at: Option<UnixMillis>,
}

/// Acts whose assent lists items, and may be too long for a record to hold it.
pub(crate) const LONG_DECISIONS: [Act; 2] = [Act::RequestApprove, Act::DisposalApprove];

/// An assent is good for an hour either way, so that clocks need not agree to the minute.
const DECISION_AGE_MS_MAX: i64 = 3600 * 1000;

/// Whether an assent was made about now, by the voters' wall clocks or by compliance time. One of them is enough, so
/// that wrong clocks do not stop people from deciding. After an outage, compliance time lags and reaches hours that
/// have passed already, and somebody may have withheld an assent from such an hour. So by compliance time, an assent
/// counts only if it is not older than `newest`, the newest one that counted, by more than the tolerance.
pub(crate) fn is_fresh(clock: &ClockRow, wall: UnixMillis, newest: UnixMillis, at: UnixMillis) -> bool {
    let is_near = |now: UnixMillis| at.ms_since(now).saturating_abs() <= DECISION_AGE_MS_MAX;
    is_near(wall) || (is_near(clock.t) && at >= newest.plus_ms(-DECISION_AGE_MS_MAX))
}

/// The refusal of a decision that comes without its signature.
pub(crate) fn missing_signature_refusal(assent: &DecisionText) -> Refusal {
    Refusal::new(
        Reason::AssentMissing,
        Rule::C5,
        msg!("decision-unsigned-or-mismatched", act = Message::term(assent.act())),
        msg!("hint-review-and-sign-decision"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_assent_is_of_now_by_compliance_time_or_by_the_clock_on_the_wall() {
        const DAY: i64 = 24 * 3600 * 1000;
        let now = UnixMillis(1_780_000_000_000);
        let at = |t: i64, wall: i64, newest: i64, at: i64| {
            let clock = ClockRow { t: now.plus_ms(t), ..ClockRow::default() };
            is_fresh(&clock, now.plus_ms(wall), now.plus_ms(newest), now.plus_ms(at))
        };
        assert!(at(0, 0, 0, 0) && at(0, 0, 0, DECISION_AGE_MS_MAX) && at(0, 0, 0, -DECISION_AGE_MS_MAX));
        assert!(!at(0, 0, 0, DECISION_AGE_MS_MAX + 1) && !at(0, 0, 0, -DECISION_AGE_MS_MAX - 1));
        // All voters' clocks are ten years ahead, or T lags behind an outage: people go on deciding.
        assert!(at(0, 3650 * DAY, 0, 0) && at(-90 * DAY, 0, 0, 0));
        // An assent that was withheld counts neither while T lags nor when T reaches its time.
        assert!(!at(-90 * DAY, 0, 0, -2 * DECISION_AGE_MS_MAX));
        assert!(!at(0, 90 * DAY, 89 * DAY, 0));
    }
}
