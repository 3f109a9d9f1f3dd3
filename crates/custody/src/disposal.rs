//! Disposal 销毁 (rule C4). A batch is proposed, waits, is approved by two offices, executed,
//! and closed by two supervisors 监销人 when the items' disks have erased and every replica has lost the keys.
//!
//! ```text
//!  Proposed ──7 days of T──▶ legal ──▶ LegalApproved ──▶ head ──▶ Approved ──▶ execute ──▶ Executed ──▶ Closed
//!     └────────────────────────────────┴── withdraw ─────────┴──────▶ Withdrawn
//! ```
//!
//! [`ReasonsToKeep::refuse`] alone decides which items may go: at the proposal, and again for each item at the execution. The
//! execution is the point of no return. In one entry it removes the items, their keys and their index rows, and writes
//! tombstones. Its record commits to the list of what goes: it is the permit that each disk verifies for itself
//! ([`crate::disposal::erasure`]). More items than a batch holds make a [`series`], which takes the same steps.

mod earlier;
pub mod erasure;
pub mod removal;
pub mod replacement;
mod row;
pub mod series;
pub mod staying;

use std::collections::BTreeSet;

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::{
    BatchId, EraseList, EraseTarget, ItemId, Message, PrincipalId, Reason, Refusal, Role, Rule, UnitId, UnixMillis,
    limits, msg,
    rows::{RowError, Rows, Table, encode},
};

use crate::{
    base::{
        check::{self, check_reason, names},
        clock,
        cluster::{COUNTERS, newest_first},
        record::{Fact, Facts},
        step::{DisposalStepRow, Stop},
    },
    field::{
        naming::{self, NAME_NUMBERS},
        report, strays,
    },
    holders,
    item::{
        ITEM_KEYS, ITEMS, ITEMS_BY_UNIT, ItemRow, bytes,
        derived::{self, DERIVED_ITEMS},
        index, loss, quota,
        recording::{self, RECORDINGS, recording},
        sealed, sm3,
        tombstone::{self, Tombstone},
        trace,
    },
    keeping::{self, Given},
    registers::{
        access::{self, PrincipalRow, different_person, role_refused, within_unit},
        backups,
        decision::Decision,
        freeze,
        validity::{self, Stage},
    },
    retention::ReasonsToKeep,
};

pub use row::{
    ApproveDisposal, BatchItemRow, BatchRow, BatchState, DiskOfNode, ExecuteDisposal, ExecutionRow, ItemFate,
    ProposeDisposal, ProposedItem, SignDisposal, WithdrawDisposal,
};

/// Batches of disposal by number, newest first.
pub const DISPOSALS: Table<u64, BatchRow> = Table::new(60, "disposals");

/// The items of each batch.
pub const DISPOSAL_ITEMS: Table<(BatchId, ItemId), BatchItemRow> = Table::new(61, "disposal_items");

/// The pending batch or removal that lists an item. This keeps an item from being in two at once.
pub const DISPOSAL_BY_ITEM: Table<ItemId, BatchId> = Table::new(67, "disposal_by_item");

/// Roles whose holders may supervise a disposal.
const SUPERVISORS: &[Role] = Act::DisposalSign.roles();

/// How many supervisors there are.
pub(crate) const SUPERVISORS_COUNT: usize = 2;

/// Refuses if the item must be kept at `now`, and names the rule, the record and the date. For many items, load
/// [`ReasonsToKeep`] once.
pub fn refuse_kept(rows: &(impl Rows + ?Sized), id: ItemId, item: &ItemRow, now: UnixMillis) -> Result<(), Stop> {
    ReasonsToKeep::load(rows)?.refuse(id, item, now)
}

