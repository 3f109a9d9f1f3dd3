//! `strongroom device`: the register of recording devices 设备台账. A device changes hands in two steps, and entries of
//! its register are corrected by further entries.

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use strongroom_client::Failure;
use strongroom_i18n::json;
use strongroom_import::Register;
use strongroom_profile::equipment::DeviceType;
use strongroom_proto::{admin, device};
use strongroom_terminal::clock::at;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{self, or_empty};
use strongroom_types::{DeviceId, PrincipalId, UnitId, UnixMillis};

use crate::import::Import;

#[derive(Debug, Subcommand)]
pub(crate) enum Device {
    Add {
        device: DeviceId,
        #[arg(long)]
        unit: UnitId,
        #[arg(long = "type", value_name = "KIND",
            value_parser = PossibleValuesParser::new(DeviceType::ALL.map(DeviceType::name)))]
        kind: String,
        #[arg(long, default_value = "", value_name = "TEXT")]
        model: String,
        #[arg(long, default_value = "", value_name = "TEXT")]
        asset: String,
        #[arg(long, default_value = "", value_name = "TEXT")]
        accessories: String,
        #[arg(long, value_name = "NAME")]
        custodian: Option<PrincipalId>,
    },
    Import(Import),
    List,
    Equipment {
        #[arg(long)]
        unit: Option<UnitId>,
    },
    Show {
        device: DeviceId,
    },
    Issue {
        device: DeviceId,
        #[arg(long, value_name = "NAME")]
        to: PrincipalId,
        #[command(flatten)]
        along: Along,
    },
    HandOver {
        device: DeviceId,
        #[arg(long, value_name = "NAME")]
        to: PrincipalId,
        #[arg(long, value_name = "COUNT")]
        un_ingested: u64,
        #[command(flatten)]
        along: Along,
    },
    Return {
        device: DeviceId,
        #[arg(long, value_name = "COUNT")]
        un_ingested: u64,
        #[command(flatten)]
        along: Along,
    },
    Accept {
        device: DeviceId,
    },
    Decline {
        device: DeviceId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    ReportLoss {
        device: DeviceId,
        #[arg(long, value_name = "TIME")]
        noticed: Option<UnixMillis>,
        #[arg(long, value_name = "TEXT")]
        circumstances: String,
    },
    ReportFault {
        device: DeviceId,
        #[arg(long, value_name = "TIME")]
        found: Option<UnixMillis>,
        #[arg(long, value_name = "TEXT")]
        fault: String,
        #[arg(long, value_name = "NAME")]
        reported_to: String,
    },
    ConfirmFault {
        device: DeviceId,
    },
    Repair {
        device: DeviceId,
        #[arg(long, value_name = "TEXT")]
        repairer: String,
        #[arg(long, value_name = "COUNT")]
        un_ingested: Option<u64>,
        #[arg(long, default_value = "", value_name = "TEXT")]
        explanation: String,
    },
    Restore {
        device: DeviceId,
        #[arg(long, value_name = "TEXT")]
        note: String,
    },
    DockCheck {
        device: DeviceId,
        #[arg(long, allow_hyphen_values = true, value_name = "MS")]
        offset_ms: Option<i64>,
        #[arg(long, default_value = "station", value_name = "TEXT")]
        against: String,
        #[arg(long, value_name = "PERCENT")]
        battery: Option<u32>,
        #[arg(long, value_name = "BYTES")]
        free_bytes: Option<u64>,
        #[arg(long, value_name = "COUNT")]
        un_ingested: u64,
        #[arg(long, value_name = "BOOL")]
        shows_time: Option<bool>,
    },
    Numbers {
        device: DeviceId,
        #[arg(value_name = "NUMBER", required_unless_present = "none")]
        numbers: Vec<String>,
        #[arg(long, conflicts_with = "numbers")]
        none: bool,
    },
    Correct {
        device: DeviceId,
        entry: u64,
        #[arg(long, value_name = "NAME")]
        field: String,
        #[arg(long, value_name = "TEXT")]
        value: String,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    Ledger {
        device: DeviceId,
        #[arg(long, default_value_t = 1000, value_name = "COUNT")]
        limit: usize,
    },
    NotCollected {
        #[arg(long)]
        unit: Option<UnitId>,
    },
    Clearance {
        person: PrincipalId,
        #[arg(long)]
        check: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Along {
    #[arg(long, default_value = "", value_name = "TEXT")]
    accessories: String,
    #[arg(long, default_value = "", value_name = "TEXT")]
    content: String,
}

impl Device {
    const fn usual(&self) -> Usual {
        match self {
            Self::HandOver { .. } | Self::Return { .. } => Usual::Recorder,
            Self::ConfirmFault { .. } => Usual::UnitHead,
            Self::DockCheck { .. } => Usual::Station,
            Self::Add { .. }
            | Self::Import(_)
            | Self::List
            | Self::Equipment { .. }
            | Self::Show { .. }
            | Self::Issue { .. }
            | Self::Accept { .. }
            | Self::Decline { .. }
            | Self::ReportLoss { .. }
            | Self::ReportFault { .. }
            | Self::Repair { .. }
            | Self::Restore { .. }
            | Self::Numbers { .. }
            | Self::Correct { .. }
            | Self::Ledger { .. }
            | Self::NotCollected { .. }
            | Self::Clearance { .. } => Usual::Custodian,
        }
    }

    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.client(self.usual())?;
        let (device, record_seq) = match self {
            Self::Import(import) => return import.run(globals, &client, Register::Devices).await,
            Self::List => {
                let devices = client.ask(admin::ListDevicesRequest {}).await?.devices;
                let columns = ["device", "unit", "device.kind=type", "brand and model=model", "asset number=asset"];
                return globals.output().things(&devices.iter().map(json::of).collect::<Vec<_>>(), &columns);
            }
            Self::Equipment { unit } => {
                let request = device::ListProvisionsRequest { unit_id: or_empty(unit) };
                let told = client.ask(request).await?.provisions;
                let columns = ["unit", "device.kind=types", "devices", "officers", "one for", "at least", "article"];
                return globals.output().things(&told.iter().map(json::of).collect::<Vec<_>>(), &columns);
            }
            Self::Show { device } => {
                let shown = client.ask(device::ShowDeviceRequest { device_id: device.to_string() }).await?.device;
                return globals.output().thing(&json::of(&shown.unwrap_or_default()), &DEVICE);
            }
            Self::Ledger { device, limit } => {
                let request = device::ListEntriesRequest { device_id: device.to_string(), ..Default::default() };
                let columns = [
                    "entry",
                    "when=at",
                    "actor=by",
                    "what",
                    "device.place=place",
                    "holder",
                    "facts=details",
                    "findings",
                ];
                return shown::list(globals, &client, request, limit, &columns).await;
            }
            Self::NotCollected { unit } => {
                let request = device::ListDeviceStatesRequest {
                    unit_id: or_empty(unit),
                    uncollected: true,
                    ..Default::default()
                };
                let columns =
                    ["device", "unit", "holder", "since", "collected=collected_at", "not ingested=un_ingested"];
                return shown::list(globals, &client, request, usize::MAX, &columns).await;
            }
            Self::Clearance { person, check: true } => {
                let request = device::ListTiesRequest { principal_id: person.to_string() };
                let mut ties = json::of(&client.ask(request).await?);
                ties["person"] = person.as_str().into();
                return globals.output().show(&ties, |page| {
                    page.thing(&ties, &["person", "cleared=cleared_at"]);
                    page.things(&ties["devices"], &["device", "state"]);
                });
            }
            Self::Clearance { person, check: false } => {
                let request = device::ClearPersonRequest { principal_id: person.to_string(), ..Default::default() };
                return shown::done(globals, "cleared", person, client.ask(request).await?.record_seq);
            }
            Self::Add { device, unit, kind, model, asset, accessories, custodian } => {
                let added = admin::Device {
                    device_id: device.to_string(),
                    unit_id: unit.to_string(),
                    device_type: kind,
                    brand_model: model,
                    asset_no: asset,
                    accessories,
                    custodian: or_empty(custodian),
                };
                let request = admin::AddDeviceRequest { device: Some(added), ..Default::default() };
                (device, client.ask(request).await?.record_seq)
            }
            Self::Issue { device, to, along } => {
                let request = device::IssueDeviceRequest {
                    device_id: device.to_string(),
                    to: to.to_string(),
                    accessories: along.accessories,
                    content: along.content,
                    ..Default::default()
                };
                (device, client.ask(request).await?.record_seq)
            }
            Self::HandOver { device, to, un_ingested, along } => {
                let request = device::HandOverDeviceRequest {
                    device_id: device.to_string(),
                    to: to.to_string(),
                    accessories: along.accessories,
                    content: along.content,
                    un_ingested: Some(un_ingested),
                    ..Default::default()
                };
                (device, client.ask(request).await?.record_seq)
            }
            Self::Return { device, un_ingested, along } => {
                let request = device::ReturnDeviceRequest {
                    device_id: device.to_string(),
                    accessories: along.accessories,
                    content: along.content,
                    un_ingested: Some(un_ingested),
                    ..Default::default()
                };
                (device, client.ask(request).await?.record_seq)
            }
            Self::Accept { device } => {
                let request = device::AnswerOfferRequest { device_id: device.to_string(), ..Default::default() };
                (device, client.ask(request).await?.record_seq)
            }
            Self::Decline { device, reason } => {
                let request = device::AnswerOfferRequest {
                    device_id: device.to_string(),
                    declined: true,
                    reason,
                    ..Default::default()
                };
                (device, client.ask(request).await?.record_seq)
            }
            Self::ReportLoss { device, noticed, circumstances } => {
                let request = device::ReportLossRequest {
                    device_id: device.to_string(),
                    noticed_unix_ms: at(noticed),
                    circumstances,
                    ..Default::default()
                };
                (device, client.ask(request).await?.record_seq)
            }
            Self::ReportFault { device, found, fault, reported_to } => {
                let request = device::ReportFaultRequest {
                    device_id: device.to_string(),
                    found_unix_ms: at(found),
                    fault,
                    reported_to,
                    ..Default::default()
                };
                (device, client.ask(request).await?.record_seq)
            }
            Self::ConfirmFault { device } => {
                let request = device::ConfirmFaultRequest { device_id: device.to_string(), ..Default::default() };
                (device, client.ask(request).await?.record_seq)
            }
            Self::Repair { device, repairer, un_ingested, explanation } => {
                let request = device::SendToRepairRequest {
                    device_id: device.to_string(),
                    repairer,
                    un_ingested,
                    explanation,
                    ..Default::default()
                };
                (device, client.ask(request).await?.record_seq)
            }
            Self::Restore { device, note } => {
                let request =
                    device::RestoreDeviceRequest { device_id: device.to_string(), note, ..Default::default() };
                (device, client.ask(request).await?.record_seq)
            }
            Self::DockCheck { device, offset_ms, against, battery, free_bytes, un_ingested, shows_time } => {
                let request = device::DockDeviceRequest {
                    device_id: device.to_string(),
                    offset_ms: offset_ms.unwrap_or(0),
                    clock_unmeasured: offset_ms.is_none(),
                    // An earlier release refuses this, and would otherwise record an offset of 0.
                    against: if offset_ms.is_some() { against } else { String::new() },
                    battery_percent: battery,
                    free_bytes,
                    un_ingested,
                    shows_time,
                    ..Default::default()
                };
                (device, client.ask(request).await?.record_seq)
            }
            Self::Numbers { device, numbers, .. } => {
                let request =
                    device::NumberDeviceRequest { device_id: device.to_string(), numbers, ..Default::default() };
                (device, client.ask(request).await?.record_seq)
            }
            Self::Correct { device, entry, field, value, reason } => {
                let request = device::CorrectEntryRequest {
                    device_id: device.to_string(),
                    entry,
                    field,
                    value,
                    reason,
                    ..Default::default()
                };
                (device, client.ask(request).await?.record_seq)
            }
        };
        shown::done(globals, "device", device, record_seq)
    }
}

const DEVICE: [&str; 18] = [
    "device",
    "unit",
    "device.kind=type",
    "brand and model=model",
    "asset number=asset",
    "accessories",
    "numbers",
    "custodian",
    "device.place=place",
    "holder",
    "since",
    "on its way=offer",
    "fault=fault_open",
    "confirmed fault=fault_confirmed",
    "clock offset=clock_offset_ms",
    "not ingested=un_ingested",
    "owing",
    "collected=collected_at",
];
