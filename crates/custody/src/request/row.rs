//! Stored rows of requests, and the commands that change them. Field numbers are stored and never reused.

use std::collections::BTreeMap;

use strongroom_profile::{
    act::Act,
    acts::{ActRule, RequestAct},
};
use strongroom_types::{ItemId, PrincipalId, ProfileName, RecordSeq, RequestId, UnixMillis};

use crate::{
    keeping::Given,
    request::approval::{ApprovalRow, PaperRow},
};

/// Each session adds a step to the row of its request.
const SESSIONS_MAX: u32 = 10_000;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SubmitRequest {
    /// The act that is asked for.
    #[n(0)]
    pub act: RequestAct,
    #[n(1)]
    pub items: Vec<ItemId>,
    /// The form.
    #[n(2)]
    pub fields: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ApproveRequest {
    #[n(0)]
    pub request: RequestId,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RejectRequest {
    #[n(0)]
    pub request: RequestId,
    #[n(1)]
    pub reason: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct WithdrawRequest {
    #[n(0)]
    pub request: RequestId,
    #[n(1)]
    pub reason: String,
}

/// Takes an approval or a grant back.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RevokeRequest {
    #[n(0)]
    pub request: RequestId,
    #[n(1)]
    pub reason: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RequestRow {
    #[n(0)]
    pub id: RequestId,
    /// The act that is asked for.
    #[n(1)]
    pub act: RequestAct,
    #[n(2)]
    pub items: Vec<ItemId>,
    /// The form.
    #[n(3)]
    pub fields: BTreeMap<String, String>,
    #[n(4)]
    pub requester: PrincipalId,
    #[n(5)]
    pub submitted_at: UnixMillis,
    /// Profile and version whose chain applies.
    #[n(6)]
    pub profile: ProfileName,
    #[n(7)]
    pub version: u64,
    #[n(8)]
    pub state: RequestState,
    #[n(9)]
    pub approvals: Vec<ApprovalRow>,
    /// Sessions begun.
    #[n(10)]
    pub uses: u32,
    /// Every step that was taken, oldest first.
    #[n(11)]
    #[cbor(default)]
    pub steps: Vec<RequestHistoryEntry>,
    /// A signed form that waits for its attestation.
    #[n(12)]
    pub paper: Option<PaperRow>,
    /// The restrictions that each item had at the submission. Rows of rules before version 7 lack them.
    #[n(13)]
    pub known: Option<Vec<(ItemId, RecordSeq)>>,
    /// Whether each item has the uses of the profile. So it is for a viewing, except in rows of rules before version 7.
    #[n(14)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub has_uses_per_item: bool,
    /// Executors' views of masked copies. They are no steps, since they use nothing up.
    #[n(15)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub checks: Vec<RequestHistoryEntry>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RequestHistoryEntry {
    /// The measure that was taken.
    #[n(0)]
    pub act: Act,
    /// By whom; none where time did it.
    #[n(1)]
    pub by: Option<PrincipalId>,
    #[n(2)]
    pub at: UnixMillis,
    #[n(3)]
    pub seq: RecordSeq,
    /// The one item that was shown; none where it was about all of them.
    #[n(4)]
    pub item: Option<ItemId>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum RequestState {
    /// Approvals are missing.
    #[n(0)]
    Pending,
    /// Granted until this instant.
    #[n(1)]
    Approved(#[n(0)] UnixMillis),
    /// Rejected, by whom and why.
    #[n(2)]
    Rejected(#[n(0)] PrincipalId, #[n(1)] String),
    /// Withdrawn by the requester, and why.
    #[n(3)]
    Withdrawn(#[n(0)] PrincipalId, #[n(1)] String),
    /// Taken back, by whom and why.
    #[n(4)]
    Revoked(#[n(0)] PrincipalId, #[n(1)] String),
    /// It was not decided in time, and lapsed at this instant.
    #[n(5)]
    Lapsed(#[n(0)] UnixMillis),
}

impl RequestRow {
    /// The sessions that it allows in all. A session of a viewing shows one item.
    #[must_use]
    pub fn uses_max(&self, rule: &ActRule) -> u32 {
        if !self.has_uses_per_item {
            return rule.uses;
        }
        let items = u32::try_from(self.items.len()).unwrap_or(u32::MAX);
        rule.uses.saturating_mul(items).min(SESSIONS_MAX)
    }

    /// Whether this item has had its own uses, while others may have some left.
    pub(crate) fn are_item_uses_spent(&self, item: ItemId, rule: &ActRule) -> bool {
        let shown = self.steps.iter().filter(|step| step.act == Act::ViewBegin && step.item == Some(item));
        self.has_uses_per_item && shown.count() >= rule.uses as usize
    }

    /// When an approval of it was given. A paper is signed, and a word is said, at some time after the submission.
    pub(crate) fn approval_knowledge_cutoff<'a>(&'a self, approval: &'a ApprovalRow) -> Given<'a> {
        match (&approval.known, approval.paper.is_some() || approval.oral.is_some()) {
            (_, true) => self.submission_knowledge_cutoff(),
            (Some(known), false) => Given::Knowing(known),
            (None, false) => Given::In(approval.seq),
        }
    }

    pub(crate) fn submission_knowledge_cutoff(&self) -> Given<'_> {
        self.known.as_deref().map_or_else(|| Given::In(self.submission_seq()), Given::Knowing)
    }

    /// The record of its submission. The oldest requests do not have it, and count as older than any other record.
    pub(crate) fn submission_seq(&self) -> RecordSeq {
        self.steps.first().filter(|step| step.act == Act::RequestSubmit).map_or(RecordSeq(0), |step| step.seq)
    }
}
