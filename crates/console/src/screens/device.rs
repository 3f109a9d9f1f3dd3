//! 设备: who has what, what was not collected, and the register of each device.

mod blanks;
mod change;
mod station;

use maud::{Html, html};
use strongroom_proto::admin::ListDevicesRequest;
use strongroom_proto::device::{
    DeviceEntry, DeviceState, ListDeviceStatesRequest, ListEntriesRequest, ListProvisionsRequest, ListTiesRequest,
    ShowDeviceRequest,
};
use strongroom_proto::request;
use strongroom_types::UnixMillis;
use strongroom_types::states::{DevicePlace, Tie};

use crate::form::{self, Choices, Field};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{
    self, address_by_kind_and_id, code_in_words, link_by_id, step_signer_html, table_with_translated_heads,
    two_line_cell_html,
};
use crate::parts::{self, Facts, Table, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::words::t;
use crate::{pick, time, url};

routes! {
    Page "/devices" [DeviceLedger] list;
    Page "/devices/out" [DeviceLedger] list_uncollected;
    Page "/devices/provision" [DeviceLedger] list_equipment_provision;
    Page "/devices/blanks" [DeviceLedger] blanks::list_blank_recordings;
    Page "/stations" [StationList] station::list;
    Form "/devices/new" [DeviceAdd] change::register_device;
    Page "/device/{id}" [DeviceLedger] show;
    Form "/device/{id}/issue" [DeviceIssue] (with_object_param "id") change::issue_device;
    Form "/device/{id}/hand-over" [DeviceHandOver] (with_object_param "id") change::hand_over;
    Form "/device/{id}/return" [DeviceReturn] (with_object_param "id") change::return_device;
    Post "/device/{id}/accept" [DeviceAccept] (with_object_param "id") change::accept_hand_over;
    Form "/device/{id}/decline" [DeviceAccept] (with_object_param "id", with_fixed_detail "decline") change::decline_or_withdraw_hand_over;
    Form "/device/{id}/fault" [DeviceReportFault] (with_object_param "id") change::report_fault;
    Post "/device/{id}/confirm" [DeviceConfirmFault] (with_object_param "id") change::confirm_fault;
    Form "/device/{id}/repair" [DeviceRepair] (with_object_param "id") change::send_to_repair;
    Form "/device/{id}/loss" [DeviceReportLoss] (with_object_param "id") change::report_loss;
    Form "/device/{id}/seal" [SecretSealDevice] (with_object_param "id") change::seal_as_secret;
    Form "/device/{id}/restore" [DeviceRestore] (with_object_param "id") change::take_back_into_store;
    Form "/device/{id}/check" [DeviceDock] (with_object_param "id") change::record_docking_check;
    Form "/device/{id}/numbers" [DeviceNumber] (with_object_param "id") change::set_numbers;
    Form "/device/{id}/move" [DeviceMove] (with_object_param "id") change::move_to_other_unit;
    Form "/device/{id}/correct" [DeviceCorrect] (with_object_param "id", with_number_param "entry") change::correct_register_entry;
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
    let (all, next) = v.fetch_list_page(list_states_request(v)).await?;
    let ties = v.call_cluster(ListTiesRequest { principal_id: v.me.name.clone() }).await?.ties;
    let ids = ties.into_iter().filter(|tie| tie.kind == Tie::Holds.name()).map(|tie| tie.device_id).collect();
    let mine = fetch_states(v, ids).await?;
    Page::new(v.translate("ui-devices"))
        .with_actions(parts::secondary_button(v, "/devices/import", v.translate("ui-import-spreadsheet")))
        .with_actions(parts::main_button(v, "/devices/new", v.translate("device-register-device")))
        .into_answer(html! {
            (matter::tab_links_html(v, TABS))
            @if !mine.is_empty() { (parts::section_html(v.translate("device-devices-that-i-hold"), device_table(v, &mine).into_html(""))) }
            (form::filter_row(v, vec![Field::text("q", v.translate("device-number-or-model")), pick::unit_field(v)]))
            .box { (device_table(v, &all).with_page_links(v, &next).into_html(v.translate("device-none"))) }
        })
}

async fn list_uncollected(v: &PageRequest) -> Answer {
    let (devices, next) =
        v.fetch_list_page(ListDeviceStatesRequest { uncollected: true, ..list_states_request(v) }).await?;
    Page::new(v.translate("device-devices-not-collected")).with_actions(parts::print_button(v)).into_answer(html! {
        (matter::tab_links_html(v, TABS))
        (form::filter_row(v, vec![pick::unit_field(v)]))
        .box { (device_table(v, &devices).with_page_links(v, &next).into_html(v.translate("device-every-device-was-collected"))) }
    })
}

async fn list_equipment_provision(v: &PageRequest) -> Answer {
    let provisions = v.call_cluster(ListProvisionsRequest::default()).await?.provisions;
    let rows = provisions.iter().map(|one| {
        let kinds = v.join_words(one.device_types.iter().map(|name| device_type_text(v, name)));
        cells![
            v.unit_name(&one.unit_id),
            kinds,
            one.devices,
            one.officers,
            parts::rule_quote_html(v, &one.rule, &one.article)
        ]
    });
    let table = table_with_translated_heads(v, "device-provision-heads").right_align_columns(&[2, 3]).with_rows(rows);
    Page::new(v.translate("device-provision")).into_answer(html! {
        (matter::tab_links_html(v, TABS))
        .box { (table.into_html(v.translate("device-no-provision-rule"))) }
    })
}

fn device_table(v: &PageRequest, devices: &[DeviceState]) -> Table {
    let rows = devices.iter().map(|one| {
        cells![
            two_line_cell_html(
                link_by_id(v, "device", &one.device_id),
                format!("{} · {}", device_type_text(v, &one.device_type), one.brand_model)
            ),
            v.unit_name(&one.unit_id),
            two_line_cell_html(whereabouts_html(v, one), time::short_time_html(v, one.since_unix_ms)),
            warning_tags(v, one),
            html! { .buttons { (next_step_buttons(v, one)) } },
        ]
    });
    table_with_translated_heads(v, "device-heads").with_rows(rows)
}

async fn show(v: &PageRequest) -> Answer {
    let one = fetch_device(v).await?;
    let register = register_entries_table(v, one.entry_count).await?;
    let button =
        |verb: &str, id| parts::secondary_button(v, &format!("{}/{verb}", device_page_address(v)), v.translate(id));
    let offset = one.clock_offset_ms.map(|ms| {
        two_line_cell_html(
            t!(v, "ui-seconds-s", seconds = format!("{:+}", ms / 1000)),
            time::short_time_html(v, one.clock_measured_unix_ms()),
        )
    });
    let facts = Facts::new()
        .with_fact(v.translate("device-kind"), device_type_text(v, &one.device_type))
        .with_fact(v.translate("device-model"), &one.brand_model)
        .with_fact(v.translate("ui-unit"), v.unit_name(&one.unit_id))
        .with_fact(v.translate("ui-asset-number"), &one.asset_no)
        .with_fact(v.translate("device-known-to-stations-as"), v.join_words(one.numbers.clone()))
        .with_fact(v.translate("ui-accessories"), &one.accessories)
        .with_fact(v.translate("ui-custodian"), &one.custodian)
        .with_fact(v.translate("device-clock-is-off-by"), offset.unwrap_or_default())
        .with_fact(v.translate("device-owes-recordings"), v.join_words(one.owing.clone()));
    Page::new(t!(v, "device-title", device = one.device_id))
        .with_breadcrumb("/devices", v.translate("ui-devices"))
        .with_html_beside_title(html! { (whereabouts_html(v, &one)) " " (warning_tags(v, &one)) })
        .with_actions(next_step_buttons(v, &one))
        .with_actions(super::forms::forms_button(v, "devices", &one.device_id))
        .with_actions(parts::print_button(v))
        .into_answer(html! { .split {
            (parts::section_html(v.translate("device-register"), register))
            .box { (facts) .buttons {
                (parts::secondary_button(v, &url::with_query("/items", &[("device", &one.device_id)]), v.translate("device-its-items")))
                (parts::secondary_button(v, &url::with_query("/devices/blanks", &[("device", &one.device_id)]), v.translate("device-blanks")))
                @if one.place() != Some(DevicePlace::Lost) && one.place() != Some(DevicePlace::Sealed) {
                    (button("check", "device-record-check"))
                    (button("numbers", "device-enter-its-numbers"))
                    (button("move", "device-move"))
                    (button("fault", "device-report-fault"))
                    (button("loss", "device-report-it-lost"))
                    (button("seal", "device-seal-as-secret"))
                } @else if one.place() == Some(DevicePlace::Sealed) {
                    (button("loss", "device-report-it-lost"))
                }
            } }
        } })
}

/// The register, the newest entry first.
async fn register_entries_table(v: &PageRequest, entry_count: u64) -> Result<Html, Stop> {
    let before = <[u8; 8]>::try_from(&v.parse_page_token()?[..]).map_or(entry_count, u64::from_be_bytes);
    let mut entries = fetch_register_entries(v, before.saturating_sub(PAGE_ROWS.into())).await?;
    entries.retain(|entry| entry.number < before);
    entries.reverse();
    let next = entries.last().filter(|entry| entry.number > 0).map(|entry| entry.number.to_be_bytes().to_vec());
    let rows = entries.iter().map(|entry| {
        let address = format!("{}/correct?entry={}", device_page_address(v), entry.number);
        let correct = html! { @if !entry.details.is_empty() {
            (parts::html_if_allowed(v, &address, html! { a.no-print.nowrap href=(address) { (v.translate("ui-correct")) } }))
        } };
        let told = entry.details.iter().map(|(name, value)| entry_detail_text(v, name, value));
        let (ids, plain): (Vec<_>, Vec<_>) = told.partition(|text| parts::contains_hex_id(text));
        let details = html! { (v.join_words(plain)) @for id in &ids { " " (parts::detail_only_html(id)) } };
        let what =
            html! { (code_in_words(v, "what", &entry.kind)) " " (entry.holder) " " (matter::finding_tags(v, &entry.findings)) };
        cells![entry.number, two_line_cell_html(what, details), step_signer_html(v, &entry.by, entry.at_unix_ms, entry.record_seq), correct]
    });
    let table = table_with_translated_heads(v, "device-entry-heads")
        .with_rows(rows)
        .with_page_links(v, &next.unwrap_or_default());
    Ok(table.into_html(v.translate("device-no-entries")))
}

fn entry_detail_text(v: &PageRequest, name: &str, value: &str) -> String {
    let value = match name {
        "way" => code_in_words(v, "way", value),
        "shows_time" => v.lang.translate_fact("facts", value),
        "field" => v.lang.field_label("details", value),
        "clock_offset_ms" => t!(v, "device-value", value),
        "found_at" | "noticed_at" => {
            value.parse().map_or_else(|_| value.to_owned(), |UnixMillis(ms)| time::format_date_time(ms))
        }
        _ => strongroom_i18n::pages::shorten_instants(value),
    };
    v.lang.join_with_colon(v.lang.field_label("details", name), value)
}

/// The next steps that this person can take.
fn next_step_buttons(v: &PageRequest, one: &DeviceState) -> Html {
    let to = |verb: &str| format!("{}/{verb}", address_by_kind_and_id("device", &one.device_id));
    let button = |verb: &str, id| parts::secondary_button(v, &to(verb), v.translate(id));
    html! {
        @if one.offer_way.is_empty() { @match one.place() {
            Some(DevicePlace::Store) if one.fault_confirmed => { (button("repair", "device-send-to-repair")) }
            Some(DevicePlace::Store) => { (button("issue", "device-issue")) }
            Some(DevicePlace::Person) if one.holder == v.me.name => { (button("return", "device-return")) (button("hand-over", "device-hand-over")) }
            Some(DevicePlace::Repair | DevicePlace::Lost) => { (button("restore", "device-take-back")) }
            Some(DevicePlace::Sealed) => { (button("restore", "device-unseal")) }
            Some(DevicePlace::Person) | None => {}
        } } @else if one.offer_by == v.me.name {
            (button("decline", "device-cancel"))
        } @else if one.offer_to == v.me.name || one.offer_to.is_empty() {
            (parts::post_button(v, &to("accept"), v.translate("device-i-have-it")))
            (button("decline", "ui-decline"))
        }
        @if one.fault_open && !one.fault_confirmed { (parts::post_button(v, &to("confirm"), v.translate("device-confirm-fault"))) }
    }
}

fn whereabouts_html(v: &PageRequest, one: &DeviceState) -> Html {
    html! { (matter::state_tag(v, "device.place", &one.place)) (parts::user_text_html(&one.holder)) }
}

fn warning_tags(v: &PageRequest, one: &DeviceState) -> Html {
    let receiver = if one.offer_to.is_empty() { v.role_display_name("custodian") } else { one.offer_to.clone() };
    html! {
        @if !one.offer_way.is_empty() { (parts::tag_html(Tone::Amber, t!(v, "device-waits-for-receiver", receiver))) }
        @if one.fault_confirmed { (parts::tag_html(Tone::Amber, v.translate("device-fault-confirmed"))) }
        @else if one.fault_open { (parts::tag_html(Tone::Amber, v.translate("device-fault-waits-for-head"))) }
        @if one.un_ingested() > 0 { (parts::tag_html(Tone::Amber, t!(v, "device-not-ingested-un-ingested", un_ingested = one.un_ingested()))) }
    }
}

pub(super) fn device_type_text(v: &PageRequest, name: &str) -> String {
    code_in_words(v, "device.kind", name).replace("bwc", "body camera")
}

/// Every device that the person may see, to choose from.
pub(super) async fn device_choices(v: &PageRequest) -> Result<Choices, Stop> {
    let devices = v.call_cluster(ListDevicesRequest {}).await?.devices;
    Ok(devices
        .into_iter()
        .map(|one| (one.device_id.clone(), format!("{} · {}", one.device_id, v.unit_name(&one.unit_id))))
        .collect())
}

async fn fetch_states(v: &PageRequest, ids: Vec<String>) -> Result<Vec<DeviceState>, Stop> {
    let mut states = Vec::new();
    for device_id in ids {
        states.extend(v.call_cluster(ShowDeviceRequest { device_id }).await?.device);
    }
    Ok(states)
}

fn list_states_request(v: &PageRequest) -> ListDeviceStatesRequest {
    ListDeviceStatesRequest { unit_id: v.param_line("unit"), text: v.param_line("q"), ..Default::default() }
}

async fn fetch_register_entries(v: &PageRequest, first_number: u64) -> Result<Vec<DeviceEntry>, Stop> {
    let request = request!(ListEntriesRequest { device_id: v.param_line("id"), first_number, page_size: PAGE_ROWS });
    Ok(v.call_cluster(request).await?.entries)
}

async fn fetch_device(v: &PageRequest) -> Result<DeviceState, Stop> {
    Ok(fetch_states(v, vec![v.param_line("id")]).await?.pop().unwrap_or_default())
}

fn device_page_address(v: &PageRequest) -> String {
    address_by_kind_and_id("device", v.param("id"))
}
