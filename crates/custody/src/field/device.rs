//! The device register 设备台账: who holds a device. At every time this is exactly one person or place.
//!
//! A device changes hands in two steps, the giver's and the receiver's (R-001-9). Until the second step the giver still
//! holds it. Each step appends an entry; an entry is never edited, only corrected by a later one. Anything odd becomes
//! a finding. A person who still owes a device or recordings gets no clearance (R-000-3).
//!
//! ```text
//!            issue + accept            hand-over + accept
//!   store ───────────────▶ person ─────────────────────▶ person
//!     ▲  ◀─────────────────  │
//!     │    return + accept    │ report-loss (from anywhere)
//!     │ repair                ▼
//!     ├────────▶ repair      lost
//!     └──────────── restore ──┘
//! ```
//!
//! A device that may hold a state secret is not docked but sealed in an envelope, wherever it is. Only the secrecy
//! office brings it back to the store (requirements B10).

pub mod docking;
pub mod history;
pub mod numbers;
pub mod row;
pub mod units;

use strongroom_profile::Source;
use strongroom_types::{
    Cite, DeviceId, Message, PrincipalId, Reason, RecordSeq, Refusal, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        cluster::newest_first_key,
        record::{Fact, Facts},
        step::Stop,
    },
    field::device::row::{DeviceCustodyRow, DeviceEntry, DeviceEvent, DeviceLocation, LocationInterval, Tie},
    registers::{
        access::{PrincipalRow, require_within_unit},
        decision::Decision,
        equipment::{DEVICES, DeviceRow},
    },
};

pub use row::{
    AnswerOffer, ConfirmFault, CorrectEntry, OfferDevice, ReportFault, ReportLoss, RestoreDevice, SealDevice,
    SendToRepair,
};

/// Where each device is.
pub const DEVICE_CUSTODY: Table<DeviceId, DeviceCustodyRow> = Table::new(45, "device_custody");

/// Register entries of each device, counted from 0. They are never changed or removed.
pub const DEVICE_ENTRIES: Table<(DeviceId, u64), DeviceEntry> = Table::new(46, "device_entries");
/// How often each device was sealed as a suspected state secret. A station withholds what it took before the last time.
pub const SEALINGS: Table<DeviceId, u64> = Table::new(213, "device_sealings");

/// The records of faults and losses, newest first: a month's report finds them without reading the ledger.
pub const DEVICE_INCIDENTS: Table<u64, RecordSeq> = Table::new(248, "device_incidents");

/// Devices that a person holds, owes recordings on, or held when they were lost or sealed.
pub const DEVICES_OF: Table<(PrincipalId, DeviceId), Tie> = Table::new(47, "devices_of");

/// Begins the register of a new device.
pub(crate) fn create_custody_row(
    decision: &mut Decision<'_>,
    id: &DeviceId,
    by: Option<PrincipalId>,
    keeper: Option<PrincipalId>,
) {
    let mut row = DeviceCustodyRow { custodian: keeper, ..new_custody_row(decision.wall) };
    append_register_entry(
        decision,
        id,
        &mut row,
        (by, DeviceEvent::Registered),
        Some(DeviceLocation::Store),
        Vec::new(),
    );
    write_custody_row(decision.rows, id, &row);
}

pub fn read_custody_row(rows: &(impl Rows + ?Sized), id: &DeviceId) -> Result<DeviceCustodyRow, RowError> {
    // Early clusters registered devices without this row: they count as in the store from the beginning.
    Ok(DEVICE_CUSTODY.read(rows, id)?.unwrap_or_else(|| new_custody_row(UnixMillis(0))))
}

