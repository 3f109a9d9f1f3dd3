//! When a recording that is gone was made. Reports count it as before, so that a lawful disposal changes no past month.
//!
//! A trace has times, flags and former units only: no name, label or place.

use std::collections::BTreeMap;

use strongroom_types::{
    ItemId, MediaType, UnitId, UnixMillis,
    media_facts::{Finding, MediaFacts, Pause, Source},
    rows::{RowError, Rows, Table},
};

use crate::{
    base::cluster::newest_first_key,
    item::{
        Description, ITEMS, ItemRow, RETURNED, Refiling,
        tombstone::{self, Tombstone},
    },
};

const TRACES: Table<ItemId, Trace> = Table::new(225, "traces");

/// Recordings that had no activity when they went, newest first, as in [`super::ITEMS_BY_UNIT`].
pub const UNASSIGNED_TRACES: Table<(UnitId, u64), ItemId> = Table::new(226, "unassigned_traces");

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
struct Trace {
    #[n(0)]
    start: UnixMillis,
    #[n(1)]
    end: UnixMillis,
    #[n(2)]
    media_type: Option<MediaType>,
    #[n(3)]
    start_source: Source,
    #[n(4)]
    length_source: Source,
    #[n(5)]
    pauses: Vec<Pause>,
    #[n(6)]
    is_companion: bool,
    #[n(7)]
    quarantined: bool,
    #[n(8)]
    unlabelled_at: Option<UnixMillis>,
    #[n(9)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    is_taken_over: bool,
    #[n(10)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    is_sealed_again: bool,
    #[n(11)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    refilings: Vec<Refiling>,
}

/// An item as reports count it, whether it is kept or gone.
#[derive(Clone, Debug)]
pub struct ItemForReports {
    pub item: ItemRow,
    pub gone: Option<GoneItemTrace>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GoneItemTrace {
    Traced {
        /// When it went, if it lacked labels then. Nobody could add them later, so their deadline stops there.
        unlabelled_at: Option<UnixMillis>,
    },
    /// It went under rules that left no trace. Only its seal is known.
    Untimed,
}

/// The facts that reports need of an item when it goes.
pub(crate) struct Going {
    pub(crate) unlabelled_at: Option<UnixMillis>,
    pub(crate) is_unassigned: bool,
}

/// None for an id that never was an item.
pub fn read_item_or_trace(rows: &(impl Rows + ?Sized), id: ItemId) -> Result<Option<ItemForReports>, RowError> {
    if let Some(item) = ITEMS.read(rows, &id)? {
        return Ok(Some(ItemForReports { item, gone: None }));
    }
    let (unit, device, original, sealed_at, seq, retention) = match tombstone::read_tombstone(rows, id)? {
        Some(Tombstone::Disposed(it)) => (it.unit, it.device, it.original, it.sealed_at, it.sealed_by, it.retention),
        Some(Tombstone::Removed(it)) => (it.unit, it.device, it.original, it.sealed_at, it.sealed_by, it.retention),
        Some(Tombstone::Expired(..)) | None => return Ok(None),
    };
    let trace = TRACES.read(rows, &id)?;
    let facts = trace.as_ref().map(|trace| MediaFacts {
        start_source: trace.start_source,
        length_source: trace.length_source,
        is_companion: trace.is_companion,
        pauses: trace.pauses.clone(),
        findings: trace.is_taken_over.then_some(Finding::TakenOver).into_iter().collect(),
        ..MediaFacts::UNKNOWN
    });
    let description = Description {
        device,
        unit,
        file_name: String::new(),
        recorded_start: trace.as_ref().map_or(sealed_at, |trace| trace.start),
        recorded_end: trace.as_ref().map_or(sealed_at, |trace| trace.end),
        activity: tombstone::SENT_WITH.read(rows, &id)?,
        labels: BTreeMap::new(),
        media_type: trace.as_ref().and_then(|trace| trace.media_type),
        device_proof: None,
        file_name_bytes: None,
        derived: None,
        facts: facts.map(Box::new),
    };
    let item = ItemRow {
        description,
        original,
        sent_by: "gone".parse().expect("it is a name"),
        sealed_at,
        seq,
        retention,
        labels: BTreeMap::new(),
        quarantined: trace.as_ref().is_some_and(|trace| trace.quarantined),
        findings: trace.iter().filter(|trace| trace.is_sealed_again).map(|_| RETURNED.to_owned()).collect(),
        statements: Vec::new(),
        filed_before: Vec::new(),
        refilings: trace.as_ref().map(|trace| trace.refilings.clone()).unwrap_or_default(),
    };
    let gone =
        trace.map_or(GoneItemTrace::Untimed, |trace| GoneItemTrace::Traced { unlabelled_at: trace.unlabelled_at });
    Ok(Some(ItemForReports { item, gone: Some(gone) }))
}

pub(crate) fn write_trace(rows: &mut dyn Rows, id: ItemId, item: &ItemRow, going: &Going) {
    let about = &item.description;
    if about.device.is_desk() {
        return;
    }
    let facts = about.facts.as_deref().cloned().unwrap_or(MediaFacts::UNKNOWN);
    let trace = Trace {
        start: about.recorded_start,
        end: about.recorded_end,
        // The name goes, and with it what its ending said of a length.
        media_type: about
            .media_type
            .or_else(|| MediaType::from_file_name(&about.file_name).filter(|kind| kind.has_duration())),
        start_source: facts.start_source,
        length_source: facts.length_source,
        pauses: facts.pauses,
        is_companion: facts.is_companion,
        quarantined: item.quarantined,
        unlabelled_at: going.unlabelled_at,
        is_taken_over: about.is_from_old_store(),
        is_sealed_again: item.is_resealed_after_disposal(),
        refilings: item.refilings.clone(),
    };
    TRACES.write(rows, &id, &trace);
    if going.is_unassigned {
        UNASSIGNED_TRACES.write(rows, &(about.unit.clone(), newest_first_key(item.seq.0)), &id);
    }
}
