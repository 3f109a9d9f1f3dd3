//! A tenth of a large catalogue is disposed of in one series, with the commands that people type, while seals go on.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use strongroom_client::{Client, Context};
use strongroom_testkit::Cluster;

use super::{Figures, MADE_FILE, Sealer, agency, up};
use crate::{Scale, one_worker, say};

/// Seals in one entry, as when a few stations send at once.
const SEALS_AT_ONCE: usize = 8;
const TIMEOUT: Duration = Duration::from_secs(4 * 3600);

/// Uses up the catalogue in `kept`.
pub(crate) fn measure(binary: &Path, scale: Scale, count: u64, kept: Option<&Path>) -> Result<Figures> {
    let (passing, count) = (tempfile::tempdir()?, count.max(1).next_multiple_of(agency::ITEMS_PER_CASE));
    let folder = kept.unwrap_or_else(|| passing.path());
    let cluster = up(binary, scale, count, folder)?;
    std::fs::remove_file(folder.join(MADE_FILE))?;
    let run = |line: &str| cluster.json(&line.split(' ').collect::<Vec<_>>());
    run("cluster advance-clock --days 400 --reason bench");
    let start = Instant::now();
    for unit in 0..agency::UNITS / 10 {
        let series = if unit == 0 { "--basis due" } else { "--add-to DSP-1" };
        run(&format!("--as archivist disposal propose --due --unit {} {series}", agency::unit(unit)));
    }
    let proposing = start.elapsed();
    let first = one_worker()?.block_on(async {
        let ops = Client::connect(&Context::load(&cluster.file("context.toml"))?, Some("ops"))?;
        anyhow::Ok(ops.show_status().await?.items)
    })?;
    run("cluster advance-clock --days 8 --reason bench");
    run("--as legal disposal approve DSP-1");
    run("--as head disposal approve DSP-1");
    let (_, alone) = while_sealing(&cluster, first, || std::thread::sleep(Duration::from_secs(scale.pick(20, 2))))?;
    say("disposal: the series is executed");
    let (took, beside) = while_sealing(&cluster, first + count, || {
        let start = Instant::now();
        run("--as custodian disposal execute DSP-1 --supervisor inspector --supervisor approver");
        let sign = ["--as", "inspector", "disposal", "sign", "DSP-1"];
        while !cluster.run(&sign).status.success() && start.elapsed() < TIMEOUT {
            std::thread::sleep(Duration::from_secs(2));
        }
    })?;
    let closed = run("--as approver disposal sign DSP-1");
    ensure!(closed["state"] == "closed", "{closed}");
    let figures = vec![
        ("disposal_items", closed["execution"]["disposed"].as_f64().unwrap_or_default()),
        ("disposal_proposing_s", proposing.as_secs_f64()),
        ("disposal_executing_s", took.as_secs_f64()),
        ("disposal_seals_alone_per_s", alone),
        ("disposal_seals_beside_per_s", beside),
    ];
    figures.iter().for_each(|(key, value)| say(&format!("{key} {value:.1}")));
    Ok(figures)
}

/// How long the work took, and the seals in a second meanwhile.
fn while_sealing(cluster: &Cluster, first: u64, work: impl FnOnce() + Send) -> Result<(Duration, f64)> {
    std::thread::scope(|scope| {
        let (start, working) = (Instant::now(), scope.spawn(work));
        one_worker()?.block_on(async {
            let mut sealer = Sealer::new(cluster, first)?;
            while !working.is_finished() {
                sealer.seal(SEALS_AT_ONCE).await?;
            }
            Ok((start.elapsed(), (sealer.next - first) as f64 / start.elapsed().as_secs_f64()))
        })
    })
}
