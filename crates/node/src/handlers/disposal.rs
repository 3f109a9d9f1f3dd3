//! Disposal. `custody::disposal` decides which items may be disposed of, and who takes which step.

use std::collections::BTreeSet;

use prost::Message as _;
use strongroom_custody::{
    base::{cluster::newest_first_key, step::DisposalStepRow},
    disposal::{
        self, BatchItemRow, BatchRow, BatchState, DISPOSAL_BY_ITEM, DISPOSALS, ExecutionRow, ItemFate, ProposedItem,
        erasure::{self, ErasureSite, SiteErasureRow, SiteErasureState, closing, removed},
        series,
    },
    inspection,
    item::{
        ITEMS, read_sealed,
        tombstone::{self, Tombstone},
        trace::{self, GoneItemTrace},
    },
    keeping::{self, Class},
    registers::{
        access::{PrincipalRow, require_within_unit},
        validity::{self, Stage},
    },
    retention::ReasonsToKeep,
    search::{card::IndexPosition, due},
};
use strongroom_engine::disposal::build_certificate;
use strongroom_proto::disposal::{close_lost_request::Lost, *};
use strongroom_types::states::DisposalFate;
use strongroom_types::{BatchId, MediumFate};

use super::{catalog, item_rights, masking, page, prelude::*, recording, search};

/// The refusals that say why an item is kept.
const WHY_KEPT: [Reason; 4] =
    [Reason::HoldActive, Reason::RetentionActive, Reason::FloorUnspecified, Reason::Quarantined];

service! { disposal_service_server::DisposalService, caller, asked;
    plan_disposal(PlanDisposalRequest) => caller.read_authorized(Act::DisposalPlan, asked, plan_disposal).await?;
    propose_disposal(ProposeDisposalRequest) => {
        let item = |item: strongroom_proto::disposal::ProposedItem| {
            Ok(ProposedItem { item: convert::parse_fixed_bytes("items", &item.item_id)?, basis: item.basis })
        };
        let items = asked.items.into_iter().map(item).collect::<Result<_, Refusal>>()?;
        let batch = ProposeDisposal { items, basis: asked.basis };
        let series = convert::parse_optional_text("series_id", &asked.series_id)?;
        let command: Command = if asked.opens_series || series.is_some() { ProposeSeries { series, batch }.into() } else { batch.into() };
        Response { disposal: commit_step(&caller, command).await? }
    };
    approve_disposal(ApproveDisposalRequest) => {
        let command = ApproveDisposal { batch: parse_batch_id(&asked.disposal_id)? };
        Response { disposal: commit_step(&caller, command).await? }
    };
    withdraw_disposal(WithdrawDisposalRequest) => {
        let command = WithdrawDisposal { batch: parse_batch_id(&asked.disposal_id)?, reason: asked.reason };
        Response { disposal: commit_step(&caller, command).await? }
    };
    execute_disposal(ExecuteDisposalRequest) => {
        let command = ExecuteDisposal {
            batch: parse_batch_id(&asked.disposal_id)?,
            supervisors: parse_supervisors(&asked.supervisors)?,
            // The state machine fills these in from the rows when it applies the command.
            disks: Vec::new(),
            replicas: Vec::new(),
        };
        Response { disposal: commit_step(&caller, Box::new(command)).await? }
    };
    sign_disposal(SignDisposalRequest) => {
        let command = SignDisposal { batch: parse_batch_id(&asked.disposal_id)? };
        Response { disposal: commit_step(&caller, command).await? }
    };
    replace_person(ReplacePersonRequest) => {
        let command = ReplacePerson {
            matter: match asked.matter_id.parse() {
                Ok(removal) => strongroom_custody::disposal::removal::to_batch_id(removal),
                Err(_) => convert::parse_text("matter_id", &asked.matter_id)?,
            },
            person: convert::parse_text("person", &asked.person)?,
            successor: convert::parse_text("successor", &asked.successor)?,
            reason: asked.reason,
        };
        match caller.submit_command(command).await? {
            Answer::Signed(seq, replaced) => Response { record_seq: seq.0, replaced },
            other => return Err(unexpected_answer_error(&other)),
        }
    };
    close_lost(CloseLostRequest) => {
        let fate = MediumFate::from_wire(&asked.fate)?;
        let is_whole_node = matches!(asked.lost, Some(Lost::RemovedNodeId(_)));
        let command = CloseLost { keeper: parse_erasure_site(asked.lost)?, reason: asked.reason, fate, is_whole_node };
        // Asked first, because the command overwrites the signatures that it contradicts.
        let replaced = closing::describe_signatures_to_be_replaced(&*caller.rows_without_access_check().await?, &command)?;
        let record_seq = caller.commit_for_record_seq(command.clone()).await?;
        Response {
            record_seq,
            decided: Some(closing::has_second_signature(&*caller.rows_without_access_check().await?, &command)?),
            replaced_signatures: typed::messages_to_english(&replaced),
            replaced_signatures_typed: typed::messages_to_wire(&replaced),
        }
    };
    show_disposal(ShowDisposalRequest) => caller.read_authorized(Act::DisposalShow, parse_batch_id(&asked.disposal_id)?, show).await?;
    fetch_certificate(FetchCertificateRequest) => {
        caller.read_authorized(Act::DisposalShow, (parse_batch_id(&asked.disposal_id)?, asked), fetch_certificate).await?
    };
    list_disposals(ListDisposalsRequest) => caller.read_authorized(Act::DisposalList, asked, list).await?;
}

