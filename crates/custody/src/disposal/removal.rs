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
pub(super) mod row;

use std::collections::BTreeSet;

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::{
    EraseList, HoldId, ItemId, Joint, Message, PrincipalId, Reason, Refusal, RemovalId, Role, Rule, UnitId, UnixMillis,
    limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{check_reason, join_names, refuse_future_time},
        cluster::newest_first_key,
        record::{Fact, Facts},
        step::{DisposalStepRow, Stop},
        stored_key,
    },
    disposal::{
        self, ExecutionRow,
        batches::{self, DISPOSAL_BY_ITEM},
        burial, erasure, numbers,
        removal::{
            checks::{
                check_executor, check_proposal_fields, missing_steps_refusal, refuse_involved_person,
                require_caller_is_executor, require_within_units, wrong_state_refusal,
            },
            statement::{StatedItem, Statement, is_valid_signature},
        },
        removals,
        supervisors::{self, SUPERVISORS_COUNT},
    },
    field::ties,
    holders,
    item::{
        ItemRow, read_sealed,
        recording::Recording,
        tombstone::{RemovedItem, Tombstone},
    },
    keeping::{
        self, Class, RestrictionKind,
        standing::{self, AllowedReaders},
    },
    registers::{
        access::{PrincipalRow, require_different_person, require_within_unit, role_refusal},
        decision::Decision,
        freeze,
        validity::{self, Stage},
    },
};

pub use crate::keeping::gone::{InheritedObligation, REMOVAL_ITEMS, RemovalItemRow};
pub use obligation::{obligations_digest, obligations_of_item};
pub use strongroom_record::statement;

pub(super) use checks::check_replacement_executor;

pub use crate::disposal::removals::{REMOVALS, find_by_number, to_batch_id};
pub use row::{
    CopyLocation, CopyRow, DestroyedCopyRow, ExecuteRemoval, ProposeRemoval, ReceiverSignatureRow, RemovalForm,
    RemovalRow, RemovalState, RemovalStep, StepRemoval,
};

/// Copies that each removal lists, by position.
pub const SECRET_COPIES: Table<(RemovalId, u64), CopyRow> = Table::new(98, "secret_copies");

/// Every check that a proposal makes of one item.
pub fn check_proposed_item(rows: &(impl Rows + ?Sized), principal: &PrincipalRow, id: ItemId) -> Result<ItemRow, Stop> {
    let item = read_sealed(rows, id)?;
    require_within_unit(principal, &item.description.unit)?;
    batches::refuse_if_in_open_batch(rows, id)?;
    refuse_unless_secret(rows, id)?;
    Ok(item)
}

