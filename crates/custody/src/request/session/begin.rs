//! The four ways to begin a session: under a grant, a standing view, a duty or a removal.

use std::collections::BTreeMap;

use strongroom_profile::{
    Profile,
    act::Act,
    acts::{ActRule, Duty, Over, RequestAct, StandingView},
};
use strongroom_types::{
    Cite, ItemId, Message, RecordSeq, Refusal, RemovalId, RequestId, Rule, SessionId, UnixMillis, limits, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        check::form,
        clock,
        record::{Fact, Facts},
        step::Stop,
    },
    disposal::removal,
    field::activity,
    inspection::draw,
    item::{ItemRow, sealed},
    keeping::{case, transfer::within_item},
    registers::{
        access::{self, PrincipalRow, role_refused},
        decision::Decision,
    },
    request::{
        self, RequestRow,
        approval::{self, ApprovalRow},
        different_person, duty,
        reading::{self, ReadingRight},
        register,
        session::{BeginSession, SESSION_MS, SESSIONS, SessionRow, check_people, granted_until, outside},
        uses, viewed, viewlist,
    },
    rulebook::in_force::newest_profile,
};

pub(super) fn begin_granted(
    decision: &mut Decision<'_>,
    command: &BeginSession,
    reader: &PrincipalRow,
    request: RequestId,
    only: Option<ItemId>,
) -> Result<(SessionId, RecordSeq), Stop> {
    let mut row = request::read(decision.rows, request)?;
    row.items.iter().for_each(|item| decision.about(*item));
    let rule = request::rule_of_row(decision.rows, &row)?;
    let checked = match only.filter(|item| row.items.contains(item)) {
        Some(item) if viewed::is_left_to_executor(decision, &row, item)? => Some(item),
        Some(_) | None => check_act(&row, only).map(|()| None)?,
    };
    request::refuse_forbidden(&*decision.rows, &row)?;
    row.state = request::state(&row, &rule);
    let until = granted_until(&row, &rule, decision.wall)?;
    if let Some(item) = only.filter(|item| row.is_spent_on(*item, &rule)) {
        let message = msg!("grant-item-used-up", request, item, max = rule.uses);
        refuse!(GrantEnded, &rule.source, message, msg!("hint-submit-another-request"));
    }
    check_people(decision.rows, &row)?;
    if !reader.roles.iter().any(|role| rule.executors.contains(role)) {
        let what = msg!("to-execute-request", request);
        return Err(role_refused(reader, what.clone(), &rule.executors, &rule.source).into());
    }
    different_person(&reader.id, &row.requester, msg!("requester-executor-same-person"))?;
    for who in row.approvals.iter().flat_map(ApprovalRow::deciders) {
        different_person(&reader.id, who, msg!("approver-executor-same-person"))?;
    }
    for item in &row.items {
        let sealed = sealed(decision.rows, *item)?;
        within_item(decision.rows, reader, *item, &sealed)?;
        if rule.owning_unit {
            of_owning_unit(decision, reader, &sealed, &rule)?;
        }
        reading::check(&*decision.rows, ReadingRight::Grant(&row), *item)?;
    }
    if let Some(item) = checked {
        approval::refuse_unconfirmed(&row, &rule, decision.wall)?;
        return Ok(begin_check(decision, command.session, reader, (request, item), until));
    }
    // Before the register, so that nobody fills that in for nothing.
    viewed::refuse_unchecked(decision, &reader.id, &row)?;
    register::complete(&*decision.rows, &row, &rule, &command.registered)?;
    approval::refuse_unconfirmed(&row, &rule, decision.wall)?;
    let items = match only {
        Some(item) if row.items.contains(&item) => vec![item],
        Some(item) => return Err(outside(item, msg!("the-grant")).into()),
        None => row.items.clone(),
    };
    row.uses += 1;
    let act = if only.is_some() { Act::ViewBegin } else { Act::CopyOutBegin };
    request::step(decision, &mut row, act);
    row.steps.iter_mut().next_back().expect("a step was noted just now").item = only;
    request::write(decision.rows, &row);
    let mut facts = facts!(..request::facts(&row), RequestAct = row.act.name(), Count = u64::from(row.uses));
    facts.extend(Fact::Form.optional(form(&command.registered)));
    let session = SessionRow {
        entered: register::enter_session(&*decision.rows, &row, &rule, &items)?,
        deciding: None,
        preview: None,
        checking: None,
        is_labelling: false,
        items,
        principal: reader.id.clone(),
        request: Some(request),
        seq: decision.next_seq(),
        ends_at: until.min(decision.wall.plus_ms(SESSION_MS)),
        ended: None,
        removal: None,
        registered: command.registered.clone(),
    };
    let seq = write(decision, command.session, &session, act, &rule.source.rule, facts);
    if row.act != RequestAct::View {
        session.items.iter().try_for_each(|item| crate::field::naming::fix_number(decision.rows, *item))?;
    }
    if rule.keep_copy {
        register::keep_copy(decision, &row, &rule, &session)?;
    }
    Ok((command.session, seq))
}

