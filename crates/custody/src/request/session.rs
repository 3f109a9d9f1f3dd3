//! Sessions of reading: begun under a grant or a standing view, on the ledger before the first byte leaves.

mod begin;
pub mod preview;

use std::collections::BTreeMap;

use strongroom_profile::{act::Act, acts::ActRule};
use strongroom_types::{
    ItemId, Joint, KeyHash, Message, PrincipalId, Reason, RecordSeq, Refusal, RemovalId, RequestId, Rule, SessionId,
    UnixMillis, msg,
    rows::{Rows, Table},
};

use crate::{
    base::{
        clock,
        record::Fact,
        step::{DisposalStepRow, Stop},
    },
    disposal::removal,
    item::tombstone,
    registers::{
        access::{self, PRINCIPALS},
        decision::{About, Decision},
        freeze,
        validity::{self, Stage, Step},
    },
    request::{
        self, RequestRow, RequestState, duty, mandate,
        reading::{self, ReadingRight},
        register::AutomaticEntries,
        session::begin::{begin_duty_view, begin_removal_hand_over, begin_standing_view, begin_under_grant},
    },
};

/// Sessions of reading.
pub const SESSIONS: Table<SessionId, SessionRow> = Table::new(13, "sessions");

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct BeginSession {
    /// The new session.
    #[n(0)]
    pub session: SessionId,
    #[n(1)]
    pub under: SessionRight,
    /// Register fields, as the person who hands out fills them in.
    #[n(2)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub registered: BTreeMap<String, String>,
}

