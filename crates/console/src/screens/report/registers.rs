//! The registers 登记簿 of a month, in the order in which their lines were entered.

use std::collections::BTreeSet;

use maud::html;
use strongroom_proto::activity::{ListExemptionsRequest, ListInterruptionsRequest};
use strongroom_proto::device::ListDeviceStatesRequest;
use strongroom_proto::report::{Field, ListUsesRequest, Use};
use strongroom_proto::rpc::Paged;

use super::{Month, answer, units, walk};
use crate::parts::filter;
use crate::parts::sheet::{Cell, Sheet};
use crate::reply::{Answer, Stop};
use crate::screens::device;
use crate::time::{self, DAY_MS};
use crate::visit::Visit;

/// Everything that was shown or handed out. One register alone has the columns that the agency's text gives it.
pub(super) async fn uses(v: &Visit) -> Answer {
    let month = Month::asked(v)?;
    let (from_unix_ms, to_unix_ms) = (Some(month.from), Some(month.to));
    let request =
        ListUsesRequest { unit_id: v.text("unit"), act: v.text("act"), from_unix_ms, to_unix_ms, ..Default::default() };
    let all = Sheet::all(v, request).await?;
    let register = v.get("register");
    let uses: Vec<_> = all.iter().rev().filter(|one| register.is_empty() || one.title == register).collect();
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
    answer(v, &sheet, &conditions, "")
}

fn of_all(v: &Visit, month: &Month, uses: &[&Use]) -> Sheet {
    let heads = [
        v.t("report-time"),
        v.t("report-act"),
        v.t("report-items-first-12-digits"),
        v.t("ui-reason"),
        v.t("ui-requester"),
    ];
    let mut sheet =
        Sheet::new(&month.title(v, v.t("report-viewings-and-copies")), &[&heads[..], &last_heads(v)].concat());
    for one in uses {
        let items = v.join(one.item_ids.iter().map(|id| hex::encode(&id[..id.len().min(6)])));
        let texts = [
            time::full(one.at_unix_ms),
            v.value("request act", &one.act),
            items,
            one.reason.clone(),
            one.requester.clone(),
        ];
        sheet.texts(texts).extend(last_cells(v, one));
    }
    sheet
}

fn of_register(v: &Visit, title: &str, uses: &[&Use]) -> Sheet {
    // A new version of the profile may have added fields during the month.
    let mut seen = BTreeSet::new();
    let fields: Vec<_> = uses.iter().flat_map(|one| &one.fields).filter(|field| seen.insert(&field.name)).collect();
    let mut sheet =
        Sheet::new(title, &fields.iter().map(|field| field.words.as_str()).chain(last_heads(v)).collect::<Vec<_>>());
    for one in uses {
        let text = |field: &&Field| {
            one.fields.iter().find(|own| own.name == field.name).map(|own| own.text.clone()).unwrap_or_default()
        };
        sheet.texts(fields.iter().map(text)).extend(last_cells(v, one));
    }
    sheet
}

fn last_heads(v: &Visit) -> [&'static str; 4] {
    [v.t("ui-approved-by"), v.t("report-done-by"), v.t("report-request"), v.t("ui-record")]
}

fn last_cells(v: &Visit, one: &Use) -> [Cell; 4] {
    let approvers = v.join(one.approvers.iter().map(|approver| v.value("approved by", approver)));
    let is_broken_off = one.act != "view" && one.ended_unix_ms.is_some() && !one.complete;
    [
        Cell::Text(approvers),
        Cell::Text(format!("{}{}", one.by, if is_broken_off { v.t("report-broken-off") } else { "" })),
        Cell::named("requests", &one.request_id),
        Cell::record(one.record_seq),
    ]
}

