//! The steps by which a device changes hands, breaks, is lost or sealed, and is numbered. [`crate::field::device`] has
//! the register that they write, and its states.

use strongroom_profile::{Source, act::Act, topic::Topic, words::check_label_name};
use strongroom_types::{
    Cite, DeviceId, Joint, Message, PrincipalId, Reason, RecordSeq, Refusal, Role, Rule, argument, limits, msg,
    rows::Rows,
};

use crate::{
    base::{
        check::{self, check_text_length, missing_field_refusal, refuse_future_time, require_text},
        record::Fact,
        step::Stop,
    },
    field::{
        activity,
        device::{
            DEVICE_ENTRIES, DEVICES_OF, SEALINGS, add_findings_fact, append_plain_entry, device_facts, history,
            move_to_location,
            numbers::{self, DEVICE_BY_NUMBER, NUMBERS_OF_DEVICE},
            read_if_in_callers_unit,
            row::{
                self, Accessory, DeviceCustodyRow, DeviceEvent, DeviceLocation, FootageCollected, Offer, OpenFault, Way,
            },
            set_uningested_count_and_who_owes, update_person_device_tie, write_custody_row, wrong_state_refusal,
        },
        keeper, notice_list, strays,
    },
    registers::{
        access::{self, PrincipalRow, require_different_person, require_within_unit},
        decision::Decision,
        equipment::{DEVICES, DeviceRow},
    },
    rulebook::in_force,
};

pub use crate::field::device::{
    numbers::NumberDevice,
    row::{
        AnswerOffer, ConfirmFault, CorrectEntry, OfferDevice, ReportFault, ReportLoss, RestoreDevice, SealDevice,
        SendToRepair,
    },
};

const NUMBERS_MAX: usize = 8;

/// The giver's step: issue, hand-over or return.
pub(crate) fn offer_device(decision: &mut Decision<'_>, command: &OfferDevice) -> Result<RecordSeq, Stop> {
    let giver = decision.authorize(command.way.givers_act())?;
    check_text_length(Message::term("accessories"), &command.accessories)?;
    check_text_length(msg!("the-device-content"), &command.content)?;
    let (device, mut row) = read_if_in_callers_unit(decision, &giver, &command.device)?;
    let rule = in_force::unit_citation_for_topic(decision.rows, &device.unit, Topic::DeviceCustody)?;
    if let Some(offer) = &row.offer {
        return Err(pending_offer_refusal(&command.device, offer, &rule).into());
    }
    check_offer_allowed(decision, &giver, command, (&device, &row), &rule)?;
    let offer = Offer {
        way: command.way,
        by: giver.id.clone(),
        to: command.to.clone(),
        at: decision.wall,
        un_ingested: command.un_ingested,
        accessories: command.accessories.clone(),
    };
    let mut facts = facts!(..device_facts(&command.device, &device), Holder = row.place.holder());
    facts.extend(Fact::Receiver.pair_with_value_if_some(command.to.as_ref()));
    facts.extend(Fact::UnIngested.pair_with_value_if_some(command.un_ingested));
    row.offer = Some(offer.clone());
    let what = DeviceEvent::Offered(offer, command.accessories.clone(), command.content.clone());
    append_plain_entry(decision, &command.device, &mut row, Some(giver.id), what);
    write_custody_row(decision.rows, &command.device, &row);
    Ok(decision.append_record(command.way.givers_act(), &rule, Vec::new(), facts))
}

