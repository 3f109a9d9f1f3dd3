//! Disposal 销毁 (rule C4). A batch is proposed, waits, is approved by two offices, executed,
//! and closed by two supervisors 监销人 when the items' disks have erased and every replica has lost the keys.
//!
//! ```text
//!  Proposed ──7 days of T──▶ legal ──▶ LegalApproved ──▶ head ──▶ Approved ──▶ execute ──▶ Executed ──▶ Closed
//!     └────────────────────────────────┴── withdraw ─────────┴──────▶ Withdrawn
//! ```
//!
//! [`ReasonsToKeep::refuse_if_kept`] decides which items may go: at the proposal, and again for each item at the execution
//! (`judgement`). The execution is the point of no return. In one entry it replaces the items and their keys by
//! tombstones (`burial`). Its record commits to the list of what goes: it is the permit that each disk verifies for
//! itself ([`erasure`]). More items than a batch holds make a [`series`], which takes the same steps.

pub(crate) mod batches;
mod burial;
pub mod erasure;
mod judgement;
pub(crate) mod numbers;
pub mod removal;
pub(crate) mod removals;
pub mod replacement;
mod row;
pub mod series;
pub mod staying;
mod supervisors;

use std::collections::BTreeSet;

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::{
    BatchId, EraseList, EraseTarget, ItemId, Message, PrincipalId, Reason, Refusal, Role, Rule, UnitId, UnixMillis,
    limits, msg,
    rows::{RowError, Rows, encode},
};

use crate::{
    base::{
        check::{self, check_reason, join_names},
        clock,
        record::{self, Fact, Facts},
        step::{DisposalStepRow, Stop},
    },
    field::strays,
    holders,
    item::{ItemRow, bytes, read_sealed, tombstone::Tombstone},
    keeping,
    registers::{
        access::{PrincipalRow, require_different_person, require_within_unit, role_refusal},
        backups,
        decision::Decision,
        freeze,
        validity::{self, Stage},
    },
    retention::ReasonsToKeep,
};

use judgement::{DroppedItem, GoingItem, Judged};
use supervisors::SUPERVISORS_COUNT;

pub use batches::{DISPOSAL_BY_ITEM, DISPOSAL_ITEMS, DISPOSALS, batch_items, read_batch};
pub use judgement::refuse_change_since_proposal;
pub use row::{
    ApproveDisposal, BatchItemRow, BatchRow, BatchState, DiskOfNode, ExecuteDisposal, ExecutionRow, ItemFate,
    ProposeDisposal, ProposedItem, SignDisposal, WithdrawDisposal,
};

/// Refuses if the item must be kept at `now`, and names the rule, the record and the date. For many items, load
/// [`ReasonsToKeep`] once.
pub fn refuse_if_item_kept(
    rows: &(impl Rows + ?Sized),
    id: ItemId,
    item: &ItemRow,
    now: UnixMillis,
) -> Result<(), Stop> {
    ReasonsToKeep::load(rows)?.refuse_if_kept(id, item, now)
}

/// The time by which expiry is judged (rule C2), where the clock can be trusted.
/// Refuses with `CLOCK_UNTRUSTED`; or `OVERLOADED` while the catalogue catches up with new rules or a camera's number.
pub fn require_trusted_now(rows: &(impl Rows + ?Sized)) -> Result<UnixMillis, Stop> {
    let clock = clock::read(rows)?;
    clock::require_trusted(&clock)?;
    bytes::refuse_during_backfill(rows)?;
    strays::refuse_while_refiling(rows)?;
    // Take the earlier clock, so that one clock that runs ahead expires nothing.
    Ok(clock.t.min(clock.wall))
}

/// Every check that a proposal makes of one item.
pub fn check_proposed_item(
    rows: &(impl Rows + ?Sized),
    principal: &PrincipalRow,
    id: ItemId,
    now: UnixMillis,
) -> Result<ItemRow, Stop> {
    check_proposed_item_against_reasons(&ReasonsToKeep::load(rows)?, principal, id, now)
}

