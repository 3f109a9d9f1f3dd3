//! Fetches and verifies the shards of a stored chunk, for reads and for repair.
//!
//! The first k shards to arrive are decoded. A reader has the item's key and decrypts the result, which succeeds only
//! for bytes that were encrypted for this position. If that fails, or without a key, the chunk's name (its digest)
//! decides which shards are right: other combinations are tried, and the wrong shard is identified. A bad shard is
//! reported and skipped.

use std::{collections::BTreeMap, convert::Infallible, time::Duration};

use bytes::Bytes;
use futures::{StreamExt, stream::FuturesUnordered};
use strongroom_codec::{
    erasure::{self, DecodeError, VerifiedChunk},
    seal::GcmTag,
};
use strongroom_machine::StoredChunk;
use strongroom_shardstore::{GetError, PutShard, ShardAddress, ShardHeader, TransferProgress, VerifiedShard, transfer};
use strongroom_topology::{FaultKind, Slot};
use strongroom_types::{Priority, Reason, Refusal, Rule, ShardIndex, msg};
use tokio::time::Instant;
use tracing::warn;

use crate::{
    faults::BadShard,
    read::Opening,
    system::{Engine, off_the_runtime},
};

/// A fetch that stands still for this long is hedged with the fetch of another shard.
const HEDGE_AFTER: Duration = Duration::from_millis(250);
/// Background work hedges later: it already saturates the link, so an extra fetch only slows the others.
const HEDGE_IN_REPAIR_AFTER: Duration = Duration::from_secs(1);
/// A reader also hedges one fetch that still moves, after this many times the duration of the first successful fetch
/// from another district.
const HEDGE_FACTOR: u32 = 4;
/// A fetch that stands still for this long has failed.
pub(crate) const GET_SILENCE: Duration = Duration::from_secs(5);

/// A chunk as the disks know it.
pub trait ChunkAddress {
    /// The address of this chunk's shard in a slot.
    fn address(&self, slot: ShardIndex) -> ShardAddress;

    /// Whether a shard header names this chunk and has the right payload length.
    fn is_claimed_by(&self, header: &ShardHeader) -> bool;
}

impl ChunkAddress for StoredChunk {
    fn address(&self, slot: ShardIndex) -> ShardAddress {
        ShardAddress {
            item: self.item,
            index: self.index,
            upload_epoch: self.upload_epoch,
            volume: self.volume.id,
            placement_epoch: self.volume.shard_epoch(slot, self.placement_epoch),
            slot,
        }
    }

    fn is_claimed_by(&self, header: &ShardHeader) -> bool {
        let shard_bytes = self.volume.scheme.shard_bytes(self.plain_bytes);
        header.chunk == self.entry.name && usize::try_from(header.payload_bytes) == Ok(shard_bytes)
    }
}

/// Decodes and decrypts a chunk. None unless the pieces are k correct shards.
async fn open(chunk: &StoredChunk, opening: &Opening, pieces: Pieces) -> Option<Bytes> {
    let (scheme, plain_bytes) = (chunk.volume.scheme, chunk.plain_bytes);
    let opening = opening.clone();
    off_the_runtime(plain_bytes, move || {
        let (sealed, tag) = erasure::decode_agreed(scheme, &pieces, plain_bytes)?;
        opening.open(&sealed, &tag).ok()
    })
    .await
}

/// Rebuilds the shard of a slot. None unless the pieces are k correct shards.
async fn remake(chunk: &StoredChunk, slot: ShardIndex, pieces: Pieces) -> Option<(Bytes, GcmTag)> {
    let (scheme, plain_bytes, name) = (chunk.volume.scheme, chunk.plain_bytes, chunk.entry.name);
    off_the_runtime(plain_bytes, move || erasure::remake_agreed(scheme, &pieces, plain_bytes, &name, slot)).await
}

