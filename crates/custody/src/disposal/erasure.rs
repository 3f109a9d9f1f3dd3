//! The steps after a decision to erase: disks get orders and return receipts, each replica confirms that the keys
//! are gone, and lost disks and replicas are closed.
//!
//! ```text
//!  record (permit) ─▶ order ─▶ every disk: verify, erase, remember ─▶ receipt, signed by its node ┐
//!                        └───▶ every replica: purge, compact ───────▶ word, signed by its node ───┴▶ parts
//! ```
//!
//! An order is named by its record. A disk follows the orders one after the other, and a row says how far it is, so
//! that a disk that was away goes on where it stopped. Orders come from executed disposals, from uploads that expired,
//! from streams that were superseded, from slots that went elsewhere, and from executed removals
//! ([`removal`](super::removal)). Each record commits to its list in the same way ([`EraseList`]), and
//! says of which kind it is.
//!
//! Every disk follows every order, but an execution waits only for the disks on which its items were placed. A series,
//! and whatever has many parts, is attested jointly ([`joint`]). Media that have left the cluster ([`removed`]) are awaited
//! too, until two people have said what became of them ([`closing`]).

pub mod attestation;
pub mod closing;
pub mod joint;
mod orders;
pub mod purged;
pub mod released;
pub mod removed;
mod row;
mod sites;
pub mod stuck;

use std::collections::BTreeMap;

use strongroom_profile::act::Act;
use strongroom_types::{
    BatchId, EraseList, EraseTarget, NodeId, RecordSeq, Refusal, RemovalId, Rule, limits, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::{
        record::{Fact, Facts},
        scan,
        step::Stop,
        stored_key,
    },
    disposal::{DiskOfNode, ExecutionRow, numbers, removals},
    item::{manifest, tombstone::UNSWEPT},
    registers::decision::Decision,
};

use attestation::{Attestation, AwaitedSites, SiteCounts};

pub use row::{
    AttestKeys, CloseLost, EraseOrderRow, ErasureSite, LostSiteRow, NoteErasedAgain, NoteErasure, ReleaseSlots,
    SiteErasureRow, SiteErasureState, SweepDisposed,
};

pub use crate::disposal::numbers::read_execution;
pub use attestation::{disk_receipt_bytes_to_sign, key_attestation_bytes_to_sign};
pub(crate) use closing::sign_close_as_lost;
pub use orders::{DISK_PROGRESS, ERASE_ORDERS, last_order_completed_by_disk, orders_after};
pub use sites::{LOST, PARTS, PARTS_PENDING, pending_orders_of_site, read_all_site_rows, read_site_rows_page};
pub use strongroom_record::permit::{NoPermit, PermittedErasure, parse_permitted_erasure};

/// The disks and replicas that an execution waits for.
#[derive(Clone, Copy)]
pub(crate) struct Awaited<'a> {
    pub(crate) disks: &'a [DiskOfNode],
    pub(crate) replicas: &'a [NodeId],
}

/// The facts by which a record commits to a list.
pub(crate) fn erase_list_commitment_facts(
    decision: &Decision<'_>,
    root: Fact,
    list: &EraseList,
) -> Result<Facts, Stop> {
    let cluster = decision.read_cluster_row()?.cluster;
    Ok(BTreeMap::from([
        (Fact::Cluster, cluster.as_bytes().as_slice().into()),
        (root, list.merkle_root().as_bytes().as_slice().into()),
        (Fact::EraseCount, list.count().into()),
    ]))
}

/// Orders every disk to erase what record `seq` commits to.
pub(crate) fn write_erase_order(
    rows: &mut dyn Rows,
    seq: RecordSeq,
    batch: Option<BatchId>,
    list: EraseList,
) -> Result<(), RowError> {
    write_order_row(rows, seq, &EraseOrderRow { batch, list, removal: None })
}

/// As [`write_erase_order`], of a removal.
pub(crate) fn write_removal_erase_order(
    rows: &mut dyn Rows,
    seq: RecordSeq,
    removal: RemovalId,
    list: EraseList,
) -> Result<(), RowError> {
    write_order_row(
        rows,
        seq,
        &EraseOrderRow { batch: Some(removals::to_batch_id(removal)), list, removal: Some(removal) },
    )
}