/// Like [`check_proposed_item`], with [`ReasonsToKeep`] that were loaded once for many items.
pub fn check_proposed_item_against_reasons(
    keepers: &ReasonsToKeep<'_, impl Rows + ?Sized>,
    principal: &PrincipalRow,
    id: ItemId,
    now: UnixMillis,
) -> Result<ItemRow, Stop> {
    let rows = keepers.rows();
    let item = read_sealed(rows, id)?;
    require_within_unit(principal, &item.description.unit)?;
    batches::refuse_if_in_open_batch(rows, id)?;
    keepers.refuse_if_kept(id, &item, now)?;
    Ok(item)
}

/// Proposes a batch. One item that must be kept refuses the whole proposal.
pub(crate) fn propose(decision: &mut Decision<'_>, command: &ProposeDisposal) -> Result<BatchRow, Stop> {
    let proposer = decision.authorize(Act::DisposalPropose)?;
    propose_batch(decision, &proposer, command, None)
}

fn propose_batch(
    decision: &mut Decision<'_>,
    proposer: &PrincipalRow,
    command: &ProposeDisposal,
    series: Option<BatchId>,
) -> Result<BatchRow, Stop> {
    check_proposal_fields(command)?;
    let now = require_trusted_now(&*decision.rows)?;
    let mut row = BatchRow { series, ..new_proposal(decision, proposer, &command.basis)? };
    let keepers = ReasonsToKeep::load(&*decision.rows)?;
    let checked = command
        .items
        .iter()
        .map(|proposed| check_proposed_item_against_reasons(&keepers, proposer, proposed.item, now));
    let checked = checked.collect::<Result<Vec<_>, _>>()?;

    let mut units = BTreeSet::new();
    for (proposed, item) in command.items.iter().zip(checked) {
        let basis = if proposed.basis.trim().is_empty() { &command.basis } else { &proposed.basis };
        let unit = item.description.unit;
        units.insert(unit.clone());
        let known = keeping::protection::current_restriction_seqs(&*decision.rows, &[proposed.item])?;
        let listed = BatchItemRow { basis: basis.clone(), unit, fate: ItemFate::Listed, known: Some(known) };
        DISPOSAL_ITEMS.write(decision.rows, &(row.id, proposed.item), &listed);
        DISPOSAL_BY_ITEM.write(decision.rows, &proposed.item, &row.id);
    }
    row.units = units.into_iter().collect();
    row.items = u32::try_from(command.items.len()).expect("at most DISPOSAL_ITEMS_MAX");
    write_and_record_proposal(decision, &row, command.items.iter().map(|proposed| proposed.item).collect())?;
    Ok(row)
}

/// A proposal under the next number, without items yet.
fn new_proposal(decision: &Decision<'_>, proposer: &PrincipalRow, basis: &str) -> Result<BatchRow, Stop> {
    Ok(BatchRow {
        id: BatchId(numbers::next_batch_or_removal_number(&*decision.rows)?),
        proposer: proposer.id.clone(),
        basis: basis.to_owned(),
        proposed_at: decision.wall,
        not_before: require_trusted_now(&*decision.rows)?.plus_ms(limits::DISPOSAL_COOLING_MS),
        units: Vec::new(),
        items: 0,
        state: BatchState::Proposed,
        approvals: Vec::new(),
        seq: decision.next_seq(),
        execution: None,
        series: None,
        list: None,
        spared: None,
    })
}

fn write_and_record_proposal(decision: &mut Decision<'_>, row: &BatchRow, items: Vec<ItemId>) -> Result<(), Stop> {
    batches::write_batch(decision.rows, row);
    let mut facts = batch_facts(row);
    facts.insert(Fact::ReasonGiven, row.basis.as_str().into());
    facts.insert(Fact::BasisList, digest_of_stored_item_bases(&*decision.rows, row.id)?.into());
    facts.insert(Fact::NotBefore, row.not_before.into());
    // This record is the notice to the heads of these units, and their lists show the batch from here on.
    facts.insert(Fact::Unit, row.units.iter().map(UnitId::as_str).collect::<Vec<_>>().join(" ").into());
    decision.append_record(Act::DisposalPropose, Rule::C4, items, facts);
    Ok(())
}