/// Commits one step, and returns the batch's state afterwards.
async fn commit_step(caller: &Caller, command: impl Into<Command>) -> Result<Option<Disposal>, Stop> {
    match caller.submit_command(command).await {
        Ok(Answer::Disposal(row)) => Ok(Some(batch_to_wire(&row))),
        Ok(other) => Err(unexpected_answer_error(&other)),
        Err(Stop::Refused(refusal)) if WHY_KEPT.contains(&refusal.reason) => Err(caller
            .read_authorized(Act::WhoAmI, refusal, |look, refusal| Ok(masking::masked_refusal(look, refusal)))
            .await?
            .into()),
        Err(stop) => Err(stop),
    }
}

fn parse_batch_id(text: &str) -> Result<BatchId, Refusal> {
    convert::parse_text("disposal_id", text)
}

pub(super) fn parse_supervisors(names: &[String]) -> Result<Vec<PrincipalId>, Refusal> {
    names.iter().map(|name| convert::parse_text("supervisors", name)).collect()
}

fn parse_erasure_site(lost: Option<Lost>) -> Result<ErasureSite, Refusal> {
    match lost {
        Some(Lost::DiskId(disk)) => convert::parse_fixed_bytes("disk_id", &disk).map(ErasureSite::Disk),
        Some(Lost::ReplicaNodeId(node) | Lost::RemovedNodeId(node)) => Ok(ErasureSite::Replica(NodeId(node))),
        None => Err(Refusal::invalid(msg!("disposal-disk-or-replica-required"))),
    }
}

fn plan_disposal(look: &ReadContext<'_>, asked: PlanDisposalRequest) -> Result<PlanDisposalResponse, Stop> {
    let rows = look.rows;
    let max = limits::DISPOSAL_ITEMS_MAX;
    let named = asked.item_ids.len();
    if named > max {
        return Err(Refusal::invalid(msg!("disposal-batch-over-limit", max, count = named)).into());
    }
    let now = disposal::require_trusted_now(rows)?;

    let (ids, next) = match &asked.due {
        Some(due) => {
            read_page_of_due_items(look, due, search::parse_page_request(asked.page_size, &asked.page_token)?, now)?
        }
        None => (parse_item_ids(&asked.item_ids)?, None),
    };
    let keepers = ReasonsToKeep::load(rows)?;
    let mut items = Vec::new();
    let mut going = Vec::new();
    let mut bytes = 0;
    for id in ids {
        let mut planned = PlannedItem { item_id: id.into(), verdict: Some(Verdict::default()), ..Default::default() };
        planned.rectify_by_unix_ms = inspection_rectification_deadline(look, id)?;
        if asked.due.is_none() {
            (planned.restrictions, planned.classes) = restriction_and_class_names(look, id)?;
        }
        match disposal::check_proposed_item_against_reasons(&keepers, &look.principal, id, now) {
            Ok(_) => going.push(id),
            Err(Stop::Refused(refusal)) => {
                planned.verdict = Some(refusal_to_masked_verdict(look, refusal));
                if asked.due.is_none()
                    && bytes < page::BYTES_MAX / 2
                    && item_rights::may_access_stored_or_gone_item(look, id)?
                    && let Some(row) = ITEMS.read(rows, &id)?
                {
                    let mut kept = keepers.for_item(id, &row)?;
                    kept.retain(|one| one.until.is_none_or(|until| now < until));
                    planned.reasons = recording::explain_reasons_to_keep_masked(look, (id, &row), kept)?
                        .into_iter()
                        .map(catalog::reason_to_wire)
                        .collect();
                }
            }
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        }
        bytes += planned.encoded_len();
        items.push(planned);
    }
    let staying =
        asked.due.is_none().then(|| recording::related_items_left_behind(look, &going, |_| Ok(false))).transpose()?;
    Ok(PlanDisposalResponse { items, next_page_token: search::encode_page_token(next), staying })
}

