//! The oldest tenth of a large catalogue is disposed of by six commands that people type, while seals go on.

use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use strongroom_client::{Client, Context};
use strongroom_proto::disposal::ShowDisposalRequest;
use strongroom_testkit::Cluster;

use super::{Figures, MADE_FILE, Sealer, agency, percentile_ms, up};
use crate::{Scale, cluster::resident_max_mib, one_worker, say};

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
    let (passing, count) = (tempfile::tempdir()?, count.max(1).next_multiple_of(agency::ITEMS_PER_CASE));
    let folder = kept.unwrap_or_else(|| passing.path());
    let cluster = up(binary, scale, count, folder)?;
    let mut figures = Figures::new();
    let mut note = |key, value: f64| {
        say(&format!("{key} {value:.1}"));
        figures.push((key, value));
    };
    let run = |line: &str| cluster.json(&line.split(' ').collect::<Vec<_>>());
    let idle = || {
        sleep(Duration::from_secs(scale.pick(60, 2)));
        Ok(())
    };
    let items = one_worker()?.block_on(async { anyhow::Ok(client(&cluster, "ops")?.show_status().await?.items) })?;
    // Past every item that was ever sealed, also those that are gone.
    let (mut next, mut before) = (items + agency::old_items(count), 0.0);
    if !has_begun(&cluster) {
        run(&format!("cluster advance-clock --days {} --reason bench", DUE_AFTER_DAYS - agency::OLDER_BY_DAYS));
        let start = Instant::now();
        let (_, waits) = while_sealing(&cluster, &mut next, || {
            run("--as archivist disposal propose --due --basis due");
            Ok(())
        })?;
        note("disposal_proposing_s", start.elapsed().as_secs_f64());
        note("disposal_proposing_seal_longest_ms", percentile_ms(&waits, 100));
        run("cluster advance-clock --days 8 --reason bench");
        run("--as legal disposal approve DSP-1");
        run("--as head disposal approve DSP-1");
        before = while_sealing(&cluster, &mut next, idle)?.0;
        note("disposal_seals_before_per_s", before);
        run("--as custodian disposal execute DSP-1 --supervisor inspector --supervisor approver");
    }
    let start = Instant::now();
    let (beside, waits) = while_sealing(&cluster, &mut next, || {
        one_worker()?.block_on(until_erased(&cluster, Duration::from_secs(scale.pick(10, 1))))
    })?;
    note("disposal_executing_s", start.elapsed().as_secs_f64());
    note("disposal_seals_beside_per_s", beside);
    note("disposal_seal_longest_ms", percentile_ms(&waits, 100));
    std::fs::remove_file(folder.join(MADE_FILE))?;
    run("--as inspector disposal sign DSP-1");
    let closed = run("--as approver disposal sign DSP-1");
    ensure!(closed["state"] == "closed", "{closed}");
    note("disposal_items", closed["execution"]["disposed"].as_f64().unwrap_or_default());
    let (after, _) = while_sealing(&cluster, &mut next, idle)?;
    note("disposal_seals_after_per_s", after);
    note("disposal_seals_kept_percent", 100.0 * beside / after.max(before));
    note("disposal_voter_resident_mib", resident_max_mib(&cluster)?);
    Ok(figures)
}

pub(super) fn has_begun(cluster: &Cluster) -> bool {
    cluster.run(&["--as", "legal", "disposal", "show", "DSP-1"]).status.success()
}

fn client(cluster: &Cluster, name: &str) -> Result<Client> {
    Ok(Client::connect(&Context::load(&cluster.file("context.toml"))?, Some(name))?)
}

/// Waits until every batch is executed, and every disk and replica has given its word.
async fn until_erased(cluster: &Cluster, interval: Duration) -> Result<()> {
    let legal = client(cluster, "legal")?;
    let (mut before, mut moved) = (None, Instant::now());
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
            say(&format!("disposal: {} batches, {} disks and {} replicas are left", left.0, left.1, left.2));
        }
        ensure!(moved.elapsed() < TIMEOUT, "the series comes no further");
        tokio::time::sleep(interval).await;
    }
}

/// The seals in a second of sealing while the work is done, and how long each entry took.
fn while_sealing(
    cluster: &Cluster,
    next: &mut u64,
    work: impl FnOnce() -> Result<()> + Send,
) -> Result<(f64, Vec<Duration>)> {
    let rate = |waits: &[Duration]| (waits.len() * SEALS_AT_ONCE) as f64 / waits.iter().sum::<Duration>().as_secs_f64();
    std::thread::scope(|scope| {
        let (start, working, mut waits, mut told) = (Instant::now(), scope.spawn(work), Vec::new(), 0);
        one_worker()?.block_on(async {
            let mut sealer = Sealer::new(cluster, *next)?;
            while waits.is_empty() || !working.is_finished() {
                let asked = Instant::now();
                if start.elapsed().as_secs() % ROUND_SECONDS < SEALING_SECONDS {
                    sealer.seal(SEALS_AT_ONCE).await?;
                    waits.push(asked.elapsed());
                } else if told < waits.len() {
                    say(&format!("disposal: {:.0} seals a second in this round", rate(&waits[told..])));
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