/// Decodes the encrypted chunk and verifies it against its name.
pub(crate) async fn decode(
    chunk: &StoredChunk,
    shards: &[(ShardIndex, VerifiedShard)],
) -> Result<VerifiedChunk, DecodeError> {
    let (scheme, plain_bytes, name) = (chunk.volume.scheme, chunk.plain_bytes, chunk.entry.name);
    let pieces = pieces_of(shards);
    off_the_runtime(plain_bytes, move || erasure::decode_verified(scheme, pieces, plain_bytes, &name)).await
}

/// Why a slot gave no shard.
#[derive(Clone, Copy)]
pub(crate) enum Lack {
    /// The disk answered, and has no good shard.
    Bad,
    /// The disk did not answer.
    Silent,
}

/// Shards as the codec takes them.
type Pieces = Vec<(ShardIndex, Bytes, GcmTag)>;

fn pieces_of(shards: &[(ShardIndex, VerifiedShard)]) -> Pieces {
    shards.iter().map(|(slot, shard)| (*slot, shard.payload().clone(), GcmTag::new(shard.header().tag))).collect()
}

/// The verified result of gathering a chunk's shards.
pub(crate) enum Gathered<T> {
    /// The fast path succeeded: the plaintext, or a rebuilt shard.
    Ready(T),
    /// The encrypted chunk, verified against its name.
    Named(VerifiedChunk),
}

impl Engine {
    /// Rebuilds one slot's shard from the others, without the item's key, and addresses it to the slot's current disk.
    /// `SHARDS_MISSING` if too few good shards are reachable. It waits while the item may have been erased.
    pub async fn rebuild(&self, chunk: &StoredChunk, slot: ShardIndex) -> Result<PutShard, Refusal> {
        self.refuse_doubted(chunk.item)?;
        let (scheme, sealed_bytes) = (chunk.volume.scheme, chunk.plain_bytes);
        let (payload, tag) = match self.gather(chunk, Some(slot), |pieces| remake(chunk, slot, pieces)).await? {
            Gathered::Ready(made) => made,
            Gathered::Named(VerifiedChunk { sealed, tag, .. }) => (
                off_the_runtime(sealed_bytes, move || erasure::encode_shard(scheme, &sealed.freeze(), slot)).await,
                tag,
            ),
        };
        Ok(PutShard {
            disk: chunk.volume.slots[usize::from(slot.0)].disk,
            address: chunk.address(slot),
            chunk: chunk.entry.name,
            tag: *tag.as_bytes(),
            sealed_bytes: sealed_bytes as u64,
            payload,
            payload_crc32c: None,
        })
    }

    /// Reads an encrypted chunk and verifies it against its name. This needs no key. It refuses an item that was, or may
    /// have been, erased before a restore, because the chunk would be stored again.
    pub async fn sealed(&self, chunk: &StoredChunk) -> Result<VerifiedChunk, Refusal> {
        self.refuse_doubted(chunk.item)?;
        self.refuse_erased(chunk.item)?;
        let Gathered::Named(decoded) = self.gather(chunk, None, |_| std::future::ready(None::<Infallible>)).await?;
        Ok(decoded)
    }

    /// The chunk for a reader who has its key.
    pub(crate) async fn gather_open(&self, chunk: &StoredChunk, opening: &Opening) -> Result<Gathered<Bytes>, Refusal> {
        self.gather(chunk, None, |pieces| open(chunk, opening, pieces)).await
    }

