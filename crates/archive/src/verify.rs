//! Reads an archive back: every chunk against its name, and then every part of the newest head. A routine read-back
//! runs slowly, and a requested one at full rate. The metadata is also read on its own, four times per key lock period.
//!
//! Chunks need no key, so all nodes share them, lane by lane. One voter reads the metadata, and ends the read-back.
//!
//! A missing or changed object is recorded and written again. A refusal or a timeout proves no damage.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use async_trait::async_trait;
use strongroom_custody::archive::{
    ArchiveRow, ReadBack,
    copies::{PACKS, PackId, PackRow},
    lanes::{LANES_MAX, ReadBackLane, ReadPacks},
    notes::ArchiveEvent,
};
use strongroom_engine::last_source;
use strongroom_machine::policies;
use strongroom_types::{Reason, UnixMillis, rows::Key};
use tokio::time::Instant;

use crate::{
    layout, metadata, part,
    site::{DAY_MS, Damage, FAILURES_MAX, IDLE, Job, Share, Site},
    stop::Stop,
    targets,
};

/// Progress is committed this often.
const STEP: Duration = Duration::from_secs(2);
/// Packs that one search for the next of a lane looks at.
const LOOKED_MAX: usize = 32;
/// Limit on the first pause, so that even a node that restarts every day reads the metadata.
const FIRST_PAUSE_MAX: Duration = Duration::from_secs(3600);
/// A routine read-back begins this long after the last one, and is spread over as long again.
const ROUTINE_MS: i64 = 90 * DAY_MS;
const ROUTINE_BYTES_PER_SECOND_MIN: u64 = 4 << 20;

#[derive(Default)]
pub(crate) struct Verifier {
    metadata_read_at: Option<Instant>,
    has_read_metadata: bool,
    /// A routine read-back is throttled until then.
    rests_until: Option<Instant>,
    /// Attempts at the next pack that have failed.
    failures: usize,
}

#[async_trait]
impl Job for Verifier {
    async fn step(&mut self, site: &Arc<Site>, share: Share) -> Result<Duration, Stop> {
        if share.leads {
            self.verify_metadata_if_due(site).await?;
        }
        let (_, row) = site.snapshot_and_row()?;
        let Some(open) = unfinished_read_back(&row) else {
            if share.leads && is_read_back_due(site)? {
                site.commit_event(ArchiveEvent::ReadBackDue).await?;
            }
            return Ok(IDLE);
        };
        if open.is_routine && self.rests_until.is_some_and(|until| Instant::now() < until) {
            return Ok(IDLE);
        }
        let own = (0..).zip(&row.lanes).find_map(|(lane, state)| match state {
            ReadBackLane::After(after) if share.includes_work_number(lane) => {
                Some(empty_pack_range(&open, lane, *after))
            }
            ReadBackLane::After(_) | ReadBackLane::Done => None,
        });
        match own {
            Some(before) => {
                let mut read = before;
                let outcome = self.verify_next_packs(site, share, &row, &mut read).await;
                if read != before {
                    site.commit_event(ArchiveEvent::Read(read)).await?;
                }
                outcome?;
            }
            None if !share.leads || row.lanes.iter().any(|lane| *lane != ReadBackLane::Done) => return Ok(IDLE),
            None if row.lanes.is_empty() => {
                site.commit_event(ArchiveEvent::Divided(share.count.min(LANES_MAX))).await?
            }
            None => finish_read_back(site, open).await?,
        }
        Ok(Duration::ZERO)
    }
}

impl Verifier {
    /// Reads the metadata on its own when that is due, unless somebody waits for a read-back.
    async fn verify_metadata_if_due(&mut self, site: &Site) -> Result<(), Stop> {
        let open = unfinished_read_back(&site.snapshot_and_row()?.1);
        let pause = Duration::from_millis(site.settings.key_lock_ms.unsigned_abs() / 4);
        let pause = if self.has_read_metadata { pause } else { pause.min(FIRST_PAUSE_MAX) };
        if open.is_none_or(|open| open.is_routine)
            && self.metadata_read_at.get_or_insert_with(Instant::now).elapsed() >= pause
        {
            let read = verify_metadata(site).await;
            // A running read-back continues, and counts the objects in cold storage.
            if open.is_none() || !read.as_ref().is_err_and(|stop| targets::is_permanent_error(&stop.0)) {
                read?;
            }
            (self.metadata_read_at, self.has_read_metadata) = (None, true);
        }
        Ok(())
    }

