//! 执法活动: what was done, what of it was recorded, and what is still to be labelled or explained.

mod change;
mod explain;
mod label;
mod notice;
mod proposed;

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, Render as _, html};
use strongroom_profile::{act::Act, words::Of};
use strongroom_proto::activity::{Activity, ActivityReport, Deadline, ListActivitiesRequest, ShowActivityRequest};
use strongroom_proto::catalog::Item;
use strongroom_types::Role;

use crate::form::{self, Field, Form};
use crate::handler::routes;
use crate::parts::matter::{self, address_of, said, table, taken, two_lines};
use crate::parts::{self, Facts, Table, cells};
use crate::reply::{Answer, Page, Stop};
use crate::visit::Visit;
use crate::words::t;
use crate::{pick, time, url};

routes! {
    Form "/activity/{id}/document" [ActivityCorrect] change::document;
    Page "/activities" [ActivityShow] list;
    Form "/activities/new" [ActivityOpen] change::open;
    Page "/activities/proposed" [ActivityOpen] proposed::list;
    Form "/activities/confirm" [ActivityOpen] proposed::confirm;
    Form "/activities/attach" [ActivityAttach] change::attach;
    Form "/activities/disown" [ItemLabel] proposed::disown;
    Page "/activity/{id}" [ActivityShow] show;
    Form "/activity/{id}/moment" [ActivityMoment] change::moment;
    Form "/activity/{id}/phase" [ActivityPhase] change::phase;
    Form "/activity/{id}/correct" [ActivityCorrect] change::correct;
    Form "/activity/{id}/detach" [ActivityAttach] change::detach;
    Form "/activity/{id}/keep" [ActivityTrigger] change::keep;
    Form "/activity/{id}/interruption" [ActivityInterruption] explain::interruption;
    Form "/activity/{id}/exemption" [ActivityExempt] explain::exemption;
    Form "/activity/{id}/statement" [ActivityFile] explain::statement;
    Form "/activity/{id}/delay" [ActivityDelay] explain::delay;
    Form "/activity/{id}/label" [ItemLabel] label::of_activity;
    Form "/labels" [ItemLabel] label::of_items;
    Page "/notices" [ActivityShow] notice::list;
    Form "/notices/{number}" [NoticeAcknowledge] notice::acknowledge;
}

const TABS: &[(&str, &str, &str)] = &[
    ("/activities", "执法活动", "Activities"),
    ("/activities/proposed", "待确认的录像", "Recordings to confirm"),
    ("/notices", "给负责人的提示", "Notices to heads"),
];

async fn list(v: &Visit) -> Answer {
    let (with_gaps, overdue) = (v.get("only") == "gaps", v.get("only") == "overdue");
    let request = ListActivitiesRequest {
        unit_id: v.text("unit"),
        person: v.text("person"),
        with_gaps,
        overdue,
        ..Default::default()
    };
    let (reports, next) = v.page(request).await?;
    let people = pick::people(v, &[Role::Recorder], &v.me.unit, &[]).await?;
    let only = [("gaps", v.t("间断尚未说明", "open gaps")), ("overdue", v.t("已逾期", "overdue"))];
    let only = Field::choice(
        "only",
        v.t("只看", "Only"),
        only.map(|(code, words)| (code.to_owned(), words.to_owned())).into(),
    );
    Page::new(v.t("执法活动", "Activities"))
        .action(parts::main_button(v, "/activities/new", v.t("登记执法活动", "Open an activity")))
        .show(html! {
            (matter::tabs(v, TABS))
            (form::filters(v, vec![pick::unit(v), Field::suggest("person", v.t("执法人员", "Officer"), people), only]))
            .box { (listed(v, reports).next(v, &next).show(v.t(
                "这里没有执法活动。登记之后，系统会核对录像是否完整，并提示入库和标注的期限。",
                "No activity here. Once one is opened, its recordings are checked for gaps and its deadlines are shown.",
            ))) }
        })
}

