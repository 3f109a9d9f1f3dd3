//! How far the filling of an index has come, read from the row at which it goes on.

use minicbor::bytes::ByteVec;
use strongroom_types::rows::{RowError, Rows};

use super::recordings::{SOURCES, SOURCES_BY_ITEM};
use crate::{
    base::names::{self, Register},
    item::{
        bytes::{BackfillPosition, CAUGHT_UP, FILLED, Filled},
        index::IndexCoverage,
    },
    pending, starts,
};

/// Filling reads one table after another. Each is a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// Counts from 1.
    pub step: u32,
    pub steps: u32,
    /// How much of this step is done, of [`Self::WHOLE`]. It is known where the table is ordered by item: ids are
    /// random, so the last one that was read tells the share without any counting.
    pub millionths: Option<u32>,
}

impl Progress {
    pub const WHOLE: u32 = 1_000_000;

    fn from_steps_done(done: usize, steps: usize) -> Option<Self> {
        let [done, steps] = [done, steps].map(|count| u32::try_from(count).expect("an index reads a few tables"));
        (done < steps).then_some(Self { step: done + 1, steps, millionths: None })
    }

    fn with_fraction_from_key(self, key: Option<&ByteVec>) -> Self {
        let position = key.and_then(|key| key.first_chunk()).map_or(0, |first| u32::from_be_bytes(*first));
        Self { millionths: u32::try_from((u64::from(position) * u64::from(Self::WHOLE)) >> u32::BITS).ok(), ..self }
    }
}

/// None where the index is whole.
pub(super) type Unfinished = Result<Option<Progress>, RowError>;

pub(super) fn items_progress(at: Option<IndexCoverage>) -> Option<Progress> {
    let key = match at {
        Some(IndexCoverage::All) => return None,
        Some(IndexCoverage::Through(key)) => Some(key),
        None => None,
    };
    Some(Progress::from_steps_done(0, 1)?.with_fraction_from_key(key.as_ref()))
}

pub(super) fn bytes_progress(rows: &dyn Rows) -> Unfinished {
    let after = |done| Progress::from_steps_done(done, 5);
    Ok(match CAUGHT_UP.read(rows, &())?.unwrap_or(BackfillPosition::Tombstones(None)) {
        BackfillPosition::Tombstones(key) => after(0).map(|it| it.with_fraction_from_key(key.as_ref())),
        BackfillPosition::Requests(_) => after(1),
        BackfillPosition::Lists(_) => after(2),
        BackfillPosition::Plans(_) => after(3),
        BackfillPosition::Items(key) => after(4).map(|it| it.with_fraction_from_key(key.as_ref())),
        BackfillPosition::All => None,
    })
}

pub(super) fn recordings_progress(rows: &dyn Rows) -> Unfinished {
    let (done, key) = match FILLED.read(rows, ())? {
        Some(Filled::All) => return Ok(None),
        Some(Filled::Before(done, key)) => (usize::from(done), Some(key)),
        None => (0, None),
    };
    Ok(Progress::from_steps_done(done, SOURCES.len())
        .map(|it| if done < SOURCES_BY_ITEM { it.with_fraction_from_key(key.as_ref()) } else { it }))
}

pub(super) fn names_progress(rows: &dyn Rows) -> Unfinished {
    let filed = names::FILED.scan(rows, &(), None, Register::ALL.len())?;
    Ok(Progress::from_steps_done(filed.iter().filter(|(_, after)| after.is_none()).count(), Register::ALL.len()))
}

pub(super) fn starts_progress(rows: &dyn Rows) -> Unfinished {
    Ok(Progress::from_steps_done((starts::FILED.read(rows, &())? == Some(IndexCoverage::All)).into(), 1))
}

/// Recent activities are left out: they are listed again after ordinary commands too.
pub(super) fn pending_tasks_progress(rows: &dyn Rows) -> Unfinished {
    let done = pending::FILED.read(rows, &())?.unwrap_or_default().tables;
    Ok(Progress::from_steps_done(done.into(), pending::BackfillProgress::ALL_BUT_ACTIVITIES.tables.into()))
}
