//! Carries out committed erase orders on the disks of a node.
//!
//! Each disk follows the orders in sequence ([`disk`]). If it holds something of an order, a permit is built from this
//! replica's rows, and the disk verifies it before it erases. If a permit does not verify, the disk erases nothing; the
//! refusal is recorded, and the order is retried later. Between orders the disk gives space back ([`upkeep`]).

mod disk;
mod standing;
mod upkeep;

use std::{sync::Arc, time::Duration};

use strongroom_custody::{
    Actor, disposal::erasure::SweepDisposed, item::tombstone::UNSWEPT, organisation::register::NoteRefusal,
};
use strongroom_engine::Catalog;
use strongroom_machine::error::internal_refusal;
use strongroom_profile::act::Act;
use strongroom_shardstore::{DiskState, EraseError, PermitError};
use strongroom_types::{DiskId, ErrorKind, Reason, RecordSeq, Refusal, Rule, limits, msg, rows::RowError};

use super::each_disk;
use crate::{metrics, node::Node, site::Site};
use disk::Follower;
use upkeep::Upkeep;

const INTERVAL: Duration = Duration::from_secs(1);
/// The backoff after a refused permit or a failed erase: neither is fixed in a second.
const BACKOFF: Duration = Duration::from_secs(60);
/// The backoff after a transient refusal from the cluster.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// A scan for rows to sweep passes over all swept rows that are not compacted yet, a million after a large disposal. So
/// the pause after a scan is this many times its duration.
const REST_TIMES: u32 = 50;
/// Caps that pause, because a scan may also be slow when the disk stalls once.
const REST_MAX: Duration = Duration::from_secs(60);

pub(crate) async fn run(site: Arc<Site>) {
    each_disk::run_work_per_disk(&site, |disk| keep_following_erase_orders(&site, disk)).await;
}

/// On the leader, removes the rows that disposed items left.
pub(super) async fn keep_sweeping_disposed_rows(node: Arc<Node>) {
    loop {
        let looked = if node.is_leader() { sweep_disposed_rows_once(&node).await } else { Duration::ZERO };
        tokio::time::sleep((looked * REST_TIMES).clamp(INTERVAL, REST_MAX)).await;
    }
}

async fn keep_following_erase_orders(site: &Site, disk: DiskId) {
    let mut follower = Follower::new(site, disk);
    let mut upkeep = Upkeep::new();
    loop {
        tokio::time::sleep(INTERVAL).await;
        // The cluster accepts no report about a disk that is not registered yet.
        if !site.node.directory.node(site.id).is_some_and(|own| own.disks.iter().any(|known| known.id == disk)) {
            continue;
        }
        let stat = site.disks.stat().into_iter().find(|stat| stat.disk == disk);
        let Some(stat) = stat.filter(|stat| matches!(stat.state, DiskState::InService | DiskState::Full)) else {
            follower.forget_order_position();
            continue;
        };
        match follower.follow_new_orders(&stat).await {
            Ok(()) => upkeep.lift_fences_free_segments_if_due(site, disk, follower.take_erased_shards_flag()).await,
            Err(failure) => {
                follower.forget_order_position();
                tokio::time::sleep(failure.report_and_choose_backoff(site, disk).await).await;
            }
        }
    }
}

/// Why a disk made no progress.
#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error("{1}")]
    Permit(RecordSeq, PermitError),
    #[error(transparent)]
    Erase(#[from] EraseError),
    /// A read or a command of the cluster failed.
    #[error(transparent)]
    Cluster(#[from] Refusal),
    #[error("the disk is not where it was among the orders: it was restarted or swapped")]
    Swapped,
}

impl From<RowError> for Failure {
    fn from(error: RowError) -> Self {
        Self::Cluster(internal_refusal(error))
    }
}

impl Failure {
    /// Reports the failure, and returns the backoff.
    async fn report_and_choose_backoff(self, site: &Site, disk: DiskId) -> Duration {
        let is_brief = match &self {
            Self::Permit(_, error) => error.reason() == Reason::Overloaded,
            Self::Erase(error) => matches!(error, EraseError::Unavailable { .. }),
            Self::Cluster(refusal) => refusal.reason.kind() == ErrorKind::TryAgain,
            Self::Swapped => true,
        };
        if is_brief {
            tracing::info!(%disk, error = %self, "orders to erase wait for the cluster");
            return RETRY_INTERVAL;
        }
        match &self {
            Self::Permit(order, error) => {
                metrics::count_refused_permit();
                tracing::error!(%disk, %order, %error, "a disk refused a permit: nothing was erased");
                record_refused_permit(site, disk, *order, error).await;
            }
            Self::Erase(error) => tracing::error!(%disk, %error, "a disk could not erase"),
            Self::Cluster(_) | Self::Swapped => {
                tracing::error!(%disk, error = %self, "orders to erase are not followed")
            }
        }
        BACKOFF
    }
}

async fn record_refused_permit(site: &Site, disk: DiskId, order: RecordSeq, error: &PermitError) {
    let refusal = Refusal::new(
        error.reason(),
        Rule::C4,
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
        source: site.id.to_string(),
        count: 1,
        refusal,
        item: None,
    };
    let command = strongroom_custody::Command::NoteRefusal(note);
    if let Err(refusal) = site.catalog.submit(Actor::Node(site.id), command.into(), None).await {
        tracing::warn!(error = %refusal, "a refused permit was not recorded");
    }
}

/// Submits a bounded sweep of the rows that disposed items left. Returns how long the scan for them took.
async fn sweep_disposed_rows_once(node: &Node) -> Duration {
    let began = tokio::time::Instant::now();
    let waits = UNSWEPT.scan(&*node.metastore.local_view().rows(), &(), None, 1).is_ok_and(|rows| !rows.is_empty());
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
