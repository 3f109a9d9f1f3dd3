//! Requests 调取使用申请 and their chains of approval (rule C5): requester, approver and executor are different people.
//!
//! ```text
//!             ┌── approve, or a paper attested, or an oral approval: one of the chain ──┐
//!  submit ──▶ pending ◀────────────────────────────────────────────────────────────────┘
//!               │  └──────── the chain is complete ────────▶ approved ──uses──▶ spent
//!               ├── reject, by an approver ──▶ rejected         ├── time ─────▶ expired
//!               ├── withdraw, by the requester ─▶ withdrawn     └─┐
//!               ├── time ─────────────────────▶ lapsed            ▼
//!               └── revoke, by an approver; an approved one also by legal ─▶ revoked
//! ```
//! Every arrow is a record. A request that was ended stays so: the requester submits another.

pub mod approval;
mod duty;
pub mod mandate;
pub(crate) mod open;
pub mod package;
pub mod people;
pub mod reading;
pub mod register;
pub mod session;
pub mod uses;
pub mod viewlist;

use std::collections::BTreeMap;

use strongroom_profile::{
    Profile, Source,
    act::Act,
    acts::{ActRule, NoRule, RecipientKind, RequestAct},
    derived::Method,
    fields::{PURPOSE, RECIPIENT_KIND, asked_handed_on},
    words::{self, check_label_name},
};
use strongroom_types::{
    Cite, ItemId, Joint, Message, PrincipalId, ProfileName, Reason, RecordSeq, Refusal, RequestId, Role, UnitId,
    UnixMillis, limits, msg, named,
    rows::{RowError, Rows, Table},
    time::DAY_MS,
};

use crate::{
    base::{
        check::{check_given, check_text, fields_missing, form},
        clock,
        cluster::{COUNTERS, newest_first},
        record::{Fact, Facts},
        step::Stop,
    },
    item::{refuse_quarantined, sealed, unit_of},
    keeping::{
        confidentiality,
        transfer::{reaches_item, within_item},
    },
    registers::{
        access::{self, PrincipalRow, role_refused},
        decision::Decision,
    },
    request::{
        approval::{ApprovalRow, PaperRow},
        mandate::{Asked, UnderMandate},
    },
    rulebook::in_force::{PROFILES, newest_profile},
};

/// Requests by number, newest first: the key is [`newest_first`] of the number.
pub const REQUESTS: Table<u64, RequestRow> = Table::new(11, "requests");

/// Requests by the wall times at which time does something to them.
pub const REQUESTS_DUE: Table<(UnixMillis, RequestId), ()> = Table::new(91, "requests_due");

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SubmitRequest {
    /// The act that is asked for.
    #[n(0)]
    pub act: RequestAct,
    /// Of which items.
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
    /// Why.
    #[n(1)]
    pub reason: String,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct WithdrawRequest {
    #[n(0)]
    pub request: RequestId,
    /// Why.
    #[n(1)]
    pub reason: String,
}

/// Takes an approval or a grant back.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RevokeRequest {
    #[n(0)]
    pub request: RequestId,
    /// Why.
    #[n(1)]
    pub reason: String,
}

/// Most ends that one tick records; the next tick goes on.
const PER_TICK: usize = 16;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RequestRow {
    /// Its number.
    #[n(0)]
    pub id: RequestId,
    /// The act that is asked for.
    #[n(1)]
    pub act: RequestAct,
    /// Of which items.
    #[n(2)]
    pub items: Vec<ItemId>,
    /// The form.
    #[n(3)]
    pub fields: BTreeMap<String, String>,
    /// Who asks.
    #[n(4)]
    pub requester: PrincipalId,
    /// When.
    #[n(5)]
    pub submitted_at: UnixMillis,
    /// Profile and version whose chain applies.
    #[n(6)]
    pub profile: ProfileName,
    #[n(7)]
    pub version: u64,
    /// Where it stands.
    #[n(8)]
    pub state: RequestState,
    /// Approvals so far.
    #[n(9)]
    pub approvals: Vec<ApprovalRow>,
    /// Sessions begun.
    #[n(10)]
    pub uses: u32,
    /// Every step that was taken, oldest first.
    #[n(11)]
    #[cbor(default)]
    pub steps: Vec<RequestStep>,
    /// A signed form that waits for its attestation.
    #[n(12)]
    pub paper: Option<PaperRow>,
}

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RequestStep {
    /// What was done.
    #[n(0)]
    pub act: Act,
    /// By whom; none where time did it.
    #[n(1)]
    pub by: Option<PrincipalId>,
    /// When.
    #[n(2)]
    pub at: UnixMillis,
    #[n(3)]
    pub seq: RecordSeq,
    /// The one item that was shown; none where it was about all of them.
    #[n(4)]
    pub item: Option<ItemId>,
}