    /// Collects good shards until they decode: k at first, and more if one is slow or bad or if they disagree. Skips
    /// the slot `left_out`. `at_once` is the fast path, which makes the result from the first k shards if they are
    /// correct.
    async fn gather<T, F: Future<Output = Option<T>>>(
        &self,
        chunk: &StoredChunk,
        left_out: Option<ShardIndex>,
        at_once: impl FnOnce(Pieces) -> F,
    ) -> Result<Gathered<T>, Refusal> {
        let needed = chunk.volume.scheme.data();
        let hedge_after = if left_out.is_some() || self.priority == Priority::Background {
            HEDGE_IN_REPAIR_AFTER
        } else {
            HEDGE_AFTER
        };
        let mut waiting: Vec<_> = self.by_preference(chunk);
        waiting.retain(|slot| Some(*slot) != left_out);
        waiting.reverse();
        let mut running = FuturesUnordered::new();
        let mut good: Vec<(ShardIndex, VerifiedShard)> = Vec::new();
        let start = |running: &FuturesUnordered<_>, waiting: &mut Vec<ShardIndex>| {
            let (slot, transfer) = (waiting.pop()?, TransferProgress::begin(self.priority));
            running.push(self.fetch(chunk, slot, transfer.clone()));
            Some((slot, transfer))
        };
        // `counted` has the fetches that have neither ended nor been hedged. A hedged fetch keeps running and may still
        // deliver, but leaves `counted`, so that the loop starts another fetch.
        let (mut counted, mut lags_from, began) = (BTreeMap::new(), None, Instant::now());
        let mut may_lag = self.priority <= Priority::Foreground;
        while good.len() < needed {
            while good.len() + counted.len() < needed && !waiting.is_empty() {
                counted.extend(start(&running, &mut waiting));
            }
            let stillest = || counted.iter().map(|(slot, transfer)| (transfer.silent_from(), *slot)).min();
            let hedge_at =
                || stillest().map(|(at, _)| at).into_iter().chain(lags_from).min().unwrap_or(began) + hedge_after;
            let ended = if waiting.is_empty() {
                Some(running.next().await)
            } else {
                transfer::before(hedge_at, running.next()).await
            };
            match ended {
                Some(Some((slot, shard))) => {
                    counted.remove(&slot);
                    if may_lag && shard.is_ok() && self.lines.is_far(chunk.volume.slots[usize::from(slot.0)].node) {
                        (lags_from, may_lag) = (Some(began + began.elapsed() * HEDGE_FACTOR), false);
                    }
                    good.extend(shard.ok().map(|shard| (slot, shard)));
                }
                Some(None) => break,
                None => {
                    let hedged = stillest().map(|(_, slot)| slot);
                    counted.retain(|slot, _| Some(*slot) != hedged);
                    lags_from = None;
                }
            }
        }
        if let Some(wanted) = at_once(pieces_of(&good)).await {
            return Ok(Gathered::Ready(wanted));
        }
        let error = match decode(chunk, &good).await {
            Ok(decoded) => return Ok(self.named(chunk, decoded)),
            Err(error) if good.len() < needed => return Err(unreadable(chunk, good.len(), &error)),
            Err(error) => error,
        };
        // Some shard is wrong despite a valid checksum. Fetch all the others to identify it.
        let found = good.len();
        while !waiting.is_empty() {
            start(&running, &mut waiting);
        }
        while let Some((slot, shard)) = running.next().await {
            good.extend(shard.ok().map(|shard| (slot, shard)));
        }
        if good.len() == found {
            return Err(unreadable(chunk, found, &error));
        }
        let decoded = decode(chunk, &good).await.map_err(|error| unreadable(chunk, good.len(), &error))?;
        Ok(self.named(chunk, decoded))
    }

    fn named<T>(&self, chunk: &StoredChunk, decoded: VerifiedChunk) -> Gathered<T> {
        for slot in &decoded.liars {
            self.report(chunk, *slot, FaultKind::Lying);
        }
        Gathered::Named(decoded)
    }

    /// Orders the slots for fetching. The local slot comes first, even if it is parity: computing a shard costs a tenth
    /// of fetching one. The own district follows, and data before parity, since it needs no decoding. Unreachable, slow
    /// and bad slots come last.
    fn by_preference(&self, chunk: &StoredChunk) -> Vec<ShardIndex> {
        let now = self.system.clock.boottime_ms();
        let data = chunk.volume.scheme.data();
        let mut slots: Vec<_> = (0_u8..).zip(&chunk.volume.slots).collect();
        slots.sort_by_key(|(index, slot)| {
            let bad = chunk.bad.contains(&ShardIndex(*index));
            let doubted = !self.health.is_up(slot.node, now) || self.health.is_slow(slot.node, now);
            (bad, doubted, slot.node != self.node, self.lines.is_far(slot.node), usize::from(*index) >= data, *index)
        });
        slots.into_iter().map(|(index, _)| ShardIndex(index)).collect()
    }

