//! Carries out committed erase orders on the disks of this node.
//!
//! Each disk follows the orders in sequence. The permit is built from this replica's rows, and the disk verifies it
//! before it erases; the result is signed and committed. A disk that was offline resumes where it stopped. A disk that
//! comes back from an older image repeats the orders that it has lost. If a permit does not verify, the disk erases
//! nothing; the refusal is recorded, and the order is retried later.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use strongroom_custody::{
    Actor,
    disposal::erasure::{self, EraseOrderRow, NoteErasedAgain, NoteErasure, SweepDisposed},
    item::tombstone::UNSWEPT,
    organisation::register::NoteRefusal,
};
use strongroom_engine::{Catalog, disposal::permit_proof};
use strongroom_machine::{error::broken, policies};
use strongroom_profile::act::Act;
use strongroom_shardstore::{DiskKeeper, DiskStat, DiskState, Erasure, GetError, PermitError, ShardAddress};
use strongroom_topology::scrubs;
use strongroom_types::{
    ChunkIndex, DiskId, EraseTarget, ErrorKind, ItemId, PlacementEpoch, RecordSeq, Refusal, ShardIndex, UnixMillis,
    UploadEpoch, VolumeId, limits, msg,
    rows::{RowError, Rows},
};

use super::{
    each_disk,
    rollback::{self, LeadError},
};
use crate::{metrics, node::Node};

const INTERVAL: Duration = Duration::from_secs(1);
/// The backoff after a refused permit or a failed erase: neither is fixed in a second.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The backoff after a transient refusal from the cluster.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// A scan for rows to sweep passes over all swept rows that are not compacted yet, a million after a large disposal. So
/// the pause after a scan is this many times its duration.
const REST_TIMES: u32 = 50;
/// Caps that pause, because a scan may also be slow when the disk stalls once.
const REST_MAX: Duration = Duration::from_secs(60);
/// The most orders in one round.
const ORDERS_PER_LOOK: usize = 64;

pub(super) async fn run(node: Arc<Node>) {
    let sweeping = async {
        loop {
            let looked = if node.leads() { sweep(&node).await } else { Duration::ZERO };
            tokio::time::sleep((looked * REST_TIMES).clamp(INTERVAL, REST_MAX)).await;
        }
    };
    tokio::join!(each_disk::run(&node, |disk| keep_following(&node, disk)), sweeping);
}

async fn keep_following(node: &Node, disk: DiskId) {
    let (mut unsaid, mut is_compared, mut searched) = (Unsaid::new(), false, None);
    loop {
        tokio::time::sleep(INTERVAL).await;
        // The cluster accepts no report about a disk that is not registered yet.
        if !node.directory.node(node.id).is_some_and(|own| own.disks.iter().any(|known| known.id == disk)) {
            continue;
        }
        let Some(stat) = node.local.stat().into_iter().find(|stat| stat.disk == disk) else { continue };
        let followed = match stat.state {
            DiskState::InService | DiskState::Full => {
                async {
                    let extra = scrub_with_extra(node, disk)?.filter(|pass| searched != Some(*pass));
                    if extra.is_some() && follow_forgotten(node, &stat, Compare::Every).await? {
                        searched = extra;
                    }
                    is_compared = is_compared || follow_forgotten(node, &stat, Compare::Newest).await?;
                    if is_compared { follow(node, &stat, &mut unsaid).await } else { Ok(()) }
                }
                .await
            }
            // The disk that comes back under this id may be an older image.
            DiskState::Rebuilding | DiskState::Failed { .. } => {
                is_compared = false;
                Ok(())
            }
        };
        if let Err(failure) = followed {
            let is_brief =
                matches!(&failure, Failure::Cluster(refusal) if refusal.reason.kind() == ErrorKind::TryAgain);
            failure.tell(node, disk).await;
            // The disk may be swapped meanwhile.
            is_compared = false;
            tokio::time::sleep(if is_brief { RETRY_INTERVAL } else { TIMEOUT }).await;
        }
    }
}

/// Erasures that are done but not recorded yet. Their counts are kept here, because a repeated erasure finds nothing to
/// count.
type Unsaid = BTreeMap<RecordSeq, Erasure>;

/// Why a disk made no progress.
enum Failure {
    /// The disk refused the permit.
    Permit(RecordSeq, PermitError),
    /// The disk could not erase.
    Erase(RecordSeq, String),
    /// A read or a command of the cluster failed.
    Cluster(Refusal),
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        Self::Cluster(refusal)
    }
}

impl Failure {
    async fn tell(self, node: &Node, disk: DiskId) {
        match self {
            Self::Permit(order, error) => {
                metrics::permit_refused();
                tracing::error!(%disk, %order, %error, "a disk refused a permit: nothing was erased");
                record_refused_permit(node, disk, order, &error).await;
            }
            Self::Erase(order, error) => tracing::error!(%disk, %order, error, "a disk could not erase"),
            Self::Cluster(refusal) if refusal.reason.kind() == ErrorKind::TryAgain => {
                tracing::info!(%disk, error = %refusal, "orders to erase wait for the cluster");
            }
            Self::Cluster(refusal) => tracing::error!(%disk, error = %refusal, "orders to erase are not followed"),
        }
    }
}

