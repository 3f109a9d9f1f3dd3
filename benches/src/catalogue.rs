//! Three voters with ten million items: how long a restart takes and a snapshot holds writes up, memory, lists, and pages.
//!
//! The items are made once ([`make`]), in a folder that may be kept. Each run seals some more through Raft, so that it meets a
//! database at work: with rows in memory and in young tables, and a log to apply again after a crash.

mod agency;
pub(crate) mod disposal;
pub(crate) mod films;
pub(crate) mod holds;
mod make;
mod making;
mod pages;
mod searches;
pub(crate) mod upgrade;

use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result, ensure};
use strongroom_client::{Client, Context};
use strongroom_custody::Actor;
use strongroom_machine::CommandEnvelope;
use strongroom_proto::{case::ListCaseItemsRequest, catalog::ListItemsRequest};
use strongroom_testkit::{Cluster, Random, Shape};
use strongroom_types::{KeyHash, limits};

use crate::{
    Scale, client, cluster,
    custody::{self, Batch, Leader},
    print_progress, single_worker_runtime,
};

/// Holds the number of items, once all are made.
const MADE_FILE: &str = "items-made";
/// Rows of a list, as the command line shows them.
const LIST_ROWS: usize = 100;
const DAY_MS: i64 = 24 * 3600 * 1000;
const TIMEOUT: Duration = Duration::from_secs(600);

