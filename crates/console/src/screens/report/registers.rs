//! The registers 登记簿 of a month, in the order in which their lines were entered.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use maud::html;
use strongroom_i18n::hand_over;
use strongroom_i18n::{cell, columns, pages};
use strongroom_proto::activity::{Exemption, Interruption, ListExemptionsRequest, ListInterruptionsRequest};
use strongroom_proto::admin::{Device, ListDevicesRequest};
use strongroom_proto::device::ListDeviceStatesRequest;
use strongroom_proto::report::{Field, ListUsesRequest, Use};
use strongroom_proto::request;
use strongroom_proto::rpc::Paged;
use strongroom_types::states::DevicePlace;
use strongroom_types::{RecordSeq, RequestId, UnixMillis};

use super::{Month, for_each_row_while, requested_units, show_or_download_sheet};
use crate::page_request::{ITEMS_NAMED_MAX, PageRequest};
use crate::parts::sheet::{Cell, Sheet};
use crate::parts::{card, filter};
use crate::reply::{Answer, Stop};
use crate::screens::device;
use crate::time::{self, DAY_MS};
use crate::words::{REGISTER, t};

/// Each name takes a call.
const NAMED_IN_FILE_MAX: usize = 2_000;

/// Everything that was shown or handed out. One register alone has the columns that the agency's text gives it.
pub(super) async fn list_footage_uses(v: &PageRequest) -> Answer {
    let month = Month::from_request(v)?;
    let from_unix_ms = Some(month.from);
    let to_unix_ms = Some(month.to);
    let request =
        request!(ListUsesRequest { unit_id: v.param_line("unit"), act: v.param_line("act"), from_unix_ms, to_unix_ms });
    let all = Sheet::fetch_all_rows(v, request).await?;
    let register = v.param("register");
    let uses: Vec<_> = all.iter().rev().filter(|one| register.is_empty() || one.title == register).collect();
    // The latest come first, in case that not all get their names.
    let lists: Vec<_> = uses.iter().rev().map(|one| one.item_ids.as_slice()).collect();
    if !v.has_param("format") {
        card::prefetch_first_cards(v, &lists).await;
    } else if register.is_empty() {
        prefetch_item_names(v, &lists).await;
    }
    let sheet = if register.is_empty() {
        sheet_of_all_uses(v, &month, &uses)
    } else {
        sheet_of_register(v, &month.report_title(v, register), &uses)
    };
    let any = ("", v.translate("ui-all"));
    let acts = v.code_choices("request act", &["view", "copy", "transfer", "provide"]);
    let acts: Vec<_> =
        [any].into_iter().chain(acts.iter().map(|(code, words)| (code.as_str(), words.as_str()))).collect();
    let titles: BTreeSet<_> = all.iter().map(|one| one.title.as_str()).chain([register, ""]).collect();
    let titles: Vec<_> = titles.into_iter().map(|title| if title.is_empty() { any } else { (title, title) }).collect();
    let conditions = html! {
        (month.month_input_html(v))
        (filter::labelled_select(v, "act", v.translate("report-act"), &acts))
        @if titles.len() > 1 { (filter::labelled_select(v, "register", v.translate("report-register"), &titles)) }
    };
    show_or_download_sheet(v, &sheet, &conditions)
}

async fn prefetch_item_names(v: &PageRequest, lists: &[&[Bytes]]) {
    let mut seen = BTreeSet::new();
    let distinct = lists.iter().copied().flatten().filter(|id| seen.insert(*id));
    let ids: Vec<_> = distinct.take(NAMED_IN_FILE_MAX).cloned().collect();
    for some in ids.chunks(ITEMS_NAMED_MAX) {
        Box::pin(v.fetch_items_for_cards(some)).await;
    }
}

