//! Maintenance 停机维护 that operators announce. While it lasts, a node's silence starts no rebuild.
//!
//! It always has an end, because a forgotten one would leave footage without its redundancy.

use strongroom_profile::act::Act;
use strongroom_types::{
    Cite, NodeId, PrincipalId, RecordSeq, Refusal, Rule, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
    time::DAY_MS,
};

use crate::{
    base::{check::check_reason, record::Fact, step::Stop},
    registers::decision::Decision,
};

/// The newest announcement for each node.
pub const MAINTENANCES: Table<NodeId, MaintenanceRow> = Table::new(223, "maintenances");

const LENGTH_MS_MAX: i64 = 7 * DAY_MS;
const AHEAD_MS_MAX: i64 = 90 * DAY_MS;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct MaintenanceRow {
    #[n(0)]
    pub from: UnixMillis,
    #[n(1)]
    pub until: UnixMillis,
    #[n(2)]
    pub by: PrincipalId,
    #[n(3)]
    pub reason: String,
}

/// Replaces what was announced for these nodes.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AnnounceMaintenance {
    #[n(0)]
    pub nodes: Vec<NodeId>,
    /// None for now.
    #[n(1)]
    pub from: Option<UnixMillis>,
    /// None ends it.
    #[n(2)]
    pub length_ms: Option<i64>,
    #[n(3)]
    pub reason: String,
    /// One of the nodes that the cluster does not have; `strongroom_machine` fills it in.
    #[n(4)]
    pub unknown: Option<NodeId>,
}

/// When the maintenance ends that a node is in at this time.
pub fn current_maintenance_end(rows: &dyn Rows, node: NodeId, now: UnixMillis) -> Result<Option<UnixMillis>, RowError> {
    Ok(MAINTENANCES.read(rows, &node)?.filter(|row| (row.from..row.until).contains(&now)).map(|row| row.until))
}

pub(crate) fn announce(decision: &mut Decision<'_>, command: &AnnounceMaintenance) -> Result<RecordSeq, Stop> {
    let by = decision.authorize_agency_wide(Act::NodeMaintenance)?;
    check_reason(&command.reason)?;
    if !(1..=limits::PAGE_ROWS_MAX).contains(&command.nodes.len()) {
        return Err(Refusal::invalid(msg!("hint-name-nodes-or-district")).into());
    }
    if let Some(node) = command.unknown {
        return Err(Refusal::not_found(msg!("the-node", node)).into());
    }
    let names: Vec<_> = command.nodes.iter().map(NodeId::to_string).collect();
    let mut facts = facts!(Node = names.join(" "), ReasonGiven = &command.reason);
    if let Some(length_ms) = command.length_ms {
        let from = command.from.unwrap_or(decision.wall);
        let until = from.plus_ms(length_ms);
        if !(1..=LENGTH_MS_MAX).contains(&length_ms)
            || until <= decision.wall
            || from.ms_since(decision.wall) > AHEAD_MS_MAX
        {
            return Err(Refusal::invalid(msg!("maintenance-time-invalid")).into());
        }
        let row = MaintenanceRow { from, until, by: by.id, reason: command.reason.clone() };
        command.nodes.iter().for_each(|node| MAINTENANCES.write(decision.rows, node, &row));
        facts.extend([(Fact::From, from.into()), (Fact::To, until.into())]);
    } else {
        let mut ends = Vec::new();
        for node in &command.nodes {
            ends.extend(MAINTENANCES.read(&*decision.rows, node)?.map(|row| row.until));
        }
        if ends.iter().all(|until| *until <= decision.wall) {
            let message = msg!("maintenance-not-announced", nodes = names.join(" "));
            refuse!(WrongState, Cite::NONE, message, msg!("hint-see-maintenance"));
        }
        command.nodes.iter().for_each(|node| MAINTENANCES.remove(decision.rows, node));
        facts.insert(Fact::To, decision.wall.into());
    }
    Ok(decision.append_record(Act::NodeMaintenance, Rule::C3, Vec::new(), facts))
}
