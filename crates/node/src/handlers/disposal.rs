//! Disposal. `custody::disposal` decides which items may be disposed of, and who takes which step.

use std::collections::BTreeSet;

use prost::Message as _;
use strongroom_custody::{
    base::{cluster::newest_first, step::DisposalStepRow},
    disposal::{
        self, BatchItemRow, BatchRow, BatchState, DISPOSAL_BY_ITEM, DISPOSALS, ExecutionRow, ItemFate, ProposedItem,
        erasure::{self, ErasureSite, SiteErasureRow, SiteErasureState, closing, removed},
        series,
    },
    item::{
        ITEMS, sealed,
        tombstone::{self, Tombstone},
        trace::{self, GoneItemTrace},
    },
    keeping::{self, Class},
    registers::access::{PrincipalRow, within_unit},
    retention::ReasonsToKeep,
    search::{card::IndexPosition, due},
};
use strongroom_engine::disposal::certificate;
use strongroom_proto::disposal::{close_lost_request::Lost, *};
use strongroom_types::{BatchId, MediumFate};

use super::{catalog, masking, page, prelude::*, recording, search};

/// The refusals that say why an item is kept.
const WHY_KEPT: [Reason; 4] =
    [Reason::HoldActive, Reason::RetentionActive, Reason::FloorUnspecified, Reason::Quarantined];

service! { disposal_service_server::DisposalService, caller, asked;
    plan_disposal(PlanDisposalRequest) => caller.look(Act::DisposalPlan, asked, plan).await?;
    propose_disposal(ProposeDisposalRequest) => {
        let item = |item: strongroom_proto::disposal::ProposedItem| {
            Ok(ProposedItem { item: convert::fixed("items", &item.item_id)?, basis: item.basis })
        };
        let items = asked.items.into_iter().map(item).collect::<Result<_, Refusal>>()?;
        let (batch, series) = (ProposeDisposal { items, basis: asked.basis }, convert::optional_parsed("series_id", &asked.series_id)?);
        let command: Command = if asked.opens_series || series.is_some() { ProposeSeries { series, batch }.into() } else { batch.into() };
        Response { disposal: decide(&caller, command).await? }
    };
    approve_disposal(ApproveDisposalRequest) => {
        let command = ApproveDisposal { batch: batch_id(&asked.disposal_id)? };
        Response { disposal: decide(&caller, command).await? }
    };
    withdraw_disposal(WithdrawDisposalRequest) => {
        let command = WithdrawDisposal { batch: batch_id(&asked.disposal_id)?, reason: asked.reason };
        Response { disposal: decide(&caller, command).await? }
    };
    execute_disposal(ExecuteDisposalRequest) => {
        let command = ExecuteDisposal {
            batch: batch_id(&asked.disposal_id)?,
            supervisors: supervisors(&asked.supervisors)?,
            // The state machine fills these in from the rows when it applies the command.
            disks: Vec::new(),
            replicas: Vec::new(),
        };
        Response { disposal: decide(&caller, Box::new(command)).await? }
    };
    sign_disposal(SignDisposalRequest) => {
        let command = SignDisposal { batch: batch_id(&asked.disposal_id)? };
        Response { disposal: decide(&caller, command).await? }
    };
    replace_person(ReplacePersonRequest) => {
        let command = ReplacePerson {
            matter: match asked.matter_id.parse() {
                Ok(removal) => strongroom_custody::disposal::removal::number(removal),
                Err(_) => convert::parsed("matter_id", &asked.matter_id)?,
            },
            person: convert::parsed("person", &asked.person)?,
            successor: convert::parsed("successor", &asked.successor)?,
            reason: asked.reason,
        };
        match caller.submit(command).await? {
            Answer::Signed(seq, replaced) => Response { record_seq: seq.0, replaced },
            other => return Err(unexpected(&other)),
        }
    };
    close_lost(CloseLostRequest) => {
        let (fate, is_whole_node) = (MediumFate::asked(&asked.fate)?, matches!(asked.lost, Some(Lost::RemovedNodeId(_))));
        let command = CloseLost { keeper: keeper(asked.lost)?, reason: asked.reason, fate, is_whole_node };
        let record_seq = caller.record(command.clone()).await?;
        Response { record_seq, decided: Some(closing::is_decided(&*caller.rows().await?, &command)?) }
    };
    show_disposal(ShowDisposalRequest) => caller.look(Act::DisposalShow, batch_id(&asked.disposal_id)?, show).await?;
    fetch_certificate(FetchCertificateRequest) => {
        caller.look(Act::DisposalShow, (batch_id(&asked.disposal_id)?, asked), certified).await?
    };
    list_disposals(ListDisposalsRequest) => caller.look(Act::DisposalList, asked, list).await?;
}

