//! Checks of the form and the people of a removal, and the refusals of a step at the wrong time.

use std::collections::BTreeSet;

use strongroom_profile::act::Act;
use strongroom_types::{Joint, Message, PrincipalId, Reason, Refusal, Rule, limits, msg, rows::Rows};

use crate::{
    base::{check::check_reason, step::Stop},
    disposal::removal::row::{ProposeRemoval, RemovalRow, RemovalState},
    registers::access::{self, PrincipalRow, require_different_person, require_within_unit, role_refusal},
};

pub(super) fn check_proposal_fields(command: &ProposeRemoval) -> Result<(), Refusal> {
    let form = &command.form;
    for (what, text) in [
        (msg!("the-receiving-organ"), &form.organ),
        (msg!("the-removal-receiver"), &form.receiver),
        (msg!("the-removal-carrier"), &form.carrier),
    ] {
        check_single_line_text(what, text)?;
    }
    check_reason(&form.basis)?;
    let count = command.items.len();
    let max = limits::REMOVAL_ITEMS_MAX;
    if count == 0 || count > max {
        return Err(Refusal::invalid(msg!("removal-item-count", max, count)));
    }
    let distinct: BTreeSet<_> = command.items.iter().collect();
    if distinct.len() != count {
        return Err(Refusal::invalid(msg!("removal-item-duplicate")));
    }
    if command.copies.len() > limits::REMOVAL_ITEMS_MAX {
        return Err(Refusal::invalid(msg!("removal-too-many-copies", max)));
    }
    for copy in &command.copies {
        check_single_line_text(msg!("the-copy-location"), &copy.place)?;
        check_single_line_text(msg!("the-copy-destroyer"), &copy.keeper)?;
    }
    Ok(())
}

/// One line of text: it stands in a statement that a person reads and signs.
fn check_single_line_text(what: Message, text: &str) -> Result<(), Refusal> {
    if text.trim().is_empty() {
        refuse!(FieldMissing, Rule::B10, msg!("input-empty", input = what), msg!("hint-fill-empty-value"));
    }
    let max = limits::BASIS_BYTES_MAX;
    if text.len() > max || text.trim() != text || text.chars().any(char::is_control) {
        return Err(Refusal::invalid(msg!("removal-field-malformed", field = what, max)));
    }
    Ok(())
}

/// The executor needs access and a role that may execute removals, and must not be the person who proposes this one.
pub(super) fn check_executor(
    rows: &(impl Rows + ?Sized),
    proposer: &PrincipalId,
    name: &PrincipalId,
) -> Result<(), Stop> {
    let known = access::read_principal(rows, name)?.filter(|known| known.revoked_at.is_none());
    let executor = known.ok_or_else(|| Refusal::not_found(msg!("the-unrevoked-principal", principal = name)))?;
    require_different_person(name, proposer, msg!("removal-proposer-is-executor"))?;
    access::refuse_leaving_person(rows, name)?;
    if executor.roles.iter().any(|role| Act::SecretExecute.roles().contains(role)) {
        return Ok(());
    }
    Err(role_refusal(&executor, msg!("to-execute-the-removal"), Act::SecretExecute.roles(), Rule::B10).into())
}

/// Whether somebody could have been named as the executor of this removal, and is not.
pub(crate) fn check_replacement_executor(rows: &dyn Rows, row: &RemovalRow, name: &PrincipalId) -> Result<(), Stop> {
    check_executor(rows, &row.proposer, name)?;
    require_different_person(name, &row.executor, msg!("replacement-same-person"))?;
    refuse_involved_person(name, row)?;
    access::read_principal(rows, name)?
        .map_or(Ok(()), |successor| require_within_units(&successor, row))
        .map_err(Stop::from)
}

pub(super) fn refuse_involved_person(who: &PrincipalId, row: &RemovalRow) -> Result<(), Refusal> {
    row.participants_and_their_steps().try_for_each(|(other, step)| {
        require_different_person(
            who,
            other,
            msg!("removal-person-already-involved", person = other, step = Message::term(step), removal = row.id),
        )
    })
}

pub(super) fn require_caller_is_executor(row: &RemovalRow, by: &PrincipalRow, what: Message) -> Result<(), Refusal> {
    if by.id == row.executor {
        return Ok(());
    }
    refuse!(
        NotYourStep,
        Rule::B10,
        msg!("removal-not-executor", person = by.id, removal = row.id, executor = row.executor, action = what),
        msg!("hint-ask-removal-executor", executor = row.executor)
    )
}

pub(super) fn require_within_units(principal: &PrincipalRow, row: &RemovalRow) -> Result<(), Refusal> {
    row.units.iter().try_for_each(|unit| require_within_unit(principal, unit))
}

pub(super) fn wrong_state_refusal(row: &RemovalRow, remedy: Message) -> Refusal {
    let state = match &row.state {
        RemovalState::Withdrawn(by, why) => msg!("withdrawn-by-person", person = by, reason = why),
        RemovalState::Proposed
        | RemovalState::SecrecyApproved
        | RemovalState::Approved
        | RemovalState::Signed
        | RemovalState::Executed
        | RemovalState::Closed => Message::term(row.state.name()),
    };
    Refusal::new(Reason::WrongState, Rule::B10, msg!("removal-wrong-state", removal = row.id, state), remedy)
}

/// As [`wrong_state_refusal`], for what comes later than where it stands: says what is missing, and by whom.
pub(super) fn missing_steps_refusal(row: &RemovalRow, remedy: Message) -> Refusal {
    let reason = match row.state {
        RemovalState::Proposed | RemovalState::SecrecyApproved => Reason::ApprovalMissing,
        RemovalState::Approved => Reason::SignatureInvalid,
        RemovalState::Signed | RemovalState::Executed | RemovalState::Closed | RemovalState::Withdrawn(..) => {
            return wrong_state_refusal(row, remedy);
        }
    };
    let missing = Joint::Comma.join(row.describe_missing_steps());
    Refusal::new(
        reason,
        Rule::B10,
        msg!("removal-steps-missing", removal = row.id, state = Message::term(row.state.name()), missing),
        remedy,
    )
}