/// Where a request stands.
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

pub(crate) fn submit(decision: &mut Decision<'_>, command: &SubmitRequest) -> Result<RequestRow, Stop> {
    let requester = decision.authorize(Act::RequestSubmit)?;
    check_items(&command.items)?;
    let (profile, version) = one_profile(decision, &requester, &command.items)?;
    let rule = rule_of(decision.rows, &profile, version, command.act, &command.fields)?;
    if !requester.roles.iter().any(|role| rule.requesters.contains(role)) {
        let what = msg!("to-request-act-under-profile", act = Message::term(command.act.name()), profile);
        return Err(role_refused(&requester, what.clone(), &rule.requesters, &rule.source).into());
    }
    check_fields(&command.fields)?;
    check_filled(command.act, &command.fields, &rule)?;
    check_recipient(&command.fields, &rule)?;
    check_handed_on(command.act, &command.fields, &rule)?;
    let stated = profile_at(decision.rows, &profile, version)?;
    confidentiality::refuse_forbidden(&*decision.rows, &stated, command.act, &command.items)?;
    let rule = confidentiality::raised(&*decision.rows, &stated, rule, &command.items)?;
    let mut row = RequestRow {
        id: next_id(decision.rows)?,
        act: command.act,
        items: command.items.clone(),
        fields: command.fields.clone(),
        requester: requester.id,
        submitted_at: decision.wall,
        profile,
        version,
        state: RequestState::Pending,
        approvals: Vec::new(),
        uses: 0,
        steps: Vec::new(),
        paper: None,
    };
    register::refuse_outsider(&*decision.rows, &row, &rule, &row.fields)?;
    register::refuse_known(&*decision.rows, &row, &row.fields)?;
    if row.act == RequestAct::Publish {
        refuse_unmasked(&*decision.rows, &row.items)?;
    }
    people::refuse_stuck(&*decision.rows, &row, &rule, decision.wall)?;
    step(decision, &mut row, Act::RequestSubmit);
    REQUESTS_DUE.write(decision.rows, &(decide_by(&row, &rule), row.id), &());
    let mut facts = facts(&row);
    // A text may ask for no approval, and for the register all the same.
    grant_if_complete(decision, &mut row, &rule, &mut facts);
    write(decision.rows, &row);
    facts.insert(Fact::RequestAct, row.act.name().into());
    facts.insert(Fact::ReasonGiven, row.fields.get("reason").map_or("", String::as_str).into());
    if let Some(form) = form(&row.fields) {
        facts.insert(Fact::Form, form.into());
    }
    decision.record(Act::RequestSubmit, &rule.source.rule, row.items.clone(), facts);
    Ok(row)
}

/// Publishing takes masked derived items alone.
fn refuse_unmasked(rows: &dyn Rows, items: &[ItemId]) -> Result<(), Stop> {
    for item in items {
        if sealed(rows, *item)?.description.derived.is_none_or(|derived| derived.method != Method::Masked) {
            let message = msg!("publication-needs-masked-copy", item);
            let remedy = msg!("hint-make-masked-copy");
            refuse!(OutsideGrant, "G8", message, remedy);
        }
    }
    Ok(())
}

pub(crate) fn approve(decision: &mut Decision<'_>, command: &ApproveRequest) -> Result<RequestRow, Stop> {
    let approver = decision.authorize(Act::RequestApprove)?;
    let (mut row, rule) = pending(decision, command.request)?;
    refuse_forbidden(&*decision.rows, &row)?;
    check_deciding(decision, &approver, &row)?;
    let office = office(decision, &approver, &row, &rule)?;
    let approval = ApprovalRow {
        approver: approver.id,
        role: office.role,
        at: decision.wall,
        seq: decision.next_seq(),
        mandate: office.mandate,
        paper: None,
        oral: None,
    };
    grant(decision, &mut row, &rule, Act::RequestApprove, approval);
    Ok(row)
}

