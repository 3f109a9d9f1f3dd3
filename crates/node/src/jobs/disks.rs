//! What works on every disk of the node at once.

use std::{collections::BTreeSet, future::Future, time::Duration};

use futures::{StreamExt, stream::FuturesUnordered};
use strongroom_shardstore::{DiskStat, DiskState};
use strongroom_types::DiskId;

use crate::node::Node;

/// Between two looks for disks that are new.
const POLL_EVERY: Duration = Duration::from_secs(10);

/// Runs work that never ends for each disk, also for those that come later.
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

/// How a disk is, where it is read and written.
pub(super) fn in_service(node: &Node, disk: DiskId) -> Option<DiskStat> {
    let stat = node.local.stat().into_iter().find(|stat| stat.disk == disk).filter(|_| !node.is_removed(disk))?;
    match stat.state {
        DiskState::InService | DiskState::Full => Some(stat),
        DiskState::Rebuilding | DiskState::Failed { .. } => None,
    }
}

/// Whether uploads or reads need this node now, so that its own work gives way.
pub(super) fn are_needed(node: &Node) -> bool {
    node.engine.is_busy() || node.local.is_written()
}