pub(super) fn listed(v: &Visit, reports: Vec<ActivityReport>) -> Table {
    let rows = reports.into_iter().map(|report| {
        let one = report.activity.clone().unwrap_or_default();
        cells![
            two_lines(parts::link(v, &address_of("activity", &one.activity_id), &title(v, &one)), &one.activity_id),
            two_lines(time::at(v, one.started_unix_ms), &one.place),
            two_lines(v.join(one.officers.iter().map(|officer| officer.name.clone())), v.unit(&one.unit_id)),
            report.item_count,
            // A list does not look at the bytes.
            matter::state(v, "preserved", &preserved(&report).replace("fixity_unknown", "no open gap")),
            matter::state(v, "ingest", &report.ingest),
        ]
    });
    table(
        v,
        "当事人和事项|时间地点|执法人员|资料|记录情况|入库",
        "Party and matter|When and where|Officers|Items|Recording|Ingest",
    )
    .numbers(&[3])
    .rows(rows)
}

async fn show(v: &Visit) -> Answer {
    let (one, report) = read(v).await?;
    let items = recordings(v, &report).await;
    let may_exempt = v.may(Act::ActivityExempt) && v.profile(&one.unit_id).await?.exemption.is_some();
    let with_activity = |path: &str| url::address(path, &[("activity", &one.activity_id)]);
    let button = |verb: &str, zh: &str, en: &str| parts::button(v, &to(v, verb), v.t(zh, en));
    Page::new(title(v, &one))
        .crumb("/activities", v.t("执法活动", "Activities"))
        .beside(matter::state(v, "preserved", preserved(&report)))
        .action(super::forms::button(v, "activities", &one.activity_id))
        .action(parts::button(v, &with_activity("/activities/attach"), v.t("归入资料", "Attach items")))
        .action(html! { @if !items.is_empty() { (button("label", "统一标注", "Label all")) } (parts::print_button(v)) })
        .show(html! {
            (open_points(v, &one, &report, &items))
            .split {
                .stack {
                    (parts::section(v.t("录像", "Recordings"), recorded(v, &report, &items)))
                    (explain::listed(v, &report))
                    (parts::section(v.t("经过", "Course"), course(v, &one)))
                }
                .box { (facts(v, &one, &report)) .buttons {
                    (button("moment", "登记时点", "Enter a time"))
                    (button("phase", "登记环节", "Add a phase"))
                    (button("interruption", "登记中断", "Record an interruption"))
                    @if may_exempt { (button("exemption", "登记免录", "Record an exemption")) }
                    (button("keep", "长期保存", "Keep without end"))
                    (button("correct", "更正", "Correct"))
                    @if !items.is_empty() { (button("detach", "移出资料", "Take an item out")) }
                    (parts::button(v, &with_activity("/reports/trail"), v.t("责任倒查", "Whole trail")))
                    (parts::button(v, &with_activity("/inspections/consequence"), v.t("责任追究", "Enter a sanction")))
                } }
            }
        })
}

