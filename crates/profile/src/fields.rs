//! The fields of a request that the rules ask for under every profile.

use crate::acts::{ActRule, RequestAct};

/// The field of a form that says for which purpose.
pub const PURPOSE: &str = "purpose";

/// The field of a form that says what kind of recipient it is for.
pub const RECIPIENT_KIND: &str = "recipient_kind";

/// The field of a form with the recipient's own name, where people name more than the kind.
pub const RECIPIENT: &str = "recipient";

/// The field of a form with the number of the letter 来函/介绍信文号.
pub const LETTER_NO: &str = "letter_no";

/// The field of a form with the identity papers of the person who comes for the footage 经办人证件.
pub const AGENT_ID: &str = "agent_id";

/// The fields that a requester gives for footage that leaves the agency: the kind of recipient, the letter and the
/// carrier (G8), even if the profile does not ask for them. Another authority that only views shows its letter.
#[must_use]
pub fn required_handover_fields(act: RequestAct, rule: &ActRule) -> &'static [&'static str] {
    match act {
        RequestAct::Transfer | RequestAct::Provide => &[RECIPIENT_KIND, LETTER_NO, AGENT_ID],
        RequestAct::View if !rule.recipients.is_empty() => &[RECIPIENT_KIND, LETTER_NO],
        RequestAct::View | RequestAct::Copy | RequestAct::Publish => &[],
    }
}
