//! The leader works through the batches of executed and withdrawn series, one at a time.

use std::{sync::Arc, time::Duration};

use strongroom_custody::{
    Actor, Command,
    base::{clock, cluster::COUNTERS, step::Stop},
    disposal::{
        self,
        series::{BUSY_SERIES, CarryOutSeries},
    },
    ingest::upload::UPLOADS_BY_PROGRESS,
};
use strongroom_engine::Catalog;
use strongroom_types::{
    BatchId, ErrorKind,
    rows::{Key as _, Rows},
};
use tokio::time::{Instant, sleep};

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(1);
/// A long backoff: each refusal is a record, and an untrusted clock takes a while to fix.
const AFTER_REFUSAL: Duration = Duration::from_secs(600);
/// A batch blocks every other command, and its erasure follows. So the pause after it is its duration multiplied by
/// this while footage arrives, and divided by this otherwise.
const PAUSE_TIMES: u32 = 4;
/// Footage counts as arriving until nothing was sealed or uploaded for this long.
const QUIET_SECONDS: u32 = 60;

pub(super) async fn keep_carrying_out_disposal_batches(node: Arc<Node>) {
    let mut arrivals = Arrivals { sealed: None, at: Instant::now() };
    loop {
        let busy = BUSY_SERIES.scan(&*node.metastore.local_view().rows(), &(), None, 1).unwrap_or_default();
        let series = match busy.first() {
            Some((_, series)) if node.is_leader() => *series,
            Some(_) | None => {
                sleep(INTERVAL).await;
                continue;
            }
        };
        let command = Box::new(CarryOutSeries { series, disks: Vec::new(), replicas: Vec::new() });
        let began = Instant::now();
        let pause = match node.catalog.submit(Actor::Node(node.id), Command::from(command).into(), None).await {
            Ok(_) => {
                let seen = read_ingest_activity(&*node.metastore.local_view().rows(), series).ok();
                arrivals.choose_pause_after_batch(seen, began.elapsed(), Instant::now())
            }
            Err(refusal) if refusal.reason.kind() == ErrorKind::TryAgain => INTERVAL,
            Err(refusal) => {
                tracing::warn!(%series, error = %refusal, "the next batch of a disposal waits");
                node.timing.scale_duration(AFTER_REFUSAL)
            }
        };
        sleep(pause).await;
    }
}

/// A number that only seals and removals change while the series is executed, and whether an upload is making progress.
fn read_ingest_activity(rows: &dyn Rows, series: BatchId) -> Result<(u64, bool), Stop> {
    let disposed = disposal::read_batch(rows, series)?.execution.map_or(0, |execution| execution.disposed);
    let since = clock::read(rows)?.t.plus_ms(-1000 * i64::from(QUIET_SECONDS)).to_bytes();
    let is_uploading = !UPLOADS_BY_PROGRESS.scan(rows, &(), Some(&since), 1)?.is_empty();
    Ok((COUNTERS.read(rows, &())?.unwrap_or_default().items + u64::from(disposed), is_uploading))
}

/// When footage was last seen to arrive.
struct Arrivals {
    sealed: Option<u64>,
    at: Instant,
}

impl Arrivals {
    /// The pause after a batch that `took` so long. If `seen` is `None`, footage is assumed to be arriving.
    fn choose_pause_after_batch(&mut self, seen: Option<(u64, bool)>, took: Duration, now: Instant) -> Duration {
        if seen.is_none_or(|(sealed, is_uploading)| self.sealed.replace(sealed) != Some(sealed) || is_uploading) {
            self.at = now;
        }
        if (now - self.at).as_secs() < u64::from(QUIET_SECONDS) { took * PAUSE_TIMES } else { took / PAUSE_TIMES }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_series_hurries_only_after_a_minute_without_a_seal_or_an_upload() {
        let start = Instant::now();
        let mut arrivals = Arrivals { sealed: None, at: start };
        for (second, seen, pause) in [
            (100, Some((7, false)), 16),
            (159, Some((7, false)), 16),
            (160, Some((7, false)), 1),
            (161, Some((8, false)), 16),
            (300, Some((8, true)), 16),
            (400, Some((8, false)), 1),
            (401, None, 16),
        ] {
            let told =
                arrivals.choose_pause_after_batch(seen, Duration::from_secs(4), start + Duration::from_secs(second));
            assert_eq!(told, Duration::from_secs(pause), "at {second} s");
        }
    }
}
