//! Reads an archive back: every chunk against its name, and then every part of the newest head. A routine read-back
//! runs slowly, and a requested one at full rate. The metadata is also read on its own, four times per key lock period.
//!
//! A missing or changed object is recorded and written again. A refusal or a timeout proves no damage.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use strongroom_custody::archive::{
    Verification,
    copies::{PACKS, PackRow},
    notes::Note,
};
use strongroom_engine::last_source;
use strongroom_machine::policies;
use strongroom_types::{Reason, UnixMillis, rows::Key};
use tokio::time::Instant;

use crate::{
    layout, metadata,
    site::{DAY_MS, FAILURES_MAX, IDLE, Job, Share, Site, Stop},
    targets,
};

/// Progress is committed this often.
const STEP: Duration = Duration::from_secs(2);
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
        let row = site.rows()?.1;
        let open = row.verification.filter(|known| known.finished_at.is_none());
        if open.is_none_or(|open| open.is_routine) {
            let pause = Duration::from_millis(site.settings.key_lock_ms.unsigned_abs() / 4);
            let pause = if self.has_read_metadata { pause } else { pause.min(FIRST_PAUSE_MAX) };
            if self.metadata_read_at.get_or_insert_with(Instant::now).elapsed() >= pause {
                let read = verify_metadata(site, share).await;
                // A running read-back continues, and counts the objects in cold storage.
                if open.is_none() || !read.as_ref().is_err_and(|stop| targets::is_lasting(&stop.0)) {
                    read?;
                }
                (self.metadata_read_at, self.has_read_metadata) = (None, true);
            }
            if self.rests_until.is_some_and(|until| Instant::now() < until) {
                return Ok(IDLE);
            }
        }
        let Some(mut progress) = open else {
            if is_due(site)? {
                site.note(Note::ReadBackDue).await?;
            }
            return Ok(IDLE);
        };
        let (began, before) = (Instant::now(), progress);
        let read = self.read_on(site, share, &mut progress).await;
        if progress != before {
            site.note(Note::Verified(progress)).await?;
        }
        let rate = ROUTINE_BYTES_PER_SECOND_MIN.max(row.counts.copied_bytes / (ROUTINE_MS / 1000).unsigned_abs());
        self.rests_until = Some(began + Duration::from_secs((progress.bytes - before.bytes) / rate));
        read.map(|()| Duration::ZERO)
    }
}

impl Verifier {
    async fn read_on(&mut self, site: &Site, share: Share, progress: &mut Verification) -> Result<(), Stop> {
        let (began, damaged) = (Instant::now(), progress.damaged);
        // Damage is committed at once: when its items are queued again, a repeated step would not find it.
        while began.elapsed() < STEP && progress.damaged == damaged {
            let after = progress.after.map(|pack| (site.id, pack).to_bytes());
            let next = PACKS.scan(&*site.rows()?.0, &site.id, after.as_deref(), 1)?.pop();
            let Some((_, pack)) = next else {
                match verify_metadata(site, share).await {
                    Err(stop) if targets::is_lasting(&stop.0) && site.knows_histories()? => progress.unread += 1,
                    damaged => progress.damaged += damaged?,
                }
                progress.finished_at = Some(site.now());
                break;
            };
            match verify_pack(site, share, &pack).await {
                Ok((bytes, damaged)) => {
                    (progress.bytes, progress.damaged) = (progress.bytes + bytes, progress.damaged + damaged)
                }
                Err(stop) => {
                    // Skip a failing pack only while the rest of the archive is reachable.
                    site.confirm().await?;
                    self.failures += 1;
                    if !(targets::is_lasting(&stop.0) || self.failures >= FAILURES_MAX) || !site.knows_histories()? {
                        return Err(stop);
                    }
                    progress.unread += 1;
                }
            }
            (progress.after, self.failures) = (Some(pack.id), 0);
        }
        Ok(())
    }
}

