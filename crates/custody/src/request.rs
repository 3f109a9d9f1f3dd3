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
        check::{check_required_field, render_form_fields},
        cluster::{COUNTERS, newest_first_key},
        record::{Fact, Facts},
        step::Stop,
    },
    item::{read_sealed, unit_of},
    keeping::{confidentiality, protection, transfer::check_rights_over_item_of_unit},
    registers::{
        access::{self, PrincipalRow, role_refusal},
        decision::Decision,
        validity::{self, Stage},
    },
    request::{
        approval::ApprovalRow,
        form::{
            check_field_limits, check_item_list, check_recipient, require_common_profile, require_fields_filled,
            require_known_recipient_kind,
        },
        mandate::{Asked, UnderMandate},
    },
    rulebook::in_force::PROFILES,
};

pub use progress::{RequestStatus, describe_missing_approvals, describe_next_steps, effective_state, status_at};
pub(crate) use progress::{approved_roles, is_grant_over};

pub use row::{
    ApproveRequest, RejectRequest, RequestHistoryEntry, RequestRow, RequestState, RevokeRequest, SubmitRequest,
    WithdrawRequest,
};

/// Requests by number, newest first: the key is [`newest_first_key`] of the number.
pub const REQUESTS: Table<u64, RequestRow> = Table::new(11, "requests");

/// Requests by the wall times at which time does something to them.
pub const REQUESTS_DUE: Table<(UnixMillis, RequestId), ()> = Table::new(91, "requests_due");

/// Most ends that one tick records; the next tick goes on.
const PER_TICK: usize = 16;

pub(crate) fn submit(decision: &mut Decision<'_>, command: &SubmitRequest) -> Result<RequestRow, Stop> {
    let requester = decision.authorize(Act::RequestSubmit)?;
    check_item_list(&command.items)?;
    let (profile, version) = require_common_profile(decision, &requester, &command.items)?;
    let rule = find_act_rule(decision.rows, &profile, version, command.act, &command.fields)?;
    if !requester.roles.iter().any(|role| rule.requesters.contains(role)) {
        let what = msg!("to-request-act-under-profile", act = Message::term(command.act.name()), profile);
        return Err(role_refusal(&requester, what.clone(), &rule.requesters, &rule.source).into());
    }
    check_field_limits(&command.fields)?;
    require_fields_filled(command.act, &command.fields, &rule)?;
    check_recipient(&command.fields, &rule)?;
    require_known_recipient_kind(command.act, &command.fields, &rule)?;
    let stated = read_profile_version(decision.rows, &profile, version)?;
    confidentiality::refuse_forbidden_act(&*decision.rows, &stated, command.act, &command.items)?;
    let rule = confidentiality::with_class_approvals(&*decision.rows, &stated, rule, &command.items)?;
    let mut row = RequestRow {
        id: allocate_id(decision.rows)?,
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
        known: Some(protection::current_restriction_seqs(&*decision.rows, &command.items)?),
        has_uses_per_item: command.act == RequestAct::View,
        checks: Vec::new(),
    };
    register::refuse_outside_applicant(&*decision.rows, &row, &rule, &row.fields)?;
    register::refuse_automatic_fields(&*decision.rows, &row, &row.fields)?;
    if row.act == RequestAct::Publish {
        refuse_unmasked_items(&*decision.rows, &row.items)?;
    }
    people::refuse_unstaffable_request(&*decision.rows, &row, &rule, decision.wall)?;
    add_history_step(decision, &mut row, Act::RequestSubmit);
    REQUESTS_DUE.write(decision.rows, &(decision_deadline(&row, &rule), row.id), &());
    let mut facts = request_facts(&row);
    // A text may ask for no approval, and for the register all the same.
    grant_if_complete(decision, &mut row, &rule, &mut facts);
    write(decision.rows, &row);
    facts.insert(Fact::RequestAct, row.act.name().into());
    facts.insert(Fact::ReasonGiven, row.fields.get("reason").map_or("", String::as_str).into());
    facts.extend(Fact::Form.pair_with_value_if_some(render_form_fields(&row.fields)));
    decision.append_record(Act::RequestSubmit, &rule.source.rule, row.items.clone(), facts);
    Ok(row)
}