/// An executor's view of a masked copy before it goes out. It spends no use, and is no line of the act's register.
fn begin_check(
    decision: &mut Decision<'_>,
    id: SessionId,
    reader: &PrincipalRow,
    (request, item): (RequestId, ItemId),
    granted_until: UnixMillis,
) -> (SessionId, RecordSeq) {
    let session = SessionRow {
        ends_at: granted_until.min(decision.wall.plus_ms(duty::VIEW_MS)),
        checking: Some(request),
        ..without_request(decision, reader, vec![item], None)
    };
    let facts = facts!(ReasonGiven = request.to_string(), Basis = "checking");
    (id, write(decision, id, &session, Act::ViewBegin, Rule::C5, facts))
}

pub(super) fn begin_standing(
    decision: &mut Decision<'_>,
    id: SessionId,
    reader: &PrincipalRow,
    item: ItemId,
    reason: &str,
) -> Result<(SessionId, RecordSeq), Stop> {
    decision.about(item);
    let (rule, tie) = match right(decision, reader, item, reason)? {
        Right::Standing(rule, tie) => (rule, tie),
        Right::Labelling => return begin_for_duty(decision, id, reader, (item, Duty::Labelling, None), reason),
    };
    if reason.trim().is_empty() || reason.len() > limits::TEXT_BYTES_MAX {
        refuse!(FieldMissing, Rule::C5, msg!("standing-view-reason-missing"), msg!("hint-pass-view-reason"));
    }
    let facts = facts!(ReasonGiven = reason, Basis = tie);
    let session = without_request(decision, reader, vec![item], None);
    Ok((id, write(decision, id, &session, Act::ViewBegin, &rule, facts)))
}

/// The reason of a view for a request is its number.
pub(super) fn begin_for_duty(
    decision: &mut Decision<'_>,
    id: SessionId,
    reader: &PrincipalRow,
    (item, duty, deciding): (ItemId, Duty, Option<RequestId>),
    reason: &str,
) -> Result<(SessionId, RecordSeq), Stop> {
    check_duty(decision, reader, item, duty)?;
    let facts = facts!(ReasonGiven = reason, Basis = duty.name());
    let session = SessionRow {
        ends_at: decision.wall.plus_ms(duty::VIEW_MS),
        deciding,
        is_labelling: duty == Duty::Labelling && decision.rules.ends_decisions_alike(),
        ..without_request(decision, reader, vec![item], None)
    };
    Ok((id, write(decision, id, &session, Act::ViewBegin, Rule::C5, facts)))
}

