//! Cycles through the packs: extends their locks as retention requires, and deletes the packs that no item needs.
//!
//! A pack stays locked while any of its items is in the catalogue, because only a disposal ends the duty to keep it.
//! A bucket with a fixed retention is the exception: its locks are never extended.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use strongroom_custody::{
    archive::{copies::PACKS, notes::ArchiveEvent},
    base::clock,
    item::ITEMS,
    registers::freeze,
    retention::ReasonsToKeep,
};
use strongroom_types::{
    ItemId, UnixMillis, limits,
    rows::{RowError, Rows},
};

use crate::{
    site::{DAY_MS, FAILURES_MAX, Job, Share, Site},
    stock::report_missing_pack,
    stop::Stop,
    targets::AHEAD_MS_MAX,
};

/// How far ahead a pack is locked for an item whose retention has ended, and for one whose retention has no end.
const AHEAD_MS: i64 = 30 * DAY_MS;
const AHEAD_OPEN_MS: i64 = 2 * 365 * DAY_MS;
/// The longest pause between two pages.
const PAUSE_MS_MAX: i64 = 10_000;

#[derive(Default)]
pub(crate) struct Locker {
    after: Option<Vec<u8>>,
    sweep: crate::stock::Sweep,
}

/// The lock that a pack should have.
pub(crate) struct Wanted {
    pub(crate) until: UnixMillis,
    /// A lock that ends before this is extended.
    least: UnixMillis,
}

pub(crate) fn wanted_lock_times(
    rows: &dyn Rows,
    keepers: &ReasonsToKeep<'_, dyn Rows + '_>,
    items: &[ItemId],
    now: UnixMillis,
) -> Result<Wanted, RowError> {
    let trial_ms = clock::read(rows)?.trial_ms;
    let mut end = now;
    let mut ahead_ms = AHEAD_MS;
    for id in items {
        let Some(item) = ITEMS.read(rows, id)? else { continue };
        // An open question may end tomorrow, and nobody can shorten a lock.
        for kept in keepers.for_item(*id, &item)?.into_iter().filter(|kept| !kept.is_open_question()) {
            match kept.until {
                Some(until) => end = end.max(until.plus_ms(-trial_ms)),
                None => ahead_ms = AHEAD_OPEN_MS,
            }
        }
    }
    let at = |part: i64| end.min(now.plus_ms(AHEAD_MS_MAX / part)).max(now.plus_ms(ahead_ms / part));
    Ok(Wanted { until: at(1), least: at(2) })
}

#[async_trait]
impl Job for Locker {
    async fn step(&mut self, site: &Arc<Site>, _: Share) -> Result<Duration, Stop> {
        let mut short = Vec::new();
        let mut unneeded = Vec::new();
        let now = site.now_for_locks();
        let next = {
            let snapshot = site.host.catalog.read().await?;
            let rows: &dyn Rows = &*snapshot;
            let keepers = ReasonsToKeep::load(rows)?;
            let is_frozen = freeze::current_freeze(rows)?.is_some();
            let page = PACKS.scan(rows, &site.id, self.after.as_deref(), limits::PAGE_ROWS_MAX)?;
            let next = page.get(limits::PAGE_ROWS_MAX - 1).map(|(key, _)| key.clone());
            for (_, pack) in page {
                let Wanted { until, least } = wanted_lock_times(rows, &keepers, &pack.items, now)?;
                match pack.items.is_empty() {
                    false if pack.locked_until < least && site.settings.bucket_retention_ms.is_none() => {
                        short.push((pack, until))
                    }
                    true if pack.locked_until < now && !is_frozen => unneeded.push(pack),
                    true | false => {}
                }
            }
            next
        };
        self.after = next;
        let mut locked = Vec::new();
        let mut deleted = Vec::new();
        let mut failures = Vec::new();
        for (pack, until) in short {
            match site.target.lock(&site.names.pack_object(pack.id, &pack.version), until).await {
                Ok(true) => locked.push((pack.id, until)),
                Ok(false) => report_missing_pack(site, &pack).await?,
                Err(refusal) => failures.push(refusal),
            }
            if failures.len() >= FAILURES_MAX {
                break;
            }
        }
        if !locked.is_empty() {
            site.commit_event(ArchiveEvent::Locked(locked)).await?;
        }
        // The newest head, or another history, may still need these packs.
        if !unneeded.is_empty()
            && (!site.snapshot_and_row()?.1.unsent.is_empty()
                || !crate::prune::survey_and_record_forks(site).await?.is_alone)
        {
            unneeded.clear();
        }
        for pack in unneeded {
            match site.target.delete(&site.names.pack_object(pack.id, &pack.version)).await {
                Ok(is_gone) => deleted.extend(is_gone.then_some(pack.id)),
                Err(refusal) => failures.push(refusal),
            }
            if failures.len() >= FAILURES_MAX {
                break;
            }
        }
        if !deleted.is_empty() {
            site.require_archive_present().await?;
            site.commit_event(ArchiveEvent::Deleted(deleted)).await?;
        }
        self.sweep.check_packs_if_due(site).await?;
        failures.into_iter().next().map_or(Ok(()), Err)?;
        Ok(Duration::from_millis(site.settings.every_ms.min(PAUSE_MS_MAX).unsigned_abs()))
    }
}
