//! Requests and their approvals: the chain itself is decided in `custody::request`.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{
    base::{clock, cluster::newest_first_key},
    inbox, item,
    keeping::{self, transfer::check_rights_over_item_of_unit},
    pending,
    registers::access::PrincipalRow,
    request::{
        self, REQUESTS, RequestHistoryEntry, RequestRow, RequestState, RequestStatus,
        approval::ApprovalRow,
        people, reading, register,
        viewlist::{VIEW_LISTS, ViewListRow},
    },
};
use strongroom_engine::read_cache::ReadCache;
use strongroom_profile::{act::Act, acts::RequestAct};
use strongroom_proto::WireEnum as _;
use strongroom_proto::request::{Act as WireAct, RequestState as WireState, *};
use strongroom_types::{RequestId, rows::MemoryRows};

use super::{prelude::*, record};

/// Finding a request's rule costs as much as scanning this many rows.
const ROWS_A_RULE: usize = 10;

service! { request_service_server::RequestService, caller, asked;
    submit_request(SubmitRequestRequest) => {
        let act = parse_act(asked.act())?;
        let command = SubmitRequest { act, items: parse_item_ids(&asked.item_ids)?, fields: asked.fields };
        Response { request: commit_step(&caller, command).await? }
    };
    approve_request(ApproveRequestRequest) => Response {
        request: commit_step(&caller, ApproveRequest { request: parse_request_id(&asked.request_id)? }).await?,
    };
    reject_request(RejectRequestRequest) => {
        let command = RejectRequest { request: parse_request_id(&asked.request_id)?, reason: asked.reason };
        Response { request: commit_step(&caller, command).await? }
    };
    withdraw_request(WithdrawRequestRequest) => {
        let command = WithdrawRequest { request: parse_request_id(&asked.request_id)?, reason: asked.reason };
        Response { request: commit_step(&caller, command).await? }
    };
    revoke_request(RevokeRequestRequest) => {
        let command = RevokeRequest { request: parse_request_id(&asked.request_id)?, reason: asked.reason };
        Response { request: commit_step(&caller, command).await? }
    };
    file_paper(FilePaperRequest) => {
        let command = FilePaper {
            request: parse_request_id(&asked.request_id)?,
            form: convert::parse_fixed_bytes("form_item_id", &asked.form_item_id)?,
            approver: convert::parse_text("approver", &asked.approver)?,
        };
        Response { request: commit_step(&caller, command).await? }
    };
    attest_paper(AttestPaperRequest) => {
        let paper = RecordSeq(asked.paper_record_seq);
        let command = AttestPaper { request: parse_request_id(&asked.request_id)?, paper };
        Response { request: commit_step(&caller, command).await? }
    };
    enter_oral_approval(EnterOralApprovalRequest) => {
        let command = EnterOral {
            request: parse_request_id(&asked.request_id)?,
            approver: convert::parse_text("approver", &asked.approver)?,
            witness: convert::parse_text("witness", &asked.witness)?,
            said_at: convert::parse_instant("said_at_unix_ms", asked.said_at_unix_ms)?,
            reason: asked.reason,
        };
        Response { request: commit_step(&caller, command).await? }
    };
    confirm_oral_approval(ConfirmOralApprovalRequest) => Response {
        request: commit_step(&caller, ConfirmOral { request: parse_request_id(&asked.request_id)? }).await?,
    };
    list_view_lists(ListViewListsRequest) => caller.read_authorized(Act::ListShow, asked, list_viewing_lists).await?;
    show_request(ShowRequestRequest) => caller.read_authorized(Act::RequestShow, parse_request_id(&asked.request_id)?, show).await?;
    list_requests(ListRequestsRequest) => caller.read_authorized(Act::RequestList, asked, list).await?;
}

