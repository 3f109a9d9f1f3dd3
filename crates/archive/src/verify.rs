//! Reads an archive back when somebody has asked: every chunk against its name, and then every part of the newest head.
//!
//! What is missing or changed is recorded and written again. A target that does not answer proves nothing, and the job waits.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use strongroom_custody::archive::{
    Verification,
    copies::{Extent, PACKS, PackRow},
    notes::Note,
};
use strongroom_engine::{StoredChunk, last_source};
use strongroom_types::rows::Key;
use tokio::time::Instant;

use crate::{
    layout, metadata,
    site::{IDLE, Job, Share, Site, Stop},
};

/// Progress is committed this often.
const STEP: Duration = Duration::from_secs(2);

pub(crate) struct Verifier;

#[async_trait]
impl Job for Verifier {
    async fn step(&mut self, site: &Arc<Site>, share: Share) -> Result<Duration, Stop> {
        let open = site.rows()?.1.verification.filter(|known| known.finished_at.is_none());
        let (Some(mut progress), began) = (open, Instant::now()) else { return Ok(IDLE) };
        while began.elapsed() < STEP && progress.finished_at.is_none() {
            let after = progress.after.map(|pack| (site.id, pack).to_bytes());
            let next = PACKS.scan(&*site.rows()?.0, &site.id, after.as_deref(), 1)?.pop();
            match next {
                Some((_, pack)) => verify_pack(site, share, &pack, &mut progress).await?,
                None => verify_metadata(site, share, &mut progress).await?,
            }
        }
        site.note(Note::Verified(progress)).await?;
        Ok(Duration::ZERO)
    }
}

async fn verify_pack(site: &Site, share: Share, pack: &PackRow, progress: &mut Verification) -> Result<(), Stop> {
    let mut damaged = Vec::new();
    for item in &pack.items {
        let Some(extent) = site.extent_in(pack.id, *item)? else { continue };
        let mut chunks = last_source::chunks_of(&*site.rows()?.0, *item)?;
        chunks.retain(|chunk| (extent.first..extent.first + extent.chunks).contains(&chunk.index.0));
        for chunk in chunks {
            let began = Instant::now();
            if !is_good(site, &chunk, extent).await? {
                // It may have been disposed of meanwhile.
                damaged.extend(site.extent_in(pack.id, *item)?.map(|_| *item));
                break;
            }
            progress.bytes += chunk.plain_bytes as u64;
            site.pace(share, chunk.plain_bytes, began).await;
        }
    }
    if !damaged.is_empty() {
        site.confirm().await?;
        progress.damaged += damaged.len() as u64;
        site.note(Note::Damaged(pack.id, damaged)).await?;
    }
    progress.after = Some(pack.id);
    // Once the items are queued again, a repeated step would not find this damage.
    if progress.damaged > site.rows()?.1.verification.map_or(0, |known| known.damaged) {
        site.note(Note::Verified(*progress)).await?;
    }
    Ok(())
}

/// A chunk that fails twice while a head can be read in between is damaged too.
async fn is_good(site: &Site, chunk: &StoredChunk, extent: Extent) -> Result<bool, Stop> {
    match site.read(chunk, extent).await {
        Ok(found) => Ok(found.is_some()),
        Err(stop) if metadata::newest_head(site).await?.is_none() => Err(stop),
        Err(_) => Ok(site.read(chunk, extent).await.is_ok_and(|found| found.is_some())),
    }
}

async fn verify_metadata(site: &Site, share: Share, progress: &mut Verification) -> Result<(), Stop> {
    let (reported, head) = (site.rows()?.1.head.map_or(0, |head| head.records), metadata::newest_head(site).await?);
    let mut damaged = u64::from(head.as_ref().is_none_or(|head| head.records < reported));
    for part in head.map(|head| [head.tables, head.indexes].concat()).unwrap_or_default() {
        let (began, size_bytes) = (Instant::now(), usize::try_from(part.size_bytes).unwrap_or_default());
        damaged += u64::from(!layout::read_part(&*site.target, &part, |_| Ok(())).await?);
        site.pace(share, size_bytes, began).await;
    }
    if damaged > 0 {
        site.confirm().await?;
        site.note(Note::MetadataDamaged).await?;
    }
    (progress.damaged, progress.finished_at) = (progress.damaged + damaged, Some(site.now()));
    Ok(())
}
