//! `strongroom device`: the register of recording devices 设备台账. A device changes hands in two steps, and entries of
//! its register are corrected by further entries.

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use strongroom_client::Failure;
use strongroom_i18n::{cell, columns, facts, fields};
use strongroom_import::Register;
use strongroom_profile::equipment::DeviceType;
use strongroom_proto::device::{
    AnswerOfferRequest, ClearPersonRequest, ConfirmFaultRequest, CorrectEntryRequest, DockDeviceRequest,
    HandOverDeviceRequest, IssueDeviceRequest, ListDeviceStatesRequest, ListEntriesRequest, ListProvisionsRequest,
    ListTiesRequest, MoveDeviceRequest, NumberDeviceRequest, ReportFaultRequest, ReportLossRequest,
    RestoreDeviceRequest, ReturnDeviceRequest, SendToRepairRequest, ShowDeviceRequest,
};
use strongroom_proto::{admin, device, request};
use strongroom_terminal::clock::unix_ms_or_now;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown;
use strongroom_types::{DeviceId, Message, PrincipalId, UnitId, UnixMillis, msg};

use crate::cells;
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
    Move {
        device: DeviceId,
        #[arg(long, value_name = "UNIT")]
        to: UnitId,
        #[arg(long, value_name = "TEXT")]
        reason: String,
        #[arg(long, value_parser = strongroom_terminal::parse::parse_instant_with_time, value_name = "TIME")]
        since: Option<UnixMillis>,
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
    const fn usual_role(&self) -> UsualRole {
        match self {
            Self::HandOver { .. } | Self::Return { .. } => UsualRole::Recorder,
            Self::ConfirmFault { .. } => UsualRole::UnitHead,
            Self::DockCheck { .. } => UsualRole::Station,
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
            | Self::Move { .. }
            | Self::Correct { .. }
            | Self::Ledger { .. }
            | Self::NotCollected { .. }
            | Self::Clearance { .. } => UsualRole::Custodian,
        }
    }

    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let client = globals.connect_client(self.usual_role())?;
        let (device, record_seq) = match self {
            Self::Import(import) => {
                return import.import_spreadsheet_into_register(globals, &client, Register::Devices).await;
            }
            Self::List => {
                let devices = client.ask(admin::ListDevicesRequest {}).await?.devices;
                let columns = columns![it: admin::Device;
                    device: it.device_id, unit: it.unit_id, kind: cell::code("device_kind", &it.device_type),
                    brand_and_model: it.brand_model, asset_number: it.asset_no,
                ];
                return globals.output().print_rows(&devices, &columns);
            }
            Self::Equipment { unit } => {
                let request = request!(ListProvisionsRequest { unit_id: unit });
                let columns = columns![it: device::Provision;
                    unit: it.unit_id, kind: cell::codes("device_kind", &it.device_types), devices, officers, one_for,
                    at_least, article,
                ];
                return globals.output().print_rows(&client.ask(request).await?.provisions, &columns);
            }
            Self::Show { device } => {
                let shown = client.ask(ShowDeviceRequest { device_id: device.to_string() }).await?.device;
                return show(globals, &shown.unwrap_or_default());
            }
            Self::Ledger { device, limit } => {
                let request = request!(ListEntriesRequest { device_id: &device });
                let columns = columns![it: device::DeviceEntry;
                    entry: it.number, when: cell::time(it.at_unix_ms), actor: it.by, what: cell::code("what", &it.kind),
                    place: cell::code("device_place", &it.place), holder,
                    facts: facts::details_cell(&it.details, &Default::default()),
                    findings: cell::codes("findings", &it.findings),
                ];
                return shown::fetch_and_print_rows(globals, &client, request, limit, &columns).await;
            }
            Self::NotCollected { unit } => {
                let request = request!(ListDeviceStatesRequest { unit_id: unit, uncollected: true });
                let columns = columns![it: device::DeviceState;
                    device: it.device_id, unit: it.unit_id, holder, since: cell::time(it.since_unix_ms),
                    collected: cell::time(it.collected_unix_ms), not_ingested: it.un_ingested,
                ];
                return shown::fetch_and_print_rows(globals, &client, request, usize::MAX, &columns).await;
            }
            Self::Clearance { person, check: true } => {
                let ties = client.ask(ListTiesRequest { principal_id: person.to_string() }).await?;
                let columns = columns![it: device::Tie; device: it.device_id, state: cell::code("state", &it.kind)];
                return globals.output().print_json_or_text(
                    &cells::json_with_extra_key(&ties, "person", person.as_str()),
                    |page| {
                        page.write_fields(fields![person, cleared: cell::time(ties.cleared_unix_ms)]);
                        page.write_table_if_any(&ties.ties, &columns);
                    },
                );
            }
            Self::Clearance { person, check: false } => {
                let request = request!(ClearPersonRequest { principal_id: &person });
                return shown::print_change_and_record(
                    globals,
                    "cleared",
                    person,
                    client.ask(request).await?.record_seq,
                );
            }
            Self::Add { device, unit, kind, model, asset, accessories, custodian } => {
                let added = request!(admin::Device {
                    device_id: &device,
                    unit_id: unit,
                    device_type: kind,
                    brand_model: model,
                    asset_no: asset,
                    accessories,
                    custodian
                });
                let request = request!(admin::AddDeviceRequest { device: added });
                (device, client.ask(request).await?.record_seq)
            }
            Self::Issue { device, to, along: Along { accessories, content } } => {
                let request = request!(IssueDeviceRequest { device_id: &device, to, accessories, content });
                (device, client.ask(request).await?.record_seq)
            }
            Self::HandOver { device, to, un_ingested, along: Along { accessories, content } } => {
                let request =
                    request!(HandOverDeviceRequest { device_id: &device, to, accessories, content, un_ingested });
                (device, client.ask(request).await?.record_seq)
            }
            Self::Return { device, un_ingested, along: Along { accessories, content } } => {
                let request = request!(ReturnDeviceRequest { device_id: &device, accessories, content, un_ingested });
                (device, client.ask(request).await?.record_seq)
            }
            Self::Accept { device } => {
                let request = request!(AnswerOfferRequest { device_id: &device });
                (device, client.ask(request).await?.record_seq)
            }
            Self::Decline { device, reason } => {
                let request = request!(AnswerOfferRequest { device_id: &device, declined: true, reason });
                (device, client.ask(request).await?.record_seq)
            }
            Self::ReportLoss { device, noticed, circumstances } => {
                let request = request!(ReportLossRequest {
                    device_id: &device,
                    noticed_unix_ms: unix_ms_or_now(noticed),
                    circumstances
                });
                (device, client.ask(request).await?.record_seq)
            }
            Self::ReportFault { device, found, fault, reported_to } => {
                let request = request!(ReportFaultRequest {
                    device_id: &device,
                    found_unix_ms: unix_ms_or_now(found),
                    fault,
                    reported_to
                });
                (device, client.ask(request).await?.record_seq)
            }
            Self::ConfirmFault { device } => {
                let request = request!(ConfirmFaultRequest { device_id: &device });
                (device, client.ask(request).await?.record_seq)
            }
            Self::Repair { device, repairer, un_ingested, explanation } => {
                let request = request!(SendToRepairRequest { device_id: &device, repairer, un_ingested, explanation });
                (device, client.ask(request).await?.record_seq)
            }
            Self::Restore { device, note } => {
                let request = request!(RestoreDeviceRequest { device_id: &device, note });
                (device, client.ask(request).await?.record_seq)
            }
            Self::DockCheck { device, offset_ms, against, battery, free_bytes, un_ingested, shows_time } => {
                let request = request!(DockDeviceRequest {
                    device_id: &device,
                    offset_ms: offset_ms.unwrap_or(0),
                    clock_unmeasured: offset_ms.is_none(),
                    against,
                    battery_percent: battery,
                    free_bytes,
                    un_ingested,
                    shows_time
                });
                (device, client.ask(request).await?.record_seq)
            }
            Self::Numbers { device, numbers, .. } => {
                let request = request!(NumberDeviceRequest { device_id: &device, numbers });
                (device, client.ask(request).await?.record_seq)
            }
            Self::Move { device, to, reason, since } => {
                let request =
                    request!(MoveDeviceRequest { device_id: &device, to_unit_id: to, reason, since_unix_ms: since });
                (device, client.ask(request).await?.record_seq)
            }
            Self::Correct { device, entry, field, value, reason } => {
                let request = request!(CorrectEntryRequest { device_id: &device, entry, field, value, reason });
                (device, client.ask(request).await?.record_seq)
            }
        };
        shown::print_change_and_record(globals, "device", device, record_seq)
    }
}

fn show(globals: &Globals, it: &device::DeviceState) -> Result<(), Failure> {
    let output = globals.output();
    let offer = (!it.offer_way.is_empty()).then(|| {
        let to = shown::none_if_empty(&it.offer_to).map_or_else(|| msg!("device-offer-to-store"), Message::text);
        msg!("device-offer", way = cell::code("way", &it.offer_way).render(output.lang), from = it.offer_by, to)
    });
    let fields = fields![it;
        device: it.device_id, unit: it.unit_id, kind: cell::code("device_kind", &it.device_type),
        brand_and_model: it.brand_model, asset_number: it.asset_no, accessories, numbers, custodian,
        place: cell::code("device_place", &it.place), holder, since: cell::time(it.since_unix_ms), on_its_way: offer,
        fault: it.fault_open, confirmed_fault: it.fault_confirmed, clock_offset: cell::duration(it.clock_offset_ms),
        not_ingested: it.un_ingested, owing, collected: cell::time(it.collected_unix_ms),
    ];
    output.print_answer(it, fields)
}
