//! A stored chunk, and its good shards gathered from wherever they are: what reading and repair have in common.
//!
//! Shards are fetched from the slots that answer first. A reader, who has the item's key, opens what they decode to; only
//! bytes that were sealed for this very place open there. If that fails, and for whoever has no key, the chunk's name
//! decides which shards are right: other combinations are tried and the liar is named. A bad shard is reported and gone around.

use std::{collections::BTreeMap, convert::Infallible, sync::Arc, time::Duration};

use bytes::Bytes;
use futures::{StreamExt, stream::FuturesUnordered};
use strongroom_codec::{
    chunker::chunk_bytes,
    erasure::{self, DecodeError, Decoded},
    seal::GcmTag,
};
use strongroom_custody::{
    ingest::upload,
    item::manifest::{ChunkEntry, ManifestRun},
};
use strongroom_shardstore::{GetError, PutShard, ShardAddress, ShardHeader, VerifiedShard};
use strongroom_topology::{FaultKind, VolumeRow, faults, read};
use strongroom_types::{
    ChunkIndex, ItemId, PlacementEpoch, Reason, Refusal, ShardIndex, UploadEpoch, msg,
    rows::{RowError, Rows},
};
use tracing::warn;

use crate::{
    faults::BadShard,
    read::Opening,
    repaired,
    system::{Engine, off_the_runtime},
};

/// A shard that has not come after this long is hedged with another.
const HEDGE_AFTER: Duration = Duration::from_millis(250);
/// The same in a repair, which fills the link by itself: there a further shard only makes the others slower.
const HEDGE_IN_REPAIR_AFTER: Duration = Duration::from_secs(1);
/// A shard that has not come after this long does not come.
pub(crate) const GET_DEADLINE: Duration = Duration::from_secs(5);

/// A volume, and what was known of an item's shards there at one moment.
pub(crate) struct InVolume {
    pub(crate) volume: Arc<VolumeRow>,
    /// Slots whose shards wait for repair, by chunk.
    bad: BTreeMap<ChunkIndex, Vec<ShardIndex>>,
    repairs_before: u64,
}

impl InVolume {
    pub(crate) fn read(rows: &dyn Rows, volume: VolumeRow, item: ItemId) -> Result<Self, RowError> {
        let bad = read::bad_slots_of(rows, volume.id, item)?;
        Ok(Self { volume: Arc::new(volume), bad, repairs_before: repaired::count(rows)? })
    }
}

/// A chunk as the manifest names it, and the volume that holds its shards.
#[derive(Clone, Debug)]
pub struct StoredChunk {
    /// Whose chunk.
    pub item: ItemId,
    /// Which chunk.
    pub index: ChunkIndex,
    /// The stream that wrote it.
    pub upload_epoch: UploadEpoch,
    /// The volume's placement epoch when it was written.
    pub placement_epoch: PlacementEpoch,
    /// Its name, and the value of its plain form.
    pub entry: ChunkEntry,
    /// Its length, sealed or not.
    pub plain_bytes: usize,
    /// Slots whose shards wait for repair: not durable when it counted, or found bad since.
    pub bad: Vec<ShardIndex>,
    /// How many repairs had ended in the cluster when this was read from the rows.
    pub repairs_before: u64,
    /// The volume as it is now.
    pub volume: Arc<VolumeRow>,
}

impl StoredChunk {
    /// The chunk at `index` of a run, where it is in the run and in an original of so many bytes.
    pub(crate) fn of(
        item: ItemId,
        index: ChunkIndex,
        run: &ManifestRun,
        InVolume { volume, bad, repairs_before }: &InVolume,
        size_bytes: u64,
    ) -> Option<Self> {
        let position = usize::try_from(index.0.checked_sub(run.first.0)?).ok()?;
        Some(Self {
            item,
            index,
            upload_epoch: run.epoch,
            placement_epoch: run.placement_epoch,
            entry: *run.chunks.get(position)?,
            plain_bytes: chunk_bytes(size_bytes, index)?,
            bad: bad.get(&index).cloned().unwrap_or_default(),
            repairs_before: *repairs_before,
            volume: Arc::clone(volume),
        })
    }