/// Refuses an item that is not restricted as a state secret or a suspected one (`WRONG_STATE`).
pub fn refuse_unless_secret(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<(), Stop> {
    let said = keeping::protection_in_effect(rows, id)?;
    let refuse = |message, remedy: Message| Err(Refusal::new(Reason::WrongState, Rule::B10, message, remedy).into());
    let Some(restriction) = said.cited_restriction() else {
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
pub fn refuse_omitted_derived_items(rows: &dyn Rows, named: &[ItemId], original: ItemId) -> Result<(), Stop> {
    let mut omitted = Vec::new();
    for member in Recording::load(rows, original)?.stored_members() {
        if !named.contains(&member)
            && matches!(standing::reader_limit_of_item(rows, member)?, AllowedReaders::Secret(_))
        {
            omitted.push(Message::text(member));
        }
    }
    if !omitted.is_empty() {
        let message = msg!("removal-members-omitted", item = original, others = Joint::Comma.join(omitted));
        refuse!(WrongState, Rule::B10, message, msg!("hint-include-or-release-members"));
    }
    Ok(())
}

pub(crate) fn propose(decision: &mut Decision<'_>, command: &ProposeRemoval) -> Result<RemovalRow, Stop> {
    let proposer = decision.authorize(Act::SecretPropose)?;
    check_proposal_fields(command)?;
    check_executor(&*decision.rows, &proposer.id, &command.executor)?;
    ties::link_all_recording_members(decision, &command.items)?;
    let id = RemovalId(numbers::next_batch_or_removal_number(&*decision.rows)?);
    let mut units = BTreeSet::new();
    for item in &command.items {
        let row = check_proposed_item(&*decision.rows, &proposer, *item)?;
        let unit = row.description.unit;
        units.insert(unit.clone());
        let listed = RemovalItemRow { unit, original: row.original, obligations: Vec::new() };
        REMOVAL_ITEMS.write(decision.rows, &(id, *item), &listed);
        DISPOSAL_BY_ITEM.write(decision.rows, item, &to_batch_id(id));
    }
    command.items.iter().try_for_each(|item| refuse_omitted_derived_items(&*decision.rows, &command.items, *item))?;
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
        add_secret_copy(decision.rows, &mut row, CopyLocation { seq: None, ..told.clone() });
    }
    removals::write_removal(decision.rows, &row);
    let mut facts = removal_facts(&row);
    facts.insert(Fact::Basis, row.form.basis.as_str().into());
    facts.insert(Fact::Authority, row.form.organ.as_str().into());
    facts.insert(Fact::Receiver, row.form.receiver.as_str().into());
    facts.insert(Fact::ReceiverKey, row.form.receiver_key.as_slice().into());
    facts.insert(Fact::Carrier, row.form.carrier.as_str().into());
    facts.insert(Fact::Principal, row.executor.as_str().into());
    facts.insert(Fact::Unit, row.units.iter().map(UnitId::as_str).collect::<Vec<_>>().join(" ").into());
    decision.append_record(Act::SecretPropose, Rule::B10, command.items.clone(), facts);
    Ok(row)
}

/// Takes one step of a removal.
pub(crate) fn apply_step(decision: &mut Decision<'_>, command: &StepRemoval) -> Result<RemovalRow, Stop> {
    let by = decision.authorize(step_act(&command.step))?;
    let mut row = read_removal(&*decision.rows, command.removal)?;
    let items = note_removal_items_for_record(decision, &row)?;
    require_within_units(&by, &row)?;
    match &command.step {
        RemovalStep::Approve => approve(decision, &mut row, &by, items)?,
        RemovalStep::Withdraw(reason) => withdraw(decision, &mut row, &by, items, reason)?,
        RemovalStep::FileSignature(signature) => file_receiver_signature(decision, &mut row, &by, items, signature)?,
        RemovalStep::DestroyCopy(copy, on, note) => {
            record_copy_destroyed(decision, &mut row, &by, *copy, *on, note)?;
        }
        RemovalStep::Close => sign_as_supervisor(decision, &mut row, &by)?,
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
        | RemovalState::Withdrawn(..) => {
            return Err(wrong_state_refusal(row, msg!("hint-removal-must-be-proposed")).into());
        }
    };
    if !by.roles.contains(&role) {
        let what = msg!("to-approve-removal-now", removal = row.id, role = Message::term(role.name()));
        return Err(role_refusal(by, what, &[role], Rule::B10).into());
    }
    refuse_involved_person(&by.id, row)?;
    validity::refuse_ended_decision(&*decision.rows, Stage::Incomplete, &row.approvals)?;
    require_different_person(&by.id, &row.executor, msg!("removal-executor-is-approver"))?;
    items.iter().try_for_each(|item| refuse_unless_secret(&*decision.rows, *item))?;
    row.approvals.push(decision.new_disposal_step(&by.id));
    row.state = next;
    removals::write_removal(decision.rows, row);
    let facts = facts!(..removal_facts(row), Role = role.name());
    decision.append_record(Act::SecretApprove, Rule::B10, items, facts);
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
        return Err(wrong_state_refusal(row, msg!("hint-execution-irreversible")).into());
    }
    row.state = RemovalState::Withdrawn(by.id.clone(), reason.to_owned());
    items.iter().for_each(|item| DISPOSAL_BY_ITEM.remove(decision.rows, item));
    removals::write_removal(decision.rows, row);
    let facts = facts!(..removal_facts(row), ReasonGiven = reason);
    decision.append_record(Act::SecretWithdraw, Rule::B10, items, facts);
    Ok(())
}

/// Files what the receiver signed. It is verified here, on every replica alike.
fn file_receiver_signature(
    decision: &mut Decision<'_>,
    row: &mut RemovalRow,
    by: &PrincipalRow,
    items: Vec<ItemId>,
    signature: &ByteVec,
) -> Result<(), Stop> {
    require_caller_is_executor(row, by, msg!("to-file-receiver-signature"))?;
    if row.state != RemovalState::Approved {
        return Err(missing_steps_refusal(row, msg!("hint-receiver-signs-after-handover")).into());
    }
    if row.handed.is_none() {
        refuse!(
            WrongState,
            Rule::B10,
            msg!("removal-not-handed-over", removal = row.id),
            msg!("hint-hand-over-originals-first", executor = row.executor, removal = row.id)
        );
    }
    let statement = build_statement(decision, row)?.to_bytes();
    if !is_valid_signature(&row.form.receiver_key, &statement, signature) {
        refuse!(
            SignatureInvalid,
            Rule::B10,
            msg!("removal-signature-invalid", receiver = row.form.receiver, removal = row.id),
            msg!("hint-receiver-signs-statement", removal = row.id)
        );
    }
    let step = decision.new_disposal_step(&by.id);
    row.signed = Some(ReceiverSignatureRow { signature: signature.clone(), step });
    row.state = RemovalState::Signed;
    removals::write_removal(decision.rows, row);
    let mut facts = removal_facts(row);
    facts.insert(Fact::Statement, statement.as_slice().into());
    facts.insert(Fact::ReceiverKey, row.form.receiver_key.as_slice().into());
    facts.insert(Fact::Signature, signature.as_slice().into());
    decision.append_record(Act::SecretSign, Rule::B10, items, facts);
    Ok(())
}

/// Executes a removal: the point of no return. An item that is no longer what was approved stops all of it: the
/// receiver has signed for exactly these.
pub(crate) fn execute(decision: &mut Decision<'_>, command: &ExecuteRemoval) -> Result<RemovalRow, Stop> {
    let executor = decision.authorize(Act::SecretExecute)?;
    let mut row = read_removal(&*decision.rows, command.removal)?;
    let named = note_removal_items_for_record(decision, &row)?;
    require_within_units(&executor, &row)?;
    freeze::refuse_frozen(&*decision.rows)?;
    ties::link_all_recording_members(decision, &named)?;
    let (RemovalState::Signed, Some(signed)) = (&row.state, row.signed.clone()) else {
        return Err(missing_steps_refusal(&row, msg!("hint-removal-must-be-signed")).into());
    };
    require_caller_is_executor(&row, &executor, msg!("to-execute-removal"))?;
    validity::refuse_ended_decision(&*decision.rows, Stage::HandedOver, &row.approvals)?;
    let among = (&row.units[..], &row.proposer);
    supervisors::check_supervisors(decision, among, &executor, &command.supervisors)?;

    // The obligations are read before any item goes, because they follow from the items' rows.
    let mut listed = removal_items(&*decision.rows, row.id)?;
    let mut going = Vec::new();
    for (id, entry) in &mut listed {
        let item = check_still_removable(decision, &named, *id)?;
        entry.obligations = obligations_of_item(&*decision.rows, *id, &item)?;
        going.push((*id, item));
    }
    let (text, list) = verify_statement_and_list(decision, &row, &signed)?;

    // The tombstones and the erase order refer to the execution's record by this number, so it must be the next one.
    let seq = decision.next_seq();
    let step = DisposalStepRow { by: executor.id, at: decision.wall, seq };
    for (id, item) in &going {
        burial::replace_item_by_tombstone(decision, *id, item, &build_tombstone(item, &row, &step))?;
    }
    for (id, entry) in &listed {
        REMOVAL_ITEMS.write(decision.rows, &(row.id, *id), entry);
    }
    for found in &command.copies {
        add_secret_copy(decision.rows, &mut row, found.clone());
    }
    row.state = RemovalState::Executed;
    let mut execution = ExecutionRow { disposed: row.items, ..ExecutionRow::new(step, &command.supervisors) };
    let awaited = erasure::Awaited { disks: &command.disks, replicas: &command.replicas };
    awaited.register_pending_confirmations(decision, to_batch_id(row.id), &mut execution, None)?;
    row.execution = Some(Box::new(execution.clone()));
    removals::write_removal(decision.rows, &row);

    let mut facts = removal_facts(&row);
    facts.extend(erasure::erase_list_commitment_facts(decision, Fact::RemovalRoot, &list)?);
    // Each disk verifies the receiver's signature again, from these three facts.
    facts.insert(Fact::Statement, text.as_slice().into());
    facts.insert(Fact::ReceiverKey, row.form.receiver_key.as_slice().into());
    facts.insert(Fact::Signature, signed.signature.as_slice().into());
    facts.insert(Fact::Count, u64::from(row.copies).into());
    facts.insert(Fact::Supervisors, join_names(&command.supervisors).into());
    let bound = obligations_digest(listed.iter().map(|(id, of)| (*id, of.obligations.clone())));
    facts.insert(Fact::Obligations, bound.as_slice().into());
    erasure::write_removal_erase_order(decision.rows, seq, row.id, list)?;
    let gone: Vec<_> = going.into_iter().map(|(id, _)| id).collect();
    facts.extend(disposal::staying::staying_items_facts(decision, &gone)?);
    awaited.add_scope_facts(&execution, &mut facts);
    decision.append_record(Act::SecretExecute, Rule::B10, gone.clone(), facts);
    gone.into_iter().try_for_each(|id| crate::keeping::gone::attach_removed_to_activity(decision, id))?;
    Ok(row)
}

/// Refuses an item that is no secret any more, or whose secret would stay behind in an item that is not `named`.
fn check_still_removable(decision: &Decision<'_>, named: &[ItemId], id: ItemId) -> Result<ItemRow, Stop> {
    refuse_unless_secret(&*decision.rows, id)?;
    refuse_omitted_derived_items(&*decision.rows, named, id)?;
    read_sealed(&*decision.rows, id)
}

/// The statement's text and the list to erase, if the receiver has signed exactly that. The list is taken from the
/// statement, so that nothing can be erased which is not on the carrier.
fn verify_statement_and_list(
    decision: &Decision<'_>,
    row: &RemovalRow,
    signed: &ReceiverSignatureRow,
) -> Result<(Vec<u8>, EraseList), Stop> {
    let statement = build_statement(decision, row)?;
    let text = statement.to_bytes();
    if is_valid_signature(&row.form.receiver_key, &text, &signed.signature)
        && let Some(list) = statement.originals_to_erase()
    {
        return Ok((text, list));
    }
    let message = msg!("removal-signed-statement-mismatch", receiver = row.form.receiver, removal = row.id);
    refuse!(SignatureInvalid, Rule::B10, message, msg!("hint-propose-removal-again"))
}

/// Ticks one copy off.
fn record_copy_destroyed(
    decision: &mut Decision<'_>,
    row: &mut RemovalRow,
    by: &PrincipalRow,
    copy: u64,
    on: UnixMillis,
    note: &str,
) -> Result<(), Stop> {
    check_reason(note)?;
    refuse_future_time(on, decision.wall)?;
    if row.state != RemovalState::Executed {
        return Err(wrong_state_refusal(row, msg!("hint-confirm-copies-after-execution")).into());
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
    let step = decision.new_disposal_step(&by.id);
    listed.destroyed = Some(DestroyedCopyRow { on, note: note.to_owned(), step });
    SECRET_COPIES.write(decision.rows, &key, &listed);
    row.copies_open -= 1;
    removals::write_removal(decision.rows, row);
    let facts =
        facts!(..removal_facts(row), Entry = copy, At = on, Holder = listed.at.keeper.as_str(), ReasonGiven = note);
    decision.append_record(Act::SecretCopy, Rule::B10, Vec::new(), facts);
    Ok(())
}

/// A supervisor signs that nothing is left; the second one closes the removal.
fn sign_as_supervisor(decision: &mut Decision<'_>, row: &mut RemovalRow, by: &PrincipalRow) -> Result<(), Stop> {
    let (RemovalState::Executed, Some(mut execution)) = (row.state.clone(), row.execution.take()) else {
        return Err(wrong_state_refusal(row, msg!("hint-supervisors-sign-after-execution")).into());
    };
    supervisors::check_supervisor_may_sign(Message::text(row.id), &execution, by)?;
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
    holders::parts::refuse_pending_holders(&*decision.rows, execution.step.seq)?;
    let seq = decision.next_seq();
    execution.signatures.push(DisposalStepRow { by: by.id.clone(), at: decision.wall, seq });
    if execution.signatures.len() == SUPERVISORS_COUNT {
        row.state = RemovalState::Closed;
    }
    let mut facts = removal_facts(row);
    facts.insert(Fact::Supervisors, join_names(&execution.supervisors).into());
    facts.insert(Fact::EraseCount, u64::from(execution.disposed).into());
    facts.insert(Fact::Order, execution.step.seq.0.into());
    facts.extend(crate::archive::key_erasure_facts(&*decision.rows, execution.step.seq)?);
    facts.extend(holders::parts::holder_facts(decision, execution.step.seq, &row.units)?);
    facts.extend(erasure::joint::Signing::default().finalize_and_build_signature_facts(
        decision,
        to_batch_id(row.id),
        &execution,
    )?);
    row.execution = Some(execution);
    removals::write_removal(decision.rows, row);
    decision.append_record(Act::DisposalSign, Rule::B10, Vec::new(), facts);
    Ok(())
}

/// The removal that its executor hands over, if `by` may do that.
pub(crate) fn read_if_caller_may_hand_over(
    rows: &(impl Rows + ?Sized),
    id: RemovalId,
    by: &PrincipalRow,
) -> Result<(RemovalRow, Vec<ItemId>), Stop> {
    let row = read_removal(rows, id)?;
    require_caller_is_executor(&row, by, msg!("to-hand-over-originals"))?;
    require_within_units(by, &row)?;
    if row.state != RemovalState::Approved {
        return Err(missing_steps_refusal(&row, msg!("hint-removal-handover-window")).into());
    }
    validity::refuse_ended_decision(rows, Stage::Complete, &row.approvals)?;
    let items: Vec<_> = removal_items(rows, id)?.into_iter().map(|(item, _)| item).collect();
    items.iter().try_for_each(|item| refuse_unless_secret(rows, *item))?;
    Ok((row, items))
}

/// Notes that everything was handed over and verified.
pub(crate) fn mark_handed_over(rows: &mut dyn Rows, id: RemovalId, step: DisposalStepRow) -> Result<(), Stop> {
    let mut row = read_removal(&*rows, id)?;
    // The executor may have been replaced meanwhile.
    if row.executor == step.by {
        row.handed = Some(step);
        removals::write_removal(rows, &row);
    }
    Ok(())
}

/// Refuses to read on for a removal that is not under way any more.
pub(crate) fn check_executor_may_read(
    rows: &(impl Rows + ?Sized),
    id: RemovalId,
    reader: &PrincipalId,
) -> Result<(), Stop> {
    let row = read_removal(rows, id)?;
    if row.executor != *reader {
        let message = msg!("removal-executor-replaced", removal = id, executor = row.executor);
        refuse!(GrantEnded, Rule::B10, message, Message::none());
    }
    if matches!(row.state, RemovalState::Approved | RemovalState::Signed) {
        return validity::refuse_ended_decision(rows, Stage::Complete, &row.approvals);
    }
    let message = msg!("removal-handover-not-allowed", removal = id, state = Message::term(row.state.name()));
    refuse!(GrantEnded, Rule::B10, message, msg!("hint-propose-another-removal"))
}

/// The removal of this number.
pub fn read_removal(rows: &(impl Rows + ?Sized), id: RemovalId) -> Result<RemovalRow, Stop> {
    REMOVALS
        .read(rows, &newest_first_key(id.0))?
        .ok_or_else(|| Refusal::not_found(msg!("the-removal", removal = id)).into())
}

/// Its items, by id.
pub fn removal_items(rows: &(impl Rows + ?Sized), id: RemovalId) -> Result<Vec<(ItemId, RemovalItemRow)>, RowError> {
    let stored = REMOVAL_ITEMS.scan(rows, &id, None, limits::REMOVAL_ITEMS_MAX)?;
    stored
        .into_iter()
        .map(|(key, row)| Ok((stored_key::parse_trailing_item_id(REMOVAL_ITEMS.name, &key)?, row)))
        .collect()
}

/// The copies that it lists, in order; those that the ledger tells of are found at the execution.
pub fn read_secret_copies(rows: &(impl Rows + ?Sized), id: RemovalId) -> Result<Vec<CopyRow>, RowError> {
    let stored = SECRET_COPIES.scan(rows, &id, None, limits::COPIES_MAX)?;
    Ok(stored.into_iter().map(|(_, row)| row).collect())
}

/// The items that were under a hold when they were removed, with their removal: a hold still tells of them.
pub fn items_removed_under_hold(
    rows: &(impl Rows + ?Sized),
    hold: &HoldId,
) -> Result<Vec<(ItemId, RemovalId)>, RowError> {
    let name = msg!("the-hold", hold).render_frozen_wording();
    let mut found = Vec::new();
    for (_, row) in REMOVALS.scan(rows, &(), None, limits::PAGE_ROWS_MAX)? {
        let under = |of: &RemovalItemRow| of.obligations.iter().any(|one| one.by == name);
        found.extend(
            removal_items(rows, row.id)?.into_iter().filter(|(_, of)| under(of)).map(|(item, _)| (item, row.id)),
        );
    }
    Ok(found)
}

/// The statement that the receiver signs.
pub fn build_statement_from_rows(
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
        items: removal_items(rows, row.id)?.into_iter().map(stated).collect(),
    })
}