/// Follows the orders that a disk has not followed yet, as far as the voters have cosigned them.
async fn follow(node: &Node, stat: &DiskStat, unsaid: &mut Unsaid) -> Result<(), Failure> {
    let orders = next_orders(&*node.catalog.read_here()?, stat).map_err(broken)?;
    let last = orders.last().map(|(seq, ..)| *seq);
    for (seq, order, is_awaited) in orders {
        let Some(now) = erase(node, stat.disk, seq, &order).await? else { return Ok(()) };
        // One note also covers all earlier orders in which no batch waits for this disk.
        if !is_awaited && Some(seq) != last {
            continue;
        }
        let erased = unsaid.entry(seq).or_default();
        erased.shards += now.shards;
        erased.payload_bytes += now.payload_bytes;
        let command = strongroom_custody::Command::NoteErasure(Box::new(receipt(node, stat.disk, seq, erased)));
        node.catalog.submit(Actor::Node(node.id), command.into(), None).await?;
        unsaid.remove(&seq);
        tracing::info!(disk = %stat.disk, order = %seq, "an order to erase was followed");
    }
    Ok(())
}

/// The next orders of a disk, each with whether a batch has a part for this disk in it.
fn next_orders(rows: &dyn Rows, stat: &DiskStat) -> Result<Vec<(RecordSeq, EraseOrderRow, bool)>, RowError> {
    let (followed, keeper) = (erasure::followed(rows, stat.disk)?, erasure::Keeper::Disk(stat.disk));
    let mut orders = erasure::orders(rows, followed, ORDERS_PER_LOOK)?;
    if followed.is_none() && stat.shards == 0 && erasure::pending(rows, keeper, 1)?.is_empty() {
        // A new disk never held the shards of earlier orders, so it starts at the last order.
        while let Some(last) = orders.pop() {
            orders = erasure::orders(rows, Some(last.0), limits::PAGE_ROWS_MAX)?;
            if orders.is_empty() {
                orders.push(last);
                break;
            }
        }
    }
    let with_part = |(seq, order): (RecordSeq, EraseOrderRow)| {
        let part = order.batch.map(|batch| erasure::PARTS.read(rows, &(batch, keeper))).transpose()?.flatten();
        Ok((seq, order, part.is_some()))
    };
    orders.into_iter().map(with_part).collect()
}

/// Which orders to check for erasures that a disk has lost.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Compare {
    /// Orders after the last one that the disk remembers: a disk follows orders in sequence.
    Newest,
    /// All orders: an older image may have followed newer orders before it was checked.
    Every,
}

/// When the newest scrub of a disk began, if it found unreferenced shards.
fn scrub_with_extra(node: &Node, disk: DiskId) -> Result<Option<UnixMillis>, Refusal> {
    let pass = scrubs::of_disk(&*node.catalog.read_here()?, disk).map_err(broken)?;
    Ok(pass.filter(|pass| pass.counts.extra > 0).map(|pass| pass.began))
}

/// Repeats the orders that the cluster counts as followed and that the disk does not remember. Returns whether that is
/// finished.
async fn follow_forgotten(node: &Node, stat: &DiskStat, compare: Compare) -> Result<bool, Failure> {
    let disk = stat.disk;
    let followed = erasure::followed(&*node.catalog.read().await?, disk).map_err(broken)?;
    let Some(followed) = followed.filter(|_| stat.shards > 0) else { return Ok(true) };
    let newest = erasure::ERASE_ORDERS.read(&*node.catalog.read_here()?, &followed).map_err(broken)?;
    if let Some(order) = newest.filter(|_| compare == Compare::Newest)
        && remembers(node, disk, &order).await == Some(true)
    {
        return Ok(true);
    }
    let (mut forgotten, mut after) = (Vec::new(), None);
    while after < Some(followed) {
        let page = erasure::orders(&*node.catalog.read_here()?, after, limits::PAGE_ROWS_MAX).map_err(broken)?;
        after = page.last().map(|(seq, _)| *seq).or(Some(followed));
        for (seq, order) in page.into_iter().filter(|(seq, _)| *seq <= followed) {
            match remembers(node, disk, &order).await {
                Some(true) if compare == Compare::Newest => forgotten.clear(),
                Some(false) => forgotten.push(seq),
                Some(true) | None => {}
            }
        }
    }
    for seq in forgotten {
        let Some(order) = erasure::ERASE_ORDERS.read(&*node.catalog.read_here()?, &seq).map_err(broken)? else {
            continue;
        };
        let Some(Erasure { shards, .. }) = erase(node, disk, seq, &order).await? else { return Ok(false) };
        if shards > 0 {
            tracing::warn!(%disk, order = %seq, shards, "the disk is an older image: erased shards were back, and are erased again");
            let note = strongroom_custody::Command::from(NoteErasedAgain { disk, order: seq, shards });
            if let Err(refusal) = node.catalog.submit(Actor::Node(node.id), note.into(), None).await {
                tracing::warn!(error = %refusal, "a repeated erasure was not recorded");
            }
        }
    }
    Ok(true)
}

