//! The registers 登记簿 of a month, in the order in which their lines were entered.

use std::collections::{BTreeMap, BTreeSet};

use maud::html;
use strongroom_i18n::{cell, columns};
use strongroom_proto::activity::{Exemption, Interruption, ListExemptionsRequest, ListInterruptionsRequest};
use strongroom_proto::admin::{Device, ListDevicesRequest};
use strongroom_proto::device::ListDeviceStatesRequest;
use strongroom_proto::report::{Field, ListUsesRequest, Use};
use strongroom_proto::request;
use strongroom_proto::rpc::Paged;
use strongroom_types::{RecordSeq, RequestId, UnixMillis};

use super::{Month, answer, units, walk};
use crate::page_request::PageRequest;
use crate::parts::sheet::{Cell, Sheet};
use crate::parts::{card, filter};
use crate::reply::{Answer, Stop};
use crate::screens::device;
use crate::time::{self, DAY_MS};
use crate::words::{REGISTER, t};

/// Everything that was shown or handed out. One register alone has the columns that the agency's text gives it.
pub(super) async fn uses(v: &PageRequest) -> Answer {
    let month = Month::asked(v)?;
    let (from_unix_ms, to_unix_ms) = (Some(month.from), Some(month.to));
    let request = request!(ListUsesRequest { unit_id: v.text("unit"), act: v.text("act"), from_unix_ms, to_unix_ms });
    let all = Sheet::all(v, request).await?;
    let register = v.get("register");
    let uses: Vec<_> = all.iter().rev().filter(|one| register.is_empty() || one.title == register).collect();
    if !v.has("format") {
        // The latest come first, in case that not all get their cards.
        card::describe_samples(v, &Vec::from_iter(uses.iter().rev().map(|one| one.item_ids.as_slice()))).await;
    }
    let sheet =
        if register.is_empty() { of_all(v, &month, &uses) } else { of_register(v, &month.title(v, register), &uses) };
    let any = ("", v.t("ui-all"));
    let acts = v.values("request act", &["view", "copy", "transfer", "provide"]);
    let acts: Vec<_> =
        [any].into_iter().chain(acts.iter().map(|(code, words)| (code.as_str(), words.as_str()))).collect();
    let titles: BTreeSet<_> = all.iter().map(|one| one.title.as_str()).chain([register, ""]).collect();
    let titles: Vec<_> = titles.into_iter().map(|title| if title.is_empty() { any } else { (title, title) }).collect();
    let conditions = html! {
        (month.field(v))
        (filter::choice(v, "act", v.t("report-act"), &acts))
        @if titles.len() > 1 { (filter::choice(v, "register", v.t("report-register"), &titles)) }
    };
    answer(v, &sheet, &conditions)
}

fn of_all(v: &PageRequest, month: &Month, uses: &[&Use]) -> Sheet {
    let mut heads: Vec<_> = v.t("report-use-heads").split('|').chain(last_heads(v)).collect();
    if !v.has("format") {
        heads[2] = v.t("ui-items");
    }
    let mut sheet = Sheet::new(&month.title(v, v.t("report-viewings-and-copies")), &heads);
    for one in uses {
        let row = sheet.texts([time::full(one.at_unix_ms), v.value("request act", &one.act)]);
        row.extend([items(v, one), Cell::Text(reason(&one.reason)), Cell::Text(one.requester.clone())]);
        row.extend(last_cells(v, one));
    }
    sheet
}

/// The page shows a few cards. On paper and in files, the register names every item.
fn items(v: &PageRequest, one: &Use) -> Cell {
    let ids = v.join(one.item_ids.iter().map(|id| hex::encode(&id[..id.len().min(6)])));
    let shown = html! { @if !v.has("format") { (card::sample(v, &one.item_ids)) .printed { (ids) } } };
    Cell::Shown(ids, shown)
}

/// The record of a view by somebody who decides on a request has only that request's number as its reason.
fn reason(recorded: &str) -> String {
    if recorded.starts_with("REQ-") && recorded.parse::<RequestId>().is_ok() {
        t!(REGISTER, "player-reason-request", request = recorded)
    } else {
        recorded.to_owned()
    }
}

fn of_register(v: &PageRequest, title: &str, uses: &[&Use]) -> Sheet {
    // A new version of the profile may have added fields during the month.
    let mut seen = BTreeSet::new();
    let fields: Vec<_> = uses.iter().flat_map(|one| &one.fields).filter(|field| seen.insert(&field.name)).collect();
    // Files keep the columns that the agency's text gives them.
    let cards = (!v.has("format")).then(|| v.t("ui-items"));
    let heads: Vec<_> = fields.iter().map(|field| field.words.as_str()).chain(cards).chain(last_heads(v)).collect();
    let mut sheet = Sheet::new(title, &heads);
    for one in uses {
        let text = |field: &&Field| {
            one.fields.iter().find(|own| own.name == field.name).map(|own| own.text.clone()).unwrap_or_default()
        };
        sheet.texts(fields.iter().map(text)).extend(cards.map(|_| items(v, one)).into_iter().chain(last_cells(v, one)));
    }
    sheet
}

