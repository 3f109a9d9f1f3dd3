//! 执法活动: what was done, what of it was recorded, and what is still to be labelled or explained.

mod change;
mod explain;
mod label;
mod matches;
mod notice;
mod proposed;

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use strongroom_profile::{act::Act, words::Of};
use strongroom_proto::activity::{Activity, ActivityReport, Deadline, ListActivitiesRequest, ShowActivityRequest};
use strongroom_proto::catalog::Item;
use strongroom_proto::request;
use strongroom_types::Role;

use super::films::{Film, Films};
use super::player::{self, Scope};
use crate::form::{self, Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{self, address_of, said, table, taken, two_lines};
use crate::parts::{self, Actions, Facts, Table, cells};
use crate::reply::{Answer, Page, Stop};
use crate::words::t;
use crate::{pick, time, url};

routes! {
    Form "/activity/{id}/document" [ActivityCorrect] change::document;
    Page "/activities" [ActivityShow] list;
    Form "/activities/new" [ActivityOpen] change::open;
    Page "/activities/proposed" [ActivityOpen] proposed::list;
    Form "/activities/confirm" [ActivityOpen] proposed::confirm;
    Page "/activities/matches" [MatterAnswer] matches::list;
    Form "/activities/match" [MatterAnswer] matches::answer;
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

const TABS: &[(&str, &str)] = &[
    ("/activities", "ui-activities"),
    ("/activities/proposed", "activity-recordings-to-confirm"),
    ("/activities/matches", "activity-matches-to-confirm"),
    ("/notices", "activity-notices-to-heads"),
];

async fn list(v: &PageRequest) -> Answer {
    let (with_gaps, overdue) = (v.get("only") == "gaps", v.get("only") == "overdue");
    let request =
        request!(ListActivitiesRequest { unit_id: v.text("unit"), person: v.text("person"), with_gaps, overdue });
    let (reports, next) = v.page(request).await?;
    let people = pick::people(v, &[Role::Recorder], &v.me.unit, &[]).await?;
    let only = [("gaps", v.t("activity-open-gaps")), ("overdue", v.t("activity-overdue"))];
    let only = Field::choice(
        "only",
        v.t("activity-only"),
        only.map(|(code, words)| (code.to_owned(), words.to_owned())).into(),
    );
    Page::new(v.t("ui-activities"))
        .action(parts::main_button(v, "/activities/new", v.t("activity-open-activity")))
        .show(html! {
            (matter::tabs(v, TABS))
            (form::filters(v, vec![pick::unit(v), Field::suggest("person", v.t("ui-officer"), people), only]))
            .box { (listed(v, reports).next(v, &next).show(v.t("activity-none"))) }
        })
}

pub(super) fn listed(v: &PageRequest, reports: Vec<ActivityReport>) -> Table {
    let rows = reports.into_iter().map(|report| {
        let one = report.activity.clone().unwrap_or_default();
        cells![
            two_lines(
                parts::link(v, &address_of("activity", &one.activity_id), &title(v, &one)),
                parts::detail(&one.activity_id)
            ),
            two_lines(time::at(v, one.started_unix_ms), &one.place),
            two_lines(v.join(one.officers.iter().map(|officer| officer.name.clone())), v.unit(&one.unit_id)),
            report.item_count,
            // A list does not look at the bytes.
            matter::state(v, "preserved", &preserved(&report).replace("fixity_unknown", "no open gap")),
            matter::state(v, "ingest", &report.ingest),
        ]
    });
    table(v, "activity-heads").numbers(&[3]).rows(rows)
}

async fn show(v: &PageRequest) -> Answer {
    let (one, report) = read(v).await?;
    let items = recordings(v, &report).await;
    let films = items.iter().map(|item| film(v, &report, item)).collect();
    let films = Films::of(v, films).await?;
    let actions = actions(v, &one, &items).await?;
    Page::new(title(v, &one))
        .crumb("/activities", v.t("ui-activities"))
        .beside(matter::state(v, "preserved", preserved(&report)))
        .action(html! { @if films.may_view_any() { (player::watch(v, &Scope::Visit(one.activity_id.clone()), &[], v.t("player-watch-all"))) } })
        .action(actions)
        .show(html! {
            (open_points(v, &one, &report, &items))
            .split {
                .stack {
                    (parts::section(v.t("activity-recordings"), html! {
                        (films.show_as_one(v, v.t("activity-no-recordings")))
                        (not_counted(v, &report))
                    }))
                    (explain::listed(v, &report))
                    (parts::section(v.t("activity-course"), course(v, &one)))
                }
                .box {
                    (facts(v, &one, &report))
                    .buttons { (super::forms::button(v, "activities", &one.activity_id)) (parts::print_button(v)) }
                }
            }
        })
}

async fn actions(v: &PageRequest, one: &Activity, items: &[Item]) -> Result<Markup, Stop> {
    let may_exempt = v.may(Act::ActivityExempt) && v.profile(&one.unit_id).await?.exemption.is_some();
    let with_activity = |path: &str| url::address(path, &[("activity", &one.activity_id)]);
    Ok(Actions::new(v)
        .when(!items.is_empty(), |it| it.also(&to(v, "label"), v.t("activity-label-all")))
        .also(&with_activity("/activities/attach"), v.t("activity-attach-items"))
        .also(&to(v, "interruption"), v.t("activity-record-interruption"))
        .more(&to(v, "moment"), v.t("activity-enter-time"))
        .more(&to(v, "phase"), v.t("activity-add-phase"))
        .when(may_exempt, |it| it.more(&to(v, "exemption"), v.t("activity-record-exemption")))
        .more(&to(v, "keep"), v.t("ui-keep-without-end"))
        .more(&to(v, "correct"), v.t("ui-correct"))
        .when(!items.is_empty(), |it| it.more(&to(v, "detach"), v.t("activity-take-item-out")))
        .more(&with_activity("/reports/trail"), v.t("ui-whole-trail"))
        .more(&with_activity("/inspections/consequence"), v.t("ui-enter-sanction"))
        .show())
}

/// The open tasks, each with its button.
fn open_points(v: &PageRequest, one: &Activity, report: &ActivityReport, items: &[Item]) -> Markup {
    let mut rows = Vec::new();
    let mut add = |what: String, verb: &str, query: &[(&str, &str)], words: &str| {
        rows.push(cells![what, parts::main_button(v, &url::address(&to(v, verb), query), words)]);
    };
    if one.moments.iter().all(|moment| moment.name != "activity_ended") {
        add(
            v.t("activity-end-not-entered").to_owned(),
            "moment",
            &[("moment", "activity_ended")],
            v.t("activity-enter-end"),
        );
    }
    for gap in report.gaps.iter().filter(|gap| gap.closed_by.is_none()) {
        // A form holds whole seconds, and the interruption has to cover all of the gap.
        let (from, until) = (time::full(gap.from_unix_ms), time::full(gap.to_unix_ms.saturating_add(999)));
        let length = time::span(v, gap.to_unix_ms.saturating_sub(gap.from_unix_ms));
        let what = if gap.unknown {
            t!(v, "activity-not-known-for-from", length, from)
        } else {
            t!(v, "activity-nothing-recorded-for-from", length, from)
        };
        add(what, "interruption", &[("from", &from), ("to", &until)], v.t("activity-explain"));
    }
    let missing: BTreeSet<_> = items.iter().flat_map(|item| &item.labels_missing).collect();
    if !missing.is_empty() {
        let names = v.join(missing.into_iter().map(|name| v.word(Of::Label, name)));
        add(t!(v, "ui-labels-are-missing-names", names), "label", &[], v.t("activity-label"));
    }
    for moment in one.moments.iter().filter(|moment| moment.delay_state == "waits") {
        let what = t!(v, "activity-delay-waits", reason = moment.delay_words, unit_head = v.role("unit-head"));
        add(what, "delay", &[("record", &moment.record_seq.to_string())], v.t("ui-answer"));
    }
    for prompt in &report.prompts {
        add(
            t!(v, "ui-may-kept-without-end", reason = prompt.words),
            "keep",
            &[("code", &prompt.trigger)],
            v.t("ui-keep-without-end"),
        );
    }
    html! { @if !rows.is_empty() { .box { (table(v, "activity-task-heads").numbers(&[1]).rows(rows).show("")) } } }
}

fn film(v: &PageRequest, report: &ActivityReport, item: &Item) -> Film {
    Film::of(item.clone(), std::slice::from_ref(report)).with(html! {
        @if let Some(one) = report.items.iter().find(|one| one.item_id == item.item_id) {
            @if !one.angle.is_empty() { (parts::typed(&one.angle)) }
            (matter::state(v, "labels", &one.label))
            (matter::findings(v, &one.findings.iter().filter(|it| !item.findings.contains(it)).cloned().collect::<Vec<_>>()))
            @if one.corrected_start_unix_ms != one.recorded_start_unix_ms {
                span.dim { (v.t("activity-device-time")) (time::at(v, one.recorded_start_unix_ms)) }
            }
        }
    })
}

/// What was attached and is no recording of this activity, such as an item that was taken out.
fn not_counted(v: &PageRequest, report: &ActivityReport) -> Markup {
    html! { @for one in report.items.iter().filter(|one| !one.counts) { p.small.dim {
        (time::at(v, one.corrected_start_unix_ms)) " " (parts::link(v, &parts::item_address(&one.item_id), &v.device(&one.device_id))) " "
        @if one.detached_because.is_empty() { (matter::findings(v, &one.findings)) }
        @else { (t!(v, "activity-taken-out-why", why = one.detached_because)) }
    } } }
}

/// Phases, times and corrections, in the order in which they were entered.
fn course(v: &PageRequest, one: &Activity) -> Markup {
    let opened = taken(v, &one.opened_by, one.opened_unix_ms, one.record_seq);
    let mut rows = BTreeMap::from([(
        one.record_seq,
        cells![time::at(v, one.started_unix_ms), v.t("activity-activity-began"), opened],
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
            "activity-field-corrected-before-after",
            field = said(v, "field", &change.field),
            before = words(&change.before),
            after = words(&change.after)
        );
        rows.insert(
            change.record_seq,
            cells!["", two_lines(&what, &change.reason), taken(v, &change.by, change.at_unix_ms, change.record_seq)],
        );
    }
    table(v, "activity-moment-heads").rows(rows.into_values()).show("")
}

fn facts(v: &PageRequest, one: &Activity, report: &ActivityReport) -> Facts {
    let due = |deadline: Option<&Deadline>| {
        html! { @if let Some(deadline) = deadline {
            (time::at(v, deadline.earliest_unix_ms)) @if deadline.assumed { (v.t("activity-assumed")) } " "
        } }
    };
    Facts::new()
        .fact(v.t("ui-number"), &one.activity_id)
        .fact(v.t("ui-began"), time::at(v, one.started_unix_ms))
        .fact(v.t("ui-kind"), v.word(Of::Activity, &one.kind))
        .fact(v.t("ui-unit"), v.unit(&one.unit_id))
        .fact(
            v.t("ui-officers"),
            html! { @for officer in &one.officers { div { (officer.name) " " span.dim { (officer.certificate) } } } },
        )
        .fact(v.t("ui-place"), &one.place)
        .fact(v.t("activity-document"), html! {
            @if let Some(document) = &one.document {
                (document.name) " "
                div { ([document.start_unix_ms, document.end_unix_ms].map(|at| at.map(time::full).unwrap_or_default()).join(" – ")) }
            }
            (parts::button(v, &format!("{}/document", back(v)), v.t("activity-enter-its-times")))
        })
        .fact(v.t("activity-angles"), v.join(one.angles.clone()))
        .fact(
            v.t("activity-ingest-by"),
            html! { (due(report.ingest_due.as_ref())) (matter::state(v, "ingest", &report.ingest)) },
        )
        .fact(v.t("activity-label-by"), due(report.label_due.as_ref()))
        .fact(v.t("activity-missing-angles"), v.join(report.missing_angles.clone()))
        .fact(v.t("ui-findings"), matter::findings(v, &report.findings))
}

fn title(v: &PageRequest, one: &Activity) -> String {
    format!(
        "{} · {}",
        one.party,
        if one.matter.is_empty() { v.word(Of::Activity, &one.kind) } else { one.matter.clone() }
    )
}

async fn read(v: &PageRequest) -> Result<(Activity, ActivityReport), Stop> {
    let mut report = v.ask(ShowActivityRequest { activity_id: v.text("id") }).await?.report.unwrap_or_default();
    Ok((report.activity.take().unwrap_or_default(), report))
}

/// The entries of the items that count as its recordings.
async fn recordings(v: &PageRequest, report: &ActivityReport) -> Vec<Item> {
    let ids: Vec<_> = report.items.iter().filter(|one| one.counts).map(|one| one.item_id.clone()).collect();
    v.items(&ids).await
}

fn form_about(v: &PageRequest, one: &Activity, heading: &str) -> Form {
    Form::new(heading, back(v))
        .about(html! { b { (parts::link(v, &back(v), &title(v, one))) } " " (time::at(v, one.started_unix_ms)) })
}

fn to(v: &PageRequest, verb: &str) -> String {
    format!("{}/{verb}", back(v))
}

fn back(v: &PageRequest) -> String {
    address_of("activity", v.get("id"))
}

/// 记录保存情况, as people should read it.
fn preserved(report: &ActivityReport) -> &str {
    if report.preservation_detail.is_empty() { &report.preservation } else { &report.preservation_detail }
}