/// Whether a disk reports an order's shards as erased; `None` if the order concerns only other disks.
async fn remembers(node: &Node, disk: DiskId, order: &EraseOrderRow) -> Option<bool> {
    let any = ShardAddress {
        item: ItemId::new([0; 16]),
        index: ChunkIndex(0),
        upload_epoch: UploadEpoch(0),
        volume: VolumeId(0),
        placement_epoch: PlacementEpoch(0),
        slot: ShardIndex(0),
    };
    let address = order.list.targets().iter().find_map(|target| match *target {
        EraseTarget::Item(item) => {
            Some(ShardAddress { item, index: ChunkIndex(0), upload_epoch: UploadEpoch(u32::MAX), ..any })
        }
        EraseTarget::Upload(item, upload_epoch, index) => Some(ShardAddress { item, index, upload_epoch, ..any }),
        EraseTarget::Slot(left, volume, slot, placement_epoch) => {
            (left == disk).then_some(ShardAddress { volume, placement_epoch, slot, ..any })
        }
    })?;
    Some(matches!(node.local.0.scrub(disk, &address).await, Err(GetError::Erased { .. })))
}

/// Carries out one order on one disk; `None` if no cosigned checkpoint that the disk can verify covers it yet.
async fn erase(node: &Node, disk: DiskId, seq: RecordSeq, order: &EraseOrderRow) -> Result<Option<Erasure>, Failure> {
    let disks = &node.local.0;
    let turn = node.proving.wait(disk).await;
    let newest = disks.trusted(disk).map_err(|error| Failure::Permit(seq, error))?;
    // A disk that still trusts earlier voters cannot verify an order of the current ones.
    let newest = rollback::lead(node, disk, newest).await.map_err(|error| match error {
        LeadError::Refused(refusal) => Failure::from(refusal),
        LeadError::Permit(error) => Failure::Permit(seq, error),
    })?;
    let proof = {
        let view = node.metastore.view();
        let rows = view.rows();
        let pinned = disks.policy(disk).map_err(|error| Failure::Permit(seq, error))?;
        if policies::is_of_other_voters(&*rows, pinned).map_err(broken)? {
            return Ok(None);
        }
        let proof = permit_proof(&*rows, seq, order, newest)?;
        let Some(proof) = proof else { return Ok(None) };
        proof
    };
    let keeper = Arc::clone(disks);
    let permit = tokio::task::spawn_blocking(move || keeper.admit(disk, &proof))
        .await
        .map_err(|error| Failure::Erase(seq, error.to_string()))?
        .map_err(|error| Failure::Permit(seq, error))?;
    drop(turn);
    disks.erase(disk, &permit).await.map(Some).map_err(|error| Failure::Erase(seq, error.to_string()))
}

/// This node's signed report of an erasure.
fn receipt(node: &Node, disk: DiskId, order: RecordSeq, erased: &Erasure) -> NoteErasure {
    let mut note = NoteErasure {
        disk,
        order,
        shards: erased.shards,
        payload_bytes: erased.payload_bytes,
        signature: Vec::new().into(),
        vkey: String::new(),
    };
    let cluster = node.genesis.create.cluster.cluster;
    note.signature = node.clock_key.sign(&erasure::receipt_message(cluster, node.id, &note)).into();
    note
}

async fn record_refused_permit(node: &Node, disk: DiskId, order: RecordSeq, error: &PermitError) {
    let refusal = Refusal::new(
        error.reason(),
        "C4",
        msg!("disk-refused-erasure-permit", disk, record = order, error),
        msg!("hint-operator-inspect-node"),
    );
    if refusal.reason.kind() == ErrorKind::TryAgain {
        return;
    }
    let note = NoteRefusal {
        key: None,
        act: Act::PermitShow,
        call: format!("erase {order}"),
        source: node.id.to_string(),
        count: 1,
        refusal,
        item: None,
    };
    let command = strongroom_custody::Command::NoteRefusal(note);
    if let Err(refusal) = node.catalog.submit(Actor::Node(node.id), command.into(), None).await {
        tracing::warn!(error = %refusal, "a refused permit was not recorded");
    }
}

/// Submits a bounded sweep of the rows that disposed items left. Returns how long the scan for them took.
async fn sweep(node: &Node) -> Duration {
    let began = tokio::time::Instant::now();
    let waits = UNSWEPT.scan(&*node.metastore.view().rows(), &(), None, 1).is_ok_and(|rows| !rows.is_empty());
    let looked = began.elapsed();
    if !waits {
        return looked;
    }
    let limit = u32::try_from(limits::SWEEP_ROWS_MAX).expect("small");
    let command = strongroom_custody::Command::SweepDisposed(SweepDisposed { limit });
    if let Err(refusal) = node.catalog.submit(Actor::Node(node.id), command.into(), None).await {
        tracing::warn!(error = %refusal, "rows of disposed items were not swept");
    }
    looked
}
