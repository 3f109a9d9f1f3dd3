//! Whether enough people are there: whoever asks, approves and hands out are different people (rule C5), and who holds
//! several roles takes one step only. Whoever asks is told that at once, and not after the head has signed.

use std::collections::BTreeSet;

use strongroom_profile::{acts::ActRule, chain::Chain};
use strongroom_types::{
    Joint, Message, PrincipalId, Reason, Refusal, Role, UnixMillis, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{check::all_rows, step::Stop},
    item::read_sealed,
    keeping::transfer::check_rights_over_item,
    registers::access::{self, PRINCIPALS, PrincipalRow},
    request::{
        self, RequestRow, RequestStatus,
        approval::ApprovalRow,
        mandate::{self, Asked},
    },
};

/// A step that is still to be taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Approve(Role),
    HandOut,
}

/// A step with everybody who can take it, as long as they take no other.
struct Able {
    step: Step,
    people: BTreeSet<PrincipalId>,
}

/// Refuses a request that nobody could carry to its end.
/// Refuses with `SAME_PERSON` where everybody who could take a step takes another, with `NOT_FOUND` where nobody could.
pub(crate) fn refuse_unstaffable_request(
    rows: &dyn Rows,
    row: &RequestRow,
    rule: &ActRule,
    now: UnixMillis,
) -> Result<(), Stop> {
    let ways = possible_step_sets(rows, row, rule, now)?;
    let Some(stuck) = dead_end_steps(&ways, None) else { return Ok(()) };
    let (steps, roles) = describe_step(&stuck, rule);
    let is_taken = ways.iter().flatten().any(|able| stuck.contains(&able.step) && !able.people.is_empty());
    let (reason, message) = match is_taken {
        true => (Reason::SamePerson, msg!("request-no-separate-person-left", steps)),
        false => (Reason::NotFound, msg!("request-no-eligible-person", steps)),
    };
    let remedy = msg!("hint-register-another-role-holder", roles);
    Err(Refusal::new(reason, &rule.source, message, remedy).into())
}

/// Who holds several roles and must leave one step to others, because nobody would be left for the next.
pub fn role_conflict_warnings(
    rows: &dyn Rows,
    row: &RequestRow,
    rule: &ActRule,
    now: UnixMillis,
) -> Result<Vec<Message>, Stop> {
    if request::status_at(row, rule, now) != RequestStatus::Pending {
        return Ok(Vec::new());
    }
    let ways = possible_step_sets(rows, row, rule, now)?;
    let mut warnings = Vec::new();
    for able in ways.iter().flatten().filter(|able| able.step != Step::HandOut) {
        for person in &able.people {
            let Some(stuck) = dead_end_steps(&ways, Some((able.step, person))) else { continue };
            let (steps, roles) = describe_step(&stuck, rule);
            let (own, _) = describe_step(&[able.step], rule);
            let warning = msg!("request-step-would-block-others", person, own_step = own, steps, roles);
            if !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
    }
    Ok(warnings)
}

/// The name of one of these steps, and the roles that can take it. Handing out comes last, and counts most.
fn describe_step(steps: &[Step], rule: &ActRule) -> (Message, Message) {
    let names = |roles: &[Role]| Joint::Or.join_terms(roles);
    let approving = steps.iter().map(|step| match step {
        Step::Approve(role) => Some(*role),
        Step::HandOut => None,
    });
    match approving.collect::<Option<Vec<_>>>() {
        Some(roles) => (msg!("to-approve-as-role", roles = names(&roles)), names(&roles)),
        None => (msg!("to-hand-out"), names(&rule.executors)),
    }
}

/// The steps at which every way ends, of those that lead furthest; none where one leads to the end. `done` is a step that
/// somebody has taken then.
fn dead_end_steps(ways: &[Vec<Able>], done: Option<(Step, &PrincipalId)>) -> Option<Vec<Step>> {
    let mut furthest = (0, Vec::new());
    for way in ways {
        let left: Vec<_> = way.iter().filter(|able| done.is_none_or(|(step, _)| step != able.step)).collect();
        let step = first_unstaffed_step(&left, &mut done.iter().map(|(_, person)| *person).collect())?;
        let behind = left.iter().rev().position(|able| able.step == step);
        let at = left.len() - behind.unwrap_or_default();
        if at > furthest.0 {
            furthest = (at, vec![step]);
        } else if at == furthest.0 && !furthest.1.contains(&step) {
            furthest.1.push(step);
        }
    }
    Some(furthest.1)
}

/// The first step for which nobody is left, whoever takes the others; none where each can have somebody of its own.
fn first_unstaffed_step<'a>(steps: &[&'a Able], taken: &mut Vec<&'a PrincipalId>) -> Option<Step> {
    let (able, rest) = steps.split_first()?;
    let mut lacks = able.step;
    // As many as there are steps are always enough: no more can be taken.
    let free: Vec<_> = able.people.iter().filter(|person| !taken.contains(person)).take(steps.len()).collect();
    for person in free {
        taken.push(person);
        let next = first_unstaffed_step(rest, taken);
        taken.pop();
        lacks = next?;
    }
    Some(lacks)
}