/// Approves a batch: first the legal office, then the head, after the time for objections.
pub(crate) fn approve(decision: &mut Decision<'_>, command: &ApproveDisposal) -> Result<BatchRow, Stop> {
    let approver = decision.authorize(Act::DisposalApprove)?;
    let mut row = read_batch(&*decision.rows, command.batch)?;
    let items = note_batch_items_for_record(decision, &row)?;
    series::refuse_batch_of_series(&row)?;
    let (role, next) = match &row.state {
        BatchState::Proposed => (Role::Legal, BatchState::LegalApproved),
        BatchState::LegalApproved => (Role::Head, BatchState::Approved),
        BatchState::Approved | BatchState::Executed | BatchState::Closed | BatchState::Withdrawn(..) => {
            return Err(wrong_state_refusal(&row, msg!("hint-batch-must-be-proposed")).into());
        }
    };
    if !approver.roles.contains(&role) {
        let what = msg!("to-approve-batch-now", batch = row.id, role = Message::term(role.name()));
        return Err(role_refusal(&approver, what, &[role], Rule::C4).into());
    }
    check_units_and_distinct_person(&approver, &row)?;
    validity::refuse_ended_decision(&*decision.rows, Stage::Incomplete, &row.approvals)?;
    freeze::refuse_frozen(&*decision.rows)?;
    let now = require_trusted_now(&*decision.rows)?;
    if now < row.not_before {
        refuse!(
            CoolingOff,
            Rule::C4,
            msg!("batch-objection-period-open", batch = row.id, deadline = row.not_before, now),
            msg!("hint-objection-period-fixed")
        );
    }
    let members = series::member_batches_in_state(&*decision.rows, &row, &row.state)?;
    let mut approve = |row: &mut BatchRow, items| {
        row.approvals.push(decision.new_disposal_step(&approver.id));
        row.state = next.clone();
        batches::write_batch(decision.rows, row);
        let facts = facts!(..batch_facts(row), Role = role.name());
        decision.append_record(Act::DisposalApprove, Rule::C4, items, facts);
    };
    approve(&mut row, items);
    for mut member in members {
        approve(&mut member, Vec::new());
    }
    Ok(row)
}

/// Withdraws a batch, at any time before its execution. A series loses the batches that are not executed yet.
pub(crate) fn withdraw(decision: &mut Decision<'_>, command: &WithdrawDisposal) -> Result<BatchRow, Stop> {
    let by = decision.authorize(Act::DisposalWithdraw)?;
    check_reason(&command.reason)?;
    let mut row = read_batch(&*decision.rows, command.batch)?;
    note_batch_items_for_record(decision, &row)?;
    if !row.is_open() && !series::is_being_executed(&row) {
        return Err(wrong_state_refusal(&row, msg!("hint-execution-irreversible")).into());
    }
    require_within_units(&by, &row)?;
    series::mark_stopped(decision.rows, &mut row, &by.id, &command.reason);
    withdraw_and_record(decision, &mut row, by.id, &command.reason)?;
    Ok(row)
}

fn withdraw_and_record(
    decision: &mut Decision<'_>,
    row: &mut BatchRow,
    by: PrincipalId,
    reason: &str,
) -> Result<(), Stop> {
    let items = note_batch_items_for_record(decision, row)?;
    if row.is_open() {
        row.state = BatchState::Withdrawn(by, reason.to_owned());
    }
    items.iter().for_each(|item| DISPOSAL_BY_ITEM.remove(decision.rows, item));
    batches::write_batch(decision.rows, row);
    let facts = facts!(..batch_facts(row), ReasonGiven = reason);
    decision.append_record(Act::DisposalWithdraw, Rule::C4, items, facts);
    Ok(())
}

