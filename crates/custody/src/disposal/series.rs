//! A series 销毁清册: many batches under one proposal, two approvals, one execution and two signatures.
//!
//! A series has a number and a row like a batch, and people take the steps of a batch on it. An approval or a signature is written
//! to all of its batches in the same entry. An execution or a withdrawal touches every item, so the cluster carries it out one
//! batch at a time, and judges each item then. Each batch has its own permit and its own certificate.

use strongroom_profile::act::Act;
use strongroom_types::{
    BatchId, DecisionText, NodeId, PrincipalId, Reason, Refusal, Rule, Sha256Digest, limits, msg,
    rows::{Rows, Table},
};

use crate::{
    base::{
        check::{check_reason, names},
        record::Fact,
        step::Stop,
    },
    disposal::{self, BatchRow, BatchState, DiskOfNode, ExecuteDisposal, ExecutionRow, ProposeDisposal},
    registers::{
        decision::Decision,
        freeze,
        validity::{self, Stage},
    },
};

/// Series with batches that the cluster has yet to execute or withdraw.
pub const BUSY_SERIES: Table<BatchId, BatchId> = Table::new(157, "disposal_series_busy");

#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SeriesRow {
    /// In the order of their proposals.
    #[n(0)]
    pub batches: Vec<BatchId>,
    /// Binds every item with its basis: [`DecisionText::series_digest`].
    #[n(1)]
    pub digest: Option<Sha256Digest>,
    /// How many of the batches the cluster has executed or withdrawn.
    #[n(2)]
    pub taken: u32,
    /// Who withdrew those that were not executed by then, and why.
    #[n(3)]
    pub stopped: Option<(PrincipalId, String)>,
}

/// Proposes a batch of a series.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ProposeSeries {
    /// None opens a series with the batch's basis. Later batches need no basis.
    #[n(0)]
    pub series: Option<BatchId>,
    #[n(1)]
    pub batch: ProposeDisposal,
}

/// Takes the next batch of a series that was executed or withdrawn. Proposed by the leader.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CarryOutSeries {
    #[n(0)]
    pub series: BatchId,
    /// Filled in by `strongroom_machine`, as for [`ExecuteDisposal`].
    #[n(1)]
    pub disks: Vec<DiskOfNode>,
    #[n(2)]
    pub replicas: Vec<NodeId>,
}

/// The batches of a series; none of a row that is a batch itself.
pub fn members(rows: &dyn Rows, row: &BatchRow) -> Result<Vec<BatchRow>, Stop> {
    row.list.iter().flat_map(|list| &list.batches).map(|id| disposal::read(rows, *id)).collect()
}

/// How many batches of an executed or withdrawn series the cluster has not taken yet.
#[must_use]
pub fn waiting(row: &BatchRow) -> usize {
    let list = row.list.as_ref().filter(|_| !row.is_open());
    list.map_or(0, |list| list.batches.len().saturating_sub(list.taken as usize))
}

/// The text that the approvers of a series sign; none for a batch.
#[must_use]
pub fn assent(row: &BatchRow) -> Option<DecisionText> {
    let list = row.list.as_ref()?;
    Some(DecisionText::approve_series(row.id, (list.batches.len(), row.items), &row.units, &row.basis, list.digest?))
}

/// Adds a batch to a series that nobody has approved yet. The time for objections starts again. Answers with the series.
pub(crate) fn propose(decision: &mut Decision<'_>, command: &ProposeSeries) -> Result<BatchRow, Stop> {
    let proposer = decision.authorize(Act::DisposalPropose)?;
    let mut row = match command.series {
        Some(id) => disposal::read(&*decision.rows, id)?,
        None => {
            check_reason(&command.batch.basis)?;
            let row =
                BatchRow { list: Some(Box::default()), ..disposal::empty(decision, &proposer, &command.batch.basis)? };
            disposal::record_proposal(decision, &row, Vec::new())?;
            row
        }
    };
    let is_same = row.proposer == proposer.id && ["", &row.basis].contains(&command.batch.basis.as_str());
    let takes_more = |list: &SeriesRow| {
        row.state == BatchState::Proposed && is_same && list.batches.len() < limits::SERIES_BATCHES_MAX
    };
    let Some(mut list) = row.list.clone().filter(|list| takes_more(list)) else {
        let remedy = msg!("hint-series-takes-batches", max = limits::SERIES_BATCHES_MAX);
        refuse!(WrongState, Rule::C4, msg!("series-takes-no-batch", series = row.id), remedy);
    };
    let batch = ProposeDisposal { items: command.batch.items.clone(), basis: row.basis.clone() };
    let batch = disposal::propose_in(decision, &proposer, &batch, Some(row.id))?;
    let items = disposal::items(&*decision.rows, batch.id)?;
    let lines = DecisionText::series_lines(batch.id, items.iter().map(|(item, listed)| (*item, listed.basis.as_str())));
    list.digest = Some(DecisionText::series_digest(list.digest, &lines));
    list.batches.push(batch.id);
    row.units.extend(batch.units);
    row.units.sort_unstable();
    row.units.dedup();
    (row.list, row.items, row.not_before) = (Some(list), row.items + batch.items, batch.not_before);
    disposal::write(decision.rows, &row);
    Ok(row)
}