/// The periods that a device spent in one place, from its entries in order. Each begins where the one before ends.
#[must_use]
pub fn location_intervals<'a>(entries: impl IntoIterator<Item = &'a DeviceEntry>) -> Vec<LocationInterval> {
    let mut intervals: Vec<LocationInterval> = Vec::new();
    for entry in entries {
        let Some(place) = &entry.moved_to else { continue };
        if let Some(last) = intervals.last_mut() {
            last.until = Some(entry.at);
        }
        intervals.push(LocationInterval { place: place.clone(), from: entry.at, until: None });
    }
    intervals
}

pub(crate) fn write_custody_row(rows: &mut dyn Rows, id: &DeviceId, row: &DeviceCustodyRow) {
    DEVICE_CUSTODY.write(rows, id, row);
}

/// Appends an entry without a move or a finding. It refers to the record that is appended next.
pub(crate) fn append_plain_entry(
    decision: &mut Decision<'_>,
    id: &DeviceId,
    row: &mut DeviceCustodyRow,
    by: Option<PrincipalId>,
    what: DeviceEvent,
) {
    append_register_entry(decision, id, row, (by, what), None, Vec::new());
}

fn append_register_entry(
    decision: &mut Decision<'_>,
    id: &DeviceId,
    row: &mut DeviceCustodyRow,
    (by, what): (Option<PrincipalId>, DeviceEvent),
    moved_to: Option<DeviceLocation>,
    findings: Vec<String>,
) {
    let entry = DeviceEntry { at: decision.wall, by, seq: decision.next_seq(), what, moved_to, findings };
    DEVICE_ENTRIES.write(decision.rows, &(id.clone(), row.entries), &entry);
    if entry.what.is_incident() {
        DEVICE_INCIDENTS.write(decision.rows, &newest_first_key(entry.seq.0), &entry.seq);
    }
    row.entries += 1;
}

/// Moves a device: one interval ends and the next begins at the same time.
pub(super) fn move_to_location(
    decision: &mut Decision<'_>,
    id: &DeviceId,
    row: &mut DeviceCustodyRow,
    entry: (Option<PrincipalId>, DeviceEvent),
    to: DeviceLocation,
    findings: Vec<String>,
) {
    append_register_entry(decision, id, row, entry, Some(to.clone()), findings);
    let before = std::mem::replace(&mut row.place, to);
    row.since = decision.wall;
    let holders = [&before, &row.place].into_iter().filter_map(|place| match place {
        DeviceLocation::Person(person)
        | DeviceLocation::Lost(Some(person))
        | DeviceLocation::Sealed(Some(person), _) => Some(person),
        DeviceLocation::Store
        | DeviceLocation::Repair(_)
        | DeviceLocation::Lost(None)
        | DeviceLocation::Sealed(None, _) => None,
    });
    for person in holders.chain(&row.owing).chain(row.accessories.iter().map(|one| &one.with)) {
        update_person_device_tie(decision.rows, person, id, row);
    }
}

/// Notes how many recordings on the device are not ingested. If there are any, the giver owes them, or else the holder.
/// If there are none, nobody owes any.
pub(super) fn set_uningested_count_and_who_owes(
    decision: &mut Decision<'_>,
    id: &DeviceId,
    row: &mut DeviceCustodyRow,
    (un_ingested, giver): (u64, Option<&PrincipalId>),
    rule: &Source,
) -> Result<(), Stop> {
    row.un_ingested = Some(un_ingested);
    if un_ingested == 0 {
        for person in std::mem::take(&mut row.owing) {
            update_person_device_tie(decision.rows, &person, id, row);
        }
        return Ok(());
    }
    let holder = match &row.place {
        DeviceLocation::Person(person) => Some(person),
        DeviceLocation::Store | DeviceLocation::Repair(_) | DeviceLocation::Lost(_) | DeviceLocation::Sealed(..) => {
            None
        }
    };
    let Some(person) = giver.or(holder).cloned() else { return Ok(()) };
    if !row.owing.contains(&person) {
        if row.owing.len() >= limits::DEVICE_OWING_MAX {
            refuse!(
                WrongState,
                rule,
                msg!("device-too-many-pending-holders", count = row.owing.len(), device = id),
                msg!("hint-ingest-before-device-handover")
            );
        }
        row.owing.push(person.clone());
        update_person_device_tie(decision.rows, &person, id, row);
    }
    Ok(())
}