/// Executes an approved batch. Each item is judged again, because a hold or another reason to keep it may have come
/// since the proposal. Such an item drops out, and the rest are disposed of.
pub(crate) fn execute(decision: &mut Decision<'_>, command: &ExecuteDisposal) -> Result<BatchRow, Stop> {
    let executor = decision.authorize(Act::DisposalExecute)?;
    let mut row = read_batch(&*decision.rows, command.batch)?;
    note_batch_items_for_record(decision, &row)?;
    series::refuse_batch_of_series(&row)?;
    // A restore may have lost a hold, so nothing is erased until people have resumed the cluster.
    freeze::refuse_frozen(&*decision.rows)?;
    if row.state != BatchState::Approved {
        return Err(wrong_state_refusal(&row, msg!("hint-batch-must-be-approved")).into());
    }
    check_units_and_distinct_person(&executor, &row)?;
    validity::refuse_ended_decision(&*decision.rows, Stage::Complete, &row.approvals)?;
    supervisors::check_supervisors(decision, (&row.units, &row.proposer), &executor, &command.supervisors)?;
    let now = require_trusted_now(&*decision.rows)?;

    let is_series = row.list.is_some();
    if is_series {
        series::start_and_record_execution(decision, &mut row, executor.id, &command.supervisors);
    } else {
        let judged = judgement::judge_items(decision, &row, now)?;
        dispose_of_batch(decision, &mut row, judged, executor.id, command, None)?;
    }
    Ok(row)
}

/// The point of no return of one batch. `series` is the execution of its series, which the caller writes.
fn dispose_of_batch(
    decision: &mut Decision<'_>,
    row: &mut BatchRow,
    judged: Judged,
    executor: PrincipalId,
    command: &ExecuteDisposal,
    series: Option<&mut ExecutionRow>,
) -> Result<(), Stop> {
    let gone: Vec<_> = judged.going.iter().map(|going| going.id).collect();
    let Ok(list) = EraseList::new(gone.iter().copied().map(EraseTarget::Item)) else {
        return Err(nothing_disposable_refusal(row, judged.dropped.first()).into());
    };

    // The tombstones and the erase order refer to the execution's record by this number, so that record must be the
    // next one. The records of dropped items therefore come last.
    let seq = decision.next_seq();
    let step = DisposalStepRow { by: executor, at: decision.wall, seq };
    tombstone_or_drop_items(decision, row.id, &judged, &step)?;

    let mut execution = ExecutionRow {
        disposed: u32::try_from(judged.going.len()).expect("at most DISPOSAL_ITEMS_MAX"),
        dropped: u32::try_from(judged.dropped.len()).expect("at most DISPOSAL_ITEMS_MAX"),
        ..ExecutionRow::new(step, &command.supervisors)
    };
    let awaited = erasure::Awaited { disks: &command.disks, replicas: &command.replicas };
    awaited.register_pending_confirmations(decision, row.id, &mut execution, row.series.zip(series))?;
    row.state = BatchState::Executed;
    row.execution = Some(Box::new(execution.clone()));
    batches::write_batch(decision.rows, row);

    let mut facts = batch_facts(row);
    facts.extend(erasure::erase_list_commitment_facts(decision, Fact::EraseRoot, &list)?);
    facts.insert(Fact::Dropped, (judged.dropped.len() as u64).into());
    facts.insert(Fact::Supervisors, join_names(&command.supervisors).into());
    facts.extend(backups::key_holding_folders_fact(decision)?);
    // This only orders the erasure. Disks erase after the entry is committed, so a crash cannot leave a listed item
    // without its shards.
    erasure::write_erase_order(decision.rows, seq, Some(row.id), list)?;
    // Both write the fact `form`. The first replaces it and the second appends, so they cannot change places.
    facts.extend(staying::staying_items_facts(decision, &gone)?);
    awaited.add_scope_facts(&execution, &mut facts);
    decision.append_record(Act::DisposalExecute, Rule::C4, gone, facts);

    for DroppedItem { id, refusal, .. } in judged.dropped {
        decision.record_left_out_item(Act::DisposalExecute, &refusal, id, facts!(Batch = row.id));
    }
    Ok(())
}

