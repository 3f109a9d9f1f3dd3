//! Two people give a disk of a lost node to another node, with the shards that are on it (rule C3).

use strongroom_profile::act::Act;
use strongroom_types::{DiskId, MediumFate, NodeId, RecordSeq, Refusal, Rule, msg};

use crate::{
    base::{record::Fact, step::Stop},
    disposal::erasure::{ErasureSite, closing},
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

pub(crate) fn transfer(decision: &mut Decision<'_>, command: &TransferDisk) -> Result<RecordSeq, Stop> {
    let (_, mut facts) = orphans::sign(decision, Act::DiskTransfer, &[(command.disk, command.to)], &command.reason)?;
    if let Some(refusal) = &command.impossible {
        return Err(refusal.clone().into());
    }
    // Certificates that are not signed yet rest on that fate, so those who vouched for it must correct it first.
    if closing::signed_fate(&*decision.rows, ErasureSite::Disk(command.disk))?.is_some_and(MediumFate::is_known) {
        let disk = command.disk;
        refuse!(WrongState, Rule::C4, msg!("disk-signed-as-gone", disk), msg!("hint-correct-fate-first", disk));
    }
    facts.insert(Fact::Disk, command.disk.as_bytes().as_slice().into());
    facts.insert(Fact::Node, command.to.to_string().into());
    Ok(decision.record(Act::DiskTransfer, Rule::C3, Vec::new(), facts))
}