fn write_order_row(rows: &mut dyn Rows, seq: RecordSeq, row: &EraseOrderRow) -> Result<(), RowError> {
    ERASE_ORDERS.write(rows, &seq, row);
    released::remember_released_slots(rows, seq, &row.list)
}

impl Awaited<'_> {
    /// Has an execution wait for them, or the execution of its series in its place.
    pub(crate) fn register_pending_confirmations(
        self,
        decision: &mut Decision<'_>,
        number: BatchId,
        execution: &mut ExecutionRow,
        series: Option<(BatchId, &mut ExecutionRow)>,
    ) -> Result<(), RowError> {
        let count = self.disks.len() + self.replicas.len();
        let earlier = series.as_ref().map_or(0, |(_, all)| (all.disks_pending + all.replicas_pending) as usize);
        let saves_records = series.is_some() || count > joint::SINGLE_PARTS_MAX;
        let fits_one_record = earlier + count <= joint::PARTS_MAX;
        let is_joint = saves_records && fits_one_record;
        execution.joint = is_joint.then_some(execution.step.seq);
        if is_joint && let Some((series, all)) = series {
            all.joint = execution.joint;
            return self.write_site_rows(decision.rows, series, all);
        }
        self.write_site_rows(decision.rows, number, execution)
    }

    /// Says in the execution's record whom it waits for. The two counts are those of the records to come.
    pub(crate) fn add_scope_facts(self, execution: &ExecutionRow, facts: &mut Facts) {
        let all = SiteCounts { disks: self.disks.len() as u64, replicas: self.replicas.len() as u64 };
        if execution.joint.is_some() {
            // No site writes a record of its own, and counts of 0 would read as an erasure by nobody.
            AwaitedSites::Joint(all).add_to_facts(facts);
        } else {
            facts.extend([(Fact::DiskCount, all.disks.into()), (Fact::ReplicaCount, all.replicas.into())]);
            AwaitedSites::Placed.add_to_facts(facts);
        }
        attestation::add_removed_media_fact(facts);
    }

    /// Gives each a part under `number`. The execution does not wait for one that was closed as lost before.
    fn write_site_rows(
        self,
        rows: &mut dyn Rows,
        number: BatchId,
        execution: &mut ExecutionRow,
    ) -> Result<(), RowError> {
        let disks = self.disks.iter().map(|of| (ErasureSite::Disk(of.disk), of.node));
        let replicas = self.replicas.iter().map(|node| (ErasureSite::Replica(*node), *node));
        for (keeper, node) in disks.chain(replicas) {
            if execution.joint.is_some() && PARTS.read(rows, &(number, keeper))?.is_some() {
                continue;
            }
            let lost = LOST.read(rows, &keeper)?.and_then(|row| row.second);
            let state = lost.map_or(SiteErasureState::Pending, |step| SiteErasureState::Lost { seq: step.seq });
            if state == SiteErasureState::Pending {
                match keeper {
                    ErasureSite::Disk(_) => execution.disks_pending += 1,
                    ErasureSite::Replica(_) => execution.replicas_pending += 1,
                }
                PARTS_PENDING.write(rows, &(keeper, execution.step.seq), &number);
            } else if execution.joint.is_some() {
                joint::allow_late_attestation(rows, number, keeper);
            }
            PARTS.write(rows, &(number, keeper), &SiteErasureRow { node, state });
        }
        Ok(())
    }
}

