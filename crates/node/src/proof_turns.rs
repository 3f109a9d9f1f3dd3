//! Has one proof at a time shown to each disk.

use std::{collections::BTreeMap, sync::Arc};

use strongroom_types::DiskId;
use tokio::sync::{Mutex, OwnedMutexGuard};

/// A lock per disk for showing it a proof. A proof starts at the checkpoint that the disk has verified, so no other job
/// may advance that checkpoint meanwhile.
#[derive(Default)]
pub(crate) struct ProofTurns(Mutex<BTreeMap<DiskId, Arc<Mutex<()>>>>);

impl ProofTurns {
    pub(crate) async fn lock_disk(&self, disk: DiskId) -> OwnedMutexGuard<()> {
        let turn = Arc::clone(self.0.lock().await.entry(disk).or_default());
        turn.lock_owned().await
    }
}