/// Adds an approval, and grants what was asked for where nothing is missing any more. Writes the row and the record.
pub(crate) fn grant(
    decision: &mut Decision<'_>,
    row: &mut RequestRow,
    rule: &ActRule,
    act: Act,
    approval: ApprovalRow,
) -> RecordSeq {
    let mut facts = facts(row);
    approval.tell(act, &mut facts);
    let items = row.items.iter().copied().chain(approval.paper.as_ref().map(|paper| paper.form)).collect();
    row.approvals.push(approval);
    grant_if_complete(decision, row, rule, &mut facts);
    facts.insert(Fact::State, standing(row, rule, decision.wall).name().into());
    step(decision, row, act);
    write(decision.rows, row);
    decision.record(act, &rule.source.rule, items, facts)
}

fn grant_if_complete(decision: &mut Decision<'_>, row: &mut RequestRow, rule: &ActRule, facts: &mut Facts) {
    if still_missing(row, rule).is_empty() {
        let valid_until = decision.wall.plus_ms(i64::from(rule.valid_days) * DAY_MS);
        row.state = RequestState::Approved(valid_until);
        row.paper = None;
        facts.insert(Fact::ValidUntil, valid_until.into());
        REQUESTS_DUE.write(decision.rows, &(valid_until, row.id), &());
    }
}

pub(crate) fn reject(decision: &mut Decision<'_>, command: &RejectRequest) -> Result<RequestRow, Stop> {
    let approver = decision.authorize(Act::RequestReject)?;
    check_given(msg!("the-reason"), &command.reason, "G9")?;
    let (mut row, rule) = pending(decision, command.request)?;
    check_deciding(decision, &approver, &row)?;
    let office = office(decision, &approver, &row, &rule)?;
    let mut facts = facts!(..facts(&row), Role = office.role.name());
    if let Some(under) = &office.mandate {
        facts.insert(Fact::Mandate, under.mandate.0.into());
    }
    row.state = RequestState::Rejected(approver.id, command.reason.clone());
    end(decision, row, &rule, Act::RequestReject, &command.reason, facts)
}

/// The requester takes the request back.
pub(crate) fn withdraw(decision: &mut Decision<'_>, command: &WithdrawRequest) -> Result<RequestRow, Stop> {
    let requester = decision.authorize(Act::RequestWithdraw)?;
    check_given(msg!("the-reason"), &command.reason, "G9")?;
    let (mut row, rule) = pending(decision, command.request)?;
    if row.requester != requester.id {
        return Err(not_yours(&requester, "withdraw", &row, &rule, decision.wall).into());
    }
    row.state = RequestState::Withdrawn(requester.id, command.reason.clone());
    let facts = facts(&row);
    end(decision, row, &rule, Act::RequestWithdraw, &command.reason, facts)
}

/// Takes an approval back, and the request with it. The approver can do so, or the person in whose right the approval
/// was given. Legal can also end a grant. Sessions that were begun under it end at their next read.
pub(crate) fn revoke(decision: &mut Decision<'_>, command: &RevokeRequest) -> Result<RequestRow, Stop> {
    let who = decision.authorize(Act::RequestRevoke)?;
    check_given(msg!("the-reason"), &command.reason, "G9")?;
    let mut row = named(decision, command.request)?;
    let rule = rule_of_row(&*decision.rows, &row)?;
    let granted = match state(&row, &rule) {
        RequestState::Pending if decision.wall < decide_by(&row, &rule) => false,
        // Spent or not: what was begun under it may still be read.
        RequestState::Approved(until) if decision.wall < until => true,
        _ => return Err(wrong_state(&row, &rule, decision.wall).into()),
    };
    check_units(decision, &who, &row)?;
    let own = row.approvals.iter().any(|approval| approval.approver == who.id || approval.lent_by() == Some(&who.id));
    let may = own || granted && who.roles.contains(&Role::Legal);
    if !may {
        return Err(not_yours(&who, "revoke", &row, &rule, decision.wall).into());
    }
    row.state = RequestState::Revoked(who.id, command.reason.clone());
    let facts = facts(&row);
    end(decision, row, &rule, Act::RequestRevoke, &command.reason, facts)
}