/// What was measured, each figure under its key.
pub(crate) type Figures = Vec<(&'static str, f64)>;

/// Makes `count` items, unless `kept` has them, and measures.
pub(crate) fn measure(binary: &Path, scale: Scale, count: u64, kept: Option<&Path>) -> Result<Figures> {
    ensure!(binary.is_file(), "{} is not there: run `make build` first", binary.display());
    let count = count.max(1).next_multiple_of(agency::ITEMS_PER_CASE);
    let passing = tempfile::tempdir()?;
    let cluster = start_filled_cluster(binary, scale, count, kept.unwrap_or_else(|| passing.path()))?;
    ensure!(!disposal::is_disposal_proposed(&cluster), "a disposal has used this catalogue: name an empty folder");
    let mut figures = Figures::new();
    let mut note = |key, value: f64| {
        print_progress(&format!("{key} {value:.1}"));
        figures.push((key, value));
    };
    single_worker_runtime()?.block_on(async {
        let context = Context::load(&cluster.file_path("context.toml"))?;
        let ops = Client::connect(&context, Some("ops"))?;
        let mut sealer = Sealer::new(&cluster, ops.show_status().await?.items)?;
        ensure!(sealer.next >= count, "the cluster has {} items", sealer.next);
        note("catalogue_items", sealer.next as f64);
        let batches = scale.pick(50, 2);
        note("catalogue_seals_per_s", sealer.measure_batch_seal_rate(batches).await?);
        let waits = sealer.time_seals_over_two_snapshots().await?;
        note("catalogue_write_median_ms", percentile_ms(&waits, 50));
        note("catalogue_snapshot_pause_ms", percentile_ms(&waits, 100));
        let mut resident_mib = 0.0_f64;
        let mut killed = Duration::ZERO;
        let mut stopped = Duration::ZERO;
        // How much a crash leaves to apply again depends on when it comes.
        for verb in ["kill", "kill", "kill", "stop"] {
            sealer.measure_batch_seal_rate(batches).await?;
            resident_mib = resident_mib.max(cluster::resident_max_mib(&cluster)?);
            let longest = if verb == "kill" { &mut killed } else { &mut stopped };
            *longest = time_leader_restart(&cluster, verb).max(*longest);
        }
        note("catalogue_restart_after_kill_s", killed.as_secs_f64());
        note("catalogue_restart_s", stopped.as_secs_f64());
        let nodes = client::connect_to_each_node(&context, "legal")?;
        let mut random = Random::new(sealer.next);
        for (key, list) in LISTS {
            let mut took = Vec::new();
            for node in nodes.iter().cycle().take(scale.pick(300, 12)) {
                let item = random.next_below(count);
                let start = Instant::now();
                ensure!(
                    list.fetch_and_count_rows(node, item).await? > 0,
                    "{key}: nothing is listed for item number {item}"
                );
                took.push(start.elapsed());
            }
            note(key, percentile_ms(&took, 99));
        }
        for (key, search) in searches::ALL {
            let mut took = Vec::new();
            for node in nodes.iter().cycle().take(scale.pick(200, 6)) {
                let item = random.next_below(count);
                let start = Instant::now();
                search.search_for_item(node, item).await.with_context(|| format!("{key}, item number {item}"))?;
                took.push(start.elapsed());
            }
            note(key, percentile_ms(&took, 99));
            // A few of these words are in thousands of texts, and decide the p99.
            if matches!(search, searches::Search::TwoWords) {
                note("catalogue_search_two_words_median_ms", percentile_ms(&took, 50));
            }
        }
        let start = Instant::now();
        ops.show_status().await?;
        note("catalogue_status_ms", start.elapsed().as_secs_f64() * 1000.0);
        note("catalogue_voter_resident_mib", resident_mib.max(cluster::resident_max_mib(&cluster)?));
        Box::pin(pages::measure(&cluster, &nodes[0], scale, count, &mut note)).await
    })?;
    Ok(figures)
}

fn start_filled_cluster(binary: &Path, scale: Scale, count: u64, folder: &Path) -> Result<Cluster> {
    fs::create_dir_all(folder)?;
    let is_new = fs::read_dir(folder)?.next().is_none();
    let is_made = fs::read_to_string(folder.join(MADE_FILE)).is_ok_and(|made| made == count.to_string());
    ensure!(
        is_new || is_made,
        "{} holds no complete catalogue of {count} items: name an empty folder",
        folder.display()
    );
    print_progress("catalogue: three voters come up");
    let cluster =
        Cluster::start_in_persistent_folder(folder, binary, Shape { nodes: 3, scheme: "1+2", ..Shape::default() });
    if is_new {
        make::load_items_into_cluster(&cluster, count, Ok)?;
        if scale == Scale::Quick {
            for node in cluster.node_names().iter() {
                let file = cluster.file_path(&format!("nodes/{node}/node.toml"));
                fs::write(&file, fs::read_to_string(&file)? + "\n[raft]\nsnapshot-after-entries = 200\n")?;
            }
        }
        fs::write(folder.join(MADE_FILE), count.to_string())?;
        cluster.start_nodes_until_healthy();
    }
    Ok(cluster)
}

/// From the start of its process until it answers with the newest state, and every node sees it healthy.
fn time_leader_restart(cluster: &Cluster, verb: &str) -> Duration {
    let (leader, _) = cluster.leader_and_others();
    cluster.run_dev_verb_on_nodes(verb, &[&leader]);
    let start = Instant::now();
    cluster.run_dev_verb_on_nodes("start", &[&leader]);
    start.elapsed()
}

fn percentile_ms(took: &[Duration], percent: usize) -> f64 {
    let mut took = took.to_vec();
    took.sort_unstable();
    took[(took.len() * percent).div_ceil(100) - 1].as_secs_f64() * 1000.0
}

#[derive(Clone, Copy)]
enum List {
    Unit,
    Device,
    RareDevice,
    Case,
    Day,
    UnitAndDay,
    DeviceAndDay,
    Name,
    Due,
    DueOfUnit,
}

const LISTS: [(&str, List); 10] = [
    ("catalogue_by_unit_p99_ms", List::Unit),
    ("catalogue_by_device_p99_ms", List::Device),
    ("catalogue_by_rare_device_p99_ms", List::RareDevice),
    ("catalogue_by_case_p99_ms", List::Case),
    ("catalogue_by_day_p99_ms", List::Day),
    ("catalogue_by_unit_and_day_p99_ms", List::UnitAndDay),
    ("catalogue_by_device_and_day_p99_ms", List::DeviceAndDay),
    ("catalogue_by_file_name_p99_ms", List::Name),
    ("catalogue_due_p99_ms", List::Due),
    ("catalogue_due_of_unit_p99_ms", List::DueOfUnit),
];

impl List {
    /// Asks for the list that has this item, page after page until it is full or ends; answers how many rows came.
    async fn fetch_and_count_rows(self, legal: &Client, item: u64) -> Result<usize> {
        let camera = agency::device_number_of_item(item);
        let unit_id = agency::unit_id_of_device(camera);
        let device_id = agency::device_id(camera);
        let from = agency::item_start_time(item).0 / DAY_MS * DAY_MS;
        let ever = ListItemsRequest::default();
        let day = ListItemsRequest {
            recorded_from_unix_ms: Some(from),
            recorded_to_unix_ms: Some(from + DAY_MS),
            ..ever.clone()
        };
        let request = match self {
            Self::Unit => ListItemsRequest { unit_id, ..ever },
            Self::Device => ListItemsRequest { device_id, ..ever },
            Self::RareDevice => ListItemsRequest { device_id: agency::device_id(item % agency::RARE_DEVICES), ..ever },
            Self::Day => day,
            Self::UnitAndDay => ListItemsRequest { unit_id, ..day },
            Self::DeviceAndDay => ListItemsRequest { device_id, ..day },
            Self::Name => ListItemsRequest { name: agency::file_name(item), ..ever },
            // The old items end by then, and no others.
            Self::Due | Self::DueOfUnit => {
                let unit_id = if matches!(self, Self::Due) { String::new() } else { unit_id };
                let until = custody::now()?.plus_ms(disposal::DUE_AFTER_DAYS * DAY_MS);
                ListItemsRequest { kept_until_max_unix_ms: Some(until.0), unit_id, ..ever }
            }
            Self::Case => {
                let request = ListCaseItemsRequest { case_id: agency::case_id_of_item(item), ..Default::default() };
                return Ok(legal.list(request, LIST_ROWS).await?.rows.len());
            }
        };
        Ok(legal.list(request, LIST_ROWS).await?.rows.len())
    }
}

/// Seals further items through Raft, as another node would propose them.
struct Sealer<'a> {
    cluster: &'a Cluster,
    leader: Leader,
    station: KeyHash,
    next: u64,
    random: Random,
}