/// Stores what ties a person to a device now.
pub(super) fn update_person_device_tie(
    rows: &mut dyn Rows,
    person: &PrincipalId,
    id: &DeviceId,
    row: &DeviceCustodyRow,
) {
    let owes = row.owing.contains(person);
    let with = |holder: &Option<PrincipalId>| owes || holder.as_ref() == Some(person);
    let tie = match &row.place {
        DeviceLocation::Person(holder) if holder == person => Some(Tie::Holds),
        DeviceLocation::Lost(holder) => with(holder).then_some(Tie::Lost),
        DeviceLocation::Sealed(holder, _) => with(holder).then_some(Tie::Sealed),
        DeviceLocation::Store | DeviceLocation::Person(_) | DeviceLocation::Repair(_) if owes => {
            Some(Tie::OwesRecordings)
        }
        DeviceLocation::Store | DeviceLocation::Person(_) | DeviceLocation::Repair(_) => {
            row.accessories.iter().any(|one| one.with == *person).then_some(Tie::OwesAccessories)
        }
    };
    let key = (person.clone(), id.clone());
    match tie {
        Some(tie) => DEVICES_OF.write(rows, &key, &tie),
        None => DEVICES_OF.remove(rows, &key),
    }
}

/// A device in the store that nobody has checked yet.
const fn new_custody_row(since: UnixMillis) -> DeviceCustodyRow {
    DeviceCustodyRow {
        place: DeviceLocation::Store,
        since,
        offer: None,
        entries: 0,
        fault: None,
        clock: None,
        un_ingested: None,
        owing: Vec::new(),
        collected: None,
        custodian: None,
        accessories: Vec::new(),
    }
}

pub(super) fn read_if_in_callers_unit(
    decision: &Decision<'_>,
    who: &PrincipalRow,
    id: &DeviceId,
) -> Result<(DeviceRow, DeviceCustodyRow), Stop> {
    let device =
        DEVICES.read(&*decision.rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-device", device = id)))?;
    require_within_unit(who, &device.unit)?;
    let row = read_custody_row(&*decision.rows, id)?;
    Ok((device, row))
}

/// As [`read_if_in_callers_unit`], but a station reaches every camera.
fn read_for_docking(
    decision: &Decision<'_>,
    who: &PrincipalRow,
    id: &DeviceId,
) -> Result<(DeviceRow, DeviceCustodyRow), Stop> {
    let rows = &*decision.rows;
    match DEVICES.read(rows, id)? {
        Some(device) if units::may_ingest_from_camera(rows, who, id)? => Ok((device, read_custody_row(rows, id)?)),
        Some(_) | None => read_if_in_callers_unit(decision, who, id),
    }
}

pub(super) fn wrong_state_refusal<'a>(
    id: &DeviceId,
    row: &DeviceCustodyRow,
    what: Message,
    rule: impl Into<Cite<'a>>,
) -> Refusal {
    let state = match row.place.holder() {
        "" => Message::term(row.place.name()),
        holder => msg!("with-remark", subject = Message::term(row.place.name()), remark = holder),
    };
    Refusal::new(
        Reason::WrongState,
        rule,
        msg!("device-wrong-state", device = id, problem = what),
        msg!("hint-see-device-ledger", state, device = id),
    )
}

pub(super) fn device_facts(id: &DeviceId, device: &DeviceRow) -> Facts {
    facts!(Device = id.as_str(), Unit = device.unit.as_str())
}

pub(crate) fn add_findings_fact(facts: &mut Facts, findings: &[String]) {
    if !findings.is_empty() {
        facts.insert(Fact::Finding, findings.join(" ").into());
    }
}
