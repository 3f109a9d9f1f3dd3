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

use strongroom_profile::{Source, act::Act, topic::Topic, words::check_label_name};
use strongroom_types::{
    Cite, DeviceId, Joint, Message, PrincipalId, Reason, RecordSeq, Refusal, Role, UnixMillis, argument, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{
        check::{self, check_text, field_missing, refuse_future, required},
        cluster::newest_first,
        record::{Fact, Facts},
        step::Stop,
    },
    field::{
        activity,
        device::row::{
            Accessory, Collected, DeviceCustodyRow, DeviceEntry, Interval, Offer, OpenFault, Place, Tie, Way, What,
        },
        keeper, notice,
    },
    registers::{
        access::{self, PrincipalRow, different_person, within_unit},
        decision::Decision,
        equipment::{DEVICES, DeviceRow},
    },
    rulebook::in_force,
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

/// The giver's step: issue, hand-over or return.
pub(crate) fn offer(decision: &mut Decision<'_>, command: &OfferDevice) -> Result<RecordSeq, Stop> {
    let giver = decision.authorize(command.way.act())?;
    check_text(Message::term("accessories"), &command.accessories)?;
    check_text(msg!("the-device-content"), &command.content)?;
    let (device, mut row) = own(decision, &giver, &command.device)?;
    let rule = in_force::rule_of(decision.rows, &device.unit, Topic::DeviceCustody)?;
    if let Some(offer) = &row.offer {
        return Err(under_way(&command.device, offer, &rule).into());
    }
    check_way(decision, &giver, command, (&device, &row), &rule)?;
    let offer = Offer {
        way: command.way,
        by: giver.id.clone(),
        to: command.to.clone(),
        at: decision.wall,
        un_ingested: command.un_ingested,
        accessories: command.accessories.clone(),
    };
    let mut facts = facts!(..facts(&command.device, &device), Holder = row.place.holder());
    if let Some(to) = &command.to {
        facts.insert(Fact::Receiver, to.as_str().into());
    }
    if let Some(count) = command.un_ingested {
        facts.insert(Fact::UnIngested, count.into());
    }
    row.offer = Some(offer.clone());
    let what = What::Offered(offer, command.accessories.clone(), command.content.clone());
    enter(decision, &command.device, &mut row, Some(giver.id), what);
    write(decision.rows, &command.device, &row);
    Ok(decision.record(command.way.act(), &rule, Vec::new(), facts))
}

/// The receiver's step. If they accept, the device is theirs from now on.
pub(crate) fn answer(decision: &mut Decision<'_>, command: &AnswerOffer) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::DeviceAccept)?;
    let (device, mut row) = own(decision, &who, &command.device)?;
    let rule = in_force::rule_of(decision.rows, &device.unit, Topic::DeviceCustody)?;
    let Some(offer) = row.offer.take() else {
        refuse!(
            WrongState,
            &rule,
            msg!("device-handover-not-offered", device = command.device),
            msg!("hint-offer-device-first")
        );
    };
    let mut facts = facts!(..facts(&command.device, &device), Way = offer.way.name(), Receiver = who.id.as_str());
    match &command.declined {
        Some(why) => {
            required(msg!("the-device-decline-reason"), why, &rule)?;
            refuse_bystander(decision, &who, (&device, &row), &offer, &rule)?;
            facts.insert(Fact::State, "declined".into());
            facts.insert(Fact::ReasonGiven, why.as_str().into());
            enter(decision, &command.device, &mut row, Some(who.id), What::Declined(why.clone()));
        }
        None => {
            check_receiver(decision, &who, (&device, &row), &offer, &rule)?;
            facts.insert(Fact::State, "taken".into());
            take(decision, &command.device, &mut row, &offer, &who, &rule)?;
        }
    }
    write(decision.rows, &command.device, &row);
    Ok(decision.record(Act::DeviceAccept, &rule, Vec::new(), facts))
}

fn take(
    decision: &mut Decision<'_>,
    id: &DeviceId,
    row: &mut DeviceCustodyRow,
    offer: &Offer,
    receiver: &PrincipalRow,
    rule: &Source,
) -> Result<(), Stop> {
    let to = match offer.way {
        Way::Issue | Way::HandOver => {
            check_room(decision.rows, &receiver.id)?;
            Place::Person(receiver.id.clone())
        }
        Way::Return => {
            row.collected = Some(Collected { at: decision.wall, by: receiver.id.clone() });
            Place::Store
        }
    };
    let mut findings = Vec::new();
    if let (Way::HandOver | Way::Return, Some(count)) = (offer.way, offer.un_ingested) {
        looked(decision, id, row, (count, Some(&offer.by)), rule)?;
        if count > 0 {
            findings.push("UN_INGESTED_AT_HAND_OVER".to_owned());
        }
    }
    if hand_accessories(row, offer, receiver) {
        findings.push("ACCESSORIES_NOT_RETURNED".to_owned());
    }
    let entry = (Some(receiver.id.clone()), What::Taken(offer.way));
    move_to(decision, id, row, entry, to, findings);
    Ok(())
}

/// Takes the accessories that go along with a device off the giver's list. Unless the device is returned, they go on
/// the receiver's. Returns whether the giver still owes others.
fn hand_accessories(row: &mut DeviceCustodyRow, offer: &Offer, receiver: &PrincipalRow) -> bool {
    let along: Vec<_> = row::accessories(&offer.accessories).collect();
    row.accessories.retain(|one| one.with != offer.by || !along.contains(&one.name.as_str()));
    let owes = row.accessories.iter().any(|one| one.with == offer.by);
    if offer.way != Way::Return {
        let with = |name: &&str| Accessory { name: (*name).to_owned(), with: receiver.id.clone() };
        row.accessories.extend(along.iter().map(with));
    }
    owes
}

pub(crate) fn report_loss(decision: &mut Decision<'_>, command: &ReportLoss) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::DeviceReportLoss)?;
    let (device, mut row) = own(decision, &who, &command.device)?;
    let rule = in_force::rule_of(decision.rows, &device.unit, Topic::DeviceCustody)?;
    required(msg!("the-device-loss-circumstances"), &command.circumstances, &rule)?;
    if let Place::Lost(_) = row.place {
        return Err(wrong_place(&command.device, &row, msg!("device-already-lost"), &rule).into());
    }
    refuse_outsider(decision, &who, &device, &row, &rule)?;
    refuse_future(command.noticed_at, decision.wall)?;
    let holder = match &row.place {
        Place::Person(person) | Place::Sealed(Some(person), _) => Some(person.clone()),
        Place::Store | Place::Repair(_) | Place::Lost(_) | Place::Sealed(None, _) => None,
    };
    let mut facts = facts(&command.device, &device);
    facts.insert(Fact::Holder, row.place.holder().into());
    facts.insert(Fact::At, command.noticed_at.into());
    facts.insert(Fact::ReasonGiven, command.circumstances.as_str().into());
    let mut findings = vec!["DEVICE_LOST".to_owned()];
    if row.un_ingested != Some(0) {
        findings.push("RECORDINGS_MAY_BE_LOST".to_owned());
    }
    facts.insert(Fact::Finding, findings.join(" ").into());
    row.offer = None;
    notice::give(decision, &device.unit, "DEVICE_LOST", None, Some(&command.device))?;
    let what = What::Lost(command.noticed_at, command.circumstances.clone());
    move_to(decision, &command.device, &mut row, (Some(who.id), what), Place::Lost(holder), findings);
    write(decision.rows, &command.device, &row);
    Ok(decision.record(Act::DeviceReportLoss, &rule, Vec::new(), facts))
}

pub(crate) fn report_fault(decision: &mut Decision<'_>, command: &ReportFault) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::DeviceReportFault)?;
    let (device, mut row) = own(decision, &who, &command.device)?;
    let rule = in_force::rule_of(decision.rows, &device.unit, Topic::DeviceFault)?;
    required(msg!("the-device-fault"), &command.fault, &rule)?;
    required(Message::term("reported-to"), &command.reported_to, &rule)?;
    refuse_outsider(decision, &who, &device, &row, &rule)?;
    refuse_future(command.found_at, decision.wall)?;
    // While a fault is open, further reports belong to it.
    if row.fault.is_none() {
        row.fault = Some(OpenFault { entry: row.entries, by: who.id.clone(), confirmed: false });
    }
    let mut facts = facts(&command.device, &device);
    facts.insert(Fact::Entry, row.entries.into());
    facts.insert(Fact::At, command.found_at.into());
    facts.insert(Fact::ReasonGiven, command.fault.as_str().into());
    facts.insert(Fact::ReportedTo, command.reported_to.as_str().into());
    let what = What::Fault(command.found_at, command.fault.clone(), command.reported_to.clone());
    enter(decision, &command.device, &mut row, Some(who.id), what);
    write(decision.rows, &command.device, &row);
    Ok(decision.record(Act::DeviceReportFault, &rule, Vec::new(), facts))
}

pub(crate) fn confirm_fault(decision: &mut Decision<'_>, command: &ConfirmFault) -> Result<RecordSeq, Stop> {
    let head = decision.authorize(Act::DeviceConfirmFault)?;
    let (device, mut row) = own(decision, &head, &command.device)?;
    let rule = in_force::rule_of(decision.rows, &device.unit, Topic::DeviceFault)?;
    let entry = match &mut row.fault {
        None => return Err(wrong_place(&command.device, &row, msg!("device-fault-not-reported"), &rule).into()),
        Some(fault) if fault.confirmed => {
            return Err(wrong_place(&command.device, &row, msg!("device-fault-already-confirmed"), &rule).into());
        }
        Some(fault) => {
            different_person(&head.id, &fault.by, msg!("device-fault-confirm-same-person"))?;
            fault.confirmed = true;
            fault.entry
        }
    };
    let facts = facts!(..facts(&command.device, &device), Entry = entry);
    enter(decision, &command.device, &mut row, Some(head.id), What::FaultConfirmed(entry));
    write(decision.rows, &command.device, &row);
    Ok(decision.record(Act::DeviceConfirmFault, &rule, Vec::new(), facts))
}

/// Sends a device to a repairer. First it must be said whether recordings are still on it (R-001-16).
pub(crate) fn repair(decision: &mut Decision<'_>, command: &SendToRepair) -> Result<RecordSeq, Stop> {
    let custodian = decision.authorize(Act::DeviceRepair)?;
    check_text(msg!("the-device-fault-explanation"), &command.explanation)?;
    let (device, mut row) = own(decision, &custodian, &command.device)?;
    let rule = in_force::rule_of(decision.rows, &device.unit, Topic::DeviceFault)?;
    required(msg!("the-device-repairer"), &command.repairer, &rule)?;
    keeper::require(decision.rows, &custodian, &device.unit, &row, decision.wall)?;
    if row.place != Place::Store || row.offer.is_some() {
        return Err(wrong_place(&command.device, &row, msg!("device-repair-not-in-store"), &rule).into());
    }
    if !row.fault.as_ref().is_some_and(|fault| fault.confirmed) {
        return Err(wrong_place(&command.device, &row, msg!("device-fault-not-confirmed"), &rule).into());
    }
    let Some(count) = command.un_ingested else { return Err(recordings_not_said(&rule).into()) };
    let mut findings = Vec::new();
    if count > 0 {
        required(msg!("the-repair-without-ingest-reason"), &command.explanation, &rule)?;
        findings.push("UN_INGESTED_AT_REPAIR".to_owned());
    }
    looked(decision, &command.device, &mut row, (count, None), &rule)?;
    let mut facts = facts(&command.device, &device);
    facts.insert(Fact::UnIngested, count.into());
    facts.insert(Fact::Receiver, command.repairer.as_str().into());
    facts.insert(Fact::ReasonGiven, command.explanation.as_str().into());
    finding_fact(&mut facts, &findings);
    let what = What::Repair(count, command.explanation.clone());
    let to = Place::Repair(command.repairer.clone());
    move_to(decision, &command.device, &mut row, (Some(custodian.id), what), to, findings);
    write(decision.rows, &command.device, &row);
    Ok(decision.record(Act::DeviceRepair, &rule, Vec::new(), facts))
}

pub(crate) fn restore(decision: &mut Decision<'_>, command: &RestoreDevice) -> Result<RecordSeq, Stop> {
    let custodian = decision.authorize(Act::DeviceRestore)?;
    let (device, mut row) = own(decision, &custodian, &command.device)?;
    let rule = in_force::rule_of(decision.rows, &device.unit, Topic::DeviceFault)?;
    required(msg!("the-device-note"), &command.note, &rule)?;
    match row.place {
        // Only the secrecy office decides whether it holds a secret.
        Place::Sealed(..) if custodian.roles.contains(&Role::Secrecy) => {}
        Place::Sealed(..) => {
            let message = msg!("device-unseal-needs-secrecy-office", device = command.device);
            return Err(not_yours(message, msg!("hint-ask-secrecy-office"), "B10").into());
        }
        Place::Store | Place::Person(_) | Place::Repair(_) | Place::Lost(_) => {
            if !custodian.roles.contains(&Role::Custodian) {
                let message = msg!("device-restore-needs-custodian", device = command.device);
                return Err(not_yours(message, msg!("hint-ask-device-custodian"), &rule).into());
            }
            keeper::require(decision.rows, &custodian, &device.unit, &row, decision.wall)?;
        }
    }
    match row.place {
        Place::Repair(_) => row.fault = None,
        Place::Lost(_) | Place::Sealed(..) => {}
        Place::Store | Place::Person(_) => {
            return Err(wrong_place(&command.device, &row, msg!("device-nothing-to-restore"), &rule).into());
        }
    }
    let facts =
        facts!(..facts(&command.device, &device), Holder = row.place.holder(), ReasonGiven = command.note.as_str());
    if let Place::Lost(Some(person)) | Place::Sealed(Some(person), _) = &row.place {
        // What went with it was lost or sealed with it, and comes back with it.
        row.accessories.retain(|one| one.with != *person);
    }
    let entry = (Some(custodian.id), What::Restored(command.note.clone()));
    move_to(decision, &command.device, &mut row, entry, Place::Store, Vec::new());
    write(decision.rows, &command.device, &row);
    Ok(decision.record(Act::DeviceRestore, &rule, Vec::new(), facts))
}

/// Records that a device was sealed instead of docked. Its recordings are never ingested, so the people who had it no
/// longer owe them. This record explains why they are missing, and the head of the unit is told.
pub(crate) fn seal(decision: &mut Decision<'_>, command: &SealDevice) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::SecretSealDevice)?;
    required(msg!("the-envelope-seal-number"), &command.envelope, "B10")?;
    check::check_reason(&command.reason)?;
    let (device, mut row) = own(decision, &who, &command.device)?;
    if matches!(row.place, Place::Sealed(..) | Place::Lost(_)) {
        return Err(wrong_place(&command.device, &row, msg!("device-seal-not-at-hand"), "B10").into());
    }
    // A station, the legal office and the secrecy office may report this too. The finder is always named.
    if ![Role::Station, Role::Legal, Role::Secrecy].iter().any(|role| who.roles.contains(role)) {
        refuse_outsider(decision, &who, &device, &row, "B10")?;
    }
    let finder = access::principal(decision.rows, &command.found_by)?.filter(|known| known.revoked_at.is_none());
    let finder =
        finder.ok_or_else(|| Refusal::not_found(msg!("the-unrevoked-principal", principal = command.found_by)))?;
    within_unit(&finder, &device.unit)?;
    let holder = match &row.place {
        Place::Person(person) => Some(person.clone()),
        Place::Store | Place::Repair(_) | Place::Lost(_) | Place::Sealed(..) => None,
    };
    let mut facts = facts(&command.device, &device);
    facts.insert(Fact::Envelope, command.envelope.as_str().into());
    facts.insert(Fact::Principal, command.found_by.as_str().into());
    facts.insert(Fact::Holder, row.place.holder().into());
    facts.insert(Fact::ReasonGiven, command.reason.as_str().into());
    let findings = vec!["DEVICE_SEALED_SECRET".to_owned()];
    finding_fact(&mut facts, &findings);
    if let Some(id) = &command.activity {
        activity::note_sealed(decision, &device.unit, id, &command.device)?;
        facts.insert(Fact::Activity, id.as_str().into());
    }
    row.offer = None;
    row.un_ingested = None;
    notice::give(decision, &device.unit, "DEVICE_SEALED_SECRET", None, Some(&command.device))?;
    let what = What::Sealed(command.envelope.clone(), command.found_by.clone(), command.reason.clone());
    let to = Place::Sealed(holder, command.envelope.clone());
    move_to(decision, &command.device, &mut row, (Some(who.id), what), to, findings);
    write(decision.rows, &command.device, &row);
    if decision.rules.knows_standings() {
        let count = SEALINGS.read(&*decision.rows, &command.device)?.unwrap_or(0);
        SEALINGS.write(decision.rows, &command.device, &(count + 1));
    }
    Ok(decision.record(Act::SecretSealDevice, "B10", Vec::new(), facts))
}

/// Appends a correction to an entry; the entry itself stays (R-001-9).
pub(crate) fn correct(decision: &mut Decision<'_>, command: &CorrectEntry) -> Result<RecordSeq, Stop> {
    let custodian = decision.authorize(Act::DeviceCorrect)?;
    check_label_name(&command.field)?;
    let (device, mut row) = own(decision, &custodian, &command.device)?;
    let rule = in_force::rule_of(decision.rows, &device.unit, Topic::DeviceCustody)?;
    required(msg!("the-device-corrected-value"), &command.value, &rule)?;
    required(msg!("the-reason"), &command.reason, &rule)?;
    keeper::require(decision.rows, &custodian, &device.unit, &row, decision.wall)?;
    if command.entry >= row.entries {
        return Err(Refusal::not_found(msg!(
            "the-device-ledger-entry",
            entry = command.entry,
            device = command.device
        ))
        .into());
    }
    let mut facts = facts(&command.device, &device);
    facts.insert(Fact::Entry, command.entry.into());
    facts.insert(Fact::Field, command.field.as_str().into());
    facts.insert(Fact::FieldValue, command.value.as_str().into());
    facts.insert(Fact::ReasonGiven, command.reason.as_str().into());
    if command.field == "accessories" {
        correct_accessories(decision, command, &mut row)?;
    }
    let (field, value, reason) = (command.field.clone(), command.value.clone(), command.reason.clone());
    let what = What::Corrected(command.entry, field, value, reason);
    enter(decision, &command.device, &mut row, Some(custodian.id), what);
    write(decision.rows, &command.device, &row);
    Ok(decision.record(Act::DeviceCorrect, &rule, Vec::new(), facts))
}

/// What an entry says of accessories decides who owes any: those of a return are returned, also if they came later, and
/// who was issued a device owes no others than the entry of that names.
fn correct_accessories(
    decision: &mut Decision<'_>,
    command: &CorrectEntry,
    row: &mut DeviceCustodyRow,
) -> Result<(), Stop> {
    let entry = DEVICE_ENTRIES.read(decision.rows, &(command.device.clone(), command.entry))?;
    let Some(What::Offered(offer, ..)) = entry.map(|entry| entry.what) else { return Ok(()) };
    let right: Vec<_> = row::accessories(&command.value).collect();
    let is_right = |one: &Accessory| right.contains(&one.name.as_str());
    let settled = |one: &Accessory| match offer.way {
        Way::Return => one.with == offer.by && is_right(one),
        Way::Issue | Way::HandOver => Some(&one.with) == offer.to.as_ref() && !is_right(one),
    };
    let before = row.accessories.clone();
    row.accessories.retain(|one| !settled(one));
    for one in &before {
        tie(decision.rows, &one.with, &command.device, row);
    }
    Ok(())
}

/// Begins the register of a new device.
pub(crate) fn begin(decision: &mut Decision<'_>, id: &DeviceId, by: Option<PrincipalId>, keeper: Option<PrincipalId>) {
    let mut row = DeviceCustodyRow { custodian: keeper, ..unseen(decision.wall) };
    append(decision, id, &mut row, (by, What::Registered), Some(Place::Store), Vec::new());
    write(decision.rows, id, &row);
}

pub fn custody(rows: &(impl Rows + ?Sized), id: &DeviceId) -> Result<DeviceCustodyRow, RowError> {
    // Early clusters registered devices without this row: they count as in the store from the beginning.
    Ok(DEVICE_CUSTODY.read(rows, id)?.unwrap_or_else(|| unseen(UnixMillis(0))))
}

/// The periods that a device spent in one place, from its entries in order. Each begins where the one before ends.
#[must_use]
pub fn intervals<'a>(entries: impl IntoIterator<Item = &'a DeviceEntry>) -> Vec<Interval> {
    let mut intervals: Vec<Interval> = Vec::new();
    for entry in entries {
        let Some(place) = &entry.moved_to else { continue };
        if let Some(last) = intervals.last_mut() {
            last.until = Some(entry.at);
        }
        intervals.push(Interval { place: place.clone(), from: entry.at, until: None });
    }
    intervals
}

