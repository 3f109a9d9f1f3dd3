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
        check::render_form_fields,
        clock,
        record::{Fact, Facts},
        step::Stop,
    },
    disposal::removal,
    field::activity,
    inspection::draw,
    item::{ItemRow, read_sealed},
    keeping::{case, transfer::check_rights_over_item},
    registers::{
        access::{self, PrincipalRow, role_refusal},
        decision::Decision,
    },
    request::{
        self, RequestHistoryEntry, RequestRow,
        approval::{self, ApprovalRow},
        duty,
        reading::{self, ReadingRight},
        register, require_different_person,
        session::{
            BeginSession, SESSION_MS, SESSIONS, SessionRow, check_grant_people_valid, outside_grant_refusal,
            require_valid_grant_and_its_end,
        },
        uses, viewed, viewlist,
    },
    rulebook::in_force::newest_profile,
};

/// Begins a session under a request: a view of `only` one of its items, or else the hand-out of them all.
pub(super) fn begin_under_grant(
    decision: &mut Decision<'_>,
    command: &BeginSession,
    reader: &PrincipalRow,
    request: RequestId,
    only: Option<ItemId>,
) -> Result<(SessionId, RecordSeq), Stop> {
    let mut row = request::read(decision.rows, request)?;
    row.items.iter().for_each(|item| decision.note_item(*item));
    let rule = request::act_rule_of_request(decision.rows, &row)?;
    // The executor may view a masked copy before handing it out, although the grant is for no view.
    let copy_to_check = match only {
        Some(item) if row.items.contains(&item) && viewed::must_executor_view_masked_copy(decision, &row, item)? => {
            Some(item)
        }
        Some(_) | None => None,
    };
    if copy_to_check.is_none() {
        check_use_matches_act(&row, only)?;
    }
    request::refuse_forbidden_by_class(&*decision.rows, &row)?;
    row.state = request::effective_state(&row, &rule);
    let until = require_valid_grant_and_its_end(&row, &rule, decision.wall)?;
    if let Some(item) = only.filter(|item| row.are_item_uses_spent(*item, &rule)) {
        let message = msg!("grant-item-used-up", request, item, max = rule.uses);
        refuse!(GrantEnded, &rule.source, message, msg!("hint-submit-another-request"));
    }
    check_grant_people_valid(decision.rows, &row)?;
    check_executor(reader, &row, &rule)?;
    check_granted_items(decision, reader, &row, &rule)?;
    if let Some(item) = copy_to_check {
        approval::refuse_overdue_oral_approval(&row, &rule, decision.wall)?;
        note_masked_copy_check(decision, row, item);
        return Ok(begin_masked_copy_check(decision, command.session, reader, (request, item), until));
    }
    // Before the register, so that nobody fills that in for nothing.
    viewed::require_masked_copies_were_viewed(decision, &reader.id, &row)?;
    register::check_added_fields(&*decision.rows, &row, &rule, &command.registered)?;
    approval::refuse_overdue_oral_approval(&row, &rule, decision.wall)?;
    let items = match only {
        Some(item) if row.items.contains(&item) => vec![item],
        Some(item) => return Err(outside_grant_refusal(item, msg!("the-grant")).into()),
        None => row.items.clone(),
    };

    // The use is spent at the beginning, so that breaking a session off gains no further one.
    row.uses += 1;
    let act = if only.is_some() { Act::ViewBegin } else { Act::CopyOutBegin };
    request::add_history_step(decision, &mut row, act);
    row.steps.iter_mut().next_back().expect("a step was noted just now").item = only;
    request::write(decision.rows, &row);
    let mut facts = facts!(..request::request_facts(&row), RequestAct = row.act.name(), Count = u64::from(row.uses));
    facts.extend(Fact::Form.pair_with_value_if_some(render_form_fields(&command.registered)));
    let session = SessionRow {
        entered: register::register_entries_for_session(&*decision.rows, &row, &rule, &items)?,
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
    let seq = write_and_record_session(decision, command.session, &session, act, &rule.source.rule, facts);
    if row.act != RequestAct::View {
        session.items.iter().try_for_each(|item| crate::field::naming::freeze_name_number(decision.rows, *item))?;
    }
    if rule.keep_copy {
        register::place_hold_on_handed_out_items(decision, &row, &rule, &session)?;
    }
    Ok((command.session, seq))
}

/// Only an executor's first view of each copy is listed. Such views spend no use, so nothing else would bound the list.
fn note_masked_copy_check(decision: &mut Decision<'_>, mut row: RequestRow, item: ItemId) {
    let by = decision.calling_principal();
    let item = Some(item);
    let is_listed = row.checks.iter().any(|check| check.by == by && check.item == item);
    if !is_listed {
        let at = decision.wall;
        let seq = decision.next_seq();
        row.checks.push(RequestHistoryEntry { act: Act::ViewBegin, by, at, seq, item });
        request::write(decision.rows, &row);
    }
}

/// An executor's view of a masked copy before it goes out. It spends no use, and is no line of the act's register.
fn begin_masked_copy_check(
    decision: &mut Decision<'_>,
    id: SessionId,
    reader: &PrincipalRow,
    (request, item): (RequestId, ItemId),
    granted_until: UnixMillis,
) -> (SessionId, RecordSeq) {
    let session = SessionRow {
        ends_at: granted_until.min(decision.wall.plus_ms(duty::VIEW_MS)),
        checking: Some(request),
        ..new_row_without_request(decision, reader, vec![item], None)
    };
    let facts = facts!(ReasonGiven = request.to_string(), Basis = "checking");
    (id, write_and_record_session(decision, id, &session, Act::ViewBegin, Rule::C5, facts))
}

pub(super) fn begin_standing_view(
    decision: &mut Decision<'_>,
    id: SessionId,
    reader: &PrincipalRow,
    item: ItemId,
    reason: &str,
) -> Result<(SessionId, RecordSeq), Stop> {
    decision.note_item(item);
    let (rule, tie) = match authorize_view_without_request(decision, reader, item, reason)? {
        Right::Standing(rule, tie) => (rule, tie),
        Right::Labelling => return begin_duty_view(decision, id, reader, item, Duty::Labelling, None, reason),
    };
    if reason.trim().is_empty() || reason.len() > limits::TEXT_BYTES_MAX {
        refuse!(FieldMissing, Rule::C5, msg!("standing-view-reason-missing"), msg!("hint-pass-view-reason"));
    }
    let facts = facts!(ReasonGiven = reason, Basis = tie);
    let session = new_row_without_request(decision, reader, vec![item], None);
    Ok((id, write_and_record_session(decision, id, &session, Act::ViewBegin, &rule, facts)))
}

/// The reason of a view for a request is its number.
pub(super) fn begin_duty_view(
    decision: &mut Decision<'_>,
    id: SessionId,
    reader: &PrincipalRow,
    item: ItemId,
    duty: Duty,
    deciding: Option<RequestId>,
    reason: &str,
) -> Result<(SessionId, RecordSeq), Stop> {
    check_duty_view(decision, reader, item, duty)?;
    let facts = facts!(ReasonGiven = reason, Basis = duty.name());
    let session = SessionRow {
        ends_at: decision.wall.plus_ms(duty::VIEW_MS),
        deciding,
        is_labelling: duty == Duty::Labelling,
        ..new_row_without_request(decision, reader, vec![item], None)
    };
    Ok((id, write_and_record_session(decision, id, &session, Act::ViewBegin, Rule::C5, facts)))
}

/// Hands the originals of an approved removal over, by its executor alone. No grant is spent: until the receiver has
/// signed, a hand-over that broke off is begun again.
pub(super) fn begin_removal_hand_over(
    decision: &mut Decision<'_>,
    id: SessionId,
    reader: &PrincipalRow,
    removal: RemovalId,
) -> Result<(SessionId, RecordSeq), Stop> {
    decision.note_items(
        &removal::removal_items(&*decision.rows, removal)?.into_iter().map(|(item, _)| item).collect::<Vec<_>>(),
    );
    let (row, items) = removal::read_if_caller_may_hand_over(&*decision.rows, removal, reader)?;
    let facts = facts!(Removal = removal, Carrier = &row.form.carrier, Authority = &row.form.organ);
    let session = new_row_without_request(decision, reader, items, Some(removal));
    Ok((id, write_and_record_session(decision, id, &session, Act::CopyOutBegin, Rule::B10, facts)))
}

/// Why somebody needs no request to view an item.
pub(super) enum Right {
    /// The rule of a standing view, and what ties the item to the reader.
    Standing(String, String),
    /// The duty to label it, if [`check_duty_view`] agrees.
    Labelling,
}

pub(super) fn authorize_view_without_request(
    decision: &Decision<'_>,
    reader: &PrincipalRow,
    item: ItemId,
    reason: &str,
) -> Result<Right, Stop> {
    let rows = &*decision.rows;
    let sealed = read_sealed(rows, item)?;
    check_rights_over_item(rows, reader, item, &sealed)?;
    reading::check_readable(rows, ReadingRight::Standing, item)?;
    let (_, profile) = newest_profile(rows, &sealed.retention.profile)?;
    match require_standing_view(rows, &profile.profile, reader, item, &sealed, decision.wall) {
        Err(Stop::Refused(_))
            if reason.len() <= limits::TEXT_BYTES_MAX && duty::must_reader_label_item(rows, reader, item, &sealed)? =>
        {
            Ok(Right::Labelling)
        }
        found => found.map(|(view, tie)| Right::Standing(view.source.rule, tie)),
    }
}

/// Refuses an open session whose reader no longer has the right that it began under: the list is closed, the draw is over, or
/// the item has left their case, activity or unit.
pub(super) fn recheck_session_right(rows: &(impl Rows + ?Sized), session: &SessionRow, id: ItemId) -> Result<(), Stop> {
    let reader = access::read_principal(rows, &session.principal)?;
    let item = read_sealed(rows, id)?;
    let Some(reader) = reader else { return Ok(()) };
    check_rights_over_item(rows, &reader, id, &item)?;
    let rests_on_request = session.request.or(session.checking).or(session.deciding).is_some();
    if rests_on_request {
        return Ok(());
    }
    let (_, profile) = newest_profile(rows, &item.retention.profile)?;
    match require_standing_view(rows, &profile.profile, &reader, id, &item, clock::read(rows)?.wall_at_last_tick()) {
        Err(Stop::Refused(_)) if session.is_labelling && duty::is_own_item(rows, &reader, id, &item)? => Ok(()),
        Err(Stop::Refused(_)) if duty::must_reader_label_item(rows, &reader, id, &item)? => Ok(()),
        found => found.map(drop),
    }
}

pub(super) fn check_duty_view(
    decision: &Decision<'_>,
    reader: &PrincipalRow,
    item: ItemId,
    duty: Duty,
) -> Result<(), Stop> {
    let sealed = read_sealed(&*decision.rows, item)?;
    check_rights_over_item(&*decision.rows, reader, item, &sealed)?;
    reading::check_readable(&*decision.rows, ReadingRight::Duty, item)?;
    duty::refuse_forbidden_view(decision, &sealed, duty)
}

/// The standing view that this person has of an item, and what ties the item to them.
fn require_standing_view(
    rows: &(impl Rows + ?Sized),
    profile: &Profile,
    reader: &PrincipalRow,
    item: ItemId,
    row: &ItemRow,
    now: UnixMillis,
) -> Result<(StandingView, String), Stop> {
    let of_role = |view: &&StandingView| reader.roles.iter().any(|role| view.roles.contains(role));
    for view in profile.standing_views.iter().filter(of_role) {
        if let Some(tie) = describe_reader_tie_to_item(rows, view, reader, item, row, now)? {
            return Ok((view.clone(), tie));
        }
    }
    let narrower = profile.standing_views.iter().find(of_role);
    let cite = match (narrower, profile.open.get("standing-view")) {
        (Some(view), _) => Cite::from(&view.source),
        (None, Some(source)) if !source.rule.is_empty() => source.into(),
        (None, _) => Rule::C5.into(),
    };
    let sees_own_work = profile.standing_views.iter().filter(of_role).any(|view| view.over == Over::OwnActivity);
    let listed_in =
        if sees_own_work { activity::item_activity_naming_officer(rows, &reader.id, item, row)? } else { None };
    let person = &reader.id;
    let message = match (listed_in, narrower) {
        (Some(activity), _) => msg!("item-in-activity-but-not-own", person, activity),
        (None, Some(view)) => msg!("item-outside-standing-view", person, scope = Message::term(view.over.name())),
        (None, None) => msg!("standing-view-not-granted", profile = profile.name, person),
    };
    let remedy = msg!("hint-submit-view-request");
    refuse!(ApprovalMissing, cite, message, remedy)
}

/// A person's tie to an item, if a standing view over such items reaches it.
fn describe_reader_tie_to_item(
    rows: &(impl Rows + ?Sized),
    view: &StandingView,
    reader: &PrincipalRow,
    item: ItemId,
    row: &ItemRow,
    now: UnixMillis,
) -> Result<Option<String>, RowError> {
    let over = view.over;
    let who = &reader.id;
    match over {
        Over::Unit | Over::Agency => Ok(Some(over.name().to_owned())),
        Over::OwnActivity => Ok(activity::find_own_activity_of_item(rows, who, item, row)?
            .map(|activity| msg!("the-activity", activity).render_frozen_wording())),
        Over::OwnCase => Ok(case::find_own_unarchived_case_of_item(rows, who, item)?
            .map(|case| msg!("the-case", case).render_frozen_wording())),
        Over::Draw => Ok(draw::is_inspector_of_item(rows, reader, &view.roles, item)?.then(|| over.name().to_owned())),
        Over::HandedOver => {
            let list = viewlist::find_open_list_with_item(rows, who, item, now)?;
            Ok(list.map(|list| {
                msg!("the-review-in-list", document = list.document, list = list.seq).render_frozen_wording()
            }))
        }
    }
}

/// Where the text says 由使用部门, only a person of the owning unit carries it out, and nobody for the whole agency.
/// A unit that still reaches an item after its refiling has it as evidence of its own case.
fn require_owning_unit(reader: &PrincipalRow, item: &ItemRow, rule: &ActRule) -> Result<(), Refusal> {
    let unit = &item.description.unit;
    let was_own = item.past_and_present_units().any(|unit| reader.covers_unit(unit));
    if reader.unit.is_some() && (reader.covers_unit(unit) || was_own) {
        return Ok(());
    }
    refuse!(
        OutsideUnit,
        &rule.source,
        msg!("executor-outside-owning-unit", person = reader.id, unit),
        msg!("hint-ask-unit-executor", unit)
    )
}

pub(super) fn new_row_without_request(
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
fn write_and_record_session<'a>(
    decision: &mut Decision<'_>,
    id: SessionId,
    session: &SessionRow,
    act: Act,
    rule: impl Into<Cite<'a>>,
    mut facts: Facts,
) -> RecordSeq {
    facts.insert(Fact::Session, id.as_bytes().as_slice().into());
    if session.removal.is_none() {
        uses::index_use_record(decision.rows, session.seq);
    }
    if act == Act::ViewBegin {
        viewed::note_view(decision, session);
    }
    SESSIONS.write(decision.rows, &id, session);
    decision.append_record(act, rule, session.items.clone(), facts)
}

/// The executor needs the act's role, and is a third person beside the requester and the approvers.
fn check_executor(reader: &PrincipalRow, row: &RequestRow, rule: &ActRule) -> Result<(), Stop> {
    if !reader.roles.iter().any(|role| rule.executors.contains(role)) {
        let what = msg!("to-execute-request", request = row.id);
        return Err(role_refusal(reader, what, &rule.executors, &rule.source).into());
    }
    require_different_person(&reader.id, &row.requester, msg!("requester-executor-same-person"))?;
    for who in row.approvals.iter().flat_map(ApprovalRow::deciders) {
        require_different_person(&reader.id, who, msg!("approver-executor-same-person"))?;
    }
    Ok(())
}

/// Checks all items of the request, also for a view of one: they were approved together.
fn check_granted_items(
    decision: &Decision<'_>,
    reader: &PrincipalRow,
    row: &RequestRow,
    rule: &ActRule,
) -> Result<(), Stop> {
    let rows = &*decision.rows;
    for id in &row.items {
        let item = read_sealed(rows, *id)?;
        check_rights_over_item(rows, reader, *id, &item)?;
        if rule.owning_unit {
            require_owning_unit(reader, &item, rule)?;
        }
        reading::check_readable(rows, ReadingRight::Grant(row), *id)?;
    }
    Ok(())
}

fn check_use_matches_act(row: &RequestRow, only: Option<ItemId>) -> Result<(), Refusal> {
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