/// The receiver's step. If they accept, the device is theirs from now on.
pub(crate) fn answer_offer(decision: &mut Decision<'_>, command: &AnswerOffer) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::DeviceAccept)?;
    let (device, mut row) = read_if_in_callers_unit(decision, &who, &command.device)?;
    let rule = in_force::unit_citation_for_topic(decision.rows, &device.unit, Topic::DeviceCustody)?;
    let Some(offer) = row.offer.take() else {
        refuse!(
            WrongState,
            &rule,
            msg!("device-handover-not-offered", device = command.device),
            msg!("hint-offer-device-first")
        );
    };
    let mut facts =
        facts!(..device_facts(&command.device, &device), Way = offer.way.name(), Receiver = who.id.as_str());
    match &command.declined {
        Some(why) => {
            require_text(msg!("the-device-decline-reason"), why, &rule)?;
            require_giver_or_receiver(decision, &who, (&device, &row), &offer, &rule)?;
            facts.insert(Fact::State, "declined".into());
            facts.insert(Fact::ReasonGiven, why.as_str().into());
            append_plain_entry(decision, &command.device, &mut row, Some(who.id), DeviceEvent::Declined(why.clone()));
        }
        None => {
            check_caller_is_receiver(decision, &who, (&device, &row), &offer, &rule)?;
            facts.insert(Fact::State, "taken".into());
            move_device_to_receiver(decision, &command.device, &mut row, &offer, &who, &rule)?;
        }
    }
    write_custody_row(decision.rows, &command.device, &row);
    Ok(decision.append_record(Act::DeviceAccept, &rule, Vec::new(), facts))
}

fn move_device_to_receiver(
    decision: &mut Decision<'_>,
    id: &DeviceId,
    row: &mut DeviceCustodyRow,
    offer: &Offer,
    receiver: &PrincipalRow,
    rule: &Source,
) -> Result<(), Stop> {
    let to = match offer.way {
        Way::Issue | Way::HandOver => {
            check_person_device_limit(decision.rows, &receiver.id)?;
            DeviceLocation::Person(receiver.id.clone())
        }
        Way::Return => {
            row.collected = Some(FootageCollected { at: decision.wall, by: receiver.id.clone() });
            DeviceLocation::Store
        }
    };
    let mut findings = Vec::new();
    if let (Way::HandOver | Way::Return, Some(count)) = (offer.way, offer.un_ingested) {
        set_uningested_count_and_who_owes(decision, id, row, (count, Some(&offer.by)), rule)?;
        if count > 0 {
            findings.push("UN_INGESTED_AT_HAND_OVER".to_owned());
        }
    }
    if transfer_accessories(row, offer, receiver) {
        findings.push("ACCESSORIES_NOT_RETURNED".to_owned());
    }
    let entry = (Some(receiver.id.clone()), DeviceEvent::Taken(offer.way));
    move_to_location(decision, id, row, entry, to, findings);
    Ok(())
}

/// Takes the accessories that go along with a device off the giver's list. Unless the device is returned, they go on
/// the receiver's. Returns whether the giver still owes others.
fn transfer_accessories(row: &mut DeviceCustodyRow, offer: &Offer, receiver: &PrincipalRow) -> bool {
    let along: Vec<_> = row::parse_accessories(&offer.accessories).collect();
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
    let (device, mut row) = read_if_in_callers_unit(decision, &who, &command.device)?;
    let rule = in_force::unit_citation_for_topic(decision.rows, &device.unit, Topic::DeviceCustody)?;
    require_text(msg!("the-device-loss-circumstances"), &command.circumstances, &rule)?;
    if let DeviceLocation::Lost(_) = row.place {
        return Err(wrong_state_refusal(&command.device, &row, msg!("device-already-lost"), &rule).into());
    }
    check_may_report_incident(decision, &who, &device, &row, &rule)?;
    refuse_future_time(command.noticed_at, decision.wall)?;
    let holder = match &row.place {
        DeviceLocation::Person(person) | DeviceLocation::Sealed(Some(person), _) => Some(person.clone()),
        DeviceLocation::Store
        | DeviceLocation::Repair(_)
        | DeviceLocation::Lost(_)
        | DeviceLocation::Sealed(None, _) => None,
    };
    let mut facts = device_facts(&command.device, &device);
    facts.insert(Fact::Holder, row.place.holder().into());
    facts.insert(Fact::At, command.noticed_at.into());
    facts.insert(Fact::ReasonGiven, command.circumstances.as_str().into());
    let mut findings = vec!["DEVICE_LOST".to_owned()];
    if row.un_ingested != Some(0) {
        findings.push("RECORDINGS_MAY_BE_LOST".to_owned());
    }
    facts.insert(Fact::Finding, findings.join(" ").into());
    row.offer = None;
    notice_list::add_notice(decision, &device.unit, "DEVICE_LOST", None, Some(&command.device))?;
    let what = DeviceEvent::Lost(command.noticed_at, command.circumstances.clone());
    move_to_location(decision, &command.device, &mut row, (Some(who.id), what), DeviceLocation::Lost(holder), findings);
    write_custody_row(decision.rows, &command.device, &row);
    Ok(decision.append_record(Act::DeviceReportLoss, &rule, Vec::new(), facts))
}

