//! Activities as the command line shows them.

use serde_json::{Value, json};
use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell, Columns, ToCell as _};
use strongroom_i18n::table::Page;
use strongroom_i18n::{columns, fields, json};
use strongroom_profile::words::Of;
use strongroom_proto::activity::{
    Activity, ActivityItem, ActivityReport, Correction, Deadline, Gap, LateActivity, Moment, Officer, Phase,
    ProposedVisit,
};
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown;
use strongroom_types::states::Timeliness;

use crate::cells;

/// A gap with the name of its phase.
type NamedGap<'a> = (&'a Gap, Option<&'a str>);

/// An activity of which nothing is ingested, or an item that is not labelled.
struct Overdue {
    unit: String,
    person: String,
    activity: String,
    what: &'static str,
    item: Option<String>,
    due: Option<Deadline>,
}

pub(super) fn print_list(globals: &Globals, reports: &[ActivityReport]) -> Result<(), Failure> {
    let rows: Vec<_> = reports.iter().map(|report| (report, activity_or_default(report))).collect();
    let columns = columns![it: (&ActivityReport, Activity);
        activity: it.1.activity_id, unit: it.1.unit_id, kind: activity_kind_cell(&it.1), started: cell::time(it.1.started_unix_ms),
        officers: cell::list(&it.1.officers, officer_cell), place: it.1.place, items: it.0.item_count,
        preserved: preservation_cell(it.0), ingest: cell::code("ingest", &it.0.ingest),
        findings: cell::codes("findings", &it.0.findings),
        remark: cell::code("preserved", &it.0.preservation_detail),
    ];
    shown::print_rows_with_custom_json(globals, &rows, &columns, |(report, _)| json::message_to_json(*report))
}

/// One activity, whole.
pub(super) fn show_activity(globals: &Globals, report: &ActivityReport) -> Result<(), Failure> {
    let activity = activity_or_default(report);
    globals.output().print_json_or_text(&report_json(report), |page| {
        page.write_fields(fields![activity;
            activity: activity.activity_id, unit: activity.unit_id, kind: activity_kind_cell(&activity),
            officers: cell::list(&activity.officers, officer_cell), place, matter, party,
            activity_document: activity.document.as_ref().map(|document| &document.name),
            started: cell::time(activity.started_unix_ms), preserved: preservation_cell(report),
            remark: cell::code("preserved", &report.preservation_detail),
            ingest: cell::code("ingest", &report.ingest), due: deadline_cell(report.ingest_due),
            labels_due: deadline_cell(report.label_due), missing_angles: report.missing_angles,
            findings: cell::codes("findings", &report.findings),
        ]);
        print_history(page, &activity);
        let items = columns![it: ActivityItem;
            item: it.item_id, device: cell::device(&it.device_id), corrected_start: cell::time(it.corrected_start_unix_ms),
            corrected_end: cell::period_end(it.corrected_end_unix_ms), ingest: cell::code("ingest", &it.ingest),
            labels: cell::code("labels", &it.label), findings: cell::codes("findings", &it.findings),
            detached: it.detached_because,
        ];
        page.write_table_if_any(&report.items, &items);
        page.write_table_if_any(&gaps_with_phase_names(report).collect::<Vec<_>>(), &gap_columns());
        cells::print_trigger_prompts(page, &report.prompts);
    })
}

/// Gaps of activities, closed ones where asked for.
pub(super) fn print_gaps(globals: &Globals, reports: &[ActivityReport], closed: bool) -> Result<(), Failure> {
    let gaps: Vec<_> =
        reports.iter().flat_map(gaps_with_phase_names).filter(|(gap, _)| closed || gap.closed_by.is_none()).collect();
    shown::print_rows_with_custom_json(globals, &gaps, &gap_columns(), gap_json)
}

pub(super) fn print_overdue_duties(
    globals: &Globals,
    reports: &[ActivityReport],
    alone: &[LateActivity],
) -> Result<(), Failure> {
    let mut overdue = Vec::new();
    for report in reports {
        let Activity { activity_id, unit_id, officers, opened_by, .. } = activity_or_default(report);
        let person = officers.first().map_or(&opened_by, |officer| &officer.name);
        let row = |what, item, due| Overdue {
            unit: unit_id.clone(),
            person: person.clone(),
            activity: activity_id.clone(),
            what,
            item,
            due,
        };
        overdue.extend((report.ingest() == Some(Timeliness::Overdue)).then(|| row("ingest", None, report.ingest_due)));
        let unlabelled = report.items.iter().filter(|item| item.counts && item.label() == Some(Timeliness::Overdue));
        overdue.extend(unlabelled.map(|item| Overdue {
            person: item.counts_for.clone(),
            ..row("label", Some(hex::encode(&item.item_id)), report.label_due)
        }));
    }
    overdue.extend(alone.iter().map(|it| Overdue {
        unit: it.unit_id.clone(),
        person: it.officers.clone(),
        activity: String::new(),
        what: "label",
        item: it.item_ids.first().map(hex::encode),
        due: Some(Deadline {
            first_unix_ms: it.due_unix_ms,
            current_unix_ms: it.due_unix_ms,
            earliest_unix_ms: it.due_unix_ms,
            ..Deadline::default()
        }),
    }));
    let columns = columns![it: Overdue;
        unit, person, activity, what: cell::code("what", it.what), item, due: deadline_cell(it.due),
    ];
    shown::print_rows_with_custom_json(
        globals,
        &overdue,
        &columns,
        |Overdue { unit, person, activity, what, item, due }| {
            let person = shown::none_if_empty(person);
            let activity = shown::none_if_empty(activity);
            let due = due.as_ref().map(json::message_to_json);
            json!({ "unit": unit, "person": person, "activity": activity, "what": what, "item": item, "due": due })
        },
    )
}

