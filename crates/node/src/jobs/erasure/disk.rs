//! Takes one disk through the erase orders.
//!
//! The disk searches itself for every order, whether or not the cluster waits for it, because a failed write may have left
//! shards anywhere. It reports at once what is awaited, and otherwise once an hour. Shards that outlived a report or a
//! supervisor's signature are erased with a record of their own. A disk that misses a segment erases what it finds, and
//! reports nothing: the segment may be anywhere.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use strongroom_custody::{
    Actor, Command,
    disposal::erasure::{self, ERASE_ORDERS, EraseOrderRow, NoteErasedAgain, NoteErasure, joint},
    item::tombstone::read_tombstone,
};
use strongroom_engine::disposal::erase_order_proof;
use strongroom_machine::{error::refusal_from_stop, policies};
use strongroom_shardstore::{Chore, DiskStat, EraseError, EraseResult, LastEraseOrder};
use strongroom_topology::scrubs;
use strongroom_types::{
    BatchId, DiskId, RecordSeq, UnixMillis, limits,
    rows::{RowError, Rows},
};
use tokio::time::Instant;

use super::{
    Failure,
    standing::{self, Duty, ORDERS_PER_LOOK},
};
use crate::{
    jobs::rollback::{self, LeadError},
    site::{NotErased, Site},
};

/// How often a disk reports progress that nobody waits for. Each report is an entry of the Raft log.
const REPORT_INTERVAL: Duration = Duration::from_secs(3600);
/// How often an idle disk is asked for its mark: it may have been swapped between two rounds.
const LOOK_INTERVAL: Duration = Duration::from_secs(60);

pub(super) struct Follower<'a> {
    site: &'a Site,
    disk: DiskId,
    /// When `mark` was last compared with the disk's. None if `mark` and `passed` must be found again.
    looked: Option<Instant>,
    mark: Option<LastEraseOrder>,
    passed: Option<RecordSeq>,
    reported: Option<Instant>,
    /// What is erased and not reported yet, by the number that awaits it. A repeated erasure finds nothing to count.
    unsaid: BTreeMap<BatchId, EraseResult>,
    /// The start of the last scrub whose unnamed shards were looked up.
    searched: Option<UnixMillis>,
    has_erased: bool,
    misses_segments: bool,
}

impl<'a> Follower<'a> {
    pub(super) const fn new(site: &'a Site, disk: DiskId) -> Self {
        let unsaid = BTreeMap::new();
        Self {
            site,
            disk,
            looked: None,
            mark: None,
            passed: None,
            reported: None,
            unsaid,
            searched: None,
            has_erased: false,
            misses_segments: false,
        }
    }

    /// The disk that comes back under this id may be an older image.
    pub(super) const fn forget_order_position(&mut self) {
        self.looked = None;
    }

    /// Whether shards were erased since the last call.
    pub(super) fn take_erased_shards_flag(&mut self) -> bool {
        std::mem::take(&mut self.has_erased)
    }

    /// Follows the new orders, as far as the voters have cosigned those that need a permit.
    pub(super) async fn follow_new_orders(&mut self, stat: &DiskStat) -> Result<(), Failure> {
        match self.looked {
            None => {
                self.mark = self.site.disks.tend(self.disk, Chore::Look).await?.mark;
                self.passed = standing::order_to_resume_after(&*self.site.catalog.read().await?, stat, self.mark)?;
                self.looked = Some(Instant::now());
            }
            Some(at) if at.elapsed() > LOOK_INTERVAL => {
                self.run_chore_if_disk_unchanged(Chore::Look).await?;
            }
            Some(_) => {}
        }
        let mut is_behind = true;
        while is_behind {
            let orders = erasure::orders_after(&*self.site.catalog.read_here()?, self.passed, ORDERS_PER_LOOK)?;
            is_behind = orders.len() == ORDERS_PER_LOOK;
            for (seq, order) in orders {
                if !self.follow_order(seq, &order, is_behind).await? {
                    return Ok(());
                }
            }
        }
        self.send_due_reports().await?;
        self.erase_orphans_found_by_scrub().await
    }