/// Publishing takes masked derived items alone.
fn refuse_unmasked_items(rows: &dyn Rows, items: &[ItemId]) -> Result<(), Stop> {
    for item in items {
        if read_sealed(rows, *item)?.description.derived.is_none_or(|derived| derived.method != Method::Masked) {
            let message = msg!("publication-needs-masked-copy", item);
            let remedy = msg!("hint-make-masked-copy");
            refuse!(OutsideGrant, Rule::G8, message, remedy);
        }
    }
    Ok(())
}

pub(crate) fn approve(decision: &mut Decision<'_>, command: &ApproveRequest) -> Result<RequestRow, Stop> {
    let approver = decision.authorize(Act::RequestApprove)?;
    let (mut row, rule) = read_pending(decision, command.request)?;
    refuse_forbidden_by_class(&*decision.rows, &row)?;
    check_approver(decision, &approver, &row)?;
    let office = deciding_office(decision, &approver, &row, &rule)?;
    viewed::require_approver_saw_masked_copies(decision, &approver.id, &row)?;
    let approval = ApprovalRow {
        approver: approver.id,
        role: office.role,
        at: decision.wall,
        seq: decision.next_seq(),
        mandate: office.mandate,
        paper: None,
        oral: None,
        known: Some(protection::current_restriction_seqs(&*decision.rows, &row.items)?),
    };
    add_approval_and_grant_if_complete(decision, &mut row, &rule, Act::RequestApprove, approval)?;
    Ok(row)
}

/// Adds an approval, and grants what was asked for where nothing is missing any more. Writes the row and the record.
pub(crate) fn add_approval_and_grant_if_complete(
    decision: &mut Decision<'_>,
    row: &mut RequestRow,
    rule: &ActRule,
    act: Act,
    approval: ApprovalRow,
) -> Result<RecordSeq, Stop> {
    refuse_ended_approvals(&*decision.rows, row)?;
    // One more approval would succeed and give nothing.
    reading::why_unusable(&*decision.rows, row)?.map_or(Ok(()), Err)?;
    let mut facts = request_facts(row);
    approval.add_facts(act, &mut facts);
    let items = row.items.iter().copied().chain(approval.paper.as_ref().map(|paper| paper.form)).collect();
    row.approvals.push(approval);
    grant_if_complete(decision, row, rule, &mut facts);
    facts.insert(Fact::State, status_at(row, rule, decision.wall).name().into());
    add_history_step(decision, row, act);
    write(decision.rows, row);
    Ok(decision.append_record(act, &rule.source.rule, items, facts))
}

/// Refuses a pending request with an approval that no longer counts.
fn refuse_ended_approvals(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<(), Stop> {
    if row.approvals.is_empty() {
        return Ok(());
    }
    validity::refuse_ended_decision(
        rows,
        Stage::Incomplete,
        row.approvals.iter().flat_map(ApprovalRow::signing_steps),
    )?;
    validity::refuse_ended_decision(rows, Stage::Complete, &mandate::mandate_steps_behind_approvals(rows, row)?)
}

fn grant_if_complete(decision: &mut Decision<'_>, row: &mut RequestRow, rule: &ActRule, facts: &mut Facts) {
    if describe_missing_approvals(row, rule).is_empty() {
        let valid_until = decision.wall.plus_ms(i64::from(rule.valid_days) * DAY_MS);
        row.state = RequestState::Approved(valid_until);
        row.paper = None;
        facts.insert(Fact::ValidUntil, valid_until.into());
        REQUESTS_DUE.write(decision.rows, &(valid_until, row.id), &());
    }
}

pub(crate) fn reject(decision: &mut Decision<'_>, command: &RejectRequest) -> Result<RequestRow, Stop> {
    let approver = decision.authorize(Act::RequestReject)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::G9)?;
    let (mut row, rule) = read_pending(decision, command.request)?;
    check_approver(decision, &approver, &row)?;
    let office = deciding_office(decision, &approver, &row, &rule)?;
    let mut facts = facts!(..request_facts(&row), Role = office.role.name());
    if let Some(under) = &office.mandate {
        facts.insert(Fact::Mandate, under.mandate.0.into());
    }
    row.state = RequestState::Rejected(approver.id, command.reason.clone());
    close_and_record(decision, row, &rule, Act::RequestReject, &command.reason, facts)
}

