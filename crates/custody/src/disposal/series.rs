//! A series 销毁清册: many batches under one proposal, two approvals, one execution and two signatures.
//!
//! A series has a number and a row like a batch, and people take the steps of a batch on it. An approval or a signature is written
//! to all of its batches in the same entry. An execution or a withdrawal touches every item, so the cluster carries it out one
//! batch at a time, and judges each item then. Each batch has its own permit and its own certificate.

use strongroom_profile::act::Act;
use strongroom_types::{
    BatchId, DecisionText, NodeId, PrincipalId, Reason, Refusal, Rule, limits, msg,
    rows::{Rows, Table},
};

use crate::{
    base::{
        check::{check_reason, join_names},
        record::Fact,
        step::Stop,
    },
    disposal::{
        self, BatchRow, BatchState, DiskOfNode, ExecuteDisposal, ExecutionRow, ProposeDisposal, batches, judgement,
    },
    registers::{
        decision::Decision,
        freeze,
        validity::{self, Stage},
    },
};

pub use crate::disposal::batches::waiting_batch_count;
pub use crate::disposal::row::SeriesRow;

/// Series with batches that the cluster has yet to execute or withdraw.
pub const BUSY_SERIES: Table<BatchId, BatchId> = Table::new(157, "disposal_series_busy");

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
pub fn member_batches(rows: &dyn Rows, row: &BatchRow) -> Result<Vec<BatchRow>, Stop> {
    row.list.iter().flat_map(|list| &list.batches).map(|id| batches::read_batch(rows, *id)).collect()
}

/// The text that the approvers of a series sign; none for a batch.
#[must_use]
pub fn approval_text(row: &BatchRow) -> Option<DecisionText> {
    let list = row.list.as_ref()?;
    Some(DecisionText::approve_series(row.id, (list.batches.len(), row.items), &row.units, &row.basis, list.digest?))
}

