//! Clearance 离岗清退证明: that somebody who leaves or changes posts owes neither a device nor recordings (R-000-3).

use strongroom_profile::{Source, act::Act, topic::Topic};
use strongroom_types::{
    Cite, DeviceId, Joint, Message, PrincipalId, Reason, RecordSeq, Refusal, UnitId, UnixMillis, limits, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{cluster::newest_first_key, record::Fact, step::Stop},
    field::device::{DEVICES_OF, add_findings_fact, read_custody_row, row::Tie},
    registers::{
        access::{PRINCIPALS, require_different_person, require_within_unit},
        decision::Decision,
        equipment::DEVICES,
    },
    rulebook::in_force,
};

/// Clearances of a person, newest first.
pub const CLEARANCES: Table<(PrincipalId, u64), ClearanceRow> = Table::new(56, "clearances");

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ClearanceRow {
    #[n(0)]
    pub by: PrincipalId,
    #[n(1)]
    pub at: UnixMillis,
    #[n(2)]
    pub seq: RecordSeq,
    /// Devices that were reported lost: a finding, and no obstacle.
    #[n(3)]
    pub lost: Vec<DeviceId>,
    /// Devices that were sealed as a possible state secret: a finding, and no obstacle.
    #[n(4)]
    #[cbor(default)]
    pub sealed: Vec<DeviceId>,
}

/// Certifies that a person owes neither a device nor recordings.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ClearPerson {
    #[n(0)]
    pub person: PrincipalId,
}

/// Devices that a refusal names.
const SHOWN_MAX: usize = 10;

pub(crate) fn record_clearance(decision: &mut Decision<'_>, command: &ClearPerson) -> Result<RecordSeq, Stop> {
    let custodian = decision.authorize(Act::DeviceClearance)?;
    let person = &command.person;
    require_different_person(&custodian.id, person, msg!("clearance-same-person"))?;
    let row = PRINCIPALS
        .read(decision.rows, person)?
        .ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = person)))?;
    if let Some(unit) = &row.unit {
        require_within_unit(&custodian, unit)?;
    }
    let rule = custody_rule(decision.rows, row.unit.as_ref())?;
    let found = require_nothing_owed(decision.rows, person, msg!("to-be-cleared"))?;
    let mut facts = facts!(Principal = person.as_str());
    if !found.is_empty() {
        let names: Vec<_> = found.iter().map(|(device, _)| device.as_str()).collect();
        facts.insert(Fact::Device, names.join(" ").into());
    }
    let of = |wanted: Tie| found.iter().filter(|(_, tie)| *tie == wanted).map(|(device, _)| device.clone()).collect();
    let lost: Vec<_> = of(Tie::Lost);
    let sealed: Vec<_> = of(Tie::Sealed);
    let findings = [(lost.is_empty(), "DEVICE_LOST"), (sealed.is_empty(), "DEVICE_SEALED_SECRET")];
    let findings: Vec<_> = findings.iter().filter(|(none, _)| !none).map(|(_, name)| (*name).to_owned()).collect();
    add_findings_fact(&mut facts, &findings);
    let seq = decision.append_record(Act::DeviceClearance, &rule, Vec::new(), facts);
    let row = ClearanceRow { by: custodian.id, at: decision.wall, seq, lost, sealed };
    CLEARANCES.write(decision.rows, &(person.clone(), newest_first_key(seq.0)), &row);
    Ok(seq)
}

/// Refuses if the person owes a device or recordings. Else gives their devices that were lost or sealed.
pub(crate) fn require_nothing_owed(
    rows: &(impl Rows + ?Sized),
    person: &PrincipalId,
    what: Message,
) -> Result<Vec<(DeviceId, Tie)>, Stop> {
    let ties = device_ties_of_person(rows, person)?;
    let owed: Vec<_> = ties.iter().filter(|(_, tie)| tie.is_outstanding_obligation()).collect();
    if !owed.is_empty() {
        let device = DEVICES.read(rows, &owed[0].0)?.map(|device| device.unit);
        let told = owed.iter().take(SHOWN_MAX).map(|(device, tie)| describe_device_debts(rows, person, device, *tie));
        let told = told.collect::<Result<Vec<_>, _>>()?;
        return Err(outstanding_devices_refusal(
            person,
            (told, owed.len()),
            what,
            &custody_rule(rows, device.as_ref())?,
        )
        .into());
    }
    Ok(ties)
}

/// A person's ties to devices.
pub fn device_ties_of_person(rows: &(impl Rows + ?Sized), person: &PrincipalId) -> Result<Vec<(DeviceId, Tie)>, Stop> {
    let found = DEVICES_OF.scan(rows, person, None, limits::DEVICES_OF_PERSON_MAX)?;
    found.into_iter().map(|(key, tie)| Ok((parse_device_from_key(person, &key)?, tie))).collect()
}

/// The device in a key of [`DEVICES_OF`].
fn parse_device_from_key(person: &PrincipalId, key: &[u8]) -> Result<DeviceId, strongroom_types::rows::RowError> {
    let corrupt = || strongroom_types::rows::RowError::Corrupt {
        table: DEVICES_OF.name,
        detail: "a key does not hold two names".to_owned(),
    };
    let name = key.get(person.as_str().len() + 1..).and_then(|rest| rest.strip_suffix(&[0])).ok_or_else(corrupt)?;
    std::str::from_utf8(name).ok().and_then(|name| name.parse().ok()).ok_or_else(corrupt)
}

/// The unit's rule on who has which device; the general rule for the whole agency.
fn custody_rule(rows: &(impl Rows + ?Sized), unit: Option<&UnitId>) -> Result<Source, Stop> {
    match unit {
        Some(unit) => in_force::unit_citation_for_topic(rows, unit, Topic::DeviceCustody),
        None => Ok(Cite::from(Topic::DeviceCustody.general_rule()).into()),
    }
}

/// A person's debts on a device, in words.
fn describe_device_debts(
    rows: &(impl Rows + ?Sized),
    person: &PrincipalId,
    device: &DeviceId,
    tie: Tie,
) -> Result<Message, RowError> {
    Ok(match tie {
        Tie::Holds => msg!("clearance-device-not-returned", device),
        Tie::OwesRecordings => msg!("clearance-recordings-not-ingested", device),
        Tie::OwesAccessories => {
            let all = read_custody_row(rows, device)?.accessories;
            let names: Vec<_> = all.iter().filter(|one| one.with == *person).map(|one| one.name.as_str()).collect();
            msg!("clearance-accessories-not-returned", accessories = names.join("、"), device)
        }
        Tie::Lost => msg!("clearance-device-lost", device),
        Tie::Sealed => msg!("clearance-device-sealed", device),
    })
}

fn outstanding_devices_refusal(
    person: &PrincipalId,
    (shown, count): (Vec<Message>, usize),
    what: Message,
    rule: &Source,
) -> Refusal {
    let more = if count > SHOWN_MAX { msg!("list-and-more", count = count - SHOWN_MAX) } else { Message::none() };
    Refusal::new(
        Reason::DevicesOutstanding,
        rule,
        msg!("clearance-devices-outstanding", person, action = what, outstanding = Joint::Semicolon.join(shown), more),
        msg!("hint-settle-outstanding-devices"),
    )
}