    /// One chunk of an item, sealed or under way; none where the item is gone or has it in another volume.
    pub fn one_of(
        rows: &dyn Rows,
        volume: &Arc<VolumeRow>,
        item: ItemId,
        index: ChunkIndex,
    ) -> Result<Option<Self>, RowError> {
        let Some(size_bytes) = upload::stored_bytes(rows, item)? else { return Ok(None) };
        let Some(run) = upload::run_of(rows, item, index)?.filter(|run| run.volume == volume.id) else {
            return Ok(None);
        };
        let bad = BTreeMap::from([(index, faults::bad_slots(rows, volume, item, index)?)]);
        let holder = InVolume { volume: Arc::clone(volume), bad, repairs_before: repaired::count(rows)? };
        Ok(Self::of(item, index, &run, &holder, size_bytes))
    }

    /// Every chunk that an item, sealed or under way, has in a volume, in order; none where the item is gone.
    pub fn all_of(rows: &dyn Rows, volume: &VolumeRow, item: ItemId) -> Result<Vec<Self>, RowError> {
        let Some(size_bytes) = upload::stored_bytes(rows, item)? else { return Ok(Vec::new()) };
        let holder = InVolume::read(rows, volume.clone(), item)?;
        let steps = upload::manifest(rows, item)?;
        let runs = steps.iter().flat_map(|step| &step.runs).filter(|run| run.volume == volume.id);
        let chunks = runs.flat_map(|run| {
            let indices = (run.first.0..).take(run.chunks.len()).map(ChunkIndex);
            indices.filter_map(|index| Self::of(item, index, run, &holder, size_bytes)).collect::<Vec<_>>()
        });
        Ok(chunks.collect())
    }

    /// Where the shard of a slot belongs.
    #[must_use]
    pub fn address(&self, slot: ShardIndex) -> ShardAddress {
        ShardAddress {
            item: self.item,
            index: self.index,
            upload_epoch: self.upload_epoch,
            volume: self.volume.id,
            placement_epoch: self.volume.shard_epoch(slot, self.placement_epoch),
            slot,
        }
    }

    /// Whether a header claims to be of this chunk and has a shard's length.
    #[must_use]
    pub fn is_claimed_by(&self, header: &ShardHeader) -> bool {
        let shard_bytes = self.volume.scheme.shard_bytes(self.plain_bytes);
        header.chunk == self.entry.name && usize::try_from(header.payload_bytes) == Ok(shard_bytes)
    }

    /// The plain chunk, where these shards are k of it and nothing about them is wrong.
    async fn open(&self, opening: &Opening, pieces: Pieces) -> Option<Bytes> {
        let (scheme, plain_bytes) = (self.volume.scheme, self.plain_bytes);
        let opening = opening.clone();
        off_the_runtime(plain_bytes, move || {
            let (sealed, tag) = erasure::decode_agreed(scheme, &pieces, plain_bytes)?;
            opening.open(sealed, &tag).ok()
        })
        .await
    }

    /// The shard of a slot, where these shards are k of the chunk and nothing about them is wrong.
    async fn remake(&self, slot: ShardIndex, pieces: Pieces) -> Option<(Bytes, GcmTag)> {
        let (scheme, plain_bytes, name) = (self.volume.scheme, self.plain_bytes, self.entry.name);
        off_the_runtime(plain_bytes, move || erasure::remake_agreed(scheme, &pieces, plain_bytes, &name, slot)).await
    }

    /// The sealed chunk, verified by its name.
    pub(crate) async fn decode(&self, shards: &[(ShardIndex, VerifiedShard)]) -> Result<Decoded, DecodeError> {
        let (scheme, plain_bytes, name) = (self.volume.scheme, self.plain_bytes, self.entry.name);
        let pieces = pieces_of(shards);
        off_the_runtime(plain_bytes, move || erasure::decode_verified(scheme, pieces, plain_bytes, &name)).await
    }
}

