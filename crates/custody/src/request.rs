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
mod form;
pub mod mandate;
pub mod open;
pub mod package;
pub mod people;
mod progress;
pub mod reading;
pub mod register;
mod row;
pub mod session;
pub mod uses;
pub mod viewed;
pub mod viewlist;

use std::collections::BTreeMap;

use strongroom_profile::{
    Profile, Source,
    act::Act,
    acts::{ActRule, MissingActRule, RequestAct},
    derived::Method,
    fields::PURPOSE,
};
use strongroom_types::{
    Cite, ItemId, Joint, Message, PrincipalId, ProfileName, Reason, RecordSeq, Refusal, RequestId, Role, Rule, UnitId,
    UnixMillis, msg,
    rows::{RowError, Rows, Table},
    time::DAY_MS,
};

use crate::{
    base::{
        check::{check_given, form},
        cluster::{COUNTERS, newest_first},
        record::{Fact, Facts},
        step::Stop,
    },
    item::{sealed, unit_of},
    keeping::{confidentiality, protection, transfer::reaches_item},
    registers::{
        access::{self, PrincipalRow, role_refused},
        decision::Decision,
        validity::{self, Stage},
    },
    request::{
        approval::ApprovalRow,
        form::{check_fields, check_filled, check_handed_on, check_items, check_recipient, one_profile},
        mandate::{Asked, UnderMandate},
    },
    rulebook::in_force::PROFILES,
};

pub use progress::{RequestStatus, next_steps, standing, state, still_missing};
pub(crate) use progress::{is_over, roles_given};

pub use row::{
    ApproveRequest, RejectRequest, RequestHistoryEntry, RequestRow, RequestState, RevokeRequest, SubmitRequest,
    WithdrawRequest,
};

/// Requests by number, newest first: the key is [`newest_first`] of the number.
pub const REQUESTS: Table<u64, RequestRow> = Table::new(11, "requests");

/// Requests by the wall times at which time does something to them.
pub const REQUESTS_DUE: Table<(UnixMillis, RequestId), ()> = Table::new(91, "requests_due");

/// Most ends that one tick records; the next tick goes on.
const PER_TICK: usize = 16;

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
        known: protection::known_now(&*decision.rows, &command.items)?,
        has_uses_per_item: command.act == RequestAct::View && decision.rules.views_every_item(),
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
    facts.extend(Fact::Form.optional(form(&row.fields)));
    decision.record(Act::RequestSubmit, &rule.source.rule, row.items.clone(), facts);
    Ok(row)
}

