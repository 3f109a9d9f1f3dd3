//! Activities as the command line shows them.

use serde_json::{Value, json};
use strongroom_client::Failure;
use strongroom_i18n::json;
use strongroom_proto::activity::ActivityReport;
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown::prompts;

/// Columns of a list of activities.
pub(super) const LIST: [&str; 11] = [
    "activity",
    "unit",
    "kind",
    "started",
    "officers",
    "place",
    "items=item_count",
    "preserved=preservation",
    "ingest",
    "findings",
    "preserved.remark=preservation_detail",
];
const GAP: [&str; 5] = ["activity", "from", "to", "phase=phase_name", "explained by=closed_by"];

/// Columns of what is late.
pub(super) fn late(globals: &Globals) -> [&'static str; 12] {
    [
        "unit",
        "month",
        "activity",
        "officers",
        "late.state=state",
        "due",
        "came",
        globals.output().lang.pick("delay", "delay=delay_words"),
        "delay.by=delay_by",
        "delay.state=delay_state",
        "confirmed by=delay_answered_by",
        "rejection=delay_refusal",
    ]
}

/// An activity as JSON. A gap says the name of its phase beside the number.
pub(super) fn report(report: &ActivityReport) -> Value {
    let mut told = json::of(report);
    let phases = told["phases"].clone();
    for gap in told["gaps"].as_array_mut().into_iter().flatten() {
        let phase = gap["phase"].as_u64().and_then(|phase| usize::try_from(phase).ok()?.checked_sub(1));
        gap["phase_name"] = phase.map_or(Value::Null, |phase| phases[phase]["name"].clone());
    }
    told
}

/// One activity, whole.
pub(super) fn show(globals: &Globals, report: &Value) -> Result<(), Failure> {
    let delay = globals.output().lang.pick("delay", "delay=delay_words");
    globals.output().show(report, |page| {
        page.thing(
            report,
            &[
                "activity",
                "unit",
                "kind",
                "officers",
                "place",
                "matter",
                "party",
                "activity.document=document.name",
                "started",
                "preserved=preservation",
                "preserved.remark=preservation_detail",
                "ingest",
                "due=ingest_due.current",
                "labels due=label_due.current",
                "missing angles",
                "findings",
            ],
        );
        page.things(
            &report["moments"],
            &[
                "moment=what",
                "when=at",
                "actor=by",
                "reason",
                "record",
                delay,
                "delay.state=delay_state",
                "confirmed by=delay_answered_by",
                "rejection=delay_refusal",
            ],
        );
        page.things(&report["phases"], &["phase=name", "place", "from=started", "to=ended"]);
        page.things(&report["corrections"], &["field", "before", "after", "reason", "actor=by"]);
        page.things(
            &report["items"],
            &[
                "item",
                "device",
                "corrected start",
                "corrected end",
                "ingest",
                "labels=label",
                "findings",
                "detached=detached_because",
            ],
        );
        page.things(&report["gaps"], &GAP);
        prompts(page, report);
    })
}

/// Gaps of activities, closed ones where asked for.
pub(super) fn gaps(globals: &Globals, reports: &[Value], closed: bool) -> Result<(), Failure> {
    let gaps = reports.iter().flat_map(|report| report["gaps"].as_array().into_iter().flatten());
    let gaps: Vec<_> = gaps.filter(|gap| closed || gap["closed_by"].is_null()).cloned().collect();
    globals.output().things(&gaps, &GAP)
}

/// What is overdue: activities of which nothing is ingested, and items that are not labelled.
pub(super) fn overdue(globals: &Globals, reports: &[Value]) -> Result<(), Failure> {
    let mut overdue = Vec::new();
    for report in reports {
        let person = report["officers"].get(0).map_or(&report["opened_by"], |officer| &officer["name"]);
        let mut add = |what, item, due| {
            let (unit, activity) = (&report["unit"], &report["activity"]);
            overdue.push(json!({
                "unit": unit, "person": person, "activity": activity, "what": what, "item": item, "due": due,
            }));
        };
        if report["ingest"] == "overdue" {
            add("ingest", &Value::Null, &report["ingest_due"]);
        }
        let items = report["items"].as_array().into_iter().flatten();
        for item in items.filter(|item| item["counts"] == true && item["label"] == "overdue") {
            add("label", &item["item"], &report["label_due"]);
        }
    }
    globals.output().things(&overdue, &["unit", "person", "activity", "what", "item", "due=due.current"])
}
