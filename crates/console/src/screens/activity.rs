//! 执法活动: what was done, what of it was recorded, and what is still to be labelled or explained.

mod change;
mod explain;
mod label;
mod matches;
mod notice;
mod proposed;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use maud::{Html, html};
use strongroom_profile::act::Act;
use strongroom_profile::words::{DISOWNED, Of};
use strongroom_proto::activity::{Activity, ActivityReport, Deadline, ListActivitiesRequest, ShowActivityRequest};
use strongroom_proto::catalog::Item;
use strongroom_proto::request;
use strongroom_types::Role;
use strongroom_types::states::{self, DelayState};

use super::films::{Film, Films};
use super::player::{self, Scope};
use crate::form::{self, Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{
    self, address_by_kind_and_id, code_in_words, step_signer_html, table_with_translated_heads, two_line_cell_html,
};
use crate::parts::{self, Actions, Facts, Table, cells};
use crate::reply::{Answer, Page, Stop};
use crate::words::t;
use crate::{pick, time, url};

routes! {
    Form "/activity/{id}/document" [ActivityCorrect] (with_object_param "id") change::enter_document_times;
    Page "/activities" [ActivityShow] list;
    Form "/activities/new" [ActivityOpen] change::open_activity;
    Page "/activities/proposed" [ActivityOpen] proposed::list;
    Form "/activities/confirm" [ActivityOpen] proposed::confirm_visit;
    Page "/activities/matches" [MatterAnswer] matches::list_uncertain_matches;
    Form "/activities/match" [MatterAnswer] matches::assign_items_to_activity_or_none;
    Form "/activities/attach" [ActivityAttach] (with_object_param "activity") change::attach_items;
    Form "/activities/disown" [ItemLabel] (with_fixed_detail DISOWNED) proposed::disown_recordings;
    Page "/activity/{id}" [ActivityShow] show;
    Form "/activity/{id}/moment" [ActivityMoment] (with_object_param "id") change::record_time_of_event;
    Form "/activity/{id}/phase" [ActivityPhase] (with_object_param "id") change::add_phase;
    Form "/activity/{id}/correct" [ActivityCorrect] (with_object_param "id") change::correct_activity;
    Form "/activity/{id}/detach" [ActivityAttach] (with_object_param "id", with_fixed_detail "detach") change::detach_items;
    Form "/activity/{id}/keep" [ActivityTrigger] (with_object_param "id") change::keep_long_term;
    Form "/activity/{id}/interruption" [ActivityInterruption] (with_object_param "id") explain::record_interruption;
    Form "/activity/{id}/exemption" [ActivityExempt] (with_object_param "id") explain::record_exemption;
    Form "/activity/{id}/statement" [ActivityFile] (with_object_param "id", with_number_param "record") explain::file_statement;
    Form "/activity/{id}/delay" [ActivityDelay] (with_object_param "id", with_number_param "record") explain::confirm_or_reject_delay;
    Form "/activity/{id}/label" [ItemLabel] (with_object_param "id") label::label_activity_recordings;
    Form "/labels" [ItemLabel] label::label_items;
    Page "/notices" [ActivityShow] notice::list;
    Form "/notices/{number}" [NoticeAcknowledge] (with_object_param "unit", with_number_param "number") notice::acknowledge;
}

const TABS: &[(&str, &str)] = &[
    ("/activities", "ui-activities"),
    ("/activities/proposed", "activity-recordings-to-confirm"),
    ("/activities/matches", "activity-matches-to-confirm"),
    ("/notices", "activity-notices-to-heads"),
];

async fn list(v: &PageRequest) -> Answer {
    let with_gaps = v.param("only") == "gaps";
    let overdue = v.param("only") == "overdue";
    let request = request!(ListActivitiesRequest {
        unit_id: v.param_line("unit"),
        person: v.param_line("person"),
        with_gaps,
        overdue
    });
    let (reports, next) = v.fetch_list_page(request).await?;
    let people = pick::people_choices(v, &[Role::Recorder], &v.me.unit, &[]).await?;
    let only = [("gaps", v.translate("activity-open-gaps")), ("overdue", v.translate("activity-overdue"))];
    let only = Field::dropdown(
        "only",
        v.translate("activity-only"),
        only.map(|(code, words)| (code.to_owned(), words.to_owned())).into(),
    );
    Page::new(v.translate("ui-activities"))
        .with_actions(parts::main_button(v, "/activities/new", v.translate("activity-open-activity")))
        .into_answer(html! {
            (matter::tab_links_html(v, TABS))
            (form::filter_row(v, vec![pick::unit_field(v), Field::text_with_suggestions("person", v.translate("ui-officer"), people), only]))
            .box { (activities_table(v, reports).with_page_links(v, &next).into_html(v.translate("activity-none"))) }
        })
}

pub(super) fn activities_table(v: &PageRequest, reports: Vec<ActivityReport>) -> Table {
    let rows = reports.into_iter().map(|report| {
        let one = report.activity.clone().unwrap_or_default();
        cells![
            two_line_cell_html(
                parts::link_if_allowed(v, &address_by_kind_and_id("activity", &one.activity_id), &title(v, &one)),
                parts::detail_only_html(&one.activity_id)
            ),
            two_line_cell_html(time::short_time_html(v, one.started_unix_ms), &one.place),
            two_line_cell_html(
                v.join_words(one.officers.iter().map(|officer| officer.name.clone())),
                v.unit_name(&one.unit_id)
            ),
            report.item_count,
            // A list does not look at the bytes.
            matter::state_tag(v, "preserved", &recording_status_text(&report).replace("fixity_unknown", "no open gap")),
            html! { @if !has_nothing_to_ingest(&report) { (matter::state_tag(v, "ingest", &report.ingest)) } },
        ]
    });
    table_with_translated_heads(v, "activity-heads").right_align_columns(&[3]).with_rows(rows)
}

async fn show(v: &PageRequest) -> Answer {
    let (one, report) = fetch_activity(v).await?;
    // The page shows them all, however many there are.
    let items = v.fetch_items(&recording_ids(&report)).await?;
    let films = items.iter().map(|item| film_card_with_notes(v, &report, item)).collect();
    let films = Films::from_films(v, films).await?;
    let actions = action_buttons(v, &one, &items).await?;
    Page::new(title(v, &one))
        .with_breadcrumb("/activities", v.translate("ui-activities"))
        .with_html_beside_title(matter::state_tag(v, "preserved", recording_status_text(&report)))
        .with_actions(html! { @if films.may_view_any() { (player::watch(v, &Scope::Visit(one.activity_id.clone()), &[], v.translate("player-watch-all"))) } })
        .with_actions(actions)
        .into_answer(html! {
            (open_tasks_html(v, &one, &report, &items))
            .split {
                .stack {
                    (parts::section_html(v.translate("activity-recordings"), html! {
                        (films.ungrouped_html(v, v.translate("activity-no-recordings")))
                        (uncounted_items_html(v, &report))
                    }))
                    (explain::explanations_section(v, &report))
                    (parts::section_html(v.translate("activity-course"), phases_and_corrections_html(v, &one)))
                }
                .box {
                    (summary_facts(v, &one, &report))
                    .buttons { (super::forms::forms_button(v, "activities", &one.activity_id)) (parts::print_button(v)) }
                }
            }
        })
}

async fn action_buttons(v: &PageRequest, one: &Activity, items: &[Item]) -> Result<Html, Stop> {
    let may_exempt =
        v.has_role_for_act(Act::ActivityExempt) && v.fetch_unit_profile(&one.unit_id).await?.exemption.is_some();
    let with_activity = |path: &str| url::with_query(path, &[("activity", &one.activity_id)]);
    Ok(Actions::new(v)
        .add_if(!items.is_empty(), |it| {
            it.with_secondary_button(&action_address(v, "label"), v.translate("activity-label-all"))
        })
        .with_secondary_button(&with_activity("/activities/attach"), v.translate("activity-attach-items"))
        .with_secondary_button(&action_address(v, "interruption"), v.translate("activity-record-interruption"))
        .with_rarely_used_button(&action_address(v, "moment"), v.translate("activity-enter-time"))
        .with_rarely_used_button(&action_address(v, "phase"), v.translate("activity-add-phase"))
        .add_if(may_exempt, |it| {
            it.with_rarely_used_button(&action_address(v, "exemption"), v.translate("activity-record-exemption"))
        })
        .with_rarely_used_button(&action_address(v, "keep"), v.translate("ui-keep-without-end"))
        .with_rarely_used_button(&action_address(v, "correct"), v.translate("ui-correct"))
        .add_if(!items.is_empty(), |it| {
            it.with_rarely_used_button(&action_address(v, "detach"), v.translate("activity-take-item-out"))
        })
        .with_rarely_used_button(&with_activity("/reports/trail"), v.translate("ui-whole-trail"))
        .with_rarely_used_button(&with_activity("/inspections/consequence"), v.translate("ui-enter-sanction"))
        .into_html())
}

/// The open tasks, each with its button.
fn open_tasks_html(v: &PageRequest, one: &Activity, report: &ActivityReport, items: &[Item]) -> Html {
    let mut rows = Vec::new();
    let mut add = |what: String, verb: &str, query: &[(&str, &str)], words: &str| {
        rows.push(cells![what, parts::main_button(v, &url::with_query(&action_address(v, verb), query), words)]);
    };
    if one.moments.iter().all(|moment| moment.name() != Some(states::Moment::ActivityEnded)) {
        add(
            v.translate("activity-end-not-entered").to_owned(),
            "moment",
            &[("moment", "activity_ended")],
            v.translate("activity-enter-end"),
        );
    }
    for gap in report.gaps.iter().filter(|gap| gap.closed_by.is_none()) {
        // A form holds whole seconds, and the interruption has to cover all of the gap.
        let from = time::format_date_time(gap.from_unix_ms);
        let until = time::format_date_time(gap.to_unix_ms.saturating_add(999));
        let length = time::format_rough_duration(v, gap.to_unix_ms.saturating_sub(gap.from_unix_ms));
        let what = if gap.unknown {
            t!(v, "activity-not-known-for-from", length, from)
        } else {
            t!(v, "activity-nothing-recorded-for-from", length, from)
        };
        add(what, "interruption", &[("from", &from), ("to", &until)], v.translate("activity-explain"));
    }
    let missing: BTreeSet<_> = items.iter().flat_map(|item| &item.labels_missing).collect();
    if !missing.is_empty() {
        let names = v.join_words(missing.into_iter().map(|name| v.agency_word_for_code(Of::Label, name)));
        add(t!(v, "ui-labels-are-missing-names", names), "label", &[], v.translate("activity-label"));
    }
    for moment in one.moments.iter().filter(|moment| moment.delay_state() == Some(DelayState::Waits)) {
        let reason = strongroom_i18n::chinese::reword_catch_all_cause(&moment.delay_words);
        let what = t!(v, "activity-delay-waits", reason, unit_head = v.role_display_name("unit-head"));
        add(what, "delay", &[("record", &moment.record_seq.to_string())], v.translate("ui-answer"));
    }
    for exemption in report.exemptions.iter().filter(|it| it.work_record_item_id.is_empty() && it.filed.is_empty()) {
        add(
            v.translate("activity-work-record-missing").to_owned(),
            "statement",
            &[("record", &exemption.record_seq.to_string())],
            v.translate("activity-file-statement"),
        );
    }
    for prompt in &report.prompts {
        add(
            t!(v, "ui-may-kept-without-end", reason = prompt.words),
            "keep",
            &[("code", &prompt.trigger)],
            v.translate("ui-keep-without-end"),
        );
    }
    html! { @if !rows.is_empty() { .box { (table_with_translated_heads(v, "activity-task-heads").right_align_columns(&[1]).with_rows(rows).into_html("")) } } }
}

fn film_card_with_notes(v: &PageRequest, report: &ActivityReport, item: &Item) -> Film {
    Film::from_item(item.clone(), std::slice::from_ref(report)).with_extra_html(html! {
        @if let Some(one) = report.items.iter().find(|one| one.item_id == item.item_id) {
            @if !one.angle.is_empty() { (parts::user_text_html(&one.angle)) }
            (matter::state_tag(v, "labels", &one.label))
            (matter::finding_tags(v, &one.findings.iter().filter(|it| !item.findings.contains(it)).cloned().collect::<Vec<_>>()))
            @if one.corrected_start_unix_ms != one.recorded_start_unix_ms {
                span.dim { (v.translate("activity-device-time")) (time::short_time_html(v, one.recorded_start_unix_ms)) }
            }
        }
    })
}

/// What was attached and is no recording of this activity, such as an item that was taken out.
fn uncounted_items_html(v: &PageRequest, report: &ActivityReport) -> Html {
    html! { @for one in report.items.iter().filter(|one| !one.counts) { p.small.dim {
        (time::short_time_html(v, one.corrected_start_unix_ms)) " " (parts::link_if_allowed(v, &parts::item_address(&one.item_id), &v.device_name(&one.device_id))) " "
        @if one.detached_because.is_empty() { (matter::finding_tags(v, &one.findings)) }
        @else { (t!(v, "activity-taken-out-why", why = one.detached_because)) }
    } } }
}

/// Phases, times and corrections, in the order in which they were entered.
fn phases_and_corrections_html(v: &PageRequest, one: &Activity) -> Html {
    let opened = step_signer_html(v, &one.opened_by, one.opened_unix_ms, one.record_seq);
    let mut rows = BTreeMap::from([(
        one.record_seq,
        cells![time::short_time_html(v, one.started_unix_ms), v.translate("activity-activity-began"), opened],
    )]);
    for phase in &one.phases {
        let when = two_line_cell_html(
            time::short_time_html(v, phase.started_unix_ms),
            time::short_time_html(v, phase.ended_unix_ms()),
        );
        rows.insert(
            phase.record_seq,
            cells![when, two_line_cell_html(&phase.name, &phase.place), parts::ledger_record_link(v, phase.record_seq)],
        );
    }
    for moment in &one.moments {
        let why = html! { (moment.reason) " " (strongroom_i18n::chinese::reword_catch_all_cause(&moment.delay_words)) " " (matter::state_tag(v, "delay.state", &moment.delay_state)) (moment.delay_refusal) };
        let by = step_signer_html(v, &moment.by, moment.entered_unix_ms, moment.record_seq);
        rows.insert(
            moment.record_seq,
            cells![
                time::short_time_html(v, moment.at_unix_ms),
                two_line_cell_html(code_in_words(v, "moment", &moment.name), why),
                by
            ],
        );
    }
    for change in &one.corrections {
        let words = |value: &str| {
            if change.field == "kind" { v.agency_word_for_code(Of::Activity, value) } else { value.to_owned() }
        };
        let what = t!(
            v,
            "activity-field-corrected-before-after",
            field = code_in_words(v, "field", &change.field),
            before = words(&change.before),
            after = words(&change.after)
        );
        rows.insert(
            change.record_seq,
            cells![
                "",
                two_line_cell_html(&what, &change.reason),
                step_signer_html(v, &change.by, change.at_unix_ms, change.record_seq)
            ],
        );
    }
    table_with_translated_heads(v, "activity-moment-heads").with_rows(rows.into_values()).into_html("")
}

fn summary_facts(v: &PageRequest, one: &Activity, report: &ActivityReport) -> Facts {
    let due = |deadline: Option<&Deadline>| {
        html! { @if let Some(deadline) = deadline {
            (time::short_time_html(v, deadline.earliest_unix_ms - 1)) @if deadline.assumed { (v.translate("activity-assumed")) } " "
        } }
    };
    Facts::new()
        .with_fact(v.translate("ui-number"), &one.activity_id)
        .with_fact(v.translate("ui-began"), time::short_time_html(v, one.started_unix_ms))
        .with_fact(v.translate("ui-kind"), v.agency_word_for_code(Of::Activity, &one.kind))
        .with_fact(v.translate("ui-unit"), v.unit_name(&one.unit_id))
        .with_fact(
            v.translate("ui-officers"),
            html! { @for officer in &one.officers { div { (officer.name) " " span.dim { (officer.certificate) } } } },
        )
        .with_fact(v.translate("ui-place"), &one.place)
        .with_fact(v.translate("activity-document"), html! {
            @if let Some(document) = &one.document {
                (document.name) " "
                div { ([document.start_unix_ms, document.end_unix_ms].map(|at| at.map(time::format_date_time).unwrap_or_default()).join(" – ")) }
            }
            (parts::secondary_button(v, &format!("{}/document", activity_page_address(v)), v.translate("activity-enter-its-times")))
        })
        .with_fact(v.translate("activity-angles"), v.join_words(one.angles.clone()))
        .with_fact(
            v.translate("activity-ingest-by"),
            html! { @if !has_nothing_to_ingest(report) { (due(report.ingest_due.as_ref())) (matter::state_tag(v, "ingest", &report.ingest)) } },
        )
        .with_fact(v.translate("activity-label-by"), due(report.label_due.as_ref()))
        .with_fact(v.translate("activity-missing-angles"), v.join_words(report.missing_angles.clone()))
        .with_fact(v.translate("ui-findings"), matter::finding_tags(v, &report.findings))
}

fn title(v: &PageRequest, one: &Activity) -> String {
    format!(
        "{} · {}",
        one.party,
        if one.matter.is_empty() { v.agency_word_for_code(Of::Activity, &one.kind) } else { one.matter.clone() }
    )
}

async fn fetch_activity(v: &PageRequest) -> Result<(Activity, ActivityReport), Stop> {
    let report =
        v.call_cluster(ShowActivityRequest { activity_id: v.param_line("id") }).await?.report.unwrap_or_default();
    // The report keeps its activity, since the cards take their words from it.
    Ok((report.activity.clone().unwrap_or_default(), report))
}

/// The entries of the items that count as its recordings.
async fn fetch_recordings(v: &PageRequest, report: &ActivityReport) -> Vec<Item> {
    v.fetch_items_for_cards(&recording_ids(report)).await
}

fn recording_ids(report: &ActivityReport) -> Vec<Bytes> {
    report.items.iter().filter(|one| one.counts).map(|one| one.item_id.clone()).collect()
}

fn activity_form(v: &PageRequest, one: &Activity, heading: &str) -> Form {
    Form::new(heading, activity_page_address(v))
        .with_introduction(html! { b { (parts::link_if_allowed(v, &activity_page_address(v), &title(v, one))) } " " (time::short_time_html(v, one.started_unix_ms)) })
}

fn action_address(v: &PageRequest, verb: &str) -> String {
    format!("{}/{verb}", activity_page_address(v))
}

fn activity_page_address(v: &PageRequest) -> String {
    address_by_kind_and_id("activity", v.param("id"))
}

/// An activity whose lack of footage is explained is not late, but nothing of it came in time either.
fn has_nothing_to_ingest(report: &ActivityReport) -> bool {
    report.item_count == 0 && ["exempt", "sealed"].contains(&recording_status_text(report))
}

/// 记录保存情况, as people should read it.
fn recording_status_text(report: &ActivityReport) -> &str {
    if report.preservation_detail.is_empty() { &report.preservation } else { &report.preservation_detail }
}
