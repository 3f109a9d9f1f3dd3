//! After a restore, has each disk of a site say once which of the restored items it has erased.

use std::{sync::Arc, time::Duration};

use strongroom_custody::{Actor, Command, item::ITEMS, organisation::erased::ReportErased, registers::unanswered};
use strongroom_machine::error::internal_refusal;
use strongroom_shardstore::Chore;
use strongroom_types::{Cite, DiskId, Message, Refusal, msg};

use super::disks;
use crate::site::Site;

/// Short, because all older footage waits for the answers.
const INTERVAL: Duration = Duration::from_millis(500);
const BACKOFF: Duration = Duration::from_secs(3);

pub(super) async fn report_erased_items_after_restores(site: Arc<Site>) {
    let site = &*site;
    disks::run_work_on_each_disk_forever(site, |disk| async move {
        loop {
            tokio::time::sleep(INTERVAL).await;
            if let Err(refusal) = report_erased_items_if_due(site, disk).await {
                tracing::info!(%disk, error = %refusal, "the report of erased items waits");
                tokio::time::sleep(BACKOFF).await;
            }
        }
    })
    .await;
}

/// Does nothing unless the answer is due. After an error the next call starts over.
async fn report_erased_items_if_due(site: &Site, disk: DiskId) -> Result<(), Refusal> {
    if !site.settled.is_rollback_ruled_out()
        || !unanswered::is_disk_answer_due(&*site.catalog.read_here()?, disk).map_err(internal_refusal)?
        || disks::stat_if_in_service(site, disk).is_none()
    {
        return Ok(());
    }
    let mut after = None;
    loop {
        let listed = site.disks.tend(disk, Chore::ListErased(after)).await.map_err(|error| {
            Refusal::new(error.reason(), Cite::NONE, Message::english_prose(error), msg!("hint-inspect-disk"))
        })?;
        after = listed.erased.last().copied();
        let mut items = Vec::new();
        let is_last = after.is_none();
        {
            let rows = site.catalog.read_here()?;
            for item in listed.erased {
                items.extend(ITEMS.read(&*rows, &item).map_err(internal_refusal)?.map(|_| item));
            }
        }
        if is_last || !items.is_empty() {
            let report = Command::from(ReportErased { disk, items, is_last });
            site.catalog.submit(Actor::Node(site.id), report.into(), None).await?;
        }
        if is_last {
            return site.catalog.read().await.map(drop);
        }
    }
}
