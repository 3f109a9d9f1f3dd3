//! Who may supervise 监销 the execution of a batch or a removal, and who may sign for it.

use strongroom_profile::act::Act;
use strongroom_types::{Message, PrincipalId, Refusal, Role, Rule, UnitId, msg};

use super::row::ExecutionRow;
use crate::{
    base::{check::join_names, step::Stop},
    registers::{
        access::{self, PrincipalRow, require_different_person, require_within_unit, role_refusal},
        decision::Decision,
    },
};

/// Roles whose holders may supervise a disposal.
const SUPERVISORS: &[Role] = Act::DisposalSign.roles();

/// How many supervisors there are.
pub(crate) const SUPERVISORS_COUNT: usize = 2;

/// Refuses a signer who is not a supervisor of this execution, or who has signed already.
pub(crate) fn check_supervisor_may_sign(
    what: Message,
    execution: &ExecutionRow,
    supervisor: &PrincipalRow,
) -> Result<(), Refusal> {
    if !execution.supervisors.contains(&supervisor.id) {
        refuse!(
            RoleNotAllowed,
            Rule::C4,
            msg!("disposal-signer-not-supervisor", person = supervisor.id, disposal = what),
            msg!("hint-disposal-supervisors", supervisors = join_names(&execution.supervisors))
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
    require_different_person(first, second, msg!("disposal-supervisors-same-person"))?;
    supervisors.iter().try_for_each(|name| check_supervisor(decision, (units, proposer), &executor.id, name))
}

pub(super) fn check_supervisor(
    decision: &Decision<'_>,
    (units, proposer): (&[UnitId], &PrincipalId),
    executor: &PrincipalId,
    name: &PrincipalId,
) -> Result<(), Stop> {
    let known = access::read_principal(&*decision.rows, name)?.filter(|known| known.revoked_at.is_none());
    let supervisor = known.ok_or_else(|| Refusal::not_found(msg!("the-unrevoked-principal", principal = name)))?;
    if !supervisor.roles.iter().any(|role| SUPERVISORS.contains(role)) {
        return Err(role_refusal(&supervisor, msg!("to-supervise-disposal"), SUPERVISORS, Rule::C4).into());
    }
    units.iter().try_for_each(|unit| require_within_unit(&supervisor, unit))?;
    require_different_person(name, executor, msg!("disposal-executor-is-supervisor"))?;
    Ok(require_different_person(name, proposer, msg!("disposal-proposer-is-supervisor"))?)
}