pub(crate) fn report_fault(decision: &mut Decision<'_>, command: &ReportFault) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::DeviceReportFault)?;
    let (device, mut row) = read_if_in_callers_unit(decision, &who, &command.device)?;
    let rule = in_force::unit_citation_for_topic(decision.rows, &device.unit, Topic::DeviceFault)?;
    require_text(msg!("the-device-fault"), &command.fault, &rule)?;
    require_text(Message::term("reported-to"), &command.reported_to, &rule)?;
    check_may_report_incident(decision, &who, &device, &row, &rule)?;
    refuse_future_time(command.found_at, decision.wall)?;
    // While a fault is open, further reports belong to it.
    if row.fault.is_none() {
        row.fault = Some(OpenFault { entry: row.entries, by: who.id.clone(), confirmed: false });
    }
    let mut facts = device_facts(&command.device, &device);
    facts.insert(Fact::Entry, row.entries.into());
    facts.insert(Fact::At, command.found_at.into());
    facts.insert(Fact::ReasonGiven, command.fault.as_str().into());
    facts.insert(Fact::ReportedTo, command.reported_to.as_str().into());
    let what = DeviceEvent::Fault(command.found_at, command.fault.clone(), command.reported_to.clone());
    append_plain_entry(decision, &command.device, &mut row, Some(who.id), what);
    write_custody_row(decision.rows, &command.device, &row);
    Ok(decision.append_record(Act::DeviceReportFault, &rule, Vec::new(), facts))
}

pub(crate) fn confirm_fault(decision: &mut Decision<'_>, command: &ConfirmFault) -> Result<RecordSeq, Stop> {
    let head = decision.authorize(Act::DeviceConfirmFault)?;
    let (device, mut row) = read_if_in_callers_unit(decision, &head, &command.device)?;
    let rule = in_force::unit_citation_for_topic(decision.rows, &device.unit, Topic::DeviceFault)?;
    let entry = match &mut row.fault {
        None => return Err(wrong_state_refusal(&command.device, &row, msg!("device-fault-not-reported"), &rule).into()),
        Some(fault) if fault.confirmed => {
            return Err(
                wrong_state_refusal(&command.device, &row, msg!("device-fault-already-confirmed"), &rule).into()
            );
        }
        Some(fault) => {
            require_different_person(&head.id, &fault.by, msg!("device-fault-confirm-same-person"))?;
            fault.confirmed = true;
            fault.entry
        }
    };
    let facts = facts!(..device_facts(&command.device, &device), Entry = entry);
    append_plain_entry(decision, &command.device, &mut row, Some(head.id), DeviceEvent::FaultConfirmed(entry));
    write_custody_row(decision.rows, &command.device, &row);
    Ok(decision.append_record(Act::DeviceConfirmFault, &rule, Vec::new(), facts))
}