/// Buries the items that go, frees the others for a later batch, and writes each one's fate on the batch's list.
fn tombstone_or_drop_items(
    decision: &mut Decision<'_>,
    batch: BatchId,
    judged: &Judged,
    step: &DisposalStepRow,
) -> Result<(), Stop> {
    for GoingItem { id, item, listed } in &judged.going {
        burial::replace_item_by_tombstone(decision, *id, item, &Tombstone::for_disposed_item(item, batch, step))?;
        let fate = ItemFate::Disposed;
        DISPOSAL_ITEMS.write(decision.rows, &(batch, *id), &BatchItemRow { fate, ..listed.clone() });
    }
    for DroppedItem { id, listed, refusal } in &judged.dropped {
        DISPOSAL_BY_ITEM.remove(decision.rows, id);
        let fate = ItemFate::Dropped(record::refusal_for_storage(refusal.clone()));
        DISPOSAL_ITEMS.write(decision.rows, &(batch, *id), &BatchItemRow { fate, ..listed.clone() });
    }
    Ok(())
}

/// A supervisor signs that nothing is left; the second one closes the batch.
pub(crate) fn sign_as_supervisor(decision: &mut Decision<'_>, command: &SignDisposal) -> Result<BatchRow, Stop> {
    let supervisor = decision.authorize(Act::DisposalSign)?;
    let mut row = read_batch(&*decision.rows, command.batch)?;
    series::refuse_batch_of_series(&row)?;
    let mut members = series::member_batches_in_state(&*decision.rows, &row, &BatchState::Executed)?;
    let mut signing = erasure::joint::Signing::default();
    for batch in [&mut row].into_iter().chain(&mut members) {
        add_supervisor_signature(decision, batch, &supervisor, &mut signing)?;
    }
    Ok(row)
}

fn add_supervisor_signature(
    decision: &mut Decision<'_>,
    row: &mut BatchRow,
    supervisor: &PrincipalRow,
    signing: &mut erasure::joint::Signing,
) -> Result<(), Stop> {
    let (BatchState::Executed, Some(mut execution)) = (row.state.clone(), row.execution.take()) else {
        return Err(wrong_state_refusal(row, msg!("hint-supervisors-sign-after-execution")).into());
    };
    supervisors::check_supervisor_may_sign(msg!("the-batch", batch = row.id), &execution, supervisor)?;
    refuse_unconfirmed_erasure(row, &execution)?;

    let seq = decision.next_seq();
    execution.signatures.push(DisposalStepRow { by: supervisor.id.clone(), at: decision.wall, seq });
    if execution.signatures.len() == SUPERVISORS_COUNT {
        row.state = BatchState::Closed;
    }
    let mut facts = batch_facts(row);
    facts.insert(Fact::Supervisors, join_names(&execution.supervisors).into());
    facts.insert(Fact::EraseCount, u64::from(execution.disposed).into());
    facts.insert(Fact::Order, execution.step.seq.0.into());
    // Archives follow the erase orders of single batches. A series has no erase order of its own.
    if row.list.is_none() {
        facts.extend(crate::archive::key_erasure_facts(&*decision.rows, execution.step.seq)?);
        facts.extend(holders::parts::holder_facts(decision, execution.step.seq, &row.units)?);
        facts.extend(signing.finalize_and_build_signature_facts(decision, row.id, &execution)?);
    }
    row.execution = Some(execution);
    batches::write_batch(decision.rows, row);
    decision.append_record(Act::DisposalSign, Rule::C4, Vec::new(), facts);
    Ok(())
}

/// A signature attests that the shards and keys are gone, so it is refused while a batch or a confirmation is pending.
fn refuse_unconfirmed_erasure(row: &BatchRow, execution: &ExecutionRow) -> Result<(), Refusal> {
    let batches = batches::waiting_batch_count(row);
    let disks = execution.disks_pending;
    let replicas = execution.replicas_pending;
    let message = if batches > 0 {
        msg!("series-batches-waiting", series = row.id, count = batches)
    } else if disks > 0 || replicas > 0 {
        msg!("batch-erasure-incomplete", batch = row.id, disks, replicas)
    } else {
        return Ok(());
    };
    refuse!(DisposalIncomplete, Rule::C4, message, msg!("hint-show-pending-erasures", batch = row.id))
}