pub(crate) fn write(rows: &mut dyn Rows, id: &DeviceId, row: &DeviceCustodyRow) {
    DEVICE_CUSTODY.write(rows, id, row);
}

/// Appends an entry without a move or a finding. It refers to the record that is appended next.
pub(crate) fn enter(
    decision: &mut Decision<'_>,
    id: &DeviceId,
    row: &mut DeviceCustodyRow,
    by: Option<PrincipalId>,
    what: What,
) {
    append(decision, id, row, (by, what), None, Vec::new());
}

fn append(
    decision: &mut Decision<'_>,
    id: &DeviceId,
    row: &mut DeviceCustodyRow,
    (by, what): (Option<PrincipalId>, What),
    moved_to: Option<Place>,
    findings: Vec<String>,
) {
    let entry = DeviceEntry { at: decision.wall, by, seq: decision.next_seq(), what, moved_to, findings };
    DEVICE_ENTRIES.write(decision.rows, &(id.clone(), row.entries), &entry);
    if entry.what.is_incident() {
        DEVICE_INCIDENTS.write(decision.rows, &newest_first(entry.seq.0), &entry.seq);
    }
    row.entries += 1;
}

/// Moves a device: one interval ends and the next begins at the same time.
fn move_to(
    decision: &mut Decision<'_>,
    id: &DeviceId,
    row: &mut DeviceCustodyRow,
    entry: (Option<PrincipalId>, What),
    to: Place,
    findings: Vec<String>,
) {
    append(decision, id, row, entry, Some(to.clone()), findings);
    let before = std::mem::replace(&mut row.place, to);
    row.since = decision.wall;
    let holders = [&before, &row.place].into_iter().filter_map(|place| match place {
        Place::Person(person) | Place::Lost(Some(person)) | Place::Sealed(Some(person), _) => Some(person),
        Place::Store | Place::Repair(_) | Place::Lost(None) | Place::Sealed(None, _) => None,
    });
    for person in holders.chain(&row.owing).chain(row.accessories.iter().map(|one| &one.with)) {
        tie(decision.rows, person, id, row);
    }
}

