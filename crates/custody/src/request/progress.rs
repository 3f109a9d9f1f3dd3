//! Says where a request stands at a given time, and which steps it still needs.

use strongroom_profile::acts::ActRule;
use strongroom_types::{Joint, Message, Role, UnixMillis, msg, named, time::DAY_MS};

use crate::{
    base::clock,
    request::{
        decision_deadline,
        row::{RequestRow, RequestState},
    },
};

/// Approvals that are still missing, in words that name who can give them.
#[must_use]
pub fn describe_missing_approvals(row: &RequestRow, rule: &ActRule) -> Vec<Message> {
    rule.approvers.describe_missing_approvals(&approved_roles(row))
}

pub(crate) fn approved_roles(row: &RequestRow) -> Vec<Role> {
    row.approvals.iter().map(|approval| approval.role).collect()
}

named! {
    /// Where a request stands at a given time.
    pub enum RequestStatus {
        /// Approvals are missing.
        0 Pending = "pending",
        /// It is a grant.
        1 Approved = "approved",
        /// An approver rejected it.
        2 Rejected = "rejected",
        /// The grant ended.
        3 Expired = "expired",
        /// Every use of the grant was made.
        4 Spent = "spent",
        /// The requester withdrew it.
        5 Withdrawn = "withdrawn",
        /// It was taken back.
        6 Revoked = "revoked",
        /// It was not decided in time.
        7 Lapsed = "lapsed",
    }
}

/// The state that counts: where an item's class was lowered and nothing is missing any more, nobody is left who could say so,
/// and it is granted for as long as it would have waited.
#[must_use]
pub fn effective_state(row: &RequestRow, rule: &ActRule) -> RequestState {
    match &row.state {
        RequestState::Pending if describe_missing_approvals(row, rule).is_empty() => {
            RequestState::Approved(decision_deadline(row, rule))
        }
        state => state.clone(),
    }
}

/// Where a request stands at `now`.
#[must_use]
pub fn status_at(row: &RequestRow, rule: &ActRule, now: UnixMillis) -> RequestStatus {
    match &effective_state(row, rule) {
        RequestState::Pending if now >= decision_deadline(row, rule) => RequestStatus::Lapsed,
        RequestState::Pending => RequestStatus::Pending,
        RequestState::Rejected(..) => RequestStatus::Rejected,
        RequestState::Withdrawn(..) => RequestStatus::Withdrawn,
        RequestState::Revoked(..) => RequestStatus::Revoked,
        RequestState::Lapsed(_) => RequestStatus::Lapsed,
        RequestState::Approved(_) if row.uses >= row.uses_max(rule) => RequestStatus::Spent,
        RequestState::Approved(until) if is_grant_over(*until, rule, now) => RequestStatus::Expired,
        RequestState::Approved(_) => RequestStatus::Approved,
    }
}

/// Whether a grant that ends at `until` has ended.
pub(crate) fn is_grant_over(until: UnixMillis, rule: &ActRule, now: UnixMillis) -> bool {
    clock::is_term_over(until, i64::from(rule.valid_days) * DAY_MS, now)
}

/// The next steps that are possible, each with the role or person who can take it.
#[must_use]
pub fn describe_next_steps(row: &RequestRow, rule: &ActRule, now: UnixMillis) -> Vec<Message> {
    let names = |roles: &[Role]| Joint::Or.join_terms(roles);
    match status_at(row, rule, now) {
        RequestStatus::Pending => {
            let mut next = describe_missing_approvals(row, rule);
            if let Some(paper) = &row.paper {
                next.push(msg!("the-paper-attestation", paper = paper.seq));
            }
            let requester = &row.requester;
            let until = decision_deadline(row, rule);
            next.push(msg!("hint-requester-can-withdraw", time = until, requester));
            next
        }
        RequestStatus::Approved => {
            let mut next: Vec<_> =
                row.approvals.iter().filter_map(|approval| approval.describe_missing_confirmation()).collect();
            let max = row.uses_max(rule);
            next.push(msg!("grant-uses-left", remaining = max - row.uses, max, roles = names(&rule.executors)));
            next.push(msg!("hint-who-can-revoke-grant"));
            next
        }
        RequestStatus::Rejected
        | RequestStatus::Expired
        | RequestStatus::Spent
        | RequestStatus::Withdrawn
        | RequestStatus::Revoked
        | RequestStatus::Lapsed => vec![msg!("hint-resubmit-if-still-needed")],
    }
}
