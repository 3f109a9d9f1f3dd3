//! Chooses a volume for an encrypted chunk, and writes it so that its durable shards meet the class's policy and,
//! separately, survive the loss of any one node. A slow or dead peer does not stall the camera: the chunk goes to a
//! narrower volume instead. The timeouts for the shards of one volume are in `puts`.

use std::{sync::Arc, time::Duration};

use strongroom_codec::seal::SealedChunk;
use strongroom_custody::item::manifest::{ChunkEntry, ManifestRun};
use strongroom_topology::{self as topology, Slot, VolumeRow, read};
use strongroom_types::{
    ChunkIndex, Message, PlacementEpoch, Reason, Refusal, Rule, UploadEpoch, VolumeId, msg,
    rows::{RowError, Rows},
};

use crate::{cache::OpenVolume, chunk_id::ChunkId, puts::DurableShards, system::Engine};

/// Volumes that are tried for one chunk before the upload is told to retry.
const ATTEMPTS_MAX: u64 = 8;
/// Pause between two attempts that found no volume: a peer may be restarting.
const ATTEMPT_PAUSE: Duration = Duration::from_millis(400);

/// Where a chunk is durable.
#[derive(Clone, Debug)]
pub(crate) struct Placed {
    pub(crate) volume: VolumeId,
    pub(crate) placement_epoch: PlacementEpoch,
    pub(crate) shards: DurableShards,
    /// If true, the write's duration says nothing about the load.
    pub(crate) has_slow_node: bool,
    /// How long the chunk's shards were moving to other nodes, or waiting for the network.
    pub(crate) on_line: Duration,
}

pub(crate) fn single_chunk_run(
    epoch: UploadEpoch,
    first: ChunkIndex,
    entry: ChunkEntry,
    placed: &Placed,
) -> ManifestRun {
    ManifestRun {
        first,
        epoch,
        volume: placed.volume,
        placement_epoch: placed.placement_epoch,
        chunks: vec![entry],
        absent: placed.shards.absent_shards(first),
    }
}

impl Engine {
    /// Whether enough nodes and disks of an open volume seem writable for a new chunk to meet the durability policy.
    pub fn can_volume_take_chunks(&self, rows: &dyn Rows, volume: &VolumeRow) -> Result<bool, RowError> {
        let Some(class) = read::class(rows, &volume.class)? else { return Ok(false) };
        let avoided = self.health.avoided_places(self.system.clock.boottime_ms());
        let takes = |slot: &Slot| !avoided.unable.contains(&slot.node) && !avoided.disks.contains(&slot.disk);
        let takes: Vec<_> = volume.slots.iter().map(takes).collect();
        Ok(topology::meets_policy(class.promise, volume.scheme, &read::slot_nodes_and_districts(rows, volume)?, &takes))
    }

    /// Makes the chunk durable in some open volume.
    pub(crate) async fn place_chunk(&self, chunk: ChunkId, sealed: &SealedChunk) -> Result<Placed, Refusal> {
        self.place_chunks_together(&[(chunk, sealed.clone())]).await
    }

    /// Makes chunks durable in one volume, with one put for each disk. They must all be small enough to be replicated
    /// whole, or none of them.
    pub(crate) async fn place_chunks_together(&self, chunks: &[(ChunkId, SealedChunk)]) -> Result<Placed, Refusal> {
        let (chunk, sealed) = &chunks[0];
        let mut last = None;
        for attempt in 0..ATTEMPTS_MAX {
            let spread = chunk.volume_selector().wrapping_add(attempt);
            match self.volumes.pick_open_volume(sealed.bytes.len(), spread, self.system.clock.boottime_ms()).await {
                Ok(volume) => match self.place_in_volume(chunks, &volume, attempt > 0).await {
                    Ok(placed) => return Ok(placed),
                    Err(refusal) => last = Some(refusal),
                },
                Err(refusal) if refusal.reason.kind() != strongroom_types::ErrorKind::TryAgain => return Err(refusal),
                Err(refusal) => {
                    last = Some(refusal);
                    tokio::time::sleep(ATTEMPT_PAUSE).await;
                }
            }
        }
        Err(last.unwrap_or_else(|| {
            Refusal::new(Reason::PromiseUnmet, Rule::C4, msg!("chunk-placement-failed"), msg!("hint-retry-chunk-write"))
        }))
    }

    pub(crate) async fn place_in_volume(
        &self,
        chunks: &[(ChunkId, SealedChunk)],
        volume: &Arc<OpenVolume>,
        again: bool,
    ) -> Result<Placed, Refusal> {
        let (shards, on_line) = self.put_shards(chunks, volume).await;
        let durable = shards.flags();
        // A small chunk that lacks a copy tries another volume first, which costs less than a repair.
        if volume.has_enough_durable_shards(&durable)
            || (volume.meets_policy(&durable) && (again || !volume.row.scheme.keeps_whole_chunks()))
        {
            let row = &volume.row;
            let has_slow_node = self.has_slow_node(volume);
            return Ok(Placed { volume: row.id, placement_epoch: row.placement_epoch, shards, has_slow_node, on_line });
        }
        // The shards that did become durable stay on their disks until the item is erased. Clear the cache of
        // open volumes, so that the next attempt chooses from current ones.
        self.volumes.clear();
        let count = durable.iter().filter(|durable| **durable).count();
        Err(Refusal::new(
            Reason::PromiseUnmet,
            Rule::C4,
            msg!(
                "chunk-durability-not-met",
                count,
                total = durable.len(),
                volume = volume.row.id,
                policy = Message::term(volume.promise)
            ),
            msg!("hint-retry-on-other-volume"),
        ))
    }
}
