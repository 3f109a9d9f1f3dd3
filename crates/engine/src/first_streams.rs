//! Uploads that this node has opened and that have had no stream yet.
//!
//! The first stream of an upload starts at once: the opening entry assigned the upload to this node with epoch 0, and
//! the node already has the key. Any other stream needs a Raft entry, a new epoch and the key from a voter. That is
//! also the only cost of a miss in this cache.

use std::{
    collections::HashMap,
    sync::{Mutex, PoisonError},
};

use strongroom_codec::seal::ItemKey;
use strongroom_custody::Actor;
use strongroom_types::ItemId;

/// A first stream that starts later than this after the opening needs a Raft entry.
const KEPT_MS: i64 = 60_000;
const KEPT_MAX: usize = 1024;

/// Keys of those uploads, by item.
#[derive(Default)]
pub(crate) struct FirstStreams(Mutex<HashMap<ItemId, First>>);

struct First {
    key: ItemKey,
    opener: Actor,
    /// Boot time at which it was opened.
    at_ms: i64,
}

impl FirstStreams {
    /// Remembers an upload that `opener` has just opened.
    pub(crate) fn remember_opened(&self, item: ItemId, key: ItemKey, opener: Actor, now_ms: i64) {
        let mut expected = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if expected.len() >= KEPT_MAX {
            expected.retain(|_, first| now_ms - first.at_ms < KEPT_MS);
        }
        if expected.len() < KEPT_MAX {
            expected.insert(item, First { key, opener, at_ms: now_ms });
        }
    }

    /// Returns the key for the first stream: only once, and only to the caller that opened the upload.
    pub(crate) fn take_key(&self, item: ItemId, by: &Actor, now_ms: i64) -> Option<ItemKey> {
        let first = self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(&item)?;
        (first.opener == *by && now_ms - first.at_ms < KEPT_MS).then_some(first.key)
    }
}

#[cfg(test)]
mod tests {
    use strongroom_types::{KeyHash, NodeId};

    use super::*;

    #[test]
    fn the_first_stream_begins_once_soon_and_by_whoever_opened_the_upload() {
        let firsts = FirstStreams::default();
        let item = ItemId::new([1; 16]);
        let opener = Actor::Client(KeyHash::new([2; 32]));
        let open = || firsts.remember_opened(item, ItemKey::from_bytes([3; 32]), opener.clone(), 0);
        open();
        assert!(firsts.take_key(item, &opener, 10).is_some());
        assert!(firsts.take_key(item, &opener, 10).is_none());
        open();
        assert!(firsts.take_key(item, &opener, KEPT_MS).is_none());
        open();
        assert!(firsts.take_key(item, &Actor::Node(NodeId(1)), 10).is_none());
        assert!(firsts.take_key(item, &opener, 10).is_none());
    }
}