pub(super) async fn interruptions(v: &Visit) -> Answer {
    let month = Month::asked(v)?;
    let heads = [
        v.t("ui-unit"),
        v.t("ui-activity"),
        v.t("report-from"),
        v.t("report-to"),
        v.t("ui-cause"),
        v.t("report-explanation"),
        v.t("report-reported-to"),
        v.t("report-entered-by"),
        v.t("ui-record"),
    ];
    let mut sheet = Sheet::new(&month.title(v, v.t("report-interruptions")), &heads);
    for one in
        entered(v, &month, |unit_id| ListInterruptionsRequest { unit_id, ..Default::default() }, |one| one.at_unix_ms)
            .await?
    {
        let (from, to, cause) =
            (time::full(one.from_unix_ms), time::full(one.to_unix_ms), cause(v, &one.cause, &one.cause_zh));
        sheet
            .texts([v.unit(&one.unit_id), one.activity_id, from, to, cause, one.text, one.reported_to, one.by])
            .push(Cell::record(one.record_seq));
    }
    answer(v, &sheet, &month.field(v), "")
}

pub(super) async fn exemptions(v: &Visit) -> Answer {
    let month = Month::asked(v)?;
    let heads = [
        v.t("ui-unit"),
        v.t("ui-activity"),
        v.t("ui-cause"),
        v.t("report-explanation"),
        v.t("ui-legal-basis"),
        v.t("report-consented-by"),
        v.t("report-consented-at"),
        v.t("ui-findings"),
        v.t("report-entered-by"),
        v.t("ui-record"),
    ];
    let mut sheet = Sheet::new(&month.title(v, v.t("report-exemptions")), &heads);
    for one in
        entered(v, &month, |unit_id| ListExemptionsRequest { unit_id, ..Default::default() }, |one| one.at_unix_ms)
            .await?
    {
        let (unit, at, cause) =
            (v.unit(&one.unit_id), time::full(one.consented_unix_ms), cause(v, &one.cause, &one.cause_zh));
        let at = if one.consented_by.is_empty() { String::new() } else { at };
        let findings = v.join(one.findings.iter().map(|finding| v.value("finding", finding)));
        sheet
            .texts([unit, one.activity_id, cause, one.text, one.legal_basis, one.consented_by, at, findings, one.by])
            .push(Cell::record(one.record_seq));
    }
    answer(v, &sheet, &month.field(v), "")
}

pub(super) async fn devices(v: &Visit) -> Answer {
    let heads = [
        v.t("ui-device-id"),
        v.t("ui-unit"),
        v.t("ui-kind"),
        v.t("ui-brand-and-model"),
        v.t("ui-asset-number"),
        v.t("ui-accessories"),
        v.t("ui-custodian"),
        v.t("report-user"),
    ];
    let mut sheet = Sheet::new(&format!("{} {}", v.t("report-devices"), time::date(v.now().0)), &heads);
    let mut users = std::collections::BTreeMap::new();
    if v.may(strongroom_profile::act::Act::DeviceLedger) {
        let states = Sheet::all(v, ListDeviceStatesRequest { unit_id: v.text("unit"), ..Default::default() }).await?;
        users.extend(states.into_iter().filter(|one| one.place == "person").map(|one| (one.device_id, one.holder)));
    }
    for one in v.ask(strongroom_proto::admin::ListDevicesRequest {}).await?.devices {
        if !v.has("unit") || one.unit_id == v.get("unit") {
            let (unit, kind) = (v.unit(&one.unit_id), device::kind(v, &one.device_type));
            let user = users.remove(&one.device_id).unwrap_or_default();
            sheet.texts([
                one.device_id,
                unit,
                kind,
                one.brand_model,
                one.asset_no,
                one.accessories,
                one.custodian,
                user,
            ]);
        }
    }
    answer(v, &sheet, &html! {}, "")
}

/// What was entered in the month. The list of each unit has the newest first, but for clocks that were set back.
async fn entered<Q: Paged<Row: Send>>(
    v: &Visit,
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

fn cause(v: &Visit, code: &str, words: &str) -> String {
    v.lang.pick(code, if words.is_empty() { code } else { words }).replace('_', " ")
}
