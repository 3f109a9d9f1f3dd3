//! Operators' order that nodes give up the catalogue, or take it. `strongroom_topology::kinds` has the guards, and
//! `strongroom_machine` asks them.

use strongroom_profile::act::Act;
use strongroom_types::{NodeId, RecordSeq, Refusal, Rule};

use crate::{
    base::{check::check_reason, step::Stop},
    registers::decision::Decision,
};

/// Makes nodes storage nodes, or catalogue nodes.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct SetKind {
    #[n(0)]
    pub nodes: Vec<NodeId>,
    /// Whether they become storage nodes, or else catalogue nodes.
    #[n(1)]
    pub storage: bool,
    /// Whether a district may lose its last catalogue node.
    #[n(2)]
    pub last_in_district: bool,
    #[n(3)]
    pub reason: String,
    /// Why it cannot be: the node that took the call knows who answers, and `strongroom_machine` what the topology refuses.
    #[n(4)]
    pub impossible: Option<Refusal>,
}

pub(crate) fn record_node_kind_change(decision: &mut Decision<'_>, command: &SetKind) -> Result<RecordSeq, Stop> {
    decision.authorize_agency_wide(Act::NodeKind)?;
    check_reason(&command.reason)?;
    if let Some(refusal) = &command.impossible {
        return Err(refusal.clone().into());
    }
    let names: Vec<_> = command.nodes.iter().map(NodeId::to_string).collect();
    let kind = if command.storage { "storage" } else { "catalogue" };
    let facts = facts!(Node = names.join(" "), State = kind, ReasonGiven = &command.reason);
    Ok(decision.append_record(Act::NodeKind, Rule::C3, Vec::new(), facts))
}
