//! Dockings 接入采集: the check of a device at a station, the permit to clear it, and what became of its files.
//!
//! A station that was offline enters all of this late. An entry then stands in the register, but does not replace what
//! people or other stations have said of the device since.

use strongroom_profile::{act::Act, topic::Topic};
use strongroom_types::{DeviceId, ItemId, Message, RecordSeq, Refusal, Rule, UnixMillis, limits, msg};

use crate::{
    base::{
        check::{self, check_text_length, require_text},
        record::{Fact, Value},
        step::Stop,
    },
    field::device::{
        add_findings_fact, append_plain_entry, append_register_entry, device_facts, history, read_for_docking,
        row::{ClockOffset, DeviceEvent},
        set_uningested_count_and_who_owes, units, write_custody_row, wrong_state_refusal,
    },
    item::{read_sealed, refuse_quarantined},
    keeping::standing::{self, ItemStatus},
    registers::decision::Decision,
    rulebook::in_force,
};

pub use super::row::DockDevice;

/// A larger clock offset is a finding. No profile sets this value yet.
const CLOCK_OFFSET_MS_MAX: u64 = 60_000;

/// Asks to delete from a device the files that these items were made of.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ClearDevice {
    #[n(0)]
    pub device: DeviceId,
    /// The station's name for the docking.
    #[n(1)]
    pub docking: String,
    #[n(2)]
    pub items: Vec<ItemId>,
}

/// Says what became of the files of a docking, once the station has sent all that it copied.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct FinishDocking {
    #[n(0)]
    pub device: DeviceId,
    #[n(1)]
    pub docking: String,
    /// When the docking began, by the station's clock.
    #[n(2)]
    pub docked_at: UnixMillis,
    /// Recordings that the station could not take.
    #[n(3)]
    pub un_ingested: u64,
    /// Files that it deleted; none where a power cut took the count.
    #[n(4)]
    pub deleted: Option<u64>,
}

/// Records the check at docking. Times that the device gave stay as they are; the offset only explains them.
pub(crate) fn record_docking(decision: &mut Decision<'_>, command: &DockDevice) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::DeviceDock)?;
    let docking = &command.docking;
    if docking.battery_percent.is_some_and(|percent| percent > 100) {
        return Err(Refusal::invalid(msg!("device-battery-out-of-range")).into());
    }
    let (device, mut row) = read_for_docking(decision, &who, &command.device)?;
    let rule = in_force::unit_citation_for_topic(decision.rows, &device.unit, Topic::DeviceCheck)?;
    if docking.offset_ms.is_some() {
        require_text(msg!("the-device-clock-reference"), &docking.against, &rule)?;
    }
    for text in docking.at_station.iter().flat_map(|said| [&said.id, &said.bay, &docking.against]) {
        check_text_length(Message::term("docking"), text)?;
    }
    let docked_at = docking.at_station.as_ref().and_then(|said| said.at);
    let was_seen = docking.at_station.as_ref().is_none_or(|said| said.via_folder.is_none());
    let is_current = was_seen && is_latest_docking(decision, &command.device, docked_at)?;
    if is_current {
        set_uningested_count_and_who_owes(decision, &command.device, &mut row, (docking.un_ingested, None), &rule)?;
    }
    let mut findings = Vec::new();
    if docking.offset_ms.is_some_and(|offset_ms| offset_ms.unsigned_abs() > CLOCK_OFFSET_MS_MAX) {
        findings.push("CLOCK_OFFSET".to_owned());
    }
    if docking.shows_time == Some(false) {
        findings.push("TIME_NOT_SHOWN".to_owned());
    }
    let mut facts = device_facts(&command.device, &device);
    facts.extend(docking.offset_ms.map(|offset_ms| (Fact::ClockOffset, offset_ms.to_string().into())));
    facts.insert(Fact::UnIngested, docking.un_ingested.into());
    add_findings_fact(&mut facts, &findings);
    if is_current {
        row.clock = docking.offset_ms.map(|offset_ms| ClockOffset {
            offset_ms,
            measured_at: decision.wall,
            against: docking.against.clone(),
            entry: row.entries,
        });
    }
    append_register_entry(
        decision,
        &command.device,
        &mut row,
        (Some(who.id), DeviceEvent::Docked(docking.clone())),
        None,
        findings,
    );
    write_custody_row(decision.rows, &command.device, &row);
    Ok(decision.append_record(Act::DeviceDock, &rule, Vec::new(), facts))
}

