//! The numbers by which stations know a device 识别号: that in the names of its files, its serial number, the label of its
//! card. Cheap devices share serial numbers, so a number counts only as registered here, and for one device.

use strongroom_types::{
    DeviceId,
    rows::{RowError, Rows, Table},
};

/// A number has the form of a device's name.
pub(crate) const NUMBERS_OF_DEVICE: Table<DeviceId, Vec<DeviceId>> = Table::new(130, "numbers_of_device");
pub(crate) const DEVICE_BY_NUMBER: Table<DeviceId, DeviceId> = Table::new(131, "device_by_number");

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct NumberDevice {
    #[n(0)]
    pub device: DeviceId,
    #[n(1)]
    pub numbers: Vec<DeviceId>,
}

/// The numbers of a device.
pub fn device_numbers(rows: &(impl Rows + ?Sized), id: &DeviceId) -> Result<Vec<DeviceId>, RowError> {
    Ok(NUMBERS_OF_DEVICE.read(rows, id)?.unwrap_or_default())
}

/// The device that has this number, which is in capitals.
pub(crate) fn find_device_by_number(rows: &dyn Rows, number: &DeviceId) -> Result<Option<DeviceId>, RowError> {
    DEVICE_BY_NUMBER.read(rows, number)
}
