//! Recording devices and other equipment, as the register knows them.

use strongroom_profile::equipment::DeviceType;
use strongroom_types::{DeviceId, PrincipalId, UnitId, rows::Table};

pub const DEVICES: Table<DeviceId, DeviceRow> = Table::new(4, "devices");

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DeviceRow {
    /// Register number.
    #[n(0)]
    pub id: DeviceId,
    /// Unit that holds it.
    #[n(1)]
    pub unit: UnitId,
    /// Kind (R-000-2).
    #[n(2)]
    pub device_type: DeviceType,
    #[n(3)]
    pub brand_model: String,
    /// Further details that its register begins with.
    #[n(4)]
    pub asset: Option<DeviceAsset>,
}

/// A device as a fixed asset (R-000-3).
#[derive(Clone, Debug, Default, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DeviceAsset {
    /// Asset number 资产编号; empty where it has none.
    #[n(0)]
    pub asset_no: String,
    /// Accessories 配件.
    #[n(1)]
    pub accessories: String,
    /// Its own custodian (R-004-9).
    #[n(2)]
    pub custodian: Option<PrincipalId>,
}