/// Notes how far a disk has followed its orders. What it did for a batch is a record, or part of a joint attestation.
pub(crate) fn note_disk_progress(decision: &mut Decision<'_>, command: &NoteErasure) -> Result<RecordSeq, Stop> {
    let node = decision.require_calling_node()?;
    let Some(order) = ERASE_ORDERS.read(&*decision.rows, &command.order)? else {
        return Err(Refusal::not_found(msg!("the-erase-order", order = command.order)).into());
    };
    let keeper = ErasureSite::Disk(command.disk);
    let joint = order.batch.map(|batch| joint::find_covering_erasure(&*decision.rows, batch)).transpose()?.flatten();
    // This comes first, because the disk may have gone past a series' last order before that was known to be the last.
    if let Some(joint) = joint
        && joint.is_final_order(command.order)
    {
        let NoteErasure { shards: count, payload_bytes, signature, vkey, .. } = command.clone();
        joint::store_awaited_attestation(
            decision.rows,
            joint,
            keeper,
            &Attestation { node, count, payload_bytes, signature, vkey },
        )?;
    }
    let is_repeated =
        last_order_completed_by_disk(&*decision.rows, command.disk)?.is_some_and(|done| done >= command.order);
    if is_repeated {
        // A disk that returns may have followed every order already.
        if closing::is_lost_but_in_cluster(&*decision.rows, keeper)? {
            LOST.remove(decision.rows, &keeper);
        }
        return Ok(command.order);
    }
    // A report covers all earlier orders, so it must not pass one that still needs a record of its own.
    if let Some(skipped) = first_order_owing_receipt(&*decision.rows, keeper)?
        && skipped < command.order
    {
        refuse!(
            OutOfOrder,
            Rule::C4,
            msg!("erase-order-skipped", disk = command.disk, order = skipped),
            msg!("hint-follow-erase-order-sequence")
        );
    }
    DISK_PROGRESS.write(decision.rows, &command.disk, &command.order);
    // A disk that erases is not lost.
    LOST.remove(decision.rows, &keeper);
    released::forget_erased_places(decision.rows, command.disk, command.order)?;
    if joint.is_none()
        && let Some(batch) = order.batch
    {
        record_disk_erasure(decision, node, command, batch)?;
    }
    Ok(command.order)
}

/// The first order that waits for a record of this disk.
fn first_order_owing_receipt(rows: &dyn Rows, keeper: ErasureSite) -> Result<Option<RecordSeq>, RowError> {
    for row in scan::rows_with_keys(&PARTS_PENDING, rows, &keeper) {
        let (key, number) = row?;
        if joint::find_covering_erasure(rows, number)?.is_none() {
            return Ok(Some(RecordSeq(stored_key::parse_trailing_number(PARTS_PENDING.name, &key)?)));
        }
    }
    Ok(None)
}

/// Records that shards had outlived their erasure: a certificate may have said otherwise meanwhile.
pub(crate) fn record_erasure_of_leftover_shards(
    decision: &mut Decision<'_>,
    command: &NoteErasedAgain,
) -> Result<RecordSeq, Stop> {
    let node = decision.require_calling_node()?;
    let order = ERASE_ORDERS.read(&*decision.rows, &command.order)?;
    let order = order.ok_or_else(|| Refusal::not_found(msg!("the-erase-order", order = command.order)))?;
    let mut facts = facts!(
        Order = command.order.0,
        Node = node.to_string(),
        Disk = command.disk.as_bytes().as_slice(),
        Shards = command.shards
    );
    facts.extend(order.batch.map(|batch| numbers::batch_or_removal_fact(&*decision.rows, batch)).transpose()?);
    Ok(decision.append_record(Act::DisposalEraseAgain, Rule::C4, Vec::new(), facts))
}

fn record_disk_erasure(
    decision: &mut Decision<'_>,
    node: NodeId,
    command: &NoteErasure,
    batch: BatchId,
) -> Result<(), Stop> {
    let seq = decision.next_seq();
    let state = SiteErasureState::Erased { seq, shards: command.shards, payload_bytes: command.payload_bytes };
    let keeper = ErasureSite::Disk(command.disk);
    if PARTS.read(&*decision.rows, &(batch, keeper))?.is_none() {
        // Nothing of the batch was placed on this disk.
        return Ok(());
    }
    sites::mark_site_finished(decision.rows, batch, keeper, &SiteErasureRow { node, state })?;
    let facts = BTreeMap::from([
        (Fact::Cluster, decision.read_cluster_row()?.cluster.as_bytes().as_slice().into()),
        numbers::batch_or_removal_fact(&*decision.rows, batch)?,
        (Fact::Order, command.order.0.into()),
        (Fact::Node, node.to_string().into()),
        (Fact::Disk, command.disk.as_bytes().as_slice().into()),
        (Fact::Shards, command.shards.into()),
        (Fact::PayloadBytes, command.payload_bytes.into()),
        (Fact::Signature, command.signature.as_slice().into()),
        (Fact::SignerKey, command.vkey.as_str().into()),
    ]);
    decision.append_record(Act::DisposalErase, Rule::C4, Vec::new(), facts);
    Ok(())
}

