//! A node is lost with everything on it, and a new one makes its shards anew: first alone, then beside an ingest.
//!
//! Six nodes at 4+2 are filled through the whole path, which also gives the highest rate of ingest. The lost node's files are
//! deleted before anything is rebuilt, so the run takes six times one node's data on the disk.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use strongroom_client::{Client, Context, IngestOptions, UploadStateFolder};
use strongroom_proto::cluster::{ShowRepairRequest, ShowRepairResponse};
use strongroom_testkit::{Cluster, Shape, seeded_random_bytes};
use tempfile::TempDir;
use tokio::{task::JoinSet, time::sleep};

use crate::{
    Scale, client, cluster, print_progress, single_worker_runtime,
    stages::{Stages, together},
    sums, sys,
};

const MIB: f64 = (1 << 20) as f64;
/// Stations that send at once, each through a node of its own that is never lost.
const STATIONS: usize = 4;
/// Room for metadata, for the paced ingests, and for what is re-encoded.
const SPARE_BYTES: u64 = 9 << 30;
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Without progress for this long, the run ends.
const TIMEOUT: Duration = Duration::from_secs(90);
/// Nodes tell each other once a second how far they are. So the error of an ETA is a share of at least this time.
const LEFT_S_MIN: f64 = 5.0;

/// What was measured.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Repair {
    alone: Alone,
    /// Of [`together::measure_rebuild_mib_per_second`]: the better of one run before the repairs and one after them.
    together_mib_s: f64,
    ingest_max: Ingested,
    paced: Ingested,
    paced_beside: Ingested,
    rebuilt_beside_mib_s: f64,
    /// Of originals, from 2+2 to 4+2.
    reencoded_mib_s: f64,
}

/// From the word that a node is lost until every volume is whole.
#[derive(Clone, Copy, Debug)]
struct Alone {
    mib: f64,
    seconds: f64,
    nodes_cpu_s: f64,
    /// Of [`sys::idle_iowait_steal_times`]: it says what a slow run waited for.
    unused_s: [f64; 3],
    /// Shards that were read for each that was made: 4, unless a node was slow and some volumes are narrower.
    sources: f64,
    eta_error: f64,
}

#[derive(Clone, Copy, Debug)]
struct Ingested {
    mib_s: f64,
    /// What the middle original took.
    each_s: f64,
}

impl Repair {
    /// Every figure under its key.
    pub(crate) fn named_figures(&self, stages: &Stages) -> Vec<(&'static str, f64)> {
        let Alone { mib, seconds, nodes_cpu_s, unused_s, sources, eta_error } = self.alone;
        let cores = std::thread::available_parallelism().map_or(1, usize::from) as f64;
        let stages_cpu = sums::total(&sums::rebuild_costs(stages, sources));
        let by_cpu = cores * 1024.0 / stages_cpu;
        let by_disk = 1.0 / (sources / stages.shard_read_mib_s + 1.0 / stages.shard_append_mib_s);
        let [idle, waiting, stolen] = unused_s.map(|unused| 100.0 * unused / (cores * seconds));
        vec![
            ("repair_mib", mib),
            ("repair_s", seconds),
            ("repair_mib_s", mib / seconds),
            ("repair_cpu_s_per_gib", nodes_cpu_s * 1024.0 / mib),
            ("repair_stages_cpu_s_per_gib", stages_cpu),
            ("repair_ceiling_of_cpu_mib_s", by_cpu),
            ("repair_ceiling_of_disk_mib_s", by_disk),
            ("repair_percent_of_ceiling", 100.0 * mib / seconds / by_cpu.min(by_disk)),
            ("repair_stages_together_mib_s", self.together_mib_s),
            ("repair_percent_of_stages_together", 100.0 * mib / seconds / self.together_mib_s * sources / 4.0),
            ("repair_idle_percent", idle),
            ("repair_waiting_for_disk_percent", waiting),
            ("repair_stolen_percent", stolen),
            ("repair_eta_error_percent", 100.0 * eta_error),
            ("repair_ingest_max_mib_s", self.ingest_max.mib_s),
            ("repair_ingest_paced_mib_s", self.paced.mib_s),
            ("repair_ingest_kept_percent", 100.0 * self.paced_beside.mib_s / self.paced.mib_s),
            ("repair_original_alone_s", self.paced.each_s),
            ("repair_original_beside_s", self.paced_beside.each_s),
            ("repair_beside_ingest_mib_s", self.rebuilt_beside_mib_s),
            ("repair_reencoded_originals_mib_s", self.reencoded_mib_s),
            // A rebuild counts the shards that it writes.
            ("repair_reencoded_shards_mib_s", self.reencoded_mib_s * 1.5),
        ]
    }
}

