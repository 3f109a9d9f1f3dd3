//! 设备: who has what, what was not collected, and the register of each device.

mod blanks;
mod change;
mod station;

use maud::{Markup, html};
use strongroom_proto::admin::ListDevicesRequest;
use strongroom_proto::device::{
    DeviceEntry, DeviceState, ListDeviceStatesRequest, ListEntriesRequest, ListProvisionsRequest, ListTiesRequest,
    ShowDeviceRequest,
};
use strongroom_proto::request;
use strongroom_types::UnixMillis;

use crate::form::{self, Choices, Field};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, address_of, named, said, table, taken, two_lines};
use crate::parts::{self, Facts, Table, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::words::t;
use crate::{pick, time, url};

routes! {
    Page "/devices" [DeviceLedger] list;
    Page "/devices/out" [DeviceLedger] uncollected;
    Page "/devices/provision" [DeviceLedger] provision;
    Page "/devices/blanks" [DeviceLedger] blanks::list;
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
    Form "/device/{id}/move" [DeviceMove] change::give_away;
    Form "/device/{id}/correct" [DeviceCorrect] change::correct;
}

const TABS: &[(&str, &str)] = &[
    ("/devices", "device-all-devices"),
    ("/devices/out", "device-not-collected"),
    ("/devices/provision", "device-provision"),
    ("/devices/blanks", "device-blanks"),
    ("/stations", "device-stations"),
];

/// Entries of a register on one page.
const PAGE_ROWS: u32 = 50;

async fn list(v: &PageRequest) -> Answer {
    let (all, next) = v.page(asked(v)).await?;
    let ties = v.ask(ListTiesRequest { principal_id: v.me.name.clone() }).await?.ties;
    let ids = ties.into_iter().filter(|tie| tie.kind == "holds").map(|tie| tie.device_id).collect();
    let mine = states(v, ids).await?;
    Page::new(v.t("ui-devices"))
        .action(parts::button(v, "/devices/import", v.t("ui-import-spreadsheet")))
        .action(parts::main_button(v, "/devices/new", v.t("device-register-device")))
        .show(html! {
            (matter::tabs(v, TABS))
            @if !mine.is_empty() { (parts::section(v.t("device-devices-that-i-hold"), listed(v, &mine).show(""))) }
            (form::filters(v, vec![Field::text("q", v.t("device-number-or-model")), pick::unit(v)]))
            .box { (listed(v, &all).next(v, &next).show(v.t("device-none"))) }
        })
}

async fn uncollected(v: &PageRequest) -> Answer {
    let (devices, next) = v.page(ListDeviceStatesRequest { uncollected: true, ..asked(v) }).await?;
    Page::new(v.t("device-devices-not-collected")).action(parts::print_button(v)).show(html! {
        (matter::tabs(v, TABS))
        (form::filters(v, vec![pick::unit(v)]))
        .box { (listed(v, &devices).next(v, &next).show(v.t("device-every-device-was-collected"))) }
    })
}

async fn provision(v: &PageRequest) -> Answer {
    let provisions = v.ask(ListProvisionsRequest::default()).await?.provisions;
    let rows = provisions.iter().map(|one| {
        let kinds = v.join(one.device_types.iter().map(|name| kind(v, name)));
        cells![v.unit(&one.unit_id), kinds, one.devices, one.officers, parts::law(v, &one.rule, &one.article)]
    });
    let table = table(v, "device-provision-heads").numbers(&[2, 3]).rows(rows);
    Page::new(v.t("device-provision")).show(html! {
        (matter::tabs(v, TABS))
        .box { (table.show(v.t("device-no-provision-rule"))) }
    })
}

fn listed(v: &PageRequest, devices: &[DeviceState]) -> Table {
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
    table(v, "device-heads").rows(rows)
}

async fn show(v: &PageRequest) -> Answer {
    let one = read(v).await?;
    let register = register(v, one.entry_count).await?;
    let button = |verb: &str, id| parts::button(v, &format!("{}/{verb}", back(v)), v.t(id));
    let offset = one.clock_offset_ms.map(|ms| {
        two_lines(
            t!(v, "ui-seconds-s", seconds = format!("{:+}", ms / 1000)),
            time::at(v, one.clock_measured_unix_ms()),
        )
    });
    let facts = Facts::new()
        .fact(v.t("device-kind"), kind(v, &one.device_type))
        .fact(v.t("device-model"), &one.brand_model)
        .fact(v.t("ui-unit"), v.unit(&one.unit_id))
        .fact(v.t("ui-asset-number"), &one.asset_no)
        .fact(v.t("device-known-to-stations-as"), v.join(one.numbers.clone()))
        .fact(v.t("ui-accessories"), &one.accessories)
        .fact(v.t("ui-custodian"), &one.custodian)
        .fact(v.t("device-clock-is-off-by"), offset.unwrap_or_default())
        .fact(v.t("device-owes-recordings"), v.join(one.owing.clone()));
    Page::new(t!(v, "device-title", device = one.device_id))
        .crumb("/devices", v.t("ui-devices"))
        .beside(html! { (place(v, &one)) " " (marks(v, &one)) })
        .action(next_step(v, &one))
        .action(super::forms::button(v, "devices", &one.device_id))
        .action(parts::print_button(v))
        .show(html! { .split {
            (parts::section(v.t("device-register"), register))
            .box { (facts) .buttons {
                (parts::button(v, &url::address("/items", &[("device", &one.device_id)]), v.t("device-its-items")))
                (parts::button(v, &url::address("/devices/blanks", &[("device", &one.device_id)]), v.t("device-blanks")))
                @if !["lost", "sealed"].contains(&one.place.as_str()) {
                    (button("check", "device-record-check"))
                    (button("numbers", "device-enter-its-numbers"))
                    (button("move", "device-move"))
                    (button("fault", "device-report-fault"))
                    (button("loss", "device-report-it-lost"))
                    (button("seal", "device-seal-as-secret"))
                }
            } }
        } })
}

/// The register, the newest entry first.
async fn register(v: &PageRequest, entry_count: u64) -> Result<Markup, Stop> {
    let before = <[u8; 8]>::try_from(&v.page_token()?[..]).map_or(entry_count, u64::from_be_bytes);
    let mut entries = entries(v, before.saturating_sub(PAGE_ROWS.into())).await?;
    entries.retain(|entry| entry.number < before);
    entries.reverse();
    let next = entries.last().filter(|entry| entry.number > 0).map(|entry| entry.number.to_be_bytes().to_vec());
    let rows = entries.iter().map(|entry| {
        let address = format!("{}/correct?entry={}", back(v), entry.number);
        let correct = html! { @if !entry.details.is_empty() {
            (parts::if_allowed(v, &address, html! { a.no-print.nowrap href=(address) { (v.t("ui-correct")) } }))
        } };
        let details = v.join(entry.details.iter().map(|(name, value)| detail(v, name, value)));
        let what =
            html! { (said(v, "what", &entry.kind)) " " (entry.holder) " " (matter::findings(v, &entry.findings)) };
        cells![entry.number, two_lines(what, details), taken(v, &entry.by, entry.at_unix_ms, entry.record_seq), correct]
    });
    let table = table(v, "device-entry-heads").rows(rows).next(v, &next.unwrap_or_default());
    Ok(table.show(v.t("device-no-entries")))
}

fn detail(v: &PageRequest, name: &str, value: &str) -> String {
    let value = match name {
        "way" => said(v, "way", value),
        "shows_time" => v.lang.fact("facts", value),
        "field" => v.lang.name("details", value),
        "clock_offset_ms" => t!(v, "device-value", value),
        "found_at" | "noticed_at" => value.parse().map_or_else(|_| value.to_owned(), |UnixMillis(ms)| time::full(ms)),
        _ => value.to_owned(),
    };
    v.lang.pair(v.lang.name("details", name), value)
}

/// The next steps that this person can take.
fn next_step(v: &PageRequest, one: &DeviceState) -> Markup {
    let to = |verb: &str| format!("{}/{verb}", address_of("device", &one.device_id));
    let button = |verb: &str, id| parts::button(v, &to(verb), v.t(id));
    html! {
        @if one.offer_way.is_empty() { @match one.place.as_str() {
            "store" if one.fault_confirmed => { (button("repair", "device-send-to-repair")) }
            "store" => { (button("issue", "device-issue")) }
            "person" if one.holder == v.me.name => { (button("return", "device-return")) (button("hand-over", "device-hand-over")) }
            "repair" | "lost" => { (button("restore", "device-take-back")) }
            "sealed" => { (button("restore", "device-unseal")) }
            _ => {}
        } } @else if one.offer_by == v.me.name {
            (button("decline", "device-cancel"))
        } @else if one.offer_to == v.me.name || one.offer_to.is_empty() {
            (parts::post_button(v, &to("accept"), v.t("device-i-have-it")))
            (button("decline", "ui-decline"))
        }
        @if one.fault_open && !one.fault_confirmed { (parts::post_button(v, &to("confirm"), v.t("device-confirm-fault"))) }
    }
}

fn place(v: &PageRequest, one: &DeviceState) -> Markup {
    html! { (matter::state(v, "device.place", &one.place)) (parts::typed(&one.holder)) }
}

fn marks(v: &PageRequest, one: &DeviceState) -> Markup {
    let receiver = if one.offer_to.is_empty() { v.role("custodian") } else { one.offer_to.clone() };
    html! {
        @if !one.offer_way.is_empty() { (parts::tag(Tone::Amber, t!(v, "device-waits-for-receiver", receiver))) }
        @if one.fault_confirmed { (parts::tag(Tone::Amber, v.t("device-fault-confirmed"))) }
        @else if one.fault_open { (parts::tag(Tone::Amber, v.t("device-fault-waits-for-head"))) }
        @if one.un_ingested() > 0 { (parts::tag(Tone::Amber, t!(v, "device-not-ingested-un-ingested", un_ingested = one.un_ingested()))) }
    }
}

pub(super) fn kind(v: &PageRequest, name: &str) -> String {
    said(v, "device.kind", name).replace("bwc", "body camera")
}

/// Every device that the person may see, to choose from.
pub(super) async fn choices(v: &PageRequest) -> Result<Choices, Stop> {
    let devices = v.ask(ListDevicesRequest {}).await?.devices;
    Ok(devices
        .into_iter()
        .map(|one| (one.device_id.clone(), format!("{} · {}", one.device_id, v.unit(&one.unit_id))))
        .collect())
}

async fn states(v: &PageRequest, ids: Vec<String>) -> Result<Vec<DeviceState>, Stop> {
    let mut states = Vec::new();
    for device_id in ids {
        states.extend(v.ask(ShowDeviceRequest { device_id }).await?.device);
    }
    Ok(states)
}

fn asked(v: &PageRequest) -> ListDeviceStatesRequest {
    ListDeviceStatesRequest { unit_id: v.text("unit"), text: v.text("q"), ..Default::default() }
}

async fn entries(v: &PageRequest, first_number: u64) -> Result<Vec<DeviceEntry>, Stop> {
    let request = request!(ListEntriesRequest { device_id: v.text("id"), first_number, page_size: PAGE_ROWS });
    Ok(v.ask(request).await?.entries)
}

async fn read(v: &PageRequest) -> Result<DeviceState, Stop> {
    Ok(states(v, vec![v.text("id")]).await?.pop().unwrap_or_default())
}

fn back(v: &PageRequest) -> String {
    address_of("device", v.get("id"))
}