/// What somebody still has to do, each with its button.
fn open_points(v: &Visit, one: &Activity, report: &ActivityReport, items: &[Item]) -> Markup {
    let mut rows = Vec::new();
    let mut add = |what: String, verb: &str, query: &[(&str, &str)], words: &str| {
        rows.push(cells![what, parts::main_button(v, &url::address(&to(v, verb), query), words)]);
    };
    if one.moments.iter().all(|moment| moment.name != "activity_ended") {
        add(
            v.t("还没有登记结束时间。", "Its end is not entered.").to_owned(),
            "moment",
            &[("moment", "activity_ended")],
            v.t("登记结束", "Enter the end"),
        );
    }
    for gap in report.gaps.iter().filter(|gap| gap.closed_by.is_none()) {
        // A form holds whole seconds, and the interruption has to cover all of the gap.
        let (from, until) = (time::full(gap.from_unix_ms), time::full(gap.to_unix_ms.saturating_add(999)));
        let length = time::span(v, gap.to_unix_ms.saturating_sub(gap.from_unix_ms));
        add(
            t!(v, "{from} 起有 {length}没有录像。", "Nothing was recorded for {length} from {from}."),
            "interruption",
            &[("from", &from), ("to", &until)],
            v.t("说明原因", "Explain"),
        );
    }
    let missing: BTreeSet<_> = items.iter().flat_map(|item| &item.labels_missing).collect();
    if !missing.is_empty() {
        let names = v.join(missing.into_iter().map(|name| v.word(Of::Label, name)));
        add(t!(v, "还须标注：{names}。", "Labels are missing: {names}."), "label", &[], v.t("补齐标注", "Label"));
    }
    for moment in one.moments.iter().filter(|moment| moment.delay_state == "waits") {
        let what = t!(
            v,
            "延迟原因“{}”待{}确认。",
            "The reason for delay “{}” waits for the {}.",
            moment.delay_words,
            v.role("unit-head")
        );
        add(what, "delay", &[("record", &moment.record_seq.to_string())], v.t("答复", "Answer"));
    }
    for prompt in &report.prompts {
        add(
            t!(v, "可能须长期保存：{}。", "It may have to be kept without end: {}.", prompt.words),
            "keep",
            &[("code", &prompt.trigger)],
            v.t("长期保存", "Keep without end"),
        );
    }
    html! { @if !rows.is_empty() { .box { (table(v, "还要办的事|", "Still to do|").numbers(&[1]).rows(rows).show("")) } } }
}

fn recorded(v: &Visit, report: &ActivityReport, items: &[Item]) -> Markup {
    let mut attached: Vec<_> = report.items.iter().collect();
    attached.sort_by_key(|one| one.corrected_start_unix_ms);
    let rows = attached.into_iter().map(|one| {
        let item = items.iter().find(|item| item.item_id == one.item_id);
        let name = item.map_or_else(|| hex::encode(&one.item_id), parts::item_name);
        let by_device = html! { @if one.corrected_start_unix_ms != one.recorded_start_unix_ms {
            (v.t("设备时间 ", "device time ")) (time::at(v, one.recorded_start_unix_ms))
        } };
        let state = match one.detached_because.as_str() {
            "" => html! { (matter::state(v, "labels", &one.label)) (matter::findings(v, &one.findings)) },
            why => t!(v, "已移出：{why}", "taken out: {why}").render(),
        };
        cells![
            two_lines(
                parts::link(v, &parts::item_address(&one.item_id), &name),
                format!("{} {}", one.device_id, one.angle)
            ),
            two_lines(time::at(v, one.corrected_start_unix_ms), by_device),
            time::recorded(
                v,
                one.recorded_start_unix_ms,
                one.recorded_end_unix_ms,
                item.map_or("", |item| &item.media_type)
            ),
            state,
        ]
    });
    table(v, "资料|开始|时长|标注和异常", "Item|Began|Length|Labels and findings").numbers(&[2]).rows(rows).show(v.t(
        "还没有录像。上传时注明本活动的编号，或者把已入库的资料归入本活动。",
        "No recording yet. Name this activity when uploading, or attach items that are here.",
    ))
}

/// Phases, times and corrections, in the order in which they were entered.
fn course(v: &Visit, one: &Activity) -> Markup {
    let opened = taken(v, &one.opened_by, one.opened_unix_ms, one.record_seq);
    let mut rows = BTreeMap::from([(
        one.record_seq,
        cells![time::at(v, one.started_unix_ms), v.t("活动开始", "activity began"), opened],
    )]);
    for phase in &one.phases {
        let when = two_lines(time::at(v, phase.started_unix_ms), time::at(v, phase.ended_unix_ms()));
        rows.insert(
            phase.record_seq,
            cells![when, two_lines(&phase.name, &phase.place), parts::record(v, phase.record_seq)],
        );
    }
    for moment in &one.moments {
        let why = html! { (moment.reason) " " (moment.delay_words) " " (matter::state(v, "delay.state", &moment.delay_state)) (moment.delay_refusal) };
        let by = taken(v, &moment.by, moment.entered_unix_ms, moment.record_seq);
        rows.insert(
            moment.record_seq,
            cells![time::at(v, moment.at_unix_ms), two_lines(said(v, "moment", &moment.name), why), by],
        );
    }
    for change in &one.corrections {
        let words = |value: &str| if change.field == "kind" { v.word(Of::Activity, value) } else { value.to_owned() };
        let what = t!(
            v,
            "更正{}：{} → {}",
            "{} corrected: {} → {}",
            said(v, "field", &change.field),
            words(&change.before),
            words(&change.after)
        );
        rows.insert(
            change.record_seq,
            cells!["", two_lines(&what, &change.reason), taken(v, &change.by, change.at_unix_ms, change.record_seq)],
        );
    }
    table(v, "时间|事项|登记", "When|What|Entered").rows(rows.into_values()).show("")
}