/// Brings a cluster up, stores `node_mib` on each node, measures, and takes it down.
pub(crate) fn measure(binary: &Path, scale: Scale, node_mib: u32) -> Result<Repair> {
    ensure!(binary.is_file(), "{} is not there: run `make build` first", binary.display());
    let node_bytes = u64::from(node_mib) << 20;
    // A disk takes a slot only with an eighth more room than that needs, above its reserve.
    let needed = 6 * node_bytes + node_bytes / 4 + SPARE_BYTES;
    let free = strongroom_shardstore::file_system_space(&std::env::temp_dir())?.available_bytes;
    ensure!(
        needed <= free,
        "{} MiB are needed and {} are free: lower --node-mib, or set TMPDIR",
        needed >> 20,
        free >> 20
    );
    print_progress("repair: six nodes come up");
    let cluster = Cluster::start_new(binary, Shape::default());
    let capacity_bytes = node_bytes * 3 / 2 + SPARE_BYTES;
    set_capacity(&cluster, &["n1", "n2", "n3", "n4", "n5", "n6"], capacity_bytes)?;
    let together_mib_s = together::measure_rebuild_mib_per_second(scale)?;
    let repair = single_worker_runtime()?.block_on(async {
        let context = Context::load(&cluster.file_path("context.toml"))?;
        let ops = Client::connect(&context, Some("ops"))?;
        let stations = Stations::new(context, scale.pick(64, 16))?;
        print_progress(&format!("repair: {} MiB of originals come in", 4 * node_mib));
        let count = (4 * node_mib).div_ceil(stations.original_mib);
        let ingest_max = stations.ingest_paced(Duration::ZERO, async |sent| Ok(sent < count)).await?;
        print_progress(&format!("repair: that was {:.0} MiB/s; now a quarter of it", ingest_max.mib_s));
        let gap = Duration::from_secs_f64(4.0 * f64::from(stations.original_mib) / ingest_max.mib_s);
        let paced = stations.ingest_paced(gap, async |sent| Ok(sent < 8)).await?;

        let lost = Held::fetch_for_node(&ops, "n6").await?;
        replace_node(&cluster, "n6", capacity_bytes).await?;
        let alone = measure_idle_rebuild(&cluster, &ops, &lost).await?;
        print_progress(&format!("repair: {alone:.2?}"));
        ensure!(Held::fetch_for_node(&ops, "n6").await?.user_bytes == 0, "volumes still name the lost node");
        let start = Instant::now();
        while !Held::fetch_for_node(&ops, "n7").await?.is_there {
            ensure!(start.elapsed() < TIMEOUT, "the new node has fewer shards than its volumes have chunks");
            sleep(POLL_INTERVAL).await;
        }

        replace_node(&cluster, "n7", capacity_bytes).await?;
        let (paced_beside, rebuilt_beside_mib_s) = measure_rebuild_under_ingest(&ops, &stations, gap).await?;
        let reencoded_mib_s = measure_reencode_rate(&cluster, &ops, &stations, node_mib.min(1024)).await?;
        anyhow::Ok(Repair {
            alone,
            reencoded_mib_s,
            together_mib_s,
            ingest_max,
            paced,
            paced_beside,
            rebuilt_beside_mib_s,
        })
    })?;
    drop(cluster);
    let after = together::measure_rebuild_mib_per_second(scale)?;
    print_progress(&format!("repair: its stages together made {together_mib_s:.0} MiB/s before, and {after:.0} after"));
    Ok(Repair { together_mib_s: together_mib_s.max(after), ..repair })
}

/// Without a capacity, a disk keeps a twentieth of the whole file system free, which may be more than the run leaves.
fn set_capacity(cluster: &Cluster, nodes: &[&str], capacity_bytes: u64) -> Result<()> {
    cluster.run_dev_verb_on_nodes("stop", nodes);
    for node in nodes {
        let file = cluster.file_path(&format!("nodes/{node}/node.toml"));
        let disk = format!("[[disk]]\ncapacity = \"{}MiB\"\n", capacity_bytes >> 20);
        fs::write(&file, fs::read_to_string(&file)?.replace("[[disk]]\n", &disk))?;
    }
    cluster.run_dev_verb_on_nodes("start", nodes);
    Ok(())
}

/// Adds a node to the third district, destroys this one of it, and says that it is lost.
async fn replace_node(cluster: &Cluster, node: &str, capacity_bytes: u64) -> Result<()> {
    let added = cluster.run_for_json(&["dev", "add-node", "--district", "d3", "--dir", &cluster.dir()]);
    set_capacity(cluster, &[added["name"].as_str().context("a node has a name")?], capacity_bytes)?;
    cluster.run_dev_verb_on_nodes("kill", &[node]);
    fs::remove_dir_all(cluster.file_path(&format!("nodes/{node}/disk0")))?;
    let start = Instant::now();
    // It is refused while the last answer of that node is fresh.
    while !cluster.run(&["cluster", "lost", node, "--reason", "a bench"]).status.success() {
        ensure!(start.elapsed() < TIMEOUT, "{node} cannot be declared lost");
        sleep(POLL_INTERVAL).await;
    }
    print_progress(&format!("repair: {node} is lost"));
    Ok(())
}

