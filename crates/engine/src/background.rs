//! Counts the memory of archive copies and re-encoding, so that the node's budget can admit fewer clients meanwhile.
//!
//! These jobs never wait for memory: a busy node would put off its off-site copies for good.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

/// Clones share the count.
#[derive(Clone, Debug, Default)]
pub struct BackgroundMemory(Arc<AtomicU64>);

/// Counts until it is dropped.
pub struct Counted {
    of: BackgroundMemory,
    bytes: u64,
}

impl BackgroundMemory {
    #[must_use]
    pub fn track_bytes(&self, bytes: usize) -> Counted {
        self.0.fetch_add(bytes as u64, Ordering::Relaxed);
        Counted { of: self.clone(), bytes: bytes as u64 }
    }

    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.of.0.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