/// Commits one step, and returns the request's state afterwards.
async fn commit_step(caller: &Caller, command: impl Into<Command>) -> Result<Option<Request>, Stop> {
    let row = match caller.submit_command(command).await? {
        Answer::Request(row) => row,
        other => return Err(unexpected_answer_error(&other)),
    };
    let rows = caller.rows_without_access_check().await?;
    let now = clock::read(&*rows)?.clamp_wall_time(caller.edge.node.system.clock.wall());
    request_to_wire_in_full(&*rows, &row, now).map(Some)
}

fn show(look: &ReadContext<'_>, id: RequestId) -> Result<ShowRequestResponse, Stop> {
    let row = request::read(look.rows, id)?;
    require_visible(look, &row)?;
    Ok(ShowRequestResponse { request: Some(request_to_wire_in_full(look.rows, &row, look.now()?)?) })
}

/// This many ids in a row cost as much as scanning one more row.
const ITEMS_A_ROW: usize = 5;

fn list(look: &ReadContext<'_>, asked: ListRequestsRequest) -> Result<ListRequestsResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let now = look.now()?;
    let unit: Option<UnitId> = convert::parse_optional_text("unit_id", &asked.unit_id)?;
    let item: Option<ItemId> = convert::parse_optional_fixed_bytes("item_id", &asked.item_id)?;
    let state = |name: &str| {
        convert::parse_choice_by_name(
            "state",
            name,
            RequestStatus::from_name,
            &RequestStatus::ALL.map(RequestStatus::name),
        )
    };
    // To the rules, a grant that has ended is still an approved request.
    let wants_ended = asked.state == WireState::Ended.word();
    let name = if wants_ended { RequestStatus::Approved.name() } else { asked.state.as_str() };
    let state = (!name.is_empty()).then(|| state(name)).transpose()?;
    let standing = |row: &RequestRow| {
        page.charge_scanned_rows(ROWS_A_RULE);
        request::act_rule_of_request(look.rows, row).map(|rule| request::status_at(row, &rule, now))
    };
    let wall = look.node.system.clock.wall();
    let few = match (item, state) {
        (Some(item), Some(RequestStatus::Pending | RequestStatus::Approved)) => {
            request::open::open_requests_of_item(look.rows, item)?
        }
        _ => None,
    };
    let few = few.map(|ids| in_memory_table_of_requests(look.rows, ids)).transpose()?;
    let wants_open = asked.pending_only || asked.my_turn || state == Some(RequestStatus::Pending);
    let open = pending::OpenRequests::load(look.rows)?;
    let open = if wants_open { open } else { None };
    let among: &dyn Rows = match (&few, &open) {
        (Some(few), _) => few,
        (None, Some(open)) => open,
        (None, None) => look.rows,
    };
    let (requests, next_page_token) = page.fill_from_table(among, &REQUESTS, &(), |_, row| {
        page.charge_scanned_rows(row.items.len() / ITEMS_A_ROW);
        let shown = (!asked.pending_only || row.state == RequestState::Pending)
            && (!asked.mine || row.requester == look.principal.id)
            && item.is_none_or(|item| row.items.contains(&item))
            && (unit.is_none()
                || request::units_of_items(look.rows, &row)?.iter().any(|own| Some(own) == unit.as_ref()))
            && (!asked.my_turn || inbox::is_request_in_inbox(look.rows, &look.principal, wall, &row)?)
            && is_visible(look, &row)?
            && (state.is_none() || state == Some(standing(&row)?));
        let told = shown.then(|| request_to_wire(look.rows, &row, now)).transpose()?;
        // Each item of an open request was read to see whether it has ended.
        let is_open =
            |told: &Request| [WireState::Pending, WireState::Approved, WireState::Ended].contains(&told.state());
        page.charge_scanned_rows(if told.as_ref().is_some_and(is_open) { row.items.len() } else { 0 });
        Ok(told.filter(|told| state.is_none() || wants_ended == (told.state() == WireState::Ended)))
    })?;
    Ok(ListRequestsResponse { requests, next_page_token })
}