/// The list is ordered newest first, so the period's end is the first position and its start the last.
fn read_page_of_due_items(
    look: &ReadContext<'_>,
    asked: &DueItems,
    mut page: strongroom_custody::search::PageRequest,
    now: UnixMillis,
) -> Result<(Vec<ItemId>, Option<IndexPosition>), Stop> {
    if let Some(to) = asked.to_unix_ms {
        page.from = page.from.max(IndexPosition::first_at_instant(UnixMillis(to).plus_ms(-1)));
    }
    let (found, next) =
        due::list_expiring_items(look.rows, &search::resolve_searched_units(look, &asked.unit_id)?, now, page)?;
    let is_within = |position: &IndexPosition| asked.from_unix_ms.is_none_or(|from| position.timestamp().0 >= from);
    Ok((found.iter().filter(|one| is_within(&one.position)).map(|one| one.id).collect(), next.filter(is_within)))
}

fn show(look: &ReadContext<'_>, id: BatchId) -> Result<ShowDisposalResponse, Stop> {
    let rows = look.rows;
    let row = disposal::read_batch(rows, id)?;
    require_visible(&look.principal, &row.units)?;
    let items = disposal::batch_items(rows, id)?;
    let members = series::member_batches(rows, &row)?;
    let number = erasure::joint::batch_id_holding_site_rows(rows, id)?;
    let mut parts = closing::site_rows_to_certify(rows, id, number)?;
    // A batch that is attested with its series waits as long as the series does.
    let series = (number != id).then(|| disposal::read_batch(rows, number)).transpose()?;
    // A series also lists each disk or replica that is pending or lost in a batch with parts of its own.
    for member in &members {
        for (keeper, part) in closing::site_rows_to_certify(rows, member.id, member.id)? {
            let is_unerased = matches!(part.state, SiteErasureState::Pending | SiteErasureState::Lost { .. });
            if is_unerased && !parts.iter().any(|(known, _)| *known == keeper) {
                parts.push((keeper, part));
            }
        }
    }
    // While the clock is not trusted, nothing is executed, so no outcome is predicted.
    let now = disposal::require_trusted_now(rows).ok();
    let judged_at = if matches!(row.state, BatchState::Withdrawn(..)) { None } else { now };
    let keepers = ReasonsToKeep::load(rows)?;
    let told = batch_with_series_progress_to_wire(&row, if series.is_some() { series.as_slice() } else { &members });
    Ok(ShowDisposalResponse {
        staying: Some(related_items_not_disposed(look, &row, &members)?),
        parts_are_of_series: series.is_some(),
        disposal: Some(with_approval_lapse_reason(rows, &row, told)?),
        batches: members
            .iter()
            .map(|member| batch_with_series_progress_to_wire(member, std::slice::from_ref(&row)))
            .collect(),
        items: items
            .iter()
            .map(|(id, listed)| batch_item_to_wire(look, &keepers, &row, *id, listed, judged_at))
            .collect::<Result<_, _>>()?,
        parts: parts.iter().map(|(keeper, row)| site_erasure_to_wire(rows, *keeper, row)).collect::<Result<_, _>>()?,
    })
}