/// Publishing takes masked derived items alone.
fn refuse_unmasked(rows: &dyn Rows, items: &[ItemId]) -> Result<(), Stop> {
    for item in items {
        if sealed(rows, *item)?.description.derived.is_none_or(|derived| derived.method != Method::Masked) {
            let message = msg!("publication-needs-masked-copy", item);
            let remedy = msg!("hint-make-masked-copy");
            refuse!(OutsideGrant, Rule::G8, message, remedy);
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
    viewed::refuse_unseen(decision, &approver.id, &row)?;
    let approval = ApprovalRow {
        approver: approver.id,
        role: office.role,
        at: decision.wall,
        seq: decision.next_seq(),
        mandate: office.mandate,
        paper: None,
        oral: None,
        known: protection::known_now(&*decision.rows, &row.items)?,
    };
    grant(decision, &mut row, &rule, Act::RequestApprove, approval)?;
    Ok(row)
}

/// Adds an approval, and grants what was asked for where nothing is missing any more. Writes the row and the record.
pub(crate) fn grant(
    decision: &mut Decision<'_>,
    row: &mut RequestRow,
    rule: &ActRule,
    act: Act,
    approval: ApprovalRow,
) -> Result<RecordSeq, Stop> {
    refuse_ended(&*decision.rows, row)?;
    if decision.rules.ends_decisions_alike() {
        // One more approval would succeed and give nothing.
        reading::ended(&*decision.rows, row)?.map_or(Ok(()), Err)?;
    }
    let mut facts = facts(row);
    approval.tell(act, &mut facts);
    let items = row.items.iter().copied().chain(approval.paper.as_ref().map(|paper| paper.form)).collect();
    row.approvals.push(approval);
    grant_if_complete(decision, row, rule, &mut facts);
    facts.insert(Fact::State, standing(row, rule, decision.wall).name().into());
    step(decision, row, act);
    write(decision.rows, row);
    Ok(decision.record(act, &rule.source.rule, items, facts))
}

/// Refuses a pending request with an approval that no longer counts.
fn refuse_ended(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<(), Stop> {
    if row.approvals.is_empty() {
        return Ok(());
    }
    validity::refuse_ended(rows, Stage::Incomplete, row.approvals.iter().flat_map(ApprovalRow::steps))?;
    validity::refuse_ended(rows, Stage::Complete, &mandate::beneath(rows, row)?)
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
    check_given(msg!("the-reason"), &command.reason, Rule::G9)?;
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
    check_given(msg!("the-reason"), &command.reason, Rule::G9)?;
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
    check_given(msg!("the-reason"), &command.reason, Rule::G9)?;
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
    row.steps.push(RequestHistoryEntry { act, by, at, seq, item: None });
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
/// Refuses with `ACT_UNSPECIFIED` where the profile leaves the act out, `FIELD_MISSING` where no purpose is named.
pub fn rule_of(
    rows: &(impl Rows + ?Sized),
    profile: &ProfileName,
    version: u64,
    act: RequestAct,
    fields: &BTreeMap<String, String>,
) -> Result<ActRule, Stop> {
    match profile_at(rows, profile, version)?.rule(act, fields.get(PURPOSE).map(String::as_str)) {
        Ok(rule) => Ok(rule.clone()),
        Err(MissingActRule::Open(source)) => Err(unspecified(profile, act, &source).into()),
        Err(MissingActRule::Purpose(purposes)) => refuse!(
            FieldMissing,
            Rule::C5,
            msg!("request-purpose-missing", profile, act = Message::term(act.name()), field = Message::quoted(PURPOSE)),
            msg!("hint-pass-purpose-field", field = Message::term(PURPOSE), purposes = Joint::Comma.terms(purposes))
        ),
    }
}

/// Like [`rule_of`], for a request that was submitted, with the approvals that the classes of its items add (G11).
pub fn rule_of_row(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<ActRule, Stop> {
    let rule = rule_of(rows, &row.profile, row.version, row.act, &row.fields)?;
    Ok(confidentiality::raised(rows, &profile_at(rows, &row.profile, row.version)?, rule, &row.items)?)
}

/// Refuses what the class of an item forbids, whenever it was set (`RESTRICTED`).
pub(crate) fn refuse_forbidden(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<(), Stop> {
    confidentiality::refuse_forbidden(rows, &profile_at(rows, &row.profile, row.version)?, row.act, &row.items)
}

fn profile_at(rows: &(impl Rows + ?Sized), name: &ProfileName, version: u64) -> Result<Profile, RowError> {
    let row = PROFILES.read(rows, &(name.clone(), version))?;
    let missing = || RowError::Corrupt { table: PROFILES.name, detail: format!("there is no {name}@{version}") };
    Ok(row.ok_or_else(missing)?.profile)
}

/// Requester, approver and executor are three people. Refuses with `SAME_PERSON`.
pub(crate) fn different_person(who: &PrincipalId, other: &PrincipalId, steps: Message) -> Result<(), Refusal> {
    access::different_person(who, other, steps).map_err(|refusal| Refusal { rule: Rule::G8.id().to_owned(), ..refusal })
}

/// `ACT_UNSPECIFIED`, with the sentence that leaves it open where the profile quotes one.
fn unspecified(profile: &ProfileName, act: RequestAct, source: &Source) -> Refusal {
    let cite = if source.rule.is_empty() { Rule::C1.into() } else { Cite::from(source) };
    Refusal::new(
        Reason::ActUnspecified,
        cite,
        msg!("profile-approver-missing", profile, act = Message::term(act.name())),
        msg!("hint-name-approver-in-profile"),
    )
}

fn wrong_state(row: &RequestRow, rule: &ActRule, now: UnixMillis) -> Refusal {
    let message = msg!("request-wrong-state", request = row.id, state = Message::term(standing(row, rule, now).name()));
    Refusal::new(Reason::WrongState, Rule::C5, message, Joint::Semicolon.of(next_steps(row, rule, now)))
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
    Refusal::new(Reason::NotYourStep, Rule::C5, message, Joint::Semicolon.of(next_steps(row, rule, now)))
}

/// Facts that every record of a request holds.
pub(crate) fn facts(row: &RequestRow) -> Facts {
    facts!(Request = row.id)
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
    if standing(&row, &rule, decision.wall) != RequestStatus::Pending {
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

/// The office that somebody decides in: an office of their own, or one that a mandate gives them.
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
