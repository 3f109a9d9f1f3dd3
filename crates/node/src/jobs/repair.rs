//! Repairs the queued shards on the disks of a site. A failed disk is skipped.

use std::{sync::Arc, time::Duration};

use strongroom_engine::repair::Repairer;
use strongroom_types::DiskId;

use super::disks;
use crate::{metrics, site::Site};

/// The poll interval while there is nothing to repair.
const INTERVAL: Duration = Duration::from_secs(1);
/// The backoff after a read or a command of the cluster failed.
const AGAIN: Duration = Duration::from_secs(5);

pub(super) async fn run(site: Arc<Site>) {
    disks::run_work_on_each_disk_forever(&site, |disk| keep_repairing_disk(Arc::clone(&site), disk)).await;
}

async fn keep_repairing_disk(site: Arc<Site>, disk: DiskId) {
    let mut repairer = Repairer::new(site.keeper_of_all_disks(), disk);
    let asked = Arc::clone(&site);
    let busy = move || asked.is_busy_with_uploads_or_reads();
    loop {
        if !site.settled.is_rollback_ruled_out() || disks::stat_if_in_service(&site, disk).is_none() {
            tokio::time::sleep(INTERVAL).await;
            continue;
        }
        match repairer.repair_round(&site.engine, &busy).await {
            Ok(mended) if mended.tried > 0 => metrics::count_repairs(mended.shards, mended.bytes),
            Ok(_) => tokio::time::sleep(INTERVAL).await,
            Err(refusal) => {
                tracing::info!(%disk, error = %refusal, "repair waits for the cluster");
                tokio::time::sleep(AGAIN).await;
            }
        }
    }
}
