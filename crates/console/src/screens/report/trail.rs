//! 责任倒查: everything that was done with an item or an activity, and what stands unexplained, as one sheet for a file.

use maud::html;
use strongroom_proto::report::{ListTrailRequest, list_trail_request::Subject};

use crate::page_request::PageRequest;
use crate::parts::sheet::{Cell, Sheet};
use crate::parts::{self, matter};
use crate::reply::{Answer, Page};
use crate::time;
use crate::words::t;

pub(super) async fn show(v: &PageRequest) -> Answer {
    let (kind, id, subject) = match v.get("activity") {
        "" => ("items", v.get("item"), Subject::ItemId(v.item_id("item")?)),
        id => ("activity", id, Subject::ActivityId(id.to_owned())),
    };
    let mut steps = Sheet::all(v, ListTrailRequest { subject: Some(subject), ..Default::default() }).await?;
    steps.sort_by_key(|step| (step.record_seq, step.act.is_empty()));
    let heads: Vec<_> = v.t("report-trail-heads").split('|').collect();
    let mut sheet = Sheet::new(&t!(v, "report-trail-of-id", id), &heads);
    for step in steps {
        let what = if step.act.is_empty() { v.value("figure", &step.finding) } else { v.value("act", &step.act) };
        let facts = step
            .facts
            .iter()
            .filter(|(_, value)| *value != id)
            .map(|(name, value)| v.fact(name, value, &step.facts_typed));
        let facts: Vec<_> = facts.map(|(name, value)| v.lang.pair(name, value)).collect();
        let texts = [
            time::full(step.at_unix_ms),
            step.by,
            what,
            v.value("result", &step.result),
            facts.join(v.t("report-semicolon")),
        ];
        sheet.texts(texts).push(Cell::record(step.record_seq));
    }
    if v.has("format") {
        return sheet.download(v);
    }
    let named = if kind == "items" { v.items(&[v.item_id("item")?]).await } else { Vec::new() };
    let title = named.first().filter(|item| item.size_bytes > 0).map(|item| parts::item_name(v, item));
    let title = title.map_or_else(|| sheet.title.clone(), |id| t!(v, "report-trail-of-id", id));
    let page = Page::new(title).crumb(matter::address_of(kind, id), v.t("ui-back")).asset("lists.css");
    page.action(parts::print_button(v))
        .action(Sheet::buttons(v))
        .show(html! { p.printed { (id) } .box.sheet.trail { (sheet.table(v).show("")) } })
}
