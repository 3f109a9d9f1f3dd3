//! The disks that have not yet said, after a restore, which items they have erased (rule C4).
//!
//! Restored metadata may hold an item that was disposed of or removed later, and any disk may be the one that remembers
//! it. So while a disk is silent, no item from before the restore is read, stored again or marked as lost. People end
//! that: an operator declares the disk lost, or legal and the head end the freeze.

use std::collections::BTreeSet;

use strongroom_types::{
    DiskId, Joint, NodeId, Reason, RecordSeq, Refusal, Rule, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::subtable::{Number, Subtable},
    registers::freeze::{self, FREEZE},
};

const AWAITED: Subtable<DiskId, AwaitedDisk> = Subtable::new(Number::DisksAwaited, "disks_awaited");
/// Nodes that joined after the restored state. Which disks they have is known only once they are readmitted.
const LATER_NODES: Subtable<NodeId, NodeId> = Subtable::new(Number::NodesAwaited, "nodes_awaited");
/// The restore after which each disk has answered last.
const ANSWERED: Subtable<DiskId, RecordSeq> = Subtable::new(Number::DisksAnswered, "disks_answered");

/// The most nodes that a refusal names.
const NAMED_MAX: usize = 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AwaitedDisk {
    #[n(0)]
    pub disk: DiskId,
    #[n(1)]
    pub node: NodeId,
}

/// The disks that are still waited for.
pub fn awaited_disks(rows: &(impl Rows + ?Sized)) -> Result<Vec<AwaitedDisk>, RowError> {
    if freeze::current_freeze(rows)?.is_none() {
        return Ok(Vec::new());
    }
    AWAITED.values_under_prefix(rows, &())
}

/// The nodes that are waited for, and have yet to be readmitted.
pub fn nodes_awaiting_readmission(rows: &(impl Rows + ?Sized)) -> Result<Vec<NodeId>, RowError> {
    if freeze::current_freeze(rows)?.is_none() {
        return Ok(Vec::new());
    }
    LATER_NODES.values_under_prefix(rows, &())
}

/// All nodes that are waited for, readmitted or not.
pub fn awaited_nodes(rows: &(impl Rows + ?Sized)) -> Result<BTreeSet<NodeId>, RowError> {
    Ok(awaited_disks(rows)?.iter().map(|awaited| awaited.node).chain(nodes_awaiting_readmission(rows)?).collect())
}

/// Why nothing is known yet of an item that was sealed in this record. None if it is known.
pub fn possible_erasure_refusal(rows: &(impl Rows + ?Sized), sealed: RecordSeq) -> Result<Option<Refusal>, RowError> {
    let Some(freeze) = freeze::current_freeze(rows)?.filter(|freeze| sealed < freeze.restore) else { return Ok(None) };
    let nodes = awaited_nodes(rows)?;
    Ok((!nodes.is_empty()).then(|| {
        let nodes = Joint::Comma.join(nodes.iter().take(NAMED_MAX).map(ToString::to_string));
        let message = msg!("item-may-be-erased", record = freeze.restore, nodes);
        Refusal::new(Reason::WrongState, Rule::C4, message, msg!("hint-start-or-declare-lost"))
    }))
}

/// Whether a disk has yet to answer, awaited or not. One that comes late can still show an erasure.
pub fn is_disk_answer_due(rows: &dyn Rows, disk: DiskId) -> Result<bool, RowError> {
    let restore = FREEZE.read(rows, &())?.map(|freeze| freeze.restore);
    Ok(restore > ANSWERED.read(rows, disk)?)
}

/// Waits for exactly these disks from now on.
pub fn set_awaited_disks(rows: &mut dyn Rows, disks: &[AwaitedDisk]) -> Result<(), RowError> {
    for awaited in AWAITED.values_under_prefix(rows, &())? {
        AWAITED.remove(rows, awaited.disk);
    }
    disks.iter().for_each(|awaited| AWAITED.write(rows, awaited.disk, awaited));
    Ok(())
}

/// Waits for the readmission of exactly these nodes from now on.
pub fn set_nodes_awaiting_readmission(rows: &mut dyn Rows, nodes: &[NodeId]) -> Result<(), RowError> {
    for node in LATER_NODES.values_under_prefix(rows, &())? {
        LATER_NODES.remove(rows, node);
    }
    nodes.iter().for_each(|node| LATER_NODES.write(rows, *node, node));
    Ok(())
}

/// Takes note that a disk has named all that it erased.
pub(crate) fn note_disk_answered(rows: &mut dyn Rows, disk: DiskId, restore: RecordSeq) {
    AWAITED.remove(rows, disk);
    ANSWERED.write(rows, disk, &restore);
}
