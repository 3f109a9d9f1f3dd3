//! Removal 移交涉密载体: what may be a state secret leaves the cluster, and only to a classified carrier (requirements B10).
//!
//! ```text
//!  Proposed ─ secrecy ─▶ SecrecyApproved ─ head ─▶ Approved ─ handed over, receiver signs ─▶ Signed ─▶ execute ─▶ Executed ─▶ Closed
//!     └───────────────────────┴──────────────────────┴─────── withdraw ───────────────────────┴──▶ Withdrawn
//! ```
//!
//! Such an item must not stay, so a removal does not wait for anything, and nothing that keeps the item can stop it.
//! Holds, cases, triggers and the end of retention follow the bytes: they are written on the removal, and the receiver
//! has them. In exchange, nothing is erased before the receiver has signed the digests of everything that is on the
//! carrier. The record of the execution is a permit of its own kind: it permits no disposal, and a disposal's permits
//! no removal.
//!
//! No period is counted here, so a clock that cannot be trusted (`CLOCK_UNTRUSTED`) does not stop a removal. A rollback
//! (`ROLLBACK_SUSPECTED`) does: a voter that is behind what it promised neither votes nor appends, and a disk refuses a
//! permit that does not continue the newest checkpoint that it has verified. Metadata that was set back may lack a
//! withdrawal, so nothing may be erased under it.

mod checks;
mod obligation;
mod row;
pub mod statement;

use std::collections::BTreeSet;

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::{
    BatchId, HoldId, ItemId, Joint, Message, PrincipalId, Reason, Refusal, RemovalId, Role, Rule, UnitId, UnixMillis,
    limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{check_reason, names, refuse_future},
        cluster::newest_first,
        record::{Fact, Facts},
        rules::Rules,
        step::{DisposalStepRow, Stop},
    },
    disposal::{
        self, DISPOSAL_BY_ITEM, ExecutionRow, SUPERVISORS_COUNT, erasure,
        removal::{
            checks::{check_executor, check_form, check_person, only_executor, too_early, within_units, wrong_state},
            statement::{StatedItem, Statement, is_signed},
        },
    },
    field::ties,
    holders,
    item::{
        ItemRow, bytes,
        recording::Recording,
        sealed,
        tombstone::{RemovedItem, Tombstone},
    },
    keeping::{
        self, Class, RestrictionKind,
        standing::{self, AllowedReaders},
    },
    registers::{
        access::{PrincipalRow, different_person, role_refused, within_unit},
        decision::Decision,
        freeze,
        validity::{self, Stage},
    },
};

pub use crate::keeping::gone::{InheritedObligation, REMOVAL_ITEMS, RemovalItemRow};
pub use obligation::{obligations, obligations_digest};

pub(super) use checks::check_successor;

pub use row::{
    CopyLocation, CopyRow, DestroyedCopyRow, ExecuteRemoval, ProposeRemoval, ReceiverSignatureRow, RemovalForm,
    RemovalRow, RemovalState, RemovalStep, StepRemoval,
};

/// Removals by number, newest first. They share the numbers of [`DISPOSALS`](crate::disposal::DISPOSALS): a number is of one or of the other.
pub const REMOVALS: Table<u64, RemovalRow> = Table::new(96, "removals");

/// Copies that each removal lists, by position.
pub const SECRET_COPIES: Table<(RemovalId, u64), CopyRow> = Table::new(98, "secret_copies");

/// Every check that a proposal makes of one item.
pub fn check_proposed(rows: &(impl Rows + ?Sized), principal: &PrincipalRow, id: ItemId) -> Result<ItemRow, Stop> {
    let item = sealed(rows, id)?;
    within_unit(principal, &item.description.unit)?;
    disposal::refuse_in_batch(rows, id)?;
    refuse_not_secret(rows, id)?;
    Ok(item)
}