/// The requester takes the request back.
pub(crate) fn withdraw(decision: &mut Decision<'_>, command: &WithdrawRequest) -> Result<RequestRow, Stop> {
    let requester = decision.authorize(Act::RequestWithdraw)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::G9)?;
    let (mut row, rule) = read_pending(decision, command.request)?;
    if row.requester != requester.id {
        return Err(not_your_step_refusal(&requester, "withdraw", &row, &rule, decision.wall).into());
    }
    row.state = RequestState::Withdrawn(requester.id, command.reason.clone());
    let facts = request_facts(&row);
    close_and_record(decision, row, &rule, Act::RequestWithdraw, &command.reason, facts)
}

/// Takes an approval back, and the request with it. The approver can do so, or the person in whose right the approval
/// was given. Legal can also end a grant. Sessions that were begun under it end at their next read.
pub(crate) fn revoke(decision: &mut Decision<'_>, command: &RevokeRequest) -> Result<RequestRow, Stop> {
    let who = decision.authorize(Act::RequestRevoke)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::G9)?;
    let mut row = read_and_note_items(decision, command.request)?;
    let rule = act_rule_of_request(&*decision.rows, &row)?;
    let granted = match effective_state(&row, &rule) {
        RequestState::Pending if decision.wall < decision_deadline(&row, &rule) => false,
        // Spent or not: what was begun under it may still be read.
        RequestState::Approved(until) if decision.wall < until => true,
        _ => return Err(wrong_state_refusal(&row, &rule, decision.wall).into()),
    };
    check_rights_over_items(decision, &who, &row)?;
    let own = row.approvals.iter().any(|approval| approval.approver == who.id || approval.delegator() == Some(&who.id));
    let may = own || granted && who.roles.contains(&Role::Legal);
    if !may {
        return Err(not_your_step_refusal(&who, "revoke", &row, &rule, decision.wall).into());
    }
    row.state = RequestState::Revoked(who.id, command.reason.clone());
    let facts = request_facts(&row);
    close_and_record(decision, row, &rule, Act::RequestRevoke, &command.reason, facts)
}

/// Ends a request with a disowned signature. Whoever only attests or enters an approval could not revoke it otherwise.
pub(crate) fn revoke_for_disowned_signature(
    decision: &mut Decision<'_>,
    by: &PrincipalId,
    command: &RevokeRequest,
) -> Result<(), Stop> {
    let mut row = read_and_note_items(decision, command.request)?;
    let rule = act_rule_of_request(&*decision.rows, &row)?;
    let until = match effective_state(&row, &rule) {
        RequestState::Pending => decision_deadline(&row, &rule),
        RequestState::Approved(until) => until,
        RequestState::Rejected(..)
        | RequestState::Withdrawn(..)
        | RequestState::Revoked(..)
        | RequestState::Lapsed(_) => return Ok(()),
    };
    if decision.wall < until {
        row.state = RequestState::Revoked(by.clone(), command.reason.clone());
        let facts = request_facts(&row);
        close_and_record(decision, row, &rule, Act::RequestRevoke, &command.reason, facts)?;
    }
    Ok(())
}

/// Writes a request that is decided for good, and its record.
fn close_and_record(
    decision: &mut Decision<'_>,
    mut row: RequestRow,
    rule: &ActRule,
    act: Act,
    reason: &str,
    mut facts: Facts,
) -> Result<RequestRow, Stop> {
    row.paper = None;
    facts.insert(Fact::ReasonGiven, reason.into());
    facts.insert(Fact::State, status_at(&row, rule, decision.wall).name().into());
    add_history_step(decision, &mut row, act);
    write(decision.rows, &row);
    decision.append_record(act, &rule.source.rule, row.items.clone(), facts);
    Ok(row)
}