/// Hands the originals of an approved removal over, by its executor alone. No grant is spent: until the receiver has
/// signed, a hand-over that broke off is begun again.
pub(super) fn begin_removal(
    decision: &mut Decision<'_>,
    id: SessionId,
    reader: &PrincipalRow,
    removal: RemovalId,
) -> Result<(SessionId, RecordSeq), Stop> {
    decision
        .about_all(&removal::items(&*decision.rows, removal)?.into_iter().map(|(item, _)| item).collect::<Vec<_>>());
    let (row, items) = removal::handing_over(&*decision.rows, removal, reader)?;
    let facts = facts!(Removal = removal, Carrier = &row.form.carrier, Authority = &row.form.organ);
    let session = without_request(decision, reader, items, Some(removal));
    Ok((id, write(decision, id, &session, Act::CopyOutBegin, Rule::B10, facts)))
}

/// Why somebody needs no request to view an item.
pub(super) enum Right {
    /// The rule of a standing view, and what ties the item to the reader.
    Standing(String, String),
    /// The duty to label it, if [`check_duty`] agrees.
    Labelling,
}

pub(super) fn right(decision: &Decision<'_>, reader: &PrincipalRow, item: ItemId, reason: &str) -> Result<Right, Stop> {
    let rows = &*decision.rows;
    let sealed = sealed(rows, item)?;
    within_item(rows, reader, item, &sealed)?;
    reading::check(rows, ReadingRight::Standing, item)?;
    let (_, profile) = newest_profile(rows, &sealed.retention.profile)?;
    match standing_view(rows, &profile.profile, reader, item, &sealed, decision.wall) {
        Err(Stop::Refused(_))
            if reason.len() <= limits::TEXT_BYTES_MAX && duty::must_label(rows, reader, item, &sealed)? =>
        {
            Ok(Right::Labelling)
        }
        found => found.map(|(view, tie)| Right::Standing(view.source.rule, tie)),
    }
}

/// Refuses an open session whose reader no longer has the right that it began under: the list is closed, the draw is over, or
/// the item has left their case, activity or unit.
pub(super) fn check_right_again(rows: &(impl Rows + ?Sized), session: &SessionRow, id: ItemId) -> Result<(), Stop> {
    let (Some(reader), item) = (access::principal(rows, &session.principal)?, sealed(rows, id)?) else { return Ok(()) };
    within_item(rows, &reader, id, &item)?;
    if session.request.or(session.checking).or(session.deciding).is_some() {
        return Ok(());
    }
    let (_, profile) = newest_profile(rows, &item.retention.profile)?;
    match standing_view(rows, &profile.profile, &reader, id, &item, clock::read(rows)?.now()) {
        Err(Stop::Refused(_)) if session.is_labelling && duty::is_own(rows, &reader, id, &item)? => Ok(()),
        Err(Stop::Refused(_)) if duty::must_label(rows, &reader, id, &item)? => Ok(()),
        found => found.map(drop),
    }
}

pub(super) fn check_duty(decision: &Decision<'_>, reader: &PrincipalRow, item: ItemId, duty: Duty) -> Result<(), Stop> {
    let sealed = sealed(&*decision.rows, item)?;
    within_item(&*decision.rows, reader, item, &sealed)?;
    reading::check(&*decision.rows, ReadingRight::Duty, item)?;
    duty::refuse_forbidden(decision, &sealed, duty)
}

/// The standing view that this person has of an item, and what ties the item to them.
fn standing_view(
    rows: &(impl Rows + ?Sized),
    profile: &Profile,
    reader: &PrincipalRow,
    item: ItemId,
    row: &ItemRow,
    now: UnixMillis,
) -> Result<(StandingView, String), Stop> {
    let of_role = |view: &&StandingView| reader.roles.iter().any(|role| view.roles.contains(role));
    for view in profile.standing_views.iter().filter(of_role) {
        if let Some(tie) = tie(rows, view, reader, item, row, now)? {
            return Ok((view.clone(), tie));
        }
    }
    let narrower = profile.standing_views.iter().find(of_role);
    let cite = match (narrower, profile.open.get("standing-view")) {
        (Some(view), _) => Cite::from(&view.source),
        (None, Some(source)) if !source.rule.is_empty() => source.into(),
        (None, _) => Rule::C5.into(),
    };
    let message = match narrower {
        Some(view) => msg!("item-outside-standing-view", person = reader.id, scope = Message::term(view.over.name())),
        None => msg!("standing-view-not-granted", profile = profile.name, person = reader.id),
    };
    let remedy = msg!("hint-submit-view-request");
    refuse!(ApprovalMissing, cite, message, remedy)
}