impl<'a> Sealer<'a> {
    fn new(cluster: &'a Cluster, next: u64) -> Result<Self> {
        let leader = Leader::find(cluster)?;
        let station = custody::identity_key_hash(cluster, agency::STATION)?;
        Ok(Self { cluster, leader, station, next, random: Random::new(custody::now()?.0.cast_unsigned()) })
    }

    /// Full entries, one after the other; answers the seals in a second.
    async fn measure_batch_seal_rate(&mut self, count: usize) -> Result<f64> {
        let start = Instant::now();
        for _ in 0..count {
            self.seal_batch(limits::BATCH_COMMANDS_MAX).await?;
        }
        // Every voter has applied them when it answers.
        self.cluster.start_nodes_until_healthy();
        Ok((count * limits::BATCH_COMMANDS_MAX) as f64 / start.elapsed().as_secs_f64())
    }

    /// What single seals take, one right after the other, until every voter has made two more snapshots.
    async fn time_seals_over_two_snapshots(&mut self) -> Result<Vec<Duration>> {
        let start = Instant::now();
        let before = self.count_snapshots_per_voter()?;
        let mut waits = Vec::new();
        while self.count_snapshots_per_voter()?.iter().zip(&before).any(|(now, before)| *now < before + 2) {
            ensure!(start.elapsed() < TIMEOUT, "not every voter has made two snapshots");
            for _ in 0..100 {
                let asked = Instant::now();
                self.seal_batch(1).await?;
                waits.push(asked.elapsed());
            }
        }
        Ok(waits)
    }

    fn count_snapshots_per_voter(&self) -> Result<Vec<usize>> {
        let of_node = |node: &String| {
            let log = fs::read_to_string(self.cluster.file_path(&format!("nodes/{node}/node.log")))?;
            Ok(log.matches("snapshot signed by most voters").count())
        };
        self.cluster.node_names().iter().map(of_node).collect()
    }

    /// One entry; another one where somebody else leads by now.
    async fn seal_batch(&mut self, count: usize) -> Result<usize> {
        if let Ok(sealed) =
            custody::propose_seal_batch(self.leader.meta_service_client(), self.encode_next_batch(count)?).await
        {
            return Ok(sealed);
        }
        self.cluster.start_nodes_until_healthy();
        self.leader = Leader::find(self.cluster)?;
        custody::propose_seal_batch(self.leader.meta_service_client(), self.encode_next_batch(count)?)
            .await
            .context("could not seal through the leader")
    }

    fn encode_next_batch(&mut self, count: usize) -> Result<Vec<u8>> {
        let mut items = Vec::new();
        for _ in 0..count {
            let command =
                strongroom_custody::Command::from(agency::seal_empty_original_command(self.next, &mut self.random)?)
                    .into();
            let actor = Actor::Client(self.station);
            let seed = agency::random_bytes(&mut self.random);
            items.push(
                minicbor::to_vec(CommandEnvelope { command, actor, wall: custody::now()?, seed, idempotency: None })?
                    .into(),
            );
            self.next += 1;
        }
        Ok(minicbor::to_vec(Batch { items })?)
    }
}