/// The time by which expiry is judged (rule C2), where the clock can be trusted.
/// Refuses with `CLOCK_UNTRUSTED`; or `OVERLOADED` while the catalogue catches up with new rules or a camera's number.
pub fn now(rows: &(impl Rows + ?Sized)) -> Result<UnixMillis, Stop> {
    let clock = clock::read(rows)?;
    clock::trusted(&clock)?;
    bytes::refuse_behind(rows)?;
    strays::refuse_waiting(rows)?;
    // Take the earlier clock, so that one clock that runs ahead expires nothing.
    Ok(clock.t.min(clock.wall))
}

/// Every check that a proposal makes of one item.
pub fn check_proposed(
    rows: &(impl Rows + ?Sized),
    principal: &PrincipalRow,
    id: ItemId,
    now: UnixMillis,
) -> Result<ItemRow, Stop> {
    check_with(&ReasonsToKeep::load(rows)?, principal, id, now)
}

/// Like [`check_proposed`], with [`ReasonsToKeep`] that were loaded once for many items.
pub fn check_with(
    keepers: &ReasonsToKeep<'_, impl Rows + ?Sized>,
    principal: &PrincipalRow,
    id: ItemId,
    now: UnixMillis,
) -> Result<ItemRow, Stop> {
    let rows = keepers.rows();
    let item = sealed(rows, id)?;
    within_unit(principal, &item.description.unit)?;
    refuse_in_batch(rows, id)?;
    keepers.refuse(id, &item, now)?;
    Ok(item)
}

