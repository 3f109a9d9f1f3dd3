//! Reads from the rows where the chunks of an item are stored.

use std::{collections::BTreeMap, sync::Arc};

use strongroom_codec::chunker::chunk_size_bytes;
use strongroom_custody::{
    ingest::upload,
    item::manifest::{ChunkEntry, ManifestRun},
};
use strongroom_topology::{VolumeRow, faults, read};
use strongroom_types::{
    ChunkIndex, ItemId, PlacementEpoch, ShardIndex, UploadEpoch,
    rows::{RowError, Rows},
};

use crate::repaired;

/// A volume, with a snapshot of the repair state of one item's shards in it.
pub struct VolumeWithRepairs {
    pub volume: Arc<VolumeRow>,
    /// Slots whose shards wait for repair, by chunk.
    bad: BTreeMap<ChunkIndex, Vec<ShardIndex>>,
    repairs_before: u64,
}

impl VolumeWithRepairs {
    pub fn from_volume_with_bad_slots(rows: &dyn Rows, volume: VolumeRow, item: ItemId) -> Result<Self, RowError> {
        let bad = read::bad_slots_by_chunk(rows, volume.id, item)?;
        Ok(Self { volume: Arc::new(volume), bad, repairs_before: repaired::finished_repair_count(rows)? })
    }
}

/// A chunk as the manifest names it, and the volume that holds its shards.
#[derive(Clone, Debug)]
pub struct StoredChunk {
    pub item: ItemId,
    pub index: ChunkIndex,
    /// The stream that wrote it.
    pub upload_epoch: UploadEpoch,
    /// The volume's placement epoch when it was written.
    pub placement_epoch: PlacementEpoch,
    /// The digests of its ciphertext (its name) and of its plaintext.
    pub entry: ChunkEntry,
    /// Its length, which encryption does not change.
    pub plain_bytes: usize,
    /// Slots whose shards are queued for repair: not durable at commit, or found bad since.
    pub bad: Vec<ShardIndex>,
    /// The cluster's count of finished repairs when this was read from the rows.
    pub repairs_before: u64,
    /// The volume as it is now.
    pub volume: Arc<VolumeRow>,
}

impl StoredChunk {
    /// The chunk at `index`. None if it lies outside the run, or outside an original of `size_bytes`.
    pub fn from_run(
        item: ItemId,
        index: ChunkIndex,
        run: &ManifestRun,
        VolumeWithRepairs { volume, bad, repairs_before }: &VolumeWithRepairs,
        size_bytes: u64,
    ) -> Option<Self> {
        let position = usize::try_from(index.0.checked_sub(run.first.0)?).ok()?;
        Some(Self {
            item,
            index,
            upload_epoch: run.epoch,
            placement_epoch: run.placement_epoch,
            entry: *run.chunks.get(position)?,
            plain_bytes: chunk_size_bytes(size_bytes, index)?,
            bad: bad.get(&index).cloned().unwrap_or_default(),
            repairs_before: *repairs_before,
            volume: Arc::clone(volume),
        })
    }

    /// One chunk of a sealed item or open upload. None if the item is gone or the chunk is in another volume.
    pub fn load_one(
        rows: &dyn Rows,
        volume: &Arc<VolumeRow>,
        item: ItemId,
        index: ChunkIndex,
    ) -> Result<Option<Self>, RowError> {
        let Some(size_bytes) = upload::committed_size_bytes(rows, item)? else { return Ok(None) };
        let Some(run) = upload::find_run_of_chunk(rows, item, index)?.filter(|run| run.volume == volume.id) else {
            return Ok(None);
        };
        let bad = BTreeMap::from([(index, faults::bad_slots_of_chunk(rows, volume, item, index)?)]);
        let holder = VolumeWithRepairs {
            volume: Arc::clone(volume),
            bad,
            repairs_before: repaired::finished_repair_count(rows)?,
        };
        Ok(Self::from_run(item, index, &run, &holder, size_bytes))
    }

    /// The chunks that a sealed item or open upload has in a volume, in order. Empty if the item is gone.
    pub fn load_all_in_volume(rows: &dyn Rows, volume: &VolumeRow, item: ItemId) -> Result<Vec<Self>, RowError> {
        let Some(size_bytes) = upload::committed_size_bytes(rows, item)? else { return Ok(Vec::new()) };
        let holder = VolumeWithRepairs::from_volume_with_bad_slots(rows, volume.clone(), item)?;
        let steps = upload::read_manifest(rows, item)?;
        let runs = steps.iter().flat_map(|step| &step.runs).filter(|run| run.volume == volume.id);
        let chunks = runs.flat_map(|run| {
            let indices = (run.first.0..).take(run.chunks.len()).map(ChunkIndex);
            indices.filter_map(|index| Self::from_run(item, index, run, &holder, size_bytes)).collect::<Vec<_>>()
        });
        Ok(chunks.collect())
    }
}