    /// Extends a stretch for one step. Only an empty stretch ends its lane.
    async fn verify_next_packs(
        &mut self,
        site: &Site,
        share: Share,
        row: &ArchiveRow,
        read: &mut ReadPacks,
    ) -> Result<(), Stop> {
        let lane = Share { index: read.lane, count: row.lanes.len() as u64, ..share };
        let readers = Share { count: share.count.min(lane.count), ..share };
        let rate = ROUTINE_BYTES_PER_SECOND_MIN.max(row.counts.copied_bytes / (ROUTINE_MS / 1000).unsigned_abs());
        let began = Instant::now();
        let mut after = read.after;
        let mut damaged = 0;
        // Damage is committed at once: when its items are queued again, a repeated step would not find it.
        while began.elapsed() < STEP && damaged == 0 {
            let Some(pack) = next_pack_in_lane(site, lane, after)? else {
                if after == read.after {
                    read.reached = ReadBackLane::Done;
                }
                break;
            };
            match verify_pack(site, readers, &pack).await {
                Ok((bytes, count)) => (read.bytes, damaged) = (read.bytes + bytes, count),
                Err(stop) => {
                    // Skip a failing pack only while the rest of the archive is reachable.
                    site.require_archive_present().await?;
                    self.failures += 1;
                    if !(targets::is_permanent_error(&stop.0) || self.failures >= FAILURES_MAX) {
                        return Err(stop);
                    }
                    read.unread += 1;
                }
            }
            (after, self.failures) = (Some(pack.id), 0);
            read.reached = ReadBackLane::After(after);
            self.rests_until = Some(began + Duration::from_secs(read.bytes * readers.count / rate));
        }
        Ok(())
    }
}

fn unfinished_read_back(row: &ArchiveRow) -> Option<ReadBack> {
    row.verification.filter(|known| known.finished_at.is_none())
}

/// A stretch of which nothing is read yet.
const fn empty_pack_range(open: &ReadBack, lane: u64, after: Option<PackId>) -> ReadPacks {
    ReadPacks {
        seq: open.seq,
        is_routine: open.is_routine,
        lane,
        after,
        reached: ReadBackLane::After(after),
        bytes: 0,
        unread: 0,
    }
}

fn next_pack_in_lane(site: &Site, lane: Share, after: Option<PackId>) -> Result<Option<PackRow>, Stop> {
    let rows = site.snapshot_and_row()?.0;
    let mut after = after.map(|pack| (site.id, pack).to_bytes());
    loop {
        let page = PACKS.scan(&*rows, &site.id, after.as_deref(), LOOKED_MAX)?;
        let Some((last, _)) = page.last() else { return Ok(None) };
        after = Some(last.clone());
        if let Some((_, pack)) = page.into_iter().find(|(_, pack)| lane.includes_work_number(pack.id.1)) {
            return Ok(Some(pack));
        }
    }
}

/// Reads the metadata, and ends a read-back whose packs are all read.
async fn finish_read_back(site: &Site, mut progress: ReadBack) -> Result<(), Stop> {
    match verify_metadata(site).await {
        Err(stop) if targets::is_permanent_error(&stop.0) => progress.unread += 1,
        damaged => progress.damaged += damaged?,
    }
    Ok(site
        .commit_event(ArchiveEvent::Verified(ReadBack { finished_at: Some(site.now_for_locks()), ..progress }))
        .await?)
}

/// Whether the last read-back, or else the oldest pack, is old enough.
fn is_read_back_due(site: &Site) -> Result<bool, Stop> {
    let (rows, row) = site.snapshot_and_row()?;
    let oldest = PACKS.scan(&*rows, &site.id, None, 1)?.pop().and_then(|(_, pack)| i64::try_from(pack.id.0).ok());
    let since = row
        .verification
        .and_then(|last| last.finished_at)
        .or_else(|| oldest.map(|day| UnixMillis(day.saturating_mul(DAY_MS))));
    let now = site.cluster_now(&*rows)?;
    // A date in the future came from wrong clocks.
    Ok(since.is_some_and(|since| !(-DAY_MS..ROUTINE_MS).contains(&now.ms_since(since))))
}