/// Refuses an item that is in a batch or a removal that is not decided yet.
pub(crate) fn refuse_in_batch(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<(), Stop> {
    let Some(batch) = DISPOSAL_BY_ITEM.read(rows, &id)? else { return Ok(()) };
    let (what, verb) = match removal::numbered(rows, batch)? {
        Some(removal) => {
            (msg!("the-removal", removal = removal.id), msg!("to-withdraw-removal-command", removal = removal.id))
        }
        None => (msg!("the-batch", batch), msg!("to-withdraw-batch-command", batch)),
    };
    refuse!(
        InDisposal,
        Rule::C4,
        msg!("item-already-in-disposal", item = id, disposal = what),
        msg!("hint-withdraw-disposal-first", command = verb)
    )
}

/// Proposes a batch. One item that must be kept refuses the whole proposal.
pub(crate) fn propose(decision: &mut Decision<'_>, command: &ProposeDisposal) -> Result<BatchRow, Stop> {
    let proposer = decision.authorize(Act::DisposalPropose)?;
    propose_in(decision, &proposer, command, None)
}

fn propose_in(
    decision: &mut Decision<'_>,
    proposer: &PrincipalRow,
    command: &ProposeDisposal,
    series: Option<BatchId>,
) -> Result<BatchRow, Stop> {
    check_form(command)?;
    let (now, mut units) = (now(&*decision.rows)?, BTreeSet::new());
    let mut row = BatchRow { series, ..empty(decision, proposer, &command.basis)? };
    let keepers = ReasonsToKeep::load(&*decision.rows)?;
    let checked = command.items.iter().map(|proposed| check_with(&keepers, proposer, proposed.item, now));
    for (proposed, item) in command.items.iter().zip(checked.collect::<Result<Vec<_>, _>>()?) {
        let basis = if proposed.basis.trim().is_empty() { &command.basis } else { &proposed.basis };
        let unit = item.description.unit;
        units.insert(unit.clone());
        let known = keeping::protection::known_now(&*decision.rows, &[proposed.item])?;
        let listed = BatchItemRow { basis: basis.clone(), unit, fate: ItemFate::Listed, known };
        DISPOSAL_ITEMS.write(decision.rows, &(row.id, proposed.item), &listed);
        DISPOSAL_BY_ITEM.write(decision.rows, &proposed.item, &row.id);
    }
    row.units = units.into_iter().collect();
    row.items = u32::try_from(command.items.len()).expect("at most DISPOSAL_ITEMS_MAX");
    record_proposal(decision, &row, command.items.iter().map(|proposed| proposed.item).collect())?;
    Ok(row)
}

/// A proposal under the next number, without items yet.
fn empty(decision: &Decision<'_>, proposer: &PrincipalRow, basis: &str) -> Result<BatchRow, Stop> {
    Ok(BatchRow {
        id: BatchId(erasure::next_number(&*decision.rows)?),
        proposer: proposer.id.clone(),
        basis: basis.to_owned(),
        proposed_at: decision.wall,
        not_before: now(&*decision.rows)?.plus_ms(limits::DISPOSAL_COOLING_MS),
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

fn record_proposal(decision: &mut Decision<'_>, row: &BatchRow, items: Vec<ItemId>) -> Result<(), Stop> {
    write(decision.rows, row);
    let mut facts = facts(row);
    facts.insert(Fact::ReasonGiven, row.basis.as_str().into());
    facts.insert(Fact::BasisList, basis_list(&*decision.rows, row.id)?.into());
    facts.insert(Fact::NotBefore, row.not_before.into());
    // This record is the notice to the heads of these units, and their lists show the batch from here on.
    facts.insert(Fact::Unit, row.units.iter().map(UnitId::as_str).collect::<Vec<_>>().join(" ").into());
    decision.record(Act::DisposalPropose, Rule::C4, items, facts);
    Ok(())
}

/// Approves a batch: first the legal office, then the head, after the time for objections.
pub(crate) fn approve(decision: &mut Decision<'_>, command: &ApproveDisposal) -> Result<BatchRow, Stop> {
    let approver = decision.authorize(Act::DisposalApprove)?;
    let mut row = read(&*decision.rows, command.batch)?;
    let items = about_items(decision, &row)?;
    series::refuse_member(&row)?;
    let (role, next) = match &row.state {
        BatchState::Proposed => (Role::Legal, BatchState::LegalApproved),
        BatchState::LegalApproved => (Role::Head, BatchState::Approved),
        BatchState::Approved | BatchState::Executed | BatchState::Closed | BatchState::Withdrawn(..) => {
            return Err(wrong_state(&row, msg!("hint-batch-must-be-proposed")).into());
        }
    };
    if !approver.roles.contains(&role) {
        let what = msg!("to-approve-batch-now", batch = row.id, role = Message::term(role.name()));
        return Err(role_refused(&approver, what.clone(), &[role], Rule::C4).into());
    }
    check_person(&approver, &row)?;
    validity::refuse_ended(&*decision.rows, Stage::Incomplete, &row.approvals)?;
    freeze::refuse_frozen(&*decision.rows)?;
    let now = now(&*decision.rows)?;
    if now < row.not_before {
        refuse!(
            CoolingOff,
            Rule::C4,
            msg!("batch-objection-period-open", batch = row.id, deadline = row.not_before, now),
            msg!("hint-objection-period-fixed")
        );
    }
    let members = series::members_in(&*decision.rows, &row, &row.state)?;
    let mut approve = |row: &mut BatchRow, items| {
        row.approvals.push(decision.disposal_step(&approver.id));
        row.state = next.clone();
        write(decision.rows, row);
        let facts = facts!(..facts(row), Role = role.name());
        decision.record(Act::DisposalApprove, Rule::C4, items, facts);
    };
    approve(&mut row, items);
    members.into_iter().for_each(|mut member| approve(&mut member, Vec::new()));
    Ok(row)
}

/// Withdraws a batch, at any time before its execution. A series loses the batches that are not executed yet.
pub(crate) fn withdraw(decision: &mut Decision<'_>, command: &WithdrawDisposal) -> Result<BatchRow, Stop> {
    let by = decision.authorize(Act::DisposalWithdraw)?;
    check_reason(&command.reason)?;
    let mut row = read(&*decision.rows, command.batch)?;
    about_items(decision, &row)?;
    if !row.is_open() && !series::can_stop(&row) {
        return Err(wrong_state(&row, msg!("hint-execution-irreversible")).into());
    }
    within_units(&by, &row)?;
    series::stop(decision.rows, &mut row, &by.id, &command.reason);
    withdraw_now(decision, &mut row, by.id, &command.reason)?;
    Ok(row)
}

fn withdraw_now(decision: &mut Decision<'_>, row: &mut BatchRow, by: PrincipalId, reason: &str) -> Result<(), Stop> {
    let items = about_items(decision, row)?;
    if row.is_open() {
        row.state = BatchState::Withdrawn(by, reason.to_owned());
    }
    items.iter().for_each(|item| DISPOSAL_BY_ITEM.remove(decision.rows, item));
    write(decision.rows, row);
    let facts = facts!(..facts(row), ReasonGiven = reason);
    decision.record(Act::DisposalWithdraw, Rule::C4, items, facts);
    Ok(())
}

/// Executes an approved batch. Each item is judged again, because a hold or another reason to keep it may have come
/// since the proposal. Such an item drops out, and the rest are disposed of.
pub(crate) fn execute(decision: &mut Decision<'_>, command: &ExecuteDisposal) -> Result<BatchRow, Stop> {
    let executor = decision.authorize(Act::DisposalExecute)?;
    let mut row = read(&*decision.rows, command.batch)?;
    about_items(decision, &row)?;
    series::refuse_member(&row)?;
    freeze::refuse_frozen(&*decision.rows)?;
    if row.state != BatchState::Approved {
        return Err(wrong_state(&row, msg!("hint-batch-must-be-approved")).into());
    }
    check_person(&executor, &row)?;
    validity::refuse_ended(&*decision.rows, Stage::Complete, &row.approvals)?;
    check_supervisors(decision, (&row.units, &row.proposer), &executor, &command.supervisors)?;
    let now = now(&*decision.rows)?;
    if row.list.is_some() {
        series::order(decision, &mut row, executor.id, &command.supervisors);
    } else {
        let judged = judge(decision, &row, now)?;
        execute_now(decision, (&mut row, None), judged, executor.id, command)?;
    }
    Ok(row)
}

/// Executes one batch. `series` is the execution of its series, which the caller writes.
fn execute_now(
    decision: &mut Decision<'_>,
    (row, series): (&mut BatchRow, Option<&mut ExecutionRow>),
    judged: Judged,
    executor: PrincipalId,
    command: &ExecuteDisposal,
) -> Result<(), Stop> {
    let targets = judged.going.iter().map(|(id, ..)| EraseTarget::Item(*id));
    let Ok(list) = EraseList::new(targets) else {
        return Err(nothing_left(row, judged.dropped.first()).into());
    };

    // The tombstones and the erase order refer to the execution's record by this number, so that record must be the
    // next one. The records of dropped items therefore come last.
    let seq = decision.next_seq();
    let step = DisposalStepRow { by: executor, at: decision.wall, seq };
    for (id, item, listed) in &judged.going {
        take_out(decision, *id, item, &Tombstone::disposed(item, row.id, &step))?;
        let gone = BatchItemRow { fate: ItemFate::Disposed, ..listed.clone() };
        DISPOSAL_ITEMS.write(decision.rows, &(row.id, *id), &gone);
    }
    for (id, listed, refusal) in &judged.dropped {
        DISPOSAL_BY_ITEM.remove(decision.rows, id);
        let dropped =
            BatchItemRow { fate: ItemFate::Dropped(decision.rules.refusal(refusal.clone())), ..listed.clone() };
        DISPOSAL_ITEMS.write(decision.rows, &(row.id, *id), &dropped);
    }
    row.state = BatchState::Executed;
    let mut execution = ExecutionRow {
        disposed: u32::try_from(judged.going.len()).expect("at most DISPOSAL_ITEMS_MAX"),
        dropped: u32::try_from(judged.dropped.len()).expect("at most DISPOSAL_ITEMS_MAX"),
        ..ExecutionRow::new(step, &command.supervisors)
    };
    let awaited = erasure::Awaited { disks: &command.disks, replicas: &command.replicas };
    awaited.expect(decision, (row.id, &mut execution), row.series.zip(series))?;
    row.execution = Some(Box::new(execution.clone()));
    write(decision.rows, row);

    let mut facts = facts(row);
    facts.extend(erasure::permit_facts(decision, Fact::EraseRoot, &list)?);
    facts.insert(Fact::Dropped, (judged.dropped.len() as u64).into());
    facts.insert(Fact::Supervisors, names(&command.supervisors).into());
    facts.extend(backups::holding_keys(decision)?);
    // This only orders the erasure. Disks erase after the entry is committed, so a crash cannot leave a listed item
    // without its shards.
    erasure::order(decision.rows, seq, Some(row.id), list)?;
    let items: Vec<_> = judged.going.into_iter().map(|(id, ..)| id).collect();
    facts.extend(staying::facts(decision, &items)?);
    awaited.tell(decision, &execution, &mut facts);
    decision.record(Act::DisposalExecute, Rule::C4, items, facts);
    for (id, _, refusal) in judged.dropped {
        let facts = facts!(Batch = row.id);
        decision.record_left_out(Act::DisposalExecute, &refusal, id, facts);
    }
    Ok(())
}

/// A supervisor signs that nothing is left; the second one closes the batch.
pub(crate) fn sign(decision: &mut Decision<'_>, command: &SignDisposal) -> Result<BatchRow, Stop> {
    let supervisor = decision.authorize(Act::DisposalSign)?;
    let mut row = read(&*decision.rows, command.batch)?;
    series::refuse_member(&row)?;
    let mut members = series::members_in(&*decision.rows, &row, &BatchState::Executed)?;
    let mut signing = erasure::joint::Signing::default();
    for batch in [&mut row].into_iter().chain(&mut members) {
        sign_now(decision, batch, &supervisor, &mut signing)?;
    }
    Ok(row)
}

fn sign_now(
    decision: &mut Decision<'_>,
    row: &mut BatchRow,
    supervisor: &PrincipalRow,
    signing: &mut erasure::joint::Signing,
) -> Result<(), Stop> {
    let (BatchState::Executed, Some(mut execution)) = (row.state.clone(), row.execution.take()) else {
        return Err(wrong_state(row, msg!("hint-supervisors-sign-after-execution")).into());
    };
    check_signing(msg!("the-batch", batch = row.id), &execution, supervisor)?;
    // A signature attests that the shards and keys are gone, so it is refused while a confirmation is pending.
    let incomplete = match (series::waiting(row), execution.disks_pending, execution.replicas_pending) {
        (0, 0, 0) => None,
        (0, disks, replicas) => Some(msg!("batch-erasure-incomplete", batch = row.id, disks, replicas)),
        (count, ..) => Some(msg!("series-batches-waiting", series = row.id, count)),
    };
    if let Some(message) = incomplete {
        let remedy = msg!("hint-show-pending-erasures", batch = row.id);
        refuse!(DisposalIncomplete, Rule::C4, message, remedy);
    }
    let seq = decision.next_seq();
    execution.signatures.push(DisposalStepRow { by: supervisor.id.clone(), at: decision.wall, seq });
    if execution.signatures.len() == SUPERVISORS_COUNT {
        row.state = BatchState::Closed;
    }
    let mut facts = facts(row);
    facts.insert(Fact::Supervisors, names(&execution.supervisors).into());
    facts.insert(Fact::EraseCount, u64::from(execution.disposed).into());
    facts.insert(Fact::Order, execution.step.seq.0.into());
    // Archives follow the erase orders of single batches. A series has no erase order of its own.
    if row.list.is_none() {
        facts.extend(crate::archive::told(&*decision.rows, execution.step.seq)?);
        facts.extend(holders::parts::told(decision, execution.step.seq, &row.units)?);
        facts.extend(signing.facts(decision, row.id, &execution)?);
    }
    row.execution = Some(execution);
    write(decision.rows, row);
    decision.record(Act::DisposalSign, Rule::C4, Vec::new(), facts);
    Ok(())
}

/// Refuses a signer who is not a supervisor of this execution, or who has signed already.
pub(crate) fn check_signing(what: Message, execution: &ExecutionRow, supervisor: &PrincipalRow) -> Result<(), Refusal> {
    if !execution.supervisors.contains(&supervisor.id) {
        refuse!(
            RoleNotAllowed,
            Rule::C4,
            msg!("disposal-signer-not-supervisor", person = supervisor.id, disposal = what),
            msg!("hint-disposal-supervisors", supervisors = names(&execution.supervisors))
        );
    }
    if execution.signatures.iter().any(|signed| signed.by == supervisor.id) {
        refuse!(
            SamePerson,
            Rule::C4,
            msg!("disposal-supervisor-already-signed", person = supervisor.id, disposal = what),
            msg!("hint-other-supervisor-signs")
        );
    }
    Ok(())
}

/// The batch of this number.
pub fn read(rows: &(impl Rows + ?Sized), id: BatchId) -> Result<BatchRow, Stop> {
    DISPOSALS
        .read(rows, &newest_first(id.0))?
        .ok_or_else(|| Refusal::not_found(msg!("the-disposal", batch = id)).into())
}

/// The items of a batch, ordered by id.
pub fn items(rows: &(impl Rows + ?Sized), id: BatchId) -> Result<Vec<(ItemId, BatchItemRow)>, RowError> {
    let stored = DISPOSAL_ITEMS.scan(rows, &id, None, limits::DISPOSAL_ITEMS_MAX)?;
    stored.into_iter().map(|(key, row)| Ok((erasure::last_item(DISPOSAL_ITEMS.name, &key)?, row))).collect()
}

/// The digest by which a proposal's record binds every item with its basis, in the order of their ids: SHA-256 of the
/// CBOR of [`ProposedItem`]s.
#[must_use]
pub fn basis_digest(listed: impl Iterator<Item = (ItemId, String)>) -> [u8; 32] {
    let listed: Vec<_> = listed.map(|(item, basis)| ProposedItem { item, basis }).collect();
    check::sha256(&encode(&listed))
}

pub(crate) fn write(rows: &mut dyn Rows, row: &BatchRow) {
    DISPOSALS.write(rows, &newest_first(row.id.0), row);
}

fn facts(row: &BatchRow) -> Facts {
    let own = [(Fact::Batch, row.id.into()), (Fact::State, row.state.name().into())];
    own.into_iter().chain(row.series.map(|series| (Fact::Series, series.into()))).collect()
}

fn check_form(command: &ProposeDisposal) -> Result<(), Refusal> {
    check_reason(&command.basis)?;
    let (count, max) = (command.items.len(), limits::DISPOSAL_ITEMS_MAX);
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
fn about_items(decision: &mut Decision<'_>, row: &BatchRow) -> Result<Vec<ItemId>, Stop> {
    let items: Vec<_> = items(&*decision.rows, row.id)?.into_iter().map(|(id, _)| id).collect();
    decision.about_all(&items);
    Ok(items)
}

fn check_person(principal: &PrincipalRow, row: &BatchRow) -> Result<(), Refusal> {
    within_units(principal, row)?;
    for (other, step) in row.people() {
        different_person(
            &principal.id,
            other,
            msg!("batch-person-already-acted", person = other, step = Message::term(step), batch = row.id),
        )?;
    }
    Ok(())
}

fn within_units(principal: &PrincipalRow, row: &BatchRow) -> Result<(), Refusal> {
    row.units.iter().try_for_each(|unit| within_unit(principal, unit))
}

/// Requires two different supervisors, each with a supervising role and rights over all the units. Neither may be the
/// proposer or the executor, so that nobody attests their own work.
pub(crate) fn check_supervisors(
    decision: &Decision<'_>,
    (units, proposer): (&[UnitId], &PrincipalId),
    executor: &PrincipalRow,
    supervisors: &[PrincipalId],
) -> Result<(), Stop> {
    let [first, second] = supervisors else {
        refuse!(
            FieldMissing,
            Rule::C4,
            msg!("disposal-supervisor-count", expected = SUPERVISORS_COUNT, count = supervisors.len()),
            msg!("hint-name-two-supervisors")
        );
    };
    different_person(first, second, msg!("disposal-supervisors-same-person"))?;
    supervisors.iter().try_for_each(|name| check_supervisor(decision, (units, proposer), &executor.id, name))
}

fn check_supervisor(
    decision: &Decision<'_>,
    (units, proposer): (&[UnitId], &PrincipalId),
    executor: &PrincipalId,
    name: &PrincipalId,
) -> Result<(), Stop> {
    let known = access::principal(&*decision.rows, name)?.filter(|known| known.revoked_at.is_none());
    let supervisor = known.ok_or_else(|| Refusal::not_found(msg!("the-unrevoked-principal", principal = name)))?;
    if !supervisor.roles.iter().any(|role| SUPERVISORS.contains(role)) {
        return Err(role_refused(&supervisor, msg!("to-supervise-disposal"), SUPERVISORS, Rule::C4).into());
    }
    units.iter().try_for_each(|unit| within_unit(&supervisor, unit))?;
    different_person(name, executor, msg!("disposal-executor-is-supervisor"))?;
    Ok(different_person(name, proposer, msg!("disposal-proposer-is-supervisor"))?)
}

/// The items of a batch as they are judged at its execution.
struct Judged {
    going: Vec<(ItemId, ItemRow, BatchItemRow)>,
    dropped: Vec<(ItemId, BatchItemRow, Refusal)>,
}

fn judge(decision: &Decision<'_>, batch: &BatchRow, now: UnixMillis) -> Result<Judged, Stop> {
    let mut judged = Judged { going: Vec::new(), dropped: Vec::new() };
    let keepers = ReasonsToKeep::load(&*decision.rows)?;
    for (id, listed) in items(&*decision.rows, batch.id)? {
        let checked = sealed(&*decision.rows, id).and_then(|item| {
            keepers.refuse(id, &item, now)?;
            refuse_news(decision, batch, (id, &listed)).map(|()| item)
        });
        match checked {
            Ok(item) => judged.going.push((id, item, listed)),
            Err(Stop::Refused(refusal)) => judged.dropped.push((id, listed, refusal)),
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        }
    }
    Ok(judged)
}

/// The approvers may have read the list at any time since the proposal, so they do not answer for a later case or restriction.
fn refuse_news(decision: &Decision<'_>, batch: &BatchRow, (id, listed): (ItemId, &BatchItemRow)) -> Result<(), Stop> {
    if !decision.rules.ends_decisions_alike() {
        return Ok(());
    }
    let listed_in = batch.approvals.first().map_or(batch.seq, |first| first.seq.min(batch.seq));
    for member in recording::Recording::of(&*decision.rows, id)?.members() {
        let cases = keeping::case::ever_of_item(&*decision.rows, member)?;
        if let Some((_, binding)) = cases.iter().find(|(_, binding)| binding.seq > listed_in) {
            let message = msg!("item-bound-after-proposal", item = id, record = binding.seq);
            refuse!(RetentionActive, Rule::C4, message, msg!("hint-propose-item-again"));
        }
        // The unit that takes the case may have to keep it longer.
        for (case, _) in &cases {
            if let Some(offer) = keeping::transfer::CASE_OFFERS.read(&*decision.rows, &case.id)? {
                let message = msg!("item-in-offered-case", item = id, record = offer.offered.seq);
                refuse!(RetentionActive, Rule::C4, message, msg!("hint-accept-or-decline-case"));
            }
        }
    }
    let protection = keeping::in_effect(&*decision.rows, id)?;
    let proposed = listed.known.as_deref().map_or(Given::In(batch.seq), Given::Knowing);
    // A batch of a series is proposed after the series was approved.
    let approved = batch.approvals.first().map(|first| Given::In(first.seq));
    let Some(record) = approved.into_iter().chain([proposed]).find_map(|given| protection.unknown_to(id, given)) else {
        return Ok(());
    };
    refuse!(
        Restricted,
        Rule::C4,
        msg!("item-restricted-after-proposal", item = id, record),
        msg!("hint-propose-item-again")
    )
}

/// Takes an item out of the catalogue, with its key. Its manifest is swept later: it can have thousands of rows.
pub(crate) fn take_out(
    decision: &mut Decision<'_>,
    id: ItemId,
    item: &ItemRow,
    tombstone: &Tombstone,
) -> Result<(), Stop> {
    if !decision.rules.ties_by_every_name() {
        return earlier::take_out(decision, id, item, tombstone);
    }
    // Leave the trace first, while the item's rows can still be read.
    let going = report::going(&*decision.rows, id, item, decision.wall)?;
    trace::leave(decision.rows, id, item, &going);
    ITEMS.remove(decision.rows, &id);
    // `fix_number` reads the row that the next line removes.
    naming::fix_number(decision.rows, id)?;
    NAME_NUMBERS.remove(decision.rows, &id);
    sm3::forget(decision.rows, id);
    loss::remove(decision.rows, id)?;
    ITEMS_BY_UNIT.remove(decision.rows, &(item.description.unit.clone(), newest_first(item.seq.0)));
    index::remove(decision.rows, id, item);
    quota::note_gone(decision.rows, id, item)?;
    if let Some(derived) = &item.description.derived {
        DERIVED_ITEMS.remove(decision.rows, &(derived.from, id));
    }
    let known_by = recording::content(&item.description, &item.original);
    for digest in known_by.into_iter().chain([recording(&item.as_sealed(), &item.original)]) {
        if RECORDINGS.read(&*decision.rows, &digest)? == Some(id) {
            RECORDINGS.remove(decision.rows, &digest);
        }
    }
    ITEM_KEYS.remove(decision.rows, &id);
    DISPOSAL_BY_ITEM.remove(decision.rows, &id);
    tombstone::bury(decision.rows, id, tombstone);
    item.description.activity.iter().for_each(|activity| tombstone::SENT_WITH.write(decision.rows, &id, activity));
    decision.gone.insert(id, (item.original.size_bytes, item.original.blake3));
    // Its description goes, and with it the only word of its film or original.
    if let Some(whole) = derived::source(&*decision.rows, &item.description)? {
        derived::tie(decision.rows, whole, id);
    }
    let mut counters = COUNTERS.read(&*decision.rows, &())?.unwrap_or_default();
    counters.items -= 1;
    COUNTERS.write(decision.rows, &(), &counters);
    Ok(())
}

fn basis_list(rows: &dyn Rows, id: BatchId) -> Result<ByteVec, RowError> {
    let listed = items(rows, id)?.into_iter().map(|(item, row)| (item, row.basis));
    Ok(basis_digest(listed).to_vec().into())
}

fn nothing_left(row: &BatchRow, first: Option<&(ItemId, BatchItemRow, Refusal)>) -> Refusal {
    first.map_or_else(
        || Refusal::invalid(msg!("batch-has-no-items", batch = row.id)),
        |(_, _, refusal)| Refusal {
            message: msg!("batch-nothing-disposable", batch = row.id, reason = refusal.message),
            ..refusal.clone()
        },
    )
}

fn wrong_state(row: &BatchRow, remedy: Message) -> Refusal {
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
