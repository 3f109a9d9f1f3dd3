//! Where the chunks of an original are.

use std::collections::BTreeSet;

use strongroom_types::{
    ChunkDigest, ChunkIndex, ItemId, PlacementEpoch, ShardIndex, SubtreeValue, UploadEpoch, VolumeId,
    rows::{Key, RowError, Rows, Table},
};

/// Where the chunks of an original are, by first chunk of each committed step. Sealing leaves these rows as they are.
pub const MANIFEST: Table<(ItemId, ChunkIndex), CommittedChunks> = Table::new(7, "manifest");

/// Which items have chunks in a volume: an index over [`MANIFEST`], uploads under way included.
pub const VOLUME_ITEMS: Table<(VolumeId, ItemId), ()> = Table::new(180, "volume_items");

/// Name and subtree value of one chunk: 64 bytes in the manifest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChunkEntry {
    /// Name of the sealed chunk.
    pub name: ChunkDigest,
    /// BLAKE3 subtree value of the plain chunk.
    pub value: SubtreeValue,
}

/// Consecutive chunks with one upload epoch in one volume.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ManifestRun {
    #[n(0)]
    pub first: ChunkIndex,
    /// Stream that wrote them: part of their nonces.
    #[n(1)]
    pub epoch: UploadEpoch,
    /// Volume that holds their shards.
    #[n(2)]
    pub volume: VolumeId,
    /// Its placement epoch when they were written.
    #[n(3)]
    pub placement_epoch: PlacementEpoch,
    #[n(4)]
    #[cbor(with = "chunk_entries")]
    pub chunks: Vec<ChunkEntry>,
    /// Shards that were not durable when the chunk counted: chunk and slot. Repair makes them good.
    #[n(5)]
    pub absent: Vec<AbsentShard>,
}

impl ManifestRun {
    /// Whether this chunk is one of the run.
    #[must_use]
    pub fn holds_chunk(&self, chunk: ChunkIndex) -> bool {
        chunk.0.checked_sub(self.first.0).is_some_and(|position| position < self.chunks.len() as u64)
    }

    /// The run of one of its chunks alone.
    #[must_use]
    pub fn run_of_single_chunk(&self, chunk: ChunkIndex) -> Option<Self> {
        let entry = *self.chunks.get(usize::try_from(chunk.0.checked_sub(self.first.0)?).ok()?)?;
        let absent = self.absent.iter().copied().filter(|absent| absent.chunk == chunk).collect();
        Some(Self { first: chunk, chunks: vec![entry], absent, ..*self })
    }
}

/// A shard that was not durable when its chunk counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct AbsentShard {
    #[n(0)]
    pub chunk: ChunkIndex,
    #[n(1)]
    pub slot: ShardIndex,
}

/// One committed step of progress: the chunks from its key on.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct CommittedChunks {
    /// Runs in order, without gaps.
    #[n(0)]
    pub runs: Vec<ManifestRun>,
}

impl CommittedChunks {
    #[must_use]
    pub fn chunk_count(&self) -> u64 {
        self.runs.iter().map(|run| run.chunks.len() as u64).sum()
    }
}

/// Writes a committed step.
pub(crate) fn write_step(rows: &mut dyn Rows, item: ItemId, first: ChunkIndex, step: &CommittedChunks) {
    if step.runs.is_empty() {
        return;
    }
    MANIFEST.write(rows, &(item, first), step);
    for run in &step.runs {
        VOLUME_ITEMS.write(rows, &(run.volume, item), &());
    }
}

/// Replaces the places of single chunks in the steps of an item. Each of `moved` is the run of one chunk.
pub(crate) fn relocate_chunks(rows: &mut dyn Rows, item: ItemId, steps: Vec<CommittedChunks>, moved: &[ManifestRun]) {
    let mut left = BTreeSet::new();
    let mut kept = BTreeSet::new();
    for step in steps {
        if !step.runs.iter().any(|run| moved.iter().any(|one| run.holds_chunk(one.first))) {
            kept.extend(step.runs.iter().map(|run| run.volume));
            continue;
        }
        let mut runs = Vec::<ManifestRun>::new();
        for old in &step.runs {
            left.insert(old.volume);
            for one in (old.first.0..).map_while(|chunk| old.run_of_single_chunk(ChunkIndex(chunk))) {
                let one = moved.iter().find(|new| new.first == one.first).cloned().unwrap_or(one);
                let place = |run: &ManifestRun| (run.epoch, run.volume, run.placement_epoch);
                kept.insert(one.volume);
                match runs.last_mut() {
                    Some(last) if place(last) == place(&one) => {
                        last.chunks.extend(one.chunks);
                        last.absent.extend(one.absent);
                    }
                    Some(_) | None => runs.push(one),
                }
            }
        }
        write_step(rows, item, step.runs[0].first, &CommittedChunks { runs });
    }
    left.difference(&kept).for_each(|volume| VOLUME_ITEMS.remove(rows, &(*volume, item)));
}

