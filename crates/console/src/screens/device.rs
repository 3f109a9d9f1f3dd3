//! 设备: who has what, what was not collected, and the register of each device.

mod change;
mod station;

use maud::{Markup, html};
use strongroom_profile::act::Act;
use strongroom_proto::admin::ListDevicesRequest;
use strongroom_proto::device::{
    DeviceEntry, DeviceState, ListDeviceStatesRequest, ListEntriesRequest, ListProvisionsRequest, ListTiesRequest,
    ShowDeviceRequest,
};
use strongroom_types::{Role, UnixMillis};

use crate::form::{self, Choices, Field};
use crate::handler::routes;
use crate::parts::matter::{self, address_of, named, said, table, taken, two_lines};
use crate::parts::{self, Facts, Table, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::visit::Visit;
use crate::words::t;
use crate::{pick, time, url};

routes! {
    Page "/devices" [DeviceLedger] list;
    Page "/devices/out" [DeviceLedger] uncollected;
    Page "/devices/provision" [DeviceLedger] provision;
    Page "/stations" [StationList] station::list;
    Form "/devices/new" [DeviceAdd] change::add;
    Page "/device/{id}" [DeviceLedger] show;
    Form "/device/{id}/issue" [DeviceIssue] change::issue;
    Form "/device/{id}/hand-over" [DeviceHandOver] change::hand_over;
    Form "/device/{id}/return" [DeviceReturn] change::give_back;
    Post "/device/{id}/accept" [DeviceAccept] change::accept;
    Form "/device/{id}/decline" [DeviceAccept] change::decline;
    Form "/device/{id}/fault" [DeviceReportFault] change::fault;
    Post "/device/{id}/confirm" [DeviceConfirmFault] change::confirm;
    Form "/device/{id}/repair" [DeviceRepair] change::repair;
    Form "/device/{id}/loss" [DeviceReportLoss] change::loss;
    Form "/device/{id}/seal" [SecretSealDevice] change::seal;
    Form "/device/{id}/restore" [DeviceRestore] change::restore;
    Form "/device/{id}/check" [DeviceDock] change::check;
    Form "/device/{id}/numbers" [DeviceNumber] change::numbers;
    Form "/device/{id}/correct" [DeviceCorrect] change::correct;
}

const TABS: &[(&str, &str, &str)] = &[
    ("/devices", "全部设备", "All devices"),
    ("/devices/out", "尚未收回", "Not collected"),
    ("/devices/provision", "配备情况", "Provision"),
    ("/stations", "采集站", "Stations"),
];

/// Entries of a register on one page.
const PAGE_ROWS: u32 = 50;

async fn list(v: &Visit) -> Answer {
    let (all, next) = v.page(asked(v)).await?;
    let ties = v.ask(ListTiesRequest { principal_id: v.me.name.clone() }).await?.ties;
    let ids = ties.into_iter().filter(|tie| tie.kind == "holds").map(|tie| tie.device_id).collect();
    let mine = states(v, ids).await?;
    Page::new(v.t("设备", "Devices")).action(parts::button(v, "/devices/import", v.t("从表格导入", "Import a spreadsheet"))).action(parts::main_button(v, "/devices/new", v.t("登记设备", "Register a device"))).show(html! {
        (matter::tabs(v, TABS))
        @if !mine.is_empty() { (parts::section(v.t("我持有的设备", "Devices that I hold"), listed(v, &mine).show(""))) }
        (form::filters(v, vec![Field::text("q", v.t("编号或型号", "Number or model")), pick::unit(v)]))
        .box { (listed(v, &all).next(v, &next).show(v.t(
            "这里没有设备。设备须先登记，否则其资料入库后会被隔离。",
            "No device here. Register each before it is used, or its footage goes into quarantine.",
        ))) }
    })
}

async fn uncollected(v: &Visit) -> Answer {
    let (devices, next) = v.page(ListDeviceStatesRequest { uncollected: true, ..asked(v) }).await?;
    Page::new(v.t("尚未收回的设备", "Devices that were not collected")).action(parts::print_button(v)).show(html! {
        (matter::tabs(v, TABS))
        (form::filters(v, vec![pick::unit(v)]))
        .box { (listed(v, &devices).next(v, &next).show(v.t("设备都已收回。", "Every device was collected."))) }
    })
}

async fn provision(v: &Visit) -> Answer {
    let provisions = v.ask(ListProvisionsRequest::default()).await?.provisions;
    let rows = provisions.iter().map(|one| {
        let kinds = v.join(one.device_types.iter().map(|name| kind(v, name)));
        cells![v.unit(&one.unit_id), kinds, one.devices, one.officers, parts::law(v, &one.rule, &one.article)]
    });
    let table = table(v, "单位|种类|现有台数|执法人员|配备标准", "Unit|Kind|Devices|Officers|What the text asks for")
        .numbers(&[2, 3])
        .rows(rows);
    Page::new(v.t("配备情况", "Provision")).show(html! {
        (matter::tabs(v, TABS))
        .box { (table.show(v.t("本机关的制度没有规定配备标准。", "The agency's rules name no number of devices."))) }
    })
}

fn listed(v: &Visit, devices: &[DeviceState]) -> Table {
    let rows = devices.iter().map(|one| {
        cells![
            two_lines(
                named(v, "device", &one.device_id),
                format!("{} · {}", kind(v, &one.device_type), one.brand_model)
            ),
            v.unit(&one.unit_id),
            two_lines(place(v, one), time::at(v, one.since_unix_ms)),
            marks(v, one),
            html! { .buttons { (next_step(v, one)) } },
        ]
    });
    table(v, "设备|单位|去向|情况|", "Device|Unit|Where|To note|").rows(rows)
}

async fn show(v: &Visit) -> Answer {
    let one = read(v).await?;
    let register = register(v, one.entry_count).await?;
    let button = |verb: &str, zh: &str, en: &str| parts::button(v, &format!("{}/{verb}", back(v)), v.t(zh, en));
    let holds = one.place == "person" && one.holder == v.me.name;
    let reports = holds || v.me.roles.iter().any(|role| [Role::Custodian, Role::UnitHead].contains(role));
    let offset = one
        .clock_offset_ms
        .map(|ms| two_lines(t!(v, "{:+} 秒", "{:+} s", ms / 1000), time::at(v, one.clock_measured_unix_ms())));
    let facts = Facts::new()
        .fact(v.t("种类", "Kind"), kind(v, &one.device_type))
        .fact(v.t("品牌型号", "Model"), &one.brand_model)
        .fact(v.t("单位", "Unit"), v.unit(&one.unit_id))
        .fact(v.t("资产编号", "Asset number"), &one.asset_no)
        .fact(v.t("识别号", "Known to stations as"), v.join(one.numbers.clone()))
        .fact(v.t("配件", "Accessories"), &one.accessories)
        .fact(v.t("专管人", "Custodian"), &one.custodian)
        .fact(v.t("时钟偏差", "Clock is off by"), offset.unwrap_or_default())
        .fact(v.t("录像待入库", "Owes recordings"), v.join(one.owing.clone()));
    Page::new(t!(v, "设备 {}", "Device {}", one.device_id))
        .crumb("/devices", v.t("设备", "Devices"))
        .beside(html! { (place(v, &one)) " " (marks(v, &one)) })
        .action(next_step(v, &one))
        .action(super::forms::button(v, "devices", &one.device_id))
        .action(parts::print_button(v))
        .show(html! { .split {
            (parts::section(v.t("设备台账", "Register"), register))
            .box { (facts) .buttons {
                (parts::button(v, &url::address("/items", &[("device", &one.device_id)]), v.t("查看资料", "Its items")))
                @if !["lost", "sealed"].contains(&one.place.as_str()) {
                    (button("check", "登记检查", "Record a check"))
                            (button("numbers", "登记识别号", "Enter its numbers"))
                    @if reports { (button("fault", "报告故障", "Report a fault")) (button("loss", "报告遗失", "Report it lost")) }
                    (button("seal", "涉密封存", "Seal as secret"))
                }
            } }
        } })
}

/// The register, the newest entry first.
async fn register(v: &Visit, entry_count: u64) -> Result<Markup, Stop> {
    let before = <[u8; 8]>::try_from(&v.page_token()?[..]).map_or(entry_count, u64::from_be_bytes);
    let mut entries = entries(v, before.saturating_sub(PAGE_ROWS.into())).await?;
    entries.retain(|entry| entry.number < before);
    entries.reverse();
    let next = entries.last().filter(|entry| entry.number > 0).map(|entry| entry.number.to_be_bytes().to_vec());
    let rows = entries.iter().map(|entry| {
        let correct = html! { @if v.may(Act::DeviceCorrect) && !entry.details.is_empty() {
            a.no-print.nowrap href={ (back(v)) "/correct?entry=" (entry.number) } { (v.t("更正", "Correct")) }
        } };
        let details = v.join(entry.details.iter().map(|(name, value)| detail(v, name, value)));
        let what =
            html! { (said(v, "what", &entry.kind)) " " (entry.holder) " " (matter::findings(v, &entry.findings)) };
        cells![entry.number, two_lines(what, details), taken(v, &entry.by, entry.at_unix_ms, entry.record_seq), correct]
    });
    let table = table(v, "条目|事项|经办|", "Entry|What|By|").rows(rows).next(v, &next.unwrap_or_default());
    Ok(table.show(v.t("没有条目。", "No entries.")))
}

fn detail(v: &Visit, name: &str, value: &str) -> String {
    let value = match name {
        "way" => said(v, "way", value),
        "shows_time" => v.value("facts", value),
        "field" => v.lang.name("details", value),
        "clock_offset_ms" => t!(v, "{value} 毫秒", "{value}"),
        "found_at" | "noticed_at" => value.parse().map_or_else(|_| value.to_owned(), |UnixMillis(ms)| time::full(ms)),
        _ => value.to_owned(),
    };
    v.lang.pair(v.lang.name("details", name), value)
}

/// What this person can do with it next.
fn next_step(v: &Visit, one: &DeviceState) -> Markup {
    let to = |verb: &str| format!("{}/{verb}", address_of("device", &one.device_id));
    let button = |verb: &str, zh: &str, en: &str| parts::button(v, &to(verb), v.t(zh, en));
    let keeps = v.me.roles.contains(&Role::Custodian);
    html! {
        @if one.offer_way.is_empty() { @match one.place.as_str() {
            "store" if one.fault_confirmed => { (button("repair", "送修", "Send to repair")) }
            "store" => { (button("issue", "发放", "Issue")) }
            "person" if one.holder == v.me.name => { (button("return", "交回", "Return")) (button("hand-over", "移交他人", "Hand over")) }
            "repair" | "lost" if keeps => { (button("restore", "恢复使用", "Take back")) }
            "sealed" if v.me.roles.contains(&Role::Secrecy) => { (button("restore", "启封", "Unseal")) }
            _ => {}
        } } @else if one.offer_by == v.me.name {
            (button("decline", "取消交接", "Cancel"))
        } @else if one.offer_to == v.me.name || (one.offer_to.is_empty() && keeps) {
            (parts::post_button(v, &to("accept"), v.t("确认收到", "I have it")))
            (button("decline", "拒收", "Decline"))
        }
        @if one.fault_open && !one.fault_confirmed { (parts::post_button(v, &to("confirm"), v.t("确认故障", "Confirm the fault"))) }
    }
}

fn place(v: &Visit, one: &DeviceState) -> Markup {
    html! { (matter::state(v, "device.place", &one.place)) (parts::typed(&one.holder)) }
}

fn marks(v: &Visit, one: &DeviceState) -> Markup {
    let receiver = if one.offer_to.is_empty() { v.role("custodian") } else { one.offer_to.clone() };
    html! {
        @if !one.offer_way.is_empty() { (parts::tag(Tone::Amber, t!(v, "待 {receiver} 接收", "waits for {receiver}"))) }
        @if one.fault_confirmed { (parts::tag(Tone::Amber, v.t("故障已确认", "fault confirmed"))) }
        @else if one.fault_open { (parts::tag(Tone::Amber, v.t("故障待负责人确认", "fault waits for the head"))) }
        @if one.un_ingested() > 0 { (parts::tag(Tone::Amber, t!(v, "{} 段录像未入库", "not ingested: {}", one.un_ingested()))) }
    }
}

pub(super) fn kind(v: &Visit, name: &str) -> String {
    said(v, "device.kind", name).replace("bwc", "body camera")
}

/// Every device that the person may see, to choose from.
pub(super) async fn choices(v: &Visit) -> Result<Choices, Stop> {
    let devices = v.ask(ListDevicesRequest {}).await?.devices;
    Ok(devices
        .into_iter()
        .map(|one| (one.device_id.clone(), format!("{} · {}", one.device_id, v.unit(&one.unit_id))))
        .collect())
}

async fn states(v: &Visit, ids: Vec<String>) -> Result<Vec<DeviceState>, Stop> {
    let mut states = Vec::new();
    for device_id in ids {
        states.extend(v.ask(ShowDeviceRequest { device_id }).await?.device);
    }
    Ok(states)
}

fn asked(v: &Visit) -> ListDeviceStatesRequest {
    ListDeviceStatesRequest { unit_id: v.text("unit"), text: v.text("q"), ..Default::default() }
}

async fn entries(v: &Visit, first_number: u64) -> Result<Vec<DeviceEntry>, Stop> {
    let request =
        ListEntriesRequest { device_id: v.text("id"), first_number, page_size: PAGE_ROWS, ..Default::default() };
    Ok(v.ask(request).await?.entries)
}

async fn read(v: &Visit) -> Result<DeviceState, Stop> {
    Ok(states(v, vec![v.text("id")]).await?.pop().unwrap_or_default())
}

fn back(v: &Visit) -> String {
    address_of("device", v.get("id"))
}