/// Adds a batch to a series that nobody has approved yet. The time for objections starts again. Answers with the series.
pub(crate) fn propose_batch_in_series(decision: &mut Decision<'_>, command: &ProposeSeries) -> Result<BatchRow, Stop> {
    let proposer = decision.authorize(Act::DisposalPropose)?;
    let mut row = match command.series {
        Some(id) => batches::read_batch(&*decision.rows, id)?,
        None => {
            check_reason(&command.batch.basis)?;
            let row = BatchRow {
                list: Some(Box::default()),
                ..disposal::new_proposal(decision, &proposer, &command.batch.basis)?
            };
            disposal::write_and_record_proposal(decision, &row, Vec::new())?;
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
    let batch = disposal::propose_batch(decision, &proposer, &batch, Some(row.id))?;
    let items = batches::batch_items(&*decision.rows, batch.id)?;
    let lines = DecisionText::render_series_batch_lines(
        batch.id,
        items.iter().map(|(item, listed)| (*item, listed.basis.as_str())),
    );
    list.digest = Some(DecisionText::extend_series_digest(list.digest, &lines));
    list.batches.push(batch.id);
    row.units.extend(batch.units);
    row.units.sort_unstable();
    row.units.dedup();
    row.list = Some(list);
    row.items += batch.items;
    row.not_before = batch.not_before;
    batches::write_batch(decision.rows, &row);
    Ok(row)
}

/// Executes the next batch in the name of who executed the series, or withdraws it. Answers how many batches still wait.
pub(crate) fn carry_out_next_batch(decision: &mut Decision<'_>, command: &CarryOutSeries) -> Result<u32, Stop> {
    decision.require_calling_node()?;
    let mut row = batches::read_batch(&*decision.rows, command.series)?;
    if waiting_batch_count(&row) == 0 {
        return Ok(0);
    }
    let mut list = row.list.clone().expect("only a series has batches that wait");
    let mut batch = batches::read_batch(&*decision.rows, list.batches[list.taken as usize])?;
    match (&list.stopped, &mut row.execution) {
        // Somebody has withdrawn this batch alone.
        _ if !batch.is_open() => {}
        (Some((by, reason)), _) => {
            decision.attribute_to(by.clone());
            disposal::withdraw_and_record(decision, &mut batch, by.clone(), reason)?;
        }
        (None, Some(order)) => execute_or_withdraw_batch(decision, &mut batch, order, command)?,
        (None, None) => return Ok(0),
    }
    if let Some(sums) = &mut row.execution {
        let disposed = batch.execution.map_or(0, |execution| execution.disposed);
        sums.disposed += disposed;
        sums.dropped += batch.items - disposed;
    }
    list.taken += 1;
    row.list = Some(list);
    batches::write_batch(decision.rows, &row);
    if waiting_batch_count(&row) == 0 {
        BUSY_SERIES.remove(decision.rows, &row.id);
    }
    Ok(u32::try_from(waiting_batch_count(&row)).expect("at most SERIES_BATCHES_MAX"))
}

/// A batch that cannot go is withdrawn with the name of the reason, so that it holds up no other.
fn execute_or_withdraw_batch(
    decision: &mut Decision<'_>,
    batch: &mut BatchRow,
    order: &mut ExecutionRow,
    command: &CarryOutSeries,
) -> Result<(), Stop> {
    let executor = order.step.by.clone();
    let spare = |decision: &mut Decision<'_>, batch: &mut BatchRow, reason: Reason| {
        batch.spared = Some(reason);
        disposal::withdraw_and_record(decision, batch, executor.clone(), reason.name())
    };
    // A series runs for days, and an approver may lose access meanwhile.
    let approval_has_ended =
        validity::why_decision_ended(&*decision.rows, Stage::Complete, &batch.approvals)?.is_some();
    if approval_has_ended || batch.state != BatchState::Approved {
        return spare(decision, batch, Reason::ApprovalMissing);
    }
    freeze::refuse_frozen(&*decision.rows)?;
    let judged = judgement::judge_items(decision, batch, disposal::require_trusted_now(&*decision.rows)?)?;
    if judged.going.is_empty()
        && let Some(first) = judged.dropped.first()
    {
        return spare(decision, batch, first.refusal.reason);
    }
    let CarryOutSeries { disks, replicas, .. } = command.clone();
    let command = ExecuteDisposal { batch: batch.id, supervisors: order.supervisors.clone(), disks, replicas };
    decision.attribute_to(executor.clone());
    disposal::dispose_of_batch(decision, batch, judged, executor, &command, Some(order))
}

/// Records the execution of a series. The record commits to no list, so it lets no disk erase.
pub(super) fn start_and_record_execution(
    decision: &mut Decision<'_>,
    row: &mut BatchRow,
    executor: PrincipalId,
    supervisors: &[PrincipalId],
) {
    row.state = BatchState::Executed;
    row.execution = Some(Box::new(ExecutionRow::new(decision.new_disposal_step(&executor), supervisors)));
    batches::write_batch(decision.rows, row);
    BUSY_SERIES.write(decision.rows, &row.id, &row.id);
    let mut facts = disposal::batch_facts(row);
    facts.extend([(Fact::Supervisors, join_names(supervisors).into()), (Fact::Dropped, 0_u64.into())]);
    decision.append_record(Act::DisposalExecute, Rule::C4, Vec::new(), facts);
}

/// Whether a series is in the middle of its execution.
pub(super) fn is_being_executed(row: &BatchRow) -> bool {
    waiting_batch_count(row) > 0 && row.list.as_ref().is_some_and(|list| list.stopped.is_none())
}

/// Stops a series whose executor says that the execution was not theirs. They need no right to withdraw for it.
pub(crate) fn stop_disowned_execution(
    decision: &mut Decision<'_>,
    by: &PrincipalId,
    (id, reason): (BatchId, &str),
) -> Result<(), Stop> {
    let mut row = batches::read_batch(&*decision.rows, id)?;
    if !is_being_executed(&row) {
        return Ok(());
    }
    mark_stopped(decision.rows, &mut row, by, reason);
    disposal::withdraw_and_record(decision, &mut row, by.clone(), reason)
}

/// Has the cluster withdraw the batches that it has not executed. A batch is left as it is.
pub(super) fn mark_stopped(rows: &mut dyn Rows, row: &mut BatchRow, by: &PrincipalId, reason: &str) {
    if let Some(list) = &mut row.list {
        list.stopped = Some((by.clone(), reason.to_owned()));
        BUSY_SERIES.write(rows, &row.id, &row.id);
    }
}

pub(super) fn member_batches_in_state(
    rows: &dyn Rows,
    row: &BatchRow,
    state: &BatchState,
) -> Result<Vec<BatchRow>, Stop> {
    Ok(member_batches(rows, row)?.into_iter().filter(|member| member.state == *state).collect())
}

/// A batch of a series can be withdrawn alone, and takes every other step with its series.
pub(super) fn refuse_batch_of_series(row: &BatchRow) -> Result<(), Refusal> {
    let Some(series) = row.series else { return Ok(()) };
    refuse!(
        WrongState,
        Rule::C4,
        msg!("batch-is-of-series", batch = row.id, series),
        msg!("hint-decide-series", series)
    )
}
