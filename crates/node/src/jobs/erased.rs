//! After a restore, has each disk of a site say once which of the restored items it has erased.

use std::{sync::Arc, time::Duration};

use strongroom_custody::{Actor, Command, item::ITEMS, organisation::erased::ReportErased, registers::unanswered};
use strongroom_machine::error::broken;
use strongroom_shardstore::Chore;
use strongroom_types::{Cite, DiskId, Message, Refusal, msg};

use super::disks;
use crate::site::Site;

/// Short, because all older footage waits for the answers.
const INTERVAL: Duration = Duration::from_millis(500);
const BACKOFF: Duration = Duration::from_secs(3);

pub(super) async fn run(site: Arc<Site>) {
    let site = &*site;
    disks::each(site, |disk| async move {
        loop {
            tokio::time::sleep(INTERVAL).await;
            if let Err(refusal) = answer(site, disk).await {
                tracing::info!(%disk, error = %refusal, "the report of erased items waits");
                tokio::time::sleep(BACKOFF).await;
            }
        }
    })
    .await;
}

/// Does nothing unless the answer is due. After an error the next call starts over.
async fn answer(site: &Site, disk: DiskId) -> Result<(), Refusal> {
    if !site.settled.is_known()
        || !unanswered::is_due(&*site.catalog.read_here()?, disk).map_err(broken)?
        || disks::in_service(site, disk).is_none()
    {
        return Ok(());
    }
    let mut after = None;
    loop {
        let listed = site.disks.tend(disk, Chore::ListErased(after)).await.map_err(|error| {
            Refusal::new(error.reason(), Cite::NONE, Message::prose(error), msg!("hint-inspect-disk"))
        })?;
        after = listed.erased.last().copied();
        let (mut items, is_last) = (Vec::new(), after.is_none());
        {
            let rows = site.catalog.read_here()?;
            for item in listed.erased {
                items.extend(ITEMS.read(&*rows, &item).map_err(broken)?.map(|_| item));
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