/// Sends a device to a repairer. First it must be said whether recordings are still on it (R-001-16).
pub(crate) fn send_to_repair(decision: &mut Decision<'_>, command: &SendToRepair) -> Result<RecordSeq, Stop> {
    let custodian = decision.authorize(Act::DeviceRepair)?;
    check_text_length(msg!("the-device-fault-explanation"), &command.explanation)?;
    let (device, mut row) = read_if_in_callers_unit(decision, &custodian, &command.device)?;
    let rule = in_force::unit_citation_for_topic(decision.rows, &device.unit, Topic::DeviceFault)?;
    require_text(msg!("the-device-repairer"), &command.repairer, &rule)?;
    keeper::refuse_if_other_custodian_named(decision.rows, &custodian, &device.unit, &row, decision.wall)?;
    if row.place != DeviceLocation::Store || row.offer.is_some() {
        return Err(wrong_state_refusal(&command.device, &row, msg!("device-repair-not-in-store"), &rule).into());
    }
    if !row.fault.as_ref().is_some_and(|fault| fault.confirmed) {
        return Err(wrong_state_refusal(&command.device, &row, msg!("device-fault-not-confirmed"), &rule).into());
    }
    let Some(count) = command.un_ingested else { return Err(missing_uningested_count_refusal(&rule).into()) };
    let mut findings = Vec::new();
    if count > 0 {
        require_text(msg!("the-repair-without-ingest-reason"), &command.explanation, &rule)?;
        findings.push("UN_INGESTED_AT_REPAIR".to_owned());
    }
    set_uningested_count_and_who_owes(decision, &command.device, &mut row, (count, None), &rule)?;
    let mut facts = device_facts(&command.device, &device);
    facts.insert(Fact::UnIngested, count.into());
    facts.insert(Fact::Receiver, command.repairer.as_str().into());
    facts.insert(Fact::ReasonGiven, command.explanation.as_str().into());
    add_findings_fact(&mut facts, &findings);
    let what = DeviceEvent::Repair(count, command.explanation.clone());
    let to = DeviceLocation::Repair(command.repairer.clone());
    move_to_location(decision, &command.device, &mut row, (Some(custodian.id), what), to, findings);
    write_custody_row(decision.rows, &command.device, &row);
    Ok(decision.append_record(Act::DeviceRepair, &rule, Vec::new(), facts))
}

pub(crate) fn restore_to_store(decision: &mut Decision<'_>, command: &RestoreDevice) -> Result<RecordSeq, Stop> {
    let custodian = decision.authorize(Act::DeviceRestore)?;
    let (device, mut row) = read_if_in_callers_unit(decision, &custodian, &command.device)?;
    let rule = in_force::unit_citation_for_topic(decision.rows, &device.unit, Topic::DeviceFault)?;
    require_text(msg!("the-device-note"), &command.note, &rule)?;
    if history::is_under_seal(&*decision.rows, &command.device, &row.place)? {
        // Only the secrecy office decides whether it holds a secret.
        if !custodian.roles.contains(&Role::Secrecy) {
            let message = msg!("device-unseal-needs-secrecy-office", device = command.device);
            return Err(not_your_step_refusal(message, msg!("hint-ask-secrecy-office"), Rule::B10).into());
        }
    } else if custodian.roles.contains(&Role::Custodian) {
        keeper::refuse_if_other_custodian_named(decision.rows, &custodian, &device.unit, &row, decision.wall)?;
    } else {
        let message = msg!("device-restore-needs-custodian", device = command.device);
        return Err(not_your_step_refusal(message, msg!("hint-ask-device-custodian"), &rule).into());
    }
    match row.place {
        DeviceLocation::Repair(_) => row.fault = None,
        DeviceLocation::Lost(_) | DeviceLocation::Sealed(..) => {}
        DeviceLocation::Store | DeviceLocation::Person(_) => {
            return Err(wrong_state_refusal(&command.device, &row, msg!("device-nothing-to-restore"), &rule).into());
        }
    }
    let facts =
        facts!(..device_facts(&command.device, &device), Holder = row.place.holder(), ReasonGiven = &command.note);
    if let DeviceLocation::Lost(Some(person)) | DeviceLocation::Sealed(Some(person), _) = &row.place {
        // Its accessories was lost or sealed with it, and comes back with it.
        row.accessories.retain(|one| one.with != *person);
    }
    let entry = (Some(custodian.id), DeviceEvent::Restored(command.note.clone()));
    move_to_location(decision, &command.device, &mut row, entry, DeviceLocation::Store, Vec::new());
    write_custody_row(decision.rows, &command.device, &row);
    Ok(decision.append_record(Act::DeviceRestore, &rule, Vec::new(), facts))
}

