//! Applies a plan of several cluster changes, after a dry run on an overlay, if the cluster has not changed since the
//! plan was made.

use std::collections::BTreeSet;

use strongroom_custody::organisation::{
    machines::ChangeMachine,
    plans::{ApplyPlan, PlannedChange, PlannedClass},
};
use strongroom_topology::{self as topology, ClassRow};
use strongroom_types::{
    Joint, Reason, Refusal, Rule, argument, msg,
    rows::{RowError, Rows},
};

use crate::machine::changes::apply_machine_change;

/// The most differences that a refusal lists.
const NAMED_MAX: usize = 5;

/// Applies a plan if the cluster has not changed since it was made. On an overlay it is a dry run. The inner refusal
/// lists the differences, or is the topology's.
pub fn apply_plan(rows: &mut dyn Rows, told: &ApplyPlan) -> Result<Result<(), Refusal>, RowError> {
    if let Err(refusal) = check_topology_unchanged(&told.planned_for, &topology::read::summary_lines(rows)?) {
        return Ok(Err(refusal));
    }
    for class in &told.classes {
        let defined = match planned_class_row(rows, class)? {
            Ok(class) => topology::apply(rows, &topology::Command::DefineClass(class))?.map(|_| ()),
            Err(refusal) => Err(refusal),
        };
        if defined.is_err() {
            return Ok(defined);
        }
    }
    for PlannedChange { node, disk, change } in told.changes.iter().copied() {
        let asked = ChangeMachine { node, disk, change, reason: String::new(), impossible: None };
        let changed = apply_machine_change(rows, &asked)?;
        if changed.is_err() {
            return Ok(changed);
        }
    }
    Ok(Ok(()))
}

/// Refuses a plan that was made for another cluster state, and lists the differences.
fn check_topology_unchanged(planned_for: &[String], now: &[String]) -> Result<(), Refusal> {
    let [before, after] = [planned_for, now].map(|lines| lines.iter().collect::<BTreeSet<_>>());
    let gone = before.difference(&after).map(|line| msg!("plan-line-removed", line));
    let new = after.difference(&before).map(|line| msg!("plan-line-added", line));
    let differences: Vec<_> = gone.chain(new).take(NAMED_MAX).collect();
    if differences.is_empty() {
        return Ok(());
    }
    let message = msg!("cluster-plan-outdated", differences = Joint::Comma.join(differences));
    Err(Refusal::new(Reason::WrongState, Rule::C3, message, msg!("hint-plan-cluster-again")))
}

/// The class after the planned change. If the plan gives no durability policy, the current one stays.
fn planned_class_row(rows: &dyn Rows, class: &PlannedClass) -> Result<Result<ClassRow, Refusal>, RowError> {
    let (name, widest) =
        match (class.name.parse::<topology::ClassName>(), class.scheme.parse::<strongroom_types::ErasureScheme>()) {
            (Ok(name), Ok(widest)) => (name, widest),
            (Err(error), _) => return Ok(Err(Refusal::invalid(argument!(error)))),
            (_, Err(error)) => return Ok(Err(Refusal::invalid(argument!(error)))),
        };
    let Some(known) = topology::read::class(rows, &name)? else {
        return Ok(Err(Refusal::not_found(msg!("the-storage-class", class = name))));
    };
    let promise =
        if class.promise.is_empty() { Ok(known.promise) } else { class.promise.parse::<topology::DurabilityPolicy>() };
    Ok(promise.map(|promise| ClassRow { name, promise, widest }).map_err(|error| Refusal::invalid(argument!(error))))
}