fn last_heads(v: &PageRequest) -> [&'static str; 4] {
    [v.t("ui-approved-by"), v.t("report-done-by"), v.t("report-request"), v.t("ui-record")]
}

fn last_cells(v: &PageRequest, one: &Use) -> [Cell; 4] {
    let approvers = v.join(one.approvers.iter().map(|approver| v.value("approved by", approver)));
    let is_broken_off = one.act != "view" && one.ended_unix_ms.is_some() && !one.complete;
    [
        Cell::Text(approvers),
        Cell::Text(format!("{}{}", one.by, if is_broken_off { v.t("report-broken-off") } else { "" })),
        Cell::named("requests", &one.request_id),
        Cell::record(one.record_seq),
    ]
}

pub(super) async fn interruptions(v: &PageRequest) -> Answer {
    let month = Month::asked(v)?;
    let of_unit = |unit_id| ListInterruptionsRequest { unit_id, ..Default::default() };
    let rows = entered(v, &month, of_unit, |one| one.at_unix_ms).await?;
    let columns = columns![one: Interruption;
        unit: v.unit(&one.unit_id), activity: one.activity_id, from: UnixMillis(one.from_unix_ms),
        to: UnixMillis(one.to_unix_ms), cause: cause(v, &one.cause, &one.cause_zh), explanation: one.text,
        reported_to, entered_by: one.by, record: RecordSeq(one.record_seq),
    ];
    let sheet = Sheet::of(v, "report", &month.title(v, v.t("report-interruptions")), &columns, &rows);
    answer(v, &sheet, &month.field(v))
}

pub(super) async fn exemptions(v: &PageRequest) -> Answer {
    let month = Month::asked(v)?;
    let of_unit = |unit_id| ListExemptionsRequest { unit_id, ..Default::default() };
    let rows = entered(v, &month, of_unit, |one| one.at_unix_ms).await?;
    let columns = columns![one: Exemption;
        unit: v.unit(&one.unit_id), activity: one.activity_id, cause: cause(v, &one.cause, &one.cause_zh),
        explanation: one.text, legal_basis, consented_by,
        consented_at: (!one.consented_by.is_empty()).then_some(UnixMillis(one.consented_unix_ms)),
        findings: cell::codes("finding", &one.findings), entered_by: one.by, record: RecordSeq(one.record_seq),
    ];
    let sheet = Sheet::of(v, "report", &month.title(v, v.t("report-exemptions")), &columns, &rows);
    answer(v, &sheet, &month.field(v))
}

pub(super) async fn devices(v: &PageRequest) -> Answer {
    let mut users = BTreeMap::new();
    if v.may(strongroom_profile::act::Act::DeviceLedger) {
        let states = Sheet::all(v, ListDeviceStatesRequest { unit_id: v.text("unit"), ..Default::default() }).await?;
        users.extend(states.into_iter().filter(|one| one.place == "person").map(|one| (one.device_id, one.holder)));
    }
    let mut rows = v.ask(ListDevicesRequest {}).await?.devices;
    rows.retain(|one| !v.has("unit") || one.unit_id == v.get("unit"));
    let columns = columns![one: Device;
        device_id, unit: v.unit(&one.unit_id), kind: device::kind(v, &one.device_type), brand_and_model: one.brand_model,
        asset_number: one.asset_no, accessories, custodian, user: users.get(&one.device_id),
    ];
    let title = format!("{} {}", v.t("report-devices"), time::date(v.now().0));
    answer(v, &Sheet::of(v, "report", &title, &columns, &rows), &html! {})
}

/// The month's entries. The list of each unit has the newest first, but for clocks that were set back.
async fn entered<Q: Paged<Row: Send>>(
    v: &PageRequest,
    month: &Month,
    of_unit: fn(String) -> Q,
    at: fn(&Q::Row) -> i64,
) -> Result<Vec<Q::Row>, Stop> {
    let mut rows = Vec::new();
    for unit in units(v) {
        let mut take = |row| {
            let at = at(&row);
            rows.extend((month.from..month.to).contains(&at).then_some(row));
            at >= month.from - DAY_MS
        };
        walk(v, of_unit(unit), &mut take).await?;
        Sheet::check_length(v, rows.len())?;
    }
    rows.sort_by_key(at);
    Ok(rows)
}

fn cause(v: &PageRequest, code: &str, words: &str) -> String {
    v.lang.pick(code, if words.is_empty() { code } else { words }).replace('_', " ")
}