/// Commits one step, and returns the batch's state afterwards.
async fn decide(caller: &Caller, command: impl Into<Command>) -> Result<Option<Disposal>, Stop> {
    match caller.submit(command).await {
        Ok(Answer::Disposal(row)) => Ok(Some(message(&row))),
        Ok(other) => Err(unexpected(&other)),
        Err(Stop::Refused(refusal)) if WHY_KEPT.contains(&refusal.reason) => {
            Err(caller.look(Act::WhoAmI, refusal, |look, refusal| Ok(masking::refusal(look, refusal))).await?.into())
        }
        Err(stop) => Err(stop),
    }
}

fn batch_id(text: &str) -> Result<BatchId, Refusal> {
    convert::parsed("disposal_id", text)
}

pub(super) fn supervisors(names: &[String]) -> Result<Vec<PrincipalId>, Refusal> {
    names.iter().map(|name| convert::parsed("supervisors", name)).collect()
}

fn keeper(lost: Option<Lost>) -> Result<ErasureSite, Refusal> {
    match lost {
        Some(Lost::DiskId(disk)) => convert::fixed("disk_id", &disk).map(ErasureSite::Disk),
        Some(Lost::ReplicaNodeId(node) | Lost::RemovedNodeId(node)) => Ok(ErasureSite::Replica(NodeId(node))),
        None => Err(Refusal::invalid(msg!("disposal-disk-or-replica-required"))),
    }
}

fn plan(look: &ReadContext<'_>, asked: PlanDisposalRequest) -> Result<PlanDisposalResponse, Stop> {
    let (rows, max, named) = (look.rows, limits::DISPOSAL_ITEMS_MAX, asked.item_ids.len());
    if named > max {
        return Err(Refusal::invalid(msg!("disposal-batch-over-limit", max, count = named)).into());
    }
    let now = disposal::now(rows)?;

    let (ids, next) = match &asked.due {
        Some(due) => due_page(look, due, search::page_of(asked.page_size, &asked.page_token)?, now)?,
        None => (items(&asked.item_ids)?, None),
    };
    let keepers = ReasonsToKeep::load(rows)?;
    let (mut items, mut going, mut bytes) = (Vec::new(), Vec::new(), 0);
    for id in ids {
        let mut planned = PlannedItem { item_id: id.into(), verdict: Some(Verdict::default()), ..Default::default() };
        if asked.due.is_none() {
            (planned.restrictions, planned.classes) = protections(look, id)?;
        }
        match disposal::check_with(&keepers, &look.principal, id, now) {
            Ok(_) => going.push(id),
            Err(Stop::Refused(refusal)) => {
                planned.verdict = Some(verdict(look, refusal));
                if asked.due.is_none()
                    && bytes < page::BYTES_MAX / 2
                    && recording::reaches(look, id)?
                    && let Some(row) = ITEMS.read(rows, &id)?
                {
                    let mut kept = keepers.of(id, &row)?;
                    kept.retain(|one| one.until.is_none_or(|until| now < until));
                    planned.reasons =
                        recording::reasons(look, (id, &row), kept)?.into_iter().map(catalog::reason).collect();
                }
            }
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        }
        bytes += planned.encoded_len();
        items.push(planned);
    }
    let staying = asked.due.is_none().then(|| recording::staying(look, &going, |_| Ok(false))).transpose()?;
    Ok(PlanDisposalResponse { items, next_page_token: search::token(next), staying })
}

