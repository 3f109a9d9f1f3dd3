//! The oldest tenth of a large catalogue is disposed of by six commands that people type, while seals go on.

use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use strongroom_client::{Client, Context};
use strongroom_proto::disposal::ShowDisposalRequest;
use strongroom_testkit::Cluster;

use super::{Figures, MADE_FILE, Sealer, agency, percentile_ms, start_filled_cluster};
use crate::{Scale, cluster::resident_max_mib, print_progress, single_worker_runtime};

/// Seals in one entry, as when a few stations send at once.
const SEALS_AT_ONCE: usize = 8;
/// Seals come as fast as they can at the start of each round. Without a break, the series would take seven hours on two slow cores.
const SEALING_SECONDS: u64 = 120;
const ROUND_SECONDS: u64 = 600;
/// A series that comes no further for this long is stuck.
const TIMEOUT: Duration = Duration::from_secs(3600);
/// Past the six months for which the trial profile keeps an item.
pub(super) const DUE_AFTER_DAYS: i64 = 190;

/// Uses up the catalogue in `kept`. An execution that was broken off there goes on, and the figures are of its rest.
pub(crate) fn measure(binary: &Path, scale: Scale, count: u64, kept: Option<&Path>) -> Result<Figures> {
    let passing = tempfile::tempdir()?;
    let count = count.max(1).next_multiple_of(agency::ITEMS_PER_CASE);
    let folder = kept.unwrap_or_else(|| passing.path());
    let cluster = start_filled_cluster(binary, scale, count, folder)?;
    let mut figures = Figures::new();
    let mut note = |key, value: f64| {
        print_progress(&format!("{key} {value:.1}"));
        figures.push((key, value));
    };
    let run = |line: &str| cluster.run_for_json(&line.split(' ').collect::<Vec<_>>());
    let idle = || {
        sleep(Duration::from_secs(scale.pick(60, 2)));
        Ok(())
    };
    let items = single_worker_runtime()?
        .block_on(async { anyhow::Ok(connect_as(&cluster, "ops")?.show_status().await?.items) })?;
    // Past every item that was ever sealed, also those that are gone.
    let mut next = items + agency::old_item_count(count);
    let mut before = 0.0;
    if !is_disposal_proposed(&cluster) {
        run(&format!("cluster advance-clock --days {} --reason bench", DUE_AFTER_DAYS - agency::OLDER_BY_DAYS));
        let start = Instant::now();
        let (_, waits) = measure_seals_during(&cluster, &mut next, || {
            run("--as archivist disposal propose --due --basis due");
            Ok(())
        })?;
        note("disposal_proposing_s", start.elapsed().as_secs_f64());
        note("disposal_proposing_seal_longest_ms", percentile_ms(&waits, 100));
        run("cluster advance-clock --days 8 --reason bench");
        run("--as legal disposal approve DSP-1");
        run("--as head disposal approve DSP-1");
        before = measure_seals_during(&cluster, &mut next, idle)?.0;
        note("disposal_seals_before_per_s", before);
        run("--as custodian disposal execute DSP-1 --supervisor inspector --supervisor approver");
    }
    let start = Instant::now();
    let (beside, waits) = measure_seals_during(&cluster, &mut next, || {
        single_worker_runtime()?.block_on(await_erasure(&cluster, Duration::from_secs(scale.pick(10, 1))))
    })?;
    note("disposal_executing_s", start.elapsed().as_secs_f64());
    note("disposal_seals_beside_per_s", beside);
    note("disposal_seal_longest_ms", percentile_ms(&waits, 100));
    std::fs::remove_file(folder.join(MADE_FILE))?;
    run("--as inspector disposal sign DSP-1");
    let closed = run("--as approver disposal sign DSP-1");
    ensure!(closed["state"] == "closed", "{closed}");
    note("disposal_items", closed["execution"]["disposed"].as_f64().unwrap_or_default());
    let (after, _) = measure_seals_during(&cluster, &mut next, idle)?;
    note("disposal_seals_after_per_s", after);
    note("disposal_seals_kept_percent", 100.0 * beside / after.max(before));
    note("disposal_voter_resident_mib", resident_max_mib(&cluster)?);
    Ok(figures)
}

pub(super) fn is_disposal_proposed(cluster: &Cluster) -> bool {
    cluster.run(&["--as", "legal", "disposal", "show", "DSP-1"]).status.success()
}

fn connect_as(cluster: &Cluster, name: &str) -> Result<Client> {
    Ok(Client::connect(&Context::load(&cluster.file_path("context.toml"))?, Some(name))?)
}

/// Waits until every batch is executed, and every disk and replica has given its word.
async fn await_erasure(cluster: &Cluster, interval: Duration) -> Result<()> {
    let legal = connect_as(cluster, "legal")?;
    let mut before = None;
    let mut moved = Instant::now();
    loop {
        let shown = legal.ask(ShowDisposalRequest { disposal_id: "DSP-1".to_owned() }).await?;
        let series = shown.disposal.context("no series")?;
        let execution = series.execution.context("no execution")?;
        let left = (series.batches_waiting, execution.disks_pending, execution.replicas_pending);
        if left == (0, 0, 0) {
            return Ok(());
        }
        if before.replace(left) != Some(left) {
            moved = Instant::now();
            print_progress(&format!("disposal: {} batches, {} disks and {} replicas are left", left.0, left.1, left.2));
        }
        ensure!(moved.elapsed() < TIMEOUT, "the series comes no further");
        tokio::time::sleep(interval).await;
    }
}

/// The seals in a second of sealing while the work is done, and how long each entry took.
fn measure_seals_during(
    cluster: &Cluster,
    next: &mut u64,
    work: impl FnOnce() -> Result<()> + Send,
) -> Result<(f64, Vec<Duration>)> {
    let rate = |waits: &[Duration]| (waits.len() * SEALS_AT_ONCE) as f64 / waits.iter().sum::<Duration>().as_secs_f64();
    std::thread::scope(|scope| {
        let start = Instant::now();
        let working = scope.spawn(work);
        let mut waits = Vec::new();
        let mut told = 0;
        single_worker_runtime()?.block_on(async {
            let mut sealer = Sealer::new(cluster, *next)?;
            while waits.is_empty() || !working.is_finished() {
                let asked = Instant::now();
                if start.elapsed().as_secs() % ROUND_SECONDS < SEALING_SECONDS {
                    sealer.seal_batch(SEALS_AT_ONCE).await?;
                    waits.push(asked.elapsed());
                } else if told < waits.len() {
                    print_progress(&format!("disposal: {:.0} seals a second in this round", rate(&waits[told..])));
                    told = waits.len();
                } else {
                    tokio::time::sleep(Duration::from_secs(1)).await;
                }
            }
            *next = sealer.next;
            anyhow::Ok(())
        })?;
        working.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
        Ok((rate(&waits), waits))
    })
}
