//! Has a disk give back what it no longer needs after erasures: fences, emptied segments and old tombstones.

use std::time::Duration;

use strongroom_machine::machine::time_without_trial_offset;
use strongroom_shardstore::Chore;
use strongroom_types::{DiskId, RecordSeq};
use tokio::time::Instant;

use super::Failure;
use crate::site::Site;

/// A fence stands for one to two such periods: far longer than a repair or a move holds a shard that it has read.
const FENCE_PERIOD: Duration = Duration::from_secs(3600);
/// The least time from an erasure, or from the start, to the search for emptied segments.
const FREE_DELAY: Duration = Duration::from_secs(60);
/// That search reads the disk's whole index, so the delay is at least this many times its duration.
const REST_TIMES: u32 = 50;

pub(super) struct Upkeep {
    /// When this period began, and the order that the disk had passed by then.
    period: (Instant, Option<RecordSeq>),
    free_at: Option<Instant>,
    free_delay: Duration,
}

impl Upkeep {
    pub(super) fn new() -> Self {
        let now = Instant::now();
        Self { period: (now, None), free_at: Some(now + FREE_DELAY), free_delay: FREE_DELAY }
    }

    /// Does what is due. A failure holds up no erasure.
    pub(super) async fn lift_fences_free_segments_if_due(&mut self, site: &Site, disk: DiskId, has_erased: bool) {
        let now = Instant::now();
        if now - self.period.0 > FENCE_PERIOD {
            let lifted = site.disks.tend(disk, self.period.1.map_or(Chore::Look, Chore::Lift)).await;
            let lifted = lifted.inspect_err(|error| tracing::warn!(%disk, %error, "fences are not lifted yet"));
            self.period = (now, lifted.ok().and_then(|tended| Some(tended.mark?.order)));
        }
        let mut has_work = has_erased;
        if self.free_at.take_if(|at| *at <= now).is_some() {
            has_work = free_segments(site, disk).await.unwrap_or_else(|error| {
                tracing::warn!(%disk, %error, "emptied segments are not freed yet");
                true
            });
            self.free_delay = FREE_DELAY.max(now.elapsed() * REST_TIMES);
        }
        if has_work {
            self.free_at.get_or_insert(now + self.free_delay);
        }
    }
}

/// Returns whether to try again.
async fn free_segments(site: &Site, disk: DiskId) -> Result<bool, Failure> {
    let now = time_without_trial_offset(&*site.catalog.read_here()?)?;
    Ok(site.disks.tend(disk, Chore::Free(now)).await?.has_work)
}