/// What the volumes have on a node.
struct Held {
    /// Bytes of the originals.
    user_bytes: u64,
    /// Whether its disk has as many shards as they have chunks.
    is_there: bool,
}

impl Held {
    async fn fetch_for_node(ops: &Client, node: &str) -> Result<Self> {
        let status = ops.show_status().await?;
        let volumes = status.volumes.iter().filter(|volume| volume.nodes.iter().any(|name| name == node));
        let user_bytes: u64 = volumes.map(|volume| volume.user_bytes).sum();
        let disks = status.nodes.iter().filter(|told| told.name == node).flat_map(|told| &told.disks);
        let chunks = user_bytes / strongroom_types::limits::CHUNK_BYTES as u64;
        Ok(Self { user_bytes, is_there: disks.map(|disk| disk.shards).sum::<u64>() >= chunks })
    }
}

async fn measure_idle_rebuild(cluster: &Cluster, ops: &Client, lost: &Held) -> Result<Alone> {
    let start = Instant::now();
    let cpu = cluster::cpu_time_by_node_pid(cluster)?;
    let unused_before = sys::idle_iowait_steal_times()?;
    let mut told = ops.ask(ShowRepairRequest {}).await?;
    let bytes = told.left_bytes;
    let mut etas = Vec::new();
    let mut progress_at = start;
    ensure!(bytes > 0, "nothing was lost");
    while !is_repair_done(&told) {
        sleep(POLL_INTERVAL).await;
        let before = std::mem::replace(&mut told, ops.ask(ShowRepairRequest {}).await?);
        if told.left_bytes < before.left_bytes {
            progress_at = Instant::now();
        }
        ensure!(progress_at.elapsed() < TIMEOUT, "the repair stands still: {told:?}");
        if told.left_bytes <= bytes - bytes / 10 {
            etas.push((start.elapsed(), Duration::from_millis(told.left_ms)));
        }
    }
    let took = start.elapsed();
    let unused = sys::idle_iowait_steal_times()?;
    Ok(Alone {
        mib: bytes as f64 / MIB,
        seconds: took.as_secs_f64(),
        nodes_cpu_s: cluster::cpu_used_between(&cpu, &cluster::cpu_time_by_node_pid(cluster)?).as_secs_f64(),
        unused_s: std::array::from_fn(|kind| unused[kind].saturating_sub(unused_before[kind]).as_secs_f64()),
        sources: lost.user_bytes as f64 / bytes as f64,
        eta_error: worst_eta_error(&etas, took),
    })
}

/// The paced ingest for up to 24 originals while shards are rebuilt, and how many MiB of those in a second.
async fn measure_rebuild_under_ingest(
    ops: &Client,
    stations: &Arc<Stations>,
    gap: Duration,
) -> Result<(Ingested, f64)> {
    let asked = Instant::now();
    let look = || ops.ask(ShowRepairRequest {});
    let mut before = look().await?;
    while before.moves.iter().all(|one| one.done_bytes == 0) {
        ensure!(!is_repair_done(&before), "the repair was over before an ingest could begin: raise --node-mib");
        ensure!(asked.elapsed() < TIMEOUT, "the repair does not begin: {before:?}");
        sleep(POLL_INTERVAL).await;
        before = look().await?;
    }
    let start = Instant::now();
    let ingested =
        stations.ingest_paced(gap, async |sent| Ok(sent == 0 || sent < 24 && !is_repair_done(&look().await?))).await?;
    let rebuilt = before.left_bytes.saturating_sub(look().await?.left_bytes);
    Ok((ingested, rebuilt as f64 / MIB / start.elapsed().as_secs_f64()))
}