/// Refuses an item that is not restricted as a state secret or a suspected one (`WRONG_STATE`).
pub fn refuse_not_secret(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<(), Stop> {
    let said = keeping::in_effect(rows, id)?;
    let refuse = |message, remedy: Message| Err(Refusal::new(Reason::WrongState, Rule::B10, message, remedy).into());
    let Some(restriction) = said.cited() else {
        return refuse(msg!("removal-item-not-restricted", item = id), msg!("hint-restrict-before-removal"));
    };
    let class = said.class.as_ref().map_or(Class::Open, |set| set.class);
    if restriction.kind == RestrictionKind::SuspectedSecret || class == Class::StateSecret {
        return Ok(());
    }
    refuse(
        msg!(
            "removal-item-not-secret",
            item = id,
            restriction = Message::term(restriction.kind.name()),
            class = Message::term(class.name())
        ),
        msg!("hint-dispose-of-non-secret"),
    )
}

/// An item that was made of a secret, or has its bytes, shows it too, and must not be forgotten here. Another removal
/// or a disposal that is only pending does not count: it can be withdrawn.
pub fn refuse_derived_left(rows: &dyn Rows, named: &[ItemId], original: ItemId) -> Result<(), Stop> {
    if !Rules::read(rows)?.protects_recordings() {
        return disposal::earlier::refuse_derived_left(rows, named, original);
    }
    let mut omitted = Vec::new();
    for member in Recording::of(rows, original)?.stored() {
        if !named.contains(&member) && matches!(standing::limit(rows, member)?, AllowedReaders::Secret(_)) {
            omitted.push(Message::text(member));
        }
    }
    if !omitted.is_empty() {
        let message = msg!("removal-members-omitted", item = original, others = Joint::Comma.of(omitted));
        refuse!(WrongState, Rule::B10, message, msg!("hint-include-or-release-members"));
    }
    Ok(())
}

pub(crate) fn propose(decision: &mut Decision<'_>, command: &ProposeRemoval) -> Result<RemovalRow, Stop> {
    let proposer = decision.authorize(Act::SecretPropose)?;
    check_form(command)?;
    check_executor(&*decision.rows, &proposer.id, &command.executor)?;
    ties::complete(decision, &command.items)?;
    let id = RemovalId(erasure::next_number(&*decision.rows)?);
    let mut units = BTreeSet::new();
    for item in &command.items {
        let row = check_proposed(&*decision.rows, &proposer, *item)?;
        let unit = row.description.unit;
        units.insert(unit.clone());
        let listed = RemovalItemRow { unit, original: row.original, obligations: Vec::new() };
        REMOVAL_ITEMS.write(decision.rows, &(id, *item), &listed);
        DISPOSAL_BY_ITEM.write(decision.rows, item, &number(id));
    }
    command.items.iter().try_for_each(|item| refuse_derived_left(&*decision.rows, &command.items, *item))?;
    let mut row = RemovalRow {
        id,
        proposer: proposer.id,
        proposed_at: decision.wall,
        seq: decision.next_seq(),
        form: command.form.clone(),
        executor: command.executor.clone(),
        units: units.into_iter().collect(),
        items: u32::try_from(command.items.len()).expect("at most REMOVAL_ITEMS_MAX"),
        state: RemovalState::Proposed,
        approvals: Vec::new(),
        handed: None,
        signed: None,
        execution: None,
        copies: 0,
        copies_open: 0,
    };
    for told in &command.copies {
        list_copy(decision.rows, &mut row, CopyLocation { seq: None, ..told.clone() });
    }
    write(decision.rows, &row);
    let mut facts = facts(&row);
    facts.insert(Fact::Basis, row.form.basis.as_str().into());
    facts.insert(Fact::Authority, row.form.organ.as_str().into());
    facts.insert(Fact::Receiver, row.form.receiver.as_str().into());
    facts.insert(Fact::ReceiverKey, row.form.receiver_key.as_slice().into());
    facts.insert(Fact::Carrier, row.form.carrier.as_str().into());
    facts.insert(Fact::Principal, row.executor.as_str().into());
    facts.insert(Fact::Unit, row.units.iter().map(UnitId::as_str).collect::<Vec<_>>().join(" ").into());
    decision.record(Act::SecretPropose, Rule::B10, command.items.clone(), facts);
    Ok(row)
}

/// Takes one step of a removal.
pub(crate) fn step(decision: &mut Decision<'_>, command: &StepRemoval) -> Result<RemovalRow, Stop> {
    let by = decision.authorize(step_act(&command.step))?;
    let mut row = read(&*decision.rows, command.removal)?;
    let items = about_items(decision, &row)?;
    within_units(&by, &row)?;
    match &command.step {
        RemovalStep::Approve => approve(decision, &mut row, &by, items)?,
        RemovalStep::Withdraw(reason) => withdraw(decision, &mut row, &by, items, reason)?,
        RemovalStep::FileSignature(signature) => file_signature(decision, &mut row, &by, items, signature)?,
        RemovalStep::DestroyCopy(copy, on, note) => {
            destroy_copy(decision, &mut row, &by, *copy, (*on, note))?;
        }
        RemovalStep::Close => close(decision, &mut row, &by)?,
    }
    Ok(row)
}

/// Which act a step is.
pub(crate) const fn step_act(step: &RemovalStep) -> Act {
    match step {
        RemovalStep::Approve => Act::SecretApprove,
        RemovalStep::Withdraw(_) => Act::SecretWithdraw,
        RemovalStep::FileSignature(_) => Act::SecretSign,
        RemovalStep::DestroyCopy(..) => Act::SecretCopy,
        RemovalStep::Close => Act::DisposalSign,
    }
}

/// The secrecy office approves first, then the head.
fn approve(
    decision: &mut Decision<'_>,
    row: &mut RemovalRow,
    by: &PrincipalRow,
    items: Vec<ItemId>,
) -> Result<(), Stop> {
    let (role, next) = match &row.state {
        RemovalState::Proposed => (Role::Secrecy, RemovalState::SecrecyApproved),
        RemovalState::SecrecyApproved => (Role::Head, RemovalState::Approved),
        RemovalState::Approved
        | RemovalState::Signed
        | RemovalState::Executed
        | RemovalState::Closed
        | RemovalState::Withdrawn(..) => return Err(wrong_state(row, msg!("hint-removal-must-be-proposed")).into()),
    };
    if !by.roles.contains(&role) {
        let what = msg!("to-approve-removal-now", removal = row.id, role = Message::term(role.name()));
        return Err(role_refused(by, what.clone(), &[role], Rule::B10).into());
    }
    check_person(&by.id, row)?;
    validity::refuse_ended(&*decision.rows, Stage::Incomplete, &row.approvals)?;
    different_person(&by.id, &row.executor, msg!("removal-executor-is-approver"))?;
    items.iter().try_for_each(|item| refuse_not_secret(&*decision.rows, *item))?;
    row.approvals.push(decision.disposal_step(&by.id));
    row.state = next;
    write(decision.rows, row);
    let facts = facts!(..facts(row), Role = role.name());
    decision.record(Act::SecretApprove, Rule::B10, items, facts);
    Ok(())
}

fn withdraw(
    decision: &mut Decision<'_>,
    row: &mut RemovalRow,
    by: &PrincipalRow,
    items: Vec<ItemId>,
    reason: &str,
) -> Result<(), Stop> {
    check_reason(reason)?;
    if !row.is_open() {
        return Err(wrong_state(row, msg!("hint-execution-irreversible")).into());
    }
    row.state = RemovalState::Withdrawn(by.id.clone(), reason.to_owned());
    items.iter().for_each(|item| DISPOSAL_BY_ITEM.remove(decision.rows, item));
    write(decision.rows, row);
    let facts = facts!(..facts(row), ReasonGiven = reason);
    decision.record(Act::SecretWithdraw, Rule::B10, items, facts);
    Ok(())
}

/// Files what the receiver signed. It is verified here, on every replica alike.
fn file_signature(
    decision: &mut Decision<'_>,
    row: &mut RemovalRow,
    by: &PrincipalRow,
    items: Vec<ItemId>,
    signature: &ByteVec,
) -> Result<(), Stop> {
    only_executor(row, by, msg!("to-file-receiver-signature"))?;
    if row.state != RemovalState::Approved {
        return Err(too_early(row, msg!("hint-receiver-signs-after-handover")).into());
    }
    if row.handed.is_none() {
        refuse!(
            WrongState,
            Rule::B10,
            msg!("removal-not-handed-over", removal = row.id),
            msg!("hint-hand-over-originals-first", executor = row.executor, removal = row.id)
        );
    }
    let statement = statement(decision, row)?.to_bytes();
    if !is_signed(&row.form.receiver_key, &statement, signature) {
        refuse!(
            SignatureInvalid,
            Rule::B10,
            msg!("removal-signature-invalid", receiver = row.form.receiver, removal = row.id),
            msg!("hint-receiver-signs-statement", removal = row.id)
        );
    }
    let step = decision.disposal_step(&by.id);
    row.signed = Some(ReceiverSignatureRow { signature: signature.clone(), step });
    row.state = RemovalState::Signed;
    write(decision.rows, row);
    let mut facts = facts(row);
    facts.insert(Fact::Statement, statement.as_slice().into());
    facts.insert(Fact::ReceiverKey, row.form.receiver_key.as_slice().into());
    facts.insert(Fact::Signature, signature.as_slice().into());
    decision.record(Act::SecretSign, Rule::B10, items, facts);
    Ok(())
}

/// Executes a removal: the point of no return. An item that is no longer what was approved stops all of it: the
/// receiver has signed for exactly these.
pub(crate) fn execute(decision: &mut Decision<'_>, command: &ExecuteRemoval) -> Result<RemovalRow, Stop> {
    let executor = decision.authorize(Act::SecretExecute)?;
    let mut row = read(&*decision.rows, command.removal)?;
    let named = about_items(decision, &row)?;
    within_units(&executor, &row)?;
    freeze::refuse_frozen(&*decision.rows)?;
    if !decision.rules.protects_recordings() {
        bytes::refuse_behind(&*decision.rows)?;
    }
    ties::complete(decision, &named)?;
    let Some(signed) = row.signed.clone().filter(|_| row.state == RemovalState::Signed) else {
        return Err(too_early(&row, msg!("hint-removal-must-be-signed")).into());
    };
    only_executor(&row, &executor, msg!("to-execute-removal"))?;
    validity::refuse_ended(&*decision.rows, Stage::HandedOver, &row.approvals)?;
    let among = (&row.units[..], &row.proposer);
    disposal::check_supervisors(decision, among, &executor, &command.supervisors)?;
    let mut listed = items(&*decision.rows, row.id)?;
    let mut going = Vec::new();
    for (id, of) in &mut listed {
        refuse_not_secret(&*decision.rows, *id)?;
        if decision.rules.knows_standings() {
            refuse_derived_left(&*decision.rows, &named, *id)?;
        }
        let item = sealed(&*decision.rows, *id)?;
        of.obligations = obligations(&*decision.rows, *id, &item)?;
        going.push((*id, item));
    }
    let statement = statement(decision, &row)?;
    let text = statement.to_bytes();
    let list = statement.erase_list().filter(|_| is_signed(&row.form.receiver_key, &text, &signed.signature));
    let list = list.ok_or_else(|| {
        let message = msg!("removal-signed-statement-mismatch", receiver = row.form.receiver, removal = row.id);
        Refusal::new(Reason::SignatureInvalid, Rule::B10, message, msg!("hint-propose-removal-again"))
    })?;

    let seq = decision.next_seq();
    let step = DisposalStepRow { by: executor.id, at: decision.wall, seq };
    for (id, item) in &going {
        disposal::take_out(decision, *id, item, &tombstone_of(item, &row, &step))?;
    }
    listed.iter().for_each(|(id, of)| REMOVAL_ITEMS.write(decision.rows, &(row.id, *id), of));
    for found in &command.copies {
        list_copy(decision.rows, &mut row, found.clone());
    }
    row.state = RemovalState::Executed;
    let mut execution = ExecutionRow { disposed: row.items, ..ExecutionRow::new(step, &command.supervisors) };
    let awaited = erasure::Awaited { disks: &command.disks, replicas: &command.replicas };
    awaited.expect(decision, (number(row.id), &mut execution), None)?;
    row.execution = Some(Box::new(execution.clone()));
    write(decision.rows, &row);

    let mut facts = facts(&row);
    facts.extend(erasure::permit_facts(decision, Fact::RemovalRoot, &list)?);
    facts.insert(Fact::Statement, text.as_slice().into());
    facts.insert(Fact::ReceiverKey, row.form.receiver_key.as_slice().into());
    facts.insert(Fact::Signature, signed.signature.as_slice().into());
    facts.insert(Fact::Count, u64::from(row.copies).into());
    facts.insert(Fact::Supervisors, names(&command.supervisors).into());
    let bound = obligations_digest(listed.iter().map(|(id, of)| (*id, of.obligations.clone())));
    facts.insert(Fact::Obligations, bound.as_slice().into());
    erasure::order_removal(decision.rows, seq, row.id, list)?;
    let gone: Vec<_> = going.into_iter().map(|(id, _)| id).collect();
    facts.extend(disposal::staying::facts(decision, &gone)?);
    awaited.tell(decision, &execution, &mut facts);
    decision.record(Act::SecretExecute, Rule::B10, gone.clone(), facts);
    if decision.rules.keeps_beyond_removal() {
        gone.into_iter().try_for_each(|id| crate::keeping::gone::keep_activity(decision, id))?;
    }
    Ok(row)
}

/// Ticks one copy off.
fn destroy_copy(
    decision: &mut Decision<'_>,
    row: &mut RemovalRow,
    by: &PrincipalRow,
    copy: u64,
    (on, note): (UnixMillis, &str),
) -> Result<(), Stop> {
    check_reason(note)?;
    refuse_future(on, decision.wall)?;
    if row.state != RemovalState::Executed {
        return Err(wrong_state(row, msg!("hint-confirm-copies-after-execution")).into());
    }
    let key = (row.id, copy);
    let listed = SECRET_COPIES.read(&*decision.rows, &key)?;
    let mut listed = listed.ok_or_else(|| Refusal::not_found(msg!("the-removal-copy", copy, removal = row.id)))?;
    if let Some(destroyed) = &listed.destroyed {
        refuse!(
            WrongState,
            Rule::B10,
            msg!("removal-copy-already-confirmed", person = destroyed.step.by, copy, removal = row.id),
            msg!("hint-no-action-needed")
        );
    }
    let step = decision.disposal_step(&by.id);
    listed.destroyed = Some(DestroyedCopyRow { on, note: note.to_owned(), step });
    SECRET_COPIES.write(decision.rows, &key, &listed);
    row.copies_open -= 1;
    write(decision.rows, row);
    let facts = facts!(..facts(row), Entry = copy, At = on, Holder = listed.at.keeper.as_str(), ReasonGiven = note);
    decision.record(Act::SecretCopy, Rule::B10, Vec::new(), facts);
    Ok(())
}

/// A supervisor signs that nothing is left; the second one closes the removal.
fn close(decision: &mut Decision<'_>, row: &mut RemovalRow, by: &PrincipalRow) -> Result<(), Stop> {
    let (RemovalState::Executed, Some(mut execution)) = (row.state.clone(), row.execution.take()) else {
        return Err(wrong_state(row, msg!("hint-supervisors-sign-after-execution")).into());
    };
    disposal::check_signing(Message::text(row.id), &execution, by)?;
    if execution.disks_pending > 0 || execution.replicas_pending > 0 || row.copies_open > 0 {
        refuse!(
            DisposalIncomplete,
            Rule::B10,
            msg!(
                "removal-incomplete",
                removal = row.id,
                disks = execution.disks_pending,
                replicas = execution.replicas_pending,
                copies = row.copies_open
            ),
            msg!("hint-show-removal-outstanding", removal = row.id)
        );
    }
    holders::parts::refuse_pending(&*decision.rows, execution.step.seq)?;
    let seq = decision.next_seq();
    execution.signatures.push(DisposalStepRow { by: by.id.clone(), at: decision.wall, seq });
    if execution.signatures.len() == SUPERVISORS_COUNT {
        row.state = RemovalState::Closed;
    }
    let mut facts = facts(row);
    facts.insert(Fact::Supervisors, names(&execution.supervisors).into());
    facts.insert(Fact::EraseCount, u64::from(execution.disposed).into());
    facts.insert(Fact::Order, execution.step.seq.0.into());
    facts.extend(crate::archive::told(&*decision.rows, execution.step.seq)?);
    facts.extend(holders::parts::told(decision, execution.step.seq, &row.units)?);
    facts.extend(erasure::joint::Signing::default().facts(decision, number(row.id), &execution)?);
    row.execution = Some(execution);
    write(decision.rows, row);
    decision.record(Act::DisposalSign, Rule::B10, Vec::new(), facts);
    Ok(())
}

/// The removal that its executor hands over, if `by` may do that.
pub(crate) fn handing_over(
    rows: &(impl Rows + ?Sized),
    id: RemovalId,
    by: &PrincipalRow,
) -> Result<(RemovalRow, Vec<ItemId>), Stop> {
    let row = read(rows, id)?;
    only_executor(&row, by, msg!("to-hand-over-originals"))?;
    within_units(by, &row)?;
    if row.state != RemovalState::Approved {
        return Err(too_early(&row, msg!("hint-removal-handover-window")).into());
    }
    validity::refuse_ended(rows, Stage::Complete, &row.approvals)?;
    let items: Vec<_> = items(rows, id)?.into_iter().map(|(item, _)| item).collect();
    items.iter().try_for_each(|item| refuse_not_secret(rows, *item))?;
    Ok((row, items))
}

/// Notes that everything was handed over and verified.
pub(crate) fn handed_over(rows: &mut dyn Rows, id: RemovalId, step: DisposalStepRow) -> Result<(), Stop> {
    let mut row = read(&*rows, id)?;
    // The executor may have been replaced meanwhile.
    if row.executor == step.by {
        row.handed = Some(step);
        write(rows, &row);
    }
    Ok(())
}

/// Refuses to read on for a removal that is not under way any more.
pub(crate) fn refuse_ended(rows: &(impl Rows + ?Sized), id: RemovalId, reader: &PrincipalId) -> Result<(), Stop> {
    let row = read(rows, id)?;
    if row.executor != *reader {
        let message = msg!("removal-executor-replaced", removal = id, executor = row.executor);
        refuse!(GrantEnded, Rule::B10, message, Message::none());
    }
    if matches!(row.state, RemovalState::Approved | RemovalState::Signed) {
        return validity::refuse_ended(rows, Stage::Complete, &row.approvals);
    }
    let message = msg!("removal-handover-not-allowed", removal = id, state = Message::term(row.state.name()));
    refuse!(GrantEnded, Rule::B10, message, msg!("hint-propose-another-removal"))
}

/// The removal of this number.
pub fn read(rows: &(impl Rows + ?Sized), id: RemovalId) -> Result<RemovalRow, Stop> {
    REMOVALS
        .read(rows, &newest_first(id.0))?
        .ok_or_else(|| Refusal::not_found(msg!("the-removal", removal = id)).into())
}

/// The removal that has a number of the sequence that it shares with batches; none where a batch has it.
pub fn numbered(rows: &(impl Rows + ?Sized), number: BatchId) -> Result<Option<RemovalRow>, RowError> {
    REMOVALS.read(rows, &newest_first(number.0))
}

/// Under which number the parts of a removal are kept.
#[must_use]
pub const fn number(id: RemovalId) -> BatchId {
    BatchId(id.0)
}

/// Its items, by id.
pub fn items(rows: &(impl Rows + ?Sized), id: RemovalId) -> Result<Vec<(ItemId, RemovalItemRow)>, RowError> {
    let stored = REMOVAL_ITEMS.scan(rows, &id, None, limits::REMOVAL_ITEMS_MAX)?;
    stored.into_iter().map(|(key, row)| Ok((erasure::last_item(REMOVAL_ITEMS.name, &key)?, row))).collect()
}

/// The copies that it lists, in order; those that the ledger tells of are found at the execution.
pub fn copies(rows: &(impl Rows + ?Sized), id: RemovalId) -> Result<Vec<CopyRow>, RowError> {
    let stored = SECRET_COPIES.scan(rows, &id, None, limits::COPIES_MAX)?;
    Ok(stored.into_iter().map(|(_, row)| row).collect())
}

/// The items that were under a hold when they were removed, with their removal: a hold still tells of them.
pub fn removed_under(rows: &(impl Rows + ?Sized), hold: &HoldId) -> Result<Vec<(ItemId, RemovalId)>, RowError> {
    let (name, mut found) = (msg!("the-hold", hold).frozen(), Vec::new());
    for (_, row) in REMOVALS.scan(rows, &(), None, limits::PAGE_ROWS_MAX)? {
        let under = |of: &RemovalItemRow| of.obligations.iter().any(|one| one.by == name);
        found.extend(items(rows, row.id)?.into_iter().filter(|(_, of)| under(of)).map(|(item, _)| (item, row.id)));
    }
    Ok(found)
}

/// The statement that the receiver signs.
pub fn statement_of(
    rows: &(impl Rows + ?Sized),
    cluster: strongroom_types::ClusterId,
    row: &RemovalRow,
) -> Result<Statement, RowError> {
    let stated = |(item, of): (ItemId, RemovalItemRow)| StatedItem {
        item,
        size_bytes: of.original.size_bytes,
        sha256: of.original.sha256,
        blake3: of.original.blake3,
    };
    Ok(Statement {
        cluster,
        removal: row.id,
        carrier: row.form.carrier.clone(),
        organ: row.form.organ.clone(),
        receiver: row.form.receiver.clone(),
        items: items(rows, row.id)?.into_iter().map(stated).collect(),
    })
}

pub(crate) fn write(rows: &mut dyn Rows, row: &RemovalRow) {
    REMOVALS.write(rows, &newest_first(row.id.0), row);
}

/// Lists a copy, up to a bound: the last row says that there are more.
fn list_copy(rows: &mut dyn Rows, row: &mut RemovalRow, at: CopyLocation) {
    let count = u64::from(row.copies);
    if count >= limits::COPIES_MAX as u64 {
        return;
    }
    let at = if count + 1 == limits::COPIES_MAX as u64 {
        let place = msg!("hint-see-further-copies").frozen();
        CopyLocation { place, keeper: row.executor.to_string(), seq: None }
    } else {
        at
    };
    SECRET_COPIES.write(rows, &(row.id, count), &CopyRow { at, destroyed: None });
    row.copies += 1;
    row.copies_open += 1;
}

pub(crate) fn statement(decision: &Decision<'_>, row: &RemovalRow) -> Result<Statement, Stop> {
    let cluster = decision.cluster()?.cluster;
    Ok(statement_of(&*decision.rows, cluster, row)?)
}

fn facts(row: &RemovalRow) -> Facts {
    facts!(Removal = row.id, State = row.state.name())
}

/// The items of a removal; a refusal and the record name them.
fn about_items(decision: &mut Decision<'_>, row: &RemovalRow) -> Result<Vec<ItemId>, Stop> {
    let items: Vec<_> = items(&*decision.rows, row.id)?.into_iter().map(|(id, _)| id).collect();
    decision.about_all(&items);
    Ok(items)
}

/// The tombstone of an item that was removed.
fn tombstone_of(item: &ItemRow, removal: &RemovalRow, step: &DisposalStepRow) -> Tombstone {
    Tombstone::Removed(Box::new(RemovedItem {
        unit: item.description.unit.clone(),
        device: item.description.device.clone(),
        original: item.original,
        sealed_at: item.sealed_at,
        sealed_by: item.seq,
        retention: item.retention.clone(),
        removal: removal.id,
        carrier: removal.form.carrier.clone(),
        organ: removal.form.organ.clone(),
        receiver: removal.form.receiver.clone(),
        removed_at: step.at,
        removed_by: step.seq,
    }))
}
