//! Bounds the memory of other nodes' shards that are being received or stored. Further calls wait at the sender.
//!
//! Slow senders keep their room for long. So each peer has a reserve of one shard, which no other can use up.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use strongroom_types::{KeyHash, limits};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const SHARED_BYTES: usize = 64 << 20;
/// Sized for a busy gateway, so that a peer that announces shards and sends none cannot take all.
const OF_ONE_BYTES_MAX: usize = limits::GATEWAY_CHUNKS_IN_FLIGHT << 20;
const PERMIT_BYTES: usize = 4096;

#[derive(Debug)]
pub(super) struct Room {
    shared: Arc<Semaphore>,
    peers: Mutex<HashMap<KeyHash, OfPeer>>,
}

#[derive(Clone, Debug)]
struct OfPeer {
    limit: Arc<Semaphore>,
    reserve: Arc<Semaphore>,
}

impl Room {
    pub(super) fn new() -> Self {
        Self { shared: semaphore_for_bytes(SHARED_BYTES), peers: Mutex::default() }
    }

    /// Reserves room for this caller's payload until the permits are dropped.
    pub(super) async fn reserve_payload_bytes(&self, caller: KeyHash, bytes: usize) -> [OwnedSemaphorePermit; 2] {
        let new = || OfPeer {
            limit: semaphore_for_bytes(OF_ONE_BYTES_MAX),
            reserve: semaphore_for_bytes(limits::SHARD_BYTES_MAX),
        };
        let peer = self.peers.lock().unwrap_or_else(PoisonError::into_inner).entry(caller).or_insert_with(new).clone();
        let count = u32::try_from(bytes.div_ceil(PERMIT_BYTES)).expect("a shard has a few MiB");
        let own = peer.limit.acquire_many_owned(count).await;
        let room = tokio::select! {
            biased;
            room = Arc::clone(&self.shared).acquire_many_owned(count) => room,
            room = peer.reserve.acquire_many_owned(count) => room,
        };
        [own, room].map(|permit| permit.expect("the semaphore is never closed"))
    }
}

fn semaphore_for_bytes(bytes: usize) -> Arc<Semaphore> {
    Arc::new(Semaphore::new(bytes.div_ceil(PERMIT_BYTES)))
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn a_hundred_slow_senders_leave_the_next_room_for_one_shard() {
        let room = Room::new();
        let take = |peer, bytes| room.reserve_payload_bytes(KeyHash::new([peer; 32]), bytes).now_or_never();
        let slow: Vec<_> = (0..100).map(|peer| take(peer, 2 << 20).expect("room")).collect();
        let _next = take(100, limits::SHARD_BYTES_MAX).expect("its reserve");
        assert!(take(100, 1 << 20).is_none(), "memory stays bounded");
        drop(slow);
        assert!(take(100, 1 << 20).is_some());
    }
}
