//! Applies an operator's decision about a node or a disk to the topology.

use strongroom_custody::organisation::machines::{ChangeMachine, MachineChange};
use strongroom_topology::{
    self as topology, DiskState, NodeOrDisk, NodeState, NodeUpdate, Reachability, ReachabilityNote, RebalanceStep,
};
use strongroom_types::{
    Refusal,
    rows::{RowError, Rows},
};

use crate::{media, time::time_without_trial_offset};

/// Applies an operator's decision about a node or disk. On an overlay it is a dry run. It writes no record, because the
/// decision has its own. The inner refusal is the topology's.
pub fn apply_machine_change(rows: &mut dyn Rows, told: &ChangeMachine) -> Result<Result<(), Refusal>, RowError> {
    for command in to_topology_commands(rows, told)? {
        if let Err(refusal) = topology::apply(rows, &command)? {
            return Ok(Err(refusal));
        }
    }
    if told.change == MachineChange::LostIn(0) {
        media::stop_awaiting_disks(rows, NodeOrDisk { node: told.node, disk: told.disk })?;
    }
    media::update_removed_and_awaited_media(rows).map(Ok)
}

/// Translates a decision into topology commands.
fn to_topology_commands(rows: &dyn Rows, told: &ChangeMachine) -> Result<Vec<topology::Command>, RowError> {
    let node = told.node;
    let part = NodeOrDisk { node, disk: told.disk };
    let row = topology::read::node(rows, node)?;
    let state = |state| match told.disk {
        Some(disk) if state == NodeState::InService => {
            topology::Command::SetDiskState { node, disk, state: DiskState::InService }
        }
        Some(disk) => topology::Command::SetDiskState { node, disk, state: DiskState::Draining },
        None => topology::Command::SetNodeState { node, state },
    };
    Ok(match (told.change, told.disk, row) {
        (MachineChange::Drain, ..) => vec![state(NodeState::Draining)],
        (MachineChange::Undrain, ..) => vec![state(NodeState::InService)],
        (MachineChange::LostIn(ms), ..) => {
            let says = Reachability::LostIn(ms);
            let at = time_without_trial_offset(rows)?;
            vec![topology::Command::NoteReachability(ReachabilityNote { part, says, at })]
        }
        (MachineChange::Rebalance, ..) => {
            vec![topology::Command::SteerRebalance(RebalanceStep::Begin { at: time_without_trial_offset(rows)? })]
        }
        (MachineChange::PauseRebalance(ms), ..) => {
            let until = time_without_trial_offset(rows)?.plus_ms(i64::try_from(ms).unwrap_or(i64::MAX));
            vec![topology::Command::SteerRebalance(RebalanceStep::Rest { until })]
        }
        (MachineChange::EndRebalance, ..) => vec![topology::Command::SteerRebalance(RebalanceStep::End)],
        (MachineChange::Remove, Some(gone), Some(row)) => {
            let disks = row.disks.into_iter().filter(|disk| disk.id != gone).collect();
            let client_address = row.client_address;
            let peer_address = row.peer_address;
            let labels = row.labels;
            vec![topology::Command::UpdateNode(NodeUpdate { node, client_address, peer_address, labels, disks })]
        }
        (MachineChange::Remove, _, row) => {
            let is_lost = topology::unreachable::unreachable_nodes_and_disks(rows)?
                .iter()
                .any(|away| away.lost && away.part == part);
            let before = match row.map(|row| row.state) {
                // A lost node needs no drain: either its slots have moved, or the next step is refused.
                Some(NodeState::InService) if is_lost => &[NodeState::Draining, NodeState::Drained][..],
                Some(NodeState::Draining) => &[NodeState::Drained],
                _ => &[],
            };
            before.iter().chain(&[NodeState::Removed]).map(|step| state(*step)).collect()
        }
    })
}