fn facts(v: &Visit, one: &Activity, report: &ActivityReport) -> Facts {
    let due = |deadline: Option<&Deadline>| {
        html! { @if let Some(deadline) = deadline {
            (time::at(v, deadline.earliest_unix_ms)) @if deadline.assumed { (v.t("（推算）", " (assumed)")) } " "
        } }
    };
    Facts::new()
        .fact(v.t("编号", "Number"), &one.activity_id)
        .fact(v.t("类型", "Kind"), v.word(Of::Activity, &one.kind))
        .fact(v.t("单位", "Unit"), v.unit(&one.unit_id))
        .fact(
            v.t("执法人员", "Officers"),
            html! { @for officer in &one.officers { div { (officer.name) " " span.dim { (officer.certificate) } } } },
        )
        .fact(v.t("地点", "Place"), &one.place)
        .fact(v.t("文书", "Document"), html! {
            @if let Some(document) = &one.document {
                (document.name) " "
                div { ([document.start_unix_ms, document.end_unix_ms].map(|at| at.map(time::full).unwrap_or_default()).join(" – ")) }
            }
            (parts::button(v, &format!("{}/document", back(v)), v.t("登记文书时间", "Enter its times")))
        })
        .fact(v.t("应有角度", "Expected angles"), v.join(one.angles.clone()))
        .fact(
            v.t("入库期限", "Ingest by"),
            html! { (due(report.ingest_due.as_ref())) (matter::state(v, "ingest", &report.ingest)) },
        )
        .fact(v.t("标注期限", "Label by"), due(report.label_due.as_ref()))
        .fact(v.t("缺少角度", "Missing angles"), v.join(report.missing_angles.clone()))
        .fact(v.t("异常", "Findings"), matter::findings(v, &report.findings))
}

fn title(v: &Visit, one: &Activity) -> String {
    format!(
        "{} · {}",
        one.party,
        if one.matter.is_empty() { v.word(Of::Activity, &one.kind) } else { one.matter.clone() }
    )
}

async fn read(v: &Visit) -> Result<(Activity, ActivityReport), Stop> {
    let mut report = v.ask(ShowActivityRequest { activity_id: v.text("id") }).await?.report.unwrap_or_default();
    Ok((report.activity.take().unwrap_or_default(), report))
}

/// The entries of the items that count as its recordings.
async fn recordings(v: &Visit, report: &ActivityReport) -> Vec<Item> {
    let ids: Vec<_> = report.items.iter().filter(|one| one.counts).map(|one| one.item_id.clone()).collect();
    v.items(&ids).await
}

fn form_about(v: &Visit, one: &Activity, heading: &str) -> Form {
    Form::new(heading, back(v))
        .about(html! { b { (parts::link(v, &back(v), &title(v, one))) } " " (time::at(v, one.started_unix_ms)) })
}

fn to(v: &Visit, verb: &str) -> String {
    format!("{}/{verb}", back(v))
}

fn back(v: &Visit) -> String {
    address_of("activity", v.get("id"))
}

/// 记录保存情况, as people should read it.
fn preserved(report: &ActivityReport) -> &str {
    if report.preservation_detail.is_empty() { &report.preservation } else { &report.preservation_detail }
}
