//! Legal and the head put another person in the place of one whom a disposal or a removal waits for: a supervisor who has not
//! signed, or the executor of a removal. The certificate shows a supervisor's replacement.

use strongroom_profile::act::Act;
use strongroom_types::{BatchId, Message, PrincipalId, RecordSeq, Rule, UnitId, msg, rows::Table};

use crate::{
    base::{
        check::check_reason,
        record::{Fact, Value},
        step::{RoleStepRow, Stop},
    },
    disposal::{BatchState, ExecutionRow, batches, removal, removals, series, supervisors},
    registers::{
        access::{self, require_different_person, require_within_unit},
        decision::Decision,
        two_person,
    },
};

/// Replacements that one office has signed.
pub const PROPOSED: Table<(BatchId, PrincipalId), (ReplacePerson, RoleStepRow)> = Table::new(212, "replacements");

/// Replacements of supervisors in one matter.
const REPLACED_MAX: usize = 32;

/// Each of the two offices gives the same command.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ReplacePerson {
    /// The number of a batch, a series or a removal.
    #[n(0)]
    pub matter: BatchId,
    #[n(1)]
    pub person: PrincipalId,
    #[n(2)]
    pub successor: PrincipalId,
    #[n(3)]
    pub reason: String,
}

/// Answers with the record, and whether this was the second step.
pub(crate) fn sign_person_replacement(
    decision: &mut Decision<'_>,
    command: &ReplacePerson,
) -> Result<(RecordSeq, bool), Stop> {
    let by = decision.authorize(Act::DisposalReplace)?;
    check_reason(&command.reason)?;
    require_different_person(&by.id, &command.successor, msg!("replacement-names-decider"))?;
    let key = (command.matter, command.person.clone());
    let first = match PROPOSED.read(&*decision.rows, &key)?.filter(|(said, _)| said.successor == command.successor) {
        Some((_, first)) => {
            two_person::is_first_signature_valid(&*decision.rows, &first, decision.wall)?.then_some(first)
        }
        None => None,
    };
    let seq = decision.next_seq();
    let mut signatures = Vec::from_iter(first.clone());
    let decided = two_person::add_legal_or_head_signature(decision, &by, &mut signatures)?;
    let facts = facts!(..decided, Before = &command.person, After = &command.successor, ReasonGiven = &command.reason);
    match &signatures[..] {
        [only] => PROPOSED.write(decision.rows, &key, &(command.clone(), only.clone())),
        _ => PROPOSED.remove(decision.rows, &key),
    }
    let record = |decision: &mut Decision<'_>, about: (Fact, Value)| {
        decision.append_record(
            Act::DisposalReplace,
            Rule::C4,
            Vec::new(),
            facts.clone().into_iter().chain([about]).collect(),
        )
    };
    if let Some(mut row) = removals::find_by_number(&*decision.rows, command.matter)? {
        row.units.iter().try_for_each(|unit| require_within_unit(&by, unit))?;
        if row.is_open() && row.executor == command.person {
            removal::check_replacement_executor(&*decision.rows, &row, &command.successor)?;
            row.executor = command.successor.clone();
        } else {
            replace_supervisor(decision, (&row.units, &row.proposer), row.execution.as_deref_mut(), command)?;
        }
        record(decision, (Fact::Removal, row.id.into()));
        if first.is_some() {
            removals::write_removal(decision.rows, &row);
        }
        return Ok((seq, first.is_some()));
    }
    let row = batches::read_batch(&*decision.rows, command.matter)?;
    series::refuse_batch_of_series(&row)?;
    row.units.iter().try_for_each(|unit| require_within_unit(&by, unit))?;
    let members = first
        .as_ref()
        .map(|_| series::member_batches_in_state(&*decision.rows, &row, &BatchState::Executed))
        .transpose()?;
    for mut row in [row].into_iter().chain(members.into_iter().flatten()) {
        replace_supervisor(decision, (&row.units, &row.proposer), row.execution.as_deref_mut(), command)?;
        record(decision, (Fact::Batch, row.id.into()));
        if first.is_some() {
            batches::write_batch(decision.rows, &row);
        }
    }
    Ok((seq, first.is_some()))
}

/// Replaces a supervisor, by the record that comes next.
fn replace_supervisor(
    decision: &Decision<'_>,
    among: (&[UnitId], &PrincipalId),
    execution: Option<&mut ExecutionRow>,
    ReplacePerson { person, successor, .. }: &ReplacePerson,
) -> Result<(), Stop> {
    let awaits = |execution: &&mut ExecutionRow| {
        execution.supervisors.contains(person) && execution.signatures.iter().all(|step| step.by != *person)
    };
    let Some(execution) = execution.filter(awaits) else {
        let message = msg!("replacement-person-not-awaited", person);
        let remedy = msg!("hint-replace-awaited-person");
        refuse!(WrongState, Rule::C4, message, remedy);
    };
    if execution.replaced.len() >= REPLACED_MAX {
        let message = msg!("replacements-too-many", max = REPLACED_MAX);
        refuse!(WrongState, Rule::C4, message, Message::none());
    }
    for supervisor in &execution.supervisors {
        require_different_person(successor, supervisor, msg!("disposal-supervisors-same-person"))?;
    }
    supervisors::check_supervisor(decision, among, &execution.step.by, successor)?;
    access::refuse_leaving_person(&*decision.rows, successor)?;
    execution.supervisors.iter_mut().filter(|name| *name == person).for_each(|name| name.clone_from(successor));
    execution.replaced.push(decision.next_seq());
    Ok(())
}