/// Notes a step under the record that comes next.
pub(crate) fn add_history_step(decision: &Decision<'_>, row: &mut RequestRow, act: Act) {
    let by = decision.calling_principal();
    let at = decision.wall;
    let seq = decision.next_seq();
    row.steps.push(RequestHistoryEntry { act, by, at, seq, item: None });
}

/// Records requests that were not decided in time, grants that ran out, and oral approvals that were not confirmed in
/// time. Every tick of the clock does this.
pub(crate) fn record_lapsed_and_overdue(decision: &mut Decision<'_>) -> Result<(), Stop> {
    for (key, ()) in REQUESTS_DUE.scan(decision.rows, &(), None, PER_TICK)? {
        let (due, id) = parse_due_key(&key)?;
        if due > decision.wall {
            break;
        }
        REQUESTS_DUE.remove(decision.rows, &(due, id));
        let mut row = read(decision.rows, id)?;
        let rule = act_rule_of_request(decision.rows, &row)?;
        approval::record_if_overdue(decision, &mut row, &rule, due)?;
        row.state = effective_state(&row, &rule);
        match row.state {
            RequestState::Pending if due == decision_deadline(&row, &rule) => row.state = RequestState::Lapsed(due),
            RequestState::Approved(until) if due == until => {}
            _ => continue,
        }
        row.paper = None;
        let facts = facts!(..request_facts(&row), State = status_at(&row, &rule, decision.wall).name());
        add_history_step(decision, &mut row, Act::RequestLapse);
        write(decision.rows, &row);
        decision.append_record(Act::RequestLapse, &rule.source.rule, row.items.clone(), facts);
    }
    Ok(())
}

/// A key of [`REQUESTS_DUE`]: the instant in offset binary, and the number.
pub(crate) fn parse_due_key(key: &[u8]) -> Result<(UnixMillis, RequestId), RowError> {
    let (parts, []) = key.as_chunks::<8>() else { return Err(corrupt_due_key_error()) };
    let [due, id] = parts else { return Err(corrupt_due_key_error()) };
    Ok((UnixMillis(i64::from_be_bytes(*due) ^ i64::MIN), RequestId(u64::from_be_bytes(*id))))
}

fn corrupt_due_key_error() -> RowError {
    RowError::Corrupt { table: REQUESTS_DUE.name, detail: "a key is no instant and number".to_owned() }
}

/// When a request lapses if it is not decided: it waits as long as its grant would be valid.
#[must_use]
pub fn decision_deadline(row: &RequestRow, rule: &ActRule) -> UnixMillis {
    row.submitted_at.plus_ms(i64::from(rule.valid_days) * DAY_MS)
}

/// The request of this number.
pub fn read(rows: &(impl Rows + ?Sized), id: RequestId) -> Result<RequestRow, Stop> {
    REQUESTS
        .read(rows, &newest_first_key(id.0))?
        .ok_or_else(|| Refusal::not_found(msg!("the-request", request = id)).into())
}

pub(crate) fn write(rows: &mut dyn Rows, row: &RequestRow) {
    REQUESTS.write(rows, &newest_first_key(row.id.0), row);
}

/// The rule that applies to a request of this act under this profile. Where the text tells purposes apart, the form's
/// field `purpose` says which.
/// Refuses with `ACT_UNSPECIFIED` where the profile leaves the act out, `FIELD_MISSING` where no purpose is named.
pub fn find_act_rule(
    rows: &(impl Rows + ?Sized),
    profile: &ProfileName,
    version: u64,
    act: RequestAct,
    fields: &BTreeMap<String, String>,
) -> Result<ActRule, Stop> {
    match read_profile_version(rows, profile, version)?.act_rule(act, fields.get(PURPOSE).map(String::as_str)) {
        Ok(rule) => Ok(rule.clone()),
        Err(MissingActRule::Open(source)) => Err(act_unspecified_refusal(profile, act, &source).into()),
        Err(MissingActRule::Purpose(purposes)) => refuse!(
            FieldMissing,
            Rule::C5,
            msg!("request-purpose-missing", profile, act = Message::term(act.name()), field = Message::quoted(PURPOSE)),
            msg!(
                "hint-pass-purpose-field",
                field = Message::term(PURPOSE),
                purposes = Joint::Comma.join_terms(purposes)
            )
        ),
    }
}