    pub(crate) async fn fetch(
        &self,
        chunk: &StoredChunk,
        slot: ShardIndex,
        transfer: TransferProgress,
    ) -> (ShardIndex, Result<VerifiedShard, Lack>) {
        let place = chunk.volume.slots[usize::from(slot.0)];
        if self.shards.of(place.node).is_none() {
            return (slot, Err(Lack::Silent));
        }
        let got = self.fetch_at(chunk, (place, &chunk.address(slot)), &transfer).await;
        let is_silent = matches!(
            got,
            Err(GetError::Unavailable { .. } | GetError::DiskUnavailable { .. } | GetError::UnknownDisk { .. })
        );
        if is_silent {
            self.health.unread(place.disk, self.system.clock.boottime_ms());
        }
        match got {
            Ok(shard) if chunk.is_claimed_by(shard.header()) => return (slot, Ok(shard)),
            Ok(_) => self.report(chunk, slot, FaultKind::Lying),
            Err(error) => self.get_failed(chunk, slot, &error),
        }
        (slot, Err(if is_silent { Lack::Silent } else { Lack::Bad }))
    }

    /// Fetches a shard of a chunk from any place, within the limits of the lines.
    pub(crate) async fn fetch_at(
        &self,
        chunk: &StoredChunk,
        (place, address): (Slot, &ShardAddress),
        transfer: &TransferProgress,
    ) -> Result<VerifiedShard, GetError> {
        let unavailable = |why: &str| GetError::Unavailable { why: why.to_owned() };
        let store = self.shards.of(place.node).ok_or_else(|| unavailable("no address is known"))?;
        self.lines.admit(place.node, chunk.volume.scheme.shard_bytes(chunk.plain_bytes), transfer).await;
        let _awaited = self.lines.note_fetch(place.node, transfer.priority);
        let got = transfer.unless_silent(GET_SILENCE, store.fetch(place.disk, address, transfer)).await;
        got.ok_or_else(|| unavailable("no answer in time"))?
    }

    pub(crate) fn get_failed(&self, chunk: &StoredChunk, slot: ShardIndex, error: &GetError) {
        let place = chunk.volume.slots[usize::from(slot.0)];
        match error.reason() {
            Reason::Corrupt => self.report(chunk, slot, FaultKind::Corrupt),
            Reason::NotFound => self.report(chunk, slot, FaultKind::Missing),
            // The shard was erased under a permit, so its node is healthy.
            Reason::WrongState => {}
            Reason::DiskUnavailable => {
                self.health.refused(place.disk, self.system.clock.boottime_ms());
            }
            _ => {
                self.health.failed(place.node, self.system.clock.boottime_ms());
            }
        }
    }

    /// Notes a bad shard, once. The read does not wait for the report to be committed.
    pub(crate) fn report(&self, chunk: &StoredChunk, slot: ShardIndex, fault: FaultKind) {
        let bad = BadShard::of(chunk, slot, fault);
        if self.faults.note(bad) {
            warn!(node_id = %bad.node, shard = %bad.address, fault = fault.name(), "bad shard was read around");
        }
    }
}

fn unreadable(chunk: &StoredChunk, found: usize, error: &DecodeError) -> Refusal {
    let StoredChunk { item, index, volume, .. } = chunk;
    warn!(item_id = %item, chunk = index.0, found, %error, "chunk cannot be read");
    let message = msg!(
        "chunk-too-few-shards",
        chunk = index,
        item,
        found,
        volume = volume.id,
        needed = volume.scheme.data(),
        error
    );
    let remedy = msg!("hint-recover-volume-nodes");
    Refusal::new(Reason::ShardsMissing, Rule::G1, message, remedy)
}
