//! Recovers the chunks of lost items from an archive, items under a hold first. This needs no key and no operator.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use futures::{StreamExt, stream};
use strongroom_custody::{
    archive::{
        ArchiveJob, ArchiveRegister,
        copies::{COPIES, CopyRow},
    },
    item::{
        ITEMS,
        loss::{LOSSES, LossRow},
    },
    retention::ReasonsToKeep,
};
use strongroom_types::{ItemId, limits, rows::Rows};
use tokio::time::Instant;

use crate::{
    site::{IDLE, Job, Share, Site, is_item_under_hold},
    stop::Stop,
};

const ITEMS_AT_ONCE: usize = 3;
/// Scanning the losses takes at most 1/`LOOK_PARTS` of the time.
const LOOK_PARTS: u32 = 10;
/// Other items are recovered for at least this long before held ones are looked for again.
const ROUND_MIN: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(crate) struct Recoverer {
    /// The cursor for the items without a hold.
    after: Option<Vec<u8>>,
    /// The first failure of this step.
    failed: Option<Stop>,
}

#[async_trait]
impl Job for Recoverer {
    async fn step(&mut self, site: &Arc<Site>, share: Share) -> Result<Duration, Stop> {
        let mut after = None;
        let mut looked = Duration::ZERO;
        loop {
            let began = Instant::now();
            let items = read_loss_page(site, share, &mut after, Order::Held)?;
            looked += began.elapsed();
            self.recover_items(site, items).await;
            if after.is_none() {
                break;
            }
        }
        let began = Instant::now();
        let round = ROUND_MIN.max(looked * LOOK_PARTS);
        loop {
            let items = read_loss_page(site, share, &mut self.after, Order::Rest)?;
            self.recover_items(site, items).await;
            if self.after.is_none() || began.elapsed() >= round {
                break;
            }
        }
        match self.failed.take() {
            Some(stop) => Err(stop),
            None if self.after.is_some() => Ok(Duration::ZERO),
            None => Ok(IDLE.max(looked * LOOK_PARTS)),
        }
    }
}

impl Recoverer {
    async fn recover_items(&mut self, site: &Site, items: Vec<ItemId>) {
        let one = |item| site.host.engine.recover_from_archive(item, site.id, site);
        let outcomes: Vec<_> = stream::iter(items).map(one).buffer_unordered(ITEMS_AT_ONCE).boxed().collect().await;
        self.failed = self.failed.take().or_else(|| outcomes.into_iter().find_map(Result::err).map(Stop));
        tokio::task::yield_now().await;
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Order {
    Held,
    Rest,
}

/// This node's items in the next page of losses. Resets `after` to none after the last page.
fn read_loss_page(site: &Site, share: Share, after: &mut Option<Vec<u8>>, order: Order) -> Result<Vec<ItemId>, Stop> {
    const PAGE: usize = limits::PAGE_ROWS_MAX / 10;
    let (snapshot, _) = site.snapshot_and_row()?;
    let rows: &dyn Rows = &*snapshot;
    let page = LOSSES.scan(rows, &(), after.as_deref(), PAGE)?;
    let keepers = ReasonsToKeep::load(rows)?;
    let register = ArchiveRegister::read(rows)?;
    *after = page.get(PAGE - 1).map(|(key, _)| key.clone());
    let mut items = Vec::new();
    for (_, loss) in page.iter().filter(|(_, loss)| share.includes_work_number(loss.item.as_bytes()[15].into())) {
        if ITEMS.read(rows, &loss.item)?.is_some_and(|item| item.was_erased_before_restore()) {
            continue;
        }
        // The item is recovered from the first archive that has it and reports no recovery failure.
        for archive in &register.archives {
            let has_it = COPIES.read(rows, &(archive.id, loss.item))?.is_some_and(|copy| copy_covers_loss(&copy, loss));
            if has_it
                && archive.id == site.id
                && is_item_under_hold(rows, &keepers, loss.item)? == (order == Order::Held)
            {
                items.push(loss.item);
            }
            if archive.id == site.id
                || (has_it && archive.troubles.keys().all(|(_, work)| *work != ArchiveJob::Recover))
            {
                break;
            }
        }
    }
    Ok(items)
}

fn copy_covers_loss(copy: &CopyRow, loss: &LossRow) -> bool {
    let is_there =
        |end: u64| copy.extents_of_chunk(end.saturating_sub(1) / limits::CHUNK_BYTES as u64).next().is_some();
    // A damaged copy is tried until the item is written off: it may only be incomplete so far.
    (copy.suspect.is_empty() || !loss.is_written_off())
        && loss.chunks.byte_ranges(copy.size_bytes).all(|(_, end)| is_there(end))
}