/// The right under which a session is begun.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum SessionRight {
    /// A grant to hand out: copy, transfer, provide or publish.
    #[n(0)]
    CopyOut(#[n(0)] RequestId),
    /// A grant to view one of its items; or, while the request waits, the duty to approve it or to attest its paper; or
    /// the duty to check a masked copy before handing it out.
    #[n(1)]
    View(#[n(0)] RequestId, #[n(1)] ItemId),
    /// A standing view of one item, with the reason given.
    #[n(2)]
    StandingView(#[n(0)] ItemId, #[n(1)] String),
    /// An approved removal, to hand its originals over.
    #[n(3)]
    Removal(#[n(0)] RemovalId),
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct EndSession {
    #[n(0)]
    pub session: SessionId,
    /// Whether everything arrived.
    #[n(1)]
    pub complete: bool,
}

/// A session ends by itself after this long; a longer copy-out begins another.
pub(super) const SESSION_MS: i64 = 24 * 3600 * 1000;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SessionRow {
    /// The items that it may read.
    #[n(0)]
    pub items: Vec<ItemId>,
    /// Who reads.
    #[n(1)]
    pub principal: PrincipalId,
    /// The request that granted it; none for a standing view.
    #[n(2)]
    pub request: Option<RequestId>,
    /// Record of its beginning.
    #[n(3)]
    pub seq: RecordSeq,
    /// When it ends by itself.
    #[n(4)]
    pub ends_at: UnixMillis,
    /// Record of its end.
    #[n(5)]
    pub ended: Option<RecordSeq>,
    /// The removal whose originals it hands over.
    #[n(6)]
    pub removal: Option<RemovalId>,
    /// Register fields, as the person who handed out filled them in.
    #[n(7)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub registered: BTreeMap<String, String>,
    /// The values that the cluster entered there; none where the act has no register.
    #[n(8)]
    pub entered: Option<AutomaticEntries>,
    /// The request that the reader is to decide on. The view ends when that waits no longer.
    #[n(9)]
    pub deciding: Option<RequestId>,
    /// For a session of previews, the only key that reads under it.
    #[n(10)]
    pub preview: Option<KeyHash>,
    /// The grant whose masked copy its executor checks before handing it out.
    #[n(11)]
    pub checking: Option<RequestId>,
    /// Whether the reader is to label the item. That view goes on when the labels are saved.
    #[n(12)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub is_labelling: bool,
}

/// The act that a beginning is recorded as.
#[must_use]
pub const fn act_for_session_right(under: &SessionRight) -> Act {
    match under {
        SessionRight::CopyOut(_) | SessionRight::Removal(_) => Act::CopyOutBegin,
        SessionRight::View(..) | SessionRight::StandingView(..) => Act::ViewBegin,
    }
}

pub(crate) fn record_subject_for_right(under: &SessionRight) -> About {
    let (item, (fact, id)) = match under {
        SessionRight::CopyOut(request) => (None, (Fact::Request, request.into())),
        SessionRight::View(request, item) => (Some(*item), (Fact::Request, request.into())),
        SessionRight::StandingView(item, _) => return (vec![*item], BTreeMap::new()),
        SessionRight::Removal(removal) => (None, (Fact::Removal, removal.into())),
    };
    (item.into_iter().collect(), BTreeMap::from([(fact, id)]))
}

pub(crate) fn begin(decision: &mut Decision<'_>, command: &BeginSession) -> Result<(SessionId, RecordSeq), Stop> {
    let reader = decision.authorize(act_for_session_right(&command.under))?;
    if SESSIONS.read(decision.rows, &command.session)?.is_some() {
        return Err(Refusal::invalid(msg!("session-id-reused")).into());
    }
    match &command.under {
        SessionRight::CopyOut(id) => begin_under_grant(decision, command, &reader, *id, None),
        SessionRight::View(id, item) => match duty::duty_to_view_at_waiting_request(decision, &reader, *id, *item)? {
            Some(duty) => begin_duty_view(decision, command.session, &reader, *item, duty, Some(*id), &id.to_string()),
            None => begin_under_grant(decision, command, &reader, *id, Some(*item)),
        },
        SessionRight::StandingView(item, reason) => {
            begin_standing_view(decision, command.session, &reader, *item, reason)
        }
        SessionRight::Removal(id) => begin_removal_hand_over(decision, command.session, &reader, *id),
    }
}

pub(crate) fn end(decision: &mut Decision<'_>, command: &EndSession) -> Result<RecordSeq, Stop> {
    let reader = decision.authorize(Act::SessionEnd)?;
    let mut session = read(decision.rows, command.session)?;
    session.items.iter().for_each(|item| decision.note_item(*item));
    refuse_other_persons_session(&session, command.session, &reader.id)?;
    if let Some(seq) = session.ended {
        return Ok(seq);
    }
    let mut facts = facts!(Session = command.session.as_bytes().as_slice(), Complete = command.complete);
    facts.extend(Fact::Request.pair_with_value_if_some(session.request));
    facts.extend(Fact::Removal.pair_with_value_if_some(session.removal));
    let seq = decision.append_record(Act::SessionEnd, Rule::C5, session.items.clone(), facts);
    if command.complete
        && let Some(removal) = session.removal
    {
        removal::mark_handed_over(decision.rows, removal, DisposalStepRow { by: reader.id, at: decision.wall, seq })?;
    }
    session.ended = Some(seq);
    SESSIONS.write(decision.rows, &command.session, &session);
    Ok(seq)
}

/// The part of `item` that the holder of `key` may read in `session` now. The check behind every byte of footage: it is
/// made again by the leader before it unwraps a key.
/// Refuses with `GRANT_ENDED`, `OUTSIDE_GRANT`, or what [`access::authorize`] refuses.
pub fn authorize_read(
    rows: &(impl Rows + ?Sized),
    key: &KeyHash,
    session: SessionId,
    item: ItemId,
) -> Result<SessionRow, Stop> {
    let reader = access::authorize(rows, key, Act::SessionRead)?;
    let row = read(rows, session)?;
    refuse_other_persons_session(&row, session, &reader.id)?;
    if row.preview.is_some_and(|only| only != *key) {
        refuse!(OutsideGrant, Rule::C5, msg!("preview-needs-console"), msg!("hint-begin-own-session"));
    }
    check_running(rows, session, &row)?;
    if !row.items.contains(&item) {
        return Err(outside_grant_refusal(item, msg!("the-current-session")).into());
    }
    check_items_still_readable(rows, &row, &[item])?;
    Ok(row)
}

/// Like [`authorize_read`], for a node that asks on behalf of a session whose reader it has authenticated.
/// Refuses with `NOT_FOUND`, `GRANT_ENDED` or `OUTSIDE_GRANT`.
pub fn authorize_read_for_node(
    rows: &(impl Rows + ?Sized),
    session: SessionId,
    item: ItemId,
) -> Result<SessionRow, Stop> {
    let row = read(rows, session)?;
    let reader = PRINCIPALS
        .read(rows, &row.principal)?
        .ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = row.principal)))?;
    access::authorize(rows, &reader.key, Act::SessionRead)?;
    check_running(rows, session, &row)?;
    if let Some(tombstone) = tombstone::read_tombstone(rows, item)? {
        return Err(tombstone.refusal(item).into());
    }
    if !row.items.contains(&item) {
        return Err(outside_grant_refusal(item, msg!("the-current-session")).into());
    }
    check_items_still_readable(rows, &row, &[item])?;
    Ok(row)
}

/// Asks of these items of a session what its beginning asked.
pub(super) fn check_items_still_readable(
    rows: &(impl Rows + ?Sized),
    row: &SessionRow,
    items: &[ItemId],
) -> Result<(), Stop> {
    let request = row.request.or(row.checking).map(|request| request::read(rows, request)).transpose()?;
    let way = match (&request, row.removal, row.deciding) {
        (Some(request), ..) => ReadingRight::Grant(request),
        (None, Some(_), _) => ReadingRight::Removal,
        (None, None, Some(_)) => ReadingRight::Duty,
        (None, None, None) => ReadingRight::Standing,
    };
    items.iter().try_for_each(|item| reading::check_readable(rows, way, *item))?;
    if row.removal.is_some() {
        return Ok(());
    }
    match items.iter().try_for_each(|item| begin::recheck_session_right(rows, row, *item)) {
        Err(Stop::Refused(refusal)) => {
            let message = msg!("view-right-ended", reason = refusal.message);
            Err(Refusal { reason: Reason::GrantEnded, message, ..refusal }.into())
        }
        checked => checked,
    }
}

fn require_valid_grant_and_its_end(row: &RequestRow, rule: &ActRule, now: UnixMillis) -> Result<UnixMillis, Refusal> {
    let refuse = |reason, message: Message, remedy: Message| Err(Refusal::new(reason, &rule.source, message, remedy));
    match &row.state {
        RequestState::Pending if now >= request::decision_deadline(row, rule) => refuse(
            Reason::GrantEnded,
            msg!("request-lapsed", request = row.id, time = request::decision_deadline(row, rule)),
            msg!("hint-submit-another-request"),
        ),
        RequestState::Pending => {
            let missing = Joint::Comma.join(request::describe_missing_approvals(row, rule));
            refuse(
                Reason::ApprovalMissing,
                msg!("request-not-approved", request = row.id),
                msg!("hint-missing-approvals", missing),
            )
        }
        RequestState::Rejected(by, why) => refuse(
            Reason::GrantEnded,
            msg!("request-rejected", request = row.id, person = by, reason = why),
            msg!("hint-submit-another-request"),
        ),
        RequestState::Withdrawn(by, why) => refuse(
            Reason::GrantEnded,
            msg!("request-withdrawn", request = row.id, person = by, reason = why),
            msg!("hint-submit-another-request"),
        ),
        RequestState::Revoked(by, why) => Err(revoked_refusal(row, by, why)),
        RequestState::Lapsed(at) => refuse(
            Reason::GrantEnded,
            msg!("request-lapsed", request = row.id, time = at),
            msg!("hint-submit-another-request"),
        ),
        RequestState::Approved(until) if request::is_grant_over(*until, rule, now) => refuse(
            Reason::GrantEnded,
            msg!("grant-expired", request = row.id, time = until),
            msg!("hint-submit-another-request"),
        ),
        RequestState::Approved(_) if row.uses >= row.uses_max(rule) => refuse(
            Reason::GrantEnded,
            msg!("grant-used-up", request = row.id, used = row.uses, max = row.uses_max(rule)),
            msg!("hint-submit-another-request"),
        ),
        // A class that was set since may ask for more than was given.
        RequestState::Approved(_) if !request::describe_missing_approvals(row, rule).is_empty() => refuse(
            Reason::ApprovalMissing,
            msg!("request-approved-before-classification", request = row.id),
            msg!(
                "hint-resubmit-for-missing-approvals",
                missing = Joint::Comma.join(request::describe_missing_approvals(row, rule))
            ),
        ),
        RequestState::Approved(until) => Ok(*until),
    }
}

pub(super) fn read(rows: &(impl Rows + ?Sized), id: SessionId) -> Result<SessionRow, Stop> {
    SESSIONS.read(rows, &id)?.ok_or_else(|| Refusal::not_found(msg!("the-session", session = id)).into())
}

pub(super) fn refuse_other_persons_session(
    row: &SessionRow,
    id: SessionId,
    reader: &PrincipalId,
) -> Result<(), Refusal> {
    if row.principal == *reader {
        return Ok(());
    }
    refuse!(OutsideGrant, Rule::C5, msg!("session-of-other-person", session = id), msg!("hint-begin-own-session"))
}

pub(super) fn check_running(rows: &(impl Rows + ?Sized), id: SessionId, row: &SessionRow) -> Result<(), Stop> {
    let now = clock::read(rows)?.wall_at_last_tick();
    let is_decided =
        row.deciding.map(|request| duty::is_request_pending(rows, request, now)).transpose()? == Some(false);
    let is_over = row.ended.is_some() || is_decided || clock::is_term_over(row.ends_at, SESSION_MS, now);
    // A restore may have lost the end of a session, so none from before it goes on.
    if is_over || freeze::is_before_restore(rows, row.seq)? {
        let message = msg!("session-ended", session = id);
        refuse!(GrantEnded, Rule::C5, message, msg!("hint-begin-another-session"));
    }
    if let Some(removal) = row.removal {
        return removal::check_executor_may_read(rows, removal, &row.principal);
    }
    let Some(request) = row.request.or(row.checking) else { return Ok(()) };
    refuse_revoked_or_invalid_grant(rows, &request::read(rows, request)?)
}

/// Refuses a request that was revoked, or whose requester or approver has lost access (`GRANT_ENDED`).
pub fn refuse_revoked_or_invalid_grant(rows: &(impl Rows + ?Sized), request: &RequestRow) -> Result<(), Stop> {
    if let RequestState::Revoked(by, why) = &request.state {
        return Err(revoked_refusal(request, by, why).into());
    }
    check_grant_people_valid(rows, request)
}

/// An approval that was taken back ends what is read under it.
fn revoked_refusal(request: &RequestRow, by: &PrincipalId, why: &str) -> Refusal {
    let message = msg!("request-revoked", request = request.id, person = by, reason = why);
    Refusal::new(Reason::GrantEnded, Rule::C5, message, msg!("hint-resubmit-if-still-needed"))
}

/// The executor hands footage to the requester, for whom it was approved. If the requester's access has ended, nothing
/// is handed out. Nor is it on the word of an approver who was revoked, because that key may have been stolen.
pub(super) fn check_grant_people_valid(rows: &(impl Rows + ?Sized), request: &RequestRow) -> Result<(), Stop> {
    let mandates = mandate::mandate_steps_behind_approvals(rows, request)?;
    let steps = request.approvals.iter().flat_map(super::ApprovalRow::signing_steps);
    if let Some(ending) =
        validity::why_decision_ended(rows, Stage::Complete, steps.chain(mandates.iter().map(Step::from)))?
    {
        refuse!(GrantEnded, Rule::C5, ending.message(), msg!("hint-resubmit-if-still-needed"));
    }
    let ended = PRINCIPALS.read(rows, &request.requester)?.and_then(|requester| requester.revoked_at);
    let Some(at) = ended else { return Ok(()) };
    refuse!(
        GrantEnded,
        Rule::C5,
        msg!("requester-access-ended", request = request.id, requester = request.requester, time = at),
        msg!("hint-resubmit-if-still-needed")
    )
}

/// The refusal of an item that a grant or a session does not name.
#[must_use]
pub fn outside_grant_refusal(item: ItemId, what: Message) -> Refusal {
    Refusal::new(
        Reason::OutsideGrant,
        Rule::G8,
        msg!("item-outside-granted-scope", item, scope = what),
        msg!("hint-submit-request-for-item"),
    )
}