/// Stores so many MiB while two nodes are away, and answers how many are re-encoded in a second, from the end of a pause on.
async fn measure_reencode_rate(cluster: &Cluster, ops: &Client, stations: &Arc<Stations>, mib: u32) -> Result<f64> {
    while !is_repair_done(&ops.ask(ShowRepairRequest {}).await?) {
        sleep(POLL_INTERVAL).await;
    }
    print_progress("repair: two nodes are away while footage comes in");
    cluster.run_dev_verb_on_nodes("stop", &["n5", "n8"]);
    stations.ingest_paced(Duration::ZERO, async |sent| Ok(sent * stations.original_mib < mib)).await?;
    let narrow = async || anyhow::Ok(ops.show_status().await?.reencoding.unwrap_or_default().narrow_bytes);
    let bytes = narrow().await?;
    cluster.run_expecting_success(&["cluster", "scrub", "pause", "--for", "20s", "--reason", "a bench"]);
    let start = Instant::now() + Duration::from_secs(20);
    cluster.run_dev_verb_on_nodes("start", &["n5", "n8"]);
    let mut left = bytes;
    let mut progress_at = start;
    while left > 0 {
        sleep(POLL_INTERVAL).await;
        if std::mem::replace(&mut left, narrow().await?) != left {
            progress_at = Instant::now();
        }
        ensure!(progress_at.elapsed() < TIMEOUT, "re-encoding stands still with {left} bytes left");
    }
    Ok(bytes as f64 / MIB / start.elapsed().as_secs_f64())
}

fn is_repair_done(told: &ShowRepairResponse) -> bool {
    told.waiting_volumes == 0 && told.moves.is_empty()
}

/// The worst error among (when it was asked, the time that was said to be left), as a share of the time that was left.
fn worst_eta_error(etas: &[(Duration, Duration)], took: Duration) -> f64 {
    let error = |(at, said): &(Duration, Duration)| {
        let left = took.saturating_sub(*at);
        said.abs_diff(left).as_secs_f64() / left.as_secs_f64().max(LEFT_S_MIN)
    };
    etas.iter().map(error).fold(0.0, f64::max)
}

/// Each sends one file in memory under ever new names. Each item has a key of its own, so no two shards are alike.
struct Stations {
    context: Context,
    clients: Vec<Client>,
    folder: TempDir,
    original_mib: u32,
    sent: AtomicU32,
}

impl Stations {
    fn new(context: Context, original_mib: u32) -> Result<Arc<Self>> {
        let folder = cluster::create_ram_temp_folder()?;
        let original = seeded_random_bytes(usize::try_from(original_mib)? << 20, 1);
        (0..STATIONS).try_for_each(|station| fs::write(folder.path().join(station.to_string()), &original))?;
        let mut clients = client::connect_to_each_node(&context, "station")?;
        clients.truncate(STATIONS);
        Ok(Arc::new(Self { context, clients, folder, original_mib, sent: AtomicU32::new(0) }))
    }

    /// Begins an original after every `gap`, where a station is free, while `goes_on` says so of the number that were begun.
    async fn ingest_paced(
        self: &Arc<Self>,
        gap: Duration,
        goes_on: impl AsyncFn(u32) -> Result<bool>,
    ) -> Result<Ingested> {
        let start = Instant::now();
        let mut sent = 0;
        let mut running = JoinSet::new();
        let mut took = Vec::new();
        while goes_on(sent).await? {
            let mut free = running.len();
            if free == STATIONS {
                let (station, time) = running.join_next().await.context("some run")???;
                took.push(time);
                free = station;
            }
            running.spawn(Arc::clone(self).ingest_one(free));
            sent += 1;
            sleep((gap * sent).saturating_sub(start.elapsed())).await;
        }
        while let Some(ended) = running.join_next().await {
            took.push(ended??.1);
        }
        took.sort_unstable();
        let mib_s = f64::from(sent * self.original_mib) / start.elapsed().as_secs_f64();
        Ok(Ingested { mib_s, each_s: took.get(took.len() / 2).context("nothing was sent")?.as_secs_f64() })
    }

    async fn ingest_one(self: Arc<Self>, by: usize) -> Result<(usize, Duration)> {
        let start = Instant::now();
        let number = self.sent.fetch_add(1, Ordering::Relaxed);
        let file = self.folder.path().join(format!("{number}.mp4"));
        std::os::unix::fs::symlink(by.to_string(), &file)?;
        let station = Arc::new(UploadStateFolder::new(file.with_extension("station")));
        let options = IngestOptions { patience: TIMEOUT, ..IngestOptions::new(station) };
        let original = client::original_details(&file)?;
        let verify = client::receipt_verifier(&self.context)?;
        self.clients[by].ingest_file(&file, &original, &options, &verify, |_| {}).await?;
        Ok((by, start.elapsed()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_of_an_eta_is_the_worst_share_of_what_was_left() {
        for (etas, expected) in [([(10, 90), (60, 40)], 0.0), ([(10, 99), (60, 20)], 0.5), ([(10, 90), (99, 2)], 0.2)] {
            let etas = etas.map(|(at, said)| (Duration::from_secs(at), Duration::from_secs(said)));
            assert!((worst_eta_error(&etas, Duration::from_secs(100)) - expected).abs() < 1e-9, "{etas:?}");
        }
    }
}