/// The list is ordered newest first, so the period's end is the first position and its start the last.
fn due_page(
    look: &ReadContext<'_>,
    asked: &DueItems,
    mut page: strongroom_custody::search::PageRequest,
    now: UnixMillis,
) -> Result<(Vec<ItemId>, Option<IndexPosition>), Stop> {
    if let Some(to) = asked.to_unix_ms {
        page.from = page.from.max(IndexPosition::first_of(UnixMillis(to).plus_ms(-1)));
    }
    let (found, next) = due::list(look.rows, &search::units(look, &asked.unit_id)?, now, page)?;
    let is_within = |position: &IndexPosition| asked.from_unix_ms.is_none_or(|from| position.instant().0 >= from);
    Ok((found.iter().filter(|one| is_within(&one.position)).map(|one| one.id).collect(), next.filter(is_within)))
}

fn show(look: &ReadContext<'_>, id: BatchId) -> Result<ShowDisposalResponse, Stop> {
    let rows = look.rows;
    let row = disposal::read(rows, id)?;
    visible(&look.principal, &row.units)?;
    let items = disposal::items(rows, id)?;
    let members = series::members(rows, &row)?;
    let number = erasure::joint::parts_number(rows, id)?;
    let mut parts = closing::parts_to_certify(rows, id, number)?;
    // A batch that is attested with its series waits as long as the series does.
    let series = (number != id).then(|| disposal::read(rows, number)).transpose()?;
    // A series also lists each disk or replica that is pending or lost in a batch with parts of its own.
    for member in &members {
        for (keeper, part) in closing::parts_to_certify(rows, member.id, member.id)? {
            let is_unerased = matches!(part.state, SiteErasureState::Pending | SiteErasureState::Lost { .. });
            if is_unerased && !parts.iter().any(|(known, _)| *known == keeper) {
                parts.push((keeper, part));
            }
        }
    }
    // While the clock is not trusted, nothing is executed, so no outcome is predicted.
    let judged_at = disposal::now(rows).ok().filter(|_| !matches!(row.state, BatchState::Withdrawn(..)));
    let keepers = ReasonsToKeep::load(rows)?;
    Ok(ShowDisposalResponse {
        staying: Some(staying(look, &row, &members)?),
        parts_are_of_series: series.is_some(),
        disposal: Some(with_members(&row, if series.is_some() { series.as_slice() } else { &members })),
        batches: members.iter().map(|member| with_members(member, std::slice::from_ref(&row))).collect(),
        items: items
            .iter()
            .map(|(id, row)| item_message(look, &keepers, *id, row, judged_at))
            .collect::<Result<_, _>>()?,
        parts: parts.iter().map(|(keeper, row)| part_message(rows, *keeper, row)).collect::<Result<_, _>>()?,
    })
}

/// What stays beside a batch or a series. An item in another batch of the same series does not stay.
fn staying(look: &ReadContext<'_>, row: &BatchRow, members: &[BatchRow]) -> Result<Staying, Stop> {
    let batches = if row.is_open() && !members.is_empty() { members } else { std::slice::from_ref(row) };
    let mut batches = batches.iter().filter(|batch| !matches!(batch.state, BatchState::Withdrawn(..)));
    let mut going = Vec::new();
    while going.len() < limits::DISPOSAL_ITEMS_MAX
        && let Some(batch) = batches.next()
    {
        let items = disposal::items(look.rows, batch.id)?.into_iter();
        going.extend(items.filter(|(_, item)| !matches!(item.fate, ItemFate::Dropped(_))).map(|(id, _)| id));
    }
    let series = row.series.unwrap_or(row.id);
    let is_of_series = |item| {
        let Some(batch) = DISPOSAL_BY_ITEM.read(look.rows, &item)? else { return Ok(false) };
        Ok(DISPOSALS.read(look.rows, &newest_first(batch.0))?.is_some_and(|batch| batch.series == Some(series)))
    };
    let told = recording::staying(look, &going, is_of_series)?;
    Ok(Staying { cut: told.cut || batches.next().is_some(), ..told })
}

fn certified(
    look: &ReadContext<'_>,
    (id, asked): (BatchId, FetchCertificateRequest),
) -> Result<FetchCertificateResponse, Stop> {
    let row = disposal::read(look.rows, id)?;
    visible(&look.principal, &row.units)?;
    if row.list.is_some() {
        return Err(Refusal::invalid(msg!("series-has-no-certificate", series = id)).into());
    }
    let part = super::proof_part::cut(look.rows, asked.part_bytes, &asked.part_token, |under| {
        certificate(look.rows, id, under)
    })?;
    Ok(FetchCertificateResponse {
        certificate: part.bytes,
        offset_bytes: part.offset_bytes,
        next_part_token: part.next_token,
    })
}