/// Ends a request with a disowned signature. Whoever only attests or enters an approval could not revoke it otherwise.
pub(crate) fn disown(decision: &mut Decision<'_>, by: &PrincipalId, command: &RevokeRequest) -> Result<(), Stop> {
    let mut row = named(decision, command.request)?;
    let rule = rule_of_row(&*decision.rows, &row)?;
    let until = match state(&row, &rule) {
        RequestState::Pending => decide_by(&row, &rule),
        RequestState::Approved(until) => until,
        RequestState::Rejected(..)
        | RequestState::Withdrawn(..)
        | RequestState::Revoked(..)
        | RequestState::Lapsed(_) => return Ok(()),
    };
    if decision.wall < until {
        row.state = RequestState::Revoked(by.clone(), command.reason.clone());
        let facts = facts(&row);
        end(decision, row, &rule, Act::RequestRevoke, &command.reason, facts)?;
    }
    Ok(())
}

/// Writes a request that is decided for good, and its record.
fn end(
    decision: &mut Decision<'_>,
    mut row: RequestRow,
    rule: &ActRule,
    act: Act,
    reason: &str,
    mut facts: Facts,
) -> Result<RequestRow, Stop> {
    row.paper = None;
    facts.insert(Fact::ReasonGiven, reason.into());
    facts.insert(Fact::State, standing(&row, rule, decision.wall).name().into());
    step(decision, &mut row, act);
    write(decision.rows, &row);
    decision.record(act, &rule.source.rule, row.items.clone(), facts);
    Ok(row)
}

/// Notes a step under the record that comes next.
pub(crate) fn step(decision: &Decision<'_>, row: &mut RequestRow, act: Act) {
    let (by, at, seq) = (decision.principal(), decision.wall, decision.next_seq());
    row.steps.push(RequestStep { act, by, at, seq, item: None });
}

/// Records requests that were not decided in time, grants that ran out, and oral approvals that were not confirmed in
/// time. Every tick of the clock does this.
pub(crate) fn come_due(decision: &mut Decision<'_>) -> Result<(), Stop> {
    for (key, ()) in REQUESTS_DUE.scan(decision.rows, &(), None, PER_TICK)? {
        let (due, id) = due_of(&key)?;
        if due > decision.wall {
            break;
        }
        REQUESTS_DUE.remove(decision.rows, &(due, id));
        let mut row = read(decision.rows, id)?;
        let rule = rule_of_row(decision.rows, &row)?;
        approval::overdue(decision, &mut row, &rule, due)?;
        row.state = state(&row, &rule);
        match row.state {
            RequestState::Pending if due == decide_by(&row, &rule) => row.state = RequestState::Lapsed(due),
            RequestState::Approved(until) if due == until => {}
            _ => continue,
        }
        row.paper = None;
        let facts = facts!(..facts(&row), State = standing(&row, &rule, decision.wall).name());
        step(decision, &mut row, Act::RequestLapse);
        write(decision.rows, &row);
        decision.record(Act::RequestLapse, &rule.source.rule, row.items.clone(), facts);
    }
    Ok(())
}

/// A key of [`REQUESTS_DUE`]: the instant in offset binary, and the number.
pub(crate) fn due_of(key: &[u8]) -> Result<(UnixMillis, RequestId), RowError> {
    let (parts, []) = key.as_chunks::<8>() else { return Err(corrupt()) };
    let [due, id] = parts else { return Err(corrupt()) };
    Ok((UnixMillis(i64::from_be_bytes(*due) ^ i64::MIN), RequestId(u64::from_be_bytes(*id))))
}

fn corrupt() -> RowError {
    RowError::Corrupt { table: REQUESTS_DUE.name, detail: "a key is no instant and number".to_owned() }
}