/// The record comes before the deletion, so that no file goes without one. It stands in the history of each item.
pub(crate) fn record_file_deletion(decision: &mut Decision<'_>, command: &ClearDevice) -> Result<RecordSeq, Stop> {
    let station = decision.authorize(Act::DeviceClear)?;
    check_text_length(Message::term("docking"), &command.docking)?;
    let (device, row) = read_for_docking(decision, &station, &command.device)?;
    let rule = in_force::unit_citation_for_topic(decision.rows, &device.unit, Topic::DeviceCheck)?;
    if !(1..=limits::BATCH_ITEMS_MAX).contains(&command.items.len()) {
        return Err(Refusal::invalid(msg!("clearing-item-count", max = limits::BATCH_ITEMS_MAX)).into());
    }
    if history::is_under_seal(&*decision.rows, &command.device, &row.place)? {
        return Err(wrong_state_refusal(&command.device, &row, msg!("clearing-device-sealed"), Rule::B10).into());
    }
    for id in &command.items {
        let is_lost = match standing::item_status(&*decision.rows, *id)? {
            // The card is one more copy of what must be gone.
            Some(ItemStatus::Removed(_)) => continue,
            Some(ItemStatus::Lost(_)) => true,
            Some(ItemStatus::Disposed(_) | ItemStatus::Stored(_)) | None => false,
        };
        let item = read_sealed(&*decision.rows, *id)?;
        units::check_sender_may_ingest(&*decision.rows, &station, &item.description)?;
        if !item.has_returned_after_disposal() {
            refuse_quarantined(*id, &item)?;
        }
        if is_lost {
            let message = msg!("item-bytes-lost", item = id);
            let remedy = msg!("hint-recover-from-this-file");
            refuse!(WrongState, Rule::G1, message, remedy);
        }
    }
    let mut facts = facts!(..device_facts(&command.device, &device), Count = command.items.len() as u64);
    facts.extend(docking_form_fact(&command.docking, None));
    Ok(decision.append_record(Act::DeviceClear, &rule, command.items.clone(), facts))
}

pub(crate) fn finish_docking(decision: &mut Decision<'_>, command: &FinishDocking) -> Result<RecordSeq, Stop> {
    let station = decision.authorize(Act::DeviceFinishDocking)?;
    check_text_length(Message::term("docking"), &command.docking)?;
    let (device, mut row) = read_for_docking(decision, &station, &command.device)?;
    let rule = in_force::unit_citation_for_topic(decision.rows, &device.unit, Topic::DeviceCheck)?;
    if is_latest_docking(decision, &command.device, Some(command.docked_at))? {
        set_uningested_count_and_who_owes(decision, &command.device, &mut row, (command.un_ingested, None), &rule)?;
    }
    let mut facts = facts!(..device_facts(&command.device, &device), UnIngested = command.un_ingested);
    facts.extend(docking_form_fact(&command.docking, command.deleted));
    let what = DeviceEvent::DockingFinished(command.docking.clone(), command.un_ingested, command.deleted);
    append_plain_entry(decision, &command.device, &mut row, Some(station.id), what);
    write_custody_row(decision.rows, &command.device, &row);
    Ok(decision.append_record(Act::DeviceFinishDocking, &rule, Vec::new(), facts))
}

/// Whether a docking is the newest word on what the device holds.
fn is_latest_docking(decision: &Decision<'_>, id: &DeviceId, docked_at: Option<UnixMillis>) -> Result<bool, Stop> {
    match docked_at {
        Some(at) => Ok(!history::has_docked_or_moved_since(&*decision.rows, id, at)?),
        None => Ok(true),
    }
}

fn docking_form_fact(docking: &str, deleted: Option<u64>) -> Option<(Fact, Value)> {
    let lines = [("docking", Some(docking.to_owned())), ("deleted", deleted.map(|count| count.to_string()))];
    let lines = lines.into_iter().filter_map(|(name, text)| Some((name.to_owned(), text?))).collect();
    check::render_form_fields(&lines).map(|form| (Fact::Form, form.into()))
}