/// Executes the next batch in the name of who executed the series, or withdraws it. Answers how many batches still wait.
pub(crate) fn carry_out(decision: &mut Decision<'_>, command: &CarryOutSeries) -> Result<u32, Stop> {
    decision.node()?;
    let mut row = disposal::read(&*decision.rows, command.series)?;
    let Some(mut list) = row.list.clone().filter(|_| waiting(&row) > 0) else { return Ok(0) };
    let mut batch = disposal::read(&*decision.rows, list.batches[list.taken as usize])?;
    match (&list.stopped, &mut row.execution) {
        // Somebody has withdrawn this batch alone.
        _ if !batch.is_open() => {}
        (Some((by, reason)), _) => {
            decision.on_behalf_of(by.clone());
            disposal::withdraw_now(decision, &mut batch, by.clone(), reason)?;
        }
        (None, Some(order)) => execute(decision, &mut batch, order, command)?,
        (None, None) => return Ok(0),
    }
    if let Some(sums) = &mut row.execution {
        let disposed = batch.execution.map_or(0, |execution| execution.disposed);
        (sums.disposed, sums.dropped) = (sums.disposed + disposed, sums.dropped + batch.items - disposed);
    }
    list.taken += 1;
    row.list = Some(list);
    disposal::write(decision.rows, &row);
    if waiting(&row) == 0 {
        BUSY_SERIES.remove(decision.rows, &row.id);
    }
    Ok(u32::try_from(waiting(&row)).expect("at most SERIES_BATCHES_MAX"))
}

/// A batch that cannot go is withdrawn with the name of the reason, so that it holds up no other.
fn execute(
    decision: &mut Decision<'_>,
    batch: &mut BatchRow,
    order: &mut ExecutionRow,
    command: &CarryOutSeries,
) -> Result<(), Stop> {
    let executor = order.step.by.clone();
    let spare = |decision: &mut Decision<'_>, batch: &mut BatchRow, reason: Reason| {
        batch.spared = Some(reason);
        disposal::withdraw_now(decision, batch, executor.clone(), reason.name())
    };
    let has_ended = validity::ending(&*decision.rows, Stage::Complete, &batch.approvals)?.is_some();
    if has_ended || batch.state != BatchState::Approved {
        return spare(decision, batch, Reason::ApprovalMissing);
    }
    freeze::refuse_frozen(&*decision.rows)?;
    let judged = disposal::judge(decision, batch, disposal::now(&*decision.rows)?)?;
    if let ([], [(.., refusal), ..]) = (&judged.going[..], &judged.dropped[..]) {
        return spare(decision, batch, refusal.reason);
    }
    let CarryOutSeries { disks, replicas, .. } = command.clone();
    let command = ExecuteDisposal { batch: batch.id, supervisors: order.supervisors.clone(), disks, replicas };
    decision.on_behalf_of(executor.clone());
    disposal::execute_now(decision, (batch, Some(order)), judged, executor, &command)
}

/// Records the execution of a series. The record commits to no list, so it lets no disk erase.
pub(super) fn order(
    decision: &mut Decision<'_>,
    row: &mut BatchRow,
    executor: PrincipalId,
    supervisors: &[PrincipalId],
) {
    row.state = BatchState::Executed;
    row.execution = Some(Box::new(ExecutionRow::new(decision.disposal_step(&executor), supervisors)));
    disposal::write(decision.rows, row);
    BUSY_SERIES.write(decision.rows, &row.id, &row.id);
    let mut facts = disposal::facts(row);
    facts.extend([(Fact::Supervisors, names(supervisors).into()), (Fact::Dropped, 0_u64.into())]);
    decision.record(Act::DisposalExecute, Rule::C4, Vec::new(), facts);
}

/// Whether a series is in the middle of its execution.
pub(super) fn can_stop(row: &BatchRow) -> bool {
    waiting(row) > 0 && row.list.as_ref().is_some_and(|list| list.stopped.is_none())
}

/// Stops a series whose executor says that the execution was not theirs. They need no right to withdraw for it.
pub(crate) fn disown(decision: &mut Decision<'_>, by: &PrincipalId, (id, reason): (BatchId, &str)) -> Result<(), Stop> {
    let mut row = disposal::read(&*decision.rows, id)?;
    if !can_stop(&row) {
        return Ok(());
    }
    stop(decision.rows, &mut row, by, reason);
    disposal::withdraw_now(decision, &mut row, by.clone(), reason)
}

/// Has the cluster withdraw the batches that it has not executed. A batch is left as it is.
pub(super) fn stop(rows: &mut dyn Rows, row: &mut BatchRow, by: &PrincipalId, reason: &str) {
    if let Some(list) = &mut row.list {
        list.stopped = Some((by.clone(), reason.to_owned()));
        BUSY_SERIES.write(rows, &row.id, &row.id);
    }
}

pub(super) fn members_in(rows: &dyn Rows, row: &BatchRow, state: &BatchState) -> Result<Vec<BatchRow>, Stop> {
    Ok(members(rows, row)?.into_iter().filter(|member| member.state == *state).collect())
}

/// A batch of a series can be withdrawn alone, and takes every other step with its series.
pub(super) fn refuse_member(row: &BatchRow) -> Result<(), Refusal> {
    let Some(series) = row.series else { return Ok(()) };
    refuse!(
        WrongState,
        Rule::C4,
        msg!("batch-is-of-series", batch = row.id, series),
        msg!("hint-decide-series", series)
    )
}
