//! Runs a job on every disk of the node concurrently.

use std::{collections::BTreeSet, future::Future, time::Duration};

use futures::{StreamExt, stream::FuturesUnordered};
use strongroom_shardstore::{DiskStat, DiskState};
use strongroom_topology::read;
use strongroom_types::DiskId;

use crate::site::Site;

/// How often to check for new disks.
const POLL_EVERY: Duration = Duration::from_secs(10);

/// Runs `work`, which never returns, for each disk, including disks that are added later.
pub(super) async fn run_work_on_each_disk_forever<W: Future<Output = ()>>(site: &Site, work: impl Fn(DiskId) -> W) {
    let mut known = BTreeSet::new();
    let mut running = FuturesUnordered::new();
    loop {
        let new = site.disks.stat().into_iter().filter(|stat| known.insert(stat.disk));
        running.extend(new.map(|stat| work(stat.disk)));
        tokio::select! {
            Some(()) = running.next(), if !running.is_empty() => {}
            () = tokio::time::sleep(POLL_EVERY) => {}
        }
    }
}

/// A disk's statistics, if it is in service or full, and not removed.
pub(super) fn stat_if_in_service(site: &Site, disk: DiskId) -> Option<DiskStat> {
    let removed = read::is_removed_disk(&*site.node.metastore.local_view().rows(), site.id, disk);
    let is_removed = removed.inspect_err(|error| tracing::error!(%error, "rows could not be read")).ok()?;
    let stat = site.disks.stat().into_iter().find(|stat| stat.disk == disk)?;
    if is_removed {
        return None;
    }
    match stat.state {
        DiskState::InService | DiskState::Full => Some(stat),
        DiskState::Rebuilding | DiskState::Failed { .. } => None,
    }
}