fn sheet_of_all_uses(v: &PageRequest, month: &Month, uses: &[&Use]) -> Sheet {
    let mut heads: Vec<_> = v.translate("report-use-heads").split('|').chain(approver_and_record_headings(v)).collect();
    // Programs read the files by position, so later columns stand at the end.
    heads.push(v.translate("report-viewer-or-receiver"));
    if v.has_param("format") {
        heads.push(v.translate("report-item-names"));
    } else {
        heads[2] = v.translate("ui-items");
    }
    let mut sheet = Sheet::new(&month.report_title(v, v.translate("report-viewings-and-copies")), &heads);
    for one in uses {
        let row =
            sheet.add_text_row([time::format_date_time(one.at_unix_ms), v.translate_code("request act", &one.act)]);
        row.extend([items_cell(v, one), Cell::Text(describe_reason(&one.reason)), Cell::Text(one.requester.clone())]);
        row.extend(approver_and_record_cells(v, one));
        row.push(Cell::Text(viewer_or_receiver(v, one)));
        if v.has_param("format") {
            row.push(Cell::Text(item_names(v, one)));
        }
    }
    sheet
}

/// Without a request, people watch for themselves. With one, only the register's fields say who watched or received.
fn viewer_or_receiver(v: &PageRequest, one: &Use) -> String {
    if one.request_id.is_empty() {
        return one.by.clone();
    }
    let names_person = |field: &&Field| ["viewer", "receiver"].contains(&field.name.as_str()) && !field.text.is_empty();
    one.fields
        .iter()
        .find(names_person)
        .map_or_else(|| v.translate("report-not-registered").to_owned(), |field| field.text.clone())
}

fn item_names(v: &PageRequest, one: &Use) -> String {
    let name = |id: &Bytes| match card::cached_item(v, id) {
        Some(item) => card::item_name(v, &item),
        None => v.translate("report-name-left-out").to_owned(),
    };
    one.item_ids.iter().map(name).collect::<Vec<_>>().join(v.lang.pick_english_or_chinese("; ", "；"))
}

/// The page shows a few cards. On paper and in files, the register names every item.
fn items_cell(v: &PageRequest, one: &Use) -> Cell {
    let ids = v.join_words(one.item_ids.iter().map(|id| hex::encode(&id[..id.len().min(6)])));
    let shown =
        html! { @if !v.has_param("format") { (card::first_few_cards_html(v, &one.item_ids)) .printed { (ids) } } };
    Cell::Shown(ids, shown)
}

/// The record of a view by somebody who decides on a request has only that request's number as its reason.
fn describe_reason(recorded: &str) -> String {
    if recorded.starts_with("REQ-") && recorded.parse::<RequestId>().is_ok() {
        t!(REGISTER, "player-reason-request", request = recorded)
    } else {
        recorded.to_owned()
    }
}

fn sheet_of_register(v: &PageRequest, title: &str, uses: &[&Use]) -> Sheet {
    // A new version of the profile may have added fields during the month.
    let mut seen = BTreeSet::new();
    let fields: Vec<_> = uses.iter().flat_map(|one| &one.fields).filter(|field| seen.insert(&field.name)).collect();
    // Files keep the columns that the agency's text gives them.
    let cards = (!v.has_param("format")).then(|| v.translate("ui-items"));
    let heads: Vec<_> =
        fields.iter().map(|field| field.words.as_str()).chain(cards).chain(approver_and_record_headings(v)).collect();
    let mut sheet = Sheet::new(title, &heads);
    for one in uses {
        let cell = |field: &&Field| {
            let Some(own) = one.fields.iter().find(|own| own.name == field.name) else {
                return Cell::Text(String::new());
            };
            // A CSV file keeps the released form of its times.
            Cell::Text(if v.param("format") == "csv" {
                own.text.clone()
            } else {
                pages::shorten_instants(hand_over::register_field_text(own))
            })
        };
        let row =
            fields.iter().map(cell).chain(cards.map(|_| items_cell(v, one))).chain(approver_and_record_cells(v, one));
        sheet.rows.push(row.collect());
    }
    sheet
}

fn approver_and_record_headings(v: &PageRequest) -> [&'static str; 4] {
    [
        v.translate("ui-approved-by"),
        v.translate("report-done-by"),
        v.translate("report-request"),
        v.translate("ui-record"),
    ]
}

fn approver_and_record_cells(v: &PageRequest, one: &Use) -> [Cell; 4] {
    let approvers = v.join_words(one.approvers.iter().map(|approver| v.translate_code("approved by", approver)));
    let is_broken_off = one.act != "view" && one.ended_unix_ms.is_some() && !one.complete;
    [
        Cell::Text(approvers),
        Cell::Text(format!("{}{}", one.by, if is_broken_off { v.translate("report-broken-off") } else { "" })),
        Cell::link_by_id("requests", &one.request_id),
        Cell::ledger_record_link(one.record_seq),
    ]
}

