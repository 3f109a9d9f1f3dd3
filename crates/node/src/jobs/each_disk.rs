//! Runs work for each disk independently, so that a disk that hangs blocks no other.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures::{StreamExt, stream::FuturesUnordered};
use strongroom_types::DiskId;
use tokio::sync::{Mutex, OwnedMutexGuard};

use crate::site::Site;

/// How often to check for new disks.
const INTERVAL: Duration = Duration::from_secs(1);

/// Starts `work` once for every disk that the node has or gets. The work keeps running while its disk is taken out,
/// because the disk may come back.
pub(super) async fn run<W: Future<Output = ()>>(site: &Site, work: impl Fn(DiskId) -> W) {
    let (mut begun, mut running) = (BTreeSet::new(), FuturesUnordered::new());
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

/// A lock per disk for showing it a proof. A proof starts at the checkpoint that the disk has verified, so no other job
/// may advance that checkpoint meanwhile.
#[derive(Default)]
pub(crate) struct ProofTurns(Mutex<BTreeMap<DiskId, Arc<Mutex<()>>>>);

impl ProofTurns {
    pub(super) async fn wait(&self, disk: DiskId) -> OwnedMutexGuard<()> {
        let turn = Arc::clone(self.0.lock().await.entry(disk).or_default());
        turn.lock_owned().await
    }
}