/// Lists a copy, up to a bound: the last row says that there are more.
fn add_secret_copy(rows: &mut dyn Rows, row: &mut RemovalRow, at: CopyLocation) {
    let count = u64::from(row.copies);
    if count >= limits::COPIES_MAX as u64 {
        return;
    }
    let at = if count + 1 == limits::COPIES_MAX as u64 {
        let place = msg!("hint-see-further-copies").render_frozen_wording();
        CopyLocation { place, keeper: row.executor.to_string(), seq: None }
    } else {
        at
    };
    SECRET_COPIES.write(rows, &(row.id, count), &CopyRow { at, destroyed: None });
    row.copies += 1;
    row.copies_open += 1;
}

pub(crate) fn build_statement(decision: &Decision<'_>, row: &RemovalRow) -> Result<Statement, Stop> {
    let cluster = decision.read_cluster_row()?.cluster;
    Ok(build_statement_from_rows(&*decision.rows, cluster, row)?)
}

fn removal_facts(row: &RemovalRow) -> Facts {
    facts!(Removal = row.id, State = row.state.name())
}

/// The items of a removal; a refusal and the record name them.
fn note_removal_items_for_record(decision: &mut Decision<'_>, row: &RemovalRow) -> Result<Vec<ItemId>, Stop> {
    let items: Vec<_> = removal_items(&*decision.rows, row.id)?.into_iter().map(|(id, _)| id).collect();
    decision.note_items(&items);
    Ok(items)
}

/// The tombstone of an item that was removed.
fn build_tombstone(item: &ItemRow, removal: &RemovalRow, step: &DisposalStepRow) -> Tombstone {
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
