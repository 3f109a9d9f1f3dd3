//! Two people give a disk of a lost node to another node, with the shards that are on it (rule C3).

use strongroom_profile::act::Act;
use strongroom_types::{DiskId, NodeId, RecordSeq, Refusal, Rule};

use crate::{
    base::{record::Fact, step::Stop},
    disposal::erasure::closing,
    organisation::orphans,
    registers::decision::Decision,
};

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct TransferDisk {
    #[n(0)]
    pub disk: DiskId,
    /// The node that gets it.
    #[n(1)]
    pub to: NodeId,
    #[n(2)]
    pub reason: String,
    /// Why the topology refuses it. `strongroom_machine` fills it in.
    #[n(3)]
    pub impossible: Option<Refusal>,
}

pub(crate) fn sign_disk_transfer(decision: &mut Decision<'_>, command: &TransferDisk) -> Result<RecordSeq, Stop> {
    let (_, mut facts) =
        orphans::add_signature(decision, Act::DiskTransfer, &[(command.disk, command.to)], &command.reason)?;
    if let Some(refusal) = &command.impossible {
        return Err(refusal.clone().into());
    }
    closing::disk_return_refusal(&*decision.rows, command.disk)?.map_or(Ok(()), Err)?;
    facts.insert(Fact::Disk, command.disk.as_bytes().as_slice().into());
    facts.insert(Fact::Node, command.to.to_string().into());
    Ok(decision.append_record(Act::DiskTransfer, Rule::C3, Vec::new(), facts))
}
