//! Keeps custody's registers of disks and replicas in line with the topology: those that have left the cluster, and
//! those whose answer a restore waits for.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{
    base::clock,
    disposal::erasure::{
        ErasureSite, closing,
        removed::{self, RemovedMedium},
    },
    organisation::restore::RestorePlan,
    registers::unanswered::{self, AwaitedDisk},
};
use strongroom_ledger::tree;
use strongroom_topology::{DiskRow, NodeOrDisk, NodeRow, NodeState, read};
use strongroom_types::{
    DiskId, NodeId, Reason, RecordSeq, Refusal,
    rows::{RowError, Rows},
};

/// Follows any change of the nodes or their disks.
pub(crate) fn update_removed_and_awaited_media(rows: &mut dyn Rows) -> Result<(), RowError> {
    let nodes = read::nodes(rows)?;
    let owners = disk_owners(&nodes);
    let gone = removed_media(rows, &nodes, &owners)?;
    removed::replace_all_media(rows, &gone)?;

    let awaited = unanswered::awaited_disks(rows)?;
    let owned = |awaited: &AwaitedDisk| Some(AwaitedDisk { node: *owners.get(&awaited.disk)?, ..*awaited });
    let staying: Vec<_> = awaited.iter().filter_map(owned).collect();
    if staying == awaited { Ok(()) } else { unanswered::set_awaited_disks(rows, &staying) }
}

/// After a restore, waits for every disk. An order that names new machines has given all old ones up.
pub(crate) fn await_disks_after_restore(rows: &mut dyn Rows, plan: &RestorePlan) -> Result<(), RowError> {
    unanswered::set_nodes_awaiting_readmission(
        rows,
        &plan.later_nodes.iter().map(|(node, _)| *node).collect::<Vec<_>>(),
    )?;
    // Until such a node is readmitted, it is a machine outside the cluster that may hold shards and keys.
    let mut outside = removed::read_disks_and_replicas(rows)?;
    let before = RecordSeq(tree::size(rows)?);
    let at = clock::read(rows)?.wall;
    for (node, disks) in &plan.later_nodes {
        let sites = disks.iter().copied().map(ErasureSite::Disk).chain([ErasureSite::Replica(*node)]);
        outside.extend(sites.map(|site| RemovedMedium { site, node: *node, left_with_node: true, before, at }));
    }
    removed::replace_all_media(rows, &outside)?;
    if !plan.machines.is_empty() {
        return unanswered::set_awaited_disks(rows, &[]);
    }
    let owners = disk_owners(&read::nodes(rows)?).into_iter();
    unanswered::set_awaited_disks(rows, &owners.map(|(disk, node)| AwaitedDisk { disk, node }).collect::<Vec<_>>())
}

/// Waits for the disks of a node that the restore waited for, now that it is readmitted.
pub(crate) fn await_readmitted_disks(rows: &mut dyn Rows, node: NodeId) -> Result<(), RowError> {
    let mut later = unanswered::nodes_awaiting_readmission(rows)?;
    let Some(position) = later.iter().position(|it| *it == node) else { return Ok(()) };
    later.remove(position);
    unanswered::set_nodes_awaiting_readmission(rows, &later)?;
    let mut awaited = unanswered::awaited_disks(rows)?;
    let disks = read::node(rows, node)?.into_iter().flat_map(|row| row.disks);
    awaited.extend(disks.map(|disk| AwaitedDisk { disk: disk.id, node }));
    unanswered::set_awaited_disks(rows, &awaited)
}

/// Waits also for the disks that a node has got since the restored state, unless the node has answered.
pub(crate) fn await_new_disks(rows: &mut dyn Rows, before: &NodeRow) -> Result<(), RowError> {
    let mut awaited = unanswered::awaited_disks(rows)?;
    if awaited.iter().all(|awaited| awaited.node != before.id) {
        return Ok(());
    }
    for disk in read::node(rows, before.id)?.into_iter().flat_map(|node| node.disks) {
        if before.disks.iter().all(|known| known.id != disk.id) && unanswered::is_disk_answer_due(rows, disk.id)? {
            awaited.push(AwaitedDisk { disk: disk.id, node: before.id });
        }
    }
    unanswered::set_awaited_disks(rows, &awaited)
}

/// Refuses a node's new disk if two people have signed that it was wiped or destroyed.
pub(crate) fn refusal_if_disk_wiped(rows: &dyn Rows, disks: &[DiskRow]) -> Result<Option<Refusal>, RowError> {
    for disk in disks {
        if let Some(refusal) = closing::disk_return_refusal(rows, disk.id)? {
            // For this reason a node waits a minute before it asks again.
            return Ok(Some(Refusal { reason: Reason::AlreadyExists, ..refusal }));
        }
    }
    Ok(None)
}

/// Stops waiting for what an operator has declared lost. A timeout alone is nobody's decision.
pub(crate) fn stop_awaiting_disks(rows: &mut dyn Rows, part: NodeOrDisk) -> Result<(), RowError> {
    let awaited = unanswered::awaited_disks(rows)?;
    let stays =
        |awaited: &&AwaitedDisk| awaited.node != part.node || part.disk.is_some_and(|disk| disk != awaited.disk);
    let staying: Vec<_> = awaited.iter().filter(stays).copied().collect();
    if staying == awaited { Ok(()) } else { unanswered::set_awaited_disks(rows, &staying) }
}

/// The node of each disk that is in the cluster.
fn disk_owners(nodes: &[NodeRow]) -> BTreeMap<DiskId, NodeId> {
    let living = nodes.iter().filter(|node| node.state != NodeState::Removed);
    living.flat_map(|node| node.disks.iter().map(|disk| (disk.id, node.id))).collect()
}

/// The media that are not in the cluster any more, as if they had left just now.
fn removed_media(
    rows: &dyn Rows,
    nodes: &[NodeRow],
    owners: &BTreeMap<DiskId, NodeId>,
) -> Result<Vec<RemovedMedium>, RowError> {
    let before = RecordSeq(tree::size(rows)?);
    let at = clock::read(rows)?.wall;
    let mut gone = Vec::new();
    for node in nodes.iter().filter(|node| node.state == NodeState::Removed) {
        let disks = node.disks.iter().map(|disk| ErasureSite::Disk(disk.id));
        let sites = disks.chain(node.kind.may_hold_item_keys().then_some(ErasureSite::Replica(node.id)));
        gone.extend(sites.map(|site| RemovedMedium { site, node: node.id, left_with_node: true, before, at }));
    }
    let mut seen: BTreeSet<_> = gone.iter().map(|medium| medium.site).collect();
    let mut disks = read::removed_disks(rows)?;
    // A disk that was transferred is listed under its former node too, which is usually removed.
    disks.sort_by_key(|(node, _)| nodes.iter().any(|row| row.id == *node && row.state == NodeState::Removed));
    for (node, disk) in disks {
        let site = ErasureSite::Disk(disk);
        if !owners.contains_key(&disk) && seen.insert(site) {
            gone.push(RemovedMedium { site, node, left_with_node: false, before, at });
        }
    }
    // The topology does not know the machines that joined after a restored state.
    let is_unknown = |medium: &RemovedMedium| match medium.site {
        ErasureSite::Disk(disk) => !owners.contains_key(&disk) && !seen.contains(&medium.site),
        ErasureSite::Replica(node) => nodes.iter().all(|row| row.id != node),
    };
    gone.extend(removed::read_disks_and_replicas(rows)?.into_iter().filter(is_unknown));
    Ok(gone)
}
