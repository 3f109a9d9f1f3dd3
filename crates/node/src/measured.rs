//! This node's disks, with metrics for puts and gets.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use async_trait::async_trait;
use strongroom_shardstore::{
    DiskKeeper, DiskStat, GetError, LocalShards, PutError, PutShard, ShardAddress, ShardStore, VerifiedShard,
};
use strongroom_types::DiskId;

use crate::metrics;

/// The disks count as taking uploads for this long after a put.
const WRITTEN: Duration = Duration::from_millis(300);

/// [`LocalShards`] whose puts and gets are measured.
pub(crate) struct MeasuredShards(pub(crate) Arc<LocalShards>, LastPut);

/// The time of the last put, in milliseconds since the `Instant`; 0 before the first put.
struct LastPut(Instant, AtomicU64);

impl LastPut {
    fn ms_since_start(&self) -> u64 {
        u64::try_from(self.0.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

impl MeasuredShards {
    pub(crate) fn new(disks: Arc<LocalShards>) -> Self {
        Self(disks, LastPut(Instant::now(), AtomicU64::new(0)))
    }

    /// Whether uploads are writing to these disks now. Repairs and moves bypass this wrapper and do not count.
    pub(crate) fn has_recent_puts(&self) -> bool {
        let last = self.1.1.load(Ordering::Relaxed);
        last > 0 && u128::from(self.1.ms_since_start().saturating_sub(last)) < WRITTEN.as_millis()
    }

    pub(crate) fn disk_stats(&self) -> Vec<DiskStat> {
        self.0.stat()
    }
}

#[async_trait]
impl ShardStore for MeasuredShards {
    async fn send_all(
        &self,
        shards: Vec<PutShard>,
        transfer: &strongroom_shardstore::TransferProgress,
    ) -> Result<(), PutError> {
        let begun = Instant::now();
        let sizes = shards.iter().map(|shard| shard.payload.len()).collect::<Vec<_>>();
        let outcome = self.0.send_all(shards, transfer).await;
        self.1.1.store(self.1.ms_since_start().max(1), Ordering::Relaxed);
        sizes.into_iter().for_each(|bytes| metrics::observe_shard_put(begun.elapsed(), bytes, outcome.is_ok()));
        outcome
    }

    async fn put(&self, shard: PutShard) -> Result<(), PutError> {
        let begun = Instant::now();
        let bytes = shard.payload.len();
        let outcome = self.0.put(shard).await;
        self.1.1.store(self.1.ms_since_start().max(1), Ordering::Relaxed);
        metrics::observe_shard_put(begun.elapsed(), bytes, outcome.is_ok());
        outcome
    }

    async fn get(&self, disk: DiskId, address: &ShardAddress) -> Result<VerifiedShard, GetError> {
        let begun = Instant::now();
        let outcome = self.0.get(disk, address).await;
        metrics::observe_shard_get(begun.elapsed(), outcome.is_ok());
        outcome
    }
}