pub(super) async fn list_interruptions(v: &PageRequest) -> Answer {
    let month = Month::from_request(v)?;
    let of_unit = |unit_id| ListInterruptionsRequest { unit_id, ..Default::default() };
    let rows = fetch_entries_of_month(v, &month, of_unit, |one| one.at_unix_ms).await?;
    let columns = columns![one: Interruption;
        unit: v.unit_name(&one.unit_id), activity: one.activity_id, from: UnixMillis(one.from_unix_ms),
        to: UnixMillis(one.to_unix_ms), cause: cause_text(v, &one.cause, &one.cause_zh), explanation: one.text,
        reported_to, entered_by: one.by, record: RecordSeq(one.record_seq),
    ];
    let sheet = Sheet::from_columns_and_rows(
        v,
        "report",
        &month.report_title(v, v.translate("report-interruptions")),
        &columns,
        &rows,
    );
    show_or_download_sheet(v, &sheet, &month.month_input_html(v))
}

pub(super) async fn list_exemptions(v: &PageRequest) -> Answer {
    let month = Month::from_request(v)?;
    let of_unit = |unit_id| ListExemptionsRequest { unit_id, ..Default::default() };
    let rows = fetch_entries_of_month(v, &month, of_unit, |one| one.at_unix_ms).await?;
    let columns = columns![one: Exemption;
        unit: v.unit_name(&one.unit_id), activity: one.activity_id, cause: cause_text(v, &one.cause, &one.cause_zh),
        explanation: one.text, legal_basis, consented_by,
        consented_at: (!one.consented_by.is_empty()).then_some(UnixMillis(one.consented_unix_ms)),
        findings: cell::codes("finding", &one.findings), entered_by: one.by, record: RecordSeq(one.record_seq),
    ];
    let sheet = Sheet::from_columns_and_rows(
        v,
        "report",
        &month.report_title(v, v.translate("report-exemptions")),
        &columns,
        &rows,
    );
    show_or_download_sheet(v, &sheet, &month.month_input_html(v))
}

pub(super) async fn list_devices(v: &PageRequest) -> Answer {
    let mut users = BTreeMap::new();
    if v.has_role_for_act(strongroom_profile::act::Act::DeviceLedger) {
        let states =
            Sheet::fetch_all_rows(v, ListDeviceStatesRequest { unit_id: v.param_line("unit"), ..Default::default() })
                .await?;
        users.extend(
            states
                .into_iter()
                .filter(|one| one.place() == Some(DevicePlace::Person))
                .map(|one| (one.device_id, one.holder)),
        );
    }
    let mut rows = v.call_cluster(ListDevicesRequest {}).await?.devices;
    rows.retain(|one| !v.has_param("unit") || one.unit_id == v.param("unit"));
    let columns = columns![one: Device;
        device_id, unit: v.unit_name(&one.unit_id), kind: device::device_type_text(v, &one.device_type), brand_and_model: one.brand_model,
        asset_number: one.asset_no, accessories, custodian, user: users.get(&one.device_id),
    ];
    let title = format!("{} {}", v.translate("report-devices"), time::format_date(v.now().0));
    show_or_download_sheet(v, &Sheet::from_columns_and_rows(v, "report", &title, &columns, &rows), &html! {})
}

/// The month's entries. The list of each unit has the newest first, but for clocks that were set back.
async fn fetch_entries_of_month<Q: Paged<Row: Send>>(
    v: &PageRequest,
    month: &Month,
    of_unit: fn(String) -> Q,
    at: fn(&Q::Row) -> i64,
) -> Result<Vec<Q::Row>, Stop> {
    let mut rows = Vec::new();
    for unit in requested_units(v) {
        let mut take = |row| {
            let at = at(&row);
            rows.extend((month.from..month.to).contains(&at).then_some(row));
            at >= month.from - DAY_MS
        };
        for_each_row_while(v, of_unit(unit), &mut take).await?;
        Sheet::check_row_count(v, rows.len())?;
    }
    rows.sort_by_key(at);
    Ok(rows)
}

fn cause_text(v: &PageRequest, code: &str, words: &str) -> String {
    v.lang.pick_english_or_chinese(code, if words.is_empty() { code } else { words }).replace('_', " ")
}