/// A person's tie to an item, if a standing view over such items reaches it.
fn tie(
    rows: &(impl Rows + ?Sized),
    view: &StandingView,
    reader: &PrincipalRow,
    item: ItemId,
    row: &ItemRow,
    now: UnixMillis,
) -> Result<Option<String>, RowError> {
    let (over, who) = (view.over, &reader.id);
    match over {
        Over::Unit | Over::Agency => Ok(Some(over.name().to_owned())),
        Over::OwnActivity => {
            Ok(activity::own_of(rows, who, item, row)?.map(|activity| msg!("the-activity", activity).frozen()))
        }
        Over::OwnCase => Ok(case::own_of(rows, who, item)?.map(|case| msg!("the-case", case).frozen())),
        Over::Draw => Ok(draw::covers(rows, reader, &view.roles, item)?.then(|| over.name().to_owned())),
        Over::HandedOver => {
            let list = viewlist::open_with(rows, who, item, now)?;
            Ok(list.map(|list| msg!("the-review-in-list", document = list.document, list = list.seq).frozen()))
        }
    }
}

/// Where the text says 由使用部门, only a person of the owning unit carries it out, and nobody for the whole agency.
/// A unit that still reaches an item after its refiling has it as evidence of its own case.
fn of_owning_unit(
    decision: &Decision<'_>,
    reader: &PrincipalRow,
    item: &ItemRow,
    rule: &ActRule,
) -> Result<(), Refusal> {
    let unit = &item.description.unit;
    let was_own = decision.rules.reaches_refiled_evidence() && item.units().any(|unit| reader.covers(unit));
    if reader.unit.is_some() && (reader.covers(unit) || was_own) {
        return Ok(());
    }
    refuse!(
        OutsideUnit,
        &rule.source,
        msg!("executor-outside-owning-unit", person = reader.id, unit),
        msg!("hint-ask-unit-executor", unit)
    )
}

pub(super) fn without_request(
    decision: &Decision<'_>,
    reader: &PrincipalRow,
    items: Vec<ItemId>,
    removal: Option<RemovalId>,
) -> SessionRow {
    SessionRow {
        items,
        principal: reader.id.clone(),
        request: None,
        seq: decision.next_seq(),
        ends_at: decision.wall.plus_ms(SESSION_MS),
        ended: None,
        removal,
        registered: BTreeMap::new(),
        entered: None,
        deciding: None,
        preview: None,
        checking: None,
        is_labelling: false,
    }
}

/// Writes a session that begins, and its record.
fn write<'a>(
    decision: &mut Decision<'_>,
    id: SessionId,
    session: &SessionRow,
    act: Act,
    rule: impl Into<Cite<'a>>,
    mut facts: Facts,
) -> RecordSeq {
    facts.insert(Fact::Session, id.as_bytes().as_slice().into());
    if session.removal.is_none() {
        uses::note(decision.rows, session.seq);
    }
    if act == Act::ViewBegin {
        viewed::note(decision, session);
    }
    SESSIONS.write(decision.rows, &id, session);
    decision.record(act, rule, session.items.clone(), facts)
}

fn check_act(row: &RequestRow, only: Option<ItemId>) -> Result<(), Refusal> {
    let fits = match row.act {
        RequestAct::View => only.is_some(),
        RequestAct::Copy | RequestAct::Transfer | RequestAct::Provide | RequestAct::Publish => only.is_none(),
    };
    if fits {
        return Ok(());
    }
    refuse!(
        OutsideGrant,
        Rule::G8,
        msg!("request-for-other-act", request = row.id, act = Message::term(row.act.name())),
        msg!("hint-request-needed-act")
    )
}