/// What stays beside a batch or a series. An item in another batch of the same series does not stay.
fn related_items_not_disposed(look: &ReadContext<'_>, row: &BatchRow, members: &[BatchRow]) -> Result<Staying, Stop> {
    let batches = if row.is_open() && !members.is_empty() { members } else { std::slice::from_ref(row) };
    let mut batches = batches.iter().filter(|batch| !matches!(batch.state, BatchState::Withdrawn(..)));
    let mut going = Vec::new();
    while going.len() < limits::DISPOSAL_ITEMS_MAX
        && let Some(batch) = batches.next()
    {
        let items = disposal::batch_items(look.rows, batch.id)?.into_iter();
        going.extend(items.filter(|(_, item)| !matches!(item.fate, ItemFate::Dropped(_))).map(|(id, _)| id));
    }
    let series = row.series.unwrap_or(row.id);
    let is_of_series = |item| {
        let Some(batch) = DISPOSAL_BY_ITEM.read(look.rows, &item)? else { return Ok(false) };
        Ok(DISPOSALS.read(look.rows, &newest_first_key(batch.0))?.is_some_and(|batch| batch.series == Some(series)))
    };
    let told = recording::related_items_left_behind(look, &going, is_of_series)?;
    Ok(Staying { cut: told.cut || batches.next().is_some(), ..told })
}

fn fetch_certificate(
    look: &ReadContext<'_>,
    (id, asked): (BatchId, FetchCertificateRequest),
) -> Result<FetchCertificateResponse, Stop> {
    let row = disposal::read_batch(look.rows, id)?;
    require_visible(&look.principal, &row.units)?;
    if row.list.is_some() {
        return Err(Refusal::invalid(msg!("series-has-no-certificate", series = id)).into());
    }
    let part = super::proof_part::certificate_part_at_token(look.rows, asked.part_bytes, &asked.part_token, |under| {
        build_certificate(look.rows, id, under)
    })?;
    Ok(FetchCertificateResponse {
        certificate: part.bytes,
        offset_bytes: part.offset_bytes,
        next_part_token: part.next_token,
    })
}

/// A batch or a removal is visible to callers whose rights reach one of its units, because each unit's head is notified
/// of it.
pub(super) fn require_visible(principal: &PrincipalRow, units: &[UnitId]) -> Result<(), Refusal> {
    let mut outside = Ok(());
    for unit in units {
        outside = require_within_unit(principal, unit);
        if outside.is_ok() {
            break;
        }
    }
    outside
}

fn list(look: &ReadContext<'_>, asked: ListDisposalsRequest) -> Result<ListDisposalsResponse, Stop> {
    let page = Page::from_request(asked.page_size, &asked.page_token);
    let (disposals, next_page_token) = page.fill_from_table(look.rows, &DISPOSALS, &(), |_, row| {
        let wanted = !asked.open_only || row.is_open() || row.state == BatchState::Executed;
        if !wanted || row.series.is_some() || require_visible(&look.principal, &row.units).is_err() {
            return Ok(None);
        }
        let members =
            if row.state == BatchState::Executed { series::member_batches(look.rows, &row)? } else { Vec::new() };
        with_approval_lapse_reason(look.rows, &row, batch_with_series_progress_to_wire(&row, &members)).map(Some)
    })?;
    Ok(ListDisposalsResponse { disposals, next_page_token })
}

/// Adds why the next step will be refused although the state looks fine, by the test that this step applies.
fn with_approval_lapse_reason(rows: &dyn Rows, row: &BatchRow, told: Disposal) -> Result<Disposal, Stop> {
    let stage = match row.state {
        BatchState::LegalApproved => Stage::Incomplete,
        BatchState::Approved => Stage::Complete,
        BatchState::Proposed | BatchState::Executed | BatchState::Closed | BatchState::Withdrawn(..) => {
            return Ok(told);
        }
    };
    let ended = validity::why_decision_ended(rows, stage, &row.approvals)?
        .map_or_else(Message::none, |ending| ending.message());
    Ok(Disposal { ended: ended.render_english(), ended_typed: typed::message_to_wire(&ended), ..told })
}

/// A series waits for as many disks and replicas as its slowest batch, and a batch for as many as its series.
fn batch_with_series_progress_to_wire(row: &BatchRow, members: &[BatchRow]) -> Disposal {
    let mut told = batch_to_wire(row);
    if let Some(all) = &mut told.execution {
        for one in members.iter().filter_map(|member| member.execution.as_ref()) {
            all.disks_pending = all.disks_pending.max(one.disks_pending);
            all.replicas_pending = all.replicas_pending.max(one.replicas_pending);
        }
    }
    told
}

