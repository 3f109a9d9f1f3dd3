//! Detects that an archive was replaced by an older copy: a snapshot that was rolled back, or another disk at the same
//! path.
//!
//! A head is written only after this check. So only packs from about the time of the target's newest head onward can be
//! missing, and the listings start one day before that head.

use std::collections::BTreeSet;

use strongroom_custody::archive::{ArchiveRow, copies::PACKS};
use strongroom_types::{limits, rows::Key};

use crate::{
    layout, locks,
    site::{DAY_MS, Site, Stop},
};

/// Reports the packs that the target lacks, so that their items are copied again. False if it lacks the newest state.
pub(crate) async fn take(site: &Site, row: &ArchiveRow) -> Result<bool, Stop> {
    let Some(claimed) = row.head else { return Ok(true) };
    let heads = layout::heads(&*site.target, &site.names.heads()).await?;
    let Some((newest, _)) = heads.first() else { return Err(site.not_here().into()) };
    // A pack is named after the day on which it was begun.
    let first_day = (newest.position.at.min(site.now()).0 / DAY_MS - 1).max(1).unsigned_abs();
    let (mut after, mut listed) = ((site.id, (first_day - 1, u64::MAX)).to_bytes(), (0, BTreeSet::new()));
    loop {
        let page = PACKS.scan(&*site.rows()?.0, &site.id, Some(&after), limits::PAGE_ROWS_MAX)?;
        if page.is_empty() {
            return Ok(heads.iter().any(|(head, _)| head.position.records >= claimed.records));
        }
        for (key, pack) in page {
            let (day, object) = (pack.id.0, site.names.pack(pack.id, &pack.version));
            if listed.0 != day {
                let objects = site.target.list(&site.names.packs_of(day)).await?;
                listed = (day, objects.into_iter().map(|(object, _)| object.name).collect());
            }
            // The pack may be newer than the listing.
            if !listed.1.contains(&object.name)
                && !locks::items_in(site, &pack)?.is_empty()
                && site.target.locked_until(&object).await?.is_none()
            {
                locks::missing(site, &pack).await?;
            }
            after = key;
        }
    }
}
