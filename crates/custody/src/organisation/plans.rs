//! Several changes of the cluster are carried out as they were planned together: all of them or none, and only while the cluster is what
//! they were planned for.
//!
//! ```text
//!  plan (writes nothing): what it moves, how long, what survives ──▶ somebody reads it ──▶ apply: still the same cluster? ──▶ done
//!                                                                                            └─ no: says what is different, does nothing
//! ```
//! `strongroom_machine` compares and tries the changes; custody says who may, and records them.

use strongroom_profile::act::Act;
use strongroom_types::{DiskId, NodeId, RecordSeq, Refusal, Rule, msg};

use crate::{
    base::{check::check_required_field, record::Facts, step::Stop},
    organisation::machines::MachineChange,
    registers::decision::Decision,
};

/// Changes and classes of one plan.
const CHANGES_MAX: usize = 256;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ApplyPlan {
    /// In this order, after the classes.
    #[n(0)]
    pub changes: Vec<PlannedChange>,
    #[n(1)]
    pub classes: Vec<PlannedClass>,
    /// The cluster that it was planned for, a line for each node and class.
    #[n(2)]
    pub planned_for: Vec<String>,
    #[n(3)]
    pub reason: String,
    /// Why it cannot be: the cluster is another one by now, or the topology refuses a change.
    #[n(4)]
    pub impossible: Option<Refusal>,
}

/// A change of a node, of one disk of it, or of all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PlannedChange {
    /// 0 where all are meant.
    #[n(0)]
    pub node: NodeId,
    /// None for the whole node.
    #[n(1)]
    pub disk: Option<DiskId>,
    #[n(2)]
    pub change: MachineChange,
}

/// Another scheme or promise of a storage class, for footage to come.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct PlannedClass {
    #[n(0)]
    pub name: String,
    /// Such as `survive-district`; empty for that of now.
    #[n(1)]
    pub promise: String,
    /// The widest scheme, such as `6+3`.
    #[n(2)]
    pub scheme: String,
}

impl ApplyPlan {
    /// The plan, as a record names it.
    fn describe(&self) -> String {
        let classes = self
            .classes
            .iter()
            .map(|class| [&class.name, &class.promise, &class.scheme].map(String::as_str).join(" ").replace("  ", " "));
        let changes = self.changes.iter().map(|planned| match (planned.node, planned.disk) {
            (NodeId(0), _) => planned.change.state_name().to_owned(),
            (node, None) => format!("{node}: {}", planned.change.state_name()),
            (node, Some(disk)) => format!("{node} {}: {}", disk.short(), planned.change.state_name()),
        });
        classes.chain(changes).collect::<Vec<_>>().join("; ")
    }
}

pub(crate) fn apply_cluster_plan(decision: &mut Decision<'_>, command: &ApplyPlan) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::ClusterApply)?;
    check_required_field(msg!("the-reason"), &command.reason, Rule::C3)?;
    if command.changes.len() + command.classes.len() > CHANGES_MAX {
        return Err(Refusal::invalid(msg!("plan-too-many-changes", max = CHANGES_MAX)).into());
    }
    if let Some(refusal) = &command.impossible {
        return Err(refusal.clone().into());
    }
    let facts: Facts = facts!(State = command.describe(), ReasonGiven = &command.reason);
    Ok(decision.append_record(Act::ClusterApply, Rule::C3, Vec::new(), facts))
}