/// The rows of [`REQUESTS`] for these requests.
fn in_memory_table_of_requests(rows: &dyn Rows, requests: BTreeSet<RequestId>) -> Result<MemoryRows, Stop> {
    let mut few = MemoryRows::default();
    for id in requests {
        REQUESTS.write(&mut few, &newest_first_key(id.0), &request::read(rows, id)?);
    }
    Ok(few)
}

/// A caller who belongs to a unit sees only the lists that they gave or were given.
fn list_viewing_lists(look: &ReadContext<'_>, asked: ListViewListsRequest) -> Result<ListViewListsResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let now = look.now()?;
    let viewer = convert::parse_optional_text::<PrincipalId>("viewer", &asked.viewer)?;
    let PrincipalRow { id, unit, .. } = &look.principal;
    let show = |row: ViewListRow| {
        page.charge_scanned_rows(row.items.len() / ITEMS_A_ROW);
        let own = unit.is_none() || [&row.viewer, &row.given_by].contains(&id);
        own.then(|| viewing_list_to_wire(&row, now))
    };
    let (lists, next_page_token) = match &viewer {
        Some(viewer) => page.fill_from_table(look.rows, &VIEW_LISTS, viewer, |_, row| Ok(show(row)))?,
        None => page.fill_from_table(look.rows, &VIEW_LISTS, &(), |_, row| Ok(show(row)))?,
    };
    Ok(ListViewListsResponse { lists, next_page_token })
}

/// A request is visible to its requester, and to people whose rights reach all its items.
pub(super) fn require_visible(look: &ReadContext<'_>, row: &RequestRow) -> Result<(), Stop> {
    let ReadContext { rows, principal, .. } = look;
    if principal.unit.is_none() || principal.id == row.requester {
        return Ok(());
    }
    for id in &row.items {
        if let Some(unit) = item::unit_of(*rows, *id)? {
            check_rights_over_item_of_unit(*rows, principal, *id, &unit)?;
        }
    }
    Ok(())
}

pub(super) fn is_visible(look: &ReadContext<'_>, row: &RequestRow) -> Result<bool, Stop> {
    match require_visible(look, row) {
        Ok(()) => Ok(true),
        Err(Stop::Refused(_)) => Ok(false),
        Err(stop @ Stop::Rows(_)) => Err(stop),
    }
}

/// The message, plus the fields that the register still lacks and warnings about who should take the next steps. Lists
/// leave these out, because they need a read of every item and person.
fn request_to_wire_in_full(rows: &dyn Rows, row: &RequestRow, now: UnixMillis) -> Result<Request, Stop> {
    let rows: &dyn Rows = &ReadCache::new(rows);
    let rule = request::act_rule_of_request(rows, row)?;
    let to_register = register::missing_fields(rows, row, &rule, &BTreeMap::new())?;
    let mut told = request_to_wire(rows, row, now)?;
    let warnings = people::role_conflict_warnings(rows, row, &rule, now)?;
    told.next.extend(typed::messages_to_english(&warnings));
    told.next_typed.extend(typed::messages_to_wire(&warnings));
    let mut withdrawn_twins = Vec::new();
    for id in &row.items {
        let withdrawn = keeping::withdrawal::twin_withdrawal_seq_of_original(rows, *id)?;
        withdrawn_twins.extend(withdrawn.map(|seq| WithdrawnTwin { item_id: (*id).into(), record_seq: seq.0 }));
    }
    Ok(Request { to_register, protected_items: protected_items_to_wire(rows, &row.items)?, withdrawn_twins, ..told })
}

fn protected_items_to_wire(rows: &dyn Rows, items: &[ItemId]) -> Result<Vec<ProtectedItem>, RowError> {
    let mut protected = Vec::new();
    for id in items {
        let said = keeping::protection_in_effect(rows, *id)?;
        let kinds: BTreeSet<_> = said.restrictions.iter().map(|(_, row)| row.kind.name()).collect();
        let classes = to_strings(said.classes.iter().map(|set| set.class.name()));
        if !classes.is_empty() || !kinds.is_empty() {
            let class = text_or_empty(classes.first());
            protected.push(ProtectedItem { item_id: (*id).into(), restrictions: to_strings(kinds), class, classes });
        }
    }
    Ok(protected)
}

