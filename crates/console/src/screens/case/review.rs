//! 事项清单 and 案审表: what is said of each recording of a case is kept as its labels, and the forms print those.

use maud::html;
use strongroom_profile::words::{Of, VERDICT};
use strongroom_proto::{case::ShowCaseRequest, catalog::LabelItemRequest};
use strongroom_types::{DeviceId, Role};

use super::back;
use crate::form::{Field, Form};
use crate::parts;
use crate::reply::Answer;
use crate::visit::Visit;
use crate::words::t;

const PAGE_ITEMS: usize = 20;
const LABELS: [&str; 5] = ["category", "record_item", "review.complete", "review.standard", "review.remark"];

pub(super) async fn rows(v: &Visit) -> Answer {
    let (ids, page) = (v.client.evidence_of(v.get("id")).await?, v.optional::<u16>("part")?.map_or(0, usize::from));
    let case = v.ask(ShowCaseRequest { case_id: v.text("id") }).await?.case.unwrap_or_default();
    let label = |name: &str| {
        if name.starts_with(VERDICT) { strongroom_forms::verdict_label(name, &case) } else { name.to_owned() }
    };
    let mut items = v.entries(ids.chunks(PAGE_ITEMS).nth(page).unwrap_or_default()).await?;
    let left_out = parts::left_out(v, &items);
    items.retain(|item| item.size_bytes > 0 && item.device_id != DeviceId::DESK);
    let names: Vec<_> =
        LABELS.into_iter().filter(|name| !name.starts_with(VERDICT) || v.me.roles.contains(&Role::Legal)).collect();
    let input = |item: &[u8], name: &str| format!("{}.{name}", hex::encode(item));
    let mut form = Form::new(v.t("逐项填写与案审", "List and review each recording"), back(v))
        .about(left_out)
        .about(t!(v, "第 {} 页，共 {} 页。", "Page {} of {}.", page + 1, ids.len().div_ceil(PAGE_ITEMS)));
    for item in &items {
        let field = |name| {
            let (id, words) = (input(&item.item_id, name), v.word(Of::Label, name));
            let field = if ["review.complete", "review.standard"].contains(&name) {
                Field::choice(
                    &id,
                    &words,
                    vec![("是".into(), v.t("是", "Yes").into()), ("否".into(), v.t("否", "No").into())],
                )
            } else {
                Field::text(&id, &words)
            };
            let before = item.labels.get(&label(name)).cloned().unwrap_or_default();
            [Field::hidden(&format!("{id}.before"), &before), field.optional().preset(before)]
        };
        form = form.about(html! { fieldset.line {
            legend { (parts::item(v, item)) }
            @for field in names.iter().copied().flat_map(field) { (field.show(v)) }
        } });
    }
    form.button(v.t("保存", "Save")).filled(v)?;
    let each: Vec<_> = items.iter().flat_map(|item| names.iter().map(move |name| (item, *name))).collect();
    let is_shown = |id: &str| each.iter().any(|(item, name)| input(&item.item_id, name) == id);
    let mut sent = v.input.iter().filter_map(|(name, _)| Some((name.strip_suffix(".before")?, v.get(name))));
    if sent.any(|(id, before)| v.get(id) != before && !is_shown(id)) {
        return Err(v.mistake(v.t(
            "没有保存：所填的资料中有的已不在本页，请核对后再保存",
            "Nothing was saved: an item that you filled in is no longer on this page. Check it, and save again",
        )));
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
