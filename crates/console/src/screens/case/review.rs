//! 事项清单 and 案审表: what is said of each recording of a case is kept as its labels, and the forms print those.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use strongroom_profile::words::VERDICT;
use strongroom_proto::activity::{ActivityReport, ShowActivityRequest};
use strongroom_proto::{case::ShowCaseRequest, catalog::LabelItemRequest};
use strongroom_types::{DeviceId, Role};

use super::back;
use crate::form::{Field, Form};
use crate::may;
use crate::page_request::PageRequest;
use crate::parts::{self, matter};
use crate::reply::Answer;
use crate::screens::player::{self, Scope};
use crate::words::t;

const PAGE_ITEMS: usize = 20;
const LABELS: [&str; 5] = ["category", "record_item", "review.complete", "review.standard", "review.remark"];

pub(super) async fn rows(v: &PageRequest) -> Answer {
    let (ids, page) = (player::of_case(v, v.get("id")).await?, v.optional::<u16>("part")?.map_or(0, usize::from));
    let case = v.ask(ShowCaseRequest { case_id: v.text("id") }).await?.case.unwrap_or_default();
    let label = |name: &str| {
        if name.starts_with(VERDICT) { strongroom_forms::verdict_label(name, &case) } else { name.to_owned() }
    };
    let mut items = v.entries(ids.chunks(PAGE_ITEMS).nth(page).unwrap_or_default()).await?;
    let left_out = parts::left_out(v, &items);
    items.retain(|item| item.size_bytes > 0 && item.device_id != DeviceId::DESK);
    v.describe(&items).await;
    let mut visits = BTreeMap::new();
    for activity_id in items.iter().filter_map(|item| item.activity_ids.first()).collect::<BTreeSet<_>>() {
        // An activity that the reviewer may not see leaves its recordings to be reviewed all the same.
        let shown = v.ask(ShowActivityRequest { activity_id: activity_id.clone() }).await;
        visits.extend(shown.ok().and_then(|shown| shown.report).map(|report| (activity_id.clone(), report)));
    }
    let names: Vec<_> =
        LABELS.into_iter().filter(|name| !name.starts_with(VERDICT) || v.me.roles.contains(&Role::Legal)).collect();
    let input = |item: &[u8], name: &str| format!("{}.{name}", hex::encode(item));
    let mut form = Form::new(v.t("case-review-title"), back(v))
        .about(html! { b { (parts::typed(&case.case_id)) } " " (parts::typed(&case.title)) })
        .about(left_out)
        .about(t!(v, "case-page-of-pages", page = page + 1, pages = ids.len().div_ceil(PAGE_ITEMS)));
    let shown: Vec<_> = items.iter().map(|item| item.item_id.clone()).collect();
    let ways = may::views(v, &shown, "").await?;
    for (item, way) in items.iter().zip(ways) {
        let field = |name| {
            let before = item.labels.get(&label(name)).map_or("", String::as_str);
            player::verdict::label_fields(v, &input(&item.item_id, name), name, before).map(Field::optional)
        };
        let watch = player::watch_address(&Scope::Case(v.text("id")), &item.item_id);
        form = form.about(html! { @if let Some(report) = item.activity_ids.first().and_then(|id| visits.remove(id)) { (visit(v, &report)) } });
        form = form.about(html! { fieldset.line {
            legend.ticked {
                (parts::item(v, item))
                @if way.is_allowed() { a.btn href=(watch) target="player" { (v.t("ui-play")) } }
                @else { (parts::button(v, &format!("/view/{}", hex::encode(&item.item_id)), v.t("ui-play"))) }
            }
            @for field in names.iter().copied().flat_map(field) { (field.show(v)) }
        } });
    }
    form.button(v.t("case-save")).filled(v)?;
    let each: Vec<_> = items.iter().flat_map(|item| names.iter().map(move |name| (item, *name))).collect();
    let is_shown = |id: &str| each.iter().any(|(item, name)| input(&item.item_id, name) == id);
    let mut sent = v.input.iter().filter_map(|(name, _)| Some((name.strip_suffix(".before")?, v.get(name))));
    if sent.any(|(id, before)| v.get(id) != before && !is_shown(id)) {
        return Err(v.mistake(v.t("case-review-page-changed")));
    }
    for (item, name) in &each {
        let id = input(&item.item_id, name);
        if name.starts_with(VERDICT) && v.get(&id) != v.get(&format!("{id}.before")) {
            player::verdict::check_unchanged(v, item, &case, &input(&item.item_id, ""))?;
        }
    }
    for (item, name) in each {
        // Only what was changed on the page, so that a colleague's newer words stay.
        let id = input(&item.item_id, name);
        if v.get(&id) != v.get(&format!("{id}.before")) {
            let (item_id, name) = (item.item_id.clone(), label(name));
            v.ask(LabelItemRequest { item_id, name, value: v.text(&id), ..Default::default() }).await?;
        }
    }
    v.done(&if (page + 1) * PAGE_ITEMS < ids.len() { v.here_with("part", &(page + 1).to_string()) } else { back(v) })
}

/// The heading of a visit's first recording: whether it is complete, and each gap.
fn visit(v: &PageRequest, report: &ActivityReport) -> Markup {
    let one = report.activity.clone().unwrap_or_default();
    let state = if report.preservation_detail.is_empty() { &report.preservation } else { &report.preservation_detail };
    html! {
        h2 { (parts::link(v, &matter::address_of("activity", &one.activity_id), format!("{} {}", one.place, one.matter).trim())) " " (matter::state(v, "preserved", state)) }
        (player::gap_lines(v, report))
    }
}