/// Records that a device was sealed instead of docked. Its recordings are never ingested, so the people who had it no
/// longer owe them. This record explains why they are missing, and the head of the unit is told.
pub(crate) fn record_device_sealed(decision: &mut Decision<'_>, command: &SealDevice) -> Result<RecordSeq, Stop> {
    let who = decision.authorize(Act::SecretSealDevice)?;
    require_text(msg!("the-envelope-seal-number"), &command.envelope, Rule::B10)?;
    check::check_reason(&command.reason)?;
    let (device, mut row) = read_if_in_callers_unit(decision, &who, &command.device)?;
    if matches!(row.place, DeviceLocation::Sealed(..) | DeviceLocation::Lost(_)) {
        return Err(wrong_state_refusal(&command.device, &row, msg!("device-seal-not-at-hand"), Rule::B10).into());
    }
    // A station, the legal office and the secrecy office may report this too. The finder is always named.
    if ![Role::Station, Role::Legal, Role::Secrecy].iter().any(|role| who.roles.contains(role)) {
        check_may_report_incident(decision, &who, &device, &row, Rule::B10)?;
    }
    let finder = access::read_principal(decision.rows, &command.found_by)?.filter(|known| known.revoked_at.is_none());
    let finder =
        finder.ok_or_else(|| Refusal::not_found(msg!("the-unrevoked-principal", principal = command.found_by)))?;
    require_within_unit(&finder, &device.unit)?;
    let holder = match &row.place {
        DeviceLocation::Person(person) => Some(person.clone()),
        DeviceLocation::Store | DeviceLocation::Repair(_) | DeviceLocation::Lost(_) | DeviceLocation::Sealed(..) => {
            None
        }
    };
    let mut facts = device_facts(&command.device, &device);
    facts.insert(Fact::Envelope, command.envelope.as_str().into());
    facts.insert(Fact::Principal, command.found_by.as_str().into());
    facts.insert(Fact::Holder, row.place.holder().into());
    facts.insert(Fact::ReasonGiven, command.reason.as_str().into());
    let findings = vec!["DEVICE_SEALED_SECRET".to_owned()];
    add_findings_fact(&mut facts, &findings);
    if let Some(id) = &command.activity {
        activity::note_sealed_camera_on_activity(decision, &device.unit, id, &command.device)?;
        facts.insert(Fact::Activity, id.as_str().into());
    }
    row.offer = None;
    row.un_ingested = None;
    notice_list::add_notice(decision, &device.unit, "DEVICE_SEALED_SECRET", None, Some(&command.device))?;
    let what = DeviceEvent::Sealed(command.envelope.clone(), command.found_by.clone(), command.reason.clone());
    let to = DeviceLocation::Sealed(holder, command.envelope.clone());
    move_to_location(decision, &command.device, &mut row, (Some(who.id), what), to, findings);
    write_custody_row(decision.rows, &command.device, &row);
    let count = SEALINGS.read(&*decision.rows, &command.device)?.unwrap_or(0);
    SEALINGS.write(decision.rows, &command.device, &(count + 1));
    Ok(decision.append_record(Act::SecretSealDevice, Rule::B10, Vec::new(), facts))
}