/// Returns the number of good bytes and the number of damaged items.
async fn verify_pack(site: &Site, share: Share, pack: &PackRow) -> Result<(u64, u64), Stop> {
    // Lock the pack again, because a copied archive has lost its locks.
    if pack.locked_until > site.now_for_locks().plus_ms(DAY_MS) && !pack.items.is_empty() {
        site.target.lock(&site.names.pack_object(pack.id, &pack.version), pack.locked_until).await?;
    }
    let mut bytes = 0;
    let mut damaged = Vec::new();
    for item in &pack.items {
        let Some(extent) = site.find_item_extent(pack.id, *item)? else { continue };
        let mut chunks = last_source::load_item_chunks(&*site.snapshot_and_row()?.0, *item)?;
        chunks.retain(|chunk| (extent.first..extent.first + extent.chunks).contains(&chunk.index.0));
        for chunk in &chunks {
            let began = Instant::now();
            if !verify_with_one_retry(
                site,
                || async move { Ok(site.read_verified_chunk(chunk, extent).await?.is_some()) },
            )
            .await?
            {
                // The item may have been disposed of meanwhile.
                damaged.extend(site.find_item_extent(pack.id, *item)?.map(|_| *item));
                break;
            }
            bytes += chunk.plain_bytes as u64;
            site.throttle(share, chunk.plain_bytes, began).await;
        }
    }
    let count = damaged.len() as u64;
    if count > 0 {
        site.commit_event(ArchiveEvent::Damaged(pack.id, damaged)).await?;
    }
    Ok((bytes, count))
}

/// An object is bad only if two reads find it missing, changed or on a bad sector while the archive is reachable.
async fn verify_with_one_retry<F: Future<Output = Result<bool, Stop>>>(
    site: &Site,
    read: impl Fn() -> F,
) -> Result<bool, Stop> {
    for _ in 0..2 {
        match read().await {
            Ok(true) => return Ok(true),
            Err(stop) if stop.0.reason != Reason::Corrupt => return Err(stop),
            Ok(false) | Err(_) => site.require_archive_present().await?,
        }
    }
    Ok(false)
}

/// Returns the number of bad parts in the newest state.
async fn verify_metadata(site: &Site) -> Result<u64, Stop> {
    let (reported, rewrites, begun) = site.snapshot_and_row().and_then(|(rows, row)| {
        let restored = strongroom_custody::organisation::restore::last_restore(&*rows)?.map(|last| last.seq);
        Ok((
            row.head.map_or(0, |head| head.records),
            row.rewrites,
            policies::last_key_rotation_seq(&*rows)?.max(restored),
        ))
    })?;
    // After a rotation or a restore, the first head of this key and history is still to come.
    if begun.is_some_and(|begun| reported <= begun.0) {
        return Ok(0);
    }
    let is_there =
        || async { Ok(metadata::read_newest_head(site).await?.is_some_and(|head| head.records >= reported)) };
    let has_head = verify_with_one_retry(site, is_there).await?;
    let mut objects = BTreeSet::new();
    let mut bad = Vec::new();
    for part in read_newest_parts(site).await?.unwrap_or_default() {
        let began = Instant::now();
        let size_bytes = usize::try_from(part.size_bytes).unwrap_or_default();
        let read = || async { Ok(part::read_verified_part(&*site.target, &part, |_| Ok(())).await?) };
        if !verify_with_one_retry(site, read).await? {
            objects.insert(part.object.clone());
            bad.push(part);
        }
        site.throttle(Share::ALL, size_bytes, began).await;
    }
    // A part whose lock has ended may have been pruned meanwhile.
    if !bad.is_empty()
        && let Some(now) = read_newest_parts(site).await?
    {
        objects = now.into_iter().map(|part| part.object).filter(|object| objects.contains(object)).collect();
    }
    let count = objects.len() as u64 + u64::from(!has_head);
    let is_awaited = bad.iter().any(|part| part.rewrites < rewrites);
    let covers = |known: &Damage| known.rewrites != rewrites || known.objects.is_superset(&objects);
    let is_known = is_awaited && site.lock_damage().as_ref().is_none_or(covers);
    if count > 0 && !is_known {
        *site.lock_damage() = (has_head && !is_awaited).then_some(Damage { rewrites: rewrites + 1, objects });
        site.commit_event(ArchiveEvent::MetadataDamaged).await?;
    }
    Ok(count)
}

async fn read_newest_parts(site: &Site) -> Result<Option<Vec<layout::MetadataPart>>, Stop> {
    Ok(metadata::read_newest_full_head(site).await?.map(|head| head.parts().cloned().collect()))
}