fn request_to_wire(rows: &dyn Rows, row: &RequestRow, now: UnixMillis) -> Result<Request, Stop> {
    let rule = request::act_rule_of_request(rows, row)?;
    let (missing, valid_until, rejection) = match &request::effective_state(row, &rule) {
        RequestState::Pending => (request::describe_missing_approvals(row, &rule), None, String::new()),
        RequestState::Approved(until) => (Vec::new(), Some(until.0), String::new()),
        RequestState::Rejected(by, why) | RequestState::Withdrawn(by, why) | RequestState::Revoked(by, why) => {
            (Vec::new(), None, format!("{by}: {why}"))
        }
        RequestState::Lapsed(_) => (Vec::new(), None, String::new()),
    };
    let approvals = row.approvals.iter().map(approval_to_wire);
    let executors: Vec<_> = rule.executors.iter().copied().map(Role::name).collect();
    let mut state = state_to_wire(request::status_at(row, &rule, now));
    let mut next = request::describe_next_steps(row, &rule, now);
    let mut ended = Message::none();
    if [WireState::Pending, WireState::Approved].contains(&state)
        && let Some(refusal) = reading::why_unusable(rows, row)?
    {
        ended = refusal.message;
        // One that is pending stays so, since it can still be rejected or withdrawn.
        if state == WireState::Approved {
            (state, next) = (WireState::Ended, vec![refusal.remedy]);
        }
    }
    let unit = row.items.first().map(|first| item::unit_of(rows, *first)).transpose()?.flatten();
    Ok(Request {
        request_id: row.id.to_string(),
        unit_id: text_or_empty(unit.as_ref()),
        act: act_to_wire(row.act).into(),
        item_ids: item_ids_to_wire(&row.items),
        lost_item_ids: super::loss::lost_item_ids_among(rows, &row.items)?,
        fields: row.fields.clone().into_iter().collect(),
        state: state.into(),
        ended: ended.render_english(),
        ended_typed: typed::message_to_wire(&ended),
        protected_items: Vec::new(),
        withdrawn_twins: Vec::new(),
        requester: row.requester.to_string(),
        submitted_at_unix_ms: row.submitted_at.0,
        approvals: approvals.collect(),
        missing: typed::messages_to_english(&missing),
        missing_typed: typed::messages_to_wire(&missing),
        valid_until_unix_ms: valid_until,
        uses: row.uses,
        uses_max: row.uses_max(&rule),
        executor_role: executors.join(", "),
        rejection,
        decide_by_unix_ms: request::decision_deadline(row, &rule).0,
        next: typed::messages_to_english(&next),
        next_typed: typed::messages_to_wire(&next),
        to_register: Vec::new(),
        steps: row.steps.iter().map(|step| step_to_wire(rows, step)).collect::<Result<_, _>>()?,
        checks: row.checks.iter().map(|step| step_to_wire(rows, step)).collect::<Result<_, _>>()?,
        paper: row.paper.as_ref().map(|paper| Paper {
            form_item_id: paper.form.into(),
            approver: paper.approver.to_string(),
            filed_by: paper.filed_by.to_string(),
            record_seq: paper.seq.0,
        }),
    })
}

fn step_to_wire(rows: &dyn Rows, step: &RequestHistoryEntry) -> Result<Step, RowError> {
    let mut end = None;
    if step.act == Act::CopyOutBegin
        && let Some((_, begun)) = record::read(rows, step.seq)?
    {
        end = record::session_end(rows, record::session_begun_by(rows, &begun)?.as_ref())?;
    }
    Ok(Step {
        act: step.act.name().to_owned(),
        by: text_or_empty(step.by.as_ref()),
        at_unix_ms: step.at.0,
        record_seq: step.seq.0,
        item_id: step.item.map(Into::into).unwrap_or_default(),
        copy_broken_off: end.is_some_and(|end| !end.is_complete),
        copy_ended_unix_ms: end.map(|end| end.at.0),
        copy_open: step.act == Act::CopyOutBegin && end.is_none(),
    })
}