/// Appends a correction to an entry; the entry itself stays (R-001-9).
pub(crate) fn correct_register_entry(decision: &mut Decision<'_>, command: &CorrectEntry) -> Result<RecordSeq, Stop> {
    let custodian = decision.authorize(Act::DeviceCorrect)?;
    check_label_name(&command.field)?;
    let (device, mut row) = read_if_in_callers_unit(decision, &custodian, &command.device)?;
    let rule = in_force::unit_citation_for_topic(decision.rows, &device.unit, Topic::DeviceCustody)?;
    require_text(msg!("the-device-corrected-value"), &command.value, &rule)?;
    require_text(msg!("the-reason"), &command.reason, &rule)?;
    keeper::refuse_if_other_custodian_named(decision.rows, &custodian, &device.unit, &row, decision.wall)?;
    if command.entry >= row.entries {
        return Err(Refusal::not_found(msg!(
            "the-device-ledger-entry",
            entry = command.entry,
            device = command.device
        ))
        .into());
    }
    let mut facts = device_facts(&command.device, &device);
    facts.insert(Fact::Entry, command.entry.into());
    facts.insert(Fact::Field, command.field.as_str().into());
    facts.insert(Fact::FieldValue, command.value.as_str().into());
    facts.insert(Fact::ReasonGiven, command.reason.as_str().into());
    if command.field == "accessories" {
        correct_accessories(decision, command, &mut row)?;
    }
    let field = command.field.clone();
    let value = command.value.clone();
    let reason = command.reason.clone();
    let what = DeviceEvent::Corrected(command.entry, field, value, reason);
    append_plain_entry(decision, &command.device, &mut row, Some(custodian.id), what);
    write_custody_row(decision.rows, &command.device, &row);
    Ok(decision.append_record(Act::DeviceCorrect, &rule, Vec::new(), facts))
}

/// The accessories in an entry decide who owes any: those of a return are returned, also if they came later,
/// and who was issued a device owes no others than the entry of that names.
fn correct_accessories(
    decision: &mut Decision<'_>,
    command: &CorrectEntry,
    row: &mut DeviceCustodyRow,
) -> Result<(), Stop> {
    let entry = DEVICE_ENTRIES.read(decision.rows, &(command.device.clone(), command.entry))?;
    let Some(DeviceEvent::Offered(offer, ..)) = entry.map(|entry| entry.what) else { return Ok(()) };
    let right: Vec<_> = row::parse_accessories(&command.value).collect();
    let is_right = |one: &Accessory| right.contains(&one.name.as_str());
    let settled = |one: &Accessory| match offer.way {
        Way::Return => one.with == offer.by && is_right(one),
        Way::Issue | Way::HandOver => Some(&one.with) == offer.to.as_ref() && !is_right(one),
    };
    let before = row.accessories.clone();
    row.accessories.retain(|one| !settled(one));
    for one in &before {
        update_person_device_tie(decision.rows, &one.with, &command.device, row);
    }
    Ok(())
}

fn check_offer_allowed(
    decision: &Decision<'_>,
    giver: &PrincipalRow,
    command: &OfferDevice,
    (device, row): (&DeviceRow, &DeviceCustodyRow),
    rule: &Source,
) -> Result<(), Stop> {
    let id = &command.device;
    match command.way {
        Way::Issue => {
            keeper::refuse_if_other_custodian_named(&*decision.rows, giver, &device.unit, row, decision.wall)?;
            if row.place != DeviceLocation::Store {
                return Err(wrong_state_refusal(id, row, msg!("device-issue-not-in-store"), rule).into());
            }
        }
        Way::HandOver | Way::Return => {
            if row.place != DeviceLocation::Person(giver.id.clone()) {
                return Err(not_your_step_refusal(
                    msg!("device-giver-not-holder", person = giver.id, device = id),
                    remedy_naming_holder(row, msg!("hint-device-holder-hands-over")),
                    rule,
                )
                .into());
            }
            if command.un_ingested.is_none() {
                return Err(missing_uningested_count_refusal(rule).into());
            }
        }
    }
    match (command.way, &command.to) {
        (Way::Return, None) => Ok(()),
        (Way::Return, Some(_)) => Err(Refusal::invalid(msg!("device-return-names-receiver")).into()),
        (Way::Issue | Way::HandOver, None) => Err(missing_field_refusal("to", rule).into()),
        (Way::Issue | Way::HandOver, Some(to)) => {
            require_different_person(&giver.id, to, msg!("device-handover-same-person"))?;
            check_receiver_eligible(&*decision.rows, to, device)
        }
    }
}

