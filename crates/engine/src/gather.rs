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
use strongroom_shardstore::{GetError, PutShard, ShardAddress, TransferProgress, VerifiedShard, transfer};
use strongroom_topology::{FaultKind, Slot};
use strongroom_types::{Priority, Reason, Refusal, Rule, ShardIndex, msg};
use tokio::time::Instant;
use tracing::warn;

use crate::{
    bad_shards::BadShard,
    opening::Opening,
    system::{Engine, run_blocking_if_large},
};

pub use crate::chunk_address::ChunkAddress;

/// A fetch that stands still for this long is hedged with the fetch of another shard.
const HEDGE_AFTER: Duration = Duration::from_millis(250);
/// Background work hedges later: it already saturates the link, so an extra fetch only slows the others.
const HEDGE_IN_REPAIR_AFTER: Duration = Duration::from_secs(1);
/// A reader also hedges one fetch that still moves, after this many times the duration of the first successful fetch
/// from another district.
const HEDGE_FACTOR: u32 = 4;
/// A fetch that stands still for this long has failed.
pub(crate) const GET_SILENCE: Duration = Duration::from_secs(5);

/// Decodes and decrypts a chunk. None unless the pieces are k correct shards.
async fn decode_and_decrypt(chunk: &StoredChunk, opening: &Opening, pieces: Pieces) -> Option<Bytes> {
    let scheme = chunk.volume.scheme;
    let plain_bytes = chunk.plain_bytes;
    let opening = opening.clone();
    run_blocking_if_large(plain_bytes, move || {
        let (sealed, tag) = erasure::decode_unverified_from_k_shards(scheme, &pieces, plain_bytes)?;
        opening.decrypt_and_verify(&sealed, &tag).ok()
    })
    .await
}

/// Rebuilds the shard of a slot. None unless the pieces are k correct shards.
async fn rebuild_shard(chunk: &StoredChunk, slot: ShardIndex, pieces: Pieces) -> Option<(Bytes, GcmTag)> {
    let scheme = chunk.volume.scheme;
    let plain_bytes = chunk.plain_bytes;
    let name = chunk.entry.name;
    run_blocking_if_large(plain_bytes, move || {
        erasure::rebuild_shard_and_verify(scheme, &pieces, plain_bytes, &name, slot)
    })
    .await
}