    /// Follows the next order. Returns false if its permit is not cosigned yet.
    async fn follow_order(&mut self, seq: RecordSeq, order: &EraseOrderRow, is_behind: bool) -> Result<bool, Failure> {
        let duty = standing::duty_for_order(&*self.site.catalog.read_here()?, self.disk, seq, order)?;
        let needs_permit = match duty {
            Duty::Receipt(_) => true,
            // A disk that goes through years of orders must not fence them all.
            Duty::Repeated | Duty::Unawaited if is_behind => {
                self.run_chore_if_disk_unchanged(Chore::Search(order.list.clone())).await?
            }
            Duty::Repeated | Duty::Unawaited | Duty::Joint(_) | Duty::Returned(_) => {
                self.run_chore_if_disk_unchanged(Chore::Screen(seq, order.list.clone())).await?
            }
        };
        if needs_permit && !self.erase(seq, order, duty).await? {
            return Ok(false);
        }
        // The mark moves only after the erasure, and the report comes last. So a crash repeats an order, and skips none.
        let mark = LastEraseOrder { order: seq, root: order.list.merkle_root() };
        let before = self.mark.replace(mark);
        self.run_chore_if_disk_unchanged(Chore::Pass(before, mark)).await?;
        self.passed = Some(seq);
        if let Duty::Receipt(_) = duty {
            self.attest_orders_followed(seq, order).await?;
        }
        Ok(true)
    }

    /// Gives the joint attestations that are due, or else reports the disk's progress if that is due.
    async fn send_due_reports(&mut self) -> Result<(), Failure> {
        if self.misses_segments {
            return Ok(());
        }
        let Some(passed) = self.passed else { return Ok(()) };
        let due = self.orders_to_report(&*self.site.catalog.read_here()?, passed)?;
        for seq in due {
            // A node signs only for an order whose permit its disk has verified.
            if let Some(order) = self.repeat_erase_order(seq).await? {
                self.attest_orders_followed(seq, &order).await?;
            }
        }
        Ok(())
    }

    /// The last orders of the joint attestations that are due; or else `passed`, if a report of progress is due.
    fn orders_to_report(&self, rows: &dyn Rows, passed: RecordSeq) -> Result<Vec<RecordSeq>, RowError> {
        let joint = standing::due_joint_attestation_orders(rows, self.disk, passed)?;
        if !joint.is_empty() {
            return Ok(joint);
        }
        let has_news = erasure::last_order_completed_by_disk(rows, self.disk)? < Some(passed);
        let is_time = self.reported.is_none_or(|at| at.elapsed() > REPORT_INTERVAL);
        let news_is_due = has_news && (is_time || standing::must_report_before_disposal(rows, self.disk)?);
        let is_due = news_is_due || standing::would_report_reopen_lost_disk(rows, self.disk)?;
        Ok(if is_due { vec![passed] } else { Vec::new() })
    }

    /// Commits the node's signed word that the disk has followed all orders up to this one.
    async fn attest_orders_followed(&mut self, seq: RecordSeq, order: &EraseOrderRow) -> Result<(), Failure> {
        let site = self.site;
        let disk = self.disk;
        // The word covers late writes, so the fences must survive a crash.
        self.run_chore_if_disk_unchanged(Chore::Sync).await?;
        if self.misses_segments {
            return Ok(());
        }
        let joint = match order.batch {
            Some(batch) => joint::find_covering_erasure(&*site.catalog.read_here()?, batch)?,
            None => None,
        };
        let number = joint.map(|joint| joint.number).or(order.batch);
        let EraseResult { shards, payload_bytes } =
            number.and_then(|number| self.unsaid.get(&number).copied()).unwrap_or_default();
        let note =
            NoteErasure { disk, order: seq, shards, payload_bytes, signature: Vec::new().into(), vkey: String::new() };
        let signed = site.disks.attest(Command::NoteErasure(Box::new(note))).await?;
        site.catalog.submit(Actor::Node(site.id), signed.into(), None).await?;
        // The counts of a series add up until its last order, because only that report becomes the attestation.
        let is_last = joint.is_none_or(|joint| joint.is_final_order(seq));
        if is_last && let Some(number) = number {
            self.unsaid.remove(&number);
        }
        self.reported = Some(Instant::now());
        tracing::info!(%disk, order = %seq, "an order to erase was followed");
        Ok(())
    }

    /// After a scrub has found unnamed shards, erases those whose items are gone: a write may have outlasted its fence.
    async fn erase_orphans_found_by_scrub(&mut self) -> Result<(), Failure> {
        let pass = scrubs::progress_of_disk(&*self.site.catalog.read_here()?, self.disk)?;
        let began = pass.filter(|pass| pass.counts.extra > 0).map(|pass| pass.began);
        if began.is_none() || began == self.searched {
            return Ok(());
        }
        let mut orders = BTreeSet::new();
        let mut after = None;
        loop {
            let page = self.site.disks.list(self.disk, after, limits::PAGE_ROWS_MAX).await;
            let page = page.map_err(|error| EraseError::Unavailable { why: error.to_string() })?;
            let Some(last) = page.last() else { break };
            after = Some(last.address);
            let rows = self.site.catalog.read_here()?;
            for item in page.iter().map(|shard| shard.address.item).collect::<BTreeSet<_>>() {
                // An order that the disk has not passed yet will erase the item in its turn.
                if let Some(gone) = read_tombstone(&*rows, item)?
                    && Some(gone.erasing_record_seq()) <= self.passed
                {
                    orders.insert(gone.erasing_record_seq());
                }
            }
        }
        for seq in orders {
            self.repeat_erase_order(seq).await?;
        }
        self.searched = began;
        Ok(())
    }