fn approval_to_wire(row: &ApprovalRow) -> Approval {
    let paper = row.paper.as_ref();
    let oral = row.oral.as_ref();
    let entered = paper.map(|paper| &paper.filed_by).or_else(|| oral.map(|oral| &oral.entered_by));
    let witness = paper.map(|paper| &paper.attested_by).or_else(|| oral.map(|oral| &oral.witness));
    let confirmed = oral.and_then(|oral| oral.confirmed.as_ref());
    Approval {
        approver: row.approver.to_string(),
        role: row.role.to_string(),
        approved_at_unix_ms: row.at.0,
        record_seq: row.seq.0,
        mandate_record_seq: row.mandate.as_ref().map(|under| under.mandate.0),
        mandate_kind: text_or_empty(row.mandate.as_ref().map(|under| under.kind.name())),
        mandate_given_by: text_or_empty(row.mandate.as_ref().map(|under| &under.given_by)),
        form_item_id: paper.map(|paper| paper.form.into()).unwrap_or_default(),
        entered_by: text_or_empty(entered),
        witness: text_or_empty(witness),
        said_at_unix_ms: oral.map(|oral| oral.said_at.0),
        confirm_by_unix_ms: oral.map(|oral| oral.confirm_by.0),
        confirmed_by: text_or_empty(confirmed.map(|step| &step.by)),
    }
}

fn viewing_list_to_wire(row: &ViewListRow, now: UnixMillis) -> ViewList {
    let closed = row.closed.as_ref();
    ViewList {
        viewer: row.viewer.to_string(),
        record_seq: row.seq.0,
        item_ids: item_ids_to_wire(&row.items),
        document: row.document.clone(),
        given_by: row.given_by.to_string(),
        given_at_unix_ms: row.at.0,
        until_unix_ms: row.until.0,
        open: row.is_open(now),
        closed_by: text_or_empty(closed.map(|closed| &closed.by)),
        result: text_or_empty(closed.map(|closed| &closed.result)),
    }
}

fn parse_request_id(text: &str) -> Result<RequestId, Refusal> {
    convert::parse_text("request_id", text)
}

fn parse_act(act: WireAct) -> Result<RequestAct, Refusal> {
    match act {
        WireAct::Unspecified => Err(Refusal::invalid(msg!("request-act-field-invalid"))),
        WireAct::View => Ok(RequestAct::View),
        WireAct::Copy => Ok(RequestAct::Copy),
        WireAct::Transfer => Ok(RequestAct::Transfer),
        WireAct::Provide => Ok(RequestAct::Provide),
        WireAct::Publish => Ok(RequestAct::Publish),
    }
}

const fn act_to_wire(act: RequestAct) -> WireAct {
    match act {
        RequestAct::View => WireAct::View,
        RequestAct::Copy => WireAct::Copy,
        RequestAct::Transfer => WireAct::Transfer,
        RequestAct::Provide => WireAct::Provide,
        RequestAct::Publish => WireAct::Publish,
    }
}

const fn state_to_wire(standing: RequestStatus) -> WireState {
    match standing {
        RequestStatus::Pending => WireState::Pending,
        RequestStatus::Approved => WireState::Approved,
        RequestStatus::Rejected => WireState::Rejected,
        RequestStatus::Expired => WireState::Expired,
        RequestStatus::Spent => WireState::Spent,
        RequestStatus::Withdrawn => WireState::Withdrawn,
        RequestStatus::Revoked => WireState::Revoked,
        RequestStatus::Lapsed => WireState::Lapsed,
    }
}
