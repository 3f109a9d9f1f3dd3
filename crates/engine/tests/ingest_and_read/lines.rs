//! Other districts are behind lines. What crosses them is counted, and takes its time.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use bytes::Bytes;
use strongroom_engine::{
    Engine, gather::ChunkAddress, health::AvoidedPlaces, last_source::load_item_chunks, loss::ItemCheckResult,
};
use strongroom_shardstore::{
    GetError, MemoryShards, PutError, PutShard, ShardAddress, ShardHeader, ShardStore, TransferProgress, VerifiedShard,
};
use strongroom_topology::{DurabilityPolicy, read};
use strongroom_types::{DiskId, NodeId, ShardIndex, limits::CHUNK_BYTES};
use tokio::time::{Instant, sleep};

use crate::{cluster::Cluster, footage};

struct Far {
    disks: Arc<MemoryShards>,
    seconds_per_shard: u64,
    /// Shards that began to cross any line.
    crossed: Arc<AtomicUsize>,
}

impl Far {
    async fn simulate_slow_transfer(&self, transfer: &TransferProgress) {
        self.crossed.fetch_add(1, Ordering::Relaxed);
        for _ in 0..10 * self.seconds_per_shard {
            sleep(Duration::from_millis(100)).await;
            transfer.mark_active_until(Instant::now());
        }
    }
}

#[async_trait]
impl ShardStore for Far {
    async fn put(&self, _: PutShard) -> Result<(), PutError> {
        unreachable!("a put that reports no progress times out on a slow line")
    }

    async fn get(&self, _: DiskId, _: &ShardAddress) -> Result<VerifiedShard, GetError> {
        unreachable!("a get that reports no progress times out on a slow line")
    }

    async fn send(&self, shard: PutShard, transfer: &TransferProgress) -> Result<(), PutError> {
        self.simulate_slow_transfer(transfer).await;
        self.disks.put(shard).await
    }

    async fn fetch(
        &self,
        disk: DiskId,
        at: &ShardAddress,
        transfer: &TransferProgress,
    ) -> Result<VerifiedShard, GetError> {
        self.simulate_slow_transfer(transfer).await;
        self.disks.get(disk, at).await
    }

    async fn excerpt(
        &self,
        disk: DiskId,
        at: &ShardAddress,
        by: &TransferProgress,
    ) -> Result<(ShardHeader, Bytes), GetError> {
        self.disks.excerpt(disk, at, by).await
    }
}

/// The engine of node 1, and the number of shards that crossed since that was last asked. Each far node has its own pace.
fn engine_behind_slow_lines(cluster: &Cluster, seconds_per_shard: [u64; 4]) -> (Engine, impl Fn() -> usize + use<>) {
    let (engine, nodes) = (cluster.engine(), read::nodes(&cluster.catalog.clone_rows()).expect("reads"));
    engine.lines().set_districts(nodes.iter().map(|node| (node.id, node.district.clone())).collect());
    let crossed = Arc::<AtomicUsize>::default();
    let far = nodes.iter().zip(&cluster.disks).filter(|(node, _)| node.district != nodes[0].district);
    for ((node, disks), seconds_per_shard) in far.zip(seconds_per_shard) {
        let store = Far { disks: Arc::clone(disks), seconds_per_shard, crossed: Arc::clone(&crossed) };
        cluster.shards.set(node.id, Arc::new(store));
    }
    (engine, move || crossed.swap(0, Ordering::Relaxed))
}

#[tokio::test(start_paused = true)]
async fn over_slow_lines_nothing_crosses_twice_and_no_node_is_blamed() {
    for promise in DurabilityPolicy::ALL {
        let (cluster, bytes) = (Cluster::with_durability_policy(promise).await, footage(CHUNK_BYTES + 100_001));
        let (engine, crossed) = engine_behind_slow_lines(&cluster, [30, 30, 40, 70]);
        let (item, ..) = cluster.ingest(&engine, &bytes).await.expect("ingests");
        let chunks = load_item_chunks(&cluster.catalog.clone_rows(), item).expect("reads");
        assert!(chunks.iter().all(|chunk| chunk.bad.is_empty() && chunk.volume.slots.len() == 6), "{promise}");
        assert_eq!(crossed(), 2 * 4);
        assert_eq!((engine.read_back_and_mark_losses(item).await, crossed()), (Ok(ItemCheckResult::Readable), 0));
        assert!(cluster.copy_out(&engine, item).await.expect("is read") == bytes);
        assert_eq!(crossed(), 2 * 2, "the own district gives two shards of four");
        assert_eq!(engine.health().avoided_places(0), AvoidedPlaces::default());
    }
}

#[tokio::test(start_paused = true)]
async fn one_line_that_only_trickles_holds_up_neither_uploads_nor_reads() {
    let (cluster, bytes) = (Cluster::new().await, footage(100_000));
    let (item, ..) = cluster.ingest(&cluster.engine(), &bytes).await.expect("ingests");
    for trickling in 0..4 {
        let (engine, _) =
            engine_behind_slow_lines(&cluster, std::array::from_fn(|node| if node == trickling { 3600 } else { 1 }));
        let began = Instant::now();
        assert!(cluster.copy_out(&engine, item).await.expect("is read") == bytes);
        cluster.ingest(&engine, &footage(200_000 + trickling)).await.expect("ingests");
        assert!(began.elapsed() < Duration::from_secs(30), "{trickling}: {:?}", began.elapsed());
    }
}

#[tokio::test(start_paused = true)]
async fn g1_a_read_back_in_place_believes_no_shard_that_only_has_a_good_checksum() {
    let cluster = Cluster::new().await;
    let (engine, crossed) = engine_behind_slow_lines(&cluster, [1; 4]);
    let (item, ..) = cluster.ingest(&engine, &footage(100_000)).await.expect("ingests");
    let chunk = load_item_chunks(&cluster.catalog.clone_rows(), item).expect("reads").remove(0);
    for (slot, stored) in [(0, ItemCheckResult::Readable), (1, ItemCheckResult::Readable), (2, ItemCheckResult::Lost)] {
        let place = chunk.volume.slots[usize::from(slot)];
        let disks = (1..).map(NodeId).zip(&cluster.disks).find(|(node, _)| *node == place.node).expect("a node").1;
        assert!(disks.forge_shard_payload(place.disk, &chunk.address(ShardIndex(slot)), vec![7; 25_000].into()));
        crossed();
        assert_eq!(engine.read_back_and_mark_losses(item).await, Ok(stored));
        assert!(crossed() >= 4, "every shard is fetched, so that the wrong one is found");
    }
}

/// A node in a district of its own, whose background work may take a byte a second.
pub(crate) fn engine_with_starved_line(cluster: &Cluster, node: u64) -> Engine {
    let (engine, district) = (cluster.engine_of_node(node), |node| format!("d{node}").parse().expect("a name"));
    engine.lines().set_districts((1..=6).map(|node| (NodeId(node), district(node))).collect());
    engine.lines().set_limits([(district(node), 1)].into());
    engine
}
