//! 责任倒查: everything that was done with an item or an activity, and what stands unexplained, as one sheet for a file.

use maud::html;
use strongroom_profile::act::Act;
use strongroom_proto::report::{ListTrailRequest, TrailStep, list_trail_request::Subject};

use crate::page_request::PageRequest;
use crate::parts::sheet::{Cell, Sheet};
use crate::parts::{self, matter};
use crate::reply::{Answer, Page};
use crate::time;
use crate::words::t;

/// Facts that only an auditor or a program needs. Files and the printed sheet have all.
const TECHNICAL: [&str; 14] = [
    "file_name",
    "file_name_bytes",
    "size_bytes",
    "profile",
    "trial",
    "retention_start",
    "floor_until",
    "sealed_at",
    "codecs",
    "container",
    "picture",
    "type_source",
    "start_source",
    "length_source",
];

pub(super) async fn show_audit_trail(v: &PageRequest) -> Answer {
    let (kind, id, subject) = match v.param("activity") {
        "" => ("items", v.param("item"), Subject::ItemId(v.parse_item_id("item")?)),
        id => ("activity", id, Subject::ActivityId(id.to_owned())),
    };
    let mut steps = Sheet::fetch_all_rows(v, ListTrailRequest { subject: Some(subject), ..Default::default() }).await?;
    steps.sort_by_key(|step| (step.record_seq, step.act.is_empty()));
    let heads: Vec<_> = v.translate("report-trail-heads").split('|').collect();
    let mut sheet = Sheet::new(&t!(v, "report-trail-of-id", id), &heads);
    for step in steps {
        let what = if step.act.is_empty() {
            v.translate_code("figure", &step.finding)
        } else {
            v.translate_code("act", &step.act)
        };
        let facts = step_facts_cell(v, &step, id);
        let texts = [time::format_date_time(step.at_unix_ms), step.by, what, v.translate_code("result", &step.result)];
        sheet.add_text_row(texts).extend([facts, Cell::ledger_record_link(step.record_seq)]);
    }
    if v.has_param("format") {
        return sheet.download_reply(v);
    }
    let named = if kind == "items" { v.fetch_items_for_cards(&[v.parse_item_id("item")?]).await } else { Vec::new() };
    let title = named.first().filter(|item| item.size_bytes > 0).map(|item| parts::item_name(v, item));
    let title = title.map_or_else(|| sheet.title.clone(), |id| t!(v, "report-trail-of-id", id));
    let page = Page::new(title)
        .with_breadcrumb(matter::address_by_kind_and_id(kind, id), v.translate("ui-back"))
        .with_asset("lists.css");
    page.with_actions(parts::print_button(v))
        .with_actions(Sheet::download_buttons(v))
        .into_answer(html! { p.printed { (id) } .box.sheet.trail { (sheet.to_table(v).into_html("")) } })
}

/// The facts of a step, but for the id of the trail's own subject.
fn step_facts_cell(v: &PageRequest, step: &TrailStep, subject: &str) -> Cell {
    let mut all = Vec::new();
    let mut plain = Vec::new();
    let mut technical = Vec::new();
    for (name, value) in step.facts.iter().filter(|(_, value)| *value != subject) {
        let (words, told) = v.translate_fact(name, value, &step.facts_typed);
        let told = if ["before", "after"].contains(&name.as_str()) {
            translate_restriction_or_class(v, &step.act, told)
        } else {
            told
        };
        all.push(v.lang.join_with_colon(&words, &told));
        match name.as_str() {
            _ if TECHNICAL.contains(&name.as_str()) || parts::contains_hex_id(&told) => {
                technical.push(v.lang.join_with_colon(words, told))
            }
            "unit" => plain.push(v.lang.join_with_colon(words, v.unit_name(value))),
            _ => plain.push(v.lang.join_with_colon(words, told)),
        }
    }
    let [all, plain, technical] = [all, plain, technical].map(|facts| facts.join(v.translate("report-semicolon")));
    let shown = html! {
        .no-print { (parts::user_text_html(&plain)) " " (parts::detail_only_html(html! { span.dim { (parts::user_text_html(&technical)) } })) }
        .printed { (parts::user_text_html(&all)) }
    };
    Cell::Shown(all, shown)
}

/// Where an act changes a restriction or a class, its record has their codes.
fn translate_restriction_or_class(v: &PageRequest, act: &str, code: String) -> String {
    if act == Act::ItemClassify.name() {
        return v.translate_code("class", &code);
    }
    if ![Act::ItemRestrict.name(), Act::ItemUnrestrict.name()].contains(&act) {
        return code;
    }
    if code == "none" {
        v.translate("report-no-restriction").to_owned()
    } else {
        v.translate_code("restriction", &code)
    }
}
