//! Turns the request of a machine that joins into a command of the topology.

use strongroom_custody::base::cluster::CLUSTER;
use strongroom_ledger::KeyName;
use strongroom_topology as topology;
use strongroom_types::{
    Message, NodeId, Refusal, msg,
    rows::{RowError, Rows},
};

use crate::node_request::NodeRequest;

/// Builds a machine's registration in this cluster from its node request.
pub(super) fn registration_from_request(
    rows: &dyn Rows,
    node: NodeId,
    request: &[u8],
) -> Result<Result<topology::Registration, Refusal>, RowError> {
    let Some(cluster) = CLUSTER.read(rows, &())? else { return Ok(Err(Refusal::not_found(Message::term("cluster")))) };
    let request = match NodeRequest::from_bytes(request) {
        Ok(request) => request,
        Err(error) => return Ok(Err(Refusal::invalid(error))),
    };
    let named = cluster.origin.parse::<KeyName>().and_then(|origin| request.to_registration(node, &origin));
    Ok(named.map_err(|error| Refusal::invalid(msg!("node-keys-unnamed", error))))
}

/// The topology command for an approved machine.
pub(super) const fn admission_command(registration: topology::Registration, renews: bool) -> topology::Command {
    if renews { topology::Command::ReplaceKeys(registration) } else { topology::Command::RegisterNode(registration) }
}