fn batch_to_wire(row: &BatchRow) -> Disposal {
    let (withdrawn_by, withdrawn_reason) = match &row.state {
        BatchState::Withdrawn(by, why) => (text_or_empty(row.spared.is_none().then_some(by)), why.clone()),
        BatchState::Proposed
        | BatchState::LegalApproved
        | BatchState::Approved
        | BatchState::Executed
        | BatchState::Closed => {
            let stopped = row.list.as_ref().and_then(|list| list.stopped.as_ref());
            stopped.map(|(by, why)| (by.to_string(), why.clone())).unwrap_or_default()
        }
    };
    let count = |count: usize| u32::try_from(count).expect("at most SERIES_BATCHES_MAX");
    let proposal = DisposalStepRow { by: row.proposer.clone(), at: row.proposed_at, seq: row.seq };
    Disposal {
        disposal_id: row.id.to_string(),
        state: state_to_wire(&row.state).into(),
        proposal: Some(step_to_wire(&proposal)),
        basis: row.basis.clone(),
        not_before_unix_ms: row.not_before.0,
        units: to_strings(&row.units),
        item_count: row.items,
        approvals: row.approvals.iter().map(step_to_wire).collect(),
        execution: row.execution.as_deref().map(execution_to_wire),
        withdrawn_by,
        withdrawn_reason,
        series_id: text_or_empty(row.series),
        batch_count: count(row.list.as_ref().map_or(0, |list| list.batches.len())),
        batches_waiting: count(series::waiting_batch_count(row)),
        list_sha256: row.list.as_ref().and_then(|list| list.digest).map(Into::into).unwrap_or_default(),
        ended: String::new(),
        ended_typed: None,
    }
}

const fn state_to_wire(state: &BatchState) -> DisposalState {
    match state {
        BatchState::Proposed => DisposalState::Proposed,
        BatchState::LegalApproved => DisposalState::LegalApproved,
        BatchState::Approved => DisposalState::Approved,
        BatchState::Executed => DisposalState::Executed,
        BatchState::Closed => DisposalState::Closed,
        BatchState::Withdrawn(..) => DisposalState::Withdrawn,
    }
}

fn step_to_wire(row: &DisposalStepRow) -> Step {
    Step { principal: row.by.to_string(), at_unix_ms: row.at.0, record_seq: row.seq.0 }
}

fn execution_to_wire(row: &ExecutionRow) -> Execution {
    Execution {
        step: Some(step_to_wire(&row.step)),
        supervisors: to_strings(&row.supervisors),
        disposed_count: row.disposed,
        dropped_count: row.dropped,
        disks_pending: row.disks_pending,
        replicas_pending: row.replicas_pending,
        signatures: row.signatures.iter().map(step_to_wire).collect(),
    }
}

fn refusal_to_masked_verdict(look: &ReadContext<'_>, refusal: Refusal) -> Verdict {
    let refusal = masking::masked_refusal(look, refusal);
    Verdict {
        reason: refusal.reason.name().to_owned(),
        rule: refusal.rule_to_cite().to_owned(),
        message: refusal.message.render_english(),
        // Shortened so that a thousand verdicts fit into one answer, beside their English text.
        message_typed: typed::message_to_wire(&refusal.message.clone().shortened(100)),
        remedy: refusal.remedy.render_english(),
        remedy_typed: typed::message_to_wire(&refusal.remedy),
    }
}