fn check_receiver_eligible(rows: &(impl Rows + ?Sized), id: &PrincipalId, device: &DeviceRow) -> Result<(), Stop> {
    let row =
        access::read_principal(rows, id)?.ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = id)))?;
    require_within_unit(&row, &device.unit)?;
    access::refuse_leaving_person(rows, id)?;
    let may = row.roles.iter().any(|role| Act::DeviceAccept.roles().contains(role));
    if row.revoked_at.is_some() || !may {
        return Err(Refusal::invalid(msg!("device-receiver-ineligible", person = id)).into());
    }
    Ok(())
}

fn check_caller_is_receiver(
    decision: &Decision<'_>,
    who: &PrincipalRow,
    (device, row): (&DeviceRow, &DeviceCustodyRow),
    offer: &Offer,
    rule: &Source,
) -> Result<(), Stop> {
    require_different_person(&who.id, &offer.by, msg!("device-handover-same-person"))?;
    match &offer.to {
        Some(to) if *to == who.id => Ok(()),
        Some(to) => Err(not_your_step_refusal(
            msg!("device-wrong-receiver", device = device.id, receiver = to, person = who.id),
            msg!("hint-named-receiver-accepts-device", receiver = to),
            rule,
        )
        .into()),
        None if who.roles.contains(&Role::Custodian) => {
            keeper::refuse_if_other_custodian_named(&*decision.rows, who, &device.unit, row, decision.wall)
        }
        None => Err(not_your_step_refusal(
            msg!("device-returned-to-store", device = device.id),
            msg!("hint-custodian-accepts-device"),
            rule,
        )
        .into()),
    }
}

/// Either side can end an offer.
fn require_giver_or_receiver(
    decision: &Decision<'_>,
    who: &PrincipalRow,
    (device, row): (&DeviceRow, &DeviceCustodyRow),
    offer: &Offer,
    rule: &Source,
) -> Result<(), Stop> {
    if who.id == offer.by { Ok(()) } else { check_caller_is_receiver(decision, who, (device, row), offer, rule) }
}

/// Only the holder, a custodian or the head of the unit reports losses and faults.
fn check_may_report_incident<'a>(
    decision: &Decision<'_>,
    who: &PrincipalRow,
    device: &DeviceRow,
    row: &DeviceCustodyRow,
    rule: impl Into<Cite<'a>>,
) -> Result<(), Stop> {
    if row.place == DeviceLocation::Person(who.id.clone()) || who.roles.contains(&Role::UnitHead) {
        return Ok(());
    }
    if who.roles.contains(&Role::Custodian) {
        return keeper::refuse_if_other_custodian_named(&*decision.rows, who, &device.unit, row, decision.wall);
    }
    Err(not_your_step_refusal(
        msg!("device-giver-not-holder", person = who.id, device = device.id),
        remedy_naming_holder(row, msg!("hint-device-eligible-reporters")),
        rule,
    )
    .into())
}

/// A person has a limited number of devices, because a clearance reads all of them at once.
fn check_person_device_limit(rows: &(impl Rows + ?Sized), person: &PrincipalId) -> Result<(), Stop> {
    if DEVICES_OF.scan(rows, person, None, limits::DEVICES_OF_PERSON_MAX)?.len() < limits::DEVICES_OF_PERSON_MAX {
        return Ok(());
    }
    let most = limits::DEVICES_OF_PERSON_MAX;
    Err(Refusal::invalid(msg!("device-per-person-limit", person, max = most)).into())
}

fn missing_uningested_count_refusal(rule: &Source) -> Refusal {
    Refusal::new(
        Reason::FieldMissing,
        rule,
        msg!("device-uningested-count-missing"),
        msg!("hint-give-uningested-count"),
    )
}

fn pending_offer_refusal(id: &DeviceId, offer: &Offer, rule: &Source) -> Refusal {
    let to = offer.to.as_ref().map_or_else(|| msg!("the-device-store"), Message::text);
    Refusal::new(
        Reason::WrongState,
        rule,
        msg!("device-handover-pending", device = id, giver = offer.by, receiver = to, time = offer.at),
        msg!("hint-accept-or-decline-device"),
    )
}