/// A batch or a removal is visible to callers whose rights reach one of its units, because each unit's head is notified
/// of it.
pub(super) fn visible(principal: &PrincipalRow, units: &[UnitId]) -> Result<(), Refusal> {
    let mut outside = Ok(());
    for unit in units {
        outside = within_unit(principal, unit);
        if outside.is_ok() {
            break;
        }
    }
    outside
}

fn list(look: &ReadContext<'_>, asked: ListDisposalsRequest) -> Result<ListDisposalsResponse, Stop> {
    let page = Page::of(asked.page_size, &asked.page_token);
    let (disposals, next_page_token) = page.fill(look.rows, &DISPOSALS, &(), |_, row| {
        let wanted = !asked.open_only || row.is_open() || row.state == BatchState::Executed;
        if !wanted || row.series.is_some() || visible(&look.principal, &row.units).is_err() {
            return Ok(None);
        }
        let members = if row.state == BatchState::Executed { series::members(look.rows, &row)? } else { Vec::new() };
        Ok(Some(with_members(&row, &members)))
    })?;
    Ok(ListDisposalsResponse { disposals, next_page_token })
}

/// A series waits for as many disks and replicas as its slowest batch, and a batch for as many as its series.
fn with_members(row: &BatchRow, members: &[BatchRow]) -> Disposal {
    let mut told = message(row);
    if let Some(all) = &mut told.execution {
        for one in members.iter().filter_map(|member| member.execution.as_ref()) {
            all.disks_pending = all.disks_pending.max(one.disks_pending);
            all.replicas_pending = all.replicas_pending.max(one.replicas_pending);
        }
    }
    told
}

fn message(row: &BatchRow) -> Disposal {
    let (withdrawn_by, withdrawn_reason) = match &row.state {
        BatchState::Withdrawn(by, why) => (text(row.spared.is_none().then_some(by)), why.clone()),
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
        state: state(&row.state).into(),
        proposal: Some(step(&proposal)),
        basis: row.basis.clone(),
        not_before_unix_ms: row.not_before.0,
        units: texts(&row.units),
        item_count: row.items,
        approvals: row.approvals.iter().map(step).collect(),
        execution: row.execution.as_deref().map(execution),
        withdrawn_by,
        withdrawn_reason,
        series_id: text(row.series),
        batch_count: count(row.list.as_ref().map_or(0, |list| list.batches.len())),
        batches_waiting: count(series::waiting(row)),
        list_sha256: row.list.as_ref().and_then(|list| list.digest).map(Into::into).unwrap_or_default(),
    }
}

const fn state(state: &BatchState) -> DisposalState {
    match state {
        BatchState::Proposed => DisposalState::Proposed,
        BatchState::LegalApproved => DisposalState::LegalApproved,
        BatchState::Approved => DisposalState::Approved,
        BatchState::Executed => DisposalState::Executed,
        BatchState::Closed => DisposalState::Closed,
        BatchState::Withdrawn(..) => DisposalState::Withdrawn,
    }
}

fn step(row: &DisposalStepRow) -> Step {
    Step { principal: row.by.to_string(), at_unix_ms: row.at.0, record_seq: row.seq.0 }
}

fn execution(row: &ExecutionRow) -> Execution {
    Execution {
        step: Some(step(&row.step)),
        supervisors: texts(&row.supervisors),
        disposed_count: row.disposed,
        dropped_count: row.dropped,
        disks_pending: row.disks_pending,
        replicas_pending: row.replicas_pending,
        signatures: row.signatures.iter().map(step).collect(),
    }
}

fn verdict(look: &ReadContext<'_>, refusal: Refusal) -> Verdict {
    let refusal = masking::refusal(look, refusal);
    Verdict {
        reason: refusal.reason.name().to_owned(),
        rule: refusal.fitting_rule().to_owned(),
        message: refusal.message.english(),
        // Shortened so that a thousand verdicts fit into one answer, beside their English text.
        message_typed: typed::one(&refusal.message.clone().shortened(100)),
        remedy: refusal.remedy.english(),
        remedy_typed: typed::one(&refusal.remedy),
    }
}