/// When a request lapses if it is not decided: it waits as long as its grant would be valid.
#[must_use]
pub fn decide_by(row: &RequestRow, rule: &ActRule) -> UnixMillis {
    row.submitted_at.plus_ms(i64::from(rule.valid_days) * DAY_MS)
}

/// The request of this number.
///
/// # Errors
/// [`Stop`] with `NOT_FOUND`.
pub fn read(rows: &(impl Rows + ?Sized), id: RequestId) -> Result<RequestRow, Stop> {
    REQUESTS
        .read(rows, &newest_first(id.0))?
        .ok_or_else(|| Refusal::not_found(msg!("the-request", request = id)).into())
}

pub(crate) fn write(rows: &mut dyn Rows, row: &RequestRow) {
    REQUESTS.write(rows, &newest_first(row.id.0), row);
}

/// The rule that applies to a request of this act under this profile. Where the text tells purposes apart, the form's
/// field `purpose` says which.
///
/// # Errors
/// [`Stop`] with `ACT_UNSPECIFIED` where the profile leaves the act out, `FIELD_MISSING` where no purpose is named.
pub fn rule_of(
    rows: &(impl Rows + ?Sized),
    profile: &ProfileName,
    version: u64,
    act: RequestAct,
    fields: &BTreeMap<String, String>,
) -> Result<ActRule, Stop> {
    match profile_at(rows, profile, version)?.rule(act, fields.get(PURPOSE).map(String::as_str)) {
        Ok(rule) => Ok(rule.clone()),
        Err(NoRule::Open(source)) => Err(unspecified(profile, act, &source).into()),
        Err(NoRule::Purpose(purposes)) => refuse!(
            FieldMissing,
            "C5",
            msg!("request-purpose-missing", profile, act = Message::term(act.name()), field = Message::quoted(PURPOSE)),
            msg!("hint-pass-purpose-field", field = Message::term(PURPOSE), purposes = Joint::Comma.terms(purposes))
        ),
    }
}

