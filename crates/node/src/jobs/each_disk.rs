//! Runs work for each disk independently, so that a disk that hangs blocks no other.

use std::{collections::BTreeSet, time::Duration};

use futures::{StreamExt, stream::FuturesUnordered};
use strongroom_types::DiskId;

use crate::site::Site;

/// How often to check for new disks.
const INTERVAL: Duration = Duration::from_secs(1);

/// Starts `work` once for every disk that the node has or gets. The work keeps running while its disk is taken out,
/// because the disk may come back.
pub(super) async fn run_work_per_disk<W: Future<Output = ()>>(site: &Site, work: impl Fn(DiskId) -> W) {
    let mut begun = BTreeSet::new();
    let mut running = FuturesUnordered::new();
    loop {
        for stat in site.disks.stat() {
            if begun.insert(stat.disk) {
                running.push(work(stat.disk));
            }
        }
        tokio::select! {
            Some(()) = running.next() => {}
            () = tokio::time::sleep(INTERVAL) => {}
        }
    }
}