/// The digest by which a proposal's record binds every item with its basis, in the order of their ids: SHA-256 of the
/// CBOR of [`ProposedItem`]s.
#[must_use]
pub fn digest_of_item_bases(listed: impl Iterator<Item = (ItemId, String)>) -> [u8; 32] {
    let listed: Vec<_> = listed.map(|(item, basis)| ProposedItem { item, basis }).collect();
    check::sha256(&encode(&listed))
}

fn batch_facts(row: &BatchRow) -> Facts {
    let own = [(Fact::Batch, row.id.into()), (Fact::State, row.state.name().into())];
    own.into_iter().chain(row.series.map(|series| (Fact::Series, series.into()))).collect()
}

fn check_proposal_fields(command: &ProposeDisposal) -> Result<(), Refusal> {
    check_reason(&command.basis)?;
    let count = command.items.len();
    let max = limits::DISPOSAL_ITEMS_MAX;
    if count == 0 || count > max {
        return Err(Refusal::invalid(msg!("batch-item-count-invalid", max, count)));
    }
    if let Some(long) = command.items.iter().find(|proposed| proposed.basis.len() > limits::BASIS_BYTES_MAX) {
        let max = limits::BASIS_BYTES_MAX;
        return Err(Refusal::invalid(msg!("batch-basis-too-long", item = long.item, max)));
    }
    let distinct: BTreeSet<_> = command.items.iter().map(|proposed| proposed.item).collect();
    if distinct.len() == count { Ok(()) } else { Err(Refusal::invalid(msg!("batch-item-duplicate"))) }
}

/// Returns the batch's items and notes them in the decision. Call this before the checks, so that a refusal's record
/// names the items too.
fn note_batch_items_for_record(decision: &mut Decision<'_>, row: &BatchRow) -> Result<Vec<ItemId>, Stop> {
    let items: Vec<_> = batch_items(&*decision.rows, row.id)?.into_iter().map(|(id, _)| id).collect();
    decision.note_items(&items);
    Ok(items)
}

fn check_units_and_distinct_person(principal: &PrincipalRow, row: &BatchRow) -> Result<(), Refusal> {
    require_within_units(principal, row)?;
    for (other, step) in row.participants_and_their_steps() {
        require_different_person(
            &principal.id,
            other,
            msg!("batch-person-already-acted", person = other, step = Message::term(step), batch = row.id),
        )?;
    }
    Ok(())
}

fn require_within_units(principal: &PrincipalRow, row: &BatchRow) -> Result<(), Refusal> {
    row.units.iter().try_for_each(|unit| require_within_unit(principal, unit))
}

fn digest_of_stored_item_bases(rows: &dyn Rows, id: BatchId) -> Result<ByteVec, RowError> {
    let listed = batch_items(rows, id)?.into_iter().map(|(item, row)| (item, row.basis));
    Ok(digest_of_item_bases(listed).to_vec().into())
}

fn nothing_disposable_refusal(row: &BatchRow, first: Option<&DroppedItem>) -> Refusal {
    let Some(DroppedItem { refusal, .. }) = first else {
        return Refusal::invalid(msg!("batch-has-no-items", batch = row.id));
    };
    Refusal { message: msg!("batch-nothing-disposable", batch = row.id, reason = refusal.message), ..refusal.clone() }
}

fn wrong_state_refusal(row: &BatchRow, remedy: Message) -> Refusal {
    let state = match &row.state {
        BatchState::Withdrawn(by, why) => msg!("withdrawn-by-person", person = by, reason = why),
        BatchState::Proposed
        | BatchState::LegalApproved
        | BatchState::Approved
        | BatchState::Executed
        | BatchState::Closed => Message::term(row.state.name()),
    };
    let reason = match row.state {
        BatchState::Proposed | BatchState::LegalApproved => Reason::ApprovalMissing,
        BatchState::Approved | BatchState::Executed | BatchState::Closed | BatchState::Withdrawn(..) => {
            Reason::WrongState
        }
    };
    Refusal::new(reason, Rule::C4, msg!("batch-wrong-state", batch = row.id, state), remedy)
}