/// Decodes the encrypted chunk and verifies it against its name.
pub(crate) async fn decode_verified_chunk(
    chunk: &StoredChunk,
    shards: &[(ShardIndex, VerifiedShard)],
) -> Result<VerifiedChunk, DecodeError> {
    let scheme = chunk.volume.scheme;
    let plain_bytes = chunk.plain_bytes;
    let name = chunk.entry.name;
    let pieces = shards_to_pieces(shards);
    run_blocking_if_large(plain_bytes, move || erasure::decode_verified(scheme, pieces, plain_bytes, &name)).await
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

fn shards_to_pieces(shards: &[(ShardIndex, VerifiedShard)]) -> Pieces {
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
    pub async fn gather_and_rebuild_shard(&self, chunk: &StoredChunk, slot: ShardIndex) -> Result<PutShard, Refusal> {
        self.refuse_if_maybe_erased(chunk.item)?;
        let scheme = chunk.volume.scheme;
        let sealed_bytes = chunk.plain_bytes;
        let (payload, tag) =
            match self.gather_shards(chunk, Some(slot), |pieces| rebuild_shard(chunk, slot, pieces)).await? {
                Gathered::Ready(made) => made,
                Gathered::Named(VerifiedChunk { sealed, tag, .. }) => (
                    run_blocking_if_large(sealed_bytes, move || erasure::encode_shard(scheme, &sealed.freeze(), slot))
                        .await,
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
    pub async fn read_sealed_chunk(&self, chunk: &StoredChunk) -> Result<VerifiedChunk, Refusal> {
        self.refuse_if_maybe_erased(chunk.item)?;
        self.refuse_if_erased(chunk.item)?;
        let Gathered::Named(decoded) =
            self.gather_shards(chunk, None, |_| std::future::ready(None::<Infallible>)).await?;
        Ok(decoded)
    }

    /// The chunk for a reader who has its key.
    pub(crate) async fn gather_and_decrypt(
        &self,
        chunk: &StoredChunk,
        opening: &Opening,
    ) -> Result<Gathered<Bytes>, Refusal> {
        self.gather_shards(chunk, None, |pieces| decode_and_decrypt(chunk, opening, pieces)).await
    }

    /// Collects good shards until they decode: k at first, and more if one is slow or bad or if they disagree. Skips
    /// the slot `left_out`. `at_once` is the fast path, which makes the result from the first k shards if they are
    /// correct.
    async fn gather_shards<T, F: Future<Output = Option<T>>>(
        &self,
        chunk: &StoredChunk,
        left_out: Option<ShardIndex>,
        at_once: impl FnOnce(Pieces) -> F,
    ) -> Result<Gathered<T>, Refusal> {
        let needed = chunk.volume.scheme.data_shards();
        let hedge_after = if left_out.is_some() || self.priority == Priority::Background {
            HEDGE_IN_REPAIR_AFTER
        } else {
            HEDGE_AFTER
        };
        let mut waiting: Vec<_> = self.slots_by_preference(chunk);
        waiting.retain(|slot| Some(*slot) != left_out);
        waiting.reverse();
        let mut running = FuturesUnordered::new();
        let mut good: Vec<(ShardIndex, VerifiedShard)> = Vec::new();
        let start = |running: &FuturesUnordered<_>, waiting: &mut Vec<ShardIndex>| {
            let slot = waiting.pop()?;
            let transfer = TransferProgress::begin(self.priority);
            running.push(self.fetch_shard_noting_faults(chunk, slot, transfer.clone()));
            Some((slot, transfer))
        };
        // `counted` has the fetches that have neither ended nor been hedged. A hedged fetch keeps running and may still
        // deliver, but leaves `counted`, so that the loop starts another fetch.
        let mut counted = BTreeMap::new();
        let mut lags_from = None;
        let began = Instant::now();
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
                transfer::run_until_deadline(hedge_at, running.next()).await
            };
            match ended {
                Some(Some((slot, shard))) => {
                    counted.remove(&slot);
                    if may_lag
                        && shard.is_ok()
                        && self.lines.is_in_other_district(chunk.volume.slots[usize::from(slot.0)].node)
                    {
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
        if let Some(wanted) = at_once(shards_to_pieces(&good)).await {
            return Ok(Gathered::Ready(wanted));
        }
        let error = match decode_verified_chunk(chunk, &good).await {
            Ok(decoded) => return Ok(self.report_lying_shards(chunk, decoded)),
            Err(error) if good.len() < needed => return Err(unreadable_refusal(chunk, good.len(), &error)),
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
            return Err(unreadable_refusal(chunk, found, &error));
        }
        let decoded =
            decode_verified_chunk(chunk, &good).await.map_err(|error| unreadable_refusal(chunk, good.len(), &error))?;
        Ok(self.report_lying_shards(chunk, decoded))
    }

    fn report_lying_shards<T>(&self, chunk: &StoredChunk, decoded: VerifiedChunk) -> Gathered<T> {
        for slot in &decoded.liars {
            self.report_bad_shard(chunk, *slot, FaultKind::Lying);
        }
        Gathered::Named(decoded)
    }

    /// Orders the slots for fetching. The local slot comes first, even if it is parity: computing a shard costs a tenth
    /// of fetching one. The own district follows, and data before parity, since it needs no decoding. Unreachable, slow
    /// and bad slots come last.
    fn slots_by_preference(&self, chunk: &StoredChunk) -> Vec<ShardIndex> {
        let now = self.system.clock.boottime_ms();
        let data = chunk.volume.scheme.data_shards();
        let mut slots: Vec<_> = (0_u8..).zip(&chunk.volume.slots).collect();
        slots.sort_by_key(|(index, slot)| {
            let bad = chunk.bad.contains(&ShardIndex(*index));
            let doubted = !self.health.is_up(slot.node, now) || self.health.is_slow(slot.node, now);
            (
                bad,
                doubted,
                slot.node != self.node,
                self.lines.is_in_other_district(slot.node),
                usize::from(*index) >= data,
                *index,
            )
        });
        slots.into_iter().map(|(index, _)| ShardIndex(index)).collect()
    }

    pub(crate) async fn fetch_shard_noting_faults(
        &self,
        chunk: &StoredChunk,
        slot: ShardIndex,
        transfer: TransferProgress,
    ) -> (ShardIndex, Result<VerifiedShard, Lack>) {
        let place = chunk.volume.slots[usize::from(slot.0)];
        if self.shards.store_of_node(place.node).is_none() {
            return (slot, Err(Lack::Silent));
        }
        let got = self.fetch_shard_from(chunk, (place, &chunk.address(slot)), &transfer).await;
        let is_silent = matches!(
            got,
            Err(GetError::Unavailable { .. } | GetError::DiskUnavailable { .. } | GetError::UnknownDisk { .. })
        );
        if is_silent {
            self.health.note_read_unanswered(place.disk, self.system.clock.boottime_ms());
        }
        match got {
            Ok(shard) if chunk.is_claimed_by(shard.header()) => return (slot, Ok(shard)),
            Ok(_) => self.report_bad_shard(chunk, slot, FaultKind::Lying),
            Err(error) => self.report_fault_from_fetch_error(chunk, slot, &error),
        }
        (slot, Err(if is_silent { Lack::Silent } else { Lack::Bad }))
    }

    /// Fetches a shard of a chunk from any place, within the limits of the lines.
    pub(crate) async fn fetch_shard_from(
        &self,
        chunk: &StoredChunk,
        (place, address): (Slot, &ShardAddress),
        transfer: &TransferProgress,
    ) -> Result<VerifiedShard, GetError> {
        let unavailable = |why: &str| GetError::Unavailable { why: why.to_owned() };
        let store = self.shards.store_of_node(place.node).ok_or_else(|| unavailable("no address is known"))?;
        self.lines.wait_for_bandwidth(place.node, chunk.volume.scheme.shard_bytes(chunk.plain_bytes), transfer).await;
        let _awaited = self.lines.track_cross_district_fetch(place.node, transfer.priority);
        let got = transfer.run_with_idle_timeout(GET_SILENCE, store.fetch(place.disk, address, transfer)).await;
        got.ok_or_else(|| unavailable("no answer in time"))?
    }

    pub(crate) fn report_fault_from_fetch_error(&self, chunk: &StoredChunk, slot: ShardIndex, error: &GetError) {
        let place = chunk.volume.slots[usize::from(slot.0)];
        match error.reason() {
            Reason::Corrupt => self.report_bad_shard(chunk, slot, FaultKind::Corrupt),
            Reason::NotFound => self.report_bad_shard(chunk, slot, FaultKind::Missing),
            // The shard was erased under a permit, so its node is healthy.
            Reason::WrongState => {}
            Reason::DiskUnavailable => {
                self.health.note_disk_refused(place.disk, self.system.clock.boottime_ms());
            }
            _ => {
                self.health.note_call_failed(place.node, self.system.clock.boottime_ms());
            }
        }
    }

    /// Notes a bad shard, once. The read does not wait for the report to be committed.
    pub(crate) fn report_bad_shard(&self, chunk: &StoredChunk, slot: ShardIndex, fault: FaultKind) {
        let bad = BadShard::new(chunk, slot, fault);
        if self.faults.add_if_new(bad) {
            warn!(node_id = %bad.node, shard = %bad.address, fault = fault.name(), "bad shard was read around");
        }
    }
}

fn unreadable_refusal(chunk: &StoredChunk, found: usize, error: &DecodeError) -> Refusal {
    let StoredChunk { item, index, volume, .. } = chunk;
    warn!(item_id = %item, chunk = index.0, found, %error, "chunk cannot be read");
    let message = msg!(
        "chunk-too-few-shards",
        chunk = index,
        item,
        found,
        volume = volume.id,
        needed = volume.scheme.data_shards(),
        error
    );
    let remedy = msg!("hint-recover-volume-nodes");
    Refusal::new(Reason::ShardsMissing, Rule::G1, message, remedy)
}
