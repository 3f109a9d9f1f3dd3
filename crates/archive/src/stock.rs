//! Detects that an archive was replaced by an older copy: a snapshot that was rolled back, or another disk at the same
//! path.
//!
//! A head is written only after this check. So only packs from about the time of the target's newest head onward can be
//! missing, and the listings start one day before that head.
//!
//! Older packs can vanish too, so a [`Sweep`] compares the packs of all days: regularly, after any damage, and after a
//! restore.

use std::{collections::BTreeSet, time::Duration};

use strongroom_custody::{
    archive::{
        ArchiveRow,
        copies::{PACKS, PackRow},
        notes::ArchiveEvent,
    },
    registers::freeze,
};
use strongroom_types::{ItemId, UnixMillis, limits, rows::Key};
use tokio::time::Instant;

use crate::{
    layout,
    site::{DAY_MS, Site},
    stop::Stop,
    targets,
};

/// A sweep gives way to the extension of locks after this long.
const SWEEP_STEP: Duration = Duration::from_secs(10);
/// A regular sweep begins this many intervals of the metadata after the last: an hour by default.
const INTERVALS_BETWEEN_SWEEPS: u32 = 12;
/// It also waits this many times as long as the last sweep took, because a large archive has many objects to list.
const REST_PER_WORK: u32 = 50;

/// Compares all packs with listings, so that no item counts as archived until a read-back reaches its missing pack.
#[derive(Default)]
pub(crate) struct Sweep {
    /// When damage had been found last, as the last sweep began. None before this node's first.
    answered: Option<Option<UnixMillis>>,
    running: Option<Cursor>,
    /// How long the running or last sweep has worked.
    worked: Duration,
    /// When the last sweep ended, or when this node began.
    rests_since: Option<Instant>,
}

#[derive(Default)]
struct Cursor {
    after: Option<Vec<u8>>,
    /// The day that `names` lists.
    day: Option<u64>,
    names: BTreeSet<String>,
}

/// Reports the packs that the target lacks, so that their items are copied again. False if it lacks the newest state.
pub(crate) async fn check_head_and_report_missing_packs(site: &Site, row: &ArchiveRow) -> Result<bool, Stop> {
    let Some(claimed) = row.head else { return Ok(true) };
    let heads = layout::list_heads(&*site.target, &site.names.heads_prefix()).await?;
    let Some((newest, _)) = heads.first() else { return Err(site.archive_absent_refusal().into()) };
    // A pack is named after the day on which it was begun.
    let first_day = (newest.position.at.min(site.now_for_locks()).0 / DAY_MS - 1).max(1).unsigned_abs();
    let mut cursor = Cursor { after: Some((site.id, (first_day - 1, u64::MAX)).to_bytes()), ..Cursor::default() };
    while cursor.report_next_missing_packs(site).await? {}
    Ok(heads.iter().any(|(head, _)| head.position.records >= claimed.records))
}

impl Sweep {
    pub(crate) async fn check_packs_if_due(&mut self, site: &Site) -> Result<(), Stop> {
        let (damaged_at, is_restored) = site
            .snapshot_and_row()
            .and_then(|(rows, row)| Ok((row.damaged_at, freeze::current_freeze(&*rows)?.is_some())))?;
        let is_called_for = (damaged_at.is_some() || is_restored) && self.answered != Some(damaged_at);
        let interval = Duration::from_millis(site.settings.every_ms.unsigned_abs());
        let rest = (interval * INTERVALS_BETWEEN_SWEEPS).max(self.worked * REST_PER_WORK);
        let has_rested = self.rests_since.get_or_insert_with(Instant::now).elapsed() >= rest;
        if self.running.is_none() && (is_called_for || has_rested) {
            self.answered = if is_called_for { Some(damaged_at) } else { self.answered };
            (self.running, self.worked) = (Some(Cursor::default()), Duration::ZERO);
        }
        let began = Instant::now();
        while let Some(cursor) = self.running.as_mut()
            && began.elapsed() < SWEEP_STEP
        {
            let page_began = Instant::now();
            if !cursor.report_next_missing_packs(site).await? {
                (self.running, self.rests_since) = (None, Some(Instant::now()));
            }
            self.worked += page_began.elapsed();
            tokio::task::yield_now().await;
        }
        Ok(())
    }
}

impl Cursor {
    /// Reports those of the next packs that the target lacks. False if no pack was left.
    async fn report_next_missing_packs(&mut self, site: &Site) -> Result<bool, Stop> {
        let page = PACKS.scan(&*site.snapshot_and_row()?.0, &site.id, self.after.as_deref(), limits::PAGE_ROWS_MAX)?;
        let has_any = !page.is_empty();
        for (key, pack) in page {
            let day = pack.id.0;
            let object = site.names.pack_object(pack.id, &pack.version);
            if self.day != Some(day) {
                let objects = match site.target.list(&site.names.packs_prefix(day)).await {
                    // Without a listing, each pack of that day is asked for by its name.
                    Err(refusal) if refusal == targets::listing_too_long_refusal() => Vec::new(),
                    listed => listed?,
                };
                (self.day, self.names) = (Some(day), objects.into_iter().map(|(object, _)| object.name).collect());
            }
            // The pack may be newer than the listing.
            if !self.names.contains(&object.name)
                && !undamaged_items_in(site, &pack)?.is_empty()
                && site.target.locked_until(&object).await?.is_none()
            {
                report_missing_pack(site, &pack).await?;
            }
            self.after = Some(key);
        }
        Ok(has_any)
    }
}

/// The items of a pack, except those whose copy in it is known to be damaged.
pub(crate) fn undamaged_items_in(site: &Site, pack: &PackRow) -> Result<Vec<ItemId>, Stop> {
    let mut items = Vec::new();
    for item in &pack.items {
        items.extend(site.find_item_extent(pack.id, *item)?.map(|_| *item));
    }
    Ok(items)
}

/// Reports the items of a pack that is gone, once.
pub(crate) async fn report_missing_pack(site: &Site, pack: &PackRow) -> Result<(), Stop> {
    let items = undamaged_items_in(site, pack)?;
    if !items.is_empty() {
        site.require_archive_present().await?;
        site.commit_event(ArchiveEvent::Damaged(pack.id, items)).await?;
    }
    Ok(())
}
