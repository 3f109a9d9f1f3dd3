//! 事项清单 and 案审表: what is said of each recording of a case is kept as its labels, and the forms print those.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Html, html};
use strongroom_profile::words::VERDICT;
use strongroom_proto::activity::{ActivityReport, ShowActivityRequest};
use strongroom_proto::case::ShowCaseRequest;
use strongroom_proto::catalog::{Item, LabelItemRequest};
use strongroom_types::{DeviceId, Role};

use super::case_page_address;
use crate::form::{Field, Form};
use crate::may;
use crate::page_request::PageRequest;
use crate::parts::{self, matter};
use crate::reply::Answer;
use crate::screens::player::{self, Scope};
use crate::words::t;

const PAGE_ITEMS: usize = 20;
const LABELS: [&str; 5] = ["category", "record_item", "review.complete", "review.standard", "review.remark"];

pub(super) async fn edit_review_labels(v: &PageRequest) -> Answer {
    let ids = player::fetch_case_item_ids(v, v.param("id")).await?;
    let page = v.parse_optional_param::<u16>("part")?.map_or(0, usize::from);
    let case = v.call_cluster(ShowCaseRequest { case_id: v.param_line("id") }).await?.case.unwrap_or_default();
    let label = |name: &str| {
        if name.starts_with(VERDICT) {
            strongroom_forms::verdict_label_name_for_case(name, &case)
        } else {
            name.to_owned()
        }
    };
    let mut items = v.fetch_items(ids.chunks(PAGE_ITEMS).nth(page).unwrap_or_default()).await?;
    let left_out = parts::hidden_items_note(v, &items);
    items.retain(|item| item.size_bytes > 0 && item.device_id != DeviceId::DESK);
    v.prepare_cards(&items).await;
    let mut visits = BTreeMap::new();
    for activity_id in items.iter().filter_map(|item| item.activity_ids.first()).collect::<BTreeSet<_>>() {
        // An activity that the reviewer may not see leaves its recordings to be reviewed all the same.
        let shown = v.call_cluster(ShowActivityRequest { activity_id: activity_id.clone() }).await;
        visits.extend(shown.ok().and_then(|shown| shown.report).map(|report| (activity_id.clone(), report)));
    }
    let names: Vec<_> =
        LABELS.into_iter().filter(|name| !name.starts_with(VERDICT) || v.me.roles.contains(&Role::Legal)).collect();
    let input = |item: &[u8], name: &str| format!("{}.{name}", hex::encode(item));
    let mut form = Form::new(v.translate("case-review-title"), case_page_address(v))
        .with_introduction(
            html! { b { (parts::user_text_html(&case.case_id)) } " " (parts::user_text_html(&case.title)) },
        )
        .with_introduction(left_out)
        .with_introduction(t!(v, "case-page-of-pages", page = page + 1, pages = ids.len().div_ceil(PAGE_ITEMS)));
    let shown: Vec<_> = items.iter().map(|item| item.item_id.clone()).collect();
    let ways = may::fetch_view_verdicts(v, &shown, "").await?;
    for (item, way) in items.iter().zip(ways) {
        let field = |name| {
            let before = item.labels.get(&label(name)).map_or("", String::as_str);
            player::verdict::case_label_fields(v, &input(&item.item_id, name), name, before).map(Field::optional)
        };
        let watch = Scope::Case(v.param_line("id")).review_address(&item.item_id);
        form = form.with_introduction(html! { @if let Some(report) = item.activity_ids.first().and_then(|id| visits.remove(id)) { (visit_heading(v, &report)) } });
        form = form.with_introduction(html! { fieldset.line {
            legend.ticked {
                (parts::item_card(v, item))
                @if way.is_allowed() { a.btn href=(watch) target="player" { (v.translate("ui-play")) } }
                @else { (parts::secondary_button(v, &format!("/view/{}", hex::encode(&item.item_id)), v.translate("ui-play"))) }
            }
            @for field in names.iter().copied().flat_map(field) { (field.to_html(v)) }
        } });
    }
    form.with_button_label(v.translate("case-save")).show_until_filled(v)?;
    let each: Vec<_> = items.iter().flat_map(|item| names.iter().map(move |name| (item, *name))).collect();
    let is_shown = |id: &str| each.iter().any(|(item, name)| input(&item.item_id, name) == id);
    let mut sent = v.input.iter().filter_map(|(name, _)| Some((name.strip_suffix(".before")?, v.param(name))));
    if sent.any(|(id, before)| v.param(id) != before && !is_shown(id)) {
        return Err(v.invalid_input_error(v.translate("case-review-page-changed")));
    }
    let is_changed = |id: String| v.param(&id) != v.param(&format!("{id}.before"));
    let has_new_verdict =
        |item: &&Item| names.iter().any(|name| name.starts_with(VERDICT) && is_changed(input(&item.item_id, name)));
    let judged: Vec<_> = items.iter().filter(has_new_verdict).collect();
    for item in &judged {
        player::judged::check_verdict_unchanged(v, item, &case, &input(&item.item_id, ""))?;
    }
    for (item, name) in each {
        // Only what was changed on the page, so that a colleague's newer words stay.
        let id = input(&item.item_id, name);
        if v.param(&id) != v.param(&format!("{id}.before")) {
            let item_id = item.item_id.clone();
            let name = label(name);
            v.call_cluster(LabelItemRequest { item_id, name, value: v.param_line(&id), ..Default::default() }).await?;
        }
    }
    for item in judged {
        player::judged::check_verdict_saved(v, &item.item_id, &case, &input(&item.item_id, "")).await?;
    }
    v.redirect_with_done_notice(&if (page + 1) * PAGE_ITEMS < ids.len() {
        v.address_with_param("part", &(page + 1).to_string())
    } else {
        case_page_address(v)
    })
}

/// The heading of a visit's first recording: whether it is complete, and each gap.
fn visit_heading(v: &PageRequest, report: &ActivityReport) -> Html {
    let one = report.activity.clone().unwrap_or_default();
    let state = if report.preservation_detail.is_empty() { &report.preservation } else { &report.preservation_detail };
    html! {
        h2 { (parts::link_if_allowed(v, &matter::address_by_kind_and_id("activity", &one.activity_id), format!("{} {}", one.place, one.matter).trim())) " " (matter::state_tag(v, "preserved", state)) }
        (player::gaps_html(v, report))
    }
}