/// The sets of steps that each lead to the end, with who can take them.
fn possible_step_sets(
    rows: &dyn Rows,
    row: &RequestRow,
    rule: &ActRule,
    now: UnixMillis,
) -> Result<Vec<Vec<Able>>, Stop> {
    let units = request::units_of_items(rows, row)?;
    let asked = Asked { row, rule, units: &units, now };
    let given = request::approved_roles(row);
    let people: Vec<_> = all_rows(&PRINCIPALS, rows)?
        .into_iter()
        .filter(|person| person.revoked_at.is_none() && person.id != row.requester)
        .collect();
    let mut able = Vec::new();
    let open = rule.approvers.roles_still_needed(&given).into_iter().map(Step::Approve);
    for step in open.chain([Step::HandOut]) {
        let mut can = BTreeSet::new();
        for person in &people {
            if is_eligible_for_step(rows, step, person, &asked)? {
                can.insert(person.id.clone());
            }
        }
        able.push(Able { step, people: can });
    }
    let of = |step| able.iter().find(|able| able.step == step).map_or_else(BTreeSet::new, |able| able.people.clone());
    let way = |roles: BTreeSet<Role>| {
        let roles = roles.into_iter().filter(|role| !given.contains(role)).map(Step::Approve);
        roles.chain([Step::HandOut]).map(|step| Able { step, people: of(step) }).collect()
    };
    Ok(sufficient_role_sets(&rule.approvers).into_iter().map(way).collect())
}

/// Sets of roles that are each enough for a chain.
fn sufficient_role_sets(chain: &Chain) -> Vec<BTreeSet<Role>> {
    match chain {
        Chain::Role(role) => vec![BTreeSet::from([*role])],
        Chain::Any(parts) => parts.iter().flat_map(sufficient_role_sets).collect(),
        Chain::All(parts) => parts.iter().fold(vec![BTreeSet::new()], |before, part| {
            let next = sufficient_role_sets(part);
            before.iter().flat_map(|one| next.iter().map(move |other| one | other)).collect()
        }),
    }
}

fn is_eligible_for_step(rows: &dyn Rows, step: Step, person: &PrincipalRow, asked: &Asked<'_>) -> Result<bool, Stop> {
    let spoken = asked.row.approvals.iter();
    let (took_part, holds) = match step {
        Step::Approve(role) => (
            spoken.flat_map(ApprovalRow::participants).any(|who| *who == person.id),
            person.roles.contains(&role) || may_approve_by_mandate(rows, role, person, asked)?,
        ),
        Step::HandOut => (
            spoken.flat_map(ApprovalRow::deciders).any(|who| *who == person.id),
            person.roles.iter().any(|role| asked.rule.executors.contains(role))
                && (!asked.rule.owning_unit || person.unit.is_some()),
        ),
    };
    Ok(holds && !took_part && has_item_rights_for_step(rows, step, &person.id, asked)?)
}

/// Whether a mandate lets them approve in this role.
fn may_approve_by_mandate(
    rows: &dyn Rows,
    role: Role,
    person: &PrincipalRow,
    asked: &Asked<'_>,
) -> Result<bool, RowError> {
    match mandate::usable_mandate(rows, &person.id, asked, &[role]) {
        Ok(found) => Ok(found.is_some()),
        Err(Stop::Refused(_)) => Ok(false),
        Err(Stop::Rows(error)) => Err(error),
    }
}

fn has_item_rights_for_step(
    rows: &dyn Rows,
    step: Step,
    person: &PrincipalId,
    asked: &Asked<'_>,
) -> Result<bool, Stop> {
    let Some(person) = access::read_principal(rows, person)? else { return Ok(false) };
    let covers = asked.units.iter().all(|unit| person.covers_unit(unit));
    if covers || (asked.rule.owning_unit && step == Step::HandOut) {
        return Ok(covers);
    }
    for item in &asked.row.items {
        match read_sealed(rows, *item).and_then(|row| check_rights_over_item(rows, &person, *item, &row)) {
            Ok(()) => {}
            Err(Stop::Refused(_)) => return Ok(false),
            Err(stop @ Stop::Rows(_)) => return Err(stop),
        }
    }
    Ok(true)
}