fn not_your_step_refusal<'a>(message: Message, remedy: Message, rule: impl Into<Cite<'a>>) -> Refusal {
    Refusal::new(Reason::NotYourStep, rule, message, remedy)
}

fn remedy_naming_holder(row: &DeviceCustodyRow, what: Message) -> Message {
    match &row.place {
        DeviceLocation::Person(holder) => Joint::Colon.join([argument!(what), argument!(holder)]),
        DeviceLocation::Store | DeviceLocation::Repair(_) | DeviceLocation::Lost(_) | DeviceLocation::Sealed(..) => {
            msg!("hint-device-has-no-holder", hint = what, place = Message::term(row.place.name()))
        }
    }
}

/// Replaces the numbers by which stations know a device.
pub(crate) fn set_device_numbers(decision: &mut Decision<'_>, command: &NumberDevice) -> Result<RecordSeq, Stop> {
    let custodian = decision.authorize(Act::DeviceNumber)?;
    let id = &command.device;
    let (device, mut row) = read_if_in_callers_unit(decision, &custodian, id)?;
    let rule = in_force::unit_citation_for_topic(decision.rows, &device.unit, Topic::DeviceCustody)?;
    keeper::refuse_if_other_custodian_named(decision.rows, &custodian, &device.unit, &row, decision.wall)?;
    if command.numbers.len() > NUMBERS_MAX {
        return Err(Refusal::invalid(msg!("device-too-many-numbers", max = NUMBERS_MAX)).into());
    }
    let numbers = command.numbers.iter().map(normalise_number).collect::<Result<Vec<_>, _>>()?;
    for number in numbers::device_numbers(&*decision.rows, id)? {
        // Its footage would come in unrestricted under that number.
        if !numbers.contains(&number) && history::is_under_seal(&*decision.rows, id, &row.place)? {
            let message = msg!("sealed-device-keeps-number", device = id, number);
            refuse!(WrongState, Rule::B10, message, msg!("hint-sealed-device-keeps-number"));
        }
        DEVICE_BY_NUMBER.remove(decision.rows, &number);
    }
    for number in &numbers {
        let named = DEVICES.read(&*decision.rows, number)?.map(|other| other.id);
        if let Some(other) = DEVICE_BY_NUMBER.read(&*decision.rows, number)?.or(named).filter(|other| other != id) {
            let message = msg!("device-number-taken", number, device = other);
            refuse!(AlreadyExists, &rule, message, msg!("hint-device-number-taken"));
        }
        DEVICE_BY_NUMBER.write(decision.rows, number, id);
    }
    NUMBERS_OF_DEVICE.write(decision.rows, id, &numbers);
    let registered = &numbers;
    let numbers = numbers.iter().map(DeviceId::to_string).collect::<Vec<_>>();
    let mut facts = device_facts(id, &device);
    // No name holds a slash.
    facts.insert(Fact::FieldValue, numbers.join(" / ").into());
    append_plain_entry(decision, id, &mut row, Some(custodian.id), DeviceEvent::Numbered(numbers));
    write_custody_row(decision.rows, id, &row);
    let seq = decision.append_record(Act::DeviceNumber, &rule, Vec::new(), facts);
    strays::start_refiling_numbers(decision, registered)?;
    Ok(seq)
}

/// FAT keeps no case, so numbers are in capitals. No camera writes wide characters, and a comma means that two were meant.
fn normalise_number(number: &DeviceId) -> Result<DeviceId, Refusal> {
    let is_typo = |letter| matches!(letter, ',' | '、' | '\u{ff01}'..='\u{ff5e}');
    match number.as_str().to_ascii_uppercase().parse() {
        Ok(capitals) if !number.as_str().contains(is_typo) => Ok(capitals),
        _ => Err(Refusal::invalid(msg!("device-number-mistyped", number))),
    }
}