/// Orders disks to erase the places that moved slots have left. `strongroom_machine` takes the list from the topology,
/// so no row names a shard there. A list with any other target is refused: this act needs no person's approval.
pub(crate) fn order_erasure_of_vacated_slots(
    decision: &mut Decision<'_>,
    command: &ReleaseSlots,
) -> Result<RecordSeq, Stop> {
    decision.require_calling_node()?;
    let list = command.list.clone().filter(|list| list.targets().iter().all(EraseTarget::is_vacated_slot));
    let list = list.ok_or_else(|| Refusal::not_found(msg!("the-vacated-slot-location")))?;
    let facts = erase_list_commitment_facts(decision, Fact::EraseRoot, &list)?;
    let seq = decision.next_seq();
    write_erase_order(decision.rows, seq, None, list)?;
    decision.append_record(Act::SlotRelease, Rule::C4, Vec::new(), facts);
    Ok(seq)
}

/// Takes a replica's word that it holds no key of a batch any more.
pub(crate) fn record_key_erasure_attestation(
    decision: &mut Decision<'_>,
    command: &AttestKeys,
) -> Result<RecordSeq, Stop> {
    // The replica is the caller's own, and `strongroom_machine` has verified the node's signature.
    let node = decision.require_calling_node()?;
    let keeper = ErasureSite::Replica(node);
    let Some(part) = PARTS.read(&*decision.rows, &(command.batch, keeper))? else {
        return Err(Refusal::not_found(msg!("the-replica-awaited-by-batch", node, batch = command.batch)).into());
    };
    if let Some(joint) = joint::find_covering_erasure(&*decision.rows, command.batch)? {
        let AttestKeys { purged_to: count, signature, vkey, .. } = command.clone();
        joint::store_awaited_attestation(
            decision.rows,
            joint,
            keeper,
            &Attestation { node, count, payload_bytes: 0, signature, vkey },
        )?;
        LOST.remove(decision.rows, &keeper);
        purged::advance_purged_mark(decision, node, joint.through)?;
        return Ok(joint.through);
    }
    if let SiteErasureState::KeysGone { seq, .. } = part.state {
        // The node repeats itself, because the first answer was lost.
        return Ok(seq);
    }
    if let Some(executed) = read_execution(&*decision.rows, command.batch)? {
        purged::advance_purged_mark(decision, node, executed.step.seq)?;
    }
    let seq = decision.next_seq();
    let state = SiteErasureState::KeysGone { seq, purged_to: command.purged_to };
    sites::mark_site_finished(decision.rows, command.batch, keeper, &SiteErasureRow { state, ..part })?;
    LOST.remove(decision.rows, &keeper);
    let facts = BTreeMap::from([
        (Fact::Cluster, decision.read_cluster_row()?.cluster.as_bytes().as_slice().into()),
        numbers::batch_or_removal_fact(&*decision.rows, command.batch)?,
        (Fact::Node, node.to_string().into()),
        (Fact::LogIndex, command.purged_to.into()),
        (Fact::Signature, command.signature.as_slice().into()),
        (Fact::SignerKey, command.vkey.as_str().into()),
    ]);
    decision.append_record(Act::DisposalAttest, Rule::C4, Vec::new(), facts);
    Ok(seq)
}

/// Removes a bounded number of the rows that disposed items and expired uploads left. It leaves no record: what
/// went was recorded by the execution or the expiry.
pub(crate) fn sweep_leftover_rows(decision: &mut Decision<'_>, command: &SweepDisposed) -> Result<u32, Stop> {
    decision.require_calling_node()?;
    let mut left = usize::try_from(command.limit).unwrap_or(usize::MAX).min(limits::SWEEP_ROWS_MAX);
    let mut swept = 0;
    for (key, ()) in UNSWEPT.scan(&*decision.rows, &(), None, left)? {
        let item = stored_key::parse_trailing_item_id(UNSWEPT.name, &key)?;
        let steps = manifest::remove_steps(decision.rows, item, left)?;
        swept += u32::try_from(steps).expect("at most SWEEP_ROWS_MAX");
        left -= steps;
        if left == 0 {
            // The manifest may have more rows, so the item stays listed for the next sweep.
            break;
        }
        UNSWEPT.remove(decision.rows, &item);
    }
    Ok(swept)
}
