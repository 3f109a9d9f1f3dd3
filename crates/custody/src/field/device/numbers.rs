//! The numbers by which stations know a device 识别号: that in the names of its files, its serial number, the label of its
//! card. Cheap devices share serial numbers, so a number counts only as registered here, and for one device.

use strongroom_profile::{act::Act, topic::Topic};
use strongroom_types::{
    DeviceId, RecordSeq, Refusal, msg,
    rows::{RowError, Rows, Table},
};

use crate::{
    base::{record::Fact, step::Stop},
    field::{
        device::{enter, facts, own, row::What, write},
        keeper, strays,
    },
    registers::{decision::Decision, equipment::DEVICES},
    rulebook::in_force,
};

/// A number has the form of a device's name.
const NUMBERS_OF_DEVICE: Table<DeviceId, Vec<DeviceId>> = Table::new(130, "numbers_of_device");
const DEVICE_BY_NUMBER: Table<DeviceId, DeviceId> = Table::new(131, "device_by_number");
const NUMBERS_MAX: usize = 8;

/// Replaces a device's numbers.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NumberDevice {
    #[n(0)]
    pub device: DeviceId,
    #[n(1)]
    pub numbers: Vec<DeviceId>,
}

/// The numbers of a device.
pub fn of(rows: &(impl Rows + ?Sized), id: &DeviceId) -> Result<Vec<DeviceId>, RowError> {
    Ok(NUMBERS_OF_DEVICE.read(rows, id)?.unwrap_or_default())
}

/// The device that has this number, which is in capitals.
pub(crate) fn device_of(rows: &dyn Rows, number: &DeviceId) -> Result<Option<DeviceId>, RowError> {
    DEVICE_BY_NUMBER.read(rows, number)
}

pub(crate) fn set(decision: &mut Decision<'_>, command: &NumberDevice) -> Result<RecordSeq, Stop> {
    let (custodian, id) = (decision.authorize(Act::DeviceNumber)?, &command.device);
    let (device, mut row) = own(decision, &custodian, id)?;
    let rule = in_force::rule_of(decision.rows, &device.unit, Topic::DeviceCustody)?;
    keeper::require(decision.rows, &custodian, &device.unit, &row, decision.wall)?;
    if command.numbers.len() > NUMBERS_MAX {
        return Err(Refusal::invalid(msg!("device-too-many-numbers", max = NUMBERS_MAX)).into());
    }
    for number in of(&*decision.rows, id)? {
        DEVICE_BY_NUMBER.remove(decision.rows, &number);
    }
    let numbers = command.numbers.iter().map(normal).collect::<Result<Vec<_>, _>>()?;
    for number in &numbers {
        let named = DEVICES.read(&*decision.rows, number)?.map(|other| other.id);
        if let Some(other) = DEVICE_BY_NUMBER.read(&*decision.rows, number)?.or(named).filter(|other| other != id) {
            let message = msg!("device-number-taken", number, device = other);
            refuse!(AlreadyExists, &rule, message, msg!("hint-device-number-taken"));
        }
        DEVICE_BY_NUMBER.write(decision.rows, number, id);
    }
    NUMBERS_OF_DEVICE.write(decision.rows, id, &numbers);
    let (registered, numbers) = (&numbers, numbers.iter().map(DeviceId::to_string).collect::<Vec<_>>());
    let mut facts = facts(id, &device);
    // No name holds a slash.
    facts.insert(Fact::FieldValue, numbers.join(" / ").into());
    enter(decision, id, &mut row, Some(custodian.id), What::Numbered(numbers));
    write(decision.rows, id, &row);
    let seq = decision.record(Act::DeviceNumber, &rule, Vec::new(), facts);
    strays::registered(decision, registered)?;
    Ok(seq)
}

/// FAT keeps no case, so numbers are in capitals. No camera writes wide characters, and a comma means that two were meant.
fn normal(number: &DeviceId) -> Result<DeviceId, Refusal> {
    let is_typo = |letter| matches!(letter, ',' | '、' | '\u{ff01}'..='\u{ff5e}');
    let capitals = number.as_str().to_ascii_uppercase().parse().ok().filter(|_| !number.as_str().contains(is_typo));
    capitals.ok_or_else(|| Refusal::invalid(msg!("device-number-mistyped", number)))
}