pub(super) fn print_late_activities(globals: &Globals, late: &[LateActivity]) -> Result<(), Failure> {
    let output = globals.output();
    let columns = columns![it: LateActivity;
        unit: it.unit_id, month, activity: it.activity_id, officers, late_state: cell::code("late_state", &it.state),
        due: cell::period_end(it.due_unix_ms), came: cell::time(it.came_unix_ms),
        delay: cell::code("delay", output.lang.pick_english_or_chinese(&it.delay, &it.delay_words)),
        delay_by, delay_state: cell::code("delay_state", &it.delay_state), confirmed_by: it.delay_answered_by,
        rejection: it.delay_refusal, counts_for, report_month, items: it.item_ids,
    ];
    output.print_rows(late, &columns)
}

pub(super) fn visit_columns() -> Columns<'static, ProposedVisit> {
    columns![it: ProposedVisit;
        recorded_start: cell::time(it.start_unix_ms), recorded_end: cell::time(it.end_unix_ms), devices: it.device_ids,
        important: it.marked, activity: it.activity_id, items: it.item_ids,
    ]
}

/// The moments, phases and corrections of an activity.
fn print_history(page: &mut Page, activity: &Activity) {
    let lang = page.lang();
    let moments = columns![it: Moment;
        moment: cell::code("moment", &it.name), when: cell::time(it.at_unix_ms), actor: it.by, reason,
        record: cell::record_from_wire(it.record_seq),
        delay: cell::code("delay", lang.pick_english_or_chinese(&it.delay, &it.delay_words)),
        delay_state: cell::code("delay_state", &it.delay_state), confirmed_by: it.delay_answered_by,
        rejection: it.delay_refusal,
    ];
    page.write_table_if_any(&activity.moments, &moments);
    let phases = columns![it: Phase;
        phase: it.name, place, from: cell::time(it.started_unix_ms), to: cell::time(it.ended_unix_ms),
    ];
    page.write_table_if_any(&activity.phases, &phases);
    let value = |text: &str| cells::parse_time_cell(text).unwrap_or_else(|| cell::agency_word(&[Of::Activity], text));
    let corrections = columns![it: Correction;
        field: cell::code("field", &it.field), before: value(&it.before), after: value(&it.after), reason, actor: it.by,
    ];
    page.write_table_if_any(&activity.corrections, &corrections);
}

fn activity_or_default(report: &ActivityReport) -> Activity {
    report.activity.clone().unwrap_or_default()
}

fn activity_kind_cell(activity: &Activity) -> Cell {
    cell::agency_word(&[Of::Activity], &activity.kind).in_agency_words("", &activity.unit_id)
}

fn officer_cell(officer: &Officer) -> Cell {
    Cell::Parts(vec![officer.name.to_cell(), Cell::Aside(Box::new(officer.certificate.to_cell()))])
}

/// The stored bytes are checked only when one activity is shown, so a list can only speak of gaps.
fn preservation_cell(report: &ActivityReport) -> Cell {
    cell::code("preserved", if report.preservation == "fixity_unknown" { "no open gap" } else { &report.preservation })
}

fn deadline_cell(deadline: Option<Deadline>) -> Cell {
    cell::period_end(deadline.map(|deadline| deadline.current_unix_ms))
}

fn gaps_with_phase_names(report: &ActivityReport) -> impl Iterator<Item = NamedGap<'_>> {
    let phase = |number: u32| report.activity.as_ref()?.phases.get(usize::try_from(number).ok()?.checked_sub(1)?);
    report
        .gaps
        .iter()
        .map(move |gap| (gap, gap.phase.and_then(phase).and_then(|phase| shown::none_if_empty(&phase.name))))
}

fn gap_columns<'a>() -> Columns<'static, NamedGap<'a>> {
    columns![it: NamedGap<'a>;
        activity: it.0.activity_id, from: cell::time(it.0.from_unix_ms), to: cell::time(it.0.to_unix_ms), phase: it.1,
        explained_by: it.0.closed_by.map(Cell::Record),
        remark: cell::code("preserved", if it.0.unknown { "coverage_unknown" } else { "" }),
    ]
}

fn gap_json((gap, phase): &NamedGap<'_>) -> Value {
    cells::json_with_extra_key(*gap, "phase_name", *phase)
}

fn report_json(report: &ActivityReport) -> Value {
    cells::json_with_extra_key(
        report,
        "gaps",
        gaps_with_phase_names(report).map(|gap| gap_json(&gap)).collect::<Value>(),
    )
}