/// Why a slot gave no shard.
#[derive(Clone, Copy)]
pub(crate) enum Lack {
    /// Its disk answered, and has no good one.
    Bad,
    /// Its disk did not answer.
    Silent,
}

/// Shards as the codec takes them.
type Pieces = Vec<(ShardIndex, Bytes, GcmTag)>;

fn pieces_of(shards: &[(ShardIndex, VerifiedShard)]) -> Pieces {
    shards.iter().map(|(slot, shard)| (*slot, shard.payload().clone(), GcmTag::new(shard.header().tag))).collect()
}

/// A chunk, as far as gathering its shards has verified it.
pub(crate) enum Gathered<T> {
    /// What was wanted of it, verified: its plain bytes, or one of its shards.
    Ready(T),
    /// The sealed chunk, verified by its name.
    Named(Decoded),
}

impl Engine {
    /// Makes the shard of one slot anew out of the others, without the item's key. It is to be put where the slot is now.
    ///
    /// # Errors
    /// `SHARDS_MISSING` where too few good shards answer.
    pub async fn rebuild(&self, chunk: &StoredChunk, slot: ShardIndex) -> Result<PutShard, Refusal> {
        let (scheme, sealed_bytes) = (chunk.volume.scheme, chunk.plain_bytes);
        let (payload, tag) = match self.gather(chunk, Some(slot), |pieces| chunk.remake(slot, pieces)).await? {
            Gathered::Ready(made) => made,
            Gathered::Named(Decoded { sealed, tag, .. }) => (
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

    /// A chunk as it is stored, verified by its name. This needs no key.
    ///
    /// # Errors
    /// `SHARDS_MISSING` where too few good shards answer.
    pub async fn sealed(&self, chunk: &StoredChunk) -> Result<Decoded, Refusal> {
        let Gathered::Named(decoded) = self.gather(chunk, None, |_| std::future::ready(None::<Infallible>)).await?;
        Ok(decoded)
    }

    /// Whether enough shards answer that decode to the chunk's name.
    pub(crate) async fn verify(&self, chunk: &StoredChunk) -> bool {
        self.sealed(chunk).await.is_ok()
    }

    /// The chunk for a reader who has its key.
    pub(crate) async fn gather_open(&self, chunk: &StoredChunk, opening: &Opening) -> Result<Gathered<Bytes>, Refusal> {
        self.gather(chunk, None, |pieces| chunk.open(opening, pieces)).await
    }

    /// Collects good shards until they decode: k to begin with, more where one is slow, bad, or where they do not fit. The
    /// slot that is `left_out` is not asked. `at_once` makes what is wanted out of the first k, if they are right.
    async fn gather<T, F: Future<Output = Option<T>>>(
        &self,
        chunk: &StoredChunk,
        left_out: Option<ShardIndex>,
        at_once: impl FnOnce(Pieces) -> F,
    ) -> Result<Gathered<T>, Refusal> {
        let needed = chunk.volume.scheme.data();
        let hedge_after = if left_out.is_some() { HEDGE_IN_REPAIR_AFTER } else { HEDGE_AFTER };
        let mut waiting: Vec<_> = self.by_preference(chunk);
        waiting.retain(|slot| Some(*slot) != left_out);
        waiting.reverse();
        let mut running = FuturesUnordered::new();
        let mut good: Vec<(ShardIndex, VerifiedShard)> = Vec::new();
        let start = |running: &FuturesUnordered<_>, waiting: &mut Vec<ShardIndex>| {
            if let Some(slot) = waiting.pop() {
                running.push(self.fetch(chunk, slot));
            }
        };
        for _ in 0..needed {
            start(&running, &mut waiting);
        }
        while good.len() < needed && !running.is_empty() {
            match tokio::time::timeout(hedge_after, running.next()).await {
                Ok(Some((slot, Ok(shard)))) => good.push((slot, shard)),
                Ok(Some((_, Err(_)))) | Err(_) => start(&running, &mut waiting),
                Ok(None) => break,
            }
        }
        if let Some(wanted) = at_once(pieces_of(&good)).await {
            return Ok(Gathered::Ready(wanted));
        }
        let error = match chunk.decode(&good).await {
            Ok(decoded) => return Ok(self.named(chunk, decoded)),
            Err(error) if good.len() < needed => return Err(unreadable(chunk, good.len(), &error)),
            Err(error) => error,
        };
        // Somebody lies: the more shards there are, the surer it is who.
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
        let decoded = chunk.decode(&good).await.map_err(|error| unreadable(chunk, good.len(), &error))?;
        Ok(self.named(chunk, decoded))
    }

    fn named<T>(&self, chunk: &StoredChunk, decoded: Decoded) -> Gathered<T> {
        for slot in &decoded.liars {
            self.report(chunk, *slot, FaultKind::Lying);
        }
        Gathered::Named(decoded)
    }

    /// This node's own slot first, even a parity slot: calculating a shard costs a tenth of what fetching one does. Then
    /// data slots, since they need no decoding; those that do not answer or take long last.
    fn by_preference(&self, chunk: &StoredChunk) -> Vec<ShardIndex> {
        let now = self.system.clock.boottime_ms();
        let data = chunk.volume.scheme.data();
        let mut slots: Vec<_> = (0_u8..).zip(&chunk.volume.slots).collect();
        slots.sort_by_key(|(index, slot)| {
            let bad = chunk.bad.contains(&ShardIndex(*index));
            let doubted = !self.health.is_up(slot.node, now) || self.health.is_slow(slot.node, now);
            (bad, doubted, slot.node != self.node, usize::from(*index) >= data, *index)
        });
        slots.into_iter().map(|(index, _)| ShardIndex(index)).collect()
    }

    pub(crate) async fn fetch(
        &self,
        chunk: &StoredChunk,
        slot: ShardIndex,
    ) -> (ShardIndex, Result<VerifiedShard, Lack>) {
        let place = chunk.volume.slots[usize::from(slot.0)];
        let address = chunk.address(slot);
        let Some(store) = self.shards.of(place.node) else { return (slot, Err(Lack::Silent)) };
        let got = tokio::time::timeout(GET_DEADLINE, store.get(place.disk, &address)).await;
        let is_silent = matches!(
            got,
            Ok(Err(GetError::Unavailable { .. } | GetError::DiskUnavailable { .. } | GetError::UnknownDisk { .. }))
                | Err(_)
        );
        if is_silent {
            self.health.unread(place.disk, self.system.clock.boottime_ms());
        }
        match got {
            Ok(Ok(shard)) if chunk.is_claimed_by(shard.header()) => return (slot, Ok(shard)),
            Ok(Ok(_)) => self.report(chunk, slot, FaultKind::Lying),
            Ok(Err(error)) => self.get_failed(chunk, slot, &error),
            Err(_) => {
                self.health.failed(place.node, self.system.clock.boottime_ms());
            }
        }
        (slot, Err(if is_silent { Lack::Silent } else { Lack::Bad }))
    }

    fn get_failed(&self, chunk: &StoredChunk, slot: ShardIndex, error: &GetError) {
        let place = chunk.volume.slots[usize::from(slot.0)];
        match error.reason() {
            Reason::Corrupt => self.report(chunk, slot, FaultKind::Corrupt),
            Reason::NotFound => self.report(chunk, slot, FaultKind::Missing),
            // It was erased against a permit: its node is well.
            Reason::WrongState => {}
            Reason::DiskUnavailable => {
                self.health.refused(place.disk, self.system.clock.boottime_ms());
            }
            _ => {
                self.health.failed(place.node, self.system.clock.boottime_ms());
            }
        }
    }

    /// Leaves a note of a bad shard, once. The reader does not wait: it is about the shard, not about the read.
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
    Refusal::new(Reason::ShardsMissing, "G1", message, remedy)
}
