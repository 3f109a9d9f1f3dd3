//! The disks and replicas that have left the cluster. They follow no order any more, and may still hold shards and keys.
//!
//! The topology knows which they are, and `strongroom_machine` keeps this register in line with it.

use strongroom_types::{
    BatchId, NodeId, RecordSeq, UnixMillis,
    rows::{RowError, Rows},
};

use super::{
    ErasureSite, SiteErasureRow, SiteErasureState,
    sites::{self, LOST, PARTS},
};
use crate::base::subtable::{Number, Subtable};

const REMOVED: Subtable<ErasureSite, RemovedMedium> = Subtable::new(Number::RemovedMedia, "removed_media");
/// The last closure of each medium that has come back. Executions from before its return still name it.
const FORMER_CLOSURES: Subtable<ErasureSite, RecordSeq> = Subtable::new(Number::FormerClosures, "former_closures");

/// A disk or a replica that has left the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RemovedMedium {
    #[n(0)]
    pub site: ErasureSite,
    /// The node that had it last.
    #[n(1)]
    pub node: NodeId,
    /// False for a disk that was removed by itself.
    #[n(2)]
    pub left_with_node: bool,
    /// It had left before this record. For one that left under earlier rules, that is only a bound, as is the time.
    #[n(3)]
    pub before: RecordSeq,
    #[n(4)]
    pub at: UnixMillis,
}

/// Disks by id, then replicas.
pub fn read_disks_and_replicas(rows: &dyn Rows) -> Result<Vec<RemovedMedium>, RowError> {
    REMOVED.values_under_prefix(rows, &())
}

pub fn read_medium(rows: &dyn Rows, site: ErasureSite) -> Result<Option<RemovedMedium>, RowError> {
    REMOVED.read(rows, site)
}

/// The record that closed a medium last, also if it has come back since.
pub(super) fn last_closure_record(rows: &dyn Rows, site: ErasureSite) -> Result<Option<RecordSeq>, RowError> {
    let standing = LOST.read(rows, &site)?.and_then(|row| row.second).map(|step| step.seq);
    Ok(standing.max(FORMER_CLOSURES.read(rows, site)?))
}

/// Makes the register hold exactly these media. Those that it knows keep their rows.
pub fn replace_all_media(rows: &mut dyn Rows, media: &[RemovedMedium]) -> Result<(), RowError> {
    let known = read_disks_and_replicas(rows)?;
    for back in known.iter().filter(|known| media.iter().all(|medium| medium.site != known.site)) {
        REMOVED.remove(rows, back.site);
        if let Some(second) = LOST.read(rows, &back.site)?.and_then(|row| row.second) {
            FORMER_CLOSURES.write(rows, back.site, &second.seq);
        }
        // It gets footage again, so later executions wait for it.
        LOST.remove(rows, &back.site);
    }
    for new in media.iter().filter(|medium| known.iter().all(|known| known.site != medium.site)) {
        REMOVED.write(rows, new.site, new);
    }
    Ok(())
}

/// Has an erasure's closed parts name the newest closure of their media, which may have corrected a fate.
pub(super) fn update_to_newest_closures(rows: &mut dyn Rows, number: BatchId) -> Result<(), RowError> {
    for (site, part) in sites::read_all_site_rows(rows, number)? {
        if let Some(part) = site_row_with_newer_closure(rows, site, &part)? {
            PARTS.write(rows, &(number, site), &part);
        }
    }
    Ok(())
}

/// None unless the part names a closure that a newer one has replaced.
pub(super) fn site_row_with_newer_closure(
    rows: &dyn Rows,
    site: ErasureSite,
    part: &SiteErasureRow,
) -> Result<Option<SiteErasureRow>, RowError> {
    let SiteErasureState::Lost { seq } = part.state else { return Ok(None) };
    let newest = last_closure_record(rows, site)?.filter(|newest| *newest > seq);
    Ok(newest.map(|seq| SiteErasureRow { state: SiteErasureState::Lost { seq }, ..part.clone() }))
}