/// Like [`rule_of`], for a request that was submitted, with the approvals that the classes of its items add (G11).
///
/// # Errors
/// Those of [`rule_of`].
pub fn rule_of_row(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<ActRule, Stop> {
    let rule = rule_of(rows, &row.profile, row.version, row.act, &row.fields)?;
    Ok(confidentiality::raised(rows, &profile_at(rows, &row.profile, row.version)?, rule, &row.items)?)
}

/// Refuses what the class of an item forbids, whenever it was set.
///
/// # Errors
/// [`Stop`] with `RESTRICTED`.
pub(crate) fn refuse_forbidden(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<(), Stop> {
    confidentiality::refuse_forbidden(rows, &profile_at(rows, &row.profile, row.version)?, row.act, &row.items)
}

fn profile_at(rows: &(impl Rows + ?Sized), name: &ProfileName, version: u64) -> Result<Profile, RowError> {
    let row = PROFILES.read(rows, &(name.clone(), version))?;
    let missing = || RowError::Corrupt { table: PROFILES.name, detail: format!("there is no {name}@{version}") };
    Ok(row.ok_or_else(missing)?.profile)
}

/// Whoever asks, approves and hands out are three people.
///
/// # Errors
/// `SAME_PERSON`.
pub(crate) fn different_person(who: &PrincipalId, other: &PrincipalId, steps: Message) -> Result<(), Refusal> {
    access::different_person(who, other, steps).map_err(|refusal| Refusal { rule: "G8".to_owned(), ..refusal })
}

/// `ACT_UNSPECIFIED`, with the sentence that leaves it open where the profile quotes one.
fn unspecified(profile: &ProfileName, act: RequestAct, source: &Source) -> Refusal {
    let cite = if source.rule.is_empty() { "C1".into() } else { Cite::from(source) };
    Refusal::new(
        Reason::ActUnspecified,
        cite,
        msg!("profile-approver-missing", profile, act = Message::term(act.name())),
        msg!("hint-name-approver-in-profile"),
    )
}

/// Approvals that are still missing, in words that name who can give them.
#[must_use]
pub fn still_missing(row: &RequestRow, rule: &ActRule) -> Vec<Message> {
    rule.approvers.missing(&roles_given(row))
}

pub(crate) fn roles_given(row: &RequestRow) -> Vec<Role> {
    row.approvals.iter().map(|approval| approval.role).collect()
}

named! {
    /// Where a request stands at a given time.
    pub enum Standing {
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
pub fn state(row: &RequestRow, rule: &ActRule) -> RequestState {
    match &row.state {
        RequestState::Pending if still_missing(row, rule).is_empty() => RequestState::Approved(decide_by(row, rule)),
        state => state.clone(),
    }
}

/// Where a request stands at `now`.
#[must_use]
pub fn standing(row: &RequestRow, rule: &ActRule, now: UnixMillis) -> Standing {
    match &state(row, rule) {
        RequestState::Pending if now >= decide_by(row, rule) => Standing::Lapsed,
        RequestState::Pending => Standing::Pending,
        RequestState::Rejected(..) => Standing::Rejected,
        RequestState::Withdrawn(..) => Standing::Withdrawn,
        RequestState::Revoked(..) => Standing::Revoked,
        RequestState::Lapsed(_) => Standing::Lapsed,
        RequestState::Approved(_) if row.uses >= rule.uses => Standing::Spent,
        RequestState::Approved(until) if is_over(*until, rule, now) => Standing::Expired,
        RequestState::Approved(_) => Standing::Approved,
    }
}

/// Whether a grant that ends at `until` has ended.
pub(crate) fn is_over(until: UnixMillis, rule: &ActRule, now: UnixMillis) -> bool {
    clock::is_over(until, i64::from(rule.valid_days) * DAY_MS, now)
}

/// The next steps that are possible, each with the role or person who can take it.
#[must_use]
pub fn next_steps(row: &RequestRow, rule: &ActRule, now: UnixMillis) -> Vec<Message> {
    let names = |roles: &[Role]| Joint::Or.terms(roles);
    match standing(row, rule, now) {
        Standing::Pending => {
            let mut next = still_missing(row, rule);
            if let Some(paper) = &row.paper {
                next.push(msg!("the-paper-attestation", paper = paper.seq));
            }
            let (requester, until) = (&row.requester, decide_by(row, rule));
            next.push(msg!("hint-requester-can-withdraw", time = until, requester));
            next
        }
        Standing::Approved => {
            let mut next: Vec<_> = row.approvals.iter().filter_map(|approval| approval.unconfirmed()).collect();
            let left = rule.uses - row.uses;
            next.push(msg!("grant-uses-left", remaining = left, max = rule.uses, roles = names(&rule.executors)));
            next.push(msg!("hint-who-can-revoke-grant"));
            next
        }
        Standing::Rejected
        | Standing::Expired
        | Standing::Spent
        | Standing::Withdrawn
        | Standing::Revoked
        | Standing::Lapsed => vec![msg!("hint-resubmit-if-still-needed")],
    }
}

fn wrong_state(row: &RequestRow, rule: &ActRule, now: UnixMillis) -> Refusal {
    let message = msg!("request-wrong-state", request = row.id, state = Message::term(standing(row, rule, now).name()));
    Refusal::new(Reason::WrongState, "C5", message, Joint::Semicolon.of(next_steps(row, rule, now)))
}

fn not_yours(who: &PrincipalRow, what: &str, row: &RequestRow, rule: &ActRule, now: UnixMillis) -> Refusal {
    let state = standing(row, rule, now).name();
    let message = msg!(
        "request-step-not-permitted",
        request = row.id,
        requester = row.requester,
        state = Message::term(state),
        person = who.id,
        action = Message::term(what)
    );
    Refusal::new(Reason::NotYourStep, "C5", message, Joint::Semicolon.of(next_steps(row, rule, now)))
}

/// Facts that every record of a request holds.
pub(crate) fn facts(row: &RequestRow) -> Facts {
    facts!(Request = row.id)
}

fn check_items(items: &[ItemId]) -> Result<(), Refusal> {
    if items.is_empty() || items.len() > limits::REQUEST_ITEMS_MAX {
        return Err(Refusal::invalid(msg!("request-item-count", max = limits::REQUEST_ITEMS_MAX)));
    }
    let mut sorted = items.to_vec();
    sorted.sort_unstable();
    if sorted.windows(2).any(|pair| pair[0] == pair[1]) {
        return Err(Refusal::invalid(msg!("request-duplicate-item")));
    }
    Ok(())
}

/// All items of a request fall under one profile, so that one chain decides.
fn one_profile(
    decision: &Decision<'_>,
    requester: &PrincipalRow,
    items: &[ItemId],
) -> Result<(ProfileName, u64), Stop> {
    let mut found: Option<ProfileName> = None;
    for id in items {
        let item = sealed(&*decision.rows, *id)?;
        within_item(&*decision.rows, requester, *id, &item)?;
        refuse_quarantined(*id, &item)?;
        match &found {
            Some(profile) if *profile != item.retention.profile => {
                return Err(Refusal::invalid(msg!(
                    "request-mixed-profiles",
                    profile,
                    other_profile = item.retention.profile
                ))
                .into());
            }
            Some(_) => {}
            None => found = Some(item.retention.profile.clone()),
        }
    }
    let profile = found.ok_or_else(|| Refusal::invalid(msg!("request-without-items")))?;
    let (version, _) = newest_profile(&*decision.rows, &profile)?;
    Ok((profile, version))
}

/// Where the text names recipients, the form says which of them it is for.
fn check_recipient(fields: &BTreeMap<String, String>, rule: &ActRule) -> Result<(), Refusal> {
    let given = fields.get(RECIPIENT_KIND).map(String::as_str);
    if rule.recipients.is_empty() || rule.recipients.iter().any(|kind| given == Some(kind.name())) {
        return Ok(());
    }
    Err(Refusal::new(
        Reason::FieldMissing,
        &rule.source,
        msg!("request-recipient-not-covered", field = Message::quoted(RECIPIENT_KIND)),
        msg!(
            "hint-pass-purpose-field",
            field = Message::term(RECIPIENT_KIND),
            purposes = told_recipients(&rule.recipients)
        ),
    ))
}

/// Refuses a form with empty fields, and names all of them at once.
fn check_filled(act: RequestAct, fields: &BTreeMap<String, String>, rule: &ActRule) -> Result<(), Refusal> {
    let is_empty = |name: &&str| fields.get(*name).is_none_or(|text| text.trim().is_empty());
    if !is_empty(&RECIPIENT_KIND) {
        check_recipient(fields, rule)?;
    }
    let mut empty: Vec<_> = rule.fields.iter().map(String::as_str).filter(is_empty).collect();
    let by_text = !empty.is_empty() || (!rule.recipients.is_empty() && is_empty(&RECIPIENT_KIND));
    for name in asked_handed_on(act, rule).iter().copied().filter(is_empty) {
        if !empty.contains(&name) {
            empty.push(name);
        }
    }
    // If only the kind of recipient is missing, the next check says what there is.
    if empty.is_empty() || (empty == [RECIPIENT_KIND] && !rule.recipients.is_empty()) {
        return Ok(());
    }
    let refusal = if by_text { fields_missing(&empty, &rule.source) } else { fields_missing(&empty, "G8") };
    if !empty.contains(&RECIPIENT_KIND) {
        return Err(refusal);
    }
    let known = if rule.recipients.is_empty() { RecipientKind::ALL.to_vec() } else { rule.recipients.clone() };
    let kinds =
        msg!("hint-allowed-recipient-kinds", field = Message::term(RECIPIENT_KIND), kinds = told_recipients(&known));
    Err(Refusal { remedy: Joint::Semicolon.of([&refusal.remedy, &kinds]), ..refusal })
}

/// Kinds of recipient, each by its code and its words: either may be typed.
fn told_recipients(kinds: &[RecipientKind]) -> Message {
    let told = |kind: &RecipientKind| format!("{} {}", kind.name(), words::recipient(*kind)[0]);
    Joint::Comma.terms(kinds.iter().map(told))
}

fn check_handed_on(act: RequestAct, fields: &BTreeMap<String, String>, rule: &ActRule) -> Result<(), Refusal> {
    if asked_handed_on(act, rule).is_empty() {
        return Ok(());
    }
    let kind = fields.get(RECIPIENT_KIND).map(String::as_str);
    if RecipientKind::ALL.iter().any(|known| kind == Some(known.name())) {
        return Ok(());
    }
    let message = msg!("request-recipient-kind-unknown", field = Message::quoted(RECIPIENT_KIND));
    Err(Refusal::new(
        Reason::FieldMissing,
        "G8",
        message,
        msg!("hint-all-recipient-kinds", kinds = told_recipients(&RecipientKind::ALL)),
    ))
}

fn check_fields(fields: &BTreeMap<String, String>) -> Result<(), Refusal> {
    if fields.len() > limits::LABELS_MAX {
        return Err(Refusal::invalid(msg!("request-too-many-fields", max = limits::LABELS_MAX)));
    }
    for (name, text) in fields {
        check_label_name(name)?;
        check_text(Message::text(name), text)?;
    }
    Ok(())
}

/// The request, noted as what the command is about.
pub(crate) fn named(decision: &mut Decision<'_>, id: RequestId) -> Result<RequestRow, Stop> {
    let row = read(&*decision.rows, id)?;
    row.items.iter().for_each(|item| decision.about(*item));
    Ok(row)
}

/// The request and its rule, where it waits for decisions.
pub(crate) fn pending(decision: &mut Decision<'_>, id: RequestId) -> Result<(RequestRow, ActRule), Stop> {
    let row = named(decision, id)?;
    let rule = rule_of_row(&*decision.rows, &row)?;
    if standing(&row, &rule, decision.wall) != Standing::Pending {
        return Err(wrong_state(&row, &rule, decision.wall).into());
    }
    Ok((row, rule))
}

/// Refuses an approver who made the request, who had a part in an earlier approval of it, or whose rights do not reach
/// all its items.
pub(crate) fn check_deciding(decision: &Decision<'_>, approver: &PrincipalRow, row: &RequestRow) -> Result<(), Stop> {
    different_person(&approver.id, &row.requester, msg!("requester-approver-same-person"))?;
    for who in row.approvals.iter().flat_map(ApprovalRow::people) {
        different_person(&approver.id, who, msg!("approvals-same-person"))?;
    }
    check_units(decision, approver, row)
}

pub(crate) fn check_units(decision: &Decision<'_>, who: &PrincipalRow, row: &RequestRow) -> Result<(), Stop> {
    for id in &row.items {
        if let Some(unit) = unit_of(&*decision.rows, *id)? {
            reaches_item(&*decision.rows, who, *id, &unit)?;
        }
    }
    Ok(())
}

/// Units of a request's items, each once.
pub fn units(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<Vec<UnitId>, RowError> {
    let mut units = Vec::new();
    for id in &row.items {
        if let Some(unit) = unit_of(rows, *id)?
            && !units.contains(&unit)
        {
            units.push(unit);
        }
    }
    Ok(units)
}

/// What somebody decides in: an office of their own, or one that a mandate gives them.
pub(crate) struct Office {
    pub(crate) role: Role,
    pub(crate) mandate: Option<UnderMandate>,
}

/// The office in which this person can still decide.
pub(crate) fn office(
    decision: &Decision<'_>,
    approver: &PrincipalRow,
    row: &RequestRow,
    rule: &ActRule,
) -> Result<Office, Stop> {
    let open = rule.approvers.open_roles(&roles_given(row));
    if let Some(role) = open.iter().copied().find(|role| approver.roles.contains(role)) {
        return Ok(Office { role, mandate: None });
    }
    let units = units(&*decision.rows, row)?;
    let asked = Asked { row, rule, units: &units, now: decision.wall };
    if let Some((role, under)) = mandate::serving(&*decision.rows, &approver.id, &asked, &open)? {
        return Ok(Office { role, mandate: Some(under) });
    }
    let what = msg!(
        "to-decide-request",
        request = row.id,
        act = Message::term(row.act.name()),
        missing = Joint::Comma.of(still_missing(row, rule))
    );
    Err(role_refused(approver, what.clone(), &rule.approvers.roles(), &rule.source).into())
}

fn next_id(rows: &mut dyn Rows) -> Result<RequestId, RowError> {
    let mut counters = COUNTERS.read(rows, &())?.unwrap_or_default();
    counters.requests = crate::base::cluster::number_after(rows, counters.requests)?;
    COUNTERS.write(rows, &(), &counters);
    Ok(RequestId(counters.requests))
}
