//! Shards into and out of a [`LocalShards`] on the disk of the temporary folder: 1 MiB each, as many at once as one
//! gateway has under way, each acknowledged only when it is durable.

use std::sync::Arc;
use std::time::Instant;

use anyhow::Result;
use bytes::Bytes;
use strongroom_shardstore::{
    Disk, DiskConfig, DiskMarker, ExpectedMarker, LocalShards, PutShard, ShardAddress, ShardStore, StoreSettings,
};
use strongroom_types::{
    ChunkDigest, ChunkIndex, ClusterId, DiskId, ItemId, NodeId, PlacementEpoch, ShardIndex, UploadEpoch, VolumeId,
};
use tokio::task::JoinSet;

use super::{Stages, cpu_seconds_per_gib, median};
use crate::{Scale, single_worker_runtime, sys};

pub(super) const DISK: DiskId = DiskId::new([1; 16]);
pub(super) const SHARD_BYTES: usize = 1 << 20;
const AT_ONCE: usize = 16;

pub(super) fn measure(scale: Scale, stages: &mut Stages) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let runtime = single_worker_runtime()?;
    let store = Arc::new(create_shard_store(folder.path().join("disk"))?);
    let rounds = scale.pick(5, 3);
    let shards = scale.pick(256, 64);
    let mut append = Vec::new();
    let mut rate = Vec::new();
    let mut read = Vec::new();
    let mut read_rate = Vec::new();
    for round in 0..rounds {
        let first = round * shards;
        let bytes = shards * SHARD_BYTES;
        let cpu = sys::process_cpu();
        let clock = Instant::now();
        runtime.block_on(for_each_concurrently(first..first + shards, |index| put_shard(Arc::clone(&store), index)));
        append.push(cpu_seconds_per_gib(sys::process_cpu() - cpu, bytes));
        rate.push(f64::from(u32::try_from(shards)?) / clock.elapsed().as_secs_f64());
        let cpu = sys::process_cpu();
        let clock = Instant::now();
        runtime.block_on(for_each_concurrently(first..first + shards, |index| {
            read_shard_and_check_length(Arc::clone(&store), index)
        }));
        read.push(cpu_seconds_per_gib(sys::process_cpu() - cpu, bytes));
        read_rate.push(f64::from(u32::try_from(shards)?) / clock.elapsed().as_secs_f64());
    }
    runtime.block_on(store.shutdown());
    stages.shard_read_mib_s = median(read_rate);
    (stages.shard_append, stages.shard_append_mib_s, stages.shard_read) = (median(append), median(rate), median(read));
    Ok(())
}

pub(super) fn create_shard_store(path: std::path::PathBuf) -> Result<LocalShards> {
    let marker = DiskMarker {
        format_version: DiskMarker::FORMAT_VERSION,
        cluster: ClusterId::new([2; 16]),
        node: NodeId(1),
        disk: DISK,
        genesis: [3; 32],
        trial: true,
    };
    Disk::format(&path, &marker)?;
    let expected = ExpectedMarker { cluster: marker.cluster, node: marker.node, genesis: marker.genesis };
    Ok(LocalShards::open(&[DiskConfig { path, capacity_bytes: None }], &[], &expected, &StoreSettings::default())?)
}

async fn for_each_concurrently<F>(indexes: std::ops::Range<usize>, work: impl Fn(usize) -> F)
where
    F: Future<Output = ()> + Send + 'static,
{
    let mut tasks = JoinSet::new();
    for index in indexes {
        if tasks.len() == AT_ONCE {
            tasks.join_next().await.expect("some run").expect("no panic");
        }
        tasks.spawn(work(index));
    }
    while let Some(task) = tasks.join_next().await {
        task.expect("no panic");
    }
}

async fn put_shard(store: Arc<LocalShards>, index: usize) {
    // As from a network buffer: not aligned to anything.
    static SOURCE: [u8; SHARD_BYTES + 4096] = [0x5a; SHARD_BYTES + 4096];
    let start = index % 4000 + 1;
    store.put(put_shard_request(index, Bytes::from_static(&SOURCE[start..start + SHARD_BYTES]))).await.expect("stored");
}

pub(super) fn put_shard_request(index: usize, payload: Bytes) -> PutShard {
    PutShard {
        disk: DISK,
        address: shard_address(index),
        chunk: ChunkDigest::new([4; 32]),
        tag: [5; 16],
        sealed_bytes: 4 << 20,
        payload,
        payload_crc32c: None,
    }
}

async fn read_shard_and_check_length(store: Arc<LocalShards>, index: usize) {
    assert_eq!(store.get(DISK, &shard_address(index)).await.expect("found").payload().len(), SHARD_BYTES);
}

pub(super) fn shard_address(index: usize) -> ShardAddress {
    ShardAddress {
        item: ItemId::new([6; 16]),
        index: ChunkIndex(index as u64),
        upload_epoch: UploadEpoch(1),
        volume: VolumeId(1),
        placement_epoch: PlacementEpoch(0),
        slot: ShardIndex(0),
    }
}
