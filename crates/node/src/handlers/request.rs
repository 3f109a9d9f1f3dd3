//! Requests and their approvals: the chain itself is decided in `custody::request`.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{
    base::{clock, cluster::newest_first},
    inbox, item,
    keeping::{self, transfer::reaches_item},
    pending,
    registers::access::PrincipalRow,
    request::{
        self, REQUESTS, RequestRow, RequestState, RequestStatus,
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

use super::prelude::*;

/// Finding a request's rule costs as much as scanning this many rows.
const ROWS_A_RULE: usize = 10;

service! { request_service_server::RequestService, caller, asked;
    submit_request(SubmitRequestRequest) => {
        let act = act(asked.act())?;
        let command = SubmitRequest { act, items: items(&asked.item_ids)?, fields: asked.fields };
        Response { request: decide(&caller, command).await? }
    };
    approve_request(ApproveRequestRequest) => Response {
        request: decide(&caller, ApproveRequest { request: request_id(&asked.request_id)? }).await?,
    };
    reject_request(RejectRequestRequest) => {
        let command = RejectRequest { request: request_id(&asked.request_id)?, reason: asked.reason };
        Response { request: decide(&caller, command).await? }
    };
    withdraw_request(WithdrawRequestRequest) => {
        let command = WithdrawRequest { request: request_id(&asked.request_id)?, reason: asked.reason };
        Response { request: decide(&caller, command).await? }
    };
    revoke_request(RevokeRequestRequest) => {
        let command = RevokeRequest { request: request_id(&asked.request_id)?, reason: asked.reason };
        Response { request: decide(&caller, command).await? }
    };
    file_paper(FilePaperRequest) => {
        let command = FilePaper {
            request: request_id(&asked.request_id)?,
            form: convert::fixed("form_item_id", &asked.form_item_id)?,
            approver: convert::parsed("approver", &asked.approver)?,
        };
        Response { request: decide(&caller, command).await? }
    };
    attest_paper(AttestPaperRequest) => {
        let paper = RecordSeq(asked.paper_record_seq);
        let command = AttestPaper { request: request_id(&asked.request_id)?, paper };
        Response { request: decide(&caller, command).await? }
    };
    enter_oral_approval(EnterOralApprovalRequest) => {
        let command = EnterOral {
            request: request_id(&asked.request_id)?,
            approver: convert::parsed("approver", &asked.approver)?,
            witness: convert::parsed("witness", &asked.witness)?,
            said_at: convert::instant("said_at_unix_ms", asked.said_at_unix_ms)?,
            reason: asked.reason,
        };
        Response { request: decide(&caller, command).await? }
    };
    confirm_oral_approval(ConfirmOralApprovalRequest) => Response {
        request: decide(&caller, ConfirmOral { request: request_id(&asked.request_id)? }).await?,
    };
    list_view_lists(ListViewListsRequest) => caller.look(Act::ListShow, asked, view_lists).await?;
    show_request(ShowRequestRequest) => caller.look(Act::RequestShow, request_id(&asked.request_id)?, show).await?;
    list_requests(ListRequestsRequest) => caller.look(Act::RequestList, asked, list).await?;
}

/// Commits one step, and returns the request's state afterwards.
async fn decide(caller: &Caller, command: impl Into<Command>) -> Result<Option<Request>, Stop> {
    let row = match caller.submit(command).await? {
        Answer::Request(row) => row,
        other => return Err(unexpected(&other)),
    };
    let rows = caller.rows().await?;
    let now = clock::read(&*rows)?.bounded_wall(caller.edge.node.system.clock.wall());
    in_full(&*rows, &row, now).map(Some)
}

fn show(look: &ReadContext<'_>, id: RequestId) -> Result<ShowRequestResponse, Stop> {
    let row = request::read(look.rows, id)?;
    visible(look, &row)?;
    Ok(ShowRequestResponse { request: Some(in_full(look.rows, &row, look.now()?)?) })
}

/// This many ids in a row cost as much as scanning one more row.
const ITEMS_A_ROW: usize = 5;

fn list(look: &ReadContext<'_>, asked: ListRequestsRequest) -> Result<ListRequestsResponse, Stop> {
    let (page, now) = (Page::of(asked.page_size, &asked.page_token), look.now()?);
    let unit: Option<UnitId> = convert::optional_parsed("unit_id", &asked.unit_id)?;
    let item: Option<ItemId> = convert::optional_fixed("item_id", &asked.item_id)?;
    let state = |name: &str| {
        convert::one_of("state", name, RequestStatus::from_name, &RequestStatus::ALL.map(RequestStatus::name))
    };
    // To the rules, a grant that has ended is still an approved request.
    let wants_ended = asked.state == WireState::Ended.word();
    let name = if wants_ended { RequestStatus::Approved.name() } else { asked.state.as_str() };
    let state = (!name.is_empty()).then(|| state(name)).transpose()?;
    let standing = |row: &RequestRow| {
        page.looked_at(ROWS_A_RULE);
        request::rule_of_row(look.rows, row).map(|rule| request::standing(row, &rule, now))
    };
    let wall = look.node.system.clock.wall();
    let few = match (item, state) {
        (Some(item), Some(RequestStatus::Pending | RequestStatus::Approved)) => {
            request::open::of_item(look.rows, item)?
        }
        _ => None,
    };
    let few = few.map(|ids| rows_of(look.rows, ids)).transpose()?;
    let wants_open = asked.pending_only || asked.my_turn || state == Some(RequestStatus::Pending);
    let open = pending::OpenRequests::of(look.rows)?.filter(|_| wants_open);
    let among: &dyn Rows = match (&few, &open) {
        (Some(few), _) => few,
        (None, Some(open)) => open,
        (None, None) => look.rows,
    };
    let (requests, next_page_token) = page.fill(among, &REQUESTS, &(), |_, row| {
        page.looked_at(row.items.len() / ITEMS_A_ROW);
        let shown = (!asked.pending_only || row.state == RequestState::Pending)
            && (!asked.mine || row.requester == look.principal.id)
            && item.is_none_or(|item| row.items.contains(&item))
            && (unit.is_none() || request::units(look.rows, &row)?.iter().any(|own| Some(own) == unit.as_ref()))
            && (!asked.my_turn || inbox::is_turn(look.rows, &look.principal, wall, &row)?)
            && is_visible(look, &row)?
            && (state.is_none() || state == Some(standing(&row)?));
        let told = shown.then(|| message(look.rows, &row, now)).transpose()?;
        // Each item of an open request was read to see whether it has ended.
        let is_open =
            |told: &Request| [WireState::Pending, WireState::Approved, WireState::Ended].contains(&told.state());
        page.looked_at(if told.as_ref().is_some_and(is_open) { row.items.len() } else { 0 });
        Ok(told.filter(|told| state.is_none() || wants_ended == (told.state() == WireState::Ended)))
    })?;
    Ok(ListRequestsResponse { requests, next_page_token })
}

/// The rows of [`REQUESTS`] for these requests.
fn rows_of(rows: &dyn Rows, requests: BTreeSet<RequestId>) -> Result<MemoryRows, Stop> {
    let mut few = MemoryRows::default();
    for id in requests {
        REQUESTS.write(&mut few, &newest_first(id.0), &request::read(rows, id)?);
    }
    Ok(few)
}

/// A caller who belongs to a unit sees only the lists that they gave or were given.
fn view_lists(look: &ReadContext<'_>, asked: ListViewListsRequest) -> Result<ListViewListsResponse, Stop> {
    let (page, now) = (Page::of(asked.page_size, &asked.page_token), look.now()?);
    let viewer = convert::optional_parsed::<PrincipalId>("viewer", &asked.viewer)?;
    let PrincipalRow { id, unit, .. } = &look.principal;
    let show = |row: ViewListRow| {
        page.looked_at(row.items.len() / ITEMS_A_ROW);
        let own = unit.is_none() || [&row.viewer, &row.given_by].contains(&id);
        own.then(|| view_list(&row, now))
    };
    let (lists, next_page_token) = match &viewer {
        Some(viewer) => page.fill(look.rows, &VIEW_LISTS, viewer, |_, row| Ok(show(row)))?,
        None => page.fill(look.rows, &VIEW_LISTS, &(), |_, row| Ok(show(row)))?,
    };
    Ok(ListViewListsResponse { lists, next_page_token })
}

/// A request is visible to its requester, and to people whose rights reach all its items.
pub(super) fn visible(look: &ReadContext<'_>, row: &RequestRow) -> Result<(), Stop> {
    let ReadContext { rows, principal, .. } = look;
    if principal.unit.is_none() || principal.id == row.requester {
        return Ok(());
    }
    for id in &row.items {
        if let Some(unit) = item::unit_of(*rows, *id)? {
            reaches_item(*rows, principal, *id, &unit)?;
        }
    }
    Ok(())
}

pub(super) fn is_visible(look: &ReadContext<'_>, row: &RequestRow) -> Result<bool, Stop> {
    match visible(look, row) {
        Ok(()) => Ok(true),
        Err(Stop::Refused(_)) => Ok(false),
        Err(stop @ Stop::Rows(_)) => Err(stop),
    }
}

/// The message, plus the fields that the register still lacks and warnings about who should take the next steps. Lists
/// leave these out, because they need a read of every item and person.
fn in_full(rows: &dyn Rows, row: &RequestRow, now: UnixMillis) -> Result<Request, Stop> {
    let rows: &dyn Rows = &ReadCache::new(rows);
    let rule = request::rule_of_row(rows, row)?;
    let to_register = register::missing(rows, row, &rule, &BTreeMap::new())?;
    let mut told = message(rows, row, now)?;
    let warnings = people::warnings(rows, row, &rule, now)?;
    told.next.extend(typed::english(&warnings));
    told.next_typed.extend(typed::all(&warnings));
    let mut withdrawn_twins = Vec::new();
    for id in &row.items {
        let withdrawn = keeping::withdrawal::of_twin(rows, *id)?;
        withdrawn_twins.extend(withdrawn.map(|seq| WithdrawnTwin { item_id: (*id).into(), record_seq: seq.0 }));
    }
    Ok(Request { to_register, protected_items: protected(rows, &row.items)?, withdrawn_twins, ..told })
}

fn protected(rows: &dyn Rows, items: &[ItemId]) -> Result<Vec<ProtectedItem>, RowError> {
    let mut protected = Vec::new();
    for id in items {
        let said = keeping::in_effect(rows, *id)?;
        let kinds: BTreeSet<_> = said.restrictions.iter().map(|(_, row)| row.kind.name()).collect();
        let classes = texts(said.classes.iter().map(|set| set.class.name()));
        if !classes.is_empty() || !kinds.is_empty() {
            let class = text(classes.first());
            protected.push(ProtectedItem { item_id: (*id).into(), restrictions: texts(kinds), class, classes });
        }
    }
    Ok(protected)
}

fn message(rows: &dyn Rows, row: &RequestRow, now: UnixMillis) -> Result<Request, Stop> {
    let rule = request::rule_of_row(rows, row)?;
    let (missing, valid_until, rejection) = match &request::state(row, &rule) {
        RequestState::Pending => (request::still_missing(row, &rule), None, String::new()),
        RequestState::Approved(until) => (Vec::new(), Some(until.0), String::new()),
        RequestState::Rejected(by, why) | RequestState::Withdrawn(by, why) | RequestState::Revoked(by, why) => {
            (Vec::new(), None, format!("{by}: {why}"))
        }
        RequestState::Lapsed(_) => (Vec::new(), None, String::new()),
    };
    let approvals = row.approvals.iter().map(approval);
    let steps = row.steps.iter().map(|step| Step {
        act: step.act.name().to_owned(),
        by: text(step.by.as_ref()),
        at_unix_ms: step.at.0,
        record_seq: step.seq.0,
        item_id: step.item.map(Into::into).unwrap_or_default(),
    });
    let executors: Vec<_> = rule.executors.iter().copied().map(Role::name).collect();
    let (mut state, mut next) = (wire_state(request::standing(row, &rule, now)), request::next_steps(row, &rule, now));
    let mut ended = Message::none();
    if [WireState::Pending, WireState::Approved].contains(&state)
        && let Some(refusal) = reading::ended(rows, row)?
    {
        ended = refusal.message;
        // One that is pending stays so, since it can still be rejected or withdrawn.
        if state == WireState::Approved {
            (state, next) = (WireState::Ended, vec![refusal.remedy]);
        }
    }
    Ok(Request {
        request_id: row.id.to_string(),
        act: wire_act(row.act).into(),
        item_ids: item_ids(&row.items),
        lost_item_ids: super::loss::among(rows, &row.items)?,
        fields: row.fields.clone().into_iter().collect(),
        state: state.into(),
        ended: ended.english(),
        ended_typed: typed::one(&ended),
        protected_items: Vec::new(),
        withdrawn_twins: Vec::new(),
        requester: row.requester.to_string(),
        submitted_at_unix_ms: row.submitted_at.0,
        approvals: approvals.collect(),
        missing: typed::english(&missing),
        missing_typed: typed::all(&missing),
        valid_until_unix_ms: valid_until,
        uses: row.uses,
        uses_max: row.uses_max(&rule),
        executor_role: executors.join(", "),
        rejection,
        decide_by_unix_ms: request::decide_by(row, &rule).0,
        next: typed::english(&next),
        next_typed: typed::all(&next),
        to_register: Vec::new(),
        steps: steps.collect(),
        paper: row.paper.as_ref().map(|paper| Paper {
            form_item_id: paper.form.into(),
            approver: paper.approver.to_string(),
            filed_by: paper.filed_by.to_string(),
            record_seq: paper.seq.0,
        }),
    })
}

fn approval(row: &ApprovalRow) -> Approval {
    let (paper, oral) = (row.paper.as_ref(), row.oral.as_ref());
    let entered = paper.map(|paper| &paper.filed_by).or_else(|| oral.map(|oral| &oral.entered_by));
    let witness = paper.map(|paper| &paper.attested_by).or_else(|| oral.map(|oral| &oral.witness));
    let confirmed = oral.and_then(|oral| oral.confirmed.as_ref());
    Approval {
        approver: row.approver.to_string(),
        role: row.role.to_string(),
        approved_at_unix_ms: row.at.0,
        record_seq: row.seq.0,
        mandate_record_seq: row.mandate.as_ref().map(|under| under.mandate.0),
        mandate_kind: text(row.mandate.as_ref().map(|under| under.kind.name())),
        mandate_given_by: text(row.mandate.as_ref().map(|under| &under.given_by)),
        form_item_id: paper.map(|paper| paper.form.into()).unwrap_or_default(),
        entered_by: text(entered),
        witness: text(witness),
        said_at_unix_ms: oral.map(|oral| oral.said_at.0),
        confirm_by_unix_ms: oral.map(|oral| oral.confirm_by.0),
        confirmed_by: text(confirmed.map(|step| &step.by)),
    }
}

fn view_list(row: &ViewListRow, now: UnixMillis) -> ViewList {
    let closed = row.closed.as_ref();
    ViewList {
        viewer: row.viewer.to_string(),
        record_seq: row.seq.0,
        item_ids: item_ids(&row.items),
        document: row.document.clone(),
        given_by: row.given_by.to_string(),
        given_at_unix_ms: row.at.0,
        until_unix_ms: row.until.0,
        open: row.is_open(now),
        closed_by: text(closed.map(|closed| &closed.by)),
        result: text(closed.map(|closed| &closed.result)),
    }
}

fn request_id(text: &str) -> Result<RequestId, Refusal> {
    convert::parsed("request_id", text)
}

fn act(act: WireAct) -> Result<RequestAct, Refusal> {
    match act {
        WireAct::Unspecified => Err(Refusal::invalid(msg!("request-act-field-invalid"))),
        WireAct::View => Ok(RequestAct::View),
        WireAct::Copy => Ok(RequestAct::Copy),
        WireAct::Transfer => Ok(RequestAct::Transfer),
        WireAct::Provide => Ok(RequestAct::Provide),
        WireAct::Publish => Ok(RequestAct::Publish),
    }
}

const fn wire_act(act: RequestAct) -> WireAct {
    match act {
        RequestAct::View => WireAct::View,
        RequestAct::Copy => WireAct::Copy,
        RequestAct::Transfer => WireAct::Transfer,
        RequestAct::Provide => WireAct::Provide,
        RequestAct::Publish => WireAct::Publish,
    }
}

const fn wire_state(standing: RequestStatus) -> WireState {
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