/// Like [`find_act_rule`], for a request that was submitted, with the approvals that the classes of its items add (G11).
pub fn act_rule_of_request(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<ActRule, Stop> {
    let rule = find_act_rule(rows, &row.profile, row.version, row.act, &row.fields)?;
    Ok(confidentiality::with_class_approvals(
        rows,
        &read_profile_version(rows, &row.profile, row.version)?,
        rule,
        &row.items,
    )?)
}

/// Refuses what the class of an item forbids, whenever it was set (`RESTRICTED`).
pub(crate) fn refuse_forbidden_by_class(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<(), Stop> {
    confidentiality::refuse_forbidden_act(
        rows,
        &read_profile_version(rows, &row.profile, row.version)?,
        row.act,
        &row.items,
    )
}

fn read_profile_version(rows: &(impl Rows + ?Sized), name: &ProfileName, version: u64) -> Result<Profile, RowError> {
    let row = PROFILES.read(rows, &(name.clone(), version))?;
    let missing = || RowError::Corrupt { table: PROFILES.name, detail: format!("there is no {name}@{version}") };
    Ok(row.ok_or_else(missing)?.profile)
}

/// Requester, approver and executor are three people. Refuses with `SAME_PERSON`.
pub(crate) fn require_different_person(who: &PrincipalId, other: &PrincipalId, steps: Message) -> Result<(), Refusal> {
    access::require_different_person(who, other, steps)
        .map_err(|refusal| Refusal { rule: Rule::G8.id().to_owned(), ..refusal })
}

/// `ACT_UNSPECIFIED`, with the sentence that leaves it open where the profile quotes one.
fn act_unspecified_refusal(profile: &ProfileName, act: RequestAct, source: &Source) -> Refusal {
    let cite = if source.rule.is_empty() { Rule::C1.into() } else { Cite::from(source) };
    Refusal::new(
        Reason::ActUnspecified,
        cite,
        msg!("profile-approver-missing", profile, act = Message::term(act.name())),
        msg!("hint-name-approver-in-profile"),
    )
}

fn wrong_state_refusal(row: &RequestRow, rule: &ActRule, now: UnixMillis) -> Refusal {
    let message =
        msg!("request-wrong-state", request = row.id, state = Message::term(status_at(row, rule, now).name()));
    Refusal::new(Reason::WrongState, Rule::C5, message, Joint::Semicolon.join(describe_next_steps(row, rule, now)))
}

fn not_your_step_refusal(who: &PrincipalRow, what: &str, row: &RequestRow, rule: &ActRule, now: UnixMillis) -> Refusal {
    let state = status_at(row, rule, now).name();
    let message = msg!(
        "request-step-not-permitted",
        request = row.id,
        requester = row.requester,
        state = Message::term(state),
        person = who.id,
        action = Message::term(what)
    );
    Refusal::new(Reason::NotYourStep, Rule::C5, message, Joint::Semicolon.join(describe_next_steps(row, rule, now)))
}

/// Facts that every record of a request holds.
pub(crate) fn request_facts(row: &RequestRow) -> Facts {
    facts!(Request = row.id)
}

/// The request, noted as what the command is about.
pub(crate) fn read_and_note_items(decision: &mut Decision<'_>, id: RequestId) -> Result<RequestRow, Stop> {
    let row = read(&*decision.rows, id)?;
    row.items.iter().for_each(|item| decision.note_item(*item));
    Ok(row)
}

/// The request and its rule, where it waits for decisions.
pub(crate) fn read_pending(decision: &mut Decision<'_>, id: RequestId) -> Result<(RequestRow, ActRule), Stop> {
    let row = read_and_note_items(decision, id)?;
    let rule = act_rule_of_request(&*decision.rows, &row)?;
    match status_at(&row, &rule, decision.wall) {
        RequestStatus::Pending => Ok((row, rule)),
        RequestStatus::Approved => Err(already_approved_refusal(decision, &row, &rule)?.into()),
        RequestStatus::Rejected
        | RequestStatus::Expired
        | RequestStatus::Spent
        | RequestStatus::Withdrawn
        | RequestStatus::Revoked
        | RequestStatus::Lapsed => Err(wrong_state_refusal(&row, &rule, decision.wall).into()),
    }
}

/// The refusal of a further decision on a grant. One that has ended must not be told as if it stood.
fn already_approved_refusal(decision: &Decision<'_>, row: &RequestRow, rule: &ActRule) -> Result<Refusal, RowError> {
    let refusal = wrong_state_refusal(row, rule, decision.wall);
    Ok(match reading::why_unusable(&*decision.rows, row)? {
        Some(why) => {
            let message = msg!("request-approved-but-ended", request = row.id, reason = why.message);
            Refusal { message, remedy: why.remedy, ..refusal }
        }
        None => Refusal { remedy: msg!("hint-no-further-approval"), ..refusal },
    })
}

/// Refuses an approver who made the request, who had a part in an earlier approval of it, or whose rights do not reach
/// all its items.
pub(crate) fn check_approver(decision: &Decision<'_>, approver: &PrincipalRow, row: &RequestRow) -> Result<(), Stop> {
    require_different_person(&approver.id, &row.requester, msg!("requester-approver-same-person"))?;
    for who in row.approvals.iter().flat_map(ApprovalRow::participants) {
        require_different_person(&approver.id, who, msg!("approvals-same-person"))?;
    }
    check_rights_over_items(decision, approver, row)
}

pub(crate) fn check_rights_over_items(
    decision: &Decision<'_>,
    who: &PrincipalRow,
    row: &RequestRow,
) -> Result<(), Stop> {
    for id in &row.items {
        if let Some(unit) = unit_of(&*decision.rows, *id)? {
            check_rights_over_item_of_unit(&*decision.rows, who, *id, &unit)?;
        }
    }
    Ok(())
}

/// Units of a request's items, each once.
pub fn units_of_items(rows: &(impl Rows + ?Sized), row: &RequestRow) -> Result<Vec<UnitId>, RowError> {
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
pub(crate) fn deciding_office(
    decision: &Decision<'_>,
    approver: &PrincipalRow,
    row: &RequestRow,
    rule: &ActRule,
) -> Result<Office, Stop> {
    let open = rule.approvers.roles_still_needed(&approved_roles(row));
    if let Some(role) = open.iter().copied().find(|role| approver.roles.contains(role)) {
        return Ok(Office { role, mandate: None });
    }
    let units = units_of_items(&*decision.rows, row)?;
    let asked = Asked { row, rule, units: &units, now: decision.wall };
    if let Some((role, under)) = mandate::usable_mandate(&*decision.rows, &approver.id, &asked, &open)? {
        return Ok(Office { role, mandate: Some(under) });
    }
    let what = msg!(
        "to-decide-request",
        request = row.id,
        act = Message::term(row.act.name()),
        missing = Joint::Comma.join(describe_missing_approvals(row, rule))
    );
    Err(role_refusal(approver, what.clone(), &rule.approvers.roles(), &rule.source).into())
}

fn allocate_id(rows: &mut dyn Rows) -> Result<RequestId, RowError> {
    let mut counters = COUNTERS.read(rows, &())?.unwrap_or_default();
    counters.requests = crate::base::cluster::next_serial_number(rows, counters.requests)?;
    COUNTERS.write(rows, &(), &counters);
    Ok(RequestId(counters.requests))
}