/// Notes how many recordings on the device are not ingested. If there are any, the giver owes them, or else the holder.
/// If there are none, nobody owes any.
fn looked(
    decision: &mut Decision<'_>,
    id: &DeviceId,
    row: &mut DeviceCustodyRow,
    (un_ingested, giver): (u64, Option<&PrincipalId>),
    rule: &Source,
) -> Result<(), Stop> {
    row.un_ingested = Some(un_ingested);
    if un_ingested == 0 {
        for person in std::mem::take(&mut row.owing) {
            tie(decision.rows, &person, id, row);
        }
        return Ok(());
    }
    let holder = match &row.place {
        Place::Person(person) => Some(person),
        Place::Store | Place::Repair(_) | Place::Lost(_) | Place::Sealed(..) => None,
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
        tie(decision.rows, &person, id, row);
    }
    Ok(())
}

/// Stores what ties a person to a device now.
fn tie(rows: &mut dyn Rows, person: &PrincipalId, id: &DeviceId, row: &DeviceCustodyRow) {
    let owes = row.owing.contains(person);
    let with = |holder: &Option<PrincipalId>| owes || holder.as_ref() == Some(person);
    let tie = match &row.place {
        Place::Person(holder) if holder == person => Some(Tie::Holds),
        Place::Lost(holder) => with(holder).then_some(Tie::Lost),
        Place::Sealed(holder, _) => with(holder).then_some(Tie::Sealed),
        Place::Store | Place::Person(_) | Place::Repair(_) if owes => Some(Tie::OwesRecordings),
        Place::Store | Place::Person(_) | Place::Repair(_) => {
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
const fn unseen(since: UnixMillis) -> DeviceCustodyRow {
    DeviceCustodyRow {
        place: Place::Store,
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

fn own(decision: &Decision<'_>, who: &PrincipalRow, id: &DeviceId) -> Result<(DeviceRow, DeviceCustodyRow), Stop> {
    let device =
        DEVICES.read(&*decision.rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-device", device = id)))?;
    within_unit(who, &device.unit)?;
    let row = custody(&*decision.rows, id)?;
    Ok((device, row))
}

fn check_way(
    decision: &Decision<'_>,
    giver: &PrincipalRow,
    command: &OfferDevice,
    (device, row): (&DeviceRow, &DeviceCustodyRow),
    rule: &Source,
) -> Result<(), Stop> {
    let id = &command.device;
    match command.way {
        Way::Issue => {
            keeper::require(&*decision.rows, giver, &device.unit, row, decision.wall)?;
            if row.place != Place::Store {
                return Err(wrong_place(id, row, msg!("device-issue-not-in-store"), rule).into());
            }
        }
        Way::HandOver | Way::Return => {
            if row.place != Place::Person(giver.id.clone()) {
                return Err(not_yours(
                    msg!("device-giver-not-holder", person = giver.id, device = id),
                    holder_remedy(row, msg!("hint-device-holder-hands-over")),
                    rule,
                )
                .into());
            }
            if command.un_ingested.is_none() {
                return Err(recordings_not_said(rule).into());
            }
        }
    }
    match (command.way, &command.to) {
        (Way::Return, None) => Ok(()),
        (Way::Return, Some(_)) => Err(Refusal::invalid(msg!("device-return-names-receiver")).into()),
        (Way::Issue | Way::HandOver, None) => Err(field_missing("to", rule).into()),
        (Way::Issue | Way::HandOver, Some(to)) => {
            different_person(&giver.id, to, msg!("device-handover-same-person"))?;
            known_receiver(&*decision.rows, to, device)
        }
    }
}

fn known_receiver(rows: &(impl Rows + ?Sized), id: &PrincipalId, device: &DeviceRow) -> Result<(), Stop> {
    let row = access::principal(rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = id)))?;
    within_unit(&row, &device.unit)?;
    access::refuse_leaving(rows, id)?;
    let may = row.roles.iter().any(|role| Act::DeviceAccept.roles().contains(role));
    if row.revoked_at.is_some() || !may {
        return Err(Refusal::invalid(msg!("device-receiver-ineligible", person = id)).into());
    }
    Ok(())
}

fn check_receiver(
    decision: &Decision<'_>,
    who: &PrincipalRow,
    (device, row): (&DeviceRow, &DeviceCustodyRow),
    offer: &Offer,
    rule: &Source,
) -> Result<(), Stop> {
    different_person(&who.id, &offer.by, msg!("device-handover-same-person"))?;
    match &offer.to {
        Some(to) if *to == who.id => Ok(()),
        Some(to) => Err(not_yours(
            msg!("device-wrong-receiver", device = device.id, receiver = to, person = who.id),
            msg!("hint-named-receiver-accepts-device", receiver = to),
            rule,
        )
        .into()),
        None if who.roles.contains(&Role::Custodian) => {
            keeper::require(&*decision.rows, who, &device.unit, row, decision.wall)
        }
        None => Err(not_yours(
            msg!("device-returned-to-store", device = device.id),
            msg!("hint-custodian-accepts-device"),
            rule,
        )
        .into()),
    }
}

/// Either side can end an offer.
fn refuse_bystander(
    decision: &Decision<'_>,
    who: &PrincipalRow,
    (device, row): (&DeviceRow, &DeviceCustodyRow),
    offer: &Offer,
    rule: &Source,
) -> Result<(), Stop> {
    if who.id == offer.by { Ok(()) } else { check_receiver(decision, who, (device, row), offer, rule) }
}

/// Only the holder, a custodian or the head of the unit reports losses and faults.
fn refuse_outsider<'a>(
    decision: &Decision<'_>,
    who: &PrincipalRow,
    device: &DeviceRow,
    row: &DeviceCustodyRow,
    rule: impl Into<Cite<'a>>,
) -> Result<(), Stop> {
    if row.place == Place::Person(who.id.clone()) || who.roles.contains(&Role::UnitHead) {
        return Ok(());
    }
    if who.roles.contains(&Role::Custodian) {
        return keeper::require(&*decision.rows, who, &device.unit, row, decision.wall);
    }
    Err(not_yours(
        msg!("device-giver-not-holder", person = who.id, device = device.id),
        holder_remedy(row, msg!("hint-device-eligible-reporters")),
        rule,
    )
    .into())
}

/// A person has a limited number of devices, because a clearance reads all of them at once.
fn check_room(rows: &(impl Rows + ?Sized), person: &PrincipalId) -> Result<(), Stop> {
    if DEVICES_OF.scan(rows, person, None, limits::DEVICES_OF_PERSON_MAX)?.len() < limits::DEVICES_OF_PERSON_MAX {
        return Ok(());
    }
    let most = limits::DEVICES_OF_PERSON_MAX;
    Err(Refusal::invalid(msg!("device-per-person-limit", person, max = most)).into())
}

fn recordings_not_said(rule: &Source) -> Refusal {
    Refusal::new(
        Reason::FieldMissing,
        rule,
        msg!("device-uningested-count-missing"),
        msg!("hint-give-uningested-count"),
    )
}

fn under_way(id: &DeviceId, offer: &Offer, rule: &Source) -> Refusal {
    let to = offer.to.as_ref().map_or_else(|| msg!("the-device-store"), Message::text);
    Refusal::new(
        Reason::WrongState,
        rule,
        msg!("device-handover-pending", device = id, giver = offer.by, receiver = to, time = offer.at),
        msg!("hint-accept-or-decline-device"),
    )
}

fn not_yours<'a>(message: Message, remedy: Message, rule: impl Into<Cite<'a>>) -> Refusal {
    Refusal::new(Reason::NotYourStep, rule, message, remedy)
}

fn holder_remedy(row: &DeviceCustodyRow, what: Message) -> Message {
    match &row.place {
        Place::Person(holder) => Joint::Colon.of([argument!(what), argument!(holder)]),
        Place::Store | Place::Repair(_) | Place::Lost(_) | Place::Sealed(..) => {
            msg!("hint-device-has-no-holder", hint = what, place = Message::term(row.place.name()))
        }
    }
}

fn wrong_place<'a>(id: &DeviceId, row: &DeviceCustodyRow, what: Message, rule: impl Into<Cite<'a>>) -> Refusal {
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

fn facts(id: &DeviceId, device: &DeviceRow) -> Facts {
    facts!(Device = id.as_str(), Unit = device.unit.as_str())
}

pub(crate) fn finding_fact(facts: &mut Facts, findings: &[String]) {
    if !findings.is_empty() {
        facts.insert(Fact::Finding, findings.join(" ").into());
    }
}