    /// Shows the disk the permit of an order that it has passed. Returns the order, unless there is no permit yet.
    async fn repeat_erase_order(&mut self, seq: RecordSeq) -> Result<Option<EraseOrderRow>, Failure> {
        let order = ERASE_ORDERS.read(&*self.site.catalog.read_here()?, &seq)?;
        let Some(order) = order else { return Ok(None) };
        Ok(self.erase(seq, &order, Duty::Repeated).await?.then_some(order))
    }

    /// Erases what the disk holds of an order, and accounts for it. Returns false if the permit is not cosigned yet.
    async fn erase(&mut self, seq: RecordSeq, order: &EraseOrderRow, duty: Duty) -> Result<bool, Failure> {
        let site = self.site;
        let disk = self.disk;
        // Only an item that is fenced is spared its tombstone.
        self.run_chore_if_disk_unchanged(Chore::Screen(seq, order.list.clone())).await?;
        let Some(EraseResult { shards, payload_bytes }) = erase_with_permit(site, disk, seq, order).await? else {
            return Ok(false);
        };
        self.has_erased |= shards > 0;
        if let Duty::Receipt(number) | Duty::Joint(number) | Duty::Returned(number) = duty {
            let sum = self.unsaid.entry(number).or_default();
            sum.shards += shards;
            sum.payload_bytes += payload_bytes;
        }
        let has_outlived = match duty {
            Duty::Receipt(_) | Duty::Joint(_) => false,
            Duty::Repeated => shards > 0,
            // The replica of a node that has just returned may not have the signature yet.
            Duty::Unawaited | Duty::Returned(_) => {
                shards > 0
                    && standing::has_supervisor_signed(&*site.catalog.read().await?, order)
                        .map_err(refusal_from_stop)?
            }
        };
        if has_outlived {
            tracing::warn!(%disk, order = %seq, shards, "shards had outlived their erasure, and are erased now");
            let note = Command::from(NoteErasedAgain { disk, order: seq, shards });
            if let Err(refusal) = site.catalog.submit(Actor::Node(site.id), note.into(), None).await {
                tracing::warn!(error = %refusal, "a repeated erasure was not recorded");
            }
        }
        Ok(true)
    }

    /// Has the disk do a chore, and says whether work is left. Fails if the disk has another mark than expected.
    async fn run_chore_if_disk_unchanged(&mut self, chore: Chore) -> Result<bool, Failure> {
        let tended = self.site.disks.tend(self.disk, chore).await?;
        self.looked = Some(Instant::now());
        // A storage node was restarted with its segments, so the receipts that were held back are due.
        let has_segments_back = self.misses_segments && !tended.misses_segments;
        self.misses_segments = tended.misses_segments;
        if has_segments_back {
            return Err(Failure::Swapped);
        }
        if tended.mark == self.mark { Ok(tended.has_work) } else { Err(Failure::Swapped) }
    }
}

/// Carries out one order on one disk; `None` if no cosigned checkpoint that the disk can verify covers it yet.
async fn erase_with_permit(
    site: &Site,
    disk: DiskId,
    seq: RecordSeq,
    order: &EraseOrderRow,
) -> Result<Option<EraseResult>, Failure> {
    let refused = |error| Failure::Permit(seq, error);
    let _turn = site.proving.lock_disk(disk).await;
    let newest = site.disks.trust(disk).await.map_err(refused)?.newest;
    // A disk that still trusts earlier voters cannot verify an order of the current ones.
    rollback::advance_disk_voters(site, disk, newest).await.map_err(|error| match error {
        LeadError::Refused(refusal) => Failure::from(refusal),
        LeadError::Permit(error) => refused(error),
    })?;
    let trust = site.disks.trust(disk).await.map_err(refused)?;
    let proof = {
        let rows = site.catalog.read_here()?;
        let waits = policies::is_checkpoint_under_other_policy(&*rows, trust.policy)?;
        if waits { None } else { erase_order_proof(&*rows, seq, order, trust.newest)? }
    };
    let Some(proof) = proof else { return Ok(None) };
    site.disks.erase_proved(disk, proof).await.map(Some).map_err(|error| match error {
        NotErased::Permit(error) => refused(error),
        NotErased::Erase(error) => error.into(),
    })
}
