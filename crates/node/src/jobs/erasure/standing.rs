//! Reads from a replica's rows where a disk stands among the erase orders, and what the cluster awaits from it.

use strongroom_custody::{
    base::step::Stop,
    disposal::erasure::{
        self, ERASE_ORDERS, EraseOrderRow, ErasureSite, LOST, PARTS, SiteErasureState, closing, joint, released,
    },
};
use strongroom_shardstore::{DiskStat, LastEraseOrder};
use strongroom_types::{
    BatchId, DiskId, RecordSeq, limits,
    rows::{RowError, Rows},
};

/// The most orders that are read at once.
pub(super) const ORDERS_PER_LOOK: usize = 64;

/// What the cluster awaits from a disk for one order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Duty {
    /// The disk has said before that it followed this order.
    Repeated,
    /// Nothing: the order is debris, or none of its items was placed here.
    Unawaited,
    /// A receipt for this order, whose batch has this number.
    Receipt(BatchId),
    /// One receipt after the last order of this number.
    Joint(BatchId),
    /// The same if it comes in time: the disk was closed as lost, so a supervisor may sign without it.
    Returned(BatchId),
}

pub(super) fn duty_for_order(
    rows: &dyn Rows,
    disk: DiskId,
    seq: RecordSeq,
    order: &EraseOrderRow,
) -> Result<Duty, RowError> {
    if erasure::last_order_completed_by_disk(rows, disk)? >= Some(seq) {
        return Ok(Duty::Repeated);
    }
    let Some(batch) = order.batch else { return Ok(Duty::Unawaited) };
    let joint = joint::find_covering_erasure(rows, batch)?.map(|joint| joint.number);
    Ok(match (PARTS.read(rows, &(joint.unwrap_or(batch), ErasureSite::Disk(disk)))?, joint) {
        (Some(_), None) => Duty::Receipt(batch),
        (Some(part), Some(number)) if part.state == SiteErasureState::Pending => Duty::Joint(number),
        (Some(_), Some(number)) if joint::batches_lost_disk_may_attest(rows, disk)?.contains(&number) => {
            Duty::Returned(number)
        }
        (Some(_) | None, _) => Duty::Unawaited,
    })
}

/// The order after which a disk goes on: the disk and the cluster must both know that it has come so far.
pub(super) fn order_to_resume_after(
    rows: &dyn Rows,
    stat: &DiskStat,
    mark: Option<LastEraseOrder>,
) -> Result<Option<RecordSeq>, RowError> {
    let followed = erasure::last_order_completed_by_disk(rows, stat.disk)?;
    let is_unused = followed.is_none() && stat.shards == 0;
    if is_unused && erasure::pending_orders_of_site(rows, ErasureSite::Disk(stat.disk), 1)?.is_empty() {
        // A new disk never held the shards of earlier orders, so it starts at the last order.
        return second_last_order_seq(rows);
    }
    let Some(mark) = mark else { return Ok(None) };
    let is_of_this_history =
        ERASE_ORDERS.read(rows, &mark.order)?.is_some_and(|order| order.list.merkle_root() == mark.root);
    Ok(if is_of_this_history { followed.min(Some(mark.order)) } else { None })
}

fn second_last_order_seq(rows: &dyn Rows) -> Result<Option<RecordSeq>, RowError> {
    let mut before = None;
    let mut last = None;
    loop {
        let page = erasure::orders_after(rows, last, ORDERS_PER_LOOK)?;
        if page.is_empty() {
            return Ok(before);
        }
        for (seq, _) in page {
            before = last;
            last = Some(seq);
        }
    }
}

/// The last orders of the joint attestations that a disk can give, now that it has passed this order.
pub(super) fn due_joint_attestation_orders(
    rows: &dyn Rows,
    disk: DiskId,
    passed: RecordSeq,
) -> Result<Vec<RecordSeq>, RowError> {
    let mut due = Vec::new();
    let awaited = erasure::pending_orders_of_site(rows, ErasureSite::Disk(disk), limits::PAGE_ROWS_MAX)?;
    for number in joint::batches_lost_disk_may_attest(rows, disk)?
        .into_iter()
        .chain(awaited.into_iter().map(|(_, number)| number))
    {
        let complete = joint::find_covering_erasure(rows, number)?.filter(|joint| joint.waiting == 0);
        due.extend(complete.map(|joint| joint.through).filter(|through| *through <= passed));
    }
    Ok(due)
}

/// Whether the next disposal would misjudge a disk, as lost or as holding a released slot, unless it reports now.
pub(super) fn must_report_before_disposal(rows: &dyn Rows, disk: DiskId) -> Result<bool, RowError> {
    Ok(LOST.read(rows, &ErasureSite::Disk(disk))?.is_some()
        || released::disk_may_hold_released_slot(rows, disk, |_| true)?)
}

/// Whether a disk is closed as lost, and a report would end that even if it repeats an earlier one.
pub(super) fn would_report_reopen_lost_disk(rows: &dyn Rows, disk: DiskId) -> Result<bool, RowError> {
    closing::is_lost_but_in_cluster(rows, ErasureSite::Disk(disk))
}

/// Whether a supervisor has signed for an order's erasure.
pub(super) fn has_supervisor_signed(rows: &dyn Rows, order: &EraseOrderRow) -> Result<bool, Stop> {
    let execution = order.batch.map(|batch| erasure::read_execution(rows, batch)).transpose()?.flatten();
    Ok(execution.is_some_and(|execution| !execution.signatures.is_empty()))
}

#[cfg(test)]
mod tests {
    use strongroom_shardstore::DiskState;
    use strongroom_types::{EraseList, EraseTarget, ItemId, rows::MemoryRows};

    use super::*;

    #[test]
    fn a_disk_goes_on_after_the_last_order_that_it_and_the_cluster_agree_on() {
        let list = |item: u8| EraseList::new([EraseTarget::Item(ItemId::new([item; 16]))]).expect("a list");
        let mark = |order: u64, item| Some(LastEraseOrder { order: RecordSeq(order), root: list(item).merkle_root() });
        for (case, shards, followed, mark, expected) in [
            ("in step", 9, Some(2), mark(2, 2), Some(2)),
            ("an older image", 9, Some(3), mark(1, 1), Some(1)),
            ("a receipt that was lost", 9, Some(1), mark(3, 3), Some(1)),
            ("an image of a lost history", 9, Some(3), mark(2, 77), None),
            ("a rebuilt index, or an earlier release", 9, Some(3), None, None),
            ("a disk that has never reported", 9, None, None, None),
            ("a new disk", 0, None, None, Some(2)),
        ] {
            let mut rows = MemoryRows::default();
            let disk = DiskId::new([1; 16]);
            for number in 1..=3 {
                let order = EraseOrderRow { batch: None, list: list(number), removal: None };
                ERASE_ORDERS.write(&mut rows, &RecordSeq(number.into()), &order);
            }
            followed.iter().for_each(|seq| erasure::DISK_PROGRESS.write(&mut rows, &disk, &RecordSeq(*seq)));
            let path = "disk".into();
            let state = DiskState::InService;
            let (missing_segments, waiting) = Default::default();
            let stat = DiskStat {
                disk,
                path,
                state,
                used_bytes: 0,
                free_bytes: 0,
                total_bytes: 0,
                shards,
                missing_segments,
                waiting,
            };
            assert_eq!(order_to_resume_after(&rows, &stat, mark).expect("reads"), expected.map(RecordSeq), "{case}");
        }
    }
}
