//! Bounds the memory of all repairs and moves of one process, however many disks and storage nodes it works for.
//!
//! These are not the permits of uploads and reads: a rebuild may wait minutes for a limited line, and they must not.

use strongroom_machine::StoredChunk;
use strongroom_types::Priority;
use tokio::sync::{Semaphore, SemaphorePermit};

/// Enough to rebuild eight full chunks of 4+2 at once.
const ALL_BYTES: u32 = 72 << 20;
/// Background work leaves room for two, so that an urgent repair never waits behind it.
const BACKGROUND_BYTES: u32 = 54 << 20;

pub(crate) struct Memory {
    all: Semaphore,
    background: Semaphore,
}

/// Memory for one shard, given back when it is dropped.
pub(crate) struct Held<'a>(Vec<SemaphorePermit<'a>>);

impl Default for Memory {
    fn default() -> Self {
        Self { all: Semaphore::new(ALL_BYTES as usize), background: Semaphore::new(BACKGROUND_BYTES as usize) }
    }
}

impl Memory {
    /// Room to fetch one shard.
    pub(crate) async fn reserve_for_copy(&self, priority: Priority, chunk: &StoredChunk) -> Held<'_> {
        self.reserve(priority, chunk.volume.scheme.shard_bytes(chunk.plain_bytes)).await
    }

    /// Room for k shards, the chunk that they decode to, and the new shard.
    pub(crate) async fn reserve_for_rebuild(&self, priority: Priority, chunk: &StoredChunk) -> Held<'_> {
        self.reserve(priority, 2 * chunk.plain_bytes + chunk.volume.scheme.shard_bytes(chunk.plain_bytes)).await
    }

    async fn reserve(&self, priority: Priority, bytes: usize) -> Held<'_> {
        let bytes = u32::try_from(bytes).unwrap_or(u32::MAX).min(BACKGROUND_BYTES);
        let mut held = Vec::new();
        if priority == Priority::Background {
            held.push(self.background.acquire_many(bytes).await.expect("it is never closed"));
        }
        held.push(self.all.acquire_many(bytes).await.expect("it is never closed"));
        Held(held)
    }
}

impl Held<'_> {
    /// Gives back all but the finished shard's bytes, so that a slow disk holds up no rebuild.
    pub(crate) fn shrink_to_shard(&mut self, bytes: usize) {
        for permit in &mut self.0 {
            drop(permit.split(permit.num_permits().saturating_sub(bytes)));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::iter;

    use futures::FutureExt;

    use super::*;

    #[test]
    fn background_work_leaves_room_for_urgent_repairs_and_a_finished_shard_for_the_next() {
        let memory = Memory::default();
        let fill = |priority| iter::from_fn(|| memory.reserve(priority, 9 << 20).now_or_never()).collect::<Vec<_>>();
        let mut background = fill(Priority::Background);
        assert_eq!((background.len(), fill(Priority::UrgentRepair).len()), (6, 2));
        background.iter_mut().for_each(|held| held.shrink_to_shard(1 << 20));
        assert_eq!(fill(Priority::Background).len(), 5);
        drop(background);
        assert_eq!(fill(Priority::UrgentRepair).len(), 8);
    }
}
