//! How fast background work goes in the whole cluster, from totals that the rows keep anyway.

use std::{
    collections::BTreeMap,
    sync::{Mutex, PoisonError},
};

use strongroom_custody::{archive::ArchiveRegister, indexes};
use strongroom_machine::repaired;
use strongroom_topology::narrow;
use strongroom_types::{
    RecordSeq,
    rows::{RowError, Rows},
    time::HOUR_MS,
};

use crate::meter::Meter;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Total {
    RepairedShards,
    ReencodedBytes,
    ArchivedBytes(RecordSeq),
    VerifiedBytes(RecordSeq),
    /// Millionths of this step of an index.
    Filled(&'static str, u32),
}

/// Five minutes of readings, because an archive reports whole packs.
#[derive(Default)]
pub(crate) struct Progress(Mutex<BTreeMap<Total, Meter<31>>>);

impl Progress {
    /// Reads the totals. It runs every ten seconds.
    pub(crate) fn update_meters_from_rows(&self, rows: &dyn Rows, now_ms: i64) -> Result<(), RowError> {
        let reencoded = narrow::read_reencodings(rows)?.iter().map(|row| row.moved_bytes).fold(0, u64::saturating_add);
        let mut totals = BTreeMap::from([
            (Total::RepairedShards, repaired::finished_repair_count(rows)?),
            (Total::ReencodedBytes, reencoded),
        ]);
        for row in ArchiveRegister::read(rows)?.archives {
            totals.insert(Total::ArchivedBytes(row.id), row.counts.copied_bytes);
            totals.insert(Total::VerifiedBytes(row.id), row.verification.map_or(0, |pass| pass.bytes));
        }
        // The others wait for their turn, so their rate says nothing.
        if let Some((index, at)) = indexes::list_unfilled(rows)?.first() {
            totals.extend(at.millionths.map(|done| (Total::Filled(index.name, at.step), done.into())));
        }
        let mut meters = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        meters.retain(|of, _| totals.contains_key(of));
        totals.into_iter().for_each(|(of, total)| meters.entry(of).or_default().note_total(now_ms, total));
        Ok(())
    }

    /// None where no step was seen: the work may stand still, or be in the middle of a long one.
    pub(crate) fn rate_per_hour(&self, of: Total) -> Option<u64> {
        let meters = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        meters.get(&of)?.growth_per_period(HOUR_MS.unsigned_abs()).filter(|rate| *rate > 0)
    }
}
