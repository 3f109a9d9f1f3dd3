//! After a restore, searches each disk of a site once for shards that the metadata does not know.

use std::{sync::Arc, time::Duration};

use super::disks;
use crate::site::Site;

const INTERVAL: Duration = Duration::from_secs(3);

pub(super) async fn scan_and_report_periodically(site: Arc<Site>) {
    let site = &*site;
    disks::run_work_on_each_disk_forever(site, |disk| async move {
        loop {
            tokio::time::sleep(INTERVAL).await;
            if site.settled.is_rollback_ruled_out()
                && disks::stat_if_in_service(site, disk).is_some()
                && let Err(refusal) = site.engine.scan_and_report_orphans(&*site.disks, disk).await
            {
                tracing::info!(%disk, error = %refusal, "the search for strays waits");
            }
        }
    })
    .await;
}
