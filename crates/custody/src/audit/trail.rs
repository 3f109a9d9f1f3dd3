//! Trails of responsibility 责任倒查 (R-000-28, R-001-18, R-002-20, R-003-6e, R-004-23): the records that tell the
//! story of an item or an activity, from the person who had the device to the people who were refused a view. A trail
//! does not judge. It lists records of the ledger, such as the sanction that the office decided on (R-000-29, R-002-21),
//! and what the rows say is still unexplained.

use std::collections::BTreeSet;

use strongroom_types::{
    Cite, DeviceId, ItemId, Reason, RecordSeq, Refusal, UnixMillis, limits, msg,
    rows::{RowError, Rows},
};

use crate::{
    audit::figures::{self, FigureEntry},
    base::{
        record::{Record, Value},
        step::Stop,
    },
    field::{
        activity::{self, ACTIVITIES, row::ActivityRow},
        device, interruption,
    },
    inspection::consequence,
    item::{ITEMS, RECORDS_BY_ITEM},
    keeping::shared,
};

/// Most records of one trail: what has more is followed item by item.
const RECORDS_MAX: usize = 50_000;

/// The records of a trail, and what was late or stands open.
#[derive(Clone, Debug, Default)]
pub struct Trail {
    pub records: BTreeSet<RecordSeq>,
    pub open: Vec<FigureEntry>,
}

/// The trail of an item: its own records, those of its activity, and those of its device while it was recorded and until it
/// was brought in.
pub fn item_trail(rows: &(impl Rows + ?Sized), id: ItemId, now: UnixMillis) -> Result<Trail, Stop> {
    let mut trail = Trail::default();
    trail.add_item(rows, id)?;
    let Some(item) = ITEMS.read(rows, &id)? else { return Ok(trail) };
    trail.open = figures::unassigned_item_figures(rows, id, &item, now)?;
    for activity in shared::current_activities(rows, id, &item)? {
        let Some(activity) = ACTIVITIES.read(rows, &activity)? else { continue };
        trail.add_activity(rows, &activity)?;
        let open = figures::activity_figures(rows, &activity, now)?;
        trail.open.extend(open.into_iter().filter(|one| one.item.is_none_or(|item| item == id)));
    }
    trail.open.retain(|one| one.figure.is_activity_shortcoming());
    Ok(trail)
}

/// The trail of an activity, with every item that was ever attached to it and the devices that recorded them.
pub fn activity_trail(rows: &(impl Rows + ?Sized), row: &ActivityRow, now: UnixMillis) -> Result<Trail, Stop> {
    let mut trail = Trail::default();
    trail.add_activity(rows, row)?;
    for (item, _) in activity::read_attached_items(rows, row)?.rows {
        trail.add_item(rows, item)?;
    }
    trail.open = figures::activity_figures(rows, row, now)?;
    trail.open.retain(|one| one.figure.is_activity_shortcoming());
    Ok(trail)
}

impl Trail {
    fn add_activity(&mut self, rows: &(impl Rows + ?Sized), row: &ActivityRow) -> Result<(), Stop> {
        let (interruptions, exemptions) = interruption::read_interruptions_and_exemptions(rows, row)?;
        self.records.insert(row.seq);
        self.records.extend(consequence::record_seqs_for_activity(rows, &row.id)?);
        self.records.extend(row.phases.iter().map(|phase| phase.seq));
        self.records.extend(row.moments.values().flatten().map(|value| value.seq));
        self.records.extend(row.corrections.iter().map(|correction| correction.seq));
        self.records
            .extend(row.interruptions.iter().chain(&row.exemptions).chain(row.sealed.iter().map(|(_, seq)| seq)));
        self.records.extend(interruptions.iter().flat_map(|row| &row.filed).map(|filed| filed.seq));
        self.records.extend(exemptions.iter().flat_map(|row| &row.filed).map(|filed| filed.seq));
        Ok(())
    }

    fn add_item(&mut self, rows: &(impl Rows + ?Sized), id: ItemId) -> Result<(), Stop> {
        let mut after = None::<Vec<u8>>;
        loop {
            let found = RECORDS_BY_ITEM.scan(rows, &id, after.as_deref(), limits::PAGE_ROWS_MAX)?;
            let are_last = found.len() < limits::PAGE_ROWS_MAX;
            for (key, ()) in &found {
                let seq = key.last_chunk().copied().map(u64::from_be_bytes);
                let corrupt =
                    || RowError::Corrupt { table: RECORDS_BY_ITEM.name, detail: "a key is too short".to_owned() };
                self.records.insert(RecordSeq(seq.ok_or_else(corrupt)?));
            }
            self.check_record_limit()?;
            if are_last {
                break;
            }
            after = found.into_iter().next_back().map(|(key, ())| key);
        }
        let Some(row) = ITEMS.read(rows, &id)? else { return Ok(()) };
        let started = activity::item_times(rows, id)?.corrected_time(row.description.recorded_start);
        self.add_device(rows, &row.description.device, started, row.sealed_at)
    }

    /// Adds the entries of a device's register between `from` and `to`, and the last one before them that moved it:
    /// that one says who had it.
    fn add_device(
        &mut self,
        rows: &(impl Rows + ?Sized),
        device: &DeviceId,
        from: UnixMillis,
        to: UnixMillis,
    ) -> Result<(), Stop> {
        let (count, low) = device::history::entry_count_and_first_after(rows, device, from)?;
        self.records.extend(device::history::last_move_before_entry(rows, device, low)?.map(|entry| entry.seq));
        for number in low..count {
            let entry = device::history::read_entry(rows, device, number)?;
            if entry.at > to {
                break;
            }
            self.records.insert(entry.seq);
            self.check_record_limit()?;
        }
        Ok(())
    }

    fn check_record_limit(&self) -> Result<(), Refusal> {
        if self.records.len() <= RECORDS_MAX {
            return Ok(());
        }
        Err(Refusal::new(
            Reason::Overloaded,
            Cite::NONE,
            msg!("trail-too-long", max = RECORDS_MAX),
            msg!("hint-trail-one-item"),
        ))
    }
}

/// Whether a record speaks of somebody or something by this name: as who acted, or in one of its facts.
#[must_use]
pub fn record_mentions_name(record: &Record, name: &str) -> bool {
    record.stamp.principal.as_ref().is_some_and(|principal| principal.as_str() == name)
        || record.facts.values().any(|value| matches!(value, Value::Text(text) if text == name))
}