/// Removes up to `limit` steps of an item that is gone, and says how many there were.
pub(crate) fn remove_steps(rows: &mut dyn Rows, item: ItemId, limit: usize) -> Result<usize, RowError> {
    let steps = MANIFEST.scan(rows, &item, None, limit)?;
    for (key, step) in &steps {
        rows.remove(MANIFEST.id, key);
        step.runs.iter().for_each(|run| VOLUME_ITEMS.remove(rows, &(run.volume, item)));
    }
    Ok(steps.len())
}

/// Up to `limit` items with chunks in a volume, by id, after the one given.
pub fn items_in_volume(
    rows: &(impl Rows + ?Sized),
    volume: VolumeId,
    after: Option<ItemId>,
    limit: usize,
) -> Result<Vec<ItemId>, RowError> {
    let after = after.map(|item| (volume, item).to_bytes());
    let stored = VOLUME_ITEMS.scan(rows, &volume, after.as_deref(), limit)?;
    let item = |(key, ()): (Vec<u8>, ())| {
        ItemId::try_from(&key[8..])
            .map_err(|error| RowError::Corrupt { table: VOLUME_ITEMS.name, detail: error.to_string() })
    };
    stored.into_iter().map(item).collect()
}

/// [`ChunkEntry`]s as one byte string, 64 bytes each.
mod chunk_entries {
    use minicbor::{Decoder, Encoder};

    use super::{ChunkDigest, ChunkEntry, SubtreeValue};

    pub(super) fn encode<C, W: minicbor::encode::Write>(
        entries: &[ChunkEntry],
        encoder: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), minicbor::encode::Error<W::Error>> {
        let mut bytes = Vec::with_capacity(entries.len() * 64);
        for entry in entries {
            bytes.extend_from_slice(entry.name.as_bytes());
            bytes.extend_from_slice(entry.value.as_bytes());
        }
        encoder.bytes(&bytes)?;
        Ok(())
    }

    pub(super) fn decode<C>(decoder: &mut Decoder<'_>, _: &mut C) -> Result<Vec<ChunkEntry>, minicbor::decode::Error> {
        let position = decoder.position();
        let (entries, rest) = decoder.bytes()?.as_chunks::<64>();
        if !rest.is_empty() {
            return Err(minicbor::decode::Error::message("chunk entries are 64 bytes each").at(position));
        }
        Ok(entries.iter().map(decode_chunk_entry).collect())
    }

    fn decode_chunk_entry(bytes: &[u8; 64]) -> ChunkEntry {
        let (halves, _) = bytes.as_chunks::<32>();
        ChunkEntry { name: ChunkDigest::new(halves[0]), value: SubtreeValue::new(halves[1]) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chunk_costs_64_bytes_in_the_manifest() {
        let entry = ChunkEntry { name: ChunkDigest::new([1; 32]), value: SubtreeValue::new([2; 32]) };
        let run = |count| ManifestRun {
            first: ChunkIndex(0),
            epoch: UploadEpoch(1),
            volume: VolumeId(1),
            placement_epoch: PlacementEpoch(0),
            chunks: vec![entry; count],
            absent: Vec::new(),
        };
        let bytes = |count| strongroom_types::rows::encode(&run(count)).len();
        assert_eq!(bytes(16) - bytes(8), 8 * 64);
        let stored = strongroom_types::rows::encode(&run(3));
        assert_eq!(minicbor::decode::<ManifestRun>(&stored).expect("decodes"), run(3));
        assert!(minicbor::decode::<ManifestRun>(&stored[..stored.len() - 1]).is_err());
    }
}