fn item_message(
    look: &ReadContext<'_>,
    keepers: &ReasonsToKeep<'_, impl Rows + ?Sized>,
    id: ItemId,
    row: &BatchItemRow,
    judged_at: Option<UnixMillis>,
) -> Result<DisposalItem, Stop> {
    let (fate, dropped) = match &row.fate {
        ItemFate::Listed => ("listed", None),
        ItemFate::Disposed => ("disposed", None),
        ItemFate::Dropped(refusal) => ("dropped", Some(verdict(look, Refusal::clone(refusal)))),
    };
    let mut item = DisposalItem {
        item_id: id.into(),
        basis: row.basis.clone(),
        unit_id: row.unit.to_string(),
        fate: fate.to_owned(),
        dropped,
        ..DisposalItem::default()
    };
    (item.restrictions, item.classes) = protections(look, id)?;
    if let (ItemFate::Listed, Some(now)) = (&row.fate, judged_at) {
        item.kept = match sealed(look.rows, id).and_then(|item| keepers.refuse(id, &item, now)) {
            Ok(()) => None,
            Err(Stop::Refused(refusal)) => Some(verdict(look, refusal)),
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        };
    }
    if let Some(timed) = trace::read(look.rows, id)?.filter(|counted| counted.gone != Some(GoneItemTrace::Untimed)) {
        item.recorded_start_unix_ms = Some(timed.item.description.recorded_start.0);
        item.recorded_end_unix_ms = Some(timed.item.description.recorded_end.0);
    }
    if let Some(Tombstone::Disposed(was)) = tombstone::tombstone(look.rows, id)? {
        (item.device_id, item.sha256) = (was.device.to_string(), was.original.sha256.into());
        item.floor_until_unix_ms = was.retention.floor_until.map(|until| until.0);
    }
    Ok(item)
}

/// The kinds of an item's restrictions, and its classes. Neither keeps it, so those who decide must be told of them.
fn protections(look: &ReadContext<'_>, id: ItemId) -> Result<(Vec<String>, Vec<String>), Stop> {
    if !recording::reaches(look, id)? {
        return Ok(Default::default());
    }
    let said = keeping::in_effect(look.rows, id)?;
    let kinds: BTreeSet<_> = said.restrictions.iter().map(|(_, row)| row.kind.name()).collect();
    Ok((texts(kinds), texts(recording::classes(&said).into_iter().map(Class::name))))
}

/// Empty for a replica.
pub(super) fn disk_id(keeper: ErasureSite) -> Bytes {
    match keeper {
        ErasureSite::Disk(disk) => disk.into(),
        ErasureSite::Replica(_) => Bytes::new(),
    }
}

/// The fate that a part's closure states, as its certificate will. Empty for a part that is not closed.
pub(super) fn fate(rows: &dyn Rows, part: &SiteErasureRow) -> Result<String, Stop> {
    let SiteErasureState::Lost { seq } = part.state else { return Ok(String::new()) };
    let closure = super::record::read(rows, seq)?;
    Ok(closure.map(|(_, record)| closing::fate_in(&record)).unwrap_or_default().name().to_owned())
}

fn part_message(rows: &dyn Rows, keeper: ErasureSite, row: &SiteErasureRow) -> Result<DisposalPart, Stop> {
    let (record_seq, shards, purged_to) = match row.state {
        SiteErasureState::Pending => (0, 0, 0),
        SiteErasureState::Erased { seq, shards, .. } => (seq.0, shards, 0),
        SiteErasureState::KeysGone { seq, purged_to } => (seq.0, 0, purged_to),
        SiteErasureState::Lost { seq } => (seq.0, 0, 0),
    };
    Ok(DisposalPart {
        disk_id: disk_id(keeper),
        node_id: row.node.0,
        state: row.state.name().to_owned(),
        record_seq,
        shards,
        purged_to,
        fate: fate(rows, row)?,
        removed: removed::read(rows, keeper)?.is_some(),
    })
}
