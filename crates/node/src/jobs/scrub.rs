//! Rereads every shard of a site's disks within a month.

use std::{sync::Arc, time::Duration};

use strongroom_engine::scrub::Scrubber;
use strongroom_types::DiskId;

use super::disks;
use crate::site::Site;

/// The backoff while the disk, the cluster or this node's metadata is unavailable.
const AGAIN: Duration = Duration::from_secs(5);

pub(super) async fn run(site: Arc<Site>) {
    disks::run_work_on_each_disk_forever(&site, |disk| keep_scrubbing_disk(Arc::clone(&site), disk)).await;
}

async fn keep_scrubbing_disk(site: Arc<Site>, disk: DiskId) {
    let anew = || Scrubber::new(site.keeper_of_all_disks(), disk);
    let mut scrubber = anew();
    let asked = Arc::clone(&site);
    let busy = move || asked.is_busy_with_uploads_or_reads();
    loop {
        let stat = match disks::stat_if_in_service(&site, disk) {
            Some(stat) if site.settled.is_rollback_ruled_out() => stat,
            _ => {
                // Reset the scrubber: the disk may come back with fewer shards.
                scrubber = anew();
                tokio::time::sleep(AGAIN).await;
                continue;
            }
        };
        match scrubber.advance_if_due(&site.engine, &stat, &busy).await {
            Ok(wait) => tokio::time::sleep(wait).await,
            Err(refusal) => {
                tracing::info!(%disk, error = %refusal, "scrub waits for the cluster");
                tokio::time::sleep(AGAIN).await;
            }
        }
    }
}