/// Whether the last read-back, or else the oldest pack, is old enough.
fn is_due(site: &Site) -> Result<bool, Stop> {
    let (rows, row) = site.rows()?;
    let oldest = PACKS.scan(&*rows, &site.id, None, 1)?.pop().and_then(|(_, pack)| i64::try_from(pack.id.0).ok());
    let since = row
        .verification
        .and_then(|last| last.finished_at)
        .or_else(|| oldest.map(|day| UnixMillis(day.saturating_mul(DAY_MS))));
    let now = site.cluster_now(&*rows)?;
    // A date in the future came from wrong clocks.
    Ok(since.is_some_and(|since| !(-DAY_MS..ROUTINE_MS).contains(&now.since_ms(since))) && site.knows_histories()?)
}

/// Returns the number of good bytes and the number of damaged items.
async fn verify_pack(site: &Site, share: Share, pack: &PackRow) -> Result<(u64, u64), Stop> {
    // Lock the pack again, because a copied archive has lost its locks.
    if pack.locked_until > site.now().plus_ms(DAY_MS) && !pack.items.is_empty() {
        site.target.lock(&site.names.pack(pack.id, &pack.version), pack.locked_until).await?;
    }
    let (mut bytes, mut damaged) = (0, Vec::new());
    for item in &pack.items {
        let Some(extent) = site.extent_in(pack.id, *item)? else { continue };
        let mut chunks = last_source::chunks_of(&*site.rows()?.0, *item)?;
        chunks.retain(|chunk| (extent.first..extent.first + extent.chunks).contains(&chunk.index.0));
        for chunk in &chunks {
            let began = Instant::now();
            if !is_good(site, || async move { Ok(site.read(chunk, extent).await?.is_some()) }).await? {
                // The item may have been disposed of meanwhile.
                damaged.extend(site.extent_in(pack.id, *item)?.map(|_| *item));
                break;
            }
            bytes += chunk.plain_bytes as u64;
            site.pace(share, chunk.plain_bytes, began).await;
        }
    }
    let count = damaged.len() as u64;
    if count > 0 {
        site.note(Note::Damaged(pack.id, damaged)).await?;
    }
    Ok((bytes, count))
}

/// An object is bad only if two reads find it missing, changed or on a bad sector while the archive is reachable.
async fn is_good<F: Future<Output = Result<bool, Stop>>>(site: &Site, read: impl Fn() -> F) -> Result<bool, Stop> {
    for _ in 0..2 {
        match read().await {
            Ok(true) => return Ok(true),
            Err(stop) if stop.0.reason != Reason::Corrupt => return Err(stop),
            Ok(false) | Err(_) => site.confirm().await?,
        }
    }
    Ok(false)
}

/// Returns the number of bad parts in the newest state.
async fn verify_metadata(site: &Site, share: Share) -> Result<u64, Stop> {
    let (reported, rewrites, begun) = site.rows().and_then(|(rows, row)| {
        let restored = strongroom_custody::organisation::restore::last(&*rows)?.map(|last| last.seq);
        Ok((row.head.map_or(0, |head| head.records), row.rewrites, policies::last_rotation(&*rows)?.max(restored)))
    })?;
    // After a rotation or a restore, the first head of this key and history is still to come.
    if begun.is_some_and(|begun| reported <= begun.0) {
        return Ok(0);
    }
    let is_there = || async { Ok(metadata::newest_head(site).await?.is_some_and(|head| head.records >= reported)) };
    let (mut damaged, mut is_known) = (u64::from(!is_good(site, is_there).await?), false);
    let parts: Vec<_> = metadata::newest_head(site).await?.iter().flat_map(layout::Head::parts).cloned().collect();
    for part in &parts {
        let (began, size_bytes) = (Instant::now(), usize::try_from(part.size_bytes).unwrap_or_default());
        let read = || async move { Ok(layout::read_part(&*site.target, part, |_| Ok(())).await?) };
        // A part whose lock has ended may have been pruned meanwhile.
        if !is_good(site, read).await?
            && metadata::newest_head(site).await?.is_none_or(|head| head.parts().any(|now| now.object == part.object))
        {
            (damaged, is_known) = (damaged + 1, part.rewrites < rewrites);
        }
        site.pace(share, size_bytes, began).await;
    }
    if damaged > 0 && !is_known {
        site.note(Note::MetadataDamaged).await?;
    }
    Ok(damaged)
}
