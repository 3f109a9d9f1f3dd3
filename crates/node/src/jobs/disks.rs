//! Runs a job on every disk of the node concurrently.

use std::{collections::BTreeSet, future::Future, time::Duration};

use futures::{StreamExt, stream::FuturesUnordered};
use strongroom_shardstore::{DiskStat, DiskState};
use strongroom_types::DiskId;

use crate::node::Node;

/// How often to check for new disks.
const POLL_EVERY: Duration = Duration::from_secs(10);

/// Runs `work`, which never returns, for each disk, including disks that are added later.
pub(super) async fn each<W: Future<Output = ()>>(node: &Node, work: impl Fn(DiskId) -> W) {
    let (mut known, mut running) = (BTreeSet::new(), FuturesUnordered::new());
    loop {
        let new = node.local.stat().into_iter().filter(|stat| known.insert(stat.disk));
        running.extend(new.map(|stat| work(stat.disk)));
        tokio::select! {
            Some(()) = running.next(), if !running.is_empty() => {}
            () = tokio::time::sleep(POLL_EVERY) => {}
        }
    }
}

/// A disk's statistics, if it is in service or full, and not removed.
pub(super) fn in_service(node: &Node, disk: DiskId) -> Option<DiskStat> {
    let stat = node.local.stat().into_iter().find(|stat| stat.disk == disk).filter(|_| !node.is_removed(disk))?;
    match stat.state {
        DiskState::InService | DiskState::Full => Some(stat),
        DiskState::Rebuilding | DiskState::Failed { .. } => None,
    }
}

/// Whether uploads or reads are using this node now, so that background work must yield.
pub(super) fn are_needed(node: &Node) -> bool {
    node.engine.is_busy() || node.local.is_written()
}