fn batch_item_to_wire(
    look: &ReadContext<'_>,
    keepers: &ReasonsToKeep<'_, impl Rows + ?Sized>,
    batch: &BatchRow,
    id: ItemId,
    row: &BatchItemRow,
    judged_at: Option<UnixMillis>,
) -> Result<DisposalItem, Stop> {
    let (fate, dropped) = match &row.fate {
        ItemFate::Listed => (DisposalFate::Listed.name(), None),
        ItemFate::Disposed => (DisposalFate::Disposed.name(), None),
        ItemFate::Dropped(refusal) => {
            (DisposalFate::Dropped.name(), Some(refusal_to_masked_verdict(look, Refusal::clone(refusal))))
        }
    };
    let mut item = DisposalItem {
        item_id: id.into(),
        basis: row.basis.clone(),
        unit_id: row.unit.to_string(),
        fate: fate.to_owned(),
        dropped,
        ..DisposalItem::default()
    };
    (item.restrictions, item.classes) = restriction_and_class_names(look, id)?;
    item.rectify_by_unix_ms = inspection_rectification_deadline(look, id)?;
    if let (ItemFate::Listed, Some(now)) = (&row.fate, judged_at) {
        let mut verdict = read_sealed(look.rows, id).and_then(|item| keepers.refuse_if_kept(id, &item, now));
        // Like its restrictions, this is told only to those whose rights reach the item.
        if verdict.is_ok() && item_rights::may_access_stored_or_gone_item(look, id)? {
            verdict = disposal::refuse_change_since_proposal(look.rows, batch, id, row);
        }
        item.kept = match verdict {
            Ok(()) => None,
            Err(Stop::Refused(refusal)) => Some(refusal_to_masked_verdict(look, refusal)),
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        };
    }
    if let Some(timed) =
        trace::read_item_or_trace(look.rows, id)?.filter(|counted| counted.gone != Some(GoneItemTrace::Untimed))
    {
        item.recorded_start_unix_ms = Some(timed.item.description.recorded_start.0);
        item.recorded_end_unix_ms = Some(timed.item.description.recorded_end.0);
    }
    if let Some(Tombstone::Disposed(was)) = tombstone::read_tombstone(look.rows, id)? {
        (item.device_id, item.sha256) = (was.device.to_string(), was.original.sha256.into());
        item.floor_until_unix_ms = was.retention.floor_until.map(|until| until.0);
    }
    Ok(item)
}

/// The kinds of an item's restrictions, and its classes. Neither keeps it, so those who decide must be told of them.
fn restriction_and_class_names(look: &ReadContext<'_>, id: ItemId) -> Result<(Vec<String>, Vec<String>), Stop> {
    if !item_rights::may_access_stored_or_gone_item(look, id)? {
        return Ok(Default::default());
    }
    let said = keeping::protection_in_effect(look.rows, id)?;
    let kinds: BTreeSet<_> = said.restrictions.iter().map(|(_, row)| row.kind.name()).collect();
    Ok((to_strings(kinds), to_strings(recording::confidentiality_classes(&said).into_iter().map(Class::name))))
}

fn inspection_rectification_deadline(look: &ReadContext<'_>, id: ItemId) -> Result<Option<i64>, Stop> {
    let Some(by) = inspection::earliest_rectification_due(look.rows, id)? else { return Ok(None) };
    Ok(item_rights::may_access_stored_or_gone_item(look, id)?.then_some(by.0))
}

/// Empty for a replica.
pub(super) fn site_disk_id_to_wire(keeper: ErasureSite) -> Bytes {
    match keeper {
        ErasureSite::Disk(disk) => disk.into(),
        ErasureSite::Replica(_) => Bytes::new(),
    }
}

/// The fate that a part's closure states, as its certificate will. Empty for a part that is not closed.
pub(super) fn closed_medium_fate_name(rows: &dyn Rows, part: &SiteErasureRow) -> Result<String, Stop> {
    let SiteErasureState::Lost { seq } = part.state else { return Ok(String::new()) };
    let closure = super::record::read(rows, seq)?;
    Ok(closure.map(|(_, record)| closing::fate_from_record(&record)).unwrap_or_default().name().to_owned())
}

fn site_erasure_to_wire(rows: &dyn Rows, keeper: ErasureSite, row: &SiteErasureRow) -> Result<DisposalPart, Stop> {
    let (record_seq, shards, purged_to) = match row.state {
        SiteErasureState::Pending => (0, 0, 0),
        SiteErasureState::Erased { seq, shards, .. } => (seq.0, shards, 0),
        SiteErasureState::KeysGone { seq, purged_to } => (seq.0, 0, purged_to),
        SiteErasureState::Lost { seq } => (seq.0, 0, 0),
    };
    Ok(DisposalPart {
        disk_id: site_disk_id_to_wire(keeper),
        node_id: row.node.0,
        state: row.state.name().to_owned(),
        record_seq,
        shards,
        purged_to,
        fate: closed_medium_fate_name(rows, row)?,
        removed: removed::read_medium(rows, keeper)?.is_some(),
    })
}
